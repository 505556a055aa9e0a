package kubectl

import (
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

// Models kubectl (k8s.io/kubectl pkg/cmd, v0.36) as a process of its machine with a connection of its own, with the
// real messages and exit statuses. Leaves out: plugins, the requests of discovery and their cache.

// kubectl is one execution.
type kubectl struct {
	*program.Call
	proc      *sim.Proc // of the process, not of the shell
	process   *hardware.Process
	client    api.Client
	server    string // the URL of the API
	user      string
	flags     *pflag.FlagSet
	command   *usage.Command
	verb      string // the command without "kubectl": "create deployment"
	namespace string
	timeout   time.Duration   // --request-timeout; 0: none
	refusal   error           // what every request ends with
	advice    program.Advice  // printed after the error
	status    int             // exit status when run returns nil
	program   *api.Release    // which kubectl is; see own
	served    *api.Release    // which the server is; see release
	cause     string          // --record: the command as the history of rollouts shows it
	made      []*api.Resource // by CustomResourceDefinitions, when asked
	versions  []*api.Mapping  // that the arguments name
	asked     bool
	mapped    bool // it has looked for types of the server
	told      bool // whether the server was reached is known
	warned    map[string]bool
}

// Program returns kubectl.
func Program() *program.Program {
	return &program.Program{
		Name:  "kubectl",
		Usage: "kubectl VERB ...",
		Help:  "control the cluster through its API",
		Run: func(c *program.Call) int {
			return c.External("kubectl", func(p *hardware.Process, proc *sim.Proc) int { return runKubectl(c, p, proc) })
		},
	}
}

// Check says what is wrong with arguments that are known before the run, args[0] being the program.
func Check(args []string) []program.Issue {
	all := usage.Read()
	i := all.Word(all.Root(), args[1:]) + 1
	if i == 0 || args[i] == "help" || args[i] == "options" || slices.Contains(Verbs(), args[i]) {
		return nil
	}
	if all.Below(all.Root(), args[i]) != nil {
		return []program.Issue{
			{Arg: i, Message: fmt.Sprintf("kubectl %s is not modelled; there are: %s", args[i], strings.Join(Verbs(), ", "))},
		}
	}
	return []program.Issue{
		{Arg: i, Message: fmt.Sprintf("unknown command %q for \"kubectl\"%s; there are: %s", args[i],
			program.Nearest(args[i], Verbs()), strings.Join(Verbs(), ", "))},
	}
}

// startTime is what kubectl needs before it does anything (measured: 0.11 to 0.16 s for what asks no server).
const startTime = 120 * time.Millisecond

func runKubectl(c *program.Call, p *hardware.Process, proc *sim.Proc) int {
	proc.Sleep(startTime)
	k := &kubectl{Call: c, proc: proc, process: p, flags: pflag.NewFlagSet("kubectl", pflag.ContinueOnError)}
	all := usage.Read()
	var args []string
	k.command, args = all.Find(c.Args[1:])
	run, words := actionOf(k.command)
	if run == nil {
		return k.unmodelled(all, args)
	}
	k.verb = strings.TrimPrefix(k.command.Path, "kubectl ")
	k.addFlags(all.Root())
	if err := k.parse(args); err != nil {
		return k.badFlag(err)
	}
	if k.is("help") {
		k.printHelp()
		return 0
	}
	for _, name := range []string{"v", "vmodule"} {
		if k.flags.Changed(name) {
			return k.Failf(1, "error: --%s of kubectl is not modelled by ksim: there is no verbose log", name)
		}
	}
	var err error
	if !asksNobody(k.verb) {
		err = k.connect()
	}
	if err == nil {
		err = run(k, append(words, k.flags.Args()...))
	}
	if err != nil {
		k.status = k.report(err)
	}
	k.Advise(k.advice)
	return k.status
}
