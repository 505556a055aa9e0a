package whatif

import (
	"fmt"
	"slices"

	"ksim/internal/scenario/runner"
)

// addNotice records something that is not modeled, unless it has been recorded already.
func (v *inventory) addNotice(what, realEffect string) {
	if notice := (runner.Notice{What: what, RealEffect: realEffect}); !slices.Contains(v.notices, notice) {
		v.notices = append(v.notices, notice)
	}
}

// noteAbsentControllers adds a notice if pods from a manifest wait for a gate's controller or for a scheduler that only a real cluster
// can run.
func (v *inventory) noteAbsentControllers(c *candidate) {
	if !slices.ContainsFunc(c.Parts, v.isInManifests) {
		return
	}
	for _, pod := range c.pods() {
		if v.dump != nil && v.dump.PodFailure(pod) != "" {
			continue
		}
		var absent string
		switch latest := v.latestVersionOf(pod); {
		case len(latest.Spec.SchedulingGates) > 0:
			absent = "the controller of the scheduling gate " + latest.Spec.SchedulingGates[0].Name
		case latest.Spec.NodeName == "" && !usesDefaultScheduler(latest):
			absent = "the scheduler " + latest.Spec.SchedulerName
		case runner.BlockingReadinessGate(latest) != "":
			absent = "the controller of the readiness gate " + runner.BlockingReadinessGate(latest)
		default:
			continue
		}
		v.addNotice(fmt.Sprintf("%s does not run in the copy, so the new pods of %s never become ready", absent, v.label(c.Name)),
			"they may in a cluster that runs it")
	}
}
