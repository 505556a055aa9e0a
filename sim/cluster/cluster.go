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

// Cluster is a running cluster.
type Cluster struct {
	kernel   *sim.Kernel
	spec     *spec.Cluster
	release  *api.Release
	config   *config.Cluster // of kubeadm; an installation from binaries has the same flags
	dc       *hardware.Datacenter
	hosts    []*host
	core     []*host // those with a control plane or an etcd member
	byName   map[string]*host
	examiner *host // not among the hosts; nil: there is none
	faults   *faults
	world    *world
	skew     *skew
	tools    containerd.Tools // in containers

	registry   containerd.Registry
	apiServers *apiserver.Family
}

// host is a machine of the cluster with what was installed on it.
type host struct {
	spec.Machine
	machine *hardware.Machine
	init    *systemd.Manager
	runtime *containerd.Runtime // nil: no containers there
	proxy   *kubeproxy.Table    // nil: no kube-proxy there
	worker  *spec.Worker        // nil: not a worker
	running []instance          // Kubernetes' components, some of which may have ended
	list    []truth.Container   // as observers last saw them,
	listed  uint64              // after so many changes of the runtime
	expired bool                // the certificate of its API server

	startLimit int // StartLimitBurst of its units; 0: systemd's default
}

// New builds the machines of a spec, installs what their roles need, and powers them on: the whole cluster on one page.
// Errors: a release that is not known.
func New(k *sim.Kernel, s *spec.Cluster) (*Cluster, error) {
	release, err := api.ParseRelease(s.Kubernetes)
	if err != nil {
		return nil, err
	}
	c := &Cluster{kernel: k, spec: s, release: release, byName: map[string]*host{}}
	c.dc = hardware.New(k, hardware.NetworkConfig{Latency: s.Network.Latency, Jitter: s.Network.Jitter,
		BetweenZones: s.Network.BetweenZones, LossPerMillion: s.Network.LossPerMillion,
		LatencyP99: s.Network.LatencyP99, BetweenZonesP99: s.Network.BetweenZonesP99})
	c.faults, c.world = newFaults(c), newWorld(c)
	c.dc.Filter(c.filter)
	c.apiServers = apiserver.NewFamily(k)
	c.skew = &skew{cluster: c, told: map[breach]bool{}}
	for _, m := range s.Machines() {
		c.hosts = append(c.hosts, c.addHost(m))
	}
	c.config = c.configuration()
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
		c.joinEtcd()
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
		c.examiner.machine.Translate(c.enter)
		c.examiner.machine.PowerOn()
	}
	return c, nil
}

// Boot times of a machine, from power on to the start of its services. chosen: a small server or virtual machine.
const (
	bootMin = 20 * time.Second
	bootMax = 30 * time.Second
)

// addHost builds a machine with its operating system.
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
		h.runtime = containerd.New(h.machine, containerd.Options{Programs: c.containerProgram, Missing: missingImage,
			Entrypoint: c.entrypoint, Unplayed: c.unplayed, PodCIDR: podCIDR(len(c.hosts)), Tools: &c.tools,
			Registry: &c.registry, OnChange: func() { c.world.changes.Touch(truth.Machines) }})
	}
	if h.runtime != nil || m.Role == spec.RoleAdmin && c.spec.AdminProxy {
		h.proxy = kubeproxy.NewTable(h.machine)
	}
	h.installSystem()
	h.init = systemd.Install(h.machine, c.executables(h), func() { c.world.changes.Touch(truth.Faults) })
	if m.Role == spec.RoleControlPlane || m.Member {
		c.core = append(c.core, h)
	}
	c.byName[m.Name] = h
	return h
}

// podCIDR is the range of the pods of the n-th machine. chosen: that of flannel's manifests, 10.244.0.0/16, and for
// clusters too large for it 100.64.0.0/10.
func podCIDR(n int) string {
	if n < 256 {
		return fmt.Sprintf("10.244.%d.0/24", n)
	}
	return fmt.Sprintf("100.%d.%d.0/24", 64+n/256, n%256)
}

// Kernel returns the kernel that drives the cluster.
func (c *Cluster) Kernel() *sim.Kernel { return c.kernel }

// Furnish gives the containers programs that the userland does not have, as curl.
func (c *Cluster) Furnish(tools containerd.Tools) { c.tools = tools }

// Spec returns what the cluster was made from.
func (c *Cluster) Spec() *spec.Cluster { return c.spec }

// World returns the observer's view.
func (c *Cluster) World() truth.World { return c.world }

// Machine returns the machine of that name, nil if there is none.
func (c *Cluster) Machine(name string) *hardware.Machine {
	if m := c.dc.Machine(name); m != nil {
		return m
	}
	return c.dc.Holder(name)
}

// enter is what becomes of the examiner's connections to Services. They enter the cluster as those of users do, at a
// node that can be reached, a worker if there is one, and follow the rules of its kube-proxy.
func (c *Cluster) enter(address string, port int) (to string, verdict hardware.Verdict) {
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

// Examiner returns the machine of the examiner, nil where the spec does not ask for it. Machine does not know it.
func (c *Cluster) Examiner() *hardware.Machine {
	if c.examiner == nil {
		return nil
	}
	return c.examiner.machine
}

// Systemd returns the init of a machine, nil if there is no such machine.
func (c *Cluster) Systemd(machine string) *systemd.Manager {
	if h := c.byName[machine]; h != nil {
		return h.init
	}
	return nil
}

// Registry implements admin.Installed.
func (c *Cluster) Registry() *containerd.Registry { return &c.registry }

// Containerd returns the container runtime of a machine, nil if it has none.
func (c *Cluster) Containerd(machine string) *containerd.Runtime {
	if h := c.byName[machine]; h != nil {
		return h.runtime
	}
	return nil
}

// Rules returns the rules that kube-proxy has written on a machine, nil if it has no kube-proxy.
func (c *Cluster) Rules(machine string) *kubeproxy.Table {
	if h := c.byName[machine]; h != nil {
		return h.proxy
	}
	return nil
}

// Capacity returns the processors, the memory and the disk space of a machine, as its kubelet reports them.
func (c *Cluster) Capacity(machine string) corev1.ResourceList {
	h := c.byName[machine]
	if was := c.restoredNode(h); was != nil {
		return kubelet.Capacity(was.Capacity)
	}
	return kubelet.Capacity(h.capacity())
}

// Client makes an API client in process p, as a kubeconfig says. What it is asked for is the consequence of what runs
// now, a command, and not of the answers that came before.
func (c *Cluster) Client(p *hardware.Process, config controlplane.ClientConfig) api.Client {
	config.Cause = p.Kernel().Cause()
	c.skew.client(p, config.Server, config.UserAgent)
	return controlplane.NewClient(p, config)
}

// Machines returns the physical truth, without what is on the machines.
func (w *world) Machines() []truth.Machine {
	w.listed = w.listed[:0] // what was given out holds until the next event
	for _, h := range w.cluster.hosts {
		w.listed = append(w.listed, truth.Machine{Name: h.Name, Zone: h.Zone, Up: h.machine.Up()})
	}
	return w.listed
}

// Inspect returns the physical truth of one machine.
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
	for _, service := range h.init.Missing() {
		m.Faults = append(m.Faults, hardware.Fault{Kind: hardware.FaultServiceStopped, Process: service})
	}
	if h.expired {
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

// containers lists what is on a machine for observers, where it is the same as when they last looked: as it was.
func (h *host) containers() []truth.Container {
	if changes := h.runtime.Changes(); h.listed != changes {
		h.listed, h.list = changes, h.list[:0]
		for c := range h.runtime.Containers() {
			h.list = append(h.list, truth.Container(c))
		}
	}
	return h.list
}

// heart is what a kubelet shows of its heartbeats.
type heart interface {
	NodeName() string
	Heartbeat() sim.Time
}

// Heartbeat returns when a node last showed the API that its kubelet works.
func (w *world) Heartbeat(node string) sim.Time {
	h := w.cluster.byName[node]
	if h == nil || h.machine.Frozen() {
		return 0
	}
	for _, p := range h.machine.Processes() {
		if kubelet, ok := p.View().(heart); ok && kubelet.NodeName() == node && !p.Stopped() {
			if !slices.ContainsFunc(w.ready, func(r truth.Ready) bool { return r.Ready }) {
				return w.cluster.kernel.Now()
			}
			return kubelet.Heartbeat()
		}
	}
	return 0
}
