package kubeadm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

// Models the preflight checks of init and join (cmd/kubeadm/app/preflight/checks.go, v1.12 to v1.36) that can fail in
// the simulation: ports, files, swap, versions and the container runtime. Leaves out: the checks for CPUs, memory,
// programs and kernel modules, which simulated machines always pass.

// checkResult is the outcome of a preflight check. Its name is the one used by --ignore-preflight-errors.
type checkResult struct {
	name      string
	err       error // nil if the check passed
	onlyWarns bool  // a failure does not stop kubeadm
}

// preflight implements the preflight phase.
func (i *initRun) preflight() error {
	i.printMessageForRelease("[preflight] running pre-flight checks", "[preflight] Running pre-flight checks")
	if err := i.reportChecks(i.controlPlaneChecks(i.firstNode())); err != nil {
		return err
	}
	tag := "preflight"
	if !i.version.Kubeadm.InitPhases {
		tag = "preflight/images"
	}
	if i.dryRun {
		i.Printf("[%s] Would pull the required images (like 'kubeadm config images pull')\n", tag)
		return nil
	}
	preposition := ""
	if i.version.Kubeadm.OldImagePullHint {
		preposition = "in "
	}
	i.Printf("[%s] Pulling images required for setting up a Kubernetes cluster\n[%[1]s] This might take a minute or two, "+
		"depending on the speed of your internet connection\n[%[1]s] You can also perform this action %sbeforehand using "+
		"'kubeadm config images pull'\n", tag, preposition)
	i.proc.Sleep(imagePullDuration)
	return nil
}

// controlPlaneChecks runs the checks for a new control plane node and returns their results in order. On a joining node, it omits the
// kubelet version check, and nodeChecks, which join has already run.
func (r *invocation) controlPlaneChecks(n *phases.Node) []checkResult {
	disk := r.Env.Machine.Disk()
	list := []checkResult{r.checkKubernetesVersion(n), r.checkPort(int(n.APIServerPort())), r.checkPort(10259), r.checkPort(10257)}
	if r.version.Kubeadm.InsecureManagerPorts {
		list[2], list[3] = r.checkPort(10251), r.checkPort(10252)
	}
	for _, component := range []string{apiServerComponentName, "kube-controller-manager", "kube-scheduler", "etcd"} {
		list = append(list, checkFileAvailable(disk, manifestDir+component+".yaml"))
	}
	if n.IsInit {
		version := checkResult{name: "KubeletVersion"}
		if kubelet := packages.InstalledRelease(r.Env.Machine, "kubelet"); kubelet != nil && kubelet.Minor > n.Release.Minor {
			version.err = fmt.Errorf("the kubelet version is higher than the control plane version. This is not a supported "+
				"version skew and may lead to a malfunctional cluster. Kubelet version: %q Control plane version: %q",
				strings.TrimPrefix(kubelet.Version(), "v"), strings.TrimPrefix(n.Release.Version(), "v"))
		}
		list = append(append(list, version), r.nodeChecks()...)
	}
	if n.ClusterConfig.Etcd.External != nil {
		return list
	}
	dir := phases.EtcdDataDirOf(n.ClusterConfig)
	data := checkResult{name: preflightPathCheckName("DirAvailable", dir)}
	if len(disk.DirEntries(dir)) > 0 {
		data.err = fmt.Errorf("%s is not empty", dir)
	}
	return append(list, r.checkPort(2379), r.checkPort(2380), data)
}

// nodeChecks runs the checks that init and join have in common.
func (r *invocation) nodeChecks() []checkResult {
	runtime := checkResult{name: "CRI"}
	if !slices.ContainsFunc(r.Env.Machine.Processes(), func(p *hardware.Process) bool { return p.Name == "containerd" }) {
		runtime.err = errors.New("container runtime is not running: rpc error: code = Unavailable desc = connection error: desc = " +
			`"transport: Error while dialing: dial unix /var/run/containerd/containerd.sock: connect: no such file or directory"`)
	}
	return []checkResult{runtime, r.checkSwap(), r.checkPort(10250)}
}

// checkKubernetesVersion warns of a control plane that is newer than kubeadm.
func (r *invocation) checkKubernetesVersion(n *phases.Node) checkResult {
	c := checkResult{name: "KubernetesVersion", onlyWarns: true}
	if n.Release.Minor > r.version.Minor {
		c.err = fmt.Errorf("Kubernetes version is greater than kubeadm version. Please consider to upgrade kubeadm. "+
			"Kubernetes version: %s. Kubeadm version: 1.%d.x", strings.TrimPrefix(n.Release.Version(), "v"), r.version.Minor)
	}
	return c
}

// checkSwap checks that swap is off. From v1.23 on, it only warns.
func (r *invocation) checkSwap() checkResult {
	c := checkResult{name: "Swap", onlyWarns: r.version.Kubeadm.SwapOnlyWarns}
	switch {
	case len(r.Env.Machine.Swaps()) == 0:
	case !r.version.Kubeadm.SwapOnlyWarns:
		c.err = errors.New("running with swap on is not supported. Please disable swap")
	case !r.version.Kubeadm.SwapWarningNamesCgroupV2:
		c.err = errors.New("swap is enabled; production deployments should disable swap unless testing the NodeSwap feature gate of " +
			"the kubelet")
	default:
		c.err = errors.New("swap is supported for cgroup v2 only. The kubelet must be properly configured to use swap. Please refer to " +
			"https://kubernetes.io/docs/concepts/architecture/nodes/#swap-memory, or disable swap on the node")
	}
	return c
}

// checkPort checks that no process listens on a port.
func (r *invocation) checkPort(port int) checkResult {
	c := checkResult{name: fmt.Sprintf("Port-%d", port)}
	if r.isPortInUse(port) {
		c.err = fmt.Errorf("Port %d is in use", port)
	}
	return c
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
	ignored := r.listFlag("ignore-preflight-errors")
	isAll := func(name string) bool { return strings.EqualFold(name, "all") }
	if slices.ContainsFunc(ignored, isAll) && slices.ContainsFunc(ignored, func(name string) bool { return !isAll(name) }) {
		return fmt.Errorf("ignore-preflight-errors: Invalid value: %q: don't specify individual checks if 'all' is used",
			strings.ToLower(strings.Join(ignored, ",")))
	}
	var fatal strings.Builder
	for _, c := range checks {
		if c.err == nil {
			continue
		}
		excused := c.onlyWarns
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
	if r.version.Kubeadm.UniformErrorFormat {
		r.Failf(0, "%s", message)
		return &statusError{exitCodeError, errPreflight}
	}
	return &statusError{exitCodePreflight, fmt.Errorf("%s", message)}
}
