package apiserver

import (
	"cmp"
	"time"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// options holds the kube-apiserver flags that ksim models, with their v1.36 defaults (cmd/kube-apiserver/app/options,
// pkg/kubeapiserver/options, apiserver pkg/server/options).
type options struct {
	etcdServers []string
	credentialFiles
	serving            controlplane.SecureServing
	advertiseAddress   string
	bindAddress        string
	securePort         int
	tokenAuthFile      string
	authorizationMode  []string
	requestTimeout     time.Duration
	minRequestTimeout  int
	etcdHealthTimeout  time.Duration
	etcdReadyTimeout   time.Duration
	compactionInterval time.Duration
	eventTTL           time.Duration
	leaseReuseSeconds  int64 // the value of --lease-reuse-duration-seconds
	watchCache         bool
	anonymousAuth      bool
	shutdownDelay      time.Duration
	// If positive, a stopping server closes its watches; ksim closes them all at once instead of over this period.
	shutdownWatchGracePeriod     time.Duration
	shutdownSendsRetryAfter      bool // if true, a stopping server waits only briefly for watches
	notReadyTolerationSeconds    int64
	unreachableTolerationSeconds int64
	serviceCIDR                  string
	nodePortRange                string
	endpointReconciler           string
	enabledPlugins               []string
	disabledPlugins              []string
	enableGC                     bool
	aggregatorRouting            bool
	serviceAccountIssuers        []string
}

// newFlags declares kube-apiserver's flags. Parsing them fills in o.
func newFlags(o *options, release *api.Release) *controlplane.Flags {
	f := controlplane.NewFlags("kube-apiserver", release.Minor)
	f.StringSliceVar(&o.etcdServers, "etcd-servers", nil, "")
	o.credentialFiles.addFlags(f.FlagSet)
	o.serving.AddFlags(f.FlagSet)
	f.StringVar(&o.advertiseAddress, "advertise-address", "", "")
	f.StringVar(&o.bindAddress, "bind-address", "0.0.0.0", "")
	f.IntVar(&o.securePort, "secure-port", 6443, "")
	f.StringVar(&o.tokenAuthFile, "token-auth-file", "", "")
	f.StringSliceVar(&o.authorizationMode, "authorization-mode", []string{"AlwaysAllow"}, "")
	f.DurationVar(&o.requestTimeout, "request-timeout", time.Minute, "")
	f.IntVar(&o.minRequestTimeout, "min-request-timeout", 1800, "")
	f.DurationVar(&o.etcdHealthTimeout, "etcd-healthcheck-timeout", defaultEtcdCheckTimeout, "")
	f.DurationVar(&o.etcdReadyTimeout, "etcd-readycheck-timeout", defaultEtcdCheckTimeout, "")
	f.DurationVar(&o.compactionInterval, "etcd-compaction-interval", 5*time.Minute, "")
	f.DurationVar(&o.eventTTL, "event-ttl", time.Hour, "")
	f.Int64Var(&o.leaseReuseSeconds, "lease-reuse-duration-seconds", 60, "")
	f.BoolVar(&o.anonymousAuth, "anonymous-auth", true, "")
	f.BoolVar(&o.watchCache, "watch-cache", true, "")
	f.DurationVar(&o.shutdownDelay, "shutdown-delay-duration", 0, "")
	f.DurationVar(&o.shutdownWatchGracePeriod, "shutdown-watch-termination-grace-period", 0, "")
	f.BoolVar(&o.shutdownSendsRetryAfter, "shutdown-send-retry-after", false, "")
	f.Int64Var(&o.notReadyTolerationSeconds, "default-not-ready-toleration-seconds", 300, "")
	f.Int64Var(&o.unreachableTolerationSeconds, "default-unreachable-toleration-seconds", 300, "")
	f.StringVar(&o.serviceCIDR, "service-cluster-ip-range", "10.0.0.0/24", "")
	f.StringVar(&o.nodePortRange, "service-node-port-range", "30000-32767", "")
	f.StringVar(&o.endpointReconciler, "endpoint-reconciler-type", "lease", "")
	f.Var(pluginList{&o.enabledPlugins}, "enable-admission-plugins", "")
	f.Var(pluginList{&o.disabledPlugins}, "disable-admission-plugins", "")
	o.addPluginChecks(f, release.Minor)
	f.BoolVar(&o.enableGC, "enable-garbage-collector", true, "")
	f.BoolVar(&o.aggregatorRouting, "enable-aggregator-routing", false, "")
	f.StringArrayVar(&o.serviceAccountIssuers, "service-account-issuer", nil, "")
	addFlagChecks(f, release)
	return f
}

// defaultEtcdCheckTimeout is the timeout of an etcd health check whose flag is unset or 0 (apiserver
// pkg/storage/storagebackend/factory/etcd3.go, v0.36).
const defaultEtcdCheckTimeout = 2 * time.Second

// complete sets zero timeouts, a zero event TTL and an empty authorization mode to their defaults.
func (o *options) complete() {
	if o.requestTimeout == 0 {
		o.requestTimeout = time.Minute
	}
	o.etcdHealthTimeout = cmp.Or(o.etcdHealthTimeout, defaultEtcdCheckTimeout)
	o.etcdReadyTimeout = cmp.Or(o.etcdReadyTimeout, defaultEtcdCheckTimeout)
	if o.eventTTL == 0 {
		o.eventTTL = time.Hour
	}
	if len(o.authorizationMode) == 0 {
		o.authorizationMode = []string{"AlwaysAllow"}
	}
}

// FlagSet returns kube-apiserver's flags in a release, for validating flag values before a run.
func FlagSet(release *api.Release) *controlplane.Flags { return newFlags(&options{}, release) }
