package session

import (
	"bytes"
	"cmp"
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
type Try struct {
	Name string        // the name given by the user; "" if there is none
	From *Try          // the branch that this one forked from; nil for the first branch
	Acts []Act         // all actions in the branch, including those shared with its parent
	End  time.Duration // the time up to which the branch was simulated
	Seen *story.Run    // the report of the branch's run
}

// String returns the branch's name or, if it has none, a summary of its actions.
func (t *Try) String() string {
	if t.Name != "" {
		return t.Name
	}
	same := 0
	for t.From != nil && same < min(len(t.Acts), len(t.From.Acts))-1 && t.Acts[same] == t.From.Acts[same] {
		same++
	}
	var own []string
	requests := 0
	for _, a := range t.Acts[same:] {
		if a.Client == nil {
			own = append(own, scenario.Clock(a.At.Truncate(time.Second))+" $ "+printable.Line(story.FirstLine(a.String())))
		} else if a.Client.Does == gateway.Request {
			requests++
		}
	}
	if requests > 0 {
		own = append(own, story.Count(requests, "request")+" of real clients")
	}
	return cmp.Or(strings.Join(own, "  "), "nothing typed")
}

// covers reports whether other is just a prefix of this branch.
func (t *Try) covers(other *Try) bool {
	n := len(other.Acts)
	return n <= len(t.Acts) && slices.Equal(other.Acts, t.Acts[:n]) && other.End <= t.End &&
		(n == len(t.Acts) || other.End <= t.Acts[n].At)
}

// Branches returns all branches in the order in which the user left them. The current branch is last.
func (s *Session) Tries() []*Try { return append(slices.Clip(s.left), s.present()) }

// PreviousBranch returns the branch that the user left most recently, or nil if there is only the current one.
func (s *Session) Other() *Try {
	if len(s.left) == 0 {
		return nil
	}
	return s.left[len(s.left)-1]
}

// updateCurrentBranch copies the session's state into the current branch and returns that branch.
func (s *Session) present() *Try {
	s.Current.Acts, s.Current.End, s.Current.Seen = s.Acts, s.Now(), s.Run.Report()
	return s.Current
}

// Rewind goes back to the given time, keeping the actions up to then. Later actions remain in the previous branch.
func (s *Session) Back(to time.Duration) { s.Open(&Try{Acts: s.Acts, End: to}) }

// SwitchTo moves the session to the end of a branch. In a drill, hints requested later are carried over, because the
// learner has seen them and they still count.
func (s *Session) Open(t *Try) {
	s.drop()
	at := t.End
	acts := slices.Clip(slices.DeleteFunc(slices.Clone(t.Acts), func(a Act) bool { return a.At > at }))
	if s.Drill != nil {
		for _, a := range s.Acts[min(len(acts), len(s.Acts)):] {
			if a.Run == "hint" {
				a.At = at
				acts = append(acts, a)
			}
		}
	}
	next, from := s.take(acts, at), s.present()
	s.Run.close()
	next.Terminal, s.Run = s.Run.Terminal, next
	if i := slices.IndexFunc(s.left, func(t *Try) bool { return t.covers(from) }); i >= 0 {
		from = s.left[i]
	} else {
		s.left = append(s.left, from)
	}
	s.Current = &Try{From: from}
	same := func(t *Try) bool { return t.End == at && slices.Equal(t.Acts, acts) }
	if i := slices.IndexFunc(s.left, same); i >= 0 {
		s.Current = s.left[i]
		s.left = slices.Delete(s.left, i, i+1)
	}
}

// Undo rewinds to just before the last command or the last write by a real client, and returns its description, or ""
// if there is nothing to undo.
func (s *Session) Undo() (command string) {
	changes := s.Clients().Changes
	for n, a := range slices.Backward(s.Acts) {
		command = a.String()
		if i := slices.IndexFunc(changes, func(c gateway.Change) bool { return c.Request == a.Client }); i >= 0 {
			command = changes[i].Says
		} else if a.Client != nil || a.Run == ctrlC || // skip Ctrl-C and undo the command that it interrupted
			s.Drill != nil && a.Run == "hint" { // a hint that has been shown cannot be undone
			continue
		}
		undone := append(s.undone, &Try{Acts: s.Acts, End: s.Now()})
		s.Open(&Try{Acts: s.Acts[:n], End: a.At})
		s.undone = undone
		return command
	}
	return ""
}

// Redo reverts the last Undo. It returns false if there has been no Undo since the last command.
func (s *Session) Redo() bool {
	undone := s.undone
	if len(undone) == 0 {
		return false
	}
	s.Open(undone[len(undone)-1])
	s.undone = undone[:len(undone)-1]
	return true
}

// Compare describes the differences between another branch and the current one, up to the end of the longer of the two.
func (s *Session) Compare(other *Try, width int) string {
	var runs [2]story.Run
	for i, t := range []*Try{other, s.present()} {
		seen := t.Seen
		if end := max(other.End, s.Current.End); t.End < end {
			longer := s.play(nil, t.Acts, end)
			defer longer.close()
			seen = longer.Report()
		}
		runs[i] = *seen
		runs[i].Source = []string{"the other try:  ", "this try:  "}[i] + t.String()
	}
	var out bytes.Buffer
	story.CompareText(&out, story.Compare(&runs[0], &runs[1]), story.Style{Width: width})
	return out.String()
}
