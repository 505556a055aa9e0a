package controlplane

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/sim"
	"ksim/sim/api"
)

// If a rate is set, all of a client's requests share one token bucket. With --kube-api-qps=0, each API group has its
// own, with client-go's default of 5 QPS and a burst of 10.
func TestWithoutARateEachAPIGroupHasATokenBucket(t *testing.T) {
	k := sim.New(1)
	defer k.Close()
	after := func(limit RateLimit, resources ...*api.Resource) (waits []time.Duration) {
		l := newLimiter(k.Root(), limit)
		for range 10 {
			l.takeToken(&api.Request{Resource: api.Pods})
		}
		for _, r := range resources {
			waits = append(waits, l.takeToken(&api.Request{Resource: r}))
		}
		return waits
	}
	const each = 200 * time.Millisecond
	assert.Equal(t, []time.Duration{each, 2 * each, 3 * each},
		after(RateLimit{QPS: 5000, Burst: 10}, api.Nodes, api.Leases, api.Pods))
	assert.Equal(t, []time.Duration{each, 0, 2 * each}, after(RateLimit{}, api.Nodes, api.Leases, api.Pods))
}
