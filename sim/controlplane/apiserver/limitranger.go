package apiserver

import (
	"cmp"
	"errors"
	"math/big"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
	"ksim/sim/api/podresources"
	"ksim/sim/api/quota"
)

// Models the LimitRanger admission plugin (plugin/pkg/admission/limitranger/admission.go, v1.36): new pods get their
// namespace's default requests and limits, and pods and PVCs that violate its limits are rejected. Leaves out:
// resizing, and LimitRanges that are not yet in the watch cache.

const limitRangerAnnotation = "kubernetes.io/limit-ranger"

// limitRangeItems returns the limits of all LimitRanges in the request's namespace.
func (q *request) limitRangeItems() []corev1.LimitRangeItem {
	if !q.pluginEnabled("LimitRanger") {
		return nil
	}
	var all []corev1.LimitRangeItem
	for _, item := range q.server.cachedInNamespace(api.LimitRanges, q.Namespace) {
		all = append(all, item.(*corev1.LimitRange).Spec.Limits...)
	}
	return all
}

// defaultResources applies the namespace's default requests and limits to containers that do not set them.
func (q *request) defaultResources(pod *corev1.Pod) {
	var changes []string
	for _, limit := range q.limitRangeItems() {
		if limit.Type != corev1.LimitTypeContainer {
			continue
		}
		for i := range pod.Spec.Containers {
			changes = append(changes, applyResourceDefaults(&pod.Spec.Containers[i], &limit, "container ")...)
		}
		for i := range pod.Spec.InitContainers {
			changes = append(changes, applyResourceDefaults(&pod.Spec.InitContainers[i], &limit, "init container ")...)
		}
	}
	if len(changes) > 0 {
		if pod.Annotations == nil {
			pod.Annotations = map[string]string{}
		}
		pod.Annotations[limitRangerAnnotation] = "LimitRanger plugin set: " + strings.Join(changes, "; ")
	}
}

func applyResourceDefaults(c *corev1.Container, limit *corev1.LimitRangeItem, kind string) []string {
	var changes []string
	for _, half := range [...]struct {
		of   *corev1.ResourceList
		from corev1.ResourceList
		name string
	}{{&c.Resources.Requests, limit.DefaultRequest, " request for "},
		{&c.Resources.Limits, limit.Default, " limit for "}} {
		var set []string
		for _, name := range quota.SortedResourceNames(half.from) {
			if _, specified := (*half.of)[name]; specified {
				continue
			}
			if *half.of == nil {
				*half.of = corev1.ResourceList{}
			}
			(*half.of)[name] = half.from[name].DeepCopy()
			set = append(set, string(name))
		}
		if len(set) > 0 {
			changes = append(changes, strings.Join(set, ", ")+half.name+kind+c.Name)
		}
	}
	return changes
}

// enforceLimits rejects a pod or PVC that violates its namespace's LimitRanges.
func (q *request) enforceLimits(obj api.Object) error {
	var errs []error
	for _, limit := range q.limitRangeItems() {
		switch o := obj.(type) {
		case *corev1.Pod:
			switch limit.Type {
			case corev1.LimitTypeContainer:
				for _, c := range slices.Concat(o.Spec.Containers, o.Spec.InitContainers) {
					errs = append(errs, limitViolations(&limit, c.Resources.Requests, c.Resources.Limits)...)
				}
			case corev1.LimitTypePod:
				errs = append(errs, limitViolations(&limit, podresources.Total(&o.Spec, podresources.Requests),
					podresources.Total(&o.Spec, podresources.Limits))...)
			}
		case *corev1.PersistentVolumeClaim:
			if limit.Type == corev1.LimitTypePersistentVolumeClaim {
				errs = append(errs, limitViolations(&limit, o.Spec.Resources.Requests, nil)...)
			}
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return q.forbiddenError("%w", utilerrors.NewAggregate(errs))
}

// limitViolations returns an error for each way in which requests and limits violate a LimitRangeItem.
func limitViolations(limit *corev1.LimitRangeItem, requests, limits corev1.ResourceList) []error {
	var errs []error
	addError := func(words ...string) { errs = append(errs, errors.New(strings.Join(words, ""))) }
	per := " per " + string(limit.Type) + " is "
	for _, name := range quota.SortedResourceNames(limit.Min) {
		least := limit.Min[name]
		request := requests[name]
		requested := hasResource(requests, name)
		most := limits[name]
		limited := hasResource(limits, name)
		what := "minimum " + string(name) + " usage" + per + least.String()
		switch {
		case !requested:
			addError(what, ".  No request is specified")
		case request.Cmp(least) < 0:
			addError(what, ", but request is ", request.String())
		case limited && most.Cmp(least) < 0:
			addError(what, ", but limit is ", most.String())
		}
	}
	for _, name := range quota.SortedResourceNames(limit.Max) {
		top := limit.Max[name]
		request := requests[name]
		requested := hasResource(requests, name)
		most := limits[name]
		limited := hasResource(limits, name)
		what := "maximum " + string(name) + " usage" + per + top.String()
		ofClaim := limit.Type == corev1.LimitTypePersistentVolumeClaim
		switch {
		case ofClaim && !requested:
			addError(what, ".  No request is specified")
		case !ofClaim && !limited:
			addError(what, ".  No limit is specified")
		case !ofClaim && most.Cmp(top) > 0:
			addError(what, ", but limit is ", most.String())
		case requested && request.Cmp(top) > 0:
			addError(what, ", but request is ", request.String())
		}
	}
	for _, name := range quota.SortedResourceNames(limit.MaxLimitRequestRatio) {
		ratio := limit.MaxLimitRequestRatio[name]
		request := requests[name]
		most := limits[name]
		what := string(name) + " max limit to request ratio" + per + ratio.String()
		switch {
		case request.IsZero():
			addError(what, ", but no request is specified or request is 0")
		case most.IsZero():
			addError(what, ", but no limit is specified or limit is 0")
		default:
			if is := new(big.Rat).Quo(quantityToRat(most), quantityToRat(request)); is.Cmp(quantityToRat(ratio)) > 0 {
				addError(what, ", but provided ratio is ", is.FloatString(6))
			}
		}
	}
	return errs
}

func hasResource(list corev1.ResourceList, name corev1.ResourceName) bool {
	_, is := list[name]
	return is
}

// quantityToRat converts a quantity to an exact rational number.
func quantityToRat(q resource.Quantity) *big.Rat {
	number, _ := new(big.Rat).SetString(q.AsDec().String())
	return cmp.Or(number, new(big.Rat))
}
