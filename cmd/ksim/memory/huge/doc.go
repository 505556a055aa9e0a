// Package huge has the beginning of the heap lie in pages of 2 MiB. A program only has to import it.
//
// A run touches nearly all the memory that it ever will within its first tenth of a second, and with pages of 4 KiB
// each is a fault, which can cost as much as the run: dearest on virtual machines. Go leaves the choice to the kernel,
// and the usual setting of Linux waits to be asked.
//
// This package must not import os or fmt, directly or not. Go then initializes it before nearly all other packages,
// while the heap is empty.
//
// Start reading at init in huge_linux.go.
package huge

// Size is how much of the heap lies in huge pages, in bytes.
const Size = 424 << 20
