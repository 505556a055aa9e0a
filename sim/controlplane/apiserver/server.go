package apiserver

import (
	"fmt"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/pod-security-admission/policy"

	"ksim/sim"
	"ksim/sim/api"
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
	process              *hardware.Process
	kernel               *sim.Kernel
	scope                *sim.Scope
	sharedState          *SharedState
	release              *api.Release
	options              options
	random               *sim.RandomStream
	machineName          string
	podSecurityEvaluator policy.Evaluator // the Pod Security evaluator, created on first use

	credentials
	// The trace event of each client machine's last rejection of the serving certificate; removed once the problem is fixed.
	unrepairedCertRejections map[string]sim.EventID
	initialCert              hardware.Certificates         // the serving certificate with which the server started
	certExpired              bool                          // clients reject the serving certificate because it has expired
	certRejections           map[certRejection]sim.EventID // the trace events about rejected certificates
	observableState          *ObservableState
	encodedOwnEndpoints      []byte // the encoded Endpoints object that renewLeaseKey writes

	http                  *hardware.Server
	serving               bool
	callsAwaitingStartup  []*hardware.Call // requests that arrived after the port opened but before serving began
	inflightRequestCount  int              // number of requests in progress, excluding watches
	requestsDrainedSignal sim.Signal
	uncachedWatchCount    int // the open watches that bypass the watch cache

	etcd                  etcdClient // client for non-resource keys, used for compaction and endpoint leases
	etcdClusterID         uint64     // ID of the etcd cluster that last responded
	registries            map[*api.Resource]*registry
	crdState              crdState // state of CRDs and custom resources
	discoveryState        discoveryState
	metricsCheck          metricsCheck
	caches                []*watchCache // all watch caches, in resource order
	unreadyCaches         int
	eventLeases           eventLeaseManager
	quotaLocks            namespaceLocks
	cachedTokenProjection *corev1.ProjectedVolumeSource // cached result of serviceAccountTokenProjection
	endpointReconciler    endpointReconciler
	webhookConnections    webhookConnectionPool
	kubeletTransport      *hardware.Transport // transport to kubelets, created on first use

	etcdHealth, etcdReadiness    *etcdCheck
	finishedPostStartHooks       map[string]bool
	allHooksFinished             bool
	staticTokens                 map[string]authenticationv1.UserInfo // users from --token-auth-file, by token
	rbacEnabled                  bool                                 // --authorization-mode includes RBAC
	nodeAuthorizerEnabled        bool                                 // --authorization-mode includes Node
	allowsEverything             bool                                 // no request is refused, as with the mode AlwaysAllow
	nodeRules                    []rbacv1.PolicyRule                  // the static rules of the Node authorizer
	rbacSynced, rbacBootstrapped bool
	terminating                  bool
	connectingToEtcd             bool // the server is waiting for its first connection to etcd
	sigtermPending               bool // SIGTERM arrived during that wait
}

// registry is the storage of one resource: its etcd client and watch cache.
type registry struct {
	cache  *watchCache // nil if the resource is not cached
	client etcdClient
	// uncachedWatches holds the watches of a custom resource that would use the cache, but for --watch-cache=false. Some may have ended.
	uncachedWatches []*directEtcdWatch
}

// ObservableState is the API server state that observers can read. It is published with Process.SetObservableState.
type ObservableState struct {
	server      *Server
	changeCount uint64
}

// Ready reports whether /readyz would return ok, based on the latest etcd checks.
func (o *ObservableState) Ready() bool {
	s := o.server
	return s.allHooksFinished && !s.terminating && s.etcdHealth.lastErr == nil && s.etcdReadiness.lastErr == nil
}

// Started reports whether the server has finished starting and is not shutting down, which is all that /readyz requires
// apart from etcd.
func (o *ObservableState) Started() bool { return o.server.allHooksFinished && !o.server.terminating }

// LastEtcdCheckTime returns when the latest etcd checks ended. That can be long ago if nothing probes the server.
func (o *ObservableState) LastEtcdCheckTime() sim.Time {
	if !o.Started() { // the etcd checks may not have been created yet
		return o.server.kernel.Now()
	}
	return min(o.server.etcdHealth.lastResultAt, o.server.etcdReadiness.lastResultAt)
}

// ReachableEtcdServers returns the etcd members or proxies that the server's next etcd health check could reach.
func (o *ObservableState) ReachableEtcdServers() []*hardware.Process {
	if check := o.server.etcdReadiness; check != nil {
		if client, ok := check.client.(*raft.Client); ok {
			return client.ReachableServers()
		}
	}
	return nil
}

// EtcdCheckTimeout returns how long etcd may take to answer before /readyz fails.
func (o *ObservableState) EtcdCheckTimeout() time.Duration {
	return min(o.server.options.etcdHealthTimeout, o.server.options.etcdReadyTimeout)
}

// CertExpired reports whether clients reject the serving certificate because it has expired. A client whose clock is ahead does not count.
func (o *ObservableState) CertExpired() bool {
	return o.server.certExpired
}

// EtcdClusterID returns the ID of the etcd cluster that stores the server's data, or 0 before the first response.
func (o *ObservableState) EtcdClusterID() uint64 { return o.server.etcdClusterID }

// ChangeCount returns a counter that increases whenever the state may have changed.
func (o *ObservableState) ChangeCount() uint64 { return o.changeCount }

func (o *ObservableState) markChanged() {
	o.changeCount++
	o.server.process.NotifyObservableStateChanged()
}

// Main runs the given version of kube-apiserver, such as v1.36.0, in process p. argv excludes the program name. The
// process exits if ksim does not support the version.
func (ss *SharedState) Main(p *hardware.Process, argv []string, version string) {
	release, err := api.ParseRelease(version)
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	ss.dropUnansweredWrites()
	ss.startServer(p, release, argv)
}

func (ss *SharedState) startServer(p *hardware.Process, release *api.Release, argv []string) {
	s := &Server{process: p, kernel: p.Kernel(), scope: p.Scope(), sharedState: ss, release: release,
		machineName: p.Machine().Name, registries: map[*api.Resource]*registry{}, finishedPostStartHooks: map[string]bool{}}
	s.random = s.kernel.Rand(componentName + "/" + s.machineName)
	flags := newFlags(&s.options, release)
	if !flags.ParseOrExit(p, argv) {
		return
	}
	s.options.complete()
	if !s.loadCredentials() {
		return
	}
	if s.options.advertiseAddress == "" {
		s.options.advertiseAddress = p.Machine().IP()
	}
	s.observableState = &ObservableState{server: s}
	s.eventLeases.server, s.endpointReconciler.server = s, s
	p.SetObservableState(s.observableState)
	p.OnSIGTERM(s.terminate)
	p.Go("main", s.run)
}

// newEtcdClient creates an etcd client. Each resource has its own, with separate connections and backoff.
func (s *Server) newEtcdClient() etcdClient { return s.sharedState.newEtcdClient(s) }

// etcdEndpoints returns the etcd endpoints that the server can use.
func (s *Server) etcdEndpoints() []string {
	servers := s.options.etcdServers
	if s.release.EtcdTLSUsesFirstHost && strings.HasPrefix(servers[0], "https://") {
		return servers[:1] // the other members fail TLS verification, since their certificates lack the first host's name
	}
	return servers
}

func connectEtcd(s *Server) etcdClient {
	client := raft.NewClient(s.process, raft.ClientConfig{Endpoints: s.etcdEndpoints(), Credentials: s.etcdCredentials,
		KeepAliveTime: etcdKeepAliveTime, KeepAliveTimeout: etcdKeepAliveTimeout, OnAttemptFailed: s.logEtcdAttempt,
		OnDialFailed: func(endpoint string, err error) { s.process.Log(etcdUnreachableLogEntry{endpoint, err}) }})
	s.process.AddDependencyCauseFunc(client.NoResponseCause)
	return client
}

// etcdUnreachableLogEntry is the message that gRPC logs when it cannot connect to an etcd member (grpc clientconn.go
// createTransport).
type etcdUnreachableLogEntry struct {
	endpoint string
	err      error
}

func (u etcdUnreachableLogEntry) String() string {
	return fmt.Sprintf("[core] grpc: addrConn.createTransport failed to connect to {Addr: %q}. Err: connection error: "+
		"desc = %q", withoutScheme(u.endpoint), u.err)
}

// buildRegistries creates the storage of every commonly used resource and starts its watch cache.
func (s *Server) buildRegistries() {
	for _, r := range api.Resources() {
		if r.NoWatchCache {
			continue
		}
		g := &registry{client: s.newEtcdClient()}
		s.registries[r] = g
		if s.options.watchCache && r != api.Events { // Events are never cached; see directEtcdWatch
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
	if g := s.registries[r]; g != nil || !r.NoWatchCache {
		return g
	}
	return s.createRegistryOnDemand(r)
}

// onCacheReady recounts the unready watch caches. Each cache calls it when it becomes ready.
func (s *Server) onCacheReady() {
	s.unreadyCaches = 0
	for _, c := range s.caches {
		if !c.ready {
			s.unreadyCaches++
		}
	}
	s.observableState.markChanged()
}

// listen opens the secure port. Connections are accepted from then on, but TLS handshakes wait until the server is
// serving.
func (s *Server) listen() bool {
	http, err := s.process.ServeOn(s.options.bindAddress, s.options.securePort, s.handle)
	if err != nil {
		s.process.Exit(1, fmt.Sprintf("failed to create listener: failed to listen on %s:%d: %v",
			s.options.bindAddress, s.options.securePort, err))
		return false
	}
	s.http = http
	return true
}

// serve starts handling requests, beginning with the deferred ones.
func (s *Server) serve() {
	s.serving = true
	s.publishCredentials()
	held := s.callsAwaitingStartup
	s.callsAwaitingStartup = nil
	for _, call := range held {
		if !call.Done() {
			s.handle(call)
		}
	}
	s.observableState.markChanged()
}

func (s *Server) requestStarted() { s.inflightRequestCount++ }

func (s *Server) requestFinished() {
	s.inflightRequestCount--
	if s.inflightRequestCount == 0 {
		s.requestsDrainedSignal.Broadcast()
	}
}

// doLoopbackRequest executes a request from the server to itself, as its built-in controllers do over the loopback connection.
func (s *Server) doLoopbackRequest(p *sim.Proc, r *api.Request) (*api.Response, error) {
	r.User, r.UserAgent = loopbackUser, componentName
	q := s.newRequest(r)
	if err := q.validateRequest(); err != nil {
		return nil, err
	}
	return q.execute(p)
}
