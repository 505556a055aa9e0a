package dump

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// noteStorageCaveats adds caveats for volumes that may make a pod easier or harder to reschedule in the real cluster than in the
// simulation.
func (d *Dump) noteStorageCaveats(notes *caveatSet) {
	attachedByNode := map[string]int{}
	users := d.nodesByClaim()
	for _, claim := range objectsOfType[*corev1.PersistentVolumeClaim](d.objectStore) {
		nodes := users[api.KeyOf(claim)]
		volume, exists := d.objectStore.find(api.PersistentVolumes, "", claim.Spec.VolumeName).(*corev1.PersistentVolume)
		if !exists || len(nodes) == 0 || reachOfVolume(volume) == provisioner.ReachOneNode {
			continue
		}
		if volume.Spec.HostPath != nil {
			notes.add("hostPath volumes without node affinity (%s) let their pods move, but real data stays on the old node",
				api.KeyOf(claim).String())
		}
		d.noteAttachment(volume, notes)
		if d.needsAttach(volume) {
			for _, node := range nodes {
				attachedByNode[node.Name]++
			}
		}
	}
	d.noteVolumeLimit(attachedByNode, notes)
	d.noteHostPaths(notes)
}

// noteAttachment records a caveat if ksim does not know whether a volume's CSI driver requires attachment. It skips volumes that
// several nodes can attach at once.
func (d *Dump) noteAttachment(volume *corev1.PersistentVolume, notes *caveatSet) {
	modes := volume.Spec.AccessModes
	if volume.Spec.CSI == nil || slices.Contains(modes, corev1.ReadWriteMany) || slices.Contains(modes, corev1.ReadOnlyMany) {
		return
	}
	name := volume.Spec.CSI.Driver
	if d.objectStore.find(api.CSIDrivers, "", name) == nil && d.needsAttach(volume) &&
		provisioner.ReachOf(&storagev1.StorageClass{Provisioner: name}, nil) == provisioner.ReachUnknown {
		notes.assume("the volumes of unknown CSI drivers (%s) are disks, which stay attached to a lost node", name)
	}
}

// needsAttach reports whether a volume must be attached to a node. It uses the volume's CSIDriver if the dump contains it.
func (d *Dump) needsAttach(volume *corev1.PersistentVolume) bool {
	driver, _ := d.objectStore.find(api.CSIDrivers, "", api.CSIDriverName(volume)).(*storagev1.CSIDriver)
	return api.VolumeNeedsAttach(volume, driver)
}

// noteVolumeLimit records a caveat if moving one node's pods to another node could exceed a limit on attached volumes.
func (d *Dump) noteVolumeLimit(attachedByNode map[string]int, notes *caveatSet) {
	var limits []int
	for _, node := range d.nodes {
		for name, limit := range node.Status.Allocatable { // any order: only the minimum is used
			if strings.HasPrefix(string(name), corev1.ResourceAttachableVolumesPrefix) {
				limits = append(limits, int(limit.Value()))
			}
		}
	}
	for _, node := range objectsOfType[*storagev1.CSINode](d.objectStore) {
		for _, driver := range node.Spec.Drivers {
			if driver.Allocatable != nil && driver.Allocatable.Count != nil {
				limits = append(limits, int(*driver.Allocatable.Count))
			}
		}
	}
	limits = slices.DeleteFunc(limits, func(limit int) bool { return limit <= 0 }) // kubelets report 0 for plugins that are not in use
	counts := slices.SortedFunc(maps.Values(attachedByNode), func(a, b int) int { return cmp.Compare(b, a) })
	onTwoFullestNodes := 0
	for _, count := range counts[:min(2, len(counts))] {
		onTwoFullestNodes += count
	}
	if len(limits) > 0 && onTwoFullestNodes > slices.Min(limits) {
		notes.add(fmt.Sprintf("nodes can attach any number of volumes in the copy; a real one takes as few as %d, so a replacement "+
			"may stay Pending", slices.Min(limits)), "")
	}
}

// noteHostPaths records the assumption that every node has the host paths mounted by pods that can move between nodes.
func (d *Dump) noteHostPaths(notes *caveatSet) {
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if kind := managerOf(pod).Kind; kind == "" || kind == "DaemonSet" || isTerminated(pod) {
			continue
		}
		for i := range pod.Spec.Volumes {
			if source := pod.Spec.Volumes[i].HostPath; source != nil {
				notes.assume("every node has the host paths that pods mount (%s), and they need none of the data there", source.Path)
			}
		}
	}
}
