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

// skipSSHOptions returns the arguments from the host name on, and the values of -o. If it finds an option that is not modeled, it
// returns only that option.
func skipSSHOptions(args []string) (rest, settings []string, unsupported string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		switch {
		case slices.Contains([]string{"-t", "-tt", "-T", "-q", "-n"}, args[0]):
			args = args[1:]
		case args[0] == "-i" && len(args) > 1:
			args = args[2:] // every machine accepts root logins
		case args[0] == "-o" && len(args) > 1:
			settings = append(settings, args[1])
			args = args[2:]
		case strings.HasPrefix(args[0], "-o"):
			settings = append(settings, args[0][2:])
			args = args[1:]
		default:
			return nil, nil, args[0]
		}
	}
	return args, settings, ""
}

func stripUserPrefix(target string) string { return target[strings.LastIndex(target, "@")+1:] }

func checkSSH(args []string, s *spec.ClusterSpec) []program.ArgumentIssue {
	rest, _, _ := skipSSHOptions(args[1:])
	if len(rest) == 0 {
		return nil
	}
	var names []string
	for _, m := range s.Machines() {
		names = append(names, m.Name)
	}
	if s.HasVirtualIP() {
		names = append(names, spec.VirtualIPHostName)
	}
	if name := stripUserPrefix(rest[0]); !slices.Contains(names, name) {
		return []program.ArgumentIssue{{ArgIndex: len(args) - len(rest), Message: fmt.Sprintf("no machine %q%s", name,
			program.DidYouMean(name, names))}}
	}
	return nil
}

func runSSH(c *programCall) int {
	args, settings, unsupported := skipSSHOptions(c.Args[1:])
	if unsupported != "" {
		return c.Refusef(exitSSHFailed, "ssh: %s is not modelled by ksim; usage: ssh MACHINE [COMMAND]", unsupported)
	}
	if len(args) == 0 || strings.LastIndex(args[0], "@") == 0 { // the user name must not be empty
		return c.Failf(exitSSHFailed, "usage: ssh MACHINE [COMMAND]")
	}
	options := c.Args[:len(c.Args)-len(args)]
	name := stripUserPrefix(args[0])
	if status := connectSSH(c, name, settings); status != 0 {
		return status
	}
	machine := admin.ClusterOf(c.Env).Machine(name)
	name = machine.Name // resolve a virtual IP to the machine that serves it
	if slices.Contains(options, "-n") {
		c.Stdin = program.NewPipeFromText("")
	}
	command := strings.TrimPrefix(strings.Join(args[1:], " "), "-- ")
	remoteEnv := c.Env.NewLogin(machine)
	closedMessage := "Connection to " + name + " closed.\n"
	switch {
	case command == "" && c.Stdin.IsTerminal():
		c.OpenedNestedShell = &program.NestedShell{Env: remoteEnv, ExitMessage: "logout\n" + closedMessage}
		return 0
	case command == "": // without a command, sshd starts a login shell that reads stdin
		command = "bash -l"
		if !slices.ContainsFunc(options, func(o string) bool { return o == "-T" || o == "-q" }) {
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
	status := session.runRemote(c.Proc, streams, file.Stmts)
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

// connectSSH simulates connecting to port 22 of the named machine. It returns 0 on success; otherwise it prints ssh's
// error and returns ssh's exit status.
func connectSSH(c *programCall, name string, settings []string) int {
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
	to := admin.ClusterOf(c.Env).Machine(name)
	if _, err := netip.ParseAddr(name); to == nil && err == nil {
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
