package dump

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

func podOf(d *Dump, name string) *corev1.Pod {
	return d.objectStore.find(api.Pods, "shop", name).(*corev1.Pod)
}

func TestOnlyFailingPodsStayUnready(t *testing.T) {
	const now = `{apiVersion: v1, kind: Namespace, metadata: {name: shop, creationTimestamp: "2026-01-01T12:00:00Z"}}`
	unreadySince := func(at string) string {
		return `conditions: [{type: Ready, status: "False", lastTransitionTime: "2026-01-01T` + at + `:00Z"}]`
	}
	waiting := func(reason string) string {
		return unreadySince("11:59") + `, containerStatuses: [{name: a, state: {waiting: {reason: ` + reason + `}}}]`
	}
	for status, want := range map[string]string{
		waiting("CrashLoopBackOff"):  "container a is in CrashLoopBackOff",
		waiting("ImagePullBackOff"):  "container a is in ImagePullBackOff",
		waiting("ContainerCreating"): "",
		unreadySince("11:58"):        "",
		unreadySince("11:00"):        "it has not been Ready for more than 10 minutes",
	} {
		d := mustRead(t, now, strings.Replace(podYAML("ReplicaSet", "web", "web-x", "nodeName: m"), "phase: Running", "phase: Running, "+status, 1))
		assert.Equal(t, want, d.PodFailure(podOf(d, "web-x")), status)
		assert.Equal(t, want != "", len(podOf(d, "web-x").Spec.ReadinessGates) == 1, status)
	}
}

func TestOwnersAreFollowedThroughCustomResources(t *testing.T) {
	pod := func(name, labels, owner string) string {
		return `{apiVersion: v1, kind: Pod, metadata: {name: ` + name + `, namespace: shop, labels: {` + labels + `},
  ownerReferences: [{` + owner + `, uid: u-` + name + `, controller: true}]}, spec: {nodeName: m, containers: [{name: a, image: a}]}}`
	}
	d := mustRead(t,
		pod("broker", "app: a", "apiVersion: core.strimzi.io/v1beta2, kind: StrimziPodSet, name: brokers"),
		`{apiVersion: core.strimzi.io/v1beta2, kind: StrimziPodSet, metadata: {name: brokers, namespace: shop,
  ownerReferences: [{apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, name: queue, uid: k, controller: false}]}}`,
		pod("canary", "rollouts-pod-template-hash: 5d8c", "apiVersion: apps/v1, kind: ReplicaSet, name: web-5d8c"),
		`{apiVersion: v1, kind: Pod, metadata: {name: bare, namespace: shop}}`)
	assert.Equal(t, []Owner{{"core.strimzi.io", "StrimziPodSet", "brokers"}, {"kafka.strimzi.io", "Kafka", "queue"}},
		d.OwnerChain(podOf(d, "broker")))
	kind, name := d.TopOwner(podOf(d, "canary"))
	assert.Equal(t, "Rollout web", kind+" "+name)
	assert.Empty(t, d.OwnerChain(podOf(d, "bare")))
}

func TestAMissingVolumeStaysWithItsPod(t *testing.T) {
	node := nodeYAML("m", "labels: {kubernetes.io/hostname: m, topology.kubernetes.io/zone: b}")
	pod := podYAML("ReplicaSet", "db", "db-x", "nodeName: m, volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]")
	for driver, want := range map[string]string{"unknown.example.com": "b", "rancher.io/local-path": "m", "efs.csi.aws.com": ""} {
		d := mustRead(t, node, pod, `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop,
  annotations: {volume.kubernetes.io/storage-provisioner: `+driver+`}}, spec: {storageClassName: disk, volumeName: v}}`)
		place := ""
		if affinity := d.objectStore.find(api.PersistentVolumes, "", "v").(*corev1.PersistentVolume).Spec.NodeAffinity; affinity != nil {
			place = affinity.Required.NodeSelectorTerms[0].MatchExpressions[0].Values[0]
		}
		assert.Equal(t, want, place, driver)
		assert.Contains(t, strings.Join(d.Assumed, "\n"), "volumes that are not in the files (shop/data)")
	}
}

func TestAutomationIsNamed(t *testing.T) {
	for object, want := range map[string]string{
		nodeYAML("m", "labels: {karpenter.sh/nodepool: default}"):                                        "Karpenter",
		`{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: a}}`:                        "KEDA",
		`{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{image: "r:5/kured:1"}]}}`: "kured",
	} {
		found := mustRead(t, object).Automation
		if assert.Len(t, found, 1, want) {
			assert.Contains(t, found[0], want)
		}
	}
	assert.Empty(t, mustRead(t, nodesAndPodsYAML).Automation)
}

func TestDamagedFilesOfAFolderAreSkippedWhole(t *testing.T) {
	for name, text := range map[string]string{
		"truncated.json":  `{"apiVersion": "v1", "items": [{"kind": "Pod"`,
		"truncated.yaml":  "apiVersion: v1\nitems:\n- " + strings.ReplaceAll(nodeYAML("x", ""), "\n", "") + "\n- apiVersion: v1\n  ki",
		"wrong-type.yaml": nodeYAML("x", "") + "\n---\n{apiVersion: v1, kind: Node, metadata: {name: z}, spec: 1}",
		"zeros.yaml":      "\x00\x00\x00",
	} {
		f := &FileConcatenator{}
		f.Add(name, []byte(text))
		f.Add("nodes.yaml", []byte(nodeYAML("m", "")))
		d := mustRead(t, string(f.Text()))
		if assert.Len(t, d.SkippedFiles, 1, name) {
			assert.Equal(t, "cluster.yaml/"+name, d.SkippedFiles[0].Name)
		}
		assert.Equal(t, 1, d.Nodes(), name)
	}
}

func TestOnlyALongRemainingGracePeriodGivesANotice(t *testing.T) {
	for seconds, want := range map[string]bool{"30": false, "7200": true} {
		d := mustRead(t, `{apiVersion: v1, kind: Pod, metadata: {name: old, namespace: shop, creationTimestamp: "2026-01-01T12:00:00Z",
  deletionTimestamp: "2026-01-01T14:00:00Z", deletionGracePeriodSeconds: `+seconds+`}, spec: {nodeName: m}}`)
		assert.Equal(t, want, strings.Contains(strings.Join(d.NotModelled, "\n"), "long grace period (shop/old)"), seconds)
	}
}

func TestAPriorityClassThatTheTemplateLacksIsNotLostSilently(t *testing.T) {
	const set = `{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web, namespace: shop}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: a, image: a}]}}}}`
	pod := podYAML("ReplicaSet", "web", "web-x", "nodeName: m, priority: 7, priorityClassName: gold")
	d := mustRead(t, set, pod)
	assert.Equal(t, "gold", d.defaultPriorityClass())
	assert.Contains(t, strings.Join(d.Assumed, "\n"), "gold is the global default")
	assert.NotContains(t, strings.Join(d.NotModelled, "\n"), "priority class")

	d = mustRead(t, set, pod, `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: gold}, value: 7}`)
	assert.Empty(t, d.defaultPriorityClass())
	assert.Contains(t, strings.Join(d.NotModelled, "\n"), "a priority class that their template lacks (shop/web)")
}

func TestASynthesizedTemplateHasNoEphemeralContainers(t *testing.T) {
	d := mustRead(t, podYAML("ReplicaSet", "web", "web-x", "nodeName: m, ephemeralContainers: [{name: debugger, image: busybox}]"))
	set := d.objectStore.find(api.ReplicaSets, "shop", "web").(*appsv1.ReplicaSet)
	assert.Empty(t, set.Spec.Template.Spec.EphemeralContainers, "the API server would refuse the replacement")
}

func TestWorkloadManifestsKeepTheNamespaceLabelsThatAffinitiesSelect(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"),
		`{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: a, pod-security.kubernetes.io/enforce: restricted}}}`,
		`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: shop}, spec: {nodeName: a, containers: [{name: c, image: nginx}],
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {}, namespaceSelector: {matchLabels: {team: a}}}]}}}}`)
	assert.Contains(t, workloadManifestsOf(t, d), `"kind":"Namespace","metadata":{"labels":{"team":"a"},"name":"shop"}`)
}

func TestAHandwrittenPodGetsThePriorityOfItsClass(t *testing.T) {
	const classes = `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: usual}, value: 10, globalDefault: true}`
	for spec, want := range map[string]int32{
		"priorityClassName: high,":                    1000,
		"priorityClassName: system-cluster-critical,": 2_000_000_000,
		"priorityClassName: high, priority: 5,":       5,
		"":                                            10,
	} {
		d := mustRead(t, classes, nodeReportingAt("a", "14:00"), `{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: kube-system},
  spec: {`+spec+` nodeName: a, containers: [{name: c, image: nginx}]}}`)
		assert.Equal(t, &want, d.List(api.Pods)[0].(*corev1.Pod).Spec.Priority, spec)
	}
}
