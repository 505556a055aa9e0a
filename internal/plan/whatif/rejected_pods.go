package whatif

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// rejectedPods describes the pods that a controller lacks because the API server refuses to create them.
type rejectedPods struct {
	controller     types.UID
	controllerName string // the controller's name as in Workload.Parts
	spec           *corev1.PodSpec
	count          int
	why            string // the API server's error
}

// listRejectedPods returns the refused pods of all ReplicaSets, ReplicationControllers, StatefulSets and Jobs. DaemonSets are left
// out, because they do not replace the pods of a lost node.
func listRejectedPods(state truth.ActualClusterState) []rejectedPods {
	var all []rejectedPods
	add := func(controller api.Object, part string, template *corev1.PodTemplateSpec, missing int32, why string) {
		if missing > 0 && why != "" && template != nil {
			all = append(all, rejectedPods{controller: controller.GetUID(), controllerName: part, spec: &template.Spec, count: int(missing), why: why})
		}
	}
	for _, set := range listObjects[*appsv1.ReplicaSet](state, api.ReplicaSets) {
		missing, why := rejectedReplicas(set)
		add(set, controllerOfReplicaSet(set), &set.Spec.Template, missing, why)
	}
	for _, rc := range listObjects[*corev1.ReplicationController](state, api.ReplicationControllers) {
		for _, c := range rc.Status.Conditions {
			if c.Type == corev1.ReplicationControllerReplicaFailure && c.Status == corev1.ConditionTrue {
				add(rc, nameOfObject(rc), rc.Spec.Template, ptr.Deref(rc.Spec.Replicas, 1)-rc.Status.Replicas, c.Message)
			}
		}
	}
	refusals := latestFailedCreateMessages(state) // StatefulSets and Jobs have no ReplicaFailure condition, so use their FailedCreate events.
	for _, set := range listObjects[*appsv1.StatefulSet](state, api.StatefulSets) {
		add(set, nameOfObject(set), &set.Spec.Template, ptr.Deref(set.Spec.Replicas, 1)-set.Status.Replicas, refusals[set.UID])
	}
	for _, job := range listObjects[*batchv1.Job](state, api.Jobs) {
		add(job, nameOfObject(job), &job.Spec.Template, wantedActivePods(job)-job.Status.Active, refusals[job.UID])
	}
	return all
}

// rejectedReplicas returns how many pods of a ReplicaSet the API server refuses to create, and the error message.
func rejectedReplicas(set *appsv1.ReplicaSet) (int32, string) {
	for _, c := range set.Status.Conditions {
		if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue && set.Spec.Replicas != nil {
			return *set.Spec.Replicas - set.Status.Replicas, c.Message
		}
	}
	return 0, ""
}

// latestFailedCreateMessages returns the message of each controller's latest FailedCreate event.
func latestFailedCreateMessages(state truth.ActualClusterState) map[types.UID]string {
	messages := map[types.UID]string{}
	times := map[types.UID]time.Time{}
	for _, event := range listObjects[*corev1.Event](state, api.Events) {
		if controller := event.InvolvedObject.UID; event.Reason == "FailedCreate" && !event.LastTimestamp.Time.Before(times[controller]) {
			messages[controller] = event.Message
			times[controller] = event.LastTimestamp.Time
		}
	}
	return messages
}

// wantedActivePods returns how many pods of a Job should be running now.
func wantedActivePods(job *batchv1.Job) int32 {
	for _, c := range job.Status.Conditions {
		if c.Status == corev1.ConditionTrue { // Any true condition means that the Job is suspended, finishing or finished.
			return 0
		}
	}
	parallelism := ptr.Deref(job.Spec.Parallelism, 1)
	switch {
	case job.Spec.Completions != nil:
		return min(parallelism, *job.Spec.Completions-job.Status.Succeeded)
	case job.Status.Succeeded > 0: // a work queue Job starts no more pods once one has succeeded
		return 0
	}
	return parallelism
}
