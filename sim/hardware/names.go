package hardware

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ksim/sim"
)

// Models a name with several addresses, and how Go dials it (net/dial.go dialSerial and partialDeadline, go1.26). All
// machines ask one caching name server, which shuffles the addresses of each answer. Leaves out: the time that a
// question takes, caches on the machines, clients that try only the first address.

// Record is the A records of a name.
type Record struct {
	Addresses []string
	TTL       time.Duration
}

// dnsName is a name that has, or had, a Record.
type dnsName struct {
	Record
	cached  []string
	expires sim.Time
}

// SetRecord changes the addresses of a name. Clients get the old ones until the cached answer expires.
func (d *Datacenter) SetRecord(name string, r Record) {
	if d.names == nil {
		d.names = map[string]*dnsName{}
	}
	if d.names[name] == nil {
		d.names[name] = &dnsName{}
	}
	d.names[name].Record = r
}

// Record returns what SetRecord has last set for a name, and whether it ever has.
func (d *Datacenter) Record(name string) (r Record, known bool) {
	if n := d.names[name]; n != nil {
		return n.Record, true
	}
	return Record{}, false
}

// Resolve returns the name server's answer for a name: the addresses, and how long they stay in its cache. There are
// none for a name without a Record.
func (d *Datacenter) Resolve(name string) Record {
	n, now := d.names[name], d.kernel.Now()
	if n == nil {
		return Record{}
	}
	if now >= n.expires {
		n.cached, n.expires = n.Addresses, now.Add(n.TTL)
	}
	list := slices.Clone(n.cached)
	d.kernel.Rand("name server").Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return Record{list, n.expires.Sub(now)}
}

// resolved returns the addresses to try, with their port, if addr names a Record.
func (m *Machine) resolved(addr string) []string {
	if m.dc.names == nil {
		return nil
	}
	host, port, _ := SplitAddress(addr) // the dial reports a bad address
	list := m.dc.Resolve(m.Lookup(host)).Addresses
	for i := range list {
		list[i] += ":" + strconv.Itoa(port)
	}
	return list
}

// leastShare is the least time that Go gives one of several addresses (net/dial.go, saneMinimum).
const leastShare = 2 * time.Second

// serial tries one address after the other, each for its share of the time that is left. If all fail, the error is that
// of the first.
func (d *dialing) serial(addresses []string, left time.Duration, routed func(*Machine), first error) {
	share, began := left, d.process.Kernel().Now()
	if left >= 0 {
		share = min(max(left/time.Duration(len(addresses)), leastShare), left)
	}
	d.attempt = d.process.dial(addresses[0], share, routed, func(c *Conn, err error) {
		if left > 0 {
			left = max(left-d.process.Kernel().Now().Sub(began), 0)
		}
		switch {
		case err == nil:
			d.finish(c, nil)
		case len(addresses) == 1 || left == 0:
			d.finish(nil, cmp.Or(first, err))
		default:
			d.serial(addresses[1:], left, routed, cmp.Or(first, err))
		}
	})
}

// Steering chooses the machine for a new connection. If it returns none, the packets are dropped because of that event.
type Steering func(from *Machine, port int) (to *Machine, dropped sim.EventID)

// Steer makes an address that belongs to the network itself, as that of a cloud's load balancer does. The packets of a
// connection go straight to the machine that was chosen for it.
func (d *Datacenter) Steer(ip string, choose Steering) {
	if d.steered == nil {
		d.steered = map[string]Steering{}
	}
	d.steered[ip] = choose
}

// ResetSteered resets the connections to an address and port of Steer that lead to a machine.
func (d *Datacenter) ResetSteered(ip string, port int, to *Machine) {
	for _, m := range d.machines {
		for _, s := range m.owners() {
			s.resetTo(to, fmt.Sprintf("%s:%d", ip, port))
		}
	}
}

// ResetTo resets the process's connections to a machine.
func (p *Process) ResetTo(m *Machine) { p.sockets.resetTo(m, "") }
