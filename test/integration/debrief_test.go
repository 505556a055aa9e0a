package integration_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/report/debrief"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// debriefOfScript returns the debrief of a script in testdata/debrief/two-causes.yaml.
func debriefOfScript(t *testing.T, script string) *debrief.Debrief {
	t.Helper()
	data, err := os.ReadFile("testdata/debrief/two-causes.yaml")
	require.NoError(t, err)
	return debriefOfDrill(t, scenario.Source{Name: "two-causes.yaml", Data: data}, script)
}

// debriefOfBuiltin returns the debrief of a script in a built-in drill.
func debriefOfBuiltin(t *testing.T, name, script string) *debrief.Debrief {
	t.Helper()
	source, err := scenario.Builtin(name)
	require.NoError(t, err)
	return debriefOfDrill(t, source, script)
}

func debriefOfDrill(t *testing.T, source scenario.Source, script string) *debrief.Debrief {
	t.Helper()
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	d, err := debrief.Replay(s, drill.SessionFromScript(script), drill.Options{})
	require.NoError(t, err)
	return d
}

func debriefText(d *debrief.Debrief) string {
	var text strings.Builder
	d.WriteText(&text, story.Style{Width: 80})
	return text.String()
}

// unwrappedDebriefText returns the text of a debrief without breaking long lines.
func unwrappedDebriefText(d *debrief.Debrief) string {
	var text strings.Builder
	d.WriteText(&text, story.Style{Width: 1000})
	return text.String()
}

func TestTheDebriefOfAHalfRepair(t *testing.T) {
	d := debriefOfScript(t, `kubectl get no
sleep 20
ssh worker-2 systemctl start kubelet
kubectl scale deployment web --replicas 1
sleep 30`)
	golden.Assert(t, "testdata/debrief/half-repair.txt", debriefText(d))
	assert.Equal(t, "NOT PASSED  2 of 4 points", d.Verdict())
	assert.Equal(t, []string{"kubelet-disabled", "scaled-to-zero"}, d.Result.Causes)
}

func TestEvidenceIsTakenBeforeTheRepair(t *testing.T) {
	d := debriefOfScript(t, `ssh worker-2 systemctl enable --now kubelet
kubectl scale deployment web --replicas 1
sleep 30
kubectl get nodes`)
	require.True(t, d.Result.Passed)
	assert.Regexp(t, `> worker-2 +NotReady`, debriefText(d))
	nodes := d.Causes[0].Evidence[0]
	assert.Nil(t, nodes.SeenInCommand, "the learner typed the same command, but too late")
	assert.Empty(t, d.Examination, "it cost no points")
}

func TestTheTimelineShowsWhatTheLastCommandChangedAfterDone(t *testing.T) {
	d := debriefOfScript(t, "kubectl scale deployment web --replicas 1")
	assert.Regexp(t, `(?s)--replicas 1.*You finished\..*scales from 0 to 1 pod.*What users lost`, debriefText(d))
}

func TestWhatALearnerTypesIsNeitherMarkupNorControlCharacters(t *testing.T) {
	d := debriefOfScript(t, "echo '<script>\x1b[2J' NotReady")
	assert.NotContains(t, debriefText(d), "\x1b")
	var page strings.Builder
	require.NoError(t, debrief.WritePage(&page, "<i>Ann", d))
	assert.NotRegexp(t, "<script>|<i>|<b>disabled|\x1b", page.String())
	assert.Contains(t, page.String(), "&lt;script&gt;")
	assert.Regexp(t, `<mark>worker-2 +NotReady`, page.String())
}

func TestHarmIsShownInTheTimelineAndNotBlamedOnTheLastCommand(t *testing.T) {
	text := unwrappedDebriefText(debriefOfBuiltin(t, "wrong-image", `kubectl scale deployment shop --replicas 0
sleep 10
kubectl rollout undo deployment shop
kubectl scale deployment shop --replicas 3`))
	assert.NotContains(t, text, "last command")
	assert.Regexp(t, `(?s)sleep 10.*0:07 +"users notice nothing" does not hold\n +0:10 +\$ kubectl rollout undo`, text)
	assert.Regexp(t, `users notice nothing\n +at 0:07: `, text)
}

func TestTheTimelineSaysWhenAChangeIsShownInPart(t *testing.T) {
	text := unwrappedDebriefText(debriefOfScript(t, "ssh worker-2 systemctl start kubelet\nsleep 20\nkubectl scale deployment web --replicas 2"))
	assert.Regexp(t, `web-\S+ is created, .* \(and more\)\n`, text)
}

func TestTheExaminationShowsEveryStepBeforeAChange(t *testing.T) {
	text := unwrappedDebriefText(debriefOfBuiltin(t, "lost-manifest", "kubectl scale deployment shop --replicas=2"))
	assert.Regexp(t, `(?s)▶ the shop needs more pods.*scales from 2 to 6 pods`, text)
}

func TestACheckThatWaitsFailsWhenItEnds(t *testing.T) {
	text := unwrappedDebriefText(debriefOfBuiltin(t, "wrong-image", "kubectl rollout restart deployment shop"))
	assert.Contains(t, text, `0:10  ▶ the check "the rollout is complete" began; it failed at 2:10`)
}

func TestTheTimelineSaysThatBackgroundJobsWereStopped(t *testing.T) {
	d := debriefOfScript(t, "true &\nsleep 1\n(sleep 20; kubectl scale deployment web --replicas 1) &")
	assert.Contains(t, debriefText(d), "You finished. 1 background job was stopped.")
}

func TestLookingIsNotMistakenForAWrongRepair(t *testing.T) {
	assert.Empty(t, debriefOfBuiltin(t, "node-repair", `ssh worker-1 "systemctl status kubelet"`).SimilarWrongSolution)
	assert.Equal(t, "only started", debriefOfBuiltin(t, "node-repair", "ssh worker-1 systemctl start kubelet").SimilarWrongSolution)
}

func TestHarmComesBeforeALaterCommandAtTheSameTime(t *testing.T) {
	text := unwrappedDebriefText(debriefOfBuiltin(t, "dead-balancer", "fault start lb-1\nsleep 10"))
	assert.Regexp(t, `\$ fault start lb-1\n +0:00 +"lb-1 is not touched" does not hold\n +0:00 +\$ sleep 10`, text)
}

func TestAWrongSolutionIsRecognizedWithAnotherFileName(t *testing.T) {
	d := debriefOfBuiltin(t, "first-backup", "ssh cp-1\ncd /etc/kubernetes/pki/etcd\n"+
		"etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /root/snap.db")
	assert.Equal(t, "left on the control plane node", d.SimilarWrongSolution)
}
