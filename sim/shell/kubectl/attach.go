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

// Models kubectl attach and run -i (pkg/cmd/attach, pkg/cmd/run, v0.36). What a person types into a shell of a
// container is run there, command by command. Leaves out: --detach-keys, terminals for other programs than shells.

func runAttach(k *kubectl, args []string) error {
	if len(args) == 0 {
		return helpf("attach", "at least 1 argument is required for attach")
	}
	pods, err := k.podsNamed(args[0], false)
	if err != nil {
		return err
	}
	container, err := k.chooseContainer(pods[0], k.text("container"))
	if err != nil {
		return err
	}
	return k.attached(pods[0], container, "")
}

// attached shows what a container writes until it ends, and gives it what there is to read. A person at a terminal goes
// on in its shell; then is run after that.
func (k *kubectl) attached(pod *corev1.Pod, container, then string) error {
	pod, err := k.begun(pod, container)
	if err != nil {
		return err
	}
	if k.interactive() && waitsForCommands(pod, container) && k.enter(pod, container, then) {
		if !k.is("quiet") {
			k.Failf(0, "If you don't see a command prompt, try pressing enter.")
		}
		return nil
	}
	input := ""
	if k.is("stdin") && !k.Stdin.Terminal() {
		input = k.Stdin.All(k.proc)
	}
	_, _ = k.containerOf(pod, "attach", container, url.Values{"stdin": {input}}) // if it has ended, there is its log
	if k.is("tty") {
		k.process.OnTerm(func() { k.process.Go("interrupt", func(p *sim.Proc) { k.interrupt(p, pod, container) }) })
	}
	shown := &logStream{kubectl: k, pod: pod, container: container}
	if err := shown.next(url.Values{}); err != nil {
		return err
	}
	return shown.follow(&unread{}, k.proc.Now().Add(kubeletWriteTimeout))
}

// interactive reports whether what follows the command is typed into the container. In a script that needs -t, and then
// goes on until exit, as after ssh.
func (k *kubectl) interactive() bool {
	return k.is("stdin") && k.Stdin.Terminal() && (k.Stdin != nil || k.is("tty"))
}

// interrupt passes Ctrl-C on to the container, as a terminal does, and deletes a pod that was made with --rm. The
// prompt is back by then, so nothing more is printed.
func (k *kubectl) interrupt(p *sim.Proc, pod *corev1.Pod, container string) {
	k.Stdout, k.Stderr = io.Discard, io.Discard
	if k.verb == "run" && k.is("rm") {
		k.client.Start(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name},
			func(*api.Response, error) {}) // if it fails, the pod stays
	}
	_, _ = k.client.Do(p, &api.Request{Verb: api.Get, Resource: api.Pods, Subresource: "attach", Namespace: pod.Namespace,
		Name: pod.Name, Path: container + "?interrupt"}) // the container may have ended
	k.process.Exit(130, "interrupted")
}

// again returns a pod as it is now.
func (k *kubectl) again(pod *corev1.Pod) (*corev1.Pod, error) {
	resp, err := k.do(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
	if err != nil {
		return nil, err
	}
	now, ok := resp.Object.(*corev1.Pod)
	sim.Assert(ok, "%T is no pod", resp.Object)
	return now, nil
}

// runOf returns a container that runs, nil if it does not.
func (k *kubectl) runOf(pod *corev1.Pod, container string) *containerd.Container {
	if runtime := admin.Of(k.Env).Containerd(pod.Spec.NodeName); runtime != nil {
		if run := runtime.Find(pod.Namespace, pod.Name, container); run != nil && run.State == containerd.Running {
			return run
		}
	}
	return nil
}

// enter has the terminal go on in a shell of a container; false: the container is not there any more.
func (k *kubectl) enter(pod *corev1.Pod, container, then string) bool {
	run := k.runOf(pod, container)
	if run == nil {
		return false
	}
	k.Login = &program.Login{Env: run.Environment(), Find: run.Find, Then: then,
		Lasts: func() bool { return run.State == containerd.Running }}
	if then != "" { // the container's own shell reads no more
		k.Login.Left = func() { run.Feed("") }
	}
	return true
}

// waitsForCommands reports whether a container is a shell that reads commands.
func waitsForCommands(pod *corev1.Pod, container string) bool {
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

// begun waits until a container of a pod has started, and returns the pod then.
func (k *kubectl) begun(pod *corev1.Pod, container string) (*corev1.Pod, error) {
	const within, pause = time.Minute, 200 * time.Millisecond // --pod-running-timeout
	for deadline := k.proc.Now().Add(within); k.proc.Now() < deadline; k.proc.Sleep(pause) {
		now, err := k.again(pod)
		if err != nil || hasStarted(now, container) || now.Status.Phase == corev1.PodSucceeded ||
			now.Status.Phase == corev1.PodFailed {
			return now, err
		}
	}
	return nil, errors.New("timed out waiting for the condition")
}

// hasStarted reports whether a container runs or has run.
func hasStarted(pod *corev1.Pod, container string) bool {
	all := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses,
		pod.Status.EphemeralContainerStatuses)
	return slices.ContainsFunc(all, func(s corev1.ContainerStatus) bool {
		return s.Name == container && (s.State.Waiting == nil || s.LastTerminationState.Terminated != nil)
	})
}
