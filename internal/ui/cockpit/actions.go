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

// typedFilePattern matches the commands with which people type the content of a file, such as cat > notes.txt.
var typedFilePattern = regexp.MustCompile(`^\s*(sudo )?(cat\s*>>?|tee( -a)? )\s*[^\s<]+\s*$`)

// runCommand runs a command at the time shown.
func (c *Cockpit) runCommand(command string) {
	switch d := c.session.Drill; {
	case c.quiz.current != nil:
		c.statusMessage = "Answer the question first (n). Until then the cluster is read-only."
		return
	case d != nil && d.Ended && d.Result == nil && c.viewTime >= d.PromptClosedAt:
		c.statusMessage = "The drill is over. Press u to go back to before you typed done."
		return
	case command == "hint": // a drill's hint always refers to the present, whatever time is shown
		c.viewTime = c.session.Now()
	}
	c.input.addToHistory(command)
	if typedFilePattern.MatchString(command) {
		c.statusMessage = "Not run: a command cannot read the keyboard here, so the file would be empty. Use vi, or add <<EOF."
		return
	}
	command, message := c.session.RunEditorForCommand(c.viewTime, command, c.Editor)
	if command == "" {
		c.statusMessage = story.FirstLine(message)
		return
	}
	c.rewind()
	first := story.FirstLine(command)
	c.currentCommand = first
	c.firstOutputLines = nil
	c.lastCommandRanInCopy = false
	c.outputDismissed = false
	c.commandPaused = false
	c.fastForwardTarget = nil
	c.statusMessage = "$ " + first
	// commands entered together share one output page
	if p := c.openPage; c.queuedCommandsSharePage && p != nil && p.receivingOutput {
		p.scrollOffset = len(p.text)
		p.text = append(p.text, "$ "+first)
		p.followTail = true
	} else if c.queuedCommandsSharePage {
		c.openPage = &page{title: "Several commands", text: []string{"$ " + first}, receivingOutput: true, followTail: true}
	} else {
		c.openPage = nil
	}
	known := len(c.session.SuspendedSteps())
	inside := c.session.Shell().HasNestedShell()
	c.session.TypeCommand(command)
	// How far a paused simulation may advance right away to let the command finish. A heuristic: most commands take less.
	const soon = 5 * time.Second
	if !c.playing {
		c.session.Advance(c.session.Now()+soon, func() bool { return !c.session.IsCommandRunning() })
	}
	c.viewTime, c.allCommandsSaved = c.session.Now(), false
	echoesCommand := !c.showOutput()
	if !inside && c.session.Shell().HasNestedShell() && echoesCommand {
		echoesCommand = false
		c.statusMessage = "" // Clear the message so that the remote shell indicator is visible.
	}
	if left := len(c.session.SuspendedSteps()); left > known {
		echoesCommand = false
		c.statusMessage = story.FormatCountWithNoun(left, "step") + " of the scenario will not run; f resumes it."
	}
	if len(c.session.Actions) == 1 && !c.playing && echoesCommand && len(first) < 30 {
		c.statusMessage += "   ] shows what happens next, space starts the clock"
	}
	c.finishDrill()
}

// rewind rolls the session back to the time shown on the screen. The abandoned timeline is kept as a branch that the user can return to.
func (c *Cockpit) rewind() {
	if c.viewTime < c.session.Now() {
		c.showBusyMessage("Going back to " + formatClock(c.viewTime) + " ...")
		c.session.Rewind(c.viewTime)
	}
}

// jumpToPresent moves the display to the session's current time after a rewind or a switch to another timeline branch. It closes the open
// page if its text would be stale.
func (c *Cockpit) jumpToPresent(message string) {
	c.viewTime = c.session.Now()
	c.queuedCommands = nil
	c.fastForwardTarget = nil
	c.statusMessage = message
	c.commandPaused = true
	c.outputDismissed = true
	c.playing = false
	if c.openPage != nil && c.openPage.render == nil {
		c.openPage = nil
	}
}

func (c *Cockpit) undo() {
	c.showBusyMessage("Going back to before your last command ...")
	command := c.session.Undo()
	c.jumpToPresent("undone: $ " + story.FirstLine(command) + "   (r to redo)")
	if command == "" {
		c.statusMessage = "nothing to undo: you have not typed a command"
		return
	}
	c.setShortcutRevert(c.redo)
}

func (c *Cockpit) redo() {
	c.statusMessage = "Nothing to redo: you have not undone a command, or have typed another since."
	if c.session.Redo() {
		c.jumpToPresent("redone, up to " + formatClock(c.session.Now()))
		c.setShortcutRevert(c.undo)
	}
}

func (c *Cockpit) applySuggestedFix() {
	c.statusMessage = "The top line suggests no command."
	if advice := c.session.RepairAdvice; advice != nil && c.viewTime == c.session.Now() {
		c.runCommand(c.wrapInAdminSSH(advice.Command))
	}
}

// startableMachine returns the machine that the start key would power on: the selected one if it is off, else any that
// is off, or "" if all are on.
func (c *Cockpit) startableMachine() string {
	off := c.currentFrame().machineNamesInState(story.PowerChange, story.MachineDown)
	if selected := c.selectedRow().name; slices.Contains(off, selected) {
		return selected
	}
	return append(off, "")[0]
}

func (c *Cockpit) startMachine() {
	c.statusMessage = "All machines are on."
	if machine := c.startableMachine(); machine != "" {
		c.runCommand("fault start " + machine)
	}
}

// persistsAfterFaultHeal reports whether a kind of fault remains after the command "fault heal".
func persistsAfterFaultHeal(kind hardware.FaultKind) bool {
	switch kind {
	case hardware.FaultPoweredOff, hardware.FaultBooting, hardware.FaultShuttingDown, hardware.FaultMachinePaused,
		hardware.FaultProcessPaused, hardware.FaultServiceStopped, hardware.FaultEtcdFailing,
		hardware.FaultCertificateExpired, hardware.FaultFirewall:
		return true
	}
	return false
}

func (c *Cockpit) healFaults() {
	var healed []string
	for _, t := range c.currentFrame().faults {
		if !persistsAfterFaultHeal(t.Fault.Kind) {
			healed = append(healed, t.ShortDescription)
		}
	}
	switch {
	case len(healed) > 0:
		c.runCommand("fault heal")
		c.statusMessage += "   healed: " + strings.Join(healed, "; ")
	default:
		c.statusMessage = "Nothing to heal: no network, disk or clock has a fault. s powers machines on."
	}
}

// inspectSelectedRow describes the selected row, or shows its YAML (y) or its logs (l).
func (c *Cockpit) inspectSelectedRow(key string) {
	r := c.selectedRow()
	object := cmp.Or(r.workload, r.objectName)
	if key == "l" {
		object = r.objectName
	}
	parts := strings.Split(object, "/") // an object name has the form pod/default/web-1
	kind, name := parts[0], parts[len(parts)-1]
	if len(parts) == 3 {
		name += " -n " + parts[1]
	}
	switch {
	case key == "l" && kind == "pod":
		c.openReadOnlyCommandPage(c.wrapInAdminSSH("kubectl logs " + name))
	case key == "l" && (kind == "node" || kind == "machine"):
		c.openReadOnlyCommandPage("ssh " + name + " journalctl -n 100")
	case key == "l" || kind == "machine" || len(parts) == 1:
		c.statusMessage = "Not available for this row. l shows the logs of machines and pods."
	case key == "y":
		c.openReadOnlyCommandPage(c.wrapInAdminSSH("kubectl get " + kind + " " + name + " -o yaml"))
	default:
		c.openReadOnlyCommandPage(c.wrapInAdminSSH("kubectl describe " + kind + " " + name))
	}
}

func (c *Cockpit) explainSelected() { c.explainObject(c.objectToExplain()) }

// objectToExplain returns the object whose last event best explains the state of the selected row.
func (c *Cockpit) objectToExplain() string {
	f, r := c.currentFrame(), c.selectedRow()
	object := r.objectName
	// the selected row is healthy, so explain the headline's problem instead
	if c.openPage == nil && c.focusedPane == c.overviewList && f.headlineObject != "" && !r.unhealthy {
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
		if part != "" && f.isMachineOn(r.name) {
			object = cmp.Or(f.systemPodObjectName(part+r.name), object)
		}
	}
	return cmp.Or(object, r.name)
}

func (c *Cockpit) explainObject(object string) {
	if c.runDrillBuiltin("why " + object) {
		return
	}
	c.openPage = &page{title: "why " + object, parent: c.openPage, explainedObject: object, generateText: func(at time.Duration) string {
		text, err := c.session.Why(object, at, false, story.Style{Width: c.width - 2})
		if err != nil {
			return err.Error()
		}
		return text
	}}
}

// showSequence opens a page with a sequence diagram of the messages that led to an object's last event.
func (c *Cockpit) showSequence(object string) {
	if c.runDrillBuiltin("why " + object) {
		return
	}
	c.showBusyMessage("Recording the messages ...")
	c.openPage = &page{title: "why " + object + " " + sequenceFlag, parent: c.openPage, generateText: func(at time.Duration) string {
		text, err := c.session.WhySequence(object, at, false, story.Style{Width: c.width - 2})
		if err != nil {
			return err.Error()
		}
		return text
	}}
}

// sequenceFlag turns the answer of the command why into a sequence diagram.
const sequenceFlag = "--sequence"

// parseWhyArguments returns the object that the arguments of why name, or "" if they have a flag other than sequenceFlag.
func parseWhyArguments(arguments string) (object string, asSequence bool) {
	words := strings.Fields(arguments)
	asSequence = slices.Contains(words, sequenceFlag)
	words = slices.DeleteFunc(words, func(word string) bool { return word == sequenceFlag })
	if len(words) != 1 {
		return "", false
	}
	return words[0], asSequence
}

// runWhyCommand opens the page for a typed why.
func (c *Cockpit) runWhyCommand(arguments string) {
	switch object, asSequence := parseWhyArguments(arguments); {
	case object == "":
		c.statusMessage = "usage: why OBJECT [" + sequenceFlag + "]"
	case asSequence:
		c.showSequence(object)
	default:
		c.explainObject(object)
	}
}

// openReadOnlyCommandPage opens a page with the output of a read-only command at the time shown.
func (c *Cockpit) openReadOnlyCommandPage(command string) {
	c.openPage = &page{title: "$ " + command, parent: c.openPage, showsWallClock: true, generateText: func(at time.Duration) string {
		return cmp.Or(c.session.PreviewCommandOutput(at, command, !c.quiz.inProgress()), "(no output)")
	}}
	logs := regexp.MustCompile(`^(kubectl logs|ssh \S+ journalctl) `)
	c.openPage.followTail = logs.MatchString(command) // logs open scrolled to the end
}

// quit asks for a second key press if unsaved commands would be lost.
func (c *Cockpit) quit() {
	c.quitting = c.allCommandsSaved || c.confirmingQuit
	c.confirmingQuit, c.statusMessage = true, "To keep this session in a file, type :save FILE. Press q again to quit."
	if c.session.Drill.HidesRootCauses() {
		c.statusMessage = "You have not typed done, so nothing is graded yet. Press q again to quit."
	}
}

// setTimelineNote adds a note at the time shown, or removes the existing one if text is empty.
func (c *Cockpit) setTimelineNote(text string) {
	c.session.AddTimelineNote(c.viewTime, text)
	c.allCommandsSaved, c.statusMessage = false, "Note added at "+formatClock(c.viewTime)+". To remove it, press M and enter."
	if text == "" {
		c.statusMessage = "Removed the note at " + formatClock(c.viewTime) + "."
	}
}

func (c *Cockpit) save(path string) {
	replay, err := c.session.SaveAs(path)
	c.statusMessage = "saved" + c.session.DescribePartialSave() + "; to replay it: " + replay
	if err != nil {
		c.statusMessage = "not saved: " + err.Error()
	}
	c.allCommandsSaved = c.allCommandsSaved || err == nil
}

// runDrillBuiltin runs one of the drill's built-in commands and shows its output. It reports whether the input was such
// a command.
func (c *Cockpit) runDrillBuiltin(words string) bool {
	text, answered := c.session.AnswerDrillQuery(words)
	if !answered {
		return false
	}
	c.input.addToHistory(words)
	c.inputMode = noKeyContext
	lines := splitLines(strings.TrimSpace(text))
	switch d := c.session.Drill; {
	case d.Result != nil && words == "status":
		c.showGrade()
	case words == "task":
		c.openPage = &page{title: "The task", render: func(_ *clusterFrame, width int) []screenLine { return drillTaskLines(d, width) }}
	case len(lines) > 1:
		c.openPage = &page{title: words, text: lines}
	default:
		c.statusMessage = lines[0]
	}
	return true
}

// finishDrill runs the examination after "done", and then shows the grade once.
func (c *Cockpit) finishDrill() {
	switch d := c.session.Drill; {
	case d == nil || !d.Ended || c.quitting:
	case c.session.Scenario.IsHiddenFromLearner():
		if !d.InstructionsShown {
			d.InstructionsShown = true
			c.session.SaveDrill()
			c.allCommandsSaved, c.openPage = true, &page{title: "The drill is over", text: []string{c.session.SubmissionInstructions()}}
		}
	case d.GradeNotYetShown:
		c.viewTime = c.session.Now()
		c.fastForwardTarget = nil
		c.playing = false
		c.allCommandsSaved = true
		c.statusMessage = ""
		c.showGrade()
	case d.Result == nil && c.fastForwardTarget == nil:
		c.viewTime, c.openPage = c.session.Now(), nil
		c.fastForwardTarget = &fastForward{deadline: c.viewTime + maxFastForward, label: "until graded",
			stopCondition: func() bool { return c.session.Drill.Result != nil }}
	}
}

func (c *Cockpit) showGrade() {
	var text strings.Builder
	c.session.SaveDrill()
	c.session.PrintDrillResult(&text, story.Style{Width: c.width - 3})
	c.session.Drill.GradeNotYetShown = false
	c.statusMessage = "You can now look around freely (esc), or go back to before done (u)."
	keys := noKeyContext
	if c.course != nil {
		keys = contextLesson
	}
	c.openPage = &page{title: "Debrief", keyContext: keys,
		text: splitLines(printable.EscapeText(text.String())), followTail: true}
}

func drillTaskLines(d *session.Drill, width int) []screenLine {
	var lines []screenLine
	for part := range strings.SplitSeq(d.Attempt.Task, "\n\n") {
		lines = append(lines, screenLine{text: strings.TrimSpace(part)})
	}
	for i, hint := range slices.Backward(d.Attempt.GivenHints()) {
		lines = append(lines, screenLine{style: styleAction, text: fmt.Sprintf("Hint %d: %s", i+1, strings.TrimSpace(hint))})
	}
	return wrapLines(lines, width)
}
