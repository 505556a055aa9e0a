package kubelet

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"ksim/sim"
)

// Models how the kubelet handles a container runtime that does not answer (pkg/kubelet/runtime.go, kubelet.go
// updateRuntimeUp and syncLoop, pleg/generic.go Healthy, v1.36): asked each 5 s, it counts as down 30 s after its last
// answer; from then on the sync loop stands still. The questions are computed. Leaves out: a runtime that answers that
// it, or its network, is not ready.

const (
	runtimeUpPeriod    = 5 * time.Second  // updateRuntimeUp
	runtimeDownAfter   = 30 * time.Second // maxWaitForContainerRuntime (pkg/kubelet/kubelet.go)
	plegUnhealthyAfter = 3 * time.Minute  // genericPlegRelistThreshold (pkg/kubelet/kubelet.go)
	loopPauseFirst     = 100 * time.Millisecond
	loopPauseLast      = 5 * time.Second // syncLoop
)

// runtimeHealth is what the kubelet knows of its runtime (runtimeState).
type runtimeHealth struct {
	kl       *Kubelet
	synced   sim.Time // last answer to updateRuntimeUp
	relisted sim.Time // last answer to PLEG
	silent   bool     // when last looked at
	loopFrom sim.Time // when the sync loop went on, or will
}

func (h *runtimeHealth) start(kl *Kubelet) {
	h.kl = kl
	h.synced = kl.loop
	h.relisted = kl.loop
}

// look catches up on the questions since the last look.
func (h *runtimeHealth) look() {
	up, since := h.kl.runtime.Up()
	before, gap := h.synced, h.silent || since > h.synced
	h.silent = !up
	h.synced = h.answered(h.synced, runtimeUpPeriod, up, since)
	h.relisted = h.answered(h.relisted, relistPeriod, up, since)
	if up && gap && h.synced.Sub(before) >= runtimeDownAfter {
		h.loopFrom = h.loopAfter(before.Add(runtimeDownAfter))
	}
}

// loopAfter returns when the sync loop, which stands still since then, finds the runtime up: it looks after pauses that
// double.
func (h *runtimeHealth) loopAfter(stands sim.Time) sim.Time {
	for pause := loopPauseFirst; stands < h.synced; pause = min(2*pause, loopPauseLast) {
		stands = stands.Add(pause)
	}
	return stands
}

// answered returns when a question that is asked periodically was answered last.
func (h *runtimeHealth) answered(known sim.Time, period time.Duration, up bool, since sim.Time) sim.Time {
	if !up {
		return max(known, lastTick(h.kl.loop, since, period))
	}
	if tick := lastTick(h.kl.loop, h.kl.kernel.Now(), period); tick >= since {
		return tick
	}
	return known
}

// problems are the reasons why the node is not ready, as runtimeErrors words them.
func (h *runtimeHealth) problems() []string {
	h.look()
	var list []string
	now := h.kl.kernel.Now()
	if now.Sub(h.synced) >= runtimeDownAfter {
		list = append(list, "container runtime is down")
	}
	if silent := now.Sub(h.relisted); silent > plegUnhealthyAfter {
		list = append(list, fmt.Sprintf("PLEG is not healthy: pleg was last seen active %s ago; threshold is %s", silent,
			plegUnhealthyAfter))
	}
	if len(list) > 0 {
		h.kl.kernel.Because(h.kl.runtime.Silence())
	}
	return list
}

// aggregate words several errors as one (apimachinery util/errors Aggregate).
func aggregate(problems []string) string {
	if len(problems) > 1 {
		return "[" + strings.Join(problems, ", ") + "]"
	}
	return strings.Join(problems, "")
}

// runtimeSocket is where containerd listens; on no other does a runtime.
const runtimeSocket = "/run/containerd/containerd.sock"

// checkEndpoints finds an endpoint where no runtime can be.
func (c *config) checkEndpoints() error {
	if err := checkEndpoint("runtime", c.runtimeEndpoint); err != nil || c.imageEndpoint == "" {
		return err
	}
	return checkEndpoint("image", c.imageEndpoint)
}

// checkEndpoint is GetAddressAndDialer, and a dial (cri-client pkg/util/util_unix.go, v0.36).
func checkEndpoint(service, endpoint string) error {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme == "" { // a path alone is deprecated
		u, err = url.Parse("unix://" + endpoint)
	}
	switch {
	case err != nil:
		return err
	case u.Scheme == "tcp":
		return errors.New("only support unix socket endpoint")
	case u.Scheme != "unix":
		return fmt.Errorf("protocol %q not supported", u.Scheme)
	case strings.TrimPrefix(u.Path, "/var") == runtimeSocket: // /var/run is a link to /run
		return nil
	}
	return invalidEndpoint(service, endpoint, fmt.Errorf("rpc error: code = Unavailable desc = connection error: "+
		`desc = "transport: Error while dialing: dial unix %s: connect: no such file or directory"`, u.Path))
}

func invalidEndpoint(service, endpoint string, err error) error {
	return fmt.Errorf("validate service connection: validate CRI v1 %s API for endpoint %q: %w", service, endpoint, err)
}
