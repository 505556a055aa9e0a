package exam

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/teach/incident"
)

const testSecret = "secret: 6f1c0d9e5b7a48c3a2e1\n"

func readPlan(t *testing.T, text string) (*Plan, Catalog) {
	t.Helper()
	plan, err := Read("exam.yaml", []byte("ksim: 1\nexam: final\n"+text))
	require.NoError(t, err)
	library, err := incident.Builtin()
	require.NoError(t, err)
	return plan, Catalog{Library: library}
}

// drawClass returns the slots of 30 students, without running their incidents.
func drawClass(t *testing.T, plan *Plan, catalog Catalog) [][]Slot {
	t.Helper()
	var class [][]Slot
	for i := range 30 {
		slots, err := plan.ChooseSlots(plan.SeedFor(fmt.Sprint("student-", i)), catalog)
		require.NoError(t, err)
		class = append(class, slots)
	}
	return class
}

func sortedCauses(slots []Slot) []string {
	var causes []string
	for _, slot := range slots {
		causes = append(causes, slot.Causes...)
	}
	slices.Sort(causes)
	return causes
}

func TestAtMostTwoOfThirtyClassmatesGetTheSameCauses(t *testing.T) {
	for _, secret := range []string{"", testSecret} {
		for _, level := range []string{"", ", level: beginner", ", level: advanced"} {
			plan, catalog := readPlan(t, secret+"drills:\n"+strings.Repeat("  - {drill: random, points: 10"+level+"}\n", 3))
			students := map[string]int{}
			for _, slots := range drawClass(t, plan, catalog) {
				causes := sortedCauses(slots)
				set := strings.Join(causes, " ")
				students[set]++
				assert.LessOrEqual(t, students[set], 2, set)
				assert.Equal(t, slices.Compact(slices.Clone(causes)), causes, "no cause comes twice")
			}
		}
	}
}

func TestDrawsDependOnTheSecretTheExamAndTheStudent(t *testing.T) {
	plan, catalog := readPlan(t, testSecret+"drills: [{drill: random, points: 1}]")
	draw := func(p Plan, student string) string {
		slots, err := p.ChooseSlots(p.SeedFor(student), catalog)
		require.NoError(t, err)
		return slots[0].Drill
	}
	otherSecret, otherExam := *plan, *plan
	otherSecret.Secret += "x"
	otherExam.Name += "x"
	anns := draw(*plan, "ann")
	assert.Equal(t, anns, draw(*plan, "Ann"))
	assert.NotContains(t, []string{draw(*plan, "bob"), draw(otherSecret, "ann"), draw(otherExam, "ann")}, anns)

	// Students see their seeds, which must not be enough to repeat the draw.
	otherSecret.Secret = ""
	guessed, err := otherSecret.ChooseSlots(plan.SeedFor("ann"), catalog)
	require.NoError(t, err)
	assert.NotEqual(t, anns, guessed[0].Drill)
}

func TestOnlyAnExamWithoutASecretAcceptsAnySeed(t *testing.T) {
	plan, _ := readPlan(t, testSecret+"drills: [{drill: random, points: 1}]")
	assert.True(t, plan.AcceptsSeed(plan.SeedFor("ann"), "4711", "ann"))
	assert.True(t, plan.AcceptsSeed(plan.SeedFor(""), "ann"), "the copy for everybody")
	assert.False(t, plan.AcceptsSeed(plan.SeedFor("bob"), "ann"))
	assert.False(t, plan.AcceptsSeed(1, "ann"))
	plan.Secret = ""
	assert.True(t, plan.AcceptsSeed(7, "ann"))
}

// TestPickedDrillsNeverRepeat uses lists that overlap so much that the first choice often leaves nothing for the last.
func TestPickedDrillsNeverRepeat(t *testing.T) {
	plan, catalog := readPlan(t, `drills:
  - {pick: 2, from: [a, b, c, d, e], points: 30}
  - {pick: 1, from: [c, d], points: 20}
  - {pick: 1, from: [d, f], points: 10}
  - {drill: a, points: 5}`)
	catalog.Causes = map[string][]string{"a": {"full-disk"}, "e": {"full-disk"}}
	exams := map[string]bool{}
	for _, slots := range drawClass(t, plan, catalog) {
		var names []string
		var points []int
		for _, slot := range slots {
			names = append(names, slot.Drill)
			points = append(points, slot.Points)
		}
		exams[strings.Join(names, "")] = true
		assert.Equal(t, []int{30, 30, 20, 10, 5}, points)
		assert.ElementsMatch(t, []string{"a", "b", "c", "d", "f"}, names, "e has the cause of a")
	}
	assert.Len(t, exams, 4)
}

func TestEntriesThatLeaveNothingForEachOtherAreAnError(t *testing.T) {
	plan, catalog := readPlan(t, "drills:\n  - {drill: a, points: 1}\n  - {pick: 2, from: [a, b], points: 1}")
	_, err := plan.ChooseSlots(1, catalog)
	assert.ErrorContains(t, err, "exam.yaml:5:5: the other entries leave too little for this one")
}

func TestSlotsWithFewerThanFiveCausesGetAWarning(t *testing.T) {
	plan, catalog := readPlan(t, `drills:
  - {drill: random, points: 1}
  - {pick: 1, from: [a, b, c, d, e], points: 1}
  - {pick: 1, from: [f, g, h, i], points: 1}
  - {drill: j, points: 1}`)
	warnings, err := plan.VarietyWarnings(catalog)
	require.NoError(t, err)
	require.Len(t, warnings, 2)
	assert.Contains(t, warnings[0].String(), "exam.yaml:6:5: this slot has fewer than five possible causes (4)")
	assert.Contains(t, warnings[1].String(), "exam.yaml:7:5: this slot has fewer than five possible causes (1)")

	for _, topic := range incident.Topics() {
		possible, err := catalog.Library.PossibleCauses(incident.Request{Topic: topic, Level: "beginner"})
		if err != nil {
			continue // the topic has only harder causes
		}
		plan, _ := readPlan(t, "drills: [{drill: random, level: beginner, topic: "+topic+", points: 1}]")
		warnings, err := plan.VarietyWarnings(catalog)
		require.NoError(t, err)
		assert.Equal(t, len(possible) < 5, len(warnings) > 0, topic)
	}
}

func TestMistakesInAnExamAreReportedWithTheirPlace(t *testing.T) {
	for _, test := range [][2]string{
		{"drills: [{drill: a, points: 9000000000000000000}]", "3:29: points: 9000000000000000000, want at most 1000000"},
		{"drills: [{points: 1}]", "3:10: drill is missing"},
		{"drills: [{drill: a, topic: etcd, points: 1}]", "3:28: topic: works only with drill: random"},
		{"drills: [{drill: a, pick: 1, from: [b], points: 1}]", "3:10: drill and pick"},
		{"drills: [{pick: 3, from: [a, b], points: 1}]", "3:17: pick: 3, want 1 to 2"},
		{"drills: [{pick: 0, from: [a, b], points: 1}]", "3:17: pick: 0, want 1 to 2"},
		{"drills: [{pick: 1, points: 1}]", "from is missing"},
		{"drills: [{from: [a], points: 1}]", "pick is missing"},
		{"drills: [{drill: 'incident?seed=1&level=beginner', points: 1}, {drill: 'incident?level=beginner&seed=1', points: 1}]",
			"is in this exam twice"},
		{"drills: [{pick: 2, from: ['incident?seed=1', 'incident?seed=01'], points: 1}]", "is in this list twice"},
		{"drills: [{pick: 1, from: [a, a], points: 1}]", "3:30: from: a is in this list twice"},
		{"drills: [{pick: 1, from: [../a], points: 1}]", "stays inside the exam's folder"},
		{"drills: [{pick: 1, from: [random], points: 1}]", "from: random is not a drill to pick"},
		{"drills: [{drill: 'incident?seed=x', points: 1}]", `seed: "x" is not a whole number`},
		{"drills: [{drill: a, points: 1}, {drill: b, points: 1, sealed: x}]", "3:33: sealed:"},
		{"secret: ''\ndrills: [{drill: a, points: 1}]", "3:9: secret: empty"},
		{"seed: 7\ndrills: [{drill: a, points: 1}]", "3:7: seed: only a learner's copy has this key"},
		{"pass: 120%\ndrills: [{drill: a, points: 1}]", "3:7: pass:"},
		{"causes: ../ours\ndrills: [{drill: random, points: 1}]", "stays inside the exam's folder"},
		{"causes: ours\ndrills: [{drill: a, points: 1}]", "causes: has no effect"},
	} {
		_, err := Read("exam.yaml", []byte("ksim: 1\nexam: final\n"+test[0]))
		assert.ErrorContains(t, err, test[1], test[0])
	}
}
