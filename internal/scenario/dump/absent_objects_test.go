package dump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"

	"ksim/sim/api"
)

func shopObjectYAML(kind, name string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: %s, metadata: {name: %s, namespace: shop}}`, kind, name)
}

func TestAnObjectIsNotSynthesizedIfItsKindWasListed(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: shop}, spec: {nodeName: a, serviceAccountName: gone,
  priorityClassName: gone, priority: 5, containers: [{name: c, image: nginx,
    envFrom: [{configMapRef: {name: gone}}, {configMapRef: {name: extra, optional: true}}]}]}}`
	partial := mustRead(t, nodeReportingAt("a", "14:00"), pod)
	assert.NotNil(t, partial.objectStore.find(api.ServiceAccounts, "shop", "gone"))
	assert.NotNil(t, partial.objectStore.find(api.PriorityClasses, "", "gone"))
	assert.Empty(t, partial.NotModelled)

	full := mustRead(t, nodeReportingAt("a", "14:00"), pod,
		shopObjectYAML("ServiceAccount", "default"), shopObjectYAML("ConfigMap", "kube-root-ca.crt"),
		`{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: system-node-critical}, value: 2000001000}`)
	assert.Nil(t, full.objectStore.find(api.ServiceAccounts, "shop", "gone"))
	assert.Nil(t, full.objectStore.find(api.PriorityClasses, "", "gone"))
	assert.Contains(t, strings.Join(full.NotModelled, "\n"), "ConfigMaps that pods require (shop/gone) seem to be missing")

	created := []api.Object{full.objectStore.find(api.ConfigMaps, "shop", "gone")}
	assert.Empty(t, full.WithoutCaveatsAbout(created).NotModelled)
	assert.NotEmpty(t, full.WithoutCaveatsAbout(nil).NotModelled)
}

func TestOnlyAnExportedStorageClassShowsThatOthersAreAbsent(t *testing.T) {
	for metadata, isAbsent := range map[string]bool{"name: fast": false, "name: fast, resourceVersion: '1'": true} {
		d := mustRead(t, nodeReportingAt("a", "14:00"),
			`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {`+metadata+`}, provisioner: example.com}`)
		assert.Equal(t, isAbsent, d.IsAbsentFromCluster(api.StorageClasses, "", "other"), metadata)
	}
}

func TestAClaimThatTheSchedulerMissesStaysMissing(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), `{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: shop},
  spec: {containers: [{name: c, image: nginx}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]},
  status: {conditions: [{type: PodScheduled, status: "False", message: 'persistentvolumeclaim "data" not found'}]}}`)
	assert.Empty(t, d.List(api.PersistentVolumeClaims))
}

const refusedDeploymentYAML = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop},
  spec: {paused: true, selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}},
  status: {replicas: 1,
    conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate, message: "exceeded quota: small, requested: pods=1"}]}}`

func TestARefusalIsUnexplainedWithoutItsQuota(t *testing.T) {
	for quota, isUnexplained := range map[string]bool{"small": false, "other": true} {
		d := mustRead(t, nodeReportingAt("a", "14:00"), refusedDeploymentYAML, shopObjectYAML("ResourceQuota", quota))
		assert.Equal(t, isUnexplained, d.UnexplainedPodRefusal("deployment/shop/web") != "", quota)
		assert.Equal(t, isUnexplained, len(d.NotModelled) > 0, quota)
	}
}

func TestExportedWorkloadsSayWhatNoLongerHoldsThemBack(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), refusedDeploymentYAML,
		`{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {pod-security.kubernetes.io/enforce: restricted}}}`)
	assert.Equal(t, []string{"Pod Security labels"}, d.AdmissionControlKinds())
	assert.Regexp(t, `paused Deployments \(shop/web\).*refuses \(shop/web\)`, strings.Join(d.WorkloadNotes(), " "))
	assert.Contains(t, workloadManifestsOf(t, d), `"kind":"Namespace"`)
}

func TestAStatefulSetIsReconstructedFromItsOrdinalsAndCheckedAgainstItsPDB(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: db-%d, namespace: shop, labels: {app: db},
    ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]},
  spec: {nodeName: a, containers: [{name: c, image: nginx}]}}`
	d := mustRead(t, nodeReportingAt("a", "14:00"), fmt.Sprintf(pod, 5), fmt.Sprintf(pod, 6),
		`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db, namespace: shop},
  spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}, status: {expectedPods: 3, currentHealthy: 2}}`)
	set := d.objectStore.find(api.StatefulSets, "shop", "db").(*appsv1.StatefulSet)
	assert.Equal(t, &appsv1.StatefulSetOrdinals{Start: 5}, set.Spec.Ordinals)
	assert.EqualValues(t, 2, *set.Spec.Replicas)
	assert.Contains(t, strings.Join(d.NotModelled, "\n"), "PDBs (shop/db) expect more pods")

	failed := strings.Replace(fmt.Sprintf(pod, 0), "spec:", "status: {phase: Failed}, spec:", 1)
	d = mustRead(t, nodeReportingAt("a", "14:00"), failed, fmt.Sprintf(pod, 2))
	assert.EqualValues(t, 3, *d.objectStore.find(api.StatefulSets, "shop", "db").(*appsv1.StatefulSet).Spec.Replicas)
}
