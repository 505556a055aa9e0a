package containerd

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd/images"
	"ksim/sim/node/logs"
	"ksim/sim/userland/program"
)

// ContainerState is the lifecycle state of a container.
type ContainerState uint8

// The states of a container.
const (
	ContainerCreated ContainerState = iota
	ContainerRunning
	ContainerExited
)

// ContainerConfig describes a container to create.
type ContainerConfig struct {
	PodUID           types.UID
	Namespace        string
	Pod              string
	SandboxID        string
	Name             string
	Attempt          int // the restart count: how many times the container was started before
	Image            string
	Argv             []string // the command and its arguments
	ArgvOmitsCommand bool     // Argv holds only arguments, because the pod spec has no command
	WorkingDir       string   // the working directory; "" means the root directory
	// Env returns the container's environment variables. It is nil if there are none.
	Env       func() map[string]string
	Stdin     bool // clients may write to the container's stdin
	StdinOnce bool // stdin is closed when the first attached client disconnects
	TTY       bool // stdin is a terminal
	// WriteKubeletFiles writes the files that the kubelet provides to the container. It is called when they are first
	// needed, and may be nil.
	WriteKubeletFiles func(hostPath func(string) string)
	// ResolvConf returns the content of the container's /etc/resolv.conf without writing it. It may be nil.
	ResolvConf func() string
	// Ports and UDPPorts are the ports declared in the container's spec. ProbedPorts are the ports that its probes use.
	Ports, UDPPorts, ProbedPorts []int
	Behavior                     ContainerBehavior
	// RunsToCompletion is set for init containers and Job containers, which must exit even if ksim cannot simulate their
	// command.
	RunsToCompletion bool
	// ServiceAccount is the name of the pod's ServiceAccount.
	ServiceAccount string
	// PodCreated is the creationTimestamp of the pod.
	PodCreated time.Time
	// HostNetwork allows the container to run a simulated Program, which runs as a process of the machine.
	HostNetwork bool
	// SpecHash is the hash of the container's spec, which the kubelet uses to detect changes.
	SpecHash string
	// TerminationMessagePath is the path of the termination message file. With TerminationMessageFromLog, a failed container that leaves it
	// empty reports the end of its log instead.
	TerminationMessagePath    string
	TerminationMessageFromLog bool
	User                      program.User
	// SharesProcessNamespace is set if all containers of the pod share one process namespace.
	SharesProcessNamespace bool
	// TargetContainer names the container whose process namespace an ephemeral container joins, if any.
	TargetContainer string
	// Mounts are the host directories that are mounted in the container.
	Mounts []hardware.Mount
	// ReadOnlyRoot is set if the files outside of Mounts cannot be changed.
	ReadOnlyRoot bool
	// Privileged and Capabilities are those of the container's security context. Capabilities may be nil.
	Privileged   bool
	Capabilities *corev1.Capabilities
	// Limits are the container's CPU and memory limits.
	Limits corev1.ResourceList
	// QOSClass is the pod's class, which names its cgroup. OOMScoreAdj is the oom_score_adj of the container's processes.
	QOSClass    corev1.PodQOSClass
	OOMScoreAdj int
}

// Container is one run of a container. Its exported fields are read-only.
type Container struct {
	ContainerConfig
	hasLogFile      bool // the log file was created when the container started
	ID              string
	IDInPodStatus   string // the ID as it appears in the pod's status: containerd://ID
	State           ContainerState
	CreatedAt       time.Time
	StartedAt       time.Time
	FinishedAt      time.Time
	StartedSimTime  sim.Time
	FinishedSimTime sim.Time
	ExitCode        int
	Reason          string // the termination reason, such as Completed, Error, Unknown or StartError
	Message         string // the start error or the termination message
	Log             []LogLine
	Stopping        bool // SIGTERM has been sent
	ExitTraceEvent  sim.EventID

	runtime *Runtime
	process *hardware.Process // the simulated component, such as kube-apiserver; nil for other containers
	// the process that runs the container's command in the simulated userland; nil if there is none
	shellProcess          *hardware.Process
	serving               bool   // the container's command has started a long-running server
	hasBackgroundServer   bool   // a server runs in the background while the script continues
	failedDependency      string // see FailedDependency
	failedDependencyCause sim.EventID
	hasData               bool // the container's data file holds the application's data
	imageUnpacked         bool // the image's files have been written to disk
	// exec probe commands that have already succeeded without depending on any external state
	passedExecProbes   []string
	stdin              *program.Pipe // the stdin of the shell process
	scope              *sim.Scope
	lostPower          bool                    // the container was running when the machine lost power
	exitWaiters        []*sim.Future[struct{}] // resolved when the container exits
	logWaiters         []*sim.Future[struct{}] // resolved when the log grows
	pod                *podRecord
	server             *hardware.Server // nil until the first client connects
	sockets            *hardware.SocketSet
	cpuMeter           cpuUsageMeter
	claimedMemoryBytes int64     // the bytes claimed from the machine
	stressMemory       int64     // the bytes of memory needed by the stress commands now running in the container
	oomTimer           sim.Timer // kills the container at its memory limit
	// an optional request handler that overrides the default responses; see RunHelperProcess
	customHandler    func(*hardware.Call) bool
	image            images.Image
	cachedServerSpec *serverSpec // what the container serves; nil until first needed
	cachedResponse   responseCache
	// a package manager has run, so the container is assumed to have every program
	packageManagerRan      bool
	bindFailed             bool                       // the container's server could not bind its port and is about to exit
	quiescedHealthCheckers []hardware.PeriodicChecker // health checks to resume when the container changes; see ResumeOnChange
}

const containerIDPrefix = "containerd://"

// LogLine is a line of a container's log.
type LogLine = logs.Line

// HasImage reports whether an image is present on the machine. Images are present by default, unless they are missing
// from the registry or the behavior specifies a pull time.
func (r *Runtime) HasImage(image string, b ContainerBehavior) bool {
	return !b.failsToPull(image) && !r.imageMissing(image, b) && (b.PullDuration == 0 || r.images[image])
}

// HasPulledImage reports whether the machine has pulled an image, as opposed to having it by default.
func (r *Runtime) HasPulledImage(image string) bool { return r.images[image] }

// Images returns the full names, such as docker.io/library/nginx:latest, of the images that the machine has pulled or used, sorted.
func (r *Runtime) Images() []string {
	names := []string{sandboxImage}
	for _, image := range slices.Concat(r.usedImages, slices.Sorted(maps.Keys(r.images))) {
		names = append(names, FullImageName(image))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sandboxImage is the image of pod sandboxes in DefaultConfig.
const sandboxImage = "registry.k8s.io/pause:3.10.1"

func (r *Runtime) imageMissing(image string, b ContainerBehavior) bool {
	return !b.AssumedToWork && r.options.IsImageMissing != nil && r.options.IsImageMissing(image)
}

// ImagePullError returns the error for pulling an image that does not exist.
func ImagePullError(image string) error {
	return fmt.Errorf("rpc error: code = NotFound desc = failed to pull and unpack image %q: "+
		"failed to resolve reference %q: %s: not found", image, image, image)
}

// PullImage pulls an image and returns how long the pull took.
func (r *Runtime) PullImage(p *sim.Proc, image string, b ContainerBehavior) (time.Duration, error) {
	r.reportRedirectedRegistry(image)
	took := b.PullDuration
	if took == 0 || r.images[image] {
		took = r.randomLatency(r.options.Latencies.Pull)
	}
	err := r.invokeWithTimeout(p, took, sim.NoTimeout, func() error {
		if b.failsToPull(image) || r.imageMissing(image, b) {
			return ImagePullError(image)
		}
		if r.machine.Disk().Full() {
			return fmt.Errorf("rpc error: code = Unknown desc = failed to pull and unpack image %q: "+
				"no space left on device", image)
		}
		r.images[image] = true
		return nil
	})
	return took, err
}

// reportRedirectedRegistry gives a notice if /etc/hosts has an entry for the registry of an image. Simulated pulls do not use the network.
func (r *Runtime) reportRedirectedRegistry(image string) {
	host := registryHost(image)
	if host != "localhost" && r.machine.LookupHostsFile(host) != host {
		r.machine.ReportUnmodeled("the entry for "+host+" in /etc/hosts has no effect on image pulls",
			"a real containerd pulls from that address, and fails if no registry is there")
	}
}

// registryHost returns the name of the host that containerd pulls an image from (core/remotes/docker/resolver.go DefaultHost, v2.1).
func registryHost(image string) string {
	const dockerHub = "registry-1.docker.io"
	domain, _, hasSlash := strings.Cut(image, "/")
	if !hasSlash || domain == "docker.io" || domain != "localhost" && !strings.ContainsAny(domain, ".:") {
		return dockerHub
	}
	host, _, _ := strings.Cut(domain, ":")
	return host
}

// CreateContainer creates a container in a sandbox and returns it.
func (r *Runtime) CreateContainer(p *sim.Proc, config ContainerConfig) (*Container, error) {
	c := &Container{ContainerConfig: config, runtime: r, image: images.Find(config.Image, nil)}
	err := r.invokeCRICall(p, r.randomLatency(r.options.Latencies.Create), func() error {
		pod := r.pods[config.PodUID]
		s := pod.sandbox(config.SandboxID)
		switch {
		case s == nil || !s.Ready:
			return fmt.Errorf("rpc error: code = Unknown desc = failed to find sandbox id %q: not found", config.SandboxID)
		case r.machine.Disk().Full():
			return errors.New("rpc error: code = Unknown desc = failed to reserve container name: no space left on device")
		}
		c.IDInPodStatus = r.newID(containerIDPrefix)
		c.ID = c.IDInPodStatus[len(containerIDPrefix):]
		c.CreatedAt = r.machine.Clock().Now()
		if slices.ContainsFunc(pod.containers, func(old *Container) bool { return old.Name == c.Name && old.CreatedAt.After(c.CreatedAt) }) {
			r.machine.ReportUnmodeled("a container restarts normally although the clock was set back to before its previous run",
				"a real kubelet sorts the runs by their creation time, and may keep treating the container as dead")
		}
		if !slices.Contains(r.usedImages, c.Image) {
			r.usedImages = append(r.usedImages, c.Image)
		}
		c.pod = pod
		pod.containers = append([]*Container{c}, pod.containers...)
		r.markChanged()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// StartContainer starts a created container.
func (r *Runtime) StartContainer(p *sim.Proc, c *Container) error {
	took := c.Behavior.StartDuration
	if took == 0 {
		took = r.randomLatency(r.options.Latencies.Start)
	}
	return r.invokeCRICall(p, took, func() error {
		s := r.pods[c.PodUID].sandbox(c.SandboxID)
		if s == nil || !s.Ready || c.State != ContainerCreated {
			return fmt.Errorf("rpc error: code = Unknown desc = failed to start container %q: sandbox is not running", c.ID)
		}
		if err := r.lookPath(c); err != nil {
			r.markStartFailed(c, err)
			return err
		}
		r.start(c)
		return nil
	})
}

// lookPath checks that the container's command exists in its image, as runc does. The image's default entrypoint always
// exists.
func (r *Runtime) lookPath(c *Container) error {
	if c.usesEntrypoint() || c.Behavior.AssumedToWork {
		return nil
	}
	if err := c.CheckExecutable(c.Argv[0]); err != nil {
		return fmt.Errorf("failed to create containerd task: failed to create shim task: OCI runtime create failed: "+
			"runc create failed: unable to start container process: error during container init: %w: unknown", err)
	}
	return nil
}

// markStartFailed marks a container that could not be started as exited (internal/cri/server/container_start.go, v2.1).
func (r *Runtime) markStartFailed(c *Container, err error) {
	c.State = ContainerExited
	c.StartedAt = time.Unix(0, 0)
	c.FinishedAt = r.machine.Clock().Now()
	c.FinishedSimTime = r.kernel.Now()
	c.ExitCode = 128
	c.Reason = "StartError"
	c.Message = err.Error()
	c.ExitTraceEvent = r.kernel.Cause()
	r.notifySubscribers(c.PodUID)
}

func (r *Runtime) start(c *Container) {
	c.State = ContainerRunning
	c.StartedAt = r.machine.Clock().Now()
	c.StartedSimTime = r.kernel.Now()
	boot := r.machine.Scope()
	if r.bootScope != boot {
		r.bootScope = boot
		boot.OnKill(r.onPowerLoss)
	}
	c.scope = boot.Child(c.Name).SetTraceLabels(r.machine.Name, "containerd")
	c.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "ContainerStarted", Object: c.podRef(), Message: c.Name})
	c.openLog()
	for _, delay := range []time.Duration{c.Behavior.ReadyAfter, c.Behavior.UnhealthyAfter} {
		if delay > 0 {
			c.scope.After(delay, "starts or stops responding", r.markChanged) // ContainerSummary.Serving changes then.
		}
	}
	switch name, program := r.simulatedProgramFor(c); {
	case program != nil:
		c.process = r.machine.StartContainerInit(name, func(p *hardware.Process) { c.runComponent(p, name, program) })
		c.process.SetContainerRoot(containerRootDir+c.ID, c.Mounts)
		c.process.SetEnvironment(c.Env)
		c.process.Wait(c.scope, func(status hardware.ExitStatus) { r.recordExit(c, status.Code, "") })
	case c.Behavior.HasRunDuration:
		c.scope.After(c.Behavior.RunDuration, "ContainerDied", func() { r.recordExit(c, c.Behavior.ExitCode, "") })
	case c.Behavior.AssumedToWork: // the container runs until it is stopped
		if r.options.OnUnsimulatedProgram != nil {
			r.options.OnUnsimulatedProgram(c)
		}
	case c.simulatedCommand() != nil:
		c.runMain(c.simulatedCommand())
		c.listenOnAnnotatedPorts()
	default:
		c.reportUnsimulatedCNIInstaller()
		c.reportUnwritableServerDirs()
		c.exitIfPortIsTaken()
		if r.options.OnUnsimulatedProgram != nil {
			r.options.OnUnsimulatedProgram(c)
		}
		if c.runsStress() && c.stressLoad().Timeout > 0 {
			c.scope.After(c.stressLoad().Timeout, "ContainerDied", func() { r.recordExit(c, 0, "") })
		} else if c.RunsToCompletion {
			c.scope.After(UnsimulatedRunDuration, "ContainerDied", func() { r.recordExit(c, 0, "") })
		}
	}
	c.claimMemory()
	if c.State == ContainerRunning {
		c.openDataset()
		c.startDependencyChecks()
		r.notifySubscribers(c.PodUID)
	}
}

// containerRootDir is the host directory that holds each container's files outside of volumes. They are deleted with the
// container.
const containerRootDir = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"

// onPowerLoss marks all running containers as exited when the machine loses power.
func (r *Runtime) onPowerLoss() {
	for _, pod := range r.podsInCreationOrder {
		for _, c := range pod.containers {
			if c.State == ContainerRunning {
				c.lostPower = true
				c.State = ContainerExited
				c.FinishedSimTime = r.kernel.Now()
				c.closeSockets()
				r.markChanged()
			}
		}
	}
}

// simulatedProgramFor returns the simulated component that the container runs, or nil if it is not one.
func (r *Runtime) simulatedProgramFor(c *Container) (name string, program Program) {
	if !c.HostNetwork || c.Behavior.AssumedToWork || r.options.LookupProgram == nil {
		return "", nil
	}
	name = imageName(c.Image)
	if r.options.LookupEntrypoint != nil {
		program = r.options.LookupEntrypoint(name, c)
		if program != nil {
			return name, program
		}
	}
	name = r.programName(c)
	return name, r.options.LookupProgram(name, c.Image)
}

// ProgramName returns the name of the program that the container runs.
func (c *Container) ProgramName() string { return c.runtime.programName(c) }

// CommandLine returns the argv of the container's process. ksim does not know the entrypoints of images, so if the pod spec has no
// command, the program is named after the image.
func (c *Container) CommandLine() []string {
	if c.usesEntrypoint() && c.shellProcess == nil && (len(c.Argv) == 0 || path.Base(c.Argv[0]) != imageName(c.Image)) {
		return append([]string{"/" + imageName(c.Image)}, c.Argv...)
	}
	return c.Argv
}

// MachineName returns the name of the machine that the container runs on.
func (c *Container) MachineName() string { return c.runtime.machine.Name }

// AfterUnlessExited calls do after the duration d, unless the container exits first.
func (c *Container) AfterUnlessExited(d time.Duration, do func()) { c.scope.After(d, "program", do) }

func (r *Runtime) programName(c *Container) string {
	if len(c.Argv) > 0 && !strings.HasPrefix(c.Argv[0], "-") { // A flag is an argument of the image's entrypoint.
		return path.Base(c.Argv[0])
	}
	return imageName(c.Image)
}

// imageName returns the name of an image without its registry and its tag.
func imageName(image string) string {
	name := path.Base(image)
	if i := strings.IndexAny(name, ":@"); i >= 0 {
		name = name[:i]
	}
	return name
}

// kill terminates a container immediately.
func (r *Runtime) kill(c *Container, code int, why string) {
	switch {
	case c.process != nil:
		c.process.Signal(hardware.SIGKILL)
	case c.shellProcess != nil:
		c.shellProcess.Signal(hardware.SIGKILL)
	default:
		r.recordExit(c, code, why)
	}
}

// recordExit records a container's exit and notifies everything that waits for it.
func (r *Runtime) recordExit(c *Container, code int, reason string) {
	if c.State != ContainerRunning {
		return
	}
	c.State = ContainerExited
	c.FinishedAt = r.machine.Clock().Now()
	c.FinishedSimTime = r.kernel.Now()
	r.machine.ClaimPodMemory(c, 0, 0)
	c.ExitCode = code
	c.Reason, c.Message = "Completed", c.terminationMessage()
	if code != 0 {
		c.Reason = "Error"
	}
	if reason != "" {
		c.Reason = reason
	}
	event := sim.Event{Level: sim.LevelSignificant, Reason: "ContainerDied", Object: c.podRef(), Related: "machine/" + r.machine.Name}
	if c.Stopping || code == 0 {
		event.Level = sim.LevelDetail
	}
	event.Message = fmt.Sprintf("container %s exited with status %d (%s) after %s", c.Name, code, c.Reason,
		c.FinishedSimTime.Sub(c.StartedSimTime).Round(10*time.Millisecond))
	event.Name, event.Count = c.Name, int64(code)
	if c.Reason != "Error" {
		event.How = c.Reason
	}
	c.ExitTraceEvent = c.scope.Emit(event)
	r.kernel.SetCause(c.ExitTraceEvent)
	c.closeSockets()
	c.scope.Kill("exited")
	waiters := c.exitWaiters
	c.exitWaiters = nil
	c.wakeLogWaiters()
	for _, f := range waiters {
		f.Resolve(struct{}{}, nil)
	}
	r.notifySubscribers(c.PodUID)
}

func (c *Container) podRef() string { return "pod/" + c.Namespace + "/" + c.Pod }

// StopContainer sends SIGTERM and waits for the container to exit. It sends SIGKILL if the container is still running
// after timeout.
func (r *Runtime) StopContainer(p *sim.Proc, c *Container, timeout time.Duration) error {
	if r.daemon == nil {
		return r.UnavailableError()
	}
	if c.State != ContainerRunning {
		return nil
	}
	done := r.beginCall(nil)
	exited := sim.NewFuture[struct{}]()
	c.exitWaiters = append(c.exitWaiters, exited)
	kill := r.daemon.Scope().After(timeout, "terminationGracePeriodSeconds", func() {
		if !p.Ended() && !done.canceled { // the request is canceled if its caller has exited
			r.kill(c, 137, "")
		}
	})
	exited.Then(r.daemon.Scope(), func(struct{}, error) {
		kill.Stop()
		r.finishCall(done, nil)
	})
	r.terminate(c)
	return r.awaitCRICall(p, done, timeout+requestTimeout)
}

// terminate delivers SIGTERM.
func (r *Runtime) terminate(c *Container) {
	if c.Stopping {
		return
	}
	c.Stopping = true
	r.markChanged()
	if c.process != nil {
		c.process.Signal(hardware.SIGTERM)
		return
	}
	after := c.Behavior.StopDuration
	switch {
	case c.Behavior.HasStopDuration:
	case c.shellProcess != nil && !c.serving:
		c.shellProcess.Signal(hardware.SIGTERM)
		return
	default:
		after = r.randomLatency(r.options.Latencies.Stop)
	}
	if after == InfiniteDuration {
		return
	}
	c.scope.After(after, "ContainerDied", func() { r.recordExit(c, 0, "") })
}

// RemoveContainer deletes a container, killing it first if it is still running.
func (r *Runtime) RemoveContainer(p *sim.Proc, c *Container) error {
	return r.invokeCRICall(p, time.Millisecond, func() error {
		if c.State == ContainerRunning {
			r.kill(c, 137, "")
		}
		c.remove()
		r.markChanged()
		return nil
	})
}

// remove removes a container from its pod and deletes its files and log.
func (c *Container) remove() {
	c.runtime.machine.Disk().Remove(containerRootDir + c.ID)
	if i := slices.Index(c.pod.containers, c); i >= 0 {
		// copy the slice, because callers may still be iterating over the old one
		c.pod.containers = append(c.pod.containers[:i:i], c.pod.containers[i+1:]...)
	}
	c.removeLog()
}
