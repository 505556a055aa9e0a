package containerd

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/api"
	"ksim/sim/node/containerd/images"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/coreutils"
	"ksim/sim/userland/shellutils"
)

// UnplayedFor is how long a program runs that ksim does not have, in an init container or a container of a Job. chosen.
const UnplayedFor = 2 * time.Second

// Unplayed says which programs of a pod's containers ksim does not have although somebody waits for their end, a
// sentence for each; job: the pod is of a Job. Containers with an annotation that says what they do are left out.
func Unplayed(annotations map[string]string, spec *corev1.PodSpec, job bool) (notes []string) {
	look := func(list string, containers []corev1.Container, ends func(*corev1.Container) bool) {
		for i := range containers {
			c := &containers[i]
			if _, described := annotations[AnnotationPrefix+c.Name]; described || !ends(c) {
				continue
			}
			if what := Foreign(commandOf(c)); what != "" {
				notes = append(notes, fmt.Sprintf("ksim does not run %s of the %s %s: it is assumed to end with status 0 after %s",
					what, list, c.Name, UnplayedFor))
			}
		}
	}
	look("init container", spec.InitContainers, func(c *corev1.Container) bool { return !sidecar(c) })
	look("container", spec.Containers, func(c *corev1.Container) bool { return job || runsOnce(spec, c) })
	return notes
}

// Template returns the pod that an object is or makes, nil if there is none.
func Template(obj any) *corev1.PodTemplateSpec {
	switch o := obj.(type) {
	case *corev1.Pod:
		return &corev1.PodTemplateSpec{ObjectMeta: o.ObjectMeta, Spec: o.Spec}
	case *appsv1.Deployment:
		return &o.Spec.Template
	case *appsv1.ReplicaSet:
		return &o.Spec.Template
	case *appsv1.StatefulSet:
		return &o.Spec.Template
	case *appsv1.DaemonSet:
		return &o.Spec.Template
	case *batchv1.Job:
		return &o.Spec.Template
	case *batchv1.CronJob:
		return &o.Spec.JobTemplate.Spec.Template
	}
	return nil
}

// Guessed returns the images of a pod's servers for which ksim assumes the answers: the pod names ports for them, and
// neither the table nor an annotation says what they serve.
func Guessed(annotations map[string]string, spec *corev1.PodSpec) (list []string) {
	for i := range spec.Containers {
		c := &spec.Containers[i]
		asked := len(c.Ports) > 0
		for _, probe := range [...]*corev1.Probe{c.LivenessProbe, c.ReadinessProbe, c.StartupProbe} {
			asked = asked || probe != nil && probe.Exec == nil
		}
		if !asked || images.Find(c.Image, nil).Entry != nil || Foreign(commandOf(c)) == "" {
			continue
		}
		if b, _ := BehaviourOf(annotations, c.Name); b.Serves == nil { // the kubelet reports a wrong annotation
			list = append(list, c.Image)
		}
	}
	return list
}

// GuessWarning is the warning about an image for which ksim assumes the answers.
func GuessWarning(image string) string {
	return "ksim does not know what " + image + " serves: it answers every path of the ports that its pod names; to " +
		"change that, annotate the pod with " + AnnotationPrefix + `CONTAINER: "ports=8080 paths=/healthz"`
}

// commandOf returns the command of a container, without the references to variables that the kubelet replaces.
func commandOf(c *corev1.Container) []string {
	argv := slices.Concat(c.Command, c.Args)
	for i := range argv {
		for _, v := range c.Env {
			argv[i] = strings.ReplaceAll(argv[i], "$("+v.Name+")", "${"+v.Name+"}")
		}
	}
	return argv
}

// Foreign names the programs of a command that ksim does not have; "": it has all.
func Foreign(argv []string) string {
	if len(argv) == 0 || strings.HasPrefix(argv[0], "-") {
		return "the program"
	}
	script, found := inlineScript(argv)
	if !found {
		return foreignTo(path.Base(argv[0]))
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return "" // the shell says what is wrong
	}
	var names []string
	functions := map[string]bool{}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.FuncDecl:
			functions[n.Name.Value] = true
		case *syntax.CallExpr:
			if len(n.Args) > 0 && n.Args[0].Lit() != "" {
				if name := foreignTo(path.Base(n.Args[0].Lit())); name != "" && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
		return true
	})
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return functions[name] }), ", ")
}

// Network returns the names of the programs that containers may have of those of administrators.
func Network() []string {
	return []string{"curl", "wget", "nslookup", "dig", "nc", "ping", "tar", "uname", "kubectl", "etcdctl", "etcdutl"}
}

// foreignTo returns a name, or "" if the userland has a program of that name.
func foreignTo(name string) string {
	for _, p := range slices.Concat(shellutils.Runners(), shellutils.Builtins(), bash.Builtins(), coreutils.Programs()) {
		if p.Name == name {
			return ""
		}
	}
	if slices.Contains(Network(), name) || slices.Contains(own, name) {
		return ""
	}
	return name
}

// sidecar reports whether an init container runs on beside the others.
func sidecar(c *corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// runsOnce reports whether a container runs a script that is not to be started again.
func runsOnce(spec *corev1.PodSpec, c *corev1.Container) bool {
	_, isScript := inlineScript(slices.Concat(c.Command, c.Args))
	return spec.RestartPolicy == corev1.RestartPolicyNever && isScript
}

// Awaited reports whether a container of a pod is there to end: init containers but for sidecars, those of a Job, and
// scripts that run once.
func Awaited(pod *corev1.Pod, name string) bool {
	for i := range pod.Spec.InitContainers {
		if c := &pod.Spec.InitContainers[i]; c.Name == name {
			return !sidecar(c)
		}
	}
	for i := range pod.Spec.Containers {
		if c := &pod.Spec.Containers[i]; c.Name == name && runsOnce(&pod.Spec, c) {
			return true
		}
	}
	return slices.ContainsFunc(pod.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Job" })
}

// Warnings says which containers of a new object do less than in life.
func (r *Registry) Warnings(obj api.Object) []string {
	t := Template(obj)
	if t == nil {
		return nil
	}
	res := api.ResourceOf(obj)
	list := Unplayed(t.Annotations, &t.Spec, res == api.Jobs || res == api.CronJobs)
	for _, image := range Guessed(t.Annotations, &t.Spec) {
		if r.FirstWarning(image) {
			list = append(list, GuessWarning(image))
		}
	}
	return list
}
