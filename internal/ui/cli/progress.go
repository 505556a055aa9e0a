package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"ksim/internal/report/printable"
)

// eraseLine moves the cursor to the start of its line, and erases the line.
const eraseLine = "\r\x1b[K"

// canRedraw reports whether standard error is a terminal that understands eraseLine.
func (s *Streams) canRedraw() bool {
	return s.ErrIsTerminal && (s.Getenv == nil || s.Getenv("TERM") != "dumb")
}

// EraseProgress erases the progress line, even if a child process has drawn it.
func (s *Streams) EraseProgress() {
	if s.canRedraw() {
		fmt.Fprint(RawWriter(s.Err, false), eraseLine) // unsanitized, so that the control sequence passes through
	}
}

// ShowProgress shows a progress line, updated every second, if standard error is a terminal. line is called from another
// goroutine. stop ends the updates and erases the line.
func (s *Streams) ShowProgress(line func() string) (stop func()) {
	if s.progress == nil {
		return func() {}
	}
	outer := s.progress.Swap(&line)
	if !s.canRedraw() || outer != nil { // A nested call needs no goroutine of its own: the outer ShowProgress call draws the new text.
		return func() { s.progress.Store(outer) }
	}
	began := time.Now()
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		drawn := false
		for tick := time.Tick(time.Second); ; {
			select {
			case <-end:
				if drawn {
					s.EraseProgress()
				}
				return
			case <-tick:
				drawn = true
				s.drawProgress(time.Since(began))
			}
		}
	}()
	return func() {
		close(end)
		<-ended
		s.progress.Store(nil)
	}
}

// describeProgress returns the text of the progress line, even if there is no terminal, or "" if no work is in progress.
func (s *Streams) describeProgress() string {
	if s.progress == nil {
		return ""
	}
	if describe := s.progress.Load(); describe != nil {
		return (*describe)()
	}
	return ""
}

// drawProgress replaces the progress line.
func (s *Streams) drawProgress(elapsed time.Duration) {
	text := fmt.Sprintf("[%s] %s", elapsed.Round(time.Second), printable.EscapeLine(s.describeProgress()))
	if s.errWidth > 0 { // A line that wraps cannot be redrawn.
		text = runewidth.Truncate(text, s.errWidth-1, "...")
	}
	fmt.Fprint(RawWriter(s.Err, false), eraseLine+text)
}

// ShowLoading shows a progress line while the named scenarios or files are read. stop erases the line.
func (s *Streams) ShowLoading(words []string) (stop func()) {
	// A progress line would overwrite the input that the user is typing.
	if s.InIsTerminal && (slices.Contains(words, "-") || slices.Contains(words, "/dev/stdin")) {
		return func() {}
	}
	return s.ShowProgress(func() string { return "loading " + strings.Join(words, ", ") })
}

// describeTimeLeft returns a text such as ", about 2m10s left" for work of which the given fraction took the given time. It
// returns "" if it is too early to tell.
func describeTimeLeft(fraction float64, elapsed time.Duration) string {
	// A heuristic: an estimate based on less than three seconds or 1% of the work is unreliable.
	if elapsed < 3*time.Second || fraction < 0.01 || fraction >= 1 {
		return ""
	}
	left := time.Duration(float64(elapsed) * (1 - fraction) / fraction)
	precision := time.Second
	if left > time.Minute {
		precision = 10 * time.Second
	}
	return fmt.Sprintf(", about %s left", max(left.Round(precision), time.Second))
}
