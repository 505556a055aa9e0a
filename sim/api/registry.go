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
	Namespaces = defineResource[corev1.Namespace]("v1", Resource{ShortNames: []string{"ns"},
		Subresources: []string{"status", "finalize"}, Modeled: true})
	Nodes = defineResource[corev1.Node]("v1", Resource{ShortNames: []string{"no"}, EtcdPrefix: "/registry/minions/",
		Subresources: []string{"status", "proxy"}, Modeled: true})
	Pods = defineResource[corev1.Pod]("v1", Resource{ShortNames: []string{"po"}, Categories: categoryAll, Namespaced: true,
		Modeled: true,
		Subresources: []string{"status", "binding", "eviction", "log", "exec", "attach", "portforward",
			"ephemeralcontainers", "proxy", "resize"}})
	Services = defineResource[corev1.Service]("v1", Resource{ShortNames: []string{"svc"}, Categories: categoryAll, Namespaced: true,
		EtcdPrefix: "/registry/services/specs/", Subresources: []string{"status", "proxy"}, Modeled: true})
	Endpoints = defineResource[corev1.Endpoints]("v1", Resource{Plural: "endpoints", ShortNames: []string{"ep"},
		Namespaced: true, EtcdPrefix: "/registry/services/endpoints/", Modeled: true})
	ConfigMaps = defineResource[corev1.ConfigMap]("v1", Resource{ShortNames: []string{"cm"}, Namespaced: true,
		Modeled: true})
	Secrets         = defineResource[corev1.Secret]("v1", Resource{Namespaced: true, Modeled: true})
	ServiceAccounts = defineResource[corev1.ServiceAccount]("v1", Resource{ShortNames: []string{"sa"}, Namespaced: true,
		Subresources: []string{"token"}, Modeled: true})
	Events            = defineResource[corev1.Event]("v1", Resource{ShortNames: []string{"ev"}, Namespaced: true, Modeled: true})
	PersistentVolumes = defineResource[corev1.PersistentVolume]("v1", Resource{ShortNames: []string{"pv"},
		Subresources: []string{"status"}, Modeled: true})
	PersistentVolumeClaims = defineResource[corev1.PersistentVolumeClaim]("v1", Resource{ShortNames: []string{"pvc"},
		Namespaced: true, Subresources: []string{"status"}, Modeled: true})
	ReplicationControllers = defineResource[corev1.ReplicationController]("v1", Resource{ShortNames: []string{"rc"},
		Categories: categoryAll, Namespaced: true, EtcdPrefix: "/registry/controllers/", Subresources: []string{"status", "scale"},
		Modeled: true})
	LimitRanges = defineResource[corev1.LimitRange]("v1", Resource{ShortNames: []string{"limits"}, Namespaced: true,
		Modeled: true})
	ResourceQuotas = defineResource[corev1.ResourceQuota]("v1", Resource{ShortNames: []string{"quota"}, Namespaced: true,
		Subresources: []string{"status"}, Modeled: true})
	PodTemplates = defineResource[corev1.PodTemplate]("v1", Resource{Namespaced: true})
)

// Workload resources.
var (
	Deployments = defineResource[appsv1.Deployment]("apps/v1", Resource{ShortNames: []string{"deploy"}, Categories: categoryAll,
		Namespaced: true, Subresources: []string{"status", "scale"}, Modeled: true})
	ReplicaSets = defineResource[appsv1.ReplicaSet]("apps/v1", Resource{ShortNames: []string{"rs"}, Categories: categoryAll,
		Namespaced: true, Subresources: []string{"status", "scale"}, Modeled: true})
	StatefulSets = defineResource[appsv1.StatefulSet]("apps/v1", Resource{ShortNames: []string{"sts"}, Categories: categoryAll,
		Namespaced: true, Subresources: []string{"status", "scale"}, Modeled: true})
	DaemonSets = defineResource[appsv1.DaemonSet]("apps/v1", Resource{ShortNames: []string{"ds"}, Categories: categoryAll,
		Namespaced: true, Subresources: []string{"status"}, Modeled: true})
	ControllerRevisions = defineResource[appsv1.ControllerRevision]("apps/v1", Resource{Namespaced: true, Modeled: true})
	Jobs                = defineResource[batchv1.Job]("batch/v1", Resource{Categories: categoryAll, Namespaced: true,
		Subresources: []string{"status"}, Modeled: true})
	CronJobs = defineResource[batchv1.CronJob]("batch/v1", Resource{ShortNames: []string{"cj"}, Categories: categoryAll,
		Namespaced: true, Subresources: []string{"status"}, Modeled: true})
	HorizontalPodAutoscalers = defineResource[autoscalingv2.HorizontalPodAutoscaler]("autoscaling/v2", Resource{
		ShortNames: []string{"hpa"}, Categories: categoryAll, Namespaced: true, Subresources: []string{"status"}, Modeled: true})
	PodDisruptionBudgets = defineResource[policyv1.PodDisruptionBudget]("policy/v1", Resource{ShortNames: []string{"pdb"},
		Namespaced: true, Subresources: []string{"status"}, Modeled: true})
	PriorityClasses = defineResource[schedulingv1.PriorityClass]("scheduling.k8s.io/v1", Resource{Plural: "priorityclasses",
		ShortNames: []string{"pc"}, Modeled: true})
	RuntimeClasses = defineResource[nodev1.RuntimeClass]("node.k8s.io/v1", Resource{Plural: "runtimeclasses"})
)

// Networking, Lease and storage resources.
var (
	Leases         = defineResource[coordinationv1.Lease]("coordination.k8s.io/v1", Resource{Namespaced: true, Modeled: true})
	EndpointSlices = defineResource[discoveryv1.EndpointSlice]("discovery.k8s.io/v1", Resource{Namespaced: true,
		Modeled: true})
	Ingresses = defineResource[networkingv1.Ingress]("networking.k8s.io/v1", Resource{Plural: "ingresses",
		ShortNames: []string{"ing"}, Namespaced: true, EtcdPrefix: "/registry/ingress/", Subresources: []string{"status"}})
	IngressClasses  = defineResource[networkingv1.IngressClass]("networking.k8s.io/v1", Resource{Plural: "ingressclasses"})
	NetworkPolicies = defineResource[networkingv1.NetworkPolicy]("networking.k8s.io/v1", Resource{Plural: "networkpolicies",
		ShortNames: []string{"netpol"}, Namespaced: true, Modeled: true})
	StorageClasses = defineResource[storagev1.StorageClass]("storage.k8s.io/v1", Resource{Plural: "storageclasses",
		ShortNames: []string{"sc"}, Modeled: true})
	CSINodes          = defineResource[storagev1.CSINode]("storage.k8s.io/v1", Resource{})
	CSIDrivers        = defineResource[storagev1.CSIDriver]("storage.k8s.io/v1", Resource{})
	VolumeAttachments = defineResource[storagev1.VolumeAttachment]("storage.k8s.io/v1", Resource{Subresources: []string{"status"},
		Modeled: true})
)

// Access control, admission and flow control resources.
var (
	Roles = defineResource[rbacv1.Role]("rbac.authorization.k8s.io/v1",
		Resource{Namespaced: true, Modeled: true})
	RoleBindings = defineResource[rbacv1.RoleBinding]("rbac.authorization.k8s.io/v1",
		Resource{Namespaced: true, Modeled: true})
	ClusterRoles = defineResource[rbacv1.ClusterRole]("rbac.authorization.k8s.io/v1",
		Resource{Modeled: true})
	ClusterRoleBindings = defineResource[rbacv1.ClusterRoleBinding]("rbac.authorization.k8s.io/v1",
		Resource{Modeled: true})
	CertificateSigningRequests = defineResource[certificatesv1.CertificateSigningRequest]("certificates.k8s.io/v1", Resource{
		ShortNames: []string{"csr"}, Subresources: []string{"status", "approval"}, Modeled: true})
	MutatingWebhookConfigurations = defineResource[admissionv1.MutatingWebhookConfiguration](
		"admissionregistration.k8s.io/v1", Resource{Categories: []string{"api-extensions"}, Modeled: true})
	ValidatingWebhookConfigurations = defineResource[admissionv1.ValidatingWebhookConfiguration](
		"admissionregistration.k8s.io/v1", Resource{Categories: []string{"api-extensions"}, Modeled: true})
	FlowSchemas = defineResource[flowcontrolv1.FlowSchema]("flowcontrol.apiserver.k8s.io/v1", Resource{
		Subresources: []string{"status"}})
	PriorityLevelConfigurations = defineResource[flowcontrolv1.PriorityLevelConfiguration](
		"flowcontrol.apiserver.k8s.io/v1", Resource{Subresources: []string{"status"}})
)

var categoryAll = []string{"all"}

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
func defineResource[T any, P interface {
	*T
	Object
}](apiVersion string, r Resource) *Resource {
	r.New = func() Object { return P(new(T)) }
	return fillResourceDefaults(apiVersion, reflect.TypeFor[T]().Name(), r)
}

// fillResourceDefaults fills in the fields of r that are derived from its kind and its New function.
func fillResourceDefaults(apiVersion, kind string, r Resource) *Resource {
	r.GVK = schema.FromAPIVersionAndKind(apiVersion, kind)
	r.Singular = strings.ToLower(kind)
	r.emptyObject = r.New()
	if r.Plural == "" {
		r.Plural = r.Singular + "s"
	}
	if r.EtcdPrefix == "" {
		r.EtcdPrefix = "/registry/" + r.Plural + "/"
	}
	if spec, has := reflect.TypeOf(r.emptyObject).Elem().FieldByName("Spec"); has {
		r.specIndex = spec.Index[0]
	}
	if status, has := reflect.TypeOf(r.emptyObject).Elem().FieldByName("Status"); has {
		r.statusIndex = status.Index[0]
	}
	r.typeMeta = metav1.TypeMeta{APIVersion: apiVersion, Kind: kind}
	r.protobufPrefix = protobufEnvelopePrefix(apiVersion, kind)
	return &r
}
