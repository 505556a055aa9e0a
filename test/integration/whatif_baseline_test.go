package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

// testCluster builds the dump of a cluster with the nodes a, b and c, each in a zone of the same name.
type testCluster struct{ strings.Builder }

func newTestCluster(nodeLabels string) *testCluster {
	c := &testCluster{}
	for _, name := range []string{"a", "b", "c"} {
		c.add(`{apiVersion: v1, kind: Node, metadata: {name: %[1]s, uid: %[1]s, labels: {kubernetes.io/hostname: %[1]s,
  topology.kubernetes.io/zone: %[1]s, %[2]s}}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "50"},
  nodeInfo: {kubeletVersion: v1.36.0}, conditions: [{type: Ready, status: "True"}]}}`, name, nodeLabels)
	}
	return c
}

func (c *testCluster) add(format string, args ...any) { fmt.Fprintf(c, "---\n"+format+"\n", args...) }

// testPods describes the ready pods of one application, one on each of the nodes.
type testPods struct {
	app, nodes  string
	kind, owner string // the pods' controller; owner defaults to app
	annotations string
}

func (c *testCluster) addPods(p testPods) {
	if p.owner == "" {
		p.owner = p.app
	}
	group := "apps"
	if p.kind == "Kafka" {
		group = "example.com"
	}
	for i, node := range strings.Fields(p.nodes) {
		c.add(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s-%[2]d, uid: %[1]s-%[2]d, labels: {of: %[1]s, controller-revision-hash: r1},
  annotations: {%[3]s}, ownerReferences: [{apiVersion: %[7]s/v1, kind: %[4]s, name: %[5]s, uid: %[5]s, controller: true}]},
  spec: {nodeName: %[6]s, containers: [{name: %[1]s, image: "%[1]s:%[2]d"}],
  tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, tolerationSeconds: 300, effect: NoExecute}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, p.app, i, p.annotations, p.kind, p.owner, node, group)
	}
}

func (c *testCluster) addPDB(name, app, rule string) {
	c.add(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s, uid: pdb-%[1]s}, spec: {selector: {matchLabels: {of: %s}}, %s}}`,
		name, app, rule)
}

func (c *testCluster) addDeployment(name string, replicas int, annotations, podSpec string) {
	c.add(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s, uid: %[1]s}, spec: {replicas: %[2]d, selector: {matchLabels: {of: %[1]s}},
  template: {metadata: {labels: {of: %[1]s}, annotations: {%[3]s}}, spec: {containers: [{name: c, image: app}], %[4]s}}}}`,
		name, replicas, annotations, podSpec)
}

const testObservationTime = 2 * time.Minute

func (c *testCluster) runBaseline(t *testing.T) (*scenario.ClusterCopy, *whatif.Baseline, error) {
	t.Helper()
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(c.String())}}, dump.Options{})
	require.NoError(t, err)
	cluster := scenario.CopyOfDump(d)
	b, err := whatif.RunBaseline(cluster, "", testObservationTime, nil)
	return cluster, b, err
}

// simulate returns the baseline, the result of a disruption, and the workloads that it hits by their names without kind and namespace.
func (c *testCluster) simulate(t *testing.T, action, target string) (*whatif.Baseline, *whatif.DisruptionResult, map[string]whatif.DegradedWorkload) {
	t.Helper()
	cluster, b, err := c.runBaseline(t)
	require.NoError(t, err)
	result, err := whatif.Simulate(cluster, b, whatif.Disruption{Action: action, Target: target}, testObservationTime, nil)
	require.NoError(t, err)
	hit := map[string]whatif.DegradedWorkload{}
	for _, w := range result.Workloads {
		hit[w.Name[strings.LastIndex(w.Name, "/")+1:]] = w
	}
	return b, result, hit
}

func reasonsByName(all []whatif.NotExamined) map[string]string {
	reasons := map[string]string{}
	for _, n := range all {
		reasons[n.Name] = n.Why
	}
	return reasons
}

func TestEveryWorkloadIsExaminedOrListedWithAReason(t *testing.T) {
	c := newTestCluster("")
	c.addDeployment("fine", 1, "", "")
	c.addDeployment("partial", 4, "", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {of: partial}}}]}}`)
	c.addDeployment("crashing", 1, `container.ksim.dev/c: "runs=100s exits=1"`, "")
	c.addDeployment("client", 1, "ksim.dev/needs: crashing", "")
	c.addDeployment("refused", 1, "", "priorityClassName: system-none")
	c.addDeployment("invalid", -1, "", "")
	c.addDeployment("unused", 0, "", "")
	c.addDeployment("stuck", 1, "", "nodeSelector: {pool: typo}")
	c.add(`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: old, uid: old, labels: {of: stuck}, ownerReferences: [{apiVersion: apps/v1,
  kind: Deployment, name: stuck, uid: stuck, controller: true}]}, spec: {replicas: 1, selector: {matchLabels: {of: stuck, pod-template-hash: old}},
  template: {metadata: {labels: {of: stuck, pod-template-hash: old}}, spec: {containers: [{name: c, image: app}]}}}}`)
	c.add(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: report, uid: report}, spec: {schedule: "* * * * *", jobTemplate: {spec: {template:
  {spec: {restartPolicy: Never, containers: [{name: c, image: app}]}}}}}}`)
	_, b, err := c.runBaseline(t)
	require.NoError(t, err)

	assert.Equal(t, 2, b.ExaminedWorkloadCount)
	partial := b.Find("deployment/default/partial")
	require.NotNil(t, partial)
	assert.Equal(t, 3, partial.Wanted)
	assert.Contains(t, partial.Missing, "anti-affinity")
	reasons := reasonsByName(b.NotExamined)
	assert.Len(t, reasons, 5, reasons)
	assert.Contains(t, reasons["deployment/default/crashing"], "even without a loss")
	assert.Contains(t, reasons["deployment/default/client"], "needs default/crashing, which is not examined")
	assert.Contains(t, reasons["deployment/default/refused"], "no PriorityClass")
	assert.Contains(t, reasons["deployment/default/invalid"], "left out of the copy")
	assert.Contains(t, reasons["deployment/default/stuck"], "rollout is stuck")
	assert.Equal(t, map[string]string{"cronjob/default/report": "it runs to completion", "deployment/default/unused": "it is scaled to zero"},
		reasonsByName(b.IdleWorkloads))

	require.NoError(t, b.Ignore([]string{"crashing", "default/client", "Deployment/refused", "deployment/default/invalid"}))
	assert.Equal(t, []whatif.NotExamined{{Name: "deployment/default/stuck", Why: reasons["deployment/default/stuck"]}}, b.UnexaminedNotIgnored())
}

func TestAmbiguousNameCannotBeIgnored(t *testing.T) {
	b := whatif.Baseline{Workloads: []whatif.Workload{{Name: "deployment/one/web"}, {Name: "deployment/two/web"}}}
	assert.ErrorContains(t, b.Ignore([]string{"web"}), "can mean deployment/one/web or deployment/two/web")
}

func TestServicesOfOneOperatorAreCountedApart(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "broker", nodes: "a a", kind: "Kafka", owner: "events"})
	c.addPods(testPods{app: "exporter", nodes: "b", kind: "Kafka", owner: "events"})
	b, _, hit := c.simulate(t, "lose", "zone/a")
	assert.Equal(t, []string{"kafka/default/events:broker", "kafka/default/events:exporter"}, b.WorkloadNames())
	assert.Len(t, hit, 1)
	assert.Equal(t, whatif.StateNoPod, hit["events:broker"].State)
}

func TestDaemonSetIsHitOnlyIfAllItsNodesAreLost(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "agent", nodes: "a b c", kind: "DaemonSet"})
	c.addPods(testPods{app: "ingress", nodes: "a", kind: "DaemonSet"})
	b, _, hit := c.simulate(t, "lose", "zone/a")
	assert.Equal(t, 2, b.ExaminedWorkloadCount)
	assert.Len(t, hit, 1)
	assert.EqualValues(t, 120, hit["ingress"].Down)
}

func TestWorkloadBelowItsQuorumIsDown(t *testing.T) {
	c := newTestCluster("")
	for _, w := range []struct{ app, kind, pdb, annotations string }{
		{"zookeeper", "StatefulSet", "maxUnavailable: 1", ""},
		{"broker", "Kafka", "minAvailable: 2", ""},
		{"raft", "ReplicaSet", "minAvailable: 2", ""},
		{"annotated", "ReplicaSet", "minAvailable: 1", "ksim.dev/quorum: majority"},
		{"web", "ReplicaSet", "maxUnavailable: 1", ""},
		{"cache", "StatefulSet", "minAvailable: 1", ""},
		{"exempt", "StatefulSet", "maxUnavailable: 1", "ksim.dev/quorum: none"},
	} {
		c.addPods(testPods{app: w.app, nodes: "a a b", kind: w.kind, annotations: w.annotations})
		c.addPDB(w.app, w.app, w.pdb)
	}
	b, _, hit := c.simulate(t, "lose", "zone/a")
	for _, app := range []string{"zookeeper", "broker", "raft", "annotated"} {
		assert.Equal(t, whatif.StateBelowQuorum, hit[app].State, app)
		assert.Equal(t, 2, hit[app].Quorum, app)
		assert.EqualValues(t, 120, hit[app].Down, app)
	}
	for _, app := range []string{"web", "cache", "exempt"} {
		assert.Equal(t, whatif.StateDegraded, hit[app].State, app)
		assert.Zero(t, hit[app].Down, app)
	}
	assumed := strings.Join(b.Assumed, "\n")
	assert.Contains(t, assumed, "default/zookeeper (2 of 3)")
	assert.NotContains(t, assumed, "default/annotated (")
}

func TestWorkloadIsDownWhileOneThatItNeedsIsDown(t *testing.T) {
	c := newTestCluster("")
	c.add(`{apiVersion: v1, kind: Service, metadata: {name: sql, uid: sql}, spec: {selector: {of: db}, ports: [{port: 5432}]}}`)
	c.addPods(testPods{app: "db", nodes: "a", kind: "StatefulSet"})
	c.addPods(testPods{app: "orders", nodes: "b", kind: "ReplicaSet", annotations: `ksim.dev/needs: "sql, web"`})
	c.addPods(testPods{app: "web", nodes: "c", kind: "ReplicaSet", annotations: "ksim.dev/needs: default/orders"})
	_, _, hit := c.simulate(t, "lose", "zone/a")
	assert.Equal(t, whatif.StateDependencyDown, hit["web"].State)
	assert.Equal(t, []string{"replicaset/default/orders"}, hit["web"].Needs)
	assert.Contains(t, hit["orders"].Needs, "statefulset/default/db")
	assert.EqualValues(t, 120, hit["web"].Down)

	// The two workloads that need each other recover together with the database.
	_, _, hit = c.simulate(t, "drain", "node/a")
	assert.Equal(t, hit["db"].Down, hit["web"].Down)
	assert.True(t, hit["web"].Recovers)
}

func TestContainerThatNeedsAServiceIsADependency(t *testing.T) {
	c := newTestCluster("")
	c.add(`{apiVersion: v1, kind: Service, metadata: {name: sql, uid: sql}, spec: {selector: {of: db}, clusterIP: 10.96.0.20, ports: [{port: 5432}]}}`)
	c.addPods(testPods{app: "db", nodes: "a", kind: "StatefulSet", annotations: "container.ksim.dev/db: ports=5432"})
	c.addPods(testPods{app: "web", nodes: "b", kind: "ReplicaSet", annotations: "container.ksim.dev/web: needs=sql.default.svc:5432"})
	_, _, hit := c.simulate(t, "lose", "zone/a")
	assert.Equal(t, []string{"statefulset/default/db"}, hit["web"].Needs)
	assert.EqualValues(t, 120, hit["web"].Down)
}

// A capacity analysis never ends its run early.
func TestEndingARunEarlyChangesNoResult(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "web", nodes: "a b", kind: "ReplicaSet"})
	cluster, b, err := c.runBaseline(t)
	require.NoError(t, err)
	loss := whatif.Disruption{Action: "lose", Target: "zone/a"}
	short, err := whatif.Simulate(cluster, b, loss, 10*time.Minute, nil)
	require.NoError(t, err)
	full, err := whatif.MeasureCapacity(cluster, b, loss, 10*time.Minute, nil)
	require.NoError(t, err)
	require.Len(t, short.Workloads, 1)
	assert.Equal(t, full.Workloads, short.Workloads)
}

func TestBadAnnotationIsAnErrorWithItsPlace(t *testing.T) {
	for _, test := range []struct{ annotation, want string }{
		{"ksim.dev/quorum: most", `cluster.yaml: deployment/default/web: annotation ksim.dev/quorum: "most": want a number of pods, majority or none`},
		{"ksim.dev/qourum: majority", `did you mean "ksim.dev/quorum"?`},
		{"ksim/quorum: majority", `did you mean "ksim.dev/quorum"?`},
		{"ksim.dev/needs: wbe", `no workload or Service "wbe" (did you mean "web"?)`},
		{"container.ksim.dev/c: needs=db:5432", "no Service has the address db:5432"},
	} {
		c := newTestCluster("")
		c.addDeployment("web", 1, test.annotation, "")
		_, _, err := c.runBaseline(t)
		var wrong *whatif.AnnotationError
		assert.ErrorAs(t, err, &wrong)
		assert.ErrorContains(t, err, test.want)
	}
}

func TestAPIIsLostOnlyWithoutAQuorum(t *testing.T) {
	c := newTestCluster(`node-role.kubernetes.io/control-plane: ""`)
	for _, zone := range []string{"zone/a", "zone/b", "zone/c"} { // one of them has the etcd leader
		_, result, _ := c.simulate(t, "lose", zone)
		assert.Zero(t, result.API+result.Quorum, zone)
	}
	_, result, _ := c.simulate(t, "lose", "zone/a,zone/b")
	assert.EqualValues(t, 120, result.API)
	assert.EqualValues(t, 120, result.Quorum)
}

func TestAPIIsLostWithTheNodeThatHasItsAddress(t *testing.T) {
	c := newTestCluster(`node-role.kubernetes.io/control-plane: ""`)
	c.add(`{apiVersion: v1, kind: ConfigMap, metadata: {name: kubeadm-config, namespace: kube-system},
  data: {ClusterConfiguration: "{controlPlaneEndpoint: 'b:6443', etcd: {local: {}}}"}}`)
	_, result, _ := c.simulate(t, "lose", "zone/b")
	assert.EqualValues(t, 120, result.API)
	assert.Zero(t, result.Quorum)
}

func TestOverlappingPDBsBlockADrain(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "web", nodes: "a b c", kind: "ReplicaSet"})
	c.addPDB("one", "web", "minAvailable: 1")
	c.addPDB("two", "web", "minAvailable: 1")
	_, result, _ := c.simulate(t, "drain", "node/a")
	require.Len(t, result.BlockedDrains, 2)
	assert.Contains(t, result.BlockedDrains[0].Why, "more than one PDB")
	assert.Empty(t, result.Without([]string{"replicaset/default/web"}).BlockedDrains)
}

func TestPodsThatFailWithoutALossNeedNoCapacity(t *testing.T) {
	c := newTestCluster("")
	c.addDeployment("crashing", 3, `container.ksim.dev/c: "runs=1s exits=1"`, "")
	c.add(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: report, uid: report}, spec: {schedule: "* * * * *", jobTemplate: {spec: {template:
  {spec: {restartPolicy: Never, nodeSelector: {pool: typo}, containers: [{name: c, image: app}]}}}}}}`)
	cluster, b, err := c.runBaseline(t)
	require.NoError(t, err)
	result, err := whatif.MeasureCapacity(cluster, b, whatif.Disruption{Action: "lose", Target: "zone/a"}, testObservationTime, nil)
	require.NoError(t, err)
	assert.Empty(t, result.Capacity.Obstacles)
	assert.True(t, result.Capacity.AllPodsFit)
}
