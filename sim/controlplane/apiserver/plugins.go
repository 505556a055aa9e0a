package apiserver

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim"
	"ksim/sim/api"
)

// Models --enable-admission-plugins and --disable-admission-plugins (pkg/kubeapiserver/options/plugins.go, v1.36), and
// the plugins AlwaysPullImages, PodNodeSelector and DefaultIngressClass. Leaves out: which release has which plugin,
// and their configuration files.

// The names of admission plugins: those that the flags switch, those that ksim always applies, and those that it lacks.
const (
	switchedPlugins = "AlwaysAdmit AlwaysPullImages DefaultIngressClass DefaultStorageClass DefaultTolerationSeconds " +
		"LimitRanger MutatingAdmissionWebhook PodNodeSelector PodSecurity ResourceQuota ServiceAccount " +
		"StorageObjectInUseProtection TaintNodesByCondition ValidatingAdmissionWebhook"
	fixedPlugins   = "NamespaceExists NamespaceLifecycle PodTopologyLabels Priority RuntimeClass"
	missingPlugins = "AlwaysDeny CertificateApproval CertificateSigning CertificateSubjectRestriction " +
		"ClusterTrustBundleAttest DenyEscalatingExec DenyExecOnPrivileged DenyServiceExternalIPs EventRateLimit " +
		"ExtendedResourceToleration ImagePolicyWebhook Initializers JobValidation LimitPodHardAntiAffinityTopology " +
		"MutatingAdmissionPolicy NamespaceAutoProvision NodeDeclaredFeatureValidator NodeRestriction " +
		"OwnerReferencesPermissionEnforcement PersistentVolumeClaimResize PersistentVolumeLabel PodGroupProtection " +
		"PodGroupWorkloadExists PodPreset PodResizeValidator PodSecurityPolicy PodTolerationRestriction " +
		"SecurityContextDeny ValidatingAdmissionPolicy"
)

// pluginList is the value of one of the two flags.
type pluginList struct {
	names       *[]string
	ineffectual string // the plugins on which this flag has no effect here
}

func (l pluginList) String() string { return strings.Join(*l.names, ",") }

func (l pluginList) Type() string { return "strings" }

func (l pluginList) Set(text string) error {
	*l.names = append(*l.names, strings.FieldsFunc(text, func(r rune) bool { return r == ',' })...)
	return nil
}

// Ignored returns the plugins that are named and have no effect.
func (l pluginList) Ignored() []string {
	return slices.DeleteFunc(slices.Clone(*l.names), func(name string) bool {
		return !slices.Contains(strings.Fields(l.ineffectual), name)
	})
}

// checkPlugins refuses names that no release has (apiserver pkg/server/options/admission.go Validate).
func (o *options) checkPlugins() error {
	known := strings.Fields(switchedPlugins + " " + fixedPlugins + " " + missingPlugins)
	for i, name := range slices.Concat(o.enabledPlugins, o.disabledPlugins) {
		enabled := i < len(o.enabledPlugins)
		switch {
		case !slices.Contains(known, name):
			verb := "disable"
			if enabled {
				verb = "enable"
			}
			return fmt.Errorf("%s-admission-plugins plugin %q is unknown", verb, name)
		case enabled && slices.Contains(o.disabledPlugins, name):
			return fmt.Errorf("[%s] in enable-admission-plugins and disable-admission-plugins overlapped", name)
		}
	}
	return nil
}

// admitOptional runs the plugins for new pods that are off by default.
func (q *request) admitOptional(p *sim.Proc, pod *corev1.Pod) error {
	enabled := q.server.options.enabledPlugins
	if slices.Contains(enabled, "AlwaysPullImages") {
		for _, containers := range [...][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
			for i := range containers {
				containers[i].ImagePullPolicy = corev1.PullAlways
			}
		}
	}
	if !slices.Contains(enabled, "PodNodeSelector") {
		return nil
	}
	ns, err := q.namespace(p)
	if err != nil {
		return err
	}
	selector, err := labels.ConvertSelectorToLabelsMap(ns.Annotations["scheduler.alpha.kubernetes.io/node-selector"])
	switch {
	case err != nil:
		return apierrors.NewInternalError(err)
	case labels.Conflicts(selector, pod.Spec.NodeSelector):
		return q.forbidden("pod node label selector conflicts with its namespace node label selector")
	}
	pod.Spec.NodeSelector = labels.Merge(selector, pod.Spec.NodeSelector)
	return nil
}

// defaultIngressClass gives an Ingress that names no class the newest one that is marked as the default.
func (q *request) defaultIngressClass(ingress *networkingv1.Ingress) {
	if _, old := ingress.Annotations["kubernetes.io/ingress.class"]; old || ingress.Spec.IngressClassName != nil ||
		!q.plugin("DefaultIngressClass") {
		return
	}
	var newest *networkingv1.IngressClass
	for _, obj := range q.server.cached(api.IngressClasses) {
		class := obj.(*networkingv1.IngressClass)
		if class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" &&
			(newest == nil || newest.CreationTimestamp.Before(&class.CreationTimestamp)) {
			newest, ingress.Spec.IngressClassName = class, &class.Name
		}
	}
}
