package outage

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/thorough"
)

// These tests create many small clusters. Running the garbage collector less often makes them about 20% faster.
func init() { debug.SetGCPercent(400) }

// recordFlag records real simulation runs into testdata/samples.json.gz. Sixteen seeds take about one CPU minute per
// topology file.
var record = flag.Int("record", 0, "with -run Recorded: play so many seeds of planned work, and a quarter as many "+
	"of each failure, for each file of testdata/same that has no recorded runs yet")

const recorded = "testdata/samples.json.gz"

// sampleBank holds the recorded observations of one cluster, indexed by group name, seed and unit.
type bank map[string][][]*Observation

// readBanks returns a sampleBank for each file in testdata/same. All files describe equivalent clusters that differ
// only in names, in the order of zones, or by an extra worker that can run no pods.
func readBanks(t *testing.T) map[string]bank {
	t.Helper()
	file, err := os.Open(recorded)
	require.NoError(t, err)
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	require.NoError(t, err)
	banks := map[string]bank{}
	require.NoError(t, json.NewDecoder(unpacked).Decode(&banks))
	return banks
}

func TestRecordedRunsBelongToTheFiles(t *testing.T) {
	files, err := filepath.Glob("testdata/same/*.yaml")
	require.NoError(t, err)
	if *record == 0 {
		for name, b := range readBanks(t) { // any order: each file is checked independently
			assert.Contains(t, files, filepath.Join("testdata/same", name))
			for _, g := range studyOfFile(t, filepath.Join("testdata/same", name)).groups {
				assert.Len(t, b[g.name][0], len(g.parts), "%s: %s", name, g.name)
			}
		}
		return
	}
	banks := readBanks(t)
	for _, file := range files {
		if name := filepath.Base(file); banks[name] == nil {
			banks[name] = recordBank(t, studyOfFile(t, file), *record)
		}
	}
	file, err := os.Create(recorded)
	require.NoError(t, err)
	packed := gzip.NewWriter(file)
	require.NoError(t, json.NewEncoder(packed).Encode(banks))
	require.NoError(t, packed.Close())
	require.NoError(t, file.Close())
}

func recordBank(t *testing.T, s *Study, seeds int) bank {
	t.Helper()
	b := bank{}
	for _, g := range s.groups {
		n := seeds
		if g.first() == 1 {
			n = max(seeds/4, 1)
		}
		blocks := make([][]*Observation, n)
		for _, p := range s.again(g, n) {
			o, err := p.Observe(nil)
			require.NoError(t, err)
			o.Roles = [2]map[string]Role{}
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
func (s *Study) saw(g group, block []*Observation) {
	for k, part := range g.parts {
		Play{s, sequence{part}, 1}.Saw(block[k])
	}
}

func usualRates(t *testing.T) *availability.Rates {
	t.Helper()
	rates, err := availability.ReadRates("", nil)
	require.NoError(t, err)
	return &rates
}

// Clusters that differ only in names, in zones, or by a worker that can run no pods must not be ranked above one
// another.
func TestTheSameClusterUnderOtherNamesIsNotRanked(t *testing.T) {
	var studies []*Study
	for name, b := range readBanks(t) { // any order: the comparison does not depend on the order of the studies
		s := studyOfFile(t, filepath.Join("testdata/same", name))
		for _, g := range s.groups {
			for _, block := range b[g.name] {
				s.saw(g, block)
			}
		}
		studies = append(studies, s)
	}
	for _, c := range compare(sampled(studies, usualRates(t))) {
		assert.NotEqual(t, Fewer, c.Says, "%+v", c)
	}
}

// pooledBank merges the recorded runs of the clusters that differ only in names.
func pool(t *testing.T) bank {
	t.Helper()
	all := bank{}
	banks := readBanks(t)
	for _, name := range []string{"plan-a.yaml", "plan-b.yaml", "plan-c.yaml", "plan-d.yaml"} {
		for group, blocks := range banks[name] { // any order: each group is appended to its own list
			all[group] = append(all[group], blocks...)
		}
	}
	return all
}

// replayStudy is a study that takes its observations from a sampleBank instead of simulating. The two studies of a pair
// never share a run.
type drawn struct {
	*Study
	from   bank
	order  map[string][]int
	offset int
}

func (b bank) draw(t *testing.T, dice *rand.Rand) []drawn {
	t.Helper()
	file, order := "testdata/same/plan-a.yaml", map[string][]int{}
	all := []drawn{{studyOfFile(t, file), b, order, 0}, {studyOfFile(t, file), b, order, 1}}
	for _, g := range all[0].groups {
		order[g.name] = dice.Perm(len(b[g.name]))
	}
	return all
}

func (d drawn) play(t *testing.T, plays []Play) {
	t.Helper()
	for _, p := range plays {
		for _, g := range d.groups {
			if n := 2*int(p.seed-1) + d.offset; p.Study == d.Study && p.sequence[0] == g.parts[0] {
				order := d.order[g.name]
				require.Less(t, n, len(order), "more runs of %s are needed than were recorded", g.name)
				d.saw(g, d.from[g.name][order[n]])
			}
		}
	}
}

// compareReplayed compares replayed studies in the same way as "ksim topology compare".
func compareDrawn(t *testing.T, all []drawn, rates *availability.Rates) []Comparison {
	t.Helper()
	var studies []*Study
	for _, d := range all {
		studies = append(studies, d.Study)
		d.play(t, d.Next())
	}
	budget := &Budget{Events: 20_000_000}
	for more := More(studies, rates, budget); len(more) > 0; more = More(studies, rates, budget) {
		for _, d := range all {
			d.play(t, more)
		}
	}
	return compare(sampled(studies, rates))
}

// This test compares a cluster with itself 100 times, each time with different runs. One side may appear better by
// chance, but in at most 9 of the 100 comparisons per SLO.
func TestIdenticalClustersAreHardlyEverRanked(t *testing.T) {
	b := pool(t)
	rates := usualRates(t)
	dice := rand.New(rand.NewPCG(1, 1))
	said := map[Promise]map[Verdict]int{}
	for range 100 {
		for _, c := range compareDrawn(t, b.draw(t, dice), rates) {
			if said[c.Promise] == nil {
				said[c.Promise] = map[Verdict]int{}
			}
			said[c.Promise][c.Says]++
		}
	}
	for _, p := range Promises() {
		t.Log(p, said[p])
		assert.LessOrEqual(t, said[p][Fewer], 9, "%s", p)
	}
	for _, p := range []Promise{Write, Read} { // the SLOs with the lowest variance
		assert.Greater(t, said[p][Same], 90, "%s", p)
	}
}

// The order in which topologies are listed must not affect any result.
func TestTheOrderOfTopologiesChangesNothing(t *testing.T) {
	b, rates := pool(t), usualRates(t)
	all, other := b.draw(t, rand.New(rand.NewPCG(2, 2))), b.draw(t, rand.New(rand.NewPCG(2, 2)))
	all[0].Topology.Name, other[0].Topology.Name = "first", "first"
	there, back := compareDrawn(t, all, rates), compareDrawn(t, []drawn{other[1], other[0]}, rates)
	for i, c := range there {
		assert.Equal(t, []any{c.Promise, c.A, c.B, c.Ratio, c.Says},
			[]any{back[i].Promise, back[i].A, back[i].B, back[i].Ratio, back[i].Says})
	}
}

// A confidence interval from 20 seeds must contain the mean of all recorded runs in 90% to 99% of trials.
func TestIntervalsHoldTheTrueMean(t *testing.T) {
	thorough.Skip(t)
	b := pool(t)
	rates := usualRates(t)
	dice := rand.New(rand.NewPCG(3, 3))
	for _, p := range []Promise{Write, Read, Repair, Schedule, App} {
		whole, held := studyOfFile(t, "testdata/same/plan-a.yaml"), 0
		for _, g := range whole.groups {
			for _, block := range b[g.name] {
				whole.saw(g, block)
			}
		}
		truth := whole.sum(p, rates).Mean
		for range 400 {
			s := studyOfFile(t, "testdata/same/plan-a.yaml")
			for _, g := range s.groups {
				for range 20 {
					s.saw(g, b[g.name][dice.IntN(len(b[g.name]))])
				}
			}
			if low, high := s.sum(p, rates).Interval(0.05); low <= truth && truth <= high {
				held++
			}
		}
		assert.GreaterOrEqual(t, held, 360, "%s", p)
		assert.LessOrEqual(t, held, 396, "%s", p)
	}
}
