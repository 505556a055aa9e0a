// Package pages renders runs as HTML pages with a graphical timeline, the event narrative, and the cluster state at any
// moment.
//
// It only displays a story.RunRecord; it does not evaluate expectations or word events. A page is a single file that
// loads no resources. Its text is in the HTML itself, and the script only adds the time slider.
//
// The same run always gives the same page. Names, messages and output from a scenario are always escaped.
//
// Start reading at HTML, then page.html. Film is the data that the script displays.
package pages

import (
	_ "embed"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

//go:embed page.html
var parts string

// Style is the style sheet of all pages.
//
//go:embed page.css
var Style string

// Script is the JavaScript that draws a Film and implements the time slider.
//
//go:embed page.js
var Script string

// RunView is the template data for one run: the run and its playback data.
type Reel struct {
	*story.Run
	Film *Film
}

// NewRunView returns the template data for a run.
func NewReel(run *story.Run) *Reel { return &Reel{Run: run, Film: FilmOf(run)} }

// HTML writes a page with one or more runs.
func HTML(w io.Writer, runs []*story.Run) error {
	var all []*Reel
	for _, run := range runs {
		all = append(all, NewReel(run))
	}
	return Fill(w, `{{template "runs" .}}`, nil, all)
}

// Render executes the template markup with data. The markup may use the shared templates and functions of all pages,
// plus the functions in more.
func Fill(w io.Writer, markup string, more template.FuncMap, data any) error {
	all := template.Must(template.New("").Funcs(template.FuncMap(story.Asked)).Funcs(functions).Funcs(more).Parse(parts))
	return template.Must(all.Parse(markup)).Execute(w, data)
}

var functions = template.FuncMap{
	"style":    func() template.CSS { return template.CSS(Style) },
	"script":   func() template.JS { return template.JS(Script) },
	"clock":    story.Clock,
	"span":     story.Span,
	"opening":  story.Opening,
	"tell":     story.Tell,
	"sends":    story.Sends,
	"hints":    story.Hints,
	"headline": (*runner.StepResult).Headline,
	"tone":     toneOf,
	"output":   outputOf,
	"lesson":   sections,
	"command":  func(s *runner.StepResult) string { return strings.Join(layout.Command(s.Command, 1000), "\n") },
}

// commandOutput is the output of a command, prepared for display.
type output struct {
	Text  string
	Lines int
	Last  string
	Long  bool // the output is long and is collapsed by default
	Table bool // the output has columns and must not be wrapped
}

var columns = regexp.MustCompile(`\S {2,}\S`)

func outputOf(s *runner.StepResult) *output {
	const short, shortTable, most = 8, 25, 1000 // Line limits, all heuristics: plain text and tables shown expanded, and the maximum kept at all.
	text := strings.Trim(strings.Join(s.Screen, ""), "\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	o := &output{Text: text, Lines: len(lines), Table: columns.MatchString(text)}
	o.Long = len(lines) > short && !o.Table || len(lines) > shortTable
	for _, line := range lines {
		if strings.ContainsFunc(line, unicode.IsLetter) {
			o.Last = line
		}
	}
	if n := len(lines) - most; n > 0 {
		o.Text = strings.Join(slices.Concat(lines[:most/2], []string{fmt.Sprintf("... %d more lines", n)},
			lines[len(lines)-most/2:]), "\n")
	}
	return o
}

// lessonSection is a run of Markdown blocks of one kind: "text", "heading", "code", "item" or "numbered".
type section struct {
	Kind  string
	Lines []string
}

func sections(markdown string) (all []section) {
	for _, block := range layout.Markdown(markdown) {
		if block.Kind == "item" && block.Mark != "- " {
			block.Kind = "numbered"
		}
		if block.Kind == "gap" {
			continue
		}
		if n := len(all); n == 0 || all[n-1].Kind != block.Kind {
			all = append(all, section{Kind: block.Kind})
		}
		last := &all[len(all)-1]
		last.Lines = append(last.Lines, block.Text)
	}
	return all
}

func toneOf(t story.Tone) string {
	return [...]string{story.Plain: "plain", story.Loss: "loss", story.Repair: "repair", story.Explain: "explain",
		story.Act: "act", story.Strong: "strong"}[t]
}
