package warnings

import (
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ForMissingController returns a warning if a new object of a modeled kind depends on a controller that ksim does not
// have, and "" otherwise. Kinds that are only stored have their own warning; see Resource.UnmodeledWarning.
func ForMissingController(obj runtime.Object) string {
	switch o := obj.(type) {
	case *corev1.Service:
		if o.Spec.Type == corev1.ServiceTypeLoadBalancer {
			return "ksim has no cloud provider and no service-lb-controller: the external IP stays <pending>, " +
				"but the cluster IP and the node ports work"
		}
	case *certificatesv1.CertificateSigningRequest:
		if o.Spec.SignerName == certificatesv1.KubeAPIServerClientKubeletSignerName {
			return "ksim has no certificatesigningrequest-approving-controller: use kubectl certificate approve"
		}
	case *autoscalingv2.HorizontalPodAutoscaler:
		if targetsCustomResource(o) {
			return "ksim's autoscalers cannot scale custom resources"
		}
	}
	return ""
}

// targetsCustomResource reports whether an autoscaler's target is in an API group that only a CustomResourceDefinition can provide.
func targetsCustomResource(autoscaler *autoscalingv2.HorizontalPodAutoscaler) bool {
	ref := autoscaler.Spec.ScaleTargetRef
	return strings.Contains(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group, ".")
}
