package kubelet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet/configfile"
	"ksim/sim/node/kubelet/configfile/v1beta1"
)

// Models how the kubelet parses its flags and configuration file (cmd/kubelet/app,
// pkg/kubelet/kubeletconfig/configfiles, util/codec, v1.36). config_schema.go validates the settings, and lists
// those that are read. Leaves out: the files in --config-dir.

// Options describe the machine that a kubelet runs on and the components that it depends on.
type Options struct {
	Runtime *containerd.Runtime
	Release *api.Release
	// Capacity is the machine's cpu, memory, pods and ephemeral-storage capacity. Missing resources get defaults.
	Capacity corev1.ResourceList
	// Allocatable is the part of Capacity that is available to pods. Missing resources are derived from Capacity.
	Allocatable corev1.ResourceList
	OS          corev1.OSName // the machine's operating system; "" means linux
	// IsCopyOfNode is set if the machine stands for a Node of a real cluster. The kubelet then keeps that Node's labels, which may
	// name another platform or hostname.
	IsCopyOfNode bool
	// TakeOriginalReadyTime, if set, is called when a pod becomes Ready. The first call for a pod that was copied from a real cluster
	// returns when it became Ready there.
	TakeOriginalReadyTime func(pod types.UID) (at time.Time, found bool)
	// TokenSource replaces the kubelet's TokenRequests. It returns a function that yields the current ServiceAccount token of a pod
	// that the kubelet has managed since the given time.
	TokenSource func(pod *corev1.Pod, since sim.Time) func() string
	// StoredRevision, if set, returns the etcd revision at which an object was last written, or 0 if there is no such object. It sends
	// no request. It replaces the watches that tell the kubelet that a ConfigMap or Secret has changed.
	StoredRevision func(r *api.Resource, key api.Key) int64
	// SharedServiceIndex, if set, makes the kubelet share its list and watch of Services with the other clients, which must all use
	// this index; see api.Subscription.
	SharedServiceIndex api.IndexFunc
	// Client, if set, replaces the client built from the kubeconfig. It is used in tests.
	Client func(p *hardware.Process) api.Client
}

// config is the kubelet's configuration, merged from its flags and its configuration file.
type config struct {
	kubeconfig            string
	configFile            string
	configDir             string
	nodeName              string
	nodeIP                string
	staticPodPath         string
	tlsCertFile           string
	tlsKeyFile            string
	serverTLSBootstrap    bool
	bootstrapKubeconfig   string
	certDir               string
	clientCAFile          string
	runtimeEndpoint       string
	imageEndpoint         string // "" means the same as runtimeEndpoint
	labels                map[string]string
	taints                []corev1.Taint
	registerNode          bool
	statusUpdateFrequency time.Duration
	statusReportFrequency time.Duration
	leaseDuration         time.Duration
	syncFrequency         time.Duration
	fileCheckFrequency    time.Duration
	maxPods               int64
	clusterDNS            []string
	shutdownGrace         time.Duration
	shutdownGraceCritical time.Duration
	maxCrashLoopBackoff   time.Duration

	// The policies are only compared with those in the managers' checkpoints.
	cpuManagerPolicy, memoryManagerPolicy string

	apiRateLimit        clientRateLimit
	eventRateLimit      clientRateLimit
	registerTaintsFlag  []string
	nodeLabelsFlag      []string
	file                *v1beta1.KubeletConfiguration // nil without --config
	unmodeled           []controlplane.UnmodeledSetting
	printsHelpOrVersion bool  // the kubelet only prints its help or version and exits
	strictDecodeErr     error // the strict decoding error for unknown fields in the configuration file
	resources           resourceConfig
}

// defaultConfig returns the defaults from pkg/kubelet/apis/config/v1beta1/defaults.go, v1.36.
func defaultConfig(release *api.Release) config {
	return config{
		runtimeEndpoint:       "unix://" + runtimeSocket,
		certDir:               "/var/lib/kubelet/pki",
		registerNode:          true,
		resources:             defaultResourceConfig(),
		statusUpdateFrequency: 10 * time.Second,
		statusReportFrequency: release.NodeStatusReportFrequency,
		leaseDuration:         40 * time.Second,
		syncFrequency:         time.Minute,
		cpuManagerPolicy:      "none",
		memoryManagerPolicy:   "None",
		fileCheckFrequency:    20 * time.Second,
		maxPods:               110,
		clusterDNS:            []string{defaultClusterDNS},
		maxCrashLoopBackoff:   5 * time.Minute, // MaxCrashLoopBackOff, pkg/kubelet/kubelet.go
		apiRateLimit:          clientRateLimit{release.KubeletQPS, release.KubeletBurst},
		eventRateLimit:        clientRateLimit{release.KubeletQPS, release.KubeletBurst},
	}
}

// flags declares the kubelet's flags in a minor release (cmd/kubelet/app/options, v1.36).
func (c *config) flags(minor int) *controlplane.Flags {
	f := controlplane.NewFlags("kubelet", minor)
	f.StringVar(&c.kubeconfig, "kubeconfig", c.kubeconfig, "")
	f.StringVar(&c.configFile, "config", c.configFile, "")
	f.StringVar(&c.nodeName, "hostname-override", c.nodeName, "")
	f.StringVar(&c.nodeIP, "node-ip", c.nodeIP, "")
	f.StringVar(&c.staticPodPath, "pod-manifest-path", c.staticPodPath, "")
	f.StringVar(&c.tlsCertFile, "tls-cert-file", c.tlsCertFile, "")
	f.StringVar(&c.tlsKeyFile, "tls-private-key-file", c.tlsKeyFile, "")
	f.BoolVar(&c.serverTLSBootstrap, "rotate-server-certificates", c.serverTLSBootstrap, "")
	f.StringVar(&c.bootstrapKubeconfig, "bootstrap-kubeconfig", c.bootstrapKubeconfig, "")
	f.StringVar(&c.certDir, "cert-dir", c.certDir, "")
	f.StringVar(&c.clientCAFile, "client-ca-file", c.clientCAFile, "")
	f.StringVar(&c.runtimeEndpoint, "container-runtime-endpoint", c.runtimeEndpoint, "")
	f.StringVar(&c.imageEndpoint, "image-service-endpoint", c.imageEndpoint, "")
	f.StringArrayVar(&c.nodeLabelsFlag, "node-labels", nil, "")
	f.StringSliceVar(&c.registerTaintsFlag, "register-with-taints", nil, "")
	f.BoolVar(&c.registerNode, "register-node", c.registerNode, "")
	f.DurationVar(&c.statusUpdateFrequency, "node-status-update-frequency", c.statusUpdateFrequency, "")
	f.DurationVar(&c.syncFrequency, "sync-frequency", c.syncFrequency, "")
	f.DurationVar(&c.fileCheckFrequency, "file-check-frequency", c.fileCheckFrequency, "")
	f.Int64Var(&c.maxPods, "max-pods", c.maxPods, "")
	f.StringSliceVar(&c.clusterDNS, "cluster-dns", c.clusterDNS, "")
	f.Int32Var(&c.apiRateLimit.qps, "kube-api-qps", c.apiRateLimit.qps, "")
	f.Int32Var(&c.apiRateLimit.burst, "kube-api-burst", c.apiRateLimit.burst, "")
	f.Int32Var(&c.eventRateLimit.qps, "event-qps", c.eventRateLimit.qps, "")
	f.Int32Var(&c.eventRateLimit.burst, "event-burst", c.eventRateLimit.burst, "")
	c.resources.addFlags(f)
	addFlagChecks(f)
	return f
}

// FlagSet returns the kubelet's flags in a minor release, so that values can be validated before a run.
func FlagSet(minor int) *controlplane.Flags {
	c := config{}
	return c.flags(minor)
}

// configCacheKey is the kernel memo key for the cache of parsed configurations. Most kubelets in a cluster have the same
// flags and file, so these are parsed only once.
type configCacheKey struct{}

type cachedConfig struct {
	// the release's minor version; compared by value because each machine has its own copy of the release
	minorVersion          int
	filePath, fileContent string // the path and content of the configuration file
	config                config
}

// loadConfig returns the configuration of a kubelet that is started with the given arguments.
func loadConfig(p *hardware.Process, argv []string, release *api.Release) (config, error) {
	key := strings.Join(argv, "\x00")
	known := p.Kernel().Singleton(configCacheKey{}, func() any { return map[string]*cachedConfig{} }).(map[string]*cachedConfig)
	if have := known[key]; have != nil && have.minorVersion == release.Minor && have.matchesDisk(p) {
		return have.config.withMachineDefaults(p), nil
	}
	c := defaultConfig(release)
	if err := c.load(p, argv, release.Minor); err != nil {
		return c, err
	}
	if err := c.checkPeriods(defaultConfig(release)); err != nil {
		return c, err
	}
	if !release.NodeLeases { // without Leases, every status update is posted as the heartbeat
		c.statusReportFrequency = c.statusUpdateFrequency
	}
	text, _ := p.Machine().Disk().ReadFile(c.configFile) // cannot fail: load has just read the file
	known[key] = &cachedConfig{release.Minor, c.configFile, string(text), c}
	return c.withMachineDefaults(p), nil
}

// matchesDisk reports whether the cached configuration is valid on the process's machine: the configuration file has the same content, and
// the --config-dir directory, if any, exists.
func (c *cachedConfig) matchesDisk(p *hardware.Process) bool {
	if c.config.isConfigDirMissing(p) {
		return false
	}
	if c.filePath == "" {
		return true
	}
	text, err := p.Machine().Disk().ReadFile(c.filePath)
	return err == nil && string(text) == c.fileContent
}

// isConfigDirMissing reports whether --config-dir names a directory that the process's machine lacks.
func (c *config) isConfigDirMissing(p *hardware.Process) bool {
	return c.configDir != "" && !p.Machine().Disk().IsDir(c.configDir)
}

// withMachineDefaults fills in the defaults that depend on the machine, such as the node name.
func (c config) withMachineDefaults(p *hardware.Process) config {
	if c.nodeName == "" {
		c.nodeName = p.Machine().Name
	}
	return c
}

// load parses the flags and the configuration file; flags take precedence. The kubelet prints the returned error and
// exits with status 1.
func (c *config) load(p *hardware.Process, argv []string, minor int) error {
	flags := c.flags(minor)
	if err := flags.Parse(argv); err != nil {
		return fmt.Errorf("failed to parse kubelet flag: %w", err)
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unknown command %s", flags.Arg(0))
	}
	c.printsHelpOrVersion = flags.WantsHelpOrVersion()
	if c.configFile != "" {
		if err := c.readFile(p); err != nil {
			return err
		}
		// parse the flags again to override the file; a new flag set keeps list values from being appended twice
		if err := c.flags(minor).Parse(argv); err != nil {
			return err
		}
	}
	c.configDir = flags.Value("config-dir")
	if c.isConfigDirMissing(p) {
		return fmt.Errorf("failed to merge kubelet configs: failed to walk through kubelet dropin directory %q: lstat %[1]s: no such file "+
			"or directory", c.configDir)
	}
	if err := c.validate(flags, minor); err != nil {
		return err
	}
	if err := c.resources.validate(); err != nil {
		return fmt.Errorf("failed to run Kubelet: %w", err)
	}
	const field = "kubelet configuration field "
	c.unmodeled = slices.Concat(c.unmodeled, controlplane.ClampToMinPeriod(field+"nodeStatusUpdateFrequency", &c.statusUpdateFrequency),
		controlplane.ClampToMinPeriod(field+"syncFrequency", &c.syncFrequency),
		controlplane.ClampToMinPeriod(field+"fileCheckFrequency", &c.fileCheckFrequency))
	if flags.Changed("cpu-manager-policy") {
		c.cpuManagerPolicy = flags.Value("cpu-manager-policy")
	}
	if flags.Changed("memory-manager-policy") {
		c.memoryManagerPolicy = flags.Value("memory-manager-policy")
	}
	c.labels = map[string]string{}
	for pair := range strings.SplitSeq(strings.Join(c.nodeLabelsFlag, ","), ",") {
		if key, value, _ := strings.Cut(pair, "="); key != "" {
			c.labels[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	for _, text := range c.registerTaintsFlag {
		taint, err := parseTaint(text)
		if err != nil {
			return err
		}
		c.taints = append(c.taints, taint)
	}
	return nil
}

// parseTaint parses a taint in the form key=value:Effect (pkg/util/taints).
func parseTaint(text string) (corev1.Taint, error) {
	pair, effect, ok := strings.Cut(text, ":")
	if !ok {
		return corev1.Taint{}, fmt.Errorf("invalid taint spec: %s", text)
	}
	key, value, _ := strings.Cut(pair, "=")
	switch corev1.TaintEffect(effect) {
	case corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute:
		return corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffect(effect)}, nil
	}
	return corev1.Taint{}, fmt.Errorf("invalid taint effect: %s", effect)
}

// CapacityWithDefaults returns a machine's capacity: the given resources, plus defaults for the others.
func CapacityWithDefaults(given corev1.ResourceList) corev1.ResourceList {
	return (&Options{Capacity: given}).capacity(0)
}

// capacity returns the configured capacity with defaults filled in. The defaults are a heuristic for a small server.
func (o *Options) capacity(maxPods int64) corev1.ResourceList {
	list := corev1.ResourceList{
		corev1.ResourceCPU:              resource.MustParse("4"),
		corev1.ResourceMemory:           resource.MustParse("16Gi"),
		corev1.ResourceEphemeralStorage: resource.MustParse("100Gi"),
		corev1.ResourcePods:             *resource.NewQuantity(maxPods, resource.DecimalSI),
		"hugepages-1Gi":                 resource.MustParse("0"),
		"hugepages-2Mi":                 resource.MustParse("0"),
	}
	for name, quantity := range o.Capacity { // any order: the entries are copied into another map
		list[name] = quantity
	}
	return list
}

// readFile applies the settings in the configuration file.
func (c *config) readFile(p *hardware.Process) error {
	file, err := c.decodeFile(p)
	if err != nil {
		return fmt.Errorf("failed to load kubelet config file, path: %s, error: failed to load Kubelet config file %s, "+
			"error %w", c.configFile, c.configFile, err)
	}
	c.file = file
	c.staticPodPath, c.clientCAFile = file.StaticPodPath, file.Authentication.X509.ClientCAFile
	c.tlsCertFile, c.tlsKeyFile = file.TLSCertFile, file.TLSPrivateKeyFile
	c.serverTLSBootstrap = file.ServerTLSBootstrap
	c.taints = file.RegisterWithTaints
	c.clusterDNS = file.ClusterDNS
	c.cpuManagerPolicy = cmp.Or(file.CPUManagerPolicy, c.cpuManagerPolicy)
	c.memoryManagerPolicy = cmp.Or(file.MemoryManagerPolicy, c.memoryManagerPolicy)
	if file.ContainerRuntimeEndpoint != "" {
		c.runtimeEndpoint = file.ContainerRuntimeEndpoint
	}
	c.imageEndpoint = file.ImageServiceEndpoint
	if file.MaxPods != 0 {
		c.maxPods = int64(file.MaxPods)
	}
	if file.RegisterNode != nil {
		c.registerNode = *file.RegisterNode
	}
	c.apiRateLimit.applyConfig(file.KubeAPIQPS, file.KubeAPIBurst)
	c.eventRateLimit.applyConfig(file.EventRecordQPS, file.EventBurst)
	if file.NodeLeaseDurationSeconds > 0 {
		c.leaseDuration = time.Duration(file.NodeLeaseDurationSeconds) * time.Second
	}
	if longest := file.CrashLoopBackOff.MaxContainerRestartPeriod; longest != nil {
		overrideIfSet(&c.maxCrashLoopBackoff, *longest)
	}
	if overrideIfSet(&c.statusUpdateFrequency, file.NodeStatusUpdateFrequency) {
		// if only the update frequency is set, it is also the report frequency
		c.statusReportFrequency = c.statusUpdateFrequency
	}
	overrideIfSet(&c.statusReportFrequency, file.NodeStatusReportFrequency)
	overrideIfSet(&c.syncFrequency, file.SyncFrequency)
	overrideIfSet(&c.fileCheckFrequency, file.FileCheckFrequency)
	overrideIfSet(&c.shutdownGrace, file.ShutdownGracePeriod)
	overrideIfSet(&c.shutdownGraceCritical, file.ShutdownGracePeriodCriticalPods)
	c.resources.applyFile(file)
	return nil
}

// overrideIfSet sets *to unless from is zero, which means the default, and reports whether it did.
func overrideIfSet(to *time.Duration, from metav1.Duration) bool {
	if from.Duration != 0 {
		*to = from.Duration
	}
	return from.Duration != 0
}

// checkPeriods refuses a syncFrequency that is not positive (NewMainKubelet). The real kubelet does not check its other
// periods; for those, the default is used and a notice given.
func (c *config) checkPeriods(defaults config) error {
	if c.syncFrequency <= 0 {
		return fmt.Errorf("failed to run Kubelet: failed to create kubelet: invalid sync frequency %d", c.syncFrequency)
	}
	replace := func(field string, period *time.Duration, byDefault time.Duration, realEffect string) {
		c.unmodeled = append(c.unmodeled, controlplane.UnmodeledSetting{RealEffect: realEffect,
			What: fmt.Sprintf("the kubelet uses %v instead of %v as its %s", byDefault, *period, field)})
		*period = byDefault
	}
	if c.statusUpdateFrequency < 0 {
		replace("nodeStatusUpdateFrequency", &c.statusUpdateFrequency, defaults.statusUpdateFrequency,
			"a real kubelet updates the node's status without a pause")
	}
	if c.statusReportFrequency < 0 {
		replace("nodeStatusReportFrequency", &c.statusReportFrequency, defaults.statusReportFrequency,
			"a real kubelet posts the node's status at every update")
	}
	if c.fileCheckFrequency <= 0 {
		replace("fileCheckFrequency", &c.fileCheckFrequency, defaults.fileCheckFrequency, "a real kubelet with static pods may panic")
	}
	if c.resources.pressureTransitionPeriod < 0 {
		replace("evictionPressureTransitionPeriod", &c.resources.pressureTransitionPeriod, defaults.resources.pressureTransitionPeriod,
			"a real kubelet never reports pressure")
	}
	return nil
}

// decodeFile reads and decodes the configuration file (fsLoader.Load).
func (c *config) decodeFile(p *hardware.Process) (*v1beta1.KubeletConfiguration, error) {
	text, err := p.Machine().Disk().ReadFile(c.configFile)
	if err != nil {
		return nil, fmt.Errorf("failed to read kubelet config file %q, error: open %s: %w", c.configFile, c.configFile, err)
	}
	if len(text) == 0 {
		return nil, fmt.Errorf("kubelet config file %q was empty", c.configFile)
	}
	file := &v1beta1.KubeletConfiguration{}
	if c.strictDecodeErr, err = configfile.Decode(text, file); err != nil {
		return nil, fmt.Errorf("failed to decode: %w", err)
	}
	return file, nil
}
