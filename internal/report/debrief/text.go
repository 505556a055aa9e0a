package debrief

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// WriteText writes the whole debrief for a terminal, without its Verdict.
func (d *Debrief) WriteText(w io.Writer, style story.Style) {
	d.WriteIncidentReport(w, style)
	d.WriteGrade(w, style)
}

// WriteIncidentReport writes what was wrong and what happened. Each section begins with an empty line.
func (d *Debrief) WriteIncidentReport(w io.Writer, style story.Style) {
	t := textWriter{w, style}
	for i, cause := range d.Causes {
		t.writeHeading(d.causeHeading(i))
		t.writeCause(cause)
	}
	if len(d.Setup) > 0 {
		t.writeHeading("What happened before the drill began")
	}
	for _, step := range d.Setup {
		t.writeParagraph("  ", story.TonePlain, step.Name)
		t.writeScript("    ", step.Run)
	}
	t.writeHeading("What you did, and what changed")
	t.writeTimeline(d.Timeline)
	t.writeParagraph("  ", story.TonePlain, d.examinationSummary())
	if len(d.Users) > 0 {
		t.writeHeading("What users lost before the cluster was examined")
	}
	for _, impact := range d.Users {
		t.writeParagraph("  ", story.TonePlain, impact.Probe+": "+impact.Summary)
	}
	if len(d.Examination) > 0 {
		t.writeHeading("What happened afterwards, on a new clock")
		t.writeTimeline(d.Examination)
	}
	if d.Repair != nil {
		t.writeHeading("One solution: " + d.Repair.Name)
		t.writeScript("  ", d.Repair.Run)
	}
	if d.Lesson != "" {
		t.writeHeading("What to remember")
		t.writeMarkdown(d.Lesson)
	}
}

// WriteGrade writes the result of each grading criterion, and notices about unmodeled behavior that may make the grade wrong.
func (d *Debrief) WriteGrade(w io.Writer, style story.Style) {
	t := textWriter{w, style}
	t.writeHeading("Your grade")
	checks := d.checks()
	pointsWidth := 0
	for _, c := range checks {
		pointsWidth = max(pointsWidth, len(c.Points))
	}
	for _, c := range checks {
		prefix := "  " + t.passFailMark(c.Held) + " " + layout.Pad(c.Points, pointsWidth) + "  "
		t.writeParagraph(prefix, story.TonePlain, c.Name)
		t.writeParagraph(layout.Pad("", layout.Width(prefix)), story.ToneDetail, c.Why)
	}
	for _, remark := range d.gradeRemarks() {
		t.writeParagraph("  ", story.TonePlain, remark)
	}
	notices := d.notices()
	if len(notices) > 0 {
		t.writeHeading("Not modelled, so this grade needs a review")
	}
	for _, notice := range notices {
		t.writeParagraph("  "+style.Colorize(story.ToneFailure, "!")+" ", story.TonePlain, notice)
	}
}

// textWriter writes the elements of a debrief.
type textWriter struct {
	out   io.Writer
	style story.Style
}

// remainingWidth returns the number of columns available for text after prefix.
func (t textWriter) remainingWidth(prefix string) int {
	const narrowest = 24
	return max(t.style.Width-layout.Width(prefix), narrowest)
}

// writeLines writes the first line after a prefix, and the others below it.
func (t textWriter) writeLines(prefix string, lines []string) {
	fmt.Fprintln(t.out, strings.Join(layout.WithPrefix(prefix, lines), "\n"))
}

// writeParagraph writes wrapped text after a prefix, or nothing if there is no text.
func (t textWriter) writeParagraph(prefix string, tone story.TextTone, text string) {
	if text != "" {
		t.writeLines(prefix, layout.WrapProse(t.style.Colorize(tone, text), t.remainingWidth(prefix)))
	}
}

func (t textWriter) writeHeading(text string) {
	fmt.Fprintln(t.out)
	t.writeParagraph("", story.ToneStrong, text)
}

func (t textWriter) writeMarkdown(text string) {
	var block strings.Builder
	story.WriteMarkdown(&block, t.style, text)
	fmt.Fprint(t.out, strings.TrimSuffix(block.String(), "\n")) // Drop the trailing blank line; the next section starts with its own.
}

func (t textWriter) writeScript(indent, script string) {
	t.writeLines(indent, layout.FormatShellCommand(script, t.remainingWidth(indent)))
}

func (t textWriter) passFailMark(isGood bool) string {
	if isGood {
		return t.style.Colorize(story.ToneRecovery, "✓")
	}
	return t.style.Colorize(story.ToneFailure, "✗")
}

func (t textWriter) writeCause(c Cause) {
	t.writeMarkdown(c.Explanation)
	if len(c.Evidence) == 0 {
		return
	}
	fmt.Fprintln(t.out)
	t.writeParagraph("  ", story.TonePlain, c.evidenceCaption())
	for _, e := range c.Evidence {
		t.writeScript("  ", e.Command)
		for _, line := range e.Output {
			t.writeOutputLine(line)
		}
		t.writeParagraph("    "+t.passFailMark(true)+" ", story.TonePlain, e.remark())
	}
}

func (t textWriter) writeOutputLine(line OutputLine) {
	prefix, tone := "    ", story.ToneDetail
	if line.Deciding {
		prefix, tone = "  > ", story.ToneAction
	}
	parts := wrapOutput(line.display(), t.remainingWidth(prefix))
	for i, part := range parts {
		parts[i] = t.style.Colorize(tone, part)
	}
	t.writeLines(prefix, parts)
}

var columnGapPattern = regexp.MustCompile(`(\S) {2,}`)

// wrapOutput wraps a line of output. If the line is too wide, the gaps between its columns are first reduced to two spaces.
func wrapOutput(line string, width int) []string {
	if layout.Width(line) <= width {
		return []string{line}
	}
	parts := layout.WrapWithHangingIndent(columnGapPattern.ReplaceAllString(line, "${1}"+layout.NBSP+" "), width)
	for i, part := range parts {
		parts[i] = strings.TrimRight(strings.ReplaceAll(part, layout.NBSP, " "), " ")
	}
	return parts
}

// display returns the line's text or, for omitted lines, a placeholder such as "... 5 lines".
func (l OutputLine) display() string {
	if l.Omitted > 0 {
		return "... " + story.FormatCountWithNoun(l.Omitted, "line")
	}
	return l.Text
}

func (t textWriter) writeTimeline(entries []Entry) {
	timeWidth := 0
	for _, e := range entries {
		timeWidth = max(timeWidth, len(formatClock(e.T)))
	}
	for _, e := range entries {
		when := fmt.Sprintf("  %*s  ", timeWidth, formatClock(e.T))
		switch e.Kind {
		case KindCommand:
			t.writeParagraph(when+"$ ", story.ToneStrong, e.display())
		case KindEnd:
			t.writeParagraph(when, story.ToneStrong, e.Text)
		case KindStep:
			t.writeParagraph(when+"▶ ", story.ToneStrong, e.display())
		case KindFailure:
			t.writeChange(when, story.ToneFailure, e)
		case KindRecovery:
			t.writeChange(when, story.ToneRecovery, e)
		default:
			t.writeChange(when, story.ToneDetail, e)
		}
	}
}

func (t textWriter) writeChange(when string, tone story.TextTone, e Entry) {
	text := e.Text
	if e.Subject != "" {
		text = e.Subject + layout.NBSP + " " + text // Use a non-breaking space, because wrapping would collapse two ordinary spaces into one.
	}
	t.writeParagraph(when+"    ", tone, text)
}

// display returns the entry's text, with the exit status of a command that failed.
func (e Entry) display() string {
	if e.ExitCode != 0 {
		return fmt.Sprintf("%s  # exit status %d", e.Text, e.ExitCode)
	}
	return e.Text
}
