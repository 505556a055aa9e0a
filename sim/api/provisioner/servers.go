package provisioner

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

const (
	nfsDriver = "nfs.csi.k8s.io"
	smbDriver = "smb.csi.k8s.io"
)

// MountsFileServer reports whether the volumes of a CSI driver are on an NFS or SMB server.
func MountsFileServer(driver string) bool { return driver == nfsDriver || driver == smbDriver }

// FileServerOf returns the host name or IP address of the NFS or SMB server that holds a volume's data, or "" if the volume names none.
// class is the volume's StorageClass and may be nil. Its parameters are consulted because volumes that ksim provisions have no attributes.
func FileServerOf(volume *corev1.PersistentVolume, class *storagev1.StorageClass) string {
	if volume.Spec.NFS != nil {
		return volume.Spec.NFS.Server
	}
	if volume.Spec.CSI == nil {
		return ""
	}
	attribute := func(key string) string {
		if class == nil {
			return valueIgnoringCase(volume.Spec.CSI.VolumeAttributes, key)
		}
		return cmp.Or(valueIgnoringCase(volume.Spec.CSI.VolumeAttributes, key), valueIgnoringCase(class.Parameters, key))
	}
	switch volume.Spec.CSI.Driver {
	case nfsDriver, SyntheticFileDriver:
		return attribute("server")
	case smbDriver: // the source has the form //HOST/SHARE
		host, _, _ := strings.Cut(strings.TrimPrefix(attribute("source"), "//"), "/")
		return host
	}
	return ""
}

// valueIgnoringCase returns the value of a key, however it is capitalized, or "" if it is missing.
func valueIgnoringCase(values map[string]string, key string) string {
	for _, candidate := range slices.Sorted(maps.Keys(values)) {
		if strings.EqualFold(candidate, key) {
			return values[candidate]
		}
	}
	return ""
}

// replicatingDrivers lists the CSI drivers of storage systems that run in the cluster and keep replicas on the disks of its nodes.
var replicatingDrivers = []string{ // read-only
	"driver.longhorn.io", "linstor.csi.linbit.com", "pxd.portworx.com", "io.openebs.csi-mayastor", "cstor.csi.openebs.io",
	"jiva.csi.openebs.io",
}

// KeepsReplicasOnNodes reports whether a CSI driver usually stores its volumes on the cluster's own nodes, and serves them to any node.
func KeepsReplicasOnNodes(driver string) bool {
	// Rook prefixes Ceph's driver names with its namespace. An unprefixed name means an external Ceph cluster.
	isRook := strings.HasSuffix(driver, ".rbd.csi.ceph.com") || strings.HasSuffix(driver, ".cephfs.csi.ceph.com")
	return isRook || slices.Contains(replicatingDrivers, driver)
}
