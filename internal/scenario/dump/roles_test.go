package dump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/spec"
)

// Parts of the metadata of a Node.
const (
	controlPlaneRole = `labels: {node-role.kubernetes.io/control-plane: ""}`
	serverRoles      = `labels: {node-role.kubernetes.io/control-plane: "true", node-role.kubernetes.io/etcd: "true"}`
)

// nodeYAML returns a Node whose address is ip-of-NAME.
func nodeYAML(name, metadata string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Node, status: {addresses: [{type: InternalIP, address: ip-of-%s}],
  conditions: [{type: Ready, status: "True"}]}, metadata: {name: %[1]s, %s}}`, name, metadata)
}

// taintedNodeYAML returns a control plane node as kubeadm leaves it.
func taintedNodeYAML(name string) string {
	return strings.Replace(nodeYAML(name, controlPlaneRole), "status:",
		"spec: {taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]}, status:", 1)
}

// argsAnnotation returns the annotation in which k3s or rke2 records its arguments.
func argsAnnotation(program, args string) string {
	return fmt.Sprintf(`annotations: {%s.io/node-args: '["%s"]'}`, program, strings.ReplaceAll(args, " ", `","`))
}

func staticPodYAML(program, node, args string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s-%s, namespace: kube-system, annotations:
  {kubernetes.io/config.mirror: x}}, spec: {nodeName: %[2]s, containers: [{name: %[1]s, image: x, command: [%[1]s, "%[3]s"]}]}}`,
		program, node, strings.ReplaceAll(args, " ", `", "`))
}

func kubeadmConfigYAML(configuration string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: kubeadm-config, namespace: kube-system},
  data: {ClusterConfiguration: %q}}`, configuration)
}

func specOf(t *testing.T, d *Dump) *spec.ClusterSpec {
	t.Helper()
	s := &spec.ClusterSpec{}
	require.NoError(t, d.FillClusterSpec(s))
	return s
}

func TestRolesComeFromTheDump(t *testing.T) {
	a, b, c := taintedNodeYAML("a"), taintedNodeYAML("b"), taintedNodeYAML("c")
	for name, test := range map[string]struct {
		objects          []string
		apiServers, etcd string
		assumed          string
	}{
		"only nodes": {[]string{a, b}, "a b", "a b", "etcd runs on the control plane nodes (a, b)"},
		"managed":    {[]string{nodeYAML("w", "")}, "managed-1 managed-2 managed-3", "managed-1 managed-2 managed-3", "a provider does"},
		"etcd on two of three": {[]string{a, b, c, staticPodYAML(etcd, "a", ""), staticPodYAML(etcd, "b", ""),
			staticPodYAML(apiServer, "c", "--etcd-servers=https://ip-of-a:2379,https://ip-of-b:2379")}, "a b c", "a b", "never fails"},
		"external etcd": {[]string{a, staticPodYAML(apiServer, "a", "--etcd-servers=https://e1:2379,https://e2:2379")},
			"a", "external-etcd-1 external-etcd-2", "not nodes (2)"},
		"kubespray's etcd on a worker": {[]string{a, nodeYAML("w", ""),
			staticPodYAML(apiServer, "a", "--etcd-servers https://ip-of-a:2379,https://ip-of-w:2379")}, "a", "a w", "zone label"},
		"Talos": {[]string{a, staticPodYAML(apiServer, "a", "--etcd-servers=https://localhost:2379")}, "a", "a", "zone label"},
		"kubeadm-config": {[]string{a, kubeadmConfigYAML("etcd: {external: {endpoints: ['https://e1:2379']}}")},
			"a", "external-etcd-1", "not nodes (1)"},
		"an endpoint without a load balancer": {[]string{a, b, kubeadmConfigYAML("{controlPlaneEndpoint: 'ip-of-b:6443', etcd: {local: {}}}")},
			"b a", "b a", "the address of one node (b)"},
		"k3s with SQLite": {[]string{nodeYAML("a", argsAnnotation("k3s", "server")), nodeYAML("w", argsAnnotation("k3s", "agent"))},
			"a", "a", "SQLite"},
		"k3s with a database": {[]string{nodeYAML("a", argsAnnotation("k3s", "server --datastore-endpoint ********"))},
			"a", "external-etcd-1 external-etcd-2 external-etcd-3", "external datastore"},
		"RKE2 with split roles": {[]string{nodeYAML("a", argsAnnotation("rke2", "server --disable-etcd true")),
			nodeYAML("b", serverRoles+", "+argsAnnotation("rke2", "server --disable-etcd=false")),
			nodeYAML("e", serverRoles+", "+argsAnnotation("rke2", "server --disable-apiserver"))}, "a b", "b e", "RKE2 agent"},
		"kube-vip": {[]string{a, b, staticPodYAML("kube-vip", "a", "manager")}, "a b", "a b", "kube-vip moves"},
	} {
		d := mustRead(t, test.objects...)
		s := specOf(t, d)
		assert.Equal(t, strings.Fields(test.apiServers), spec.Names(s.ControlPlanes()), name)
		assert.Equal(t, strings.Fields(test.etcd), spec.Names(s.EtcdMembers()), name)
		assert.Contains(t, strings.Join(d.Assumed, "\n"), test.assumed, name)
	}
}

func TestUntaintedControlPlaneNodesAreWorkersToo(t *testing.T) {
	d := mustRead(t, nodeYAML("a", serverRoles), nodeYAML("b", serverRoles), taintedNodeYAML("c"), nodeYAML("w", ""),
		podYAML("ReplicaSet", "dns", "dns-a", "nodeName: a"), podYAML("ReplicaSet", "dns", "dns-b", "nodeName: b"),
		podYAML("ReplicaSet", "web", "web-a", "nodeName: a"), podYAML("ReplicaSet", "web", "web-w", "nodeName: w"))
	assert.Equal(t, []string{"a", "b", "w"}, spec.Names(specOf(t, d).Workers()))
	assert.Equal(t, []string{"node/a", "node/b"}, d.ControlPlaneNodesWithWorkloads())
	assert.Equal(t, []string{"node/a,node/w"}, d.NodePairsWithWholeWorkload())
}

func TestSilentNodesAreAlreadyLostUnlessTheQuorumNeedsThem(t *testing.T) {
	silent := func(name string) string { return strings.Replace(taintedNodeYAML(name), `"True"`, "Unknown", 1) }
	one := mustRead(t, silent("a"), taintedNodeYAML("b"), taintedNodeYAML("c"))
	assert.True(t, one.IsAlreadyLost("a"))
	assert.Equal(t, []string{"control-plane/b", "control-plane/c"}, one.ControlPlaneNodes())
	two := mustRead(t, silent("a"), silent("b"), taintedNodeYAML("c"))
	assert.False(t, two.IsAlreadyLost("a"))
	assert.Contains(t, strings.Join(two.Assumed, "\n"), "not Ready (a, b) still work")
}

func TestFlagsComeFromTheDump(t *testing.T) {
	a := taintedNodeYAML("a")
	manager := func(node, args string) string { return staticPodYAML(controllerManager, node, args) }
	for name, test := range map[string]struct {
		objects       []string
		program, want string
		note          string // empty if there must be none
	}{
		"kubeadm's usual flags": {[]string{a, manager("a", "--allocate-node-cidrs=true --bind-address=127.0.0.1 --leader-elect=true "+
			"--controllers=*,bootstrapsigner,tokencleaner --root-ca-file=/ca.crt --use-service-account-credentials=true")},
			controllerManager, "--leader-elect=true", ""},
		"kubeadm-config": {[]string{a, kubeadmConfigYAML("apiServer: {extraArgs: [{name: default-unreachable-toleration-seconds, value: '30'}]}")},
			apiServer, "--default-unreachable-toleration-seconds=30", ""},
		"k3s": {[]string{nodeYAML("a", argsAnnotation("k3s", "server --kube-controller-manager-arg --node-monitor-period 2s "+
			"--kube-controller-manager-arg node-eviction-rate=1"))}, controllerManager, "--node-eviction-rate=1 --node-monitor-period=2s", ""},
		"etcd of RKE2": {[]string{nodeYAML("a", argsAnnotation("rke2", "server --etcd-arg election-timeout=4000"))},
			etcd, "--election-timeout=4000 --heartbeat-interval=500", ""},
		"different": {[]string{a, taintedNodeYAML("b"), manager("a", "--node-eviction-rate=1"), manager("b", "")},
			controllerManager, "--node-eviction-rate=1", "differ between nodes"},
		"ignored":      {[]string{a, staticPodYAML(scheduler, "a", "--config=/s.yaml")}, scheduler, "", "ignores (--config)"},
		"invalid":      {[]string{a, manager("a", "--node-monitor-period=soon")}, controllerManager, "", "soon: invalid value"},
		"out of range": {[]string{a, manager("a", "--kube-api-qps=0.001")}, controllerManager, "", "out of range"},
		"too short": {[]string{a, manager("a", "--node-monitor-grace-period=4s")},
			controllerManager, "--node-monitor-grace-period=12s", "instead of 4s"},
		"contradictory":          {[]string{a, manager("a", "--leader-elect-lease-duration=5s")}, controllerManager, "", "cannot use"},
		"contradictory for etcd": {[]string{a, staticPodYAML(etcd, "a", "--heartbeat-interval=900")}, etcd, "", "cannot use"},
	} {
		d := mustRead(t, test.objects...)
		assert.Equal(t, test.want, strings.Join(spec.CommandLine(specOf(t, d).Flags[test.program]), " "), name)
		if test.note == "" {
			assert.Empty(t, d.NotModelled, name)
		} else {
			assert.Contains(t, strings.Join(d.NotModelled, "\n"), test.note, name)
		}
	}
}

func TestFlagsOfAScenarioOverrideThoseOfTheDump(t *testing.T) {
	d := mustRead(t, taintedNodeYAML("a"), staticPodYAML(controllerManager, "a", "--node-eviction-rate=1 --node-monitor-period=2s"))
	s := &spec.ClusterSpec{Flags: map[string][]spec.Flag{controllerManager: {{Name: "node-eviction-rate", Value: "2"}}}}
	require.NoError(t, d.FillClusterSpec(s))
	assert.Equal(t, []string{"--node-monitor-period=2s", "--node-eviction-rate=2"}, spec.CommandLine(s.Flags[controllerManager]))
}
