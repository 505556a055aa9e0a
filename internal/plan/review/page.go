package review

import (
	_ "embed"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/report/pages"
	"ksim/internal/report/theme"
)

// sharedTemplates holds the parts that all documents have: the frame, the answer, the matrix and the drawing.
//
//go:embed page.html
var sharedTemplates string

// DocumentCSS is the CSS that a document needs in addition to DrawingCSS and the style sheets of package theme.
//
//go:embed review.css
var DocumentCSS string

// render executes the named template, which must be defined in sharedTemplates or in markup. more holds additional template functions.
func render(w io.Writer, markup, name string, more template.FuncMap, data any) error {
	functions := template.FuncMap{
		"sheet":       func() template.CSS { return template.CSS(theme.StandaloneStyleSheet() + DocumentCSS + DrawingCSS) },
		"join":        strings.Join,
		"gridColumns": zoneLink.gridColumns,
	}
	maps.Copy(functions, more)
	return pages.Render(w, sharedTemplates+markup+`{{template "`+name+`" .}}`, functions, data)
}

// summarySection is the opening section of a document: its title, the verdict and the caveats.
type summarySection struct {
	Kind    string // what kind of document it is
	Title   string
	Verdict []string // one paragraph per entry; the first is emphasized
	Caveats []caveat
}

// caveat is a list of statements that a reader must see together with the verdict.
type caveat struct {
	Topic string
	Items []string
	More  link // links to the full list if Items is truncated
}

// link leads to a section of the document.
type link struct{ ID, Text string }

// addCaveat adds a caveat, unless it has no items.
func (s *summarySection) addCaveat(c caveat) {
	if len(c.Items) > 0 {
		s.Caveats = append(s.Caveats, c)
	}
}

// maxCaveatItems is how much of a long list is shown with the verdict. A heuristic: the answer should fit on one screen.
const maxCaveatItems = 4

// addLongCaveat adds a caveat that shows at most maxCaveatItems items. If there are more, the caveat links to the section with the
// given ID, and the full list is returned for that section to show. Otherwise it returns nil.
func (s *summarySection) addLongCaveat(topic string, items []string, sectionID string) []string {
	if len(items) <= maxCaveatItems {
		s.addCaveat(caveat{Topic: topic, Items: items})
		return nil
	}
	more := link{ID: sectionID, Text: fmt.Sprintf("and %d more", len(items)-maxCaveatItems)}
	s.addCaveat(caveat{Topic: topic, Items: items[:maxCaveatItems], More: more})
	return items
}

// severity says how bad a cell is. It is also the CSS class of the cell, which has its own symbol and color.
type severity string

// The severities, from best to worst.
const (
	severityNotApplicable severity = "absent"
	severityUnaffected    severity = "fine"
	severityMinor         severity = "minor"
	severityMajor         severity = "major"
	severityDown          severity = "down"
	severityWorst         severity = "worst"
)

// rank returns a number that is higher for a worse severity.
func (s severity) rank() int {
	return slices.Index([]severity{severityUnaffected, severityMinor, severityMajor, severityDown, severityWorst}, s)
}

// grid is a table of results. A reader can open a cell to see its details.
type grid struct {
	Corner  string // the heading of the first column
	Columns []heading
	Groups  []rowGroup
	Symbols []legendEntry
	Details []*cellDetail
	// SideBySide puts the lines of a cell next to each other where there is room.
	SideBySide bool
	// PrintDetails lists the cells' detail views in an appendix when the page is printed. The cells then refer to them by number.
	PrintDetails bool
}

// heading names a row or a column.
type heading struct{ Name, Note string }

// rowGroup is a group of consecutive rows, with an optional title.
type rowGroup struct {
	Title string
	Rows  []gridRow
}

type gridRow struct {
	heading
	Cells []cell
}

type cell struct {
	Severity severity
	Lines    []string
	Note     string
	Detail   *cellDetail // nil if nothing was run
}

// legendEntry explains the symbol that marks the cells of one severity.
type legendEntry struct {
	Severity severity
	Meaning  string
}

// cellDetail is the content that is shown when a reader opens a cell. Several cells may share one.
type cellDetail struct {
	Number int
	Title  string
	Runs   []replay
	Note   string
}

// replay is one run: what was done, what happened, and the command that repeats it.
type replay struct {
	Case    string
	Results []string
	Command string
}

// addDetail numbers a cell's detail view, adds it to the grid, and returns it.
func (g *grid) addDetail(d cellDetail) *cellDetail {
	d.Number = len(g.Details) + 1
	g.Details = append(g.Details, &d)
	return &d
}

// explainSymbols adds to the legend each of the given symbols that at least one cell uses.
func (g *grid) explainSymbols(all []legendEntry) {
	used := map[severity]bool{}
	for _, group := range g.Groups {
		for _, row := range group.Rows {
			for _, c := range row.Cells {
				used[c.Severity] = true
			}
		}
	}
	for _, s := range all {
		if used[s.Severity] {
			g.Symbols = append(g.Symbols, s)
		}
	}
}
