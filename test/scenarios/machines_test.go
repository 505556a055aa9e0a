package scenarios_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/outage"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// rolesOf lists a cluster's machines with their zones and roles, excluding the administrator's machine.
func rolesOf(s *spec.ClusterSpec) string {
	var words []string
	for _, m := range s.Machines() {
		if !m.HasRole(spec.RoleAdmin) {
			words = append(words, strings.TrimSuffix(m.Name+"/"+m.Zone, "/")+"="+strings.Join(m.RoleNames(), "+"))
		}
	}
	return strings.Join(words, " ")
}

func TestEachMachineIsListedAndCountedOnce(t *testing.T) {
	for _, c := range []struct{ cluster, set, machines, summary string }{
		{"{topology: external, controlPlanes: 2, etcd: [{name: cp-1}, {name: cp-2}, {name: worker-1}], workers: 2}", "",
			"cp-1=control-plane+etcd cp-2=control-plane+etcd worker-1=etcd+worker worker-2=worker lb-1=load-balancer",
			"2 control plane nodes with etcd, 1 worker with etcd, 1 worker"},
		{"{workers: [{name: cp-1, zone: b}], zones: [a, b]}", "", "cp-1/b=control-plane+etcd+worker", "1 all-in-one node in zone b"},
		{"{machines: [{name: w, roles: [worker]}, {name: e, roles: [etcd]}, {name: c, roles: [control-plane]}], zones: [a, b]}", "",
			"c/a=control-plane e/b=etcd w/a=worker", "1 control plane node, 1 etcd machine, 1 worker in zones a b"},
		{"{workers: 1}", "topology=two-sites-and-a-witness",
			"cp-1/a=control-plane+etcd+worker cp-2/b=control-plane+etcd+worker witness/c=etcd",
			"2 all-in-one nodes, 1 etcd machine, in zones a b c"},
		{"{topology: stacked-3}", "machines=[{name:m,roles:[control-plane,etcd,worker]}] loadBalancer=false",
			"m/a=control-plane+etcd+worker", "1 all-in-one node in zone a"},
		{"{topology: all-in-one-3}", "topology=single", "cp-1=control-plane+etcd worker-1=worker worker-2=worker worker-3=worker",
			"1 control plane node, 3 workers"},
		{"{topology: managed}", "workers=1",
			"managed-1=control-plane+etcd managed-2=control-plane+etcd managed-3=control-plane+etcd worker-1/a=worker lb-1=load-balancer",
			"managed control plane (assumed not to fail), 1 worker in zone a"},
		{"{zones: [b, a], workers: [{name: w, zone: c}]}", "", "cp-1/b=control-plane+etcd w/c=worker",
			"1 control plane node, 1 worker in zones b c"},
	} {
		s, err := parseWithSettings(c.cluster, c.set)
		require.NoError(t, err, c.cluster)
		assert.Equal(t, c.machines, rolesOf(s.Spec))
		assert.Equal(t, s.Spec.KubernetesVersion+", "+c.summary, story.DescribeCluster(s.Spec))
	}
}

func TestMistakesInMachinesAndLinksAreExplained(t *testing.T) {
	const m = "{name: m, zone: a, roles: [control-plane, etcd]}"
	const twoZones = "zones: [a, b], network: {links: "
	for cluster, want := range map[string]string{
		"machines: [" + m + ", " + m + "]":                                                    `machine "m": the name is already in use`,
		"machines: [" + m + ", {name: admin, roles: [worker]}]":                               "in use by the administrator's workstation",
		"controlPlanes: 3, workers: [{name: lb-1}]":                                           "in use by the load balancer",
		"machines: [" + m + ", {name: w, roles: [workr]}]":                                    `roles: "workr" (did you mean "worker"?)`,
		"machines: [" + m + ", {name: w, roles: []}]":                                         "roles: want at least one of",
		"machines: [" + m + ", {name: w}]":                                                    "roles is missing",
		"machines: [" + m + ", {name: w, roles: [etcd, etcd]}]":                               "etcd is listed twice",
		"machines: [" + m + ", {name: e, roles: [etcd], cpu: 2}]":                             "cpu: e is not a Node",
		"machines: [{name: m, roles: [control-plane]}]":                                       "0 have the role etcd",
		"machines: [{name: m, roles: [etcd]}]":                                                "0 have the role control-plane",
		"machines: []":                                                                        "0 have the role control-plane",
		"machines: [" + m + "], workers: 2":                                                   "workers: machines already lists all machines",
		"machines: [" + m + "], zones: [b]":                                                   `zone: no zone "a"`,
		"managed: true, controlPlanes: 3":                                                     "controlPlanes: the provider",
		"managed: true, machines: [" + m + "]":                                                "the provider runs control-plane",
		"etcd: [{name: x, zone: a}], workers: [{name: x, zone: b}]":                           "x is already in zone a",
		twoZones + "[{between: [a, c], latency: 1ms}]}":                                       `no machine is in zone "c"`,
		twoZones + "[{between: [a, a], latency: 1ms}]}":                                       "want two different zones",
		twoZones + "[{between: [a], latency: 1ms}]}":                                          "want two zones",
		twoZones + "[{between: [a, b]}]}":                                                     "latency is missing",
		twoZones + "[{between: [a, b], latency: {p50: 5s, p99: 1s}}]}":                        "want at least the median",
		twoZones + "[{between: [a, b], latency: 1ms}, {between: [b, a], latency: 2ms}]}":      "is given twice",
		"machines: [" + m + ", {name: l, roles: [load-balancer]}], loadBalancer: false":       "l has the role load-balancer",
		"machines: [" + m + ", {name: l, roles: [load-balancer]}], loadBalancer: {kind: dns}": "dns needs no machines",
	} {
		_, err := parseWithSettings("{"+cluster+"}", "")
		assert.ErrorContains(t, err, want, cluster)
	}
	_, err := parseWithSettings("{topology: all-in-one-3}", "workers=5")
	assert.ErrorContains(t, err, "--set workers=5: this cannot be set: the cluster lists its machines one by one")
	_, err = parseWithSettings("{machines: ["+m+", {name: w, roles: [worker], labels: {topology.kubernetes.io/zone: b}}]}", "")
	assert.ErrorContains(t, err, "write  zone: b  instead")
	_, err = parseWithSettings("{topology: stacked-3, machines: ["+m+"]}", "")
	require.ErrorContains(t, err, "topology: machines already lists all machines")
	assert.NotContains(t, err.Error(), "controlPlanes", "the file has no such key")
}

func TestSuggestedSettingFitsTheChosenTopology(t *testing.T) {
	assert.Equal(t, "fail=lb-1", parseScenarioWithOverrides(t, "lose", "topology=stacked-5").SuggestedOverride(nil, true))
	assert.NotEqual(t, "fail=lb-1", parseScenarioWithOverrides(t, "lose", "topology=all-in-one-3").SuggestedOverride(nil, true))
}

// The cluster has every combination of the roles control-plane, etcd and worker.
func TestEveryCombinationOfRolesWorksWithBothInstallations(t *testing.T) {
	const text = `ksim: 1
name: t
cluster:
  install: %s
  machines:
    - {name: w, roles: [worker]}
    - {name: ew, roles: [etcd, worker]}
    - {name: cew, roles: [control-plane, etcd, worker]}
    - {name: ce, roles: [control-plane, etcd]}
    - {name: cw, roles: [control-plane, worker, load-balancer]}
    - {name: c, roles: [control-plane]}
    - {name: e, roles: [etcd, load-balancer]}
    - {name: e-node, roles: [etcd], node: true}
steps:
  - run: kubectl create deployment web --image=nginx --replicas=12
  - run: ssh cew grep -rh etcd-servers /etc/kubernetes /etc/systemd
    output: '=https://127.0.0.1:2379( |$)'
  - run: ssh cw grep -rh etcd-servers /etc/kubernetes /etc/systemd
    output: =https://cew:2379,https://ce:2379,https://ew:2379,https://e:2379,https://e-node:2379
duration: 20s
expect:
  - name: each role runs where it should
    finally: etcd.members.size() == 5 && api.ready.size() == 4 && nodes.size() == %d
  - name: all pods are ready
    finally: podsOf("web").ready().size() == 12
  - name: pods run on all workers, and nowhere else
    finally: machines.all(m, (podsOf("web").on(m).size() > 0) == m.endsWith("w"))
`
	for install, nodes := range map[string]int{"kubeadm": 7, "systemd": 5} {
		t.Run(install, func(t *testing.T) {
			run, result, err := runner.Execute(parseScenario(t, "t.yaml", fmt.Sprintf(text, install, nodes)), runner.Options{OmitEvents: true})
			require.NoError(t, err)
			assert.Equal(t, runner.VerdictPass, result.Verdict, "%+v %+v", result.Steps, result.Expectations)
			assert.Empty(t, run.Kernel.Notices())
		})
	}
}

func TestLinksAndSingleDisksAreComparedWithGuidance(t *testing.T) {
	s, err := parseWithSettings("{topology: two-sites-and-a-witness}", "network.jitter=0s")
	require.NoError(t, err)
	assert.Equal(t, 80*time.Millisecond, s.Spec.EtcdRoundTrip(), "another network setting must not remove the topology's links")
	violations := fmt.Sprint(runner.CheckEtcdGuidelines(s.Spec))
	assert.Contains(t, violations, "Some members are closer")
	assert.Contains(t, violations, "fsync is 20 ms on witness;")

	s, err = parseWithSettings("{machines: [{name: m, roles: [control-plane, etcd]}, {name: w, roles: [worker], disk: {fsync: 1s}}]}", "")
	require.NoError(t, err)
	assert.Empty(t, runner.CheckEtcdGuidelines(s.Spec), "only the disks of etcd members matter")
}

func TestAProvidersMachinesNeverFailInAComparison(t *testing.T) {
	managed, err := scenario.NamedTopology("managed")
	require.NoError(t, err)
	units := outage.FailureUnits(managed.Spec)
	require.NotEmpty(t, units)
	for _, unit := range units {
		assert.Subset(t, []string{"worker-1", "worker-2", "worker-3"}, unit.Machines, unit.Name)
	}
	assert.Empty(t, story.TopologyOf("managed", "", managed.Spec).Single)
}
