// Package roles provides the default RBAC roles and bindings of a new cluster.
//
// Start reading at BuiltIn.
package roles

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models the default roles and their bindings: those created by kube-apiserver and those added by kubeadm init
// (plugin/pkg/auth/authorizer/rbac/bootstrappolicy, cmd/kubeadm/app/phases/{bootstraptoken,kubelet,uploadconfig}, v1.33
// to v1.37). Leaves out: most differences in releases before v1.33.

var (
	//go:embed default.txt
	defaultRolesTable string
	//go:embed kubeadm.txt
	kubeadmRolesTable string
)

// ObjectsByResource holds roles and bindings, grouped by resource.
type ObjectsByResource map[*api.Resource][]api.Object

// RBACResources lists the resources of an ObjectsByResource in creation order.
var RBACResources = [...]*api.Resource{api.ClusterRoles, api.ClusterRoleBindings, api.Roles, api.RoleBindings}

// BuiltIn returns the roles and bindings that kube-apiserver creates in the given minor release. Aggregated roles
// already include their rules.
func BuiltIn(minor int) ObjectsByResource {
	r := roleTableParser{minorRelease: minor, parsedObjects: ObjectsByResource{}, aggregationSources: map[string][]*rbacv1.ClusterRole{}, addsBootstrapMetadata: true}
	r.parse(defaultRolesTable)
	// order matters: each of these roles aggregates the previous one
	for _, sum := range [...]string{"view", "edit", "admin"} {
		r.fillAggregatedRole(sum)
	}
	return r.parsedObjects
}

// AddedByKubeadm returns the roles and bindings that kubeadm init adds in the given minor release. kubelets is the name of the
// kubelet configuration's ConfigMap.
func AddedByKubeadm(minor int, kubelets string) ObjectsByResource {
	r := roleTableParser{minorRelease: minor, parsedObjects: ObjectsByResource{}}
	r.parse(strings.ReplaceAll(kubeadmRolesTable, "kubelet-config", kubelets))
	return r.parsedObjects
}

// roleTableParser parses a table of roles. The format is described in default.txt.
type roleTableParser struct {
	minorRelease  int
	parsedObjects ObjectsByResource
	// rules of the role being parsed; nil if this release lacks that role
	rules                 *[]rbacv1.PolicyRule
	aggregationSources    map[string][]*rbacv1.ClusterRole // the roles that contribute to each aggregated role
	addsBootstrapMetadata bool                             // the objects get kube-apiserver's bootstrap label and annotation
}

func (r *roleTableParser) parse(table string) {
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		words, has := r.stripReleaseRange(words)
		switch {
		case line[0] != ' ':
			r.rules = nil
			if has {
				r.addRole(words[0], words[1:])
			}
		case has && r.rules != nil:
			*r.rules = append(*r.rules, parseRule(words))
		}
	}
}

// stripReleaseRange removes a trailing release range, such as 34+ or -35, from a line and reports whether it includes
// the parser's release.
func (r *roleTableParser) stripReleaseRange(words []string) ([]string, bool) {
	last := words[len(words)-1]
	if from, err := strconv.Atoi(strings.TrimSuffix(last, "+")); err == nil {
		return words[:len(words)-1], r.minorRelease >= from && (from > 0 || r.minorRelease <= -from)
	}
	return words, true
}

// addRole adds a role and its binding.
func (r *roleTableParser) addRole(name string, options []string) {
	var subjects []rbacv1.Subject
	namespace, short, namespaced := strings.Cut(name, "/")
	if !namespaced {
		namespace, short = "", name
	}
	if controller, ok := strings.CutPrefix(short, "@"); ok {
		short = "system:controller:" + controller
		subjects = append(subjects, parseSubject("account/"+controller))
	}
	role := &rbacv1.ClusterRole{ObjectMeta: r.newObjectMeta(namespace, short)}
	binding, of := "", short
	for _, option := range options {
		key, value, _ := strings.Cut(option, "=")
		switch key {
		case "sums":
			role.AggregationRule = &rbacv1.AggregationRule{ClusterRoleSelectors: []metav1.LabelSelector{
				{MatchLabels: map[string]string{aggregateLabelPrefix + short: "true"}}}}
		case "aggregate":
			role.Labels[aggregateLabelPrefix+value] = "true"
			r.aggregationSources[value] = append(r.aggregationSources[value], role)
		case "binding":
			binding = value
		case "of":
			of = value
		default:
			subjects = append(subjects, parseSubject(option))
		}
	}
	if len(subjects) > 0 && binding == "" {
		binding = short
	}
	ref := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: of}
	if namespaced {
		ref.Kind = "Role"
		own := &rbacv1.Role{ObjectMeta: role.ObjectMeta}
		r.rules = &own.Rules
		r.add(api.Roles, own)
		r.add(api.RoleBindings, &rbacv1.RoleBinding{ObjectMeta: r.newObjectMeta(namespace, binding), Subjects: subjects, RoleRef: ref})
		return
	}
	if of == short {
		r.rules = &role.Rules
		r.add(api.ClusterRoles, role)
	}
	if binding != "" {
		r.add(api.ClusterRoleBindings, &rbacv1.ClusterRoleBinding{ObjectMeta: r.newObjectMeta("", binding), Subjects: subjects,
			RoleRef: ref})
	}
}

func (r *roleTableParser) add(to *api.Resource, o api.Object) {
	r.parsedObjects[to] = append(r.parsedObjects[to], o)
}

// aggregateLabelPrefix is the prefix of the label that adds a role's rules to an aggregated role.
const aggregateLabelPrefix = "rbac.authorization.k8s.io/aggregate-to-"

func (r *roleTableParser) newObjectMeta(namespace, name string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: namespace, Name: name}
	if r.addsBootstrapMetadata {
		m.Labels = map[string]string{"kubernetes.io/bootstrapping": "rbac-defaults"}
		m.Annotations = map[string]string{rbacv1.AutoUpdateAnnotationKey: "true"}
	}
	return m
}

// fillAggregatedRole fills in the rules of an aggregated role, as the controller manager does
// (pkg/controller/clusterroleaggregation/clusterroleaggregation_controller.go, v1.36).
func (r *roleTableParser) fillAggregatedRole(name string) {
	parts := r.aggregationSources[name]
	slices.SortFunc(parts, func(a, b *rbacv1.ClusterRole) int { return strings.Compare(a.Name, b.Name) })
	for _, o := range r.parsedObjects[api.ClusterRoles] {
		if sum := o.(*rbacv1.ClusterRole); sum.Name == name {
			for _, part := range parts {
				sum.Rules = append(sum.Rules, part.Rules...)
			}
		}
	}
}

// parseSubject parses group/NAME, user/NAME, or account/NAME for a ServiceAccount in kube-system.
func parseSubject(text string) rbacv1.Subject {
	kind, name, _ := strings.Cut(text, "/")
	switch kind {
	case "account":
		return rbacv1.Subject{Kind: rbacv1.ServiceAccountKind, Namespace: metav1.NamespaceSystem, Name: name}
	case "user":
		return rbacv1.Subject{Kind: rbacv1.UserKind, APIGroup: rbacv1.GroupName, Name: name}
	}
	return rbacv1.Subject{Kind: rbacv1.GroupKind, APIGroup: rbacv1.GroupName, Name: name}
}

// verbAliases expands the shorthands "all", "read" and "write" to lists of verbs.
var verbAliases = strings.NewReplacer("all", "create,delete,deletecollection,get,list,patch,update,watch",
	"read", "get,list,watch", "write", "create,delete,deletecollection,patch,update")

// parseRule parses a policy rule. Its lists are sorted, as upstream's are (pkg/apis/rbac/v1/helpers.go).
func parseRule(words []string) rbacv1.PolicyRule {
	if words[0] == "events" {
		words = []string{"create,patch,update", "core,events.k8s.io", "events"}
	}
	list := func(text string) []string {
		words := strings.Split(text, ",")
		slices.Sort(words)
		return words
	}
	rule := rbacv1.PolicyRule{Verbs: list(verbAliases.Replace(words[0]))}
	if words[1] == "url" {
		rule.NonResourceURLs = list(words[2])
		return rule
	}
	rule.APIGroups, rule.Resources = list(words[1]), list(words[2])
	if i := slices.Index(rule.APIGroups, "core"); i >= 0 {
		rule.APIGroups[i] = ""
		slices.Sort(rule.APIGroups)
	}
	if len(words) > 3 {
		rule.ResourceNames = list(words[3])
	}
	return rule
}
