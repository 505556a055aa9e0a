package kubectl

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models kubectl exec (pkg/cmd/exec, v0.36). Leaves out: terminal control, such as resizing, and the connection of an
// interactive shell, which never breaks.

func runExec(k *kubectl, args []string) error {
	dash := k.flags.ArgsLenAtDash()
	command := args[min(len(args), max(dash, 1)):]
	switch {
	case len(args) == 0 || dash == 0:
		return usageErrorf("pod, type/name or --filename must be specified")
	case len(command) == 0:
		return usageErrorf("you must specify at least one command for the container")
	case dash < 0 && k.clientRelease().Kubectl.ExecRequiresDash:
		return usageErrorf("exec [POD] [COMMAND] is not supported anymore. Use exec [POD] -- [COMMAND] instead\n" +
			"See 'kubectl exec -h' for help and examples")
	case dash < 0 && k.clientRelease().Kubectl.ExecDashWarning && !k.boolFlag("quiet"):
		again := ""
		if k.clientRelease().Kubectl.ExecWarningRepeatsKubectl {
			again = "kubectl "
		}
		k.Failf(0, "kubectl exec [POD] [COMMAND] is DEPRECATED and will be removed in a future version. Use %skubectl exec "+
			"[POD] -- [COMMAND] instead.", again)
	}
	pod, container, err := k.execTarget(args[0])
	if err != nil {
		return err
	}
	options := url.Values{"command": command}
	if k.opensInteractiveSession() && len(command) == 1 && isShell(command[0]) {
		if _, err := k.callPodSubresource(pod, "exec", container, options); err != nil {
			return err
		}
		k.enterContainer(pod, container, "")
		return nil
	}
	if k.boolFlag("stdin") && !k.Stdin.IsTerminal() {
		options.Set("stdin", k.Stdin.ReadAllToForward(k.proc))
	}
	ended, err := k.execInContainer(pod, container, options)
	if err != nil {
		return err
	}
	k.Printf("%s", ended.Stdout)
	fmt.Fprint(k.Stderr, ended.Stderr)
	k.exitStatus = ended.Status
	k.printExitCode()
	return nil
}

// execTarget returns the pod and container in which to run a command.
func (k *kubectl) execTarget(name string) (*corev1.Pod, string, error) {
	pods, err := k.podsNamed(name, false)
	if err != nil {
		return nil, "", err
	}
	pod := pods[0]
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return nil, "", usageErrorf("cannot exec into a container in a completed pod; current phase is %s", pod.Status.Phase)
	}
	container, err := k.chooseContainer(pod, k.stringFlag("container"))
	return pod, container, err
}

// execInContainer runs a command in a container and waits for it to finish.
func (k *kubectl) execInContainer(pod *corev1.Pod, container string, options url.Values) (e containerd.ExecResult, err error) {
	text, err := k.callPodSubresource(pod, "exec", container, options)
	if isConnectionClosed(err) {
		return e, k.closedStreamError()
	}
	// this error arrives over the exec stream, not as an API status
	if err != nil && strings.HasPrefix(err.Error(), "Internal error occurred") {
		err = errors.New(err.Error())
	}
	if err != nil {
		return e, err
	}
	err = json.Unmarshal([]byte(text), &e)
	return e, err
}

// isConnectionClosed reports whether err means that the server or a load balancer has closed the connection.
func isConnectionClosed(err error) bool {
	return errors.Is(err, hardware.ErrClosed) || errors.Is(err, hardware.ErrReset)
}

// closedStreamError returns the result of exec or attach after the connection was closed. Up to v1.29 these commands used SPDY, where a
// closed connection looks like success (kubernetes/kubeadm#1685).
func (k *kubectl) closedStreamError() error {
	if !k.clientRelease().Kubectl.ExecUsesWebSockets {
		return nil
	}
	return errors.New("error reading from error stream: next reader: websocket: close 1006 (abnormal closure): unexpected EOF")
}

func (k *kubectl) printExitCode() {
	if k.exitStatus != 0 {
		k.Failf(0, "command terminated with exit code %d", k.exitStatus)
	}
}
