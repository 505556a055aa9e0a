//go:build unix

package main

import (
	"syscall"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/require"

	"ksim/internal/host/memory"
	"ksim/internal/live/session"
	"ksim/internal/scenario"
)

func newBenchmarkUI(b *testing.B, sc string) (*session.Session, *uiDriver, tcell.SimulationScreen) {
	s, err := scenario.Parse(scenario.Source{Name: "playground", Data: []byte(sc)})
	require.NoError(b, err)
	f, err := session.New(s, session.Options{Seed: 1, OnProgress: memory.NewGCTuner(memory.InteractiveHeapBudget).CollectIfNeeded})
	require.NoError(b, err)
	b.Cleanup(f.Close)
	screen := tcell.NewSimulationScreen("UTF-8")
	require.NoError(b, screen.Init())
	b.Cleanup(screen.Fini)
	screen.SetSize(200, 60)
	return f, newUIDriver(f), screen
}

// processCPUTimeMillis returns the CPU time of the process in milliseconds. Unlike wall time, it barely depends on machine load.
func processCPUTimeMillis(b *testing.B) float64 {
	var u syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
}

// reportCPUPerIteration runs round in the benchmark loop and reports the CPU time per iteration.
func reportCPUPerIteration(b *testing.B, round func()) {
	began := processCPUTimeMillis(b)
	for b.Loop() {
		round()
	}
	b.ReportMetric((processCPUTimeMillis(b)-began)/float64(b.N), "cpu-ms/op")
}

// BenchmarkForecastLatency measures the CPU time from a user action until each stage of the forecast is ready: the first line of
// the NEXT panel, the lines about lasting problems, the full half hour, and the suggested fix.
func BenchmarkForecastLatency(b *testing.B) {
	for _, at := range []time.Duration{time.Minute, 10 * time.Minute, time.Hour} {
		b.Run(at.String(), func(b *testing.B) {
			f, _, _ := newBenchmarkUI(b, scenarioText("playground"))
			f.Advance(at, neverStopCondition)
			prepare := func(until func() bool) float64 {
				began := processCPUTimeMillis(b)
				for !f.PrecomputeWhileIdle(f.Now(), until) && !until() {
					continue
				}
				return processCPUTimeMillis(b) - began
			}
			var first, last, all, advice float64
			for b.Loop() {
				prepare(neverStopCondition)
				f.TypeCommand("fault crash worker-1")
				first += prepare(func() bool { return f.ForecastLookahead() > 0 })
				last += prepare(func() bool { return f.ForecastLookahead() >= session.MinForecastLookahead })
				all += prepare(func() bool { return f.ForecastLookahead() > 29*time.Minute })
				advice += prepare(func() bool { return f.RepairAdvice != nil })
				f.Undo()
			}
			b.ReportMetric(first/float64(b.N), "first-cpu-ms")
			b.ReportMetric((first+last)/float64(b.N), "last-cpu-ms")
			b.ReportMetric((first+last+all)/float64(b.N), "all-cpu-ms")
			b.ReportMetric((first+last+all+advice)/float64(b.N), "advice-cpu-ms")
		})
	}
}

// BenchmarkUIPlayback measures one second (30 frames) of the terminal UI at 200x60, ten minutes into the run.
func BenchmarkUIPlayback(b *testing.B) {
	_, cockpit, screen := newBenchmarkUI(b, scenarioText("playground"))
	for _, key := range []string{"down", "down", "down", "b", "enter", ":", "10:00", "enter", " "} {
		cockpit.Press(screen, key)
	}
	reportCPUPerIteration(b, func() {
		for range 30 {
			cockpit.AdvanceWallClock(screen, time.Second/30)
		}
	})
}

// BenchmarkRewindAndReplay measures running a command in the past, at 30:00, which replays the run up to that time. A slow
// network produces many more events to replay.
func BenchmarkRewindAndReplay(b *testing.B) {
	for name, first := range map[string]string{"Healthy": "true",
		"Slow": "for link in 'cp-1 cp-2' 'cp-2 cp-3' 'cp-1 cp-3'; do fault slow-link $link 100ms; done"} {
		b.Run(name, func(b *testing.B) {
			f, cockpit, screen := newBenchmarkUI(b, scenarioText("playground"))
			f.TypeCommand(first)
			f.Advance(31*time.Minute, func() bool { return false })
			reportCPUPerIteration(b, func() {
				for _, key := range []string{"esc", ":", "30:00", "enter", "$", "fault crash worker-1", "enter"} {
					cockpit.Press(screen, key)
				}
			})
		})
	}
}

// BenchmarkLargeClusterPlayback measures one virtual second of a cluster with 500 nodes and 10,000 pods, without rendering:
// first when idle, then in the minutes after a fifth of the nodes lost power.
func BenchmarkLargeClusterPlayback(b *testing.B) {
	f, _, _ := newBenchmarkUI(b, `ksim: 1
name: large
cluster: {controlPlanes: 3, workers: 500, zones: [a, b, c, d, e]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      replicas: 10000
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec: {containers: [{name: app, image: registry.local/app}]}
`)
	second := func() { f.Advance(f.Now()+time.Second, neverStopCondition) }
	f.Advance(15*time.Minute, neverStopCondition)
	b.Run("Calm", func(b *testing.B) { reportCPUPerIteration(b, second) })
	f.TypeCommand("fault crash zone/a")
	b.Run("ZoneLost", func(b *testing.B) { reportCPUPerIteration(b, second) })
}
