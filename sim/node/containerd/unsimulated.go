package containerd

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd/images"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/coreutils"
	"ksim/sim/userland/shellutils"
)

// UnsimulatedRunDuration is how long an unsimulated program runs in an init container or Job container. The value is a
// heuristic.
const UnsimulatedRunDuration = 2 * time.Second

// UnsimulatedProgramWarnings returns one warning for each container that must run to completion but uses programs that ksim
// does not simulate. job is true if the pod belongs to a Job. Containers with a behavior annotation are skipped.
func UnsimulatedProgramWarnings(annotations map[string]string, spec *corev1.PodSpec, job bool) (notes []string) {
	check := func(list string, containers []corev1.Container, ends func(*corev1.Container) bool) {
		for i := range containers {
			c := &containers[i]
			if _, described := annotations[AnnotationPrefix+c.Name]; described || !ends(c) {
				continue
			}
			if what := UnsimulatedPrograms(commandOf(c)); what != "" {
				note := fmt.Sprintf("ksim does not run %s of the %s %s: it is assumed to end with status 0 after %s",
					what, list, c.Name, UnsimulatedRunDuration)
				if _, isScript := inlineScript(commandOf(c)); isScript && images.Find(c.Image, nil).Profile != nil {
					note += ", if the container has it" // ksim knows the image, so a missing program fails
				}
				notes = append(notes, note)
			}
		}
	}
	check("init container", spec.InitContainers, func(c *corev1.Container) bool { return !api.IsSidecar(c) })
	check("container", spec.Containers, func(c *corev1.Container) bool { return job || isOneShotScript(spec, c) })
	return notes
}

// UnmodeledServerImages returns the images in a pod whose responses ksim has to assume: the pod declares or probes ports
// for them, but neither the image table nor an annotation says what they serve.
func UnmodeledServerImages(annotations map[string]string, spec *corev1.PodSpec) (list []string) {
	for i := range spec.Containers {
		c := &spec.Containers[i]
		asked := len(c.Ports) > 0
		for _, probe := range [...]*corev1.Probe{c.LivenessProbe, c.ReadinessProbe, c.StartupProbe} {
			asked = asked || probe != nil && probe.Exec == nil
		}
		if !asked || images.Find(c.Image, nil).Profile != nil || UnsimulatedPrograms(commandOf(c)) == "" {
			continue
		}
		// The error is ignored because the kubelet reports invalid annotations.
		if b, _ := BehaviorOf(annotations, c.Name); b.ExtraImageFeatures == nil {
			list = append(list, c.Image)
		}
	}
	return list
}

// UnmodeledServerWarning returns the warning for an image whose responses ksim has to assume.
func UnmodeledServerWarning(image string) string {
	return "ksim does not know what " + image + " serves: it answers every path of the ports that its pod names; to " +
		"change that, annotate the pod with " + AnnotationPrefix + `CONTAINER: "ports=8080 paths=/healthz"`
}

// commandOf returns a container's command and arguments, with $(NAME) references rewritten to ${NAME} so that the shell
// parser accepts them.
func commandOf(c *corev1.Container) []string {
	argv := slices.Concat(c.Command, c.Args)
	for i := range argv {
		for _, v := range c.Env {
			argv[i] = strings.ReplaceAll(argv[i], "$("+v.Name+")", "${"+v.Name+"}")
		}
	}
	return argv
}

// UnsimulatedPrograms returns a comma-separated list of the programs in a command that ksim does not simulate, or "" if
// it simulates all of them.
func UnsimulatedPrograms(argv []string) string {
	if len(argv) == 0 || strings.HasPrefix(argv[0], "-") {
		return "the program"
	}
	script, found := inlineScript(argv)
	if !found {
		return nameIfUnsimulated(path.Base(argv[0]))
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return "" // the shell reports the syntax error at run time
	}
	var names []string
	functions := map[string]bool{}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.FuncDecl:
			functions[n.Name.Value] = true
		case *syntax.CallExpr:
			if len(n.Args) > 0 && n.Args[0].Lit() != "" && !isSimulatedInScripts(n.Args[0].Lit()) {
				if name := nameIfUnsimulated(path.Base(n.Args[0].Lit())); name != "" && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
		return true
	})
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return functions[name] }), ", ")
}

// isSimulatedInScripts reports whether a command is a shell builtin or stress, which ksim runs as part of a script.
func isSimulatedInScripts(name string) bool {
	return bash.IsBuiltin(name) || path.Base(name) == "stress" || path.Base(name) == "stress-ng"
}

// NetworkToolNames returns the names of the shell commands that can also run in containers.
func NetworkToolNames() []string {
	return []string{"curl", "wget", "nslookup", "dig", "nc", "ping", "tar", "uname", "kubectl", "etcdctl", "etcdutl",
		"getent", "gzip", "gunzip", "zcat"}
}

// nameIfUnsimulated returns name, or "" if ksim simulates a program with that name.
func nameIfUnsimulated(name string) string {
	for _, p := range slices.Concat(shellutils.WrapperPrograms(), shellutils.Builtins(), bash.Builtins(), coreutils.Programs()) {
		if p.Name == name {
			return ""
		}
	}
	if slices.Contains(NetworkToolNames(), name) || slices.Contains(containerOnlyPrograms, name) {
		return ""
	}
	return name
}

// isOneShotScript reports whether a container runs an inline script in a pod that never restarts containers.
func isOneShotScript(spec *corev1.PodSpec, c *corev1.Container) bool {
	_, isScript := inlineScript(slices.Concat(c.Command, c.Args))
	return spec.RestartPolicy == corev1.RestartPolicyNever && isScript
}

// RunsToCompletion reports whether a pod's container is expected to exit. That is true for init containers other than
// sidecars, Job containers, and scripts that run once.
func RunsToCompletion(pod *corev1.Pod, name string) bool {
	for i := range pod.Spec.Containers {
		if c := &pod.Spec.Containers[i]; c.Name == name && isOneShotScript(&pod.Spec, c) {
			return true
		}
	}
	return isInitOrJobContainer(pod, name)
}

// isInitOrJobContainer reports whether a container is an init container or belongs to a Job, and is no sidecar.
func isInitOrJobContainer(pod *corev1.Pod, name string) bool {
	for i := range pod.Spec.InitContainers {
		if c := &pod.Spec.InitContainers[i]; c.Name == name {
			return !api.IsSidecar(c)
		}
	}
	return slices.ContainsFunc(pod.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Job" })
}

// ReportUnsimulatedPrograms gives a notice for each container that a write has added to an object or changed, if ksim does not run its
// program. m is the machine of the client, and written is the response to its request. Each notice has the text of a warning of
// SimulationWarningsFor.
func ReportUnsimulatedPrograms(m *hardware.Machine, written *api.Response) {
	for _, warning := range newUnsimulatedPrograms(written) {
		m.ReportUnmodeled(warning, "")
	}
}

// newUnsimulatedPrograms returns the UnsimulatedProgramWarnings of a written object, except for those that applied to the same
// container, with the same image and command, before the write.
func newUnsimulatedPrograms(written *api.Response) []string {
	template := api.PodTemplateOf(written.Object)
	if template == nil {
		return nil
	}
	res := api.ResourceOf(written.Object)
	isJob := res == api.Jobs || res == api.CronJobs
	warnings := UnsimulatedProgramWarnings(template.Annotations, &template.Spec, isJob)
	if written.Previous == nil || len(warnings) == 0 {
		return warnings
	}
	previous := api.PodTemplateOf(written.Previous)
	unchanged := previous.Spec
	unchanged.InitContainers = unchangedContainers(previous.Spec.InitContainers, template.Spec.InitContainers)
	unchanged.Containers = unchangedContainers(previous.Spec.Containers, template.Spec.Containers)
	known := UnsimulatedProgramWarnings(previous.Annotations, &unchanged, isJob)
	return slices.DeleteFunc(warnings, func(warning string) bool { return slices.Contains(known, warning) })
}

// unchangedContainers returns the containers of before that after has with the same name, image and command.
func unchangedContainers(before, after []corev1.Container) []corev1.Container {
	return slices.DeleteFunc(slices.Clone(before), func(old corev1.Container) bool {
		return !slices.ContainsFunc(after, func(c corev1.Container) bool {
			return c.Name == old.Name && c.Image == old.Image && slices.Equal(commandOf(&c), commandOf(&old))
		})
	})
}

// SimulationWarningsFor returns warnings about the containers that a write has added to an object or changed, if ksim simulates them
// only partially. written is the response to a create, update or patch request.
func (r *ImageRegistry) SimulationWarningsFor(written *api.Response) []string {
	template := api.PodTemplateOf(written.Object)
	if template == nil {
		return nil
	}
	warnings := newUnsimulatedPrograms(written)
	spec := template.Spec
	if written.Previous != nil {
		// A container that changes from one unknown image to the next does not get the warning again.
		previous := api.PodTemplateOf(written.Previous)
		unknown := UnmodeledServerImages(previous.Annotations, &previous.Spec)
		spec.Containers = slices.DeleteFunc(slices.Clone(spec.Containers), func(c corev1.Container) bool {
			return slices.ContainsFunc(previous.Spec.Containers, func(old corev1.Container) bool {
				return old.Name == c.Name && slices.Contains(unknown, old.Image)
			})
		})
	}
	for _, image := range UnmodeledServerImages(template.Annotations, &spec) {
		if r.MarkImageWarned(image) {
			warnings = append(warnings, UnmodeledServerWarning(image))
		}
	}
	return warnings
}
