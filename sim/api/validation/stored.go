package validation

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api/crd"
	"ksim/sim/hardware"
)

// Models the validation of RBAC and other less common kinds (pkg/apis/*/validation/validation.go, v1.36): required and
// immutable fields. Leaves out: rarely used kinds, for which only the metadata is validated.

// validateOtherKind validates everything but the metadata of a kind that ValidateCreate and ValidateUpdate do not handle directly.
func (f *validator) validateOtherKind(obj runtime.Object) {
	switch o := obj.(type) {
	case *rbacv1.Role:
		f.validatePolicyRules(o.Rules, true)
	case *rbacv1.ClusterRole:
		f.validatePolicyRules(o.Rules, false)
		f.validateAggregationRule(o.AggregationRule)
	case *rbacv1.RoleBinding:
		f.validateRoleRef(o.RoleRef, "Role", "ClusterRole")
		f.validateSubjects(o.Subjects, true)
	case *rbacv1.ClusterRoleBinding:
		f.validateRoleRef(o.RoleRef, "ClusterRole")
		f.validateSubjects(o.Subjects, false)
	case *networkingv1.Ingress:
		f.validateIngress(&o.Spec, specPath())
	case *networkingv1.IngressClass:
		f.validateIngressClass(&o.Spec, specPath())
	case *networkingv1.NetworkPolicy:
		f.validateNetworkPolicy(&o.Spec, specPath())
	case *corev1.PersistentVolumeClaim:
		f.validatePVCSpec(&o.Spec, specPath())
	case *corev1.PersistentVolume:
		f.validatePVSpec(&o.Spec, specPath())
	case *storagev1.StorageClass:
		f.validateStorageClass(o)
	case *autoscalingv2.HorizontalPodAutoscaler:
		f.validateHPASpec(&o.Spec, specPath())
	case *corev1.ReplicationController:
		f.validateReplicationController(&o.Spec, specPath())
	case *corev1.PodTemplate:
		f.validatePodTemplate(&o.Template, field.NewPath("template"))
	case *batchv1.CronJob:
		f.validateCronJob(o)
	default:
		f.validateMiscKind(obj)
	}
}

func (f *validator) validateMiscKind(obj runtime.Object) {
	switch o := obj.(type) {
	case *unstructured.Unstructured:
		if crd.IsDefinition(o) {
			f.add(crd.Validate(o)...)
		}
	case *nodev1.RuntimeClass:
		f.validateRuntimeClass(o)
	case *storagev1.CSIDriver:
		f.validateCSIDriver(&o.Spec, specPath())
	case *certificatesv1.CertificateSigningRequest:
		f.validateCertificateRequest(&o.Spec, specPath())
	case *admissionv1.ValidatingWebhookConfiguration, *admissionv1.MutatingWebhookConfiguration:
		f.validateWebhooks(o)
	case *corev1.ResourceQuota:
		f.validateQuota(&o.Spec, specPath())
	case *corev1.LimitRange:
		f.validateLimitRange(&o.Spec, specPath())
	}
}

// keyUsages lists the values of a CertificateSigningRequest's spec.usages.
var keyUsages = []certificatesv1.KeyUsage{"any", "cert sign", "client auth", "code signing", "content commitment", "crl sign",
	"data encipherment", "decipher only", "digital signature", "email protection", "encipher only", "ipsec end system", "ipsec tunnel",
	"ipsec user", "key agreement", "key encipherment", "microsoft sgc", "netscape sgc", "ocsp signing", "s/mime", "server auth", "signing",
	"timestamping"}

// validateCertificateRequest follows validateCertificateSigningRequest in pkg/apis/certificates/validation.
func (f *validator) validateCertificateRequest(s *certificatesv1.CertificateSigningRequestSpec, at *field.Path) {
	if _, err := hardware.ParseCertificateRequest(s.Request); err != nil {
		f.addInvalid(at.Child("request"), s.Request, err.Error())
	}
	if len(s.Usages) == 0 {
		f.addRequired(at.Child("usages"), "")
	}
	for i, usage := range s.Usages {
		if !slices.Contains(keyUsages, usage) {
			f.add(field.NotSupported(at.Child("usages").Index(i), usage, keyUsages))
		}
	}
	if !strings.Contains(s.SignerName, "/") {
		f.addInvalid(at.Child("signerName"), s.SignerName, "must be a fully qualified domain and path of the form 'example.com/signer-name'")
	}
	if s.ExpirationSeconds != nil && *s.ExpirationSeconds < 600 {
		f.addInvalid(at.Child("expirationSeconds"), *s.ExpirationSeconds, "may not specify a duration less than 600 seconds (10 minutes)")
	}
}

// validateRuntimeClass follows ValidateRuntimeClass in pkg/apis/node/validation.
func (f *validator) validateRuntimeClass(c *nodev1.RuntimeClass) {
	if c.Handler == "" {
		f.addRequired(field.NewPath("handler"), "")
	} else {
		f.validateDNSLabel(field.NewPath("handler"), c.Handler)
	}
	if c.Overhead != nil {
		f.validateResources(&corev1.ResourceRequirements{Limits: c.Overhead.PodFixed}, field.NewPath("overhead"))
	}
	if c.Scheduling == nil {
		return
	}
	at := field.NewPath("scheduling")
	tolerations := c.Scheduling.Tolerations
	f.validateLabels(at.Child("nodeSelector"), c.Scheduling.NodeSelector)
	f.validateTolerations(tolerations, at.Child("tolerations", "tolerations")) // upstream's field path also has "tolerations" twice
	for i := range tolerations {
		if slices.ContainsFunc(tolerations[:i], func(t corev1.Toleration) bool { return t.MatchToleration(&tolerations[i]) }) {
			f.add(field.Duplicate(at.Child("tolerations").Index(i), tolerations[i]))
		}
	}
}

// validatePolicyRules validates each rule as ValidatePolicyRule in pkg/apis/rbac/validation does.
func (f *validator) validatePolicyRules(rules []rbacv1.PolicyRule, namespaced bool) {
	for i := range rules {
		r, at := &rules[i], field.NewPath("rules").Index(i)
		if len(r.Verbs) == 0 {
			f.addRequired(at.Child("verbs"), "verbs must contain at least one value")
		}
		if len(r.NonResourceURLs) > 0 {
			if namespaced {
				f.addInvalid(at.Child("nonResourceURLs"), r.NonResourceURLs, "namespaced rules cannot apply to non-resource URLs")
			}
			if len(r.APIGroups) > 0 || len(r.Resources) > 0 || len(r.ResourceNames) > 0 {
				f.addInvalid(at.Child("nonResourceURLs"), r.NonResourceURLs,
					"rules cannot apply to both regular resources and non-resource URLs")
			}
			continue
		}
		if len(r.APIGroups) == 0 {
			f.addRequired(at.Child("apiGroups"), "resource rules must supply at least one api group")
		}
		if len(r.Resources) == 0 {
			f.addRequired(at.Child("resources"), "resource rules must supply at least one resource")
		}
	}
}

func (f *validator) validateRoleRef(ref rbacv1.RoleRef, kinds ...string) {
	at := field.NewPath("roleRef")
	if ref.APIGroup != rbacv1.GroupName {
		f.add(field.NotSupported(at.Child("apiGroup"), ref.APIGroup, []string{rbacv1.GroupName}))
	}
	if !slices.Contains(kinds, ref.Kind) {
		f.add(field.NotSupported(at.Child("kind"), ref.Kind, kinds))
	}
	f.validatePathSegment(at.Child("name"), ref.Name)
}

func (f *validator) validateAggregationRule(rule *rbacv1.AggregationRule) {
	if rule == nil {
		return
	}
	at := field.NewPath("aggregationRule", "clusterRoleSelectors")
	if len(rule.ClusterRoleSelectors) == 0 {
		f.addRequired(at, "at least one clusterRoleSelector required if aggregationRule is non-nil")
	}
	for i := range rule.ClusterRoleSelectors {
		f.validateSelector(&rule.ClusterRoleSelectors[i], at.Index(i))
		if _, err := metav1.LabelSelectorAsSelector(&rule.ClusterRoleSelectors[i]); err != nil {
			f.addInvalid(at.Index(i), nil, "invalid label selector.")
		}
	}
}

func (f *validator) validateSubjects(subjects []rbacv1.Subject, namespaced bool) {
	for i, s := range subjects {
		at := field.NewPath("subjects").Index(i)
		if s.Name == "" {
			f.addRequired(at.Child("name"), "")
		}
		switch s.Kind {
		case rbacv1.ServiceAccountKind:
			if s.Name != "" {
				f.validateDNSSubdomain(at.Child("name"), s.Name)
			}
			if s.APIGroup != "" {
				f.add(field.NotSupported(at.Child("apiGroup"), s.APIGroup, []string{""}))
			}
			if !namespaced && s.Namespace == "" {
				f.addRequired(at.Child("namespace"), "")
			}
		case rbacv1.UserKind, rbacv1.GroupKind:
			if s.APIGroup != rbacv1.GroupName {
				f.add(field.NotSupported(at.Child("apiGroup"), s.APIGroup, []string{rbacv1.GroupName}))
			}
		default:
			f.add(field.NotSupported(at.Child("kind"), s.Kind,
				[]string{rbacv1.ServiceAccountKind, rbacv1.UserKind, rbacv1.GroupKind}))
		}
	}
}

// validateReplicationController follows ValidateReplicationControllerSpec in pkg/apis/core/validation.
func (f *validator) validateReplicationController(s *corev1.ReplicationControllerSpec, at *field.Path) {
	f.validateNonNegative(at.Child("minReadySeconds"), int64(s.MinReadySeconds))
	if len(s.Selector) == 0 {
		f.addRequired(at.Child("selector"), "")
	}
	f.validateReplicas(at.Child("replicas"), s.Replicas)
	template := at.Child("template")
	if s.Template == nil {
		f.addRequired(template, "")
		return
	}
	for key, value := range s.Selector { // any order: any mismatching label yields the same error
		if label, has := s.Template.Labels[key]; !has || label != value {
			f.addInvalid(template.Child("metadata").Child("labels"), s.Template.Labels,
				"`selector` does not match template `labels`")
			break
		}
	}
	f.validatePodTemplate(s.Template, template)
	if s.Template.Spec.ActiveDeadlineSeconds != nil {
		f.addForbidden(template.Child("spec", "activeDeadlineSeconds"), "activeDeadlineSeconds in ReplicationController is not Supported")
	}
	if p := s.Template.Spec.RestartPolicy; p != corev1.RestartPolicyAlways {
		f.add(field.NotSupported(template.Child("spec").Child("restartPolicy"), p,
			[]corev1.RestartPolicy{corev1.RestartPolicyAlways}))
	}
}

// validateOtherKindUpdate is like validateOtherKind, but also checks the kind's immutable fields.
func (f *validator) validateOtherKindUpdate(obj, old runtime.Object) {
	f.validateOtherKind(obj)
	switch o := obj.(type) {
	case *rbacv1.RoleBinding:
		if was := old.(*rbacv1.RoleBinding); o.RoleRef != was.RoleRef {
			f.addInvalid(field.NewPath("roleRef"), o.RoleRef, "cannot change roleRef")
		}
	case *rbacv1.ClusterRoleBinding:
		if was := old.(*rbacv1.ClusterRoleBinding); o.RoleRef != was.RoleRef {
			f.addInvalid(field.NewPath("roleRef"), o.RoleRef, "cannot change roleRef")
		}
	case *storagev1.StorageClass:
		was := old.(*storagev1.StorageClass)
		f.validateImmutable(field.NewPath("parameters"), o.Parameters, was.Parameters)
		f.validateImmutable(field.NewPath("provisioner"), o.Provisioner, was.Provisioner)
		f.validateImmutable(field.NewPath("reclaimPolicy"), o.ReclaimPolicy, was.ReclaimPolicy)
		f.validateImmutable(field.NewPath("volumeBindingMode"), o.VolumeBindingMode, was.VolumeBindingMode)
	case *storagev1.CSIDriver:
		was := &old.(*storagev1.CSIDriver).Spec
		f.validateImmutable(specPath().Child("attachedRequired"), o.Spec.AttachRequired, was.AttachRequired) // upstream's spelling
		f.validateImmutable(specPath().Child("volumeLifecycleModes"), o.Spec.VolumeLifecycleModes, was.VolumeLifecycleModes)
	case *nodev1.RuntimeClass:
		f.validateImmutable(field.NewPath("handler"), o.Handler, old.(*nodev1.RuntimeClass).Handler)
	case *networkingv1.IngressClass:
		f.validateImmutable(specPath().Child("controller"), o.Spec.Controller, old.(*networkingv1.IngressClass).Spec.Controller)
	case *corev1.PersistentVolume:
		f.validatePVUpdate(&o.Spec, &old.(*corev1.PersistentVolume).Spec)
	case *corev1.ResourceQuota:
		f.validateQuotaUpdate(&o.Spec, &old.(*corev1.ResourceQuota).Spec)
	case *corev1.PersistentVolumeClaim:
		f.validatePVCUpdate(o, old.(*corev1.PersistentVolumeClaim))
	}
}

// isClusterScoped reports whether obj is of one of the cluster-scoped kinds validated in this file.
func isClusterScoped(obj metav1.Object) bool {
	switch obj.(type) {
	case *corev1.PersistentVolume, *rbacv1.ClusterRole, *rbacv1.ClusterRoleBinding, *storagev1.StorageClass,
		*storagev1.CSINode, *storagev1.CSIDriver, *storagev1.VolumeAttachment, *networkingv1.IngressClass,
		*nodev1.RuntimeClass, *certificatesv1.CertificateSigningRequest, *admissionv1.MutatingWebhookConfiguration,
		*admissionv1.ValidatingWebhookConfiguration:
		return true
	}
	return false
}

// validateOtherKindMeta validates the metadata of the remaining kinds whose names must be DNS subdomains. For all other
// kinds, the server applies the generic rules in ValidateMeta.
func (f *validator) validateOtherKindMeta(obj runtime.Object) {
	switch o := obj.(type) {
	case *networkingv1.Ingress, *networkingv1.IngressClass, *networkingv1.NetworkPolicy, *corev1.PersistentVolumeClaim,
		*corev1.PersistentVolume, *storagev1.StorageClass, *storagev1.CSINode, *storagev1.CSIDriver,
		*storagev1.VolumeAttachment, *autoscalingv2.HorizontalPodAutoscaler, *corev1.ReplicationController,
		*corev1.PodTemplate, *corev1.LimitRange, *corev1.ResourceQuota, *nodev1.RuntimeClass,
		*certificatesv1.CertificateSigningRequest, *admissionv1.ValidatingWebhookConfiguration,
		*admissionv1.MutatingWebhookConfiguration:
		f.validateMeta(o.(metav1.Object), validateSubdomainName)
	}
}
