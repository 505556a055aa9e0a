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
func (f *timelineMeasurements) set(name string, value float64) {
	for f.valuesByName[name] != 0 && f.valuesByName[name] != value {
		name += "'"
	}
	f.valuesByName[name] = value
}

// recordDelay records the time between from and a subject's first matching observation, and returns the observation's
// time.
func (f *timelineMeasurements) recordDelay(r *testRig, name, who, what string, from float64) float64 {
	at, ok := r.firstObservationTime(who, what, from)
	if !ok {
		f.t.Errorf("%s: never: %s %s", name, who, what)
		return 0
	}
	f.set(name, at-from)
	return at
}

// checkExpectedBounds reports whether all measurements are within the table's bounds. Every measurement must have a row
// and every row a measurement.
func (f *timelineMeasurements) checkExpectedBounds() bool {
	text, err := os.ReadFile("testdata/truth.tsv")
	require.NoError(f.t, err)
	known := map[string]bool{}
	for _, line := range strings.Split(string(text), "\n") {
		cells := strings.Split(line, "\t")
		if cells[0] != f.timelineName {
			continue
		}
		require.GreaterOrEqual(f.t, len(cells), 5, "%q", line)
		name := cells[1]
		known[name] = true
		low, errLow := strconv.ParseFloat(cells[3], 64)
		high, errHigh := strconv.ParseFloat(cells[4], 64)
		require.True(f.t, errLow == nil && errHigh == nil, "%q", line)
		if _, ok := f.valuesByName[name]; !ok {
			f.t.Errorf("%s: %s was not seen", f.timelineName, name)
		}
		for also := name; ; also += "'" {
			got, ok := f.valuesByName[also]
			if !ok {
				break
			}
			if got < low || got > high {
				f.t.Errorf("%s: %s is %.2f, want %v to %v (recorded: %s)", f.timelineName, name, got, low, high, cells[2])
			}
		}
	}
	names := make([]string, 0, len(f.valuesByName))
	for name := range f.valuesByName {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		f.t.Logf("%s: %s: %.2f", f.timelineName, name, f.valuesByName[name])
		if !known[strings.TrimRight(name, "'")] {
			f.t.Errorf("%s: the table does not know %s", f.timelineName, name)
		}
	}
	return !f.t.Failed()
}
