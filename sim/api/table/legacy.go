package table

import (
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the kubectl get tables that differed before v1.14 (pkg/printers/internalversion/printers.go, v1.11 to v1.14).

// legacyReleaseTable returns the table of a resource in releases up to v1.13. It reports false if the release uses the current
// table.
func legacyReleaseTable(res *api.Resource, release *api.Release) (table, bool) {
	switch {
	case res == api.Deployments && !release.Printers.WorkloadReadyColumn:
		return newTable("Name Desired# Current# Up-to-date# Available# Age"+workloadWideColumns, oldDeploymentCells), true
	case res == api.StatefulSets && !release.Printers.WorkloadReadyColumn:
		return newTable("Name Desired# Current# Age|Containers Images", oldStatefulSetCells), true
	case res == api.Jobs && !release.Printers.JobCompletions:
		return newTable("Name Desired Successful:int Age"+workloadWideColumns, oldJobCells), true
	case res == api.Events && !release.Printers.EventDetailsOnlyWhenWide:
		return newTable("Last_Seen First_Seen Count# Name Kind Subobject Type Reason Source Message",
			oldEventCells(7, 8, 9, -1, 4, 1, 2, 5, 6)), true
	case res == api.Events && !release.Printers.EventObjectColumn:
		return newTable("Last_Seen Type Reason Kind|Source|Message|Subobject First_Seen Count# Name",
			oldEventCells(1, 2, -1, 5, 6, 4, 7, 8, 9)), true
	}
	return table{}, false
}

func oldDeploymentCells(obj api.Object, now time.Time) []string {
	d := obj.(*appsv1.Deployment)
	modernCells := deploymentCells(obj, now)
	return append([]string{d.Name, formatInt32(ptr.Deref(d.Spec.Replicas, 0)), formatInt32(d.Status.Replicas)}, modernCells[2:]...)
}

func oldStatefulSetCells(obj api.Object, now time.Time) []string {
	s := obj.(*appsv1.StatefulSet)
	modernCells := statefulSetCells(obj, now)
	return append([]string{s.Name, formatInt32(ptr.Deref(s.Spec.Replicas, 0)), formatInt32(s.Status.Replicas)}, modernCells[2:]...)
}

func oldJobCells(obj api.Object, now time.Time) []string {
	j := obj.(*batchv1.Job)
	desired := "<none>"
	if n := j.Spec.Completions; n != nil {
		desired = strconv.Itoa(int(*n))
	}
	names, images := containerAndImageCells(&j.Spec.Template.Spec)
	return []string{j.Name, desired, formatInt32(j.Status.Succeeded), age(j, now), names, images,
		metav1.FormatLabelSelector(j.Spec.Selector)}
}

// oldEventCells returns a function that rearranges the current Event cells that follow LAST SEEN into the given order.
// The index -1 selects the involved object's kind.
func oldEventCells(order ...int) func(api.Object, time.Time) []string {
	return func(obj api.Object, now time.Time) []string {
		modernCells := eventCells(obj, now)
		cells := modernCells[:1:1]
		for _, i := range order {
			if i < 0 {
				cells = append(cells, obj.(*corev1.Event).InvolvedObject.Kind)
			} else {
				cells = append(cells, modernCells[i])
			}
		}
		return cells
	}
}
