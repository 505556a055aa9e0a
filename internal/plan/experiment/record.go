package experiment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	words "mvdan.cc/sh/v3/shell"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// RecordedRun is the Observation of a simulated run, together with the commands that the scenario's steps executed.
type RecordedRun struct {
	*Observation
	scenario      *scenario.Scenario
	result        *runner.Result
	start, end    time.Time
	stopAt        time.Duration // the run's runner.Options.StopAt; 0 if unset
	commands      []*executedCommand
	workloads     []string
	delayedProbes []int           // the indexes of the probes with "begins", which the run has started at once
	eventVersions []*corev1.Event // every version of every Event written during the run
}

// Duration returns the virtual time at which the run ended.
func (r *RecordedRun) Duration() time.Duration { return time.Duration(r.result.Duration) }

// Notices returns the inputs of the run that ksim does not model.
func (r *RecordedRun) Notices() []runner.Notice { return r.result.Unmodeled }

// StepFailures returns a message for each step that, in at least one run, did not end as the scenario expects.
func StepFailures(runs []*RecordedRun) []string {
	var failures []string
	for i, step := range runs[0].scenario.Steps {
		var details []string
		for _, r := range runs {
			n := slices.IndexFunc(r.result.Expectations, func(e runner.ExpectationResult) bool {
				return e.FailedStep != "" && e.FailedStepIndex == i
			})
			if n >= 0 {
				details = append(details, r.result.Expectations[n].Detail)
			}
		}
		if details != nil {
			failures = append(failures, fmt.Sprintf("%s (%s) fails in %d of %d runs of ksim: %s", stepID(i), oneLine(step.Name),
				len(details), len(runs), oneLine(details[0])))
		}
	}
	return failures
}

// executedCommand is a shell command that a scenario step executed, after word expansion.
type executedCommand struct {
	step    int // zero-based step index
	at      time.Time
	machine string // the machine on which the command ran
	text    string
	args    []string
	faultID string // the fault ID, such as "fault 2", or "" if the command is not a fault
}

// RecordScenarioRun runs a scenario and observes it in the same way that the experiment script observes a real cluster.
func RecordScenarioRun(s *scenario.Scenario, options runner.Options) (*RecordedRun, error) {
	r := &RecordedRun{Observation: NewObservation(), stopAt: options.StopAt}
	options.OmitEvents = true
	options.OnProbeResult = func(name string, sent, took time.Duration, ok bool) {
		r.samplesByProbe[name] = append(r.samplesByProbe[name], probeSample{r.start.Add(sent), took, ok})
	}
	s, err := s.ForSeed(ptr.Deref(options.Seed, s.DefaultSeed()))
	if err != nil {
		return nil, err
	}
	probed := *s
	probed.Vary = nil // With Vary set, the run would parse the scenario file again and lose the probe start times that are set below.
	probed.Traffic = slices.Clone(s.Traffic)
	for i := range probed.Traffic { // start probes early, as the script does, to get a baseline before the first step
		if probed.Traffic[i].StartAt > 0 {
			r.delayedProbes = append(r.delayedProbes, i)
		}
		probed.Traffic[i].StartAt = 0
	}
	run, err := runner.NewRun(&probed, options)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	if err := run.Prepare(); err != nil {
		return nil, err
	}
	r.scenario, r.start = run.Scenario, run.Kernel.WallClockTime(run.Start)
	world := run.Cluster.World()
	boots := map[string][]time.Time{}
	now := func() time.Time { return run.Kernel.WallClockTime(run.Kernel.Now()) }
	for _, m := range s.Spec.Machines() {
		run.Cluster.Machine(m.Name).OnBoot(func() { boots[m.Name] = append(boots[m.Name], now()) })
	}
	r.recordWorkloads(world)
	_, position, _ := world.ObjectChangesSince(api.Events, 0)
	for seen := world.ChangeCounters().ByCategory[truth.CategoryEvents]; !run.Ended(); {
		if err := run.Step(); err != nil {
			return nil, err
		}
		if changes := world.ChangeCounters().ByCategory[truth.CategoryEvents]; changes != seen {
			seen, position = changes, r.recordEvents(world, position, now())
		}
	}
	r.recordWorkloads(world)
	r.result = run.Finish()
	r.end = r.start.Add(time.Duration(r.result.Duration))
	r.recordCommands(run.Kernel, boots)
	return r, nil
}

// recordEvents records the Events written since the given position in the change history, and returns the new position.
func (r *RecordedRun) recordEvents(world truth.ActualClusterState, position uint64, now time.Time) uint64 {
	// Ignore whether the change history has a gap: an etcd restore causes one, but adds no new Events.
	changes, position, _ := world.ObjectChangesSince(api.Events, position)
	for _, change := range changes {
		e, is := change.New.(*corev1.Event)
		if !is {
			continue
		}
		r.eventVersions = append(r.eventVersions, e)
		at := maxTime(e.LastTimestamp.Time, e.EventTime.Time)
		if e.Series != nil {
			at = e.Series.LastObservedTime.Time
		}
		// Event timestamps have whole seconds only. Recover the exact time from the Event's name, which encodes the first
		// occurrence, or from the current time, since a repeat is usually written immediately.
		nanos, _ := strconv.ParseInt(e.Name[strings.LastIndexByte(e.Name, '.')+1:], 16, 64)
		for _, exact := range []time.Time{time.Unix(0, nanos), now} {
			if exact.Truncate(timestampResolution).Equal(at) {
				at = exact
			}
		}
		about := e.InvolvedObject
		r.mergeEvent(e.Namespace+"/"+e.Name, eventSeries{kind: eventName(e.Reason, e.Message, e.Source.Component),
			object: objectRef{about.Kind, about.Namespace, about.Name}, times: []time.Time{at}, hasSubsecondTimes: true})
	}
	return position
}

// recordWorkloads records the workloads that currently have pods. It skips static pods, probe pods, and Job pods, which
// start and finish on their own.
func (r *RecordedRun) recordWorkloads(world truth.ActualClusterState) {
	for _, o := range world.Objects(api.Pods) {
		pod := o.(*corev1.Pod)
		name, owner := pod.Name, metav1.GetControllerOf(pod)
		if owner != nil {
			name = strings.TrimSuffix(owner.Name, "-"+pod.Labels["pod-template-hash"])
		}
		probe := pod.Namespace == metav1.NamespaceSystem && pod.Labels["probe"] != ""
		if !probe && (owner == nil || owner.Kind != "Node" && owner.Kind != "Job") {
			r.workloads = append(r.workloads, pod.Namespace+"/"+name)
		}
	}
	slices.Sort(r.workloads)
	r.workloads = slices.Compact(r.workloads)
}

// recordCommands extracts the steps' commands from the trace, and records the time of each step and fault as the script's log does. A
// "fault start" is recorded at the end of the first boot, because ksim cannot know how long a real machine takes to boot.
func (r *RecordedRun) recordCommands(k *sim.Kernel, boots map[string][]time.Time) {
	from, faults := map[sim.EventID]*executedCommand{}, 0
	for i, step := range r.result.Steps {
		from[step.Event] = &executedCommand{step: i}
		r.recordStep(stepID(i), performedStep{at: r.start.Add(step.T)})
	}
	for _, e := range k.Trace().SignificantEvents() {
		c, at := from[e.Cause], k.WallClockTime(e.T)
		if c == nil || e.Level != sim.LevelFault || from[e.Seq] != nil {
			continue
		}
		machine, hit := strings.CutPrefix(e.Object, "machine/")
		if e.Reason == "ProcessPaused" { // A paused component can make its node NotReady. A killed one restarts too soon for that.
			machine, _, hit = strings.Cut(strings.TrimPrefix(e.Object, "process/"), "/")
		}
		switch {
		case e.Reason == "Command":
			args, _ := words.Fields(e.Name, func(string) string { return "" }) // cannot fail: the shell quoted the arguments
			c = &executedCommand{step: c.step, at: at, machine: e.Machine, text: e.Name, args: args}
			r.commands = append(r.commands, c)
			if e.Object == "command/fault" {
				faults++
				c.faultID = fmt.Sprintf("fault %d", faults)
				r.recordStep(c.faultID, performedStep{at: at})
			}
		case hit && c.faultID != "" && at.Equal(c.at):
			if i := slices.IndexFunc(boots[machine], at.Before); i >= 0 && e.Reason == "MachineStarted" {
				at = boots[machine][i]
				if r.stepRecords[c.faultID].machines == nil {
					delete(r.stepRecords, c.faultID)
				}
			}
			r.recordStep(c.faultID, performedStep{at: at, machines: []string{machine}})
		}
		from[e.Seq] = c
	}
}

func stepID(index int) string { return fmt.Sprintf("step %d", index+1) }
