package apiserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
)

// Models the MutatingAdmissionWebhook and ValidatingAdmissionWebhook plugins (apiserver pkg/admission/plugin/webhook,
// v0.36): rules, selectors, timeouts and failure policies. Mutating webhooks are called sequentially and validating
// ones in parallel. Leaves out: the webhook's own decision (any response allows the request unchanged), certificates,
// webhooks with matchConditions, access and token reviews, and API servers without a watch cache.

// webhook is one webhook of a configuration. The fields that ksim uses are the same for mutating and validating
// webhooks.
type webhook struct {
	admissionv1.ValidatingWebhook
	configuration api.Object
}

// webhooksOf returns the webhooks of a configuration.
func webhooksOf(obj api.Object) (all []webhook) {
	switch c := obj.(type) {
	case *admissionv1.ValidatingWebhookConfiguration:
		for _, w := range c.Webhooks {
			all = append(all, webhook{w, c})
		}
	case *admissionv1.MutatingWebhookConfiguration:
		for _, w := range c.Webhooks {
			all = append(all, webhook{admissionv1.ValidatingWebhook{Name: w.Name, ClientConfig: w.ClientConfig,
				Rules: w.Rules, FailurePolicy: w.FailurePolicy, NamespaceSelector: w.NamespaceSelector,
				ObjectSelector: w.ObjectSelector, SideEffects: w.SideEffects, TimeoutSeconds: w.TimeoutSeconds,
				MatchConditions: w.MatchConditions}, c})
		}
	}
	return all
}

// admissionAttributes describes a request to admission webhooks.
type admissionAttributes struct {
	operation   admissionv1.OperationType
	object, old api.Object // nil if the operation has no such object
}

// callMutatingWebhooks calls the mutating webhooks that match a request, in order.
func (q *request) callMutatingWebhooks(p *sim.Proc, a admissionAttributes) error {
	hooks, err := q.matchingWebhooks(p, api.MutatingWebhookConfigurations, "MutatingAdmissionWebhook", a)
	for i := 0; err == nil && i < len(hooks); i++ {
		err = q.callWebhook(p, &hooks[i])
	}
	return err
}

// callValidatingWebhooks calls the matching validating webhooks in parallel, waits for all of them and returns the
// first error.
func (q *request) callValidatingWebhooks(p *sim.Proc, a admissionAttributes) error {
	hooks, err := q.matchingWebhooks(p, api.ValidatingWebhookConfigurations, "ValidatingAdmissionWebhook", a)
	if len(hooks) == 0 {
		return err
	}
	var first error
	done, open := sim.NewFuture[bool](), len(hooks)
	for i := range hooks {
		q.server.scope.Go("webhook", func(own *sim.Proc) {
			first = cmp.Or(first, q.callWebhook(own, &hooks[i]))
			open--
			if open == 0 {
				done.Resolve(true, nil)
			}
		})
	}
	_, _ = done.Await(p, sim.NoTimeout) // no timeout is needed here, since each call has its own
	p.SetCause(q.traceCause)
	return first
}

// callWebhooks runs mutating and validating webhooks for the requests that bypass tryCreate and prepareUpdate:
// deletes, and subresources that have their own body type or no body.
func (q *request) callWebhooks(p *sim.Proc) error {
	a := admissionAttributes{object: q.Object}
	switch {
	case q.Verb == api.Delete:
		a.operation = admissionv1.Delete
	case q.Subresource == "":
		return nil
	case q.Verb == api.Create:
		a.operation = admissionv1.Create
	case q.isMutating && q.Subresource == "scale":
		a.operation, a.object = admissionv1.Update, &autoscalingv1.Scale{} // a Scale never has labels
	case q.isMutating && q.Subresource == "finalize":
		a.operation = admissionv1.Update
	case q.Subresource == "exec", q.Subresource == "attach", q.Subresource == "portforward", q.Subresource == "proxy":
		a.operation = admissionv1.Connect
	default:
		return nil
	}
	if q.Verb == api.Delete && (q.server.cachedObjects(api.MutatingWebhookConfigurations) != nil ||
		q.server.cachedObjects(api.ValidatingWebhookConfigurations) != nil) {
		v, _, err := q.currentStoredVersion(p)
		if v == nil {
			return err
		}
		a.old = q.decodeStoredObject(v)
	}
	if err := q.callMutatingWebhooks(p, a); err != nil {
		return err
	}
	return q.callValidatingWebhooks(p, a)
}

// cachedObjects returns all objects in a resource's watch cache, in key order.
func (s *Server) cachedObjects(r *api.Resource) (all []api.Object) {
	if c := s.registryOf(r).cache; c != nil && len(c.objects) > 0 {
		for key := range c.orderedKeys().All() {
			all = append(all, c.decodeObject(c.get(key)))
		}
	}
	return all
}

// matchingWebhooks returns the webhooks of one configuration kind that match a request. Webhook configurations
// themselves are exempt, so that a broken webhook can always be removed (predicates/rules
// IsExemptAdmissionConfigurationResource).
func (q *request) matchingWebhooks(p *sim.Proc, kind *api.Resource, plugin string, a admissionAttributes) ([]webhook, error) {
	var found []webhook
	for _, configuration := range q.server.cachedObjects(kind) {
		if q.Resource.GVK.Group == admissionv1.GroupName || !q.pluginEnabled(plugin) {
			break
		}
		for _, w := range webhooksOf(configuration) {
			matchesAnyRule := slices.ContainsFunc(w.Rules, func(r admissionv1.RuleWithOperations) bool {
				return containsOrWildcard(r.Operations, a.operation) && q.matchesRule(&r.Rule)
			})
			if !matchesAnyRule || len(w.MatchConditions) > 0 || !a.matchesObjectSelector(w.ObjectSelector) {
				continue
			}
			if selected, err := q.matchesNamespaceSelector(p, w.NamespaceSelector, a); err != nil {
				return nil, err
			} else if selected {
				found = append(found, w)
			}
		}
	}
	return found, nil
}

func containsOrWildcard[T ~string](list []T, value T) bool {
	return slices.Contains(list, value) || slices.Contains(list, "*")
}

// matchesRule reports whether a webhook rule matches the request's resource in any served version, since the server
// does not track which version the client used.
func (q *request) matchesRule(rule *admissionv1.Rule) bool {
	r := q.Resource
	switch ptr.Deref(rule.Scope, admissionv1.AllScopes) {
	case admissionv1.NamespacedScope:
		if !r.Namespaced {
			return false
		}
	case admissionv1.ClusterScope:
		if r.Namespaced {
			return false
		}
	}
	named := slices.ContainsFunc(rule.Resources, func(name string) bool {
		plural, sub, _ := strings.Cut(name, "/")
		return (plural == "*" || plural == r.Plural) && (sub == "*" || sub == q.Subresource)
	})
	return named && containsOrWildcard(rule.APIGroups, r.GVK.Group) && slices.ContainsFunc(rule.APIVersions, func(v string) bool {
		if r.Definition != nil && v != "*" {
			return slices.ContainsFunc(r.Definition.Spec.Versions, func(own crd.Version) bool {
				return own.Name == v && own.Served
			})
		}
		return v == "*" || q.server.release.KindMappingFor(schema.GroupVersionKind{Group: r.GVK.Group, Version: v,
			Kind: r.GVK.Kind}) != nil
	})
}

// selectorMatches reports whether a webhook's selector matches a label set. A nil selector matches everything.
func selectorMatches(selector *metav1.LabelSelector, set map[string]string) bool {
	return selector == nil || api.SelectorMatches(selector, set)
}

// matchesObjectSelector reports whether an objectSelector matches the new or the old object.
func (a admissionAttributes) matchesObjectSelector(selector *metav1.LabelSelector) bool {
	return selector.Size() == 0 || a.object != nil && selectorMatches(selector, a.object.GetLabels()) ||
		a.old != nil && selectorMatches(selector, a.old.GetLabels())
}

// matchesNamespaceSelector reports whether a namespaceSelector matches the request (predicates/namespace/matcher.go).
// Cluster-scoped objects other than Namespaces always match.
func (q *request) matchesNamespaceSelector(p *sim.Proc, selector *metav1.LabelSelector, a admissionAttributes) (bool, error) {
	if ns := cmp.Or(a.object, a.old); q.Resource == api.Namespaces && ns != nil {
		return selectorMatches(selector, ns.GetLabels()), nil
	}
	if !q.Resource.Namespaced || selector.Size() == 0 {
		return true, nil
	}
	ns, err := q.getNamespace(p)
	return err == nil && selectorMatches(selector, ns.Labels), err
}

// dryRunError returns the error for a dry-run request to a webhook that may have side effects, or nil if it has none.
func (w *webhook) dryRunError() error {
	switch ptr.Deref(w.SideEffects, admissionv1.SideEffectClassUnknown) {
	case admissionv1.SideEffectClassNone, admissionv1.SideEffectClassNoneOnDryRun:
		return nil
	}
	return apierrors.NewBadRequest(fmt.Sprintf("admission webhook %q does not support dry run", w.Name))
}
