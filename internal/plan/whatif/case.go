// Package whatif finds out what happens to a real cluster when something in it is lost or drained, by running a copy of
// the cluster once for each such thing.
//
// A Case is one of them: which workloads fall below the number of pods that they want and for how long, which pods find
// no place, which budgets hold a drain up. It is the answer of the run that its command shows. Measure adds the
// Capacity: what is left, how many more nodes would be enough, and what no number of nodes would cure.
//
// It leaves out how the cluster is read (package dump), and who decides which runs go side by side.
//
// A pod counts while it is Ready, is not being deleted, and its machine has power: what the API still says of a dead
// machine's pods helps no user. Start reading at Play.
package whatif

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
)

// Case is something that happens to the cluster, and what comes of it.
type Case struct {
	Lost          string     `json:"lost,omitempty"`    // node/a, zone/b, control-plane/c
	Drained       string     `json:"drained,omitempty"` // node/a
	Workloads     []Workload `json:"workloads"`         // that had too few pods for a while, the worst first
	BlockedDrains []Blocked  `json:"blockedDrains"`
	NotReady      []Absent   `json:"notReady,omitempty"` // before it: pods that are Ready in the real cluster
	Capacity      *Capacity  `json:"capacity,omitempty"` // only Measure finds it out
	Run           string     `json:"run"`                // the command that shows it
}

// Workload is a workload that fell below the number of ready pods that it wants.
type Workload struct {
	Name           string   `json:"name"` // deployment/shop/orders
	Wanted         int      `json:"wanted"`
	Lowest         int      `json:"lowest"`
	Below          float64  `json:"below"` // seconds with fewer than wanted
	Down           float64  `json:"down"`  // seconds with none
	Recovers       bool     `json:"recovers"`
	NotRescheduled []Absent `json:"notRescheduled"`
}

// Absent is a pod that is missing in the end.
type Absent struct {
	Pod string `json:"pod"`
	Why string `json:"why"`
}

// Blocked is a pod that a drain could not evict.
type Blocked struct {
	Pod      string `json:"pod"`
	Workload string `json:"workload"` // deployment/shop/orders
	Budget   string `json:"budget"`
	Why      string `json:"why"`
}

// Name says in a few words what happens in the case.
func (c *Case) Name() string {
	if c.Drained != "" {
		return "the drain of " + strings.TrimPrefix(c.Drained, "node/")
	}
	if both := strings.TrimPrefix(c.Lost, "node/"); strings.Contains(both, ",node/") {
		return strings.ReplaceAll(both, ",node/", " and ")
	}
	return c.Lost
}

// Event is what is to happen: Set is the parameter of scenarios.FromDump, lose or drain. Add is its parameter
// add: nodes that the cluster is given beforehand.
type Event struct{ Set, To, Add string }

// effort is how many nodes all runs may have together. chosen: a minute on two cores for clusters of up to 100 nodes, a
// few minutes for larger ones.
const effort = 20000

// Events lists what can be lost or drained in a cluster: each node, each machine of the control plane, each zone, and
// pairs of nodes that hold a whole workload. Of a large cluster it lists the nodes with most to lose; left is how many
// others there are.
func Events(d *dump.Dump) (all []Event, left int) {
	nodes := d.Workers(max(20, effort/2/d.Nodes()))
	for _, thing := range Decisive(d) {
		if strings.HasPrefix(thing, "node/") && !slices.Contains(nodes, thing) {
			nodes = append(nodes, thing)
		}
	}
	pairs := d.Pairs()
	pairs = pairs[:min(len(pairs), len(nodes))]
	for _, thing := range slices.Concat(nodes, d.Masters(), pairs, d.Zones()) {
		all = append(all, Event{Set: "lose", To: thing})
	}
	for _, node := range nodes {
		all = append(all, Event{Set: "drain", To: node})
	}
	return all, d.Nodes() - len(d.Masters()) - len(nodes)
}

// Play runs a copy of the cluster in which one thing happens, and looks on for a while. progress is that of
// scenarios.Options. An error means that it could not be run.
func Play(d *dump.Dump, e Event, look time.Duration, progress func(time.Duration) bool) (*Case, error) {
	t, err := e.begin(d, look, progress)
	if err != nil {
		return nil, err
	}
	defer t.run.Kernel.Close()
	return t.lookOn(d, e, look)
}

// begin runs a copy of the cluster up to the moment before the event. The run can go on for length after it.
func (e Event) begin(d *dump.Dump, length time.Duration, progress func(time.Duration) bool) (*tally, error) {
	s, err := scenario.FromDump(d, nil, scenario.Param{Name: e.Set, Value: e.To},
		scenario.Param{Name: "add", Value: e.Add}, scenario.Param{Name: "for", Value: length.String()})
	if err != nil {
		return nil, err
	}
	s.Expect = nil // they say less than what is measured here
	return begin(s, progress)
}

// lookOn plays the event, and counts the missing pods until look has passed.
func (t *tally) lookOn(d *dump.Dump, e Event, look time.Duration) (*Case, error) {
	r, c := t.run, &Case{BlockedDrains: []Blocked{}, NotReady: t.notReady(d)}
	for !r.Ended() && r.Now() < scenario.LostAt+look {
		if err := r.Step(); err != nil {
			return nil, err
		}
		t.look(min(r.Now(), scenario.LostAt+look))
	}
	c.Workloads = t.workloads()
	if e.Set == "drain" {
		c.Drained, c.BlockedDrains = e.To, t.blocked(e.To)
		for _, step := range r.Finish().Steps {
			if step.Exit > 0 && len(c.BlockedDrains) == 0 {
				return nil, fmt.Errorf("%s: %s", step.Command, strings.TrimSpace(step.Stderr))
			}
		}
	} else {
		c.Lost = e.To
	}
	return c, nil
}

// begin runs a copy of the cluster up to the moment before something happens, and counts its pods. The caller closes
// the kernel of its run.
func begin(s *scenario.Scenario, progress func(time.Duration) bool) (*tally, error) {
	r, err := runner.NewRun(s, runner.Options{Quiet: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	if err := r.Prepare(); err != nil {
		r.Kernel.Close()
		return nil, fmt.Errorf("the copy of the cluster does not come up: %w", err)
	}
	if err := r.Reach(scenario.LostAt - time.Nanosecond); err != nil {
		r.Kernel.Close()
		return nil, err
	}
	return newTally(r), nil
}

// Sort puts the worst cases first: those that take the largest part of the workloads away for the longest time.
func Sort(cases []*Case) {
	slices.SortStableFunc(cases, func(a, b *Case) int { return slices.Compare(b.weight(), a.weight()) })
}

// weight returns for how many seconds workloads were gone, half a workload counting half, and the same for pods that
// belong to none.
func (c *Case) weight() []float64 {
	gone, bare := 0.0, 0.0
	for i := range c.Workloads {
		if w := &c.Workloads[i]; w.bare() == 1 {
			bare += w.Down
		} else {
			gone += w.Below * float64(w.Wanted-w.Lowest) / float64(w.Wanted)
		}
	}
	return []float64{gone, bare}
}

// bare returns 1 for a pod that belongs to no workload, 0 for others.
func (w *Workload) bare() int {
	if strings.HasPrefix(w.Name, "pod/") {
		return 1
	}
	return 0
}
