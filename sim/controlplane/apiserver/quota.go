package apiserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/quota"
)

// Models the ResourceQuota admission plugin (apiserver pkg/admission/plugin/resourcequota, v1.36): a new object, or the
// additional usage of an updated one, is charged to its namespace's quotas or rejected. Upstream batches
// charges and caches its own writes; ksim uses a guaranteed update instead of both. Leaves out: batching, so that a burst of
// creations takes longer on a slow etcd; pod resizing, resources that are limited by default, and quotas that are not yet in the
// watch cache.

// The timeout and the maximum number of attempts for charging a request to its quotas (resourcequota/controller.go Evaluate,
// checkAttributes).
const (
	quotaEvaluationTimeout = 10 * time.Second
	maxQuotaUpdateAttempts = 4
)

var errQuotaTimeout = errors.New("resource quota evaluation timed out")

// quotaCharge is the usage that a request adds to one quota.
type quotaCharge struct {
	quota *corev1.ResourceQuota
	usage corev1.ResourceList
}

// admitQuota charges an object's usage, minus that of old, to all matching quotas, or to none if one of them rejects it. If the object is
// not stored in the end, the charges remain until the quota controller recalculates.
func (q *request) admitQuota(p *sim.Proc, obj, old api.Object) error {
	if q.Resource == api.Events || old != nil && !q.mayIncreaseUsage(obj, old) || !q.pluginEnabled("ResourceQuota") {
		return nil
	}
	var matching []*corev1.ResourceQuota
	for _, item := range q.server.cachedInNamespace(api.ResourceQuotas, q.Namespace) {
		if one := item.(*corev1.ResourceQuota); len(q.applicableQuotaResources(one)) > 0 && quota.MatchesScopes(one, obj) {
			matching = append(matching, one)
		}
	}
	if len(matching) > 0 && q.Resource.Definition != nil {
		q.reportUnmodeled("ResourceQuotas do not count custom resources such as "+q.Resource.GroupResource().String(),
			"a real API server refuses an object that exceeds the quota")
		return nil
	}
	// As upstream, check the cached quotas first, so that a request that is rejected or adds no usage does not need etcd.
	var charges []quotaCharge
	for _, one := range matching {
		usage, names := q.addedUsage(one, obj, old), q.applicableQuotaResources(one)
		if old != nil && len(usage) == 0 {
			continue
		}
		if err := q.checkQuota(q.withoutReplacedUsage(one), obj, names, usage); err != nil {
			return err
		}
		if !q.DryRun && slices.ContainsFunc(names, func(name corev1.ResourceName) bool { return !usage.Name(name, "").IsZero() }) {
			charges = append(charges, quotaCharge{one, usage})
		}
	}
	return q.chargeQuotas(p, charges, obj)
}

// withoutReplacedUsage returns the quota minus the usage of Request.Replaces, the existing object that a dry-run create would replace.
func (q *request) withoutReplacedUsage(resourceQuota *corev1.ResourceQuota) *corev1.ResourceQuota {
	if q.QuotaExcludedObject == nil || !quota.MatchesScopes(resourceQuota, q.QuotaExcludedObject) {
		return resourceQuota
	}
	freed := quota.Usage(q.Resource, q.QuotaExcludedObject, q.server.now().Time)
	reduced := resourceQuota.DeepCopy()
	for name, used := range reduced.Status.Used { // any order: each resource is updated independently
		used.Sub(freed[name])
		reduced.Status.Used[name] = used
	}
	return reduced
}

// chargeQuotas writes all charges, or none if one of them exceeds its quota.
func (q *request) chargeQuotas(p *sim.Proc, charges []quotaCharge, obj api.Object) error {
	if len(charges) > 1 {
		unlock := q.server.quotaLocks.lock(p, q.Namespace)
		defer unlock()
		for _, charge := range charges {
			if err := q.chargeQuota(p, charge, obj, true); err != nil {
				return err
			}
		}
	}
	for _, charge := range charges {
		if err := q.chargeQuota(p, charge, obj, false); err != nil {
			return err
		}
	}
	return nil
}

// mayIncreaseUsage reports whether an update may need more of a quota, or move an object into the scope of another quota.
func (q *request) mayIncreaseUsage(obj, old api.Object) bool {
	if pod, isPod := obj.(*corev1.Pod); isPod {
		return q.Subresource == "" && quota.InTerminatingScope(pod) != quota.InTerminatingScope(old.(*corev1.Pod))
	}
	return q.Subresource == "" && (q.Resource == api.Services || q.Resource == api.PersistentVolumeClaims)
}

// namespaceLocks lets one request at a time work on the quotas of a namespace. The zero value is ready to use.
type namespaceLocks struct {
	held     map[string]bool
	released sim.Signal
}

// lock waits until no other request holds the lock of the namespace, takes it, and returns the function that releases it.
func (l *namespaceLocks) lock(p *sim.Proc, namespace string) (unlock func()) {
	for l.held[namespace] {
		l.released.Wait(p, sim.NoTimeout) // no timeout is needed, since the holder's request has one
	}
	if l.held == nil {
		l.held = map[string]bool{}
	}
	l.held[namespace] = true
	return func() {
		delete(l.held, namespace)
		l.released.Broadcast()
	}
}

// addedUsage returns an object's usage, minus what old already uses of the quota.
func (q *request) addedUsage(resourceQuota *corev1.ResourceQuota, obj, old api.Object) corev1.ResourceList {
	usage := quota.Usage(q.Resource, obj, q.server.now().Time)
	if old != nil && quota.MatchesScopes(resourceQuota, old) {
		before := quota.Usage(q.Resource, old, q.server.now().Time)
		for _, name := range quota.SortedResourceNames(usage) {
			more := usage[name].DeepCopy()
			more.Sub(before[name])
			usage[name] = more
			if more.Sign() <= 0 {
				delete(usage, name)
			}
		}
	}
	return usage
}

// chargeQuota adds a charge to its quota, or returns an error if that would exceed it. With checkOnly, it writes nothing.
func (q *request) chargeQuota(p *sim.Proc, charge quotaCharge, obj api.Object, checkOnly bool) error {
	statusUpdate := q.server.newRequest(&api.Request{Verb: api.Update, Resource: api.ResourceQuotas, Subresource: "status",
		Namespace: charge.quota.Namespace, Name: charge.quota.Name, User: loopbackUser})
	statusUpdate.traceCause = q.traceCause
	// Upstream batches concurrent charges, so they do not conflict. In ksim they can, so each conflict restarts the timeout.
	restartTimeout := func() { statusUpdate.deadline = min(q.deadline, p.Now().Add(quotaEvaluationTimeout)) }
	restartTimeout()
	var lastVersion string
	addUsage := func(existing api.Object) (updateAction, error) {
		if version := existing.GetResourceVersion(); version != lastVersion {
			lastVersion = version
			restartTimeout()
		}
		next := existing.(*corev1.ResourceQuota).DeepCopy()
		names := q.applicableQuotaResources(next)
		if err := q.checkQuota(next, obj, names, charge.usage); err != nil {
			return updateAction{}, err
		}
		for _, name := range names {
			if more := charge.usage[name]; !more.IsZero() {
				used := next.Status.Used[name]
				used.Add(more)
				next.Status.Used[name] = used
			}
		}
		return updateAction{object: next, keepExisting: checkOnly}, nil
	}
	for attempt := 1; ; attempt++ {
		_, err := statusUpdate.guaranteedUpdate(p, "Updated", addUsage)
		switch {
		case err == nil, api.IsNotFound(err): // a quota that was just deleted does not count
			return nil
		case apierrors.IsForbidden(err):
			return err
		case p.Now() < statusUpdate.deadline && attempt < maxQuotaUpdateAttempts:
			continue
		}
		q.failureCause = statusUpdate.failureCause
		if p.Now() >= statusUpdate.deadline && statusUpdate.deadline < q.deadline {
			return apierrors.NewInternalError(errQuotaTimeout)
		}
		return err
	}
}

// applicableQuotaResources returns the sorted names of the quota's hard limits that apply to the request's resource.
func (q *request) applicableQuotaResources(resourceQuota *corev1.ResourceQuota) []corev1.ResourceName {
	var names []corev1.ResourceName
	for _, name := range quota.SortedResourceNames(resourceQuota.Status.Hard) {
		if quota.TracksResource(q.Resource, name) {
			names = append(names, name)
		}
	}
	return names
}

// checkQuota returns an error if a quota does not allow an object.
func (q *request) checkQuota(r *corev1.ResourceQuota, obj api.Object, names []corev1.ResourceName,
	usage corev1.ResourceList) error {
	if pod, ok := obj.(*corev1.Pod); ok {
		if missing := quota.UnspecifiedRequiredResources(pod, names); len(missing) > 0 {
			return q.forbiddenError("failed quota: %s: must specify %s", r.Name, strings.Join(missing, "; "))
		}
	}
	var over []corev1.ResourceName
	for _, name := range names {
		used, counted := r.Status.Used[name]
		if !counted {
			return q.forbiddenError("status unknown for quota: %s, resources: %s", r.Name, strings.Trim(fmt.Sprint(names), "[]"))
		}
		more := usage[name]
		used.Add(more)
		if !more.IsZero() && used.Cmp(r.Status.Hard[name]) > 0 {
			over = append(over, name)
		}
	}
	if len(over) == 0 {
		return nil
	}
	return q.forbiddenError("exceeded quota: %s, requested: %s, used: %s, limited: %s", r.Name, quota.FormatResources(usage, over),
		quota.FormatResources(r.Status.Used, over), quota.FormatResources(r.Status.Hard, over))
}
