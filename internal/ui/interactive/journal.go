package interactive

import (
	"fmt"
	"regexp"
	"slices"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// freshHint tells the user of a resumed drill or exam how to get a new attempt.
const freshHint = "To start afresh, add --fresh."

// drillChangedWarning is shown if a resumed drill is no longer the one in which the commands were typed.
const drillChangedWarning = "warning: the drill or ksim has changed since then, so your commands may have had other effects"

// findUnfinishedSession looks for an unfinished attempt at the same drill as file, and takes over its session file in order to resume it.
// It prints any notes about other session files. If fresh is set, it returns an empty result. An error ends with howToStartAfresh.
func findUnfinishedSession(s *cli.Streams, file *session.DrillFile, fresh bool, howToStartAfresh string) (session.Resumption, error) {
	if fresh {
		return session.Resumption{}, nil
	}
	found, err := file.Resume()
	for _, note := range found.Notes {
		s.PrintNote("%s", printable.EscapeLine(note))
	}
	if err != nil {
		return found, fmt.Errorf("%w. %s", err, howToStartAfresh)
	}
	return found, nil
}

// printTypedSoFar reminds a learner who resumes a drill of the last commands, and of the hints.
func printTypedSoFar(s *cli.Streams, f *session.Session) {
	// The maximum number of earlier commands to print. A heuristic: few enough that the drill's task does not scroll off the screen.
	const most = 10
	lines := f.Drill.Attempt.Transcript().RecordedCommands()
	if len(lines) == 0 {
		return
	}
	s.PrintNote("Typed so far:")
	if len(lines) > most {
		s.PrintNote("  (%s)", story.FormatCountWithNoun(len(lines)-most, "earlier command"))
		lines = lines[len(lines)-most:]
	}
	for _, line := range lines {
		text := printable.EscapeLine(story.FirstLine(line.Run))
		if line.InterruptAfter != nil {
			text += fmt.Sprintf("   (interrupted after %s)", scenario.FormatDuration(*line.InterruptAfter))
		}
		s.PrintNote("  %s", text)
	}
	for i, hint := range f.Drill.Attempt.GivenHints() {
		s.PrintNote("Hint %d: %s", i+1, hint)
	}
}

// printMessages prints the session's queued messages, such as warnings that its file cannot be saved.
func printMessages(s *cli.Streams, f *session.Session) {
	for _, line := range f.TakeMessages() {
		s.PrintNote("%s", line)
	}
}

// KeepDrillJournal saves a drill in the terminal UI after each command. Unless fresh is set, it first replays the
// unfinished session of the drill, if there is one, and says so together with howToStartAfresh.
func KeepDrillJournal(s *cli.Streams, f *session.Session, fresh bool, howToStartAfresh string) error {
	hasOwnCommands := len(f.Actions) > 0 // true if the session was opened from a link that contains commands
	found, err := findUnfinishedSession(s, f.DrillFile(), fresh || hasOwnCommands, howToStartAfresh)
	if err != nil {
		return err
	}
	if found.Session != nil {
		message := "Resumed your session. "
		if f.ResumeDrill(found.Session) {
			message = "Resumed, but the drill has changed. "
		}
		f.AddMessage(message + howToStartAfresh)
	}
	f.KeepJournal(func() { f.SaveDrill() })
	return nil
}

// SaveUnfinishedDrill saves the commands of a drill that the user left without typing done, and says how to go on.
func SaveUnfinishedDrill(s *cli.Streams, f *session.Session) {
	if d := f.Drill; d == nil || d.Ended || len(f.Actions) == 0 {
		return
	}
	file := f.SaveDrill()
	printMessages(s, f)
	if file != "" {
		s.PrintNote("You have not typed done. Open the drill again to go on. To grade what you typed so far:  %s", f.ReplayCommand(file))
	}
}

// scenarioJournal keeps a session that is not a drill: in the user's cache directory and, with --save, in that file.
type scenarioJournal struct {
	streams    *cli.Streams
	session    *session.Session
	file       *session.ScenarioJournal
	savePath   string // the value of --save
	saveFailed bool   // the last write to savePath failed, and the user has been told
	// previousEndedAbnormally is set if the user has been pointed to the previous session's journal.
	previousEndedAbnormally bool
	// endedAbnormally is set if the session ends abnormally, for example because its terminal was closed. The next session then tells the
	// user how to resume it.
	endedAbnormally bool
}

// keepScenarioJournal starts a journal for a session of the given subcommand. If the previous session ended abnormally, it tells the user
// how to resume that one.
func keepScenarioJournal(s *cli.Streams, f *session.Session, subcommand, savePath string) *scenarioJournal {
	j := &scenarioJournal{streams: s, session: f, file: session.NewScenarioJournal(f, subcommand), savePath: savePath}
	if command := j.file.UnfinishedSessionCommand(); command != "" {
		j.previousEndedAbnormally = true
		s.PrintNote("Your last session was cut off. This is a new one. To continue the other:  %s", command)
		if len(f.UpcomingSteps()) > 0 {
			s.PrintNote("That keeps only what had happened by then. Steps of the scenario that had not started will not run.")
		}
	}
	if session.IsSavedSessionWithInput(savePath) {
		s.PrintNote("warning: --save: %[1]s holds an earlier session, which your first command or request replaces. "+
			"To continue it instead:  ksim %[2]s %[1]s@TIME --save NEW-FILE", printable.ShellQuote(savePath), subcommand)
	}
	f.KeepJournal(j.write)
	return j
}

func (j *scenarioJournal) write() {
	if len(j.session.Actions) > 0 { // If everything was undone, the journal keeps its last content, so that no work is lost.
		j.file.Write()
	}
	if !session.IsRewritableFile(j.savePath) || wouldReplaceCommandsWithNone(j.session, j.savePath) {
		return
	}
	err := j.session.SaveOverwriting(j.savePath)
	if err != nil && !j.saveFailed {
		j.session.AddMessage(fmt.Sprintf("warning: --save: %v", err))
	}
	j.saveFailed = err != nil
}

// close closes the journal, and prints how to replay it unless the session was saved with --save.
func (j *scenarioJournal) close() {
	file := j.file.Close(j.endedAbnormally)
	printMessages(j.streams, j.session)
	if file != "" && (j.savePath == "" || j.saveFailed) {
		what := "This session"
		if len(j.session.Actions) == 0 {
			what = "The last command that you undid"
		}
		j.streams.PrintNote("%s is kept for %d days. To replay it:  %s", what, session.JournalRetentionDays, j.session.ReplayCommand(file))
	}
}

// saveAtEnd writes a session to the --save file, and reports whether it did. It writes nothing if path is "", and never overwrites a
// session that has commands with an empty one.
func saveAtEnd(s *cli.Streams, f *session.Session, path string) (saved bool, err error) {
	if path == "" {
		return false, nil
	}
	if wouldReplaceCommandsWithNone(f, path) {
		s.PrintNote("--save: this session has no commands, so the one in %s is kept", printable.ShellQuote(path))
		return false, nil
	}
	if err := f.SaveOverwriting(path); err != nil {
		return false, fmt.Errorf("--save: %v", err)
	}
	return true, nil
}

// exitCommandPattern matches a line that is empty or only closes the shell.
var exitCommandPattern = regexp.MustCompile(`^\s*((exit|logout)(\s+\d+)?\s*;?\s*)?$`)

// wouldReplaceCommandsWithNone reports whether the file at path holds another session with commands, while f has none other than exit.
func wouldReplaceCommandsWithNone(f *session.Session, path string) bool {
	doesSomething := func(a session.Action) bool { return a.ClientMessage != nil || !exitCommandPattern.MatchString(a.Run) }
	return !slices.ContainsFunc(f.Actions, doesSomething) && !f.HasOverwritten(path) && session.IsSavedSessionWithInput(path)
}
