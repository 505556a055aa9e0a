package validation

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// Models the validation of webhook configurations (pkg/apis/admissionregistration/validation/validation.go, v1.36).
// Leaves out: overlapping resources and match conditions.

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
	names := map[string]bool{}
	switch o := obj.(type) {
	case *admissionv1.ValidatingWebhookConfiguration:
		for i := range o.Webhooks {
			w := &o.Webhooks[i]
			f.validateWebhook(webhook{w.Name, &w.ClientConfig, w.Rules, w.FailurePolicy, w.MatchPolicy, w.SideEffects, w.TimeoutSeconds,
				w.AdmissionReviewVersions, [2]*metav1.LabelSelector{w.NamespaceSelector, w.ObjectSelector}}, names, at.Index(i))
		}
	case *admissionv1.MutatingWebhookConfiguration:
		for i := range o.Webhooks {
			w := &o.Webhooks[i]
			f.validateWebhook(webhook{w.Name, &w.ClientConfig, w.Rules, w.FailurePolicy, w.MatchPolicy, w.SideEffects, w.TimeoutSeconds,
				w.AdmissionReviewVersions, [2]*metav1.LabelSelector{w.NamespaceSelector, w.ObjectSelector}}, names, at.Index(i))
			validateOptionalEnum(f, at.Index(i).Child("reinvocationPolicy"), w.ReinvocationPolicy, admissionv1.IfNeededReinvocationPolicy,
				admissionv1.NeverReinvocationPolicy)
		}
	}
}

// validateWebhook validates a webhook. names collects the webhook names seen so far, to detect duplicates.
func (f *validator) validateWebhook(w webhook, names map[string]bool, at *field.Path) {
	f.add(validation.IsFullyQualifiedName(at.Child("name"), w.name)...)
	if f.isAtLeastMinor(webhookNamesUniqueMinor) {
		f.validateUnique(at.Child("name"), names, w.name)
	}
	f.validateReviewVersions(w.admissionReviewVersions, at.Child("admissionReviewVersions"))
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
	switch client := at.Child("clientConfig"); {
	case (w.client.URL == nil) == (w.client.Service == nil):
		f.addRequired(client, "exactly one of url or service is required")
	case w.client.URL != nil:
		f.validateWebhookURL(*w.client.URL, client.Child("url"))
	default:
		f.validateWebhookService(w.client.Service, client.Child("service"))
	}
}

func (f *validator) validateReviewVersions(versions []string, at *field.Path) {
	for i, version := range versions {
		if slices.Contains(versions[:i], version) {
			f.addInvalid(at.Index(i), version, "duplicate version")
		} else {
			f.addInvalid(at.Index(i), version, validation.IsDNS1035Label(version)...)
		}
	}
	if len(versions) == 0 {
		f.addRequired(at, "must specify one of v1, v1beta1")
	} else if !slices.Contains(versions, "v1") && !slices.Contains(versions, "v1beta1") {
		f.addInvalid(at, versions, "must include at least one of v1, v1beta1")
	}
}

func (f *validator) validateWebhookURL(text string, at *field.Path) {
	const desired = "; desired format: https://host[/path]"
	u, err := url.Parse(text)
	if err != nil {
		f.addRequired(at, "url must be a valid URL: "+err.Error()+desired)
		return
	}
	refuseIf := func(wrong bool, part, message string) {
		if wrong {
			f.addInvalid(at, part, message)
		}
	}
	refuseIf(u.Scheme != "https", u.Scheme, "'https' is the only allowed URL scheme"+desired)
	refuseIf(u.Host == "", u.Host, "host must be specified"+desired)
	refuseIf(u.User != nil, u.User.String(), "user information is not permitted in the URL")
	refuseIf(u.Fragment != "", u.Fragment, "fragments are not permitted in the URL")
	refuseIf(u.RawQuery != "", u.RawQuery, "query parameters are not permitted in the URL")
}

func (f *validator) validateWebhookService(s *admissionv1.ServiceReference, at *field.Path) {
	f.validateRequired(at.Child("name"), s.Name)
	f.validateRequired(at.Child("namespace"), s.Namespace)
	if s.Port != nil {
		for _, message := range validation.IsValidPortNum(int(*s.Port)) {
			f.addInvalid(at.Child("port"), *s.Port, "port is not valid: "+message)
		}
	}
	path := ptr.Deref(s.Path, "")
	if path == "" || path == "/" {
		return
	}
	segments, isAbsolute := strings.CutPrefix(path, "/")
	if !isAbsolute {
		f.addInvalid(at.Child("path"), path, "must start with a '/'")
	}
	for i, segment := range strings.Split(strings.TrimSuffix(segments, "/"), "/") {
		if segment == "" {
			f.addInvalid(at.Child("path"), path, fmt.Sprintf("segment[%d] may not be empty", i))
			continue
		}
		for _, message := range validation.IsDNS1123Subdomain(segment) {
			f.addInvalid(at.Child("path"), path, fmt.Sprintf("segment[%d]: %s", i, message))
		}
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
