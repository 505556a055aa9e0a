package cluster

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/apiserver"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
)

// Cluster is a running simulated cluster.
type Cluster struct {
	kernel    *sim.Kernel
	spec      *spec.ClusterSpec
	release   *api.Release
	config    *config.ClusterConfiguration // kubeadm's configuration; an installation from binaries uses the same flags
	dc        *hardware.Datacenter
	hosts     []*host
	coreHosts []*host // the hosts that run a control plane or an etcd member
	byName    map[string]*host
	examiner  *host // the hidden examiner machine, or nil; it is not in hosts
	faults    *faultInjector
	world     *world
	skew      *skewChecker
	tools     containerd.Tools // extra programs available inside containers

	registry   containerd.Registry
	apiServers *apiserver.Shared
}

// host is a cluster machine together with the software installed on it.
type host struct {
	spec.Machine
	machine               *hardware.Machine
	init                  *systemd.Manager
	runtime               *containerd.Runtime // nil if the machine runs no containers
	proxy                 *kubeproxy.Table    // nil if the machine has no kube-proxy
	worker                *spec.Worker        // nil if the machine is not a worker
	components            []componentInstance // the Kubernetes components started here; some may have exited
	containerCache        []truth.Container   // cached container list for observers
	containerCacheVersion uint64              // the runtime's change count when containerCache was built
	certExpired           bool                // the API server's serving certificate has expired

	startLimit int // StartLimitBurst of the machine's units; 0 means systemd's default
}

// New creates the machines of a spec, installs the software for their roles and powers them on. It returns an error if
// the release is unknown or the spec's restored state cannot be written.
func New(k *sim.Kernel, s *spec.ClusterSpec) (*Cluster, error) {
	release, err := api.ParseRelease(s.Kubernetes)
	if err != nil {
		return nil, err
	}
	c := &Cluster{kernel: k, spec: s, release: release, byName: map[string]*host{}}
	c.dc = hardware.New(k, hardware.NetworkConfig{Latency: s.Network.Latency, Jitter: s.Network.Jitter,
		BetweenZones: s.Network.BetweenZones, LossPerMillion: s.Network.LossPerMillion,
		LatencyP99: s.Network.LatencyP99, BetweenZonesP99: s.Network.BetweenZonesP99})
	c.faults, c.world = newFaultInjector(c), newWorld(c)
	c.dc.Filter(c.filterFlow)
	c.apiServers = apiserver.NewShared(k)
	c.skew = &skewChecker{cluster: c, reported: map[skewViolationKey]bool{}}
	for _, m := range s.Machines() {
		c.hosts = append(c.hosts, c.addHost(m))
	}
	c.config = c.kubeadmConfig()
	for _, h := range c.hosts {
		switch h.Role {
		case spec.RoleControlPlane:
			c.installControlPlane(h)
		case spec.RoleEtcd:
			c.installEtcd(h)
		case spec.RoleWorker:
			c.installKubelet(h)
		case spec.RoleAdmin:
			c.installAdmin(h)
			c.finishCluster(h)
			c.installLoad(h)
		}
		c.installBalancer(h)
	}
	if s.Restored == nil {
		c.writeJoinedEtcdData()
	} else if err := c.restore(); err != nil {
		return nil, err
	}
	for _, h := range c.hosts {
		h.machine.PowerOn()
	}
	if s.Examiner {
		c.examiner = c.addHost(spec.Machine{Name: spec.ExaminerName, Role: spec.RoleAdmin})
		c.installAdmin(c.examiner)
		c.installBalancer(c.examiner)
		c.examiner.machine.Translate(c.routeExaminerTraffic)
		c.examiner.machine.PowerOn()
	}
	return c, nil
}

// bootMin and bootMax bound the time from power-on until a machine's services start. An estimate for a small server or
// VM; not measured.
const (
	bootMin = 20 * time.Second
	bootMax = 30 * time.Second
)

// addHost creates a machine and installs its operating system.
func (c *Cluster) addHost(m spec.Machine) *host {
	h := &host{Machine: m, startLimit: c.spec.StartLimit}
	h.machine = c.dc.AddMachine(hardware.MachineSpec{Name: m.Name, Zone: m.Zone, Fsync: c.spec.Fsync,
		FsyncP99: c.spec.FsyncP99, BootMin: bootMin, BootMax: bootMax, Hidden: m.Name == spec.ExaminerName})
	for i := range c.spec.Workers {
		if c.spec.Workers[i].Name == m.Name {
			h.worker = &c.spec.Workers[i]
		}
	}
	if m.Role == spec.RoleWorker || m.Role == spec.RoleControlPlane && c.spec.Install == spec.Kubeadm {
		h.runtime = containerd.New(h.machine, containerd.Options{Programs: c.containerProgram, IsImageMissing: isMissingImage,
			Entrypoint: c.containerEntrypoint, OnUnsimulated: c.startStandIns, PodCIDR: podCIDR(len(c.hosts)), Tools: &c.tools,
			Registry: &c.registry, OnChange: func() { c.world.changes.Touch(truth.Machines) }})
	}
	if h.runtime != nil || m.Role == spec.RoleAdmin && c.spec.AdminProxy {
		h.proxy = kubeproxy.NewTable(h.machine)
	}
	h.installSystem()
	h.init = systemd.Install(h.machine, c.executables(h), func() { c.world.changes.Touch(truth.Faults) })
	if m.Role == spec.RoleControlPlane || m.RunsEtcd {
		c.coreHosts = append(c.coreHosts, h)
	}
	c.byName[m.Name] = h
	return h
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
func (c *Cluster) SetContainerTools(tools containerd.Tools) { c.tools = tools }

// Spec returns the spec that the cluster was built from.
func (c *Cluster) Spec() *spec.ClusterSpec { return c.spec }

// World returns the read-only ground truth of the cluster for observers.
func (c *Cluster) World() truth.World { return c.world }

// Machine returns the named machine, or the current holder of the named shared address. It returns nil if there is
// neither.
func (c *Cluster) Machine(name string) *hardware.Machine {
	if m := c.dc.Machine(name); m != nil {
		return m
	}
	return c.dc.Holder(name)
}

// routeExaminerTraffic translates the destination of the examiner's connections to Services. Like user traffic, they
// enter the cluster at a reachable node, preferably a worker, and follow its kube-proxy rules.
func (c *Cluster) routeExaminerTraffic(address string, port int) (to string, verdict hardware.Verdict) {
	var entry *host
	for _, h := range c.hosts {
		if h.proxy == nil || h.Role == spec.RoleAdmin || !h.machine.Booted() || h.machine.Frozen() ||
			!c.dc.Reaches(c.examiner.machine, h.machine) {
			continue
		}
		if entry == nil || entry.Role != spec.RoleWorker && h.Role == spec.RoleWorker {
			entry = h
		}
	}
	if entry == nil {
		return "", hardware.Dropped
	}
	return entry.proxy.Translate(address, port)
}

// Examiner returns the examiner's machine, or nil if the spec has none. The Machine method does not find it.
func (c *Cluster) Examiner() *hardware.Machine {
	if c.examiner == nil {
		return nil
	}
	return c.examiner.machine
}

// Systemd returns the named machine's service manager, or nil if there is no such machine.
func (c *Cluster) Systemd(machine string) *systemd.Manager {
	if h := c.byName[machine]; h != nil {
		return h.init
	}
	return nil
}

// Registry implements admin.MachineServices.
func (c *Cluster) Registry() *containerd.Registry { return &c.registry }

// Containerd returns the container runtime of a machine, nil if it has none.
func (c *Cluster) Containerd(machine string) *containerd.Runtime {
	if h := c.byName[machine]; h != nil {
		return h.runtime
	}
	return nil
}

// Rules returns the rules that kube-proxy has programmed on a machine, or nil if it has no kube-proxy.
func (c *Cluster) Rules(machine string) *kubeproxy.Table {
	if h := c.byName[machine]; h != nil {
		return h.proxy
	}
	return nil
}

// Capacity returns a machine's CPU, memory and disk capacity as its kubelet reports them.
func (c *Cluster) Capacity(machine string) corev1.ResourceList {
	h := c.byName[machine]
	if was := c.restoredNode(h); was != nil {
		return kubelet.Capacity(was.Capacity)
	}
	return kubelet.Capacity(h.capacity())
}

// Client returns an API client for process p with the given configuration. The trace attributes its requests to the
// current cause, such as a user's command, rather than to earlier responses.
func (c *Cluster) Client(p *hardware.Process, config controlplane.ClientConfig) api.Client {
	config.Cause = p.Kernel().Cause()
	c.skew.checkClient(p, config.Server, config.UserAgent)
	return controlplane.NewClient(p, config)
}

// Machines returns the actual state of all machines, without their containers and processes.
func (w *world) Machines() []truth.Machine {
	w.machineBuf = w.machineBuf[:0] // the buffer is reused: results are valid only until the next event
	for _, h := range w.cluster.hosts {
		w.machineBuf = append(w.machineBuf, truth.Machine{Name: h.Name, Zone: h.Zone, Up: h.machine.Up()})
	}
	return w.machineBuf
}

// Inspect returns the actual state of one machine, including its processes and containers.
func (w *world) Inspect(name string) truth.Machine {
	h := w.cluster.byName[name]
	if h == nil || h == w.cluster.examiner {
		return truth.Machine{}
	}
	m := truth.Machine{Name: h.Name, Zone: h.Zone, Up: h.machine.Up(), Faults: h.machine.Faults()}
	switch {
	case m.Up && !h.machine.Booted():
		m.Faults = append(m.Faults, hardware.Fault{Kind: hardware.FaultBooting})
	case m.Up && h.machine.Stopping():
		m.Faults = append(m.Faults, hardware.Fault{Kind: hardware.FaultShuttingDown})
	}
	for _, service := range h.init.StoppedServices() {
		m.Faults = append(m.Faults, hardware.Fault{Kind: hardware.FaultServiceStopped, Process: service})
	}
	if h.certExpired {
		m.Faults = append(m.Faults, hardware.Fault{Kind: hardware.FaultCertificateExpired})
	}
	m.Addresses, _ = h.machine.Addresses()
	m.Releases = h.releases()
	for _, p := range h.machine.Processes() {
		m.Processes = append(m.Processes, p.Name)
	}
	if h.runtime != nil {
		m.Containers = h.containers()
	}
	return m
}

// containers returns a machine's containers for observers. The list is cached until the runtime changes.
func (h *host) containers() []truth.Container {
	if changes := h.runtime.Changes(); h.containerCacheVersion != changes {
		h.containerCacheVersion, h.containerCache = changes, h.containerCache[:0]
		for c := range h.runtime.Containers() {
			h.containerCache = append(h.containerCache, truth.Container(c))
		}
	}
	return h.containerCache
}

// heartbeatView is the part of a kubelet's state that exposes its heartbeats to observers.
type heartbeatView interface {
	NodeName() string
	Heartbeat() sim.Time
}

// Heartbeat returns the time of a node's last heartbeat that the API confirmed; see truth.World.
func (w *world) Heartbeat(node string) sim.Time {
	h := w.cluster.byName[node]
	if h == nil || h.machine.Frozen() {
		return 0
	}
	for _, p := range h.machine.Processes() {
		if kubelet, ok := p.View().(heartbeatView); ok && kubelet.NodeName() == node && !p.Stopped() {
			if !slices.ContainsFunc(w.ready, func(r truth.APIServerReadiness) bool { return r.Ready }) {
				return w.cluster.kernel.Now()
			}
			return kubelet.Heartbeat()
		}
	}
	return 0
}
