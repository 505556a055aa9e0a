package fetch

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models nsupdate (BIND 9.18) for the site DNS's A records other than machine names: update add, update delete and
// send. Leaves out: keys, prerequisites, other record types, and creating new names.

// pendingDNSUpdate holds the DNS changes that nsupdate has not sent yet.
type pendingDNSUpdate struct {
	*programCall
	name   string
	record hardware.DNSRecord
}

func nsupdate(c *programCall) int {
	if len(c.Args) > 2 || len(c.Args) == 2 && strings.HasPrefix(c.Args[1], "-") {
		return c.Refusef(1, "nsupdate: options are not modelled by ksim; usage: nsupdate [FILE]")
	}
	text, ok := c.ReadInputs(c.Args[1:])
	if !ok {
		return 1
	}
	u := &pendingDNSUpdate{programCall: c}
	for line := range strings.Lines(text) {
		words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "update "))
		switch {
		case len(words) == 0 || words[0] == "send":
			u.send()
		case words[0][0] == ';':
		default:
			if err := u.stageChange(words); err != nil {
				return c.Failf(1, "nsupdate: %s: %v", strings.TrimSpace(line), err)
			}
		}
	}
	u.send() // EOF sends pending changes, like an empty line
	return 0
}

// stageChange parses and stages "add NAME TTL [IN] A ADDRESS" or "delete NAME [TTL] [IN] [A [ADDRESS]]".
func (u *pendingDNSUpdate) stageChange(words []string) error {
	usage := sim.Refusalf("ksim knows only: update add NAME TTL A ADDRESS, update delete NAME [A [ADDRESS]], send")
	adds := words[0] == "add"
	if len(words) < 2 || !adds && words[0] != "delete" && words[0] != "del" {
		return usage
	}
	if name := strings.TrimSuffix(words[1], "."); name != u.name {
		record, known := u.Env.Machine.Datacenter().DNSRecord(name)
		if !known {
			return sim.Refusalf("only the name of the load balancer can be changed, with loadBalancer: {kind: dns}")
		}
		u.name, u.record = name, record
	}
	rest := slices.DeleteFunc(words[2:], func(w string) bool { return strings.EqualFold(w, "IN") })
	ttl, noTTL := strconv.ParseUint(strings.Join(rest[:min(len(rest), 1)], ""), 10, 31)
	if noTTL == nil {
		rest = rest[1:]
	}
	if len(rest) > 2 || len(rest) > 0 && !strings.EqualFold(rest[0], "A") || adds && (noTTL != nil || len(rest) < 2) {
		return usage
	}
	if len(rest) < 2 {
		u.record.Addresses = nil
		return nil
	}
	if ip, err := netip.ParseAddr(rest[1]); err != nil || !ip.Is4() {
		return fmt.Errorf("invalid rdata format: bad dotted quad")
	}
	u.record.Addresses = slices.DeleteFunc(slices.Clone(u.record.Addresses), func(a string) bool { return a == rest[1] })
	if adds { // all records of a name share the TTL of the most recently added one
		u.record = hardware.DNSRecord{Addresses: append(u.record.Addresses, rest[1]), TTL: time.Duration(ttl) * time.Second}
	}
	return nil
}

// send applies the pending changes to the site DNS.
func (u *pendingDNSUpdate) send() {
	if u.name == "" {
		return
	}
	dc, has := u.Env.Machine.Datacenter(), "no address"
	if len(u.record.Addresses) > 0 {
		has = strings.Join(u.record.Addresses, ", ")
	}
	u.Proc.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "RecordChanged", Object: "record/" + u.name,
		Machine: u.Env.Machine.Name, Component: "nsupdate",
		Message: fmt.Sprintf("the name %s now has %s; clients get the old answer until its TTL ends", u.name, has)})
	dc.SetDNSRecord(u.name, u.record)
	u.name = ""
}
