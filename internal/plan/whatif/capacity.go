package whatif

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

// Capacity reports whether the nodes that survive a loss can run all pods and, if not, how many more nodes are needed.
type Capacity struct {
	Fits      bool       `json:"fits"` // true if every lost pod runs again without additional nodes
	CPU       Amount     `json:"cpu"`  // measured in cores
	Memory    Amount     `json:"memory"`
	Pods      Amount     `json:"pods"`
	Extended  []Amount   `json:"extended"`  // extended resources, such as GPUs, that pods request
	Preempted int        `json:"preempted"` // number of pods preempted from surviving nodes
	NoRoom    int        `json:"noRoom"`    // number of pods that can run only if nodes are added
	Waiting   []Obstacle `json:"waiting"`   // the pods counted in NoRoom, and what the surviving nodes lack for them
	MoreNodes int        `json:"moreNodes"`
	Add       []Addition `json:"add"`
	// IsMinimal is true if simulation confirmed that the nodes in Add are sufficient, and that one node fewer in any pool
	// is not.
	Least     bool       `json:"least"`
	Stuck     int        `json:"stuck"` // number of pods that do not run even with the added nodes
	Obstacles []Obstacle `json:"obstacles"`
	Budgets   []Budget   `json:"budgets"`       // PodDisruptionBudgets that block drains even with the added nodes
	Pending   int        `json:"pendingBefore"` // number of pods that were already unscheduled before the loss; they are ignored
	Settled   float64    `json:"settled"`       // seconds after the loss at which the cluster had settled and these figures were taken
	Runs      int        `json:"runs"`          // number of additional runs with added nodes
	Run       string     `json:"run"`           // the command that reproduces the loss with the added nodes
}

// ResourceUsage compares the workloads' requests for one resource with what the surviving nodes can offer them. Both
// figures exclude DaemonSet pods. Memory is in GiB.
type Amount struct {
	Name      string  `json:"name,omitempty"`
	Requested float64 `json:"requested"`
	Left      float64 `json:"left"`
	Stuck     float64 `json:"stuck"` // the portion of Requested that belongs to pods that would not run even with more nodes
}

// NodeAddition describes a number of new nodes, all copies of one existing node, in one zone.
type Addition struct {
	Nodes  int    `json:"nodes"`
	CopyOf string `json:"copyOf"`
	Pool   string `json:"pool"` // the node pool; empty if the node labels do not identify one
	Zone   string `json:"zone"`
}

// Obstacle explains why some pods of a workload are not running.
type Obstacle struct {
	Rule     string `json:"rule"` // the constraint involved, such as "spread", "anti-affinity", "volume" or "quota"
	Workload string `json:"workload"`
	Pods     int    `json:"pods"`
	Why      string `json:"why"`
	Claim    string `json:"claim,omitempty"` // the first pod's PersistentVolumeClaim, if a volume is the obstacle
}

// BlockingPDB is a PodDisruptionBudget that allows no eviction.
type Budget struct {
	Name   string `json:"name"`
	Why    string `json:"why"`
	Before bool   `json:"before"` // true if the PDB already allowed no eviction before the loss
}

// FormatAdditions formats node additions as a value for the scenario parameter "add". before holds earlier additions,
// which are listed first.
func Added(before string, all []Addition) string {
	words := strings.Fields(before)
	for _, a := range all {
		words = append(words, fmt.Sprintf("%s:%d", strings.TrimSuffix(a.CopyOf+"@"+a.Zone, "@"), a.Nodes))
	}
	return strings.Join(words, ",")
}

// DecisiveLosses returns the losses that determine how many nodes a cluster needs: each of its zones or, if it has
// fewer than two, the fullest node of each pool.
func Decisive(d *dump.Dump) []string {
	const mostPools = 5 // A heuristic: keeps the report's table short.
	if zones := d.Zones(); len(zones) > 1 {
		return zones
	}
	nodes := d.Fullest()
	return nodes[:min(len(nodes), mostPools)]
}

// MeasureCapacity simulates a loss like Simulate and also fills in Case.Capacity. If some pods do not fit, it repeats
// the simulation with more nodes until it finds how many are enough.
func Measure(d *dump.Dump, e Event, look time.Duration, progress func(time.Duration) bool) (*Case, error) {
	s := &search{dump: d, event: e, look: look, progress: progress, played: map[string]*aftermath{}}
	c, first, err := s.play(nil)
	if err != nil {
		return nil, err
	}
	s.played[""] = first
	nodes, least, err := s.fewest()
	if err != nil {
		return nil, err
	}
	add := additions(nodes)
	last := s.played[Added("", add)]
	k := new(first.Capacity)
	c.Capacity = k
	k.Fits = k.NoRoom+k.Stuck == 0
	k.MoreNodes = len(nodes)
	k.Add = add
	k.Least = least
	k.Runs = len(s.played) - 1
	k.Stuck = last.Stuck
	k.Obstacles = last.Obstacles
	k.Budgets = last.Budgets
	k.Settled = max(k.Settled, last.Settled)
	k.CPU.Stuck = last.CPU.Stuck
	k.Memory.Stuck = last.Memory.Stuck
	k.Pods.Stuck = last.Pods.Stuck
	return c, nil
}

// capacitySearch simulates one loss repeatedly with different sets of added nodes.
type search struct {
	dump     *dump.Dump
	event    Event
	look     time.Duration
	progress func(time.Duration) bool
	played   map[string]*aftermath // keyed by the formatted list of added nodes
}

// maxSearchRuns limits the number of runs in a capacity search. A heuristic: several times what a cluster with a few
// node pools needs.
const mostRuns = 30

// simulate runs the loss with the given additional nodes until the cluster has settled.
func (s *search) play(nodes []newNode) (*Case, *aftermath, error) {
	e := s.event
	e.Add = Added(e.Add, additions(nodes))
	t, err := e.begin(s.dump, min(s.look+settlesWithin(s.dump.Nodes()), scenario.MaxLength-time.Hour), s.progress)
	if err != nil {
		return nil, nil, err
	}
	defer t.run.Kernel.Close()
	a := newAftermath(t, s.dump, e)
	a.extra = nodes
	c, err := t.lookOn(s.dump, e, s.look)
	if err == nil {
		err = a.settle()
	}
	a.scene = nil // release the simulation so that it can be garbage collected
	return c, a, err
}

// neededNodes returns the further nodes that pending pods need after the loss is simulated with the given additional
// nodes.
func (s *search) lacking(nodes []newNode) ([]newNode, error) {
	key := Added("", additions(nodes))
	if s.played[key] == nil {
		_, a, err := s.play(nodes)
		if err != nil {
			return nil, fmt.Errorf("with add=%s: %w", key, err)
		}
		s.played[key] = a
	}
	return s.played[key].lacking, nil
}

// findMinimalNodes adds nodes until no pod lacks capacity, then removes as many as possible. least is false if the
// search hit maxSearchRuns.
func (s *search) fewest() (nodes []newNode, least bool, err error) {
	for {
		more, err := s.lacking(nodes)
		if err != nil || len(more) > 0 && len(s.played) > mostRuns {
			return nodes, false, err
		}
		if len(more) == 0 {
			break
		}
		nodes = append(nodes, more...)
	}
	for before := 0; before != len(nodes); { // repeat until stable, because shrinking one group changes pod placement in the others
		before = len(nodes)
		var groups []string
		for _, n := range nodes {
			groups = append(groups, n.group)
		}
		for _, group := range slices.Compact(slices.Sorted(slices.Values(groups))) {
			if nodes, err = s.shrink(nodes, group); err != nil || len(s.played) > mostRuns {
				return nodes, false, err
			}
		}
	}
	return nodes, true, nil
}

// shrink removes as many nodes of a group as can be spared. Usually that is zero or one, so the step size starts at one
// and doubles until a run fails.
func (s *search) shrink(nodes []newNode, group string) ([]newNode, error) {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n newNode) bool { return n.group == group })
	own := slices.DeleteFunc(slices.Clone(nodes), func(n newNode) bool { return n.group != group })
	enough, tooFew := len(own), -1
	for step := 1; enough-tooFew > 1 && len(s.played) <= mostRuns; step *= 2 {
		n := max(enough-step, (enough+tooFew+1)/2)
		more, err := s.lacking(slices.Concat(others, own[:n]))
		switch {
		case err != nil:
			return nil, err
		case len(more) == 0:
			enough = n
		default:
			tooFew = n
		}
	}
	return slices.Concat(others, own[:enough]), nil
}

// groupAdditions groups new nodes by template node and zone, and counts each group.
func additions(nodes []newNode) []Addition {
	all := []Addition{}
	for _, n := range nodes {
		i := slices.IndexFunc(all, func(a Addition) bool { return a.CopyOf == n.CopyOf && a.Zone == n.Zone })
		if i < 0 {
			i, all = len(all), append(all, n.Addition)
		}
		all[i].Nodes++
	}
	slices.SortFunc(all, func(a, b Addition) int {
		return cmp.Or(cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.CopyOf, b.CopyOf))
	})
	return all
}
