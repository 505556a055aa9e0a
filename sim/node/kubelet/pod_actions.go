package kubelet

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/node/containerd"
)

// Models kuberuntime's computePodActions and computeInitContainerActions
// (pkg/kubelet/kuberuntime/{kuberuntime_manager,kuberuntime_container}.go, v1.36): deciding which of a pod's sandboxes
// and containers to start or kill. Leaves out: in-place resize, and restart rules that restart all containers.

// podActions lists the changes that a pod sync must make.
type podActions struct {
	killPod           bool // stop the sandbox and all containers in it
	createSandbox     bool // create a new sandbox
	sandboxChanged    bool // the new sandbox replaces an earlier one
	attempt           int
	initToStart       []*corev1.Container // init containers and sidecars to start, in order
	ephemeralToStart  []*corev1.Container // ephemeral containers to start
	containersToStart []*corev1.Container // containers to start, in order
	containersToKill  []containerKill
	exited            map[string]*containerd.Container // the newest exited run of each container, before anything was killed
}

// containerKill describes a running container that must be killed, and why.
type containerKill struct {
	container *containerd.Container
	spec      *corev1.Container
	message   string
	grace     *int64 // the grace period of the failed probe; nil if it has none
}

// latestRun returns the newest run of the named container, or nil if it has never run.
func latestRun(status *containerd.PodStatus, name string) *containerd.Container {
	for _, c := range status.Containers {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// isSidecar reports whether an init container keeps running alongside the main containers (IsRestartableInitContainer).
func isSidecar(c *corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// restartsAfterExit reports whether a container restarts after exiting with the given code. It checks the container's
// restart rules, then its restart policy, then the pod's (podutil.ContainerShouldRestart).
func restartsAfterExit(pod *corev1.Pod, spec *corev1.Container, status int) bool {
	policy := pod.Spec.RestartPolicy
	if spec.RestartPolicy != nil {
		if matchesRestartRule(spec, int32(status)) {
			return true
		}
		policy = corev1.RestartPolicy(*spec.RestartPolicy)
	}
	return policy != corev1.RestartPolicyNever && (policy != corev1.RestartPolicyOnFailure || status != 0)
}

// matchesRestartRule reports whether the first restart rule that matches the exit code asks for a restart
// (FindMatchingContainerRestartRule).
func matchesRestartRule(spec *corev1.Container, status int32) bool {
	for i := range spec.RestartPolicyRules {
		rule := &spec.RestartPolicyRules[i]
		if rule.ExitCodes == nil {
			continue
		}
		in := slices.Contains(rule.ExitCodes.Values, status)
		if in == (rule.ExitCodes.Operator == corev1.ContainerRestartRuleOnExitCodesOpIn) {
			return rule.Action == corev1.ContainerRestartRuleActionRestart
		}
	}
	return false
}

// restartsWhenKilled reports whether a container restarts after it is killed for failing a probe.
func restartsWhenKilled(pod *corev1.Pod, spec *corev1.Container) bool {
	if spec.RestartPolicy != nil {
		return *spec.RestartPolicy != corev1.ContainerRestartPolicyNever
	}
	return pod.Spec.RestartPolicy != corev1.RestartPolicyNever
}

// canRestartContainers reports whether any of a pod's containers can ever be restarted.
func canRestartContainers(pod *corev1.Pod) bool {
	if pod.Spec.RestartPolicy != corev1.RestartPolicyNever {
		return true
	}
	for i := range pod.Spec.Containers {
		if spec := &pod.Spec.Containers[i]; len(spec.RestartPolicyRules) > 0 || restartsWhenKilled(pod, spec) {
			return true
		}
	}
	return false
}

// shouldRestart reports whether a container that is not running should be started (ShouldContainerBeRestarted).
func shouldRestart(pod *corev1.Pod, spec *corev1.Container, c *containerd.Container) bool {
	switch {
	case pod.DeletionTimestamp != nil:
		return false
	case c == nil || c.State == containerd.Created:
		return true
	}
	return c.State != containerd.Running && restartsAfterExit(pod, spec, c.ExitCode)
}

// containerHash returns a value that changes whenever a running container must be replaced. It covers the name and
// image (pkg/kubelet/container/helpers.go HashContainer).
func (kl *Kubelet) containerHash(c *corev1.Container) string {
	return c.Name + "\x00" + c.Image
}

// sameHash reports whether a run's hash matches the container's current spec.
func sameHash(run *containerd.Container, c *corev1.Container) bool {
	return len(run.Hash) == len(c.Name)+1+len(c.Image) && strings.HasPrefix(run.Hash, c.Name) &&
		run.Hash[len(c.Name)] == 0 && strings.HasSuffix(run.Hash, c.Image)
}

func (kl *Kubelet) computeActions(pod *corev1.Pod, status *containerd.PodStatus) podActions {
	var a podActions
	if len(status.Sandboxes) == 0 || !status.Sandboxes[0].Ready {
		a.createSandbox, a.killPod = true, true
		a.sandboxChanged = len(status.Sandboxes) > 0
		if a.sandboxChanged {
			a.attempt = status.Sandboxes[0].Attempt + 1
		}
		kl.actionsForNewSandbox(pod, status, &a)
		return a
	}
	a.ephemeralToStart = unstartedEphemeralContainers(pod, status)
	if !kl.initActions(pod, status, &a) {
		return a
	}
	kept := 0
	for i := range pod.Spec.Containers {
		spec := &pod.Spec.Containers[i]
		c := latestRun(status, spec.Name)
		if c == nil || c.State != containerd.Running {
			switch {
			case c != nil && kl.kernel.Broken("container restart"):
				kept++
			case shouldRestart(pod, spec, c):
				a.containersToStart = append(a.containersToStart, spec)
			}
			continue
		}
		kill, must := kl.reasonToKill(spec, c)
		if !must {
			kept++
			continue
		}
		a.containersToKill = append(a.containersToKill, kill)
		if restartsWhenKilled(pod, spec) || !sameHash(c, spec) {
			kill.message += ", will be restarted"
			a.containersToKill[len(a.containersToKill)-1] = kill
			a.containersToStart = append(a.containersToStart, spec)
		}
	}
	if kept == 0 && len(a.containersToStart) == 0 {
		a.killPod, a.initToStart = true, nil // sidecars do not keep a pod alive
	}
	return a
}

// actionsForNewSandbox decides which containers to start in a new sandbox. No sandbox is created if all containers have
// finished and none should restart.
func (kl *Kubelet) actionsForNewSandbox(pod *corev1.Pod, status *containerd.PodStatus, a *podActions) {
	if !canRestartContainers(pod) && a.attempt != 0 && len(status.Containers) != 0 {
		a.createSandbox = false
		return
	}
	for i := range pod.Spec.Containers {
		spec := &pod.Spec.Containers[i]
		c := latestRun(status, spec.Name)
		if c != nil && c.State == containerd.Exited && c.ExitCode == 0 && staysCompleted(pod, spec) {
			continue
		}
		a.containersToStart = append(a.containersToStart, spec)
	}
	if len(a.containersToStart) == 0 {
		a.createSandbox = false
		return
	}
	if len(pod.Spec.InitContainers) > 0 {
		a.containersToStart, a.initToStart = nil, []*corev1.Container{&pod.Spec.InitContainers[0]}
	}
}

// staysCompleted reports whether a container that has succeeded stays finished even if its sandbox is recreated.
func staysCompleted(pod *corev1.Pod, spec *corev1.Container) bool {
	if spec.RestartPolicy != nil {
		return *spec.RestartPolicy == corev1.ContainerRestartPolicyOnFailure
	}
	return pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure
}

// initActions computes the actions for init containers, and reports whether the main containers may start. It scans
// from last to first, because early runs may have been garbage collected. Runs in an earlier sandbox are ignored.
func (kl *Kubelet) initActions(pod *corev1.Pod, status *containerd.PodStatus, a *podActions) bool {
	specs := pod.Spec.InitContainers
	if len(specs) == 0 {
		return true
	}
	initialized := anyActive(pod, status)
	later := initialized // whether a later container has already started
	for i := len(specs) - 1; i >= 0; i-- {
		spec := &specs[i]
		c := latestRun(status, spec.Name)
		if c == nil || c.SandboxID != status.Sandboxes[0].ID {
			if later && isSidecar(spec) {
				a.initToStart = append(a.initToStart, spec)
			}
			continue
		}
		if later && !isSidecar(spec) {
			continue
		}
		ready, failed := kl.initAction(pod, spec, c, a)
		switch {
		case failed:
			a.killPod, a.initToStart = true, nil
			return false
		case ready && i == len(specs)-1:
			initialized = true
		case ready && !later:
			a.initToStart = append(a.initToStart, &specs[i+1])
		}
		later = true
	}
	if !later {
		a.initToStart = append(a.initToStart, &specs[0])
	}
	slices.Reverse(a.initToStart)
	return initialized
}

// anyActive reports whether any main container is created or running, which implies that the pod was initialized.
func anyActive(pod *corev1.Pod, status *containerd.PodStatus) bool {
	for i := range pod.Spec.Containers {
		if c := latestRun(status, pod.Spec.Containers[i].Name); c != nil && c.State != containerd.Exited {
			return true
		}
	}
	return false
}

// initAction computes the action for the latest run of one init container. ready means that the next container may
// start, and failed means that this one has failed permanently.
func (kl *Kubelet) initAction(pod *corev1.Pod, spec *corev1.Container, c *containerd.Container,
	a *podActions) (ready, failed bool) {
	sidecar := isSidecar(spec)
	switch {
	case c.State == containerd.Created, c.State == containerd.Exited && sidecar:
		a.initToStart = append(a.initToStart, spec)
		return false, false
	case c.State == containerd.Running && !sidecar:
		return false, false
	case c.State == containerd.Exited:
		if c.ExitCode != 0 && shouldRestart(pod, spec, c) {
			a.initToStart = append(a.initToStart, spec)
		}
		return c.ExitCode == 0, c.ExitCode != 0 && !shouldRestart(pod, spec, c)
	}
	ready = kl.probes.sidecarStarted(pod, spec, c)
	kill, must := kl.reasonToKill(spec, c)
	if must {
		kill.message = "Init c" + kill.message[1:]
		a.containersToKill, a.initToStart = append(a.containersToKill, kill), append(a.initToStart, spec)
	}
	return ready, false
}

// reasonToKill reports whether a running container must be killed, and why.
func (kl *Kubelet) reasonToKill(spec *corev1.Container, c *containerd.Container) (kill containerKill, must bool) {
	kill = containerKill{container: c, spec: spec}
	switch {
	case !sameHash(c, spec):
		kill.message = fmt.Sprintf("Container %s definition changed", spec.Name)
	case kl.probes.hasFailed(c.StatusID, liveness):
		kill.message = fmt.Sprintf("Container %s failed liveness probe", spec.Name)
		if spec.LivenessProbe != nil {
			kill.grace = spec.LivenessProbe.TerminationGracePeriodSeconds
		}
	case kl.probes.hasFailed(c.StatusID, startup):
		kill.message = fmt.Sprintf("Container %s failed startup probe", spec.Name)
		if spec.StartupProbe != nil {
			kill.grace = spec.StartupProbe.TerminationGracePeriodSeconds
		}
	default:
		return kill, false
	}
	return kill, true
}
