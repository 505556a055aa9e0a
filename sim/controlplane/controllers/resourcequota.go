package controllers

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/quota"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's resource quota controller (pkg/controller/resourcequota, v1.36): it recomputes a
// namespace's usage when a quota is created or changed, when a counted object is deleted, and every five minutes. The
// API server adds the usage of new objects. Upstream watches all kinds; ksim watches only those that some quota counts.
// Leaves out: custom resources.

// resourceQuotaController keeps the usage in each ResourceQuota's status up to date.
type resourceQuotaController struct {
	*manager
	quotas            *controlplane.Informer[*corev1.ResourceQuota]
	quotasByNamespace *controlplane.Index[*corev1.ResourceQuota]
	informers         map[*api.Resource]readableInformer // informers of the resources that some quota counts
	queue             *controlplane.WorkQueue[api.Key]
	startedAt         sim.Time
	resync            sim.Timer
}

// readableInformer is an informer of any object type whose cache can be read.
type readableInformer interface {
	untypedInformer
	startableInformer
	EachAny(fn func(api.Object))
	GetAny(key api.Key) (api.Object, bool)
}

func newResourceQuotaController(m *manager) *resourceQuotaController {
	rq := &resourceQuotaController{manager: m, informers: map[*api.Resource]readableInformer{}, startedAt: m.kernel.Now(),
		quotas: informerFor[*corev1.ResourceQuota](m, api.ResourceQuotas),
		queue:  controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	rq.quotasByNamespace = rq.quotas.AddIndex(func(q *corev1.ResourceQuota) string { return q.Namespace })
	rq.quotas.AddHandler(controlplane.InformerHandler[*corev1.ResourceQuota]{
		OnAdd: func(q *corev1.ResourceQuota) {
			rq.queue.Add(api.KeyOf(q))
			rq.scheduleResync()
		},
		OnUpdate: func(old, q *corev1.ResourceQuota) {
			if !equality.Semantic.DeepEqual(old.Spec.Hard, q.Spec.Hard) {
				rq.queue.Add(api.KeyOf(q))
			}
		}})
	return rq
}

func (rq *resourceQuotaController) run() {
	rq.whenSynced("resource quota", func(*sim.Proc) {
		rq.queue.RunRetrying("resource quota", int(rq.options.ConcurrentResourceQuotaSyncs), 0, rq.sync)
	}, rq.quotas)
}

// scheduleResync queues all quotas at the next resync period, and repeats as long as any quota exists (enqueueAll).
func (rq *resourceQuotaController) scheduleResync() {
	period := rq.options.ResourceQuotaSyncPeriod
	if period <= 0 || rq.resync.Pending() || rq.quotas.Len() == 0 {
		return
	}
	periods := rq.kernel.Now().Sub(rq.startedAt)/period + 1
	rq.resync = rq.scope.At(rq.startedAt.Add(periods*period), "resource quota resync", func() {
		for _, q := range rq.quotas.List() {
			rq.queue.Add(api.KeyOf(q))
		}
		rq.scheduleResync()
	})
}

// informerOf returns the informer for a counted resource. On first use, it registers handlers that replenish quotas
// when usage drops.
func (rq *resourceQuotaController) informerOf(r *api.Resource) readableInformer {
	if inf, known := rq.informers[r]; known {
		return inf
	}
	inf, shared := rq.sharedInformers.byResource[r].(readableInformer)
	if !shared {
		inf = informerFor[api.Object](rq.manager, r)
		inf.Start()
	}
	rq.informers[r] = inf
	inf.HandleAny(controlplane.InformerHandler[api.Object]{
		OnAdd: func(api.Object) {},
		OnUpdate: func(old, obj api.Object) {
			if mayReduceQuotaUsage(old, obj, rq.now().Time) {
				rq.replenish(r, obj.GetNamespace())
			}
		},
		OnDelete: func(last api.Object, _ bool) { rq.replenish(r, last.GetNamespace()) },
	})
	return inf
}

// mayReduceQuotaUsage reports whether an update may reduce an object's quota usage (resource_quota_monitor.go,
// DefaultUpdateFilter).
func mayReduceQuotaUsage(old, obj api.Object, now time.Time) bool {
	switch o := obj.(type) {
	case *corev1.Pod:
		was := old.(*corev1.Pod)
		return quota.InTerminatingScope(was) != quota.InTerminatingScope(o) || quota.CountsTowardQuota(was, now) && !quota.CountsTowardQuota(o, now)
	case *corev1.Service:
		return old.(*corev1.Service).Spec.Type != o.Spec.Type
	case *corev1.PersistentVolumeClaim:
		was := old.(*corev1.PersistentVolumeClaim).Spec.Resources.Requests[corev1.ResourceStorage]
		return was.Cmp(o.Spec.Resources.Requests[corev1.ResourceStorage]) != 0
	}
	return false
}

// replenish queues the quotas in namespace that count resource r.
func (rq *resourceQuotaController) replenish(r *api.Resource, namespace string) {
	if rq.quotasByNamespace.Len(namespace) == 0 {
		return
	}
	for _, q := range rq.quotasByNamespace.Get(namespace) {
		for _, name := range quota.SortedResourceNames(q.Status.Hard) {
			if quota.TracksResource(r, name) {
				rq.queue.Add(api.KeyOf(q))
				break
			}
		}
	}
}

func (rq *resourceQuotaController) sync(p *sim.Proc, key api.Key) error {
	q, exists := rq.quotas.Get(key)
	if !exists {
		return nil
	}
	cause := rq.kernel.Cause()
	used := corev1.ResourceList{}
	for _, r := range rq.release.Resources() {
		var names []corev1.ResourceName
		for _, name := range quota.SortedResourceNames(q.Spec.Hard) {
			if r.Namespaced && quota.TracksResource(r, name) {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			inf := rq.informerOf(r)
			controlplane.WaitForSync(p, inf)
			rq.sumUsage(q, r, inf, names, used)
		}
	}
	p.SetCause(cause)
	if equality.Semantic.DeepEqual(q.Spec.Hard, q.Status.Hard) && equality.Semantic.DeepEqual(used, q.Status.Used) {
		return nil
	}
	copied := q.DeepCopy()
	copied.Status = corev1.ResourceQuotaStatus{Hard: q.Spec.Hard, Used: used}
	_, err := api.UpdateStatus(p, rq.client, copied)
	if api.IsNotFound(err) {
		return nil
	}
	return err
}

// sumUsage stores in used how much of quota q the objects of resource r consume.
func (rq *resourceQuotaController) sumUsage(q *corev1.ResourceQuota, r *api.Resource, inf readableInformer,
	names []corev1.ResourceName, used corev1.ResourceList) {
	for _, name := range names {
		used[name] = resource.Quantity{Format: resource.DecimalSI}
	}
	now := rq.now().Time
	inf.EachAny(func(obj api.Object) {
		if obj.GetNamespace() != q.Namespace || !quota.MatchesScopes(q, obj) {
			return
		}
		usage := quota.Usage(r, obj, now)
		for _, name := range names {
			sum := used[name]
			sum.Add(usage[name])
			used[name] = sum
		}
	})
}
