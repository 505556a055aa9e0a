package apiserver

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/quota"
)

// Models the ResourceQuota admission plugin (apiserver pkg/admission/plugin/resourcequota, v1.36): a new object, or the
// additional usage of an updated Service or PVC, is charged to its namespace's quotas or rejected. Upstream batches
// charges and caches its own writes; ksim uses a guaranteed update instead of both. Leaves out: pod resizing, resources
// that are limited by default, and quotas that are not yet in the watch cache.

// cachedInNamespace returns the cached objects of a resource in the request's namespace, sorted by name.
func (q *request) cachedInNamespace(r *api.Resource) []api.Object {
	c := q.server.registryOf(r).cache
	if c == nil || q.Namespace == "" {
		return nil
	}
	var found []api.Object
	prefix := r.Key(q.Namespace, "")
	c.orderedKeys().Ascend(prefix, func(key string) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		found = append(found, c.decodeObject(c.get(key)))
		return true
	})
	return found
}

// admitQuota charges an object's usage, minus that of old, to all matching quotas. If a later quota rejects it, or it
// is not stored in the end, the earlier charges remain until the quota controller recalculates.
func (q *request) admitQuota(p *sim.Proc, obj, old api.Object) error {
	grows := q.Subresource == "" && (q.Resource == api.Services || q.Resource == api.PersistentVolumeClaims)
	if q.Resource == api.Events || old != nil && !grows || !q.pluginEnabled("ResourceQuota") {
		return nil
	}
	for _, item := range q.cachedInNamespace(api.ResourceQuotas) {
		if err := q.chargeQuota(p, item.(*corev1.ResourceQuota), obj, old); err != nil {
			return err
		}
	}
	return nil
}

// chargeQuota adds an object's usage to one quota, or returns an error if that would exceed it.
func (q *request) chargeQuota(p *sim.Proc, resourceQuota *corev1.ResourceQuota, obj, old api.Object) error {
	if len(q.applicableQuotaResources(resourceQuota)) == 0 || !quota.MatchesScopes(resourceQuota, obj) {
		return nil
	}
	usage := quota.Usage(q.Resource, obj, q.server.now().Time)
	if old != nil {
		before := quota.Usage(q.Resource, old, q.server.now().Time)
		for _, name := range quota.SortedResourceNames(usage) {
			more := usage[name].DeepCopy()
			more.Sub(before[name])
			usage[name] = more
			if more.Sign() <= 0 {
				delete(usage, name)
			}
		}
		if len(usage) == 0 {
			return nil
		}
	}
	statusUpdate := q.server.newRequest(&api.Request{Verb: api.Update, Resource: api.ResourceQuotas, Subresource: "status",
		Namespace: resourceQuota.Namespace, Name: resourceQuota.Name, User: loopbackUser})
	statusUpdate.deadline, statusUpdate.traceCause = q.deadline, q.traceCause
	_, err := statusUpdate.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		next := existing.(*corev1.ResourceQuota).DeepCopy()
		names := q.applicableQuotaResources(next)
		if err := q.checkQuota(next, obj, names, usage); err != nil {
			return updateAction{}, err
		}
		for _, name := range names {
			if more := usage[name]; !more.IsZero() {
				used := next.Status.Used[name]
				used.Add(more)
				next.Status.Used[name] = used
			}
		}
		return updateAction{object: next, keepExisting: q.DryRun}, nil
	})
	if api.IsNotFound(err) { // the quota was just deleted
		return nil
	}
	return err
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
			return q.forbidden("failed quota: %s: must specify %s", r.Name, strings.Join(missing, "; "))
		}
	}
	var over []corev1.ResourceName
	for _, name := range names {
		used, counted := r.Status.Used[name]
		if !counted {
			return q.forbidden("status unknown for quota: %s, resources: %s", r.Name, strings.Trim(fmt.Sprint(names), "[]"))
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
	return q.forbidden("exceeded quota: %s, requested: %s, used: %s, limited: %s", r.Name, quota.FormatResources(usage, over),
		quota.FormatResources(r.Status.Used, over), quota.FormatResources(r.Status.Hard, over))
}
