package shell

import (
	"slices"

	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/hostctl"
	"ksim/sim/userland/program"
)

// ContainerTools returns the shell commands that are also available inside containers.
func ContainerTools(cluster Cluster) containerd.ExtraPrograms {
	known := cachedCommandLookup(cluster)
	return containerd.ExtraPrograms{ClusterAccess: admin.NewProgramHost(cluster), FindOnHost: known, Connect: hostctl.Connect,
		Request: hostctl.SendRequest,
		Find: func(name string) *program.Program {
			if slices.Contains(containerd.NetworkToolNames(), name) {
				return known(name)
			}
			return nil
		}}
}
