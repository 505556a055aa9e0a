// Package huge puts the beginning of the heap into pages of 2 MiB. A program only has to import it.
//
// A run touches nearly all its memory within the first tenth of a second. With pages of 4 KiB, the page faults can cost
// as much as the run itself, especially on virtual machines. Go leaves the page size to the kernel, and Linux usually
// gives huge pages only to programs that ask for them.
//
// This package must not import os or fmt, directly or not. Go then initializes it before nearly all other packages,
// while the heap is empty.
//
// Start reading at init in huge_linux.go.
package huge

// Size is how much of the heap lies in huge pages, in bytes.
const Size = 424 << 20
