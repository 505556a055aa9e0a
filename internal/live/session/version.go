package session

import (
	"fmt"

	"ksim/internal/host/version"
	"ksim/internal/report/printable"
)

// VersionMismatchWarning returns the warning for a file that was saved by a different version of ksim.
func VersionMismatchWarning(savedBy string) string {
	return fmt.Sprintf("saved by %s, but this is %s: times and results may differ", printable.EscapeLine(savedBy), version.Stamp())
}
