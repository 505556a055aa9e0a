package kubeproxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// newProxy returns a proxy without informers for the given minor release, on a running machine.
func newProxy(t *testing.T, minor int) (*proxy, *hardware.Machine) {
	k := sim.New(1)
	t.Cleanup(k.Close)
	m := hardware.New(k, hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "n1"})
	release := api.ReleaseOf(minor)
	x := &proxy{options: Options{Table: NewRuleTable(m), Release: release}, minSyncPeriod: release.ProxyMinSyncPeriod}
	m.PowerOn()
	x.scope = m.Scope()
	require.NoError(t, k.RunUntil(sim.Time(time.Second)))
	return x, m
}

// Changes arrive every 0.1s, and the rules are written as soon as the rate limit allows.
func TestRulesAreWrittenAtMostOnceASecond(t *testing.T) {
	writes := func(minor int) (times []time.Duration) {
		x, m := newProxy(t, minor)
		began := x.scope.Now()
		for at := began; at < began.Add(3500*time.Millisecond); at = at.Add(10 * time.Millisecond) {
			require.NoError(t, m.Datacenter().Kernel().RunUntil(at))
			asked := at.Sub(began)%(100*time.Millisecond) == 0 || len(times) > 0
			if asked && x.nextSyncAllowed(at) <= at {
				times = append(times, at.Sub(began))
				x.beginSync(at)
			}
		}
		return times
	}
	ms := func(all ...time.Duration) []time.Duration {
		for i := range all {
			all[i] *= time.Millisecond
		}
		return all
	}
	assert.Equal(t, ms(0, 1040, 2080, 3120), writes(36), "a second after the end of the last write")
	assert.Equal(t, ms(0, 40, 1000, 2000, 3000), writes(33), "two may come one after the other")
	assert.Equal(t, ms(0, 40, 80, 120, 160), writes(18)[:5], "no least time between writes before v1.19")
}

func newService(change func(*corev1.ServiceSpec)) *corev1.Service {
	s := &corev1.Service{Namespace: "default", Name: "web", ResourceVersion: "5",
		Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.9", Ports: []corev1.ServicePort{{Port: 80}}}}
	if change != nil {
		change(&s.Spec)
	}
	return s
}

type testEndpoint struct {
	node                        string
	ready, serving, terminating bool
}

func newEndpointSlices(ends ...testEndpoint) []api.Object {
	name, port := "", int32(8080)
	s := &discoveryv1.EndpointSlice{Namespace: "default", Name: "web-1", ResourceVersion: "7",
		Labels: map[string]string{discoveryv1.LabelServiceName: "web"},
		Ports:  []discoveryv1.EndpointPort{{Name: &name, Port: &port}}}
	for i := range ends {
		e := &ends[i]
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{Addresses: []string{fmt.Sprintf("10.244.0.%d", i+2)},
			NodeName: &e.node, Conditions: discoveryv1.EndpointConditions{Ready: &e.ready, Serving: &e.serving,
				Terminating: &e.terminating}})
	}
	return []api.Object{s}
}

// newRuleSet returns the rules that a proxy writes for one Service.
func newRuleSet(x *proxy, s *corev1.Service, slices []api.Object) ruleSet {
	return ruleSet{services: api.NewSnapshot(IndexValues, []api.Object{s}), endpoints: api.NewSnapshot(IndexValues, slices),
		release: x.options.Release, kernel: x.scope.Kernel()}
}

// countConnectionsPerEndpoint installs a Service's rule on a machine and opens 3000 connections. It returns the count per
// endpoint and the last verdict.
func countConnectionsPerEndpoint(t *testing.T, minor int, s *corev1.Service, slices []api.Object) (map[string]int,
	hardware.PacketVerdict) {
	x, m := newProxy(t, minor)
	x.options.Table.scheduleReplace(newRuleSet(x, s, slices), x.scope.Now())
	rule, _ := x.options.Table.Lookup("10.96.0.9:80")
	assert.EqualValues(t, 7, rule.Revision)
	connections, last := map[string]int{}, hardware.VerdictPassed
	for range 3000 {
		var to string
		to, last = x.options.Table.Translate("10.244.1.2", "10.96.0.9", 80)
		connections[to]++
		require.NoError(t, m.Datacenter().Kernel().RunUntil(x.scope.Now().Add(time.Millisecond)))
	}
	return connections, last
}

func TestConnectionsAreSpreadRandomlyOverEndpoints(t *testing.T) {
	connections, verdict := countConnectionsPerEndpoint(t, 36, newService(nil), newEndpointSlices(testEndpoint{"n1", true, true, false}, testEndpoint{"n2", true, true, false},
		testEndpoint{"n3", true, true, false}, testEndpoint{"n3", false, false, false}))
	require.Equal(t, hardware.VerdictTranslated, verdict)
	require.Len(t, connections, 3)
	for to, n := range connections {
		assert.InDelta(t, 1000, n, 100, to)
	}
}

func TestServiceWithoutEndpointsRejects(t *testing.T) {
	_, verdict := countConnectionsPerEndpoint(t, 36, newService(nil), newEndpointSlices(testEndpoint{"n1", false, false, false}))
	assert.Equal(t, hardware.VerdictRejected, verdict)
}

func TestTerminatingEndpointsAreUsedAsLastResort(t *testing.T) {
	ends := newEndpointSlices(testEndpoint{"n1", false, true, true}, testEndpoint{"n2", false, false, true})
	connections, _ := countConnectionsPerEndpoint(t, 26, newService(nil), ends)
	assert.Equal(t, map[string]int{"10.244.0.2:8080": 3000}, connections)
	_, verdict := countConnectionsPerEndpoint(t, 25, newService(nil), ends)
	assert.Equal(t, hardware.VerdictRejected, verdict, "ProxyTerminatingEndpoints is on from v1.26")
	connections, _ = countConnectionsPerEndpoint(t, 36, newService(nil), newEndpointSlices(testEndpoint{"n1", false, true, true}, testEndpoint{"n2", true, true, false}))
	assert.Equal(t, map[string]int{"10.244.0.3:8080": 3000}, connections)
}

func TestLocalPolicyUsesOnlyLocalEndpointsOrDrops(t *testing.T) {
	local := corev1.ServiceInternalTrafficPolicyLocal
	s := newService(func(s *corev1.ServiceSpec) { s.InternalTrafficPolicy = &local })
	connections, _ := countConnectionsPerEndpoint(t, 36, s, newEndpointSlices(testEndpoint{"n1", true, true, false}, testEndpoint{"n2", true, true, false}))
	assert.Equal(t, map[string]int{"10.244.0.2:8080": 3000}, connections)
	_, verdict := countConnectionsPerEndpoint(t, 36, s, newEndpointSlices(testEndpoint{"n2", true, true, false}))
	assert.Equal(t, hardware.VerdictDropped, verdict)
	_, verdict = countConnectionsPerEndpoint(t, 36, s, newEndpointSlices(testEndpoint{"n2", false, false, false}))
	assert.Equal(t, hardware.VerdictRejected, verdict, "without any endpoint it is as every other Service")
}

func TestSessionAffinityLastsUntilTimeout(t *testing.T) {
	s := newService(func(s *corev1.ServiceSpec) { s.SessionAffinity = corev1.ServiceAffinityClientIP })
	connections, _ := countConnectionsPerEndpoint(t, 36, s, newEndpointSlices(testEndpoint{"n1", true, true, false}, testEndpoint{"n2", true, true, false}))
	assert.Len(t, connections, 1, "3 h are the default")
	seconds := int32(2)
	s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{
		ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
	x, m := newProxy(t, 36)
	rules := newRuleSet(x, s, newEndpointSlices(testEndpoint{"n1", true, true, false}, testEndpoint{"n2", true, true, false}))
	x.options.Table.scheduleReplace(rules, x.scope.Now())
	changes := 0
	was, _ := x.options.Table.Translate("10.244.1.2", "10.96.0.9", 80)
	for range 100 {
		require.NoError(t, m.Datacenter().Kernel().RunUntil(x.scope.Now().Add(2*time.Second)))
		now, _ := x.options.Table.Translate("10.244.1.2", "10.96.0.9", 80)
		if now != was {
			changes++
		}
		was = now
	}
	assert.InDelta(t, 50, changes, 20, "after each pause it is drawn anew")
}

func TestRulesTakeEffectWhenWriteFinishes(t *testing.T) {
	x, m := newProxy(t, 36)
	x.options.Table.scheduleReplace(newRuleSet(x, newService(nil), nil), x.scope.Now().Add(ruleWriteDuration))
	_, there := x.options.Table.Lookup("10.96.0.9:80")
	assert.False(t, there)
	require.NoError(t, m.Datacenter().Kernel().RunUntil(x.scope.Now().Add(ruleWriteDuration)))
	_, there = x.options.Table.Lookup("10.96.0.9:80")
	assert.True(t, there)
}
