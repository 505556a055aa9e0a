package scenario

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// IsManifest reports whether data looks like Kubernetes objects: it has an apiVersion or kind key and is not a
// scenario.
func IsManifest(data []byte) bool {
	if dump.IsConcatenatedFiles(data) {
		return manifest.FolderHasObjects(data)
	}
	// try the cheap substring test first, since files can be 60 MiB
	isScenario := bytes.Contains(data, []byte("ksim")) && (scenarioKeyPattern.Match(data) || source.HasTopLevelKey(data, "ksim"))
	return !isScenario && objectKeyPattern.Match(data)
}

var (
	scenarioKeyPattern = regexp.MustCompile(`(?m)^["']?ksim["']?\s*:`)
	invalidNameChars   = regexp.MustCompile(`[^a-z0-9]+`)
	objectKeyPattern   = regexp.MustCompile(`(?m)^\s*[{[]?\s*["']?(apiVersion|kind)["']?\s*:`)
)

// FromManifests builds a scenario that applies the given Kubernetes manifests to the default cluster and expects their
// workloads to work. Apart from those expectations, the scenario is generated as YAML text, and validated like any other. The
// error is a *source.Problems.
func FromManifests(files []Source, set ...Param) (*Scenario, error) {
	first := files[0].Name
	name := strings.Trim(invalidNameChars.ReplaceAllString(strings.ToLower(strings.TrimSuffix(path.Base(first),
		path.Ext(first))), "-"), "-")
	text := fmt.Sprintf("ksim: 1\nname: %q\nduration: 3m\n", cmp.Or(name, "manifests"))
	from := Source{Name: first, Data: []byte(text), Manifests: files, isGenerated: true}
	s, err := parse(from, set, nil)
	if err != nil {
		return nil, err
	}
	type step struct {
		Name string `json:"name"`
		At   string `json:"at,omitempty"`
		Run  string `json:"run"`
	}
	objects := s.ManifestObjects()
	listObjects := step{Name: "the objects of the manifests", At: min(time.Minute, *s.Duration/2).String(), Run: "kubectl get"}
	for _, m := range s.LoadedManifests {
		listObjects.Run += " -f " + path.Join(ManifestDir, m.Name)
	}
	if slices.ContainsFunc(objects, func(o ObjectRef) bool { return o.Resource == api.Jobs }) {
		listObjects.Run += " --ignore-not-found" // a Job can be deleted when it has finished
	}
	steps := []step{listObjects}
	from.generatedExpectations = expectWorkloads(objects)
	for _, e := range from.generatedExpectations {
		listPods := step{Name: "the pods in " + e.Workload.Namespace, Run: "kubectl get pods -o wide -n " + e.Workload.Namespace}
		if !slices.Contains(steps, listPods) {
			steps = append(steps, listPods)
		}
	}
	from.Data = []byte(text + "steps: " + asJSON(steps) + "\n")
	return Parse(from, set...)
}

// PodControllers returns the resources whose objects own pods, directly or through a ReplicaSet.
func PodControllers() []*api.Resource {
	return []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets, api.ReplicaSets, api.ReplicationControllers, api.Jobs}
}

// expectWorkloads returns one expectation for each workload among the objects: that it works at the end of the run.
func expectWorkloads(objects []ObjectRef) []Expectation {
	var all []Expectation
	seen := map[ObjectRef]bool{}
	for _, o := range objects {
		claim := describeWorkingState(o.Resource)
		if claim == "" || seen[o] {
			continue
		}
		seen[o] = true
		name := fmt.Sprintf("%s %s/%s %s", strings.ToLower(o.Resource.GVK.Kind), o.Namespace, o.Name, claim)
		all = append(all, Expectation{Name: name, Workload: &o})
	}
	return all
}

// describeWorkingState says what is expected of a workload, in words that follow its name. It returns "" for other resources.
func describeWorkingState(resource *api.Resource) string {
	switch {
	case resource == api.Pods:
		return "is ready or has succeeded"
	case resource == api.Jobs:
		return "runs or has succeeded"
	case resource == api.CronJobs:
		return "has no failing Job"
	case slices.Contains(PodControllers(), resource):
		return "is fully ready"
	}
	return ""
}
