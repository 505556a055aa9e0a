package cluster

import (
	"path"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/cluster/metricsserver"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// startSimulatedPrograms starts the stand-ins for a container whose real program ksim does not run: metrics-server, CoreDNS, or the
// creation of missing Secrets.
func (c *Cluster) startSimulatedPrograms(container *containerd.Container) {
	if strings.HasPrefix(path.Base(container.Image), "metrics-server") {
		container.RunHelperProcess(func(p *hardware.Process) func(*hardware.Call) bool { return c.serveMetrics(p, container) })
		return
	}
	c.startCoreDNS(container)
	c.scheduleMissingSecrets(container)
}

// acceptsFrontProxy reports whether an aggregated server in process p trusts the API server that forwards a request. If not, it
// responds with 401 Unauthorized.
func (c *Cluster) acceptsFrontProxy(p *hardware.Process, container *containerd.Container, call *hardware.Call) bool {
	r, ok := call.Request.(*api.Request)
	if !ok || r.TLS == nil {
		return true
	}
	err := c.apiServers.AuthenticateFrontProxy(p.Machine(), r.TLS)
	if err != nil {
		container.Logf("\"Unable to authenticate the request\" err=%q", err)
		call.Fail(apierrors.NewUnauthorized("Unauthorized"))
	}
	return err == nil
}

// serveMetrics runs the metrics server in a container. In a copy of a real cluster it serves no metrics, because the
// copy has none of the real load and its autoscalers would scale everything down to the minimum.
func (c *Cluster) serveMetrics(p *hardware.Process, container *containerd.Container) func(*hardware.Call) bool {
	serve := func(call *hardware.Call, _ metrics.Query) {
		call.Fail(apierrors.NewServiceUnavailable("ksim does not know the load of the cluster that this one is a copy of"))
	}
	if c.spec.RestoredState == nil {
		resolution := metricsserver.DefaultResolution
		for _, arg := range container.Argv {
			if given, err := time.ParseDuration(strings.TrimPrefix(arg, "--metric-resolution=")); err == nil {
				resolution = given
			}
		}
		if !slices.Contains(container.Argv, "--kubelet-insecure-tls") && !slices.Contains(container.Argv, "--kubelet-insecure-tls=true") {
			p.ReportUnmodeled("metrics-server does not verify the certificates of kubelets",
				"on a kubeadm cluster it gets no metrics without --kubelet-insecure-tls, because kubelets sign their own certificates")
		}
		reader, _ := c.containerAPIClients(p, container)
		serve = metricsserver.Start(p, reader, resolution).Serve
	}
	return func(call *hardware.Call) bool {
		get, ok := call.Request.(hardware.HTTPGet)
		if !ok {
			return false
		}
		q, ok := metrics.ParseQuery(get.HTTPPath())
		if ok && c.acceptsFrontProxy(p, container, call) {
			serve(call, q)
		}
		return ok
	}
}
