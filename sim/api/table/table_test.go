package table

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// The expected columns come from printers.go in v1.11 to v1.14. Brackets mark wide columns.
func TestColumnsMatchRelease(t *testing.T) {
	for _, tt := range []struct {
		res          *api.Resource
		minor, until int
		want         string
	}{
		{api.Pods, 11, 12, "NAME,READY,STATUS,RESTARTS,AGE,[IP],[NODE],[NOMINATED NODE]"},
		{api.Pods, 13, 36, "NAME,READY,STATUS,RESTARTS,AGE,[IP],[NODE],[NOMINATED NODE],[READINESS GATES]"},
		{api.Deployments, 11, 12, "NAME,DESIRED,CURRENT,UP-TO-DATE,AVAILABLE,AGE,[CONTAINERS],[IMAGES],[SELECTOR]"},
		{api.Deployments, 13, 36, "NAME,READY,UP-TO-DATE,AVAILABLE,AGE,[CONTAINERS],[IMAGES],[SELECTOR]"},
		{api.StatefulSets, 11, 12, "NAME,DESIRED,CURRENT,AGE,[CONTAINERS],[IMAGES]"},
		{api.StatefulSets, 13, 36, "NAME,READY,AGE,[CONTAINERS],[IMAGES]"},
		{api.Jobs, 11, 11, "NAME,DESIRED,SUCCESSFUL,AGE,[CONTAINERS],[IMAGES],[SELECTOR]"},
		{api.Jobs, 12, 29, "NAME,COMPLETIONS,DURATION,AGE,[CONTAINERS],[IMAGES],[SELECTOR]"},
		{api.Services, 11, 36, "NAME,TYPE,CLUSTER-IP,EXTERNAL-IP,PORT(S),AGE,[SELECTOR]"},
		{api.Nodes, 11, 36, "NAME,STATUS,ROLES,AGE,VERSION,[INTERNAL-IP],[EXTERNAL-IP],[OS-IMAGE],[KERNEL-VERSION]," +
			"[CONTAINER-RUNTIME]"},
		{api.Events, 11, 11, "LAST SEEN,FIRST SEEN,COUNT,NAME,KIND,SUBOBJECT,TYPE,REASON,SOURCE,MESSAGE"},
		{api.Events, 12, 13, "LAST SEEN,TYPE,REASON,KIND,[SOURCE],MESSAGE,[SUBOBJECT],[FIRST SEEN],[COUNT],[NAME]"},
	} {
		for minor := tt.minor; minor <= tt.until; minor++ {
			var names []string
			for _, c := range Make(tt.res, nil, time.Time{}, api.ReleaseOf(minor)).ColumnDefinitions {
				c.Name = strings.ToUpper(c.Name)
				heading := c.Name
				if c.Priority > 0 {
					heading = "[" + c.Name + "]"
				}
				names = append(names, heading)
			}
			assert.Equal(t, tt.want, strings.Join(names, ","), "v1.%d", minor)
		}
	}
}

func TestOldReleaseCellsMatchColumns(t *testing.T) {
	n, now := int32(3), time.Unix(1e6, 0)
	meta := metav1.ObjectMeta{Name: "x", CreationTimestamp: metav1.NewTime(now.Add(-130 * time.Second))}
	deployment := &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: &n},
		Status: appsv1.DeploymentStatus{Replicas: 4, UpdatedReplicas: 2, AvailableReplicas: 1}}
	set := &appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Replicas: &n},
		Status: appsv1.StatefulSetStatus{Replicas: 2}}
	event := &corev1.Event{ObjectMeta: meta, FirstTimestamp: meta.CreationTimestamp, LastTimestamp: metav1.NewTime(now),
		Count: 5, Type: "Normal", Reason: "Pulled", Message: "m", Source: corev1.EventSource{Component: "kubelet"},
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: "p", FieldPath: "f"}}
	for _, tt := range []struct {
		res   *api.Resource
		obj   api.Object
		minor int
		want  []any
	}{
		{api.Deployments, deployment, 12, []any{"x", "3", "4", "2", "1", "2m10s", "", "", "<none>"}},
		{api.Deployments, deployment, 11, []any{"x", "3", "4", "2", "1", "2m", "", "", "<none>"}},
		{api.StatefulSets, set, 12, []any{"x", "3", "2", "2m10s", "", ""}},
		{api.Jobs, &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{Completions: &n},
			Status: batchv1.JobStatus{Succeeded: 1}}, 11, []any{"x", "3", "1", "2m", "", "", "<none>"}},
		{api.Events, event, 11, []any{"0s", "2m10s", "5", "x", "Pod", "f", "Normal", "Pulled", "kubelet", "m"}},
		{api.Events, event, 12, []any{"0s", "Normal", "Pulled", "Pod", "kubelet", "m", "f", "2m10s", "5", "x"}},
	} {
		cells := Make(tt.res, []api.Object{tt.obj}, now, api.ReleaseOf(tt.minor)).Rows[0].Cells
		assert.Equal(t, fmt.Sprintln(tt.want...), fmt.Sprintln(cells...), "v1.%d", tt.minor)
	}
}

// Since v1.31, a deleted pod in a terminal phase is no longer shown as Terminating.
func TestDeletedTerminalPodsShowTerminatingBeforeV131(t *testing.T) {
	gone := metav1.NewTime(time.Unix(1e6, 0))
	pod := &corev1.Pod{Name: "x", DeletionTimestamp: &gone}
	for _, tt := range []struct {
		phase corev1.PodPhase
		minor int
		want  string
	}{
		{corev1.PodRunning, 30, "Terminating"}, {corev1.PodSucceeded, 30, "Terminating"},
		{corev1.PodRunning, 31, "Terminating"}, {corev1.PodSucceeded, 31, "Succeeded"},
	} {
		pod.Status.Phase = tt.phase
		cells := Make(api.Pods, []api.Object{pod}, gone.Time, api.ReleaseOf(tt.minor)).Rows[0].Cells
		assert.Equal(t, tt.want, cells[2], "%s, v1.%d", tt.phase, tt.minor)
	}
}
