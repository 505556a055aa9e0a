package coreutils

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/sim/hardware"
)

// The results were checked with chmod of coreutils 9.1.
func TestChmodChangesAModeAsTheRealOneDoes(t *testing.T) {
	for change, want := range map[string]hardware.FileMode{ // any order: the test cases are independent
		"+x": 0o755, "+w": 0o644, "a+w": 0o666, "u=rwx,go=rx": 0o755, "0600": 0o600, "go-r": 0o600, "g=u": 0o664, "=r": 0o444,
		"a+X": 0o644, "u+x,a+X": 0o755, "u+s": 0o4644, "+t": 0o1644, "u-w+x": 0o544, "-044": 0o600, "=7": 0o007, "o=": 0o640,
	} {
		assert.Equal(t, want, changedMode(0o644, change, false), change)
	}
}
