package containerd

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/node/containerd/images"
)

// ImageRegistry records what a cluster knows about its images. All runtimes in the cluster share it. The zero Registry is
// empty and ready to use.
type ImageRegistry struct {
	// behaviorsByImage maps an image name to the behavior annotations that the image has run with. "" stands for a pod without
	// an annotation.
	behaviorsByImage   map[string][]string
	behaviorsFrozen    bool
	warnedRepositories map[string]bool // the image repositories that the user has already been warned about
}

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
	text := pod.Annotations[AnnotationPrefix+c.Name]
	if pod.Namespace == metav1.NamespaceSystem { // pods in kube-system are exempt from FreezeImageBehaviors
		return BehaviorOf(pod.Annotations, c.Name)
	}
	registry := r.options.Registry
	name := path.Base(images.Find(c.Image, nil).Repository)
	switch texts := registry.behaviorsByImage[name]; {
	case slices.Contains(texts, text):
	case !registry.behaviorsFrozen:
		if registry.behaviorsByImage == nil {
			registry.behaviorsByImage = map[string][]string{}
		}
		registry.behaviorsByImage[name] = append(texts, text)
	case len(texts) > 0:
		return BehaviorOf(map[string]string{AnnotationPrefix + c.Name: texts[0]}, c.Name)
	}
	return BehaviorOf(pod.Annotations, c.Name)
}
