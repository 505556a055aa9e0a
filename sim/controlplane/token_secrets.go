package controlplane

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models which token a pod mounts in releases that keep each ServiceAccount's token in a Secret
// (plugin/pkg/admission/serviceaccount, v1.20): the one that the account had when the pod was created. To save requests, the
// Secrets are created only once the signing key has changed; until then, only the key that would have signed them is kept.

// TokenHistory records the tokens that the ServiceAccounts of a simulation have had.
type TokenHistory struct {
	firstKey          hardware.KeyID
	keyChanged        bool
	firstKeyByAccount map[types.UID]hardware.KeyID // by ServiceAccount, the signing key of the tokens controller that first saw it
	tokens            map[api.Key][]accountToken   // each ServiceAccount's tokens, oldest first
}

type accountToken struct {
	since   time.Time
	account types.UID
	token   string // for an account without a Secret, "" until the token is first needed
}

type tokenHistoryKey struct{}

// TokenHistoryOf returns the history of a simulation.
func TokenHistoryOf(k *sim.Kernel) *TokenHistory {
	return k.Singleton(tokenHistoryKey{}, func() any {
		return &TokenHistory{firstKeyByAccount: map[types.UID]hardware.KeyID{}, tokens: map[api.Key][]accountToken{}}
	}).(*TokenHistory)
}

// RecordSigningKey records the key with which a tokens controller starts.
func (h *TokenHistory) RecordSigningKey(key hardware.KeyID) {
	if h.firstKey == "" {
		h.firstKey = key
	}
	h.keyChanged = h.keyChanged || key != h.firstKey
}

// KeyChanged reports whether tokens controllers have used more than one key.
func (h *TokenHistory) KeyChanged() bool { return h.keyChanged }

// ObserveAccount records that a controller with the given key sees an account, and returns the key of the account's first token.
func (h *TokenHistory) ObserveAccount(account *corev1.ServiceAccount, key hardware.KeyID, now time.Time) hardware.KeyID {
	since := now // an account that was seen before can reappear when etcd is restored from a snapshot
	if h.firstKeyByAccount[account.UID] == "" {
		h.firstKeyByAccount[account.UID] = key
		since = account.CreationTimestamp.Time
	}
	name := api.KeyOf(account)
	if list := h.tokens[name]; len(list) == 0 || list[len(list)-1].account != account.UID {
		h.tokens[name] = append(list, accountToken{since: since.Truncate(time.Second), account: account.UID})
	}
	return h.firstKeyByAccount[account.UID]
}

// SetToken records the token that an account's Secret holds now.
func (h *TokenHistory) SetToken(account *corev1.ServiceAccount, token string, now time.Time) {
	name := api.KeyOf(account)
	if list := h.tokens[name]; len(list) == 0 || list[len(list)-1].token != token {
		h.tokens[name] = append(list, accountToken{now.Truncate(time.Second), account.UID, token})
	}
}

// PodToken returns the token that a pod mounts, or "" if its account is unknown.
func (h *TokenHistory) PodToken(pod *corev1.Pod) string {
	list := h.tokens[api.Key{Namespace: pod.Namespace, Name: pod.Spec.ServiceAccountName}]
	for i, t := range slices.Backward(list) {
		if i > 0 && t.since.After(pod.CreationTimestamp.Time) {
			continue
		}
		if t.token == "" {
			list[i].token = SignLegacyToken(h.firstKeyByAccount[t.account],
				LegacyTokenClaims{Namespace: pod.Namespace, AccountName: pod.Spec.ServiceAccountName})
		}
		return list[i].token
	}
	return ""
}
