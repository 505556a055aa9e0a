package etcdctl

import (
	"fmt"
	"strconv"
	"time"

	"ksim/sim/raft"
)

// Models etcdctl lease (ctlv3/command/lease_command.go and client/v3/lease.go, v3.6).

func (c *ctl) leaseCommand() *command {
	lease := &command{Use: "lease <subcommand>", Short: "Lease related commands"}
	ttl := &command{Use: "timetolive <leaseID> [options]", Short: "Get lease information"}
	keys := ttl.Flags().Bool("keys", false, "Get keys attached to this lease")
	ttl.Run = c.run(func(cmd *command, args []string) error { return c.leaseTimeToLive(cmd, args, *keys) })
	alive := &command{Use: "keep-alive [options] <leaseID>", Short: "Keeps leases alive (renew)"}
	once := alive.Flags().Bool("once", false,
		"Resets the keep-alive time to its original value and cobrautl.Exits immediately")
	alive.Run = c.run(func(cmd *command, args []string) error { return c.leaseKeepAlive(cmd, args, *once) })
	lease.AddCommand(
		&command{Use: "grant <ttl>", Short: "Creates leases", Run: c.run(c.leaseGrant)},
		&command{Use: "revoke <leaseID>", Short: "Revokes leases", Run: c.run(c.leaseRevoke)},
		&command{Use: "list", Short: "List all active leases", Run: c.run(c.leaseList)}, ttl, alive)
	return lease
}

func leaseID(arg string) (int64, error) {
	id, err := strconv.ParseInt(arg, 16, 64)
	if err != nil {
		return 0, exitf(exitBadArgs, "bad lease ID arg (%w), expecting ID in Hex", err)
	}
	return id, nil
}

func (c *ctl) leaseGrant(cmd *command, args []string) error {
	if len(args) != 1 {
		return exitf(exitBadArgs, "lease grant command needs TTL argument")
	}
	ttl, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return exitf(exitBadArgs, "bad TTL (%w)", err)
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := askOf[*raft.LeaseGrantResponse](c, client, &raft.LeaseGrantRequest{TTL: ttl}, c.global.command)
	if err != nil {
		return fmt.Errorf("failed to grant lease (%w)", err)
	}
	return c.show((*granted)(r))
}

func (c *ctl) leaseRevoke(cmd *command, args []string) error {
	if len(args) != 1 {
		return exitf(exitBadArgs, "lease revoke command needs 1 argument")
	}
	id, err := leaseID(args[0])
	if err != nil {
		return err
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := askOf[*raft.LeaseRevokeResponse](c, client, &raft.LeaseRevokeRequest{ID: id}, c.global.command)
	if err != nil {
		return fmt.Errorf("failed to revoke lease (%w)", err)
	}
	return c.show(&revoked{id, r})
}

func (c *ctl) leaseTimeToLive(cmd *command, args []string, keys bool) error {
	if len(args) != 1 {
		return exitf(exitBadArgs, "lease timetolive command needs lease ID as argument")
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	id, err := leaseID(args[0])
	if err != nil {
		return err
	}
	request := &raft.LeaseTimeToLiveRequest{ID: id, Keys: keys}
	r, err := askOf[*raft.LeaseTimeToLiveResponse](c, client, request, forever)
	if err != nil {
		return &exit{exitBadConnection, err}
	}
	return c.show(&timeToLive{r, keys})
}

func (c *ctl) leaseList(cmd *command, _ []string) error {
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	r, err := askOf[*raft.LeaseLeasesResponse](c, client, &raft.LeaseLeasesRequest{}, forever)
	if err != nil {
		return &exit{exitBadConnection, err}
	}
	return c.show((*leases)(r))
}

// leaseKeepAlive renews a lease once, or repeatedly at a third of its TTL until it expires or is revoked.
func (c *ctl) leaseKeepAlive(cmd *command, args []string, once bool) error {
	if len(args) != 1 {
		return exitf(exitBadArgs, "lease keep-alive command needs lease ID as argument")
	}
	id, err := leaseID(args[0])
	if err != nil {
		return err
	}
	client, err := c.connect(cmd)
	if err != nil {
		return err
	}
	for {
		r, err := askOf[*raft.LeaseKeepAliveResponse](c, client, &raft.LeaseKeepAliveRequest{ID: id}, forever)
		switch {
		case err != nil:
			return &exit{exitBadConnection, err}
		case r.TTL <= 0 && once:
			return &exit{exitBadConnection, raft.ErrLeaseNotFound}
		case r.TTL <= 0:
			if c.global.output == "simple" {
				c.Printf("lease %016x expired or revoked.\n", id)
			}
			return nil
		}
		if err := c.show((*keptAlive)(r)); err != nil || once {
			return err
		}
		// The client checks every 500ms whether a third of the TTL has passed (retryConnWait in client/v3/lease.go).
		const look = 500 * time.Millisecond
		c.proc.Sleep((time.Duration(r.TTL)*time.Second/3 + look - 1) / look * look)
	}
}

// Printable results of the lease subcommands.
type (
	granted raft.LeaseGrantResponse
	revoked struct {
		id int64
		*raft.LeaseRevokeResponse
	}
	timeToLive struct {
		*raft.LeaseTimeToLiveResponse
		keys bool
	}
	leases    raft.LeaseLeasesResponse
	keptAlive raft.LeaseKeepAliveResponse
)

// printLeaseID prints a lease ID in the fields format.
func (c *ctl) leaseFields(id int64) {
	if c.global.hex {
		c.Printf("\"ID\" : %016x\n", id)
		return
	}
	c.Printf("\"ID\" : %d\n", id)
}

func (r *granted) simple(c *ctl) { c.Printf("lease %016x granted with TTL(%ds)\n", r.ID, r.TTL) }

func (r *granted) fields(c *ctl) {
	c.headerFields(headerOf(r.Header))
	c.leaseFields(r.ID)
	c.Printf("\"TTL\" : %d\n", r.TTL)
}

func (r *granted) json() any {
	return struct {
		header
		ID    int64
		TTL   int64
		Error string
	}{headerOf(r.Header), r.ID, r.TTL, ""}
}

func (r *revoked) simple(c *ctl) { c.Printf("lease %016x revoked\n", r.id) }
func (r *revoked) fields(c *ctl) { c.headerFields(headerOf(r.Header)) }
func (r *revoked) json() any {
	return struct {
		Header header `json:"header,omitempty"`
	}{headerOf(r.Header)}
}

func (r *timeToLive) simple(c *ctl) {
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

func (r *timeToLive) fields(c *ctl) {
	c.headerFields(headerOf(r.Header))
	c.leaseFields(r.ID)
	c.Printf("\"TTL\" : %d\n\"GrantedTTL\" : %d\n", r.TTL, r.GrantedTTL)
	for _, key := range r.Keys {
		c.Printf("\"Key\" : %q\n", key)
	}
}

func (r *timeToLive) json() any {
	return struct {
		header
		ID         int64    `json:"id"`
		TTL        int64    `json:"ttl"`
		GrantedTTL int64    `json:"granted-ttl"`
		Keys       [][]byte `json:"keys"`
	}{headerOf(r.Header), r.ID, r.TTL, r.GrantedTTL, r.Keys}
}

func (r *leases) simple(c *ctl) {
	c.Printf("found %d leases\n", len(r.IDs))
	for _, id := range r.IDs {
		c.Printf("%016x\n", id)
	}
}

func (r *leases) fields(c *ctl) {
	c.headerFields(headerOf(r.Header))
	for _, id := range r.IDs {
		c.leaseFields(id)
	}
}

func (r *leases) json() any {
	type lease struct {
		ID int64 `json:"id"`
	}
	list := make([]lease, 0, len(r.IDs))
	for _, id := range r.IDs {
		list = append(list, lease{id})
	}
	return struct {
		header
		Leases []lease `json:"leases"`
	}{headerOf(r.Header), list}
}

func (r *keptAlive) simple(c *ctl) { c.Printf("lease %016x keepalived with TTL(%d)\n", r.ID, r.TTL) }

func (r *keptAlive) fields(c *ctl) {
	c.headerFields(headerOf(r.Header))
	c.leaseFields(r.ID)
	c.Printf("\"TTL\" : %d\n", r.TTL)
}

func (r *keptAlive) json() any {
	return struct {
		header
		ID  int64
		TTL int64
	}{headerOf(r.Header), r.ID, r.TTL}
}
