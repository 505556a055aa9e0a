// Package review renders documents for a design review: a comparison of topologies as plain text or HTML, and the results of
// ksim whatif as HTML.
//
// It draws no conclusions of its own: verdicts and numbers come from the packages matrix, whatif, change and outage.
//
// All HTML documents have the same layout: the answer and its caveats, then a matrix in which each cell can be opened to show the
// command that replays it, then drawings and assumptions. Each is a single file with no scripts or external resources. Rendering is
// deterministic, and everything that a color or a symbol conveys is also given as text.
//
// Start reading at Document.HTML and comparison.html. page.go and page.html have what the documents share.
package review

import (
	"io"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/plan/matrix"
	"ksim/internal/plan/outage"
	"ksim/internal/scenario"
)

// Document is a comparison of topologies together with the information needed to reproduce it.
type Document struct {
	*outage.Review // the estimate of annual downtime; nil without --availability

	Matrix   *matrix.Comparison
	Designs  []*scenario.Topology // the compared topologies, in the order of Matrix.Columns
	Question string               // the question that the review answers; empty selects a generic one
	Command  string               // the command that reproduces the numbers
	Version  string               // the ksim version
	Digest   string               // SHA-256 of the output of Command with -o json
}

// HTML writes the document as a standalone HTML page.
func (d *Document) HTML(w io.Writer) error { return d.render(w, "alone") }

// HTMLFragment renders the document as an HTML fragment for a page that already includes the style sheets.
func (d *Document) HTMLFragment() (template.HTML, error) {
	var text strings.Builder
	err := d.render(&text, "article")
	return template.HTML(text.String()), err
}

func (d *Document) render(w io.Writer, name string) error {
	return render(w, comparisonTemplates+availabilityTemplates, name, d.availabilityFuncs(), newComparisonPage(d))
}
