package output

import (
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A template that would loop forever, or double a string on each call, fails with an error.
func TestTemplatesEnd(t *testing.T) {
	for _, text := range []string{
		`{{range 1000000000000}}{{end}}`,
		`{{define "a"}}{{template "a" (printf "%s%s" . .)}}{{end}}{{template "a" "x"}}`,
		`{{define "a"}}{{template "a" (print . .)}}{{end}}{{template "a" "x"}}`,
	} {
		assert.ErrorIs(t, execute(text, true, nil, io.Discard), errEndless, text)
	}
	assert.NoError(t, execute(`{{printf "%s %d" .name 1}}{{println}}{{print 1 "a"}}`, true, map[string]any{"name": "x"},
		io.Discard))
}
