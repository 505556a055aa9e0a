package raft

import "ksim/sim"

// hasRestoredSnapshot returns the simulation's flag that says whether any data directory has been restored from a snapshot.
func hasRestoredSnapshot(k *sim.Kernel) *bool {
	type key struct{}
	return k.Singleton(key{}, func() any { return new(bool) }).(*bool)
}

// reportIfDataDiffersFromPeers gives a notice if etcd's initial corruption check could have stopped this member from starting: a running peer
// has another hash at the same revision, after the same compaction (InitialCheck in server/etcdserver/corrupt.go, v3.6). That happens if
// the members were restored from different snapshots. The check itself is not modelled, so the peers are read without a request.
func (s *Server) reportIfDataDiffersFromPeers() {
	if !*hasRestoredSnapshot(s.kernel) {
		return
	}
	for _, machine := range s.process.Machine().Datacenter().Machines() {
		for _, process := range machine.Processes() {
			peer, isEtcd := process.ObservableState().(*Server)
			if !isEtcd || peer == s || peer.store == nil || peer.cluster.id != s.cluster.id ||
				compactedRevision(peer.store) != compactedRevision(s.store) {
				continue
			}
			revision := min(s.store.Revision(), peer.store.Revision())
			ownHash, _, ownErr := s.store.HashKV(revision)
			peerHash, _, peerErr := peer.store.HashKV(revision)
			if ownErr == nil && peerErr == nil && ownHash != peerHash {
				s.process.ReportUnmodeled("etcd starts although its data differs from that of another member",
					"with the initial corruption check, which kubeadm turns on, a real member may refuse to start")
				return
			}
		}
	}
}
