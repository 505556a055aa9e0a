package scheduler

import (
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// FlagSet returns the kube-scheduler flags of a release, for validating flag values before a run.
func FlagSet(release *api.Release) *controlplane.Flags { return newFlags(release).flagSet(release) }
