package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// diskAfterPowerLoss calls touch, cuts the machine's power after wait, and returns the disk after the machine is back
// on.
func diskAfterPowerLoss(t *testing.T, wait time.Duration, touch func(d *Disk)) *Disk {
	t.Helper()
	k, _, a, _ := newMachinePair(t)
	require.NoError(t, a.Disk().WriteFileSync("/etc/old", []byte("old")))
	runUntil(t, k, 61*time.Second)
	touch(a.Disk())
	runUntil(t, k, 61*time.Second+wait)
	a.PowerOff()
	a.PowerOn()
	return a.Disk()
}

// requireFiles checks the contents of files. An expected value of "-" means that the file must not exist.
func requireFiles(t *testing.T, d *Disk, want map[string]string) {
	t.Helper()
	for path, text := range want { // any order: each file is checked independently
		got, err := d.ReadFile(path)
		if err != nil {
			got = []byte("-")
		}
		require.Equal(t, text, string(got), path)
	}
}

// Without an explicit sync, Linux persists directory entries within 5 s and the data of a new file within 35 s.
func TestPowerLossLosesOnlyRecentWrites(t *testing.T) {
	write := func(d *Disk) {
		require.NoError(t, d.WriteFile("/etc/new", []byte("new")))
		require.NoError(t, d.Append("/etc/old", FileBytes("old and more")))
		d.Remove("/etc/none")
	}
	for wait, want := range map[time.Duration]map[string]string{
		time.Second:      {"/etc/new": "-", "/etc/old": "old"},
		20 * time.Second: {"/etc/new": "", "/etc/old": "old"},
		40 * time.Second: {"/etc/new": "new", "/etc/old": "old and more"},
		time.Hour:        {"/etc/new": "new", "/etc/old": "old and more"},
	} {
		requireFiles(t, diskAfterPowerLoss(t, wait, write), want)
	}
}

// ext4 ensures that a file that is rewritten, or replaced by a rename, is not empty after a power loss.
func TestReplacedFileHasOldOrNewContent(t *testing.T) {
	for _, replace := range []func(d *Disk){
		func(d *Disk) { require.NoError(t, d.WriteFile("/etc/old", []byte("new"))) },
		func(d *Disk) {
			require.NoError(t, d.WriteFile("/etc/.tmp", []byte("new")))
			require.NoError(t, d.Rename("/etc/.tmp", "/etc/old"))
		},
	} {
		requireFiles(t, diskAfterPowerLoss(t, time.Second, replace), map[string]string{"/etc/old": "old", "/etc/.tmp": "-"})
		requireFiles(t, diskAfterPowerLoss(t, 6*time.Second, replace), map[string]string{"/etc/old": "new", "/etc/.tmp": "-"})
	}
}

func TestRemovalAndRenameAreUndoneUntilTheJournalCommits(t *testing.T) {
	move := func(d *Disk) { require.NoError(t, d.Rename("/etc/old", "/etc/moved")) }
	requireFiles(t, diskAfterPowerLoss(t, time.Second, move), map[string]string{"/etc/old": "old", "/etc/moved": "-"})
	requireFiles(t, diskAfterPowerLoss(t, 6*time.Second, move), map[string]string{"/etc/old": "-", "/etc/moved": "old"})
	remove := func(d *Disk) { d.Remove("/etc") }
	requireFiles(t, diskAfterPowerLoss(t, time.Second, remove), map[string]string{"/etc/old": "old"})
	requireFiles(t, diskAfterPowerLoss(t, 6*time.Second, remove), map[string]string{"/etc/old": "-"})
	again := func(d *Disk) {
		d.Remove("/etc/old")
		require.NoError(t, d.WriteFileSync("/etc/old", []byte("synced")))
	}
	requireFiles(t, diskAfterPowerLoss(t, time.Second, again), map[string]string{"/etc/old": "synced"})
}

// sync(1) persists everything; fsync(2) persists one file and commits the journal.
func TestSyncPersistsImmediately(t *testing.T) {
	write := func(d *Disk) {
		require.NoError(t, d.WriteFile("/a", []byte("a")))
		require.NoError(t, d.WriteFile("/b", []byte("b")))
		require.NoError(t, d.WriteFile("/etc/old", []byte("new")))
	}
	requireFiles(t, diskAfterPowerLoss(t, time.Second, func(d *Disk) {
		write(d)
		d.Sync("/a", d.machine.Scope(), func(err error) { require.NoError(t, err) })
	}), map[string]string{"/a": "a", "/b": "", "/etc/old": "new"})
	requireFiles(t, diskAfterPowerLoss(t, time.Second, func(d *Disk) {
		write(d)
		d.SyncAllWithLatency(d.machine.Scope(), func() {})
	}), map[string]string{"/a": "a", "/b": "b", "/etc/old": "new"})
}

func TestFrozenMachineWritesNothingBack(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	require.NoError(t, a.Disk().WriteFile("/new", []byte("new")))
	runUntil(t, k, time.Second)
	a.Freeze()
	runUntil(t, k, time.Hour)
	a.PowerOff()
	requireFiles(t, a.Disk(), map[string]string{"/new": "-"})
}

func TestBusyFileIsWrittenBackEveryHalfMinute(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	text := FileBytes{}
	for second := range 50 {
		text = append(text[:len(text):len(text)], byte('0'+second/10))
		require.NoError(t, a.Disk().Append("/var/log/app", text))
		runUntil(t, k, time.Duration(second+1)*time.Second)
	}
	a.PowerOff()
	got, err := a.Disk().ReadFile("/var/log/app")
	require.NoError(t, err)
	require.Len(t, got, 30, "its first second expires after 30 s")
}

func TestFilesInMemoryAreGoneAfterAReboot(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	for _, path := range []string{"/run/flannel/subnet.env", "/proc/sys/net/ipv4/ip_forward", "/var/run/x", "/runbook"} {
		require.NoError(t, a.Disk().WriteFile(path, []byte("x")))
	}
	a.Shutdown(nil)
	runUntil(t, k, time.Second)
	a.PowerOn()
	require.Equal(t, []string{"/runbook"}, a.Disk().List("/"))
}

// Writeback is computed lazily, only when its effect could be observed.
func TestWritebackSchedulesNoEvents(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	runUntil(t, k, time.Second)
	steps := k.Steps()
	require.NoError(t, a.Disk().WriteFile("/new", []byte("new")))
	runUntil(t, k, time.Hour)
	require.Equal(t, steps, k.Steps())
}
