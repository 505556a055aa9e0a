package integration_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// A kubelet runs a whole control plane as static pods, which get mirror pods, pass their probes and restart when
// killed. A pod on a worker is running half a second after its creation.
func TestKubeletRunsAControlPlane(t *testing.T) {
	k := sim.New(1)
	defer k.Close()
	c, err := cluster.New(k, &spec.ClusterSpec{KubernetesVersion: "v1.36", InstallMethod: spec.InstallKubeadm,
		Servers: []spec.Machine{{Name: "cp-1", Roles: []spec.Role{spec.RoleControlPlane, spec.RoleEtcd}},
			{Name: "worker-1", Roles: []spec.Role{spec.RoleWorker}}},
		FsyncLatency: time.Millisecond,
		Network:      spec.Network{Latency: 500 * time.Microsecond}})
	require.NoError(t, err)
	require.NoError(t, k.RunUntil(sim.Time(2*time.Minute)))
	mirrors := map[string]*corev1.Pod{}
	for _, object := range c.World().Objects(api.Pods) {
		pod := object.(*corev1.Pod)
		if pod.Spec.NodeName == "cp-1" && pod.Annotations[corev1.MirrorPodAnnotationKey] != "" {
			mirrors[pod.Name] = pod
		}
	}
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		pod := mirrors[name+"-cp-1"]
		require.NotNil(t, pod, name)
		assert.True(t, isPodReady(pod), name)
	}

	created := k.Now()
	createObject(t, c, &corev1.Pod{Name: "app", Namespace: "default",
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "registry.local/app:1"}}}})
	for !isPodReady(findAppPod(c)) {
		_, err := k.Step()
		require.NoError(t, err)
		require.Less(t, k.Now().Sub(created), time.Second)
	}

	server := findControlPlaneProcess(c, "kube-apiserver")
	restarted := k.Now()
	server.Signal(hardware.SIGKILL)
	for findControlPlaneProcess(c, "kube-apiserver") == nil {
		_, err := k.Step()
		require.NoError(t, err)
		require.Less(t, k.Now().Sub(restarted), 1200*time.Millisecond)
	}
	require.NoError(t, k.RunUntil(k.Now().Add(time.Minute)))
	assert.True(t, isPodReady(findAppPod(c)))
	assert.Zero(t, findAppPod(c).Status.ContainerStatuses[0].RestartCount)
}

func createObject(t *testing.T, c *cluster.Cluster, object api.Object) {
	failed, done := error(nil), false
	c.Machine(spec.AdminMachineName).StartProcess("kubectl", func(p *hardware.Process) {
		client := c.Client(p, controlplane.ClientConfig{Server: "https://cp-1:6443", User: "kubernetes-admin",
			UserAgent: "kubectl/v1.36.0"})
		client.Start(&api.Request{Verb: api.Create, Resource: api.ResourceOf(object), Namespace: object.GetNamespace(),
			Name: object.GetName(), Object: object}, func(_ *api.Response, err error) { failed, done = err, true })
	})
	for !done {
		_, err := c.Kernel().Step()
		require.NoError(t, err)
	}
	require.NoError(t, failed)
}

func findAppPod(c *cluster.Cluster) *corev1.Pod {
	for _, object := range c.World().Objects(api.Pods) {
		if pod := object.(*corev1.Pod); pod.Name == "app" {
			return pod
		}
	}
	return nil
}

func isPodReady(pod *corev1.Pod) bool {
	if pod == nil {
		return false
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

func findControlPlaneProcess(c *cluster.Cluster, name string) *hardware.Process {
	for _, p := range c.Machine("cp-1").Processes() {
		if p.Name == name {
			return p
		}
	}
	return nil
}
