package hostctl

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"ksim/sim"
	"ksim/sim/hardware"
)

// firewallRule is one rule of iptables. It is not modified after parsing.
type firewallRule struct {
	protocol, inInterface, outInterface match[string]
	source, destination                 match[netip.Prefix]
	sourcePorts, destinationPorts       match[[]portRange]
	states                              match[[]string]
	stateOption                         string // the option that set states: "state" or "ctstate"
	syn                                 match[bool]
	multiport                           bool
	comment, target, rejectWith         string
	unmodeled                           []string // matches and options that ksim does not evaluate; such a rule matches nothing
	// the text of a rule that kube-proxy wrote, which is listed here but applied elsewhere; "" for other rules
	kubeProxyText string
}

// match is a condition of a rule. The zero value matches every packet.
type match[T any] struct {
	value           T
	isSet, inverted bool
}

func (m match[T]) holds(test func(T) bool) bool { return !m.isSet || test(m.value) != m.inverted }

// negationPrefix returns "!" followed by separator if the match is inverted.
func (m match[T]) negationPrefix(separator string) string {
	if m.inverted {
		return "!" + separator
	}
	return ""
}

type portRange struct{ first, last int }

func (r *firewallRule) matches(p hardware.Packet, isInput bool) bool {
	contains := func(ip string) func(netip.Prefix) bool {
		return func(network netip.Prefix) bool {
			address, err := netip.ParseAddr(ip)
			return err == nil && network.Contains(address)
		}
	}
	includes := func(port int) func([]portRange) bool {
		return func(list []portRange) bool {
			return slices.ContainsFunc(list, func(r portRange) bool { return r.first <= port && port <= r.last })
		}
	}
	isInterface := func(applies bool) func(string) bool {
		return func(name string) bool {
			prefix, isWildcard := strings.CutSuffix(name, "+")
			return applies && (name == p.Interface || isWildcard && strings.HasPrefix(p.Interface, prefix))
		}
	}
	state := "ESTABLISHED"
	if p.StartsConnection {
		state = "NEW"
	}
	return r.unmodeled == nil && r.protocol.holds(func(name string) bool { return name == p.Protocol }) &&
		r.sourcePorts.holds(includes(p.SourcePort)) && r.destinationPorts.holds(includes(p.DestinationPort)) &&
		r.source.holds(contains(p.Source)) && r.destination.holds(contains(p.Destination)) &&
		r.inInterface.holds(isInterface(isInput)) && r.outInterface.holds(isInterface(!isInput)) &&
		r.states.holds(func(list []string) bool { return slices.Contains(list, state) }) && r.syn.holds(func(bool) bool { return p.StartsConnection })
}

// rejectVerdict returns the verdict for a value of --reject-with.
func rejectVerdict(with string) (verdict hardware.FirewallVerdict, known bool) {
	switch with {
	case "icmp-port-unreachable", "icmp-proto-unreachable":
		return hardware.FirewallPortUnreachable, true
	case "icmp-host-unreachable", "icmp-host-prohibited", "icmp-admin-prohibited":
		return hardware.FirewallHostUnreachable, true
	case "icmp-net-unreachable", "icmp-net-prohibited":
		return hardware.FirewallNetUnreachable, true
	}
	return hardware.FirewallReset, with == "tcp-reset"
}

// ruleParser reads the words that specify a rule.
type ruleParser struct {
	machine               *hardware.Machine
	rule                  firewallRule
	modules               []string
	modulesBeforeOption   map[string]int // for each option that was given, the number of -m options before it
	sources, destinations []match[netip.Prefix]
}

// parseRules returns one rule for each pair of a source and a destination. Errors are worded as by iptables.
func parseRules(m *hardware.Machine, words []string) ([]*firewallRule, error) {
	p := &ruleParser{machine: m, modulesBeforeOption: map[string]int{},
		sources: make([]match[netip.Prefix], 1), destinations: make([]match[netip.Prefix], 1)}
	for len(words) > 0 {
		inverted := words[0] == "!" && len(words) > 1
		if inverted {
			words = words[1:]
		}
		option := words[0]
		words = words[1:]
		value := ""
		hasValue := len(words) > 0 && option != "--syn" && (option == "--comment" || !strings.HasPrefix(words[0], "-"))
		if hasValue {
			value, words = words[0], words[1:]
		}
		known, err := p.parseOption(option, value, inverted)
		switch {
		case known && !hasValue && option != "--syn":
			return nil, fmt.Errorf("option %q requires an argument", option)
		case err != nil:
			return nil, err
		case known:
			if err := p.checkOptionUse(option, inverted); err != nil {
				return nil, err
			}
		case !strings.HasPrefix(option, "-"):
			return nil, fmt.Errorf("Bad argument `%s'", option)
		case p.rule.unmodeled != nil || !p.hasModeledTarget() ||
			slices.Contains([]string{"--tcp-flags", "--icmp-type", "--ports", "-f", "-g", "--goto"}, option):
			p.rule.unmodeled = append(p.rule.unmodeled, strings.TrimSpace(match[bool]{inverted: inverted}.negationPrefix(" ")+option+" "+value))
			if option == "--tcp-flags" && len(words) > 0 { // --tcp-flags takes two arguments
				p.rule.unmodeled, words = append(p.rule.unmodeled, words[0]), words[1:]
			}
		case isUnmodeledIPTablesOption(option):
			return nil, notModeled("the option " + option)
		default:
			return nil, fmt.Errorf("unknown option %q", option)
		}
	}
	if err := p.checkCombination(); err != nil {
		return nil, err
	}
	if p.rule.target == "REJECT" {
		p.rule.rejectWith = cmp.Or(p.rule.rejectWith, "icmp-port-unreachable")
	}
	var rules []*firewallRule
	for _, source := range p.sources {
		for _, destination := range p.destinations {
			rule := p.rule
			rule.source, rule.destination = source, destination
			rules = append(rules, &rule)
		}
	}
	return rules, nil
}

// canonicalRuleOptions maps other spellings of options to the one that iptables uses in its errors.
var canonicalRuleOptions = map[string]string{
	"--protocol": "-p", "--proto": "-p", "--source": "-s", "--src": "-s", "--destination": "-d", "--dst": "-d",
	"--in-interface": "-i", "--out-interface": "-o", "--jump": "-j", "--match": "-m", "--ctstate": "--state",
	"--sport": "--source-port", "--sports": "--source-port", "--source-ports": "--source-port",
	"--dport": "--destination-port", "--dports": "--destination-port", "--destination-ports": "--destination-port",
}

// checkOptionUse returns an error if a known option is repeated, or is inverted although it cannot be.
func (p *ruleParser) checkOptionUse(option string, inverted bool) error {
	name := cmp.Or(canonicalRuleOptions[option], option)
	modulesBeforeLastUse, isRepeated := p.modulesBeforeOption[name]
	p.modulesBeforeOption[name] = len(p.modules)
	switch {
	case inverted && slices.Contains([]string{"-j", "-m", "--comment", "--reject-with"}, name):
		return fmt.Errorf("cannot have ! before %s", name)
	case !isRepeated || name == "-m":
		return nil
	case !strings.HasPrefix(name, "--"):
		return fmt.Errorf("multiple %s flags not allowed", name)
	case modulesBeforeLastUse == len(p.modules) || name == "--reject-with":
		return fmt.Errorf("Only one `%s' allowed", name)
	case name == "--comment":
		p.machine.ReportUnmodeled("iptables keeps only the last comment of a rule", "the real one keeps all")
		return nil
	}
	return notModeled("a second match with " + option)
}

// checkCombination returns an error if the options of a complete rule contradict each other.
func (p *ruleParser) checkCombination() error {
	r := &p.rule
	modulesBeforeSource, hasSourcePorts := p.modulesBeforeOption["--source-port"]
	modulesBeforeDestination, hasDestinationPorts := p.modulesBeforeOption["--destination-port"]
	switch {
	case r.protocol.inverted && r.protocol.value == "all":
		return errors.New("rule would never match protocol")
	case len(p.sources)*len(p.destinations) > 1 && (p.sources[0].inverted || p.destinations[0].inverted):
		return errors.New("! not allowed with multiple source or destination IP addresses")
	case r.multiport && !slices.Contains(p.modules, r.protocol.value) && hasSourcePorts && hasDestinationPorts &&
		modulesBeforeSource == modulesBeforeDestination:
		return errors.New(`multiport: option "--source-ports" cannot be used together with "--destination-ports"`)
	}
	for _, module := range []string{"tcp", "udp"} {
		if slices.Contains(p.modules, module) && r.protocol.value != module {
			return fmt.Errorf("%s match requires '-p %s'", strings.ToUpper(module), module)
		}
	}
	return nil
}

func (p *ruleParser) hasModeledTarget() bool { return !isUnmodeledTarget(p.rule.target) }

// isUnmodeledTarget reports whether iptables has a target of this name whose effect ksim does not model.
func isUnmodeledTarget(name string) bool {
	return slices.Contains(strings.Fields(`AUDIT CHECKSUM CLASSIFY CONNMARK CT DNAT DSCP LOG MARK MASQUERADE NETMAP NFLOG NFQUEUE NOTRACK
		QUEUE REDIRECT SET SNAT SYNPROXY TCPMSS TEE TOS TPROXY TRACE TTL CONNSECMARK ECN HMARK IDLETIMER LED RATEEST
		SECMARK TCPOPTSTRIP`), name)
}

// parseOption applies one option. known is false if neither iptables itself nor a modelled extension in use has it.
func (p *ruleParser) parseOption(option, value string, inverted bool) (known bool, err error) {
	r := &p.rule
	switch option {
	case "-p", "--protocol", "--proto":
		name, err := parseProtocol(value)
		r.protocol = match[string]{name, name != "all", inverted}
		return true, err
	case "-s", "--source", "--src":
		p.sources, err = p.parseNetworks(value, inverted)
	case "-d", "--destination", "--dst":
		p.destinations, err = p.parseNetworks(value, inverted)
	case "-i", "--in-interface":
		r.inInterface, err = parseInterface(value, inverted)
	case "-o", "--out-interface":
		r.outInterface, err = parseInterface(value, inverted)
	case "-j", "--jump":
		if value == "" {
			return true, errors.New("Invalid target name (too short)")
		}
		r.target = value
	case "-m", "--match":
		p.modules = append(p.modules, value)
		if !slices.Contains([]string{"tcp", "udp", "icmp", "multiport", "state", "conntrack", "comment"}, value) {
			r.unmodeled = append(r.unmodeled, "-m "+value)
		}
	default:
		return p.parseExtensionOption(option, value, inverted)
	}
	return true, err
}

func (p *ruleParser) parseExtensionOption(option, value string, inverted bool) (known bool, err error) {
	r, uses := &p.rule, func(module string) bool { return slices.Contains(p.modules, module) }
	hasPorts := r.protocol.value == "tcp" || r.protocol.value == "udp"
	single := strings.TrimSuffix(option, "s")
	isSource, isDestination := single == "--sport" || single == "--source-port", single == "--dport" || single == "--destination-port"
	switch {
	case (isSource || isDestination) && r.unmodeled == nil && r.protocol.value == "sctp" && p.hasModeledTarget():
		return true, notModeled("a port of SCTP")
	case (isSource || isDestination) && uses("multiport") && !hasPorts:
		return true, errors.New("multiport needs `-p tcp', `-p udp', `-p udplite', `-p sctp' or `-p dccp'")
	case (isSource || isDestination) && hasPorts && (option == single || uses("multiport")):
		r.multiport = uses("multiport")
		ports, err := parsePorts(value, r.multiport)
		if isSource {
			r.sourcePorts = match[[]portRange]{ports, true, inverted}
		} else {
			r.destinationPorts = match[[]portRange]{ports, true, inverted}
		}
		return true, err
	case option == "--syn" && r.protocol.value == "tcp":
		r.syn = match[bool]{true, true, inverted}
	case option == "--state" && uses("state"), option == "--ctstate" && uses("conntrack"):
		states, err := parseStates(value)
		r.states, r.stateOption = match[[]string]{states, true, inverted}, option[2:]
		return true, err
	case option == "--comment" && uses("comment"):
		r.comment = value
	case option == "--reject-with" && r.target == "REJECT":
		if slices.Contains(strings.Fields("net-unreach host-unreach proto-unreach port-unreach net-prohib host-prohib admin-prohib tcp-rst"),
			value) {
			return true, notModeled("the short name " + value)
		}
		if _, valid := rejectVerdict(value); !valid {
			return true, fmt.Errorf("unknown reject type %q", value)
		}
		r.rejectWith = value
	default:
		return false, nil
	}
	return true, nil
}

func parseInterface(name string, inverted bool) (match[string], error) {
	if name == "" {
		return match[string]{}, errors.New("Empty interface is likely to be undesired")
	}
	return match[string]{name, true, inverted}, nil
}

// protocolNumbers returns the numbers of the protocols in /etc/protocols that clusters use.
func protocolNumbers() map[string]int {
	return map[string]int{"all": 0, "icmp": 1, "igmp": 2, "ipencap": 4, "tcp": 6, "udp": 17, "gre": 47, "esp": 50, "ah": 51, "ipip": 94,
		"vrrp": 112, "sctp": 132}
}

// unmodeledProtocols are the other names in /etc/protocols (netbase 6.4).
const unmodeledProtocols = `ax.25 dccp ddp egp eigrp encap etherip ethernet fc ggp hip hmp hopopt idpr-cmtp idrp igp ip ipcomp ipv6 ipv6-frag
	ipv6-icmp ipv6-nonxt ipv6-opts ipv6-route isis iso-tp4 l2tp manet mobility-header mpls-in-ip mptcp ospf pim pup rdp rohc rspf rsvp
	shim6 skip st udplite vmtp wesp xns-idp xtp`

func parseProtocol(text string) (string, error) {
	for name, number := range protocolNumbers() { // any order: at most one protocol matches
		if strings.EqualFold(text, name) || text == strconv.Itoa(number) {
			return name, nil
		}
	}
	if slices.Contains(strings.Fields(unmodeledProtocols), strings.ToLower(text)) {
		return "", notModeled("the protocol name " + text)
	}
	if _, err := strconv.ParseUint(text, 10, 8); err != nil {
		return "", fmt.Errorf("unknown protocol %q specified", text)
	}
	return text, nil
}

// parseNetworks parses a list of addresses, networks and host names. Names are resolved once, now.
func (p *ruleParser) parseNetworks(text string, inverted bool) (list []match[netip.Prefix], err error) {
	for name := range strings.SplitSeq(text, ",") {
		host := p.machine.LookupHostsFile(name)
		if named := p.machine.Datacenter().Machine(host); named != nil && named.Name == host {
			host = named.IP()
		} else if host == "localhost" {
			host = "127.0.0.1"
		} else if host == "0/0" {
			host = "0.0.0.0/0"
		}
		network, err := parsePrefix(host)
		if err != nil && unmodeledNetworkPattern.MatchString(host) {
			return nil, notModeled("the notation " + host)
		}
		if err != nil || !network.Addr().Is4() {
			return nil, fmt.Errorf("host/network `%s' not found", name)
		}
		list = append(list, match[netip.Prefix]{network.Masked(), network.Bits() > 0 || inverted, inverted})
	}
	return list, nil
}

func parsePorts(text string, isList bool) (ranges []portRange, err error) {
	items := []string{text}
	if isList {
		items = strings.Split(text, ",")
	}
	for _, item := range items {
		from, to, isRange := strings.Cut(item, ":")
		if isRange {
			from, to = cmp.Or(from, "0"), cmp.Or(to, "65535")
		} else {
			to = from
		}
		first, firstOK := parsePort(from)
		last, lastOK := parsePort(to)
		if (!firstOK || !lastOK) && item != "" && unicode.IsLetter(rune(item[0])) {
			return nil, sim.Refusalf("the service name %s is invalid or not modelled by ksim; use the port's number", item)
		}
		if !firstOK || !lastOK || first > last {
			return nil, fmt.Errorf("invalid port/service `%s' specified", item)
		}
		ranges = append(ranges, portRange{first, last})
	}
	return ranges, nil
}

// parsePort parses a port number, or the name of a common service in /etc/services.
func parsePort(text string) (port int, ok bool) {
	if port, ok := map[string]int{"ssh": 22, "domain": 53, "http": 80, "https": 443}[text]; ok {
		return port, true
	}
	number, err := strconv.ParseUint(text, 10, 16)
	return int(number), err == nil
}

// parseStates parses conntrack states, and returns them in the order in which iptables prints them.
func parseStates(text string) ([]string, error) {
	all := []string{"INVALID", "NEW", "RELATED", "ESTABLISHED", "UNTRACKED"}
	given := strings.Split(strings.ToUpper(text), ",")
	for _, state := range given {
		if state == "SNAT" || state == "DNAT" {
			return nil, notModeled("the state " + state)
		}
		if !slices.Contains(all, state) {
			return nil, fmt.Errorf("Bad ctstate %q", state)
		}
	}
	return slices.DeleteFunc(all, func(state string) bool { return !slices.Contains(given, state) }), nil
}

func formatPorts(ranges []portRange) string {
	items := make([]string, len(ranges))
	for i, r := range ranges {
		items[i] = strconv.Itoa(r.first)
		if r.last != r.first {
			items[i] += ":" + strconv.Itoa(r.last)
		}
	}
	return strings.Join(items, ",")
}

// String returns the rule as iptables -S prints it after the chain's name. Equal rules have equal texts.
func (r *firewallRule) String() string {
	if r.kubeProxyText != "" {
		return r.kubeProxyText
	}
	var words []string
	add := func(when bool, text string) {
		if when {
			words = append(words, text)
		}
	}
	add(r.source.isSet, r.source.negationPrefix(" ")+"-s "+r.source.value.String())
	add(r.destination.isSet, r.destination.negationPrefix(" ")+"-d "+r.destination.value.String())
	add(r.inInterface.isSet, r.inInterface.negationPrefix(" ")+"-i "+r.inInterface.value)
	add(r.outInterface.isSet, r.outInterface.negationPrefix(" ")+"-o "+r.outInterface.value)
	add(r.protocol.isSet, r.protocol.negationPrefix(" ")+"-p "+r.protocol.value)
	module, plural := r.protocol.value, ""
	if r.multiport {
		module, plural = "multiport", "s"
	}
	add(r.sourcePorts.isSet || r.destinationPorts.isSet || r.syn.isSet, "-m "+module)
	add(r.sourcePorts.isSet, r.sourcePorts.negationPrefix(" ")+"--sport"+plural+" "+formatPorts(r.sourcePorts.value))
	add(r.destinationPorts.isSet, r.destinationPorts.negationPrefix(" ")+"--dport"+plural+" "+formatPorts(r.destinationPorts.value))
	add(r.syn.isSet, r.syn.negationPrefix(" ")+"--tcp-flags FIN,SYN,RST,ACK SYN")
	add(r.stateOption == "state", "-m state")
	add(r.stateOption == "ctstate", "-m conntrack")
	add(r.states.isSet, r.states.negationPrefix(" ")+"--"+r.stateOption+" "+strings.Join(r.states.value, ","))
	comment := r.comment
	if strings.ContainsAny(comment, " \t\"'") {
		comment = strconv.Quote(comment)
	}
	add(comment != "", "-m comment --comment "+comment)
	add(r.unmodeled != nil && !isUnmodeledTarget(r.target), strings.Join(r.unmodeled, " "))
	add(r.target != "", "-j "+r.target)
	add(r.unmodeled != nil && isUnmodeledTarget(r.target), strings.Join(r.unmodeled, " "))
	add(r.rejectWith != "", "--reject-with "+r.rejectWith)
	return strings.Join(words, " ")
}

// details returns the last column of iptables -L.
func (r *firewallRule) details() string {
	var words []string
	add := func(when bool, text string) {
		if when {
			words = append(words, text)
		}
	}
	addPorts := func(letter string, ports match[[]portRange]) {
		text := ports.negationPrefix("") + formatPorts(ports.value)
		isRange := strings.Contains(text, ":")
		add(ports.isSet && r.multiport, "multiport "+letter+"ports "+text)
		add(ports.isSet && !r.multiport && isRange, letter+"pts:"+text)
		add(ports.isSet && !r.multiport && !isRange, letter+"pt:"+text)
	}
	add(!r.multiport && (r.sourcePorts.isSet || r.destinationPorts.isSet || r.syn.isSet), r.protocol.value)
	addPorts("s", r.sourcePorts)
	addPorts("d", r.destinationPorts)
	add(r.syn.isSet, "flags:"+r.syn.negationPrefix("")+"0x17/0x02")
	add(r.states.isSet, r.states.negationPrefix(" ")+r.stateOption+" "+strings.Join(r.states.value, ","))
	add(r.comment != "", "/* "+r.comment+" */")
	add(r.unmodeled != nil, strings.Join(r.unmodeled, " "))
	add(r.rejectWith != "", "reject-with "+r.rejectWith)
	return strings.Join(words, " ")
}
