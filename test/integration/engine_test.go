package integration_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/engine"
)

const (
	smallCluster = "ksim: 1\nname: small\ncluster: {topology: single, workers: 1}\n"
	smallDrill   = smallCluster + `task: Switch worker-1 on.
timeLimit: 20m
steps: [{name: the plug is pulled, run: fault crash worker-1}]
hints: [{say: It has no power.}]
grade: [{name: worker-1 is on, points: 2, finally: 'machines["worker-1"].up'}]
`
)

// What the page's terminal sends for these keys.
const (
	keyCtrlC  = "\x03"
	keyCtrlR  = "\x12"
	keyEnter  = "\r"
	keyEscape = "\x1b"
	keyEnd    = "\x1b[F"
)

// testPage plays the part of the web page.
type testPage struct {
	t        *testing.T
	requests chan engine.Request
	replies  chan engine.Reply
	output   string       // what has been written since the last call of waitForOutput
	state    engine.State // the latest one
	scenes   int          // how many have arrived
}

// openPage starts an engine and opens a session. The file small.yaml has the given scenario.
func openPage(t *testing.T, scenarioText string, open engine.OpenRequest) *testPage {
	t.Chdir(t.TempDir())
	p := &testPage{t: t, requests: make(chan engine.Request, 100), replies: make(chan engine.Reply, 100_000)}
	go func() {
		defer close(p.replies)
		engine.Serve(p.requests, func(r engine.Reply) { p.replies <- r })
	}()
	t.Cleanup(func() {
		close(p.requests)
		for range p.replies {
		}
	})
	open.Files = map[string]string{"small.yaml": scenarioText}
	p.requests <- engine.Request{Open: &open}
	p.waitFor(func(r engine.Reply) bool { return r.State != nil })
	return p
}

// waitFor reads replies until one fits, and returns that.
func (p *testPage) waitFor(fits func(engine.Reply) bool) engine.Reply {
	p.t.Helper()
	timeout := time.After(time.Minute)
	for {
		select {
		case r := <-p.replies:
			require.Empty(p.t, r.Error)
			p.output += r.Output
			if r.State != nil {
				p.state = *r.State
			}
			if r.Scene != nil {
				p.scenes++
			}
			if fits(r) {
				return r
			}
		case <-timeout:
			p.t.Fatalf("the reply did not come; the terminal shows:\n%s", p.output)
		}
	}
}

// waitForOutput returns the output up to and including a text.
func (p *testPage) waitForOutput(text string) string {
	p.t.Helper()
	if !strings.Contains(p.output, text) {
		p.waitFor(func(engine.Reply) bool { return strings.Contains(p.output, text) })
	}
	before, after, _ := strings.Cut(p.output, text)
	p.output = after
	return before + text
}

// press sends each argument as one piece of input: a key, or pasted text.
func (p *testPage) press(keys ...string) {
	for _, key := range keys {
		p.requests <- engine.Request{Keys: key}
	}
}

// enter presses keys that run one command, and waits until it has ended.
func (p *testPage) enter(keys ...string) {
	p.t.Helper()
	p.press(keys...)
	p.waitFor(func(r engine.Reply) bool { return r.State != nil })
}

// commands returns the commands in the session's link.
func (p *testPage) commands() []string {
	var all []string
	for _, setting := range strings.Split(p.state.Link, "&do=")[1:] {
		_, command, _ := strings.Cut(setting, "$ ")
		all = append(all, command)
	}
	return all
}

func TestLinesCanBeEditedRecalledAndCompleted(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml", History: []string{"echo earlier"}})
	const up, left = "\x1b[A", "\x1b[D"
	p.enter(up, keyEnter)
	p.enter("echo ac", left, "b", keyEscape, "\ufffd", keyEnter)
	p.enter("echo dropped", keyCtrlC, "kubec", "\t", "ver", "\t", keyEnter)
	p.enter(keyCtrlR, "e", "c", "h", keyCtrlR, keyEnd, " again", keyEnter)
	assert.Equal(t, []string{"echo earlier", "echo abc", "kubectl version ", "echo earlier again"}, p.commands())
	p.waitForOutput("echo dropped^C\n")

	p.press("kubectl c", "\t")
	assert.Contains(t, p.waitForOutput("cordon"), "cluster-info")
}

func TestPastedHereDocumentKeepsItsTabs(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("cat > note <<EOF\r\tkubec\tx\rEOF\r")
	p.press("cat note | tr '\\t' _\r")
	p.waitForOutput("_kubec_x\n")
}

func TestAWatchStreamsUntilCtrlC(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("kubectl run web --image nginx\r")
	p.press("kubectl get pods -w\r")
	p.waitForOutput("Running")
	p.enter("echo typed ahead\r", keyCtrlC)
	assert.Contains(t, p.state.Link, "kubectl get pods -w&do=interrupt ")
	p.enter("echo next\r")
	assert.NotContains(t, p.state.Link, "typed ahead")
}

// A reload opens the link of the last state, so the link must repeat everything: input, edits and Ctrl-C.
func TestALinkContinuesTheSameRun(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml@0:30"})
	p.enter("cat > note\r", "100% & #1\r", "\x04")
	p.press("vi note\r")
	edit := p.waitFor(func(r engine.Reply) bool { return r.Edit != nil }).Edit
	assert.Equal(t, &engine.EditRequest{Program: "vi", Name: "note", Text: "100% & #1\n"}, edit)
	p.requests <- engine.Request{EditedText: new(edit.Text + "edited\n")}
	p.waitFor(func(r engine.Reply) bool { return r.State != nil })
	p.press("kubectl get nodes -w\r")
	p.waitForOutput("worker-1")
	p.enter(keyCtrlC)
	p.enter("kubectl create configmap note --from-file note\r")
	p.enter("wait 1m\r")
	before := p.state
	p.press("save first.yaml\r")
	p.waitForOutput("saved")

	p.requests <- engine.Request{Open: &engine.OpenRequest{Link: before.Link}}
	p.waitFor(func(r engine.Reply) bool { return r.State != nil })
	assert.Equal(t, before, p.state)
	p.press("save second.yaml\r", "kubectl get configmap note -o yaml\r")
	p.waitForOutput("100% & #1\n    edited\n")
	first, err := os.ReadFile("first.yaml")
	require.NoError(t, err)
	second, err := os.ReadFile("second.yaml")
	require.NoError(t, err)
	assert.Equal(t, string(first), string(second))
}

func TestAReloadDuringAWatchResumesWithTimeLeft(t *testing.T) {
	p := openPage(t, smallDrill, engine.OpenRequest{Link: "small.yaml", Drill: true})
	assert.True(t, p.state.Drill.Empty)
	p.press("fault start worker-1; kubectl get nodes -w\r")
	p.waitForOutput("VERSION")
	journal := p.waitFor(func(r engine.Reply) bool { return r.Journal != nil }).Journal
	assert.False(t, journal.Drill.Empty)
	assert.Contains(t, journal.Drill.Session, "interrupt: ")

	p.requests <- engine.Request{Open: &engine.OpenRequest{Link: journal.Link, Drill: true}}
	p.waitForOutput("kubectl get nodes -w  (interrupted)")
	p.waitForOutput("The session resumes here. To start afresh, click Start again.")
	p.requests <- engine.Request{Command: "done"}
	assert.True(t, p.waitFor(func(r engine.Reply) bool { return r.Grade != nil }).Grade.Passed)
	assert.NotEqual(t, "0:00", p.state.Drill.TimeLeft)
}

func TestDoneWaitsForTheRunningCommandOfADrill(t *testing.T) {
	longDrill := strings.Replace(smallDrill, "timeLimit: 20m", "timeLimit: 8h", 1)
	p := openPage(t, longDrill, engine.OpenRequest{Link: "small.yaml", Drill: true})
	p.press("echo $((6*7)); while true; do kubectl get pods -A -o yaml > /dev/null; done\r") // slow on any machine
	p.waitForOutput("42\n")
	p.requests <- engine.Request{Command: "done"}
	assert.NotContains(t, p.waitForOutput(`"done" follows when this command has ended`), "^C")
	p.press(keyCtrlC)
	p.waitFor(func(r engine.Reply) bool { return r.Grade != nil })
}

func TestAClickOnAMachineTypesTheCommandForItsPlug(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.waitFor(func(r engine.Reply) bool { return r.Scene != nil }) // There is something to click before any time has passed.
	p.press("half a line")
	for range 2 {
		p.requests <- engine.Request{ToggleMachinePower: "worker-1"}
		p.waitFor(func(r engine.Reply) bool { return r.State != nil })
		p.waitFor(func(r engine.Reply) bool { return r.Scene != nil })
	}
	assert.Equal(t, []string{"fault crash worker-1", "fault start worker-1"}, p.commands())
	p.enter("undo\r")
	assert.Equal(t, []string{"fault crash worker-1"}, p.commands())
}

func TestThePlaygroundSurvivesExit(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("exit\r", "\x04", "hostname\r")
	assert.Equal(t, []string{"hostname"}, p.commands())
}

func TestTheCockpitAndThePromptShareTheSession(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("fault crash worker-1\r")
	p.requests <- engine.Request{View: engine.ViewCockpit}
	p.waitForOutput("worker-1 has been off")
	p.press("$", "kubectl get nodes -w", keyEnter)
	p.waitForOutput("STATUS")
	p.requests <- engine.Request{View: engine.ViewPrompt}
	p.waitForOutput("interrupted: kubectl get nodes -w")
	p.press("ssh cp-1 hostname\r")
	p.waitForOutput("\ncp-1\n")
}

func TestADrillShowsItsSceneOnlyWithItsGrade(t *testing.T) {
	p := openPage(t, smallDrill, engine.OpenRequest{Link: "small.yaml", Drill: true, Student: "ann"})
	p.enter("hint\r")
	p.enter("fault start worker-1; sleep 60\r")
	assert.Equal(t, []string{"It has no power."}, p.state.Drill.Hints)
	assert.Equal(t, "19:00", p.state.Drill.TimeLeft)
	p.requests <- engine.Request{Command: "done"}
	grade := p.waitFor(func(r engine.Reply) bool { return r.Grade != nil }).Grade
	assert.Zero(t, p.scenes)
	assert.Equal(t, &engine.Grade{Score: 2, Max: 2, Passed: true, Debrief: grade.Debrief}, grade)
	assert.Regexp(t, `(?s)"Passed:".*worker-1 is on.*\$ fault start worker-1; sleep 60`, grade.Debrief)
	p.waitFor(func(r engine.Reply) bool { return r.Ended })
	assert.Equal(t, 1, p.scenes)

	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(smallDrill)})
	require.NoError(t, err)
	saved, err := drill.ReadSession("ann.yaml", []byte(p.state.Drill.Session))
	require.NoError(t, err)
	result, err := drill.Replay(s, saved, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, grade.Score, result.Score)
	assert.Equal(t, 1, result.Hints)
	assert.False(t, result.Unfinished)

	p.requests <- engine.Request{Open: &engine.OpenRequest{Link: p.state.Link, Drill: true, Student: "ann"}}
	assert.Equal(t, grade, p.waitFor(func(r engine.Reply) bool { return r.Grade != nil }).Grade, "after a reload")
}

func TestASealedDrillRevealsNothing(t *testing.T) {
	source := scenario.Source{Name: "small.yaml", Data: []byte(smallDrill)}
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	sealed, err := drill.SealForLearners(source, s)
	require.NoError(t, err)
	p := openPage(t, string(sealed), engine.OpenRequest{Link: "small.yaml", Drill: true, Student: "ann"})
	p.press("done\r")
	p.waitFor(func(r engine.Reply) bool {
		assert.Nil(t, r.Grade)
		return r.Ended
	})
	assert.Zero(t, p.scenes)
	assert.True(t, p.state.Drill.Done)
	assert.Contains(t, p.output, "Hand in the file ann.yaml.")
	assert.NotContains(t, p.output, "plug")
}

func TestABadLinkIsReportedAndTheEngineGoesOn(t *testing.T) {
	requests := make(chan engine.Request, 2)
	requests <- engine.Request{Open: &engine.OpenRequest{Link: "playground?do=interrupt 5s"}}
	requests <- engine.Request{Open: &engine.OpenRequest{Link: "playground?do=0:00 $ sleep 9&do=interrupt soon"}}
	close(requests)
	var messages []string
	engine.Serve(requests, func(r engine.Reply) {
		if r.Error != "" {
			messages = append(messages, r.Error)
		}
	})
	require.Len(t, messages, 2)
	assert.Contains(t, messages[0], "interrupt must follow a command")
	assert.Contains(t, messages[1], "such as interrupt 12s")
}

func TestALongPastedLineIsNotCut(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.press("echo " + strings.Repeat("x", 5000) + " | wc -c\r")
	p.waitForOutput("5001\n")
}

// edit types a command that opens the editor, and returns the text that the editor gets.
func (p *testPage) edit(command string) string {
	p.t.Helper()
	p.press(command + keyEnter)
	return p.waitFor(func(r engine.Reply) bool { return r.Edit != nil }).Edit.Text
}

func TestKubectlEditOpensTheEditorInAllItsUsualForms(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("kubectl -n kube-system create configmap notes --from-literal count=x" + keyEnter)
	for _, start := range []string{"kubectl -n kube-system", "k --namespace=kube-system", "EDITOR=nano kubectl -nkube-system",
		"sudo kubectl -n kube-system"} {
		text := strings.Replace(p.edit(start+" edit cm notes"), "count: x", "count: xx", 1)
		p.requests <- engine.Request{EditedText: &text}
		p.waitForOutput("configmap/notes edited")
	}
}

func TestACommentAfterAnEditorCommandIsIgnored(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.enter("kubectl create configmap notes --from-literal count=x" + keyEnter)
	text := strings.Replace(p.edit("kubectl edit cm notes # add one"), "count: x", "count: xx", 1)
	p.requests <- engine.Request{EditedText: &text}
	p.waitForOutput("configmap/notes edited")
}

func TestTheEditorOpensAPatternOnlyIfItMatchesOneFile(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	p.press("ssh cp-1 vi /etc/kubernetes/manifests/*.yaml" + keyEnter)
	p.waitForOutput("stands for 4 files")
	p.press("vi new-{a,b}" + keyEnter)
	p.waitForOutput("stands for 2 files")
	text := p.edit("ssh cp-1 vi /etc/kubernetes/manifests/etcd*")
	assert.Contains(t, text, "name: etcd")
	p.requests <- engine.Request{EditedText: &text}
}

func TestTheEditorDoesNotOpenAFileThatCannotBeSaved(t *testing.T) {
	p := openPage(t, smallCluster, engine.OpenRequest{Link: "small.yaml"})
	for _, start := range []string{"vi", "sudo vi", "ssh worker-1 nano", "ssh worker-1 sudo vi"} {
		p.press(start + " /etc/missing/file" + keyEnter)
		p.waitForOutput("its directory does not exist")
		text := p.edit(start + " /etc/new-file")
		assert.Empty(t, text)
		p.requests <- engine.Request{EditedText: &text}
	}
}

func TestADrillSaysWhenItsTimeIsUsedUp(t *testing.T) {
	p := openPage(t, smallDrill, engine.OpenRequest{Link: "small.yaml", Drill: true})
	p.press("sleep 1h" + keyEnter)
	p.waitForOutput("The cluster's time of 20:00 is used up.")
}
