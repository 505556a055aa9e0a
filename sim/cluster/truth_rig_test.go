package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// These tests compare a simulated control plane with recordings of a real one. A testRig is a simulated cluster with a
// recorder that logs observations in seconds since the fault.

// observation is one entry in a testRig's log.
type observation struct {
	at             float64 // seconds since the fault at t0
	subject, state string
}

// testRig is a simulated cluster whose state changes are recorded.
type testRig struct {
	*Cluster
	t                   *testing.T
	faultTime           sim.Time
	observations        []observation
	probes              []*apiProber
	proberProcess       *hardware.Process
	seenChangeCounters  truth.ChangeCounters
	processedEventCount int
	lastStateBySubject  map[string]string   // the last recorded state of each subject
	lastLeaseRenewal    map[string]sim.Time // time of each node's last Lease renewal
	longestLeaseGaps    map[string]float64  // each node's longest gap between Lease renewals since t0
	leaseRenewalTimes   map[string][]float64
	pods                map[string]bool

	leaderLockVersion   string
	leaderLockRenewedAt sim.Time // when the controller manager's lock was last written
	runningProcesses    map[*hardware.Process]bool
	keepKilledUntil     map[string]sim.Time // time until which each component@machine is killed on start
}

// newTestRig runs a cluster until it is ready, and for another minute so that it reaches a steady state.
func newTestRig(t *testing.T, seed uint64, s *spec.ClusterSpec) *testRig {
	// Unlike kubeadm's, the recorded controller managers had no --requestheader-client-ca-file: their logs show that they looked it up.
	recorded := *s
	recorded.Flags = map[string][]spec.Flag{}
	maps.Copy(recorded.Flags, s.Flags)
	recorded.Flags["kube-controller-manager"] = slices.Concat(s.Flags["kube-controller-manager"],
		[]spec.Flag{{Name: "requestheader-client-ca-file"}})
	r := &testRig{Cluster: startCluster(t, seed, &recorded), t: t, lastStateBySubject: map[string]string{}, lastLeaseRenewal: map[string]sim.Time{},
		longestLeaseGaps: map[string]float64{}, leaseRenewalTimes: map[string][]float64{},
		runningProcesses: map[*hardware.Process]bool{}, keepKilledUntil: map[string]sim.Time{}}
	r.processedEventCount = len(r.kernel.Trace().Events())
	r.advanceAndObserve(time.Minute)
	return r
}

// advanceAndObserve advances the simulation by d while recording.
func (r *testRig) advanceAndObserve(d time.Duration) {
	r.runUntil(r.kernel.Now().Add(d), func() bool { return false })
}

// runUntil advances the simulation until the deadline or until done returns true, checking done after each new
// observation. It returns the final result of done.
func (r *testRig) runUntil(deadline sim.Time, done func() bool) bool {
	for noted := -1; ; {
		if n := len(r.observations); n != noted {
			noted = n
			if done() {
				return true
			}
		}
		next, ok := r.kernel.NextEventTime()
		if !ok || next > deadline {
			require.NoError(r.t, r.kernel.RunUntil(deadline))
			r.observe()
			return done()
		}
		_, err := r.kernel.Step()
		require.NoError(r.t, err)
		r.observe()
	}
}

// markFaultTime clears the log and makes the current time t0.
func (r *testRig) markFaultTime() {
	r.faultTime, r.observations = r.kernel.Now(), nil
	clear(r.longestLeaseGaps)
	clear(r.leaseRenewalTimes)
	r.recordObservation("mark", "fault")
}

// sinceFault converts a simulation time to seconds since t0.
func (r *testRig) sinceFault(at sim.Time) float64 { return at.Sub(r.faultTime).Seconds() }

func (r *testRig) now() float64 { return r.sinceFault(r.kernel.Now()) }

func (r *testRig) recordObservation(who, format string, args ...any) {
	what := format
	if len(args) > 0 {
		what = fmt.Sprintf(format, args...)
	}
	r.observations = append(r.observations, observation{r.now(), who, what})
}

// recordChange records a subject's state if it differs from the previous one.
func (r *testRig) recordChange(who, what string) {
	if r.lastStateBySubject[who] != what {
		r.lastStateBySubject[who] = what
		r.recordObservation(who, "%s", what)
	}
}

// observe records everything that has changed since the last call.
func (r *testRig) observe() {
	events := r.kernel.Trace().Events()
	for ; r.processedEventCount < len(events); r.processedEventCount++ {
		if e := &events[r.processedEventCount]; e.Component == "haproxy" && e.Level == sim.LevelSignificant {
			r.recordObservation("haproxy "+strings.TrimPrefix(e.Object, "server/apiserver/"), "%s", strings.TrimPrefix(e.Reason, "Server"))
		}
	}
	changes, world := r.groundTruth.ChangeCounters(), r.groundTruth
	if changes.Total == r.seenChangeCounters.Total {
		return
	}
	changed := func(i truth.StateCategory) bool { return changes.ByCategory[i] != r.seenChangeCounters.ByCategory[i] }
	if changed(truth.CategoryEtcdState) {
		r.recordChange("etcd", world.Etcd().Leader)
	}
	if changed(truth.CategoryLeases) {
		r.observeLeases()
	}
	if changed(truth.CategoryComponentLeaders) {
		for _, component := range leaderElectedComponents {
			r.recordChange("leads "+component, strings.Join(world.ActingLeaders(component), " "))
		}
	}
	if changed(truth.CategoryNodes) {
		r.observeNodes()
	}
	if changed(truth.CategoryPods) {
		r.observePods()
	}
	if changed(truth.CategoryEndpointSlices) {
		r.observeEndpoints()
	}
	if changed(truth.CategoryAPIReadiness) {
		for _, ready := range world.APIReady() {
			r.recordChange("readyz "+ready.Machine, fmt.Sprint(ready.Ready))
		}
	}
	if changed(truth.CategoryMachines) {
		r.observeProcesses()
	}
	r.seenChangeCounters = *changes
}

func (r *testRig) observeLeases() {
	for _, object := range r.groundTruth.Objects(api.Leases) {
		lease := object.(*coordinationv1.Lease)
		if slices.Contains(leaderElectedComponents[:], lease.Name) && lease.Spec.HolderIdentity != nil {
			// Keep the full identity, so that a restarted process on the same machine counts as a new holder.
			r.recordChange("lock "+lease.Name, *lease.Spec.HolderIdentity)
			if lease.Name == leaderElectedComponents[0] && r.leaderLockVersion != lease.ResourceVersion {
				r.leaderLockVersion, r.leaderLockRenewedAt = lease.ResourceVersion, r.kernel.Now()
			}
		}
		if lease.Namespace != "kube-node-lease" || lease.Spec.RenewTime == nil {
			continue
		}
		who := "lease " + lease.Name
		if renewed := lease.Spec.RenewTime.String(); r.lastStateBySubject[who] != renewed {
			r.lastStateBySubject[who] = renewed
			now := r.kernel.Now()
			if last, ok := r.lastLeaseRenewal[lease.Name]; ok {
				r.longestLeaseGaps[lease.Name] = max(r.longestLeaseGaps[lease.Name], now.Sub(last).Seconds())
			}
			r.lastLeaseRenewal[lease.Name] = now
			r.leaseRenewalTimes[lease.Name] = append(r.leaseRenewalTimes[lease.Name], r.now())
		}
	}
}

func (r *testRig) observeNodes() {
	for _, object := range r.groundTruth.Objects(api.Nodes) {
		node, state := object.(*corev1.Node), ""
		for _, condition := range node.Status.Conditions {
			if condition.Type == corev1.NodeReady {
				state = string(condition.Status)
			}
		}
		var taints []string
		for _, taint := range node.Spec.Taints {
			if name, ok := strings.CutPrefix(taint.Key, "node.kubernetes.io/"); ok {
				taints = append(taints, name+":"+string(taint.Effect))
			}
		}
		slices.Sort(taints)
		r.recordChange("node "+node.Name, strings.TrimSpace(state+" "+strings.Join(taints, " ")))
	}
}

func (r *testRig) observePods() {
	there := map[string]bool{}
	for _, pod := range defaultNamespacePods(r.Cluster) {
		there["pod "+pod.Name] = true
		r.recordChange("pod "+pod.Name, podStateSummary(pod))
	}
	for who := range r.pods { // any order: each deleted pod is recorded under its own name
		if !there[who] {
			r.recordChange(who, "gone")
		}
	}
	r.pods = there
}

func podStateSummary(pod *corev1.Pod) string {
	state := string(pod.Status.Phase)
	if isReady(pod) {
		state += " Ready"
	}
	if pod.DeletionTimestamp != nil {
		state += " Terminating"
	}
	return state
}

func (r *testRig) observeEndpoints() {
	for _, object := range r.groundTruth.Objects(api.EndpointSlices) {
		if slice := object.(*discoveryv1.EndpointSlice); slice.Namespace == "default" && slice.Name == "kubernetes" {
			var all []string
			for _, endpoint := range slice.Endpoints {
				all = append(all, endpoint.Addresses...)
			}
			slices.Sort(all)
			r.recordChange("kubernetes-endpoints", fmt.Sprint(len(all)))
		}
	}
}

// observeProcesses records the starts and exits of control plane processes, and immediately kills those that are held
// down.
func (r *testRig) observeProcesses() {
	for _, h := range r.controlPlaneOrEtcdHosts {
		for _, p := range h.machine.Processes() {
			if r.runningProcesses[p] || p.Name == "kubelet" || p.Name == "containerd" {
				continue
			}
			r.runningProcesses[p] = true
			who := p.Name + " " + h.Name
			r.recordObservation(who, "start")
			p.Wait(r.kernel.Root(), func(status hardware.ExitStatus) {
				r.recordObservation(who, "exit %d %s", status.Code, status.Reason)
			})
			if until, ok := r.keepKilledUntil[p.Name+"@"+h.Name]; ok && r.kernel.Now() < until {
				p.Signal(hardware.SIGKILL)
			}
		}
	}
}

// keepKilled kills a component and keeps killing its replacements for d.
func (r *testRig) keepKilled(component, machine string, d time.Duration) {
	r.keepKilledUntil[component+"@"+machine] = r.kernel.Now().Add(d)
	require.NoError(r.t, r.faults.Kill(component, machine))
}

// killAll stops a machine's kubelet, so that nothing is restarted, and kills the given components.
func (r *testRig) killAll(machine string, components ...string) {
	require.NoError(r.t, r.Systemd(machine).Stop("kubelet", func() {}))
	for _, component := range components {
		require.NoError(r.t, r.faults.Kill(component, machine))
	}
}

// moveLeaderLocksTo makes a machine hold both leader election locks by removing the managers from the other machines until it
// has acquired them.
func (r *testRig) moveLeaderLocksTo(machine string) {
	for _, component := range leaderElectedComponents {
		path := phases.ManifestDir + "/" + component + ".yaml"
		texts := map[*hardware.Disk][]byte{}
		for _, h := range r.hosts {
			if h.HasRole(spec.RoleControlPlane) && h.Name != machine {
				disk := h.machine.Disk()
				text, err := disk.ReadFile(path)
				require.NoError(r.t, err)
				texts[disk] = text
				disk.Remove(path)
			}
		}
		holds := func() bool { return r.groundTruth.LeaseHolder(component) == machine }
		require.True(r.t, r.runUntil(r.kernel.Now().Add(2*time.Minute), holds), "%s on %s", component, machine)
		for disk, text := range texts { // any order: each manifest is written to a different disk
			require.NoError(r.t, disk.WriteFileSync(path, text))
		}
	}
	r.advanceAndObserve(90 * time.Second)
}

// firstObservationTime returns the time of a subject's first observation at or after the given time whose state starts with the
// given prefix.
func (r *testRig) firstObservationTime(who, what string, after float64) (float64, bool) {
	for _, m := range r.observations {
		if m.at >= after && m.subject == who && strings.HasPrefix(m.state, what) {
			return m.at, true
		}
	}
	return 0, false
}

// secondsUntilState is like firstObservationTime, but returns the seconds elapsed since from, or 86400 if there is no such observation.
func (r *testRig) secondsUntilState(who, what string, from float64) float64 {
	if at, ok := r.firstObservationTime(who, what, from); ok {
		return at - from
	}
	return 86400
}

// secondsUntilExactState is like secondsUntilState, but matches the whole state.
func (r *testRig) secondsUntilExactState(who, what string, from float64) float64 {
	for _, m := range r.observations {
		if m.at >= from && m.subject == who && m.state == what {
			return m.at - from
		}
	}
	return 86400
}

// lastObservationTime returns the time of a subject's last observation with the given prefix, or 0 if there is none.
func (r *testRig) lastObservationTime(who, what string) (at float64) {
	for _, m := range r.observations {
		if m.subject == who && strings.HasPrefix(m.state, what) {
			at = m.at
		}
	}
	return at
}

// stateAt returns a subject's last recorded state before the given time.
func (r *testRig) stateAt(who string, before float64) (what string) {
	for _, m := range r.observations {
		if m.subject == who && m.at < before {
			what = m.state
		}
	}
	return what
}

// secondsUntilLeaseRenewal returns the seconds between from and a node's next Lease renewal.
func (r *testRig) secondsUntilLeaseRenewal(node string, from float64) float64 {
	for _, at := range r.leaseRenewalTimes[node] {
		if at >= from {
			return at - from
		}
	}
	return 86400
}

// countObservations counts the observations whose subject and state have the given prefixes.
func (r *testRig) countObservations(who, what string) int {
	n := 0
	for _, m := range r.observations {
		if strings.HasPrefix(m.subject, who) && strings.HasPrefix(m.state, what) {
			n++
		}
	}
	return n
}

func (r *testRig) print() {
	for _, m := range r.observations {
		r.t.Logf("%8.3f %s: %s", m.at, m.subject, m.state)
	}
	for _, p := range r.probes {
		r.t.Log(p.summary())
	}
}
