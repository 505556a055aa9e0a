package rlimit

import (
	"bytes"
	"io"
	"regexp"
)

// maxCrashOutput is how many bytes of a crash report are kept. The report names its cause at the start.
const maxCrashOutput = 16 << 10

// crashStartPattern matches a line with which the Go runtime can begin a crash report.
var crashStartPattern = regexp.MustCompile(`^(panic[: ]|fatal[: ]|runtime[:/ ]|SIG[A-Z]+:|unexpected fault|Exception 0x|goroutine \d+ )`)

// runtimeOutput receives what a child's Go runtime prints. It passes on the diagnostics that GODEBUG asks for, and keeps the start of a crash
// report. The exit status cannot tell the two apart, because both a crash and an error in the user's input give status 2.
type runtimeOutput struct {
	diagnostics io.Writer
	kept        []byte // the complete lines of the crash report so far
	line        []byte // the start of a line that has not ended yet
}

func (o *runtimeOutput) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		o.line = append(o.line, part...)
		if !bytes.HasSuffix(part, []byte("\n")) {
			break
		}
		if len(o.kept) == 0 && !crashStartPattern.Match(o.line) {
			_, _ = o.diagnostics.Write(o.line) // A failure must not keep the rest from being read.
		} else if len(o.kept) < maxCrashOutput {
			o.kept = append(o.kept, o.line...)
		}
		o.line = o.line[:0]
	}
	return len(p), nil
}

// crashReport returns the start of the crash report, or "" if there is none. An unfinished last line counts as one.
func (o *runtimeOutput) crashReport() string {
	text := string(o.kept) + string(o.line)
	return text[:min(len(text), maxCrashOutput)]
}
