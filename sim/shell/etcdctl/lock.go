package etcdctl

import (
	"errors"
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/raft"
)

// Models lock and elect (ctlv3/command/{lock,elect}_command.go, client/v3/concurrency, v3.6): the client with the
// oldest key under a prefix holds the lock or is the leader. Leaves out: changing the proposal while leading.

// leaseSession is a lease that is kept alive while the program runs. It is not revoked on exit, so its remaining keys
// are deleted only when the TTL expires.
type leaseSession struct {
	*invocation
	client    *raft.Client
	lease     int64
	key       string // the key with which this session waits for or holds the lock; "" if none
	expired   *sim.Future[bool]
	holdsLock bool
}

// newSession grants a lease with a TTL in seconds and starts keeping it alive.
func (c *invocation) newSession(cmd *command, ttl int) (*leaseSession, error) {
	client, err := c.connect(cmd)
	if err != nil {
		return nil, err
	}
	granted, err := client.LeaseGrant(c.proc, &raft.LeaseGrantRequest{TTL: int64(ttl)}, noTimeout)
	if err != nil {
		return nil, err
	}
	s := &leaseSession{invocation: c, client: client, lease: granted.ID, expired: sim.NewFuture[bool]()}
	c.process.Go("keep-alive", func(p *sim.Proc) {
		for {
			p.Sleep(time.Duration(granted.TTL) * time.Second / 3)
			r, err := client.LeaseKeepAlive(p, &raft.LeaseKeepAliveRequest{ID: s.lease}, noTimeout)
			if err != nil || r.TTL <= 0 {
				s.expired.Resolve(true, nil)
				return
			}
		}
	})
	c.process.OnSIGTERM(func() { c.process.Go("leave", s.releaseAndExit) })
	return s, nil
}

// releaseAndExit handles SIGTERM and SIGINT. It deletes the session's key so that the next waiter can proceed
// immediately.
func (s *leaseSession) releaseAndExit(p *sim.Proc) {
	status := 0
	if s.key != "" {
		_, err := s.client.DeleteRange(p, &raft.DeleteRangeRequest{Key: []byte(s.key)}, noTimeout)
		if err == nil && !s.holdsLock {
			err = errors.New("context canceled")
		}
		if err != nil {
			status = s.Failf(exitError, "Error: %v", err)
		}
	}
	s.process.Exit(status, "terminated")
}

// findByCreateRevision returns the oldest key under prefix or, if before is positive, the newest key created at or
// before that revision.
func (s *leaseSession) findByCreateRevision(prefix string, before int64) (*raft.RangeResponse, error) {
	r := &raft.RangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd([]byte(prefix)), Limit: 1,
		SortTarget: raft.SortByCreateRevision, SortOrder: raft.SortAscend}
	if before > 0 {
		r.SortOrder, r.MaxCreateRevision = raft.SortDescend, before
	}
	return s.client.Range(s.proc, r, noTimeout)
}

// acquire creates a key under prefix and waits until all older keys are gone. It returns the revision at which the lock
// was acquired.
func (s *leaseSession) acquire(prefix, value string) (revision int64, err error) {
	s.key = fmt.Sprintf("%s%x", prefix, s.lease)
	if err := s.checkAPIServerCanDecode(s.key, []byte(value)); err != nil {
		return 0, err
	}
	put, err := s.client.Put(s.proc, &raft.PutRequest{Key: []byte(s.key), Value: []byte(value), Lease: s.lease}, noTimeout)
	if err != nil {
		return 0, err
	}
	for revision = put.Header.Revision; ; {
		older, err := s.findByCreateRevision(prefix, put.Header.Revision-1)
		if err != nil {
			return 0, err
		}
		if len(older.Kvs) == 0 {
			s.holdsLock = true
			return revision, nil
		}
		request := raft.WatchRequest{Key: older.Kvs[0].Key, StartRevision: older.Header.Revision, NoPut: true}
		if revision, err = s.waitForEvent(request); err != nil {
			return 0, err
		}
	}
}

// waitForEvent starts a watch, waits for its first event and returns the event's revision.
func (s *leaseSession) waitForEvent(request raft.WatchRequest) (revision int64, err error) {
	first := sim.NewFuture[int64]()
	cancel := s.client.Watch(&request, func(r *raft.WatchResponse) {
		if r.Canceled || len(r.Events) > 0 {
			first.Resolve(r.Header.Revision, r.Err)
		}
	})
	revision, err = first.Await(s.proc, sim.NoTimeout)
	cancel()
	return revision, err
}

// holdUntilLeaseExpires prints the session's key and blocks until the lease expires. If the key is already gone, it returns an error
// whose text is lostMessage.
func (s *leaseSession) holdUntilLeaseExpires(lostMessage string) error {
	own, err := s.client.Range(s.proc, &raft.RangeRequest{Key: []byte(s.key)}, noTimeout)
	if err != nil {
		return err
	}
	if len(own.Kvs) == 0 {
		return errors.New(lostMessage)
	}
	if err := s.invocation.printResult(&getResult{RangeResponse: own}); err != nil {
		return err
	}
	_, _ = s.expired.Await(s.proc, sim.NoTimeout)
	return nil
}

func (c *invocation) lockCommand() *command {
	cmd := &command{Use: "lock <lockname> [exec-command arg1 arg2 ...]", Short: "Acquires a named lock"}
	ttl := cmd.Flags().Int("ttl", 10, "timeout for session")
	cmd.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		if len(args) == 0 {
			return exitErrorf(exitBadArgs, "lock takes a lock name argument and an optional command to execute")
		}
		s, err := c.newSession(cmd, *ttl)
		if err != nil {
			return err
		}
		revision, err := s.acquire(args[0]+"/", "")
		if err != nil {
			return err
		}
		if len(args) > 1 {
			return s.runWithLock(args[1:], revision)
		}
		if err := s.holdUntilLeaseExpires("lock lost on init"); err != nil {
			return err
		}
		return errors.New("session expired")
	})
	return cmd
}

// runWithLock runs a command while the lock is held, releases the lock, and propagates the command's exit status.
func (s *leaseSession) runWithLock(command []string, revision int64) error {
	env := s.Env.Clone()
	env.ExportVar("ETCD_LOCK_KEY", s.key)
	env.ExportVar("ETCD_LOCK_REV", fmt.Sprint(revision))
	status := s.Exec(s.proc, env, command, s.Streams)
	_, err := s.client.DeleteRange(s.proc, &raft.DeleteRangeRequest{Key: []byte(s.key)}, noTimeout)
	if status == 0 {
		return err
	}
	return exitErrorf(status, "exit status %d", status)
}

func (c *invocation) electCommand() *command {
	cmd := &command{Use: "elect <election-name> [proposal]", Short: "Observes and participates in leader election"}
	listen := cmd.Flags().BoolP("listen", "l", false, "observation mode")
	cmd.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		switch {
		case len(args) != 1 && len(args) != 2:
			return exitErrorf(exitBadArgs, "elect takes one election name argument and an optional proposal argument")
		case len(args) == 1 && !*listen:
			return exitErrorf(exitBadArgs, "no proposal argument but -l not set")
		case len(args) == 2 && *listen:
			return exitErrorf(exitBadArgs, "proposal given but -l is set")
		}
		const ttl = 60 // the default session TTL of etcd's concurrency package (defaultSessionTTL)
		s, err := c.newSession(cmd, ttl)
		if err != nil {
			return err
		}
		if *listen {
			return s.observeElection(args[0] + "/")
		}
		if _, err := s.acquire(args[0]+"/", args[1]); err != nil {
			return err
		}
		if err := s.holdUntilLeaseExpires("elect: session expired"); err != nil {
			return err
		}
		return errors.New("elect: session expired")
	})
	return cmd
}

// observeElection prints the current leader and each subsequent one.
func (s *leaseSession) observeElection(prefix string) error {
	for {
		leader, err := s.findByCreateRevision(prefix, 0)
		if err != nil {
			return err
		}
		request := raft.WatchRequest{Key: []byte(prefix), RangeEnd: prefixEnd([]byte(prefix)),
			StartRevision: leader.Header.Revision + 1, NoDelete: true}
		if len(leader.Kvs) > 0 {
			if err := s.invocation.printResult(&getResult{RangeResponse: leader}); err != nil {
				return err
			}
			request = raft.WatchRequest{Key: leader.Kvs[0].Key, StartRevision: leader.Header.Revision + 1, NoPut: true}
		}
		if _, err := s.waitForEvent(request); err != nil {
			return err
		}
	}
}
