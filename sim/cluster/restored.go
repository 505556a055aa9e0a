package cluster

import (
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/raft"
)

// Models a cluster that starts from another cluster's state: an etcd backup is restored onto new machines with the same
// names (etcdutl snapshot restore) before any of them is powered on.

// restoreFromSnapshot writes a restored data directory for every etcd member.
func (c *Cluster) restoreFromSnapshot() error {
	c.apiServers.ReserveUIDs(c.spec.RestoredState.UIDs)
	c.apiServers.EditNewPods(c.spec.RestoredState.PodEdits)
	c.originalReadyTimes = maps.Clone(c.spec.RestoredState.PodsReadySince)
	backup := raft.NewDatabase(c.kernel, c.release.EtcdVersion(), func(yield func(string, []byte) bool) {
		for _, key := range c.spec.RestoredState.Keys {
			if !yield(key.Name, key.Value) {
				return
			}
		}
	})
	for _, h := range c.hosts {
		if !h.HasRole(spec.RoleEtcd) {
			continue
		}
		to, err := raft.PrepareRestore(h.machine.Disk(), raft.RestoreConfig{Name: h.Name, DataDir: phases.EtcdDataDir,
			InitialCluster: strings.Join(c.initialClusterPeers(c.etcdHosts()), ","), AdvertisePeerURLs: []string{c.etcdPeerURL(h)},
			SkipHashCheck: true})
		if err == nil {
			err = to.Run(backup)
		}
		if err != nil {
			return fmt.Errorf("the state of etcd on %s: %w", h.Name, err)
		}
	}
	return nil
}

// originalNodeStatus returns the status of a machine's Node in the original cluster, or nil if there was none.
func (c *Cluster) originalNodeStatus(h *host) *corev1.NodeStatus {
	if c.spec.RestoredState == nil {
		return nil
	}
	return c.spec.RestoredState.Nodes[h.Name]
}

// takeOriginalReadyTime implements kubelet.Options.TakeOriginalReadyTime.
func (c *Cluster) takeOriginalReadyTime(pod types.UID) (at time.Time, found bool) {
	at, found = c.originalReadyTimes[pod]
	delete(c.originalReadyTimes, pod)
	return at, found
}

// EditNewPods makes the API servers change the new pods of some workloads, as spec.RestoredState.PodEdits does for a restored cluster.
func (c *Cluster) EditNewPods(edits map[api.WorkloadKey]*api.PodEdits) {
	c.apiServers.EditNewPods(edits)
}
