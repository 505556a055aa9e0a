// Package huge places the start of the heap in 2 MiB huge pages. A program only has to import it.
//
// A run touches nearly all its memory within the first tenth of a second. With 4 KiB pages, the page faults can cost as
// much as the run itself, especially on virtual machines. Go leaves the page size to the kernel, and Linux usually
// gives huge pages only to programs that request them.
//
// This package must not import os or fmt, directly or indirectly, so that Go initializes it before nearly all other
// packages, while the heap is still empty.
//
// Start reading at init in huge_linux.go.
package huge

// HugePageHeapBytes is the number of heap bytes that are backed by huge pages from the start. Extend adds more.
const HugePageHeapBytes = 424 << 20
