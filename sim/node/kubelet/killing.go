package kubelet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models kuberuntime's killPodWithSyncResult and killContainer, and lifecycle hooks (pkg/kubelet/kuberuntime,
// lifecycle, v1.36): hooks count against the grace period, the runtime always gets at least 2 seconds, and sidecars
// stop last. Leaves out: HTTP hooks.

// TerminationGraceSetting names, for observers, the timer that runs while a pod's containers are being stopped.
const TerminationGraceSetting = "terminationGracePeriodSeconds"

// killPod stops all of a pod's containers and then its sandboxes. pod is nil for an orphan that only the runtime knows.
func (kl *Kubelet) killPod(p *sim.Proc, pod *corev1.Pod, status containerd.PodStatus, override *int64) error {
	var kills []containerKill
	for _, c := range status.Containers {
		if c.State == containerd.ContainerRunning {
			kills = append(kills, containerKill{container: c, spec: containerSpec(pod, c.Name)})
		}
	}
	if err := kl.killContainers(p, pod, kills, override); err != nil {
		return err
	}
	for _, s := range status.Sandboxes {
		if s.Ready {
			if err := kl.runtime.StopPodSandbox(p, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

func containerSpec(pod *corev1.Pod, name string) *corev1.Container {
	if pod == nil {
		return nil
	}
	for i := range pod.Spec.Containers {
		if pod.Spec.Containers[i].Name == name {
			return &pod.Spec.Containers[i]
		}
	}
	for i := range pod.Spec.InitContainers {
		if pod.Spec.InitContainers[i].Name == name {
			return &pod.Spec.InitContainers[i]
		}
	}
	return nil
}

// killContainers stops containers concurrently and waits until all have exited. Sidecars stop after the main
// containers, in reverse order, as long as the grace period allows (kuberuntime_termination_order.go).
func (kl *Kubelet) killContainers(p *sim.Proc, pod *corev1.Pod, kills []containerKill, override *int64) error {
	if len(kills) == 0 {
		return nil
	}
	if pod != nil && kl.process.Observed() {
		grace := time.Duration(ptr.Deref(override, kl.gracePeriod(pod, &kills[0]))) * time.Second
		name := api.TraceObjectName(pod)
		kl.process.ReportTimer(TerminationGraceSetting, name, p.Now(), p.Now().Add(max(grace, minimumGracePeriod*time.Second)))
		defer kl.process.ReportTimerStopped(TerminationGraceSetting, name)
	}
	if len(kills) == 1 {
		return kl.killContainer(p, pod, &kills[0], override, nil)
	}
	main, sidecars := 0, sidecarsInKillOrder(pod, kills)
	for i := range kills {
		if !slices.Contains(sidecars, &kills[i]) {
			main++
		}
	}
	turn := &terminationOrdering{containersLeft: len(kills), mainContainersLeft: main, sidecars: sidecars}
	for i := range kills {
		kl.scope.Go("kill container", func(p *sim.Proc) {
			err := kl.killContainer(p, pod, &kills[i], override, turn)
			turn.containerTerminated(&kills[i], err)
		})
	}
	for turn.containersLeft > 0 {
		turn.wait(p, sim.NoTimeout)
	}
	return turn.firstErr
}

// sidecarsInKillOrder returns the sidecars among the containers to kill, in reverse spec order.
func sidecarsInKillOrder(pod *corev1.Pod, kills []containerKill) (list []*containerKill) {
	if pod == nil {
		return nil
	}
	for i := len(pod.Spec.InitContainers) - 1; i >= 0; i-- {
		for j := range kills {
			if api.IsSidecar(&pod.Spec.InitContainers[i]) && kills[j].spec == &pod.Spec.InitContainers[i] {
				list = append(list, &kills[j])
			}
		}
	}
	return list
}

// terminationOrdering coordinates the order in which a pod's containers stop, like the upstream type of the same name.
type terminationOrdering struct {
	containersLeft     int
	mainContainersLeft int              // the number of main containers that have not exited yet
	sidecars           []*containerKill // the sidecars that have not exited yet, in termination order
	waiters            []*sim.Future[struct{}]
	firstErr           error
}

func (t *terminationOrdering) containerTerminated(kill *containerKill, err error) {
	if err != nil && t.firstErr == nil {
		t.firstErr = err
	}
	t.containersLeft--
	if i := slices.Index(t.sidecars, kill); i >= 0 {
		t.sidecars = slices.Delete(slices.Clone(t.sidecars), i, i+1)
	} else {
		t.mainContainersLeft--
	}
	waiting := t.waiters
	t.waiters = nil
	for _, f := range waiting {
		f.Resolve(struct{}{}, nil)
	}
}

// wait blocks until another container exits or the timeout expires.
func (t *terminationOrdering) wait(p *sim.Proc, timeout time.Duration) {
	f := sim.NewFuture[struct{}]()
	t.waiters = append(t.waiters, f)
	_, _ = f.Await(p, timeout) // callers check their condition again after a wakeup or a timeout
}

// waitForTurn blocks until the container may be stopped, or the timeout expires. It returns the time waited, truncated
// to whole seconds.
func (t *terminationOrdering) waitForTurn(p *sim.Proc, kill *containerKill, timeout time.Duration) time.Duration {
	began := p.Now()
	for slices.Contains(t.sidecars, kill) && (t.mainContainersLeft > 0 || t.sidecars[0] != kill) {
		left := timeout - p.Now().Sub(began)
		if left <= 0 {
			break
		}
		t.wait(p, left)
	}
	return p.Now().Sub(began).Truncate(time.Second)
}

// killContainer runs a container's preStop hook, waits for its turn and stops it. If turn is nil, it does not wait for
// other containers.
func (kl *Kubelet) killContainer(p *sim.Proc, pod *corev1.Pod, kill *containerKill, override *int64,
	turn *terminationOrdering) error {
	grace := int64(minimumGracePeriod)
	if pod != nil {
		grace = kl.gracePeriod(pod, kill)
		message := kill.message
		if message == "" {
			message = "Stopping container " + kill.container.Name
		}
		trace := sim.Event{Level: sim.LevelDetail}
		if kill.message != "" {
			trace.Level = sim.LevelSignificant
		}
		if kill.definitionChanged {
			trace.How = "DefinitionChanged"
		}
		kl.kernel.SetCause(kl.recordContainerEvent(containerRef{pod, kill.container.Name}, corev1.EventTypeNormal, "Killing", message, trace))
	}
	if override != nil {
		grace = *override
	}
	left := time.Duration(grace) * time.Second
	if kill.spec != nil && kill.spec.Lifecycle != nil && kill.spec.Lifecycle.PreStop != nil && left > 0 {
		left -= kl.runPreStopHook(p, pod, kill, left)
	}
	if turn != nil && left > 0 {
		left -= turn.waitForTurn(p, kill, left)
	}
	left = max(left.Truncate(time.Second), minimumGracePeriod*time.Second)
	return kl.runtime.StopContainer(p, kill.container, left)
}

func (kl *Kubelet) gracePeriod(pod *corev1.Pod, kill *containerKill) int64 {
	switch {
	case pod.DeletionGracePeriodSeconds != nil:
		return *pod.DeletionGracePeriodSeconds
	case kill.gracePeriodOverride != nil:
		return *kill.gracePeriodOverride
	case pod.Spec.TerminationGracePeriodSeconds != nil:
		return *pod.Spec.TerminationGracePeriodSeconds
	}
	return minimumGracePeriod
}

// runPreStopHook runs the preStop hook for at most the grace period, and returns the time it took, truncated to whole seconds.
func (kl *Kubelet) runPreStopHook(p *sim.Proc, pod *corev1.Pod, kill *containerKill, grace time.Duration) time.Duration {
	began := p.Now()
	if status, output := runHook(p, kill.spec.Lifecycle.PreStop, kill.container, grace); status != 0 {
		kl.recordHookFailure(pod, "PreStop", kill.spec.Lifecycle.PreStop, status, output)
	}
	return p.Now().Sub(began).Truncate(time.Second)
}

// recordHookFailure records an Event for a failed hook. From v1.26 on, the details appear only in the container's
// status.
func (kl *Kubelet) recordHookFailure(pod *corev1.Pod, which string, hook *corev1.LifecycleHandler, status int, output string) {
	message := which + "Hook failed"
	if kl.options.Release.HookEventsHaveDetails {
		message = hookError(pod, hook, status, output)
	}
	kl.recordPodEvent(pod, corev1.EventTypeWarning, "Failed"+which+"Hook", message, sim.Event{Level: sim.LevelDetail})
}

func hookError(pod *corev1.Pod, hook *corev1.LifecycleHandler, status int, output string) string {
	return fmt.Sprintf("Exec lifecycle hook (%v) for Container in Pod %q failed - error: command '%s' exited with %d: , "+
		"message: %q", hook.Exec.Command, formatPod(pod), strings.Join(hook.Exec.Command, " "), status, output)
}

// runPostStartHook runs the postStart hook and kills the container if it fails. There is no timeout: a hanging hook ends only
// with its container.
func (kl *Kubelet) runPostStartHook(p *sim.Proc, pod *corev1.Pod, spec *corev1.Container, c *containerd.Container) error {
	if spec.Lifecycle == nil || spec.Lifecycle.PostStart == nil {
		return nil
	}
	status, output := runHook(p, spec.Lifecycle.PostStart, c, sim.NoTimeout)
	if status == 0 {
		return nil
	}
	kl.recordHookFailure(pod, "PostStart", spec.Lifecycle.PostStart, status, output)
	kill := containerKill{container: c, spec: spec, message: "FailedPostStartHook"}
	if err := kl.killContainer(p, pod, &kill, nil, nil); err != nil {
		return err
	}
	return errors.New(hookError(pod, spec.Lifecycle.PostStart, status, output))
}

// runHook runs an exec or sleep hook for at most timeout. Any other kind of hook succeeds immediately.
func runHook(p *sim.Proc, hook *corev1.LifecycleHandler, c *containerd.Container, timeout time.Duration) (status int,
	output string) {
	switch {
	case hook.Sleep != nil:
		sleepAtMost(p, time.Duration(hook.Sleep.Seconds)*time.Second, timeout)
	case hook.Exec != nil && c.Behavior.AssumedToWork:
		sleepAtMost(p, containerd.SleepDuration(hook.Exec.Command), timeout)
	case hook.Exec != nil:
		e, _ := c.ExecHook(p, hook.Exec.Command, timeout) // a hook that times out is abandoned and does not count as failed
		return e.Status, e.Stdout + e.Stderr
	}
	return 0, ""
}

// sleepAtMost sleeps for d, but no longer than timeout, which may be sim.NoTimeout.
func sleepAtMost(p *sim.Proc, d, timeout time.Duration) {
	if timeout != sim.NoTimeout {
		d = min(d, timeout)
	}
	p.Sleep(d)
}
