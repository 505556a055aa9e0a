package shell

import (
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
	"time"
)

// waitCommand returns the wait command, which waits for a duration of virtual time or until a condition holds.
func waitCommand() *command {
	return &command{
		Name:  "wait",
		Usage: "wait TIME | wait until CONDITION | wait [%N|PID]",
		Help:  "let virtual time pass: 5m, or until a condition holds (CEL, as in scenarios), or until jobs have ended",
		Run: func(c *programCall) int {
			if len(c.Args) == 2 {
				if length, err := time.ParseDuration(c.Args[1]); err == nil && length >= 0 {
					c.Proc.Sleep(length)
					return 0
				}
			}
			if len(c.Args) < 3 || c.Args[1] != "until" {
				return c.Failf(program.ExitUsage, "usage: wait 5m | wait until CONDITION")
			}
			cluster, canWait := admin.ClusterOf(c.Env).(admin.ConditionWaiter)
			if !canWait || !c.Env.Grant.Allows(program.CapWaitForObjects) {
				return c.Failf(program.ExitUsage, "wait: conditions are not available here")
			}
			objectsOnly := !c.Env.Grant.Allows(program.CapReadSimulatorState)
			if err := cluster.Await(c.Proc, program.JoinArgs(c.Args[2:]), objectsOnly); err != nil {
				return c.Failf(program.ExitUsage, "wait: %v", err)
			}
			return 0
		},
	}
}
