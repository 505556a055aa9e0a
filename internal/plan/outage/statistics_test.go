package outage

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/thorough"
)

// recordSamplesFlag records real simulation runs into testdata/samples.json.gz. Sixteen seeds take about one CPU minute per
// topology file.
var recordSamplesFlag = flag.Int("record", 0, "with -run Recorded: play so many seeds of planned work, and a quarter as many "+
	"of each failure, for each file of testdata/same that has no recorded runs yet")

const samplesFile = "testdata/samples.json.gz"

// recordedSamples holds the recorded observations of one cluster, indexed by group name, seed and unit.
type recordedSamples map[string][][]*Observation

// readRecordedSamples returns a recordedSamples for each file in testdata/same. All files describe equivalent clusters that differ
// only in names, in the order of zones, or by an extra worker that can run no pods.
func readRecordedSamples(t *testing.T) map[string]recordedSamples {
	t.Helper()
	file, err := os.Open(samplesFile)
	require.NoError(t, err)
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	require.NoError(t, err)
	banks := map[string]recordedSamples{}
	require.NoError(t, json.NewDecoder(unpacked).Decode(&banks))
	return banks
}

func TestRecordedRunsMatchTopologyFiles(t *testing.T) {
	files, err := filepath.Glob("testdata/same/*.yaml")
	require.NoError(t, err)
	if *recordSamplesFlag == 0 {
		for name, b := range readRecordedSamples(t) { // any order: each file is checked independently
			assert.Contains(t, files, filepath.Join("testdata/same", name))
			for _, g := range studyOfFile(t, filepath.Join("testdata/same", name)).correlatedUnitGroups {
				assert.Len(t, b[g.name][0], len(g.unitIndexes), "%s: %s", name, g.name)
			}
		}
		return
	}
	banks := readRecordedSamples(t)
	for _, file := range files {
		if name := filepath.Base(file); banks[name] == nil {
			banks[name] = recordSamples(t, studyOfFile(t, file), *recordSamplesFlag)
		}
	}
	file, err := os.Create(samplesFile)
	require.NoError(t, err)
	packed := gzip.NewWriter(file)
	require.NoError(t, json.NewEncoder(packed).Encode(banks))
	require.NoError(t, packed.Close())
	require.NoError(t, file.Close())
}

func recordSamples(t *testing.T, s *Study, seeds int) recordedSamples {
	t.Helper()
	b := recordedSamples{}
	for _, g := range s.correlatedUnitGroups {
		n := seeds
		if g.initialSeedCount() == 1 {
			n = max(seeds/4, 1)
		}
		blocks := make([][]*Observation, n)
		for _, p := range s.missingRuns(g, n) {
			o, err := p.Simulate(nil)
			require.NoError(t, err)
			o.MachineRoles = [2]map[string]MachineRole{}
			blocks[p.seed-1] = append(blocks[p.seed-1], o)
		}
		b[g.name] = blocks
	}
	return b
}

func studyOfFile(t *testing.T, file string) *Study {
	t.Helper()
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	found, err := scenario.ParseTopology(scenario.Source{Name: file, Data: data})
	require.NoError(t, err)
	found.Name = filepath.Base(file)
	return NewStudy(found, 1, false, 90*time.Second)
}

// recordSeed records one seed's observations for all units of group g.
func (s *Study) recordSeed(g correlatedUnitGroup, block []*Observation) {
	for k, part := range g.unitIndexes {
		StudyRun{s, failureSequence{part}, 1}.Record(block[k])
	}
}

func defaultRates(t *testing.T) *availability.Rates {
	t.Helper()
	rates, err := availability.ReadRates("", nil)
	require.NoError(t, err)
	return &rates
}

// Clusters that differ only in names, in zones, or by a worker that can run no pods must not be ranked above one
// another.
func TestEquivalentClustersAreNotRanked(t *testing.T) {
	var studies []*Study
	for name, b := range readRecordedSamples(t) { // any order: the comparison does not depend on the order of the studies
		s := studyOfFile(t, filepath.Join("testdata/same", name))
		for _, g := range s.correlatedUnitGroups {
			for _, block := range b[g.name] {
				s.recordSeed(g, block)
			}
		}
		studies = append(studies, s)
	}
	for _, c := range compareTopologyPairs(interimResults(studies, defaultRates(t))) {
		assert.NotEqual(t, LessDowntime, c.Says, "%+v", c)
	}
}

// pooledRecordedSamples merges the recorded runs of the clusters that differ only in names.
func pooledRecordedSamples(t *testing.T) recordedSamples {
	t.Helper()
	all := recordedSamples{}
	banks := readRecordedSamples(t)
	for _, name := range []string{"plan-a.yaml", "plan-b.yaml", "plan-c.yaml", "plan-d.yaml"} {
		for group, blocks := range banks[name] { // any order: each group is appended to its own list
			all[group] = append(all[group], blocks...)
		}
	}
	return all
}

// recordedSampleStudy is a study that takes its observations from a recordedSamples instead of simulating. The two studies of a pair
// never share a run.
type recordedSampleStudy struct {
	*Study
	samples      recordedSamples
	sampleOrder  map[string][]int
	sampleOffset int
}

func (s recordedSamples) randomReplayStudies(t *testing.T, rng *rand.Rand) []recordedSampleStudy {
	t.Helper()
	file, order := "testdata/same/plan-a.yaml", map[string][]int{}
	all := []recordedSampleStudy{{studyOfFile(t, file), s, order, 0}, {studyOfFile(t, file), s, order, 1}}
	for _, g := range all[0].correlatedUnitGroups {
		order[g.name] = rng.Perm(len(s[g.name]))
	}
	return all
}

func (s recordedSampleStudy) replay(t *testing.T, runs []StudyRun) {
	t.Helper()
	for _, p := range runs {
		for _, g := range s.correlatedUnitGroups {
			if p.Study == s.Study && p.failureSequence[0] == g.unitIndexes[0] {
				n := 2*int(p.seed-1) + s.sampleOffset
				order := s.sampleOrder[g.name]
				require.Less(t, n, len(order), "more runs of %s are needed than were recorded", g.name)
				s.recordSeed(g, s.samples[g.name][order[n]])
			}
		}
	}
}

// compareReplayedStudies compares replayed studies in the same way as "ksim topology compare".
func compareReplayedStudies(t *testing.T, all []recordedSampleStudy, rates *availability.Rates) []Comparison {
	t.Helper()
	var studies []*Study
	for _, d := range all {
		studies = append(studies, d.Study)
		d.replay(t, d.NextRuns())
	}
	budget := &ExtraRunBudget{RemainingSimEvents: 20_000_000}
	for more := PlanExtraRuns(studies, rates, budget); len(more) > 0; more = PlanExtraRuns(studies, rates, budget) {
		for _, d := range all {
			d.replay(t, more)
		}
	}
	return compareTopologyPairs(interimResults(studies, rates))
}

// This test compares a cluster with itself 100 times, each time with different runs. One side may appear better by
// chance, but in at most 9 of the 100 comparisons per SLO.
func TestIdenticalClustersAreRarelyRanked(t *testing.T) {
	b := pooledRecordedSamples(t)
	rates := defaultRates(t)
	dice := rand.New(rand.NewPCG(1, 1))
	verdicts := map[SLO]map[Verdict]int{}
	for range 100 {
		for _, c := range compareReplayedStudies(t, b.randomReplayStudies(t, dice), rates) {
			if verdicts[c.SLO] == nil {
				verdicts[c.SLO] = map[Verdict]int{}
			}
			verdicts[c.SLO][c.Says]++
		}
	}
	for _, p := range AllSLOs() {
		t.Log(p, verdicts[p])
		assert.LessOrEqual(t, verdicts[p][LessDowntime], 9, "%s", p)
	}
	for _, p := range []SLO{SLOWrite, SLORead} { // the SLOs with the lowest variance
		assert.Greater(t, verdicts[p][SameDowntime], 90, "%s", p)
	}
}

// The order in which topologies are listed must not affect any result.
func TestComparisonIgnoresTopologyOrder(t *testing.T) {
	b, rates := pooledRecordedSamples(t), defaultRates(t)
	all, other := b.randomReplayStudies(t, rand.New(rand.NewPCG(2, 2))), b.randomReplayStudies(t, rand.New(rand.NewPCG(2, 2)))
	all[0].Topology.Name, other[0].Topology.Name = "first", "first"
	there, back := compareReplayedStudies(t, all, rates), compareReplayedStudies(t, []recordedSampleStudy{other[1], other[0]}, rates)
	for i, c := range there {
		assert.Equal(t, []any{c.SLO, c.A, c.B, c.DowntimeRatioInterval, c.Says},
			[]any{back[i].SLO, back[i].A, back[i].B, back[i].DowntimeRatioInterval, back[i].Says})
	}
}

// A confidence interval from 20 seeds must contain the mean of all recorded runs in 90% to 99% of trials.
func TestConfidenceIntervalsCoverTrueMean(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	b := pooledRecordedSamples(t)
	rates := defaultRates(t)
	dice := rand.New(rand.NewPCG(3, 3))
	for _, p := range []SLO{SLOWrite, SLORead, SLOPodReplacement, SLOSchedule, SLOApp} {
		whole, held := studyOfFile(t, "testdata/same/plan-a.yaml"), 0
		for _, g := range whole.correlatedUnitGroups {
			for _, block := range b[g.name] {
				whole.recordSeed(g, block)
			}
		}
		truth := whole.estimateTotalDowntime(p, rates).Mean
		for range 400 {
			s := studyOfFile(t, "testdata/same/plan-a.yaml")
			for _, g := range s.correlatedUnitGroups {
				for range 20 {
					s.recordSeed(g, b[g.name][dice.IntN(len(b[g.name]))])
				}
			}
			if low, high := s.estimateTotalDowntime(p, rates).ConfidenceInterval(0.05); low <= truth && truth <= high {
				held++
			}
		}
		assert.GreaterOrEqual(t, held, 360, "%s", p)
		assert.LessOrEqual(t, held, 396, "%s", p)
	}
}
