package containerd

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/node/containerd/images"
)

// Registry records what a cluster knows about its images. All runtimes of the cluster share it. The zero Registry is
// empty and ready to use.
type Registry struct {
	// annotations are the behaviour annotations with which each image has run, by image name. "" stands for a pod
	// without one.
	annotations map[string][]string
	frozen      bool
	warned      map[string]bool // repositories that the user has been warned about
}

// Freeze makes images keep the behaviour that they have had so far, whatever annotations later pods have.
//
// An annotation describes a program that ksim does not run. In a real cluster, writing an annotation cannot change how
// long a program takes to start, or which images a registry lacks. Drills freeze the registry for that reason.
func (r *Registry) Freeze() { r.frozen = true }

// FirstWarning reports whether the user has not been warned about an image yet, and records the warning.
func (r *Registry) FirstWarning(image string) bool {
	name := images.Find(image, nil).Repository
	if r.warned[name] {
		return false
	}
	if r.warned == nil {
		r.warned = map[string]bool{}
	}
	r.warned[name] = true
	return true
}

// Behaviour returns what a container of a pod does. Its error says what is wrong with the annotation.
func (r *Runtime) Behaviour(pod *corev1.Pod, c *corev1.Container) (Behaviour, error) {
	text := pod.Annotations[AnnotationPrefix+c.Name]
	if pod.Namespace == metav1.NamespaceSystem { // kubeadm's own
		return BehaviourOf(pod.Annotations, c.Name)
	}
	registry := r.options.Registry
	name := path.Base(images.Find(c.Image, nil).Repository)
	switch texts := registry.annotations[name]; {
	case slices.Contains(texts, text):
	case !registry.frozen:
		if registry.annotations == nil {
			registry.annotations = map[string][]string{}
		}
		registry.annotations[name] = append(texts, text)
	case len(texts) > 0:
		return BehaviourOf(map[string]string{AnnotationPrefix + c.Name: texts[0]}, c.Name)
	}
	return BehaviourOf(pod.Annotations, c.Name)
}
