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

// latencyAndRestoreUnits returns the runs that do not count toward downtime. Latency is measured with the etcd leader in each zone, since
// its location determines how far requests travel. If etcd has at least three members, it is measured again with each of those zones down
// or, if all members are in one zone, with the leader's machine down. The last entry is the etcd restore. A managed control plane is
// measured only while it is healthy, and has no restore.
func latencyAndRestoreUnits(s *spec.ClusterSpec) []FailureUnit {
	var members []string
	var leaders []spec.Machine // one etcd member per zone
	for _, m := range s.Machines() {
		if !m.HasRole(spec.RoleEtcd) {
			continue
		}
		members = append(members, m.Name)
		if !slices.ContainsFunc(leaders, func(l spec.Machine) bool { return l.Zone == m.Zone }) {
			leaders = append(leaders, m)
		}
	}
	var healthy, reduced []FailureUnit
	for _, m := range leaders {
		leads := []scenario.Param{{Name: "leader", Value: m.Name}}
		healthy = append(healthy, FailureUnit{Name: m.Name + " leads etcd", Kind: KindLatencyMeasurement, params: leads})
		lost := m.Name
		if len(leaders) > 1 && m.Zone != "" {
			lost = "zone/" + m.Zone
		}
		if len(members) > 2 && !m.Managed {
			reduced = append(reduced, FailureUnit{Name: "without " + DescribeFailureUnit(lost), Kind: KindLatencyMeasurement, faultTarget: lost,
				params: append(leads, scenario.Param{Name: "lose", Value: lost})})
		}
	}
	if s.HasManagedControlPlane() {
		return healthy
	}
	restore := FailureUnit{Name: "the restore", Kind: KindRestore,
		params: []scenario.Param{{Name: "members", Value: strings.Join(members, " ")}}}
	if !s.HasStackedEtcd() {
		planes := slices.DeleteFunc(spec.Names(s.ControlPlanes()), func(name string) bool { return slices.Contains(members, name) })
		restore.params = append(restore.params, scenario.Param{Name: "external", Value: strings.Join(planes, " ")})
	}
	return slices.Concat(healthy, reduced, []FailureUnit{restore})
}

// latencyOrRestoreRun returns the i-th of the simulations that measure latency or the time to restore etcd.
func (s *Study) latencyOrRestoreRun(i int) StudyRun {
	return StudyRun{s, failureSequence{len(s.FailureUnits) + len(s.maintenanceUnits) + i}, 1}
}

// Percentiles holds latency percentiles of successful requests, in seconds.
type Percentiles struct {
	P50    float64 `json:"p50"`
	P90    float64 `json:"p90"`
	P99    float64 `json:"p99"`
	Failed float64 `json:"failed"` // fraction of requests that failed
}

// LatencyResult holds the request latency measured in one state of the cluster.
type LatencyResult struct {
	State         string      `json:"when"`    // describes the cluster state, such as "cp-1 leads etcd" or "without zone a"
	AllMachinesUp bool        `json:"healthy"` // true if no machine is down
	Write         Percentiles `json:"write"`
	Read          Percentiles `json:"read"`
	Run           string      `json:"run"`
}

// observeLatency runs the scenario that measures request latency.
func observeLatency(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, result, err := runner.Execute(s, options)
	if err == nil {
		err = firstStepError(result)
	}
	if err != nil {
		return nil, err
	}
	o := &Observation{Latencies: map[SLO]Percentiles{}, EventCount: run.Kernel.Steps()}
	for i := range result.Traffic {
		t := &result.Traffic[i]
		o.Latencies[sloOfProbe(t)] = Percentiles{t.P50.Seconds(), t.P90.Seconds(), t.P99.Seconds(),
			float64(t.Failed) / float64(max(t.OK+t.Failed, 1))}
	}
	return o, nil
}

func (s *Study) latencies() []LatencyResult {
	all := []LatencyResult{}
	for i := range s.latencyAndRestoreUnits {
		if part, studyRun := &s.latencyAndRestoreUnits[i], s.latencyOrRestoreRun(i); part.Kind == KindLatencyMeasurement {
			times := s.observations[studyRun.failureSequence.key()][0].Latencies
			all = append(all, LatencyResult{part.Name, part.faultTarget == "", times[SLOWrite], times[SLORead], studyRun.Command()})
		}
	}
	return all
}

// slowerThan reports whether p is noticeably slower than another measurement. A heuristic: the median must be both 50%
// and 10 ms higher.
func (p Percentiles) slowerThan(other Percentiles) bool {
	return p.P50 > 1.5*other.P50 && p.P50 > other.P50+0.01
}

// NotableLatencies returns the latency results worth showing. The first is the healthy cluster with the leader
// placement that makes writes slowest. It is followed by the best placement if that is much faster, and by the slowest
// degraded state that writes survive if that is much slower.
func (r *Result) NotableLatencies() []LatencyResult {
	var healthy, reduced []LatencyResult
	for _, t := range r.Latencies {
		if t.AllMachinesUp {
			healthy = append(healthy, t)
		} else if t.Write.Failed < 0.5 { // if half of the writes or more fail, this is an outage rather than a slowdown
			reduced = append(reduced, t)
		}
	}
	if healthy == nil {
		return nil
	}
	byWrites := func(a, b LatencyResult) int { return cmp.Compare(a.Write.P50, b.Write.P50) }
	worst, best := slices.MaxFunc(healthy, byWrites), slices.MinFunc(healthy, byWrites)
	all := []LatencyResult{worst}
	if worst.Write.slowerThan(best.Write) {
		all = append(all, best)
	} else {
		all[0].State = "healthy"
	}
	if reduced != nil {
		if lost := slices.MaxFunc(reduced, byWrites); lost.Write.slowerThan(best.Write) {
			all = append(all, lost)
		}
	}
	return all
}

// RestoreCost describes the cost of restoring etcd from a backup. All times are in seconds.
type RestoreCost struct {
	After   string  `json:"after"`   // describes the loss that makes a restore necessary
	PerYear float64 `json:"perYear"` // how often a restore is needed per year
	// Takes is the measured time from powering on the machines until writes succeed and pods are replaced, or 0 if the
	// cluster never recovered.
	Takes float64 `json:"takes"`
	// RecoveryTime (RTO) is Takes plus the time needed to replace the disks, or 0 if the restore failed.
	RecoveryTime float64 `json:"recoveryTime"`
	// RecoveryPoint (RPO) is the worst-case age of the backup. The average age is half of that.
	RecoveryPoint      float64 `json:"recoveryPoint"`
	WritesLost         int64   `json:"writesLost"` // writes lost in the simulated restore, which uses a one-minute-old backup
	AppDowntimeSeconds float64 `json:"appLost"`    // application downtime during the simulated restore
	Run                string  `json:"run"`
}

// observeRestore runs the etcd restore scenario. The restore itself is the second-to-last step.
func observeRestore(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, err := newWorkerNodeMonitor(s, options, nil)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	result, err := run.finish()
	if result == nil {
		return nil, err
	}
	lost := map[SLO]PhaseImpact{}
	began := *s.Steps[len(s.Steps)-2].At
	works := time.Duration(0)
	succeeded := err == nil
	for i := range result.Traffic {
		t := &result.Traffic[i]
		lost[sloOfProbe(t)] = PhaseImpact{TransientDowntimeSeconds: timeWindow{0, scenario.MaxDuration}.downtime(t).Seconds()}
		for _, failing := range t.Outages {
			works, succeeded = max(works, failing.To), succeeded && !failing.Ongoing
		}
	}
	o := &Observation{ImpactAfterFailure: []map[SLO]PhaseImpact{lost}, WritesLost: run.lostWrites, EventCount: run.Kernel.Steps()}
	if succeeded {
		o.MaintenanceOrRestoreSeconds = (works - began).Seconds()
	}
	return o, nil
}

// restoreCost returns the cost and frequency of an etcd restore. A restore is needed if etcd's data is on a single disk
// and that disk fails. Otherwise it takes a common-cause failure of all members' disks, because one surviving member is
// enough to start a new cluster. It returns nil for a managed control plane, which the provider restores.
func (s *Study) restoreCost(rates *availability.Rates) *RestoreCost {
	if len(s.latencyAndRestoreUnits) == 0 || s.Spec.HasManagedControlPlane() {
		return nil
	}
	studyRun := s.latencyOrRestoreRun(len(s.latencyAndRestoreUnits) - 1)
	o := s.observations[studyRun.failureSequence.key()][0]
	r := &RestoreCost{After: "the disks of all etcd members", PerYear: float64(rates.Disk.PerYear) * float64(rates.CommonCauseFraction),
		Takes: o.MaintenanceOrRestoreSeconds, RecoveryPoint: rates.Backup.Every.Seconds(), WritesLost: o.WritesLost, AppDowntimeSeconds: o.ImpactAfterFailure[0][SLOApp].TransientDowntimeSeconds,
		Run: studyRun.Command()}
	if o.MaintenanceOrRestoreSeconds > 0 {
		r.RecoveryTime = rates.Disk.RepairTime.Seconds() + o.MaintenanceOrRestoreSeconds
	}
	for i := range s.FailureUnits {
		if all, _ := s.observationsFor(failureSequence{i}); s.FailureUnits[i].Kind == KindDisk && all[0].WritesLost > 0 {
			r.After, r.PerYear = DescribeFailureUnit(s.FailureUnits[i].Name), float64(rates.Disk.PerYear)
		}
	}
	return r
}
