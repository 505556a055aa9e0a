package apiserver

import (
	"errors"
	"fmt"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the token subresource of ServiceAccounts (pkg/registry/core/serviceaccount/storage/token.go,
// pkg/serviceaccount/claims.go, v1.36): a JSON Web Token with the real claims.

const (
	defaultTokenSeconds = 3600    // from pkg/apis/authentication/v1/defaults.go
	minTokenSeconds     = 10 * 60 // from pkg/apis/authentication/validation
	maxTokenSeconds     = 1 << 32
)

// tokenClaims holds the JWT claims of a ServiceAccount token.
type tokenClaims struct {
	Audience   []string      `json:"aud"`
	Expiry     int64         `json:"exp,omitempty"`
	IssuedAt   int64         `json:"iat"`
	Issuer     string        `json:"iss"`
	ID         string        `json:"jti,omitempty"`
	Kubernetes privateClaims `json:"kubernetes.io"`
	NotBefore  int64         `json:"nbf,omitempty"`
	Subject    string        `json:"sub"`
	controlplane.LegacyTokenClaims
}

type privateClaims struct {
	Namespace string    `json:"namespace,omitempty"`
	Node      *tokenRef `json:"node,omitempty"`
	Pod       *tokenRef `json:"pod,omitempty"`
	Secret    *tokenRef `json:"secret,omitempty"`
	Account   tokenRef  `json:"serviceaccount"`
}

type tokenRef struct {
	Name string    `json:"name,omitempty"`
	UID  types.UID `json:"uid,omitempty"`
}

// createToken handles a TokenRequest for a ServiceAccount.
func (q *request) createToken(p *sim.Proc) (*api.Response, error) {
	asked, ok := q.Object.(*authenticationv1.TokenRequest)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("not a TokenRequest object: %T", q.Object))
	}
	if err := q.restrictNodeToken(p, asked.Spec.BoundObjectRef); err != nil {
		return nil, err
	}
	obj, err := q.getObject(p)
	if err != nil {
		return nil, err
	}
	account := obj.(*corev1.ServiceAccount)
	now := q.server.process.Machine().Clock().Now()
	answer := asked.DeepCopy()
	answer.ObjectMeta = metav1.ObjectMeta{Name: account.Name, Namespace: account.Namespace,
		CreationTimestamp: metav1.NewTime(now.Truncate(time.Second))}
	if q.server.release.TokenRequestUID {
		answer.UID = account.UID
	}
	if len(answer.Spec.Audiences) == 0 {
		answer.Spec.Audiences = q.server.options.serviceAccountIssuers
	}
	seconds := int64(defaultTokenSeconds)
	if answer.Spec.ExpirationSeconds != nil {
		seconds = *answer.Spec.ExpirationSeconds
	}
	answer.Spec.ExpirationSeconds = &seconds
	if err := validateTokenLifetime(seconds); err != nil {
		return nil, err
	}
	if len(q.server.options.serviceAccountIssuers) == 0 {
		return nil, apierrors.NewInternalError(errors.New("--service-account-issuer is a required flag"))
	}
	claims := tokenClaims{Audience: answer.Spec.Audiences, IssuedAt: now.Unix(), NotBefore: now.Unix(),
		Expiry: now.Unix() + seconds, Issuer: q.server.options.serviceAccountIssuers[0],
		Subject: "system:serviceaccount:" + account.Namespace + ":" + account.Name,
		Kubernetes: privateClaims{Namespace: account.Namespace,
			Account: tokenRef{Name: account.Name, UID: account.UID}}}
	if err := q.bindToken(p, &claims.Kubernetes, answer.Spec.BoundObjectRef); err != nil {
		return nil, err
	}
	answer.Status = authenticationv1.TokenRequestStatus{Token: q.signToken(claims),
		ExpirationTimestamp: metav1.NewTime(now.Add(time.Duration(seconds) * time.Second).Truncate(time.Second))}
	return &api.Response{Status: 201, Object: answer}, nil
}

func validateTokenLifetime(seconds int64) error {
	why := ""
	switch {
	case seconds < minTokenSeconds:
		why = "may not specify a duration less than 10 minutes"
	case seconds > maxTokenSeconds:
		why = "may not specify a duration larger than 2^32 seconds"
	default:
		return nil
	}
	return apierrors.NewInvalid(schema.GroupKind{Group: authenticationv1.GroupName, Kind: "TokenRequest"}, "",
		field.ErrorList{field.Invalid(field.NewPath("spec", "expirationSeconds"), seconds, why)})
}

// bindToken adds the bound object to a token's claims. The token is valid only while that object exists.
func (q *request) bindToken(p *sim.Proc, claims *privateClaims, ref *authenticationv1.BoundObjectReference) error {
	if ref == nil {
		return nil
	}
	var res *api.Resource
	switch ref.Kind {
	case "Pod":
		res = api.Pods
	case "Secret":
		res = api.Secrets
	case "Node":
		res = api.Nodes
	default:
		gvk := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)
		return apierrors.NewBadRequest("cannot bind token to object of type " + gvk.String())
	}
	bound, err := q.server.newRequest(&api.Request{Verb: api.Get, Resource: res, Namespace: q.Namespace,
		Name: ref.Name}).getObject(p)
	if err != nil {
		return err
	}
	if ref.UID != "" && ref.UID != bound.GetUID() {
		return apierrors.NewConflict(res.GroupResource(), ref.Name, fmt.Errorf("the UID in the bound object reference (%s) "+
			"does not match the UID in record. The object might have been deleted and then recreated", ref.UID))
	}
	named := &tokenRef{Name: bound.GetName(), UID: bound.GetUID()}
	switch bound := bound.(type) {
	case *corev1.Secret:
		claims.Secret = named
	case *corev1.Node:
		claims.Node = named
	case *corev1.Pod:
		if bound.Spec.ServiceAccountName != q.Name {
			return apierrors.NewBadRequest(fmt.Sprintf("cannot bind token for serviceaccount %q to pod running with different "+
				"serviceaccount name.", q.Name))
		}
		claims.Pod = named
		if bound.Spec.NodeName != "" && q.server.release.TokenNodeClaims {
			node := q.server.newRequest(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: bound.Spec.NodeName})
			claims.Node = &tokenRef{Name: bound.Spec.NodeName}
			if obj, err := node.getObject(p); err == nil {
				claims.Node.UID = obj.GetUID()
			}
		}
	}
	return nil
}

// signToken encodes claims as a JWT signed with the server's key.
func (q *request) signToken(claims tokenClaims) string {
	random := q.server.scope.Rand("tokens of " + q.server.machineName)
	if q.server.release.TokenIDs {
		claims.ID = api.NewUUID(random)
	}
	return controlplane.SignToken(q.server.signingKey, claims)
}
