package shell

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const printEverySecondScript = "tick() { n=0; while true; do n=$((n+1)); echo tick $n; sleep 1; done; }; "

func TestPipelineStagesRunConcurrently(t *testing.T) {
	for _, test := range []struct {
		script, stdout string
		exit           int
	}{
		{script: "(sleep 2; echo late) | (read x; date +%S; echo $x)", stdout: "02\nlate\n"},
		{script: printEverySecondScript + "tick | head -2; date +%S", stdout: "tick 1\ntick 2\n02\n"},
		{script: printEverySecondScript + "tick | grep -m1 3; echo ${PIPESTATUS[@]}", stdout: "tick 3\n141 0\n"},
		{script: printEverySecondScript + "tick | while read -r _ n; do echo $n; [ $n = 2 ] && break; done; date +%S", stdout: "1\n2\n02\n"},
		{script: printEverySecondScript + "set -o pipefail; tick | sed -n 1q", stdout: "", exit: 141},
		{script: "sleep 5 | echo first; date +%S", stdout: "first\n05\n"},
		{script: "echo a > f; tail -f f | head -2 & sleep 1; echo b >> f; wait; date +%S", stdout: "a\nb\n01\n"},
		{script: "timeout 3 watch -t -n 1 date +%S | grep .", stdout: "00\n01\n02\n"},
		{script: "(sleep 9 & echo now) | cat; date +%S", stdout: "now\n09\n"}, // the pipe closes when its last writer exits
	} {
		l := newFakeCluster()
		got := l.runScript(t, NewSession(l, "admin"), test.script)
		assert.Equal(t, Result{test.exit, test.stdout, ""}, got, test.script)
	}
}

func TestJobsRunInTheBackground(t *testing.T) {
	for _, test := range []struct {
		script, stdout, stderr string
		exit                   int
	}{
		{script: "(sleep 3; echo job) & date +%S; wait; date +%S", stdout: "00\njob\n03\n"},
		{script: "sleep 9 & sleep 5 & jobs; sleep 6; jobs",
			stdout: "[1]-  Running                 sleep 9 &\n[2]+  Running                 sleep 5 &\n" +
				"[1]-  Running                 sleep 9 &\n[2]+  Done                    sleep 5\n"},
		{script: "sleep 9 & kill %1; wait $!; echo $?; sleep 9 & kill -9 $!; wait %2; echo $?", stdout: "143\n137\n"},
		{script: "(exit 3) & fg; echo $?", stdout: "(exit 3)\n3\n"},
		{script: "sleep 1 & sleep 3 & wait -n; date +%S", stdout: "01\n"},
		{script: "ssh cp-1 'sleep 5 &'; date +%S; ssh cp-1 'sleep 5 > /dev/null 2>&1 &'; date +%S", stdout: "05\n05\n"},
		{script: "printf 'cp-1\\ncp-2\\n' > f; while read m; do ssh $m hostname; done < f; while read m; do ssh -n $m hostname; done < f",
			stdout: "cp-1\ncp-1\ncp-2\n"},
		{script: "kill %1; wait 7; fg", exit: 1, stderr: "bash: kill: %1: no such job\n" +
			"bash: wait: pid 7 is not a child of this shell\nbash: fg: current: no such job\n"},
		{script: "nohup echo x; cat nohup.out; nohup echo y > z; cat z", stdout: "x\ny\n",
			stderr: "nohup: ignoring input and appending output to 'nohup.out'\n"},
	} {
		l := newFakeCluster()
		got := l.runScript(t, NewSession(l, "admin"), test.script)
		assert.Equal(t, Result{test.exit, test.stdout, test.stderr}, got, test.script)
	}
}

// startScript starts a script and advances virtual time by length. The returned function fetches the script's result.
func (f *fakeCluster) startScript(t *testing.T, s *Session, text string, length time.Duration) func() Result {
	t.Helper()
	done := s.Run(text)
	require.NoError(t, f.kernel.RunUntil(f.kernel.Now().Add(length)))
	return func() (got Result) {
		done.Then(f.kernel.Root(), func(r Result, _ error) { got = r })
		require.NoError(t, f.kernel.RunUntil(f.kernel.Now()))
		return got
	}
}

func TestJobsOutliveTheirScriptAndEndWithTheirMachine(t *testing.T) {
	l := newFakeCluster()
	session, late := NewSession(l, "cp-1"), ""
	session.OnJobOutput = func(text string, isError bool) { late += text }
	ended := l.startScript(t, session, printEverySecondScript+"tick & tick > log & echo said", 2500*time.Millisecond)
	assert.Equal(t, Result{Stdout: "said\n"}, ended())
	assert.Equal(t, "tick 1\ntick 2\ntick 3\n", late)
	assert.Equal(t, "tick 3\n2\n", l.startScript(t, session, "tail -1 log; jobs -p | wc -l", time.Millisecond)().Stdout)
	l.datacenter.Machine("cp-1").PowerOff()
	require.NoError(t, l.kernel.RunUntil(l.kernel.Now().Add(time.Minute)))
	assert.Equal(t, "tick 1\ntick 2\ntick 3\n", late)
}

func TestInterruptStopsPipelineButNotBackgroundJobs(t *testing.T) {
	l := newFakeCluster()
	session := NewSession(l, "admin")
	l.startScript(t, session, printEverySecondScript+"tick > log &", 0)()
	ended := l.startScript(t, session, printEverySecondScript+"tick | tee seen | grep nothing", 5500*time.Millisecond)
	session.Interrupt()
	assert.Equal(t, Result{ExitStatus: 130}, ended())
	got := l.startScript(t, session, "sleep 3; tail -1 seen; tail -1 log; kill %1", time.Minute)()
	assert.Equal(t, "tick 6\ntick 9\n", got.Stdout)
}

func TestInteractiveShellReportsJobStatus(t *testing.T) {
	l := newFakeCluster()
	session := NewSession(l, "admin")
	session.Interactive = true
	assert.Regexp(t, `^\[1\] \d+\n$`, l.startScript(t, session, "sleep 2 &", 0)().Stderr)
	assert.Equal(t, "[1]+  Done                    sleep 2\n", l.runScript(t, session, "sleep 3").Stderr)
	assert.Empty(t, l.runScript(t, session, "jobs").Stdout)
}

// wait -n must return jobs that have already finished, and must not block when no job is left. The exit statuses are
// those of bash 5.2.
func TestWaitNReturnsAlreadyFinishedJobs(t *testing.T) {
	l := newFakeCluster()
	script := "true & sleep 1; wait -n; echo $?; (exit 3) & (exit 4) & sleep 1; wait -n; echo $?; wait -n; echo $?; " +
		"wait -n; echo $?"
	assert.Equal(t, Result{Stdout: "0\n3\n4\n127\n"}, l.runScript(t, NewSession(l, "admin"), script))
}

// SECONDS counts from a shell's first command, not from when the session was created.
func TestSecondsVariableStartsAtFirstCommand(t *testing.T) {
	l := newFakeCluster()
	s := NewSession(l, "admin")
	require.NoError(t, l.kernel.RunUntil(l.kernel.Now().Add(10*time.Second)))
	assert.Equal(t, "2\n", l.runScript(t, s, "sleep 2; echo $SECONDS").Stdout)
}
