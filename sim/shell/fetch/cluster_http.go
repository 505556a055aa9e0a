package fetch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/raft"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubectl"
)

// Models HTTP/1.1 requests by curl 8.5 and wget 1.21 to servers in the cluster: pods, Services, API servers, and the
// health endpoints of etcd and the kubelet. Outside containers the names of Services do not resolve, because a machine
// does not use the cluster DNS. Leaves out: methods other than GET and HEAD except for the API, and the certificates of pods.

// synTimeout is how long Linux tries to connect before it gives up (tcp_syn_retries 6, and tcp_syn_linear_timeouts 4
// since 6.5).
const synTimeout = 131 * time.Second

// kubeProxyHealthPort is the port of kube-proxy's default --healthz-bind-address.
const kubeProxyHealthPort = 10256

// httpRequest is a request to a server in the simulated cluster.
type httpRequest struct {
	*programCall
	url            *url.URL
	addresses      []string              // the addresses of the URL's host; outside containers, just the unresolved host name
	connectTimeout time.Duration         // timeout for connecting; 0 means the default
	timeout        time.Duration         // timeout for the whole request; 0 means none
	insecure       bool                  // skip verification of the server's certificate
	rootCAs        hardware.Certificates // the CAs given to verify the server
	keyFile        string                // path of the client's key; "" if it is in the certificate's file
	cert           string                // path of the client certificate, or "" for none
	token          string                // the bearer token from the Authorization header
	userAgent      string                // the User-Agent, such as curl/8.5.0
	body           requestBody
	// invalidRequestErr is the error that an API server would return for an invalid path or body. If it is set, a GET of /version is sent
	// instead of the request, and rejection is reported only if an API server responds.
	invalidRequestErr error
}

// httpResponse is a response from a server in the simulated cluster.
type httpResponse struct {
	status                  int
	body                    string
	contentType             string // the Content-Type header
	server                  string
	unmodeledContainerImage string // set to the container image if ksim has no model of its responses
}

// certificateProblem is why a client rejects the server's certificate, in curl's words.
type certificateProblem string

func (p certificateProblem) Error() string { return string(p) }

// tlsAlert is why a server rejects the client's certificate, in OpenSSL's words.
type tlsAlert string

func (a tlsAlert) Error() string { return string(a) }

// errUnknownCA is returned when the client does not trust the CA that signed the server's certificate.
var errUnknownCA = certificateProblem("SSL certificate problem: unable to get local issuer certificate")

// errNotTLS is returned when the client uses TLS but the server does not.
var errNotTLS = errors.New("wrong version number")

// resolveClusterAddresses returns the addresses to connect to if a URL refers to the simulated cluster: by IP address, by machine
// name or, from a container, by a cluster DNS name.
func resolveClusterAddresses(c *programCall, u *url.URL) (addresses []string, inside bool) {
	c.Env.Budget.ThrottleRequest(c.Proc)
	name := u.Hostname()
	if slices.Contains(publicNameServers, name) {
		ReportIfOutsideSimulation(c, name)
	}
	if c.Env.ContainerToHostPath != nil {
		addresses, err := ResolveAddresses(c, name)
		return addresses, err == nil
	}
	_, err := netip.ParseAddr(c.Env.Machine.LookupHostsFile(name))
	_, hasRecord := c.Env.Machine.Datacenter().DNSRecord(name)
	return []string{name}, err == nil || hasRecord || name == "localhost" || admin.ClusterOf(c.Env).Machine(name) != nil
}

// displayURL returns the URL as curl and wget print it.
func (h *httpRequest) displayURL() string {
	u := *h.url
	u.Path = "/" + strings.TrimPrefix(u.Path, "/")
	return u.String()
}

func (h *httpRequest) port() int {
	if n, err := strconv.Atoi(h.url.Port()); err == nil {
		return n
	}
	switch h.url.Scheme {
	case "https":
		return 443
	case "http":
		return 80
	}
	return 0
}

// isTLSPort reports whether servers on the port expect TLS. This holds for the control plane's ports and the
// conventional HTTPS ports.
func isTLSPort(port int) bool {
	return slices.Contains([]int{443, 2379, 2380, 6443, 8443, 10250, 10257, 10259}, port)
}

// do sends the request from a process on the machine and waits for the response. It fails with a network error from
// package hardware, sim.ErrTimeout, a certificateProblem, a tlsAlert, errNotTLS, or an error for a missing certificate file.
func (h *httpRequest) do() (r httpResponse, err error) {
	request, write, err := h.apiRequest()
	if err != nil {
		return r, err
	}
	var answer any
	h.RunAsProcess(h.Args[0], func(p *hardware.Process, proc *sim.Proc) int {
		answer, err = h.send(p, proc, request)
		return 0
	})
	ReportUnmodeledPort(h.Env.Machine, strconv.Itoa(h.port()), err)
	if _, isAPIServer := answer.(*api.Response); err == nil && isAPIServer && h.invalidRequestErr != nil {
		err = h.invalidRequestErr
	}
	var refused *apierrors.StatusError
	var rejected *hardware.HandshakeError
	tls := isTLSPort(h.port())
	// etcd has already checked the scheme against its own URLs, so do not infer TLS from the port.
	if _, isEtcd := answer.(*raft.HealthResponse); isEtcd && tls {
		tls = h.url.Scheme == "https"
	}
	switch {
	case errors.Is(err, hardware.ErrNotTLS):
		return r, errNotTLS
	case errors.As(err, &rejected) && !rejected.RejectedByClient:
		return r, h.alertFor(rejected.ServerErr)
	case rejected != nil:
		return r, h.certificateError(err)
	case err != nil && !errors.As(err, &refused):
		return r, err
	case h.url.Scheme == "https" && !tls:
		return r, errNotTLS
	case h.url.Scheme == "https" && !h.insecure && h.rootCAs == nil:
		return r, errUnknownCA
	case h.url.Scheme == "http" && tls:
		r.status, r.body = 400, "Client sent an HTTP request to an HTTPS server.\n"
		return r, nil
	case refused != nil:
		h.Env.ReportIfRefusal(err, "")
		status := refused.Status()
		status.Kind, status.APIVersion = "Status", "v1"
		text, _ := json.MarshalIndent(status, "", "  ") // cannot fail: a Status is always serializable
		r.status = int(status.Code)
		r.body = string(text)
		r.contentType = "application/json"
		return r, nil
	}
	switch found := answer.(type) {
	case *containerd.HTTPPage:
		if found.Status == 0 {
			return r, hardware.ErrClosed
		}
		r.status = found.Status
		r.body = found.Body
		r.contentType = found.ContentType
		r.server = found.ServerHeader
		r.unmodeledContainerImage = found.UnmodeledImage
	case *api.Response:
		if h.port() == kubeProxyHealthPort {
			h.Env.Machine.ReportUnmodeled("kube-proxy answers with plain text on port 10256",
				"a real one answers with the time of its last sync in JSON, and with status 503 if it is unhealthy")
		}
		r.status = found.Status
		r.body = write(found)
		r.contentType = "application/json"
		if request.Resource == nil && !strings.HasPrefix(r.body, "{") {
			r.contentType = "text/plain; charset=utf-8"
		}
	case hardware.HTTPResponse:
		r.status, r.body = found.HTTPStatus()
	default:
		return r, hardware.ErrClosed
	}
	return r, nil
}

// curl gives each address half of the remaining connect timeout, unless it is the last address or too little time remains (lib/connect.c,
// 8.5).
const (
	curlDefaultConnectTimeout = 300 * time.Second
	curlMinTimeoutToHalve     = 600 * time.Millisecond
)

// send sends the request to the first of the host's addresses that accepts a connection. It splits the connect timeout among the addresses
// as curl does, even for wget.
func (h *httpRequest) send(p *hardware.Process, proc *sim.Proc, request *api.Request) (answer any, err error) {
	m := p.Machine()
	addresses := m.Datacenter().ResolveDNS(m.LookupHostsFile(h.addresses[0])).Addresses
	if len(addresses) == 0 {
		addresses = h.addresses
	}
	connectLimit := curlDefaultConnectTimeout
	if h.connectTimeout > 0 {
		connectLimit = h.connectTimeout
	}
	if h.timeout > 0 {
		connectLimit = min(connectLimit, h.timeout)
	}
	began := proc.Now()
	for i, address := range addresses {
		elapsed := proc.Now().Sub(began)
		share := connectLimit - elapsed
		if share <= 0 {
			break
		}
		if i < len(addresses)-1 && share > curlMinTimeoutToHalve {
			share /= 2
		}
		connected := false
		transport := hardware.NewTransport(p, hardware.TransportConfig{DialTimeout: min(share, synTimeout),
			OnConnectionLost: func(error) { connected = true }}) // transport.Close also calls this, so it runs for every connection that was established
		answer, err = transport.Do(proc, fmt.Sprintf("%s:%d", address, h.port()), request, max(h.timeout-elapsed, 0))
		transport.Close()
		if connected || !hardware.IsConnectionError(err) {
			break
		}
	}
	return answer, err
}

// ReportUnmodeledPort gives a notice if a TCP connection from machine m was refused on a port that would be open on a real machine.
// err is the result of connecting, and may be nil.
func ReportUnmodeledPort(m *hardware.Machine, port string, err error) {
	if !errors.Is(err, hardware.ErrRefused) {
		return
	}
	switch port {
	case "22":
		m.ReportUnmodeled("nothing listens on port 22, although ssh works", "on a real machine, sshd accepts the connection")
	case "10249":
		m.ReportUnmodeled("nothing listens on port 10249", "a real kube-proxy serves its metrics and /proxyMode there, on localhost")
	}
}

// apiRequest converts the request to an api.Request, which the other simulated servers also accept. It also returns a function that
// renders the response body.
func (h *httpRequest) apiRequest() (*api.Request, func(*api.Response) string, error) {
	path := h.url.EscapedPath()
	if path == "" {
		path = "/"
	}
	if h.url.RawQuery != "" {
		path += "?" + h.url.RawQuery
	}
	r, write, err := h.newAPIRequest(path)
	if err != nil {
		return nil, nil, err
	}
	r.UserAgent = h.userAgent
	r.FromUserProgram = true
	r.Machine = h.Env.Machine.Name
	r.User = "system:anonymous"
	r.Impersonate = &api.Impersonation{User: "system:anonymous", Groups: []string{"system:unauthenticated"}}
	if h.token != "" {
		r.Token, r.Impersonate = h.token, nil
	}
	if h.url.Scheme != "https" {
		return r, write, nil
	}
	client := &hardware.TLSClient{RootCAs: h.rootCAs, SkipVerify: h.insecure}
	if h.cert != "" {
		if client.Chain, err = h.loadClientCertificate(); err != nil {
			return nil, nil, err
		}
		r.User, r.Groups = client.Chain[0].NameAndOrganizations()
		r.Impersonate = nil
	}
	r.TLS = client.To(h.Env.Machine, h.url.Host)
	return r, write, nil
}

// loadClientCertificate reads the client's certificate and key, and fails with curl's messages.
func (h *httpRequest) loadClientCertificate() (hardware.Certificates, error) {
	cert, err := h.Env.Machine.Disk().ReadFile(h.Env.PathOnMachine(h.cert))
	why := "error:80000002:system library::No such file or directory"
	if err == nil {
		_, err = hardware.ParseCertificate(cert)
		why = "error:0480006C:PEM routines::no start line"
	}
	if err != nil {
		return nil, fmt.Errorf("could not load PEM client certificate from %s, OpenSSL error %s, (no key found, wrong pass phrase, or "+
			"wrong file format?)", h.cert, why)
	}
	keyFile := cmp.Or(h.keyFile, h.cert)
	// ignore the error: curl prints the same message for a missing key as for an invalid one.
	key, _ := h.Env.Machine.Disk().ReadFile(h.Env.PathOnMachine(keyFile))
	chain, err := hardware.ParseKeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("unable to set private key file: '%s' type PEM", keyFile)
	}
	return chain, nil
}

// certificateError translates an error from verifying the server's certificate into the message that curl prints for it.
func (h *httpRequest) certificateError(err error) error {
	switch {
	case errors.Is(err, hardware.ErrUnknownAuthority):
		return errUnknownCA
	case errors.Is(err, hardware.ErrCertificateNotYetValid):
		return certificateProblem("SSL certificate problem: certificate is not yet valid")
	case errors.Is(err, hardware.ErrCertificateExpired):
		return certificateProblem("SSL certificate problem: certificate has expired")
	case errors.Is(err, hardware.ErrIncompatibleUsage):
		return certificateProblem("SSL certificate problem: unsuitable certificate purpose")
	}
	return certificateProblem("SSL: no alternative certificate subject name matches target host name '" + h.url.Hostname() + "'")
}

// alertFor returns the alert that a client receives from a server which has rejected it with err.
func (h *httpRequest) alertFor(err error) tlsAlert {
	switch {
	case h.cert == "":
		return "error:0A00045C:SSL routines::tlsv13 alert certificate required"
	case errors.Is(err, hardware.ErrUnknownAuthority):
		return "error:0A000418:SSL routines::tlsv1 alert unknown ca"
	case errors.Is(err, hardware.ErrCertificateExpired):
		return "error:0A000415:SSL routines::sslv3 alert certificate expired"
	}
	return "error:0A000412:SSL routines::sslv3 alert bad certificate"
}

// header returns the status line and headers of the response, as curl -i prints them.
func (r *httpResponse) header(now time.Time) string {
	lines := []string{fmt.Sprintf("HTTP/1.1 %d %s", r.status, statusText(r.status))}
	if r.server != "" {
		lines = append(lines, "Server: "+r.server)
	}
	lines = append(lines, "Date: "+now.UTC().Format("Mon, 02 Jan 2006 15:04:05 GMT"))
	if r.contentType != "" {
		lines = append(lines, "Content-Type: "+r.contentType)
	}
	lines = append(lines, "Content-Length: "+strconv.Itoa(len(r.body)), "", "")
	return strings.Join(lines, "\r\n")
}

func statusText(status int) string {
	return map[int]string{200: "OK", 201: "Created", 302: "Found", 400: "Bad Request", 401: "Unauthorized",
		403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed", 409: "Conflict", 415: "Unsupported Media Type",
		422: "Unprocessable Entity", 429: "Too Many Requests", 500: "Internal Server Error",
		503: "Service Unavailable", 504: "Gateway Timeout"}[status]
}

// explainClusterIPTimeout prints a note if the request timed out because it targeted a cluster IP from a machine that is not a
// Node.
func (h *httpRequest) explainClusterIPTimeout(err error) {
	silent := errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, sim.ErrTimeout)
	if !silent || admin.ClusterOf(h.Env).Containerd(h.Env.Machine.Name) != nil {
		return
	}
	for _, object := range admin.ClusterOf(h.Env).World().Objects(api.Services) {
		if service, ok := object.(*corev1.Service); ok && service.Spec.ClusterIP == h.url.Hostname() {
			h.Failf(0, "(%s is the cluster IP of the Service %s: only nodes and pods reach it, and %s is neither)",
				h.url.Hostname(), service.Name, h.Env.Machine.Name)
			return
		}
	}
}

// warnUnknownImage prints a one-time note if the response is a placeholder for an image that ksim does not model.
func (r *httpResponse) warnUnknownImage(c *programCall) {
	if r.unmodeledContainerImage != "" && admin.ClusterOf(c.Env).Registry().MarkImageWarned(r.unmodeledContainerImage) {
		c.Failf(0, "(ksim does not know what %s answers: it is an empty page here, with status 200)", r.unmodeledContainerImage)
	}
}

// newAPIRequest returns the request for a path, without credentials.
func (h *httpRequest) newAPIRequest(path string) (*api.Request, func(*api.Response) string, error) {
	// Send a GET instead of a write if the TLS handshake would fail, so that the write does not take effect.
	secure := h.url.Scheme == "https"
	if h.body.method == "" || secure != isTLSPort(h.port()) || secure && !h.insecure && h.rootCAs == nil {
		return kubectl.NewGetRequest(h.programCall, path)
	}
	r, write, err := kubectl.NewWriteRequest(h.programCall, h.body.method, path, h.body.contentType, h.body.data)
	if _, rejected := errors.AsType[*apierrors.StatusError](err); rejected {
		h.invalidRequestErr = err
		return kubectl.NewGetRequest(h.programCall, "/version")
	}
	return r, write, err
}
