package kubelet

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/userland/program"
)

// Models the streams of a kubelet and its runtime (pkg/kubelet/server/server.go, v1.36; containerd's
// internal/cri/server/container_attach.go and container_execsync.go, v2.1): logs, exec, attach and forwarded ports.
// Leaves out: the idle time-out of four hours; attach has the container's standard error on standard output.

// Opened is the first message of a stream. The client may send from then on.
type Opened struct {
	Sandbox string // the ID of the sandbox whose ports are forwarded
}

// Output is what a command has written, or a part of a log.
type Output struct {
	Stderr bool
	Data   []byte
}

// Input is what a client sends to standard input.
type Input struct {
	Data []byte
	End  bool
}

// Idle tells a client that the kubelet owes it nothing: a command waits for input, or a log has no more lines yet.
type Idle struct {
	Inputs int // that the kubelet has received so far
}

// Exit tells how a command has ended.
type Exit struct {
	Status int
	Error  string // why it could not start; "": it has run
}

// Forward asks for a GET at a port of the sandbox. Without a path, it only tries to connect.
type Forward struct {
	Connection int // chosen by the client
	Port       int
	Path       string
}

// Forwarded is the answer to a Forward.
type Forwarded struct {
	Connection int
	Page       *containerd.Page // nil: there was no path, or there is an error
	Err        error
}

// stream is the kubelet's end of a stream.
type stream struct {
	call    *hardware.Call
	scope   *sim.Scope // ends with the stream
	options url.Values
	tty     bool   // output goes through a terminal
	unsent  Output // written within the current event
	inputs  int
}

// openStream answers a request for a stream: of is the namespace, the pod and the container.
func (kl *Kubelet) openStream(call *hardware.Call, action string, of []string, options url.Values) {
	s := &stream{call: call, options: options}
	switch action {
	case "containerLogs":
		if run, err := kl.findRun(of, s.is("previous")); err != nil {
			call.Reply(&api.Response{Status: statusBadRequest, Body: err.Error()})
		} else {
			s.open(kl, Opened{}, func(p *sim.Proc) { s.log(p, run, kl.machine.Clock().Now()) })
		}
	case "portForward":
		if sandbox, err := kl.findSandbox(of, ""); err != nil {
			call.Reply(&api.Response{Status: statusNotFound, Body: fmt.Sprintf("pod not found (%q)", of[1]+"_"+of[0])})
		} else {
			s.open(kl, Opened{Sandbox: sandbox.ID}, func(p *sim.Proc) { s.forward(p, kl, of, sandbox.ID) })
		}
	case "attach":
		if run := kl.findRunning(call, action, of); run != nil {
			s.open(kl, Opened{}, func(p *sim.Proc) { s.attach(p, run) })
		}
	default:
		if run := kl.findRunning(call, action, of); run != nil {
			s.open(kl, Opened{}, func(p *sim.Proc) { s.exec(p, run) })
		}
	}
}

func (s *stream) is(option string) bool { return s.options.Get(option) == "true" }

// open does the work of a stream, until that is done or the client has left.
func (s *stream) open(kl *Kubelet, first Opened, work func(*sim.Proc)) {
	s.scope = kl.process.Scope().Child("stream")
	s.call.OnCancel(func() { s.scope.Kill("the client has left") })
	s.send(first)
	s.scope.Begin("stream", func(p *sim.Proc) {
		work(p)
		s.flush()
		s.call.Reply(&api.Response{Status: statusOK})
		s.scope.Kill("the stream has ended")
	})
}

// send sends a message after the output so far.
func (s *stream) send(message any) {
	s.flush()
	if s.scope.Alive() {
		s.call.Send(message)
	}
}

func (s *stream) flush() {
	if len(s.unsent.Data) > 0 && s.scope.Alive() {
		s.call.Send(s.unsent)
	}
	s.unsent.Data = nil
}

func (s *stream) idle() { s.send(Idle{s.inputs}) }

// write collects output, so that many small writes at one moment make one message.
func (s *stream) write(stderr bool, text string) {
	if s.tty {
		stderr, text = false, strings.ReplaceAll(text, "\n", "\r\n")
	}
	if stderr != s.unsent.Stderr {
		s.flush()
	}
	if len(s.unsent.Data) == 0 {
		s.scope.After(0, "output", s.flush)
	}
	s.unsent = Output{stderr, append(s.unsent.Data, text...)}
}

// output is the standard output or standard error of a command.
type output struct {
	stream *stream
	stderr bool
}

// Write implements io.Writer. Errors: program.ErrPipe.
func (o output) Write(b []byte) (int, error) {
	if !o.stream.scope.Alive() {
		return 0, program.ErrPipe
	}
	o.stream.write(o.stderr, string(b))
	return len(b), nil
}

// screen is an output that is a terminal.
type screen struct{ output }

// Terminal tells programs what it is.
func (screen) Terminal() {}

// listen passes the client's input to a pipe. If closes is set, the end of that input ends the pipe.
func (s *stream) listen(pipe *program.Pipe, closes bool) {
	pipe.OnWait = s.idle
	s.call.OnMessage(func(message any) {
		input, _ := message.(Input)
		s.inputs++
		_, _ = pipe.Write(input.Data) // nobody may read it
		if input.End && closes {
			pipe.End()
		}
	})
}

// log sends the part of a log that is asked for, and then what is added to it, if the client follows it.
func (s *stream) log(p *sim.Proc, run *containerd.Container, now time.Time) {
	left, err := strconv.Atoi(s.options.Get("limitBytes"))
	limited := err == nil
	for first := true; ; first = false {
		text, seen := logText(run, s.options, now), len(run.Logged())
		s.write(false, text)
		left -= len(text)
		if !s.is("follow") || run.State != containerd.Running || limited && left <= 0 {
			return
		}
		if first && !s.is("attached") {
			s.idle()
		}
		s.options.Del("tailLines")
		if limited {
			s.options.Set("limitBytes", strconv.Itoa(left))
		}
		s.options.Set("seen", strconv.Itoa(seen))
		run.Await(p, seen, time.Hour)
	}
}

// attach connects the client to the first process of a container, until that ends.
func (s *stream) attach(p *sim.Proc, run *containerd.Container) {
	if input := run.Input(); input != nil && s.is("stdin") {
		s.listen(input, run.StdinOnce)
		input.OnWait = func() { s.scope.After(0, "idle", s.idle) } // after the log has been sent
		s.scope.OnKill(func() {
			input.OnWait = nil
			if run.StdinOnce {
				input.End()
			}
		})
		_, _ = input.Write(nil) // a reader that is waiting already says so again
	}
	s.tty, s.options = run.TTY, url.Values{"follow": {"true"}, "attached": {"true"}, "tailLines": {"0"}}
	s.log(p, run, time.Time{})
	s.send(Exit{})
}

// exec runs a command in a container. If the client leaves, the command is killed.
func (s *stream) exec(p *sim.Proc, run *containerd.Container) {
	command := s.options["command"]
	if len(command) == 0 {
		s.send(Exit{Error: "Internal error occurred: error executing command in container: missing required cmd"})
		return
	}
	if err := run.NotFound(command[0]); err != nil {
		s.send(Exit{Error: cannotExec + err.Error()})
		return
	}
	streams := program.Streams{Stdin: &program.Pipe{}, Stdout: output{s, false}, Stderr: output{s, true}}
	s.tty = s.is("tty")
	if s.tty {
		terminal := screen{output{stream: s}}
		streams = program.Streams{Stdin: program.NewTTY(terminal), Stdout: terminal, Stderr: terminal}
	}
	s.listen(streams.Stdin, true)
	if !s.is("stdin") {
		streams.Stdin.End()
	}
	process, done := run.Spawn(command, streams), sim.NewFuture[int]()
	if s.tty {
		streams.Stdin.TTY().Interrupt = func() { process.Exit(program.ExitInterrupted, "interrupted") }
	}
	s.scope.OnKill(func() { process.Signal(hardware.SIGKILL) })
	process.Wait(s.scope, func(status hardware.ExitStatus) { done.Resolve(status.Code, nil) })
	status, _ := done.Await(p, sim.Forever) // cannot fail: there is no deadline
	s.send(Exit{Status: status})
}

// forward answers each Forward, until the client leaves.
func (s *stream) forward(p *sim.Proc, kl *Kubelet, of []string, id string) {
	s.call.OnMessage(func(message any) {
		asked, _ := message.(Forward)
		answer := func(page *containerd.Page, err error) { s.send(Forwarded{asked.Connection, page, err}) }
		switch sandbox, err := kl.findSandbox(of, id); {
		case err != nil:
			answer(nil, err)
		case asked.Path == "":
			kl.tryPort(sandbox, asked.Port, func(err error) { answer(nil, err) })
		default:
			kl.getPage(sandbox, strconv.Itoa(asked.Port), asked.Path, answer)
		}
	})
	_, _ = sim.NewFuture[bool]().Await(p, sim.Forever)
}

// tryPort finds out whether a port of a sandbox takes connections, and whether ksim can answer there.
func (kl *Kubelet) tryPort(sandbox *containerd.Sandbox, port int, done func(error)) {
	kl.process.Dial(sandbox.IP+":"+strconv.Itoa(port), sim.Forever, func(conn *hardware.Conn, err error) {
		if err != nil {
			done(errNotForwarded(sandbox, strconv.Itoa(port), err))
			return
		}
		conn.Close()
		if run := kl.runtime.Find(sandbox.Namespace, sandbox.Name, ""); run != nil {
			if server := run.ServerAt(port); server != nil && !server.Speaks("http") {
				err = fmt.Errorf("ksim does not run %s: port %d accepts connections, but its protocol is not modelled",
					server.Image, port)
			}
		}
		done(err)
	})
}
