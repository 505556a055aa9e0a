package controllers

import (
	"fmt"
	"math/big"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Options holds the values of the kube-controller-manager flags that ksim models
// (cmd/kube-controller-manager/app/options, v1.36).
type Options struct {
	Kubeconfig               string
	Master                   string
	AuthenticationKubeconfig string
	Serving                  controlplane.SecureServing
	BindAddress              string
	SecurePort               int
	InsecurePort             int // --port in releases that have it; 0 disables it
	LeaderElection           controlplane.LeaderElectionConfig
	RateLimit                controlplane.RateLimit // rate limit of each controller's client
	Controllers              []string               // controllers to run: '*', "name" to enable one, "-name" to disable one
	HPA                      HPAOptions
	nodeIPAMErr              error // why the node IPAM controller cannot start

	NodeMonitorPeriod         time.Duration
	NodeMonitorGracePeriod    time.Duration
	NodeStartupGracePeriod    time.Duration
	NodeEvictionRate          fixedPointDecimal // nodes per 1,000,000s
	SecondaryNodeEvictionRate fixedPointDecimal
	LargeClusterSizeThreshold int32
	UnhealthyZoneThreshold    fixedPointDecimal
	PodEvictionTimeout        time.Duration
	EnableTaintManager        bool

	TerminatedPodGCThreshold        int32
	ConcurrentDeploymentSyncs       int32
	ConcurrentReplicaSetSyncs       int32
	ConcurrentDaemonSetSyncs        int32
	ConcurrentStatefulSetSyncs      int32
	ConcurrentJobSyncs              int32
	ConcurrentGCSyncs               int32
	ConcurrentNamespaceSyncs        int32
	ConcurrentServiceEndpointSyncs  int32
	EndpointSliceUpdatesBatchPeriod time.Duration
	MaxEndpointsPerSlice            int32
	ConcurrentEndpointSyncs         int32
	ConcurrentCronJobSyncs          int32
	ConcurrentRCSyncs               int32
	EndpointUpdatesBatchPeriod      time.Duration
	ConcurrentResourceQuotaSyncs    int32
	ResourceQuotaSyncPeriod         time.Duration
	ClusterSigningCA                hardware.KeyPairFiles // the CA that signs CSRs; without files, signing is disabled
	RootCAFile                      string                // the CA bundle that pods get; "" means that of the kubeconfig
	TokenKeyFile                    string                // the key that signs the tokens in Secrets; "" disables the tokens controller
	SigningDuration                 time.Duration
	MirroringConcurrentSyncs        int32
	MirroringUpdatesBatchPeriod     time.Duration
	MirroringMaxEndpointsPerSubset  int32

	shouldDeleteLast func(*corev1.Pod) bool // selects pods that a scale-down should delete last; set by Main, not by a flag
}

// fixedPointDecimal is a fixed-point number with six decimal places. For example, --node-eviction-rate=0.1 is stored as
// 100,000.
type fixedPointDecimal int64

func (d *fixedPointDecimal) String() string { return big.NewRat(int64(*d), 1_000_000).FloatString(6) }
func (d *fixedPointDecimal) Type() string   { return "float32" }

// Set parses a decimal number.
func (d *fixedPointDecimal) Set(text string) error {
	number, ok := new(big.Rat).SetString(text)
	if !ok {
		return fmt.Errorf("strconv.ParseFloat: parsing %q: invalid syntax", text)
	}
	number.Mul(number, big.NewRat(1_000_000, 1))
	*d = fixedPointDecimal(new(big.Int).Quo(number.Num(), number.Denom()).Int64())
	return nil
}

// newOptions returns the default options of a release.
func newOptions(release *api.Release) *Options {
	return &Options{
		SecurePort:     10257, // KubeControllerManagerPort in pkg/cluster/ports
		LeaderElection: controlplane.DefaultLeaderElection("kube-controller-manager", release),
		// 20 QPS and a burst of 30, the defaults in every release (pkg/controller/apis/config/v1alpha1/defaults.go).
		RateLimit: controlplane.RateLimit{QPS: 20_000, Burst: 30}, Controllers: []string{"*"},
		// 5s, the default in cloud-provider config/v1alpha1/defaults.go.
		NodeMonitorPeriod:      5 * time.Second,
		NodeMonitorGracePeriod: release.NodeMonitorGracePeriod,
		// 60s, the default in pkg/controller/nodelifecycle/config/v1alpha1/defaults.go.
		NodeStartupGracePeriod: time.Minute,
		// 0.1, 0.01, 50 and 0.55, the defaults in cmd/kube-controller-manager/app/options/nodelifecyclecontroller.go.
		NodeEvictionRate: 100_000, SecondaryNodeEvictionRate: 10_000, LargeClusterSizeThreshold: 50,
		UnhealthyZoneThreshold: 550_000,
		// 5m, the default up to v1.26 (pkg/controller/nodelifecycle/config/v1alpha1/defaults.go).
		PodEvictionTimeout: 5 * time.Minute, EnableTaintManager: true,
		// Each controller's defaults, from pkg/controller/*/config/v1alpha1/defaults.go in v1.36.
		TerminatedPodGCThreshold: 12500, ConcurrentDeploymentSyncs: 5, ConcurrentReplicaSetSyncs: 5,
		ConcurrentDaemonSetSyncs: 2, ConcurrentStatefulSetSyncs: 5, ConcurrentJobSyncs: 5, ConcurrentGCSyncs: 20,
		ConcurrentNamespaceSyncs: 10, ConcurrentServiceEndpointSyncs: 5, MaxEndpointsPerSlice: 100,
		ConcurrentEndpointSyncs: 5, ConcurrentCronJobSyncs: 5, ConcurrentRCSyncs: 5,
		ConcurrentResourceQuotaSyncs: 5, ResourceQuotaSyncPeriod: 5 * time.Minute,
		SigningDuration:          365 * 24 * time.Hour, // the default in pkg/controller/certificates/signer/config
		MirroringConcurrentSyncs: 5, MirroringMaxEndpointsPerSubset: 1000,
	}
}

// flags returns the release's flag set, bound to o. Parsing --feature-gates modifies release.
func (o *Options) flags(release *api.Release) *controlplane.Flags {
	f := controlplane.NewFlags("kube-controller-manager", release.Minor)
	f.StringVar(&o.Kubeconfig, "kubeconfig", "", "")
	f.StringVar(&o.Master, "master", "", "")
	f.StringVar(&o.AuthenticationKubeconfig, "authentication-kubeconfig", "", "")
	o.Serving.AddFlags(f.FlagSet)
	f.StringVar(&o.ClusterSigningCA.CertFile, "cluster-signing-cert-file", "", "")
	f.StringVar(&o.ClusterSigningCA.KeyFile, "cluster-signing-key-file", "", "")
	f.StringVar(&o.RootCAFile, "root-ca-file", "", "")
	f.StringVar(&o.TokenKeyFile, "service-account-private-key-file", "", "")
	f.DurationVar(&o.SigningDuration, "cluster-signing-duration", o.SigningDuration, "")
	f.StringVar(&o.BindAddress, "bind-address", "0.0.0.0", "")
	f.IntVar(&o.SecurePort, "secure-port", o.SecurePort, "")
	if release.HasFlag("kube-controller-manager", "port") {
		f.IntVar(&o.InsecurePort, "port", 10252, "") // InsecureKubeControllerManagerPort in v1.16 pkg/master/ports
	}
	controlplane.AddLeaderElectionFlags(f, release, "kube-controller-manager", &o.LeaderElection)
	f.Var(&o.RateLimit.QPS, "kube-api-qps", "")
	f.IntVar(&o.RateLimit.Burst, "kube-api-burst", o.RateLimit.Burst, "")
	f.StringSliceVar(&o.Controllers, "controllers", o.Controllers, "")
	f.DurationVar(&o.NodeMonitorPeriod, "node-monitor-period", o.NodeMonitorPeriod, "")
	f.DurationVar(&o.NodeMonitorGracePeriod, "node-monitor-grace-period", o.NodeMonitorGracePeriod, "")
	f.DurationVar(&o.NodeStartupGracePeriod, "node-startup-grace-period", o.NodeStartupGracePeriod, "")
	f.Var(&o.NodeEvictionRate, "node-eviction-rate", "")
	f.Var(&o.SecondaryNodeEvictionRate, "secondary-node-eviction-rate", "")
	f.Int32Var(&o.LargeClusterSizeThreshold, "large-cluster-size-threshold", o.LargeClusterSizeThreshold, "")
	f.Var(&o.UnhealthyZoneThreshold, "unhealthy-zone-threshold", "")
	if release.PodEvictionTimeoutFlag {
		f.DurationVar(&o.PodEvictionTimeout, "pod-eviction-timeout", o.PodEvictionTimeout, "")
		f.BoolVar(&o.EnableTaintManager, "enable-taint-manager", o.EnableTaintManager, "")
	}
	for name, v := range map[string]*int32{ // any order: pflag sorts the flags
		"terminated-pod-gc-threshold": &o.TerminatedPodGCThreshold,
		"concurrent-deployment-syncs": &o.ConcurrentDeploymentSyncs,
		"concurrent-replicaset-syncs": &o.ConcurrentReplicaSetSyncs, "concurrent-gc-syncs": &o.ConcurrentGCSyncs,
		"concurrent-namespace-syncs":                  &o.ConcurrentNamespaceSyncs,
		"concurrent-statefulset-syncs":                &o.ConcurrentStatefulSetSyncs,
		"concurrent-daemonset-syncs":                  &o.ConcurrentDaemonSetSyncs,
		"concurrent-job-syncs":                        &o.ConcurrentJobSyncs,
		"concurrent-service-endpoint-syncs":           &o.ConcurrentServiceEndpointSyncs,
		"max-endpoints-per-slice":                     &o.MaxEndpointsPerSlice,
		"concurrent-endpoint-syncs":                   &o.ConcurrentEndpointSyncs,
		"concurrent-cron-job-syncs":                   &o.ConcurrentCronJobSyncs,
		"concurrent-rc-syncs":                         &o.ConcurrentRCSyncs,
		"concurrent-resource-quota-syncs":             &o.ConcurrentResourceQuotaSyncs,
		"mirroring-concurrent-service-endpoint-syncs": &o.MirroringConcurrentSyncs,
		"mirroring-max-endpoints-per-subset":          &o.MirroringMaxEndpointsPerSubset,
	} {
		f.Int32Var(v, name, *v, "")
	}
	f.DurationVar(&o.EndpointSliceUpdatesBatchPeriod, "endpointslice-updates-batch-period", 0, "")
	f.DurationVar(&o.ResourceQuotaSyncPeriod, "resource-quota-sync-period", o.ResourceQuotaSyncPeriod, "")
	f.DurationVar(&o.EndpointUpdatesBatchPeriod, "endpoint-updates-batch-period", 0, "")
	f.DurationVar(&o.MirroringUpdatesBatchPeriod, "mirroring-endpointslice-updates-batch-period", 0, "")
	o.HPA.addFlags(f)
	gates := newFeatureGates(release)
	f.Var(gates, "feature-gates", "")
	f.RestrictModeledValues("feature-gates", func(name string) bool { return gates.values[name] != nil })
	o.addFlagChecks(f, release)
	return f
}

// Flags returns the sorted names of a release's kube-controller-manager flags: those that are modeled, and those that
// are accepted but ignored.
func Flags(release *api.Release) (modelled, accepted []string) {
	return FlagSet(release).Names()
}
