package validation

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of resource names, ResourceQuotas and LimitRanges (pkg/apis/core/validation/validation.go,
// pkg/apis/core/helper/helpers.go, v1.34).

// isObjectCount reports whether name is an object count quota without the count/ prefix, such as pods.
func isObjectCount(name corev1.ResourceName) bool {
	switch name {
	case corev1.ResourcePods, corev1.ResourceQuotas, corev1.ResourceServices, corev1.ResourceReplicationControllers, corev1.ResourceSecrets,
		corev1.ResourceConfigMaps, corev1.ResourcePersistentVolumeClaims, corev1.ResourceServicesNodePorts,
		corev1.ResourceServicesLoadBalancers:
		return true
	}
	return false
}

// isComputeQuota reports whether a quota resource limits CPU or memory.
func isComputeQuota(name corev1.ResourceName) bool {
	switch name {
	case corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceRequestsCPU, corev1.ResourceRequestsMemory, corev1.ResourceLimitsCPU,
		corev1.ResourceLimitsMemory:
		return true
	}
	return false
}

func isStandardQuotaResource(name corev1.ResourceName) bool {
	switch name {
	case corev1.ResourceEphemeralStorage, corev1.ResourceRequestsEphemeralStorage, corev1.ResourceLimitsEphemeralStorage,
		corev1.ResourceRequestsStorage:
		return true
	}
	return isComputeQuota(name) || isObjectCount(name) || strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) ||
		strings.HasPrefix(string(name), corev1.ResourceRequestsHugePagesPrefix)
}

func isStandardContainerResource(name corev1.ResourceName) bool {
	return name == corev1.ResourceCPU || name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage ||
		strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
}

func hasDomain(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") }

// isExtendedResource reports whether a resource, such as a GPU, is defined outside of Kubernetes.
func isExtendedResource(name corev1.ResourceName) bool {
	return hasDomain(name) && !strings.Contains(string(name), corev1.ResourceDefaultNamespacePrefix) &&
		!strings.HasPrefix(string(name), corev1.DefaultResourceRequestsPrefix)
}

func (f *validator) validateResourceName(at *field.Path, name corev1.ResourceName) {
	if wrong := validation.IsQualifiedName(string(name)); len(wrong) > 0 {
		f.addInvalid(at, name, wrong...)
	} else if !hasDomain(name) && !isStandardQuotaResource(name) && name != corev1.ResourceStorage {
		f.addInvalid(at, name, "must be a standard resource type or fully qualified")
	}
}

func (f *validator) validateContainerResourceName(at *field.Path, name corev1.ResourceName) {
	if name == corev1.ResourceCPU || name == corev1.ResourceMemory {
		return // fast path for nearly every pod
	}
	f.validateResourceName(at, name)
	if !hasDomain(name) && !isStandardContainerResource(name) {
		f.addInvalid(at, name, "must be a standard resource for containers")
	}
}

func (f *validator) validateResourceValue(at *field.Path, name corev1.ResourceName, value resource.Quantity) {
	if value.Sign() < 0 {
		f.addInvalid(at, value.String(), "must be greater than or equal to 0")
	}
	if (isObjectCount(name) || isExtendedResource(name)) && value.MilliValue()%1000 != 0 {
		f.addInvalid(at, value.String(), "must be an integer")
	}
}

func (f *validator) validateQuotaResources(list corev1.ResourceList, at *field.Path) {
	for _, name := range slices.Sorted(maps.Keys(list)) {
		fieldPath := at.Key(string(name))
		f.validateResourceName(fieldPath, name)
		if !hasDomain(name) && !isStandardQuotaResource(name) {
			f.addInvalid(fieldPath, name, "must be a standard resource for quota")
		}
		f.validateResourceValue(fieldPath, name, list[name])
	}
}

// validateQuota follows ValidateResourceQuotaSpec in pkg/apis/core/validation.
func (f *validator) validateQuota(s *corev1.ResourceQuotaSpec, at *field.Path) {
	f.validateQuotaResources(s.Hard, at.Child("hard"))
	f.validateQuotaScopes(s.Scopes, s.Hard, at.Child("scopes"), s.Scopes)
	if s.ScopeSelector == nil {
		return
	}
	at = at.Child("scopeSelector", "matchExpressions")
	var scopes []corev1.ResourceQuotaScope
	for _, e := range s.ScopeSelector.MatchExpressions {
		scopes = append(scopes, e.ScopeName)
		f.validateScopeRequirement(e, at)
	}
	f.validateQuotaScopes(scopes, s.Hard, at, s.ScopeSelector)
}

// validateQuotaScopes checks that scopes exist, apply to the limited resources and do not exclude each other. value is reported as the
// invalid value in errors.
func (f *validator) validateQuotaScopes(scopes []corev1.ResourceQuotaScope, hard corev1.ResourceList, at *field.Path, value any) {
	for _, scope := range scopes {
		var appliesTo func(corev1.ResourceName) bool
		switch scope {
		case corev1.ResourceQuotaScopeTerminating, corev1.ResourceQuotaScopeNotTerminating, corev1.ResourceQuotaScopeNotBestEffort,
			corev1.ResourceQuotaScopePriorityClass, corev1.ResourceQuotaScopeCrossNamespacePodAffinity:
			appliesTo = func(name corev1.ResourceName) bool { return name == corev1.ResourcePods || isComputeQuota(name) }
		case corev1.ResourceQuotaScopeBestEffort:
			appliesTo = func(name corev1.ResourceName) bool { return name == corev1.ResourcePods }
		case corev1.ResourceQuotaScopeVolumeAttributesClass:
			appliesTo = func(name corev1.ResourceName) bool {
				return name == corev1.ResourcePersistentVolumeClaims || name == corev1.ResourceRequestsStorage
			}
		default:
			f.addInvalid(at, value, "unsupported scope")
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(hard)) {
			if isStandardQuotaResource(name) && !appliesTo(name) {
				f.addInvalid(at, value, "unsupported scope applied to resource")
			}
		}
	}
	hasBoth := func(a, b corev1.ResourceQuotaScope) bool {
		return slices.Contains(scopes, a) && slices.Contains(scopes, b)
	}
	if hasBoth(corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort) ||
		hasBoth(corev1.ResourceQuotaScopeTerminating, corev1.ResourceQuotaScopeNotTerminating) {
		f.addInvalid(at, value, "conflicting scopes")
	}
}

func (f *validator) validateScopeRequirement(e corev1.ScopedResourceSelectorRequirement, at *field.Path) {
	switch e.ScopeName {
	case corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort, corev1.ResourceQuotaScopeTerminating,
		corev1.ResourceQuotaScopeNotTerminating, corev1.ResourceQuotaScopeCrossNamespacePodAffinity:
		if e.Operator != corev1.ScopeSelectorOpExists {
			f.addInvalid(at.Child("operator"), e.Operator, "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, "+
				"ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or "+
				"ResourceQuotaScopeCrossNamespacePodAffinity")
		}
	}
	switch e.Operator {
	case corev1.ScopeSelectorOpIn, corev1.ScopeSelectorOpNotIn:
		if len(e.Values) == 0 {
			f.addRequired(at.Child("values"), "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector")
		}
	case corev1.ScopeSelectorOpExists, corev1.ScopeSelectorOpDoesNotExist:
		if len(e.Values) > 0 {
			f.addInvalid(at.Child("values"), e.Values, "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector")
		}
	default:
		f.addInvalid(at.Child("operator"), e.Operator, "not a valid selector operator")
	}
}

func (f *validator) validateQuotaUpdate(s, old *corev1.ResourceQuotaSpec) {
	sortedSet := func(scopes []corev1.ResourceQuotaScope) []corev1.ResourceQuotaScope {
		return slices.Compact(slices.Sorted(slices.Values(scopes)))
	}
	if !slices.Equal(sortedSet(s.Scopes), sortedSet(old.Scopes)) {
		f.addInvalid(specPath().Child("scopes"), s.Scopes, "field is immutable")
	}
}

// validateLimitNames validates the type of a LimitRange item and the names of its resources.
func (f *validator) validateLimitNames(limit *corev1.LimitRangeItem, at *field.Path) {
	forContainers := limit.Type == corev1.LimitTypePod || limit.Type == corev1.LimitTypeContainer
	forClaims := limit.Type == corev1.LimitTypePersistentVolumeClaim
	if wrong := validation.IsQualifiedName(string(limit.Type)); len(wrong) > 0 {
		f.addInvalid(at.Child("type"), limit.Type, wrong...)
	} else if !forContainers && !forClaims && !strings.Contains(string(limit.Type), "/") {
		f.addInvalid(at.Child("type"), limit.Type, "must be a standard limit type or fully qualified")
	}
	validateNames := func(list corev1.ResourceList, at *field.Path) {
		for _, name := range slices.Sorted(maps.Keys(list)) {
			if forContainers {
				f.validateContainerResourceName(at.Key(string(name)), name)
			} else {
				f.validateResourceName(at.Key(string(name)), name)
			}
		}
	}
	validateNames(limit.Max, at.Child("max"))
	validateNames(limit.Min, at.Child("min"))
	validateNames(limit.Default, at.Child("default"))
	validateNames(limit.DefaultRequest, at.Child("defaultRequest"))
	validateNames(limit.MaxLimitRequestRatio, at.Child("maxLimitRequestRatio"))
	_, hasMin := limit.Min[corev1.ResourceStorage]
	_, hasMax := limit.Max[corev1.ResourceStorage]
	if forClaims && !hasMin && !hasMax {
		f.addRequired(at.Child("limits"), "either minimum or maximum storage value is required, but neither was provided")
	}
}

// validateLimitRatios checks that each maxLimitRequestRatio is between 1 and max/min.
func (f *validator) validateLimitRatios(limit *corev1.LimitRangeItem, at *field.Path) {
	for _, name := range slices.Sorted(maps.Keys(limit.MaxLimitRequestRatio)) {
		ratio := limit.MaxLimitRequestRatio[name]
		fieldPath := at.Child("maxLimitRequestRatio").Key(string(name))
		if ratio.CmpInt64(1) < 0 {
			f.addInvalid(fieldPath, ratio.String(), fmt.Sprintf("ratio %s is less than 1", &ratio))
		}
		least := limit.Min[name]
		most, hasMax := limit.Max[name]
		if !hasMax || least.MilliValue() <= 0 {
			continue
		}
		widest := big.NewRat(most.MilliValue(), least.MilliValue())
		if big.NewRat(ratio.MilliValue(), 1000).Cmp(widest) > 0 {
			f.addInvalid(fieldPath, ratio.String(), fmt.Sprintf("ratio %s is greater than max/min = %s", &ratio, widest.FloatString(6)))
		}
	}
}

// validateLimitRange follows ValidateLimitRange in pkg/apis/core/validation.
func (f *validator) validateLimitRange(s *corev1.LimitRangeSpec, at *field.Path) {
	seen := map[string]bool{}
	for i := range s.Limits {
		limit := &s.Limits[i]
		fieldPath := at.Child("limits").Index(i)
		f.validateLimitNames(limit, fieldPath)
		f.validateLimitRatios(limit, fieldPath)
		f.validateUnique(fieldPath.Child("type"), seen, string(limit.Type))
		if limit.Type == corev1.LimitTypePod {
			if len(limit.Default) > 0 {
				f.addForbidden(fieldPath.Child("default"), "may not be specified when `type` is 'Pod'")
			}
			if len(limit.DefaultRequest) > 0 {
				f.addForbidden(fieldPath.Child("defaultRequest"), "may not be specified when `type` is 'Pod'")
			}
		}
		bounds := [...]struct {
			low, high         corev1.ResourceList
			field, what, than string
		}{
			{limit.Min, limit.Max, "min", "min", "max"},
			{limit.Min, limit.DefaultRequest, "defaultRequest", "min", "default request"},
			{limit.DefaultRequest, limit.Max, "defaultRequest", "default request", "max"},
			{limit.DefaultRequest, limit.Default, "defaultRequest", "default request", "default limit"},
			{limit.Min, limit.Default, "default", "min", "default"},
			{limit.Default, limit.Max, "default", "default", "max"},
		}
		for _, b := range bounds {
			for _, name := range slices.Sorted(maps.Keys(b.low)) {
				low := b.low[name]
				if high, ok := b.high[name]; ok && low.Cmp(high) > 0 {
					f.addInvalid(fieldPath.Child(b.field).Key(string(name)), low.String(),
						fmt.Sprintf("%s value %s is greater than %s value %s", b.what, &low, b.than, &high))
				}
			}
		}
	}
}
