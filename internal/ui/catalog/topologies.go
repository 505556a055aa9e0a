package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// TopologyListOptions holds the options of `ksim topology list`.
type TopologyListOptions struct{ Output cli.EnumFlagValue }

// Do lists the built-in topologies.
func (o *TopologyListOptions) Do(s *cli.Streams, _ []string) error {
	all, err := cli.AnalyzeTopologies(scenario.TopologyNames())
	if err != nil {
		return err
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, all)
	}
	suffixes := scenario.BalancerSuffixes()
	rows := [][]string{{"NAME", "MACHINES", "ETCD MEMBERS", "MAY FAIL", "THE API STOPS WITHOUT"}}
	for _, t := range all {
		members, mayFail := fmt.Sprint(t.Etcd.Members), fmt.Sprint(t.Etcd.MayFail)
		if t.Managed { // the provider of a managed control plane does not reveal its etcd setup
			members, mayFail = "-", "-"
		}
		fields := []string{t.Name, fmt.Sprint(len(t.SelfManagedMachines())), members, mayFail, strings.Join(t.SinglePointOfFailureNames(), ",")}
		if !s.OutIsTerminal {
			fmt.Fprintln(s.Out, strings.Join(append(fields, t.Title), "\t"))
		} else if !slices.ContainsFunc(suffixes, func(s [2]string) bool { return strings.HasSuffix(t.Name, s[0]) }) {
			rows = append(rows, fields)
		}
	}
	if s.OutIsTerminal {
		page := layout.Page{Writer: s.Out, Width: s.Style("auto").Width}
		page.Table(rows)
		fmt.Fprint(s.Out, "\nA suffix gives any of them, except single and managed, another load balancer:\n\n")
		rows = [][]string{{"FOR EXAMPLE", "LOAD BALANCER"}}
		for _, suffix := range suffixes {
			rows = append(rows, []string{scenario.ExampleTopology + suffix[0], suffix[1]})
		}
		page.Table(rows)
		fmt.Fprint(s.Out, "\nDraw one:  ksim topology show stacked-3\n")
	}
	return nil
}

// TopologyShowOptions holds the options of `ksim topology show`.
type TopologyShowOptions struct {
	File          []string
	Output, Color cli.EnumFlagValue
}

// Do draws the topologies that args and o.File name.
func (o *TopologyShowOptions) Do(s *cli.Streams, args []string) error {
	args = slices.Concat(args, o.File)
	if len(args) == 0 {
		return errors.New("ksim topology show needs a topology: a name from ksim topology list, or -f FILE")
	}
	topologies, err := cli.LoadTopologies(args)
	if err != nil {
		return err
	}
	var all []*story.Topology
	for _, t := range topologies {
		cli.Warn(s.Err, t.Warnings)
		all = append(all, story.TopologyOf(t.Name, t.Title, t.Spec))
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, all)
	}
	for i, t := range all {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		story.WriteTopology(s.Out, t, s.Style(o.Color))
		fmt.Fprintf(s.Out, "\nSee the impact on users:\n  ksim run lose --set topology=%s --set fail=%s",
			printable.ShellQuote(t.Name), t.ExampleFaultTarget())
		for _, p := range topologies[i].ApplicationParams() {
			fmt.Fprintf(s.Out, " --set %s=%s", p.Name, printable.ShellQuote(p.Value))
		}
		fmt.Fprintln(s.Out)
	}
	return nil
}
