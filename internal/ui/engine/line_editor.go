package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"

	"ksim/internal/report/printable"
	"ksim/internal/ui/prompt"
)

// lineEditor reads one line. The editing is that of golang.org/x/term, because the line editor of ksim shell works only
// on the standard input of a process. lineEditor passes it one key at a time, and adds Tab, Ctrl-C and Ctrl-R.
type lineEditor struct {
	page         *browserSession
	promptText   string
	terminal     *term.Terminal
	size         Size     // the size last passed to terminal.SetSize
	injectedKeys []string // synthetic keys that terminal reads before the user's next key
	stopKey      string   // the Ctrl-C or Ctrl-R that stops editing once the injected keys are consumed; "" if none
}

// errEditingStopped makes the terminal return, so that the lineEditor can handle its stopKey.
var errEditingStopped = errors.New("editing stopped")

func newLineEditor(page *browserSession, promptText string) *lineEditor {
	return &lineEditor{page: page, promptText: promptText}
}

// readLine returns the line, io.EOF for Ctrl-D, prompt.ErrAborted for Ctrl-C, or errPromptLeft.
func (l *lineEditor) readLine() (string, error) {
	for {
		l.stopKey = ""
		l.size = Size{}
		l.terminal = term.NewTerminal(l, l.promptText)
		l.resize()
		if l.promptText != "" { // Input for a running command has neither history nor completion.
			l.terminal.History = readOnlyHistory(l.page.history)
			l.terminal.AutoCompleteCallback = l.complete
		}
		line, err := l.terminal.ReadLine()
		switch {
		case errors.Is(err, term.ErrPasteIndicator):
			return line, nil
		case !errors.Is(err, errEditingStopped):
			return line, err
		case l.stopKey == keyCtrlC:
			fmt.Fprintln(l.page, "^C")
			return "", prompt.ErrAborted
		}
		if err := l.searchHistory(); err != nil {
			return "", err
		}
	}
}

// resize tells the terminal its size if that has changed.
func (l *lineEditor) resize() {
	if l.size != l.page.size {
		l.size = l.page.size
		_ = l.terminal.SetSize(l.size.Columns, l.size.Rows) // fails only if writing to the page fails
	}
}

// Write passes the terminal's output on to the page.
func (l *lineEditor) Write(text []byte) (int, error) { return l.page.Write(text) }

// Read gives the terminal the next key.
func (l *lineEditor) Read(buffer []byte) (int, error) {
	for len(l.injectedKeys) == 0 {
		if l.stopKey != "" {
			return 0, errEditingStopped
		}
		key, err := l.page.nextKey(l.promptText)
		if err != nil {
			return 0, err
		}
		l.resize()
		switch {
		case key == keyCtrlC:
			l.injectedKeys = []string{keyEnd}
			l.stopKey = key
		case key == keyCtrlR && l.promptText != "":
			l.injectedKeys = []string{keyEnd, keyCtrlU}
			l.stopKey = key
		default:
			l.injectedKeys = translateKey(key)
		}
	}
	key := l.injectedKeys[0]
	l.injectedKeys = l.injectedKeys[1:]
	return copy(buffer, key), nil
}

// translateKey maps a key to the keys that have the same effect in term.Terminal as it has in bash.
func translateKey(key string) []string {
	switch key {
	case "\x1b[1;5D", "\x1bb": // Ctrl-Left, Alt-B
		return []string{"\x1b[1;3D"}
	case "\x1b[1;5C", "\x1bf": // Ctrl-Right, Alt-F
		return []string{"\x1b[1;3C"}
	case "\x1b\x7f": // Alt-Backspace
		return []string{"\x17"}
	}
	// Drop keys that would stall term.Terminal: it waits for the rest of a short escape sequence, and never reads past U+FFFD.
	if strings.HasPrefix(key, keyEscape) && len(key) <= 2 || strings.ContainsRune(key, utf8.RuneError) {
		return nil
	}
	// Send characters as a paste: term.Terminal silently drops typed characters beyond 4096 per line, but not pasted ones.
	if char, size := utf8.DecodeRuneInString(key); size == len(key) && unicode.IsPrint(char) {
		return []string{pasteStart + key + pasteEnd}
	}
	return []string{key}
}

// complete handles Tab. It completes the word before the cursor as far as possible, or else lists the choices.
func (l *lineEditor) complete(line string, cursor int, key rune) (newLine string, newCursor int, handled bool) {
	if key != '\t' {
		return "", 0, false
	}
	head, words := prompt.Complete(l.page.session, line[:cursor])
	if len(words) == 0 {
		return "", 0, false
	}
	completed := head + commonPrefix(words)
	if len(completed) > cursor {
		return completed + line[cursor:], len(completed), true
	}
	if len(words) > 1 {
		fmt.Fprint(l.terminal, l.promptText+line+"\n"+formatColumns(words, l.size.Columns))
	}
	return "", 0, false
}

// commonPrefix returns the longest text with which all words begin.
func commonPrefix(words []string) string {
	prefix := words[0]
	for _, word := range words {
		for !strings.HasPrefix(word, prefix) {
			_, size := utf8.DecodeLastRuneInString(prefix)
			prefix = prefix[:len(prefix)-size]
		}
	}
	return prefix
}

// formatColumns arranges words in as many columns as fit the width.
func formatColumns(words []string, width int) string {
	const gap = 2
	columnWidth := 0
	for _, word := range words {
		columnWidth = max(columnWidth, runewidth.StringWidth(word)+gap)
	}
	var text strings.Builder
	for row := range slices.Chunk(words, max(width/columnWidth, 1)) {
		for _, word := range row[:len(row)-1] {
			text.WriteString(runewidth.FillRight(word, columnWidth))
		}
		text.WriteString(row[len(row)-1] + "\n")
	}
	return text.String()
}

// searchHistory handles Ctrl-R as bash does: each character narrows the search, and Ctrl-R finds an older line. Ctrl-C and
// Ctrl-G give up. Any other key puts the line that was found at the prompt, and then has its usual effect.
func (l *lineEditor) searchHistory() error {
	history := l.page.history
	var query []rune
	found := len(history)
	match := ""
	for {
		label := "reverse-i-search"
		if !strings.Contains(match, string(query)) {
			label = "failed " + label
		}
		status := printable.EscapeLine(fmt.Sprintf("(%s)`%s': %s", label, string(query), match))
		fmt.Fprint(l.page, eraseLine+runewidth.Truncate(status, l.page.size.Columns-1, "…"))
		key, err := l.page.nextKey(l.promptText)
		fmt.Fprint(l.page, eraseLine)
		before := len(history)
		char, _ := utf8.DecodeRuneInString(key)
		switch {
		case err != nil || key == keyCtrlC || key == keyCtrlG:
			return err
		case key == keyCtrlR:
			before = found
		case key == keyBackspace:
			query = query[:max(len(query)-1, 0)]
		case unicode.IsPrint(char):
			query = append(query, char)
			before = min(found+1, before)
		default:
			l.page.typeahead = slices.Concat(splitKeys(match), []string{key}, l.page.typeahead)
			return nil
		}
		for i, line := range slices.Backward(history[:before]) {
			if strings.Contains(line, string(query)) {
				found, match = i, line
				break
			}
		}
	}
}

// readOnlyHistory is a term.History with the given lines, oldest first.
type readOnlyHistory []string

func (h readOnlyHistory) Add(string)        {}
func (h readOnlyHistory) Len() int          { return len(h) }
func (h readOnlyHistory) At(age int) string { return h[len(h)-1-age] }
