package kubelet

import (
	"errors"
	"fmt"
	"strings"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the kubelet's three API clients (cmd/kubelet/app/server.go run, v1.36): a general client and an Event client,
// each with its own rate limit, and an unlimited client for the Lease and the Node status. Leaves out: nothing
// observable.

// clientRateLimit is a client rate limit: --kube-api-qps and --kube-api-burst, or --event-qps and --event-burst.
type clientRateLimit struct{ qps, burst int32 }

// defaultClientRateLimit returns the default rate limit for both API requests and Events: 50 QPS with a burst of 100, or 5 and 10
// before v1.27 (pkg/kubelet/apis/config/v1beta1/defaults.go, v1.36 and v1.26).
func defaultClientRateLimit(minor int) clientRateLimit {
	if minor < 27 {
		return clientRateLimit{5, 10}
	}
	return clientRateLimit{50, 100}
}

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

// validate rejects the same invalid values as the real kubelet (pkg/kubelet/apis/config/validation/validation.go,
// v1.36).
func (c *config) validate() error {
	var bad []string
	for _, value := range []struct {
		number      int32
		field, flag string
	}{
		{c.eventRateLimit.burst, "eventBurst", "event-burst"}, {c.eventRateLimit.qps, "eventRecordQPS", "event-qps"},
		{c.apiRateLimit.burst, "kubeAPIBurst", "kube-api-burst"}, {c.apiRateLimit.qps, "kubeAPIQPS", "kube-api-qps"},
	} {
		if value.number < 0 {
			bad = append(bad, fmt.Sprintf("invalid configuration: %s (--%s) %d must not be a negative number", value.field,
				value.flag, value.number))
		}
	}
	if c.runtimeEndpoint == "" {
		bad = append(bad, "invalid configuration: the containerRuntimeEndpoint was not specified or empty")
	}
	switch len(bad) {
	case 0:
		return nil
	case 1:
		return errors.New("failed to validate kubelet configuration, error: " + bad[0])
	}
	return errors.New("failed to validate kubelet configuration, error: [" + strings.Join(bad, ", ") + "]")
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
