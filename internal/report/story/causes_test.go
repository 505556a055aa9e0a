package story

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/sim"
)

func TestWhySuggestsANameInTheFormThatWasTyped(t *testing.T) {
	run := &RunRecord{Trace: []sim.Event{{Object: "deployment/prod/web"}, {Object: "node/worker-1"}}}
	for typed, want := range map[string]string{"prod/wbe": "prod/web", "wbe": "web", "deploy/wbe": "deployment/web",
		"deployment/prod/wbe": "deployment/prod/web", "wroker-1": "worker-1"} {
		_, err := run.Explain(typed, 0, false)
		assert.ErrorContains(t, err, `did you mean "`+want+`"?`)
	}
	_, err := run.Explain("database", 0, false)
	assert.NotContains(t, err.Error(), "did you mean")
}
