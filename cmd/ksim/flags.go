package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// This file declares the flags that several commands have in common.

// addOutputFlag adds --output. The first format is the default.
func addOutputFlag(cmd *cobra.Command, p *cli.EnumFlagValue, formats ...string) {
	cli.ChoiceVarP(cmd, p, "output", "o", formats[0], formats, "format")
}

func addColorFlag(cmd *cobra.Command, p *cli.EnumFlagValue) {
	cli.ChoiceVarP(cmd, p, "color", "", "auto", []string{"auto", "always", "never"}, "colour")
}

func addSeedFlag(cmd *cobra.Command, p **uint64) {
	cli.SeedVar(cmd.Flags(), p, "seed", "random seed (default: the scenario's)")
}

func addSetFlag(cmd *cobra.Command, p *[]string) {
	cmd.Flags().StringArrayVar(p, "set", nil,
		"change a setting, as `name=value` (see ksim help settings); may be repeated")
}

func addExpectFlag(cmd *cobra.Command, p *bool) {
	cmd.Flags().BoolVar(p, "expect", false, "check the expectations of a built-in scenario even if --set changes it")
}

func addStrictFlag(cmd *cobra.Command, o *cli.StrictOption) {
	cmd.Flags().BoolVar(&o.Strict, "strict", false, "exit with 1 if an input is not modelled (see ksim help notices)")
}

func addSpeedFlag(cmd *cobra.Command, p *cli.SpeedFlag) {
	*p = 1
	cmd.Flags().Var(p, "speed",
		"how fast time passes: 1 is real time; at 0 it passes only while a client or a command waits")
}

// addBatchFlags adds the flags that cache the results of a command's runs in a folder, and shard the runs across machines.
func addBatchFlags(cmd *cobra.Command, o *batch.Options) {
	flags := cmd.Flags()
	flags.StringVar(&o.ResultFolder, "results", "", "keep finished runs in this `folder`, and skip those that are there (see ksim help results)")
	flags.StringVar(&o.Shard, "shard", "", "make only share `I/N` of the runs, for --results, and print no report")
	cli.CountVar(flags, &o.JobShards, "kubernetes-job", 0, "print the manifest of a Job that runs this `number` of shards")
	flags.StringVar(&o.Image, "image", "", "the container image of ksim, for --kubernetes-job")
	flags.StringVar(&o.PVCName, "claim", "", "the PersistentVolumeClaim for --kubernetes-job (default: "+batch.DefaultPVCName+")")
}

// refuseEmptyFlags returns an error if a string flag was set to "", for example by an unset shell variable. The command
// could not distinguish that from an omitted flag, and would ignore it.
func refuseEmptyFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		isEmpty := flag.Value.Type() == "string" && flag.Value.String() == ""
		if repeated, ok := flag.Value.(pflag.SliceValue); ok {
			isEmpty = slices.Contains(repeated.GetSlice(), "")
		}
		if err == nil && isEmpty {
			err = fmt.Errorf("--%s: the value is empty; give one, or leave the flag out", flag.Name)
		}
	})
	return err
}

// warnAboutRepeatedFlags warns about each value on the command line that a later value of the same flag replaces. Other flags, such as -f,
// may be repeated, so users can expect that of any flag.
func warnAboutRepeatedFlags(s *cli.Streams, cmd *cobra.Command, commandLine []string) {
	if cmd.DisableFlagParsing {
		return
	}
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	lastValues := map[string]string{}
	// ParseAll changes no flag, and cannot fail: cobra has parsed the same words.
	_ = flags.ParseAll(commandLine, func(flag *pflag.Flag, value string) error {
		_, takesSeveral := flag.Value.(pflag.SliceValue)
		if earlier, isRepeated := lastValues[flag.Name]; isRepeated && !takesSeveral && earlier != value {
			s.PrintNote("warning: --%s takes one value, so %q replaces %q", flag.Name, value, earlier)
		}
		lastValues[flag.Name] = value
		return nil
	})
}
