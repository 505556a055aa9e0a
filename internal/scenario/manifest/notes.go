package manifest

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/api/fields"
)

// noteSet collects notes for the user. Objects that get the same note are listed together in one sentence.
type noteSet struct {
	formats []string
	names   map[string][]string
}

// add records that a sentence applies to the named object. format has a %s for the names.
func (n *noteSet) add(format, name string) {
	if n.names == nil {
		n.names = map[string][]string{}
	}
	if n.names[format] == nil {
		n.formats = append(n.formats, format)
	}
	if !slices.Contains(n.names[format], name) {
		n.names[format] = append(n.names[format], name)
	}
}

func (n *noteSet) sentences() []string {
	var all []string
	for _, format := range n.formats {
		all = append(all, strings.Replace(format, "%s", joinNames(n.names[format]), 1))
	}
	return all
}

// maxNamesPerNote limits how many objects a sentence lists by name. A heuristic: that many fit on two or three lines.
const maxNamesPerNote = 6

// joinNames joins up to maxNamesPerNote names, and summarizes the rest as a count.
func joinNames(names []string) string {
	if len(names) <= maxNamesPerNote {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamesPerNote], ", "), len(names)-maxNamesPerNote)
}

// noteUnmodelled adds a note if a manifest's kind or one of its fields has no effect in the simulation. It skips fields
// that concern only the processes in a container, since those processes do not run.
func (p *planner) noteUnmodelled(o *Object, key objectKey, resource *api.Resource, read *api.DecodeResult) {
	note := func(set *noteSet, format, name string) {
		set.add(format, name)
		p.Warnings = append(p.Warnings, source.Problem{File: o.File, Line: o.Line, Column: 1, Message: strings.Replace(format, "%s", name, 1)})
	}
	if resource.Definition != nil {
		note(&p.unmodelled, "no operator acts on custom resources: %s", key.Kind)
	} else if why := resource.UnmodeledWarningFor(read.Object); why != "" {
		note(&p.unmodelled, why+" (%s)", key.Key.String())
	}
	if resource == api.HorizontalPodAutoscalers && !p.isInDump(resource, key.Key) { // package dump already reports the dump's own autoscalers
		note(&p.unmodelled, "HorizontalPodAutoscaler (%s): workloads are not scaled by their load", key.Key.String())
	}
	template := api.PodTemplateOf(read.Object)
	// Drains do not evict DaemonSet pods, so their finalizers cannot block a drain.
	if template != nil && resource != api.DaemonSets && api.ForeignFinalizer(template.Finalizers) != "" {
		note(&p.unmodelled, "nothing removes the finalizers of pods, so a deleted pod stays Terminating and a drain does not end: %s",
			api.ForeignFinalizer(template.Finalizers)+" of "+key.Key.String())
	}
	for i := range read.IneffectiveFields {
		switch f := &read.IneffectiveFields[i]; {
		case f.ConcernsOnlyProcesses():
		case f.Kind == fields.KindUnmodeled, f.Kind == fields.KindMissingFromGoTypes:
			note(&p.unmodelled, f.Notice(key.Kind)+" (%s)", key.Key.String())
		case f.Kind == fields.KindDroppedByGate: // The real cluster may have the feature gate on, so this is an assumption.
			note(&p.notes, key.Kind+" "+f.String()+" (%s)", key.Key.String())
		}
	}
}

func (p *planner) isInDump(resource *api.Resource, key api.Key) bool {
	if p.dump == nil {
		return false
	}
	obj, _ := p.dump.Find(resource, key.Namespace, key.Name)
	return obj != nil
}

// noteDuplicates adds a note for each object that a stage defines twice with different content, as when two releases of a chart set no
// namespace.
func (p *planner) noteDuplicates(objects []*decodedObject) {
	seen := map[objectKey]*decodedObject{}
	for _, o := range objects {
		if isHook(o.manifest) { // Helm and Argo CD hooks are deleted or renamed, so two of them may have the same name.
			continue
		}
		if earlier := seen[o.key]; earlier != nil && !bytes.Equal(earlier.content, o.content) {
			p.unmodelled.add("the manifests have some objects twice, with different content, and the last one counts: %s",
				fmt.Sprintf("%s (%s and %s)", o.key, earlier.manifest.Location(), o.manifest.Location()))
		}
		seen[o.key] = o
	}
}

// noteOverriddenState notes the objects that look exported from a cluster, and for which an earlier input has a manifest. The
// user probably expects the later file to win, but the state of the cluster is loaded before all manifests.
func (p *planner) noteOverriddenState(inputs []*Input) {
	manifests := map[objectKey]*Object{}
	for _, in := range inputs {
		for _, o := range in.clusterStateObjects {
			if earlier := manifests[keyOfManifest(o, p.namespace)]; earlier != nil {
				p.unmodelled.add("an object with a uid, resourceVersion or status is taken as the cluster's state, and a manifest is "+
					"applied over it even from an earlier file: %s", fmt.Sprintf("%s over %s", earlier.Location(), o.Location()))
			}
		}
		for _, o := range in.Manifests {
			manifests[keyOfManifest(o, p.namespace)] = o
		}
	}
}

// noteOperatorPDB adds a note if obj is a PodDisruptionBudget that depends on a custom resource's replica count.
func (p *planner) noteOperatorPDB(obj api.Object) {
	if budget, isPDB := obj.(*policyv1.PodDisruptionBudget); isPDB && p.dump != nil && p.dump.NeedsScaleOfCustomResource(budget) {
		p.notes.add("the custom resources whose pods these PDBs select have a scale subresource; without one, no pod can be evicted: %s",
			api.KeyOf(budget).String())
	}
}

// noteLeftoverHelmObjects adds a note for each workload or PodDisruptionBudget of a Helm release that is missing from the release's new
// manifests. helm upgrade would delete it, but the simulation keeps it.
func (p *planner) noteLeftoverHelmObjects() {
	var releases []string
	for _, r := range p.Results {
		if release := helmReleaseOf(r.Previous); release != "" {
			releases = append(releases, release)
		}
	}
	if releases == nil {
		return
	}
	for _, resource := range []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets, api.PodDisruptionBudgets} {
		for _, obj := range p.list(resource) {
			key := newObjectKey(resource, obj.GetNamespace(), obj.GetName())
			i, hasManifest := p.resultIndex[key]
			if slices.Contains(releases, helmReleaseOf(obj)) && (!hasManifest || !p.Results[i].InProposedChange) {
				p.notes.add("objects that the change lacks stay, as with kubectl apply; helm upgrade would delete them: %s", key.String())
			}
		}
	}
}

// namespaceSchedulingAnnotations are the annotations of a Namespace from which an optional admission plugin adds node selectors or
// tolerations to pods: PodNodeSelector, PodTolerationRestriction, and OpenShift's OriginPodNodeEnvironment.
var namespaceSchedulingAnnotations = []string{"scheduler.alpha.kubernetes.io/node-selector",
	"scheduler.alpha.kubernetes.io/defaultTolerations", "openshift.io/node-selector"}

// noteNamespaceSchedulingRules adds a note for each new workload whose namespace restricts where pods run. It skips workloads from the
// dump, because their new pods inherit the existing pods' node selectors and tolerations.
func (p *planner) noteNamespaceSchedulingRules() {
	for _, r := range p.Results {
		if r.Merged == nil || api.PodTemplateOf(r.Merged) == nil || p.isInDump(api.ResourceOf(r.Merged), r.Key) {
			continue
		}
		namespace := p.find(api.Namespaces, "", r.Key.Namespace)
		if namespace == nil {
			continue
		}
		for _, key := range namespaceSchedulingAnnotations {
			if namespace.GetAnnotations()[key] != "" {
				p.unmodelled.add("the annotation "+key+" of a namespace has no effect on its new workloads (%s), because the "+
					"admission plugin that reads it is off", r.Key.String())
			}
		}
	}
}

// helmReleaseOf returns the namespace and name of the Helm release that an object belongs to, or "". obj may be nil.
func helmReleaseOf(obj api.Object) string {
	if obj == nil {
		return ""
	}
	name := obj.GetAnnotations()[helmReleaseAnnotation]
	if name == "" && deploymentToolOf(obj) == "Helm" {
		name = cmp.Or(obj.GetLabels()["app.kubernetes.io/instance"], obj.GetLabels()["release"])
	}
	if name == "" {
		return ""
	}
	return obj.GetNamespace() + "/" + name
}
