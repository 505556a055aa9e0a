package hostctl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models iptables and iptables-save (1.8.10, nf_tables): rules of the filter table that accept, drop or reject packets in
// INPUT and OUTPUT, directly or through chains of one's own. They last until the machine reboots. Leaves out, with a
// notice: FORWARD, changes to other tables and to the rules of a running kube-proxy, and other matches and targets. Leaves out
// also packet counters and iptables-restore.

const iptablesVersion = "v1.8.10 (nf_tables)"

// Errors that iptables prints without a usage hint, with exit status 1. Any other error is a usage error, with exit status 2.
var (
	errNoSuchChain   = errors.New("No chain/target/match by that name")
	errNoSuchRule    = errors.New("Bad rule (does a matching rule exist in that chain?)")
	errChainExists   = errors.New("Chain already exists")
	errChainInUse    = errors.New("Device or resource busy")
	errChainLoop     = errors.New("Too many links")
	errBadPolicy     = errors.New("Bad policy name")
	errNotBuiltIn    = errors.New("Bad built-in chain name")
	errInsertIndex   = errors.New("Index of insertion too big")
	errDeletionIndex = errors.New("Index of deletion too big")
	errInvalidRule   = errors.New("Invalid argument")
)

// iptablesCommand is one call of iptables.
type iptablesCommand struct {
	*programCall
	listFormat
	tableName string
	verb      string   // the letter of the command, such as A
	operands  []string // the words after the command: a chain, and a position or policy
	ruleWords []string
	table     *firewallTable // a copy of the machine's table, with kube-proxy's rules
}

// currentTable returns a copy of one of the machine's tables, or nil if there is no such table.
func currentTable(c *programCall, name string) *firewallTable {
	t, m := newFirewallTable(name), c.Env.Machine
	// The administrator's rules come first, so that they keep their positions.
	if own, ok := m.Firewall().(*firewallTable); ok && name == "filter" {
		t.addUserRules(own)
	}
	if rules := admin.ClusterOf(c.Env).KubeProxyRules(m.Name); rules != nil && (name == "filter" || name == "nat") {
		t.addKubeProxyRules(m, rules.FormatIPTablesSave(name))
	}
	return t
}

func runIPTables(c *programCall) int {
	command := &iptablesCommand{programCall: c, tableName: "filter"}
	err := command.parseArguments(c.Args[1:])
	if err == nil && command.verb != "V" && !c.Env.HasCapability("NET_ADMIN") {
		return denyRuleAccess(c, "iptables")
	}
	if err == nil {
		err = command.run()
	}
	_, isRefusal := errors.AsType[*sim.Refusal](err)
	switch {
	case err == nil:
		return 0
	case isRefusal:
		return c.Failf(2, "iptables: %v", err)
	case slices.Contains([]error{errNoSuchChain, errNoSuchRule, errChainExists, errChainInUse, errChainLoop, errBadPolicy, errNotBuiltIn,
		errInsertIndex, errDeletionIndex, errInvalidRule}, err):
		return c.Failf(1, "iptables: %v.", err)
	}
	return c.Failf(2, "iptables %s: %v\nTry `iptables -h' or 'iptables --help' for more information.", iptablesVersion, err)
}

// denyRuleAccess fails as the named program does without the capability NET_ADMIN.
func denyRuleAccess(c *programCall, name string) int {
	return c.Failf(4, "%s %s: Could not fetch rule set generation id: Permission denied (you must be root)", name, iptablesVersion)
}

// splitIPTablesArguments separates grouped options such as -nvL, and values that are joined to their option with "=".
func splitIPTablesArguments(args []string) (words []string) {
	for _, arg := range args {
		option, value, joined := strings.Cut(arg, "=")
		switch {
		case joined && strings.HasPrefix(arg, "--"):
			words = append(words, option, value)
		case len(arg) > 2 && arg[0] == '-' && strings.Trim(arg[1:], "nvxwLSZF") == "":
			for _, letter := range arg[1:] {
				words = append(words, "-"+string(letter))
			}
		default:
			words = append(words, arg)
		}
	}
	return words
}

// notModeled returns the error for an input that the real iptables accepts but ksim does not model.
func notModeled(what string) error { return sim.Refusalf("%s is not modelled by ksim", what) }

// The long options of iptables, and of the matches and targets that ksim models.
const (
	modeledIPTablesOptions = `append check comment ctstate delete delete-chain destination destination-port destination-ports dport dports
		dst exact flush in-interface insert jump line-numbers list list-rules match new-chain numeric out-interface policy protocol
		reject-with replace source source-port source-ports sport sports src state syn table verbose version wait zero`
	unmodeledIPTablesOptions = `ctdir ctexpire ctorigdst ctorigdstport ctorigsrc ctorigsrcport ctproto ctrepldst ctrepldstport ctreplsrc
		ctreplsrcport ctstatus fragments help ipv4 modprobe rename-chain set-counters tcp-option`
)

// isUnmodeledIPTablesOption reports whether the real iptables understands a word that ksim does not: an option that ksim lacks, an
// abbreviated long option, or a short option that is joined to its value.
func isUnmodeledIPTablesOption(word string) bool {
	name := strings.TrimLeft(word, "-")
	switch {
	case name == word || name == "" || slices.Contains(strings.Fields(modeledIPTablesOptions), name):
		return false
	case strings.HasPrefix(word, "--"):
		return abbreviates(name, strings.Fields(modeledIPTablesOptions+" "+unmodeledIPTablesOptions)...)
	case len(name) == 1:
		return name == "E" || name == "h" || name == "c"
	}
	const shortOptions = "AIDCRLSFZNXPEsdiojgmtwWnvx"
	return strings.Contains(shortOptions, name[:1])
}

func (c *iptablesCommand) parseArguments(args []string) error {
	verbs := map[string]string{"--append": "-A", "--insert": "-I", "--delete": "-D", "--check": "-C", "--replace": "-R", "--flush": "-F",
		"--list": "-L", "--list-rules": "-S", "--policy": "-P", "--new-chain": "-N", "--new": "-N", "--delete-chain": "-X", "--zero": "-Z",
		"--version": "-V"}
	words := splitIPTablesArguments(args)
	takeOperands := func(limit int) (operands []string) {
		for len(operands) < limit && len(words) > 0 && !strings.HasPrefix(words[0], "-") && words[0] != "!" {
			operands, words = append(operands, words[0]), words[1:]
		}
		return operands
	}
	for len(words) > 0 {
		word := cmp.Or(verbs[words[0]], words[0])
		words = words[1:]
		switch word {
		case "-A", "-I", "-D", "-C", "-R", "-F", "-L", "-S", "-P", "-N", "-X", "-Z", "-V":
			if slices.Contains([]string{"LZ", "ZL", "SZ", "ZS", "FZ", "ZF"}, c.verb+word[1:]) {
				return notModeled("-Z together with another command")
			}
			if c.verb != "" {
				return fmt.Errorf("Cannot use %s with -%s", word, c.verb)
			}
			c.verb, c.operands = word[1:], takeOperands(2)
		case "-t", "--table":
			c.tableName = strings.Join(takeOperands(1), "")
		case "-w", "--wait", "-W", "--wait-interval":
			takeOperands(1)
		case "-n", "--numeric":
			c.numeric = true
		case "-v", "--verbose":
			c.verbose = true
		case "--line-numbers", "--line-number", "--line":
			c.lineNumbers = true
		case "-x", "--exact", "-4":
		default:
			c.ruleWords = append(c.ruleWords, word)
		}
	}
	takesRule := slices.Contains([]string{"A", "I", "D", "C", "R"}, c.verb) // for these commands, parseRules checks the options later
	if i := slices.IndexFunc(c.ruleWords, isUnmodeledIPTablesOption); i >= 0 && !takesRule {
		return notModeled("the option " + c.ruleWords[i])
	}
	if c.verb == "" {
		return errors.New("no command specified")
	}
	if strings.Contains("LSFXZ", c.verb) && len(c.ruleWords) == 1 && c.operands == nil && !strings.HasPrefix(c.ruleWords[0], "-") {
		c.operands, c.ruleWords = c.ruleWords, nil // the chain name follows other options, as in iptables -L -n INPUT
	}
	if !strings.Contains("AIDCR", c.verb) && c.ruleWords != nil {
		return fmt.Errorf("Illegal option `%s' with this command", c.ruleWords[0])
	}
	if c.verb == "D" && len(c.operands) > 1 && c.ruleWords != nil { // a rule is named by its number or by its options, not by both
		return fmt.Errorf("Illegal option `%s' with this command", c.ruleWords[0])
	}
	if strings.Contains("FXN", c.verb) && len(c.operands) > 1 {
		return fmt.Errorf("Bad argument `%s'", c.operands[1])
	}
	if strings.Contains("AIDCRPN", c.verb) && c.operands == nil {
		return fmt.Errorf("option \"-%s\" requires an argument", c.verb)
	}
	return nil
}

func (c *iptablesCommand) run() error {
	c.table = currentTable(c.programCall, c.tableName)
	switch {
	case c.tableName == "security":
		return notModeled("the table security")
	case (c.verb == "L" || c.verb == "S") && len(c.operands) > 1:
		return notModeled("listing a single rule")
	case c.table == nil:
		return fmt.Errorf("table '%s' does not exist", c.tableName)
	}
	chains := slices.Clone(c.table.chains)
	if c.operands != nil && c.verb != "N" {
		chains = []*firewallChain{c.table.chain(c.operands[0])}
		if chains[0] == nil {
			return errNoSuchChain
		}
	}
	switch c.verb {
	case "V":
		c.Printf("iptables %s\n", iptablesVersion)
	case "L":
		lists := make([]string, len(chains))
		for i, chain := range chains {
			lists[i] = c.table.formatList(chain, c.listFormat)
		}
		c.Printf("%s", strings.Join(lists, "\n"))
		if c.verbose && slices.ContainsFunc(chains, (*firewallChain).hasUserRules) {
			c.Env.Machine.ReportUnmodeled("iptables shows 0 packets and bytes for every rule", "a real machine counts those that a rule matches")
		}
	case "S":
		c.printRuleSpecs(chains)
	case "Z":
	default:
		return c.change(chains)
	}
	return nil
}

func (c *iptablesCommand) printRuleSpecs(chains []*firewallChain) {
	for _, chain := range chains {
		if chain.policy != "" {
			c.Printf("-P %s %s\n", chain.name, chain.policy)
		} else {
			c.Printf("-N %s\n", chain.name)
		}
	}
	c.Printf("%s", formatRules(chains))
}

// change applies the command to the copy of the table, and then to the machine.
func (c *iptablesCommand) change(chains []*firewallChain) (err error) {
	switch c.verb {
	case "F":
		c.flush(chains)
	case "X":
		err = c.deleteChains(chains)
	case "N":
		err = c.createChain(c.operands[0])
	case "P":
		err = c.setPolicy(chains[0])
	default:
		err = c.changeRules(chains[0])
	}
	if err != nil || c.tableName != "filter" || c.verb == "C" {
		return err
	}
	own := newFirewallTable("filter")
	own.addUserRules(c.table)
	if !own.isEmpty() {
		c.Env.Machine.SetFirewall(own)
		c.reportBlockedUnsimulatedTraffic(own)
	} else if c.Env.Machine.Firewall() != nil {
		c.Env.Machine.SetFirewall(nil)
	}
	return nil
}

func (c *iptablesCommand) reportUnmodeled(realEffect string) {
	c.Env.Machine.ReportUnmodeled("iptables "+program.JoinArgs(c.Args[1:])+" has no effect", realEffect)
}

// flush empties chains. kube-proxy's rules in the filter table survive: they only make connections to Services without endpoints fail
// faster, and a real kube-proxy would soon restore them.
func (c *iptablesCommand) flush(chains []*firewallChain) {
	m := c.Env.Machine
	if c.tableName == "nat" && formatRules(chains) != "" {
		if c.operands != nil || slices.ContainsFunc(m.Processes(), func(p *hardware.Process) bool { return p.Name == "kube-proxy" }) {
			c.reportUnmodeled("on a real node Services are unreachable until kube-proxy restores its rules")
		} else {
			admin.ClusterOf(c.Env).KubeProxyRules(m.Name).Flush()
		}
	}
	for _, chain := range chains {
		chain.rules = nil
	}
}

func (c *iptablesCommand) createChain(name string) error {
	switch {
	case isVerdict(name) || isUnmodeledTarget(name):
		return errors.New("chain name may not clash with target name")
	case c.table.chain(name) != nil:
		return errChainExists
	case c.tableName != "filter" || strings.HasPrefix(name, "KUBE-"):
		c.reportUnmodeled("a real machine keeps the chain")
	}
	c.table.ensureChain(name)
	return nil
}

// isVerdict reports whether a target is one of those that ksim models, apart from jumps to chains.
func isVerdict(target string) bool {
	return slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, target)
}

func (c *iptablesCommand) deleteChains(chains []*firewallChain) error {
	for _, chain := range chains {
		switch {
		case c.operands == nil && (chain.policy != "" || strings.HasPrefix(chain.name, "KUBE-")):
		case chain.policy != "":
			return errInvalidRule
		case len(chain.rules) > 0 || c.table.countJumpsTo(chain.name) > 0:
			return errChainInUse
		default:
			c.table.chains = slices.DeleteFunc(c.table.chains, func(other *firewallChain) bool { return other == chain })
		}
	}
	return nil
}

func (c *iptablesCommand) setPolicy(chain *firewallChain) error {
	switch {
	case len(c.operands) < 2:
		return errors.New("-P requires a chain and a policy")
	case chain.policy == "":
		return errNotBuiltIn
	case c.operands[1] != "ACCEPT" && c.operands[1] != "DROP":
		return errBadPolicy
	}
	chain.policy = c.operands[1]
	if chain.policy == "DROP" && (c.tableName != "filter" || chain.name == "FORWARD") {
		c.reportUnmodeled("on a real node it drops packets, such as those of pods")
	}
	return nil
}

// changeRules runs the commands that take a rule or its position.
func (c *iptablesCommand) changeRules(chain *firewallChain) error {
	position := 0
	if len(c.operands) > 1 {
		position, _ = strconv.Atoi(c.operands[1]) // 0 on error
		if c.verb == "A" || c.verb == "C" {
			return fmt.Errorf("Bad argument `%s'", c.operands[1])
		} else if position < 1 {
			return fmt.Errorf("Invalid rule number `%s'", c.operands[1])
		}
	}
	rules, err := parseRules(c.Env.Machine, c.ruleWords)
	switch {
	case err != nil:
		return err
	case c.verb == "R" && position == 0:
		return errors.New("-R requires a rule number")
	case c.verb == "C" || c.verb == "D" && position == 0:
		return c.deleteMatching(chain, rules)
	case c.verb == "D" || c.verb == "R":
		if position > len(chain.rules) {
			return errDeletionIndex
		}
		c.deleteAt(chain, position-1)
		if c.verb == "D" {
			return nil
		}
	case c.verb == "A":
		position = len(chain.rules) + 1
	case position > len(chain.rules)+1:
		return errInsertIndex
	}
	if err := c.checkNewRule(chain, rules[0]); err != nil {
		return err
	}
	chain.rules = slices.Insert(chain.rules, max(position-1, 0), rules...)
	return nil
}

// deleteMatching deletes the first occurrence of each rule from the copy of the table.
func (c *iptablesCommand) deleteMatching(chain *firewallChain, rules []*firewallRule) error {
	for _, rule := range rules {
		i := slices.IndexFunc(chain.rules, func(other *firewallRule) bool { return other.String() == rule.String() })
		switch {
		case i < 0 && (c.tableName == "filter" || c.verb == "C"):
			return errNoSuchRule
		case i < 0: // the rule may exist on a real machine, because ksim stores added rules only for the filter table
			c.reportUnmodeled("")
		case c.verb == "D":
			c.deleteAt(chain, i)
		}
	}
	return nil
}

func (c *iptablesCommand) deleteAt(chain *firewallChain, i int) {
	if chain.rules[i].kubeProxyText != "" {
		c.reportUnmodeled("on a real node kube-proxy's rule is missing until it restores it")
	}
	chain.rules = slices.Delete(chain.rules, i, i+1)
}

// checkNewRule returns an error for a rule that iptables rejects, and reports a rule that ksim accepts but does not apply.
func (c *iptablesCommand) checkNewRule(chain *firewallChain, r *firewallRule) error {
	next := c.table.chain(r.target)
	switch {
	case chain.name == "INPUT" && r.outInterface.isSet:
		return errors.New("Can't use -o with INPUT")
	case chain.name == "OUTPUT" && r.inInterface.isSet:
		return errors.New("Can't use -i with OUTPUT")
	case r.target != "" && !isVerdict(r.target) && next == nil && !isUnmodeledTarget(r.target):
		return fmt.Errorf("Chain '%s' does not exist", r.target)
	case next != nil && next.policy != "", r.rejectWith == "tcp-reset" && r.protocol.value != "tcp":
		return errInvalidRule
	case next != nil && c.table.chainReaches(next.name, chain.name):
		return errChainLoop
	case c.tableName != "filter" || chain.name == "FORWARD" || strings.HasPrefix(chain.name, "KUBE-") || r.unmodeled != nil ||
		isUnmodeledTarget(r.target):
		c.reportUnmodeled("a real machine applies the rule, but ksim only filters INPUT and OUTPUT by address, protocol, port and state")
	}
	return nil
}

func iptablesSave(c *programCall) int {
	f := pflag.NewFlagSet("iptables-save", pflag.ContinueOnError)
	only := f.StringP("table", "t", "", "")
	if !parseFlags(c, f) {
		return 1
	}
	if !c.Env.HasCapability("NET_ADMIN") {
		return denyRuleAccess(c, "iptables-save")
	}
	names := []string{"filter", "nat"}
	if *only != "" {
		names = []string{*only}
	}
	now := c.Env.Machine.Clock().Now().UTC().Format(time.ANSIC)
	for _, name := range names {
		t := currentTable(c, name)
		if t == nil {
			return c.Failf(1, "iptables-save %s: Table `%s' does not exist", iptablesVersion, name)
		}
		if !t.isEmpty() || *only != "" { // a table exists only once something has used it
			c.Printf("# Generated by iptables-save %s on %s\n%s# Completed on %[2]s\n", iptablesVersion, now, t.formatSave())
		}
	}
	return 0
}
