package scenario

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/spec"
)

func TestBuiltinScenariosAreValid(t *testing.T) {
	for _, name := range Builtins() {
		from, err := Builtin(name)
		require.NoError(t, err)
		s, err := Parse(from)
		require.NoError(t, err)
		require.Equal(t, name, s.Name)
	}
}

func TestStepMayCallAFunctionOfAnEarlierStep(t *testing.T) {
	const text = "ksim: 1\nname: a\nsteps:\n" +
		"  - {at: 1m, run: 'upgrade() { kubectl drain $1; }'}\n" +
		"  - {after: 1s, run: %s worker-1}\n"
	_, err := Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, text, "upgrade")})
	require.NoError(t, err)
	_, err = Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, text, "upgrad")})
	require.ErrorContains(t, err, `unknown command "upgrad"`)
}

// The checks that Parse skips for a prevalidated file must neither find errors nor change the parsed scenario.
func TestPrevalidatedBuiltinsParseIdentically(t *testing.T) {
	for _, name := range Builtins() {
		from, err := Builtin(name)
		require.NoError(t, err)
		checked, err := Parse(from)
		require.NoError(t, err)
		from.Prevalidated = true
		vetted, err := Parse(from)
		require.NoError(t, err)
		vetted.sourceFile.Prevalidated = false
		require.Equal(t, checked, vetted, name)
	}
}

func TestEveryDocumentOfAManifestWithCRLFIsChecked(t *testing.T) {
	const configMap = "apiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: %s}\r\n%s: {key: value}\r\n"
	parseWithSecondField := func(field string) error {
		manifest := fmt.Sprintf(configMap+"---\r\n"+configMap, "first", "data", "second", field)
		_, err := Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, "ksim: 1\nname: a\nmanifests: [%q]\n", manifest)})
		return err
	}
	require.NoError(t, parseWithSecondField("data"))
	require.ErrorContains(t, parseWithSecondField("datta"), `unknown field "datta"`)
}

func TestEmptySourcesOfObjectsGiveAWarning(t *testing.T) {
	for section, want := range map[string]string{
		`cluster: {from: ""}`:         "from: the value is empty",
		`cluster: {nodes: ""}`:        "nodes: the value is empty",
		`manifests: [""]`:             "manifests: the entry is empty",
		`manifests: ["---\n# later"]`: "manifests: the entry has no objects",
		`manifests: [empty.yaml]`:     "manifests: empty.yaml has no objects",
	} {
		s, err := Parse(Source{Name: "a.yaml", Data: []byte("ksim: 1\nname: a\n" + section),
			ReadFile: func(string) ([]byte, error) { return nil, nil }})
		require.NoError(t, err, section)
		require.Len(t, s.Warnings, 1, section)
		require.Contains(t, s.Warnings[0].Message, want)
	}
}

func TestChangingAPartOfAFieldKeepsTheOtherPartsOfTheTopology(t *testing.T) {
	parse := func(cluster string, set ...Param) *spec.ClusterSpec {
		s, err := parseCluster(cluster, set...)
		require.NoError(t, err)
		return s.Spec
	}
	fall := Param{"loadBalancer.fall", "5"}
	for _, name := range []string{"stacked-3", "stacked-3-aws", "stacked-3-two-balancers", "stacked-3-per-node-haproxy"} {
		want := parse("{topology: " + name + "}").LoadBalancer
		want.Fall = 5
		assert.Equal(t, want, parse("{topology: "+name+"}", fall).LoadBalancer, name)
		assert.Equal(t, want, parse("{workers: 3}", fall, Param{"topology", name}).LoadBalancer, name)
		if name != "stacked-3" { // Its name says nothing about the load balancer, so a file replaces that as a whole.
			assert.Equal(t, want, parse("{topology: "+name+", loadBalancer: {fall: 5}}").LoadBalancer, name)
		}
	}

	const pair = "{topology: stacked-3-two-balancers}"
	assert.Equal(t, spec.BalancerKubeVIP, parse(pair, Param{"loadBalancer.kind", "kube-vip"}).LoadBalancer.Kind)
	assert.Equal(t, 2, parse(pair, Param{"loadBalancer.kind", "haproxy"}).LoadBalancer.Count)
	assert.Equal(t, []string{"x", "y"}, parse(pair, fall, Param{"zones", "x,y"}).LoadBalancer.Zones)
	assert.Equal(t, spec.BalancerDNS, parse("{topology: stacked-3-aws, loadBalancer: {kind: dns}}").LoadBalancer.Kind)

	const own = "{topology: {zones: [a, b], disk: {fsync: 9ms}, network: {betweenZones: 7ms}, flags: {etcd: {election-timeout: 2000}}}}"
	changed := parse(own, Param{"disk.p99", "20ms"}, Param{"network.betweenZones.p99", "30ms"}, Param{"flags.kubelet.max-pods", "50"})
	assert.Equal(t, 9*time.Millisecond, changed.FsyncLatency)
	assert.Equal(t, 7*time.Millisecond, changed.Network.CrossZoneLatency)
	assert.Equal(t, parse(own).Flags["etcd"], changed.Flags["etcd"])
}

func TestTuningALoadBalancerNeitherAddsNorReplacesOne(t *testing.T) {
	fall := Param{"loadBalancer.fall", "5"}
	for _, cluster := range []string{"{workers: 2}", "{topology: stacked, loadBalancer: false}"} {
		_, err := parseCluster(cluster, fall)
		require.ErrorContains(t, err, "the cluster has none", cluster)
	}
	_, err := parseCluster("{topology: stacked-3-aws}", Param{"topology.workers", "5"})
	require.ErrorContains(t, err, "give workers instead")

	for _, c := range []struct {
		cluster    string
		set        []Param
		want       spec.BalancerKind
		isReplaced bool
	}{
		{"{topology: two-sites-and-a-witness, loadBalancer: {fall: 5}}", nil, spec.BalancerKeepalived, false},
		{"{topology: stacked-3-two-balancers, loadBalancer: {on: control-planes}}", nil, spec.BalancerKeepalived, false},
		{"{topology: stacked-3-keepalived}", []Param{{"loadBalancer.on", "machines"}}, spec.BalancerKeepalived, false},
		{"{topology: stacked-3-aws, loadBalancer: true}", nil, spec.BalancerAWS, false},
		{"{topology: {controlPlanes: 3, zones: [a, b], loadBalancer: {kind: keepalived, on: machines, zones: [a, b]}}, " +
			"loadBalancer: {on: control-planes}}", nil, spec.BalancerKeepalived, false},
		{"{controlPlanes: 3, loadBalancer: {on: control-planes}}", []Param{{"loadBalancer.on", "machines"}}, spec.BalancerKeepalived, false},
		{"{topology: {controlPlanes: 3, loadBalancer: {on: control-planes}}, loadBalancer: {on: machines}}", nil, spec.BalancerKeepalived, false},
		{"{controlPlanes: 3, loadBalancer: {kind: haproxy, on: control-planes}}", []Param{{"loadBalancer.on", "control-planes"}},
			spec.BalancerHAProxy, false},
		{"{topology: stacked-3-aws, loadBalancer: }", nil, spec.BalancerAWS, false},
		{"{workers: 2}", []Param{fall, {"controlPlanes", "3"}}, spec.BalancerHAProxy, false},
		{"{workers: 2}", []Param{{"loadBalancer.kind", "haproxy"}}, spec.BalancerHAProxy, false},
		{"{topology: stacked-3}", []Param{{"loadBalancer.on", "control-planes"}}, spec.BalancerKeepalived, true},
		{"{topology: all-in-one-3}", []Param{{"loadBalancer.count", "2"}}, spec.BalancerHAProxy, true},
	} {
		s, err := parseCluster(c.cluster, c.set...)
		require.NoError(t, err, c)
		assert.Equal(t, c.want, s.Spec.LoadBalancerKind(), c)
		assert.Equal(t, c.isReplaced, strings.Contains(strings.Join(s.Remarks, " "), "instead of"), c)
	}

	s, err := parseCluster("{controlPlanes: 3, loadBalancer: {fall: 7, count: 2}}", Param{"loadBalancer.kind", "gcp"})
	require.NoError(t, err)
	assert.Equal(t, 7, s.Spec.LoadBalancer.Fall)
	assert.Equal(t, []string{"These settings of the load balancer no longer apply, and are left out: count."}, s.Remarks)

	s, err = parseCluster("{controlPlanes: 3, loadBalancer: {fall: 7}}", Param{"loadBalancer.kind", "per-node"},
		Param{"loadBalancer.proxy", "haproxy"})
	require.NoError(t, err)
	assert.Equal(t, 7, s.Spec.LoadBalancer.Fall)
	assert.Empty(t, s.Remarks)

	_, err = parseCluster("{dump: [missing.yaml]}", fall)
	require.ErrorContains(t, err, "missing.yaml")
}

func TestTopologyAndScenarioEachKeepTheirFlagsAndNetworkSettings(t *testing.T) {
	const topology = "{zones: [a, b], controlPlanes: 3, loadBalancer: {count: 2, zones: [b, a]}, network: {latency: 1ms}, " +
		"flags: {etcd: {election-timeout: 2000, heartbeat-interval: 200}}}"
	const own = "network: {betweenZones: 9ms}, flags: {etcd: {election-timeout: 3000}, kubelet: {max-pods: 50}}"
	inFile, err := parseCluster("{topology: " + topology + ", zones: [a, b, c], " + own + "}")
	require.NoError(t, err)
	bySetting, err := parseCluster("{"+own+"}", Param{"topology", topology}, Param{"zones", "x,y"})
	require.NoError(t, err)
	for _, s := range []*Scenario{inFile, bySetting} {
		assert.Equal(t, time.Millisecond, s.Spec.Network.Latency)
		assert.Equal(t, 9*time.Millisecond, s.Spec.Network.CrossZoneLatency)
		assert.Equal(t, "200", s.Spec.FlagValue("etcd", "heartbeat-interval"))
		assert.Equal(t, "50", s.Spec.FlagValue("kubelet", "max-pods"))
	}
	assert.Equal(t, "3000", inFile.Spec.FlagValue("etcd", "election-timeout"))
	assert.Equal(t, "2000", bySetting.Spec.FlagValue("etcd", "election-timeout"))
	assert.Equal(t, []string{"b", "a"}, inFile.Spec.LoadBalancer.Zones)
	assert.Equal(t, []string{"x", "y"}, bySetting.Spec.LoadBalancer.Zones)

	for _, empty := range []string{"flags: ", "flags: {etcd: }"} {
		s, err := parseCluster("{topology: " + topology + ", " + empty + "}")
		require.NoError(t, err)
		assert.Equal(t, "2000", s.Spec.FlagValue("etcd", "election-timeout"), empty)
	}
}

func TestAnotherTopologyKeepsTheLinksBetweenTheRemainingZones(t *testing.T) {
	const cluster = "{workers: 2, zones: [a, b, x], network: {links: [{between: [a, x], latency: 5ms}, {between: [a, b], latency: 80ms}]}}"
	const listed = "{machines: [{name: one, zone: a, roles: [control-plane, etcd]}, {name: two, zone: b, roles: [worker]}]}"
	for _, topology := range []string{"two-locations", listed} {
		s, err := parseCluster(cluster, Param{"topology", topology})
		require.NoError(t, err, topology)
		assert.Equal(t, []spec.Link{{Between: [2]string{"a", "b"}, Latency: 80 * time.Millisecond}}, s.Spec.Network.Links)
		assert.Equal(t, []string{"The link between a and x is left out, because no machine is in zone x now."}, s.Remarks)
		assert.Len(t, s.SubstitutedYAML().Get("cluster").Get("network").Get("links").Items, 1)
	}

	const link = "network: {links: [{between: [a, c], latency: 80ms}]}"
	s, err := parseCluster("{workers: [{name: w1, zone: a}, {name: w2, zone: c}], "+link+"}", Param{"topology", "single"})
	require.NoError(t, err)
	assert.Len(t, s.Spec.Network.Links, 1, "the workers stay in their zones")

	s, err = parseCluster("{zones: [a, c], workers: 2, "+link+"}", Param{"topology", "stacked-2"})
	require.NoError(t, err)
	assert.Empty(t, s.Spec.Network.Links, "the topology lists zone c, but puts no machine there")

	_, err = parseCluster(cluster, Param{"topology", "two-locations"}, Param{"network.links", "[{between: [a, x], latency: 5ms}]"})
	require.ErrorContains(t, err, `no machine is in zone "x"`)
}

func TestDerivedTopologiesKeepTheSettingsOfEveryLevel(t *testing.T) {
	for _, base := range []string{"stacked-3-aws", "stacked-3"} {
		s, err := parseCluster("{topology: {topology: " + base + ", loadBalancer: {fall: 5}}, loadBalancer: {rise: 4}}")
		require.NoError(t, err)
		assert.Equal(t, 5, s.Spec.LoadBalancer.Fall, base)
		assert.Equal(t, 4, s.Spec.LoadBalancer.Rise, base)
	}

	s, err := parseCluster("{topology: {topology: stacked-3}, zones: [b, a]}")
	require.NoError(t, err)
	assert.Equal(t, []string{"b", "a"}, s.Spec.LoadBalancer.Zones)

	s, err = Parse(Source{Name: "mine.yaml", Data: []byte(`{ksim: 1, name: mine, duration: 1m, params: {z: [a, b]},
  cluster: {topology: {controlPlanes: 3, zones: "${z}", loadBalancer: {count: 2, zones: "${z}"}}, zones: [x, y]}}`)})
	require.NoError(t, err)
	assert.Equal(t, []string{"x", "y"}, s.Spec.LoadBalancer.Zones)
}

func TestSettingsThatOverlapWithParameters(t *testing.T) {
	from := Source{Name: "mine.yaml", Data: []byte(`{ksim: 1, name: mine, duration: 1m, params: {size: 2, delay: {p50: 1ms, p99: 5ms}},
  cluster: {workers: "${size}", zones: [a, b], disk: {fsync: "${delay}"}, network: {betweenZones: "${delay}"}}}`)}
	s, err := Parse(from, Param{"disk.fsync.p99", "50ms"}, Param{"size", "7"})
	require.NoError(t, err)
	assert.Equal(t, 50*time.Millisecond, s.Spec.FsyncLatencyP99)
	assert.Equal(t, 5*time.Millisecond, s.Spec.Network.CrossZoneLatencyP99)
	assert.Empty(t, s.Remarks)

	s, err = Parse(from, Param{"topology", "all-in-one-3"}, Param{"size", "7"})
	require.NoError(t, err)
	assert.Contains(t, strings.Join(s.Remarks, " "), "size=7 has no effect on the cluster")

	from.Data = []byte(`{ksim: 1, name: mine, duration: 1m, params: {n: 3, m: "${n}"}, cluster: {controlPlanes: "${n}", workers: "${m}"}}`)
	s, err = Parse(from, Param{"n", "5"}, Param{"controlPlanes", "1"})
	require.NoError(t, err)
	assert.Empty(t, s.Remarks)

	for _, c := range []struct {
		cluster     string
		set         []Param
		isDisplaced bool
	}{
		{`{disk: {fsync: "${p}"}}`, []Param{{"p", "9ms"}, {"disk.fsync.p99", "50ms"}}, false},
		{`{topology: "${p}"}`, []Param{{"p", "stacked-5"}, {"workers", "4"}}, false},
		{`{topology: "${p}"}`, []Param{{"p", "stacked-5"}, {"topology", "single"}}, true},
		{`{topology: {workers: "${p}"}}`, []Param{{"p", "5"}, {"controlPlanes", "3"}}, false},
		{`{topology: {workers: "${p}"}}`, []Param{{"p", "5"}, {"workers", "3"}}, true},
	} {
		from.Data = []byte("{ksim: 1, name: mine, duration: 1m, params: {p: unset}, cluster: " + c.cluster + "}")
		s, err = Parse(from, c.set...)
		require.NoError(t, err, c)
		assert.Equal(t, c.isDisplaced, strings.Contains(strings.Join(s.Remarks, " "), "has no effect"), c)
	}
}

// parseCluster parses a scenario that has only the given cluster section.
func parseCluster(cluster string, set ...Param) (*Scenario, error) {
	return Parse(Source{Name: "mine.yaml", Data: []byte("{ksim: 1, name: mine, duration: 1m, cluster: " + cluster + "}")}, set...)
}
