package api

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api/crd"
	"ksim/sim/api/provisioner"
)

// Resource describes an API resource: its names, its etcd key prefix and how to construct its objects. A Resource is
// immutable once created.
type Resource struct {
	GVK          schema.GroupVersionKind
	Plural       string // plural name, such as "pods"
	Singular     string // singular name, such as "pod"
	ShortNames   []string
	Categories   []string // categories such as "all", which `kubectl get all` lists
	Namespaced   bool
	EtcdPrefix   string        // etcd key prefix with a trailing slash, such as /registry/pods/
	New          func() Object // returns an empty object
	Subresources []string      // names such as status, scale, binding and eviction
	Modeled      bool          // if false, objects are stored and listed, but no component acts on them
	IsReviewKind bool          // a create request stores nothing and returns the object with the review result
	NoWatchCache bool          // storage is set up on first use; a watch cache is started only for users' clients

	// Definition and Version are set for a custom resource: its CRD, and the version that this Resource represents.
	Definition *crd.Definition
	Version    *crd.Version
	// Validator is set in an API server's own Resource for a custom resource. Without it, the newest release is assumed.
	Validator *crd.Validator

	emptyObject    Object // an empty object, used only for its type
	specIndex      int    // index of the Spec field in the Go struct; 0 if there is none
	statusIndex    int    // index of the Status field in the Go struct; 0 if there is none
	typeMeta       metav1.TypeMeta
	protobufPrefix []byte // the bytes that precede the protobuf message in every stored value
}

// Key returns the etcd key under which kube-apiserver stores an object, such as /registry/pods/default/web-1 or
// /registry/minions/worker-1.
func (r *Resource) Key(namespace, name string) string {
	if r.Namespaced {
		return r.EtcdPrefix + namespace + "/" + name
	}
	return r.EtcdPrefix + name
}

// AppendKey appends the etcd key of an object to b.
func (r *Resource) AppendKey(b []byte, namespace, name string) []byte {
	if b == nil {
		b = make([]byte, 0, len(r.EtcdPrefix)+len(namespace)+1+len(name))
	}
	b = append(b, r.EtcdPrefix...)
	if r.Namespaced {
		b = append(append(b, namespace...), '/')
	}
	return append(b, name...)
}

// GroupResource returns the group and plural name used in API errors, such as pods or deployments.apps.
func (r *Resource) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: r.GVK.Group, Resource: r.Plural}
}

// HasSubresource reports whether the resource has the named subresource. "" denotes the resource itself.
func (r *Resource) HasSubresource(subresource string) bool {
	return subresource == "" || slices.Contains(r.Subresources, subresource)
}

// String returns the group-qualified name, such as pods or deployments.apps.
func (r *Resource) String() string { return r.GroupResource().String() }

// UnmodeledBehavior explains which real-cluster behavior ksim omits for a resource that it only stores. It returns "" for
// modeled resources.
func (r *Resource) UnmodeledBehavior() string {
	if r.Modeled {
		return ""
	}
	switch r {
	case CSIDrivers:
		return "only attachRequired has an effect, and not on ksim's own driver"
	case CSINodes, CSIStorageCapacities, VolumeAttributesClasses:
		return "the drivers of volumes are alike"
	case Ingresses, IngressClasses:
		return "no ingress controller runs"
	case IPAddresses, ServiceCIDRs:
		return "API servers take the addresses of Services from --service-cluster-ip-range"
	case RuntimeClasses:
		return "its handler has no effect, so all containers run alike"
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
		return "only requests for metrics.k8s.io are passed on, but any unavailable APIService blocks the deletion of namespaces"
	case CustomResourceDefinitions:
		return "API servers serve its kind, and no operator acts on that"
	}
	if r.Definition != nil {
		return r.missingOperatorNote("NAME")
	}
	return "nothing acts on it"
}

// missingOperatorNote describes what is missing for the named custom object because its operator does not run. It
// returns "" if ksim simulates the operator.
func (r *Resource) missingOperatorNote(name string) string {
	switch missing := r.Definition.DescribeWhatOperatorCreates(name); missing {
	case "-":
		return ""
	case "":
		return "no operator runs, so anything that an operator would do for it is missing"
	default:
		return "its operator does not run, so nothing creates " + missing
	}
}

// UnmodeledWarningFor is like UnmodeledWarning for a specific object. It also covers the webhook, CSIDriver and custom resource
// behavior that ksim omits.
func (r *Resource) UnmodeledWarningFor(obj Object) string {
	var conditional []string
	switch o := obj.(type) {
	case *storagev1.CSIDriver:
		if o.Name == provisioner.SyntheticDiskDriver {
			return "the CSIDriver " + o.Name + " has no effect: the volumes of ksim's own driver are always attached; " +
				"to try other settings, use another driver name in the CSIDriver and in a StorageClass"
		}
		return ""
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
			return r.UnmodeledWarning()
		}
		return r.storedOnlyWarning(r.missingOperatorNote(obj.GetName()))
	}
	warning := "ksim does not run the programs of webhooks: one that answers allows every request and changes nothing"
	if len(conditional) > 0 {
		warning += "; those with matchConditions are not called: " + strings.Join(conditional, ", ")
	}
	return warning
}

// UnmodeledWarning returns the warning sent to a client that creates an object which a real cluster would act on but ksim does
// not. It returns "" for all other resources, including pure data such as IngressClasses.
func (r *Resource) UnmodeledWarning() string {
	switch r {
	case IngressClasses, RuntimeClasses, PodTemplates, CSIDrivers, CSINodes, CSIStorageCapacities,
		VolumeAttributesClasses, DeviceClasses, CustomResourceDefinitions:
		return ""
	}
	if r.Modeled || r.Definition != nil {
		return ""
	}
	return r.storedOnlyWarning(r.UnmodeledBehavior())
}

func (r *Resource) storedOnlyWarning(consequence string) string {
	if consequence == "" {
		return ""
	}
	article := "a "
	if strings.Contains("AEIO", r.GVK.Kind[:1]) {
		article = "an "
	}
	return "ksim only stores " + article + r.GVK.Kind + ": " + consequence
}
