package api

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api/crd"
)

// Resource describes one resource of the API: its names, where it is stored and how its objects are made.
// Resources are made once, at start-up, and never change.
type Resource struct {
	GVK        schema.GroupVersionKind
	Plural     string // pods
	Singular   string // pod
	ShortNames []string
	Categories []string // all: what `kubectl get all` lists
	Namespaced bool
	Prefix     string        // of its keys in etcd, with the slash at the end: /registry/pods/
	New        func() Object // an empty object
	Sub        []string      // subresources: status, scale, binding, eviction
	Modelled   bool          // false: stored and listed, but nothing in the cluster acts on it
	Review     bool          // nothing is stored: what is created is a question, and comes back with its answer
	Rare       bool          // API servers keep no watch cache of it, and no client of etcd before somebody asks

	// Of a custom resource: its definition, and the version that the resource is of.
	Definition *crd.Definition
	Version    *crd.Version

	zero     Object // an empty object, for its type
	spec     int    // the place of the type's field Spec; 0: it has none
	status   int    // likewise
	typeMeta metav1.TypeMeta
	envelope []byte // what the stored bytes of its objects begin with
}

// Key returns the etcd key of an object (kube-apiserver's storage keys: /registry/pods/default/web-1,
// /registry/minions/worker-1).
func (r *Resource) Key(namespace, name string) string {
	if r.Namespaced {
		return r.Prefix + namespace + "/" + name
	}
	return r.Prefix + name
}

// AppendKey appends the etcd key of an object to b.
func (r *Resource) AppendKey(b []byte, namespace, name string) []byte {
	if b == nil {
		b = make([]byte, 0, len(r.Prefix)+len(namespace)+1+len(name))
	}
	b = append(b, r.Prefix...)
	if r.Namespaced {
		b = append(append(b, namespace...), '/')
	}
	return append(b, name...)
}

// GroupResource names the resource as errors do: pods, deployments.apps.
func (r *Resource) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: r.GVK.Group, Resource: r.Plural}
}

// HasSub reports whether the resource has that subresource; "" is the resource itself.
func (r *Resource) HasSub(subresource string) bool {
	return subresource == "" || slices.Contains(r.Sub, subresource)
}

// String names the resource with its group: pods, deployments.apps.
func (r *Resource) String() string { return r.GroupResource().String() }

// Note says of a resource that is only stored what a real cluster would do with its objects and nothing here does;
// "" for one that something acts on.
func (r *Resource) Note() string {
	if r.Modelled {
		return ""
	}
	switch r {
	case CSIDrivers, CSINodes, CSIStorageCapacities, VolumeAttributesClasses:
		return "the drivers of volumes are alike"
	case Ingresses, IngressClasses:
		return "no ingress controller runs"
	case IPAddresses, ServiceCIDRs:
		return "API servers take the addresses of Services from --service-cluster-ip-range"
	case RuntimeClasses:
		return "it adds no overhead, and all containers run alike"
	case PodSecurityPolicies, MutatingAdmissionPolicies, MutatingAdmissionPolicyBindings, ValidatingAdmissionPolicies,
		ValidatingAdmissionPolicyBindings:
		return "API servers do not apply it, so it refuses and changes nothing"
	case FlowSchemas, PriorityLevelConfigurations:
		return "requests do not queue by it"
	case PodCertificateRequests, ClusterTrustBundles:
		return "nothing signs certificates"
	case DeviceClasses, DeviceTaintRules, ResourceClaims, ResourceClaimTemplates, ResourceSlices:
		return "there are no devices"
	case APIServices:
		return "API servers pass on only the requests of metrics.k8s.io"
	case CustomResourceDefinitions:
		return "API servers serve its kind, and no operator acts on that"
	}
	if r.Definition != nil {
		return r.withoutOperator("NAME")
	}
	return "nothing acts on it"
}

// withoutOperator says what is missing for a custom resource with that name; "": ksim imitates its operator.
func (r *Resource) withoutOperator(name string) string {
	switch missing := r.Definition.Missing(name); missing {
	case "-":
		return ""
	case "":
		return "no operator runs, so anything that an operator would do for it is missing"
	default:
		return "its operator does not run, so nothing creates " + missing
	}
}

// WarningOf is Warning for one object: it also names what ksim leaves out of webhooks and of custom resources.
func (r *Resource) WarningOf(obj Object) string {
	var conditional []string
	switch o := obj.(type) {
	case *admissionv1.MutatingWebhookConfiguration:
		for _, w := range o.Webhooks {
			if len(w.MatchConditions) > 0 {
				conditional = append(conditional, w.Name)
			}
		}
	case *admissionv1.ValidatingWebhookConfiguration:
		for _, w := range o.Webhooks {
			if len(w.MatchConditions) > 0 {
				conditional = append(conditional, w.Name)
			}
		}
	default:
		if u, ok := obj.(*unstructured.Unstructured); ok && r == CustomResourceDefinitions {
			if strategy, _, _ := unstructured.NestedString(u.Object, "spec", "conversion", "strategy"); strategy == "Webhook" {
				return "ksim does not call conversion webhooks: it converts objects as the strategy None does"
			}
		}
		if r.Definition == nil {
			return r.Warning()
		}
		return r.onlyStored(r.withoutOperator(obj.GetName()))
	}
	warning := "ksim does not run the programs of webhooks: one that answers allows every request and changes nothing"
	if len(conditional) > 0 {
		warning += "; those with matchConditions are not called: " + strings.Join(conditional, ", ")
	}
	return warning
}

// Warning is what API servers say to who creates an object that a real cluster would act on and nothing here does; ""
// for all others, also for those that are only data, as classes are.
func (r *Resource) Warning() string {
	switch r {
	case IngressClasses, RuntimeClasses, PodTemplates, CSIDrivers, CSINodes, CSIStorageCapacities,
		VolumeAttributesClasses, DeviceClasses, CustomResourceDefinitions:
		return ""
	}
	if r.Modelled || r.Definition != nil {
		return ""
	}
	return r.onlyStored(r.Note())
}

func (r *Resource) onlyStored(consequence string) string {
	if consequence == "" {
		return ""
	}
	article := "a "
	if strings.Contains("AEIO", r.GVK.Kind[:1]) {
		article = "an "
	}
	return "ksim only stores " + article + r.GVK.Kind + ": " + consequence
}
