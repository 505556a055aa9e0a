package cluster

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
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

// virtualIP is the address shared by the load balancers. It is an arbitrary address below the machines' range.
const virtualIP = "10.0.0.10"

// installKeepalived installs keepalived so that the machine can hold the virtual IP. The first machine has the highest
// priority. Like Debian's, the unit has no Restart= setting.
func (c *Cluster) installKeepalived(h *host) {
	c.datacenter.AddFloatingIP(spec.VirtualIPHostName, virtualIP)
	lb := c.spec.LoadBalancer
	candidates := slices.DeleteFunc(slices.Clone(c.hosts), func(o *host) bool { return !c.spec.CanOwnAPIAddress(o.Machine) })
	place := slices.Index(candidates, h)
	config := &keepalived.Config{Name: "VI_1", StartAsMaster: place == 0 && !lb.NoPreempt, Interface: "eth0", RouterID: 51,
		Priority: max(lb.HighestVRRPPriority()-10*place, 1), AdvertInterval: cmp.Or(lb.AdvertInt, time.Second),
		NoPreempt: lb.NoPreempt, VirtualIP: virtualIP + "/24"}
	if lb.Kind == spec.BalancerKeepalived {
		// As in kubeadm's ha-considerations.md, the priorities differ by less than the script's weight.
		config.Priority = lb.HighestVRRPPriority() - min(place, 1)
		config.Scripts = []keepalived.Script{{Name: "check_apiserver", Command: keepalivedScriptPath,
			Interval: lb.CheckScript.Interval, FailureThreshold: lb.CheckScript.Fall, SuccessThreshold: lb.CheckScript.Rise, Weight: lb.CheckScript.Weight}}
		h.writeFile(keepalivedScriptPath, []byte(c.keepalivedCheckScript()))
		h.machine.Disk().SetMode(keepalivedScriptPath, hardware.ExecutableMode)
	}
	h.writeFile(keepalived.ConfigPath, []byte(config.Text()))
	h.installPackagedService("keepalived", systemdUnitText("Keepalive Daemon (LVS and VRRP)", "/usr/sbin/keepalived --dont-fork"),
		"/usr/sbin/keepalived")
}

const keepalivedScriptPath = "/etc/keepalived/check_apiserver.sh"

// keepalivedCheckScript returns a keepalived check script that sends the same request as the one in kubeadm's
// ha-considerations.md.
func (c *Cluster) keepalivedCheckScript() string {
	return fmt.Sprintf("#!/bin/sh\n# Does any API server answer through this machine's haproxy?\n"+
		"curl -sfk --max-time 2 -o /dev/null https://localhost:%d/healthz\n", c.spec.APIEndpointPort())
}

// keepalivedScriptRunner runs keepalived's check scripts using a machine's installed programs.
type keepalivedScriptRunner struct {
	cluster *Cluster
	machine *hardware.Machine
}

// findProgram returns the machine's command with the given name, or nil.
func (s keepalivedScriptRunner) findProgram(name string) *program.Program {
	if s.cluster.containerTools.FindOnHost == nil {
		return userland.FindProgram(s.cluster.kernel, name)
	}
	return s.cluster.findUnitCommand(name)
}

func (s keepalivedScriptRunner) newEnvironment() *program.Environment {
	env := program.NewEnvironment(s.cluster.containerTools.ClusterAccess, s.machine)
	env.IsPeriodicCheck = true
	return env
}

// resolve looks up a program by name or path. It returns the path of an executable file, or the name of a command that ksim implements.
// The error is fs.ErrPermission if the file is not executable, and fs.ErrNotExist if there is no such program.
func (s keepalivedScriptRunner) resolve(name string) (string, error) {
	file, base := program.LocalBinDir+name, name
	if strings.Contains(name, "/") {
		file, base = path.Join("/", name), program.NameFromBinPath(name)
	} else if found, isInPath := s.newEnvironment().LookPath(name, nil); isInPath {
		file = found
	}
	disk := s.machine.Disk()
	if disk.IsExecutable(file) {
		return file, nil
	}
	isOnlyBuiltin := base == "exit" || base == "cd"
	if found := s.findProgram(base); found != nil && found.Run != nil && !isOnlyBuiltin || bash.IsBuiltinAndProgram(base) {
		return base, nil
	}
	if disk.Exists(file) {
		return "", fs.ErrPermission
	}
	s.newEnvironment().ReportMissingCommand(name, s.findProgram)
	return "", fs.ErrNotExist
}

// CheckProgram implements keepalived.Shell.
func (s keepalivedScriptRunner) CheckProgram(name string) error {
	_, err := s.resolve(name)
	return err
}

// Run implements keepalived.Shell.
func (s keepalivedScriptRunner) Run(proc *sim.Proc, args []string) int {
	name, err := s.resolve(args[0])
	if err != nil {
		return program.ExitNotFound
	}
	content, _ := s.machine.Disk().Read(name) // nil unless the program is a file
	if text, ok := content.(hardware.FileBytes); ok && !bytes.HasPrefix(text, []byte("#!")) {
		s.machine.ReportUnmodeled("keepalived runs "+name+" with the shell although it does not start with #!",
			"Debian's keepalived cannot execute it, and counts that as success")
	}
	env := s.newEnvironment()
	return bash.New(env, s.findProgram).Execute(proc, env, append([]string{name}, args[1:]...),
		program.Streams{Stdin: program.NewPipeFromText(""), Stdout: io.Discard, Stderr: io.Discard})
}

// HasStableResult implements keepalived.Shell. Only the unmodified check script qualifies, because an edited one could depend on
// anything, such as a file.
func (s keepalivedScriptRunner) HasStableResult(command string) bool {
	disk := s.machine.Disk()
	return disk.IsExecutable(command) && disk.ReadText(command) == s.cluster.keepalivedCheckScript()
}

// installKubeVIP writes the static pod manifest of kube-vip.
func (c *Cluster) installKubeVIP(h *host) {
	c.datacenter.AddFloatingIP(spec.VirtualIPHostName, virtualIP)
	lb, config := c.spec.LoadBalancer, kubevip.DefaultConfig()
	config.VirtualIP, config.EnableLoadBalancing = virtualIP, lb.KubeVIPLoadBalancing
	e := &config.Election
	e.LeaseDuration = lb.Lease.Duration
	e.RenewDeadline = lb.Lease.RenewDeadline
	e.RetryPeriod = lb.Lease.RetryPeriod
	h.writeFile(phases.ManifestDir+"/kube-vip.yaml", config.Manifest())
}

// containerEntrypoint returns the kube-vip program for a container that uses its image, mounts a kubeconfig and has
// control plane mode enabled. It returns nil otherwise, and for the kube-vip of a copied cluster, whose virtual IP
// belongs to the original.
func (c *Cluster) containerEntrypoint(name string, container *containerd.Container) containerd.Program {
	if name != kubevip.ProgramName {
		return nil
	}
	if c.spec.RestoredState != nil && (c.spec.LoadBalancerKind() != spec.BalancerKubeVIP || container.Env()["address"] != virtualIP) {
		return nil
	}
	serves, _ := strconv.ParseBool(container.Env()["cp_enable"]) // a missing or invalid value disables control plane mode
	if !serves || !slices.ContainsFunc(container.Mounts, func(m hardware.Mount) bool { return m.Path == kubevip.KubeconfigPath }) {
		c.datacenter.Machine(container.MachineName()).ReportUnmodeled(
			"kube-vip does nothing without cp_enable=true and a kubeconfig mounted at "+kubevip.KubeconfigPath,
			"a real kube-vip may use other credentials, announce the addresses of Services, or exit")
		return nil
	}
	return func(p *hardware.Process, _ []string) {
		container.Environment() // called for its side effect: it writes the files that the kubelet mounts
		kubevip.Main(p, container.Argv, container.Env())
	}
}
