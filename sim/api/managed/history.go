package managed

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim/api"
)

// writeHistory holds the recorded writes from which the managedFields of an untracked object are computed.
type writeHistory struct {
	writes               []recordedWrite
	managedFieldsCleared bool // a write has explicitly cleared the object's managedFields
}

// recordedWrite is a write whose effect on managedFields has not been computed yet, together with the object it stored.
type recordedWrite struct {
	*Write
	stored api.Object
}

// maxRecordedWrites limits the history of one object. Beyond the limit, only the first write and the most recent ones are kept. A
// heuristic: only a client in a loop writes an object this often.
const maxRecordedWrites = 100

// RecordWrite adds a write to the history of an untracked object. It retains w and its objects.
func (o *OwnershipTracker) RecordWrite(w *Write, stored api.Object) {
	h := o.histories[stored.GetUID()]
	if h == nil {
		h = &writeHistory{}
		o.histories[stored.GetUID()] = h
	}
	h.writes = slices.DeleteFunc(h.writes, func(n recordedWrite) bool { // drop the writes that an etcd restore has undone
		return w.Old != nil && api.EtcdRevisionOf(n.stored) > api.EtcdRevisionOf(w.Old)
	})
	h.writes = append(h.writes, recordedWrite{w, stored})
	if len(h.writes) > maxRecordedWrites {
		h.writes = slices.Delete(h.writes, 1, 2)
	}
}

// RecordFieldsCleared records that a write has removed all of an object's managedFields. They stay empty until the next server-side
// apply.
func (o *OwnershipTracker) RecordFieldsCleared(obj api.Object) {
	o.histories[obj.GetUID()] = &writeHistory{managedFieldsCleared: true}
}

// Forget discards the history of a deleted object.
func (o *OwnershipTracker) Forget(obj api.Object) { delete(o.histories, obj.GetUID()) }

// EntriesOf returns the managedFields of a stored object: its own if it is tracked, or else those computed from its
// history.
func (o *OwnershipTracker) EntriesOf(r *api.Resource, obj api.Object) Entries {
	h := o.histories[obj.GetUID()]
	if h == nil {
		h = &writeHistory{}
	}
	if own := obj.GetManagedFields(); len(own) > 0 || h.managedFieldsCleared {
		return own
	}
	past := historyReplay{tracker: o, resource: r, time: obj.GetCreationTimestamp()}
	for _, n := range h.writes {
		if api.EtcdRevisionOf(n.stored) > api.EtcdRevisionOf(obj) {
			break
		}
		if n.Old != nil {
			past.inferIntermediateWrites(n.Old)
		}
		past.entries = o.Update(n.Write, past.entries)
		past.object = n.stored
		past.time = n.Time
	}
	past.inferIntermediateWrites(obj)
	return past.entries
}

// historyReplay holds the state of an object while its history is replayed.
type historyReplay struct {
	tracker  *OwnershipTracker
	resource *api.Resource
	object   api.Object // nil before the object is created
	entries  Entries
	time     metav1.Time
}

// inferIntermediateWrites infers the writes by built-in components that lead to a later version of the object: a create, an update and
// a status update, as needed.
func (r *historyReplay) inferIntermediateWrites(later api.Object) {
	if r.object != nil && r.object.GetResourceVersion() == later.GetResourceVersion() {
		return
	}
	wanted := withoutServerFields(later)
	if r.object == nil {
		r.write(creatorOf(r.resource, later), "", withoutPostCreateFields(r.resource, wanted))
	} else {
		r.object = withoutServerFields(r.object)
	}
	if latest := latestWriteTime(later); r.time.Before(&latest) {
		r.time = latest
	}
	if !r.resource.HasSubresource("status") {
		r.write(updaterOf(r.resource, later, ""), "", wanted)
		return
	}
	r.write(updaterOf(r.resource, later, ""), "", withStatusOf(r.object, wanted))
	r.write(updaterOf(r.resource, later, "status"), "status", wanted)
}

func (r *historyReplay) write(manager, subresource string, next api.Object) {
	if r.object != nil {
		r.object.SetResourceVersion(next.GetResourceVersion())
		r.object.SetGeneration(next.GetGeneration())
	}
	if !reflect.DeepEqual(r.object, next) {
		r.entries = r.tracker.Update(&Write{Resource: r.resource, Subresource: subresource, Manager: manager, Time: r.time,
			Old: r.object, New: next}, r.entries)
	}
	r.object = next
}

const (
	apiServerManagerName  = "kube-apiserver"
	controllerManagerName = "kube-controller-manager"
	schedulerManagerName  = "kube-scheduler"
	kubeletManagerName    = "kubelet"
)

// creatorOf returns the name of the component that typically creates obj.
func creatorOf(r *api.Resource, obj api.Object) string {
	name := obj.GetName()
	switch {
	case obj.GetAnnotations()[corev1.LastAppliedConfigAnnotation] != "":
		return "kubectl-client-side-apply"
	case r == api.Nodes, r == api.CSINodes, r == api.CertificateSigningRequests,
		obj.GetAnnotations()[corev1.MirrorPodAnnotationKey] != "":
		return kubeletManagerName
	case r == api.Namespaces, r == api.PriorityClasses, r == api.FlowSchemas, r == api.PriorityLevelConfigurations,
		r == api.APIServices, r == api.IPAddresses, obj.GetLabels()["kubernetes.io/bootstrapping"] != "",
		name == "kubernetes", name == "extension-apiserver-authentication":
		return apiServerManagerName
	case r == api.Events, r == api.Leases, r == api.Endpoints, r == api.PersistentVolumes, r == api.PersistentVolumeClaims,
		r == api.VolumeAttachments, r == api.Pods, name == "kube-root-ca.crt", len(obj.GetOwnerReferences()) > 0:
		return updaterOf(r, obj, "")
	}
	return "kubeadm"
}

// updaterOf returns the name of the component that typically updates obj or the given subresource.
func updaterOf(r *api.Resource, obj api.Object, subresource string) string {
	switch o := obj.(type) {
	case *corev1.Pod:
		if subresource == "status" && o.Spec.NodeName == "" {
			return schedulerManagerName
		}
		if subresource == "status" {
			return kubeletManagerName
		}
	case *corev1.Node:
		if subresource == "status" {
			return kubeletManagerName
		}
	case *corev1.Event:
		switch by := o.Source.Component + o.ReportingController; {
		case strings.HasPrefix(by, kubeletManagerName):
			return kubeletManagerName
		case strings.Contains(by, "scheduler"):
			return schedulerManagerName
		}
	case *coordinationv1.Lease:
		switch {
		case o.Namespace == corev1.NamespaceNodeLease:
			return kubeletManagerName
		case strings.HasPrefix(o.Name, "apiserver-"):
			return apiServerManagerName
		}
		return o.Name // a leader election Lease is named after its component
	}
	if r == api.CustomResourceDefinitions || r == api.APIServices || obj.GetName() == "kubernetes" {
		return apiServerManagerName
	}
	return controllerManagerName
}

// withoutServerFields returns a copy of obj without the fields that the API server sets itself, which have no manager.
func withoutServerFields(obj api.Object) api.Object {
	obj = obj.DeepCopyObject().(api.Object)
	obj.SetDeletionTimestamp(nil)
	obj.SetDeletionGracePeriodSeconds(nil)
	switch o := obj.(type) {
	case *corev1.Namespace:
		o.Spec.Finalizers, o.Status.Phase = nil, ""
	case *corev1.Pod:
		stripServerAddedPodFields(o)
	}
	return obj
}

// stripServerAddedPodFields removes the pod fields that were added by admission, the create strategy and binding.
func stripServerAddedPodFields(pod *corev1.Pod) {
	const token = "kube-api-access-"
	spec := &pod.Spec
	if pod.Annotations[corev1.MirrorPodAnnotationKey] == "" {
		spec.NodeName = ""
	}
	if spec.ServiceAccountName == "default" {
		spec.ServiceAccountName, spec.DeprecatedServiceAccount = "", ""
	}
	spec.Priority = nil
	spec.PreemptionPolicy = nil
	pod.Status.QOSClass = ""
	if pod.Status.Phase == corev1.PodPending {
		pod.Status.Phase = ""
	}
	spec.Tolerations = slices.DeleteFunc(spec.Tolerations, func(t corev1.Toleration) bool {
		return t.TolerationSeconds != nil && (t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable)
	})
	spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool { return strings.HasPrefix(v.Name, token) })
	for _, containers := range [...][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i, c := range containers {
			containers[i].VolumeMounts = slices.DeleteFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool {
				return strings.HasPrefix(m.Name, token)
			})
		}
	}
	pod.Status.Conditions = slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionTrue
	})
}

// withoutPostCreateFields returns a copy of obj without the fields that are only set after creation.
func withoutPostCreateFields(r *api.Resource, obj api.Object) api.Object {
	if !r.HasSubresource("status") {
		return obj.DeepCopyObject().(api.Object)
	}
	created := withStatusOf(r.New(), obj)
	if node, ok := created.(*corev1.Node); ok {
		node.Spec = corev1.NodeSpec{}
	}
	return created
}

// withStatusOf returns a copy of obj with the status of old. A Deployment's revision annotation counts as status,
// because its controller writes both together.
func withStatusOf(old, obj api.Object) api.Object {
	mixed := obj.DeepCopyObject().(api.Object)
	if u, ok := mixed.(*unstructured.Unstructured); ok {
		u.Object["status"] = old.(*unstructured.Unstructured).Object["status"]
		return u
	}
	structFieldByName(mixed, "Status").Set(structFieldByName(old, "Status"))
	if api.ResourceOf(obj) == api.Deployments {
		const revision = "deployment.kubernetes.io/revision"
		annotations := maps.Clone(obj.GetAnnotations())
		delete(annotations, revision)
		if old.GetAnnotations()[revision] != "" && annotations != nil {
			annotations[revision] = old.GetAnnotations()[revision]
		}
		mixed.SetAnnotations(annotations)
	}
	return mixed
}

func structFieldByName(obj api.Object, name string) reflect.Value {
	return reflect.ValueOf(obj).Elem().FieldByName(name)
}

// latestWriteTime returns the latest write time recorded in obj: a Lease's renew time, or the newest timestamp in its
// conditions.
func latestWriteTime(obj api.Object) (latest metav1.Time) {
	if lease, ok := obj.(*coordinationv1.Lease); ok && lease.Spec.RenewTime != nil {
		return metav1.Unix(lease.Spec.RenewTime.Unix(), 0)
	}
	status := structFieldByName(obj, "Status")
	if status.Kind() != reflect.Struct || !status.FieldByName("Conditions").IsValid() {
		return latest
	}
	for _, condition := range status.FieldByName("Conditions").Seq2() {
		for _, field := range condition.Fields() {
			if t, ok := field.Interface().(metav1.Time); ok && latest.Before(&t) {
				latest = t
			}
		}
	}
	return latest
}
