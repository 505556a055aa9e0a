package kubectl

import (
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl scale (pkg/cmd/scale/scale.go, pkg/scale/scale.go, v0.36).

func runScale(k *kubectl, args []string) error {
	if err := requireFlag(k, "replicas"); err != nil {
		return err
	}
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	replicas, _ := k.flags.GetInt("replicas")         // cannot fail: the command defines this flag
	expected, _ := k.flags.GetInt("current-replicas") // cannot fail: the command defines this flag
	switch {
	case replicas < 0:
		return errors.New("The --replicas=COUNT flag is required, and COUNT must be greater than or equal to 0")
	case expected < -1:
		return errors.New("The --current-replicas must specify an integer of -1 or greater")
	}
	found, notFound := k.fetchSelectedObjects(args, false)
	switch {
	case len(found) > 1 && k.hasFlag("resource-version"):
		return errors.New("cannot use --resource-version with multiple resources")
	case len(found) == 0 && notFound != nil:
		return notFound
	case len(found) == 0:
		return errors.New("no objects passed to scale")
	}
	for _, at := range found {
		if err := k.scale(at, replicas, expected, dry); err != nil {
			return err
		}
	}
	return notFound
}

var errResourceNotServed = &exitError{1, "Error from server (NotFound): the server could not find the requested resource"}

func (k *kubectl) scale(at *resourceInfo, replicas, expected int, dry dryRun) error {
	if dry == dryRunClient {
		return k.printResult(at.object, "scaled", dry)
	}
	if !slices.Contains(at.resource.Subresources, "scale") {
		return errResourceNotServed
	}
	if now := replicasOf(at.resource, at.object); expected >= 0 && now != int32(expected) {
		return fmt.Errorf("Expected replicas to be %d, was %d", expected, now)
	}
	if version := k.stringFlag("resource-version"); version != "" && version != at.object.GetResourceVersion() {
		return fmt.Errorf("Expected resource version to be %s, was %s", version, at.object.GetResourceVersion())
	}
	if _, err := k.sendRequest(&api.Request{Verb: api.Patch, Resource: at.resource, Subresource: "scale", Namespace: at.namespace,
		Name: at.name, Patch: fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas), PatchType: types.MergePatchType,
		DryRun: dry == dryRunServer}); err != nil {
		return err
	}
	k.patchChangeCause(at, dry)
	timeout, _ := k.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if timeout != 0 && dry == dryRunNone {
		if err := k.awaitReplicas(at, int32(replicas), k.deadlineAfter(timeout)); err != nil {
			return err
		}
	}
	return k.printResult(at.object, "scaled", dry)
}

// awaitReplicas waits until the object's status reports the given number of replicas.
func (k *kubectl) awaitReplicas(at *resourceInfo, replicas int32, deadline sim.Time) error {
	f := objectConditionWaiter{kubectl: k, object: at, deadline: deadline, onEvent: func(e api.WatchEvent) (bool, error) {
		if e.Type == api.Deleted {
			return false, nil
		}
		observed, _, _ := unstructured.NestedInt64(k.toUnstructured(e.Object).Object, "status", "observedGeneration")
		now, _, _ := unstructured.NestedInt64(k.toUnstructured(e.Object).Object, "status", "replicas")
		return observed >= e.Object.GetGeneration() && int32(now) == replicas, nil
	}}
	return f.run()
}

func replicasOf(r *api.Resource, obj api.Object) int32 {
	switch obj := obj.(type) {
	case *unstructured.Unstructured:
		replicas, _, _ := unstructured.NestedInt64(obj.Object, r.ReplicasPath()...) // a missing field yields 0
		return int32(replicas)
	case *appsv1.Deployment:
		return ptr.Deref(obj.Spec.Replicas, 0)
	case *appsv1.ReplicaSet:
		return ptr.Deref(obj.Spec.Replicas, 0)
	case *appsv1.StatefulSet:
		return ptr.Deref(obj.Spec.Replicas, 0)
	case *corev1.ReplicationController:
		return ptr.Deref(obj.Spec.Replicas, 0)
	}
	return 0
}
