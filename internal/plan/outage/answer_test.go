package outage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
)

// fakeStudy returns a study with fabricated observations: common-cause failures stop writes, and reboots cost the given
// number of seconds. If stops names a machine, losing it also stops writes, but not heartbeats.
func imagined(t *testing.T, topology string, reboots float64, stops string) *Study {
	t.Helper()
	found, err := scenario.NamedTopology(topology)
	require.NoError(t, err)
	s := NewStudy(found, 1, true, 90*time.Second)
	s.trials = nil
	for plays := s.Next(); plays != nil; plays = s.Next() {
		for _, p := range plays {
			var write Phase
			switch part := s.parts(p.sequence)[0]; {
			case part.Kind == Common && part.Name != "all workers", part.Name == stops:
				write.Settled = 1
			case part.Kind == Reboot:
				write.Lost = reboots
			}
			o := &Observation{Down: []map[Promise]Phase{{Write: write, Heartbeat: {}}}, Back: []map[Promise]Phase{{}}}
			for range 4 { // identical samples have zero variance
				p.Saw(o)
			}
		}
	}
	return s
}

// External etcd saves a few seconds per reboot but adds a group of machines that a common cause can take down. Twelve
// reboots that are 10s shorter save 2 minutes, which equals the cost of a 6% common-cause share (of 0.56 failures a
// year, 60 minutes each).
func TestAnOrderThatCommonCausesTurnRoundIsOpen(t *testing.T) {
	const stacked, external = "stacked-3-two-balancers", "external-3+3-two-balancers"
	review := func(stackedLoses, externalLoses float64) *Review {
		return NewReview([]*Study{imagined(t, stacked, stackedLoses, ""), imagined(t, external, externalLoses, "")},
			*usualRates(t))
	}
	r := review(15, 5)
	assert.Equal(t, Open, r.Compared[0].Says)
	assert.Equal(t, "on average, "+external+" loses fewer minutes if less than 6 % of the failures have a common cause, "+
		"and "+stacked+" if more do", r.Compared[0].Turns)
	assert.Contains(t, r.Answer.Verdict, "The answer is open")

	r = review(5, 5.1)
	assert.Equal(t, Open, r.Compared[0].Says)
	assert.Contains(t, r.Compared[0].Turns, "only because of the assumed common causes")

	r = review(5, 15)
	assert.Equal(t, Fewer, r.Compared[0].Says)
	assert.Equal(t, "The runs favour "+stacked+". They show more minutes without API writes in "+external+".",
		r.Answer.Verdict)
}

// The listed causes must sum to the total downtime, and each must be a product of rate and duration that a reader can
// recompute.
func TestCausesAddUpToTheMinutes(t *testing.T) {
	r := NewReview([]*Study{imagined(t, "stacked-3", 120, "lb-1")}, *usualRates(t))
	sum, total := r.Topologies[0].Promises[Write], 0.0
	for _, c := range sum.Causes {
		total += c.Minutes
	}
	assert.InDelta(t, sum.MinutesPerYear.Total(), total, 0.05)
	first := sum.Causes[0]
	assert.Equal(t, []any{"lb-1", 0.56, "100 % for 1 h", "ksim run lose --set topology=stacked-3 --set fail=lb-1"},
		[]any{first.What, first.PerYear, first.Each, first.Run})
	assert.InDelta(t, 0.56*60, first.Minutes, 0.01)
	assert.Equal(t, []any{"the reboots", "2 min", 24.0},
		[]any{sum.Causes[1].What, sum.Causes[1].Each, sum.Causes[1].Minutes})
}

// Heartbeats are reported for all topologies as soon as one topology has a failure that affects external clients but
// not the workers.
func TestHeartbeatsAreReportedWhereWorkersHaveTheirOwnWay(t *testing.T) {
	for stops, want := range map[string][]Promise{"": {Write}, "cp-1": {Write, Heartbeat}} { // any order: each test case is independent
		r := NewReview([]*Study{imagined(t, "stacked-2", 1, ""), imagined(t, "stacked-3", 1, stops)}, *usualRates(t))
		assert.Equal(t, want, r.Topologies[0].tested())
	}
}

// variantStudy returns a study of a built-in topology with one field overridden.
func variant(t *testing.T, topology, field, value string) *Study {
	t.Helper()
	found, err := scenario.NamedTopology(topology)
	require.NoError(t, err)
	found, _, err = Vary(found, []scenario.Param{{Name: field, Value: value}})
	require.NoError(t, err)
	return NewStudy(found, 1, false, time.Minute)
}

func observed(t *testing.T, p Play) *Observation {
	t.Helper()
	o, err := p.Observe(nil)
	require.NoError(t, err, p.Command())
	p.Saw(o)
	return o
}

// With two etcd members in zone a and one in zone b, a leader in a commits without crossing zones. A leader in b needs
// a 50 ms round trip to commit, and the API servers in a need another to reach the leader.
func TestThePlaceOfTheLeaderDecidesHowSlowWritesAre(t *testing.T) {
	s := variant(t, "two-locations", "network.betweenZones", "25ms")
	s.trials = s.trials[:2]
	near, far := observed(t, s.trial(0)).Times[Write], observed(t, s.trial(1)).Times[Write]
	assert.InDelta(t, 0.1, far.P50-near.P50, 0.02)
	states := (&Result{Slow: s.timings()}).Notable()
	require.Len(t, states, 2)
	assert.Equal(t, "cp-2 leads etcd", states[0].When)
	assert.Equal(t, "ksim run response-times --set topology=two-locations --set network.betweenZones=25ms --set leader=cp-2",
		states[0].Run)
}

// The duration of the restore is measured in the run; the disk replacement time and the backup age come from the
// configured rates.
func TestARestoreHasARecoveryTimeAndARecoveryPoint(t *testing.T) {
	s := variant(t, "single", "workers", "1")
	s.Parts = s.Parts[3:4]
	require.Equal(t, "disk/cp-1", s.Parts[0].Name)
	observed(t, Play{s, sequence{0}, 1})
	observed(t, s.trial(len(s.trials)-1))
	rates, err := availability.ReadRates("mine.yaml", []byte("disk: {repair: 20m}\nbackup: {every: 1h}\n"))
	require.NoError(t, err)
	r := s.restore(&rates)
	assert.Equal(t, "the disk of cp-1", r.After)
	assert.InDelta(t, 60, r.Takes, 30, "a boot, the start of the control plane, and the controller manager's lock")
	assert.InDelta(t, 20*60+r.Takes, r.RecoveryTime, 1e-9)
	assert.InDelta(t, 3600, r.RecoveryPoint, 1e-9)
	assert.Positive(t, r.WritesLost)
}

// When the only load balancer fails, the three healthy workers cannot send heartbeats and count as false alarms. A
// worker that really died does not.
func TestWorkersAreWatched(t *testing.T) {
	s := variant(t, "stacked-3", "flags.kube-controller-manager.node-monitor-grace-period", "20s")
	require.Equal(t, []string{"worker-1", "lb-1"}, s.names(sequence{3, 6}))
	worker, balancer := observed(t, Play{s, sequence{3}, 1}), observed(t, Play{s, sequence{6}, 1})
	assert.InDelta(t, 18, worker.Noticed, 8)
	assert.Equal(t, []any{0, Phase{}}, []any{worker.Alarms, worker.Down[0][Heartbeat]})
	assert.Equal(t, []any{3, 1.0}, []any{balancer.Alarms, balancer.Down[0][Heartbeat].Settled})
}
