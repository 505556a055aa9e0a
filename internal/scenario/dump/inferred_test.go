package dump

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// podYAML returns the YAML of a pod whose owner is not in the dump.
func podYAML(kind, owner, name, spec string) string {
	return `{apiVersion: v1, kind: Pod, metadata: {name: ` + name + `, namespace: shop, uid: ` + name + `,
  labels: {app: ` + owner + `, controller-revision-hash: old}, ownerReferences: [{apiVersion: v1, kind: ` + kind + `,
  name: ` + owner + `, uid: ` + owner + `, controller: true}]}, spec: {` + spec + `, containers: [{name: a, image: a}]},
  status: {phase: Running}}`
}

// TestMissingOwnersAreSynthesized checks that pods get their owners back. A pod without an owner would not be replaced
// when its node is lost.
func TestMissingOwnersAreSynthesized(t *testing.T) {
	d := mustRead(t, podYAML("StatefulSet", "db", "db-1", `nodeName: m,
    volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-1}}]`),
		podYAML("ReplicationController", "web", "web-x", "nodeName: m"), podYAML("Job", "once", "once-x", "nodeName: m"),
		podYAML("Kafka", "queue", "queue-x", "nodeName: m"))
	db := d.objectStore.find(api.StatefulSets, "shop", "db").(*appsv1.StatefulSet)
	assert.EqualValues(t, 2, *db.Spec.Replicas, "db-1 is the second of them")
	assert.Empty(t, db.Spec.Template.Spec.Volumes)
	require.Len(t, db.Spec.VolumeClaimTemplates, 1)
	assert.Equal(t, "data", db.Spec.VolumeClaimTemplates[0].Name)
	pod := d.objectStore.find(api.Pods, "shop", "db-1").(*corev1.Pod)
	assert.Equal(t, db.Status.UpdateRevision, pod.Labels[appsv1.ControllerRevisionHashLabelKey], "it is not updated")
	web := d.objectStore.find(api.ReplicationControllers, "shop", "web").(*corev1.ReplicationController)
	assert.EqualValues(t, 1, *web.Spec.Replicas)
	assert.EqualValues(t, 1, *d.objectStore.find(api.Jobs, "shop", "once").(*batchv1.Job).Spec.Completions)
	queue := d.objectStore.find(api.Pods, "shop", "queue-x").(*corev1.Pod)
	assert.Equal(t, "kafka/shop/queue", OwningCustomResource(queue))
	assert.Empty(t, queue.OwnerReferences, "the garbage collector would delete it")
}

// TestTerminatedPodsAreNotReplaced covers OpenShift, which keeps the finished deployer pod of a ReplicationController.
// That pod has different labels, so an owner built from the common labels would select nothing and create pods forever.
func TestTerminatedPodsAreNotReplaced(t *testing.T) {
	over := strings.Replace(podYAML("ReplicationController", "web", "web-deploy", "nodeName: m"), "Running", "Succeeded", 1)
	over = strings.Replace(over, "app: web", "deployer: web", 1)
	d := mustRead(t, over, podYAML("ReplicationController", "web", "web-x", "nodeName: m"))
	web := d.objectStore.find(api.ReplicationControllers, "shop", "web").(*corev1.ReplicationController)
	assert.Equal(t, map[string]string{"app": "web"}, web.Spec.Selector)
	assert.EqualValues(t, 1, *web.Spec.Replicas)
	assert.Nil(t, mustRead(t, over).objectStore.find(api.ReplicationControllers, "shop", "web"))
}

// TestInferredNodeAdmitsItsPods checks the labels and pod capacity of an inferred node, since the kubelet rejects pods
// that do not match their node.
func TestInferredNodeAdmitsItsPods(t *testing.T) {
	d := mustRead(t, podYAML("ReplicaSet", "a", "a-x", `nodeName: m, nodeSelector: {disk: ssd}`),
		podYAML("ReplicaSet", "b", "b-x", `nodeName: m, affinity: {nodeAffinity:
  {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions:
  [{key: pool, operator: In, values: [blue, green]}, {key: gpu, operator: Exists}]}]}}}`))
	node := d.objectStore.find(api.Nodes, "", "m").(*corev1.Node)
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		assert.True(t, api.MatchesNode(&pod.Spec, node), pod.Name)
	}
	assert.Equal(t, "blue", node.Labels["pool"])

	var many []string
	for i := range 120 {
		many = append(many, podYAML("ReplicaSet", "a", "a-"+strings.Repeat("x", i+1), "nodeName: m"))
	}
	s := &spec.ClusterSpec{}
	require.NoError(t, mustRead(t, many...).FillClusterSpec(s))
	assert.EqualValues(t, 120, s.RestoredState.Nodes["m"].Allocatable.Pods().Value())
}

// TestClaimOfSeveralNodesIsShared checks that a claim mounted on several nodes becomes ReadWriteMany. Otherwise its
// volume would attach only to the first node.
func TestClaimOfSeveralNodesIsShared(t *testing.T) {
	const volume = `volumes: [{name: a, persistentVolumeClaim: {claimName: files}}], nodeName: `
	one := mustRead(t, podYAML("ReplicaSet", "a", "a-x", volume+"m"), podYAML("ReplicaSet", "a", "a-y", volume+"m"))
	two := mustRead(t, podYAML("ReplicaSet", "a", "a-x", volume+"m"), podYAML("ReplicaSet", "a", "a-y", volume+"other"))
	wanted := map[*Dump]corev1.PersistentVolumeAccessMode{one: corev1.ReadWriteOnce, two: corev1.ReadWriteMany}
	for d, want := range wanted {
		claim := d.objectStore.find(api.PersistentVolumeClaims, "shop", "files").(*corev1.PersistentVolumeClaim)
		assert.Equal(t, []corev1.PersistentVolumeAccessMode{want}, claim.Spec.AccessModes)
	}
}

// TestReleaseIsInferredFromAPIVersions covers a dump without Nodes, where only a Deployment's old API group reveals the
// Kubernetes release.
func TestReleaseIsInferredFromAPIVersions(t *testing.T) {
	d := mustRead(t, podYAML("ReplicaSet", "a", "a-x", "nodeName: m"),
		`{apiVersion: extensions/v1beta1, kind: Deployment, metadata: {name: a, namespace: shop}, spec: {replicas: 1,
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: a}]}}}}`)
	assert.Equal(t, "v1.15", d.release.MinorVersion())
	assert.NotNil(t, d.objectStore.find(api.Deployments, "shop", "a"))
}
