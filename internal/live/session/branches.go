package session

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/sim/gateway"
)

// Branch is one line of a session's history: the user's actions and their outcome. Rewinding starts a new branch, and
// all branches are kept.
type Branch struct {
	Name    string           // the name given by the user; "" if there is none
	From    *Branch          // the branch that this one forked from; nil for the first branch
	Actions []Action         // all actions in the branch, including those shared with its parent
	End     time.Duration    // the time up to which the branch was simulated
	Report  *story.RunRecord // the report of the branch's run
}

// String returns the branch's name or, if it has none, a summary of its actions.
func (b *Branch) String() string {
	if b.Name != "" {
		return b.Name
	}
	same := 0
	for b.From != nil && same < min(len(b.Actions), len(b.From.Actions))-1 && b.Actions[same] == b.From.Actions[same] {
		same++
	}
	var own []string
	requests := 0
	for _, a := range b.Actions[same:] {
		if a.ClientMessage == nil {
			own = append(own, scenario.FormatScenarioTime(a.At.Truncate(time.Second))+" $ "+printable.EscapeLine(story.FirstLine(a.String())))
		} else if a.ClientMessage.Action == gateway.ActionRequest {
			requests++
		}
	}
	if requests > 0 {
		own = append(own, story.FormatCountWithNoun(requests, "request")+" from real clients")
	}
	return cmp.Or(strings.Join(own, "  "), "nothing typed")
}

// hasPrefix reports whether other is just a prefix of this branch.
func (b *Branch) hasPrefix(other *Branch) bool {
	n := len(other.Actions)
	return n <= len(b.Actions) && slices.Equal(other.Actions, b.Actions[:n]) && other.End <= b.End &&
		(n == len(b.Actions) || other.End <= b.Actions[n].At)
}

// Branches returns all branches in the order in which the user left them. The current branch is last.
func (s *Session) Branches() []*Branch {
	return append(slices.Clip(s.otherBranches), s.updateCurrentBranch())
}

// PreviousBranch returns the branch that the user left most recently, or nil if there is only the current one.
func (s *Session) PreviousBranch() *Branch {
	if len(s.otherBranches) == 0 {
		return nil
	}
	return s.otherBranches[len(s.otherBranches)-1]
}

// updateCurrentBranch copies the session's state into the current branch and returns that branch.
func (s *Session) updateCurrentBranch() *Branch {
	s.CurrentBranch.Actions = s.Actions
	s.CurrentBranch.End = s.Now()
	s.CurrentBranch.Report = s.InteractiveRun.Report()
	return s.CurrentBranch
}

// Rewind goes back to the given time, keeping the actions up to then. Later actions remain in the previous branch.
func (s *Session) Rewind(to time.Duration) { s.SwitchToBranch(&Branch{Actions: s.Actions, End: to}) }

// SwitchToBranch moves the session to the end of a branch. In a drill, hints requested later are carried over, because the
// learner has seen them and they still count.
func (s *Session) SwitchToBranch(t *Branch) {
	s.invalidateForecast()
	at := t.End
	acts := slices.Clip(slices.DeleteFunc(slices.Clone(t.Actions), func(a Action) bool { return a.At > at }))
	if s.Drill != nil {
		for _, a := range s.Actions[min(len(acts), len(s.Actions)):] {
			if a.Run == "hint" {
				a.At = at
				acts = append(acts, a)
			}
		}
	}
	next := s.replayRunUpTo(acts, at)
	s.noteIfPastRequestedTime(next, at)
	from := s.updateCurrentBranch()
	s.InteractiveRun.close()
	next.Terminal, s.InteractiveRun = s.InteractiveRun.Terminal, next
	if i := slices.IndexFunc(s.otherBranches, func(t *Branch) bool { return t.hasPrefix(from) }); i >= 0 {
		from = s.otherBranches[i]
	} else {
		s.otherBranches = append(s.otherBranches, from)
	}
	s.CurrentBranch = &Branch{From: from}
	same := func(t *Branch) bool { return t.End == at && slices.Equal(t.Actions, acts) }
	if i := slices.IndexFunc(s.otherBranches, same); i >= 0 {
		s.CurrentBranch = s.otherBranches[i]
		s.otherBranches = slices.Delete(s.otherBranches, i, i+1)
	}
}

// noteIfPastRequestedTime adds a message if a run could not stop at the requested time, because it was in a blocking command then.
func (s *Session) noteIfPastRequestedTime(r *InteractiveRun, requested time.Duration) {
	const noticeable = time.Second // Times are shown in whole seconds.
	if n := len(r.Actions); n > 0 && r.Actions[n-1].Blocking && r.Now()-requested >= noticeable {
		s.AddMessage(fmt.Sprintf("ksim: it is %s instead of %s, because a command that was typed at a prompt always runs to its end: %s",
			story.FormatClock(r.Now()), story.FormatClock(requested), story.FirstLine(r.Actions[n-1].Run)))
	}
}

// Undo rewinds to just before the last command or the last write by a real client, and returns its description, or ""
// if there is nothing to undo.
func (s *Session) Undo() (command string) {
	changes := s.ConnectedClients().UserActions
	for n, a := range slices.Backward(s.Actions) {
		command = a.String()
		if i := slices.IndexFunc(changes, func(c gateway.UserAction) bool { return c.Request == a.ClientMessage }); i >= 0 {
			command = changes[i].Summary
		} else if a.ClientMessage != nil || a.Run == ctrlC || // skip Ctrl-C and undo the command that it interrupted
			s.Drill != nil && a.Run == "hint" { // a hint that has been shown cannot be undone
			continue
		}
		undone := append(s.redoStack, &Branch{Actions: s.Actions, End: s.Now()})
		s.SwitchToBranch(&Branch{Actions: s.Actions[:n], End: a.At})
		s.redoStack = undone
		return command
	}
	return ""
}

// HasJustUndone reports whether there has been an Undo since the last command or rewind.
func (s *Session) HasJustUndone() bool { return len(s.redoStack) > 0 }

// Redo reverts the last Undo. It returns false if there has been no Undo since the last command.
func (s *Session) Redo() bool {
	undone := s.redoStack
	if len(undone) == 0 {
		return false
	}
	s.SwitchToBranch(undone[len(undone)-1])
	s.redoStack = undone[:len(undone)-1]
	return true
}

// CompareWithBranch describes the differences between another branch and the current one, up to the end of the longer of the two.
func (s *Session) CompareWithBranch(other *Branch, width int) string {
	var runs [2]story.RunRecord
	for i, t := range []*Branch{other, s.updateCurrentBranch()} {
		seen := t.Report
		if end := max(other.End, s.CurrentBranch.End); t.End < end {
			longer := s.replay(nil, t.Actions, end)
			defer longer.close()
			seen = longer.Report()
		}
		runs[i] = *seen
		runs[i].Source = []string{"other attempt:  ", "this attempt:  "}[i] + t.String()
	}
	var out bytes.Buffer
	story.WriteComparison(&out, story.Compare(&runs[0], &runs[1]), story.Style{Width: width})
	return out.String()
}
