package etcdctl

import (
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/raft/logline"
)

// Models alarm, defrag and move-leader (ctlv3/command/{alarm,defrag,move_leader}_command.go, v3.6). Leaves out: the bug by which
// move-leader fails if ETCDCTL_ variables are set, in v3.4 before v3.4.21 and in v3.5 before v3.5.5.

func (c *invocation) alarmCommand() *command {
	cmd := &command{Use: "alarm <subcommand>", Short: "Alarm related commands"}
	alarm := func(use, short string, ask func(*command) (*raft.AlarmResponse, error)) *command {
		return &command{Use: use, Short: short, Run: c.wrapCobraRun(func(cmd *command, args []string) error {
			if len(args) != 0 {
				return exitErrorf(exitBadArgs, "alarm %s command accepts no arguments", use)
			}
			r, err := ask(cmd)
			if err != nil {
				return err
			}
			return c.printResult((*alarmResult)(r))
		})}
	}
	cmd.AddCommand(alarm("disarm", "Disarms all alarms", c.disarmAlarms),
		alarm("list", "Lists all alarms", func(cmd *command) (*raft.AlarmResponse, error) {
			return connectAndSend[*raft.AlarmResponse](c, cmd, &raft.AlarmRequest{}, c.globalFlags.commandTimeout)
		}))
	return cmd
}

// disarmAlarms deactivates each active alarm in turn, like AlarmDisarm in client/v3/maintenance.go.
func (c *invocation) disarmAlarms(cmd *command) (*raft.AlarmResponse, error) {
	// As in the real command, read the timeout before connect applies the environment, so ETCDCTL_COMMAND_TIMEOUT has no effect.
	timeout := c.globalFlags.commandTimeout
	client, err := c.connect(cmd)
	if err != nil {
		return nil, err
	}
	deadline := c.proc.Now().Add(timeout)
	known, err := client.Alarm(c.proc, &raft.AlarmRequest{}, timeout)
	if err != nil {
		return nil, err
	}
	all := &raft.AlarmResponse{}
	for _, a := range known.Alarms {
		r, err := client.Alarm(c.proc, &raft.AlarmRequest{Action: raft.AlarmDeactivate, MemberID: a.MemberID, Alarm: a.Alarm},
			deadline.Sub(c.proc.Now()))
		if err != nil {
			return nil, err
		}
		all.Alarms = append(all.Alarms, r.Alarms...)
	}
	return all, nil
}

type alarmResult raft.AlarmResponse

func (r *alarmResult) printSimple(c *invocation) {
	for _, a := range r.Alarms {
		c.Printf("memberID:%d alarm:%s \n", a.MemberID, a.Alarm)
	}
}

func (r *alarmResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	for _, a := range r.Alarms {
		c.printID("MemberID", a.MemberID)
		c.Printf("\"AlarmType\" : %s\n\n", a.Alarm)
	}
}

func (r *alarmResult) jsonValue() any {
	type alarm struct {
		MemberID uint64 `json:"memberID,omitempty"`
		Alarm    int    `json:"alarm,omitempty"`
	}
	var list []alarm
	for _, a := range r.Alarms {
		list = append(list, alarm{a.MemberID, int(a.Alarm)})
	}
	return struct {
		Header responseHeaderJSON `json:"header,omitzero"`
		Alarms []alarm            `json:"alarms,omitempty"`
	}{toHeaderJSON(r.Header), list}
}

func (c *invocation) defragCommand() *command {
	cmd := &command{Use: "defrag", Short: "Defragments the storage of the etcd members with given endpoints"}
	cluster := cmd.PersistentFlags().Bool("cluster", false, "use all endpoints from the cluster member list")
	var dir string
	if c.etcdMinorVersion >= 3 && c.etcdMinorVersion < 6 {
		cmd.Flags().StringVar(&dir, "data-dir", "", "Optional. If present, defragments a data directory not in use by etcd.")
	}
	cmd.Run = c.wrapCobraRun(func(cmd *command, _ []string) error {
		if dir != "" {
			if c.etcdMinorVersion == 5 {
				c.Failf(0, "Use `etcdutl defrag` instead. The --data-dir is going to be decomissioned in v3.6.\n")
			}
			return c.defragFile(dir)
		}
		last, err := forEachEndpoint(c, cmd, *cluster, &raft.DefragmentRequest{},
			func(endpoint string, _ *raft.DefragmentResponse, took time.Duration, err error) {
				switch {
				case err != nil && c.etcdMinorVersion < 6:
					c.Failf(0, "Failed to defragment etcd member[%s] (%v)", endpoint, err)
				case err != nil:
					c.Failf(0, "Failed to defragment etcd member[%s]. took %s. (%v)", endpoint, took, err)
				case c.etcdMinorVersion < 6:
					c.Printf("Finished defragmenting etcd member[%s]\n", endpoint)
				default:
					c.Printf("Finished defragmenting etcd member[%s]. took %s\n", endpoint, took)
				}
			})
		if err != nil || last == nil {
			return err
		}
		return &statusError{exitError, nil}
	})
	return cmd
}

func (c *invocation) moveLeaderCommand() *command {
	return &command{Use: "move-leader <transferee-member-id>",
		Short: "Transfers leadership to another etcd cluster member.", Run: c.wrapCobraRun(c.moveLeader)}
}

func (c *invocation) moveLeader(cmd *command, args []string) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "move-leader command needs 1 argument")
	}
	target, err := strconv.ParseUint(args[0], 16, 64)
	if err != nil {
		return &statusError{exitBadArgs, err}
	}
	s, err := c.buildClientSpec(cmd)
	if err != nil {
		return err
	}
	deadline := c.proc.Now().Add(c.globalFlags.commandTimeout) // one deadline covers all requests of the command
	for _, endpoint := range s.endpoints {
		client := c.dial(s, endpoint)
		r, err := client.Status(c.proc, deadline.Sub(c.proc.Now()))
		if err != nil {
			return err
		}
		if r.Leader != r.Header.MemberID {
			client.Close()
			continue
		}
		request := &raft.MoveLeaderRequest{TargetID: target}
		if _, err := sendRequest[*raft.MoveLeaderResponse](c, client, request, deadline.Sub(c.proc.Now())); err != nil {
			return err
		}
		return c.printResult(moveLeaderResult{r.Leader, target})
	}
	return exitErrorf(exitBadArgs, "no leader endpoint given at %v", s.endpoints)
}

type moveLeaderResult struct{ from, to uint64 }

func (r moveLeaderResult) printSimple(c *invocation) {
	c.Printf("Leadership transferred from %x to %x\n", r.from, r.to)
}

func (moveLeaderResult) printFields(c *invocation) {
	c.reportError(exitErrorf(exitBadFeature, "fields not supported as output format"))
}

func (moveLeaderResult) jsonValue() any { return struct{}{} } // the response has no header

// runEtcdServer runs an etcd member in the foreground (server/etcdmain/config.go and etcd.go, v3.6).
func (c *invocation) runEtcdServer() int {
	if len(c.Args) > 1 {
		switch first := c.Args[1]; {
		case first == "--version" || first == "-version":
			c.Printf("etcd Version: %s\nGit SHA: Not provided (use ./build instead of go build)\nGo Version: go1.26.8\n"+
				"Go OS/Arch: linux/amd64\n", c.version)
			return 0
		case strings.HasPrefix(first, "-"):
		case c.etcdMinorVersion < 4:
			return c.Failf(exitError, "%s E | etcdmain: error verifying flags, '%s' is not a valid flag. See 'etcd --help'.",
				c.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05.000000"), first)
		default:
			c.log("info", "", "etcdmain/etcd.go:64", "Running: ", "args", c.Args)
			c.log("warn", "", "etcdmain/etcd.go:66", "failed to verify flags", "error",
				strconv.Quote(first)+" is not a valid flag")
			return exitError
		}
	}
	argv := append([]string{"--ksim-version=" + c.version}, c.Args[1:]...)
	variables := map[string]string{}
	for _, name := range c.Env.ExportedNames() {
		variables[name] = c.Env.VarValue(name)
	}
	c.process.SetEnvironment(func() map[string]string { return variables })
	raft.MainWithLogSink(c.process, argv, func(line *logline.Line) {
		if text := line.String(); text != "" {
			c.Failf(0, "%s", text)
		}
	})
	_, _ = sim.NewFuture[bool]().Await(c.proc, sim.NoTimeout) // block until the member exits the process
	return 0
}
