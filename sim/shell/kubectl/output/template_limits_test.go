package output

import (
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A template that would loop forever, or double a string on each call, fails with an error.
func TestRunawayTemplatesFail(t *testing.T) {
	for _, text := range []string{
		`{{range 1000000000000}}{{end}}`,
		`{{define "a"}}{{template "a" (printf "%s%s" . .)}}{{end}}{{template "a" "x"}}`,
		`{{define "a"}}{{template "a" (print . .)}}{{end}}{{template "a" "x"}}`,
	} {
		assert.ErrorIs(t, executeTemplate(text, true, nil, io.Discard), errTemplateLimit, text)
	}
	assert.NoError(t, executeTemplate(`{{printf "%s %d" .name 1}}{{println}}{{print 1 "a"}}`, true, map[string]any{"name": "x"},
		io.Discard))
}
