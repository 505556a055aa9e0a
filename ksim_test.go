package ksim_test

import (
	"context"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim"
)

// smallScenario has a parameter, a step, traffic, and an expectation that holds only with two workers.
const smallScenario = `
ksim: 1
name: small
title: A small cluster
cluster: {controlPlanes: 1, workers: 2}
duration: 20s
traffic: [{name: writes, api: write, every: 1s}]
steps: [{at: 5s, run: echo hello}]
expect: [{name: three nodes, always: size(nodes) == 3}]
`

func parse(t *testing.T, settings ...string) *ksim.Scenario {
	t.Helper()
	scenario, err := ksim.Parse([]byte(smallScenario), settings...)
	require.NoError(t, err)
	return scenario
}

func startTestCluster(t *testing.T, o ksim.Options) *ksim.Cluster {
	t.Helper()
	cluster, err := ksim.Start(parse(t), o)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster
}

// mustExec runs a command that must succeed, and returns its standard output.
func mustExec(t *testing.T, cluster *ksim.Cluster, command string) string {
	t.Helper()
	output, err := cluster.Exec(command)
	require.NoError(t, err)
	require.Zero(t, output.ExitCode, "%s: %s", command, output.Stderr)
	return output.Stdout
}

func TestRunReportsStepsExpectationsAndTraffic(t *testing.T) {
	result, err := ksim.Run(t.Context(), parse(t), ksim.Options{Seed: 7})
	require.NoError(t, err)
	assert.True(t, result.Passed)
	assert.EqualValues(t, 7, result.Seed)
	assert.Equal(t, 20*time.Second, result.Duration)
	require.Len(t, result.Steps, 1)
	assert.Equal(t, "hello\n", result.Steps[0].Stdout)
	require.Len(t, result.Traffic, 1)
	assert.InDelta(t, 20, result.Traffic[0].OK, 1)

	result, err = ksim.Run(t.Context(), parse(t, "workers=1"), ksim.Options{})
	require.NoError(t, err)
	assert.False(t, result.Passed)
	require.Len(t, result.Expectations, 1)
	assert.False(t, result.Expectations[0].Passed)
}

func TestModifiedBuiltinScenarioKeepsExpectations(t *testing.T) {
	scenario, err := ksim.Load("node-failure", "tolerationSeconds=10")
	require.NoError(t, err)
	result, err := ksim.Run(t.Context(), scenario, ksim.Options{})
	require.NoError(t, err)
	assert.NotEmpty(t, result.Expectations)
	assert.False(t, result.Passed, "the pods are evicted earlier than the scenario expects")
}

func TestLoadReadsFilesBesideTheScenario(t *testing.T) {
	folder := t.TempDir()
	manifest := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: beside}\n"
	require.NoError(t, os.WriteFile(filepath.Join(folder, "map.yaml"), []byte(manifest), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "s.yaml"), []byte(smallScenario+"manifests: [map.yaml]"), 0o600))
	for _, name := range []string{"s.yaml", "map.yaml"} {
		scenario, err := ksim.Load(filepath.Join(folder, name))
		require.NoError(t, err)
		cluster, err := ksim.Start(scenario, ksim.Options{})
		require.NoError(t, err)
		mustExec(t, cluster, "kubectl get configmap beside")
		cluster.Close()
	}
	_, err := ksim.Parse([]byte(smallScenario + "manifests: [map.yaml]"))
	assert.ErrorContains(t, err, "map.yaml")
}

func TestInvalidScenariosAreErrors(t *testing.T) {
	_, err := ksim.Load("node-failur")
	assert.ErrorContains(t, err, "node-failure")
	_, err = ksim.Load("missing.yaml")
	assert.ErrorIs(t, err, fs.ErrNotExist)
	_, err = ksim.Load("playground", "workers")
	assert.ErrorContains(t, err, "want param=value")
	_, err = ksim.Load("sandbox", "wrokers=2")
	assert.ErrorContains(t, err, "wrokers")
	_, err = ksim.Parse(nil)
	assert.ErrorContains(t, err, "scenario.yaml:1:1")
	_, err = ksim.Parse([]byte("exam: 1"))
	assert.ErrorContains(t, err, "is an exam")
	_, err = ksim.Load("scenarios/causes/admin-certificate-expired.yaml")
	assert.ErrorContains(t, err, "is a part of incidents")
	_, err = ksim.Run(t.Context(), nil, ksim.Options{})
	assert.ErrorContains(t, err, "no scenario")
	_, err = ksim.Start(&ksim.Scenario{}, ksim.Options{})
	assert.ErrorContains(t, err, "no scenario")
}

// expiringContext is canceled after its Err method has been called a number of times.
type expiringContext struct {
	context.Context
	callsLeft int
}

func (c *expiringContext) Err() error {
	c.callsLeft--
	if c.callsLeft < 0 {
		return context.Canceled
	}
	return nil
}

func TestRunStopsWhenItsContextEnds(t *testing.T) {
	scenario, err := ksim.Load("node-failure")
	require.NoError(t, err)
	for _, calls := range []int{0, 1, 30} { // cancel before the run, during cluster startup, and during the steps
		_, err := ksim.Run(&expiringContext{t.Context(), calls}, scenario, ksim.Options{})
		assert.ErrorIs(t, err, context.Canceled)
	}
}

func TestParallelRunsWithOneSeedAreEqual(t *testing.T) {
	scenario := parse(t)
	seeds := []uint64{3, 3, 3, 4}
	results := make([]*ksim.Result, len(seeds))
	var group sync.WaitGroup
	for i, seed := range seeds {
		group.Go(func() {
			var err error
			results[i], err = ksim.Run(t.Context(), scenario, ksim.Options{Seed: seed, Controllers: []ksim.Controller{secretController()}})
			assert.NoError(t, err)
		})
	}
	group.Wait()
	assert.Equal(t, results[0], results[1])
	assert.Equal(t, results[0], results[2])
	assert.NotEqual(t, results[0].Digest, results[3].Digest)
}

func TestStartDoesNotRunSteps(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	require.NoError(t, cluster.Advance(time.Minute))
	assert.Equal(t, time.Minute, cluster.Now())
	events, err := cluster.Events()
	require.NoError(t, err)
	for _, event := range events {
		assert.NotEqual(t, "Step", event.Reason)
	}
}

func TestStartDoesNotReplayRecordedClients(t *testing.T) {
	s, err := ksim.Parse([]byte(`ksim: 1
name: recorded
duration: 1s
cluster: {workers: 1}
clients: |
  {"at":"1ms","does":"connect","connection":1,"api":"kubernetes","address":"cp-1:6443"}
  {"at":"50ms","does":"request","connection":1,"call":1,"method":"DELETE","url":"/api/v1/nodes/worker-1"}
expect: [{name: deleted, finally: '!("worker-1" in nodes)'}]
`))
	require.NoError(t, err)
	result, err := ksim.Run(t.Context(), s, ksim.Options{})
	require.NoError(t, err)
	require.True(t, result.Passed, "Run replays the recording")

	cluster, err := ksim.Start(s, ksim.Options{})
	require.NoError(t, err)
	defer cluster.Close()
	assert.Contains(t, mustExec(t, cluster, "sleep 1; kubectl get nodes"), "worker-1")
}

func TestTheAdministratorsMachineCannotBeSwitchedOff(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	for _, command := range []string{"poweroff", "reboot", "systemctl halt", "shutdown now", "shutdown -r +1"} {
		output, err := cluster.Exec(command)
		require.NoError(t, err)
		assert.Equal(t, 1, output.ExitCode, command)
		assert.Contains(t, output.Stderr, "ssh", command)
	}
	assert.Equal(t, "admin\n", mustExec(t, cluster, "sleep 90; hostname"))
}

func TestEvalDoesNotAffectTheSimulation(t *testing.T) {
	drive := func(condition string) []ksim.Event {
		cluster := startTestCluster(t, ksim.Options{})
		mustExec(t, cluster, "fault crash worker-1")
		for range 10 {
			require.NoError(t, cluster.Advance(10*time.Second))
			_, err := cluster.Eval(condition)
			require.NoError(t, err)
		}
		events, err := cluster.Events()
		require.NoError(t, err)
		return events
	}
	assert.Equal(t, drive("true"), drive(`nodes["worker-1"].ready == "True" && traffic["writes"].failed == 0`))
}

func TestEvalRefusesAKindInPlaceOfANamespace(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	const condition = `podsOf("deploy/web").size() == 0`
	_, err := cluster.Eval(condition)
	require.ErrorContains(t, err, "not a kind")
	mustExec(t, cluster, "kubectl create namespace deploy; sleep 1")
	_, err = cluster.Eval(condition)
	assert.NoError(t, err)
}

func TestExecPreservesShellState(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	mustExec(t, cluster, "name=value")
	output, err := cluster.Exec("echo $name; echo oops >&2; false")
	require.NoError(t, err)
	assert.Equal(t, ksim.Output{Stdout: "value\n", Stderr: "oops\n", ExitCode: 1}, output)

	output, err = cluster.Exec("# A comment succeeds, and leaves the last exit status as it was.")
	require.NoError(t, err)
	assert.Zero(t, output.ExitCode)
	output, err = cluster.Exec("echo $?")
	require.NoError(t, err)
	assert.Equal(t, "1\n", output.Stdout)
}

func TestExecReturnsTheOutputOfEarlierBackgroundJobsOnce(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	mustExec(t, cluster, "(sleep 5; echo out; echo err >&2) &")
	output, err := cluster.Exec("wait; echo done")
	require.NoError(t, err)
	assert.Equal(t, ksim.Output{Stdout: "out\ndone\n", Stderr: "err\n"}, output)
	assert.Empty(t, mustExec(t, cluster, "true"))
}

func TestClusterSurvivesUnusualCommands(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{ExecTimeout: 5 * time.Second})
	for _, command := range []string{
		"", "# nothing", "if", "no-such-program", "cat", "exit 3", "yes", "while true; do :; done",
		"trap '' INT; sleep 100", "ssh worker-1 sleep 100", "wait until false",
	} {
		output, err := cluster.Exec(command)
		if err != nil {
			assert.ErrorIs(t, err, ksim.ErrTimeout, command)
		}
		t.Logf("%q: %d %.80q %v", command, output.ExitCode, output.Stderr, err)
		assert.Equal(t, "alive\n", mustExec(t, cluster, "echo alive"), "after %q", command)
	}
}

func TestAnEndlessCommandIsInterrupted(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{ExecTimeout: time.Minute})
	output, err := cluster.Exec("kubectl get nodes --watch")
	assert.ErrorIs(t, err, ksim.ErrTimeout)
	assert.Contains(t, output.Stdout, "worker-1")
	assert.Equal(t, 130, output.ExitCode)
	assert.Equal(t, time.Minute, cluster.Now())
}

func TestMisuseOfAClusterIsAnError(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{})
	assert.ErrorContains(t, cluster.Advance(-time.Second), "negative")
	assert.ErrorContains(t, cluster.Advance(math.MaxInt64), "at most")
	for _, condition := range []string{"", "1 +", "42", "nodez", `nodes["worker-9"].ready == "True"`} {
		_, err := cluster.Eval(condition)
		assert.Error(t, err, condition)
	}
	assert.NoError(t, cluster.Advance(0))

	cluster.Close()
	cluster.Close()
	assert.ErrorIs(t, cluster.Advance(time.Second), ksim.ErrClosed)
	_, err := cluster.Exec("true")
	assert.ErrorIs(t, err, ksim.ErrClosed)
	_, err = cluster.Eval("true")
	assert.ErrorIs(t, err, ksim.ErrClosed)

	assert.Error(t, new(ksim.Cluster).Advance(time.Second))
	_, err = ksim.Start(parse(t), ksim.Options{ExecTimeout: -1})
	assert.ErrorContains(t, err, "ExecTimeout")
}

func TestWarningsAndAssumptionsReachTheCaller(t *testing.T) {
	s, err := ksim.Parse([]byte("ksim: 1\nname: doubtful\nparams: {unused: 1}\n"))
	require.NoError(t, err)
	assert.Equal(t, []string{"scenario.yaml:3:10: params: unused has no effect, because this file never uses ${unused}"}, s.Warnings())
	assert.Empty(t, s.Assumptions())

	s, err = ksim.Parse([]byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}"), "nodes=1x1")
	require.NoError(t, err)
	assert.Empty(t, s.Warnings())
	assert.Contains(t, strings.Join(s.Assumptions(), "\n"), "the nodes are made up")
}

func TestWarningsCoverEveryVariedValue(t *testing.T) {
	s, err := ksim.Parse([]byte(`ksim: 1
name: varied
params: {unused: 1}
vary: {release: [v1.12, v1.26]}
cluster: {kubernetes: "${release}", flags: {kube-controller-manager: {pod-eviction-timeout: 10s}}}
`))
	require.NoError(t, err)
	require.Len(t, s.Warnings(), 2, "a warning that all variants share is given once")
	assert.Regexp(t, `with release=v1.26: .*pod-eviction-timeout`, s.Warnings()[1])
}

func TestSessionOfAnotherVersionGivesAWarning(t *testing.T) {
	s, err := ksim.Parse([]byte("ksim: 1\nname: saved\nsavedBy: ksim v0.0.1\nsteps: [{run: kubectl get nodes}]\n"))
	require.NoError(t, err)
	assert.Contains(t, strings.Join(s.Warnings(), "\n"), `scenario.yaml:3:10: saved by ksim v0.0.1, but this is ksim `)
}

func parseFields(t *testing.T, fields string) *ksim.Scenario {
	t.Helper()
	scenario, err := ksim.Parse([]byte("ksim: 1\nname: mine\n" + fields))
	require.NoError(t, err)
	return scenario
}

func TestResultHasTheWarningsOfTheReport(t *testing.T) {
	scenario := parseFields(t, "cluster: {workers: 1, disk: {fsync: 50ms}}\nsteps: [{at: 1s, run: fault reboot worker-1 --for 10m}]")
	result, err := ksim.Run(t.Context(), scenario, ksim.Options{})
	require.NoError(t, err)
	require.Len(t, result.Warnings, 2)
	assert.Contains(t, result.Warnings[0], "reboot was set to last until")
	assert.Contains(t, result.Warnings[1], "etcd recommends")
}

func TestStartWarnsAboutAWorkloadThatIsNotUp(t *testing.T) {
	cluster, err := ksim.Start(parseFields(t, `cluster: {workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: nginx, envFrom: [{secretRef: {name: typo}}]}]}}`),
		ksim.Options{})
	require.NoError(t, err)
	defer cluster.Close()
	assert.Contains(t, strings.Join(cluster.StartWarnings(), "\n"), "typo")
}

func TestAVariedScenarioDoesNotRereadItsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("mine.yaml", []byte(smallScenario+"vary: {file: [a.yaml, b.yaml]}\nmanifests: ['${file}']\n"), 0o644))
	for _, name := range []string{"a.yaml", "b.yaml"} {
		require.NoError(t, os.WriteFile(name, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: c}}"), 0o644))
	}
	scenario, err := ksim.Load("mine.yaml")
	require.NoError(t, err)
	require.NoError(t, os.Remove("a.yaml"))
	t.Chdir(t.TempDir())
	for _, seed := range []uint64{1, 2} {
		_, err = ksim.Run(t.Context(), scenario, ksim.Options{Seed: seed})
		require.NoError(t, err)
	}
}

func TestAControllersMachineIsCheckedForTheSeed(t *testing.T) {
	controller := secretController()
	controller.Machine = "worker-3"
	scenario := parseFields(t, "vary: {n: [3, 1]}\ncluster: {workers: '${n}'}")
	_, err := ksim.Start(scenario, ksim.Options{Seed: 2, Controllers: []ksim.Controller{controller}})
	require.ErrorContains(t, err, `no machine "worker-3"`)
}

func TestAScenarioThatWasNotLoadedHasNoWarnings(t *testing.T) {
	assert.Empty(t, (*ksim.Scenario)(nil).Warnings())
	assert.Empty(t, new(ksim.Scenario).Assumptions())
}
