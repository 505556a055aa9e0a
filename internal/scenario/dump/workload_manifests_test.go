package dump

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

func workloadManifestsOf(t *testing.T, d *Dump) string {
	text, err := d.WorkloadManifests(func(api.Object) bool { return false }, func(string) bool { return false })
	require.NoError(t, err)
	return string(text)
}

func TestAnExportedClaimGetsAVolumeLikeItsPresentOne(t *testing.T) {
	const (
		affinity = `, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %s, operator: In, values: [a]}]}]}}`
		nfs      = `nfs: {server: s, path: /}`
	)
	local := `local: {path: /d}` + fmt.Sprintf(affinity, corev1.LabelHostname)
	disk := `csi: {driver: ebs.csi.aws.com, volumeHandle: v}` + fmt.Sprintf(affinity, corev1.LabelTopologyZone)
	for _, tt := range []struct {
		class, provisioner, volume string
		wantProvisioner            string
		wantReach                  provisioner.VolumeReach
	}{
		{"", "unused", local, provisioner.SyntheticFileDriver, provisioner.ReachOneNode},
		{"", "unused", disk, provisioner.SyntheticDiskDriver, provisioner.ReachOneZone},
		{"missing", "unused", nfs, provisioner.SyntheticFileDriver, provisioner.ReachAnywhere},
		{"fast", api.NoProvisioner, nfs, provisioner.SyntheticFileDriver, provisioner.ReachAnywhere},
		{"fast", "rancher.io/local-path", local, provisioner.SyntheticFileDriver, provisioner.ReachOneNode},
		{"fast", "ebs.csi.aws.com", nfs, provisioner.SyntheticFileDriver, provisioner.ReachAnywhere},
		{"fast", "ebs.csi.aws.com", disk, "ebs.csi.aws.com", provisioner.ReachOneZone},
	} {
		d := mustRead(t, nodeReportingAt("a", "14:00"),
			fmt.Sprintf(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: %s}`, tt.provisioner),
			fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: {storageClassName: %q, %s}}`, tt.class, tt.volume),
			fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop},
  spec: {storageClassName: %q, volumeName: v, accessModes: [ReadWriteOnce]}}`, tt.class))
		exported := mustRead(t, nodeReportingAt("a", "14:00"), workloadManifestsOf(t, d)).objectStore
		claim := exported.find(api.PersistentVolumeClaims, "shop", "data").(*corev1.PersistentVolumeClaim)
		class := exported.find(api.StorageClasses, "", api.StorageClassOfClaim(claim)).(*storagev1.StorageClass)
		assert.Equal(t, tt.wantProvisioner, class.Provisioner, tt)
		assert.Equal(t, tt.wantReach, provisioner.ReachOf(class, nil), tt)
		if tt.provisioner == "ebs.csi.aws.com" {
			assert.Equal(t, tt.provisioner, exported.find(api.StorageClasses, "", "fast").(*storagev1.StorageClass).Provisioner, tt)
		}
		assert.False(t, claim.Spec.Resources.Requests.Storage().IsZero(), tt)
	}
}

func TestExportedWorkloadsCanStartInAnotherCluster(t *testing.T) {
	text := workloadManifestsOf(t, mustRead(t, nodeReportingAt("a", "14:00"),
		`{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, ports: [{port: 80, nodePort: 8080}]}}`,
		`{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: kata}, handler: kata,
  scheduling: {nodeSelector: {pool: metal, topology.kubernetes.io/zone: a}}}`,
		`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true, selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}}}`))
	assert.NotContains(t, text, "8080")
	assert.NotContains(t, text, "paused")
	assert.Contains(t, text, `"nodeSelector":{"topology.kubernetes.io/zone":"a"}`)
}

func TestWorkloadNotesSayWhatDiffersInAnotherCluster(t *testing.T) {
	const objects = `{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web, namespace: %[1]s, uid: %[1]s}, spec: {future: 1,
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web-1, namespace: %[1]s, labels: {app: web},
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: %[1]s, controller: true}]},
  spec: {nodeName: a, nodeSelector: {pool: metal, topology.kubernetes.io/zone: a}, containers: [{name: c, image: nginx}]},
  status: {phase: Running, conditions: [{type: Ready, status: "False"}]}}`
	d := mustRead(t, nodeReportingAt("a", "14:00"), fmt.Sprintf(objects, "shop"), fmt.Sprintf(objects, "kube-system"))
	notes := strings.Join(d.WorkloadNotes(), "\n")
	assert.Contains(t, notes, "fail in the dump (shop/web)")
	assert.Contains(t, notes, "admission has added to pods are left out: shop/web (pool)")
	assert.Contains(t, notes, `(shop/web): the unknown field "spec.future"`)
	workload, _ := api.WorkloadOf(podOf(d, "web-1"))
	assert.Equal(t, map[string]string{corev1.LabelTopologyZone: "a"}, d.PortablePodEdits()[workload].NodeSelector)
}

func TestExportedWorkloadsKeepWhatTheyDependOn(t *testing.T) {
	text, err := os.ReadFile("testdata/operator-and-file-servers.yaml")
	require.NoError(t, err)
	d := mustRead(t, string(text))
	describesWorkload := func(key string) bool { return strings.HasPrefix(key, "ksim.dev/") }
	manifests, err := d.WorkloadManifests(func(api.Object) bool { return false }, describesWorkload)
	require.NoError(t, err)
	exported := mustRead(t, nodeReportingAt("a", "14:00"), string(manifests)).objectStore
	queue := exported.find(api.StatefulSets, "default", "queue")
	assert.Equal(t, "majority", queue.GetAnnotations()["ksim.dev/quorum"])
	assert.Equal(t, "2", api.PodTemplateOf(queue).Annotations["ksim.dev/quorum"], "the custom resource's value")
	assert.Equal(t, map[string]string{"ksim.dev/needs": "queue"}, exported.find(api.StatefulSets, "default", "web").GetAnnotations())
	claim := exported.find(api.PersistentVolumeClaims, "default", "shared").(*corev1.PersistentVolumeClaim)
	class := exported.find(api.StorageClasses, "", api.StorageClassOfClaim(claim)).(*storagev1.StorageClass)
	assert.Equal(t, "nfs.default.svc", class.Parameters["server"])
	assert.Contains(t, strings.Join(d.WorkloadNotes(), "\n"), "whose file server is a node or in kube-system (default/archive)")
}
