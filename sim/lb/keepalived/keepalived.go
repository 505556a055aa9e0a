package keepalived

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// group is where advertisements go (RFC 3768, 5.2.2).
const group = "224.0.0.18"

const (
	// startTime is from the start of the program to that of its instance. Measured: 0.09 to 0.15 s.
	startTime = 100 * time.Millisecond
	// announceAgain is when a new master tells all machines once more that it has the address: garp_master_delay 5 s.
	announceAgain = 5 * time.Second
	// late is by how much an advertisement may be late before observers are told what follows. chosen.
	late = 100 * time.Millisecond
)

// advert is an advertisement. Priority 0: its sender ends, and gives the address up.
type advert struct {
	router, priority int
	cause            sim.EventID // for the trace: the failed script that has lowered the priority
}

// instance is a running keepalived.
type instance struct {
	config  *Config
	process *hardware.Process
	address string // without the length of its network
	master  bool
	took    sim.Time          // when it last became master
	timer   sim.Timer         // of the next advertisement or, for a backup, of the end of its patience
	heard   sim.Time          // the last advertisement that counted
	from    *hardware.Machine // it came from there; nil: there was none
	lower   sim.Time          // the last one of a lower priority
	lowerBy sim.EventID       // why its priority is lower than it was configured; 0: it is not
	leaves  bool              // the last sender gave the address up

	shell    Shell
	scripts  []*tracked
	priority int  // with the weights of the scripts
	fault    bool // a script without a weight fails, or has not run yet
}

// Main runs keepalived. Exit status 1: there is no instance in its configuration.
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

// shared returns the address of the configuration without the length of its network. Errors: it is none, or a machine's
// own.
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

// start begins as a backup, whatever the configuration says, and without an address that was left over.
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

// skew is by how much longer a lower priority waits (RFC 3768, 6.1).
func (i *instance) skew() time.Duration { return time.Duration(256-i.priority) * time.Second / 256 }

// patience is how long the instance waits for an advertisement before it takes the address.
func (i *instance) patience() time.Duration { return 3*i.config.AdvertInt + i.skew() }

// wait sets the one timer.
func (i *instance) wait(d time.Duration, then func()) {
	i.timer.Stop()
	i.timer = i.process.Scope().After(d, "VRRP", then)
}

// advert returns what the instance says of itself.
func (i *instance) advert() advert {
	a := advert{router: i.config.RouterID, priority: i.priority}
	for _, t := range i.scripts {
		if !t.good {
			a.cause = t.failed
		}
	}
	return a
}

// advertise says every advert_int that the address is taken.
func (i *instance) advertise() {
	i.process.Multicast(group, i.advert())
	i.wait(i.config.AdvertInt, i.advertise)
}

// takeOver makes the instance master: its machine has the address now.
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

// hear is what an instance makes of an advertisement of another one (RFC 3768, 6.4.2 and 6.4.3).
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

// hearMaster has a backup wait that long for the next advertisement.
func (i *instance) hearMaster(from *hardware.Machine, patience time.Duration) {
	i.from = from
	i.heard = i.process.Scope().Now()
	i.leaves = false
	i.wait(patience, i.takeOver)
}

// hearAsMaster settles which of two masters keeps the address.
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

// higher compares the addresses of two machines, which decide between equal priorities.
func higher(a, b *hardware.Machine) bool {
	first, _ := netip.ParseAddr(a.IP()) // cannot fail: addresses of machines
	second, _ := netip.ParseAddr(b.IP())
	return first.Compare(second) > 0
}

// stop is SIGTERM.
func (i *instance) stop() {
	i.process.Log(said("Stopping"))
	i.resign()
	i.process.Exit(0, "stopped")
}

// resign has a master give the address up, and tell the others.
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

// line is a line of the log about the instance; it is worded when somebody reads it.
type line struct {
	instance, format string
	args             []any
}

func (l *line) String() string { return "(" + l.instance + ") " + fmt.Sprintf(l.format, l.args...) }

// said is a line of the log that stands for itself.
type said string

func (s said) String() string { return string(s) }
