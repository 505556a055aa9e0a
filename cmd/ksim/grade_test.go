package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// powerOnDrillYAML is a drill whose task is to power a machine back on.
const powerOnDrillYAML = `ksim: 1
name: small
cluster: {topology: single, workers: 2}
vary: {victim: [worker-1, worker-2]}
steps: [{name: a worker loses power, at: 1s, run: "fault crash ${victim}"}]
task: Switch it on.
grade: [{name: all machines are on, points: 4, finally: 'machines.all(m, machines[m].up)'}]
harm: [{name: the master stays on, points: 2, always: 'machines["cp-1"].up'}]
`

// gradeSubmissions writes the submissions to a directory, grades them against the drill, and returns the output.
func gradeSubmissions(t *testing.T, drill string, submissions map[string]string, flags ...string) string {
	t.Helper()
	dir := t.TempDir()
	scenario := filepath.Join(dir, "small.yaml")
	require.NoError(t, os.WriteFile(scenario, []byte(drill), 0o644))
	folder := filepath.Join(dir, "submissions")
	require.NoError(t, os.Mkdir(folder, 0o755))
	for name, text := range submissions {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644))
	}
	var out, notes bytes.Buffer
	s := bufferedStreams()
	s.Out, s.Err = &out, &notes
	require.Equal(t, cli.ExitOK, Main(append([]string{"grade", scenario, folder}, flags...), s), notes.String())
	return out.String()
}

// One student's submission does not affect the other grades, even if it contains a typo or cannot be parsed.
func TestSessionsAreGradedIndependently(t *testing.T) {
	out := gradeSubmissions(t, powerOnDrillYAML, map[string]string{
		"ann.sh":    "fault start worker-1 worker-2",
		"bob.sh":    "fault strat worker-1",
		"cyd.sh":    "fault crash cp-1; sleep 1; fault start cp-1\nfault start worker-1 worker-2",
		"dan.yaml":  "\x00\x01",
		"ida.yaml":  "\n",
		"eve.yaml":  "ksim: 1\ndrill: another\nseed: 1\ntyped: [ls]\n",
		"fay.sh":    "\ufefffault start worker-1 worker-2\r\n",
		"gil.yaml":  "# mine\n\nksim: 1\ndrill: small\nseed: 1\ntyped: [fault start worker-1 worker-2]\n",
		"=1+1.sh":   "ls",
		".DS_Store": "not handed in",
	}, "-o", "csv")
	assert.Contains(t, out, "\n'=1+1,0,4", "a spreadsheet calculates nothing")
	for student, points := range map[string]string{"ann": "4,4,true", "fay": "4,4,true", "gil": "4,4,true",
		"bob": "0,4,false", "cyd": "2,4,false",
		"dan": "0,4,false", "eve": "0,4,false"} {
		assert.Contains(t, out, "\n"+student+","+points+",")
	}
	assert.Contains(t, out, "it was recorded in another, not in small")
	assert.Contains(t, out, "the file is empty")
	assert.NotContains(t, out, "DS_Store")
}

// The grade table flags submissions that are incomplete or are not real sessions. A script does not need to end with
// "done".
func TestIncompleteSubmissionsAreFlagged(t *testing.T) {
	const begun = "ksim: 1\ndrill: small\ntyped:\n  - fault start worker-1 worker-2\n"
	const cutOff, nothing = "does not end with done", "no command was typed"
	files := map[string]string{"ann": begun + "  - done\n", "bob": begun, "cyd": begun + "  - run: do",
		"dan": "I could not do it", "eve": "I couldn't do it", "fay": begun + "  - run: done\n    at: 3",
		"gil": "fault start worker-1", "hal": "ksim: 1\ndrill: small\ntyped: [hint, done]", "ida": begun + "  - exit\n",
		"jon": powerOnDrillYAML, "kim": begun + "  - run: kubectl get pods\n    at: 99m"}
	handedIn := map[string]string{}
	for student, text := range files {
		handedIn[student+".yaml"] = text
	}
	out := gradeSubmissions(t, powerOnDrillYAML, handedIn)
	for student, want := range map[string]string{"ann": "", "bob": cutOff, "cyd": cutOff, "gil": "", "ida": "",
		"dan": "no line of this text is a command", "eve": "no line of this text is a command",
		"fay": "the file is damaged: line 6: at: ", "hal": nothing, "jon": "this file is a drill", "kim": cutOff} {
		found := ""
		for line := range strings.Lines(out) {
			if strings.HasPrefix(line, student) {
				found += line
			}
		}
		assert.Contains(t, found, want)
		if want == "" {
			assert.NotContains(t, found, cutOff)
			assert.NotContains(t, found, nothing)
		}
	}
}

// Nobody passes by luck: a session is replayed with different randomness after "done", and the lowest score counts.
func TestGradeUsesLowestReplayScore(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	const lucky = `ksim: 1
name: lucky
cluster: {topology: single, workers: 1}
task: Hope.
grade: [{name: the worker is on, points: 1, finally: 'machines["worker-1"].up'}]
then: [{run: 'if [ $((RANDOM % 2)) = 0 ]; then fault crash worker-1; fi'}]
`
	handedIn := map[string]string{}
	for _, student := range []string{"ann", "bob", "cyd", "dan", "eve", "fay"} {
		handedIn[student+".sh"] = "kubectl get nodes"
	}
	passed := func(seeds string) int {
		return strings.Count(gradeSubmissions(t, lucky, handedIn, "-o", "csv", "--seeds", seeds), ",1,1,true,")
	}
	once := passed("1")
	assert.Positive(t, once, "some are lucky once")
	assert.Less(t, once, len(handedIn), "and some are not")
	assert.Zero(t, passed("12"), "nobody is lucky twelve times")
}

// TestResourceLimitFailsOnlyOffendingSession checks that a worker that exceeds its memory limit is killed while the
// other sessions are still graded.
func TestResourceLimitFailsOnlyOffendingSession(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	out := gradeSubmissions(t, powerOnDrillYAML, map[string]string{"ann.sh": "fault start worker-1 worker-2",
		"eve.sh": `jq -n 'reduce range(40) as $i ([1]; [.,.])|tostring|length'`,
		"hal.sh": `awk 'BEGIN { x = "a"; while (1) x = x x }'`}, "-o", "csv")
	assert.Contains(t, out, "\nann,4,4,true,")
	assert.Equal(t, 2, strings.Count(out, "it needs more than 1024 MiB of memory, and was killed"), out)
}

// TestInstructorPageSummarizesClass checks that the HTML report lists all students, suspected copies and missing
// submissions.
func TestInstructorPageSummarizesClass(t *testing.T) {
	class := filepath.Join(t.TempDir(), "class.csv")
	require.NoError(t, os.WriteFile(class, []byte("id,name\nann,Ann <b>\nbob,Bob\ncyd,Cyd\n"), 0o644))
	const long = "fault start worker-1 worker-2\nls\nls -l\nls -a\nls /\nls /etc\nls /var\nls /root\nls /tmp"
	out := gradeSubmissions(t, powerOnDrillYAML, map[string]string{"ann.sh": long, "bob.sh": long}, "-o", "html", "--class", class)
	for _, want := range []string{"<b>2 of 3</b> passed", "<b>1</b> did not submit", "the same lines as bob",
		"Ann &lt;b&gt;", "fault start worker-1 worker-2"} {
		assert.Contains(t, out, want)
	}
	assert.NotContains(t, out, "src=")
}

// Each grading platform gets a result file with its own field names, and no score exceeds the maximum.
func TestGradeWritesPlatformResultFormats(t *testing.T) {
	handedIn := map[string]string{"ann.sh": "fault crash cp-1; sleep 1; fault start cp-1\nfault start worker-1 worker-2"}
	for output, want := range map[string]string{
		"gradescope":   `{"score": 2, "tests": [{"score": 4, "max_score": 4}, {"score": -2, "max_score": 0}]}`,
		"prairielearn": `{"gradable": true, "score": 0.5, "tests": [{"points": 4, "max_points": 4}, {"points": -2, "max_points": 0}]}`,
		"classroom50": `{"schema": "classroom50/result/v1", "owner": "ann", "score": 2, "max-score": 4,
			"tests": [{"score": 4, "max-score": 4, "passed": true}, {"score": 0, "max-score": 0, "passed": false}]}`,
	} {
		var got, wanted map[string]any
		printed := gradeSubmissions(t, powerOnDrillYAML, handedIn, "-o", output)
		require.NoError(t, json.Unmarshal([]byte(printed), &got), output)
		require.NoError(t, json.Unmarshal([]byte(want), &wanted))
		assertJSONSubset(t, output, wanted, got)
	}
}

// assertJSONSubset checks that got contains everything in wanted. Objects in got may have extra fields.
func assertJSONSubset(t *testing.T, where string, wanted, got any) {
	t.Helper()
	switch w := wanted.(type) {
	case map[string]any:
		for key, value := range w {
			assertJSONSubset(t, where+"."+key, value, got.(map[string]any)[key])
		}
	case []any:
		require.Len(t, got, len(w), where)
		for i := range w {
			assertJSONSubset(t, where, w[i], got.([]any)[i])
		}
	default:
		assert.Equal(t, wanted, got, where)
	}
}
