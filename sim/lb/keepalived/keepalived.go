package keepalived

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// vrrpMulticastGroup is the multicast group for VRRP advertisements (RFC 3768, 5.2.2).
const vrrpMulticastGroup = "224.0.0.18"

const (
	// startupDelay is the time from process start until the VRRP instance starts. Measured: 0.09 to 0.15 s.
	startupDelay = 100 * time.Millisecond
	// garpMasterDelay is how long a new master waits before repeating its gratuitous ARP (garp_master_delay, 5 s).
	garpMasterDelay = 5 * time.Second
	// lateAdvertTolerance is how late an advertisement may be and still count as timely when trace events are classified. The
	// value is a heuristic.
	lateAdvertTolerance = 100 * time.Millisecond
)

// vrrpAdvert is a VRRP advertisement. Priority 0 means that the sender is stopping and releasing the VIP.
type vrrpAdvert struct {
	virtualRouterID, priority int
	virtualIP, password       string
	interval                  time.Duration
	lowPriorityCause          sim.EventID // for the trace: the script failure that lowered the sender's priority
}

// vrrpInstance is a running keepalived.
type vrrpInstance struct {
	config                *Config
	process               *hardware.Process
	virtualIP             string // the VIP without its prefix length
	started               bool   // startupDelay has passed
	isMaster              bool
	becameMasterAt        sim.Time          // when the instance most recently became master
	timer                 sim.Timer         // for a master, the next advertisement; for a backup, the master-down timeout
	lastAdvertAt          sim.Time          // when the last advertisement that reset the timer arrived
	lastAdvertSender      *hardware.Machine // the sender of the most recent advertisement; nil if there was none
	lowerPriorityAdvertAt sim.Time          // when the last lower-priority advertisement arrived
	// The trace event that lowered the priority in the last lower-priority advertisement; 0 if that priority is the configured one.
	peerLowPriorityCause sim.EventID
	masterResigned       bool // the sender of the most recent advertisement released the VIP

	shell        Shell
	scripts      []*trackedScript
	priority     int  // effective priority, including script weights
	online       bool // the interface is up and has an address of its own
	inFaultState bool // the interface is not online, or a script without a weight is failing or has not run yet
}

// Main runs keepalived. It exits with status 1 if the arguments are invalid, or if the configuration is missing or has no
// valid instance.
func Main(p *hardware.Process, argv []string, shell Shell) {
	fail := func(why string) {
		p.Log(preformattedLogLine(why))
		p.Exit(1, why)
	}
	path, err := parseArguments(argv, p.ReportUnmodeled)
	if err != nil {
		fail(err.Error())
		return
	}
	text, err := p.Machine().Disk().ReadFile(path)
	if err != nil {
		fail("Unable to find configuration file " + path)
		return
	}
	p.Log(preformattedLogLine("Starting Keepalived v2.2.7 (01/16,2022)"))
	i := &vrrpInstance{process: p, shell: shell}
	if i.config, i.virtualIP, err = loadConfig(p, string(text)); err != nil {
		fail(err.Error())
		return
	}
	p.OnSIGTERM(i.stop)
	p.OnSIGHUP(func() {
		if err := i.reload(path); err != nil {
			fail(err.Error())
		}
	})
	p.Scope().After(startupDelay, "start", i.start)
}

// loadConfig parses the configuration, logs the warnings, and registers the VIP, which it returns without its prefix length.
func loadConfig(p *hardware.Process, text string) (config *Config, virtualIP string, err error) {
	config, warnings, err := Parse(text, p.ReportUnmodeled)
	for _, warning := range warnings {
		p.Log(preformattedLogLine(warning))
	}
	if err != nil {
		return nil, "", err
	}
	if virtualIP, err = registerVIP(p.Machine(), config.VirtualIP); err != nil {
		return nil, "", fmt.Errorf("(%s) %w", config.Name, err)
	}
	return config, virtualIP, nil
}

// reload handles SIGHUP. A master stays master unless its virtual_router_id changes (vrrp.c, clear_diff_vrrp). After an
// error keepalived exits, and leaves the VIP behind if the instance is still in the file.
func (i *vrrpInstance) reload(path string) error {
	m := i.process.Machine()
	i.process.Log(preformattedLogLine("Reloading ..."))
	text, _ := m.Disk().ReadFile(path) // a missing file counts as empty
	config, virtualIP, err := loadConfig(i.process, string(text))
	if errors.Is(err, errNoInstance) || err == nil && config.RouterID != i.config.RouterID {
		i.resign()
	}
	if err != nil {
		return err
	}
	if i.isMaster && virtualIP != i.virtualIP {
		m.DropFloatingIP(i.virtualIP)
		m.TakeFloatingIP(virtualIP)
	}
	i.config, i.virtualIP = config, virtualIP
	if i.started {
		i.trackScripts()
		i.updatePriorityAndState()
		if i.isMaster {
			i.advertise()
		} else if !i.inFaultState {
			i.awaitMaster(i.lastAdvertSender, i.masterDownInterval())
		}
	}
	i.process.Log(preformattedLogLine("Reload complete"))
	return nil
}

// registerVIP registers the configured VIP as a floating IP and returns it without its prefix length. It returns an
// error if the address is invalid or belongs to a machine.
func registerVIP(m *hardware.Machine, text string) (string, error) {
	address, _, _ := strings.Cut(text, "/")
	if _, err := netip.ParseAddr(address); err != nil {
		return "", fmt.Errorf("'%s' is not a valid IP address", text)
	}
	dc := m.Datacenter()
	if owner := dc.Machine(address); owner != nil {
		return "", fmt.Errorf("%s is the address of %s", address, owner.Name)
	}
	dc.AddFloatingIP(address, address)
	return address, nil
}

// start starts the instance as a backup, regardless of the configured state, and removes any leftover VIP.
func (i *vrrpInstance) start() {
	i.process.Machine().DropFloatingIP(i.virtualIP)
	i.process.JoinMulticastGroup(vrrpMulticastGroup, i.onAdvert)
	i.online = i.process.WatchInterface(i.onInterfaceChange)
	i.trackScripts()
	i.started = true
	i.priority, i.inFaultState = i.effectivePriority()
	if !i.inFaultState {
		i.log("Entering BACKUP STATE (init)")
		i.awaitMaster(nil, i.masterDownInterval())
	}
}

// onInterfaceChange follows the state of the link, and notices when somebody deletes the VIP (keepalived_netlink.c).
func (i *vrrpInstance) onInterfaceChange(online bool) {
	if online != i.online {
		i.online = online
		i.logInterfaceChange()
		i.updatePriorityAndState()
	}
	if i.isMaster && !i.process.Machine().HasFloatingIP(i.virtualIP) {
		i.log("Entering BACKUP STATE")
		i.resign()
		// As measured, a master that resigns waits only the skew time, like the backups that receive its priority 0 advertisement.
		i.awaitMaster(nil, i.skewTime())
	}
}

func (i *vrrpInstance) logInterfaceChange() {
	switch m := i.process.Machine(); {
	case len(m.Addresses()) == 0:
		i.process.Log(preformattedLogLine("Deassigned address " + m.IP() + " from interface eth0"))
	case i.online:
		i.process.Log(preformattedLogLine("Netlink reports eth0 up"))
	default:
		i.process.Log(preformattedLogLine("Netlink reports eth0 down"))
	}
}

// skewTime returns the VRRP skew time, which makes lower-priority instances wait longer (RFC 3768, 6.1).
func (i *vrrpInstance) skewTime() time.Duration {
	return time.Duration(256-i.priority) * time.Second / 256
}

// masterDownInterval returns how long a backup waits for an advertisement before it takes the VIP.
func (i *vrrpInstance) masterDownInterval() time.Duration {
	return 3*i.config.AdvertInterval + i.skewTime()
}

// resetTimer replaces the instance's timer with one that calls onExpiry after d.
func (i *vrrpInstance) resetTimer(d time.Duration, onExpiry func()) {
	i.timer.Stop()
	i.timer = i.process.Scope().After(d, "VRRP", onExpiry)
}

// currentAdvert returns the instance's current advertisement.
func (i *vrrpInstance) currentAdvert() vrrpAdvert {
	a := vrrpAdvert{virtualRouterID: i.config.RouterID, priority: i.priority, virtualIP: i.virtualIP, password: i.config.Password,
		interval: i.config.AdvertInterval}
	for _, t := range i.scripts {
		if !t.passing {
			a.lowPriorityCause = t.lastTransitionEvent
		}
	}
	return a
}

// advertise sends an advertisement now and every advert_int thereafter.
func (i *vrrpInstance) advertise() {
	i.process.Multicast(vrrpMulticastGroup, i.currentAdvert())
	i.resetTimer(i.config.AdvertInterval, i.advertise)
}

// becomeMaster makes the instance the master and assigns the VIP to its machine.
func (i *vrrpInstance) becomeMaster() {
	if i.process.Kernel().Broken("address takeover") {
		return
	}
	i.isMaster, i.becameMasterAt = true, i.process.Scope().Now()
	i.log("Entering MASTER STATE")
	i.emitBecameMaster()
	i.process.Machine().TakeFloatingIP(i.virtualIP)
	i.process.Scope().After(garpMasterDelay, "garp_master_delay", func() {
		if i.isMaster {
			i.process.Machine().TakeFloatingIP(i.virtualIP)
		}
	})
	i.advertise()
}

// onAdvert handles an advertisement from another instance (RFC 3768, 6.4.2 and 6.4.3).
func (i *vrrpInstance) onAdvert(from *hardware.Machine, datagram any) {
	a, ok := datagram.(vrrpAdvert)
	if !ok || a.virtualRouterID != i.config.RouterID || i.inFaultState || !i.accepts(a) {
		return
	}
	if i.isMaster {
		i.onAdvertAsMaster(from, a)
		return
	}
	own := i.priority
	switch {
	case a.priority == 0:
		i.log("Backup received priority 0 advertisement")
		i.awaitMaster(from, i.skewTime())
		i.masterResigned = true
	case a.priority >= own || i.config.NoPreempt:
		i.awaitMaster(from, i.masterDownInterval())
	default:
		i.lastAdvertSender = from
		i.lowerPriorityAdvertAt = i.process.Scope().Now()
		i.peerLowPriorityCause = a.lowPriorityCause
		i.log("received lower priority (%d) advert from %s - discarding", a.priority, from.IP())
	}
}

// accepts reports whether an advertisement agrees with the instance's configuration, and logs why if it does not. Since
// such an advertisement is ignored, both instances become master (vrrp_check_packet; keepalived 1.x stayed backup).
func (i *vrrpInstance) accepts(a vrrpAdvert) bool {
	switch c := i.config; {
	case (a.password == "") != (c.Password == ""):
		authType := min(len(a.password), 1)
		i.log("Invalid auth type: %d", authType)
	case a.password != c.Password:
		i.log("received an invalid passwd!")
	case a.interval != c.AdvertInterval:
		i.log("advertisement interval mismatch mine=%d sec rcv'd=%d sec", c.AdvertInterval/time.Second, a.interval/time.Second)
	case a.virtualIP != i.virtualIP:
		i.log("ip address associated with VRID %d not present in MASTER advert: %s", c.RouterID, i.virtualIP)
	default:
		return true
	}
	return false
}

// awaitMaster makes a backup take over unless the next advertisement arrives within timeout.
func (i *vrrpInstance) awaitMaster(from *hardware.Machine, timeout time.Duration) {
	i.lastAdvertSender = from
	i.lastAdvertAt = i.process.Scope().Now()
	i.masterResigned = false
	i.resetTimer(timeout, i.becomeMaster)
}

// onAdvertAsMaster decides which of two masters keeps the VIP.
func (i *vrrpInstance) onAdvertAsMaster(from *hardware.Machine, a vrrpAdvert) {
	own := i.priority
	switch {
	case a.priority == 0:
		i.advertise()
	case a.priority > own || a.priority == own && hasHigherIP(from, i.process.Machine()):
		i.log("Master received advert from %s with higher priority %d, ours %d", from.IP(), a.priority, own)
		if i.config.HigherPrioSendAdvert {
			i.process.Multicast(vrrpMulticastGroup, i.currentAdvert())
		}
		i.log("Entering BACKUP STATE")
		i.isMaster = false
		i.emitBecameBackup(from)
		i.process.Machine().DropFloatingIP(i.virtualIP)
		i.awaitMaster(from, i.masterDownInterval())
	default:
		i.log("Received advert from %s with lower priority %d, ours %d, forcing new election", from.IP(), a.priority, own)
		i.advertise()
		i.process.Machine().TakeFloatingIP(i.virtualIP)
	}
}

// hasHigherIP reports whether a's IP address is higher than b's, which breaks ties between equal priorities.
func hasHigherIP(a, b *hardware.Machine) bool {
	first, _ := netip.ParseAddr(a.IP()) // cannot fail: machine addresses are valid
	second, _ := netip.ParseAddr(b.IP())
	return first.Compare(second) > 0
}

// stop handles SIGTERM.
func (i *vrrpInstance) stop() {
	i.process.Log(preformattedLogLine("Stopping"))
	i.resign()
	i.process.Exit(0, "stopped")
}

// resign makes a master release the VIP and notify the other instances.
func (i *vrrpInstance) resign() {
	if i.isMaster {
		i.isMaster = false
		i.log("sent 0 priority")
		last := i.currentAdvert()
		last.priority, last.lowPriorityCause = 0, 0
		i.process.Multicast(vrrpMulticastGroup, last)
		i.log("removing VIPs.")
		i.process.Machine().DropFloatingIP(i.virtualIP)
	}
}

func (i *vrrpInstance) log(format string, args ...any) {
	i.process.Log(&instanceLogLine{i.config.Name, format, args})
}

// instanceLogLine is a log line prefixed with the instance name. It is formatted only when read.
type instanceLogLine struct {
	instance, format string
	args             []any
}

func (l *instanceLogLine) String() string {
	return "(" + l.instance + ") " + fmt.Sprintf(l.format, l.args...)
}

// preformattedLogLine is a log line that is already formatted.
type preformattedLogLine string

func (l preformattedLogLine) String() string { return string(l) }
