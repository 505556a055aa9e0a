package coreutils

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestModeDeterminesExecuteBit(t *testing.T) {
	for mode, want := range map[string][2]bool{
		"+x": {true, true}, "a+x": {true, true}, "u=rwx,go=rx": {true, true}, "755": {true, true}, "0755": {true, true},
		"644": {false, true}, "-x": {false, true}, "u+w": {false, false}, "go-r": {false, false}, "600": {false, true},
		"root": {false, false}, "u=rw": {false, true},
	} {
		runs, specified := parseExecuteBit(mode)
		assert.Equal(t, want, [2]bool{runs, specified}, mode)
	}
}
