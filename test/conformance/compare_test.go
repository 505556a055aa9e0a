package conformance

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestComparisonIgnoresOnlyWhatDiffersByChance(t *testing.T) {
	service := func(ip string, port float64) map[string]any {
		return map[string]any{"spec": map[string]any{"clusterIP": ip, "ports": []any{map[string]any{"nodePort": port}}}}
	}
	recorded := service("CLUSTERIP", 30000)
	assert.Empty(t, differentFields(recorded, service("10.97.1.2", 31234)))
	assert.Len(t, differentFields(recorded, service("10.1.1.2", 80)), 2)
	assert.Len(t, differentFields(recorded, map[string]any{}), 3)
}
