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

// Study measures the downtime of one topology due to failures and planned maintenance. The caller executes the runs
// that Next returns, passes each Observation to StudyRun.Record, and repeats until Next returns nothing. Between the
// first and second call to Next, ExtraRuns returns additional seeds for the runs that decide a comparison.
type Study struct {
	*scenario.Topology
	Parts []Part // the units that can fail

	most   int               // maximum number of simultaneous failures
	every  bool              // if true, simulate every failure sequence, even those equivalent to another one
	kinds  map[string]string // keyed by machine name; machines of one class are interchangeable while they have the same role
	rounds int
	works  []Part                    // planned maintenance: the upgrade and the reboots
	trials []Part                    // runs that measure request latency and an etcd restore
	apart  bool                      // true if SLOHeartbeat is among the reported SLOs
	groups []group                   // groups of units that are simulated with several seeds
	played map[string][]*Observation // keyed by failure sequence; each list is in seed order
	same   map[string]sequence       // maps a sequence that is not simulated to an equivalent one that is
	means  map[string]Loss           // memoized results of meanLoss
}

// failureSequence lists unit indexes in order of failure. Each unit fails while the earlier ones are still down.
type sequence []int

// key encodes the sequence as a string so that it can be used as a map key.
func (q sequence) key() string {
	var text []rune
	for _, i := range q {
		text = append(text, rune(i))
	}
	return string(text)
}

// without returns a copy of the sequence with its nth element removed.
func (q sequence) without(n int) sequence { return slices.Delete(slices.Clone(q), n, n+1) }

// permutations returns every ordering of the sequence, starting with the sequence itself.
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

// NewStudy returns a study of topology t with up to maxFailures simultaneous failures. reboot is how long a machine
// takes to reboot. If exhaustive is true, every failure sequence is simulated, even when an equivalent one would
// suffice.
func NewStudy(t *scenario.Topology, most int, every bool, reboot time.Duration) *Study {
	study := &Study{Topology: t, Parts: Parts(t.Spec), most: most, every: every, kinds: map[string]string{},
		works: works(t.Spec, reboot), trials: trials(t.Spec),
		played: map[string][]*Observation{}, same: map[string]sequence{}, means: map[string]Loss{}}
	study.groups = study.grouped()
	for _, m := range t.Spec.Machines() {
		kind := fmt.Sprint(m.Role, m.Member, m.Name == t.Spec.Server())
		if m.Role == spec.RoleLoadBalancer { // load balancers are not interchangeable: only one of them holds the virtual IP
			kind = m.Name
		}
		study.kinds[m.Name] = kind
	}
	return study
}

// NumCombinations returns the number of ways to choose maxFailures of the study's units.
func (s *Study) States() float64 {
	n := 1.0
	for i := range s.most {
		n *= float64(len(s.Parts)-i) / float64(i+1)
	}
	return n
}

// StudyRun is one simulation that a Study needs: a failure sequence and a seed.
type Play struct {
	*Study
	sequence sequence
	seed     uint64 // seeds start at 1
}

// Record stores the run's observation in its study. Runs of the same failure sequence must be recorded in seed order.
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

// Next returns the next batch of runs, or nil when the study is complete. The first batch covers planned maintenance
// and the single failure of each machine, zone and common-cause group. Its results show the roles that the remaining
// machines take on, which determines which failure sequences are equivalent.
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

// secondRoundRuns returns the failure runs that are needed in addition to those of the sample groups.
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

// failureSets returns the sets of units that fail simultaneously, smallest first, each with ascending indexes. Sets in
// which one unit contains another are omitted.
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

// overlaps reports whether unit i contains, or is contained in, any of the other units.
func (s *Study) overlaps(others []int, i int) bool {
	return slices.ContainsFunc(others, func(j int) bool {
		return s.Parts[i].within(s.Parts[j].Machines) || s.Parts[j].within(s.Parts[i].Machines)
	})
}

// isInformative reports whether simulating a set of failures can show anything new, that is, whether some SLO survives
// each of the failures alone. It uses only first-round results, so shards can run the second round independently.
func (s *Study) tells(set sequence) bool {
	return slices.ContainsFunc(s.promises(), func(p Promise) bool {
		return !slices.ContainsFunc(set, func(i int) bool { return s.played[sequence{i}.key()][0].Down[0][p].Settled == 1 })
	})
}

// equivalenceKey returns a key shared by equivalent failure sequences: those in which units of the same class and role
// fail in the same order. A unit's role after several failures is inferred from its role after each single failure.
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

// roleKey encodes the kind of unit i and the roles of its machines. Only etcd leadership is included or, for a process,
// the leadership of that process. Other leader changes cost a few seconds, which is negligible when several failures
// must coincide.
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

// observationsFor returns the observations of sequence q or its equivalent, and the sequence that was actually
// simulated. The observations are nil if the loss must be derived from shorter sequences.
func (s *Study) seen(q sequence) ([]*Observation, sequence) {
	if same, found := s.same[q.key()]; found {
		q = same
	}
	return s.played[q.key()], q
}

// loss returns the impact on SLO p when the last unit of sequence q fails and recovers, averaged over all runs.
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

// deriveLoss returns the loss of a sequence that was not simulated: the worst loss among its subsequences.
func (s *Study) follows(q sequence, p Promise) Loss {
	last := len(q) - 1
	worst := s.loss(q[:last], p)
	worst.Failover, worst.Return = 0, 0 // the last failure adds no transient downtime
	for n := range last {
		if loss := s.loss(q.without(n), p); loss.Settled > worst.Settled {
			worst = loss
		}
	}
	return worst
}
