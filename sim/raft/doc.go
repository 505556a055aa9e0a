// Package raft models etcd: members built on the real raft library, with a write-ahead log, snapshots, an MVCC store,
// watches, leases and membership changes, as well as the client (clientv3). It deals only in keys and bytes and knows
// nothing about Kubernetes.
//
// It leaves out users and roles, discovery, the v2 store, etcdctl downgrade, corruption checks, the
// proxy, the gateway and auto-compaction. Applying an entry takes no time, except while a member is committing or
// defragmenting its database.
//
// The model guarantees the following. A write is acknowledged only after raft has committed it and the member has
// applied it. A member persists its state before acknowledging it to others. Members that have applied the same index
// have identical stores. Members communicate only over simulated connections. The same seed produces the same
// elections.
//
// The package is driven by callbacks for ticks, messages and completed syncs; only bootstrap runs as a process. Main is
// the etcd program, Client is used by simulated components, SingleMemberConn connects a real client, and Server is the view
// that observers see.
//
// Start reading at Server.handleReady, then apply.go and propose.go, then peer.go. For the files, read datadir.go, and
// for the flags, flag_table.go. For the client, read call.go and
// balancer.go.
package raft
