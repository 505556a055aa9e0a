package experiment

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/sim/shell"
)

func writeScript(t *testing.T, scenario string) (string, error) {
	runs := recordRuns(t, mustParse(t, scenario), 1, 1)
	timeline, err := PredictTimeline("test", runs)
	require.NoError(t, err)
	return RenderBashScript(runs, timeline)
}

func everyFaultScenario(t *testing.T) string {
	text, err := os.ReadFile("testdata/every-fault.yaml")
	require.NoError(t, err)
	return string(text)
}

// TestEveryFaultVerbIsCovered ensures that each new fault verb is added to the test scenario, so that the script must
// either translate or reject it.
func TestEveryFaultVerbIsCovered(t *testing.T) {
	for line := range strings.Lines(shell.FaultVerbsHelp()) {
		if words := strings.Fields(line); words[0] == "fault" && strings.Contains(scriptTemplate, "\n  "+words[1]+")") {
			assert.Contains(t, everyFaultScenario(t), "fault "+words[1]+" ")
		}
	}
}

// stubCommandScripts holds fake ssh and kubectl commands. They only log their calls; the ssh stub never executes the remote command.
var stubCommandScripts = map[string]string{
	"ssh": `while [ "$1" = -o ]; do shift 2; done
case "$*" in
*boot_id) grep -c "$1 .*reset_host" "$CALLS"; true ;;
*"bash -s") call=$(tail -n 1)
  # A link to cp-1 is never cut on node-a. On node-b that takes until the script begins to finish, and a little longer.
  case "$1 $call" in
  "node-a "*"drop_link cp-1 both"*) until grep -q "node-b has begun" "$CALLS"; do sleep 0.05; done; exit 255 ;;
  "node-b "*"drop_link cp-1 both"*) echo "node-b has begun" >>"$CALLS"
    until grep -q " aborted" "$OUT/probes.log"; do sleep 0.05; done; sleep 0.5 ;;
  esac
  echo "$1 ${call#*TAG=}" >>"$CALLS"; [[ $call != *etcd_leads* || $1 = cp-2 ]] ;;
*) echo "$*" >>"$CALLS" ;;
esac`,
	"kubectl": `case "$*" in
"config current-context") echo lab ;;
*--watch) exec sleep 60 ;;
"get events"*) echo '{"kind": "List", "items": []}' ;;
*nodeName*) echo node-b ;;
*holderIdentity*) echo cp-3_1234 ;;
"apply -f -") cat >>"$CALLS" ;;
drain*) echo "kubectl $*" >>"$CALLS" ;;
esac`,
}

// requireBash5 returns the path of bash, or skips the test if the scripts cannot run on this machine.
func requireBash5(t *testing.T) string {
	bash, err := exec.LookPath("bash")
	if err != nil || exec.Command(bash, "-c", `test -n "$EPOCHREALTIME" && command -v timeout`).Run() != nil {
		t.Skip("it needs bash 5 and GNU's core utilities")
	}
	return bash
}

// runScript runs an experiment script with the workers renamed to node-a and node-b, and with only the stubs and
// harmless tools on its PATH. It returns the logged stub calls and the script's directory.
func runScript(t *testing.T, script, argument, answer string) (calls, folder string, err error) {
	bash := requireBash5(t)
	folder = t.TempDir()
	for name, text := range stubCommandScripts { // any order: each stub is written to its own file
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte("#!"+bash+"\n"+text+"\n"), 0o755))
	}
	for tool := range strings.FieldsSeq("awk bash cat comm cp date grep ls mkdir mktemp realpath rm sed sleep tail tee " +
		"timeout touch wc") {
		path, err := exec.LookPath(tool)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(folder, tool)))
	}
	script = strings.NewReplacer("worker-1         worker-1", "worker-1 node-a", "worker-2         worker-2",
		"worker-2 node-b").Replace(script)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "x.sh"), []byte(script), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "calls"), nil, 0o644))
	run := exec.Command(bash, "x.sh", argument)
	run.Dir, run.Env = folder, []string{"PATH=" + folder, "CALLS=" + folder + "/calls"}
	run.Stdin = strings.NewReader(answer)
	run.WaitDelay = time.Minute // A job that outlives the script keeps its output open.
	output, err := run.CombinedOutput()
	t.Log(string(output))
	noted, _ := os.ReadFile(filepath.Join(folder, "calls"))
	return string(noted), folder, err
}

func TestScriptInjectsEveryFaultAndCleansUp(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Parallel()
	script, err := writeScript(t, everyFaultScenario(t))
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "yes\n")
	require.Error(t, err)
	require.Empty(t, calls, "nothing happens without the cluster's name")
	calls, _, err = runScript(t, script, "setup", "")
	require.NoError(t, err)
	assert.Contains(t, calls, "kubernetes.io/hostname: node-b")

	calls, folder, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	for _, call := range []string{"node-b -; kill_pod default db", "node-b -; signal KILL kubelet",
		"cp-2 pause; pause_program kube-scheduler 90.000", "cp-1 fault-cp-2+delay; delay_link cp-2 200000 50000",
		"cp-2 fault-cp-1+delay; delay_link cp-1 200000 50000", "cp-1 fault-cp-3+loss; drop_link cp-3 both 0.2",
		"cp-3 fault-admin; drop_link admin in", "node-a fault-cp-3; drop_link cp-3 out",
		"node-b fault-lb-1; reject_link lb-1 both", "cp-3 fault+disk; slow_disk 500000", "node-b fault; fill_disk",
		"node-a fault; skew_clock -30.000", "node-b fault; isolate_host", "node-a power; isolate_host",
		"lb-1 -; { sleep 1; systemctl reboot", "cp-3 -; undo 'fault*'", "cp-1 -; undo fault-cp-3 'fault-cp-3+*'",
		"node-a power; reset_host", "node-b -; undo '*'",
	} {
		assert.Contains(t, calls, "\n"+call)
	}
	assert.Equal(t, 1, strings.Count(calls, "reset_host"), "fault start leaves the machines alone that are on")
	seen := NewObservation()
	for _, file := range []string{"events.json", "probes.log"} {
		data, err := os.ReadFile(filepath.Join(folder, "ksim-observed", file))
		require.NoError(t, err)
		require.NoError(t, seen.Read(file, data))
	}
	assert.Equal(t, "worker-1", seen.machineAliases["node-a"])
	assert.Equal(t, []string{"node-a"}, seen.stepRecords["fault 12"].machines)
	assert.NotEmpty(t, seen.samplesByProbe["reads"])
}

func TestScriptResolvesDynamicFaultTargets(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {controlPlanes: 3, workers: 2}, steps: [
  {at: 0s, run: "fault kill etcd@holder/kube-scheduler; fault crash etcd/leader"},
  {on: worker-2, run: "systemctl stop kubelet", background: true},
  {run: "kubectl drain worker-1 --timeout 1s; timeout -s INT 9 kubectl drain worker-2", exit: any}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	for _, call := range []string{"cp-3 -; signal KILL etcd", "cp-2 power; isolate_host",
		"kubectl drain node-a --timeout 1s", "kubectl drain node-b",
		`node-b sudo -H bash -c cd\;\ systemctl\ stop\ kubelet`,
		"cp-2 power; reset_host"} {
		assert.Contains(t, calls, "\n"+call)
	}
}

func TestScriptReplacesTheEarlierFaultOfALink(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {controlPlanes: 3, workers: 2}, steps: [
  {at: 0s, run: "fault drop-link cp-1 cp-2 90%; fault drop-link cp-2 cp-1 1%"}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Regexp(t, `(?s)cp-1 fault-cp-2\+loss; drop_link.*cp-1 -; undo fault-cp-2\+loss.*drop_link cp-1 both 0.01`, calls)
}

// The script has no function for heartbeat probes, so including one would abort the script before the first step.
func TestScriptOmitsHeartbeatProbe(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 5s, cluster: {workers: 1},
  traffic: [{name: beats, api: heartbeat}], steps: [{at: 1s, run: fault crash worker-1}]}`)
	require.NoError(t, err)
	assert.Contains(t, script, "the probe beats is left out")
	assert.Contains(t, script, "probes() { :; }")
	assert.NotContains(t, script, "probe: beats")
}

func TestSSHToVirtualIPIsRejected(t *testing.T) {
	t.Parallel()
	_, err := writeScript(t, `{ksim: 1, name: x, duration: 3s, cluster: {workers: 1, loadBalancer: {count: 2}},
  steps: [{run: fault crash worker-1; ssh lb hostname}]}`)
	assert.ErrorContains(t, err, "ssh lb: in the script")
}

func TestUntranslatableStepsAreRejected(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ step, said string }{
		{`{run: fault lose-disk worker-1}`, "fault lose-disk destroys data"},
		{`{run: fault pause worker-1 --for 1s}`, "fault pause of a whole machine"},
		{`{run: fault slow-disk cp-1 3ms --p99 1s}`, "--p99 has no equivalent"},
		{`{when: "t > duration('1s')", run: fault crash worker-1}`, "when: needs the true state"},
		{`{run: fault crash worker-1; wait 1s}`, "wait TIME"},
		{`{run: fault crash worker-1; STATE=x}`, "needs the variable STATE"},
		{`{run: "fault crash worker-1; log() { echo; }"}`, "its own function log"},
		{`{run: fault crash worker-1; declare -r n=2}`, "the variable n, too"},
		{`{run: fault crash worker-1; readonly status=ok}`, "the variable status, too"},
		{`{run: fault crash worker-1; readonly options=x}`, "the variable options, too"},
		{`{run: fault crash worker-1; trap true EXIT}`, "trap could keep the script"},
		{`{run: fault slow-disk cp-1 500µs}`, "cannot read 500µs"},
		{`{run: fault skew-clock cp-1 +30s}`, "cannot read +30s"},
		{`{run: fault reboot cp-1 --for=+1s}`, "cannot read +1s"},
		{`{run: fault drop-link cp-1 worker-1 200m}`, "cannot read 200m"},
		{`{run: fault partition cp-1 worker-1 --reject=false}`, "cannot read --reject=false"},
		{`{run: fault crash worker-1; ssh cp-1 sleep 500ms}`, "the real sleep does not accept 500ms; write 0.5"},
		{`{run: fault crash worker-1; timeout -k 1 1m10s true}`, "the real timeout does not accept 1m10s; write 70"},
		{`{run: fault crash worker-1; timeout --kill-after=1m20s 5 true}`, "the real timeout does not accept 1m20s; write 80"},
		{`{run: fault crash worker-1; timeout --kill-after=5 1m30s true}`, "the real timeout does not accept 1m30s; write 90"},
		{`{run: fault crash worker-1}, {on: cp-1, run: dir=/tmp/x}, {on: cp-1, run: rm -rf $dir/y}`, "it needs $dir of step 2"},
	} {
		_, err := writeScript(t, `{ksim: 1, name: x, duration: 3s, cluster: {workers: 1}, steps: [`+c.step+`]}`)
		assert.ErrorContains(t, err, c.said)
	}
}

// The script starts every probe before the first step, whatever its "begins" says, so the recorded runs must do so, too.
func TestProbesOfVariedScenarioBeginAtOnce(t *testing.T) {
	t.Parallel()
	run := recordRuns(t, mustParse(t, `{ksim: 1, name: x, duration: 10s, vary: {word: [a, b]}, title: "${word}",
  traffic: [{name: reads, api: read, begins: 8s}], steps: [{at: 5s, run: fault crash worker-1}]}`), 1, 1)[0]
	assert.Greater(t, len(run.samplesByProbe["reads"]), 5)
}

func TestAProbeThatBeginsLateIsNotedOrRejected(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 10s, traffic: [{name: reads, api: read, begins: 8s}],
  steps: [{at: 5s, run: fault crash worker-1}]}`)
	require.NoError(t, err)
	assert.Contains(t, script, "the probe reads does not wait for its begins:")
	_, err = writeScript(t, `{ksim: 1, name: x, duration: 40s, traffic: [{name: users, service: web, begins: 30s}],
  manifests: ["{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {run: web}, ports: [{port: 80}]}}"],
  steps: [{at: 5s, run: kubectl run web --image nginx}, {at: 35s, run: fault crash worker-1}]}`)
	assert.ErrorContains(t, err, "traffic: users: the script needs a response before the first step")
}

func TestEveryNameOfAMachineIsReplacedOnce(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `ksim: 1
name: x
duration: 1s
cluster: {workers: 2}
steps:
  - {at: 0s, run: "fault isolate role/worker; ssh cp-1 echo worker-1 worker-1 worker-1 etcd-worker-2 my-worker-2"}
  - {on: cp-1, run: cd /tmp}
  - {on: cp-1, run: pwd}
  - run: |
      kubectl apply -f - <<END
      {apiVersion: v1, kind: ConfigMap, metadata: {name: x}, data: {node: worker-2}}
      END
`)
	require.NoError(t, err)
	assert.Contains(t, script, "the cd, export or source of step 2 ends with that step")
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, `node-a\ node-a\ node-a\ etcd-node-b\ my-worker-2`)
	assert.Contains(t, calls, "{node: node-b}")

	for _, row := range []string{"cp-1 worker-1", "cp-1 node-a"} {
		calls, _, err = runScript(t, strings.Replace(script, "cp-1             cp-1", row, 1), "run", "lab\n")
		assert.ErrorContains(t, err, "exit status 2", row)
		assert.Empty(t, calls, row)
	}
}

func TestAMachineMayHaveTheNameOfAVariable(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: [{name: worker}]}, steps: [
  {at: 0s, run: "worker=worker; fault isolate $worker"},
  {on: cp-1, run: "for i in 1 2; do PATH=$PATH:/x echo $i; done"},
  {on: cp-1, run: "for ((i=0; i<2; i++)); do PATH=$PATH:/x echo $i; done"}]}`)
	require.NoError(t, err)
	assert.Contains(t, script, "the name worker is replaced by yours only")
	calls, _, err := runScript(t, strings.Replace(script, "worker           worker", "worker node-c", 1), "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-c fault; isolate_host")
}

func TestSleepAddsUpItsArguments(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "timeout 0.1 sleep 1ms 1h || fault isolate worker-1; timeout 0.1 sleep infinity || fault isolate worker-2"}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-a fault; isolate_host")
	assert.Contains(t, calls, "node-b fault; isolate_host")
}

func TestStepsCannotDisableTheCleanup(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "set -euo pipefail; fault isolate worker-1; fault full-disk cp-1; NEXT=worker-2; exit 0"},
  {run: "fault full-disk $NEXT; fault crash worker-2; fault start worker-2; fault crash cp-1"}]}`)
	require.NoError(t, err)
	assert.Contains(t, script, "restarting worker-2 in step 2 ends its full-disk fault")
	assert.NotContains(t, script, "its isolate fault")
	calls, folder, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-a -; undo '*'")
	for _, host := range []string{"node-b", "cp-1"} {
		assert.Contains(t, calls, host+" -; undo 'fault*' && sync\n"+host+" power; reset_host", "a reset erases the notes on how to undo a fault")
	}
	assert.NotContains(t, readLog(t, folder), "aborted")
}

func TestAnAbortedScriptCleansUpAndSaysSo(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "fault isolate worker-1; fault crash worker-2; eval 'set -e; STATE=/nowhere'"}]}`)
	require.NoError(t, err)
	calls, folder, err := runScript(t, script, "run", "lab\n")
	require.Error(t, err)
	assert.Contains(t, calls, "node-a -; undo '*'")
	assert.Contains(t, calls, "node-b power; reset_host")
	assert.Contains(t, readLog(t, folder), " aborted\n")
}

func TestFaultsThatAreUnderWayAreUndoneToo(t *testing.T) {
	t.Parallel()
	// The ssh stub fails on worker-1 while it is slow on worker-2.
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 3}, steps: [
  {at: 0s, run: "fault partition worker-1,worker-2 cp-1,worker-3; kubectl drain worker-3"}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.Error(t, err)
	assert.Regexp(t, `(?s)node-b fault-cp-1; drop_link.*node-b fault-worker-3; drop_link.*node-b -; undo '\*'`, calls)
	assert.NotContains(t, calls, "drain")
}

func TestJobsOfAStepCannotInjectFaultsDuringTheCleanup(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "fault isolate worker-1; LATE_JOB=1"}]}`)
	require.NoError(t, err)
	// This job survives the end of the steps. It keeps the output open, so runScript waits for it.
	const lateJob = `(trap '' TERM; until grep -q undo "$CALLS"; do sleep 0.01; done; fault isolate worker-2) &`
	calls, _, err := runScript(t, strings.Replace(script, "LATE_JOB=1\n}", lateJob+"\n}", 1), "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-a -; undo '*'")
	assert.NotContains(t, calls, "node-b fault; isolate_host")
}

func TestJobsOfAStepEndWithTheScript(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "fault isolate worker-1; (sleep 30; kubectl drain worker-2) &"},
  {run: "echo x | timeout 9 grep x && fault isolate worker-2; timeout 60 bash -c 'sleep 30; kubectl drain worker-2' &"}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-b fault; isolate_host", "timeout passes on its input and its exit status")
	assert.NotContains(t, calls, "drain")
}

func TestNoFaultIsInjectedAfterTheScriptWasKilled(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "KILL=1; fault isolate worker-1"}]}`)
	require.NoError(t, err)
	// The step does the rest of the cleanup, or the test would leave a process and a folder behind.
	const kill = `trap 'kill -- "-$(grep -m 1 . "$STATE/jobs")"; rm -r "$STATE"' EXIT; kill -9 $MAIN; while kill -0 $MAIN; do sleep 0.01; done`
	calls, _, err := runScript(t, strings.Replace(script, "\nKILL=1", "\n"+kill, 1), "run", "lab\n")
	require.ErrorContains(t, err, "killed")
	assert.NotContains(t, calls, "isolate_host")
}

func TestTheCleanupIsOutOfTheReachOfSteps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		commands string
		aborts   bool
	}{
		{commands: ". ./lib.sh"},
		{commands: "eval 'finish() { :; }'"},
		{commands: "export PATH=/nowhere", aborts: true},
		{commands: "eval 'exit 0'", aborts: true},
	} {
		t.Run(c.commands, func(t *testing.T) {
			t.Parallel()
			script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 1}, files: {admin: {lib.sh: "trap : EXIT"}},
  steps: [{at: 0s, run: "fault isolate worker-1; `+c.commands+`"}]}`)
			require.NoError(t, err)
			calls, folder, err := runScript(t, script, "run", "lab\n")
			assert.Contains(t, calls, "node-a -; undo '*'")
			assert.Equal(t, c.aborts, err != nil, "the exit status")
			assert.Equal(t, c.aborts, strings.Contains(readLog(t, folder), " aborted\n"), "the log")
		})
	}
}

func TestDeclareAndExitMeanTheSameAsInKsim(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 1s, cluster: {workers: 2}, steps: [
  {at: 0s, run: "declare h=worker-1; typeset -a MORE=(worker-2); set -e; exit 3", exit: 3},
  {run: "f() { declare h=cp-1; }; f; false; fault isolate $h ${MORE[0]}"}]}`)
	require.NoError(t, err)
	calls, _, err := runScript(t, script, "run", "lab\n")
	require.NoError(t, err)
	assert.Contains(t, calls, "node-a fault; isolate_host")
	assert.Contains(t, calls, "node-b fault; isolate_host")
}

func readLog(t *testing.T, folder string) string {
	text, err := os.ReadFile(filepath.Join(folder, "ksim-observed", "probes.log"))
	require.NoError(t, err)
	return string(text)
}

func TestAPausedComponentMakesItsMachineTheTargetOfTheFault(t *testing.T) {
	t.Parallel()
	script, err := writeScript(t, `{ksim: 1, name: x, duration: 70s, cluster: {controlPlanes: 3, workers: 1},
  steps: [{at: 1s, run: fault pause kubelet@etcd/leader --for 5m}]}`)
	require.NoError(t, err)
	assert.Regexp(t, `event: NodeNotReady, of: "?target of fault 1`, script)
}
