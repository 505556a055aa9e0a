package cluster

import (
	"fmt"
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
	t            *testing.T
	t0           sim.Time
	observations []observation
	probes       []*probe
	prober       *hardware.Process
	seen         truth.Changes
	events       int
	state        map[string]string   // the last recorded state of each subject
	leases       map[string]sim.Time // time of each node's last Lease renewal
	gaps         map[string]float64  // each node's longest gap between Lease renewals since t0
	renewed      map[string][]float64
	pods         map[string]bool

	lockVersion   string
	lockRenewed   sim.Time // when the controller manager's lock was last written
	running       map[*hardware.Process]bool
	heldDownUntil map[string]sim.Time // time until which each component@machine is killed on start
}

// newTestRig runs a cluster until it is ready, and for another minute so that it reaches a steady state.
func newTestRig(t *testing.T, seed uint64, s *spec.ClusterSpec) *testRig {
	r := &testRig{Cluster: startCluster(t, seed, s), t: t, state: map[string]string{}, leases: map[string]sim.Time{},
		gaps: map[string]float64{}, renewed: map[string][]float64{},
		running: map[*hardware.Process]bool{}, heldDownUntil: map[string]sim.Time{}}
	r.events = len(r.kernel.Trace().Events())
	r.wait(time.Minute)
	return r
}

// wait advances the simulation by d while recording.
func (r *testRig) wait(d time.Duration) {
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
		next, ok := r.kernel.NextAt()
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
	r.t0, r.observations = r.kernel.Now(), nil
	clear(r.gaps)
	clear(r.renewed)
	r.record("mark", "fault")
}

// sinceFault converts a simulation time to seconds since t0.
func (r *testRig) sinceFault(at sim.Time) float64 { return at.Sub(r.t0).Seconds() }

func (r *testRig) now() float64 { return r.sinceFault(r.kernel.Now()) }

func (r *testRig) record(who, format string, args ...any) {
	what := format
	if len(args) > 0 {
		what = fmt.Sprintf(format, args...)
	}
	r.observations = append(r.observations, observation{r.now(), who, what})
}

// recordChange records a subject's state if it differs from the previous one.
func (r *testRig) recordChange(who, what string) {
	if r.state[who] != what {
		r.state[who] = what
		r.record(who, "%s", what)
	}
}

// observe records everything that has changed since the last call.
func (r *testRig) observe() {
	events := r.kernel.Trace().Events()
	for ; r.events < len(events); r.events++ {
		if e := &events[r.events]; e.Component == "haproxy" && e.Level == sim.Story {
			r.record("haproxy "+strings.TrimPrefix(e.Object, "server/apiserver/"), "%s", strings.TrimPrefix(e.Reason, "Server"))
		}
	}
	changes, world := r.world.Changes(), r.world
	if changes.Total == r.seen.Total {
		return
	}
	changed := func(i truth.Input) bool { return changes.ByInput[i] != r.seen.ByInput[i] }
	if changed(truth.EtcdState) {
		r.recordChange("etcd", world.Etcd().Leader)
	}
	if changed(truth.Leases) {
		r.observeLeases()
	}
	if changed(truth.LeadersState) {
		for _, component := range electedComponents {
			r.recordChange("leads "+component, strings.Join(world.Leaders(component), " "))
		}
	}
	if changed(truth.Nodes) {
		r.observeNodes()
	}
	if changed(truth.Pods) {
		r.observePods()
	}
	if changed(truth.EndpointSlices) {
		r.observeEndpoints()
	}
	if changed(truth.APIReadyState) {
		for _, ready := range world.APIReady() {
			r.recordChange("readyz "+ready.Machine, fmt.Sprint(ready.Ready))
		}
	}
	if changed(truth.Machines) {
		r.observeProcesses()
	}
	r.seen = *changes
}

func (r *testRig) observeLeases() {
	for _, object := range r.world.Objects(api.Leases) {
		lease := object.(*coordinationv1.Lease)
		if slices.Contains(electedComponents[:], lease.Name) && lease.Spec.HolderIdentity != nil {
			// Keep the full identity, so that a restarted process on the same machine counts as a new holder.
			r.recordChange("lock "+lease.Name, *lease.Spec.HolderIdentity)
			if lease.Name == electedComponents[0] && r.lockVersion != lease.ResourceVersion {
				r.lockVersion, r.lockRenewed = lease.ResourceVersion, r.kernel.Now()
			}
		}
		if lease.Namespace != "kube-node-lease" || lease.Spec.RenewTime == nil {
			continue
		}
		who := "lease " + lease.Name
		if renewed := lease.Spec.RenewTime.String(); r.state[who] != renewed {
			r.state[who] = renewed
			now := r.kernel.Now()
			if last, ok := r.leases[lease.Name]; ok {
				r.gaps[lease.Name] = max(r.gaps[lease.Name], now.Sub(last).Seconds())
			}
			r.leases[lease.Name] = now
			r.renewed[lease.Name] = append(r.renewed[lease.Name], r.now())
		}
	}
}

func (r *testRig) observeNodes() {
	for _, object := range r.world.Objects(api.Nodes) {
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
		r.recordChange("pod "+pod.Name, podState(pod))
	}
	for who := range r.pods { // any order: each deleted pod is recorded under its own name
		if !there[who] {
			r.recordChange(who, "gone")
		}
	}
	r.pods = there
}

func podState(pod *corev1.Pod) string {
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
	for _, object := range r.world.Objects(api.EndpointSlices) {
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
	for _, h := range r.coreHosts {
		for _, p := range h.machine.Processes() {
			if r.running[p] || p.Name == "kubelet" || p.Name == "containerd" {
				continue
			}
			r.running[p] = true
			who := p.Name + " " + h.Name
			r.record(who, "start")
			p.Wait(r.kernel.Root(), func(status hardware.ExitStatus) {
				r.record(who, "exit %d %s", status.Code, status.Reason)
			})
			if until, ok := r.heldDownUntil[p.Name+"@"+h.Name]; ok && r.kernel.Now() < until {
				p.Signal(hardware.SIGKILL)
			}
		}
	}
}

// holdDown kills a component and keeps killing its replacements for d.
func (r *testRig) holdDown(component, machine string, d time.Duration) {
	r.heldDownUntil[component+"@"+machine] = r.kernel.Now().Add(d)
	require.NoError(r.t, r.faults.Kill(component, machine))
}

// killAll stops a machine's kubelet, so that nothing is restarted, and kills the given components.
func (r *testRig) killAll(machine string, components ...string) {
	require.NoError(r.t, r.Systemd(machine).Stop("kubelet", func() {}))
	for _, component := range components {
		require.NoError(r.t, r.faults.Kill(component, machine))
	}
}

// giveLocks makes a machine hold both leader election locks by removing the managers from the other machines until it
// has acquired them.
func (r *testRig) giveLocks(machine string) {
	for _, component := range electedComponents {
		path := phases.ManifestDir + "/" + component + ".yaml"
		texts := map[*hardware.Disk][]byte{}
		for _, h := range r.hosts {
			if h.Role == spec.RoleControlPlane && h.Name != machine {
				disk := h.machine.Disk()
				text, err := disk.ReadFile(path)
				require.NoError(r.t, err)
				texts[disk] = text
				disk.Remove(path)
			}
		}
		holds := func() bool { return r.world.Holder(component) == machine }
		require.True(r.t, r.runUntil(r.kernel.Now().Add(2*time.Minute), holds), "%s on %s", component, machine)
		for disk, text := range texts { // any order: each manifest is written to a different disk
			require.NoError(r.t, disk.WriteFileSync(path, text))
		}
	}
	r.wait(90 * time.Second)
}

// firstSeen returns the time of a subject's first observation at or after the given time whose state starts with the
// given prefix.
func (r *testRig) firstSeen(who, what string, after float64) (float64, bool) {
	for _, m := range r.observations {
		if m.at >= after && m.subject == who && strings.HasPrefix(m.state, what) {
			return m.at, true
		}
	}
	return 0, false
}

// delayUntil is like firstSeen, but returns the seconds elapsed since from, or 86400 if there is no such observation.
func (r *testRig) delayUntil(who, what string, from float64) float64 {
	if at, ok := r.firstSeen(who, what, from); ok {
		return at - from
	}
	return 86400
}

// delayUntilExact is like delayUntil, but matches the whole state.
func (r *testRig) delayUntilExact(who, what string, from float64) float64 {
	for _, m := range r.observations {
		if m.at >= from && m.subject == who && m.state == what {
			return m.at - from
		}
	}
	return 86400
}

// lastSeen returns the time of a subject's last observation with the given prefix, or 0 if there is none.
func (r *testRig) lastSeen(who, what string) (at float64) {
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

// leaseAfter returns the seconds between from and a node's next Lease renewal.
func (r *testRig) leaseAfter(node string, from float64) float64 {
	for _, at := range r.renewed[node] {
		if at >= from {
			return at - from
		}
	}
	return 86400
}

// count counts the observations whose subject and state have the given prefixes.
func (r *testRig) count(who, what string) int {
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
