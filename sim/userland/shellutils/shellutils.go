// Package shellutils provides programs that act on the session rather than on files: echo, sleep, date, env, timeout,
// xargs, and the shells themselves.
//
// It models coreutils 9, findutils 4.9, procps 4 and util-linux 2.39. The comment on each program lists what is left
// out.
//
// Start reading at Builtins.
package shellutils

import (
	"ksim/sim/userland/program"
)

// Builtins returns simple shell builtins and small utilities, such as echo, cd and date.
func Builtins() []*program.Program { return builtins() }

// WrapperPrograms returns the programs that run other programs, such as env, sudo and xargs.
func WrapperPrograms() []*program.Program { return wrapperPrograms() }
