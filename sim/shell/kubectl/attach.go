package kubectl

import (
	"errors"
	"io"
	"net/url"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models kubectl attach and run -i (pkg/cmd/attach, pkg/cmd/run, v0.36). Commands typed into a container's shell are
// run there one at a time. Leaves out: --detach-keys, and terminals for programs other than shells.

func runAttach(k *kubectl, args []string) error {
	if len(args) == 0 {
		return usageErrorWithHelpf("attach", "at least 1 argument is required for attach")
	}
	pods, err := k.podsNamed(args[0], false)
	if err != nil {
		return err
	}
	container, err := k.chooseContainer(pods[0], k.stringFlag("container"))
	if err != nil {
		return err
	}
	return k.attach(pods[0], container, "")
}

// attach forwards standard input to a container and streams its output until it exits. An interactive user enters the
// container's shell instead; the command afterExit runs when that shell exits.
func (k *kubectl) attach(pod *corev1.Pod, container, afterExit string) error {
	pod, err := k.waitForContainerStart(pod, container)
	if err != nil {
		return err
	}
	return k.attachToStartedContainer(pod, container, afterExit)
}

// attachToStartedContainer is like attach for a container that has started.
func (k *kubectl) attachToStartedContainer(pod *corev1.Pod, container, afterExit string) error {
	if k.opensInteractiveSession() && runsInteractiveShell(pod, container) && k.enterContainer(pod, container, afterExit) {
		if !k.boolFlag("quiet") {
			k.Failf(0, "If you don't see a command prompt, try pressing enter.")
		}
		return nil
	}
	input := ""
	if k.boolFlag("stdin") && !k.Stdin.IsTerminal() {
		input = k.Stdin.ReadAllToForward(k.proc)
	}
	// ignore errors: if the container has exited, its log is still shown
	_, _ = k.callPodSubresource(pod, "attach", container, url.Values{"stdin": {input}})
	if k.boolFlag("tty") {
		k.process.OnSIGTERM(func() { k.process.Go("interrupt", func(p *sim.Proc) { k.forwardInterrupt(p, pod, container) }) })
	}
	shown := &logStream{kubectl: k, pod: pod, container: container, attached: true}
	if err := shown.printNext(url.Values{}); err != nil {
		return err
	}
	return shown.follow(&closeDetectingWriter{}, k.proc.Now().Add(kubeletWriteTimeout))
}

// opensInteractiveSession reports whether the user's next commands run inside the container, until exit, as with ssh. A prompt and
// a script must agree on this, because a session is saved as a script.
func (k *kubectl) opensInteractiveSession() bool {
	return k.boolFlag("stdin") && k.Stdin.IsTerminal()
}

// forwardInterrupt forwards Ctrl-C to the container and deletes a pod created with --rm. It prints nothing, because the prompt
// has already returned.
func (k *kubectl) forwardInterrupt(p *sim.Proc, pod *corev1.Pod, container string) {
	k.Stdout, k.Stderr = io.Discard, io.Discard
	if k.verb == "run" && k.boolFlag("rm") {
		k.client.Start(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name},
			func(*api.Response, error) {}) // best effort: if the deletion fails, the pod remains
	}
	_, _ = k.client.Do(p, &api.Request{Verb: api.Get, Resource: api.Pods, Subresource: "attach", Namespace: pod.Namespace,
		Name: pod.Name, Path: container + "?interrupt"}) // ignore errors: the container may have exited
	k.process.Exit(130, "interrupted")
}

// refreshPod fetches the current state of a pod.
func (k *kubectl) refreshPod(pod *corev1.Pod) (*corev1.Pod, error) {
	resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
	if err != nil {
		return nil, err
	}
	now, ok := resp.Object.(*corev1.Pod)
	sim.Assert(ok, "%T is no pod", resp.Object)
	return now, nil
}

// runningContainer returns the pod's named container from its node's runtime, or nil if it is not running.
func (k *kubectl) runningContainer(pod *corev1.Pod, container string) *containerd.Container {
	if runtime := admin.ClusterOf(k.Env).Containerd(pod.Spec.NodeName); runtime != nil {
		if run := runtime.FindContainer(pod.Namespace, pod.Name, container); run != nil && run.State == containerd.ContainerRunning {
			return run
		}
	}
	return nil
}

// enterContainer opens a nested interactive shell in a container. It returns false if the container is no longer
// running.
func (k *kubectl) enterContainer(pod *corev1.Pod, container, afterExit string) bool {
	run := k.runningContainer(pod, container)
	if run == nil {
		return false
	}
	k.OpenedNestedShell = &program.NestedShell{Env: run.ScriptEnvironment(nil), FindProgram: run.FindProgram, CommandAfterExit: afterExit,
		IsAlive: func() bool { return run.State == containerd.ContainerRunning }}
	if afterExit != "" { // on exit, send EOF to the container's own shell
		k.OpenedNestedShell.OnExit = func() { run.WriteAndCloseStdin("") }
	}
	return true
}

// runsInteractiveShell reports whether the container runs a shell that reads commands from stdin.
func runsInteractiveShell(pod *corev1.Pod, container string) bool {
	all := allContainers(pod)
	at := slices.IndexFunc(all, func(c corev1.Container) bool { return c.Name == container })
	if at < 0 {
		return false
	}
	c := &all[at]
	argv := slices.Concat(c.Command, c.Args)
	return c.Stdin && (len(argv) == 0 || len(argv) == 1 && isShell(argv[0]))
}

func isShell(name string) bool {
	return slices.Contains([]string{"sh", "bash", "ash", "dash"}, path.Base(name))
}

// waitForContainerStart waits until a container has started and returns the updated pod.
func (k *kubectl) waitForContainerStart(pod *corev1.Pod, container string) (*corev1.Pod, error) {
	const within, pause = time.Minute, 200 * time.Millisecond // the timeout is the default of --pod-running-timeout
	for deadline := k.proc.Now().Add(within); k.proc.Now() < deadline; k.proc.Sleep(pause) {
		now, err := k.refreshPod(pod)
		if err != nil || hasContainerStarted(now, container) || now.Status.Phase == corev1.PodSucceeded ||
			now.Status.Phase == corev1.PodFailed {
			return now, err
		}
	}
	return nil, errors.New("timed out waiting for the condition")
}

// hasContainerStarted reports whether a container is running or has run.
func hasContainerStarted(pod *corev1.Pod, container string) bool {
	all := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses,
		pod.Status.EphemeralContainerStatuses)
	return slices.ContainsFunc(all, func(s corev1.ContainerStatus) bool {
		return s.Name == container && (s.State.Waiting == nil || s.LastTerminationState.Terminated != nil)
	})
}
