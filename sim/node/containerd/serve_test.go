package containerd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

// request sends a request to a port on the pod's IP address with a two-second timeout, and returns the resulting error.
func (f *fixture) request(port string) error {
	status, err := f.runtime.PodStatus("u")
	require.NoError(f.t, err)
	outcome := error(hardware.ErrConnectionLost)
	client := f.machine.StartProcess("client", func(p *hardware.Process) {
		t := hardware.NewTransport(p, hardware.TransportConfig{DialTimeout: 2 * time.Second})
		t.Start(status.Sandboxes[0].IP+":"+port, "hello", 2*time.Second, func(resp any, err error) {
			outcome = err
			if err == nil {
				code, _ := resp.(hardware.HTTPResponse).HTTPStatus()
				assert.Equal(f.t, 200, code)
			}
		})
	})
	f.runFor(2500 * time.Millisecond)
	client.Exit(0, "done")
	return outcome
}

func TestServerListensOnItsPortsOnceItIsReady(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{Ports: []int{80, 8080}, Behavior: ContainerBehavior{ReadyAfter: 4 * time.Second}})
	require.ErrorIs(t, b.request("80"), hardware.ErrRefused, "it runs, and is not ready yet")
	b.runFor(2 * time.Second)
	require.NoError(t, b.request("80"))
	require.NoError(t, b.request("8080"))
	require.ErrorIs(t, b.request("443"), hardware.ErrRefused)
}

func TestServerWithoutDeclaredPortsListensOnAny(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{})
	require.NoError(t, b.request("80"))
	require.NoError(t, b.request("9090"))
}

// Otherwise, a host-network server would answer in place of an API server that is down.
func TestHostNetworkServerListensOnlyOnDeclaredPorts(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{})
	status, err := b.runtime.PodStatus("u")
	require.NoError(t, err)
	status.Sandboxes[0].HostNetwork, status.Sandboxes[0].IP = true, ""
	s, known := b.runtime.socket("", 6443)
	assert.True(t, known)
	assert.Nil(t, s.Accept)
	status.Containers[0].Ports, status.Containers[0].cachedServerSpec = []int{6443}, nil
	s, _ = b.runtime.socket("", 6443)
	assert.NotNil(t, s.Accept)
}

func TestServerThatHangsAcceptsAndDoesNotAnswer(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{Behavior: ContainerBehavior{UnhealthyAfter: 3 * time.Second}})
	require.NoError(t, b.request("80"))
	b.runFor(time.Second)
	require.ErrorIs(t, b.request("80"), sim.ErrTimeout)
}

func TestServerServesUntilItHasStopped(t *testing.T) {
	b := newFixture(t)
	c := b.startContainer(ContainerConfig{Behavior: ContainerBehavior{StopDuration: 4 * time.Second, HasStopDuration: true}})
	b.machine.Scope().After(0, "SIGTERM", func() { b.runtime.terminate(c) })
	require.NoError(t, b.request("80"))
	require.True(t, c.Stopping)
	b.runFor(2 * time.Second)
	require.ErrorIs(t, b.request("80"), hardware.ErrRefused, "its sandbox is still there")
}

func TestSimulatedCommandDoesNotListen(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{Argv: []string{"sleep", "3600"}})
	require.ErrorIs(t, b.request("80"), hardware.ErrRefused)
}

func TestInFlightRequestIsResetWhenContainerDies(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{Behavior: ContainerBehavior{UnhealthyAfter: time.Millisecond}})
	b.machine.Scope().After(time.Second, "crash", func() { b.runtime.CrashPod("default", "p") })
	require.ErrorIs(t, b.request("80"), hardware.ErrReset)
}

func TestPodIPsAreGoneAfterReboot(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{})
	require.NoError(t, b.request("80"))
	b.machine.PowerOff()
	b.machine.PowerOn()
	b.machine.Scope().After(0, "ask", func() {
		_, known := b.runtime.socket("10.244.3.2", 80)
		assert.False(t, known, "containerd has not even looked yet")
		_, known = b.runtime.socket("", 80)
		assert.True(t, known)
	})
	b.runFor(time.Second)
}

func TestCachedResponsesDoNotAllocate(t *testing.T) {
	b := newFixture(t)
	c := b.startContainer(ContainerConfig{Image: "nginx"})
	assert.Equal(t, 404, c.ServeGET("/healthz").Status)
	assert.Zero(t, testing.AllocsPerRun(10, func() { c.ServeGET("/healthz") }))
	c.unpackImageFiles()
	require.NoError(t, b.machine.Disk().WriteFile(c.hostPath("/usr/share/nginx/html/healthz"), []byte("ok")))
	assert.Equal(t, "ok", c.ServeGET("/healthz").Body)
}
