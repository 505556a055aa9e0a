package fetch

import (
	"encoding/base64"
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
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubectl"
)

// Models HTTP/1.1 with what runs inside the cluster, as curl 8.5 and wget 1.21 speak it: pods, Services, API servers,
// etcd's and the kubelet's health. Names are those of machines: a machine does not ask the cluster's DNS. Leaves out:
// methods other than GET and HEAD, and what a certificate says beside who signed it.

// synTime is how long Linux tries to connect before it gives up (tcp_syn_retries 6, and tcp_syn_linear_timeouts 4 since
// 6.5).
const synTime = 131 * time.Second

// asking is one request to a server inside.
type asking struct {
	*call
	url      *url.URL
	address  string        // of its host
	connect  time.Duration // to be connected; 0: synTime
	within   time.Duration // for all of it; 0: no limit
	insecure bool          // the server's certificate is not checked
	trusted  bool          // a file says who signs it
	cert     string        // a file; "": the client shows none
	token    string        // of a header Authorization: Bearer
	agent    string        // curl/8.5.0
}

// reply is what a server inside has answered.
type reply struct {
	status  int
	body    string
	kind    string // Content-Type
	server  string
	unknown string // the image of which ksim does not know what it answers
}

// errVerify is met by who does not know the authority that has signed a server's certificate.
var errVerify = errors.New("unable to get local issuer certificate")

// errVersion is met by who speaks TLS with a server that does not.
var errVersion = errors.New("wrong version number")

// isInside reports whether a URL leads to the cluster: to an address, to a machine by its name or, from a container, to
// what the cluster's DNS knows. It returns the address to connect to.
func isInside(c *call, u *url.URL) (address string, inside bool) {
	c.Env.Budget.Ask(c.Proc)
	name := u.Hostname()
	if c.Env.HostPath != nil {
		address, err := Resolve(c, name)
		return address, err == nil
	}
	_, err := netip.ParseAddr(name)
	_, hasRecord := c.Env.Machine.Datacenter().Record(name)
	return name, err == nil || hasRecord || name == "localhost" || admin.Of(c.Env).Machine(name) != nil
}

// shown is the URL as both programs write it.
func (a *asking) shown() string {
	u := *a.url
	u.Path = "/" + strings.TrimPrefix(u.Path, "/")
	return u.String()
}

func (a *asking) port() int {
	if n, err := strconv.Atoi(a.url.Port()); err == nil {
		return n
	}
	return map[string]int{"https": 443}[a.url.Scheme] + map[string]int{"http": 80}[a.url.Scheme]
}

// speaksTLS reports whether servers at a port of the cluster want TLS: the control plane's, and those whose port says
// so.
func speaksTLS(port int) bool {
	return slices.Contains([]int{443, 2379, 2380, 6443, 8443, 10250, 10257, 10259}, port)
}

// ask sends the request as a process of the machine and waits for the answer. Errors: hardware's, sim.ErrTimeout,
// errVerify, errVersion, and a file that is not there.
func (a *asking) ask() (r reply, err error) {
	request, write, err := a.request()
	if err != nil {
		return r, err
	}
	connect := synTime
	if a.connect > 0 {
		connect = min(connect, a.connect)
	}
	var answer any
	a.External(a.Args[0], func(p *hardware.Process, proc *sim.Proc) int {
		transport := hardware.NewTransport(p, hardware.TransportConfig{DialTimeout: connect})
		answer, err = transport.Do(proc, fmt.Sprintf("%s:%d", a.address, a.port()), request, a.within)
		transport.Close()
		return 0
	})
	var refused *apierrors.StatusError
	tls := speaksTLS(a.port())
	switch {
	case err != nil && !errors.As(err, &refused):
		return r, err
	case a.url.Scheme == "https" && !tls:
		return r, errVersion
	case a.url.Scheme == "https" && !a.insecure && !a.trusted:
		return r, errVerify
	case a.url.Scheme == "http" && tls:
		r.status, r.body = 400, "Client sent an HTTP request to an HTTPS server.\n"
		return r, nil
	case refused != nil:
		status := refused.Status()
		status.Kind, status.APIVersion = "Status", "v1"
		text, _ := json.MarshalIndent(status, "", "  ") // cannot fail: a struct of texts
		r.status, r.body, r.kind = int(status.Code), string(text), "application/json"
		return r, nil
	}
	switch found := answer.(type) {
	case *containerd.Page:
		if found.Status == 0 {
			return r, hardware.ErrClosed
		}
		r.status, r.body, r.kind, r.server, r.unknown = found.Status, found.Body, found.Type, found.Server, found.Unknown
	case *api.Response:
		r.status, r.body, r.kind = found.Status, write(found), "application/json"
		if request.Resource == nil && !strings.HasPrefix(r.body, "{") {
			r.kind = "text/plain; charset=utf-8"
		}
	case hardware.HTTPAnswer:
		r.status, r.body = found.HTTPStatus()
	default:
		return r, hardware.ErrClosed
	}
	return r, nil
}

// request is a GET of the URL's path as the API knows it, which other servers understand as well, and what writes the
// answer to it.
func (a *asking) request() (*api.Request, func(*api.Response) string, error) {
	path := a.url.EscapedPath()
	if path == "" {
		path = "/"
	}
	if a.url.RawQuery != "" {
		path += "?" + a.url.RawQuery
	}
	r, write, err := kubectl.Get(a.call, path)
	if err != nil {
		return nil, nil, err
	}
	r.UserAgent, r.Machine, r.User = a.agent, a.Env.Machine.Name, "system:anonymous"
	r.As = &api.Impersonation{User: "system:anonymous", Groups: []string{"system:unauthenticated"}}
	switch {
	case a.cert != "":
		file, err := a.Env.Machine.Disk().ReadFile(a.Env.Path(a.cert))
		if err != nil {
			return nil, nil, fmt.Errorf("could not load PEM client certificate from %s, OpenSSL error error:80000002:"+
				"system library::No such file or directory, (no key found, wrong pass phrase, or wrong file format?)", a.cert)
		}
		shown, _ := hardware.ParseCertificate(file) // one that is none shows nobody
		if r.User, r.As = shown.Subject, nil; shown.Subject == kubeletClient {
			r.User = "kubernetes-admin"
		}
	case a.token != "":
		if r.As = accountOf(a.token); r.As == nil { // the server may know it from --token-auth-file
			r.Token = a.token
		}
	}
	return r, write, nil
}

// kubeletClient is the API server's certificate for kubelets; it is one of an administrator (kubeadm's certlist.go).
const kubeletClient = "kube-apiserver-kubelet-client"

// accountOf is the ServiceAccount that a token was made for; nil: it is another kind of token.
func accountOf(token string) *api.Impersonation {
	var claims struct {
		Subject string `json:"sub"`
	}
	if parts := strings.Split(token, "."); len(parts) == 3 {
		text, err := base64.RawURLEncoding.DecodeString(parts[1])
		if err == nil && json.Unmarshal(text, &claims) == nil && claims.Subject != "" {
			return &api.Impersonation{User: claims.Subject}
		}
	}
	return nil
}

// header is the head of an answer, as curl -i shows it.
func (r *reply) header(now time.Time) string {
	lines := []string{fmt.Sprintf("HTTP/1.1 %d %s", r.status, reason(r.status))}
	if r.server != "" {
		lines = append(lines, "Server: "+r.server)
	}
	lines = append(lines, "Date: "+now.UTC().Format("Mon, 02 Jan 2006 15:04:05 GMT"))
	if r.kind != "" {
		lines = append(lines, "Content-Type: "+r.kind)
	}
	lines = append(lines, "Content-Length: "+strconv.Itoa(len(r.body)), "", "")
	return strings.Join(lines, "\r\n")
}

func reason(status int) string {
	return map[int]string{200: "OK", 201: "Created", 302: "Found", 400: "Bad Request", 401: "Unauthorized",
		403: "Forbidden", 404: "Not Found", 500: "Internal Server Error",
		503: "Service Unavailable", 504: "Gateway Timeout"}[status]
}

// explainSilence says why a Service is silent for a machine that is no node.
func (a *asking) explainSilence(err error) {
	silent := errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, sim.ErrTimeout)
	if !silent || admin.Of(a.Env).Containerd(a.Env.Machine.Name) != nil {
		return
	}
	for _, object := range admin.Of(a.Env).World().Objects(api.Services) {
		if service, ok := object.(*corev1.Service); ok && service.Spec.ClusterIP == a.url.Hostname() {
			a.Failf(0, "(%s is the cluster IP of the Service %s: only nodes and pods reach it, and %s is neither)",
				a.url.Hostname(), service.Name, a.Env.Machine.Name)
			return
		}
	}
}

// note says what a reader may wonder about and the real program could not know.
func (r *reply) note(c *call) {
	if r.unknown != "" && admin.Of(c.Env).Registry().FirstWarning(r.unknown) {
		c.Failf(0, "(ksim does not know what %s answers: it is an empty page here, with status 200)", r.unknown)
	}
}
