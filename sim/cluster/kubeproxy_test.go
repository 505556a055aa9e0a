package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// A Service's rules follow its endpoints and survive the loss of kube-proxy and the API server, becoming stale. They do
// not survive a reboot.
func TestRulesOfAServiceFreezeWithTheControlPlane(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallKubeadm, 2))
	web := newDeployment("web", 2)
	web.Spec.Template.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80}}
	mustCreate(t, c, web, &corev1.Service{Name: "web", Namespace: "default",
		Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}, Ports: []corev1.ServicePort{{Port: 80}}}})
	runFor(t, c, 20*time.Second)
	address := ""
	for _, object := range c.World().Objects(api.Services) {
		if object.GetName() == "web" {
			address = object.(*corev1.Service).Spec.ClusterIP + ":80"
		}
	}
	backends := func() int {
		rule, _ := c.hostsByName["worker-1"].kubeProxyRules.Lookup(address)
		return len(rule.Endpoints)
	}
	require.Equal(t, 2, backends())

	require.NoError(t, c.faults.Kill("kube-proxy", "worker-1"))
	runFor(t, c, time.Second)
	require.Equal(t, 2, backends(), "rules outlive the process")
	runFor(t, c, 10*time.Second)

	require.NoError(t, c.faults.Crash("cp-1"))
	require.NoError(t, c.faults.Crash("worker-2"))
	runFor(t, c, 5*time.Minute)
	require.Equal(t, 2, backends(), "without a control plane a dead backend stays in the rules")

	require.NoError(t, c.faults.PowerOn("cp-1"))
	runFor(t, c, 3*time.Minute)
	require.Equal(t, 1, backends(), "when it is back the dead backend goes")

	require.NoError(t, c.faults.Crash("cp-1"))
	require.NoError(t, c.faults.Crash("worker-1"))
	require.NoError(t, c.faults.PowerOn("worker-1"))
	runFor(t, c, time.Minute)
	require.Zero(t, backends(), "a boot forgets the rules, and nobody is there to tell them")
}
