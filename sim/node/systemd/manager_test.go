package systemd

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

// newMachine boots a machine with a service named "job". Its program records each start and exits after life, or never
// if life is 0.
func newMachine(t *testing.T, unitText string, life time.Duration) (*sim.Kernel, *Manager, *[]string) {
	k := sim.New(1)
	t.Cleanup(k.Close)
	m := hardware.New(k, hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "a"})
	var starts []string
	s := Install(m, func(path string) (Program, error) {
		if path != "/usr/bin/job" {
			return nil, hardware.ErrNotExist
		}
		return func(p *hardware.Process, argv []string) {
			starts = append(starts, fmt.Sprint(k.Now(), argv))
			if life > 0 {
				p.Scope().After(life, "die", func() { p.Exit(1, "failed") })
			}
		}, nil
	}, func() {})
	require.NoError(t, m.Disk().WriteFileSync(UnitDir+"/job.service", []byte(unitText)))
	require.NoError(t, m.Disk().WriteSymlink(UnitDir+"/multi-user.target.wants/job.service", hardware.Symlink{Target: "../job.service"}))
	m.PowerOn()
	return k, s, &starts
}

func runUntil(t *testing.T, k *sim.Kernel, at time.Duration) {
	require.NoError(t, k.RunUntil(sim.Time(at)))
}

const restartAlwaysUnit = "[Service]\nExecStart=/usr/bin/job \\\n  --a=1 --b\nRestart=always\nRestartSec=10\nStartLimitInterval=0\n"

func TestServiceStartsAtBootAndIsRestarted(t *testing.T) {
	k, s, starts := newMachine(t, restartAlwaysUnit, 5*time.Second)
	runUntil(t, k, 22*time.Second)
	require.Equal(t, []string{"0:00.001 [--a=1 --b]", "0:15.002 [--a=1 --b]"}, *starts)
	status, err := s.Status("job")
	require.NoError(t, err)
	require.Equal(t, StateActivating, status.State)
	require.Equal(t, 1, status.Exit.Code)
	last := k.Trace().Event(sim.EventID(k.Trace().Len()))
	require.Equal(t, "ServiceExited", last.Reason)
	require.Equal(t, "job.service: main process exited with status 1: failed", last.Message)
}

func TestStoppedServiceStaysStoppedUntilTheNextBoot(t *testing.T) {
	k, s, starts := newMachine(t, restartAlwaysUnit, 0)
	runUntil(t, k, time.Second)
	stopped := false
	require.NoError(t, s.Stop("job", func() { stopped = true }))
	runUntil(t, k, time.Minute)
	require.True(t, stopped)
	require.Len(t, *starts, 1)
	s.Machine().PowerOff()
	s.Machine().PowerOn()
	runUntil(t, k, 2*time.Minute)
	require.Len(t, *starts, 2)
}

func TestServiceThatDoesNotStopIsKilledAfterItsTimeout(t *testing.T) {
	// any order: each test case is independent
	for unit, want := range map[string]time.Duration{restartAlwaysUnit: 91 * time.Second,
		restartAlwaysUnit + "TimeoutStopSec=5\n": 6 * time.Second} {
		k, s, _ := newMachine(t, unit, 0)
		runUntil(t, k, time.Second)
		s.Machine().Processes()[0].OnSIGTERM(func() {}) // ignore SIGTERM
		stopped := sim.Time(0)
		require.NoError(t, s.Stop("job", func() { stopped = k.Now() }))
		runUntil(t, k, 10*time.Minute)
		require.Equal(t, sim.Time(want), stopped)
	}
}

func TestUnitFileChangeTakesEffectAfterDaemonReload(t *testing.T) {
	k, s, starts := newMachine(t, restartAlwaysUnit, 0)
	runUntil(t, k, time.Second)
	require.NoError(t, s.Machine().Disk().WriteFile(UnitDir+"/job.service",
		[]byte("[Service]\nExecStart=/usr/bin/job --new\n")))
	require.NoError(t, s.Restart("job", nil))
	runUntil(t, k, 2*time.Second)
	s.DaemonReload()
	require.NoError(t, s.Restart("job", nil))
	runUntil(t, k, 3*time.Second)
	require.Equal(t, []string{"0:00.001 [--a=1 --b]", "0:01.001 [--a=1 --b]", "0:02.001 [--new]"}, *starts)
}

func TestServiceThatKeepsFailingHitsTheStartLimit(t *testing.T) {
	k, s, starts := newMachine(t, "[Service]\nExecStart=/usr/bin/job\nRestart=always\n", time.Millisecond)
	runUntil(t, k, time.Minute)
	require.Len(t, *starts, 5)
	status, err := s.Status("job")
	require.NoError(t, err)
	require.Equal(t, StateFailed, status.State)
}

func TestOnFailureDoesNotRestartAfterCleanExit(t *testing.T) {
	k, s, starts := newMachine(t, "[Service]\nExecStart=/usr/bin/job\nRestart=on-failure\n", 0)
	runUntil(t, k, time.Second)
	s.Machine().Processes()[0].Signal(hardware.SIGTERM)
	runUntil(t, k, time.Minute)
	require.Len(t, *starts, 1)
}

func TestServiceWithoutProgramIsTriedAgain(t *testing.T) {
	k, s, starts := newMachine(t, "[Service]\nExecStart=/opt/job\nRestart=on-failure\nRestartSec=5\n", 0)
	runUntil(t, k, 4*time.Second)
	require.Empty(t, *starts)
	status, err := s.Status("job")
	require.NoError(t, err)
	require.Equal(t, exitCodeExecFailed, status.Exit.Code)
	require.Equal(t, 1, status.Restarts)
	for i, want := range []string{"Unable to locate executable '/opt/job': no such file or directory",
		"Failed at step EXEC spawning /opt/job: no such file or directory",
		"Main process exited, code=exited, status=203/EXEC", "Failed with result 'exit-code'."} {
		require.Equal(t, "job.service: "+want, s.Journal()[i+1].Text)
	}
}

func TestUnknownServiceIsNotFound(t *testing.T) {
	_, s, _ := newMachine(t, restartAlwaysUnit, 0)
	require.EqualError(t, s.Start("nothing"), "Unit nothing.service not found.")
}

func TestShutdownWaitsAtMost90SecondsForProcesses(t *testing.T) {
	k, s, _ := newMachine(t, restartAlwaysUnit, 0)
	runUntil(t, k, time.Second)
	off := sim.Time(0)
	s.Machine().Processes()[0].OnSIGTERM(func() {}) // ignore SIGTERM
	s.Machine().Shutdown(func() { off = k.Now() })
	runUntil(t, k, 10*time.Minute)
	require.Equal(t, sim.Time(91*time.Second), off)
	require.False(t, s.Machine().Up())
}

func TestInhibitorLockDelaysShutdownUpToItsLimit(t *testing.T) {
	for name, prepare := range map[string]func(done func()){"done": func(done func()) { done() },
		"deaf": func(func()) {}} {
		k, s, _ := newMachine(t, restartAlwaysUnit, 0)
		runUntil(t, k, time.Second)
		s.DelayShutdown(s.Machine().Processes()[0], 30*time.Second, prepare)
		off := sim.Time(0)
		s.Machine().Shutdown(func() { off = k.Now() })
		runUntil(t, k, time.Minute)
		want := map[string]sim.Time{"done": sim.Time(time.Second + inhibitorReleaseDelay), "deaf": sim.Time(31 * time.Second)}
		require.Equal(t, want[name], off)
	}
}

func TestTmpIsEmptiedAtEveryBootButTheFirst(t *testing.T) {
	k, s, _ := newMachine(t, restartAlwaysUnit, 0)
	disk := s.Machine().Disk()
	require.NoError(t, disk.WriteFileSync("/tmp/backup.db", []byte("data")))
	runUntil(t, k, time.Second)
	require.True(t, disk.Exists("/tmp/backup.db"))
	s.Machine().PowerOff()
	s.Machine().PowerOn()
	runUntil(t, k, time.Minute)
	require.False(t, disk.Exists("/tmp/backup.db"))
	require.True(t, disk.IsDir("/tmp"))
}
