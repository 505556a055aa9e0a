package kubectl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models kubectl create role, clusterrole, rolebinding, clusterrolebinding (pkg/cmd/create, v0.36). Leaves out: rules
// for impersonating users and groups, which are not resources on the server.

func newRole(k *kubectl, _ string, _ []string) (api.Object, error) {
	rules, err := k.policyRules()
	return &rbacv1.Role{Rules: rules}, err
}

func newClusterRole(k *kubectl, _ string, _ []string) (api.Object, error) {
	text := k.stringFlag("aggregation-rule")
	if text == "" {
		rules, err := k.policyRules()
		return &rbacv1.ClusterRole{Rules: rules}, err
	}
	if k.hasFlag("verb") || k.hasFlag("resource") || k.hasFlag("resource-name") || k.hasFlag("non-resource-url") {
		return nil, errors.New("aggregation rule must be specified without nonResourceURLs, verbs, resources or " +
			"resourceNames")
	}
	chosen, err := parseLabels(text)
	return &rbacv1.ClusterRole{AggregationRule: &rbacv1.AggregationRule{
		ClusterRoleSelectors: []metav1.LabelSelector{{MatchLabels: chosen}}}}, err
}

// policyRules builds one RBAC rule for each API group named by --resource.
func (k *kubectl) policyRules() ([]rbacv1.PolicyRule, error) {
	verbs, _ := k.flags.GetStringSlice("verb")         // cannot fail: the command defines this flag
	resources, _ := k.flags.GetStringSlice("resource") // cannot fail: the command defines this flag
	names := k.stringArrayFlag("resource-name")
	var urls []string
	if k.flags.Lookup("non-resource-url") != nil {
		urls, _ = k.flags.GetStringSlice("non-resource-url") // cannot fail: the flag was just looked up
	}
	switch {
	case len(verbs) == 0:
		return nil, errors.New("at least one verb must be specified")
	case len(resources) == 0 && len(urls) == 0 && k.flags.Lookup("non-resource-url") != nil:
		return nil, errors.New("one of resource or nonResourceURL must be specified")
	case len(resources) == 0 && len(urls) == 0:
		return nil, errors.New("at least one resource must be specified")
	}
	if slices.Contains(verbs, "*") {
		verbs = []string{"*"}
	}
	standard := []string{"*", "get", "delete", "list", "create", "update", "patch", "watch", "proxy", "deletecollection",
		"use", "bind", "escalate", "impersonate"}
	for _, verb := range verbs {
		if !slices.Contains(standard, verb) {
			k.Failf(0, "Warning: '%s' is not a standard resource verb", verb)
		}
	}
	forURLs := []string{"*", "get", "post", "put", "delete", "patch", "head", "options"}
	for _, verb := range verbs {
		if len(urls) > 0 && !slices.Contains(forURLs, verb) {
			return nil, fmt.Errorf("invalid verb: '%s' for nonResourceURL", verb)
		}
	}
	for _, url := range urls {
		if url != "*" && !strings.HasPrefix(url, "/") {
			return nil, errors.New("nonResourceURL should start with /")
		}
		if strings.Contains(strings.TrimSuffix(url, "*"), "*") {
			return nil, errors.New("nonResourceURL only supports wildcard matches when '*' is at the end")
		}
	}
	byGroup := map[string][]string{}
	for _, word := range resources {
		plain, sub, _ := strings.Cut(word, "/")
		plain, group, err := k.resourceAndGroupForPolicyRule(plain, verbs)
		if err != nil {
			return nil, err
		}
		if sub != "" {
			plain += "/" + sub
		}
		byGroup[group] = append(byGroup[group], plain)
	}
	var rules []rbacv1.PolicyRule
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		rules = append(rules, rbacv1.PolicyRule{Verbs: verbs, APIGroups: []string{group}, Resources: byGroup[group],
			ResourceNames: names})
	}
	if len(urls) > 0 {
		rules = append(rules, rbacv1.PolicyRule{Verbs: verbs, NonResourceURLs: urls})
	}
	return rules, nil
}

// resourceAndGroupForPolicyRule returns the plural name and API group of a value of --resource, such as deploy or *.apps.
func (k *kubectl) resourceAndGroupForPolicyRule(word string, verbs []string) (resource, group string, err error) {
	isIdentity := slices.Contains([]string{"users", "groups", "userextras.authentication.k8s.io"}, word)
	resource, group, _ = strings.Cut(word, ".")
	// Discovery does not list the wildcard or the identities that can be impersonated, so skip the lookup.
	if resource == "*" || isIdentity && slices.Contains(verbs, "impersonate") {
		return resource, group, nil
	}
	res, err := k.resourceForPolicyRule(word)
	if err != nil {
		return "", "", err
	}
	return res.Plural, k.groupNamedBy(word, res), checkSpecialRBACVerbs(verbs, res)
}

// resourceForPolicyRule is like resourceOf, but its error also names the API group that was searched.
func (k *kubectl) resourceForPolicyRule(word string) (*api.Resource, error) {
	res, err := k.resourceOf(word)
	plain, group, _ := strings.Cut(strings.ToLower(word), ".")
	if err != nil && group != "" && err.Error() == unknownResourceTypeError(plain).Error() {
		return nil, usageErrorf("%w in group %q", err, group)
	}
	return res, err
}

// checkSpecialRBACVerbs rejects verbs such as bind or impersonate on resources that do not support them (specialVerbs in
// create_role.go).
func checkSpecialRBACVerbs(verbs []string, res *api.Resource) error {
	roles := []*api.Resource{api.Roles, api.ClusterRoles}
	for _, verb := range verbs {
		can, special := map[string][]*api.Resource{"use": {api.PodSecurityPolicies}, "bind": roles, "escalate": roles,
			"impersonate": {api.ServiceAccounts}}[verb]
		if special && !slices.Contains(can, res) {
			return fmt.Errorf("can not perform '%s' on '%s' in group '%s'", verb, res.Plural, res.GVK.Group)
		}
	}
	return nil
}

func newRoleBinding(k *kubectl, _ string, _ []string) (api.Object, error) {
	role, clusterRole := k.stringFlag("role"), k.stringFlag("clusterrole")
	if (role == "") == (clusterRole == "") {
		return nil, errors.New("exactly one of clusterrole or role must be specified")
	}
	kind := "Role"
	if role == "" {
		kind = "ClusterRole"
	}
	subjects, err := k.subjectsFromFlags()
	return &rbacv1.RoleBinding{Subjects: subjects,
		RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: kind, Name: role + clusterRole}}, err
}

func newClusterRoleBinding(k *kubectl, _ string, _ []string) (api.Object, error) {
	if err := requireFlag(k, "clusterrole"); err != nil {
		return nil, err
	}
	subjects, err := k.subjectsFromFlags()
	return &rbacv1.ClusterRoleBinding{Subjects: subjects, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName,
		Kind: "ClusterRole", Name: k.stringFlag("clusterrole")}}, err
}

// subjectsFromFlags returns the binding subjects given by --user, --group and --serviceaccount.
func (k *kubectl) subjectsFromFlags() ([]rbacv1.Subject, error) {
	var subjects []rbacv1.Subject
	for _, kind := range [...]string{rbacv1.UserKind, rbacv1.GroupKind} {
		names := k.stringArrayFlag(strings.ToLower(kind))
		for _, name := range names {
			subjects = append(subjects, rbacv1.Subject{Kind: kind, APIGroup: rbacv1.GroupName, Name: name})
		}
	}
	accounts := k.stringArrayFlag("serviceaccount")
	for _, account := range accounts {
		namespace, name, ok := strings.Cut(account, ":")
		if !ok || namespace == "" || name == "" || strings.Contains(name, ":") {
			return nil, fmt.Errorf("serviceaccount must be <namespace>:<name>")
		}
		subjects = append(subjects, rbacv1.Subject{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: name})
	}
	return subjects, nil
}
