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
type binding struct{ on, keys, act, brief, does string }

//go:embed keys.txt
var keys string

var columnsApart = regexp.MustCompile(`  +`)

func bindings(on string) (all []binding) {
	for row := range strings.Lines(keys) {
		cells := columnsApart.Split(strings.TrimSpace(row), -1)
		if len(cells) != 5 || !slices.Contains(strings.Split(cells[0], ","), on) {
			continue
		}
		for i, cell := range cells {
			cells[i] = strings.TrimPrefix(cell, "-")
		}
		all = append(all, binding{cells[0], cells[1], cells[2], cells[3], cells[4]})
	}
	return all
}

// actions returns the key handlers, keyed by their names in keys.txt.
func (c *Cockpit) acts() map[string]func(key string) {
	do := func(act func()) func(string) { return func(string) { act() } }
	return map[string]func(key string){
		"ask": c.ask, "changeSpeed": c.changeSpeed, "edit": c.edit, "flip": c.flip, "inspect": c.inspect, "jump": c.jump,
		"keep": c.keep, "leave": c.leave, "lookAround": c.lookAround, "pick": c.pick, "scroll": c.scroll,
		"shift": c.shift, "": func(string) {},
		"answer": do(c.answer), "complete": do(c.complete), "enter": do(c.enter), "event": do(c.event),
		"filter": do(c.askFilter), "follow": do(c.follow), "goOn": do(c.goOn), "heal": do(c.heal), "help": do(c.help),
		"interrupt": do(c.interrupt), "mark": do(c.mark), "mend": do(c.mend), "menu": do(c.menu),
		"moment": do(c.moment), "nextPane": do(c.nextPane), "note": do(func() { c.ask(":note ") }),
		"openRow": do(c.openRow), "quit": do(c.quit), "redo": do(c.redo), "start": do(c.start),
		"stepwise": do(c.stepwise), "toggle": do(c.toggle), "undo": do(c.undo), "why": do(c.why),
	}
}

// startsCommand reports whether a key opens the prompt. In a drill, letters do, so that typing kubectl without the $
// does not trigger undo or inject faults. The letters that remain shortcuts start no common command.
func (c *Cockpit) writes(name string) bool {
	letter := []rune(name)
	if len(letter) != 1 || !unicode.IsLetter(letter[0]) || strings.Contains("bnqru", name) || c.typing != "" {
		return false
	}
	d := c.session.Drill
	return d != nil && !d.Over && (c.page == nil || c.page.keys == "")
}

// shownBindings returns the key bindings that the screen lists.
func (c *Cockpit) shownKeys() []binding {
	return slices.DeleteFunc(c.keysOf(), func(b binding) bool { return c.writes(b.names()[0]) })
}

func (c *Cockpit) keysOf() []binding {
	switch p := c.page; {
	case c.typing != "":
		return bindings(c.typing)
	case p == nil:
		return bindings("overview")
	case p.keys != "":
		return bindings(p.keys)
	case p.selected() != nil:
		return bindings("list")
	case p.look != nil:
		return bindings("view")
	case p.tell != nil:
		return bindings("told")
	}
	return bindings("text")
}

// keyNames returns the binding's keys under the names that Key accepts.
func (b *binding) names() []string {
	names := strings.FieldsFunc(b.keys, func(r rune) bool { return r == ' ' || r == '|' })
	for i, shown := range names {
		names[i] = cmp.Or(map[string]string{"space": " ", "↑": "up", "↓": "down", "←": "left", "→": "right", "pg↑": "pageup",
			"pg↓": "pagedown"}[shown], shown)
	}
	return names
}

func bound(keys []binding, name string) *binding {
	for i := range keys {
		if slices.Contains(keys[i].names(), name) {
			return &keys[i]
		}
	}
	return nil
}

// Key handles a key: a character, or a name such as up, enter, esc or ctrl-c.
func (c *Cockpit) Key(name string) {
	if name != "q" && name != "ctrl-c" && name != "n" {
		c.asked = false
	}
	if c.list().lines == nil { // the list was just opened and has no lines yet
		c.refresh()
	}
	if c.typing == "" {
		c.message = ""
	}
	if c.writes(name) {
		c.ask("")
	}
	switch b := bound(c.keysOf(), name); {
	case b != nil && c.quiz.open != nil && c.page == nil && strings.Contains(" ]e", name):
		c.goOn() // time cannot advance until the question is answered
	case b != nil:
		c.acts()[b.act](name)
	case c.typing != "":
		c.edit(name)
	case bound(bindings("overview"), name) != nil:
		c.message = name + " works only on the overview; esc goes there"
	case name != "":
		c.message = name + " does nothing here; ? shows the keys"
	}
}

// footerBindings returns the key hints for the footer. If not all fit, the last one is kept, because it opens the help.
func (c *Cockpit) footKeys() []binding {
	fits := map[string]func() bool{
		"goOn":      func() bool { return c.quiz.goesOn() || c.course != nil && !c.session.Drill.Hides() },
		"interrupt": c.runs, "start": func() bool { return c.startable() != "" },
		"why": func() bool { return !c.session.Drill.Hides() },
	}
	width := -2
	all := slices.DeleteFunc(c.shownKeys(), func(b binding) bool {
		return b.brief == "" || fits[b.act] != nil && !fits[b.act]()
	})
	for _, b := range all {
		width += layout.Width(b.brief) + 2
	}
	for ; len(all) > 2 && width > c.width-2; all = slices.Delete(all, len(all)-2, len(all)-1) {
		width -= layout.Width(all[len(all)-2].brief) + 2
	}
	return all
}

func (c *Cockpit) help() {
	title, keys := "Keys of this page; the overview (esc) has more", c.shownKeys()
	if c.page == nil {
		title, keys = "Keys of the overview", slices.Concat(keys, []binding{{}, {does: "The rows"}}, bindings("rows"))
	}
	if c.session.Drill.Hides() {
		keys = append(bindings("drill"), keys...)
	}
	c.page = &page{title: title, back: c.page, keys: "help", look: func(f *frame, width int) []line {
		var all []told
		for _, b := range keys {
			shown, _, _ := strings.Cut(b.keys, "|")
			all = append(all, told{shown, []story.Line{{Text: b.does}}})
		}
		return f.lay(all, width, everything)
	}}
}

// textInput is a single- or multi-line text editor with a history.
type textInput struct {
	text  []rune
	at    int // cursor position, in runes
	past  []string
	back  int      // number of entries back in the history; 0 for the new command
	draft string   // the new command, saved while browsing the history
	words []string // completion candidates
}

func (l *textInput) set(text string) { l.text, l.at, l.words = []rune(text), len([]rune(text)), nil }

func (l *textInput) insert(text string) {
	l.text, l.at = slices.Insert(l.text, l.at, []rune(text)...), l.at+len([]rune(text))
}

func (l *textInput) remember(command string) {
	if n := len(l.past); command != "" && (n == 0 || l.past[n-1] != command) {
		l.past = append(l.past, command)
	}
}

// recall moves backward (way 1) or forward (way -1) through the history to the next entry that contains part.
func (l *textInput) recall(way int, part string) {
	all := append(slices.Clone(l.past), l.draft)
	for back := l.back + way; back >= 0 && back < len(all); back += way {
		if found := all[len(l.past)-back]; strings.Contains(found, part) && found != string(l.text) {
			l.back = back
			l.set(found)
			return
		}
	}
}

// wordStart returns the offset at which the word before the cursor starts.
func (l *textInput) word() int {
	words := strings.TrimRightFunc(string(l.text[:l.at]), unicode.IsSpace)
	return len([]rune(words[:strings.LastIndexFunc(words, unicode.IsSpace)+1]))
}

// handleKey applies a bash-style editing key, or inserts a character.
func (l *textInput) key(name string) {
	l.words = nil
	if l.back == 0 {
		l.draft = string(l.text)
	}
	name = cmp.Or(map[string]string{"ctrl-a": "home", "ctrl-b": "left", "ctrl-d": "delete", "ctrl-e": "end",
		"ctrl-f": "right", "ctrl-n": "down", "ctrl-p": "up"}[name], name)
	end, before, after := len(l.text), max(l.at-1, 0), min(l.at+1, len(l.text))
	cuts := map[string][2]int{"backspace": {before, l.at}, "delete": {l.at, after}, "ctrl-u": {0, l.at},
		"ctrl-k": {l.at, end}, "ctrl-w": {l.word(), l.at},
		"left": {before, before}, "right": {after, after}, "home": {0, 0}, "end": {end, end}} // empty ranges only move the cursor
	if part, cuts := cuts[name]; cuts {
		l.text, l.at = slices.Delete(l.text, part[0], part[1]), part[0]
	} else if way := map[string]int{"up": 1, "down": -1, "ctrl-r": 1}[name]; way != 0 {
		l.recall(way, map[string]string{"ctrl-r": l.draft}[name])
	} else if !strings.HasPrefix(name, "ctrl-") && !strings.HasPrefix(name, "page") {
		l.insert(name)
	}
}

func (c *Cockpit) complete() {
	l := &c.line
	before := string(l.text[:l.at])
	at, words := completions(c.session, before)
	if l.words = nil; len(words) == 0 {
		return
	}
	common, last := slices.Min(words), slices.Max(words) // the common prefix of the smallest and largest word is common to all
	for !strings.HasPrefix(last, common) {
		common = strings.ToValidUTF8(common[:len(common)-1], "")
	}
	if len(words) > 1 {
		l.words = words
	} else if !strings.HasSuffix(common, "/") {
		common += " "
	}
	if more, fits := strings.CutPrefix(common, before[at:]); fits {
		l.insert(more)
	}
}

func (c *Cockpit) ask(begin string) {
	c.typing, c.message, c.line.back = "prompt", "", 0
	c.line.set(strings.TrimPrefix(begin, "$"))
}

func (c *Cockpit) askFilter() {
	c.ask(*c.filter())
	c.typing = "filter"
	c.line.words = []string{"text or regular expression; a ! before it hides what matches"}
}

// acceptFilter ends filter input. A navigation key also takes effect in the list.
func (c *Cockpit) keep(key string) {
	if c.typing = ""; key != "enter" {
		c.Key(key)
	}
}

// editInput applies a key to the text being typed. A filter takes effect immediately.
func (c *Cockpit) edit(key string) {
	if c.line.key(key); c.typing == "filter" {
		*c.filter() = string(c.line.text)
	}
}

// submitInput runs the typed text as a UI command, a drill command or a cluster command. If the text is incomplete, it
// starts a continuation line.
func (c *Cockpit) enter() {
	typed := string(c.line.text)
	text := strings.TrimSpace(typed)
	if c.own(text) || c.replies(text) {
		return
	}
	commands, rest := shell.Commands(typed + "\n")
	if c.quiz.open == nil && strings.TrimSpace(rest) != "" {
		c.line.at = len(c.line.text)
		c.line.insert("\n")
		return
	}
	c.typing = ""
	// While a question is open, commands run on a copy of the cluster so that the answer stays valid.
	if c.quiz.open != nil || !c.session.Drill.Hides() && session.Reads(text) {
		c.line.remember(text)
		c.look(text)
		return
	}
	c.queue, c.batch = append(c.queue, commands...), len(commands) > 1
	c.dequeue() // Advance runs the remaining commands in turn
}

// runUICommand executes a command of the UI itself, and reports whether command was one.
func (c *Cockpit) own(command string) bool {
	view, looks := strings.CutPrefix(command, ":")
	word, rest, _ := strings.Cut(strings.TrimSpace(view), " ")
	rest = strings.TrimSpace(rest)
	leaves := word == "q" || word == "quit" || word == "exit" && (looks || !c.session.Shell().Nested())
	explains := word == "why" && len(strings.Fields(rest)) == 1
	if !looks && !leaves && !explains && word != "save" && word != "" {
		return false
	}
	if c.typing = ""; c.page != nil && c.page.look == nil { // close a static page, which would show stale content
		c.page = nil
	}
	c.line.remember(command)
	quit := func(string) { c.quit() }
	takes := map[string]func(string){"until": c.until, "note": c.note, "name": c.name, "save": c.save, "why": c.explain,
		"tries": func(string) { c.tries() }, "clients": func(string) { c.showClients() },
		"q": quit, "quit": quit, "exit": quit}[word]
	switch at, timed := scenario.ReadClock(word); {
	case word == "":
	case takes != nil:
		takes(rest)
	case timed && rest == "":
		c.goTo(at)
	default:
		c.open(strings.Fields(view))
	}
	return true
}

func (c *Cockpit) dequeue() {
	if len(c.queue) > 0 {
		command := c.queue[0]
		c.queue = c.queue[1:]
		c.act(command)
	}
	c.batch = c.batch && len(c.queue) > 0
}

// Paste inserts pasted text. If it consists of several complete lines, they run immediately.
func (c *Cockpit) Paste(text string) {
	if c.typing == "filter" {
		c.edit(story.FirstLine(text))
		return
	}
	if c.typing == "" {
		if c.Key("$"); c.typing == "" { // the prompt cannot open here, and the status line says so
			return
		}
	}
	lines := strings.TrimRight(text, "\n")
	if c.line.insert(lines); lines != text && strings.Contains(lines, "\n") {
		c.Key("enter")
	}
}

// promptPrefix returns the shell prompt, which names the machine unless it is the admin machine.
func (c *Cockpit) sign() string {
	if place := strings.TrimSpace(c.session.Place()); place != "" {
		return "root@" + place + "# "
	}
	return "$ "
}

// drawPrompt draws the input with its last line at row y, and the completion candidates above it.
func (c *Cockpit) prompt(y int) {
	begin := map[string]string{"answer": "Your answer: ", "filter": "/", "prompt": c.sign()}[c.typing]
	typed, words := string(c.line.text), c.line.words
	if view, looks := strings.CutPrefix(typed, ":"); looks && c.typing == "prompt" {
		if begin = ""; words == nil && !strings.Contains(view, " ") {
			_, words = completions(c.session, typed)
			words = words[:min(len(words), 10)] // A heuristic limit; Tab lists all candidates.
		}
	}
	wrap := func(text string) []string {
		return strings.Split(cells.Wrap(begin+strings.ReplaceAll(text, "\n", "\n> ")+" ", c.width-3), "\n")
	}
	lines, before := wrap(typed), wrap(string(c.line.text[:c.line.at]))
	above := max(len(lines)-c.height/2, 0) // number of leading lines that do not fit
	top := y - len(lines) + above + 1
	c.cover(y, strong, lines[above:]...)
	c.choose(layout.Width(before[len(before)-1]), top+len(before)-1-above, 1) // draw the cursor
	if len(words) > 0 {
		words = layout.Wrap(strings.Join(words, layout.NBSP+" "), c.width-2)
		if most := max(c.height/4, 1); len(words) > most {
			words = append(words[:most-1], clip(words[most-1]+" …", c.width-2))
		}
		c.cover(top-1, dim, words...)
	}
}
