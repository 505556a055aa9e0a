package cli

import (
	"cmp"

	"ksim/internal/report/layout"
)

// PartialResult is what a command with many runs prints instead of its report if Ctrl-C or a lack of memory has stopped them.
// It must hold only what the missing runs cannot change.
type PartialResult struct {
	Summary         string                  // how far the command got, and which conclusions are therefore missing
	FinishedResults any                     // the finished part, for JSON
	WriteText       func(layout.Page) error // writes the finished part as text
}

// ReportPartial prints a partial result, and returns the error with which the command must end. Call it only if there is a StopReason.
// failure is the runs' error, if any. It takes precedence, so that an interruption does not hide an internal error.
//
// The JSON differs in shape from a complete report, so that a script cannot confuse the two. Programs that import formats such as CSV and
// SARIF would ignore a "partial" marker. For those formats, the text goes to standard error and standard output stays empty.
func (e *Executor) ReportPartial(format EnumFlagValue, p PartialResult, failure error) error {
	failure = cmp.Or(failure, e.StopReason())
	if format == "json" {
		document := struct {
			Interrupted bool   `json:"interrupted"`
			Summary     string `json:"summary"`
			Finished    any    `json:"finished"`
		}{true, p.Summary, p.FinishedResults}
		return cmp.Or(WriteJSON(e.Out, document), failure)
	}
	page := layout.Page{Writer: e.Out, Width: e.Style("never").Width}
	if format != "text" && format != "table" {
		page.Writer = e.Err
		p.Summary += " No " + string(format) + " output is written."
	}
	page.Print("PARTIAL RESULT: %s\n", p.Summary)
	return cmp.Or(p.WriteText(page), failure)
}
