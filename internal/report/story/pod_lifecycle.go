package story

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/report/film"
	"ksim/internal/report/history"
	"ksim/internal/report/observer"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// runIndex indexes the pods and events of a whole run. Because it covers the run to its end, descriptions can also
// mention what never happened.
type runIndex struct {
	*StateIndex
	podsByName       map[string][]*PodLifecycle // in creation order; a name can be reused, as in a StatefulSet
	zoneEvents       []*sim.Event               // changes of the zones' states, in order
	podsByNode       map[string][]int           // indexes into the run's pod list, by node
	predecessorByPod map[*PodLifecycle]*PodLifecycle
	replacementByPod map[*PodLifecycle]*PodLifecycle // maps a pod to the pod that replaced it
	eventsByObject   map[string][]*sim.Event         // significant events by their Object and Related names, in order
	// set once the report has noted that kubectl still shows lost pods as Running
	stalePodStatusReported bool

	cronJobByJob   map[string]string                 // maps a Job's display name to its CronJob's; filled by countedSubject
	evictionTimers map[*PodLifecycle][]evictionTimer // nil until hasEvictionTimer needs them
}

func newRunIndex(run *RunRecord) *runIndex {
	m := &runIndex{StateIndex: run.IndexStates(), podsByNode: map[string][]int{},
		predecessorByPod: map[*PodLifecycle]*PodLifecycle{}, replacementByPod: map[*PodLifecycle]*PodLifecycle{},
		eventsByObject: map[string][]*sim.Event{}, podsByName: map[string][]*PodLifecycle{}}
	for i, p := range run.Pods {
		m.podsByName[p.Name] = append(m.podsByName[p.Name], p)
		m.podsByNode[p.Node] = append(m.podsByNode[p.Node], i)
	}
	for e := range elementPointers(run.Trace) {
		switch e.Reason {
		case "FullDisruption", "FullDisruptionEnded", "ZoneStateChanged":
			m.zoneEvents = append(m.zoneEvents, e)
		}
		if e.Level < sim.LevelSignificant {
			continue
		}
		for _, object := range []string{e.Object, e.Related} {
			if object != "" {
				m.eventsByObject[object] = append(m.eventsByObject[object], e)
			}
		}
	}
	m.matchReplacementPods()
	return m
}

// podAt returns the pod that had a name at time t, or nil if no pod ever had it.
func (r *runIndex) podAt(name string, t sim.Time) *PodLifecycle {
	for i, p := range slices.Backward(r.podsByName[name]) {
		if p.CreatedAt <= t || i == 0 {
			return p
		}
	}
	return nil
}

// eventsFor returns the significant events with the given reason that refer to an object, in order.
func (r *runIndex) eventsFor(reason, object string) []*sim.Event {
	return filter(r.eventsByObject[object], func(e *sim.Event) bool { return e.Reason == reason })
}

// eventsOfPod returns a pod's significant events with the given reason, excluding those of earlier and later pods with the same name.
func (r *runIndex) eventsOfPod(reason string, p *PodLifecycle) []*sim.Event {
	return filter(r.eventsByObject[p.Name], func(e *sim.Event) bool { return e.Reason == reason && r.podAt(p.Name, e.T) == p })
}

// matchReplacementPods finds the pod that each new pod replaces: the earliest lost pod of the same owner that has no
// replacement yet. For a StatefulSet it must have the same name, and for a DaemonSet the same node.
func (r *runIndex) matchReplacementPods() {
	type slot struct {
		owner     string
		ownerUID  types.UID // distinguishes a recreated owner, whose pods do not count as replacements for the old owner's pods
		pod, node string
	}
	slotOf := func(p *PodLifecycle) slot {
		s := slot{owner: p.Owner, ownerUID: p.ownerUID}
		switch objectKind(p.Owner) {
		case "statefulset":
			s.pod = p.Name
		case "daemonset":
			s.node = p.Node
		}
		return s
	}
	lost := map[slot][]*PodLifecycle{} // lost pods that have no replacement yet, earliest loss first
	first := func(a, b *PodLifecycle) int { return cmp.Compare(a.becameInactiveAt(), b.becameInactiveAt()) }
	for _, p := range slices.SortedStableFunc(slices.Values(r.run.Pods), first) {
		scaledAway := slices.ContainsFunc(r.eventsOfPod("SuccessfulDelete", p), func(e *sim.Event) bool {
			return objectKind(e.Object) == "replicaset"
		})
		// Among finished pods, TerminatedAt is zero only for a Job's pod that succeeded.
		succeeded := p.finishedBeforeDeletion() && p.TerminatedAt == 0
		if p.becameInactiveAt() != neverHappenedTime && !scaledAway && !succeeded && !r.wasReplacedBeforeStart(p) {
			lost[slotOf(p)] = append(lost[slotOf(p)], p)
		}
	}
	for _, p := range r.run.Pods {
		if p.CreatedAt <= r.run.Start || p.Owner == "" {
			continue
		}
		left := lost[slotOf(p)]
		// A pod does not replace itself.
		i := slices.IndexFunc(left, func(old *PodLifecycle) bool { return old != p })
		if i < 0 || left[i].becameInactiveAt() > p.CreatedAt {
			continue
		}
		r.predecessorByPod[p] = left[i]
		r.replacementByPod[left[i]] = p
		left[i] = left[0]
		lost[slotOf(p)] = left[1:]
	}
}

// wasReplacedBeforeStart reports whether a pod had already ended and been replaced at time zero. Dumps often hold such pods.
func (r *runIndex) wasReplacedBeforeStart(p *PodLifecycle) bool {
	if p.becameInactiveAt() > r.run.Start {
		return false
	}
	switch objectKind(p.Owner) {
	case "statefulset", "daemonset": // These controllers wait until the old pod is gone.
		return false
	case "job": // A Job waits for its backoff delay.
		return r.run.Before == nil || !r.run.Before.jobsLackingPods[p.Owner]
	}
	return true
}

// podsOn returns the pods on the given nodes at time t, in creation order.
func (r *runIndex) podsOn(nodes []string, t sim.Time) []*PodLifecycle {
	var places []int
	for _, node := range nodes {
		places = append(places, r.podsByNode[node]...)
	}
	slices.Sort(places)
	var pods []*PodLifecycle
	for _, i := range slices.Compact(places) {
		if p := r.run.Pods[i]; p.ScheduledAt <= t && p.RemovedAt > t {
			pods = append(pods, p)
		}
	}
	return pods
}

// sinceScenarioStart converts a trace time to the time since the scenario started.
func (r *runIndex) sinceScenarioStart(t sim.Time) time.Duration { return t.Sub(r.run.Start) }

// initialSchedulingFailure returns the FailedScheduling event that kept a new pod Pending, or nil if the pod was
// scheduled promptly.
func (r *runIndex) initialSchedulingFailure(p *PodLifecycle) *sim.Event {
	for _, e := range r.eventsOfPod("FailedScheduling", p) {
		if p.CreatedAt > r.run.Start && e.T.Sub(p.CreatedAt) < podPendingThreshold && p.ScheduledAt.Sub(p.CreatedAt) > podPendingThreshold {
			return e
		}
	}
	return nil
}

// timelineEvents yields the events that belong in the timeline. The kubelet emits NodeReady or NodeNotReady when it starts
// sending the new status. Such an event is retimed to when the API server received the status, and is dropped if that
// never happened.
func (r *runIndex) timelineEvents() iter.Seq[*sim.Event] {
	return func(yield func(*sim.Event) bool) {
		for e := range elementPointers(r.run.Trace) {
			if isKubeletNodeStatus(e) && len(r.run.Changes) > 0 {
				e = r.withAPIArrivalTime(e)
			}
			if e != nil && e.T >= r.run.Start && e.Level >= sim.LevelSignificant && objectKind(e.Object) != "scenario" &&
				objectKind(e.Object) != "traffic" && !r.run.isHealthCheckEvent(e) && // traffic is reported from the probes' outages instead
				!yield(e) {
				return
			}
		}
	}
}

// isKubeletNodeStatus reports whether e is a kubelet's report that its node is Ready or NotReady.
func isKubeletNodeStatus(e *sim.Event) bool {
	return e.Reason == "NodeReady" || e.Reason == "NodeNotReady" && e.Component == "kubelet"
}

// withAPIArrivalTime returns a copy of a kubelet's node status event with the time at which the API server received the
// status. It returns nil if the status never arrived, arrived before the scenario started, or the node was already not Ready.
func (r *runIndex) withAPIArrivalTime(e *sim.Event) *sim.Event {
	next := neverHappenedTime
	for _, o := range slices.Backward(r.eventsFor(e.Reason, e.Object)) {
		if o.Seq > e.Seq {
			next = o.T
		}
	}
	before := NodeReady
	for _, c := range r.changesByProperty[changeSeriesKey{NodeChange, objectBaseName(e.Object)}] {
		if (c.State == NodeReady) == (e.Reason == "NodeReady") && c.Time >= e.T && c.Time < next {
			if c.Time <= r.run.Start || c.State != NodeReady && before != NodeReady {
				return nil
			}
			eventCopy := *e
			eventCopy.T = c.Time
			return &eventCopy
		}
		before = c.State
	}
	return nil
}

// howEvictionCanceled is the How value of a TaintManagerEviction event that cancels an eviction.
const howEvictionCanceled = "Cancelled"

// neverHappenedTime is the timestamp of a lifecycle transition that did not occur.
const neverHappenedTime = sim.Time(1<<63 - 1)

// PodLifecycle records the lifecycle of one pod.
type PodLifecycle struct {
	Name                string      // name in the trace, such as pod/default/web-1
	Node                string      // "" while the pod is unscheduled
	Owner               string      // the controlling owner, such as replicaset/default/web-7c9d; "" for a bare pod
	Workload            string      // "web" for a pod of Deployment web; the pod's own name for a bare pod
	ownerIsTopLevel     bool        // the owner is a bare ReplicaSet, or a Job that only looks like a CronJob's by its name
	isMirror            bool        // the pod mirrors a static pod; in a dump of an old release, it has no Owner
	isLostWithEtcdData  bool        // the pod disappeared because etcd was restored or wiped
	Running             bool        // the kubelet has reported a running container
	WaitReason          string      // why the pod is not ready; "" if it is ready
	InitialWaitReason   string      // why the pod was not ready when the scenario started
	waitKind            podWaitKind // classifies WaitReason
	hasMountableVolumes bool        // the pod has volumes that can fail to mount, not just its token
	MountsPVC           bool        // a container uses a PVC; the kubelet does not wait for volumes that no container uses
	tolerationChanges   []tolerationChange

	CreatedAt, ScheduledAt, ReadyAt, MarkedForDeletionAt, RemovedAt sim.Time
	// when the pod reached a terminal phase, as after a kubelet eviction; 0 if it has not, or if it is a Job's pod that succeeded
	TerminatedAt  sim.Time
	StatusChanges []PodStatusChange

	leftPendingAt sim.Time // when the pod left the Pending phase; 0 if it is still Pending
	finishedAt    sim.Time // when the phase became Succeeded or Failed, also for a Job's pod; 0 if it has not

	schedulerName string // spec.schedulerName
	uid           types.UID
	ownerUID      types.UID // the UID of the pod's most recent controlling owner
	orphanedAt    sim.Time  // when the pod lost that owner, as with --cascade=orphan; 0 if it has not

	gracePeriod time.Duration // the termination grace period that applied when the pod was marked for deletion
	// finalizerWaits records the finalizers that blocked the pod's removal once its grace period was zero, with an entry for each change.
	finalizerWaits []finalizerWait
}

type finalizerWait struct {
	since      sim.Time
	finalizers []string
}

// recordDeletion records what the removal of a pod that is marked for deletion is waiting for.
func (p *PodLifecycle) recordDeletion(pod *corev1.Pod, now sim.Time) {
	// The kubelet confirms that the containers have exited by setting the grace period to zero.
	if seconds := ptr.Deref(pod.DeletionGracePeriodSeconds, 0); seconds > 0 {
		p.gracePeriod = time.Duration(seconds) * time.Second
	} else if !slices.Equal(p.blockingFinalizers(now), pod.Finalizers) {
		p.finalizerWaits = append(p.finalizerWaits, finalizerWait{now, slices.Clone(pod.Finalizers)})
	}
}

// blockingFinalizers returns the pod's finalizers if, at the given time, they were all that kept it from being removed.
func (p *PodLifecycle) blockingFinalizers(at sim.Time) []string {
	for _, wait := range slices.Backward(p.finalizerWaits) {
		if wait.since <= at {
			return wait.finalizers
		}
	}
	return nil
}

// longBlockingFinalizers returns the last finalizers that blocked a pod's removal, or nil if finalizers did not delay it for long.
func (p *PodLifecycle) longBlockingFinalizers() []string {
	// Shorter waits for finalizers are ignored. A heuristic: a working controller removes its finalizer within seconds.
	const long = 30 * time.Second
	if len(p.finalizerWaits) == 0 || p.RemovedAt.Sub(p.finalizerWaits[0].since) < long {
		return nil
	}
	return p.blockingFinalizers(p.RemovedAt)
}

// describeFinalizers returns a phrase such as "the finalizer example.com/keep", or "" if there are none.
func describeFinalizers(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return InflectForCount(len(names), "the {finalizer|finalizers} ") + JoinNames(names)
}

// finishedBeforeDeletion reports whether the pod reached the phase Succeeded or Failed without being marked for deletion first.
func (p *PodLifecycle) finishedBeforeDeletion() bool {
	return p.finishedAt != 0 && p.finishedAt < p.MarkedForDeletionAt
}

// podWaitKind classifies the not-ready reasons that reports treat specially.
type podWaitKind int

const (
	podWaitOther podWaitKind = iota
	podWaitUnschedulable
	podWaitVolume
)

// setWaitReason records why a pod is not ready, according to its status.
func (p *PodLifecycle) setWaitReason(pod *corev1.Pod) {
	p.WaitReason = NotReadyReason(pod)
	for _, c := range pod.Status.Conditions {
		unscheduled := c.Type == corev1.PodScheduled && c.Status != corev1.ConditionTrue
		if unscheduled && c.Reason != corev1.PodReasonSchedulingGated {
			p.waitKind = podWaitUnschedulable
		}
	}
}

func (p *PodLifecycle) clearWaitReason() {
	p.WaitReason = ""
	p.waitKind = podWaitOther
}

// unschedulable reports whether the scheduler has found no node for the pod.
func (p *PodLifecycle) unschedulable() bool {
	return p.Node == "" && p.waitKind == podWaitUnschedulable
}

// PodStatusChange records a change of a pod's status as seen through the API.
type PodStatusChange struct {
	Time   sim.Time
	Status string // status as kubectl shows it, such as Running or Terminating
	Ready  bool   // the pod is ready and receives traffic
}

// lastStatus returns the pod's most recent status.
func (p *PodLifecycle) lastStatus() PodStatusChange { return p.StatusChanges[len(p.StatusChanges)-1] }

// nextReadyTime returns when the pod first became ready after the time t, or neverHappenedTime.
func (p *PodLifecycle) nextReadyTime(t sim.Time) sim.Time {
	for i, c := range p.StatusChanges {
		if c.Time > t && c.Ready && (i == 0 || !p.StatusChanges[i-1].Ready) {
			return c.Time
		}
	}
	return neverHappenedTime
}

// becameInactiveAt returns when the pod's controller stopped counting it: when it terminated or was marked for deletion.
func (p *PodLifecycle) becameInactiveAt() sim.Time {
	if p.TerminatedAt > 0 {
		return min(p.TerminatedAt, p.MarkedForDeletionAt)
	}
	return p.MarkedForDeletionAt
}

// Recorder samples a run's true state from the start of the scenario, so that reports can say when pods became ready or
// were removed, which no event records. Call Sample between simulation events; more calls give more precise times.
type Recorder struct {
	scenario           *scenario.Scenario
	kernel             *sim.Kernel
	clusterState       truth.ActualClusterState
	lastChangeCounters truth.ChangeCounters
	started            bool
	now                sim.Time
	changes            []StateChange
	taintChanges       []StateChange
	voterChanges       []StateChange
	etcdLeaderChanges  []StateChange // all of kind WorkingEtcdLeaderChange
	latestChanges      map[changeSeriesKey]StateChange
	pods               []*PodLifecycle
	podsByKey          map[string]*PodLifecycle          // existing pods by namespace/name
	controllers        map[string]*metav1.OwnerReference // caches each object's controller reference, keyed by the object's name in the trace
	initialSnapshot    *Snapshot
	vipMachines        []truth.Machine // machines that share a virtual IP
	history            *history.History
	keepHistory        bool               // keep every object version, for viewing earlier times
	observer           *observer.Observer // nil unless the cluster was built with observer.Attach
	initialTaints      map[nodeTaint]bool // custom NoExecute taints at time zero; they mark dedicated nodes, not failures
	faultGenerations   []uint64           // for each machine of initialSnapshot, the generation of its last recorded faults
	namespaceDeletions []namespaceDeletion
	statefulSetSpecs   statefulSetSpecHistory
	replicas           replicasHistory
	nodeZones          nodeZoneHistory
	taintValues        taintValueHistory
	etcdRestores       []etcdRestore
}

type nodeTaint struct{ node, key string }

// NewRecorder starts recording a run that has just begun. If keepHistory is set, it keeps every version of each object.
func NewRecorder(run *runner.ScenarioRun, keepHistory bool) *Recorder {
	w := run.Cluster.World()
	r := &Recorder{clusterState: w, latestChanges: map[changeSeriesKey]StateChange{}, podsByKey: map[string]*PodLifecycle{}, initialSnapshot: TakeSnapshot(w),
		scenario: run.Scenario, kernel: run.Kernel, keepHistory: keepHistory, initialTaints: map[nodeTaint]bool{},
		controllers: map[string]*metav1.OwnerReference{}, statefulSetSpecs: statefulSetSpecHistory{}, replicas: replicasHistory{},
		nodeZones: nodeZoneHistory{}, taintValues: taintValueHistory{}}
	r.faultGenerations = make([]uint64, len(r.initialSnapshot.Machines))
	endpoint := findAPIEndpoint(run.Scenario.Spec)
	r.vipMachines = filter(r.initialSnapshot.Machines, func(m truth.Machine) bool {
		return slices.Contains(m.Processes, "keepalived") || slices.Contains(m.Processes, "kube-vip") ||
			endpoint.isVirtual && slices.Contains(endpoint.machines, m.Name)
	})
	r.history = history.New(w, keepHistory, map[*api.Resource]func(string, api.Object){api.Pods: r.onPodChange,
		api.Nodes: r.onNodeChange, api.Namespaces: r.onNamespaceChange, api.StatefulSets: r.onStatefulSetChange,
		api.Deployments: r.onDeploymentChange})
	r.Sample(run.Start)
	r.recordVolumeWaits()
	for _, p := range r.pods {
		p.InitialWaitReason = p.WaitReason
	}
	run.AfterEvent = r.Sample
	r.observer = observer.ForRun(run)
	if r.observer != nil {
		r.observer.Start(run, observer.LabelFuncs{
			FaultLabel:  func(f hardware.Fault) string { return ShortFaultLabel(f) },
			Workload:    r.topLevelWorkloadOf,
			IsSystemPod: r.isSystemPod,
		})
		run.AfterEvent = func(now sim.Time) {
			r.Sample(now)
			r.observer.Sample(now)
		}
	}
	return r
}

// Recording returns the observer's recording from the recorder's creation up to the offset length, or nil if the run has no observer. It
// may be called again as the run continues.
func (r *Recorder) Recording(length time.Duration) *film.Recording {
	if r.observer == nil {
		return nil
	}
	return r.observer.Recording(length)
}

// mountsPVC reports whether a container of the pod mounts a PersistentVolumeClaim, or uses one as a block device.
func mountsPVC(pod *corev1.Pod) bool {
	for _, v := range pod.Spec.Volumes {
		uses := func(c corev1.Container) bool {
			return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name }) ||
				slices.ContainsFunc(c.VolumeDevices, func(d corev1.VolumeDevice) bool { return d.Name == v.Name })
		}
		isClaim := v.PersistentVolumeClaim != nil || v.Ephemeral != nil
		if isClaim && (slices.ContainsFunc(pod.Spec.InitContainers, uses) || slices.ContainsFunc(pod.Spec.Containers, uses)) {
			return true
		}
	}
	return false
}

// recordVolumeWaits records which pods are waiting for a volume. Only Event objects carry that information.
func (r *Recorder) recordVolumeWaits() {
	begins := func(p *PodLifecycle) bool { // the pod is starting and has no other wait reason
		return p != nil && p.Exists() && !p.Running && (p.WaitReason == "" || p.waitKind == podWaitVolume) &&
			(p.hasMountableVolumes || r.now.Sub(p.CreatedAt) > time.Minute) && r.latestChanges[changeSeriesKey{PowerChange, p.Node}].State == MachineUp
	}
	if !slices.ContainsFunc(r.pods, begins) {
		return
	}
	for _, object := range r.clusterState.Objects(api.Events) {
		e := object.(*corev1.Event)
		p := r.podsByKey[e.InvolvedObject.Namespace+"/"+e.InvolvedObject.Name]
		if begins(p) && e.InvolvedObject.UID == p.uid && (e.Reason == "FailedMount" || e.Reason == "FailedAttachVolume" && p.MountsPVC) {
			p.WaitReason = "waiting for a volume: " + e.Message
			p.waitKind = podWaitVolume
		}
	}
}

// Sample records the changes since the previous call.
func (r *Recorder) Sample(now sim.Time) {
	changes := r.clusterState.ChangeCounters()
	if r.started && changes.Total == r.lastChangeCounters.Total {
		return
	}
	r.now = now
	fresh := func(i truth.StateCategory) bool {
		return !r.started || changes.ByCategory[i] != r.lastChangeCounters.ByCategory[i]
	}
	if fresh(truth.CategoryMachinePower) {
		for _, m := range r.clusterState.Machines() {
			state := MachineDown
			if m.Up {
				state = MachineUp
			}
			r.record(StateChange{Kind: PowerChange, Name: m.Name, State: state})
		}
	}
	if fresh(truth.CategoryMachineFaults) {
		r.recordFaults()
	}
	if fresh(truth.CategoryMachines) {
		for _, m := range r.vipMachines {
			r.record(StateChange{Kind: VirtualIPChange, Name: m.Name, VirtualIPs: slices.Clone(r.clusterState.InspectMachine(m.Name).Addresses)})
		}
	}
	r.history.Record(now, fresh)
	if fresh(truth.CategoryAPIReadiness) {
		for _, s := range r.clusterState.APIReady() {
			state := APIServerNotReady
			if s.Ready {
				state = APIServerReady
			}
			r.record(StateChange{Kind: APIServerChange, Name: s.Machine, State: state})
		}
	}
	if fresh(truth.CategoryEtcdLeader) {
		etcd := r.clusterState.Etcd()
		var leaders []string
		if etcd.Leader != "" {
			leaders = []string{etcd.Leader}
		}
		r.record(StateChange{Kind: LeaderChange, Name: "etcd", Leaders: leaders})
		if etcd.LostWrites != r.latestChanges[changeSeriesKey{LostWritesChange, "etcd"}].LostWrites {
			r.recordRestore()
		}
		r.record(StateChange{Kind: LostWritesChange, Name: "etcd", LostWrites: etcd.LostWrites})
		r.record(StateChange{Kind: VotersChange, Name: "etcd", Voters: etcd.Voters})
	}
	if fresh(truth.CategoryEtcdLeader) || fresh(truth.CategoryMachineFaults) {
		r.record(StateChange{Kind: WorkingEtcdLeaderChange, Name: "etcd", Leaders: workingEtcdLeaders(r.clusterState.Etcd())})
	}
	if fresh(truth.CategoryComponentLeaders) {
		for _, component := range leaderElectedComponents {
			r.record(StateChange{Kind: LeaderChange, Name: component, Leaders: slices.Clone(r.clusterState.ActingLeaders(component))})
		}
	}
	r.lastChangeCounters, r.started = *changes, true
}

// recordFaults records the faults of the machines on which they may have changed.
func (r *Recorder) recordFaults() {
	for i := range r.initialSnapshot.Machines {
		name := r.initialSnapshot.Machines[i].Name
		if generation := r.clusterState.MachineFaultGeneration(name); generation != r.faultGenerations[i] {
			r.faultGenerations[i] = generation
			r.record(StateChange{Kind: FaultChange, Name: name, Faults: r.clusterState.MachineFaults(name)})
		}
	}
}

// record appends a change at the current time, unless the value is the same as before. An initial zero value is not
// recorded, except that a component has no leader.
func (r *Recorder) record(c StateChange) {
	key := changeSeriesKey{c.Kind, c.Name}
	previous, known := r.latestChanges[key]
	if c.sameValue(previous) && (known || c.Kind != LeaderChange && c.Kind != WorkingEtcdLeaderChange) {
		return
	}
	c.Time = r.now
	r.latestChanges[key] = c
	switch c.Kind {
	case TaintChange:
		r.taintChanges = append(r.taintChanges, c)
	case VotersChange:
		r.voterChanges = append(r.voterChanges, c)
	case WorkingEtcdLeaderChange:
		r.etcdLeaderChanges = append(r.etcdLeaderChanges, c)
	default:
		r.changes = append(r.changes, c)
	}
}

func (r *Recorder) onNodeChange(key string, object api.Object) {
	node, exists := object.(*corev1.Node)
	if !exists {
		r.record(StateChange{Kind: NodeChange, Name: key[1:], State: NodeDeleted})
		r.record(StateChange{Kind: TaintChange, Name: key[1:]})
		return
	}
	r.record(StateChange{Kind: NodeChange, Name: node.Name, State: NodeReadyState(node)})
	r.nodeZones.record(node, r.now)
	cordon := StateChange{Kind: CordonChange, Name: node.Name}
	if node.Spec.Unschedulable {
		cordon.State = NodeCordoned
	}
	r.record(cordon)
	taint := StateChange{Kind: TaintChange, Name: node.Name}
	for _, t := range node.Spec.Taints {
		if t.Effect != corev1.TaintEffectNoExecute {
			continue
		}
		key := nodeTaint{node.Name, t.Key}
		r.taintValues.record(key, t.Value, r.now)
		if !r.started && !strings.HasPrefix(t.Key, "node.kubernetes.io/") {
			r.initialTaints[key] = true
		}
		if !r.initialTaints[key] {
			taint.State = NodeTainted
		}
	}
	r.record(taint)
}

func (r *Recorder) onPodChange(key string, object api.Object) {
	p, now := r.podsByKey[key], r.now
	pod, exists := object.(*corev1.Pod)
	if p != nil && (!exists || !p.isEarlierVersionOf(pod)) {
		p.RemovedAt = now
		p.isLostWithEtcdData = r.history.IsRelisting()
		delete(r.podsByKey, key)
		p = nil
	}
	if !exists {
		return
	}
	if p == nil {
		p = &PodLifecycle{Name: api.TraceObjectName(pod), CreatedAt: now, ScheduledAt: neverHappenedTime, ReadyAt: neverHappenedTime, MarkedForDeletionAt: neverHappenedTime, RemovedAt: neverHappenedTime}
		r.recordOwner(p, pod)
		p.isMirror = metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey)
		p.schedulerName = pod.Spec.SchedulerName
		p.uid = pod.UID
		p.hasMountableVolumes = slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.EmptyDir == nil && v.HostPath == nil && v.Projected == nil
		})
		p.MountsPVC = mountsPVC(pod)
		r.podsByKey[key] = p
		if !isProbeObject(r.scenario, p.Name) {
			r.pods = append(r.pods, p)
		}
	} else if p.Owner == "" { // A controller may adopt the pod, as after a restore with Velero.
		r.recordOwner(p, pod)
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		p.ownerUID = owner.UID
		p.orphanedAt = 0
	} else if p.ownerUID != "" && p.orphanedAt == 0 {
		p.orphanedAt = now
	}
	ready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	p.Node = pod.Spec.NodeName
	p.recordTolerations(pod, now)
	p.Running = slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil
	})
	p.clearWaitReason()
	if !ready {
		p.setWaitReason(pod)
	}
	if r.started && p.StatusChanges == nil && ready { // A pod that is ready when first seen must come from an etcd restore.
		r.record(StateChange{Kind: EtcdRestoreChange, Name: p.Name, ResourceVersion: pod.ResourceVersion})
	}
	moment := PodStatusChange{now, table.PodStatus(pod), ready}
	if len(p.StatusChanges) == 0 || p.lastStatus().Status != moment.Status || p.lastStatus().Ready != ready {
		p.StatusChanges = append(p.StatusChanges, moment)
	}
	setTimeOnce(&p.ScheduledAt, p.Node != "", now)
	setTimeOnce(&p.ReadyAt, ready, now)
	setTimeOnce(&p.MarkedForDeletionAt, pod.DeletionTimestamp != nil, now)
	if pod.DeletionTimestamp != nil {
		p.recordDeletion(pod, now)
	}
	if p.leftPendingAt == 0 && pod.Status.Phase != corev1.PodPending {
		p.leftPendingAt = now
	}
	if p.finishedAt == 0 && (pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed) {
		p.finishedAt = now
	}
	// success is the expected end of a Job's pod
	succeeded := pod.Status.Phase == corev1.PodSucceeded && objectKind(p.Owner) != "job"
	if p.TerminatedAt == 0 && (succeeded || pod.Status.Phase == corev1.PodFailed) {
		p.TerminatedAt = now
	}
}

// isEarlierVersionOf reports whether pod can be a later version of p. A restore of etcd can replace p with another pod of the same name, or
// with a version from before it was bound or deleted.
func (p *PodLifecycle) isEarlierVersionOf(pod *corev1.Pod) bool {
	changesNode := p.Node != "" && p.Node != pod.Spec.NodeName
	isUndeleted := p.MarkedForDeletionAt != neverHappenedTime && pod.DeletionTimestamp == nil
	return p.uid == pod.UID && !changesNode && !isUndeleted
}

// setTimeOnce sets *moment to now the first time that holds is true.
func setTimeOnce(moment *sim.Time, holds bool, now sim.Time) {
	if holds && *moment == neverHappenedTime {
		*moment = now
	}
}

// FillRunRecord copies the recorded data into a finished run.
func (r *Recorder) FillRunRecord(run *RunRecord) {
	run.namespaceDeletions = slices.Clone(r.namespaceDeletions)
	run.statefulSetSpecs = maps.Clone(r.statefulSetSpecs)
	run.replicas = maps.Clone(r.replicas)
	run.nodeZones = maps.Clone(r.nodeZones)
	run.taintValues = maps.Clone(r.taintValues)
	run.etcdRestores = r.etcdRestores
	r.recordVolumeWaits()
	run.Before, run.After = r.initialSnapshot, TakeSnapshot(r.clusterState)
	run.Changes, run.Pods = r.changes, r.pods
	run.TaintChanges = r.taintChanges
	run.VoterChanges = r.voterChanges
	run.WorkingEtcdLeaderChanges = r.etcdLeaderChanges
	if r.keepHistory {
		run.History = r.history
	}
}
