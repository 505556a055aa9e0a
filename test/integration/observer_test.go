package integration_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

const webManifests = `
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
`

// tour has a write, an election and a lost worker.
const tour = `
duration: 8m30s
cluster: {controlPlanes: 3, workers: 3}
steps:
  - {name: scale, at: 10s, run: kubectl scale deployment web --replicas 4}
  - {name: leader, at: 30s, run: fault crash etcd/leader}
  - {name: worker, at: 2m, run: fault crash worker-1}
` + webManifests

// microsecond is the precision of a recording's times, with room for the rounding of floats.
const microsecond = 1.01e-6

func parseObservedScenario(t testing.TB, text string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse(scenario.Source{Name: "test", Data: []byte("ksim: 1\nname: test\n" + text)})
	require.NoError(t, err)
	return s
}

func simulateScenario(t testing.TB, s *scenario.Scenario, record bool) *story.RunRecord {
	t.Helper()
	run, err := story.Simulate(s, 1, runner.Options{RecordAnimation: record, OmitEvents: true})
	require.NoError(t, err)
	return run
}

func recordRun(t *testing.T, text string) *story.RunRecord {
	t.Helper()
	return simulateScenario(t, parseObservedScenario(t, text), true)
}

func messagesWhere(r *film.Recording, matches func(*film.Message) bool) []film.Message {
	var found []film.Message
	for i := range r.Messages {
		if matches(&r.Messages[i]) {
			found = append(found, r.Messages[i])
		}
	}
	return found
}

func receiverOf(m *film.Message) film.Endpoint { return m.Path[len(m.Path)-1] }

func TestRecordingDoesNotChangeTheRunAndIsRepeatable(t *testing.T) {
	s := parseObservedScenario(t, tour)
	plain, first, second := simulateScenario(t, s, false), simulateScenario(t, s, true), simulateScenario(t, s, true)
	assert.Nil(t, plain.Recording)
	assert.Equal(t, plain.Result.Digest, first.Result.Digest)
	firstJSON, err := json.Marshal(first.Recording)
	require.NoError(t, err)
	secondJSON, err := json.Marshal(second.Recording)
	require.NoError(t, err)
	assert.True(t, slices.Equal(firstJSON, secondJSON), "two recordings of the same run differ")
}

func TestOneWriteCanBeFollowedFromKubectlToItsWatchers(t *testing.T) {
	run := recordRun(t, tour)
	requests := messagesWhere(run.Recording, func(m *film.Message) bool { return m.Label == "scale deployment web" })
	require.Len(t, requests, 1)
	request := requests[0]
	assert.Equal(t, []string{"kubectl", "haproxy", film.APIServer},
		[]string{request.Path[0].Name(), request.Path[1].Name(), request.Path[2].Name()})
	require.NotZero(t, request.WriteEventID)
	written := run.FullTrace.Event(sim.EventID(request.WriteEventID))
	assert.Equal(t, "deployment/default/web", written.Object)
	assert.Equal(t, uint64(written.Cause), request.CauseEventID)

	counts := map[film.MessageKind]int{}
	var watchers []string
	for _, m := range messagesWhere(run.Recording, func(m *film.Message) bool { return m.WriteEventID == request.WriteEventID }) {
		assert.Equal(t, request.Index, m.Index, "%+v", m)
		assert.Equal(t, request.Object, m.Object, "%+v", m)
		counts[m.Kind]++
		switch m.Kind {
		case film.APIResponse:
			assert.Equal(t, request.ExchangeID, m.ExchangeID)
		case film.WatchEvent:
			watchers = append(watchers, receiverOf(&m).Name())
		}
	}
	delete(counts, film.RaftProposal) // only a follower forwards it
	assert.Equal(t, map[film.MessageKind]int{film.APIRequest: 1, film.EtcdRequest: 1, film.RaftAppend: 2, film.RaftAppendResponse: 2,
		film.RaftCommit: 2, film.EtcdResponse: 1, film.APIResponse: 1, film.WatchEvent: 4}, counts)
	assert.ElementsMatch(t, []string{film.APIServer, film.APIServer, film.APIServer, film.ControllerManager}, watchers)

	created := messagesWhere(run.Recording, func(m *film.Message) bool { return strings.HasPrefix(m.Label, "create pod") })
	require.NotEmpty(t, created)
	assert.Equal(t, "create pod "+run.Recording.Pods[3].Name, created[0].Label, "the label has the generated name")
}

// idleWithWakes is idle most of the time. Each command starts a process, which wakes the checkers for ten seconds.
const idleWithWakes = `
duration: 150s
cluster: {controlPlanes: 3, workers: 1}
steps:
  - {name: a, at: 31.234s, run: kubectl get nodes}
  - {name: b, at: 62.071s, run: kubectl get nodes}
  - {name: c, at: 93.5s, run: kubectl get nodes}
  - {name: d, at: 124.9s, run: kubectl get nodes}
`

func TestReconstructedMessagesContinueTheScheduleOfRealOnes(t *testing.T) {
	r := recordRun(t, idleWithWakes).Recording
	require.Empty(t, r.Omissions)
	for _, c := range []struct {
		name              string
		matches           func(*film.Message) bool
		senders           int
		shortest, longest float64 // the time from one request to the next
	}{
		// a real heartbeat can be late by one sync of the leader's log
		{"Raft heartbeats", func(m *film.Message) bool { return m.Kind == film.RaftHeartbeat }, 2, 0.099, 0.101},
		// 1 to 2.2 retry periods, after the time that a poll takes
		{"polls of a Lease", func(m *film.Message) bool { return m.Label == "who holds the Lease?" }, 4, 2, 4.41},
		{"the balancer's checks", func(m *film.Message) bool { return m.Kind == film.HealthCheck && m.Path[0].Name() == "haproxy" }, 3, 2, 2.02},
		{"the API server's readiness probe", func(m *film.Message) bool {
			return m.Label == "GET /readyz" && m.Path[0].Name() == film.Kubelet && receiverOf(m).Name() == film.APIServer
		}, 3, 1, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			byLink := map[string][]film.Message{}
			for _, m := range messagesWhere(r, c.matches) {
				link := fmt.Sprint(m.Path)
				byLink[link] = append(byLink[link], m)
			}
			require.Len(t, byLink, c.senders)
			for link, requests := range byLink {
				resumed := 0
				for i := 1; i < len(requests); i++ {
					gap := requests[i].Sent - requests[i-1].Sent
					require.GreaterOrEqual(t, gap, c.shortest-microsecond, "%s at %f", link, requests[i].Sent)
					require.LessOrEqual(t, gap, c.longest+microsecond, "%s at %f", link, requests[i].Sent)
					if requests[i-1].Reconstructed && !requests[i].Reconstructed {
						resumed++
					}
				}
				assert.Equal(t, 4, resumed, link)
				assert.Greater(t, requests[len(requests)-1].Sent, r.Length-c.longest-0.1, link)
			}
		})
	}
}

func TestReconstructedMessagesAreAnsweredAndResetTimers(t *testing.T) {
	r := recordRun(t, idleWithWakes).Recording
	answered := map[int]bool{}
	for _, m := range r.Messages {
		if m.Kind == film.RaftHeartbeatResponse || m.Kind == film.APIResponse {
			answered[m.ExchangeID] = true
		}
	}
	resets := 0
	for _, m := range messagesWhere(r, func(m *film.Message) bool { return m.Reconstructed && m.Lens != "" }) {
		setting := "leader-elect-lease-duration"
		switch m.Kind {
		case film.RaftHeartbeat:
			setting = "election-timeout"
			require.True(t, answered[m.ExchangeID], "%+v", m)
		case film.APIRequest:
			require.True(t, answered[m.ExchangeID], "%+v", m)
			continue
		case film.RaftHeartbeatResponse:
			continue
		}
		countdown := timerOf(t, r, receiverOf(&m), setting, m.Object).Countdowns.At(m.ArrivedAt)
		require.InDelta(t, m.ArrivedAt, countdown.Start, microsecond, "%+v", m)
		resets++
	}
	assert.Greater(t, resets, 1000)

	// Nothing fails, so no timer may ever seem to have run out.
	for _, timer := range r.Timers {
		for moment := 0.0; moment < r.Length; moment += 0.037 {
			if c := timer.Countdowns.At(moment); c != (film.Countdown{}) && timer.Setting != "inter" {
				require.Greater(t, c.Deadline, moment-0.01, "%s of %s", timer.Setting, timer.Owner)
			}
		}
	}
}

func timerOf(t *testing.T, r *film.Recording, owner film.Endpoint, setting, subject string) film.Timer {
	t.Helper()
	i := slices.IndexFunc(r.Timers, func(timer film.Timer) bool {
		return timer.Owner == owner && timer.Setting == setting && timer.Subject == subject
	})
	require.GreaterOrEqual(t, i, 0, "%s has no timer %s for %q", owner, setting, subject)
	return r.Timers[i]
}

// firstEvent returns the first event of a run with the given reason after a time, and its time.
func firstEvent(t *testing.T, run *story.RunRecord, reason, object string, after float64) (sim.Event, float64) {
	t.Helper()
	for _, e := range run.FullTrace.Events() {
		if at := e.T.Sub(run.Start).Seconds(); e.Reason == reason && strings.HasPrefix(e.Object, object) && at > after {
			return e, at
		}
	}
	require.FailNow(t, "no event", "%s %s", reason, object)
	return sim.Event{}, 0
}

// lostVolume has a pod with a volume whose worker dies.
const lostVolume = `
duration: 9m
cluster: {workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: data}
    spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: ebs.csi.aws.com, volumeHandle: vol-1}}
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec:
      nodeName: worker-1
      containers: [{name: db, image: "nginx:1.28", volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
steps:
  - {name: crash, at: 10s, run: fault crash worker-1}
  - {name: delete, at: 2m, run: kubectl delete pod db --force}
`

func TestTimersRunOutWhenTheirOwnersAct(t *testing.T) {
	tourRun := recordRun(t, tour)
	volumeRun := simulateScenario(t, parseObservedScenario(t, lostVolume), true)
	for _, c := range []struct {
		run                  *story.RunRecord
		reason, object       string
		after                float64
		setting              string
		hasSubject           bool
		length, lengthSpread float64
		lateness             float64 // how long after the deadline the owner may act
	}{
		{tourRun, "LostLeader", "etcdmember/", 30, "election-timeout", false, 1.45, 0.55, 0},
		{tourRun, "NodeNotReady", "node/worker-1", 120, "node-monitor-grace-period", true, 50, 0, 5.1},
		{tourRun, "TaintManagerEviction", "pod/default/web", 120, "tolerationSeconds", true, 300, 0, 0},
		{simulateScenario(t, parseBuiltin(t, "leader-killed"), true), "LeaderElection", "lease/", 0, "leader-elect-lease-duration", true, 15, 0, 4.5},
		{volumeRun, "ForceDetach", "persistentvolume/", 0, "maxWaitForUnmountDuration", true, 360, 0, 0},
	} {
		t.Run(c.setting, func(t *testing.T) {
			event, at := firstEvent(t, c.run, c.reason, c.object, c.after)
			subject := ""
			if c.hasSubject {
				subject = event.Object
			}
			timer := timerOf(t, c.run.Recording, film.NewEndpoint(event.Machine, event.Component), c.setting, subject)
			countdown := timer.Countdowns.At(at - 0.001)
			assert.InDelta(t, c.length, countdown.Deadline-countdown.Start, c.lengthSpread+2*microsecond)
			assert.InDelta(t, c.lateness/2, at-countdown.Deadline, c.lateness/2+microsecond)
			assert.NotEqual(t, countdown, timer.Countdowns.At(at+1), "the timer is stopped or reset afterward")
		})
	}
}

func parseBuiltin(t testing.TB, name string) *scenario.Scenario {
	t.Helper()
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	return s
}

func TestKubeletNoticesADeadConnectionByItsHealthCheck(t *testing.T) {
	r := recordRun(t, `
duration: 80s
cluster: {controlPlanes: 3, workers: 6}
steps: [{name: crash, at: 10s, run: fault crash cp-2}]
`).Recording
	dead := 0
	for _, c := range r.Connections {
		if c.Path[0].Name() != film.Kubelet || len(c.Path) != 3 || c.Path[2].Machine() != "cp-2" || c.Path[0].Machine() == "cp-2" {
			continue
		}
		dead++
		assert.Negative(t, c.OpenedAt)
		assert.InDelta(t, 10, c.BrokenAt, microsecond)
		ping := timerOf(t, r, c.Path[0], "HTTP2_PING_TIMEOUT_SECONDS", "lb-1:6443").Countdowns.At(c.ClosedAt - 1)
		assert.InDelta(t, c.ClosedAt, ping.Deadline, microsecond)
		idle := timerOf(t, r, c.Path[0], "HTTP2_READ_IDLE_TIMEOUT_SECONDS", "lb-1:6443").Countdowns.At(11)
		assert.InDelta(t, ping.Start, idle.Deadline, microsecond)
		renewals := messagesWhere(r, func(m *film.Message) bool {
			return m.Label == "renew Lease" && m.Path[0] == c.Path[0] && m.Sent > 10 && m.Sent < c.ClosedAt
		})
		require.NotEmpty(t, renewals)
		for _, m := range renewals {
			assert.True(t, m.Lost() && slices.Equal(m.Path, c.Path), "%+v", m)
		}
	}
	assert.Positive(t, dead)
}

func TestMessagesThatAPartitionHoldsUpArriveWhenItEnds(t *testing.T) {
	r := recordRun(t, `
duration: 40s
cluster: {controlPlanes: 3, workers: 1}
steps:
  - {name: cut, at: 10s, run: fault isolate worker-1}
  - {name: heal, at: 22s, run: fault heal}
`).Recording
	assert.Contains(t, r.LinkCuts, film.LinkCut{From: "worker-1", To: "lb-1", Begin: 10, End: 22})
	held := messagesWhere(r, func(m *film.Message) bool {
		return m.Label == "renew Lease" && m.Path[0].Machine() == "worker-1" && m.Sent > 10 && m.Sent < 22
	})
	require.NotEmpty(t, held)
	for _, m := range held {
		assert.InDelta(t, 22.005, m.ArrivedAt, 0.005, "%+v", m)
		assert.Equal(t, film.APIServer, receiverOf(&m).Name())
	}
}

// While a read waits for a quorum, Raft adds its context to the periodic heartbeats.
func TestLeaderThatIsCutOffKeepsSendingHeartbeats(t *testing.T) {
	r := recordRun(t, `
duration: 12s
cluster: {controlPlanes: 3, workers: 1}
steps:
  - {name: cut, at: 10s, run: fault isolate etcd/leader}
`).Recording
	lost := messagesWhere(r, func(m *film.Message) bool {
		return m.Kind == film.RaftHeartbeat && m.Sent > 10 && m.Sent < 11 && m.Lost()
	})
	assert.Len(t, lost, 2*10)
}

func TestPodThatIgnoresSIGTERMIsKilledWhenItsGracePeriodRunsOut(t *testing.T) {
	r := recordRun(t, `
duration: 30s
cluster: {workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: slow}
    spec: {terminationGracePeriodSeconds: 12, containers: [{name: slow, image: busybox, command: [sleep, "3600"]}]}
steps: [{name: delete, at: 5s, run: kubectl delete pod slow}]
`).Recording
	countdown := timerOf(t, r, "worker-1/kubelet", "terminationGracePeriodSeconds", "pod/default/slow").Countdowns.At(10)
	assert.InDelta(t, 12, countdown.Deadline-countdown.Start, 2*microsecond)
	require.Len(t, r.Pods, 1)
	assert.Equal(t, "Terminating", r.Pods[0].API.At(10).Status)
	assert.Equal(t, 1, r.Pods[0].Runs.At(countdown.Deadline-0.01).Containers)
	assert.Zero(t, r.Pods[0].Runs.At(countdown.Deadline+0.01))
}

func TestUserRequestsHaveTheOutcomesThatTheReportCounts(t *testing.T) {
	run := recordRun(t, `
duration: 100.1s
cluster: {workers: 3}
traffic: [{name: visitors, service: web, every: 200ms, timeout: 1s, from: worker-2}]
steps:
  - {name: crash, at: 10s, run: fault crash worker-1}
  - {name: no pods, at: 80s, run: kubectl scale deployment web --replicas 0}
`+webManifests)
	var ok, toDeadPod, toNowhere, otherFailures int
	for _, m := range messagesWhere(run.Recording, func(m *film.Message) bool { return m.Kind == film.UserRequest }) {
		require.Equal(t, film.Endpoint("worker-2/users"), m.Path[0])
		require.Equal(t, []string{"visitors", "web"}, []string{m.Object, m.Service})
		switch {
		case !m.Failed:
			assert.Contains(t, receiverOf(&m).Name(), "pod/default/web-")
			ok++
		case len(m.Path) == 1:
			assert.Equal(t, "connection refused (no endpoints)", m.Failure)
			toNowhere++
		case strings.HasPrefix(string(m.Path[1]), "worker-1/pod/default/web-") && m.Lost():
			toDeadPod++
		default:
			otherFailures++
		}
	}
	assert.Equal(t, run.Traffic[0].OK, ok)
	assert.Equal(t, run.Traffic[0].Failed, toDeadPod+toNowhere+otherFailures)
	assert.Greater(t, toDeadPod, 30)
	assert.Greater(t, toNowhere, 30)
}

func TestLongRunKeepsWhatIsNearEventsAndListsTheRest(t *testing.T) {
	r := recordRun(t, `
duration: 100m
cluster: {controlPlanes: 3, workers: 2}
steps: [{name: leader, at: 40m, run: fault crash etcd/leader}]
`).Recording
	sizes := map[film.Lens]int{}
	for _, m := range r.Messages {
		sizes[m.Lens]++
	}
	for lens, size := range sizes {
		assert.LessOrEqual(t, size, 80_000, "lens %q", lens)
	}
	assert.NotEmpty(t, messagesWhere(r, func(m *film.Message) bool { return m.Kind == film.RaftVote }))

	isOmitted := func(moment float64) bool {
		return slices.ContainsFunc(r.Omissions, func(o film.Omission) bool {
			return o.Lens == film.LensRaft && o.From < moment && moment < o.To
		})
	}
	assert.True(t, isOmitted(1200))
	heartbeats := messagesWhere(r, func(m *film.Message) bool { return m.Kind == film.RaftHeartbeat })
	for i := 1; i < len(heartbeats); i++ {
		before, sent := heartbeats[i-1].Sent, heartbeats[i].Sent
		require.False(t, isOmitted(sent), "a heartbeat at %f", sent)
		if isElection := math.Abs(sent-2400) < 5; sent-before > 0.25 && !isElection {
			require.True(t, isOmitted((before+sent)/2), "no heartbeat from %f to %f", before, sent)
		}
	}
	for _, timer := range r.Timers {
		for moment := 0.0; moment < 2400; moment += 7.3 {
			if c := timer.Countdowns.At(moment); c != (film.Countdown{}) {
				require.Greater(t, c.Deadline, moment-0.02, "%s of %s seems to have run out", timer.Setting, timer.Owner)
			}
		}
	}
}

func TestTextFromAScenarioIsSanitized(t *testing.T) {
	r := recordRun(t, `
duration: 10s
cluster: {workers: 1}
steps: [{name: get, at: 1s, run: "kubectl get clusterrole $'a\\e[31mb' || true"}]
`).Recording
	requests := messagesWhere(r, func(m *film.Message) bool { return strings.HasPrefix(m.Label, "get clusterrole a") })
	require.Len(t, requests, 1)
	assert.NotContains(t, requests[0].Label+requests[0].Object, "\x1b")
}

func BenchmarkRecording(b *testing.B) {
	s := parseObservedScenario(b, tour)
	for _, observed := range []bool{false, true} {
		b.Run(fmt.Sprintf("observer=%t", observed), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				simulateScenario(b, s, observed)
			}
		})
	}
}
