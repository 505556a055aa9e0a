package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type fakeChecker struct{ resumeCount int }

func (c *fakeChecker) Resume() { c.resumeCount++ }

// Anything that could change a check's result wakes the checker and keeps it active for quiesceDelayAfterWake.
func TestCheckersQuiesceUntilSomethingChanges(t *testing.T) {
	changes := map[string]func(d *Datacenter, b *Machine, p *Process){
		"power off":         func(_ *Datacenter, b *Machine, _ *Process) { b.PowerOff() },
		"shutdown":          func(_ *Datacenter, b *Machine, _ *Process) { b.Shutdown(nil) },
		"freeze":            func(_ *Datacenter, b *Machine, _ *Process) { b.Freeze() },
		"a process starts":  func(_ *Datacenter, b *Machine, _ *Process) { b.StartProcess("more", func(*Process) {}) },
		"a process ends":    func(_ *Datacenter, _ *Machine, p *Process) { p.Exit(0, "done") },
		"SIGTERM":           func(_ *Datacenter, _ *Machine, p *Process) { p.OnSIGTERM(func() {}); p.Signal(SIGTERM) },
		"SIGKILL":           func(_ *Datacenter, _ *Machine, p *Process) { p.Signal(SIGKILL) },
		"SIGSTOP":           func(_ *Datacenter, _ *Machine, p *Process) { p.Signal(SIGSTOP) },
		"a lost network":    func(d *Datacenter, b *Machine, _ *Process) { d.Isolate(b) },
		"a partition":       func(d *Datacenter, b *Machine, _ *Process) { d.CutLink(d.Machine("a"), b, false) },
		"a slow link":       func(d *Datacenter, b *Machine, _ *Process) { d.SlowLink(d.Machine("a"), b, time.Second, 0) },
		"a lossy link":      func(d *Datacenter, b *Machine, _ *Process) { d.SetLinkPacketLoss(d.Machine("a"), b, 1000) },
		"a slow disk":       func(_ *Datacenter, b *Machine, _ *Process) { b.Disk().SetSlow(time.Second, 0) },
		"a full disk":       func(_ *Datacenter, b *Machine, _ *Process) { b.Disk().SetFull(true) },
		"a lost disk":       func(_ *Datacenter, b *Machine, _ *Process) { b.Disk().Wipe() },
		"what a process is": func(_ *Datacenter, _ *Machine, p *Process) { p.WakePeriodicCheckers() },
	}
	lasting := map[string]bool{"a slow link": true, "a lossy link": true, "a slow disk": true, "a full disk": true}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			k, d, _, b := newMachinePair(t)
			p := startEchoServer(b)
			runUntil(t, k, quiesceDelayAfterWake-1)
			checker := &fakeChecker{}
			require.False(t, d.TryQuiesceChecker(checker), "the process has only just started")
			runUntil(t, k, quiesceDelayAfterWake+time.Second)
			require.True(t, d.TryQuiesceChecker(checker))
			runUntil(t, k, time.Hour)
			require.Zero(t, checker.resumeCount)
			change(d, b, p)
			runUntil(t, k, time.Hour+quiesceDelayAfterWake-1)
			require.Equal(t, 1, checker.resumeCount)
			require.False(t, d.TryQuiesceChecker(checker))
			runUntil(t, k, time.Hour+2*quiesceDelayAfterWake)
			require.Equal(t, !lasting[name], d.TryQuiesceChecker(checker))
		})
	}
}

func TestCheckersQuiesceAgainWhenTheLastSlowLinkIsHealed(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	d.SlowLink(a, b, time.Second, 0)
	d.CutLink(a, b, false)
	runUntil(t, k, time.Minute)
	require.False(t, d.TryQuiesceChecker(&fakeChecker{}))
	d.HealNetwork(a)
	runUntil(t, k, 2*time.Minute)
	require.True(t, d.TryQuiesceChecker(&fakeChecker{}))
}

// Checkers do not quiesce if a check could fail without a fault.
func TestCheckersNeverQuiesceOnSlowOrLossyNetwork(t *testing.T) {
	for _, config := range []NetworkConfig{{LossPerMillion: 1}, {Latency: time.Second}, {InterZoneLatency: time.Second},
		{Latency: time.Millisecond, Jitter: time.Second}} {
		k, d, _, _ := newMachinePair(t)
		d.net.config = config
		runUntil(t, k, time.Hour)
		require.False(t, d.TryQuiesceChecker(&fakeChecker{}), "%+v", config)
	}
}

func (*fakeChecker) Schedule() Schedule { return Schedule{} }
