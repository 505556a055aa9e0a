package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"ksim/sim"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/lb/keepalived"
	"ksim/sim/lb/kubevip"
	"ksim/sim/node/containerd"
	"ksim/sim/userland"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// sharedIP is the address that load balancers share. chosen: below those of the machines.
const sharedIP = "10.0.0.10"

// installKeepalived has a machine share the address with the others. The first machine has the highest priority.
// Debian's unit has no Restart=.
func (c *Cluster) installKeepalived(h *host) {
	c.dc.AddAddress(spec.SharedName, sharedIP)
	lb := c.spec.LoadBalancer
	place := slices.Index(c.hosts, h) - slices.IndexFunc(c.hosts, func(o *host) bool { return o.Role == h.Role })
	config := &keepalived.Config{Name: "VI_1", Master: place == 0 && !lb.NoPreempt, Interface: "eth0", RouterID: 51,
		Priority: max(lb.FirstPriority()-10*place, 1), AdvertInt: cmp.Or(lb.AdvertInt, time.Second),
		NoPreempt: lb.NoPreempt, Address: sharedIP + "/24"}
	if lb.Kind == spec.Keepalived {
		// As in kubeadm's ha-considerations.md, the priorities differ by less than the script's weight.
		config.Priority = lb.FirstPriority() - min(place, 1)
		config.Scripts = []keepalived.Script{{Name: "check_apiserver", Command: checkScriptPath,
			Interval: lb.Script.Interval, Fall: lb.Script.Fall, Rise: lb.Script.Rise, Weight: lb.Script.Weight}}
		h.write(checkScriptPath, []byte(c.checkScript()))
		h.machine.Disk().SetExecutable(checkScriptPath, true)
	}
	h.write(keepalived.ConfigPath, []byte(config.Text()))
	h.packaged("keepalived", unitText("Keepalive Daemon (LVS and VRRP)", "/usr/sbin/keepalived --dont-fork"),
		"/usr/sbin/keepalived")
}

const checkScriptPath = "/etc/keepalived/check_apiserver.sh"

// checkScript returns a script that makes the same request as the one in kubeadm's ha-considerations.md.
func (c *Cluster) checkScript() string {
	return fmt.Sprintf("#!/bin/sh\n# Does any API server answer through this machine's haproxy?\n"+
		"curl -sfk --max-time 2 -o /dev/null https://localhost:%d/healthz\n", c.spec.Port())
}

// scriptShell runs keepalived's scripts with the programs of a machine.
type scriptShell struct {
	cluster *Cluster
	machine *hardware.Machine
}

// Run implements keepalived.Shell.
func (s scriptShell) Run(proc *sim.Proc, command string) int {
	env, find := program.NewEnvironment(s.cluster.tools.Host, s.machine), s.cluster.tools.OfMachine
	env.Routine = true
	if find == nil {
		find = func(name string) *program.Program { return userland.Find(proc.Kernel(), name) }
	}
	return bash.New(env, find).Script(proc, command,
		program.Streams{Stdin: program.Text(""), Stdout: io.Discard, Stderr: io.Discard})
}

// Steady implements keepalived.Shell. A script that somebody has changed may depend on anything, such as a file.
func (s scriptShell) Steady(command string) bool {
	disk := s.machine.Disk()
	text, _ := disk.ReadFile(command) // a command that is no file has no text
	return disk.Executable(command) && string(text) == s.cluster.checkScript()
}

// installKubeVIP writes kube-vip's static pod.
func (c *Cluster) installKubeVIP(h *host) {
	c.dc.AddAddress(spec.SharedName, sharedIP)
	lb, config := c.spec.LoadBalancer, kubevip.Defaults()
	config.Address, config.Balance = sharedIP, lb.Balance
	e := &config.Election
	e.LeaseDuration = lb.Lease.Duration
	e.RenewDeadline = lb.Lease.RenewDeadline
	e.RetryPeriod = lb.Lease.RetryPeriod
	h.write(phases.ManifestDir+"/kube-vip.yaml", config.Manifest())
}

// entrypoint returns kube-vip for a container that has its image and a kubeconfig file, and serves the control plane.
// In a copy of another cluster it is not played, because its address belongs to that cluster.
func (c *Cluster) entrypoint(name string, container *containerd.Container) containerd.Program {
	if name != kubevip.Name || c.spec.Restored != nil ||
		!slices.ContainsFunc(container.Mounts, func(m hardware.Mount) bool { return m.Path == kubevip.Kubeconfig }) {
		return nil
	}
	if serves, _ := strconv.ParseBool(container.Variables()["cp_enable"]); !serves {
		return nil
	}
	return func(p *hardware.Process, _ []string) {
		container.Environment() // writes the files that the kubelet gives it
		kubevip.Main(p, container.Variables())
	}
}
