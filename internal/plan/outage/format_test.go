package outage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/internal/scenario/availability"
)

func TestDescribeSetsIsConcise(t *testing.T) {
	for want, sets := range map[string][][]string{ // any order: each test case is independent
		"":                    nil,
		"a and b":             {{"a", "b"}},
		"any 3 of a, b, c, d": {{"a", "b", "c"}, {"a", "b", "d"}, {"a", "c", "d"}, {"b", "c", "d"}},
		"w1 or w2 with any 2 of a, b, c": {{"a", "b", "w1"}, {"a", "c", "w1"}, {"b", "c", "w1"}, {"a", "b", "w2"},
			{"a", "c", "w2"}, {"b", "c", "w2"}},
		"lb-1; any 2 of cp-1, cp-2, cp-3; cp-1 with zone b or zone c; a hanging etcd on cp-1": {{"lb-1"},
			{"cp-1", "cp-2"}, {"cp-1", "cp-3"}, {"cp-2", "cp-3"}, {"cp-1", "zone/b"}, {"cp-1", "zone/c"}, {"etcd@cp-1"}},
	} {
		assert.Equal(t, want, DescribeFailureSets(sets))
	}
}

func TestNumbersHaveTwoDigits(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 0.0049: "0", 0.0157: "0.016", 3.8000000000000003: "3.8", 9.96: "10",
		49.6: "50", 2135: "2,100", 1_250_000: "1,300,000"} { // any order: each test case is independent
		assert.Equal(t, want, FormatNumber(x), "%v", x)
	}
}

// A zone with a single machine is equivalent to that machine, so whichever of the two fails second has no further
// effect.
func TestSingleMachineZoneEqualsItsMachine(t *testing.T) {
	one := []string{"worker-3"}
	l := sloImpact{Study: &Study{FailureUnits: []FailureUnit{{Name: "worker-3", Kind: KindMachine, Machines: one},
		{Name: "zone/c", Kind: KindZone, Machines: one}}}}
	for first := range 2 {
		assert.Equal(t, failureSequence{0}, l.relevantFailedUnits(availability.ComponentSet("").With(first).With(1-first)))
		failover, back := l.TransientDowntime(availability.ComponentSet("").With(first), 1-first)
		assert.Zero(t, failover+back)
	}
}

func TestALinkNamesBothZonesEvenIfTheyHaveHyphens(t *testing.T) {
	assert.Equal(t, "the link between zones a and b", DescribeFailureUnit(linkName("a", "b")))
	assert.Equal(t, "the link between zones eu-west-1a and b", DescribeFailureUnit(linkName("eu-west-1a", "b")))
}

func TestDurationsKeepTheirUnits(t *testing.T) {
	assert.Equal(t, "500 ms", formatDuration(500*time.Millisecond))
	assert.Equal(t, "1 min 30 s", formatDuration(90*time.Second))
}

func TestRoundingDoesNotHideThatALimitIsExceeded(t *testing.T) {
	downtime := &AnnualDowntime{SteadyState: 131.26, ConfidenceLow: 131, ConfidenceHigh: 132}
	assert.Equal(t, "130", downtime.formatAsAbove(125))
	assert.Equal(t, "131", downtime.formatAsAbove(130))
	assert.Equal(t, "131.3", downtime.formatAsAbove(131.2))
	assert.Equal(t, "125", formatLimit(125))
	assert.Equal(t, "52.56", formatLimit(52.56))
}
