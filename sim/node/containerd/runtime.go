package containerd

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"net/netip"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models containerd 2.x as seen through the CRI (runtime.v1): sandboxes, containers and images, with their states and
// latencies. Leaves out: layers, snapshots, checkpoints, metrics and streaming.

// Program is the main function of a simulated component that a container can run, such as kube-apiserver. It runs as a
// process of the machine, and the container exits when that process does. argv excludes the program name.
type Program func(p *hardware.Process, argv []string)

// CRILatencies holds the latencies of CRI calls. Each latency is drawn uniformly from its range.
type CRILatencies struct {
	RunSandbox, Create, Start, Stop, Pull DurationRange
}

// ExtraPrograms provides the programs, such as curl, that containers have in addition to the basic shell utilities.
type ExtraPrograms struct {
	Find       func(name string) *program.Program // looks up a tool, returning nil for an unknown name; may itself be nil
	FindOnHost func(name string) *program.Program // looks up a program of the host, for chroot
	// Connect resolves HOST:PORT for a program in a container, and opens and closes a TCP connection to it. It may be nil.
	Connect func(c *program.Call, address string, timeout time.Duration) error
	// Request is like Connect, but also sends a request and returns the response.
	Request       func(c *program.Call, address string, request any, timeout time.Duration) (any, error)
	ClusterAccess program.Host // gives programs in containers access to the cluster
}

// DurationRange is a range of durations from Min to Max.
type DurationRange struct{ Min, Max time.Duration }

// DefaultCRILatencies returns latencies that match the runtime of the recorded kubelets (a start takes 0.05s).
// A real runtime with a network plugin takes a few tenths of a second to create a sandbox.
func DefaultCRILatencies() CRILatencies {
	return CRILatencies{
		RunSandbox: DurationRange{8 * time.Millisecond, 20 * time.Millisecond},
		Create:     DurationRange{2 * time.Millisecond, 6 * time.Millisecond},
		Start:      DurationRange{45 * time.Millisecond, 60 * time.Millisecond},
		// An estimate for a server that closes its listeners and exits; not measured.
		Stop: DurationRange{20 * time.Millisecond, 120 * time.Millisecond},
		// An estimate for resolving the digest of an image that is already present (imagePullPolicy Always); not measured.
		Pull: DurationRange{200 * time.Millisecond, 600 * time.Millisecond},
	}
}

// Options configure a Runtime.
type Options struct {
	// LookupProgram looks up the simulated component that a container runs, by the base name of its command or image. It
	// returns nil for any other program.
	LookupProgram func(name, image string) Program
	// LookupEntrypoint is like LookupProgram, but for components that are started with arguments only and read the container's
	// environment. name is the image's base name.
	LookupEntrypoint func(name string, c *Container) Program
	// Registry is shared by all runtimes in a cluster. If it is nil, the runtime creates its own.
	Registry *ImageRegistry
	// IsImageMissing reports whether an image is absent from every registry. If it is nil, all images exist.
	IsImageMissing func(image string) bool
	ExtraPrograms  *ExtraPrograms // additional programs for containers; may be nil
	// OnUnsimulatedProgram, if not nil, is called when a container starts a program that ksim does not simulate.
	OnUnsimulatedProgram func(*Container)
	PodCIDR              string       // the address range for this machine's pods, such as 10.244.1.0/24
	Latencies            CRILatencies // the zero value means DefaultCRILatencies
	// AssumeContainersWork is set in a copy of a real cluster: containers start and pass their probes, whatever they run.
	AssumeContainersWork bool
	// ReadsConfigFiles makes the daemon depend on ConfigPath, CNIConfigDir and CNIPluginDir, which the caller must install.
	ReadsConfigFiles bool
	OnChange         func() // called whenever the runtime's observable state changes
}

// Errors returned by CRI calls, worded as the kubelet's gRPC client reports them.
var (
	// ErrUnavailable is returned when nothing listens on containerd's socket.
	ErrUnavailable = errors.New(`rpc error: code = Unavailable desc = connection error: ` +
		`desc = "transport: Error while dialing: dial unix /run/containerd/containerd.sock: connect: connection refused"`)
	// ErrEOF is returned for a call that was in flight when containerd exited.
	ErrEOF = errors.New("rpc error: code = Unavailable desc = error reading from server: EOF")
	// ErrDeadline is returned when containerd does not respond in time.
	ErrDeadline = errors.New("rpc error: code = DeadlineExceeded desc = context deadline exceeded")
	// ErrCanceled is returned when the caller was canceled.
	ErrCanceled = errors.New("rpc error: code = Canceled desc = context canceled")
	// ErrNotFound is returned for a sandbox or container that does not exist.
	ErrNotFound = errors.New("rpc error: code = NotFound desc = not found")
)

// Version is the containerd version on every machine.
const Version = "2.2.1"

// Runtime holds a machine's containers and the containerd daemon that manages them. Create one per machine, before the
// machine boots.
type Runtime struct {
	machine             *hardware.Machine
	kernel              *sim.Kernel
	random              *sim.RandomStream
	options             Options
	podCIDR             netip.Prefix
	lastUsageScrape     *metrics.NodeScrape // the most recent usage readings; nil until they are first requested
	nextPodIPIndex      int
	podIPsWrappedAround bool // address allocation has wrapped around the pod CIDR at least once
	idCounter           uint64

	daemon                 *hardware.Process // the containerd process; nil if it is not running
	isCRIDisabled          bool              // containerd is running, but without its CRI plugin, so daemon is nil
	network                podNetwork
	stateChangedAt         sim.Time    // when the daemon last became ready or exited
	exitCause              sim.EventID // the event that caused the daemon's last exit
	networkRepairedAt      sim.Time    // when a valid CNI configuration last replaced a missing or invalid one
	networkRepairCause     sim.EventID
	pendingCRICalls        []*criCall
	bootCount              int        // the number of the boot that the known containers belong to
	bootScope              *sim.Scope // the boot scope whose termination signals a power loss
	pods                   map[types.UID]*podRecord
	podsInCreationOrder    []*podRecord    // the pods, ordered by the creation of their first sandbox
	images                 map[string]bool // the images that have been pulled
	usedImages             []string        // the images of all containers so far, whether pulled or present by default
	usesSystemdCgroup      bool            // see UsesSystemdCgroup
	subscriptions          []*podChangeSubscription
	changeCount            uint64
	hasOpenedMetadataStore bool // the metadata store was on the disk when the daemon started
}

// metadataStorePath represents containerd's metadata store. If it is missing from the disk, the runtime forgets all earlier
// containers.
const metadataStorePath = "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"

// metadataStoreContent is what an intact metadata store contains.
const metadataStoreContent = "bolt"

// podRecord holds the sandboxes and containers of one pod.
type podRecord struct {
	uid        types.UID
	sandboxes  []*Sandbox
	containers []*Container
}

type podChangeSubscription struct {
	scope       *sim.Scope
	onPodChange func(uid types.UID)
}

// New creates the container runtime for a machine.
func New(m *hardware.Machine, options Options) *Runtime {
	k := m.Datacenter().Kernel()
	if options.Latencies == (CRILatencies{}) {
		options.Latencies = DefaultCRILatencies()
	}
	if options.Registry == nil {
		options.Registry = &ImageRegistry{}
	}
	r := &Runtime{machine: m, kernel: k, random: k.Rand("containerd/" + m.Name), options: options,
		pods: map[types.UID]*podRecord{}, images: map[string]bool{}}
	if options.PodCIDR == "" {
		options.PodCIDR = "10.244.0.0/24"
	}
	prefix, err := netip.ParsePrefix(options.PodCIDR)
	sim.Assert(err == nil, "pod CIDR %q: %v", options.PodCIDR, err)
	r.podCIDR = prefix.Masked()
	m.AddSubnetRoute(prefix, r.socket)
	m.SetHostPortMapper(r.mapHostPort)
	return r
}

// PodCIDR returns the address range for the machine's pods, such as 10.244.1.0/24.
func (r *Runtime) PodCIDR() string { return r.podCIDR.String() }

// Main is the main function of the containerd daemon.
func (r *Runtime) Main(p *hardware.Process, argv []string) {
	for _, name := range [...]string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		if value, _ := p.LookupEnv(name); value != "" {
			p.ReportUnmodeled(name+" in the environment of containerd has no effect",
				"a real containerd pulls images through a proxy, unless NO_PROXY lists their registry")
		}
	}
	config := &daemonConfig{}
	if r.options.ReadsConfigFiles {
		var err error
		config, err = loadConfig(r.machine, argv)
		if err != nil {
			r.exitCause = r.kernel.Cause()
			p.Exit(1, "containerd: "+err.Error())
			return
		}
	}
	r.usesSystemdCgroup = config.systemdCgroup || !r.options.ReadsConfigFiles
	// bbolt initializes an empty file, and refuses any other that is not a database (plugins/metadata/plugin.go, v2.1).
	if text, err := r.machine.Disk().ReadFile(metadataStorePath); err == nil && len(text) == 0 {
		r.machine.Disk().Remove(metadataStorePath)
	} else if err == nil && string(text) != metadataStoreContent {
		r.exitCause = r.kernel.Cause()
		p.Exit(1, `containerd: failed to load plugin "io.containerd.metadata.v1.bolt": invalid database`)
		return
	}
	// An estimate of the time to load the plugins and open the socket; not measured.
	p.Scope().After(r.random.Between(80*time.Millisecond, 150*time.Millisecond), "containerd ready", func() {
		r.isCRIDisabled = config.isCRIDisabled
		if r.isCRIDisabled {
			p.Log(daemonLogLine(`level=info msg="skip loading plugin" id=io.containerd.grpc.v1.cri`))
			return
		}
		if r.options.ReadsConfigFiles {
			r.watchCNIConfig(p)
		}
		r.recoverState()
		r.daemon, r.stateChangedAt = p, r.kernel.Now()
	})
	p.Scope().OnKill(func() {
		r.isCRIDisabled = false
		if r.daemon == p {
			r.daemon = nil
			r.stateChangedAt = r.kernel.Now()
			r.exitCause = r.kernel.Cause()
			r.failPendingCalls()
		}
	})
	p.OnSIGTERM(func() { p.Exit(0, "terminated") })
}

// Up reports whether the daemon is responsive, and the time since which it has been up or down.
func (r *Runtime) Up() (up bool, since sim.Time) {
	if r.daemon != nil && r.daemon.Stopped() {
		since, _ = r.daemon.StoppedSince()
		return false, since
	}
	return r.daemon != nil, r.stateChangedAt
}

// DaemonScope returns the scope of the daemon that serves the CRI, which ends when the daemon exits, or nil if there is no such daemon. The
// daemon may be paused.
func (r *Runtime) DaemonScope() *sim.Scope {
	if r.daemon == nil {
		return nil
	}
	return r.daemon.Scope()
}

// UnavailableError returns the error of CRI calls while the daemon is not Up.
func (r *Runtime) UnavailableError() error {
	if r.isCRIDisabled {
		return errCRIDisabled
	}
	return ErrUnavailable
}

// RecoveryCause returns the event that made the daemon responsive or its pod network ready again since the given time, or 0 if there
// is none.
func (r *Runtime) RecoveryCause(since sim.Time) sim.EventID {
	if r.daemon == nil {
		return 0
	}
	cause := r.daemon.RecoveryCause(since)
	if r.networkRepairedAt >= since {
		cause = max(cause, r.networkRepairCause)
	}
	return cause
}

// DownCause returns the event that made the daemon unresponsive.
func (r *Runtime) DownCause() sim.EventID {
	if r.daemon == nil {
		return r.exitCause
	}
	_, cause := r.daemon.StoppedSince()
	return cause
}

// Version makes the CRI Version call, which checks that the daemon responds.
func (r *Runtime) Version(p *sim.Proc) error {
	return r.invokeCRICall(p, time.Millisecond, func() error { return nil })
}

// recoverState reloads the runtime's state when the daemon starts. After a reboot, all earlier containers are marked as
// exited (containerd's internal/cri/server/restart.go).
func (r *Runtime) recoverState() {
	disk := r.machine.Disk()
	if !disk.Exists(metadataStorePath) {
		r.pods = map[types.UID]*podRecord{}
		r.podsInCreationOrder = nil
		r.images, r.usedImages = map[string]bool{}, nil
		// on a full disk, the state is simply reset again at the next start
		_ = disk.WriteFileSync(metadataStorePath, []byte(metadataStoreContent))
		r.markChanged()
	}
	r.hasOpenedMetadataStore = disk.Exists(metadataStorePath)
	if r.bootCount == r.machine.BootCount() {
		return
	}
	r.bootCount = r.machine.BootCount()
	for _, pod := range r.podsInCreationOrder {
		for _, s := range pod.sandboxes {
			s.Ready, s.IP = false, ""
		}
		for _, c := range pod.containers {
			if c.State == ContainerRunning || c.lostPower {
				c.State = ContainerExited
				c.ExitCode = 255
				c.Reason = "Unknown"
				c.FinishedAt, c.lostPower = r.machine.Clock().Now(), false
			}
		}
	}
	r.markChanged()
}

func (r *Runtime) markChanged() {
	r.changeCount++
	if r.options.OnChange != nil {
		r.options.OnChange()
	}
}

// Subscribe calls fn synchronously whenever one of a pod's containers or sandboxes starts or exits, until scope s is
// killed. Pollers use it to compute what their next poll would find. fn must only schedule work, because it is also
// called while s is frozen.
func (r *Runtime) Subscribe(s *sim.Scope, fn func(uid types.UID)) {
	sub := &podChangeSubscription{s, fn}
	r.subscriptions = append(r.subscriptions, sub)
	s.OnKill(func() {
		for i, other := range r.subscriptions {
			if other == sub {
				r.subscriptions = append(r.subscriptions[:i:i], r.subscriptions[i+1:]...)
				return
			}
		}
	})
}

func (r *Runtime) notifySubscribers(uid types.UID) {
	r.markChanged()
	for _, sub := range r.subscriptions {
		sub.onPodChange(uid)
	}
}

// criCall is a CRI call in flight in the daemon.
type criCall struct {
	runtime  *Runtime
	work     func() error
	canceled bool
	done     sim.Future[struct{}]
}

// 2m: the default of the kubelet's runtimeRequestTimeout (pkg/kubelet/apis/config/v1beta1/defaults.go, v1.36).
const requestTimeout = 2 * time.Minute

// invokeCRICall makes a CRI call that runs work in the daemon after latency d, and waits for its result.
func (r *Runtime) invokeCRICall(p *sim.Proc, d time.Duration, work func() error) error {
	return r.invokeWithTimeout(p, d, requestTimeout, work)
}

func (r *Runtime) invokeWithTimeout(p *sim.Proc, d, within time.Duration, work func() error) error {
	if r.daemon == nil {
		return r.UnavailableError()
	}
	c := r.beginCall(work)
	r.daemon.Scope().ScheduleRunnerAfter(d, "cri", c)
	return r.awaitCRICall(p, c, within)
}

// Run performs the call's work in the daemon, unless the caller was canceled.
func (c *criCall) Run() {
	if !c.canceled {
		c.runtime.finishCall(c, c.work())
	}
}

func (r *Runtime) beginCall(work func() error) *criCall {
	c := &criCall{runtime: r, work: work}
	r.pendingCRICalls = append(r.pendingCRICalls, c)
	return c
}

func (r *Runtime) finishCall(c *criCall, err error) {
	if i := slices.Index(r.pendingCRICalls, c); i >= 0 {
		r.pendingCRICalls = slices.Delete(r.pendingCRICalls, i, i+1)
	}
	c.done.ResolveInline(struct{}{}, err)
}

func (r *Runtime) awaitCRICall(p *sim.Proc, c *criCall, within time.Duration) error {
	_, err := c.done.Await(p, within)
	switch {
	case errors.Is(err, sim.ErrTimeout):
		err = ErrDeadline
	case errors.Is(err, sim.ErrCanceled):
		c.canceled, err = true, ErrCanceled
	default:
		return err
	}
	r.finishCall(c, err)
	return err
}

func (r *Runtime) failPendingCalls() {
	pending := r.pendingCRICalls
	r.pendingCRICalls = nil
	for _, c := range pending {
		c.done.Resolve(struct{}{}, ErrEOF)
	}
}

func (r *Runtime) randomLatency(s DurationRange) time.Duration { return r.random.Between(s.Min, s.Max) }

// newID returns prefix followed by a unique ID of 64 hexadecimal digits.
func (r *Runtime) newID(prefix string) string {
	r.idCounter++
	var sum [32]byte
	for i, part := range [...]uint64{r.random.Uint64(), r.random.Uint64(), r.random.Uint64(), r.idCounter} {
		binary.BigEndian.PutUint64(sum[8*i:], part)
	}
	var text [len(containerIDPrefix) + 64]byte
	return string(hex.AppendEncode(append(text[:0], prefix...), sum[:]))
}

// allocateIP returns the next free pod address, or "" if there is none. Like the host-local IPAM plugin, it allocates
// round-robin.
func (r *Runtime) allocateIP() string {
	size := 1 << (r.podCIDR.Addr().BitLen() - r.podCIDR.Bits())
	for range size {
		r.nextPodIPIndex = (r.nextPodIPIndex + 1) % size
		if r.nextPodIPIndex < 2 || r.nextPodIPIndex == size-1 {
			r.podIPsWrappedAround = r.podIPsWrappedAround || r.nextPodIPIndex == 0
			continue
		}
		b := r.podCIDR.Addr().As4()
		n := uint32(b[0])<<24 | uint32(b[1])<<16 | uint32(b[2])<<8 | uint32(b[3])
		n += uint32(r.nextPodIPIndex)
		ip := netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}).String()
		if !r.podIPsWrappedAround || !r.isIPInUse(ip) {
			return ip
		}
	}
	return ""
}

func (r *Runtime) isIPInUse(ip string) bool {
	for _, pod := range r.podsInCreationOrder {
		for _, s := range pod.sandboxes {
			if s.IP == ip {
				return true
			}
		}
	}
	return false
}

// ChangeCount returns a counter that increases whenever the runtime's observable state changes.
func (r *Runtime) ChangeCount() uint64 { return r.changeCount }
