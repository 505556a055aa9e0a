package dump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

func TestTheNewestOfTwoObjectsCountsAndAConflictIsNamed(t *testing.T) {
	pod := func(version, node, phase string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: shop, resourceVersion: %q},
  spec: {nodeName: %s, containers: [{name: a, image: a}]}, status: {phase: %s}}`, version, node, phase)
	}
	for _, test := range []struct {
		second, node    string
		assumed, notice bool
	}{
		{pod("10", "a", "Running"), "a", false, false},
		{pod("11", "a", "Pending"), "a", false, false},
		{pod("9", "b", "Running"), "a", true, false},
		{pod("11", "b", "Running"), "b", true, false},
		{pod("10", "b", "Running"), "b", false, true},
		{pod("", "b", "Running"), "b", false, true},
	} {
		d := mustRead(t, pod("10", "a", "Running"), test.second)
		assert.Equal(t, test.node, d.objectStore.find(api.Pods, "shop", "p").(*corev1.Pod).Spec.NodeName, test.second)
		assert.Equal(t, test.assumed, strings.Contains(fmt.Sprint(d.Assumed), "more than once"), test.second)
		assert.Equal(t, test.notice, strings.Contains(fmt.Sprint(d.NotModelled), "more than once"), test.second)
	}
}

func TestACustomResourceThatIsTwiceInTheFilesCountsOnce(t *testing.T) {
	database := func(version string, instances int) string {
		return fmt.Sprintf(`{apiVersion: example.com/v1, kind: Database, metadata: {name: db, namespace: shop, resourceVersion: %q},
  spec: {instances: %d}}`, version, instances)
	}
	d := mustRead(t, database("11", 3), database("10", 1))
	if assert.Len(t, d.CustomResources(), 1) {
		assert.Equal(t, "11", d.CustomResources()[0].GetResourceVersion())
	}
	assert.Regexp(t, "more than once.*database/shop/db", fmt.Sprint(d.Assumed))

	d = mustRead(t, database("", 3), database("", 1))
	assert.Contains(t, fmt.Sprint(d.NotModelled), "more than once")
}

func TestOwnTaintsStayAndConditionTaintsAreNamed(t *testing.T) {
	d := mustRead(t, `{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {taints: [
  {key: node.kubernetes.io/dedicated, effect: NoSchedule}, {key: node.kubernetes.io/disk-pressure, effect: NoSchedule}]}}`)
	assert.Equal(t, []corev1.Taint{{Key: "node.kubernetes.io/dedicated", Effect: corev1.TaintEffectNoSchedule}}, d.nodes[0].Spec.Taints)
	assert.Contains(t, fmt.Sprint(d.NotModelled), "node.kubernetes.io/disk-pressure (a)")
}

func TestAnOwnStaticPodIsNamed(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: %s-a, namespace: %s, annotations: {kubernetes.io/config.mirror: x}},
  spec: {nodeName: a, containers: [{name: a, image: a}]}}`
	d := mustRead(t, nodeYAML("a", ""), fmt.Sprintf(pod, "edge-haproxy", "shop"), fmt.Sprintf(pod, "my-etcd", "shop"),
		fmt.Sprintf(pod, "openshift-kube-scheduler", "openshift-kube-scheduler"))
	assert.Contains(t, d.NotModelled, "static pods (edge-haproxy, my-etcd) do not run in the copy")
}

func TestTheNamespaceOfAnExportedObjectIsAnAssumption(t *testing.T) {
	d := mustRead(t, nodeYAML("a", "uid: a"),
		`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p, uid: p, resourceVersion: "1"}}`)
	assert.Contains(t, fmt.Sprint(d.Assumed), "no namespace (PodDisruptionBudget p)")
}

func TestTheRestOfAFileIsReadOrRefused(t *testing.T) {
	const (
		block = "apiVersion: v1\nkind: Node\nmetadata: {name: a}\n"
		a     = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}}` + "\n"
		b     = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b"}}` + "\n"
		start = "==== START logs for container c of pod p ====\n"
		end   = "==== END logs for container c of pod p ====\n"
	)
	for text, want := range map[string]string{
		block + "--- " + b: "f:4:1: invalid document separator",
		"apiVersion: v1\nkind: List\nitems:\n- " + a + "--- " + b: "f:5:1: invalid document separator",
		block + block:               "f:4:1: apiVersion and kind are given twice",
		block + "...\n" + b:         "f:5:1: text follows the end of the document",
		a + start + b:               "f:2:1: these logs have no END line",
		a + start + b + start + end: "f:2:1: these logs have no END line",
	} {
		_, err := Read([]File{{"f", []byte(text)}}, Options{})
		assert.ErrorContains(t, err, want, text)
	}
	for _, text := range []string{
		"--- " + a + "---\n" + b,
		a + "---\n" + b,
		a + "---\n" + strings.ReplaceAll(block, "name: a", "name: b"),
		block + "...\n---\n" + b,
		block + "---\r\n" + b,
		a + start + "no newline" + end + b,
		a + "Cluster info dumped to standard output\n" + b + "Cluster info dumped to standard output\n$ exit\n",
	} {
		assert.Equal(t, 2, mustRead(t, text).Nodes(), text)
	}
}

func TestAnObjectThatCannotBeDecodedIsLocated(t *testing.T) {
	const (
		good = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}}`
		bad  = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b"}, "status": {"capacity": {"cpu": "four"}}}`
		yaml = "{apiVersion: v1, kind: Node, metadata: {name: b}, status: {capacity: {cpu: four}}}"
	)
	for text, want := range map[string]string{
		good + "\n\n" + bad:                                                                  "f:3:1: node b: ",
		good + "\n---\n# a comment\n" + yaml:                                                 "f:4:1: node b: ",
		"apiVersion: v1\nkind: List\nitems:\n- " + good + "\n- " + yaml:                      "f:5:1: node b: ",
		`{"apiVersion": "v1", "kind": "List", "items": [` + "\n" + good + ",\n" + bad + "]}": "f:3:1: node b: ",
	} {
		_, err := Read([]File{{"f", []byte(text)}}, Options{})
		assert.ErrorContains(t, err, want, text)
	}
}

func TestValuesThatAnAPIServerWouldRefuseAreNamed(t *testing.T) {
	for object, want := range map[string]string{
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {accessModes: [ReadWriteOnse]}}`:            `"ReadWriteOnse"`,
		`{apiVersion: v1, kind: Node, metadata: {name: b}, spec: {taints: [{key: k, effect: NoScheduler}]}}`:                  `"NoScheduler"`,
		`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p}, spec: {minAvailable: "1"}}`:                  "spec.minAvailable",
		`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p}, spec: {minAvailable: 1, maxUnavailable: 1}}`: "both set",
	} {
		assert.Contains(t, fmt.Sprint(mustRead(t, nodeYAML("a", ""), object).NotModelled), want, object)
	}
	incomplete := mustRead(t, nodeYAML("a", ""), `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}}`)
	assert.NotContains(t, fmt.Sprint(incomplete.NotModelled), "would refuse")
}

func TestOnlyPlainObjectsAreRecognizedByTheirBeginning(t *testing.T) {
	for text, want := range map[string]bool{
		"# web\n---\napiVersion: v1\nkind: Pod\nmetadata:\n":                    true,
		`[{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {}}]`:     true,
		`[{"apiVersion": "example.com/v1", "kind": "Backup", "metadata": {}}]`:  false,
		`{"kind": "Event", "apiVersion": "audit.k8s.io/v1", "metadata": {}}`:    false,
		"apiVersion: v1\nkind: Config\nclusters: []\n":                          false,
		"Thank you. Now apply this:\napiVersion: v1\nkind: Pod\nmetadata: {}\n": false,
	} {
		assert.Equal(t, want, StartsWithObject([]byte(text)), text)
	}
}
