package story

import (
	"slices"

	"ksim/sim"
)

// qualifiedName returns what reports call a workload or another object: its name, such as "web", or "prod/web" if the run uses that
// name in several namespaces.
func (s *StateIndex) qualifiedName(namespace, name string) string {
	if s.isSharedName == nil {
		s.isSharedName = findSharedNames(s.run)
	}
	if namespace != "" && s.isSharedName[name] {
		return namespace + "/" + name
	}
	return name
}

// findSharedNames returns the names that occur in more than one namespace, among a run's workloads and the objects on its timeline.
func findSharedNames(run *RunRecord) map[string]bool {
	shared := map[string]bool{}
	namespaceOf := map[string]string{}
	add := func(namespace, name string) {
		if first, isKnown := namespaceOf[name]; !isKnown {
			namespaceOf[name] = namespace
		} else if first != namespace {
			shared[name] = true
		}
	}
	for _, snapshot := range []*Snapshot{run.Before, run.After} {
		if snapshot == nil {
			continue
		}
		for _, w := range snapshot.Workloads {
			add(w.Namespace, w.Name)
		}
	}
	for _, p := range run.Pods {
		if objectKind(p.Owner) != "node" { // A static pod's workload is named after its node.
			add(objectNamespace(p.Name), p.Workload)
		}
	}
	for e := range elementPointers(run.Trace) {
		// Pods and ReplicaSets are reported under their workload's name. The middle part of a process's name is its machine.
		if e.Level < sim.LevelSignificant || slices.Contains([]string{"pod", "replicaset", "lease", "process"}, objectKind(e.Object)) {
			continue
		}
		if namespace := objectNamespace(e.Object); namespace != "" && !e.IsUserAction() {
			add(namespace, objectBaseName(e.Object))
		}
	}
	return shared
}
