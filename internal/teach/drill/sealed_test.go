package drill

import (
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

// A key that changes the cluster must be in the learner's copy, or its sessions would replay differently.
func TestEveryKeyOfADrillIsEitherCopiedOrWithheld(t *testing.T) {
	replaced := []string{"ksim", "name", "title"}
	withheld := []string{"savedBy", "dumpFingerprint", "level", "claims", "lesson", "duration", "try", "notes", "expect", "questions", "stage", "hints",
		"then", "solutions", "wrong", "causes"}
	assert.ElementsMatch(t, source.StructYAMLKeys(reflect.TypeFor[scenario.Scenario]()),
		slices.Concat(replaced, clusterSetupKeys, briefingKeys, withheld))
}

// markedDrillYAML has the word "tell" wherever a learner's copy must leave something out.
const markedDrillYAML = `ksim: 1
name: tell-name
title: tell title
lesson: tell lesson
# tell comment
params: {inner: tell-inner, condition: '"${inner}" != machines["cp-1"].name', delay: 1s}
vary: {victim: [worker-1, worker-2], note: [a.txt, b.txt]}
cluster: {topology: single, workers: 2}
files: {admin: {note: {from: "${note}"}, odd: "a \t\n  <b> \\ ü: #\n\n"}}
steps: [{name: tell step, at: "${delay}", run: "fault crash ${victim}", output: "tell|"}]
task: Switch ${victim} on.
hints: [tell hint]
then: [{name: tell then, run: "true"}]
grade: [{name: it is on, points: 4, steps: [tell then], finally: 'machines["${victim}"].up && ${condition}'}]
harm: [{name: the rest stays on, fatal: true, always: 'machines["cp-1"].up && "tell" != machines["cp-1"].name'}]
causes: [{name: tell-cause, title: tell}]
solutions: [{name: tell solution, run: "fault start ${victim}"}]
`

func parseMarkedDrill(t *testing.T, text string) (scenario.Source, *scenario.Scenario) {
	t.Helper()
	from := scenario.Source{Name: "mine.yaml", Data: []byte(text), ReadFile: func(name string) ([]byte, error) { return []byte("in " + name), nil }}
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	return from, s
}

func unseal(t *testing.T, sealed []byte) (scenario.Source, *scenario.Scenario) {
	t.Helper()
	from, isSealed, err := DecodeSealedDrill("copy.yaml", sealed)
	require.NoError(t, err)
	require.True(t, isSealed)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	return from, s
}

// sealInExam returns the copy of a drill that a student with the given seed finds in an exam.
func sealInExam(t *testing.T, from scenario.Source, s *scenario.Scenario, seed uint64) []byte {
	t.Helper()
	exam := &Exam{Name: "final", Student: "ann", Seed: seed, Drills: []ExamDrill{{Points: 1, Scenario: s}}}
	sealed, err := exam.SealForLearners([]scenario.Source{from}, false)
	require.NoError(t, err)
	return []byte(source.Parse(sealed, &source.Problems{}).FindByFieldPath("drills[0].sealed").Text)
}

func TestAStudentsCopyHasOnlyTheirTaskAndItsStaging(t *testing.T) {
	from, s := parseMarkedDrill(t, markedDrillYAML)
	sealed := sealInExam(t, from, s, 2)
	copyFrom, copied := unseal(t, sealed)
	assert.NotContains(t, string(copyFrom.Data), "tell")
	assert.NotContains(t, string(copyFrom.Data), "worker-1")
	assert.Contains(t, string(sealed), "task: Switch worker-2 on.")
	assert.Equal(t, s.Files, copied.Files)
	_, err := copyFrom.ReadFile("b.txt")
	assert.ErrorIs(t, err, fs.ErrNotExist, "the file of another variant")

	d, err := Open(copied, Options{})
	require.NoError(t, err)
	defer d.Kernel.Close()
	assert.Regexp(t, `4 points +it is on\n(?s:.*)must hold +the rest stays on\n`, d.Status())
}

func TestACopyForEverybodyHasAllVariantsAndShowsNone(t *testing.T) {
	from, s := parseMarkedDrill(t, markedDrillYAML)
	sealed, err := SealForLearners(from, s)
	require.NoError(t, err)
	assert.Contains(t, string(sealed), "task: Your task is shown when you start the drill.")
	_, copied := unseal(t, sealed)
	last, err := copied.ForSeed(4)
	require.NoError(t, err)
	assert.Equal(t, "Switch worker-2 on.", last.Task)
	assert.Equal(t, "in b.txt", last.Files["admin"]["note"].Text)
}

// observeSolution types a solution, and returns the task, the status, and the time and output of every command.
func observeSolution(t *testing.T, s *scenario.Scenario, o Options, solution string) []string {
	t.Helper()
	d, err := Open(s, o)
	require.NoError(t, err)
	defer d.Kernel.Close()
	seen := []string{d.Task, d.Status()}
	for _, line := range SessionFromScript(solution + "\nkubectl get pods,events -A -o wide").RecordedCommands() {
		require.NoError(t, d.RunLine(line))
	}
	require.NoError(t, d.AdvanceToCommandTime(runner.RecordedCommand{}))
	for _, step := range d.PartialResult().Steps {
		seen = append(seen, fmt.Sprint(step.T, step.EndedAt, step.ExitCode, step.Stdout, step.Stderr))
	}
	return seen
}

func TestALearnersCopyRunsLikeTheOriginal(t *testing.T) {
	names := []string{"stuck-terminating", "renamed-labels"}
	if thorough.FullSuiteEnabled() {
		names = scenario.Builtins()
	}
	for _, name := range names {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		if !IsDrill(s) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			seed := SeedForStudent("ann", name)
			variant, err := s.ForSeed(seed)
			require.NoError(t, err)
			solution := variant.Solutions[0].Run
			_, copied := unseal(t, sealInExam(t, from, s, seed))
			otherSeed := seed + 1 // the seed that the copy shows has no effect
			assert.Equal(t, observeSolution(t, s, Options{Seed: &seed}, solution), observeSolution(t, copied, Options{Seed: &otherSeed}, solution))
		})
	}
}

func TestSessionsOfACopyFindTheirDrills(t *testing.T) {
	parse := func(name, steps string) ExamDrill {
		s, err := scenario.Parse(scenario.Source{Data: []byte("ksim: 1\nname: " + name + "\nsteps: [{run: " + steps + "}]\n" +
			"grade: [{name: " + name + ", points: 1, finally: nodes.size() > 0}]")})
		require.NoError(t, err)
		return ExamDrill{Scenario: s}
	}
	a, b := parse("a", "ls"), parse("b", "date")
	session := &SavedSession{Drills: []SavedSession{
		{Drill: anonymousName(a.Scenario, 1), Typed: []savedCommand{{Run: "first"}}},
		{Drill: anonymousName(b.Scenario, 2), Typed: []savedCommand{{Run: "second"}}},
	}}
	reordered := &Exam{Drills: []ExamDrill{b, parse("regraded", "ls")}}
	assert.Equal(t, "second", reordered.SessionFor(session, 0).Typed[0].Run)
	assert.Equal(t, "first", reordered.SessionFor(session, 1).Typed[0].Run)
	assert.Empty(t, reordered.SessionMismatches(session))

	changed := &Exam{Drills: []ExamDrill{a, parse("b", "hostname")}}
	assert.Equal(t, "second", changed.SessionFor(session, 1).Typed[0].Run)
	assert.Contains(t, changed.SessionMismatches(session)[0], "drill 2 was typed in a different cluster")

	shortened := &Exam{Drills: []ExamDrill{a}}
	assert.Contains(t, shortened.SessionMismatches(session)[0], "belong to none of this student's drills")
}

func TestAChangedFileOfADrillIsADifferentCluster(t *testing.T) {
	examWith := func(content string) *Exam {
		from, _ := parseMarkedDrill(t, markedDrillYAML)
		from.ReadFile = func(string) ([]byte, error) { return []byte(content), nil }
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		return &Exam{Drills: []ExamDrill{{Scenario: s}}}
	}
	session := &SavedSession{Drills: []SavedSession{{Drill: anonymousName(examWith("old\n").Drills[0].Scenario, 1)}}}
	assert.Empty(t, examWith("old\r\n").SessionMismatches(session))
	mismatches := examWith("new\n").SessionMismatches(session)
	require.Len(t, mismatches, 1)
	assert.Contains(t, mismatches[0], "drill 1 was typed in a different cluster")
}

func TestASealedCopyHasTheSessionFingerprintOfItsDrill(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		if !strings.Contains(string(from.Data), "\ngrade:") {
			continue
		}
		original, err := scenario.Parse(from)
		require.NoError(t, err)
		file, err := SealForLearners(from, original)
		require.NoError(t, err)
		from, _, err = DecodeSealedDrill(name, file)
		require.NoError(t, err)
		sealed, err := scenario.Parse(from)
		require.NoError(t, err)
		assert.Equal(t, sessionFingerprint(original), sessionFingerprint(sealed), name)
	}
}
