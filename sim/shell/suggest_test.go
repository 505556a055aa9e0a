package shell

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Every fault verb is suggested for some target, and every suggestion is a valid command.
func TestSuggestedFaultsAreValid(t *testing.T) {
	spec := newFakeCluster().Spec()
	offered := map[string]bool{}
	for _, targets := range [][]string{{"cp-1"}, {"cp-1", "worker-1"}, {"cp-1,worker-1", "worker-2"}, {"role/worker"},
		{"etcd@cp-1"}, {"pod/web-1"}} {
		for _, s := range SuggestFaults(targets...) {
			words := strings.Fields(s.Command)
			assert.Empty(t, checkFault(words, spec), s.Command)
			offered[words[1]] = true
		}
	}
	for _, verb := range faultVerbNames() {
		assert.True(t, offered[verb], verb)
	}
	assert.Contains(t, SuggestFaults("cp-1"), Suggestion{"fault slow-disk cp-1 500ms", "make each fsync take that long"})
	assert.Equal(t, []string{"etcd", "kubelet"}, KillableProcesses([]string{"kubelet", "bash", "etcd"}))
}
