package observer

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/report/film"
	"ksim/internal/report/history"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/shell"
)

// clusterState is the history of the true state of a cluster, and of what its API says about nodes and pods.
type clusterState struct {
	cluster            shell.Cluster
	world              truth.ActualClusterState
	labelFuncs         LabelFuncs
	now                float64
	sampled            bool
	lastChangeCounters truth.ChangeCounters // the cluster's change counters at the last sample

	machines        []*machine
	machinesByName  map[string]*machine
	changedMachines []*machine   // the machines that must be inspected at the next sample
	etcdMembers     []*component // the etcd members of all machines
	leaseHolders    map[string]string
	etcd            truth.Etcd // etcd's member list when it last changed
	voters          film.Series[int]
	cuts            []film.LinkCut
	openCuts        map[link]int // for each network link that is currently cut, its index in cuts

	objects   *history.History
	pods      []*pod
	podsByUID map[types.UID]*pod
	podsInAPI map[string]*pod   // by namespace/name
	podsByIP  map[string]string // maps an IP address to the trace name of the last pod that had it
}

func newClusterState(cluster shell.Cluster) *clusterState {
	s := &clusterState{
		cluster:        cluster,
		world:          cluster.World(),
		machinesByName: map[string]*machine{},
		leaseHolders:   map[string]string{},
		openCuts:       map[link]int{},
		podsByUID:      map[types.UID]*pod{},
		podsInAPI:      map[string]*pod{},
		podsByIP:       map[string]string{},
	}
	for _, described := range cluster.Spec().Machines() {
		m := newMachine(cluster, described)
		s.machines = append(s.machines, m)
		s.machinesByName[m.Name] = m
	}
	return s
}

func (s *clusterState) start(wording LabelFuncs) {
	s.labelFuncs = wording
	s.objects = history.New(s.world, false, map[*api.Resource]func(string, api.Object){
		api.Pods:  s.recordPodObject,
		api.Nodes: s.recordNodeObject,
	})
	for _, m := range s.machines {
		s.expectComponents(m)
	}
}

// markChanged queues a machine to be inspected at the next sample.
func (s *clusterState) markChanged(name string) {
	if m := s.machinesByName[name]; m != nil && !m.isChanged {
		m.isChanged = true
		s.changedMachines = append(s.changedMachines, m)
	}
}

// sample records what has changed since the last call.
func (s *clusterState) sample(now float64) {
	counters := s.world.ChangeCounters()
	if s.sampled && counters.Total == s.lastChangeCounters.Total && len(s.changedMachines) == 0 {
		return
	}
	s.now = now
	changed := func(category truth.StateCategory) bool {
		return !s.sampled || counters.ByCategory[category] != s.lastChangeCounters.ByCategory[category]
	}
	s.objects.Record(0, changed) // the history keeps no earlier versions, so their times do not matter
	if changed(truth.CategoryMachines) || changed(truth.CategoryMachineFaults) {
		for _, m := range s.machines {
			faultsChanged := changed(truth.CategoryMachineFaults) && s.world.MachineFaultGeneration(m.Name) != m.faultGeneration
			if !s.sampled || faultsChanged || m.mayHaveChanged() {
				s.markChanged(m.Name)
			}
		}
	}
	s.inspectChangedMachines()
	if changed(truth.CategoryEtcdLeader) {
		s.etcd = s.world.Etcd()
		s.etcd.Members = slices.Clone(s.etcd.Members)
		setValue(&s.voters, now, s.etcd.Voters)
	}
	if changed(truth.CategoryLeases) || changed(truth.CategoryEndpoints) || changed(truth.CategoryConfigMaps) {
		s.leaseHolders[film.ControllerManager] = s.world.LeaseHolder(film.ControllerManager)
		s.leaseHolders[film.Scheduler] = s.world.LeaseHolder(film.Scheduler)
	}
	for _, m := range s.machines {
		if !slices.Contains(m.Roles, film.RoleControlPlane) {
			break // Control plane machines are listed first, so all of them have been handled.
		}
		s.recordComponents(m)
	}
	s.lastChangeCounters = *counters
	s.sampled = true
}

func (s *clusterState) recordNodeObject(key string, object api.Object) {
	m := s.machinesByName[key[len("/"):]]
	if m == nil {
		return
	}
	var state film.Node
	if node, exists := object.(*corev1.Node); exists {
		state = describeNode(node)
	}
	setValueFunc(&m.Node, s.now, state, func(a, b film.Node) bool {
		return a.Ready == b.Ready && a.Unschedulable == b.Unschedulable && a.KubeletVersion == b.KubeletVersion &&
			slices.Equal(a.Taints, b.Taints)
	})
}

func describeNode(node *corev1.Node) film.Node {
	state := film.Node{Ready: string(corev1.ConditionUnknown), Unschedulable: node.Spec.Unschedulable,
		KubeletVersion: sanitized(node.Status.NodeInfo.KubeletVersion)}
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			state.Ready = sanitized(string(c.Status))
		}
	}
	for _, taint := range node.Spec.Taints {
		if taint.Effect == corev1.TaintEffectNoExecute {
			state.Taints = append(state.Taints, sanitized(taint.Key))
		}
	}
	return state
}

// setValue makes value the value of a series from time t on, which must not be before its last sample.
func setValue[T comparable](series *film.Series[T], t float64, value T) {
	setValueFunc(series, t, value, func(a, b T) bool { return a == b })
}

// setValueFunc is like setValue, with a function that compares values. A value that is replaced at the same time t leaves no sample.
func setValueFunc[T any](series *film.Series[T], t float64, value T, equal func(a, b T) bool) {
	samples := *series
	if n := len(samples); n > 0 && samples[n-1].T == t {
		samples = samples[:n-1]
	}
	var before T
	if n := len(samples); n > 0 {
		before = samples[n-1].Value
	}
	if !equal(before, value) {
		samples = append(samples, film.Sample[T]{T: t, Value: value})
	}
	*series = samples
}

// cloneSeries returns a copy of a series that is not nil, so that it is an array in JSON.
func cloneSeries[T any](series film.Series[T]) film.Series[T] {
	return append(film.Series[T]{}, series...)
}
