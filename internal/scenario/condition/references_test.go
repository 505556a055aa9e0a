package condition_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/scenario/condition"
)

func TestProbeIsFoundInEverySyntax(t *testing.T) {
	for _, text := range []string{
		`traffic["web"].up`,
		`traffic['web'].up`,
		`traffic.web.up`,
		`traffic [ "web" ]["up"]`,
		`traffic[?"web"].?up.orValue(false)`,
		`["web", "db"].all(name, traffic[name].up)`,
	} {
		references := condition.ReferencesOf(text)
		assert.True(t, references.HasTraffic(), text)
		assert.True(t, references.HasProbe("web"), text)
		assert.True(t, references.HasProbeField("web", "failed", "up"), text)
		assert.False(t, references.HasProbeField("web", "p99"), text)
	}
}

func TestWordsInStringsCommentsAndLoopVariablesAreNoReferences(t *testing.T) {
	references := condition.ReferencesOf(`podsOf("web").size() > 0 && traffic["db"].up // traffic["web"].ready`)
	assert.True(t, references.HasProbe("db"))
	assert.True(t, references.HasWorkload("web"))
	assert.False(t, references.HasProbe("web"))
	assert.False(t, references.HasField("ready"))

	assert.False(t, condition.ReferencesOf(`lost != "node/capacity-1"`).HasVariable("capacity"))
	assert.False(t, condition.ReferencesOf(`workloads.all(capacity, capacity.down < 60)`).HasVariable("capacity"))
	assert.True(t, condition.ReferencesOf(`workloads.all(w, capacity.fits)`).HasVariable("capacity"))
}

func TestLeadingDotDoesNotHideAVariable(t *testing.T) {
	assert.True(t, condition.ReferencesOf(`.capacity.fits`).HasVariable("capacity"))
	assert.True(t, condition.ReferencesOf(`workloads.all(capacity, .capacity.fits)`).HasVariable("capacity"))
	assert.True(t, condition.ReferencesOf(`.traffic.web.up`).HasProbe("web"))
}
