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
	"ksim/sim/controlplane"
)

// Models --enable-admission-plugins and --disable-admission-plugins (pkg/kubeapiserver/options/plugins.go, v1.36), and
// the AlwaysPullImages, PodNodeSelector and DefaultIngressClass plugins. Leaves out: the release that added each
// plugin, and plugin configuration files.

// Admission plugin names, in three groups: those that the flags control, those that ksim always runs, and those that it
// does not implement.
const (
	configurablePlugins = "AlwaysAdmit AlwaysPullImages CertificateApproval CertificateSigning CertificateSubjectRestriction " +
		"DefaultIngressClass DefaultStorageClass " +
		"DefaultTolerationSeconds LimitRanger MutatingAdmissionWebhook NodeRestriction PersistentVolumeClaimResize PodNodeSelector " +
		"PodSecurity ResourceQuota ServiceAccount StorageObjectInUseProtection TaintNodesByCondition ValidatingAdmissionWebhook"
	alwaysOnPlugins      = "NamespaceExists NamespaceLifecycle PodTopologyLabels Priority RuntimeClass"
	unimplementedPlugins = "AlwaysDeny " +
		"ClusterTrustBundleAttest DenyEscalatingExec DenyExecOnPrivileged DenyServiceExternalIPs EventRateLimit " +
		"ExtendedResourceToleration ImagePolicyWebhook Initializers JobValidation LimitPodHardAntiAffinityTopology " +
		"MutatingAdmissionPolicy NamespaceAutoProvision NodeDeclaredFeatureValidator " +
		"OwnerReferencesPermissionEnforcement PersistentVolumeLabel PodGroupProtection " +
		"PodGroupWorkloadExists PodPreset PodResizeValidator PodSecurityPolicy PodTolerationRestriction " +
		"SecurityContextDeny ValidatingAdmissionPolicy"
)

// pluginList is the flag value of --enable-admission-plugins or --disable-admission-plugins.
type pluginList struct{ names *[]string }

func (l pluginList) String() string { return strings.Join(*l.names, ",") }

func (l pluginList) Type() string { return "strings" }

func (l pluginList) Set(text string) error {
	*l.names = append(*l.names, strings.FieldsFunc(text, func(r rune) bool { return r == ',' })...)
	return nil
}

// defaultOnPlugins lists those of unimplementedPlugins that a real API server runs without being asked to.
const defaultOnPlugins = "ClusterTrustBundleAttest " +
	"JobValidation MutatingAdmissionPolicy NodeDeclaredFeatureValidator PersistentVolumeClaimResize PodGroupProtection " +
	"PodGroupWorkloadExists PodResizeValidator ValidatingAdmissionPolicy"

// lastMinorWithPlugin maps each removed plugin to the last minor release that has it, according to the upstream changelogs.
var lastMinorWithPlugin = map[string]int{"Initializers": 13, "PodPreset": 19, "DenyEscalatingExec": 20, "DenyExecOnPrivileged": 20,
	"PodSecurityPolicy": 24, "SecurityContextDeny": 29, "PersistentVolumeLabel": 30}

// addPluginChecks adds the validation of --enable-admission-plugins and --disable-admission-plugins, and declares which of their values
// ksim models.
func (o *options) addPluginChecks(f *controlplane.Flags, minor int) {
	const enable, disable = "enable-admission-plugins", "disable-admission-plugins"
	in := func(list, name string) bool { return slices.Contains(strings.Fields(list), name) }
	f.RestrictModeledValues(enable, func(name string) bool { return !in(unimplementedPlugins, name) || in(defaultOnPlugins, name) })
	f.RestrictModeledValues(disable, func(name string) bool { return !in(alwaysOnPlugins+" "+defaultOnPlugins, name) })
	needsConfiguration := func(name, cause string) controlplane.Rule {
		return controlplane.RejectIf("", fmt.Sprintf("failed to apply admission: couldn't init admission plugin %q: %s", name, cause),
			func(s controlplane.Settings) bool {
				return slices.Contains(s.List(enable), name) && s("admission-control-config-file") == ""
			})
	}
	f.AddRules(
		controlplane.Rule{Names: []string{enable, disable}, Check: func(controlplane.Settings) error { return o.checkPlugins(minor) }},
		needsConfiguration("ImagePolicyWebhook", "no config specified"),
		needsConfiguration("EventRateLimit", "limits: Invalid value: null: must not be empty"))
}

// checkPlugins rejects plugin names that are unknown or both enabled and disabled (apiserver
// pkg/server/options/admission.go Validate).
func (o *options) checkPlugins(minor int) error {
	known := strings.Fields(configurablePlugins + " " + alwaysOnPlugins + " " + unimplementedPlugins)
	for i, name := range slices.Concat(o.enabledPlugins, o.disabledPlugins) {
		enabled := i < len(o.enabledPlugins)
		switch {
		case !slices.Contains(known, name) || lastMinorWithPlugin[name] != 0 && minor > lastMinorWithPlugin[name]:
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

// runOptionalAdmissionPlugins runs the enabled off-by-default admission plugins on a new pod.
func (q *request) runOptionalAdmissionPlugins(p *sim.Proc, pod *corev1.Pod) error {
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
	ns, err := q.getNamespace(p)
	if err != nil {
		return err
	}
	selector, err := labels.ConvertSelectorToLabelsMap(ns.Annotations["scheduler.alpha.kubernetes.io/node-selector"])
	switch {
	case err != nil:
		return apierrors.NewInternalError(err)
	case labels.Conflicts(selector, pod.Spec.NodeSelector):
		return q.forbiddenError("pod node label selector conflicts with its namespace node label selector")
	}
	pod.Spec.NodeSelector = labels.Merge(selector, pod.Spec.NodeSelector)
	return nil
}

// defaultIngressClass assigns the newest default IngressClass to an Ingress that does not specify one.
func (q *request) defaultIngressClass(ingress *networkingv1.Ingress) {
	if _, old := ingress.Annotations["kubernetes.io/ingress.class"]; old || ingress.Spec.IngressClassName != nil ||
		!q.pluginEnabled("DefaultIngressClass") {
		return
	}
	var newest *networkingv1.IngressClass
	for _, obj := range q.server.cachedObjects(api.IngressClasses) {
		class := obj.(*networkingv1.IngressClass)
		if class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" &&
			(newest == nil || newest.CreationTimestamp.Before(&class.CreationTimestamp)) {
			newest, ingress.Spec.IngressClassName = class, &class.Name
		}
	}
}
