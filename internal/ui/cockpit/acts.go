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
func (c *Cockpit) runCommand(command string) {
	switch d := c.session.Drill; {
	case c.quiz.current != nil:
		c.message = "First answer the question (n). Until then you can look at everything, but change nothing."
		return
	case d != nil && d.Over && d.Result == nil && c.viewTime >= d.Done:
		c.message = "The drill is over. u goes back to the time before done."
		return
	case command == "hint": // a drill's hint always refers to the present, whatever time is shown
		c.viewTime = c.session.Now()
	}
	c.input.addToHistory(command)
	command, said := c.session.ResolveEdit(c.viewTime, command, c.Editor)
	if command == "" {
		c.message = story.FirstLine(said)
		return
	}
	c.rewind()
	first := story.FirstLine(command)
	c.command = first
	c.outputDismissed = false
	c.commandPaused = false
	c.goal = nil
	c.message = "$ " + first
	if p := c.page; c.batch && p != nil && p.live { // commands entered together share one output page
		p.top = len(p.text)
		p.text = append(p.text, "$ "+first)
		p.follow = true
	} else if c.page = nil; c.batch {
		c.page = &page{title: "Several commands", text: []string{"$ " + first}, live: true, scrollList: scrollList{follow: true}}
	}
	known, inside := len(c.session.SuspendedSteps()), c.session.Shell().Nested()
	c.session.Type(command)
	const soon = 5 * time.Second // A heuristic: most commands finish within this time.
	if !c.playing {
		c.session.Advance(c.session.Now()+soon, func() bool { return !c.session.Busy() })
	}
	c.viewTime, c.saved = c.session.Now(), false
	c.showOutput()
	if !inside && c.session.Shell().Nested() && c.message == "$ "+first {
		c.message = "" // Clear the message so that the remote shell indicator is visible.
	}
	if left := len(c.session.SuspendedSteps()); left > known {
		c.message = story.CountNoun(left, "step") + " of the scenario will not run; f continues it."
	}
	if len(c.session.Actions) == 1 && !c.playing && c.message == "$ "+first && len(first) < 30 {
		c.message += "   ] shows what happens next, space lets time pass"
	}
	c.finishDrill()
}

// rewind makes the time shown the present. The abandoned timeline is kept as the other attempt.
func (c *Cockpit) rewind() {
	if c.viewTime < c.session.Now() {
		c.announce("Going back to " + formatClock(c.viewTime) + " ...")
		c.session.Rewind(c.viewTime)
	}
}

// showPresent shows the present after the session has switched to another time or attempt, and closes pages with stale
// text.
func (c *Cockpit) showPresent(message string) {
	c.viewTime = c.session.Now()
	c.queue = nil
	c.goal = nil
	c.message = message
	c.commandPaused = true
	c.outputDismissed = true
	c.playing = false
	if c.page != nil && c.page.render == nil {
		c.page = nil
	}
}

func (c *Cockpit) undo() {
	c.announce("Going back to before your last command ...")
	command := c.session.Undo()
	c.showPresent("undone: $ " + story.FirstLine(command) + "   (r does it again)")
	if command == "" {
		c.message = "nothing to undo: you have not typed a command"
	}
}

func (c *Cockpit) redo() {
	c.message = "Nothing to redo: you have not undone a command, or have typed another since."
	if c.session.Redo() {
		c.showPresent("done again: until " + formatClock(c.session.Now()))
	}
}

func (c *Cockpit) applySuggestedFix() {
	c.message = "The top line suggests no command."
	if advice := c.session.Advice; advice != nil && c.viewTime == c.session.Now() {
		c.runCommand(c.onAdminMachine(advice.Command))
	}
}

// startableMachine returns the machine that the start key would power on: the selected one if it is off, else any that
// is off, or "" if all are on.
func (c *Cockpit) startableMachine() string {
	off := c.frame().namesInState(story.PowerChange, story.MachineDown)
	if selected := c.selectedRow().name; slices.Contains(off, selected) {
		return selected
	}
	return append(off, "")[0]
}

func (c *Cockpit) startMachine() {
	c.message = "All machines are on."
	if machine := c.startableMachine(); machine != "" {
		c.runCommand("fault start " + machine)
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
		c.runCommand("fault heal")
		c.message += "   healed: " + strings.Join(healed, "; ")
	default:
		c.message = "Nothing to heal: no network, disk or clock has a fault. s switches machines on."
	}
}

// inspect describes the selected row, or shows its YAML (y) or its logs (l).
func (c *Cockpit) inspect(key string) {
	r := c.selectedRow()
	object := cmp.Or(r.workload, r.object)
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
		c.openReadOnly(c.onAdminMachine("kubectl logs " + name))
	case key == "l" && (kind == "node" || kind == "machine"):
		c.openReadOnly("ssh " + name + " journalctl -n 100")
	case key == "l" || kind == "machine" || len(parts) == 1:
		c.message = "Not available for this row. l shows the logs of machines and pods."
	case key == "y":
		c.openReadOnly(c.onAdminMachine("kubectl get " + kind + " " + name + " -o yaml"))
	default:
		c.openReadOnly(c.onAdminMachine("kubectl describe " + kind + " " + name))
	}
}

func (c *Cockpit) explainSelected() {
	f, r := c.frame(), c.selectedRow()
	object := r.object
	// the selected row is healthy, so explain the headline's problem instead
	if c.page == nil && c.focusedPane == c.rows && f.headlineObject != "" && !r.unhealthy {
		object = f.headlineObject
	} else if r.isMachine { // a machine's bare name also matches events of its Node and etcd member
		object = r.name
		var part string
		switch {
		case f.etcdDownOn(r.name):
			part = "etcd-"
		case f.state(story.APIServerChange, r.name) == story.APIServerNotReady:
			part = "kube-apiserver-"
		}
		if part != "" && f.isOn(r.name) {
			object = cmp.Or(f.systemPod(part+r.name), object)
		}
	}
	c.explain(cmp.Or(object, r.name))
}

func (c *Cockpit) explain(object string) {
	if c.runDrillBuiltin("why " + object) {
		return
	}
	c.page = &page{title: "why " + object, parent: c.page, generate: func(at time.Duration) string {
		text, err := c.session.Why(object, at, false, story.Style{Width: c.width - 2})
		if err != nil {
			return err.Error()
		}
		return text
	}}
}

// openReadOnly opens a page with the output of a read-only command at the time shown.
func (c *Cockpit) openReadOnly(command string) {
	c.page = &page{title: "$ " + command, parent: c.page, generate: func(at time.Duration) string {
		return cmp.Or(c.session.Preview(at, command), "(no output)")
	}}
	logs := regexp.MustCompile(`^(kubectl logs|ssh \S+ journalctl) `)
	c.page.follow = logs.MatchString(command) // logs open scrolled to the end
}

// quit asks for a second key press if unsaved commands would be lost.
func (c *Cockpit) quit() {
	c.quitting = c.saved || c.confirming
	c.confirming, c.message = true, "What you did is not saved (:save FILE). Press q again to quit."
	if c.session.Drill.HidesCauses() {
		c.message = "You have not typed done, so nothing is graded yet. Press q again to quit."
	}
}

// setNote adds a note at the time shown, or removes the existing one if text is empty.
func (c *Cockpit) setNote(text string) {
	c.session.Note(c.viewTime, text)
	c.saved, c.message = false, "Noted at "+formatClock(c.viewTime)+". M and no text removes it."
	if text == "" {
		c.message = "There is no note at " + formatClock(c.viewTime) + " any more."
	}
}

func (c *Cockpit) save(path string) {
	replay, err := c.session.SaveAs(path)
	c.message = "saved; to replay it: " + replay
	if err != nil {
		c.message = "not saved: " + err.Error()
	}
	c.saved = c.saved || err == nil
}

// runDrillBuiltin runs one of the drill's built-in commands and shows its output. It reports whether the input was such
// a command.
func (c *Cockpit) runDrillBuiltin(words string) bool {
	text, answered := c.session.AnswerDrillQuery(words)
	if !answered {
		return false
	}
	c.input.addToHistory(words)
	c.inputMode = ""
	lines := linesOf(strings.TrimSpace(text))
	switch d := c.session.Drill; {
	case d.Result != nil && words == "status":
		c.showGrade()
	case words == "task":
		c.page = &page{title: "The task", render: func(_ *frame, width int) []screenLine { return taskLines(d, width) }}
	case len(lines) > 1:
		c.page = &page{title: words, text: lines}
	default:
		c.message = lines[0]
	}
	return true
}

// finishDrill runs the examination after "done", and then shows the grade once.
func (c *Cockpit) finishDrill() {
	switch d := c.session.Drill; {
	case d == nil || !d.Over || c.quitting:
	case c.session.Scenario.Sealed():
		if d.Kept == "" && d.NotHere == "" {
			c.session.SaveDrill()
			c.saved, c.page = true, &page{title: "The drill is over", text: []string{c.session.HandInMessage()}}
		}
	case d.GradeUnseen:
		c.viewTime = c.session.Now()
		c.goal = nil
		c.playing = false
		c.saved = true
		c.message = ""
		c.showGrade()
	case d.Result == nil && c.goal == nil:
		c.viewTime, c.page = c.session.Now(), nil
		c.goal = &fastForward{deadline: c.viewTime + maxFastForward, label: "to the grade",
			holds: func() bool { return c.session.Drill.Result != nil }}
	}
}

func (c *Cockpit) showGrade() {
	var text strings.Builder
	c.session.SaveDrill()
	c.session.PrintDrillResult(&text, story.Style{Width: c.width - 3})
	c.session.Drill.GradeUnseen, c.message = false, "You can now look around freely (esc), or go back to before done (u)."
	keyContext := ""
	if c.course != nil {
		keyContext = "lesson"
	}
	c.page = &page{title: "Your grade", keyContext: keyContext,
		text: linesOf(printable.Text(text.String())), scrollList: scrollList{follow: true}}
}

func taskLines(d *session.Drill, width int) []screenLine {
	var lines []screenLine
	for part := range strings.SplitSeq(d.Played.Task, "\n\n") {
		lines = append(lines, screenLine{text: strings.TrimSpace(part)})
	}
	for i, hint := range slices.Backward(d.Played.GivenHints()) {
		lines = append(lines, screenLine{tone: toneAction, text: fmt.Sprintf("Hint %d: %s", i+1, strings.TrimSpace(hint))})
	}
	return wrapLines(lines, width)
}
