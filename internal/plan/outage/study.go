package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/sim/cluster/spec"
)

// Study finds out what users lose in one topology when its parts fail, and through planned work. Next returns the runs
// that it needs. The caller plays them, hands each Observation to Saw, and calls Next again, until there are none.
// Between the first and the second time, More returns further seeds of the runs that decide a comparison.
type Study struct {
	*scenario.Topology
	Parts []Part // that fail

	most   int               // parts that fail at the same time
	every  bool              // play each sequence, also those that are equivalent to another one
	kinds  map[string]string // by machine; those of one kind are equivalent as long as they do the same
	rounds int
	works  []Part                    // planned
	trials []Part                    // that measure the times of requests, and a restore
	apart  bool                      // Heartbeat is among the promises
	groups []group                   // that are played with several seeds
	played map[string][]*Observation // by sequence, then by seed
	same   map[string]sequence       // by a sequence that is not played, the equivalent one that is
	means  map[string]Loss           // what mean has returned
}

// sequence has the indexes of parts in the order in which they fail, each while those before it are down.
type sequence []int

// key returns the sequence as text, since a slice cannot be the key of a map.
func (q sequence) key() string {
	var text []rune
	for _, i := range q {
		text = append(text, rune(i))
	}
	return string(text)
}

// without returns the sequence in which one of the parts does not fail.
func (q sequence) without(n int) sequence { return slices.Delete(slices.Clone(q), n, n+1) }

// orders returns all orders in which the same parts can fail, this one first.
func (q sequence) orders() []sequence {
	if len(q) < 2 {
		return []sequence{q}
	}
	var all []sequence
	for n, first := range q {
		for _, rest := range q.without(n).orders() {
			all = append(all, append(sequence{first}, rest...))
		}
	}
	return all
}

// NewStudy returns a study of a topology in which up to most parts fail at the same time, and machines reboot for that
// long. With every, it asks for a run of each sequence, also where an equivalent one would do.
func NewStudy(t *scenario.Topology, most int, every bool, reboot time.Duration) *Study {
	study := &Study{Topology: t, Parts: Parts(t.Spec), most: most, every: every, kinds: map[string]string{},
		works: works(t.Spec, reboot), trials: trials(t.Spec),
		played: map[string][]*Observation{}, same: map[string]sequence{}, means: map[string]Loss{}}
	study.groups = study.grouped()
	for _, m := range t.Spec.Machines() {
		kind := fmt.Sprint(m.Role, m.Member, m.Name == t.Spec.Server())
		if m.Role == spec.RoleLoadBalancer { // one of them has the shared address, and Role does not say which
			kind = m.Name
		}
		study.kinds[m.Name] = kind
	}
	return study
}

// States returns how many combinations of most parts there are.
func (s *Study) States() float64 {
	n := 1.0
	for i := range s.most {
		n *= float64(len(s.Parts)-i) / float64(i+1)
	}
	return n
}

// Play is a run that a study needs.
type Play struct {
	*Study
	sequence sequence
	seed     uint64 // from 1
}

// Saw records what the run has shown. Runs of one sequence are recorded in the order of their seeds.
func (p Play) Saw(o *Observation) {
	key := p.sequence.key()
	p.played[key] = append(p.played[key], o)
	clear(p.means)
}

func (s *Study) parts(q sequence) []*Part {
	var all []*Part
	for _, i := range q {
		for _, list := range [][]Part{s.Parts, s.works, s.trials} {
			if i < len(list) {
				all = append(all, &list[i])
				break
			}
			i -= len(list)
		}
	}
	return all
}

// Next returns the runs that are needed next; none: the study is complete. In the first round, each machine, each zone
// and each group of equal machines fails alone. That shows what the other machines do then, and so which sequences are
// equivalent. Planned work belongs to this round, too.
func (s *Study) Next() []Play {
	s.rounds++
	switch s.rounds {
	case 1:
		var plays []Play
		for _, g := range s.groups {
			plays = append(plays, s.again(g, g.first())...)
		}
		return plays
	case 2:
		plays := s.others()
		for i := range s.trials {
			plays = append(plays, s.trial(i))
		}
		return plays
	}
	return nil
}

// others returns the runs that are needed besides those of the groups.
func (s *Study) others() []Play {
	var wanted []sequence
	for _, set := range s.sets() {
		alone := len(set) == 1
		if s.played[set.key()] == nil && (alone || s.every || s.tells(set)) {
			wanted = append(wanted, set.orders()...)
		}
	}
	slices.SortFunc(wanted, slices.Compare[sequence])
	var plays []Play
	classes := map[string]sequence{}
	for _, q := range wanted {
		if !s.every {
			class := s.class(q)
			if same, found := classes[class]; found {
				s.same[q.key()] = same
				continue
			}
			classes[class] = q
		}
		plays = append(plays, Play{s, q, 1})
	}
	return plays
}

// sets returns the sets of parts that fail at the same time, the smaller ones first. In each the indexes ascend. Sets
// in which one part takes another one down are left out.
func (s *Study) sets() []sequence {
	var all, smaller []sequence
	for i := range s.Parts {
		all = append(all, sequence{i})
		if s.Parts[i].combines() {
			smaller = append(smaller, sequence{i})
		}
	}
	for range s.most - 1 {
		var larger []sequence
		for i := range s.Parts {
			for _, set := range smaller {
				if s.Parts[i].combines() && set[len(set)-1] < i && !s.overlaps(set, i) {
					larger = append(larger, append(slices.Clone(set), i))
				}
			}
		}
		all, smaller = append(all, larger...), larger
	}
	return all
}

// overlaps reports whether a part takes down one of the others, or one of them takes it down.
func (s *Study) overlaps(others []int, i int) bool {
	return slices.ContainsFunc(others, func(j int) bool {
		return s.Parts[i].within(s.Parts[j].Machines) || s.Parts[j].within(s.Parts[i].Machines)
	})
}

// tells reports whether a run of several failures can show anything new: there is a promise that none of them stops
// alone. Only the first round decides this, so that shards can play the second one without each other's results.
func (s *Study) tells(set sequence) bool {
	return slices.ContainsFunc(s.promises(), func(p Promise) bool {
		return !slices.ContainsFunc(set, func(i int) bool { return s.played[sequence{i}.key()][0].Down[0][p].Settled == 1 })
	})
}

// class returns a text that equivalent sequences share: parts of one kind fail that do the same at that time. What a
// part does after several failures follows from what it does after each of them alone.
func (s *Study) class(q sequence) string {
	said := s.does(q[0], s.played[sequence{0}.key()][0].Roles[0])
	for n, i := range q[1:] {
		said += " then"
		for _, before := range q[:n+1] {
			said += " " + s.does(i, s.played[sequence{before}.key()][0].Roles[1])
		}
	}
	return said
}

// does returns the kind of a part and what its machines do. Of the components that they lead, only etcd matters, or for
// a process itself: the others cost a few seconds, too little where several failures must coincide.
func (s *Study) does(i int, roles map[string]Role) string {
	p := &s.Parts[i]
	if p.Kind == Link {
		return p.Name
	}
	kind, component := string(p.Kind), "etcd"
	if p.Kind == Process {
		component, _, _ = strings.Cut(p.Name, "@")
		kind = component
	}
	var each []string
	for _, m := range p.Machines {
		role := roles[m]
		each = append(each, fmt.Sprint(s.kinds[m], role.Up, role.Pods, role.Address, slices.Contains(role.Leads, component)))
	}
	slices.Sort(each)
	return kind + " " + strings.Join(each, ", ")
}

// seen returns the runs that show a sequence, or an equivalent one; none: what it loses follows from smaller ones.
func (s *Study) seen(q sequence) ([]*Observation, sequence) {
	if same, found := s.same[q.key()]; found {
		q = same
	}
	return s.played[q.key()], q
}

// loss returns what a promise loses when the last part of a sequence fails, and when it comes back. It is the mean of
// all runs.
func (s *Study) loss(q sequence, p Promise) Loss {
	all, _ := s.seen(q)
	if all == nil {
		return s.follows(q, p)
	}
	last := len(q) - 1
	loss := Loss{Recovers: ByItself}
	back := 0.0
	n := float64(len(all))
	for _, o := range all {
		loss.Settled += o.Down[last][p].Settled
		loss.Failover += o.Down[last][p].Lost
		loss.Return += o.Back[0][p].Lost
		back += o.Back[last][p].Settled
	}
	loss.Settled = loss.Settled / n
	loss.Failover = loss.Failover / n
	loss.Return = loss.Return / n
	switch {
	case back/n >= availability.Lasting:
		loss.Recovers = ByHand
	case loss.Settled >= availability.Lasting:
		loss.Recovers = AfterRepair
	}
	return loss
}

// follows returns the loss of a sequence that was not played: the worst that some of its parts cause without the
// others.
func (s *Study) follows(q sequence, p Promise) Loss {
	last := len(q) - 1
	worst := s.loss(q[:last], p)
	worst.Failover, worst.Return = 0, 0 // the last failure changes nothing
	for n := range last {
		if loss := s.loss(q.without(n), p); loss.Settled > worst.Settled {
			worst = loss
		}
	}
	return worst
}
