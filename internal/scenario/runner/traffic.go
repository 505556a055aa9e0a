package runner

import (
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
	"ksim/sim/node/kubeproxy"
)

// trafficProbe is a black-box prober: a process that sends requests at a fixed interval, each over a new connection.
type trafficProbe struct {
	run                *ScenarioRun
	spec               *scenario.Traffic
	timeout            time.Duration
	process            *hardware.Process // the process that sends the requests
	timerScope         *sim.Scope        // the scope that owns the timer for the next request
	exitCause          sim.EventID       // the trace event that terminated the process
	sentCount          int
	configMapsToWrite  []probedConfigMap // the ConfigMaps that a write probe updates
	lastRepair         *podRepair        // the latest deletion of a "repair" probe's pod
	hasReplicaSet      bool              // true once a "repair" probe has created its ReplicaSet
	awaitedPods        map[string]bool   // names of the pods that a "schedule" probe is still waiting for
	startAt            time.Duration
	stats              probeStats
	nextRequestAt      sim.Time // when the next request is due
	nextSilenceCheckAt sim.Time // when to check again whether the probe is unable to send

	target               scenario.ServiceRef // the Service that a Service probe targets
	address              string              // the address to send requests to; if empty, noAddressReason explains why
	noAddressReason      string
	service              *corev1.Service    // the Service as it was last resolved; nil if there was none
	serviceChangeEvent   sim.EventID        // the trace event that last changed or deleted the Service
	lastStaleRuleFailure *probeRequest      // the last request that failed because of a stale kube-proxy rule, or nil
	lastFailedRoute      hardware.DialRoute // where the last failed request was sent, until a request to that address succeeds
	serviceGeneration    uint64             // the Service change counter when the address was last resolved

	cachedRule           *kubeproxy.Rule // the last result of upToDateRule
	cachedRuleGeneration uint64          // the sum of the change counters on which cachedRule depends

	knownBackends []string // the applications that responded before the learner took over
}

// ProbeProcessPrefix, followed by the probe's name, is the name of the process that sends a probe's requests.
const ProbeProcessPrefix = "probe-"

// ProbeOutcome is the outcome of one request of a probe.
type ProbeOutcome struct {
	Probe   string
	Machine *hardware.Machine // the machine that sent the request
	Sent    sim.Time
	Failure string // why the request failed; "" if it succeeded
}

// probeUser is the user that API probes authenticate as. Like the admin kubeconfig, it has full access.
const probeUser = "kubernetes-admin"

// serviceProbeDelay is how long after time zero Service probes start. A heuristic: a pod that has just started
// may pass its first readiness probe only after time zero, and its readiness takes up to 1.5s to reach kube-proxy.
const serviceProbeDelay = 2 * time.Second

// startProbes starts all of the scenario's probes at time zero.
func (r *ScenarioRun) startProbes() {
	for i := range r.Scenario.Traffic {
		p := &trafficProbe{run: r, spec: &r.Scenario.Traffic[i], stats: newProbeStats(&r.Scenario.Traffic[i])}
		p.timeout = p.spec.EffectiveTimeout()
		p.address = r.Scenario.Spec.ControlPlaneEndpoint()
		for _, m := range r.Scenario.Spec.Machines() {
			if m.Name == p.spec.SourceMachine && !m.HasRole(spec.RoleAdmin) {
				p.address = r.Scenario.Spec.APIEndpointFor(m)
			}
		}
		if p.spec.Service != "" {
			p.target, _ = scenario.ParseServiceRef(p.spec.Service) // cannot fail: the reference was validated during parsing
			p.startAt, p.serviceGeneration = serviceProbeDelay, ^uint64(0)
		}
		p.startAt = max(p.startAt, p.spec.StartAt)
		p.stats.lastOK = p.startAt
		p.nextRequestAt = r.Start.Add(p.startAt)
		r.probes = append(r.probes, p)
		machine := r.probeMachine(p.spec)
		if r.gradingMachine != nil {
			p.startAsHiddenProcess(machine)
			continue
		}
		if machine.Up() {
			p.start(machine)
		}
		machine.OnBoot(func() { p.start(machine) })
	}
}

func (p *trafficProbe) start(machine *hardware.Machine) {
	machine.StartProcess(ProbeProcessPrefix+p.spec.Name, func(process *hardware.Process) {
		p.process, p.timerScope = process, process.Scope()
		for i := range p.configMapsToWrite {
			p.configMapsToWrite[i].writeInFlight = false
		}
		for _, outage := range p.stats.dropInFlight() { // requests that were in flight were lost when the machine went down
			p.emitOutageEvent(outage)
		}
		p.scheduleFirstRequest()
	})
}

// scheduleFirstRequest sends the first request, or schedules it if the probe's start time has not been reached.
func (p *trafficProbe) scheduleFirstRequest() {
	if wait := p.startAt - p.run.Now(); wait > 0 {
		p.timerScope.After(wait, "probe", p.tick)
		return
	}
	p.tick()
}

// tick sends one request and schedules the next.
func (p *trafficProbe) tick() {
	p.timerScope.After(p.interval(), "probe", p.tick)
	p.nextRequestAt = p.run.Kernel.Now().Add(p.interval())
	if p.stats.isHanging(p.run.Now()) { // reevaluate conditions: the outage grows while requests hang
		p.run.actualClusterState.ChangeCounters().Increment(truth.CategoryUserTraffic)
	}
	p.sentCount++
	s := p.stats.recordSent(p.run.Now())
	if why := p.cannotSendReason(); why != "" {
		p.recordOutcome(s, why)
		return
	}
	if p.spec.Service != "" {
		p.resolveService()
		s.serviceChangeEvent = p.serviceChangeEvent
	}
	if p.address == "" {
		p.run.Kernel.SetCause(p.serviceChangeEvent)
		p.recordOutcome(s, p.noAddressReason)
		return
	}
	switch {
	case p.spec.MeasuresPodScheduling():
		p.sendPodProbe(s)
	case p.spec.APIOperation == "heartbeat":
		p.recordOutcome(s, p.checkWorkerHeartbeats())
	default:
		p.send(s, p.buildRequest(s))
	}
}

func (p *trafficProbe) interval() time.Duration {
	return ptr.Deref(p.spec.Interval, scenario.DefaultProbeInterval)
}

// unsentRequestReason returns why a request that is due has not been sent, or "" if none is overdue.
func (p *trafficProbe) unsentRequestReason() string {
	if p.run.Kernel.Now() <= p.nextRequestAt {
		return ""
	}
	switch machine := p.run.probeMachine(p.spec); {
	case !machine.Up():
		return machine.Name + " is off"
	case machine.Frozen():
		return machine.Name + " is paused"
	case !machine.Booted():
		return machine.Name + " is still booting"
	case p.process != nil && !p.process.Alive(): // There is no process yet while the probe starts.
		return "its process on " + machine.Name + " has ended"
	}
	return ""
}

// describeSilentProbes returns a remark for each probe that a condition names and that cannot send requests at the moment, or could
// not during its longest outage.
func (r *ScenarioRun) describeSilentProbes(c *condition.Condition) (remarks []string) {
	for _, p := range r.probes {
		if reason := p.unsentRequestReason(); reason != "" && c.References.HasProbe(p.spec.Name) {
			remarks = append(remarks, fmt.Sprintf(`the probe %s sends nothing, because %s (its "from" can name another machine)`,
				p.spec.Name, reason))
		} else if !r.pastFirstPhase && p.stats.hasNoResult() && c.References.HasProbe(p.spec.Name) {
			remarks = append(remarks, fmt.Sprintf("the probe %s, which begins at %s, has had no response yet", p.spec.Name,
				scenario.FormatScenarioTime(p.startAt)))
		} else if p.stats.longestOutageHasMissedSend(r.Now()) && c.References.HasProbeField(p.spec.Name, "longestOutage") {
			remarks = append(remarks, fmt.Sprintf("longestOutage includes time in which the probe %s could not send from %s",
				p.spec.Name, r.probeMachineName(p.spec)))
		}
	}
	return remarks
}

// noteSilentProbes detects probes that have missed a request, for example because their machine is off. Until such a probe succeeds
// again, conditions are reevaluated once per probe interval, because its outage keeps growing although no response arrives to
// trigger an evaluation.
func (r *ScenarioRun) noteSilentProbes() {
	now := r.Kernel.Now()
	for _, p := range r.probes {
		if now <= p.nextRequestAt && !p.stats.missedSendSinceLastOK || now < p.nextSilenceCheckAt {
			continue
		}
		if p.unsentRequestReason() != "" {
			p.stats.recordMissedSend()
		}
		if p.stats.missedSendSinceLastOK {
			r.actualClusterState.ChangeCounters().Increment(truth.CategoryUserTraffic)
			p.nextSilenceCheckAt = now.Add(p.interval())
			r.Kernel.RunExternalAction(func() { r.scope.At(p.nextSilenceCheckAt, "clock", func() {}) })
		}
	}
}

// checkWorkerHeartbeats returns a failure message if a worker's running kubelet has had no heartbeat acknowledged within the
// timeout, or "" otherwise. It sends no request.
func (p *trafficProbe) checkWorkerHeartbeats() string {
	k := p.run.Kernel
	within := p.spec.EffectiveTimeout()
	for _, worker := range p.run.Scenario.Spec.Workers() {
		for _, process := range p.run.Cluster.Machine(worker.Name).Processes() {
			kubelet, ok := process.ObservableState().(interface{ Heartbeat() sim.Time })
			if !ok {
				continue
			}
			if last := max(kubelet.Heartbeat(), process.StartedAt()); k.Now().Sub(last) > within {
				k.SetCause(process.Machine().DowntimeCause(process.Name, last))
				return "no heartbeat from " + worker.Name + " for " + humanDuration(within)
			}
		}
	}
	return ""
}

// probedConfigMap is the state of one ConfigMap that a write probe updates.
type probedConfigMap struct {
	exists        bool // true once a write to the ConfigMap has succeeded
	writeInFlight bool // true while a write to the ConfigMap is in flight
}

// tlsConfig returns the TLS settings of a request to the API. The probe verifies the server's certificate, and presents none itself.
func (p *trafficProbe) tlsConfig() *hardware.TLSClient {
	return (&hardware.TLSClient{AcceptAnyIssuer: true}).To(p.process.Machine(), p.address)
}

// buildRequest builds the probe's next request. A write updates one of the probe's own ConfigMaps that has no write in
// flight, to avoid conflicts, or creates a new one if all are busy. A Service probe requests /healthz, which API
// servers also serve.
func (p *trafficProbe) buildRequest(s *probeRequest) *api.Request {
	r := &api.Request{Verb: api.Get, User: probeUser, UserAgent: "probe/" + p.spec.Name, Timeout: p.timeout,
		Machine: p.process.Machine().Name}
	if p.spec.Service == "" {
		r.TLS = p.tlsConfig()
	}
	switch {
	case p.spec.Service != "":
		r.Path, r.User = "/healthz", "system:anonymous"
	case p.spec.APIOperation == "write":
		r.Resource = api.ConfigMaps
		r.Namespace = metav1.NamespaceDefault
		r.Name = "probe-" + p.spec.Name
		s.writeTargetIndex = slices.IndexFunc(p.configMapsToWrite, func(o probedConfigMap) bool { return !o.writeInFlight })
		if s.writeTargetIndex < 0 {
			s.writeTargetIndex = len(p.configMapsToWrite)
			p.configMapsToWrite = append(p.configMapsToWrite, probedConfigMap{})
		}
		o := &p.configMapsToWrite[s.writeTargetIndex]
		o.writeInFlight = true
		if s.writeTargetIndex > 0 {
			r.Name += fmt.Sprintf("-%d", s.writeTargetIndex+1)
		}
		r.Verb, r.Object = api.Create, &corev1.ConfigMap{Namespace: r.Namespace, Name: r.Name,
			Data: map[string]string{"probe": strconv.Itoa(p.sentCount)}}
		if o.exists {
			r.Verb = api.Update
		}
	default:
		r.Resource, r.Name = api.Namespaces, metav1.NamespaceDefault
	}
	return r
}

func (p *trafficProbe) send(s *probeRequest, r *api.Request) {
	timeFrozen := p.process.Machine().TimeFrozen()
	transport := hardware.NewTransport(p.process, hardware.TransportConfig{DialTimeout: p.timeout,
		OnDialRouted: func(route hardware.DialRoute) {
			s.proxyRuleEvent = p.run.Kernel.Cause()
			s.route = route
			s.couldPickDeadEndpoint = p.canPickDeadEndpoint()
		}})
	transport.Start(p.address, r, p.timeout, func(resp any, err error) {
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
			p.configMapsToWrite[s.writeTargetIndex] = probedConfigMap{exists: p.configMapsToWrite[s.writeTargetIndex].exists || err == nil}
		}
		s.clientError = describeFailure(resp, err, p.timeout)
		if machine := p.process.Machine(); isTimeout(err) && machine.TimeFrozen()-timeFrozen >= p.timeout {
			p.run.Kernel.SetCause(machine.DowntimeCause(p.process.Name, p.run.Start.Add(s.sentAt)))
			p.recordOutcome(s, s.clientError+" (the sender, "+machine.Name+", was paused)")
			return
		}
		if p.spec.Service == "" { // An API probe usually connects to the load balancer, so its target machine is not recorded.
			p.recordOutcome(s, s.clientError)
			return
		}
		p.recordServiceOutcome(s, resp, err)
	})
}

// recordServiceOutcome records the result of a request to a Service, together with what the simulator knows about its route.
func (p *trafficProbe) recordServiceOutcome(s *probeRequest, resp any, err error) {
	if s.route.Machine != nil {
		s.targetMachine = s.route.Machine.Name
	}
	if s.clientError == "" {
		if s.route.IP == p.lastFailedRoute.IP {
			p.lastFailedRoute = hardware.DialRoute{}
		}
		s.clientError = p.checkBackend(resp)
		p.recordOutcome(s, s.clientError)
		return
	}
	p.lastFailedRoute = s.route
	s.couldPickDeadEndpoint = p.isUnreachable(s.route.Machine)
	p.blameOutdatedRule(s)
	p.blameServiceChange(s)
	p.blameAbsentKubelet(s, err)
	p.recordOutcome(s, s.clientError+p.explainMissingDestination(s.route, err))
}

// explainMissingDestination returns an error suffix, such as " (no endpoints)", that explains why a Service request was not routed to any
// machine. It returns "" for other requests.
func (p *trafficProbe) explainMissingDestination(route hardware.DialRoute, err error) string {
	onSource := ""
	if p.process.Machine() != p.run.gradingMachine {
		onSource = " on " + p.process.Machine().Name
	}
	switch {
	case route.Machine != nil:
		return ""
	case errors.Is(err, hardware.ErrRefused):
		return condition.NoEndpointsSuffix
	case !isTimeout(err):
		return ""
	case route.NATVerdict == hardware.VerdictDropped:
		return " (no local endpoints" + onSource + ")"
	case route.NATVerdict == hardware.VerdictTranslated:
		return " (sent to " + route.IP + ", which is outside the simulation)"
	}
	return " (no rule" + onSource + ")"
}

// checkBackend returns a failure message if a response came from an application that the probe has not seen before, or
// "" otherwise. The scenario's own steps may replace the application, but a learner must keep it and its data.
func (p *trafficProbe) checkBackend(resp any) string {
	from := "kube-apiserver"
	page, isPage := resp.(*containerd.HTTPPage)
	if isPage {
		from = page.RespondingImage
		if page.Data != "" {
			from += " with the data " + page.Data
		}
	}
	switch {
	case slices.Contains(p.knownBackends, from):
		return ""
	case !p.run.pastFirstPhase:
		p.knownBackends = append(p.knownBackends, from)
		return ""
	case len(p.knownBackends) > 0:
		return fmt.Sprintf("served by %s, not by %s", from, strings.Join(p.knownBackends, " or "))
	case !isPage: // Even if no backend is known, a response that does not come from an application is a failure.
		return "served by " + from
	}
	return ""
}

func isTimeout(err error) bool {
	return errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, hardware.ErrConnectTimedOut) || errors.Is(err, sim.ErrTimeout)
}

// describeFailure returns a short description of why a request failed, or "" if it succeeded.
func describeFailure(resp any, err error, within time.Duration) string {
	var status apierrors.APIStatus
	answer, isAnswer := resp.(hardware.HTTPResponse)
	switch {
	case err == nil && isAnswer:
		if code, _ := answer.HTTPStatus(); code >= 500 {
			return fmt.Sprintf("HTTP %d", code)
		}
		return ""
	case err == nil:
		return ""
	case errors.Is(err, hardware.ErrConnectTimedOut):
		return "connection timed out"
	case isTimeout(err):
		return "no response within " + formatTimeout(within)
	case errors.Is(err, hardware.ErrRefused):
		return "connection refused"
	case errors.Is(err, hardware.ErrUnreachable):
		return "no route to host"
	case errors.Is(err, hardware.ErrReset), errors.Is(err, hardware.ErrClosed):
		return "connection lost"
	case errors.Is(err, hardware.ErrCertificateExpired): // The full error includes the current time, which would prevent grouping these failures.
		return hardware.ErrCertificateExpired.Error()
	case errors.As(err, &status):
		return fmt.Sprintf("HTTP %d", status.Status().Code)
	}
	return err.Error()
}

// humanDuration formats a duration for messages, such as "10 s", "0.5 s" or "4 min 30 s".
func humanDuration(d time.Duration) string {
	if d >= 2*time.Minute {
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Round(100*time.Millisecond).Seconds()), ".0") + " s"
}

// recordOutcome records the result of a request. failure is empty if the request succeeded.
func (p *trafficProbe) recordOutcome(s *probeRequest, failure string) {
	if s.number <= p.stats.sentInEarlierPhases { // the request was sent in an earlier phase of the run
		return
	}
	k := p.run.Kernel
	s.endedAt = p.run.Now()
	s.failure = failure
	s.cause = k.Cause()
	if failure == "" && s.endedAt-s.sentAt > p.spec.EffectiveLateThreshold() {
		p.stats.lateCount++
	}
	if onResult := p.run.options.OnProbeResult; onResult != nil {
		onResult(p.spec.Name, s.sentAt, s.endedAt-s.sentAt, failure == "")
	}
	if report := p.run.AfterProbeRequest; report != nil && p.spec.APIOperation != "heartbeat" { // a heartbeat probe sends no requests
		report(ProbeOutcome{Probe: p.spec.Name, Machine: p.run.probeMachine(p.spec), Sent: p.run.Start.Add(s.sentAt), Failure: failure})
	}
	for _, outage := range p.stats.recordOutcome(s) {
		p.emitOutageEvent(outage)
	}
	p.run.actualClusterState.ChangeCounters().Increment(truth.CategoryUserTraffic)
}

// emitOutageEvent emits a trace event for the start or the end of an outage.
func (p *trafficProbe) emitOutageEvent(s *Outage) {
	event := sim.Event{Level: sim.LevelSignificant, Cause: s.startCause, Object: "traffic/" + p.spec.Name, Reason: "RequestsFail"}
	first := s.Failures[0]
	event.Message = "requests are failing: " + first.What
	if first.Machine != "" {
		event.Related = "machine/" + first.Machine
		event.Message += ", sent to " + first.Machine
	}
	if s.beganWithStaleProxyRule {
		event.Message += "; kube-proxy's rules on " + p.run.probeMachineName(p.spec) + " are out of date"
	}
	if s.To > 0 {
		event.Cause = p.recoveryCause(s)
		event.Reason, event.Related = "RequestsSucceed", ""
		event.Message = fmt.Sprintf("requests recovered at %s: %d of %d failed over %s", scenario.FormatScenarioTime(s.To), s.Failed,
			s.Sent, humanDuration(s.To-s.From))
	}
	p.timerScope.Emit(event)
}

// statsForConditions returns the probe's statistics for use in conditions. An ongoing outage is counted up to now.
// A probe that cannot send is not up, because nothing shows that its target works.
func (p *trafficProbe) statsForConditions(now time.Duration) condition.TrafficView {
	m := &p.stats
	v := condition.TrafficView{OK: m.ok, Failed: m.failed, LateRequests: m.lateCount, Up: m.lastRequestSucceeded, LongestOutage: m.longestOutage,
		Streak: m.okSinceLastFailure,
		P50:    m.latencies.Percentile(50), P90: m.latencies.Percentile(90), P99: m.latencies.Percentile(99), MaxLatency: m.latencies.Percentile(100)}
	if m.hasOngoingOutage(now) {
		v.LongestOutage = max(v.LongestOutage, now-m.lastOK)
	}
	if n := len(m.outages); n > 0 && len(m.outages[n-1].Failures) > 0 {
		v.LastError = m.outages[n-1].Failures[0].What
	}
	return v
}

func (r *ScenarioRun) trafficViews() map[string]condition.TrafficView {
	views := map[string]condition.TrafficView{}
	for _, p := range r.probes {
		views[p.spec.Name] = p.statsForConditions(r.Now())
	}
	return views
}

// formatTimeout formats a probe's timeout like humanDuration, but does not round away what the user has set.
func formatTimeout(d time.Duration) string {
	if d%(100*time.Millisecond) != 0 {
		return d.String()
	}
	return humanDuration(d)
}
