package shell

import "mvdan.cc/sh/v3/syntax"

// FailedLine is the line at which a script has stopped because of SetStopsAtFailure.
type FailedLine struct {
	Number int    // the number of the line in the script, from 1
	Text   string // the command that failed
	Stderr string // what was written to standard error since the enclosing top-level command began
}

// SetStopsAtFailure decides whether every line of the following scripts must succeed. That is like set -e and set -o pipefail, with
// three differences: it also applies inside ssh and sh -c, a line such as "a && b" or "! a" must succeed too, and a command that ends
// because the rest of its pipeline has stopped reading does not count as failed.
func (s *Session) SetStopsAtFailure(on bool) {
	for at := s; at != nil; at = at.nestedSession {
		at.Shell.SetStopsAtFailure(on)
	}
}

// LastFailedLine returns the line at which the last script stopped, or nil if it ran to its end.
func (s *Session) LastFailedLine() *FailedLine { return s.runningScript.failedLine }

// recordFailedLine records that the script stops at a top-level statement. stderrBefore is the length of the script's standard error
// before the statement ran.
func (s *Session) recordFailedLine(statement *syntax.Stmt, stderrBefore int) {
	run := s.runningScript
	if run == nil { // a remote session has no script of its own; the calling session records the failure
		return
	}
	if inner := s.FailedStatement; inner != nil && containsStatement(statement, inner) {
		statement = inner
	}
	run.failedLine = &FailedLine{Number: int(statement.Pos().Line()), Text: formatOnOneLine(statement),
		Stderr: run.stderr.text.String()[stderrBefore:]}
}

func containsStatement(outer, inner *syntax.Stmt) bool {
	found := false
	syntax.Walk(outer, func(node syntax.Node) bool {
		found = found || node == inner
		return !found
	})
	return found
}
