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

// writeHeadline sets the status sentence: what is wrong, who is affected, and until when.
func (f *frame) writeHeadline() {
	f.unhealthy = len(f.effects)+len(f.faults) > 0
	cordoned := slices.DeleteFunc(f.namesInState(story.CordonChange, story.NodeCordoned), func(name string) bool {
		return f.state(story.NodeChange, name) == story.NodeDeleted
	})
	switch {
	case len(f.effects) > 0:
		f.headline, f.headlineObject = f.describeEffects(), f.effects[0].Object
	case len(f.faults) > 0:
		t := f.faults[0] // a fault with no visible effect yet
		f.headline = []string{toSentence(t.Text()), toSentence(t.Brief)}
		if i := slices.IndexFunc(f.next, func(c story.ForecastEntry) bool {
			return c.T < ongoing && slices.Contains(t.Hosts, baseName(c.Object))
		}); i >= 0 {
			first := f.headline[0] + " At " + formatClock(f.next[i].T) + " " + f.next[i].What + "."
			f.headline = append([]string{first}, f.headline...)
		}
	case len(cordoned) > 0:
		said := story.NamesOrCount(cordoned) +
			story.Inflect(len(cordoned), " {is cordoned: it gets|are cordoned: they get} no new pods.")
		f.headline = []string{said + " kubectl uncordon " + strings.Join(cordoned, " ") + " ends that.", said}
	default:
		f.headline = []string{"All is well. Choose a machine and press b to break it; u takes it back.",
			"All is well. b breaks what is chosen, u takes it back.", "All is well."}
	}
	if !f.drill.HidesCauses() {
		return
	}
	f.next = f.next[:min(len(f.next), 1)]
	f.headline = f.headline[len(f.headline)-1:]
	if !f.unhealthy {
		f.headline = []string{"No failure is visible. The task says what to do.", "No failure is visible."}
	}
}

// describeEffects returns headline variants, longest first, that name the faults behind the worst effect and their
// consequences.
func (f *frame) describeEffects() (forms []string) {
	worst := f.effects[0]
	brief := []string{worst.Text(), worst.What, cmp.Or(worst.Brief, worst.What)}
	if len(worst.Causes) == 0 {
		return f.noteAppsUnaffected([]string{toSentence(worst.TextWithReason()), toSentence(brief[0]), toSentence(brief[2])})
	}
	var causes, briefly, effects []string
	for _, t := range worst.Causes {
		causes, briefly = append(causes, t.Text()), append(briefly, t.Brief)
	}
	other := func(cause *story.Problem) bool { return !slices.Contains(worst.Causes, cause) }
	for _, t := range f.effects {
		if len(t.Causes) > 0 && !slices.ContainsFunc(t.Causes, other) {
			effects = append(effects, t.Text())
		}
	}
	const most = 3
	for n := min(len(effects), most); n > 0; n-- {
		forms = append(forms, toSentence(strings.Join(causes, ", and ")+": "+strings.Join(effects[:n], ", ")))
	}
	first := worst.Causes[0]
	if len(causes) == 1 && first.Fault.Kind == hardware.FaultEtcdFailing && first.What != first.Brief {
		// The reason for etcd's failure is more useful than one of its effects.
		forms = append(forms, toSentence(first.What))
	}
	for _, effect := range brief {
		forms = append(forms, toSentence(strings.Join(briefly, ", and ")+": "+effect))
	}
	if len(causes) > 1 { // naming only one of several causes would mislead
		forms = append(forms, toSentence(worst.TextWithReason()), toSentence(brief[0]), toSentence(brief[2]))
	}
	return f.noteAppsUnaffected(append(forms, toSentence(first.Brief)))
}

// noteAppsUnaffected adds a variant that says that applications keep running, if only the control plane is down.
func (f *frame) noteAppsUnaffected(forms []string) []string {
	missed := func(t *story.Problem) bool { return t.Rank == story.RankUsers || t.Rank == story.RankApplications }
	if f.effects[0].Rank != story.RankAPIDown || len(f.pods) == 0 || slices.ContainsFunc(f.effects, missed) {
		return forms
	}
	return append([]string{forms[0] + " Applications keep running."}, forms...)
}

// toSentence capitalizes text, unless it starts with a name, and appends a period.
func toSentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if slices.Contains([]string{"the", "an", "all", "no", "new", "nothing", "pods"}, word) {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text + "."
}

// addAdvice adds the suggested repair to the headline.
func (f *frame) addAdvice(a *session.Advice) {
	if a == nil || !f.unhealthy || f.drill.HidesCauses() {
		return
	}
	what := cmp.Or(a.Part, "all is well") + strings.Replace(" in "+formatClock(a.After), " in 0:00", " at once", 1)
	if a.Part != "" && formatClock(a.After) == formatClock(0) { // the promised part already holds, so use generic wording
		what = "a partial fix"
	}
	var with []string
	// skip the shortest variant, which does not say who is affected
	for _, form := range f.headline[:max(len(f.headline)-1, 1)] {
		press := form + " Press a: " + cmp.Or(a.Summary, a.Command)
		with = append(with, press+" ("+what+").", press+".")
	}
	f.headline = append(with, f.headline...)
}

const never, ongoing = story.Never, story.Never - 1

// buildForecast lists the upcoming events in the simulated future, and the problems that remain at its end.
func (f *frame) buildForecast() {
	f.next = story.Forecast(f.fullRun, f.at)
	played := f.fullRun.Duration - f.at
	if played < session.MinLookahead {
		return
	}
	steps := slices.ContainsFunc(f.next, func(c story.ForecastEntry) bool { return c.Act })
	now := slices.Concat(f.effects, f.faults)
	off := func(t *story.Problem) bool { return t.Fault.Kind == hardware.FaultPoweredOff }
	effects, faults := story.Diagnose(f.fullRun, f.fullRun, !f.drill.HidesCauses())
	for _, t := range append(effects, faults...) {
		why := "after " + formatClock(played)
		if !steps && (off(t) || slices.ContainsFunc(t.Causes, off)) {
			why = "needs a command"
		}
		// a problem that starts later already has its own forecast entry
		if slices.ContainsFunc(now, func(n *story.Problem) bool { return n.Object == t.Object }) {
			f.next = append(f.next, story.ForecastEntry{T: ongoing, What: t.TextWithReason(), Setting: why, Rank: t.Rank})
		}
	}
}

// timedEntry is a block of lines with a time label.
type timedEntry struct {
	when  string
	lines []story.Line
}

// layoutEntries lays out entries within room lines. Each entry gets one line, and the remaining lines go to the last
// entries.
func (f *frame) layoutEntries(events []timedEntry, width, room int) []screenLine {
	laid := make([][]screenLine, len(events))
	free := room - len(events)
	indent := 0
	for _, e := range events {
		indent = max(indent, layout.Width(e.when)+2)
	}
	for i, e := range slices.Backward(events) {
		var all []screenLine
		for _, l := range e.lines {
			for _, part := range layout.Wrap(f.shortenNames(l.Text), max(width-indent, 20)) {
				text := clip(layout.Pad(e.when, indent)+part, width)
				all, e.when = append(all, screenLine{tone: l.Tone, text: text, isContinuation: len(all) > 0}), ""
			}
		}
		extra := min(len(all)-1, free)
		laid[i], free = all[:1+extra], free-extra
		if len(all) > 1+extra {
			all[extra].text = clip(all[extra].text+" …", width)
		}
	}
	return slices.Concat(laid...)
}

// timelineLines lays out the end of the timeline within room lines.
func (f *frame) timelineLines(width, room int) []screenLine {
	events := []timedEntry{{when: formatClock(0)}}
	for _, text := range f.initialState {
		if !strings.HasPrefix(text, "(") { // lines in parentheses are explanations for the printed report
			events[0].lines = append(events[0].lines, story.Line{Text: text})
		}
	}
	for _, s := range f.scenes {
		lines := slices.Clone(s.Lines)
		if s.Step != nil {
			command := strings.TrimSpace(s.Step.Command)
			text := "$ " + cmp.Or(story.FirstLine(command), s.Step.Name)
			// show the step's name instead of a multi-line script
			if name := s.Step.Headline(); strings.Contains(command, "\n") && name != "" {
				text = name
			}
			lines = slices.Insert(lines, 0, story.Line{Tone: toneAction, Text: text})
		} else if s.Who != "" && len(lines) > 0 {
			lines[0].Text = layout.NoBreak(s.Who+"  ") + lines[0].Text
		}
		events = append(events, timedEntry{formatClock(s.T), lines})
	}
	events = slices.DeleteFunc(events, func(e timedEntry) bool { return len(e.lines) == 0 })
	return f.layoutEntries(events[max(len(events)-room, 0):], width, room)
}

func (f *frame) forecastLines(width, room int) []screenLine {
	var next []timedEntry
	for _, i := range layout.TopIndexes(room, len(f.next), func(i int) int {
		if i == 0 { // always keep the first entry
			return -1
		}
		return int(f.next[i].Rank)
	}) {
		n := &f.next[i]
		when, why := map[time.Duration]string{never: "never", ongoing: "still", f.at: "now"}[n.T], n.Setting
		if n.Value > 0 {
			why += " " + story.FormatDuration(n.Value)
		}
		text := strings.TrimSuffix(n.What+" "+layout.NoBreak("("+why+")"), " ()")
		// pad the label so that the descriptions line up
		when = layout.Pad(cmp.Or(when, "in "+formatClock(n.T-f.at)), len("in 0:00"))
		next = append(next, timedEntry{when, []story.Line{{Text: text, Tone: toneForHealth(n.T >= ongoing)}}})
	}
	return f.layoutEntries(next, width, room)
}

// unlimited is larger than the length of any list or text.
const unlimited = 1 << 20
