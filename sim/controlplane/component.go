package controlplane

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the startup code that kube-controller-manager and kube-scheduler share (cmd/*/app,
// staging/src/k8s.io/component-base, v1.36): flags, health endpoints and the first requests to the API server. Leaves
// out: metrics, profiling, authentication of callers.

// AddLeaderElectionFlags adds the --leader-elect flags of a component in a release
// (component-base/config/options/leaderelectionconfig.go).
func AddLeaderElectionFlags(f *Flags, release *api.Release, component string, c *LeaderElectionConfig) {
	f.BoolVar(&c.Enabled, "leader-elect", c.Enabled, "")
	f.DurationVar(&c.LeaseDuration, "leader-elect-lease-duration", c.LeaseDuration, "")
	f.DurationVar(&c.RenewDeadline, "leader-elect-renew-deadline", c.RenewDeadline, "")
	f.DurationVar(&c.RetryPeriod, "leader-elect-retry-period", c.RetryPeriod, "")
	f.StringVar(&c.ResourceLock, "leader-elect-resource-lock", c.ResourceLock, "")
	if release.HasFlag(component, "leader-elect-resource-name") {
		f.StringVar(&c.Name, "leader-elect-resource-name", c.Name, "")
		f.StringVar(&c.Namespace, "leader-elect-resource-namespace", c.Namespace, "")
	}
	f.AddValidator(c.ValidateDurations, "leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period")
	f.AddValidator(c.ValidateLockType, "leader-elect-resource-lock")
}

// HealthServer serves /healthz, /livez and /readyz for a process. Requests are *api.Request (only Path is used) and responses
// are *api.Response.
type HealthServer struct {
	// OnlyHealthz makes /livez and /readyz answer 404, as in the controller manager.
	OnlyHealthz bool
	// CheckReadiness, if not nil, is an additional check for /readyz.
	CheckReadiness func() error

	process         *hardware.Process
	check           func() error
	serving         bool
	pendingRequests []*hardware.Call
}

// ListenHealth opens the health port on host, or on all addresses if host is "". Requests are held until Serve is called, because the real
// components listen before they have loaded their serving configuration. If check returns an error, the endpoints return 500 instead of
// 200. The process exits with status 1 if it cannot listen.
func ListenHealth(p *hardware.Process, host string, port int, check func() error) *HealthServer {
	h := &HealthServer{process: p, check: check}
	h.Listen(p, host, port)
	return h
}

// Listen serves the same endpoints on an additional port, such as the insecure port of older releases. It does nothing
// if port is 0.
func (h *HealthServer) Listen(p *hardware.Process, host string, port int) {
	if port == 0 || !p.Alive() {
		return
	}
	_, err := p.ServeOn(host, port, func(call *hardware.Call) {
		if h.serving {
			h.respond(call)
			return
		}
		h.pendingRequests = append(h.pendingRequests, call)
	})
	if err != nil {
		p.Exit(1, fmt.Sprintf("failed to create listener: failed to listen on %s:%d: %v", cmp.Or(host, "0.0.0.0"), port, err))
	}
}

// Serve starts responding to requests, including those received since ListenHealth.
func (h *HealthServer) Serve() {
	h.serving = true
	for _, call := range h.pendingRequests {
		h.respond(call)
	}
	h.pendingRequests = nil
}

func (h *HealthServer) respond(call *hardware.Call) {
	request, ok := call.Request.(*api.Request)
	if !ok {
		call.Fail(hardware.ErrClosed)
		return
	}
	path, _, _ := strings.Cut(request.Path, "?")
	if strings.HasPrefix(path, "/metrics") || path == "/configz" || strings.HasPrefix(path, "/debug/") {
		h.process.ReportUnmodeled(h.process.Name+" does not serve "+path, "the real one serves it to authorized clients")
	}
	response := &api.Response{Status: 200, Body: "ok"}
	if path != "/healthz" && (h.OnlyHealthz || path != "/livez" && path != "/readyz") {
		response = &api.Response{Status: 404, Body: "404 page not found"}
	} else if err := h.check(); err != nil {
		response = &api.Response{Status: 500, Body: err.Error()}
	} else if path == "/readyz" && h.CheckReadiness != nil {
		if err := h.CheckReadiness(); err != nil {
			response = &api.Response{Status: 500, Body: err.Error()}
		}
	}
	call.Reply(response)
}

// apiServerPollInterval is the interval between health checks of the API server (controller-manager/app/helper.go
// WaitForAPIServer).
const apiServerPollInterval = time.Second

// ReadAuthenticationConfigMap reads the extension-apiserver-authentication ConfigMap. A component must do so before it serves if it has
// --authentication-kubeconfig but no --requestheader-client-ca-file (apiserver pkg/server/options/authentication.go, v0.36). kubeadm
// gives the second flag to the controller manager, but not to the scheduler. A missing ConfigMap is not an error, because ksim does
// not use its content. Only the server's timeout applies to the request.
func ReadAuthenticationConfigMap(p *sim.Proc, client api.Client) error {
	_, err := client.Do(p, &api.Request{Verb: api.Get, Resource: api.ConfigMaps, Namespace: "kube-system",
		Name: "extension-apiserver-authentication"})
	if err == nil || apierrors.IsNotFound(err) {
		return nil
	}
	return errors.New("unable to load configmap based request-header-client-ca-file: " + err.Error())
}

// WaitForAPIServer polls /healthz every second until it returns 200. If that takes longer than timeout, it returns the
// last error (controller-manager/app/helper.go, v0.36).
func WaitForAPIServer(p *sim.Proc, client api.Client, timeout time.Duration) error {
	deadline := p.Now().Add(timeout)
	for {
		answer, err := client.Do(p, &api.Request{Verb: api.Get, Path: "/healthz", Timeout: timeout})
		if err == nil && answer.Status != 200 && answer.Status != 0 {
			err = errors.New("APIServer isn't healthy: " + answer.Body)
		}
		if err == nil {
			return nil
		}
		if p.Now().Add(apiServerPollInterval) > deadline {
			return errors.New("failed to wait for apiserver being healthy: timed out waiting for the condition: " + err.Error())
		}
		p.Sleep(apiServerPollInterval)
	}
}
