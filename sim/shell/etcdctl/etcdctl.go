package etcdctl

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// Models etcdctl's command line (etcdctl/ctlv3/ctl.go and ctlv3/command, v3.6; v3.5 and v3.4 where they differ). Leaves
// out: users and roles, make-mirror, downgrade, DNS discovery, protobuf output.

// invocation is the state of one run of etcdctl, etcdutl or etcd.
type invocation struct {
	*program.Call
	proc             *sim.Proc // the Proc of the program's own process, not the shell's
	process          *hardware.Process
	version          string // the etcd version, such as 3.6.8
	etcdMinorVersion int    // the minor part of version, such as 6
	globalFlags      globalFlags
	exitStatus       int

	advice                 program.Advice // advice to print when the program exits
	advicePrinted          bool           // the advice has been printed
	handshakeError         error          // the error of the last connection that a member accepted but refused to serve
	connectsWithoutTimeout bool           // the command waits for a connection without a timeout
}

// Exit statuses (pkg/cobrautl/error.go).
const (
	exitError         = 1
	exitBadConnection = 2
	exitInvalidInput  = 3
	exitBadFeature    = 4
	exitInterrupted   = 5
	exitBadArgs       = 128
)

// statusError is an error that makes the program exit with a given status. err is printed unless it is nil.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string { return fmt.Sprint(e.err) }
func (e *statusError) Unwrap() error { return e.err }

func exitErrorf(status int, format string, args ...any) error {
	return &statusError{status, fmt.Errorf(format, args...)}
}

// startupDelay is the time that the programs take to start. The real ones took 0.04s to reject invalid arguments
// (measured with a real etcd).
const startupDelay = 40 * time.Millisecond

// Programs returns the etcdctl, etcdutl and etcd commands.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "etcdctl", Usage: "etcdctl COMMAND ...", Help: "talk to the members of etcd",
			Run: func(c *program.Call) int { return startInvocation(c, "etcdctl", (*invocation).runEtcdctl) }},
		{Name: "etcdutl", Usage: "etcdutl COMMAND ...", Help: "work on etcd's files, offline; from etcd v3.5 on",
			Run: func(c *program.Call) int { return startInvocation(c, "etcdutl", (*invocation).runEtcdutl) }},
		{Name: "etcd", Usage: "etcd [FLAGS]", Help: "run an etcd member in the foreground",
			Run: func(c *program.Call) int { return startInvocation(c, "etcd", (*invocation).runEtcdServer) }},
	}
}

// programVersion returns the version of etcd, etcdctl or etcdutl. If the program is not installed, it falls back to the version of the
// installed etcd, then to the etcd that last ran on the machine, and then to the etcd in the scenario's Kubernetes release.
func programVersion(env *program.Environment, name string) string {
	for _, name := range []string{name, "etcd"} {
		for _, dir := range []string{packages.BinDir, packages.UsrBin} { // in the order of PATH
			if b := packages.BinaryAt(env.Machine, env.PathOnMachine(dir+name)); b != nil && b.Name == name {
				return b.EtcdVersion
			}
		}
	}
	if version := raft.LastVersionOn(env.Machine); version != "" {
		return version
	}
	release, err := api.ParseRelease(admin.ClusterOf(env).Spec().KubernetesVersion)
	sim.Assert(err == nil, "a cluster of no release: %v", err)
	return release.EtcdVersion()
}

func startInvocation(call *program.Call, name string, run func(*invocation) int) int {
	c := &invocation{Call: call, version: programVersion(call.Env, name)}
	c.etcdMinorVersion, _ = splitVersion(c.version)
	if name == "etcdutl" && c.etcdMinorVersion < 5 {
		call.Failf(0, "bash: etcdutl: command not found")
		c.adviseAtExit(program.ExitNotFound)
		return program.ExitNotFound
	}
	return call.RunAsProcess(name, func(p *hardware.Process, proc *sim.Proc) int {
		c.process, c.proc = p, proc
		proc.Sleep(startupDelay)
		status := run(c)
		c.adviseAtExit(status)
		return status
	})
}

// runEtcdctl runs the etcdctl program. Up to v3.5, ETCDCTL_API selects the API version.
func (c *invocation) runEtcdctl() int {
	version, set := c.Env.Getenv("ETCDCTL_API")
	if c.etcdMinorVersion < 6 && (version == "2" || !set && c.etcdMinorVersion < 4) {
		return c.runV2API()
	}
	if c.etcdMinorVersion < 6 && set && version != "3" && version != "" {
		return c.Failf(exitError, "unsupported API version: %s", version)
	}
	return c.execute(c.rootCommand())
}

// rootCommand builds etcdctl's command tree.
func (c *invocation) rootCommand() *command {
	root := &command{Use: "etcdctl", Short: "A simple command line client for etcd3.",
		SuggestFor: []string{"etcdctl"}}
	c.globalFlags.define(root.PersistentFlags(), c.etcdMinorVersion)
	root.AddCommand(c.getCommand(), c.putCommand(), c.delCommand(), c.txnCommand(), c.compactionCommand(),
		c.alarmCommand(), c.defragCommand(), c.endpointCommand(), c.moveLeaderCommand(), c.watchCommand(),
		c.versionCommand("etcdctl"), c.leaseCommand(), c.memberCommand(), c.snapshotCommand(),
		c.lockCommand(), c.electCommand())
	c.addUnmodeledCommands(root)
	root.SetUsageFunc(c.usage)
	root.SetHelpFunc(func(cmd *command, _ []string) { c.Printf("%s", cmd.UsageString()) })
	return root
}

// CompleteCommandLine returns completion candidates for an etcdctl command line, given the preceding words and the partial word
// prefix.
func CompleteCommandLine(before []string, prefix string) []string {
	// use the newest release, which has the most commands and flags
	c := &invocation{Call: &program.Call{}, etcdMinorVersion: 6}
	cmd, _, err := c.rootCommand().Find(before)
	if err != nil {
		return nil
	}
	var words []string
	if strings.HasPrefix(prefix, "-") {
		note := func(f *pflag.Flag) { words = append(words, "--"+f.Name) }
		cmd.Flags().VisitAll(note)
		cmd.InheritedFlags().VisitAll(note)
		return words
	}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			words = append(words, sub.Name())
		}
	}
	return words
}

// runV2API stands in for etcdctl with the v2 API, whose store is separate from the one that Kubernetes uses. Only
// --version succeeds.
func (c *invocation) runV2API() int {
	if len(c.Args) > 1 && (c.Args[1] == "--version" || c.Args[1] == "-v") {
		c.Printf("etcdctl version: %s\nAPI version: 2\n", c.version)
		return 0
	}
	c.advice = c.toAdviceEtcdCall().AdviseOnClientError(advice.ReasonNeedsEtcdctlAPI3, nil)
	for _, arg := range c.Args[1:] {
		if !strings.HasPrefix(arg, "-") {
			if arg == "snapshot" || arg == "endpoint" || arg == "del" || arg == "put" {
				return c.Failf(exitInvalidInput, "No help topic for '%s'", arg) // as printed by ShowCommandHelp in urfave/cli v1.18
			}
			break
		}
	}
	return c.Refusef(exitError, "etcdctl %s uses etcd's v2 API unless ETCDCTL_API=3 is set; ksim models only the v3 "+
		"API, in which Kubernetes stores everything", c.version)
}

// execute parses the arguments and runs the selected command.
func (c *invocation) execute(root *command) int {
	root.SetArgs(c.Args[1:])
	root.SetOut(c.Stderr) // by default, cobra writes everything except help to stderr
	root.SetErr(c.Stderr)
	allowCommandAbbreviations(root)
	cmd, err := root.ExecuteC()
	if err == nil {
		return c.exitStatus
	}
	if c.etcdMinorVersion < 5 { // these releases print the error a second time, after the usage
		c.reportError(err)
	}
	c.adviseOnUnknownFlag(cmd, err)
	return exitError
}

// wrapCobraRun adapts a function that returns an error to a cobra Run function that sets the exit status.
func (c *invocation) wrapCobraRun(fn func(cmd *command, args []string) error) func(*command, []string) {
	return func(cmd *command, args []string) { c.reportError(fn(cmd, args)) }
}

// reportError prints err, if it is not nil, and sets the exit status accordingly.
func (c *invocation) reportError(err error) {
	if err == nil {
		return
	}
	c.exitStatus = exitError
	if e, ok := errors.AsType[*statusError](err); ok {
		c.exitStatus, err = e.status, e.err
	}
	switch {
	case err == nil:
	case c.etcdMinorVersion < 3:
		c.Failf(0, "Error:  %v", err) // releases before v3.3 print two spaces after "Error:"
	default:
		c.Failf(0, "Error: %v", err)
	}
}

func (c *invocation) versionCommand(program string) *command {
	return &command{Use: "version", Short: "Prints the version of " + program, Run: func(*command, []string) {
		c.Printf("%s version: %s\nAPI version: %s\n", program, c.version, c.apiVersion())
	}}
}

func (c *invocation) apiVersion() string { return fmt.Sprintf("3.%d", c.etcdMinorVersion) }

// allowCommandAbbreviations lets commands be abbreviated to any unambiguous prefix. It replaces cobra.EnablePrefixMatching,
// which is a process-wide setting.
func allowCommandAbbreviations(parent *command) {
	counts := map[string]int{}
	for _, cmd := range parent.Commands() {
		for i := range cmd.Name() {
			counts[cmd.Name()[:i]]++
		}
	}
	for _, cmd := range parent.Commands() {
		for i := 1; i < len(cmd.Name()); i++ {
			if part := cmd.Name()[:i]; counts[part] == 1 {
				cmd.Aliases = append(cmd.Aliases, part)
			}
		}
		allowCommandAbbreviations(cmd)
	}
}
