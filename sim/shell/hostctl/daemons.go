package hostctl

import (
	"errors"
	"slices"

	"ksim/sim/cluster/packages"
	"ksim/sim/lb/balancer"
	"ksim/sim/userland/program"
)

// runKubeletCommand implements kubelet --version. It prints the installed release, which may differ from that of the running kubelet.
func runKubeletCommand(c *programCall) int {
	release := packages.InstalledRelease(c.Env.Machine, "kubelet")
	if release == nil {
		return c.Failf(program.ExitNotFound, "bash: kubelet: command not found")
	}
	if !slices.Equal(c.Args[1:], []string{"--version"}) {
		return c.Refusef(1, "ksim runs the kubelet only as a service; there are kubelet --version and systemctl start kubelet")
	}
	c.Printf("Kubernetes %s\n", release.Version())
	return 0
}

// runHAProxyCommand implements haproxy -c, which checks a configuration without starting the daemon.
func runHAProxyCommand(c *programCall) int {
	if !c.Env.Machine.Disk().IsExecutable("/usr/sbin/haproxy") {
		return c.Failf(program.ExitNotFound, "bash: haproxy: command not found")
	}
	err := balancer.CheckHAProxyConfig(c.Env.Machine, c.Args[1:], c.Env.PathOnMachine)
	if errors.Is(err, balancer.ErrNotConfigCheck) {
		return c.Refusef(1, "ksim runs HAProxy only as a service; use haproxy -c -f FILE or systemctl start haproxy")
	}
	if err != nil {
		return c.Failf(1, "%v", err)
	}
	if !slices.Contains(c.Args, "-q") {
		c.Printf("Configuration file is valid\n")
	}
	return 0
}

// runNginxCommand implements nginx -t, which checks a configuration without starting the daemon.
func runNginxCommand(c *programCall) int {
	if !c.Env.Machine.Disk().IsExecutable("/usr/sbin/nginx") {
		return c.Failf(program.ExitNotFound, "bash: nginx: command not found")
	}
	result, err := balancer.CheckNginxConfig(c.Env.Machine, c.Args[1:], c.Env.PathOnMachine)
	switch {
	case errors.Is(err, balancer.ErrNotConfigCheck):
		return c.Refusef(1, "ksim runs nginx only as a service; use nginx -t or systemctl restart nginx")
	case err != nil:
		return c.Failf(1, "%v", err)
	case result == "":
		return 0
	}
	return c.Failf(0, "%s", result) // nginx also reports success on standard error
}
