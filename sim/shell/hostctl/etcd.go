package hostctl

import (
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/raft/logline"
	"ksim/sim/shell/admin"
)

// runEtcd runs an etcd member in the foreground until it is terminated, logging to standard error.
func runEtcd(c *programCall) int {
	release, err := api.ParseRelease(admin.ClusterOf(c.Env).Spec().Kubernetes)
	if err != nil {
		return c.Failf(1, "etcd: %v", err) // unreachable: the cluster was created with this release
	}
	if len(c.Args) == 2 && c.Args[1] == "--version" {
		c.Printf("etcd Version: %s\n", release.EtcdVersion())
		return 0
	}
	return c.RunAsProcess("etcd", func(p *hardware.Process, proc *sim.Proc) int {
		raft.MainWithLogSink(p, append([]string{"--ksim-version=" + release.EtcdVersion()}, c.Args[1:]...),
			func(line *logline.Line) { c.Failf(0, "%s", line) })
		code, _ := sim.NewFuture[int]().Await(proc, sim.NoTimeout) // block until the process exits or is killed
		return code
	})
}
