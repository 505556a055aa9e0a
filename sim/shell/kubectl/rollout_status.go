package kubectl

import (
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"

	"ksim/sim/api"
)

// Models kubectl rollout status (pkg/cmd/rollout/rollout_status.go, pkg/polymorphichelpers/rollout_status.go, v0.36):
// it prints a line for each state of the object until the rollout completes.

func rolloutStatus(k *kubectl, args []string) error {
	revision, _ := k.flags.GetInt64("revision")  // cannot fail: the command defines this flag
	timeout, _ := k.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	visited, err := k.visitSelectedObjects(args, true, func(at *resourceInfo) error {
		switch at.resource {
		case api.Deployments, api.DaemonSets, api.StatefulSets:
		default:
			return fmt.Errorf("no status viewer has been implemented for %v", at.resource.GVK.GroupKind())
		}
		f := objectConditionWaiter{kubectl: k, object: at, deadline: k.deadlineAfter(timeout), onEvent: func(e api.WatchEvent) (bool, error) {
			if e.Type == api.Deleted {
				return true, errors.New("object has been deleted")
			}
			status, done, err := workloadRolloutStatus(e.Object, revision)
			k.Printf("%s", status)
			return done || !k.boolFlag("watch"), err
		}}
		return f.run()
	})
	if err == nil && visited == 0 {
		k.printNoResources()
	}
	return err
}

// workloadRolloutStatus returns the status message of a workload's rollout and whether it is complete.
func workloadRolloutStatus(obj api.Object, revision int64) (text string, done bool, err error) {
	switch obj := obj.(type) {
	case *appsv1.Deployment:
		return deploymentRolloutStatus(obj, revision)
	case *appsv1.DaemonSet:
		return daemonSetRolloutStatus(obj)
	case *appsv1.StatefulSet:
		return statefulSetRolloutStatus(obj)
	}
	return "", true, fmt.Errorf("failed to convert %T", obj)
}

func deploymentRolloutStatus(d *appsv1.Deployment, revision int64) (string, bool, error) {
	if revision > 0 {
		running, err := revisionOf(d)
		if err != nil {
			return "", false, fmt.Errorf("cannot get the revision of deployment %q: %v", d.Name, err)
		}
		if running != revision {
			return "", false, fmt.Errorf("desired revision (%d) is different from the running revision (%d)", revision, running)
		}
	}
	if d.Generation > d.Status.ObservedGeneration {
		return "Waiting for deployment spec update to be observed...\n", false, nil
	}
	for _, c := range d.Status.Conditions {
		if c.Type == appsv1.DeploymentProgressing && c.Reason == "ProgressDeadlineExceeded" {
			return "", false, fmt.Errorf("deployment %q exceeded its progress deadline", d.Name)
		}
	}
	waiting := fmt.Sprintf("Waiting for deployment %q rollout to finish: ", d.Name)
	switch s := &d.Status; {
	case d.Spec.Replicas != nil && s.UpdatedReplicas < *d.Spec.Replicas:
		return fmt.Sprintf("%s%d out of %d new replicas have been updated...\n", waiting, s.UpdatedReplicas,
			*d.Spec.Replicas), false, nil
	case s.Replicas > s.UpdatedReplicas:
		return fmt.Sprintf("%s%d old replicas are pending termination...\n", waiting,
			s.Replicas-s.UpdatedReplicas), false, nil
	case s.AvailableReplicas < s.UpdatedReplicas:
		return fmt.Sprintf("%s%d of %d updated replicas are available...\n", waiting, s.AvailableReplicas,
			s.UpdatedReplicas), false, nil
	}
	return fmt.Sprintf("deployment %q successfully rolled out\n", d.Name), true, nil
}

var errRollingUpdateOnly = errors.New("rollout status is only available for RollingUpdate strategy type")

func daemonSetRolloutStatus(d *appsv1.DaemonSet) (string, bool, error) {
	s := &d.Status
	waiting := fmt.Sprintf("Waiting for daemon set %q rollout to finish: ", d.Name)
	switch {
	case d.Spec.UpdateStrategy.Type != appsv1.RollingUpdateDaemonSetStrategyType:
		return "", true, errRollingUpdateOnly
	case d.Generation > s.ObservedGeneration:
		return "Waiting for daemon set spec update to be observed...\n", false, nil
	case s.UpdatedNumberScheduled < s.DesiredNumberScheduled:
		return fmt.Sprintf("%s%d out of %d new pods have been updated...\n", waiting, s.UpdatedNumberScheduled,
			s.DesiredNumberScheduled), false, nil
	case s.NumberAvailable < s.DesiredNumberScheduled:
		return fmt.Sprintf("%s%d of %d updated pods are available...\n", waiting, s.NumberAvailable,
			s.DesiredNumberScheduled), false, nil
	}
	return fmt.Sprintf("daemon set %q successfully rolled out\n", d.Name), true, nil
}

func statefulSetRolloutStatus(set *appsv1.StatefulSet) (string, bool, error) {
	s := &set.Status
	strategy := &set.Spec.UpdateStrategy
	switch {
	case strategy.Type != appsv1.RollingUpdateStatefulSetStrategyType:
		return "", true, errRollingUpdateOnly
	case s.ObservedGeneration == 0 || set.Generation > s.ObservedGeneration:
		return "Waiting for statefulset spec update to be observed...\n", false, nil
	case set.Spec.Replicas != nil && s.ReadyReplicas < *set.Spec.Replicas:
		return fmt.Sprintf("Waiting for %d pods to be ready...\n", *set.Spec.Replicas-s.ReadyReplicas), false, nil
	case strategy.RollingUpdate != nil:
		if set.Spec.Replicas != nil && strategy.RollingUpdate.Partition != nil {
			if wanted := *set.Spec.Replicas - *strategy.RollingUpdate.Partition; s.UpdatedReplicas < wanted {
				return fmt.Sprintf("Waiting for partitioned roll out to finish: %d out of %d new pods have been updated...\n",
					s.UpdatedReplicas, wanted), false, nil
			}
		}
		return fmt.Sprintf("partitioned roll out complete: %d new pods have been updated...\n", s.UpdatedReplicas), true, nil
	case s.UpdateRevision != s.CurrentRevision:
		return fmt.Sprintf("waiting for statefulset rolling update to complete %d pods at revision %s...\n",
			s.UpdatedReplicas, s.UpdateRevision), false, nil
	}
	return fmt.Sprintf("statefulset rolling update complete %d pods at revision %s...\n", s.CurrentReplicas,
		s.CurrentRevision), true, nil
}
