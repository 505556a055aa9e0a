// Package hardware models the infrastructure under a cluster: machines, their operating system processes, disks and
// wall clocks, and the network with its connections and faults.
//
// It leaves out CPUs, bandwidth, packets smaller than a message, the cost of TLS handshakes, and DNS
// failures: machine names always resolve.
//
// The model guarantees the following. A machine that loses power loses its memory and any data not yet written to disk,
// and nothing else. A connection is reliable and ordered while both ends are alive. A silent failure is detected only
// by a timeout. Peers learn of a process's death after one network latency. A refused dial takes one round trip, and an
// unanswered dial takes its full timeout. A connection that is cut in one direction soon stalls in both.
//
// As an optimization, a frame sent through a proxy costs a single event, and pings on a healthy connection cost none.
// Anything that could interfere with them first calls cancelProxyFastPaths or suspendHealthyNetworkOptimizations.
//
// The package is driven by callbacks. A component is given a Process and runs in its scope; Transport.Do is the
// blocking form for use in a sim.Proc.
//
// Start reading at Machine and Process, then Conn, then Transport.
package hardware

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Datacenter holds all machines and the network between them.
type Datacenter struct {
	kernel                 *sim.Kernel
	machines               []*Machine
	machinesByNameOrIP     map[string]*Machine // reachable machines, by name and by IP address
	unaddressableMachines  map[string]*Machine // machines that cannot be addressed, by name
	net                    network
	subnets                map[netip.Prefix]*Machine
	changeCount            uint64     // counts changes to power state and processes
	powerAndPauseCount     uint64     // counts power and pause transitions; see PowerAndPauseCount
	changedProcesses       []*Process // processes that have called NotifyObservableStateChanged; see TakeChangedProcesses
	changedProcessesBuffer []*Process
	onChange               func()
	quiescedCheckers       []quiescedChecker
	quiescingDisabled      bool     // see DisableQuiescing
	lastCheckerWakeTime    sim.Time // time of the most recent call to WakePeriodicCheckers

	subnetPrefixLengths []int // the distinct prefix lengths in subnets
	flowFilter          func(Flow) (passes bool, by sim.EventID)

	floatingIPsByAddress map[string]*floatingIP // floating IPs, by name and by IP address
	floatingIPs          []*floatingIP
	multicastGroups      map[string][]multicastMember // multicast group members, by group
	dnsNames             map[string]*dnsName
	cloudLoadBalancers   map[string]BackendSelector // cloud load balancers, by IP address

	volumeAttachments map[string]*Machine // the machine that attached each volume most recently, by the volume's directory
}

// NetworkConfig describes the network in the absence of faults. All latencies are one-way.
type NetworkConfig struct {
	Latency          time.Duration
	Jitter           time.Duration // maximum extra latency per message, uniformly distributed
	InterZoneLatency time.Duration // latency between machines in different zones; 0 means the same as Latency
	LossPerMillion   int64         // messages per million that are lost and retransmitted by TCP
	// LatencyP99 and InterZoneLatencyP99, if not 0, give Latency and InterZoneLatency a long tail and make those values the
	// medians.
	LatencyP99, InterZoneLatencyP99 time.Duration
	ZoneLinks                       []ZoneLink // the pairs of zones to which InterZoneLatency does not apply
}

// ZoneLink gives the one-way latency between two zones, in both directions.
type ZoneLink struct {
	Between    [2]string
	Latency    time.Duration
	LatencyP99 time.Duration // if not 0, gives Latency a long tail and makes it the median
}

// MachineSpec describes a machine.
type MachineSpec struct {
	Name, Zone   string
	FsyncLatency time.Duration // median fsync latency of the machine's disk
	FsyncP99     time.Duration // if not 0, gives the fsync latency a long tail
	// boot time, from power-on until init starts services, is uniform in [MinBootTime, MaxBootTime]
	MinBootTime            time.Duration
	MaxBootTime            time.Duration
	MemoryBytes, DiskBytes int64 // 0 means DefaultMemoryBytes and DefaultDiskBytes
	// Unaddressable means that the machine can reach other machines, but they cannot resolve its name or IP.
	Unaddressable bool
}

// New returns an empty data center.
func New(k *sim.Kernel, config NetworkConfig) *Datacenter {
	d := &Datacenter{kernel: k, onChange: func() {}, machinesByNameOrIP: map[string]*Machine{}, unaddressableMachines: map[string]*Machine{},
		subnets: map[netip.Prefix]*Machine{}, volumeAttachments: map[string]*Machine{}}
	d.net = newNetwork(d, config)
	return d
}

// Kernel returns the simulation kernel.
func (d *Datacenter) Kernel() *sim.Kernel { return d.kernel }

// OnChange sets the callback that runs whenever the result of ChangeCount or TakeChangedProcesses may differ from before.
func (d *Datacenter) OnChange(fn func()) { d.onChange = fn }

// ChangeCount returns a counter of changes to power state and processes, for observers. As long as it is unchanged, so are
// Machine.Up and Machine.Processes.
func (d *Datacenter) ChangeCount() uint64 { return d.changeCount }

// PowerAndPauseCount returns how many times a machine was powered on or off, a process was paused or resumed, or a
// machine's network configuration was changed.
func (d *Datacenter) PowerAndPauseCount() uint64 { return d.powerAndPauseCount }

// TakeChangedProcesses returns the processes that have called Process.NotifyObservableStateChanged since the previous call. It supports only one
// observer. The returned slice is reused by later calls.
func (d *Datacenter) TakeChangedProcesses() []*Process {
	changed := d.changedProcesses
	d.changedProcesses, d.changedProcessesBuffer = d.changedProcessesBuffer[:0], changed
	for _, p := range changed {
		p.stateChangeQueued = false
	}
	return changed
}

// AddMachine adds a machine that is powered off. Its name must be unique.
func (d *Datacenter) AddMachine(spec MachineSpec) *Machine {
	sim.Assert(d.machinesByNameOrIP[spec.Name] == nil, "two machines named %q", spec.Name)
	n := len(d.machines)
	address := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(n / 200), byte(11 + n%200)}), 24)
	m := &Machine{Name: spec.Name, Zone: spec.Zone, spec: spec, index: n, datacenter: d, ip: address.Addr().String(),
		eth0: networkInterface{initialAddress: address, addresses: []netip.Prefix{address}}}
	m.scope = d.kernel.Root().Child(spec.Name)
	m.scope.Kill("never switched on")
	m.clock = &Clock{kernel: d.kernel, datacenter: d}
	m.disk = newDisk(m, spec.FsyncLatency, spec.FsyncP99)
	d.machines = append(d.machines, m)
	if spec.Unaddressable {
		d.unaddressableMachines[m.Name] = m
		return m
	}
	d.machinesByNameOrIP[m.Name], d.machinesByNameOrIP[m.ip] = m, m
	return m
}

// Machine returns the machine with the given name or IP address, or nil if there is none or it is Unaddressable.
func (d *Datacenter) Machine(name string) *Machine { return d.machinesByNameOrIP[name] }

// Unaddressable reports whether other machines cannot resolve this machine's name or IP address.
func (m *Machine) Unaddressable() bool { return m.spec.Unaddressable }

// MachineIncludingUnaddressable is like Machine but also finds Unaddressable machines. Use it to look up the sender of a message.
func (d *Datacenter) MachineIncludingUnaddressable(name string) *Machine {
	if m := d.unaddressableMachines[name]; m != nil {
		return m
	}
	return d.machinesByNameOrIP[name]
}

// Machines returns all machines in the order in which they were added.
func (d *Datacenter) Machines() []*Machine { return d.machines }

// Machine is a computer: power, a disk, a clock, a network interface, and processes while it is up.
type Machine struct {
	Name, Zone string

	spec                MachineSpec
	datacenter          *Datacenter
	index               int
	ip                  string
	eth0                networkInterface
	firewall            Firewall
	generatedKeyCount   int // how many keys NewKey has made
	lastEphemeralPort   int
	up                  bool
	booted              bool
	stopping            bool
	frozen              bool
	isolated            bool
	bootCount           int
	scope               *sim.Scope
	disk                *Disk
	clock               *Clock
	memory              memory
	onBoot              []func()
	onShutdown          func(done func())
	afterShutdown       []func() // callbacks to run when the current shutdown has finished
	processes           []*Process
	observerProcesses   []*Process            // processes that are not listed by Processes; see StartObserverProcess
	logs                map[string][]LogEntry // log lines, by process name
	exitErrorsByProgram map[string][]LogEntry
	listeners           map[int][]*Listener
	containerSockets    []*SocketSet // the sockets of the machine's containers
	lookupSubnetSocket  SocketLookupFunc
	outboundNAT         func(source, host string, port int) (to string, verdict PacketVerdict)
	udpNAT              func(source, host string, port int, flow string) (to string, verdict PacketVerdict)
	inboundNAT          func(source string, port int) (to string, verdict PacketVerdict)
	hostPortMapper      func(port int) (to string)
	// when the ARP lookup times out, for each unassigned address in the machine's subnet
	arpDeadlines        map[string]sim.Time
	pidCounter          int
	bootTime            sim.Time
	retransmittingConns []*Conn       // remote connections waiting for this machine to acknowledge data
	frozenAt            sim.Time      // when the machine was most recently frozen
	totalFrozenDuration time.Duration // total time spent in completed freezes during this boot

	// The remaining fields record causes for the trace.
	powerOutage, freezeOutage, isolationOutage outage
	powerOnCause                               sim.EventID
	firewallHistory                            []firewallVersion // oldest first
	firewallOutages                            []firewallOutage
	everOpenedPorts                            []int                   // the ports on which a process has ever listened
	endedProcesses                             map[string]endedProcess // the last process of each program that has exited or lost power
	lastExitByProgram                          map[string]*programExit // the most recent exit of each program, by name
	blockedAtExitByProgram                     map[string]sim.EventID  // what was blocking each program when it last ended
	portCloseCauses                            map[int]sim.EventID     // the trace event that closed each port during this boot
}

// Up reports whether the machine is powered on.
func (m *Machine) Up() bool { return m.up }

// Booted reports whether the machine is on and init is running. Logins are not possible before then.
func (m *Machine) Booted() bool { return m.up && m.booted }

// Scope returns the scope of the current boot. It is dead while the machine is off.
func (m *Machine) Scope() *sim.Scope { return m.scope }

// Datacenter returns the data center that contains the machine.
func (m *Machine) Datacenter() *Datacenter { return m.datacenter }

// Disk returns the machine's disk, which persists across boots.
func (m *Machine) Disk() *Disk { return m.disk }

// Clock returns the machine's wall clock.
func (m *Machine) Clock() *Clock { return m.clock }

// BootCount returns how many times the machine has been powered on.
func (m *Machine) BootCount() int { return m.bootCount }

// KernelVersion is the Linux kernel release on every machine. It is the one in Ubuntu 24.04.3.
const KernelVersion = "6.8.0-90-generic"

// BootTime returns when the current boot began.
func (m *Machine) BootTime() sim.Time { return m.bootTime }

// BootID returns the ID of the current boot, in the format of /proc/sys/kernel/random/boot_id.
func (m *Machine) BootID() string {
	return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x", m.datacenter.kernel.Seed()&0xffffffff, m.index, m.bootCount, m.index,
		uint64(m.bootCount)<<24|uint64(m.index))
}

// notifyChanged records a change that is visible to observers and wakes quiesced checkers.
func (m *Machine) notifyChanged() {
	m.datacenter.WakePeriodicCheckers()
	m.datacenter.changeCount++
	if o := m.datacenter.net.observer; o != nil {
		o.MachineChanged(m)
	}
	m.datacenter.onChange()
}

// OnBoot registers a function that the machine's init runs on every boot, once the boot time has elapsed.
func (m *Machine) OnBoot(fn func()) { m.onBoot = append(m.onBoot, fn) }

// OnShutdown sets the function that a clean shutdown runs before powering off. fn must call done when it has finished.
func (m *Machine) OnShutdown(fn func(done func())) { m.onShutdown = fn }

// PowerOn turns the machine on; init starts after the boot time. It does nothing if the machine is already on.
func (m *Machine) PowerOn() {
	if m.up {
		return
	}
	m.resetNetwork()
	m.up = true
	m.booted = false
	m.stopping = false
	m.afterShutdown = nil
	m.frozen = false
	m.bootCount++
	m.powerOutage.end(m.datacenter.kernel)
	m.freezeOutage.end(m.datacenter.kernel)
	m.resolvePendingRetransmissions()
	m.powerOnCause, m.portCloseCauses = m.datacenter.kernel.Cause(), nil
	m.datacenter.powerAndPauseCount++
	m.notifyChanged()
	m.bootTime, m.totalFrozenDuration = m.datacenter.kernel.Now(), 0
	m.listeners, m.arpDeadlines = map[int][]*Listener{}, nil
	m.scope = m.datacenter.kernel.Root().Child(m.Name).SetTraceLabels(m.Name, "")
	boot := m.datacenter.kernel.Rand("boot/"+m.Name).Between(m.spec.MinBootTime, m.spec.MaxBootTime)
	m.scope.After(boot, "Booted", func() {
		m.booted = true
		for _, fn := range m.onBoot {
			fn()
		}
	})
}

// PowerOff cuts the machine's power. Memory and data not yet written to disk are lost, and peers are not notified.
func (m *Machine) PowerOff() {
	if !m.up {
		return
	}
	m.datacenter.net.suspendHealthyNetworkOptimizations()
	for _, p := range m.processes {
		p.recordBlockedAtExit()
	}
	m.up = false
	if m.frozen {
		m.datacenter.net.frozenMachineCount--
	}
	m.powerOutage.begin(m.datacenter.kernel)
	m.datacenter.powerAndPauseCount++
	m.notifyChanged()
	processes := append(m.processes, m.observerProcesses...)
	m.processes, m.observerProcesses = nil, nil
	tmpfsMounts := m.memory.tmpfs
	m.memory = memory{}
	m.scope.Kill("power lost")
	for _, p := range processes {
		p.cleanUp(ExitStatus{Code: -1, Reason: "power lost"})
	}
	for _, s := range m.containerSockets {
		s.abandonConns()
	}
	m.disk.discardUnsyncedData(tmpfsMounts)
	m.listeners = nil
	for _, a := range m.datacenter.floatingIPs {
		if a.heldBy(m) {
			a.removeHolder(m)
		}
	}
}

// Shutdown shuts the machine down cleanly: init stops its services, the disk is synced, and the power goes off. It then
// calls done, which may be nil, also if the shutdown was already in progress. done is not called if the machine is off or loses power first.
func (m *Machine) Shutdown(done func()) {
	if !m.up {
		return
	}
	if done != nil {
		m.afterShutdown = append(m.afterShutdown, done)
	}
	if m.stopping {
		return
	}
	m.stopping = true
	off := func() {
		m.disk.SyncAll()
		for _, p := range append([]*Process(nil), m.processes...) {
			p.Exit(137, "machine shut down")
		}
		m.PowerOff()
		for _, done := range m.afterShutdown {
			done()
		}
	}
	if m.onShutdown == nil {
		off()
		return
	}
	m.onShutdown(off)
}

// Stopping reports whether a clean shutdown is in progress.
func (m *Machine) Stopping() bool { return m.stopping }

// Freeze suspends the whole machine, like pausing a VM. Nothing runs on it and it does not respond on the network.
func (m *Machine) Freeze() {
	if m.up && !m.frozen {
		m.datacenter.net.suspendHealthyNetworkOptimizations()
		m.frozen, m.frozenAt = true, m.datacenter.kernel.Now()
		m.datacenter.net.frozenMachineCount++
		for _, s := range m.allSockets() {
			for _, c := range s.conns {
				c.stopAcknowledging()
			}
		}
		m.freezeOutage.begin(m.datacenter.kernel)
		m.notifyChanged()
		m.scope.Freeze()
	}
}

// TimeFrozen returns the total length of the freezes that have ended since the machine was powered on.
func (m *Machine) TimeFrozen() time.Duration { return m.totalFrozenDuration }

// Thaw resumes a machine suspended by Freeze.
func (m *Machine) Thaw() {
	if m.up && m.frozen {
		m.datacenter.net.suspendHealthyNetworkOptimizations()
		m.frozen = false
		m.datacenter.net.frozenMachineCount--
		m.resolvePendingRetransmissions()
		m.totalFrozenDuration += m.datacenter.kernel.Now().Sub(m.frozenAt)
		m.freezeOutage.end(m.datacenter.kernel)
		m.notifyChanged()
		m.scope.Thaw()
	}
}

// FrozenSince returns when the machine was last frozen.
func (m *Machine) FrozenSince() sim.Time { return m.frozenAt }

// Frozen reports whether the machine is frozen.
func (m *Machine) Frozen() bool { return m.up && m.frozen }

// isResponsive reports whether the machine's network stack is running.
func (m *Machine) isResponsive() bool { return m.up && !m.frozen }

// Clock is a machine's wall clock.
type Clock struct {
	kernel           *sim.Kernel
	datacenter       *Datacenter
	skew             time.Duration
	lastJumpCause    sim.EventID
	lastSetBackCause sim.EventID
	jumps            []clockJump // oldest first
	watchers         []clockWatcher
}

type clockWatcher struct {
	scope  *sim.Scope
	onJump func()
}

// OnJump calls fn in scope s after each jump of the clock.
func (c *Clock) OnJump(s *sim.Scope, fn func()) {
	c.watchers = slices.DeleteFunc(c.watchers, func(w clockWatcher) bool { return !w.scope.Alive() })
	c.watchers = append(c.watchers, clockWatcher{s, fn})
}

// clockJump records that a clock was moved.
type clockJump struct {
	at   sim.Time
	skew time.Duration // the clock's offset after the jump
}

// At returns what the clock showed at an earlier time.
func (c *Clock) At(t sim.Time) time.Time {
	var skew time.Duration
	for _, jump := range c.jumps {
		if jump.at <= t {
			skew = jump.skew
		}
	}
	return c.kernel.WallClockTime(t).Add(skew)
}

// Now returns the clock's current time, including any skew.
func (c *Clock) Now() time.Time { return c.kernel.WallClockTime(c.kernel.Now()).Add(c.skew) }

// AddSkew makes the clock jump by d.
func (c *Clock) AddSkew(d time.Duration) {
	if d != 0 {
		c.datacenter.WakePeriodicCheckers() // etcd's periodic clock drift check must see the jump
		c.skew, c.lastJumpCause = c.skew+d, c.kernel.Cause()
		c.jumps = append(c.jumps, clockJump{c.kernel.Now(), c.skew})
		for _, w := range c.watchers {
			w.scope.After(0, "clock jump", w.onJump)
		}
		if d < 0 {
			c.lastSetBackCause = c.lastJumpCause
		}
	}
}

// LastJumpCause returns the trace event that most recently made the clock jump, or 0 if it never has.
func (c *Clock) LastJumpCause() sim.EventID { return c.lastJumpCause }

// LastSetBackCause is like LastJumpCause, for backward jumps only.
func (c *Clock) LastSetBackCause() sim.EventID { return c.lastSetBackCause }

// Offset returns how far the clock is ahead of the true time; it is negative if the clock is behind.
func (c *Clock) Offset() time.Duration { return c.skew }

// SplitAddress splits "machine:port" and strips a scheme such as https://.
func SplitAddress(addr string) (host string, port int, err error) {
	if i := strings.Index(addr, "://"); i >= 0 {
		addr = addr[i+3:]
	}
	addr = strings.TrimSuffix(addr, "/")
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return "", 0, fmt.Errorf("address %s: missing port in address", addr)
	}
	for _, c := range addr[i+1:] {
		port = port*10 + int(c-'0')
		if c < '0' || c > '9' || port > 65535 {
			return "", 0, fmt.Errorf("address %s: invalid port", addr)
		}
	}
	return strings.Trim(addr[:i], "[]"), port, nil
}
