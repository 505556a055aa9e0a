// Package provisioner knows which nodes can reach the volumes of common storage drivers. Start reading at ReachOf.
package provisioner

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// Reach is the accessible topology of a volume: which nodes can use it.
type Reach string

// The possible values of Reach.
const (
	Unknown  Reach = ""
	Anywhere Reach = "anywhere"  // file storage, and disks that are replicated across the cluster
	TwoZones Reach = "two-zones" // regional disks
	OneZone  Reach = "zone"      // a cloud's block storage
	OneNode  Reach = "node"      // a node's own disks
)

// ReachAnnotation on a StorageClass gives the Reach of its volumes, whatever its provisioner is.
const ReachAnnotation = "ksim.dev/volume-reach"

// StandIn is the provisioner of StorageClasses that ksim makes up. Like the default class of a cloud, it creates disks
// that stay in their zone.
const StandIn = "disk.csi.ksim.dev"

// FileStandIn is like StandIn, for file storage that nodes mount without attaching it.
const FileStandIn = "file.csi.ksim.dev"

// reaches holds the default reach of each known provisioner's volumes, from the driver's documentation.
var reaches = map[string]Reach{ // read-only
	StandIn:                           OneZone,
	"ebs.csi.aws.com":                 OneZone,
	"ebs.csi.eks.amazonaws.com":       OneZone,
	"kubernetes.io/aws-ebs":           OneZone,
	"pd.csi.storage.gke.io":           OneZone,
	"kubernetes.io/gce-pd":            OneZone,
	"disk.csi.azure.com":              OneZone,
	"kubernetes.io/azure-disk":        OneZone,
	"cinder.csi.openstack.org":        OneZone,
	"kubernetes.io/cinder":            OneZone,
	"diskplugin.csi.alibabacloud.com": OneZone,
	"blockvolume.csi.oraclecloud.com": OneZone,
	"vpc.block.csi.ibm.io":            OneZone,
	"csi.scaleway.com":                OneZone,

	"rancher.io/local-path": OneNode,
	"microk8s.io/hostpath":  OneNode,
	"openebs.io/local":      OneNode,
	"local.csi.openebs.io":  OneNode,
	"zfs.csi.openebs.io":    OneNode,
	"topolvm.io":            OneNode,
	"hostpath.csi.k8s.io":   OneNode,

	FileStandIn:                    Anywhere,
	"efs.csi.aws.com":              Anywhere,
	"fsx.csi.aws.com":              Anywhere,
	"s3.csi.aws.com":               Anywhere,
	"filestore.csi.storage.gke.io": Anywhere,
	"gcsfuse.csi.storage.gke.io":   Anywhere,
	"file.csi.azure.com":           Anywhere,
	"blob.csi.azure.com":           Anywhere,
	"kubernetes.io/azure-file":     Anywhere,
	"kubernetes.io/glusterfs":      Anywhere,
	"kubernetes.io/rbd":            Anywhere,
	"smb.csi.k8s.io":               Anywhere,
	"driver.longhorn.io":           Anywhere,
	"k8s.io/minikube-hostpath":     Anywhere, // its volumes have no node affinity, although their data is on one node
}

// ReachOf returns which nodes can use a volume that a StorageClass provisions with the given access modes.
func ReachOf(class *storagev1.StorageClass, modes []corev1.PersistentVolumeAccessMode) Reach {
	if given := Reach(class.Annotations[ReachAnnotation]); slices.Contains([]Reach{Anywhere, TwoZones, OneZone, OneNode}, given) {
		return given
	}
	name := class.Provisioner
	// Rook prefixes the names of Ceph's drivers with its namespace, and NFS provisioners are named after their Helm release.
	if strings.HasSuffix(name, ".csi.ceph.com") || strings.Contains(name, "nfs") {
		return Anywhere
	}
	if name == StandIn && slices.Contains(modes, corev1.ReadWriteMany) {
		return Anywhere // a ReadWriteMany volume is assumed to be file storage
	}
	for _, key := range slices.Sorted(maps.Keys(class.Parameters)) {
		switch setting := strings.ToLower(key + "=" + class.Parameters[key]); {
		case setting == "replication-type=regional-pd", setting == "type=hyperdisk-balanced-high-availability": // Google
			return TwoZones
		case strings.HasSuffix(setting, "_zrs"): // Azure's zone-redundant storage, such as skuName=Premium_ZRS
			return Anywhere
		case setting == "datalocality=strict-local": // Longhorn
			return OneNode
		}
	}
	return reaches[name]
}

// fileStorage lists the drivers whose CSIDriver object has attachRequired: false in their default deployment, and the provisioners
// that create file systems without CSI.
var fileStorage = []string{ // read-only
	"efs.csi.aws.com", "fsx.csi.aws.com", "s3.csi.aws.com", "filestore.csi.storage.gke.io", "gcsfuse.csi.storage.gke.io",
	"file.csi.azure.com", "blob.csi.azure.com", "smb.csi.k8s.io",
	"kubernetes.io/azure-file", "kubernetes.io/glusterfs", "k8s.io/minikube-hostpath", FileStandIn,
}

// SkipsAttach reports whether a driver or provisioner is known to have volumes that a node mounts without attaching them. Such a
// volume cannot be stuck on a lost node, even if its access mode is ReadWriteOnce.
func SkipsAttach(driver string) bool {
	// NFS provisioners are named after their Helm release, so match them by substring. Ceph's drivers are assumed to attach all their
	// volumes.
	return slices.Contains(fileStorage, driver) || strings.Contains(driver, "nfs") && !strings.HasSuffix(driver, ".csi.ceph.com")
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
func NodeAffinity(reach Reach, nodes []*corev1.Node) *corev1.VolumeNodeAffinity {
	if len(nodes) == 0 || reach == Anywhere || reach == Unknown {
		return nil
	}
	key, value := ZoneLabel(nodes[0])
	if reach == OneNode {
		key = corev1.LabelHostname
		value = nodes[0].Labels[key]
	}
	if value == "" {
		return nil
	}
	values := []string{value}
	for _, node := range nodes {
		if zone := node.Labels[key]; reach == TwoZones && zone != "" && zone != value {
			values = append(values, zone)
			break
		}
	}
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}}}}}}
}
