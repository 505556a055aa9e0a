package kubelet

import (
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/quantity"
	"ksim/sim/api/validation"
	"ksim/sim/hardware"
)

// Models static pods (pkg/kubelet/config/{file,file_linux,common}.go, pod/mirror_client.go, v1.36): manifests that are
// read at startup, on every inotify event and every 20 seconds, a UID that is the hash of the manifest, and mirror pods
// in the API. The periodic read goes through the files in the order of their names, and the last one that describes a
// pod wins. It runs only when it can find something new: after an event that leaves a file unparsable, renames a pod,
// or concerns a pod that several files describe.
// Leaves out: manifests from a URL.

// fileSource reads static pods from the manifest directory.
type fileSource struct {
	kubelet         *Kubelet
	dir             string
	pods            map[string]*corev1.Pod // static pods by full name
	podNameByFile   map[string]string      // the full name of the pod in each manifest file
	podNamesInOrder []string               // full names in order of arrival
	timer           sim.Timer
}

func (f *fileSource) init(kl *Kubelet) {
	f.kubelet, f.dir = kl, kl.config.staticPodPath
	f.pods, f.podNameByFile = map[string]*corev1.Pod{}, map[string]string{}
}

func (f *fileSource) start() {
	if f.dir == "" {
		f.kubelet.fileSourceReady = true
		return
	}
	f.kubelet.machine.Disk().Watch(f.dir, f.kubelet.scope, f.onFileEvent)
	f.readAll()
	f.kubelet.fileSourceReady = true
	f.kubelet.scheduleHousekeeping()
}

// readAll rereads the whole manifest directory. Pods whose files are missing or unreadable are removed.
func (f *fileSource) readAll() {
	pods := map[string]*corev1.Pod{}
	files := map[string]string{}
	var order []string
	for _, file := range f.kubelet.machine.Disk().List(f.dir) {
		if !path.IsAbs(file) {
			file = path.Join(f.dir, file)
		}
		if path.Dir(file) != path.Clean(f.dir) {
			continue
		}
		pod, err := f.parse(file)
		if err != nil {
			f.kubelet.logError("Could not process manifest file", fmt.Errorf("%s: %w", file, err), "path", file)
			f.reportInvalidManifest(file, err)
			continue
		}
		if pod == nil {
			continue
		}
		name := podFullName(pod.Namespace, pod.Name)
		if pods[name] == nil {
			order = append(order, name)
		}
		pods[name], files[file] = pod, name
	}
	f.replacePods(pods, order)
	f.podNameByFile = files
}

// onFileEvent handles an inotify event for a file that was written, created, moved or removed.
func (f *fileSource) onFileEvent(file string) {
	if path.Dir(file) != path.Clean(f.dir) || strings.HasPrefix(path.Base(file), ".") {
		return
	}
	pods := map[string]*corev1.Pod{}
	order := append([]string(nil), f.podNamesInOrder...)
	for name, pod := range f.pods { // any order: the entries are copied into another map
		pods[name] = pod
	}
	if !f.kubelet.machine.Disk().Exists(file) {
		name := f.podNameByFile[file]
		delete(pods, name)
		delete(f.podNameByFile, file)
		if f.countFilesOf(name) > 0 {
			f.scheduleReadAll()
		}
		f.replacePods(pods, order)
		return
	}
	pod, err := f.parse(file)
	if err != nil {
		f.kubelet.logError("Unable to process watch event", fmt.Errorf("can't process config file %q: %[1]s: %w", file, err))
		f.reportInvalidManifest(file, err)
		f.scheduleReadAll()
		return
	}
	if pod == nil {
		return
	}
	name := podFullName(pod.Namespace, pod.Name)
	if pods[name] == nil {
		order = append(order, name)
	}
	previous, known := f.podNameByFile[file]
	pods[name], f.podNameByFile[file] = pod, name
	if known && previous != name || f.countFilesOf(name) > 1 {
		f.scheduleReadAll()
	}
	f.replacePods(pods, order)
}

// countFilesOf returns how many manifest files describe the pod with the given full name.
func (f *fileSource) countFilesOf(name string) (count int) {
	for _, described := range f.podNameByFile { // any order: the entries are only counted
		if described == name {
			count++
		}
	}
	return count
}

// scheduleReadAll schedules a full read of the directory for the next fileCheckFrequency tick. Other ticks are skipped.
func (f *fileSource) scheduleReadAll() {
	if !f.timer.Pending() {
		due := tickAtOrAfter(f.kubelet.syncLoopStartTime, f.kubelet.kernel.Now()+1, f.kubelet.config.fileCheckFrequency)
		f.timer = f.kubelet.scope.At(due, "read manifests", f.readAll)
	}
}

func (f *fileSource) reportInvalidManifest(file string, err error) {
	f.kubelet.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "InvalidManifest", Object: "node/" + f.kubelet.config.nodeName,
		Message: "can't process manifest file " + file + ": " + err.Error()})
}

// replacePods replaces the set of static pods and sends the difference to the sync loop: removals first, then
// additions.
func (f *fileSource) replacePods(pods map[string]*corev1.Pod, order []string) {
	was, before := f.pods, f.podNamesInOrder
	f.pods, f.podNamesInOrder = pods, nil
	for _, name := range before {
		if pod := was[name]; pod != nil && (pods[name] == nil || pods[name].UID != pod.UID) {
			f.kubelet.removePod(pod)
		}
	}
	for _, name := range order {
		pod := pods[name]
		if pod == nil {
			continue
		}
		f.podNamesInOrder = append(f.podNamesInOrder, name)
		if old := was[name]; old == nil || old.UID != pod.UID {
			f.kubelet.addPod(pod)
		} else {
			pods[name] = old
		}
	}
}

// parse parses a manifest as a static pod. It returns nil for a hidden file, which is ignored (tryDecodeSinglePod).
func (f *fileSource) parse(file string) (*corev1.Pod, error) {
	if strings.HasPrefix(path.Base(file), ".") {
		return nil, nil
	}
	pod, rendered, err := f.decode(file)
	switch {
	case err != nil:
		return nil, fmt.Errorf("couldn't parse as pod(%w), please check config file", err)
	case pod.Name == "":
		return nil, errors.New("invalid pod: name is needed for the pod")
	}
	f.applyDefaults(pod, file)
	if rendered {
		return pod, nil
	}
	if wrong, _ := validation.ValidateCreate(pod, f.kubelet.options.Release.Minor); len(wrong) > 0 {
		return nil, fmt.Errorf("invalid pod: %v", wrong)
	}
	if needs := referencedAPIObjects(pod); needs != "" && f.kubelet.options.Release.StaticPodsRefuseReferences {
		return nil, errors.New("static pods may not reference " + needs)
	}
	return pod, nil
}

// decode reads a manifest file. rendered is true if the file is unchanged since the installer wrote it.
func (f *fileSource) decode(file string) (pod *corev1.Pod, rendered bool, err error) {
	content, err := f.kubelet.machine.Disk().Read(file)
	if err != nil {
		return nil, false, err
	}
	if r, ok := content.(*hardware.LazyFileText); ok {
		if pod, ok := r.SourceValue.(*corev1.Pod); ok {
			return pod.DeepCopy(), true, nil
		}
	}
	text, err := f.kubelet.machine.Disk().ReadFile(file)
	if err != nil {
		return nil, false, err
	}
	asJSON, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, false, err
	}
	var kind struct {
		APIVersion string `json:"apiVersion,omitempty"`
		Kind       string `json:"kind,omitempty"`
	}
	if err := json.Unmarshal(asJSON, &kind); err != nil {
		return nil, false, fmt.Errorf("couldn't get version/kind; json parse error: %w", err)
	}
	pod = &corev1.Pod{}
	if err := quantity.CheckJSON(asJSON, pod); err != nil {
		return nil, false, err
	}
	if err := yaml.Unmarshal(text, pod); err != nil {
		return nil, false, err
	}
	switch pod.Kind {
	case "Pod":
		if pod.APIVersion != "v1" {
			return nil, false, fmt.Errorf(`no kind "Pod" is registered for version %q in scheme "pkg/api/legacyscheme/scheme.go:30"`,
				pod.APIVersion)
		}
		return pod, false, nil
	case "":
		return nil, false, fmt.Errorf("Object 'Kind' is missing in '%s'", asJSON)
	}
	return nil, false, errors.New("invalid pod: it is a " + pod.Kind)
}

// referencedAPIObjects names the kind of API object that a static pod refers to, or returns "" if there is none
// (podutil.HasAPIObjectReference).
func referencedAPIObjects(pod *corev1.Pod) string {
	if pod.Spec.ServiceAccountName != "" {
		return "serviceaccounts"
	}
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range list {
			for _, from := range list[i].EnvFrom {
				if from.SecretRef != nil {
					return "secrets"
				}
				return "configmaps"
			}
			for _, env := range list[i].Env {
				switch from := env.ValueFrom; {
				case from == nil:
				case from.SecretKeyRef != nil:
					return "secrets"
				case from.ConfigMapKeyRef != nil:
					return "configmaps"
				}
			}
		}
	}
	for i := range pod.Spec.Volumes {
		switch v := &pod.Spec.Volumes[i]; {
		case v.ConfigMap != nil:
			return "configmaps (via configmap volumes)"
		case v.Secret != nil:
			return "secrets (via secret volumes)"
		case v.PersistentVolumeClaim != nil:
			return "persistentvolumeclaims"
		case v.Projected != nil:
			return "serviceaccounts (via projected volumes)"
		}
	}
	return ""
}

// applyDefaults applies the kubelet's static pod defaults (upstream's applyDefaults) and the API's defaults.
func (f *fileSource) applyDefaults(pod *corev1.Pod, file string) {
	node := f.kubelet.config.nodeName
	if pod.UID == "" {
		text, err := pod.Marshal()
		sim.Assert(err == nil, "a pod can be encoded: %v", err)
		sum := md5.Sum(append([]byte("host:"+node+"\nfile:"+file+"\n"), text...))
		pod.UID = types.UID(hex.EncodeToString(sum[:]))
	}
	pod.TypeMeta = metav1.TypeMeta{}
	pod.Name += "-" + node
	if pod.Namespace == "" {
		pod.Namespace = metav1.NamespaceDefault
	}
	if pod.Annotations == nil {
		pod.Annotations = map[string]string{}
	}
	pod.Annotations[configHashAnnotation] = string(pod.UID)
	pod.Annotations[configSourceAnnotation] = fileSourceName
	pod.Annotations[configSeenAnnotation] = f.kubelet.machine.Clock().Now().UTC().Format("2006-01-02T15:04:05.000000000Z")
	pod.Spec.NodeName = node
	pod.Spec.Tolerations = append(pod.Spec.Tolerations,
		corev1.Toleration{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute})
	api.SetDefaults(pod)
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
}

// reconcileMirrorPod ensures that a static pod has a mirror pod that matches it (tryReconcileMirrorPods).
func (kl *Kubelet) reconcileMirrorPod(p *sim.Proc, pod, mirror *corev1.Pod) {
	// The sync goes on after a failed request, so whatever made the request fail is not the cause of what follows.
	causeOfSync := kl.kernel.Cause()
	deleted := false
	if mirror != nil && (mirror.DeletionTimestamp != nil || !isMirrorOf(mirror, pod)) {
		_, err := kl.client.Do(p, deleteMirrorRequest(mirror))
		deleted = err == nil
		if !deleted {
			p.SetCause(causeOfSync)
		}
	}
	if mirror != nil && !deleted {
		return
	}
	node := kl.nodeStatus.nodeFromCache()
	if node == nil || node.DeletionTimestamp != nil {
		return
	}
	// Errors, including AlreadyExists, are handled by the next sync.
	_, err := kl.client.Do(p, &api.Request{Verb: api.Create, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name,
		Object: newMirrorPod(pod, node)})
	if err != nil {
		p.SetCause(causeOfSync)
		kl.logError("Failed creating a mirror pod", err, "pod", pod.Namespace+"/"+pod.Name)
	}
}

// createMirrorPods creates the mirror pods as soon as the Node exists, instead of at each static pod's next sync. It is
// used from v1.33 on (fastStaticPodsRegistration).
func (kl *Kubelet) createMirrorPods(p *sim.Proc) {
	for _, pod := range kl.podManager.all() {
		if isStaticPod(pod) {
			kl.reconcileMirrorPod(p, pod, kl.podManager.mirrorOf(pod))
		}
	}
}

func isMirrorOf(mirror, pod *corev1.Pod) bool {
	return mirror.Annotations[corev1.MirrorPodAnnotationKey] == pod.Annotations[configHashAnnotation]
}

// newMirrorPod returns the mirror pod for a static pod, owned by the Node.
func newMirrorPod(pod *corev1.Pod, node *corev1.Node) *corev1.Pod {
	mirror := pod.DeepCopy()
	mirror.UID = ""
	mirror.Annotations[corev1.MirrorPodAnnotationKey] = pod.Annotations[configHashAnnotation]
	controller := true
	mirror.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID,
		Controller: &controller}}
	return mirror
}

// deleteMirrorRequest returns a request that deletes a mirror pod immediately, provided that its UID still matches.
func deleteMirrorRequest(mirror *corev1.Pod) *api.Request {
	zero := int64(0)
	return &api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: mirror.Namespace, Name: mirror.Name,
		GracePeriodSeconds: &zero, Preconditions: &metav1.Preconditions{UID: &mirror.UID}}
}
