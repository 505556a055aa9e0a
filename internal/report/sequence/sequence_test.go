package sequence

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// simulate runs the cluster of the tests with a command at 0:15, and for some seconds after it. more holds further lines of the
// scenario.
func simulate(t *testing.T, command string, seconds int, more string) *story.RunRecord {
	t.Helper()
	cluster, err := os.ReadFile(filepath.Join("testdata", "cluster.yaml"))
	require.NoError(t, err)
	text := fmt.Sprintf("%s\nduration: %ds\nsteps: [{at: 15s, run: %q}]\n%s\n", cluster, 15+seconds, command, more)
	s, err := scenario.Parse(scenario.Source{Name: "sequence.yaml", Data: []byte(text)})
	require.NoError(t, err)
	run, err := story.Simulate(s, 1, runner.Options{OmitEvents: true, AllEvents: true, RecordAnimation: true})
	require.NoError(t, err)
	return run
}

// explainLast explains the last event with a reason whose object has a prefix.
func explainLast(t *testing.T, run *story.RunRecord, reason, prefix string) *story.Explanation {
	t.Helper()
	for _, e := range slices.Backward(run.Trace) {
		if e.Reason == reason && strings.HasPrefix(e.Object, prefix) && e.T > run.Start {
			return &story.Explanation{Object: e.Object, CausalChain: story.CausalChain(run, e.Seq, false)}
		}
	}
	require.FailNow(t, "no such event", "%s of %s", reason, prefix)
	return nil
}

func textOf(run *story.RunRecord, answer *story.Explanation, style story.Style) string {
	var text strings.Builder
	Write(&text, run, answer, false, style)
	return text.String()
}

func TestDiagramsMatchGolden(t *testing.T) {
	for _, c := range []struct {
		name, command  string
		seconds        int
		more           string
		reason, object string
	}{
		{"replaced-pod", "fault crash worker-1", 80, "", "Scheduled", "pod/default/"},
		{"isolated-node", "fault isolate worker-1", 65, "", "NodeNotReady", "node/"},
		{"election", "fault crash etcd/leader", 10, "", "BecameLeader", ""},
		{"leader-cut-off", "fault isolate etcd/leader", 10, "", "SteppedDown", ""},
		{"lease", "fault pause kube-scheduler@holder/kube-scheduler --for 1m", 30, "", "LeaderElection", ""},
		{"failed-write", "fault crash cp-2 cp-3", 20, "traffic: [{name: writes, api: write, from: cp-1}]", "RequestsFail", ""},
		{"drain", "kubectl drain worker-1 --ignore-daemonsets", 15, "", "Scheduled", "pod/default/"},
		{"rollout", "kubectl set image deployment web web=nginx:1.27", 15, "", "Scheduled", "pod/default/"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			run := simulate(t, c.command, c.seconds, c.more)
			answer := explainLast(t, run, c.reason, c.object)
			text := textOf(run, answer, story.Style{Width: 80})
			golden.Assert(t, "testdata/"+c.name+".txt", text)

			checkFitsTerminals(t, run, answer)
			for _, e := range run.Trace {
				if e.Level >= sim.LevelSignificant {
					checkAgreesWithRecording(t, run, New(run, story.CausalChain(run, e.Seq, false), false))
				}
			}
		})
	}
}

var colorCodes = regexp.MustCompile("\x1b\\[[0-9;]*m")

// checkFitsTerminals checks that no line is too wide, and that color changes nothing else.
func checkFitsTerminals(t *testing.T, run *story.RunRecord, answer *story.Explanation) {
	t.Helper()
	for _, width := range []int{58, 80, 140} {
		plain := textOf(run, answer, story.Style{Width: width})
		for line := range strings.SplitSeq(plain, "\n") {
			assert.LessOrEqual(t, layout.Width(line), width, line)
		}
		colored := textOf(run, answer, story.Style{Width: width, Color: true})
		assert.NotEqual(t, plain, colored)
		assert.Equal(t, plain, colorCodes.ReplaceAllString(colored, ""))
	}
}

// checkAgreesWithRecording checks that each arrow is a recorded message, and that its sender is drawn as running.
func checkAgreesWithRecording(t *testing.T, run *story.RunRecord, d *Diagram) {
	t.Helper()
	for _, row := range d.Rows {
		if row.Kind != MessageRow {
			continue
		}
		isDrawn := func(m film.Message) bool {
			sameEnds := m.Path[0] == row.From && (row.To == "" || m.Path[len(m.Path)-1] == row.To)
			return sameEnds && strings.HasPrefix(row.Text, m.Label) && (row.Lost || !m.Lost())
		}
		assert.True(t, slices.ContainsFunc(messageLog(run.Recording.Messages).between(row.T, row.T), isDrawn), "%+v", row)
		assert.False(t, d.isDown(row.From, row.T), "%+v", row)
	}
}

func TestOnlyTheFirstWriteIsFollowedThroughEtcdUnlessVerbose(t *testing.T) {
	run := simulate(t, "kubectl scale deployment web --replicas 3", 8, "")
	chain := explainLast(t, run, "Scheduled", "pod/default/").CausalChain
	countStores := func(d *Diagram) (stores int) {
		for _, row := range d.Rows {
			if row.From.Name() == film.APIServer && isEtcd(row.To) {
				stores++
			}
		}
		return stores
	}
	assert.Equal(t, 1, countStores(New(run, chain, false)))
	assert.Equal(t, 4, countStores(New(run, chain, true)), "the Deployment, its ReplicaSet, the pod and its binding")
}

// TCP delivers a request only after the partition has ended, so a diagram that ends earlier must show the request as not delivered.
func TestMessageThatArrivesAfterTheEventEndsInACross(t *testing.T) {
	run := &story.RunRecord{Recording: &film.Recording{Messages: []film.Message{
		{Path: []film.Endpoint{"cp-1/kube-apiserver", "etcd-1/etcd"}, Label: "store", Sent: 6, ArrivedAt: 17.2},
	}}}
	rowAt := func(end float64) Row {
		s := newRowSelector(run, end, false)
		s.includeMessages(&run.Recording.Messages[0])
		return s.messageRows()[0]
	}
	assert.True(t, rowAt(8).Lost)
	assert.Equal(t, "store", rowAt(8).Text)
	assert.False(t, rowAt(20).Lost)
	assert.Equal(t, "store (arrives at 0:17.200)", rowAt(20).Text)
}

func TestDiagramSaysWhatItCannotShow(t *testing.T) {
	run := simulate(t, "fault crash worker-1", 6, "")
	crash := explainLast(t, run, "MachineCrashed", "")
	text := textOf(run, crash, story.Style{Width: 80})
	assert.Contains(t, text, "No message was found behind this event")
	assert.Contains(t, text, "worker-1 loses power")
	assert.NotContains(t, text, "Messages may be missing")

	run.Recording.Omissions = []film.Omission{{Lens: film.LensWrite, From: 1, To: 16}}
	assert.Contains(t, textOf(run, crash, story.Style{Width: 80}), "Messages may be missing")
}
