package containerd

import (
	"errors"
	"fmt"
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

// State is where a container is in its life.
type State uint8

// The states of a container.
const (
	Created State = iota
	Running
	Exited
)

// Config says what container to create.
type Config struct {
	PodUID    types.UID
	Namespace string
	Pod       string
	SandboxID string
	Name      string
	Attempt   int // how often it was started before: the restart count
	Image     string
	Argv      []string // command and arguments
	ArgsOnly  bool     // Argv has only arguments: the pod names no command
	Dir       string   // the working directory; "": the root
	// Variables returns those of its environment; nil: there are none.
	Variables func() map[string]string
	Stdin     bool // somebody may write to its standard input
	StdinOnce bool // that input ends when the first client that has attached to it leaves
	TTY       bool // that input is a terminal
	// Furnish writes the files that the kubelet gives it, when they are first needed; nil: there are none.
	Furnish func(hostPath func(string) string)
	// Ports and UDPPorts are those that its pod declares for it, Probed those that its probes ask.
	Ports, UDPPorts, Probed []int
	Behaviour               Behaviour
	// Ends is set for what somebody waits for, an init container's or a Job's: it ends even if its command is not played.
	Ends bool
	// Account is the ServiceAccount of its pod.
	Account string
	// HostNetwork lets a Program run: it is a process of the machine.
	HostNetwork bool
	// Hash is that of the container's spec, by which the kubelet notices a change.
	Hash string
	// MessageFile is where it may say why it ends; with MessageFromLog its log says that, if it fails.
	MessageFile    string
	MessageFromLog bool
	User           program.User
	// SeesOthers is set if it sees the processes of the other containers of its pod.
	SeesOthers bool
	// Mounts are the machine's directories in it.
	Mounts []hardware.Mount
	// Limits are those of its processor time and memory.
	Limits corev1.ResourceList
}

// Container is one run of a container. Its exported fields must only be read.
type Container struct {
	Config
	ID         string
	StatusID   string // as a pod's status names it: containerd://ID
	State      State
	CreatedAt  time.Time
	StartedAt  time.Time
	FinishedAt time.Time
	Started    sim.Time
	Finished   sim.Time
	ExitCode   int
	Reason     string // Completed, Error, Unknown, StartError
	Message    string // why it did not start, or its last words
	Log        []LogLine
	Stopping   bool // SIGTERM was sent
	Exit       sim.EventID

	runtime   *Runtime
	process   *hardware.Process // a simulated component
	shell     *hardware.Process // what the userland runs; nil: nothing
	serving   bool              // a program in shell is a server
	unpacked  bool              // the files of its image are there
	proven    []string          // commands of probes that have succeeded by themselves
	stdin     *program.Pipe     // of shell
	scope     *sim.Scope
	lost      bool                    // it ran when the machine lost power
	waiters   []*sim.Future[struct{}] // for its end
	readers   []*sim.Future[struct{}] // for more of its log
	pod       *podRecord
	server    *hardware.Server // nil: nobody has connected yet
	sockets   *hardware.Sockets
	meter     meter
	ownAnswer func(*hardware.Call) bool // see Accompany; nil: there is none
	image     images.Image
	offered   *offer // nil: nobody has asked yet
	last      lastAnswer
	extended  bool               // a package manager has run in it
	checkers  []hardware.Checker // are resumed when it is unpacked
}

const statusPrefix = "containerd://"

// LogLine is a line of a container's log.
type LogLine = logs.Line

// HasImage reports whether an image is on the machine: it is, unless the behaviour says that it takes time to pull.
func (r *Runtime) HasImage(image string, b Behaviour) bool {
	return !b.lacks(image) && !r.missing(image) && (b.Pulls == 0 || r.images[image])
}

func (r *Runtime) missing(image string) bool {
	return r.options.Missing != nil && r.options.Missing(image)
}

// ErrPull is the error of a pull that finds no such image.
func ErrPull(image string) error {
	return fmt.Errorf("rpc error: code = NotFound desc = failed to pull and unpack image %q: "+
		"failed to resolve reference %q: %s: not found", image, image, image)
}

// PullImage pulls an image; it returns how long that took.
func (r *Runtime) PullImage(p *sim.Proc, image string, b Behaviour) (time.Duration, error) {
	took := b.Pulls
	if took == 0 || r.images[image] {
		took = r.draw(r.options.Timing.Pull)
	}
	err := r.invokeWithin(p, took, sim.Forever, func() error {
		if b.lacks(image) || r.missing(image) {
			return ErrPull(image)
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

// CreateContainer makes a container in a sandbox and returns its ID.
func (r *Runtime) CreateContainer(p *sim.Proc, config Config) (*Container, error) {
	c := &Container{Config: config, runtime: r, image: images.Find(config.Image, nil)}
	err := r.invoke(p, r.draw(r.options.Timing.Create), func() error {
		pod := r.pods[config.PodUID]
		s := pod.sandbox(config.SandboxID)
		switch {
		case s == nil || !s.Ready:
			return fmt.Errorf("rpc error: code = Unknown desc = failed to find sandbox id %q: not found", config.SandboxID)
		case r.machine.Disk().Full():
			return errors.New("rpc error: code = Unknown desc = failed to reserve container name: no space left on device")
		}
		c.StatusID = r.newID(statusPrefix)
		c.ID = c.StatusID[len(statusPrefix):]
		c.CreatedAt = r.machine.Clock().Now()
		c.pod = pod
		pod.containers = append([]*Container{c}, pod.containers...)
		r.changed()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// StartContainer starts a created container.
func (r *Runtime) StartContainer(p *sim.Proc, c *Container) error {
	took := c.Behaviour.Starts
	if took == 0 {
		took = r.draw(r.options.Timing.Start)
	}
	return r.invoke(p, took, func() error {
		s := r.pods[c.PodUID].sandbox(c.SandboxID)
		if s == nil || !s.Ready || c.State != Created {
			return fmt.Errorf("rpc error: code = Unknown desc = failed to start container %q: sandbox is not running", c.ID)
		}
		if err := r.lookPath(c); err != nil {
			r.notStarted(c, err)
			return err
		}
		r.start(c)
		return nil
	})
}

// lookPath looks for the container's program in its image, as runc does. Without a command it is the image's own.
func (r *Runtime) lookPath(c *Container) error {
	if c.usesEntrypoint() {
		return nil
	}
	if err := c.NotFound(c.Argv[0]); err != nil {
		return fmt.Errorf("failed to create containerd task: failed to create shim task: OCI runtime create failed: "+
			"runc create failed: unable to start container process: error during container init: %w: unknown", err)
	}
	return nil
}

// notStarted leaves a container as one that has ended (internal/cri/server/container_start.go, v2.1).
func (r *Runtime) notStarted(c *Container, err error) {
	c.State = Exited
	c.StartedAt = time.Unix(0, 0)
	c.FinishedAt = r.machine.Clock().Now()
	c.Finished = r.kernel.Now()
	c.ExitCode = 128
	c.Reason = "StartError"
	c.Message = err.Error()
	c.Exit = r.kernel.Cause()
	r.notify(c.PodUID)
}

func (r *Runtime) start(c *Container) {
	c.State = Running
	c.StartedAt = r.machine.Clock().Now()
	c.Started = r.kernel.Now()
	boot := r.machine.Scope()
	if r.boot != boot {
		r.boot = boot
		boot.OnKill(r.lostPower)
	}
	c.scope = boot.Child(c.Name).Label(r.machine.Name, "containerd")
	c.scope.Emit(sim.Event{Level: sim.Detail, Reason: "ContainerStarted", Object: c.object(), Message: c.Name})
	c.openLog()
	c.limitMemory()
	switch name, program := r.program(c); {
	case program != nil:
		c.process = r.machine.StartInit(name, func(p *hardware.Process) { program(p, c.Argv[min(1, len(c.Argv)):]) })
		c.process.Contain(rootDir+c.ID, c.Mounts)
		c.process.Wait(c.scope, func(status hardware.ExitStatus) { r.ended(c, status.Code, "") })
	case c.Behaviour.RunsSet:
		c.scope.After(c.Behaviour.Runs, "ContainerDied", func() { r.ended(c, c.Behaviour.Exits, "") })
	case c.command() != nil:
		c.main(c.command())
	default:
		if r.options.Unplayed != nil {
			r.options.Unplayed(c)
		}
		if c.Ends {
			c.scope.After(UnplayedFor, "ContainerDied", func() { r.ended(c, 0, "") })
		}
	}
	if c.State == Running {
		r.notify(c.PodUID)
	}
}

// rootDir is below which the files of containers lie that are on no volume. They go with the container.
const rootDir = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"

// lostPower ends all containers with the machine.
func (r *Runtime) lostPower() {
	for _, pod := range r.order {
		for _, c := range pod.containers {
			if c.State == Running {
				c.lost = true
				c.State = Exited
				c.Finished = r.kernel.Now()
				c.closeSockets()
				r.changed()
			}
		}
	}
}

// program finds the simulated component that the container is.
func (r *Runtime) program(c *Container) (name string, program Program) {
	if !c.HostNetwork || r.options.Programs == nil {
		return "", nil
	}
	name = imageName(c.Image)
	if r.options.Entrypoint != nil {
		program = r.options.Entrypoint(name, c)
		if program != nil {
			return name, program
		}
	}
	name = r.programName(c)
	return name, r.options.Programs(name, c.Image)
}

// Program is the name of the program that the container runs.
func (c *Container) Program() string { return c.runtime.programName(c) }

// Machine is the name of the machine that the container runs on.
func (c *Container) Machine() string { return c.runtime.machine.Name }

// After does something when the container has run on for a while.
func (c *Container) After(d time.Duration, do func()) { c.scope.After(d, "program", do) }

func (r *Runtime) programName(c *Container) string {
	if len(c.Argv) > 0 {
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

// kill ends a container at once.
func (r *Runtime) kill(c *Container, code int, why string) {
	switch {
	case c.process != nil:
		c.process.Signal(hardware.SIGKILL)
	case c.shell != nil:
		c.shell.Signal(hardware.SIGKILL)
	default:
		r.ended(c, code, why)
	}
}

// ended records the exit of a container and tells those who wait.
func (r *Runtime) ended(c *Container, code int, reason string) {
	if c.State != Running {
		return
	}
	c.State = Exited
	c.FinishedAt = r.machine.Clock().Now()
	c.Finished = r.kernel.Now()
	c.ExitCode = code
	c.Reason, c.Message = "Completed", c.lastWords()
	if code != 0 {
		c.Reason = "Error"
	}
	if reason != "" {
		c.Reason = reason
	}
	event := sim.Event{Level: sim.Story, Reason: "ContainerDied", Object: c.object(), Related: "machine/" + r.machine.Name}
	if c.Stopping || code == 0 {
		event.Level = sim.Detail
	}
	event.Message = fmt.Sprintf("container %s exited with status %d (%s) after %s", c.Name, code, c.Reason,
		c.Finished.Sub(c.Started).Round(10*time.Millisecond))
	event.Name, event.Count = c.Name, int64(code)
	if c.Reason != "Error" {
		event.How = c.Reason
	}
	c.Exit = c.scope.Emit(event)
	r.kernel.Because(c.Exit)
	c.closeSockets()
	c.scope.Kill("exited")
	waiters := c.waiters
	c.waiters = nil
	c.tellReaders()
	for _, f := range waiters {
		f.Resolve(struct{}{}, nil)
	}
	r.notify(c.PodUID)
}

func (c *Container) object() string { return "pod/" + c.Namespace + "/" + c.Pod }

// StopContainer sends SIGTERM, waits until the container has ended, and sends SIGKILL when it has not within timeout.
func (r *Runtime) StopContainer(p *sim.Proc, c *Container, timeout time.Duration) error {
	if r.daemon == nil {
		return ErrUnavailable
	}
	if c.State != Running {
		return nil
	}
	done := r.begin(nil)
	exited := sim.NewFuture[struct{}]()
	c.waiters = append(c.waiters, exited)
	kill := r.daemon.Scope().After(timeout, "terminationGracePeriodSeconds", func() {
		if !p.Ended() && !done.canceled { // the request ends with its caller
			r.kill(c, 137, "")
		}
	})
	exited.Then(r.daemon.Scope(), func(struct{}, error) {
		kill.Stop()
		r.finish(done, nil)
	})
	r.terminate(c)
	return r.await(p, done, timeout+requestTimeout)
}

// terminate delivers SIGTERM.
func (r *Runtime) terminate(c *Container) {
	if c.Stopping {
		return
	}
	c.Stopping = true
	r.changed()
	if c.process != nil {
		c.process.Signal(hardware.SIGTERM)
		return
	}
	after := c.Behaviour.Stops
	switch {
	case c.Behaviour.StopsSet:
	case c.shell != nil && !c.serving:
		c.shell.Signal(hardware.SIGTERM)
		return
	default:
		after = r.draw(r.options.Timing.Stop)
	}
	if after == Never {
		return
	}
	c.scope.After(after, "ContainerDied", func() { r.ended(c, 0, "") })
}

// RemoveContainer forgets a container that has ended.
func (r *Runtime) RemoveContainer(p *sim.Proc, c *Container) error {
	return r.invoke(p, time.Millisecond, func() error {
		if c.State == Running {
			r.kill(c, 137, "")
		}
		c.remove()
		r.changed()
		return nil
	})
}

// remove takes a container out of its pod, with its files and its log.
func (c *Container) remove() {
	c.runtime.machine.Disk().Remove(rootDir + c.ID)
	if i := slices.Index(c.pod.containers, c); i >= 0 {
		c.pod.containers = append(c.pod.containers[:i:i], c.pod.containers[i+1:]...) // others may be reading the old list
	}
	c.removeLog()
}
