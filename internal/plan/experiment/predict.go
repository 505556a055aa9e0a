package experiment

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// DefaultSeedCount is the default number of runs from which a timeline is predicted. A heuristic: a new run falls outside
// the range of n earlier runs with probability 2/(n+1), before the measurement resolution is added to the tolerance.
const DefaultSeedCount = 50

const (
	// timeRoundingUnit is the unit to which timeline times are rounded, and the resolution of probe latency percentiles. A
	// heuristic: the startup time of kubectl or curl varies by about this much.
	timeRoundingUnit = 100 * time.Millisecond
	// minStepGap is the minimum time between two steps for them to count as separate steps. A heuristic: for closer
	// steps, Event timestamps cannot show which step an Event followed.
	minStepGap = 2 * timestampResolution
)

const (
	gracePeriodFlag   = "node-monitor-grace-period"
	leaseDurationFlag = "leader-elect-lease-duration"
)

// isProbablyReadOnly reports whether a command probably leaves the cluster as it is. If it misses such a command, the only effect is an
// unnecessary step in the timeline.
func isProbablyReadOnly(command string) bool {
	return runner.IsReadOnlyCommand(command) || strings.HasPrefix(command, "curl ") || strings.HasPrefix(command, "ip ")
}

// dynamicFaultTargetPattern matches fault targets, such as the etcd leader or a Lease holder, that can resolve to a different
// machine in each run.
var dynamicFaultTargetPattern = regexp.MustCompile(`(^|[ ,@])(etcd|holder)/`)

// timelineBuilder holds the state needed to build a Timeline from recorded runs.
type timelineBuilder struct {
	*Timeline
	runs      []*RecordedRun
	stepTimes [][]stepTime // step times, indexed by run and then by step
}

// PredictTimeline builds the expected timeline from runs of the same scenario with different seeds. It returns an error if the
// scenario differs between runs or if no step changes the cluster.
func PredictTimeline(name string, runs []*RecordedRun) (*Timeline, error) {
	s := runs[0].scenario
	p := &timelineBuilder{runs: runs, stepTimes: make([][]stepTime, len(runs)), Timeline: &Timeline{FormatVersion: 1, Scenario: name,
		KubernetesVersion: s.Spec.KubernetesVersion, Seeds: len(runs), Settings: controllerManagerTimeouts(s.Spec)}}
	for _, m := range s.Spec.Machines() {
		if m.Name != spec.AdminMachineName {
			p.Machines = append(p.Machines, m.Name)
		}
	}
	for _, r := range runs {
		if part := firstDifferingSection(s, r.scenario); part != "" {
			return nil, fmt.Errorf("its %s differ from seed to seed; give each parameter of vary a value with --set", part)
		}
		p.Workloads = append(p.Workloads, r.workloads...)
	}
	slices.Sort(p.Workloads)
	p.Workloads = slices.Compact(p.Workloads)
	stepStarts := p.findSteps()
	if stopAt := runs[0].stopAt; p.Steps == nil && stopAt > 0 {
		return nil, fmt.Errorf("none of its steps changes the cluster until %s, where the run is stopped",
			scenario.FormatScenarioTime(stopAt))
	}
	if p.Steps == nil {
		return nil, errors.New("none of its steps changes the cluster, so there is nothing to try")
	}
	ends := slices.Min(p.measureEachRun(func(i int, r *RecordedRun) time.Duration { return r.end.Sub(p.stepTimes[i][0].at) }))
	p.IgnoreEventsAfter = new(max(ends, 0).Truncate(timeRoundingUnit))
	p.addEvents()
	for step := range p.Steps {
		p.addProbes(step, stepStarts)
	}
	for _, k := range eventKinds {
		if k.hintIfUnexpected != "" {
			p.ForbiddenEvents = append(p.ForbiddenEvents, ForbiddenEvent{Event: k.name})
		}
	}
	return p.Timeline, nil
}

// firstDifferingSection returns the first part in which two variants of a scenario differ, such as "steps". One script cannot represent such
// variants. It returns "" if they agree in everything that an experiment uses.
func firstDifferingSection(a, b *scenario.Scenario) string {
	sameStep := func(a, b scenario.Step) bool {
		a.Name = b.Name
		return reflect.DeepEqual(a, b)
	}
	switch {
	case !slices.EqualFunc(a.Steps, b.Steps, sameStep):
		return "steps"
	case !reflect.DeepEqual(a.Cluster, b.Cluster):
		return "cluster settings"
	case !slices.Equal(a.LoadedManifests, b.LoadedManifests):
		return "manifests"
	case !reflect.DeepEqual(a.Files, b.Files):
		return "files"
	case !reflect.DeepEqual(a.Traffic, b.Traffic):
		return "probes"
	}
	return ""
}

// controllerManagerTimeouts returns the controller manager settings that most often explain a difference between ksim and a real
// cluster.
func controllerManagerTimeouts(c *spec.ClusterSpec) map[string]time.Duration {
	release, _ := api.ParseRelease(c.KubernetesVersion) // cannot fail: the cluster has already run with this version
	settings := map[string]time.Duration{gracePeriodFlag: release.NodeMonitorGracePeriod,
		leaseDurationFlag: 15 * time.Second} // the default of --leader-elect-lease-duration in every release
	for _, flag := range c.Flags["kube-controller-manager"] {
		if value, err := time.ParseDuration(flag.Value); err == nil && settings[flag.Name] != 0 {
			settings[flag.Name] = value
		}
	}
	return settings
}

// measureEachRun calls measure for each run and returns the results.
func (t *timelineBuilder) measureEachRun(measure func(i int, r *RecordedRun) time.Duration) (values []time.Duration) {
	for i, r := range t.runs {
		values = append(values, measure(i, r))
	}
	return values
}

// startTime returns when the step or fault command with the given ID started.
func (r *RecordedRun) startTime(id string) time.Time {
	if i := slices.IndexFunc(r.commands, func(c *executedCommand) bool { return c.faultID == id }); i >= 0 {
		return r.commands[i].at
	}
	return r.stepRecords[id].at
}

// findSteps adds to the timeline the faults and other cluster-changing steps that occur in every run, and returns their
// IDs.
func (t *timelineBuilder) findSteps() (ids []string) {
	first := t.runs[0]
	for _, c := range first.commands {
		id, run := c.faultID, c.text
		if id == "" {
			id, run = stepID(c.step), first.result.Steps[c.step].Name
		}
		lacks := func(r *RecordedRun) bool { return r.stepRecords[id] == nil }
		near := func(r *RecordedRun) bool {
			before := ids[len(ids)-1]
			return r.startTime(id).Sub(r.startTime(before)) < minStepGap || r.stepRecords[id].at.Sub(r.stepRecords[before].at) < minStepGap
		}
		if isProbablyReadOnly(c.text) || slices.ContainsFunc(t.runs, lacks) ||
			ids != nil && slices.ContainsFunc(t.runs, near) {
			continue
		}
		if !first.stepRecords[id].at.Equal(first.startTime(id)) {
			run += ", once a machine has booted"
		}
		ids = append(ids, id)
		at, tolerance := midpointAndTolerance(t.measureEachRun(func(i int, r *RecordedRun) time.Duration {
			t.stepTimes[i] = append(t.stepTimes[i], stepTime{at: r.stepRecords[id].at})
			return r.stepRecords[id].at.Sub(t.stepTimes[i][0].at)
		}), 0)
		t.Steps = append(t.Steps, Step{ID: id, Command: run, At: *at, Tolerance: *tolerance})
	}
	return ids
}

// midpointAndTolerance returns the midpoint of the values and a tolerance that covers all of them plus the measurement
// resolution.
func midpointAndTolerance(values []time.Duration, resolution time.Duration) (middle, tolerance *time.Duration) {
	low, high := max(slices.Min(values), 0), max(slices.Max(values), 0)
	middle = new(((low + high) / 2).Round(timeRoundingUnit))
	return middle, new((max(high-*middle, *middle-low) + timeRoundingUnit - 1).Truncate(timeRoundingUnit) + resolution)
}

// subjectMapperFor returns the mapper that gives the nodes and pods in a run's events names that can be compared between runs. A node
// becomes "target of fault N" if that fault selects its machine dynamically rather than by name.
func (t *timelineBuilder) subjectMapperFor(r *RecordedRun) eventSubjectMapper {
	n := eventSubjectMapper{nodes: map[string]string{}, workloads: t.Workloads}
	for _, c := range slices.Backward(r.commands) { // iterate backward so that the earliest fault determines the subject name
		differs := func(other *RecordedRun) bool {
			return other.stepRecords[c.faultID] != nil && !slices.Equal(other.stepRecords[c.faultID].machines, r.stepRecords[c.faultID].machines)
		}
		if c.faultID != "" && (dynamicFaultTargetPattern.MatchString(c.text) || r.usesCommandSubstitution(c) || slices.ContainsFunc(t.runs, differs)) {
			for _, machine := range r.stepRecords[c.faultID].machines {
				n.nodes[machine] = faultTargetPrefix + c.faultID
			}
		}
	}
	return n
}

// usesCommandSubstitution reports whether the step that ran c contains a $(...) command substitution.
func (r *RecordedRun) usesCommandSubstitution(c *executedCommand) bool {
	return strings.Contains(r.scenario.Steps[c.step].Run, "$(")
}

// addEvents adds a timeline entry for each event that occurred in at least one run.
func (t *timelineBuilder) addEvents() {
	times := map[eventKey]map[int]time.Time{} // the inner map is keyed by run index
	repeats := map[eventKey]bool{}
	for i, r := range t.runs {
		// any order: the results are stored in maps
		for k, occurrences := range r.eventTimes(t.subjectMapperFor(r), t.stepTimes[i], t.stepTimes[i][0].at.Add(*t.IgnoreEventsAfter)) {
			if times[k] == nil {
				times[k] = map[int]time.Time{}
			}
			times[k][i] = occurrences[0].at
			if _, found := firstRecurrence(k.event, occurrences); found {
				repeats[k] = true
			}
		}
	}
	delays := func(k eventKey, from map[int]time.Time) (values []time.Duration) {
		for i := range t.runs {
			at, occurs := times[k][i]
			cause, known := t.stepTimes[i][k.step].at, true
			if from != nil {
				cause, known = from[i]
			}
			if occurs && (!known || cause.Sub(at) > timestampResolution) {
				return nil
			} else if occurs {
				values = append(values, at.Sub(cause))
			}
		}
		return values
	}
	usual := func(k eventKey) time.Duration { return percentile(delays(k, nil), 50).Round(minStepGap) }
	keys := slices.SortedFunc(maps.Keys(times), func(a, b eventKey) int {
		return cmp.Or(a.step-b.step, cmp.Compare(usual(a), usual(b)), eventKindIndex(a.event)-eventKindIndex(b.event),
			cmp.Compare(a.subject, b.subject))
	})
	id := func(k eventKey) string { return fmt.Sprintf("e%d", slices.Index(keys, k)+1) }
	for _, k := range keys {
		e := TimelineEntry{ID: id(k), Event: k.event, Subject: k.subject, Optional: len(times[k]) < len(t.runs) || k.event == reasonStarting}
		e.MayRepeat = repeats[k]
		values := delays(k, nil)
		// iterate backward so that the more direct cause wins a tie
		for _, cause := range slices.Backward(possibleCausesOf(k, keys)) {
			if since := delays(k, times[cause]); since != nil && durationRange(since) <= durationRange(values)+timeRoundingUnit {
				e.AfterEntryID, values = id(cause), since
			}
		}
		// A Starting event has no expected delay: it depends on the real machine's boot time, which ksim cannot know.
		if k.event != reasonStarting {
			e.ExpectedDelay, e.Tolerance = midpointAndTolerance(values, timestampResolution)
		}
		t.Steps[k.step].Expect = append(t.Steps[k.step].Expect, e)
	}
}

func durationRange(values []time.Duration) time.Duration {
	return slices.Max(values) - slices.Min(values)
}

// possibleCausesOf returns the events that can cause event k, most direct first. The delay of k is measured from whichever of
// these causes, or the step itself, gives the smallest spread.
func possibleCausesOf(k eventKey, all []eventKey) (causes []eventKey) {
	isWorkload := func(k eventKey) bool { return strings.HasPrefix(k.subject, "workload/") }
	for _, event := range eventKinds[eventKindIndex(k.event)].causeKinds {
		for _, cause := range slices.Backward(all) {
			related := cause.subject == k.subject || isWorkload(k) && (!isWorkload(cause) || event == "Preempted") ||
				event == reasonLeaderElection || k.event == reasonLeaderElection
			if cause.event == event && cause.step <= k.step && related && (event != k.event || cause.subject != k.subject) {
				causes = append(causes, cause)
			}
		}
	}
	return causes
}

// worksOnRealCluster reports whether a probe can run on a real cluster. Heartbeat probes cannot, because they inspect the
// internals of simulated kubelets.
func worksOnRealCluster(probe *runner.TrafficResult) bool { return probe.APIRequestKind != "heartbeat" }

// addProbes adds timeline entries for each probe's metrics, measured from the given step until the next step starts.
func (t *timelineBuilder) addProbes(step int, ids []string) {
	probed := slices.Min(t.measureEachRun(func(i int, r *RecordedRun) time.Duration {
		if step+1 < len(ids) {
			return r.startTime(ids[step+1]).Sub(t.stepTimes[i][step].at)
		}
		return r.end.Sub(t.stepTimes[i][step].at)
	})).Truncate(timeRoundingUnit)
	if probed <= 0 {
		return
	}
	for _, probe := range t.runs[0].result.Traffic {
		if !worksOnRealCluster(&probe) {
			continue
		}
		t.Steps[step].ProbeWindow = &probed
		values := map[string][]time.Duration{}
		for i, r := range t.runs {
			from := t.stepTimes[i][step].at
			figures := r.probeMetrics(probe.Name, t.stepTimes[i][0].at, from, from.Add(probed))
			for figure, value := range figures { // any order: each metric is appended to its own map entry
				values[figure] = append(values[figure], value)
			}
		}
		for _, figure := range []string{metricLongestOutage, metricLastFailure, metricP50Increase, metricP90Increase} {
			resolution := probe.RequestInterval
			rise := figure == metricP50Increase || figure == metricP90Increase
			if rise {
				resolution = timeRoundingUnit
			}
			// Skip latency metrics for probes that time pod startup rather than requests, and skip metrics that stay at 0,
			// since they add no information.
			if all := values[figure]; len(all) < len(t.runs) || rise && (probe.APIRequestKind == "repair" || probe.APIRequestKind == "schedule") ||
				(figure == metricLastFailure || figure == metricP50Increase) && slices.Max(all) < timeRoundingUnit {
				continue
			}
			e := TimelineEntry{Probe: probe.Name, Metric: figure}
			e.ExpectedValue, e.Tolerance = midpointAndTolerance(values[figure], resolution)
			t.Steps[step].Expect = append(t.Steps[step].Expect, e)
		}
	}
}
