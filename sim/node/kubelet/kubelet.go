package kubelet

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the kubelet's main loop (pkg/kubelet, v1.36): Kubelet.Run, syncLoop and the pod sources. Leaves out: cgroups,
// resource managers, in-place resize, and PID pressure.

const (
	relistPeriod            = time.Second      // genericPlegRelistPeriod (pkg/kubelet/kubelet.go)
	syncTickerPeriod        = time.Second      // syncLoop (pkg/kubelet/kubelet.go)
	housekeepingPeriod      = 2 * time.Second  // pkg/kubelet/kubelet.go
	backOffPeriod           = 10 * time.Second // pkg/kubelet/kubelet.go
	apiServerSyncWaitPeriod = time.Second      // WaitForAPIServerSyncPeriod (pkg/kubelet/config/apiserver.go)
	minimumGracePeriod      = 2                // in seconds (kuberuntime_manager.go minimumGracePeriodInSeconds)
)

// Kubelet holds the state of one kubelet process, from its start to its exit.
type Kubelet struct {
	serving *controlplane.SecureServing // the serving certificates of the kubelet's HTTPS server
	process *hardware.Process
	machine *hardware.Machine
	kernel  *sim.Kernel
	scope   *sim.Scope
	random  *sim.RandomStream
	config  config
	options Options
	client  api.Client
	runtime *containerd.Runtime
	events  *controlplane.EventRecorder
	// The client for Lease and Node status updates, which has no rate limit.
	heartbeatClient api.Client

	nodes    *controlplane.Informer[*corev1.Node]
	services func() *api.Snapshot // the Services that the kubelet knows; nil until it has listed them
	pods     *controlplane.Informer[*corev1.Pod]

	startedAt         sim.Time // when Main was called
	startTraceEvent   sim.EventID
	syncLoopStartTime sim.Time // the time of the first tick of the sync loop's tickers and of PLEG
	running           bool     // the sync loop has started
	podManager        podManager
	workers           podWorkers
	podResyncQueue    resyncQueue
	statusManager     statusManager
	// The last image name that passed validation, cached to avoid parsing it again.
	lastValidatedImageName string
	probes                 proberManager
	nodeStatus             nodeStatusUpdater
	runtimeHealth          runtimeHealth
	evictionManager        evictionManager
	lease                  leaseController
	staticPods             fileSource
	apiSourceReady         bool // the API server pod source has synced
	fileSourceReady        bool
	housekeepingTimer      sim.Timer
	restartBackoff         backoff // the restart backoff for containers
	pullBackoff            backoff // the backoff for image pulls
	configMapSecretCache   map[configMapOrSecretKey]*cachedConfigMapOrSecret
	lastSkippedVolumeCheck sim.Time           // when refreshSkippedVolumes last checked for changes
	pvcHostDirs            map[api.Key]string // the host directory of each PersistentVolumeClaim's volume
	plegRelistQueue        relistQueue
	shutdown               nodeShutdown
	hostIPs                []corev1.HostIP // the hostIPs value shared by all pod statuses on this node

	apiServerURL string // see APIServerURL
}

// Main is the kubelet's main function. The process exits with status 1 if its flags or files are invalid.
func Main(p *hardware.Process, argv []string, options Options) {
	if !controlplane.CheckEnvironment(p, "kubelet") {
		return
	}
	config, err := loadConfig(p, argv, options.Release)
	if config.printsHelpOrVersion {
		p.Exit(0, "printed its help or version")
		return
	}
	if err == nil {
		err = config.checkLabels(options.Release)
	}
	controlplane.ReportUnmodeled(p, config.unmodeled)
	if config.strictDecodeErr != nil {
		controlplane.LogError(p, "Using lenient decoding as strict decoding failed", config.strictDecodeErr)
	}
	var serving *controlplane.SecureServing
	if err == nil {
		serving, err = config.loadServingCredentials(p)
	}
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	kl := &Kubelet{process: p, machine: p.Machine(), kernel: p.Kernel(), scope: p.Scope(), options: options,
		runtime: options.Runtime, random: p.Kernel().Rand("kubelet/" + p.Machine().Name), config: config, serving: serving,
		configMapSecretCache: map[configMapOrSecretKey]*cachedConfigMapOrSecret{}}
	if err := kl.connectToAPIServer(); err != nil {
		p.Exit(1, "failed to run Kubelet: "+err.Error())
		return
	}
	if err := config.resources.checkMachine(p, &options); err != nil {
		p.Exit(1, "failed to run Kubelet: "+err.Error())
		return
	}
	if err := config.checkManagerCheckpoints(p.Machine().Disk()); err != nil {
		p.Exit(1, "Failed to start ContainerManager: "+err.Error())
		return
	}
	kl.startedAt, kl.startTraceEvent = kl.kernel.Now(), kl.kernel.Cause()
	kl.restartBackoff = newBackoff(backOffPeriod, kl.config.maxCrashLoopBackoff, kl.crashBackoffResetPeriod())
	kl.pullBackoff = newBackoff(backOffPeriod, 5*time.Minute, 10*time.Minute)
	kl.hostIPs = []corev1.HostIP{{IP: kl.hostIP()}}
	kl.podManager.init()
	kl.workers.init(kl)
	kl.statusManager.init(kl)
	kl.probes.init(kl)
	kl.nodeStatus.init(kl)
	kl.lease.init(kl)
	kl.staticPods.init(kl)
	kl.podResyncQueue.kubelet = kl
	kl.podResyncQueue.random = kl.random
	kl.evictionManager.kubelet = kl
	// Replay the random draws of skipped resyncs on exit, because the next kubelet on this machine uses the same random stream.
	kl.scope.OnKill(func() { kl.randomAfterSkippedResyncs() })
	p.OnSIGTERM(func() { p.Exit(0, "terminated") })
	p.SetObservableState(kl)
	kl.machine.Clock().OnJump(kl.scope, kl.handleClockJump)
	// Measured: the initialization of a real kubelet takes a third of a second.
	kl.scope.After(kl.random.Between(310*time.Millisecond, 370*time.Millisecond), "kubelet run", kl.startIfRuntimeResponds)
}

// startIfRuntimeResponds starts the kubelet if the container runtime responds, and exits otherwise (PreInitRuntimeService).
func (kl *Kubelet) startIfRuntimeResponds() {
	if err := kl.config.checkEndpoints(); err != nil {
		kl.process.Exit(1, "failed to run Kubelet: "+err.Error())
		return
	}
	if up, _ := kl.runtime.Up(); up {
		kl.run()
		return
	}
	kl.scope.Go("validate runtime", func(p *sim.Proc) {
		if err := kl.runtime.Version(p); err != nil {
			kl.kernel.SetCause(kl.runtime.DownCause())
			kl.process.Exit(1, "failed to run Kubelet: "+invalidEndpointError("runtime", kl.config.runtimeEndpoint, err).Error())
			return
		}
		kl.run()
	})
}

func (kl *Kubelet) connectToAPIServer() error {
	if kl.options.Client != nil {
		return kl.initAPIClients(kl.options.Client(kl.process))
	}
	config, err := controlplane.ReadKubeconfig(kl.process, kl.config.kubeconfig)
	if err != nil && kl.config.bootstrapKubeconfig == "" {
		return err
	}
	if err != nil {
		return kl.bootstrapError(fmt.Errorf("unable to read existing bootstrap client config from %s: %w", kl.config.kubeconfig, err))
	}
	// An expired client certificate is fatal: the node would have to join the cluster again.
	if config.TLS != nil && config.TLS.Chain.First().Expired(kl.machine.Clock().Now()) {
		if !config.TLS.Chain.First().Expired(kl.kernel.WallClockTime(kl.kernel.Now())) {
			kl.kernel.SetCause(kl.machine.Clock().LastJumpCause())
		}
		return kl.bootstrapError(fmt.Errorf("part of the existing bootstrap client certificate in %s is expired: %v", kl.config.kubeconfig,
			config.TLS.Chain[0].NotAfter.UTC()))
	}
	if config.TLS != nil && len(config.TLS.Chain) > 0 {
		kl.storeClientCertificate(config.TLS.Chain.First())
	}
	config.UserAgent = "kubelet/" + kl.options.Release.Version()
	kl.apiServerURL = config.Server
	return kl.initAPIClients(controlplane.NewClient(kl.process, config))
}

// APIServerURL returns the server that the kubelet has read from its kubeconfig, or "" if it has none. It is for observers.
func (kl *Kubelet) APIServerURL() string { return kl.apiServerURL }

// storeClientCertificate creates the file for the rotated client certificate if it is missing. The real kubelet requests a new certificate
// (client-go util/certificate, v0.34); ksim stores the current one.
func (kl *Kubelet) storeClientCertificate(own hardware.Certificate) {
	const path = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	if disk := kl.machine.Disk(); !disk.Exists(path) {
		_ = disk.WriteFile(path, append(own.PEM(), hardware.PrivateKeyPEM(own.Key)...)) // if the disk is full, the kubelet runs without the file
	}
}

// crashBackoffResetPeriod returns how long a container must run for its restart backoff to reset: twice the maximum backoff
// (client-go flowcontrol hasExpired), or a fixed 10 minutes from v1.32 on (pkg/kubelet/kubelet.go).
func (kl *Kubelet) crashBackoffResetPeriod() time.Duration {
	if kl.options.Release.FixedBackoffReset {
		return 10 * time.Minute
	}
	return 2 * kl.config.maxCrashLoopBackoff
}

// run starts all of the kubelet's background loops, like upstream's Kubelet.Run.
func (kl *Kubelet) run() {
	selector := fields.OneTermEqualSelector("metadata.name", kl.config.nodeName)
	kl.nodes = controlplane.NewInformer[*corev1.Node](kl.client, controlplane.InformerConfig{Resource: api.Nodes,
		Fields: selector})
	kl.nodeStatus.watch(kl.nodes)
	kl.nodes.Start()
	services := controlplane.SnapshotInformerConfig{Resource: api.Services, Index: kl.options.SharedServiceIndex,
		UseServerSnapshots: kl.options.SharedServiceIndex != nil}
	if kl.options.Release.ServiceFieldSelectors { // skip headless Services, which add no environment variables to pods
		services.Fields = fields.OneTermNotEqualSelector("spec.clusterIP", corev1.ClusterIPNone)
	}
	kl.services = controlplane.StartPassiveInformer[*corev1.Service](kl.client, services)
	kl.scope.After(apiServerSyncWaitPeriod, "api source", kl.waitForNode)
	kl.recordNodeEvent(corev1.EventTypeNormal, "Starting", "Starting kubelet.", sim.Event{Level: sim.LevelDetail})
	kl.recordNodeEvent(corev1.EventTypeNormal, "NodeAllocatableEnforced", "Updated Node Allocatable limit across pods",
		sim.Event{Level: sim.LevelDetail})
	kl.syncLoopStartTime = kl.kernel.Now()
	kl.runtimeHealth.start(kl)
	kl.running = true
	kl.runtime.Subscribe(kl.scope, kl.runtimeChanged)
	kl.evictionManager.start()
	kl.staticPods.start()
	if kl.options.Release.NodeLeases {
		kl.lease.start()
	}
	kl.nodeStatus.start()
	kl.statusManager.start()
	kl.shutdown.init(kl)
	if kl.config.requestsServingCertificate() {
		kl.scope.Go("serving certificate", kl.rotateServingCertificate)
	}
	kl.serve()
	kl.serveHealth()
}

// waitForNode starts the pod watch once the Node informer has synced, which upstream checks every second
// (pkg/kubelet/config/apiserver.go). An empty list also counts as synced.
func (kl *Kubelet) waitForNode() {
	if !kl.nodes.HasSynced() {
		// Continue at the first once-per-second check after the list arrives.
		kl.nodes.OnSync(func() {
			kl.scope.At(tickAtOrAfter(kl.syncLoopStartTime, kl.kernel.Now(), apiServerSyncWaitPeriod), "api source", kl.watchPods)
		})
		return
	}
	kl.watchPods()
}

func (kl *Kubelet) watchPods() {
	kl.pods = controlplane.NewInformer[*corev1.Pod](kl.client, controlplane.InformerConfig{Resource: api.Pods,
		Fields: fields.OneTermEqualSelector("spec.nodeName", kl.config.nodeName)})
	kl.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd: func(pod *corev1.Pod) {
			if kl.apiSourceReady {
				kl.podAdded(pod)
			}
		},
		OnUpdate: kl.podUpdated,
		OnDelete: func(pod *corev1.Pod, _ bool) { kl.podRemoved(pod) },
		// An etcd restore may have reverted a status update that the watch had not delivered yet.
		OnUnchanged: kl.statusManager.onPodObserved,
	})
	kl.pods.OnSync(func() {
		kl.addInitialPods()
		kl.apiSourceReady = true
		kl.scheduleHousekeeping()
	})
	kl.pods.Start()
}

// sourcesReady reports whether all pod sources have synced. Nothing is cleaned up before then.
func (kl *Kubelet) sourcesReady() bool { return kl.apiSourceReady && kl.fileSourceReady }

// tickAtOrAfter returns the first tick at or after t of a ticker that starts at phase.
func tickAtOrAfter(phase, t sim.Time, period time.Duration) sim.Time {
	if t <= phase {
		return phase
	}
	n := (t.Sub(phase) + period - 1) / period
	return phase.Add(n * period)
}

// tickAtOrBefore returns the last tick at or before t of a ticker that starts at phase, or phase minus one period if t is
// earlier.
func tickAtOrBefore(phase, t sim.Time, period time.Duration) sim.Time {
	if t < phase {
		return phase.Add(-period)
	}
	return phase.Add(t.Sub(phase) / period * period)
}

func (kl *Kubelet) logError(message string, err error, more ...string) {
	controlplane.LogError(kl.process, message, err, more...)
}

func (kl *Kubelet) now() metav1.Time {
	return metav1.NewTime(kl.machine.Clock().Now().Truncate(time.Second))
}

// recordPodEvent records an Event about a pod.
func (kl *Kubelet) recordPodEvent(pod *corev1.Pod, kind, reason, message string, trace sim.Event) sim.EventID {
	return kl.recordContainerEvent(containerRef{pod, ""}, kind, reason, message, trace)
}

// containerRef identifies a container in a pod, or the pod itself if container is "".
type containerRef struct {
	pod       *corev1.Pod
	container string
}

// recordContainerEvent records an Event about a container.
func (kl *Kubelet) recordContainerEvent(c containerRef, kind, reason, message string, trace sim.Event) sim.EventID {
	return kl.events.Record(controlplane.Event{Resource: api.Pods, Object: c.pod, Container: c.container, Type: kind,
		Reason: reason, Message: message, TraceEvent: trace})
}

func (kl *Kubelet) recordNodeEvent(kind, reason, message string, trace sim.Event) sim.EventID {
	node := kl.nodeStatus.nodeFromCache()
	if node == nil {
		node = &corev1.Node{Name: kl.config.nodeName, UID: types.UID(kl.config.nodeName)}
	}
	return kl.events.Record(controlplane.Event{Resource: api.Nodes, Object: node, Type: kind, Reason: reason,
		Message:    message,
		TraceEvent: trace})
}

// emitFailureEnded emits a trace event for the end of a pod's failure, such as a failing probe or a missing Secret, and makes that event
// the current cause.
func (kl *Kubelet) emitFailureEnded(pod *corev1.Pod, message string) {
	kl.kernel.SetCause(kl.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "FailureEnded", Object: podEventName(pod), Message: message}))
}

// traceLevelFor returns the trace level for a pod's events. The cluster's own pods and those of a scenario's traffic probes are reported
// only as detail.
func traceLevelFor(pod *corev1.Pod) sim.Level {
	isTrafficProbe := strings.HasPrefix(pod.Labels["probe"], "probe-")
	if pod.Namespace == metav1.NamespaceSystem && (isStaticPod(pod) || isTrafficProbe || api.IsKubeadmWorkloadPod(pod)) {
		return sim.LevelDetail
	}
	return sim.LevelSignificant
}

func podEventName(pod *corev1.Pod) string {
	return "pod/" + pod.Namespace + "/" + pod.Name
}

func podFullName(namespace, name string) string { return name + "_" + namespace }

func isStaticPod(pod *corev1.Pod) bool {
	source := pod.Annotations[configSourceAnnotation]
	return source != "" && source != apiSourceName
}

func isMirrorPod(pod *corev1.Pod) bool {
	_, ok := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return ok
}

func isTerminalPhase(phase corev1.PodPhase) bool {
	return phase == corev1.PodFailed || phase == corev1.PodSucceeded
}

func formatPod(pod *corev1.Pod) string {
	var b strings.Builder
	b.WriteString(pod.Name)
	b.WriteByte('_')
	b.WriteString(pod.Namespace)
	b.WriteByte('(')
	b.WriteString(string(pod.UID))
	b.WriteByte(')')
	return b.String()
}
