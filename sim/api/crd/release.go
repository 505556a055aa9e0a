package crd

import "math"

// The differences between releases are listed here and not in api.Release, because package api imports this one.

// The first releases in which a feature is on by default (apiextensions-apiserver pkg/features/kube_features.go).
const (
	firstMinorWithCELRules   = 25
	firstMinorWithRatcheting = 30
	latestMinor              = math.MaxInt
)

// The releases that introduced these behaviors (pkg/apiserver/schema/cel/validation.go and pkg/apiserver/validation/formats.go, v0.35 to
// v0.37).
const (
	firstMinorWithValuesInRuleErrors = 35 // in earlier releases, a failed rule's error shows the type instead of the value
	firstMinorWithIntegerFormats     = 36 // an integer must fit its format
)

// firstMinorWithoutV1beta1 is the first release that does not serve apiextensions.k8s.io/v1beta1.
const firstMinorWithoutV1beta1 = 22
