package kubelet

import (
	"fmt"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the kubelet's three API clients (cmd/kubelet/app/server.go run, v1.36): a general client and an Event client,
// each with its own rate limit, and an unlimited client for the Lease and the Node status. Leaves out: nothing
// observable.

// clientRateLimit is a client rate limit: --kube-api-qps and --kube-api-burst, or --event-qps and --event-burst.
type clientRateLimit struct{ qps, burst int32 }

// applyConfig applies the values from a configuration file. A nil qps or a zero burst means unset.
func (l *clientRateLimit) applyConfig(qps *int32, burst int32) {
	if qps != nil {
		l.qps = *qps
	}
	if burst != 0 {
		l.burst = burst
	}
}

func (l clientRateLimit) toRateLimit() controlplane.RateLimit {
	return controlplane.RateLimit{QPS: controlplane.FixedPointDecimal(l.qps) * 1000, Burst: int(l.burst)}
}

// initAPIClients derives the kubelet's three clients from client. They share its connection.
func (kl *Kubelet) initAPIClients(client api.Client) error {
	limit := kl.config.apiRateLimit.toRateLimit()
	if err := limit.Validate(); err != nil {
		return fmt.Errorf("failed to initialize kubelet client: %w", err)
	}
	kl.heartbeatClient, kl.client = client, controlplane.WithRateLimit(client, limit)
	kl.events = controlplane.NewEventRecorder(controlplane.WithRateLimit(client, kl.config.eventRateLimit.toRateLimit()), "kubelet").
		WithHost(kl.config.nodeName, kl.machine.Clock().Now)
	return nil
}
