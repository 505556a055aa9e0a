package apiserver

import (
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models the lifecycle of the kube-apiserver process (cmd/kube-apiserver/app/server.go, apiserver
// pkg/server/genericapiserver.go, hooks.go, v1.36): startup phases, post-start hooks and shutdown. The phase durations
// are measured rather than modeled: /readyz succeeds 2.8 to 4.8s after the start, and requests are served after about
// half of that. Leaves out: the wait for open watches while the whole machine shuts down, so a real reboot can take up to a minute
// longer; and the 429 responses of --shutdown-send-retry-after while the last requests finish.

// Startup timing. The total time to readiness is random between minStartupDuration and maxStartupDuration; the milestones are in
// thousandths of it. Measured on three-node control planes: the port opens after 0.2s, the first responses come after
// 1.4s of 2.9s, and requests get 403 until shortly before the end.
const (
	minStartupDuration, maxStartupDuration           = 2800 * time.Millisecond, 4750 * time.Millisecond
	portOpenStartupPermille                          = 60
	servingStartMinPermille, servingStartMaxPermille = 420, 560
	rbacReadyMinPermille, rbacReadyMaxPermille       = 640, 920
	// shutdownHookTimeout limits each pre-shutdown hook to twice the endpoint interval (kubernetesservice/controller.go
	// Stop).
	shutdownHookTimeout    = 20 * time.Second
	serviceIPRepairTimeout = time.Minute // as in ipallocator/controller/repair.go and RunUntil in server.go
	ipRepairRetryDelay     = time.Second
	readyPollInterval      = 100 * time.Millisecond // as in Run in kubernetesservice/controller.go
	exitFatal              = 255                    // the exit status of klog.Fatal
	ipRepairFailedMessage  = `PostStartHook "start-service-ip-repair-controllers" failed: ` +
		"unable to perform initial IP and Port allocation check"
)

// run performs the server's startup sequence until it is ready.
func (s *Server) run(p *sim.Proc) {
	began := p.Now()
	pace := s.random.Between(minStartupDuration, maxStartupDuration)
	untilMilestone := func(permille int64) time.Duration { // returns the time remaining until a startup milestone
		return began.Add(pace * time.Duration(permille) / 1000).Sub(p.Now())
	}
	p.Sleep(untilMilestone(portOpenStartupPermille))
	if !s.listen() || !s.connectEtcd(p) {
		return
	}
	connected := p.Now()
	// time spent waiting for etcd does not count toward startup
	began += connected - began.Add(pace*portOpenStartupPermille/1000)
	s.buildRegistries()
	serve := servingStartMinPermille + s.random.Int64N(servingStartMaxPermille-servingStartMinPermille)
	roles := rbacReadyMinPermille + s.random.Int64N(rbacReadyMaxPermille-rbacReadyMinPermille)
	p.Sleep(untilMilestone(serve))
	s.configureAuthorizers()
	s.rbacSynced = !s.rbacEnabled
	s.readStaticTokens()
	s.rbacBootstrapped = s.rbacSynced
	s.serve()
	s.markPostStartHooksDone(postStartHooks, slices.Concat(hooksThatReadEtcd, hooksThatFinishLast)...)
	s.scope.Go("repair", s.repairServiceIPs)
	s.scope.Go("compactor", s.runCompactor)
	p.Sleep(untilMilestone(roles))
	s.awaitRBACSync(p)
	if !s.bootstrap(p) {
		return
	}
	p.Sleep(untilMilestone(1000))
	s.awaitCaches(p)
	s.allHooksFinished = true
	s.observableState.markChanged()
	s.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "Serving", Object: "machine/" + s.machineName,
		Message: "kube-apiserver on " + s.machineName + " has started up."})
	s.scope.Go("kubernetes service", s.endpointReconciler.run)
	s.scope.Go("system namespaces", s.runNamespaceController)
	s.scope.Go("identity", s.runIdentityLease)
	s.scope.Go("peer lease", s.runPeerLease)
}

// The post-start hooks that stay unfinished without etcd, as recorded from a v1.34 server that started without quorum. All
// other hooks finish at once.
var (
	// hooksThatReadEtcd lists the post-start hooks that finish once repairServiceIPs has read from etcd.
	hooksThatReadEtcd = []string{"start-apiextensions-controllers", "crd-informer-synced", "start-service-ip-repair-controllers",
		"priority-and-fairness-config-producer", "start-kubernetes-service-cidr-controller"}
	hooksThatFinishLast = []string{priorityClassesHookName, "bootstrap-controller", "apiservice-registration-controller",
		"apiservice-discovery-controller"}
)

// markPostStartHooksDone marks the post-start hooks in all as done, unless they are also in except.
func (s *Server) markPostStartHooksDone(all []string, except ...string) {
	for _, hook := range all {
		if !slices.Contains(except, hook) {
			s.finishedPostStartHooks[hook] = true
		}
	}
}

// connectEtcd creates the two health check clients and waits for the first to connect. The process exits if that takes
// more than 20s. A member that has had no quorum since it started does not respond, and counts as not connected.
func (s *Server) connectEtcd(p *sim.Proc) bool {
	s.etcdHealth = &etcdCheck{name: "etcd", server: s, client: s.newEtcdClient(), timeout: s.options.etcdHealthTimeout,
		lastErr: errEtcdNotChecked}
	s.etcdReadiness = &etcdCheck{name: "etcd-readiness", server: s, client: s.newEtcdClient(),
		timeout: s.options.etcdReadyTimeout, lastErr: errEtcdNotChecked}
	s.connectingToEtcd = true
	if s.etcdHealth.client.WaitConnected(p, etcdDialTimeout) != nil {
		s.exitWithoutStorage("context deadline exceeded")
		return false
	}
	s.connectingToEtcd = false
	if s.sigtermPending {
		s.terminate()
	}
	return true
}

// exitWithoutStorage ends a server that cannot create its first etcd client.
func (s *Server) exitWithoutStorage(why string) {
	message := "error creating storage factory: " + why
	if s.release.MasterLeasesConnectFirst {
		s.process.Exit(exitFatal, "Error creating leases: "+message)
	} else {
		s.process.Exit(1, message)
	}
}

// repairServiceIPs is the post-start hook that makes the process exit if it cannot read the Services within a minute.
func (s *Server) repairServiceIPs(p *sim.Proc) {
	deadline := p.Now().Add(serviceIPRepairTimeout)
	client := s.registryOf(api.Services).client
	for {
		prefix := api.Services.EtcdPrefix
		_, err := client.Range(p, &raft.RangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix)},
			deadline.Sub(p.Now()))
		if err == nil {
			s.markPostStartHooksDone(hooksThatReadEtcd)
			return
		}
		if p.Now() >= deadline {
			s.process.Exit(exitFatal, ipRepairFailedMessage)
			return
		}
		p.Sleep(min(ipRepairRetryDelay, deadline.Sub(p.Now())))
	}
}

// awaitRBACSync waits until the watch caches of roles and bindings, which the authorizer reads, are ready.
func (s *Server) awaitRBACSync(p *sim.Proc) {
	for _, r := range [...]*api.Resource{api.Roles, api.RoleBindings, api.ClusterRoles, api.ClusterRoleBindings} {
		s.awaitCache(p, s.registryOf(r).cache)
	}
	s.rbacSynced = true
	s.observableState.markChanged()
}

func (s *Server) awaitCaches(p *sim.Proc) {
	for _, c := range s.caches {
		s.awaitCache(p, c)
	}
}

func (s *Server) awaitCache(p *sim.Proc, c *watchCache) {
	if c == nil || c.ready {
		return
	}
	ready := sim.NewFuture[struct{}]()
	c.onReady(func() { ready.Resolve(struct{}{}, nil) })
	_, _ = ready.Await(p, sim.NoTimeout) // cannot fail: the wait has no deadline
}

// terminate handles SIGTERM. The pre-shutdown hooks run in sequence while the server keeps serving. It then stops
// accepting connections, waits up to the request timeout for in-flight requests and open watches, and exits.
//
// Watches rarely end in that time, so a kubelet usually kills the server after 30 s. A real v1.34 server exited within 1 s without
// clients, and after 63 s while a scheduler was watching (Run in apiserver pkg/server/genericapiserver.go). When the whole
// machine shuts down, ksim's server does not wait for watches; how long a real one delays a reboot was not measured.
func (s *Server) terminate() {
	if s.connectingToEtcd { // SIGTERM does not interrupt that wait (measured with v1.34)
		s.sigtermPending = true
		return
	}
	if s.terminating {
		return
	}
	s.terminating = true
	s.observableState.markChanged()
	s.scope.Go("shutdown", func(p *sim.Proc) {
		began := p.Now()
		s.preShutdown(p)
		p.Sleep(began.Add(s.options.shutdownDelay).Sub(p.Now()))
		if s.http != nil {
			s.http.Drain()
		}
		s.awaitRequestsAndWatches(p)
		s.closeAllWatches()
		if s.http != nil {
			s.http.Close()
		}
		s.process.Exit(0, "")
	})
}

// awaitRequestsAndWatches blocks a stopping server until its requests and watches have ended or their time is up.
func (s *Server) awaitRequestsAndWatches(p *sim.Proc) {
	requestDeadline := p.Now().Add(s.options.requestTimeout)
	watchDeadline := requestDeadline
	switch {
	case !s.release.ShutdownWaitsForWatches || s.options.shutdownWatchGracePeriod > 0 || s.process.Machine().Stopping():
		s.closeAllWatches()
		watchDeadline = p.Now()
	case s.options.shutdownSendsRetryAfter:
		watchDeadline = p.Now().Add(shutdownTimeoutWithRetryAfter)
	}
	for {
		deadline := p.Now()
		if s.hasWatches() {
			deadline = max(deadline, watchDeadline)
		}
		if s.inflightRequestCount > 0 {
			deadline = max(deadline, requestDeadline)
		}
		if deadline == p.Now() {
			return
		}
		s.requestsDrainedSignal.Wait(p, min(shutdownPollInterval, deadline.Sub(p.Now())))
	}
}

const (
	// shutdownPollInterval is how often a stopping server checks whether its streams have ended (net/http's shutdownPollIntervalMax).
	shutdownPollInterval = 500 * time.Millisecond
	// shutdownTimeoutWithRetryAfter is how long a server with --shutdown-send-retry-after waits for its watches (genericapiserver.go).
	shutdownTimeoutWithRetryAfter = 2 * time.Second
)

func (s *Server) hasWatches() bool {
	for _, c := range s.caches {
		if c.watchers.all.first != nil {
			return true
		}
	}
	return s.uncachedWatchCount > 0
}

func (s *Server) closeAllWatches() {
	for _, c := range s.caches {
		c.watchers.closeAll()
	}
}

// preShutdown runs the pre-shutdown hooks. Without etcd, each one runs until its timeout, so together they exceed the
// 30s after which the container is killed.
func (s *Server) preShutdown(p *sim.Proc) {
	if s.etcd == nil {
		return
	}
	s.endpointReconciler.removeSelf(p)
	if s.release.PeerDiscovery {
		// Mirrors RemoveLease in pkg/controlplane/reconcilers/peer_endpoint_lease.go.
		s.runShutdownHook(p, "leave peers", func(p *sim.Proc) { _ = s.deleteLeaseKey(p, peerLeasePrefix+s.machineName) })
	}
}

// runShutdownHook runs a pre-shutdown hook and waits for it for at most shutdownHookTimeout. Shutdown continues either
// way, with its original trace cause.
func (s *Server) runShutdownHook(p *sim.Proc, name string, body func(p *sim.Proc)) {
	why := s.scope.Kernel().Cause()
	done := sim.NewFuture[struct{}]()
	s.scope.Go(name, func(p *sim.Proc) {
		body(p)
		done.Resolve(struct{}{}, nil)
	})
	_, _ = done.Await(p, shutdownHookTimeout)
	p.SetCause(why)
}

// deleteLeaseKey deletes an etcd key that advertises this server to others.
func (s *Server) deleteLeaseKey(p *sim.Proc, key string) error {
	_, err := s.etcd.Txn(p, &raft.TxnRequest{Success: []raft.RequestOp{{DeleteRange: &raft.DeleteRangeRequest{
		Key: []byte(key)}}}}, shutdownHookTimeout)
	return err
}
