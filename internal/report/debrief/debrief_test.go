package debrief

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

func TestAnExcerptKeepsTheHeaderAndTheDecidingLines(t *testing.T) {
	lines := []string{"NAME   STATUS"}
	for i := range 20 {
		lines = append(lines, fmt.Sprintf("web-%d  Running", i))
	}
	lines[5] = "web-4  Pending"
	assert.Equal(t, []OutputLine{{Text: "NAME   STATUS"}, {Omitted: 4}, {Text: "web-4  Pending", Deciding: true}, {Omitted: 15}},
		excerpt(drill.EvidenceOutput{Lines: lines, Pattern: regexp.MustCompile("Pending")}))
	assert.Len(t, excerpt(drill.EvidenceOutput{Lines: lines, Pattern: regexp.MustCompile("Running")}), 2+maxHighlightedLines)
	assert.Empty(t, excerpt(drill.EvidenceOutput{Pattern: regexp.MustCompile("Pending")}))
}

func TestALongTimelineLosesChangesButNoCommand(t *testing.T) {
	var entries []Entry
	for range 3 {
		entries = append(entries, Entry{Kind: KindCommand})
		for range 4 * maxChangesInARow {
			entries = append(entries, Entry{Kind: KindFailure})
		}
	}
	short := shortenChanges(entries)
	require.Len(t, short, 3*(1+maxChangesInARow))
	for i, entry := range short {
		assert.Equal(t, i%(1+maxChangesInARow) == 0, entry.Kind == KindCommand)
	}
}

func TestAMistakeIsNamedOnlyIfItsCommandsWereTyped(t *testing.T) {
	result := &drill.Result{Grade: []drill.CriterionResult{{Name: "goal"}}}
	for _, test := range []struct {
		wrong, typed string
		matches      bool
	}{
		{"ssh worker-1 systemctl start kubelet", "ssh worker-1 sudo systemctl start kubelet", true},
		{"ssh worker-1 systemctl start kubelet", "ssh worker-1\nsystemctl start kubelet", true},
		{"ssh worker-1 systemctl start kubelet", "ssh worker-1 systemctl enable kubelet\nssh worker-2 systemctl start kubelet", false},
		{"ssh worker-1 systemctl start kubelet", "ssh -t worker-1 systemctl start kubelet 2>&1", true},
		{"ssh worker-1 systemctl start kubelet", "ssh worker-2\nsystemctl start kubelet\nexit", false},
		{"kubectl delete pods -n shop -l app=web", "kubectl delete pods --namespace=shop -l app=web", true},
		{"kubectl delete pods --field-selector status.phase=Pending", "kubectl delete pods --field-selector=status.phase=Running", false},
		{"kubectl uncordon worker-4", "kubectl uncordon worker-2 worker-3 worker-4", false},
		{"kubectl delete pods -l k8s-app=kube-dns", "kubectl delete pods -l k8s-app=kube-proxy", false},
		{"kubectl config set-cluster c --insecure-skip-tls-verify=true", "kubectl config set-cluster c --server=https://cp-1:6443", false},
	} {
		known := []scenario.Solution{{Name: "mistake", Run: test.wrong, Fails: "goal"}}
		found := closestWrongSolution(known, result, []runner.StepResult{{Command: test.typed}})
		assert.Equal(t, test.matches, found != "", test.typed)
	}
}

func TestAFieldOfAnotherObjectIsNoEvidence(t *testing.T) {
	evidence := drill.EvidenceOutput{Command: "kubectl describe lease a | grep Renew", Lines: []string{"Renew Time: 00:01:02"},
		Pattern: regexp.MustCompile("Renew Time")}
	wasSeen := func(command, line string) bool {
		return describeEvidence(evidence, []runner.StepResult{{Command: command, TerminalOutput: []string{line}}}).SeenInCommand != nil
	}
	assert.False(t, wasSeen("kubectl describe lease b", "Renew Time: 00:02:54"))
	assert.True(t, wasSeen("kubectl describe lease a", "Renew Time: 00:02:54"))
	assert.True(t, wasSeen("kubectl describe leases", "Renew Time: 00:01:02"))
}
