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
	f.wrong = len(f.effects)+len(f.faults) > 0
	cordoned := slices.DeleteFunc(f.those(story.CordonChange, story.NodeCordoned), func(name string) bool {
		return f.state(story.NodeChange, name) == story.NodeDeleted
	})
	switch {
	case len(f.effects) > 0:
		f.headline, f.about = f.tellEffects(), f.effects[0].Object
	case len(f.faults) > 0:
		t := f.faults[0] // a fault with no visible effect yet
		f.headline = []string{sentence(t.Text()), sentence(t.Brief)}
		if i := slices.IndexFunc(f.next, func(c story.Coming) bool {
			return c.T < open && slices.Contains(t.Hosts, short(c.Object))
		}); i >= 0 {
			first := f.headline[0] + " At " + clock(f.next[i].T) + " " + f.next[i].What + "."
			f.headline = append([]string{first}, f.headline...)
		}
	case len(cordoned) > 0:
		said := story.Several(cordoned) +
			story.Say(len(cordoned), " {is cordoned: it gets|are cordoned: they get} no new pods.")
		f.headline = []string{said + " kubectl uncordon " + strings.Join(cordoned, " ") + " ends that.", said}
	default:
		f.headline = []string{"All is well. Choose a machine and press b to break it; u takes it back.",
			"All is well. b breaks what is chosen, u takes it back.", "All is well."}
	}
	if !f.drill.Hides() {
		return
	}
	f.next = f.next[:min(len(f.next), 1)]
	if f.headline = f.headline[len(f.headline)-1:]; !f.wrong {
		f.headline = []string{"No failure is visible. The task says what to do.", "No failure is visible."}
	}
}

// describeEffects returns headline variants, longest first, that name the faults behind the worst effect and their
// consequences.
func (f *frame) tellEffects() (forms []string) {
	worst := f.effects[0]
	brief := []string{worst.Text(), worst.What, cmp.Or(worst.Brief, worst.What)}
	if len(worst.Causes) == 0 {
		return f.reassure([]string{sentence(worst.Explained()), sentence(brief[0]), sentence(brief[2])})
	}
	var causes, briefly, effects []string
	for _, t := range worst.Causes {
		causes, briefly = append(causes, t.Text()), append(briefly, t.Brief)
	}
	other := func(cause *story.Trouble) bool { return !slices.Contains(worst.Causes, cause) }
	for _, t := range f.effects {
		if len(t.Causes) > 0 && !slices.ContainsFunc(t.Causes, other) {
			effects = append(effects, t.Text())
		}
	}
	const most = 3
	for n := min(len(effects), most); n > 0; n-- {
		forms = append(forms, sentence(strings.Join(causes, ", and ")+": "+strings.Join(effects[:n], ", ")))
	}
	first := worst.Causes[0]
	if len(causes) == 1 && first.Fault.Kind == hardware.FaultEtcdFailing && first.What != first.Brief {
		// The reason for etcd's failure is more useful than one of its effects.
		forms = append(forms, sentence(first.What))
	}
	for _, effect := range brief {
		forms = append(forms, sentence(strings.Join(briefly, ", and ")+": "+effect))
	}
	if len(causes) > 1 { // naming only one of several causes would mislead
		forms = append(forms, sentence(worst.Explained()), sentence(brief[0]), sentence(brief[2]))
	}
	return f.reassure(append(forms, sentence(first.Brief)))
}

// noteAppsUnaffected adds a variant that says that applications keep running, if only the control plane is down.
func (f *frame) reassure(forms []string) []string {
	missed := func(t *story.Trouble) bool { return t.Rank == story.Users || t.Rank == story.Applications }
	if f.effects[0].Rank != story.Everything || len(f.pods) == 0 || slices.ContainsFunc(f.effects, missed) {
		return forms
	}
	return append([]string{forms[0] + " Applications run on."}, forms...)
}

// toSentence capitalizes text, unless it starts with a name, and appends a period.
func sentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if slices.Contains([]string{"the", "an", "all", "no", "new", "nothing", "pods"}, word) {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text + "."
}

// addAdvice adds the suggested repair to the headline.
func (f *frame) advise(a *session.Advice) {
	if a == nil || !f.wrong || f.drill.Hides() {
		return
	}
	what := cmp.Or(a.Part, "all is well") + strings.Replace(" in "+clock(a.After), " in 0:00", " at once", 1)
	if a.Part != "" && clock(a.After) == clock(0) { // the promised part already holds, so use generic wording
		what = "that mends a part"
	}
	var with []string
	for _, form := range f.headline[:max(len(f.headline)-1, 1)] { // skip the shortest variant, which does not say who is affected
		press := form + " Press a: " + cmp.Or(a.Summary, a.Command)
		with = append(with, press+" ("+what+").", press+".")
	}
	f.headline = append(with, f.headline...)
}

const never, open = story.Never, story.Never - 1

// buildForecast lists the upcoming events in the simulated future, and the problems that remain at its end.
func (f *frame) expect() {
	f.next = story.Next(f.whole, f.at)
	played := f.whole.Duration - f.at
	if played < session.FarSighted {
		return
	}
	steps := slices.ContainsFunc(f.next, func(c story.Coming) bool { return c.Act })
	now := slices.Concat(f.effects, f.faults)
	off := func(t *story.Trouble) bool { return t.Fault.Kind == hardware.FaultPoweredOff }
	effects, faults := story.Troubles(f.whole, f.whole, !f.drill.Hides())
	for _, t := range append(effects, faults...) {
		why := "after " + clock(played)
		if !steps && (off(t) || slices.ContainsFunc(t.Causes, off)) {
			why = "needs a command"
		}
		if slices.ContainsFunc(now, func(n *story.Trouble) bool { return n.Object == t.Object }) { // a problem that starts later already has its own forecast entry
			f.next = append(f.next, story.Coming{T: open, What: t.Explained(), Setting: why, Rank: t.Rank})
		}
	}
}

// timedEntry is a block of lines with a time label.
type told struct {
	when  string
	lines []story.Line
}

// layoutEntries lays out entries within room lines. Each entry gets one line, and the remaining lines go to the last
// entries.
func (f *frame) lay(events []told, width, room int) []line {
	laid, free, indent := make([][]line, len(events)), room-len(events), 0
	for _, e := range events {
		indent = max(indent, layout.Width(e.when)+2)
	}
	for i, e := range slices.Backward(events) {
		var all []line
		for _, l := range e.lines {
			for _, part := range layout.Wrap(f.short(l.Text), max(width-indent, 20)) {
				text := clip(layout.Pad(e.when, indent)+part, width)
				all, e.when = append(all, line{tone: l.Tone, text: text, rest: len(all) > 0}), ""
			}
		}
		extra := min(len(all)-1, free)
		if laid[i], free = all[:1+extra], free-extra; len(all) > 1+extra {
			all[extra].text = clip(all[extra].text+" …", width)
		}
	}
	return slices.Concat(laid...)
}

// timelineLines lays out the end of the timeline within room lines.
func (f *frame) tell(width, room int) []line {
	events := []told{{when: clock(0)}}
	for _, text := range f.opening {
		if !strings.HasPrefix(text, "(") { // lines in parentheses are explanations for the printed report
			events[0].lines = append(events[0].lines, story.Line{Text: text})
		}
	}
	for _, s := range f.story {
		lines := slices.Clone(s.Lines)
		if s.Step != nil {
			command := strings.TrimSpace(s.Step.Command)
			text := "$ " + cmp.Or(story.FirstLine(command), s.Step.Name)
			if name := s.Step.Headline(); strings.Contains(command, "\n") && name != "" { // show the step's name instead of a multi-line script
				text = name
			}
			lines = slices.Insert(lines, 0, story.Line{Tone: acted, Text: text})
		} else if s.Who != "" && len(lines) > 0 {
			lines[0].Text = layout.Whole(s.Who+"  ") + lines[0].Text
		}
		events = append(events, told{clock(s.T), lines})
	}
	events = slices.DeleteFunc(events, func(e told) bool { return len(e.lines) == 0 })
	return f.lay(events[max(len(events)-room, 0):], width, room)
}

func (f *frame) upcoming(width, room int) []line {
	var next []told
	for _, i := range layout.Foremost(room, len(f.next), func(i int) int {
		return map[bool]int{true: -1, false: int(f.next[i].Rank)}[i == 0] // always keep the first entry
	}) {
		n := &f.next[i]
		when, why := map[time.Duration]string{never: "never", open: "still", f.at: "now"}[n.T], n.Setting
		if n.Value > 0 {
			why += " " + story.Span(n.Value)
		}
		text := strings.TrimSuffix(n.What+" "+layout.Whole("("+why+")"), " ()")
		when = layout.Pad(cmp.Or(when, "in "+clock(n.T-f.at)), len("in 0:00")) // pad the label so that the descriptions line up
		next = append(next, told{when, []story.Line{{Text: text, Tone: toneOf(n.T >= open)}}})
	}
	return f.lay(next, width, room)
}

// unlimited is larger than the length of any list or text.
const everything = 1 << 20
