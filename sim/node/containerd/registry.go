package containerd

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/node/containerd/images"
)

// ImageRegistry records what a cluster knows about its images. All runtimes in the cluster share it. The zero value is
// empty and ready to use.
type ImageRegistry struct {
	// behaviorsByImage maps an image name to the behavior annotations that the image has run with.
	behaviorsByImage   map[string][]annotationUse
	seenCommands       map[string]bool // the pairs of image name and command that containers have run, each joined into one string
	behaviorsFrozen    bool
	warnedRepositories map[string]bool     // the image repositories that the user has already been warned about
	datasets           map[string]*dataset // the data of applications, by name
	tagsByDigest       map[string]string   // the tag of each image whose digest has been reported
}

// annotationUse is a behavior annotation that a pod has run with. The text "" stands for a pod without an annotation.
type annotationUse struct{ namespace, text string }

// FreezeImageBehaviors makes images keep the behavior that they have had so far, regardless of the annotations on later pods.
//
// An annotation describes a program that ksim does not run. In a real cluster, editing an annotation cannot change how
// long a program takes to start or which images a registry lacks, so drills freeze the registry.
func (r *ImageRegistry) FreezeImageBehaviors() { r.behaviorsFrozen = true }

// MarkImageWarned records a warning about an image, and reports whether it is the first one for that image.
func (r *ImageRegistry) MarkImageWarned(image string) bool {
	name := images.Find(image, nil).Repository
	if r.warnedRepositories[name] {
		return false
	}
	if r.warnedRepositories == nil {
		r.warnedRepositories = map[string]bool{}
	}
	r.warnedRepositories[name] = true
	return true
}

// ContainerBehavior returns the behavior of one of a pod's containers, or an error if its annotation is invalid.
func (r *Runtime) ContainerBehavior(pod *corev1.Pod, c *corev1.Container) (ContainerBehavior, error) {
	behavior, err := r.annotatedBehavior(pod, c)
	behavior.commandChangedByUser = r.options.Registry.isNewCommand(c)
	if r.AssumesPodWorks(pod) {
		assumeWorking(&behavior, pod, c)
	}
	return behavior, err
}

// isNewCommand reports whether a container has a command that its image did not run with before FreezeImageBehaviors. Until then, it
// records the command.
func (r *ImageRegistry) isNewCommand(c *corev1.Container) bool {
	if len(c.Command) == 0 {
		return false
	}
	name := imageName(c.Image)
	command := name + " " + strings.Join(slices.Concat(c.Command, c.Args), " ")
	if r.behaviorsFrozen {
		return len(r.behaviorsByImage[name]) > 0 && !r.seenCommands[command]
	}
	if r.seenCommands == nil {
		r.seenCommands = map[string]bool{}
	}
	r.seenCommands[command] = true
	return false
}

// annotatedBehavior returns the behavior in a container's annotation or, after FreezeImageBehaviors, that of its image.
func (r *Runtime) annotatedBehavior(pod *corev1.Pod, c *corev1.Container) (ContainerBehavior, error) {
	text := pod.Annotations[AnnotationPrefix+c.Name]
	if pod.Namespace == metav1.NamespaceSystem { // pods in kube-system are exempt from FreezeImageBehaviors
		return BehaviorOf(pod.Annotations, c.Name)
	}
	registry := r.options.Registry
	name := path.Base(images.Find(c.Image, nil).Repository)
	seen := registry.behaviorsByImage[name]
	own := annotationUse{namespace: pod.Namespace, text: text}
	switch {
	case slices.Contains(seen, own):
	case !registry.behaviorsFrozen:
		if registry.behaviorsByImage == nil {
			registry.behaviorsByImage = map[string][]annotationUse{}
		}
		registry.behaviorsByImage[name] = append(seen, own)
	case len(seen) > 0:
		return frozenBehavior(seen, own)
	}
	return BehaviorOf(pod.Annotations, c.Name)
}

// frozenBehavior returns the behavior of a container whose image has run before, but not with this annotation in this
// namespace. It prefers an annotation seen in the same namespace, then the pod's own if another namespace has used it. Otherwise
// the container belongs to a different application: it gets the first annotation seen, without needs= and data=.
func frozenBehavior(seen []annotationUse, own annotationUse) (ContainerBehavior, error) {
	if i := slices.IndexFunc(seen, func(use annotationUse) bool { return use.namespace == own.namespace }); i >= 0 {
		return ParseBehavior(seen[i].text)
	}
	if slices.ContainsFunc(seen, func(use annotationUse) bool { return use.text == own.text }) {
		return ParseBehavior(own.text)
	}
	behavior, err := ParseBehavior(seen[0].text)
	behavior.Needs = nil
	behavior.DataFile = ""
	return behavior, err
}
