package proof

import (
	"flag"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	_ "ksim/internal/testheap" // collects garbage less often
)

var (
	drillSeeds = flag.Uint64("drill-seeds", 0, "play the sessions of every built-in drill with this many seeds")
	firstSeed  = flag.Uint64("first-seed", 1, "where they begin")
)

// For every seed, each solution earns all points and each wrong solution fails the entry that it names. ksim check does
// the same with a few seeds.
func TestDrillsWithManySeeds(t *testing.T) {
	if *drillSeeds == 0 {
		t.Skip("takes long: go test ./internal/teach/proof -run ManySeeds -drill-seeds 50 -timeout 2h")
	}
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		if !drill.IsDrill(s) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			for seed := *firstSeed; seed < *firstSeed+*drillSeeds; seed++ {
				varied, err := s.ForSeed(seed)
				require.NoError(t, err)
				attempt := func(session *scenario.Solution) *drill.Result {
					r, err := drill.Replay(varied, drill.SessionFromScript(session.Run), drill.Options{Seed: &seed})
					require.NoError(t, err)
					return r
				}
				for i := range varied.Solutions {
					if r := attempt(&varied.Solutions[i]); r.Score < r.Max {
						t.Errorf("seed %d: the solution %q has %s; %s", seed, varied.Solutions[i].Name, formatScore(r), describeFailedEntries(r))
					}
				}
				for i := range varied.WrongSolutions {
					r, w := attempt(&varied.WrongSolutions[i]), &varied.WrongSolutions[i]
					if r.Passed || !slices.ContainsFunc(slices.Concat(r.Grade, r.Harm), func(e drill.CriterionResult) bool {
						return e.Name == w.Fails && !e.Held
					}) {
						t.Errorf("seed %d: the wrong way %q has %s; %s", seed, w.Name, formatScore(r), describeFailedEntries(r))
					}
				}
			}
		})
	}
}
