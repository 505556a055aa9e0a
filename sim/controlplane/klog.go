package controlplane

import (
	"fmt"
	"strings"

	"ksim/sim/hardware"
)

// Models the error logs of components (klog v2, structured). Leaves out: the line header, which names the source file.

// errorLogEntry is a structured log line that reports an error.
type errorLogEntry struct {
	message       string
	err           error
	keysAndValues []string
}

// LogError writes message and err to the log of process p, followed by alternating keys and values. The line is
// formatted only when the log is read.
func LogError(p *hardware.Process, message string, err error, keysAndValues ...string) {
	p.Log(&errorLogEntry{message, err, keysAndValues})
}

// String formats the log line.
func (e *errorLogEntry) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%q", e.message)
	if e.err != nil {
		fmt.Fprintf(&b, " err=%q", e.err.Error())
	}
	for i := 0; i < len(e.keysAndValues); i += 2 {
		fmt.Fprintf(&b, " %s=%q", e.keysAndValues[i], e.keysAndValues[i+1])
	}
	return b.String()
}
