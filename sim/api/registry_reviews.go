package api

import (
	"slices"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
)

// Review resources. Creating one stores nothing: the API server returns the object with the result in its status
// (pkg/registry/{authentication,authorization}, v1.36).
var (
	SelfSubjectReviews        = defineReviewResource[authenticationv1.SelfSubjectReview]("authentication.k8s.io/v1", false)
	TokenReviews              = defineReviewResource[authenticationv1.TokenReview]("authentication.k8s.io/v1", false)
	LocalSubjectAccessReviews = defineReviewResource[authorizationv1.LocalSubjectAccessReview]("authorization.k8s.io/v1", true)
	SelfSubjectAccessReviews  = defineReviewResource[authorizationv1.SelfSubjectAccessReview]("authorization.k8s.io/v1", false)
	SelfSubjectRulesReviews   = defineReviewResource[authorizationv1.SelfSubjectRulesReview]("authorization.k8s.io/v1", false)
	SubjectAccessReviews      = defineReviewResource[authorizationv1.SubjectAccessReview]("authorization.k8s.io/v1", false)
)

// ComponentStatuses is a virtual resource: the API server computes its objects on each request.
var ComponentStatuses = defineResource[corev1.ComponentStatus]("v1", Resource{Plural: "componentstatuses",
	ShortNames: []string{"cs"}, Modeled: true})

// allResources lists every built-in resource, both stored and virtual.
var allResources = slices.Concat(resources[:], []*Resource{ComponentStatuses, SelfSubjectReviews, TokenReviews,
	LocalSubjectAccessReviews, SelfSubjectAccessReviews, SelfSubjectRulesReviews, SubjectAccessReviews})

// ReviewResources returns the review resources, such as TokenReviews and SubjectAccessReviews.
func ReviewResources() []*Resource { return allResources[len(resources)+1:] }

func defineReviewResource[T any, P interface {
	*T
	Object
}](apiVersion string, namespaced bool) *Resource {
	return defineResource[T, P](apiVersion, Resource{IsReviewKind: true, Modeled: true, Namespaced: namespaced})
}
