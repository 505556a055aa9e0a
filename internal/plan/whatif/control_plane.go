package whatif

import (
	"time"

	"ksim/sim/cluster/truth"
)

// controlPlaneStats measures how long the API and etcd's quorum are lost. It reads the actual state instead of sending
// requests, which would keep an idle cluster busy. So it does not count the seconds in which etcd elects a leader or a load
// balancer finds a dead backend: those depend on chance, and a client that retries gets through.
type controlPlaneStats struct {
	endpointMachine string // the one API server to which clients connect; "" if there is a load balancer

	quorumLost                  bool
	apiLost                     bool // no write can succeed: etcd has no quorum, or clients reach no ready API server
	runningAPIServers           int  // API servers whose machine is powered on
	stoppedAPIServers           int
	quorumDowntime, apiDowntime time.Duration

	// awaitingReadyAPIServer is true if the API is lost only because no API server is ready, as during an election in etcd.
	awaitingReadyAPIServer bool
	unreadyFor             time.Duration // how long awaitingReadyAPIServer has been true
}

// longestElection is how long API servers may be unready while etcd has a quorum before the API counts as down. A heuristic: with etcd's
// default timeout an election takes 1 to 2 s, a split vote needs another round, and the API servers take a few more seconds to notice the
// new leader.
const longestElection = 30 * time.Second

// update reads the present state of the control plane.
func (s *controlPlaneStats) update(state truth.ActualClusterState, poweredOn map[string]bool) {
	s.runningAPIServers = 0
	s.stoppedAPIServers = 0
	reachable, ready := false, false
	for _, server := range state.APIReady() {
		if poweredOn[server.Machine] {
			s.runningAPIServers++
			isEndpoint := s.endpointMachine == "" || s.endpointMachine == server.Machine
			reachable = reachable || isEndpoint
			ready = ready || isEndpoint && server.Ready
		} else {
			s.stoppedAPIServers++
		}
	}
	s.quorumLost = !state.Etcd().Quorum
	s.apiLost = s.quorumLost || !ready
	s.awaitingReadyAPIServer = !s.quorumLost && reachable && !ready
	if !s.awaitingReadyAPIServer {
		s.unreadyFor = 0
	}
}

// add adds the elapsed time to the duration of each outage that is in progress.
func (s *controlPlaneStats) add(elapsed time.Duration) {
	if s.quorumLost {
		s.quorumDowntime += elapsed
	}
	switch {
	case s.awaitingReadyAPIServer && s.unreadyFor <= longestElection:
		s.unreadyFor += elapsed
		if s.unreadyFor > longestElection {
			s.apiDowntime += s.unreadyFor
		}
	case s.apiLost:
		s.apiDowntime += elapsed
	}
}

// whyDown says why the control plane cannot act, or returns "" if it can.
func (s *controlPlaneStats) whyDown() string {
	switch {
	case s.quorumLost:
		return "etcd has no quorum and the API is down"
	case s.apiLost && s.endpointMachine != "" && s.runningAPIServers > 0:
		return "the API's address belongs to " + s.endpointMachine + " alone"
	case s.apiLost:
		return "no API server is left"
	}
	return ""
}

// etcdLeaderMachine returns the machine that runs the etcd leader, or "" if there is no leader.
func etcdLeaderMachine(state truth.ActualClusterState) string {
	etcd := state.Etcd()
	for _, m := range etcd.Members {
		if m.Name == etcd.Leader {
			return m.Machine
		}
	}
	return ""
}
