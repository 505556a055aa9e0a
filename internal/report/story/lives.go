package story

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/report/history"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/cluster/truth"
)

// runIndex indexes the pods and events of a whole run. Because it covers the run to its end, descriptions can also
// mention what never happened.
type memory struct {
	*States
	pods     map[string]*PodLife // pods by trace name; the latest one if a name was reused
	placed   map[string][]int    // indexes into the run's pod list, by node
	replaces map[*PodLife]*PodLife
	next     map[*PodLife]*PodLife   // maps a pod to the pod that replaced it
	owners   map[string]string       // user-facing workload name by owner object
	about    map[string][]*sim.Event // events by their Object and Related names, in order
	shown    bool                    // set once the report has noted that kubectl still shows lost pods as Running
}

func remember(run *Run) *memory {
	m := &memory{States: run.States(), pods: map[string]*PodLife{}, placed: map[string][]int{},
		replaces: map[*PodLife]*PodLife{}, next: map[*PodLife]*PodLife{}, owners: map[string]string{},
		about: map[string][]*sim.Event{}}
	for i, p := range run.Pods {
		m.pods[p.Name] = p
		m.placed[p.Node] = append(m.placed[p.Node], i)
		m.owners[p.Owner] = cmp.Or(m.owners[p.Owner], p.Workload)
	}
	for e := range each(run.Trace) {
		if e.Level < sim.Story {
			continue
		}
		for _, object := range []string{e.Object, e.Related} {
			if object != "" {
				m.about[object] = append(m.about[object], e)
			}
		}
	}
	m.match()
	return m
}

// eventsFor returns the events with the given reason that refer to an object, in order.
func (m *memory) said(reason, object string) []*sim.Event {
	return only(m.about[object], func(e *sim.Event) bool { return e.Reason == reason })
}

// matchReplacements finds the pod that each new pod replaces: the earliest lost pod of the same owner that has no
// replacement yet. For a StatefulSet it must have the same name, and for a DaemonSet the same node.
func (m *memory) match() {
	lost := map[string][]*PodLife{} // lost pods without a replacement, by owner, in order of loss
	first := func(a, b *PodLife) int { return cmp.Compare(a.lost(), b.lost()) }
	for _, p := range slices.SortedStableFunc(slices.Values(m.run.Pods), first) {
		scaledAway := slices.ContainsFunc(m.said("SuccessfulDelete", p.Name), func(e *sim.Event) bool {
			return kind(e.Object) == "replicaset"
		})
		if p.lost() != never && !scaledAway {
			lost[p.Owner] = append(lost[p.Owner], p)
		}
	}
	for _, p := range m.run.Pods {
		if p.Created <= m.run.Start || p.Owner == "" {
			continue
		}
		left := lost[p.Owner]
		i := slices.IndexFunc(left, func(o *PodLife) bool {
			return o != p && o.lost() <= p.Created && (kind(p.Owner) != "statefulset" || o.Name == p.Name) &&
				(kind(p.Owner) != "daemonset" || o.Node == p.Node)
		})
		if i >= 0 {
			m.replaces[p], m.next[left[i]] = left[i], p
			lost[p.Owner] = slices.Delete(left, i, i+1)
		}
	}
}

// workloadName returns the user-facing name of a pod owner, such as "web" for replicaset/default/web-7c9d.
func (m *memory) workload(owner string) string {
	name := short(owner)
	if i := strings.LastIndexByte(name, '-'); i > 0 && kind(owner) == "replicaset" {
		name = name[:i]
	}
	return cmp.Or(m.owners[owner], name)
}

// podsOn returns the pods on the given nodes at time t, in creation order.
func (m *memory) on(nodes []string, t sim.Time) []*PodLife {
	var places []int
	for _, node := range nodes {
		places = append(places, m.placed[node]...)
	}
	slices.Sort(places)
	var pods []*PodLife
	for _, i := range slices.Compact(places) {
		if p := m.run.Pods[i]; p.Scheduled <= t && p.Gone > t {
			pods = append(pods, p)
		}
	}
	return pods
}

// elapsed converts a trace time to the time since the scenario started.
func (m *memory) since(t sim.Time) time.Duration { return t.Sub(m.run.Start) }

// initialSchedulingFailure returns the FailedScheduling event that kept a new pod Pending, or nil if the pod was
// scheduled promptly.
func (m *memory) unplaced(p *PodLife) *sim.Event {
	for _, e := range m.said("FailedScheduling", p.Name) {
		if p.Created > m.run.Start && e.T.Sub(p.Created) < soon && p.Scheduled.Sub(p.Created) > soon {
			return e
		}
	}
	return nil
}

// storyEvents yields the events that belong in the timeline. The kubelet emits NodeReady or NodeNotReady when it starts
// sending the new status. Such an event is retimed to when the API server received the status, and is dropped if that
// never happened.
func (m *memory) events() iter.Seq[*sim.Event] {
	return func(yield func(*sim.Event) bool) {
		for e := range each(m.run.Trace) {
			reported := e.Reason == "NodeNotReady" && e.Component == "kubelet"
			if (reported || e.Reason == "NodeReady") && len(m.run.Changes) > 0 {
				e = m.heard(e)
			}
			if e != nil && e.T >= m.run.Start && e.Level >= sim.Story && kind(e.Object) != "scenario" &&
				kind(e.Object) != "traffic" && !healthCheck(e) && // traffic is reported from the probes' outages instead
				!yield(e) {
				return
			}
		}
	}
}

// retimeToAPI returns a copy of a kubelet's node status event with the time at which the API server received the
// status. It returns nil if the status never arrived or the node was already not Ready.
func (m *memory) heard(e *sim.Event) *sim.Event {
	next := never
	for _, o := range slices.Backward(m.said(e.Reason, e.Object)) {
		if o.Seq > e.Seq {
			next = o.T
		}
	}
	before := NodeReady
	for _, c := range m.of[property{NodeChange, short(e.Object)}] {
		if (c.State == NodeReady) == (e.Reason == "NodeReady") && c.T > m.run.Start && c.T >= e.T && c.T < next {
			if c.State != NodeReady && before != NodeReady {
				return nil
			}
			then := *e
			then.T = c.T
			return &then
		}
		before = c.State
	}
	return nil
}

// evictionCanceled is the How value of a TaintManagerEviction event that cancels an eviction.
const cancelled = "Cancelled"

// neverHappened is the timestamp of a lifecycle transition that did not occur.
const never = sim.Time(1<<63 - 1)

// PodLife records the lifecycle of one pod.
type PodLife struct {
	Name     string   // name in the trace, such as pod/default/web-1
	Node     string   // "" while the pod is unscheduled
	Owner    string   // the controlling owner, such as replicaset/default/web-7c9d; "" for a bare pod
	Workload string   // "web" for a pod of Deployment web; the pod's own name for a bare pod
	Running  bool     // the kubelet has reported a running container
	Waits    string   // why the pod is not ready; "" if it is ready
	Waited   string   // why the pod was not ready when the scenario started
	waitKind waitKind // classifies WaitReason
	mounts   bool     // the pod has volumes that can fail to mount, not just its token
	// How long the pod tolerates the unreachable and not-ready taints; tolerateForever if there is no limit.
	Unreachable, NotReady time.Duration

	Created, Scheduled, Ready, Marked, Gone sim.Time
	Ended                                   sim.Time // when the pod reached a terminal phase, as after a kubelet eviction; 0 if it has not
	States                                  []PodMoment
}

// waitKind classifies the not-ready reasons that reports treat specially.
type waitKind int

const (
	waitOther waitKind = iota
	waitUnschedulable
	waitVolume
)

// setWaitReason records why a pod is not ready, according to its status.
func (p *PodLife) setWaitReason(pod *corev1.Pod) {
	p.Waits = WaitsFor(pod)
	for _, c := range pod.Status.Conditions {
		unscheduled := c.Type == corev1.PodScheduled && c.Status != corev1.ConditionTrue
		if unscheduled && c.Reason != corev1.PodReasonSchedulingGated {
			p.waitKind = waitUnschedulable
		}
	}
}

func (p *PodLife) clearWaitReason() {
	p.Waits = ""
	p.waitKind = waitOther
}

// unschedulable reports whether the scheduler has found no node for the pod.
func (p *PodLife) unschedulable() bool { return p.Node == "" && p.waitKind == waitUnschedulable }

// PodStatusChange records a change of a pod's status as seen through the API.
type PodMoment struct {
	T      sim.Time
	Status string // status as kubectl shows it, such as Running or Terminating
	Ready  bool   // the pod is ready and receives traffic
}

// lastStatus returns the pod's most recent status.
func (p *PodLife) last() PodMoment { return p.States[len(p.States)-1] }

// lostAt returns when the pod's controller stopped counting it: when it terminated or was marked for deletion.
func (p *PodLife) lost() sim.Time {
	if p.Ended > 0 {
		return min(p.Ended, p.Marked)
	}
	return p.Marked
}

// Recorder samples a run's true state from the start of the scenario, so that reports can say when pods became ready or
// were removed, which no event records. Call Sample between simulation events; more calls give more precise times.
type Recorder struct {
	world   truth.World
	seen    truth.Changes
	begun   bool
	now     sim.Time
	changes []Change
	latest  map[property]Change
	pods    []*PodLife
	known   map[string]*PodLife // existing pods by namespace/name
	before  *Snapshot
	sharing []truth.Machine // machines that share a virtual IP
	history *history.History
	whole   bool // keep every object version, for viewing earlier times
}

// NewRecorder starts recording a run that has just begun. If keepHistory is set, it keeps every version of each object.
func NewRecorder(run *runner.Run, whole bool) *Recorder {
	w := run.Cluster.World()
	r := &Recorder{world: w, latest: map[property]Change{}, known: map[string]*PodLife{}, before: TakeSnapshot(w),
		whole: whole}
	r.sharing = only(r.before.Machines, func(m truth.Machine) bool {
		return slices.Contains(m.Processes, "keepalived") || slices.Contains(m.Processes, "kube-vip")
	})
	r.history = history.New(w, whole, map[*api.Resource]func(string, api.Object){api.Pods: r.lookAtPod,
		api.Nodes: r.lookAtNode})
	r.Look(run.Start)
	r.complaints()
	for _, p := range r.pods {
		p.Waited = p.Waits
	}
	run.Watch = r.Look
	return r
}

// recordVolumeWaits records which pods are waiting for a volume. Only Event objects carry that information.
func (r *Recorder) complaints() {
	begins := func(p *PodLife) bool { // the pod is starting and has no other wait reason
		return p != nil && p.There() && !p.Running && (p.Waits == "" || p.waitKind == waitVolume) &&
			(p.mounts || r.now.Sub(p.Created) > time.Minute) && r.latest[property{PowerChange, p.Node}].State == MachineUp
	}
	if !slices.ContainsFunc(r.pods, begins) {
		return
	}
	for _, object := range r.world.Objects(api.Events) {
		e := object.(*corev1.Event)
		p := r.known[e.InvolvedObject.Namespace+"/"+e.InvolvedObject.Name]
		if begins(p) && (e.Reason == "FailedMount" || e.Reason == "FailedAttachVolume") {
			p.Waits = "waiting for a volume: " + e.Message
			p.waitKind = waitVolume
		}
	}
}

// Sample records the changes since the previous call.
func (r *Recorder) Look(now sim.Time) {
	changes := r.world.Changes()
	if r.begun && changes.Total == r.seen.Total {
		return
	}
	r.now = now
	fresh := func(i truth.Input) bool { return !r.begun || changes.Of[i] != r.seen.Of[i] }
	if fresh(truth.Power) {
		for _, m := range r.world.Machines() {
			state := MachineDown
			if m.Up {
				state = MachineUp
			}
			r.record(Change{Kind: PowerChange, Name: m.Name, State: state})
		}
	}
	if fresh(truth.Faults) {
		for _, m := range r.before.Machines {
			r.record(Change{Kind: FaultChange, Name: m.Name, Faults: r.world.Inspect(m.Name).Faults})
		}
	}
	if fresh(truth.Machines) {
		for _, m := range r.sharing {
			r.record(Change{Kind: AddressChange, Name: m.Name, Addresses: slices.Clone(r.world.Inspect(m.Name).Addresses)})
		}
	}
	r.history.Look(now, fresh)
	if fresh(truth.APIReadyState) {
		for _, s := range r.world.APIReady() {
			state := APIServerNotReady
			if s.Ready {
				state = APIServerReady
			}
			r.record(Change{Kind: APIServerChange, Name: s.Machine, State: state})
		}
	}
	if fresh(truth.EtcdLeader) {
		etcd := r.world.Etcd()
		var leaders []string
		if etcd.Leader != "" {
			leaders = []string{etcd.Leader}
		}
		r.record(Change{Kind: LeaderChange, Name: "etcd", Leaders: leaders})
		r.record(Change{Kind: LostWritesChange, Name: "etcd", LostWrites: etcd.Forgotten})
	}
	if fresh(truth.LeadersState) {
		for _, component := range lockedComponents {
			r.record(Change{Kind: LeaderChange, Name: component, Leaders: slices.Clone(r.world.Leaders(component))})
		}
	}
	r.seen, r.begun = *changes, true
}

// record appends a change at the current time, unless the value is the same as before. An initial zero value is not
// recorded, except that a component has no leader.
func (r *Recorder) record(c Change) {
	key := property{c.Kind, c.Name}
	previous, known := r.latest[key]
	if c.sameValue(previous) && (known || c.Kind != LeaderChange) {
		return
	}
	c.T = r.now
	r.latest[key] = c
	r.changes = append(r.changes, c)
}

func (r *Recorder) lookAtNode(key string, object api.Object) {
	node, there := object.(*corev1.Node)
	if !there {
		r.record(Change{Kind: NodeChange, Name: key[1:], State: NodeDeleted})
		return
	}
	r.record(Change{Kind: NodeChange, Name: node.Name, State: Readiness(node)})
	cordon := Change{Kind: CordonChange, Name: node.Name}
	if node.Spec.Unschedulable {
		cordon.State = NodeCordoned
	}
	r.record(cordon)
}

func (r *Recorder) lookAtPod(key string, object api.Object) {
	p, now := r.known[key], r.now
	if object == nil {
		if p != nil {
			p.Gone = now
			delete(r.known, key)
		}
		return
	}
	pod := object.(*corev1.Pod)
	if p == nil {
		p = &PodLife{Name: api.EventName(pod), Created: now, Scheduled: never, Ready: never, Marked: never, Gone: never,
			Unreachable: tolerates(pod, corev1.TaintNodeUnreachable), NotReady: tolerates(pod, corev1.TaintNodeNotReady)}
		p.Owner, p.Workload = ownerOf(pod)
		p.mounts = slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.EmptyDir == nil && v.HostPath == nil && v.Projected == nil
		})
		if r.known[key] = p; !ofProbe(p.Name) {
			r.pods = append(r.pods, p)
		}
	}
	ready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	p.Node = pod.Spec.NodeName
	p.Running = slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil
	})
	p.clearWaitReason()
	if !ready {
		p.setWaitReason(pod)
	}
	if r.begun && p.States == nil && ready { // A pod that is ready when first seen must come from an etcd restore.
		r.record(Change{Kind: RestoreChange, Name: p.Name, ResourceVersion: pod.ResourceVersion})
	}
	moment := PodMoment{now, table.PodStatus(pod), ready}
	if len(p.States) == 0 || p.last().Status != moment.Status || p.last().Ready != ready {
		p.States = append(p.States, moment)
	}
	begin(&p.Scheduled, p.Node != "", now)
	begin(&p.Ready, ready, now)
	begin(&p.Marked, pod.DeletionTimestamp != nil, now)
	succeeded := pod.Status.Phase == corev1.PodSucceeded && kind(p.Owner) != "job" // success is the expected end of a Job's pod
	if p.Ended == 0 && (succeeded || pod.Status.Phase == corev1.PodFailed) {
		p.Ended = now
	}
}

// ownerOf returns a pod's controlling owner and its user-facing workload name.
func ownerOf(pod *corev1.Pod) (owner, workload string) {
	by := metav1.GetControllerOf(pod)
	switch {
	case by == nil:
		return "", pod.Name
	case by.Kind == "Node":
		return "node/" + by.Name, by.Name
	}
	version := "-" + pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] // the suffix that a Deployment gives its ReplicaSets
	return strings.ToLower(by.Kind) + "/" + pod.Namespace + "/" + by.Name, strings.TrimSuffix(by.Name, version)
}

// setOnce sets *moment to now the first time that holds is true.
func begin(moment *sim.Time, holds bool, now sim.Time) {
	if holds && *moment == never {
		*moment = now
	}
}

// Fill copies the recorded data into a finished run.
func (r *Recorder) Fill(run *Run) {
	r.complaints()
	run.Before, run.After = r.before, TakeSnapshot(r.world)
	run.Changes, run.Pods = r.changes, r.pods
	if r.whole {
		run.History = r.history
	}
}
