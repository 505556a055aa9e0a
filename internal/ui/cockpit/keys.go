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
var keyTable string

var columnSeparator = regexp.MustCompile(`  +`)

func bindingsFor(on string) (all []keyBinding) {
	for row := range strings.Lines(keyTable) {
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

// actions returns the key handlers, keyed by their names in keys.txt.
func (c *Cockpit) actions() map[string]func(key string) {
	do := func(act func()) func(string) { return func(string) { act() } }
	return map[string]func(key string){
		"ask": c.openPrompt, "changeSpeed": c.changeSpeed, "edit": c.editInput, "flip": c.switchAttempt, "inspect": c.inspect, "jump": c.jumpToEvent,
		"keep": c.acceptFilter, "leave": c.escape, "lookAround": c.postponeQuestion, "pick": c.pickMenuEntry, "scroll": c.scroll,
		"shift": c.scrubTime, "": func(string) {},
		"answer": do(c.submitAnswer), "complete": do(c.complete), "enter": do(c.submitInput), "event": do(c.stepOneEvent),
		"filter": do(c.openFilter), "follow": do(c.toggleScenarioSteps), "goOn": do(c.continueLesson), "heal": do(c.heal), "help": do(c.showHelp),
		"interrupt": do(c.interrupt), "mark": do(c.cyclePartitionSide), "mend": do(c.applySuggestedFix), "menu": do(c.openActionMenu),
		"moment": do(c.copyLink), "nextPane": do(c.nextPane), "note": do(func() { c.openPrompt(":note ") }),
		"openRow": do(c.openRow), "quit": do(c.quit), "redo": do(c.redo), "start": do(c.startMachine),
		"stepwise": do(c.togglePauseAtEvents), "toggle": do(c.togglePause), "undo": do(c.undo), "why": do(c.explainSelected),
	}
}

// startsCommand reports whether a key opens the prompt. In a drill, letters do, so that typing kubectl without the $
// does not trigger undo or inject faults. The letters that remain shortcuts start no common command.
func (c *Cockpit) startsCommand(name string) bool {
	letter := []rune(name)
	if len(letter) != 1 || !unicode.IsLetter(letter[0]) || strings.Contains("bnqru", name) || c.inputMode != "" {
		return false
	}
	d := c.session.Drill
	return d != nil && !d.Over && (c.page == nil || c.page.keyContext == "")
}

// shownBindings returns the key bindings that the screen lists.
func (c *Cockpit) shownBindings() []keyBinding {
	return slices.DeleteFunc(c.activeBindings(), func(b keyBinding) bool { return c.startsCommand(b.keyNames()[0]) })
}

func (c *Cockpit) activeBindings() []keyBinding {
	switch p := c.page; {
	case c.inputMode != "":
		return bindingsFor(c.inputMode)
	case p == nil:
		return bindingsFor("overview")
	case p.keyContext != "":
		return bindingsFor(p.keyContext)
	case p.selected() != nil:
		return bindingsFor("list")
	case p.render != nil:
		return bindingsFor("view")
	case p.generate != nil:
		return bindingsFor("told")
	}
	return bindingsFor("text")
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

// Key handles a key: a character, or a name such as up, enter, esc or ctrl-c.
func (c *Cockpit) Key(name string) {
	if name != "q" && name != "ctrl-c" && name != "n" {
		c.confirming = false
	}
	if c.focusedList().lines == nil { // the list was just opened and has no lines yet
		c.refresh()
	}
	if c.inputMode == "" {
		c.message = ""
	}
	if c.startsCommand(name) {
		c.openPrompt("")
	}
	switch b := findBinding(c.activeBindings(), name); {
	case b != nil && c.quiz.current != nil && c.page == nil && strings.Contains(" ]e", name):
		c.continueLesson() // time cannot advance until the question is answered
	case b != nil:
		c.actions()[b.action](name)
	case c.inputMode != "":
		c.editInput(name)
	case findBinding(bindingsFor("overview"), name) != nil:
		c.message = name + " works only on the overview; esc goes there"
	case name != "":
		c.message = name + " does nothing here; ? shows the keys"
	}
}

// footerBindings returns the key hints for the footer. If not all fit, the last one is kept, because it opens the help.
func (c *Cockpit) footerBindings() []keyBinding {
	fits := map[string]func() bool{
		"goOn":      func() bool { return c.quiz.inProgress() || c.course != nil && !c.session.Drill.HidesCauses() },
		"interrupt": c.isCommandRunning, "start": func() bool { return c.startableMachine() != "" },
		"why": func() bool { return !c.session.Drill.HidesCauses() },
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
	title, keys := "Keys of this page; the overview (esc) has more", c.shownBindings()
	if c.page == nil {
		title, keys = "Keys of the overview", slices.Concat(keys, []keyBinding{{}, {help: "The rows"}}, bindingsFor("rows"))
	}
	if c.session.Drill.HidesCauses() {
		keys = append(bindingsFor("drill"), keys...)
	}
	c.page = &page{title: title, parent: c.page, keyContext: "help", render: func(f *frame, width int) []screenLine {
		var all []timedEntry
		for _, b := range keys {
			shown, _, _ := strings.Cut(b.keys, "|")
			all = append(all, timedEntry{shown, []story.Line{{Text: b.help}}})
		}
		return f.layoutEntries(all, width, unlimited)
	}}
}

// textInput is a single- or multi-line text editor with a history.
type textInput struct {
	text          []rune
	cursor        int // cursor position, in runes
	history       []string
	historyOffset int      // number of entries back in the history; 0 for the new command
	draft         string   // the new command, saved while browsing the history
	candidates    []string // completion candidates
}

func (l *textInput) set(text string) {
	l.text = []rune(text)
	l.cursor = len([]rune(text))
	l.candidates = nil
}

func (l *textInput) insert(text string) {
	l.text, l.cursor = slices.Insert(l.text, l.cursor, []rune(text)...), l.cursor+len([]rune(text))
}

func (l *textInput) addToHistory(command string) {
	if n := len(l.history); command != "" && (n == 0 || l.history[n-1] != command) {
		l.history = append(l.history, command)
	}
}

// recall moves backward (way 1) or forward (way -1) through the history to the next entry that contains part.
func (l *textInput) recall(way int, part string) {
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
	l.candidates = nil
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
		l.recall(way, map[string]string{"ctrl-r": l.draft}[name])
	} else if !strings.HasPrefix(name, "ctrl-") && !strings.HasPrefix(name, "page") {
		l.insert(name)
	}
}

func (c *Cockpit) complete() {
	l := &c.input
	before := string(l.text[:l.cursor])
	at, words := completions(c.session, before)
	l.candidates = nil
	if len(words) == 0 {
		return
	}
	// the common prefix of the smallest and largest word is common to all
	common, last := slices.Min(words), slices.Max(words)
	for !strings.HasPrefix(last, common) {
		common = strings.ToValidUTF8(common[:len(common)-1], "")
	}
	if len(words) > 1 {
		l.candidates = words
	} else if !strings.HasSuffix(common, "/") {
		common += " "
	}
	if more, fits := strings.CutPrefix(common, before[at:]); fits {
		l.insert(more)
	}
}

func (c *Cockpit) openPrompt(begin string) {
	c.inputMode = "prompt"
	c.message = ""
	c.input.historyOffset = 0
	c.input.set(strings.TrimPrefix(begin, "$"))
}

func (c *Cockpit) openFilter() {
	c.openPrompt(*c.filter())
	c.inputMode = "filter"
	c.input.candidates = []string{"text or regular expression; a ! before it hides what matches"}
}

// acceptFilter ends filter input. A navigation key also takes effect in the list.
func (c *Cockpit) acceptFilter(key string) {
	c.inputMode = ""
	if key != "enter" {
		c.Key(key)
	}
}

// editInput applies a key to the text being typed. A filter takes effect immediately.
func (c *Cockpit) editInput(key string) {
	c.input.handleKey(key)
	if c.inputMode == "filter" {
		*c.filter() = string(c.input.text)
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
	if c.quiz.current != nil || !c.session.Drill.HidesCauses() && session.IsReadOnly(text) {
		c.input.addToHistory(text)
		c.openReadOnly(text)
		return
	}
	c.queue, c.batch = append(c.queue, commands...), len(commands) > 1
	c.dequeue() // Advance runs the remaining commands in turn
}

// runUICommand executes a command of the UI itself, and reports whether command was one.
func (c *Cockpit) runUICommand(command string) bool {
	view, looks := strings.CutPrefix(command, ":")
	word, rest, _ := strings.Cut(strings.TrimSpace(view), " ")
	rest = strings.TrimSpace(rest)
	leaves := word == "q" || word == "quit" || word == "exit" && (looks || !c.session.Shell().Nested())
	explains := word == "why" && len(strings.Fields(rest)) == 1
	if !looks && !leaves && !explains && word != "save" && word != "" {
		return false
	}
	c.inputMode = ""
	if c.page != nil && c.page.render == nil { // close a static page, which would show stale content
		c.page = nil
	}
	c.input.addToHistory(command)
	quit := func(string) { c.quit() }
	takes := map[string]func(string){"until": c.runUntil, "note": c.setNote, "name": c.nameAttempt, "save": c.save, "why": c.explain,
		"tries": func(string) { c.showAttempts() }, "clients": func(string) { c.showClients() },
		"q": quit, "quit": quit, "exit": quit}[word]
	switch at, timed := scenario.ParseClock(word); {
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

func (c *Cockpit) dequeue() {
	if len(c.queue) > 0 {
		command := c.queue[0]
		c.queue = c.queue[1:]
		c.runCommand(command)
	}
	c.batch = c.batch && len(c.queue) > 0
}

// Paste inserts pasted text. If it consists of several complete lines, they run immediately.
func (c *Cockpit) Paste(text string) {
	if c.inputMode == "filter" {
		c.editInput(story.FirstLine(text))
		return
	}
	if c.inputMode == "" {
		c.Key("$")
		if c.inputMode == "" { // the prompt cannot open here, and the status line says so
			return
		}
	}
	lines := strings.TrimRight(text, "\n")
	c.input.insert(lines)
	if lines != text && strings.Contains(lines, "\n") {
		c.Key("enter")
	}
}

// promptPrefix returns the shell prompt, which names the machine unless it is the admin machine.
func (c *Cockpit) promptPrefix() string {
	if place := strings.TrimSpace(c.session.PromptLocation()); place != "" {
		return "root@" + place + "# "
	}
	return "$ "
}

// drawPrompt draws the input with its last line at row y, and the completion candidates above it.
func (c *Cockpit) drawPrompt(y int) {
	begin := map[string]string{"answer": "Your answer: ", "filter": "/", "prompt": c.promptPrefix()}[c.inputMode]
	typed, words := string(c.input.text), c.input.candidates
	if view, looks := strings.CutPrefix(typed, ":"); looks && c.inputMode == "prompt" {
		begin = ""
		if words == nil && !strings.Contains(view, " ") {
			_, words = completions(c.session, typed)
			words = words[:min(len(words), 10)] // A heuristic limit; Tab lists all candidates.
		}
	}
	wrap := func(text string) []string {
		return strings.Split(textMetrics.Wrap(begin+strings.ReplaceAll(text, "\n", "\n> ")+" ", c.width-3), "\n")
	}
	lines, before := wrap(typed), wrap(string(c.input.text[:c.input.cursor]))
	above := max(len(lines)-c.height/2, 0) // number of leading lines that do not fit
	top := y - len(lines) + above + 1
	c.overlay(y, toneStrong, lines[above:]...)
	c.highlight(layout.Width(before[len(before)-1]), top+len(before)-1-above, 1) // draw the cursor
	if len(words) > 0 {
		words = layout.Wrap(strings.Join(words, layout.NBSP+" "), c.width-2)
		if most := max(c.height/4, 1); len(words) > most {
			words = append(words[:most-1], clip(words[most-1]+" …", c.width-2))
		}
		c.overlay(top-1, toneDim, words...)
	}
}
