package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func TestOnlyASecondCtrlCEndsACommandThatStopsByItself(t *testing.T) {
	first := time.Unix(1, 0)
	router := &InterruptRouter{}
	assert.False(t, router.deliver(first), "nobody has claimed it")
	router.OnFirstInterrupt(func() bool { return true })
	assert.True(t, router.deliver(first))
	assert.True(t, router.deliver(first.Add(time.Millisecond)), "the same signal, sent to the process group")
	assert.False(t, router.deliver(first.Add(time.Second)))
}

func TestCtrlCStopsRunsOnlyIfThereIsSomethingToReport(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	router := &InterruptRouter{}
	work := NewExecutor(&Streams{Err: io.Discard, Interrupts: router})
	work.StopGracefully()
	calls := 0
	err := work.ForEachParallel(3, "runs", func(int) error {
		calls++
		assert.True(t, work.OnProgress(-time.Hour))
		assert.False(t, router.deliver(time.Unix(1, 0)), "before time zero, the process ends")
		assert.True(t, work.OnProgress(time.Second))
		assert.True(t, router.deliver(time.Unix(2, 0)))
		assert.False(t, work.OnProgress(2*time.Second))
		return runner.ErrInterrupted
	})
	assert.Equal(t, 1, calls)
	assert.Equal(t, ExitInterrupted, ExitStatusOf(err))
}

func TestProgressLineEstimatesTheTimeLeft(t *testing.T) {
	began := time.Unix(1, 0)
	one := &batch{progressLabel: "large", size: 1}
	one.expectedVirtualEndTime.Store(int64(10 * time.Minute))
	one.virtualTime.Store(int64(-time.Hour))
	assert.Equal(t, "large: starting the cluster", one.describe(began))
	one.timeZeroReachedAt.Store(&began)
	one.virtualTime.Store(int64(2 * time.Minute))
	assert.Equal(t, "large: at 2:00 of 10:00", one.describe(began.Add(time.Second)))
	assert.Equal(t, "large: at 2:00 of 10:00, about 40s left", one.describe(began.Add(10*time.Second)))

	many := &batch{progressLabel: "runs", size: 40, began: began}
	many.doneCount.Store(10)
	assert.Equal(t, "runs: 10 of 40 done, about 3m0s left", many.describe(began.Add(time.Minute)))
}

func TestTheTimeLeftIncludesUnfinishedRuns(t *testing.T) {
	began := time.Unix(1, 0)
	b := &batch{progressLabel: "runs", size: 2, began: began}
	b.timeZeroReachedAt.Store(&began)
	work := NewExecutor(&Streams{Err: io.Discard})
	b.throttle = work.gcTuner.NewThrottle()
	work.batch.Store(b)

	onProgress, done := work.TrackRun(10 * time.Minute)
	onProgress(5 * time.Minute)
	assert.Equal(t, "runs: 0 of 2 done, about 30s left", b.describe(began.Add(10*time.Second)))
	done()
	b.doneCount.Add(1)
	assert.Equal(t, "runs: 1 of 2 done, about 20s left", b.describe(began.Add(20*time.Second)))
}

func TestAnInterruptedRunHasNoVerdictInAnyFormat(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "long.yaml", Data: []byte(`
ksim: 1
name: long
duration: 10h
cluster: {workers: 1}
steps:
  - {name: running, at: 1s, run: sleep 3000}
  - {name: not started, at: 9h, run: "true"}
expect:
  - {name: decided, at: 0s, that: "true"}
  - {name: would hold, always: "true"}
  - {name: would fail, finally: "false"}
`)})
	require.NoError(t, err)
	run, err := story.Simulate(s, 1, runner.Options{KeepPartialResult: true, RecordAnimation: true, OmitEvents: true,
		Progress: func(now time.Duration) bool { return now < 5*time.Second }})
	require.NoError(t, err)
	var verdicts []string
	for _, e := range run.Expectations {
		verdicts = append(verdicts, e.Verdict)
	}
	assert.Equal(t, []string{"pass", "open", "open"}, verdicts)
	assert.Less(t, run.Duration, 50*time.Minute)

	document, err := json.Marshal(run.Result)
	require.NoError(t, err)
	assert.Contains(t, string(document), `"verdict":"open","interrupted":true`)
	var text, junit, page bytes.Buffer
	story.WriteText(&text, run, story.Style{Width: 100})
	assert.Regexp(t, `(?m)^interrupted +at \d+:\d\d`, text.String())
	assert.NotRegexp(t, `(?m)^(pass|fail)`, text.String())
	require.NoError(t, story.JUnit(&junit, []*story.RunRecord{run}))
	assert.Contains(t, junit.String(), `tests="4" failures="0" errors="1"`)
	assert.Equal(t, 2, bytes.Count(junit.Bytes(), []byte("<skipped>")))
	require.NoError(t, pages.HTML(&page, []*story.RunRecord{run}))
	assert.Contains(t, page.String(), `">Interrupted <small>`)
	assert.NotRegexp(t, `">(Passed|Failed)`, page.String())

	// A later command empties these reports, but no other file.
	file := OutputFile{Path: filepath.Join(t.TempDir(), "report")}
	for before, after := range map[string]string{junit.String(): "", page.String(): "", "<p>mine": "<p>mine"} {
		require.NoError(t, file.Write([]byte(before)))
		file.DiscardEarlierReport()
		left, err := os.ReadFile(file.Path)
		require.NoError(t, err)
		assert.Equal(t, after, string(left))
	}
}

func TestALackOfMemoryNamesTheRunningScenarios(t *testing.T) {
	work := &Executor{}
	work.MarkRunning("finished")()
	assert.NotContains(t, work.describeLackOfMemory(), "to run")
	firstSeedDone := work.MarkRunning("large")
	work.MarkRunning("large")
	work.MarkRunning("large")
	firstSeedDone()
	assert.Contains(t, work.describeLackOfMemory(), "of memory to run large; with GOMAXPROCS=1")
}
