package kubectl

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"ksim/sim/api"
)

// Models kubectl rollout (pkg/cmd/rollout, pkg/polymorphichelpers, v0.36): pause, resume and restart.

func runRollout(k *kubectl, args []string) error {
	commands := map[string]func(k *kubectl, args []string) error{"status": rolloutStatus, "history": rolloutHistory,
		"undo": rolloutUndo, "pause": rolloutPause, "resume": rolloutResume, "restart": rolloutRestart}
	if len(args) == 0 {
		k.printHelp()
		return errSilentExit
	}
	run := commands[args[0]]
	if run == nil {
		return runParentCommand(k, args)
	}
	if len(args) == 1 && !k.hasFlag("filename") {
		return errors.New("required resource not specified")
	}
	if revision, _ := k.flags.GetInt64("revision"); revision < 0 { // subcommands without this flag get 0
		return fmt.Errorf("revision must be a positive integer: %v", revision)
	}
	return run(k, args[1:])
}

func rolloutPause(k *kubectl, args []string) error {
	return k.applyRolloutChange(args, "paused", func(obj api.Object) error {
		d, ok := obj.(*appsv1.Deployment)
		switch {
		case !ok:
			return errors.New("pausing is not supported")
		case d.Spec.Paused:
			return errors.New("is already paused")
		}
		d.Spec.Paused = true
		return nil
	})
}

func rolloutResume(k *kubectl, args []string) error {
	return k.applyRolloutChange(args, "resumed", func(obj api.Object) error {
		d, ok := obj.(*appsv1.Deployment)
		switch {
		case !ok:
			return errors.New("resuming is not supported")
		case !d.Spec.Paused:
			return errors.New("is not paused")
		}
		d.Spec.Paused = false
		return nil
	})
}

const restartedAtAnnotation = "kubectl.kubernetes.io/restartedAt"

func rolloutRestart(k *kubectl, args []string) error {
	now := k.Env.Machine.Clock().Now().UTC().Format(time.RFC3339)
	return k.applyRolloutChange(args, "restarted", func(obj api.Object) error {
		var template *corev1.PodTemplateSpec
		switch obj := obj.(type) {
		case *appsv1.Deployment:
			template = &obj.Spec.Template
			if obj.Spec.Paused {
				return errors.New("can't restart paused deployment (run rollout resume first)")
			}
		case *appsv1.DaemonSet:
			template = &obj.Spec.Template
		case *appsv1.StatefulSet:
			template = &obj.Spec.Template
		default:
			return errors.New("restarting is not supported")
		}
		if template.Annotations == nil {
			template.Annotations = map[string]string{}
		}
		template.Annotations[restartedAtAnnotation] = now
		return nil
	})
}

// applyRolloutChange applies change to each selected object and prints the result.
func (k *kubectl) applyRolloutChange(args []string, done string, change func(api.Object) error) error {
	found, err := k.fetchSelectedObjects(args, true)
	var problems []error
	if err != nil {
		problems = append(problems, err)
	}
	if len(found) == 0 && err == nil {
		k.printNoResources()
		return nil
	}
	for _, at := range found {
		if err := k.applyRolloutChangeTo(at, done, change); err != nil {
			problems = append(problems, err)
		}
	}
	return utilerrors.NewAggregate(problems)
}

func (k *kubectl) applyRolloutChangeTo(at *resourceInfo, done string, change func(api.Object) error) error {
	next := at.object.DeepCopyObject().(api.Object)
	if err := change(next); err != nil {
		return fmt.Errorf("error: %s %q %w", resourceName(at.resource), at.name, err)
	}
	patch, err := strategicpatch.CreateTwoWayMergePatch(encodeJSON(at.object), encodeJSON(next), next)
	if err != nil {
		return err
	}
	if done == "restarted" && bytes.Equal(patch, []byte("{}")) {
		return fmt.Errorf("failed to create patch for %v: if restart has already been triggered within the past second, "+
			"please wait before attempting to trigger another", at.name)
	}
	sent, err := k.patch(at, types.StrategicMergePatchType, patch, dryRunNone)
	if err != nil {
		return fmt.Errorf("failed to patch: %w", err)
	}
	return k.printResult(sent, done, dryRunNone)
}

// fetchSelectedObjects fetches all objects that the arguments, files or selectors refer to. The error covers those that could not be
// fetched.
func (k *kubectl) fetchSelectedObjects(args []string, byType bool) ([]*resourceInfo, error) {
	found, err := k.selectObjects(args, byType)
	if err != nil && len(found) == 0 {
		return nil, err
	}
	_, failed := k.visitResourceInfos(found, func(*resourceInfo) error { return nil })
	return slices.DeleteFunc(found, func(at *resourceInfo) bool { return at.object == nil }), aggregateErrors(err, failed)
}
