package kubectl

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/shell/kubectl/usage"
	"ksim/sim/userland/spelling"
)

// Models the help and usage messages of kubectl (pkg/cmd/cmd.go, pkg/cmd/util/helpers.go, v0.36). Leaves out: the
// wording of older releases.

// printHelp prints the help of the current command.
func (k *kubectl) printHelp() { io.WriteString(k.Stdout, k.command.Help()) }

// runUnmodeled handles a bare kubectl and the commands that ksim does not implement, by printing either their help or
// an error.
func (k *kubectl) runUnmodeled(all usage.Commands, args []string) int {
	word := all.FirstOperand(k.command, args)
	asked := slices.Contains(args, "-h") || slices.Contains(args, "--help")
	switch {
	case k.command == all.Root() && word >= 0:
		return k.Failf(1, "error: unknown command %q for \"kubectl\"%s", args[word], didYouMeanText(all, args[word]))
	case k.command == all.Root():
		k.addFlags(all.Root())
		if err := k.flags.Parse(args); err != nil {
			return k.Failf(1, "error: %v\nSee 'kubectl --help' for usage.", adaptFlagError(err))
		}
	case k.command.Path == "kubectl help":
		k.command, _ = all.Find(args)
	case k.command.Path != "kubectl options" && !asked:
		return k.Refusef(1, "error: %s is not modelled by ksim%s", k.command.Path, unmodeledCommandHint(k.command.Path))
	}
	k.printHelp()
	return 0
}

// reportFlagError prints a flag parsing error and returns the exit status. A flag that the real kubectl has is reported
// as not modeled.
func (k *kubectl) reportFlagError(err error) int {
	if missing, ok := errors.AsType[*pflag.NotExistError](err); ok {
		flag := k.command.Flag(missing.GetSpecifiedName())
		versioned, differs := findVersionedFlag(k.verb, missing.GetSpecifiedName())
		if flag != nil && !differs {
			return k.Refusef(1, "error: --%s of %s is not modelled by ksim", flag.Name, k.command.Path)
		}
		existsInThisRelease := differs && versioned.verb == k.verb && versioned.existsIn(k.clientMinor())
		if name := missing.GetSpecifiedName(); existsInThisRelease || k.command.FlagAddedByRelease(name, k.clientMinor()) {
			return k.Refusef(1, "error: --%s of %s is not modelled by ksim", name, k.command.Path)
		}
	}
	return k.Failf(1, "error: %v\nSee '%s --help' for usage.", adaptFlagError(err), k.command.Path)
}

// runParentCommand implements a command that only groups subcommands (cmdutil.DefaultSubCommandRun).
func runParentCommand(k *kubectl, args []string) error {
	switch typed := strings.Join(args, " "); {
	case typed != "" && strings.HasSuffix(k.verb, " "+args[0]):
		return sim.Refusalf("%s is not modelled by ksim", k.command.Path)
	case typed != "":
		return usageErrorWithHelpf(k.verb, "unknown command %q", typed)
	}
	io.WriteString(k.Stderr, k.command.Help())
	return errSilentExit
}

// didYouMeanText returns cobra's "Did you mean this?" text, which lists the commands within edit distance 2 of typed or
// starting with it.
func didYouMeanText(all usage.Commands, typed string) string {
	text := ""
	for line := range strings.Lines(all.Root().Help()) { // list suggestions in the order of the help text
		words := strings.Fields(line)
		if !strings.HasPrefix(line, "  ") || all.Subcommand(all.Root(), words[0]) == nil {
			continue
		}
		if verb := words[0]; spelling.EditDistance(typed, verb) <= 2 || strings.HasPrefix(verb, strings.ToLower(typed)) ||
			slices.Contains(didYouMeanAliases(verb), strings.ToLower(typed)) {
			text += "\n\t" + verb
		}
	}
	if text == "" {
		return ""
	}
	return "\n\nDid you mean this?" + text
}

// didYouMeanAliases returns the words for which a command is suggested (SuggestFor in pkg/cmd).
func didYouMeanAliases(verb string) []string {
	switch verb {
	case "delete":
		return []string{"rm"}
	case "get":
		return []string{"list", "ps"}
	case "scale":
		return []string{"resize"}
	}
	return nil
}

// unmodeledCommandHint returns a hint on what to use instead of an unmodeled command, or "".
func unmodeledCommandHint(path string) string {
	if path == "kubectl completion" {
		return ": the prompt already completes commands when you press Tab"
	}
	return ""
}
