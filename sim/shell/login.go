package shell

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models ssh (openssh 9) between machines: running a remote command, or an interactive login that lasts until `exit`.
// Leaves out: keys, users, most options, and the hang when a connection is cut while a command is running.

// Delays of ssh. These are estimates, not measurements: sshHandshakeTime is the key exchange on a small machine. ARP gives
// up on a powered-off machine after three attempts one second apart. tcp_syn_retries is 6, which amounts to 127s.
const (
	sshHandshakeTime = 200 * time.Millisecond
	arpTimeout       = 3 * time.Second
	synRetryTimeout  = 127 * time.Second
)

func sshCommand() *command {
	return &command{
		Name:  "ssh",
		Usage: "ssh MACHINE [COMMAND]",
		Help:  "run a command on another machine, or log in to it",
		Run:   runSSH,
	}
}

// sshArguments is the command line of ssh.
type sshArguments struct {
	targetIndex int      // the index of [USER@]MACHINE among the arguments, or 0 if it is missing
	flags       []string // the options without a value, such as -n
	settings    []string // the values of -o
	command     []string
	unsupported string // the first option that is not modeled; the arguments after it are not parsed
}

// parseSSHArguments parses a command line that starts with ssh. Like OpenSSH, it accepts options both before and after the machine.
func parseSSHArguments(args []string) (parsed sshArguments) {
	for i := 1; i < len(args); i++ {
		switch arg, hasNext := args[i], i+1 < len(args); {
		case !strings.HasPrefix(arg, "-") && parsed.targetIndex == 0:
			parsed.targetIndex = i
		case !strings.HasPrefix(arg, "-"):
			parsed.command = args[i:]
			return parsed
		case arg == "--" && parsed.targetIndex > 0:
			parsed.command = args[i+1:]
			return parsed
		case slices.Contains([]string{"-t", "-tt", "-T", "-q", "-n"}, arg):
			parsed.flags = append(parsed.flags, arg)
		case arg == "-i" && hasNext:
			i++ // every machine accepts root logins
		case arg == "-o" && hasNext:
			i++
			parsed.settings = append(parsed.settings, args[i])
		case strings.HasPrefix(arg, "-o"):
			parsed.settings = append(parsed.settings, arg[2:])
		default:
			parsed.unsupported = arg
			return parsed
		}
	}
	return parsed
}

func stripUserPrefix(target string) string { return target[strings.LastIndex(target, "@")+1:] }

func checkSSH(args []string, s *spec.ClusterSpec) []program.ArgumentIssue {
	target := parseSSHArguments(args).targetIndex
	if target == 0 {
		return nil
	}
	var names []string
	for _, m := range s.Machines() {
		names = append(names, m.Name)
	}
	if s.HasVirtualIP() {
		names = append(names, spec.VirtualIPHostName)
	}
	if name := stripUserPrefix(args[target]); !slices.Contains(names, name) {
		return []program.ArgumentIssue{{ArgIndex: target, Message: fmt.Sprintf("no machine %q%s", name,
			program.DidYouMean(name, names))}}
	}
	return nil
}

func runSSH(c *programCall) int {
	args := parseSSHArguments(c.Args)
	if args.unsupported != "" {
		return c.Refusef(exitSSHFailed, "ssh: %s is not modelled by ksim; usage: ssh MACHINE [COMMAND]", args.unsupported)
	}
	if args.targetIndex == 0 || strings.LastIndex(c.Args[args.targetIndex], "@") == 0 { // the user name must not be empty
		return c.Failf(exitSSHFailed, "usage: ssh MACHINE [COMMAND]")
	}
	machine, status := connectSSH(c, stripUserPrefix(c.Args[args.targetIndex]), args.settings)
	if status != 0 {
		return status
	}
	if slices.Contains(args.flags, "-n") {
		c.Stdin = program.NewPipeFromText("")
	}
	command := strings.Join(args.command, " ")
	remoteEnv := c.Env.NewLogin(machine)
	closedMessage := "Connection to " + machine.Name + " closed.\n"
	switch {
	case command == "" && c.Stdin.IsTerminal():
		c.OpenedNestedShell = &program.NestedShell{Env: remoteEnv, ExitMessage: "logout\n" + closedMessage}
		return 0
	case command == "": // without a command, sshd starts a login shell that reads stdin
		command = "bash -l"
		if !slices.ContainsFunc(args.flags, func(o string) bool { return o == "-T" || o == "-q" }) {
			c.Failf(0, "Pseudo-terminal will not be allocated because stdin is not a terminal.")
		}
	}
	file, err := parseScript(command, nil)
	if err != nil {
		return c.Failf(program.ExitUsage, "bash: %v", err)
	}
	held, released := 0, sim.Signal{} // the connection stays open while a remote background job can still write to it
	streams := c.WithHoldOpenHook(func() func() {
		held++
		return func() {
			held--
			released.Broadcast()
		}
	})
	session := newSessionInEnv(remoteEnv)
	status = session.runRemote(c.Proc, streams, file.Stmts)
	// the command opened an interactive shell, as in: ssh -t MACHINE sudo -i
	if shell := session.nestedSession; shell != nil {
		c.OpenedNestedShell = &program.NestedShell{Env: shell.Environment, ExitMessage: shell.login.ExitMessage + closedMessage}
	}
	for held > 0 && remoteEnv.Machine.Up() {
		released.Wait(c.Proc, time.Second) // poll, because jobs on a machine that loses power never release the streams
	}
	c.Stdin.Discard() // ssh consumes stdin even if the remote command does not, so a read loop needs ssh -n
	return status
}

// connectSSH simulates connecting to port 22 of a host, and returns the machine that answers. If that fails, it prints ssh's
// error and returns ssh's exit status, which is otherwise 0.
func connectSSH(c *programCall, host string, settings []string) (*hardware.Machine, int) {
	reportSSHConfigFiles(c.Env, host)
	cluster := admin.ClusterOf(c.Env)
	to, address := cluster.Machine(host), c.Env.Machine.LookupHostsFile(host)
	switch {
	case to == nil:
		to = cluster.Machine(address)
	case address != host && cluster.Machine(address) != to:
		// The name of a machine is never redirected, so that the steps and checks of a drill always reach the machine that they name.
		c.Env.Machine.ReportUnmodeled("the entry for "+host+" in /etc/hosts has no effect on ssh", "a real ssh connects to "+address)
	}
	return to, dialSSH(c, to, host, address, settings)
}

// dialSSH implements connectSSH for a host that has been resolved to an address, or to its own name, and to a machine, which may be nil.
func dialSSH(c *programCall, to *hardware.Machine, name, address string, settings []string) int {
	timeout, err := applySSHSettings(c.Env.Machine, settings)
	if err != nil {
		return c.Failf(exitSSHFailed, "%v", err)
	}
	failAfter := func(wait time.Duration, why string) int {
		if timeout < wait {
			wait, why = timeout, "Connection timed out"
		}
		c.Proc.Sleep(wait)
		return c.Failf(exitSSHFailed, "ssh: connect to host %s port 22: %s", name, why)
	}
	if _, err := netip.ParseAddr(address); to == nil && err == nil {
		return failAfter(arpTimeout, "No route to host")
	}
	if to == nil || to.Unaddressable() && c.Env.Grant == nil { // only a shell with a program.Grant can reach an unaddressable machine
		return c.Failf(exitSSHFailed, "ssh: Could not resolve hostname %s: Name or service not known", name)
	}
	dc := to.Datacenter()
	verdict := dc.FirewallVerdict(c.Env.Machine, to, hardware.SSHPort)
	switch {
	case !to.Up() || to != c.Env.Machine && (!to.LinkUp() || len(to.Addresses()) == 0) || verdict == hardware.FirewallHostUnreachable:
		return failAfter(arpTimeout, "No route to host")
	case verdict == hardware.FirewallPortUnreachable || verdict == hardware.FirewallReset:
		return c.Failf(exitSSHFailed, "ssh: connect to host %s port 22: Connection refused", name)
	case to.Frozen() || verdict != hardware.FirewallAccept || !dc.CanReach(c.Env.Machine, to) || !dc.CanReach(to, c.Env.Machine):
		return failAfter(synRetryTimeout, "Connection timed out")
	case !to.Booted() || to.Stopping(): // sshd does not listen during boot or shutdown
		return c.Failf(exitSSHFailed, "ssh: connect to host %s port 22: Connection refused", name)
	}
	c.Proc.Sleep(sshHandshakeTime)
	return 0
}

// runRemote runs statements on the session's machine while process p waits on the calling machine. It returns their
// exit status.
func (s *Session) runRemote(p *sim.Proc, streams program.Streams, list []*syntax.Stmt) int {
	hasRebooted := s.login != nil && s.Machine.BootCount() != s.bootCountAtLogin
	if !s.Machine.Booted() || hasRebooted {
		return s.reportConnectionLost(streams)
	}
	if s.login != nil && s.login.IsAlive != nil && !s.login.IsAlive() {
		s.closed, s.lostConnection = true, true
		fmt.Fprintln(streams.Stderr, "command terminated with exit code 137")
		return program.ExitKilled
	}
	scope := s.Machine.Scope().Child("shell").SetTraceLabels(s.Machine.Name, "shell")
	done, cause := sim.NewFuture[bool](), p.Kernel().Cause()
	removeRemoteKillHook := scope.OnKill(func() { done.Resolve(false, nil) })
	removeLocalKillHook := p.Scope().OnKill(func() { scope.Kill("hangup") })
	scope.Go("script", func(remoteProc *sim.Proc) {
		remoteProc.SetCause(cause)
		s.runStatements(remoteProc, list, streams)
		removeRemoteKillHook()
		done.Resolve(true, nil)
		scope.Kill("the script ended")
	})
	ended, _ := done.Await(p, sim.NoTimeout) // cannot fail: there is no deadline
	removeLocalKillHook()
	if !ended {
		return s.reportConnectionLost(streams)
	}
	return s.LastExitStatus
}

func (s *Session) reportConnectionLost(streams program.Streams) int {
	c := programCall{Streams: streams, Env: s.Environment}
	s.closed, s.lostConnection = true, true
	return c.Failf(exitSSHFailed, "Connection to %s closed by remote host.", s.Machine.Name)
}
