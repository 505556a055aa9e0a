package apiserver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
)

// Models the RBAC authorizer (plugin/pkg/auth/authorizer/rbac/rbac.go, pkg/registry/rbac/validation/rule.go, v1.36) for
// people and for impersonated users. Leaves out: the system's own components, which may do everything, and the rule
// that users cannot grant more than they have.

// subject is who asks, and is held to the roles that are bound to him.
type subject struct {
	name   string
	groups []string
}

// The groups that everybody belongs to who is known, and who may do everything (apiserver pkg/authentication/user).
const (
	authenticatedGroup = "system:authenticated"
	mastersGroup       = "system:masters"
	adminsGroup        = "kubeadm:cluster-admins"
	accountPrefix      = "system:serviceaccount:"
	anonymousUser      = "system:anonymous"
)

// subjectOf returns who is held to roles; ok is false for components and for the administrators that kubeadm makes.
func subjectOf(r *api.Request) (who subject, ok bool) {
	if r.As != nil {
		return impersonated(r.As), true
	}
	if r.User == anonymousUser {
		return subject{r.User, []string{"system:unauthenticated"}}, true
	}
	if r.User == "" || strings.HasPrefix(r.User, "system:") || strings.HasPrefix(r.User, "kubernetes-") {
		return who, false
	}
	return subject{r.User, append(slices.Clone(r.Groups), authenticatedGroup)}, true
}

// adminUnbound reports whether kube-vip uses admin.conf before kubeadm init has created its bindings. Since v1.29 that
// file has no rights until then (cmd/kubeadm/app/phases/kubeconfig EnsureAdminClusterRoleBinding). ksim holds only
// kube-vip to that.
func (s *Server) adminUnbound(r *api.Request) bool {
	if r.UserAgent != "kube-vip" || r.User != "kubernetes-admin" || s.release.Minor < 29 || r.Resource == nil ||
		s.kernel.Broken("admin.conf needs a binding") {
		return false
	}
	return !slices.ContainsFunc(s.cached(api.ClusterRoleBindings), func(binding api.Object) bool {
		return strings.HasPrefix(binding.GetName(), "kubeadm:")
	})
}

// impersonated adds the groups that go without saying (apiserver pkg/endpoints/filters/impersonation.go, v0.36).
func impersonated(as *api.Impersonation) subject {
	who := subject{as.User, slices.Clone(as.Groups)}
	if account, ok := strings.CutPrefix(as.User, accountPrefix); ok && len(as.Groups) == 0 {
		namespace, _, _ := strings.Cut(account, ":")
		who.groups = []string{"system:serviceaccounts", "system:serviceaccounts:" + namespace}
	}
	if as.User != anonymousUser && !slices.Contains(who.groups, authenticatedGroup) {
		who.groups = append(who.groups, authenticatedGroup)
	}
	return who
}

// action is what somebody wants to do.
type action struct {
	verb, group, resource, name string // resource: with its subresource
	namespace                   string // "": at the cluster scope
	path                        string // of no resource
}

func actionOf(r *api.Request) action {
	if q, ok := metrics.Parse(r.Path); ok {
		return action{verb: string(q.Verb()), group: metrics.Group, resource: q.Resource, name: q.Name,
			namespace: q.Namespace}
	}
	if r.Resource == nil {
		path, _, _ := strings.Cut(r.Path, "?")
		return action{verb: string(r.Verb), path: path}
	}
	a := action{verb: string(r.Verb), group: r.Resource.GVK.Group, resource: r.Resource.Plural, name: r.Name}
	if r.View != nil {
		a.group = r.View.GVK.Group
	}
	if r.Subresource != "" {
		a.resource += "/" + r.Subresource
	}
	if r.Verb == api.Create && r.Subresource == "" { // the URL has no name
		a.name = ""
	}
	if connects(r.Subresource) {
		a.verb = "create"
	}
	if r.Resource.Namespaced {
		a.namespace = r.Namespace
	}
	if r.FieldSelector != nil && r.Name == "" && (r.Verb == api.List || r.Verb == api.Watch) { // of one object
		a.name, _ = r.FieldSelector.RequiresExactMatch("metadata.name")
	}
	return a
}

// may reports whether roles that are bound to somebody allow an action. The error tells of roles that do not exist, and
// of an etcd that does not answer.
func (s *Server) may(p *sim.Proc, who subject, a action) (bool, error) {
	allowed, _, err := s.decide(p, who, a)
	return allowed, err
}

// decide is may with the reason why something is allowed (RBACAuthorizer.Authorize).
func (s *Server) decide(p *sim.Proc, who subject, a action) (allowed bool, reason string, err error) {
	if slices.Contains(who.groups, mastersGroup) || slices.Contains(who.groups, adminsGroup) || open(a, who.known()) ||
		slices.Contains(s.options.authorizationMode, "AlwaysAllow") {
		return true, "", nil
	}
	err = s.visitRules(p, who, a.namespace, func(b *binding, rules []rbacv1.PolicyRule) (enough bool) {
		allowed = slices.ContainsFunc(rules, a.allowedBy)
		if allowed {
			reason = "RBAC: allowed by " + b.String()
		}
		return allowed
	})
	if allowed {
		err = nil
	}
	return allowed, reason, err
}

// known reports whether somebody has said who he is.
func (who subject) known() bool { return slices.Contains(who.groups, authenticatedGroup) }

// binding is a RoleBinding or, without a namespace, a ClusterRoleBinding, with the subject for whom it was found.
type binding struct {
	name, namespace string
	subjects        []rbacv1.Subject
	role            rbacv1.RoleRef
	subject         rbacv1.Subject
}

// String describes it as a review does (rbac.go clusterRoleBindingDescriber, roleBindingDescriber, describeSubject).
func (b *binding) String() string {
	kind := "ClusterRoleBinding"
	name := b.name
	subject := b.subject.Name
	if b.namespace != "" {
		kind, name = "RoleBinding", b.name+"/"+b.namespace
	}
	if b.subject.Kind == rbacv1.ServiceAccountKind {
		subject += "/" + cmp.Or(b.subject.Namespace, b.namespace)
	}
	return fmt.Sprintf("%s %q of %s %q to %s %q", kind, name, b.role.Kind, b.role.Name, b.subject.Kind, subject)
}

// visitRules shows the rules that are bound to somebody at the cluster scope and in a namespace, "" for none, role by
// role until that is enough (VisitRulesFor). The error is that of may.
func (s *Server) visitRules(p *sim.Proc, who subject, namespace string,
	see func(*binding, []rbacv1.PolicyRule) bool) error {
	var bindings []binding
	everywhere, err := s.internal(p, &api.Request{Verb: api.List, Resource: api.ClusterRoleBindings})
	if err != nil {
		return err
	}
	for _, o := range everywhere.Items {
		b := o.(*rbacv1.ClusterRoleBinding)
		bindings = append(bindings, binding{name: b.Name, subjects: b.Subjects, role: b.RoleRef})
	}
	if namespace != "" {
		here, err := s.internal(p, &api.Request{Verb: api.List, Resource: api.RoleBindings, Namespace: namespace})
		if err != nil {
			return err
		}
		for _, o := range here.Items {
			b := o.(*rbacv1.RoleBinding)
			bindings = append(bindings, binding{name: b.Name, namespace: namespace, subjects: b.Subjects,
				role: b.RoleRef})
		}
	}
	var missing []error
	for _, b := range bindings {
		at := slices.IndexFunc(b.subjects, func(x rbacv1.Subject) bool { return who.is(x, b.namespace) })
		if at < 0 {
			continue
		}
		b.subject = b.subjects[at]
		rules, err := s.rulesOf(p, b.role, b.namespace)
		if err != nil {
			missing = append(missing, err)
		}
		if see(&b, rules) {
			return nil
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("RBAC: %w", errors.Join(missing...))
}

// is reports whether a binding names somebody (appliesToUser).
func (who subject) is(x rbacv1.Subject, namespace string) bool {
	switch x.Kind {
	case rbacv1.UserKind:
		return x.Name == who.name
	case rbacv1.GroupKind:
		return slices.Contains(who.groups, x.Name)
	}
	if x.Namespace != "" {
		namespace = x.Namespace
	}
	return namespace != "" && accountPrefix+namespace+":"+x.Name == who.name
}

func (s *Server) rulesOf(p *sim.Proc, role rbacv1.RoleRef, namespace string) ([]rbacv1.PolicyRule, error) {
	resource := api.Roles
	if role.Kind == "ClusterRole" {
		resource, namespace = api.ClusterRoles, ""
	}
	object, err := s.lookup(p, resource, namespace, role.Name)
	switch found := object.(type) {
	case *rbacv1.Role:
		return found.Rules, nil
	case *rbacv1.ClusterRole:
		return found.Rules, nil
	}
	if err == nil {
		err = fmt.Errorf("%s.rbac.authorization.k8s.io %q not found", strings.ToLower(role.Kind), role.Name)
	}
	return nil, err
}

// allowedBy reports whether a rule allows the action (pkg/apis/rbac/v1/evaluation_helpers.go).
func (a action) allowedBy(rule rbacv1.PolicyRule) bool {
	has := func(list []string, one string) bool { return slices.Contains(list, "*") || slices.Contains(list, one) }
	if !has(rule.Verbs, a.verb) {
		return false
	}
	if a.path != "" {
		return slices.ContainsFunc(rule.NonResourceURLs, func(url string) bool {
			prefix, all := strings.CutSuffix(url, "*")
			return url == a.path || all && strings.HasPrefix(a.path, prefix)
		})
	}
	_, sub, _ := strings.Cut(a.resource, "/")
	return has(rule.APIGroups, a.group) &&
		(has(rule.Resources, a.resource) || sub != "" && slices.Contains(rule.Resources, "*/"+sub)) &&
		(len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, a.name))
}

// open reports whether everybody may do it, or everybody who is known: the roles system:discovery, system:basic-user
// and system:public-info-viewer.
func open(a action, known bool) bool {
	if a.path == "" {
		return known && strings.HasPrefix(a.resource, "selfsubject") && strings.HasPrefix(a.group, "auth") &&
			a.verb == string(api.Create)
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(a.path, "/"), "/")
	public := slices.Contains([]string{"healthz", "livez", "readyz", "version"}, first)
	return a.verb == string(api.Get) &&
		(public || known && slices.Contains([]string{"api", "apis", "openapi"}, first))
}

// refusal words why a request is forbidden (apiserver pkg/endpoints/handlers/responsewriters/errors.go).
func (a action) refusal(user string, why error) error {
	reason := ""
	if why != nil {
		reason = ": " + why.Error()
	}
	if a.path != "" {
		return fmt.Errorf("forbidden: User %q cannot %s path %q%s", user, a.verb, a.path, reason)
	}
	where := "at the cluster scope"
	if a.namespace != metav1.NamespaceAll {
		where = fmt.Sprintf("in the namespace %q", a.namespace)
	}
	return fmt.Errorf("User %q cannot %s resource %q in API group %q %s%s", user, a.verb, a.resource, a.group, where,
		reason)
}
