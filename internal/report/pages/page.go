// Package pages writes runs as HTML pages: the timeline drawn, the story beside it, and the cluster as it was at any
// moment.
//
// It leaves out judging and telling runs: it gets a story.Run and shows it. A page is one file that loads nothing. Its
// text stands in the HTML itself; the script adds the control that moves through time.
//
// What always holds: the same run gives the same page, and whatever a scenario has written into names, messages and
// output is text, never markup.
//
// Start reading at HTML, then page.html. film is the data that the script shows.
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

// Script draws a run from its Film, and moves through its time.
//
//go:embed page.js
var Script string

// Reel is a run as a page shows it, with a control for the time.
type Reel struct {
	*story.Run
	Film *Film
}

// NewReel makes the reel of a run.
func NewReel(run *story.Run) *Reel { return &Reel{Run: run, Film: FilmOf(run)} }

// HTML writes a page with one or more runs.
func HTML(w io.Writer, runs []*story.Run) error {
	var all []*Reel
	for _, run := range runs {
		all = append(all, NewReel(run))
	}
	return Fill(w, `{{template "runs" .}}`, nil, all)
}

// Fill writes a page from its markup, which may use all parts and functions of the other pages, and more functions.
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

// output is what a command printed.
type output struct {
	Text  string
	Lines int
	Last  string
	Long  bool // so long that a reader opens it
	Table bool // its lines cannot be wrapped
}

var columns = regexp.MustCompile(`\S {2,}\S`)

func outputOf(s *runner.StepResult) *output {
	const short, shortTable, most = 8, 25, 1000 // chosen: an answer is seen at once; nobody reads more than most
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

// section is a part of a lesson: its paragraphs ("text"), a "heading", "code", or a list ("item", "numbered").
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
