package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// probe is a black-box prober: a process that sends requests at a fixed interval, each over a new connection.
type probe struct {
	run     *Run
	spec    *scenario.Traffic
	within  time.Duration
	process *hardware.Process // the process that sends the requests
	clock   *sim.Scope        // the scope that owns the timer for the next request
	lost    sim.EventID       // the trace event that terminated the process
	sent    int
	objects []written // the ConfigMaps that a write probe updates
	begins  time.Duration
	met     record

	target  scenario.ServiceRef // the Service that a Service probe targets
	address string              // the address to send requests to; if empty, noAddressReason explains why
	missing string
	seen    uint64 // the Service change counter when the address was last resolved

	applications []string // the applications that responded before the learner took over
}

// probeUser is the user that API probes authenticate as. Like the admin kubeconfig, it has full access.
const probeUser = "kubernetes-admin"

// serviceProbeDelay is how long after time zero Service probes start. A heuristic: pods are running at time zero, but
// their readiness takes up to 1.5s to propagate through EndpointSlices to kube-proxy.
const servicesBegin = 2 * time.Second

// startProbes starts all of the scenario's probes at time zero.
func (r *Run) startProbes() {
	for i := range r.Scenario.Traffic {
		p := &probe{run: r, spec: &r.Scenario.Traffic[i], met: newRecord(&r.Scenario.Traffic[i])}
		p.within = p.spec.Within()
		p.address = r.Scenario.Spec.Endpoint()
		for _, m := range r.Scenario.Spec.Machines() {
			if m.Name == p.spec.From && m.Role != spec.RoleAdmin {
				p.address = r.Scenario.Spec.EndpointOf(m)
			}
		}
		if p.spec.Service != "" {
			p.target, _ = scenario.ParseServiceRef(p.spec.Service) // cannot fail: the reference was validated during parsing
			p.begins, p.seen = servicesBegin, ^uint64(0)
		}
		p.begins = max(p.begins, p.spec.Begins)
		p.met.lastOK, p.met.sentOK = p.begins, p.begins
		r.probes = append(r.probes, p)
		machine := r.from(p.spec)
		if r.examiner != nil {
			p.visit(machine)
			continue
		}
		if machine.Up() {
			p.start(machine)
		}
		machine.OnBoot(func() { p.start(machine) })
	}
}

func (p *probe) start(machine *hardware.Machine) {
	machine.Start("probe-"+p.spec.Name, func(process *hardware.Process) {
		p.process, p.clock = process, process.Scope()
		for i := range p.objects {
			p.objects[i].busy = false
		}
		for _, spell := range p.met.abandon() { // requests that were in flight were lost when the machine went down
			p.tell(spell)
		}
		p.begin()
	})
}

// begin sends the first request, or schedules it if the probe's start time has not been reached.
func (p *probe) begin() {
	if wait := p.begins - p.run.Now(); wait > 0 {
		p.clock.After(wait, "probe", p.tick)
		return
	}
	p.tick()
}

// tick sends one request and schedules the next.
func (p *probe) tick() {
	p.clock.After(ptr.Deref(p.spec.Every, scenario.DefaultProbeInterval), "probe", p.tick)
	p.sent++
	s := p.met.send(p.run.Now())
	if why := p.hindered(); why != "" {
		p.decide(s, why)
		return
	}
	if p.spec.Service != "" {
		p.lookUp()
	}
	if p.address == "" {
		p.decide(s, p.missing)
		return
	}
	switch {
	case p.spec.ChecksPods():
		p.askForPod(s)
	case p.spec.API == "heartbeat":
		p.decide(s, p.silentWorker())
	default:
		p.send(s, p.request(s))
	}
}

// heartbeatTimeout is the default timeout of a heartbeat probe. A heuristic: a kubelet sends a heartbeat every 10s.
const heartbeatTimeout = 15 * time.Second

// findSilentWorker returns a failure message if a worker's running kubelet has had no heartbeat acknowledged within the
// timeout, or "" otherwise. It sends no request.
func (p *probe) silentWorker() string {
	k, within := p.run.Kernel, ptr.Deref(p.spec.Timeout, heartbeatTimeout)
	for _, worker := range p.run.Scenario.Spec.Workers {
		for _, process := range p.run.Cluster.Machine(worker.Name).Processes() {
			kubelet, ok := process.View().(interface{ Heartbeat() sim.Time })
			if !ok {
				continue
			}
			if last := max(kubelet.Heartbeat(), process.Started()); k.Now().Sub(last) > within {
				k.Because(process.Machine().Absent(process.Name, last))
				return "no heartbeat from " + worker.Name + " for " + inWords(within)
			}
		}
	}
	return ""
}

// writeTarget is the state of one ConfigMap that a write probe updates.
type written struct {
	exists bool // true once a write to the ConfigMap has succeeded
	busy   bool // true while a write to the ConfigMap is in flight
}

// request builds the probe's next request. A write updates one of the probe's own ConfigMaps that has no write in
// flight, to avoid conflicts, or creates a new one if all are busy. A Service probe requests /healthz, which API
// servers also serve.
func (p *probe) request(s *shot) *api.Request {
	r := &api.Request{Verb: api.Get, User: probeUser, UserAgent: "probe/" + p.spec.Name, Within: p.within,
		Machine: p.process.Machine().Name}
	switch {
	case p.spec.Service != "":
		r.Path, r.User = "/healthz", "system:anonymous"
	case p.spec.API == "write":
		r.Resource, r.Namespace, r.Name = api.ConfigMaps, metav1.NamespaceDefault, "probe-"+p.spec.Name
		if s.slot = slices.IndexFunc(p.objects, func(o written) bool { return !o.busy }); s.slot < 0 {
			s.slot = len(p.objects)
			p.objects = append(p.objects, written{})
		}
		o := &p.objects[s.slot]
		o.busy = true
		if s.slot > 0 {
			r.Name += fmt.Sprintf("-%d", s.slot+1)
		}
		r.Verb, r.Object = api.Create, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: r.Name},
			Data: map[string]string{"probe": strconv.Itoa(p.sent)}}
		if o.exists {
			r.Verb = api.Update
		}
	default:
		r.Resource, r.Name = api.Namespaces, metav1.NamespaceDefault
	}
	return r
}

func (p *probe) send(s *shot, r *api.Request) {
	transport := hardware.NewTransport(p.process, hardware.TransportConfig{DialTimeout: p.within,
		Routed: func(to *hardware.Machine) {
			if s.rule = p.run.Kernel.Cause(); to != nil {
				s.to = to.Name
			}
		}})
	transport.Start(p.address, r, p.within, func(resp any, err error) {
		transport.Close()
		if api.IsNotFound(err) && r.Verb == api.Update {
			again := *r
			again.Verb = api.Create
			p.send(s, &again)
			return
		}
		if r.Verb == api.Create && api.IsAlreadyExists(err) {
			err = nil
		}
		if r.Resource == api.ConfigMaps {
			p.objects[s.slot] = written{exists: p.objects[s.slot].exists || err == nil}
		}
		what := failureOf(resp, err, p.within)
		if what == "" && p.spec.Service != "" {
			what = p.recognize(resp)
		}
		switch {
		case p.spec.Service == "":
			s.to = "" // the target is usually just the load balancer, which only relayed the failure
		case s.to == "" && errors.Is(err, hardware.ErrRefused):
			what += " (no endpoints)"
		case s.to == "" && silent(err):
			if what += " (no rule"; p.process.Machine() != p.run.examiner {
				what += " on " + p.process.Machine().Name
			}
			what += ")"
		}
		p.decide(s, what)
	})
}

// checkBackend returns a failure message if a response came from an application that the probe has not seen before, or
// "" otherwise. The scenario's own steps may replace the application, but a learner must keep it.
func (p *probe) recognize(resp any) string {
	from := "kube-apiserver"
	page, isPage := resp.(*containerd.Page)
	if isPage {
		from = page.From
	}
	switch {
	case slices.Contains(p.applications, from):
		return ""
	case !p.run.later:
		p.applications = append(p.applications, from)
		return ""
	case len(p.applications) > 0:
		return fmt.Sprintf("answered by %s, not by %s", from, strings.Join(p.applications, " or "))
	case !isPage: // the expected application is unknown, but the response is not from any application
		return "answered by " + from
	}
	return ""
}

// resolveService looks up the Service's current address directly in the cluster state. It bypasses DNS, so DNS failures
// do not affect the probe.
func (p *probe) lookUp() {
	changes := p.run.world.Changes().Of[truth.Services]
	if changes == p.seen {
		return
	}
	p.seen = changes
	p.address, p.missing = "", "no such Service"
	for _, object := range p.run.world.Objects(api.Services) {
		service, ok := object.(*corev1.Service)
		if !ok || service.Namespace != p.target.Namespace || service.Name != p.target.Name {
			continue
		}
		port, err := p.target.PortOf(service)
		if unreachable := p.target.CheckReachable(service); unreachable != nil || err != nil {
			p.missing = errors.Join(unreachable, err).Error()
			return
		}
		p.address = fmt.Sprintf("%s:%d", service.Spec.ClusterIP, port.Port)
		return
	}
}

func silent(err error) bool {
	return errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, sim.ErrTimeout)
}

// describeFailure returns a short description of why a request failed, or "" if it succeeded.
func failureOf(resp any, err error, within time.Duration) string {
	var status apierrors.APIStatus
	answer, isAnswer := resp.(hardware.HTTPAnswer)
	switch {
	case err == nil && isAnswer:
		if code, _ := answer.HTTPStatus(); code >= 500 {
			return fmt.Sprintf("answered with status %d", code)
		}
		return ""
	case err == nil:
		return ""
	case silent(err):
		return "no answer within " + inWords(within)
	case errors.Is(err, hardware.ErrRefused):
		return "connection refused"
	case errors.Is(err, hardware.ErrUnreachable):
		return "no route to host"
	case errors.Is(err, hardware.ErrReset), errors.Is(err, hardware.ErrClosed):
		return "connection lost"
	case errors.As(err, &status):
		return fmt.Sprintf("answered with status %d", status.Status().Code)
	}
	return err.Error()
}

// humanDuration formats a duration for messages, such as "10 s", "0.5 s" or "4 min 30 s".
func inWords(d time.Duration) string {
	if d >= 2*time.Minute {
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Round(100*time.Millisecond).Seconds()), ".0") + " s"
}

// recordOutcome records the result of a request. failure is empty if the request succeeded.
func (p *probe) decide(s *shot, what string) {
	if s.number <= p.met.past { // the request was sent in an earlier phase of the run
		return
	}
	k := p.run.Kernel
	s.ended, s.what, s.cause = p.run.Now(), what, k.Cause()
	if what == "" && s.ended-s.at > p.spec.LateAfter() {
		p.met.late++
	}
	if tell := p.run.options.Probed; tell != nil {
		tell(p.spec.Name, s.at, s.ended-s.at, what == "")
	}
	for _, spell := range p.met.note(s) {
		p.tell(spell)
	}
	p.run.world.Changes().Touch(truth.Traffic)
}

// emitOutageEvent emits a trace event for the start or the end of an outage.
func (p *probe) tell(s *Spell) {
	event := sim.Event{Level: sim.Story, Cause: s.began, Object: "traffic/" + p.spec.Name, Reason: "RequestsFail"}
	first := s.Failures[0]
	event.Message = "requests fail: " + first.What
	if first.Machine != "" {
		event.Related = "machine/" + first.Machine
		event.Message += ", sent to " + first.Machine
	}
	if s.To > 0 {
		event.Cause = cmp.Or(p.run.Kernel.Trace().EndOf(s.began), s.ended)
		event.Reason, event.Related = "RequestsSucceed", ""
		event.Message = fmt.Sprintf("requests are answered since %s: %d of %d had failed in %s", scenario.Clock(s.To), s.Failed,
			s.Sent, inWords(s.To-s.From))
	}
	p.clock.Emit(event)
}

// view returns the probe's statistics for use in conditions. An ongoing outage is counted up to now.
func (p *probe) view(now time.Duration) condition.TrafficView {
	m := &p.met
	v := condition.TrafficView{OK: m.ok, Failed: m.failed, Late: m.late, Up: m.up, LongestOutage: m.longest,
		P50: m.times.Percentile(50), P90: m.times.Percentile(90), P99: m.times.Percentile(99), Max: m.times.Percentile(100)}
	if !m.up && m.failed > 0 {
		v.LongestOutage = max(v.LongestOutage, now-m.lastOK)
	}
	if n := len(m.spells); n > 0 && len(m.spells[n-1].Failures) > 0 {
		v.Why = m.spells[n-1].Failures[0].What
	}
	return v
}

func (r *Run) trafficViews() map[string]condition.TrafficView {
	views := map[string]condition.TrafficView{}
	for _, p := range r.probes {
		views[p.spec.Name] = p.view(r.Now())
	}
	return views
}
