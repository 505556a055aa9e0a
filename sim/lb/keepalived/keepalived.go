package keepalived

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// vrrpGroup is the multicast group for VRRP advertisements (RFC 3768, 5.2.2).
const group = "224.0.0.18"

const (
	// startupDelay is the time from process start until the VRRP instance starts. Measured: 0.09 to 0.15 s.
	startTime = 100 * time.Millisecond
	// garpMasterDelay is how long a new master waits before repeating its gratuitous ARP (garp_master_delay, 5 s).
	announceAgain = 5 * time.Second
	// advertTolerance is how late an advertisement may be and still count as timely when trace events are classified. The
	// value is a heuristic.
	late = 100 * time.Millisecond
)

// advert is a VRRP advertisement. Priority 0 means that the sender is stopping and releasing the VIP.
type advert struct {
	router, priority int
	cause            sim.EventID // for the trace: the script failure that lowered the sender's priority
}

// instance is a running keepalived.
type instance struct {
	config  *Config
	process *hardware.Process
	address string // the VIP without its prefix length
	master  bool
	took    sim.Time          // when the instance most recently became master
	timer   sim.Timer         // for a master, the next advertisement; for a backup, the master-down timeout
	heard   sim.Time          // when the last advertisement that reset the timer arrived
	from    *hardware.Machine // the sender of the most recent advertisement; nil if there was none
	lower   sim.Time          // when the last lower-priority advertisement arrived
	lowerBy sim.EventID       // the trace event that lowered that sender's priority; 0 if it is as configured
	leaves  bool              // the last sender released the VIP

	shell    Shell
	scripts  []*tracked
	priority int  // effective priority, including script weights
	fault    bool // a script without a weight is failing or has not run yet
}

// Main runs keepalived. It exits with status 1 if the configuration is missing or has no valid instance.
func Main(p *hardware.Process, shell Shell) {
	text, err := p.Machine().Disk().ReadFile(ConfigPath)
	if err != nil {
		p.Exit(1, fmt.Sprintf("Unable to find configuration file %s", ConfigPath))
		return
	}
	p.Log(said("Starting Keepalived v2.2.7 (01/16,2022)"))
	config, complaints, err := Parse(string(text))
	for _, complaint := range complaints {
		p.Log(said(complaint))
	}
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	i := &instance{config: config, process: p, shell: shell, priority: config.Priority}
	if i.address, err = shared(p.Machine(), config.Address); err != nil {
		p.Exit(1, fmt.Sprintf("(%s) %v", config.Name, err))
		return
	}
	p.OnTerm(i.stop)
	p.Scope().After(startTime, "start", i.start)
}

// registerVIP registers the configured VIP as a floating IP and returns it without its prefix length. It returns an
// error if the address is invalid or belongs to a machine.
func shared(m *hardware.Machine, text string) (string, error) {
	address, _, _ := strings.Cut(text, "/")
	if _, err := netip.ParseAddr(address); err != nil {
		return "", fmt.Errorf("'%s' is not a valid IP address", text)
	}
	dc := m.Datacenter()
	if owner := dc.Machine(address); owner != nil {
		return "", fmt.Errorf("%s is the address of %s", address, owner.Name)
	}
	dc.AddAddress(address, address)
	return address, nil
}

// start starts the instance as a backup, regardless of the configured state, and removes any leftover VIP.
func (i *instance) start() {
	i.process.Machine().DropAddress(i.address)
	i.process.Join(group, i.hear)
	for _, s := range i.config.Scripts {
		t := &tracked{Script: s, instance: i}
		i.scripts = append(i.scripts, t)
		t.run()
	}
	_, i.fault = i.weigh()
	if !i.fault {
		i.log("Entering BACKUP STATE (init)")
		i.hearMaster(nil, i.patience())
	}
}

// skew returns the VRRP skew time, which makes lower-priority instances wait longer (RFC 3768, 6.1).
func (i *instance) skew() time.Duration { return time.Duration(256-i.priority) * time.Second / 256 }

// masterDownInterval returns how long a backup waits for an advertisement before it takes the VIP.
func (i *instance) patience() time.Duration { return 3*i.config.AdvertInt + i.skew() }

// resetTimer replaces the instance's timer with one that calls then after d.
func (i *instance) wait(d time.Duration, then func()) {
	i.timer.Stop()
	i.timer = i.process.Scope().After(d, "VRRP", then)
}

// advert returns the instance's current advertisement.
func (i *instance) advert() advert {
	a := advert{router: i.config.RouterID, priority: i.priority}
	for _, t := range i.scripts {
		if !t.good {
			a.cause = t.failed
		}
	}
	return a
}

// advertise sends an advertisement now and every advert_int thereafter.
func (i *instance) advertise() {
	i.process.Multicast(group, i.advert())
	i.wait(i.config.AdvertInt, i.advertise)
}

// takeOver makes the instance the master and assigns the VIP to its machine.
func (i *instance) takeOver() {
	if i.process.Kernel().Broken("address takeover") {
		return
	}
	i.master, i.took = true, i.process.Scope().Now()
	i.log("Entering MASTER STATE")
	i.tell()
	i.process.Machine().TakeAddress(i.address)
	i.process.Scope().After(announceAgain, "garp_master_delay", func() {
		if i.master {
			i.process.Machine().TakeAddress(i.address)
		}
	})
	i.advertise()
}

// onAdvert handles an advertisement from another instance (RFC 3768, 6.4.2 and 6.4.3).
func (i *instance) hear(from *hardware.Machine, datagram any) {
	a, ok := datagram.(advert)
	if !ok || a.router != i.config.RouterID || i.fault {
		return
	}
	if i.master {
		i.hearAsMaster(from, a)
		return
	}
	own := i.priority
	switch {
	case a.priority == 0:
		i.log("Backup received priority 0 advertisement")
		i.hearMaster(from, i.skew())
		i.leaves = true
	case a.priority >= own || i.config.NoPreempt:
		i.hearMaster(from, i.patience())
	default:
		i.from = from
		i.lower = i.process.Scope().Now()
		i.lowerBy = a.cause
		i.log("received lower priority (%d) advert from %s - discarding", a.priority, from.IP())
	}
}

// awaitMaster makes a backup take over unless the next advertisement arrives within timeout.
func (i *instance) hearMaster(from *hardware.Machine, patience time.Duration) {
	i.from = from
	i.heard = i.process.Scope().Now()
	i.leaves = false
	i.wait(patience, i.takeOver)
}

// onAdvertAsMaster decides which of two masters keeps the VIP.
func (i *instance) hearAsMaster(from *hardware.Machine, a advert) {
	own := i.priority
	switch {
	case a.priority == 0:
		i.advertise()
	case a.priority > own || a.priority == own && higher(from, i.process.Machine()):
		i.log("Master received advert from %s with higher priority %d, ours %d", from.IP(), a.priority, own)
		if i.config.Answers {
			i.process.Multicast(group, i.advert())
		}
		i.log("Entering BACKUP STATE")
		i.master = false
		i.tellLeft(from)
		i.process.Machine().DropAddress(i.address)
		i.hearMaster(from, i.patience())
	default:
		i.log("Received advert from %s with lower priority %d, ours %d, forcing new election", from.IP(), a.priority, own)
		i.advertise()
		i.process.Machine().TakeAddress(i.address)
	}
}

// hasHigherIP reports whether a's IP address is higher than b's, which breaks ties between equal priorities.
func higher(a, b *hardware.Machine) bool {
	first, _ := netip.ParseAddr(a.IP()) // cannot fail: machine addresses are valid
	second, _ := netip.ParseAddr(b.IP())
	return first.Compare(second) > 0
}

// stop handles SIGTERM.
func (i *instance) stop() {
	i.process.Log(said("Stopping"))
	i.resign()
	i.process.Exit(0, "stopped")
}

// resign makes a master release the VIP and notify the other instances.
func (i *instance) resign() {
	if i.master {
		i.master = false
		i.log("sent 0 priority")
		i.process.Multicast(group, advert{router: i.config.RouterID})
		i.log("removing VIPs.")
		i.process.Machine().DropAddress(i.address)
	}
}

func (i *instance) log(format string, args ...any) {
	i.process.Log(&line{i.config.Name, format, args})
}

// instanceLogLine is a log line prefixed with the instance name. It is formatted only when read.
type line struct {
	instance, format string
	args             []any
}

func (l *line) String() string { return "(" + l.instance + ") " + fmt.Sprintf(l.format, l.args...) }

// literalLine is a log line that is already formatted.
type said string

func (s said) String() string { return string(s) }
