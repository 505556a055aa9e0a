package cluster

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/node/kubelet"
	"ksim/sim/raft"
)

// Models a cluster that begins with the state of another one: a backup of its etcd was restored on new machines of the
// same names (etcdutl snapshot restore), before anything was switched on.

// restore gives every member of etcd the data directory that a restore leaves there, and every node the files that pods
// mount of it.
func (c *Cluster) restore() error {
	c.apiServers.ReserveUIDs(c.spec.Restored.UIDs)
	backup := raft.NewDatabase(c.kernel, c.release.EtcdVersion(), func(yield func(string, []byte) bool) {
		for _, key := range c.spec.Restored.Keys {
			if !yield(key.Name, key.Value) {
				return
			}
		}
	})
	for _, h := range c.hosts {
		if h.runtime != nil {
			for _, v := range c.spec.Restored.HostPaths {
				if err := kubelet.Provide(h.machine.Disk(), v); err != nil {
					return fmt.Errorf("%s on %s: %w", v.Path, h.Name, err)
				}
			}
		}
		if !h.Member {
			continue
		}
		to, err := raft.PrepareRestore(h.machine.Disk(), raft.RestoreConfig{Name: h.Name, DataDir: phases.EtcdDataDir,
			InitialCluster: strings.Join(peers(c.members()), ","), AdvertisePeerURLs: []string{phases.PeerURL(h.Name)},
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

// restoredNode returns the status that the Node of a machine had in the old cluster; nil: there was none.
func (c *Cluster) restoredNode(h *host) *corev1.NodeStatus {
	if c.spec.Restored == nil {
		return nil
	}
	return c.spec.Restored.Nodes[h.Name]
}
