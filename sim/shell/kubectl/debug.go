package kubectl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	imageref "github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/node/containerd"
	"ksim/sim/userland/program"
)

// Models kubectl debug (pkg/cmd/debug, v0.36): an ephemeral container, a copy of a pod, or a pod on a node, with the
// debugging profiles. Leaves out: --custom, --filename, and how the profiles restricted and netadmin differed before v1.29.

// debugger is the state of one kubectl debug.
type debugger struct {
	*kubectl
	command []string
	images  map[string]string // the value of --set-image
	profile string
}

func runDebug(k *kubectl, args []string) error {
	if !k.clientRelease().Kubectl.DebugCommand {
		return errors.New(`unknown command "debug" for "kubectl"`)
	}
	d := &debugger{kubectl: k, profile: k.stringFlag("profile")}
	if dash := k.flags.ArgsLenAtDash(); dash >= 0 {
		args, d.command = args[:dash], args[dash:]
	}
	if k.clientRelease().Kubectl.DebugDefaultsToLegacy && !k.flags.Changed("profile") {
		d.profile = "legacy"
	}
	d.images, _ = k.flags.GetStringToString("set-image") // cannot fail: the command defines this flag
	if err := d.validate(args); err != nil {
		return err
	}
	if target := k.stringFlag("target"); target != "" {
		d.printUnlessQuiet("Targeting container %q. If you don't see processes from this container it may be because the container "+
			"runtime doesn't support this feature.", target)
	}
	if warning := k.clientRelease().Kubectl.DebugLegacyWarning; warning != "" && d.profile == "legacy" {
		k.Failf(0, "%s", warning)
	}
	for _, name := range args {
		if err := d.debug(name); err != nil {
			return err
		}
	}
	return nil
}

func (d *debugger) printUnlessQuiet(format string, args ...any) {
	if !d.boolFlag("quiet") {
		d.Printf(format+"\n", args...)
	}
}

func (d *debugger) validate(names []string) error {
	image := d.stringFlag("image")
	copies := d.stringFlag("copy-to") != ""
	container := d.stringFlag("container")
	switch pull := d.stringFlag("image-pull-policy"); {
	case !slices.Contains(strings.Fields(d.clientRelease().Kubectl.DebugProfiles), d.profile):
		return fmt.Errorf("unknown profile: %s", d.profile)
	case d.boolFlag("attach") && image == "" && container == "":
		return errors.New("you must specify --container or create a new container using --image in order to attach.")
	case copies && image == "" && len(d.images) == 0 && len(d.command) == 0:
		return errors.New("you must specify --image, --set-image or command arguments.")
	case copies && image == "" && container == "" && len(d.command) > 0:
		return errors.New("you must specify an existing container or a new image when specifying args.")
	case !copies && d.boolFlag("replace"):
		return errors.New("--replace may only be used with --copy-to.")
	case !copies && d.boolFlag("same-node"):
		return errors.New("--same-node may only be used with --copy-to.")
	case !copies && len(d.images) > 0:
		return errors.New("--set-image may only be used with --copy-to.")
	case !copies && image == "":
		return errors.New("you must specify --image when not using --copy-to.")
	case image != "" && !imageref.ReferenceRegexp.MatchString(image):
		return fmt.Errorf("invalid image name %q: %w", image, imageref.ErrReferenceInvalidFormat)
	case len(names) == 0:
		return errors.New("NAME or filename is required for debug")
	case !slices.Contains([]string{"", "Always", "IfNotPresent", "Never"}, pull):
		return fmt.Errorf("invalid image pull policy: %s", pull)
	case copies && d.stringFlag("target") != "":
		return errors.New("--target is incompatible with --copy-to. Use --share-processes instead.")
	case d.boolFlag("tty") && !d.boolFlag("stdin"):
		return errors.New("-i/--stdin is required for containers with -t/--tty=true")
	}
	for _, name := range slices.Sorted(maps.Keys(d.images)) {
		if !imageref.ReferenceRegexp.MatchString(d.images[name]) {
			return fmt.Errorf("invalid image name %q for container %q: %w", d.images[name], name, imageref.ErrReferenceInvalidFormat)
		}
	}
	return nil
}

// debug starts the debug container for one pod or node, and attaches to it if requested.
func (d *debugger) debug(name string) error {
	obj, err := d.objectNamed(name)
	if err != nil {
		return err
	}
	var pod *corev1.Pod
	var container string
	switch target := obj.(type) {
	case *corev1.Node:
		pod, container, err = d.createNodeDebugPod(target)
	case *corev1.Pod:
		pod = target
		if d.stringFlag("copy-to") != "" {
			pod, container, err = d.createPodCopy(target)
		} else {
			container, err = d.addEphemeralContainer(target)
		}
	default:
		return fmt.Errorf("%q not supported by debug", api.ResourceOf(obj).GVK)
	}
	if attach := d.boolFlag("attach") || d.boolFlag("stdin") && !d.flags.Changed("attach"); err != nil || !attach || container == "" {
		return err
	}
	if pod, err = d.waitForDebugContainer(pod, container); err != nil {
		return err
	}
	if run := d.runningContainer(pod, container); run != nil {
		d.reportUnmodeledProgram(run, d.opensInteractiveSession() && runsInteractiveShell(pod, container))
	}
	return d.attachToStartedContainer(pod, container, "true")
}

// reportUnmodeledProgram emits a notice if kubectl is about to wait for a program that ksim does not simulate.
func (d *debugger) reportUnmodeledProgram(run *containerd.Container, opensShell bool) {
	var name string
	switch {
	case len(d.command) > 0 && !run.CanSimulateCommand(run.Argv):
		name = path.Base(run.Argv[0])
	case len(run.Argv) == 0 && !opensShell && !run.RunsScript():
		name = "the program of " + run.Image
	default:
		return
	}
	d.Env.Machine.ReportUnmodeled(name+" in a debug container prints nothing and does not exit", "the real program does its work")
}

// waitForDebugContainer waits until a container has started and returns the updated pod. Unlike kubectl run, kubectl debug has no
// timeout: it fails only if the pod is deleted. The real one watches the pod, whereas ksim polls.
func (d *debugger) waitForDebugContainer(pod *corev1.Pod, container string) (*corev1.Pod, error) {
	warns := d.clientRelease().Kubectl.DebugWarnsWhileWaiting && !d.boolFlag("quiet")
	began, seenVersion := d.proc.Now(), ""
	explained := false
	for {
		switch now, err := d.refreshPod(pod); {
		case api.IsNotFound(err):
			return nil, err
		case err != nil: // the real kubectl would retry its watch
		case hasContainerStarted(now, container):
			return now, nil
		case warns && now.ResourceVersion != seenVersion:
			seenVersion = now.ResourceVersion
			d.warnOfWaitingContainer(now, container)
		}
		if d.proc.Now().Sub(began) < time.Minute {
			d.proc.Sleep(200 * time.Millisecond)
			continue
		}
		if !explained {
			explained = true
			d.PrintAdvice(program.Advice{Reason: "the container " + container + " has not started after a minute; " +
				"kubectl debug has no timeout, so it waits until you press Ctrl-C"})
		}
		d.proc.Sleep(2 * time.Second) // Poll slowly, so that a long wait stays cheap to simulate.
	}
}

func (d *debugger) warnOfWaitingContainer(pod *corev1.Pod, container string) {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses, pod.Status.EphemeralContainerStatuses) {
		if s.Name == container && s.State.Waiting != nil && s.State.Waiting.Message != "" {
			d.Failf(0, "Warning: container %s: %s", container, s.State.Waiting.Message)
		}
	}
}

// warnIfNonRoot warns if a debug container is given privileges, but inherits a user other than root from its pod.
func (d *debugger) warnIfNonRoot(pod *corev1.Pod, c *corev1.Container) {
	inherited, own := pod.Spec.SecurityContext, c.SecurityContext
	switch {
	case !d.clientRelease().Kubectl.DebugWarnsOfNonRoot, inherited == nil, own == nil:
	case ptr.Deref(inherited.RunAsUser, 0) == 0, own.RunAsUser != nil && *own.RunAsUser == 0:
	case ptr.Deref(own.Privileged, false), own.Capabilities != nil && len(own.Capabilities.Add) > 0:
		d.Failf(0, "Warning: Non-root user is configured for the entire target Pod, and some capabilities granted by debug profile "+
			`may not work. Please consider using "--custom" with a custom profile that specifies "securityContext.runAsUser: 0".`)
	}
}

// randomSuffix returns five random characters for a generated name.
func (d *debugger) randomSuffix() string {
	const alphabet = "bcdfghjklmnpqrstvwxz2456789" // the alphabet of apimachinery's pkg/util/rand
	random := d.proc.Kernel().Rand("kubectl")
	letters := make([]byte, 5)
	for i := range letters {
		letters[i] = alphabet[random.IntN(len(alphabet))]
	}
	return string(letters)
}

// debugContainerName returns the name of a new debug container: the value of --container, or a generated one.
func (d *debugger) debugContainerName() string {
	name := d.stringFlag("container")
	if name == "" {
		name = "debugger-" + d.randomSuffix()
		d.printUnlessQuiet("Defaulting debug container name to %s.", name)
	}
	return name
}

// configureContainer applies the flags and the profile to the debug container.
func (d *debugger) configureContainer(c *corev1.Container, onNode bool) {
	c.Image = cmp.Or(d.stringFlag("image"), c.Image)
	c.Stdin = d.boolFlag("stdin")
	c.TTY = d.boolFlag("tty")
	c.ImagePullPolicy = cmp.Or(corev1.PullPolicy(d.stringFlag("image-pull-policy")), c.ImagePullPolicy)
	if len(d.command) > 0 && d.boolFlag("arguments-only") {
		c.Args = d.command
	} else if len(d.command) > 0 {
		c.Command, c.Args = d.command, nil
	}
	if env, _ := d.flags.GetStringToString("env"); len(env) > 0 { // cannot fail: the command defines this flag
		c.Env = nil
		for _, name := range slices.Sorted(maps.Keys(env)) {
			c.Env = append(c.Env, corev1.EnvVar{Name: name, Value: env[name]})
		}
	}
	security := cmp.Or(c.SecurityContext, &corev1.SecurityContext{})
	allow := func(more ...corev1.Capability) {
		security.Capabilities = cmp.Or(security.Capabilities, &corev1.Capabilities{})
		security.Capabilities.Add, c.SecurityContext = append(security.Capabilities.Add, more...), security
	}
	switch {
	case d.profile == "general" && !onNode:
		allow("SYS_PTRACE")
	case d.profile == "netadmin":
		allow("NET_ADMIN", "NET_RAW")
	case d.profile == "sysadmin":
		security.Privileged, c.SecurityContext = new(true), security
	case d.profile == "baseline":
		c.SecurityContext = nil
	case d.profile == "restricted":
		c.SecurityContext = &corev1.SecurityContext{RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false),
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}}
	}
}

// addEphemeralContainer adds an ephemeral debug container to a pod and returns its name.
func (d *debugger) addEphemeralContainer(pod *corev1.Pod) (string, error) {
	c := corev1.Container{Name: d.debugContainerName()}
	d.configureContainer(&c, false)
	d.warnIfNonRoot(pod, &c)
	added := corev1.EphemeralContainer{EphemeralContainerCommon: corev1.EphemeralContainerCommon(c),
		TargetContainerName: d.stringFlag("target")}
	type object = map[string]any
	order := []object{}
	for _, other := range append(slices.Clone(pod.Spec.EphemeralContainers), added) {
		order = append(order, object{"name": other.Name})
	}
	// cannot fail: the value is plain data
	patch, _ := json.Marshal(object{"spec": object{"ephemeralContainers": []any{added},
		"$setElementOrder/ephemeralContainers": order}})
	_, err := d.sendRequest(&api.Request{Verb: api.Patch, Resource: api.Pods, Subresource: "ephemeralcontainers",
		Namespace: pod.Namespace, Name: pod.Name, Patch: patch, PatchType: types.StrategicMergePatchType})
	if served := d.serverRelease(); api.IsNotFound(err) && served != nil && !served.EphemeralContainers {
		err = errors.New(`ephemeral containers are disabled for this cluster (error from server: "the server could not ` +
			`find the requested resource").`)
	}
	return c.Name, err
}

// createPodCopy creates a copy of a pod. It returns the copy and the name of its debug container, or "" if it has none.
func (d *debugger) createPodCopy(original *corev1.Pod) (pod *corev1.Pod, name string, err error) {
	pod = &corev1.Pod{Name: d.stringFlag("copy-to"), Namespace: original.Namespace,
		Annotations: original.Annotations, Spec: *original.Spec.DeepCopy()}
	spec := &pod.Spec
	spec.EphemeralContainers = nil
	if !d.boolFlag("same-node") {
		spec.NodeName = ""
	}
	if d.flags.Changed("share-processes") {
		spec.ShareProcessNamespace = new(d.boolFlag("share-processes"))
	}
	for i := range spec.Containers {
		c := &spec.Containers[i]
		c.Image = cmp.Or(d.images[c.Name], d.images["*"], c.Image)
	}
	c := findContainerToDebug(spec, d.stringFlag("container"))
	switch {
	case c != nil:
	case d.stringFlag("image") != "":
		spec.Containers = append(spec.Containers, corev1.Container{Name: d.debugContainerName()})
		c = &spec.Containers[len(spec.Containers)-1]
	case len(d.images) == 0:
		return nil, "", errors.New("you must specify image when creating new container")
	case d.clientRelease().Kubectl.DebugKeepFlags: // with only --set-image, the profile does not apply
		pod.Labels = original.Labels
	}
	if c != nil {
		name = c.Name
		d.configureContainer(c, false)
		d.warnIfNonRoot(pod, c)
		d.stripPodCopy(pod, original)
	}
	if _, err = d.createObject(api.Pods, pod, dryRunNone); err == nil && d.boolFlag("replace") {
		_, err = d.sendRequest(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: pod.Namespace, Name: original.Name,
			GracePeriodSeconds: ptr.To[int64](0)})
	}
	return pod, name, err
}

// findContainerToDebug returns the container or init container with the given name, or nil if there is none.
func findContainerToDebug(spec *corev1.PodSpec, name string) *corev1.Container {
	for _, list := range [][]corev1.Container{spec.Containers, spec.InitContainers} {
		if at := slices.IndexFunc(list, func(c corev1.Container) bool { return c.Name == name }); at >= 0 {
			return &list[at]
		}
	}
	return nil
}

// stripPodCopy removes the labels, annotations, probes and init containers that the profile and the --keep-* flags do not
// keep.
func (d *debugger) stripPodCopy(pod, original *corev1.Pod) {
	if d.profile == "legacy" {
		return
	}
	pod.Spec.ShareProcessNamespace = cmp.Or(pod.Spec.ShareProcessNamespace, new(true))
	hasKeepFlags := d.clientRelease().Kubectl.DebugKeepFlags
	if !hasKeepFlags && (d.profile == "netadmin" || d.profile == "sysadmin") { // before v1.31, these profiles keep the probes
		return
	}
	if d.boolFlag("keep-labels") {
		pod.Labels = original.Labels
	}
	if hasKeepFlags && !d.boolFlag("keep-annotations") {
		pod.Annotations = nil
	}
	if hasKeepFlags && !d.boolFlag("keep-init-containers") {
		pod.Spec.InitContainers = nil
	}
	for i := range pod.Spec.Containers {
		c := &pod.Spec.Containers[i]
		// any order: each probe is cleared independently
		for flag, probe := range map[string]**corev1.Probe{"keep-liveness": &c.LivenessProbe,
			"keep-readiness": &c.ReadinessProbe, "keep-startup": &c.StartupProbe} {
			if !d.boolFlag(flag) {
				*probe = nil
			}
		}
	}
}

// createNodeDebugPod creates a pod on a node, with the node's files mounted at /host. It returns the pod and its
// container's name.
func (d *debugger) createNodeDebugPod(node *corev1.Node) (*corev1.Pod, string, error) {
	c := corev1.Container{Name: cmp.Or(d.stringFlag("container"), "debugger")}
	d.configureContainer(&c, true)
	pod := &corev1.Pod{Name: "node-debugger-" + node.Name + "-" + d.randomSuffix(),
		Namespace: d.namespace}
	if d.clientRelease().Kubectl.DebugLabelsNodePod {
		pod.Labels = map[string]string{"app.kubernetes.io/managed-by": "kubectl-debug"}
	}
	d.printUnlessQuiet("Creating debugging pod %s with container %s on node %s.", pod.Name, c.Name, node.Name)
	shares := d.profile != "baseline" && d.profile != "restricted"
	pod.Spec = corev1.PodSpec{NodeName: node.Name, RestartPolicy: corev1.RestartPolicyNever, HostNetwork: shares,
		HostPID: shares, HostIPC: shares, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}
	if shares && d.profile != "netadmin" {
		pod.Spec.Volumes = []corev1.Volume{{Name: "host-root",
			HostPath: &corev1.HostPathVolumeSource{Path: "/"}}}
		c.VolumeMounts = []corev1.VolumeMount{{Name: "host-root", MountPath: "/host"}}
	}
	pod.Spec.Containers = []corev1.Container{c}
	_, err := d.createObject(api.Pods, pod, dryRunNone)
	return pod, c.Name, err
}
