package source

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The scenario for a copy of a cluster has an expectation for each of its workloads.
func TestOnlyAGeneratedDocumentMayHaveAnyLength(t *testing.T) {
	text := []byte(strings.Repeat("- {name: a, finally: b}\n", 5000))
	assert.Nil(t, Parse(text, &Problems{}))
	root := ParseGenerated(text, &Problems{})
	require.NotNil(t, root)
	assert.Len(t, root.Items, 5000)
}
