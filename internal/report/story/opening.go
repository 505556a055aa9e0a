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

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Workload is a set of pods under the name that people know, and how many pods there should be.
type Workload struct {
	Name, Namespace string
	Wanted          int
}

// workloads returns the Deployments, StatefulSets and DaemonSets outside kube-system.
func workloads(objects func(*api.Resource) []api.Object) []Workload {
	var all []Workload
	for _, resource := range []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets} {
		for _, object := range objects(resource) {
			if _, _, wanted := PartsOf(object); object.GetNamespace() != "kube-system" {
				all = append(all, Workload{Name: object.GetName(), Namespace: object.GetNamespace(), Wanted: wanted})
			}
		}
	}
	return all
}

// PartsOf returns the selector and the pod template of a workload, and how many pods it should have.
func PartsOf(w api.Object) (*metav1.LabelSelector, *corev1.PodTemplateSpec, int) {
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

// WaitsFor explains why a pod is not up, from its conditions and container states. It returns "" if the pod is up or
// the reason is unknown.
func WaitsFor(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.PodScheduled || c.Status == corev1.ConditionTrue {
			continue
		}
		if c.Reason == corev1.PodReasonSchedulingGated {
			return "held back by scheduling gates"
		}
		short, _, _ := strings.Cut(c.Message, ". ") // the rest is about preemption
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
			return "container " + c.Name + " crashes again and again"
		case "ContainerCreating", "PodInitializing":
		default:
			return "container " + c.Name + " cannot start: " + cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason)
		}
	}
	for _, c := range pod.Status.InitContainerStatuses {
		if c.State.Terminated == nil && !ptr.Deref(c.Started, false) {
			return "init container " + c.Name + " has not ended"
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		switch {
		case c.State.Terminated != nil:
			return fmt.Sprintf("container %s ended with status %d", c.Name, c.State.Terminated.ExitCode)
		case c.State.Running != nil && !c.Ready:
			return "container " + c.Name + " is not ready"
		}
	}
	return ""
}

// Opening describes the cluster at the start of the run, a line for each thing.
func Opening(run *Run) []string {
	if run.Duration == 0 || run.Before == nil { // it did not come up, or nobody has looked
		return nil
	}
	leaders := "etcd led by " + cmp.Or(run.Before.Etcd.Leader, "nobody")
	var active groups[string] // components by machine
	states := run.States()
	for _, component := range lockedComponents {
		if led := states.At(LeaderChange, component, run.Start); !led.LedBy(Unknown) {
			active.add(list(led.Leaders, 3), properName(component))
		}
	}
	for _, g := range active {
		if leaders += ", "; g.key == "" {
			leaders += "no active " + strings.Join(g.names, ", no active ")
		} else {
			leaders += list(g.names, 3) + " on " + g.key
		}
	}
	for _, m := range run.Before.Machines {
		if len(m.Addresses) > 0 && slices.Contains(m.Processes, "kube-apiserver") {
			leaders += ", shared address on " + m.Name
		}
	}
	lines := []string{leaders}
	if run.Dated {
		lines = []string{"all clocks show " + run.Date(0).Format(time.DateTime) + " UTC", leaders}
	}
	if run.Level == "beginner" {
		lines = append(lines, "(etcd stores the cluster's state, the controller manager creates missing pods, the scheduler "+
			"chooses their nodes)")
	}
	all := run.workloads()
	const most = 6
	left := 0
	for i, g := range all {
		if i >= most && len(all) > most+1 && g.up() { // workloads that are not up are always listed
			left++
			continue
		}
		lines = append(lines, run.placement(g))
	}
	if left > 0 {
		lines = append(lines, "and "+Count(left, "more workload"))
	}
	for t := range each(run.Traffic) {
		lines = append(lines, t.Name+": "+Sends(t))
	}
	return lines
}

// workloadPods are the pods of a workload at the start.
type workloadPods struct {
	Workload
	pods, waiting []*PodLife // all, and those that are not ready
}

// of reports whether a pod belongs to a workload.
func (p *PodLife) of(w *Workload) bool {
	return p.Workload == w.Name && namespace(p.Name) == w.Namespace
}

// workloads returns the workloads at the start: those that say how many pods they want, then the others.
func (run *Run) workloads() []*workloadPods {
	var all []*workloadPods
	known := slices.Clone(run.Before.Workloads)
	there := only(run.Pods, func(p *PodLife) bool { return p.Created <= run.Start })
	for _, p := range there {
		if !system(p) && first(known, p.of) == nil {
			known = append(known, Workload{Name: p.Workload, Namespace: namespace(p.Name)})
		}
	}
	for w := range each(known) {
		pods := only(there, func(p *PodLife) bool { return p.of(w) })
		if w.Wanted > 0 || len(pods) > 0 {
			waits := func(p *PodLife) bool { return p.Ready.Sub(run.Start) > time.Second } // less is not worth a word
			all = append(all, &workloadPods{*w, pods, only(pods, waits)})
		}
	}
	return all
}

func (g *workloadPods) up() bool { return len(g.waiting) == 0 && len(g.pods) >= g.Wanted }

// placement says on which nodes the pods of a workload are, and why some are not up: web 4/4 on worker-1..4. If all are
// ready before the first step, it says when: then the reasons do not matter.
func (run *Run) placement(g *workloadPods) string {
	var nodes []string
	for _, p := range g.pods {
		if p.Scheduled <= run.Start && !slices.Contains(nodes, p.Node) {
			nodes = append(nodes, p.Node)
		}
	}
	text := fmt.Sprintf("%s %d/%d%s", g.Name, len(g.pods)-len(g.waiting), max(g.Wanted, len(g.pods)),
		strings.TrimSuffix(" on "+Names(nodes), " on "))
	var waits groups[string]
	last := run.Start
	for _, p := range g.waiting {
		if last = max(last, p.Ready); p.Waited != "" {
			waits.add(p.Waited, "")
		}
	}
	switch after := last.Sub(run.Start); {
	case len(g.pods) < g.Wanted:
		text += run.failure(&g.Workload)
	case after > 0 && len(run.Steps) > 0 && after <= run.Steps[0].T:
		return text + ", ready at " + Clock(after)
	}
	for _, why := range waits {
		text += "; " + Count(why.times, "pod") + ": " + why.key
	}
	return text
}

// failure says why no pods of a workload could be created at the start, "" if that is not known.
func (run *Run) failure(w *Workload) string {
	for _, e := range slices.Backward(run.Trace) {
		if e.Reason == "FailedCreate" && e.T <= run.Start && w.owns(e.Object) {
			return "; no pod can be created: " + e.Message
		}
	}
	return ""
}

// blocked names the webhook that has refused the last pod that a workload tried to create; "": none has.
func (run *Run) blocked(w *Workload) string {
	for _, e := range slices.Backward(run.Trace) {
		if (e.Reason == "FailedCreate" || e.Reason == "SuccessfulCreate") && w.owns(e.Object) {
			if cause := run.event(e.Cause); cause != nil && cause.Reason == "WebhookFails" {
				return "the webhook " + cause.Name + " did not answer"
			}
			break
		}
	}
	return ""
}

// owns reports whether an object that creates pods is the workload, or its ReplicaSet.
func (w *Workload) owns(object string) bool {
	return short(workloadOf(object)) == w.Name && namespace(object) == w.Namespace
}

// workloadOf returns the Deployment that a ReplicaSet is named after. Other objects are their own workloads.
func workloadOf(object string) string {
	name, isSet := strings.CutPrefix(object, "replicaset/")
	if at := strings.LastIndexByte(name, '-'); isSet && at > 0 {
		return "deployment/" + name[:at]
	}
	return object
}

// Snapshot is the cluster at one moment: what the story says of the beginning, and what it compares the end with.
type Snapshot struct {
	Etcd      truth.Etcd
	Machines  []truth.Machine // without their containers
	Workloads []Workload
}

// lockedComponents are those that elect a leader.
var lockedComponents = []string{"kube-controller-manager", "kube-scheduler"}

// components are all that have a leader.
var components = append([]string{"etcd"}, lockedComponents...)

// TakeSnapshot reads the true state of a cluster.
func TakeSnapshot(w truth.World) *Snapshot {
	s := &Snapshot{w.Etcd(), slices.Clone(w.Machines()), workloads(w.Objects)}
	s.Etcd.Members = slices.Clone(s.Etcd.Members)
	for m := range each(s.Machines) {
		inside := w.Inspect(m.Name)
		m.Processes, m.Addresses = inside.Processes, inside.Addresses
	}
	return s
}

// Readiness returns the state of a node according to its Ready condition.
func Readiness(node *corev1.Node) State {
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

// forever is how long a pod tolerates a taint without tolerationSeconds.
const forever = time.Duration(1<<63 - 1)

// tolerates returns for how long a pod stays on a node with that taint.
func tolerates(pod *corev1.Pod, taint string) time.Duration {
	t := api.Tolerating(pod.Spec.Tolerations, &corev1.Taint{Key: taint, Effect: corev1.TaintEffectNoExecute})
	switch {
	case t == nil:
		return 0
	case t.TolerationSeconds == nil:
		return forever
	}
	return time.Duration(*t.TolerationSeconds) * time.Second
}

// kind returns the kind of an object as the trace names it: pod of pod/default/web-1.
func kind(object string) string {
	k, _, _ := strings.Cut(object, "/")
	return k
}

// short returns the last part of an object's name: web-1 of pod/default/web-1.
func short(object string) string { return object[strings.LastIndexByte(object, '/')+1:] }

// namespace returns the middle part of an object's name, "" if there is none.
func namespace(object string) string {
	_, rest, _ := strings.Cut(object, "/")
	return rest[:max(strings.IndexByte(rest, '/'), 0)]
}

// bare reports whether nothing would replace the pod.
func (p *PodLife) bare() bool { return p.Owner == "" }
