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

// Models the streaming endpoints of the kubelet and its runtime (pkg/kubelet/server/server.go, v1.36; containerd's
// internal/cri/server/container_attach.go and container_execsync.go, v2.1): logs, exec, attach and port forwarding.
// Leaves out: the four-hour idle timeout, and a separate stderr for attach, which sends all output to stdout.

// StreamOpened is the first message on a stream. The client may send messages after receiving it.
type StreamOpened struct {
	Sandbox string // the ID of the sandbox whose ports are forwarded
}

// StreamOutput carries a command's output or a part of a log.
type StreamOutput struct {
	Stderr bool
	Data   []byte
}

// StreamInput carries a client's data for a command's stdin.
type StreamInput struct {
	Data []byte
	EOF  bool
}

// StreamIdle tells the client that no output is pending: the command is waiting for input, or the log has no new lines.
type StreamIdle struct {
	InputsReceived int // the number of StreamInput messages that the kubelet has received
}

// StreamExit reports how a command exited.
type StreamExit struct {
	Status int
	Error  string // why the command could not start; "" if it ran
}

// PortForwardRequest asks the kubelet to send a GET to a port of the sandbox. Without a path, it only tests the connection.
type PortForwardRequest struct {
	Connection int // a connection ID chosen by the client
	Port       int
	Path       string
}

// PortForwardResponse is the response to a PortForwardRequest.
type PortForwardResponse struct {
	Connection   int
	HTTPResponse *containerd.HTTPPage // nil if the request had no path or failed
	Err          error
}

// containerStream is the kubelet's end of a stream.
type containerStream struct {
	call           *hardware.Call
	scope          *sim.Scope // killed when the stream ends
	options        url.Values
	tty            bool         // output is formatted for a terminal
	unsentOutput   StreamOutput // output buffered during the current event
	inputsReceived int
}

// openStream handles a request for a stream. target holds the namespace, pod name and container name.
func (kl *Kubelet) openStream(call *hardware.Call, action string, target []string, options url.Values) {
	s := &containerStream{call: call, options: options}
	switch action {
	case "containerLogs":
		if run, err := kl.findContainerForLogs(target, s.boolOption("previous")); err != nil {
			call.Reply(&api.Response{Status: statusBadRequest, Body: err.Error()})
		} else if kl.runtime.DaemonScope() == nil {
			s.open(kl, StreamOpened{}, func(*sim.Proc) { s.write(false, unavailableLogText(run)) })
		} else {
			s.open(kl, StreamOpened{}, func(p *sim.Proc) { s.sendLog(p, run, kl.machine.Clock().Now()) })
		}
	case "portForward":
		if sandbox, err := kl.findSandbox(target, ""); err != nil {
			call.Reply(&api.Response{Status: statusNotFound, Body: fmt.Sprintf("pod not found (%q)", target[1]+"_"+target[0])})
		} else {
			s.open(kl, StreamOpened{Sandbox: sandbox.ID}, func(p *sim.Proc) { s.servePortForward(p, kl, target, sandbox.ID) })
		}
	case "attach":
		if run := kl.findRunningContainer(call, action, target); run != nil {
			s.open(kl, StreamOpened{}, func(p *sim.Proc) { s.attach(p, run) })
		}
	default:
		if run := kl.findRunningContainer(call, action, target); run != nil {
			s.open(kl, StreamOpened{}, func(p *sim.Proc) { s.exec(p, run) })
		}
	}
	if isServedByRuntime(action) && s.scope != nil && s.scope.Alive() {
		s.endOnRuntimeExit(kl.runtime.DaemonScope())
	}
}

// endOnRuntimeExit ends the open stream, without an exit status, when the runtime's daemon exits.
func (s *containerStream) endOnRuntimeExit(daemon *sim.Scope) {
	s.scope.OnKill(daemon.OnKill(func() {
		if s.scope.Alive() {
			s.call.Reply(&api.Response{Status: statusOK})
			s.scope.Kill("the container runtime has exited")
		}
	}))
}

func (s *containerStream) boolOption(option string) bool { return s.options.Get(option) == "true" }

// open runs work for the stream until it returns or the client disconnects.
func (s *containerStream) open(kl *Kubelet, first StreamOpened, work func(*sim.Proc)) {
	s.scope = kl.process.Scope().Child("stream")
	s.call.OnCancel(func() { s.scope.Kill("the client has left") })
	s.send(first)
	s.scope.GoInline("stream", func(p *sim.Proc) {
		work(p)
		s.flush()
		s.call.Reply(&api.Response{Status: statusOK})
		s.scope.Kill("the stream has ended")
	})
}

// send flushes buffered output and then sends a message.
func (s *containerStream) send(message any) {
	s.flush()
	if s.scope.Alive() {
		s.call.Send(message)
	}
}

func (s *containerStream) flush() {
	if len(s.unsentOutput.Data) > 0 && s.scope.Alive() {
		s.call.Send(s.unsentOutput)
	}
	s.unsentOutput.Data = nil
}

func (s *containerStream) sendIdle() { s.send(StreamIdle{s.inputsReceived}) }

// write buffers output, so that many small writes at the same instant are sent as one message.
func (s *containerStream) write(stderr bool, text string) {
	if s.tty {
		stderr, text = false, strings.ReplaceAll(text, "\n", "\r\n")
	}
	if stderr != s.unsentOutput.Stderr {
		s.flush()
	}
	if len(s.unsentOutput.Data) == 0 {
		s.scope.After(0, "output", s.flush)
	}
	s.unsentOutput = StreamOutput{stderr, append(s.unsentOutput.Data, text...)}
}

// streamWriter is the io.Writer for a command's stdout or stderr.
type streamWriter struct {
	stream *containerStream
	stderr bool
}

// Write implements io.Writer. It returns program.ErrBrokenPipe once the stream has ended.
func (w streamWriter) Write(b []byte) (int, error) {
	if !w.stream.scope.Alive() {
		return 0, program.ErrBrokenPipe
	}
	w.stream.write(w.stderr, string(b))
	return len(b), nil
}

// terminalWriter is a streamWriter that acts as a terminal.
type terminalWriter struct{ streamWriter }

// Terminal marks the writer as a terminal for programs that check for one.
func (terminalWriter) Terminal() {}

// forwardInput copies the client's input to a pipe. If closes is set, the pipe is closed when the input ends.
func (s *containerStream) forwardInput(pipe *program.Pipe, closes bool) {
	pipe.OnReaderBlocked = s.sendIdle
	s.call.OnMessage(func(message any) {
		input, _ := message.(StreamInput)
		s.inputsReceived++
		_, _ = pipe.Write(input.Data) // the command may not be reading its stdin
		if input.EOF && closes {
			pipe.CloseWrite()
		}
	})
}

// sendLog sends the requested part of a log and, if the client follows it, all lines that are added later.
func (s *containerStream) sendLog(p *sim.Proc, run *containerd.Container, now time.Time) {
	left, err := strconv.Atoi(s.options.Get("limitBytes"))
	limited := err == nil
	for first := true; ; first = false {
		text := selectContainerLog(run, s.options, now)
		seen := len(run.LogLines())
		s.write(false, text)
		left -= len(text)
		if !s.boolOption("follow") || run.State != containerd.ContainerRunning || limited && left <= 0 {
			return
		}
		if first && !s.boolOption("attached") {
			s.sendIdle()
		}
		s.options.Del("tailLines")
		if limited {
			s.options.Set("limitBytes", strconv.Itoa(left))
		}
		s.options.Set("seen", strconv.Itoa(seen))
		run.WaitForLog(p, seen, time.Hour)
	}
}

// attach connects the client to a container's main process until that process exits.
func (s *containerStream) attach(p *sim.Proc, run *containerd.Container) {
	if input := run.StdinPipe(); input != nil && s.boolOption("stdin") {
		s.forwardInput(input, run.StdinOnce)
		// send StreamIdle only after the pending log output
		input.OnReaderBlocked = func() { s.scope.After(0, "idle", s.sendIdle) }
		s.scope.OnKill(func() {
			input.OnReaderBlocked = nil
			if run.StdinOnce {
				input.CloseWrite()
			}
		})
		_, _ = input.Write(nil) // makes a reader that is already blocked call OnReaderBlocked again
	}
	s.tty, s.options = run.TTY, url.Values{"follow": {"true"}, "attached": {"true"}, "tailLines": {"0"}}
	s.sendLog(p, run, time.Time{})
	s.send(StreamExit{})
}

// exec runs a command in a container. The command is killed if the client disconnects.
func (s *containerStream) exec(p *sim.Proc, run *containerd.Container) {
	command := s.options["command"]
	if len(command) == 0 {
		s.send(StreamExit{Error: "Internal error occurred: error executing command in container: missing required cmd"})
		return
	}
	if err := run.CheckExecutable(command[0]); err != nil {
		s.send(StreamExit{Error: execFailedPrefix + err.Error()})
		return
	}
	streams := program.Streams{Stdin: &program.Pipe{}, Stdout: streamWriter{s, false}, Stderr: streamWriter{s, true}}
	s.tty = s.boolOption("tty")
	if s.tty {
		terminal := terminalWriter{streamWriter{stream: s}}
		streams = program.Streams{Stdin: program.NewTTY(terminal), Stdout: terminal, Stderr: terminal}
	}
	s.forwardInput(streams.Stdin, true)
	if !s.boolOption("stdin") {
		streams.Stdin.CloseWrite()
	}
	process := run.Spawn(command, streams)
	done := sim.NewFuture[int]()
	if s.tty {
		streams.Stdin.TTY().Interrupt = func() { process.Exit(program.ExitInterrupted, "interrupted") }
	}
	s.scope.OnKill(func() { process.Signal(hardware.SIGKILL) })
	process.Wait(s.scope, func(status hardware.ExitStatus) { done.Resolve(status.Code, nil) })
	status, _ := done.Await(p, sim.NoTimeout) // cannot fail: there is no deadline
	s.send(StreamExit{Status: status})
}

// servePortForward serves PortForwardRequests until the client disconnects.
func (s *containerStream) servePortForward(p *sim.Proc, kl *Kubelet, target []string, id string) {
	s.call.OnMessage(func(message any) {
		asked, _ := message.(PortForwardRequest)
		answer := func(page *containerd.HTTPPage, err error) { s.send(PortForwardResponse{asked.Connection, page, err}) }
		switch sandbox, err := kl.findSandbox(target, id); {
		case err != nil:
			answer(nil, err)
		case asked.Path == "":
			kl.checkSandboxPort(sandbox, asked.Port, func(err error) { answer(nil, err) })
		default:
			kl.httpGetSandboxPort(sandbox, strconv.Itoa(asked.Port), asked.Path, answer)
		}
	})
	_, _ = sim.NewFuture[bool]().Await(p, sim.NoTimeout)
}

// checkSandboxPort checks that a sandbox port accepts connections and speaks a protocol that ksim can simulate.
func (kl *Kubelet) checkSandboxPort(sandbox *containerd.Sandbox, port int, done func(error)) {
	kl.process.Dial(sandbox.IP+":"+strconv.Itoa(port), sim.NoTimeout, func(conn *hardware.Conn, err error) {
		if err != nil {
			done(portForwardError(sandbox, strconv.Itoa(port), err))
			return
		}
		conn.Close()
		if run := kl.runtime.FindContainer(sandbox.Namespace, sandbox.Name, ""); run != nil {
			if server := run.ContainerServingPort(port); server != nil && !server.SupportsProtocol("http") {
				err = fmt.Errorf("ksim does not run %s: port %d accepts connections, but its protocol is not modelled",
					server.Image, port)
			}
		}
		done(err)
	})
}
