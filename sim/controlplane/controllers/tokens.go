package controllers

import (
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kube-controller-manager's tokens controller (pkg/controller/serviceaccount/tokens_controller.go, v1.36): a
// Secret of type service-account-token gets a token, and is deleted if its ServiceAccount does not exist. The token
// is signed with --service-account-private-key-file and does not expire. Leaves out: the Secret that each
// ServiceAccount got automatically up to v1.23, until that key changes (tokens_legacy.go).

func newTokensController(m *manager) controller {
	c := newSingleWorkerController(m, "serviceaccount-token")
	secrets := c.watch(api.Secrets, func(obj api.Object) {
		if obj.(*corev1.Secret).Type == corev1.SecretTypeServiceAccountToken {
			c.queue.Add(api.KeyOf(obj))
		}
	})
	var history *controlplane.TokenHistory
	if m.release.TokenSecrets && m.tokenKey != "" {
		history = controlplane.TokenHistoryOf(m.kernel)
		history.RecordSigningKey(m.tokenKey)
	}
	var accounts readableInformer
	accounts = c.watch(api.ServiceAccounts, func(account api.Object) {
		if _, exists := accounts.GetAny(api.KeyOf(account)); exists && history != nil {
			history.ObserveAccount(account.(*corev1.ServiceAccount), m.tokenKey, m.wallClockNow())
		}
		if _, exists := accounts.GetAny(api.KeyOf(account)); !exists {
			secrets.EachAny(func(s api.Object) {
				if s.GetAnnotations()[corev1.ServiceAccountNameKey] == account.GetName() {
					c.queue.Add(api.KeyOf(s))
				}
			})
		}
	})
	c.sync = func(p *sim.Proc, key api.Key) error {
		s := getCached[*corev1.Secret](secrets, key.Namespace, key.Name)
		if s == nil || s.Type != corev1.SecretTypeServiceAccountToken || m.tokenKey == "" {
			return nil
		}
		name := s.Annotations[corev1.ServiceAccountNameKey]
		account := getCached[*corev1.ServiceAccount](accounts, key.Namespace, name)
		err := error(nil)
		if account == nil { // the cache may be stale
			account, err = api.GetObject[*corev1.ServiceAccount](p, c.client, key.Namespace, name)
		}
		switch {
		case api.IsNotFound(err):
			return api.DeleteObject[*corev1.Secret](p, c.client, key, api.DeleteOptions{
				Preconditions: &metav1.Preconditions{UID: &s.UID}})
		case err != nil || len(s.Data[corev1.ServiceAccountTokenKey]) > 0:
			return err
		}
		return c.populateTokenSecret(p, s.DeepCopy(), account)
	}
	if history != nil && history.KeyChanged() {
		return newLegacyTokensController(c, history)
	}
	return c
}

func (m *manager) populateTokenSecret(p *sim.Proc, s *corev1.Secret, account *corev1.ServiceAccount) error {
	m.addToken(s, account, m.tokenKey)
	_, err := api.UpdateObject(p, m.client, s)
	return err
}

// addToken fills a Secret with a token for the account, signed with key.
func (m *manager) addToken(s *corev1.Secret, account *corev1.ServiceAccount, key hardware.KeyID) {
	if s.Data == nil {
		s.Data = map[string][]byte{}
	}
	s.Data[corev1.ServiceAccountTokenKey] = []byte(controlplane.SignLegacyToken(key, controlplane.LegacyTokenClaims{
		Namespace: s.Namespace, SecretName: s.Name, AccountName: account.Name, AccountUID: account.UID}))
	s.Data[corev1.ServiceAccountNamespaceKey] = []byte(s.Namespace)
	s.Data[corev1.ServiceAccountRootCAKey] = m.rootCA
	s.Annotations[corev1.ServiceAccountUIDKey] = string(account.UID)
}

// Models kube-controller-manager's bootstrap signer (pkg/controller/bootstrap/bootstrapsigner.go, v1.36): the
// cluster-info ConfigMap gets a signature for each bootstrap token, which a joining node uses to verify the cluster.

func newBootstrapSigner(m *manager) controller {
	c := newSingleWorkerController(m, "bootstrap-signer")
	info := api.Key{Namespace: metav1.NamespacePublic, Name: "cluster-info"}
	configMaps := c.watch(api.ConfigMaps, func(obj api.Object) {
		if api.KeyOf(obj) == info {
			c.queue.Add(info)
		}
	})
	isToken := func(obj api.Object) bool {
		return obj.GetNamespace() == metav1.NamespaceSystem && obj.(*corev1.Secret).Type == corev1.SecretTypeBootstrapToken
	}
	secrets := c.watch(api.Secrets, func(obj api.Object) {
		if isToken(obj) {
			c.queue.Add(info)
		}
	})
	c.sync = func(p *sim.Proc, _ api.Key) error {
		old := getCached[*corev1.ConfigMap](configMaps, info.Namespace, info.Name)
		if old == nil || old.Data["kubeconfig"] == "" {
			return nil
		}
		const prefix = controlplane.ClusterInfoSignaturePrefix
		next := old.DeepCopy()
		maps.DeleteFunc(next.Data, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
		secrets.EachAny(func(obj api.Object) {
			if data := obj.(*corev1.Secret).Data; isToken(obj) && string(data["usage-bootstrap-signing"]) == "true" {
				id := string(data["token-id"])
				next.Data[prefix+id] = controlplane.SignClusterInfo(old.Data["kubeconfig"], id, string(data["token-secret"]))
			}
		})
		if maps.Equal(old.Data, next.Data) {
			return nil
		}
		_, err := api.UpdateObject(p, c.client, next)
		return err
	}
	return c
}
