package hostctl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/shell"

	"ksim/sim/hardware"
)

// firewallTable is a table of iptables. The filter table implements hardware.Firewall.
type firewallTable struct {
	name   string
	chains []*firewallChain // the built-in chains, followed by the user-defined ones sorted by name
}

type firewallChain struct {
	name   string
	policy string // ACCEPT or DROP; "" unless the chain is built in
	rules  []*firewallRule
}

// newFirewallTable returns an empty table, or nil if there is no table of that name.
func newFirewallTable(name string) *firewallTable {
	builtIn := map[string]string{"filter": "INPUT FORWARD OUTPUT", "nat": "PREROUTING INPUT OUTPUT POSTROUTING",
		"mangle": "PREROUTING INPUT FORWARD OUTPUT POSTROUTING", "raw": "PREROUTING OUTPUT"}[name]
	if builtIn == "" {
		return nil
	}
	t := &firewallTable{name: name}
	for chain := range strings.FieldsSeq(builtIn) {
		t.chains = append(t.chains, &firewallChain{name: chain, policy: "ACCEPT"})
	}
	return t
}

func (t *firewallTable) chain(name string) *firewallChain {
	if i := slices.IndexFunc(t.chains, func(c *firewallChain) bool { return c.name == name }); i >= 0 {
		return t.chains[i]
	}
	return nil
}

// ensureChain returns the named chain, which it creates if necessary.
func (t *firewallTable) ensureChain(name string) *firewallChain {
	c := t.chain(name)
	if c == nil {
		c = &firewallChain{name: name}
		i := slices.IndexFunc(t.chains, func(other *firewallChain) bool { return other.policy == "" && other.name > name })
		if i < 0 {
			i = len(t.chains)
		}
		t.chains = slices.Insert(t.chains, i, c)
	}
	return c
}

// addKubeProxyRules appends the chains and rules of a text in the format of iptables-save.
func (t *firewallTable) addKubeProxyRules(m *hardware.Machine, saved string) {
	for line := range strings.Lines(saved) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name, isChain := strings.CutPrefix(first, ":"); isChain {
			t.ensureChain(name)
		} else if first == "-A" {
			name, text, _ := strings.Cut(rest, " ")
			words, _ := shell.Fields(text, func(string) string { return "" }) // on error, the rule is listed without details
			rule := &firewallRule{}
			if rules, err := parseRules(m, words); err == nil {
				rule = rules[0]
			}
			rule.kubeProxyText = text
			c := t.ensureChain(name)
			c.rules = append(c.rules, rule)
		}
	}
}

// addUserRules appends the policies, chains and rules of another table, except kube-proxy's.
func (t *firewallTable) addUserRules(from *firewallTable) {
	for _, source := range from.chains {
		for _, rule := range source.rules {
			if rule.kubeProxyText == "" {
				c := t.ensureChain(source.name)
				c.rules = append(c.rules, rule)
			}
		}
		if !strings.HasPrefix(source.name, "KUBE-") {
			t.ensureChain(source.name).policy = source.policy
		}
	}
}

// hasUserRules reports whether the chain has rules other than kube-proxy's.
func (c *firewallChain) hasUserRules() bool {
	return slices.ContainsFunc(c.rules, func(r *firewallRule) bool { return r.kubeProxyText == "" })
}

// isEmpty reports whether the table is as it is after booting.
func (t *firewallTable) isEmpty() bool {
	return !slices.ContainsFunc(t.chains, func(c *firewallChain) bool { return c.policy != "ACCEPT" || len(c.rules) > 0 })
}

// countJumpsTo returns how many rules jump to a chain.
func (t *firewallTable) countJumpsTo(name string) (n int) {
	for _, c := range t.chains {
		for _, rule := range c.rules {
			if rule.target == name {
				n++
			}
		}
	}
	return n
}

// chainReaches reports whether a packet that enters one chain can get to another.
func (t *firewallTable) chainReaches(from, to string) bool {
	c := t.chain(from)
	return from == to || c != nil && slices.ContainsFunc(c.rules, func(r *firewallRule) bool { return t.chainReaches(r.target, to) })
}

// Input implements hardware.Firewall.
func (t *firewallTable) Input(p hardware.Packet) hardware.FirewallVerdict {
	verdict, _ := t.traverse(t.chain("INPUT"), p, true)
	return verdict
}

// Output implements hardware.Firewall.
func (t *firewallTable) Output(p hardware.Packet) hardware.FirewallVerdict {
	verdict, _ := t.traverse(t.chain("OUTPUT"), p, false)
	return verdict
}

// traverse sends a packet through a chain. If no rule decides, the verdict is the chain's policy.
func (t *firewallTable) traverse(c *firewallChain, p hardware.Packet, isInput bool) (verdict hardware.FirewallVerdict, decided bool) {
	for _, rule := range c.rules {
		if !rule.matches(p, isInput) {
			continue
		}
		if rule.target == "RETURN" {
			break
		}
		switch rule.target {
		case "ACCEPT":
			return hardware.FirewallAccept, true
		case "DROP":
			return hardware.FirewallDrop, true
		case "REJECT":
			return rejectVerdict(rule.rejectWith)
		}
		if next := t.chain(rule.target); next != nil {
			if verdict, decided := t.traverse(next, p, isInput); decided {
				return verdict, true
			}
		}
	}
	if c.policy == "DROP" {
		return hardware.FirewallDrop, false
	}
	return hardware.FirewallAccept, false
}

// formatRules returns the -A lines of the chains.
func formatRules(chains []*firewallChain) string {
	var b strings.Builder
	for _, c := range chains {
		for _, rule := range c.rules {
			fmt.Fprintln(&b, strings.TrimSpace("-A "+c.name+" "+rule.String()))
		}
	}
	return b.String()
}

// formatSave returns the table as iptables-save prints it.
func (t *firewallTable) formatSave() string {
	text := "*" + t.name + "\n"
	for _, c := range t.chains {
		text += fmt.Sprintf(":%s %s [0:0]\n", c.name, cmp.Or(c.policy, "-"))
	}
	return text + formatRules(t.chains) + "COMMIT\n"
}

// listFormat holds the options of iptables -L.
type listFormat struct{ numeric, verbose, lineNumbers bool }

// formatList returns a chain as iptables -L prints it. Packets are not counted.
func (t *firewallTable) formatList(c *firewallChain, f listFormat) string {
	var b strings.Builder
	switch {
	case c.policy == "":
		fmt.Fprintf(&b, "Chain %s (%d references)\n", c.name, t.countJumpsTo(c.name))
	case f.verbose:
		fmt.Fprintf(&b, "Chain %s (policy %s 0 packets, 0 bytes)\n", c.name, c.policy)
	default:
		fmt.Fprintf(&b, "Chain %s (policy %s)\n", c.name, c.policy)
	}
	row := func(number, packets, bytes, target, protocol, options, in, out, source, destination, details string) {
		if f.lineNumbers {
			fmt.Fprintf(&b, "%-4s ", number)
		}
		if f.verbose {
			fmt.Fprintf(&b, "%5s %5s ", packets, bytes)
		}
		fmt.Fprintf(&b, "%-10s %-4s %-3s ", target, protocol, options)
		if f.verbose {
			fmt.Fprintf(&b, "%-6s %-7s ", in, out)
		}
		fmt.Fprintf(&b, "%-20s %-20s%s\n", source, destination, strings.TrimRight(" "+details, " "))
	}
	row("num", "pkts", "bytes", "target", "prot", "opt", "in", "out", "source", "destination", "")
	anyInterface, anywhere := "any", "anywhere"
	if f.numeric {
		anyInterface, anywhere = "*", "0.0.0.0/0"
	}
	for i, r := range c.rules {
		protocol := cmp.Or(r.protocol.value, "all")
		source := anywhere
		destination := anywhere
		if number, known := protocolNumbers()[protocol]; known && f.numeric { // with -n, iptables 1.8.9 and 1.8.10 print the protocol as a number
			protocol = strconv.Itoa(number)
		}
		if r.source.isSet {
			source = r.source.negationPrefix("") + strings.TrimSuffix(r.source.value.String(), "/32")
		}
		if r.destination.isSet {
			destination = r.destination.negationPrefix("") + strings.TrimSuffix(r.destination.value.String(), "/32")
		}
		row(strconv.Itoa(i+1), "0", "0", r.target, r.protocol.negationPrefix("")+protocol, "--",
			r.inInterface.negationPrefix("")+cmp.Or(r.inInterface.value, anyInterface),
			r.outInterface.negationPrefix("")+cmp.Or(r.outInterface.value, anyInterface), source, destination, r.details())
	}
	return b.String()
}
