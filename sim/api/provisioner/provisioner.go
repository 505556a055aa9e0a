// Package provisioner knows which nodes can reach the volumes of common storage drivers. Start reading at ReachOf.
package provisioner

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// VolumeReach is the accessible topology of a volume: which nodes can use it.
type VolumeReach string

// The possible values of VolumeReach.
const (
	ReachUnknown  VolumeReach = ""
	ReachAnywhere VolumeReach = "anywhere"  // file storage, and disks that are replicated across the cluster
	ReachTwoZones VolumeReach = "two-zones" // regional disks
	ReachOneZone  VolumeReach = "zone"      // a cloud's block storage
	ReachOneNode  VolumeReach = "node"      // a node's own disks
)

// ReachAnnotation on a StorageClass gives the VolumeReach of its volumes, whatever its provisioner is.
const ReachAnnotation = "ksim.dev/volume-reach"

// SyntheticDiskDriver is the provisioner of StorageClasses that ksim makes up. Like the default class of a cloud, it creates disks
// that stay in their zone.
const SyntheticDiskDriver = "disk.csi.ksim.dev"

// SyntheticFileDriver is like SyntheticDiskDriver, for file storage that nodes mount without attaching it.
const SyntheticFileDriver = "file.csi.ksim.dev"

// reachByProvisioner holds the default reach of each known provisioner's volumes, from the driver's documentation.
var reachByProvisioner = map[string]VolumeReach{ // read-only
	SyntheticDiskDriver:               ReachOneZone,
	"ebs.csi.aws.com":                 ReachOneZone,
	"ebs.csi.eks.amazonaws.com":       ReachOneZone,
	"kubernetes.io/aws-ebs":           ReachOneZone,
	"pd.csi.storage.gke.io":           ReachOneZone,
	"kubernetes.io/gce-pd":            ReachOneZone,
	"disk.csi.azure.com":              ReachOneZone,
	"kubernetes.io/azure-disk":        ReachOneZone,
	"cinder.csi.openstack.org":        ReachOneZone,
	"kubernetes.io/cinder":            ReachOneZone,
	"diskplugin.csi.alibabacloud.com": ReachOneZone,
	"blockvolume.csi.oraclecloud.com": ReachOneZone,
	"vpc.block.csi.ibm.io":            ReachOneZone,
	"csi.scaleway.com":                ReachOneZone,

	"rancher.io/local-path": ReachOneNode,
	"microk8s.io/hostpath":  ReachOneNode,
	"openebs.io/local":      ReachOneNode,
	"local.csi.openebs.io":  ReachOneNode,
	"zfs.csi.openebs.io":    ReachOneNode,
	"topolvm.io":            ReachOneNode,
	"hostpath.csi.k8s.io":   ReachOneNode,

	SyntheticFileDriver:            ReachAnywhere,
	"efs.csi.aws.com":              ReachAnywhere,
	"fsx.csi.aws.com":              ReachAnywhere,
	"s3.csi.aws.com":               ReachAnywhere,
	"filestore.csi.storage.gke.io": ReachAnywhere,
	"gcsfuse.csi.storage.gke.io":   ReachAnywhere,
	"file.csi.azure.com":           ReachAnywhere,
	"blob.csi.azure.com":           ReachAnywhere,
	"kubernetes.io/azure-file":     ReachAnywhere,
	"kubernetes.io/glusterfs":      ReachAnywhere,
	"kubernetes.io/rbd":            ReachAnywhere,
	"smb.csi.k8s.io":               ReachAnywhere,
	"driver.longhorn.io":           ReachAnywhere,
	"k8s.io/minikube-hostpath":     ReachAnywhere, // its volumes have no node affinity, although their data is on one node
}

// ReachOf returns which nodes can use a volume that a StorageClass provisions with the given access modes.
func ReachOf(class *storagev1.StorageClass, modes []corev1.PersistentVolumeAccessMode) VolumeReach {
	if given := VolumeReach(class.Annotations[ReachAnnotation]); slices.Contains([]VolumeReach{ReachAnywhere, ReachTwoZones,
		ReachOneZone, ReachOneNode}, given) {
		return given
	}
	name := class.Provisioner
	// Rook prefixes the names of Ceph's drivers with its namespace, and NFS provisioners are named after their Helm release.
	if strings.HasSuffix(name, ".csi.ceph.com") || strings.Contains(name, "nfs") {
		return ReachAnywhere
	}
	if name == SyntheticDiskDriver && slices.Contains(modes, corev1.ReadWriteMany) {
		return ReachAnywhere // a ReadWriteMany volume is assumed to be file storage
	}
	for _, key := range slices.Sorted(maps.Keys(class.Parameters)) {
		switch setting := strings.ToLower(key + "=" + class.Parameters[key]); {
		case setting == "replication-type=regional-pd", setting == "type=hyperdisk-balanced-high-availability": // Google
			return ReachTwoZones
		case strings.HasSuffix(setting, "_zrs"): // Azure's zone-redundant storage, such as skuName=Premium_ZRS
			return ReachAnywhere
		case setting == "datalocality=strict-local": // Longhorn
			return ReachOneNode
		}
	}
	return reachByProvisioner[name]
}

// fileStorageDrivers lists the drivers whose CSIDriver object has attachRequired: false in their default deployment, and the provisioners
// that create file systems without CSI.
var fileStorageDrivers = []string{ // read-only
	"efs.csi.aws.com", "fsx.csi.aws.com", "s3.csi.aws.com", "filestore.csi.storage.gke.io", "gcsfuse.csi.storage.gke.io",
	"file.csi.azure.com", "blob.csi.azure.com", "smb.csi.k8s.io",
	"kubernetes.io/azure-file", "kubernetes.io/glusterfs", "k8s.io/minikube-hostpath", SyntheticFileDriver,
}

// SkipsAttach reports whether a driver or provisioner is known to have volumes that a node mounts without attaching them. Such a
// volume cannot be stuck on a lost node, even if its access mode is ReadWriteOnce.
func SkipsAttach(driver string) bool {
	// NFS provisioners are named after their Helm release, so match them by substring. Ceph's drivers are assumed to attach all their
	// volumes.
	return slices.Contains(fileStorageDrivers, driver) || strings.Contains(driver, "nfs") && !strings.HasSuffix(driver, ".csi.ceph.com")
}

// ZoneLabel returns the key and value of the label that names a node's zone. The value is empty if it has none.
func ZoneLabel(node *corev1.Node) (key, zone string) {
	if zone := node.Labels[corev1.LabelTopologyZone]; zone != "" {
		return corev1.LabelTopologyZone, zone
	}
	return corev1.LabelFailureDomainBetaZone, node.Labels[corev1.LabelFailureDomainBetaZone]
}

// AllowsNode reports whether a node is within the allowedTopologies of a StorageClass. A driver's own zone label, such
// as topology.gke.io/zone, is set by its node plugin. If the node lacks it, the standard label stands in.
func AllowsNode(class *storagev1.StorageClass, node *corev1.Node) bool {
	isUnmet := func(r corev1.TopologySelectorLabelRequirement) bool {
		value, ok := node.Labels[r.Key]
		if !ok && strings.HasSuffix(r.Key, "/zone") {
			_, value = ZoneLabel(node)
		}
		return !slices.Contains(r.Values, value)
	}
	return len(class.AllowedTopologies) == 0 || slices.ContainsFunc(class.AllowedTopologies, func(t corev1.TopologySelectorTerm) bool {
		return !slices.ContainsFunc(t.MatchLabelExpressions, isUnmet)
	})
}

// NodeAffinity returns the node affinity of a volume that is provisioned for nodes[0], or nil if every node can use it. A regional disk's
// second zone is the first different zone found in nodes.
func NodeAffinity(reach VolumeReach, nodes []*corev1.Node) *corev1.VolumeNodeAffinity {
	if len(nodes) == 0 || reach == ReachAnywhere || reach == ReachUnknown {
		return nil
	}
	key, value := ZoneLabel(nodes[0])
	if reach == ReachOneNode {
		key = corev1.LabelHostname
		value = nodes[0].Labels[key]
	}
	if value == "" {
		return nil
	}
	values := []string{value}
	for _, node := range nodes {
		if zone := node.Labels[key]; reach == ReachTwoZones && zone != "" && zone != value {
			values = append(values, zone)
			break
		}
	}
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}}}}}}
}
