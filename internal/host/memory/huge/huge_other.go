//go:build !linux

package huge

// Extend does nothing, because only Linux needs to be asked for huge pages.
func Extend(int) {}
