package story

import (
	"slices"

	"ksim/sim"
)

// Reports call an object by its name alone, as in "web", as long as that tells it apart from everything else in the run. Otherwise they
// add its namespace, its kind or both: prod/web, statefulset/web, statefulset/prod/web. ksim why accepts all these forms.

// ambiguousNames holds the names that do not identify an object by themselves.
type ambiguousNames struct {
	acrossNamespaces         map[string]bool // names of workloads and other objects that occur in several namespaces
	podNames                 map[string]bool // pod names that need a namespace, because the pod's or its workload's name occurs in several namespaces
	machineAndComponentNames map[string]bool // names of machines and control plane components
	needsKindPrefix          map[string]bool // trace names of the workloads that are named like another workload, a machine or a component
}

func (s *StateIndex) ambiguousNames() *ambiguousNames {
	if s.cachedAmbiguousNames == nil {
		s.cachedAmbiguousNames = findAmbiguousNames(s.run)
	}
	return s.cachedAmbiguousNames
}

// ObjectLabel returns what reports call the object with the given trace name, such as deployment/prod/web or pod/prod/db-0.
func (s *StateIndex) ObjectLabel(object string) string {
	if objectKind(object) == "pod" {
		return s.podPrefix(object) + objectBaseName(object)
	}
	return s.workloadLabel(object)
}

// WorkloadLabel returns what reports call the top-level workload of a pod.
func (s *StateIndex) WorkloadLabel(p *PodLifecycle) string {
	return s.workloadLabel(p.TopLevelObject())
}

// ShortPodLabel returns an abbreviated label for a pod, such as web-..nn7g9.
func (s *StateIndex) ShortPodLabel(p *PodLifecycle) string {
	return s.podPrefix(p.Name) + p.shortName()
}

// NeedsKindPrefix reports whether the label of the workload with the given trace name includes its kind.
func (s *StateIndex) NeedsKindPrefix(workload string) bool {
	return s.ambiguousNames().needsKindPrefix[workload]
}

// podPrefix returns the prefix that makes a pod's name unambiguous: "pod/", its namespace and a slash, both, or "".
func (s *StateIndex) podPrefix(pod string) string {
	prefix := ""
	if s.ambiguousNames().machineAndComponentNames[objectBaseName(pod)] {
		prefix = "pod/"
	}
	if s.ambiguousNames().podNames[objectBaseName(pod)] {
		prefix += objectNamespace(pod) + "/"
	}
	return prefix
}

// workloadLabel is like ObjectLabel, but treats a pod as a workload of its own, which must be told apart from other workloads.
func (s *StateIndex) workloadLabel(object string) string {
	shared, label := s.ambiguousNames(), objectBaseName(object)
	if namespace := objectNamespace(object); namespace != "" && shared.acrossNamespaces[label] {
		label = namespace + "/" + label
	}
	if shared.needsKindPrefix[object] {
		label = objectKind(object) + "/" + label
	}
	return label
}

func findAmbiguousNames(run *RunRecord) *ambiguousNames {
	var workloads, pods []string
	for _, snapshot := range []*Snapshot{run.Before, run.After} {
		if snapshot == nil {
			continue
		}
		for _, w := range snapshot.Workloads {
			workloads = append(workloads, w.traceName())
		}
	}
	for _, p := range run.Pods {
		if objectKind(p.Owner) != "node" { // Skip static pods, whose workload name is just the name of their node.
			workloads = append(workloads, p.workloadObject(), p.TopLevelObject())
			pods = append(pods, p.Name)
		}
	}
	objects := slices.Clone(workloads)
	for e := range elementPointers(run.Trace) {
		// Skip pods and ReplicaSets, which are reported under their workload's name, and processes, whose trace names have a machine in place
		// of a namespace.
		if e.Level < sim.LevelSignificant || slices.Contains([]string{"pod", "replicaset", "lease", "process"}, objectKind(e.Object)) {
			continue
		}
		if objectNamespace(e.Object) != "" && !e.IsUserAction() {
			objects = append(objects, e.Object)
		}
	}
	shared := &ambiguousNames{
		acrossNamespaces:         namesInSeveralNamespaces(objects),
		podNames:                 namesInSeveralNamespaces(pods),
		machineAndComponentNames: reservedNames(run),
	}
	shared.needsKindPrefix = workloadsThatNeedKind(workloads, shared.machineAndComponentNames)
	for _, p := range run.Pods {
		// Pods of workloads with the same name may differ only in their random suffixes, so they also get a namespace.
		if objectKind(p.Owner) != "node" && shared.acrossNamespaces[p.Workload] {
			shared.podNames[objectBaseName(p.Name)] = true
		}
	}
	return shared
}

// namesInSeveralNamespaces returns the base names that occur in more than one namespace among the given trace names.
func namesInSeveralNamespaces(objects []string) map[string]bool {
	shared := map[string]bool{}
	namespaceOf := map[string]string{}
	for _, object := range objects {
		name, namespace := objectBaseName(object), objectNamespace(object)
		if first, isKnown := namespaceOf[name]; !isKnown {
			namespaceOf[name] = namespace
		} else if first != namespace {
			shared[name] = true
		}
	}
	return shared
}

// reservedNames returns the names that mean a machine or a control plane component when a report uses them without a kind.
func reservedNames(run *RunRecord) map[string]bool {
	reserved := map[string]bool{"kube-apiserver": true}
	for _, component := range componentsWithLeader {
		reserved[component] = true
	}
	if run.Before != nil {
		for _, m := range run.Before.Machines {
			reserved[m.Name] = true
		}
	}
	return reserved
}

// workloadsThatNeedKind returns the workloads that have a reserved name, or share their namespace and name with a workload of another kind.
func workloadsThatNeedKind(workloads []string, reserved map[string]bool) map[string]bool {
	needsKind := map[string]bool{}
	firstWithName := map[[2]string]string{}
	for _, object := range workloads {
		key := [2]string{objectNamespace(object), objectBaseName(object)}
		if first, isKnown := firstWithName[key]; !isKnown {
			firstWithName[key] = object
		} else if first != object {
			needsKind[first] = true
			needsKind[object] = true
		}
		if reserved[objectBaseName(object)] {
			needsKind[object] = true
		}
	}
	return needsKind
}
