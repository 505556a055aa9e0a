package worlds

import (
	"errors"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

const controllerManager = "kube-controller-manager"

// checkRestartedControllersWriteNothing restarts all controller managers of a converged cluster. A new one examines every object, so
// it corrects whatever its predecessor has left behind because of a missed wake-up.
func checkRestartedControllersWriteNothing(r *runner.ScenarioRun) error {
	before := versionsThatMustSurviveARestart(r)
	restart := r.TypeCommand("fault kill " + controllerManager + "@role/control-plane")
	// The kubelet may delay the restart for minutes, and then the old Lease has to expire.
	for deadline := r.Now() + settleTimeout; !restart.Done() || len(r.Cluster.World().ActingLeaders(controllerManager)) == 0; {
		if r.Now() > deadline {
			return errors.New("no controller manager takes over after a restart")
		}
		if err := r.RunUntil(r.Now() + time.Second); err != nil {
			return err
		}
	}
	if restart.ExitCode() != 0 {
		return fmt.Errorf("the controller managers cannot be restarted: %s", lastLines(restart.Result().Stderr))
	}
	if err := r.RunUntil(r.Now() + requiredStablePeriod); err != nil {
		return err
	}
	if after := versionsThatMustSurviveARestart(r); after != before {
		return fmt.Errorf("a restarted controller manager changes objects: %s", firstDifference(before, after))
	}
	return nil
}

// versionsThatMustSurviveARestart is like resourceVersions, but leaves out what a restart may change in a real cluster, too.
func versionsThatMustSurviveARestart(r *runner.ScenarioRun) string {
	return resourceVersionsExcept(r, func(object api.Object) bool {
		switch o := object.(type) {
		case *corev1.Pod: // its container has restarted
			return strings.HasPrefix(o.Name, controllerManager)
		case *appsv1.DaemonSet: // The counts are not updated when a deleted node returns with its pod (syncNodeUpdate).
			return strings.Contains(r.Scenario.Text, "delete node")
		case *policyv1.PodDisruptionBudget: // The message of a failed sync names whichever pod comes first in the cache.
			allowed := meta.FindStatusCondition(o.Status.Conditions, policyv1.DisruptionAllowedCondition)
			return allowed != nil && allowed.Reason == policyv1.SyncFailedReason
		}
		return false
	})
}
