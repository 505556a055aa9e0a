package coredns

import (
	"slices"

	"ksim/sim/node/containerd"
)

// Models the HTTP servers of the health, ready and prometheus plugins (v1.12): one path each. Leaves out: the metrics, with a notice.

const metricsPath = "/metrics"

// httpEndpoint is a path that a plugin serves on a port.
type httpEndpoint struct {
	port int
	path string
}

// serveHTTP answers a GET request on one of the ports in the Corefile.
func (s *Server) serveHTTP(port int, path string) *containerd.HTTPPage {
	const plainText = "text/plain; charset=utf-8"
	switch {
	case !slices.Contains(s.config.httpPorts, port): // on a DNS port, CoreDNS closes the connection without an HTTP response
		return &containerd.HTTPPage{}
	case !slices.Contains(s.config.httpEndpoints, httpEndpoint{port, path}):
		return &containerd.HTTPPage{Status: 404, ContentType: plainText, Body: "404 page not found\n"}
	case path == metricsPath:
		s.Container.Machine().ReportUnmodeled("CoreDNS does not serve /metrics: the page is empty", "a real one lists its metrics there")
		return &containerd.HTTPPage{Status: 200, ContentType: plainText}
	}
	return &containerd.HTTPPage{Status: 200, ContentType: plainText, Body: "OK"}
}
