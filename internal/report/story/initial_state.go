package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Workload identifies a set of pods by its user-facing name, and holds the desired number of pods.
type Workload struct {
	Kind            string // in lower case, such as "deployment"
	Name, Namespace string
	Wanted          int
}

// traceName returns the workload's name in the event trace, such as deployment/default/web.
func (w *Workload) traceName() string { return w.Kind + "/" + w.Namespace + "/" + w.Name }

// listWorkloads returns the user's Deployments, StatefulSets and DaemonSets. Those in kube-system come last, so that the many add-ons
// in a dump do not push the applications out of a shortened list.
func listWorkloads(objects func(*api.Resource) []api.Object) []Workload {
	var applications, inKubeSystem []Workload
	for _, resource := range []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets} {
		for _, object := range objects(resource) {
			_, _, wanted := WorkloadSpec(object)
			w := Workload{Kind: resource.Singular, Name: object.GetName(), Namespace: object.GetNamespace(), Wanted: wanted}
			if w.Namespace != metav1.NamespaceSystem {
				applications = append(applications, w)
			} else if !api.IsKubeadmWorkload(w.traceName()) {
				inKubeSystem = append(inKubeSystem, w)
			}
		}
	}
	return append(applications, inKubeSystem...)
}

// WorkloadSpec returns a workload's selector, pod template and desired number of pods.
func WorkloadSpec(w api.Object) (*metav1.LabelSelector, *corev1.PodTemplateSpec, int) {
	switch o := w.(type) {
	case *appsv1.Deployment:
		return o.Spec.Selector, &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *appsv1.StatefulSet:
		return o.Spec.Selector, &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *appsv1.ReplicaSet:
		return o.Spec.Selector, &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	}
	set := w.(*appsv1.DaemonSet)
	return set.Spec.Selector, &set.Spec.Template, int(set.Status.DesiredNumberScheduled)
}

// NotReadyReason explains why a pod is not ready, based on its conditions and container states. It returns "" if the
// pod is ready or the reason is unknown.
func NotReadyReason(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.PodScheduled || c.Status == corev1.ConditionTrue {
			continue
		}
		if c.Reason == corev1.PodReasonSchedulingGated {
			return "held back by scheduling gates"
		}
		short, _, _ := strings.Cut(c.Message, ". ") // the rest of the message is about preemption
		return "cannot be scheduled: " + strings.TrimSuffix(short, ".")
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.State.Waiting == nil {
			continue
		}
		switch c.State.Waiting.Reason {
		case "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull":
			return "the image " + c.Image + " cannot be pulled"
		case "CrashLoopBackOff":
			return "container " + c.Name + " keeps crashing"
		case "ContainerCreating", "PodInitializing":
		default:
			return "container " + c.Name + " cannot start: " + cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason)
		}
	}
	for _, c := range pod.Status.InitContainerStatuses {
		spec := api.FindContainer(&pod.Spec, c.Name)
		isStartedSidecar := spec != nil && api.IsSidecar(spec) && ptr.Deref(c.Started, false)
		if c.State.Running != nil && !isStartedSidecar {
			return "init container " + c.Name + " has not finished"
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		switch {
		case c.State.Terminated != nil:
			return fmt.Sprintf("container %s exited with status %d", c.Name, c.State.Terminated.ExitCode)
		case c.State.Running != nil && !c.Ready:
			return "container " + c.Name + " is not ready"
		}
	}
	return ""
}

// DescribeInitialState describes the cluster at the start of the run, one line per item.
func DescribeInitialState(run *RunRecord) []string {
	return describeInitialState(run, run.Level == "beginner")
}

// SummarizeInitialState is like DescribeInitialState, but never includes the explanation for beginners.
func SummarizeInitialState(run *RunRecord) []string { return describeInitialState(run, false) }

func describeInitialState(run *RunRecord, explainComponents bool) []string {
	if run.Duration == 0 || run.Before == nil { // The cluster never became ready, or its state was not recorded.
		return nil
	}
	leaders := "no etcd leader"
	if run.Before.Etcd.Leader != "" {
		leaders = "etcd leader on " + run.Before.Etcd.Leader
	}
	var active namesByKey[string] // active components, grouped by machine
	states := run.IndexStates()
	for _, component := range leaderElectedComponents {
		if leader := states.At(LeaderChange, component, run.Start); !leader.IsSoleLeader(RedactedLeaderName) {
			active.add(joinTruncatedList(leader.Leaders, 3), displayName(component))
		}
	}
	for _, g := range active {
		leaders += ", "
		if g.key == "" {
			leaders += "no active " + strings.Join(g.names, ", no active ")
		} else {
			leaders += joinTruncatedList(g.names, 3) + " on " + g.key
		}
	}
	for _, m := range run.Before.Machines {
		if len(m.Addresses) > 0 && slices.Contains(m.Processes, "kube-apiserver") {
			leaders += ", virtual IP on " + m.Name
		}
	}
	lines := []string{leaders}
	if run.HasStartDate {
		lines = []string{"all clocks show " + run.WallClockAt(0).Format(time.DateTime) + " UTC", leaders}
	}
	if explainComponents {
		lines = append(lines, "(etcd stores the cluster's state, the controller manager creates missing pods, the scheduler "+
			"chooses their nodes)")
	}
	all := run.initialWorkloads()
	const most = 6
	const mostNotReady = 12 // Up to this many not-ready workloads are listed, even beyond the usual limit on the list's length.
	left, notReady := 0, 0
	for i, g := range all {
		if !g.isReady() {
			notReady++
		}
		if i >= most && len(all) > most+1 && (g.isReady() || notReady > mostNotReady) {
			left++
			continue
		}
		lines = append(lines, run.describePlacement(g))
	}
	if notReady > mostNotReady {
		lines = append(lines, fmt.Sprintf("and %s, of which %d not ready", FormatCountWithNoun(left, "more workload"), notReady-mostNotReady))
	} else if left > 0 {
		lines = append(lines, "and "+FormatCountWithNoun(left, "more workload"))
	}
	for t := range elementPointers(run.Traffic) {
		lines = append(lines, t.Name+": "+DescribeProbe(t))
	}
	return lines
}

// workloadPods holds the pods of a workload at the start of the run.
type workloadPods struct {
	Workload
	label              string          // the name that reports use
	pods, notReadyPods []*PodLifecycle // all pods, and those that are not ready
}

// initialWorkloads returns the workloads at the start of the run: first those with a desired pod count, then the
// others.
func (run *RunRecord) initialWorkloads() []*workloadPods {
	var all []*workloadPods
	known := slices.Clone(run.Before.Workloads)
	isKnown := map[string]bool{}
	for _, w := range known {
		isKnown[w.traceName()] = true
	}
	isThere := func(p *PodLifecycle) bool {
		// A dump of a real cluster often contains evicted or Terminating pods that their controller has already replaced.
		isLeftover := objectKind(p.Owner) == "replicaset" && p.becameInactiveAt() <= run.Start
		return p.CreatedAt <= run.Start && !isLeftover
	}
	for _, p := range filter(run.Pods, isThere) {
		if key := p.workloadObject(); !p.IsSystemPod() && objectKind(p.Owner) != "node" && !isKnown[key] {
			isKnown[key] = true
			known = append(known, Workload{Kind: objectKind(key), Name: p.Workload, Namespace: objectNamespace(p.Name)})
		}
	}
	waits := func(p *PodLifecycle) bool { // A pod that becomes ready within the first second is not reported as waiting.
		return p.ReadyAt.Sub(run.Start) > time.Second && !p.hadCompletedAt(run.Start)
	}
	states := run.IndexStates()
	for w := range elementPointers(known) {
		pods := filter(states.podsOf(w), isThere)
		if w.Wanted > 0 || len(pods) > 0 {
			all = append(all, &workloadPods{*w, states.workloadLabel(w.traceName()), pods, filter(pods, waits)})
		}
	}
	for _, p := range filter(run.Pods, isThere) {
		if !p.IsSystemPod() && objectKind(p.Owner) == "node" { // A user's static pod is listed under its own name.
			pods := []*PodLifecycle{p}
			all = append(all, &workloadPods{label: states.ObjectLabel(p.Name), pods: pods, notReadyPods: filter(pods, waits)})
		}
	}
	return all
}

// hadCompletedAt reports whether the pod had ended successfully by the given time.
func (p *PodLifecycle) hadCompletedAt(t sim.Time) bool {
	for _, status := range slices.Backward(p.StatusChanges) {
		if status.Time <= t {
			// A container that exits with status 0 also shows as Completed until it is restarted.
			return status.Status == "Completed" && (p.finishedAt != 0 || objectKind(p.Owner) == "job")
		}
	}
	return false
}

func (p *workloadPods) isReady() bool { return len(p.notReadyPods) == 0 && len(p.pods) >= p.Wanted }

// losesReadinessBy reports whether a pod that was not ready at the start has become ready and then not ready again by the time t, as in a
// crash loop. A pod that finishes does not count.
func (p *workloadPods) losesReadinessBy(t sim.Time) bool {
	return slices.ContainsFunc(p.notReadyPods, func(pod *PodLifecycle) bool {
		if pod.hadCompletedAt(t) {
			return false
		}
		return slices.ContainsFunc(pod.StatusChanges, func(c PodStatusChange) bool { return !c.Ready && pod.ReadyAt < c.Time && c.Time < t })
	})
}

// describePlacement says which nodes a workload's pods run on and why some are not ready, as in "web 4/4 on
// worker-1..4". If all become ready before the first step and stay ready, it gives that time instead of the reasons.
func (run *RunRecord) describePlacement(g *workloadPods) string {
	var nodes []string
	for _, p := range g.pods {
		if p.ScheduledAt <= run.Start {
			nodes = append(nodes, p.Node)
		}
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	text := fmt.Sprintf("%s %d/%d", g.label, len(g.pods)-len(g.notReadyPods), max(g.Wanted, len(g.pods)))
	if completed := filter(g.pods, func(p *PodLifecycle) bool { return p.hadCompletedAt(run.Start) }); len(completed) > 0 {
		text += " completed"
		if len(completed) < len(g.pods) {
			text = fmt.Sprintf("%s %d/%d and %d completed", g.label, len(g.pods)-len(g.notReadyPods)-len(completed),
				len(g.pods)-len(completed), len(completed))
		}
	}
	if len(nodes) > 0 {
		text += " on " + JoinNames(nodes)
	}
	var waits namesByKey[string]
	last := run.Start
	for _, p := range g.notReadyPods {
		last = max(last, p.ReadyAt)
		if p.InitialWaitReason != "" {
			waits.add(p.InitialWaitReason, "")
		}
	}
	switch after := last.Sub(run.Start); {
	case len(g.pods) < g.Wanted:
		text += run.podCreationFailure(&g.Workload)
	case after > 0 && len(run.Steps) > 0 && after <= run.Steps[0].T && !g.losesReadinessBy(run.Start.Add(run.Steps[0].T)):
		return text + ", ready at " + FormatClock(after)
	}
	for _, why := range waits {
		text += "; " + FormatCountWithNoun(why.count, "pod") + ": " + why.key
	}
	return text
}

// podCreationFailure returns why a workload's pods could not be created at the start, or "" if that is unknown.
func (run *RunRecord) podCreationFailure(w *Workload) string {
	states := run.IndexStates()
	for _, e := range slices.Backward(run.Trace) {
		isAttempt := e.Reason == "FailedCreate" || e.Reason == "SuccessfulCreate"
		if !isAttempt || e.T > run.Start || states.workloadOf(e.Object) != w.traceName() {
			continue
		}
		if e.Reason == "SuccessfulCreate" { // Any earlier failure is over.
			return ""
		}
		return "; no pod can be created: " + e.Message
	}
	return ""
}

// blockingWebhooks describes, for each workload, the webhook failure that blocked its latest pod creation, if there was one.
func (s *StateIndex) blockingWebhooks() map[string]string {
	failures := map[string]string{}
	for e := range elementPointers(s.run.Trace) {
		if e.Reason != "FailedCreate" && e.Reason != "SuccessfulCreate" {
			continue
		}
		key := s.workloadOf(e.Object)
		delete(failures, key)
		if cause := s.run.EventByID(e.Cause); cause != nil && cause.Reason == "WebhookFails" {
			failures[key] = "the webhook " + cause.Name + " did not respond"
		}
	}
	return failures
}

// Snapshot is the cluster state at one moment. Reports use one for the start of a run and one for the end.
type Snapshot struct {
	Etcd      truth.Etcd
	Machines  []truth.Machine // container state is not included
	Workloads []Workload

	jobsLackingPods map[string]bool // the Jobs whose controller still has to create pods, by their names in the trace
}

// leaderElectedComponents lists the Kubernetes components that use leader election.
var leaderElectedComponents = []string{"kube-controller-manager", "kube-scheduler"}

// componentsWithLeader lists etcd and the leader-elected components.
var componentsWithLeader = append([]string{"etcd"}, leaderElectedComponents...)

// TakeSnapshot captures the true state of a cluster.
func TakeSnapshot(w truth.ActualClusterState) *Snapshot {
	s := &Snapshot{w.Etcd(), slices.Clone(w.Machines()), listWorkloads(w.Objects), findJobsLackingPods(w.Objects)}
	s.Etcd.Members = slices.Clone(s.Etcd.Members)
	for m := range elementPointers(s.Machines) {
		inside := w.InspectMachine(m.Name)
		m.Processes, m.Addresses = inside.Processes, inside.Addresses
	}
	return s
}

// NodeReadyState returns the state of a node according to its Ready condition.
func NodeReadyState(node *corev1.Node) State {
	for _, c := range node.Status.Conditions {
		if c.Type != corev1.NodeReady {
			continue
		}
		switch c.Status {
		case corev1.ConditionTrue:
			return NodeReady
		case corev1.ConditionFalse:
			return NodeNotReady
		}
	}
	return NodeUnknown
}

// objectKind returns the kind in a trace object name: "pod" for pod/default/web-1.
func objectKind(object string) string {
	k, _, _ := strings.Cut(object, "/")
	return k
}

// objectBaseName returns the last element of a trace object name: "web-1" for pod/default/web-1.
func objectBaseName(object string) string { return object[strings.LastIndexByte(object, '/')+1:] }

// objectNamespace returns the namespace in a trace object name, or "" if there is none.
func objectNamespace(object string) string {
	_, rest, _ := strings.Cut(object, "/")
	return rest[:max(strings.IndexByte(rest, '/'), 0)]
}

// hasNoController reports whether the pod has no controller to replace it.
func (p *PodLifecycle) hasNoController() bool { return p.Owner == "" }
