package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim/api"
	"ksim/sim/shell/kubectl/describe"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl auth (pkg/cmd/auth, v0.36). Leaves out: auth reconcile.

func runWhoAmI(k *kubectl, args []string) error {
	if len(args) > 0 {
		return usageErrorWithHelpf("auth whoami", "unexpected arguments: %v", args)
	}
	review, err := submitAuthReview(k, &authenticationv1.SelfSubjectReview{})
	switch {
	case api.IsNotFound(err):
		return errors.New("the selfsubjectreviews API is not enabled in the cluster\n" +
			"enable APISelfSubjectReview feature gate and authentication.k8s.io/v1alpha1 or authentication.k8s.io/v1beta1 API")
	case apierrors.IsForbidden(err):
		return errors.New("the selfsubjectreviews API is not enabled in the cluster or you do not have permission to call it")
	case err != nil:
		return err
	case k.hasFlag("output"):
		return k.printResult(review, "", dryRunNone)
	}
	w := output.NewTabWriter(k.Stdout)
	user := &review.Status.UserInfo
	defer w.Flush()
	fmt.Fprintf(w, "ATTRIBUTE\tVALUE\nUsername\t%s\n", user.Username)
	if user.UID != "" {
		fmt.Fprintf(w, "UID\t%s\n", user.UID)
	}
	if len(user.Groups) > 0 {
		fmt.Fprintf(w, "Groups\t%v\n", user.Groups)
	}
	return nil
}

// submitAuthReview submits a review object, such as a SelfSubjectAccessReview, and returns the API server's result.
func submitAuthReview[T api.Object](k *kubectl, question T) (answer T, err error) {
	resp, err := k.sendRequest(&api.Request{Verb: api.Create, Resource: api.ResourceOf(question), Object: question})
	if err != nil {
		return answer, err
	}
	return resp.Object.(T), nil
}

// runCanI implements kubectl auth can-i with a SelfSubjectAccessReview (cani.go). It exits with status 1 if the action
// is denied.
func runCanI(k *kubectl, args []string) error {
	if k.boolFlag("list") {
		return k.listPermissions(args)
	}
	if len(args) != 2 {
		return usageErrorf("you must specify two arguments: verb resource or verb resource/resourceName.\n" +
			"See 'kubectl auth can-i -h' for help and examples.")
	}
	review := &authorizationv1.SelfSubjectAccessReview{}
	url := strings.HasPrefix(args[1], "/")
	switch {
	case url && k.hasFlag("subresource"):
		return usageErrorf("--subresource can not be used with NonResourceURL")
	case k.boolFlag("no-headers"):
		return usageErrorf("--no-headers cannot be set without --list specified")
	}
	if !slices.Contains(knownVerbs(url), args[0]) {
		k.Failf(0, "Warning: verb '%s' is not a known verb\n", args[0])
	}
	if url {
		review.Spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Verb: args[0], Path: args[1]}
	} else {
		review.Spec.ResourceAttributes = k.resourceAttributes(args[0], args[1])
	}
	answer, err := submitAuthReview(k, review)
	if err != nil {
		return err
	}
	word := "yes"
	if !answer.Status.Allowed {
		word = "no"
		if answer.Status.Reason != "" {
			word += " - " + answer.Status.Reason
		}
		k.exitStatus = 1
	}
	if !k.boolFlag("quiet") {
		k.Printf("%s\n", word)
	}
	return nil
}

// knownVerbs returns the verbs that can-i accepts without a warning, for non-resource URLs or for resources.
func knownVerbs(paths bool) []string {
	if paths {
		return []string{"get", "put", "post", "head", "options", "delete", "patch", "*"}
	}
	return []string{"get", "list", "watch", "create", "update", "patch", "delete", "deletecollection", "use", "bind",
		"impersonate", "*", "approve", "sign", "escalate", "attest"}
}

// listPermissions implements can-i --list, which prints the user's permissions in a namespace with one line per resource
// (printStatus in cani.go, component-helpers auth/rbac/validation/policy_compact.go).
func (k *kubectl) listPermissions(args []string) error {
	if len(args) > 0 {
		return usageErrorf("list option must be specified with no arguments")
	}
	if k.boolFlag("quiet") || k.boolFlag("all-namespaces") || k.hasFlag("subresource") {
		return usageErrorf("list option can't be specified with neither quiet, all-namespaces nor subresource options")
	}
	answer, err := submitAuthReview(k, &authorizationv1.SelfSubjectRulesReview{
		Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: k.namespace}})
	if err != nil {
		return err
	}
	if answer.Status.Incomplete {
		k.Failf(0, "Warning: the list may be incomplete: %v", answer.Status.EvaluationError)
	}
	var rules []rbacv1.PolicyRule
	for _, r := range answer.Status.ResourceRules {
		for _, group := range r.APIGroups {
			for _, resource := range r.Resources {
				rules = append(rules, rbacv1.PolicyRule{Verbs: r.Verbs, APIGroups: []string{group}, Resources: []string{resource},
					ResourceNames: r.ResourceNames})
			}
		}
	}
	for _, r := range answer.Status.NonResourceRules {
		for _, url := range r.NonResourceURLs {
			rules = append(rules, rbacv1.PolicyRule{Verbs: r.Verbs, NonResourceURLs: []string{url}})
		}
	}
	w := output.NewTabWriter(k.Stdout)
	defer w.Flush()
	if !k.boolFlag("no-headers") {
		fmt.Fprintln(w, "Resources\tNon-Resource URLs\tResource Names\tVerbs")
	}
	for _, r := range compactPolicyRules(rules) {
		what := ""
		if len(r.Resources) > 0 {
			what = describe.ResourceWithGroup(r.Resources[0], r.APIGroups[0])
		}
		fmt.Fprintf(w, "%s\t%v\t%v\t%v\n", what, r.NonResourceURLs, r.ResourceNames, r.Verbs)
	}
	return nil
}

// compactPolicyRules merges the verbs of rules for the same resource, and sorts the rules by their text as kubectl does.
func compactPolicyRules(rules []rbacv1.PolicyRule) []rbacv1.PolicyRule {
	var all []rbacv1.PolicyRule
	for _, r := range rules {
		at := slices.IndexFunc(all, func(o rbacv1.PolicyRule) bool {
			return len(r.Resources) > 0 && slices.Equal(o.Resources, r.Resources) && slices.Equal(o.APIGroups, r.APIGroups) &&
				slices.Equal(o.ResourceNames, r.ResourceNames)
		})
		if at < 0 {
			all = append(all, r)
			continue
		}
		for _, verb := range r.Verbs {
			if !slices.Contains(all[at].Verbs, verb) {
				all[at].Verbs = append(slices.Clip(all[at].Verbs), verb)
			}
		}
	}
	text := func(r rbacv1.PolicyRule) string {
		return fmt.Sprint(r.Verbs, r.APIGroups, r.Resources, r.ResourceNames, r.NonResourceURLs)
	}
	slices.SortStableFunc(all, func(a, b rbacv1.PolicyRule) int { return strings.Compare(text(a), text(b)) })
	return all
}

// resourceAttributes returns the resource attributes of an access review. It warns if the resource type does not exist
// or is not namespaced.
func (k *kubectl) resourceAttributes(verb, what string) *authorizationv1.ResourceAttributes {
	kind, name, _ := strings.Cut(what, "/")
	at := &authorizationv1.ResourceAttributes{Namespace: k.namespace, Verb: verb, Resource: kind, Name: name,
		Subresource: k.stringFlag("subresource")}
	if k.boolFlag("all-namespaces") {
		at.Namespace = ""
	}
	// skip the lookup: "*" is a wildcard, and users and groups can be impersonated but are not API resources.
	if what == "*" || kind == "users" || kind == "groups" {
		return at
	}
	res, err := k.resourceOf(kind)
	if err != nil {
		k.Failf(0, "Warning: the server doesn't have a resource type '%s'\n", kind)
		return at
	}
	at.Resource, at.Group = res.Plural, k.groupNamedBy(kind, res)
	switch {
	case res.Namespaced || k.boolFlag("all-namespaces"):
	case res.GVK.Group == "":
		k.Failf(0, "Warning: resource '%s' is not namespace scoped\n", res.Plural)
	default:
		k.Failf(0, "Warning: resource '%s' is not namespace scoped in group '%s'\n", res.Plural, res.GVK.Group)
	}
	return at
}
