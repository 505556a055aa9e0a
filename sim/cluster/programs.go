package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane/controllers"
	"ksim/sim/controlplane/scheduler"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
	"ksim/sim/lb/keepalived"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
	"ksim/sim/raft"
	userprogram "ksim/sim/userland/program"
)

const kubeProxyProgram = "kube-proxy"

// controlPlanePrograms returns the executables of a release's control plane and of an etcd version, by name. Their argv
// does not include the program name.
func (c *Cluster) controlPlanePrograms(r *api.Release, etcd string) map[string]systemd.Program {
	component := func(name string, main func(p *hardware.Process, argv []string, version string)) systemd.Program {
		return func(p *hardware.Process, argv []string) {
			c.versionSkewChecker.onStart(componentInstance{component: name, process: p, release: r, argv: argv})
			main(p, argv, r.Version())
		}
	}
	return map[string]systemd.Program{
		"etcd": func(p *hardware.Process, argv []string) {
			raft.Main(p, append([]string{"--ksim-version=" + etcd}, argv...))
		},
		"kube-apiserver":          component("kube-apiserver", c.apiServers.Main),
		"kube-controller-manager": component("kube-controller-manager", c.runControllerManager),
		"kube-scheduler":          component("kube-scheduler", c.runScheduler),
	}
}

func (c *Cluster) runControllerManager(p *hardware.Process, argv []string, version string) {
	controllers.Main(p, argv, version, c.worstPlacement.KeepsOnScaleDown)
}

func (c *Cluster) runScheduler(p *hardware.Process, argv []string, version string) {
	scheduler.Main(p, argv, version, c.worstPlacement)
}

// WorstPlacement returns the schedulers' state for worst-case tie-breaking (see spec.WorstPlacement), or nil if they break ties at random.
func (c *Cluster) WorstPlacement() *scheduler.WorstPlacement { return c.worstPlacement }

// containerProgram returns the program for a host-network container that runs a Kubernetes component. The image tag
// determines the release.
func (c *Cluster) containerProgram(name, image string) containerd.Program {
	release, etcd := c.release, c.release.EtcdVersion()
	if tagged := releaseOfImage(image); tagged != nil {
		release = tagged
	}
	if _, tag, isEtcd := strings.Cut(image, "/etcd:"); isEtcd {
		etcd, _, _ = strings.Cut(tag, "-")
	}
	if name == kubeProxyProgram {
		// in a copy of a real cluster, the pod's kubeconfig points to the original; the machine's kube-proxy service runs instead
		if c.spec.RestoredState != nil {
			return nil
		}
		return c.containerizedKubeProxy(release)
	}
	return containerd.Program(c.controlPlanePrograms(release, etcd)[name])
}

// containerizedKubeProxy returns the program of a kube-proxy pod. It stops and disables the machine's kube-proxy
// service, which exists for clusters without the add-on.
func (c *Cluster) containerizedKubeProxy(release *api.Release) containerd.Program {
	return func(p *hardware.Process, argv []string) {
		h := c.hostsByName[p.Machine().Name]
		c.versionSkewChecker.onStart(componentInstance{component: kubeProxyProgram, process: p, release: release, argv: argv})
		pod := &corev1.Pod{Spec: corev1.PodSpec{ServiceAccountName: kubeProxyProgram}}
		pod.Namespace = "kube-system"
		for _, container := range h.runtime.AllContainers() {
			if container.Process() == p {
				pod.CreationTimestamp.Time = container.PodCreated
			}
		}
		ca, _ := h.machine.Disk().ReadFile(pki.Dir + "ca.crt") // Pods get their CA bundle from this file. If it is missing, the bundle is empty.
		roots, _ := hardware.ParseCertificates(ca)
		options := kubeproxy.Options{Table: h.kubeProxyRules, Release: release, PodTLS: &hardware.TLSClient{RootCAs: roots},
			PodToken: c.apiServers.TokenSource(pod, p.StartedAt()), ShareWatches: c.nodesShareWatches}
		main := func() { kubeproxy.Main(p, argv, options) }
		if !h.systemdManager.Enabled(kubeProxyProgram) {
			main()
			return
		}
		h.systemdManager.Disable(kubeProxyProgram)
		// Stop fails if someone has removed the unit file
		if h.systemdManager.Stop(kubeProxyProgram, func() { p.Scope().After(0, "main", main) }) != nil {
			main()
		}
	}
}

// releaseOfImage returns the release of a Kubernetes component image, or nil for any other image.
func releaseOfImage(image string) *api.Release {
	name, _, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], "@") // A digest is taken to match the tag.
	_, tag, _ := strings.Cut(name, ":")
	if !isComponentImage(name) {
		return nil
	}
	r, err := api.ParseRelease(tag)
	if err != nil {
		return nil
	}
	return r
}

// Errors that execve(2) returns for a file that cannot be executed.
var (
	errPermission = errors.New("Permission denied")
	errExecFormat = errors.New("Exec format error")
	errNoSuchFile = errors.New("No such file or directory")
)

// executableResolver returns a function that resolves a service's executable path on a machine, either to a versioned binary
// on its disk, to a packaged program, or to a script or command of the shell.
func (c *Cluster) executableResolver(h *host) systemd.ExecutableResolver {
	return func(file string) (systemd.Program, error) {
		content, err := h.machine.Disk().Read(file)
		switch {
		case err != nil && c.isShellCommand(userprogram.NameFromBinPath(file)):
			return c.shellProgram(h, path.Base(file)), nil
		case err != nil:
			return nil, errNoSuchFile
		case !h.machine.Disk().IsExecutable(file):
			return nil, errPermission
		}
		if script, ok := content.(hardware.FileBytes); ok && bytes.HasPrefix(script, []byte("#!")) {
			return c.scriptProgram(h, file, script), nil
		}
		if packaged, ok := content.(packages.PackagedExecutable); ok {
			if program := c.packagedProgram(h, packaged.Name); program != nil {
				return program, nil
			}
		}
		binary, runs := content.(*packages.Binary)
		if packaged, ok := content.(packages.PackagedExecutable); ok && c.isShellCommand(packaged.Name) {
			return c.shellProgram(h, packaged.Name), nil
		}
		if runs && c.isShellCommand(binary.Name) {
			return c.shellProgram(h, binary.Name), nil
		}
		if !runs {
			return nil, errExecFormat
		}
		program := c.controlPlanePrograms(binary.Release, binary.EtcdVersion)[binary.Name]
		if h.runtime != nil && program == nil {
			program = c.nodePrograms(h, binary.Release)[binary.Name]
		}
		if program == nil {
			return nil, fmt.Errorf("ksim runs no %s as a service of this machine", binary.Name)
		}
		return program, nil
	}
}

// packagedProgram returns the named program from a machine's packages, or nil if no package provides it.
func (c *Cluster) packagedProgram(h *host, name string) systemd.Program {
	switch installed := packages.InstalledRelease(h.machine, "kubelet"); {
	case name == "haproxy":
		return h.runHAProxy
	case name == "nginx":
		return balancer.RunNginx
	case name == "k3s-agent":
		return balancer.RunK3sBalancer
	case name == "keepalived":
		return func(p *hardware.Process, argv []string) {
			keepalived.Main(p, argv, keepalivedScriptRunner{c, h.machine})
		}
	case h.kubeProxyRules == nil || h.runtime == nil && name != kubeProxyProgram:
		return nil
	case name == "containerd":
		return h.runtime.Main
	case installed != nil: // kube-proxy follows the kubelet's release, as it does under kubeadm
		return c.nodePrograms(h, installed)[name]
	case name == kubeProxyProgram:
		return c.nodePrograms(h, c.release)[name]
	}
	return nil
}

// nodePrograms returns the kubelet and kube-proxy executables of a release.
func (c *Cluster) nodePrograms(h *host, release *api.Release) map[string]systemd.Program {
	return map[string]systemd.Program{
		"kubelet": func(p *hardware.Process, argv []string) {
			c.versionSkewChecker.onStart(componentInstance{component: "kubelet", process: p, release: release, argv: argv})
			c.recordKubeletStart(h, p, release)
			o := kubelet.Options{Runtime: h.runtime, TokenSource: c.apiServers.TokenSource, Release: release, Capacity: h.capacity(),
				StoredRevision: c.groundTruth.storedRevision}
			if c.nodesShareWatches {
				o.SharedServiceIndex = kubeproxy.IndexValues
			}
			if was := c.originalNodeStatus(h); was != nil {
				o.Capacity, o.Allocatable = was.Capacity, was.Allocatable
				o.OS = corev1.OSName(was.NodeInfo.OperatingSystem)
				o.IsCopyOfNode = true
				o.TakeOriginalReadyTime = c.takeOriginalReadyTime
			}
			kubelet.Main(p, argv, o)
			if kl, ok := p.ObservableState().(*kubelet.Kubelet); ok {
				h.systemdManager.DelayShutdown(p, kl.ShutdownGracePeriod(), kl.Shutdown)
			}
		},
		kubeProxyProgram: func(p *hardware.Process, argv []string) {
			kubeproxy.Main(p, argv, kubeproxy.Options{Table: h.kubeProxyRules, Release: release, ShareWatches: c.nodesShareWatches})
		},
	}
}

// capacity returns the resources that the spec sets for a Node. The kubelet's defaults apply to the rest.
func (h *host) capacity() corev1.ResourceList {
	capacity := corev1.ResourceList{}
	if h.Node.CPU != "" {
		capacity[corev1.ResourceCPU] = resource.MustParse(h.Node.CPU)
	}
	if h.Node.Memory != "" {
		capacity[corev1.ResourceMemory] = resource.MustParse(h.Node.Memory)
	}
	if h.Node.MaxPods > 0 {
		capacity[corev1.ResourcePods] = *resource.NewQuantity(int64(h.Node.MaxPods), resource.DecimalSI)
	}
	return capacity
}
