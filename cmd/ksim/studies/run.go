// Package studies has what the commands do that play many runs, and compare them: seeds, settings, topologies, losses
// of one's own cluster, the proof that a scenario teaches what it says, and the search for a smaller one.
//
// It leaves out how a run is told (cmd/ksim/story) and what is measured (scenarios/outage, whatif, proof, shrink).
//
// What always holds: the answer does not depend on how many cores or machines have played the runs. Shards spreads
// them.
//
// Start reading at Run.Do, then playAll.
package studies

import (
	"embed"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/cmd/ksim/cli"
	"ksim/cmd/ksim/pages"
	"ksim/cmd/ksim/story"
	"ksim/cmd/ksim/story/layout"
	"ksim/scenarios"
)

//go:embed *.txt
var texts embed.FS // never written to

// tell writes a report from its template.
func tell(page layout.Page, name string, data any) {
	text := cli.Got(texts.ReadFile(name + ".txt"))
	cli.Check(page.Fill(string(text), words, data))
}

// Run is what `ksim run` is asked.
type Run struct {
	cli.Request
	Runs          int
	Output, Color cli.Choice
	Experiment    cli.Choice
	Until         *time.Duration // nil: the end
	HTML, JUnit   cli.File
	Verbose       bool
}

// shown are the runs that a page shows: of each scenario the first that failed, else the first.
func shown(groups [][]*story.Run) (runs []*story.Run) {
	for _, g := range groups {
		failed := slices.IndexFunc(g, func(r *story.Run) bool { return !r.Passed })
		runs = append(runs, g[max(failed, 0)])
	}
	return runs
}

// Do runs the scenarios, and reports what happened.
func (o *Run) Do(s *cli.Streams, words []string) {
	cli.Refuse(ptr.Deref(o.Until, 1) == 0, "--until: 0, want a time from 1ms on")
	work := cli.NewWork(s)
	o.Trusting = true
	loaded := o.LoadPart(words...)
	if o.Experiment != "" {
		o.experiment(s, work, loaded)
		return
	}
	o.HTML.Check(loaded)
	o.JUnit.Check(loaded)
	cli.Refuse(o.HTML.Path != "" && filepath.Clean(o.HTML.Path) == filepath.Clean(o.JUnit.Path),
		"--html and --junit: both write %s", o.HTML.Path)
	var all []cli.Input
	for _, in := range loaded {
		cli.Warn(s.Err, in.Warnings)
		in.Moment.At = ptr.Deref(o.Until, in.Moment.At)
		for range o.Runs {
			all = append(all, in)
			in.Moment.Seed++
		}
	}
	began := time.Now()
	// Hundreds of traces in one document are no help; the text is made of the report.
	quiet := o.Output == "text" || o.Runs > 1 && o.Output != "jsonl" && !o.Verbose
	runs, failed := work.Play(all, scenarios.Options{AllEvents: o.Verbose, Quiet: quiet})
	wall := time.Since(began)
	var groups [][]*story.Run // of each scenario, with different seeds
	for group := range slices.Chunk(runs, o.Runs) {
		if group = slices.DeleteFunc(group, func(r *story.Run) bool { return r == nil }); len(group) > 0 {
			groups = append(groups, group)
		}
	}
	if groups == nil {
		cli.Must(failed)
	}
	unsaved := cli.Checked(func() {
		o.HTML.Write(func(w io.Writer) { cli.Must(pages.HTML(w, shown(groups))) })
		o.JUnit.Write(func(w io.Writer) { cli.Must(story.JUnit(w, slices.Concat(groups...))) })
	})
	o.write(s, groups, wall)
	cli.Check(unsaved)
	cli.Must(failed)
	cli.Verdict(!slices.ContainsFunc(shown(groups), func(r *story.Run) bool { return !r.Passed }))
}

func (o *Run) write(s *cli.Streams, groups [][]*story.Run, wall time.Duration) {
	if o.Output == "film" {
		var films []*pages.Film
		for _, run := range shown(groups) {
			films = append(films, pages.FilmOf(run).Tell(run))
		}
		cli.WriteDocuments(s.Out, "json", films)
		return
	}
	if o.Output != "text" {
		out := s.Out
		if o.Output == "yaml" { // which would not read \u202e as JSON does
			out = cli.Exact(out, s.OutTerm)
		}
		cli.WriteDocuments(out, o.Output, o.documents(groups))
		return
	}
	style := s.Style(o.Color)
	style.Full = o.Verbose
	for i, g := range groups {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		if len(groups) > 1 { // two files may have scenarios of one name
			fmt.Fprintf(s.Out, "==> %s <==\n", g[0].Source)
		}
		if o.Runs > 1 {
			story.SpreadText(s.Out, g, wall, style)
			continue
		}
		if o.Verbose {
			story.WriteEvents(s.Out, g[0], style)
			fmt.Fprintln(s.Out)
		}
		story.Text(s.Out, g[0], style)
	}
}

// spread is the document of several runs of one scenario.
type spread struct {
	File     string              `json:"file,omitempty"` // where several scenarios were asked for
	Scenario string              `json:"scenario"`
	Seed     uint64              `json:"seed"`
	Runs     int                 `json:"runs"`
	Verdict  string              `json:"verdict"`
	Passed   int                 `json:"passed"`
	Figures  []story.Figure      `json:"figures"`
	Results  []*scenarios.Result `json:"results"`
}

// named is a result among others.
type named struct {
	File string `json:"file,omitempty"` // two files may have scenarios of one name
	Run  string `json:"run,omitempty"`  // the word that means it
	*scenarios.Result
}

// documents are what programs read. Several runs of a scenario are one document with the spread of every figure; as
// JSON lines, and for one run each, every run is a document of its own.
func (o *Run) documents(groups [][]*story.Run) (all []any) {
	for _, g := range groups {
		file := ""
		if len(groups) > 1 {
			file = g[0].File
		}
		if o.Runs == 1 || o.Output == "jsonl" {
			for _, run := range g {
				all = append(all, named{File: file, Result: run.Result})
			}
			continue
		}
		d := spread{File: file, Scenario: g[0].Result.Scenario, Seed: g[0].Seed, Runs: o.Runs, Verdict: scenarios.Pass,
			Figures: story.Spread(g)}
		for _, run := range g {
			if d.Results = append(d.Results, run.Result); run.Passed {
				d.Passed++
			} else {
				d.Verdict = scenarios.Fail
			}
		}
		all = append(all, d)
	}
	return all
}

// Compare is what `ksim compare` is asked.
type Compare struct {
	cli.Request
	Output, Color cli.Choice
	HTML          cli.File
}

// Do runs both scenarios, and shows what differs.
func (o *Compare) Do(s *cli.Streams, words []string) {
	work := cli.NewWork(s)
	loaded := o.LoadPart(words...)
	cli.Refuse(len(loaded) < 2, "compare: want two scenarios; files with Kubernetes objects count as one")
	o.HTML.Check(loaded)
	for i := range loaded {
		m := &loaded[i].Moment
		m.Seed = ptr.Deref(m.OwnSeed, m.Seed)
	}
	runs, err := work.Play(loaded, scenarios.Options{Quiet: true})
	cli.Must(err)
	c := story.Compare(runs[0], runs[1])
	o.HTML.Write(func(w io.Writer) { cli.Must(pages.Compare(w, c)) })
	s.Answer(o.Output, comparison{named{Run: c.A.Source, Result: c.A.Result},
		named{Run: c.B.Source, Result: c.B.Result}, c})
	story.CompareText(s.Out, c, s.Style(o.Color))
}

// comparison is `ksim compare -o json`.
type comparison struct {
	A named `json:"a"`
	B named `json:"b"`
	*story.Comparison
}
