// Package userland provides bash and the core Linux utilities, for use on machines and in containers.
//
// It knows about a machine and its files, but not about clusters.
//
// Start reading at FindProgram.
package userland

import (
	"slices"

	"ksim/sim"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/coreutils"
	"ksim/sim/userland/program"
	"ksim/sim/userland/shellutils"
)

type programRegistryKey struct{}

// FindProgram returns the named program, or nil if there is none.
func FindProgram(k *sim.Kernel, name string) *program.Program {
	return k.Singleton(programRegistryKey{}, func() any {
		all := map[string]*program.Program{}
		for _, p := range slices.Concat(shellutils.WrapperPrograms(), shellutils.Builtins(), bash.Builtins(), coreutils.Programs()) {
			all[p.Name] = p
		}
		return all
	}).(map[string]*program.Program)[name]
}
