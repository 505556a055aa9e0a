package kubelet

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the probes themselves (pkg/kubelet/prober/prober.go, pkg/probe, v1.36): HTTP asked of simulated components
// over the machine's network; commands played; servers answer as their behaviour says.

// probeTransport asks components of the machine. The real prober opens a connection for each probe; here one is kept,
// whose end is noticed as early.
type probeTransport struct {
	kl        *Kubelet
	transport *hardware.Transport
}

func (t *probeTransport) init(kl *Kubelet) { t.kl = kl }

func (t *probeTransport) get() *hardware.Transport {
	if t.transport == nil {
		t.transport = hardware.NewTransport(t.kl.process, hardware.TransportConfig{})
	}
	return t.transport
}

// probe asks the container and goes on with the answer.
func (w *probeWorker) probe(pod *corev1.Pod, s *corev1.ContainerStatus) {
	kl := w.kl
	run := kl.runOf(w.uid, s.ContainerID)
	if run == nil {
		w.schedule(kl.kernel.Now())
		return
	}
	if name := portName(w.spec); name != "" && w.port(pod) == 0 { // the result of such a probe is thrown away
		kl.recordIn(of{pod, w.name}, corev1.EventTypeWarning, "Unhealthy", fmt.Sprintf("%s probe errored and resulted in "+
			"unknown state: strconv.Atoi: parsing %q: invalid syntax", w.kind, name), sim.Event{Level: sim.Detail})
		w.schedule(kl.kernel.Now())
		return
	}
	if run.Process() != nil && w.spec.HTTPGet != nil {
		w.ask(pod, run)
		return
	}
	if w.spec.Exec != nil && run.Plays(w.spec.Exec.Command) {
		w.execute(pod, run)
		return
	}
	result, message := w.outcome(pod, run)
	w.answered(pod, result, message)
	w.again(run, result)
}

// runOf finds a run of a pod's container by its ID.
func (kl *Kubelet) runOf(uid types.UID, id string) *containerd.Container {
	status, err := kl.runtime.Status(uid)
	if err != nil {
		return nil
	}
	for _, c := range status.Containers {
		if c.StatusID == id {
			return c
		}
	}
	return nil
}

// again schedules the next tick that can matter.
func (w *probeWorker) again(run *containerd.Container, result probeResult) {
	if w.stopped || w.onHold {
		return
	}
	now := w.kl.kernel.Now()
	settled := result == success && w.kl.probes.results[w.kind][w.container] == success
	if settled && run != nil && run.Process() != nil && w.spec.HTTPGet != nil && w.rest() {
		return
	}
	if !settled || run == nil || !w.steady(run) {
		w.schedule(now)
		return
	}
	if change, ok := run.NextChange(now); ok {
		w.schedule(change - 1)
	}
}

// steady reports whether a probe that has succeeded does so until the container's next change, or until Resume.
func (w *probeWorker) steady(run *containerd.Container) bool {
	switch {
	case run.Process() != nil:
		return false
	case w.spec.Exec != nil:
		return !run.Plays(w.spec.Exec.Command)
	}
	pod := w.pod()
	return pod != nil && run.ServerAt(w.port(pod)) == run && (w.spec.HTTPGet == nil || run.Steady(w))
}

// rest reports whether the worker need not ask a program that is well, until Resume.
func (w *probeWorker) rest() bool {
	w.resting = w.resting || w.kl.machine.Datacenter().Rest(w)
	return w.resting
}

// Resume has the worker ask again from the next tick on.
func (w *probeWorker) Resume() {
	rested := w.resting
	w.resting = false
	if !w.probing && (!w.timer.Pending() || !rested) {
		w.schedule(w.kl.kernel.Now())
	}
}

// execute runs the probe's command in the container.
func (w *probeWorker) execute(pod *corev1.Pod, run *containerd.Container) {
	w.probing = true
	w.kl.process.Go("probe", func(p *sim.Proc) {
		e, ended := run.Examine(p, w.spec.Exec.Command, w.timeout())
		result, message := success, ""
		switch {
		case !ended:
			result, message = failure, fmt.Sprintf("command timed out: %q timed out after %s", w.spec.Exec.Command, w.timeout())
		case e.Status != 0:
			result, message = failure, e.Stdout+e.Stderr
		}
		w.probing = false
		w.answered(pod, result, message)
		w.again(run, result)
	})
}

// outcome is what a server answers.
func (w *probeWorker) outcome(pod *corev1.Pod, run *containerd.Container) (probeResult, string) {
	if w.spec.Exec != nil {
		if err := run.NotFound(w.spec.Exec.Command[0]); err != nil {
			return failure, fmt.Sprintf("OCI runtime exec failed: exec failed: unable to start container process: %v: unknown",
				err)
		}
		if !w.isAnswered(run) {
			return failure, "not ok"
		}
		return success, ""
	}
	port := w.port(pod)
	address := fmt.Sprintf("%s:%d", w.podIP(), port)
	server := run.ServerAt(port)
	switch refused := "dial tcp " + address + ": connect: connection refused"; {
	case w.spec.GRPC != nil && (server == nil || !server.Speaks("grpc") || !w.isAnswered(server)):
		return failure, fmt.Sprintf("timeout: failed to connect service %q within %s: context deadline exceeded", address,
			w.timeout())
	case w.spec.HTTPGet != nil && server == nil:
		return failure, fmt.Sprintf("Get %q: %s", w.url(address), refused)
	case w.spec.HTTPGet != nil:
		return w.get(server, address)
	case server == nil || !w.isAnswered(server):
		return failure, refused
	}
	return success, ""
}

// isAnswered reports whether a server answers this kind of probe now.
func (w *probeWorker) isAnswered(server *containerd.Container) bool {
	if w.kind == readiness {
		return server.Answers(w.kl.kernel.Now())
	}
	return server.AnswersLiveness(w.kl.kernel.Now())
}

// get is the outcome of an HTTP probe that reaches a server.
func (w *probeWorker) get(server *containerd.Container, address string) (probeResult, string) {
	switch status := server.Get(w.spec.HTTPGet.Path).Status; {
	case !w.isAnswered(server):
		return failure, "HTTP probe failed with statuscode: 503"
	case status == 0:
		return failure, fmt.Sprintf("Get %q: EOF", w.url(address))
	case w.spec.HTTPGet.Scheme == corev1.URISchemeHTTPS && !server.Speaks("https"):
		return failure, fmt.Sprintf("Get %q: http: server gave HTTP response to HTTPS client", w.url(address))
	case status >= statusBadRequest:
		return failure, fmt.Sprintf("HTTP probe failed with statuscode: %d", status)
	}
	return success, ""
}

func (w *probeWorker) podIP() string {
	if status := w.kl.status.get(w.uid); status != nil {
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

// port is the probe's, looked up by name among the container's.
func (w *probeWorker) port(pod *corev1.Pod) int { return probePort(w.spec, containerSpec(pod, w.name)) }

// portName is the name by which a probe asks for its port, "" if it has a number.
func portName(probe *corev1.Probe) string {
	switch {
	case probe.HTTPGet != nil:
		return probe.HTTPGet.Port.StrVal
	case probe.TCPSocket != nil:
		return probe.TCPSocket.Port.StrVal
	}
	return ""
}

// probePort is the port that a probe asks, 0 if it is none or asks no port.
func probePort(probe *corev1.Probe, of *corev1.Container) int {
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
	if name == "" || of == nil {
		return int(port)
	}
	for _, p := range of.Ports {
		if p.Name == name {
			return int(p.ContainerPort)
		}
	}
	return 0
}

// address is where the probe of a program goes: to the machine itself.
func (w *probeWorker) address(pod *corev1.Pod) string {
	if w.target != "" {
		return w.target
	}
	host := w.spec.HTTPGet.Host
	if host == "" || host == w.podIP() {
		host = "127.0.0.1"
	}
	target := fmt.Sprintf("%s:%d", host, w.port(pod))
	if w.podIP() != "" {
		w.target = target
	}
	return target
}

// ask sends the probe to a simulated component. A tick that passes meanwhile is made up for at once.
func (w *probeWorker) ask(pod *corev1.Pod, run *containerd.Container) {
	kl := w.kl
	address := w.address(pod)
	begun := kl.kernel.Now()
	w.probing = true
	if w.request == nil {
		w.request = &api.Request{Verb: api.Get, Path: w.spec.HTTPGet.Path, User: "system:anonymous",
			UserAgent: kl.probes.userAgent}
	}
	kl.probes.web.get().Start(address, w.request, w.timeout(), func(answer any, err error) {
		w.probing = false
		result, message := w.judge(answer, err, address)
		w.answered(pod, result, message)
		if w.stopped || w.onHold {
			return
		}
		if tick := nextTick(w.base, begun.Add(time.Nanosecond), w.period()); tick < kl.kernel.Now() {
			w.timer.Stop()
			w.timer = kl.scope.AfterRun(0, "probe", w)
			return
		}
		w.again(run, result)
	})
}

// judge says what an answer means: 200 to 399 is healthy (pkg/probe/http/http.go).
func (w *probeWorker) judge(answer any, err error, address string) (probeResult, string) {
	response, ok := answer.(hardware.HTTPAnswer)
	status := 0
	if ok {
		status, _ = response.HTTPStatus()
	}
	switch {
	case errors.Is(err, sim.ErrTimeout):
		return failure,
			fmt.Sprintf("Get %q: context deadline exceeded (Client.Timeout exceeded while awaiting headers)", w.url(address))
	case err != nil:
		return failure, fmt.Sprintf("Get %q: %v", w.url(address), err)
	case !ok:
		return failure, fmt.Sprintf("Get %q: malformed HTTP response", w.url(address))
	case status != 0 && (status < 200 || status >= 400):
		return failure, fmt.Sprintf("HTTP probe failed with statuscode: %d", status)
	}
	return success, ""
}
