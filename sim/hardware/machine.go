// Package hardware models what a cluster stands on: machines with power, the operating-system processes on them, disks,
// wall clocks, and the network between machines with its connections and faults.
//
// It leaves out processors, memory pressure, bandwidth, packets smaller than a message, TLS handshakes and the DNS of
// the machines, which knows all their names and never fails.
//
// What always holds: a machine that loses power loses its memory, with what was not yet written to its disk, and
// nothing else; a connection is reliable and ordered while both ends live; nobody learns of a silent end before a
// time-out; the death of a process reaches its peers one latency later; a refused dial costs a round trip, a dial into
// silence costs its time-out; a connection that is cut in one direction soon stops in both.
//
// A frame through a proxy costs one event, and pings on a connection on which nothing is wrong cost none; whatever may
// stop one of them first says so (settle and disturb).
//
// It is driven by callbacks. Components are handed a Process and live in its scope; Transport.Do waits for processes.
//
// Start reading at Machine and Process, then Conn, then Transport.
package hardware

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"ksim/sim"
)

// Datacenter is all machines and the network between them.
type Datacenter struct {
	kernel   *sim.Kernel
	machines []*Machine
	byName   map[string]*Machine // by name and by address
	hidden   map[string]*Machine // by name alone: no packet can be addressed to them
	net      network
	subnets  map[netip.Prefix]*Machine
	changes  uint64     // of power and processes
	switched uint64     // see Switched
	changed  []*Process // that say that what they publish has changed
	spare    []*Process
	onChange func()
	resting  []resting
	stirred  sim.Time // when something last happened

	subnetBits []int // lengths of their prefixes
	filter     func(Flow) (passes bool, by sim.EventID)

	floating  map[string]*floating // by name and by address
	addresses []*floating
	groups    map[string][]member // of multicast
	names     map[string]*dnsName
	steered   map[string]Steering // by address

	volumes map[string]*Machine // the machine that attached each volume last, by the volume's directory
}

// NetworkConfig says how the network behaves without faults. Times are one-way.
type NetworkConfig struct {
	Latency        time.Duration
	Jitter         time.Duration // a message takes up to that much longer, uniformly
	BetweenZones   time.Duration // latency between machines of different zones; 0: as Latency
	LossPerMillion int64         // of messages that are lost and sent again by TCP
	// LatencyP99 and BetweenZonesP99 give the two times a long tail, and make them medians; 0: none.
	LatencyP99, BetweenZonesP99 time.Duration
}

// MachineSpec describes a machine.
type MachineSpec struct {
	Name, Zone string
	Fsync      time.Duration // of its disk
	FsyncP99   time.Duration // gives it a long tail; 0: none
	BootMin    time.Duration // from power on to the start of init's services, drawn uniformly
	BootMax    time.Duration
	// Hidden is a machine that can reach others and that none can reach: its name and its address mean nothing to them.
	Hidden bool
}

// New makes an empty data centre.
func New(k *sim.Kernel, config NetworkConfig) *Datacenter {
	d := &Datacenter{kernel: k, onChange: func() {}, byName: map[string]*Machine{}, hidden: map[string]*Machine{},
		subnets: map[netip.Prefix]*Machine{}, volumes: map[string]*Machine{}}
	d.net = newNetwork(d, config)
	return d
}

// Kernel returns the kernel.
func (d *Datacenter) Kernel() *sim.Kernel { return d.kernel }

// OnChange has fn called when an observer may see something else than before: by Changes or Changed.
func (d *Datacenter) OnChange(fn func()) { d.onChange = fn }

// Changes counts, for observers, changes of power and processes. While it stays the same, so do Up and Processes.
func (d *Datacenter) Changes() uint64 { return d.changes }

// Switched counts how often a machine went on or off, and how often a process was paused or no longer is.
func (d *Datacenter) Switched() uint64 { return d.switched }

// Changed returns the processes that have said since the last call that something changed inside them
// (Process.Changed). There is one observer at most. The slice is used again by the next call.
func (d *Datacenter) Changed() []*Process {
	changed := d.changed
	d.changed, d.spare = d.spare[:0], changed
	for _, p := range changed {
		p.changed = false
	}
	return changed
}

// AddMachine adds a machine, switched off. Names are unique.
func (d *Datacenter) AddMachine(spec MachineSpec) *Machine {
	sim.Assert(d.byName[spec.Name] == nil, "two machines named %q", spec.Name)
	n := len(d.machines)
	m := &Machine{Name: spec.Name, Zone: spec.Zone, spec: spec, index: n, dc: d,
		ip: fmt.Sprintf("10.0.%d.%d", n/200, 11+n%200)}
	m.scope = d.kernel.Root().Child(spec.Name)
	m.scope.Kill("never switched on")
	m.clock = &Clock{kernel: d.kernel, dc: d}
	m.disk = newDisk(m, spec.Fsync, spec.FsyncP99)
	if d.machines = append(d.machines, m); spec.Hidden {
		d.hidden[m.Name] = m
		return m
	}
	d.byName[m.Name], d.byName[m.ip] = m, m
	return m
}

// Machine returns the machine of that name or address, nil if there is none that others can reach.
func (d *Datacenter) Machine(name string) *Machine { return d.byName[name] }

// Sender returns the machine of that name which has sent something, a hidden one, too; nil if there is none.
func (d *Datacenter) Sender(name string) *Machine {
	if m := d.hidden[name]; m != nil {
		return m
	}
	return d.byName[name]
}

// Machines returns all machines in the order in which they were added.
func (d *Datacenter) Machines() []*Machine { return d.machines }

// Machine is a computer: power, a disk, a clock, a network address, and processes while it is up.
type Machine struct {
	Name, Zone string

	spec         MachineSpec
	dc           *Datacenter
	index        int
	ip           string
	up           bool
	booted       bool
	stopping     bool
	frozen       bool
	isolated     bool
	boots        int
	scope        *sim.Scope
	disk         *Disk
	clock        *Clock
	onBoot       []func()
	onShutdown   func(done func())
	processes    []*Process
	hidden       []*Process          // see Visit
	outputs      map[string][]Output // by names of processes
	lastWords    map[string][]Output
	listeners    map[int]*Listener
	sockets      []*Sockets // of containers
	behind       Subnet
	translate    func(host string, port int) (to string, verdict Verdict)
	translateUDP func(host string, port int, flow string) (to string, verdict Verdict)
	arriving     func(port int) (to string, verdict Verdict)
	unresolved   map[string]sim.Time // addresses behind it that nobody has: when it gives up asking
	pids         int
	bootTime     sim.Time
	unheard      []*Conn       // ends that have sent something here in vain
	frozenAt     sim.Time      // last
	stood        time.Duration // frozen in this boot, before that

	// For the trace.
	off, frost, cutOff loss
	startedBy          sim.EventID
	ends               map[string]*loss    // of programs, by name
	closed             map[int]sim.EventID // ports, in this boot
}

// Up reports whether the machine is switched on.
func (m *Machine) Up() bool { return m.up }

// Booted reports whether the machine is up and its init runs: before that there is nobody to log in with.
func (m *Machine) Booted() bool { return m.up && m.booted }

// Scope is the lifetime of the present boot; it is dead while the machine is off.
func (m *Machine) Scope() *sim.Scope { return m.scope }

// Datacenter returns where the machine stands.
func (m *Machine) Datacenter() *Datacenter { return m.dc }

// IP returns the machine's address.
func (m *Machine) IP() string { return m.ip }

// Disk returns the machine's disk, which outlives its boots.
func (m *Machine) Disk() *Disk { return m.disk }

// Clock returns the machine's wall clock.
func (m *Machine) Clock() *Clock { return m.clock }

// Boots returns how often the machine was switched on.
func (m *Machine) Boots() int { return m.boots }

// KernelVersion is the release of Linux on every machine, that of Ubuntu 24.04.3.
const KernelVersion = "6.8.0-90-generic"

// BootTime returns when the present boot began.
func (m *Machine) BootTime() sim.Time { return m.bootTime }

// BootID returns the identity of the present boot, in the form of /proc/sys/kernel/random/boot_id.
func (m *Machine) BootID() string {
	return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x", m.dc.kernel.Seed()&0xffffffff, m.index, m.boots, m.index,
		uint64(m.boots)<<24|uint64(m.index))
}

// touch counts a change of what an observer can see.
func (m *Machine) touch() {
	m.dc.Stir()
	m.dc.changes++
	m.dc.onChange()
}

// OnBoot adds to what the machine's init does at every boot, once the boot time has passed.
func (m *Machine) OnBoot(fn func()) { m.onBoot = append(m.onBoot, fn) }

// OnShutdown sets what a clean shutdown does before the power goes off; it calls done when that is finished.
func (m *Machine) OnShutdown(fn func(done func())) { m.onShutdown = fn }

// PowerOn switches the machine on; init starts after the boot time. Switching on a machine that is up does nothing.
func (m *Machine) PowerOn() {
	if m.up {
		return
	}
	m.up, m.booted, m.stopping, m.frozen = true, false, false, false
	m.boots++
	m.off.end(m.dc.kernel)
	m.frost.end(m.dc.kernel)
	m.answersAgain()
	m.startedBy, m.closed = m.dc.kernel.Cause(), nil
	m.dc.switched++
	m.touch()
	m.bootTime, m.stood = m.dc.kernel.Now(), 0
	m.listeners, m.unresolved = map[int]*Listener{}, nil
	m.scope = m.dc.kernel.Root().Child(m.Name).Label(m.Name, "")
	boot := m.dc.kernel.Rand("boot/"+m.Name).Between(m.spec.BootMin, m.spec.BootMax)
	m.scope.After(boot, "Booted", func() {
		m.booted = true
		for _, fn := range m.onBoot {
			fn()
		}
	})
}

// PowerOff takes the power away: memory is gone, with what was not yet written to the disk, and nobody is told.
func (m *Machine) PowerOff() {
	if !m.up {
		return
	}
	m.dc.net.disturb()
	if m.up = false; m.frozen {
		m.dc.net.frozen--
	}
	m.off.begin(m.dc.kernel)
	m.dc.switched++
	m.touch()
	processes := append(m.processes, m.hidden...)
	m.processes, m.hidden = nil, nil
	m.scope.Kill("power lost")
	for _, p := range processes {
		p.ended(ExitStatus{Code: -1, Why: "power lost"})
	}
	for _, s := range m.sockets {
		s.abandon()
	}
	m.disk.crash()
	m.listeners = nil
	for _, a := range m.dc.addresses {
		if a.heldBy(m) {
			a.leave(m)
		}
	}
}

// Shutdown stops the machine as an administrator does: init ends its services, disks are synced, then the power goes
// off and done is called. done may be nil.
func (m *Machine) Shutdown(done func()) {
	if !m.up || m.stopping {
		return
	}
	m.stopping = true
	off := func() {
		m.disk.SyncAll()
		for _, p := range append([]*Process(nil), m.processes...) {
			p.Exit(137, "machine shut down")
		}
		m.PowerOff()
		if done != nil {
			done()
		}
	}
	if m.onShutdown == nil {
		off()
		return
	}
	m.onShutdown(off)
}

// Stopping reports whether a clean shutdown is under way.
func (m *Machine) Stopping() bool { return m.stopping }

// Freeze stops the whole machine as a paused virtual machine: it answers nothing and nothing on it runs.
func (m *Machine) Freeze() {
	if m.up && !m.frozen {
		m.dc.net.disturb()
		m.frozen, m.frozenAt = true, m.dc.kernel.Now()
		m.dc.net.frozen++
		for _, s := range m.owners() {
			for _, c := range s.ends {
				c.deaf()
			}
		}
		m.frost.begin(m.dc.kernel)
		m.touch()
		m.scope.Freeze()
	}
}

// Thaw ends Freeze.
func (m *Machine) Thaw() {
	if m.up && m.frozen {
		m.dc.net.disturb()
		m.frozen = false
		m.dc.net.frozen--
		m.answersAgain()
		m.stood += m.dc.kernel.Now().Sub(m.frozenAt)
		m.frost.end(m.dc.kernel)
		m.touch()
		m.scope.Thaw()
	}
}

// Frozen reports whether the machine is frozen.
func (m *Machine) Frozen() bool { return m.up && m.frozen }

// answers reports whether the machine's network stack works.
func (m *Machine) answers() bool { return m.up && !m.frozen }

// Clock is a machine's wall clock.
type Clock struct {
	kernel *sim.Kernel
	dc     *Datacenter
	skew   time.Duration
	setBy  sim.EventID
}

// Now returns what the clock shows.
func (c *Clock) Now() time.Time { return c.kernel.Wall(c.kernel.Now()).Add(c.skew) }

// Skew makes the clock jump by d.
func (c *Clock) Skew(d time.Duration) {
	if d != 0 {
		c.dc.Stir() // members of etcd compare their clocks
		c.skew, c.setBy = c.skew+d, c.kernel.Cause()
	}
}

// SetBy returns the event that made the clock jump last, 0 if it never has.
func (c *Clock) SetBy() sim.EventID { return c.setBy }

// SkewNow returns by how much the clock is wrong.
func (c *Clock) SkewNow() time.Duration { return c.skew }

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
		if c < '0' || c > '9' || port > 65535 {
			return "", 0, fmt.Errorf("address %s: invalid port", addr)
		}
		port = port*10 + int(c-'0')
	}
	return strings.Trim(addr[:i], "[]"), port, nil
}
