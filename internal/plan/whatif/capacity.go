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

// Capacity says whether the nodes that are left after a loss are enough, and what would be.
type Capacity struct {
	Fits      bool       `json:"fits"` // every lost pod runs again, without more nodes
	CPU       Amount     `json:"cpu"`  // in cores
	Memory    Amount     `json:"memory"`
	Pods      Amount     `json:"pods"`
	Extended  []Amount   `json:"extended"`  // such as GPUs, if pods request them
	Preempted int        `json:"preempted"` // pods on other nodes that had to give way
	NoRoom    int        `json:"noRoom"`    // pods that only more nodes would let run
	Waiting   []Obstacle `json:"waiting"`   // which these are, and what the nodes that are left lack
	MoreNodes int        `json:"moreNodes"`
	Add       []Addition `json:"add"`
	// Least is true if runs have shown that these nodes are enough, and that one fewer of any pool is not.
	Least     bool       `json:"least"`
	Stuck     int        `json:"stuck"` // pods that do not run even with these nodes
	Obstacles []Obstacle `json:"obstacles"`
	Budgets   []Budget   `json:"budgets"`       // that allow no drain even with these nodes
	Pending   int        `json:"pendingBefore"` // pods that had no node before the loss, and do not count
	Settled   float64    `json:"settled"`       // seconds after the loss at which all this was counted
	Runs      int        `json:"runs"`          // with more nodes
	Run       string     `json:"run"`           // the command that shows it, with these nodes
}

// Amount is what workloads request of a resource, and what the nodes that are left have for them. Both are without the
// pods of DaemonSets. Memory is in GiB.
type Amount struct {
	Name      string  `json:"name,omitempty"`
	Requested float64 `json:"requested"`
	Left      float64 `json:"left"`
	Stuck     float64 `json:"stuck"` // of Requested, by the pods that more nodes do not help
}

// Addition is a number of new nodes.
type Addition struct {
	Nodes  int    `json:"nodes"`
	CopyOf string `json:"copyOf"`
	Pool   string `json:"pool"` // "": the labels do not say
	Zone   string `json:"zone"`
}

// Obstacle is why pods of a workload do not run.
type Obstacle struct {
	Rule     string `json:"rule"` // spread, anti-affinity, volume, quota ...
	Workload string `json:"workload"`
	Pods     int    `json:"pods"`
	Why      string `json:"why"`
	Claim    string `json:"claim,omitempty"` // of the first pod, if a volume is in the way
}

// Budget is a PodDisruptionBudget that allows no eviction.
type Budget struct {
	Name   string `json:"name"`
	Why    string `json:"why"`
	Before bool   `json:"before"` // it allowed none before the loss either
}

// Added returns the nodes as dump.With takes them, after those that the cluster was given before.
func Added(before string, all []Addition) string {
	words := strings.Fields(before)
	for _, a := range all {
		words = append(words, fmt.Sprintf("%s:%d", strings.TrimSuffix(a.CopyOf+"@"+a.Zone, "@"), a.Nodes))
	}
	return strings.Join(words, ",")
}

// Decisive returns the losses that decide how many nodes a cluster needs: its zones, or, if it has fewer than two, the
// fullest node of each pool.
func Decisive(d *dump.Dump) []string {
	const mostPools = 5 // chosen: the table stays short
	if zones := d.Zones(); len(zones) > 1 {
		return zones
	}
	nodes := d.Fullest()
	return nodes[:min(len(nodes), mostPools)]
}

// Measure is Play for a loss, and also finds out its Capacity. If pods find no room, it plays the loss again with more
// nodes, until it knows how many are enough.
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

// search plays one loss with different sets of new nodes.
type search struct {
	dump     *dump.Dump
	event    Event
	look     time.Duration
	progress func(time.Duration) bool
	played   map[string]*aftermath // by the nodes that were added
}

// mostRuns is how many runs a search may take. chosen: several times what a cluster with a few pools needs.
const mostRuns = 30

// play runs the loss with more nodes, until the cluster has settled.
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
	a.scene = nil // the run is not kept in memory
	return c, a, err
}

// lacking returns the nodes that pods still wait for after a run with these.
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

// fewest adds the nodes that pods wait for until none waits, and then takes away as many as it can. least is false if
// it has run out of runs.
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
	for before := 0; before != len(nodes); { // when one group has shrunk, the pods of the others are placed differently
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

// shrink takes away as many nodes of a group as can be spared. Mostly that is none or one, so the steps start small and
// double until a run fails.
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

// additions counts the nodes of each kind.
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
