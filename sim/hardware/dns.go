package hardware

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ksim/sim"
)

// Models a DNS name with several addresses, and how Go dials it (net/dial.go dialSerial and partialDeadline, go1.26).
// All machines use one caching name server, which shuffles the addresses in each response. Leaves out: query latency,
// per-machine caches, and clients that try only the first address.

// DNSRecord holds the A records of a DNS name.
type DNSRecord struct {
	Addresses []string
	TTL       time.Duration
}

// dnsName is a name's current DNSRecord together with the name server's cached response.
type dnsName struct {
	DNSRecord
	cachedAddresses []string
	expires         sim.Time
}

// SetDNSRecord sets the addresses of a DNS name. Clients get the old addresses until the cached response expires.
func (d *Datacenter) SetDNSRecord(name string, r DNSRecord) {
	if d.dnsNames == nil {
		d.dnsNames = map[string]*dnsName{}
	}
	if d.dnsNames[name] == nil {
		d.dnsNames[name] = &dnsName{}
	}
	d.dnsNames[name].DNSRecord = r
}

// DNSRecord returns the record most recently set for a name with SetDNSRecord, and whether there is one.
func (d *Datacenter) DNSRecord(name string) (r DNSRecord, known bool) {
	if n := d.dnsNames[name]; n != nil {
		return n.DNSRecord, true
	}
	return DNSRecord{}, false
}

// ResolveDNS returns the name server's response for a name: the addresses and their remaining TTL. The result is empty for
// a name without a record.
func (d *Datacenter) ResolveDNS(name string) DNSRecord {
	n, now := d.dnsNames[name], d.kernel.Now()
	if n == nil {
		return DNSRecord{}
	}
	if now >= n.expires {
		n.cachedAddresses, n.expires = n.Addresses, now.Add(n.TTL)
	}
	list := slices.Clone(n.cachedAddresses)
	d.kernel.Rand("name server").Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return DNSRecord{list, n.expires.Sub(now)}
}

// LookupHost returns the IP addresses that a name or address stands for on the machine, or nil if it does not resolve.
func (m *Machine) LookupHost(host string) []string {
	if addresses := m.datacenter.ResolveDNS(m.LookupHostsFile(host)).Addresses; len(addresses) > 0 {
		return addresses
	}
	ip, err := m.resolveBindAddress(host)
	if err != nil {
		return nil
	}
	return []string{cmp.Or(ip, host)}
}

// resolveDialAddresses returns the ip:port addresses to try if the host in addr has a DNSRecord.
func (m *Machine) resolveDialAddresses(addr string) []string {
	if m.datacenter.dnsNames == nil {
		return nil
	}
	host, port, _ := SplitAddress(addr) // an invalid address is reported by the dial
	list := m.datacenter.ResolveDNS(m.LookupHostsFile(host)).Addresses
	for i := range list {
		list[i] += ":" + strconv.Itoa(port)
	}
	return list
}

// minDialTimeoutPerAddress is the minimum time that Go allows for dialing each of several addresses (net/dial.go,
// saneMinimum).
const minDialTimeoutPerAddress = 2 * time.Second

// dialSerial tries the addresses in order, giving each a share of the remaining time. If all fail, it reports the first
// error.
func (d *pendingDial) dialSerial(addresses []string, left time.Duration, routed func(DialRoute), first error) {
	share, began := left, d.process.Kernel().Now()
	if left >= 0 {
		share = min(max(left/time.Duration(len(addresses)), minDialTimeoutPerAddress), left)
	}
	d.currentAddressDial = d.process.dial(addresses[0], share, routed, func(c *Conn, err error) {
		if left > 0 {
			left = max(left-d.process.Kernel().Now().Sub(began), 0)
		}
		switch {
		case err == nil:
			d.finish(c, nil)
		case len(addresses) == 1 || left == 0:
			d.finish(nil, cmp.Or(first, err))
		default:
			d.dialSerial(addresses[1:], left, routed, cmp.Or(first, err))
		}
	})
}

// BackendSelector selects the machine for a new connection. If it returns nil, the packets are dropped, and dropped is the
// trace event that explains why.
type BackendSelector func(from *Machine, port int) (to *Machine, dropped sim.EventID)

// AddCloudLoadBalancer creates an address that is implemented by the network itself, like that of a cloud load balancer. A
// connection's packets go directly to the machine that choose selects.
func (d *Datacenter) AddCloudLoadBalancer(ip string, choose BackendSelector) {
	if d.cloudLoadBalancers == nil {
		d.cloudLoadBalancers = map[string]BackendSelector{}
	}
	d.cloudLoadBalancers[ip] = choose
}

// ResetLoadBalancedConns resets the connections to a cloud load balancer's ip and port that were routed to the given machine.
func (d *Datacenter) ResetLoadBalancedConns(ip string, port int, to *Machine) {
	for _, m := range d.machines {
		for _, s := range m.allSockets() {
			s.resetConnsTo(to, fmt.Sprintf("%s:%d", ip, port))
		}
	}
}

// ResetConnsTo resets the process's connections to a machine.
func (p *Process) ResetConnsTo(m *Machine) { p.sockets.resetConnsTo(m, "") }
