package kubeproxy

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models how the Linux kernel applies kube-proxy's rules (pkg/proxy/iptables/proxier.go, v1.36): each new connection is
// assigned a random endpoint and keeps it for all its packets (netfilter's nat table with the statistic and recent
// modules). Connections are rejected if there are no endpoints, and dropped if there are no local ones. Leaves out:
// IPVS and nftables, and conntrack limits and timeouts.

// RuleTable holds the Service rules in a machine's kernel, which route packets for Service ports. Create one per machine.
// It is cleared on every boot.
type RuleTable struct {
	machine *hardware.Machine
	kernel  *sim.Kernel
	random  *sim.RandomStream // created on first use
	writer  *proxy            // the kube-proxy that is running, or nil
	rules   ruleSet
	// the results of the lookups since the rules took effect; a nil value means that there is no rule
	byAddress  map[string]*Rule
	byNodePort map[int]*Rule
	lastSync   sim.Time
	// the rules that are being written, if any; they take effect at pendingRulesActiveAt
	pendingRules         ruleSet
	pendingRulesActiveAt sim.Time
	affinity             map[affinityKey]affinityEntry // session affinity state
}

// affinityEntry records the endpoint and time of a client's last connection to a Service port.
type affinityEntry struct {
	endpoint string
	lastUsed sim.Time
}

// NewRuleTable creates an empty table for a machine and routes the machine's connections through it. The table is cleared
// on every boot.
func NewRuleTable(m *hardware.Machine) *RuleTable {
	t := &RuleTable{machine: m, kernel: m.Datacenter().Kernel(), byAddress: map[string]*Rule{}, byNodePort: map[int]*Rule{}}
	m.OnBoot(t.Flush)
	m.SetOutboundPacketFilter(t.Translate)
	m.SetUDPPacketFilter(t.translateUDP)
	m.SetInboundPacketFilter(t.translateNodePort)
	return t
}

// Flush removes all rules.
func (t *RuleTable) Flush() {
	t.update()
	t.setRules(ruleSet{})
	t.affinity = nil
}

// scheduleReplace schedules the rules to be replaced at the given time. Like iptables-restore, it commits them atomically.
func (t *RuleTable) scheduleReplace(rules ruleSet, at sim.Time) {
	t.commitPending()
	t.pendingRules, t.pendingRulesActiveAt = rules, at
}

// update brings the table up to the present. It must be called before the rules are read.
func (t *RuleTable) update() {
	if t.writer != nil {
		t.writer.catchUp()
	}
	t.commitPending()
}

// commitPending activates the pending rules if their write has finished.
func (t *RuleTable) commitPending() {
	if t.pendingRules.exists() && t.kernel.Now() >= t.pendingRulesActiveAt {
		t.lastSync = t.pendingRulesActiveAt
		t.setRules(t.pendingRules)
	}
}

func (t *RuleTable) setRules(rules ruleSet) {
	t.rules = rules
	t.pendingRules = ruleSet{}
	clear(t.byAddress)
	clear(t.byNodePort)
}

// Lookup returns the rule for "clusterIP:port".
func (t *RuleTable) Lookup(address string) (Rule, bool) {
	t.update()
	rule, known := t.byAddress[address]
	if !known {
		rule = t.rules.forAddress(address)
		t.byAddress[strings.Clone(address)] = rule // cloning the key keeps the caller's string from escaping to the heap
	}
	if rule == nil {
		return Rule{}, false
	}
	return *rule, true
}

// LastSync returns when the current rules took effect.
func (t *RuleTable) LastSync() sim.Time {
	t.update()
	return t.lastSync
}

// LagsBehind reports whether kube-proxy is running and its rules do not yet include this version of an object. The object must be a
// Service, or an EndpointSlice or Endpoints object, whichever the proxy watches.
func (t *RuleTable) LagsBehind(object api.Object) bool {
	t.update()
	if t.writer == nil {
		return false
	}
	if !t.rules.exists() {
		return true
	}
	snapshot := t.rules.endpoints
	if _, isService := object.(*corev1.Service); isService {
		snapshot = t.rules.services
	}
	known := snapshot.Get(api.KeyOf(object))
	return known == nil || api.EtcdRevisionOf(known) < api.EtcdRevisionOf(object)
}

// Translate applies the rules to a new connection that starts on this machine or enters the cluster through it. source is the
// client's IP address. The write that the rule was built from becomes the cause of subsequent events.
func (t *RuleTable) Translate(source, host string, port int) (to string, verdict hardware.PacketVerdict) {
	address := host + ":" + strconv.Itoa(port)
	rule, ok := t.Lookup(address)
	if !ok {
		return "", hardware.VerdictPassed
	}
	t.kernel.SetCause(t.kernel.Trace().EventOfRevision(rule.Revision))
	if len(rule.Endpoints) == 0 {
		return "", hardware.VerdictRejected
	}
	endpoints := rule.EndpointsFrom(t.machine.Name)
	if len(endpoints) == 0 {
		return "", hardware.VerdictDropped
	}
	return t.pickEndpoint(source, &rule, endpoints), hardware.VerdictTranslated
}

// translateUDP is like Translate, but for datagrams. A flow keeps its endpoint as long as the rule contains it.
func (t *RuleTable) translateUDP(source, host string, port int, flow string) (to string, verdict hardware.PacketVerdict) {
	if rule, _ := t.Lookup("UDP/" + host + ":" + strconv.Itoa(port)); slices.Contains(rule.Endpoints, flow) {
		return flow, hardware.VerdictTranslated
	}
	return t.Translate(source, "UDP/"+host, port)
}

// translateNodePort applies the rules to an incoming connection to one of the machine's ports.
func (t *RuleTable) translateNodePort(source string, port int) (to string, verdict hardware.PacketVerdict) {
	t.update()
	rule, known := t.byNodePort[port]
	if !known {
		rule = t.rules.forNodePort(port)
		t.byNodePort[port] = rule
	}
	if rule == nil {
		return "", hardware.VerdictPassed
	}
	t.kernel.SetCause(t.kernel.Trace().EventOfRevision(rule.Revision))
	endpoints := rule.Endpoints
	if len(endpoints) == 0 {
		return "", hardware.VerdictRejected
	}
	if rule.ExternalLocalEndpoints != nil && t.isOtherMachine(source) {
		endpoints = endpointsOnNode(rule.ExternalLocalEndpoints, t.machine.Name)
		if len(endpoints) == 0 {
			return "", hardware.VerdictDropped
		}
	}
	return t.pickEndpoint(source, rule, endpoints), hardware.VerdictTranslated
}

// isOtherMachine reports whether an address is neither this machine's nor a pod's. Only traffic from there counts as external
// (the KUBE-EXT chains in pkg/proxy/iptables/proxier.go).
func (t *RuleTable) isOtherMachine(address string) bool {
	return !t.machine.HasAddress(address) && !t.machine.Datacenter().IsPodAddress(address)
}

// affinityKey identifies a client of a Service port.
type affinityKey struct{ source, clusterIP string }

// pickEndpoint chooses an endpoint: the client's previous one while session affinity lasts, and otherwise a random one.
func (t *RuleTable) pickEndpoint(source string, rule *Rule, endpoints []string) string {
	now := t.kernel.Now()
	key := affinityKey{source, rule.ClusterIP}
	if rule.SessionAffinityTimeout > 0 {
		if c, ok := t.affinity[key]; ok && now.Sub(c.lastUsed) < rule.SessionAffinityTimeout &&
			slices.Contains(endpoints, c.endpoint) {
			t.affinity[key] = affinityEntry{c.endpoint, now}
			return c.endpoint
		}
	}
	if t.random == nil {
		t.random = t.kernel.Rand("netfilter/" + t.machine.Name)
	}
	endpoint := endpoints[t.random.IntN(len(endpoints))]
	if rule.SessionAffinityTimeout > 0 {
		if t.affinity == nil {
			t.affinity = map[affinityKey]affinityEntry{}
		}
		t.affinity[key] = affinityEntry{endpoint, now}
	}
	return endpoint
}
