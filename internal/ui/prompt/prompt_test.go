package prompt

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// scriptedReader is a Terminal that returns predefined lines. "^D" stands for Ctrl-D, and "^C" for Ctrl-C.
type scriptedReader struct {
	terminal
	lines []string
}

func (r *scriptedReader) ReadLine(string) (string, error) {
	line := r.lines[0]
	r.lines = r.lines[1:]
	switch line {
	case "^D":
		return "", io.EOF
	case "^C":
		return "", ErrAborted
	}
	return line, nil
}

const (
	sandboxScenario = "ksim: 1\nname: small\ncluster: {topology: single, workers: 1}\n"
	drillScenario   = sandboxScenario + "timeLimit: 5m\ngrade: [{name: on, points: 1, finally: 'machines[\"worker-1\"].up'}]\n"
)

// runPromptWithInput types lines at an interactive prompt and returns the output. With drillScenario, the session is a drill.
func runPromptWithInput(t *testing.T, sc string, lines ...string) (string, *Prompt) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(sc)})
	require.NoError(t, err)
	options := session.Options{Seed: 1}
	if sc == drillScenario {
		options.DrillSubcommand, options.ScenarioName = "drill", "small.yaml"
	}
	f, err := session.New(s, options)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	var out bytes.Buffer
	p := &Prompt{Session: f, Streams: &cli.Streams{Out: &out, Err: &out, Getenv: func(string) string { return "" }}}
	typed := &scriptedReader{lines: lines}
	p.RunOn(typed)
	assert.Empty(t, typed.lines)
	return out.String(), p
}

func TestCtrlDLeavesTheInnermostShell(t *testing.T) {
	out, _ := runPromptWithInput(t, sandboxScenario, "ssh cp-1", "hostname", "sudo -i", "if true", "^D", "^D", "hostname", "^D",
		"hostname", "^D")
	assert.Equal(t, "cp-1\nbash: syntax error: unexpected end of file\nlogout\ncp-1\n"+
		"logout\nConnection to cp-1 closed.\nadmin\n\n", out)
}

func TestCtrlCWhileACommandReadsStopsTheRestOfTheLine(t *testing.T) {
	const check, want = "echo $? $PWD $(cat new old)", "130 /tmp half precious\n"
	out, p := runPromptWithInput(t, sandboxScenario, "echo precious > /tmp/old", "cd /tmp; cat > new && mv new old", "half", "^C", check, "^D")
	assert.Equal(t, want+"\n", out)

	saved, err := scenario.Parse(scenario.Source{Name: "saved", Data: p.Session.Save()})
	require.NoError(t, err)
	_, result, err := runner.Execute(saved, runner.Options{})
	require.NoError(t, err)
	assert.Equal(t, want, result.Steps[2].Stdout, "the saved scenario")

	p.Session.Undo()
	p.Session.Terminal = nil
	p.Session.RunBlockingCommand(runner.RecordedCommand{Run: check}, nil)
	assert.Equal(t, want, p.Session.TakeOutput(), "the replay after an undo")
}

// A saved session includes keyboard input and editor changes, but not undone commands.
func TestASavedSessionReplays(t *testing.T) {
	t.Setenv("KUBE_EDITOR", "sed -i s/first/1st/")
	runWith := func(p *Prompt) *runner.Result {
		again, err := scenario.Parse(scenario.Source{Name: "saved", Data: p.Session.Save()})
		require.NoError(t, err)
		_, result, err := runner.Execute(again, runner.Options{})
		require.NoError(t, err)
		return result
	}
	out, p := runPromptWithInput(t, sandboxScenario, "cat > note", "first", "second", "^D", "vi note",
		"read -r word; cat note; echo $word", "hello", "^D")
	assert.Equal(t, "1st\nsecond\nhello\n\n", out)
	assert.Equal(t, "1st\nsecond\nhello\n", runWith(p).Steps[2].Stdout)

	out, p = runPromptWithInput(t, sandboxScenario, "ssh cp-1", "echo first | tee note > other", "vi note", "exit",
		"fault crash worker-1", "sleep 60", "undo", "undo", "ssh -t cp-1 vi other", "ssh cp-1 cat note other", "^D")
	assert.Equal(t, "logout\nConnection to cp-1 closed.\n"+
		"undone: sleep 60\nundone: fault crash worker-1\n1st\n1st\n\n", out)
	assert.Equal(t, p.Session.InteractiveRun.Report().FullTrace.Digest(), runWith(p).Digest)
}

// New users type help first, so it must fit on one screen and list the commands that are specific to ksim.
func TestHelpAtThePromptFitsASmallTerminal(t *testing.T) {
	out, _ := runPromptWithInput(t, sandboxScenario, "help", "^D")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	assert.Less(t, len(lines), 24)
	for _, line := range lines {
		assert.Less(t, utf8.RuneCountInString(line), 80, line)
	}
	for _, command := range []string{"fault crash", "wait ", "why ", "save ", "undo ", "kubectl ", "ssh "} {
		assert.Contains(t, out, "\n  "+command)
	}
	out, _ = runPromptWithInput(t, sandboxScenario, "help save", "help wait", "grep --help", "help all", "help nothing", "save --help", "^D")
	assert.Contains(t, out, "usage: save FILE")
	assert.Contains(t, out, "Usage: wait TIME")
	assert.Contains(t, out, "Usage: grep [-i]")
	assert.Contains(t, out, "\n  journalctl ")
	assert.Contains(t, out, `no command "nothing"`)
	assert.NotContains(t, out, "saved")
}

// The first Ctrl-D in a drill only prints a warning, so that a slip does not end a long drill.
func TestCtrlDEndsADrillTheSecondTime(t *testing.T) {
	out, p := runPromptWithInput(t, drillScenario, "^D", "ssh cp-1", "^D", "hostname", "^D", "^D")
	assert.Contains(t, string(p.Session.Save()), "- done\n", "who reads the session knows that it is whole")
	assert.Equal(t, 2, strings.Count(out, "That ends the drill"))
	assert.Contains(t, out, "Connection to cp-1 closed.\nadmin\n")
	out, _ = runPromptWithInput(t, drillScenario, "ssh cp-1", "exit", "exit", "hostname", "exit", "exit")
	assert.Equal(t, 2, strings.Count(out, "That ends the drill"))
}

// The time limit ends a drill even in the middle of a command, and no more input is read.
func TestTimeLimitEndsInteractiveDrill(t *testing.T) {
	out, p := runPromptWithInput(t, drillScenario, "why node/worker-1", "sleep 280", "status", "sleep 60; echo late")
	assert.Contains(t, out, "The why command is disabled in drills")
	assert.Contains(t, out, "0:20 of 5:00 left")
	assert.NotContains(t, out, "late")
	assert.Equal(t, "5:00 of 5:00 root@admin:~# ", p.promptText())
}

// The durations in a command's arguments extend how long it may run before ksim treats it as hung.
func TestSumDurationsParsesCommandArguments(t *testing.T) {
	for command, want := range map[string]time.Duration{
		"kubectl delete pod web-7c-5s87c":                      0,
		"wait 1h30m":                                           90 * time.Minute,
		"sleep 30 && sleep 2m":                                 150 * time.Second,
		"kubectl drain worker-1 --timeout=30s":                 30 * time.Second,
		"kubectl drain worker-1 --grace-period 20 --timeout=5": 25 * time.Second,
		"sleep 99999999999999999999":                           100 * 365 * 24 * time.Hour,
	} {
		assert.Equal(t, want, sumDurations(command), command)
	}
}
