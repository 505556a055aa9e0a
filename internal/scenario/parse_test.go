package scenario

import (
	"fmt"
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
		s, err := Parse(Source{Name: "mine.yaml", Data: []byte("{ksim: 1, name: mine, duration: 1m, cluster: " + cluster + "}")}, set...)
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
