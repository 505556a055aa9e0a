package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/dump"

	"ksim/sim"
)

// alphanums is what generated names are made of: no vowels and no 0, 1, 3, so that no word forms
// (apimachinery pkg/util/rand/rand.go).
const alphanums = "bcdfghjklmnpqrstvwxz2456789"

// A generated name is at most 63 long and ends with 5 drawn characters (apiserver pkg/storage/names/generate.go).
const (
	maxNameLength     = 63
	randomLength      = 5
	maxGenerateLength = maxNameLength - randomLength
)

// GenerateName returns base, cut to 58 characters, and 5 characters drawn from s.
func GenerateName(base string, s *sim.Stream) string {
	if len(base) > maxGenerateLength {
		base = base[:maxGenerateLength]
	}
	return base + RandomString(randomLength, s)
}

// RandomString draws n characters as generated names have them.
func RandomString(n int, s *sim.Stream) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = alphanums[s.IntN(len(alphanums))]
	}
	return string(b)
}

// SafeEncodeString writes a decimal number, or any string, in the characters of generated names.
func SafeEncodeString(text string) string {
	b := []byte(text)
	for i := range b {
		b[i] = alphanums[int(b[i])%len(alphanums)]
	}
	return string(b)
}

// NewUID draws a random (version 4) UUID.
func NewUID(s *sim.Stream) types.UID { return types.UID(NewUUID(s)) }

// NewUUID draws a random (version 4) UUID as text.
func NewUUID(s *sim.Stream) string {
	const digits = "0123456789abcdef"
	var raw [16]byte
	binary.BigEndian.PutUint64(raw[:8], s.Uint64())
	binary.BigEndian.PutUint64(raw[8:], s.Uint64())
	raw[6] = raw[6]&0x0f | 0x40 // version 4
	raw[8] = raw[8]&0x3f | 0x80 // variant of RFC 4122
	text := make([]byte, 0, 36)
	for i, b := range raw {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			text = append(text, '-')
		}
		text = append(text, digits[b>>4], digits[b&0x0f])
	}
	return string(text)
}

// ComputeHash returns the hash of a pod template that names a Deployment's ReplicaSets (pod-template-hash) and a
// DaemonSet's revisions (pkg/controller/controller_utils.go, v1.36): FNV-32a of the template printed with all its
// fields. It is slow (tens of microseconds); controllers call it when they make something, not at every sync.
func ComputeHash(template *corev1.PodTemplateSpec, collisionCount *int32) string {
	hasher := fnv.New32a()
	_, _ = hasher.Write([]byte(printed(*template))) // cannot fail: a hash
	if collisionCount != nil {
		var count [8]byte
		binary.LittleEndian.PutUint32(count[:], uint32(*collisionCount))
		_, _ = hasher.Write(count[:]) // cannot fail: a hash
	}
	return SafeEncodeString(strconv.FormatUint(uint64(hasher.Sum32()), 10))
}

// printed is an object as the hash sees it. The text has every field that the type has, so each release that adds one
// hashes differently; what v1.37 added is taken out while it is empty, and the hashes are those of v1.36.
func printed(object any) string { return since137.Replace(dump.ForHash(object)) }

var since137 = strings.NewReplacer(
	" EvictionResponders:([]v1.EvictionResponder)<nil>", "",
	" Protocol:(*v1.HTTPProtocol)<nil>", "",
	" Mode:(*v1.GRPCProbeMode)<nil>", "",
	" BindMountOptions:([]string)<nil>", "",
	" DefaultUser:(*int64)<nil>", "",
	" User:(*int64)<nil>", "",
)

// RevisionData returns what a ControllerRevision of a StatefulSet or DaemonSet holds: a patch that puts its template
// back (pkg/controller/statefulset/stateful_set_utils.go getPatch, v1.36). It marshals JSON: call it for a new
// generation, not at every sync.
func RevisionData(template *corev1.PodTemplateSpec) ([]byte, error) {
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
	_, _ = hasher.Write(data) // cannot fail: a hash
	if collisionCount != nil {
		_, _ = hasher.Write([]byte(strconv.FormatInt(int64(*collisionCount), 10))) // cannot fail: a hash
	}
	return SafeEncodeString(strconv.FormatUint(uint64(hasher.Sum32()), 10))
}

// DefaultClassAnnotation marks the StorageClass of claims that name none (pkg/volume/util
// IsDefaultStorageClassAnnotation).
const DefaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"

// ClaimProtection and VolumeProtection are the finalizers of claims and of volumes that are in use (pkg/volume/util
// PVCProtectionFinalizer, PVProtectionFinalizer, v1.36).
const (
	ClaimProtection  = "kubernetes.io/pvc-protection"
	VolumeProtection = "kubernetes.io/pv-protection"
)

// ClaimName returns the name of the claim that a volume of a pod uses, or nothing. generated: the volume has a claim of
// its own, which the ephemeral volume controller makes (component-helpers storage/ephemeral/ephemeral.go, v0.36).
func ClaimName(pod *corev1.Pod, volume *corev1.Volume) (name string, generated bool) {
	switch {
	case volume.PersistentVolumeClaim != nil:
		return volume.PersistentVolumeClaim.ClaimName, false
	case volume.Ephemeral != nil:
		return pod.Name + "-" + volume.Name, true
	}
	return "", false
}

// OwnsClaim returns an error unless a claim belongs to the pod, as that of a volume with a template must
// (VolumeIsForPod in the same file).
func OwnsClaim(pod *corev1.Pod, claim *corev1.PersistentVolumeClaim) error {
	if metav1.IsControlledBy(claim, pod) {
		return nil
	}
	return fmt.Errorf("PVC %s/%s was not created for pod %s/%s (pod is not owner)", claim.Namespace, claim.Name,
		pod.Namespace, pod.Name)
}

// UsesClaim reports whether a volume of a pod is that claim of its namespace, or any when claim is empty.
func UsesClaim(pod *corev1.Pod, claim string) bool {
	for i := range pod.Spec.Volumes {
		if name, _ := ClaimName(pod, &pod.Spec.Volumes[i]); name != "" && (claim == "" || name == claim) {
			return true
		}
	}
	return false
}

// Attachable reports whether a volume is attached to a node before it is mounted: a disk is, a directory is not.
func Attachable(volume *corev1.PersistentVolume) bool {
	s := &volume.Spec.PersistentVolumeSource
	return s.HostPath == nil && s.Local == nil && s.NFS == nil && s.CephFS == nil && s.Glusterfs == nil &&
		s.AzureFile == nil && s.Quobyte == nil
}

// AttachmentName returns the name of the VolumeAttachment by which a volume is at a node (pkg/volume/csi/
// csi_attacher.go getAttachmentName, v1.36).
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

// NoProvisioner is the provisioner of classes whose volumes are made by hand.
const NoProvisioner = "kubernetes.io/no-provisioner"

// ClassNameOf returns the StorageClass that a claim names, "" for none.
func ClassNameOf(claim *corev1.PersistentVolumeClaim) string {
	if class, old := claim.Annotations[corev1.BetaStorageClassAnnotation]; old || claim.Spec.StorageClassName == nil {
		return class
	}
	return *claim.Spec.StorageClassName
}

// HasClass reports whether a claim says which StorageClass it wants, even if that is none. The annotation from before
// v1.6 still counts, and comes before the field (component-helpers storage/volume/helpers.go, v0.36).
func HasClass(claim *corev1.PersistentVolumeClaim) bool {
	_, old := claim.Annotations[corev1.BetaStorageClassAnnotation]
	return old || claim.Spec.StorageClassName != nil
}

// ClassOfVolume returns the StorageClass of a volume, "" for none.
func ClassOfVolume(v *corev1.PersistentVolume) string {
	if class, old := v.Annotations[corev1.BetaStorageClassAnnotation]; old {
		return class
	}
	return v.Spec.StorageClassName
}

// IsDefaultClass reports whether a StorageClass is marked as the default, by the present annotation or the old one.
func IsDefaultClass(class Object) bool {
	marks := class.GetAnnotations()
	return marks[DefaultClassAnnotation] == "true" || marks["storageclass.beta.kubernetes.io/is-default-class"] == "true"
}

// ClaimReference is what a volume says of the claim that it is for.
func ClaimReference(claim *corev1.PersistentVolumeClaim) *corev1.ObjectReference {
	return &corev1.ObjectReference{Kind: "PersistentVolumeClaim", APIVersion: "v1", Namespace: claim.Namespace,
		Name: claim.Name, UID: claim.UID, ResourceVersion: claim.ResourceVersion}
}

// FindVolume returns the smallest free volume that a claim can have, or the one that is reserved for it; nil: none
// (pkg/volume FindMatchingVolume, v1.36). usable, if not nil, rules free ones out.
func FindVolume(claim *corev1.PersistentVolumeClaim, volumes []*corev1.PersistentVolume,
	usable func(*corev1.PersistentVolume) bool) *corev1.PersistentVolume {
	var best *corev1.PersistentVolume
	wanted := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	for _, v := range volumes {
		if ref := v.Spec.ClaimRef; ref != nil {
			if ref.Namespace == claim.Namespace && ref.Name == claim.Name && (ref.UID == "" || ref.UID == claim.UID) {
				return v
			}
			continue
		}
		size := v.Spec.Capacity[corev1.ResourceStorage]
		modes := !slices.ContainsFunc(claim.Spec.AccessModes, func(mode corev1.PersistentVolumeAccessMode) bool {
			return !slices.Contains(v.Spec.AccessModes, mode)
		})
		if v.DeletionTimestamp != nil || !modes || ClassOfVolume(v) != ClassNameOf(claim) || size.Cmp(wanted) < 0 ||
			usable != nil && !usable(v) {
			continue
		}
		if best == nil || cmp.Or(size.Cmp(best.Spec.Capacity[corev1.ResourceStorage]), strings.Compare(v.Name,
			best.Name)) < 0 {
			best = v
		}
	}
	return best
}
