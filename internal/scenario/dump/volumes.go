package dump

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// placeVolumes decides which nodes can use each PersistentVolume that the files lack, and the volumes that the simulated
// cluster will provision later.
func (d *Dump) placeVolumes(notes *caveatSet) {
	for _, class := range objectsOfType[*storagev1.StorageClass](d.objectStore) {
		if class.Provisioner != provisioner.SyntheticDiskDriver && provisioner.ReachOf(class, nil) != provisioner.ReachUnknown {
			continue
		}
		if reach := d.inferVolumeReach(class.Name); reach != provisioner.ReachUnknown && class.Annotations[provisioner.ReachAnnotation] == "" {
			metav1.SetMetaDataAnnotation(&class.ObjectMeta, provisioner.ReachAnnotation, string(reach))
		}
	}
	users := d.nodesByClaim()
	for _, claim := range objectsOfType[*corev1.PersistentVolumeClaim](d.objectStore) {
		volume, ok := d.objectStore.find(api.PersistentVolumes, "", claim.Spec.VolumeName).(*corev1.PersistentVolume)
		if ok && volume.Annotations[synthesizedAnnotation] != "" {
			d.placeMissingVolume(volume, claim, users[api.KeyOf(claim)], notes)
		}
	}
}

// inferVolumeReach infers which nodes can use the volumes of a StorageClass, from the class's existing PersistentVolumes or PVCs.
func (d *Dump) inferVolumeReach(class string) provisioner.VolumeReach {
	for _, volume := range objectsOfType[*corev1.PersistentVolume](d.objectStore) {
		if api.StorageClassOfVolume(volume) == class && volume.Annotations[synthesizedAnnotation] == "" {
			return reachOfVolume(volume)
		}
	}
	for _, claim := range objectsOfType[*corev1.PersistentVolumeClaim](d.objectStore) {
		if name := provisionerOfClaim(claim); api.StorageClassOfClaim(claim) == class && name != "" {
			return provisioner.ReachOf(&storagev1.StorageClass{Provisioner: name}, nil)
		}
	}
	return provisioner.ReachUnknown
}

// provisionerOfClaim returns the provisioner that a claim's annotations name, or "".
func provisionerOfClaim(claim *corev1.PersistentVolumeClaim) string {
	return cmp.Or(claim.Annotations["volume.kubernetes.io/storage-provisioner"],
		claim.Annotations["volume.beta.kubernetes.io/storage-provisioner"])
}

// reachOfVolume returns whether a volume's node affinity, or else its zone label, limits it to one node, to one or two zones, or
// not at all.
func reachOfVolume(volume *corev1.PersistentVolume) provisioner.VolumeReach {
	if volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return reachOfZones(len(ZonesOfVolume(volume)))
	}
	zones := 0
	for _, term := range volume.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, e := range term.MatchExpressions {
			if isNodeNameLabel(e.Key) {
				return provisioner.ReachOneNode
			}
		}
		if i := slices.IndexFunc(term.MatchExpressions, func(e corev1.NodeSelectorRequirement) bool { return isZoneLabel(e.Key) }); i >= 0 {
			zones += len(term.MatchExpressions[i].Values)
		}
	}
	return reachOfZones(zones)
}

// ZonesOfVolume returns the zones that a volume's labels name, or nil if it has no zone label.
func ZonesOfVolume(volume *corev1.PersistentVolume) []string {
	zones := cmp.Or(volume.Labels[corev1.LabelTopologyZone], volume.Labels[corev1.LabelFailureDomainBetaZone])
	if zones == "" {
		return nil
	}
	return strings.Split(zones, api.ZoneSeparator)
}

// reachOfZones returns the reach of a volume that is tied to the given number of zones.
func reachOfZones(zones int) provisioner.VolumeReach {
	switch zones {
	case 1:
		return provisioner.ReachOneZone
	case 2:
		return provisioner.ReachTwoZones
	}
	return provisioner.ReachAnywhere
}

// nodesByClaim returns, for each claim, the nodes of the running pods that mount it.
func (d *Dump) nodesByClaim() map[api.Key][]*corev1.Node {
	nodes := map[api.Key][]*corev1.Node{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		node, ok := d.objectStore.find(api.Nodes, "", pod.Spec.NodeName).(*corev1.Node)
		if !ok || isTerminated(pod) {
			continue
		}
		for i := range pod.Spec.Volumes {
			name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i])
			if key := (api.Key{Namespace: pod.Namespace, Name: name}); name != "" && !slices.Contains(nodes[key], node) {
				nodes[key] = append(nodes[key], node)
			}
		}
	}
	return nodes
}

// placeMissingVolume sets the node affinity of a PersistentVolume that ksim synthesized because the dump lacks it. Depending on its
// StorageClass, the volume is tied to the zone or the node of the pod that uses it.
func (d *Dump) placeMissingVolume(volume *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim, users []*corev1.Node,
	notes *caveatSet) {
	class, ok := d.objectStore.find(api.StorageClasses, "", api.StorageClassOfClaim(claim)).(*storagev1.StorageClass)
	if !ok {
		class = &storagev1.StorageClass{Provisioner: provisioner.SyntheticDiskDriver}
	}
	driver := cmp.Or(provisionerOfClaim(claim), class.Provisioner)
	if provisioner.SkipsAttach(driver) || d.objectStore.find(api.CSIDrivers, "", driver) != nil {
		volume.Spec.CSI.Driver = driver
	}
	reach := provisioner.ReachOf(class, claim.Spec.AccessModes)
	switch {
	case len(users) != 1 || slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany):
		reach = provisioner.ReachAnywhere
	// A StorageClass without a provisioner usually means local volumes.
	case class.Provisioner == api.NoProvisioner && reach == provisioner.ReachUnknown:
		reach = provisioner.ReachOneNode
	case reach == provisioner.ReachUnknown:
		reach = provisioner.ReachOneZone
	}
	volume.Spec.NodeAffinity = provisioner.NodeAffinity(reach, slices.Concat(users, d.nodes))
	where := "stay in the zone of their pod"
	switch {
	case volume.Spec.NodeAffinity == nil && !d.needsAttach(volume):
		where = "can be mounted on every node"
	case volume.Spec.NodeAffinity == nil:
		where = "can be attached to every node"
	case reach == provisioner.ReachOneNode:
		where = "stay on the node of their pod"
	case reach == provisioner.ReachTwoZones:
		where = "are in the zone of their pod and one other"
	}
	notes.assume("volumes that are not in the files (%s) "+where+"; add the output of kubectl get pvc,pv -A -o yaml", api.KeyOf(claim).String())
}
