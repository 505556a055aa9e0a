package stage

import (
	"encoding/json"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
)

var (
	textPattern  = regexp.MustCompile(`<text[^>]*>([^<]*)`)
	classPattern = regexp.MustCompile(`^<g class="([^"]*)"`)
)

// drawn is an element of a finished scene at one time.
type drawn struct {
	Element
	classes string
	text    string // its lines, separated by spaces
}

// drawnAt reads a scene as a player does. It returns the elements of a card, or of all cards for "*", that have a CSS class.
func drawnAt(scene *Scene, t float64, card, class string) []drawn {
	var all []drawn
	for i, element := range scene.Elements {
		markup := scene.Wide.Drawings[scene.Wide.Elements[i].Drawings[indexAt(element.ChangeTimes, t)]]
		if markup == "" || card != "*" && element.Machine != card {
			continue
		}
		var lines []string
		for _, match := range textPattern.FindAllStringSubmatch(markup, -1) {
			lines = append(lines, html.UnescapeString(match[1]))
		}
		if classes := classPattern.FindStringSubmatch(markup)[1]; hasClass(classes, class) {
			all = append(all, drawn{element, classes, strings.Join(lines, " ")})
		}
	}
	return all
}

func textsOf(elements []drawn) string {
	var texts []string
	for _, element := range elements {
		texts = append(texts, element.text)
	}
	return strings.Join(texts, "\n")
}

func TestEachStillAgreesWithTheRecording(t *testing.T) {
	forEachRun(t, func(t *testing.T, run recordedRun) {
		scene := run.scene()
		for _, step := range run.steps {
			for i := range run.recording.Machines {
				checkMachine(t, scene, &run.recording.Machines[i], step.StillFrameAt)
			}
			checkPods(t, scene, run.recording, step.StillFrameAt)
			cut := slices.ContainsFunc(run.recording.LinkCuts, func(c film.LinkCut) bool {
				return c.Begin <= step.StillFrameAt && (c.End == 0 || step.StillFrameAt < c.End)
			})
			assert.Equal(t, cut, len(drawnAt(scene, step.StillFrameAt, "*", "cut-off")) > 0, "%s: a wall is drawn if a link is cut", step.ID)
		}
	})
}

func checkMachine(t *testing.T, scene *Scene, m *film.Machine, at float64) {
	frames := drawnAt(scene, at, m.Name, "frame")
	if len(frames) == 0 { // It is folded, a pill, or not there yet.
		return
	}
	where := fmt.Sprintf("%s at %v", m.Name, at)
	off := m.Power.At(at) == film.PowerOff
	assert.Equal(t, off, hasClass(frames[0].classes, "off"), where)
	assert.Equal(t, off, strings.Contains(frames[0].text, "no power"), where)
	node := m.Node.At(at)
	assert.Equal(t, node.Ready == "False" || node.Ready == "Unknown", strings.Contains(frames[0].text, "NotReady"), where)
	assert.Equal(t, node.Unschedulable, strings.Contains(frames[0].text, "cordoned"), where)
	if off && node.Ready == "True" {
		assert.Contains(t, frames[0].text, "API: still Ready", where)
	}
	leaders, active := 0, 0
	for _, component := range m.Components {
		state, raft := component.States.At(at), component.Raft.At(at)
		if !state.Running || state.Frozen || m.Power.At(at) != film.PowerOn {
			continue
		}
		if raft.Role == "leader" && (!raft.Outside || strings.Contains(frames[0].text, "other cluster")) {
			leaders++
		}
		if state.Active && usesLeaderElection(component.Name) {
			active++
		}
		if raft.Term > 0 && !raft.Outside {
			assert.Contains(t, textsOf(drawnAt(scene, at, m.Name, "member")), fmt.Sprintf("term %d", raft.Term), where)
		}
	}
	assert.Len(t, drawnAt(scene, at, m.Name, "leader"), leaders, where)
	assert.Len(t, drawnAt(scene, at, m.Name, "active"), active, where)
}

// runningCountPattern matches the lines that count pods whose containers run.
var runningCountPattern = regexp.MustCompile(`(\d+) × (Running|runs)`)

func checkPods(t *testing.T, scene *Scene, recording *film.Recording, at float64) {
	running, shown := 0, 0
	for _, pod := range recording.Pods {
		run := pod.Runs.At(at)
		isFrozen := func(m film.Machine) bool { return m.Name == run.Machine && m.Power.At(at) == film.PowerFrozen }
		if run.Containers > 0 && !slices.ContainsFunc(recording.Machines, isFrozen) {
			running++
		}
	}
	for _, pod := range drawnAt(scene, at, "*", "runs") {
		counts := runningCountPattern.FindAllStringSubmatch(pod.text, -1)
		if counts == nil {
			shown++
		}
		for _, match := range counts {
			var count int
			fmt.Sscan(match[1], &count)
			shown += count
		}
	}
	assert.Equal(t, running, shown, "running pods at %v", at)
}

func TestThePictureSaysWhereTheAPIIsWrong(t *testing.T) {
	scene := record(t, "troubles").scene()
	assert.Contains(t, textsOf(drawnAt(scene, 40, "worker-1", "pod")), "does not run API: Running")
	assert.Contains(t, textsOf(drawnAt(scene, 115, "worker-2", "runs")), "runs API: Terminating", "it is cut off, but has power")
	assert.Contains(t, textsOf(drawnAt(scene, 40, "", "pod")), "homeless Pending")
	assert.Contains(t, textsOf(drawnAt(scene, 40, "", "caption")), "worker-2 is cut off from all other machines")
}

func TestANodesTimersAreAtTheActiveControllerManager(t *testing.T) {
	run := record(t, "troubles")
	scene := run.scene()
	for at, want := range map[float64]string{55: "node-monitor-grace- period", 85: "tolerationSeconds"} {
		timers := slices.DeleteFunc(drawnAt(scene, at, "*", "timer"), func(d drawn) bool { return !strings.Contains(d.text, want) })
		require.Len(t, timers, 1, "%s at %v", want, at)
		assert.Contains(t, textsOf(drawnAt(scene, at, timers[0].Machine, "active")), "controller-manager")
		countdown := timers[0].Countdowns[indexAt(countdownTimes(timers[0].Element), at)]
		assert.True(t, countdown[1] < at && at < countdown[2], "%s runs at %v: %v", want, at, countdown)
	}
}

func TestTheCaptionSaysWhetherEtcdHasAQuorum(t *testing.T) {
	scene := record(t, "even-split").scene()
	assert.Equal(t, "etcd: 4 of 4 members up · quorum is 3", textsOf(drawnAt(scene, 10, "", "caption")))
	assert.Contains(t, textsOf(drawnAt(scene, 45, "", "caption")), "etcd has no quorum")
	assert.Contains(t, textsOf(drawnAt(scene, 170, "", "caption")), "etcd: 3 of 3 members up, at most 2 on one side")
	assert.Contains(t, textsOf(drawnAt(scene, 170, "etcd-4", "member")), "removed")
	assert.Empty(t, drawnAt(scene, 170, "etcd-4", "timer"))
}

func TestAMemberOfAnotherClusterIsNotCalledRemoved(t *testing.T) {
	scene := record(t, "cluster-id-mismatch").scene()
	assert.Contains(t, textsOf(drawnAt(scene, 120, "etcd-3", "frame")), "other cluster")
	assert.Contains(t, textsOf(drawnAt(scene, 120, "etcd-3", "member")), "term")
	assert.Contains(t, textsOf(drawnAt(scene, 120, "", "caption")), "2 clusters: etcd-1 and etcd-2; etcd-3")
	assert.Contains(t, textsOf(drawnAt(scene, 300, "", "caption")), "3 of 3 members up")
}

func TestAnInstanceThatWaitsDoesNotHaveTheLease(t *testing.T) {
	manager := &part{kind: chipPart, name: film.Scheduler}
	f := componentAppearance(manager, film.ComponentState{Running: true, HoldsLease: true}, film.PowerOn, versions{})
	assert.Equal(t, []line{{"waits · old Lease", styleAPIStatus}}, f.lines)
}

func TestAMachineThatJoinsLaterDoesNotLookBroken(t *testing.T) {
	m := &film.Machine{Node: film.Series[film.Node]{{}, {T: 10, Value: film.Node{Ready: "True"}}, {T: 20}}}
	assert.Equal(t, []line{{text: "not joined yet"}}, new(pictureParts).nodeLines(m, 5))
	assert.Equal(t, []line{{"API: no such Node", styleAPIStatus}}, new(pictureParts).nodeLines(m, 25))

	reset := textsOf(drawnAt(record(t, "workers-replaced").scene(), 200, "worker-2", "frame"))
	assert.Equal(t, "worker-2 not joined yet", reset)
}

func TestTheAdministratorsPillNamesTheProgram(t *testing.T) {
	run := record(t, "any-member")
	scene := run.scene()
	var pills []drawn
	for _, step := range run.steps {
		pills = append(pills, drawnAt(scene, step.StillFrameAt, "admin", "pill")...)
	}
	assert.Contains(t, textsOf(pills), "$ etcdctl")
}

func TestSimilarWorkersAreFoldedButNotThoseThatAStepIsAbout(t *testing.T) {
	scene := record(t, "troubles", "workers=30").scene()
	var cards []string
	for _, frame := range drawnAt(scene, 0, "*", "frame") {
		cards = append(cards, frame.Machine)
	}
	assert.Subset(t, cards, []string{"cp-1", "worker-1", "worker-2"})
	assert.Less(t, len(cards), 3+10)
	assert.Regexp(t, `^worker-\d+ (… worker-30|and \d+ more)$`, cards[len(cards)-1])
}

func TestEachFlightOfAHopIsOneOfItsMessages(t *testing.T) {
	run := record(t, "troubles")
	scene := run.scene()
	hops := 0
	for i, step := range run.steps {
		for j, shot := range step.Shots {
			flights := scene.Steps[i].Shots[j].Flights
			if !shot.FollowsMessages() {
				continue
			}
			hops++
			assert.NotEmpty(t, flights, step.ID)
			assert.LessOrEqual(t, len(flights), len(shot.Messages), step.ID)
			anyLost := slices.ContainsFunc(shot.Messages, func(m int) bool { return run.recording.Messages[m].Lost() })
			anyCross := slices.ContainsFunc(flights, func(f Flight) bool { return strings.Contains(scene.Wide.Routes[f.Route].End, "cross") })
			assert.Equal(t, anyLost, anyCross, "%s: a lost message ends in a cross", step.ID)
		}
	}
	assert.Positive(t, hops)
}

func TestPaceIsRoundedAndSaysItsDirection(t *testing.T) {
	for speed, want := range map[float64]string{0.00081: "1,000× slower", 0.5: "2× slower", 1.2: "real time", 47: "50× faster"} {
		pace, _ := describePlaybackSpeed(speed)
		assert.Equal(t, want, pace)
	}
}

func TestTheSameRunGivesTheSameScene(t *testing.T) {
	run := record(t, "troubles", "workers=8", "replicas=40")
	first, err := json.Marshal(run.scene())
	require.NoError(t, err)
	second, err := json.Marshal(run.scene())
	require.NoError(t, err)
	assert.True(t, string(first) == string(second))
}

func TestAnEmptyRecordingGivesAnEmptyScene(t *testing.T) {
	scene := NewScene(&film.Recording{}, nil)
	_, err := json.Marshal(scene)
	require.NoError(t, err)
	assert.EqualError(t, WriteSVG(&strings.Builder{}, scene, ""), "the run has no steps to show")
}

func TestPausedPodsAndMembersAreShownAsFrozen(t *testing.T) {
	scene := recordText(t, `ksim: 1
name: mine
duration: 40s
cluster: {workers: 1}
steps:
  - {at: 1s, run: kubectl run web --image=nginx}
  - {at: 20s, run: fault pause worker-1 --for 10s; fault pause etcd@cp-1 --for 10s}
`).scene()
	assert.Equal(t, "web frozen · API: Running", textsOf(drawnAt(scene, 25, "worker-1", "pod")))
	assert.Equal(t, "etcd has no quorum: its only member is frozen", textsOf(drawnAt(scene, 25, "", "caption")))
	assert.Equal(t, "web Running", textsOf(drawnAt(scene, 35, "worker-1", "pod")))
}

func TestTheCaptionCountsAMemberThatHasNeverStarted(t *testing.T) {
	scene := recordText(t, `ksim: 1
name: mine
duration: 30s
cluster: {install: systemd, topology: external, controlPlanes: 1, etcd: 1, workers: 1}
steps:
  - at: 10s
    run: >-
      ssh etcd-1 etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key
      member add etcd-2 --peer-urls https://etcd-2:2380
`).scene()
	assert.Equal(t, "etcd: its only member is up", textsOf(drawnAt(scene, 5, "", "caption")))
	assert.Equal(t, "etcd has no quorum: 1 of 2 members up · quorum is 2", textsOf(drawnAt(scene, 11, "", "caption")))
}

func TestPodsWithOneNameShowTheirNamespaces(t *testing.T) {
	scene := recordText(t, `ksim: 1
name: twins
duration: 7m
cluster: {workers: 1}
steps: [{at: 10s, run: fault crash worker-1}]
manifests:
  - "{apiVersion: v1, kind: Namespace, metadata: {name: test}}"
  - "{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {containers: [{name: c, image: nginx}]}}"
  - "{apiVersion: v1, kind: Pod, metadata: {name: db, namespace: test}, spec: {containers: [{name: c, image: nginx}]}}"
`).scene()
	texts := textsOf(drawnAt(scene, 5, "worker-1", "pod"))
	assert.Contains(t, texts, "default/db")
	assert.Contains(t, texts, "test/db")
	assert.Regexp(t, "(default|test)/db", textsOf(drawnAt(scene, 200, "*", "timer")))
}

func TestWorkloadsOfTwoKindsWithOneNameAreCountedApart(t *testing.T) {
	scene := recordText(t, `ksim: 1
name: twins
duration: 10s
cluster: {workers: 1}
manifests:
  - "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 5, selector: {matchLabels: {app: a}},
    template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: nginx}]}}}}"
  - "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 2, selector: {matchLabels: {app: b}},
    template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, image: nginx}]}}}}"
`).scene()
	texts := textsOf(drawnAt(scene, 5, "worker-1", "pod"))
	assert.Contains(t, texts, "5 deployment/web pods")
	assert.Contains(t, texts, "2 statefulset/web pods")
}
