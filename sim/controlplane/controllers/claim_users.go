package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// podNamesByClaim lists the pods that use each PersistentVolumeClaim. A pod is listed once for each of its volumes that names the claim.
type podNamesByClaim map[api.Key][]string

// update adds a pod (sign +1) or removes it (sign -1).
func (index podNamesByClaim) update(pod *corev1.Pod, sign int) {
	for i := range pod.Spec.Volumes {
		name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i])
		if name == "" {
			continue
		}
		key := api.Key{Namespace: pod.Namespace, Name: name}
		names := index[key]
		if sign > 0 {
			names = append(names, pod.Name)
		} else if at := slices.Index(names, pod.Name); at >= 0 {
			names = slices.Delete(names, at, at+1)
		}
		index[key] = names
		if len(names) == 0 {
			delete(index, key)
		}
	}
}
