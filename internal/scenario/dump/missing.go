package dump

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// synthesizeMissing creates the objects that others depend on but that the files lack, since most users dump only some
// kinds. absent_objects.go has the exceptions.
func (d *Dump) synthesizeMissing(notes *caveatSet) {
	d.absentClaims = d.findAbsentClaims()
	d.unexplainedPodRefusals = d.findUnexplainedPodRefusals(notes)
	d.ensureOwners(notes)
	d.noteUnderestimatedReplicas(notes)
	for _, pod := range slices.Concat(objectsOfType[*corev1.Pod](d.objectStore), d.podsFromTemplates()) {
		d.ensurePriorityClass(pod, notes)
		d.ensureRuntimeClass(pod, notes)
		d.ensureVolumeSources(pod, notes)
		d.ensureEnvSources(pod)
		d.ensureServiceAccount(pod, notes)
	}
	for _, set := range objectsOfType[*appsv1.StatefulSet](d.objectStore) {
		for i := range set.Spec.VolumeClaimTemplates {
			d.ensureStorageClass(set.Spec.VolumeClaimTemplates[i].Spec.StorageClassName)
		}
	}
	d.placeVolumes(notes)
	d.noteStorageCaveats(notes)
	d.keepOperatorBudgetsWorking(notes)
	d.labelGuardPods()
	d.ensureNamespaces(notes)
}

// ensureNamespaces creates the missing namespaces of all objects, and gives every namespace the label with its name.
func (d *Dump) ensureNamespaces(notes *caveatSet) {
	labelsMatter := slices.ContainsFunc(objectsOfType[*corev1.Pod](d.objectStore), func(pod *corev1.Pod) bool {
		return len(selectedNamespaceLabels(pod)) > 0
	})
	for _, obj := range d.objects() {
		name := obj.GetNamespace()
		if name == "" || d.objectStore.find(api.Namespaces, "", name) != nil {
			continue
		}
		d.addSynthesized(&corev1.Namespace{Name: name,
			Spec:   corev1.NamespaceSpec{Finalizers: []corev1.FinalizerName{corev1.FinalizerKubernetes}},
			Status: corev1.NamespaceStatus{Phase: corev1.NamespaceActive}})
		if labelsMatter {
			notes.assume("namespaces that are not in the files (%s) lack the labels that the affinities of pods select; "+
				"add the output of kubectl get namespaces -o yaml", name)
		}
	}
	for _, namespace := range objectsOfType[*corev1.Namespace](d.objectStore) {
		metav1.SetMetaDataLabel(&namespace.ObjectMeta, corev1.LabelMetadataName, namespace.Name)
	}
}

// selectedNamespaceLabels returns the keys of the labels, other than kubernetes.io/metadata.name, by which the required affinities and
// anti-affinities of a pod select namespaces.
func selectedNamespaceLabels(pod *corev1.Pod) []string {
	affinity := ptr.Deref(pod.Spec.Affinity, corev1.Affinity{})
	terms := slices.Concat(
		ptr.Deref(affinity.PodAffinity, corev1.PodAffinity{}).RequiredDuringSchedulingIgnoredDuringExecution,
		ptr.Deref(affinity.PodAntiAffinity, corev1.PodAntiAffinity{}).RequiredDuringSchedulingIgnoredDuringExecution)
	var keys []string
	for _, term := range terms {
		selector := ptr.Deref(term.NamespaceSelector, metav1.LabelSelector{})
		keys = append(keys, slices.Sorted(maps.Keys(selector.MatchLabels))...)
		for _, requirement := range selector.MatchExpressions {
			keys = append(keys, requirement.Key)
		}
	}
	return slices.DeleteFunc(keys, func(key string) bool { return key == corev1.LabelMetadataName })
}

// podsFromTemplates returns one pod for each workload, built from the workload's pod template.
func (d *Dump) podsFromTemplates() []*corev1.Pod {
	var pods []*corev1.Pod
	addOwner := func(owner api.Object, template *corev1.PodTemplateSpec) {
		pods = append(pods, &corev1.Pod{Namespace: owner.GetNamespace(),
			Name: owner.GetName(), Spec: template.Spec})
	}
	for _, obj := range d.objectStore.all {
		switch o := obj.(type) {
		case *appsv1.Deployment:
			addOwner(o, &o.Spec.Template)
		case *appsv1.ReplicaSet:
			addOwner(o, &o.Spec.Template)
		case *appsv1.StatefulSet:
			addOwner(o, &o.Spec.Template)
		case *appsv1.DaemonSet:
			addOwner(o, &o.Spec.Template)
		case *corev1.ReplicationController:
			if o.Spec.Template != nil {
				addOwner(o, o.Spec.Template)
			}
		}
	}
	return pods
}

// addSynthesized stores an object that was not in the files, assigning it a UID if needed.
func (d *Dump) addSynthesized(obj api.Object) {
	ensureUID(obj)
	ensureGeneration(obj)
	d.objectStore.add(obj)
}

// ensureUID gives an object a deterministic UID if it has none.
func ensureUID(obj api.Object) {
	if obj.GetUID() == "" {
		obj.SetUID(types.UID("made-up:" + api.ResourceOf(obj).Key(obj.GetNamespace(), obj.GetName())))
	}
}

// ensureGeneration gives an object the generation that an API server would, if a hand-written or cleaned dump omits it.
// Without one, controllers would not notice a change of its spec. Pods and autoscalers have none in older releases.
func ensureGeneration(obj api.Object) {
	resource := api.ResourceOf(obj)
	if obj.GetGeneration() == 0 && api.TracksGeneration(obj) && resource != api.Pods && resource != api.HorizontalPodAutoscalers {
		obj.SetGeneration(1)
	}
}

// ensureServiceAccount creates a pod's ServiceAccount if it is missing. Without it, replacement pods would be rejected.
func (d *Dump) ensureServiceAccount(pod *corev1.Pod, notes *caveatSet) {
	key := api.Key{Namespace: pod.Namespace, Name: pod.Spec.ServiceAccountName}
	if key.Name == "" || d.objectStore.find(api.ServiceAccounts, key.Namespace, key.Name) != nil {
		return
	}
	if !d.mustNotSynthesize(pod, api.ServiceAccounts, key, notes) {
		d.addSynthesized(&corev1.ServiceAccount{Namespace: key.Namespace, Name: key.Name})
	}
}

// ensurePriorityClass creates a pod's PriorityClass if it is missing. Without it, replacement pods would be rejected.
func (d *Dump) ensurePriorityClass(pod *corev1.Pod, notes *caveatSet) {
	name := pod.Spec.PriorityClassName
	if name == "" || strings.HasPrefix(name, "system-") || d.objectStore.find(api.PriorityClasses, "", name) != nil {
		return
	}
	if d.mustNotSynthesize(pod, api.PriorityClasses, api.Key{Name: name}, notes) {
		return
	}
	class := &schedulingv1.PriorityClass{Name: name,
		PreemptionPolicy: pod.Spec.PreemptionPolicy}
	if pod.Spec.Priority != nil {
		class.Value = *pod.Spec.Priority
	} else {
		notes.assume("priority classes that are not in the files (%s) have the value 0. Which pods are preempted is a guess; "+
			"add the output of kubectl get priorityclasses -o yaml", name)
	}
	d.addSynthesized(class)
}

// ensureRuntimeClass creates a pod's RuntimeClass if it is missing. Without it, replacement pods would be rejected.
func (d *Dump) ensureRuntimeClass(pod *corev1.Pod, notes *caveatSet) {
	name := ptr.Deref(pod.Spec.RuntimeClassName, "")
	if name == "" || !d.release.Serves(api.RuntimeClasses) || d.objectStore.find(api.RuntimeClasses, "", name) != nil {
		return
	}
	class := &nodev1.RuntimeClass{Name: name, Handler: "runc"}
	if len(pod.Spec.Overhead) > 0 {
		class.Overhead = &nodev1.Overhead{PodFixed: pod.Spec.Overhead.DeepCopy()}
	}
	d.addSynthesized(class)
	notes.assume("RuntimeClasses that are not in the files (%s) have the overhead that their pods show", name)
}

// ensureVolumeSources creates any missing ConfigMaps, Secrets and PersistentVolumeClaims that a pod mounts.
func (d *Dump) ensureVolumeSources(pod *corev1.Pod, notes *caveatSet) {
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		if v.ConfigMap != nil {
			d.ensureConfigMap(pod, v.ConfigMap.Name, projectedKeyNames(v.ConfigMap.Items), v.ConfigMap.Optional)
		}
		if v.Secret != nil {
			d.ensureSecret(pod, v.Secret.SecretName, projectedKeyNames(v.Secret.Items), v.Secret.Optional)
		}
		if v.Projected != nil {
			for _, source := range v.Projected.Sources {
				if source.ConfigMap != nil {
					d.ensureConfigMap(pod, source.ConfigMap.Name, projectedKeyNames(source.ConfigMap.Items), source.ConfigMap.Optional)
				}
				if source.Secret != nil {
					d.ensureSecret(pod, source.Secret.Name, projectedKeyNames(source.Secret.Items), source.Secret.Optional)
				}
			}
		}
		switch name, isEphemeral := api.ClaimName(pod, v); {
		case isEphemeral:
			d.ensureEphemeralPVC(pod, name, v.Ephemeral.VolumeClaimTemplate)
		case name != "":
			d.ensurePVC(pod, name, d.claimTemplateOf(pod, name))
		}
	}
}

func projectedKeyNames(items []corev1.KeyToPath) []string {
	keys := make([]string, len(items))
	for i := range items {
		keys[i] = items[i].Key
	}
	return keys
}

// ensureEnvSources creates any missing ConfigMaps and Secrets that a pod's environment variables refer to.
func (d *Dump) ensureEnvSources(pod *corev1.Pod) {
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range list {
			for _, from := range list[i].EnvFrom {
				if from.ConfigMapRef != nil {
					d.ensureConfigMap(pod, from.ConfigMapRef.Name, nil, from.ConfigMapRef.Optional)
				}
				if from.SecretRef != nil {
					d.ensureSecret(pod, from.SecretRef.Name, nil, from.SecretRef.Optional)
				}
			}
			for _, variable := range list[i].Env {
				if from := variable.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
					d.ensureConfigMap(pod, from.ConfigMapKeyRef.Name, []string{from.ConfigMapKeyRef.Key}, from.ConfigMapKeyRef.Optional)
				} else if from != nil && from.SecretKeyRef != nil {
					d.ensureSecret(pod, from.SecretKeyRef.Name, []string{from.SecretKeyRef.Key}, from.SecretKeyRef.Optional)
				}
			}
		}
	}
}

// synthesizedAnnotation marks an object that was created because the files lack it.
const synthesizedAnnotation = "dump.ksim.dev/not-in-the-files"

// ensureConfigMap creates a ConfigMap with the given keys and empty values, unless the files contain it.
func (d *Dump) ensureConfigMap(pod *corev1.Pod, name string, keys []string, optional *bool) {
	d.noteAbsentSource(pod, api.ConfigMaps, name, optional)
	is, _ := d.objectStore.find(api.ConfigMaps, pod.Namespace, name).(*corev1.ConfigMap)
	if is == nil {
		is = &corev1.ConfigMap{Namespace: pod.Namespace, Name: name,
			Annotations: map[string]string{synthesizedAnnotation: "true"}, Data: map[string]string{}}
		d.addSynthesized(is)
	}
	for _, key := range keys {
		if is.Annotations[synthesizedAnnotation] != "" {
			is.Data[key] = ""
		}
	}
}

// ensureSecret creates a Secret with the given keys and empty values, unless the files contain it.
func (d *Dump) ensureSecret(pod *corev1.Pod, name string, keys []string, optional *bool) {
	d.noteAbsentSource(pod, api.Secrets, name, optional)
	is, _ := d.objectStore.find(api.Secrets, pod.Namespace, name).(*corev1.Secret)
	if is == nil {
		is = &corev1.Secret{Namespace: pod.Namespace, Name: name,
			Annotations: map[string]string{synthesizedAnnotation: "true"}, Type: corev1.SecretTypeOpaque, Data: map[string][]byte{}}
		d.addSynthesized(is)
	}
	for _, key := range keys {
		if is.Annotations[synthesizedAnnotation] != "" {
			is.Data[key] = []byte{}
		}
	}
}

// ensureEphemeralPVC creates the PVC, PersistentVolume and StorageClass of a generic ephemeral volume if the dump lacks them. An
// unscheduled pod needs only the StorageClass, because the simulated cluster creates its PVC.
func (d *Dump) ensureEphemeralPVC(pod *corev1.Pod, name string, template *corev1.PersistentVolumeClaimTemplate) {
	if template == nil {
		return
	}
	d.ensureStorageClass(template.Spec.StorageClassName)
	if pod.UID == "" || pod.Spec.NodeName == "" || isTerminated(pod) {
		return
	}
	isMissing := d.objectStore.find(api.PersistentVolumeClaims, pod.Namespace, name) == nil
	d.ensurePVC(pod, name, &template.Spec)
	if isMissing {
		owner := metav1.NewControllerRef(pod, api.Pods.GVK)
		d.objectStore.find(api.PersistentVolumeClaims, pod.Namespace, name).SetOwnerReferences([]metav1.OwnerReference{*owner})
	}
}

// claimTemplateOf returns the template from which a pod's StatefulSet creates the named claim, or nil if there is none.
func (d *Dump) claimTemplateOf(pod *corev1.Pod, claim string) *corev1.PersistentVolumeClaimSpec {
	set, isKnown := d.objectStore.find(api.StatefulSets, pod.Namespace, managerOf(pod).Name).(*appsv1.StatefulSet)
	if !isKnown {
		return nil
	}
	for i := range set.Spec.VolumeClaimTemplates {
		if template := &set.Spec.VolumeClaimTemplates[i]; claim == template.Name+"-"+pod.Name {
			return &template.Spec
		}
	}
	return nil
}

// ensurePVC creates a pod's PersistentVolumeClaim, its PersistentVolume and its StorageClass, if they are missing
// from the files. A missing claim gets the class and access modes of template, which may be nil.
func (d *Dump) ensurePVC(pod *corev1.Pod, name string, template *corev1.PersistentVolumeClaimSpec) {
	claim, _ := d.objectStore.find(api.PersistentVolumeClaims, pod.Namespace, name).(*corev1.PersistentVolumeClaim)
	if claim == nil {
		if d.absentClaims[api.Key{Namespace: pod.Namespace, Name: name}] {
			return
		}
		spec := corev1.PersistentVolumeClaimSpec{VolumeName: "pv-of-" + pod.Namespace + "-" + name}
		if template != nil {
			spec.StorageClassName = template.StorageClassName
			spec.AccessModes = slices.Clone(template.AccessModes)
		}
		if len(spec.AccessModes) == 0 {
			spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
			if d.isSharedClaim(pod.Namespace, name) {
				spec.AccessModes[0] = corev1.ReadWriteMany
			}
		}
		claim = &corev1.PersistentVolumeClaim{Namespace: pod.Namespace, Name: name,
			Annotations: map[string]string{api.BindCompletedAnnotation: "yes"},
			Spec:        spec, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound}}
		d.addSynthesized(claim)
	}
	d.ensureStorageClass(claim.Spec.StorageClassName)
	volume := claim.Spec.VolumeName
	if volume == "" || d.objectStore.find(api.PersistentVolumes, "", volume) != nil {
		return
	}
	meta := metav1.ObjectMeta{Name: volume, Annotations: map[string]string{synthesizedAnnotation: "true"}}
	d.addSynthesized(&corev1.PersistentVolume{ObjectMeta: meta, Spec: corev1.PersistentVolumeSpec{
		AccessModes: claim.Spec.AccessModes, Capacity: claim.Status.Capacity, ClaimRef: api.ClaimReference(claim),
		StorageClassName: api.StorageClassOfClaim(claim), PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimRetain,
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{
			Driver: provisioner.SyntheticDiskDriver, VolumeHandle: volume}}},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}})
}

// isSharedClaim reports whether pods on more than one node mount the claim.
func (d *Dump) isSharedClaim(namespace, claim string) bool {
	node := ""
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if pod.Namespace != namespace || pod.Spec.NodeName == "" {
			continue
		}
		for i := range pod.Spec.Volumes {
			if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != claim {
				continue
			}
			if node != "" && node != pod.Spec.NodeName {
				return true
			}
			node = pod.Spec.NodeName
		}
	}
	return false
}

// ensureStorageClass creates the named StorageClass, unless the files contain it.
func (d *Dump) ensureStorageClass(name *string) {
	if name == nil || *name == "" || d.objectStore.find(api.StorageClasses, "", *name) != nil {
		return
	}
	mode := storagev1.VolumeBindingWaitForFirstConsumer
	d.addSynthesized(&storagev1.StorageClass{Name: *name, Provisioner: provisioner.SyntheticDiskDriver,
		VolumeBindingMode: &mode})
}
