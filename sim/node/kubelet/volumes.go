package kubelet

import (
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the files of volumes (pkg/volume/configmap, secret, downwardapi and projected, v1.36): each sync of the pod
// brings them up to date, except for those mounted with subPath. Leaves out: owners, modes other than executable,
// read-only mounts, the links through ..data, the signature and expiry of tokens.

// podDir is where the files of a pod lie (pkg/kubelet/kubelet_getters.go).
func podDir(pod *corev1.Pod) string { return "/var/lib/kubelet/pods/" + string(pod.UID) }

// volumeDir is where a volume of a pod lies; "" for a kind whose files are not modelled.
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

// noteClaim remembers where the volume of a claim lies.
func (kl *Kubelet) noteClaim(claim api.Key, volume *corev1.PersistentVolume) {
	if kl.claimDirs == nil {
		kl.claimDirs = map[api.Key]string{}
	}
	switch source := &volume.Spec; {
	case source.HostPath != nil:
		kl.claimDirs[claim] = path.Clean(source.HostPath.Path)
	case source.Local != nil:
		kl.claimDirs[claim] = path.Clean(source.Local.Path)
	default:
		kl.claimDirs[claim] = kl.mountDisk(volume)
	}
}

// mountDisk attaches a network volume to the machine and returns its directory.
func (kl *Kubelet) mountDisk(volume *corev1.PersistentVolume) string {
	dir := "/var/lib/kubelet/plugins/kubernetes.io/csi/" + string(volume.UID) + "/globalmount"
	kl.machine.AttachVolume(dir)
	return dir
}

// fromAPI reports whether the kubelet writes the files of a volume.
func fromAPI(v *corev1.Volume) bool {
	return v.ConfigMap != nil || v.Secret != nil || v.DownwardAPI != nil || v.Projected != nil
}

// mountsOf is what a container sees of the machine's directories (makeMounts). With subPath it gets a copy of what the
// kubelet writes, which later changes do not reach.
func (kl *Kubelet) mountsOf(pod *corev1.Pod, spec *corev1.Container) (mounts []hardware.Mount) {
	for i := range spec.VolumeMounts {
		at := &spec.VolumeMounts[i]
		for j := range pod.Spec.Volumes {
			v := &pod.Spec.Volumes[j]
			if v.Name != at.Name {
				continue
			}
			host := volumeDir(pod, v)
			if claim, _ := api.ClaimName(pod, v); claim != "" {
				host = kl.claimDirs[api.Key{Namespace: pod.Namespace, Name: claim}]
			}
			switch {
			case host == "":
				continue
			case at.SubPath != "" && fromAPI(v):
				host = fmt.Sprintf("%s/volume-subpaths/%s/%s/%d", podDir(pod), v.Name, spec.Name, i)
				_ = kl.writeVolume(pod, v, at.SubPath, host) // on a full disk the file is missing
			case at.SubPath != "" || v.HostPath != nil:
				host = path.Join(host, at.SubPath)
			}
			mounts = append(mounts, hardware.Mount{Path: at.MountPath, Host: host})
		}
	}
	return mounts
}

// volumeFile is a file that the kubelet writes.
type volumeFile struct {
	text string
	runs bool
}

// volumeFiles are those of a volume, by their relative paths.
type volumeFiles map[string]volumeFile

func (files volumeFiles) add(name, text string, mode, otherwise *int32) {
	files[path.Clean(name)] = volumeFile{text, ptr.Deref(mode, ptr.Deref(otherwise, 0))&0o111 != 0}
}

// addKeys adds the keys of a ConfigMap or Secret: those that items name, or all.
func (files volumeFiles) addKeys(data map[string]string, items []corev1.KeyToPath, mode *int32) {
	for key, text := range data { // any order: a file each
		if len(items) == 0 {
			files.add(key, text, nil, mode)
		}
		for _, item := range items {
			if item.Key == key {
				files.add(item.Path, text, item.Mode, mode)
			}
		}
	}
}

// filesOf returns the files of a volume that comes from the API.
func (kl *Kubelet) filesOf(pod *corev1.Pod, v *corev1.Volume) volumeFiles {
	files := volumeFiles{}
	addFields := func(items []corev1.DownwardAPIVolumeFile, mode *int32) {
		for _, item := range items {
			if item.FieldRef != nil {
				text, _ := fieldOf(pod, item.FieldRef.FieldPath)
				files.add(item.Path, text, item.Mode, mode)
			} else if item.ResourceFieldRef != nil {
				files.add(item.Path, kl.resourceOf(pod, "", item.ResourceFieldRef), item.Mode, mode)
			}
		}
	}
	switch {
	case v.ConfigMap != nil:
		files.addKeys(kl.data(sourceKey{false, pod.Namespace, v.ConfigMap.Name}), v.ConfigMap.Items, v.ConfigMap.DefaultMode)
	case v.Secret != nil:
		files.addKeys(kl.data(sourceKey{true, pod.Namespace, v.Secret.SecretName}), v.Secret.Items, v.Secret.DefaultMode)
	case v.DownwardAPI != nil:
		addFields(v.DownwardAPI.Items, v.DownwardAPI.DefaultMode)
	case v.Projected != nil:
		for _, s := range v.Projected.Sources {
			switch mode := v.Projected.DefaultMode; {
			case s.ConfigMap != nil && s.ConfigMap.Name == rootCA:
				text, _ := kl.machine.Disk().ReadFile("/etc/kubernetes/pki/ca.crt") // without it the file is empty
				files.addKeys(map[string]string{"ca.crt": string(text)}, s.ConfigMap.Items, mode)
			case s.ConfigMap != nil:
				files.addKeys(kl.data(sourceKey{false, pod.Namespace, s.ConfigMap.Name}), s.ConfigMap.Items, mode)
			case s.Secret != nil:
				files.addKeys(kl.data(sourceKey{true, pod.Namespace, s.Secret.Name}), s.Secret.Items, mode)
			case s.DownwardAPI != nil:
				addFields(s.DownwardAPI.Items, mode)
			case s.ServiceAccountToken != nil:
				files.add(s.ServiceAccountToken.Path, tokenOf(pod), nil, mode)
			}
		}
	}
	return files
}

// tokenOf is a token that names the ServiceAccount of a pod.
func tokenOf(pod *corev1.Pod) string {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	return encode(`{"alg":"RS256"}`) + "." + encode(`{"iss":"https://kubernetes.default.svc.cluster.local",`+
		`"sub":"system:serviceaccount:`+pod.Namespace+":"+pod.Spec.ServiceAccountName+`"}`) + "." + encode(string(pod.UID))
}

// writeVolume brings the files of a volume in a directory up to date, or only those of a subPath. Errors: the disk is
// full.
func (kl *Kubelet) writeVolume(pod *corev1.Pod, v *corev1.Volume, subPath, dir string) error {
	disk, files, stale := kl.machine.Disk(), kl.filesOf(pod, v), kl.machine.Disk().List(dir)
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
		disk.SetExecutable(at, files[name].runs)
	}
	for _, at := range stale {
		disk.Remove(at)
	}
	return nil
}

// writeFiles writes the ConfigMaps that a pod mounts, which simulated components read; the other volumes follow when a
// container needs them. Errors: the disk is full.
func (kl *Kubelet) writeFiles(pod *corev1.Pod) (volume string, err error) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; v.ConfigMap != nil {
			if err := kl.writeVolume(pod, v, "", volumeDir(pod, v)); err != nil {
				return v.Name, err
			}
		}
	}
	return "", nil
}

// writeVolumes writes all volumes of a pod that come from the API.
func (kl *Kubelet) writeVolumes(pod *corev1.Pod) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; fromAPI(v) {
			_ = kl.writeVolume(pod, v, "", volumeDir(pod, v)) // on a full disk the files stay as they are
		}
	}
}

// furnish writes the files that a container gets from the kubelet, when a command or a server in it first needs them.
// From then on the pod's syncs keep its volumes up to date.
func (kl *Kubelet) furnish(pod *corev1.Pod, sandbox *containerd.Sandbox, hostPath func(string) string) {
	for _, file := range [...][2]string{{"/etc/hostname", kl.hostname(pod) + "\n"},
		{"/etc/hosts", kl.hosts(pod, sandbox.IP)}, {"/etc/resolv.conf", kl.resolvConf(pod)}} {
		if at := hostPath(file[0]); !kl.machine.Disk().Exists(at) { // else a volume has it
			_ = kl.machine.Disk().WriteFile(at, []byte(file[1])) // on a full disk it is missing
		}
	}
	if w := kl.workers.get(pod.UID); w != nil && kl.scope.Alive() {
		if pod = w.pod; hasOwnFiles(pod) {
			w.follows = true
			w.rouse()
		}
	}
	kl.writeVolumes(pod)
}

// hasOwnFiles reports whether a pod has a volume from the API besides that of its ServiceAccount.
func hasOwnFiles(pod *corev1.Pod) bool {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; fromAPI(v) && !strings.HasPrefix(v.Name, "kube-api-access-") {
			return true
		}
	}
	return false
}

// followsFiles reports whether the syncs of a pod are to keep its volumes up to date. To save requests, they do not for
// the add-ons and for unknown images, until a command runs there.
func followsFiles(pod *corev1.Pod, status containerd.PodStatus) bool {
	return hasOwnFiles(pod) && slices.ContainsFunc(status.Containers, func(c *containerd.Container) bool {
		return c.Unpacked() || c.Known() && pod.Namespace != metav1.NamespaceSystem
	})
}

// refreshFiles reads a pod's ConfigMaps and Secrets again, and writes its volumes. The real kubelet watches them, so
// the pod's worker does not wait for the answers.
func (kl *Kubelet) refreshFiles(pod *corev1.Pod) {
	kl.scope.Go("volumes", func(p *sim.Proc) {
		for _, held := range kl.sources { // any order: each is another object
			if slices.Contains(held.pods, pod.UID) {
				held.stale = true
			}
		}
		for i := range pod.Spec.Volumes {
			_ = kl.missingObject(p, pod, &pod.Spec.Volumes[i]) // the cache keeps what cannot be read
		}
		if w := kl.workers.get(pod.UID); w != nil && w.mounted {
			kl.writeVolumes(pod)
		}
	})
}

// removeFiles removes what lies in the volumes of a pod that go with it.
func (kl *Kubelet) removeFiles(pod *corev1.Pod) {
	dir := podDir(pod)
	if len(kl.machine.Disk().List(dir)) > 0 || slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.EmptyDir != nil
	}) {
		kl.machine.Disk().Remove(dir)
	}
}
