package kubelet

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"ksim/sim"
)

// Models how the kubelet handles an unresponsive container runtime (pkg/kubelet/runtime.go, kubelet.go updateRuntimeUp
// and syncLoop, pleg/generic.go Healthy, v1.36): the runtime is checked every 5 seconds and counts as down 30 seconds
// after its last response, at which point the sync loop pauses. The results of the checks are computed on demand.
// Leaves out: a runtime that responds but reports RuntimeReady=false.

const (
	runtimeCheckPeriod         = 5 * time.Second  // the period of upstream's updateRuntimeUp
	maxWaitForContainerRuntime = 30 * time.Second // maxWaitForContainerRuntime (pkg/kubelet/kubelet.go)
	plegUnhealthyAfter         = 3 * time.Minute  // genericPlegRelistThreshold (pkg/kubelet/kubelet.go)
	syncLoopBackoffInitial     = 100 * time.Millisecond
	syncLoopBackoffMax         = 5 * time.Second // the maximum backoff in upstream's syncLoop
)

// runtimeHealth is the kubelet's view of the runtime's health (runtimeState).
type runtimeHealth struct {
	kubelet           *Kubelet
	lastSynced        sim.Time // when the runtime last responded to updateRuntimeUp
	lastRelisted      sim.Time // when the runtime last responded to a PLEG relist
	wasDown           bool     // the runtime was down at the last refresh
	syncLoopResumesAt sim.Time // when the paused sync loop resumed, or will resume
}

func (h *runtimeHealth) start(kl *Kubelet) {
	h.kubelet = kl
	h.lastSynced = kl.syncLoopStartTime
	h.lastRelisted = kl.syncLoopStartTime
}

// refresh computes the results of the periodic health checks since its last call.
func (h *runtimeHealth) refresh() {
	up, since := h.kubelet.runtime.Up()
	before := h.lastSynced
	gap := h.wasDown || since > h.lastSynced
	h.wasDown = !up
	h.lastSynced = h.lastResponseTime(h.lastSynced, runtimeCheckPeriod, up, since)
	h.lastRelisted = h.lastResponseTime(h.lastRelisted, relistPeriod, up, since)
	if up && gap && h.lastSynced.Sub(before) >= maxWaitForContainerRuntime {
		h.syncLoopResumesAt = h.syncLoopResumeTime(before.Add(maxWaitForContainerRuntime))
	}
}

// syncLoopResumeTime returns when a sync loop that paused at pausedAt notices that the runtime is up again. The loop checks
// with exponential backoff.
func (h *runtimeHealth) syncLoopResumeTime(pausedAt sim.Time) sim.Time {
	for pause := syncLoopBackoffInitial; pausedAt < h.lastSynced; pause = min(2*pause, syncLoopBackoffMax) {
		pausedAt = pausedAt.Add(pause)
	}
	return pausedAt
}

// lastResponseTime returns when the runtime last responded to a check with the given period.
func (h *runtimeHealth) lastResponseTime(known sim.Time, period time.Duration, up bool, since sim.Time) sim.Time {
	if !up {
		return max(known, tickAtOrBefore(h.kubelet.syncLoopStartTime, since, period))
	}
	if tick := tickAtOrBefore(h.kubelet.syncLoopStartTime, h.kubelet.kernel.Now(), period); tick >= since {
		return tick
	}
	return known
}

// runtimeErrors returns the runtime problems that make the node not ready, worded as in the upstream method of the same
// name.
func (h *runtimeHealth) runtimeErrors() []string {
	h.refresh()
	var list []string
	now := h.kubelet.kernel.Now()
	if now.Sub(h.lastSynced) >= maxWaitForContainerRuntime {
		list = append(list, "container runtime is down")
	}
	if silent := now.Sub(h.lastRelisted); silent > plegUnhealthyAfter {
		list = append(list, fmt.Sprintf("PLEG is not healthy: pleg was last seen active %s ago; threshold is %s", silent,
			plegUnhealthyAfter))
	}
	if len(list) > 0 {
		h.kubelet.kernel.SetCause(h.kubelet.runtime.DownCause())
	}
	return list
}

// errNetworkNotReady is the error of a pod sync that has to wait for the runtime's network.
var errNetworkNotReady = errors.New("network is not ready")

// networkCondition returns the runtime's NetworkReady condition if it is false, and "" otherwise.
func (h *runtimeHealth) networkCondition() string {
	message, cause := h.kubelet.runtime.NetworkError()
	if message == "" {
		return ""
	}
	h.kubelet.kernel.SetCause(cause)
	return "NetworkReady=false reason:NetworkPluginNotReady message:" + message
}

// networkError returns why pods without the host network cannot be synced, or "" if they can (networkErrors).
func (h *runtimeHealth) networkError() string {
	if condition := h.networkCondition(); condition != "" {
		return "container runtime network not ready: " + condition
	}
	return ""
}

// joinErrorMessages joins several error messages into one (apimachinery util/errors Aggregate).
func joinErrorMessages(problems []string) string {
	if len(problems) > 1 {
		return "[" + strings.Join(problems, ", ") + "]"
	}
	return strings.Join(problems, "")
}

// runtimeSocket is containerd's socket. No runtime listens on any other path.
const runtimeSocket = "/run/containerd/containerd.sock"

// checkEndpoints returns an error if no runtime can listen at the configured runtime or image endpoint.
func (c *config) checkEndpoints() error {
	if err := checkEndpoint("runtime", c.runtimeEndpoint); err != nil || c.imageEndpoint == "" {
		return err
	}
	return checkEndpoint("image", c.imageEndpoint)
}

// checkEndpoint parses an endpoint and simulates dialing it (GetAddressAndDialer in cri-client pkg/util/util_unix.go,
// v0.36).
func checkEndpoint(service, endpoint string) error {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme == "" { // a bare path is deprecated but accepted
		u, err = url.Parse("unix://" + endpoint)
	}
	switch {
	case err != nil:
		return err
	case u.Scheme == "tcp":
		return errors.New("only support unix socket endpoint")
	case u.Scheme != "unix":
		return fmt.Errorf("protocol %q not supported", u.Scheme)
	case strings.TrimPrefix(u.Path, "/var") == runtimeSocket: // /var/run is a symlink to /run
		return nil
	}
	return invalidEndpointError(service, endpoint, fmt.Errorf("rpc error: code = Unavailable desc = connection error: "+
		`desc = "transport: Error while dialing: dial unix %s: connect: no such file or directory"`, u.Path))
}

func invalidEndpointError(service, endpoint string, err error) error {
	return fmt.Errorf("validate service connection: validate CRI v1 %s API for endpoint %q: %w", service, endpoint, err)
}
