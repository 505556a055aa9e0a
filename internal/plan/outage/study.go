package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/recovery"
	"ksim/sim/cluster/spec"
)

// Study measures the downtime of one topology due to failures and planned maintenance. The caller executes the runs
// that NextRuns returns, passes each Observation to StudyRun.Record, and repeats until NextRuns returns nothing.
// Between the first and second call to NextRuns, PlanExtraRuns returns additional seeds for the runs that decide a
// comparison.
type Study struct {
	*scenario.Topology
	FailureUnits []FailureUnit // the machines, zones, disks and other components that can fail
	// WorstCases are outages that other runs have measured, with leaders and pods placed where the failure hurts most. The policy's
	// recovery limits apply to them, too.
	WorstCases []WorstCase

	delays recovery.Delays // what makes this topology recover later than usual

	maxFailures                 int  // maximum number of simultaneous failures
	simulateEquivalentSequences bool // if true, simulate every failure sequence, even those equivalent to another one
	// keyed by machine name; machines of one class are interchangeable while they have the same role
	equivalenceClassByMachine map[string]string
	roundsPlanned             int
	maintenanceUnits          []FailureUnit              // planned maintenance: the upgrade and the reboots
	latencyAndRestoreUnits    []FailureUnit              // runs that measure request latency and an etcd restore
	reportsHeartbeatSLO       bool                       // true if SLOHeartbeat is among the reported SLOs
	correlatedUnitGroups      []correlatedUnitGroup      // groups of units that are simulated with several seeds
	observations              map[string][]*Observation  // keyed by failure sequence; each list is in seed order
	equivalentSequences       map[string]failureSequence // maps a sequence that is not simulated to an equivalent one that is
	meanImpactCache           map[string]FailureImpact   // memoized results of meanImpact
}

// WorstCase is the longest violation of an SLO that the failure of one kind of part can cause.
type WorstCase struct {
	SLO         SLO
	Kind        FailureUnitKind
	Description string        // such as "zone a"
	NeedsRepair bool          // requests fail until the part is repaired
	Length      time.Duration // for how long some or all requests fail, unless NeedsRepair is true
	Run         string        // the command that reproduces it
}

// failureSequence lists unit indexes in order of failure. Each unit fails while the earlier ones are still down. The indexes refer to the
// concatenation of Study.FailureUnits, Study.maintenanceUnits and Study.latencyAndRestoreUnits.
type failureSequence []int

// key encodes the sequence as a string so that it can be used as a map key.
func (s failureSequence) key() string {
	var text []rune
	for _, i := range s {
		text = append(text, rune(i))
	}
	return string(text)
}

// without returns a copy of the sequence with its nth element removed.
func (s failureSequence) without(n int) failureSequence {
	return slices.Delete(slices.Clone(s), n, n+1)
}

// permutations returns every ordering of the sequence, starting with the sequence itself.
func (s failureSequence) permutations() []failureSequence {
	if len(s) < 2 {
		return []failureSequence{s}
	}
	var all []failureSequence
	for n, first := range s {
		for _, rest := range s.without(n).permutations() {
			all = append(all, append(failureSequence{first}, rest...))
		}
	}
	return all
}

// NewStudy returns a study of topology t with up to maxFailures simultaneous failures. reboot is how long a machine
// takes to reboot. If exhaustive is true, every failure sequence is simulated, even when an equivalent one would
// suffice.
func NewStudy(t *scenario.Topology, maxFailures int, exhaustive bool, reboot time.Duration) *Study {
	study := &Study{Topology: t, FailureUnits: FailureUnits(t.Spec), maxFailures: maxFailures, simulateEquivalentSequences: exhaustive, equivalenceClassByMachine: map[string]string{},
		maintenanceUnits: plannedMaintenanceUnits(t.Spec, reboot), latencyAndRestoreUnits: latencyAndRestoreUnits(t.Spec),
		observations: map[string][]*Observation{}, equivalentSequences: map[string]failureSequence{}, meanImpactCache: map[string]FailureImpact{}}
	study.delays = recovery.ClusterDelays(t.Spec)
	study.correlatedUnitGroups = study.buildCorrelatedUnitGroups()
	for _, m := range t.Spec.Machines() {
		kind := fmt.Sprint(m.RoleNames(), m.RunsKubelet, t.Spec.DiskOf(m), m.Name == t.Spec.APIHost())
		if len(t.Spec.Network.Links) > 0 { // Latencies between zones may differ, so machines in different zones are not interchangeable.
			kind += m.Zone
		}
		if m.HasRole(spec.RoleLoadBalancer) { // load balancers are not interchangeable: only one of them holds the virtual IP
			kind = m.Name
		}
		study.equivalenceClassByMachine[m.Name] = kind
	}
	return study
}

// CheckMaintenanceLength returns an error if planned maintenance would take too long to be simulated.
func (s *Study) CheckMaintenanceLength() error {
	for _, unit := range s.maintenanceUnits {
		if unit.estimatedLength > maxMaintenanceLength {
			return fmt.Errorf("%s: %s of %d machines may take %s, and at most %s are simulated; want fewer machines, or a shorter "+
				"reboot.takes in --rates", s.Name, unit.Name, len(unit.Machines), formatDuration(unit.estimatedLength),
				formatDuration(maxMaintenanceLength))
		}
	}
	return nil
}

// NumCombinations returns the number of ways to choose maxFailures of the study's units.
func (s *Study) NumCombinations() float64 {
	n := 1.0
	for i := range s.maxFailures {
		n *= float64(len(s.FailureUnits)-i) / float64(i+1)
	}
	return n
}

// StudyRun is one simulation that a Study needs: a failure sequence and a seed.
type StudyRun struct {
	*Study
	failureSequence failureSequence
	seed            uint64 // seeds start at 1
}

// Record stores the run's observation in its study. Runs of the same failure sequence must be recorded in seed order.
func (r StudyRun) Record(o *Observation) {
	key := r.failureSequence.key()
	r.observations[key] = append(r.observations[key], o)
	clear(r.meanImpactCache)
}

func (s *Study) failureUnitsOf(q failureSequence) []*FailureUnit {
	var all []*FailureUnit
	for _, i := range q {
		for _, list := range [][]FailureUnit{s.FailureUnits, s.maintenanceUnits, s.latencyAndRestoreUnits} {
			if i < len(list) {
				all = append(all, &list[i])
				break
			}
			i -= len(list)
		}
	}
	return all
}

// NextRuns returns the next batch of runs, or nil when the study is complete. The first batch covers planned maintenance
// and the single failure of each machine, zone and common-cause group. Its results show the roles that the remaining
// machines take on, which determines which failure sequences are equivalent.
func (s *Study) NextRuns() []StudyRun {
	s.roundsPlanned++
	switch s.roundsPlanned {
	case 1:
		var runs []StudyRun
		for _, g := range s.correlatedUnitGroups {
			runs = append(runs, s.missingRuns(g, g.initialSeedCount())...)
		}
		return runs
	case 2:
		runs := s.remainingFailureRuns()
		for i := range s.latencyAndRestoreUnits {
			runs = append(runs, s.latencyOrRestoreRun(i))
		}
		return runs
	}
	return nil
}

// UnconditionalRuns returns the runs that are needed regardless of the results of other runs, so that they can be split among several
// processes. Call it instead of NextRuns.
func (s *Study) UnconditionalRuns() []StudyRun {
	runs := s.NextRuns()
	if s.simulateEquivalentSequences {
		inFirstRound := map[string]bool{}
		for _, run := range runs {
			inFirstRound[run.failureSequence.key()] = true
		}
		for _, run := range s.remainingFailureRuns() {
			if !inFirstRound[run.failureSequence.key()] {
				runs = append(runs, run)
			}
		}
	}
	for i := range s.latencyAndRestoreUnits {
		runs = append(runs, s.latencyOrRestoreRun(i))
	}
	return runs
}

// remainingFailureRuns returns the failure runs that are needed in addition to the first batch of NextRuns.
func (s *Study) remainingFailureRuns() []StudyRun {
	var wanted []failureSequence
	for _, set := range s.failureSets() {
		alone := len(set) == 1
		if s.observations[set.key()] == nil && (alone || s.simulateEquivalentSequences || s.isWorthSimulating(set)) {
			wanted = append(wanted, set.permutations()...)
		}
	}
	slices.SortFunc(wanted, slices.Compare[failureSequence])
	var runs []StudyRun
	classes := map[string]failureSequence{}
	for _, q := range wanted {
		if !s.simulateEquivalentSequences {
			class := s.equivalenceKey(q)
			if same, found := classes[class]; found {
				s.equivalentSequences[q.key()] = same
				continue
			}
			classes[class] = q
		}
		runs = append(runs, StudyRun{s, q, 1})
	}
	return runs
}

// failureSets returns the sets of units that fail simultaneously, smallest first, each with ascending indexes. Sets in
// which one unit contains another are omitted.
func (s *Study) failureSets() []failureSequence {
	var all, smaller []failureSequence
	for i := range s.FailureUnits {
		all = append(all, failureSequence{i})
		if s.FailureUnits[i].combinesWithOtherFailures() {
			smaller = append(smaller, failureSequence{i})
		}
	}
	for range s.maxFailures - 1 {
		var larger []failureSequence
		for i := range s.FailureUnits {
			for _, set := range smaller {
				if s.FailureUnits[i].combinesWithOtherFailures() && set[len(set)-1] < i && !s.unitsOverlap(set, i) {
					larger = append(larger, append(slices.Clone(set), i))
				}
			}
		}
		all, smaller = append(all, larger...), larger
	}
	return all
}

// unitsOverlap reports whether the FailureUnit with index i contains, or is contained in, any of the others, as a zone contains its
// machines.
func (s *Study) unitsOverlap(others []int, i int) bool {
	return slices.ContainsFunc(others, func(j int) bool {
		return s.FailureUnits[i].isWithinMachines(s.FailureUnits[j].Machines) || s.FailureUnits[j].isWithinMachines(s.FailureUnits[i].Machines)
	})
}

// isWorthSimulating reports whether simulating a set of failures can show anything new, that is, whether some SLO survives
// each of the failures alone. It uses only first-round results.
func (s *Study) isWorthSimulating(set failureSequence) bool {
	return slices.ContainsFunc(s.testedSLOs(), func(p SLO) bool {
		return !slices.ContainsFunc(set, func(i int) bool {
			return s.observations[failureSequence{i}.key()][0].ImpactAfterFailure[0][p].SteadyFailureRatio == 1
		})
	})
}

// equivalenceKey returns a key shared by equivalent failure sequences: those in which units of the same class and role
// fail in the same order. A unit's role after several failures is inferred from its role after each single failure.
func (s *Study) equivalenceKey(q failureSequence) string {
	roleKey := s.machineRoleKey(q[0], s.observations[failureSequence{0}.key()][0].MachineRoles[0])
	for n, i := range q[1:] {
		roleKey += " then"
		for _, before := range q[:n+1] {
			roleKey += " " + s.machineRoleKey(i, s.observations[failureSequence{before}.key()][0].MachineRoles[1])
		}
	}
	return roleKey
}

// machineRoleKey encodes the kind of unit i and the roles of its machines. The only leadership that it considers is etcd's or, if the unit
// is a process, that process's own. A change of any other leader costs a few seconds, which is negligible for something as rare as several
// simultaneous failures.
func (s *Study) machineRoleKey(i int, roles map[string]MachineRole) string {
	p := &s.FailureUnits[i]
	if p.Kind == KindZoneLink {
		return p.Name
	}
	kind, component := string(p.Kind), "etcd"
	if p.Kind == KindProcess {
		component, _, _ = strings.Cut(p.Name, "@")
		kind = component
	}
	var each []string
	for _, m := range p.Machines {
		role := roles[m]
		each = append(each, fmt.Sprint(s.equivalenceClassByMachine[m], role.Up, role.AppPodCount, role.HoldsVirtualIP, slices.Contains(role.LeaderOfComponents, component)))
	}
	slices.Sort(each)
	return kind + " " + strings.Join(each, ", ")
}

// observationsFor returns the observations of sequence q or its equivalent, and the sequence that was actually simulated. The
// observations are nil if the impact must be derived from shorter sequences.
func (s *Study) observationsFor(q failureSequence) ([]*Observation, failureSequence) {
	if same, found := s.equivalentSequences[q.key()]; found {
		q = same
	}
	return s.observations[q.key()], q
}

// impactOfSequence returns the impact on SLO p when the last unit of sequence q fails and recovers, averaged over all runs.
func (s *Study) impactOfSequence(q failureSequence, p SLO) FailureImpact {
	all, _ := s.observationsFor(q)
	if all == nil {
		return s.impactFromSubsequences(q, p)
	}
	last := len(q) - 1
	loss := FailureImpact{Recovers: RecoversAutomatically}
	back := 0.0
	n := float64(len(all))
	for _, o := range all {
		loss.SteadyFailureRatio += o.ImpactAfterFailure[last][p].SteadyFailureRatio
		loss.FailoverSeconds += o.ImpactAfterFailure[last][p].TransientDowntimeSeconds
		loss.FailbackSeconds += o.ImpactAfterRecovery[0][p].TransientDowntimeSeconds
		back += o.ImpactAfterRecovery[last][p].SteadyFailureRatio
	}
	loss.SteadyFailureRatio = loss.SteadyFailureRatio / n
	loss.FailoverSeconds = loss.FailoverSeconds / n
	loss.FailbackSeconds = loss.FailbackSeconds / n
	switch {
	case back/n >= availability.OutageErrorRateThreshold:
		loss.Recovers = NeedsManualRecovery
	case loss.SteadyFailureRatio >= availability.OutageErrorRateThreshold:
		loss.Recovers = RecoversAfterRepair
	}
	return loss
}

// impactFromSubsequences estimates the impact of a sequence that was not simulated as the worst impact among its subsequences.
func (s *Study) impactFromSubsequences(q failureSequence, p SLO) FailureImpact {
	last := len(q) - 1
	worst := s.impactOfSequence(q[:last], p)
	worst.FailoverSeconds, worst.FailbackSeconds = 0, 0 // the last failure adds no transient downtime
	for n := range last {
		if loss := s.impactOfSequence(q.without(n), p); loss.SteadyFailureRatio > worst.SteadyFailureRatio {
			worst = loss
		}
	}
	return worst
}
