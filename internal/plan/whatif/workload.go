package whatif

import (
	"slices"
	"strings"
)

// Workload is a set of pods that provide one service and can stand in for each other.
type Workload struct {
	Name     string `json:"name"`     // kind/namespace/name, such as deployment/shop/orders
	Replicas int    `json:"replicas"` // number of pods that the workload should have
	Wanted   int    `json:"wanted"`   // number of pods that are ready when nothing is lost
	// Regained is the number of further pods that become ready later when nothing is lost, such as the replacements of those on a node
	// that was already lost.
	Regained int `json:"regained,omitempty"`
	// Missing says why Wanted is less than Replicas, and is empty otherwise.
	Missing string       `json:"missing,omitempty"`
	Quorum  int          `json:"quorum"` // number of ready pods below which the workload is down; 0 if one pod is enough
	Needs   []Dependency `json:"needs"`
	// Parts names the controllers and standalone pods that make up the workload. Only an operator-managed workload can have several.
	Parts []string `json:"parts"`
	// RefusedReplacement is set by RunBaseline if the workload's pods could not be created again.
	RefusedReplacement *RefusedReplacement `json:"refusedReplacement,omitempty"`
	// QuotaIsFull is set by RunBaseline if a ResourceQuota has no room for a replacement pod while the old pod still counts against it.
	QuotaIsFull bool `json:"quotaIsFull,omitempty"`
	// QuorumIsInferred is true if the quorum comes from a PodDisruptionBudget instead of an annotation.
	QuorumIsInferred bool `json:"-"`
}

// NeedsOtherPods reports whether a pod of the workload works only together with others: those of its quorum, or of a dependency.
func (w *Workload) NeedsOtherPods() bool { return w.Quorum > 1 || len(w.Needs) > 0 }

// Dependency is a dependency of a workload: another workload, a Service, or a node that serves its volumes. While the dependency is down, the
// workload counts as down, too.
type Dependency struct {
	Name  string   `json:"name"`  // kind/namespace/name, or node/NAME
	AnyOf []string `json:"anyOf"` // the workloads or the node that provide the dependency; one of them is enough
	// Pods is set if the dependency is on specific pods of a StatefulSet, each named as pod/namespace/name. One of them must be serving.
	Pods []string `json:"pods,omitempty"`
}

// NotExamined is a workload or an input file that the results do not cover, together with the reason.
type NotExamined struct {
	Name string `json:"name"` // kind/namespace/name of a workload, or the name of a file
	Why  string `json:"why"`
}

// DisplayName returns what reports call a workload or a Dependency: its ShortName, or its full name if several workloads have that ShortName.
func (b *Baseline) DisplayName(name string) string { return displayNameAmong(b.WorkloadNames(), name) }

// displayName is like Baseline.DisplayName, for texts that are written before the Baseline exists.
func (v *inventory) displayName(name string) string {
	var names []string
	for _, c := range v.candidates {
		names = append(names, c.Name)
	}
	for _, w := range v.absentWorkloads {
		names = append(names, w.Name)
	}
	return displayNameAmong(names, name)
}

// displayNameAmong returns the ShortName of name, or name itself if several of the workloads have that ShortName.
func displayNameAmong(workloads []string, name string) string {
	short, matches := ShortName(name), 0
	for _, other := range workloads {
		if strings.HasSuffix(other, short) && ShortName(other) == short {
			matches++
		}
	}
	if matches > 1 {
		return name
	}
	return short
}

// ShortName returns an object's name without its kind, except that pods and nodes keep theirs, as in "node nas-1". Use Baseline.DisplayName
// unless the surrounding text gives the kind.
func ShortName(name string) string {
	if hasKind(name, "pod", "node") {
		return strings.Replace(name, "/", " ", 1)
	}
	return name[strings.Index(name, "/")+1:]
}

func workloadName(kind, namespace, name string) string {
	return strings.ToLower(kind) + "/" + namespace + "/" + name
}

// splitWorkloadName is the inverse of workloadName.
func splitWorkloadName(full string) (kind, namespace, name string) {
	kind, key, _ := strings.Cut(full, "/")
	namespace, name, _ = strings.Cut(key, "/")
	return kind, namespace, name
}

// hasKind reports whether a workload's name begins with one of the given lower-case kinds.
func hasKind(name string, kinds ...string) bool {
	kind, _, _ := splitWorkloadName(name)
	return slices.Contains(kinds, kind)
}

// IsNameOf reports whether word is a workload's full name or one of its short forms: namespace/name, kind/name or name.
func IsNameOf(word, workload string) bool {
	kind, namespace, name := splitWorkloadName(workload)
	return slices.Contains([]string{workload, namespace + "/" + name, kind + "/" + name, name}, strings.ToLower(word))
}

// spellingsOfNames returns all ways to write the names of the given workloads, for suggestions.
func spellingsOfNames(workloads []string) []string {
	var forms []string
	for _, workload := range workloads {
		_, namespace, name := splitWorkloadName(workload)
		forms = append(forms, workload, namespace+"/"+name, name)
	}
	return forms
}
