package api

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
)

// Resources returns the built-in resources that are stored in etcd, ordered by API group.
func Resources() []*Resource { return resources[:] }

// ResourceByGVK returns the resource with the given group, version and kind, or nil if the API does not serve it.
func ResourceByGVK(gvk schema.GroupVersionKind) *Resource {
	for _, r := range resources {
		if r.GVK == gvk {
			return r
		}
	}
	return nil
}

// ResourceByKind returns the resource with the given kind in any API group, or nil if there is none.
func ResourceByKind(kind string) *Resource {
	for _, r := range resources {
		if r.GVK.Kind == kind {
			return r
		}
	}
	return nil
}

// ResourceFor resolves a user-supplied resource name as kubectl does. It accepts the plural, singular or short name,
// case-insensitively, optionally qualified by group (deployments.apps) or by version and group (deployments.v1.apps).
// It returns nil if there is no such resource.
func ResourceFor(name string) *Resource {
	name = strings.ToLower(name)
	if r := resourceNamed(name, func(*Resource) bool { return true }); r != nil {
		return r
	}
	plain, group, dotted := strings.Cut(name, ".")
	if !dotted {
		return nil
	}
	if r := resourceNamed(plain, func(r *Resource) bool { return r.GVK.Group == group }); r != nil {
		return r
	}
	if r := resourceNamed(plain, func(r *Resource) bool {
		return group == r.GVK.Version+"."+r.GVK.Group || group == r.GVK.Version && r.GVK.Group == ""
	}); r != nil {
		return r
	}
	// A prefix of the group also matches, as in deployments.app (client-go restmapper/shortcut.go).
	return resourceNamed(plain, func(r *Resource) bool { return strings.HasPrefix(r.GVK.Group, group) })
}

// resourceNamed returns the first resource that has the given name and passes the filter. Plural and singular names
// take precedence over short names (client-go restmapper/shortcut.go).
func resourceNamed(name string, filter func(*Resource) bool) *Resource {
	for _, r := range allResources {
		if (r.Plural == name || r.Singular == name) && filter(r) {
			return r
		}
	}
	for _, r := range allResources {
		if slices.Contains(r.ShortNames, name) && filter(r) {
			return r
		}
	}
	return nil
}

// ResourcesInCategory returns the resources in a category such as "all".
func ResourcesInCategory(category string) []*Resource {
	var in []*Resource
	for _, r := range resources {
		if slices.Contains(r.Categories, category) {
			in = append(in, r)
		}
	}
	return in
}

// ResourceOf returns the resource of obj, determined by its Go type or, failing that, by its TypeMeta. It returns nil
// if the API does not serve the kind.
func ResourceOf(obj Object) *Resource {
	if r := resourceOfGoType(obj); r != nil {
		return r
	}
	return ResourceByGVK(obj.GetObjectKind().GroupVersionKind())
}

// resourceOfGoType returns the resource for obj's Go type, or nil. obj may be a nil pointer. The switch is a fast path
// for the most common types.
func resourceOfGoType(obj Object) *Resource {
	switch obj.(type) {
	case *corev1.Pod:
		return Pods
	case *coordinationv1.Lease:
		return Leases
	case *corev1.Node:
		return Nodes
	case *corev1.Event:
		return Events
	case *appsv1.ReplicaSet:
		return ReplicaSets
	case *appsv1.Deployment:
		return Deployments
	case *discoveryv1.EndpointSlice:
		return EndpointSlices
	case *unstructured.Unstructured:
		return nil // an unstructured object can belong to any resource
	}
	for _, r := range allResources {
		if reflect.TypeOf(r.emptyObject) == reflect.TypeOf(obj) {
			return r
		}
	}
	return nil
}

// StatusWriteMessage is the message of the trace event for a write to an object's status subresource.
const StatusWriteMessage = "Its status."

// TraceObjectName returns the name of obj in trace events, such as node/worker-1 or pod/default/web-1.
func TraceObjectName(obj Object) string {
	singular := "object"
	if r := ResourceOf(obj); r != nil {
		singular = r.Singular
	}
	return formatTraceObjectName(singular, obj.GetNamespace(), obj.GetName())
}

// TraceNameForResource is like TraceObjectName, but takes a resource, namespace and name. The namespace is ignored for
// cluster-scoped resources.
func TraceNameForResource(r *Resource, namespace, name string) string {
	if !r.Namespaced {
		namespace = ""
	}
	return formatTraceObjectName(r.Singular, namespace, name)
}

func formatTraceObjectName(singular, namespace, name string) string {
	if namespace == "" {
		return singular + "/" + name
	}
	return singular + "/" + namespace + "/" + name
}

// EtcdRevisionOf returns obj's resourceVersion as an etcd revision, or 0 if it has none.
func EtcdRevisionOf(obj Object) int64 {
	revision, err := strconv.ParseInt(obj.GetResourceVersion(), 10, 64)
	if err != nil {
		return 0
	}
	return revision
}

// TraceEventOfWrite returns the trace event of the write that produced this version of obj, or 0 if there is none.
func TraceEventOfWrite(k *sim.Kernel, obj Object) sim.EventID {
	return k.Trace().EventOfRevision(EtcdRevisionOf(obj))
}

// Key identifies an object by namespace and name in work queues and indexes.
type Key struct{ Namespace, Name string }

// KeyOf returns the key of an object.
func KeyOf(obj Object) Key { return Key{obj.GetNamespace(), obj.GetName()} }

// String formats the key as client-go does: default/web-1, or worker-1 for a cluster-scoped object.
func (k Key) String() string {
	if k.Namespace == "" {
		return k.Name
	}
	return k.Namespace + "/" + k.Name
}

// FindToleration returns the first toleration that tolerates the taint, or nil. It follows k8s.io/api/core/v1
// toleration.go, without the comparison operators added in v1.35, which are off by default.
func FindToleration(tolerations []corev1.Toleration, taint *corev1.Taint) *corev1.Toleration {
	for i := range tolerations {
		t := &tolerations[i]
		if t.Effect != "" && t.Effect != taint.Effect || t.Key != "" && t.Key != taint.Key {
			continue
		}
		switch t.Operator {
		case "", corev1.TolerationOpEqual:
			if t.Value == taint.Value {
				return t
			}
		case corev1.TolerationOpExists:
			return t
		}
	}
	return nil
}

// HasLabels reports whether labels contains every key and value in wanted. A missing label does not match an empty
// value.
func HasLabels(labels, wanted map[string]string) bool {
	for key, value := range wanted { // any order: every label must match
		if have, ok := labels[key]; !ok || have != value {
			return false
		}
	}
	return true
}

// MatchesNode reports whether a node satisfies a pod's nodeSelector and required node affinity (component-helpers
// scheduling/corev1/nodeaffinity, v0.36).
func MatchesNode(spec *corev1.PodSpec, node *corev1.Node) bool {
	if !HasLabels(node.Labels, spec.NodeSelector) {
		return false
	}
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return true
	}
	required := spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if required == nil {
		return true
	}
	return slices.ContainsFunc(required.NodeSelectorTerms, func(term corev1.NodeSelectorTerm) bool {
		if len(term.MatchExpressions)+len(term.MatchFields) == 0 {
			return false
		}
		for i := range term.MatchExpressions {
			value, has := node.Labels[term.MatchExpressions[i].Key]
			if !matchesRequirement(&term.MatchExpressions[i], value, has) {
				return false
			}
		}
		for i := range term.MatchFields {
			if !matchesRequirement(&term.MatchFields[i], node.Name, true) {
				return false
			}
		}
		return true
	})
}

func matchesRequirement(r *corev1.NodeSelectorRequirement, value string, has bool) bool {
	switch r.Operator {
	case corev1.NodeSelectorOpIn:
		return has && slices.Contains(r.Values, value)
	case corev1.NodeSelectorOpNotIn:
		return !has || !slices.Contains(r.Values, value)
	case corev1.NodeSelectorOpExists:
		return has
	case corev1.NodeSelectorOpDoesNotExist:
		return !has
	case corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt:
		if !has || len(r.Values) != 1 {
			return false
		}
		is, err := strconv.ParseInt(value, 10, 64)
		bound, err2 := strconv.ParseInt(r.Values[0], 10, 64)
		if err != nil || err2 != nil {
			return false
		}
		return r.Operator == corev1.NodeSelectorOpGt && is > bound || r.Operator == corev1.NodeSelectorOpLt && is < bound
	}
	return false
}
