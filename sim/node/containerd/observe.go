package containerd

import (
	"iter"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/logs"
)

// View is what an observer sees of a container: the latest run of each container of each pod.
type View struct {
	Pod, Namespace, Name string
	Running              bool
	Restarts             int
}

// Containers goes over the containers of the machine, in the order in which their pods were first run.
func (r *Runtime) Containers() iter.Seq[View] {
	return func(yield func(View) bool) {
		for _, pod := range r.order {
			for i, c := range pod.containers { // newest first
				again := slices.ContainsFunc(pod.containers[:i], func(newer *Container) bool { return newer.Name == c.Name })
				if !again && !yield(View{c.Pod, c.Namespace, c.Name, c.State == Running, c.Attempt}) {
					return
				}
			}
		}
	}
}

// All returns the containers that the runtime knows, newest first within each pod, for crictl and kubectl logs.
func (r *Runtime) All() []*Container {
	var all []*Container
	for _, pod := range r.order {
		all = append(all, pod.containers...)
	}
	return all
}

// Sandboxes returns the sandboxes that the runtime knows, newest first within each pod.
func (r *Runtime) Sandboxes() []*Sandbox {
	var all []*Sandbox
	for _, pod := range r.order {
		all = append(all, pod.sandboxes...)
	}
	return all
}

// Find returns the newest container of a pod by name, "" meaning its only or first one; nil if there is none.
func (r *Runtime) Find(namespace, pod, name string) *Container {
	for _, record := range r.order {
		for _, c := range record.containers {
			if c.Namespace == namespace && c.Pod == pod && (name == "" || c.Name == name) {
				return c
			}
		}
	}
	return nil
}

// Crash kills the running containers of a pod from outside, as a fault does; it reports whether any ran.
func (r *Runtime) Crash(namespace, pod string) bool {
	found := false
	for _, record := range r.order {
		for _, c := range record.containers {
			if c.Namespace == namespace && c.Pod == pod && c.State == Running {
				r.kill(c, 137, "")
				found = true
			}
		}
	}
	return found
}

// Answers reports whether a server answers at time t what a readiness probe asks.
func (c *Container) Answers(t sim.Time) bool {
	return c.State == Running && t.Sub(c.Started) >= c.Behaviour.Ready
}

// AnswersLiveness reports whether a server answers at time t what a liveness probe asks.
func (c *Container) AnswersLiveness(t sim.Time) bool {
	up := t.Sub(c.Started)
	return c.State == Running && up >= c.Behaviour.Ready && (c.Behaviour.Healthy == 0 || up < c.Behaviour.Healthy)
}

// NextChange returns when, after t, Answers or AnswersLiveness may change by itself; ok is false when never.
func (c *Container) NextChange(t sim.Time) (at sim.Time, ok bool) {
	for _, d := range []time.Duration{c.Behaviour.Ready, c.Behaviour.Healthy, c.offer().entry.Sick} {
		if when := c.Started.Add(d); d > 0 && when > t && (!ok || when < at) {
			at, ok = when, true
		}
	}
	return at, ok
}

// Process returns the process of a simulated component, nil for anything else.
func (c *Container) Process() *hardware.Process { return c.process }

// Logged returns what the container has written so far.
func (c *Container) Logged() []LogLine {
	if c.process == nil {
		c.logStart()
		return c.Log
	}
	to := c.Finished
	if to == 0 {
		to = c.runtime.machine.Datacenter().Kernel().Now()
	}
	return logs.Of(c.runtime.machine, c.process.Name, c.Started, to)
}
