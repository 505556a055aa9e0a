package kubelet

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	imageref "github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/node/containerd"
)

// Models kuberuntime's SyncPod, startContainer and killContainer, and the image manager (pkg/kubelet/kuberuntime,
// images, v1.36). Leaves out: limits on parallel pulls, image pull secrets and log files.

// syncContainers carries out the actions from computeActions, and returns how many it completed. A backoff error
// includes the time at which the backoff expires.
func (kl *Kubelet) syncContainers(p *sim.Proc, w *podWorker, pod *corev1.Pod,
	status containerd.PodStatus) (done int, err error) {
	a := kl.computeActions(pod, &status)
	a.exited = exitedRuns(&status)
	if a.createSandbox && a.sandboxChanged {
		kl.record(pod, corev1.EventTypeNormal, "SandboxChanged", "Pod sandbox changed, it will be killed and re-created.",
			sim.Event{Level: sim.Detail})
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
	sandbox, err := kl.sandboxFor(p, pod, &a, status.Sandboxes)
	if err != nil || sandbox == nil {
		return done, err
	}
	if a.createSandbox {
		done++
	}
	started, err := kl.startAll(p, w, pod, sandbox, &a)
	return done + started, err
}

// exitedRuns returns the newest exited run of each container, by name. It is called before anything is killed, so the
// backoff for a container that the kubelet kills is based on the previous run's exit.
func exitedRuns(status *containerd.PodStatus) map[string]*containerd.Container {
	var runs map[string]*containerd.Container
	for _, c := range status.Containers {
		if c.State == containerd.Exited && runs[c.Name] == nil {
			if runs == nil {
				runs = map[string]*containerd.Container{}
			}
			runs[c.Name] = c
		}
	}
	return runs
}

// sandboxFor creates the pod's sandbox or returns the existing one. It returns nil if the pod should have no sandbox.
func (kl *Kubelet) sandboxFor(p *sim.Proc, pod *corev1.Pod, a *podActions,
	before []*containerd.Sandbox) (*containerd.Sandbox, error) {
	if !a.createSandbox {
		if len(before) > 0 && before[0].Ready {
			return before[0], nil
		}
		return nil, nil
	}
	sandbox, err := kl.createSandbox(p, pod, a.attempt)
	if err != nil {
		kl.record(pod, corev1.EventTypeWarning, "FailedCreatePodSandBox", "Failed to create pod sandbox: "+err.Error(),
			sim.Event{Level: sim.Detail})
		return nil, fmt.Errorf("failed to %q for %q with CreatePodSandboxError: %w", "CreatePodSandbox", pod.Name, err)
	}
	kl.status.setReadyToStart(pod)
	kl.dropOldSandboxes(p, before)
	return sandbox, nil
}

// startAll starts the containers listed in the actions, and returns how many started. Only a failure to start an init
// container blocks the containers after it.
func (kl *Kubelet) startAll(p *sim.Proc, w *podWorker, pod *corev1.Pod, sandbox *containerd.Sandbox,
	a *podActions) (done int, failed error) {
	begin := func(spec *corev1.Container) bool {
		err := kl.startContainer(p, w, &startSpec{pod, spec, sandbox, a.exited[spec.Name]})
		if err != nil {
			failed = firstExpiry(failed, err)
			return false
		}
		done++
		return true
	}
	for i := 0; i < len(a.ephemeralToStart) && !a.killPod; i++ {
		begin(a.ephemeralToStart[i])
	}
	for _, spec := range a.initToStart {
		if !begin(spec) && !isSidecar(spec) {
			return done, failed
		}
	}
	for _, spec := range a.containersToStart {
		begin(spec)
	}
	return done, failed
}

// startSpec holds what is needed to start one container.
type startSpec struct {
	pod        *corev1.Pod
	spec       *corev1.Container
	sandbox    *containerd.Sandbox
	lastExited *containerd.Container // the container's last exited run; nil if there is none
}

// firstExpiry returns whichever error's backoff expires first (kubecontainer.MinBackoffExpiration).
func firstExpiry(a, b error) error {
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
	return kl.runtime.RunPodSandbox(p, containerd.Sandbox{PodUID: pod.UID, Namespace: pod.Namespace, Name: pod.Name,
		Attempt: attempt, HostNetwork: pod.Spec.HostNetwork, GracePeriod: pod.Spec.TerminationGracePeriodSeconds})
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
func (kl *Kubelet) startContainer(p *sim.Proc, w *podWorker, o *startSpec) error {
	code, err := kl.tryStart(p, w, o)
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
	kl.recordForContainer(in, corev1.EventTypeWarning, "Failed", "Error: "+err.Error(), sim.Event{Level: traceLevelFor(in.pod),
		Message: "container " + in.container + " cannot start: " + err.Error()})
}

func (kl *Kubelet) tryStart(p *sim.Proc, w *podWorker, o *startSpec) (code string, err error) {
	pod, spec := o.pod, o.spec
	status, err := kl.runtime.Status(w.uid)
	if err != nil {
		return "RunContainerError", err
	}
	last := latestRun(&status, spec.Name)
	in := containerRef{pod, spec.Name}
	if err := kl.crashBackoff(pod, spec, o.lastExited); err != nil {
		return "CrashLoopBackOff", err
	}
	behavior, err := kl.runtime.Behavior(pod, spec)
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
	c, err := kl.runtime.CreateContainer(p, kl.configOf(o, attempt, behavior))
	if err != nil {
		kl.recordStartFailure(in, err)
		return "CreateContainerError", err
	}
	kl.recordForContainer(in, corev1.EventTypeNormal, "Created", kl.lifecycleMessage("created", spec.Name), sim.Event{Level: sim.Detail})
	if err := kl.runtime.StartContainer(p, c); err != nil {
		kl.recordStartFailure(in, err)
		kl.dropOldRuns(p, w.uid, spec.Name)
		return "RunContainerError", err
	}
	kl.recordStarted(pod, spec, c)
	kl.dropOldRuns(p, w.uid, spec.Name)
	return "PostStartHookError", kl.postStart(p, pod, spec, c)
}

// configOf builds the runtime configuration for a container (generateContainerConfig).
func (kl *Kubelet) configOf(o *startSpec, attempt int, behavior containerd.Behavior) containerd.Config {
	pod := o.pod
	spec := o.spec
	sandbox := o.sandbox
	worker := kl.workers.get(pod.UID) // capture the worker rather than the pod object, which soon goes stale
	variables := worker.environ(o)
	config := containerd.Config{PodUID: pod.UID, Namespace: pod.Namespace, Pod: pod.Name, SandboxID: o.sandbox.ID,
		Name: spec.Name, Attempt: attempt, Image: spec.Image, Argv: argvOf(spec, variables), ArgsOnly: len(spec.Command) == 0,
		Dir: spec.WorkingDir, Env: variables, Behavior: behavior,
		Stdin: spec.Stdin, StdinOnce: spec.StdinOnce, TTY: spec.TTY,
		RunsToCompletion: containerd.RunsToCompletion(pod, spec.Name), ServiceAccount: pod.Spec.ServiceAccountName, HostNetwork: pod.Spec.HostNetwork,
		Hash: kl.containerHash(spec), Mounts: kl.mountsOf(pod, spec), Limits: spec.Resources.Limits,
		MessageFile:    spec.TerminationMessagePath,
		MessageFromLog: spec.TerminationMessagePolicy == corev1.TerminationMessageFallbackToLogsOnError,
		User:           userOf(pod, spec), SharesProcessNamespace: sharesProcessNamespace(pod, spec.Name),
		WriteKubeletFiles: func(hostPath func(string) string) { kl.writeContainerFiles(worker.pod, sandbox, hostPath) }}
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
	return config
}

// recordStarted records the Started Event. Only restarts are shown in the timeline.
func (kl *Kubelet) recordStarted(pod *corev1.Pod, spec *corev1.Container, c *containerd.Container) {
	trace := sim.Event{Level: sim.Detail, Related: "node/" + kl.config.nodeName}
	trace.Message = "container " + spec.Name + " started"
	if c.Attempt > 0 {
		trace.Level = traceLevelFor(pod)
		trace.Message = fmt.Sprintf("container %s started again, restart %d", spec.Name, c.Attempt)
	}
	kl.recordForContainer(containerRef{pod, spec.Name}, corev1.EventTypeNormal, "Started", kl.lifecycleMessage("started", spec.Name), trace)
}

// lifecycleMessage returns the message of a Created or Started Event, as worded in the kubelet's release.
func (kl *Kubelet) lifecycleMessage(what, name string) string {
	switch minor := kl.options.Release.Minor; {
	case minor >= 35:
		return "Container " + what
	case minor >= 32 && what == "created":
		return "Created container: " + name
	case what == "created":
		return "Created container " + name
	}
	return "Started container " + name
}

// dropOldRuns removes all exited runs of a container except the newest (pod_container_deletor.go, containersToKeep 1).
func (kl *Kubelet) dropOldRuns(p *sim.Proc, uid types.UID, name string) {
	status, err := kl.runtime.Status(uid)
	if err != nil {
		return
	}
	dead := 0
	for _, c := range append([]*containerd.Container(nil), status.Containers...) {
		if c.Name != name || c.State != containerd.Exited {
			continue
		}
		dead++
		if dead > 1 {
			_ = kl.runtime.RemoveContainer(p, c) // the next start retries the removal
		}
	}
}

// crashBackoff returns an error if a recently exited container must wait before it restarts (doBackOff).
func (kl *Kubelet) crashBackoff(pod *corev1.Pod, spec *corev1.Container, last *containerd.Container) error {
	if last == nil || last.State != containerd.Exited {
		return nil
	}
	// the key includes the image, so changing the image resets the backoff
	key, now := spec.Name+"/"+spec.Image+"/"+string(pod.UID), kl.kernel.Now()
	if kl.restartBackoff.remaining(key, last.Finished, now) > 0 {
		wait := kl.restartBackoff.delay(key)
		kl.recordForContainer(containerRef{pod, spec.Name}, corev1.EventTypeWarning, "BackOff",
			fmt.Sprintf("Back-off restarting failed container %s in pod %s", spec.Name, formatPod(pod)),
			sim.Event{Level: sim.Detail, Message: fmt.Sprintf("waits %s since the exit before it starts container %s again",
				wait, spec.Name)})
		return &backoffError{until: last.Finished.Add(wait),
			message: fmt.Sprintf("back-off %s restarting failed container=%s pod=%s",
				wait, spec.Name, formatPod(pod))}
	}
	kl.restartBackoff.next(key, last.Finished, now)
	return nil
}

// checkImageName returns an error if image is not a valid image reference (pkg/util/parsers).
func (kl *Kubelet) checkImageName(image string) error {
	if image != "" && image == kl.lastValidImage {
		return nil
	}
	_, err := imageref.ParseNormalizedNamed(image)
	if err == nil {
		kl.lastValidImage = image
	}
	return err
}

// ensureImage pulls the container's image if its pull policy requires that (pkg/kubelet/images/image_manager.go
// EnsureImageExists).
func (kl *Kubelet) ensureImage(p *sim.Proc, pod *corev1.Pod, spec *corev1.Container,
	b containerd.Behavior) (string, error) {
	in := containerRef{pod, spec.Name}
	if err := kl.checkImageName(spec.Image); err != nil {
		err = fmt.Errorf("Failed to apply default image tag %q: couldn't parse image name %[1]q: %w", spec.Image, err)
		kl.recordForContainer(in, corev1.EventTypeWarning, "InspectFailed", err.Error(), sim.Event{Level: traceLevelFor(pod)})
		kl.recordForContainer(in, corev1.EventTypeWarning, "Failed", "Error: InvalidImageName", sim.Event{Level: sim.Detail})
		return "InvalidImageName", err
	}
	present := kl.runtime.HasImage(spec.Image, b)
	if present && spec.ImagePullPolicy != corev1.PullAlways {
		access := ""
		if kl.options.Release.Minor >= 35 { // the KubeletEnsureSecretPulledImages feature
			access = " and can be accessed by the pod"
		}
		message := "Container image " + strconv.Quote(spec.Image) + " already present on machine" + access
		kl.recordForContainer(in, corev1.EventTypeNormal, "Pulled", message, sim.Event{Level: sim.Detail})
		return "", nil
	}
	if spec.ImagePullPolicy == corev1.PullNever {
		message := fmt.Sprintf("Container image %q is not present with pull policy of Never", spec.Image)
		kl.recordForContainer(in, corev1.EventTypeWarning, "ErrImageNeverPull", message, sim.Event{Level: sim.Detail})
		return "ErrImageNeverPull", errors.New(message)
	}
	key := spec.Image + "/" + string(pod.UID)
	entry := kl.pullBackoff.entries[key]
	if entry != nil && kl.kernel.Now().Sub(entry.updated) < entry.delay {
		message := fmt.Sprintf("Back-off pulling image %q", spec.Image)
		kl.recordForContainer(in, corev1.EventTypeNormal, "BackOff", message, sim.Event{Level: sim.Detail})
		kl.recordForContainer(in, corev1.EventTypeWarning, "Failed", "Error: ImagePullBackOff", sim.Event{Level: sim.Detail})
		return "ImagePullBackOff", fmt.Errorf("%s: ErrImagePull: %w", message, containerd.ErrPull(spec.Image))
	}
	quoted := strconv.Quote(spec.Image)
	kl.recordForContainer(in, corev1.EventTypeNormal, "Pulling", "Pulling image "+quoted,
		sim.Event{Level: sim.Detail})
	took, err := kl.runtime.PullImage(p, spec.Image, b)
	if err != nil {
		kl.pullBackoff.next(key, kl.kernel.Now(), kl.kernel.Now())
		trace := sim.Event{Level: traceLevelFor(pod)}
		if p.Canceled() { // the pull was canceled because the pod is terminating
			trace.Level = sim.Detail
		}
		kl.recordForContainer(in, corev1.EventTypeWarning, "Failed", fmt.Sprintf("Failed to pull image %q: %v", spec.Image, err), trace)
		kl.recordForContainer(in, corev1.EventTypeWarning, "Failed", "Error: ErrImagePull", sim.Event{Level: sim.Detail})
		return "ErrImagePull", err
	}
	span := took.Round(time.Millisecond).String()
	kl.recordForContainer(in, corev1.EventTypeNormal, "Pulled", "Successfully pulled image "+quoted+" in "+span+" ("+span+
		" including waiting). Image size: 1000000 bytes.", sim.Event{Level: sim.Detail})
	return "", nil
}
