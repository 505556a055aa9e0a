package experiment

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// DefaultSeeds is the default number of runs from which a timeline is predicted. A heuristic: a new run falls outside
// the range of n earlier runs with probability 2/(n+1), before the measurement resolution is added to the tolerance.
const Seeds = 50

const (
	// roundingUnit is the unit to which timeline times are rounded, and the resolution of probe latency percentiles. A
	// heuristic: the startup time of kubectl or curl varies by about this much.
	grain = 100 * time.Millisecond
	// minStepGap is the minimum time between two steps for them to count as separate steps. A heuristic: for closer
	// steps, Event timestamps cannot show which step an Event followed.
	together = 2 * resolution
)

const (
	gracePeriod   = "node-monitor-grace-period"
	leaseDuration = "leader-elect-lease-duration"
)

// readOnlyCommand matches commands that do not change the cluster. Omitting a command here is harmless: it only adds a
// step to the timeline.
var readOnly = regexp.MustCompile(`^(ssh|sleep|wait|echo|printf|cat|ls|grep|awk|cut|head|tail|wc|sort|uniq|tr|jq|` +
	`date|test|\[|true|false|\.|cd|export|curl|ip|journalctl|sed -n|crictl ps|systemctl status|` +
	`etcdctl( \S+)* (get|list|status|health)|` +
	`kubectl( -\S+( \S+)?)* (get|describe|logs|events|top|version|wait|rollout status))( |$)`)

// dynamicTarget matches fault targets, such as the etcd leader or a Lease holder, that can resolve to a different
// machine in each run.
var moves = regexp.MustCompile(`(^|[ ,@])(etcd|holder)/`)

// timelineBuilder holds the state needed to build a Timeline from recorded runs.
type prediction struct {
	*Timeline
	runs   []*Recording
	phases [][]phase // step times, indexed by run and then by step
}

// Predict builds the expected timeline from runs of the same scenario with different seeds. It returns an error if the
// steps differ between runs or if no step changes the cluster.
func Predict(name string, runs []*Recording) (*Timeline, error) {
	s := runs[0].scenario
	p := &prediction{runs: runs, phases: make([][]phase, len(runs)), Timeline: &Timeline{Format: 1, Scenario: name,
		Kubernetes: s.Spec.Kubernetes, Seeds: len(runs), Settings: settingsOf(s.Spec)}}
	for _, m := range s.Spec.Machines() {
		if m.Name != spec.Admin {
			p.Machines = append(p.Machines, m.Name)
		}
	}
	for _, r := range runs {
		if !slices.EqualFunc(s.Steps, r.scenario.Steps, func(a, b scenario.Step) bool { return a.Run == b.Run }) {
			return nil, errors.New("its steps differ from seed to seed; give each parameter of vary a value with --set")
		}
		p.Workloads = append(p.Workloads, r.workloads...)
	}
	slices.Sort(p.Workloads)
	p.Workloads = slices.Compact(p.Workloads)
	begun := p.findSteps()
	if p.Steps == nil {
		return nil, errors.New("none of its steps changes the cluster, so there is nothing to try")
	}
	ends := slices.Min(p.each(func(i int, r *Recording) time.Duration { return r.end.Sub(p.phases[i][0].at) }))
	p.Ends = new(max(ends, 0).Truncate(grain))
	p.addEvents()
	for step := range p.Steps {
		p.addProbes(step, begun)
	}
	for _, k := range kinds {
		if k.unexpected != "" {
			p.Never = append(p.Never, Never{Event: k.name})
		}
	}
	return p.Timeline, nil
}

// settingsOf returns the controller manager settings that most often explain a difference between ksim and a real
// cluster.
func settingsOf(c *spec.Cluster) map[string]time.Duration {
	release, _ := api.ParseRelease(c.Kubernetes) // cannot fail: the cluster has already run with this version
	settings := map[string]time.Duration{gracePeriod: release.NodeMonitorGracePeriod,
		leaseDuration: 15 * time.Second} // the default of --leader-elect-lease-duration in every release
	for _, flag := range c.Flags["kube-controller-manager"] {
		if value, err := time.ParseDuration(flag.Value); err == nil && settings[flag.Name] != 0 {
			settings[flag.Name] = value
		}
	}
	return settings
}

// measureRuns calls measure for each run and returns the results.
func (p *prediction) each(measure func(i int, r *Recording) time.Duration) (values []time.Duration) {
	for i, r := range p.runs {
		values = append(values, measure(i, r))
	}
	return values
}

// startTime returns when the step or fault command with the given ID started.
func (r *Recording) began(id string) time.Time {
	if i := slices.IndexFunc(r.commands, func(c *command) bool { return c.fault == id }); i >= 0 {
		return r.commands[i].at
	}
	return r.marks[id].at
}

// findSteps adds to the timeline the faults and other cluster-changing steps that occur in every run, and returns their
// IDs.
func (p *prediction) findSteps() (ids []string) {
	first := p.runs[0]
	for _, c := range first.commands {
		id, run := c.fault, c.text
		if id == "" {
			id, run = stepID(c.step), first.result.Steps[c.step].Name
		}
		lacks := func(r *Recording) bool { return r.marks[id] == nil }
		near := func(r *Recording) bool {
			before := ids[len(ids)-1]
			return r.began(id).Sub(r.began(before)) < together || r.marks[id].at.Sub(r.marks[before].at) < together
		}
		if readOnly.MatchString(c.text) || slices.ContainsFunc(p.runs, lacks) ||
			ids != nil && slices.ContainsFunc(p.runs, near) {
			continue
		}
		if !first.marks[id].at.Equal(first.began(id)) {
			run += ", once a machine has booted"
		}
		ids = append(ids, id)
		at, tolerance := window(p.each(func(i int, r *Recording) time.Duration {
			p.phases[i] = append(p.phases[i], phase{at: r.marks[id].at})
			return r.marks[id].at.Sub(p.phases[i][0].at)
		}), 0)
		p.Steps = append(p.Steps, Step{ID: id, Run: run, At: *at, Tolerance: *tolerance})
	}
	return ids
}

// midpointAndTolerance returns the midpoint of the values and a tolerance that covers all of them plus the measurement
// resolution.
func window(values []time.Duration, resolution time.Duration) (middle, tolerance *time.Duration) {
	low, high := max(slices.Min(values), 0), max(slices.Max(values), 0)
	middle = new(((low + high) / 2).Round(grain))
	return middle, new((max(high-*middle, *middle-low) + grain - 1).Truncate(grain) + resolution)
}

// subjectMapperFor returns the subject mapper for a run. A node becomes "target of fault N" if that fault selects its
// machine dynamically rather than by name.
func (p *prediction) namesIn(r *Recording) names {
	n := names{nodes: map[string]string{}, workloads: p.Workloads}
	for _, c := range slices.Backward(r.commands) { // iterate backward so that the earliest fault determines the subject name
		differs := func(other *Recording) bool {
			return other.marks[c.fault] != nil && !slices.Equal(other.marks[c.fault].machines, r.marks[c.fault].machines)
		}
		if c.fault != "" && (moves.MatchString(c.text) || r.computes(c) || slices.ContainsFunc(p.runs, differs)) {
			for _, machine := range r.marks[c.fault].machines {
				n.nodes[machine] = "target of " + c.fault
			}
		}
	}
	return n
}

// usesCommandSubstitution reports whether the step that ran c contains a $(...) command substitution.
func (r *Recording) computes(c *command) bool {
	return strings.Contains(r.scenario.Steps[c.step].Run, "$(")
}

// addEvents adds a timeline entry for each event that occurred in at least one run.
func (p *prediction) addEvents() {
	times := map[key]map[int]time.Time{} // the inner map is keyed by run index
	for i, r := range p.runs {
		for k, at := range r.firsts(p.namesIn(r), p.phases[i], p.phases[i][0].at.Add(*p.Ends)) { // any order: the results are stored in a map
			if times[k] == nil {
				times[k] = map[int]time.Time{}
			}
			times[k][i] = at
		}
	}
	delays := func(k key, from map[int]time.Time) (values []time.Duration) {
		for i := range p.runs {
			at, happens := times[k][i]
			cause, known := p.phases[i][k.step].at, true
			if from != nil {
				cause, known = from[i]
			}
			if happens && (!known || cause.Sub(at) > resolution) {
				return nil
			} else if happens {
				values = append(values, at.Sub(cause))
			}
		}
		return values
	}
	usual := func(k key) time.Duration { return percentile(delays(k, nil), 50).Round(together) }
	keys := slices.SortedFunc(maps.Keys(times), func(a, b key) int {
		return cmp.Or(a.step-b.step, cmp.Compare(usual(a), usual(b)), kindOf(a.event)-kindOf(b.event),
			cmp.Compare(a.of, b.of))
	})
	id := func(k key) string { return fmt.Sprintf("e%d", slices.Index(keys, k)+1) }
	for _, k := range keys {
		e := Entry{ID: id(k), Event: k.event, Of: k.of, Optional: len(times[k]) < len(p.runs) || k.event == starting}
		values := delays(k, nil)
		for _, cause := range slices.Backward(causesOf(k, keys)) { // iterate backward so that the more direct cause wins a tie
			if since := delays(k, times[cause]); since != nil && spread(since) <= spread(values)+grain {
				e.After, values = id(cause), since
			}
		}
		if k.event != starting { // Starting gets no time: it depends on the real machine's boot time, which ksim cannot know
			e.In, e.Tolerance = window(values, resolution)
		}
		p.Steps[k.step].Expect = append(p.Steps[k.step].Expect, e)
	}
}

func spread(values []time.Duration) time.Duration { return slices.Max(values) - slices.Min(values) }

// causesOf returns the events that can cause event k, most direct first. The delay of k is measured from whichever of
// these causes, or the step itself, gives the smallest spread.
func causesOf(k key, all []key) (causes []key) {
	isWorkload := func(k key) bool { return strings.HasPrefix(k.of, "workload/") }
	for _, event := range kinds[kindOf(k.event)].causes {
		for _, cause := range slices.Backward(all) {
			related := cause.of == k.of || isWorkload(k) && (!isWorkload(cause) || event == "Preempted") ||
				event == election || k.event == election
			if cause.event == event && cause.step <= k.step && related && (event != k.event || cause.of != k.of) {
				causes = append(causes, cause)
			}
		}
	}
	return causes
}

// isObservable reports whether a probe can run on a real cluster. Heartbeat probes cannot, because they inspect the
// internals of simulated kubelets.
func observable(probe *runner.TrafficResult) bool { return probe.API != "heartbeat" }

// addProbes adds timeline entries for each probe's metrics, measured from the given step until the next step starts.
func (p *prediction) addProbes(step int, ids []string) {
	probed := slices.Min(p.each(func(i int, r *Recording) time.Duration {
		if step+1 < len(ids) {
			return r.began(ids[step+1]).Sub(p.phases[i][step].at)
		}
		return r.end.Sub(p.phases[i][step].at)
	})).Truncate(grain)
	if probed <= 0 {
		return
	}
	for _, probe := range p.runs[0].result.Traffic {
		if !observable(&probe) {
			continue
		}
		p.Steps[step].Probed = &probed
		values := map[string][]time.Duration{}
		for i, r := range p.runs {
			from := p.phases[i][step].at
			figures := r.figures(probe.Name, p.phases[i][0].at, from, from.Add(probed))
			for figure, value := range figures { // any order: each metric is appended to its own map entry
				values[figure] = append(values[figure], value)
			}
		}
		for _, figure := range []string{longestOutage, lastFailure, p50Rise, p90Rise} {
			resolution, rise := probe.Every, figure == p50Rise || figure == p90Rise
			if rise {
				resolution = grain
			}
			// Skip latency metrics for probes that time pod startup rather than requests, and skip metrics that stay at 0,
			// since they add no information.
			if all := values[figure]; len(all) < len(p.runs) || rise && (probe.API == "repair" || probe.API == "schedule") ||
				(figure == lastFailure || figure == p50Rise) && slices.Max(all) < grain {
				continue
			}
			e := Entry{Probe: probe.Name, Figure: figure}
			e.Is, e.Tolerance = window(values[figure], resolution)
			p.Steps[step].Expect = append(p.Steps[step].Expect, e)
		}
	}
}
