package controllers

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the Secret that the tokens controller keeps for each ServiceAccount up to v1.23 (ensureReferencedToken in
// pkg/controller/serviceaccount/tokens_controller.go, v1.23). Its token is never signed again, so after a change of the key it
// is invalid until the Secret is deleted. Leaves out: the Secrets of accounts that are newer than the current key.

// legacyTokensController is the tokens controller of an old release after the signing key has changed.
type legacyTokensController struct {
	*singleWorkerController // its queue holds ServiceAccounts
	secretsController       controller
	history                 *controlplane.TokenHistory
}

func newLegacyTokensController(secrets *singleWorkerController, history *controlplane.TokenHistory) controller {
	c := &legacyTokensController{newSingleWorkerController(secrets.manager, secrets.name), secrets, history}
	c.watch(api.ServiceAccounts, func(account api.Object) { c.queue.Add(api.KeyOf(account)) })
	c.watch(api.Secrets, func(secret api.Object) {
		if name := secret.GetAnnotations()[corev1.ServiceAccountNameKey]; name != "" {
			c.queue.Add(api.Key{Namespace: secret.GetNamespace(), Name: name})
		}
	})
	c.sync = c.syncAccount
	return c
}

func (c *legacyTokensController) run() {
	c.secretsController.run()
	c.singleWorkerController.run()
}

// syncAccount creates the token Secret that a real cluster would have created for an account before the key changed, or replaces a
// deleted Secret with one signed by the current key. It reads from the API server, because a stale cache would lead to a second
// Secret.
func (c *legacyTokensController) syncAccount(p *sim.Proc, key api.Key) error {
	account, err := api.GetObject[*corev1.ServiceAccount](p, c.client, key.Namespace, key.Name)
	if api.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	firstKey := c.history.ObserveAccount(account, c.tokenKey, c.wallClockNow())
	i := slices.IndexFunc(account.Secrets, func(ref corev1.ObjectReference) bool {
		return strings.HasPrefix(ref.Name, tokenSecretPrefix(account))
	})
	if i < 0 {
		if firstKey == c.tokenKey {
			return nil
		}
		c.process.ReportUnmodeled("the token Secrets of ServiceAccounts appear only once the controller manager runs with a new key",
			"up to v1.23 a real cluster has them from the start, so they can be deleted earlier")
		return c.createSecret(p, account.DeepCopy(), firstKey)
	}
	secret, err := api.GetObject[*corev1.Secret](p, c.client, key.Namespace, account.Secrets[i].Name)
	if api.IsNotFound(err) {
		account = account.DeepCopy()
		account.Secrets = slices.Delete(account.Secrets, i, i+1)
		return c.createSecret(p, account, c.tokenKey)
	}
	if err == nil {
		c.history.SetToken(account, string(secret.Data[corev1.ServiceAccountTokenKey]), c.wallClockNow())
	}
	return err
}

// tokenSecretPrefix returns the name of an account's Secret without its random suffix.
func tokenSecretPrefix(account *corev1.ServiceAccount) string {
	const maxLength = 58 // MaxGeneratedNameLength (apiserver pkg/storage/names)
	prefix := account.Name + "-token-"
	return prefix[:min(len(prefix), maxLength)]
}

// createSecret creates a Secret with a token signed with key, and adds it to the account, which it modifies.
func (c *legacyTokensController) createSecret(p *sim.Proc, account *corev1.ServiceAccount, key hardware.KeyID) error {
	secret := &corev1.Secret{Type: corev1.SecretTypeServiceAccountToken, Namespace: account.Namespace,
		Name:        tokenSecretPrefix(account) + api.RandomString(5, c.scope.Rand("token secrets")),
		Annotations: map[string]string{corev1.ServiceAccountNameKey: account.Name}}
	c.addToken(secret, account, key)
	if _, err := api.CreateObject(p, c.client, secret); err != nil {
		return err
	}
	account.Secrets = append(account.Secrets, corev1.ObjectReference{Name: secret.Name})
	if _, err := api.UpdateObject(p, c.client, account); err != nil {
		_ = api.DeleteObject[*corev1.Secret](p, c.client, api.KeyOf(secret), api.DeleteOptions{}) // best effort, as upstream
		return err
	}
	c.history.SetToken(account, string(secret.Data[corev1.ServiceAccountTokenKey]), c.wallClockNow())
	return nil
}
