package cockpit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/sim/hardware"
)

// buildHeadline sets the status sentence: what is wrong, who is affected, and until when.
func (f *clusterFrame) buildHeadline() {
	f.unhealthy = len(f.faultEffects)+len(f.faults) > 0
	cordoned := slices.DeleteFunc(f.machineNamesInState(story.CordonChange, story.NodeCordoned), func(name string) bool {
		return f.state(story.NodeChange, name) == story.NodeDeleted
	})
	switch {
	case len(f.faultEffects) > 0:
		f.headlineVariants, f.headlineObject = f.describeFaultEffects(), f.faultEffects[0].Object
		if causes := f.faultEffects[0].Causes; len(causes) > 0 {
			f.narrowHeadline = narrowFaultHeadline(causes[0])
		}
	case len(f.faults) > 0:
		t := f.faults[0] // a fault with no visible effect yet
		f.headlineVariants = []string{toSentence(t.Text()), toSentence(t.ShortDescription)}
		f.narrowHeadline = narrowFaultHeadline(t)
		if i := slices.IndexFunc(f.upcomingEvents, func(c story.ForecastEntry) bool {
			return c.T < timeStillOngoing && slices.Contains(t.FaultyMachines, baseName(c.Object))
		}); i >= 0 {
			first := f.headlineVariants[0] + " At " + formatClock(f.upcomingEvents[i].T) + " " + f.upcomingEvents[i].What + "."
			f.headlineVariants = append([]string{first}, f.headlineVariants...)
		}
	case len(cordoned) > 0:
		sentence := story.NamesOrCount(cordoned) +
			story.InflectForCount(len(cordoned), " {is cordoned: it gets|are cordoned: they get} no new pods.")
		f.headlineVariants = []string{sentence + " kubectl uncordon " + strings.Join(cordoned, " ") + " reverts that.", sentence}
	default:
		verdict := "All is well."
		if f.probeAwaitsFirstResponse || f.requestsAreDelayed {
			verdict = "No failure so far."
		}
		f.headlineVariants = []string{verdict + " Select a machine and press b to break it; u undoes it.",
			verdict + " b breaks the selected row, u undoes it.", verdict}
	}
	if !f.drill.HidesRootCauses() {
		return
	}
	f.upcomingEvents = f.upcomingEvents[:min(len(f.upcomingEvents), 1)]
	f.headlineVariants = f.headlineVariants[len(f.headlineVariants)-1:]
	if !f.unhealthy {
		f.headlineVariants = []string{"No failure is visible. See the task for what to do.", "No failure is visible."}
	}
}

// describeFaultEffects returns headline variants, longest first, that name the faults behind the worst effect and their
// consequences.
func (f *clusterFrame) describeFaultEffects() (forms []string) {
	worst := f.faultEffects[0]
	brief := []string{worst.Text(), worst.What, cmp.Or(worst.ShortDescription, worst.What)}
	if len(worst.Causes) == 0 {
		return f.noteAppsUnaffected([]string{toSentence(worst.TextWithReason()), toSentence(brief[0]), toSentence(brief[2])})
	}
	causes := story.GroupFaults(worst.Causes)
	isOtherFault := func(t *story.Problem) bool {
		return !slices.ContainsFunc(causes, func(cause *story.Problem) bool { return cause.Fault.Equal(t.Fault) })
	}
	var effects []*story.Problem
	for _, t := range f.faultEffects {
		if len(t.Causes) > 0 && !slices.ContainsFunc(t.Causes, isOtherFault) {
			effects = append(effects, t)
		}
	}
	const most = 3
	for n := min(len(effects), most); n > 0; n-- {
		forms = append(forms, describeCausesAndEffects(effects[:n]))
	}
	var briefly []string
	for _, t := range causes {
		briefly = append(briefly, t.ShortDescription)
	}
	first := causes[0]
	if len(causes) == 1 && first.Fault.Kind == hardware.FaultEtcdFailing && first.Fault.Message != "" {
		// The reason for etcd's failure is more useful than one of its effects.
		forms = append(forms, toSentence(first.What))
	}
	for _, effect := range brief {
		forms = append(forms, toSentence(strings.Join(briefly, ", and ")+": "+effect))
	}
	if len(causes) > 1 { // naming only one of several causes would mislead
		forms = append(forms, toSentence(worst.TextWithReason()), toSentence(brief[0]), toSentence(brief[2]))
	}
	return f.noteAppsUnaffected(append(forms, toSentence(first.ShortDescription)))
}

// describeCausesAndEffects returns a sentence that names the faults behind the given effects, and then the effects.
func describeCausesAndEffects(effects []*story.Problem) string {
	var causes []*story.Problem
	var causeTexts, effectTexts []string
	for _, t := range effects {
		causes = append(causes, t.Causes...)
		effectTexts = append(effectTexts, t.Text())
	}
	for _, t := range story.GroupFaults(causes) {
		causeTexts = append(causeTexts, t.Text())
	}
	return toSentence(strings.Join(causeTexts, ", and ") + ": " + strings.Join(effectTexts, ", "))
}

// noteAppsUnaffected adds a variant that says that applications keep running, if only the control plane is down.
func (f *clusterFrame) noteAppsUnaffected(forms []string) []string {
	missed := func(t *story.Problem) bool {
		return t.Severity == story.SeverityUserImpact || t.Severity == story.SeverityWorkloadImpact
	}
	if f.faultEffects[0].Severity != story.SeverityAPIDown || len(f.pods) == 0 || slices.ContainsFunc(f.faultEffects, missed) {
		return forms
	}
	return append([]string{forms[0] + " Applications keep running."}, forms...)
}

// narrowFaultHeadline returns a headline for a fault whose short description may not fit a narrow screen, or "" for
// other faults.
func narrowFaultHeadline(t *story.Problem) string {
	if t.Fault.Kind != hardware.FaultPartitioned {
		return ""
	}
	return "The network is partitioned."
}

// toSentence capitalizes text, unless it starts with a name, and appends a period.
func toSentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if slices.Contains([]string{"the", "an", "all", "no", "new", "failed", "requests"}, word) {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text + "."
}

// addAdvice adds the suggested repair to the headline.
func (f *clusterFrame) addAdvice(a *session.RepairAdvice) {
	if a == nil || !f.unhealthy || f.drill.HidesRootCauses() {
		return
	}
	what := cmp.Or(a.PartialRecovery, "all is well") + " in " + formatInterval(a.After)
	if a.After.Round(100*time.Millisecond) < time.Second { // The time would be shown as 0:00.
		what = "all is well immediately"
		if a.PartialRecovery != "" { // what a.PartialRecovery describes is already healthy, so use generic wording
			what = "a partial fix"
		}
	}
	var with []string
	// skip the shortest variant, which does not say who is affected
	for _, form := range f.headlineVariants[:max(len(f.headlineVariants)-1, 1)] {
		press := form + " Press a: " + cmp.Or(a.Summary, a.Command)
		with = append(with, press+" ("+what+").", press+".")
	}
	f.headlineVariants = append(with, f.headlineVariants...)
}

const timeNever, timeStillOngoing = story.NeverTime, story.NeverTime - 1

// buildUpcomingEvents lists the upcoming events in the simulated future, and the problems that remain at its end.
func (f *clusterFrame) buildUpcomingEvents() {
	f.upcomingEvents = story.Forecast(f.runIncludingFuture, f.viewTime)
	timeAhead := f.runIncludingFuture.Duration - f.viewTime
	if timeAhead < session.MinForecastLookahead {
		return
	}
	steps := slices.ContainsFunc(f.upcomingEvents, func(c story.ForecastEntry) bool { return c.Act })
	result := f.runIncludingFuture.Result
	mayReturn := result != nil && result.LastFaultEnd > f.runIncludingFuture.Duration // a reboot or pause ends after the forecast
	now := slices.Concat(f.faultEffects, f.faults)
	off := func(t *story.Problem) bool { return t.Fault.Kind == hardware.FaultPoweredOff }
	effects, faults := story.Diagnose(f.runIncludingFuture, f.runIncludingFuture, !f.drill.HidesRootCauses())
	for _, t := range append(effects, faults...) {
		why := "unresolved after " + story.FormatDuration(timeAhead.Truncate(time.Minute))
		if !steps && !mayReturn && (off(t) || slices.ContainsFunc(t.Causes, off)) {
			why = "until you fix it"
		}
		// a problem that starts later already has its own forecast entry
		if slices.ContainsFunc(now, t.Continues) {
			f.upcomingEvents = append(f.upcomingEvents, story.ForecastEntry{T: timeStillOngoing, What: t.TextWithReason(), Setting: why, Severity: t.Severity})
		}
	}
}

// timelineEntry is a block of lines with a time label.
type timelineEntry struct {
	when  string
	lines []story.Line
}

// layoutTimelineEntries lays out entries within room lines. Each entry gets one line, and the remaining lines go to the last
// entries.
func (f *clusterFrame) layoutTimelineEntries(events []timelineEntry, width, room int) []screenLine {
	formatted := make([][]screenLine, len(events))
	free := room - len(events)
	indent := 0
	for _, e := range events {
		indent = max(indent, layout.Width(e.when)+2)
	}
	for i, e := range slices.Backward(events) {
		var all []screenLine
		for _, l := range e.lines {
			for _, part := range layout.Wrap(f.shortenNames(l.Text), max(width-indent, 20)) {
				text := truncateToWidth(layout.Pad(e.when, indent)+part, width)
				all, e.when = append(all, screenLine{style: l.Tone, text: text, isContinuation: len(all) > 0}), ""
			}
		}
		extra := min(len(all)-1, free)
		formatted[i], free = all[:1+extra], free-extra
		if len(all) > 1+extra {
			all[extra].text = truncateToWidth(all[extra].text+" …", width)
		}
	}
	return slices.Concat(formatted...)
}

// timelineLines lays out the end of the timeline within room lines.
func (f *clusterFrame) timelineLines(width, room int) []screenLine {
	events := []timelineEntry{{when: formatClock(0)}}
	for _, text := range f.initialState {
		events[0].lines = append(events[0].lines, story.Line{Text: text})
	}
	for _, s := range f.timelineEntries {
		lines := slices.Clone(s.Lines)
		if s.Step != nil {
			command := strings.TrimSpace(s.Step.Command)
			text := "$ " + cmp.Or(story.FirstLine(command), s.Step.Name)
			// show the step's name instead of a multi-line script
			if name := s.Step.Headline(); strings.Contains(command, "\n") && name != "" {
				text = name
			}
			lines = slices.Insert(lines, 0, story.Line{Tone: styleAction, Text: text})
		} else if s.Who != "" && len(lines) > 0 {
			lines[0].Text = layout.WithNonBreakingSpaces(s.Who+"  ") + lines[0].Text
		}
		events = append(events, timelineEntry{formatClock(s.T), lines})
	}
	events = slices.DeleteFunc(events, func(e timelineEntry) bool { return len(e.lines) == 0 })
	return f.layoutTimelineEntries(events[max(len(events)-room, 0):], width, room)
}

func (f *clusterFrame) upcomingEventLines(width, room int) []screenLine {
	var next []timelineEntry
	for _, i := range layout.LowestRankedIndexes(room, len(f.upcomingEvents), func(i int) int {
		if i == 0 { // always keep the first entry
			return -1
		}
		return int(f.upcomingEvents[i].Severity)
	}) {
		n := &f.upcomingEvents[i]
		var when string
		switch n.T {
		case f.viewTime:
			when = "now"
		case timeStillOngoing:
			when = "ongoing"
		case timeNever:
			when = "never"
		}
		why := n.Setting
		if n.Value > 0 {
			why += " " + story.FormatDuration(n.Value)
		}
		text := n.What
		if why != "" {
			text += " " + layout.WithNonBreakingSpaces("("+why+")")
		}
		// pad the label so that the descriptions line up
		when = layout.Pad(cmp.Or(when, "in "+formatInterval(n.T-f.viewTime)), len("in 0:00"))
		next = append(next, timelineEntry{when, []story.Line{{Text: text, Tone: styleForHealth(n.T >= timeStillOngoing)}}})
	}
	return f.layoutTimelineEntries(next, width, room)
}

// unlimitedLength is larger than the length of any list or text.
const unlimitedLength = 1 << 20
