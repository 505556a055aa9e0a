package grading

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/teach/drill"
)

// scoredSubmissions returns submissions with the given scores. A negative score marks a file that could not be graded.
func scoredSubmissions(t *testing.T, class []rosterEntry, scores map[string]int, files ...testFile) []*submission {
	all := resolveAuthors(t, &Options{}, class, files...)
	for _, h := range all {
		h.Score = scores[h.File]
		if h.Score < 0 {
			h.Error, h.NotASession = "no line of this text is a command", h.StudentInSession == ""
		}
	}
	return all
}

// TestTheLastFileOfAStudentCounts covers file numbering by ksim, browsers and platforms.
func TestTheLastFileOfAStudentCounts(t *testing.T) {
	class := []rosterEntry{{ID: "ann"}, {ID: "eve"}, {ID: "7", Name: "Bob Lee"}}
	for _, test := range []struct {
		class []rosterEntry
		files []testFile
		want  string
	}{
		{nil, []testFile{{"ann-2.yaml", "ann", "ann"}, {"ann.yaml", "ann", "ann"}, {"bob.yaml", "bob", "bob"}},
			"ann-2.yaml bob.yaml"},
		{nil, []testFile{{"ann (1).yaml", "ann", "ann"}, {"ann.yaml", "ann", "ann"}}, "ann (1).yaml"},
		{nil, []testFile{{"ann (1).sh", "", "ann"}, {"ann-10.sh", "", "ann"}, {"ann-9.sh", "", "ann"},
			{"ann.sh", "", "ann"}}, "ann-10.sh"},
		{nil, []testFile{{"team-2.yaml", "team-2", "team-2"}, {"team.yaml", "team", "team"}}, "team-2.yaml team.yaml"},
		{nil, []testFile{{"Ann_1/ann.yaml", "ann", "ann"}, {"Eve_2/ann-2.yaml", "ann", "Eve_2"}},
			"Ann_1/ann.yaml Eve_2/ann-2.yaml"},
		{nil, []testFile{{"smithann_7_8_x-1.yaml", "smithann", "smithann"}, {"smithann_7_9_x.yaml", "smithann", "smithann"},
			{"leebob_8_10_x.sh", "", "leebob_8"}}, "smithann_7_8_x-1.yaml leebob_8_10_x.sh"},
		{class, []testFile{{"Ann_1/ann.yaml", "ann", "ann"}, {"x_2/ann-2.yaml", "ann", "x_2"}},
			"Ann_1/ann.yaml x_2/ann-2.yaml"},
		{class, []testFile{{"7.yaml", "7", "7"}, {"Bob Lee_1_file/x-1.yaml", "7", "7"}}, "Bob Lee_1_file/x-1.yaml"},
		{class, []testFile{{"1-5 - Bob Lee - Dec 1, 2026 900 AM/x.sh", "", "7"}, {"1-5 - Bob Lee - Nov 30, 2026 1130 PM/x.sh", "", "7"}},
			"1-5 - Bob Lee - Dec 1, 2026 900 AM/x.sh"},
		{class, []testFile{{"A_ann_attempt_2026-12-01-09-00-00_x-2.sh", "", "ann"}, {"A_ann_attempt_2026-12-02-09-00-00_x.sh", "", "ann"}},
			"A_ann_attempt_2026-12-02-09-00-00_x.sh"},
		{nil, []testFile{{"ann-2.yaml", "ann", "ann"}, {"ann-3.yaml", "ann", "ann"}, {"ann.yaml", "ann", "ann"}},
			"ann-2.yaml"},
	} {
		var counts []string
		for _, h := range latestPerStudent(scoredSubmissions(t, test.class, map[string]int{"ann-3.yaml": -1}, test.files...)) {
			counts = append(counts, h.File)
		}
		assert.Equal(t, test.want, strings.Join(counts, " "))
	}
}

// TestEarlierAttemptsAreListedInNote checks that the instructor sees the scores of a student's superseded files.
func TestEarlierAttemptsAreListedInNote(t *testing.T) {
	files := latestPerStudent(scoredSubmissions(t, nil, map[string]int{"ann.yaml": 4}, testFile{"ann-2.yaml", "ann", "ann"},
		testFile{"ann.yaml", "ann", "ann"}))
	assert.Equal(t, []string{"also submitted ann.yaml (4 of 0 points); only ann-2.yaml counts"}, files[0].Notes)
}

// TestUnrelatedFilesAreIgnored also checks that a student who submitted the wrong kind of file is still listed.
func TestUnrelatedFilesAreIgnored(t *testing.T) {
	class := []rosterEntry{{ID: "ann"}, {ID: "bob"}}
	files := []testFile{{"ann/x.yaml", "ann", "ann"}, {"ann/timestamp.txt", "", "ann"}, {"bob/answer.docx", "", "bob"},
		{"Thumbs.db", "", "Thumbs"}, {"old.csv", "", "old"}, {"eve.txt", "", "eve"}}
	scores := map[string]int{}
	for _, f := range files[1:] {
		scores[f.file] = -1
	}
	kept, others := separateNonSubmissions(scoredSubmissions(t, class, scores, files...))
	assert.Equal(t, []string{"ann/timestamp.txt", "Thumbs.db", "old.csv"}, others)
	assert.Len(t, kept, 3)
	kept, others = separateNonSubmissions(scoredSubmissions(t, class, scores, files[3]))
	assert.Len(t, kept, 1, "there is nothing else")
	assert.Empty(t, others)
}

// TestOnlyLongIdenticalSessionsAreFlagged checks the threshold for copies: many students independently find the one
// correct command.
func TestOnlyLongIdenticalSessionsAreFlagged(t *testing.T) {
	for own, wantReported := range map[int]bool{1: false, minCommandsForPlagiarism - 1: false, minCommandsForPlagiarism: true} {
		var all []*submission
		// any order: every matching pair is found
		for student, typed := range map[string]string{"ann": "a", "bob": "a", "cyd": "b"} {
			all = append(all, &submission{Result: &drill.Result{Student: student}, Typed: typed,
				CommandsNotInSolutions: commandsOf(typed, own)})
		}
		flagPlagiarism(all)
		for _, h := range all {
			other := map[string]string{"ann": "bob", "bob": "ann"}[h.Student]
			assert.Equal(t, other, h.IdenticalToStudent)
			assert.Equal(t, wantReported && other != "", len(h.Notes) > 0, "%s with %d", h.Student, own)
			assert.Equal(t, len(h.Notes) > 0, h.copiedFrom != "")
		}
	}
}

func TestACopyOfAnEarlierAttemptIsFlagged(t *testing.T) {
	attempts := resolveAuthors(t, &Options{}, nil, testFile{"ann.yaml", "ann", "ann"}, testFile{"ann-2.yaml", "ann", "ann"},
		testFile{"bob.yaml", "bob", "bob"})
	for i, typed := range []string{"first", "second", "first"} {
		attempts[i].Typed, attempts[i].CommandsNotInSolutions = typed, commandsOf(typed, minCommandsForPlagiarism)
	}
	flagCopiesOfEarlierAttempts(attempts[1:], attempts)
	assert.Empty(t, attempts[1].Notes)
	assert.Equal(t, []string{"the same lines as ann.yaml, an earlier attempt of ann"}, attempts[2].Notes)
}

// commandsOf returns count distinct commands that begin with a word, sorted.
func commandsOf(word string, count int) []string {
	var commands []string
	for i := range count {
		commands = append(commands, fmt.Sprintf("%s %03d", word, i))
	}
	return commands
}

// TestNearCopiesAreFoundByWhatTheyShare puts two sessions into a class in which everybody types the same ten commands first.
func TestNearCopiesAreFoundByWhatTheyShare(t *testing.T) {
	usual := commandsOf("kubectl get", 10)
	anns := commandsOf("ann", 12)
	for name, test := range map[string]struct { // any order: each case is checked independently
		bob    []string
		isCopy bool
	}{
		"one more line":           {slices.Concat(usual, anns, []string{"ls"}), true},
		"buried in other lines":   {slices.Concat(usual, anns, commandsOf("echo", 60)), true},
		"a few lines left out":    {slices.Concat(usual, anns[3:]), true},
		"only the usual commands": {usual, false},
		"a few lines in common":   {slices.Concat(usual, anns[:4], commandsOf("bob", 8)), false},
	} {
		var all []*submission
		add := func(student string, commands []string) {
			all = append(all, &submission{Result: &drill.Result{Student: student},
				Typed: strings.Join(commands, "\n"), CommandsNotInSolutions: slices.Sorted(slices.Values(commands))})
		}
		add("ann", slices.Concat(usual, anns))
		add("bob", test.bob)
		for _, other := range commandsOf("student", 10) {
			add(other, slices.Concat(usual, commandsOf(other, 5)))
		}
		flagPlagiarism(all)
		assert.Equal(t, test.isCopy, all[0].copiedFrom == "bob", name)
		assert.Equal(t, test.isCopy, all[1].copiedFrom == "ann", name)
		for _, other := range all[2:] {
			assert.Empty(t, other.Notes, name)
		}
	}
	assert.Equal(t, "kubectl get pods", normalizeCommand("kubectl  get\tpods; # mine"))
}

func TestDebriefFilesStayInTheirFolder(t *testing.T) {
	assert.Equal(t, "_.._etc_passwd", unusedFileName("../../etc/passwd", nil))
	assert.Equal(t, "Ann (2)", unusedFileName("Ann", []string{"ann"}))
}
