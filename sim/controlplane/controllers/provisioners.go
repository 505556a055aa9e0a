package controllers

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// Models external provisioners that an administrator installs in the cluster (sig-storage-lib-external-provisioner,
// v11): they create and delete volumes only while one of their pods is ready. Leaves out: their storage; cloud
// provisioners and provisioners with unknown names are assumed to be running.

// provisionerImageSubstrings maps each known provisioner to a substring of its image name, taken from the project's
// manifests.
var provisionerImageSubstrings = map[string]string{
	"rancher.io/local-path":                       "local-path-provisioner",
	"k8s.io/minikube-hostpath":                    "storage-provisioner",
	"microk8s.io/hostpath":                        "hostpath-provisioner",
	"openebs.io/local":                            "provisioner-localpv",
	"k8s-sigs.io/nfs-subdir-external-provisioner": "nfs-subdir-external-provisioner",
	"nfs.csi.k8s.io":                              "nfsplugin",
	"driver.longhorn.io":                          "longhorn-manager",
}

// ProvisionerNeedsPod reports whether the named provisioner creates volumes only while one of its pods is ready.
func ProvisionerNeedsPod(name string) bool { return provisionerImageSubstrings[name] != "" }

// RunsProvisioner reports whether a pod with this spec runs the named provisioner, for which ProvisionerNeedsPod must be true.
func RunsProvisioner(pod *corev1.PodSpec, name string) bool {
	return slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool {
		return strings.Contains(c.Image, provisionerImageSubstrings[name])
	})
}

// provisionerOf returns the name of the provisioner that has to delete a volume, or "" if the volume names none.
func provisionerOf(v *corev1.PersistentVolume) string {
	name := v.Annotations[api.ProvisionedByAnnotation]
	if name == "" && v.Spec.CSI != nil {
		return v.Spec.CSI.Driver
	}
	return name
}

// isProvisionerRunning reports whether the named provisioner can create and delete volumes now.
func (c *volumeController) isProvisionerRunning(name string) bool {
	return !ProvisionerNeedsPod(name) || slices.ContainsFunc(c.pods.List(), func(pod *corev1.Pod) bool {
		return isPodReady(pod) && RunsProvisioner(&pod.Spec, name)
	})
}

// externalProvisioningMessage returns the Event message for a claim that is waiting for a provisioner (pv_controller.go
// provisionClaimOperationExternal, v1.27 and v1.28).
func externalProvisioningMessage(provisioner string, release *api.Release) string {
	if !release.ProvisioningEventHasAdvice {
		return fmt.Sprintf("waiting for a volume to be created, either by external provisioner %q or manually "+
			"created by system administrator", provisioner)
	}
	return fmt.Sprintf("Waiting for a volume to be created either by the external provisioner '%s' or manually by "+
		"the system administrator. If volume creation is delayed, please verify that the provisioner is running and "+
		"correctly registered.", provisioner)
}
