package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// controllerIndex finds the controller to which a pod belongs.
type controllerIndex struct {
	clusterState truth.ActualClusterState
	byReplicaSet map[types.UID]string // the name of each ReplicaSet's Deployment, or its own if it has none
}

func newControllerIndex(state truth.ActualClusterState) *controllerIndex {
	return &controllerIndex{clusterState: state, byReplicaSet: map[types.UID]string{}}
}

// controllerOf returns the name of a pod's Deployment, ReplicaSet, ReplicationController, StatefulSet, DaemonSet or Job.
// For a pod without any of these it returns the pod's own name, and for a mirror pod "".
func (c *controllerIndex) controllerOf(pod *corev1.Pod) string {
	owner := ptr.Deref(metav1.GetControllerOfNoCopy(pod), metav1.OwnerReference{})
	switch owner.Kind {
	case "Node":
		return ""
	case "ReplicaSet":
		if c.byReplicaSet[owner.UID] == "" {
			for _, set := range c.clusterState.Objects(api.ReplicaSets) {
				c.byReplicaSet[set.GetUID()] = controllerOfReplicaSet(set)
			}
		}
		return cmp.Or(c.byReplicaSet[owner.UID], workloadName(owner.Kind, pod.Namespace, owner.Name))
	case "ReplicationController", "StatefulSet", "DaemonSet", "Job":
		return workloadName(owner.Kind, pod.Namespace, owner.Name)
	}
	return workloadName("Pod", pod.Namespace, pod.Name)
}

// topControllerOf is like controllerOf, but returns the name of the CronJob for a pod whose Job has one.
func (c *controllerIndex) topControllerOf(pod *corev1.Pod) string {
	name := c.controllerOf(pod)
	for _, job := range c.clusterState.Objects(api.Jobs) {
		if owner := metav1.GetControllerOfNoCopy(job); owner != nil && nameOfObject(job) == name {
			return workloadName(owner.Kind, pod.Namespace, owner.Name)
		}
	}
	return name
}

// controllerOfReplicaSet returns the name of a ReplicaSet's Deployment, or its own name if it has none.
func controllerOfReplicaSet(set api.Object) string {
	if owner := metav1.GetControllerOfNoCopy(set); owner != nil && owner.Kind == "Deployment" {
		return workloadName(owner.Kind, set.GetNamespace(), owner.Name)
	}
	return nameOfObject(set)
}

func nameOfObject(obj api.Object) string {
	return workloadName(api.ResourceOf(obj).GVK.Kind, obj.GetNamespace(), obj.GetName())
}

func listObjects[T api.Object](state truth.ActualClusterState, resource *api.Resource) []T {
	var all []T
	for _, obj := range state.Objects(resource) {
		all = append(all, obj.(T))
	}
	return all
}

// controllerWithPods is a part of a workload (see Workload.Parts): a controller with its pods, or a single standalone pod.
type controllerWithPods struct {
	name     string
	object   api.Object
	replicas int
	template *corev1.PodTemplateSpec
	pods     []*corev1.Pod // excludes terminating pods, except for a standalone pod on a lost node
}

// listControllersWithPods returns the controllers and standalone pods of a cluster, sorted by name. It leaves out Jobs.
func listControllersWithPods(state truth.ActualClusterState, d *dump.Dump) []*controllerWithPods {
	parts := map[string]*controllerWithPods{}
	add := func(obj api.Object, replicas *int32, template *corev1.PodTemplateSpec) {
		name := nameOfObject(obj)
		parts[name] = &controllerWithPods{name: name, object: obj, replicas: int(ptr.Deref(replicas, 1)), template: template}
	}
	for _, deployment := range listObjects[*appsv1.Deployment](state, api.Deployments) {
		add(deployment, deployment.Spec.Replicas, &deployment.Spec.Template)
	}
	for _, set := range listObjects[*appsv1.ReplicaSet](state, api.ReplicaSets) {
		if controllerOfReplicaSet(set) == nameOfObject(set) {
			add(set, set.Spec.Replicas, &set.Spec.Template)
		}
	}
	for _, controller := range listObjects[*corev1.ReplicationController](state, api.ReplicationControllers) {
		add(controller, controller.Spec.Replicas, cmp.Or(controller.Spec.Template, &corev1.PodTemplateSpec{}))
	}
	for _, set := range listObjects[*appsv1.StatefulSet](state, api.StatefulSets) {
		add(set, set.Spec.Replicas, &set.Spec.Template)
	}
	for _, set := range listObjects[*appsv1.DaemonSet](state, api.DaemonSets) {
		add(set, &set.Status.DesiredNumberScheduled, &set.Spec.Template)
	}
	controllers := newControllerIndex(state)
	for _, pod := range listObjects[*corev1.Pod](state, api.Pods) {
		name := controllers.controllerOf(pod)
		if hasKind(name, "pod") {
			add(pod, nil, &corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec})
		}
		// A terminating standalone pod on a lost node still counts: it did not finish, and nothing has replaced it.
		if part := parts[name]; part != nil && (pod.DeletionTimestamp == nil || hasKind(name, "pod") && isOnLostNode(pod, d)) {
			part.pods = append(part.pods, pod)
		}
	}
	return slices.SortedFunc(maps.Values(parts), func(a, b *controllerWithPods) int { return strings.Compare(a.name, b.name) })
}

// workloadCandidate is a workload found in the cluster, together with the decision whether it can be examined.
type workloadCandidate struct {
	Workload
	parts                []*controllerWithPods
	owningCustomResource string // the name of the custom resource that is the workload's top-level owner; "" if there is none
	whyNotExamined       string // why the workload's availability cannot or need not be measured; "" if it is measured
	needNotStayAvailable bool   // true if the workload is not examined because it need not stay available, as when it is scaled to zero
}

func (c *workloadCandidate) namespace() string { return c.parts[0].object.GetNamespace() }

func (c *workloadCandidate) pods() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, part := range c.parts {
		pods = append(pods, part.pods...)
	}
	return pods
}

// groupIntoWorkloads groups controllers and standalone pods into workloads. They form one workload if they have the same custom resource as
// their top owner and the same serviceFingerprint, or if they are ReplicaSets of a Deployment that the dump lacks. Any other one is a
// workload of its own. d may be nil. The result is sorted by name.
func groupIntoWorkloads(parts []*controllerWithPods, d *dump.Dump) []*workloadCandidate {
	var all []*workloadCandidate
	byService := map[string]*workloadCandidate{}
	for _, part := range parts {
		operator := operatorOf(part, d)
		service := part.name
		if operator != "" && !hasKind(part.name, "daemonset") {
			service = operator + " " + serviceFingerprint(part)
		} else if d != nil && hasKind(part.name, "replicaset") && len(part.pods) > 0 {
			if kind, name := d.TopOwner(part.pods[0]); kind == "Deployment" {
				service = "replicasets of " + workloadName(kind, part.object.GetNamespace(), name)
			}
		}
		c := byService[service]
		if c == nil {
			c = &workloadCandidate{Name: part.name, Needs: []Dependency{}, owningCustomResource: operator}
			byService[service] = c
			all = append(all, c)
		}
		c.parts = append(c.parts, part)
		c.Parts = append(c.Parts, part.name)
		c.Replicas += part.replicas
	}
	renameOperatorWorkloads(all)
	slices.SortFunc(all, func(a, b *workloadCandidate) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// operatorOf returns the name of the custom resource that is the top-level owner of the given controller's pods, or "" if there is none.
func operatorOf(part *controllerWithPods, d *dump.Dump) string {
	if len(part.pods) == 0 {
		return ""
	}
	pod := part.pods[0]
	owner := ptr.Deref(metav1.GetControllerOfNoCopy(part.object), metav1.OwnerReference{})
	if d != nil {
		owner.Kind, owner.Name = d.TopOwner(pod)
	}
	builtIn := []string{"", "Pod", "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet"}
	if slices.Contains(builtIn, owner.Kind) {
		return ""
	}
	return workloadName(owner.Kind, pod.Namespace, owner.Name)
}

// serviceFingerprint returns a string that is equal for controllers or standalone pods whose pods are interchangeable. A heuristic:
// such pods run the same programs, in any version, and agree in the labels that describe their purpose.
func serviceFingerprint(part *controllerWithPods) string {
	var words []string
	for _, container := range part.template.Spec.Containers {
		program := ""
		if len(container.Command) > 0 {
			program = container.Command[0]
		}
		words = append(words, container.Name, imageWithoutVersion(container.Image), program)
	}
	for _, key := range slices.Sorted(maps.Keys(part.template.Labels)) {
		if value := part.template.Labels[key]; isPurposeLabel(key, value, hasKind(part.name, "pod")) {
			words = append(words, key+"="+value)
		}
	}
	return strings.Join(words, " ")
}

// isPurposeLabel reports whether a label says what a pod is for. Operators also label running pods with their present
// state, as in role=primary, so fewer labels count on a pod than in a template.
func isPurposeLabel(key, value string, onPod bool) bool {
	name := strings.ToLower(key[strings.LastIndex(key, "/")+1:])
	isFlag := value == "true" || value == "false"
	isRole := strings.Contains(name, "role")
	switch {
	case key == "app.kubernetes.io/name" || name == "app" || name == "replset":
		return true
	case strings.Contains(name, "component") || strings.Contains(name, "shard"):
		return true
	case onPod:
		return isRole && isFlag
	}
	return isRole || isFlag
}

// imageWithoutVersion removes the tag and the digest from an image's name.
func imageWithoutVersion(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if colon := strings.LastIndex(image, ":"); colon > strings.LastIndex(image, "/") {
		return image[:colon]
	}
	return image
}

// renameOperatorWorkloads names each operator-managed workload after its custom resource, unless the workload is a single Deployment,
// StatefulSet or DaemonSet. If the resource has several workloads, the first container's name tells them apart, as in
// kafka/data/events:zookeeper.
func renameOperatorWorkloads(all []*workloadCandidate) {
	services := map[string]int{}
	for _, c := range all {
		services[c.owningCustomResource]++
	}
	uses := map[string]int{}
	for _, c := range all {
		if c.owningCustomResource == "" || len(c.parts) == 1 && hasKind(c.Name, "deployment", "statefulset", "daemonset") {
			continue
		}
		c.Name = c.owningCustomResource
		if containers := c.parts[0].template.Spec.Containers; services[c.owningCustomResource] > 1 && len(containers) > 0 {
			c.Name += ":" + containers[0].Name
		}
		uses[c.Name]++
		if n := uses[c.Name]; n > 1 {
			c.Name += fmt.Sprintf("-%d", n)
		}
	}
}
