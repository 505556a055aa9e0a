// Package interactive implements the commands in which a person or a real client drives a cluster: ksim shell, drill,
// play, serve and test. It connects a session (internal/live/session) to the prompt, the terminal UI or network ports.
package interactive

import (
	"fmt"

	"ksim/internal/host/version"
	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// sessionOptions holds the options that ksim shell, drill and play have in common.
type sessionOptions struct {
	cli.SessionOptions
	Output cli.EnumFlagValue
}

// open starts a session. saved is a session to continue, or nil. A continued session runs the Kubernetes release that it was recorded in,
// unless the scenario names its own release or is hidden from the learner.
func (o *sessionOptions) open(in cli.ScenarioInput, saved *drill.SavedSession) (*session.Session, error) {
	if saved != nil && !in.IsHiddenFromLearner() {
		inRelease, err := saved.WithRecordedRelease(in.Scenario)
		if err != nil {
			return nil, fmt.Errorf("%s cannot run in the release of this session: %v", in.Word, err)
		}
		in.Scenario = inRelease
	}
	return o.Open(in)
}

// isTypedAtTerminal reports whether a user types the commands, given the value of --session.
func isTypedAtTerminal(s *cli.Streams, sessionFile string) bool {
	return sessionFile == "" && s.InIsTerminal && s.OutIsTerminal
}

// readSession reads commands from a file or from standard input. It returns nil if the user types them at a terminal.
// The file's seed and student apply unless the command line names others.
func (o *sessionOptions) readSession(s *cli.Streams, from string, in cli.ScenarioInput) (*drill.SavedSession, error) {
	if isTypedAtTerminal(s, from) {
		return nil, nil
	}
	name, text, err := s.ReadText(from)
	if err != nil {
		return nil, err
	}
	typed, err := drill.ReadSession(name, text)
	if err != nil {
		return nil, err
	}
	err = typed.CheckDrill(in.Scenario)
	if err != nil {
		return nil, fmt.Errorf("%s: %v", name, err)
	}
	if other := typed.MismatchedKsimVersion(version.WithProgramName()); other != "" {
		s.PrintNote("warning: %s was %s", name, load.VersionMismatchWarning(other))
	}
	if o.Seed == nil && in.ParsedArg.ExplicitSeed == nil && o.Student == "" {
		o.Seed = typed.RecordedSeed(in.Scenario)
		o.Student = typed.Student
	}
	return typed, nil
}
