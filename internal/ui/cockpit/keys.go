package cockpit

import (
	"cmp"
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

// keyOpensPrompt reports whether a key opens the prompt. In a drill, letters do, so that typing kubectl without the $
// does not trigger undo or inject faults. For the letters that remain shortcuts, see undoMistakenShortcuts.
func (c *Cockpit) keyOpensPrompt(name string) bool {
	letter := []rune(name)
	if len(letter) != 1 || !unicode.IsLetter(letter[0]) || strings.Contains("bnqru", name) || c.inputMode != noKeyContext {
		return false
	}
	d := c.session.Drill
	return d != nil && !d.Ended && (c.openPage == nil || c.openPage.keyContext == noKeyContext)
}

// shownBindings returns the key bindings that the screen lists.
func (c *Cockpit) shownBindings() []keyBinding {
	return slices.DeleteFunc(c.activeBindings(), func(b keyBinding) bool { return c.keyOpensPrompt(b.keyNames()[0]) })
}

func (c *Cockpit) activeBindings() []keyBinding {
	switch p := c.openPage; {
	case c.inputMode != noKeyContext:
		return c.bindingsFor(c.inputMode)
	case p == nil:
		return c.bindingsFor(contextOverview)
	case p.keyContext != noKeyContext:
		return c.bindingsFor(p.keyContext)
	case p.selected() != nil:
		return c.bindingsFor(contextList)
	case p.render != nil:
		return c.bindingsFor(contextView)
	case p.explainedObject != "":
		return append(c.bindingsFor(contextWhyOutput), c.bindingsFor(contextTimeDependentOutput)...)
	case p.generateText != nil:
		return c.bindingsFor(contextTimeDependentOutput)
	}
	return c.bindingsFor(contextOutput)
}

// HandleKey handles a key: a character, or a name such as up, enter, esc or ctrl-c.
func (c *Cockpit) HandleKey(name string) {
	if name != "q" && name != "ctrl-c" && name != "n" {
		c.confirmingQuit = false
	}
	if c.focusedList().lines == nil { // the list was just opened and has no lines yet
		c.refresh()
	}
	if c.inputMode == noKeyContext {
		c.statusMessage = ""
	}
	c.trackShortcut(name)
	if c.keyOpensPrompt(name) {
		c.openPrompt("")
	}
	switch b := findBinding(c.activeBindings(), name); {
	case b != nil && c.quiz.current != nil && c.openPage == nil && strings.Contains(" ]e", name):
		c.continueLesson() // time cannot advance until the question is answered
	case b != nil:
		if b.handle != nil {
			b.handle(name)
		}
	case c.inputMode != noKeyContext:
		c.editInput(name)
	case findBinding(c.bindingsFor(contextOverview), name) != nil:
		c.statusMessage = name + " works only on the overview; press esc to go there"
	case name != "":
		c.statusMessage = name + " does nothing here; ? shows the keys"
	}
}

// footerBindings returns the key hints for the footer. If not all fit, the last one is kept, because it opens the help.
func (c *Cockpit) footerBindings() []keyBinding {
	width := -2
	all := slices.DeleteFunc(c.shownBindings(), func(b keyBinding) bool {
		return b.footerHint == "" || b.showHint != nil && !b.showHint()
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
	title := "Keys for this page; the overview (esc) has more"
	keys := c.shownBindings()
	if c.openPage == nil {
		title, keys = "Keys for the overview", slices.Concat(keys, []keyBinding{{}, {help: "The rows"}}, rowLegend)
	}
	if c.session.Drill.HidesRootCauses() {
		keys = slices.Concat(drillHelp, keys)
	}
	c.openPage = &page{title: title, parent: c.openPage, keyContext: contextHelp, render: func(f *clusterFrame, width int) []screenLine {
		var all []timelineEntry
		for _, b := range keys {
			all = append(all, timelineEntry{b.keys, []story.Line{{Text: b.help}}})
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

func (t *textInput) set(text string) {
	t.text = []rune(text)
	t.cursor = len([]rune(text))
	t.completionCandidates = nil
}

func (t *textInput) insert(text string) {
	t.text, t.cursor = slices.Insert(t.text, t.cursor, []rune(text)...), t.cursor+len([]rune(text))
}

func (t *textInput) addToHistory(command string) {
	if n := len(t.history); command != "" && (n == 0 || t.history[n-1] != command) {
		t.history = append(t.history, command)
	}
}

// recallFromHistory moves backward (step 1) or forward (step -1) through the history to the next entry that contains part.
func (t *textInput) recallFromHistory(step int, part string) {
	all := append(slices.Clone(t.history), t.draft)
	for back := t.historyOffset + step; back >= 0 && back < len(all); back += step {
		if found := all[len(t.history)-back]; strings.Contains(found, part) && found != string(t.text) {
			t.historyOffset = back
			t.set(found)
			return
		}
	}
}

// deleteRange deletes the runes from start up to end, and leaves the cursor in their place.
func (t *textInput) deleteRange(start, end int) {
	t.text = slices.Delete(t.text, start, end)
	t.cursor = start
}

// wordStart returns the offset at which the word before the cursor starts.
func (t *textInput) wordStart() int {
	words := strings.TrimRightFunc(string(t.text[:t.cursor]), unicode.IsSpace)
	return len([]rune(words[:strings.LastIndexFunc(words, unicode.IsSpace)+1]))
}

// handleKey applies a bash-style editing key, or inserts a character.
func (t *textInput) handleKey(name string) {
	t.completionCandidates = nil
	if t.historyOffset == 0 {
		t.draft = string(t.text)
	}
	before := max(t.cursor-1, 0)
	after := min(t.cursor+1, len(t.text))
	switch name {
	case "left", "ctrl-b":
		t.cursor = before
	case "right", "ctrl-f":
		t.cursor = after
	case "home", "ctrl-a":
		t.cursor = 0
	case "end", "ctrl-e":
		t.cursor = len(t.text)
	case "backspace":
		t.deleteRange(before, t.cursor)
	case "delete", "ctrl-d":
		t.deleteRange(t.cursor, after)
	case "ctrl-u":
		t.deleteRange(0, t.cursor)
	case "ctrl-k":
		t.deleteRange(t.cursor, len(t.text))
	case "ctrl-w":
		t.deleteRange(t.wordStart(), t.cursor)
	case "up", "ctrl-p":
		t.recallFromHistory(1, "")
	case "down", "ctrl-n":
		t.recallFromHistory(-1, "")
	case "ctrl-r":
		t.recallFromHistory(1, t.draft)
	default:
		if !strings.HasPrefix(name, "ctrl-") && !strings.HasPrefix(name, "page") {
			t.insert(name)
		}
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
	c.inputMode = contextPromptInput
	c.statusMessage = ""
	c.input.historyOffset = 0
	c.input.set(strings.TrimPrefix(begin, "$"))
}

func (c *Cockpit) openFilter() {
	c.openPrompt(*c.activeFilter())
	c.inputMode = contextFilterInput
	c.input.completionCandidates = []string{"text or regular expression; prefix with ! to hide matches"}
}

// acceptFilter ends filter input. A navigation key also takes effect in the list.
func (c *Cockpit) acceptFilter(key string) {
	c.inputMode = noKeyContext
	if key != "enter" {
		c.HandleKey(key)
	}
}

// editInput applies a key to the text being typed. A filter takes effect immediately.
func (c *Cockpit) editInput(key string) {
	c.input.handleKey(key)
	if c.inputMode == contextFilterInput {
		*c.activeFilter() = string(c.input.text)
	}
}

// earlierStatusPattern matches a line whose first command uses $? outside of single quotes.
var earlierStatusPattern = regexp.MustCompile(`^([^;&|\n']|'[^']*')*\$\?`)

// submitInput runs the typed text as a UI command, a drill command or a cluster command. If the text is incomplete, it
// starts a continuation line.
func (c *Cockpit) submitInput() {
	c.undoMistakenShortcuts()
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
	c.inputMode = noKeyContext
	if c.lastCommandRanInCopy && earlierStatusPattern.MatchString(text) {
		c.input.addToHistory(text)
		c.statusMessage = "The last command ran in a copy of the cluster, so $? is unknown. Put both on one line: COMMAND; echo $?"
		return
	}
	// While a question is open, commands run on a copy of the cluster so that the answer stays valid.
	if c.quiz.current != nil || !c.session.Drill.HidesRootCauses() && session.IsReadOnly(text) {
		c.input.addToHistory(text)
		c.openReadOnlyCommandPage(text)
		c.lastCommandRanInCopy = true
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
	leaves := word == "q" || word == "quit" || word == "exit" && (isView || !c.session.PromptAt(c.viewTime).IsNested)
	object, _ := parseWhyArguments(rest)
	explains := word == "why" && object != ""
	if !isView && !leaves && !explains && word != "save" && word != "" {
		return false
	}
	c.inputMode = noKeyContext
	if c.openPage != nil && c.openPage.render == nil { // close a static page, which would show stale content
		c.openPage = nil
	}
	c.input.addToHistory(command)
	switch word {
	case "":
	case "until":
		c.runUntil(rest)
	case "note":
		c.setTimelineNote(rest)
	case "name":
		c.nameBranch(rest)
	case "save":
		c.save(rest)
	case "why":
		c.runWhyCommand(rest)
	case "sequence":
		c.showSequence(cmp.Or(rest, c.objectToExplain()))
	case "tries":
		c.showBranches()
	case "clients":
		c.showClients()
	case "q", "quit", "exit":
		c.quit()
	default:
		if at, isTime := scenario.ParseScenarioTime(word); isTime && rest == "" {
			c.goTo(at)
		} else {
			c.openView(strings.Fields(view))
		}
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
	if c.inputMode == contextFilterInput {
		c.editInput(story.FirstLine(text))
		return
	}
	if c.inputMode == noKeyContext {
		c.HandleKey("$")
		if c.inputMode == noKeyContext { // the prompt cannot open here, and the status line says so
			return
		}
	}
	lines := strings.TrimRight(text, "\n")
	c.input.insert(lines)
	if lines != text && strings.Contains(lines, "\n") {
		c.HandleKey("enter")
	}
}

// promptPrefix returns the shell prompt at the time shown, which names the machine unless it is the admin machine.
func (c *Cockpit) promptPrefix() string {
	if place := c.session.PromptAt(c.viewTime).HostAndDir; place != "" {
		return "root@" + place + "# "
	}
	return "$ "
}

// drawPrompt draws the input with its last line at row y, and the completion candidates above it.
func (c *Cockpit) drawPrompt(y int) {
	var begin string
	switch c.inputMode {
	case contextAnswerInput:
		begin = "Your answer: "
	case contextFilterInput:
		begin = "/"
	case contextPromptInput:
		begin = c.promptPrefix()
	}
	typed := string(c.input.text)
	words := c.input.completionCandidates
	if view, isView := strings.CutPrefix(typed, ":"); isView && c.inputMode == contextPromptInput {
		begin = ""
		if words == nil && !strings.Contains(view, " ") {
			_, words = completions(c.session, typed)
			words = words[:min(len(words), 10)] // Suggest at most ten view names while the user types (a heuristic). Tab lists them all.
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
