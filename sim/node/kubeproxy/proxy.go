package kubeproxy

import (
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

const (
	// ruleWriteDuration is how long writing the rules takes. An estimate for iptables-restore with the few rules of a small
	// cluster; not measured.
	ruleWriteDuration = 40 * time.Millisecond
	// 10256: the default of --healthz-port.
	healthPort = 10256
	// maxHealthySyncDelay is how long an update may be pending before /healthz fails: twice the sync period of 30s
	// (pkg/proxy/healthcheck/proxy_health.go).
	maxHealthySyncDelay = time.Minute
	// nodeLookupTimeout is how long older releases try to read their Node: six attempts, with pauses that double from 1s
	// (getNodeIPs in cmd/kube-proxy/app/server.go, v1.33).
	nodeLookupTimeout = 31 * time.Second
)

// Options specify the rule table and the Kubernetes release of a proxy.
type Options struct {
	// PodTLS and PodToken replace the files of the ServiceAccount token volume when kube-proxy runs in a pod.
	PodTLS   *hardware.TLSClient
	PodToken func() string

	Table   *RuleTable
	Release *api.Release
	// ShareWatches makes the proxy share its lists and watch events with the other proxies; see api.Subscription.
	ShareWatches bool
}

type proxy struct {
	options       Options
	process       *hardware.Process
	scope         *sim.Scope
	minSyncPeriod time.Duration // the minimum time from the end of one sync to the start of the next
	services      *controlplane.SnapshotInformer
	endpoints     *controlplane.SnapshotInformer // EndpointSlices, or Endpoints in older releases
	started       bool                           // the wait for the API server is over
	startTimer    sim.Timer                      // ends the wait for the API server, in releases where that wait times out
	exited        bool

	syncPending       bool
	syncRequestedAt   sim.Time // when the pending sync was requested
	syncDueAt         sim.Time // when the pending sync starts
	syncTimer         sim.Timer
	timerRunsSync     bool     // syncTimer runs the pending sync; otherwise catchUp does
	lastSyncEnd       sim.Time // when the last sync finished
	tokenBucketFullAt sim.Time // when the burst token bucket will be full again, in releases that have one
	hasWrittenRules   bool     // this process has written the rules at least once
}

// Main runs kube-proxy. argv excludes the program name. The process exits with status 1 if its flags are invalid, its
// kubeconfig is missing or its health port is in use.
func Main(p *hardware.Process, argv []string, options Options) {
	settings, ok := loadConfigOrExit(p, argv, options.Release)
	if !ok {
		return
	}
	config, err := controlplane.ReadKubeconfig(p, settings.kubeconfig)
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	config.UserAgent = "kube-proxy/" + options.Release.Version()
	if config.TokenFile != "" {
		config.User = serviceAccountUser
		config.TLS = options.PodTLS
		config.TokenSource = options.PodToken
	}
	x := &proxy{options: options, process: p, scope: p.Scope(), minSyncPeriod: settings.minSyncPeriod}
	x.waitForAPIServer()
	client := controlplane.NewClient(p, config)
	x.services = newInformer[*corev1.Service](x, client, api.Services)
	if options.Release.EndpointSliceProxying {
		x.endpoints = newInformer[*discoveryv1.EndpointSlice](x, client, api.EndpointSlices)
	} else {
		x.endpoints = newInformer[*corev1.Endpoints](x, client, api.Endpoints)
	}
	options.Table.writer = x
	x.scope.OnKill(x.onExit)
	x.services.Start()
	x.endpoints.Start()
}

// waitForAPIServer starts the wait during which the real kube-proxy tries to read its Node and keeps its health port closed. To save a
// request per node, ksim does not read the Node: the wait ends when an informer receives its first list.
func (p *proxy) waitForAPIServer() {
	if p.options.Release.ProxyWaitsForNode {
		p.process.Log(logMessage("Waiting for caches to sync"))
		return
	}
	p.startTimer = p.scope.After(nodeLookupTimeout, "getNodeIPs", p.finishStartup)
}

// finishStartup ends the wait for the API server and opens the health port.
func (p *proxy) finishStartup() {
	p.started = true
	p.startTimer.Stop()
	if p.options.Release.ProxyWaitsForNode {
		p.process.Log(logMessage("Caches are synced"))
	}
	controlplane.ListenHealth(p.process, "", healthPort, p.health).Serve()
}

// logMessage is a structured log line without keys.
type logMessage string

func (m logMessage) String() string { return strconv.Quote(string(m)) }

// newInformer returns an informer that requests a sync on every change.
func newInformer[T api.Object](x *proxy, client api.Client, resource *api.Resource) *controlplane.SnapshotInformer {
	return controlplane.NewSnapshotInformer[T](client, controlplane.SnapshotInformerConfig{Resource: resource, Index: IndexValues,
		UseServerSnapshots: x.options.ShareWatches, OnChange: x.onChange, CatchUp: x.catchUp, BeforeEventsResume: x.catchUpAndScheduleSync})
}

// onExit applies the syncs that were due before the process exited, and detaches the proxy from the rule table.
func (p *proxy) onExit() {
	p.catchUp()
	p.exited = true
	if p.options.Table.writer == p {
		p.options.Table.writer = nil
	}
}
