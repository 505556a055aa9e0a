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

func TestUnmodeledShellFeaturesAreRefusedOnStandardError(t *testing.T) {
	for _, script := range []string{"exec >log 2>&1", "pushd /tmp", "getopts a x", "umask 077", "declare -n r=x",
		"echo a | sed 's/\\o033//'", "declare -A m=([k]=v); echo ${m[k]/#v/w}", "a=1 export b=2",
		`echo aa | grep -E '(a)\1'`, `echo aa0 | sed 's/\(a\)\10//'`, "kill -9 -1", "kill $$", "kill -l",
		"jq -n keys_unsorted", `awk 'BEGIN {print systime()}'`, `touch f; awk '{print ARGV[1]}' f`, `touch f; awk '{nextfile}' f f`} {
		l := newFakeCluster()
		got := l.runScript(t, NewSession(l, "admin"), script)
		assert.NotZero(t, got.ExitStatus, script)
		assert.Contains(t, got.Stderr, "not modelled by ksim", script)
	}
}

func TestCommandSubstitutionHidesNoFailureWhenEveryLineMustSucceed(t *testing.T) {
	l := newFakeCluster()
	session := NewSession(l, "admin")
	session.SetStopsAtFailure(true)
	assert.Equal(t, Result{ExitStatus: 1}, l.runScript(t, session, "x=$(false; echo a); echo $x"))
}

// This is a race in real bash, so it cannot be recorded.
func TestPipelineThatWritesToItsInputLosesIt(t *testing.T) {
	l := newFakeCluster()
	assert.Equal(t, Result{}, l.runScript(t, NewSession(l, "admin"), "f=a; echo abc > a; cat $f | sed s/a/z/ > a; cat a"))
}

func TestUnclosedHereDocumentIsNamed(t *testing.T) {
	for _, script := range []string{"cat <<END\na\n", "cat <<-'END'\na\n", "for i in 1; do\ncat <<END\na\n  END\ndone\n",
		"f() {\nx=$(cat <<END\na\n)\n}\n"} {
		l := newFakeCluster()
		got := l.runScript(t, NewSession(l, "admin"), script)
		assert.Equal(t, 2, got.ExitStatus, script)
		assert.Contains(t, got.Stderr, "unclosed here-document `END`", script)
	}
}
