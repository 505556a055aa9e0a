package session

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim/shell"
)

const journaledDrill = "ksim: 1\nname: small\ncluster: {topology: single, workers: 0}\nhints: [Look.]\n" +
	"grade: [{name: on, points: 1, finally: api.ready.size() > 0}]\n"

// unfinishedSession is what ann has left in the drill small with seed 7.
const unfinishedSession = `ksim: 1
drill: small
seed: 7
student: ann
unfinished:
  at: 0s
  fingerprint: abc
typed:
  - hostname
  - "echo two"
`

func enterEmptyFolder(t *testing.T) {
	useTemporaryHome(t)
	t.Chdir(t.TempDir())
}

func writeFile(t *testing.T, name, text string) {
	require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
}

func assertFileHas(t *testing.T, name, text string) {
	t.Helper()
	there, err := os.ReadFile(name)
	require.NoError(t, err)
	assert.Equal(t, text, string(there))
}

// resumeAnn returns ann's file for the drill small with seed 7, and what it has found.
func resumeAnn(t *testing.T) (*DrillFile, Resumption) {
	file := NewDrillFile("small", "ann", 7)
	t.Cleanup(file.Close)
	found, err := file.Resume()
	require.NoError(t, err)
	return file, found
}

// sessionWithOneMoreCommand returns unfinishedSession after another command.
func sessionWithOneMoreCommand(t *testing.T) *drill.SavedSession {
	saved, err := drill.ReadSession("", []byte(unfinishedSession+"  - echo three\n"))
	require.NoError(t, err)
	return saved
}

func TestOtherFilesOfTheSameNameAreNeitherResumedNorOverwritten(t *testing.T) {
	for name, text := range map[string]string{ // any order: the cases are independent
		"another drill":   strings.Replace(unfinishedSession, "small", "large", 1),
		"another student": strings.Replace(unfinishedSession, "ann", "bob", 1),
		"another seed":    strings.Replace(unfinishedSession, "seed: 7", "seed: 8", 1),
		"other settings":  strings.Replace(unfinishedSession, "  at:", "  settings: victim=cp-1\n  at:", 1),
		"finished":        "ksim: 1\ndrill: small\nseed: 7\nstudent: ann\ntyped: [hostname, exit]\n",
		"a script":        "hostname\n",
		"a drill":         journaledDrill,
		"garbage":         "\x00\x01\xff",
		"nothing":         "",
	} {
		t.Run(name, func(t *testing.T) {
			enterEmptyFolder(t)
			writeFile(t, "ann.yaml", text)
			file, found := resumeAnn(t)
			assert.Nil(t, found.Session)
			file.Write(sessionWithOneMoreCommand(t))
			assert.Equal(t, "ann-2.yaml", file.Path)
			assertFileHas(t, "ann.yaml", text)
		})
	}
}

func TestOnlyTheLatestAttemptIsResumed(t *testing.T) {
	enterEmptyFolder(t)
	writeFile(t, "ann-2.yaml", unfinishedSession)
	writeFile(t, "ann-10.yaml", unfinishedSession)
	file, found := resumeAnn(t)
	assert.Equal(t, "ann-10.yaml", found.From)
	assert.Equal(t, []string{"small"}, UnfinishedDrills("ann"))
	assert.Empty(t, UnfinishedDrills(""))

	finished := sessionWithOneMoreCommand(t)
	finished.Unfinished = nil
	file.Write(finished)
	_, found = resumeAnn(t)
	assert.Nil(t, found.Session)
	assert.Empty(t, UnfinishedDrills("ann"))

	file.Write(sessionWithOneMoreCommand(t))
	assert.Equal(t, "ann-11.yaml", file.Path, "going back to before done leaves the finished file alone")
}

func TestTheIntactPartOfADamagedJournalIsResumedInANewFile(t *testing.T) {
	cut := strings.TrimSuffix(unfinishedSession, "two\"\n")
	for _, damaged := range []string{cut, cut + "\x00\x00\x00\x00"} {
		enterEmptyFolder(t)
		writeFile(t, "ann.yaml", damaged)
		file, found := resumeAnn(t)
		require.NotNil(t, found.Session)
		assert.Equal(t, []runner.RecordedCommand{{Run: "hostname"}}, found.Session.RecordedCommands())
		require.Len(t, found.Notes, 1)
		assert.Contains(t, found.Notes[0], "damaged file is resumed: ann.yaml:")
		file.Write(sessionWithOneMoreCommand(t))
		assert.Equal(t, "ann-2.yaml", file.Path)
		assertFileHas(t, "ann.yaml", damaged)
	}
}

func TestAnUnreadableJournalIsReported(t *testing.T) {
	enterEmptyFolder(t)
	writeFile(t, "ann.yaml", "\x00\x00\x00")
	_, found := resumeAnn(t)
	require.Len(t, found.Notes, 1)
	assert.Contains(t, found.Notes[0], "cannot be resumed, and is left as it is: ann.yaml")
}

func TestAJournalThatSomebodyElseChangedIsNotOverwritten(t *testing.T) {
	enterEmptyFolder(t)
	writeFile(t, "ann.yaml", unfinishedSession)
	file, _ := resumeAnn(t)
	writeFile(t, "ann.yaml", unfinishedSession+"  - echo elsewhere\n")
	assert.Equal(t, "ann.yaml cannot be updated: another program has changed it. Your commands are saved in ann-2.yaml.",
		file.Write(sessionWithOneMoreCommand(t)))
	assertFileHas(t, "ann.yaml", unfinishedSession+"  - echo elsewhere\n")
}

// The folder is deleted, because permissions do not stop root.
func TestAJournalOutsideAnUnwritableFolderIsResumed(t *testing.T) {
	useTemporaryHome(t)
	gone := filepath.Join(t.TempDir(), "gone")
	require.NoError(t, os.Mkdir(gone, 0o755))
	t.Chdir(gone)
	require.NoError(t, os.Remove(gone))
	file, _ := resumeAnn(t)
	assert.Contains(t, file.Write(sessionWithOneMoreCommand(t)), "This folder cannot be written")
	file.Close()
	_, found := resumeAnn(t)
	require.NotNil(t, found.Session)
	assert.Equal(t, file.Path, found.From)
}

func openJournaledDrill(t *testing.T, text string) *Session {
	small, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(text)})
	require.NoError(t, err)
	s, err := New(small, Options{DrillSubcommand: "drill"})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.KeepJournal(func() { s.SaveDrill() })
	return s
}

func TestAResumedDrillRunsExactlyLikeOneThatWasNeverCutOff(t *testing.T) {
	enterEmptyFolder(t)
	first := openJournaledDrill(t, journaledDrill)
	first.RunBlockingCommand(runner.RecordedCommand{Run: "cat > note", Input: "typed\n"}, nil)
	first.RunBlockingCommand(runner.RecordedCommand{Run: "hint"}, nil)
	first.TypeCommand("kubectl run web --image nginx")
	first.Advance(90*time.Second, neverStopCondition)
	first.UpdateJournal()
	first.DrillFile().Close()

	second := openJournaledDrill(t, journaledDrill)
	found, err := second.DrillFile().Resume()
	require.NoError(t, err)
	assert.False(t, second.ResumeDrill(found.Session))
	assert.Equal(t, 90*time.Second, second.Now())
	assert.Equal(t, []string{"Look."}, second.Drill.Attempt.GivenHints())
	for _, s := range []*Session{first, second} {
		s.RunBlockingCommand(runner.RecordedCommand{Run: "kubectl delete pod web"}, nil)
		s.FinishDrill()
	}
	assert.Equal(t, first.Drill.Result.Digest, second.Drill.Result.Digest)

	changed := openJournaledDrill(t, journaledDrill+"task: Something else.\n")
	assert.True(t, changed.ResumeDrill(found.Session))
}

func TestAnUndoneCommandIsNotResumedEvenIfItWasTheOnlyOne(t *testing.T) {
	const finishedAttempt = "ksim: 1\ndrill: small\nseed: 7\ntyped: [hostname, done]\n"
	for _, hasEarlierAttempt := range []bool{false, true} {
		enterEmptyFolder(t)
		if hasEarlierAttempt {
			writeFile(t, "small-session.yaml", finishedAttempt)
		}
		s := openJournaledDrill(t, journaledDrill)
		s.RunBlockingCommand(runner.RecordedCommand{Run: "kubectl delete node cp-1"}, nil)
		s.UpdateJournal()
		require.NotEmpty(t, s.Drill.SavedPath)
		s.Undo()
		s.UpdateJournal()
		s.DrillFile().Close()

		found, err := openJournaledDrill(t, journaledDrill).DrillFile().Resume()
		require.NoError(t, err)
		assert.True(t, found.Session.IsEmpty())
		if hasEarlierAttempt {
			assertFileHas(t, "small-session.yaml", finishedAttempt)
		}
	}
}

func TestDoneAfterARewindToTheStartKeepsTheCommands(t *testing.T) {
	enterEmptyFolder(t)
	s := openJournaledDrill(t, journaledDrill)
	s.Advance(time.Second, neverStopCondition)
	s.TypeCommand("hostname")
	s.UpdateJournal()
	before, err := os.ReadFile("small-session.yaml")
	require.NoError(t, err)
	s.Rewind(0)
	s.UpdateJournal()
	s.TypeCommand("done")
	s.UpdateJournal()
	assertFileHas(t, "small-session.yaml", string(before))
}

func TestACommandThatIsCutOffWhileItReadsDoesNotGoOnWhenItIsResumed(t *testing.T) {
	enterEmptyFolder(t)
	first := openJournaledDrill(t, journaledDrill)
	var cutOff *drill.SavedSession
	first.Terminal = &shell.LiveIO{Stdout: io.Discard, Stderr: io.Discard, ReadLine: func() (string, bool) {
		cutOff = first.DrillProgress()
		return "yes\n", true
	}}
	first.RunBlockingCommand(runner.RecordedCommand{Run: "touch file; read answer; rm file"}, nil)
	assert.Equal(t, "yes\n", first.Actions[0].Input)

	second := openJournaledDrill(t, journaledDrill)
	second.ResumeDrill(cutOff)
	second.RunBlockingCommand(runner.RecordedCommand{Run: "ls file"}, nil)
	assert.Equal(t, "file\n", second.TakeOutput())
}
