package kubectl

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	imageref "github.com/distribution/reference"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl run (pkg/cmd/run/run.go, pkg/generate/versioned/run.go, v0.36; up to v1.17 it creates a Deployment, or
// a Job with --restart=OnFailure). Leaves out: attaching to objects other than pods.

func runRun(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	if err := k.validateRunFlags(args); err != nil {
		return err
	}
	pod, err := k.buildPodForRun(args[0], args[1:])
	if err != nil {
		return err
	}
	var obj api.Object = pod
	if k.clientRelease().Kubectl.RunCreatesDeployments {
		obj = k.legacyRunWorkload(pod)
	}
	if obj, err = k.applyOverrides(obj); err != nil {
		return err
	}
	if k.attachesToNewPod() {
		return k.runAttached(obj, pod)
	}
	if !k.boolFlag("expose") {
		return k.createAndPrint(obj, "", dry)
	}
	created, err := k.createGenerated(obj, dry)
	if err != nil {
		return err
	}
	exposeErr := k.exposeNewPod(pod, dry) // kubectl prints the Service before the pod
	return aggregateErrors(exposeErr, k.printResult(created, "created", dry))
}

// attachesToNewPod reports whether kubectl run attaches. --stdin implies that, unless --attach=false is given.
func (k *kubectl) attachesToNewPod() bool {
	return k.boolFlag("attach") || k.boolFlag("stdin") && !k.flags.Changed("attach")
}

// exposeNewPod creates and prints the Service of kubectl run --expose.
func (k *kubectl) exposeNewPod(pod *corev1.Pod, dry dryRun) error {
	port := pod.Spec.Containers[0].Ports[0].ContainerPort
	service := &corev1.Service{Name: pod.Name}
	if k.hasFlag("labels") {
		service.Labels = pod.Labels
	}
	service.Spec.Selector = pod.Labels
	service.Spec.Ports = []corev1.ServicePort{{Port: port, TargetPort: intstr.FromInt32(port), Protocol: corev1.ProtocolTCP}}
	if err := k.createAndPrint(service, "", dry); err != nil {
		return err
	}
	if k.stringFlag("output") == "yaml" {
		k.Printf("---\n")
	}
	return nil
}

// runAttached creates obj, which must be a pod, and stays attached until it terminates or the user exits its shell. generated is the
// same pod before --overrides were applied.
func (k *kubectl) runAttached(obj api.Object, generated *corev1.Pod) error {
	pod, ok := obj.(*corev1.Pod)
	if !ok {
		return sim.Refusalf("ksim attaches only to pods: say --restart=Never")
	}
	if _, err := k.createGenerated(pod, dryRunNone); err != nil {
		return err
	}
	created := "pod/" + pod.Name
	if k.boolFlag("expose") && k.exposeNewPod(generated, dryRunNone) == nil { // like kubectl, attach even if the Service could not be created
		created += " service/" + generated.Name
	}
	afterExit := "true"
	if k.boolFlag("rm") {
		afterExit = fmt.Sprintf("kubectl delete %s -n %s", created, pod.Namespace)
	}
	afterShellExit := afterExit
	if k.boolFlag("quiet") {
		afterShellExit += " >/dev/null"
	}
	err := k.attach(pod, pod.Spec.Containers[0].Name, afterShellExit)
	if k.OpenedNestedShell != nil {
		return err
	}
	if err == nil && pod.Spec.RestartPolicy != corev1.RestartPolicyAlways && !k.boolFlag("leave-stdin-open") {
		err = k.waitForPodExit(pod)
	}
	if k.boolFlag("rm") {
		streams := k.Streams
		if k.boolFlag("quiet") {
			streams.Stdout = io.Discard
		}
		k.Exec(k.proc, k.Env, strings.Fields(afterExit), streams)
	}
	return err
}

// waitForPodExit waits until a run-once pod terminates. If the pod failed, the error carries its container's exit
// status.
func (k *kubectl) waitForPodExit(pod *corev1.Pod) (err error) {
	const within, pause = time.Minute, 200 * time.Millisecond // the timeout is the default of --pod-running-timeout
	for deadline := k.proc.Now().Add(within); k.proc.Now() < deadline; k.proc.Sleep(pause) {
		if pod, err = k.refreshPod(pod); err != nil || pod.Status.Phase == corev1.PodSucceeded {
			return err
		}
		if pod.Status.Phase != corev1.PodFailed {
			continue
		}
		if all := pod.Status.ContainerStatuses; len(all) > 0 && all[0].State.Terminated != nil {
			end := all[0].State.Terminated
			return &exitError{status: int(end.ExitCode), message: strings.TrimSpace(fmt.Sprintf(
				"pod %s/%s terminated (%s)\n%s", pod.Namespace, pod.Name, end.Reason, end.Message))}
		}
		return fmt.Errorf("pod %s/%s failed with unknown exit code", pod.Namespace, pod.Name)
	}
	return errors.New("timed out waiting for the condition")
}

func (k *kubectl) validateRunFlags(args []string) error {
	restart := corev1.RestartPolicy(k.stringFlag("restart"))
	pull := corev1.PullPolicy(k.stringFlag("image-pull-policy"))
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	replicas, _ := k.flags.GetInt32("replicas") // an undefined flag yields 0
	switch {
	case !k.flags.Changed("image"):
		return requireFlag(k, "image")
	case len(args) == 0 || k.flags.ArgsLenAtDash() == 0:
		return usageErrorWithHelpf("run", "NAME is required for run")
	case k.stringFlag("image") == "":
		return errors.New("--image is required")
	case !imageref.ReferenceRegexp.MatchString(k.stringFlag("image")):
		return fmt.Errorf("Invalid image name %q: %w", k.stringFlag("image"), imageref.ErrReferenceInvalidFormat)
	case k.boolFlag("tty") && !k.boolFlag("stdin"):
		return usageErrorWithHelpf("run", "-i/--stdin is required for containers with -t/--tty=true")
	case k.boolFlag("expose") && k.stringFlag("port") == "":
		return usageErrorWithHelpf("run", "--port must be set when exposing a service")
	case restart != corev1.RestartPolicyAlways && restart != corev1.RestartPolicyNever &&
		restart != corev1.RestartPolicyOnFailure:
		return usageErrorWithHelpf("run", "invalid restart policy: %s", restart)
	case k.clientRelease().Kubectl.RunCreatesDeployments && restart != corev1.RestartPolicyAlways && replicas != 1:
		return usageErrorWithHelpf("run", "--restart=%s requires that --replicas=1, found %d", restart, replicas)
	case k.boolFlag("rm") && !k.attachesToNewPod():
		return usageErrorWithHelpf("run", "--rm should only be used for attached containers")
	case k.clientRelease().Kubectl.RunCreatesDeployments && k.hasFlag("generator") && k.stringFlag("generator") != "run-pod/v1":
		return sim.Refusalf("--generator=%s is not modelled by ksim: leave it out, or say run-pod/v1", k.stringFlag("generator"))
	case pull != "" && pull != corev1.PullAlways && pull != corev1.PullIfNotPresent && pull != corev1.PullNever:
		return usageErrorWithHelpf("run", "invalid image pull policy: %s", pull)
	case dry != dryRunNone && k.attachesToNewPod():
		return usageErrorWithHelpf("run", "--dry-run=[server|client] can't be used with attached containers options (--attach, --stdin, "+
			"or --tty)")
	}
	return nil
}

func (k *kubectl) buildPodForRun(name string, command []string) (*corev1.Pod, error) {
	pod := &corev1.Pod{Name: name, Labels: map[string]string{"run": name}}
	var err error
	if text := k.stringFlag("labels"); text != "" {
		if pod.Labels, err = parseLabels(text); err != nil {
			return nil, err
		}
	}
	notes, _ := k.flags.GetStringArray("annotations") // cannot fail; drops a single empty value, as the real kubectl run does
	for _, note := range notes {
		if pod.Annotations == nil {
			pod.Annotations = map[string]string{}
		}
		key, value, ok := strings.Cut(note, "=")
		if !ok {
			return nil, fmt.Errorf("invalid annotations format: %s", note)
		}
		pod.Annotations[key] = value
	}
	c := corev1.Container{Name: name, Image: k.stringFlag("image"), Args: command,
		ImagePullPolicy: corev1.PullPolicy(k.stringFlag("image-pull-policy"))}
	c.Stdin, c.TTY = k.boolFlag("stdin"), k.boolFlag("tty")
	c.StdinOnce = c.Stdin && !k.boolFlag("leave-stdin-open")
	if k.boolFlag("command") {
		c.Args, c.Command = nil, command
	}
	if k.boolFlag("privileged") {
		yes := true
		c.SecurityContext = &corev1.SecurityContext{Privileged: &yes}
	}
	vars, _ := k.flags.GetStringArray("env") // cannot fail; drops a single empty value, as the real kubectl run does
	for _, text := range vars {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" || len(validation.IsEnvVarName(key)) > 0 {
			return nil, fmt.Errorf("invalid env: %v", text)
		}
		c.Env = append(c.Env, corev1.EnvVar{Name: key, Value: value})
	}
	if text := k.stringFlag("port"); text != "" {
		port, err := strconv.Atoi(text)
		if err != nil {
			return nil, err
		}
		c.Ports = []corev1.ContainerPort{{ContainerPort: int32(port)}}
	}
	pod.Spec = corev1.PodSpec{Containers: []corev1.Container{c}, DNSPolicy: corev1.DNSClusterFirst,
		RestartPolicy: corev1.RestartPolicy(k.stringFlag("restart"))}
	return pod, nil
}

// legacyRunWorkload returns the object that kubectl run created up to v1.17: a Deployment, a Job with --restart=OnFailure, or
// the pod itself with --restart=Never.
func (k *kubectl) legacyRunWorkload(pod *corev1.Pod) api.Object {
	template := corev1.PodTemplateSpec{Labels: pod.Labels, Spec: pod.Spec}
	meta := metav1.ObjectMeta{Name: pod.Name, Labels: pod.Labels}
	if k.stringFlag("generator") == "run-pod/v1" {
		return pod
	}
	generator := "deployment/apps.v1"
	var obj api.Object
	switch pod.Spec.RestartPolicy {
	case corev1.RestartPolicyNever:
		return pod
	case corev1.RestartPolicyOnFailure:
		generator = "job/v1"
		obj = &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{Template: template}}
	default:
		replicas, _ := k.flags.GetInt32("replicas") // cannot fail: these releases define the flag
		obj = &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: &replicas, Template: template,
			Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}}}
	}
	if k.clientRelease().Kubectl.RunGeneratorWarning {
		k.Failf(0, "kubectl run --generator=%s is DEPRECATED and will be removed in a future version. Use kubectl run "+
			"--generator=run-pod/v1 or kubectl create instead.", generator)
	}
	return obj
}
