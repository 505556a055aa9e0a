package describe

import (
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
)

// describe dispatches to the describer for the object's type, like kubectl's describerMap.
func (p *describer) describe(obj api.Object) error {
	switch obj := obj.(type) {
	case *corev1.Pod:
		p.pod(obj)
	case *corev1.Node:
		return p.node(obj)
	case *appsv1.Deployment:
		return p.deployment(obj)
	case *appsv1.ReplicaSet:
		return p.replicaSet(obj)
	case *appsv1.StatefulSet:
		return p.statefulSet(obj)
	case *appsv1.DaemonSet:
		return p.daemonSet(obj)
	case *corev1.ReplicationController:
		return p.replicationController(obj)
	case *batchv1.Job:
		p.job(obj)
	case *batchv1.CronJob:
		p.cronJob(obj)
	case *corev1.Service:
		return p.service(obj)
	case *corev1.Endpoints:
		p.endpoints(obj)
	case *discoveryv1.EndpointSlice:
		p.endpointSlice(obj)
	case *networkingv1.NetworkPolicy:
		p.networkPolicy(obj)
	case *networkingv1.Ingress:
		p.ingress(obj)
	default:
		return p.describeOtherKinds(obj)
	}
	return nil
}

// describeOtherKinds dispatches the kinds that describe does not handle, such as configuration, storage and RBAC objects.
func (p *describer) describeOtherKinds(obj api.Object) error {
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		p.configMap(obj)
	case *corev1.Secret:
		p.secret(obj)
	case *corev1.Namespace:
		return p.namespace(obj)
	case *corev1.ServiceAccount:
		p.serviceAccount(obj)
	case *corev1.ResourceQuota:
		p.quota(obj)
	case *corev1.LimitRange:
		p.limitRange(obj)
	case *corev1.PersistentVolume:
		p.persistentVolume(obj)
	case *corev1.PersistentVolumeClaim:
		return p.persistentVolumeClaim(obj)
	case *storagev1.StorageClass:
		p.storageClass(obj)
	case *policyv1.PodDisruptionBudget:
		p.podDisruptionBudget(obj)
	case *schedulingv1.PriorityClass:
		p.priorityClass(obj)
	case *autoscalingv2.HorizontalPodAutoscaler:
		p.autoscaler(obj)
	case *rbacv1.Role:
		p.role(obj, obj.Rules)
	case *rbacv1.ClusterRole:
		p.role(obj, obj.Rules)
	case *rbacv1.RoleBinding:
		p.roleBinding(obj, obj.RoleRef, obj.Subjects)
	case *rbacv1.ClusterRoleBinding:
		p.roleBinding(obj, obj.RoleRef, obj.Subjects)
	default:
		p.describeGenericObject(obj)
	}
	return nil
}
