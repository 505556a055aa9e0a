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
	"time"
	"unicode"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/cmd/ksim/story"
	"ksim/cmd/ksim/story/layout"
	"ksim/scenarios"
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

// Reel is what has one control for the time: a run, or two runs that are compared.
type Reel struct {
	Length time.Duration
	Tracks []Track
	Both   *story.Comparison
}

// Track is a run as a reel shows it.
type Track struct {
	*story.Run
	Label string // A or B, of two
	Film  *Film
}

// NewReel makes a reel of one or two runs.
func NewReel(runs ...*story.Run) *Reel {
	r := &Reel{}
	for i, run := range runs {
		r.Length = max(r.Length, run.Duration)
		label := ""
		if len(runs) > 1 {
			label = "AB"[i : i+1]
		}
		r.Tracks = append(r.Tracks, Track{run, label, FilmOf(run)})
	}
	return r
}

// HTML writes a page with one or more runs.
func HTML(w io.Writer, runs []*story.Run) error {
	var all []*Reel
	for _, run := range runs {
		all = append(all, NewReel(run))
	}
	return write(w, "runs", all)
}

// Compare writes a page with two runs on one time axis.
func Compare(w io.Writer, c *story.Comparison) error {
	r := NewReel(c.A, c.B)
	r.Both = c
	return write(w, "compare", r)
}

func write(w io.Writer, name string, data any) error {
	return Fill(w, `{{template "`+name+`" .}}`, nil, data)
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
	"went":     story.Went,
	"opening":  story.Opening,
	"tell":     story.Tell,
	"sends":    story.Sends,
	"hints":    story.Hints,
	"headline": (*scenarios.StepResult).Headline,
	"tone":     toneOf,
	"output":   outputOf,
	"lesson":   sections,
	"command":  func(s *scenarios.StepResult) string { return strings.Join(layout.Command(s.Command, 1000), "\n") },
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

func outputOf(s *scenarios.StepResult) *output {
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
