package raft

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
)

const (
	testMemberDir = "/var/lib/etcd/member"
	testDB        = testMemberDir + "/snap/db"
	testWAL       = testMemberDir + "/wal/" + firstWALSegmentName
)

// damage changes a member's files. backup is a snapshot from before most of its keys were written.
type damage func(disk *hardware.Disk, backup *Database)

func remove(path string) damage { return func(d *hardware.Disk, _ *Database) { d.Remove(path) } }

func replace(path, text string) damage {
	return func(d *hardware.Disk, _ *Database) {
		d.Remove(path)
		_ = d.WriteFile(path, []byte(text))
	}
}

func edit(path string, change func(hardware.OpaqueContent) hardware.FileContent) damage {
	return func(d *hardware.Disk, _ *Database) {
		content, _ := d.Read(path)
		_ = d.Write(path, change(content.(hardware.OpaqueContent)))
	}
}

func appendJunk(path string) damage {
	return func(d *hardware.Disk, _ *Database) { _ = d.Append(path, hardware.FileBytes("junk\n")) }
}

func eachSnapFile(do func(path string) damage) damage {
	return func(d *hardware.Disk, _ *Database) {
		for _, name := range namesWithSuffix(d, testMemberDir+"/snap", ".snap") {
			do(testMemberDir+"/snap/"+name)(d, nil)
		}
	}
}

// newMemberWithKeys returns a single etcd 3.4 member with 13 keys, and a snapshot that has only the first.
func newMemberWithKeys(t *testing.T, history string) (*testCluster, *Database) {
	flags := []string{"--ksim-version=3.4.16"}
	if history == "snapshotted" {
		flags = append(flags, "--snapshot-count=5")
	}
	g := newTestCluster(t, 1, 1, flags...)
	g.run(3 * time.Second)
	c := g.client("m1")
	require.NoError(t, g.put(c, "a", "1"))
	backup := g.server(0).database()
	for i := range 12 {
		require.NoError(t, g.put(c, "k"+strconv.Itoa(i), "1"))
	}
	g.run(time.Second)
	return g, backup
}

func (tc *testCluster) stop(i int) {
	tc.members[i].Signal(hardware.SIGTERM)
	tc.stepUntil("the member has stopped", func() bool { return !tc.members[i].Alive() })
}

// outcome runs the cluster and returns the number of keys that member i serves, or the reason for which it has ended.
func (tc *testCluster) outcome(i int, after time.Duration) string {
	why := ""
	tc.members[i].Wait(tc.machines[i].Scope(), func(s hardware.ExitStatus) { why = s.Reason })
	tc.run(after)
	if s := tc.server(i); s != nil {
		return strconv.Itoa(s.store.Len()) + " keys."
	}
	return why
}

// The outcomes were recorded from etcd 3.4.16 with the same steps. A single outcome holds for all three histories.
func TestDamagedDataDirectoryHasTheRealOutcome(t *testing.T) {
	const all, noSnapDB = "13 keys.", "failed to find database snapshot file (snap: snapshot file doesn't exist)"
	histories := []string{"young", "snapshotted", "restored"}
	for _, c := range []struct {
		name     string
		damage   damage
		outcomes []string
	}{
		{"db removed", remove(testDB), []string{all, noSnapDB, noSnapDB}},
		{"db emptied", replace(testDB, ""), []string{all, noSnapDB, noSnapDB}},
		{"junk in db", replace(testDB, "junk\n"), []string{"invalid database"}},
		{"a page of junk in db", replace(testDB, strings.Repeat("x", 5000)), []string{"file size too small"}},
		{"db truncated", edit(testDB, func(c hardware.OpaqueContent) hardware.FileContent { return c.Truncated(9000) }),
			[]string{"SIGBUS"}},
		{"pages of db overwritten", edit(testDB, func(c hardware.OpaqueContent) hardware.FileContent { return c.Overwritten(8192, 16384) }),
			[]string{"freepages: failed to get all reachable pages"}},
		{"db appended to", appendJunk(testDB), []string{all}},
		{"db is a directory", func(d *hardware.Disk, _ *Database) {
			d.Remove(testDB)
			d.MakeDir(testDB)
		}, []string{"is a directory"}},
		{"backup copied over db", func(d *hardware.Disk, backup *Database) { _ = d.Write(testDB, backup) }, []string{all, noSnapDB, "1 keys."}},
		{"snap files removed", eachSnapFile(remove), []string{all}},
		{"junk in snap files", eachSnapFile(func(path string) damage { return replace(path, "junk\n") }), []string{all}},
		{"snap removed", remove(testMemberDir + "/snap"), []string{all, all, "0 keys."}},
		{"snap is a file", replace(testMemberDir+"/snap", ""), []string{"snap/.touch: not a directory"}},
		{"wal removed", remove(testMemberDir + "/wal"), []string{all}},
		{"wal is a file", replace(testMemberDir+"/wal", ""), []string{all}},
		{"WAL emptied", replace(testWAL, ""), []string{"cannot use none as id"}},
		{"a word of junk in the WAL", replace(testWAL, "junk\n"), []string{"cannot use none as id"}},
		{"a line of junk in the WAL", replace(testWAL, "this is junk junk\n"), []string{"wal: max entry size limit exceeded"}},
		{"WAL appended to", appendJunk(testWAL), []string{all}},
		{"WAL renamed", func(d *hardware.Disk, _ *Database) { _ = d.Rename(testWAL, testMemberDir+"/wal/x.wal") },
			[]string{"wal: file not found"}},
		{"member is a file", replace(testMemberDir, ""), []string{"not a directory"}},
		{"data directory is a file", replace("/var/lib/etcd", ""), []string{"failed to list data directory"}},
	} {
		for i, history := range histories {
			t.Run(c.name+"/"+history, func(t *testing.T) {
				g, backup := newMemberWithKeys(t, history)
				latest, disk := g.server(0).database(), g.machines[0].Disk()
				g.stop(0)
				if history == "restored" {
					disk.Remove("/var/lib/etcd")
					r, err := PrepareRestore(disk, RestoreConfig{Name: "m1", DataDir: "/var/lib/etcd", SkipHashCheck: true,
						InitialCluster: "m1=https://m1:2380", AdvertisePeerURLs: []string{"https://m1:2380"}})
					require.NoError(t, err)
					require.NoError(t, r.Run(latest))
				}
				c.damage(disk, backup)
				g.restart(0)
				assert.Contains(t, g.outcome(0, 3*time.Second), c.outcomes[i%len(c.outcomes)])
			})
		}
	}
}

// The outcomes were recorded from etcd 3.4.16.
func TestRunningMemberFeelsDamageAsTheRealOneDoes(t *testing.T) {
	for _, c := range []struct {
		name    string
		damage  damage
		outcome string
	}{
		{"db overwritten", func(d *hardware.Disk, _ *Database) { _ = d.WriteFile(testDB, []byte("junk\n")) }, "SIGBUS"},
		{"backup copied over db", func(d *hardware.Disk, backup *Database) { _ = d.Write(testDB, backup) }, "SIGBUS"},
		{"db removed", remove(testDB), "13 keys."},
		{"WAL overwritten", func(d *hardware.Disk, _ *Database) { _ = d.WriteFile(testWAL, []byte("junk\n")) }, "13 keys."},
		{"wal removed", remove(testMemberDir + "/wal"), "failed to purge wal file"},
		{"member removed", remove(testMemberDir), "failed to purge"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g, backup := newMemberWithKeys(t, "young")
			c.damage(g.machines[0].Disk(), backup)
			assert.Contains(t, g.outcome(0, 31*time.Second), c.outcome)
		})
	}
}

func TestStoppingMemberDoesNotRecreateItsRemovedDatabase(t *testing.T) {
	g, _ := newMemberWithKeys(t, "young")
	g.machines[0].Disk().Remove(testMemberDir)
	g.stop(0)
	assert.False(t, g.machines[0].Disk().Exists(testDB))
}

// As seen with etcd 3.4.16: the new log starts at index 1, and entries up to the database's consistent index are skipped.
func TestWritesTimeOutWhenOnlyTheWALWasRemoved(t *testing.T) {
	g, _ := newMemberWithKeys(t, "young")
	g.stop(0)
	g.machines[0].Disk().Remove(testMemberDir + "/wal")
	g.restart(0)
	g.run(3 * time.Second)
	assert.Error(t, g.put(g.client("m1"), "b", "1"))
}

func TestFollowerWithTruncatedWALPanics(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	for i := range 12 {
		require.NoError(t, g.put(g.client(g.names()...), strconv.Itoa(i), "1"))
	}
	follower := (g.leader() + 1) % 3
	g.stop(follower)
	edit(testWAL, func(c hardware.OpaqueContent) hardware.FileContent { return c.Truncated(4000) })(g.machines[follower].Disk(), nil)
	g.restart(follower)
	assert.Contains(t, g.outcome(follower, 5*time.Second), "out of range")
}
