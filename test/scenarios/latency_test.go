package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func TestPercentilesUseNearestRank(t *testing.T) {
	var odd, all runner.LatencyHistogram
	assert.Zero(t, all.Percentile(50))
	for i := 200; i > 0; i -= 2 {
		all.Add(time.Duration(i)*time.Millisecond + time.Microsecond)
		odd.Add(time.Duration(i-1) * time.Millisecond)
	}
	all.Merge(odd)
	for _, percent := range []int{50, 90, 99, 100} {
		assert.Equal(t, time.Duration(2*percent)*time.Millisecond, all.Percentile(percent))
	}
}

func parseCluster(fields string, set ...scenario.Param) (*scenario.Scenario, error) {
	text := "ksim: 1\nname: x\ncluster: {topology: stacked, zones: [a, b, c], " + fields + "}\n"
	return scenario.Parse(scenario.Source{Name: "x.yaml", Data: []byte(text)}, set...)
}

func TestLatencyHintNamesExceededLimits(t *testing.T) {
	for fields, want := range map[string][]string{ // any order: each test case is independent
		"disk: {fsync: 1ms, p99: 9ms}":   nil,
		"disk: {fsync: 1ms, p99: 10ms}":  {"fsync 10ms"},
		"network: {betweenZones: 16ms}":  nil,
		"network: {betweenZones: 17ms}":  {"round trip 33ms"},
		"network: {betweenZones: 50ms}":  {"round trip 66ms"},
		"network: {betweenZones: 120ms}": {"round trip 66ms", "heartbeat 200ms", "election timeout 100ms"},
		"network: {betweenZones: 120ms}, flags: {etcd: {heartbeat-interval: 250, election-timeout: 2500}}": nil,
		"network: {betweenZones: 120ms}, controlPlanes: [{name: x, zone: a}, {name: y, zone: a}]":          nil,
	} {
		s, err := parseCluster(fields)
		require.NoError(t, err)
		var got []string
		for _, c := range runner.CheckEtcdGuidelines(s.Spec) {
			got = append(got, c.Topic+" "+c.Limit.String())
		}
		assert.Equal(t, want, got, fields)
	}
}

func TestP99AppliesToSiblingLatencyField(t *testing.T) {
	const ms = time.Millisecond
	for fields, want := range map[string][2]time.Duration{ // any order: each test case is independent
		"network: {latency: {p50: 1ms, p99: 5ms}}":                    {5 * ms, 0},
		"network: {betweenZones: 10ms, p99: 40ms}":                    {0, 40 * ms},
		"network: {latency: 1ms, p99: 5ms}":                           {5 * ms, 5 * ms},
		"network: {latency: 1ms, betweenZones: 10ms, p99: 5ms}":       {5 * ms, 0},
		"network: {p99: 5ms, betweenZones: {p99: 9ms}, latency: 1ms}": {5 * ms, 9 * ms},
	} {
		s, err := parseCluster(fields)
		require.NoError(t, err)
		assert.Equal(t, want, [2]time.Duration{s.Spec.Network.LatencyP99, s.Spec.Network.CrossZoneLatencyP99}, fields)
	}
	s, err := parseCluster("network: {betweenZones: 10ms}", scenario.Param{Name: "network.betweenZones.p99", Value: "40ms"})
	require.NoError(t, err)
	assert.Equal(t, []time.Duration{10 * ms, 40 * ms},
		[]time.Duration{s.Spec.Network.CrossZoneLatency, s.Spec.Network.CrossZoneLatencyP99})

	for fields, expected := range map[string]string{ // any order: each test case is independent
		"disk: {fsync: 5ms, p99: 2ms}":                            "want at least the median of fsync, 5ms",
		"disk: {fsync: 0, p99: 2ms}":                              "needs a median above 0",
		"disk: {fsync: {p99: 3ms}, p99: 2ms}":                     "keep only one",
		"network: {betweenZones: {p50: 2ms, p99: 3ms}, p99: 4ms}": "keep only one",
		"network: {latency: soon}":                                "latency: ",
		"load: {nodes: 2}":                                        "nodes: 2, want 5",
	} {
		_, err := parseCluster(fields)
		assert.ErrorContains(t, err, expected, fields)
	}
}

func TestIneffectiveZoneLatencyGetsAWarning(t *testing.T) {
	for fields, want := range map[string]string{ // any order: each test case is independent
		"network: {betweenZones: 40ms}":                               "betweenZones: it has no effect",
		"network: {betweenZones: {p99: 40ms}}":                        "betweenZones: it has no effect",
		"zones: [a, b], network: {latency: 20ms}":                     "the zones stay 1ms apart",
		"zones: [a, b], network: {latency: 20ms, betweenZones: 20ms}": "",
		"network: {latency: 20ms, betweenZones: 1ms}":                 "",
	} {
		s, err := scenario.Parse(scenario.Source{Name: "x.yaml", Data: []byte("ksim: 1\nname: x\ncluster: {" + fields + "}\n")})
		require.NoError(t, err)
		if want == "" {
			assert.Empty(t, s.Warnings, fields)
		} else if assert.Len(t, s.Warnings, 1, fields) {
			assert.Contains(t, s.Warnings[0].Message, want)
		}
	}
}

// Here a round trip takes as long as the election timeout. An etcd leader cannot publish its attributes during a
// leadership transfer, and its retries must not stall virtual time.
func TestZonesTooFarApartEndWithGuidance(t *testing.T) {
	s, err := parseCluster("workers: 1, network: {betweenZones: 500ms}")
	require.NoError(t, err)
	_, r, err := runner.Execute(s, runner.Options{})
	require.NoError(t, err)
	assert.Len(t, r.Guidance, 3)
}
