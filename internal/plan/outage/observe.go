package outage

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Observation holds the measurements from one simulation run. It is encoded as JSON when results are saved to disk.
type Observation struct {
	// ImpactAfterFailure holds the impact on each SLO after each failure, and ImpactAfterRecovery the impact after each recovery. Units
	// recover in the reverse order of their failure.
	ImpactAfterFailure  []map[SLO]PhaseImpact `json:"down"`
	ImpactAfterRecovery []map[SLO]PhaseImpact `json:"back"`
	// MachineRoles holds each machine's role before the first failure (index 0) and after the cluster has settled from that
	// failure (index 1).
	MachineRoles [2]map[string]MachineRole `json:"roles"`
	// MaintenanceOrRestoreSeconds is how long planned maintenance or a restore took. For such runs, ImpactAfterFailure has a single
	// entry with the total downtime.
	MaintenanceOrRestoreSeconds float64 `json:"took,omitempty"`
	// StoppedKubelets names the nodes whose kubelet does not run after planned maintenance.
	StoppedKubelets []string `json:"stoppedKubelets,omitempty"`
	// EventCount is the number of simulation events in the run, used as a measure of its cost.
	EventCount uint64 `json:"events"`
	// WritesLost is the number of writes that etcd acknowledged but permanently lost.
	WritesLost int64 `json:"writesLost"`
	// FalseNotReadyCount counts how often a healthy worker was marked NotReady. DetectionSeconds is the time until the first
	// failed worker was marked NotReady, or 0 if none was.
	FalseNotReadyCount int     `json:"alarms,omitempty"`
	DetectionSeconds   float64 `json:"noticed,omitempty"`
	// Latencies holds request latency percentiles. Only latency runs set it.
	Latencies map[SLO]Percentiles `json:"times,omitempty"`
}

// PhaseImpact is the impact on one SLO during the interval between two consecutive failures or recoveries.
type PhaseImpact struct {
	// fraction of requests that were still failing at the end of the interval
	SteadyFailureRatio float64 `json:"settled"`
	// seconds of transient downtime, in addition to the steady-state failures
	TransientDowntimeSeconds float64 `json:"lost"`
}

// MachineRole describes what a machine is doing at one point in a run.
type MachineRole struct {
	Up          bool `json:"up"`
	AppPodCount int  `json:"pods"` // number of application pods on the machine
	// components whose leader runs on the machine: etcd, kube-controller-manager, kube-scheduler
	LeaderOfComponents []string `json:"leads"`
	// HoldsVirtualIP is true for the machine that currently holds the virtual IP.
	HoldsVirtualIP bool `json:"address,omitempty"`
}

// scenarioName returns the name of the built-in scenario that implements the run.
func (r StudyRun) scenarioName() string {
	own := map[FailureUnitKind]string{KindUpgrade: "planned-work", KindReboot: "planned-work", KindLatencyMeasurement: "response-times",
		KindRestore: "recovery-time"}
	return cmp.Or(own[r.failureUnitsOf(r.failureSequence)[0].Kind], "lose")
}

// params returns the run's scenario parameters, except for the topology.
func (r StudyRun) params() []scenario.Param {
	if name := r.scenarioName(); name == "lose" || name == "planned-work" {
		return slices.Concat(r.ApplicationParams(), r.failureParams(), r.observationParams())
	}
	return slices.Concat(r.failureParams(), r.observationParams())
}

// How long the scenarios observe the cluster by default.
const (
	usualTimeAfterFailure = 7 * time.Minute
	usualTimeAfterRepair  = 5 * time.Minute
	usualTimeAfterRestore = 3 * time.Minute
)

// observationParams returns the scenario parameters that give a slow cluster the time that it needs to recover.
func (r StudyRun) observationParams() []scenario.Param {
	extra := r.delays.ExtraTime()
	if extra == 0 {
		return nil
	}
	var params []scenario.Param
	set := func(name string, value time.Duration) {
		params = append(params, scenario.Param{Name: name, Value: scenario.FormatDuration(value)})
	}
	switch r.scenarioName() {
	case "recovery-time":
		set("recover", usualTimeAfterRestore+extra)
	case "lose":
		set("settle", usualTimeAfterFailure+extra)
		set("recover", usualTimeAfterRepair+extra)
		// Without a duration, the scenario would end when a step exceeds scenario.StepTimeLimit.
		const margin = 2 * time.Minute // the first failure comes after one minute
		failures := time.Duration(len(r.failureSequence))
		if failures*(usualTimeAfterFailure+extra) >= scenario.StepTimeLimit {
			set("duration", failures*(usualTimeAfterFailure+usualTimeAfterRepair+2*extra)+margin)
		}
	}
	return params
}

// failureParams returns the scenario parameters that say what fails.
func (r StudyRun) failureParams() []scenario.Param {
	parts := r.failureUnitsOf(r.failureSequence)
	if parts[0].params != nil {
		return slices.Concat(parts[0].params, parts[0].durationParams())
	}
	var targets []string
	for _, part := range parts {
		targets = append(targets, part.faultTarget)
	}
	all := []scenario.Param{{Name: "fail", Value: strings.Join(targets, " ")}, {Name: "fault", Value: parts[0].faultCommand},
		{Name: "repair", Value: parts[0].repairCommand}}
	// empty values fall back to the scenario's defaults
	return slices.DeleteFunc(all, func(p scenario.Param) bool { return p.Value == "" })
}

// Command returns the ksim command line that reproduces the run.
func (r StudyRun) Command() string {
	command := "ksim run " + r.scenarioName()
	for _, param := range slices.Concat([]scenario.Param{{Name: "topology", Value: cmp.Or(r.Of, r.Name)}}, r.Overrides,
		r.params()) {
		value, err := syntax.Quote(param.Value, syntax.LangBash)
		if err != nil { // the value cannot be quoted for a shell
			value = param.Value
		}
		command += " --set " + param.Name + "=" + value
	}
	if r.seed > 1 {
		command += fmt.Sprint(" --seed ", r.seed)
	}
	return command
}

// Simulate executes the run and returns its measurements. progress is passed on as runner.Options.Progress.
func (r StudyRun) Simulate(progress func(time.Duration) bool) (*Observation, error) {
	s, err := parseBuiltinScenario(r.scenarioName(), r.Topology, r.params())
	if err != nil {
		return nil, err
	}
	options := runner.Options{OmitEvents: true, Seed: &r.seed, Progress: progress}
	var failing []string
	for _, part := range r.failureUnitsOf(r.failureSequence) {
		failing = append(failing, part.Machines...)
	}
	switch r.failureUnitsOf(r.failureSequence)[0].Kind {
	case KindUpgrade, KindReboot:
		return observeMaintenance(s, options)
	case KindLatencyMeasurement:
		return observeLatency(s, options)
	case KindRestore:
		return observeRestore(s, options)
	}
	return runFailureScenario(s, options, failing)
}

// parseBuiltinScenario parses the named built-in scenario with the given topology and additional parameters.
func parseBuiltinScenario(name string, t *scenario.Topology, params []scenario.Param) (*scenario.Scenario, error) {
	from, err := scenario.Builtin(name)
	if err != nil {
		return nil, err
	}
	return scenario.Parse(from, slices.Concat([]scenario.Param{{Name: "topology", Value: t.Value}}, t.Overrides, params)...)
}

// WithOverrides returns a copy of topology t with the given cluster fields or flags overridden. It also returns a scenario on that
// topology, whose Warnings and Remarks say which settings ksim ignores, and what else they have changed.
func WithOverrides(t *scenario.Topology, set []scenario.Param) (*scenario.Topology, *scenario.Scenario, error) {
	// Override two defaults of the scenario: it fails a machine that t may not have, and its application uses
	// topologySpreadConstraints, which t's Kubernetes release may not support.
	nothingFails := []scenario.Param{{Name: "fail", Value: ""}, scenario.WithoutSpreadConstraints()}
	usual, err := parseBuiltinScenario("lose", t, nothingFails)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range set {
		// "from" would name a cluster to copy, but the scenarios of a comparison have a parameter of that name.
		fields := slices.DeleteFunc(source.StructYAMLKeys(reflect.TypeFor[scenario.ClusterSection]()),
			func(field string) bool { return field == "from" })
		_, isSetting := usual.Setting(p.Name)
		isField := slices.Contains(fields, strings.Split(p.Name, ".")[0])
		if p.Name == "topology" || !isField && !isSetting {
			return nil, nil, fmt.Errorf("--set: %q%s, want a field of the cluster other than topology and from, as disk.fsync, "+
				"or a flag, as node-monitor-grace-period", p.Name, source.SuggestClosestWord(p.Name, fields))
		}
	}
	s, err := parseBuiltinScenario("lose", t, slices.Concat(nothingFails, set))
	if refused, ok := errors.AsType[*scenario.OverrideError](err); ok { // Name only what the user has chosen.
		refused.Scenario, refused.Overrides, refused.ConcernsSteps = t.Name, scenario.FormatOverrides(set), false
	}
	if err != nil {
		return nil, nil, err
	}
	variant := *t
	variant.Of, variant.Spec = t.Name, s.Spec
	if !reflect.DeepEqual(s.Spec, usual.Spec) { // if the overrides change nothing, the base topology's runs can be reused
		variant.Overrides = set
		variant.Title = strings.TrimSpace(t.Title + " (changed: " + scenario.FormatOverrides(set) + ")")
	}
	return &variant, s, nil
}

// observeMaintenance runs the planned maintenance scenario, which has a single step.
func observeMaintenance(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, err := newWorkerNodeMonitor(s, options, nil)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	result, err := run.finish()
	if err != nil {
		return nil, err
	}
	lost, step := map[SLO]PhaseImpact{}, &result.Steps[0]
	for slo, count := range run.downtimeFuncs(result) { // any order: each SLO is measured independently
		lost[slo] = PhaseImpact{TransientDowntimeSeconds: count(timeWindow{0, step.EndedAt}).Seconds()}
	}
	o := &Observation{ImpactAfterFailure: []map[SLO]PhaseImpact{lost}, ImpactAfterRecovery: []map[SLO]PhaseImpact{{}},
		MaintenanceOrRestoreSeconds: (step.EndedAt - step.T).Seconds(), EventCount: run.Kernel.Steps(), StoppedKubelets: run.stoppedKubelets}
	if o.StoppedKubelets == nil { // Otherwise, the nodes were marked NotReady for a good reason.
		o.FalseNotReadyCount = run.falseAlarms
	}
	return o, nil
}

// firstStepError returns an error for the first scenario step that failed or did not finish, or nil if all succeeded.
func firstStepError(result *runner.Result) error {
	for _, step := range result.Steps {
		if step.ExitCode < 0 {
			return fmt.Errorf("the step %q had not finished when the run ended", step.Name)
		}
		if step.ExitCode > 0 {
			return fmt.Errorf("the step %q exited with %d: %s", step.Name, step.ExitCode, strings.TrimSpace(step.Stderr))
		}
	}
	return nil
}

// runFailureScenario runs the two-step "lose" scenario. In the first step, the units in the "fail" parameter fail one after
// another; in the second, they recover. Each step allots the same time to every unit.
func runFailureScenario(s *scenario.Scenario, options runner.Options, failing []string) (*Observation, error) {
	value := func(name string) string {
		i := slices.IndexFunc(s.Params, func(p scenario.Param) bool { return p.Name == name })
		return s.Params[i].Value
	}
	settle, err := time.ParseDuration(value("settle"))
	if err != nil {
		return nil, err
	}
	run, err := newWorkerNodeMonitor(s, options, failing)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	o := &Observation{}
	for i := range o.MachineRoles {
		if err := run.runUntil(*s.Steps[0].At + time.Duration(i)*settle - time.Millisecond); err != nil {
			return nil, err
		}
		o.MachineRoles[i] = machineRoles(run.Cluster.World())
	}
	parts := len(strings.Fields(value("fail")))
	if parts > 1 { // With several failures, skip the recovery step if all SLOs are still met. That shortens about half of these runs.
		if err := run.runUntil(*s.Steps[0].At + time.Duration(parts)*settle + time.Second); err != nil {
			return nil, err
		}
		o.ImpactAfterFailure, o.ImpactAfterRecovery = run.phaseImpacts(run.PartialResult(), 0, parts), make([]map[SLO]PhaseImpact, parts)
		o.EventCount = run.Kernel.Steps()
		if meetsAllSLOs(o.ImpactAfterFailure[parts-1]) {
			return o, nil
		}
	}
	result, err := run.finish()
	if err != nil {
		return nil, err
	}
	o.WritesLost = run.lostWrites
	o.EventCount = run.Kernel.Steps()
	o.FalseNotReadyCount = run.falseAlarms
	o.DetectionSeconds = max(run.detectedAt-*s.Steps[0].At, 0).Seconds()
	o.ImpactAfterFailure, o.ImpactAfterRecovery = run.phaseImpacts(result, 0, parts), run.phaseImpacts(result, 1, parts)
	return o, nil
}

// meetsAllSLOs reports whether every SLO is met once the cluster has settled after the failures. If so, the recovery need not be simulated:
// it costs at most a few seconds, which is negligible because multiple failures rarely coincide.
func meetsAllSLOs(down map[SLO]PhaseImpact) bool {
	for _, phase := range down { // any order: the result does not depend on which SLO is checked first
		if phase.SteadyFailureRatio >= availability.OutageErrorRateThreshold {
			return false
		}
	}
	return true
}

// phaseImpacts splits a step into the given number of equal intervals and returns the impact on each SLO in each interval.
func (w *workerNodeMonitor) phaseImpacts(result *runner.Result, step, parts int) []map[SLO]PhaseImpact {
	began := result.Steps[step].T
	each := (result.Steps[step].EndedAt - began) / time.Duration(parts)
	var all []map[SLO]PhaseImpact
	for i := range time.Duration(parts) {
		lost := map[SLO]PhaseImpact{}
		for slo, count := range w.downtimeFuncs(result) { // any order: each SLO is measured independently
			lost[slo] = timeWindow{began + i*each, began + (i+1)*each}.measureImpact(count)
		}
		all = append(all, lost)
	}
	return all
}

// sloOfProbe returns the SLO that a probe measures.
func sloOfProbe(t *runner.TrafficResult) SLO {
	if t.Service != "" {
		return SLOApp
	}
	return SLO(t.APIRequestKind)
}

// timeWindow is a time interval within a run, measured from the start of the scenario.
type timeWindow struct{ from, to time.Duration }

// downtimeFunc returns how long an SLO was violated during a window.
type downtimeFunc func(timeWindow) time.Duration

// downtimeFuncs returns a downtimeFunc for each SLO that the run measures.
func (w *workerNodeMonitor) downtimeFuncs(result *runner.Result) map[SLO]downtimeFunc {
	all := map[SLO]downtimeFunc{SLOHeartbeat: w.heartbeatDowntime}
	for i := range result.Traffic {
		probe := &result.Traffic[i]
		all[sloOfProbe(probe)] = func(during timeWindow) time.Duration { return during.downtime(probe) }
	}
	return all
}

// The steady-state failure rate is measured from 70s to 10s before the end of a phase. A heuristic: that is long enough
// for a probe that sends one request every ten seconds, and it excludes requests that may still be in flight when the
// phase ends.
const (
	steadyStateLookback = 70 * time.Second
	steadyStateMargin   = 10 * time.Second
)

func (w timeWindow) measureImpact(lost downtimeFunc) PhaseImpact {
	tail := timeWindow{max(w.from, w.to-steadyStateLookback), w.to - steadyStateMargin}
	settled := min(lost(tail).Seconds()/(tail.to-tail.from).Seconds(), 1)
	if settled > 0.98 { // Round up to a total outage: requests are bucketed by second, so one may fall outside the window.
		settled = 1
	}
	// The conversion keeps arm64 from fusing the multiplication with the subtraction, which would round differently than amd64.
	return PhaseImpact{settled, max(lost(w).Seconds()-float64(settled*(w.to-w.from).Seconds()), 0)}
}

// downtime returns how long the probe's requests failed during the window. Each failed request counts as one probe
// interval.
func (w timeWindow) downtime(t *runner.TrafficResult) time.Duration {
	failed := 0
	for i := range t.Outages {
		for j, second := range t.Outages[i].PerSecond {
			if at := t.Outages[i].From + time.Duration(j)*time.Second; at >= w.from && at < w.to {
				failed += int(second.Failed)
			}
		}
	}
	return time.Duration(failed) * t.RequestInterval
}

// machineRoles returns the current role of each machine, keyed by machine name.
func machineRoles(world truth.ActualClusterState) map[string]MachineRole {
	roles := map[string]MachineRole{}
	for _, m := range world.Machines() {
		roles[m.Name] = MachineRole{Up: m.Up, HoldsVirtualIP: len(world.InspectMachine(m.Name).Addresses) > 0}
	}
	add := func(machine string, pods int, leads ...string) {
		r := roles[machine]
		r.AppPodCount, r.LeaderOfComponents = r.AppPodCount+pods, append(r.LeaderOfComponents, leads...)
		roles[machine] = r
	}
	for _, m := range world.Etcd().Members {
		if m.Role == "leader" {
			add(m.Machine, 0, "etcd")
		}
	}
	for _, component := range []string{"kube-controller-manager", "kube-scheduler"} {
		add(world.LeaseHolder(component), 0, component)
	}
	for _, object := range world.Objects(api.Pods) {
		if pod, ok := object.(*corev1.Pod); ok && pod.Namespace == corev1.NamespaceDefault {
			add(pod.Spec.NodeName, 1)
		}
	}
	return roles
}
