package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// rootCauseCase pairs a command with an object whose final state was caused by that command alone.
type rootCauseCase struct {
	command          string // the command that should be blamed; the first one, if there are several
	object           string
	delayBeforeQuery time.Duration // delay between the command and the query
	needsHA          bool          // the case needs three control plane nodes
}

// newLeaderPlaceholder is a placeholder for the most recently elected etcd leader.
const newLeaderPlaceholder = "new leader"

// rootCauseCases are faults that target worker-1, the API, or a current leader.
var rootCauseCases = []rootCauseCase{
	{command: "fault crash worker-1", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "ssh worker-1 systemctl stop kubelet", object: "no/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault isolate worker-1", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault pause worker-1 --for 2m", object: "nodes/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault pause kubelet@worker-1 --for 2m", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault partition worker-1 cp-1", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault crash lb-1", object: "node/worker-1", delayBeforeQuery: time.Minute, needsHA: true},
	{command: "fault partition worker-1 lb-1", object: "node/worker-1", delayBeforeQuery: time.Minute, needsHA: true},
	{command: "fault crash etcd/leader", object: newLeaderPlaceholder, delayBeforeQuery: 10 * time.Second, needsHA: true},
	{command: "fault pause etcd@etcd/leader --for 10s", object: newLeaderPlaceholder, delayBeforeQuery: 20 * time.Second, needsHA: true},
	{command: "fault crash lb-1", object: "traffic/writes", delayBeforeQuery: 20 * time.Second, needsHA: true},
	{command: "fault kill kube-apiserver@cp-1", object: "traffic/writes", delayBeforeQuery: 15 * time.Second},
	{command: "fault pause etcd@cp-1 --for 30s", object: "traffic/writes", delayBeforeQuery: 20 * time.Second},
	{command: "fault pause kube-apiserver@cp-1 --for 30s", object: "traffic/writes", delayBeforeQuery: 20 * time.Second},
	{command: "fault crash worker-1", object: "po/app", delayBeforeQuery: 7 * time.Minute},
	{command: "kubectl drain worker-1 --force --ignore-daemonsets", object: "po/app", delayBeforeQuery: 10 * time.Second},
	{command: "fault pause kube-scheduler@holder/kube-scheduler --for 40s", object: "lease/kube-system/kube-scheduler",
		delayBeforeQuery: 30 * time.Second, needsHA: true},
	{command: "fault kill pod/app", object: "pod/app", delayBeforeQuery: 10 * time.Second},
	{command: "fault skew-clock worker-1 -10m", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault drop-link worker-1 cp-1 100%", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "fault partition cp-1 worker-1 --one-way", object: "node/worker-1", delayBeforeQuery: 2 * time.Minute},
	{command: "ssh worker-1 systemctl stop containerd", object: "node/worker-1", delayBeforeQuery: time.Minute},
	{command: "ssh cp-1 mv /etc/kubernetes/manifests/etcd.yaml /root/", object: "traffic/writes", delayBeforeQuery: 30 * time.Second},
	{command: "ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/", object: "server/apiserver/cp-1",
		delayBeforeQuery: 30 * time.Second, needsHA: true},
	{command: "fault crash cp-2 cp-3", object: "traffic/writes", delayBeforeQuery: 30 * time.Second, needsHA: true},
	{command: "kubectl delete node worker-1", object: "pod/app", delayBeforeQuery: 2 * time.Minute},
	{command: "fault crash holder/kube-controller-manager", delayBeforeQuery: 40 * time.Second, needsHA: true,
		object: "lease/kube-system/kube-controller-manager"},
}

// commandsUnrelatedToCause cannot cause the effect queried in any of the rootCauseCases.
var commandsUnrelatedToCause = []string{"kubectl get nodes", "fault crash worker-2", "fault slow-disk worker-2 3ms",
	"fault skew-clock worker-3 1s", "fault slow-link worker-2 worker-3 20ms", "fault heal worker-3",
	"fault start worker-2", "kubectl get pods -A", "ssh worker-3 systemctl restart kubelet", "kubectl cordon worker-3"}

// commandsWithTransientEffects affect worker-1, but their effects are over before the real fault is injected.
var commandsWithTransientEffects = []string{"fault heal", "fault slow-disk worker-1 3ms", "fault slow-link worker-1 cp-1 5ms",
	"fault kill kube-proxy@worker-1", "ssh worker-1 systemctl restart kubelet", "fault pause worker-1 --for 1s",
	"fault pause kubelet@worker-1 --for 500ms"}

// TestWhyBlamesCorrectCommand runs command sequences in which only one command can have caused the queried effect, and
// checks that "why" names it.
func TestWhyBlamesCorrectCommand(t *testing.T) {
	sequences := len(rootCauseCases)
	if *runAllScenariosFlag {
		sequences *= 4
	}
	for seed := range uint64(sequences) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			c := rootCauseCases[int(seed)%len(rootCauseCases)]
			text := strings.ReplaceAll(generateScenario(&c, random), "\t", "  ")
			scenario, err := scenario.Parse(scenario.Source{Name: "who", Data: []byte(text)})
			require.NoError(t, err, text)
			outcome, err := story.Simulate(scenario, seed+1, runner.Options{OmitEvents: true, AllEvents: true})
			require.NoError(t, err)
			if c.object == newLeaderPlaceholder {
				for _, e := range outcome.Trace {
					if e.Reason == "BecameLeader" {
						c.object = e.Object
					}
				}
			}
			a, err := outcome.Explain(c.object, story.NeverTime, false)
			require.NoError(t, err, text)
			last := a.CausalChain[len(a.CausalChain)-1]
			if !strings.HasPrefix(story.CommandThatInjectedFault(outcome, &last.Event), c.command) {
				var chain strings.Builder
				story.WriteCausalChain(&chain, outcome, a.CausalChain, story.Style{Width: 120})
				t.Errorf("%s was blamed for %s, not %s:\n%s%s", story.CommandThatInjectedFault(outcome, &last.Event), c.object,
					c.command, &chain, text)
			}
		})
	}
}

// generateScenario returns a scenario that mixes the case's command with unrelated ones, sometimes within the same
// script.
func generateScenario(c *rootCauseCase, random *rand.Rand) string {
	at := 20 * time.Second
	var steps strings.Builder
	step := func(lines ...string) {
		fmt.Fprintf(&steps, "\t- at: %s\n\t\trun: |\n\t\t\t%s\n", at, strings.Join(lines, "\n\t\t\t"))
		at += time.Duration(1+random.IntN(4)) * time.Second
	}
	randomCommand := func() string { return commandsUnrelatedToCause[random.IntN(len(commandsUnrelatedToCause))] }
	for range random.IntN(3) {
		step(randomCommand())
	}
	if random.IntN(2) == 0 {
		step(commandsWithTransientEffects[random.IntN(len(commandsWithTransientEffects))])
		at += 3 * time.Second
	}
	began := at
	switch random.IntN(3) {
	case 0:
		step(c.command)
	case 1:
		step(randomCommand(), c.command, randomCommand())
	case 2:
		step("for i in 1; do", "  "+c.command, "done", randomCommand())
	}
	for range random.IntN(3) {
		step(randomCommand())
	}
	masters := "topology: single"
	if c.needsHA {
		masters = "controlPlanes: 3"
	}
	return fmt.Sprintf(`ksim: 1
name: who
cluster: {%s, workers: 3}
duration: %s
traffic: [{name: writes, api: write}]
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: app}
    spec: {nodeName: worker-1, containers: [{name: app, image: app}]}
steps:
%s`, masters, began+c.delayBeforeQuery, &steps)
}

// In ksim play, the key s turns the answer of why into the diagram that ksim why --sequence prints.
func TestPlayShowsTheSequenceDiagramOfWhy(t *testing.T) {
	f := newSessionAt(t, "node-failure", 2*time.Minute)
	shown := screensAfterKeys(t, f, 80, 24, parseKeys("down down down w ? esc s G esc")...)
	why, help, top, bottom, back := shown[3], shown[4], shown[6], shown[7], shown[8]
	assert.Contains(t, why, "s sequence")
	assert.Contains(t, help, "as a sequence diagram")
	assert.Contains(t, top, "why worker-1 --sequence")
	assert.Contains(t, back, "last heartbeat of worker-1")
	assert.NotContains(t, back, "--sequence")

	diagram, err := f.WhySequence("worker-1", f.Now(), false, story.Style{Width: 78})
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(diagram), "\n")
	require.Greater(t, len(lines), 24, "the page must scroll")
	for _, line := range lines[:12] {
		assert.Contains(t, top, line)
	}
	for _, line := range lines[len(lines)-12:] {
		assert.Contains(t, bottom, line)
	}

	for _, keys := range [][]string{{"$", "why node/worker-1 --sequence", "enter"}, {"down", "down", "down", ":", "sequence", "enter"}} {
		shown = screensAfterKeys(t, f, 80, 24, keys...)
		assert.Contains(t, shown[len(shown)-1], "kubelet on worker-1", keys)
	}
	assert.Empty(t, f.Actions, "looking is no action")
}

func TestSequenceDiagramDoesNotGiveADrillAway(t *testing.T) {
	user := openDrill(t, builtinScenario(t, "restore-etcd"), session.Options{})
	assert.Contains(t, user.pressKeys(":", "sequence cp-1", "enter"), "The why command is disabled in drills")
	_, err := user.WhySequence("cp-1", 0, false, story.Style{Width: 80})
	assert.ErrorContains(t, err, "a drill hides its causes")
}
