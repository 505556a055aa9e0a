package warnings

import (
	"fmt"
	"strings"

	"ksim/sim/api"
)

// deprecatedVersions lists the API versions that are or were served with a deprecation warning (APILifecycleDeprecated,
// Removed and Replacement in k8s.io/api and the aggregated APIs;
// kubernetes.io/docs/reference/using-api/deprecation-guide). An empty kinds field means all kinds.
var deprecatedVersions = [...]struct {
	apiVersion, kinds             string
	deprecatedMinor, removedMinor int // minor releases; removedMinor is 0 if the version is still served
	replacement                   string
}{
	{"v1", "Endpoints", 33, 0, "discovery.k8s.io/v1 EndpointSlice"},
	{"v1", "ComponentStatus", 19, 0, ""},
	{"extensions/v1beta1", "Ingress", 14, 22, "networking.k8s.io/v1"},
	{"networking.k8s.io/v1beta1", "Ingress IngressClass", 19, 22, "networking.k8s.io/v1"},
	{"batch/v1beta1", "CronJob", 21, 25, "batch/v1"},
	{"policy/v1beta1", "PodDisruptionBudget", 21, 25, "policy/v1"},
	{"policy/v1beta1", "PodSecurityPolicy", 21, 25, ""},
	{"autoscaling/v2beta1", "", 22, 25, "autoscaling/v2"},
	{"autoscaling/v2beta2", "", 23, 26, "autoscaling/v2"},
	{"discovery.k8s.io/v1beta1", "", 21, 25, "discovery.k8s.io/v1"},
	{"rbac.authorization.k8s.io/v1beta1", "", 17, 22, "rbac.authorization.k8s.io/v1"},
	{"scheduling.k8s.io/v1beta1", "", 14, 22, "scheduling.k8s.io/v1"},
	{"coordination.k8s.io/v1beta1", "", 19, 22, "coordination.k8s.io/v1"},
	{"storage.k8s.io/v1beta1", "StorageClass VolumeAttachment CSIDriver CSINode", 19, 22, "storage.k8s.io/v1"},
	{"storage.k8s.io/v1beta1", "CSIStorageCapacity", 24, 27, "storage.k8s.io/v1"},
	{"node.k8s.io/v1beta1", "", 22, 25, "node.k8s.io/v1"},
	{"certificates.k8s.io/v1beta1", "CertificateSigningRequest", 19, 22, "certificates.k8s.io/v1"},
	{"admissionregistration.k8s.io/v1beta1", "MutatingWebhookConfiguration ValidatingWebhookConfiguration", 16, 22,
		"admissionregistration.k8s.io/v1"},
	{"apiextensions.k8s.io/v1beta1", "", 16, 22, "apiextensions.k8s.io/v1"},
	{"apiregistration.k8s.io/v1beta1", "", 19, 22, "apiregistration.k8s.io/v1"},
	{"flowcontrol.apiserver.k8s.io/v1beta1", "", 23, 26, "flowcontrol.apiserver.k8s.io/v1beta3"},
	{"flowcontrol.apiserver.k8s.io/v1beta2", "", 26, 29, "flowcontrol.apiserver.k8s.io/v1"},
	{"flowcontrol.apiserver.k8s.io/v1beta3", "", 29, 32, "flowcontrol.apiserver.k8s.io/v1"},
}

// ForVersion returns the warning that a server of the given release adds to every request for a deprecated
// version of a kind, or "" if the version is not deprecated.
func ForVersion(release *api.Release, apiVersion, kind string) string {
	for _, v := range deprecatedVersions {
		if v.apiVersion != apiVersion || v.kinds != "" && !strings.Contains(" "+v.kinds+" ", " "+kind+" ") ||
			release.Minor < v.deprecatedMinor || !release.Warnings.DeprecatedAPIs {
			continue
		}
		text := fmt.Sprintf("%s %s is deprecated in v1.%d+", apiVersion, kind, v.deprecatedMinor)
		if v.removedMinor > 0 {
			text += fmt.Sprintf(", unavailable in v1.%d+", v.removedMinor)
		}
		if v.replacement == "" {
			return text
		}
		if !strings.Contains(v.replacement, " ") {
			return text + "; use " + v.replacement + " " + kind
		}
		return text + "; use " + v.replacement
	}
	return ""
}
