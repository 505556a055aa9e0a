package fields

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// dropParentsOfGatedFields handles the disabled fields for which an API server also drops the enclosing value, such as a whole image volume
// (pkg/api/pod/util.go, pkg/api/persistentvolumeclaim/util.go, v1.34).
func dropParentsOfGatedFields(structPointer any, minor int) {
	switch s := structPointer.(type) {
	case *corev1.PodSpec:
		if isGatedOff[corev1.VolumeSource]("image", minor) {
			dropImageVolumes(s)
		}
	case *corev1.Container:
		l := s.Lifecycle
		if l != nil && l.StopSignal != nil && l.PostStart == nil && l.PreStop == nil && isGatedOff[corev1.Lifecycle]("stopSignal", minor) {
			s.Lifecycle = nil
		}
	case *corev1.PersistentVolumeClaimSpec:
		if ref := s.DataSourceRef; ref != nil && ptr.Deref(ref.Namespace, "") != "" && isGatedOff[corev1.TypedObjectReference]("namespace", minor) {
			s.DataSourceRef = nil
		}
	}
}

func dropImageVolumes(s *corev1.PodSpec) {
	for _, volume := range s.Volumes {
		if volume.Image == nil {
			continue
		}
		isMountOfVolume := func(m corev1.VolumeMount) bool { return m.Name == volume.Name }
		for _, containers := range [][]corev1.Container{s.Containers, s.InitContainers} {
			for i := range containers {
				containers[i].VolumeMounts = slices.DeleteFunc(containers[i].VolumeMounts, isMountOfVolume)
			}
		}
	}
	s.Volumes = slices.DeleteFunc(s.Volumes, func(v corev1.Volume) bool { return v.Image != nil })
}
