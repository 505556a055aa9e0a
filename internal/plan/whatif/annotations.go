package whatif

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// AnnotationError is a mistake in an annotation of the user's objects.
type AnnotationError struct {
	Location   string // the file and, if it is known, the line; "" if the object comes from no file
	Object     string // kind/namespace/name
	Key, Value string
	Problem    string
}

// Error says where the annotation is and what is wrong with it.
func (e *AnnotationError) Error() string {
	return strings.TrimPrefix(fmt.Sprintf("%s: %s: annotation %s: %q: %s", e.Location, e.Object, e.Key, e.Value, e.Problem), ": ")
}

// annotation is an annotation together with the name of the object that has it.
type annotation struct{ object, key, value string }

// annotatedObject holds an object's name and annotations. For a pod template, the name is that of its controller.
type annotatedObject struct {
	name        string
	annotations map[string]string
}

// annotatedObjects returns all objects whose annotations describe a workload.
func (v *inventory) annotatedObjects(c *workloadCandidate) []annotatedObject {
	all := []annotatedObject{{c.owningCustomResource, v.customAnnotations[c.owningCustomResource]}}
	for _, part := range c.parts {
		all = append(all, annotatedObject{part.name, part.object.GetAnnotations()}, annotatedObject{part.name, part.template.Annotations})
	}
	for _, pod := range c.pods() {
		all = append(all, annotatedObject{nameOfObject(pod), pod.Annotations})
	}
	return all
}

// annotations returns each distinct value that a workload has for an annotation.
func (v *inventory) annotations(c *workloadCandidate, key string) []annotation {
	var found []annotation
	for _, obj := range v.annotatedObjects(c) {
		value, has := obj.annotations[key]
		value = strings.TrimSpace(value)
		if has && !slices.ContainsFunc(found, func(a annotation) bool { return a.value == value }) {
			found = append(found, annotation{obj.name, key, value})
		}
	}
	return found
}

// checkAnnotationKeys returns an error for a misspelled annotation, which would otherwise be ignored.
func (v *inventory) checkAnnotationKeys(c *workloadCandidate) error {
	for _, obj := range v.annotatedObjects(c) {
		for _, key := range slices.Sorted(maps.Keys(obj.annotations)) {
			if intended := scenario.IntendedAnnotationKey(key); intended != "" && intended != key {
				problem := fmt.Sprintf("unknown annotation (did you mean %q?)", intended)
				return v.annotationError(annotation{obj.name, key, obj.annotations[key]}, problem)
			}
		}
	}
	return nil
}

// misplacedAnnotations returns a notice for each quorum or needs annotation on an object where it has no effect: a Service, a PDB, a
// Namespace or a Deployment's ReplicaSet. It skips an annotation that a workload (for a ReplicaSet, its Deployment) also has, because tools
// such as Helm may put the same annotation on all their objects.
func (v *inventory) misplacedAnnotations() (notices []runner.Notice) {
	for _, resource := range []*api.Resource{api.Services, api.PodDisruptionBudgets, api.Namespaces} {
		for _, obj := range v.clusterState.Objects(resource) {
			for _, key := range []string{scenario.QuorumAnnotation, scenario.NeedsAnnotation} {
				value, has := obj.GetAnnotations()[key]
				if has && !v.anyWorkloadHasAnnotation(key, strings.TrimSpace(value)) {
					notices = append(notices, misplacedNotice(key, obj))
				}
			}
		}
	}
	return append(notices, v.annotationsOnlyOnReplicaSets()...)
}

// annotationsOnlyOnReplicaSets returns a notice for each annotation that an active ReplicaSet in the dump has but its Deployment lacks.
// Values are not compared: a ReplicaSet inherits its Deployment's annotations, so a different value may just be outdated.
func (v *inventory) annotationsOnlyOnReplicaSets() (notices []runner.Notice) {
	if v.dump == nil {
		return nil
	}
	for _, obj := range v.dump.List(api.ReplicaSets) {
		set := obj.(*appsv1.ReplicaSet)
		for _, key := range []string{scenario.QuorumAnnotation, scenario.NeedsAnnotation} {
			_, has := set.Annotations[key]
			if has && ptr.Deref(set.Spec.Replicas, 1) > 0 && !v.controllerHasAnnotation(controllerOfReplicaSet(set), key) {
				notices = append(notices, misplacedNotice(key, set))
			}
		}
	}
	return notices
}

// controllerHasAnnotation reports whether the named controller's workload has an annotation with the given key, or had one in the cluster
// dump before a manifest removed it.
func (v *inventory) controllerHasAnnotation(name, key string) bool {
	for _, deployment := range v.dump.List(api.Deployments) {
		if _, has := deployment.GetAnnotations()[key]; has && nameOfObject(deployment) == name {
			return true
		}
	}
	return slices.ContainsFunc(v.candidates, func(c *workloadCandidate) bool {
		return slices.Contains(c.Parts, name) && len(v.annotations(c, key)) > 0
	})
}

func misplacedNotice(key string, obj api.Object) runner.Notice {
	return runner.Notice{What: fmt.Sprintf("the annotation %s has no effect on the %s %s: put it on the workload",
		key, api.ResourceOf(obj).GVK.Kind, strings.TrimPrefix(obj.GetNamespace()+"/"+obj.GetName(), "/"))}
}

func (v *inventory) anyWorkloadHasAnnotation(key, value string) bool {
	return slices.ContainsFunc(v.candidates, func(c *workloadCandidate) bool {
		return slices.ContainsFunc(v.annotations(c, key), func(a annotation) bool { return a.value == value })
	})
}

func (v *inventory) annotationError(a annotation, problem string) error {
	return &AnnotationError{Location: v.locationOf(a), Object: a.object, Key: a.key, Value: a.value, Problem: problem}
}

// locationOf returns the file and line of the manifest that has an annotation. If no manifest has it, locationOf returns the name of the
// dump file that contains it, or "" if there is none.
func (v *inventory) locationOf(a annotation) string {
	for _, obj := range v.manifests {
		if workloadName(obj.Kind, obj.Namespace, obj.Name) != a.object {
			continue
		}
		if obj.Line == 0 {
			return obj.File
		}
		return fmt.Sprintf("%s:%d", obj.File, obj.Line)
	}
	if v.dump == nil {
		return ""
	}
	for _, f := range v.dump.Files {
		if bytes.Contains(f.Data, []byte(a.key)) && bytes.Contains(f.Data, []byte(a.value)) {
			return f.Name
		}
	}
	return ""
}

// noteCustomResource keeps the annotations of an object that may be the top owner of a workload.
func (v *inventory) noteCustomResource(kind string, obj api.Object) {
	v.customAnnotations[workloadName(kind, obj.GetNamespace(), obj.GetName())] = obj.GetAnnotations()
}
