package condition

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func compileForLint(t *testing.T, text string) *Condition {
	t.Helper()
	c, issues := New(DeclaredNames{Machines: []string{"cp-1", "worker-1"}, Zones: []string{"a", "b"}}).Compile(text)
	require.Empty(t, issues, text)
	return c
}

func TestComparisonThatCannotHoldGivesAWarning(t *testing.T) {
	const absent = "readyReplicas is absent when it is 0, so this test cannot hold then; write .?readyReplicas.orValue(0)"
	for text, want := range map[string]string{ // any order: each test case is independent
		`deployments.exists(d, d.status.readyReplicas == 0)`:                                absent,
		`deployments.exists(d, 1 > d.status.readyReplicas)`:                                 absent,
		`deployments.exists(d, d.status.readyReplicas != d.spec.replicas)`:                  absent,
		`deployments.exists(d, !(d.status.readyReplicas >= 2))`:                             absent,
		`deployments.exists(d, has(d.status.readyReplicas) && d.status.readyReplicas == 0)`: absent,
		`jobs.exists(j, j.status.conditions.exists(c, c.status == "true"))`:                 `status is never "true"`,
		`!nodes["cp-1"].spec.unschedulable`:                                                 ".?unschedulable.orValue(false)",
		`nodes["cp-1"].spec.unschedulable == false`:                                         ".?unschedulable.orValue(false)",
		`pods.exists(p, p.spec.nodeName == "")`:                                             `.?nodeName.orValue("")`,
		`nodes["cp-1"].ready in ["unknown", "False"]`:                                       `ready is never "unknown" (did you mean "Unknown"?)`,
		`nodes["cp-1"].status.conditions.exists(c, c.status == "unknown")`:                  `status is never "unknown"`,
		`nodes["cp-1"].status.conditions.exists(c, c.type == "ready")`:                      `is spelled "Ready"`,
		`nodes["cp-1"].spec.taints.exists(x, "noexecute" == x.effect)`:                      `(did you mean "NoExecute"?)`,
		`events.exists(e, e.type == "warning")`:                                             "it is one of: Normal, Warning",
		`pods.exists(p, p.status.phase == "Terminating")`:                                   "use pods.terminating()",
		`persistentvolumeclaims.exists(c, c.status.phase == "Running")`:                     "it is one of: Pending, Bound, Lost",
		`holder("kube-scheduler") == "cp1"`:                                                 `no machine "cp1" (did you mean "cp-1"?)`,
		`etcd.leader != "cp1"`:                                                              `no machine "cp1"`,
		`"cp1" in leaders("kube-scheduler")`:                                                `no machine "cp1"`,
		`"wroker-1" in nodes`:                                                               `no machine "wroker-1"`,
		`pods.exists(p, p.spec.nodeName == "worker1")`:                                      `no machine "worker1"`,
		`machines["cp-1"].zone == "A"`:                                                      `no zone "A" (did you mean "a"?)`,
	} {
		warnings := compileForLint(t, text).Warnings()
		require.Len(t, warnings, 1, text)
		assert.Contains(t, warnings[0].Message, want, text)
	}
	assert.Equal(t, len(`etcd.leader == `), compileForLint(t, `etcd.leader == "cp1"`).Warnings()[0].Offset)
}

func TestSoundComparisonsGiveNoWarning(t *testing.T) {
	for _, text := range []string{
		`deployments.exists(d, d.status.readyReplicas == 2 && d.status.readyReplicas == d.spec.replicas)`,
		`deployments.exists(d, 0 < d.status.readyReplicas)`,
		`deployments.exists(d, d.status.?readyReplicas.orValue(0) == 0)`,
		`deployments.exists(d, !has(d.status.readyReplicas) || d.status.readyReplicas < 3)`,
		`deployments.exists(d, d.spec.replicas == 0)`,
		`deployments.exists(d, d.status.?readyReplicas.orValue(0) == 0 || d.status.readyReplicas < 3)`,
		`services.exists(s, s.spec.ports[0].nodePort < 30000)`,
		`"worker-3" in nodes`,
		`pdbs.exists(b, b.status.disruptionsAllowed == 0)`,
		`nodes["cp-1"].spec.unschedulable`,
		`pods.all(p, p.status.phase != "Running" && p.metadata.name != p.spec.nodeName)`,
		`pods.all(p, p.metadata.labels.effect == "none" && p.spec.nodeName != "")`,
		`pods.all(p, p.status.conditions.exists(c, c.type == "warmed-up"))`,
		`namespaces.exists(n, n.status.phase == "Terminating")`,
		`etcd.leader in ["", "cp-1", "restored"] && machines["cp-1"].zone == "b"`,
	} {
		assert.Empty(t, compileForLint(t, text).Warnings(), text)
	}
}
