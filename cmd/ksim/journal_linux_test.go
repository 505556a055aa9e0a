package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ksim/internal/ui/cli"
)

// Under nohup, child processes would inherit an ignored SIGHUP, and tests that send it would wait forever. A signal that has a handler
// is reset to its default in a child.
func init() {
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
}

const (
	journalDrill = `ksim: 1
name: small
cluster: {topology: single, workers: 1}
steps: [{name: the plug is pulled, run: fault crash worker-1}]
task: Switch worker-1 on.
grade: [{name: worker-1 is on, points: 2, finally: 'machines["worker-1"].up'}]
`
	journalExam = "ksim: 1\nexam: two\nminutes: 90\ndrills: [{drill: small.yaml, points: 20}, {drill: other.yaml, points: 30}]\n"
	// promptEnd is how every prompt of these tests ends.
	promptEnd = ":~# "
	// terminalTimeout is how long a test waits for output that never comes.
	terminalTimeout = 2 * time.Minute
)

// enterStudentFolder changes to an empty folder below one with small.yaml, other.yaml and exam.yaml. It also gives the
// test a cache directory of its own.
func enterStudentFolder(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("TERM", "xterm")
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("small.yaml", []byte(journalDrill), 0o644))
	require.NoError(t, os.WriteFile("other.yaml", []byte(strings.Replace(journalDrill, "small", "other", 1)), 0o644))
	require.NoError(t, os.WriteFile("exam.yaml", []byte(journalExam), 0o644))
	require.NoError(t, os.Mkdir("work", 0o755))
	t.Chdir("work")
}

// ksimTerminal is a ksim process on a pseudoterminal.
type ksimTerminal struct {
	t       *testing.T
	process *exec.Cmd
	master  *os.File
	unread  string // the output after what waitFor last returned
}

func startOnTerminal(t *testing.T, args ...string) *ksimTerminal {
	return startProgramOnTerminal(t, exec.Command("ksim", args...))
}

func startProgramOnTerminal(t *testing.T, process *exec.Cmd) *ksimTerminal {
	master, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(master, unix.TIOCSPTLCK, 0))
	require.NoError(t, unix.IoctlSetWinsize(master, unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 120}))
	number, err := unix.IoctlGetInt(master, unix.TIOCGPTN)
	require.NoError(t, err)
	slave, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer slave.Close()
	process.Stdin = slave
	process.Stdout = slave
	process.Stderr = slave
	process.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, process.Start())
	k := &ksimTerminal{t: t, process: process, master: os.NewFile(uintptr(master), "/dev/ptmx")}
	t.Cleanup(func() {
		k.kill(syscall.SIGKILL)
		_ = k.master.Close() // The test may have closed it.
	})
	return k
}

// waitFor returns the new output up to and including a text.
func (k *ksimTerminal) waitFor(text string) string {
	k.t.Helper()
	require.NoError(k.t, k.master.SetReadDeadline(time.Now().Add(terminalTimeout)))
	buffer := make([]byte, 4096)
	for !strings.Contains(k.unread, text) {
		n, err := k.master.Read(buffer)
		require.NoError(k.t, err, "waiting for %q after:\n%s", text, k.unread)
		k.unread += string(buffer[:n])
	}
	before, after, _ := strings.Cut(k.unread, text)
	k.unread = after
	return before + text
}

func (k *ksimTerminal) press(keys string) {
	_, err := k.master.WriteString(keys)
	require.NoError(k.t, err)
}

// run types a command at the prompt, and returns the output up to the next one.
func (k *ksimTerminal) run(command string) string {
	k.t.Helper()
	k.press(command + "\r")
	k.waitFor("\n")
	return k.waitFor(promptEnd)
}

func (k *ksimTerminal) kill(signal syscall.Signal) {
	_ = k.process.Process.Signal(signal) // It may have exited.
	_ = k.process.Wait()                 // It reports the signal.
}

// hangUp closes the terminal, and waits until ksim has exited.
func (k *ksimTerminal) hangUp() {
	require.NoError(k.t, k.master.Close())
	_ = k.process.Wait() // It reports the signal.
}

func readText(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

func filesHere(t *testing.T) []string {
	names, err := filepath.Glob("*")
	require.NoError(t, err)
	return names
}

func TestADrillResumesAfterASignal(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGHUP} {
		t.Run(signal.String(), func(t *testing.T) {
			enterStudentFolder(t)
			k := startOnTerminal(t, "drill", "../small.yaml")
			k.waitFor(promptEnd)
			k.run("fault start worker-1; wait 5m")
			k.run("ssh cp-1")
			k.kill(signal)
			assert.Contains(t, readText(t, "small-session.yaml"), "ssh cp-1")

			k = startOnTerminal(t, "drill", "../small.yaml")
			shown := k.waitFor(promptEnd)
			assert.Contains(t, shown, "Resuming your session from small-session.yaml. To start afresh, add --fresh.")
			assert.Contains(t, shown, "5:00 of 60:00 root@cp-1")
			assert.NotContains(t, shown, "warning")
			k.press("done\r")
			k.waitFor("PASSED  2 of 2 points")
			assert.Equal(t, []string{"small-session.yaml"}, filesHere(t))
			assert.NotContains(t, readText(t, "small-session.yaml"), "unfinished")
		})
	}
}

// Under nohup, ksim learns of a closed terminal only from reading it, which must not be taken for Ctrl-D.
func TestAClosedTerminalIsNotDone(t *testing.T) {
	enterStudentFolder(t)
	k := startProgramOnTerminal(t, exec.Command("sh", "-c", "trap '' HUP; exec ksim drill ../small.yaml"))
	k.waitFor(promptEnd)
	k.run("hostname")
	k.press("\x04")
	k.waitFor("press Ctrl-D again")
	k.waitFor(promptEnd)
	k.hangUp()
	assert.True(t, k.process.ProcessState.Exited(), "no signal has killed it")
	assert.Contains(t, readText(t, "small-session.yaml"), "unfinished")
	assert.NotContains(t, readText(t, "small-session.yaml"), "done")
}

func TestARunningCommandIsResumedAsInterrupted(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "drill", "../small.yaml")
	k.waitFor(promptEnd)
	k.press("kubectl get nodes -w\r")
	k.waitFor("VERSION")
	k.kill(syscall.SIGKILL)

	k = startOnTerminal(t, "drill", "../small.yaml")
	shown := k.waitFor(promptEnd)
	assert.Contains(t, shown, "kubectl get nodes -w   (interrupted after ")
	assert.Regexp(t, `0:\d\d of 60:00 root@admin`, shown)
}

func TestAnExamResumesAfterAClosedTerminal(t *testing.T) {
	enterStudentFolder(t)
	startExam := func() *ksimTerminal { return startOnTerminal(t, "drill", "../exam.yaml", "--student", "ann") }
	k := startExam()
	assert.Contains(t, k.waitFor(promptEnd), "You have 90 minutes")
	k.run("fault start worker-1")
	assert.Contains(t, k.run("done"), "Drill 2 of 2")
	k.hangUp()
	halfAnHourAgo := fmt.Sprint("began: ", time.Now().Add(-30*time.Minute).Unix())
	later := regexp.MustCompile(`began: \d+`).ReplaceAllString(readText(t, "ann.yaml"), halfAnHourAgo)
	require.NoError(t, os.WriteFile("ann.yaml", []byte(later), 0o644))

	k = startExam()
	shown := k.waitFor(promptEnd)
	assert.Contains(t, shown, "Resuming the exam from ann.yaml")
	assert.Contains(t, shown, "Drill 2 of 2, worth 30 points. 60 of 90 minutes are left.")
	k.hangUp()
	assert.Regexp(t, `ann +20/50`, runKsim(t, cli.ExitOK, "grade", "../exam.yaml", "."))

	k = startExam()
	k.waitFor(promptEnd)
	k.run("fault start worker-1")
	k.press("done\r")
	k.waitFor("50 of 50 points")
	finished := readText(t, "ann.yaml")
	assert.Contains(t, finished, "minutes: 30\n")

	k = startExam()
	assert.Contains(t, k.waitFor(promptEnd), "Your finished attempt stays in ann.yaml")
	k.run("done")
	k.press("done\r")
	k.waitFor("This session has no commands, so it is not saved")
	assert.Equal(t, []string{"ann.yaml"}, filesHere(t))
	assert.Equal(t, finished, readText(t, "ann.yaml"))
}

func TestResumingAChangedExamSaysWhatIsNotReplayed(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "drill", "../exam.yaml", "--student", "ann")
	k.waitFor(promptEnd)
	k.run("fault start worker-1")
	k.hangUp()
	require.NoError(t, os.WriteFile("../small.yaml", []byte(strings.Replace(journalDrill, "small", "third", 1)), 0o644))

	k = startOnTerminal(t, "drill", "../exam.yaml", "--student", "ann")
	assert.Contains(t, k.waitFor(promptEnd), "the exam has changed since then, and no longer has small")
	k.hangUp()
	assert.Contains(t, readText(t, "ann.yaml"), "fault start worker-1")
}

func TestAnEmptySessionNeverCountsInsteadOfARealOne(t *testing.T) {
	enterStudentFolder(t)
	const head = "ksim: 1\ndrill: small\nstudent: ann\n"
	require.NoError(t, os.WriteFile("ann.yaml", []byte(head+"typed: [fault start worker-1, done]\n"), 0o644))
	require.NoError(t, os.WriteFile("ann-2.yaml", []byte(head+"typed: [hint, done]\n"), 0o644))
	require.NoError(t, os.WriteFile("ann-3.yaml", []byte(head+"typed: []\n"), 0o644))
	assert.Regexp(t, `ann +2/2`, runKsim(t, cli.ExitOK, "grade", "../small.yaml", "."))
}

func TestASecondTerminalDoesNotShareASession(t *testing.T) {
	enterStudentFolder(t)
	first := startOnTerminal(t, "drill", "../small.yaml", "--student", "ann")
	first.waitFor(promptEnd)
	first.run("echo one")
	first.run("echo two")
	startOnTerminal(t, "drill", "../small.yaml", "--student", "ann").waitFor("ann.yaml is in use by ksim in another terminal")

	second := startOnTerminal(t, "drill", "../small.yaml", "--student", "ann", "--fresh")
	assert.NotContains(t, second.waitFor(promptEnd), "Resuming")
	second.run("echo second")
	first.run("echo three")
	assert.Contains(t, readText(t, "ann.yaml"), "- echo one\n  - echo two\n  - echo three\n")
	assert.Contains(t, readText(t, "ann-2.yaml"), "typed:\n  - echo second\n")
}

func TestAPipeNeitherResumesNorTouchesAnUnfinishedSession(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "drill", "../small.yaml")
	k.waitFor(promptEnd)
	k.run("fault start worker-1")
	k.kill(syscall.SIGKILL)
	unfinished := readText(t, "small-session.yaml")

	s := bufferedStreams()
	s.In = strings.NewReader("hostname\n")
	assert.Equal(t, cli.ExitFailed, Main([]string{"drill", "../small.yaml"}, s))
	assert.Equal(t, unfinished, readText(t, "small-session.yaml"))
	assert.Contains(t, readText(t, "small-session-2.yaml"), "typed:\n  - hostname\n  - done\n")
}

func TestARandomDrillResumesTheUnfinishedIncident(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "drill", "--random", "--level", "beginner", "--seed", "4711")
	k.waitFor(promptEnd)
	k.run("hostname")
	k.kill(syscall.SIGKILL)

	shown := startOnTerminal(t, "drill", "--random", "--level", "beginner").waitFor(promptEnd)
	assert.Contains(t, shown, "Resuming your session from incident-4711-beginner-session.yaml")
	assert.NotContains(t, shown, "warning")
	shown = startOnTerminal(t, "drill", "--random", "--level", "beginner", "--fresh").waitFor("To get this incident again")
	assert.NotContains(t, shown, "You have not finished")
}

func TestADrillInTheTerminalUIResumesAtAPrompt(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "play", "../small.yaml")
	k.waitFor("worker-1")
	k.press("$fault start worker-1; expr 6000 + 789\r")
	k.waitFor("6789")
	k.kill(syscall.SIGKILL)

	k = startOnTerminal(t, "play", "../small.yaml")
	k.waitFor("--fresh")
	k.kill(syscall.SIGKILL)

	k = startOnTerminal(t, "drill", "../small.yaml")
	assert.Contains(t, k.waitFor(promptEnd), "Resuming")
	k.press("done\r")
	k.waitFor("PASSED  2 of 2 points")
}

func TestAKilledShellCanBeContinuedAndLeavesNothingInTheFolder(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "shell", "../small.yaml")
	k.waitFor(promptEnd)
	k.run("wait 2m")
	k.run("echo remembered > note")
	k.kill(syscall.SIGKILL)

	k = startOnTerminal(t, "shell", "../small.yaml")
	k.waitFor("To continue the other:  ksim ")
	k = startOnTerminal(t, strings.Fields(k.waitFor("\n"))...)
	k.waitFor(promptEnd)
	assert.Contains(t, k.run("cat note"), "remembered")
	k.press("\x04")
	k.waitFor("This session is kept for 30 days")

	assert.NotContains(t, startOnTerminal(t, "shell", "../small.yaml").waitFor(promptEnd), "cut off")
	assert.Empty(t, filesHere(t))
}

func TestAShellWhoseCommandsWereAllUndoneEndsCleanly(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "shell", "../small.yaml")
	k.waitFor(promptEnd)
	k.run("echo forgotten > note")
	k.run("undo")
	k.press("\x04")
	k.waitFor("The last command that you undid is kept for 30 days")

	assert.NotContains(t, startOnTerminal(t, "shell", "../small.yaml").waitFor(promptEnd), "cut off")
}

func TestTheFileOfSaveIsWrittenAfterEachCommand(t *testing.T) {
	for _, command := range []string{"shell", "serve"} {
		t.Run(command, func(t *testing.T) {
			enterStudentFolder(t)
			k := startOnTerminal(t, command, "../small.yaml", "--save", "mine.yaml")
			k.waitFor("The cluster is ready")
			k.press("expr 1000 + 234\r")
			k.waitFor("1234")
			k.press("expr 6000 + 789\r")
			k.waitFor("6789")
			k.kill(syscall.SIGKILL)
			saved := readText(t, "mine.yaml")
			assert.Contains(t, saved, "expr 1000 + 234")

			s := bufferedStreams()
			s.In = strings.NewReader("")
			require.Equal(t, cli.ExitOK, Main([]string{"shell", "../small.yaml", "--save", "mine.yaml"}, s))
			assert.Contains(t, fmt.Sprint(s.Err), "the one in mine.yaml is kept")
			assert.Equal(t, saved, readText(t, "mine.yaml"))
		})
	}
}

func TestAKilledServerIsContinuedAsAServer(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "serve", "--dir", "lab", "--save", "mine.yaml")
	k.waitFor("ends it")
	k.press("echo remembered > note; kubectl get nodes\r")
	k.waitFor("VERSION")
	k.kill(syscall.SIGKILL)

	k = startOnTerminal(t, "serve", "--dir", "lab", "--save", "mine.yaml")
	k.waitFor("To continue the other:  ksim ")
	command := strings.Fields(k.waitFor("\n"))
	k.waitFor("holds an earlier session")
	require.Equal(t, "serve", command[0])
	k = startOnTerminal(t, append(command, "--dir", "other")...)
	k.waitFor("ends it")
	k.press("cat note\r")
	k.waitFor("remembered")
}

func TestSavingAReopenedSessionSaysWhatIsLeftOut(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "shell")
	k.waitFor(promptEnd)
	k.run("wait 2m")
	k.run("touch note")
	assert.Contains(t, k.run("save first.yaml"), "saved; to replay it")

	for moment, want := range map[string]string{"1m": "saved up to 1:00, without", "3m": "saved; to replay it"} {
		k = startOnTerminal(t, "shell", "first.yaml@"+moment)
		k.waitFor(promptEnd)
		assert.Contains(t, k.run("save "+moment+".yaml"), want)
	}
}
