package batch

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/ui/cli"
)

// process is a batch with a folder, and what it has printed and simulated.
type process struct {
	*Batch
	stderr    bytes.Buffer
	simulated atomic.Int64
}

func newProcess(t *testing.T, path, build string) *process {
	p := &process{}
	f, err := openFolderStore(path, build)
	require.NoError(t, err)
	p.Batch = New(&cli.Executor{Streams: &cli.Streams{Err: &p.stderr}}, f)
	p.folder = f
	return p
}

// square is the simulation of the tests.
func (p *process) square(i int) (*int, error) {
	p.simulated.Add(1)
	return new(i * i), nil
}

func numberedRuns(n int) (runs []RunIdentity) {
	for i := range n {
		runs = append(runs, RunIdentity{Name: fmt.Sprint("run ", i), InputDigest: "input"})
	}
	return runs
}

func TestShardsMakeEachRunOnce(t *testing.T) {
	path, runs := t.TempDir(), numberedRuns(10)
	var made []int64
	for _, shard := range []int{1, 2, 3, 2} {
		p := newProcess(t, path, "a")
		p.shard, p.shards = shard, 3
		require.NoError(t, SimulateShardRuns(p.Batch, "runs", runs[:5], p.square))
		require.NoError(t, SimulateShardRuns(p.Batch, "runs", runs, p.square)) // names the first five again
		made = append(made, p.simulated.Load())
	}
	assert.Equal(t, []int64{4, 3, 3, 0}, made)

	p := newProcess(t, path, "a")
	results, err := LoadOrSimulate(p.Batch, "runs", runs, p.square)
	require.NoError(t, err)
	assert.Equal(t, 81, *results[9])
	assert.Zero(t, p.simulated.Load())
}

func TestResultsOfAnotherBuildOrInputAreNotUsed(t *testing.T) {
	path := t.TempDir()
	for _, c := range []struct{ build, input, otherBuild string }{{"a", "x", ""}, {"a", "y", ""}, {"b", "x", "a"}} {
		p := newProcess(t, path, c.build)
		assert.Equal(t, c.otherBuild, p.folder.mismatchedBuild())
		_, err := LoadOrSimulate(p.Batch, "runs", []RunIdentity{{Name: "run", InputDigest: c.input}}, p.square)
		require.NoError(t, err)
		assert.EqualValues(t, 1, p.simulated.Load(), "%v", c)
		assert.Equal(t, c.input == "y", strings.Contains(p.stderr.String(), "made with other files or settings"), "%v", c)
	}
}

func TestDamagedFileIsReportedAndReplaced(t *testing.T) {
	path, runs := t.TempDir(), numberedRuns(3)
	first := newProcess(t, path, "a")
	_, err := LoadOrSimulate(first.Batch, "runs", runs, first.square)
	require.NoError(t, err)
	file := first.folder.fileOf(runs[2])
	good, err := os.ReadFile(file)
	require.NoError(t, err)
	foreign, err := os.ReadFile(first.folder.fileOf(runs[1]))
	require.NoError(t, err)
	for _, bad := range [][]byte{nil, good[:len(good)-2], bytes.Replace(good, []byte("\n4"), []byte("\n5"), 1), foreign} {
		require.NoError(t, os.WriteFile(file, bad, 0o644))
		p := newProcess(t, path, "a")
		results, err := LoadOrSimulate(p.Batch, "runs", runs, p.square)
		require.NoError(t, err)
		assert.Equal(t, 4, *results[2])
		assert.Contains(t, p.stderr.String(), file+" is damaged")
		repaired, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Equal(t, good, repaired)
	}
}

func TestFileLongerThanItsHeaderSaysIsNotRead(t *testing.T) {
	const fileBytes = 64 << 20
	p, run := newProcess(t, t.TempDir(), "a"), numberedRuns(1)[0]
	require.NoError(t, p.Save(run, 4))
	require.NoError(t, os.Truncate(p.folder.fileOf(run), fileBytes))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := p.folder.Load(run)
	runtime.ReadMemStats(&after)
	require.ErrorContains(t, err, "is damaged")
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(fileBytes/2))

	large := bytes.Repeat([]byte("1"), 2*maxHeaderBytes)
	require.NoError(t, p.folder.Save(run, large))
	loaded, err := p.folder.Load(run)
	require.NoError(t, err)
	assert.Len(t, loaded, len(large))
}

func TestRunThatFailsOrIsStoppedIsNotKept(t *testing.T) {
	path, runs := t.TempDir(), numberedRuns(3)
	p := newProcess(t, path, "a")
	_, err := LoadOrSimulate(p.Batch, "runs", runs, func(i int) (*int, error) {
		if i == 0 {
			return new(7), errors.New("broken")
		}
		if i == 2 {
			return nil, nil
		}
		return p.square(i)
	})
	require.EqualError(t, err, "broken")
	kept, err := filepath.Glob(filepath.Join(path, "*"))
	require.NoError(t, err)
	assert.Equal(t, []string{p.folder.fileOf(runs[1])}, kept)
}

// fullStore is a Store on a full disk.
type fullStore struct{}

func (fullStore) Load(RunIdentity) ([]byte, error) { return nil, nil }
func (fullStore) Save(RunIdentity, []byte) error   { return errors.New("no space left") }

func TestEveryCallFailsOnceAResultCouldNotBeSaved(t *testing.T) {
	p := newProcess(t, t.TempDir(), "a")
	p.store = fullStore{}
	for range 2 {
		_, err := LoadOrSimulate(p.Batch, "runs", numberedRuns(1), p.square)
		assert.EqualError(t, err, "no space left; the result of this run is not saved: run 0")
	}
	assert.EqualValues(t, 1, p.simulated.Load())
}

func TestFullVolumeHasAStatusForWhichTheJobRetries(t *testing.T) {
	folder := &folderStore{path: "runs"}
	statusFor := func(errno syscall.Errno) int {
		var failure *cli.StatusError
		require.ErrorAs(t, folder.unwritableError(&os.PathError{Op: "open", Path: "runs/x", Err: errno}), &failure)
		return failure.Status
	}
	assert.Equal(t, cli.ExitInternal, statusFor(syscall.ENOSPC))
	assert.Equal(t, cli.ExitInternal, statusFor(syscall.EDQUOT))
	assert.Equal(t, cli.ExitUsage, statusFor(syscall.EACCES))
	assert.Equal(t, cli.ExitUsage, statusFor(syscall.EROFS))
}

func TestOnlyCleanBuildsOfOneCommitShareResults(t *testing.T) {
	digest := func(dependency debug.Module, changes ...string) string {
		info := &debug.BuildInfo{GoVersion: "go1.26", Deps: []*debug.Module{&dependency}}
		settings := append([]string{"vcs.revision", "abc", "vcs.modified", "false", "GOARCH", "amd64"}, changes...)
		for i := 0; i < len(settings); i += 2 {
			info.Settings = append(info.Settings, debug.BuildSetting{Key: settings[i], Value: settings[i+1]})
		}
		return sourceDigest(info)
	}
	published := debug.Module{Sum: "h1:x"}
	release := digest(published)
	require.NotEmpty(t, release)
	assert.Equal(t, release, digest(published, "GOARCH", "arm64"))
	assert.NotEqual(t, release, digest(published, "vcs.revision", "abd"))
	assert.NotEqual(t, release, digest(published, "-tags", "broken"))
	assert.Empty(t, digest(published, "vcs.modified", "true"))
	assert.Empty(t, digest(published, "vcs.revision", ""))
	assert.Empty(t, digest(debug.Module{Sum: "h1:x", Replace: &debug.Module{Path: "../fork"}}))
}

func TestKubeletExpandsOnlyTheIndex(t *testing.T) {
	assert.Equal(t, []string{"--require=$$(x)", "--shard=$(JOB_COMPLETION_INDEX)/2"}, shardArgs([]string{"--require=$(x)"}, 2))
}

func TestAFolderThatCannotBeWrittenCountsAsAFailureToSave(t *testing.T) {
	path := filepath.Join(t.TempDir(), "runs")
	p := newProcess(t, path, "a")
	require.NoError(t, os.Remove(path)) // Unlike a missing permission, this also stops root.
	_, err := LoadOrSimulate(p.Batch, "runs", numberedRuns(2), p.square)
	require.ErrorContains(t, err, "want a folder that can be written")
	assert.True(t, p.HasFailedToSave())
	assert.Zero(t, p.simulated.Load())
}
