package apiserver

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models what pods get from the API servers' keys and CAs: the tokens that kubelets request for them (pkg/kubelet/token,
// v1.36) and the front proxy's CA in the ConfigMap extension-apiserver-authentication. To save requests, a token is made when
// it is first used, with the key of the server that would have issued it. Leaves out: the audiences and lifetimes that a pod
// asks for, and the rejection of a pod's new token by an API server whose clock is more than a minute behind the issuer's.

// servingPeriod records the credentials of an API server and when it served requests.
type servingPeriod struct {
	from, until     sim.Time // until is 0 while the server runs
	release         *api.Release
	signingKey      hardware.KeyID
	tokenKeys       []hardware.KeyID
	issuer          string // "" if the server issues no tokens itself
	requestHeaderCA hardware.Certificates
	allowedProxies  []string
}

// publishCredentials records the credentials of a server that begins to serve.
func (s *Server) publishCredentials() {
	own := &servingPeriod{from: s.kernel.Now(), signingKey: s.signingKey, requestHeaderCA: s.options.serving.RequestHeaderCA.Loaded(),
		allowedProxies: s.options.allowedProxyNames, release: s.release, tokenKeys: s.tokenKeys}
	if len(s.options.serviceAccountIssuers) > 0 {
		own.issuer = s.options.serviceAccountIssuers[0]
	}
	// The controller manager signs the tokens. Assume that it uses the first key that this server accepts.
	if own.signingKey == "" && len(s.tokenKeys) > 0 {
		own.signingKey = s.tokenKeys[0]
	}
	periods := s.sharedState.servingPeriods
	s.sharedState.servingPeriods = append(periods, own)
	s.scope.OnKill(func() { own.until = s.kernel.Now() })
	if f := s.sharedState; f.tokenKeyChanged || len(periods) > 0 && !slices.Equal(periods[0].tokenKeys, own.tokenKeys) {
		f.tokenKeyChanged = true
		if f.OnTokenKeyChange != nil {
			f.OnTokenKeyChange()
		}
	}
}

// TokenKeyChanged reports whether the keys with which tokens are signed or verified have ever changed.
func (ss *SharedState) TokenKeyChanged() bool {
	return ss.tokenKeyChanged || controlplane.TokenHistoryOf(ss.kernel).KeyChanged()
}

// RejectsSignature reports whether the newest API server lacks the key that has signed a token.
func (ss *SharedState) RejectsSignature(token string) bool {
	server := ss.servingPeriodAt(ss.kernel.Now())
	return server != nil && controlplane.VerifyToken(server.tokenKeys, token, server.release) != nil
}

// servingPeriodAt returns the newest server that was serving at time t. If none was, it returns the first to start after t, or else the
// newest of all. It returns nil if none has served.
func (ss *SharedState) servingPeriodAt(t sim.Time) *servingPeriod {
	var found *servingPeriod
	for _, period := range slices.Backward(ss.servingPeriods) {
		switch {
		case period.from <= t && (period.until == 0 || period.until > t):
			return period
		case period.from > t || found == nil:
			found = period
		}
	}
	return found
}

// TokenSource returns a function that gives the current token of a pod whose kubelet has managed it since the given time. The
// token is bound to the pod if the pod has a UID.
func (ss *SharedState) TokenSource(pod *corev1.Pod, since sim.Time) func() string {
	var token string
	issued := sim.Time(-1)
	history := controlplane.TokenHistoryOf(ss.kernel)
	return func() string {
		if (ss.tokenKeyChanged || history.KeyChanged()) && ss.mountsTokenSecrets(since) {
			if mounted := history.PodToken(pod); mounted != "" {
				return mounted
			}
		}
		at := since.Add(ss.kernel.Now().Sub(since).Truncate(controlplane.TokenRefreshInterval))
		if token != "" && issued == at {
			return token
		}
		server := ss.servingPeriodAt(at)
		account := pod.Spec.ServiceAccountName
		if server == nil { // No API server has served yet. Return a placeholder token, because a client without one would be anonymous.
			server = &servingPeriod{}
		} else {
			issued = at
		}
		if server.issuer == "" {
			token = controlplane.SignLegacyToken(server.signingKey, controlplane.LegacyTokenClaims{Namespace: pod.Namespace, AccountName: account})
			return token
		}
		claims := tokenClaims{Audience: []string{server.issuer}, Issuer: server.issuer, IssuedAt: ss.kernel.WallClockTime(at).Unix(),
			Subject:    serviceAccountPrefix + pod.Namespace + ":" + account,
			Kubernetes: privateClaims{Namespace: pod.Namespace, Account: tokenRef{Name: account}}}
		if pod.UID != "" {
			claims.Kubernetes.Pod = &tokenRef{Name: pod.Name, UID: pod.UID}
		}
		token = controlplane.SignToken(server.signingKey, claims)
		return token
	}
}

// mountsTokenSecrets reports whether pods that start at time t get their tokens from Secrets.
func (ss *SharedState) mountsTokenSecrets(t sim.Time) bool {
	server := ss.servingPeriodAt(t)
	return server != nil && server.release.MountsTokenSecrets
}

// AuthenticateFrontProxy returns the error with which an aggregated server on machine m rejects an API server's certificate
// (apiserver pkg/authentication/request/headerrequest, v0.36).
func (ss *SharedState) AuthenticateFrontProxy(m *hardware.Machine, client *hardware.TLSClient) error {
	var server hardware.TLSServer
	var allowed []string
	// Every API server merges its front proxy CA and allowed names into the extension-apiserver-authentication ConfigMap.
	for _, period := range ss.servingPeriods {
		server.ClientCAs = append(server.ClientCAs, period.requestHeaderCA...)
		allowed = append(allowed, period.allowedProxies...)
	}
	if err := server.VerifyClient(m, client); err != nil {
		return err
	}
	if name, _ := client.Chain[0].NameAndOrganizations(); len(allowed) > 0 && !slices.Contains(allowed, name) {
		return fmt.Errorf("x509: subject with cn=%s is not in the allowed list", name)
	}
	return nil
}
