package kubelet

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the files in volumes (pkg/volume/configmap, secret, downwardapi and projected, v1.36): each pod sync updates
// them, except for those mounted with subPath. For an add-on or an unknown image in which no command has run yet, refreshSkippedVolumes
// does this instead, about as often. Leaves out: file owners, the permissions that fsGroup adds, the ..data symlinks, and the expiry of
// tokens.

// podDir returns the host directory for a pod's files (pkg/kubelet/kubelet_getters.go).
func podDir(pod *corev1.Pod) string { return "/var/lib/kubelet/pods/" + string(pod.UID) }

// volumeDir returns the host directory of a pod's volume, or "" for a volume type whose files are not modeled.
func volumeDir(pod *corev1.Pod, v *corev1.Volume) string {
	plugin := ""
	switch {
	case v.HostPath != nil:
		return v.HostPath.Path
	case v.ConfigMap != nil:
		plugin = "configmap"
	case v.Secret != nil:
		plugin = "secret"
	case v.DownwardAPI != nil:
		plugin = "downward-api"
	case v.Projected != nil:
		plugin = "projected"
	case v.EmptyDir != nil:
		plugin = "empty-dir"
	default:
		return ""
	}
	return "/var/lib/kubelet/pods/" + string(pod.UID) + "/volumes/kubernetes.io~" + plugin + "/" + v.Name
}

// recordPVCHostDir records the host directory of a claim's volume.
func (kl *Kubelet) recordPVCHostDir(claim api.Key, volume *corev1.PersistentVolume) {
	if kl.pvcHostDirs == nil {
		kl.pvcHostDirs = map[api.Key]string{}
	}
	switch source := &volume.Spec; {
	case source.HostPath != nil:
		kl.pvcHostDirs[claim] = path.Clean(source.HostPath.Path)
	case source.Local != nil:
		kl.pvcHostDirs[claim] = path.Clean(source.Local.Path)
	default:
		kl.pvcHostDirs[claim] = kl.mountDisk(volume)
	}
}

// mountDisk attaches a network volume to the machine and returns its directory. The directory is named after the storage
// that the PersistentVolume refers to, so a restored or recreated PersistentVolume finds the old files.
func (kl *Kubelet) mountDisk(volume *corev1.PersistentVolume) string {
	storage := volume.Spec.PersistentVolumeSource.String()
	if csi := volume.Spec.CSI; csi != nil {
		storage = csi.Driver + "/" + csi.VolumeHandle
	}
	dir := fmt.Sprintf("/var/lib/kubelet/plugins/kubernetes.io/csi/%x/globalmount", sha256.Sum256([]byte(storage)))
	kl.machine.AttachVolume(dir)
	return dir
}

// isAPIBackedVolume reports whether the kubelet writes a volume's files from API objects.
func isAPIBackedVolume(v *corev1.Volume) bool {
	return v.ConfigMap != nil || v.Secret != nil || v.DownwardAPI != nil || v.Projected != nil
}

// containerMounts returns a container's host mounts (makeMounts). A subPath mount of an API volume gets a copy of the files,
// so it does not see later updates. variables returns the container's environment. It fails if a subPathExpr is invalid.
func (kl *Kubelet) containerMounts(pod *corev1.Pod, spec *corev1.Container, variables func() map[string]string) ([]hardware.Mount, error) {
	var mounts []hardware.Mount
	for i := range spec.VolumeMounts {
		at := &spec.VolumeMounts[i]
		subPath, err := expandSubPath(at, variables)
		// Ignore the error in a copy of a real cluster: its Secrets have no values, so a variable in subPathExpr may be empty.
		if err != nil && !kl.runtime.AssumesPodWorks(pod) {
			return nil, err
		}
		for j := range pod.Spec.Volumes {
			v := &pod.Spec.Volumes[j]
			if v.Name != at.Name {
				continue
			}
			host := volumeDir(pod, v)
			kl.mountMemoryVolume(v.EmptyDir, host)
			if claim, _ := api.ClaimName(pod, v); claim != "" {
				host = kl.pvcHostDirs[api.Key{Namespace: pod.Namespace, Name: claim}]
			}
			switch {
			case host == "":
				continue
			case subPath != "" && isAPIBackedVolume(v):
				host = fmt.Sprintf("%s/volume-subpaths/%s/%s/%d", podDir(pod), v.Name, spec.Name, i)
				_ = kl.writeVolume(pod, v, subPath, host) // on a full disk, the file is simply missing
			case subPath != "" || v.HostPath != nil:
				host = path.Join(host, subPath)
			}
			readOnly := at.ReadOnly || isAPIBackedVolume(v) || v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ReadOnly
			mounts = append(mounts, hardware.Mount{Path: at.MountPath, HostPath: host, ReadOnly: readOnly})
		}
	}
	return mounts, nil
}

// expandSubPath returns a mount's subPath, or its subPathExpr with the variables expanded (container.ExpandContainerVolumeMounts).
// It fails if a variable is unset or empty, or if the result leaves the volume.
func expandSubPath(mount *corev1.VolumeMount, variables func() map[string]string) (string, error) {
	if mount.SubPathExpr == "" {
		return mount.SubPath, nil
	}
	var missing []string
	for _, reference := range variableReference.FindAllString(mount.SubPathExpr, -1) {
		if name := strings.Trim(reference, "$()"); reference != "$$" && variables()[name] == "" {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	subPath := expandVariables(mount.SubPathExpr, variables)
	switch {
	case len(missing) > 0:
		return "", fmt.Errorf("missing value for %s", strings.Join(slices.Compact(missing), ", "))
	case path.IsAbs(subPath):
		return "", fmt.Errorf("error SubPath `%s` must not be an absolute path", subPath)
	case slices.Contains(strings.Split(subPath, "/"), ".."):
		return "", fmt.Errorf("unable to provision SubPath `%s`: must not contain '..'", subPath)
	}
	return subPath, nil
}

// mountMemoryVolume mounts a tmpfs for an emptyDir with medium Memory, with the size of its sizeLimit (calculateEmptyDirMemorySize in
// pkg/volume/emptydir, v1.36). v is nil for other volumes.
func (kl *Kubelet) mountMemoryVolume(v *corev1.EmptyDirVolumeSource, dir string) {
	if v == nil || v.Medium != corev1.StorageMediumMemory {
		return
	}
	size := kl.machine.MemoryCapacity()
	if v.SizeLimit != nil && v.SizeLimit.Sign() > 0 && kl.options.Release.SizedMemoryVolumes {
		size = min(size, v.SizeLimit.Value())
	}
	kl.machine.MountTmpfs(dir, size)
}

// volumeFile is a file that the kubelet writes into a volume.
type volumeFile struct {
	text string
	mode hardware.FileMode
}

// volumeFiles maps the relative paths in a volume to their files.
type volumeFiles map[string]volumeFile

func (files volumeFiles) add(name, text string, mode, otherwise *int32) {
	files[path.Clean(name)] = volumeFile{text, hardware.FileMode(ptr.Deref(mode, ptr.Deref(otherwise, corev1.ConfigMapVolumeSourceDefaultMode)))}
}

// addKeys adds a file for each key of a ConfigMap or Secret that items lists, or for all keys if items is empty. If two items
// have the same path, the later one wins (MakePayload in pkg/volume/configmap).
func (files volumeFiles) addKeys(data map[string]string, items []corev1.KeyToPath, mode *int32) {
	if len(items) == 0 {
		for key, text := range data { // any order: each key becomes its own file
			files.add(key, text, nil, mode)
		}
	}
	for _, item := range items {
		if text, ok := data[item.Key]; ok {
			files.add(item.Path, text, item.Mode, mode)
		}
	}
}

// projectVolumeFiles returns the files of a volume that is built from API objects.
func (kl *Kubelet) projectVolumeFiles(pod *corev1.Pod, v *corev1.Volume) volumeFiles {
	files := volumeFiles{}
	addFields := func(items []corev1.DownwardAPIVolumeFile, mode *int32) {
		for _, item := range items {
			if item.FieldRef != nil {
				text, _ := podFieldValue(pod, item.FieldRef.FieldPath)
				files.add(item.Path, text, item.Mode, mode)
			} else if item.ResourceFieldRef != nil {
				files.add(item.Path, kl.resourceFieldValue(pod, "", item.ResourceFieldRef), item.Mode, mode)
			}
		}
	}
	switch {
	case v.ConfigMap != nil:
		data := kl.configMapOrSecretData(configMapOrSecretKey{false, pod.Namespace, v.ConfigMap.Name}, v.ConfigMap.Optional)
		files.addKeys(data, v.ConfigMap.Items, v.ConfigMap.DefaultMode)
	case v.Secret != nil:
		data := kl.configMapOrSecretData(configMapOrSecretKey{true, pod.Namespace, v.Secret.SecretName}, v.Secret.Optional)
		files.addKeys(data, v.Secret.Items, v.Secret.DefaultMode)
	case v.DownwardAPI != nil:
		addFields(v.DownwardAPI.Items, v.DownwardAPI.DefaultMode)
	case v.Projected != nil:
		for _, s := range v.Projected.Sources {
			switch mode := v.Projected.DefaultMode; {
			case s.ConfigMap != nil && s.ConfigMap.Name == rootCAConfigMap:
				// if the CA certificate is missing, the file is empty
				text, _ := kl.machine.Disk().ReadFile("/etc/kubernetes/pki/ca.crt")
				files.addKeys(map[string]string{"ca.crt": string(text)}, s.ConfigMap.Items, mode)
			case s.ConfigMap != nil:
				data := kl.configMapOrSecretData(configMapOrSecretKey{false, pod.Namespace, s.ConfigMap.Name}, s.ConfigMap.Optional)
				files.addKeys(data, s.ConfigMap.Items, mode)
			case s.Secret != nil:
				data := kl.configMapOrSecretData(configMapOrSecretKey{true, pod.Namespace, s.Secret.Name}, s.Secret.Optional)
				files.addKeys(data, s.Secret.Items, mode)
			case s.DownwardAPI != nil:
				addFields(s.DownwardAPI.Items, mode)
			case s.ServiceAccountToken != nil:
				if s.ServiceAccountToken.Audience != "" && !kl.runtime.AssumesPodWorks(pod) {
					kl.machine.ReportUnmodeled("the audience of a projected token has no effect",
						"a real API server refuses a token that is meant for another audience")
				}
				files.add(s.ServiceAccountToken.Path, kl.serviceAccountToken(pod), nil, mode)
			}
		}
	}
	return files
}

// serviceAccountToken returns the current token of a pod.
func (kl *Kubelet) serviceAccountToken(pod *corev1.Pod) string {
	if kl.options.TokenSource == nil {
		return ""
	}
	since := kl.kernel.Now()
	if w := kl.workers.get(pod.UID); w != nil {
		since = w.createdAt
	}
	return kl.options.TokenSource(pod, since)()
}

// writeVolume updates a volume's files in dir, or only those under subPath. It fails if the disk is full.
func (kl *Kubelet) writeVolume(pod *corev1.Pod, v *corev1.Volume, subPath, dir string) error {
	disk := kl.machine.Disk()
	files := kl.projectVolumeFiles(pod, v)
	stale := kl.machine.Disk().List(dir)
	prefix := strings.TrimSuffix(path.Clean("/"+subPath), "/") + "/"
	for _, name := range slices.Sorted(maps.Keys(files)) {
		rest, inside := strings.CutPrefix("/"+name+"/", prefix)
		if !inside {
			continue
		}
		at := path.Join(dir, rest)
		stale = slices.DeleteFunc(stale, func(other string) bool { return other == at })
		if now, err := disk.ReadFile(at); err == nil && string(now) == files[name].text {
			continue
		}
		if err := disk.WriteFile(at, []byte(files[name].text)); err != nil {
			return err
		}
		disk.SetMode(at, files[name].mode)
	}
	for _, at := range stale {
		disk.Remove(at)
	}
	return nil
}

// writeConfigMapVolumes writes a pod's ConfigMap volumes, which simulated components read. Other volumes are written
// when a container first needs them. It fails if the disk is full.
func (kl *Kubelet) writeConfigMapVolumes(pod *corev1.Pod) (volume string, err error) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; v.ConfigMap != nil {
			if err := kl.writeVolume(pod, v, "", volumeDir(pod, v)); err != nil {
				return v.Name, err
			}
		}
	}
	return "", nil
}

// writeVolumes writes all of a pod's volumes that are built from API objects.
func (kl *Kubelet) writeVolumes(pod *corev1.Pod) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; isAPIBackedVolume(v) {
			_ = kl.writeVolume(pod, v, "", volumeDir(pod, v)) // on a full disk, the files keep their old content
		}
	}
}

// writeMissingVolumes is like writeVolumes, but skips the volumes that already have files.
func (kl *Kubelet) writeMissingVolumes(pod *corev1.Pod) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; isAPIBackedVolume(v) && len(kl.machine.Disk().List(volumeDir(pod, v))) == 0 {
			_ = kl.writeVolume(pod, v, "", volumeDir(pod, v)) // on a full disk, the files are simply missing
		}
	}
}

// containerFilesWriter returns the value of ContainerConfig.WriteKubeletFiles for a container in the given sandbox.
func (w *podWorker) containerFilesWriter(sandbox *containerd.Sandbox) func(hostPath func(string) string) {
	return func(hostPath func(string) string) { w.kubelet.writeContainerFiles(w.pod, sandbox, hostPath) }
}

// adoptContainers makes this kubelet write the files of containers that an earlier kubelet process started, because that process's cache is
// no longer updated. The pod's volumes must be mounted, so that their ConfigMaps and Secrets are in the cache.
func (w *podWorker) adoptContainers(status containerd.PodStatus) {
	if w.adoptedContainers {
		return
	}
	w.adoptedContainers = true
	for _, sandbox := range status.Sandboxes {
		for _, c := range status.Containers {
			if c.SandboxID == sandbox.ID {
				c.WriteKubeletFiles = w.containerFilesWriter(sandbox)
			}
		}
	}
}

// writeContainerFiles writes the files that the kubelet provides to a container, when a command or server in it first
// needs them. From then on, each pod sync refreshes the pod's volumes.
func (kl *Kubelet) writeContainerFiles(pod *corev1.Pod, sandbox *containerd.Sandbox, hostPath func(string) string) {
	for _, file := range [...][2]string{{"/etc/hostname", kl.hostname(pod) + "\n"},
		{"/etc/hosts", kl.hostsFile(pod, sandbox.IP)}, {"/etc/resolv.conf", kl.resolvConf(pod, sandbox)}} {
		if at := hostPath(file[0]); !kl.machine.Disk().Exists(at) { // do not overwrite a file that a volume provides
			_ = kl.machine.Disk().WriteFile(at, []byte(file[1])) // on a full disk, the file is simply missing
		}
	}
	if !kl.scope.Alive() { // a later kubelet may have written newer files
		kl.writeMissingVolumes(pod)
		return
	}
	if w := kl.workers.get(pod.UID); w != nil {
		pod = w.pod
		kl.refreshToken(w)
		if hasNonTokenAPIVolumes(pod) {
			w.refreshesVolumes = true
			w.wake()
		}
	}
	kl.writeVolumes(pod)
}

// refreshToken writes a pod's token volume, now and whenever the token is due to be replaced.
func (kl *Kubelet) refreshToken(w *podWorker) {
	w.tokenTimer.Stop()
	if w.terminating {
		return
	}
	for i := range w.pod.Spec.Volumes {
		if v := &w.pod.Spec.Volumes[i]; v.Projected != nil && strings.HasPrefix(v.Name, "kube-api-access-") {
			_ = kl.writeVolume(w.pod, v, "", volumeDir(w.pod, v)) // on a full disk, the old token stays
			next := tickAtOrAfter(w.createdAt, kl.kernel.Now()+1, controlplane.TokenRefreshInterval)
			w.tokenTimer = kl.scope.At(next, "token refresh", func() { kl.refreshToken(w) })
			return
		}
	}
}

// hasNonTokenAPIVolumes reports whether a pod has an API volume other than its ServiceAccount token volume.
func hasNonTokenAPIVolumes(pod *corev1.Pod) bool {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; isAPIBackedVolume(v) && !strings.HasPrefix(v.Name, "kube-api-access-") {
			return true
		}
	}
	return false
}

// needsVolumeRefresh reports whether pod syncs must keep the pod's volumes up to date. To save requests, add-ons and
// unknown images are left to refreshSkippedVolumes until a command runs in them.
func needsVolumeRefresh(pod *corev1.Pod, status containerd.PodStatus) bool {
	return hasNonTokenAPIVolumes(pod) && slices.ContainsFunc(status.Containers, func(c *containerd.Container) bool {
		return c.ImageUnpacked() || c.ImageContentsKnown() && pod.Namespace != metav1.NamespaceSystem
	})
}

// refreshSkippedVolumes refreshes the ConfigMap and Secret volumes that pod syncs skip (see needsVolumeRefresh), so that the first command
// in such a pod finds current files. It sends requests only for pods whose objects have changed. It needs no timer: it is called when the
// API server confirms a heartbeat, and runs at most once per syncFrequency.
func (kl *Kubelet) refreshSkippedVolumes() {
	now := kl.kernel.Now()
	if kl.options.StoredRevision == nil || now.Sub(kl.lastSkippedVolumeCheck) < kl.config.syncFrequency {
		return
	}
	kl.lastSkippedVolumeCheck = now
	needsRefresh := map[types.UID]bool{}
	for key, held := range kl.configMapSecretCache { // any order: this only collects pods
		if !held.hasChanged && !kl.isOutdated(key, held) {
			continue
		}
		held.hasChanged = false
		for uid, inVolume := range held.pods { // any order: this only collects pods
			needsRefresh[uid] = needsRefresh[uid] || inVolume
		}
	}
	for _, w := range kl.workers.inCreationOrder {
		if w.skipsVolumeRefresh() && needsRefresh[w.pod.UID] {
			kl.refreshVolumeFiles(w.pod)
		}
	}
}

// skipsVolumeRefresh reports whether a pod has mounted volumes that its syncs do not refresh.
func (w *podWorker) skipsVolumeRefresh() bool {
	return w.volumesMounted && !w.refreshesVolumes && !w.terminating
}

// refreshVolumeFiles fetches a pod's ConfigMaps and Secrets again and rewrites its volumes. It runs in the background,
// because the real kubelet uses watches and its pod worker never waits for them.
func (kl *Kubelet) refreshVolumeFiles(pod *corev1.Pod) {
	kl.scope.Go("volumes", func(p *sim.Proc) {
		reader := objectReader{kubelet: kl, proc: p, pod: pod, purpose: readForRefresh}
		for i := range pod.Spec.Volumes {
			_ = reader.checkVolumeSourcesExist(&pod.Spec.Volumes[i]) // if a fetch fails, the cached object is kept
		}
		switch w := kl.workers.get(pod.UID); {
		case w == nil || w.terminated: // the pod ended during the reads; remove the cache references that they added
			kl.releaseConfigMapsAndSecrets(pod)
		case w.volumesMounted:
			kl.writeVolumes(pod)
		}
	})
}

// removeVolumeFiles deletes the contents of the volumes that share a pod's lifetime.
func (kl *Kubelet) removeVolumeFiles(pod *corev1.Pod) {
	dir := podDir(pod)
	kl.machine.UnmountTmpfs(dir)
	if len(kl.machine.Disk().List(dir)) > 0 || slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.EmptyDir != nil
	}) {
		kl.machine.Disk().Remove(dir)
	}
}
