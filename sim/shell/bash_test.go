package shell

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The expected output and exit statuses were recorded with bash 5 and Debian's utilities.
func TestScriptsPrintWhatRealBashPrinted(t *testing.T) {
	text, err := os.ReadFile("testdata/bash.txt")
	require.NoError(t, err)
	for _, block := range strings.Split("\n"+string(text), "\n### ")[1:] {
		script, recorded, _ := strings.Cut(block, "\n--- ")
		t.Run(strings.SplitN(script, ";", 2)[0], func(t *testing.T) {
			l := newFakeCluster()
			session := NewSession(l, "admin")
			assert.Empty(t, CheckScript(script, l.spec))
			require.Zero(t, l.runScript(t, session, "mkdir empty; cd empty").ExitStatus)
			got := l.runScript(t, session, script)
			output := strings.TrimRight(fmt.Sprintf("%d\n%s", got.ExitStatus, got.Stdout), "\n")
			assert.Equal(t, strings.TrimRight(recorded, "\n"), output, "%s\n%s", script, got.Stderr)
		})
	}
}
