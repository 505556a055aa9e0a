// Package pages renders runs as HTML pages. A page shows the stage, which is an animated picture of the cluster, and below it a graphical
// timeline and the story, which is the run's events as text. Both stay in sync with the animation.
//
// It only displays a story.RunRecord; it does not evaluate expectations or describe events. A page is a single file that
// loads no resources. The story and the results are in the HTML itself, and scripts add the stage and the timeline.
//
// The same run always gives the same page. Names, messages and output from a scenario are always escaped.
//
// Start reading at HTML, then page.html. Playback is the data of the timeline.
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
	"ksim/internal/report/stage"
	"ksim/internal/report/story"
	"ksim/internal/report/theme"
	"ksim/internal/scenario/runner"
)

//go:embed page.html
var sharedTemplates string

// StyleSheet is the CSS for the "run" template. The page must also include the style sheets of the theme and stage packages.
//
//go:embed page.css
var StyleSheet string

// PlaybackJavaScript starts the cluster animation of each run on a page, and draws the run's timeline. It needs stage.Script.
//
//go:embed page.js
var PlaybackJavaScript string

// RunView is the data of the template "run".
type RunView struct {
	*story.RunRecord
	LacksTimeline bool // ksim was stopped before it had the run's trace, so the page shows a short notice instead
	Timeline      *Playback
	Scene         *stage.Scene // nil if the run was not recorded
	// If SceneURL is set, Scene is not embedded in the page, which loads it with site.loadData(SceneURL) instead.
	SceneURL string
}

// NewRunView returns the template data for a run.
func NewRunView(run *story.RunRecord) *RunView {
	return &RunView{RunRecord: run, Timeline: NewPlayback(run), Scene: NewScene(run)}
}

// HTML writes a page with one or more runs.
func HTML(w io.Writer, runs []*story.RunRecord) error {
	var all []*RunView
	for _, run := range runs {
		if run.IsSummary() || run.Interruption != "" && !run.HasResult() {
			all = append(all, &RunView{RunRecord: run, LacksTimeline: true})
		} else {
			all = append(all, NewRunView(run))
		}
	}
	return Render(w, `{{template "runs" .}}`, nil, all)
}

// Render executes the template markup with data. The markup may use the shared templates and functions of all pages,
// plus the functions in more.
func Render(w io.Writer, markup string, more template.FuncMap, data any) error {
	all := template.Must(template.New("").Funcs(template.FuncMap(story.TemplateFuncs)).Funcs(templateFuncs).Funcs(more).Parse(sharedTemplates))
	return template.Must(all.Parse(markup)).Execute(w, data)
}

var templateFuncs = template.FuncMap{
	"style":    func() template.CSS { return template.CSS(theme.StandaloneStyleSheet() + stage.StyleSheet + StyleSheet) },
	"script":   func() template.JS { return template.JS(stage.Script + PlaybackJavaScript) },
	"clock":    story.FormatClock,
	"span":     story.FormatDuration,
	"opening":  story.DescribeInitialState,
	"tell":     story.BuildTimeline,
	"sends":    story.DescribeProbe,
	"hints":    story.FollowUpHints,
	"headline": (*runner.StepResult).Headline,
	"tone":     cssClassForTone,
	"output":   stepOutputForDisplay,
	"lesson":   parseLesson,
	"command": func(s *runner.StepResult) string {
		return strings.Join(layout.FormatShellCommand(s.Command, 1000), "\n")
	},
}

// commandOutput is the output of a command, prepared for display.
type commandOutput struct {
	Text  string
	Lines int
	Last  string
	Long  bool // the output is long and is collapsed by default
	Table bool // the output has columns and must not be wrapped
}

var columnGapPattern = regexp.MustCompile(`\S {2,}\S`)

func stepOutputForDisplay(s *runner.StepResult) *commandOutput {
	// Output is collapsed by default above 8 lines (25 for a table), and truncated above 1000. The limits are heuristics.
	const short, shortTable, most = 8, 25, 1000
	text := strings.Trim(strings.Join(s.TerminalOutput, ""), "\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	o := &commandOutput{Text: text, Lines: len(lines), Table: columnGapPattern.MatchString(text)}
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
type lessonSection struct {
	Kind  string
	Lines []string
}

func parseLesson(markdown string) (all []lessonSection) {
	for _, block := range layout.ParseMarkdown(markdown) {
		if block.Kind == "item" && block.ListMarker != "- " {
			block.Kind = "numbered"
		}
		if block.Kind == "gap" {
			continue
		}
		if n := len(all); n == 0 || all[n-1].Kind != block.Kind {
			all = append(all, lessonSection{Kind: block.Kind})
		}
		last := &all[len(all)-1]
		last.Lines = append(last.Lines, block.Text)
	}
	return all
}

func cssClassForTone(t story.TextTone) string {
	return [...]string{story.TonePlain: "plain", story.ToneFailure: "loss", story.ToneRecovery: "repair", story.ToneDetail: "explain",
		story.ToneAction: "act", story.ToneStrong: "strong"}[t]
}
