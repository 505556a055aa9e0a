package scenario

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"

	"ksim/internal/scenario/dump"
	"ksim/sim/cluster/spec"
)

const oneNode = `apiVersion: v1
kind: Node
metadata: {name: n-a}
status: {nodeInfo: {kubeletVersion: v1.34.3}}
---
`

// webDeployment returns a Deployment with additional fields in its metadata, its spec and its pod spec.
func webDeployment(metadata, spec, pod string) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: web, %s}
spec: {selector: {matchLabels: {app: web}}, %s
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "shop/web:1"}], %s}}}
`, metadata, spec, pod)
}

func sourcesNamed(name, text string) []Source { return []Source{{Name: name, Data: []byte(text)}} }

func folderOf(files ...string) []Source {
	var folder dump.FileConcatenator
	for i := 0; i < len(files); i += 2 {
		folder.Add(files[i], []byte(files[i+1]))
	}
	return []Source{{Name: "apps", Data: folder.Text()}}
}

func TestAChangeRemovesOnlyWhatThePreviousManifestHad(t *testing.T) {
	const selector, three = "nodeSelector: {pool: a}", "replicas: 3,"
	lastApplied := func(spec string) string {
		return `uid: u-1, annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"spec": ` + spec + `}'}`
	}
	for _, test := range []struct {
		name, base    string
		replicas      int32
		keepsSelector bool
		assumed       string
	}{
		{"manifests", webDeployment("", three, selector), 1, false, "resets replicas to 1"},
		{"annotation", webDeployment(lastApplied(`{"template": {"spec": {"nodeSelector": {"pool": "a"}}}}`), three, selector), 3, false, ""},
		{"added by hand", webDeployment(lastApplied(`{}`), three, selector), 3, true, ""},
		{"Helm", webDeployment("uid: u-1, annotations: {meta.helm.sh/release-name: r}", three, selector), 3, false, "that Helm manages"},
		{"unknown", webDeployment("uid: u-1", three, selector), 3, true, "Deployment default/web (nodeSelector)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			base, err := NewClusterCopy(sourcesNamed("cluster.yaml", oneNode+test.base), CopyOptions{})
			require.NoError(t, err)
			changed, err := base.WithChange(sourcesNamed("change.yaml", webDeployment("", "", "")))
			require.NoError(t, err)

			require.Len(t, changed.Workloads(), 1)
			web := changed.Workloads()[0].(*appsv1.Deployment)
			assert.Equal(t, test.replicas, *web.Spec.Replicas)
			assert.Equal(t, test.keepsSelector, web.Spec.Template.Spec.NodeSelector != nil)
			assert.Contains(t, strings.Join(changed.Assumed(), "\n"), test.assumed)
			assert.EqualValues(t, 3, *changed.Objects()[0].Previous.(*appsv1.Deployment).Spec.Replicas)
			assert.EqualValues(t, 3, *base.Workloads()[0].(*appsv1.Deployment).Spec.Replicas, "the base must not change")
		})
	}
}

func TestAChangeNamesTheObjectsThatHelmWouldDelete(t *testing.T) {
	const ofRelease = "labels: {app.kubernetes.io/managed-by: Helm, app.kubernetes.io/instance: r}"
	budget := "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: old, " + ofRelease + "}, spec: {minAvailable: 1}}\n"
	base, err := NewClusterCopy(sourcesNamed("base.yaml", webDeployment(ofRelease, "", "")+budget), CopyOptions{Nodes: "1x1"})
	require.NoError(t, err)
	changed, err := base.WithChange(sourcesNamed("change.yaml", webDeployment(ofRelease, "", "")))
	require.NoError(t, err)
	assert.Contains(t, strings.Join(changed.Assumed(), "\n"), "helm upgrade would delete them: PodDisruptionBudget default/old")
}

func TestMistakesInManifestsAreErrorsWithFileAndLine(t *testing.T) {
	base, err := NewClusterCopy(sourcesNamed("cluster.yaml", oneNode+webDeployment("uid: u-1", "", "")), CopyOptions{})
	require.NoError(t, err)
	const helm = "---\n# Source: shop/templates/web.yaml\n"
	web := webDeployment("", "", "")
	for _, test := range []struct {
		change []Source
		want   string
	}{
		{sourcesNamed("c.yaml", helm+strings.ReplaceAll(web, "app: web", "app: new")), `^c.yaml:6:\d+: .*immutable.*templates/web.yaml`},
		{sourcesNamed("c.yaml", helm+webDeployment("", "", "afinity: {}")), `^c.yaml:7:\d+: unknown field.*did you mean "affinity"`},
		{sourcesNamed("c.yaml", webDeployment("", "replicas: -1,", "")), `^c.yaml:4:\d+: .*spec.replicas`},
		{sourcesNamed("c.yaml", strings.Replace(web, "Deployment", "Deploymnet", 1)), `^c.yaml:2:7: no kind "Deploymnet"`},
		{sourcesNamed("c.yaml", "{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: a}}"), `removed in v1.25`},
		{sourcesNamed("c.yaml", web+"---\na: b\n c: d\n"), `^c.yaml:8:1: `},
		{sourcesNamed("c.yaml", "---\n# nothing\n"), `^c.yaml:1:1: there are no Kubernetes objects`},
		{sourcesNamed("c.yaml", oneNode), `^c.yaml:1: a Node cannot be applied`},
		{folderOf("a.yaml", web, "sub/b.yaml", "\n"+webDeployment("", "replicas: x,", "")), `^apps/sub/b.yaml:5:`},
		{folderOf("Chart.yaml", "apiVersion: v2\nname: shop\n"), `helm template ./apps`},
		{folderOf("a.yaml", web, "kustomization.yaml", "resources: [a.yaml]\n"), `kubectl kustomize apps`},
	} {
		_, err := base.WithChange(test.change)
		if assert.Error(t, err, test.want) {
			assert.Regexp(t, test.want, err.Error())
		}
	}
}

func TestObjectsKnowTheirFilesAndLines(t *testing.T) {
	const list = `{
  "apiVersion": "v1", "kind": "List", "items": [
    {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n-a"}},
    {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "dashboard"}, "data": {"a": "uid: x\nkind: Node"}}
  ]
}`
	const chart = "Pulled: example.com/shop:1\nDigest: sha256:00\n---\n---\n# Source: shop/templates/db.yaml\n" +
		"{apiVersion: db.example.com/v1, kind: Postgres, metadata: {name: db, namespace: data}, spec: {instances: 3}}\n---\n" +
		"{apiVersion: db.example.com/v1, kind: Backup, metadata: {name: daily}, spec: {keep: 3}}\n"
	c, err := NewClusterCopy(folderOf("list.json", list, "sub/chart.yaml", chart, "values.yaml", "replicas: 3\n"), CopyOptions{})
	require.NoError(t, err)

	var found []string
	for _, o := range c.Objects() {
		found = append(found, fmt.Sprintf("%s/%s %s:%d %s %t", o.Namespace, o.Name, o.File, o.Line, o.HelmSource, o.WhyNotSimulated != ""))
	}
	assert.ElementsMatch(t, []string{"default/dashboard apps/list.json:4  false",
		"data/db apps/sub/chart.yaml:6 shop/templates/db.yaml true", "default/daily apps/sub/chart.yaml:8  false"}, found)
	assert.Equal(t, 1, c.Dump.Nodes())
	assert.Contains(t, c.Assumed(), "files without Kubernetes objects are skipped: apps/values.yaml")
}

func TestManifestsInASupportBundleAreNamedAndNotApplied(t *testing.T) {
	const pod = "{apiVersion: v1, kind: Pod, metadata: {name: a, uid: a}, spec: {nodeName: n-a, containers: [{name: c, image: a}]}}"
	c, err := NewClusterCopy(folderOf("nodes.yaml", oneNode, "pods.yaml", pod, "static/web.yaml", webDeployment("", "", ""),
		"broken.yaml", "apiVersion: v1\nitems: [\n"), CopyOptions{})
	require.NoError(t, err)
	assert.Equal(t, 2, c.Dump.ObjectCount)
	assert.Empty(t, c.Objects())
	assert.Regexp(t, "not applied.*: apps/static/web.yaml", strings.Join(c.Assumed(), "\n"))
	require.Len(t, c.Dump.SkippedFiles, 1)
	assert.Equal(t, "apps/broken.yaml", c.Dump.SkippedFiles[0].Name)
}

func TestNodesAreMadeUpOnlyForManifests(t *testing.T) {
	web := sourcesNamed("web.yaml", webDeployment("", "", ""))
	c, err := NewClusterCopy(web, CopyOptions{Nodes: "3x2"})
	require.NoError(t, err)
	assert.Equal(t, 6, c.Dump.Nodes())
	assert.Equal(t, []string{"zone/a", "zone/b", "zone/c"}, c.Dump.Zones())

	_, err = NewClusterCopy(web, CopyOptions{})
	assert.ErrorContains(t, err, "--nodes 3x2")
	_, err = NewClusterCopy(sourcesNamed("cluster.yaml", oneNode), CopyOptions{Nodes: "3x2"})
	assert.ErrorContains(t, err, "nodes of its own")
	for _, nodes := range []string{"3", "0x2", "3x0", "27x1", "2x251", "3x2x1", "3x9223372036854775807"} {
		_, err = NewClusterCopy(web, CopyOptions{Nodes: nodes})
		assert.ErrorContains(t, err, "want ZONESxNODES", nodes)
	}
}

func TestMadeUpNodesRunAReleaseThatServesTheManifests(t *testing.T) {
	const old = "{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: a}, spec: {minAvailable: 1}}"
	c, err := NewClusterCopy(sourcesNamed("old.yaml", old), CopyOptions{Nodes: "1x1"})
	require.NoError(t, err)
	assert.Equal(t, 24, c.Dump.Release().Minor)
	assert.Contains(t, strings.Join(c.Assumed(), "\n"), "does not serve PodDisruptionBudget in policy/v1beta1 (old.yaml:1)")

	base, err := NewClusterCopy(sourcesNamed("base.yaml", webDeployment("", "", "")), CopyOptions{Nodes: "1x1"})
	require.NoError(t, err)
	_, err = base.WithChange(sourcesNamed("old.yaml", old))
	assert.ErrorContains(t, err, "policy/v1beta1", "a change does not choose the release")
}

func TestSettingsStartFromTheFlagsAndTheLoadBalancerOfADump(t *testing.T) {
	var text strings.Builder
	for _, node := range []string{"c1", "c2", "c3"} {
		fmt.Fprintf(&text, `---
apiVersion: v1
kind: Node
metadata: {name: %s, labels: {node-role.kubernetes.io/control-plane: ""}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.34.3}, conditions: [{type: Ready, status: "True"}]}
`, node)
		for _, command := range []string{"etcd, --election-timeout=5000, --heartbeat-interval=250", "kube-apiserver", "kube-vip",
			"kube-controller-manager, --leader-elect-lease-duration=60s, --leader-elect-renew-deadline=40s"} {
			program, _, _ := strings.Cut(command, ",")
			fmt.Fprintf(&text, `---
apiVersion: v1
kind: Pod
metadata:
  name: %[1]s-%[2]s
  namespace: kube-system
  labels: {component: %[1]s, tier: control-plane}
  annotations: {kubernetes.io/config.mirror: abc, kubernetes.io/config.source: file}
spec: {nodeName: %[2]s, containers: [{name: %[1]s, image: "registry.k8s.io/%[1]s:v1.34.3", command: [%[3]s]}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
`, program, node, command)
		}
	}
	c, err := NewClusterCopy(sourcesNamed("dump.yaml", text.String()), CopyOptions{})
	require.NoError(t, err)
	with := func(name, value string) *spec.ClusterSpec {
		s, err := c.Scenario(Param{name, value})
		require.NoError(t, err)
		return s.Spec
	}

	assert.Equal(t, "60s", with("renewDeadline", "20s").FlagValue(controllerManager, leaseDurationFlag))
	assert.Equal(t, "5000", with("heartbeat-interval", "300").FlagValue("etcd", "election-timeout"))
	assert.Equal(t, "100", with("election-timeout", "1000").FlagValue("etcd", "heartbeat-interval"))
	shorterLease := with("leaseDurationSeconds", "30")
	assert.Equal(t, "20s", shorterLease.FlagValue(controllerManager, renewDeadlineFlag))
	assert.Equal(t, 30*time.Second, shorterLease.LoadBalancer.Lease.Duration)

	assert.Equal(t, spec.BalancerKubeVIP, with("loadBalancer.balance", "true").LoadBalancerKind())
	assert.Equal(t, spec.BalancerHAProxy, with("loadBalancer.kind", "haproxy").LoadBalancerKind())
	_, err = c.Scenario(Param{"fall", "5"})
	require.ErrorContains(t, err, "does not apply to this load balancer (kube-vip)")
	replaced, err := c.Scenario(Param{"loadBalancer.kind", "aws"})
	require.NoError(t, err)
	assert.Contains(t, strings.Join(replaced.Assumed(), "\n"), "your load balancer settings take precedence")

	// A flag is valid or not together with the dump's flags, and not together with the defaults.
	_, err = c.Scenario(Param{"flags.etcd.election-timeout", "1000"})
	require.ErrorContains(t, err, "the copied cluster has --heartbeat-interval=250")
	_, err = c.Scenario(Param{"flags.kube-controller-manager.leader-elect-lease-duration", "30s"})
	require.ErrorContains(t, err, "the copied cluster has --leader-elect-renew-deadline=40s")
	_, err = c.Scenario(Param{"flags.kube-controller-manager.leader-elect-renew-deadline", "20s"})
	require.NoError(t, err)
}
