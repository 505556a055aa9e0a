package controllers

import (
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// FlagSet returns the kube-controller-manager flags of a release, for validating flag values before a run.
func FlagSet(release *api.Release) *controlplane.Flags {
	own := *release // copy the release, because feature gates modify it
	return newOptions(&own).flags(&own)
}

// UsesPodEvictionTimeout reports whether a controller manager with these arguments deletes the pods of a lost node after
// --pod-eviction-timeout. Otherwise it uses taint-based eviction, which honors tolerationSeconds. Invalid arguments are
// ignored.
func UsesPodEvictionTimeout(release *api.Release, argv []string) bool {
	own := *release // copy the release, because feature gates modify it
	options := newOptions(&own)
	flags := options.flags(&own)
	for _, arg := range argv {
		_ = flags.Parse([]string{arg})
	}
	return !own.TaintBasedEvictions || own.PodEvictionTimeoutFlag && !options.EnableTaintManager
}
