package cockpit

import (
	"slices"
	"strings"
)

// keyContext is a kind of page or text input, which has its own keys. Contexts can be combined with |.
type keyContext uint

const (
	contextOverview            keyContext = 1 << iota
	contextList                           // a page whose lines can be selected
	contextView                           // a view opened with a colon, such as :etcd
	contextOutput                         // the output of a command
	contextTimeDependentOutput            // output that is generated again when the time shown changes
	contextWhyOutput                      // the output of the why command; the keys of contextTimeDependentOutput also apply
	contextMenuPage
	contextLesson
	contextHelp
	contextPromptInput // a command is being typed
	contextFilterInput // a filter is being typed
	contextAnswerInput // the answer to a question is being typed

	// noKeyContext is the zero value.
	noKeyContext keyContext = 0
)

// keyBinding maps keys to an action. The help pages and the footer are generated from the bindings.
type keyBinding struct {
	contexts   keyContext
	keys       string           // space-separated keys, written as on the help page
	aliases    string           // more keys, which the help page leaves out
	handle     func(key string) // nil if the keys do nothing, or if the binding is only a line of the help page
	footerHint string
	showHint   func() bool // reports whether footerHint is useful now; nil means always
	help       string
}

// keyNamesBySymbol translates the keys of a binding into the names that HandleKey accepts.
var keyNamesBySymbol = map[string]string{
	"space": " ", "↑": "up", "↓": "down", "←": "left", "→": "right", "pg↑": "pageup", "pg↓": "pagedown",
}

// keyNames returns the binding's keys and aliases under the names that HandleKey accepts.
func (b *keyBinding) keyNames() []string {
	names := strings.Fields(b.keys + " " + b.aliases)
	for i, symbol := range names {
		if name, ok := keyNamesBySymbol[symbol]; ok {
			names[i] = name
		}
	}
	return names
}

// findBinding returns the first binding that has the key, or nil.
func findBinding(bindings []keyBinding, key string) *keyBinding {
	for i := range bindings {
		if slices.Contains(bindings[i].keyNames(), key) {
			return &bindings[i]
		}
	}
	return nil
}

// asKeyHandler turns a function without arguments into a key handler, for an action that need not know which key was pressed.
func asKeyHandler(action func()) func(key string) {
	return func(string) { action() }
}

// bindingsFor returns the key bindings of a context, in the order of its help page.
func (c *Cockpit) bindingsFor(context keyContext) []keyBinding {
	return slices.DeleteFunc(c.allBindings(), func(b keyBinding) bool { return b.contexts&context == 0 })
}

func (c *Cockpit) allBindings() []keyBinding {
	return []keyBinding{
		{contexts: contextFilterInput, keys: "enter", handle: c.acceptFilter, footerHint: "enter keep it"},
		{contexts: contextFilterInput, keys: "esc", aliases: "ctrl-c", handle: c.handleEscapeKey, footerHint: "esc show all"},
		{contexts: contextFilterInput, keys: "↑ ↓", aliases: "pg↑ pg↓ tab", handle: c.acceptFilter, footerHint: "↑ ↓ select"},
		{contexts: contextAnswerInput, keys: "enter", handle: asKeyHandler(c.submitAnswer), footerHint: "enter answer"},
		{contexts: contextAnswerInput, keys: "esc", handle: c.postponeQuestion, footerHint: "esc look at the cluster first"},
		{contexts: contextAnswerInput, keys: "ctrl-c", handle: c.postponeQuestion, footerHint: "ctrl-c no more questions"},
		{contexts: contextAnswerInput, keys: "[ ] ↑ ↓ tab"},
		{contexts: contextPromptInput, keys: "enter", handle: asKeyHandler(c.submitInput), footerHint: "enter run"},
		{contexts: contextPromptInput, keys: "tab", handle: asKeyHandler(c.tabComplete), footerHint: "tab complete"},
		{contexts: contextPromptInput, keys: "↑ ↓", handle: c.editInput, footerHint: "↑ ↓ earlier commands"},
		{contexts: contextPromptInput, keys: "ctrl-r", handle: c.editInput, footerHint: "ctrl-r search"},
		{contexts: contextPromptInput, keys: "esc", aliases: "ctrl-c", handle: c.handleEscapeKey, footerHint: "esc cancel"},

		{contexts: contextMenuPage, keys: "↑ ↓", aliases: "k j pg↑ pg↓ g G ctrl-u ctrl-d", handle: c.scroll,
			footerHint: "↑ ↓ select", help: "select a command; page up/down: move faster; g: first; G: last"},
		{contexts: contextMenuPage, keys: "enter", handle: c.pickMenuEntry, footerHint: "enter run", help: "run the command"},
		{contexts: contextMenuPage, keys: "tab", handle: c.pickMenuEntry, footerHint: "tab edit it first", help: "edit it first"},
		{contexts: contextLesson, keys: "enter n space", handle: asKeyHandler(c.continueLesson),
			footerHint: "enter continue", showHint: c.canContinueLesson, help: "continue"},
		{contexts: contextLesson, keys: "esc q", aliases: "ctrl-c", handle: c.handleEscapeKey,
			footerHint: "esc look at the cluster", help: "look at the cluster"},
		{contexts: contextList | contextView | contextOutput | contextTimeDependentOutput | contextMenuPage | contextHelp, keys: "esc q",
			aliases: "ctrl-c", handle: c.handleEscapeKey,
			footerHint: "esc back", help: "go back to the previous page"},
		{contexts: contextList, keys: "↑ ↓", aliases: "k j pg↑ pg↓ g G ctrl-u ctrl-d", handle: c.scroll,
			footerHint: "↑ ↓ select", help: "select a line; page up/down: move faster; g: first; G: last"},
		{contexts: contextOutput | contextTimeDependentOutput | contextView | contextLesson | contextHelp, keys: "↑ ↓",
			aliases:    "k j pg↑ pg↓ g G ctrl-u ctrl-d",
			handle:     c.scroll,
			footerHint: "↑ ↓ scroll", help: "scroll; page up/down: move faster; g: first; G: last"},
		{contexts: contextOutput | contextTimeDependentOutput, keys: "space", handle: c.scroll, help: "half a page down"},
		{contexts: contextOutput | contextTimeDependentOutput, keys: "enter", handle: c.handleEscapeKey, help: "the same as esc"},
		{contexts: contextList, keys: "d enter", handle: c.inspectSelectedRow,
			footerHint: "d describe", help: "describe the selected object"},
		{contexts: contextList, keys: "y", handle: c.inspectSelectedRow, footerHint: "y yaml", help: "its YAML"},
		{contexts: contextList, keys: "l", handle: c.inspectSelectedRow,
			footerHint: "l logs", help: "its logs; for a node, the machine's journal"},
		{contexts: contextList, keys: "b", handle: asKeyHandler(c.openActionMenu),
			footerHint: "b break", help: "break or maintain it: a menu of commands"},
		{contexts: contextList, keys: "w", handle: asKeyHandler(c.explainSelected),
			footerHint: "w why", showHint: c.canExplain, help: "why is it in this state?"},
		{contexts: contextList | contextView | contextOutput | contextTimeDependentOutput | contextMenuPage | contextHelp, keys: "/",
			handle:     asKeyHandler(c.openFilter),
			footerHint: "/ filter", help: "filter: show only matching lines; esc shows all"},
		{contexts: contextWhyOutput, keys: "s", handle: asKeyHandler(c.showSequenceOfExplainedObject),
			footerHint: "s sequence", help: "show the messages behind this as a sequence diagram"},
		{contexts: contextList | contextView, keys: ":", handle: c.openPrompt, footerHint: ": views", help: "open another view"},

		{contexts: contextOverview | contextList | contextView | contextOutput | contextTimeDependentOutput, keys: "n",
			handle:     asKeyHandler(c.continueLesson),
			footerHint: "n continue", showHint: c.canContinueLesson, help: "continue the lesson: the next question, its answer, and what to remember"},
		{contexts: contextOverview, keys: "esc", aliases: "ctrl-c", handle: c.handleEscapeKey,
			help: "go one step back: stop here, show all rows, unmark all machines"},
		{contexts: contextOverview | contextOutput | contextTimeDependentOutput, keys: "ctrl-c", handle: asKeyHandler(c.interrupt),
			footerHint: "ctrl-c stop", showHint: c.isCommandRunning, help: "stop the command that is running"},
		{contexts: contextOverview, keys: "s", handle: asKeyHandler(c.startMachine),
			footerHint: "s start", showHint: c.canStartMachine, help: "start the selected machine, or another one that is off"},
		{contexts: contextOverview | contextList | contextView, keys: "space", handle: asKeyHandler(c.togglePause),
			footerHint: "space play", help: "play and pause"},
		{contexts: contextOverview | contextList | contextView | contextTimeDependentOutput, keys: "]", handle: c.jumpToEvent,
			footerHint: "] next", help: "go to the next thing that happens"},
		{contexts: contextOverview | contextList | contextView | contextTimeDependentOutput, keys: "[", handle: c.jumpToEvent,
			footerHint: "[ back", help: "go back to the previous thing that happened"},
		{contexts: contextOverview | contextList | contextView, keys: ", .", handle: c.changeSpeed,
			help: "slower, faster: a hundredth to thousands of times real time"},
		{contexts: contextOverview, keys: "e", handle: asKeyHandler(c.stepOneEvent), help: "step to the next event of any kind and show it"},
		{contexts: contextOverview, keys: "E", handle: asKeyHandler(c.togglePauseAtEvents), help: "toggle pausing at each event of the story"},
		{contexts: contextOverview | contextList | contextView, keys: "← →", handle: c.scrubTime, help: "look a little earlier or later"},
		{contexts: contextOverview, keys: "pg↑ pg↓", handle: c.scrubTime, help: "look much earlier or later"},
		{contexts: contextOverview | contextList | contextView, keys: "home", handle: c.scrubTime, help: "go to the beginning; space replays it"},
		{contexts: contextOverview | contextList | contextView | contextTimeDependentOutput, keys: "end", handle: c.scrubTime,
			help: "return to the present"},
		{contexts: contextOverview, keys: "↑ ↓", aliases: "k j g G", handle: c.scroll,
			help: "select a machine, workload or probe; g: first; G: last"},
		{contexts: contextOverview, keys: "b", handle: asKeyHandler(c.openActionMenu),
			footerHint: "b break", help: "break or maintain the selected row: a menu of commands"},
		{contexts: contextOverview, keys: "a", handle: asKeyHandler(c.applySuggestedFix), help: "run the command suggested in the top line"},
		{contexts: contextOverview, keys: "h", handle: asKeyHandler(c.healFaults), help: "heal all networks, disks and clocks"},
		{contexts: contextOverview, keys: "x", handle: asKeyHandler(c.cyclePartitionSide),
			help: "put a machine on side 1 or 2; b cuts the network between them"},
		{contexts: contextOverview | contextList | contextView | contextOutput | contextTimeDependentOutput | contextLesson, keys: "u",
			handle:     asKeyHandler(c.undo),
			footerHint: "u undo", help: "undo the last command, and go back to before it"},
		{contexts: contextOverview, keys: "r", handle: asKeyHandler(c.redo), help: "redo the last command that you undid"},
		{contexts: contextOverview | contextOutput | contextTimeDependentOutput, keys: "f", handle: asKeyHandler(c.toggleScenarioSteps),
			help: "resume or pause the scenario's remaining steps"},
		{contexts: contextOverview, keys: "t", handle: c.switchBranch,
			help: "switch between this attempt and the one you rewound; :tries lists all"},
		{contexts: contextOverview, keys: "=", handle: c.switchBranch, help: "compare this attempt with the other"},
		{contexts: contextOverview, keys: "w", handle: asKeyHandler(c.explainSelected),
			footerHint: "w why", showHint: c.canExplain, help: "why is the selected row in this state? Then s draws the messages behind it"},
		{contexts: contextOverview, keys: "d y l", handle: c.inspectSelectedRow,
			help: "describe the selected row, show its YAML, show its logs, at the time shown"},
		{contexts: contextOverview | contextList | contextView | contextOutput | contextTimeDependentOutput, keys: "$", handle: c.openPrompt,
			footerHint: "$ type", help: "type a command: kubectl, ssh, etcdctl, fault ..."},
		{contexts: contextOverview | contextOutput | contextTimeDependentOutput, keys: ":", handle: c.openPrompt,
			footerHint: ": views", help: "look at pods, deploy -n shop, events, etcd, story ...; :save FILE"},
		{contexts: contextOverview, keys: ":7:12", help: "go to a time, past or future"},
		{contexts: contextOverview, keys: ":until", help: `run until a condition holds: :until nodes["worker-1"].ready == "Unknown"`},
		{contexts: contextOverview, keys: ":sequence",
			help: "draw the messages behind the state of the selected row, or of the object that follows"},
		{contexts: contextOverview, keys: ":clients",
			help: "with --listen: the commands that point your own kubectl and etcdctl at this cluster"},
		{contexts: contextOverview, keys: "enter", handle: asKeyHandler(c.openRow),
			footerHint: "enter open", help: "open the selected row: its pods, or its requests"},
		{contexts: contextOverview, keys: "tab", handle: asKeyHandler(c.nextPane),
			footerHint: "tab pane", help: "move the focus to the pods, to the story, and back"},
		{contexts: contextOverview, keys: "/", handle: asKeyHandler(c.openFilter),
			footerHint: "/ filter", help: "filter: show only matching lines; esc shows all"},
		{contexts: contextOverview, keys: "M", handle: asKeyHandler(c.openNotePrompt),
			help: "add a note at the time shown; ] and [ stop there, and :save keeps it"},
		{contexts: contextOverview, keys: "m", handle: asKeyHandler(c.copyShareLink), help: "copy a link to this moment, for ksim play"},
		{contexts: contextOverview | contextList | contextView | contextOutput | contextTimeDependentOutput | contextMenuPage, keys: "?",
			handle:     asKeyHandler(c.showHelp),
			footerHint: "? keys", help: "this page"},
		{contexts: contextHelp, keys: "?", handle: c.handleEscapeKey, footerHint: "? back", help: "go back to the previous page"},
		{contexts: contextOverview, keys: "q", handle: asKeyHandler(c.quit), help: "quit"},
	}
}

// drillHelp is the start of each help page during a drill.
var drillHelp = []keyBinding{
	{keys: "any letter", help: "begin a command, such as kubectl, ssh or hint; b, n, q, r and u work as listed below"},
	{keys: "hint", help: "show the next hint; task and status work in the same way"},
	{keys: "done", help: "end the drill and see the grade; u reopens it"},
}

// rowLegend is the end of the overview's help page. It explains the symbols in the rows.
var rowLegend = []keyBinding{
	{keys: "·", help: "healthy"},
	{keys: "#", help: "a problem, too brief to label; look at that time with ← → or a click"},
	{keys: "▁▄█", help: "the fraction of requests that failed"},
	{keys: "*", help: "above the rows: a note"},
	{keys: "!", help: "something is wrong now"},
}

func (c *Cockpit) canContinueLesson() bool {
	return c.quiz.inProgress() || c.course != nil && !c.session.Drill.HidesRootCauses()
}

func (c *Cockpit) canStartMachine() bool { return c.startableMachine() != "" }

func (c *Cockpit) canExplain() bool { return !c.session.Drill.HidesRootCauses() }

func (c *Cockpit) openNotePrompt() { c.openPrompt(":note ") }

func (c *Cockpit) showSequenceOfExplainedObject() { c.showSequence(c.openPage.explainedObject) }
