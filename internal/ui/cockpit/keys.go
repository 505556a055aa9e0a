package cockpit

import (
	"cmp"
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/sim/shell"
)

// keyBinding maps keys to an action. The help pages and the footer are generated from the bindings in keys.txt.
type keyBinding struct{ contexts, keys, action, footerHint, help string }

//go:embed keys.txt
var keyBindingsText string

var columnSeparator = regexp.MustCompile(`  +`)

func keyBindingsForContext(on string) (all []keyBinding) {
	for row := range strings.Lines(keyBindingsText) {
		cells := columnSeparator.Split(strings.TrimSpace(row), -1)
		if len(cells) != 5 || !slices.Contains(strings.Split(cells[0], ","), on) {
			continue
		}
		for i, cell := range cells {
			cells[i] = strings.TrimPrefix(cell, "-")
		}
		all = append(all, keyBinding{cells[0], cells[1], cells[2], cells[3], cells[4]})
	}
	return all
}

// keyHandlers returns the key handlers, keyed by their names in keys.txt.
func (c *Cockpit) keyHandlers() map[string]func(key string) {
	do := func(act func()) func(string) { return func(string) { act() } }
	return map[string]func(key string){
		"ask": c.openPrompt, "changeSpeed": c.changeSpeed, "edit": c.editInput, "flip": c.switchBranch, "inspect": c.inspectSelectedRow, "jump": c.jumpToEvent,
		"keep": c.acceptFilter, "leave": c.handleEscapeKey, "lookAround": c.postponeQuestion, "pick": c.pickMenuEntry, "scroll": c.scroll,
		"shift": c.scrubTime, "": func(string) {},
		"answer": do(c.submitAnswer), "complete": do(c.tabComplete), "enter": do(c.submitInput), "event": do(c.stepOneEvent),
		"filter": do(c.openFilter), "follow": do(c.toggleScenarioSteps), "goOn": do(c.continueLesson), "heal": do(c.healFaults), "help": do(c.showHelp),
		"interrupt": do(c.interrupt), "mark": do(c.cyclePartitionSide), "mend": do(c.applySuggestedFix), "menu": do(c.openActionMenu),
		"moment": do(c.copyShareLink), "nextPane": do(c.nextPane), "note": do(func() { c.openPrompt(":note ") }),
		"openRow": do(c.openRow), "quit": do(c.quit), "redo": do(c.redo), "start": do(c.startMachine),
		"stepwise": do(c.togglePauseAtEvents), "toggle": do(c.togglePause), "undo": do(c.undo), "why": do(c.explainSelected),
		"sequence": do(func() { c.showSequence(c.openPage.explainedObject) }),
	}
}

// keyOpensPrompt reports whether a key opens the prompt. In a drill, letters do, so that typing kubectl without the $
// does not trigger undo or inject faults. The letters that remain shortcuts start no common command.
func (c *Cockpit) keyOpensPrompt(name string) bool {
	letter := []rune(name)
	if len(letter) != 1 || !unicode.IsLetter(letter[0]) || strings.Contains("bnqru", name) || c.inputMode != "" {
		return false
	}
	d := c.session.Drill
	return d != nil && !d.Ended && (c.openPage == nil || c.openPage.keyContext == "")
}

// shownBindings returns the key bindings that the screen lists.
func (c *Cockpit) shownBindings() []keyBinding {
	return slices.DeleteFunc(c.activeBindings(), func(b keyBinding) bool { return c.keyOpensPrompt(b.keyNames()[0]) })
}

func (c *Cockpit) activeBindings() []keyBinding {
	switch p := c.openPage; {
	case c.inputMode != "":
		return keyBindingsForContext(c.inputMode)
	case p == nil:
		return keyBindingsForContext("overview")
	case p.keyContext != "":
		return keyBindingsForContext(p.keyContext)
	case p.selected() != nil:
		return keyBindingsForContext("list")
	case p.render != nil:
		return keyBindingsForContext("view")
	case p.explainedObject != "":
		return append(keyBindingsForContext("why"), keyBindingsForContext("told")...)
	case p.generateText != nil:
		return keyBindingsForContext("told")
	}
	return keyBindingsForContext("text")
}

// keyNames returns the binding's keys under the names that Key accepts.
func (b *keyBinding) keyNames() []string {
	names := strings.FieldsFunc(b.keys, func(r rune) bool { return r == ' ' || r == '|' })
	for i, shown := range names {
		names[i] = cmp.Or(map[string]string{"space": " ", "↑": "up", "↓": "down", "←": "left", "→": "right", "pg↑": "pageup",
			"pg↓": "pagedown"}[shown], shown)
	}
	return names
}

func findBinding(keys []keyBinding, name string) *keyBinding {
	for i := range keys {
		if slices.Contains(keys[i].keyNames(), name) {
			return &keys[i]
		}
	}
	return nil
}

// HandleKey handles a key: a character, or a name such as up, enter, esc or ctrl-c.
func (c *Cockpit) HandleKey(name string) {
	if name != "q" && name != "ctrl-c" && name != "n" {
		c.confirmingQuit = false
	}
	if c.focusedList().lines == nil { // the list was just opened and has no lines yet
		c.refresh()
	}
	if c.inputMode == "" {
		c.statusMessage = ""
	}
	if c.keyOpensPrompt(name) {
		c.openPrompt("")
	}
	switch b := findBinding(c.activeBindings(), name); {
	case b != nil && c.quiz.current != nil && c.openPage == nil && strings.Contains(" ]e", name):
		c.continueLesson() // time cannot advance until the question is answered
	case b != nil:
		c.keyHandlers()[b.action](name)
	case c.inputMode != "":
		c.editInput(name)
	case findBinding(keyBindingsForContext("overview"), name) != nil:
		c.statusMessage = name + " works only on the overview; press esc to go there"
	case name != "":
		c.statusMessage = name + " does nothing here; ? shows the keys"
	}
}

// footerBindings returns the key hints for the footer. If not all fit, the last one is kept, because it opens the help.
func (c *Cockpit) footerBindings() []keyBinding {
	fits := map[string]func() bool{
		"goOn":      func() bool { return c.quiz.inProgress() || c.course != nil && !c.session.Drill.HidesRootCauses() },
		"interrupt": c.isCommandRunning, "start": func() bool { return c.startableMachine() != "" },
		"why": func() bool { return !c.session.Drill.HidesRootCauses() },
	}
	width := -2
	all := slices.DeleteFunc(c.shownBindings(), func(b keyBinding) bool {
		return b.footerHint == "" || fits[b.action] != nil && !fits[b.action]()
	})
	for _, b := range all {
		width += layout.Width(b.footerHint) + 2
	}
	for ; len(all) > 2 && width > c.width-2; all = slices.Delete(all, len(all)-2, len(all)-1) {
		width -= layout.Width(all[len(all)-2].footerHint) + 2
	}
	return all
}

func (c *Cockpit) showHelp() {
	title, keys := "Keys for this page; the overview (esc) has more", c.shownBindings()
	if c.openPage == nil {
		title, keys = "Keys for the overview", slices.Concat(keys, []keyBinding{{}, {help: "The rows"}}, keyBindingsForContext("rows"))
	}
	if c.session.Drill.HidesRootCauses() {
		keys = append(keyBindingsForContext("drill"), keys...)
	}
	c.openPage = &page{title: title, parent: c.openPage, keyContext: "help", render: func(f *clusterFrame, width int) []screenLine {
		var all []timelineEntry
		for _, b := range keys {
			shown, _, _ := strings.Cut(b.keys, "|")
			all = append(all, timelineEntry{shown, []story.Line{{Text: b.help}}})
		}
		return f.layoutTimelineEntries(all, width, unlimitedLength)
	}}
}

// textInput is a single- or multi-line text editor with a history.
type textInput struct {
	text                 []rune
	cursor               int // cursor position, in runes
	history              []string
	historyOffset        int      // number of entries back in the history; 0 for the new command
	draft                string   // the new command, saved while browsing the history
	completionCandidates []string // completion candidates
}

func (l *textInput) set(text string) {
	l.text = []rune(text)
	l.cursor = len([]rune(text))
	l.completionCandidates = nil
}

func (l *textInput) insert(text string) {
	l.text, l.cursor = slices.Insert(l.text, l.cursor, []rune(text)...), l.cursor+len([]rune(text))
}

func (l *textInput) addToHistory(command string) {
	if n := len(l.history); command != "" && (n == 0 || l.history[n-1] != command) {
		l.history = append(l.history, command)
	}
}

// recallFromHistory moves backward (way 1) or forward (way -1) through the history to the next entry that contains part.
func (l *textInput) recallFromHistory(way int, part string) {
	all := append(slices.Clone(l.history), l.draft)
	for back := l.historyOffset + way; back >= 0 && back < len(all); back += way {
		if found := all[len(l.history)-back]; strings.Contains(found, part) && found != string(l.text) {
			l.historyOffset = back
			l.set(found)
			return
		}
	}
}

// wordStart returns the offset at which the word before the cursor starts.
func (l *textInput) wordStart() int {
	words := strings.TrimRightFunc(string(l.text[:l.cursor]), unicode.IsSpace)
	return len([]rune(words[:strings.LastIndexFunc(words, unicode.IsSpace)+1]))
}

// handleKey applies a bash-style editing key, or inserts a character.
func (l *textInput) handleKey(name string) {
	l.completionCandidates = nil
	if l.historyOffset == 0 {
		l.draft = string(l.text)
	}
	name = cmp.Or(map[string]string{"ctrl-a": "home", "ctrl-b": "left", "ctrl-d": "delete", "ctrl-e": "end",
		"ctrl-f": "right", "ctrl-n": "down", "ctrl-p": "up"}[name], name)
	end := len(l.text)
	before := max(l.cursor-1, 0)
	after := min(l.cursor+1, len(l.text))
	cuts := map[string][2]int{"backspace": {before, l.cursor}, "delete": {l.cursor, after}, "ctrl-u": {0, l.cursor},
		"ctrl-k": {l.cursor, end}, "ctrl-w": {l.wordStart(), l.cursor},
		// empty ranges only move the cursor
		"left": {before, before}, "right": {after, after}, "home": {0, 0}, "end": {end, end}}
	if part, cuts := cuts[name]; cuts {
		l.text, l.cursor = slices.Delete(l.text, part[0], part[1]), part[0]
	} else if way := map[string]int{"up": 1, "down": -1, "ctrl-r": 1}[name]; way != 0 {
		l.recallFromHistory(way, map[string]string{"ctrl-r": l.draft}[name])
	} else if !strings.HasPrefix(name, "ctrl-") && !strings.HasPrefix(name, "page") {
		l.insert(name)
	}
}

func (c *Cockpit) tabComplete() {
	l := &c.input
	before := string(l.text[:l.cursor])
	at, words := completions(c.session, before)
	l.completionCandidates = nil
	if len(words) == 0 {
		return
	}
	// the common prefix of the smallest and largest word is common to all
	common, last := slices.Min(words), slices.Max(words)
	for !strings.HasPrefix(last, common) {
		common = strings.ToValidUTF8(common[:len(common)-1], "")
	}
	if len(words) > 1 {
		l.completionCandidates = words
	} else if !strings.HasSuffix(common, "/") {
		common += " "
	}
	if more, fits := strings.CutPrefix(common, before[at:]); fits {
		l.insert(more)
	}
}

func (c *Cockpit) openPrompt(begin string) {
	c.inputMode = "prompt"
	c.statusMessage = ""
	c.input.historyOffset = 0
	c.input.set(strings.TrimPrefix(begin, "$"))
}

func (c *Cockpit) openFilter() {
	c.openPrompt(*c.activeFilter())
	c.inputMode = "filter"
	c.input.completionCandidates = []string{"text or regular expression; prefix with ! to hide matches"}
}

// acceptFilter ends filter input. A navigation key also takes effect in the list.
func (c *Cockpit) acceptFilter(key string) {
	c.inputMode = ""
	if key != "enter" {
		c.HandleKey(key)
	}
}

// editInput applies a key to the text being typed. A filter takes effect immediately.
func (c *Cockpit) editInput(key string) {
	c.input.handleKey(key)
	if c.inputMode == "filter" {
		*c.activeFilter() = string(c.input.text)
	}
}

// submitInput runs the typed text as a UI command, a drill command or a cluster command. If the text is incomplete, it
// starts a continuation line.
func (c *Cockpit) submitInput() {
	typed := string(c.input.text)
	text := strings.TrimSpace(typed)
	if c.runUICommand(text) || c.runDrillBuiltin(text) {
		return
	}
	commands, rest := shell.SplitCommands(typed + "\n")
	if c.quiz.current == nil && strings.TrimSpace(rest) != "" {
		c.input.cursor = len(c.input.text)
		c.input.insert("\n")
		return
	}
	c.inputMode = ""
	// While a question is open, commands run on a copy of the cluster so that the answer stays valid.
	if c.quiz.current != nil || !c.session.Drill.HidesRootCauses() && session.IsReadOnly(text) {
		c.input.addToHistory(text)
		c.openReadOnlyCommandPage(text)
		return
	}
	c.queuedCommands, c.queuedCommandsSharePage = append(c.queuedCommands, commands...), len(commands) > 1
	c.runNextQueuedCommand() // Advance runs the remaining commands in turn
}

// runUICommand executes a command of the UI itself, and reports whether command was one.
func (c *Cockpit) runUICommand(command string) bool {
	view, isView := strings.CutPrefix(command, ":")
	word, rest, _ := strings.Cut(strings.TrimSpace(view), " ")
	rest = strings.TrimSpace(rest)
	leaves := word == "q" || word == "quit" || word == "exit" && (isView || !c.session.Shell().HasNestedShell())
	object, _ := parseWhyArguments(rest)
	explains := word == "why" && object != ""
	if !isView && !leaves && !explains && word != "save" && word != "" {
		return false
	}
	c.inputMode = ""
	if c.openPage != nil && c.openPage.render == nil { // close a static page, which would show stale content
		c.openPage = nil
	}
	c.input.addToHistory(command)
	quit := func(string) { c.quit() }
	takes := map[string]func(string){"until": c.runUntil, "note": c.setTimelineNote, "name": c.nameBranch, "save": c.save, "why": c.runWhyCommand,
		"sequence": func(object string) { c.showSequence(cmp.Or(object, c.objectToExplain())) },
		"tries":    func(string) { c.showBranches() }, "clients": func(string) { c.showClients() },
		"q": quit, "quit": quit, "exit": quit}[word]
	switch at, timed := scenario.ParseScenarioTime(word); {
	case word == "":
	case takes != nil:
		takes(rest)
	case timed && rest == "":
		c.goTo(at)
	default:
		c.openView(strings.Fields(view))
	}
	return true
}

func (c *Cockpit) runNextQueuedCommand() {
	if len(c.queuedCommands) > 0 {
		command := c.queuedCommands[0]
		c.queuedCommands = c.queuedCommands[1:]
		c.runCommand(command)
	}
	c.queuedCommandsSharePage = c.queuedCommandsSharePage && len(c.queuedCommands) > 0
}

// Paste inserts pasted text. If it consists of several complete lines, they run immediately.
func (c *Cockpit) Paste(text string) {
	if c.inputMode == "filter" {
		c.editInput(story.FirstLine(text))
		return
	}
	if c.inputMode == "" {
		c.HandleKey("$")
		if c.inputMode == "" { // the prompt cannot open here, and the status line says so
			return
		}
	}
	lines := strings.TrimRight(text, "\n")
	c.input.insert(lines)
	if lines != text && strings.Contains(lines, "\n") {
		c.HandleKey("enter")
	}
}

// promptPrefix returns the shell prompt, which names the machine unless it is the admin machine.
func (c *Cockpit) promptPrefix() string {
	if place := strings.TrimSpace(c.session.PromptHostAndDir()); place != "" {
		return "root@" + place + "# "
	}
	return "$ "
}

// drawPrompt draws the input with its last line at row y, and the completion candidates above it.
func (c *Cockpit) drawPrompt(y int) {
	begin := map[string]string{"answer": "Your answer: ", "filter": "/", "prompt": c.promptPrefix()}[c.inputMode]
	typed, words := string(c.input.text), c.input.completionCandidates
	if view, isView := strings.CutPrefix(typed, ":"); isView && c.inputMode == "prompt" {
		begin = ""
		if words == nil && !strings.Contains(view, " ") {
			_, words = completions(c.session, typed)
			words = words[:min(len(words), 10)] // A heuristic limit; Tab lists all candidates.
		}
	}
	wrap := func(text string) []string {
		return strings.Split(runeWidthRules.Wrap(begin+strings.ReplaceAll(text, "\n", "\n> ")+" ", c.width-3), "\n")
	}
	lines, before := wrap(typed), wrap(string(c.input.text[:c.input.cursor]))
	above := max(len(lines)-c.height/2, 0) // number of leading lines that do not fit
	top := y - len(lines) + above + 1
	c.overlay(y, styleStrong, lines[above:]...)
	c.highlight(layout.Width(before[len(before)-1]), top+len(before)-1-above, 1) // draw the cursor
	if len(words) > 0 {
		words = layout.Wrap(strings.Join(words, layout.NBSP+" "), c.width-2)
		if most := max(c.height/4, 1); len(words) > most {
			words = append(words[:most-1], truncateToWidth(words[most-1]+" …", c.width-2))
		}
		c.overlay(top-1, styleDim, words...)
	}
}
