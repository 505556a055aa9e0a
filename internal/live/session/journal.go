package session

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"ksim/internal/host/version"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// This file decides when a session's journal is written, and restores a drill from one. The files themselves are in
// drill_file.go and scenario_journal.go.

const (
	// journalInterval is the minimum wall-clock time between two writes, unless there is new input. A heuristic: losing the last second of
	// a running command does no harm.
	journalInterval = time.Second
	// journalBackoffFactor is the minimum time between two journal writes, as a multiple of the last write's duration. A heuristic: writing a
	// long recording of real clients then takes at most 2% of the time.
	journalBackoffFactor = 50
)

// journal tracks what has changed since a session was last written.
type journal struct {
	write            func()
	hasHadActions    bool          // the session has had input, so an empty one means that all of it was undone
	input            inputState    // the user's input at the last write
	lastWriteAt      time.Duration // the virtual time of the last write
	clientWriteCount int           // the value of clientWriteCount when the journal was last written
	nextDue          time.Time     // the earliest time of the next write, unless there is new input
}

// inputState is a snapshot that is compared to detect when the journal must be saved. It changes whenever the user enters or undoes
// something, a command exits, or the prompt closes.
type inputState struct {
	run                          *InteractiveRun
	commandCount, noteCount      int
	inputBytes                   int // how much the last command has read from the keyboard
	commandRunning, promptClosed bool
}

func (s *Session) inputState() inputState {
	state := inputState{run: s.InteractiveRun, commandCount: len(s.Actions) - s.clientActionCount, noteCount: len(s.Scenario.Notes),
		commandRunning: s.IsCommandRunning(), promptClosed: s.PromptClosed()}
	if len(s.Actions) > 0 {
		state.inputBytes = len(s.Actions[len(s.Actions)-1].Input)
	}
	return state
}

// clientWriteCount returns how many changes real clients have made to the cluster.
func (s *Session) clientWriteCount() int {
	if s.clientActionCount == 0 {
		return 0
	}
	return s.ConnectedClients().MutatingRequestCount
}

// KeepJournal makes UpdateJournal call write whenever the session has changed from now on.
func (s *Session) KeepJournal(write func()) {
	s.journal = &journal{write: write, hasHadActions: len(s.Actions) > 0,
		input: s.inputState(), lastWriteAt: s.Now(), clientWriteCount: s.clientWriteCount()}
}

// UpdateJournal writes the journal if there is one and the session has changed. New input is written at once. The
// progress of a running command, a drill's clock and the changes of real clients are written about once a second. It is
// cheap enough to be called after every event.
func (s *Session) UpdateJournal() {
	j := s.journal
	if j == nil {
		return
	}
	j.hasHadActions = j.hasHadActions || len(s.Actions) > 0
	if !j.hasHadActions && !s.Drill.isOver() {
		return
	}
	input := s.inputState()
	if input == j.input {
		timeMatters := input.commandRunning || s.Drill.acceptsInput()
		progressed := timeMatters && s.Now() != j.lastWriteAt || s.clientWriteCount() != j.clientWriteCount
		if !progressed || time.Now().Before(j.nextDue) {
			return
		}
	}
	began := time.Now()
	j.write()
	j.input = input
	j.lastWriteAt = s.Now()
	j.clientWriteCount = s.clientWriteCount()
	j.nextDue = time.Now().Add(max(journalInterval, journalBackoffFactor*time.Since(began)))
}

// AddMessage queues a line for the user, which TakeNotices returns. An empty line is dropped.
func (s *Session) AddMessage(line string) {
	if line != "" {
		s.messages = append(s.messages, printable.EscapeLine(line))
	}
}

// TakeMessages returns the lines that AddMessage has queued, and forgets them.
func (s *Session) TakeMessages() []string {
	lines := s.messages
	s.messages = nil
	return lines
}

// DrillProgress returns the drill's session as it is now. Until the prompt closes, it is marked as unfinished, and a
// command that is still running is recorded as interrupted now. Otherwise a watch would use up the time limit when it
// is replayed.
func (s *Session) DrillProgress() *drill.SavedSession {
	typed := s.Drill.Attempt.Transcript()
	typed.SavedBy = version.WithProgramName()
	if s.PromptClosed() {
		return typed
	}
	typed.Unfinished = &drill.Progress{At: s.Now(), Settings: s.settings(), Fingerprint: s.drillFingerprint()}
	if !s.IsCommandRunning() {
		return typed
	}
	running := s.commands[len(s.commands)-1].Recorded()
	// The running command may not be the last entry: in the terminal UI, the user can request a hint while it runs.
	for i, line := range slices.Backward(typed.Typed) {
		if line.Run == running.Run {
			typed.Typed[i].InterruptAfter = s.interruptionTime(running.InterruptAfter)
			break
		}
	}
	return typed
}

// interruptionTime returns when the running command was interrupted or, if recorded is nil, how long it has run.
func (r *InteractiveRun) interruptionTime(recorded *time.Duration) *time.Duration {
	if recorded != nil {
		return recorded
	}
	elapsed := r.Now() - r.lastCommandStart
	return &elapsed
}

// ResumeLink is like ShareLink for the current time. A command that is still running at the prompt is recorded as interrupted now.
func (s *Session) ResumeLink() string {
	actions := slices.Clone(s.Actions)
	if last := len(actions) - 1; s.IsCommandRunning() && actions[last].Blocking {
		actions[last].InterruptAfter = s.interruptionTime(actions[last].InterruptAfter)
	}
	return s.linkWithActions(actions, s.Now())
}

// settings returns the parameters that the user has set, in a fixed order.
func (s *Session) settings() string {
	return strings.Join(slices.Sorted(slices.Values(s.options.ParamOverrides)), "&")
}

// drillFingerprint returns a hash of the drill's file and of everything that happened before its prompt opened.
func (s *Session) drillFingerprint() string {
	if s.cachedDrillFingerprint == "" {
		text, err := source.MarshalYAMLFile(s.Scenario.SubstitutedYAML())
		must(err)
		s.cachedDrillFingerprint = fmt.Sprintf("%016x", xxhash.Sum64(append(text, s.Drill.setupDigest...)))
	}
	return s.cachedDrillFingerprint
}

// ResumeDrill replays a saved session in a drill that has just been opened, without showing any output. It reports
// whether the drill has changed since the session was saved.
func (s *Session) ResumeDrill(saved *drill.SavedSession) (drillChanged bool) {
	for _, line := range saved.RecordedCommands() {
		s.RunBlockingCommand(line, nil)
	}
	s.waitForCommand(nil)
	if saved.Unfinished != nil && !s.PromptClosed() {
		s.advanceIfEarlier(min(saved.Unfinished.At, s.Drill.Attempt.TimeLimit()))
	}
	s.TakeOutput()
	s.TakeBackgroundOutput()
	return saved.Unfinished != nil && saved.Unfinished.Fingerprint != s.drillFingerprint()
}

// privateFolder creates one of ksim's folders in the user's cache directory, and returns its path. If that fails, it
// returns the temporary directory.
func privateFolder(name string) string {
	cache, err := os.UserCacheDir()
	folder := filepath.Join(cache, "ksim", name)
	if err != nil || os.MkdirAll(folder, 0o700) != nil {
		return os.TempDir()
	}
	return folder
}
