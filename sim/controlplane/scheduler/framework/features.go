package framework

import "ksim/sim/api"

// Features describes the scheduling behavior of one Kubernetes release.
type Features = api.SchedulerBehavior

// FeaturesOf returns a copy of the scheduling features of a release.
func FeaturesOf(release *api.Release) *Features {
	features := release.Scheduler
	return &features
}
