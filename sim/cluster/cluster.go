package cluster

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/coredns"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/apiserver"
	"ksim/sim/controlplane/scheduler"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
	"ksim/sim/userland/program"
)

// Cluster is a running simulated cluster.
type Cluster struct {
	kernel  *sim.Kernel
	spec    *spec.ClusterSpec
	release *api.Release
	// kubeadm's configuration; an installation from binaries uses the same flags
	clusterConfiguration    *config.ClusterConfiguration
	datacenter              *hardware.Datacenter
	hosts                   []*host // in the order of the spec's Machines, so the first is a control plane node
	controlPlaneOrEtcdHosts []*host // the hosts that run a control plane or an etcd member
	hostsByName             map[string]*host
	faults                  *faultInjector
	groundTruth             *groundTruth
	versionSkewChecker      *skewChecker
	containerTools          containerd.ExtraPrograms // extra programs available inside containers
	supervisor              program.Supervisor
	dnsServers              []*coredns.Server

	registry   containerd.ImageRegistry
	apiServers *apiserver.SharedState

	worstPlacement *scheduler.WorstPlacement // nil if the schedulers break ties at random

	nodesShareWatches bool // kube-proxies and kubelets use an api.Subscription

	originalReadyTimes map[types.UID]time.Time // the restored pods that have yet to become Ready; see spec.RestoredState.PodsReadySince
}

// maxMachinesWithoutSharedWatches is the cluster size up to which each node receives its own copy of every watch event. A
// heuristic: that costs little in a small cluster, and lets an observer show each message.
const maxMachinesWithoutSharedWatches = 30

// host is a cluster machine together with the software installed on it.
type host struct {
	spec.Machine
	machine               *hardware.Machine
	systemdManager        *systemd.Manager
	runtime               *containerd.Runtime  // nil if the machine runs no containers
	kubeProxyRules        *kubeproxy.RuleTable // nil if the machine has no kube-proxy
	components            []componentInstance  // the Kubernetes components started here; some may have exited
	containerCache        []truth.Container    // cached container list for observers
	containerCacheVersion uint64               // the runtime's change count when containerCache was built
	faultCache            faultCache
	upgradeHistory        upgradeHistory
	isHiddenClient        bool // added by AddHiddenClient, and not in Cluster.hosts
	certExpired           bool // the API server's serving certificate has expired
	isBeingReinstalled    bool // LoseDisk is resetting the files, so changes to them give no notices
	haproxyIsPreinstalled bool // HAProxy was installed when the cluster was built, and has not started yet

	unitStartLimitBurst int // StartLimitBurst of the machine's units; 0 means systemd's default
}

// New creates the machines of a spec, installs the software for their roles and powers them on. It returns an error if
// the release is unknown or the spec's restored state cannot be written.
func New(k *sim.Kernel, s *spec.ClusterSpec) (*Cluster, error) {
	release, err := api.ParseRelease(s.KubernetesVersion)
	if err != nil {
		return nil, err
	}
	c := &Cluster{kernel: k, spec: s, release: release, hostsByName: map[string]*host{}}
	c.datacenter = hardware.New(k, networkConfig(&s.Network))
	c.faults, c.groundTruth = newFaultInjector(c), newGroundTruth(c)
	c.datacenter.SetFlowFilter(c.networkPoliciesAllow)
	c.apiServers = apiserver.NewSharedState(k)
	c.apiServers.OnEtcdUpdate = c.groundTruth.onEtcdUpdate
	if w := s.WorstPlacement; w != nil {
		c.worstPlacement = scheduler.NewWorstPlacement(w.FailingMachines, w.OnlyControllers)
		c.worstPlacement.IsForDrain = w.IsForDrain
	}
	c.versionSkewChecker = &skewChecker{cluster: c, reportedViolations: map[skewViolationKey]bool{}}
	for _, m := range s.Machines() {
		h := &host{Machine: m}
		c.addHost(h)
		c.hosts = append(c.hosts, h)
	}
	c.nodesShareWatches = len(c.hosts) > maxMachinesWithoutSharedWatches
	c.clusterConfiguration = c.kubeadmConfig()
	for _, h := range c.hosts {
		c.installRoles(h)
		c.installBalancer(h)
	}
	if s.RestoredState == nil {
		c.writeJoinedEtcdData()
	} else if err := c.restoreFromSnapshot(); err != nil {
		return nil, err
	}
	for _, h := range c.hosts {
		h.reportChangesToUnreadFiles()
		if !h.StartsPoweredOff {
			h.machine.PowerOn()
		}
	}
	return c, nil
}

// networkConfig converts the network of a spec to the data center's configuration.
func networkConfig(n *spec.Network) hardware.NetworkConfig {
	config := hardware.NetworkConfig{Latency: n.Latency, Jitter: n.Jitter, InterZoneLatency: n.CrossZoneLatency,
		LossPerMillion: n.LossPerMillion, LatencyP99: n.LatencyP99, InterZoneLatencyP99: n.CrossZoneLatencyP99}
	for _, link := range n.Links {
		config.ZoneLinks = append(config.ZoneLinks, hardware.ZoneLink(link))
	}
	return config
}

// minBootDuration and maxBootDuration bound the time from power-on until a machine's services start. An estimate for a
// small server or VM; not measured.
const (
	minBootDuration = 20 * time.Second
	maxBootDuration = 30 * time.Second
)

// addHost creates a host's machine and installs its operating system.
func (c *Cluster) addHost(h *host) {
	m := h.Machine
	h.unitStartLimitBurst = c.spec.SystemdStartLimitBurst
	size := h.capacity()
	if was := c.originalNodeStatus(h); was != nil {
		size = was.Capacity
	}
	disk := c.spec.DiskOf(m)
	h.machine = c.datacenter.AddMachine(hardware.MachineSpec{Name: m.Name, Zone: m.Zone, FsyncLatency: disk.FsyncLatency,
		FsyncP99: disk.FsyncLatencyP99, MinBootTime: minBootDuration, MaxBootTime: maxBootDuration,
		MemoryBytes: size.Memory().Value(), DiskBytes: size.StorageEphemeral().Value(), Unaddressable: h.isHiddenClient})
	if c.spec.IsNode(m) {
		h.runtime = containerd.New(h.machine, containerd.Options{LookupProgram: c.containerProgram, IsImageMissing: isMissingImage,
			LookupEntrypoint: c.containerEntrypoint, OnUnsimulatedProgram: c.startSimulatedPrograms, PodCIDR: podCIDR(len(c.hosts)), ExtraPrograms: &c.containerTools,
			AssumeContainersWork: c.spec.AssumeContainersWork,
			ReadsConfigFiles:     true, Registry: &c.registry, OnChange: func() { c.groundTruth.changeCounters.Increment(truth.CategoryMachines) }})
	}
	if h.runtime != nil || m.HasRole(spec.RoleAdmin) && c.spec.AdminRunsKubeProxy {
		h.kubeProxyRules = kubeproxy.NewRuleTable(h.machine)
	}
	h.installOSFiles()
	h.systemdManager = systemd.Install(h.machine, c.executableResolver(h), func() { c.groundTruth.changeCounters.Increment(truth.CategoryMachineFaults) })
	if m.HasRole(spec.RoleControlPlane) || m.HasRole(spec.RoleEtcd) {
		c.controlPlaneOrEtcdHosts = append(c.controlPlaneOrEtcdHosts, h)
	}
	c.hostsByName[m.Name] = h
}

// podCIDR returns the pod address range of the n-th machine. Ranges come from flannel's default, 10.244.0.0/16, and
// from 100.64.0.0/10 once that is exhausted.
func podCIDR(n int) string {
	if n < 256 {
		return fmt.Sprintf("10.244.%d.0/24", n)
	}
	return fmt.Sprintf("100.%d.%d.0/24", 64+n/256, n%256)
}

// Kernel returns the kernel that drives the cluster.
func (c *Cluster) Kernel() *sim.Kernel { return c.kernel }

// SetContainerTools makes programs that the basic userland lacks, such as curl, available in containers.
func (c *Cluster) SetContainerTools(tools containerd.ExtraPrograms) { c.containerTools = tools }

// Spec returns the spec that the cluster was built from.
func (c *Cluster) Spec() *spec.ClusterSpec { return c.spec }

// World returns the read-only ground truth of the cluster for observers.
func (c *Cluster) World() truth.ActualClusterState { return c.groundTruth }

// Machine returns the named machine, or the current holder of the named virtual IP. It returns nil if there is
// neither.
func (c *Cluster) Machine(name string) *hardware.Machine {
	if m := c.datacenter.Machine(name); m != nil {
		return m
	}
	return c.datacenter.FloatingIPHolder(name)
}

// Systemd returns the named machine's service manager, or nil if there is no such machine.
func (c *Cluster) Systemd(machine string) *systemd.Manager {
	if h := c.hostsByName[machine]; h != nil {
		return h.systemdManager
	}
	return nil
}

// Supervisor implements admin.Cluster.
func (c *Cluster) Supervisor() *program.Supervisor { return &c.supervisor }

// Registry implements admin.MachineServices.
func (c *Cluster) Registry() *containerd.ImageRegistry { return &c.registry }

// Containerd returns the container runtime of a machine, nil if it has none.
func (c *Cluster) Containerd(machine string) *containerd.Runtime {
	if h := c.hostsByName[machine]; h != nil {
		return h.runtime
	}
	return nil
}

// KubeProxyRules returns the rules that kube-proxy has programmed on a machine, or nil if it has no kube-proxy.
func (c *Cluster) KubeProxyRules(machine string) *kubeproxy.RuleTable {
	if h := c.hostsByName[machine]; h != nil {
		return h.kubeProxyRules
	}
	return nil
}

// Capacity returns a machine's CPU, memory and disk capacity as its kubelet reports them.
func (c *Cluster) Capacity(machine string) corev1.ResourceList {
	h := c.hostsByName[machine]
	if was := c.originalNodeStatus(h); was != nil {
		return kubelet.CapacityWithDefaults(was.Capacity)
	}
	return kubelet.CapacityWithDefaults(h.capacity())
}

// Client returns an API client for process p with the given configuration. The trace attributes its requests to the
// current cause, such as a user's command, rather than to earlier responses.
func (c *Cluster) Client(p *hardware.Process, config controlplane.ClientConfig) api.Client {
	config.TraceCause = p.Kernel().Cause()
	c.versionSkewChecker.checkClient(p, config.Server, config.UserAgent)
	return controlplane.NewClient(p, config)
}

// Machines returns the actual state of all machines, without their containers and processes.
func (t *groundTruth) Machines() []truth.Machine {
	t.machineBuf = t.machineBuf[:0] // the buffer is reused: results are valid only until the next event
	for _, h := range t.cluster.hosts {
		t.machineBuf = append(t.machineBuf, truth.Machine{Name: h.Name, Zone: h.Zone, Up: h.machine.Up()})
	}
	return t.machineBuf
}

// InspectMachine returns the actual state of one machine, including its processes and containers.
func (t *groundTruth) InspectMachine(name string) truth.Machine {
	h := t.cluster.hostsByName[name]
	if h == nil || h.isHiddenClient {
		return truth.Machine{}
	}
	m := truth.Machine{Name: h.Name, Zone: h.Zone, Up: h.machine.Up(), Faults: t.MachineFaults(name)}
	m.Addresses, _ = h.machine.FloatingIPs()
	m.Releases = h.componentVersions()
	m.KubeletUpgrades = h.upgradeHistory.upgrades
	m.ConfiguredBy = h.upgradeHistory.configuredBy
	for _, p := range h.machine.Processes() {
		m.Processes = append(m.Processes, p.Name)
	}
	if h.runtime != nil {
		m.Containers = h.containers()
	}
	if h.machine.Frozen() || m.Faults.Has(hardware.FaultProcessPaused) {
		m.Containers = slices.Clone(m.Containers)
		for i, c := range m.Containers {
			if h.machine.Frozen() || c.Namespace == "kube-system" && m.Faults.PausesProcess(c.Name) {
				m.Containers[i].Serving = false
			}
		}
	}
	return m
}

// containers returns a machine's containers for observers. The list is cached until the runtime changes.
func (h *host) containers() []truth.Container {
	if changes := h.runtime.ChangeCount(); h.containerCacheVersion != changes {
		h.containerCacheVersion, h.containerCache = changes, h.containerCache[:0]
		for c := range h.runtime.ContainerSummaries() {
			h.containerCache = append(h.containerCache, truth.Container(c))
		}
	}
	return h.containerCache
}

// kubeletView is the part of a kubelet's state that observers can read.
type kubeletView interface {
	NodeName() string
	Heartbeat() sim.Time
	HeartbeatInterval() time.Duration
	IsPressureEnding() bool
}

// Kubelets returns the running kubelets; see truth.ActualClusterState.
func (t *groundTruth) Kubelets() []truth.Kubelet {
	var all []truth.Kubelet
	for _, h := range t.cluster.hosts {
		for _, p := range h.machine.Processes() {
			if kubelet, ok := p.ObservableState().(kubeletView); ok && !p.Stopped() && !h.machine.Frozen() {
				all = append(all, truth.Kubelet{NodeName: kubelet.NodeName(), LastHeartbeat: kubelet.Heartbeat(),
					HeartbeatInterval: kubelet.HeartbeatInterval(), IsPressureEnding: kubelet.IsPressureEnding()})
			}
		}
	}
	return all
}

// LastNodeHeartbeat returns the time of a node's last heartbeat that the API confirmed; see truth.ActualClusterState.
func (t *groundTruth) LastNodeHeartbeat(node string) sim.Time {
	h := t.cluster.hostsByName[node]
	if h == nil || h.machine.Frozen() {
		return 0
	}
	for _, p := range h.machine.Processes() {
		if kubelet, ok := p.ObservableState().(kubeletView); ok && kubelet.NodeName() == node && !p.Stopped() {
			if !slices.ContainsFunc(t.apiServerReadiness, func(r truth.APIServerReadiness) bool { return r.Ready }) {
				return t.cluster.kernel.Now()
			}
			return kubelet.Heartbeat()
		}
	}
	return 0
}
