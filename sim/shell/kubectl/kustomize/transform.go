package kustomize

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// labelSet is an entry in a kustomization's labels field.
type labelSet struct {
	Pairs            map[string]string `json:"pairs"`
	IncludeSelectors bool              `json:"includeSelectors"`
	IncludeTemplates bool              `json:"includeTemplates"`
}

// imageChange is an entry in a kustomization's images field.
type imageChange struct {
	Name    string `json:"name"`
	NewName string `json:"newName"`
	NewTag  string `json:"newTag"`
	Digest  string `json:"digest"`
}

// replicaCount is an entry in a kustomization's replicas field.
type replicaCount struct {
	Name  string `json:"name"`
	Count int64  `json:"count"`
}

// transform applies the kustomization's changes, in kustomize's order (api/internal/target/kusttarget_configplugin.go).
func (b *builder) transform(dir string, k *kustomization, all []*resource) ([]*resource, error) {
	var patches []patch
	for _, text := range k.PatchesStrategicMerge {
		if strings.Contains(text, "\n") {
			patches = append(patches, patch{Patch: text})
		} else {
			patches = append(patches, patch{Path: text})
		}
	}
	all, err := b.applyPatches(dir, append(patches, k.Patches...), all)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if k.Namespace != "" {
			r.setNamespace(k.Namespace)
		}
		if k.NamePrefix+k.NameSuffix != "" && !slices.Contains([]string{"Namespace", "CustomResourceDefinition", "APIService"}, r.kind()) {
			r.rename(k.NamePrefix + r.name() + k.NameSuffix)
		}
		for _, set := range slices.Concat(k.Labels, []labelSet{{Pairs: k.CommonLabels, IncludeSelectors: true}}) {
			r.addLabels(set)
		}
		setPairsAtPath(r.content, "metadata/annotations", k.CommonAnnotations)
		r.setInTemplates("annotations", k.CommonAnnotations)
	}
	if all, err = b.applyPatches(dir, k.PatchesJSON6902, all); err != nil {
		return nil, err
	}
	for _, replicas := range k.Replicas {
		if err := replicas.apply(all); err != nil {
			return nil, err
		}
	}
	for _, r := range all {
		for _, spec := range r.podSpecs() {
			for _, container := range containersOf(spec) {
				for _, change := range k.Images {
					change.apply(container)
				}
			}
		}
	}
	updateReferences(all) // Update references now, before another kustomization adds resources with the same original names.
	return all, nil
}

func (r *resource) setNamespace(namespace string) {
	switch {
	case r.kind() == "Namespace":
		r.rename(namespace)
	case r.isNamespaced():
		r.metadata()["namespace"] = namespace
	}
	for _, subject := range objectsAtPath(r.content, "subjects") {
		if stringField(subject, "kind") == "ServiceAccount" && stringField(subject, "name") == "default" {
			subject["namespace"] = namespace
		}
	}
}

// setInTemplates sets labels or annotations in the templates of pods and Jobs.
func (r *resource) setInTemplates(field string, pairs map[string]string) {
	if r.templatePath() != "" {
		setPairsAtPath(r.content, r.templatePath()+"/metadata/"+field, pairs)
	}
	if r.kind() == "CronJob" {
		setPairsAtPath(r.content, "spec/jobTemplate/metadata/"+field, pairs)
	}
}

func (r *resource) addLabels(set labelSet) {
	setPairsAtPath(r.content, "metadata/labels", set.Pairs)
	if set.IncludeTemplates || set.IncludeSelectors {
		r.setInTemplates("labels", set.Pairs)
		for _, claim := range objectsAtPath(r.content, "spec/volumeClaimTemplates") {
			setPairsAtPath(claim, "metadata/labels", set.Pairs)
		}
	}
	if !set.IncludeSelectors {
		return
	}
	var optional []string // paths of the selectors that get the labels only if the selector already exists
	switch r.kind() {
	case "Service", "ReplicationController":
		setPairsAtPath(r.content, "spec/selector", set.Pairs)
	case "ReplicaSet", "DaemonSet":
		setPairsAtPath(r.content, "spec/selector/matchLabels", set.Pairs)
	case "Deployment", "StatefulSet":
		setPairsAtPath(r.content, "spec/selector/matchLabels", set.Pairs)
		optional = []string{"spec/template/spec/topologySpreadConstraints/labelSelector"}
		for _, affinity := range []string{"spec/template/spec/affinity/podAffinity", "spec/template/spec/affinity/podAntiAffinity"} {
			optional = append(optional, affinity+"/requiredDuringSchedulingIgnoredDuringExecution/labelSelector",
				affinity+"/preferredDuringSchedulingIgnoredDuringExecution/podAffinityTerm/labelSelector")
		}
	case "Job", "PodDisruptionBudget":
		optional = []string{"spec/selector"}
	case "NetworkPolicy":
		optional = []string{"spec/podSelector", "spec/ingress/from/podSelector", "spec/egress/to/podSelector"}
	}
	for _, path := range optional {
		for _, selector := range objectsAtPath(r.content, path) {
			if selector["matchLabels"] != nil {
				setPairsAtPath(selector, "matchLabels", set.Pairs)
			}
		}
	}
}

func (c replicaCount) apply(all []*resource) error {
	kinds := []string{"Deployment", "ReplicationController", "ReplicaSet", "StatefulSet"}
	found := false
	for _, r := range all {
		if r.wasNamed(c.Name) && slices.Contains(kinds, r.kind()) {
			ensureObjectAtPath(r.content, "spec")["replicas"] = c.Count
			found = true
		}
	}
	if !found {
		return fmt.Errorf("resource with name %s does not match a config with the following GVK %v", c.Name, kinds)
	}
	return nil
}

func (c imageChange) apply(container object) {
	name, digest, _ := strings.Cut(stringField(container, "image"), "@")
	tag := ""
	if colon := strings.LastIndex(name, ":"); colon > strings.LastIndex(name, "/") {
		name, tag = name[:colon], name[colon+1:]
	}
	if name != c.Name {
		return
	}
	if c.NewTag != "" || c.Digest != "" {
		tag, digest = c.NewTag, c.Digest
	}
	image := cmp.Or(c.NewName, name)
	if tag != "" {
		image += ":" + tag
	}
	if digest != "" {
		image += "@" + digest
	}
	container["image"] = image
}
