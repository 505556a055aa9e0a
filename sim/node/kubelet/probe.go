package kubelet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the execution of probes (pkg/kubelet/prober/prober.go, pkg/probe, v1.36): HTTP probes of simulated components
// go over the machine's network, exec probes run in the container, and other servers respond according to their
// configured behavior. Leaves out: probes while containerd is down (real HTTP and TCP probes continue), and the time that a busy server
// takes to answer a probe.

// probeTransport sends HTTP probes to simulated components. The real prober opens a connection for each probe; this one
// reuses a connection, which detects failures just as early unless a firewall treats new connections differently.
type probeTransport struct {
	kubelet   *Kubelet
	transport *hardware.Transport
}

func (t *probeTransport) init(kl *Kubelet) { t.kubelet = kl }

// send sends one probe, and calls done with the result.
func (t *probeTransport) send(address string, request *api.Request, timeout time.Duration, done func(any, error)) {
	if t.kubelet.machine.Firewall() != nil {
		own := hardware.NewTransport(t.kubelet.process, hardware.TransportConfig{DialTimeout: timeout})
		own.Start(address, request, timeout, func(answer any, err error) {
			own.Close()
			done(answer, err)
		})
		return
	}
	if t.transport == nil {
		t.transport = hardware.NewTransport(t.kubelet.process, hardware.TransportConfig{})
	}
	t.transport.Start(address, request, timeout, done)
}

// probe runs one probe against the container and handles the result.
func (w *probeWorker) probe(pod *corev1.Pod, s *corev1.ContainerStatus) {
	kl := w.kubelet
	run := kl.containerByStatusID(w.uid, s.ContainerID)
	if run == nil {
		w.schedule(kl.kernel.Now())
		return
	}
	// a probe of an unknown named port is an error, and its result is discarded
	if name := portName(w.spec); name != "" && w.port(pod) == 0 {
		kl.recordContainerEvent(containerRef{pod, w.containerName}, corev1.EventTypeWarning, "Unhealthy",
			fmt.Sprintf("%s probe errored and resulted in "+
				"unknown state: strconv.Atoi: parsing %q: invalid syntax", w.kind, name), sim.Event{Level: sim.LevelDetail})
		w.schedule(kl.kernel.Now())
		return
	}
	if message := run.FailedDependency(); message != "" && w.kind == probeReadiness {
		if w.spec.HTTPGet != nil {
			message = "HTTP probe failed with statuscode: 503"
		}
		w.handleResult(pod, probeFailure, message)
		w.scheduleNextProbe(run, probeFailure)
		return
	}
	if run.Process() != nil && w.spec.HTTPGet != nil {
		w.sendHTTPProbe(pod, run)
		return
	}
	if w.spec.Exec != nil && !w.isAssumedToSucceed(run) && run.CanSimulateCommand(w.command(pod)) {
		w.runExecProbe(pod, run)
		return
	}
	result, message := w.computeResult(pod, run)
	w.handleResult(pod, result, message)
	w.scheduleNextProbe(run, result)
}

// isAssumedToSucceed reports whether the probe is not run, but assumed to succeed while the container is ready or live. This applies in a
// copy of a real cluster: always to exec probes, and to other probes unless an annotation says which ports and paths the container serves.
func (w *probeWorker) isAssumedToSucceed(run *containerd.Container) bool {
	return run.Behavior.AssumedToWork && (w.spec.Exec != nil || run.Behavior.ExtraImageFeatures == nil)
}

// containerByStatusID returns the container run with the given status ID in a pod, or nil.
func (kl *Kubelet) containerByStatusID(uid types.UID, id string) *containerd.Container {
	status, err := kl.runtime.PodStatus(uid)
	if err != nil {
		return nil
	}
	for _, c := range status.Containers {
		if c.IDInPodStatus == id {
			return c
		}
	}
	return nil
}

// scheduleNextProbe schedules the next probe whose result could matter.
func (w *probeWorker) scheduleNextProbe(run *containerd.Container, result probeResult) {
	if w.stopped || w.onHold {
		return
	}
	now := w.kubelet.kernel.Now()
	settled := result == probeSuccess && w.kubelet.probes.results[w.kind][w.containerID] == probeSuccess
	if settled && run != nil && run.Process() != nil && w.spec.HTTPGet != nil && w.quiesce() {
		return
	}
	if !settled || run == nil || !w.willKeepSucceeding(run) {
		w.schedule(now)
		return
	}
	run.ResumeOnChange(w)
	if change, ok := run.NextProbeResultChange(now); ok {
		w.schedule(change - 1)
	}
}

// scheduleAfterSlowProbe is like scheduleNextProbe after a probe that took time. If a tick has come since startedAt, the next probe runs
// immediately, because the real worker's time.Ticker buffers one tick.
func (w *probeWorker) scheduleAfterSlowProbe(run *containerd.Container, result probeResult, startedAt sim.Time) {
	if w.stopped || w.onHold {
		return
	}
	if tick := tickAtOrAfter(w.tickerStartTime, startedAt.Add(time.Nanosecond), w.period()); tick <= w.kubelet.kernel.Now() {
		w.timer.Stop()
		w.timer = w.kubelet.scope.ScheduleRunnerAfter(0, "probe", w)
		return
	}
	w.scheduleNextProbe(run, result)
}

// willKeepSucceeding reports whether a successful probe will keep succeeding until the container's next change or a call to
// Resume.
func (w *probeWorker) willKeepSucceeding(run *containerd.Container) bool {
	switch {
	case run.Process() != nil:
		return false
	case w.isAssumedToSucceed(run):
		return true
	}
	pod := w.pod()
	if w.spec.Exec != nil {
		return pod != nil && !run.CanSimulateCommand(w.command(pod))
	}
	return pod != nil && run.ContainerServingPort(w.port(pod)) == run && (w.spec.HTTPGet == nil || run.HasStableResponses())
}

// quiesce tries to suspend the probing of a healthy component until Resume is called, and reports whether it is
// suspended.
func (w *probeWorker) quiesce() bool {
	w.quiesced = w.quiesced || w.kubelet.machine.Datacenter().TryQuiesceChecker(w)
	return w.quiesced
}

// Schedule describes the HTTP probes that the worker would send to a simulated component if it were not quiesced.
func (w *probeWorker) Schedule() hardware.Schedule {
	if w.request == nil || w.cachedHostPort == "" {
		return hardware.Schedule{}
	}
	next := tickAtOrAfter(w.tickerStartTime, w.kubelet.kernel.Now().Add(time.Nanosecond), w.period())
	return hardware.Schedule{Process: w.kubelet.process, Last: next.Add(-w.period()), Next: next, Period: w.period(),
		Exchanges: []hardware.Exchange{{Request: w.request, Address: w.cachedHostPort}}}
}

// Resume restarts probing at the worker's next tick.
func (w *probeWorker) Resume() {
	wasQuiesced := w.quiesced
	w.quiesced = false
	if !w.probing && (!w.timer.Pending() || !wasQuiesced) {
		w.schedule(w.kubelet.kernel.Now())
	}
}

// command returns the command of an exec probe with its $(NAME) references expanded. Only the literal values in the container's env are
// used, so a variable with valueFrom expands to "" (pkg/kubelet/container ExpandContainerCommandOnlyStatic, v1.36).
func (w *probeWorker) command(pod *corev1.Pod) []string {
	return expandCommandAndArgs(&corev1.Container{Command: w.spec.Exec.Command}, func() map[string]string {
		values := map[string]string{}
		for _, variable := range containerSpec(pod, w.containerName).Env {
			values[variable.Name] = variable.Value
		}
		return values
	})
}

// runExecProbe runs the probe's command in the container.
func (w *probeWorker) runExecProbe(pod *corev1.Pod, run *containerd.Container) {
	w.probing = true
	w.kubelet.process.Go("probe", func(p *sim.Proc) {
		causeOfTick := w.kubelet.kernel.Cause()
		startedAt := p.Now()
		command := w.command(pod)
		e, ended := run.ExecProbe(p, command, w.timeout())
		result, message := probeSuccess, ""
		switch {
		case !ended:
			if !w.kubelet.options.Release.ExecProbeTimeout {
				w.kubelet.machine.ReportUnmodeled("an exec probe that times out counts as failed",
					"before v1.20, a real kubelet waits for it with Docker, and ignores it with containerd")
			}
			result, message = probeFailure, fmt.Sprintf("command timed out: %q timed out after %s", command, w.timeout())
		case e.Status != 0:
			result, message = probeFailure, e.Stdout+e.Stderr
		}
		w.probing = false
		w.traceResultChange(pod, execProbeRun{run, result, e.FileCauses}, causeOfTick)
		w.handleResult(pod, result, message)
		w.scheduleAfterSlowProbe(run, result, startedAt)
	})
}

// execProbeRun is one run of an exec probe.
type execProbeRun struct {
	container  *containerd.Container
	result     probeResult
	fileCauses map[string]sim.EventID // see containerd.ExecResult
}

// traceResultChange sets the trace cause when an exec probe's result differs from the previous one. The cause is a change to a file that
// the probe uses, or else whatever the command ran into, such as a network fault. A failure with neither gets no cause: causeOfTick, the
// event that started the probe's timer, does not explain it.
func (w *probeWorker) traceResultChange(pod *corev1.Pod, now execProbeRun, causeOfTick sim.EventID) {
	k, before := w.kubelet.kernel, w.lastExec
	w.lastExec = now
	if before.container != now.container || before.result == now.result {
		return
	}
	var change sim.EventID
	for file, cause := range now.fileCauses { // any order: the latest is chosen
		if earlier, wasUsed := before.fileCauses[file]; wasUsed && cause != earlier {
			change = max(change, cause)
		}
	}
	switch {
	case change != 0:
		k.SetCause(change)
		if now.result == probeSuccess {
			w.kubelet.emitFailureEnded(pod, w.kind.String()+" probe succeeded")
		}
	case k.Cause() == causeOfTick && now.result == probeFailure:
		k.ClearCause()
	}
}

// computeResult returns the probe's result for an unsimulated server, based on its configured behavior.
func (w *probeWorker) computeResult(pod *corev1.Pod, run *containerd.Container) (probeResult, string) {
	if w.isAssumedToSucceed(run) && w.serverPassesProbe(run) {
		return probeSuccess, ""
	}
	if w.spec.Exec != nil {
		if err := run.CheckExecutable(w.command(pod)[0]); err != nil {
			return probeFailure, fmt.Sprintf("OCI runtime exec failed: exec failed: unable to start container process: %v: unknown",
				err)
		}
		if !w.serverPassesProbe(run) {
			return probeFailure, "not ok"
		}
		return probeSuccess, ""
	}
	w.reportIgnoredHost(pod)
	port := w.port(pod)
	address := fmt.Sprintf("%s:%d", w.podIP(), port)
	server := run.ContainerServingPort(port)
	switch refused := "dial tcp " + address + ": connect: connection refused"; {
	case w.spec.GRPC != nil && (server == nil || !server.SupportsProtocol("grpc") || !w.serverPassesProbe(server)):
		return probeFailure, fmt.Sprintf("timeout: failed to connect service %q within %s: context deadline exceeded", address,
			w.timeout())
	case w.spec.HTTPGet != nil && server == nil:
		return probeFailure, fmt.Sprintf("Get %q: %s", w.url(address), refused)
	case w.spec.HTTPGet != nil:
		return w.httpResult(server, port, address)
	case server == nil || !w.serverPassesProbe(server):
		return probeFailure, refused
	}
	return probeSuccess, ""
}

// serverPassesProbe reports whether a server currently passes this kind of probe.
func (w *probeWorker) serverPassesProbe(server *containerd.Container) bool {
	if w.kind == probeReadiness {
		return server.IsReadyAt(w.kubelet.kernel.Now())
	}
	return server.IsLiveAt(w.kubelet.kernel.Now())
}

// httpResult returns the result of an HTTP probe that reaches a server.
func (w *probeWorker) httpResult(server *containerd.Container, port int, address string) (probeResult, string) {
	if server.Behavior.ResourceUsage.CPUPerRequest >= w.timeout() {
		w.kubelet.process.ReportUnmodeled("request= does not delay the HTTP probes of the container "+w.containerName,
			"a probe that takes as long as these requests would exceed its timeoutSeconds and fail")
	}
	switch status := server.ServeGETOnPort(port, w.spec.HTTPGet.Path).Status; {
	case !w.serverPassesProbe(server):
		return probeFailure, "HTTP probe failed with statuscode: 503"
	case status == 0:
		return probeFailure, fmt.Sprintf("Get %q: EOF", w.url(address))
	case w.spec.HTTPGet.Scheme == corev1.URISchemeHTTPS && !server.SupportsProtocol("https"):
		return probeFailure, fmt.Sprintf("Get %q: http: server gave HTTP response to HTTPS client", w.url(address))
	case status >= statusBadRequest:
		return probeFailure, fmt.Sprintf("HTTP probe failed with statuscode: %d", status)
	}
	return probeSuccess, ""
}

func (w *probeWorker) podIP() string {
	if status := w.kubelet.statusManager.get(w.uid); status != nil {
		return status.PodIP
	}
	return ""
}

func (w *probeWorker) url(address string) string {
	scheme := "http"
	if w.spec.HTTPGet.Scheme == corev1.URISchemeHTTPS {
		scheme = "https"
	}
	return scheme + "://" + address + w.spec.HTTPGet.Path
}

// port returns the probe's port number, resolving a name against the container's ports.
func (w *probeWorker) port(pod *corev1.Pod) int {
	return probePort(w.spec, containerSpec(pod, w.containerName))
}

// portName returns the name of a probe's port, or "" if the port is a number.
func portName(probe *corev1.Probe) string {
	switch {
	case probe.HTTPGet != nil:
		return probe.HTTPGet.Port.StrVal
	case probe.TCPSocket != nil:
		return probe.TCPSocket.Port.StrVal
	}
	return ""
}

// probePort returns the port number that a probe connects to, or 0 if the probe is nil, has no port, or names an
// unknown one.
func probePort(probe *corev1.Probe, container *corev1.Container) int {
	var port int32
	var name string
	switch {
	case probe == nil:
	case probe.HTTPGet != nil:
		port, name = probe.HTTPGet.Port.IntVal, probe.HTTPGet.Port.StrVal
	case probe.TCPSocket != nil:
		port, name = probe.TCPSocket.Port.IntVal, probe.TCPSocket.Port.StrVal
	case probe.GRPC != nil:
		port = probe.GRPC.Port
	}
	if name == "" || container == nil {
		return int(port)
	}
	for _, p := range container.Ports {
		if p.Name == name {
			return int(p.ContainerPort)
		}
	}
	return 0
}

// address returns the host:port at which a simulated component is probed. The host defaults to the machine itself.
func (w *probeWorker) address(pod *corev1.Pod) string {
	if w.cachedHostPort != "" {
		return w.cachedHostPort
	}
	host := w.spec.HTTPGet.Host
	port := w.port(pod)
	isFinal := w.podIP() != ""
	if host == "" || host == w.podIP() {
		// If the server listens on all addresses, probe it on the loopback address instead of the pod IP.
		sockets := w.kubelet.machine.Sockets()
		i := slices.IndexFunc(sockets, func(s hardware.SocketInfo) bool { return s.Listening && s.LocalPort == port })
		host, isFinal = "127.0.0.1", isFinal && i >= 0
		if isFinal && sockets[i].LocalIP != "" {
			host = w.podIP()
		}
	}
	target := fmt.Sprintf("%s:%d", host, port)
	if isFinal {
		w.cachedHostPort = target
	}
	return target
}

// reportIgnoredHost records a notice if the probe names a host other than its pod. ksim ignores the host of a probe that it does not send
// over the simulated network.
func (w *probeWorker) reportIgnoredHost(pod *corev1.Pod) {
	var host string
	switch {
	case w.spec.HTTPGet != nil:
		host = w.spec.HTTPGet.Host
	case w.spec.TCPSocket != nil:
		host = w.spec.TCPSocket.Host
	}
	if host == "" || host == w.podIP() || pod.Spec.HostNetwork && (host == "127.0.0.1" || host == "localhost") {
		return
	}
	w.kubelet.process.ReportUnmodeled("the host "+host+" in a probe of the container "+w.containerName+" has no effect",
		"a real kubelet probes that host instead of the pod")
}

// sendHTTPProbe sends the probe to a simulated component.
func (w *probeWorker) sendHTTPProbe(pod *corev1.Pod, run *containerd.Container) {
	kl := w.kubelet
	address := w.address(pod)
	startedAt := kl.kernel.Now()
	w.probing = true
	if w.request == nil {
		w.request = &api.Request{Verb: api.Get, Path: w.spec.HTTPGet.Path, User: "system:anonymous",
			UserAgent: kl.probes.userAgent}
	}
	kl.probes.transport.send(address, w.request, w.timeout(), func(answer any, err error) {
		w.probing = false
		result, message := w.interpretResponse(answer, err, address)
		if err == nil {
			if failure := w.schemeFailure(run, address); failure != "" {
				result, message = probeFailure, failure
			}
		}
		w.handleResult(pod, result, message)
		w.scheduleAfterSlowProbe(run, result, startedAt)
	})
}

// schemeFailure returns the failure of a probe that reaches a simulated component with the wrong scheme, or "".
func (w *probeWorker) schemeFailure(run *containerd.Container, address string) string {
	served := run.ComponentScheme(address[strings.LastIndexByte(address, ':')+1:])
	switch usesTLS := w.spec.HTTPGet.Scheme == corev1.URISchemeHTTPS; {
	case served == corev1.URISchemeHTTPS && !usesTLS:
		return "HTTP probe failed with statuscode: 400"
	case served == corev1.URISchemeHTTP && usesTLS:
		return fmt.Sprintf("Get %q: http: server gave HTTP response to HTTPS client", w.url(address))
	}
	return ""
}

// interpretResponse converts an HTTP response to a probe result. Statuses 200 to 399 are healthy
// (pkg/probe/http/http.go).
func (w *probeWorker) interpretResponse(answer any, err error, address string) (probeResult, string) {
	response, ok := answer.(hardware.HTTPResponse)
	status := 0
	if ok {
		status, _ = response.HTTPStatus()
	}
	switch {
	case errors.Is(err, sim.ErrTimeout):
		return probeFailure,
			fmt.Sprintf("Get %q: context deadline exceeded (Client.Timeout exceeded while awaiting headers)", w.url(address))
	case err != nil:
		return probeFailure, fmt.Sprintf("Get %q: %v", w.url(address), err)
	case !ok:
		return probeFailure, fmt.Sprintf("Get %q: malformed HTTP response", w.url(address))
	case status != 0 && (status < 200 || status >= 400):
		return probeFailure, fmt.Sprintf("HTTP probe failed with statuscode: %d", status)
	}
	return probeSuccess, ""
}
