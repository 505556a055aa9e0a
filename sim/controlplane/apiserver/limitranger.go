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
	"ksim/sim/api/quota"
)

// Models the LimitRanger admission plugin (plugin/pkg/admission/limitranger/admission.go, v1.36): new pods get their
// namespace's default requests and limits, and pods and PVCs that violate its limits are rejected. Leaves out:
// resizing, and LimitRanges that are not yet in the watch cache.

const limitRangerAnnotation = "kubernetes.io/limit-ranger"

// limitRangeItems returns the limits of all LimitRanges in the request's namespace.
func (q *request) limits() []corev1.LimitRangeItem {
	if !q.plugin("LimitRanger") {
		return nil
	}
	var all []corev1.LimitRangeItem
	for _, item := range q.inNamespace(api.LimitRanges) {
		all = append(all, item.(*corev1.LimitRange).Spec.Limits...)
	}
	return all
}

// defaultResources applies the namespace's default requests and limits to containers that do not set them.
func (q *request) defaultResources(pod *corev1.Pod) {
	var told []string
	for _, limit := range q.limits() {
		if limit.Type != corev1.LimitTypeContainer {
			continue
		}
		for i := range pod.Spec.Containers {
			told = append(told, completeResources(&pod.Spec.Containers[i], &limit, "container ")...)
		}
		for i := range pod.Spec.InitContainers {
			told = append(told, completeResources(&pod.Spec.InitContainers[i], &limit, "init container ")...)
		}
	}
	if len(told) > 0 {
		if pod.Annotations == nil {
			pod.Annotations = map[string]string{}
		}
		pod.Annotations[limitRangerAnnotation] = "LimitRanger plugin set: " + strings.Join(told, "; ")
	}
}

func completeResources(c *corev1.Container, limit *corev1.LimitRangeItem, kind string) []string {
	var told []string
	for _, half := range [...]struct {
		of   *corev1.ResourceList
		from corev1.ResourceList
		name string
	}{{&c.Resources.Requests, limit.DefaultRequest, " request for "},
		{&c.Resources.Limits, limit.Default, " limit for "}} {
		var set []string
		for _, name := range quota.Names(half.from) {
			if _, said := (*half.of)[name]; said {
				continue
			}
			if *half.of == nil {
				*half.of = corev1.ResourceList{}
			}
			(*half.of)[name] = half.from[name].DeepCopy()
			set = append(set, string(name))
		}
		if len(set) > 0 {
			told = append(told, strings.Join(set, ", ")+half.name+kind+c.Name)
		}
	}
	return told
}

// enforceLimits rejects a pod or PVC that violates its namespace's LimitRanges.
func (q *request) enforceLimits(obj api.Object) error {
	var wrong []error
	for _, limit := range q.limits() {
		switch o := obj.(type) {
		case *corev1.Pod:
			switch limit.Type {
			case corev1.LimitTypeContainer:
				for _, c := range slices.Concat(o.Spec.Containers, o.Spec.InitContainers) {
					wrong = append(wrong, outside(&limit, c.Resources.Requests, c.Resources.Limits)...)
				}
			case corev1.LimitTypePod:
				wrong = append(wrong, outside(&limit, quota.Total(&o.Spec, quota.Requests),
					quota.Total(&o.Spec, quota.Limits))...)
			}
		case *corev1.PersistentVolumeClaim:
			if limit.Type == corev1.LimitTypePersistentVolumeClaim {
				wrong = append(wrong, outside(&limit, o.Spec.Resources.Requests, nil)...)
			}
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return q.forbidden("%w", utilerrors.NewAggregate(wrong))
}

// limitViolations returns an error for each way in which requests and limits violate a LimitRangeItem.
func outside(limit *corev1.LimitRangeItem, requests, limits corev1.ResourceList) []error {
	var wrong []error
	say := func(words ...string) { wrong = append(wrong, errors.New(strings.Join(words, ""))) }
	per := " per " + string(limit.Type) + " is "
	for _, name := range quota.Names(limit.Min) {
		least := limit.Min[name]
		request := requests[name]
		requested := has(requests, name)
		most := limits[name]
		limited := has(limits, name)
		what := "minimum " + string(name) + " usage" + per + least.String()
		switch {
		case !requested:
			say(what, ".  No request is specified")
		case request.Cmp(least) < 0:
			say(what, ", but request is ", request.String())
		case limited && most.Cmp(least) < 0:
			say(what, ", but limit is ", most.String())
		}
	}
	for _, name := range quota.Names(limit.Max) {
		top := limit.Max[name]
		request := requests[name]
		requested := has(requests, name)
		most := limits[name]
		limited := has(limits, name)
		what := "maximum " + string(name) + " usage" + per + top.String()
		ofClaim := limit.Type == corev1.LimitTypePersistentVolumeClaim
		switch {
		case ofClaim && !requested:
			say(what, ".  No request is specified")
		case !ofClaim && !limited:
			say(what, ".  No limit is specified")
		case !ofClaim && most.Cmp(top) > 0:
			say(what, ", but limit is ", most.String())
		case requested && request.Cmp(top) > 0:
			say(what, ", but request is ", request.String())
		}
	}
	for _, name := range quota.Names(limit.MaxLimitRequestRatio) {
		ratio := limit.MaxLimitRequestRatio[name]
		request := requests[name]
		most := limits[name]
		what := string(name) + " max limit to request ratio" + per + ratio.String()
		switch {
		case request.IsZero():
			say(what, ", but no request is specified or request is 0")
		case most.IsZero():
			say(what, ", but no limit is specified or limit is 0")
		default:
			if is := new(big.Rat).Quo(exactly(most), exactly(request)); is.Cmp(exactly(ratio)) > 0 {
				say(what, ", but provided ratio is ", is.FloatString(6))
			}
		}
	}
	return wrong
}

func has(list corev1.ResourceList, name corev1.ResourceName) bool {
	_, is := list[name]
	return is
}

// quantityToRat converts a quantity to an exact rational number.
func exactly(q resource.Quantity) *big.Rat {
	number, _ := new(big.Rat).SetString(q.AsDec().String())
	return cmp.Or(number, new(big.Rat))
}
