package api

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestMarshalYAMLAgreesWithTheKubernetesLibrary(t *testing.T) {
	value := map[string]any{
		"numbers": []any{0, -3, 1.5, 1e-9, 1e21, uint64(math.MaxUint64), math.MinInt64},
		"strings": []string{"", "1", "true", "null", "a: b", "two\nlines\n", "<ä>", strings.Repeat("long ", 40)},
		"other":   map[string]any{"b10": nil, "b9": true, "a": []int{}},
	}
	want, err := yaml.Marshal(value)
	require.NoError(t, err)
	got, err := MarshalYAML(value)
	require.NoError(t, err)
	assert.Equal(t, string(want), string(got))
}

func TestMarshalYAMLKeepsStringsThatTheKubernetesLibraryRejects(t *testing.T) {
	for _, text := range []string{"a\x7f", "a\u0080", "a\uffff", strings.Repeat("k", 2000)} {
		value := map[string]string{text: text}
		encoded, err := MarshalYAML(value)
		require.NoError(t, err)
		var decoded map[string]string
		require.NoError(t, yaml.Unmarshal(encoded, &decoded))
		assert.Equal(t, value, decoded)
	}
}
