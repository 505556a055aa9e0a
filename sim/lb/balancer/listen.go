package balancer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ksim/sim/hardware"
)

// bindAddress is an address on which a load balancer listens.
type bindAddress struct {
	host     string // "" for all addresses
	port     int
	position string // the file and line that name the address
}

func (a bindAddress) String() string { return fmt.Sprintf("%s:%d", cmp.Or(a.host, "0.0.0.0"), a.port) }

// addBind adds an address to a list. An address that another one covers is left out, because HAProxy and nginx let
// their own sockets overlap.
func addBind(list []bindAddress, a bindAddress) []bindAddress {
	if a.host == "*" || a.host == "0.0.0.0" || a.host == "::" {
		a.host = ""
	}
	covers := func(wide, narrow bindAddress) bool {
		return wide.port == narrow.port && (wide.host == "" || wide.host == narrow.host)
	}
	if slices.ContainsFunc(list, func(old bindAddress) bool { return covers(old, a) }) {
		return list
	}
	return append(slices.DeleteFunc(list, func(old bindAddress) bool { return covers(a, old) }), a)
}

// listen binds the configured addresses. If one fails, it is returned with the error.
func (b *balancer) listen() (bindAddress, error) {
	p, m := b.process, b.process.Machine()
	for _, a := range b.config.binds {
		listener, err := p.ListenOn(a.host, a.port, b.accept)
		ownsPort := func(s hardware.SocketInfo) bool { return s.Listening && s.LocalPort == a.port && s.Process == p }
		switch {
		case err == nil:
			listener.SetProxyTargets(b.proxyTargets)
			b.listeners = append(b.listeners, listener)
			continue
		case errors.Is(err, hardware.ErrAddressInUse) && slices.ContainsFunc(m.Sockets(), ownsPort):
			p.ReportUnmodeled(fmt.Sprintf("%s listens twice on port %d, and only the first listener gets connections", p.Name, a.port),
				"on a real machine both may get some")
			continue
		case errors.Is(err, hardware.ErrAddressNotAvailable) && m.Datacenter().IsFloatingIP(m.LookupHostsFile(a.host)):
			p.ReportUnmodeled(fmt.Sprintf("net.ipv4.ip_nonlocal_bind is not modelled, so %s cannot bind the virtual IP %s on a machine "+
				"that does not hold it", p.Name, a.host), "a real machine allows that if the setting is 1")
		}
		return a, err
	}
	return bindAddress{}, nil
}

// proxyTargets tells observers where new connections can go.
func (b *balancer) proxyTargets() []hardware.ProxyTarget {
	targets := make([]hardware.ProxyTarget, len(b.servers))
	for i, s := range b.servers {
		targets[i] = hardware.ProxyTarget{Address: s.address, InUse: s.mayGetNewConnection() && !b.config.httpMode}
	}
	return targets
}

// bindErrorText returns the C library's text for an error of listen.
func bindErrorText(err error) string {
	if errors.Is(err, hardware.ErrAddressInUse) {
		return "Address already in use"
	}
	return "Cannot assign requested address"
}
