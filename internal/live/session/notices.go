package session

import (
	"bytes"
	"slices"
	"strings"

	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
)

// noticePrefix begins the line that shows a notice at a prompt.
const noticePrefix = "ksim: not modelled: "

// Notices returns the warnings so far about input that ksim does not model. Until a drill is graded, it omits those from the drill's setup,
// which could give away the root cause.
func (r *InteractiveRun) Notices() []runner.Notice {
	all := r.run.Notices(r.start)
	if r.Drill.HidesRootCauses() {
		return all[r.Drill.setupNoticeCount:]
	}
	return all
}

// TakeNotices returns the lines queued by AddMessage, and a line for each new notice about an input that ksim does not model. Each notice
// is returned only once per session, even after an undo. It is cheap enough to be called after every event.
func (s *Session) TakeNotices() []string {
	lines := s.TakeMessages()
	count := len(s.run.Kernel.Notices())
	if count == s.takenNoticeCount {
		return lines
	}
	s.takenNoticeCount = count
	all := s.Notices()
	decided := all[:len(all)-len(s.run.Kernel.PendingNotices())]
	return append(lines, s.takeUnshown(decided)...)
}

// TakeFinalNotices returns the queued messages and the notices about unmodeled input that have not been shown yet. It is called when the
// session ends, so unlike TakeNotices it includes pending notices, which a command could otherwise still withdraw.
func (s *Session) TakeFinalNotices() []string {
	return append(s.TakeMessages(), s.takeUnshown(s.Notices())...)
}

func (s *Session) takeUnshown(notices []runner.Notice) (lines []string) {
	if s.shownNotices == nil {
		s.shownNotices = map[string]bool{}
	}
	for _, n := range notices {
		if !s.shownNotices[n.What] && !s.noticesPrintedAsErrors[n.What] {
			s.shownNotices[n.What] = true
			lines = append(lines, printable.EscapeLine(noticePrefix+n.String()))
		}
	}
	return lines
}

// isWarningDuplicateOfNotice reports whether a line of kubectl output is a warning that duplicates a notice. The prompt shows only the
// notice.
func (r *InteractiveRun) isWarningDuplicateOfNotice(line string) bool {
	warning, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "Warning: ")
	return ok && slices.ContainsFunc(r.Notices(), func(n runner.Notice) bool { return n.What == warning })
}

// markPrintedRefusals records the notices whose RefusalError appears in a typed command's output. The user has already seen those errors,
// so the prompt does not repeat them as notices.
func (r *InteractiveRun) markPrintedRefusals(output []byte) {
	for _, n := range r.run.Kernel.Notices() {
		if n.RefusalError != "" && bytes.Contains(output, []byte(n.RefusalError)) {
			if r.noticesPrintedAsErrors == nil {
				r.noticesPrintedAsErrors = map[string]bool{}
			}
			r.noticesPrintedAsErrors[n.What] = true
		}
	}
}
