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

// trialUnits returns the runs that do not count toward downtime. Latency is measured with the etcd leader in each zone,
// since its location determines how far requests travel, and again with each of those zones down. In a single-zone
// cluster, the leader's machine is taken down instead. The last trial is the etcd restore.
func trials(s *spec.Cluster) []Part {
	var members []string
	var leaders []spec.Machine // one etcd member per zone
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

// trial returns the run for the ith trial.
func (s *Study) trial(i int) Play { return Play{s, sequence{len(s.Parts) + len(s.works) + i}, 1} }

// Percentiles holds latency percentiles of successful requests, in seconds.
type Percentiles struct {
	P50    float64 `json:"p50"`
	P90    float64 `json:"p90"`
	P99    float64 `json:"p99"`
	Failed float64 `json:"failed"` // fraction of requests that failed
}

// LatencyResult holds the request latency measured in one state of the cluster.
type Times struct {
	When    string      `json:"when"`    // describes the cluster state, such as "cp-1 leads etcd" or "without zone a"
	Healthy bool        `json:"healthy"` // true if no machine is down
	Write   Percentiles `json:"write"`
	Read    Percentiles `json:"read"`
	Run     string      `json:"run"`
}

// observeLatency runs the scenario that measures request latency.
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

// slowerThan reports whether p is noticeably slower than another measurement. A heuristic: the median must be both 50%
// and 10 ms higher.
func (p Percentiles) slower(than Percentiles) bool {
	return p.P50 > 1.5*than.P50 && p.P50 > than.P50+0.01
}

// NotableLatencies returns the latency results worth showing. The first is the healthy cluster with the leader
// placement that makes writes slowest. It is followed by the best placement if that is much faster, and by the slowest
// degraded state that writes survive if that is much slower.
func (r *Result) Notable() []Times {
	var healthy, reduced []Times
	for _, t := range r.Slow {
		if t.Healthy {
			healthy = append(healthy, t)
		} else if t.Write.Failed < 0.5 { // a higher failure rate is an outage and counts as downtime instead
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

// RestoreCost describes the cost of restoring etcd from a backup. All times are in seconds.
type Restored struct {
	After   string  `json:"after"`   // describes the loss that makes a restore necessary
	PerYear float64 `json:"perYear"` // how often that loss occurs per year
	// Takes is the measured time from powering on the machines until writes succeed and pods are replaced, or 0 if the
	// cluster never recovered.
	Takes float64 `json:"takes"`
	// RecoveryTime (RTO) is Takes plus the time needed to replace the disks, or 0 if the restore failed.
	RecoveryTime float64 `json:"recoveryTime"`
	// RecoveryPoint (RPO) is the worst-case age of the backup. The average age is half of that.
	RecoveryPoint float64 `json:"recoveryPoint"`
	WritesLost    int64   `json:"writesLost"` // writes lost in the simulated restore, which uses a one-minute-old backup
	AppLost       float64 `json:"appLost"`    // application downtime during the simulated restore
	Run           string  `json:"run"`
}

// observeRestore runs the etcd restore scenario. The restore itself is the second-to-last step.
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

// restoreCost returns the cost and frequency of an etcd restore. A restore is needed if etcd's data is on a single disk
// and that disk fails. Otherwise it takes a common-cause failure of all members' disks, because one surviving member is
// enough to start a new cluster.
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
