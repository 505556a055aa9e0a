package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// The timelines in this file were recorded on three real control planes behind HAProxy. That setup differed from the
// simulation: the control plane machines ran no kubelet (a supervisor ran kubeadm's liveness probes and restarted
// processes after 0, 10, 20 and 40s), everything shared two cores (so startup times and sub-second figures are upper
// bounds), and the probes used HTTP/1.1, without HTTP/2 pings.

var controlPlaneComponents = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

func stackedKubeadmSpec() *spec.ClusterSpec {
	return newClusterSpec(spec.TopologyStacked, spec.InstallKubeadm, 4)
}

// prepareFaultTarget deploys pods, picks a machine that is or is not the etcd leader, gives it both leader election locks
// and starts the probes. It returns the machine.
func (r *testRig) prepareFaultTarget(leads bool) (machine string) {
	mustCreate(r.t, r.Cluster, newDeployment("web", 8))
	for _, m := range r.groundTruth.Etcd().Members {
		if (m.Role == "leader") == leads {
			machine = m.Name
		}
	}
	if r.hostsByName[machine].HasRole(spec.RoleControlPlane) {
		r.moveLeaderLocksTo(machine)
	}
	r.startProbes()
	r.markFaultTime()
	return machine
}

// etcdFollower returns a machine, other than those named, whose etcd member is not the leader.
func (r *testRig) etcdFollower(except ...string) string {
	for _, m := range r.groundTruth.Etcd().Members {
		if m.Role != "leader" && !strings.Contains(strings.Join(except, " "), m.Name) {
			return m.Name
		}
	}
	r.t.Fatal("no follower")
	return ""
}

// restartKubelet starts the kubelet of a machine whose control plane was killed, and returns the current time.
func (r *testRig) restartKubelet(machine string) float64 {
	r.recordObservation("mark", "return of %s", machine)
	require.NoError(r.t, r.Systemd(machine).Start("kubelet"))
	return r.now()
}

// countFailures counts the failed requests of all probes of a kind in an interval.
func (r *testRig) countFailures(kind string, from, to float64) (n float64) {
	for _, p := range r.probes {
		if strings.TrimRight(p.name, "123") == kind {
			n += float64(len(p.failedBetween(from, to)))
		}
	}
	return n
}

// longestRequestOutage returns the longest time without a success among all probes of a kind.
func (r *testRig) longestRequestOutage(kind string, from, to float64) (longest float64) {
	for _, p := range r.probes {
		if strings.TrimRight(p.name, "123") == kind {
			gap, _ := p.longestGap(from, to)
			longest = max(longest, gap)
		}
	}
	return longest
}

// recordLeaderFailovers records when other instances acquire the controller manager and scheduler locks.
func (tm *timelineMeasurements) recordLeaderFailovers(r *testRig, from float64) {
	tm.recordDelay(r, "KCM lock taken over", "lock kube-controller-manager", "cp-", from)
	tm.recordDelay(r, "scheduler lock taken over", "lock kube-scheduler", "cp-", from)
}

// recordRecovery records how long a restarted API server takes to become ready and to be marked UP by HAProxy.
func (tm *timelineMeasurements) recordRecovery(r *testRig, machine string, after float64) {
	start, ok := r.firstObservationTime("kube-apiserver "+machine, "start", after)
	require.True(tm.t, ok)
	tm.recordDelay(r, "API server start to ready", "readyz "+machine, "true", start)
	tm.recordDelay(r, "API server start to UP", "haproxy "+machine, "Up", start)
}

// countUnreachableWorkers counts the workers whose Ready condition became Unknown.
func (r *testRig) countUnreachableWorkers() (n float64) {
	for _, worker := range r.spec.Workers() {
		if _, ok := r.firstObservationTime("node "+worker.Name, "Unknown", 0); ok {
			n++
		}
	}
	return n
}

// longestLeaseRenewalGap returns the longest gap between two renewals of any worker's Lease.
func (r *testRig) longestLeaseRenewalGap() (longest float64) {
	for name, gap := range r.longestLeaseGaps {
		if strings.HasPrefix(name, "worker") {
			longest = max(longest, gap)
		}
	}
	return longest
}

func TestTimelineMachineKilledWithAllRoles(t *testing.T) {
	runTimelineTest(t, "01d2", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(true)
		r.killAll(lost, controlPlaneComponents...)
		r.advanceAndObserve(50 * time.Second)
		f.recordDelay(r, "etcd elects", "etcd", "cp-", 0)
		f.set("W gap", r.longestRequestOutage("W", 0, 50))
		f.set("R gap", r.longestRequestOutage("R", 0, 50))
		f.set("WK gap", r.longestRequestOutage("WK", 0, 50))
		f.set("W failed", r.countFailures("W", -1, 50))
		f.set("C failed", r.countFailures("C", -1, 50))
		f.set("DOWN", f.haproxyMarkedDownAt(r, lost))
		f.recordWatchReconnects(r)
		f.recordLeaderFailovers(r, 0)
		f.recordDelay(r, "kubernetes endpoints lose it", "kubernetes-endpoints", "2", 0)
		leader := r.groundTruth.Etcd().Leader
		kcm := r.groundTruth.LeaseHolder("kube-controller-manager")
		scheduler := r.groundTruth.LeaseHolder("kube-scheduler")
		back := r.restartKubelet(lost)
		r.advanceAndObserve(40 * time.Second)
		f.recordRecovery(r, lost, back)
		start, _ := r.firstObservationTime("kube-apiserver "+lost, "start", back)
		f.set("its KCM runs", r.lastObservationTime("kube-controller-manager "+lost, "start")-start)
		require.Equal(r.t, []string{leader, kcm, scheduler}, []string{r.groundTruth.Etcd().Leader,
			r.groundTruth.LeaseHolder("kube-controller-manager"), r.groundTruth.LeaseHolder("kube-scheduler")}, "nothing moves back")
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
	})
}

// haproxyMarkedDownAt returns when HAProxy marked a server DOWN.
func (tm *timelineMeasurements) haproxyMarkedDownAt(r *testRig, machine string) float64 {
	at, ok := r.firstObservationTime("haproxy "+machine, "Down", 0)
	if !ok {
		tm.t.Errorf("%s never DOWN", machine)
	}
	return at
}

// recordWatchReconnects records when the watches on the lost server break, and how long they take to reconnect.
func (tm *timelineMeasurements) recordWatchReconnects(r *testRig) {
	broken := map[string]float64{}
	ends, back := 0.0, 0.0
	for _, m := range r.observations {
		switch {
		case m.at < 0 || !strings.HasPrefix(m.subject, "watch "):
		case strings.HasPrefix(m.state, "break"):
			broken[m.subject] = m.at
			ends = max(ends, m.at)
		case m.state == "up":
			back = max(back, m.at-broken[m.subject])
		}
	}
	tm.set("watches of it end", ends)
	tm.set("watches back after", back)
}

// The recording dropped the machine's packets for 90s. In the simulation, the machine loses power and reboots.
func TestTimelinePowerCutOfMachineWithAllRoles(t *testing.T) {
	runTimelineTest(t, "11d", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(true)
		require.NoError(t, r.faults.Crash(lost))
		r.advanceAndObserve(60 * time.Second)
		f.recordDelay(r, "etcd elects", "etcd", "cp-", 0)
		f.set("W gap", r.longestRequestOutage("W", 0, 60))
		f.set("R failed", r.countFailures("R", -1, 60))
		f.set("C failed", r.countFailures("C", -1, 60))
		f.set("C slow", float64(r.probeNamed("C").countSlowerThan(0.9)))
		f.set("C slowest", r.probeNamed("C").maxLatency())
		f.set("RK gap", r.longestRequestOutage("RK", 0, 60))
		f.set("DOWN", f.haproxyMarkedDownAt(r, lost))
		f.recordLeaderFailovers(r, 0)
		f.recordDelay(r, "kubernetes endpoints lose it", "kubernetes-endpoints", "2", 0)
		f.set("lease gap", r.longestLeaseRenewalGap())
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
		require.NoError(t, r.faults.PowerOn(lost))
		r.advanceAndObserve(60 * time.Second)
		f.recordRecovery(r, lost, 60)
	})
}

// The restarted API servers run as long as the recorded ones but start at different times, because the recording's
// supervisor waited 0, 10 and 20s.
func TestTimelineStackedAPIServerLosesLocalEtcd(t *testing.T) {
	runTimelineTest(t, "02a", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(false)
		r.keepKilled("etcd", lost, 150*time.Second)
		r.advanceAndObserve(150 * time.Second)
		f.set("DOWN", f.haproxyMarkedDownAt(r, lost))
		f.set("C failed", r.countFailures("C", -1, 150))
		f.set("W and R failed", r.countFailures("W", -1, 150)+r.countFailures("R", -1, 150))
		f.set("last failed request", r.lastFailure("W", "R"))
		f.set("RK gap", r.longestRequestOutage("RK", 0, 100))
		f.recordDelay(r, "KCM exits", "kube-controller-manager "+lost, "exit 1", 0)
		f.recordDelay(r, "scheduler exits", "kube-scheduler "+lost, "exit 1", 0)
		f.recordLeaderFailovers(r, 0)
		f.recordDelay(r, "kubernetes endpoints lose it", "kubernetes-endpoints", "2", 0)
		killed := f.recordDelay(r, "API server killed", "kube-apiserver "+lost, "exit 137", 0)
		f.recordWatchReconnects(r)
		require.InDelta(t, killed, f.valuesByName["watches of it end"], 0.1)
		start, _ := r.firstObservationTime("kube-apiserver "+lost, "start", killed)
		f.recordDelay(r, "its successor exits after", "kube-apiserver "+lost, "exit 1 ", start)
		r.stopProbes()
		ready := func() bool { return r.lastObservationTime("readyz "+lost, "true") > killed }
		require.True(t, r.runUntil(r.faultTime.Add(12*time.Minute), ready))
		start = max(r.lastObservationTime("kube-apiserver "+lost, "start"), r.lastObservationTime("etcd "+lost, "start"))
		f.set("both started to ready", r.lastObservationTime("readyz "+lost, "true")-start)
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
	})
}

func TestTimelineAPIServerOfLockHolderKilled(t *testing.T) {
	runTimelineTest(t, "03", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(false)
		r.killAll(lost, "kube-apiserver")
		r.advanceAndObserve(60 * time.Second)
		f.set("W, R and C failed", r.countFailures("W", -1, 60)+r.countFailures("R", -1, 60)+r.countFailures("C", -1, 60))
		f.set("WK and RK failed", r.countFailures("WK", -1, 60)+r.countFailures("RK", -1, 60))
		f.set("W gap", r.longestRequestOutage("W", 0, 60))
		f.set("DOWN", f.haproxyMarkedDownAt(r, lost))
		f.recordWatchReconnects(r)
		f.recordDelay(r, "KCM exits", "kube-controller-manager "+lost, "exit 1", 0)
		f.recordDelay(r, "scheduler exits", "kube-scheduler "+lost, "exit 1", 0)
		f.recordLeaderFailovers(r, 0)
		f.recordDelay(r, "kubernetes endpoints lose it", "kubernetes-endpoints", "2", 0)
		back := r.restartKubelet(lost)
		r.advanceAndObserve(40 * time.Second)
		f.recordRecovery(r, lost, back)
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
	})
}

func TestTimelineExternalEtcdFollowerKilled(t *testing.T) {
	external := func() *spec.ClusterSpec { return newClusterSpec(spec.TopologyExternal, spec.InstallKubeadm, 4) }
	runTimelineTest(t, "04b", external, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(false)
		require.NoError(t, r.faults.Kill("etcd", lost))
		r.advanceAndObserve(40 * time.Second)
		f.set("requests failed", r.countFailures("W", -1, 40)+r.countFailures("R", -1, 40)+r.countFailures("C", -1, 40)+
			r.countFailures("WK", -1, 40)+r.countFailures("RK", -1, 40))
		f.set("longest gap", max(r.longestRequestOutage("W", 0, 40), r.longestRequestOutage("R", 0, 40), r.longestRequestOutage("WK", 0, 40)))
	})
}

func TestTimelineQuorumLost(t *testing.T) {
	runTimelineTest(t, "05", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		mustCreate(r.t, r.Cluster, newDeployment("web", 8))
		first := r.etcdFollower()
		second := r.etcdFollower(first)
		stays := r.groundTruth.Etcd().Leader
		r.moveLeaderLocksTo(first)
		r.startProbes()
		r.markFaultTime()
		r.killAll(first, controlPlaneComponents...)
		r.killAll(second, controlPlaneComponents...)
		r.advanceAndObserve(180 * time.Second)
		f.set("DOWN of the survivor", f.haproxyMarkedDownAt(r, stays))
		last, _ := r.firstObservationTime("watch WI1", "break", 10)
		f.set("watches end", last)
		_, gone := r.firstObservationTime("kube-controller-manager "+stays, "exit", 0)
		require.False(t, gone, "a manager without the lock stays")
		killed := f.recordDelay(r, "API server killed", "kube-apiserver "+stays, "exit 137", 0)
		start, _ := r.firstObservationTime("kube-apiserver "+stays, "start", killed)
		f.recordDelay(r, "its successor exits after", "kube-apiserver "+stays, "exit 255", start)
		f.set("written meanwhile", float64(r.countSuccesses("W", 1, 180)+r.countSuccesses("R", 1, 180)))
		back := r.restartKubelet(first)
		r.advanceAndObserve(60 * time.Second)
		f.recordDelay(r, "quorum after return", "etcd", "cp-", back)
		f.set("UP after return", min(r.secondsUntilState("haproxy "+first, "Up", back), r.secondsUntilState("haproxy "+stays, "Up", back)))
		_, began := r.probeNamed("W").longestGap(0, 180)
		length, _ := r.probeNamed("W").longestGap(0, 180)
		f.set("first write after return", began+length-back)
		f.recordLeaderFailovers(r, back)
		f.set("lease gap", r.longestLeaseRenewalGap())
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
	})
}

func TestTimelineMachineStoppedBySIGTERM(t *testing.T) {
	runTimelineTest(t, "06b", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		lost := r.prepareFaultTarget(true)
		r.killAll(lost)
		for _, component := range controlPlaneComponents {
			p, err := r.faults.findProcess(component, lost)
			require.NoError(t, err)
			p.Signal(hardware.SIGTERM)
		}
		r.advanceAndObserve(30 * time.Second)
		require.NoError(t, r.faults.Kill("kube-apiserver", lost), "it cannot finish: its etcd has gone first")
		r.advanceAndObserve(30 * time.Second)
		f.recordDelay(r, "lead handed over", "etcd", "cp-", 0)
		f.recordDelay(r, "KCM exits", "kube-controller-manager "+lost, "exit 2", 0)
		f.recordDelay(r, "scheduler exits", "kube-scheduler "+lost, "exit 0", 0)
		f.set("DOWN", f.haproxyMarkedDownAt(r, lost))
		f.recordLeaderFailovers(r, 0)
		f.set("W and R failed", r.countFailures("W", -1, 30)+r.countFailures("R", -1, 30))
		f.set("C failed", r.countFailures("C", -1, 30))
		f.set("WK gap", r.longestRequestOutage("WK", 0, 30))
		f.recordWatchReconnects(r)
		f.set("lease gap", r.longestLeaseRenewalGap())
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
		back := r.restartKubelet(lost)
		r.advanceAndObserve(20 * time.Second)
		f.recordRecovery(r, lost, back)
	})
}

// As in the recording, the workers are the only nodes and share one zone, so no pods are evicted when all of them
// become unreachable. Pods would be evicted if the control plane machines were Ready nodes.
func TestTimelineBalancerGone(t *testing.T) {
	oneZone := func() *spec.ClusterSpec {
		s := newClusterSpec(spec.TopologyStacked, spec.InstallSystemd, 4)
		removeZones(s)
		return s
	}
	runTimelineTest(t, "08a", oneZone, func(r *testRig, f *timelineMeasurements) {
		mustCreate(r.t, r.Cluster, newDeployment("web", 8))
		r.startProbes()
		r.markFaultTime()
		require.NoError(t, r.faults.Kill("haproxy", spec.BalancerName))
		require.NoError(t, r.Systemd(spec.BalancerName).Stop("haproxy", func() {}))
		r.advanceAndObserve(60 * time.Second)
		require.NoError(t, r.Systemd(spec.BalancerName).Start("haproxy"))
		r.advanceAndObserve(80 * time.Second)
		for _, worker := range r.spec.Workers() {
			who := "node " + worker.Name
			f.recordDelay(r, "Unknown", who, "Unknown", 0)
			f.recordDelay(r, "Ready after return", who, "True", 60)
			require.NotContains(t, r.stateAt(who, 60), "NoExecute")
			f.set("lease after return", r.secondsUntilLeaseRenewal(worker.Name, 60))
		}
		f.set("pods deleted", float64(r.countObservations("pod ", "Running Terminating")))
	})
}

func TestTimelineWorkerLost(t *testing.T) {
	runTimelineTest(t, "09b", stackedKubeadmSpec, func(r *testRig, f *timelineMeasurements) {
		mustCreate(r.t, r.Cluster, newDeployment("web", 8))
		r.markFaultTime()
		require.NoError(t, r.faults.Kill("kubelet", "worker-4"))
		require.NoError(t, r.Systemd("worker-4").Stop("kubelet", func() {}))
		r.advanceAndObserve(75 * time.Second)
		unknown := f.recordDelay(r, "Unknown", "node worker-4", "Unknown", 0)
		f.recordDelay(r, "NoExecute after Unknown", "node worker-4", "Unknown unreachable:NoExecute", unknown)
		r.restartKubelet("worker-4")
		r.advanceAndObserve(15 * time.Second)
		f.recordDelay(r, "Ready after start", "node worker-4", "True", 75)
		f.set("taints off after start", r.secondsUntilExactState("node worker-4", "True", 75))
	})
}
