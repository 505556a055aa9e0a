// Package cli contains what the commands of ksim share: their input and output streams, output formats, exit statuses,
// flag types, loading the scenarios that a command line names, and running them in parallel.
//
// A command returns an error to fail. A StatusError carries an exit status; any other error is a mistake in the user's
// request and leads to ExitUsage.
//
// Start reading at Streams and Request.Load.
package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// Doer is what a command does. If the command has flags, it is a struct, and their values are in its fields.
type Doer interface {
	Do(s *Streams, args []string) error
}

// Func is a Doer without flags.
type Func func(s *Streams, args []string) error

// Do calls the function.
func (f Func) Do(s *Streams, args []string) error { return f(s, args) }

// Command makes a command. Its use names the arguments: `<scenario>` is wanted, `[scenario]` is not, and `<file>...`
// may be several.
func Command(s *Streams, use string, what Doer) *cobra.Command {
	return &cobra.Command{Use: use, Args: fits, ValidArgsFunction: complete,
		RunE: func(c *cobra.Command, args []string) error {
			s.Command = c
			return what.Do(s, args)
		}}
}

// Group makes a command that only has commands of its own refuse what is none of them.
func Group(c *cobra.Command) {
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		var names []string
		for _, command := range c.Commands() {
			names = append(names, command.Name())
		}
		if len(args) == 0 {
			return c.Help()
		}
		return fmt.Errorf("%s %s does not exist%s; there are: %s", c.CommandPath(), args[0],
			source.Suggest(args[0], names), strings.Join(names, ", "))
	}
}

// fits checks the number of arguments, and says by name which are wanted.
func fits(c *cobra.Command, args []string) error {
	_, wanted, _ := strings.Cut(c.Use, " ")
	least, most := strings.Count(wanted, "<"), len(strings.Fields(wanted))
	switch path := c.CommandPath(); {
	case len(args) >= least && (len(args) <= most || strings.HasSuffix(wanted, "...")):
		return nil
	case wanted == "":
		return fmt.Errorf("%s takes no arguments, but got %q", path, args)
	case len(args) == 0 && c.Name() == "drill":
		return fmt.Errorf("ksim drill: which one? There are:%s", ListedDrills())
	default:
		return fmt.Errorf("%s wants %s, but got %d arguments (see %s --help)", path, wanted, len(args), path)
	}
}

// complete offers what an argument can be, by its name in the command's use; a shell adds files by itself. After an @
// it offers the times of a scenario's steps, and after a ? its parameters.
func complete(c *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	wanted := strings.Fields(c.Use)[1:]
	if len(wanted) == 0 || len(args) >= len(wanted) && !strings.HasSuffix(c.Use, "...") {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	switch name := wanted[min(len(args), len(wanted)-1)]; {
	case strings.Contains(name, "topology"):
		return scenario.TopologyNames(), cobra.ShellCompDirectiveDefault
	case !strings.Contains(name, "scenario"):
		return nil, cobra.ShellCompDirectiveDefault
	case strings.ContainsAny(begun, "@?"):
		return completeMoment(begun), cobra.ShellCompDirectiveNoSpace
	}
	return scenario.Builtins(), cobra.ShellCompDirectiveDefault
}

func completeMoment(begun string) (words []string) {
	loaded, err := LoadMoments([]string{begun[:strings.IndexAny(begun, "@?")]})
	if err != nil {
		return nil
	}
	done := begun[:strings.LastIndexAny(begun, "@?&")+1]
	if strings.HasSuffix(done, "@") {
		for _, step := range loaded[0].Steps {
			if step.At != nil {
				words = append(words, done+scenario.Clock(*step.At)+"\t"+step.Name)
			}
		}
		return words
	}
	words = append(words, done+"seed=\tthe random seed")
	for _, p := range loaded[0].Params {
		words = append(words, done+p.Name+"=\t"+p.Value+" if it is not set")
	}
	return words
}

// value is that of a flag that is checked when it is read.
type value struct {
	text, kind string
	read       func(text string) error
}

func (v *value) String() string { return v.text }

func (v *value) Type() string { return v.kind }

func (v *value) Set(text string) error {
	v.text = text
	return v.read(text)
}

// flagLine reads a line of a help text such as "  -o, --output  the format"; ok is false if it describes no flag.
func flagLine(line string) (short, flag, usage string, ok bool) {
	before, rest, ok := strings.Cut(strings.TrimSuffix(line, "\n"), " --")
	flag, usage, _ = strings.Cut(rest, " ")
	before, short = strings.TrimSpace(before), strings.Trim(before, " -,")
	return short, flag, strings.TrimLeft(usage, " "), ok && (before == "" || before == "-"+short+",")
}

// Flags adds the flags that a help text describes. Each sets the field of that name; what that has is the default. A
// pointer stays nil if the flag is not given.
func Flags(c *cobra.Command, options any, text string) {
	f := c.Flags()
	for line := range strings.Lines(text) {
		short, flag, usage, ok := flagLine(line)
		if !ok {
			continue
		}
		checked := func(kind, text string, read func(text string) error) {
			f.VarP(&value{text, kind, read}, flag, short, usage)
		}
		named := func(field string) bool { return strings.EqualFold(field, strings.ReplaceAll(flag, "-", "")) }
		field := reflect.ValueOf(options).Elem().FieldByNameFunc(named)
		switch to := field.Addr().Interface().(type) {
		case *bool:
			f.BoolVarP(to, flag, short, *to, usage)
		case *int:
			checked("int", strconv.Itoa(*to), func(text string) error {
				n, err := strconv.ParseInt(text, 0, 0)
				if *to = int(n); err == nil && n < 1 {
					err = fmt.Errorf("--%s: %d, want at least 1", flag, n)
				}
				return err
			})
		case *string:
			f.StringVarP(to, flag, short, *to, usage)
		case *File:
			to.Flag = flag
			f.StringVarP(&to.Path, flag, short, "", usage)
		case *[]string:
			f.StringArrayVarP(to, flag, short, *to, usage)
		case *time.Duration:
			f.DurationVarP(to, flag, short, *to, usage)
		case **time.Duration: // a time of the cluster
			checked("duration", "", func(text string) error {
				t, err := time.ParseDuration(text)
				if *to = &t; err == nil && (t < 0 || t > scenario.MaxLength) {
					err = fmt.Errorf("--%s: %s, want a time from 0s to %s", flag, text, scenario.Duration(scenario.MaxLength))
				}
				return err
			})
		case **uint64:
			checked("uint", "", func(text string) error {
				n, err := strconv.ParseUint(text, 10, 64)
				*to = &n
				return err
			})
		case *Speed:
			f.Var(to, flag, usage)
		case *Choice: // of the values that stand behind a colon
			_, names, _ := strings.Cut(usage, ": ")
			values := strings.Split(names, ", ")
			if !strings.Contains(usage, "`") { // it has a default
				*to = Choice(values[0])
			}
			checked("string", string(*to), func(text string) error {
				if *to = Choice(text); !slices.Contains(values, text) {
					return fmt.Errorf("--%s: unknown value %q (allowed: %s)", flag, text, names)
				}
				return nil
			})
			complete := cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
			_ = c.RegisterFlagCompletionFunc(flag, complete) // the flag is there
		}
	}
}

// Choice is the value of a flag that has only a few. Where its help text does not name the value, the first is the
// default.
type Choice string

// Given returns the flags that were typed, as --name=value. One that was repeated has several.
func Given(c *cobra.Command) (flags []string) {
	c.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, is := f.Value.(pflag.SliceValue); is {
			values = list.GetSlice()
		}
		for _, value := range values {
			flags = append(flags, "--"+f.Name+"="+value)
		}
	})
	return flags
}
