package validation

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// Models the validation of PersistentVolumes, their claims and StorageClasses (pkg/apis/core/validation/validation.go,
// pkg/apis/storage/validation/validation.go, v1.34). Leaves out: some Secret references of CSI volumes.

// validatePVSpec follows ValidatePersistentVolumeSpec in pkg/apis/core/validation.
func (f *validator) validatePVSpec(s *corev1.PersistentVolumeSpec, at *field.Path) {
	f.validateAccessModes(s.AccessModes, "", at.Child("accessModes"))
	if len(s.Capacity) == 0 {
		f.addRequired(at.Child("capacity"), "")
	}
	if _, ok := s.Capacity[corev1.ResourceStorage]; !ok || len(s.Capacity) > 1 {
		f.add(field.NotSupported(at.Child("capacity"), s.Capacity, []corev1.ResourceName{corev1.ResourceStorage}))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Capacity)) {
		if size := s.Capacity[name]; size.Sign() <= 0 {
			f.addInvalid(at.Child("capacity").Key(string(name)), size.String(), "must be greater than zero")
		}
	}
	validateOptionalEnum(f, at.Child("persistentVolumeReclaimPolicy"), &s.PersistentVolumeReclaimPolicy,
		corev1.PersistentVolumeReclaimDelete, corev1.PersistentVolumeReclaimRecycle, corev1.PersistentVolumeReclaimRetain)
	switch {
	case s.NodeAffinity == nil:
	case s.NodeAffinity.Required == nil:
		f.addRequired(at.Child("nodeAffinity", "required"), "must specify required node constraints")
	default:
		f.validateNodeSelector(s.NodeAffinity.Required, at.Child("nodeAffinity", "required"))
	}
	f.validatePVSource(s, at)
	if s.HostPath != nil && path.Clean(s.HostPath.Path) == "/" && s.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRecycle {
		f.addForbidden(at.Child("persistentVolumeReclaimPolicy"), "may not be 'recycle' for a hostPath mount of '/'")
	}
	if s.StorageClassName != "" {
		f.validateDNSSubdomain(at.Child("storageClassName"), s.StorageClassName)
	}
	validateOptionalEnum(f, at.Child("volumeMode"), s.VolumeMode, corev1.PersistentVolumeBlock, corev1.PersistentVolumeFilesystem)
	if class := s.VolumeAttributesClassName; class != nil {
		if *class == "" {
			f.addRequired(at.Child("volumeAttributesClassName"), "an empty string is disallowed")
		} else {
			f.validateDNSSubdomain(at.Child("volumeAttributesClassName"), *class)
		}
		if s.CSI == nil {
			f.addRequired(at.Child("csi"), "has to be specified when using volumeAttributesClassName")
		}
	}
}

// validatePVSource is like validateVolumeSource for a PersistentVolume, whose volume types upstream checks in a different order.
func (f *validator) validatePVSource(s *corev1.PersistentVolumeSpec, at *field.Path) {
	types := volumeTypeValidator{parent: f, path: at}
	if s.HostPath != nil && types.addType("hostPath") {
		f.validateHostPath(s.HostPath, at.Child("hostPath"))
	}
	if s.GCEPersistentDisk != nil && types.addType("gcePersistentDisk") {
		f.validateGCEDisk(s.GCEPersistentDisk, at.Child("persistentDisk"))
	}
	if s.AWSElasticBlockStore != nil && types.addType("awsElasticBlockStore") {
		f.validateAWSDisk(s.AWSElasticBlockStore, at.Child("awsElasticBlockStore"))
	}
	if s.Glusterfs != nil && types.addType("glusterfs") {
		f.validateGlusterfs(s.Glusterfs.EndpointsName, s.Glusterfs.Path, at.Child("glusterfs"))
	}
	if s.Flocker != nil && types.addType("flocker") {
		f.validateFlocker(s.Flocker, at.Child("flocker"))
	}
	if s.NFS != nil && types.addType("nfs") {
		f.validateNFS(s.NFS, at.Child("nfs"))
	}
	if s.RBD != nil && types.addType("rbd") {
		f.validateRBD(s.RBD.CephMonitors, s.RBD.RBDImage, at.Child("rbd"))
	}
	if s.Quobyte != nil && types.addType("quobyte") {
		f.validateQuobyte(s.Quobyte, at.Child("quobyte"))
	}
	if s.CephFS != nil && types.addType("cephFS") && len(s.CephFS.Monitors) == 0 {
		f.addRequired(at.Child("cephfs", "monitors"), "")
	}
	if s.ISCSI != nil && types.addType("iscsi") {
		f.validateISCSI(&corev1.ISCSIVolumeSource{TargetPortal: s.ISCSI.TargetPortal, IQN: s.ISCSI.IQN, Lun: s.ISCSI.Lun,
			InitiatorName: s.ISCSI.InitiatorName}, at.Child("iscsi"))
	}
	if s.Cinder != nil && types.addType("cinder") {
		f.validateRequired(at.Child("cinder", "volumeID"), s.Cinder.VolumeID)
		f.validateSecretReference(s.Cinder.SecretRef, at.Child("cinder", "secretRef"))
	}
	if s.FC != nil && types.addType("fc") {
		f.validateFibreChannel(s.FC, at.Child("fc"))
	}
	if s.FlexVolume != nil { // upstream does not check for an earlier volume type here
		types.found = true
		f.validateRequired(at.Child("flexVolume", "driver"), s.FlexVolume.Driver)
	}
	if s.AzureFile != nil && types.addType("azureFile") {
		f.validateAzureFile(s.AzureFile.SecretName, s.AzureFile.ShareName, at.Child("azureFile"))
	}
	if s.VsphereVolume != nil && types.addType("vsphereVolume") {
		f.validateRequired(at.Child("vsphereVolume", "volumePath"), s.VsphereVolume.VolumePath)
	}
	if s.PhotonPersistentDisk != nil && types.addType("photonPersistentDisk") {
		f.validateRequired(at.Child("photonPersistentDisk", "pdID"), s.PhotonPersistentDisk.PdID)
	}
	if s.PortworxVolume != nil && types.addType("portworxVolume") {
		f.validateRequired(at.Child("portworxVolume", "volumeID"), s.PortworxVolume.VolumeID)
	}
	if s.AzureDisk != nil && types.addType("azureDisk") {
		f.validateAzureDisk(s.AzureDisk, at.Child("azureDisk"))
	}
	if s.ScaleIO != nil && types.addType("scaleIO") {
		f.validateScaleIO(s.ScaleIO.Gateway, s.ScaleIO.System, s.ScaleIO.VolumeName, at.Child("scaleIO"))
	}
	if s.Local != nil && types.addType("local") {
		f.validateRequired(at.Child("local", "path"), s.Local.Path)
		f.validateNoBacksteps(at.Child("local", "path"), s.Local.Path)
		if s.NodeAffinity == nil {
			f.addRequired(at.Child("nodeAffinity"), "Local volume requires node affinity")
		}
	}
	if s.StorageOS != nil && types.addType("storageos") {
		f.validateStorageOS(s.StorageOS.VolumeName, s.StorageOS.VolumeNamespace, at.Child("storageos"))
	}
	if s.CSI != nil && types.addType("csi") {
		// The driver name's syntax is not checked: simulated provisioners create CSI volumes under their own name, even if it is not a
		// valid driver name, such as rancher.io/local-path.
		f.validateRequired(at.Child("csi", "driver"), s.CSI.Driver)
		f.validateRequired(at.Child("csi", "volumeHandle"), s.CSI.VolumeHandle)
		f.validateSecretReference(s.CSI.ControllerPublishSecretRef, at.Child("csi", "controllerPublishSecretRef"))
		f.validateSecretReference(s.CSI.ControllerExpandSecretRef, at.Child("csi", "controllerExpandSecretRef"))
		f.validateSecretReference(s.CSI.NodePublishSecretRef, at.Child("csi", "nodePublishSecretRef"))
		f.validateSecretReference(s.CSI.NodeExpandSecretRef, at.Child("csi", "nodeExpandSecretRef"))
	}
	if !types.found {
		f.addRequired(at, "must specify a volume type")
	}
}

// validateSecretReference validates an optional reference to a Secret in any namespace.
func (f *validator) validateSecretReference(secret *corev1.SecretReference, at *field.Path) {
	if secret != nil {
		f.validateRequired(at.Child("name"), secret.Name)
		f.validateRequired(at.Child("namespace"), secret.Namespace)
	}
}

// validateCSIDriver follows validateCSIDriverSpec in pkg/apis/storage/validation.
func (f *validator) validateCSIDriver(s *storagev1.CSIDriverSpec, at *field.Path) {
	validateOptionalEnum(f, at.Child("fsGroupPolicy"), s.FSGroupPolicy, storagev1.FileFSGroupPolicy, storagev1.NoneFSGroupPolicy,
		storagev1.ReadWriteOnceWithFSTypeFSGroupPolicy)
	for _, mode := range s.VolumeLifecycleModes {
		validateOptionalEnum(f, at.Child("volumeLifecycleModes"), &mode, storagev1.VolumeLifecyclePersistent, storagev1.VolumeLifecycleEphemeral)
	}
	const minTokenSeconds = 10 * 60
	audiences := map[string]bool{}
	for i, request := range s.TokenRequests {
		fieldPath := at.Child("tokenRequests").Index(i)
		f.validateUnique(fieldPath.Child("audience"), audiences, request.Audience)
		if seconds := request.ExpirationSeconds; seconds != nil && *seconds < minTokenSeconds {
			f.addInvalid(fieldPath.Child("expirationSeconds"), *seconds, "may not specify a duration less than 10 minutes")
		}
	}
}

func (f *validator) validatePVUpdate(s, old *corev1.PersistentVolumeSpec) {
	if !equality.Semantic.DeepEqual(s.PersistentVolumeSource, old.PersistentVolumeSource) {
		f.addForbidden(specPath().Child("persistentvolumesource"), "spec.persistentvolumesource is immutable after creation")
	}
	f.validateImmutable(field.NewPath("volumeMode"), s.VolumeMode, old.VolumeMode)
	if old.NodeAffinity != nil && !equality.Semantic.DeepEqual(s.NodeAffinity, old.NodeAffinity) &&
		!equality.Semantic.DeepEqual(s.NodeAffinity, withStableLabels(old.NodeAffinity)) {
		f.addInvalid(field.NewPath("nodeAffinity"), s.NodeAffinity, "field is immutable, except for updating from beta label to GA")
	}
}

// withStableLabels returns a copy of a volume's node affinity in which the beta node labels are replaced by their successors.
func withStableLabels(affinity *corev1.VolumeNodeAffinity) *corev1.VolumeNodeAffinity {
	successors := map[string]string{
		corev1.LabelFailureDomainBetaZone:   corev1.LabelTopologyZone,
		corev1.LabelFailureDomainBetaRegion: corev1.LabelTopologyRegion,
		corev1.LabelInstanceType:            corev1.LabelInstanceTypeStable,
		"beta.kubernetes.io/os":             corev1.LabelOSStable,
		"beta.kubernetes.io/arch":           corev1.LabelArchStable,
	}
	affinity = affinity.DeepCopy()
	if affinity.Required == nil {
		return affinity
	}
	for _, term := range affinity.Required.NodeSelectorTerms {
		for i, e := range term.MatchExpressions {
			term.MatchExpressions[i].Key = cmp.Or(successors[e.Key], e.Key)
		}
	}
	return affinity
}

// validateDataSources validates the object from which a claim's volume is filled.
func (f *validator) validateDataSources(s *corev1.PersistentVolumeClaimSpec, at *field.Path) {
	source, ref := s.DataSource, s.DataSourceRef
	if source != nil {
		f.validateDataSource(source.APIGroup, source.Kind, source.Name, at.Child("dataSource"))
	}
	if ref != nil {
		f.validateDataSource(ref.APIGroup, ref.Kind, ref.Name, at.Child("dataSourceRef"))
	}
	if source != nil && ref != nil && (!ptr.Equal(source.APIGroup, ref.APIGroup) || source.Kind != ref.Kind || source.Name != ref.Name) {
		f.addInvalid(at, at.Child("dataSource").String(), "must match dataSourceRef")
	}
}

func (f *validator) validateDataSource(group *string, kind, name string, at *field.Path) {
	f.validateRequired(at.Child("name"), name)
	f.validateRequired(at.Child("kind"), kind)
	if ptr.Deref(group, "") != "" {
		f.validateDNSSubdomain(at.Child("apiGroup"), *group)
	} else if kind != "PersistentVolumeClaim" {
		f.addInvalid(at, kind, "must be 'PersistentVolumeClaim' when referencing the default apiGroup")
	}
}

func (f *validator) validateAllowedTopologies(terms []corev1.TopologySelectorTerm) {
	for i, term := range terms {
		at := field.NewPath("allowedTopologies").Index(i).Child("matchLabelExpressions")
		keys := map[string]bool{}
		for j, e := range term.MatchLabelExpressions {
			if len(e.Values) == 0 {
				f.addRequired(at.Index(j).Child("values"), "")
			}
			values := map[string]bool{}
			for k, value := range e.Values {
				f.validateUnique(at.Index(j).Child("values").Index(k), values, value)
			}
			f.validateLabelName(at.Index(j).Child("key"), e.Key)
			f.validateUnique(at.Index(j).Child("key"), keys, e.Key)
		}
		if slices.ContainsFunc(terms[:i], func(other corev1.TopologySelectorTerm) bool { return equality.Semantic.DeepEqual(other, term) }) {
			f.add(field.Duplicate(at, ""))
		}
	}
}

// supportedAccessModes returns the valid access modes of a volume.
func (f *validator) supportedAccessModes() []corev1.PersistentVolumeAccessMode {
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadOnlyMany, corev1.ReadWriteMany, corev1.ReadWriteOnce}
	if f.isBeforeMinor(readWriteOncePodMinor) {
		return modes
	}
	return append(modes, corev1.ReadWriteOncePod)
}

func (f *validator) validateAccessModes(modes []corev1.PersistentVolumeAccessMode, detail string, at *field.Path) {
	if len(modes) == 0 {
		f.addRequired(at, detail)
	}
	for _, mode := range modes {
		if !slices.Contains(f.supportedAccessModes(), mode) {
			f.add(field.NotSupported(at, mode, f.supportedAccessModes()))
		}
	}
	if len(modes) > 1 && slices.Contains(modes, corev1.ReadWriteOncePod) {
		f.addForbidden(at, "may not use ReadWriteOncePod with other access modes")
	}
}

// validatePVCSpec follows ValidatePersistentVolumeClaimSpec in pkg/apis/core/validation.
func (f *validator) validatePVCSpec(s *corev1.PersistentVolumeClaimSpec, at *field.Path) {
	f.validateAccessModes(s.AccessModes, "at least 1 access mode is required", at.Child("accessModes"))
	f.validateSelector(s.Selector, at.Child("selector"))
	size := at.Child("resources").Key(string(corev1.ResourceStorage))
	if storage, ok := s.Resources.Requests[corev1.ResourceStorage]; !ok {
		f.addRequired(size, "")
	} else if storage.Sign() <= 0 {
		f.addInvalid(size, storage.String(), "must be greater than zero")
	}
	if c := s.StorageClassName; c != nil && *c != "" {
		f.validateDNSSubdomain(at.Child("storageClassName"), *c)
	}
	validateOptionalEnum(f, at.Child("volumeMode"), s.VolumeMode, corev1.PersistentVolumeBlock, corev1.PersistentVolumeFilesystem)
	f.validateDataSources(s, at)
	if c := s.VolumeAttributesClassName; c != nil && *c != "" {
		f.validateDNSSubdomain(at.Child("volumeAttributesClassName"), *c)
	}
}

func (f *validator) validatePVCUpdate(c, old *corev1.PersistentVolumeClaim) {
	was := old.Spec.DeepCopy()
	if was.VolumeName == "" { // binding an unbound claim may set its volume name
		was.VolumeName = c.Spec.VolumeName
	}
	// the default StorageClass may be assigned retroactively
	was.StorageClassName = cmp.Or(was.StorageClassName, c.Spec.StorageClassName)
	if old.Status.Phase == corev1.ClaimBound {
		if size, set := c.Spec.Resources.Requests[corev1.ResourceStorage]; set && was.Resources.Requests != nil {
			was.Resources.Requests[corev1.ResourceStorage] = size
		}
		was.VolumeAttributesClassName = c.Spec.VolumeAttributesClassName
	}
	if !equality.Semantic.DeepEqual(c.Spec, *was) {
		f.addForbidden(specPath(), "spec is immutable after creation except resources.requests and "+
			"volumeAttributesClassName for bound claims")
	}
	if size := c.Spec.Resources.Requests.Storage(); size.Cmp(*old.Spec.Resources.Requests.Storage()) < 0 &&
		size.Cmp(*old.Status.Capacity.Storage()) <= 0 {
		f.addForbidden(specPath().Child("resources", "requests", "storage"), "field can not be less than status.capacity")
	}
	f.validateImmutable(field.NewPath("volumeMode"), c.Spec.VolumeMode, old.Spec.VolumeMode)
}

func (f *validator) validateStorageClass(c *storagev1.StorageClass) {
	if c.Provisioner == "" {
		f.addRequired(field.NewPath("provisioner"), "")
	} else {
		f.validateQualifiedName(field.NewPath("provisioner"), strings.ToLower(c.Provisioner))
	}
	validateOptionalEnum(f, field.NewPath("reclaimPolicy"), c.ReclaimPolicy, corev1.PersistentVolumeReclaimDelete,
		corev1.PersistentVolumeReclaimRetain)
	validateOptionalEnum(f, field.NewPath("volumeBindingMode"), c.VolumeBindingMode, storagev1.VolumeBindingImmediate,
		storagev1.VolumeBindingWaitForFirstConsumer)
	f.validateAllowedTopologies(c.AllowedTopologies)
}
