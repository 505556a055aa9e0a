package kubectl

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/shell/kubectl/usage"
)

// Models the help and usage messages of kubectl (pkg/cmd/cmd.go, pkg/cmd/util/helpers.go, v0.36). Leaves out: how older
// releases put it.

// printHelp prints the help of the command that was typed.
func (k *kubectl) printHelp() { io.WriteString(k.Stdout, k.command.Help()) }

// unmodelled answers for kubectl itself and for commands that ksim has not: with their help, or that they are not
// there.
func (k *kubectl) unmodelled(all usage.Commands, args []string) int {
	word := all.Word(k.command, args)
	asked := slices.Contains(args, "-h") || slices.Contains(args, "--help")
	switch {
	case k.command == all.Root() && word >= 0:
		return k.Failf(1, "error: unknown command %q for \"kubectl\"%s", args[word], suggestions(all, args[word]))
	case k.command == all.Root():
		k.addFlags(all.Root())
		if err := k.flags.Parse(args); err != nil {
			return k.Failf(1, "error: %v\nSee 'kubectl --help' for usage.", flagProblem(err))
		}
	case k.command.Path == "kubectl help":
		k.command, _ = all.Find(args)
	case k.command.Path != "kubectl options" && !asked:
		return k.Failf(1, "error: %s is not modelled by ksim%s", k.command.Path, instead(k.command.Path))
	}
	k.printHelp()
	return 0
}

// badFlag says what is wrong with a flag. One that kubectl has is not modelled.
func (k *kubectl) badFlag(err error) int {
	var missing *pflag.NotExistError
	if errors.As(err, &missing) {
		flag := k.command.Flag(missing.GetSpecifiedName())
		if _, differs := releasesOf(k.verb, missing.GetSpecifiedName()); flag != nil && !differs {
			return k.Failf(1, "error: --%s of %s is not modelled by ksim", flag.Name, k.command.Path)
		}
		if name := missing.GetSpecifiedName(); k.command.Gains(name, k.minor()) {
			return k.Failf(1, "error: --%s of %s is not modelled by ksim", name, k.command.Path)
		}
	}
	return k.Failf(1, "error: %v\nSee '%s --help' for usage.", flagProblem(err), k.command.Path)
}

// needsSubcommand is a command that does nothing by itself (cmdutil.DefaultSubCommandRun).
func needsSubcommand(k *kubectl, args []string) error {
	switch typed := strings.Join(args, " "); {
	case typed != "" && strings.HasSuffix(k.verb, " "+args[0]):
		return usagef("%s is not modelled by ksim", k.command.Path)
	case typed != "":
		return helpf(k.verb, "unknown command %q", typed)
	}
	io.WriteString(k.Stderr, k.command.Help())
	return errSilent
}

// suggestions are verbs that somebody may have meant: two changes away, or what is typed and more (cobra).
func suggestions(all usage.Commands, typed string) string {
	text := ""
	for line := range strings.Lines(all.Root().Help()) { // in the order of the help
		words := strings.Fields(line)
		if !strings.HasPrefix(line, "  ") || all.Below(all.Root(), words[0]) == nil {
			continue
		}
		if verb := words[0]; changes(typed, verb) <= 2 || strings.HasPrefix(verb, strings.ToLower(typed)) ||
			slices.Contains(alsoCalled(verb), strings.ToLower(typed)) {
			text += "\n\t" + verb
		}
	}
	if text == "" {
		return ""
	}
	return "\n\nDid you mean this?" + text
}

// alsoCalled are other words for a verb (SuggestFor in pkg/cmd).
func alsoCalled(verb string) []string {
	return map[string][]string{"delete": {"rm"}, "get": {"list", "ps"}, "scale": {"resize"}}[verb]
}

// changes is the Levenshtein distance.
func changes(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			above := row[j+1]
			row[j+1] = min(above+1, row[j]+1)
			if a[i] == b[j] {
				row[j+1] = min(row[j+1], diagonal)
			} else {
				row[j+1] = min(row[j+1], diagonal+1)
			}
			diagonal = above
		}
	}
	return row[len(b)]
}

// instead says what does the same here as a command that is not modelled.
func instead(path string) string {
	return map[string]string{
		"kubectl completion": ": the prompt already completes commands when you press Tab",
		"kubectl kustomize":  ": build the kustomization elsewhere and use -f",
	}[path]
}
