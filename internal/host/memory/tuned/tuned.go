// Package tuned enables garbage collector tuning by package memory, and places the heap in huge pages.
//
// Only main packages and tests may import it, because a library must not change the memory settings of its host
// program. It has few imports, so Go initializes it before the packages that build large tables.
package tuned

import (
	"ksim/internal/host/memory"
	"ksim/internal/host/memory/huge" // its init asks for the first huge pages
)

func init() {
	memory.EnableGCTuning()
	memory.UseHugePages(huge.HugePageHeapBytes, huge.Extend)
}
