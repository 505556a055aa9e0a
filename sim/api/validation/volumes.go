package validation

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of a pod's volumes and of their mounts (pkg/apis/core/validation/validation.go, v1.34). Leaves out: the
// contents of clusterTrustBundle and podCertificate projections, and the names of the claims of ephemeral volumes.

// volumesByName holds the valid volumes of a pod.
type volumesByName map[string]*corev1.VolumeSource

// validateVolumes validates a pod's volumes and returns the valid ones.
func (f *validator) validateVolumes(volumes []corev1.Volume, at *field.Path) volumesByName {
	if len(volumes) == 0 {
		return nil
	}
	valid := make(volumesByName, len(volumes))
	for i := range volumes {
		v, fieldPath := &volumes[i], at.Index(i)
		before := len(f.errs)
		f.validateVolumeSource(&v.VolumeSource, fieldPath)
		if v.Name == "" {
			f.addRequired(fieldPath.Child("name"), "")
		} else {
			f.validateDNSLabel(fieldPath.Child("name"), v.Name)
		}
		if valid[v.Name] != nil {
			f.add(field.Duplicate(fieldPath.Child("name"), v.Name))
		}
		if len(f.errs) == before {
			valid[v.Name] = &v.VolumeSource
		}
	}
	return valid
}

// volumeTypeValidator checks that a volume has only one type.
type volumeTypeValidator struct {
	parent *validator
	path   *field.Path
	found  bool
}

// addType records that the named volume type is set, and adds an error if another one already is. It reports whether this is the first
// type, the only one whose fields are validated.
func (t *volumeTypeValidator) addType(name string) bool {
	if t.found {
		t.parent.addForbidden(t.path.Child(name), "may not specify more than 1 volume type")
		return false
	}
	t.found = true
	return true
}

// validateVolumeSource validates a volume's source. It checks the volume types in upstream's order, so that the same one is reported if two
// are set. The inconsistent field paths also match upstream.
func (f *validator) validateVolumeSource(s *corev1.VolumeSource, at *field.Path) {
	types := volumeTypeValidator{parent: f, path: at}
	if s.EmptyDir != nil && types.addType("emptyDir") && s.EmptyDir.SizeLimit != nil && s.EmptyDir.SizeLimit.Sign() < 0 {
		f.addForbidden(at.Child("emptyDir", "sizeLimit"), "SizeLimit field must be a valid resource quantity")
	}
	if s.HostPath != nil && types.addType("hostPath") {
		f.validateHostPath(s.HostPath, at.Child("hostPath"))
	}
	if s.GitRepo != nil && types.addType("gitRepo") {
		f.validateRequired(at.Child("gitRepo", "repository"), s.GitRepo.Repository)
		f.validateRelativePath(at.Child("gitRepo", "directory"), s.GitRepo.Directory)
	}
	if s.GCEPersistentDisk != nil && types.addType("gcePersistentDisk") {
		f.validateGCEDisk(s.GCEPersistentDisk, at.Child("persistentDisk"))
	}
	if s.AWSElasticBlockStore != nil && types.addType("awsElasticBlockStore") {
		f.validateAWSDisk(s.AWSElasticBlockStore, at.Child("awsElasticBlockStore"))
	}
	if s.Secret != nil && types.addType("secret") {
		f.validateRequired(at.Child("secret", "secretName"), s.Secret.SecretName)
		f.validateKeyToPathItems(s.Secret.DefaultMode, s.Secret.Items, at.Child("secret"))
	}
	if s.NFS != nil && types.addType("nfs") {
		f.validateNFS(s.NFS, at.Child("nfs"))
	}
	if s.ISCSI != nil && types.addType("iscsi") {
		f.validateISCSI(s.ISCSI, at.Child("iscsi"))
	}
	if s.Glusterfs != nil && types.addType("glusterfs") {
		f.validateGlusterfs(s.Glusterfs.EndpointsName, s.Glusterfs.Path, at.Child("glusterfs"))
	}
	if s.Flocker != nil && types.addType("flocker") {
		f.validateFlocker(s.Flocker, at.Child("flocker"))
	}
	if s.PersistentVolumeClaim != nil && types.addType("persistentVolumeClaim") {
		f.validateRequired(at.Child("persistentVolumeClaim", "claimName"), s.PersistentVolumeClaim.ClaimName)
	}
	if s.RBD != nil && types.addType("rbd") {
		f.validateRBD(s.RBD.CephMonitors, s.RBD.RBDImage, at.Child("rbd"))
	}
	if s.Cinder != nil && types.addType("cinder") {
		f.validateRequired(at.Child("cinder", "volumeID"), s.Cinder.VolumeID)
		f.validateLocalSecretReference(s.Cinder.SecretRef, at.Child("cinder", "secretRef"))
	}
	if s.CephFS != nil && types.addType("cephFS") && len(s.CephFS.Monitors) == 0 {
		f.addRequired(at.Child("cephfs", "monitors"), "")
	}
	if s.Quobyte != nil && types.addType("quobyte") {
		f.validateQuobyte(s.Quobyte, at.Child("quobyte"))
	}
	if s.DownwardAPI != nil && types.addType("downwarAPI") {
		f.validateFileMode(s.DownwardAPI.DefaultMode, at.Child("downwardAPI"), "defaultMode")
		for i := range s.DownwardAPI.Items {
			f.validateDownwardAPIFile(&s.DownwardAPI.Items[i], at.Child("downwardAPI"))
		}
	}
	if s.FC != nil && types.addType("fc") {
		f.validateFibreChannel(s.FC, at.Child("fc"))
	}
	if s.FlexVolume != nil && types.addType("flexVolume") {
		f.validateRequired(at.Child("flexVolume", "driver"), s.FlexVolume.Driver)
	}
	if s.ConfigMap != nil && types.addType("configMap") {
		f.validateRequired(at.Child("configMap", "name"), s.ConfigMap.Name)
		f.validateKeyToPathItems(s.ConfigMap.DefaultMode, s.ConfigMap.Items, at.Child("configMap"))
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
	if s.StorageOS != nil && types.addType("storageos") {
		f.validateStorageOS(s.StorageOS.VolumeName, s.StorageOS.VolumeNamespace, at.Child("storageos"))
		f.validateLocalSecretReference(s.StorageOS.SecretRef, at.Child("storageos", "secretRef"))
	}
	if s.Projected != nil && types.addType("projected") {
		f.validateProjectedVolume(s.Projected, at.Child("projected"))
	}
	if s.ScaleIO != nil && types.addType("scaleIO") {
		f.validateScaleIO(s.ScaleIO.Gateway, s.ScaleIO.System, s.ScaleIO.VolumeName, at.Child("scaleIO"))
	}
	if s.CSI != nil && types.addType("csi") {
		f.validateCSIDriverName(s.CSI.Driver, at.Child("csi", "driver"))
		f.validateLocalSecretReference(s.CSI.NodePublishSecretRef, at.Child("csi", "nodePublishSecretRef"))
	}
	if s.Ephemeral != nil && types.addType("ephemeral") {
		f.validateClaimTemplate(s.Ephemeral.VolumeClaimTemplate, at.Child("ephemeral", "volumeClaimTemplate"))
	}
	if s.Image != nil && types.addType("image") {
		validateEnum(f, at.Child("image", "pullPolicy"), s.Image.PullPolicy, corev1.PullAlways, corev1.PullIfNotPresent, corev1.PullNever)
	}
}

func (f *validator) validateLocalSecretReference(ref *corev1.LocalObjectReference, at *field.Path) {
	if ref != nil {
		f.validateRequired(at.Child("name"), ref.Name)
	}
}

func (f *validator) validateHostPath(s *corev1.HostPathVolumeSource, at *field.Path) {
	if s.Path == "" {
		f.addRequired(at.Child("path"), "")
		return
	}
	f.validateNoBacksteps(at.Child("path"), s.Path)
	validateOptionalEnum(f, at.Child("type"), s.Type, corev1.HostPathUnset, corev1.HostPathBlockDev, corev1.HostPathCharDev,
		corev1.HostPathDirectory, corev1.HostPathDirectoryOrCreate, corev1.HostPathFile, corev1.HostPathFileOrCreate, corev1.HostPathSocket)
}

func (f *validator) validateNFS(s *corev1.NFSVolumeSource, at *field.Path) {
	f.validateRequired(at.Child("server"), s.Server)
	f.validateRequired(at.Child("path"), s.Path)
	if !strings.HasPrefix(s.Path, "/") {
		f.addInvalid(at.Child("path"), s.Path, "must be an absolute path")
	}
}

func (f *validator) validateISCSI(s *corev1.ISCSIVolumeSource, at *field.Path) {
	f.validateRequired(at.Child("targetPortal"), s.TargetPortal)
	if s.IQN == "" {
		f.addRequired(at.Child("iqn"), "")
	} else {
		f.validateISCSIName(at.Child("iqn"), s.IQN)
	}
	f.validateLUNOrPartition(at.Child("lun"), s.Lun, 0)
	if (s.DiscoveryCHAPAuth || s.SessionCHAPAuth) && s.SecretRef == nil {
		f.addRequired(at.Child("secretRef"), "")
	}
	if s.InitiatorName != nil {
		f.validateISCSIName(at.Child("initiatorname"), *s.InitiatorName)
	}
}

// iscsiNamePattern matches the three forms of an iSCSI name (RFC 3720 and RFC 3980).
var iscsiNamePattern = regexp.MustCompile(`^(iqn\.\d{4}-\d{2}\.[[:alnum:].-]+:[^,;*&$|\s]+|eui.[[:alnum:]]{16}|naa.[[:alnum:]]{32})$`)

func (f *validator) validateISCSIName(at *field.Path, name string) {
	switch {
	case !strings.HasPrefix(name, "iqn") && !strings.HasPrefix(name, "eui") && !strings.HasPrefix(name, "naa"):
		f.addInvalid(at, name, "must be valid format starting with iqn, eui, or naa")
	case !iscsiNamePattern.MatchString(name):
		f.addInvalid(at, name, "must be valid format")
	}
}

func (f *validator) validateFibreChannel(s *corev1.FCVolumeSource, at *field.Path) {
	switch {
	case len(s.TargetWWNs) == 0 && len(s.WWIDs) == 0:
		f.addRequired(at.Child("targetWWNs"), "must specify either targetWWNs or wwids, but not both")
	case len(s.TargetWWNs) > 0 && len(s.WWIDs) > 0:
		f.addInvalid(at.Child("targetWWNs"), s.TargetWWNs, "targetWWNs and wwids can not be specified simultaneously")
	}
	switch {
	case len(s.TargetWWNs) == 0:
	case s.Lun == nil:
		f.addRequired(at.Child("lun"), "lun is required if targetWWNs is specified")
	default:
		f.validateLUNOrPartition(at.Child("lun"), *s.Lun, 0)
	}
}

// validateLUNOrPartition checks that a LUN or partition is from 0 to 255. first is the lower bound shown in the error: 1 for a partition,
// where 0 means unset.
func (f *validator) validateLUNOrPartition(at *field.Path, value int32, first int) {
	if value < 0 || value > 255 {
		f.addInvalid(at, value, validation.InclusiveRangeError(first, 255))
	}
}

func (f *validator) validateCSIDriverName(name string, at *field.Path) {
	const maxLength = 63
	f.validateRequired(at, name)
	if len(name) > maxLength {
		f.add(field.TooLong(at, "", maxLength))
	}
	f.addInvalid(at, name, validateSubdomainName(strings.ToLower(name), false)...)
}

// validateClaimTemplate validates the claim template of an ephemeral volume, whose metadata may have only labels and annotations.
func (f *validator) validateClaimTemplate(t *corev1.PersistentVolumeClaimTemplate, at *field.Path) {
	if t == nil {
		f.addRequired(at, "")
		return
	}
	f.validateAnnotations(at.Child("metadata", "annotations"), t.Annotations)
	f.validateLabels(at.Child("metadata", "labels"), t.Labels)
	f.validateOnlyFields(t.ObjectMeta, at.Child("metadata"), "cannot be set", "annotations", "labels")
	f.validatePVCSpec(&t.Spec, at.Child("spec"))
}

// validateOnlyFields forbids the fields of a struct that are set and whose JSON names are not among the allowed.
func (f *validator) validateOnlyFields(object any, at *field.Path, detail string, allowed ...string) {
	value := reflect.ValueOf(object)
	for i := range value.NumField() {
		name, _, _ := strings.Cut(value.Type().Field(i).Tag.Get("json"), ",")
		if !value.Field(i).IsZero() && !slices.Contains(allowed, name) {
			f.addForbidden(at.Child(name), detail)
		}
	}
}

// validateKeyToPathItems validates the default mode and the key-to-path items of a Secret or ConfigMap volume.
func (f *validator) validateKeyToPathItems(defaultMode *int32, items []corev1.KeyToPath, at *field.Path) {
	f.validateFileMode(defaultMode, at, "defaultMode")
	for i, item := range items {
		if item.Key != "" && isPlainFileName(item.Path) && item.Mode == nil {
			continue // fast path: nearly every pod has such an item in its token volume
		}
		fieldPath := at.Child("items").Index(i)
		f.validateRequired(fieldPath.Child("key"), item.Key)
		f.validateFilePath(item.Path, fieldPath)
		f.validateFileMode(item.Mode, fieldPath, "mode")
	}
}

func (f *validator) validateFileMode(mode *int32, parent *field.Path, name string) {
	if mode != nil && (*mode < 0 || *mode > 0o777) {
		f.addInvalid(parent.Child(name), *mode, "must be a number between 0 and 0777 (octal), both inclusive")
	}
}

func isPlainFileName(path string) bool {
	return path != "" && path[0] != '.' && !strings.Contains(path, "/")
}

// validateFilePath validates the field "path" of a file in a volume. The kubelet reserves the names that begin with "..".
func (f *validator) validateFilePath(path string, parent *field.Path) {
	if isPlainFileName(path) {
		return
	}
	at := parent.Child("path")
	f.validateRequired(at, path)
	f.validateRelativePath(at, path)
	if strings.HasPrefix(path, "..") && !strings.HasPrefix(path, "../") {
		f.addInvalid(at, path, "must not start with '..'")
	}
}

func (f *validator) validateRelativePath(at *field.Path, path string) {
	if strings.HasPrefix(path, "/") {
		f.addInvalid(at, path, "must be a relative path")
	}
	f.validateNoBacksteps(at, path)
}

func (f *validator) validateNoBacksteps(at *field.Path, path string) {
	if strings.Contains(path, "..") && slices.Contains(strings.Split(path, "/"), "..") {
		f.addInvalid(at, path, "must not contain '..'")
	}
}

func (f *validator) validateDownwardAPIFile(file *corev1.DownwardAPIVolumeFile, at *field.Path) {
	f.validateFilePath(file.Path, at)
	switch {
	case file.FieldRef != nil:
		f.validateFieldRef(file.FieldRef, at, "metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace", "metadata.uid")
		if file.ResourceFieldRef != nil {
			f.addInvalid(at, "resource", "fieldRef and resourceFieldRef can not be specified simultaneously")
		}
	case file.ResourceFieldRef != nil && file.ResourceFieldRef.ContainerName == "":
		f.addRequired(at.Child("resourceFieldRef", "containerName"), "")
	case file.ResourceFieldRef != nil:
		f.validateResourceFieldRef(file.ResourceFieldRef, at.Child("resourceFieldRef"))
	default:
		f.addRequired(at, "one of fieldRef and resourceFieldRef is required")
	}
	f.validateFileMode(file.Mode, at, "mode")
}

func (f *validator) validateProjectedVolume(v *corev1.ProjectedVolumeSource, at *field.Path) {
	f.validateFileMode(v.DefaultMode, at, "defaultMode")
	paths := map[string]bool{}
	addPath := func(path, source string) {
		if path != "" && paths[path] {
			f.addInvalid(at, source, "conflicting duplicate paths")
		}
		paths[path] = true
	}
	addKeyFiles := func(name string, items []corev1.KeyToPath, at *field.Path) {
		if name == "" {
			f.addRequired(at.Child("name"), "")
		}
		f.validateKeyToPathItems(nil, items, at)
		for _, item := range items {
			addPath(item.Path, name)
		}
	}
	sources := at.Child("sources")
	for i := range v.Sources {
		s, fieldPath := &v.Sources[i], sources.Index(i)
		if s.Secret != nil {
			addKeyFiles(s.Secret.Name, s.Secret.Items, fieldPath.Child("secret"))
		}
		if s.ConfigMap != nil {
			addKeyFiles(s.ConfigMap.Name, s.ConfigMap.Items, fieldPath.Child("configMap"))
		}
		if s.DownwardAPI != nil {
			for j := range s.DownwardAPI.Items {
				file := &s.DownwardAPI.Items[j]
				f.validateDownwardAPIFile(file, fieldPath.Child("downwardAPI"))
				addPath(file.Path, file.Path)
			}
		}
		if token := s.ServiceAccountToken; token != nil {
			if seconds := token.ExpirationSeconds; seconds != nil && *seconds < 10*60 {
				f.addInvalid(fieldPath.Child("serviceAccountToken", "expirationSeconds"), *seconds, "may not specify a duration less than 10 minutes")
			}
			f.validateFilePath(token.Path, at)
		}
		if countTrue(s.Secret != nil, s.ConfigMap != nil, s.DownwardAPI != nil, s.ServiceAccountToken != nil,
			s.ClusterTrustBundle != nil, s.PodCertificate != nil) > 1 {
			f.addForbidden(fieldPath, "may not specify more than 1 volume type per source")
		}
	}
}

func countTrue(conditions ...bool) int {
	n := 0
	for _, condition := range conditions {
		if condition {
			n++
		}
	}
	return n
}

func (f *validator) validateMounts(c *corev1.Container, volumes volumesByName, at *field.Path) {
	paths := map[string]bool{}
	for i := range c.VolumeMounts {
		m, fieldPath := &c.VolumeMounts[i], at.Index(i)
		if m.Name == "" {
			f.addRequired(fieldPath.Child("name"), "")
		}
		if volumes[m.Name] == nil {
			f.add(field.NotFound(fieldPath.Child("name"), m.Name))
		}
		if m.MountPath == "" {
			f.addRequired(fieldPath.Child("mountPath"), "")
		}
		if paths[m.MountPath] {
			f.addInvalid(fieldPath.Child("mountPath"), m.MountPath, "must be unique")
		}
		paths[m.MountPath] = true
		for _, device := range c.VolumeDevices {
			if device.Name == m.Name {
				f.addInvalid(fieldPath.Child("name"), m.Name, "must not already exist in volumeDevices")
			}
			if device.DevicePath == m.MountPath {
				f.addInvalid(fieldPath.Child("mountPath"), m.MountPath, "must not already exist as a path in volumeDevices")
			}
		}
		if m.SubPath != "" && m.SubPathExpr != "" {
			f.addInvalid(fieldPath.Child("subPathExpr"), m.SubPathExpr, "subPathExpr and subPath are mutually exclusive")
		}
		f.validateMountOptions(m, isPrivileged(c), at)
	}
}

// validateMountOptions validates a volume mount's subpaths, propagation and recursiveReadOnly. As upstream, the error paths omit the
// mount's index.
func (f *validator) validateMountOptions(m *corev1.VolumeMount, privileged bool, at *field.Path) {
	if m.SubPath != "" {
		f.validateRelativePath(at.Child("subPath"), m.SubPath)
	}
	if m.SubPathExpr != "" {
		f.validateRelativePath(at.Child("subPathExpr"), m.SubPathExpr)
	}
	if mode := m.MountPropagation; mode != nil {
		validateOptionalEnum(f, at.Child("mountPropagation"), mode, corev1.MountPropagationBidirectional,
			corev1.MountPropagationHostToContainer, corev1.MountPropagationNone)
		if *mode == corev1.MountPropagationBidirectional && !privileged {
			f.addForbidden(at.Child("mountPropagation"), "Bidirectional mount propagation is available only to privileged containers")
		}
	}
	if mode := m.RecursiveReadOnly; mode != nil {
		fieldPath := at.Child("recursiveReadOnly")
		validateOptionalEnum(f, fieldPath, mode, corev1.RecursiveReadOnlyDisabled, corev1.RecursiveReadOnlyEnabled,
			corev1.RecursiveReadOnlyIfPossible)
		enabled := *mode == corev1.RecursiveReadOnlyEnabled || *mode == corev1.RecursiveReadOnlyIfPossible
		if enabled && !m.ReadOnly {
			f.addForbidden(fieldPath, "may only be specified when readOnly is true")
		}
		if enabled && m.MountPropagation != nil && *m.MountPropagation != corev1.MountPropagationNone {
			f.addForbidden(fieldPath, "may only be specified when mountPropagation is None or not specified")
		}
	}
}

func (f *validator) validateVolumeDevices(c *corev1.Container, volumes volumesByName, parent *field.Path) {
	names, paths := map[string]bool{}, map[string]bool{}
	for i, device := range c.VolumeDevices {
		fieldPath := parent.Child("volumeDevices").Index(i)
		f.validateRequired(fieldPath.Child("name"), device.Name)
		if names[device.Name] {
			f.addInvalid(fieldPath.Child("name"), device.Name, "must be unique")
		}
		names[device.Name] = true
		if v := volumes[device.Name]; v == nil {
			f.add(field.NotFound(fieldPath.Child("name"), device.Name))
		} else if v.PersistentVolumeClaim == nil && v.Ephemeral == nil {
			f.addInvalid(fieldPath.Child("name"), device.Name, "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode")
		}
		f.validateRequired(fieldPath.Child("devicePath"), device.DevicePath)
		if paths[device.DevicePath] {
			f.addInvalid(fieldPath.Child("devicePath"), device.DevicePath, "must be unique")
		}
		paths[device.DevicePath] = true
		if slices.Contains(strings.Split(device.DevicePath, "/"), "..") {
			f.addInvalid(fieldPath.Child("devicePath"), device.DevicePath, "can not contain backsteps ('..')")
		}
		for _, m := range c.VolumeMounts {
			if m.Name == device.Name {
				f.addInvalid(fieldPath.Child("name"), device.Name, "must not already exist in volumeMounts")
			}
			if m.MountPath == device.DevicePath {
				f.addInvalid(fieldPath.Child("devicePath"), device.DevicePath, "must not already exist as a path in volumeMounts")
			}
		}
	}
}
