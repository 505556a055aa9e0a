package program

import (
	"regexp"
	"strings"
)

// busyboxRewrites translates error messages of GNU programs to their BusyBox equivalents (BusyBox 1.36, libbb and
// coreutils).
var busyboxRewrites = []struct {
	gnu     *regexp.Regexp
	busybox string
}{
	{regexp.MustCompile(`^bash: (.*): command not found$`), "sh: $1: not found"},
	{regexp.MustCompile(`^bash: `), "sh: "},
	{regexp.MustCompile(`^(cat|tail|sort|sha256sum): ([^:']+): No such`), "$1: can't open '$2': No such"},
	{regexp.MustCompile(`^(ls|touch|chmod|chown|du|stat|rmdir): .*'([^']*)': `), "$1: $2: "},
	{regexp.MustCompile(`^mv: cannot stat `), "mv: can't rename "},
	{regexp.MustCompile(`^([a-z0-9]+): (cannot|failed to) `), "$1: can't "},
}

// rewordForBusyBox rewrites a GNU error message in BusyBox wording if the environment uses BusyBox.
func (e *Environment) rewordForBusyBox(message string) string {
	if !e.UsesBusyBox || strings.Contains(message, "\n") {
		return message
	}
	for _, w := range busyboxRewrites {
		if w.gnu.MatchString(message) {
			return w.gnu.ReplaceAllString(message, w.busybox)
		}
	}
	return message
}
