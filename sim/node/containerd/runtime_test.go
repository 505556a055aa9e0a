package containerd

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

// fixture is a test machine that runs containerd, with helpers that call it as the kubelet would.
type fixture struct {
	t       *testing.T
	kernel  *sim.Kernel
	machine *hardware.Machine
	runtime *Runtime
	daemon  *hardware.Process
}

func newFixture(t *testing.T) *fixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	b := &fixture{t: t, kernel: k}
	b.machine = hardware.New(k, hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "m"})
	b.runtime = New(b.machine, Options{PodCIDR: "10.244.3.0/24"})
	b.machine.OnBoot(func() {
		b.daemon = b.machine.StartProcess("containerd", func(p *hardware.Process) { b.runtime.Main(p, nil) })
	})
	b.machine.PowerOn()
	b.runFor(time.Second)
	return b
}

func (f *fixture) runFor(d time.Duration) {
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

// runOnMachine runs body as a process on the machine.
func (f *fixture) runOnMachine(body func(p *sim.Proc)) { f.machine.Scope().Go("caller", body) }

// startContainer creates and starts a container in a new sandbox, and returns it.
func (f *fixture) startContainer(config ContainerConfig) *Container {
	var started *Container
	f.runOnMachine(func(p *sim.Proc) {
		s, err := f.runtime.RunPodSandbox(p, Sandbox{PodUID: "u", Namespace: "default", Name: "p"})
		require.NoError(f.t, err)
		config.PodUID = "u"
		config.SandboxID = s.ID
		config.Name = "c"
		config.Pod = "p"
		config.Namespace = "default"
		started, err = f.runtime.CreateContainer(p, config)
		require.NoError(f.t, err)
		require.NoError(f.t, f.runtime.StartContainer(p, started))
	})
	f.runFor(100 * time.Millisecond)
	return started
}

func (f *fixture) stopContainer(c *Container, timeout time.Duration) (took time.Duration, err error) {
	f.runOnMachine(func(p *sim.Proc) {
		began := p.Now()
		err = f.runtime.StopContainer(p, c, timeout)
		took = p.Now().Sub(began)
	})
	f.runFor(timeout + time.Second)
	return took, err
}

func TestServerEndsSoonAfterSIGTERM(t *testing.T) {
	b := newFixture(t)
	c := b.startContainer(ContainerConfig{})
	assert.Equal(t, ContainerRunning, c.State)
	assert.True(t, c.AcceptsConnectionsAt(b.kernel.Now()))
	took, err := b.stopContainer(c, 30*time.Second)
	require.NoError(t, err)
	assert.Less(t, took, time.Second)
	assert.Equal(t, 0, c.ExitCode)
	assert.Equal(t, "Completed", c.Reason)
}

func TestShellIgnoresSIGTERMUntilItIsKilled(t *testing.T) {
	b := newFixture(t)
	c := b.startContainer(ContainerConfig{Argv: []string{"sh", "-c", "echo here; sleep 3600"}})
	took, err := b.stopContainer(c, 10*time.Second)
	require.NoError(t, err)
	assert.Equal(t, 10*time.Second, took)
	assert.Equal(t, 137, c.ExitCode)
	require.Len(t, c.Log, 1)
	assert.Equal(t, "here", c.Log[0].Text)
}

func TestContainersOutliveTheDaemonButNotTheMachine(t *testing.T) {
	b := newFixture(t)
	c := b.startContainer(ContainerConfig{})
	b.daemon.Exit(137, "fault")
	b.runOnMachine(func(p *sim.Proc) {
		_, err := b.runtime.RunPodSandbox(p, Sandbox{PodUID: "v"})
		assert.ErrorIs(t, err, ErrUnavailable)
	})
	b.runFor(time.Second)
	assert.Equal(t, ContainerRunning, c.State)
	b.machine.PowerOff()
	assert.False(t, slices.Collect(b.runtime.ContainerSummaries())[0].Running)
	b.machine.PowerOn()
	b.runFor(time.Second)
	assert.Equal(t, ContainerExited, c.State)
	assert.Equal(t, 255, c.ExitCode)
	assert.Equal(t, "Unknown", c.Reason)
	status, err := b.runtime.PodStatus("u")
	require.NoError(t, err)
	assert.False(t, status.Sandboxes[0].Ready)
}

func TestInFlightCallFailsWhenDaemonExits(t *testing.T) {
	b := newFixture(t)
	var err error
	b.runOnMachine(func(p *sim.Proc) {
		_, err = b.runtime.PullImage(p, "image", ContainerBehavior{PullDuration: time.Minute})
	})
	b.runFor(time.Second)
	b.daemon.Exit(137, "fault")
	b.runFor(time.Second)
	assert.ErrorIs(t, err, ErrEOF)
}

func TestLostDiskForgetsContainers(t *testing.T) {
	b := newFixture(t)
	b.startContainer(ContainerConfig{})
	b.machine.PowerOff()
	b.machine.Disk().Wipe()
	b.machine.PowerOn()
	b.runFor(time.Second)
	assert.Empty(t, slices.Collect(b.runtime.ContainerSummaries()))
}

func TestPodIPsAreAllocatedRoundRobinWithoutDuplicates(t *testing.T) {
	b := newFixture(t)
	seen := map[string]bool{}
	b.runOnMachine(func(p *sim.Proc) {
		stays, err := b.runtime.RunPodSandbox(p, Sandbox{PodUID: "stays"})
		require.NoError(t, err)
		require.Equal(t, "10.244.3.2", stays.IP)
		for range 300 {
			s, err := b.runtime.RunPodSandbox(p, Sandbox{PodUID: "u"})
			require.NoError(t, err)
			seen[s.IP] = true
			require.NoError(t, b.runtime.StopPodSandbox(p, s.ID))
			require.NoError(t, b.runtime.RemovePodSandbox(p, s.ID))
		}
	})
	b.runFor(time.Minute)
	assert.Len(t, seen, 252)
	assert.NotContains(t, seen, "10.244.3.2")
}

func TestAnAssumedCommandSleepsAsLongAsARealOne(t *testing.T) {
	for argument, want := range map[string]time.Duration{
		"5": 5 * time.Second, "1d": 24 * time.Hour, "infinity": maxAssumedSleep, "9999999999": maxAssumedSleep, "soon": 0,
	} {
		require.Equal(t, want, SleepDuration([]string{"sleep", argument}), argument)
	}
}
