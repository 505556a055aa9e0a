package controllers

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's namespace controller (pkg/controller/namespace, v1.36): namespace deletion, the
// conditions that list the remaining objects, and each namespace's default ServiceAccount
// (pkg/controller/serviceaccount). Leaves out: tokens.

const (
	// namespaceDeletionGracePeriod is the delay before a terminating namespace is processed (pkg/controller/namespace
	// namespaceDeletionGracePeriod).
	namespaceDeletionGracePeriod = 5 * time.Second
	// estimatedFinalizerDuration is the assumed time until an object's finalizers are removed (pkg/controller/namespace/deletion
	// finalizerEstimateSeconds).
	estimatedFinalizerDuration = 15 * time.Second
)

// namespaceController deletes the contents of terminating namespaces.
type namespaceController struct {
	*manager
	namespaces     *controlplane.Informer[*corev1.Namespace]
	queue          *controlplane.WorkQueue[string]
	builtinCatalog *discovery.Catalog // created on first use
}

func newNamespaceController(m *manager) *namespaceController {
	nm := &namespaceController{manager: m, namespaces: informerFor[*corev1.Namespace](m, api.Namespaces),
		queue: controlplane.NewWorkQueue[string](m.scope, controlplane.RetryRateLimits{BaseDelay: 5 * time.Millisecond,
			MaxDelay: 60 * time.Second})}
	nm.namespaces.AddHandler(controlplane.InformerHandler[*corev1.Namespace]{
		OnAdd:    nm.enqueue,
		OnUpdate: func(_, ns *corev1.Namespace) { nm.enqueue(ns) },
	})
	return nm
}

// enqueue queues a terminating namespace after a delay, so that all API servers see it as terminating before its
// contents are deleted.
func (nm *namespaceController) enqueue(ns *corev1.Namespace) {
	if ns.DeletionTimestamp != nil {
		nm.queue.AddAfter(ns.Name, namespaceDeletionGracePeriod)
	}
}

func (nm *namespaceController) run() {
	nm.whenSynced("namespace", func(*sim.Proc) {
		nm.queue.Run("namespace", int(nm.options.ConcurrentNamespaceSyncs), nm.sync)
	}, nm.namespaces)
}

// newServiceAccountController returns the controller that creates the "default" ServiceAccount in each namespace.
func newServiceAccountController(m *manager) controller {
	c := newSingleWorkerController(m, "serviceaccount")
	namespaces := informerFor[*corev1.Namespace](m, api.Namespaces)
	accounts := informerFor[*corev1.ServiceAccount](m, api.ServiceAccounts)
	c.watch(api.Namespaces, func(ns api.Object) { c.queue.Add(api.KeyOf(ns)) })
	c.watch(api.ServiceAccounts, func(account api.Object) {
		if _, exists := accounts.Get(api.KeyOf(account)); !exists {
			c.queue.Add(api.Key{Name: account.GetNamespace()})
		}
	})
	c.sync = func(p *sim.Proc, key api.Key) error {
		ns, ok := namespaces.Get(key)
		if _, has := accounts.GetByName(key.Name, "default"); !ok || has || ns.DeletionTimestamp != nil {
			return nil
		}
		account := &corev1.ServiceAccount{}
		account.Namespace, account.Name = key.Name, "default"
		if _, err := api.CreateObject(p, c.client, account); !api.IsAlreadyExists(err) {
			return err
		}
		return nil
	}
	return c
}

// contentRemainingError reports that a namespace still contains objects, with an estimate of how long their deletion
// will take.
type contentRemainingError struct{ estimatedDeletionTime time.Duration }

func (e *contentRemainingError) Error() string {
	return fmt.Sprintf("some content remains, estimate %s", e.estimatedDeletionTime)
}

func (nm *namespaceController) sync(p *sim.Proc, name string) {
	err := nm.deleteNamespace(p, name)
	var left *contentRemainingError
	switch {
	case err == nil:
		nm.queue.Forget(name)
	case errors.As(err, &left):
		nm.queue.AddAfter(name, left.estimatedDeletionTime/2+time.Second)
	default:
		nm.queue.AddRateLimited(name)
	}
}
