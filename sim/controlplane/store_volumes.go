package controlplane

import corev1 "k8s.io/api/core/v1"

// VolumeIndex looks up the PersistentVolumes of a Store that a claim could be bound to.
type VolumeIndex struct {
	byClaim *Index[*corev1.PersistentVolume] // by NAMESPACE/NAME of spec.claimRef; volumes without one are under unclaimedIndexValue
}

// unclaimedIndexValue is the index value of the volumes without a spec.claimRef.
const unclaimedIndexValue = "unclaimed"

// AddVolumeIndex adds a VolumeIndex to a store.
func AddVolumeIndex(volumes *Store[*corev1.PersistentVolume]) VolumeIndex {
	return VolumeIndex{volumes.AddIndex(func(v *corev1.PersistentVolume) string {
		if ref := v.Spec.ClaimRef; ref != nil {
			return ref.Namespace + "/" + ref.Name
		}
		return unclaimedIndexValue
	})}
}

// Candidates returns, in a new slice, the volumes whose claimRef names the claim or is unset.
func (index VolumeIndex) Candidates(claim *corev1.PersistentVolumeClaim) []*corev1.PersistentVolume {
	return append(index.byClaim.Get(claim.Namespace+"/"+claim.Name), index.byClaim.Get(unclaimedIndexValue)...)
}
