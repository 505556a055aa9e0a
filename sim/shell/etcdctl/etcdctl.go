package etcdctl

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// Models etcdctl's command line (etcdctl/ctlv3/ctl.go and ctlv3/command, v3.6; v3.5 and v3.4 where they differ). Leaves
// out: users and roles, make-mirror, downgrade, DNS discovery, protobuf output.

// ctl is one execution of etcdctl or etcdutl.
type ctl struct {
	*program.Call
	proc    *sim.Proc // of the process, not of the shell
	process *hardware.Process
	version string // of etcd: 3.6.8
	minor   int    // 6
	global  globalFlags
	status  int

	advice         program.Advice // printed when the program ends
	advised        bool           // the advice has been printed
	handshakeError error          // of the last connection that a member accepted, but would not serve
	hangs          bool           // the command waits for a connection without a time limit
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

// exit ends the program with a status; err is printed unless it is nil.
type exit struct {
	status int
	err    error
}

func (e *exit) Error() string { return fmt.Sprint(e.err) }

func exitf(status int, format string, args ...any) error {
	return &exit{status, fmt.Errorf(format, args...)}
}

// startup is how long the programs take until they do something (truth/etcd: 0.04 s for wrong arguments).
const startup = 40 * time.Millisecond

// Programs returns etcdctl and etcdutl.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "etcdctl", Usage: "etcdctl COMMAND ...", Help: "talk to the members of etcd",
			Run: func(c *program.Call) int { return start(c, "etcdctl", (*ctl).etcdctl) }},
		{Name: "etcdutl", Usage: "etcdutl COMMAND ...", Help: "work on etcd's files, offline; from etcd v3.5 on",
			Run: func(c *program.Call) int { return start(c, "etcdutl", (*ctl).etcdutl) }},
		{Name: "etcd", Usage: "etcd [FLAGS]", Help: "run an etcd member in the foreground",
			Run: func(c *program.Call) int { return start(c, "etcd", (*ctl).etcd) }},
	}
}

func start(call *program.Call, name string, run func(*ctl) int) int {
	release, err := api.ParseRelease(admin.Of(call.Env).Spec().Kubernetes)
	sim.Assert(err == nil, "a cluster of no release: %v", err)
	c := &ctl{Call: call, version: release.EtcdVersion()}
	if b := packages.BinaryAt(call.Env.Machine, packages.BinDir+name); b != nil && b.Name == name {
		c.version = b.Etcd
	}
	c.minor, _ = strconv.Atoi(strings.Split(c.version, ".")[1]) // all are 3.N.P
	if name == "etcdutl" && c.minor < 5 {
		call.Failf(0, "bash: etcdutl: command not found")
		c.adviseAtExit(program.ExitNotFound)
		return program.ExitNotFound
	}
	return call.External(name, func(p *hardware.Process, proc *sim.Proc) int {
		c.process, c.proc = p, proc
		proc.Sleep(startup)
		status := run(c)
		c.adviseAtExit(status)
		return status
	})
}

// etcdctl runs the program; which API it speaks is a matter of ETCDCTL_API up to v3.5.
func (c *ctl) etcdctl() int {
	version, set := c.Env.Getenv("ETCDCTL_API")
	if c.minor < 6 && (version == "2" || !set && c.minor < 4) {
		return c.second()
	}
	if c.minor < 6 && set && version != "3" && version != "" {
		return c.Failf(exitError, "unsupported API version: %s", version)
	}
	return c.execute(c.tree())
}

// tree returns etcdctl with all its commands.
func (c *ctl) tree() *command {
	root := &command{Use: "etcdctl", Short: "A simple command line client for etcd3.",
		SuggestFor: []string{"etcdctl"}}
	c.global.define(root.PersistentFlags(), c.minor)
	root.AddCommand(c.getCommand(), c.putCommand(), c.delCommand(), c.txnCommand(), c.compactionCommand(),
		c.alarmCommand(), c.defragCommand(), c.endpointCommand(), c.moveLeaderCommand(), c.watchCommand(),
		c.versionCommand("etcdctl"), c.leaseCommand(), c.memberCommand(), c.snapshotCommand(),
		c.lockCommand(), c.electCommand())
	c.addOthers(root)
	root.SetUsageFunc(c.usage)
	root.SetHelpFunc(func(cmd *command, _ []string) { c.Printf("%s", cmd.UsageString()) })
	return root
}

// Complete returns words that may follow others of an etcdctl command line, in place of one that is begun.
func Complete(before []string, begun string) []string {
	c := &ctl{Call: &program.Call{}, minor: 6} // chosen: newer releases know more
	cmd, _, err := c.tree().Find(before)
	if err != nil {
		return nil
	}
	var words []string
	if strings.HasPrefix(begun, "-") {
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

// second is etcdctl with the second API. Its store is another one than that of Kubernetes.
func (c *ctl) second() int {
	if len(c.Args) > 1 && (c.Args[1] == "--version" || c.Args[1] == "-v") {
		c.Printf("etcdctl version: %s\nAPI version: 2\n", c.version)
		return 0
	}
	c.advice = c.asTyped().Client(advice.NeedsAPI3, nil)
	for _, arg := range c.Args[1:] {
		if !strings.HasPrefix(arg, "-") {
			if arg == "snapshot" || arg == "endpoint" || arg == "del" || arg == "put" {
				return c.Failf(exitInvalidInput, "No help topic for '%s'", arg) // urfave/cli v1.18: ShowCommandHelp
			}
			break
		}
	}
	return c.Failf(exitError, "etcdctl %s speaks the second API of etcd unless ETCDCTL_API=3 is set; ksim has the third "+
		"alone, in which Kubernetes keeps everything", c.version)
}

// execute parses the arguments and runs the command that they name.
func (c *ctl) execute(root *command) int {
	root.SetArgs(c.Args[1:])
	root.SetOut(c.Stderr) // that is where cobra writes if nothing is set, but for help
	root.SetErr(c.Stderr)
	shorten(root)
	cmd, err := root.ExecuteC()
	if err == nil {
		return c.status
	}
	if c.minor < 5 { // these releases print the error a second time, after the usage
		c.end(err)
	}
	c.adviseOnUnknownFlag(cmd, err)
	return exitError
}

// run makes a command's function of one that returns how the program ends.
func (c *ctl) run(fn func(cmd *command, args []string) error) func(*command, []string) {
	return func(cmd *command, args []string) { c.end(fn(cmd, args)) }
}

func (c *ctl) end(err error) {
	if err == nil {
		return
	}
	c.status = exitError
	var e *exit
	if errors.As(err, &e) {
		c.status, err = e.status, e.err
	}
	switch {
	case err == nil:
	case c.minor < 3:
		c.Failf(0, "Error:  %v", err) // with two spaces
	default:
		c.Failf(0, "Error: %v", err)
	}
}

func (c *ctl) versionCommand(program string) *command {
	return &command{Use: "version", Short: "Prints the version of " + program, Run: func(*command, []string) {
		c.Printf("%s version: %s\nAPI version: %s\n", program, c.version, c.apiVersion())
	}}
}

func (c *ctl) apiVersion() string { return fmt.Sprintf("3.%d", c.minor) }

// shorten lets commands be named by their beginnings, as far as those are unambiguous (cobra.EnablePrefixMatching,
// which is set for a whole program).
func shorten(parent *command) {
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
		shorten(cmd)
	}
}
