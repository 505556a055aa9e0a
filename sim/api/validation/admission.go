package validation

import (
	"fmt"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of webhook configurations (pkg/apis/admissionregistration/validation/validation.go, v1.36).
// Leaves out: webhook URLs and paths, overlapping resources and match conditions.

// webhook holds the fields common to mutating and validating webhooks.
type webhook struct {
	name                    string
	client                  *admissionv1.WebhookClientConfig
	rules                   []admissionv1.RuleWithOperations
	failurePolicy           *admissionv1.FailurePolicyType
	matchPolicy             *admissionv1.MatchPolicyType
	sideEffects             *admissionv1.SideEffectClass
	timeout                 *int32
	admissionReviewVersions []string
	selectors               [2]*metav1.LabelSelector // the namespace selector and the object selector
}

func (f *validator) validateWebhooks(obj runtime.Object) {
	at := field.NewPath("webhooks")
	switch o := obj.(type) {
	case *admissionv1.ValidatingWebhookConfiguration:
		for i := range o.Webhooks {
			w := &o.Webhooks[i]
			f.validateWebhook(webhook{w.Name, &w.ClientConfig, w.Rules, w.FailurePolicy, w.MatchPolicy, w.SideEffects, w.TimeoutSeconds,
				w.AdmissionReviewVersions, [2]*metav1.LabelSelector{w.NamespaceSelector, w.ObjectSelector}}, at.Index(i))
		}
	case *admissionv1.MutatingWebhookConfiguration:
		for i := range o.Webhooks {
			w := &o.Webhooks[i]
			f.validateWebhook(webhook{w.Name, &w.ClientConfig, w.Rules, w.FailurePolicy, w.MatchPolicy, w.SideEffects, w.TimeoutSeconds,
				w.AdmissionReviewVersions, [2]*metav1.LabelSelector{w.NamespaceSelector, w.ObjectSelector}}, at.Index(i))
			validateOptionalEnum(f, at.Index(i).Child("reinvocationPolicy"), w.ReinvocationPolicy, admissionv1.IfNeededReinvocationPolicy,
				admissionv1.NeverReinvocationPolicy)
		}
	}
}

func (f *validator) validateWebhook(w webhook, at *field.Path) {
	f.add(validation.IsFullyQualifiedName(at.Child("name"), w.name)...)
	if len(w.admissionReviewVersions) == 0 {
		f.addRequired(at.Child("admissionReviewVersions"), "must specify one of v1, v1beta1")
	}
	for i := range w.rules {
		f.validateWebhookRule(&w.rules[i], at.Child("rules").Index(i))
	}
	validateOptionalEnum(f, at.Child("failurePolicy"), w.failurePolicy, admissionv1.Fail, admissionv1.Ignore)
	validateOptionalEnum(f, at.Child("matchPolicy"), w.matchPolicy, admissionv1.Equivalent, admissionv1.Exact)
	none := []admissionv1.SideEffectClass{admissionv1.SideEffectClassNone, admissionv1.SideEffectClassNoneOnDryRun}
	if w.sideEffects == nil {
		f.addRequired(at.Child("sideEffects"), fmt.Sprintf("must specify one of %s, %s", none[0], none[1]))
	}
	// v1beta1-only webhooks are treated as using the old API, which allows side effects
	if !slices.Contains(w.admissionReviewVersions, "v1beta1") || len(w.admissionReviewVersions) > 1 {
		validateOptionalEnum(f, at.Child("sideEffects"), w.sideEffects, none...)
	}
	if w.timeout != nil && (*w.timeout > 30 || *w.timeout < 1) {
		f.addInvalid(at.Child("timeoutSeconds"), *w.timeout, "the timeout value must be between 1 and 30 seconds")
	}
	f.validateSelector(w.selectors[0], at.Child("namespaceSelector"))
	f.validateSelector(w.selectors[1], at.Child("objectSelector"))
	if (w.client.URL == nil) == (w.client.Service == nil) {
		f.addRequired(at.Child("clientConfig"), "exactly one of url or service is required")
	}
}

// validateWebhookRule follows upstream's validateRuleWithOperations and validateRule.
func (f *validator) validateWebhookRule(r *admissionv1.RuleWithOperations, at *field.Path) {
	operations := make([]string, len(r.Operations))
	for i, o := range r.Operations {
		operations[i] = string(o)
	}
	f.validateWildcardList(at.Child("operations"), operations, "operations")
	for i, o := range r.Operations {
		validateOptionalEnum(f, at.Child("operations").Index(i), &o, admissionv1.OperationAll, admissionv1.Connect, admissionv1.Create,
			admissionv1.Delete, admissionv1.Update)
	}
	f.validateWildcardList(at.Child("apiGroups"), r.APIGroups, "API groups")
	f.validateWildcardList(at.Child("apiVersions"), r.APIVersions, "API versions")
	for i, version := range r.APIVersions {
		if version == "" {
			f.addRequired(at.Child("apiVersions").Index(i), "")
		}
	}
	if len(r.Resources) == 0 {
		f.addRequired(at.Child("resources"), "")
	}
	for i, resource := range r.Resources {
		if resource == "" {
			f.addRequired(at.Child("resources").Index(i), "")
		}
	}
	validateOptionalEnum(f, at.Child("scope"), r.Scope, admissionv1.AllScopes, admissionv1.ClusterScope, admissionv1.NamespacedScope)
}

// validateWildcardList checks that list is not empty and that "*", if present, is its only item.
func (f *validator) validateWildcardList(at *field.Path, list []string, what string) {
	if len(list) == 0 {
		f.addRequired(at, "")
	}
	if len(list) > 1 && slices.Contains(list, "*") {
		f.addInvalid(at, list, "if '*' is present, must not specify other "+what)
	}
}
