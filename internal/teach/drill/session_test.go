package drill

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSavedSessionRoundTrips covers strings that YAML would otherwise parse as numbers, dates or null.
func TestSavedSessionRoundTrips(t *testing.T) {
	words := strings.Fields("ann 123e45 0x1F 1_000 0o17 007 .5 1e3 true No null ~ NaN .inf 2026-01-01 1:30 - ? | > << " +
		"@x %x &a *a !t 'a \"a #a a# [a] {a} a: :a a,b =1+1 \u00e9")
	words = append(words, " a", "a ", "a: b", "a #b", "- a", "it's", "a\\n", "a\tb", "a\n  b\n\nc", "\u0085a", "\u2028")
	for _, word := range words {
		seed := uint64(7)
		s := &SavedSession{Format: 1, Drill: word, Seed: &seed, Student: word,
			Typed: []savedCommand{{Run: word}, {Run: word, Input: word + "\n"}}}
		text, err := s.Save()
		require.NoError(t, err)
		read, err := ReadSession("a.yaml", text)
		require.NoError(t, err, "%q: %s", word, text)
		assert.Equal(t, s, read, "%q: %s", word, text)
	}
	read, err := ReadSession("a.yaml", []byte("ksim: 1\ndrill: 1e5\nstudent: 123e45\ntyped: [ls]\n"))
	require.NoError(t, err)
	assert.Equal(t, "123e45", read.Student, "an older ksim wrote no quotes")
}
