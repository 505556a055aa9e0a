// Package tuned hands the garbage collector of the process to package memory, and puts the heap into huge pages.
//
// Only main packages and benchmarks may import it: a library leaves the memory of its host alone. It imports little, so
// that Go initializes it before the packages that build large tables.
package tuned

import (
	"ksim/internal/host/memory"
	_ "ksim/internal/host/memory/huge" // its init asks for the huge pages
)

func init() { memory.Enable() }
