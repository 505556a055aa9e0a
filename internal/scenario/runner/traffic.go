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

// probe is a black-box prober: a process that asks at regular times, over a new connection each.
type probe struct {
	run     *Run
	spec    *scenario.Traffic
	within  time.Duration
	process *hardware.Process // that sends the requests
	clock   *sim.Scope        // in which it is decided when
	lost    sim.EventID       // what has ended the process
	sent    int
	objects []written // the ConfigMaps that writes change
	begins  time.Duration
	met     record

	target  scenario.ServiceRef // of a Service
	address string              // to ask; "": there is none, and missing says why
	missing string
	seen    uint64 // changes of Services at the last look

	applications []string // that have answered before somebody typed
}

// probeUser may do everything, as the administrator's kubeconfig.
const probeUser = "kubernetes-admin"

// servicesBegin is when requests to Services begin. chosen: at time zero pods run, but that they are ready must still
// get through slices and kube-proxies, which takes up to a second and a half.
const servicesBegin = 2 * time.Second

// startProbes starts the traffic at time zero.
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
			p.target, _ = scenario.ParseServiceRef(p.spec.Service) // cannot fail: the scenario was checked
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
		for _, spell := range p.met.abandon() { // with the machine, the last requests were lost
			p.tell(spell)
		}
		p.begin()
	})
}

// begin sends the first request when it is time for that.
func (p *probe) begin() {
	if wait := p.begins - p.run.Now(); wait > 0 {
		p.clock.After(wait, "probe", p.tick)
		return
	}
	p.tick()
}

// tick sends one probe and arranges for the next.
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

// heartbeatTimeout is the default timeout of a probe of heartbeats. chosen: a kubelet sends one every 10 s.
const heartbeatTimeout = 15 * time.Second

// silentWorker names a worker whose kubelet runs, but has had no heartbeat confirmed within the timeout; "" if there is
// none. It sends no request of its own.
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

// written is a ConfigMap of a probe that writes.
type written struct {
	exists bool // a write to it has succeeded
	busy   bool // a write to it is under way
}

// request is what the next probe asks. A write changes a ConfigMap of the probe's own, one that no earlier write still
// waits for: they would be in each other's way. When there is none, the write creates one. A Service is asked for its
// health, which API servers answer, too.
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
			s.to = "" // the balancer, mostly: it has only passed on what it met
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

// recognize says what is wrong with an answer that comes from another application than ever before, "" if it is right.
// The scenario's own steps may replace the application; who types into the cluster is to keep it.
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
	case !isPage: // nobody knows the application yet, but this is none
		return "answered by " + from
	}
	return ""
}

// lookUp finds the address of the Service as it is now, as cluster DNS would tell: DNS itself is not asked, and does
// not fail.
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

// failureOf says what went wrong with a request, "" if it was answered well.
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

// inWords writes a length of time for messages: 10 s, 0.5 s, 4 min 30 s.
func inWords(d time.Duration) string {
	if d >= 2*time.Minute {
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Round(100*time.Millisecond).Seconds()), ".0") + " s"
}

// decide records the outcome of a probe; what is "" when it was answered well.
func (p *probe) decide(s *shot, what string) {
	if s.number <= p.met.past { // of an earlier part of the run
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

// tell puts into the trace that requests begin to fail, or that they are answered again.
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

// view is what conditions see; an outage that goes on counts up to now.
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
