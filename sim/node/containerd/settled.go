package containerd

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/node/containerd/images"
)

// An annotation describes a program that ksim does not run. In life, whoever types into a cluster cannot change how
// long such a program takes to start, or which images a registry lacks, by writing an annotation; once that is Settled,
// they cannot do so here.

// programs are the annotations with which the images of a simulation have run.
type programs struct {
	settled bool
	texts   map[string][]string // by the name of the image; "": without an annotation
}

type programsKey struct{}

func programsOf(k *sim.Kernel) *programs {
	return k.Memo(programsKey{}, func() any { return &programs{texts: map[string][]string{}} }).(*programs)
}

// Settle has images go on as they did until now, whatever annotations later pods have.
func Settle(k *sim.Kernel) { programsOf(k).settled = true }

// Behaviour returns what a container of a pod does. Its error says what is wrong with the annotation.
func (r *Runtime) Behaviour(pod *corev1.Pod, c *corev1.Container) (Behaviour, error) {
	text := pod.Annotations[AnnotationPrefix+c.Name]
	if pod.Namespace == metav1.NamespaceSystem { // kubeadm's own
		return BehaviourOf(pod.Annotations, c.Name)
	}
	known, name := programsOf(r.kernel), path.Base(images.Find(c.Image, nil).Repository)
	switch texts := known.texts[name]; {
	case slices.Contains(texts, text):
	case !known.settled:
		known.texts[name] = append(texts, text)
	case len(texts) > 0:
		return BehaviourOf(map[string]string{AnnotationPrefix + c.Name: texts[0]}, c.Name)
	}
	return BehaviourOf(pod.Annotations, c.Name)
}
