package observer

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/report/film"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// pod is the history of one pod, both in the API and in the machines' container runtimes. The two are matched by the pod's UID.
type pod struct {
	film.Pod
	// where the pod's containers run now. After etcd was restored, a second machine can run the same pod.
	runs []film.PodRuntimeState
}

func (s *clusterState) pod(uid types.UID, namespace, name string) *pod {
	p := s.podsByUID[uid]
	if p == nil {
		p = &pod{Namespace: sanitized(namespace), Name: sanitized(name), Workload: sanitized(name), WorkloadKind: "pod"}
		p.IsSystemPod = namespace == metav1.NamespaceSystem // A guess from the namespace, until the pod's API object reveals its owner.
		s.podsByUID[uid] = p
		s.pods = append(s.pods, p)
	}
	return p
}

// isComponentPod reports whether a pod on a machine is the static pod of a component.
func (s *clusterState) isComponentPod(m *machine, namespace, name string) bool {
	if m == nil || namespace != metav1.NamespaceSystem {
		return false
	}
	program, isStatic := strings.CutSuffix(name, "-"+m.Name)
	return isStatic && s.isComponent(m, program)
}

// recordPodObject records the state of a pod's API object. key is its namespace/name, and object is nil if it was deleted.
func (s *clusterState) recordPodObject(key string, object api.Object) {
	was := s.podsInAPI[key]
	delete(s.podsInAPI, key)
	var is *pod
	listed, exists := object.(*corev1.Pod)
	if exists && !s.isComponentPod(s.machinesByName[listed.Spec.NodeName], listed.Namespace, listed.Name) {
		staticUID, isMirror := listed.Annotations[corev1.MirrorPodAnnotationKey]
		if isMirror {
			is = s.pod(types.UID(staticUID), listed.Namespace, listed.Name)
		} else {
			is = s.pod(listed.UID, listed.Namespace, listed.Name)
			kind, name := s.labelFuncs.Workload(listed)
			is.WorkloadKind, is.Workload = sanitized(kind), sanitized(name)
		}
		is.IsSystemPod = s.labelFuncs.IsSystemPod(listed)
		s.podsInAPI[key] = is
		setValue(&is.API, s.now, describePod(listed))
	}
	if was != nil && was != is {
		setValue(&was.API, s.now, film.PodAPIState{})
	}
}

func describePod(p *corev1.Pod) film.PodAPIState {
	ready := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	return film.PodAPIState{Status: sanitized(table.PodStatus(p)), Node: sanitized(p.Spec.NodeName), Ready: ready}
}

// recordContainers records which pods really run on a machine.
func (s *clusterState) recordContainers(m *machine) {
	if m.runtime == nil || s.sampled && m.runtime.ChangeCount() == m.lastRuntimeChangeCount {
		return
	}
	m.lastRuntimeChangeCount = m.runtime.ChangeCount()
	for _, sandbox := range m.runtime.Sandboxes() {
		if sandbox.Ready && sandbox.IP != "" {
			s.podsByIP[sandbox.IP] = api.TraceNameForResource(api.Pods, sandbox.Namespace, sandbox.Name)
		}
	}
	runs := map[*pod]film.PodRuntimeState{}
	var running []*pod
	for _, c := range m.runtime.AllContainers() {
		if c.State != containerd.ContainerRunning || s.isComponentPod(m, c.Namespace, c.Pod) {
			continue
		}
		p := s.pod(c.PodUID, c.Namespace, c.Pod)
		run := runs[p]
		if run.Containers == 0 {
			running = append(running, p)
		}
		runs[p] = film.PodRuntimeState{Machine: m.Name, Containers: run.Containers + 1, Restarts: run.Restarts + c.Attempt}
	}
	for _, p := range slices.Concat(m.runningPods, running) {
		p.setRun(m.Name, runs[p], s.now)
	}
	m.runningPods = running
}

// podThatStarted returns the trace name of the pod whose container runs the process, such as a CoreDNS pod. It returns "" for a cluster
// component, and for a process that belongs to no pod.
func (s *clusterState) podThatStarted(p *hardware.Process) string {
	m := s.machinesByName[p.Machine().Name]
	if m == nil || m.runtime == nil || s.isComponent(m, p.Name) {
		return ""
	}
	for _, c := range m.runtime.AllContainers() {
		if c.StartedSimTime == p.StartedAt() && c.ProgramName() == p.Name {
			return api.TraceNameForResource(api.Pods, c.Namespace, c.Pod)
		}
	}
	return ""
}

// setRun records the state of the pod's containers on a machine. If several machines run the pod, the last to start it counts.
func (p *pod) setRun(machine string, run film.PodRuntimeState, now float64) {
	i := slices.IndexFunc(p.runs, func(r film.PodRuntimeState) bool { return r.Machine == machine })
	switch {
	case i >= 0 && run.Containers == 0:
		p.runs = slices.Delete(p.runs, i, i+1)
	case i >= 0:
		p.runs[i] = run
	case run.Containers > 0:
		p.runs = append(p.runs, run)
	}
	var latest film.PodRuntimeState
	if n := len(p.runs); n > 0 {
		latest = p.runs[n-1]
	}
	setValue(&p.Runs, now, latest)
}

func (s *clusterState) recordedPods() []film.Pod {
	all := []film.Pod{}
	for _, p := range s.pods {
		recorded := p.Pod
		recorded.Runs = cloneSeries(p.Runs)
		recorded.API = cloneSeries(p.API)
		all = append(all, recorded)
	}
	return all
}
