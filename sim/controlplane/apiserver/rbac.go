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

// Models the RBAC authorizer (plugin/pkg/auth/authorizer/rbac/rbac.go, pkg/registry/rbac/validation/rule.go, v1.36). The watch
// caches stand in for its informers. Leaves out: informers on a server with --watch-cache=false, which reads roles from etcd.

// rbacSubject is a user, with their groups, whose requests are authorized by RBAC.
type rbacSubject struct {
	name   string
	groups []string
}

// Well-known user and group names (apiserver pkg/authentication/user).
const (
	authenticatedGroup   = "system:authenticated"
	unauthenticatedGroup = "system:unauthenticated"
	mastersGroup         = "system:masters"
	adminsGroup          = "kubeadm:cluster-admins"
	serviceAccountPrefix = "system:serviceaccount:"
	anonymousUser        = "system:anonymous"
)

// rbacSubjectOf returns the RBAC subject of a request. ok is false for kubeadm's administrators and for system
// components other than kubelets; see Server.subjectToAuthorize.
func rbacSubjectOf(r *api.Request) (who rbacSubject, ok bool) {
	if r.Impersonate != nil {
		return impersonatedSubject(r.Impersonate), true
	}
	if r.User == anonymousUser {
		return rbacSubject{r.User, []string{unauthenticatedGroup}}, true
	}
	if isBuiltInUser(r) {
		return who, false
	}
	return rbacSubject{r.User, append(slices.Clone(groupsOfCredentials(r)), authenticatedGroup)}, true
}

// isBuiltInUser reports whether a request comes from one of kubeadm's administrators, or from a system component other than a kubelet.
// Other users have no privileges because of their names, even if those begin with "system:" or "kubernetes-".
func isBuiltInUser(r *api.Request) bool {
	hasCertificate := r.TLS != nil && len(r.TLS.Chain) > 0
	switch r.User {
	case schedulerUser, controllerManagerUser:
		return true
	case "", loopbackUser:
		return !hasCertificate
	case "system:kube-proxy", serviceAccountPrefix + "kube-system:kube-proxy":
		return !hasCertificate || strings.HasPrefix(r.UserAgent, "kube-proxy")
	case api.DiscoveryUser:
		return r.Verb == api.List && r.Resource == api.CustomResourceDefinitions
	case "kubernetes-admin", "kubernetes-super-admin":
		return !hasCertificate || slices.Contains(r.Groups, mastersGroup) || slices.Contains(r.Groups, adminsGroup)
	}
	// A "system:" name without a certificate is trusted, because only ksim's own programs can set one, as kubeadm join does for its bootstrap
	// token.
	return !hasCertificate && strings.HasPrefix(r.User, "system:") && !strings.HasPrefix(r.User, nodeUserPrefix)
}

// defaultNodeGroups are the groups of a kubelet whose request has neither a client certificate nor groups.
var defaultNodeGroups = []string{nodesGroup}

// groupsOfCredentials returns the groups of a request's authenticated user, ignoring impersonation. The caller must not modify the slice.
func groupsOfCredentials(r *api.Request) []string {
	if len(r.Groups) == 0 && (r.TLS == nil || len(r.TLS.Chain) == 0) && strings.HasPrefix(r.User, nodeUserPrefix) {
		return defaultNodeGroups
	}
	return r.Groups
}

// isAdminAwaitingRoleBinding reports whether kube-vip is using admin.conf before kubeadm init has created its
// ClusterRoleBinding. Since v1.29, that file grants no permissions until then (cmd/kubeadm/app/phases/kubeconfig
// EnsureAdminClusterRoleBinding). For the user's clients, see isAdminWithoutRoleBinding.
func (s *Server) isAdminAwaitingRoleBinding(r *api.Request) bool {
	if r.UserAgent != "kube-vip" || r.User != "kubernetes-admin" || !s.release.Kubeadm.SuperAdminKubeconfig || r.Resource == nil ||
		s.kernel.Broken("admin.conf needs a binding") {
		return false
	}
	return !slices.ContainsFunc(s.cachedObjects(api.ClusterRoleBindings), func(binding api.Object) bool {
		return strings.HasPrefix(binding.GetName(), "kubeadm:")
	})
}

// isAdminWithoutRoleBinding reports whether a user's client presents admin.conf although kubeadm's ClusterRoleBinding for it is gone, as
// it is after etcd has lost its data. The API server recreates its own default roles, but not that binding.
func (s *Server) isAdminWithoutRoleBinding(r *api.Request) bool {
	return slices.Contains(r.Groups, adminsGroup) && isFromExternalClient(r) && s.lacksAdminRoleBinding()
}

// lacksAdminRoleBinding reports whether the ClusterRoleBinding for admin.conf has existed, but is not among those in the server's cache.
func (s *Server) lacksAdminRoleBinding() bool {
	if !s.sharedState.adminsHadRoleBinding {
		return false
	}
	cache := s.registryOf(api.ClusterRoleBindings).cache
	return cache != nil && len(cache.objects) > 0 && cache.getByName("", adminsGroup) == nil
}

// impersonatedSubject returns the subject for an impersonation, including its implicit groups (apiserver
// pkg/endpoints/filters/impersonation.go, v0.36).
func impersonatedSubject(as *api.Impersonation) rbacSubject {
	who := rbacSubject{as.User, slices.Clone(as.Groups)}
	if account, ok := strings.CutPrefix(as.User, serviceAccountPrefix); ok && len(as.Groups) == 0 {
		namespace, _, _ := strings.Cut(account, ":")
		who.groups = []string{"system:serviceaccounts", "system:serviceaccounts:" + namespace}
	}
	switch {
	case slices.Contains(who.groups, unauthenticatedGroup):
	case as.User == anonymousUser:
		who.groups = append(who.groups, unauthenticatedGroup)
	case !slices.Contains(who.groups, authenticatedGroup):
		who.groups = append(who.groups, authenticatedGroup)
	}
	return who
}

// rbacAction holds the attributes of a request that are checked during authorization.
type rbacAction struct {
	verb, group, resource, name string // resource includes the subresource, as in pods/log
	namespace                   string // "" for a cluster-scoped request
	path                        string // set only for a non-resource URL
	selectedNode                string // the node to which a field selector limits a list or watch
}

func rbacActionOf(r *api.Request) rbacAction {
	if q, ok := metrics.ParseQuery(r.Path); ok {
		return rbacAction{verb: string(q.Verb()), group: metrics.Group, resource: q.Resource, name: q.Name,
			namespace: q.Namespace}
	}
	if r.Resource == nil {
		path, _, _ := strings.Cut(r.Path, "?")
		return rbacAction{verb: string(r.Verb), path: path}
	}
	a := rbacAction{verb: string(r.Verb), group: r.Resource.GVK.Group, resource: r.Resource.Plural, name: r.Name}
	if r.VersionView != nil {
		a.group = r.VersionView.GVK.Group
	}
	if r.Subresource != "" {
		a.resource += "/" + r.Subresource
	}
	if r.Verb == api.Create && r.Subresource == "" { // the URL of a create request has no name
		a.name = ""
	}
	if r.UpgradesConnection() {
		a.verb = "create"
	}
	if r.Resource.Namespaced {
		a.namespace = r.Namespace
	} else if r.Resource == api.Namespaces {
		// A Namespace counts as its own namespace, because its URL also starts with namespaces/NAME (RequestInfoFactory).
		a.namespace = a.name
	}
	// a metadata.name selector narrows the request to one object
	if r.FieldSelector != nil && r.Name == "" && (r.Verb == api.List || r.Verb == api.Watch) {
		a.name, _ = r.FieldSelector.RequiresExactMatch("metadata.name")
		a.selectedNode, _ = r.FieldSelector.RequiresExactMatch("spec.nodeName")
	}
	return a
}

// authorizeRBAC reports whether RBAC allows the subject to perform an action, and by which binding (upstream's
// RBACAuthorizer.Authorize). The error reports missing roles or, without watch caches, an unavailable etcd.
func (s *Server) authorizeRBAC(p *sim.Proc, who rbacSubject, a rbacAction) (allowed bool, reason string, err error) {
	if slices.Contains(who.groups, adminsGroup) && !s.lacksAdminRoleBinding() || s.isAllowedByDefault(a, who.isAuthenticated()) {
		return true, "", nil
	}
	err = s.cachedRoles().visitRules(p, who, a.namespace, func(b *matchedRoleBinding, rules []rbacv1.PolicyRule) (enough bool) {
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

// isAuthenticated reports whether the subject is in the system:authenticated group.
func (who rbacSubject) isAuthenticated() bool { return slices.Contains(who.groups, authenticatedGroup) }

// matchedRoleBinding is a RoleBinding or, if it has no namespace, a ClusterRoleBinding, together with the subject that matched.
type matchedRoleBinding struct {
	name, namespace string
	role            rbacv1.RoleRef
	matchedSubject  rbacv1.Subject
	roleMissing     bool
}

// String describes the binding as access reviews do (rbac.go clusterRoleBindingDescriber, roleBindingDescriber,
// describeSubject).
func (b *matchedRoleBinding) String() string {
	kind := "ClusterRoleBinding"
	name := b.name
	subject := b.matchedSubject.Name
	if b.namespace != "" {
		kind, name = "RoleBinding", b.name+"/"+b.namespace
	}
	if b.matchedSubject.Kind == rbacv1.ServiceAccountKind {
		subject += "/" + cmp.Or(b.matchedSubject.Namespace, b.namespace)
	}
	return fmt.Sprintf("%s %q of %s %q to %s %q", kind, name, b.role.Kind, b.role.Name, b.matchedSubject.Kind, subject)
}

// roleSource is where roles and bindings are read from.
type roleSource struct {
	list func(p *sim.Proc, r *api.Resource, namespace string) ([]api.Object, error)
	get  func(p *sim.Proc, r *api.Resource, namespace, name string) (api.Object, error)
}

// cachedRoles returns the roleSource of the authorizer, which reads the watch caches. They may lag behind etcd, but work without it.
func (s *Server) cachedRoles() roleSource { return roleSource{s.listAsInformer, s.lookUpAsInformer} }

// storedRoles returns the roleSource of the privilege escalation check, which reads from etcd (pkg/registry/rbac/rest/storage_rbac.go,
// v1.36).
func (s *Server) storedRoles() roleSource { return roleSource{s.listFromEtcd, s.getFromEtcd} }

// visitRules calls visit with the rules of each role bound to the subject, cluster-wide and in the namespace if one is
// given, until visit returns true (upstream's VisitRulesFor). Errors are as for authorizeRBAC.
func (source roleSource) visitRules(p *sim.Proc, who rbacSubject, namespace string,
	visit func(*matchedRoleBinding, []rbacv1.PolicyRule) bool) error {
	var bindings []matchedRoleBinding
	addIfMatching := func(name, namespace string, subjects []rbacv1.Subject, role rbacv1.RoleRef) {
		for _, subject := range subjects {
			if who.matches(subject, namespace) {
				bindings = append(bindings, matchedRoleBinding{name: name, namespace: namespace, role: role, matchedSubject: subject})
				return
			}
		}
	}
	everywhere, err := source.list(p, api.ClusterRoleBindings, "")
	if err != nil {
		return err
	}
	for _, o := range everywhere {
		b := o.(*rbacv1.ClusterRoleBinding)
		addIfMatching(b.Name, "", b.Subjects, b.RoleRef)
	}
	if namespace != "" {
		inNamespace, err := source.list(p, api.RoleBindings, namespace)
		if err != nil {
			return err
		}
		for _, o := range inNamespace {
			b := o.(*rbacv1.RoleBinding)
			addIfMatching(b.Name, namespace, b.Subjects, b.RoleRef)
		}
	}
	var missing []error
	for _, b := range bindings {
		rules, err := source.rulesOfRole(p, b.role, b.namespace)
		if err != nil {
			missing = append(missing, err)
			_, b.roleMissing = err.(missingRoleError)
		}
		if visit(&b, rules) {
			return nil
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("RBAC: %w", errors.Join(missing...))
}

// matches reports whether a binding's subject entry refers to this user (upstream's appliesToUser).
func (who rbacSubject) matches(x rbacv1.Subject, namespace string) bool {
	switch x.Kind {
	case rbacv1.UserKind:
		return x.Name == who.name
	case rbacv1.GroupKind:
		return slices.Contains(who.groups, x.Name)
	}
	if x.Namespace != "" {
		namespace = x.Namespace
	}
	return namespace != "" && serviceAccountPrefix+namespace+":"+x.Name == who.name
}

func (source roleSource) rulesOfRole(p *sim.Proc, role rbacv1.RoleRef, namespace string) ([]rbacv1.PolicyRule, error) {
	resource := api.Roles
	if role.Kind == "ClusterRole" {
		resource, namespace = api.ClusterRoles, ""
	}
	object, err := source.get(p, resource, namespace, role.Name)
	switch found := object.(type) {
	case *rbacv1.Role:
		return found.Rules, nil
	case *rbacv1.ClusterRole:
		return found.Rules, nil
	}
	if err == nil {
		err = missingRoleError(role)
	}
	return nil, err
}

// missingRoleError reports a reference to a role that does not exist.
type missingRoleError rbacv1.RoleRef

func (e missingRoleError) Error() string {
	return fmt.Sprintf("%s.%s %q not found", strings.ToLower(e.Kind), rbacv1.GroupName, e.Name)
}

// allowedBy reports whether a rule allows the action (pkg/apis/rbac/v1/evaluation_helpers.go).
func (a rbacAction) allowedBy(rule rbacv1.PolicyRule) bool {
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

// The default ClusterRoles that are bound to all users, or to all authenticated ones. Their bindings have the same names.
const (
	discoveryRole  = "system:discovery"
	basicUserRole  = "system:basic-user"
	publicInfoRole = "system:public-info-viewer"
)

// isAllowedByDefault reports whether an action is allowed by a default ClusterRole that is bound to all users, or to all authenticated
// ones. It reads no objects, so it also works without etcd. It skips roles that a user has modified.
func (s *Server) isAllowedByDefault(a rbacAction, authenticated bool) bool {
	changed := s.sharedState.changedDefaultRoles
	if a.path == "" {
		return authenticated && strings.HasPrefix(a.resource, "selfsubject") && strings.HasPrefix(a.group, "auth") &&
			a.verb == string(api.Create) && !changed[basicUserRole]
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(a.path, "/"), "/")
	isPublic := slices.Contains([]string{"/healthz", "/livez", "/readyz", "/version", "/version/"}, a.path)
	isDiscovery := isPublic || slices.Contains([]string{"api", "apis", "openapi"}, first)
	return a.verb == string(api.Get) && (isPublic && !changed[publicInfoRole] || isDiscovery && authenticated && !changed[discoveryRole])
}

// forbiddenError returns the error that explains why the action is forbidden (apiserver
// pkg/endpoints/handlers/responsewriters/errors.go).
func (a rbacAction) forbiddenError(user string, why error) error {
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
