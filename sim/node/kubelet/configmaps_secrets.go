package kubelet

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models the ConfigMaps and Secrets that must exist before a container starts (pkg/kubelet/kubelet_pods.go
// makeEnvironmentVariables, pkg/volume/configmap, secret and projected, v1.36): both the objects and the keys that the
// pod refers to. Leaves out: the cluster's CA certificate, which is assumed to exist, and failures to fetch a
// ServiceAccount token once the kubelet has sent its first heartbeat.

// rootCAConfigMap is the name of the ConfigMap with the cluster's CA certificate, which a controller publishes in every
// namespace.
const rootCAConfigMap = "kube-root-ca.crt"

var errServicesNotRead = errors.New("services have not yet been read at least once, cannot construct envvars")

// checkEnvSources checks that the Services, ConfigMaps and Secrets for a container's environment are available.
func (kl *Kubelet) checkEnvSources(p *sim.Proc, pod *corev1.Pod, spec *corev1.Container) error {
	if kl.options.Release.WaitsForServices && kl.services() == nil && !isStaticPod(pod) {
		return errServicesNotRead
	}
	reader := objectReader{kubelet: kl, proc: p, pod: pod, purpose: readForEnv}
	for _, from := range spec.EnvFrom {
		var err error
		if r := from.ConfigMapRef; r != nil {
			_, err = reader.read(configMapOrSecretKey{false, pod.Namespace, r.Name}, "", r.Optional)
		} else if r := from.SecretRef; r != nil {
			_, err = reader.read(configMapOrSecretKey{true, pod.Namespace, r.Name}, "", r.Optional)
		}
		if err != nil {
			return err
		}
	}
	for _, env := range spec.Env {
		var err error
		if from := env.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
			r := from.ConfigMapKeyRef
			err = reader.checkEnvKey(configMapOrSecretKey{false, pod.Namespace, r.Name}, r.Key, r.Optional)
		} else if from != nil && from.SecretKeyRef != nil {
			r := from.SecretKeyRef
			err = reader.checkEnvKey(configMapOrSecretKey{true, pod.Namespace, r.Name}, r.Key, r.Optional)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkEnvKey checks that the key for one environment variable exists.
func (r *objectReader) checkEnvKey(key configMapOrSecretKey, dataKey string, optional *bool) error {
	has, err := r.read(key, dataKey, optional)
	if err != nil || has {
		return err
	}
	kind := "ConfigMap"
	if key.isSecret {
		kind = "Secret"
	}
	return fmt.Errorf("couldn't find key %s in %s %s/%s", dataKey, kind, key.namespace, key.name)
}

// volumeUse reports whether any container of a pod mounts the named volume, and whether any uses it as a block device.
func volumeUse(pod *corev1.Pod, name string) (isMounted, isDevice bool) {
	note := func(mounts []corev1.VolumeMount, devices []corev1.VolumeDevice) {
		isMounted = isMounted || slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return m.Name == name })
		isDevice = isDevice || slices.ContainsFunc(devices, func(d corev1.VolumeDevice) bool { return d.Name == name })
	}
	for _, containers := range [...][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			note(containers[i].VolumeMounts, containers[i].VolumeDevices)
		}
	}
	return isMounted, isDevice
}

// checkVolumes checks the sources of the volumes that a pod's containers use (processPodVolumes in volumemanager/populator), and
// returns the first volume whose source is unavailable.
func (kl *Kubelet) checkVolumes(p *sim.Proc, pod *corev1.Pod) (volume string, err error) {
	reader := objectReader{kubelet: kl, proc: p, pod: pod, purpose: readForMount}
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		isMounted, isDevice := volumeUse(pod, v.Name)
		switch {
		// Unused volumes do not block a pod, unless it was copied from a real cluster: a trimmed dump may omit its volumeMounts.
		case !isMounted && !isDevice && !kl.runtime.AssumesPodWorks(pod):
			if claim, _ := api.ClaimName(pod, v); claim != "" {
				_ = kl.checkPVCAttached(p, pod, v) // The pod does not wait for an unused volume, but an ephemeral container may mount it later.
			}
		case v.HostPath != nil && kl.runtime.AssumesPodWorks(pod):
			err = createHostPath(kl.machine.Disk(), v.HostPath)
		case v.HostPath != nil:
			err = checkHostPath(kl.machine.Disk(), v.HostPath)
		case v.PersistentVolumeClaim != nil || v.Ephemeral != nil:
			err = kl.checkPVCAttached(p, pod, v)
		default:
			err = reader.checkVolumeSourcesExist(v)
		}
		if err != nil {
			return v.Name, err
		}
	}
	return "", nil
}

// checkVolumeSourcesExist checks that a volume's ConfigMaps and Secrets exist.
func (r *objectReader) checkVolumeSourcesExist(v *corev1.Volume) error {
	switch c, s := v.ConfigMap, v.Secret; {
	case c != nil:
		return r.checkVolumeItemKeys(configMapOrSecretKey{false, r.pod.Namespace, c.Name}, c.Items, c.Optional)
	case s != nil:
		return r.checkVolumeItemKeys(configMapOrSecretKey{true, r.pod.Namespace, s.SecretName}, s.Items, s.Optional)
	case v.Projected != nil:
		return r.checkProjectedVolume(v.Projected)
	}
	return nil
}

// checkHostPath validates a hostPath volume, and creates the path if its type allows that
// (pkg/volume/hostpath/host_path.go checkType, v1.36). In reality, containerd creates the directory for a volume
// without a type.
func checkHostPath(disk *hardware.Disk, v *corev1.HostPathVolumeSource) error {
	kind := corev1.HostPathUnset
	if v.Type != nil {
		kind = *v.Type
	}
	file := resolveHostPath(v)
	isDir, exists := disk.IsDir(file), disk.Exists(file)
	content, _ := disk.Read(file) // content is nil if the path is not a file
	special, _ := content.(hardware.SpecialFile)
	wrong := func(wanted string) error {
		return fmt.Errorf("hostPath type check failed: %s is not a %s", v.Path, wanted)
	}
	switch kind {
	case corev1.HostPathUnset, corev1.HostPathDirectoryOrCreate:
		if !exists {
			disk.MakeDir(file)
		} else if !isDir && kind != corev1.HostPathUnset {
			return wrong("directory")
		}
	case corev1.HostPathDirectory:
		if !isDir {
			return wrong("directory")
		}
	case corev1.HostPathFileOrCreate:
		if !exists {
			return disk.WriteFile(file, nil)
		}
		fallthrough
	case corev1.HostPathFile:
		if isDir || !exists || special != "" {
			return wrong("file")
		}
	case corev1.HostPathSocket:
		if special != hardware.SocketFile {
			return wrong("socket file")
		}
	case corev1.HostPathCharDev:
		if special != hardware.CharDevice {
			return wrong("character device")
		}
	case corev1.HostPathBlockDev:
		if special != hardware.BlockDevice {
			return wrong("block device")
		}
	}
	return nil
}

// resolveHostPath returns the path on the machine that a hostPath volume refers to.
func resolveHostPath(v *corev1.HostPathVolumeSource) string {
	file := path.Clean(v.Path)
	if below, ok := strings.CutPrefix(file+"/", "/var/run/"); ok { // /var/run is a symlink to /run
		file = path.Clean("/run/" + below)
	}
	return file
}

// createHostPath creates the file, directory, socket or device that a hostPath volume requires, unless the path already
// exists.
func createHostPath(disk *hardware.Disk, v *corev1.HostPathVolumeSource) error {
	file := resolveHostPath(v)
	if v.Type == nil || disk.Exists(file) {
		return nil // a path without a type is created when a pod mounts it
	}
	switch *v.Type {
	case corev1.HostPathDirectory:
		disk.MakeDir(file)
	case corev1.HostPathFile:
		return disk.WriteSync(file, hardware.FileBytes(nil))
	case corev1.HostPathSocket:
		return disk.WriteSync(file, hardware.SocketFile)
	case corev1.HostPathCharDev:
		return disk.WriteSync(file, hardware.CharDevice)
	case corev1.HostPathBlockDev:
		return disk.WriteSync(file, hardware.BlockDevice)
	}
	return nil
}

func (r *objectReader) checkProjectedVolume(v *corev1.ProjectedVolumeSource) error {
	for i := range v.Sources {
		if c := v.Sources[i].ConfigMap; c != nil && c.Name != rootCAConfigMap {
			if err := r.checkVolumeItemKeys(configMapOrSecretKey{false, r.pod.Namespace, c.Name}, c.Items, c.Optional); err != nil {
				return err
			}
		}
		if s := v.Sources[i].Secret; s != nil {
			if err := r.checkVolumeItemKeys(configMapOrSecretKey{true, r.pod.Namespace, s.Name}, s.Items, s.Optional); err != nil {
				return err
			}
		}
		if v.Sources[i].ServiceAccountToken != nil && r.purpose == readForMount {
			if err := r.kubelet.checkTokenAvailable(r.proc, r.pod); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkTokenAvailable checks that the API server can issue a pod's token (pkg/kubelet/token). To save requests, it asks only if no
// heartbeat has succeeded since the kubelet started. The token itself comes from Options.TokenSource, so a refusal is ignored.
func (kl *Kubelet) checkTokenAvailable(p *sim.Proc, pod *corev1.Pod) error {
	if kl.Heartbeat() != 0 || isStaticPod(pod) {
		return nil
	}
	bound := &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}
	_, err := kl.client.Do(p, &api.Request{Verb: api.Create, Resource: api.ServiceAccounts, Subresource: "token",
		Namespace: pod.Namespace, Name: pod.Spec.ServiceAccountName,
		Object: &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{BoundObjectRef: bound}}})
	if err == nil || api.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return fmt.Errorf("failed to fetch token: %w", err)
}

// checkVolumeItemKeys checks that a volume's ConfigMap or Secret exists and contains the keys listed in items.
func (r *objectReader) checkVolumeItemKeys(key configMapOrSecretKey, items []corev1.KeyToPath, optional *bool) error {
	if _, err := r.read(key, "", optional); err != nil {
		return err
	}
	for _, item := range items {
		switch has, err := r.read(key, item.Key, optional); {
		case err != nil:
			return err
		case !has && key.isSecret:
			return errors.New("references non-existent secret key: " + item.Key)
		case !has:
			return errors.New("configmap references non-existent config key: " + item.Key)
		}
	}
	return nil
}

// Models what the kubelet's volume manager waits for before it starts a pod with PersistentVolumeClaims
// (pkg/kubelet/volumemanager, pkg/volume/csi/csi_attacher.go WaitForAttach, v1.36): each claim must be bound, and its
// volume attached to this node, unless its driver needs no attachment.

// errVolumeNotAttached means that a volume is not attached yet. The kubelet records no Event for it until the mount times
// out.
var errVolumeNotAttached = errors.New("volume not attached according to node status for volume")

// checkPVCAttached checks that the claim of a pod's volume is bound, and that its PersistentVolume is attached to this node and usable.
func (kl *Kubelet) checkPVCAttached(p *sim.Proc, pod *corev1.Pod, v *corev1.Volume) error {
	name, _ := api.ClaimName(pod, v)
	claim, err := api.GetObject[*corev1.PersistentVolumeClaim](p, kl.client, pod.Namespace, name)
	switch {
	case err != nil:
		return fmt.Errorf("error processing PVC %s/%s: failed to fetch PVC from API server: %w", pod.Namespace, name, err)
	case claim.Spec.VolumeName == "" || claim.Status.Phase != corev1.ClaimBound:
		return fmt.Errorf("error processing PVC %s/%s: PVC is not bound", pod.Namespace, name)
	}
	volume, err := api.GetObject[*corev1.PersistentVolume](p, kl.client, "", claim.Spec.VolumeName)
	if err != nil {
		return err
	}
	if err := kl.checkPersistentVolume(pod, v.Name, volume); err != nil {
		return err
	}
	kl.recordPVCHostDir(api.KeyOf(claim), volume)
	if needed, err := kl.needsAttach(p, volume); err != nil || !needed {
		return err
	}
	a, err := api.GetObject[*storagev1.VolumeAttachment](p, kl.client, "", api.AttachmentName(volume, kl.config.nodeName))
	// The Node authorizer returns Forbidden for a VolumeAttachment that does not exist.
	if api.IsNotFound(err) || apierrors.IsForbidden(err) || err == nil && (!a.Status.Attached || a.DeletionTimestamp != nil) {
		return errVolumeNotAttached
	}
	return err
}

// needsAttach reports whether a volume must be attached to the node. It gets the volume's CSIDriver from the API server, whereas upstream
// reads it from an informer.
func (kl *Kubelet) needsAttach(p *sim.Proc, volume *corev1.PersistentVolume) (bool, error) {
	name := api.CSIDriverName(volume)
	if name == "" || !kl.options.Release.Serves(api.CSIDrivers) {
		return api.VolumeNeedsAttach(volume, nil), nil
	}
	driver, err := api.GetObject[*storagev1.CSIDriver](p, kl.client, "", name)
	if err != nil && !api.IsNotFound(err) {
		return false, err
	}
	return api.VolumeNeedsAttach(volume, driver), nil
}

// checkPersistentVolume checks that a pod uses a PersistentVolume according to its mode (createVolumeSpec), and that a path on the
// machine exists (pkg/volume/local and hostpath). name is the name of the volume in the pod.
func (kl *Kubelet) checkPersistentVolume(pod *corev1.Pod, name string, volume *corev1.PersistentVolume) error {
	mode := ptr.Deref(volume.Spec.VolumeMode, corev1.PersistentVolumeFilesystem)
	isMounted, isDevice := volumeUse(pod, name)
	isProvisioned := volume.Annotations[api.ProvisionedByAnnotation] != "" // the provisioner of a dynamic volume has already created its path
	switch {
	case kl.runtime.AssumesPodWorks(pod):
	case isMounted && mode != corev1.PersistentVolumeFilesystem:
		return fmt.Errorf("volume %s has volumeMode %s, but is specified in volumeMounts", name, mode)
	case isDevice && mode != corev1.PersistentVolumeBlock:
		return fmt.Errorf("volume %s has volumeMode %s, but is specified in volumeDevices", name, mode)
	case isProvisioned || isDevice:
	case volume.Spec.HostPath != nil:
		if err := checkHostPath(kl.machine.Disk(), volume.Spec.HostPath); err != nil {
			return volumePathError{err}
		}
	case volume.Spec.Local != nil && strings.HasPrefix(volume.Spec.Local.Path, "/dev/"): // a block device, which the kubelet formats
	case volume.Spec.Local != nil && !program.IsMachineDir(kl.machine, path.Clean(volume.Spec.Local.Path)):
		return volumePathError{fmt.Errorf("path %q does not exist", volume.Spec.Local.Path)}
	}
	return nil
}
