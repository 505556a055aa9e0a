package velero

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	kjson "sigs.k8s.io/json"

	"ksim/sim"
	"ksim/sim/api"
)

// restorableJSON encodes an object without its status and without the metadata that ties it to one cluster. That
// includes ownerReferences: controllers adopt restored objects by their labels.
func restorableJSON(resource *api.Resource, obj api.Object) []byte {
	var content map[string]any
	text, err := json.Marshal(obj)
	if err == nil {
		err = kjson.UnmarshalCaseSensitivePreserveInts(text, &content)
	}
	sim.Assert(err == nil, "an API object cannot be encoded: %v", err)
	content["apiVersion"], content["kind"] = resource.GVK.ToAPIVersionAndKind()
	delete(content, "status")
	metadata, _ := content["metadata"].(map[string]any)
	for _, field := range []string{"generateName", "selfLink", "uid", "resourceVersion", "generation", "creationTimestamp",
		"deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences", "managedFields"} {
		delete(metadata, field)
	}
	text, _ = json.Marshal(content) // cannot fail: the content was decoded from JSON
	return text
}

// isCompleted reports whether an object is a pod or Job that has ended, and so must not run again.
func isCompleted(obj api.Object) bool {
	switch obj := obj.(type) {
	case *corev1.Pod:
		return obj.Status.Phase == corev1.PodSucceeded || obj.Status.Phase == corev1.PodFailed
	case *batchv1.Job:
		return obj.Status.CompletionTime != nil
	}
	return false
}

const discardedByPluginMessage = "Skipping restore because a registered plugin discarded it"

// prepare changes a backed-up object as Velero's built-in restore item actions do (pkg/restore/actions, v1.17), and
// restores the items that it needs. If the object is not to be restored, it returns the reason.
func (r *restorer) prepare(obj api.Object) (skipReason string) {
	switch obj := obj.(type) {
	case *corev1.Pod:
		if obj.Annotations[corev1.MirrorPodAnnotationKey] != "" {
			return "Not restoring pod because it's a mirror pod"
		}
		r.preparePod(obj)
	case *corev1.Service:
		r.prepareService(obj)
	case *corev1.PersistentVolume:
		return r.prepareVolume(obj)
	case *corev1.PersistentVolumeClaim:
		r.prepareClaim(obj)
	case *corev1.ServiceAccount:
		obj.Secrets = slices.DeleteFunc(obj.Secrets, func(s corev1.ObjectReference) bool { return isAccountToken(obj.Name, s.Name) })
	case *corev1.Secret:
		return prepareSecret(obj)
	case *batchv1.Job:
		for _, label := range []string{batchv1.ControllerUidLabel, "controller-uid"} {
			delete(obj.Spec.Template.Labels, label)
			if obj.Spec.Selector != nil {
				delete(obj.Spec.Selector.MatchLabels, label)
			}
		}
	case *rbacv1.RoleBinding:
		r.mapSubjects(obj.Subjects)
	case *rbacv1.ClusterRoleBinding:
		r.mapSubjects(obj.Subjects)
	default:
		if obj.GetLabels()["kube-aggregator.kubernetes.io/automanaged"] != "" { // an APIService that the API server maintains
			return discardedByPluginMessage
		}
	}
	return ""
}

// isAccountToken reports whether a Secret or volume has the name of a generated token of a ServiceAccount.
func isAccountToken(account, name string) bool {
	return strings.HasPrefix(name, account+"-token-")
}

func (r *restorer) preparePod(pod *corev1.Pod) {
	spec := &pod.Spec
	spec.NodeName = ""
	spec.Priority = nil
	spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool { return isAccountToken(spec.ServiceAccountName, v.Name) })
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			containers[i].VolumeMounts = slices.DeleteFunc(containers[i].VolumeMounts, func(m corev1.VolumeMount) bool {
				return isAccountToken(spec.ServiceAccountName, m.Name)
			})
		}
	}
	r.restoreAdditionalItem(api.PriorityClasses, "", spec.PriorityClassName)
	for _, volume := range spec.Volumes {
		if claim := volume.PersistentVolumeClaim; claim != nil {
			r.restoreAdditionalItem(api.PersistentVolumeClaims, pod.Namespace, claim.ClaimName)
		}
	}
}

// prepareSecret skips an auto-generated ServiceAccount token Secret. From a manually created one it removes the token, so that the new
// cluster fills it in again.
func prepareSecret(secret *corev1.Secret) (skipReason string) {
	if secret.Type != corev1.SecretTypeServiceAccountToken {
		return ""
	}
	if isAccountToken(secret.Annotations[corev1.ServiceAccountNameKey], secret.Name) {
		return discardedByPluginMessage
	}
	delete(secret.Annotations, corev1.ServiceAccountUIDKey)
	delete(secret.Data, corev1.ServiceAccountTokenKey)
	delete(secret.Data, corev1.ServiceAccountRootCAKey)
	return ""
}

// prepareService removes the addresses and ports that the API server had allocated.
func (r *restorer) prepareService(service *corev1.Service) {
	if service.Spec.ClusterIP != corev1.ClusterIPNone {
		service.Spec.ClusterIP, service.Spec.ClusterIPs = "", nil
	}
	if r.restore.preserveNodePorts.value {
		return
	}
	var applied corev1.Service
	_ = json.Unmarshal([]byte(service.Annotations[corev1.LastAppliedConfigAnnotation]), &applied) // the annotation may be missing
	if applied.Spec.HealthCheckNodePort == 0 {
		service.Spec.HealthCheckNodePort = 0
	}
	for i, port := range service.Spec.Ports {
		chosen := slices.ContainsFunc(applied.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == port.NodePort })
		if !chosen && (applied.Name != "" || !isNodePortManaged(service, port)) {
			service.Spec.Ports[i].NodePort = 0
		}
	}
}

// isNodePortManaged reports whether managedFields shows that a client has chosen the node port.
func isNodePortManaged(service *corev1.Service, port corev1.ServicePort) bool {
	key := fmt.Sprintf(`k:{"port":%d,"protocol":%q}`, port.Port, port.Protocol)
	for _, entry := range service.ManagedFields {
		var fields struct {
			Spec struct {
				Ports map[string]json.RawMessage `json:"f:ports"`
			} `json:"f:spec"`
		}
		text, err := json.Marshal(entry.FieldsV1)
		if err == nil && json.Unmarshal(text, &fields) == nil && bytes.Contains(fields.Spec.Ports[key], []byte(`"f:nodePort"`)) {
			return true
		}
	}
	return false
}

// prepareVolume prepares a PersistentVolume that has no snapshot. With the reclaim policy Delete, its storage is assumed to be gone and
// the volume is skipped. Any other volume is restored as it was, and so refers to the same storage.
func (r *restorer) prepareVolume(volume *corev1.PersistentVolume) (skipReason string) {
	if volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
		r.volumesToProvision[volume.Name] = true
		return "Dynamically re-provisioning persistent volume because it doesn't have a snapshot and its reclaim policy is Delete."
	}
	r.logf("info", "Restoring persistent volume as-is because it doesn't have a snapshot and its reclaim policy is not Delete.")
	if claim := volume.Spec.ClaimRef; claim != nil {
		claim.Namespace = r.targetNamespace(claim.Namespace)
		claim.UID, claim.ResourceVersion = "", ""
	}
	delete(volume.Annotations, "pv.kubernetes.io/bound-by-controller")
	return ""
}

func (r *restorer) prepareClaim(claim *corev1.PersistentVolumeClaim) {
	for _, annotation := range []string{"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
		"volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/selected-node"} {
		delete(claim.Annotations, annotation)
	}
	r.restoreAdditionalItem(api.PersistentVolumes, "", claim.Spec.VolumeName)
	if r.volumesToProvision[claim.Spec.VolumeName] {
		r.logf("info", "Resetting PersistentVolumeClaim for dynamic provisioning")
		claim.Spec.VolumeName = ""
	}
}

func (r *restorer) mapSubjects(subjects []rbacv1.Subject) {
	for i := range subjects {
		subjects[i].Namespace = r.targetNamespace(subjects[i].Namespace)
	}
}

// mergeServiceAccounts returns the existing ServiceAccount with the secrets, labels and annotations that only the
// backed-up one has (pkg/restore/merge_service_account.go).
func mergeServiceAccounts(existing, saved api.Object) api.Object {
	merged, from := existing.DeepCopyObject().(*corev1.ServiceAccount), saved.(*corev1.ServiceAccount)
	merged.Secrets = appendMissing(merged.Secrets, from.Secrets)
	merged.ImagePullSecrets = appendMissing(merged.ImagePullSecrets, from.ImagePullSecrets)
	merged.Labels = withDefaults(merged.Labels, from.Labels)
	merged.Annotations = withDefaults(merged.Annotations, from.Annotations)
	return merged
}

func appendMissing[T comparable](list, more []T) []T {
	for _, element := range more {
		if !slices.Contains(list, element) {
			list = append(list, element)
		}
	}
	return list
}

func withDefaults(values, defaults map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, defaults)
	maps.Copy(all, values)
	return all
}
