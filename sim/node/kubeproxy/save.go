package kubeproxy

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
)

// Models the iptables-save output for kube-proxy's rules (pkg/proxy/iptables/proxier.go, v1.36), with the real chain
// names. Leaves out: the rules for masquerading, forwarding, session affinity and external traffic policies.

// FormatIPTablesSave renders one of the kernel's tables, filter or nat, in the format of iptables-save.
func (t *RuleTable) FormatIPTablesSave(table string) string {
	t.update()
	chains, hooks := []string{"KUBE-SERVICES"}, []string{"FORWARD", "OUTPUT"}
	builtIn := []string{"INPUT", "FORWARD", "OUTPUT"}
	if table == "nat" {
		chains, hooks = append(chains, "KUBE-NODEPORTS"), []string{"PREROUTING", "OUTPUT"}
		builtIn = []string{"PREROUTING", "INPUT", "OUTPUT", "POSTROUTING"}
	}
	rules := map[string][]string{} // the rule lines, by chain
	add := func(chain, format string, args ...any) {
		chains = append(chains, chain)
		rules[chain] = append(rules[chain], fmt.Sprintf(format, args...))
	}
	for _, rule := range t.rules.all() {
		t.renderRule(rule, table == "nat", add)
	}
	if table == "nat" {
		add("KUBE-SERVICES", `-m comment --comment "kubernetes service nodeports; NOTE: this must be the last rule in `+
			`this chain" -m addrtype --dst-type LOCAL -j KUBE-NODEPORTS`)
	}
	if !t.rules.exists() { // kube-proxy has not written any rules since the machine booted
		chains, hooks = nil, nil
	}
	slices.Sort(chains)
	chains = slices.Compact(chains)
	var b strings.Builder
	fmt.Fprintf(&b, "*%s\n", table)
	for _, chain := range builtIn {
		fmt.Fprintf(&b, ":%s ACCEPT [0:0]\n", chain)
	}
	for _, chain := range chains {
		fmt.Fprintf(&b, ":%s - [0:0]\n", chain)
	}
	for _, chain := range hooks {
		fmt.Fprintf(&b, "-A %s -m comment --comment \"kubernetes service portals\" -j KUBE-SERVICES\n", chain)
	}
	for _, chain := range chains {
		for _, rule := range rules[chain] {
			fmt.Fprintf(&b, "-A %s %s\n", chain, rule)
		}
	}
	return b.String() + "COMMIT\n"
}

// renderRule adds the lines for one Service port to the nat or the filter table.
func (t *RuleTable) renderRule(r *Rule, nat bool, add func(chain, format string, args ...any)) {
	cut := strings.IndexByte(r.ClusterIP, '/') + 1
	protocol := cmp.Or(strings.ToLower(strings.TrimSuffix(r.ClusterIP[:cut], "/")), "tcp")
	ip, port, _ := strings.Cut(r.ClusterIP[cut:], ":")
	const match = `-d %s/32 -p %s -m comment --comment "%s %s" -m %[2]s --dport %[5]s -j %s`
	endpoints := r.Endpoints
	service := chainName("SVC", r.Name+protocol)
	if r.InternalLocalEndpoints != nil {
		endpoints, service = endpointsOnNode(r.InternalLocalEndpoints, t.machine.Name), chainName("SVL", r.Name+protocol)
	}
	switch {
	case !nat && len(r.Endpoints) == 0:
		add("KUBE-SERVICES", match, ip, protocol, r.Name, "has no endpoints", port,
			"REJECT --reject-with icmp-port-unreachable")
	case !nat && len(endpoints) == 0:
		add("KUBE-SERVICES", match, ip, protocol, r.Name, "has no local endpoints", port, "DROP")
	}
	if !nat || len(endpoints) == 0 {
		return
	}
	add("KUBE-SERVICES", match, ip, protocol, r.Name, "cluster IP", port, service)
	if r.NodePort != 0 {
		external := chainName("EXT", r.Name+protocol)
		add("KUBE-NODEPORTS", `-p %s -m comment --comment %q -m %[1]s --dport %[3]d -j %s`, protocol, r.Name, r.NodePort,
			external)
		add(external, "-j %s", service)
	}
	for i, endpoint := range endpoints {
		chain := chainName("SEP", r.Name+protocol+endpoint)
		chance := ""
		if left := int64(len(endpoints) - i); left > 1 { // the kernel stores the probability in 31 bits
			bits := (1<<31 + left/2) / left
			chance = fmt.Sprintf(" -m statistic --mode random --probability 0.%011d", (bits*48828125+1<<19)>>20)
		}
		add(service, `-m comment --comment "%s -> %s"%s -j %s`, r.Name, endpoint, chance, chain)
		add(chain, `-p %s -m comment --comment %q -m %[1]s -j DNAT --to-destination %[3]s`, protocol, r.Name, endpoint)
	}
}

// chainName derives a chain name from a hash, as upstream's portProtoHash does.
func chainName(kind, of string) string {
	sum := sha256.Sum256([]byte(of))
	return "KUBE-" + kind + "-" + base32.StdEncoding.EncodeToString(sum[:])[:16]
}
