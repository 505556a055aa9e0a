package validation

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of the in-tree volume plugins that CSI drivers have replaced (pkg/apis/core/validation/validation.go, v1.34):
// required fields and ranges. Leaves out: the options of FlexVolumes, and most Secret references of PersistentVolumes.

func (f *validator) validateGCEDisk(s *corev1.GCEPersistentDiskVolumeSource, at *field.Path) {
	f.validateRequired(at.Child("pdName"), s.PDName)
	f.validateLUNOrPartition(at.Child("partition"), s.Partition, 1)
}

func (f *validator) validateAWSDisk(s *corev1.AWSElasticBlockStoreVolumeSource, at *field.Path) {
	f.validateRequired(at.Child("volumeID"), s.VolumeID)
	f.validateLUNOrPartition(at.Child("partition"), s.Partition, 1)
}

func (f *validator) validateAzureFile(secret, share string, at *field.Path) {
	f.validateRequired(at.Child("secretName"), secret)
	f.validateRequired(at.Child("shareName"), share)
}

func (f *validator) validateAzureDisk(s *corev1.AzureDiskVolumeSource, at *field.Path) {
	f.validateRequired(at.Child("diskName"), s.DiskName)
	f.validateRequired(at.Child("diskURI"), s.DataDiskURI)
	validateOptionalEnum(f, at.Child("cachingMode"), s.CachingMode, corev1.AzureDataDiskCachingNone, corev1.AzureDataDiskCachingReadOnly,
		corev1.AzureDataDiskCachingReadWrite)
	validateOptionalEnum(f, at.Child("kind"), s.Kind, corev1.AzureDedicatedBlobDisk, corev1.AzureManagedDisk, corev1.AzureSharedBlobDisk)
	prefix := "https://"
	form := "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"
	if s.Kind != nil && *s.Kind == corev1.AzureManagedDisk {
		prefix = "/subscriptions/"
		form = "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}"
	}
	if !strings.HasPrefix(s.DataDiskURI, prefix) {
		f.add(field.NotSupported(at.Child("diskURI"), s.DataDiskURI, []string{form}))
	}
}

func (f *validator) validateGlusterfs(endpoints, path string, at *field.Path) {
	f.validateRequired(at.Child("endpoints"), endpoints)
	f.validateRequired(at.Child("path"), path)
}

func (f *validator) validateFlocker(s *corev1.FlockerVolumeSource, at *field.Path) {
	switch {
	case s.DatasetName == "" && s.DatasetUUID == "":
		f.addRequired(at, "one of datasetName and datasetUUID is required")
	case s.DatasetName != "" && s.DatasetUUID != "":
		f.addInvalid(at, "resource", "datasetName and datasetUUID can not be specified simultaneously")
	}
	if strings.Contains(s.DatasetName, "/") {
		f.addInvalid(at.Child("datasetName"), s.DatasetName, "must not contain '/'")
	}
}

func (f *validator) validateRBD(monitors []string, image string, at *field.Path) {
	if len(monitors) == 0 {
		f.addRequired(at.Child("monitors"), "")
	}
	f.validateRequired(at.Child("image"), image)
}

func (f *validator) validateQuobyte(s *corev1.QuobyteVolumeSource, at *field.Path) {
	const form = "must be a host:port pair or multiple pairs separated by commas"
	if s.Registry == "" {
		f.addRequired(at.Child("registry"), form)
	} else {
		for address := range strings.SplitSeq(s.Registry, ",") {
			if !strings.Contains(address, ":") {
				f.addInvalid(at.Child("registry"), s.Registry, form)
			}
		}
	}
	f.validateRequired(at.Child("volume"), s.Volume)
}

func (f *validator) validateScaleIO(gateway, system, volume string, at *field.Path) {
	f.validateRequired(at.Child("gateway"), gateway)
	f.validateRequired(at.Child("system"), system)
	f.validateRequired(at.Child("volumeName"), volume)
}

func (f *validator) validateStorageOS(name, namespace string, at *field.Path) {
	if name == "" {
		f.addRequired(at.Child("volumeName"), "")
	} else {
		f.validateDNSLabel(at.Child("volumeName"), name)
	}
	if namespace != "" {
		f.validateDNSLabel(at.Child("volumeNamespace"), namespace)
	}
}
