package controllers

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's root CA publisher (pkg/controller/certificates/rootcacertpublisher, v1.36): every
// namespace gets a ConfigMap with the CA certificate that pods use to verify the API server. It is restored when
// somebody changes it, and updated when a controller manager starts with another CA. Leaves out: restoring its description.

const (
	rootCAName        = "kube-root-ca.crt"
	rootCADescription = "Contains a CA bundle that can be used to verify the kube-apiserver when using internal " +
		"endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across " +
		"distributions of Kubernetes clusters."
)

// rootCAPublisher creates the kube-root-ca.crt ConfigMap in every namespace.
type rootCAPublisher struct {
	*manager
	namespaces *controlplane.Informer[*corev1.Namespace]
	configMaps *controlplane.Informer[*corev1.ConfigMap]
	queue      *controlplane.WorkQueue[string]
}

func newRootCAPublisher(m *manager) *rootCAPublisher {
	c := &rootCAPublisher{manager: m, namespaces: informerFor[*corev1.Namespace](m, api.Namespaces),
		configMaps: informerFor[*corev1.ConfigMap](m, api.ConfigMaps),
		queue:      controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	c.namespaces.AddHandler(controlplane.InformerHandler[*corev1.Namespace]{
		OnAdd: func(ns *corev1.Namespace) { c.queue.Add(ns.Name) },
	})
	c.configMaps.AddHandler(controlplane.InformerHandler[*corev1.ConfigMap]{
		OnUpdate: func(_, cm *corev1.ConfigMap) {
			if cm.Name == rootCAName {
				c.queue.Add(cm.Namespace)
			}
		},
		OnDelete: func(cm *corev1.ConfigMap, _ bool) {
			if cm.Name == rootCAName {
				c.queue.Add(cm.Namespace)
			}
		},
	})
	return c
}

func (c *rootCAPublisher) run() {
	c.whenSynced("root-ca-certificate-publisher", func(*sim.Proc) {
		c.queue.RunRetrying("root-ca-certificate-publisher", 1, 0, c.sync)
	}, c.namespaces, c.configMaps)
}

func (c *rootCAPublisher) sync(p *sim.Proc, namespace string) error {
	ns, ok := c.namespaces.GetByName("", namespace)
	if !ok || ns.DeletionTimestamp != nil {
		return nil
	}
	data := map[string]string{"ca.crt": string(c.rootCA)}
	if old, has := c.configMaps.GetByName(namespace, rootCAName); has {
		if maps.Equal(old.Data, data) {
			return nil
		}
		next := old.DeepCopy()
		next.Data = data
		_, err := api.UpdateObject(p, c.client, next)
		return err
	}
	cm := &corev1.ConfigMap{Data: data}
	cm.Namespace, cm.Name = namespace, rootCAName
	cm.Annotations = map[string]string{"kubernetes.io/description": rootCADescription}
	if _, err := api.CreateObject(p, c.client, cm); !api.IsAlreadyExists(err) {
		return err
	}
	return nil
}
