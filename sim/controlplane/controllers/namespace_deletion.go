package controllers

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
)

// Models namespace deletion (pkg/controller/namespace/deletion, v1.36): the namespace's contents are deleted, pods
// first since v1.33, and its finalizer is removed when nothing is left and discovery is complete, so an unavailable APIService keeps the
// namespace Terminating. Resources are processed in a fixed order, whereas upstream iterates over a map.

// remainingNamespaceContent describes what is left in a namespace after a deletion pass.
type remainingNamespaceContent struct {
	estimatedDeletionTime time.Duration  // how long pods may take to terminate; 0 if their grace period is over
	objects               map[string]int // number of remaining objects, by "resource.group"
	finalizers            map[string]int
	failures              []string
	discoveryErr          error // set if discovery failed, so some resources may have been missed
}

// deleteNamespace deletes everything in a terminating namespace and removes its finalizer when nothing is left.
func (nm *namespaceController) deleteNamespace(p *sim.Proc, name string) error {
	if _, ok := nm.namespaces.GetByName("", name); !ok {
		return nil
	}
	ns, err := api.GetObject[*corev1.Namespace](p, nm.client, "", name)
	if api.IsNotFound(err) || err == nil && (ns.DeletionTimestamp == nil || len(ns.Spec.Finalizers) == 0) {
		return nil
	}
	if err != nil {
		return err
	}
	nm.setTraceCause(ns)
	left := &remainingNamespaceContent{objects: map[string]int{}, finalizers: map[string]int{}}
	podsFirst := nm.deleteContent(p, ns, left)
	if ns, err = nm.updateConditions(p, ns, left, podsFirst); err != nil {
		return err
	}
	switch {
	case left.discoveryErr != nil:
		return left.discoveryErr
	case len(left.failures) > 0:
		return errors.New(strings.Join(left.failures, ", "))
	case left.estimatedDeletionTime > 0:
		return &contentRemainingError{left.estimatedDeletionTime}
	}
	copied := ns.DeepCopy()
	copied.Spec.Finalizers = slices.DeleteFunc(copied.Spec.Finalizers, func(f corev1.FinalizerName) bool { return f == corev1.FinalizerKubernetes })
	if len(copied.Spec.Finalizers) == len(ns.Spec.Finalizers) { // the remaining finalizers belong to other controllers
		return nil
	}
	nm.setTraceCause(ns)
	_, err = nm.client.Do(p, &api.Request{Verb: api.Update, Resource: api.Namespaces, Subresource: "finalize", Name: name,
		Object: copied})
	return err
}

// deleteContent deletes the objects in a namespace. It reports whether it stopped after the pods because some of them
// remain.
func (nm *namespaceController) deleteContent(p *sim.Proc, ns *corev1.Namespace, left *remainingNamespaceContent) (podsFirst bool) {
	cause := nm.kernel.Cause()
	ordered := nm.release.OrderedNamespaceDeletion
	resources, err := nm.discoverNamespacedResources(p)
	left.discoveryErr = err // the known resources are deleted even if discovery failed
	if ordered {
		nm.kernel.SetCause(cause)
		nm.deleteAll(p, ns, api.Pods, left)
		if left.objects[api.Pods.Plural+"."] > 0 {
			return true
		}
	}
	for _, resource := range resources {
		if !ordered || resource != api.Pods {
			nm.kernel.SetCause(cause)
			nm.deleteAll(p, ns, resource, left)
		}
	}
	return false
}

// discoverNamespacedResources returns all namespaced resources, both built-in and custom. On error, it also returns the resources found so
// far.
func (nm *namespaceController) discoverNamespacedResources(p *sim.Proc) ([]*api.Resource, error) {
	var all []*api.Resource
	for _, resource := range api.Resources() {
		if resource.Namespaced && nm.release.Serves(resource) {
			all = append(all, resource)
		}
	}
	custom, err := api.ListCustomResourceTypes(p, nm.client)
	for _, resource := range custom {
		if resource.Namespaced {
			all = append(all, resource)
		}
	}
	if err != nil {
		return all, err
	}
	if nm.builtinCatalog == nil {
		nm.builtinCatalog = discovery.BuiltinCatalog(nm.release)
	}
	services, err := discovery.FetchAPIServices(nm.builtinCatalog.WithAPIExtensions(custom, nil),
		func(r *api.Request) (*api.Response, error) { return nm.client.Do(p, r) })
	if err != nil {
		return all, err
	}
	return all, nm.builtinCatalog.WithAPIExtensions(nil, services).CheckComplete()
}

// deleteAll deletes all objects of one resource in a namespace and records in left what remains.
func (nm *namespaceController) deleteAll(p *sim.Proc, ns *corev1.Namespace, resource *api.Resource, left *remainingNamespaceContent) {
	cause := nm.kernel.Cause()
	items, err := nm.listObjects(p, ns, resource)
	estimate := nm.estimatePodTermination(ns, items)
	for _, obj := range items {
		if obj.GetDeletionTimestamp() != nil || err != nil {
			continue
		}
		nm.kernel.SetCause(cause)
		_, err = nm.client.Do(p, &api.Request{Verb: api.Delete, Resource: resource, Namespace: ns.Name, Name: obj.GetName(),
			PropagationPolicy: new(metav1.DeletePropagationBackground)})
		if err == nil && resource == api.Pods {
			nm.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "DeletedWithNamespace", Object: api.TraceObjectName(obj),
				Related: api.TraceObjectName(ns), Message: "deleted with the namespace " + ns.Name})
		}
		if api.IsNotFound(err) {
			err = nil
		}
	}
	if err == nil && len(items) > 0 {
		items, err = nm.listObjects(p, ns, resource)
	}
	if err != nil {
		left.failures = append(left.failures, err.Error())
		return
	}
	if len(items) == 0 {
		return
	}
	left.objects[resource.Plural+"."+resource.GVK.Group] = len(items)
	finalizers := false
	for _, obj := range items {
		for _, f := range obj.GetFinalizers() {
			left.finalizers[f]++
			finalizers = true
		}
	}
	switch {
	case estimate > 0:
	case finalizers:
		estimate = estimatedFinalizerDuration
	default:
		left.failures = append(left.failures, fmt.Sprintf("unexpected items still remain in namespace: %s for gvr: %s/%s, Resource=%s",
			ns.Name, resource.GVK.Group, resource.GVK.Version, resource.Plural))
	}
	left.estimatedDeletionTime = max(left.estimatedDeletionTime, estimate)
}

func (nm *namespaceController) listObjects(p *sim.Proc, ns *corev1.Namespace, r *api.Resource) ([]api.Object, error) {
	list, err := nm.client.Do(p, &api.Request{Verb: api.List, Resource: r, Namespace: ns.Name})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// estimatePodTermination returns how long the pods among objects may take to terminate, or 0 if that time has passed since the
// namespace was deleted.
func (nm *namespaceController) estimatePodTermination(ns *corev1.Namespace, objects []api.Object) time.Duration {
	longest := time.Duration(0)
	for _, obj := range objects {
		pod, ok := obj.(*corev1.Pod)
		if ok && !isPodTerminal(pod) && pod.Spec.TerminationGracePeriodSeconds != nil {
			longest = max(longest, time.Duration(*pod.Spec.TerminationGracePeriodSeconds)*time.Second)
		}
	}
	if nm.process.Machine().Clock().Now().Sub(ns.DeletionTimestamp.Time) >= longest {
		return 0
	}
	return longest
}

// updateConditions updates the namespace's deletion conditions (status_condition_utils.go). Remaining content is not
// reported while the controller is waiting for pods.
func (nm *namespaceController) updateConditions(p *sim.Proc, ns *corev1.Namespace, left *remainingNamespaceContent,
	podsFirst bool) (*corev1.Namespace, error) {
	if !nm.release.NamespaceConditions {
		return ns, nil
	}
	problems := map[corev1.NamespaceConditionType][2]string{}
	if left.discoveryErr != nil {
		message := left.discoveryErr.Error()
		if incomplete, ok := errors.AsType[*discovery.IncompleteError](left.discoveryErr); ok {
			message = fmt.Sprintf("Discovery failed for some groups, %d failing: %s", len(incomplete.Failures), message)
		}
		problems[corev1.NamespaceDeletionDiscoveryFailure] = [2]string{"DiscoveryFailed", message}
	}
	if n := len(left.failures); n > 0 {
		problems[corev1.NamespaceDeletionContentFailure] = [2]string{"ContentDeletionFailed",
			fmt.Sprintf("Failed to delete all resource types, %d remaining: %s", n, strings.Join(left.failures, ", "))}
	}
	if len(left.objects) > 0 && !podsFirst {
		problems[corev1.NamespaceContentRemaining] = [2]string{"SomeResourcesRemain", "Some resources are remaining: " +
			formatCountsByName(left.objects, "%s has %d resource instances")}
	}
	if len(left.finalizers) > 0 && !podsFirst {
		problems[corev1.NamespaceFinalizersRemaining] = [2]string{"SomeFinalizersRemain",
			"Some content in the namespace has finalizers remaining: " + formatCountsByName(left.finalizers, "%s in %d resource instances")}
	}
	copied := ns.DeepCopy()
	changed := false
	for _, c := range [...]corev1.NamespaceCondition{
		{Type: corev1.NamespaceDeletionDiscoveryFailure, Reason: "ResourcesDiscovered",
			Message: "All resources successfully discovered"},
		{Type: corev1.NamespaceDeletionGVParsingFailure, Reason: "ParsedGroupVersions",
			Message: "All legacy kube types successfully parsed"},
		{Type: corev1.NamespaceDeletionContentFailure, Reason: "ContentDeleted",
			Message: "All content successfully deleted, may be waiting on finalization"},
		{Type: corev1.NamespaceContentRemaining, Reason: "ContentRemoved", Message: "All content successfully removed"},
		{Type: corev1.NamespaceFinalizersRemaining, Reason: "ContentHasNoFinalizers",
			Message: "All content-preserving finalizers finished"},
	} {
		c.Status, c.LastTransitionTime = corev1.ConditionFalse, nm.now()
		if bad, ok := problems[c.Type]; ok {
			c.Status = corev1.ConditionTrue
			c.Reason = bad[0]
			c.Message = bad[1]
		}
		changed = setNamespaceCondition(&copied.Status, c) || changed
	}
	if !changed {
		return ns, nil
	}
	updated, err := api.UpdateStatus(p, nm.client, copied)
	if err != nil {
		return nil, err
	}
	return updated, nil
}

func setNamespaceCondition(status *corev1.NamespaceStatus, c corev1.NamespaceCondition) (changed bool) {
	for i := range status.Conditions {
		old := &status.Conditions[i]
		if old.Type != c.Type {
			continue
		}
		if old.Status == c.Status {
			c.LastTransitionTime = old.LastTransitionTime
		}
		changed = old.Status != c.Status || old.Reason != c.Reason || old.Message != c.Message
		*old = c
		return changed
	}
	status.Conditions = append(status.Conditions, c)
	return true
}

// formatCountsByName formats each name and count with format and returns the results, sorted and comma-separated.
func formatCountsByName(numbers map[string]int, format string) string {
	var all []string
	for name, n := range numbers { // any order: sorted below
		all = append(all, fmt.Sprintf(format, name, n))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}
