package apiserver

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/api"
	"ksim/sim/hardware"
)

func (f *serverFixture) getPath(path string) *api.Response {
	f.t.Helper()
	resp, err := f.request(&api.Request{Verb: api.Get, Path: path})
	require.NoError(f.t, err)
	return resp
}

func TestHealthOutputMatchesRealServer(t *testing.T) {
	b := newFixture(t).waitReady()
	real, err := os.ReadFile("testdata/livez-verbose.txt")
	require.NoError(t, err)
	assert.Equal(t, "ok", b.getPath("/livez").Body)
	assert.Equal(t, string(real), b.getPath("/livez?verbose").Body)
	healthz := strings.ReplaceAll(string(real), "livez check", "healthz check")
	assert.Equal(t, healthz, b.getPath("/healthz?verbose").Body)
	ready := strings.Replace(string(real), "[+]loopback-serving-certificate ok\n[+]etcd ok\n",
		"[+]etcd ok\n[+]etcd-readiness ok\n[+]informer-sync ok\n", 1)
	ready = strings.Replace(ready, "livez check", "[+]shutdown ok\nreadyz check", 1)
	assert.Equal(t, ready, b.getPath("/readyz?verbose").Body)
}

func TestEtcdHealthCheckTimesOutAndIsRateLimited(t *testing.T) {
	b := newFixture(t).waitReady()
	b.getPath("/livez")
	b.advanceBy(2 * time.Second)
	b.etcd.unresponsive = true
	began := b.kernel.Now()
	c := b.client
	var first, second *api.Response
	var firstTook, secondTook time.Duration
	c.Start(&api.Request{Verb: api.Get, Path: "/livez"}, func(r *api.Response, _ error) {
		first, firstTook = r, b.kernel.Now().Sub(began)
	})
	b.advanceBy(500 * time.Millisecond)
	c.Start(&api.Request{Verb: api.Get, Path: "/healthz"}, func(r *api.Response, _ error) {
		second, secondTook = r, b.kernel.Now().Sub(began)-500*time.Millisecond
	})
	b.advanceBy(3 * time.Second)
	assert.Equal(t, 500, first.Status)
	assert.InDelta(t, 2, firstTook.Seconds(), 0.01)
	assert.Contains(t, first.Body, "[-]etcd failed: reason withheld\n")
	assert.True(t, strings.HasSuffix(first.Body, "livez check failed\n"))
	assert.Equal(t, 200, second.Status, "in between it repeats what it knew last")
	assert.Less(t, secondTook, 10*time.Millisecond)
	assert.Equal(t, 200, b.getPath("/livez?exclude=etcd").Status)
}

func TestVersionEndpointReportsRelease(t *testing.T) {
	b := newFixtureForRelease(t, 31).waitReady()
	assert.Contains(t, b.getPath("/version").Body, `"gitVersion": "v1.31.0"`)
	assert.Equal(t, 404, b.getPath("/nosuch").Status)
}

func TestShutdownRemovesEndpointAndWaitsForWatches(t *testing.T) {
	b := newFixture(t).waitReady()
	b.advanceBy(time.Second)
	w := b.watch(&api.Request{Resource: api.Pods, ResourceVersion: "0"})
	b.advanceBy(time.Second)
	require.NotNil(t, b.etcd.keys[masterLeasePrefix+b.datacenter.Machine("cp-1").IP()])
	var status *hardware.ExitStatus
	b.server.Wait(b.kernel.Root(), func(s hardware.ExitStatus) { status = &s })
	b.server.Signal(hardware.SIGTERM)
	b.advanceBy(time.Second)
	assert.Nil(t, b.etcd.keys[masterLeasePrefix+b.datacenter.Machine("cp-1").IP()])
	b.advanceBy(58 * time.Second)
	require.False(t, w.ended)
	require.Nil(t, status)
	b.advanceBy(2 * time.Second)
	require.True(t, w.ended)
	require.NoError(t, w.err)
	require.NotNil(t, status)
	assert.Equal(t, 0, status.Code)
}

// If etcd stops first, the server's shutdown hangs: 20s for the endpoints hook, 20s for the peer lease hook, and then
// until its requests finish. On real three-node control planes, it served cached reads until its container's 30s grace
// period ended.
func TestTerminationWithoutEtcdHangs(t *testing.T) {
	b := newFixture(t).waitReady()
	b.advanceBy(time.Second)
	b.etcd.unresponsive = true
	c := b.client
	c.Start(&api.Request{Verb: api.List, Resource: api.Pods}, func(*api.Response, error) {})
	var ended time.Duration
	began := b.kernel.Now()
	b.server.Wait(b.kernel.Root(), func(hardware.ExitStatus) { ended = b.kernel.Now().Sub(began) })
	b.server.Signal(hardware.SIGTERM)
	b.advanceBy(39 * time.Second)
	resp, err := b.rawRequest(&api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	require.NoError(t, err, "it still accepts")
	assert.Equal(t, 200, resp.Status)
	b.advanceBy(60 * time.Second)
	assert.InDelta(t, 60, ended.Seconds(), 1)
}

// Health checks skipped while the cluster is idle count as performed: the server keeps its last readiness, and its two
// etcd clients resume at different random members.
func TestSkippedHealthChecksCountAsPerformed(t *testing.T) {
	b := newFixture(t).waitReady()
	for range 20 {
		b.getPath("/readyz")
		b.advanceBy(time.Second)
	}
	b.advanceBy(10 * time.Minute)
	view, ok := b.server.ObservableState().(*ObservableState)
	require.True(t, ok)
	require.Less(t, view.LastEtcdCheckTime(), b.kernel.Now().Add(-9*time.Minute))
	b.datacenter.WakePeriodicCheckers()
	require.Equal(t, b.kernel.Now(), view.LastEtcdCheckTime())
	require.True(t, view.Ready())
	require.Len(t, b.etcd.roundRobinAdvances, 2)
	require.NotEqual(t, b.etcd.roundRobinAdvances[0], b.etcd.roundRobinAdvances[1])
	b.getPath("/readyz")
	b.datacenter.WakePeriodicCheckers()
	require.Len(t, b.etcd.roundRobinAdvances, 2, "nothing was left out in between")
}
