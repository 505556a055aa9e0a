package session

import (
	"fmt"
	"runtime/debug"
	"strings"

	"ksim/internal/report/printable"
)

// Version returns the program's version from the Go build info, which identifies a release or a commit, or "devel".
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") {
		return info.Main.Version
	}
	return "devel"
}

// SavedByVersionStamp returns the program name and version that are recorded in saved files.
func SavedByVersionStamp() string { return "ksim " + Version() }

// VersionMismatchWarning returns the warning for a file that was saved by a different version of ksim.
func VersionMismatchWarning(savedBy string) string {
	return fmt.Sprintf("saved by %s, but this is %s: times and results may differ", printable.EscapeLine(savedBy), SavedByVersionStamp())
}
