package debrief

import (
	"regexp"
	"slices"
	"strings"
)

// This file decides whether a learner has typed a command of a known wrong solution. It does not parse the shell's language: both scripts
// are split in the same rough way, and a command that is not recognized only means that no mistake is named.

// simpleCommand is one command of a script, without ssh and sudo.
type simpleCommand struct {
	host  string // the machine that ssh runs it on; "" for the machine on which the session began
	words []string
}

var (
	commandSeparator     = regexp.MustCompile(`;|&&`)
	commentOrErrorStream = regexp.MustCompile(`(^|\s)(#.*|2>\S+)`)
)

// longOptions maps the short options that wrong solutions use to their long forms.
var longOptions = map[string]string{"-n": "--namespace", "-l": "--selector", "-a": "--all"}

// splitCommands splits a script into its commands. After an ssh without a command, the following ones run on that machine until "exit".
func splitCommands(script string) []simpleCommand {
	var all []simpleCommand
	logins := []string{""} // the machines of the open ssh sessions, innermost last
	for line := range strings.Lines(script) {
		host := logins[len(logins)-1] // The rest of a line that begins with ssh is usually quoted, and runs on the same machine.
		for _, text := range commandSeparator.Split(commentOrErrorStream.ReplaceAllString(line, ""), -1) {
			words := normalizeWords(wordsOfScript(text))
			if target, rest, isSSH := cutSSH(words); isSSH {
				host = target
				words = rest
				if len(words) == 0 {
					logins = append(logins, target)
				}
			}
			if slices.Equal(words, []string{"exit"}) {
				logins = logins[:max(len(logins)-1, 1)]
				host = logins[len(logins)-1]
			} else if len(words) > 0 {
				all = append(all, simpleCommand{host, words})
			}
		}
	}
	return all
}

// normalizeWords drops sudo, and writes each option in its long form, with its value as a word of its own.
func normalizeWords(words []string) (normal []string) {
	for _, word := range words {
		option, value, hasValue := strings.Cut(word, "=")
		switch {
		case word == "sudo":
		case longOptions[word] != "":
			normal = append(normal, longOptions[word])
		case !isOption(word) || !hasValue:
			normal = append(normal, word)
		case value == "true":
			normal = append(normal, option)
		default:
			normal = append(normal, option, strings.Trim(value, `"'`))
		}
	}
	return normal
}

// cutSSH splits an ssh command into the machine and the command that runs there. isSSH is false for any other command.
func cutSSH(words []string) (host string, rest []string, isSSH bool) {
	if len(words) == 0 || words[0] != "ssh" {
		return "", words, false
	}
	i := 1 + slices.IndexFunc(words[1:], func(word string) bool { return !isOption(word) })
	if i == 0 {
		return "", words, false
	}
	return strings.TrimPrefix(words[i], "root@"), words[i+1:], true
}

func isOption(word string) bool { return strings.HasPrefix(word, "-") }

// isPath reports whether a word is probably the name of a file, or a URL. A selector such as status.phase=Running is not.
func isPath(word string) bool { return strings.ContainsAny(word, "/.") && !strings.Contains(word, "=") }

// isDoneBy reports whether a typed command does the same as c. It must run on the same machine, have all of c's words apart from paths, and
// add only options and paths.
func (c simpleCommand) isDoneBy(typed simpleCommand) bool {
	isMissing := func(word string) bool { return !isPath(word) && !slices.Contains(typed.words, word) }
	isExtra := func(word string) bool { return !isPath(word) && !isOption(word) && !slices.Contains(c.words, word) }
	isOnOtherHost := c.host != "" && c.host != typed.host
	return !isOnOtherHost && !slices.ContainsFunc(c.words, isMissing) && !slices.ContainsFunc(typed.words, isExtra)
}
