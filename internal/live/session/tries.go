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

// Try is a course of events that was played: what the user did, and how it went. Every try is kept.
type Try struct {
	Name string        // given by the user; "": none
	From *Try          // the try that it branched off; nil: the first one
	Acts []Act         // those before it branched off are the same as in From
	End  time.Duration // how far it was played
	Seen *story.Run    // how it went
}

// String names a try by what the user did.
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

// covers reports whether another try is only an earlier part of this one.
func (t *Try) covers(other *Try) bool {
	n := len(other.Acts)
	return n <= len(t.Acts) && slices.Equal(other.Acts, t.Acts[:n]) && other.End <= t.End &&
		(n == len(t.Acts) || other.End <= t.Acts[n].At)
}

// Tries returns all tries, in the order in which they were left. The current one is the last.
func (s *Session) Tries() []*Try { return append(slices.Clip(s.left), s.present()) }

// Other returns the try that was left last; nil: there is only the current one.
func (s *Session) Other() *Try {
	if len(s.left) == 0 {
		return nil
	}
	return s.left[len(s.left)-1]
}

// present brings the current try up to date.
func (s *Session) present() *Try {
	s.Current.Acts, s.Current.End, s.Current.Seen = s.Acts, s.Now(), s.Run.Report()
	return s.Current
}

// Back goes back to a time, with what was typed before it. What came after it stays in the try that is left.
func (s *Session) Back(to time.Duration) { s.Open(&Try{Acts: s.Acts, End: to}) }

// Open replaces the present by the end of a try. In a drill, all hints that were asked for later stay: they are known
// now, and count.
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

// Undo goes back to before the latest command, or the latest change by a real client, and returns it; "": none.
func (s *Session) Undo() (command string) {
	changes := s.Clients().Changes
	for n, a := range slices.Backward(s.Acts) {
		command = a.String()
		if i := slices.IndexFunc(changes, func(c gateway.Change) bool { return c.Request == a.Client }); i >= 0 {
			command = changes[i].Says
		} else if a.Client != nil || a.Run == ctrlC || // the command that it ended is undone
			s.Drill != nil && a.Run == "hint" { // it is known now
			continue
		}
		undone := append(s.undone, &Try{Acts: s.Acts, End: s.Now()})
		s.Open(&Try{Acts: s.Acts[:n], End: a.At})
		s.undone = undone
		return command
	}
	return ""
}

// Redo returns to before the latest Undo, and reports whether there was one since the last command.
func (s *Session) Redo() bool {
	undone := s.undone
	if len(undone) == 0 {
		return false
	}
	s.Open(undone[len(undone)-1])
	s.undone = undone[:len(undone)-1]
	return true
}

// Compare describes the differences between another try and the current one, up to the end of the longer one.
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
