package shell

import (
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/bash"
)

// parseScript parses a script that may contain pasted shell prompts. vars are the variables of the shell that will run
// it.
func parseScript(text string, vars map[string]expand.Variable) (*syntax.File, error) {
	return bash.Parse(quoteWaitConditions(blankOutPastedPrompts(text)), vars)
}

// blankOutPastedPrompts replaces the prompts in a pasted script with spaces, which preserves byte offsets. A leading `$ ` is
// always a prompt. A leading `# ` starts a comment, and is treated as a root prompt only if the text contains no other
// command.
func blankOutPastedPrompts(text string) string {
	lines := strings.SplitAfter(text, "\n")
	rootPrompts := len(text) > 0
	for i, line := range lines {
		if strings.HasPrefix(line, "$ ") {
			lines[i] = " " + line[1:]
		}
		continued := i > 0 && strings.HasSuffix(strings.TrimSuffix(lines[i-1], "\n"), `\`)
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "# ") && !continued {
			rootPrompts = false
		}
	}
	for i, line := range lines {
		if rootPrompts && strings.HasPrefix(line, "# ") && startsWithCommand(line[2:]) {
			lines[i] = " " + line[1:]
		}
	}
	return strings.Join(lines, "")
}

const waitUntilPrefix = "wait until "

// quoteWaitConditions quotes the text after `wait until` as a single word, because conditions contain their own quotes,
// parentheses and &&.
func quoteWaitConditions(text string) string {
	if !strings.Contains(text, waitUntilPrefix) {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		condition, found := strings.CutPrefix(strings.TrimSpace(line), waitUntilPrefix)
		if found && !strings.HasPrefix(condition, "'") {
			lines[i] = waitUntilPrefix + "'" + strings.ReplaceAll(condition, "'", `'\''`) + "'"
		}
	}
	return strings.Join(lines, "\n")
}

// startsWithCommand reports whether line starts with a known command, ignoring leading variable assignments.
func startsWithCommand(line string) bool {
	for word := range strings.FieldsSeq(line) {
		if name, _, assigns := strings.Cut(word, "="); assigns && syntax.ValidName(name) {
			continue
		}
		return word == "export" || findCommand(word) != nil
	}
	return false
}
