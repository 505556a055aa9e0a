package controllers

import (
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// FlagSet returns the flags of kube-controller-manager in a release, for whoever checks values before a run.
func FlagSet(release *api.Release) *controlplane.Flags {
	own := *release // feature gates change it
	return newOptions(&own).flags(&own)
}

// EvictsByTimeout reports whether a controller manager with these arguments deletes the pods of a lost node after
// --pod-eviction-timeout. If not, it evicts them by taints, after their tolerationSeconds. Invalid arguments are
// skipped.
func EvictsByTimeout(release *api.Release, argv []string) bool {
	own := *release // feature gates change it
	options := newOptions(&own)
	flags := options.flags(&own)
	for _, arg := range argv {
		_ = flags.Parse([]string{arg})
	}
	return !own.TaintBasedEvictions || own.PodEvictionTimeoutFlag && !options.EnableTaintManager
}
