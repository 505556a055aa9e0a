// Package mvcc models etcd's multi-version store (server/storage/mvcc, v3.6): keys with revisions, transactions, range
// reads at any uncompacted revision, watches with history, leases, sizes and hashes.
//
// It leaves out the contents of bbolt's pages, which are only counted, and slow watchers: every watcher accepts each
// event immediately.
//
// The store guarantees the following. A transaction that changes anything creates exactly one revision. A KeyValue
// never changes once it is stored. A Snapshot is unaffected by later changes to the store. A watcher receives every
// event in its range exactly once, in revision order from its start revision, or is told that the events were
// compacted.
//
// The package is called from etcd's apply loop and knows nothing about time or the network.
//
// Start reading at Store, then Txn, then history and Watcher.
package mvcc
