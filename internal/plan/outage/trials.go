package outage

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// trials returns the runs that do not count in the minutes. Requests are timed with etcd's leader in each zone, because
// its place decides how far they travel, and without each zone that has a member. In a single zone, the leader is lost
// instead. The last trial is the restore.
func trials(s *spec.Cluster) []Part {
	var members []string
	var leaders []spec.Machine // one in each zone
	for _, m := range s.Machines() {
		if !m.Member {
			continue
		}
		members = append(members, m.Name)
		if !slices.ContainsFunc(leaders, func(l spec.Machine) bool { return l.Zone == m.Zone }) {
			leaders = append(leaders, m)
		}
	}
	var healthy, reduced []Part
	for _, m := range leaders {
		leads := []scenario.Param{{Name: "leader", Value: m.Name}}
		healthy = append(healthy, Part{Name: m.Name + " leads etcd", Kind: Timing, set: leads})
		lost := m.Name
		if len(leaders) > 1 && m.Zone != "" {
			lost = "zone/" + m.Zone
		}
		if len(members) > 2 {
			reduced = append(reduced, Part{Name: "without " + Spoken(lost), Kind: Timing, target: lost,
				set: append(leads, scenario.Param{Name: "lose", Value: lost})})
		}
	}
	restore := Part{Name: "the restore", Kind: Restore,
		set: []scenario.Param{{Name: "members", Value: strings.Join(members, " ")}}}
	if s.Topology == spec.External {
		planes := strings.Join(withRole(s, spec.RoleControlPlane), " ")
		restore.set = append(restore.set, scenario.Param{Name: "external", Value: planes})
	}
	return slices.Concat(healthy, reduced, []Part{restore})
}

// trial returns the run of the i-th trial.
func (s *Study) trial(i int) Play { return Play{s, sequence{len(s.Parts) + len(s.works) + i}, 1} }

// Percentiles say how long the requests took that were answered, in seconds.
type Percentiles struct {
	P50    float64 `json:"p50"`
	P90    float64 `json:"p90"`
	P99    float64 `json:"p99"`
	Failed float64 `json:"failed"` // the share of the requests that were not
}

// Times says how long requests take in one state of the cluster.
type Times struct {
	When    string      `json:"when"`    // cp-1 leads etcd; without zone a
	Healthy bool        `json:"healthy"` // nothing is down
	Write   Percentiles `json:"write"`
	Read    Percentiles `json:"read"`
	Run     string      `json:"run"`
}

// observeTimes plays the scenario that measures the times of requests.
func observeTimes(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, result, err := runner.Play(s, options)
	if err == nil {
		err = failed(result)
	}
	if err != nil {
		return nil, err
	}
	o := &Observation{Times: map[Promise]Percentiles{}, Events: run.Kernel.Steps()}
	for i := range result.Traffic {
		t := &result.Traffic[i]
		o.Times[promiseOf(t)] = Percentiles{t.P50.Seconds(), t.P90.Seconds(), t.P99.Seconds(),
			float64(t.Failed) / float64(max(t.OK+t.Failed, 1))}
	}
	return o, nil
}

func (s *Study) timings() []Times {
	all := []Times{}
	for i := range s.trials {
		if part, play := &s.trials[i], s.trial(i); part.Kind == Timing {
			times := s.played[play.sequence.key()][0].Times
			all = append(all, Times{part.Name, part.target == "", times[Write], times[Read], play.Command()})
		}
	}
	return all
}

// slower reports whether requests take noticeably longer than others. chosen: half as long again, and 10 ms more.
func (p Percentiles) slower(than Percentiles) bool {
	return p.P50 > 1.5*than.P50 && p.P50 > than.P50+0.01
}

// Notable returns the states that a reader needs. The first is the healthy cluster with the leader that makes writes
// slowest. The best leader follows if it is much better, and the worst loss that writes survive if it is much worse.
func (r *Result) Notable() []Times {
	var healthy, reduced []Times
	for _, t := range r.Slow {
		if t.Healthy {
			healthy = append(healthy, t)
		} else if t.Write.Failed < 0.5 { // else it is an outage, and counts in the minutes
			reduced = append(reduced, t)
		}
	}
	if healthy == nil {
		return nil
	}
	byWrites := func(a, b Times) int { return cmp.Compare(a.Write.P50, b.Write.P50) }
	worst, best := slices.MaxFunc(healthy, byWrites), slices.MinFunc(healthy, byWrites)
	all := []Times{worst}
	if worst.Write.slower(best.Write) {
		all = append(all, best)
	} else {
		all[0].When = "healthy"
	}
	if reduced != nil {
		if lost := slices.MaxFunc(reduced, byWrites); lost.Write.slower(best.Write) {
			all = append(all, lost)
		}
	}
	return all
}

// Restored says what it costs when etcd has to be restored from a backup. Times are in seconds.
type Restored struct {
	After   string  `json:"after"`   // the loss that makes it necessary
	PerYear float64 `json:"perYear"` // of that loss
	// Takes is measured: from switching the machines on until writes succeed and pods are replaced; 0: that never came.
	Takes float64 `json:"takes"`
	// RecoveryTime (RTO) adds the time until somebody has replaced the disks; 0: the restore failed.
	RecoveryTime float64 `json:"recoveryTime"`
	// RecoveryPoint (RPO) is the age of the backup at worst. On average it is half as old.
	RecoveryPoint float64 `json:"recoveryPoint"`
	WritesLost    int64   `json:"writesLost"` // in the run, whose backup is a minute old
	AppLost       float64 `json:"appLost"`    // requests to the application that failed in the run, as a time
	Run           string  `json:"run"`
}

// observeRestore plays the scenario of a restore, which is its last step but one.
func observeRestore(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, err := newWatch(s, options, nil)
	if err != nil {
		return nil, err
	}
	defer run.Kernel.Close()
	result, err := run.finish()
	if result == nil {
		return nil, err
	}
	lost := map[Promise]Phase{}
	began := *s.Steps[len(s.Steps)-2].At
	works := time.Duration(0)
	succeeded := err == nil
	for i := range result.Traffic {
		t := &result.Traffic[i]
		lost[promiseOf(t)] = Phase{Lost: window{0, scenario.MaxLength}.lost(t).Seconds()}
		for _, spell := range t.Spells {
			works, succeeded = max(works, spell.To), succeeded && !spell.Open
		}
	}
	o := &Observation{Down: []map[Promise]Phase{lost}, WritesLost: run.forgotten, Events: run.Kernel.Steps()}
	if succeeded {
		o.Took = (works - began).Seconds()
	}
	return o, nil
}

// restore returns what a restore costs. It is needed when a single disk has all data of etcd, and otherwise only when a
// common cause destroys the disks of all members: one member that survives is enough to begin a new cluster.
func (s *Study) restore(rates *availability.Rates) *Restored {
	if len(s.trials) == 0 {
		return nil
	}
	play := s.trial(len(s.trials) - 1)
	o := s.played[play.sequence.key()][0]
	r := &Restored{After: "the disks of all etcd members", PerYear: float64(rates.Disk.PerYear) * float64(rates.Common),
		Takes: o.Took, RecoveryPoint: rates.Backup.Every.Seconds(), WritesLost: o.WritesLost, AppLost: o.Down[0][App].Lost,
		Run: play.Command()}
	if o.Took > 0 {
		r.RecoveryTime = rates.Disk.Repair.Seconds() + o.Took
	}
	for i := range s.Parts {
		if all, _ := s.seen(sequence{i}); s.Parts[i].Kind == Disk && all[0].WritesLost > 0 {
			r.After, r.PerYear = Spoken(s.Parts[i].Name), float64(rates.Disk.PerYear)
		}
	}
	return r
}
