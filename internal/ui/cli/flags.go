package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ksim/internal/scenario"
)

// validatedFlagValue is a pflag.Value that validates its text with a function.
type validatedFlagValue struct {
	text     string
	typeName string
	parse    func(text string) error
}

func (v *validatedFlagValue) String() string { return v.text }

func (v *validatedFlagValue) Type() string { return v.typeName }

func (v *validatedFlagValue) Set(text string) error {
	v.text = text
	return v.parse(text)
}

// EnumFlagValue is the value of a flag that accepts one of a fixed set of words.
type EnumFlagValue string

// ChoiceVarP declares a flag that accepts only the allowed words. They are appended to the usage and offered as shell
// completions. value is the default, and may be empty.
func ChoiceVarP(c *cobra.Command, p *EnumFlagValue, name, shorthand, value string, allowed []string, usage string) {
	*p = EnumFlagValue(value)
	list := strings.Join(allowed, ", ")
	parse := func(text string) error {
		if !slices.Contains(allowed, text) {
			return fmt.Errorf("--%s: unknown value %q (allowed: %s)", name, text, list)
		}
		*p = EnumFlagValue(text)
		return nil
	}
	c.Flags().VarP(&validatedFlagValue{text: value, typeName: "string", parse: parse}, name, shorthand, usage+": "+list)
	// Registering fails only for a flag that is missing or registered twice.
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(allowed, cobra.ShellCompDirectiveNoFileComp))
}

// CountVar declares an int flag that rejects numbers below 1. value is the default, and may be 0.
func CountVar(flags *pflag.FlagSet, p *int, name string, value int, usage string) {
	*p = value
	parse := func(text string) error {
		n, err := strconv.ParseInt(text, 10, 0)
		if err != nil {
			return errors.New("want a whole number, at least 1")
		}
		if n < 1 {
			return fmt.Errorf("--%s: %d, want at least 1", name, n)
		}
		*p = int(n)
		return nil
	}
	flags.Var(&validatedFlagValue{text: strconv.Itoa(value), typeName: "int", parse: parse}, name, usage)
}

// TimeVar declares a flag for a virtual time from 0 to scenario.MaxDuration. *p stays nil if the flag is not given.
func TimeVar(flags *pflag.FlagSet, p **time.Duration, name, usage string) {
	parse := func(text string) error {
		t, isTime := scenario.ParseScenarioTime(text)
		if !isTime && t >= 0 { // A negative duration gets the message below.
			return errors.New("want a time such as 90s or 7m12s, or 7:12")
		}
		if t < 0 || t > scenario.MaxDuration {
			return fmt.Errorf("--%s: %s, want a time from 0s to %s", name, text, scenario.FormatDuration(scenario.MaxDuration))
		}
		*p = &t
		return nil
	}
	flags.Var(&validatedFlagValue{typeName: "duration", parse: parse}, name, usage)
}

// SeedVar declares a flag for a random seed. *p stays nil if the flag is not given.
func SeedVar(flags *pflag.FlagSet, p **uint64, name, usage string) {
	parse := func(text string) error {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return fmt.Errorf("want a whole number from 0 to %d", uint64(math.MaxUint64))
		}
		*p = &seed
		return nil
	}
	flags.Var(&validatedFlagValue{typeName: "uint", parse: parse}, name, usage)
}

// FileVarP declares a flag that names an output file.
func FileVarP(flags *pflag.FlagSet, p *OutputFile, name, shorthand, usage string) {
	p.Flag = name
	flags.StringVarP(&p.Path, name, shorthand, "", usage)
}

// ChangedFlags returns the flags that were set on the command line, as --name=value. A repeated flag appears once per
// value.
func ChangedFlags(c *cobra.Command) (flags []string) {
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
