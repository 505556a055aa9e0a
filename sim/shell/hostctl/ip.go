package hostctl

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/node/netplan"
	"ksim/sim/userland/program"
)

// Models ip address, ip link and ip route (iproute2 6.1), and netplan apply (1.0). Leaves out: the interfaces and routes of
// pods, IPv6, and changes to routes. A shell that is logged in stays connected when its address is removed, like a console.

// ipCommand is one call of ip.
type ipCommand struct {
	*programCall
	machine                  *hardware.Machine
	brief, oneLine, onlyIPv4 bool
}

// abbreviates reports whether word is a prefix of one of the keywords. ip accepts such abbreviations.
func abbreviates(word string, keywords ...string) bool {
	return word != "" && slices.ContainsFunc(keywords, func(k string) bool { return strings.HasPrefix(k, word) })
}

func runIPCommand(c *programCall) int {
	ip := &ipCommand{programCall: c, machine: c.Env.Machine}
	words := c.Args[1:]
	for ; len(words) > 0 && strings.HasPrefix(words[0], "-"); words = words[1:] {
		switch option := strings.TrimLeft(words[0], "-"); {
		case option == "4":
			ip.onlyIPv4 = true
		case len(option) > 1 && abbreviates(option, "brief"):
			ip.brief = true
		case abbreviates(option, "oneline"):
			ip.oneLine = true
		case !abbreviates(option, "color"):
			return ip.refuse()
		}
	}
	if len(words) == 0 {
		return c.Failf(255, "Usage: ip [ OPTIONS ] OBJECT { COMMAND | help }")
	}
	object := words[0]
	verb := "show"
	args := words[1:]
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	if status := ip.checkSpelling(object, verb); status != 0 {
		return status
	}
	switch {
	case abbreviates(object, "address"):
		return ip.address(verb, args)
	case abbreviates(object, "route"):
		return ip.route(verb, args)
	case abbreviates(object, "link") && len(verb) > 1 && abbreviates(verb, "set"):
		return ip.setLink(args)
	case abbreviates(object, "link") && abbreviates(verb, "show", "list"):
		return ip.show(args, ip.showLink)
	}
	return ip.refuse()
}

// ipObjects lists the objects of ip(8) that ksim models, each with all the verbs that the real ip accepts for it.
var ipObjects = []struct{ name, verbs string }{
	{"address", "add change chg delete flush help list lst replace restore save show showdump"},
	{"route", "add append change chg delete flush get help list lst prepend replace restore save show showdump test"},
	{"link", "add afstats change delete help list lst property replace set show xstats"},
}

// unmodeledIPObjects are the objects of the real ip that ksim lacks.
const unmodeledIPObjects = `addrlabel fou help ila ioam l2tp macsec maddress monitor mptcp mroute mrule neighbor neighbour netconf netns
	nexthop ntable ntbl rule sr stats tap tcp_metrics tcpmetrics token tunl tunnel tuntap vrf xfrm`

// checkSpelling prints an error and returns a nonzero exit status if even the real ip would not recognize the object or verb.
func (ip *ipCommand) checkSpelling(object, verb string) int {
	for _, known := range ipObjects {
		if !abbreviates(object, known.name) {
			continue
		}
		if !abbreviates(verb, strings.Fields(known.verbs)...) {
			return ip.Failf(255, `Command %q is unknown, try "ip %s help".`, verb, known.name)
		}
		return 0
	}
	if !abbreviates(object, strings.Fields(unmodeledIPObjects)...) {
		return ip.Failf(1, `Object %q is unknown, try "ip help".`, object)
	}
	return 0
}

func (ip *ipCommand) refuse() int {
	return ip.Refusef(1, "ip %s is not modelled by ksim; there are ip address show|add|del|flush, ip link show|set and ip route show|get",
		program.JoinArgs(ip.Args[1:]))
}

// checkDevice returns a nonzero exit status, after printing why, unless the device is eth0.
func (ip *ipCommand) checkDevice(device string) int {
	switch device {
	case "eth0":
		return 0
	case "":
		return ip.Failf(1, `Not enough information: "dev" argument is required.`)
	case "lo":
		return ip.Refusef(1, "ip: changes to lo are not modelled by ksim; use eth0")
	case "cni0":
		return ip.Refusef(1, "ip: the bridge cni0 of the pod network is not modelled by ksim")
	}
	return ip.Failf(1, "Cannot find device %q", device)
}

// withoutKeyword returns args without a keyword that is optional, such as dev.
func withoutKeyword(args []string, keyword string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == keyword })
}

// checkCanChangeDevice is like checkDevice, but also requires the capability NET_ADMIN.
func (ip *ipCommand) checkCanChangeDevice(device string) int {
	if status := ip.checkDevice(device); status != 0 || ip.Env.HasCapability("NET_ADMIN") {
		return status
	}
	return ip.Failf(2, "RTNETLINK answers: Operation not permitted")
}

func (ip *ipCommand) address(verb string, args []string) int {
	switch {
	case abbreviates(verb, "show", "list"):
		return ip.show(args, ip.showAddresses)
	case abbreviates(verb, "flush") && len(withoutKeyword(args, "dev")) == 1:
		if status := ip.checkCanChangeDevice(withoutKeyword(args, "dev")[0]); status != 0 {
			return status
		}
		_, shared := ip.machine.FloatingIPs()
		for _, address := range shared {
			ip.machine.DropFloatingIP(address)
		}
		ip.machine.SetAddresses(nil)
		return 0
	case !abbreviates(verb, "add", "delete", "replace"):
		return ip.refuse()
	}
	var text, device string
	for args = withoutKeyword(args, "local"); len(args) > 0; args = args[1:] {
		switch {
		case len(args) > 1 && args[0] == "dev":
			device, args = args[1], args[1:]
		case len(args) > 1 && slices.Contains([]string{"brd", "broadcast"}, args[0]):
			args = args[1:] // skip the broadcast address, which does not affect packet delivery
		case len(args) > 1 && args[0] == "label":
			if args[1] != "eth0" {
				ip.machine.ReportUnmodeled("the label "+args[1]+" of an address has no effect", "the real ip shows it")
			}
			args = args[1:]
		case text == "":
			text = args[0]
		default:
			return ip.refuse()
		}
	}
	address, err := parsePrefix(text)
	switch {
	case err != nil && unmodeledNetworkPattern.MatchString(text):
		return ip.refuse()
	case err != nil:
		return ip.Failf(1, "Error: any valid prefix is expected rather than %q.", text)
	case !address.Addr().Is4() || address.Addr().IsLoopback() || address.Addr().IsUnspecified():
		return ip.refuse()
	}
	if status := ip.checkCanChangeDevice(device); status != 0 {
		return status
	}
	if abbreviates(verb, "delete") {
		return ip.deleteAddress(address, strings.Contains(text, "/"))
	}
	return ip.addAddress(address, abbreviates(verb, "replace"))
}

// unmodeledNetworkPattern matches the networks that ip and iptables accept but parsePrefix does not: 10.9/16 and 10.9.0.0/255.255.0.0.
var unmodeledNetworkPattern = regexp.MustCompile(`^(\d+(\.\d+){0,2}/\d+|[\d.]+/\d+(\.\d+){3})$`)

// parsePrefix parses an address with an optional prefix length.
func parsePrefix(text string) (netip.Prefix, error) {
	if address, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(address, address.BitLen()), nil
	}
	return netip.ParsePrefix(text)
}

func (ip *ipCommand) addAddress(address netip.Prefix, mayExist bool) int {
	m, text := ip.machine, address.Addr().String()
	exists := slices.Contains(m.Addresses(), address) || m.HasFloatingIP(text)
	switch {
	case exists && !mayExist:
		return ip.Failf(2, "Error: ipv4: Address already assigned.")
	case exists:
	case m.Datacenter().IsFloatingIP(text):
		m.TakeFloatingIPSilently(text)
	default:
		m.SetAddresses(append(slices.Clone(m.Addresses()), address))
	}
	return 0
}

func (ip *ipCommand) deleteAddress(address netip.Prefix, hasLength bool) int {
	m := ip.machine
	if text := address.Addr().String(); m.HasFloatingIP(text) {
		m.DropFloatingIP(text)
		return 0
	}
	i := slices.IndexFunc(m.Addresses(), func(p netip.Prefix) bool { return p == address || !hasLength && p.Addr() == address.Addr() })
	if i < 0 {
		return ip.Failf(2, "Error: ipv4: Address not found.")
	}
	m.SetAddresses(slices.Delete(slices.Clone(m.Addresses()), i, i+1))
	return 0
}

func (ip *ipCommand) setLink(args []string) int {
	args = withoutKeyword(args, "dev")
	state := slices.IndexFunc(args, func(arg string) bool { return arg == "up" || arg == "down" })
	if len(args) != 2 || state < 0 {
		return ip.refuse()
	}
	if status := ip.checkCanChangeDevice(args[1-state]); status != 0 {
		return status
	}
	ip.machine.SetLinkUp(args[state] == "up")
	return 0
}

// networkDevice is an interface as ip shows it.
type networkDevice struct {
	index, mtu                       int
	name, flags, qdisc, state, scope string
	linkType, mac, broadcast         string
	addresses                        []netip.Prefix
}

func (ip *ipCommand) devices() []networkDevice {
	const noMAC = "00:00:00:00:00:00"
	initial := ip.machine.InitialAddress()
	eth0 := networkDevice{index: 2, mtu: 1500, name: "eth0", flags: "<BROADCAST,MULTICAST,UP,LOWER_UP>", qdisc: "fq_codel", state: "UP",
		scope: "global", linkType: "ether", mac: fmt.Sprintf("52:54:00:00:%02x:%02x", initial.Addr().As4()[2], initial.Addr().As4()[3]),
		broadcast: "ff:ff:ff:ff:ff:ff", addresses: slices.Clone(ip.machine.Addresses())}
	if !ip.machine.LinkUp() {
		eth0.flags, eth0.state = "<BROADCAST,MULTICAST>", "DOWN"
	}
	_, shared := ip.machine.FloatingIPs()
	for _, text := range shared {
		if address, err := netip.ParseAddr(text); err == nil {
			eth0.addresses = append(eth0.addresses, netip.PrefixFrom(address, initial.Bits()))
		}
	}
	return []networkDevice{{index: 1, mtu: 65536, name: "lo", flags: "<LOOPBACK,UP,LOWER_UP>", qdisc: "noqueue", state: "UNKNOWN",
		scope: "host", linkType: "loopback", mac: noMAC, broadcast: noMAC,
		addresses: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}}, eth0}
}

// show prints the device that args names, or all devices.
func (ip *ipCommand) show(args []string, printDevice func(networkDevice)) int {
	args = withoutKeyword(args, "dev")
	const selectors = "up nomaster dynamic permanent primary secondary temporary tentative deprecated dadfailed"
	if len(args) > 1 || len(args) == 1 && slices.Contains(strings.Fields(selectors), strings.TrimPrefix(args[0], "-")) {
		return ip.refuse()
	}
	devices := slices.DeleteFunc(ip.devices(), func(d networkDevice) bool { return len(args) == 1 && d.name != args[0] })
	if len(devices) == 0 {
		return ip.Failf(1, "Device %q does not exist.", args[0])
	}
	for _, d := range devices {
		printDevice(d)
	}
	return 0
}

func (d networkDevice) heading(mode string) string {
	return fmt.Sprintf("%d: %s: %s mtu %d qdisc %s state %s %sgroup default qlen 1000",
		d.index, d.name, d.flags, d.mtu, d.qdisc, d.state, mode)
}

func (d networkDevice) linkLine() string {
	return fmt.Sprintf("    link/%s %s brd %s", d.linkType, d.mac, d.broadcast)
}

func (ip *ipCommand) showLink(d networkDevice) {
	switch {
	case ip.brief:
		ip.Printf("%-16s %-14s %s %s \n", d.name, d.state, d.mac, d.flags)
	case ip.oneLine:
		ip.Printf("%s\\%s\n", d.heading("mode DEFAULT "), d.linkLine())
	default:
		ip.Printf("%s\n%s\n", d.heading("mode DEFAULT "), d.linkLine())
	}
}

func (ip *ipCommand) showAddresses(d networkDevice) {
	if ip.brief {
		ip.Printf("%-16s %-14s ", d.name, d.state)
		for _, address := range d.addresses {
			ip.Printf("%s ", address)
		}
		ip.Printf("\n")
		return
	}
	if !ip.oneLine {
		ip.Printf("%s\n", d.heading(""))
		if !ip.onlyIPv4 {
			ip.Printf("%s\n", d.linkLine())
		}
	}
	const lifetime = "       valid_lft forever preferred_lft forever"
	for i, address := range d.addresses {
		scope := d.scope
		if slices.ContainsFunc(d.addresses[:i], func(earlier netip.Prefix) bool { return earlier.Masked() == address.Masked() }) {
			scope += " secondary"
		}
		if ip.oneLine {
			ip.Printf("%d: %s    inet %s scope %s %[2]s\\%[5]s\n", d.index, d.name, address, scope, lifetime)
		} else {
			ip.Printf("    inet %s scope %s %s\n%s\n", address, scope, d.name, lifetime)
		}
	}
}

func (ip *ipCommand) route(verb string, args []string) int {
	words := program.JoinArgs(args)
	switch {
	case abbreviates(verb, "add", "replace") && strings.TrimSuffix(words, " dev eth0") == "default via "+hardware.DefaultGatewayIP:
		if !ip.isOnline() {
			return ip.Failf(2, "Error: Nexthop has invalid gateway.")
		}
		return 0 // nothing to do: the default route exists whenever eth0 is up and has an address
	case abbreviates(verb, "get") && len(args) == 1:
		return ip.printRouteTo(args[0])
	case !abbreviates(verb, "show", "list") || words != "" && words != "default":
		return ip.refuse()
	case ip.isOnline():
		ip.Printf("default via %s dev eth0 proto static \n", hardware.DefaultGatewayIP)
		if words == "" {
			for _, address := range ip.connectedSubnets() {
				ip.Printf("%s dev eth0 proto kernel scope link src %s \n", address.Masked(), address.Addr())
			}
		}
	}
	return 0
}

func (ip *ipCommand) isOnline() bool { return ip.machine.LinkUp() && len(ip.machine.Addresses()) > 0 }

// connectedSubnets returns the first address of eth0 in each of its subnets. An address with the prefix length 32 has no subnet.
func (ip *ipCommand) connectedSubnets() (first []netip.Prefix) {
	for _, address := range ip.machine.Addresses() {
		isSecondary := slices.ContainsFunc(first, func(earlier netip.Prefix) bool { return earlier.Masked() == address.Masked() })
		if !isSecondary && !address.IsSingleIP() {
			first = append(first, address)
		}
	}
	return first
}

// expandIPv4 removes the prefix length from an address, and fills a short IPv4 address with zeros as ip does: 10.1/16 becomes 10.1.0.0.
func expandIPv4(text string) string {
	address, _, _ := strings.Cut(text, "/")
	if strings.Contains(address, ":") {
		return address
	}
	return address + strings.Repeat(".0", max(3-strings.Count(address, "."), 0))
}

// printRouteTo implements ip route get.
func (ip *ipCommand) printRouteTo(text string) int {
	m := ip.machine
	destination, err := netip.ParseAddr(expandIPv4(text))
	switch {
	case err != nil:
		return ip.Failf(1, "Error: any valid prefix is expected rather than %q.", text)
	case !destination.Is4():
		return ip.refuse()
	}
	text = destination.String()
	source, via := m.IP(), " via "+hardware.DefaultGatewayIP
	subnets := ip.connectedSubnets()
	if i := slices.IndexFunc(subnets, func(subnet netip.Prefix) bool { return subnet.Contains(destination) }); i >= 0 {
		source, via = subnets[i].Addr().String(), ""
	}
	isOwn := m.HasFloatingIP(text) || slices.ContainsFunc(m.Addresses(), func(own netip.Prefix) bool { return own.Addr() == destination })
	switch {
	case destination.IsLoopback():
		ip.Printf("local %s dev lo src 127.0.0.1 uid 0 \n    cache <local> \n", text)
	case isOwn:
		ip.Printf("local %s dev lo src %s uid 0 \n    cache <local> \n", text, source)
	case !ip.isOnline():
		return ip.Failf(2, "RTNETLINK answers: Network is unreachable")
	default:
		ip.Printf("%s%s dev eth0 src %s uid 0 \n    cache \n", text, via, source)
	}
	return 0
}

func runNetplan(c *programCall) int {
	verb := program.JoinArgs(withoutKeyword(c.Args[1:], "--debug"))
	if verb != "apply" && verb != "generate" {
		return c.Refusef(1, "netplan %s is not modelled by ksim; there are netplan apply and netplan generate", verb)
	}
	addresses, err := netplan.Addresses(c.Env.Machine)
	if err != nil {
		return c.Failf(1, "%v", err)
	}
	if verb == "apply" {
		c.Env.Machine.SetAddresses(addresses)
		c.Env.Machine.SetLinkUp(true)
	}
	return 0
}
