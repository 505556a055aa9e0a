package cockpit

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/sim/hardware"
)

// runCommand runs a command at the time shown.
func (c *Cockpit) act(command string) {
	switch d := c.session.Drill; {
	case c.quiz.open != nil:
		c.message = "First answer the question (n). Until then you can look at everything, but change nothing."
		return
	case d != nil && d.Over && d.Result == nil && c.at >= d.Done:
		c.message = "The drill is over. u goes back to the time before done."
		return
	case command == "hint": // a drill's hint always refers to the present, whatever time is shown
		c.at = c.session.Now()
	}
	c.line.remember(command)
	command, said := c.session.Edited(c.at, command, c.Editor)
	if command == "" {
		c.message = story.FirstLine(said)
		return
	}
	c.goBack()
	first := story.FirstLine(command)
	c.command, c.quiet, c.frozen, c.goal, c.message = first, false, false, nil, "$ "+first
	if p := c.page; c.batch && p != nil && p.live { // commands entered together share one output page
		p.text, p.top, p.follow = append(p.text, "$ "+first), len(p.text), true
	} else if c.page = nil; c.batch {
		c.page = &page{title: "Several commands", text: []string{"$ " + first}, live: true, list: list{follow: true}}
	}
	known, inside := len(c.session.LeftBehind()), c.session.Shell().Nested()
	c.session.Type(command)
	const soon = 5 * time.Second // A heuristic: most commands finish within this time.
	if !c.playing {
		c.session.Advance(c.session.Now()+soon, func() bool { return !c.session.Busy() })
	}
	c.at, c.saved = c.session.Now(), false
	c.showOutput()
	if !inside && c.session.Shell().Nested() && c.message == "$ "+first {
		c.message = "" // Clear the message so that the remote shell indicator is visible.
	}
	if left := len(c.session.LeftBehind()); left > known {
		c.message = story.Count(left, "step") + " of the scenario will not run; f continues it."
	}
	if len(c.session.Acts) == 1 && !c.playing && c.message == "$ "+first && len(first) < 30 {
		c.message += "   ] shows what happens next, space lets time pass"
	}
	c.endDrill()
}

// rewind makes the time shown the present. The abandoned timeline is kept as the other attempt.
func (c *Cockpit) goBack() {
	if c.at < c.session.Now() {
		c.announce("Going back to " + clock(c.at) + " ...")
		c.session.Back(c.at)
	}
}

// showPresent shows the present after the session has switched to another time or attempt, and closes pages with stale
// text.
func (c *Cockpit) arrive(message string) {
	c.at, c.queue, c.goal, c.message = c.session.Now(), nil, nil, message
	c.frozen, c.quiet, c.playing = true, true, false
	if c.page != nil && c.page.look == nil {
		c.page = nil
	}
}

func (c *Cockpit) undo() {
	c.announce("Going back to before your last command ...")
	command := c.session.Undo()
	if c.arrive("undone: $ " + story.FirstLine(command) + "   (r does it again)"); command == "" {
		c.message = "nothing to undo: you have not typed a command"
	}
}

func (c *Cockpit) redo() {
	c.message = "There is nothing to do again: you have not undone a command, or typed another since."
	if c.session.Redo() {
		c.arrive("done again: until " + clock(c.session.Now()))
	}
}

func (c *Cockpit) mend() {
	c.message = "The top line names no command."
	if advice := c.session.Advice; advice != nil && c.at == c.session.Now() {
		c.act(c.atHome(advice.Command))
	}
}

// startableMachine returns the machine that the start key would power on: the selected one if it is off, else any that
// is off, or "" if all are on.
func (c *Cockpit) startable() string {
	off := c.frame().those(story.PowerChange, story.MachineDown)
	if selected := c.selected().name; slices.Contains(off, selected) {
		return selected
	}
	return append(off, "")[0]
}

func (c *Cockpit) start() {
	c.message = "All machines are on."
	if machine := c.startable(); machine != "" {
		c.act("fault start " + machine)
	}
}

// outlastsHeal reports whether a kind of fault remains after the command "fault heal".
func outlastsHeal(kind hardware.FaultKind) bool {
	switch kind {
	case hardware.FaultPoweredOff, hardware.FaultBooting, hardware.FaultShuttingDown, hardware.FaultMachinePaused,
		hardware.FaultProcessPaused, hardware.FaultServiceStopped, hardware.FaultEtcdFailing,
		hardware.FaultCertificateExpired:
		return true
	}
	return false
}

func (c *Cockpit) heal() {
	var healed []string
	for _, t := range c.frame().faults {
		if !outlastsHeal(t.Fault.Kind) {
			healed = append(healed, t.Brief)
		}
	}
	switch {
	case len(healed) > 0:
		c.act("fault heal")
		c.message += "   healed: " + strings.Join(healed, "; ")
	default:
		c.message = "Nothing to heal: no network, disk or clock has a fault. s switches machines on."
	}
}

// inspect describes the selected row, or shows its YAML (y) or its logs (l).
func (c *Cockpit) inspect(key string) {
	r := c.selected()
	object := cmp.Or(r.itself, r.object)
	if key == "l" {
		object = r.object
	}
	parts := strings.Split(object, "/") // an object name has the form pod/default/web-1
	kind, name := parts[0], parts[len(parts)-1]
	if len(parts) == 3 {
		name += " -n " + parts[1]
	}
	switch {
	case key == "l" && kind == "pod":
		c.look(c.atHome("kubectl logs " + name))
	case key == "l" && (kind == "node" || kind == "machine"):
		c.look("ssh " + name + " journalctl -n 100")
	case key == "l" || kind == "machine" || len(parts) == 1:
		c.message = "This row has nothing of that kind. l shows the logs of machines and pods."
	case key == "y":
		c.look(c.atHome("kubectl get " + kind + " " + name + " -o yaml"))
	default:
		c.look(c.atHome("kubectl describe " + kind + " " + name))
	}
}

func (c *Cockpit) why() {
	f, r := c.frame(), c.selected()
	object := r.object
	if c.page == nil && c.pane == c.rows && f.about != "" && !r.wrong { // the selected row is healthy, so explain the headline's problem instead
		object = f.about
	} else if r.machine { // a machine's bare name also matches events of its Node and etcd member
		object = r.name
		var part string
		switch {
		case f.etcdDownOn(r.name):
			part = "etcd-"
		case f.state(story.APIServerChange, r.name) == story.APIServerNotReady:
			part = "kube-apiserver-"
		}
		if part != "" && f.on(r.name) {
			object = cmp.Or(f.systemPod(part+r.name), object)
		}
	}
	c.explain(cmp.Or(object, r.name))
}

func (c *Cockpit) explain(object string) {
	if c.replies("why " + object) {
		return
	}
	c.page = &page{title: "why " + object, back: c.page, tell: func(at time.Duration) string {
		text, err := c.session.Why(object, at, false, story.Style{Width: c.width - 2})
		if err != nil {
			return err.Error()
		}
		return text
	}}
}

// openReadOnly opens a page with the output of a read-only command at the time shown.
func (c *Cockpit) look(command string) {
	c.page = &page{title: "$ " + command, back: c.page, tell: func(at time.Duration) string {
		return cmp.Or(c.session.Look(at, command), "(it prints nothing)")
	}}
	logs := regexp.MustCompile(`^(kubectl logs|ssh \S+ journalctl) `)
	c.page.follow = logs.MatchString(command) // logs open scrolled to the end
}

// quit asks for a second key press if unsaved commands would be lost.
func (c *Cockpit) quit() {
	c.over = c.saved || c.asked
	c.asked, c.message = true, "What you did is not saved (:save FILE). Press q again to quit."
	if c.session.Drill.Hides() {
		c.message = "You have not typed done, so nothing is graded yet. Press q again to quit."
	}
}

// setNote adds a note at the time shown, or removes the existing one if text is empty.
func (c *Cockpit) note(text string) {
	c.session.Note(c.at, text)
	if c.saved, c.message = false, "Noted at "+clock(c.at)+". M and no text removes it."; text == "" {
		c.message = "There is no note at " + clock(c.at) + " any more."
	}
}

func (c *Cockpit) save(path string) {
	replay, err := c.session.SaveAs(path)
	if c.message = "saved; to replay it: " + replay; err != nil {
		c.message = "not saved: " + err.Error()
	}
	c.saved = c.saved || err == nil
}

// runDrillBuiltin runs one of the drill's built-in commands and shows its output. It reports whether the input was such
// a command.
func (c *Cockpit) replies(words string) bool {
	text, answered := c.session.Answer(words)
	if !answered {
		return false
	}
	c.line.remember(words)
	c.typing = ""
	lines := linesOf(strings.TrimSpace(text))
	switch d := c.session.Drill; {
	case d.Result != nil && words == "status":
		c.verdict()
	case words == "task":
		c.page = &page{title: "The task", look: func(_ *frame, width int) []line { return taskOf(d, width) }}
	case len(lines) > 1:
		c.page = &page{title: words, text: lines}
	default:
		c.message = lines[0]
	}
	return true
}

// finishDrill runs the examination after "done", and then shows the grade once.
func (c *Cockpit) endDrill() {
	switch d := c.session.Drill; {
	case d == nil || !d.Over || c.over:
	case c.session.Scenario.Sealed():
		if d.Kept == "" && d.NotHere == "" {
			c.session.Keep()
			c.saved, c.page = true, &page{title: "The drill is over", text: []string{c.session.HandIn()}}
		}
	case d.News:
		c.at, c.goal, c.playing, c.saved, c.message = c.session.Now(), nil, false, true, ""
		c.verdict()
	case d.Result == nil && c.goal == nil:
		c.at, c.page = c.session.Now(), nil
		c.goal = &goal{at: c.at + longest, what: "to the grade",
			holds: func() bool { return c.session.Drill.Result != nil }}
	}
}

func (c *Cockpit) verdict() {
	var text strings.Builder
	c.session.Keep()
	c.session.Tell(&text, story.Style{Width: c.width - 3})
	c.session.Drill.News, c.message = false, "You can now look around freely (esc), or go back to before done (u)."
	c.page = &page{title: "Your grade", keys: map[bool]string{true: "lesson"}[c.course != nil],
		text: linesOf(printable.Text(text.String())), list: list{follow: true}}
}

func taskOf(d *session.Drill, width int) []line {
	var lines []line
	for part := range strings.SplitSeq(d.Played.Task, "\n\n") {
		lines = append(lines, line{text: strings.TrimSpace(part)})
	}
	for i, hint := range slices.Backward(d.Played.Hinted()) {
		lines = append(lines, line{tone: acted, text: fmt.Sprintf("Hint %d: %s", i+1, strings.TrimSpace(hint))})
	}
	return wrapped(lines, width)
}
