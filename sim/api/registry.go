package api

import (
	"reflect"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Resources of the core API group. Short names, categories and subresources come from pkg/registry/*/storage.go, v1.36,
// and etcd key prefixes from pkg/kubeapiserver/default_storage_factory_builder.go.
var (
	Namespaces = define[corev1.Namespace]("v1", Resource{ShortNames: []string{"ns"},
		Sub: []string{"status", "finalize"}, Modelled: true})
	Nodes = define[corev1.Node]("v1", Resource{ShortNames: []string{"no"}, Prefix: "/registry/minions/",
		Sub: []string{"status", "proxy"}, Modelled: true})
	Pods = define[corev1.Pod]("v1", Resource{ShortNames: []string{"po"}, Categories: all, Namespaced: true,
		Modelled: true,
		Sub: []string{"status", "binding", "eviction", "log", "exec", "attach", "portforward",
			"ephemeralcontainers", "proxy", "resize"}})
	Services = define[corev1.Service]("v1", Resource{ShortNames: []string{"svc"}, Categories: all, Namespaced: true,
		Prefix: "/registry/services/specs/", Sub: []string{"status", "proxy"}, Modelled: true})
	Endpoints = define[corev1.Endpoints]("v1", Resource{Plural: "endpoints", ShortNames: []string{"ep"},
		Namespaced: true, Prefix: "/registry/services/endpoints/", Modelled: true})
	ConfigMaps = define[corev1.ConfigMap]("v1", Resource{ShortNames: []string{"cm"}, Namespaced: true,
		Modelled: true})
	Secrets         = define[corev1.Secret]("v1", Resource{Namespaced: true, Modelled: true})
	ServiceAccounts = define[corev1.ServiceAccount]("v1", Resource{ShortNames: []string{"sa"}, Namespaced: true,
		Sub: []string{"token"}, Modelled: true})
	Events            = define[corev1.Event]("v1", Resource{ShortNames: []string{"ev"}, Namespaced: true, Modelled: true})
	PersistentVolumes = define[corev1.PersistentVolume]("v1", Resource{ShortNames: []string{"pv"},
		Sub: []string{"status"}, Modelled: true})
	PersistentVolumeClaims = define[corev1.PersistentVolumeClaim]("v1", Resource{ShortNames: []string{"pvc"},
		Namespaced: true, Sub: []string{"status"}, Modelled: true})
	ReplicationControllers = define[corev1.ReplicationController]("v1", Resource{ShortNames: []string{"rc"},
		Categories: all, Namespaced: true, Prefix: "/registry/controllers/", Sub: []string{"status", "scale"},
		Modelled: true})
	LimitRanges = define[corev1.LimitRange]("v1", Resource{ShortNames: []string{"limits"}, Namespaced: true,
		Modelled: true})
	ResourceQuotas = define[corev1.ResourceQuota]("v1", Resource{ShortNames: []string{"quota"}, Namespaced: true,
		Sub: []string{"status"}, Modelled: true})
	PodTemplates = define[corev1.PodTemplate]("v1", Resource{Namespaced: true})
)

// Workload resources.
var (
	Deployments = define[appsv1.Deployment]("apps/v1", Resource{ShortNames: []string{"deploy"}, Categories: all,
		Namespaced: true, Sub: []string{"status", "scale"}, Modelled: true})
	ReplicaSets = define[appsv1.ReplicaSet]("apps/v1", Resource{ShortNames: []string{"rs"}, Categories: all,
		Namespaced: true, Sub: []string{"status", "scale"}, Modelled: true})
	StatefulSets = define[appsv1.StatefulSet]("apps/v1", Resource{ShortNames: []string{"sts"}, Categories: all,
		Namespaced: true, Sub: []string{"status", "scale"}, Modelled: true})
	DaemonSets = define[appsv1.DaemonSet]("apps/v1", Resource{ShortNames: []string{"ds"}, Categories: all,
		Namespaced: true, Sub: []string{"status"}, Modelled: true})
	ControllerRevisions = define[appsv1.ControllerRevision]("apps/v1", Resource{Namespaced: true, Modelled: true})
	Jobs                = define[batchv1.Job]("batch/v1", Resource{Categories: all, Namespaced: true,
		Sub: []string{"status"}, Modelled: true})
	CronJobs = define[batchv1.CronJob]("batch/v1", Resource{ShortNames: []string{"cj"}, Categories: all,
		Namespaced: true, Sub: []string{"status"}, Modelled: true})
	HorizontalPodAutoscalers = define[autoscalingv2.HorizontalPodAutoscaler]("autoscaling/v2", Resource{
		ShortNames: []string{"hpa"}, Categories: all, Namespaced: true, Sub: []string{"status"}, Modelled: true})
	PodDisruptionBudgets = define[policyv1.PodDisruptionBudget]("policy/v1", Resource{ShortNames: []string{"pdb"},
		Namespaced: true, Sub: []string{"status"}, Modelled: true})
	PriorityClasses = define[schedulingv1.PriorityClass]("scheduling.k8s.io/v1", Resource{Plural: "priorityclasses",
		ShortNames: []string{"pc"}, Modelled: true})
	RuntimeClasses = define[nodev1.RuntimeClass]("node.k8s.io/v1", Resource{Plural: "runtimeclasses"})
)

// Networking, Lease and storage resources.
var (
	Leases         = define[coordinationv1.Lease]("coordination.k8s.io/v1", Resource{Namespaced: true, Modelled: true})
	EndpointSlices = define[discoveryv1.EndpointSlice]("discovery.k8s.io/v1", Resource{Namespaced: true,
		Modelled: true})
	Ingresses = define[networkingv1.Ingress]("networking.k8s.io/v1", Resource{Plural: "ingresses",
		ShortNames: []string{"ing"}, Namespaced: true, Prefix: "/registry/ingress/", Sub: []string{"status"}})
	IngressClasses  = define[networkingv1.IngressClass]("networking.k8s.io/v1", Resource{Plural: "ingressclasses"})
	NetworkPolicies = define[networkingv1.NetworkPolicy]("networking.k8s.io/v1", Resource{Plural: "networkpolicies",
		ShortNames: []string{"netpol"}, Namespaced: true, Modelled: true})
	StorageClasses = define[storagev1.StorageClass]("storage.k8s.io/v1", Resource{Plural: "storageclasses",
		ShortNames: []string{"sc"}, Modelled: true})
	CSINodes          = define[storagev1.CSINode]("storage.k8s.io/v1", Resource{})
	CSIDrivers        = define[storagev1.CSIDriver]("storage.k8s.io/v1", Resource{})
	VolumeAttachments = define[storagev1.VolumeAttachment]("storage.k8s.io/v1", Resource{Sub: []string{"status"},
		Modelled: true})
)

// Access control, admission and flow control resources.
var (
	Roles = define[rbacv1.Role]("rbac.authorization.k8s.io/v1",
		Resource{Namespaced: true, Modelled: true})
	RoleBindings = define[rbacv1.RoleBinding]("rbac.authorization.k8s.io/v1",
		Resource{Namespaced: true, Modelled: true})
	ClusterRoles = define[rbacv1.ClusterRole]("rbac.authorization.k8s.io/v1",
		Resource{Modelled: true})
	ClusterRoleBindings = define[rbacv1.ClusterRoleBinding]("rbac.authorization.k8s.io/v1",
		Resource{Modelled: true})
	CertificateSigningRequests = define[certificatesv1.CertificateSigningRequest]("certificates.k8s.io/v1", Resource{
		ShortNames: []string{"csr"}, Sub: []string{"status", "approval"}, Modelled: true})
	MutatingWebhookConfigurations = define[admissionv1.MutatingWebhookConfiguration](
		"admissionregistration.k8s.io/v1", Resource{Categories: []string{"api-extensions"}, Modelled: true})
	ValidatingWebhookConfigurations = define[admissionv1.ValidatingWebhookConfiguration](
		"admissionregistration.k8s.io/v1", Resource{Categories: []string{"api-extensions"}, Modelled: true})
	FlowSchemas = define[flowcontrolv1.FlowSchema]("flowcontrol.apiserver.k8s.io/v1", Resource{
		Sub: []string{"status"}})
	PriorityLevelConfigurations = define[flowcontrolv1.PriorityLevelConfiguration](
		"flowcontrol.apiserver.k8s.io/v1", Resource{Sub: []string{"status"}})
)

var all = []string{"all"}

// resources lists all stored resources, ordered by API group priority (cmd/kube-apiserver's GroupPriorityMinimum,
// pkg/controlplane/apiserver/aggregator.go, v1.36) and then by plural name. A name that exists in several groups
// resolves to the first.
var resources = [...]*Resource{
	ConfigMaps, Endpoints, Events, LimitRanges, Namespaces, Nodes, PersistentVolumeClaims, PersistentVolumes, Pods,
	PodTemplates, ReplicationControllers, ResourceQuotas, Secrets, ServiceAccounts, Services,
	ControllerRevisions, DaemonSets, Deployments, ReplicaSets, StatefulSets,
	HorizontalPodAutoscalers,
	CronJobs, Jobs,
	CertificateSigningRequests, ClusterTrustBundles, PodCertificateRequests,
	Ingresses, IngressClasses, IPAddresses, NetworkPolicies, ServiceCIDRs,
	PodDisruptionBudgets, PodSecurityPolicies,
	ClusterRoleBindings, ClusterRoles, RoleBindings, Roles,
	CSIDrivers, CSINodes, CSIStorageCapacities, StorageClasses, VolumeAttachments, VolumeAttributesClasses,
	MutatingWebhookConfigurations, ValidatingWebhookConfigurations,
	MutatingAdmissionPolicies, MutatingAdmissionPolicyBindings, ValidatingAdmissionPolicies,
	ValidatingAdmissionPolicyBindings,
	PriorityClasses,
	Leases,
	RuntimeClasses,
	EndpointSlices,
	FlowSchemas, PriorityLevelConfigurations,
	CustomResourceDefinitions,
	APIServices,
	DeviceClasses, DeviceTaintRules, ResourceClaims, ResourceClaimTemplates, ResourceSlices,
	StorageVersionMigrations,
}

// defineResource returns the Resource for Go type T, deriving its names from the type name. r.Plural may be omitted if
// it is the singular plus "s".
func define[T any, P interface {
	*T
	Object
}](apiVersion string, r Resource) *Resource {
	r.New = func() Object { return P(new(T)) }
	return complete(apiVersion, reflect.TypeFor[T]().Name(), r)
}

// completeResource fills in the fields of r that are derived from its kind and its New function.
func complete(apiVersion, kind string, r Resource) *Resource {
	r.GVK = schema.FromAPIVersionAndKind(apiVersion, kind)
	r.Singular = strings.ToLower(kind)
	r.zero = r.New()
	if r.Plural == "" {
		r.Plural = r.Singular + "s"
	}
	if r.Prefix == "" {
		r.Prefix = "/registry/" + r.Plural + "/"
	}
	if spec, has := reflect.TypeOf(r.zero).Elem().FieldByName("Spec"); has {
		r.spec = spec.Index[0]
	}
	if status, has := reflect.TypeOf(r.zero).Elem().FieldByName("Status"); has {
		r.status = status.Index[0]
	}
	r.typeMeta = metav1.TypeMeta{APIVersion: apiVersion, Kind: kind}
	r.envelope = envelopeFor(apiVersion, kind)
	return &r
}
