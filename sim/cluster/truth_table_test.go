package cluster

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/spec"
)

// seedCountFlag is the number of runs of each timeline to compare with the table. The default is one; use more to find bounds
// that hold only by luck.
var seedCountFlag = flag.Int("truth-seeds", 1, "how many runs of each recorded timeline")

// timelineMeasurements holds the named values measured in one run of a timeline.
type timelineMeasurements struct {
	t            *testing.T
	timelineName string
	valuesByName map[string]float64
}

// runTimelineTest runs a test once per seed and compares its measurements with testdata/truth.tsv.
func runTimelineTest(t *testing.T, name string, s func() *spec.ClusterSpec, body func(r *testRig, f *timelineMeasurements)) {
	t.Parallel()
	for seed := 1; seed <= *seedCountFlag; seed++ {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			r := newTestRig(t, uint64(seed), s())
			f := &timelineMeasurements{t: t, timelineName: name, valuesByName: map[string]float64{}}
			body(r, f)
			if !f.checkExpectedBounds() || testing.Verbose() && os.Getenv("KSIM_TIMELINE") != "" {
				r.print()
			}
		})
	}
}

// set records a measurement. If the name is used more than once, every value must be within bounds.
func (tm *timelineMeasurements) set(name string, value float64) {
	for tm.valuesByName[name] != 0 && tm.valuesByName[name] != value {
		name += "'"
	}
	tm.valuesByName[name] = value
}

// recordDelay records the time between from and a subject's first matching observation, and returns the observation's
// time.
func (tm *timelineMeasurements) recordDelay(r *testRig, name, who, what string, from float64) float64 {
	at, ok := r.firstObservationTime(who, what, from)
	if !ok {
		tm.t.Errorf("%s: never: %s %s", name, who, what)
		return 0
	}
	tm.set(name, at-from)
	return at
}

// checkExpectedBounds reports whether all measurements are within the table's bounds. Every measurement must have a row
// and every row a measurement.
func (tm *timelineMeasurements) checkExpectedBounds() bool {
	text, err := os.ReadFile("testdata/truth.tsv")
	require.NoError(tm.t, err)
	known := map[string]bool{}
	for line := range strings.SplitSeq(string(text), "\n") {
		cells := strings.Split(line, "\t")
		if cells[0] != tm.timelineName {
			continue
		}
		require.GreaterOrEqual(tm.t, len(cells), 5, "%q", line)
		name := cells[1]
		known[name] = true
		low, errLow := strconv.ParseFloat(cells[3], 64)
		high, errHigh := strconv.ParseFloat(cells[4], 64)
		require.True(tm.t, errLow == nil && errHigh == nil, "%q", line)
		if _, ok := tm.valuesByName[name]; !ok {
			tm.t.Errorf("%s: %s was not seen", tm.timelineName, name)
		}
		for also := name; ; also += "'" {
			got, ok := tm.valuesByName[also]
			if !ok {
				break
			}
			if got < low || got > high {
				tm.t.Errorf("%s: %s is %.2f, want %v to %v (recorded: %s)", tm.timelineName, name, got, low, high, cells[2])
			}
		}
	}
	names := make([]string, 0, len(tm.valuesByName))
	for name := range tm.valuesByName {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		tm.t.Logf("%s: %s: %.2f", tm.timelineName, name, tm.valuesByName[name])
		if !known[strings.TrimRight(name, "'")] {
			tm.t.Errorf("%s: the table does not know %s", tm.timelineName, name)
		}
	}
	return !tm.t.Failed()
}
