package change

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/api"
)

// manifest is one Kubernetes object from the user's manifest files.
type manifest struct {
	scenario.ManifestObject
	name    string // kind/namespace/name, like the name of a workload
	changed bool   // true if the change creates or alters the object; a rendered Helm chart also contains unaltered objects
}

func (m *manifest) location() Location {
	if m == nil {
		return Location{}
	}
	file := m.File
	if file == "-" || file == "/dev/stdin" {
		file = StandardInput
	}
	return Location{File: file, Line: m.Line, HelmSource: m.HelmSource}
}

// replacesPods reports whether the change alters the pod template of an existing object.
func (m *manifest) replacesPods() bool {
	return m.changed && m.Previous != nil && !equality.Semantic.DeepEqual(podTemplate(m.Previous), podTemplate(m.Object))
}

// manifests holds the objects of a cluster's manifests, and finds those that concern a workload.
type manifests struct {
	all       []*manifest
	byName    map[string]*manifest
	podLabels map[string]labels.Set // the labels of each workload's pods
	nodeCount int
}

func newManifests(c *scenario.ClusterCopy) *manifests {
	all := &manifests{byName: map[string]*manifest{}, podLabels: map[string]labels.Set{}, nodeCount: c.Dump.Nodes()}
	for _, object := range c.Objects() {
		m := &manifest{ManifestObject: object, name: objectName(object.Kind, object.Namespace, object.Name)}
		m.changed = object.InProposedChange && object.Object != nil && effectiveFieldsDiffer(object.Previous, object.Object)
		all.all = append(all.all, m)
		all.byName[m.name] = m
	}
	for _, workload := range c.Workloads() {
		if template := podTemplate(workload); template != nil {
			name := objectName(api.ResourceOf(workload).GVK.Kind, workload.GetNamespace(), workload.GetName())
			all.podLabels[name] = template.Labels
		}
	}
	return all
}

func objectName(kind, namespace, name string) string {
	return strings.ToLower(kind) + "/" + namespace + "/" + name
}

// effectiveFieldsDiffer reports whether two versions of an object differ in more than their status and the metadata that has no effect on a
// run. a is nil for a new object.
func effectiveFieldsDiffer(a, b api.Object) bool {
	if a == nil {
		return true
	}
	first, errFirst := effectiveFields(a)
	second, errSecond := effectiveFields(b)
	return errFirst != nil || errSecond != nil || !equality.Semantic.DeepEqual(first, second)
}

// enforceLabel is the label of a Namespace that sets the Pod Security level to enforce.
const enforceLabel = "pod-security.kubernetes.io/enforce"

// effectiveFields returns an object without its status. Of the metadata it keeps only ksim's own annotations and the enforced Pod
// Security level: Helm changes the labels of every object with each version of a chart.
func effectiveFields(object api.Object) (map[string]any, error) {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, err
	}
	fields = maps.Clone(fields) // for a custom resource, ToUnstructured returns the object's own map
	for _, key := range []string{"apiVersion", "kind", "status"} {
		delete(fields, key)
	}
	annotations := maps.Clone(object.GetAnnotations())
	maps.DeleteFunc(annotations, func(key, _ string) bool { return !strings.Contains(key, "ksim.dev/") })
	fields["metadata"] = annotations
	fields["podSecurity"] = []string{object.GetLabels()[enforceLabel], object.GetLabels()[enforceLabel+"-version"]}
	return fields, nil
}

// podTemplate returns the template of an object's pods, or nil if it has none.
func podTemplate(object api.Object) *corev1.PodTemplateSpec {
	template, _ := podTemplateAndReplicas(object, 0)
	return template
}

// podTemplateAndReplicas returns an object's pod template and replica count. nodes is the cluster's node count, which is used for
// DaemonSets.
func podTemplateAndReplicas(object api.Object, nodes int) (*corev1.PodTemplateSpec, int) {
	switch o := object.(type) {
	case *appsv1.Deployment:
		return &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *appsv1.StatefulSet:
		return &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *appsv1.ReplicaSet:
		return &o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *corev1.ReplicationController:
		return o.Spec.Template, int(ptr.Deref(o.Spec.Replicas, 1))
	case *appsv1.DaemonSet:
		return &o.Spec.Template, nodes
	case *corev1.Pod:
		return &corev1.PodTemplateSpec{ObjectMeta: o.ObjectMeta, Spec: o.Spec}, 1
	}
	return nil, 0
}

// find returns the first object for which match is true, or nil.
func (all *manifests) find(match func(*manifest) bool) *manifest {
	if i := slices.IndexFunc(all.all, match); i >= 0 {
		return all.all[i]
	}
	return nil
}

// definitionOf returns the object that defines a workload, or nil if the manifests have none.
func (all *manifests) definitionOf(workload string) *manifest {
	resource, _, _ := strings.Cut(workload, ":") // a custom resource can define several workloads, named RESOURCE:CONTAINER
	return all.byName[resource]
}

// pdbNamed returns the PodDisruptionBudget with the given namespace/name, or nil if the manifests have none.
func (all *manifests) pdbNamed(key string) *manifest { return all.byName["poddisruptionbudget/"+key] }

// changedObject returns the object that defines a workload if the change creates or alters it, and nil otherwise.
func (all *manifests) changedObject(workload string) *manifest {
	if m := all.definitionOf(workload); m != nil && m.changed {
		return m
	}
	return nil
}

// changedPDB returns a PodDisruptionBudget that the change creates or alters and that selects the workload's pods, or nil.
func (all *manifests) changedPDB(workload string) *manifest {
	return all.find(func(m *manifest) bool { return m.changed && all.isPDBOf(m, workload) })
}

// changedAdmissionRule returns a workload's Namespace, or a ResourceQuota or LimitRange in it, that the change creates or alters. It
// returns nil if there is none.
func (all *manifests) changedAdmissionRule(workload string) *manifest {
	namespace := strings.Split(workload, "/")[1]
	return all.find(func(m *manifest) bool {
		if m.Kind == "Namespace" {
			return m.changed && m.Name == namespace && m.Object.GetLabels()[enforceLabel] != ""
		}
		return m.changed && m.Namespace == namespace && (m.Kind == "ResourceQuota" || m.Kind == "LimitRange")
	})
}

// isPDBOf reports whether an object is a PodDisruptionBudget that selects the pods of a workload.
func (all *manifests) isPDBOf(m *manifest, workload string) bool {
	pdb, isPDB := m.Object.(*policyv1.PodDisruptionBudget)
	podLabels, known := all.podLabels[workload]
	if !isPDB || !known || strings.Split(workload, "/")[1] != m.Namespace {
		return false
	}
	return api.SelectorMatches(pdb.Spec.Selector, podLabels)
}

// disconnectsService reports whether an object is a Service that selects the pods of a workload before the change, and of none after it.
func (all *manifests) disconnectsService(m *manifest) bool {
	service, isService := m.Object.(*corev1.Service)
	if !isService || len(service.Spec.Selector) == 0 {
		return false
	}
	old := service
	if m.InProposedChange {
		old, _ = m.Previous.(*corev1.Service)
	}
	if old == nil || len(old.Spec.Selector) == 0 {
		return false
	}
	// Controllers add these labels to pods, so no template has them.
	selector := maps.Clone(service.Spec.Selector)
	for _, key := range []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, appsv1.StatefulSetRevisionLabel,
		appsv1.DefaultDeploymentUniqueLabelKey} {
		delete(selector, key)
	}
	wasConnected := false
	for workload, podLabels := range all.podLabels { // any order: the result is the same
		if strings.Split(workload, "/")[1] != m.Namespace {
			continue
		}
		if labels.SelectorFromSet(selector).Matches(podLabels) {
			return false
		}
		if changed := all.changedObject(workload); changed != nil && podTemplate(changed.Previous) != nil {
			podLabels = podTemplate(changed.Previous).Labels
		}
		wasConnected = wasConnected || labels.SelectorFromSet(old.Spec.Selector).Matches(podLabels)
	}
	return wasConnected
}

// changesWorkloadOrPDB reports whether the change creates or alters a workload or one of its PodDisruptionBudgets.
func (all *manifests) changesWorkloadOrPDB(workload string) bool {
	return all.changedObject(workload) != nil || all.changedPDB(workload) != nil
}

// Touches returns a function that reports whether the change in a cluster creates or alters a workload or one of its
// PodDisruptionBudgets. That is never so if the cluster has no change.
func Touches(changed *scenario.ClusterCopy) func(workload string) bool {
	return newManifests(changed).changesWorkloadOrPDB
}

// changedObjectCoveredByPDB returns an object that the change creates or alters, and whose pods a PodDisruptionBudget selects before or
// after the change. A change of images alone does not count. It returns nil if there is no such object.
func (all *manifests) changedObjectCoveredByPDB(budget *manifest) *manifest {
	pdb, isPDB := budget.Object.(*policyv1.PodDisruptionBudget)
	if !isPDB {
		return nil
	}
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	if err != nil {
		return nil
	}
	isSelected := func(object api.Object) bool {
		template := api.PodTemplateOf(object)
		return template != nil && selector.Matches(labels.Set(template.Labels))
	}
	return all.find(func(m *manifest) bool {
		return m.changed && m.Namespace == budget.Namespace && !changesOnlyImages(m) && (isSelected(m.Object) || isSelected(m.Previous))
	})
}

// changesOnlyImages reports whether an object existed before the change, and is the same now except for the images of its containers.
func changesOnlyImages(m *manifest) bool {
	if podTemplate(m.Previous) == nil || podTemplate(m.Object) == nil {
		return false
	}
	withoutImages := func(original api.Object) api.Object {
		object := original.DeepCopyObject().(api.Object)
		spec := &podTemplate(object).Spec
		for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
			for i := range containers {
				containers[i].Image = ""
				containers[i].ImagePullPolicy = "" // Ignore the pull policy too, because its default depends on the image tag.
			}
		}
		return object
	}
	return !effectiveFieldsDiffer(withoutImages(m.Previous), withoutImages(m.Object))
}

// withLargestRequestIncrease returns the object whose total requests of the given resources the change raises the most, or nil if none
// rise.
func (all *manifests) withLargestRequestIncrease(resources []corev1.ResourceName) *manifest {
	var greatest *manifest
	most := 0.0
	for _, m := range all.all {
		growth := totalRequests(m.Object, resources, all.nodeCount) - totalRequests(m.Previous, resources, all.nodeCount)
		if m.changed && growth > most {
			greatest = m
			most = growth
		}
	}
	return greatest
}

// totalRequests sums the requests of all of an object's pods for the given resources into a single number. A heuristic: 4 GiB count as one
// CPU, as on general-purpose machines, and so does one unit of any resource that is not measured in bytes.
func totalRequests(object api.Object, resources []corev1.ResourceName, nodes int) float64 {
	const bytesPerCPU = 4 << 30
	template, replicas := podTemplateAndReplicas(object, nodes)
	if template == nil {
		return 0
	}
	perPod := 0.0
	if slices.Contains(resources, corev1.ResourcePods) {
		perPod++
	}
	for _, container := range template.Spec.Containers {
		requests := corev1.ResourceList{}
		maps.Copy(requests, container.Resources.Limits) // a pod's requests default to its limits
		maps.Copy(requests, container.Resources.Requests)
		for _, name := range resources {
			quantity := requests[name]
			amount := quantity.AsApproximateFloat64()
			isHugePages := strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
			if name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage || isHugePages {
				amount /= bytesPerCPU
			}
			perPod += amount
		}
	}
	return perPod * float64(replicas)
}

// restartAnnotation is the annotation that kubectl rollout restart sets in a pod template.
const restartAnnotation = "kubectl.kubernetes.io/restartedAt"

// rolloutRestartManifests returns manifests that perform a rollout restart of each Deployment and StatefulSet whose pod template the change
// alters, or nil if there is none. Like the change, they replace the pods, but they keep the spec from before the change.
func (all *manifests) rolloutRestartManifests() ([]byte, error) {
	var text []byte
	for _, m := range all.all {
		if m.Kind != "Deployment" && m.Kind != "StatefulSet" || !m.replacesPods() {
			continue
		}
		data, err := restartManifest(m)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		text = fmt.Appendf(text, "---\n%s\n", data)
	}
	return text, nil
}

// restartManifest returns the previous version of a Deployment or StatefulSet, with a new value of restartAnnotation.
func restartManifest(m *manifest) ([]byte, error) {
	object := m.Previous.DeepCopyObject().(api.Object)
	template := podTemplate(object)
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, restartAnnotation, template.Annotations[restartAnnotation]+"again")
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, err
	}
	annotations := object.GetAnnotations()
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	return json.Marshal(map[string]any{
		"apiVersion": appsv1.SchemeGroupVersion.String(),
		"kind":       m.Kind,
		"metadata":   metav1.ObjectMeta{Name: m.Name, Namespace: m.Namespace, Labels: object.GetLabels(), Annotations: annotations},
		"spec":       fields["spec"],
	})
}
