package experiment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	words "mvdan.cc/sh/v3/shell"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Recording is a simulated run as somebody would have observed it, with the commands that its steps ran.
type Recording struct {
	*Observation
	scenario   *scenario.Scenario
	result     *runner.Result
	start, end time.Time
	commands   []*command
	workloads  []string
	written    []*corev1.Event // each version
}

// command is one that a step has run, with its words expanded.
type command struct {
	step    int // from 0
	at      time.Time
	machine string // where it ran
	text    string
	args    []string
	fault   string // its id, if it is one: fault 2
}

// Record runs a scenario, and observes it as the script of an experiment observes a real cluster.
func Record(s *scenario.Scenario, options runner.Options) (*Recording, error) {
	r := &Recording{Observation: NewObservation()}
	options.Quiet = true
	options.Probed = func(name string, sent, took time.Duration, ok bool) {
		r.probes[name] = append(r.probes[name], sample{r.start.Add(sent), took, ok})
	}
	probed := *s
	probed.Traffic = slices.Clone(s.Traffic)
	for i := range probed.Traffic { // as in the script: the time before the first step shows what is usual
		probed.Traffic[i].Begins = 0
	}
	run, err := runner.NewRun(&probed, options)
	if err != nil {
		return nil, err
	}
	defer func() { run.Kernel.Close() }()
	if err := run.Prepare(); err != nil {
		return nil, err
	}
	r.scenario, r.start = run.Scenario, run.Kernel.Wall(run.Start)
	world, boots := run.Cluster.World(), map[string][]time.Time{}
	now := func() time.Time { return run.Kernel.Wall(run.Kernel.Now()) }
	for _, m := range s.Spec.Machines() {
		run.Cluster.Machine(m.Name).OnBoot(func() { boots[m.Name] = append(boots[m.Name], now()) })
	}
	r.noteWorkloads(world)
	_, position, _ := world.Since(api.Events, 0)
	for seen := world.Changes().Of[truth.Events]; !run.Ended(); {
		if err := run.Step(); err != nil {
			return nil, err
		}
		if changes := world.Changes().Of[truth.Events]; changes != seen {
			seen, position = changes, r.watch(world, position, now())
		}
	}
	r.noteWorkloads(world)
	r.result = run.Finish()
	r.end = r.start.Add(time.Duration(r.result.Duration))
	r.noteCommands(run.Kernel, boots)
	return r, nil
}

// watch notes the events that were written since a position, and returns the position now.
func (r *Recording) watch(world truth.World, position uint64, now time.Time) uint64 {
	changes, position, _ := world.Since(api.Events, position) // a restored etcd has no events that are new
	for _, change := range changes {
		e, is := change.Is.(*corev1.Event)
		if !is {
			continue
		}
		r.written = append(r.written, e)
		at := later(e.LastTimestamp.Time, e.EventTime.Time)
		if e.Series != nil {
			at = e.Series.LastObservedTime.Time
		}
		// A timestamp has whole seconds. The name has the exact time of the first event, and a repetition is mostly
		// written at once.
		nanos, _ := strconv.ParseInt(e.Name[strings.LastIndexByte(e.Name, '.')+1:], 16, 64)
		for _, exact := range []time.Time{time.Unix(0, nanos), now} {
			if exact.Truncate(resolution).Equal(at) {
				at = exact
			}
		}
		about := e.InvolvedObject
		r.merge(e.Namespace+"/"+e.Name, series{kind: eventName(e.Reason, e.Message, e.Source.Component),
			object: object{about.Kind, about.Namespace, about.Name}, times: []time.Time{at}, exact: true})
	}
	return position
}

// noteWorkloads notes the workloads that have pods now. It leaves out static pods, the pods of probes, and those of
// Jobs, which come and go by themselves.
func (r *Recording) noteWorkloads(world truth.World) {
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

// noteCommands finds the commands of the steps in the trace, and marks steps and faults as the script's log does. The
// mark of "fault start" is the end of the first boot, because ksim cannot know how long a real machine takes for that.
func (r *Recording) noteCommands(k *sim.Kernel, boots map[string][]time.Time) {
	from, faults := map[sim.EventID]*command{}, 0
	for i, step := range r.result.Steps {
		from[step.Event] = &command{step: i}
		r.mark(stepID(i), mark{at: r.start.Add(step.T)})
	}
	for _, e := range k.Trace().Told() {
		c, at := from[e.Cause], k.Wall(e.T)
		if c == nil || e.Level != sim.Fault || from[e.Seq] != nil {
			continue
		}
		machine, hit := strings.CutPrefix(e.Object, "machine/")
		switch {
		case e.Reason == "Command":
			args, _ := words.Fields(e.Name, func(string) string { return "" }) // cannot fail: the shell has quoted them
			c = &command{step: c.step, at: at, machine: e.Machine, text: e.Name, args: args}
			r.commands = append(r.commands, c)
			if e.Object == "command/fault" {
				faults++
				c.fault = fmt.Sprintf("fault %d", faults)
				r.mark(c.fault, mark{at: at})
			}
		case hit && c.fault != "" && at.Equal(c.at):
			if i := slices.IndexFunc(boots[machine], at.Before); i >= 0 && e.Reason == "MachineStarted" {
				at = boots[machine][i]
				if r.marks[c.fault].machines == nil {
					delete(r.marks, c.fault)
				}
			}
			r.mark(c.fault, mark{at: at, machines: []string{machine}})
		}
		from[e.Seq] = c
	}
}

func stepID(index int) string { return fmt.Sprintf("step %d", index+1) }
