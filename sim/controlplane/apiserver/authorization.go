package apiserver

import (
	"errors"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the chain of authorizers that --authorization-mode selects (pkg/kubeapiserver/authorizer, v1.36): Node, RBAC,
// AlwaysAllow and AlwaysDeny, and the permission to impersonate. Leaves out: the ABAC and Webhook modes, and the permissions
// of kube-proxy and of the controllers' ServiceAccounts.

// The users of the control plane's components.
const (
	schedulerUser         = "system:kube-scheduler"
	controllerManagerUser = "system:kube-controller-manager"
)

// configureAuthorizers sets up the authorizers that --authorization-mode names.
func (s *Server) configureAuthorizers() {
	has := func(mode string) bool { return slices.Contains(s.options.authorizationMode, mode) }
	s.rbacEnabled = has("RBAC")
	s.nodeAuthorizerEnabled = has("Node")
	// ABAC and Webhook are not modeled. Without RBAC, the cluster depends on them, so they are assumed to allow everything.
	s.allowsEverything = has("AlwaysAllow") || !s.rbacEnabled && (has("ABAC") || has("Webhook"))
	s.nodeRules = s.staticNodeRules()
}

// subjectToAuthorize returns the subject of a request. ok is false if the request is allowed without a check.
func (s *Server) subjectToAuthorize(r *api.Request) (who rbacSubject, ok bool) {
	if s.allowsEverything || r.User == loopbackUser && isBuiltInUser(r) {
		return who, false
	}
	if who, ok = rbacSubjectOf(r); ok {
		return who, true
	}
	if s.isAdminWithoutRoleBinding(r) {
		return rbacSubject{r.User, append(slices.Clone(r.Groups), authenticatedGroup)}, true
	}
	if s.rbacEnabled && !s.componentMayLackPermission(r) {
		return who, false
	}
	if r.User == "" {
		return rbacSubjectOf(&api.Request{User: anonymousUser})
	}
	user := userOf(r, s.release)
	return rbacSubject{user.Username, user.Groups}, true
}

// componentMayLackPermission reports whether RBAC must be evaluated for a request with the credentials of the scheduler or the controller
// manager. The default roles allow everything these programs do, so evaluation is needed only if the role has changed or another program
// uses the credentials.
func (s *Server) componentMayLackPermission(r *api.Request) bool {
	if r.User != schedulerUser && r.User != controllerManagerUser {
		return false
	}
	if !strings.HasPrefix(r.UserAgent, strings.TrimPrefix(r.User, "system:")) {
		return true
	}
	switch {
	case !s.sharedState.changedDefaultRoles[r.User]:
		return false
	case r.Verb == api.List || r.Verb == api.Watch || r.Resource == api.Leases:
		return true
	}
	// Other requests of the controller manager are not checked, because real controllers send them as their own ServiceAccounts.
	// Nor are the Endpoints and ConfigMap locks of old schedulers, which ksim's default roles do not cover.
	return r.User == schedulerUser && r.Resource != api.Endpoints && r.Resource != api.ConfigMaps
}

// sameRulesOrSubjects reports whether two versions of a role or binding have the same rules or subjects.
func sameRulesOrSubjects(a, b api.Object) bool {
	grants := func(obj api.Object) any {
		switch o := obj.(type) {
		case *rbacv1.Role:
			return o.Rules
		case *rbacv1.ClusterRole:
			return o.Rules
		case *rbacv1.RoleBinding:
			return o.Subjects
		case *rbacv1.ClusterRoleBinding:
			return o.Subjects
		}
		return nil
	}
	return equality.Semantic.DeepEqual(grants(a), grants(b))
}

// noteChangeToDefaultRole records that a user has updated or deleted the role or binding of a control plane component, or one that
// applies to all users.
func (q *request) noteChangeToDefaultRole() {
	if !isRBACResource(q.Resource) || q.DryRun || !isFromExternalClient(q.Request) {
		return
	}
	name, changed := q.Name, q.server.sharedState.changedDefaultRoles
	isUnmodeled := false
	switch {
	case q.Resource != api.ClusterRoles && q.Resource != api.ClusterRoleBindings:
		isUnmodeled = q.Namespace == "kube-system" && strings.TrimPrefix(name, "system::") == "extension-apiserver-authentication-reader" ||
			(q.Namespace == "kube-system" || q.Namespace == "kube-public") && isRoleForJoining(name)
	case name == schedulerUser, name == controllerManagerUser, name == discoveryRole, name == basicUserRole, name == publicInfoRole:
		changed[name] = true
	case name == "system:volume-scheduler":
		changed[schedulerUser] = true
	case strings.HasPrefix(name, "system:controller:"), name == "system:node-proxier", name == "kubeadm:node-proxier",
		name == "kubeadm:kubelet-bootstrap", strings.HasPrefix(name, "kubeadm:node-autoapprove-"), name == "system:node-bootstrapper",
		name == "system:coredns":
		isUnmodeled = true
	case name == adminsGroup: // The ClusterRoleBinding for admin.conf has the name of its group. Only its existence is checked.
		isUnmodeled = q.Verb != api.Delete
	}
	if isUnmodeled {
		q.reportUnmodeled("changing the "+q.Resource.GVK.Kind+" "+name+" has no effect",
			"a real API server refuses the requests that it no longer allows")
	}
}

// isRoleForJoining reports whether name is that of a Role and RoleBinding with which kubeadm lets a new node read the cluster's settings.
func isRoleForJoining(name string) bool {
	return slices.Contains([]string{"kubeadm:bootstrap-signer-clusterinfo", "kubeadm:nodes-kubeadm-config", "kubeadm:kubeadm-certs"}, name) ||
		strings.HasPrefix(name, "kubeadm:kubelet-config") // old releases append their version
}

// authorizeAndDispatch authorizes an authenticated request and dispatches it if it is allowed.
func (s *Server) authorizeAndDispatch(call *hardware.Call, r *api.Request) {
	if r.Verb == api.Create && r.Resource == api.ClusterRoleBindings && r.Name == adminsGroup && strings.HasPrefix(r.UserAgent, "kubeadm/") {
		s.sharedState.adminsHadRoleBinding = true
	}
	if s.rbacEnabled && s.isAdminAwaitingRoleBinding(r) {
		replyForbidden(call, r, rbacActionOf(r).forbiddenError(r.User, nil))
		return
	}
	if s.isAllowedKubeletRequest(r) {
		s.dispatch(call, r)
		return
	}
	who, ok := s.subjectToAuthorize(r)
	if !ok {
		s.dispatch(call, r)
		return
	}
	s.scope.GoInline("authorize", func(p *sim.Proc) {
		if err := s.authorizeImpersonationByCertificate(p, r); err != nil {
			call.Fail(err)
			return
		}
		a := rbacActionOf(r)
		if allowed, err := s.isAllowed(p, who, a); !allowed && !s.isSentAsControllerAccount(p, who, r) {
			replyForbidden(call, r, a.forbiddenError(who.name, err))
			return
		}
		s.dispatch(call, r)
	})
}

// isSentAsControllerAccount reports whether a real controller manager would send a request with the token of a controller's
// ServiceAccount instead of its own credentials. It can do so under any user name that may request such tokens.
func (s *Server) isSentAsControllerAccount(p *sim.Proc, who rbacSubject, r *api.Request) bool {
	if !strings.HasPrefix(r.UserAgent, "kube-controller-manager") || r.Verb == api.List || r.Verb == api.Watch || r.Resource == api.Leases {
		return false
	}
	allowed, _ := s.isAllowed(p, who, rbacAction{verb: "create", resource: "serviceaccounts/token", namespace: "kube-system"})
	return allowed
}

// authorizeImpersonationByCertificate checks that the owner of a client certificate may impersonate the requested user and groups.
// For tokens, authenticate does that.
func (s *Server) authorizeImpersonationByCertificate(p *sim.Proc, r *api.Request) error {
	if r.Impersonate == nil || r.Token != "" || r.User == r.Impersonate.User && len(r.Impersonate.Groups) == 0 || r.User == anonymousUser {
		return nil
	}
	own := *r
	own.Impersonate = nil
	who, ok := s.subjectToAuthorize(&own)
	if !ok {
		return nil
	}
	return s.authorizeImpersonation(p, who, r.Impersonate)
}

// authorizeImpersonation returns a 403 error unless the subject may impersonate the user and each of the groups.
func (s *Server) authorizeImpersonation(p *sim.Proc, who rbacSubject, as *api.Impersonation) error {
	user := rbacAction{verb: "impersonate", resource: "users", name: as.User}
	if account, ok := strings.CutPrefix(as.User, serviceAccountPrefix); ok {
		user.resource = "serviceaccounts"
		user.namespace, user.name, _ = strings.Cut(account, ":")
	}
	actions := []rbacAction{user}
	for _, group := range as.Groups {
		actions = append(actions, rbacAction{verb: "impersonate", resource: "groups", name: group})
	}
	for _, a := range actions {
		if allowed, err := s.isAllowed(p, who, a); !allowed {
			return apierrors.NewForbidden(schema.GroupResource{Resource: a.resource}, a.name, a.forbiddenError(who.name, err))
		}
	}
	return nil
}

// isAllowed reports whether the subject may perform an action. If not, the error gives the authorizers' reasons, if they
// have any, such as missing roles or an unavailable etcd.
func (s *Server) isAllowed(p *sim.Proc, who rbacSubject, a rbacAction) (bool, error) {
	allowed, _, err := s.authorize(p, who, a)
	return allowed, err
}

// authorize is like isAllowed, but also returns the reason why the action is allowed.
func (s *Server) authorize(p *sim.Proc, who rbacSubject, a rbacAction) (allowed bool, reason string, err error) {
	if s.allowsEverything || slices.Contains(who.groups, mastersGroup) {
		return true, "", nil
	}
	var refusals []error
	if node, ok := who.nodeName(); ok && s.nodeAuthorizerEnabled {
		allowed, why := s.authorizeNode(p, node, a)
		if allowed {
			return true, "", nil
		}
		if why != "" {
			refusals = append(refusals, errors.New(why))
		}
	}
	if s.rbacEnabled {
		if allowed, reason, err = s.authorizeRBAC(p, who, a); allowed {
			return true, reason, nil
		}
		refusals = append(refusals, err)
	}
	if slices.Contains(s.options.authorizationMode, "AlwaysDeny") {
		refusals = append(refusals, errors.New("Everything is forbidden."))
	}
	return false, "", errors.Join(refusals...)
}

// isRBACResource reports whether r is a kind of role or binding.
func isRBACResource(r *api.Resource) bool { return r.GVK.Group == rbacv1.GroupName }
