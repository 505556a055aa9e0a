package kubelet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// fixture is a test cluster: a minimal API server, and one machine that runs containerd and a kubelet.
type fixture struct {
	t           testing.TB
	kernel      *sim.Kernel
	datacenter  *hardware.Datacenter
	server      *testServer
	apiMachine  *hardware.Machine
	machine     *hardware.Machine
	runtime     *containerd.Runtime
	kubelet     *hardware.Process
	release     *api.Release
	kubeletArgs []string
}

const testNode = "worker-1"

func newFixture(t testing.TB, seed uint64) *fixture {
	k := sim.New(seed)
	t.Cleanup(k.Close)
	b := &fixture{t: t, kernel: k, release: api.ReleaseOf(36)}
	b.datacenter = hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond})
	b.apiMachine = b.datacenter.AddMachine(hardware.MachineSpec{Name: "cp-1"})
	b.machine = b.datacenter.AddMachine(hardware.MachineSpec{Name: testNode, Zone: "a"})
	b.server = newTestServer(k)
	b.kubeletArgs = []string{"--kubeconfig=/etc/kubernetes/kubelet.conf", "--pod-manifest-path=/etc/kubernetes/manifests"}
	b.runtime = containerd.New(b.machine, containerd.Options{PodCIDR: "10.244.1.0/24"})
	kubeconfig := controlplane.Kubeconfig("https://cp-1:6443", "system:node:"+testNode)
	require.NoError(t, b.machine.Disk().WriteFileSync("/etc/kubernetes/kubelet.conf", kubeconfig))
	b.apiMachine.OnBoot(b.startServer)
	b.machine.OnBoot(func() {
		b.startContainerd()
		b.startKubelet()
	})
	b.apiMachine.PowerOn()
	b.machine.PowerOn()
	return b
}

func (f *fixture) startServer() { f.apiMachine.StartProcess("kube-apiserver", f.server.main) }

func (f *fixture) startContainerd() {
	f.machine.StartProcess("containerd", func(p *hardware.Process) { f.runtime.Main(p, nil) })
}

func (f *fixture) startKubelet() {
	f.kubelet = f.machine.StartProcess("kubelet", func(p *hardware.Process) {
		Main(p, f.kubeletArgs, Options{Runtime: f.runtime, Release: f.release})
	})
}

func (f *fixture) runFor(d time.Duration) {
	f.t.Helper()
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

func secondsToDuration(n int64) time.Duration { return time.Duration(n) * time.Second }

// testPod returns a pod bound to the test node. It has one container, c, with the given command and behavior
// annotation.
func testPod(name, command, behavior string) *corev1.Pod {
	pod := &corev1.Pod{Namespace: "default", Name: name,
		Spec: corev1.PodSpec{NodeName: testNode, RestartPolicy: corev1.RestartPolicyAlways,
			Volumes: []corev1.Volume{{Name: "kube-api-access"}},
			Containers: []corev1.Container{{Name: "c", Image: "registry.local/app:1",
				ImagePullPolicy: corev1.PullIfNotPresent}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending}}
	grace := int64(30)
	pod.Spec.TerminationGracePeriodSeconds = &grace
	if command != "" {
		pod.Spec.Containers[0].Command = []string{"sh", "-c", command}
	}
	if behavior != "" {
		pod.Annotations = map[string]string{containerd.AnnotationPrefix + "c": behavior}
	}
	return pod
}

func (f *fixture) putPod(pod *corev1.Pod) *corev1.Pod { return f.server.put(pod, nil).(*corev1.Pod) }

func (f *fixture) pod(name string) *corev1.Pod {
	pod, _ := f.server.objectsOf(api.Pods)[api.Key{Namespace: "default", Name: name}].(*corev1.Pod)
	return pod
}

func (f *fixture) node() *corev1.Node {
	node, _ := f.server.objectsOf(api.Nodes)[api.Key{Name: testNode}].(*corev1.Node)
	return node
}

// podHistory returns the state changes of a pod's object since the given time, one line per change.
func (f *fixture) podHistory(name string, since sim.Time) []string {
	var lines []string
	last := ""
	for _, w := range f.server.writes {
		if w.at < since {
			continue
		}
		at := w.at.Sub(since).Seconds()
		if w.object == nil {
			if w.request != nil && w.request.Resource == api.Pods && w.request.Name == name {
				lines = append(lines, fmt.Sprintf("%.2f gone", at))
			}
			continue
		}
		pod, ok := w.object.(*corev1.Pod)
		if !ok || pod.Name != name {
			continue
		}
		if text := describePod(pod); text != last {
			lines = append(lines, fmt.Sprintf("%.2f %s", at, text))
			last = text
		}
	}
	return lines
}

func describePod(pod *corev1.Pod) string {
	var b strings.Builder
	b.WriteString(string(pod.Status.Phase))
	for _, c := range pod.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			fmt.Fprintf(&b, " %s", c.Type)
		}
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for _, s := range list {
			fmt.Fprintf(&b, " %s#%d:%s", s.Name, s.RestartCount, formatContainerState(s.State))
		}
	}
	if pod.DeletionTimestamp != nil {
		fmt.Fprintf(&b, " deleting(%d)", *pod.DeletionGracePeriodSeconds)
	}
	return b.String()
}

func formatContainerState(s corev1.ContainerState) string {
	switch {
	case s.Running != nil:
		return "running"
	case s.Terminated != nil:
		return fmt.Sprintf("exited-%d-%s", s.Terminated.ExitCode, s.Terminated.Reason)
	case s.Waiting != nil:
		return s.Waiting.Reason
	}
	return "none"
}

// leaseWriteTimes returns the times of Lease writes, in seconds after since.
func (f *fixture) leaseWriteTimes(since sim.Time) []float64 {
	var list []float64
	for _, w := range f.server.writes {
		if w.at >= since && w.request != nil && w.request.Resource == api.Leases {
			list = append(list, w.at.Sub(since).Seconds())
		}
	}
	return list
}

// eventReasons returns the reasons of the kubelet's trace events about an object.
func (f *fixture) eventReasons(object string) []string {
	var list []string
	for _, e := range f.kernel.Trace().Events() {
		if e.Object == object && e.Component == "kubelet" {
			list = append(list, e.Reason)
		}
	}
	return list
}
