package memory

import (
	"os"
	"runtime/debug"
)

// At start, a program builds tables that it keeps, so collecting garbage then is wasted work. This package imports
// little: Go initializes it before the packages that build most of these tables.
func init() {
	if unlimited() {
		debug.SetGCPercent(400) // of 4 MB. Keep decides later on
	}
}

// unlimited reports whether the user has left it to the program when to collect.
func unlimited() bool { return os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" }
