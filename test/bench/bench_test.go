package bench_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/internal/host/memory"
	_ "ksim/internal/host/memory/tuned" // as in the command
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// These benchmarks go with docs/performance.md. Run them all with `go test -bench . -run '^$' ./test/bench`.

// BenchmarkKernelEvent measures scheduling and running one kernel event while a thousand others are queued.
func BenchmarkKernelEvent(b *testing.B) {
	k := sim.New(1)
	defer k.Close()
	for i := range 1000 {
		k.Root().After(time.Duration(i+1)*time.Hour, "later", func() {})
	}
	n := 0
	var next func()
	next = func() {
		n++
		if n < b.N {
			k.Root().After(time.Microsecond, "next", next)
		}
	}
	next()
	b.ReportAllocs()
	b.ResetTimer()
	require.NoError(b, k.RunUntil(sim.Time(b.N)*sim.Time(time.Microsecond)))
}

// BenchmarkKernelTimers measures a typical cluster event: a packet with 0.5ms latency that stops one timer and sets a
// timeout of at least ten seconds, among thousands of pending timers.
func BenchmarkKernelTimers(b *testing.B) {
	k := sim.New(1)
	defer k.Close()
	random := k.Rand("benchmark")
	var pending [5000]sim.Timer
	never := func() { b.Fail() }
	n := 0
	var next func()
	next = func() {
		n++
		if n >= b.N {
			return
		}
		t := &pending[random.IntN(len(pending))]
		t.Stop()
		*t = k.Root().After(10*time.Second+time.Duration(random.IntN(30_000))*time.Millisecond, "time-out", never)
		k.Root().After(500*time.Microsecond+time.Duration(random.IntN(200_000)), "packet", next)
	}
	for range 20 { // keep 20 packets in flight
		next()
	}
	b.ReportAllocs()
	b.ResetTimer()
	for n < b.N {
		if _, err := k.Step(); err != nil { // require.NoError would cost more than the event itself
			b.Fatal(err)
		}
	}
}

// BenchmarkNetworkRoundTrip measures one request and response between two machines on an established connection.
func BenchmarkNetworkRoundTrip(b *testing.B) {
	k := sim.New(1)
	defer k.Close()
	dc := hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond})
	machine := func(name string, main func(*hardware.Process)) {
		m := dc.AddMachine(hardware.MachineSpec{Name: name})
		m.PowerOn()
		m.StartProcess(name, main)
	}
	machine("server", func(p *hardware.Process) {
		_, err := p.Serve(80, func(c *hardware.Call) { c.Reply(c.Request) })
		require.NoError(b, err)
	})
	answered := 0
	machine("client", func(p *hardware.Process) {
		t := hardware.NewTransport(p, hardware.TransportConfig{})
		var next func(any, error)
		next = func(any, error) {
			answered++
			if answered <= b.N {
				t.Start("server:80", "hello", 10*time.Second, next)
			}
		}
		next(nil, nil)
	})
	b.ReportAllocs()
	b.ResetTimer()
	for answered <= b.N {
		if _, err := k.Step(); err != nil { // require.NoError would cost more than the event itself
			b.Fatal(err)
		}
	}
}

// newEtcdCluster starts three etcd members, and a client process on a fourth machine.
func newEtcdCluster(b *testing.B) (*hardware.Datacenter, *raft.Client) {
	k := sim.New(1)
	b.Cleanup(k.Close)
	dc := hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond})
	members := "m1=https://m1:2380,m2=https://m2:2380,m3=https://m3:2380"
	for _, name := range []string{"m1", "m2", "m3"} {
		m := dc.AddMachine(hardware.MachineSpec{Name: name, FsyncLatency: time.Millisecond})
		m.PowerOn()
		m.StartProcess("etcd", func(p *hardware.Process) {
			raft.Main(p, []string{"--name=" + name, "--data-dir=/var/lib/etcd", "--initial-cluster=" + members,
				"--initial-advertise-peer-urls=https://" + name + ":2380", "--listen-peer-urls=https://" + name + ":2380",
				"--auto-tls", "--peer-auto-tls",
				"--listen-client-urls=https://" + name + ":2379", "--advertise-client-urls=https://" + name + ":2379"})
		})
	}
	admin := dc.AddMachine(hardware.MachineSpec{Name: "admin"})
	admin.PowerOn()
	var client *raft.Client
	admin.StartProcess("client", func(p *hardware.Process) {
		client = raft.NewClient(p, raft.ClientConfig{Endpoints: []string{"m1:2379"}})
	})
	require.NoError(b, k.RunUntil(sim.Time(10*time.Second)))
	return dc, client
}

// BenchmarkRaftCommit measures one 500-byte write to a three-member etcd cluster, from the client's request to the
// response.
func BenchmarkRaftCommit(b *testing.B) {
	dc, client := newEtcdCluster(b)
	k := dc.Kernel()
	value := make([]byte, 500)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		done := false
		client.Start(&raft.PutRequest{Key: []byte("/registry/leases/kube-node-lease/worker-1"), Value: value}, time.Minute,
			func(_ any, err error) {
				require.NoError(b, err)
				done = true
			})
		for !done {
			if _, err := k.Step(); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkNodeFailure measures a complete run of the node-failure scenario. It also reports the cost relative to three
// standalone etcd members over the same virtual time, both idle (x-idle-raft) and with the same number of writes
// (x-bare-raft).
func BenchmarkNodeFailure(b *testing.B) {
	source, err := scenario.Builtin("node-failure")
	require.NoError(b, err)
	scenario, err := scenario.Parse(source)
	require.NoError(b, err)
	var virtual time.Duration
	var writes int64
	gcTuner := memory.NewGCTuner(memory.DefaultHeapBudget)
	onProgress := func(time.Duration) bool { gcTuner.CollectIfNeeded(); return true }
	b.ReportAllocs()
	began := cpuTime()
	for b.Loop() {
		run, result, err := runner.Execute(scenario, runner.Options{Progress: onProgress})
		require.NoError(b, err)
		require.Equal(b, "pass", string(result.Verdict))
		virtual, writes = run.Kernel.Now().Duration(), run.Cluster.World().Etcd().Revision
	}
	whole := (cpuTime() - began) / time.Duration(b.N)
	b.ReportMetric(float64(whole)/float64(measureRaftCPUTime(b, virtual, 0)), "x-idle-raft")
	b.ReportMetric(float64(whole)/float64(measureRaftCPUTime(b, virtual, writes)), "x-bare-raft")
	b.ReportMetric(virtual.Seconds()*float64(time.Second)/float64(whole), "x-life")
}

// measureRaftCPUTime returns the CPU time that three etcd members use over the given virtual time, with the given number of
// evenly spaced 500-byte writes.
func measureRaftCPUTime(b *testing.B, virtual time.Duration, writes int64) time.Duration {
	dc, client := newEtcdCluster(b)
	k := dc.Kernel()
	const rounds = 10
	put := &raft.PutRequest{Key: []byte("/registry/leases/kube-node-lease/worker-1"), Value: make([]byte, 500)}
	began := cpuTime()
	start := k.Now()
	written := int64(0)
	for k.Now() < start.Add(rounds*virtual) {
		for due := int64(k.Now()-start) * writes / int64(virtual); written < due; written++ {
			client.Start(put, time.Minute, func(_ any, err error) { require.NoError(b, err) })
		}
		require.NoError(b, k.RunUntil(k.Now().Add(100*time.Millisecond)))
		dc.WakePeriodicCheckers() // keep the etcd members from quiescing
	}
	return (cpuTime() - began) / rounds
}

// BenchmarkZoneLoss500 starts 500 nodes with 10,000 pods in five zones, fails one zone including a control plane node,
// and runs until all pods are running again. It reports the speed relative to real time and the final memory use.
func BenchmarkZoneLoss500(b *testing.B) { benchmarkZoneLoss(b, 500, 10_000) }

// BenchmarkZoneLoss5000 runs the zone loss on the largest cluster that Kubernetes supports: 5,000 nodes and 150,000
// pods.
func BenchmarkZoneLoss5000(b *testing.B) {
	if testing.Short() {
		b.Skip("takes minutes")
	}
	benchmarkZoneLoss(b, 5000, 150_000)
}

// BenchmarkServices starts 200 and 400 nodes, with a Service and a Deployment of 20 pods for each, and fails one zone. The larger
// cluster should take about twice the time.
func BenchmarkServices(b *testing.B) { benchmarkGrowth(b, "", deploymentWithService) }

// BenchmarkMixedWorkloads is like BenchmarkServices, and adds what real components handle with a scan of all pods or nodes: a
// DaemonSet, anti-affinity, volumes and autoscalers.
func BenchmarkMixedWorkloads(b *testing.B) {
	benchmarkGrowth(b, agentDaemonSet, deploymentWithService+statefulSetWithAutoscaler)
}

// benchmarkGrowth fails a zone in clusters of two sizes. The manifests in perNode are a format, which gets the number of each node.
func benchmarkGrowth(b *testing.B, perCluster, perNode string) {
	for _, nodes := range []int{200, 400} {
		b.Run(fmt.Sprint(nodes), func(b *testing.B) {
			var manifests strings.Builder
			manifests.WriteString(perCluster)
			for i := range nodes {
				fmt.Fprintf(&manifests, perNode, i)
			}
			scenario, err := scenario.Parse(scenario.Source{Name: "services.yaml", Data: fmt.Appendf(nil, `ksim: 1
name: services
duration: 30m
cluster: {controlPlanes: 3, workers: %d, zones: [a, b, c, d, e]}
manifests:%s
steps:
  - {name: a zone loses power, at: 1m, run: fault crash zone/a}
expect:
  - {name: the pods are replaced, finally: podsOf("app-0").ready().size() == 20}
`, nodes, manifests.String())})
			require.NoError(b, err)
			tuner := memory.NewGCTuner(memory.DefaultHeapBudget)
			collect := func(time.Duration) bool { tuner.CollectIfNeeded(); return true }
			for b.Loop() {
				_, result, err := runner.Execute(scenario, runner.Options{OmitEvents: true, Progress: collect})
				require.NoError(b, err)
				require.Equal(b, runner.VerdictPass, result.Verdict, "%v", result.Expectations)
			}
		})
	}
}

// deploymentWithService is the format of an entry in a scenario's manifests. Its argument is the number of the workload.
const deploymentWithService = `
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app-%[1]d}
    spec:
      replicas: 20
      selector: {matchLabels: {app: app-%[1]d}}
      template:
        metadata: {labels: {app: app-%[1]d}}
        spec: {containers: [{name: app, image: registry.local/app}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: app-%[1]d}
    spec: {selector: {app: app-%[1]d}, ports: [{port: 80}]}`

const agentDaemonSet = `
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: agent, image: registry.local/agent}]}`

const statefulSetWithAutoscaler = `
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db-%[1]d}
    spec:
      replicas: 3
      selector: {matchLabels: {app: db-%[1]d}}
      volumeClaimTemplates:
        - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
      template:
        metadata: {labels: {app: db-%[1]d}}
        spec:
          containers: [{name: db, image: registry.local/db}]
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db-%[1]d}}}
    ---
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: {name: db-%[1]d}
    spec: {minReplicas: 3, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db-%[1]d}}`

// BenchmarkLargeScenario runs a 500-node scenario file from power-on to its verdict, with expectations that inspect all
// pods after every change. It reports the speed relative to real time.
func BenchmarkLargeScenario(b *testing.B) {
	manifests := ""
	for i := range 10 {
		manifests += fmt.Sprintf(`
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app-%[1]d}
    spec:
      replicas: 1000
      selector: {matchLabels: {app: app-%[1]d}}
      template:
        metadata: {labels: {app: app-%[1]d}}
        spec: {containers: [{name: app, image: registry.local/app}]}`, i)
	}
	scenario, err := scenario.Parse(scenario.Source{Name: "large.yaml", Data: []byte(`ksim: 1
name: large
duration: 30m
cluster: {controlPlanes: 3, workers: 500, zones: [a, b, c, d, e]}
manifests:` + manifests + `
steps:
  - {name: a zone loses power, at: 5m, run: fault crash zone/a}
expect:
  - {name: all have run, eventually: podsOf("app-9").ready().size() == 1000}
  - name: in the end all run where there is power
    finally: pods.filter(p, p.metadata.namespace == "default" && !has(p.metadata.deletionTimestamp)).ready().size() ==
      10000
  - {name: never all are gone, never: 'pods.all(p, has(p.metadata.deletionTimestamp))'}
  - {name: containers go on, always: 'machines["worker-2"].containers.size() > 0'}
`)})
	require.NoError(b, err)
	gcTuner := memory.NewGCTuner(memory.DefaultHeapBudget)
	for b.Loop() {
		began := cpuTime()
		onProgress := func(time.Duration) bool { gcTuner.CollectIfNeeded(); return true }
		run, result, err := runner.Execute(scenario, runner.Options{OmitEvents: true, Progress: onProgress})
		require.NoError(b, err)
		require.Equal(b, runner.VerdictPass, result.Verdict, "%v", result.Expectations)
		b.ReportMetric(float64(run.Kernel.Now())/float64(cpuTime()-began), "x-life")
	}
}

func benchmarkZoneLoss(b *testing.B, nodes, pods int) {
	gcTuner := memory.NewGCTuner(memory.DefaultHeapBudget)
	for b.Loop() {
		began := cpuTime()
		k := sim.New(1)
		c, err := cluster.New(k, largeClusterSpec(nodes))
		require.NoError(b, err)
		step := func(within time.Duration, done func() bool) {
			limit := k.Now().Add(within)
			for !done() {
				for range 60 {
					require.NoError(b, k.RunUntil(k.Now().Add(time.Second)))
					gcTuner.CollectIfNeeded()
				}
				require.Less(b, k.Now(), limit)
			}
		}
		step(10*time.Minute, func() bool { return countReadyNodes(c) == nodes+3 })
		createDeployments(b, c, pods)
		step(30*time.Minute, func() bool { return countRunningContainers(c) == pods })
		for _, m := range c.Spec().Machines() {
			if c.Machine(m.Name).Zone == "a" {
				require.NoError(b, c.Faults().Crash(m.Name))
			}
		}
		step(time.Hour, func() bool { return countRunningContainers(c) == pods })
		cost := cpuTime() - began
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		b.ReportMetric(float64(k.Now())/float64(cost), "x-life")
		b.ReportMetric(float64(memory.Sys)/(1<<20), "MiB")
		k.Close()
	}
}

func largeClusterSpec(nodes int) *spec.ClusterSpec {
	zones := []string{"a", "b", "c", "d", "e"}
	s := &spec.ClusterSpec{KubernetesVersion: "v1.36", InstallMethod: spec.InstallKubeadm,
		Servers: spec.NumberedMachines("cp", 3, zones, spec.RoleControlPlane, spec.RoleEtcd),
		LoadBalancer: &spec.LoadBalancer{Kind: spec.BalancerHAProxy, Placement: spec.BalancerOnDedicatedMachines, HealthCheck: "/healthz",
			Inter: 2 * time.Second, Fall: 3, Rise: 2, Timeout: time.Hour},
		Network: spec.Network{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond}, FsyncLatency: time.Millisecond}
	for _, worker := range spec.NumberedMachines("worker", nodes, zones, spec.RoleWorker) {
		worker.Node = spec.NodeSettings{CPU: "32", Memory: "64Gi"}
		s.Servers = append(s.Servers, worker)
	}
	// with the defaults of 20 requests per second and one node eviction every ten seconds, recovery would take hours
	if nodes > 1000 {
		faster := []spec.Flag{{Name: "kube-api-qps", Value: "300"}, {Name: "kube-api-burst", Value: "300"}}
		s.Flags = map[string][]spec.Flag{"kube-scheduler": faster,
			"kube-controller-manager": append(faster[:2:2], spec.Flag{Name: "node-eviction-rate", Value: "5"})}
	}
	return s
}

// createDeployments creates ten Deployments with the given total number of pods.
func createDeployments(b *testing.B, c *cluster.Cluster, pods int) {
	done := 0
	c.Machine(spec.AdminMachineName).StartProcess("kubectl", func(process *hardware.Process) {
		client := c.Client(process, controlplane.ClientConfig{Server: "https://lb-1:6443", User: "kubernetes-admin",
			UserAgent: "kubectl/v1.36.0"})
		for i := range 10 {
			name, replicas := fmt.Sprintf("app-%d", i), int32(pods/10)
			labels := map[string]string{"app": name}
			surge := intstr.FromInt32(0)
			d := &appsv1.Deployment{Name: name, Namespace: "default",
				Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
					Strategy: appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: &surge}},
					Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels},
						Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "registry.local/app:1"}}}}}}
			client.Start(&api.Request{Verb: api.Create, Resource: api.Deployments, Namespace: "default", Name: name, Object: d},
				func(_ *api.Response, err error) {
					require.NoError(b, err)
					done++
				})
		}
	})
	for done < 10 {
		_, err := c.Kernel().Step()
		require.NoError(b, err)
	}
}

func countReadyNodes(c *cluster.Cluster) int {
	n := 0
	for _, object := range c.World().Objects(api.Nodes) {
		for _, condition := range object.(*corev1.Node).Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue {
				n++
			}
		}
	}
	return n
}

// countRunningContainers counts the Deployments' running containers on machines that are powered on.
func countRunningContainers(c *cluster.Cluster) int {
	n := 0
	for _, m := range c.World().Machines() {
		if !m.Up {
			continue
		}
		for _, container := range c.World().InspectMachine(m.Name).Containers {
			if container.Running && container.Namespace == "default" {
				n++
			}
		}
	}
	return n
}
