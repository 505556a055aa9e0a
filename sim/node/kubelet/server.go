package kubelet

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the kubelet's HTTP server (pkg/kubelet/server/server.go, v1.36): health checks, container logs, exec and port
// forwarding. ksim's built-in kubectl follows a log by polling for chunks, whereas real clients get streams
// (streams.go). Leaves out: authorization, the stats and pods endpoints, requests that hang while containerd is paused, and the end
// of the built-in kubectl's open sessions when containerd exits.

// HTTP status codes.
const (
	statusOK             = 200
	statusBadRequest     = 400
	statusUnauthorized   = 401
	statusNotFound       = 404
	statusInternalError  = 500
	statusNotImplemented = 501
)

// unmodeledServerPaths are the first segments of the URL paths that only a real kubelet serves (pkg/kubelet/server/server.go, v1.36).
const unmodeledServerPaths = "checkpoint configz debug flagz logs metrics pods run runningpods stats statusz"

// serve opens the kubelet's port. An error is not fatal: it means that a previous kubelet still holds the port and is
// about to exit.
func (kl *Kubelet) serve() {
	_, _ = kl.process.Serve(kubeletPort, func(call *hardware.Call) {
		r, ok := call.Request.(*api.Request)
		if !ok {
			call.Reply(&api.Response{Status: statusBadRequest})
			return
		}
		if !kl.authenticate(call, r) {
			return
		}
		path, query, _ := strings.Cut(strings.TrimPrefix(r.Path, "/"), "?")
		parts := strings.Split(path, "/")
		options, err := url.ParseQuery(query)
		switch {
		case err != nil:
			call.Reply(&api.Response{Status: statusBadRequest, Body: err.Error()})
		case r.Path == metrics.KubeletPath:
			call.Reply(kl.runtime.ScrapeResourceUsage(kl.nodeStatus.capacity))
		case parts[0] == "healthz":
			call.Reply(&api.Response{Status: statusOK, Body: "ok"})
		case len(parts) == 4 && isServedByRuntime(parts[0]) && !options.Has("run") && kl.runtime.DaemonScope() == nil:
			call.Reply(&api.Response{Status: statusInternalError,
				Body: "unable to upgrade connection: " + kl.runtime.UnavailableError().Error()})
		case r.IsStreaming && len(parts) == 4:
			kl.openStream(call, parts[0], parts[1:], options)
		case len(parts) == 4 && (parts[0] == "containerLogs" || parts[0] == "attach" && options.Has("follow")):
			kl.logs(call, parts[1:], options)
		case parts[0] == "attach" && len(parts) == 4:
			kl.attach(call, parts[1:], options)
		case parts[0] == "exec" && len(parts) == 4:
			kl.exec(call, parts[1:], options["command"], options.Get("stdin"))
		case parts[0] == "portForward" && len(parts) == 4:
			kl.portForward(call, parts[1:], options)
		default:
			if slices.Contains(strings.Fields(unmodeledServerPaths), parts[0]) {
				kl.process.ReportUnmodeled("the kubelet does not serve /"+path, "a real one serves such paths to authorized clients")
			}
			call.Reply(&api.Response{Status: statusNotFound, Body: "404 page not found"})
		}
	})
}

// isServedByRuntime reports whether the kubelet only proxies the streams of an endpoint to the container runtime.
func isServedByRuntime(endpoint string) bool {
	return endpoint == "exec" || endpoint == "attach" || endpoint == "portForward"
}

// unavailableLogText returns what a client gets instead of a log while the runtime is down, because only the runtime knows the log's path.
// The kubelet has already sent status 200 by then (GetKubeletContainerLogs and kuberuntime's GetContainerLogs, v1.36).
func unavailableLogText(run *containerd.Container) string {
	return "unable to retrieve container logs for " + run.IDInPodStatus
}

// serveHealth opens the health endpoint that kubeadm checks: the default --healthz-port, on localhost only.
func (kl *Kubelet) serveHealth() {
	const healthPort = 10248
	_, _ = kl.process.ServeOn("127.0.0.1", healthPort, func(call *hardware.Call) { // as in serve, an error is not fatal
		answer := &api.Response{Status: statusOK, Body: "ok"}
		if r, ok := call.Request.(hardware.HTTPGet); !ok || !strings.HasPrefix(r.HTTPPath(), "/healthz") {
			answer = &api.Response{Status: statusNotFound, Body: "404 page not found\n"}
		}
		call.Reply(answer)
	})
}

// logs responds with a container's log. target holds the namespace, pod name and container name.
func (kl *Kubelet) logs(call *hardware.Call, target []string, options url.Values) {
	run, err := kl.findContainerForLogs(target, options.Get("previous") == "true")
	if err != nil {
		call.Reply(&api.Response{Status: statusBadRequest, Body: err.Error()})
		return
	}
	run.ReportIfLogFileChanged()
	switch follows, runtimeIsDown := options.Get("follow") == "true", kl.runtime.DaemonScope() == nil; {
	case !follows && runtimeIsDown:
		call.Reply(&api.Response{Status: statusOK, Body: unavailableLogText(run)})
	case !follows:
		call.Reply(&api.Response{Status: statusOK, Body: selectContainerLog(run, options, kl.machine.Clock().Now())})
	case runtimeIsDown && !options.Has("run"): // only a new request needs the runtime; a log that is already being followed is read from its file
		text, _ := json.Marshal(containerd.LogChunk{ContainerID: run.ID, Text: unavailableLogText(run), Ended: true}) // cannot fail
		call.Reply(&api.Response{Status: statusOK, Body: string(text)})
	default:
		kl.process.Go("log", func(p *sim.Proc) { kl.followLog(p, call, run, options) })
	}
}

// followLog responds with the log lines added since the previous chunk as soon as there are any, or after the time in the
// option "wait". Until then the connection is silent, like that of a real stream.
func (kl *Kubelet) followLog(p *sim.Proc, call *hardware.Call, run *containerd.Container, options url.Values) {
	call.OnCancel(p.Cancel)
	within, _ := time.ParseDuration(options.Get("wait")) // 0 if the option is missing, so the call does not wait
	part := containerd.LogChunk{ContainerID: run.ID, Ended: true}
	// If the client follows an earlier run of the container, that log has ended and the chunk stays empty.
	if before := options.Get("run"); before == "" || before == run.ID {
		if seen, err := strconv.Atoi(options.Get("seen")); err == nil {
			run.WaitForLog(p, seen, within)
		}
		part.Text, part.LinesDelivered = selectContainerLog(run, options, kl.machine.Clock().Now()), len(run.LogLines())
		part.Ended = run.State != containerd.ContainerRunning
	}
	text, _ := json.Marshal(part) // marshaling strings and numbers cannot fail
	call.Reply(&api.Response{Status: statusOK, Body: string(text)})
}

// findContainerForLogs returns the newest run of a container or, if previous is set, the one before it (validateContainerLogStatus).
func (kl *Kubelet) findContainerForLogs(target []string, previous bool) (*containerd.Container, error) {
	var runs []*containerd.Container // the container's runs, newest first
	for _, c := range kl.runtime.AllContainers() {
		if c.Namespace == target[0] && c.Pod == target[1] && c.Name == target[2] {
			runs = append(runs, c)
		}
	}
	switch {
	case len(runs) == 0 && kl.pods == nil: // The kubelet has not reached an API server since it started.
		return nil, fmt.Errorf("pod %q does not exist", target[1])
	case previous && len(runs) < 2:
		return nil, fmt.Errorf("previous terminated container %q in pod %q not found", target[2], target[1])
	case previous:
		return runs[1], nil
	case len(runs) == 0:
		return nil, fmt.Errorf("container %q in pod %q is waiting to start: %s", target[2], target[1], kl.containerWaitingMessage(target))
	}
	return runs[0], nil
}

// containerWaitingMessage returns why a container has not started yet.
func (kl *Kubelet) containerWaitingMessage(target []string) string {
	for _, pod := range kl.pods.List() {
		if pod.Namespace != target[0] || pod.Name != target[1] {
			continue
		}
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses,
			pod.Status.EphemeralContainerStatuses) {
			switch {
			case s.Name != target[2] || s.State.Waiting == nil:
			case s.State.Waiting.Reason == "ErrImagePull" || s.State.Waiting.Reason == "ImagePullBackOff":
				return "trying and failing to pull image"
			default:
				return s.State.Waiting.Reason
			}
		}
	}
	return "ContainerCreating"
}

// selectContainerLog returns the part of a container's log that the request options select (pkg/kubelet/kuberuntime/logs).
func selectContainerLog(run *containerd.Container, options url.Values, now time.Time) string {
	lines := run.LogLines()
	if seen, err := strconv.Atoi(options.Get("seen")); err == nil {
		lines = lines[min(seen, len(lines)):]
	}
	if seconds, err := strconv.Atoi(options.Get("sinceSeconds")); err == nil {
		for len(lines) > 0 && now.Sub(lines[0].At) > time.Duration(seconds)*time.Second {
			lines = lines[1:]
		}
	}
	if since, err := time.Parse(time.RFC3339, options.Get("sinceTime")); err == nil {
		for len(lines) > 0 && lines[0].At.Before(since) {
			lines = lines[1:]
		}
	}
	if tail, err := strconv.Atoi(options.Get("tailLines")); err == nil && tail >= 0 {
		lines = lines[max(len(lines)-tail, 0):]
	}
	var b strings.Builder
	for _, line := range lines {
		if options.Get("timestamps") == "true" {
			b.WriteString(line.At.UTC().Format(time.RFC3339Nano) + " ")
		}
		b.WriteString(line.Text)
		if !line.Partial {
			b.WriteByte('\n')
		}
	}
	text := b.String()
	if limit, err := strconv.Atoi(options.Get("limitBytes")); err == nil && limit >= 0 && limit < len(text) {
		text = text[:limit]
	}
	return text
}

// findRunningContainer returns the container for an exec or attach request. If it is not running, findRunningContainer sends an error
// response and returns nil.
func (kl *Kubelet) findRunningContainer(call *hardware.Call, action string, target []string) *containerd.Container {
	run, err := kl.findContainerForLogs(target, false)
	if err == nil && run.State == containerd.ContainerRunning {
		return run
	}
	why := fmt.Sprintf("container not found (%q)", target[2])
	if action == "attach" {
		why = fmt.Sprintf("container %s not found in pod %s_%s", target[2], target[1], target[0])
	}
	call.Reply(&api.Response{Status: statusInternalError, Body: "unable to upgrade connection: " + why})
	return nil
}

// attach writes the request's input to the container's stdin.
func (kl *Kubelet) attach(call *hardware.Call, target []string, options url.Values) {
	run := kl.findRunningContainer(call, "attach", target)
	if run == nil {
		return
	}
	if options.Has("interrupt") {
		run.Interrupt()
	}
	run.WriteAndCloseStdin(options.Get("stdin"))
	call.Reply(&api.Response{Status: statusOK})
}

// execFailedPrefix is the start of the error message for a command that runc cannot start.
const execFailedPrefix = "Internal error occurred: error executing command in container: failed to exec in container: " +
	"failed to start exec: OCI runtime exec failed: exec failed: unable to start container process: "

// exec runs a command in a container and responds when it has exited.
func (kl *Kubelet) exec(call *hardware.Call, target, command []string, stdin string) {
	if len(command) == 0 {
		call.Reply(&api.Response{Status: 400, Body: "you must specify at least one command for the container"})
		return
	}
	run := kl.findRunningContainer(call, "exec", target)
	if run == nil {
		return
	}
	if err := run.CheckExecutable(command[0]); err != nil {
		call.Reply(&api.Response{Status: statusInternalError, Body: execFailedPrefix + err.Error()})
		return
	}
	kl.process.Go("exec", func(p *sim.Proc) {
		// The output is sent with the final response. Until then, each write sends an empty message, so that the connection does
		// not look idle.
		var lastOutput sim.Time
		e := run.Exec(p, command, stdin, func() {
			if now := kl.kernel.Now(); now != lastOutput && kl.process.Alive() {
				lastOutput = now
				call.Send(StreamOutput{})
			}
		})
		text, _ := json.Marshal(e) // marshaling strings and numbers cannot fail
		call.Reply(&api.Response{Status: statusOK, Body: string(text)})
	})
}

// portForward responds with the ID of a pod's sandbox or, if the request names a sandbox, with the response to a GET on
// one of its ports (containerd's internal/cri/server/sandbox_portforward_linux.go, v2.1).
func (kl *Kubelet) portForward(call *hardware.Call, target []string, options url.Values) {
	id := options.Get("sandbox")
	sandbox, err := kl.findSandbox(target, id)
	switch {
	case err != nil:
		call.Reply(&api.Response{Status: statusInternalError, Body: err.Error()})
	case options.Has("hold"): // no reply: the open call represents the port-forward session until the connection ends
	case id == "":
		call.Reply(&api.Response{Status: statusOK, Body: sandbox.ID})
	default:
		kl.httpGetSandboxPort(sandbox, options.Get("port"), options.Get("path"), func(page *containerd.HTTPPage, err error) {
			if err != nil {
				call.Reply(&api.Response{Status: statusInternalError, Body: err.Error()})
				return
			}
			text, _ := json.Marshal(page) // marshaling strings and numbers cannot fail
			call.Reply(&api.Response{Status: statusOK, Body: string(text)})
		})
	}
}

// findSandbox returns a pod's ready sandbox with the given ID, or any ready one if id is "".
func (kl *Kubelet) findSandbox(target []string, id string) (*containerd.Sandbox, error) {
	for _, s := range kl.runtime.Sandboxes() {
		if s.Ready && s.Namespace == target[0] && s.Name == target[1] && (id == "" || s.ID == id) {
			return s, nil
		}
	}
	return nil, containerd.SandboxNotFoundError(id)
}

// httpGetSandboxPort sends a GET request to a port of a sandbox.
func (kl *Kubelet) httpGetSandboxPort(sandbox *containerd.Sandbox, port, path string, done func(*containerd.HTTPPage, error)) {
	transport := hardware.NewTransport(kl.process, hardware.TransportConfig{})
	request := &api.Request{Verb: api.Get, Path: path, User: "system:anonymous"}
	transport.Start(sandbox.IP+":"+port, request, sim.NoTimeout, func(answer any, err error) {
		transport.Close()
		switch found := answer.(type) {
		case *containerd.HTTPPage:
			done(found, nil)
		case hardware.HTTPResponse:
			status, body := found.HTTPStatus()
			done(&containerd.HTTPPage{Status: status, Body: body}, nil)
		default:
			done(nil, portForwardError(sandbox, port, err))
		}
	})
}

// portForwardError returns containerd's error for a sandbox port that it cannot connect to.
func portForwardError(sandbox *containerd.Sandbox, port string, err error) error {
	return fmt.Errorf("failed to execute portforward in network namespace: failed to connect to localhost:%s inside "+
		"namespace %q, IPv4: %s", port, sandbox.ID, strings.Replace(fmt.Sprint(err), "tcp "+sandbox.IP, "tcp4 127.0.0.1", 1))
}
