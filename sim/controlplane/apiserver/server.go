package apiserver

import (
	"fmt"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/pod-security-admission/policy"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

const (
	componentName = "kube-apiserver"
	// loopbackUser is the user name of the API server's requests to itself (apiserver pkg/authentication/user
	// APIServerUser).
	loopbackUser = "system:apiserver"
	// Connection settings of every etcd client (apiserver pkg/storage/storagebackend/factory/etcd3.go, v0.36).
	etcdDialTimeout      = 20 * time.Second
	etcdKeepAliveTime    = 30 * time.Second
	etcdKeepAliveTimeout = 10 * time.Second
)

// Server is one running kube-apiserver instance.
type Server struct {
	process     *hardware.Process
	kernel      *sim.Kernel
	scope       *sim.Scope
	shared      *Shared
	release     *api.Release
	options     options
	random      *sim.Stream
	machineName string
	authority   string           // the CA that signed the serving certificate
	podChecks   policy.Evaluator // the Pod Security evaluator, created on first use

	certificate, ca hardware.Certificate // the serving certificate and the client CA certificate
	certExpired     bool                 // clients reject the serving certificate because it has expired
	view            *View
	advertised      []byte // the encoded Endpoints object that renewLeaseKey writes

	http          *hardware.Server
	serving       bool
	deferredCalls []*hardware.Call // requests that arrived after the port opened but before serving began
	inflight      int              // number of requests in progress, excluding watches
	idle          sim.Signal

	etcd          etcdClient // client for non-resource keys, used for compaction and endpoint leases
	etcdCluster   uint64     // ID of the etcd cluster that last responded
	registries    map[*api.Resource]*registry
	custom        crdState // state of CRDs and custom resources
	catalog       discoveryState
	caches        []*watchCache // all watch caches, in resource order
	unreadyCaches int
	eventLeases   eventLeases
	tokens        *corev1.ProjectedVolumeSource // cached result of tokenSource
	endpoints     endpointReconciler
	webhooks      webhookClients
	kubelets      *hardware.Transport // transport to kubelets, created on first use

	etcdHealth, etcdReadiness    *etcdCheck
	doneHooks                    map[string]bool
	hooksDone                    bool
	staticTokens                 map[string]authenticationv1.UserInfo // users from --token-auth-file, by token
	rbacEnabled                  bool                                 // --authorization-mode includes RBAC
	rbacSynced, rbacBootstrapped bool
	terminating                  bool
}

// registry is the storage of one resource: its etcd client and watch cache.
type registry struct {
	cache  *watchCache // nil if the resource is not cached
	client etcdClient
}

// View is the API server state that observers can read. It is published as the process's view.
type View struct {
	server  *Server
	changes uint64
}

// Ready reports whether /readyz would return ok, based on the latest etcd checks.
func (v *View) Ready() bool {
	s := v.server
	return s.hooksDone && !s.terminating && s.etcdHealth.lastErr == nil && s.etcdReadiness.lastErr == nil
}

// Started reports whether the server has finished starting and is not shutting down, which is all that /readyz requires
// apart from etcd.
func (v *View) Started() bool { return v.server.hooksDone && !v.server.terminating }

// Checked returns when the latest etcd checks started. That can be long ago if nothing probes the server.
func (v *View) Checked() sim.Time {
	if !v.Started() { // the etcd checks may not have been created yet
		return v.server.kernel.Now()
	}
	return min(v.server.etcdHealth.lastAt, v.server.etcdReadiness.lastAt)
}

// Expired reports whether clients reject the server's certificate as expired.
func (v *View) Expired() bool { return v.server.certExpired }

// EtcdCluster returns the ID of the etcd cluster that stores the server's data, or 0 before the first response.
func (v *View) EtcdCluster() uint64 { return v.server.etcdCluster }

// Changes returns a counter that increases whenever the view may have changed.
func (v *View) Changes() uint64 { return v.changes }

func (v *View) markChanged() {
	v.changes++
	v.server.process.Changed()
}

// Main runs the given version of kube-apiserver, such as v1.36.0, in process p. argv excludes the program name. The
// process exits if ksim does not support the version.
func (f *Shared) Main(p *hardware.Process, argv []string, version string) {
	release, err := api.ParseRelease(version)
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	f.dropStaleWrites()
	f.start(p, release, argv)
}

func (f *Shared) start(p *hardware.Process, release *api.Release, argv []string) {
	s := &Server{process: p, kernel: p.Kernel(), scope: p.Scope(), shared: f, release: release,
		machineName: p.Machine().Name, registries: map[*api.Resource]*registry{}, doneHooks: map[string]bool{}}
	s.random = s.kernel.Rand(componentName + "/" + s.machineName)
	flags := newFlags(&s.options, release.Minor)
	if !flags.ParseOrExit(p, argv) {
		return
	}
	if err := s.options.validate(); err != nil {
		p.Exit(1, "Error: "+err.Error())
		return
	}
	if err := s.options.checkFiles(p); err != nil {
		p.Exit(1, err.Error())
		return
	}
	if s.options.advertiseAddress == "" {
		s.options.advertiseAddress = p.Machine().IP()
	}
	ca, _ := p.ReadFile(s.options.clientCAFile) // without --client-ca-file, the cluster's original CA is assumed
	s.authority = controlplane.AuthorityOf(ca)
	s.ca, _ = hardware.ParseCertificate(ca) // an unparsable certificate has no dates and is treated as always valid
	s.readCertificate()
	s.view = &View{server: s}
	s.eventLeases.server, s.endpoints.server = s, s
	p.Publish(s.view)
	p.OnTerm(s.terminate)
	p.Go("main", s.run)
}

// newEtcdClient creates an etcd client. Each resource has its own, with separate connections and backoff.
func (s *Server) newEtcdClient() etcdClient { return s.shared.connect(s) }

// etcdEndpoints returns the etcd endpoints that the server can use.
func (s *Server) etcdEndpoints() []string {
	servers := s.options.etcdServers
	if s.release.EtcdTLSUsesFirstHost && strings.HasPrefix(servers[0], "https://") {
		return servers[:1] // the other members fail TLS verification, since their certificates lack the first host's name
	}
	return servers
}

func connectEtcd(s *Server) etcdClient {
	client := raft.NewClient(s.process, raft.ClientConfig{Endpoints: s.etcdEndpoints(),
		KeepAliveTime: etcdKeepAliveTime, KeepAliveTimeout: etcdKeepAliveTimeout,
		OnDialFailed: func(endpoint string, err error) { s.process.Log(etcdUnreachable{endpoint, err}) }})
	s.process.AddDependency(client.SilenceCause)
	return client
}

// etcdUnreachable is the message that gRPC logs when it cannot connect to an etcd member (grpc clientconn.go
// createTransport).
type etcdUnreachable struct {
	endpoint string
	err      error
}

func (u etcdUnreachable) String() string {
	return fmt.Sprintf("[core] grpc: addrConn.createTransport failed to connect to {Addr: %q}. Err: connection error: "+
		"desc = %q", u.endpoint, u.err)
}

// buildRegistries creates the storage of every commonly used resource and starts its watch cache.
func (s *Server) buildRegistries() {
	for _, r := range api.Resources() {
		if r.Rare {
			continue
		}
		g := &registry{client: s.newEtcdClient()}
		s.registries[r] = g
		if s.options.watchCache && r != api.Events { // Events are never cached; see directWatch
			g.cache = newWatchCache(s, r, g.client)
			s.caches = append(s.caches, g.cache)
			s.unreadyCaches++
			g.cache.run()
		}
	}
	s.etcd = s.newEtcdClient()
}

// registryOf returns the storage of a resource, or nil if the server does not serve it.
func (s *Server) registryOf(r *api.Resource) *registry {
	if g := s.registries[r]; g != nil || !r.Rare {
		return g
	}
	return s.rareRegistry(r)
}

// onCacheReady recounts the unready watch caches. Each cache calls it when it becomes ready.
func (s *Server) onCacheReady() {
	s.unreadyCaches = 0
	for _, c := range s.caches {
		if !c.ready {
			s.unreadyCaches++
		}
	}
	s.view.markChanged()
}

// listen opens the secure port. Connections are accepted from then on, but TLS handshakes wait until the server is
// serving.
func (s *Server) listen() bool {
	http, err := s.process.Serve(s.options.securePort, s.handle)
	if err != nil {
		s.process.Exit(1, fmt.Sprintf("command failed: failed to create listener: failed to listen on 0.0.0.0:%d: %v",
			s.options.securePort, err))
		return false
	}
	s.http = http
	return true
}

// serve starts handling requests, beginning with the deferred ones.
func (s *Server) serve() {
	s.serving = true
	held := s.deferredCalls
	s.deferredCalls = nil
	for _, call := range held {
		if !call.Done() {
			s.handle(call)
		}
	}
	s.view.markChanged()
}

func (s *Server) requestStarted() { s.inflight++ }

func (s *Server) requestFinished() {
	s.inflight--
	if s.inflight == 0 {
		s.idle.Broadcast()
	}
}

// loopback executes a request from the server to itself, as its built-in controllers do over the loopback connection.
func (s *Server) loopback(p *sim.Proc, r *api.Request) (*api.Response, error) {
	r.User, r.UserAgent = loopbackUser, componentName
	q := s.newRequest(r)
	if err := q.validateRequest(); err != nil {
		return nil, err
	}
	return q.do(p)
}
