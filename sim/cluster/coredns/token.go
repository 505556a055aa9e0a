package coredns

import "time"

// Models the kubernetes plugin when the API servers reject its token (plugin/kubernetes, plugin/ready, v1.12). Leaves out:
// the SERVFAIL answers of a server that has never synced, and the stale answers of one that has.

const (
	readyPort = 8181 // the default of the ready plugin
	// listRetryInterval is the pause between attempts to list the Services. A heuristic within client-go's backoff.
	listRetryInterval = 10 * time.Second
)

// WaitForAPIServer keeps a server that has just started from becoming ready for as long as its token is rejected.
func (s *Server) WaitForAPIServer() {
	if s.config != nil && s.IsUnauthorized() {
		s.servicesNotSynced = true
		s.listen()
		s.CheckToken()
	}
}

// CheckToken logs errors for as long as the server's token is rejected.
func (s *Server) CheckToken() {
	c := s.Container
	switch {
	case s.retryPending:
	case s.IsUnauthorized():
		c.Logf("[ERROR] plugin/kubernetes: Failed to watch *v1.Service: failed to list *v1.Service: Unauthorized")
		if s.servicesNotSynced {
			c.Logf(`[INFO] plugin/ready: Still waiting on: "kubernetes"`)
		} else {
			c.Machine().ReportUnmodeled("CoreDNS keeps its records up to date although its token is rejected",
				"a real CoreDNS answers with the Services and endpoints that it last saw")
		}
		s.retryPending = true
		c.AfterUnlessExited(listRetryInterval, func() {
			s.retryPending = false
			s.CheckToken()
		})
	case s.servicesNotSynced:
		s.servicesNotSynced = false
		s.listen()
	}
}
