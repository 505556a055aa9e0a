package controllers

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's token cleaner (pkg/controller/bootstrap/tokencleaner.go, v1.36): bootstrap tokens
// are deleted when they expire, along with the objects that they own, such as the certificates uploaded by kubeadm.

// tokenCleaner is the controller that deletes expired bootstrap tokens.
type tokenCleaner struct {
	*manager
	secrets *controlplane.Informer[*corev1.Secret]
	queue   *controlplane.WorkQueue[api.Key]
}

func newTokenCleaner(m *manager) *tokenCleaner {
	c := &tokenCleaner{manager: m, secrets: informerFor[*corev1.Secret](m, api.Secrets),
		queue: controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	enqueue := func(s *corev1.Secret) {
		if s.Type == corev1.SecretTypeBootstrapToken && s.Namespace == metav1.NamespaceSystem {
			c.queue.Add(api.KeyOf(s))
		}
	}
	c.secrets.AddHandler(controlplane.InformerHandler[*corev1.Secret]{OnAdd: enqueue,
		OnUpdate: func(_, s *corev1.Secret) { enqueue(s) }})
	return c
}

func (c *tokenCleaner) run() {
	c.whenSynced("token-cleaner", func(*sim.Proc) { c.queue.RunRetrying("token-cleaner", 1, 0, c.sync) }, c.secrets)
}

func (c *tokenCleaner) sync(p *sim.Proc, key api.Key) error {
	s, exists := c.secrets.Get(key)
	if !exists {
		return nil
	}
	text := s.Data["expiration"]
	if len(text) == 0 {
		return nil // the token never expires
	}
	// A token with an unparsable expiration counts as expired (cluster-bootstrap util/secrets GetExpiration).
	if at, err := time.Parse(time.RFC3339, string(text)); err == nil {
		if left := at.Sub(c.process.Machine().Clock().Now()); left > 0 {
			c.queue.AddAfter(key, left)
			return nil
		}
	}
	err := api.DeleteObject[*corev1.Secret](p, c.client, key, api.DeleteOptions{
		Preconditions: &metav1.Preconditions{UID: &s.UID}})
	if api.IsNotFound(err) || api.IsConflict(err) {
		return nil
	}
	return err
}
