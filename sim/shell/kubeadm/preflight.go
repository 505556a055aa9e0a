package kubeadm

import (
	"fmt"
	"strings"

	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

// Models the preflight checks of kubeadm init (cmd/kubeadm/app/preflight/checks.go, v1.12 to v1.36) that can fail in
// the simulation: ports, files and versions. Leaves out: the checks for CPUs, memory, swap, programs and kernel
// modules, which simulated machines always pass.

// checkResult is the outcome of a preflight check. Its name is the one used by --ignore-preflight-errors.
type checkResult struct {
	name string
	err  error // nil if the check passed
}

// preflight implements the preflight phase.
func (i *initRun) preflight() error {
	i.printMessageForRelease("[preflight] running pre-flight checks", "[preflight] Running pre-flight checks")
	if err := i.reportChecks(i.runPreflightChecks()); err != nil {
		return err
	}
	tag := "preflight"
	if i.version.Minor < firstMinorWithInitPhases {
		tag = "preflight/images"
	}
	if i.dryRun {
		i.Printf("[%s] Would pull the required images (like 'kubeadm config images pull')\n", tag)
		return nil
	}
	preposition := ""
	if i.version.Minor < 31 {
		preposition = "in "
	}
	i.Printf("[%s] Pulling images required for setting up a Kubernetes cluster\n[%[1]s] This might take a minute or two, "+
		"depending on the speed of your internet connection\n[%[1]s] You can also perform this action %sbeforehand using "+
		"'kubeadm config images pull'\n", tag, preposition)
	i.proc.Sleep(imagePullDuration)
	return nil
}

// runPreflightChecks runs the checks for the first control plane node and returns their results in order.
func (i *initRun) runPreflightChecks() []checkResult {
	ports, disk := []int{6443, 10259, 10257}, i.Env.Machine.Disk()
	if i.version.InsecureManagerPorts {
		ports = []int{6443, 10251, 10252}
	}
	var list []checkResult
	port := func(n int) {
		list = append(list, checkResult{name: fmt.Sprintf("Port-%d", n)})
		if i.isPortInUse(n) {
			list[len(list)-1].err = fmt.Errorf("Port %d is in use", n)
		}
	}
	for _, n := range ports {
		port(n)
	}
	for _, component := range []string{apiServerComponentName, "kube-controller-manager", "kube-scheduler", "etcd"} {
		list = append(list, checkFileAvailable(disk, manifestDir+component+".yaml"))
	}
	version := checkResult{name: "KubeletVersion"}
	if kubelet := packages.InstalledRelease(i.Env.Machine, "kubelet"); kubelet != nil && kubelet.Minor > i.release.Minor {
		version.err = fmt.Errorf("the kubelet version is higher than the control plane version. This is not a supported "+
			"version skew and may lead to a malfunctional cluster. Kubelet version: %q Control plane version: %q",
			strings.TrimPrefix(kubelet.Version(), "v"), strings.TrimPrefix(i.release.Version(), "v"))
	}
	list = append(list, version)
	port(10250)
	port(2379)
	port(2380)
	data := checkResult{name: preflightPathCheckName("DirAvailable", etcdDataDir)}
	if len(disk.DirEntries(etcdDataDir)) > 0 {
		data.err = fmt.Errorf("%s is not empty", etcdDataDir)
	}
	return append(list, data)
}

// checkFileAvailable checks that no file exists at path.
func checkFileAvailable(disk *hardware.Disk, path string) checkResult {
	c := checkResult{name: preflightPathCheckName("FileAvailable", path)}
	if disk.Exists(path) {
		c.err = fmt.Errorf("%s already exists", path)
	}
	return c
}

// preflightPathCheckName returns the name of a check on a path, such as FileAvailable--etc-kubernetes-kubelet.conf.
func preflightPathCheckName(check, path string) string {
	return check + "-" + strings.ReplaceAll(path, "/", "-")
}

// reportChecks returns an error listing all failed checks. Those named by --ignore-preflight-errors are only printed as
// warnings (RunChecks).
func (r *invocation) reportChecks(checks []checkResult) error {
	ignored, _ := r.flags.GetStringSlice("ignore-preflight-errors") // cannot fail: the flag is always defined
	var fatal strings.Builder
	for _, c := range checks {
		if c.err == nil {
			continue
		}
		excused := false
		for _, name := range ignored {
			excused = excused || strings.EqualFold(name, c.name) || strings.EqualFold(name, "all")
		}
		if excused {
			r.Failf(0, "\t[WARNING %s]: %v", c.name, c.err)
			continue
		}
		fmt.Fprintf(&fatal, "\t[ERROR %s]: %v\n", c.name, c.err)
	}
	if fatal.Len() == 0 {
		return nil
	}
	message := fmt.Sprintf("[preflight] Some fatal errors occurred:\n%s[preflight] If you know what you are doing, you can "+
		"make a check non-fatal with `--ignore-preflight-errors=...`", fatal.String())
	if r.version.Minor >= 34 { // since v1.34, the failures are printed separately from the final error
		r.Failf(0, "%s", message)
		return &statusError{exitCodeError, errPreflight}
	}
	return &statusError{exitCodePreflight, fmt.Errorf("%s", message)}
}
