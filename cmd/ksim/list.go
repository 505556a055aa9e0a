package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/cmd/ksim/cli"
	"ksim/cmd/ksim/story"
	"ksim/cmd/ksim/story/layout"
	"ksim/cmd/ksim/story/printable"
	"ksim/cmd/ksim/studies"
	"ksim/scenarios"
	"ksim/scenarios/source"
)

// The commands in this file show what is built in: scenarios and topologies.

type listOptions struct {
	Theme, Level, Output cli.Choice
	Claim                string
}

// Do lists the built-in scenarios.
func (o *listOptions) Do(s *cli.Streams, _ []string) {
	o.Claim = strings.ToUpper(o.Claim)
	all, err := scenarios.Summaries()
	cli.Must(err)
	rows, claims := []scenarios.Summary{}, []string{}
	for _, c := range all {
		claims = append(claims, c.Claims...)
		if strings.HasPrefix(c.Theme, string(o.Theme)) && strings.HasPrefix(c.Level, string(o.Level)) &&
			(o.Claim == "" || slices.Contains(c.Claims, o.Claim)) {
			rows = append(rows, c)
		}
	}
	slices.Sort(claims)
	cli.Refuse(o.Claim != "" && !slices.Contains(claims, o.Claim),
		"--claim: no scenario has the claim %q%s; there are: %s", o.Claim,
		source.Suggest(o.Claim, claims), strings.Join(slices.Compact(claims), ", "))
	s.Answer(o.Output, rows)
	switch {
	case len(rows) == 0:
		s.Note("no built-in scenario fits all of that")
	case s.OutTerm:
		width := s.Style("auto").Width
		if s.Getenv("COLUMNS") == "" { // a table may be wider than a text
			width = max(width, s.Width)
		}
		writeCourse(layout.Page{Writer: s.Out, Width: width}, rows)
	default:
		for _, r := range rows {
			fmt.Fprintf(s.Out, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", r.Name, r.Level, r.Title, strings.Join(r.Claims, ","), r.Theme,
				r.Minutes, strings.Join(also(r), ","))
		}
	}
}

// also names the commands, besides run, that have something for the scenario.
func also(r scenarios.Summary) (commands []string) {
	if r.Questions {
		commands = append(commands, "learn")
	}
	if r.Drill {
		commands = append(commands, "drill")
	}
	return commands
}

// writeCourse writes the list for a person, with as many columns as leave room for the titles, and what to type next.
func writeCourse(page layout.Page, rows []scenarios.Summary) {
	table := [][]string{{"NAME", "LEVEL", "TIME", "ALSO", "CLAIMS", "TITLE"}}
	theme := ""
	for _, r := range rows {
		if r.Theme != theme {
			theme = r.Theme
			table = append(table, make([]string, 6), []string{theme, "", "", "", "", ""})
		}
		table = append(table, []string{"  " + r.Name, r.Level, fmt.Sprintf("%3d min", r.Minutes), strings.Join(also(r), ", "),
			strings.Join(r.Claims, " "), r.Title})
	}
	// chosen: a name takes 35 columns, and each other cell about 12; with 40 for the title, most need two lines
	shown := min(1+max(page.Width-75, 0)/12, len(table[0])-1)
	for i, row := range table {
		table[i] = append(row[:shown:shown], row[len(row)-1])
	}
	page.Table(table)
	fmt.Fprintln(page)
	if i := slices.IndexFunc(rows, func(r scenarios.Summary) bool { return r.Questions }); i >= 0 {
		fmt.Fprintf(page, "To begin, with questions:  ksim learn %s\n", rows[i].Name)
	}
	if i := slices.IndexFunc(rows, func(r scenarios.Summary) bool { return r.Drill }); i >= 0 {
		fmt.Fprintf(page, "To repair a cluster:       ksim drill %s\n", rows[i].Name)
	}
	fmt.Fprintf(page, "To see only what happens:  ksim run %s\n", rows[0].Name)
}

type topologyList struct{ Output cli.Choice }

// Do lists the built-in topologies.
func (o *topologyList) Do(s *cli.Streams, _ []string) {
	all := cli.Examined(scenarios.TopologyNames())
	s.Answer(o.Output, all)
	suffixes := scenarios.BalancerSuffixes()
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
			rows = append(rows, []string{scenarios.ExampleTopology + suffix[0], suffix[1]})
		}
		page.Table(rows)
		fmt.Fprint(s.Out, "\nDraw one:  ksim topology show stacked-3\n")
	}
}

type topologyShow struct {
	File          []string
	Output, Color cli.Choice
}

// Do draws topologies.
func (o *topologyShow) Do(s *cli.Streams, args []string) {
	args = slices.Concat(args, o.File)
	cli.Refuse(len(args) == 0, "ksim topology show wants a topology: a name from ksim topology list, or -f FILE")
	all := cli.Examined(args)
	s.Answer(o.Output, all)
	for i, t := range all {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		story.TopologyText(s.Out, t, s.Style(o.Color))
		fmt.Fprintf(s.Out, "\nSee what users lose then:\n  ksim run lose --set topology=%s --set fail=%s\n",
			printable.Quoted(t.Name), t.Example())
	}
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
	scenarios.EventResult
	After   scenarios.Seconds `json:"after"`             // from this event to the one it explains
	Setting string            `json:"setting,omitempty"` // of the wait that began here
	Waited  scenarios.Seconds `json:"waited,omitempty"`
	Step    string            `json:"step,omitempty"` // the command that did it
}

// Do explains what has happened to an object.
func (o *whyOptions) Do(s *cli.Streams, args []string) {
	work := cli.NewWork(s)
	in := o.LoadPart(args[0])[0]
	s.WarnOfSettings(in.Scenario)
	at := story.Never
	if o.At != nil || in.Moment.Timed {
		at = ptr.Deref(o.At, in.Moment.At)
	}
	in.Moment.At = 0 // what comes later may explain it
	runs, err := work.Play([]cli.Input{in}, scenarios.Options{Quiet: true, AllEvents: true})
	cli.Must(err)
	cli.Check(in.CheckBegan(runs...))
	run := runs[0]
	a := cli.Got(run.Explain(args[1], at, o.Verbose))
	s.Answer(o.Output, whyDocument{run.Name, run.Seed, a.Object, a.Waits, whyLinks(run, a.Links), whyLinks(run, a.Before)})
	a.Write(s.Out, run, s.Style(o.Color))
}

func whyLinks(run *story.Run, links []story.Link) []whyLink {
	chain := []whyLink{}
	for _, l := range links {
		e := l.Event
		event := scenarios.EventResult{Seq: uint64(e.Seq), T: scenarios.Seconds(l.T), Cause: uint64(e.Cause),
			Machine: e.Machine, Component: e.Component, Reason: e.Reason, Object: e.Object, Message: e.Message}
		chain = append(chain, whyLink{event, scenarios.Seconds(l.After), l.Setting, scenarios.Seconds(l.Waited),
			story.CommandOf(run, &e)})
	}
	return chain
}

type mergeOptions struct{ Output string }

// Do tells what the shards of a command have found.
func (o *mergeOptions) Do(s *cli.Streams, files []string) {
	studies.Merge(newRootCmd(s), files, o.Output)
}
