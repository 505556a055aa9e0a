package containerd

import (
	"iter"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/logs"
)

// ContainerSummary describes the latest run of one of a pod's containers, for observers of the simulation.
type ContainerSummary struct {
	Pod, Namespace, Name string
	Running              bool
	Restarts             int
	Image, Tag           string // the image's name without registry and directories, and its tag
	Serving              bool   // the container runs its image's server, has its data, and can reach the Services that it needs
	LacksData            bool
}

// ContainerSummaries iterates over the machine's containers, in the order in which their pods were first started.
func (r *Runtime) ContainerSummaries() iter.Seq[ContainerSummary] {
	return func(yield func(ContainerSummary) bool) {
		for _, pod := range r.podsInCreationOrder {
			for i, c := range pod.containers { // the containers are ordered newest first
				again := slices.ContainsFunc(pod.containers[:i], func(newer *Container) bool { return newer.Name == c.Name })
				if !again && !yield(c.summary()) {
					return
				}
			}
		}
	}
}

func (c *Container) summary() ContainerSummary {
	return ContainerSummary{Pod: c.Pod, Namespace: c.Namespace, Name: c.Name, Running: c.State == ContainerRunning, Restarts: c.Attempt,
		Image: c.ImageName(), Tag: c.imageTag(), Serving: c.isServing() && c.IsLiveAt(c.runtime.kernel.Now()), LacksData: c.lacksData()}
}

// AllContainers returns every container that the runtime knows, newest first within each pod. It backs crictl and kubectl logs.
func (r *Runtime) AllContainers() []*Container {
	var all []*Container
	for _, pod := range r.podsInCreationOrder {
		all = append(all, pod.containers...)
	}
	return all
}

// PodContainers returns a pod's containers, newest first. The caller must not modify the slice.
func (r *Runtime) PodContainers(uid types.UID) []*Container {
	if pod := r.pods[uid]; pod != nil {
		return pod.containers
	}
	return nil
}

// Sandboxes returns every sandbox that the runtime knows, newest first within each pod.
func (r *Runtime) Sandboxes() []*Sandbox {
	var all []*Sandbox
	for _, pod := range r.podsInCreationOrder {
		all = append(all, pod.sandboxes...)
	}
	return all
}

// FindContainer returns the newest container with the given name in a pod, or nil if there is none. An empty name matches any
// container.
func (r *Runtime) FindContainer(namespace, pod, name string) *Container {
	for _, record := range r.podsInCreationOrder {
		for _, c := range record.containers {
			if c.Namespace == namespace && c.Pod == pod && (name == "" || c.Name == name) {
				return c
			}
		}
	}
	return nil
}

// CrashPod kills a pod's running containers as an injected fault, and reports whether any were running.
func (r *Runtime) CrashPod(namespace, pod string) bool {
	found := false
	for _, record := range r.podsInCreationOrder {
		for _, c := range record.containers {
			if c.Namespace == namespace && c.Pod == pod && c.State == ContainerRunning {
				r.kill(c, 137, "")
				found = true
			}
		}
	}
	return found
}

// IsReadyAt reports whether the container's server would pass a readiness probe at time t.
func (c *Container) IsReadyAt(t sim.Time) bool {
	return c.State == ContainerRunning && t.Sub(c.StartedSimTime) >= c.Behavior.ReadyAfter
}

// IsLiveAt reports whether the container's server would pass a liveness probe at time t.
func (c *Container) IsLiveAt(t sim.Time) bool {
	up := t.Sub(c.StartedSimTime)
	return c.State == ContainerRunning && up >= c.Behavior.ReadyAfter && (c.Behavior.UnhealthyAfter == 0 || up < c.Behavior.UnhealthyAfter)
}

// NextProbeResultChange returns the first time after t at which the result of IsReadyAt or IsLiveAt may change by itself. ok is
// false if there is no such time.
func (c *Container) NextProbeResultChange(t sim.Time) (at sim.Time, ok bool) {
	for _, d := range []time.Duration{c.Behavior.ReadyAfter, c.Behavior.UnhealthyAfter, c.serverSpec().imageProfile.UnhealthyAfter} {
		if when := c.StartedSimTime.Add(d); d > 0 && when > t && (!ok || when < at) {
			at, ok = when, true
		}
	}
	return at, ok
}

// Process returns the container's process if it runs a simulated component, and nil otherwise.
func (c *Container) Process() *hardware.Process { return c.process }

// LogLines returns the container's log so far.
func (c *Container) LogLines() []LogLine {
	if c.process == nil {
		c.writeStartupLog()
		return c.Log
	}
	to := c.FinishedSimTime
	if to == 0 {
		to = c.runtime.machine.Datacenter().Kernel().Now()
	}
	return logs.ForComponent(c.runtime.machine, c.process.Name, c.StartedSimTime, to)
}
