package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

func httpProbe(period, failures int32) *corev1.Probe {
	return &corev1.Probe{PeriodSeconds: period, TimeoutSeconds: 1, FailureThreshold: failures, SuccessThreshold: 1,
		HTTPGet: &corev1.HTTPGetAction{Path: "/healthz", Port: intstr.FromInt32(8080)}}
}

// eventTimes returns when the kubelet recorded events with the given reason about an object, in seconds after since.
func (f *fixture) eventTimes(object, reason string, since sim.Time) []float64 {
	var list []float64
	for _, e := range f.kernel.Trace().Events() {
		if e.Object == object && e.Reason == reason && e.Component == "kubelet" && e.T >= since {
			list = append(list, e.T.Sub(since).Seconds())
		}
	}
	return list
}

// Recorded on a real kubelet: with default probe settings and a server that fails from 31.2s, probes fail at 40.4s,
// 50.4s and 60.4s. The container is then killed, and restarts as soon as it exits.
func TestLivenessProbeThatFailsThreeTimesRestartsTheContainer(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(15 * time.Second)
	pod := testPod("live", "", "healthy=31s stops=2s")
	pod.Spec.Containers[0].LivenessProbe = httpProbe(10, 3)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(66 * time.Second)
	unhealthy := b.eventTimes("pod/default/live", "Unhealthy", at)
	require.Len(t, unhealthy, 3)
	for i, want := range []float64{40.33, 50.33, 60.33} {
		assert.InDelta(t, want, unhealthy[i], 0.1)
	}
	killing := b.eventTimes("pod/default/live", "Killing", at)
	require.Len(t, killing, 1)
	assert.InDelta(t, 60.35, killing[0], 0.1)
	started := b.eventTimes("pod/default/live", "Started", at)
	require.Len(t, started, 2)
	assert.InDelta(t, 62.42, started[1], 0.1)
	assert.Equal(t, int32(1), b.pod("live").Status.ContainerStatuses[0].RestartCount)
}

// Recorded on a real kubelet: the backoff is measured from the previous container's exit.
func TestLivenessKillBackOffCountsFromPreviousExit(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(15 * time.Second)
	pod := testPod("live", "", "healthy=1ms stops=10s")
	pod.Spec.Containers[0].LivenessProbe = httpProbe(5, 1)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(3 * time.Minute)
	started := b.eventTimes("pod/default/live", "Started", at)
	require.GreaterOrEqual(t, len(started), 5)
	for i := 1; i < 4; i++ {
		assert.InDelta(t, 15, started[i]-started[i-1], 0.6, "%v", started)
	}
	assert.Greater(t, started[4]-started[3], 34.0, "%v", started)
}

func TestReadinessFollowsItsProbe(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(15 * time.Second)
	pod := testPod("ready", "", "ready=25s")
	pod.Spec.Containers[0].ReadinessProbe = httpProbe(10, 3)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(60 * time.Second)
	b.requireHistory("ready", at, expectedPodState{0, 0, "Pending"}, expectedPodState{0, 0.05, podStateCreating}, expectedPodState{0.3, 0.35, podStateSandboxReady},
		expectedPodState{0.36, 0.5, podStateNotReady + "c#0:running"}, expectedPodState{25, 36, podStateReady + "c#0:running"})
}

func TestStartupProbeDelaysOtherProbes(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(15 * time.Second)
	pod := testPod("slow", "", "ready=33s")
	pod.Spec.Containers[0].StartupProbe = httpProbe(5, 10)
	pod.Spec.Containers[0].LivenessProbe = httpProbe(5, 1)
	pod.Spec.Containers[0].ReadinessProbe = httpProbe(10, 3)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(60 * time.Second)
	assert.Empty(t, b.eventTimes("pod/default/slow", "Killing", at))
	assert.Len(t, b.eventTimes("pod/default/slow", "Unhealthy", at), 6)
	life := b.podHistory("slow", at)
	assert.Regexp(t, `^35\.3\d `+podStateReady, life[len(life)-1])
}

// probedProgram is a simulated component that serves its own health endpoint.
type probedProgram struct {
	process *hardware.Process
	healthy bool
	onProbe func() (healthy bool) // if set, decides the result of each health check
}

// podRunningProgram starts a kubelet whose containers all run p, and returns a pod to run on it.
func (f *fixture) podRunningProgram(p *probedProgram) *corev1.Pod {
	main := func(process *hardware.Process, _ []string) {
		p.process = process
		_, err := process.Serve(8080, func(c *hardware.Call) {
			if p.onProbe != nil {
				p.healthy = p.onProbe()
			}
			code := 500
			if p.healthy {
				code = 200
			}
			c.Reply(&api.Response{Status: code})
		})
		require.NoError(f.t, err)
	}
	f.runtime = containerd.New(f.machine, containerd.Options{
		LookupProgram: func(string, string) containerd.Program { return main }})
	f.runFor(15 * time.Second)
	pod := testPod("program", "", "")
	pod.Spec.HostNetwork = true
	return pod
}

// startFailing makes the program respond with HTTP 500 from now on.
func (p *probedProgram) startFailing() {
	p.healthy = false
	p.process.WakePeriodicCheckers()
}

// A simulated component is probed over the machine's network, and HTTP 500 counts as a failure.
func TestSimulatedComponentsAreProbedOverHTTP(t *testing.T) {
	b := newFixture(t, 1)
	p := &probedProgram{healthy: true}
	pod := b.podRunningProgram(p)
	pod.Spec.Containers[0].LivenessProbe = httpProbe(10, 8)
	pod.Spec.Containers[0].ReadinessProbe = httpProbe(1, 3)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(30 * time.Second)
	assert.Regexp(t, `^0\.\d+ `+podStateReady, b.podHistory("program", at)[4])
	p.startFailing()
	at = b.kernel.Now()
	b.runFor(100 * time.Second)
	life := b.podHistory("program", at)
	assert.Regexp(t, `^[23]\.\d+ `+podStateNotReady, life[0])
	killing := b.eventTimes("pod/default/program", "Killing", at)
	require.Len(t, killing, 1)
	assert.InDelta(t, 75, killing[0], 6, "8 failures, 10 s apart")
	assert.NotEmpty(t, b.eventTimes("pod/default/program", "Started", at))
}

// Probe thresholds count consecutive results; a different result resets the count.
func TestProbeThresholdsCountConsecutiveResults(t *testing.T) {
	b := newFixture(t, 1)
	const answers = "++-+++" + "--+---" + "+++"
	var ready strings.Builder // the readiness that the API shows at the time of each probe
	p := &probedProgram{}
	p.onProbe = func() bool {
		n := ready.Len()
		statuses := b.pod("program").Status.ContainerStatuses
		var mark byte = '-'
		if len(statuses) == 1 && statuses[0].Ready {
			mark = '+'
		}
		ready.WriteByte(mark)
		return answers[min(n, len(answers)-1)] == '+'
	}
	pod := b.podRunningProgram(p)
	pod.Spec.Containers[0].ReadinessProbe = httpProbe(10, 3)
	pod.Spec.Containers[0].ReadinessProbe.SuccessThreshold = 3
	b.putPod(pod)
	for ready.Len() < len(answers)+1 {
		b.runFor(5 * time.Second)
		p.process.WakePeriodicCheckers() // otherwise, probes of a healthy program are skipped
	}
	assert.Equal(t, "------"+"++++++"+"+--"+"+", ready.String(), "the API hears of a change after the next answer")
}

// Probes that are skipped while a program is healthy keep their phase, so a failure is detected at the same time as if
// they had all run.
func TestSkippedProbesDoNotChangeDetectionTime(t *testing.T) {
	unreadyAfter := func(at time.Duration, keepAwake bool) (after float64, steps uint64) {
		b := newFixture(t, 1)
		p := &probedProgram{healthy: true}
		pod := b.podRunningProgram(p)
		pod.Spec.Containers[0].ReadinessProbe = httpProbe(4, 3)
		b.putPod(pod)
		for rest := at; rest > 0; rest -= 5 * time.Second {
			b.runFor(min(rest, 5*time.Second))
			if keepAwake {
				p.process.WakePeriodicCheckers()
			}
		}
		began := b.kernel.Now()
		p.startFailing()
		b.runFor(time.Minute)
		failed := b.eventTimes("pod/default/program", "Unhealthy", began)
		require.NotEmpty(t, failed)
		return failed[0], b.kernel.Steps()
	}
	for i := range 20 {
		at := 10*time.Minute + time.Duration(i)*222*time.Millisecond
		left, few := unreadyAfter(at, false)
		withoutQuiescing, many := unreadyAfter(at, true)
		require.InDelta(t, withoutQuiescing, left, 0.005, "%s", at)
		require.Less(t, few, many)
	}
}

// Probes whose result cannot change are skipped, so an hour of a probed pod costs only a few events.
func TestProbesOfAHealthyServerCostNothing(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(15 * time.Second)
	b.runFor(time.Hour)
	idle := b.kernel.Steps()
	b.runFor(time.Hour)
	idle = b.kernel.Steps() - idle
	pod := testPod("app", "", "")
	pod.Spec.Containers[0].LivenessProbe, pod.Spec.Containers[0].ReadinessProbe = httpProbe(1, 3), httpProbe(1, 3)
	b.putPod(pod)
	b.runFor(time.Minute)
	steps := b.kernel.Steps()
	b.runFor(time.Hour)
	assert.Less(t, b.kernel.Steps()-steps, idle+200)
}
