package session

import (
	"fmt"
	"runtime/debug"
	"strings"

	"ksim/internal/report/printable"
)

// Version is the program's version as Go has recorded it: that of a release, or of the commit.
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") {
		return info.Main.Version
	}
	return "devel"
}

// SavedBy is what saved files say of this program.
func SavedBy() string { return "ksim " + Version() }

// Differs tells people that another ksim has saved a file.
func Differs(savedBy string) string {
	return fmt.Sprintf("saved by %s, but this is %s: times and results may differ", printable.Line(savedBy), SavedBy())
}
