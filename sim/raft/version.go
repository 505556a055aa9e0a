package raft

import (
	"fmt"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
)

// Models etcd's cluster version (server/etcdserver/version: monitor.go and downgrade.go, v3.6): the leader raises it to the lowest
// minor release among the members, and from then on an older member exits. Leaves out: the leader's requests for /version and its
// warnings when they fail (it knows the versions of the peers that are connected to it), the migration of the storage schema, and
// the version 3.0 that a new cluster has until all members have started (one that starts late must not be older than the others).

// monitorVersionInterval is how often etcd checks the cluster version and the storage version (etcdserver.monitorVersionInterval).
const monitorVersionInterval = 4 * time.Second

// minClusterVersion is the version of a restored cluster until the leader knows the versions of all members.
const minClusterVersion = "3.0.0"

// monitorClusterVersion makes the leader propose the cluster version if it is unset or can rise. The check repeats until the cluster
// has reached the leader's own release, beyond which it cannot go.
func (s *Server) monitorClusterVersion() {
	s.versionMonitor.Stop()
	current := s.cluster.version
	if !s.isLeader() || current != "" && minorOf(current) >= s.config.minorVersion() {
		return
	}
	minor, allKnown := s.lowestMinorVersion()
	if isNewCluster := current == "" && !s.wal.base.restored; !allKnown && !isNewCluster {
		minor = minorOf(minClusterVersion)
	}
	if current == "" || minor > minorOf(current) {
		s.scope.After(0, "cluster version", func() { s.propose(&setClusterVersionProposal{minorRelease(minor)}, discardResponse) })
	}
	if current != "" || minor < s.config.minorVersion() {
		s.versionMonitor = s.scope.After(monitorVersionInterval, "version monitor", s.monitorClusterVersion)
	}
}

// lowestMinorVersion returns the lowest minor version among the connected members, and whether all members are connected.
func (s *Server) lowestMinorVersion() (lowest int, allKnown bool) {
	lowest, allKnown = s.config.minorVersion(), true
	for _, x := range s.peers.peers {
		if x.activeSince < 0 {
			allKnown = false
			continue
		}
		lowest = min(lowest, minorOf(x.version))
	}
	return lowest, allKnown
}

// minorRelease returns the version 3.minor.0.
func minorRelease(minor int) string { return fmt.Sprintf("3.%d.0", minor) }

func (s *Server) applyClusterVersion(version string) {
	previous := s.cluster.version
	s.cluster.version = version
	switch previous {
	case version:
	case "":
		s.log.info("membership/cluster.go:689", "set initial cluster version", "cluster-id", logline.FormatID(s.cluster.id),
			"local-member-id", logline.FormatID(s.id), "cluster-version", strings.TrimSuffix(version, ".0"))
	default:
		s.log.info("membership/cluster.go:674", "updated cluster version", "cluster-id", logline.FormatID(s.cluster.id),
			"local-member-id", logline.FormatID(s.id), "from", strings.TrimSuffix(previous, ".0"), "to", strings.TrimSuffix(version, ".0"))
	}
	s.exitIfDowngraded()
}

// storageVersion returns the version of the database's schema, which follows the cluster version once that is decided.
func (s *Server) storageVersion() string {
	if s.cluster.version == "" || s.cluster.version == minClusterVersion {
		return minorRelease(s.config.minorVersion())
	}
	return s.cluster.version
}

// isOlderThan reports whether this member's minor version is lower than the given cluster's version.
func (s *Server) isOlderThan(cluster *membership) bool {
	return cluster.version != "" && s.config.minorVersion() < minorOf(cluster.version)
}

// exitIfDowngraded makes the member exit if it is older than its cluster, and reports whether it did.
func (s *Server) exitIfDowngraded() bool {
	if !s.isOlderThan(s.cluster) {
		return false
	}
	const message = "invalid downgrade; server version is lower than determined cluster version"
	cluster := strings.TrimSuffix(s.cluster.version, ".0")
	summary := fmt.Sprintf("invalid downgrade: etcd %s cannot run in a cluster of version %s", s.config.Version, cluster)
	if s.config.minorVersion() >= 6 {
		s.log.add("panic", "version/downgrade.go:49", message, "current-server-version", minorRelease(s.config.minorVersion()),
			"determined-cluster-version", cluster)
		s.exitWithPanic("panic: "+message, summary)
		return true
	}
	s.log.add("fatal", "membership/downgrade.go:69", message, "current-server-version", s.config.Version,
		"determined-cluster-version", cluster)
	s.kernel.SetCause(s.emitTraceEvent(sim.LevelSignificant, "MemberFailed", summary))
	s.process.Exit(1, summary)
	return true
}

// LastVersionOn returns the version, such as 3.6.4, of the member that was last started on a machine, or "" if there was none. A member
// that was too old for its cluster does not count.
func LastVersionOn(m *hardware.Machine) string {
	return lastVersionsOf(m.Datacenter().Kernel())[m.Name]
}

type lastVersionsKey struct{}

// lastVersionsOf returns the map behind LastVersionOn, from machine name to etcd version.
func lastVersionsOf(k *sim.Kernel) map[string]string {
	return k.Singleton(lastVersionsKey{}, func() any { return map[string]string{} }).(map[string]string)
}
