package prompt

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/peterh/liner"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/ui/cli"
)

// terminal is the Terminal of this process, with line editing, tab completion, and a history that Ctrl-R searches.
type terminal struct {
	*liner.State
	interrupts           *cli.InterruptRouter
	history              []string          // command history, oldest first
	normalMode, editMode liner.ModeApplier // terminal modes for running commands and for editing a line
	closed               bool              // the terminal has gone away
}

func newTerminal(s *session.Session, interrupts *cli.InterruptRouter) (*terminal, error) {
	usual, err := liner.TerminalMode()
	if err != nil {
		return nil, err
	}
	t := &terminal{interrupts: interrupts, history: LoadHistory(), normalMode: usual}
	t.State = liner.NewLiner() // NewLiner switches the terminal mode
	t.editMode, err = liner.TerminalMode()
	if err != nil {
		return nil, err
	}
	t.SetCtrlCAborts(true)
	t.SetMultiLineMode(true)
	t.SetBeep(false)
	t.SetTabCompletionStyle(liner.TabPrints)
	t.SetWordCompleter(func(line string, pos int) (head string, words []string, tail string) {
		head, words = Complete(s, string([]rune(line)[:pos]))
		return head, words, string([]rune(line)[pos:])
	})
	for _, line := range t.history {
		t.AppendHistory(line)
	}
	return t, nil
}

// Complete returns the words that can replace the last word of a line, and the part of the line before that word. If there is exactly one,
// and it is not a directory, a space is appended to it.
func Complete(s *session.Session, line string) (head string, words []string) {
	from, words := s.Shell().Complete(line)
	for i, word := range words {
		words[i] = printable.EscapeLine(word)
	}
	if len(words) == 1 && !strings.HasSuffix(words[0], "/") {
		words[0] += " "
	}
	return line[:from], words
}

// Edit implements Terminal.
func (t *terminal) Edit(program, name, text string) (string, error) {
	return files.EditInUserEditor(program, name, text)
}

// CaptureInterrupts implements Terminal.
func (t *terminal) CaptureInterrupts() (pressed func() bool, release func()) {
	return t.interrupts.Capture()
}

// ReadLine implements Terminal. Input for a running command has no prompt and is not added to the history.
func (t *terminal) ReadLine(prompt string) (string, error) {
	if err := t.editMode.ApplyMode(); err != nil {
		t.closed = true
		return "", ErrTerminalClosed
	}
	text, err := t.Prompt(prompt)
	// A closed terminal can return EOF just like Ctrl-D. The difference is that setting its mode fails.
	if t.normalMode.ApplyMode() != nil || err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, ErrAborted) {
		t.closed = true
		return "", ErrTerminalClosed
	}
	if err == nil && prompt != "" && strings.TrimSpace(text) != "" {
		t.AppendHistory(text)
		t.history = append(t.history, text)
		SaveHistory(t.history)
	}
	return text, err
}

// historyFile returns the path of the command history file, or "" if there is no cache directory.
func historyFile() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "ksim", "history")
}

// LoadHistory returns the commands of earlier sessions, oldest first.
func LoadHistory() []string {
	text, err := os.ReadFile(historyFile())
	if err != nil { // no history has been saved yet
		return nil
	}
	return strings.Split(strings.TrimRight(string(text), "\n"), "\n")
}

// SaveHistory saves commands for later sessions. It skips multi-line commands, which would be read back as several, and
// commands that only the terminal UI understands.
func SaveHistory(commands []string) {
	commands = slices.DeleteFunc(slices.Compact(slices.Clone(commands)), func(c string) bool {
		return c == "" || c[0] == ':' || strings.Contains(c, "\n")
	})
	text := strings.Join(commands[max(len(commands)-liner.HistoryLimit, 0):], "\n") + "\n"
	if file := historyFile(); file != "" && os.MkdirAll(filepath.Dir(file), 0o755) == nil {
		_ = os.WriteFile(file, []byte(text), 0o600) // best effort: on failure the next session has no history
	}
}
