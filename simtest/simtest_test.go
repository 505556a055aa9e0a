package simtest

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim"
)

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestStartDoesNotChangeGCSettings(t *testing.T) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		t.Skip("the environment configures the garbage collector")
	}
	t.Run("cluster", func(t *testing.T) { Start(t, Options{Speed: OnDemand}) })

	const noLimit = uint64(1<<63 - 1)
	assert.EqualValues(t, 100, readMetric("/gc/gogc:percent"))
	assert.Equal(t, noLimit, readMetric("/gc/gomemlimit:bytes"))
	assert.Zero(t, readMetric("/gc/cycles/forced:gc-cycles"))
}

// recordingTest collects what a cluster reports to its test.
type recordingTest struct {
	testing.TB
	logs, errors []string
}

func (r *recordingTest) Logf(format string, args ...any) {
	r.logs = append(r.logs, fmt.Sprintf(format, args...))
}

func (r *recordingTest) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

// runRecorded runs one command in a new cluster, shuts it down, and returns what it has reported.
func runRecorded(t *testing.T, o Options, command string) (logs, errors string) {
	recorder := &recordingTest{}
	t.Run("cluster", func(t *testing.T) {
		recorder.TB = t
		o.Speed = OnDemand
		Start(recorder, o).Run(command)
	})
	return strings.Join(recorder.logs, "\n"), strings.Join(recorder.errors, "\n")
}

func TestNoticesAreLoggedAndFailAStrictTest(t *testing.T) {
	o := Options{Set: []string{"audit-log-path=/x"}}
	logs, errors := runRecorded(t, o, "true")
	assert.Contains(t, logs, "audit-log-path")
	assert.Empty(t, errors)

	o.Strict = true
	_, errors = runRecorded(t, o, "true")
	assert.Contains(t, errors, "audit-log-path")
}

func TestATestThatEndsBeforeTheFaultsFails(t *testing.T) {
	_, errors := runRecorded(t, Options{Scenario: "node-failure"}, "true")
	assert.Contains(t, errors, "before the scenario's steps or faults began")

	_, errors = runRecorded(t, Options{Scenario: "node-failure"}, "fault crash cp-3")
	assert.Contains(t, errors, "before the scenario's steps or faults began", "the test's own fault is not the scenario's")

	_, errors = runRecorded(t, Options{Scenario: "node-failure"}, "timeout 120 kubectl get pods -w; true")
	assert.Empty(t, errors)
}

func TestAStepThatIsStillRunningIsLogged(t *testing.T) {
	file := filepath.Join(t.TempDir(), "slow.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`ksim: 1
name: slow
cluster: {controlPlanes: 1, workers: 1}
steps: [{name: stop the kubelet, at: 0s, run: "ssh worker-1 'sleep 60; systemctl stop kubelet'"}]
`), 0o644))

	logs, errors := runRecorded(t, Options{Scenario: file}, "sleep 5")
	assert.Contains(t, logs, `before the step "stop the kubelet" had finished`)
	assert.Contains(t, errors, "did not meet them", "the step had only waited")

	logs, errors = runRecorded(t, Options{Scenario: file}, "sleep 90")
	assert.NotContains(t, logs, "had finished")
	assert.Empty(t, errors)
}

func TestInvalidSpeedIsRefused(t *testing.T) {
	for _, speed := range []float64{-5, math.NaN(), math.Inf(1)} {
		_, err := openSession(t, Options{Speed: speed})
		assert.ErrorContains(t, err, "want OnDemand or a number")
	}
}

// writeScenario writes a scenario with a small cluster and the given fields, and returns its path.
func writeScenario(t *testing.T, fields string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(file, []byte("ksim: 1\nname: mine\ncluster: {controlPlanes: 1, workers: 1}\n"+fields), 0o644))
	return file
}

func TestStepsAreStillCheckedAfterACommand(t *testing.T) {
	for fields, want := range map[string]string{
		"steps: [{at: 10s, run: kubectl delete deploy typo}]":          "it exited 1, wanted 0",
		"steps: [{when: size(nodes) == 9, timeout: 10s, run: date}]":   "its condition did not hold within 10s",
		"duration: 40s\nsteps: [{at: 1s, run: sleep 60}, {run: date}]": "it had not started when the run ended",
	} {
		_, errors := runRecorded(t, Options{Scenario: writeScenario(t, fields)}, "sleep 30")
		assert.Contains(t, errors, want)
	}

	interrupted := writeScenario(t, "steps: [{at: 1s, run: 'sleep 300; false'}]") + "@5s"
	_, errors := runRecorded(t, Options{Scenario: interrupted}, "true")
	assert.Contains(t, errors, "it exited 1, wanted 0")
}

func TestTheFirstCommandKeepsItsShell(t *testing.T) {
	c := Start(t, Options{Scenario: writeScenario(t, "steps: [{at: 10s, run: date}]"), Speed: OnDemand})
	c.Run("NODES=$(kubectl get nodes -o name)")
	assert.Contains(t, c.Run("echo $NODES; sleep 20"), "worker-1")
}

func TestSaveIsCheckedAtTheStart(t *testing.T) {
	file := writeScenario(t, "duration: 1m")
	_, err := openSession(t, Options{Scenario: file, Save: file})
	require.ErrorContains(t, err, "must not be overwritten")
	_, err = openSession(t, Options{Scenario: file, Save: filepath.Join(t.TempDir(), "missing", "saved.yaml")})
	require.ErrorContains(t, err, "no such folder")
}

func TestABlankCommandDoesNotSpoilTheSavedSession(t *testing.T) {
	saved := filepath.Join(t.TempDir(), "saved.yaml")
	t.Run("session", func(t *testing.T) {
		c := Start(t, Options{Scenario: writeScenario(t, "duration: 1m"), Speed: OnDemand, Save: saved})
		c.Run("date")
		c.Run(" \n")
	})
	_, err := ksim.Load(saved)
	assert.NoError(t, err)
}

func TestAWorkloadThatIsNotUpIsLogged(t *testing.T) {
	file := writeScenario(t, `manifests:
  - |
    {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {template: {metadata: {labels: {app: web}},
      spec: {serviceAccountName: typo, containers: [{name: c, image: nginx}]}}}}`)
	logs, _ := runRecorded(t, Options{Scenario: file}, "true")
	assert.Contains(t, logs, `serviceaccount "typo" not found`)
}

func TestStepsStayOnTheMachineThatAnEarlierStepLoggedInTo(t *testing.T) {
	file := writeScenario(t, "steps: [{at: 10s, run: ssh worker-1}, {at: 20s, run: hostname, output: worker-1}]")
	_, errors := runRecorded(t, Options{Scenario: file, Strict: true}, "wait 30s")
	assert.Empty(t, errors)
}

func TestCommandsThatDisplaceStepsGiveANoticeIfThatMatters(t *testing.T) {
	for _, tt := range []struct {
		name, steps string
		commands    []string
		notice      string // "" if the steps must run as they would alone
	}{
		{"undisturbed", "{at: 10s, run: N=1}, {at: 20s, run: echo x$N, output: x1}", []string{"wait 30s"}, ""},
		{"set in a displaced step", "{at: 10s, run: N=1; sleep 5}, {at: 20s, run: N=$((N+1))}", []string{"wait 12s", "wait 20s"}, "do not see $N"},
		{"read in a displaced step", "{at: 10s, run: N=1}, {at: 20s, run: echo $N}", []string{"wait 15s", "ssh cp-1", "wait 20s"}, "do not see $N"},
		{"function", "{at: 10s, run: 'f() { true; }; sleep 5'}, {at: 20s, run: f}", []string{"wait 12s", "wait 20s"}, "do not see the function f"},
		{"directory", "{at: 10s, run: cd /tmp; sleep 5}, {at: 20s, run: ls}", []string{"wait 12s", "wait 20s"}, "do not see the working directory"},
		{"exported", "{at: 10s, run: export KUBECONFIG=/x}, {at: 20s, run: env}", []string{"wait 15s", "ssh cp-1", "wait 9s"},
			"do not see $KUBECONFIG"},
		{"directory left again", "{at: 10s, run: cd /tmp}, {at: 11s, run: cd}, {at: 20s, run: pwd, output: /root}",
			[]string{"wait 15s", "ssh cp-1", "wait 20s"}, ""},
		{"context set again", "{at: 10s, run: cd /tmp; export A=1; sleep 5}, {at: 20s, run: cd /tmp; export A=1}",
			[]string{"wait 12s", "wait 20s"}, ""},
		{"directory of a subshell", "{at: 10s, run: (cd /tmp; sleep 5)}, {at: 20s, run: ls}", []string{"wait 12s", "wait 20s"}, ""},
		{"set again", "{at: 10s, run: i=1}, {at: 20s, run: 'seq 2 | while read i; do echo $i; done'}", []string{"ssh cp-1", "wait 30s"}, ""},
		{"displaced step logs out", "{at: 10s, run: ssh worker-1}, {at: 20s, run: sleep 5; exit}, {at: 40s, run: hostname, output: admin}",
			[]string{"wait 22s", "wait 30s"}, ""},
		{"displaced step stays", "{at: 10s, run: ssh worker-1}, {at: 20s, run: sleep 5}, {at: 40s, run: hostname, output: worker-1}",
			[]string{"wait 22s", "wait 30s"}, ""},
		{"user logs out", "{at: 10s, run: ssh worker-1}, {at: 20s, run: hostname}", []string{"wait 9s", "wait 5s", "exit", "wait 20s"},
			"runs on admin, although an earlier one has logged in to worker-1"},
	} {
		recorder := &recordingTest{}
		t.Run(tt.name, func(t *testing.T) {
			recorder.TB = t
			c := Start(recorder, Options{Scenario: writeScenario(t, "steps: ["+tt.steps+"]"), Speed: OnDemand, Strict: true})
			for _, command := range tt.commands {
				c.Run(command)
			}
		})
		if tt.notice == "" {
			assert.Empty(t, recorder.errors, tt.name)
		} else {
			assert.Contains(t, strings.Join(recorder.errors, "\n"), tt.notice, tt.name)
		}
	}
}

func TestAProgramThatIsNotSimulatedFailsAStrictTest(t *testing.T) {
	_, errors := runRecorded(t, Options{Strict: true}, "kubectl create job m --image=example.com/migrate -- /migrate")
	assert.Contains(t, errors, "ksim does not run migrate")
}

func TestAChangeToAProgramThatIsNotSimulatedFailsAStrictTest(t *testing.T) {
	const create = "kubectl create deployment web --image=nginx"
	_, errors := runRecorded(t, Options{Strict: true}, create+" && kubectl set image deployment/web nginx=nginx:1.28")
	assert.Empty(t, errors)
	_, errors = runRecorded(t, Options{Strict: true}, create+` && kubectl patch deployment web -p \
		'{"spec": {"template": {"spec": {"initContainers": [{"name": "m", "image": "example.com/m", "command": ["/migrate"]}]}}}}'`)
	assert.Contains(t, errors, "ksim does not run migrate")
}
