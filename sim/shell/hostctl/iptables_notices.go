package hostctl

import (
	"net/netip"
	"slices"

	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
)

// ksim sends no packets for a machine's DNS queries, image pulls or kubelet probes, so no iptables rule can block them. This file warns
// about rules that would block them on a real node.

const (
	nameServerAddress   = "10.0.0.1"    // as in the machines' resolv.conf
	registryAddress     = "203.0.113.1" // stands for any address on the Internet
	sampleEphemeralPort = 40000         // stands for any ephemeral port
	unusedPort          = 9
)

// reportBlockedUnsimulatedTraffic reports each kind of unsimulated traffic that the filter table would block. It reports nothing if the
// table also blocks an arbitrary port of another machine, because the machine is then being isolated altogether.
func (c *iptablesCommand) reportBlockedUnsimulatedTraffic(t *firewallTable) {
	m := c.Env.Machine
	blocks := func(protocol, destination string, port int) bool {
		return t.blocksConnection(hardware.Packet{Protocol: protocol, Interface: "eth0", Source: m.IP(), Destination: destination,
			DestinationPort: port})
	}
	own := m.InitialAddress().Addr()
	if !own.Is4() {
		return
	}
	neighbor := own.As4()
	neighbor[3] = 254
	if blocks("tcp", netip.AddrFrom4(neighbor).String(), unusedPort) {
		return
	}
	if blocks("udp", nameServerAddress, 53) {
		m.ReportUnmodeled("blocking the name server with iptables has no effect", "a real machine could not look up names")
	}
	runtime := admin.ClusterOf(c.Env).Containerd(m.Name)
	if runtime == nil {
		return
	}
	if blocks("tcp", registryAddress, 443) {
		m.ReportUnmodeled("blocking outgoing HTTPS with iptables has no effect on image pulls", "a real node could not pull images")
	}
	if pods, err := netip.ParsePrefix(runtime.PodCIDR()); err == nil && t.blocksProbes(pods) {
		m.ReportUnmodeled("blocking pod addresses with iptables has no effect on the kubelet's probes", "on a real node they fail")
	}
}

// blocksConnection reports whether the table stops the first packet of an outgoing connection, or the reply to it.
func (t *firewallTable) blocksConnection(p hardware.Packet) bool {
	p.SourcePort, p.StartsConnection = sampleEphemeralPort, true
	reply := hardware.Packet{Protocol: p.Protocol, Interface: p.Interface, Source: p.Destination, Destination: p.Source,
		SourcePort: p.DestinationPort, DestinationPort: p.SourcePort}
	return t.Output(p) != hardware.FirewallAccept || t.Input(reply) != hardware.FirewallAccept
}

// blocksProbes reports whether the table blocks connections from the node to its pods. It tests common probe ports, plus the addresses and
// ports in rules that overlap the pod CIDR.
func (t *firewallTable) blocksProbes(pods netip.Prefix) bool {
	bridge := pods.Addr().Next()
	addresses := []netip.Addr{bridge.Next()}
	ports := []int{80, 8080, 8181}
	for _, chain := range t.chains {
		for _, r := range chain.rules {
			for _, network := range [...]match[netip.Prefix]{r.source, r.destination} {
				if !network.isSet || !network.value.Overlaps(pods) {
					continue
				}
				if pods.Contains(network.value.Addr()) {
					addresses = append(addresses, network.value.Addr())
				}
				for _, span := range r.destinationPorts.value {
					ports = append(ports, span.first)
				}
			}
		}
	}
	return slices.ContainsFunc(addresses, func(pod netip.Addr) bool {
		return slices.ContainsFunc(ports, func(port int) bool {
			return t.blocksConnection(hardware.Packet{Protocol: "tcp", Interface: "cni0", Source: bridge.String(),
				Destination: pod.String(), DestinationPort: port})
		})
	})
}
