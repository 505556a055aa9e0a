package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// An incident's copy hides its name and seed. What is typed in it must still be graded in the same cluster.
func TestARepairTypedInTheCopyOfAnIncidentEarnsAllPoints(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	run := func(input string, args ...string) string {
		var out, notes bytes.Buffer
		s := bufferedStreams()
		s.In = strings.NewReader(input)
		s.Out = &out
		s.Err = &notes
		require.Equal(t, cli.ExitOK, Main(args, s), notes.String())
		return out.String()
	}
	require.NoError(t, os.WriteFile("exam.yaml", []byte("ksim: 1\nexam: final\nsecret: 6f1c0d9e5b7a48c3a2e1\n"+
		"drills: [{drill: random, level: intermediate, points: 20}]\n"), 0o644))
	file, err := cli.LoadExam("exam.yaml", false)
	require.NoError(t, err)
	exam, err := file.Open("ann", nil)
	require.NoError(t, err)
	incident := exam.Drills[0].Scenario
	seed, _ := scenario.IncidentSeed(incident.Name)
	repair := incident.Solutions[0].Run + "\ndone\n"

	for original, sealArgs := range map[string][]string{"exam.yaml": {"--student", "ann"}, incident.Name: nil} { // any order: independent cases
		sealed := run("", append([]string{"seal", original}, sealArgs...)...)
		require.NoError(t, os.WriteFile("copy.yaml", []byte(sealed), 0o644))
		screen := run(repair, "drill", "copy.yaml", "--student", "ann")
		session, err := os.ReadFile("ann.yaml")
		require.NoError(t, err)
		assert.NotContains(t, sealed+screen+string(session), fmt.Sprint(seed))

		grade := run("", "grade", original, "ann.yaml")
		assert.Regexp(t, `ann +(20/20|10/10) +passed`, grade)
		assert.NotContains(t, grade, "TO CHECK")
		require.NoError(t, os.Remove("ann.yaml"))
	}
}
