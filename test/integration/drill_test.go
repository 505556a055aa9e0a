package integration_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// smallDrillHeader is the header of a scenario with two machines. Each test appends its own drill.
const smallDrillHeader = `ksim: 1
name: small
cluster: {topology: single, workers: 1}
`

func parseSmallDrill(t *testing.T, text string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(smallDrillHeader + text)})
	require.NoError(t, err)
	return s
}

func gradeScript(t *testing.T, s *scenario.Scenario, script string, o drill.Options) *drill.Result {
	t.Helper()
	result, err := drill.Replay(s, drill.SessionFromScript(script), o)
	require.NoError(t, err)
	return result
}

func mustGrade(r *drill.Result, err error) *drill.Result {
	if err != nil {
		panic(err)
	}
	return r
}

// criterionResultsByName maps the name of each grade and harm entry to whether it held.
func criterionResultsByName(r *drill.Result) map[string]bool {
	all := map[string]bool{}
	for _, e := range append(r.Grade, r.Harm...) {
		all[e.Name] = e.Held
	}
	return all
}

// A machine rebooted after "done" is graded two minutes after it is powered on again, not while it is still booting.
func TestGradingWaitsForRebootAfterDone(t *testing.T) {
	s := parseSmallDrill(t, `
grade:
  - {name: two minutes after it is on, points: 1, finally: 't == duration("3m30s") && machines["worker-1"].up'}
then: [{run: fault reboot worker-1 --for 90s}]
`)
	r := gradeScript(t, s, "", drill.Options{})
	require.True(t, r.Passed, "%+v", r.Grade)
}

// Each phase of a drill has its own clock, time windows and counters. Downtime during setup does not count as harm, and
// grade entries do not see what happened before "done".
func TestEachDrillPhaseHasItsOwnClock(t *testing.T) {
	s := parseSmallDrill(t, `
traffic: [{name: reads, api: read, every: 1s}]
steps:
  - {at: 1m, run: fault crash worker-1}
  - {after: 1m, run: fault start worker-1}
harm:
  - {name: clock begins at 0, points: 1, at: 1s, that: 't < duration("2s")'}
  - {name: on, points: 1, always: 'machines["worker-1"].up'}
  - {name: on in its first minute, points: 1, between: [0s, 1m], always: 'machines["worker-1"].up'}
  - {name: few reads, points: 1, at: 80s, that: 'traffic["reads"].ok < 100'}
grade:
  - {name: clock begins at 0 again, points: 1, at: 1s, that: 't < duration("2s")'}
  - {name: crashed a minute after done, points: 1, eventually: '!machines["worker-1"].up', between: [1m, 1m1s]}
  - {name: up to the crash, points: 1, always: 'machines["worker-1"].up', between: [0s, 1m]}
  - {name: reads of three minutes, points: 1, finally: 'traffic["reads"].ok > 170 && traffic["reads"].ok < 181'}
  - {name: the end comes two minutes after the last step, points: 1, finally: 't == duration("3m")'}
then: [{after: 1m, run: fault crash worker-1}]
`)
	r := gradeScript(t, s, "sleep 70\nfault crash worker-1\nfault start worker-1\nsleep 10", drill.Options{})
	require.Equal(t, map[string]bool{"clock begins at 0": true, "on": false, "on in its first minute": true,
		"few reads": true, "clock begins at 0 again": true, "crashed a minute after done": true, "up to the crash": true,
		"reads of three minutes": true, "the end comes two minutes after the last step": true}, criterionResultsByName(r), "%+v", r)
	require.Equal(t, 4, r.Score, "a point is lost")
	require.Equal(t, 5, r.Max)
	require.True(t, r.Passed)
	require.Equal(t, 80.0, time.Duration(r.Duration).Seconds())
}

// A fault typed as the first command takes effect at 0:00 and takes no time, but still counts as harm.
func TestFirstCommandCountsAsHarm(t *testing.T) {
	s := parseSmallDrill(t, `
harm: [{name: always on, points: 1, always: 'machines["worker-1"].up'}]
grade: [{name: on, points: 1, finally: 'machines["worker-1"].up'}]
`)
	require.True(t, criterionResultsByName(gradeScript(t, s, "", drill.Options{}))["always on"])
	require.False(t, criterionResultsByName(gradeScript(t, s, "fault crash worker-1\nfault start worker-1", drill.Options{}))["always on"])
}

// The pass field sets the required share of points. With 0%, only a fatal entry can fail a drill.
func TestPassThresholdIsConfigurable(t *testing.T) {
	const grade = `
grade:
  - {name: on, points: 1, finally: 'machines["worker-1"].up'}
  - {name: off, points: 1, finally: '!machines["cp-1"].up'}
`
	for pass, passed := range map[string]bool{ // any order: each case is checked independently
		"": false, "pass: 51%": false, "pass: 50%": true, "pass: 0%": true,
	} {
		require.Equal(t, passed, gradeScript(t, parseSmallDrill(t, grade+pass), "", drill.Options{}).Passed, pass)
	}
}

// A failed fatal entry fails the drill regardless of the other entries.
func TestFatalEntryFailsDrill(t *testing.T) {
	s := parseSmallDrill(t, `
grade: [{name: points, points: 5, finally: nodes.size() > 0}]
harm: [{name: nothing deleted, fatal: true, always: 'configmaps.exists(c, c.metadata.name == "kubeadm-config")'}]
`)
	require.True(t, gradeScript(t, s, "", drill.Options{}).Passed)
	r := gradeScript(t, s, "kubectl delete configmap kubeadm-config -n kube-system", drill.Options{})
	require.False(t, r.Passed)
	require.Equal(t, 0, r.Score)
	require.True(t, r.Harm[0].Fatal)
}

// Learners may use only power faults, and nothing started from the prompt keeps running after "done".
func TestPromptRestrictsFaultsAndBackgroundJobs(t *testing.T) {
	s := parseSmallDrill(t, `
grade:
  - {name: nobody writes, points: 1, never: 'configmaps.exists(c, c.metadata.name == "late")'}
  - {name: the network is whole, points: 1, always: 'nodes["worker-1"].ready == "True"'}
`)
	r := gradeScript(t, s, `fault isolate worker-1
ssh worker-1 "fault isolate worker-1"
sudo bash -c 'fault isolate worker-1'
(sleep 30; kubectl create configmap late) &
ssh cp-1 "export KUBECONFIG=/etc/kubernetes/admin.conf
  nohup sh -c 'sleep 30; kubectl create configmap late' > log 2>&1 &"
`, drill.Options{})
	require.True(t, r.Passed, "%+v", r.Grade)
	r = gradeScript(t, s, "(sleep 1; kubectl create configmap late) &\nsleep 5", drill.Options{})
	require.False(t, criterionResultsByName(r)["nobody writes"], "before done it goes on")
	d, err := drill.Open(s, drill.Options{})
	require.NoError(t, err)
	defer d.Kernel.Close()
	for command, status := range map[string]int{"fault heal": 2, "fault crash worker-1": 0, "fault start worker-1": 0} {
		typed := d.StartLearnerCommand(command)
		require.NoError(t, typed.Wait(nil))
		require.Equal(t, status, typed.ExitCode(), command)
	}
}

// A drill ends at its time limit even if a command is running, and at "done" even if more commands follow.
func TestDrillEndsAtTimeLimit(t *testing.T) {
	s := parseSmallDrill(t, `
timeLimit: 5m
grade: [{name: worker on, points: 1, finally: 'machines["worker-1"].up'}]
`)
	r := gradeScript(t, s, "sleep 10d\nfault crash worker-1", drill.Options{})
	require.Equal(t, 300.0, time.Duration(r.Duration).Seconds())
	require.True(t, r.Passed)
	r = gradeScript(t, s, "why x; sleep 10\ndone # enough\nfault crash worker-1", drill.Options{})
	require.Equal(t, 10.0, time.Duration(r.Duration).Seconds())
	require.True(t, r.Passed)
	require.Equal(t, runner.Seconds(5*time.Minute), gradeScript(t, s, "", drill.Options{IdleBeforeGrading: time.Hour}).Duration)
}

// The seed selects the variant in the task, the hints and the grade entries. Each student has a different seed in each
// drill.
func TestSeedSelectsVariant(t *testing.T) {
	s := parseSmallDrill(t, `
vary: {name: [first, second]}
task: Create ${name}.
hints: ["It is called ${name}."]
grade: [{name: "${name} is there", points: 1, finally: 'configmaps.exists(c, c.metadata.name == "${name}")'}]
`)
	seed := uint64(2)
	d, err := drill.Open(s, drill.Options{Seed: &seed})
	require.NoError(t, err)
	defer d.Kernel.Close()
	require.Equal(t, "Create second.", d.Task)
	hint, _ := d.RunBuiltin("hint")
	require.Equal(t, "It is called second.\n", hint)
	r := gradeScript(t, s, "kubectl create configmap second", drill.Options{Seed: &seed})
	require.Equal(t, "second is there", r.Grade[0].Name)
	require.True(t, r.Passed)
	require.NotEqual(t, drill.SeedForStudent("ann", "small"), drill.SeedForStudent("ann", "other"))
	require.Equal(t, drill.SeedForStudent("ann", "small"), gradeScript(t, s, "", drill.Options{Student: "ann"}).Seed)
}

// Hints are given in order, and a conditional hint is skipped until its condition holds.
func TestHintsDependOnClusterState(t *testing.T) {
	s := parseSmallDrill(t, `
hints: [{when: '!machines["worker-1"].up', say: It is off.}, first, second]
grade: [{name: on, points: 1, finally: 'machines["worker-1"].up'}]
`)
	d, err := drill.Open(s, drill.Options{})
	require.NoError(t, err)
	defer d.Kernel.Close()
	ask := func() string {
		text, _ := d.RunBuiltin("hint")
		return text
	}
	require.Equal(t, "first\n", ask())
	require.NoError(t, d.StartLearnerCommand("fault crash worker-1").Wait(nil))
	require.Equal(t, "It is off.\n", ask())
	require.Equal(t, "second\n", ask())
	require.Contains(t, ask(), "no more hints")
	require.NoError(t, d.EndLearnerPhase(0))
	r, err := d.Finish()
	require.NoError(t, err)
	require.Equal(t, 3, r.Hints)
}

// Replaying a saved session reproduces typos, Ctrl-C and keyboard input exactly. So does a script, for input that a
// script can express.
func TestSessionsReplayExactly(t *testing.T) {
	s := parseSmallDrill(t, `
steps: [{at: 1m, run: fault crash worker-1}]
harm: [{name: API, points: 1, always: 'api.ready["cp-1"]'}]
grade: [{name: on, points: 1, finally: 'machines["worker-1"].up'}]
then: [{after: 30s, run: kubectl get nodes}]
`)
	live := func(lines ...runner.RecordedCommand) (*drill.Result, *drill.SavedSession) {
		d, err := drill.Open(s, drill.Options{Student: "ann"})
		require.NoError(t, err)
		defer d.Kernel.Close()
		for _, line := range lines {
			require.NoError(t, d.AdvanceToCommandTime(line))
			if _, answered := d.RunBuiltin(line.Run); answered {
				continue
			}
			typed := d.StartLearnerCommand(line.Run)
			typed.ReplayInput(runner.RecordedCommand{Input: line.Input}) // supply keyboard input as a user would
			if line.At != nil {
				continue
			}
			require.NoError(t, typed.Wait(func() bool { return line.InterruptAfter != nil && d.Now() > *line.InterruptAfter }))
		}
		session := d.Transcript()
		require.NoError(t, d.EndLearnerPhase(0))
		result, err := d.Finish()
		require.NoError(t, err)
		return result, session
	}
	late := time.Minute
	after := func(d time.Duration) *time.Duration { d += time.Microsecond; return &d }
	type line = runner.RecordedCommand
	want, session := live(line{Run: "kubctl get 'nodes'; true"}, line{Run: "hint"},
		line{Run: "cat > note", Input: "a\n\n b: #\n"}, line{Run: "kubectl get nodes -w", InterruptAfter: &late},
		line{Run: "for m in worker-1; do\n  fault start $m\ndone"}, line{Run: "if"}, line{Run: "ssh cp-1"},
		line{Run: "hostname > /tmp/name; sleep 100 &"}, line{Run: "5"},
		line{Run: "cd /tmp; sleep 30", At: after(5 * time.Minute)}, // the next command starts before this one ends
		line{Run: "pwd > where; sleep 5", At: after(5*time.Minute + 10*time.Second)},
		line{Run: "kubectl get nodes -w", At: after(6 * time.Minute)}, line{Run: "done", At: after(8 * time.Minute)})
	require.Equal(t, 480.000001, time.Duration(want.Duration).Seconds())
	text, err := session.Save()
	require.NoError(t, err)
	saved, err := drill.ReadSession("ann.yaml", text)
	require.NoError(t, err, string(text))
	got, err := drill.Replay(s, saved, drill.Options{})
	require.NoError(t, err)
	require.Equal(t, want, got, string(text))
	_, err = scenario.Parse(scenario.Source{Name: "ann.yaml", Data: text})
	require.ErrorContains(t, err, "ksim drill small --session ann.yaml")

	script := "fault start worker-1\n# a comment\nkubctl\nkubectl get nodes | grep -c Ready\nssh cp-1\nls\nexit\n"
	want, _ = live(line{Run: "fault start worker-1"}, line{Run: "kubctl"},
		line{Run: "kubectl get nodes | grep -c Ready"}, line{Run: "ssh cp-1"}, line{Run: "ls"}, line{Run: "exit"})
	require.Equal(t, want.Digest, gradeScript(t, s, script, drill.Options{Student: "ann"}).Digest)

	shell, err := drill.ReadSession("shell.yaml", []byte("ksim: 1\nname: small\nsteps: [{run: fault start worker-1}]\n"))
	require.NoError(t, err, "as ksim shell saves it")
	require.Equal(t, gradeScript(t, s, "fault start worker-1", drill.Options{}), mustGrade(drill.Replay(s, shell, drill.Options{})))

	saved.Drill = "other"
	_, err = drill.Replay(s, saved, drill.Options{})
	require.ErrorIs(t, err, drill.ErrSessionDrillMismatch)
}

// A different examination seed changes nothing before "done", but does change the run after it.
func TestExaminationSeedAppliesOnlyAfterDone(t *testing.T) {
	s := parseSmallDrill(t, `
traffic: [{name: reads, api: read, every: 100ms}]
grade: [{name: on, points: 1, finally: 'machines["worker-1"].up'}]
`)
	attempt := func(chance uint64) (before, after string) {
		d, err := drill.Open(s, drill.Options{GradingSeed: &chance})
		require.NoError(t, err)
		defer d.Kernel.Close()
		require.NoError(t, d.RunLine(runner.RecordedCommand{Run: "sleep 60"}))
		require.NoError(t, d.EndLearnerPhase(0))
		before = d.Kernel.Trace().Digest()
		result, err := d.Finish()
		require.NoError(t, err)
		return before, result.Digest
	}
	before, after := attempt(1)
	again, same := attempt(1)
	require.Equal(t, []string{before, after}, []string{again, same})
	again, other := attempt(2)
	require.Equal(t, before, again)
	require.NotEqual(t, after, other)
}

// Annotations set at the prompt cannot change which images the registry lacks or how long programs take to start.
func TestLearnerAnnotationsCannotChangeImageBehavior(t *testing.T) {
	s := parseSmallDrill(t, `
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}, annotations: {container.ksim.dev/web: "pulls=fail:9.9"}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}
grade:
  - name: the image is there
    points: 1
    finally: 'pods.exists(p, p.spec.containers[0].image == "nginx:9.9" && p.status.phase == "Running")'
`)
	for _, annotation := range []string{"null", `"starts=1ms"`, `"pulls=1ms"`} {
		r := gradeScript(t, s, `kubectl patch deployment web -p '{"spec": {"template": {
			"metadata": {"annotations": {"container.ksim.dev/web": `+annotation+`}},
			"spec": {"containers": [{"name": "web", "image": "nginx:9.9"}]}}}}'`, drill.Options{})
		require.False(t, r.Passed, annotation)
	}
	require.False(t, gradeScript(t, s, "kubectl create deployment new --image=nginx:9.9", drill.Options{}).Passed)
}
