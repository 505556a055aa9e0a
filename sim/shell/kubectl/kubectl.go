package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubectl/usage"
	"ksim/sim/userland/program"
)

// Models kubectl (k8s.io/kubectl pkg/cmd, v0.36) as a process of its machine with its own connection, and with the real
// messages and exit statuses. Leaves out: plugins, and the actual requests of discovery.

// kubectl is the state of one invocation of the kubectl command.
type kubectl struct {
	*program.Call
	proc                   *sim.Proc // the Proc of kubectl's own process, not the shell's
	process                *hardware.Process
	client                 api.Client
	server                 string // the API server URL
	flags                  *pflag.FlagSet
	command                *usage.Command
	verb                   string // the command path without "kubectl", such as "create deployment"
	namespace              string
	timeout                time.Duration      // the value of --request-timeout; 0 means none
	advice                 program.Advice     // advice to print after the error message
	exitStatus             int                // the exit status if the command returns no error
	memoizedClientRelease  *api.Release       // kubectl's own release; use clientRelease to read it
	memoizedServerRelease  *api.Release       // the server's release; use serverRelease to read it
	changeCauseCommandLine string             // with --record, the command line to store as the change cause
	crdResources           []*api.Resource    // the resources defined by CustomResourceDefinitions, once fetched
	requestedAPIVersions   []*api.KindMapping // the API versions that the arguments name explicitly
	crdsFetched            bool
	usesDiscovery          bool // the command has looked up a resource type, which requires discovery
	discoveryDone          bool // the outcome of discovery has been recorded
	printedWarnings        map[string]bool
	serverWarningCount     int // how many of the printed warnings came from the API server
}

// Program returns the kubectl command.
func Program() *program.Program {
	return &program.Program{
		Name:  "kubectl",
		Usage: "kubectl VERB ...",
		Help:  "control the cluster through its API",
		Run: func(c *program.Call) int {
			return c.RunAsProcess("kubectl", func(p *hardware.Process, proc *sim.Proc) int { return runKubectl(c, p, proc) })
		},
	}
}

// CheckCommandLine validates a kubectl command line before it runs, reporting unknown and unmodeled commands. args[0] is the
// program name.
func CheckCommandLine(args []string) []program.ArgumentIssue {
	all := usage.LoadCommands()
	i := all.FirstOperand(all.Root(), args[1:]) + 1
	if i == 0 || args[i] == "help" || args[i] == "options" || slices.Contains(Verbs(), args[i]) {
		return nil
	}
	if all.Subcommand(all.Root(), args[i]) != nil {
		return []program.ArgumentIssue{
			{ArgIndex: i, Message: fmt.Sprintf("kubectl %s is not modelled; there are: %s", args[i], strings.Join(Verbs(), ", "))},
		}
	}
	return []program.ArgumentIssue{
		{ArgIndex: i, Message: fmt.Sprintf("unknown command %q for \"kubectl\"%s; there are: %s", args[i],
			program.DidYouMean(args[i], Verbs()), strings.Join(Verbs(), ", "))},
	}
}

// startupDelay is the time that kubectl takes to start. Commands that contact no server were measured at 0.11s to
// 0.16s.
const startupDelay = 120 * time.Millisecond

func runKubectl(c *program.Call, p *hardware.Process, proc *sim.Proc) int {
	proc.Sleep(startupDelay)
	k := &kubectl{Call: c, proc: proc, process: p, flags: pflag.NewFlagSet("kubectl", pflag.ContinueOnError)}
	all := usage.LoadCommands()
	var args []string
	k.command, args = all.Find(c.Args[1:])
	run, words := commandFuncFor(k.command)
	if run == nil {
		return k.runUnmodeled(all, args)
	}
	k.verb = strings.TrimPrefix(k.command.Path, "kubectl ")
	k.addFlags(all.Root())
	if err := k.parseFlags(args); err != nil {
		return k.reportFlagError(err)
	}
	if k.boolFlag("help") {
		k.printHelp()
		return 0
	}
	k.reportNewerSyntax()
	for _, name := range []string{"v", "vmodule"} {
		if k.hasFlag(name) && k.flags.Lookup(name).Value.String() != "0" {
			return k.Refusef(1, "error: --%s of kubectl is not modelled by ksim: there is no verbose log", name)
		}
	}
	// Commands that use --selector only to filter objects treat a blank selector as unset (cli-runtime pkg/resource/builder.go).
	onlyFilters := k.verb != "apply" && k.verb != "expose" && !strings.HasPrefix(k.verb, "create")
	if onlyFilters && k.hasFlag("selector") && strings.TrimSpace(k.stringFlag("selector")) == "" {
		_ = k.flags.Set("selector", "") // cannot fail: the flag takes any string
	}
	err := cmp.Or(k.checkIneffectiveFlags(), k.validateOutputFlag(), k.validateValidationFlag())
	if err == nil {
		err = k.treatKustomizationAsFile()
	}
	if err == nil && !isOfflineCommand(k.verb) {
		err = k.connect()
	}
	if err == nil {
		err = run(k, append(words, k.flags.Args()...))
	}
	if err == nil && k.exitStatus == 0 && k.boolFlag("warnings-as-errors") {
		err = k.warningsAsError()
	}
	if err != nil {
		k.exitStatus = k.reportError(err)
	}
	k.PrintAdvice(k.advice)
	return k.exitStatus
}
