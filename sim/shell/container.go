package shell

import (
	"slices"

	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Tools returns the administrator's programs that are also available inside containers.
func Tools(cluster Cluster) containerd.Tools {
	known := commandFinder(cluster)
	return containerd.Tools{Host: admin.HostOf(cluster), FindOnHost: known, Find: func(name string) *program.Program {
		if slices.Contains(containerd.NetworkTools(), name) {
			return known(name)
		}
		return nil
	}}
}
