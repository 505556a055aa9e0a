package cockpit

import (
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/truth"
)

// restoreTrackingScreen records whether the terminal was restored.
type restoreTrackingScreen struct {
	tcell.SimulationScreen
	restored bool
}

func (t *restoreTrackingScreen) Fini() {
	t.restored = true
	t.SimulationScreen.Fini()
}

func TestTheTerminalIsRestoredAfterAPanic(t *testing.T) {
	screen := &restoreTrackingScreen{SimulationScreen: tcell.NewSimulationScreen("UTF-8")}
	require.Panics(t, func() { _ = RunOnScreen(nil, screen, &Options{}) })
	require.True(t, screen.restored)
}

func TestNonUnicodeTerminalUsesASCIIFallback(t *testing.T) {
	screen := tcell.NewSimulationScreen("US-ASCII")
	require.NoError(t, screen.Init())
	defer screen.Fini()
	c := newCanvas(80, 25)
	c.drawText(0, 0, stylePlain, "··▄█ web… ↑↓")
	showCanvas(screen, c)
	cells, _, _ := screen.GetContents()
	var shown []byte
	for _, cell := range cells[:12] {
		shown = append(shown, cell.Bytes...)
	}
	require.Equal(t, "..48 web~ ^v", string(shown))
}

func TestSequenceDiagramHasAnASCIIFallback(t *testing.T) {
	require.Equal(t, "| : # * = +-> <-+ +-x", asciiFallback.Replace("│ ┊ ┃ ● ═ ├─▶ ◀─┤ ├─✗"))
}

func TestTheLineIsEditedAsInAShell(t *testing.T) {
	l := &textInput{history: []string{"first", "second"}}
	for _, step := range []struct{ key, want string }{
		{"kubectl get pods", "kubectl get pods|"}, {"ctrl-a", "|kubectl get pods"}, {"right", "k|ubectl get pods"},
		{"é", "ké|ubectl get pods"}, {"backspace", "k|ubectl get pods"}, {"end", "kubectl get pods|"},
		{"pageup", "kubectl get pods|"}, {"ctrl-l", "kubectl get pods|"},
		{"ctrl-w", "kubectl get |"}, {"up", "second|"}, {"up", "first|"}, {"up", "first|"}, {"down", "second|"},
		{"down", "kubectl get |"}, {"left", "kubectl get| "}, {"ctrl-k", "kubectl get|"}, {"ctrl-u", "|"}, {"delete", "|"},
	} {
		l.handleKey(step.key)
		require.Equal(t, step.want, string(l.text[:l.cursor])+"|"+string(l.text[l.cursor:]), step.key)
	}
}

// During a fast-forward, a space typed into the prompt or filter is text. It pauses time only on the overview.
func TestTypingDoesNotStopTheClock(t *testing.T) {
	for _, open := range []keyContext{contextPromptInput, contextFilterInput} {
		c := &Cockpit{fastForwardTarget: &fastForward{}, canvas: newCanvas(80, 24), overviewList: &scrollList{lines: []screenLine{{}}}}
		c.focusedPane = c.overviewList
		c.inputMode = open
		for _, key := range []string{"a", " ", "b"} {
			c.HandleKey(key)
		}
		require.Equal(t, "a b", string(c.input.text), open)
		c.HandleKey("esc")
		require.NotNil(t, c.fastForwardTarget, open)
		c.HandleKey(" ")
		require.Nil(t, c.fastForwardTarget, open)
	}
}

func TestFailureRateChartHasOneBarPerCell(t *testing.T) {
	outage := runner.Outage{PerSecond: []runner.RequestCounts{{Sent: 5, Failed: 5}, {Sent: 5, Failed: 1}, {}, {Sent: 5}}}
	s := rowLayout{timelineWidth: 4, timePerCell: time.Second, endTime: 4 * time.Second}
	require.Equal(t, "█▂··", s.failureRateChart(&outage, 0, 4))
}

func TestTimelineLineIncludesSubject(t *testing.T) {
	s := story.TimelineEntry{T: 211 * time.Second, Who: "worker-1", Lines: []story.Line{{Tone: styleAction, Text: "starts again"}}}
	f := &clusterFrame{shortenNames: strings.ToLower, timelineEntries: []story.TimelineEntry{s}}
	require.Equal(t, "3:31  worker-1  starts again", f.timelineLines(80, 1)[0].text)
}

// Command output is wrapped instead of clipped on a narrow screen, because a phone cannot scroll sideways.
func TestWideOutputIsWrapped(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"short", "short"},
		{"  cannot evict the pod: it would violate its budget",
			"  cannot evict the pod:|    it would violate its|    budget"},
		{"NAME     READY   STATUS    RESTARTS   AGE\nweb-1    1/1     Running   0          2m",
			"NAME     READY   STATUS|    RESTARTS   AGE|web-1    1/1     Running|    0          2m"},
		{"NAME     LABELS   NODE\nweb-1             worker-10\nweb-2    app=web",
			"NAME     LABELS|    NODE|web-1|    worker-10|web-2    app=web"},
		{"| ID | STATUS  | PEER ADDRS |\n+----+---------+------------+",
			"| ID | STATUS|    | PEER ADDRS ||+----+---------|    +------------+"},
		{"Name:    web\nLabels:  app=web with many words", "Name:    web|Labels:  app=web with|           many words"},
		{"  " + strings.Repeat("x", 45), "  " + strings.Repeat("x", 24) + "|  " + strings.Repeat("x", 21)},
	} {
		var parts []string
		for _, l := range formatOutput(strings.Split(c.text, "\n"), 26) {
			parts = append(parts, l.text)
		}
		require.Equal(t, c.want, strings.Join(parts, "|"), c.text)
	}
}

func TestFilterKeepsMatchesAndContinuationLines(t *testing.T) {
	list := []screenLine{{text: "web-1  Running"},
		{text: "web-2  Pending", fullText: "no node is free"}, {text: "1:00  worker-1 is NotReady"},
		{text: "its pods are", isContinuation: true}, {text: "evicted [soon", isContinuation: true}}
	for _, c := range []struct{ typed, want string }{
		{"", "web-1 web-2 1:00 its evicted"}, {"RUNNING", "web-1"}, {"web-[2-9]", "web-2"},
		{"free", "web-2"}, {"are evicted", "1:00 its evicted"}, {"[soon", "1:00 its evicted"},
		{"!web", "1:00 its evicted"}, {"!", "web-1 web-2 1:00 its evicted"}, {"db", "Nothing"},
	} {
		var words []string
		for _, l := range filterLines(list, c.typed) {
			words = append(words, strings.Fields(l.text)[0])
		}
		require.Equal(t, c.want, strings.Join(words, " "), c.typed)
	}
}

func TestFailureRateIsZeroWithoutRequests(t *testing.T) {
	s := rowLayout{timelineWidth: 3, timePerCell: time.Second, endTime: 3 * time.Second}
	p := &runner.Outage{PerSecond: []runner.RequestCounts{{}, {Sent: 2, Failed: 1}, {Sent: 2, Failed: 2}}}
	require.Equal(t, "·▄█", s.failureRateChart(p, 0, 3))
}

// A wide character takes two cells, is not lost, and does not shift the text after it.
func TestWideCharactersTakeTwoCells(t *testing.T) {
	c := newCanvas(9, 2)
	c.drawText(0, 0, stylePlain, "日本語e\u0301 x")
	c.drawText(0, 1, stylePlain, truncateToWidth("日本語日本語", 8)+"|")
	require.Equal(t, "日本語e\u0301 x\n日本語…|\n", c.String())
}

// A new etcd member starts as a learner. It does not vote, so it does not help when a voter is lost.
func TestALearnerDoesNotCountForTheQuorum(t *testing.T) {
	up, all := new(story.RunRecord).IndexStates().CountEtcdVoters(&truth.Etcd{Members: []truth.EtcdMember{{Name: "cp-1", Machine: "cp-1"},
		{Name: "cp-2", Up: true, Role: "follower"}, {Name: "cp-3", Up: true, Role: "learner", IsLearner: true}, {Name: "cp-4", IsLearner: true}}})
	require.Equal(t, []int{1, 2}, []int{up, all})
}
