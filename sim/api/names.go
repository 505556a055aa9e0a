package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/dump"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api/provisioner"
)

// alphanums is the alphabet of generated names. It omits vowels and the digits 0, 1 and 3 to avoid forming words
// (apimachinery pkg/util/rand/rand.go).
const alphanums = "bcdfghjklmnpqrstvwxz2456789"

// A generated name has at most 63 characters, of which the last 5 are random (apiserver pkg/storage/names/generate.go).
const (
	maxNameLength         = 63
	randomSuffixLength    = 5
	maxGenerateNamePrefix = maxNameLength - randomSuffixLength
)

// GenerateName returns base, truncated to 58 characters, followed by 5 random characters from s.
func GenerateName(base string, s *sim.RandomStream) string {
	if len(base) > maxGenerateNamePrefix {
		base = base[:maxGenerateNamePrefix]
	}
	return base + RandomString(randomSuffixLength, s)
}

// RandomString returns n random characters from the alphabet of generated names.
func RandomString(n int, s *sim.RandomStream) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = alphanums[s.IntN(len(alphanums))]
	}
	return string(b)
}

// SafeEncodeString maps each byte of text, typically a decimal number, to the alphabet of generated names.
func SafeEncodeString(text string) string {
	b := []byte(text)
	for i := range b {
		b[i] = alphanums[int(b[i])%len(alphanums)]
	}
	return string(b)
}

// NewUID returns a random (version 4) UUID as an object UID.
func NewUID(s *sim.RandomStream) types.UID { return types.UID(NewUUID(s)) }

// NewUUID returns a random (version 4) UUID as a string.
func NewUUID(s *sim.RandomStream) string {
	const digits = "0123456789abcdef"
	var raw [16]byte
	binary.BigEndian.PutUint64(raw[:8], s.Uint64())
	binary.BigEndian.PutUint64(raw[8:], s.Uint64())
	raw[6] = raw[6]&0x0f | 0x40 // UUID version 4
	raw[8] = raw[8]&0x3f | 0x80 // RFC 4122 UUID variant
	text := make([]byte, 0, 36)
	for i, b := range raw {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			text = append(text, '-')
		}
		text = append(text, digits[b>>4], digits[b&0x0f])
	}
	return string(text)
}

// ComputeHash returns the pod template hash used to name a Deployment's ReplicaSets (pod-template-hash) and a
// DaemonSet's revisions (pkg/controller/controller_utils.go, v1.36). It is the FNV-32a hash of a full dump of the
// template. It is slow (tens of microseconds), so controllers call it only when they create an object, not on every
// sync.
func ComputeHash(template *corev1.PodTemplateSpec, collisionCount *int32) string {
	hasher := fnv.New32a()
	_, _ = hasher.Write([]byte(dumpForHash(*template))) // cannot fail: writing to a hash never returns an error
	if collisionCount != nil {
		var count [8]byte
		binary.LittleEndian.PutUint32(count[:], uint32(*collisionCount))
		_, _ = hasher.Write(count[:]) // cannot fail: writing to a hash never returns an error
	}
	return SafeEncodeString(strconv.FormatUint(uint64(hasher.Sum32()), 10))
}

// dumpForHash returns the text of an object that is hashed. The text lists every field of the type, so a release that
// adds a field changes the hash. So that hashes match those of v1.36, later fields are removed when empty, and quantities
// are printed as in that release.
func dumpForHash(object any) string {
	text := unsetNewFieldStripper.Replace(dump.ForHash(object))
	return cachedQuantityPattern.ReplaceAllStringFunc(text, cachedQuantityBeforeV138)
}

// cachedQuantityPattern matches the private field in which a resource.Quantity caches its text. The submatches are the digits at the
// start of that text, and the rest.
var cachedQuantityPattern = regexp.MustCompile(` s:\(resource\.cachedString\)\{str:\(string\)(-?\d*)(\S*) format:\(resource\.formatCode\)\d+\}`)

// cachedQuantityBeforeV138 rewrites a match of cachedQuantityPattern as earlier releases print it. Their field is a plain string, which
// stays empty for a multiple of 8 with a binary suffix, such as 128Mi (apimachinery pkg/api/resource ParseQuantity, v0.36). Very large
// quantities, such as 100Ti, differ in further fields, so their hashes are not those of a real cluster.
func cachedQuantityBeforeV138(field string) string {
	match := cachedQuantityPattern.FindStringSubmatch(field)
	digits, rest := match[1], match[2]
	hasBinarySuffix := slices.Contains([]string{"Ki", "Mi", "Gi", "Ti", "Pi", "Ei"}, rest)
	if number, err := strconv.Atoi(digits); err == nil && number%8 == 0 && hasBinarySuffix {
		return " s:(string)"
	}
	return " s:(string)" + digits + rest
}

var unsetNewFieldStripper = strings.NewReplacer(
	" EvictionResponders:([]v1.EvictionResponder)<nil>", "",
	" Protocol:(*v1.HTTPProtocol)<nil>", "",
	" Mode:(*v1.GRPCProbeMode)<nil>", "",
	" BindMountOptions:([]string)<nil>", "",
	" DefaultUser:(*int64)<nil>", "",
	" User:(*int64)<nil>", "",
	" PodNetwork:(*v1.PodNetwork)<nil>", "",
	" HostCgroupNamespace:(*bool)<nil>", "",
	" CgroupOptions:(*v1.CgroupOptions)<nil>", "",
	" OCI:(*v1.SecurityProfileOCI)<nil>", "",
)

// ControllerRevisionData returns the data of a StatefulSet's or DaemonSet's ControllerRevision: a patch that restores the pod
// template (pkg/controller/statefulset/stateful_set_utils.go getPatch, v1.36). It marshals JSON, so call it once per
// generation, not on every sync.
func ControllerRevisionData(template *corev1.PodTemplateSpec) ([]byte, error) {
	raw, err := json.Marshal(template)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	fields["$patch"] = "replace"
	return json.Marshal(map[string]any{"spec": map[string]any{"template": fields}})
}

// RevisionHash returns the hash that names a ControllerRevision (pkg/controller/history/controller_history.go, v1.36).
func RevisionHash(data []byte, collisionCount *int32) string {
	hasher := fnv.New32()
	_, _ = hasher.Write(data) // cannot fail: writing to a hash never returns an error
	if collisionCount != nil {
		// cannot fail: writing to a hash never returns an error
		_, _ = hasher.Write([]byte(strconv.FormatInt(int64(*collisionCount), 10)))
	}
	return SafeEncodeString(strconv.FormatUint(uint64(hasher.Sum32()), 10))
}

// DefaultClassAnnotation marks the default StorageClass, used for claims that do not specify one (pkg/volume/util
// IsDefaultStorageClassAnnotation).
const DefaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"

// PVCProtectionFinalizer and PVProtectionFinalizer are the finalizers that block the deletion of in-use PVCs and PVs
// (pkg/volume/util PVCProtectionFinalizer, PVProtectionFinalizer, v1.36).
const (
	PVCProtectionFinalizer = "kubernetes.io/pvc-protection"
	PVProtectionFinalizer  = "kubernetes.io/pv-protection"
)

// IsSidecar reports whether an init container keeps running beside the pod's other containers.
func IsSidecar(c *corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// ClaimName returns the name of the PVC behind a pod's volume, or "" if there is none. generated is true for an
// ephemeral volume, whose PVC is created by the ephemeral volume controller (component-helpers
// storage/ephemeral/ephemeral.go, v0.36).
func ClaimName(pod *corev1.Pod, volume *corev1.Volume) (name string, generated bool) {
	switch {
	case volume.PersistentVolumeClaim != nil:
		return volume.PersistentVolumeClaim.ClaimName, false
	case volume.Ephemeral != nil:
		return pod.Name + "-" + volume.Name, true
	}
	return "", false
}

// CheckClaimOwner returns an error unless the pod controls the claim, as required for an ephemeral volume
// (VolumeIsForPod in component-helpers storage/ephemeral/ephemeral.go).
func CheckClaimOwner(pod *corev1.Pod, claim *corev1.PersistentVolumeClaim) error {
	if metav1.IsControlledBy(claim, pod) {
		return nil
	}
	return fmt.Errorf("PVC %s/%s was not created for pod %s/%s (pod is not owner)", claim.Namespace, claim.Name,
		pod.Namespace, pod.Name)
}

// UsesClaim reports whether the pod has a volume backed by the named PVC, or by any PVC if claim is "".
func UsesClaim(pod *corev1.Pod, claim string) bool {
	for i := range pod.Spec.Volumes {
		if name, _ := ClaimName(pod, &pod.Spec.Volumes[i]); name != "" && (claim == "" || name == claim) {
			return true
		}
	}
	return false
}

// ForeignFinalizer returns the first of a pod's finalizers that no built-in controller removes, or "" if there is none.
func ForeignFinalizer(finalizers []string) string {
	for _, name := range finalizers {
		if name != batchv1.JobTrackingFinalizer && name != metav1.FinalizerDeleteDependents && name != metav1.FinalizerOrphanDependents {
			return name
		}
	}
	return ""
}

// SelectedNodeAnnotation on a claim names the node that the scheduler has chosen for its pod (pkg/volume/util AnnSelectedNode).
const SelectedNodeAnnotation = "volume.kubernetes.io/selected-node"

// BindCompletedAnnotation marks a claim that the volume controller has bound (pkg/volume/util AnnBindCompleted).
const BindCompletedAnnotation = "pv.kubernetes.io/bind-completed"

// IsClaimBound reports whether a claim has been bound to the volume that it names. spec.volumeName alone does not prove it, because a user
// can set that field. Kubernetes checks BindCompletedAnnotation; ksim also accepts the phase Bound, because hand-written cluster dumps
// lack the annotation.
func IsClaimBound(claim *corev1.PersistentVolumeClaim) bool {
	_, completed := claim.Annotations[BindCompletedAnnotation]
	return claim.Spec.VolumeName != "" && (completed || claim.Status.Phase == corev1.ClaimBound)
}

// ZoneSeparator separates the zones in the zone label of a regional PersistentVolume (cloud-provider LabelMultiZoneDelimiter).
const ZoneSeparator = "__"

// CSIDriverName returns the name of the CSIDriver that would apply to a volume. It returns "" if the volume has no CSI driver or uses
// provisioner.SyntheticDiskDriver, whose behavior is fixed.
func CSIDriverName(volume *corev1.PersistentVolume) string {
	if volume.Spec.CSI == nil || volume.Spec.CSI.Driver == provisioner.SyntheticDiskDriver {
		return ""
	}
	return volume.Spec.CSI.Driver
}

// VolumeNeedsAttach reports whether a volume must be attached to a node before it is mounted. Disks must be; host directories
// and network file systems need not. driver is the volume's CSIDriver (see CSIDriverName), or nil if there is none. If it is not nil, its
// attachRequired field decides (pkg/volume/csi/csi_plugin.go skipAttach, v1.36).
func VolumeNeedsAttach(volume *corev1.PersistentVolume, driver *storagev1.CSIDriver) bool {
	if driver != nil {
		return driver.Spec.AttachRequired == nil || *driver.Spec.AttachRequired
	}
	s := &volume.Spec.PersistentVolumeSource
	if s.CSI != nil {
		return !provisioner.SkipsAttach(s.CSI.Driver)
	}
	return s.HostPath == nil && s.Local == nil && s.NFS == nil && s.CephFS == nil && s.Glusterfs == nil &&
		s.AzureFile == nil && s.Quobyte == nil
}

// AttachmentName returns the name of the VolumeAttachment that attaches a volume to a node
// (pkg/volume/csi/csi_attacher.go getAttachmentName, v1.36).
func AttachmentName(volume *corev1.PersistentVolume, node string) string {
	driver, handle := "", volume.Name
	if volume.Spec.CSI != nil {
		driver, handle = volume.Spec.CSI.Driver, volume.Spec.CSI.VolumeHandle
	}
	return "csi-" + hex.EncodeToString(sum256(handle+driver+node))
}

func sum256(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}

// NoProvisioner is the provisioner of StorageClasses whose volumes are created manually.
const NoProvisioner = "kubernetes.io/no-provisioner"

// StorageClassOfClaim returns the name of a claim's StorageClass, or "" if it has none.
func StorageClassOfClaim(claim *corev1.PersistentVolumeClaim) string {
	if class, old := claim.Annotations[corev1.BetaStorageClassAnnotation]; old || claim.Spec.StorageClassName == nil {
		return class
	}
	return *claim.Spec.StorageClassName
}

// HasStorageClass reports whether a claim specifies a StorageClass, even an empty one. The beta annotation from before v1.6 is
// still honored and takes precedence over the field (component-helpers storage/volume/helpers.go, v0.36).
func HasStorageClass(claim *corev1.PersistentVolumeClaim) bool {
	_, old := claim.Annotations[corev1.BetaStorageClassAnnotation]
	return old || claim.Spec.StorageClassName != nil
}

// StorageClassOfVolume returns the StorageClass of a volume, "" for none.
func StorageClassOfVolume(v *corev1.PersistentVolume) string {
	if class, old := v.Annotations[corev1.BetaStorageClassAnnotation]; old {
		return class
	}
	return v.Spec.StorageClassName
}

// ProvisionedByAnnotation names the provisioner of a PersistentVolume that was provisioned dynamically.
const ProvisionedByAnnotation = "pv.kubernetes.io/provisioned-by"

// IsDefaultClass reports whether a StorageClass is marked as the default by either the current or the beta annotation.
func IsDefaultClass(class Object) bool {
	marks := class.GetAnnotations()
	return marks[DefaultClassAnnotation] == "true" || marks["storageclass.beta.kubernetes.io/is-default-class"] == "true"
}

// ClaimReference returns the spec.claimRef that binds a PersistentVolume to the claim.
func ClaimReference(claim *corev1.PersistentVolumeClaim) *corev1.ObjectReference {
	return &corev1.ObjectReference{Kind: "PersistentVolumeClaim", APIVersion: "v1", Namespace: claim.Namespace,
		Name: claim.Name, UID: claim.UID, ResourceVersion: claim.ResourceVersion}
}

// HasVolumeModeOf reports whether a volume and a claim are both block devices or both file systems.
func HasVolumeModeOf(claim *corev1.PersistentVolumeClaim, v *corev1.PersistentVolume) bool {
	const byDefault = corev1.PersistentVolumeFilesystem
	return ptr.Deref(claim.Spec.VolumeMode, byDefault) == ptr.Deref(v.Spec.VolumeMode, byDefault)
}

// FindMatchingVolume returns the volume reserved for the claim, or else the smallest unbound volume that satisfies it, or nil
// (pkg/volume FindMatchingVolume, v1.36). If usable is not nil, it filters the unbound volumes.
func FindMatchingVolume(claim *corev1.PersistentVolumeClaim, volumes []*corev1.PersistentVolume,
	usable func(*corev1.PersistentVolume) bool) *corev1.PersistentVolume {
	var best *corev1.PersistentVolume
	wanted := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	for _, v := range volumes {
		size := v.Spec.Capacity[corev1.ResourceStorage]
		// Skip an unsuitable volume even if it is reserved for the claim.
		if size.Cmp(wanted) < 0 || !HasVolumeModeOf(claim, v) || v.DeletionTimestamp != nil {
			continue
		}
		if ref := v.Spec.ClaimRef; ref != nil {
			if ref.Namespace == claim.Namespace && ref.Name == claim.Name && (ref.UID == "" || ref.UID == claim.UID) {
				if usable != nil && !usable(v) { // a claim with a reserved volume cannot bind to another one
					return nil
				}
				return v
			}
			continue
		}
		modes := !slices.ContainsFunc(claim.Spec.AccessModes, func(mode corev1.PersistentVolumeAccessMode) bool {
			return !slices.Contains(v.Spec.AccessModes, mode)
		})
		if !modes || StorageClassOfVolume(v) != StorageClassOfClaim(claim) || usable != nil && !usable(v) {
			continue
		}
		if best == nil || cmp.Or(size.Cmp(best.Spec.Capacity[corev1.ResourceStorage]), strings.Compare(v.Name,
			best.Name)) < 0 {
			best = v
		}
	}
	return best
}
