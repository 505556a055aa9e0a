package source

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSimilarFindsTyposSharedWordsAndTitles(t *testing.T) {
	candidates := []SuggestionCandidate{
		{Name: "node-failure", Title: "A worker dies"},
		{Name: "two-masters"},
		{Name: "master-loss"},
		{Name: "quorum-loss"},
	}
	for _, c := range []struct {
		name string
		want []string
	}{
		{"Master_Los", []string{"master-loss"}},
		{"master-failure", []string{"node-failure", "master-loss", "two-masters"}},
		{"loss-of-quorum", []string{"quorum-loss", "master-loss"}},
		{"dead-worker", []string{"node-failure"}},
		{"qourum", []string{"quorum-loss"}},
		{"frobnicate", nil},
		{"", nil},
	} {
		assert.Equal(t, c.want, SimilarNames(c.name, candidates), c.name)
	}
}
