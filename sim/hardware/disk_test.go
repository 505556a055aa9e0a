package hardware

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ksim/sim"
)

func TestRootDirectoryCannotBeWritten(t *testing.T) {
	_, _, a, _ := newMachinePair(t)
	require.ErrorIs(t, a.Disk().WriteFile("/", []byte("x")), ErrIsDir)
	require.Empty(t, a.Disk().DirEntries("/"))
}

func TestOnlySyncedContentSurvivesPowerLoss(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	disk := a.Disk()
	process := a.StartProcess("writer", func(p *Process) {
		require.NoError(t, disk.WriteFile("/var/lib/synced", []byte("1")))
		disk.Sync("/var/lib/synced", p.Scope(), func(err error) {
			require.NoError(t, err)
			require.NoError(t, disk.WriteFile("/var/lib/synced", []byte("2")))
			require.NoError(t, disk.WriteFile("/var/lib/new", []byte("3")))
		})
	})
	runUntil(t, k, time.Second)
	text, err := disk.ReadFile("/var/lib/synced")
	require.NoError(t, err)
	require.Equal(t, "2", string(text), "what is written is seen before it is synced")
	a.PowerOff()
	require.False(t, process.Alive())
	text, err = disk.ReadFile("/var/lib/synced")
	require.NoError(t, err)
	require.Equal(t, "1", string(text))
	_, err = disk.ReadFile("/var/lib/new")
	require.ErrorIs(t, err, ErrNotExist)
}

func TestCleanShutdownLosesNothing(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	require.NoError(t, a.Disk().WriteFile("/x", []byte("1")))
	off := sim.Time(-1)
	a.Shutdown(func() { off = k.Now() })
	runUntil(t, k, time.Second)
	require.False(t, a.Up())
	require.Equal(t, sim.Time(0), off)
	require.True(t, a.Disk().Exists("/x"))
}

func TestSyncsAreSerialized(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	var done []sim.Time
	log := a.Disk().OpenLog("/wal")
	for i := range 3 {
		require.NoError(t, log.Append(i))
		log.Sync(a.Scope(), func() { done = append(done, k.Now()) })
	}
	a.Disk().SetSlow(500*time.Millisecond, 0)
	log.Sync(a.Scope(), func() { done = append(done, k.Now()) })
	runUntil(t, k, time.Second)
	ms := sim.Time(time.Millisecond)
	require.Equal(t, []sim.Time{1 * ms, 2 * ms, 3 * ms, 503 * ms}, done)
}

func TestFullDiskRejectsWritesAndWipedDiskIsEmpty(t *testing.T) {
	_, _, a, _ := newMachinePair(t)
	disk := a.Disk()
	require.NoError(t, disk.WriteFile("/d/x", nil))
	disk.SetFull(true)
	require.ErrorIs(t, disk.WriteFile("/d/y", nil), ErrNoSpace)
	require.ErrorIs(t, disk.OpenLog("/wal").Append(1), ErrNoSpace)
	disk.SetFull(false)
	disk.Wipe()
	require.False(t, disk.Exists("/d"))
}

func TestEmptiedDirectoriesRemainAndRenameMovesContents(t *testing.T) {
	_, _, a, _ := newMachinePair(t)
	disk := a.Disk()
	require.NoError(t, disk.WriteFile("/etc/manifests/a.yaml", nil))
	disk.MakeDir("/tmp/backup")
	require.True(t, disk.IsDir("/etc"))
	require.False(t, disk.IsDir("/etc/manifests/a.yaml"))
	require.NoError(t, disk.Rename("/etc/manifests/a.yaml", "/tmp/backup/a.yaml"))
	require.True(t, disk.IsDir("/etc/manifests"))
	require.Empty(t, disk.DirEntries("/etc/manifests"))
	require.NoError(t, disk.Rename("/tmp/backup", "/root/old"))
	require.Equal(t, []string{"a.yaml"}, disk.DirEntries("/root/old"))
	require.False(t, disk.IsDir("/tmp/backup"))
	require.True(t, disk.Remove("/root/old"))
	require.Equal(t, []string{"etc", "root", "tmp"}, disk.DirEntries("/"))
}

func TestWatchesSeeWritesAndRemovalsBelowTheirDirectory(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	var seen []string
	a.Disk().Watch("/etc/kubernetes/manifests", a.Scope(), func(path string) { seen = append(seen, path) })
	require.NoError(t, a.Disk().WriteFile("/etc/kubernetes/manifests/etcd.yaml", nil))
	require.NoError(t, a.Disk().WriteFile("/etc/other", nil))
	require.NoError(t, a.Disk().Rename("/etc/kubernetes/manifests/etcd.yaml", "/tmp/etcd.yaml"))
	runUntil(t, k, time.Second)
	require.Equal(t, []string{"/etc/kubernetes/manifests/etcd.yaml", "/etc/kubernetes/manifests/etcd.yaml"}, seen)
	require.True(t, a.Disk().Exists("/tmp/etcd.yaml"))
}

// TestLogKeepsAllSyncedRecordsAfterCrash compares a log with a reference model under random appends, syncs and crashes.
func TestLogKeepsAllSyncedRecordsAfterCrash(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := sim.New(rapid.Uint64().Draw(t, "seed"))
		defer k.Close()
		machine := New(k, NetworkConfig{}).AddMachine(MachineSpec{Name: "a", FsyncLatency: time.Millisecond})
		machine.PowerOn()
		log := machine.Disk().OpenLog("/wal")
		var written []string
		confirmed := 0
		t.Repeat(map[string]func(*rapid.T){
			"append": func(*rapid.T) {
				written = append(written, fmt.Sprint(len(written)))
				require.NoError(t, log.Append(written[len(written)-1]))
			},
			"sync": func(*rapid.T) {
				n := len(written)
				log.Sync(machine.Scope(), func() { confirmed = max(confirmed, n) })
			},
			"wait": func(t *rapid.T) {
				d := time.Duration(rapid.IntRange(0, 3000).Draw(t, "µs")) * time.Microsecond
				require.NoError(t, k.RunUntil(k.Now().Add(d)))
			},
			"crash": func(*rapid.T) {
				machine.PowerOff()
				machine.PowerOn()
				log = machine.Disk().OpenLog("/wal")
				require.GreaterOrEqual(t, len(log.Records()), confirmed)
				written = written[:len(log.Records())]
				confirmed = len(written)
			},
			"": func(*rapid.T) {
				require.Len(t, log.Records(), len(written))
				for i, record := range log.Records() {
					require.Equal(t, written[i], record)
				}
			},
		})
	})
}

func TestProcessesEndWithTheirExitStatus(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	var ends []string
	note := func(name string) func(ExitStatus) {
		return func(s ExitStatus) { ends = append(ends, fmt.Sprintf("%s %s %d %s", k.Now(), name, s.Code, s.Reason)) }
	}
	outside := k.Root().Child("observer")
	plain := a.StartProcess("plain", func(*Process) {})
	graceful := a.StartProcess("graceful", func(p *Process) {
		p.OnSIGTERM(func() { p.Scope().After(time.Second, "drain", func() { p.Exit(0, "drained") }) })
	})
	stuck := a.StartProcess("stuck", func(*Process) {})
	plain.Wait(outside, note("plain"))
	graceful.Wait(outside, note("graceful"))
	stuck.Wait(outside, note("stuck"))
	runUntil(t, k, 10*time.Millisecond)
	stuck.Signal(SIGSTOP)
	for _, p := range []*Process{plain, graceful, stuck} {
		p.Signal(SIGTERM)
	}
	runUntil(t, k, 5*time.Second)
	require.Len(t, a.Processes(), 1, "a stopped process does not even die of SIGTERM")
	stuck.Signal(SIGCONT)
	runUntil(t, k, 6*time.Second)
	require.Equal(t, []string{"0:00.010 plain 143 terminated", "0:01.010 graceful 0 drained",
		"0:05.000 stuck 143 terminated"}, ends)
}

func TestClockSkewDoesNotAffectVirtualTime(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	runUntil(t, k, time.Minute)
	a.Clock().AddSkew(30 * time.Second)
	require.Equal(t, 30*time.Second, a.Clock().Now().Sub(b.Clock().Now()))
	require.Equal(t, k.WallClockTime(k.Now()), b.Clock().Now())
}

func TestPacketLossDelaysButNeverDropsOrReordersMessages(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	var got []int
	b.StartProcess("sink", func(p *Process) {
		_, err := p.Listen(80, func(c *Conn) { c.OnMessage(func(m any) { got = append(got, m.(int)) }) })
		require.NoError(t, err)
	})
	runUntil(t, k, 10*time.Millisecond)
	d.SetLinkPacketLoss(a, b, 300_000)
	a.StartProcess("source", func(p *Process) {
		p.Dial("b:80", time.Minute, func(c *Conn, err error) {
			require.NoError(t, err)
			for i := range 100 {
				c.Send(i)
			}
		})
	})
	runUntil(t, k, 5*time.Minute)
	require.Len(t, got, 100)
	for i, v := range got {
		require.Equal(t, i, v)
	}
}

func TestRecordsThatWereNotSyncedAreGoneAfterACrash(t *testing.T) {
	k, _, a, _ := newMachinePair(t)
	log := a.Disk().OpenLog("/wal")
	require.NoError(t, log.Append("synced"))
	log.Sync(a.Scope(), func() {})
	runUntil(t, k, 10*time.Millisecond)
	require.NoError(t, log.Append("under way"))
	log.Sync(a.Scope(), func() { t.Error("a crash ends the sync") })
	require.NoError(t, log.Append("never synced"))
	a.PowerOff()
	require.Equal(t, []any{"synced"}, a.Disk().OpenLog("/wal").Records())
}

func TestReleaseDropsRecordsAndReusesMemory(t *testing.T) {
	_, _, a, _ := newMachinePair(t)
	log := a.Disk().OpenLog("/wal")
	record, asked := any("record"), []any{}
	fill := func() {
		for range 3 * logChunkSize {
			require.NoError(t, log.Append(record))
		}
	}
	require.NoError(t, log.Append("first"))
	fill()
	require.NoError(t, log.Append("last"))
	release := func() {
		asked = asked[:0]
		log.DiscardUnneeded(func(r any) bool {
			asked = append(asked, r)
			return r != record
		})
	}
	release()
	require.Equal(t, "last", asked[0])
	require.Equal(t, []any{"first", "last"}, log.Records())
	require.Zero(t, testing.AllocsPerRun(10, func() { fill(); release() }))
	a.PowerOff()
	require.Equal(t, []any{"first", "last"}, a.Disk().OpenLog("/wal").Records())
}

// fakeLiveContent is a LiveFileContent whose text the test can change.
type fakeLiveContent struct{ text *string }

func (l fakeLiveContent) Snapshot() FileContent { return FileBytes(*l.text) }
func (l fakeLiveContent) Size() int64           { return l.Snapshot().Size() }

func TestCopyOfLiveFileIsASnapshot(t *testing.T) {
	_, _, a, _ := newMachinePair(t)
	disk, text := a.Disk(), "one"
	require.NoError(t, disk.Write("/data/db", fakeLiveContent{&text}))
	require.NoError(t, disk.CopyDir(disk, "/data", "/copy"))
	text = "twenty"
	for path, want := range map[string]string{"/data/db": "twenty", "/copy/db": "one"} {
		got, err := disk.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		require.Equal(t, int64(len(want)), disk.Size(path))
	}
}

// An idle message still occupies the connection, so later messages arrive at the same time as they would after a real
// message.
func TestIdleMessageDelaysLaterMessagesWithoutAnEvent(t *testing.T) {
	var arrivals [2]sim.Time
	var steps [2]uint64
	for i, first := range [...]func(*Conn){func(c *Conn) { c.Send("first") }, func(c *Conn) { c.SendNoOpMessage("first") }} {
		k, d, a, b := newMachinePair(t)
		d.SetLinkPacketLoss(a, b, 900_000)
		b.StartProcess("sink", func(p *Process) {
			_, err := p.Listen(80, func(c *Conn) {
				c.OnMessage(func(m any) {
					if m == "second" {
						arrivals[i] = k.Now()
					}
				})
			})
			require.NoError(t, err)
		})
		a.StartProcess("source", func(p *Process) {
			p.Dial("b:80", time.Hour, func(c *Conn, err error) {
				require.NoError(t, err)
				first(c)
				c.Send("second")
			})
		})
		runUntil(t, k, time.Hour)
		steps[i] = k.Steps()
	}
	require.NotZero(t, arrivals[0])
	require.Equal(t, arrivals[0], arrivals[1])
	require.Equal(t, steps[0]-1, steps[1])
}
