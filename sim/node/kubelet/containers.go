package kubelet

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	imageref "github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models kuberuntime's SyncPod, startContainer and killContainer, and the image manager (pkg/kubelet/kuberuntime,
// images, v1.36). Leaves out: limits on parallel pulls, image pull secrets and log files.

// syncContainers carries out the actions from computeActions, and returns how many it completed. A backoff error
// includes the time at which the backoff expires.
func (kl *Kubelet) syncContainers(p *sim.Proc, w *podWorker, pod *corev1.Pod,
	status containerd.PodStatus) (done int, err error) {
	a := kl.computeActions(pod, &status)
	a.lastExitedContainers = lastExitedContainers(&status)
	if a.createSandbox && a.sandboxChanged {
		kl.recordPodEvent(pod, corev1.EventTypeNormal, "SandboxChanged", "Pod sandbox changed, it will be killed and re-created.",
			sim.Event{Level: sim.LevelDetail})
	}
	if a.killPod {
		if len(status.Sandboxes) > 0 {
			if err := kl.killPod(p, pod, status, nil); err != nil {
				return done, err
			}
			done++
		}
	}
	for i := 0; i < len(a.containersToKill) && !a.killPod; i++ { // containers are killed sequentially
		if err := kl.killContainer(p, pod, &a.containersToKill[i], nil, nil); err != nil {
			return done, err
		}
		done++
	}
	sandbox, err := kl.ensureSandbox(p, pod, &a, status.Sandboxes)
	if err != nil || sandbox == nil {
		return done, err
	}
	if a.createSandbox {
		done++
	}
	started, err := kl.startContainers(p, w, pod, sandbox, &a)
	return done + started, err
}

// lastExitedContainers returns the newest exited run of each container, by name. It is called before anything is killed, so the
// backoff for a container that the kubelet kills is based on the previous run's exit.
func lastExitedContainers(status *containerd.PodStatus) map[string]*containerd.Container {
	var runs map[string]*containerd.Container
	for _, c := range status.Containers {
		if c.State == containerd.ContainerExited && runs[c.Name] == nil {
			if runs == nil {
				runs = map[string]*containerd.Container{}
			}
			runs[c.Name] = c
		}
	}
	return runs
}

// ensureSandbox creates the pod's sandbox or returns the existing one. It returns nil if the pod should have no sandbox.
func (kl *Kubelet) ensureSandbox(p *sim.Proc, pod *corev1.Pod, a *podActions,
	before []*containerd.Sandbox) (*containerd.Sandbox, error) {
	if !a.createSandbox {
		if len(before) > 0 && before[0].Ready {
			return before[0], nil
		}
		return nil, nil
	}
	sandbox, err := kl.createSandbox(p, pod, a.sandboxAttempt)
	if err != nil {
		kl.recordPodEvent(pod, corev1.EventTypeWarning, "FailedCreatePodSandBox", "Failed to create pod sandbox: "+err.Error(),
			sim.Event{Level: sim.LevelDetail})
		return nil, fmt.Errorf("failed to %q for %q with CreatePodSandboxError: %w", "CreatePodSandbox", pod.Name, err)
	}
	kl.statusManager.setReadyToStartContainers(pod)
	kl.dropOldSandboxes(p, before)
	return sandbox, nil
}

// startContainers starts the containers listed in the actions, and returns how many started. Only a failure to start an init
// container blocks the containers after it.
func (kl *Kubelet) startContainers(p *sim.Proc, w *podWorker, pod *corev1.Pod, sandbox *containerd.Sandbox,
	a *podActions) (done int, failed error) {
	begin := func(spec *corev1.Container) bool {
		err := kl.startContainer(p, w, &containerStartSpec{pod, spec, sandbox, a.lastExitedContainers[spec.Name]})
		if err != nil {
			failed = earliestBackoffError(failed, err)
			return false
		}
		done++
		return true
	}
	for i := 0; i < len(a.ephemeralToStart) && !a.killPod; i++ {
		begin(a.ephemeralToStart[i])
	}
	for _, spec := range a.initToStart {
		if !begin(spec) && !api.IsSidecar(spec) {
			return done, failed
		}
	}
	for _, spec := range a.containersToStart {
		begin(spec)
	}
	return done, failed
}

// containerStartSpec holds what is needed to start one container.
type containerStartSpec struct {
	pod        *corev1.Pod
	spec       *corev1.Container
	sandbox    *containerd.Sandbox
	lastExited *containerd.Container // the container's last exited run; nil if there is none
}

// earliestBackoffError returns whichever error's backoff expires first (kubecontainer.MinBackoffExpiration).
func earliestBackoffError(a, b error) error {
	if a == nil {
		return b
	}
	var x, y *backoffError
	if errors.As(b, &y) && (!errors.As(a, &x) || y.until < x.until) {
		return b
	}
	return a
}

func (kl *Kubelet) createSandbox(p *sim.Proc, pod *corev1.Pod, attempt int) (*containerd.Sandbox, error) {
	if err := checkFQDNLength(pod); err != nil {
		return nil, err
	}
	return kl.runtime.RunPodSandbox(p, containerd.Sandbox{PodUID: pod.UID, Namespace: pod.Namespace, Name: pod.Name,
		Attempt: attempt, HostNetwork: pod.Spec.HostNetwork, GracePeriod: pod.Spec.TerminationGracePeriodSeconds,
		ClusterDNS: kl.config.clusterDNS, HostPorts: forwardedPorts(pod)})
}

// forwardedPorts returns the ports that have a hostPort (generatePodSandboxConfig). A pod with the host network needs no forwarding.
func forwardedPorts(pod *corev1.Pod) (ports []corev1.ContainerPort) {
	for i := range pod.Spec.Containers {
		for _, port := range pod.Spec.Containers[i].Ports {
			if port.HostPort != 0 && !pod.Spec.HostNetwork {
				ports = append(ports, port)
			}
		}
	}
	return ports
}

// dropOldSandboxes removes all but the most recent dead sandbox, whose containers provide the last termination state.
func (kl *Kubelet) dropOldSandboxes(p *sim.Proc, before []*containerd.Sandbox) {
	if len(before) < 2 {
		return
	}
	for _, s := range append([]*containerd.Sandbox(nil), before[1:]...) {
		_ = kl.runtime.RemovePodSandbox(p, s.ID) // a later cleanup retries the removal
	}
}

// startContainer starts one container. If that fails, for example because of a backoff or an image pull error, the
// failure becomes the container's waiting reason.
func (kl *Kubelet) startContainer(p *sim.Proc, w *podWorker, o *containerStartSpec) error {
	code, err := kl.tryStartContainer(p, w, o)
	if err == nil {
		delete(w.waitingReasons, o.spec.Name)
		return nil
	}
	if w.waitingReasons == nil {
		w.waitingReasons = map[string]waitingReason{}
	}
	w.waitingReasons[o.spec.Name] = waitingReason{code, err.Error()}
	return err
}

// recordStartFailure records an Event for a container that could not be created or started.
func (kl *Kubelet) recordStartFailure(in containerRef, err error) {
	kl.recordContainerEvent(in, corev1.EventTypeWarning, "Failed", "Error: "+err.Error(), sim.Event{Level: traceLevelFor(in.pod),
		Message: "container " + in.container + " cannot start: " + err.Error()})
}

func (kl *Kubelet) tryStartContainer(p *sim.Proc, w *podWorker, o *containerStartSpec) (code string, err error) {
	pod, spec := o.pod, o.spec
	status, err := kl.runtime.PodStatus(w.uid)
	if err != nil {
		return "RunContainerError", err
	}
	last := newestContainerInstance(&status, spec.Name)
	in := containerRef{pod, spec.Name}
	if err := kl.checkCrashLoopBackoff(pod, spec, o.lastExited); err != nil {
		return "CrashLoopBackOff", err
	}
	if o.lastExited != nil { // Attribute the restart to the exit or a later event, not to an earlier one such as the start of a probe's timer.
		p.SetCause(max(kl.kernel.Cause(), o.lastExited.ExitTraceEvent))
	}
	behavior, err := kl.runtime.ContainerBehavior(pod, spec)
	if err != nil {
		return "CreateContainerConfigError", err
	}
	if code, err := kl.ensureImage(p, pod, spec, behavior); err != nil {
		return code, err
	}
	if err := kl.checkEnvSources(p, pod, spec); err != nil {
		kl.recordStartFailure(in, err)
		return "CreateContainerConfigError", err
	}
	attempt := 0
	if last != nil {
		attempt = last.Attempt + 1
	}
	config, err := kl.generateContainerConfig(o, attempt, behavior)
	if err != nil {
		kl.recordStartFailure(in, err)
		return "CreateContainerConfigError", err
	}
	c, err := kl.runtime.CreateContainer(p, config)
	if err != nil {
		kl.recordStartFailure(in, err)
		return "CreateContainerError", err
	}
	kl.recordContainerEvent(in, corev1.EventTypeNormal, "Created", kl.containerEventMessage("created", spec.Name), sim.Event{Level: sim.LevelDetail})
	if err := kl.runtime.StartContainer(p, c); err != nil {
		kl.recordStartFailure(in, err)
		kl.removeOldExitedContainers(p, w.uid, spec.Name)
		return "RunContainerError", err
	}
	kl.recordContainerStarted(pod, spec, c)
	kl.removeOldExitedContainers(p, w.uid, spec.Name)
	return "PostStartHookError", kl.runPostStartHook(p, pod, spec, c)
}

// generateContainerConfig builds the runtime configuration for a container (generateContainerConfig).
func (kl *Kubelet) generateContainerConfig(o *containerStartSpec, attempt int,
	behavior containerd.ContainerBehavior) (containerd.ContainerConfig, error) {
	pod := o.pod
	spec := o.spec
	sandbox := o.sandbox
	worker := kl.workers.get(pod.UID) // capture the worker rather than the pod object, which soon goes stale
	variables := worker.environ(o)
	mounts, err := kl.containerMounts(pod, spec, variables)
	if err != nil {
		return containerd.ContainerConfig{}, err
	}
	if err := verifyRunAsNonRoot(pod, spec); err != nil {
		return containerd.ContainerConfig{}, err
	}
	config := containerd.ContainerConfig{PodUID: pod.UID, Namespace: pod.Namespace, Pod: pod.Name, SandboxID: o.sandbox.ID,
		Name: spec.Name, Attempt: attempt, Image: spec.Image, Argv: expandCommandAndArgs(spec, variables), ArgvOmitsCommand: len(spec.Command) == 0,
		WorkingDir: spec.WorkingDir, Env: variables, Behavior: behavior,
		Stdin: spec.Stdin, StdinOnce: spec.StdinOnce, TTY: spec.TTY,
		RunsToCompletion: containerd.RunsToCompletion(pod, spec.Name), ServiceAccount: pod.Spec.ServiceAccountName, HostNetwork: pod.Spec.HostNetwork,
		SpecHash: kl.containerHash(spec), Mounts: mounts, Limits: containerLimits(pod, spec),
		QOSClass: podQOSClass(pod), OOMScoreAdj: kl.oomScoreAdj(pod, spec), PodCreated: pod.CreationTimestamp.Time,
		TerminationMessagePath:    spec.TerminationMessagePath,
		TerminationMessageFromLog: spec.TerminationMessagePolicy == corev1.TerminationMessageFallbackToLogsOnError,
		User:                      containerUserAndGroups(pod, spec),
		SharesProcessNamespace:    ptr.Deref(pod.Spec.ShareProcessNamespace, false),
		TargetContainer:           targetContainerOf(pod, spec.Name),
		ResolvConf:                func() string { return kl.resolvConf(worker.pod, sandbox) },
		WriteKubeletFiles:         worker.containerFilesWriter(sandbox)}
	if r := pod.Spec.Resources; r != nil && len(r.Limits) > 0 && len(pod.Spec.Containers) > 1 && !kl.runtime.AssumesPodWorks(pod) {
		kl.machine.ReportUnmodeled("pod-level limits apply to each container separately", "they also limit what the containers use together")
	}
	if s := spec.SecurityContext; s != nil {
		config.ReadOnlyRoot = ptr.Deref(s.ReadOnlyRootFilesystem, false)
		config.Privileged = ptr.Deref(s.Privileged, false)
		config.Capabilities = s.Capabilities
	}
	for i := range spec.Ports {
		switch port := &spec.Ports[i]; port.Protocol {
		case corev1.ProtocolTCP, "":
			config.Ports = append(config.Ports, int(port.ContainerPort))
		case corev1.ProtocolUDP:
			config.UDPPorts = append(config.UDPPorts, int(port.ContainerPort))
		}
	}
	for _, probe := range [...]*corev1.Probe{spec.LivenessProbe, spec.ReadinessProbe, spec.StartupProbe} {
		if port := probePort(probe, spec); port != 0 {
			config.ProbedPorts = append(config.ProbedPorts, port)
		}
	}
	return config, nil
}

// recordContainerStarted records the Started Event. Only restarts are shown in the timeline.
func (kl *Kubelet) recordContainerStarted(pod *corev1.Pod, spec *corev1.Container, c *containerd.Container) {
	trace := sim.Event{Level: sim.LevelDetail, Related: "node/" + kl.config.nodeName}
	trace.Message = "container " + spec.Name + " started"
	if c.Attempt > 0 {
		trace.Level = traceLevelFor(pod)
		trace.Message = fmt.Sprintf("container %s started again, restart %d", spec.Name, c.Attempt)
	}
	kl.recordContainerEvent(containerRef{pod, spec.Name}, corev1.EventTypeNormal, "Started", kl.containerEventMessage("started", spec.Name), trace)
}

// containerEventMessage returns the message of a Created or Started Event, as worded in the kubelet's release.
func (kl *Kubelet) containerEventMessage(what, name string) string {
	switch {
	case kl.options.Release.EventsOmitContainerName:
		return "Container " + what
	case kl.options.Release.CreatedEventHasColon && what == "created":
		return "Created container: " + name
	case what == "created":
		return "Created container " + name
	}
	return "Started container " + name
}

// removeOldExitedContainers removes all exited runs of a container except the newest (pod_container_deletor.go, containersToKeep 1).
func (kl *Kubelet) removeOldExitedContainers(p *sim.Proc, uid types.UID, name string) {
	status, err := kl.runtime.PodStatus(uid)
	if err != nil {
		return
	}
	dead := 0
	for _, c := range append([]*containerd.Container(nil), status.Containers...) {
		if c.Name != name || c.State != containerd.ContainerExited {
			continue
		}
		dead++
		if dead > 1 {
			_ = kl.runtime.RemoveContainer(p, c) // the next start retries the removal
		}
	}
}

// checkCrashLoopBackoff returns an error if a recently exited container must wait before it restarts (doBackOff).
func (kl *Kubelet) checkCrashLoopBackoff(pod *corev1.Pod, spec *corev1.Container, last *containerd.Container) error {
	if last == nil || last.State != containerd.ContainerExited {
		return nil
	}
	// the key includes the image, so changing the image resets the backoff
	key := spec.Name + "/" + spec.Image + "/" + string(pod.UID)
	now := kl.kernel.Now()
	// The runtime reports the exit in wall-clock time, so a later jump of the clock shortens or prolongs the wait.
	sinceExit := kl.machine.Clock().Now().Sub(kl.machine.Clock().At(last.FinishedSimTime))
	if kl.restartBackoff.remaining(key, last.FinishedSimTime, last.FinishedSimTime.Add(sinceExit)) > 0 {
		wait := kl.restartBackoff.delay(key)
		kl.kernel.SetCause(last.ExitTraceEvent) // the cause of the backoff is the container's exit, not the probe or timer that triggered this sync
		trace := sim.Event{Level: sim.LevelDetail, Wait: wait, How: "CrashLoop", Name: spec.Name,
			Message: fmt.Sprintf("waits %s since the exit before it starts container %s again", wait, spec.Name)}
		kl.kernel.SetCause(kl.recordContainerEvent(containerRef{pod, spec.Name}, corev1.EventTypeWarning, "BackOff",
			fmt.Sprintf("Back-off restarting failed container %s in pod %s", spec.Name, formatPod(pod)), trace))
		return &backoffError{until: now.Add(wait - sinceExit),
			message: fmt.Sprintf("back-off %s restarting failed container=%s pod=%s",
				wait, spec.Name, formatPod(pod))}
	}
	kl.restartBackoff.increaseDelay(key, last.FinishedSimTime, now)
	return nil
}

// checkImageName returns an error if image is not a valid image reference (pkg/util/parsers).
func (kl *Kubelet) checkImageName(image string) error {
	if image != "" && image == kl.lastValidatedImageName {
		return nil
	}
	_, err := imageref.ParseNormalizedNamed(image)
	if err == nil {
		kl.lastValidatedImageName = image
	}
	return err
}

// ensureImage pulls the container's image if its pull policy requires that (pkg/kubelet/images/image_manager.go
// EnsureImageExists).
func (kl *Kubelet) ensureImage(p *sim.Proc, pod *corev1.Pod, spec *corev1.Container,
	b containerd.ContainerBehavior) (string, error) {
	in := containerRef{pod, spec.Name}
	if err := kl.checkImageName(spec.Image); err != nil {
		err = fmt.Errorf("Failed to apply default image tag %q: couldn't parse image name %[1]q: %w", spec.Image, err)
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "InspectFailed", err.Error(), sim.Event{Level: traceLevelFor(pod)})
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "Failed", "Error: InvalidImageName", sim.Event{Level: sim.LevelDetail})
		return "InvalidImageName", err
	}
	present := kl.runtime.HasImage(spec.Image, b)
	if present && spec.ImagePullPolicy == corev1.PullNever && !b.AssumedToWork && !kl.runtime.HasPulledImage(spec.Image) {
		kl.machine.ReportUnmodeled("an image with imagePullPolicy: Never counts as present on every node",
			"on a real node the pod gets ErrImageNeverPull, unless the image was loaded there")
	}
	if present && spec.ImagePullPolicy != corev1.PullAlways {
		access := ""
		if kl.options.Release.PulledEventMentionsAccess {
			access = " and can be accessed by the pod"
		}
		message := "Container image " + strconv.Quote(spec.Image) + " already present on machine" + access
		kl.recordContainerEvent(in, corev1.EventTypeNormal, "Pulled", message, sim.Event{Level: sim.LevelDetail})
		return "", nil
	}
	if spec.ImagePullPolicy == corev1.PullNever {
		message := fmt.Sprintf("Container image %q is not present with pull policy of Never", spec.Image)
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "ErrImageNeverPull", message, sim.Event{Level: sim.LevelDetail})
		return "ErrImageNeverPull", errors.New(message)
	}
	key := spec.Image + "/" + string(pod.UID)
	entry := kl.pullBackoff.entries[key]
	if entry != nil && kl.kernel.Now().Sub(entry.updatedAt) < entry.delay {
		message := fmt.Sprintf("Back-off pulling image %q", spec.Image)
		kl.recordContainerEvent(in, corev1.EventTypeNormal, "BackOff", message, sim.Event{Level: sim.LevelDetail})
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "Failed", "Error: ImagePullBackOff", sim.Event{Level: sim.LevelDetail})
		return "ImagePullBackOff", fmt.Errorf("%s: ErrImagePull: %w", message, containerd.ImagePullError(spec.Image))
	}
	quoted := strconv.Quote(spec.Image)
	kl.recordContainerEvent(in, corev1.EventTypeNormal, "Pulling", "Pulling image "+quoted,
		sim.Event{Level: sim.LevelDetail})
	took, err := kl.runtime.PullImage(p, spec.Image, b)
	if err != nil {
		kl.pullBackoff.increaseDelay(key, kl.kernel.Now(), kl.kernel.Now())
		trace := sim.Event{Level: traceLevelFor(pod)}
		if p.Canceled() { // the pull was canceled because the pod is terminating
			trace.Level = sim.LevelDetail
		}
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "Failed", fmt.Sprintf("Failed to pull image %q: %v", spec.Image, err), trace)
		kl.recordContainerEvent(in, corev1.EventTypeWarning, "Failed", "Error: ErrImagePull", sim.Event{Level: sim.LevelDetail})
		return "ErrImagePull", err
	}
	span := took.Round(time.Millisecond).String()
	kl.recordContainerEvent(in, corev1.EventTypeNormal, "Pulled", "Successfully pulled image "+quoted+" in "+span+" ("+span+
		" including waiting). Image size: 1000000 bytes.", sim.Event{Level: sim.LevelDetail})
	return "", nil
}

// containerLimits returns the limits of a container's cgroup. Those that the container does not set are the pod-level ones (getCPULimit
// and getMemoryLimit in pkg/kubelet/kuberuntime). The caller must not modify the result.
func containerLimits(pod *corev1.Pod, c *corev1.Container) corev1.ResourceList {
	if pod.Spec.Resources == nil || len(pod.Spec.Resources.Limits) == 0 {
		return c.Resources.Limits
	}
	limits := maps.Clone(pod.Spec.Resources.Limits)
	maps.Copy(limits, c.Resources.Limits)
	return limits
}
