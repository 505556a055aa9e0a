package serve

import (
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim/controlplane"
)

// checkCredentials returns an error unless a request has the client certificate, or a token that was issued through this server's ports. A
// token's simulated signature is not enough, because anybody who knows the seed can forge it. The simulated API server then decides who the
// client is, and whether the token is still valid.
func (s *Server) checkCredentials(r *http.Request) *apierrors.StatusError {
	if len(r.TLS.VerifiedChains) > 0 {
		return nil
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if strings.EqualFold(scheme, "bearer") && controlplane.IsSealed(strings.TrimSpace(token), s.portKeys.TokenSealKey) {
		return nil
	}
	return apierrors.NewUnauthorized("Unauthorized: ksim needs the client certificate of its kubeconfig, or a token that a client got " +
		"from this start of ksim with kubectl create token or from a Secret")
}
