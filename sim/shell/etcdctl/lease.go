package etcdctl

import (
	"fmt"
	"strconv"
	"time"

	"ksim/sim/raft"
)

// Models etcdctl lease (ctlv3/command/lease_command.go and client/v3/lease.go, v3.6).

func (c *invocation) leaseCommand() *command {
	lease := &command{Use: "lease <subcommand>", Short: "Lease related commands"}
	ttl := &command{Use: "timetolive <leaseID> [options]", Short: "Get lease information"}
	keys := ttl.Flags().Bool("keys", false, "Get keys attached to this lease")
	ttl.Run = c.wrapCobraRun(func(cmd *command, args []string) error { return c.leaseTimeToLive(cmd, args, *keys) })
	alive := &command{Use: "keep-alive [options] <leaseID>", Short: "Keeps leases alive (renew)"}
	once := alive.Flags().Bool("once", false,
		"Resets the keep-alive time to its original value and cobrautl.Exits immediately")
	alive.Run = c.wrapCobraRun(func(cmd *command, args []string) error { return c.leaseKeepAlive(cmd, args, *once) })
	lease.AddCommand(
		&command{Use: "grant <ttl>", Short: "Creates leases", Run: c.wrapCobraRun(c.leaseGrant)},
		&command{Use: "revoke <leaseID>", Short: "Revokes leases", Run: c.wrapCobraRun(c.leaseRevoke)},
		&command{Use: "list", Short: "List all active leases", Run: c.wrapCobraRun(c.leaseList)}, ttl, alive)
	return lease
}

func parseLeaseID(arg string) (int64, error) {
	id, err := strconv.ParseInt(arg, 16, 64)
	if err != nil {
		return 0, exitErrorf(exitBadArgs, "bad lease ID arg (%w), expecting ID in Hex", err)
	}
	return id, nil
}

func (c *invocation) leaseGrant(cmd *command, args []string) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "lease grant command needs TTL argument")
	}
	ttl, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return exitErrorf(exitBadArgs, "bad TTL (%w)", err)
	}
	// As in the real command, read the timeout before connect applies the environment, so ETCDCTL_COMMAND_TIMEOUT has no effect.
	timeout := c.globalFlags.commandTimeout
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := sendRequest[*raft.LeaseGrantResponse](c, client, &raft.LeaseGrantRequest{TTL: ttl}, timeout)
	if err != nil {
		return fmt.Errorf("failed to grant lease (%w)", err)
	}
	return c.printResult((*leaseGrantResult)(r))
}

func (c *invocation) leaseRevoke(cmd *command, args []string) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "lease revoke command needs 1 argument")
	}
	id, err := parseLeaseID(args[0])
	if err != nil {
		return err
	}
	// As in the real command, read the timeout before connect applies the environment, so ETCDCTL_COMMAND_TIMEOUT has no effect.
	timeout := c.globalFlags.commandTimeout
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := sendRequest[*raft.LeaseRevokeResponse](c, client, &raft.LeaseRevokeRequest{ID: id}, timeout)
	if err != nil {
		return fmt.Errorf("failed to revoke lease (%w)", err)
	}
	return c.printResult(&leaseRevokeResult{id, r})
}

func (c *invocation) leaseTimeToLive(cmd *command, args []string, keys bool) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "lease timetolive command needs lease ID as argument")
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	id, err := parseLeaseID(args[0])
	if err != nil {
		return err
	}
	request := &raft.LeaseTimeToLiveRequest{ID: id, Keys: keys}
	r, err := sendRequest[*raft.LeaseTimeToLiveResponse](c, client, request, noTimeout)
	if err != nil {
		return &statusError{exitBadConnection, err}
	}
	return c.printResult(&leaseTTLResult{r, keys})
}

func (c *invocation) leaseList(cmd *command, _ []string) error {
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := sendRequest[*raft.LeaseLeasesResponse](c, client, &raft.LeaseLeasesRequest{}, noTimeout)
	if err != nil {
		return &statusError{exitBadConnection, err}
	}
	return c.printResult((*leaseListResult)(r))
}

// leaseKeepAlive renews a lease once, or repeatedly at a third of its TTL until it expires or is revoked.
func (c *invocation) leaseKeepAlive(cmd *command, args []string, once bool) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "lease keep-alive command needs lease ID as argument")
	}
	id, err := parseLeaseID(args[0])
	if err != nil {
		return err
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	for {
		r, err := sendRequest[*raft.LeaseKeepAliveResponse](c, client, &raft.LeaseKeepAliveRequest{ID: id}, noTimeout)
		switch {
		case err != nil:
			return &statusError{exitBadConnection, err}
		case r.TTL <= 0 && once:
			return &statusError{exitBadConnection, raft.ErrLeaseNotFound}
		case r.TTL <= 0:
			if c.globalFlags.output == "simple" {
				c.Printf("lease %016x expired or revoked.\n", id)
			}
			return nil
		}
		if err := c.printResult((*leaseKeepAliveResult)(r)); err != nil || once {
			return err
		}
		// The client checks every 500ms whether a third of the TTL has passed (retryConnWait in client/v3/lease.go).
		const pollInterval = 500 * time.Millisecond
		c.proc.Sleep((time.Duration(r.TTL)*time.Second/3 + pollInterval - 1) / pollInterval * pollInterval)
	}
}

// Printable results of the lease subcommands.
type (
	leaseGrantResult  raft.LeaseGrantResponse
	leaseRevokeResult struct {
		id int64
		*raft.LeaseRevokeResponse
	}
	leaseTTLResult struct {
		*raft.LeaseTimeToLiveResponse
		keys bool
	}
	leaseListResult      raft.LeaseLeasesResponse
	leaseKeepAliveResult raft.LeaseKeepAliveResponse
)

// printLeaseID prints a lease ID in the fields format.
func (c *invocation) printLeaseID(id int64) {
	if c.printsHexIDsInFields() {
		c.Printf("\"ID\" : %016x\n", id)
		return
	}
	c.Printf("\"ID\" : %d\n", id)
}

func (r *leaseGrantResult) printSimple(c *invocation) {
	c.Printf("lease %016x granted with TTL(%ds)\n", r.ID, r.TTL)
}

func (r *leaseGrantResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	c.printLeaseID(r.ID)
	c.Printf("\"TTL\" : %d\n", r.TTL)
}

func (r *leaseGrantResult) jsonValue() any {
	return struct {
		responseHeaderJSON
		ID    int64
		TTL   int64
		Error string
	}{toHeaderJSON(r.Header), r.ID, r.TTL, ""}
}

func (r *leaseRevokeResult) printSimple(c *invocation) { c.Printf("lease %016x revoked\n", r.id) }
func (r *leaseRevokeResult) printFields(c *invocation) { c.printHeaderFields(toHeaderJSON(r.Header)) }
func (r *leaseRevokeResult) jsonValue() any {
	return struct {
		Header responseHeaderJSON `json:"header,omitempty"`
	}{toHeaderJSON(r.Header)}
}

func (r *leaseTTLResult) printSimple(c *invocation) {
	if r.GrantedTTL == 0 && r.TTL == -1 {
		c.Printf("lease %016x already expired\n", r.ID)
		return
	}
	c.Printf("lease %016x granted with TTL(%ds), remaining(%ds)", r.ID, r.GrantedTTL, r.TTL)
	if r.keys {
		c.Printf(", attached keys(%s)", r.Keys)
	}
	c.Printf("\n")
}

func (r *leaseTTLResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	c.printLeaseID(r.ID)
	c.Printf("\"TTL\" : %d\n\"GrantedTTL\" : %d\n", r.TTL, r.GrantedTTL)
	for _, key := range r.Keys {
		c.Printf("\"Key\" : %q\n", key)
	}
}

func (r *leaseTTLResult) jsonValue() any {
	return struct {
		responseHeaderJSON
		ID         int64    `json:"id"`
		TTL        int64    `json:"ttl"`
		GrantedTTL int64    `json:"granted-ttl"`
		Keys       [][]byte `json:"keys"`
	}{toHeaderJSON(r.Header), r.ID, r.TTL, r.GrantedTTL, r.Keys}
}

func (r *leaseListResult) printSimple(c *invocation) {
	c.Printf("found %d leases\n", len(r.IDs))
	for _, id := range r.IDs {
		c.Printf("%016x\n", id)
	}
}

func (r *leaseListResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	for _, id := range r.IDs {
		c.printLeaseID(id)
	}
}

func (r *leaseListResult) jsonValue() any {
	type lease struct {
		ID int64 `json:"id"`
	}
	list := make([]lease, 0, len(r.IDs))
	for _, id := range r.IDs {
		list = append(list, lease{id})
	}
	return struct {
		responseHeaderJSON
		Leases []lease `json:"leases"`
	}{toHeaderJSON(r.Header), list}
}

func (r *leaseKeepAliveResult) printSimple(c *invocation) {
	c.Printf("lease %016x keepalived with TTL(%d)\n", r.ID, r.TTL)
}

func (r *leaseKeepAliveResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	c.printLeaseID(r.ID)
	c.Printf("\"TTL\" : %d\n", r.TTL)
}

func (r *leaseKeepAliveResult) jsonValue() any {
	return struct {
		responseHeaderJSON
		ID  int64
		TTL int64
	}{toHeaderJSON(r.Header), r.ID, r.TTL}
}
