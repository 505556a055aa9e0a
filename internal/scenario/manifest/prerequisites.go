package manifest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
	"ksim/sim/controlplane/controllers"
)

// prerequisiteSynthesizer synthesizes the objects that manifests refer to but do not define. In a real cluster, an administrator, an
// operator or a hook would create them.
type prerequisiteSynthesizer struct {
	*planner
	writes []Write
}

// makeUpPrerequisites returns the API writes that create the objects' missing dependencies, such as Namespaces, Secrets and StorageClasses.
func (p *planner) makeUpPrerequisites(objects []api.Object) []Write {
	needs := &prerequisiteSynthesizer{planner: p}
	for _, obj := range objects {
		needs.ensureNamespace(obj.GetNamespace())
		switch obj := obj.(type) {
		case *corev1.PersistentVolumeClaim:
			needs.ensureStorageFor(obj)
		case *appsv1.StatefulSet:
			for i := range obj.Spec.VolumeClaimTemplates {
				needs.ensureStorageClass(classNameOf(&obj.Spec.VolumeClaimTemplates[i]))
			}
		}
		if pod := podSpecOf(obj); pod != nil {
			needs.ensureClassesAndAccount(obj.GetNamespace(), pod)
			needs.ensureEnvSources(obj.GetNamespace(), pod)
			needs.ensureVolumeSources(obj, pod, objects)
		}
	}
	return needs.writes
}

// podSpecOf returns the spec of a pod or of a workload's pods, or nil for any other object.
func podSpecOf(obj api.Object) *corev1.PodSpec {
	if controller, isController := obj.(*corev1.ReplicationController); isController && controller.Spec.Template != nil {
		return &controller.Spec.Template.Spec
	}
	if template := api.PodTemplateOf(obj); template != nil {
		return &template.Spec
	}
	return nil
}

// replicasField returns the address of a workload's spec.replicas, or nil if its kind has none.
func replicasField(obj api.Object) **int32 {
	switch obj := obj.(type) {
	case *appsv1.Deployment:
		return &obj.Spec.Replicas
	case *appsv1.StatefulSet:
		return &obj.Spec.Replicas
	case *appsv1.ReplicaSet:
		return &obj.Spec.Replicas
	case *corev1.ReplicationController:
		return &obj.Spec.Replicas
	}
	return nil
}

// ensure creates an object unless the cluster has one of that name. note has a %s for the name.
func (s *prerequisiteSynthesizer) ensure(obj api.Object, note string) {
	kind := api.ResourceOf(obj)
	if s.find(kind, obj.GetNamespace(), obj.GetName()) != nil {
		return
	}
	key := newObjectKey(kind, obj.GetNamespace(), obj.GetName())
	s.writes = append(s.writes, Write{Action: CreateIfAbsent, Resource: kind, Object: obj, Location: "the made-up " + key.String()})
	stored := obj.DeepCopyObject().(api.Object)
	api.SetDefaults(stored)
	api.PrepareForCreate(stored)
	s.store(key, &existingObject{Object: stored, isMadeUp: true})
	s.notes.add(note, key.Key.String())
}

// builtInNamespaces lists the namespaces that every cluster has.
var builtInNamespaces = []string{metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic, corev1.NamespaceNodeLease}

func (s *prerequisiteSynthesizer) ensureNamespace(name string) {
	if name != "" && !slices.Contains(builtInNamespaces, name) {
		s.ensure(&corev1.Namespace{Name: name}, "namespaces that the files lack are made up: %s")
	}
}

func (s *prerequisiteSynthesizer) ensureClassesAndAccount(namespace string, pod *corev1.PodSpec) {
	if name := pod.ServiceAccountName; name != "" && name != "default" && !s.staysMissing(api.ServiceAccounts, namespace, name) {
		s.ensure(&corev1.ServiceAccount{Namespace: namespace, Name: name},
			"ServiceAccounts that the files lack are made up: %s")
	}
	if name := pod.PriorityClassName; name != "" && !strings.HasPrefix(name, "system-") && !s.staysMissing(api.PriorityClasses, "", name) {
		s.ensure(&schedulingv1.PriorityClass{Name: name, Value: ptr.Deref(pod.Priority, 0)},
			"PriorityClasses that the files lack are made up, and preempt nothing: %s")
	}
	if name := ptr.Deref(pod.RuntimeClassName, ""); name != "" && s.release.Serves(api.RuntimeClasses) {
		s.ensure(&nodev1.RuntimeClass{Name: name, Handler: "runc"},
			"RuntimeClasses that the files lack are made up, and run on every node: %s")
	}
}

// staysMissing reports whether an object is in none of the manifests, and the dump shows that the real cluster lacks it too. If so, it adds
// a note.
func (s *prerequisiteSynthesizer) staysMissing(kind *api.Resource, namespace, name string) bool {
	if s.dump == nil || s.find(kind, namespace, name) != nil || !s.dump.IsAbsentFromCluster(kind, namespace, name) {
		return false
	}
	consequence := "new pods that name a missing one (%s) are refused until it is created"
	switch kind {
	case api.StorageClasses:
		consequence = "no volume is provisioned for claims that name a missing one (%s)"
	case api.PersistentVolumeClaims:
		consequence = "new pods that name a missing one (%s) stay Pending until it is created"
	}
	s.notes.add("the dump seems to have every "+kind.GVK.Kind+", so "+consequence, api.Key{Namespace: namespace, Name: name}.String())
	return true
}

// ensureEnvSources synthesizes any missing ConfigMaps and Secrets that a pod's environment variables refer to.
func (s *prerequisiteSynthesizer) ensureEnvSources(namespace string, pod *corev1.PodSpec) {
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, from := range container.EnvFrom {
			if ref := from.ConfigMapRef; ref != nil {
				s.ensureConfigMap(namespace, ref.Name, ref.Optional, nil)
			}
			if ref := from.SecretRef; ref != nil {
				s.ensureSecret(namespace, ref.Name, ref.Optional, nil)
			}
		}
		for _, variable := range container.Env {
			from := ptr.Deref(variable.ValueFrom, corev1.EnvVarSource{})
			if ref := from.ConfigMapKeyRef; ref != nil {
				s.ensureConfigMap(namespace, ref.Name, ref.Optional, []corev1.KeyToPath{{Key: ref.Key}})
			}
			if ref := from.SecretKeyRef; ref != nil {
				s.ensureSecret(namespace, ref.Name, ref.Optional, []corev1.KeyToPath{{Key: ref.Key}})
			}
		}
	}
}

// ensureVolumeSources synthesizes the missing objects that a workload's pods need for their volumes. all lists the objects that are applied
// together with the workload.
func (s *prerequisiteSynthesizer) ensureVolumeSources(workload api.Object, pod *corev1.PodSpec, all []api.Object) {
	namespace := workload.GetNamespace()
	for i := range pod.Volumes {
		switch v := &pod.Volumes[i]; {
		case isReplacedByClaimTemplate(workload, v.Name):
		case v.ConfigMap != nil:
			s.ensureConfigMap(namespace, v.ConfigMap.Name, v.ConfigMap.Optional, v.ConfigMap.Items)
		case v.Secret != nil:
			s.ensureSecret(namespace, v.Secret.SecretName, v.Secret.Optional, v.Secret.Items)
		case v.Projected != nil:
			for _, from := range v.Projected.Sources {
				if from.ConfigMap != nil {
					s.ensureConfigMap(namespace, from.ConfigMap.Name, from.ConfigMap.Optional, from.ConfigMap.Items)
				}
				if from.Secret != nil {
					s.ensureSecret(namespace, from.Secret.Name, from.Secret.Optional, from.Secret.Items)
				}
			}
		case v.PersistentVolumeClaim != nil:
			s.ensureClaim(namespace, v.PersistentVolumeClaim.ClaimName, all)
		case v.Ephemeral != nil && v.Ephemeral.VolumeClaimTemplate != nil:
			s.ensureStorageClass(v.Ephemeral.VolumeClaimTemplate.Spec.StorageClassName)
		case v.HostPath != nil:
			s.notes.add("every node has the host paths that the manifests mount: %s", v.HostPath.Path)
		case v.CSI != nil:
			s.notes.add("every node can mount the volumes of these CSI drivers: %s", v.CSI.Driver)
		}
	}
}

func isReplacedByClaimTemplate(workload api.Object, volume string) bool {
	set, isStatefulSet := workload.(*appsv1.StatefulSet)
	return isStatefulSet && slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(claim corev1.PersistentVolumeClaim) bool {
		return claim.Name == volume
	})
}

// rootCAConfigMap is the ConfigMap that the controller manager creates in every namespace.
const rootCAConfigMap = "kube-root-ca.crt"

func (s *prerequisiteSynthesizer) ensureConfigMap(namespace, name string, optional *bool, items []corev1.KeyToPath) {
	if ptr.Deref(optional, false) || name == rootCAConfigMap {
		return
	}
	const note = "ConfigMaps that the files lack or leave empty are made up, with the keys that pods use: %s"
	s.ensure(&corev1.ConfigMap{Namespace: namespace, Name: name}, note)
	s.addKeys(s.find(api.ConfigMaps, namespace, name), items, note)
}

func (s *prerequisiteSynthesizer) ensureSecret(namespace, name string, optional *bool, items []corev1.KeyToPath) {
	if ptr.Deref(optional, false) {
		return
	}
	const note = "Secrets that the files lack or leave empty are made up, with the keys that pods use: %s"
	s.ensure(&corev1.Secret{Namespace: namespace, Name: name}, note)
	s.addKeys(s.find(api.Secrets, namespace, name), items, note)
}

// addKeys adds the keys that a pod refers to, with empty values, to a ConfigMap or Secret that ksim synthesized, or that is empty because a
// program would fill it. Other ConfigMaps and Secrets are left alone: a key missing there is a real mistake, which keeps the pod from
// starting.
func (s *prerequisiteSynthesizer) addKeys(obj *existingObject, items []corev1.KeyToPath, note string) {
	present := dataKeysOf(obj.Object)
	if len(items) == 0 || len(present) > 0 && !obj.isMadeUp && !obj.hasMadeUpKeys {
		return
	}
	missing := map[string]string{}
	for _, item := range items {
		if !slices.Contains(present, item.Key) {
			missing[item.Key] = ""
		}
	}
	if len(missing) == 0 {
		return
	}
	kind := api.ResourceOf(obj.Object)
	key := newObjectKey(kind, obj.GetNamespace(), obj.GetName())
	filled := *obj
	filled.hasMadeUpKeys = true
	s.store(key, &filled)
	s.writes = append(s.writes, Write{Action: Update, Resource: kind, Object: obj.Object, Location: "the made-up keys of " + key.String(),
		Patch: encodeJSON(map[string]any{"data": missing}), PatchType: types.MergePatchType})
	s.notes.add(note, key.Key.String())
}

func dataKeysOf(obj api.Object) []string {
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		return slices.Concat(slices.Sorted(maps.Keys(obj.Data)), slices.Sorted(maps.Keys(obj.BinaryData)))
	case *corev1.Secret:
		return slices.Concat(slices.Sorted(maps.Keys(obj.Data)), slices.Sorted(maps.Keys(obj.StringData)))
	}
	return nil
}

// ensureClaim invents a PersistentVolumeClaim that the manifests use but do not define. It is a zonal disk, or a ReadWriteMany
// volume if the workloads in objects mount it in several pods.
func (s *prerequisiteSynthesizer) ensureClaim(namespace, name string, objects []api.Object) {
	if s.find(api.PersistentVolumeClaims, namespace, name) != nil {
		return
	}
	operatorMayCreateIt := slices.ContainsFunc(s.Results, func(r Result) bool { return !IsBuiltIn(r.Manifest.gvk()) })
	if !operatorMayCreateIt && s.staysMissing(api.PersistentVolumeClaims, namespace, name) {
		return
	}
	claim := &corev1.PersistentVolumeClaim{Namespace: namespace, Name: name}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	if podsMounting(objects, namespace, name) > 1 {
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
		claim.Spec.StorageClassName = new("")
		claim.Spec.VolumeName = volumeNameFor(claim)
		s.ensure(claim, "claims that the files lack and that several pods mount are made up as shared file systems: %s")
	} else {
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
		s.ensure(claim, "claims that the files lack are made up, in the default StorageClass: %s")
	}
	s.ensureStorageFor(claim)
}

// podsMounting returns how many pods of the long-running workloads among the objects mount a claim. A DaemonSet counts as two.
func podsMounting(objects []api.Object, namespace, claim string) int {
	pods := 0
	for _, obj := range objects {
		spec := podSpecOf(obj)
		if spec == nil || obj.GetNamespace() != namespace || !api.UsesClaim(&corev1.Pod{Spec: *spec}, claim) {
			continue
		}
		if replicas := replicasField(obj); replicas != nil {
			pods += int(ptr.Deref(*replicas, 1))
		} else if _, isDaemonSet := obj.(*appsv1.DaemonSet); isDaemonSet {
			pods += 2
		}
	}
	return pods
}

func volumeNameFor(claim *corev1.PersistentVolumeClaim) string {
	return "pv-of-" + claim.Namespace + "-" + claim.Name
}

// classNameOf returns a claim's StorageClass name, from its spec or the legacy annotation. It returns nil if the claim uses the default
// class.
func classNameOf(claim *corev1.PersistentVolumeClaim) *string {
	if !api.HasStorageClass(claim) {
		return nil
	}
	return new(api.StorageClassOfClaim(claim))
}

// ensureStorageFor synthesizes a PVC's StorageClass if it is missing. For a statically provisioned PVC, it synthesizes the missing
// PersistentVolume instead.
func (s *prerequisiteSynthesizer) ensureStorageFor(claim *corev1.PersistentVolumeClaim) {
	class := classNameOf(claim)
	needsStaticVolume := claim.Spec.VolumeName != "" || class != nil && *class == ""
	if !needsStaticVolume {
		s.ensureStorageClass(class)
		return
	}
	if claim.Spec.VolumeName == "" && slices.ContainsFunc(s.list(api.PersistentVolumes), func(obj api.Object) bool {
		volume := obj.(*corev1.PersistentVolume)
		return api.StorageClassOfVolume(volume) == "" && (volume.Spec.ClaimRef == nil || volume.Spec.ClaimRef.Name == claim.Name)
	}) {
		return
	}
	name := cmp.Or(claim.Spec.VolumeName, volumeNameFor(claim))
	volume := &corev1.PersistentVolume{Name: name, Spec: corev1.PersistentVolumeSpec{
		AccessModes:      claim.Spec.AccessModes,
		Capacity:         claim.Spec.Resources.Requests,
		VolumeMode:       claim.Spec.VolumeMode,
		StorageClassName: ptr.Deref(class, ""),
		ClaimRef:         &corev1.ObjectReference{Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name},
	}}
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: provisioner.SyntheticDiskDriver, VolumeHandle: name}
	s.ensure(volume, "PersistentVolumes that the files lack are made up, and can be attached to every node: %s")
}

// defaultStorageClassName is the default StorageClass that a simulated cluster has, unless its dump has one.
const defaultStorageClassName = "standard"

func zonalStorageClass(name string) *storagev1.StorageClass {
	return &storagev1.StorageClass{Name: name, Provisioner: provisioner.SyntheticDiskDriver,
		VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)}
}

// addInstalledStorageClass records the StorageClass that the simulated cluster creates itself.
func (p *planner) addInstalledStorageClass() {
	if p.find(api.StorageClasses, "", defaultStorageClassName) != nil || slices.ContainsFunc(p.list(api.StorageClasses), api.IsDefaultClass) {
		return
	}
	class := zonalStorageClass(defaultStorageClassName)
	class.Annotations = map[string]string{api.DefaultClassAnnotation: "true"}
	api.SetDefaults(class)
	p.store(newObjectKey(api.StorageClasses, "", class.Name), &existingObject{Object: class, isMadeUp: true})
}

// ensureStorageClass synthesizes the named StorageClass if it is missing. A nil name means the default class.
func (s *prerequisiteSynthesizer) ensureStorageClass(name *string) {
	const note = "StorageClasses that the files lack are made up, and their disks stay in the zone of the first pod that uses them, " +
		"unless they are ReadWriteMany: %s"
	if name != nil {
		if *name != "" && !s.staysMissing(api.StorageClasses, "", *name) {
			s.ensure(zonalStorageClass(*name), note)
		}
		if class := s.find(api.StorageClasses, "", *name); class != nil && class.isMadeUp {
			s.notes.add(note, *name)
			s.noteIfDumpLacksDefaultClass(*name)
		} else if class != nil {
			s.noteIfProvisionerIsMissing(class.Object)
		}
		return
	}
	for _, class := range slices.Backward(s.list(api.StorageClasses)) { // the newest default wins
		if !api.IsDefaultClass(class) {
			continue
		}
		if class.GetName() == defaultStorageClassName && s.find(api.StorageClasses, "", defaultStorageClassName).isMadeUp {
			s.notes.add(note, class.GetName()+" (the default)")
			s.noteIfDumpLacksDefaultClass(class.GetName())
		}
		s.noteIfProvisionerIsMissing(class)
		return
	}
	class := zonalStorageClass("made-up-default") // The usual name, defaultStorageClassName, is taken by a non-default StorageClass in the user's files.
	class.Annotations = map[string]string{api.DefaultClassAnnotation: "true"}
	s.ensure(class, note)
}

// noteIfProvisionerIsMissing adds a note if the provisioner of a StorageClass runs in a pod, and no pod or workload has its image.
func (s *prerequisiteSynthesizer) noteIfProvisionerIsMissing(obj api.Object) {
	class, isClass := obj.(*storagev1.StorageClass)
	if !isClass || !controllers.ProvisionerNeedsPod(class.Provisioner) {
		return
	}
	for _, kind := range []*api.Resource{api.Deployments, api.DaemonSets, api.StatefulSets, api.Pods} {
		for _, workload := range s.list(kind) {
			if pod := podSpecOf(workload); pod != nil && controllers.RunsProvisioner(pod, class.Provisioner) {
				return
			}
		}
	}
	s.notes.add("the files have no pod for the provisioner %s, so new claims of its StorageClasses get no volume; add its manifests",
		class.Provisioner)
}

// noteIfDumpLacksDefaultClass adds a notice if a claim uses the StorageClass that every simulated cluster without a default one gets,
// although the real cluster lacks it.
func (s *prerequisiteSynthesizer) noteIfDumpLacksDefaultClass(name string) {
	if name == defaultStorageClassName && s.dump != nil && s.dump.IsAbsentFromCluster(api.StorageClasses, "", name) {
		s.unmodelled.add("the dump has no default StorageClass and none named %s, but the copy has one; in the real cluster, new claims "+
			"that use it stay Pending unless a volume exists", name)
	}
}
