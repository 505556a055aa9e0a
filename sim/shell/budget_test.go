package shell

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/thorough"
)

// A script that would loop forever, recurse endlessly or exhaust memory while almost no virtual time passes is
// terminated with a single error message. The session remains usable.
func TestRunawayScriptsAreTerminated(t *testing.T) {
	const steps, processes, text, nesting = "ended after more than 300000 steps within a second; add a sleep to the loop",
		"ended after more than 5000 processes within a second; add a sleep to the loop",
		"ended after more than 64 MiB of text within a second; add a sleep to the loop",
		"maximum nesting level exceeded (1000)"
	const memory = "Killed: out of memory (more than 64 MiB of memory within a second)"
	for script, want := range map[string]string{ // any order: the test cases are independent
		"echo . ./g > g; . ./g":                nesting,
		"f() { (f); }; f":                      nesting,
		"g() { x=$(g); }; g":                   nesting,
		"echo 'bash g' > g; bash g":            nesting,
		"f() { f | f & }; f; sleep 1":          processes,
		"while :; do true | true; done":        processes,
		"a=x; while true; do a=$a$a; done":     memory,
		"seq 1 1000000000 | tail -n1":          text,
		"while true; do :; done; echo never":   steps,
		"awk 'BEGIN { while (1) {} }'":         steps,
		"jq -n '[range(1000000000)] | length'": steps,
		"x=aaaaaaaaaa; for i in {1..14}; do x=$x$x; done; y=${x//a/$x}; echo never": memory,
		"echo a > f; while true; do sed -i 's/./&&/g' f; done":                      memory,
		"x=$(printf '%200000s'); echo ${x// /$x}":                                   memory,
		"a=(x); while true; do a+=(x); done":                                        steps,
		"[ $(yes '!' | head -100000) 1 ]":                                           steps,
		"echo {1..1000000000}":                                                      memory,
		"echo {a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}{a,b}": memory,
	} {
		t.Run(script, func(t *testing.T) {
			thorough.SkipUnlessSampled(3, t)
			t.Parallel()
			l := newFakeCluster()
			session := NewSession(l, "admin")
			got := l.runScript(t, session, script)
			assert.Equal(t, "bash: "+want+"\n", got.Stderr, script)
			assert.Empty(t, got.Stdout, script)
			assert.Equal(t, Result{Stdout: "on\n"}, l.runScript(t, session, "echo on"), script)
			assert.Less(t, l.kernel.Trace().Len(), 10_000, "%s: each event is looked at again and again", script)
		})
	}
}

func TestSeqStopsWhenPipeIsClosed(t *testing.T) {
	l := newFakeCluster()
	assert.Equal(t, Result{Stdout: "1\n2\n"}, l.runScript(t, NewSession(l, "admin"), "seq 1000000000 | head -n2"))
	assert.Equal(t, Result{Stdout: "3 2 1\n"}, l.runScript(t, NewSession(l, "admin"), "seq -s ' ' 3 -1 1; seq 2 1"))
}

func TestWritesFailWhenDiskIsFull(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	l := newFakeCluster()
	session := NewSession(l, "admin")
	got := l.runScript(t, session, "seq 1000000 > g; while sleep 1 && cat g >> h; do :; done; echo x > y; rm h; echo x > y; cat y")
	assert.Equal(t, Result{Stdout: "x\n", Stderr: "cat: write error: No space left on device\n"}, got)
}

func TestDiffIsFastOnLargeFiles(t *testing.T) {
	l := newFakeCluster()
	got := l.runScript(t, NewSession(l, "admin"), "yes | head -50000 > a; yes | head -49999 > b; diff a b; "+
		"(seq 5; yes | head -9999) > a; (seq 6; yes | head -9999) > b; diff a b")
	assert.Equal(t, Result{ExitStatus: 1, Stdout: "50000d49999\n< y\n5a6\n> 6\n"}, got)
}

func TestInvalidOutputWidthsAreRefused(t *testing.T) {
	l := newFakeCluster()
	got := l.runScript(t, NewSession(l, "admin"), "echo a | base64 -w -5; echo '[1]' | jq --indent -1 .; echo '[1]' | jq --indent -5 .")
	assert.Equal(t, Result{ExitStatus: 2, Stdout: "[\n\t1\n]\n", Stderr: "base64: invalid wrap size: '-5'\n" +
		"jq: --indent takes a number between -1 and 7\n"}, got)
}
