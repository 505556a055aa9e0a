package controllers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kube-controller-manager's main (cmd/kube-controller-manager/app/controllermanager.go, v1.36): flags, the
// health port, leader election, starting the controllers, a separate rate-limited client for each controller (NewClient
// in app/*.go), and the exit behavior of older releases. Leaves out: leader migration, per-controller credentials.

// manager holds the state shared by all controllers in a process. Each controller has a copy with its own client (see
// withRateLimitedClient).
type manager struct {
	credentials
	process *hardware.Process
	kernel  *sim.Kernel
	scope   *sim.Scope
	client  api.Client
	release *api.Release
	options *Options

	sharedInformers *sharedInformers

	pods       *controlplane.Informer[*corev1.Pod]
	podsByNode *controlplane.Index[*corev1.Pod]
	// pods by controller UID; orphans are indexed under orphanIndexKey(namespace)
	podsByOwner *controlplane.Index[*corev1.Pod]
	nodes       *controlplane.Informer[*corev1.Node]
	leases      *controlplane.Informer[*coordinationv1.Lease]
	replicaSets *controlplane.Informer[*appsv1.ReplicaSet]
	daemonSets  *controlplane.Informer[*appsv1.DaemonSet]
	rsByOwner   *controlplane.Index[*appsv1.ReplicaSet]

	lastTaintWriteByNode map[string]sim.EventID // by node, the last observed write that changed its evictingTaints; for tracing only
}

// sharedInformers holds the informers of a process, which use a separate client.
type sharedInformers struct {
	client          api.Client
	byResource      map[*api.Resource]any
	inCreationOrder []startableInformer
}

type startableInformer interface {
	controlplane.CacheSyncer
	Start()
}

// ObservableState is the state that a kube-controller-manager exposes to observers (hardware.Process.ObservableState).
type ObservableState struct {
	Elector          *controlplane.LeaderElector // nil if leader election is disabled or has not started
	ElectionDisabled bool                        // the controllers run without leader election
}

// IsLeader reports whether the process is running its controllers, either because it believes it is the leader or
// because leader election is disabled.
func (s *ObservableState) IsLeader() bool {
	return s.ElectionDisabled || s.Elector != nil && s.Elector.IsRunningLeaderWork()
}

// checkHealth is the check behind /healthz.
func (s *ObservableState) checkHealth() error {
	if s.Elector == nil {
		return nil
	}
	return s.Elector.Check()
}

// Main runs kube-controller-manager in process p. version selects the release, e.g. "v1.36", and argv excludes the program name.
// deleteLast, if not nil, selects pods that a scale-down should delete last. It overrides only the ordering by age and restarts.
func Main(p *hardware.Process, argv []string, version string, deleteLast func(*corev1.Pod) bool) {
	release, err := api.ParseRelease(version)
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	options := newOptions(release)
	options.shouldDeleteLast = deleteLast
	flags := options.flags(release)
	if !flags.ParseOrExit(p, argv) {
		return
	}
	options.nodeIPAMErr = options.checkNodeIPAM(flags.Value)
	config, err := clientConfig(p, options)
	if err == nil {
		err = options.RateLimit.Validate()
	}
	if err == nil {
		err = options.Serving.LoadDelegating(p)
	}
	if err == nil && release.OnlyLeaseLocks {
		err = options.LeaderElection.ValidateLockType()
	}
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	config.UserAgent = "kube-controller-manager/" + release.Version()
	run := &ObservableState{}
	check := func() error { return nil }
	if release.LeaderElectionHealthCheck {
		check = run.checkHealth
	}
	health := controlplane.ListenHealth(p, options.BindAddress, options.SecurePort, check)
	health.OnlyHealthz = true
	health.Listen(p, "", options.InsecurePort)
	if !p.Alive() {
		return
	}
	p.SetObservableState(run)
	p.Go("kube-controller-manager", func(proc *sim.Proc) {
		client := controlplane.NewClient(p, config)
		if options.AuthenticationKubeconfig != "" && options.Serving.RequestHeaderCA.Path == "" {
			if err := controlplane.ReadAuthenticationConfigMap(proc, client); err != nil {
				p.Exit(1, err.Error())
				return
			}
		}
		health.Serve()
		manager := newManager(p, client, release, options)
		if config.TLS != nil {
			manager.rootCA = config.TLS.RootCAs.PEM()
		}
		if !release.ManagerReleasesLock {
			runWithLeaderElection(proc, manager, run)
			return
		}
		manager.handleSIGTERM(run)
		manager.scope.Go("kube-controller-manager", func(proc *sim.Proc) { runWithLeaderElection(proc, manager, run) })
	})
}

// handleSIGTERM runs the controllers in a child scope, so that SIGTERM can stop them and release the lock before the
// process exits.
func (m *manager) handleSIGTERM(view *ObservableState) {
	m.scope = m.process.Scope().Child("controllers")
	m.options.LeaderElection.ReleaseOnCancel = true
	exit := func() { m.process.Exit(0, m.release.ManagerExitOnLockLoss.Message) }
	m.process.OnSIGTERM(func() {
		// a second signal exits immediately (apiserver pkg/server/signal.go)
		m.process.OnSIGTERM(func() { m.process.Exit(1, "second signal") })
		m.scope.Kill("SIGTERM")
		if view.Elector == nil {
			exit()
		} else {
			view.Elector.Stop(exit)
		}
	})
}

func clientConfig(p *hardware.Process, o *Options) (controlplane.ClientConfig, error) {
	config := controlplane.ClientConfig{User: "system:kube-controller-manager"}
	if o.Kubeconfig == "" && o.Master == "" {
		return config, controlplane.ErrNoConfiguration
	}
	if o.Kubeconfig != "" {
		var err error
		if config, err = controlplane.ReadKubeconfig(p, o.Kubeconfig); err != nil {
			return config, err
		}
	}
	if o.Master != "" {
		config.Server = o.Master
	}
	return config, nil
}

// runWithLeaderElection acquires the lock and runs the controllers while it is held. The process exits if it loses the
// lock.
func runWithLeaderElection(p *sim.Proc, m *manager, view *ObservableState) {
	election := &m.options.LeaderElection
	if !election.Enabled {
		view.ElectionDisabled = true
		m.process.NotifyObservableStateChanged()
		m.runControllers(p)
		return
	}
	if err := election.ValidateLockType(); err != nil {
		m.process.Exit(255, "error creating lock: "+err.Error()) // the exit status of klog.Fatalf
		return
	}
	// The lock's client shares the controllers' connection. It is not rate limited, because it would never reach the
	// limit.
	elector, err := controlplane.NewLeaderElector(m.process, m.client, *election)
	if err != nil {
		m.process.Exit(2, "panic: "+err.Error()) // leaderelection.RunOrDie panics
		return
	}
	view.Elector = elector
	elector.Run(p, m.runControllers)
	lost := m.release.ManagerExitOnLockLoss
	if m.release.ManagerReleasesLock {
		lost.Code = 0 // upstream's Run returns without an error
	}
	m.process.Exit(lost.Code, lost.Message)
}

func newManager(p *hardware.Process, client api.Client, release *api.Release, options *Options) *manager {
	m := &manager{process: p, kernel: p.Kernel(), scope: client.Scope(), client: client, release: release,
		options: options, sharedInformers: &sharedInformers{client: client, byResource: map[*api.Resource]any{}}}
	if !release.WatchListClient {
		m.sharedInformers.client = controlplane.WithRateLimit(client, options.RateLimit)
	}
	m.pods = informerFor[*corev1.Pod](m, api.Pods)
	m.podsByNode = m.pods.AddIndex(func(pod *corev1.Pod) string { return pod.Spec.NodeName })
	m.podsByOwner = m.pods.AddIndex(ownerOrOrphanIndexKey[*corev1.Pod])
	m.nodes = informerFor[*corev1.Node](m, api.Nodes)
	m.trackTaintWrites()
	m.leases = informerFor[*coordinationv1.Lease](m, api.Leases)
	m.replicaSets = informerFor[*appsv1.ReplicaSet](m, api.ReplicaSets)
	m.rsByOwner = m.replicaSets.AddIndex(ownerOrOrphanIndexKey[*appsv1.ReplicaSet])
	m.daemonSets = informerFor[*appsv1.DaemonSet](m, api.DaemonSets)
	return m
}

// informerFor returns the shared informer for resource, creating it on first use.
func informerFor[T api.Object](m *manager, resource *api.Resource) *controlplane.Informer[T] {
	if inf, ok := m.sharedInformers.byResource[resource].(*controlplane.Informer[T]); ok {
		return inf
	}
	inf := controlplane.NewInformer[T](m.sharedInformers.client, controlplane.InformerConfig{Resource: resource})
	m.sharedInformers.byResource[resource] = inf
	m.sharedInformers.inCreationOrder = append(m.sharedInformers.inCreationOrder, inf)
	return inf
}

// withRateLimitedClient returns a copy of m with its own rate-limited client, for use by one controller. All of that controller's
// requests, including Events, share the limit (ControllerContext.NewClient; each controller's Run calls
// StartRecordingToSink with its own client).
func (m *manager) withRateLimitedClient(controller string, limit controlplane.RateLimit) *manager {
	own := *m
	delays := m.options.RateLimit.NewDelayLog(m.scope, "kube-controller-manager", controller)
	own.client = controlplane.WithLoggedRateLimit(m.client, limit, delays)
	return &own
}

// runControllers creates all controllers and starts them and their informers.
func (m *manager) runControllers(p *sim.Proc) {
	// Give the API server some time to come up before failing.
	if err := controlplane.WaitForAPIServer(p, m.sharedInformers.client, 10*time.Second); err != nil {
		m.process.Exit(1, err.Error())
		return
	}
	if err := cmp.Or(m.loadCredentials(), m.options.nodeIPAMErr); err != nil {
		controlplane.LogError(m.process, "Error starting controllers", err)
		m.process.Exit(1, err.Error())
		return
	}
	for _, c := range m.controllers() {
		c.run()
	}
}

// whenSynced runs fn in a new process once the informers have synced, as every upstream controller's Run does.
func (m *manager) whenSynced(name string, fn func(p *sim.Proc), informers ...controlplane.CacheSyncer) {
	if m.kernel.Broken(name) {
		return
	}
	m.scope.Go(name, func(p *sim.Proc) {
		controlplane.WaitForSync(p, informers...)
		fn(p)
	})
}

// recorder returns an event recorder whose Events name component as their source.
func (m *manager) recorder(component string) *controlplane.EventRecorder {
	return controlplane.NewEventRecorder(m.client, component).WithHost("", m.process.Machine().Clock().Now)
}

// now returns the machine's wall clock time, truncated to seconds like API timestamps.
func (m *manager) now() metav1.Time {
	return metav1.NewTime(m.process.Machine().Clock().Now().Truncate(time.Second))
}

// setTraceCause makes the write that produced obj the current trace cause.
func (m *manager) setTraceCause(obj api.Object) {
	m.kernel.SetCause(api.TraceEventOfWrite(m.kernel, obj))
}

// trackTaintWrites keeps m.lastTaintWriteByNode up to date. It must be called before any controller adds its handlers.
func (m *manager) trackTaintWrites() {
	m.lastTaintWriteByNode = map[string]sim.EventID{}
	m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnUpdate: func(old, node *corev1.Node) {
			isSame := func(a, b corev1.Taint) bool { return a.MatchTaint(&b) && a.Value == b.Value }
			if !slices.EqualFunc(evictingTaints(old), evictingTaints(node), isSame) {
				m.lastTaintWriteByNode[node.Name] = api.TraceEventOfWrite(m.kernel, node)
			}
		},
		OnDelete: func(node *corev1.Node, _ bool) { delete(m.lastTaintWriteByNode, node.Name) },
	})
}

// evictingTaints returns the taints of a node that remove its pods: those with the effect NoExecute, and the out-of-service taint.
func evictingTaints(node *corev1.Node) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectNoExecute && t.Key != corev1.TaintNodeOutOfService
	})
}

// lastTaintWrite returns the trace event of the write that last changed a node's evictingTaints. If that is unknown, it returns the
// node's last write.
func (m *manager) lastTaintWrite(node *corev1.Node) sim.EventID {
	return cmp.Or(m.lastTaintWriteByNode[node.Name], api.TraceEventOfWrite(m.kernel, node))
}

// emitTraceEvent emits a trace event and makes it the current cause.
func (m *manager) emitTraceEvent(e sim.Event) sim.EventID {
	id := m.scope.Emit(e)
	m.kernel.SetCause(id)
	return id
}

// formatSeconds formats d in seconds with at most one decimal place, e.g. "53.1 s" or "50 s".
func formatSeconds(d time.Duration) string {
	tenths := int64(d.Round(100*time.Millisecond) / (100 * time.Millisecond))
	if tenths%10 == 0 {
		return fmt.Sprintf("%d s", tenths/10)
	}
	return fmt.Sprintf("%d.%d s", tenths/10, tenths%10)
}

// formatCountWithNoun formats a count with its noun, e.g. "1 pod" or "2 pods".
func formatCountWithNoun(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %s", n, strings.TrimSuffix(noun, "s")+"s")
}
