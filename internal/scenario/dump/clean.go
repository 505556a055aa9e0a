package dump

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api"
	"ksim/sim/api/defaults"
	apivalidation "ksim/sim/api/validation"
)

// stripRuntimeState removes state that is specific to the real machines.
func (d *Dump) stripRuntimeState(notes *caveatSet) {
	d.readySince = map[types.UID]time.Time{}
	d.newestRevisions = d.objectStore.newestRevisionsByOwner()
	d.podsByOwner = map[types.UID][]*corev1.Pod{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && !isTerminated(pod) {
			d.podsByOwner[owner.UID] = append(d.podsByOwner[owner.UID], pod)
		}
	}
	for _, obj := range d.objectStore.all {
		switch o := obj.(type) {
		case *corev1.Node:
			d.cleanNode(o, notes)
		case *corev1.Pod:
			d.cleanPod(o, notes)
		case *batchv1.CronJob:
			d.skipPastSchedules(o, notes)
		case *batchv1.Job:
			if o.Spec.ActiveDeadlineSeconds != nil && o.Status.Active > 0 {
				o.Status.StartTime = d.resumedTimerStart(o.Status.StartTime)
			}
		case *policyv1.PodDisruptionBudget:
			d.shiftDisruptedPods(o)
		case *corev1.Secret:
			cleanSecret(o)
		case *appsv1.DaemonSet:
			d.rewriteRevisionHashes(o)
		case *appsv1.StatefulSet:
			d.rewriteRevisionHashes(o)
			d.noteMissingOldRevision(o, notes)
		default:
			notes.addUnmodeledKind(api.ResourceOf(obj), obj)
		}
	}
	d.noteZonesInSeveralRegions(notes)
}

// noteZonesInSeveralRegions records the zones whose nodes disagree about their region, for example because some lack that label.
func (d *Dump) noteZonesInSeveralRegions(notes *caveatSet) {
	regionByZone := map[string]string{}
	for _, node := range objectsOfType[*corev1.Node](d.objectStore) {
		zone := api.ZoneOfNode(node)
		if region, isKnown := regionByZone[zone.Zone]; isKnown && region != zone.Region && zone.Zone != "" {
			notes.assume("zones whose nodes differ in their region label (%s) are lost as a whole. Kubernetes counts each region's part as "+
				"a zone of its own when it limits evictions; the report calls every part by the zone's name", zone.Zone)
		}
		regionByZone[zone.Zone] = zone.Region
	}
}

// isInvalidWorkload applies defaults to an object and reports whether it is a workload or autoscaler that its controller could
// not process, because of a missing required field, an invalid selector or metric, or a negative number. Other
// validation errors are tolerated, since rules have become stricter over time and real clusters may violate them.
// Incomplete objects of other kinds are harmless.
func (d *Dump) isInvalidWorkload(obj api.Object) bool {
	defaults.Set(obj)
	resource := api.ResourceOf(obj)
	if !slices.Contains([]*api.Resource{api.Deployments, api.ReplicaSets, api.ReplicationControllers, api.StatefulSets,
		api.DaemonSets, api.Jobs, api.CronJobs, api.HorizontalPodAutoscalers}, resource) {
		return false
	}
	for _, e := range api.ValidateStored(resource, obj) {
		// Tolerate this error: a Job without a UID in the dump gets a synthetic one, which its labels do not match.
		if strings.HasSuffix(e.Detail, "not auto-generated") {
			continue
		}
		if e.Detail == apivalidation.TooManyPodsMessage {
			d.OmittedObjectNotes = append(d.OmittedObjectNotes, fmt.Sprintf("%q is left out: %v", api.TraceObjectName(obj), e))
			d.recordOmittedWorkload(obj, e.Error())
			return true
		}
		if e.Type == field.ErrorTypeRequired || strings.Contains(e.Field+e.Detail, "selector") ||
			e.Detail == validation.IsNegativeErrorMsg || strings.HasPrefix(e.Field, "spec.metrics") {
			d.OmittedObjectNotes = append(d.OmittedObjectNotes, fmt.Sprintf("%q is left out, because API servers would refuse it: %v",
				api.TraceObjectName(obj), e))
			d.recordOmittedWorkload(obj, "API servers would refuse it: "+e.Error())
			return true
		}
	}
	return false
}

// noteInvalidValues records a caveat for each unsupported enum value and each invalid PodDisruptionBudget spec. Such a value is
// either newer than ksim or handwritten. Defaults must already have been applied to the objects.
func (d *Dump) noteInvalidValues(notes *caveatSet, parallelFor func(n int, do func(i int))) {
	objects := d.objectStore.all
	invalid := make([]field.ErrorList, len(objects))
	parallelFor(len(objects), func(i int) {
		resource := api.ResourceOf(objects[i])
		invalid[i] = slices.DeleteFunc(api.ValidateStored(resource, objects[i]), func(e *field.Error) bool {
			isUnknownValue := e.Type == field.ErrorTypeNotSupported && fmt.Sprint(e.BadValue) != ""
			isInvalidBudget := resource == api.PodDisruptionBudgets && strings.HasPrefix(e.Field, "spec")
			return !isUnknownValue && !isInvalidBudget
		})
	})
	for i, errs := range invalid {
		for _, e := range errs {
			what := listIndexPattern.ReplaceAllString(e.Field, "[]") + ": " + e.Detail
			if e.Type == field.ErrorTypeNotSupported {
				what = listIndexPattern.ReplaceAllString(e.Field, "[]") + ": " + e.ErrorBody()
			}
			notes.add(api.ResourceOf(objects[i]).GVK.Kind+" (%s) may behave differently, because the simulated API servers would refuse "+
				strings.ReplaceAll(what, "%", "%%"), api.KeyOf(objects[i]).String())
		}
	}
}

// recordOmittedWorkload adds an object to OmittedWorkloads, unless it is an autoscaler or part of another workload.
func (d *Dump) recordOmittedWorkload(obj api.Object, why string) {
	if api.ResourceOf(obj) != api.HorizontalPodAutoscalers && managerOf(obj).Kind != "Deployment" {
		d.OmittedWorkloads = append(d.OmittedWorkloads, OmittedWorkload{Name: api.TraceObjectName(obj), Why: why})
	}
}

// kubeadmConfigMaps lists the ConfigMaps that refer to the real cluster's machines and so must not be copied.
var kubeadmConfigMaps = []string{"kubeadm-config", "kubelet-config", "cluster-info", "extension-apiserver-authentication"}

// isRecreatedByCluster reports whether an object is runtime state that the simulated cluster recreates: Leases, Events,
// kubeadm's ConfigMaps and mirror pods.
func isRecreatedByCluster(obj api.Object, notes *caveatSet) bool {
	switch resource := api.ResourceOf(obj); resource {
	case api.Leases, api.Events:
		return true
	case api.ConfigMaps:
		return slices.ContainsFunc(kubeadmConfigMaps, func(name string) bool {
			return obj.GetName() == name || name == "kubelet-config" && strings.HasPrefix(obj.GetName(), "kubelet-config-1.")
		}) && strings.HasPrefix(obj.GetNamespace(), "kube-")
	case api.Pods:
		pod := obj.(*corev1.Pod)
		if !isStaticPod(pod) {
			return false
		}
		program := staticPodProgram(pod)
		if !slices.ContainsFunc(standardStaticPods, func(known string) bool { return podNameMatchesProgram(pod, program, known) }) {
			notes.add("static pods (%s) do not run in the copy", program)
		}
		return true
	}
	return false
}

// standardStaticPods lists the static pods for which the simulated cluster has its own counterpart.
var standardStaticPods = []string{etcd, apiServer, controllerManager, scheduler, "kube-proxy", "cloud-controller-manager",
	"kube-vip", "keepalived", "haproxy", "nginx-proxy"}

// cleanNode removes the runtime state of a Node, which its simulated kubelet reports again, and keeps what
// administrators configured.
func (d *Dump) cleanNode(node *corev1.Node, notes *caveatSet) {
	node.Spec.PodCIDR, node.Spec.PodCIDRs = "", nil
	node.Status.VolumesAttached = nil
	node.Status.VolumesInUse = nil
	node.Status.NodeInfo.BootID = ""
	if node.Spec.Unschedulable {
		d.cordonedNodes = append(d.cordonedNodes, node.Name)
	}
	takesPods := readyStatus(node) == corev1.ConditionTrue && !node.Spec.Unschedulable
	for _, taint := range node.Spec.Taints {
		if takesPods && isConditionTaint(taint) {
			notes.add("nodes with the taint "+taint.Key+" (%s) are healthy in the copy, and take new pods", node.Name)
		}
	}
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, isConditionTaint)
	switch {
	case d.lostNodes[node.Name]:
		for _, effect := range []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectNoExecute} {
			node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: effect})
		}
		notes.assume("nodes that have stopped reporting (%s) are already lost: their machines are off from the start, and their pods "+
			"begin the wait for eviction anew when the copy is built, which can be minutes before 0:00", node.Name)
	case readyStatus(node) != corev1.ConditionTrue:
		node.Spec.Unschedulable = true
		notes.add("nodes that are not Ready in the real cluster (%s) are Ready in the copy, but cordoned: they keep "+
			"their pods and take no new ones. They do not count toward unhealthy-zone-threshold, so a real loss in their zone may "+
			"stop evictions when the copy does not, or the reverse", node.Name)
		if slices.Contains(d.layout.etcdMembers, node.Name) {
			notes.assume("the etcd members on nodes that are not Ready (%s) still work. If they do not, the quorum is lost sooner", node.Name)
		}
	}
}

// isConditionTaint reports whether Kubernetes itself sets and removes a taint, according to the state of the node.
func isConditionTaint(taint corev1.Taint) bool {
	switch taint.Key {
	case corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeMemoryPressure, corev1.TaintNodeDiskPressure,
		corev1.TaintNodePIDPressure, corev1.TaintNodeNetworkUnavailable, "node.cloudprovider.kubernetes.io/uninitialized":
		return true
	}
	return false
}

// readyStatus returns the status of a node's Ready condition. A node without that condition counts as Ready.
func readyStatus(node *corev1.Node) corev1.ConditionStatus {
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c.Status
		}
	}
	return corev1.ConditionTrue
}

// isNodeNotReady reports whether the files contain the named Node and show that it is not Ready.
func (d *Dump) isNodeNotReady(name string) bool {
	node, ok := d.objectStore.find(api.Nodes, "", name).(*corev1.Node)
	return ok && readyStatus(node) != corev1.ConditionTrue
}

// stuckDeletionThreshold is how long a pod may outlive its grace period before it counts as stuck. A heuristic: a kubelet needs seconds.
const stuckDeletionThreshold = 5 * time.Minute

// longestIgnoredGracePeriod is how long a Terminating pod may keep running without affecting the results. Simulated machine failures begin
// only after that time.
const longestIgnoredGracePeriod = time.Minute

// remainingGracePeriod returns how long a pod may still take to stop, or 0 if it is not Terminating.
func (d *Dump) remainingGracePeriod(pod *corev1.Pod) time.Duration {
	if pod.DeletionTimestamp == nil {
		return 0
	}
	remaining := pod.DeletionTimestamp.Sub(d.takenAt)
	if seconds := pod.DeletionGracePeriodSeconds; seconds != nil { // Cap the result, because takenAt is an estimate and may be minutes too early.
		remaining = min(remaining, time.Duration(*seconds)*time.Second)
	}
	return max(remaining, 0)
}

// cleanPod resets the status of a scheduled pod so that it starts again on its node. Terminated pods are left
// unchanged.
func (d *Dump) cleanPod(pod *corev1.Pod, notes *caveatSet) {
	status := &pod.Status
	if isTerminated(pod) || pod.Spec.NodeName == "" {
		return
	}
	if d.lostNodes[pod.Spec.NodeName] {
		markOnLostNode(pod)
		return
	}
	name := pod.Namespace + "/" + pod.Name
	switch ready := podCondition(pod, corev1.PodReady); {
	case ready != nil && ready.Status == corev1.ConditionTrue:
		d.readyPods[pod.UID] = true
		if !ready.LastTransitionTime.IsZero() {
			d.readySince[pod.UID] = d.resumedTimerStart(&ready.LastTransitionTime).Time
		}
	case pod.DeletionTimestamp != nil:
	case !d.preservePodFailure(pod):
		notes.assume("pods that are not Ready yet and show no error (%s) are starting, and become Ready in the copy", name)
	}
	isOverdue := pod.DeletionTimestamp != nil && d.takenAt.Sub(pod.DeletionTimestamp.Time) > stuckDeletionThreshold
	if isOverdue && api.ForeignFinalizer(pod.Finalizers) == "" {
		notes.add("pods that are stuck Terminating (%s) disappear in the copy, and are replaced. In the real cluster, they hold up "+
			"the drain of their node, and their PDBs may allow no eviction", name)
	}
	if d.remainingGracePeriod(pod) > longestIgnoredGracePeriod {
		notes.add("Terminating pods with a long grace period (%s) stop at once in the copy. In the real cluster, they may keep "+
			"their resources and hold up the drain of their node until that period ends", name)
	}
	if finalizer := api.ForeignFinalizer(pod.Finalizers); finalizer != "" && managerOf(pod).Kind != "DaemonSet" {
		notes.add("nothing in the copy removes the finalizer "+strings.ReplaceAll(finalizer, "%", "%%")+
			", so a deleted pod (%s) stays Terminating and a drain does not end", name)
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "Job" {
		notes.add("running Jobs (%s) end within seconds in the copy, unless ksim can simulate their commands. Their "+
			"resources then count as free", pod.Namespace+"/"+owner.Name)
	}
	*status = corev1.PodStatus{Phase: corev1.PodPending, QOSClass: status.QOSClass, StartTime: d.resumedTimerStart(status.StartTime),
		Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: pod.CreationTimestamp}}}
	// The controllers that satisfy readiness gates, such as those of cloud load balancers, are not simulated, so their
	// conditions are set here.
	for _, gate := range pod.Spec.ReadinessGates {
		if gate.ConditionType != failingReadinessGate {
			status.Conditions = append(status.Conditions, corev1.PodCondition{Type: gate.ConditionType, Status: corev1.ConditionTrue})
		}
	}
}

func isTerminated(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// cleanSecret erases a Secret's values but keeps its keys, which pods may refer to.
func cleanSecret(secret *corev1.Secret) {
	for key := range secret.Data { // any order: every value is erased
		secret.Data[key] = []byte{}
	}
	secret.StringData = nil
	delete(secret.Annotations, corev1.LastAppliedConfigAnnotation)
}
