package dump

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/spec"
)

// checkNodeNames returns an error if a node is named like a machine or an address that the simulation adds.
func (d *Dump) checkNodeNames() error {
	for _, node := range d.nodes {
		if owner := d.reservedNamePurpose(node.Name); owner != "" {
			return fmt.Errorf("a node is called %s, which the copy needs as %s; want another name for it throughout the files", node.Name, owner)
		}
	}
	return nil
}

// virtualIP is the address that package cluster gives to spec.VirtualIPHostName.
const virtualIP = "10.0.0.10"

// reservedNamePurpose says what the simulation uses a name for, or returns "" if the name is free.
func (d *Dump) reservedNamePurpose(name string) string {
	hasVirtualIP := d.balancer != nil && (d.balancer.Kind == spec.BalancerKubeVIP || d.balancer.Kind == spec.BalancerKeepalived)
	switch {
	case strings.EqualFold(name, spec.AdminMachineName):
		return "the name of the administrator's workstation"
	case name == spec.BalancerName:
		return "the name of the load balancer"
	case (name == spec.VirtualIPHostName || name == virtualIP) && hasVirtualIP:
		return "the API's virtual IP"
	case d.isMachineAddress(name):
		return "the address of a simulated machine"
	}
	return ""
}

// isMachineAddress reports whether a name is an IP address that hardware.Datacenter may give to a simulated machine.
// Addresses start at 10.0.0.11, with 200 in each /24. This matters because OKE and IKS name nodes by their addresses.
func (d *Dump) isMachineAddress(name string) bool {
	const firstHost, hostsPerSubnet = 11, 200
	const otherMachines = 3 // the load balancer, the workstation and the machine that grades exams
	address, err := netip.ParseAddr(name)
	if err != nil || !address.Is4() {
		return false
	}
	octets := address.As4()
	host := int(octets[3]) - firstHost
	if octets[0] != 10 || octets[1] != 0 || host < 0 || host >= hostsPerSubnet {
		return false
	}
	return int(octets[2])*hostsPerSubnet+host < len(d.nodes)+len(d.nonNodeMachines())+otherMachines
}

// unusedName returns a name for a machine that is not a Node, adding a prefix if a Node already has the given name.
func (d *Dump) unusedName(name string) string {
	for slices.ContainsFunc(d.nodes, func(node *corev1.Node) bool { return node.Name == name }) {
		name = "hidden-" + name
	}
	return name
}
