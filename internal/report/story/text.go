package story

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// WriteText writes the full text report of a run.
func WriteText(w io.Writer, run *RunRecord, style Style) {
	scenes := BuildTimeline(run)
	t := NewTimelineWriter(w, scenes, style)
	t.WriteHeader(run)
	t.Write(scenes)
	writeLargeFailure(w, DescribeLargeFailure(run), style)
	style.render(w, "run", run)
	for _, h := range FollowUpHints(run) {
		h.Write(w, 18, style.Width)
	}
}

// WriteDrillTask writes the header and task that a learner sees at the start of a drill.
func WriteDrillTask(w io.Writer, run *RunRecord, task string, style Style) {
	style.render(w, "head", run)
	fmt.Fprintln(w)
	WriteMarkdown(w, style, task)
}

// TimelineWriter writes a run's timeline, at once or incrementally, in three columns: time, subject and description.
type TimelineWriter struct {
	Style
	out                     io.Writer
	timeWidth, subjectWidth int // widths of the time and subject columns
	previousEntry           TimelineEntry
	lastStepFitOneLine      bool // the previous step fit on one line
}

// NewTimelineWriter returns a writer whose columns are wide enough for the given timeline entries.
func NewTimelineWriter(w io.Writer, scenes []TimelineEntry, style Style) *TimelineWriter {
	t := &TimelineWriter{Style: style, out: w, timeWidth: 4, subjectWidth: 8, previousEntry: TimelineEntry{Act: true}}
	const widest = 18 // A heuristic: a longer name does not widen the column and only affects its own line.
	for _, s := range scenes {
		t.timeWidth = max(t.timeWidth, len(FormatClock(s.T)))
		if n := utf8.RuneCountInString(s.Who); n <= widest {
			t.subjectWidth = max(t.subjectWidth, n)
		}
	}
	return t
}

// WriteHeader writes the run's title and the initial state of the cluster.
func (t *TimelineWriter) WriteHeader(run *RunRecord) {
	t.render(t.out, "head", run)
	if run.Duration > 0 {
		fmt.Fprintln(t.out)
	}
	when, who := FormatClock(0), "ready"
	for _, line := range DescribeInitialState(run) {
		t.writeRow(TonePlain, when, who, line)
		when, who = "", ""
	}
}

// Write writes the next timeline entries.
func (t *TimelineWriter) Write(scenes []TimelineEntry) {
	for s := range elementPointers(scenes) {
		before := &t.previousEntry
		sameTime := FormatClock(s.T) == FormatClock(before.T)
		// Steps are set off by blank lines; consecutive one-line steps at the same time are kept together.
		if (s.Act || before.Act) && !(s.Act && before.Act && t.lastStepFitOneLine && sameTime) {
			fmt.Fprintln(t.out)
		}
		when, who := FormatClock(s.T), s.Who
		if !before.Act && s.Who == before.Who && sameTime { // continue under the previous entry's time and subject
			when, who = "", ""
		}
		if s.Act {
			t.writeAction(s)
		} else {
			for _, line := range s.Lines {
				t.writeRow(line.Tone, when, who, line.Text)
				when, who = "", ""
			}
		}
		t.previousEntry = *s
	}
}

// WriteMarkdown writes the scenario author's Markdown as indented plain text.
func WriteMarkdown(w io.Writer, style Style, text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	for _, block := range layout.ParseMarkdown(text) {
		switch block.Kind {
		case "gap":
			fmt.Fprintln(w)
		case "heading":
			fmt.Fprintln(w, "  "+style.Colorize(ToneStrong, block.Text))
		case "code":
			fmt.Fprintln(w, "    "+style.Colorize(ToneDetail, block.Text))
		default:
			mark := "  " + block.ListMarker
			lines := layout.WrapProse(block.Text, max(style.Width-len(mark), 24))
			fmt.Fprintln(w, strings.Join(layout.WithPrefix(mark, lines), "\n"))
		}
	}
	fmt.Fprintln(w)
}

// describeSimulationSpeed says how much virtual time a run covered and how fast it ran.
func describeSimulationSpeed(run *RunRecord) string {
	if run.Duration == 0 {
		return "the scenario could not start"
	}
	text := fmt.Sprintf("simulated %s in %.2f s", FormatDuration(run.Duration), run.Wall.Seconds())
	if run.Wall > 0 && run.Wall <= run.Duration { // Omit the speedup for a run slower than real time, where it would round down to 0x.
		text += fmt.Sprintf(", %sx real time", formatThousands(roundDownToTwoDigits(int(run.Duration/run.Wall))))
	}
	return text
}

// describeOpenExpectations qualifies the verdict of a run that passed without deciding all its expectations, as after --until. It
// returns "" for any other run.
func describeOpenExpectations(run *RunRecord) string {
	open := filter(run.Expectations, func(e runner.ExpectationResult) bool { return e.Verdict == runner.VerdictUndecided })
	if !run.Passed || run.Unjudged || len(open) == 0 {
		return ""
	}
	return formatOpenExpectations(len(open), len(run.Expectations))
}

func formatOpenExpectations(open, total int) string {
	return fmt.Sprintf("only so far: %d of %s %s still open", open, FormatCountWithNoun(total, "expectation"),
		InflectForCount(open, "{is|are}"))
}

func (r *RunRecord) firstFailedExpectation() *runner.ExpectationResult {
	return findFirst(r.Expectations, func(e *runner.ExpectationResult) bool { return e.Verdict == runner.VerdictFail })
}

// listedExpectations holds the expectations that a text report lists, and the number of others that did not hold.
type listedExpectations struct {
	Listed  []runner.ExpectationResult
	Omitted int
}

// listExpectations returns all expectations if there are at most 25, and otherwise up to 25 of those that did not hold.
func (r *RunRecord) listExpectations() listedExpectations {
	const most = 25 // The maximum number of expectations to list. A heuristic: one screenful. Keep in sync with the number in the report template.
	if len(r.Expectations) <= most {
		return listedExpectations{Listed: r.Expectations}
	}
	open := filter(r.Expectations, func(e runner.ExpectationResult) bool { return e.Verdict != runner.VerdictPass })
	return listedExpectations{open[:min(len(open), most)], max(len(open)-most, 0)}
}

// roundDownToTwoDigits rounds n down to two significant digits: 8,123 becomes 8,100.
func roundDownToTwoDigits(n int) int {
	unit := 1
	for n/unit >= 100 {
		unit *= 10
	}
	return n / unit * unit
}

// Hint is a likely follow-up question and the command that answers it.
type Hint struct{ Question, Command string }

// Write writes the question, padded to column, with the command next to it, or below it if the line would be too wide.
func (h Hint) Write(w io.Writer, column, width int) {
	line := fmt.Sprintf("        %s %s", layout.Pad(h.Question, column), h.Command)
	if layout.Width(line) > width { // never wrap a command, so that it can be copied
		line = fmt.Sprintf("        %s\n        %s", h.Question, h.Command)
	}
	fmt.Fprintln(w, line)
}

// FollowUpHints suggests follow-up commands for a run.
func FollowUpHints(run *RunRecord) []Hint {
	seed := ""
	if run.Seed != 1 && !strings.Contains(run.Source, fmt.Sprintf("seed=%d", run.Seed)) {
		seed = fmt.Sprintf(" --seed %d", run.Seed)
	}
	hints := suggestWhyCommands(run, seed)
	if _, isIncident := scenario.IncidentSeed(run.Name); isIncident && run.Drill { // A drill takes an incident's seed only from its name.
		hints = append(hints, Hint{"now repair it:", "ksim drill " + run.Word()})
	} else if run.Drill {
		hints = append(hints, Hint{"now repair it:", "ksim drill " + run.Word() + seed})
	}
	if run.Suggestion != "" {
		hints = append(hints, Hint{"change a setting:", run.Suggestion + seed})
	}
	return hints
}

// whySuggestion says for which kind of event a report suggests a "ksim why" command.
type whySuggestion struct {
	question       string // the question printed before the suggested command
	reason         string // the event's Reason; "" matches any event that has a cause
	wordingVariant string // narrows reason to one case, as returned by eventWordingVariant; "" matches any
}

// whyCommandSuggestions lists the events for which a report suggests "ksim why", most informative first.
var whyCommandSuggestions = []whySuggestion{
	{question: "why was it evicted?", reason: "TaintManagerEviction"},
	{question: "why NotReady?", reason: "NodeNotReady"},
	{question: "why is it not evicted?", reason: "EvictionRefused"},
	{question: "why no etcd leader?", reason: "QuorumLost"},
	{question: "why Pending?", reason: "FailedScheduling"},
	{question: "why a new leader?", reason: "LeaderElection", wordingVariant: "Expired"},
	{question: "why did it stop?", reason: "LeaderElection", wordingVariant: "NotRenewed"},
	{question: "why did requests fail?", reason: "RequestsFail"},
	{question: "why Terminating?", reason: "TerminationDelayed"},
	{question: "why was it created?", reason: "SuccessfulCreate"},
	{question: "why did that happen?"},
}

// suggestWhyCommands suggests a "ksim why" command for the first workload that has failed its check, or else for a notable event.
func suggestWhyCommands(run *RunRecord, seed string) []Hint {
	if run.NeedsExtraManifests { // "ksim why" cannot reproduce a run that needs extra file arguments.
		return nil
	}
	for _, e := range run.Expectations {
		if e.Verdict == runner.VerdictFail && e.Workload != "" {
			return []Hint{{"what happened to it?", fmt.Sprintf("ksim why %s %s%s", run.Word(), e.Workload, seed)}}
		}
	}
	for _, ask := range whyCommandSuggestions {
		e := findFirst(run.Trace, func(e *sim.Event) bool {
			isFallback := ask.reason == "" && e.Cause != 0 && e.Reason != "Upgrading" && e.Reason != "MembershipChanged"
			return e.T >= run.Start && e.Level == sim.LevelSignificant && (isFallback || e.Reason == ask.reason) && e.How != howEvictionCanceled &&
				(ask.wordingVariant == "" || eventWordingVariant(e) == ask.wordingVariant) && !run.isHealthCheckEvent(e) &&
				!slices.Contains([]string{"", "scenario"}, objectKind(e.Object)) && !run.isAboutSystemPod(e) && !run.createsShortLivedPod(e)
		})
		if e == nil {
			continue
		}
		if e.Reason == "EvictionRefused" { // Prefer a pod that still blocks the drain.
			index := newRunIndex(run)
			if remaining := filter(slices.Collect(elementPointers(run.Trace)), index.isRefusalOfRemainingPod); len(remaining) > 0 {
				e = index.refusalOfBlockingPod(remaining)
			}
		}
		object := e.Object
		if e.Reason == "SuccessfulCreate" {
			object = cmp.Or(e.Related, object) // Ask about the created object. A CronJob's event does not name its Job, so fall back to the CronJob.
		}
		return []Hint{{ask.question, fmt.Sprintf("ksim why %s %s%s", run.scenarioArgForEvent(e, object), object, seed)}}
	}
	return nil
}

// createsShortLivedPod reports whether e is the creation of a pod that is deleted at once. "ksim why" would explain the deletion instead.
func (run *RunRecord) createsShortLivedPod(e *sim.Event) bool {
	return e.Reason == "SuccessfulCreate" && slices.ContainsFunc(run.Pods, func(p *PodLifecycle) bool {
		deletedAt := min(p.MarkedForDeletionAt, p.RemovedAt)
		return p.Name == e.Related && deletedAt >= e.T && deletedAt <= e.T.Add(time.Second)
	})
}

// scenarioArgForEvent returns the scenario argument of a "ksim why" command that explains event e. It appends the event's time if more
// happened to the object afterward, and the end of the run if the user has stopped it early.
func (run *RunRecord) scenarioArgForEvent(e *sim.Event, object string) string {
	const same = 3 * time.Second // A heuristic: events this close together belong to the same incident.
	// later matches subsequent events about the object. PodGone does not count, because "ksim why" traces it back to the eviction anyway.
	later := func(o sim.Event) bool {
		return o.Object == object && o.T.Sub(e.T) > same && o.Reason != "PodGone"
	}
	isDeleted := objectKind(object) == "node" && run.IndexStates().At(NodeChange, objectBaseName(object), neverHappenedTime).State == NodeDeleted
	// A later deletion or successful eviction is not a significant event and may be missing from run.Trace, so check the pod's lifecycle.
	if e.Reason == "EvictionRefused" || e.Reason == "SuccessfulCreate" {
		isDeleted = slices.ContainsFunc(run.Pods, func(p *PodLifecycle) bool { return p.Name == object && (!p.Exists() || p.IsTerminating()) })
	}
	isNameReused := slices.ContainsFunc(run.Pods, func(p *PodLifecycle) bool { return p.Name == object && p.CreatedAt.Sub(e.T) > time.Second })
	at := FormatClock(e.T.Sub(run.Start) + time.Second)
	switch {
	case run.Paused:
		return run.Word()
	case isDeleted || isNameReused || slices.ContainsFunc(run.Trace, later):
	case run.StoppedByUser: // More may happen to the object in the rest of the scenario.
		at = FormatClock(run.Duration)
		if run.Duration%time.Second != 0 {
			at = run.Duration.String()
		}
	default:
		return run.Word()
	}
	word := cmp.Or(run.SourceWithoutTime, run.Source, run.Name)
	settings := strings.Index(word+"?", "?")
	return printable.ShellQuote(word[:settings] + "@" + at + word[settings:])
}

// WriteEvents writes every trace event on its own line: time, machine and component, reason, object and message.
func WriteEvents(w io.Writer, run *RunRecord, style Style) {
	for e := range elementPointers(run.Trace) {
		t := e.T.Sub(run.Start)
		where := strings.Trim(e.Machine+"/"+e.Component, "/")
		line := fmt.Sprintf("%10s %6d <- %-6d %-34s %-22s %s", FormatClockMillis(t), e.Seq, e.Cause, where, e.Reason, e.Object)
		if e.Message != "" {
			line += "  " + e.Message
		}
		if e.Setting != "" {
			line += fmt.Sprintf("  [%s: %s since %d]", e.Setting, e.Wait.Round(time.Millisecond), e.Since)
		}
		tone := ToneDetail
		if e.Level >= sim.LevelSignificant {
			tone = textToneForEvent(e)
		}
		fmt.Fprintln(w, style.Colorize(tone, strings.TrimRight(line, " ")))
	}
}

// TextTone is the category of a line, which determines its color. The text must be clear without the color.
type TextTone uint8

// The available tones.
const (
	TonePlain    TextTone = iota
	ToneFailure           // something failed or was lost
	ToneRecovery          // something recovered
	ToneDetail            // an explanation: a cause, a setting, or what did not happen
	ToneAction            // a scenario step or user command
	ToneStrong            // titles and verdicts
)

// Style describes the output terminal and the level of detail.
type Style struct {
	Width      int // width in columns; at least 40 is assumed
	Color      bool
	FullOutput bool // do not shorten command output
}

// Colorize wraps text in the ANSI color of a tone. Lay out text before coloring it.
func (s Style) Colorize(tone TextTone, text string) string {
	codes := [...]string{TonePlain: "", ToneFailure: "31", ToneRecovery: "32", ToneDetail: "2", ToneAction: "1;33", ToneStrong: "1"}
	if !s.Color || codes[tone] == "" || text == "" {
		return text
	}
	return "\x1b[" + codes[tone] + "m" + text + "\x1b[0m"
}

// writeRow writes one timeline row; when and who may be empty. Long text wraps within the third column, which moves to
// its own line if it would be too narrow or the subject is long.
func (t *TimelineWriter) writeRow(tone TextTone, when, who, text string) {
	beside := tone
	if tone == ToneDetail { // dim only the explanation, not its subject
		beside = TonePlain
	}
	first := fmt.Sprintf("  %*s  %s  ", t.timeWidth, when, t.Colorize(beside, layout.Pad(who, t.subjectWidth)))
	third := 2 + t.timeWidth + 2 + t.subjectWidth + 2
	left, room := strings.Repeat(" ", third), t.Width-third
	if room < 32 {
		left, room = "    ", max(t.Width-4, 24)
	}
	if when+who == "" {
		first = left
	} else if len(left) < third || layout.Width(who) > t.subjectWidth {
		fmt.Fprintln(t.out, strings.TrimRight(first, " "))
		first = left
	}
	for _, line := range layout.Wrap(t.Colorize(tone, text), room) {
		fmt.Fprintln(t.out, first+line)
		first = left
	}
}

// writeAction writes a step or user command: its headline, the command next to it if both fit, and the command's output
// below.
func (t *TimelineWriter) writeAction(s *TimelineEntry) {
	const widest = 100 // The maximum width of a line with both headline and command. A heuristic: on wider lines it is hard to match the two.
	prefix := fmt.Sprintf("▶ %*s  ", t.timeWidth, FormatClock(s.T))
	room := max(t.Width-layout.Width(prefix), 24)
	typed := layout.FormatShellTranscript(s.Step.Command, s.Step.TerminalOutput, room, t.FullOutput)
	first := &typed[0]
	alone := strings.TrimPrefix(first.Command[0], "$ ")
	headline := s.Step.Headline()
	gap := min(room, widest-layout.Width(prefix)) - layout.Width(headline+alone)
	lines := layout.Wrap(t.Colorize(ToneAction, headline), room)
	switch single := len(typed) == 1 && len(first.Command) == 1; {
	case headline == "" && single:
		lines, first.Command = []string{t.Colorize(ToneAction, alone)}, nil
	case headline == "":
		lines, first.Command = []string{t.Colorize(ToneAction, first.Command[0])}, first.Command[1:]
	case single && gap >= 3:
		lines, first.Command = []string{t.Colorize(ToneAction, headline) + strings.Repeat(" ", gap) + alone}, nil
	}
	for _, command := range typed {
		lines = append(lines, command.Command...)
		for _, line := range command.Output {
			lines = append(lines, t.Colorize(ToneDetail, line))
		}
	}
	if hasLateOutput(s.Step) {
		lines = append(lines, t.Colorize(ToneDetail, "(this step ends at "+FormatClock(s.Step.EndedAt)+")"))
	}
	for _, line := range s.Lines {
		lines = append(lines, layout.Wrap(t.Colorize(line.Tone, line.Text), room)...)
	}
	fmt.Fprintln(t.out, strings.Join(layout.WithPrefix(t.Colorize(ToneAction, prefix), lines), "\n"))
	t.lastStepFitOneLine = len(lines) == 1
}

// hasLateOutput reports whether a step has printed something and ended long after it began, as a blocked drain does. All of its output is
// listed at its start, ahead of the events that it waited for.
func hasLateOutput(step *runner.StepResult) bool {
	const long = 30 * time.Second // A heuristic: the output of a step that runs this long counts as late.
	return step.Stdout+step.Stderr != "" && step.EndedAt-step.T >= long
}

// formatNotice returns a notice as one printable line.
func formatNotice(n runner.Notice) string { return printable.EscapeLine(n.String()) }

// firstWithStartWarnings returns the first run that has warnings about its initial state, such as missing pods, or nil if there is none.
func firstWithStartWarnings(runs []*RunRecord) *RunRecord {
	for _, run := range runs {
		if len(run.caveatsAtStart()) > 0 {
			return run
		}
	}
	return nil
}

// NoticesOf returns the notices about inputs that ksim does not model, from several runs, with one notice per input.
func NoticesOf(runs []*RunRecord) []runner.Notice {
	var lists [][]runner.Notice
	for _, run := range runs {
		lists = append(lists, run.Unmodeled)
	}
	return runner.MergeNotices(lists...)
}
