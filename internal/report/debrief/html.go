package debrief

import (
	_ "embed"
	"io"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/report/pages"
	"ksim/internal/report/theme"
)

//go:embed debrief.html
var templates string

// StyleSheet is the style sheet of the HTML form. The page must also include the theme's style sheets.
//
//go:embed debrief.css
var StyleSheet string

var templateFuncs = template.FuncMap{
	"debriefStyle":    func() template.CSS { return template.CSS(theme.StandaloneStyleSheet() + StyleSheet) },
	"causeHeading":    (*Debrief).causeHeading,
	"checks":          (*Debrief).checks,
	"examined":        (*Debrief).examinationSummary,
	"gradeRemarks":    (*Debrief).gradeRemarks,
	"notices":         (*Debrief).notices,
	"verdictLine":     (*Debrief).Verdict,
	"evidenceCaption": Cause.evidenceCaption,
	"isTable":         Evidence.isTable,
	"remark":          Evidence.remark,
	"entryText":       Entry.display,
	"lineText":        OutputLine.display,
	"at":              formatClock,
}

// HTML returns the debrief as an HTML fragment for a page that includes StyleSheet. Its headings are <h3> elements.
func (d *Debrief) HTML() (string, error) {
	var html strings.Builder
	err := pages.Render(&html, templates+`{{template "debrief" .}}`, templateFuncs, d)
	return strings.TrimSpace(html.String()), err
}

// WritePage writes debriefs as a page that loads no resources.
func WritePage(w io.Writer, title string, all ...*Debrief) error {
	page := struct {
		Title    string
		Debriefs []*Debrief
	}{title, all}
	return pages.Render(w, `{{template "debrief-page" .}}`+templates, templateFuncs, page)
}
