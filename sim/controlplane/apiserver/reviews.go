package apiserver

import (
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models authentication and authorization reviews (pkg/registry/authentication and authorization,
// pkg/apis/authorization/validation, pkg/serviceaccount/{jwt,claims}.go, v1.36). Leaves out: selectors,
// and certificate attributes other than names and groups.

// serveReviewRequest handles a review request and returns the object with its status filled in.
func (s *Server) serveReviewRequest(p *sim.Proc, r *api.Request) (api.Object, error) {
	code := 0
	if !s.release.Serves(r.Resource) {
		code = 404
	} else if r.Verb != api.Create {
		code = 405
	}
	if code > 0 {
		return nil, apierrors.NewGenericServerResponse(code, string(r.Verb), r.Resource.GroupResource(), "", "", 0, true)
	}
	answer := r.Object.DeepCopyObject().(api.Object)
	switch o := answer.(type) {
	case *authenticationv1.SelfSubjectReview:
		o.Status.UserInfo = userOf(r, s.release)
	case *authenticationv1.TokenReview:
		if o.Spec.Token == "" {
			return nil, apierrors.NewBadRequest("token is required for TokenReview in authentication")
		}
		o.Status = s.reviewToken(p, &o.Spec)
	case *authorizationv1.SelfSubjectRulesReview:
		if o.Spec.Namespace == "" {
			return nil, apierrors.NewBadRequest("no namespace on request")
		}
		o.Status = s.reviewRules(p, r, o.Spec.Namespace)
	default:
		return answer, s.answerAccessReview(p, r, answer)
	}
	return answer, nil
}

// accessAttributes holds the attributes common to all kinds of access review.
type accessAttributes struct {
	resource *authorizationv1.ResourceAttributes
	path     *authorizationv1.NonResourceAttributes
}

// answerAccessReview validates an access review and fills in its status.
func (s *Server) answerAccessReview(p *sim.Proc, r *api.Request, answer api.Object) error {
	var errs field.ErrorList
	switch o := answer.(type) {
	case *authorizationv1.SelfSubjectAccessReview:
		q := accessAttributes{o.Spec.ResourceAttributes, o.Spec.NonResourceAttributes}
		errs = q.validate()
		if len(errs) == 0 {
			who, usesRBAC := s.subjectToAuthorize(r)
			o.Status = s.accessReviewStatus(p, who, usesRBAC, q)
		}
	case *authorizationv1.SubjectAccessReview:
		q := accessAttributes{o.Spec.ResourceAttributes, o.Spec.NonResourceAttributes}
		errs = append(q.validate(), validateAccessReviewSubject(&o.Spec)...)
		if len(errs) == 0 {
			o.Status = s.accessReviewStatus(p, rbacSubject{o.Spec.User, o.Spec.Groups}, true, q)
		}
	case *authorizationv1.LocalSubjectAccessReview:
		q := accessAttributes{o.Spec.ResourceAttributes, o.Spec.NonResourceAttributes}
		at := field.NewPath("spec")
		errs = append(q.validate(), validateAccessReviewSubject(&o.Spec)...)
		if q.resource != nil && q.resource.Namespace != o.Namespace {
			errs = append(errs, field.Invalid(at.Child("resourceAttributes", "namespace"), q.resource.Namespace,
				"must match metadata.namespace"))
		}
		if q.path != nil {
			errs = append(errs, field.Invalid(at.Child("nonResourceAttributes"), q.path,
				"disallowed on this kind of request"))
		}
		if len(errs) == 0 {
			o.Status = s.accessReviewStatus(p, rbacSubject{o.Spec.User, o.Spec.Groups}, true, q)
		}
	}
	if len(errs) > 0 {
		return apierrors.NewInvalid(r.Resource.GVK.GroupKind(), "", errs)
	}
	return nil
}

func (a *accessAttributes) validate() field.ErrorList {
	at := field.NewPath("spec")
	switch {
	case a.resource != nil && a.path != nil:
		return field.ErrorList{field.Invalid(at.Child("nonResourceAttributes"), a.path,
			"cannot be specified in combination with resourceAttributes")}
	case a.resource == nil && a.path == nil:
		return field.ErrorList{field.Invalid(at.Child("resourceAttributes"), a.path,
			"exactly one of nonResourceAttributes or resourceAttributes must be specified")}
	}
	return nil
}

func validateAccessReviewSubject(s *authorizationv1.SubjectAccessReviewSpec) field.ErrorList {
	if s.User == "" && len(s.Groups) == 0 {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "user"), s.User,
			"at least one of user or group must be specified")}
	}
	return nil
}

// accessReviewStatus evaluates an access review. usesRBAC is false for users who are allowed everything.
func (s *Server) accessReviewStatus(p *sim.Proc, who rbacSubject, usesRBAC bool,
	q accessAttributes) authorizationv1.SubjectAccessReviewStatus {
	var a rbacAction
	if at := q.resource; at != nil {
		a = rbacAction{verb: at.Verb, group: at.Group, resource: at.Resource, name: at.Name, namespace: at.Namespace}
		if at.Subresource != "" {
			a.resource += "/" + at.Subresource
		}
	} else {
		a = rbacAction{verb: strings.ToLower(q.path.Verb), path: q.path.Path}
	}
	if !usesRBAC {
		return authorizationv1.SubjectAccessReviewStatus{Allowed: true}
	}
	allowed, reason, err := s.authorize(p, who, a)
	if err != nil {
		reason = err.Error()
	}
	return authorizationv1.SubjectAccessReviewStatus{Allowed: allowed, Reason: reason}
}

// reviewRules lists the rules that apply to the request's user in a namespace.
func (s *Server) reviewRules(p *sim.Proc, r *api.Request,
	namespace string) (status authorizationv1.SubjectRulesReviewStatus) {
	add := func(_ *matchedRoleBinding, rules []rbacv1.PolicyRule) bool {
		for _, rule := range rules {
			if len(rule.NonResourceURLs) > 0 {
				status.NonResourceRules = append(status.NonResourceRules,
					authorizationv1.NonResourceRule{Verbs: rule.Verbs, NonResourceURLs: rule.NonResourceURLs})
				continue
			}
			status.ResourceRules = append(status.ResourceRules, authorizationv1.ResourceRule{Verbs: rule.Verbs,
				APIGroups: rule.APIGroups, Resources: rule.Resources, ResourceNames: rule.ResourceNames})
		}
		return false
	}
	who, needsCheck := s.subjectToAuthorize(r)
	if !needsCheck {
		who = rbacSubject{r.User, []string{mastersGroup, authenticatedGroup}}
	}
	var problems []string
	if _, isNode := who.nodeName(); isNode && s.nodeAuthorizerEnabled {
		problems = append(problems, "node authorizer does not support user rule resolution")
	}
	if s.allowsEverything { // as in pkg/authorization/authorizerfactory/builtin.go
		add(nil, allPermissions())
	} else if s.rbacEnabled {
		if err := s.cachedRoles().visitRules(p, who, namespace, add); err != nil {
			problems = append(problems, err.Error())
		}
	}
	status.Incomplete, status.EvaluationError = len(problems) > 0, strings.Join(problems, ", ")
	return status
}

// userOf returns a request's user and groups. For kubeadm's users, the groups are those in the certificates that
// kubeadm issues.
func userOf(r *api.Request, release *api.Release) authenticationv1.UserInfo {
	if who, needsCheck := rbacSubjectOf(r); needsCheck {
		info := authenticationv1.UserInfo{Username: who.name, Groups: who.groups}
		if r.Impersonate != nil {
			info.UID, info.Extra = r.Impersonate.UID, convertUserExtra[authenticationv1.ExtraValue](r.Impersonate.Extra)
		}
		return info
	}
	info := authenticationv1.UserInfo{Username: r.User, Groups: []string{authenticatedGroup}}
	switch {
	// admin.conf left system:masters in v1.29 (cmd/kubeadm/app/phases/kubeconfig)
	case r.User == "kubernetes-admin" && release.Kubeadm.SuperAdminKubeconfig:
		info.Groups = []string{adminsGroup, authenticatedGroup}
	case strings.HasPrefix(r.User, "kubernetes-"):
		info.Groups = []string{mastersGroup, authenticatedGroup}
	}
	return info
}

// convertUserExtra converts a user's extra attributes between the equivalent types of different API groups.
func convertUserExtra[To, From ~[]string](extra map[string]From) map[string]To {
	if len(extra) == 0 {
		return nil
	}
	converted := map[string]To{}
	for key, values := range extra { // any order: entries are copied into another map
		converted[key] = To(values)
	}
	return converted
}

// authenticate resolves a request's bearer token and returns a copy of the request for that user. It also authorizes
// impersonation, if requested. It returns a 401 or 403 error on failure.
func (s *Server) authenticate(p *sim.Proc, r *api.Request) (*api.Request, error) {
	status := s.reviewToken(p, &authenticationv1.TokenReviewSpec{Token: r.Token})
	if !status.Authenticated {
		why := "invalid bearer token"
		if status.Error != "" {
			why = "[" + why + ", " + status.Error + "]"
		}
		controlplane.LogUnauthenticated(s.process, errors.New(why))
		return nil, apierrors.NewUnauthorized("Unauthorized")
	}
	own := *r // copy the request, because the client may resend the original
	r = &own
	r.User = status.User.Username
	who := rbacSubject{r.User, status.User.Groups}
	if r.Impersonate == nil {
		r.Impersonate = &api.Impersonation{User: who.name, Groups: who.groups, UID: status.User.UID,
			Extra: convertUserExtra[[]string](status.User.Extra)}
		return r, nil
	}
	return r, s.authorizeImpersonation(p, who, r.Impersonate)
}

// readStaticTokens reads the --token-auth-file, whose lines have the form token,user,uid,"group,group" (apiserver
// pkg/authentication/token/tokenfile). A real server refuses to start with a malformed line; ksim skips it.
func (s *Server) readStaticTokens() {
	if s.options.tokenAuthFile == "" {
		return
	}
	text, _ := s.process.ReadFile(s.options.tokenAuthFile) // cannot fail: startup has already checked the file
	s.staticTokens = map[string]authenticationv1.UserInfo{}
	for line := range strings.Lines(string(text)) {
		if row, err := csv.NewReader(strings.NewReader(line)).Read(); err == nil && len(row) >= 3 && row[0] != "" {
			groups := strings.FieldsFunc(append(row, "")[3], func(r rune) bool { return r == ',' })
			s.staticTokens[row[0]] = authenticationv1.UserInfo{Username: row[1], UID: row[2],
				Groups: append(groups, authenticatedGroup)}
		}
	}
}

// bootstrapTokenPattern matches the ID and the secret of a token that kubeadm token create makes.
var bootstrapTokenPattern = regexp.MustCompile(`^([a-z0-9]{6})\.([a-z0-9]{16})$`)

// reviewBootstrapToken authenticates a bootstrap token against its Secret (plugin/pkg/auth/authenticator/token/bootstrap, v1.36).
func (s *Server) reviewBootstrapToken(p *sim.Proc, id, secret string) authenticationv1.TokenReviewStatus {
	found, err := s.lookUpAsInformer(p, api.Secrets, "kube-system", "bootstrap-token-"+id)
	stored, exists := found.(*corev1.Secret)
	if err != nil || !exists || stored.Type != corev1.SecretTypeBootstrapToken || stored.DeletionTimestamp != nil {
		return authenticationv1.TokenReviewStatus{}
	}
	value := func(key string) string { return string(stored.Data[key]) }
	expiration, err := time.Parse(time.RFC3339, value("expiration"))
	isExpired := value("expiration") != "" && (err != nil || s.process.Machine().Clock().Now().After(expiration))
	if isExpired || value("token-id") != id || value("token-secret") != secret || value("usage-bootstrap-authentication") != "true" {
		return authenticationv1.TokenReviewStatus{}
	}
	extraGroups := strings.FieldsFunc(value("auth-extra-groups"), func(r rune) bool { return r == ',' })
	return authenticationv1.TokenReviewStatus{Authenticated: true, User: authenticationv1.UserInfo{Username: "system:bootstrap:" + id,
		Groups: slices.Concat([]string{"system:bootstrappers"}, extraGroups, []string{authenticatedGroup})}}
}

// reviewToken authenticates a token as a user from --token-auth-file, as a bootstrap token or as a ServiceAccount.
func (s *Server) reviewToken(p *sim.Proc, spec *authenticationv1.TokenReviewSpec) authenticationv1.TokenReviewStatus {
	if user, ok := s.staticTokens[spec.Token]; ok {
		return authenticationv1.TokenReviewStatus{Authenticated: true, User: user}
	}
	if parts := bootstrapTokenPattern.FindStringSubmatch(spec.Token); parts != nil {
		return s.reviewBootstrapToken(p, parts[1], parts[2])
	}
	claims, err := s.verifyToken(spec.Token)
	if err != nil {
		return authenticationv1.TokenReviewStatus{Error: err.Error()}
	}
	if claims == nil {
		return authenticationv1.TokenReviewStatus{}
	}
	wanted := spec.Audiences
	if len(wanted) == 0 {
		wanted = s.options.serviceAccountIssuers
	}
	both := slices.DeleteFunc(slices.Clone(wanted), func(a string) bool { return !slices.Contains(claims.Audience, a) })
	if len(both) == 0 && claims.Issuer != controlplane.LegacyTokenIssuer {
		err = fmt.Errorf("token audiences %q is invalid for the target audiences %q", claims.Audience, wanted)
	} else {
		err = s.validateTokenClaims(p, claims, spec.Token)
	}
	if err != nil {
		return authenticationv1.TokenReviewStatus{Error: err.Error()}
	}
	own := &claims.Kubernetes
	user := authenticationv1.UserInfo{Username: claims.Subject, UID: string(own.Account.UID),
		Groups: []string{"system:serviceaccounts", "system:serviceaccounts:" + own.Namespace, authenticatedGroup},
		Extra:  map[string]authenticationv1.ExtraValue{}}
	extra := func(name, value string) {
		if value != "" {
			user.Extra["authentication.kubernetes.io/"+name] = authenticationv1.ExtraValue{value}
		}
	}
	if claims.ID != "" {
		extra("credential-id", "JTI="+claims.ID)
	}
	if own.Pod != nil {
		extra("pod-name", own.Pod.Name)
		extra("pod-uid", string(own.Pod.UID))
	}
	if own.Node != nil {
		extra("node-name", own.Node.Name)
		extra("node-uid", string(own.Node.UID))
	}
	status := authenticationv1.TokenReviewStatus{Authenticated: true, User: user}
	if len(spec.Audiences) > 0 {
		status.Audiences = both
	}
	return status
}

// maxVerifiedTokens limits the cache of verified tokens. The value is arbitrary.
const maxVerifiedTokens = 10000

// verifyToken checks the signature of a service account token and returns its claims. It returns nil and no error for a token
// of another kind or from another issuer.
func (s *Server) verifyToken(token string) (*tokenClaims, error) {
	if claims := s.verifiedTokens[token]; claims != nil {
		return claims, nil
	}
	claims := &tokenClaims{}
	if !controlplane.ParseToken(token, claims) ||
		claims.Issuer != controlplane.LegacyTokenIssuer && !slices.Contains(s.options.serviceAccountIssuers, claims.Issuer) {
		return nil, nil
	}
	if err := controlplane.VerifyToken(s.tokenKeys, token, s.release); err != nil {
		return nil, err
	}
	if claims.Issuer == controlplane.LegacyTokenIssuer {
		legacy := claims.LegacyTokenClaims
		claims.Kubernetes = privateClaims{Namespace: legacy.Namespace, Account: tokenRef{legacy.AccountName, legacy.AccountUID}}
		if legacy.SecretName != "" {
			claims.Kubernetes.Secret = &tokenRef{Name: legacy.SecretName}
		}
	}
	if s.verifiedTokens == nil || len(s.verifiedTokens) >= maxVerifiedTokens {
		s.verifiedTokens = map[string]*tokenClaims{}
	}
	s.verifiedTokens[token] = claims
	return claims, nil
}

// validateTokenClaims checks that a token is valid by this server's clock and that its ServiceAccount and bound object still exist
// (pkg/serviceaccount/claims.go Validate, v1.36).
func (s *Server) validateTokenClaims(p *sim.Proc, claims *tokenClaims, token string) error {
	const leewaySeconds = 60 // go-jose's jwt.DefaultLeeway
	now := s.process.Machine().Clock().Now().Unix()
	if claims.NotBefore != 0 && now+leewaySeconds < claims.NotBefore {
		return errors.New("service account token is not valid yet")
	}
	if claims.Expiry != 0 && now-leewaySeconds > claims.Expiry {
		return errors.New("service account token has expired")
	}
	own := &claims.Kubernetes
	account, err := s.getTokenBoundObject(p, api.ServiceAccounts, own.Namespace, own.Account.Name)
	switch {
	case err != nil:
		return err
	case account == nil:
		return apierrors.NewNotFound(api.ServiceAccounts.GroupResource(), own.Account.Name)
	case own.Account.UID != "" && account.GetUID() != own.Account.UID:
		return fmt.Errorf("service account UID (%s) does not match claim (%s)", account.GetUID(), own.Account.UID)
	}
	for _, bound := range [...]struct {
		resource *api.Resource
		to       *tokenRef
	}{{api.Secrets, own.Secret}, {api.Pods, own.Pod}} {
		if bound.to == nil {
			continue
		}
		object, err := s.getTokenBoundObject(p, bound.resource, own.Namespace, bound.to.Name)
		if err != nil || object == nil || bound.to.UID != "" && object.GetUID() != bound.to.UID {
			return errors.New("service account token has been invalidated")
		}
		secret, isSecret := object.(*corev1.Secret)
		if isSecret && bound.to.UID == "" && !controlplane.SameToken(string(secret.Data[corev1.ServiceAccountTokenKey]), token) {
			return errors.New("Token does not match server's copy")
		}
	}
	return nil
}

// getTokenBoundObject returns an object that a token refers to, or nil. It reads from etcd only if the object is not in the watch cache
// (pkg/controller/serviceaccount/tokengetter.go).
func (s *Server) getTokenBoundObject(p *sim.Proc, r *api.Resource, namespace, name string) (api.Object, error) {
	if obj := s.getCached(r, namespace, name); obj != nil {
		return obj, nil
	}
	return s.getFromEtcd(p, r, namespace, name)
}
