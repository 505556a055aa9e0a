package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/ui/cli"
)

func TestTemplatesPassWithAndWithoutTheirOptionalParts(t *testing.T) {
	heading := regexp.MustCompile(`(?m)^# Optional parts.*\n`)
	comment := regexp.MustCompile(`(?m)^# `)
	part := regexp.MustCompile(`(?m)^\w.*\n( .*\n)*`)
	for _, name := range []string{"my-scenario.yaml", "my-drill.yaml"} {
		t.Run(name, func(t *testing.T) {
			data, err := os.ReadFile("../../internal/ui/authoring/templates/" + name)
			require.NoError(t, err)
			halves := heading.Split(string(data), 2)
			require.Len(t, halves, 2)
			required := halves[0]
			optional := comment.ReplaceAllString(halves[1], "")
			assert.LessOrEqual(t, strings.Count(required, "\n"), 16)

			mustPass := func(text string, args ...string) {
				file := filepath.Join(t.TempDir(), name)
				require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
				var out bytes.Buffer
				streams := bufferedStreams()
				streams.Out = &out
				streams.Err = &out
				assert.Equal(t, cli.ExitOK, Main(append(args, file), streams), "%s\n%s", text, &out)
				assert.NotContains(t, out.String(), "warning")
			}
			mustPass(required, "run")
			mustPass(required, "check", "--seeds=1")
			mustPass(required+optional, "check", "--seeds=1")
			for _, one := range part.FindAllString(optional, -1) {
				mustPass(required+one, "lint")
			}
		})
	}
}
