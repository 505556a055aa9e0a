package program

import (
	"fmt"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Advice is the one line that ksim adds to a real program's output after a common mistake. The zero value is no advice.
type Advice struct {
	Reason  string // what is wrong, without a full stop
	Command string // what to type instead; may be empty if Reason says what to do
}

// String returns the line as it is printed.
func (a Advice) String() string {
	if a.Command == "" {
		return "ksim: " + a.Reason
	}
	return "ksim: " + a.Reason + "; type: " + a.Command
}

// Advise writes advice to standard error, unless there is none. It never changes the exit status.
func (s Streams) Advise(a Advice) {
	if a.Reason != "" {
		fmt.Fprintln(s.Stderr, a)
	}
}

// plainCharacters mean nothing to a shell, wherever in an argument they stand.
const plainCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%_-+=:,./"

// CommandLine joins arguments into a line that a shell splits into the same arguments.
func CommandLine(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = arg
		if strings.Trim(arg, plainCharacters) == "" && arg != "" {
			continue
		}
		if word, err := syntax.Quote(arg, syntax.LangBash); err == nil {
			words[i] = word
		}
	}
	return strings.Join(words, " ")
}
