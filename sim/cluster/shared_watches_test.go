package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// newNodePortService returns the i-th Service of a test. Every other one has the traffic policy Local.
func newNodePortService(i int) *corev1.Service {
	s := &corev1.Service{Name: fmt.Sprint("app-", i), Namespace: "default",
		Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, ClusterIP: fmt.Sprint("10.96.1.", i+1),
			Ports: []corev1.ServicePort{{Port: 80, NodePort: int32(30100 + i)}}}}
	if i%2 == 1 {
		local := corev1.ServiceInternalTrafficPolicyLocal
		s.Spec.InternalTrafficPolicy = &local
	}
	return s
}

// randomServiceWrite returns a request that creates or deletes one of a few Services, or gives it another endpoint.
func randomServiceWrite(random *rand.Rand, workers int) *api.Request {
	service := newNodePortService(random.IntN(4))
	port := int32(8080)
	node := fmt.Sprint("worker-", 1+random.IntN(workers))
	slice := &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4,
		Name: service.Name, Namespace: "default",
		Labels:    map[string]string{discoveryv1.LabelServiceName: service.Name},
		Ports:     []discoveryv1.EndpointPort{{Port: &port}},
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{fmt.Sprint("10.244.9.", 1+random.IntN(250))}, NodeName: &node}}}
	r := &api.Request{Verb: api.Create, Namespace: "default", Name: service.Name, Timeout: 5 * time.Second}
	switch random.IntN(10) {
	case 0:
		r.Verb, r.Resource = api.Delete, api.Services
	case 1, 2, 3:
		r.Resource, r.Object = api.Services, service
	case 4:
		r.Verb, r.Resource = api.Delete, api.EndpointSlices
	case 5, 6:
		r.Resource, r.Object = api.EndpointSlices, slice
	default:
		r.Verb, r.Resource, r.Object = api.Update, api.EndpointSlices, slice
	}
	return r
}

// injectRandomFault injects or ends a fault. One that does not apply, such as pausing a machine that is off, does nothing.
func injectRandomFault(c *Cluster, random *rand.Rand, workers int) {
	worker := fmt.Sprint("worker-", 1+random.IntN(workers))
	server := fmt.Sprint("cp-", 1+random.IntN(3))
	lasts := time.Duration(5_000+random.IntN(90_000)) * time.Millisecond
	faults := []func() error{
		func() error { return c.faults.Isolate(worker) },
		func() error { return c.faults.Reboot(worker, lasts) },
		func() error { return c.faults.Pause("", worker, lasts) },
		func() error { return c.faults.Pause("kube-proxy", worker, lasts) },
		func() error { return c.faults.Kill("kube-proxy", worker) },
		func() error { return c.faults.Partition([]string{worker}, []string{"lb-1"}, true, false) },
		func() error { return c.faults.Partition([]string{"lb-1"}, []string{worker}, true, false) },
		func() error { return c.faults.SlowLink(worker, "lb-1", 700*time.Millisecond, 0) },
		func() error { return c.faults.Reboot(server, lasts) },
		func() error { return c.faults.Kill("kube-apiserver", server) },
		func() error { return c.faults.Pause("kube-apiserver", server, lasts) },
		func() error { return c.faults.Kill("haproxy", "lb-1") },
		func() error { return c.faults.Heal(nil) },
		func() error { return c.faults.Heal(nil) },
	}
	fault := faults[random.IntN(len(faults))]
	c.kernel.RunExternalAction(func() { _ = fault() })
}

// serviceVariablesOn returns the addresses of the test's Services in the environment of the pod that is named after its node.
func serviceVariablesOn(c *Cluster, node string) string {
	container := c.hostsByName[node].runtime.FindContainer("default", node, "app")
	if container == nil {
		return ""
	}
	text := "variables:"
	for service := range 4 {
		text += " " + container.Env()[fmt.Sprintf("APP_%d_SERVICE_HOST", service)]
	}
	return text
}

// rulesOverTime runs random writes and faults, and returns the rules and Service variables of each worker at random times, and the
// number of kernel events. It looks at the rules rarely enough that proxies have several syncs to replay.
func rulesOverTime(t *testing.T, seed uint64, share bool) (samples [][]string, events uint64) {
	const workers = 5
	s := newClusterSpec(spec.TopologyStacked, spec.InstallSystemd, workers)
	s.KubernetesVersion = []string{"v1.36", "v1.33", "v1.30", "v1.18"}[seed%4] // they differ in lists, rate limits and pings
	// Without jitter, messages draw no random numbers, so both runs get the same ones. Shared watches skip the latency, so it is tiny.
	s.Network = spec.Network{Latency: time.Microsecond}
	k := sim.New(seed)
	defer k.Close()
	c, err := New(k, s)
	require.NoError(t, err)
	c.nodesShareWatches = share
	runFor(t, c, time.Minute)
	for i := range workers { // Each restart of these containers shows which Services their kubelet knows.
		node := fmt.Sprint("worker-", i+1)
		mustCreate(t, c, &corev1.Pod{Name: node, Namespace: "default", Spec: corev1.PodSpec{NodeName: node,
			Containers: []corev1.Container{{Name: "app", Image: "busybox", Command: []string{"sleep", "5"}}}}})
	}

	writes := rand.New(rand.NewPCG(seed, 1))
	c.Machine(spec.AdminMachineName).StartProcess("writer", func(p *hardware.Process) {
		client := c.Client(p, controlplane.ClientConfig{Server: "https://" + s.ControlPlaneEndpoint(), User: "kubernetes-admin"})
		var write func()
		write = func() {
			client.Start(randomServiceWrite(writes, workers), func(*api.Response, error) {})
			p.Scope().After(time.Duration(writes.Int64N(int64(600*time.Millisecond))), "write", write)
		}
		write()
	})
	random := rand.New(rand.NewPCG(seed, 2))
	for k.Now() < sim.Time(12*time.Minute) { // every watch times out at least once
		runFor(t, c, time.Duration(random.Int64N(int64(8*time.Second))))
		var sample []string
		for i := range workers {
			table := c.KubeProxyRules(fmt.Sprint("worker-", i+1))
			sample = append(sample, table.FormatIPTablesSave("nat")+table.FormatIPTablesSave("filter"))
			for service := range 4 {
				rule, _ := table.Lookup(newNodePortService(service).Spec.ClusterIP + ":80")
				sample[i] += fmt.Sprintln(rule.Name, rule.Endpoints)
			}
			sample[i] += serviceVariablesOn(c, fmt.Sprint("worker-", i+1))
		}
		samples = append(samples, sample)
		if random.IntN(8) == 0 {
			injectRandomFault(c, random, workers)
		}
	}
	return samples, k.Steps()
}

func TestSharedWatchesGiveEveryNodeTheSameRulesAsItsOwnWatches(t *testing.T) {
	for seed := range thorough.BySuite[uint64](4, 6, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			own, ownEvents := rulesOverTime(t, seed, false)
			shared, sharedEvents := rulesOverTime(t, seed, true)
			for i := range own {
				for worker := range own[i] {
					require.Equal(t, own[i][worker], shared[i][worker], "worker-%d in sample %d of %d", worker+1, i, len(own))
				}
			}
			assert.Regexp(t, `variables: +10\.96\.1\.`, fmt.Sprint(shared))
			assert.Less(t, sharedEvents, ownEvents)
		})
	}
}

func TestCutOffProxyKeepsStaleRulesWhileOthersShare(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologyStacked, spec.InstallSystemd, maxMachinesWithoutSharedWatches))
	hasRule := func(machine string, service int) bool {
		_, ok := c.KubeProxyRules(machine).Lookup(newNodePortService(service).Spec.ClusterIP + ":80")
		return ok
	}
	mustCreate(t, c, newNodePortService(0))
	runFor(t, c, 5*time.Second)
	c.kernel.RunExternalAction(func() { require.NoError(t, c.faults.Isolate("worker-1")) })
	mustCreate(t, c, newNodePortService(1))
	runFor(t, c, 2*time.Minute)
	assert.True(t, hasRule("worker-1", 0), "what arrived before the fault counts, although nobody looked at the rules")
	assert.False(t, hasRule("worker-1", 1))
	assert.True(t, hasRule("worker-2", 1))

	c.kernel.RunExternalAction(func() { require.NoError(t, c.faults.Heal(nil)) })
	runFor(t, c, 2*time.Minute)
	assert.True(t, hasRule("worker-1", 1))
}

// After a restore of etcd, a client can resume a watch with a cache that the server never had. A snapshot would repair that cache,
// which real watch events do not.
func TestOnlyAClientWithTheServersCacheGetsSnapshots(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	index := func(api.Object) []string { return nil }
	var list *api.Response
	runAsAdmin(t, c, func(p *sim.Proc, client api.Client) {
		var err error
		list, err = client.Do(p, &api.Request{Verb: api.List, Resource: api.Services, Subscription: &api.Subscription{Index: index}})
		require.NoError(t, err)
	})
	mustCreate(t, c, newNodePortService(0), newNodePortService(1))
	var same, different []api.WatchEvent
	runAsAdmin(t, c, func(_ *sim.Proc, client api.Client) {
		watch := func(cache *api.Snapshot, events *[]api.WatchEvent) {
			client.Watch(&api.Request{Verb: api.Watch, Resource: api.Services, ResourceVersion: list.ResourceVersion,
				Subscription: &api.Subscription{Index: index, Checksum: cache.Checksum()}},
				func(e api.WatchEvent) { *events = append(*events, e) }, func(error) {})
		}
		watch(list.Snapshot, &same)
		watch(list.Snapshot.With(newNodePortService(9)), &different)
	})
	runFor(t, c, time.Second)
	mustCreate(t, c, newNodePortService(2))
	runFor(t, c, time.Second)

	require.Len(t, same, 1, "one message replaces the missed events, and the later one is elided")
	assert.NotNil(t, same[0].Snapshot.Get(api.Key{Namespace: "default", Name: "app-0"}))
	require.Len(t, different, 3)
	for _, e := range different {
		assert.Nil(t, e.Snapshot)
	}
}

// zoneLossEvents returns the number of kernel events in the two minutes after a cluster with four Services for each worker loses
// one of its three zones. In that time the dead pods leave all EndpointSlices.
func zoneLossEvents(t *testing.T, workers int) uint64 {
	c := startCluster(t, 1, newClusterSpec(spec.TopologyStacked, spec.InstallKubeadm, workers))
	for i := range workers {
		app := fmt.Sprint("app-", i)
		objects := []api.Object{newDeployment(app, 3)}
		for j := range 4 {
			objects = append(objects, &corev1.Service{Name: fmt.Sprint(app, "-", j), Namespace: "default",
				Spec: corev1.ServiceSpec{Selector: map[string]string{"app": app}, Ports: []corev1.ServicePort{{Port: 80}}}})
		}
		mustCreate(t, c, objects...)
	}
	runFor(t, c, 2*time.Minute)
	require.Equal(t, 3*workers, readyPods(c))
	before := c.kernel.Steps()
	c.kernel.RunExternalAction(func() {
		for _, h := range c.hosts {
			if h.Zone == "a" {
				require.NoError(t, c.faults.Crash(h.Name))
			}
		}
	})
	runFor(t, c, 2*time.Minute)
	require.Less(t, readyPods(c), 3*workers)
	return c.kernel.Steps() - before
}

func TestZoneLossWithServicesCostsLinearlyManyEvents(t *testing.T) {
	small, large := zoneLossEvents(t, 60), zoneLossEvents(t, 120)
	t.Logf("%d and %d events", small, large)
	assert.LessOrEqual(t, large*10, small*23)
}
