package program

import (
	"fmt"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Advice is a one-line hint that ksim appends to a program's realistic output after a common mistake. The zero value
// means no advice.
type Advice struct {
	Reason  string // what went wrong, without a trailing period
	Command string // the suggested command; may be empty if Reason already says what to do
}

// String formats the advice as it is shown to the user.
func (a Advice) String() string {
	if a.Command == "" {
		return "ksim: " + a.Reason
	}
	return "ksim: " + a.Reason + "; type: " + a.Command
}

// PrintAdvice writes the advice, if any, to standard error. It does not affect the exit status.
func (s Streams) PrintAdvice(a Advice) {
	if a.Reason != "" {
		fmt.Fprintln(s.Stderr, a)
	}
}

// shellSafeCharacters are the characters that never need quoting in a shell argument.
const shellSafeCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%_-+=:,./"

// QuoteCommandLine joins arguments into a shell command line, quoting them where necessary.
func QuoteCommandLine(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = arg
		if strings.Trim(arg, shellSafeCharacters) == "" && arg != "" {
			continue
		}
		if word, err := syntax.Quote(arg, syntax.LangBash); err == nil {
			words[i] = word
		}
	}
	return strings.Join(words, " ")
}
