package rlimit

import (
	"bytes"
	"io"
	"regexp"
)

// maxCrashOutput is how many bytes of a crash report are kept. The report names its cause at the start.
const maxCrashOutput = 16 << 10

// diagnosticsPattern matches the lines that the Go runtime prints for GODEBUG's gctrace, inittrace, scavtrace and schedtrace.
var diagnosticsPattern = regexp.MustCompile(`^(gc \d+ @|GC forced|init \S+ @|scav |SCHED )`)

// runtimeOutput receives what a child's Go runtime prints. It passes on diagnostics, and keeps the start of everything else. The exit status
// cannot tell the two apart, because both a crash and an error in the user's input give status 2.
type runtimeOutput struct {
	diagnostics io.Writer
	kept        []byte
	line        []byte // the start of a line that has not ended yet
}

func (o *runtimeOutput) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		o.line = append(o.line, part...)
		if !bytes.HasSuffix(part, []byte("\n")) {
			break
		}
		if diagnosticsPattern.Match(o.line) {
			_, _ = o.diagnostics.Write(o.line) // A failure must not keep the rest from being read.
		} else if len(o.kept) < maxCrashOutput {
			o.kept = append(o.kept, o.line...)
		}
		o.line = o.line[:0]
	}
	return len(p), nil
}

// rest returns the start of the output that was not passed on.
func (o *runtimeOutput) rest() string {
	text := string(o.kept) + string(o.line)
	return text[:min(len(text), maxCrashOutput)]
}
