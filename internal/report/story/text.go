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
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
)

// Text writes the story of a run.
func Text(w io.Writer, run *Run, style Style) {
	scenes := Tell(run)
	t := NewTelling(w, scenes, style)
	t.Open(run)
	t.Write(scenes)
	style.fill(w, "run", run)
	for _, h := range Hints(run) {
		h.Write(w, 18, style.Width)
	}
}

// Task writes what the learner of a drill is told before it begins.
func Task(w io.Writer, run *Run, task string, style Style) {
	style.fill(w, "head", run)
	fmt.Fprintln(w)
	Markdown(w, style, task)
}

// Graded writes how a drill went: after is what happened after done, and graded.txt says what it asks about the drill.
func Graded(w io.Writer, after *Run, about any, style Style) {
	style.fill(w, "done", about)
	scenes := Tell(after)
	NewTelling(w, scenes, style).Write(scenes)
	style.fill(w, "graded", about)
}

// worth says how many points an entry has won, or lost if it is of harm.
func worth(e *drill.Entry, ofHarm bool) string {
	switch {
	case e.Fatal:
		return "fatal"
	case ofHarm && e.Got < e.Points:
		return fmt.Sprintf("-%d", e.Points-e.Got)
	case !ofHarm && e.Points > 0:
		return fmt.Sprintf("%d/%d", e.Got, e.Points)
	}
	return ""
}

// Telling writes the story of a run, at once or in parts, in rows of when, who and what.
type Telling struct {
	Style
	w         io.Writer
	when, who int // widths
	last      Scene
	brief     bool // the last step took one line
}

// NewTelling begins a story. Its columns are those that all of its scenes need.
func NewTelling(w io.Writer, scenes []Scene, style Style) *Telling {
	// An empty line stands around what the outside world does, all at one time.
	t := &Telling{Style: style, w: w, when: 4, who: 8, last: Scene{Act: true}}
	const widest = 18 // chosen: longer names push their own line only
	for _, s := range scenes {
		t.when = max(t.when, len(Clock(s.T)))
		if n := utf8.RuneCountInString(s.Who); n <= widest {
			t.who = max(t.who, n)
		}
	}
	return t
}

// Open writes what the run is about, and how the cluster is at the start.
func (t *Telling) Open(run *Run) {
	t.fill(t.w, "head", run)
	if run.Duration > 0 {
		fmt.Fprintln(t.w)
	}
	when, who := Clock(0), "ready"
	for _, line := range Opening(run) {
		t.row(Plain, when, who, line)
		when, who = "", ""
	}
}

// Write writes the next scenes.
func (t *Telling) Write(scenes []Scene) {
	for s := range each(scenes) {
		before := &t.last
		sameTime := Clock(s.T) == Clock(before.T)
		if (s.Act || before.Act) && !(s.Act && before.Act && t.brief && sameTime) {
			fmt.Fprintln(t.w)
		}
		when, who := Clock(s.T), s.Who
		if !before.Act && s.Who == before.Who && sameTime { // it goes on with the subject of the one above
			when, who = "", ""
		}
		if s.Act {
			t.act(s)
		} else {
			for _, line := range s.Lines {
				t.row(line.Tone, when, who, line.Text)
				when, who = "", ""
			}
		}
		t.last = *s
	}
}

// Markdown prints a text of the scenario's author, indented.
func Markdown(w io.Writer, style Style, text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	for _, block := range layout.Markdown(text) {
		switch block.Kind {
		case "gap":
			fmt.Fprintln(w)
		case "heading":
			fmt.Fprintln(w, "  "+style.paint(Strong, block.Text))
		case "code":
			fmt.Fprintln(w, "    "+style.paint(Explain, block.Text))
		default:
			mark := "  " + block.Mark
			lines := layout.Prose(block.Text, max(style.Width-len(mark), 24))
			fmt.Fprintln(w, strings.Join(layout.Beside(mark, lines), "\n"))
		}
	}
	fmt.Fprintln(w)
}

// outcome says how long a run was, and how fast.
func outcome(run *Run) string {
	if run.Duration == 0 {
		return "the scenario could not begin"
	}
	text := fmt.Sprintf("%s of cluster in %.2f s", Span(run.Duration), run.Wall.Seconds())
	if run.Wall > 0 {
		text += fmt.Sprintf(", %s times as fast as real time", thousands(significant(int(run.Duration/run.Wall))))
	}
	return text
}

func (r *Run) broken() *runner.ExpectationResult {
	return first(r.Expectations, func(e *runner.ExpectationResult) bool { return e.Verdict == runner.Fail })
}

// significant rounds a number down to two significant digits: 8,100 for 8,123.
func significant(n int) int {
	unit := 1
	for n/unit >= 100 {
		unit *= 10
	}
	return n / unit * unit
}

// Hint is a question that a reader may have now, and the command that answers it.
type Hint struct{ Question, Command string }

// Write writes the command beside the question, which has a column, or below it where there is no room.
func (h Hint) Write(w io.Writer, column, width int) {
	line := fmt.Sprintf("        %s %s", layout.Pad(h.Question, column), h.Command)
	if layout.Width(line) > width { // a command is never broken, so that it can be copied
		line = fmt.Sprintf("        %s\n        %s", h.Question, h.Command)
	}
	fmt.Fprintln(w, line)
}

// Hints names commands that lead on from the run.
func Hints(run *Run) []Hint {
	seed := ""
	if run.Seed != 1 && !strings.Contains(run.Source, fmt.Sprintf("seed=%d", run.Seed)) {
		seed = fmt.Sprintf(" --seed %d", run.Seed)
	}
	hints := whys(run, seed)
	if run.Drill {
		hints = append(hints, Hint{"now repair it:", "ksim drill " + run.Word() + seed})
	}
	if run.Suggestion != "" {
		hints = append(hints, Hint{"change a setting:", run.Suggestion + seed})
	}
	return hints
}

// asked are questions about events, by their reason and variant, the most telling first; "": any.
var asked = [][3]string{{"why was it evicted?", "TaintManagerEviction"}, {"why NotReady?", "NodeNotReady"},
	{"why is it not evicted?", "EvictionRefused"}, {"why has etcd no leader?", "QuorumLost"},
	{"why Pending?", "FailedScheduling"}, {"why another leader?", "LeaderElection", "Expired"},
	{"why did it stop?", "LeaderElection", "NotRenewed"}, {"why did requests fail?", "RequestsFail"},
	{"why was it created?", "SuccessfulCreate"}, {"why did that happen?"}}

// whys names a command that explains something which has happened.
func whys(run *Run, seed string) []Hint {
	for _, ask := range asked {
		e := first(run.Trace, func(e *sim.Event) bool {
			any := ask[1] == "" && e.Cause != 0 && e.Reason != "Upgrading"
			return e.T >= run.Start && e.Level == sim.Story && (any || e.Reason == ask[1]) && e.How != cancelled &&
				(ask[2] == "" || variant(e) == ask[2]) && !healthCheck(e) &&
				!slices.Contains([]string{"", "scenario"}, kind(e.Object)) &&
				(kind(e.Object) != "pod" || namespace(e.Object) != "kube-system")
		})
		if e == nil {
			continue
		}
		object := e.Object
		if e.Reason == "SuccessfulCreate" {
			object = e.Related
		}
		return []Hint{{ask[0], fmt.Sprintf("ksim why %s %s%s", run.wordAt(e, object), object, seed)}}
	}
	return nil
}

// wordAt is the word for the run up to an event of an object, if more happened to the object after that.
func (run *Run) wordAt(e *sim.Event, object string) string {
	const same = 3 * time.Second      // chosen: what follows so soon is part of it
	later := func(o sim.Event) bool { // that an evicted pod is finally removed has the eviction among its causes
		return o.Object == object && o.T.Sub(e.T) > same && o.Reason != "PodGone"
	}
	if run.Paused || !slices.ContainsFunc(run.Trace, later) {
		return run.Word()
	}
	word := cmp.Or(run.Source, run.Name)
	settings := strings.Index(word+"?", "?")
	return printable.Quoted(word[:settings] + "@" + Clock(e.T.Sub(run.Start)+time.Second) + word[settings:])
}

// WriteEvents writes every event of the trace, one a line: time, machine and component, reason, object, message.
func WriteEvents(w io.Writer, run *Run, style Style) {
	for e := range each(run.Trace) {
		t := e.T.Sub(run.Start)
		where := strings.Trim(e.Machine+"/"+e.Component, "/")
		line := fmt.Sprintf("%10s %6d <- %-6d %-34s %-22s %s", Milliseconds(t), e.Seq, e.Cause, where, e.Reason, e.Object)
		if e.Message != "" {
			line += "  " + e.Message
		}
		if e.Setting != "" {
			line += fmt.Sprintf("  [%s: %s since %d]", e.Setting, e.Wait.Round(time.Millisecond), e.Since)
		}
		tone := Explain
		if e.Level >= sim.Story {
			tone = toneOf(e)
		}
		fmt.Fprintln(w, style.paint(tone, strings.TrimRight(line, " ")))
	}
}

// Tone says how a line sounds; colour shows it, the words must do without.
type Tone uint8

// The tones.
const (
	Plain   Tone = iota
	Loss         // something stopped being there
	Repair       // something is there again
	Explain      // why, which setting, what did not happen
	Act          // the outside world did it
	Strong       // titles and verdicts
)

// Style is what the reader's screen can show.
type Style struct {
	Width int // columns; at least 40 is assumed
	Color bool
	Full  bool // what commands printed is not shortened
}

// paint wraps text in the colour of a tone. Text is laid out before it is painted.
func (s Style) paint(tone Tone, text string) string {
	codes := [...]string{Plain: "", Loss: "31", Repair: "32", Explain: "2", Act: "1;33", Strong: "1"}
	if !s.Color || codes[tone] == "" || text == "" {
		return text
	}
	return "\x1b[" + codes[tone] + "m" + text + "\x1b[0m"
}

// row prints one line of the story; when and who may be empty. A text too long wraps under the third column, which goes
// below the other two where it would be narrow or the name is long.
func (t *Telling) row(tone Tone, when, who, text string) {
	beside := tone
	if tone == Explain { // what it explains is not dim
		beside = Plain
	}
	first := fmt.Sprintf("  %*s  %s  ", t.when, when, t.paint(beside, layout.Pad(who, t.who)))
	third := 2 + t.when + 2 + t.who + 2
	left, room := strings.Repeat(" ", third), t.Width-third
	if room < 32 {
		left, room = "    ", max(t.Width-4, 24)
	}
	if when+who == "" {
		first = left
	} else if len(left) < third || layout.Width(who) > t.who {
		fmt.Fprintln(t.w, strings.TrimRight(first, " "))
		first = left
	}
	for _, line := range layout.Wrap(t.paint(tone, text), room) {
		fmt.Fprintln(t.w, first+line)
		first = left
	}
}

// act prints what the outside world did: its headline at the edge, with the command beside it where both fit, and what
// the command printed below.
func (t *Telling) act(s *Scene) {
	const widest = 100 // chosen: the eye still finds the command that belongs to a headline
	prefix := fmt.Sprintf("▶ %*s  ", t.when, Clock(s.T))
	room := max(t.Width-layout.Width(prefix), 24)
	typed := layout.Terminal(s.Step.Command, s.Step.Screen, room, t.Full)
	first := &typed[0]
	alone := strings.TrimPrefix(first.Command[0], "$ ")
	headline := s.Step.Headline()
	gap := min(room, widest-layout.Width(prefix)) - layout.Width(headline+alone)
	lines := layout.Wrap(t.paint(Act, headline), room)
	switch single := len(typed) == 1 && len(first.Command) == 1; {
	case headline == "" && single:
		lines, first.Command = []string{t.paint(Act, alone)}, nil
	case headline == "":
		lines, first.Command = []string{t.paint(Act, first.Command[0])}, first.Command[1:]
	case single && gap >= 3:
		lines, first.Command = []string{t.paint(Act, headline) + strings.Repeat(" ", gap) + alone}, nil
	}
	for _, command := range typed {
		lines = append(lines, command.Command...)
		for _, line := range command.Output {
			lines = append(lines, t.paint(Explain, line))
		}
	}
	for _, line := range s.Lines {
		lines = append(lines, layout.Wrap(t.paint(line.Tone, line.Text), room)...)
	}
	fmt.Fprintln(t.w, strings.Join(layout.Beside(t.paint(Act, prefix), lines), "\n"))
	t.brief = len(lines) == 1
}
