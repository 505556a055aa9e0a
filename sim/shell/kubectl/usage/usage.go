// Package usage describes kubectl's command line: its commands, their flags and their help texts.
package usage

import (
	_ "embed"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// Models the tree of commands of kubectl (pkg/cmd/cmd.go, v0.36), which tools/upstream generates from the kubectl
// library. Leaves out: the wording of older releases. A command or flag that an older kubectl lacks may work all the same, with a
// notice. Those notices come from real programs of v1.17 to v1.34. Some are missing for v1.19 and v1.26 to v1.28, which were not
// recorded. There is none for what was added up to v1.17, and none for a new value of an old flag.

var (
	// commandTree has one line per command, followed by an indented line for each of its flags.
	//go:embed commands.txt
	commandTree string
	// helpJSON maps each command to its help text.
	//go:embed help.json
	helpJSON []byte
	// laterReleaseFlags lists the flags added after ksim's default release. Each line holds the minor version, a tab and the flag.
	//go:embed later.txt
	laterReleaseFlags string
	// missingInOlderReleases lists the commands and flags that older kubectl programs lack. Each line holds the newest minor version that
	// is known to lack one, a tab and its name.
	//go:embed missing.txt
	missingInOlderReleases string
)

// Command is a kubectl command or subcommand.
type Command struct {
	Path         string // the full command name, such as "kubectl create secret"
	Aliases      []string
	encodedFlags string // the command's flags in the format of commandTree, one per line
}

// Flag is a flag defined by a command. Global flags belong to the root command.
type Flag struct {
	Name         string
	Short        string // the one-letter shorthand, if any
	Type         string // the pflag type name, such as "stringArray"
	Default      string
	NoOptDefault string // the value used when the flag is given without one
}

// Commands is the list of all kubectl commands, starting with the root.
type Commands []Command

// LoadCommands parses the embedded command tree.
func LoadCommands() Commands {
	var all Commands
	for text := commandTree; text != ""; {
		line, flags, _ := strings.Cut(text, "\n")
		columns, end := strings.Split(line, "\t"), 0
		for strings.HasPrefix(flags[end:], "\t") {
			end += strings.IndexByte(flags[end:], '\n') + 1
		}
		all = append(all, Command{Path: columns[0], Aliases: strings.Split(columns[1], ","), encodedFlags: flags[:end]})
		text = flags[end:]
	}
	return all
}

// Flags returns the command's own flags.
func (c *Command) Flags() (all []Flag) {
	for line := range strings.Lines(c.encodedFlags) {
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		all = append(all, Flag{columns[1], columns[2], columns[3], columns[4], columns[5]})
	}
	return all
}

// FlagAddedByRelease reports whether the flag was added, to this command or globally, after ksim's default release and no later than the
// given minor version.
func (c *Command) FlagAddedByRelease(flag string, minor int) bool {
	for line := range strings.Lines(laterReleaseFlags) {
		addedIn, name, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if n, _ := strconv.Atoi(addedIn); n <= minor && (name == c.Path+" --"+flag || name == "kubectl --"+flag) {
			return true
		}
	}
	return false
}

// IsMissingIn reports whether the kubectl of a minor version is known to lack the command.
func (c *Command) IsMissingIn(minor int) bool { return isMissingIn(c.Path, minor) }

// LacksFlagIn reports whether the kubectl of a minor version is known to lack a flag of the command, or a global flag.
func (c *Command) LacksFlagIn(flag string, minor int) bool {
	if c.Flag(flag) == nil {
		return isMissingIn("kubectl --"+flag, minor)
	}
	return isMissingIn(c.Path+" --"+flag, minor)
}

func isMissingIn(name string, minor int) bool {
	for line := range strings.Lines(missingInOlderReleases) {
		if number, found := strings.CutSuffix(strings.TrimSpace(line), "\t"+name); found {
			newestWithout, _ := strconv.Atoi(number) // cannot fail: the table is generated
			return minor <= newestWithout
		}
	}
	return false
}

// Help returns what --help prints.
func (c *Command) Help() string {
	var texts map[string]string
	if err := json.Unmarshal(helpJSON, &texts); err != nil {
		panic(err) // cannot fail: help.json was generated from a map of this type
	}
	return texts[c.Path]
}

// Root returns the top-level kubectl command.
func (all Commands) Root() *Command { return &all[0] }

// Subcommand returns the direct subcommand of parent with the given name or alias, or nil.
func (all Commands) Subcommand(parent *Command, word string) *Command {
	i := slices.IndexFunc(all, func(c Command) bool {
		above, name := c.splitParentAndName()
		return above == parent.Path && (name == word || word != "" && slices.Contains(c.Aliases, word))
	})
	if i < 0 {
		return nil
	}
	return &all[i]
}

// Subcommands returns the names of the direct subcommands of parent.
func (all Commands) Subcommands(parent *Command) []string {
	var names []string
	for _, c := range all {
		if above, name := c.splitParentAndName(); above == parent.Path {
			names = append(names, name)
		}
	}
	return names
}

// Find returns the command that args select, and the arguments that remain after removing the command's name, like
// cobra's Command.Find.
func (all Commands) Find(args []string) (command *Command, rest []string) {
	command, rest = all.Root(), slices.Clone(args)
	for {
		at := all.FirstOperand(command, rest)
		if at < 0 {
			return command, rest
		}
		next := all.Subcommand(command, rest[at])
		if next == nil {
			return command, rest
		}
		command, rest = next, slices.Delete(rest, at, at+1)
	}
}

// FirstOperand returns the index of the first argument that is neither a flag nor a flag's value, or -1.
func (all Commands) FirstOperand(command *Command, args []string) int {
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			return i
		}
		if args[i] == "--" {
			return -1
		}
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		if !strings.HasPrefix(args[i], "--") && len(name) > 1 { // a shorthand with an attached value, such as -ojson
			continue
		}
		flag := command.Flag(name)
		if flag == nil {
			flag = all.Root().Flag(name)
		}
		if flag != nil && !hasValue && flag.NoOptDefault == "" {
			i++
		}
	}
	return -1
}

// splitParentAndName returns the path of the parent command and the command's own name.
func (c *Command) splitParentAndName() (parent, name string) {
	i := strings.LastIndex(c.Path, " ")
	return c.Path[:max(i, 0)], c.Path[i+1:]
}

// Flag returns the command's flag with the given name or shorthand, or nil.
func (c *Command) Flag(name string) *Flag {
	flags := c.Flags()
	i := slices.IndexFunc(flags, func(f Flag) bool { return f.Name == name || f.Short != "" && f.Short == name })
	if i < 0 {
		return nil
	}
	return &flags[i]
}
