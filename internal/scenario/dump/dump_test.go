package dump

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// nodesAndPodsYAML is an excerpt of "kubectl get nodes,pods" output. Its pod needs a Secret, a ConfigMap, a
// PersistentVolumeClaim, a PriorityClass, a ReplicaSet and a Deployment, all of which are missing.
const nodesAndPodsYAML = `apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata: {name: ip-10-0-0-1.example.com, uid: n1, creationTimestamp: "2026-11-22T11:36:20Z",
    labels: {topology.kubernetes.io/zone: a}}
  spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute}, {key: gpu, effect: NoSchedule}]}
  status:
    allocatable: {cpu: 3920m, memory: 7Gi, pods: "30", nvidia.com/gpu: "2"}
    capacity: {cpu: "4", memory: 8Gi, pods: "30", nvidia.com/gpu: "2"}
    conditions: [{type: Ready, status: "False"}]
    nodeInfo: {kubeletVersion: v1.33.4-eks-1}
- apiVersion: v1
  kind: Pod
  metadata:
    name: web-5d8c-x1
    namespace: shop
    creationTimestamp: "2026-11-22T11:46:20Z"
    labels: {app: web, pod-template-hash: 5d8c}
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-5d8c, uid: r1, controller: true}]
  spec:
    nodeName: ip-10-0-0-1.example.com
    priority: 7
    priorityClassName: gold
    serviceAccountName: seller
    containers:
    - name: web
      image: web:1
      env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}]
    volumes:
    - {name: settings, configMap: {name: settings}}
    - {name: data, persistentVolumeClaim: {claimName: data}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- {apiVersion: example.com/v1, kind: Backup, metadata: {name: nightly}}
kind: List
`

func mustRead(t *testing.T, texts ...string) *Dump {
	t.Helper()
	var files []File
	for _, text := range texts {
		files = append(files, File{"cluster.yaml", []byte(text)})
	}
	d, err := Read(files, Options{})
	require.NoError(t, err)
	return d
}

// TestMissingDependenciesAreSynthesized covers dumps that contain only some kinds. Without the missing objects, the
// garbage collector would delete the pods and replacements could not start.
func TestMissingDependenciesAreSynthesized(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML)
	set := d.objectStore.find(api.ReplicaSets, "shop", "web-5d8c").(*appsv1.ReplicaSet)
	assert.EqualValues(t, "r1", set.UID)
	assert.EqualValues(t, 1, *set.Spec.Replicas)
	assert.Empty(t, set.Spec.Template.Spec.NodeName)
	assert.NotNil(t, d.objectStore.find(api.ServiceAccounts, "shop", "seller"))
	assert.Contains(t, d.objectStore.find(api.Secrets, "shop", "login").(*corev1.Secret).Data, "password")
	for resource, name := range map[*api.Resource]string{api.ConfigMaps: "shop/settings", api.PriorityClasses: "/gold",
		api.PersistentVolumeClaims: "shop/data", api.PersistentVolumes: "/pv-of-shop-data", api.Namespaces: "/shop"} {
		namespace, name, _ := strings.Cut(name, "/")
		assert.NotNil(t, d.objectStore.find(resource, namespace, name), "%s %s", resource, name)
	}
	assert.Equal(t, []api.Object{set}, d.Workloads())
}

// TestDeploymentKeepsItsPods checks that a missing ReplicaSet is synthesized to match its Deployment, so that the
// Deployment does not start a rollout.
func TestDeploymentKeepsItsPods(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop, uid: d1},
  spec: {replicas: 1, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: web, image: "web:1"}]}}}}`)
	set := d.objectStore.find(api.ReplicaSets, "shop", "web-5d8c").(*appsv1.ReplicaSet)
	deployment := d.objectStore.find(api.Deployments, "shop", "web").(*appsv1.Deployment)
	assert.EqualValues(t, "d1", set.OwnerReferences[0].UID)
	assert.Equal(t, map[string]string{"app": "web", "pod-template-hash": "5d8c"}, set.Spec.Selector.MatchLabels)
	assert.Equal(t, deployment.Spec.Template.Spec, set.Spec.Template.Spec)
	assert.Equal(t, map[string]string{"app": "web"}, deployment.Spec.Selector.MatchLabels)
	assert.Equal(t, []api.Object{deployment}, d.Workloads())
	assert.EqualValues(t, 1, deployment.Generation, "without a generation, a new template would never be rolled out")
}

// TestMissingNodesAreInferredFromPods checks that an inferred node is large enough for its pods.
func TestMissingNodesAreInferredFromPods(t *testing.T) {
	d := mustRead(t, `{apiVersion: v1, kind: Pod, metadata: {name: a, labels: {topology.kubernetes.io/zone: b}}, spec: {
  nodeName: m, containers: [{name: a, image: a, resources: {requests: {cpu: "6", memory: 1Gi}}}]}}`)
	s := &spec.ClusterSpec{}
	require.NoError(t, d.FillClusterSpec(s))
	assert.Equal(t, []spec.Machine{{Name: "m", Zone: "b", Roles: []spec.Role{spec.RoleWorker}}}, s.Workers())
	assert.Equal(t, "6", s.RestoredState.Nodes["m"].Allocatable.Cpu().String())
	assert.Equal(t, "16Gi", s.RestoredState.Nodes["m"].Allocatable.Memory().String())
}

// TestWorkersPrefersMostCriticalNodes expects node c, which runs an entire workload, to rank above a and b, which each
// run half of one.
func TestWorkersPrefersMostCriticalNodes(t *testing.T) {
	var pods []string
	for name, set := range map[string]string{"a": "half", "b": "half", "c": "whole"} { // any order: the pods are sorted below
		pods = append(pods, strings.NewReplacer("NAME", name, "SET", set).Replace(`{apiVersion: v1, kind: Pod,
  metadata: {name: NAME, labels: {app: SET}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: SET,
    uid: SET, controller: true}]},
  spec: {nodeName: NAME, containers: [{name: a, image: a}]}}`))
	}
	slices.Sort(pods)
	assert.Equal(t, []string{"node/c"}, mustRead(t, strings.Join(pods, "\n---\n")).MostCriticalWorkers(1))
}

// TestNodesBecomeMachines checks that machines keep their Nodes' zones, allocatable resources and user-defined taints.
func TestNodesBecomeMachines(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML)
	s := &spec.ClusterSpec{}
	require.NoError(t, d.FillClusterSpec(s))
	assert.Equal(t, "v1.33", s.KubernetesVersion)
	assert.Equal(t, []spec.Machine{{Name: "ip-10-0-0-1.example.com", Zone: "a", Roles: []spec.Role{spec.RoleWorker}}}, s.Workers())
	assert.Equal(t, spec.InstallSystemd, s.InstallMethod, "no node has the role of a control plane: it is managed")
	status := s.RestoredState.Nodes["ip-10-0-0-1.example.com"]
	assert.Equal(t, "3920m", status.Allocatable.Cpu().String())
	node := d.objectStore.find(api.Nodes, "", "ip-10-0-0-1.example.com").(*corev1.Node)
	assert.Equal(t, []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}, node.Spec.Taints)
	pod := d.objectStore.find(api.Pods, "shop", "web-5d8c-x1")
	assert.Equal(t, sim.New(0).WallClockTime(0), pod.GetCreationTimestamp().UTC(),
		"the newest object is made when the simulation begins")
	caveats := strings.Join(slices.Concat(d.NotModelled, d.Assumed), "\n")
	for _, word := range []string{"not Ready", "a provider", "Backup.example.com", "shop/data"} {
		assert.Contains(t, caveats, word)
	}
}

func TestOnlyACSIDriverForTheBuiltInDriverIsReported(t *testing.T) {
	const driver = "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {attachRequired: false}, metadata: {name: "
	d := mustRead(t, nodesAndPodsYAML, driver+"disk.csi.ksim.dev}}", driver+"example.com}}")
	assert.Contains(t, strings.Join(d.NotModelled, "\n"), "CSIDriver (disk.csi.ksim.dev): it has no effect")
}

// TestSecretValuesAreErased checks that only a Secret's keys are kept, since pods refer to them.
func TestSecretValuesAreErased(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML, `{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: shop, annotations:
  {kubectl.kubernetes.io/last-applied-configuration: '{"data":{"password":"aHVudGVyMg=="}}'}},
  data: {password: aHVudGVyMg==}}`)
	found := false
	for _, key := range d.restoredState.Keys {
		assert.NotContains(t, string(key.Value), "hunter2", key.Name)
		assert.NotContains(t, string(key.Value), "aHVudGVyMg", key.Name)
		found = found || key.Name == "/registry/secrets/shop/login" && bytes.Contains(key.Value, []byte("password"))
	}
	assert.True(t, found)
}

// TestReadAcceptsAllDumpFormats reads the same objects as YAML documents, as JSON, and as Lists with different
// indentation.
func TestReadAcceptsAllDumpFormats(t *testing.T) {
	const a = `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`
	b := strings.Replace(a, `"a"`, `"b"`, 1)
	for name, text := range map[string]string{
		"documents":   "# from kwokctl\n---\n" + a + "\n---\n" + b + "\n",
		"JSON":        `{"kind":"List","apiVersion":"v1","items":[` + a + "," + b + `]}`,
		"kubectl":     "apiVersion: v1\nitems:\n- " + a + "\n- " + b + "\nkind: List\n",
		"indented":    "kind: List\napiVersion: v1\nitems:\n  - " + a + "\n  - " + b + "\n",
		"typed lists": "---\nkind: NamespaceList\napiVersion: v1\nitems: [" + a + "]\n---\n" + b,
		"two lists":   "apiVersion: v1\nitems:\n- " + a + "\nkind: List\nWarning: deprecated\napiVersion: v1\nitems:\n- " + b + "\nkind: List\n",
		"prose": "$ kubectl get ns -o yaml\nsudo: unable to resolve host\napiVersion: v1\nitems:\n- " + a + "\n- " + b +
			"\nkind: List\nitems: null\nError from server (NotFound): no\nConnection to 10.0.0.1 closed.\n",
		"quoted header": "apiVersion: \"v1\" # core\nitems:\n- metadata: {name: a}\n- metadata: {name: b}\nkind: 'NamespaceList'\n",
		"aliases": "apiVersion: v1\nitems:\n- metadata:\n    name: a\n    labels: &id001 {x: z}\n" +
			"- metadata:\n    name: b\n    labels: *id001\nkind: NamespaceList\n",
		"a comment like Helm's": "--- # Source: x/a.yaml\n" + a + "\n---\n" + b,
		"kubectl cluster-info dump": `{"kind":"NamespaceList","apiVersion":"v1","items":[{"metadata":{"name":"a"}}]}
==== START logs for container web of pod shop/web ====
{ "no": object
==== END logs for container web of pod shop/web ====
{"kind":"NamespaceList","apiVersion":"v1","items":[{"metadata":{"name":"b"}}]}
Cluster info dumped to standard output
`,
		"kubectl cluster-info dump -o yaml": "---\napiVersion: v1\nitems:\n- metadata:\n    name: a\n- metadata:\n" +
			"    name: b\nkind: NamespaceList\n",
	} {
		d := mustRead(t, text)
		assert.Equal(t, 2, d.ObjectCount, name)
		assert.Empty(t, d.SkippedFiles, name)
		assert.NotNil(t, d.objectStore.find(api.Namespaces, "", "b"), name)
	}
}

func TestNothingThatFollowsAListIsDropped(t *testing.T) {
	const list = "apiVersion: v1\nitems:\n- {apiVersion: v1, kind: Namespace, metadata: {name: a}}\nkind: List\n"
	for _, appended := range []string{
		`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "b"}}`,
		"apiVersion: v1\nkind: Namespace\nmetadata:\n  name: b\n",
		"apiVersion: v1\nitems:\n  - {apiVersion: v1, kind: Namespace, metadata: {name: b}}\nkind: List\n",
	} {
		_, err := Read([]File{{"cluster.yaml", []byte(list + appended)}}, Options{})
		assert.Error(t, err, appended)
	}
	_, err := Read([]File{{"cluster.yaml", []byte("apiVersion: v1\nitems:\n- apiVersion: v1\n  kind: Namespace\n  metadata:\n    name: a\n" +
		"Connection closed.\n    labels: {a: b}\nkind: List\n")}}, Options{})
	assert.Error(t, err, "a message inside an item")
	truncated := mustRead(t, strings.TrimSuffix(list, "kind: List\n"))
	require.Len(t, truncated.SkippedFiles, 1)
	assert.Contains(t, truncated.SkippedFiles[0].Why, "cut off")
	const refusal = "Error from server (Forbidden): poddisruptionbudgets.policy is forbidden"
	for _, text := range []string{list + refusal + "\n", refusal + "\n" + list} {
		d, err := Read([]File{{"cluster.yaml", []byte(text)}}, Options{})
		require.NoError(t, err)
		assert.Equal(t, 1, d.ObjectCount)
		assert.Equal(t, []SkippedFile{{"part of cluster.yaml", "kubectl could not list it: " + refusal}}, d.SkippedFiles)
	}
}

// TestFileConcatenator checks that unrelated files in a support bundle are ignored, and that a broken
// file does not prevent reading the others.
func TestFileConcatenator(t *testing.T) {
	f := &FileConcatenator{}
	for name, text := range map[string]string{
		"nodes.json":     `{"kind": "NodeList", "apiVersion": "v1", "items": [{"metadata": {"name": "m", "uid": "m"}}]}`,
		"pods/shop.yaml": "kind: Pod\napiVersion: v1\nmetadata:\n  name: a\n  namespace: shop\n  uid: a\n",
		"etcd.json":      `[{"uid": "7"}]`,
		"broken.yaml":    "kind: Pod\napiVersion: v1\nmetadata:\n  uid: c\n  name: [c\n",
	} {
		f.Add(name, []byte(text))
	}
	d, err := Read([]File{{"bundle", f.Text()}}, Options{})
	require.NoError(t, err)
	assert.Equal(t, 2, d.ObjectCount)
	assert.NotNil(t, d.objectStore.find(api.Nodes, "", "m"))
	assert.NotNil(t, d.objectStore.find(api.Pods, "shop", "a"))
	assert.Equal(t, []SkippedFile{{"bundle/broken.yaml", "line 6: did not find expected ',' or ']'"}}, d.SkippedFiles)
	assert.True(t, AcceptsFileName("a/b.yml"))
	assert.False(t, AcceptsFileName("a/logs.txt"))
}

// TestInvalidDumpReportsError checks that errors name the file and use line numbers relative to the whole file.
func TestInvalidDumpReportsError(t *testing.T) {
	const emptyList = `{"apiVersion": "v1", "kind": "List", "items": []}`
	for text, want := range map[string]string{
		"kind: Node\nmetadata: {name: a}\n":          "cluster.yaml:1:1: want Kubernetes objects",
		nodeYAML("a", "") + "\n" + nodeYAML("b", ""): "did not find expected <document start>",
		"- 1\n":                                                      "cluster.yaml:1:1: want Kubernetes objects",
		"{\n{\"kind\": 1},\n{}\n{}}":                                 "cluster.yaml:2:1: invalid JSON",
		"\n" + emptyList + "\n{\n\"kind\" 1}":                        "cluster.yaml:4:8: invalid JSON",
		`{"kind": "Lïst", "items": [{`:                               "cluster.yaml:1:28: invalid JSON: unexpected end",
		emptyList + "\n}\n" + emptyList:                              "cluster.yaml:2:1: invalid JSON",
		"{apiVersion: v1, kind: Node, metadata: {name: a}, spec: 1}": "node a: json: ",
		strings.Replace(nodesAndPodsYAML, "shop", "[shop", 1):        "cluster.yaml:",
	} {
		_, err := Read([]File{{"cluster.yaml", []byte(text)}}, Options{})
		assert.ErrorContains(t, err, want)
	}
}

func TestAllJSONObjectsAfterACommentAreRead(t *testing.T) {
	d := mustRead(t, `# kubectl cluster-info dump
{"kind": "NodeList", "apiVersion": "v1", "items": [{"metadata": {"name": "a"}}]}
{"kind": "NodeList", "apiVersion": "v1", "items": [{"metadata": {"name": "b"}}]}`)
	assert.Equal(t, 2, d.Nodes())
}

func TestUnusableWorkloadIsSkipped(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML, `{apiVersion: v1, kind: ReplicationController, metadata: {name: bare, namespace: shop},
  spec: {selector: {app: bare}}}`)
	assert.Nil(t, d.objectStore.find(api.ReplicationControllers, "shop", "bare"))
	assert.Equal(t, []string{`"replicationcontroller/shop/bare" is left out, because API servers would refuse it: ` +
		"spec.template: Required value"}, d.OmittedObjectNotes)
}

func TestOversizedWorkloadIsSkipped(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML, `{apiVersion: v1, kind: ReplicationController, metadata: {name: huge, namespace: shop},
  spec: {replicas: 999999999, template: {metadata: {labels: {app: huge}}, spec: {containers: [{name: a, image: a}]}}}}`)
	assert.Nil(t, d.objectStore.find(api.ReplicationControllers, "shop", "huge"))
	assert.Contains(t, strings.Join(d.OmittedObjectNotes, "\n"), "ksim simulates at most 150000 pods")
}

func TestAJobWithoutItsUIDIsKept(t *testing.T) {
	d := mustRead(t, nodesAndPodsYAML, `{apiVersion: batch/v1, kind: Job, metadata: {name: once, namespace: shop},
  spec: {selector: {matchLabels: {batch.kubernetes.io/controller-uid: u1}}, template: {
    metadata: {labels: {batch.kubernetes.io/controller-uid: u1, controller-uid: u1,
      batch.kubernetes.io/job-name: once, job-name: once}},
    spec: {restartPolicy: Never, containers: [{name: a, image: busybox}]}}}}`)
	assert.Empty(t, d.OmittedObjectNotes)
}

func TestPoolsToCopyDifferInWhatPodsAskFor(t *testing.T) {
	node := func(name, rack, disk string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {rack: %s}},
  status: {allocatable: {cpu: '4', memory: 8Gi, pods: '9', ephemeral-storage: %s}}}`+"\n---\n", name, rack, disk)
	}
	poolsFor := func(podSpec string) int {
		pod := "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeName: a, " + podSpec + "}}"
		return len(mustRead(t, node("a", "r1", "20Gi")+node("b", "r2", "100Gi")+pod).PoolsToCopy())
	}
	assert.Equal(t, 1, poolsFor("containers: [{name: c, image: i}]"))
	assert.Equal(t, 2, poolsFor("containers: [{name: c, image: i, resources: {requests: {ephemeral-storage: 1Gi}}}]"))
	assert.Equal(t, 2, poolsFor("containers: [{name: c, image: i}], "+
		"affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack, labelSelector: {}}]}}"))
}

func TestReplicasShareEqualFieldsAndKeepTheirOwn(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, namespace: shop, uid: %[1]s, generateName: db-},
  spec: {nodeName: ip-10-0-0-1.example.com, hostname: %[1]s, containers: [{name: db, image: "%[2]s"}]}}`
	d := mustRead(t, nodesAndPodsYAML, fmt.Sprintf(pod, "db-a", "db:1"), fmt.Sprintf(pod, "db-b", "db:1"), fmt.Sprintf(pod, "db-c", "db:2"))
	specOf := func(name string) *corev1.PodSpec {
		return &d.objectStore.find(api.Pods, "shop", name).(*corev1.Pod).Spec
	}

	assert.Same(t, &specOf("db-a").Containers[0], &specOf("db-b").Containers[0])
	for name, image := range map[string]string{"db-a": "db:1", "db-b": "db:1", "db-c": "db:2"} {
		assert.Equal(t, name, specOf(name).Hostname)
		assert.Equal(t, image, specOf(name).Containers[0].Image)
	}
}

// namespaceItem returns a Namespace as an item of a List in kubectl's format.
func namespaceItem(name string) string {
	return "- apiVersion: v1\n  kind: Namespace\n  metadata:\n    name: " + name + "\n"
}

func TestDamageThatWouldDropObjectsIsReportedWhereItIs(t *testing.T) {
	const namespace = `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "a"}}`
	withoutDash := "items:\n" + namespaceItem("a") + " " + namespaceItem("b")[1:]
	const listHeader = "apiVersion: v1\nkind: List\n"
	jsonList := func(items string) string { return `{"apiVersion": "v1", "kind": "List", "items": [` + items + "]}" }
	mergedNamespaces := strings.TrimSuffix(namespace, "}") + ", " + strings.TrimPrefix(namespace, "{")
	for _, c := range []struct{ text, want string }{
		{listHeader + withoutDash, "cluster.yaml:10:1: one item has metadata twice; want it once, and a dash"},
		{listHeader + strings.ReplaceAll(withoutDash, "\n", "\n  "), "cluster.yaml:10:1: one item has metadata twice; want it once, and a dash"},
		{jsonList(namespace + `], "items": [` + namespace), "items is given twice"},
		{jsonList(namespace + `], "items": null, "other": [`), "items is given twice"},
		{listHeader + "itmes:\n" + namespaceItem("a"), `objects under the key "itmes"; want them under items`},
		{jsonList(namespace + `], "Items": [ ` + namespace), `objects under the key "Items"`},
		{jsonList(mergedNamespaces), "item 1 of the List: one object has metadata twice"},
		{jsonList(jsonList(mergedNamespaces)), "item 1 of the List: item 1 of the List: one object has metadata twice"},
		{listHeader + "items:\n- " + strings.ReplaceAll(listHeader+withoutDash, "\n", "\n  "), "cluster.yaml:13:1: one item has metadata twice"},
		{listHeader + "items: [" + namespace + "]\nitems: []\n", "cluster.yaml:4:1: items is given twice"},
		{jsonList(namespace + ",\n  {}"), "cluster.yaml:2:3: item 2 of the List: want Kubernetes objects"},
		{"Warning: v1 Endpoints is deprecated\n" + jsonList(namespace), `cluster.yaml:1:1: the message "Warning: v1`},
	} {
		_, err := Read([]File{{"cluster.yaml", []byte(c.text)}}, Options{})
		assert.ErrorContains(t, err, c.want, c.text)
	}
	withRepeatedLabel := listHeader + "items:\n" + namespaceItem("a") + "    labels: {kind: a, kind: b}\n  apiVersion: v1\n"
	assert.Equal(t, 1, mustRead(t, withRepeatedLabel).ObjectCount)
}

func TestAListThatLacksObjectsIsCalledIncomplete(t *testing.T) {
	yamlList := "apiVersion: v1\nitems:\n" + namespaceItem("a") + "kind: List\nmetadata:\n"
	page := func(name, token string) string {
		return fmt.Sprintf(`{"apiVersion": "v1", "kind": "NamespaceList", "metadata": {"resourceVersion": "7", "continue": %q},
			"items": [{"metadata": {"name": %q}}]}`, token, name)
	}
	for _, c := range []struct{ text, why string }{
		{yamlList + "error: unexpected error when reading response body\n", "kubectl could not list it: error: unexpected error"},
		{yamlList + "  continue: abc\n", "continues on a page that is missing"},
		{yamlList + "  continue: abc\n---\n" + yamlList, "continues on a page that is missing"},
		{strings.TrimSuffix(yamlList, "\n") + " {resourceVersion: '7', 'continue': abc}\n", "continues on a page that is missing"},
		{page("a", "abc"), "continues on a page that is missing"},
		{page("a", "abc") + strings.Replace(page("b", ""), `"7"`, `"8"`, 1), "continues on a page that is missing"},
		{"apiVersion: v1\nitems: []\nkind: List\nerror: unexpected EOF\n---\n" + yamlList, "kubectl could not list it"},
	} {
		skipped := mustRead(t, c.text).SkippedFiles
		if assert.Len(t, skipped, 1, c.text) {
			assert.Contains(t, skipped[0].Why, c.why)
		}
	}
	const emptyLastPage = `{"apiVersion": "v1", "kind": "NamespaceList", "metadata": {"resourceVersion": "7"}, "items": []}`
	for _, complete := range []string{yamlList + "  continue: ''\n", yamlList + "  continue: null\n", page("a", "abc") + page("b", ""),
		page("a", "abc") + emptyLastPage} {
		assert.Empty(t, mustRead(t, complete).SkippedFiles, complete)
	}
}
