package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// The commands in this file show what is built in: scenarios and topologies.

type listOptions struct {
	Theme, Level, Output cli.Choice
	Claim                string
	All, Drills          bool
}

// section is a group of scenarios under a heading: a chapter of the course, or a theme.
type section struct {
	heading string
	rows    []scenario.Summary
}

// Do lists the built-in scenarios.
func (o *listOptions) Do(s *cli.Streams, terms []string) error {
	all, err := scenario.Summaries()
	if err != nil {
		return cli.InternalError(err)
	}
	o.Claim = strings.ToUpper(o.Claim)
	if err := checkClaim(o.Claim, all); err != nil {
		return err
	}
	query := strings.Join(terms, " ")
	rows := o.filter(all, query)
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, rows)
	}
	if len(rows) == 0 {
		s.Note("no built-in scenario fits all of that%s", scenario.SuggestScenarios(query))
		return nil
	}

	onlyCourse := !o.All && !o.Drills && query == "" && o.Theme == "" && o.Level == "" && o.Claim == ""
	sections := byTheme(rows)
	if onlyCourse {
		sections = byChapter(rows)
	}
	if s.OutTerm {
		width := s.Style("auto").Width
		if s.Getenv("COLUMNS") == "" { // a table may be wider than a text
			width = max(width, s.Width)
		}
		writeSections(layout.Page{Writer: s.Out, Width: width}, sections)
	} else {
		writeFields(s.Out, sections)
	}
	if onlyCourse {
		s.Note("This is the course. ksim list --all shows all %d scenarios; ksim list etcd searches them.", len(all))
	}
	return nil
}

// checkClaim returns an error if a claim is given that no scenario has.
func checkClaim(claim string, all []scenario.Summary) error {
	var claims []string
	for _, summary := range all {
		claims = append(claims, summary.Claims...)
	}
	if claim == "" || slices.Contains(claims, claim) {
		return nil
	}
	slices.Sort(claims)
	return fmt.Errorf("--claim: no scenario has the claim %q%s; there are: %s", claim, source.Suggest(claim, claims),
		strings.Join(slices.Compact(claims), ", "))
}

// filter returns the scenarios that match the flags and the search terms.
func (o *listOptions) filter(all []scenario.Summary, query string) []scenario.Summary {
	rows := []scenario.Summary{}
	for _, summary := range all {
		switch {
		case o.Theme != "" && summary.Theme != string(o.Theme):
		case o.Level != "" && summary.Level != string(o.Level):
		case o.Claim != "" && !slices.Contains(summary.Claims, o.Claim):
		case o.Drills && !summary.Drill:
		case summary.Matches(query):
			rows = append(rows, summary)
		}
	}
	return rows
}

// byTheme groups scenarios that are sorted by theme.
func byTheme(rows []scenario.Summary) []section {
	var sections []section
	for i, row := range rows {
		if i == 0 || row.Theme != rows[i-1].Theme {
			sections = append(sections, section{heading: row.Theme})
		}
		last := &sections[len(sections)-1]
		last.rows = append(last.rows, row)
	}
	return sections
}

// byChapter returns the scenarios of the guide's chapters, in the guide's order.
func byChapter(all []scenario.Summary) []section {
	var sections []section
	for number, chapter := range scenario.Guide() {
		next := section{heading: fmt.Sprintf("%d. %s", number+1, chapter.Title)}
		for _, name := range slices.Concat(chapter.Lessons, chapter.Drills) {
			i := slices.IndexFunc(all, func(s scenario.Summary) bool { return s.Name == name })
			next.rows = append(next.rows, all[i])
		}
		sections = append(sections, next)
	}
	return sections
}

// writeFields writes the list for a program: a line of tab-separated fields for each scenario.
func writeFields(w io.Writer, sections []section) {
	for _, section := range sections {
		for _, r := range section.rows {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", r.Name, r.Level, r.Title, strings.Join(r.Claims, ","), r.Theme,
				r.Minutes, strings.Join(also(r), ","))
		}
	}
}

// also names the commands, besides run, that have something for the scenario.
func also(r scenario.Summary) (commands []string) {
	if r.Questions {
		commands = append(commands, "learn")
	}
	if r.Drill {
		commands = append(commands, "drill")
	}
	return commands
}

// writeSections writes the list for a person, with as many columns as leave room for the titles, and what to type next.
func writeSections(page layout.Page, sections []section) {
	table := [][]string{{"NAME", "LEVEL", "TIME", "ALSO", "CLAIMS", "TITLE"}}
	var rows []scenario.Summary
	for _, section := range sections {
		table = append(table, make([]string, 6), []string{section.heading})
		for _, r := range section.rows {
			table = append(table, []string{"  " + r.Name, r.Level, fmt.Sprintf("%3d min", r.Minutes),
				strings.Join(also(r), ", "), strings.Join(r.Claims, " "), r.Title})
		}
		rows = append(rows, section.rows...)
	}
	// chosen: a name takes 35 columns, and each other cell about 12; with 40 for the title, most need two lines
	shown := min(1+max(page.Width-75, 0)/12, len(table[0])-1)
	for i, row := range table {
		if len(row) > 1 { // not a heading
			table[i] = append(row[:shown:shown], row[len(row)-1])
		}
	}
	page.Table(table)
	fmt.Fprintln(page)
	if i := slices.IndexFunc(rows, func(r scenario.Summary) bool { return r.Questions }); i >= 0 {
		fmt.Fprintf(page, "To begin, with questions:  ksim learn %s\n", rows[i].Name)
	}
	if i := slices.IndexFunc(rows, func(r scenario.Summary) bool { return r.Drill }); i >= 0 {
		fmt.Fprintf(page, "To repair a cluster:       ksim drill %s\n", rows[i].Name)
	}
	fmt.Fprintf(page, "To see only what happens:  ksim run %s\n", rows[0].Name)
}

type topologyList struct{ Output cli.Choice }

// Do lists the built-in topologies.
func (o *topologyList) Do(s *cli.Streams, _ []string) error {
	all, err := cli.Examined(scenario.TopologyNames())
	if err != nil {
		return err
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, all)
	}
	suffixes := scenario.BalancerSuffixes()
	rows := [][]string{{"NAME", "MACHINES", "ETCD MEMBERS", "MAY FAIL", "THE API STOPS WITHOUT"}}
	for _, t := range all {
		fields := []string{t.Name, fmt.Sprint(len(t.Machines)), fmt.Sprint(t.Etcd.Members), fmt.Sprint(t.Etcd.MayFail),
			strings.Join(t.SinglePoints(), ",")}
		if !s.OutTerm {
			fmt.Fprintln(s.Out, strings.Join(append(fields, t.Title), "\t"))
		} else if !slices.ContainsFunc(suffixes, func(s [2]string) bool { return strings.HasSuffix(t.Name, s[0]) }) {
			rows = append(rows, fields)
		}
	}
	if s.OutTerm {
		page := layout.Page{Writer: s.Out, Width: s.Style("auto").Width}
		page.Table(rows)
		fmt.Fprint(s.Out, "\nAll except single have one load balancer. A suffix gives any of them another kind:\n\n")
		rows = [][]string{{"FOR EXAMPLE", "LOAD BALANCER"}}
		for _, suffix := range suffixes {
			rows = append(rows, []string{scenario.ExampleTopology + suffix[0], suffix[1]})
		}
		page.Table(rows)
		fmt.Fprint(s.Out, "\nDraw one:  ksim topology show stacked-3\n")
	}
	return nil
}

type topologyShow struct {
	File          []string
	Output, Color cli.Choice
}

// Do draws topologies.
func (o *topologyShow) Do(s *cli.Streams, args []string) error {
	args = slices.Concat(args, o.File)
	if len(args) == 0 {
		return errors.New("ksim topology show wants a topology: a name from ksim topology list, or -f FILE")
	}
	all, err := cli.Examined(args)
	if err != nil {
		return err
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, all)
	}
	for i, t := range all {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		story.TopologyText(s.Out, t, s.Style(o.Color))
		fmt.Fprintf(s.Out, "\nSee what users lose then:\n  ksim run lose --set topology=%s --set fail=%s\n",
			printable.Quoted(t.Name), t.Example())
	}
	return nil
}

type whyOptions struct {
	cli.Request
	At            *time.Duration // nil: the end
	Output, Color cli.Choice
	Verbose       bool
}

// whyDocument is `ksim why -o json`: the chain, the event asked about first.
type whyDocument struct {
	Scenario string    `json:"scenario"`
	Seed     uint64    `json:"seed"`
	Object   string    `json:"object"`
	Waits    string    `json:"waits,omitempty"` // what it waits for at that time
	Chain    []whyLink `json:"chain"`
	Before   []whyLink `json:"before,omitempty"` // how it was lost, if the chain tells why all is well again
}

type whyLink struct {
	runner.EventResult
	After   runner.Seconds `json:"after"`             // from this event to the one it explains
	Setting string         `json:"setting,omitempty"` // of the wait that began here
	Waited  runner.Seconds `json:"waited,omitempty"`
	Step    string         `json:"step,omitempty"` // the command that did it
}

// Do explains what has happened to an object.
func (o *whyOptions) Do(s *cli.Streams, args []string) error {
	work := cli.NewWork(s)
	loaded, err := o.LoadPart(args[0])
	if err != nil {
		return err
	}
	in := loaded[0]
	s.WarnOfSettings(in.Scenario)
	at := story.Never
	if o.At != nil || in.Moment.Timed {
		at = ptr.Deref(o.At, in.Moment.At)
	}
	in.Moment.At = 0 // what comes later may explain it
	runs, err := work.Play([]cli.Input{in}, runner.Options{Quiet: true, AllEvents: true})
	if err != nil {
		return cli.InternalError(err)
	}
	if err := in.CheckBegan(runs...); err != nil {
		return err
	}
	run := runs[0]
	a, err := run.Explain(args[1], at, o.Verbose)
	if err != nil {
		return err
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, whyDocument{Scenario: run.Name, Seed: run.Seed, Object: a.Object, Waits: a.Waits,
			Chain: whyLinks(run, a.Links), Before: whyLinks(run, a.Before)})
	}
	a.Write(s.Out, run, s.Style(o.Color))
	return nil
}

func whyLinks(run *story.Run, links []story.Link) []whyLink {
	chain := []whyLink{}
	for _, l := range links {
		e := l.Event
		event := runner.EventResult{Seq: uint64(e.Seq), T: runner.Seconds(l.T), Cause: uint64(e.Cause),
			Machine: e.Machine, Component: e.Component, Reason: e.Reason, Object: e.Object, Message: e.Message}
		chain = append(chain, whyLink{event, runner.Seconds(l.After), l.Setting, runner.Seconds(l.Waited),
			story.CommandOf(run, &e)})
	}
	return chain
}

type mergeOptions struct{ Output string }

// Do tells what the shards of a command have found.
func (o *mergeOptions) Do(s *cli.Streams, files []string) error {
	return studies.Merge(newRootCmd(s), files, o.Output)
}
