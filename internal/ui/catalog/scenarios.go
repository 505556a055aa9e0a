// Package catalog implements the commands that show what is built into ksim: ksim list, ksim topology list and ksim
// topology show. They simulate nothing.
package catalog

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/cli"
)

// ListOptions holds the options of `ksim list`.
type ListOptions struct {
	Theme, Level, Output cli.EnumFlagValue
	DemonstratedClaim    string
	All, Drills          bool
}

// scenarioGroup is a group of scenarios under a heading: a chapter of the course, or a theme.
type scenarioGroup struct {
	heading string
	rows    []scenario.Summary
}

// Do lists the built-in scenarios.
func (o *ListOptions) Do(s *cli.Streams, terms []string) error {
	all, err := scenario.Summaries()
	if err != nil {
		return cli.InternalError(err)
	}
	o.DemonstratedClaim = strings.ToUpper(o.DemonstratedClaim)
	if err := checkClaimFilter(o.DemonstratedClaim, all); err != nil {
		return err
	}
	query := strings.Join(terms, " ")
	rows := o.filter(all, query)
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, rows)
	}
	if len(rows) == 0 {
		s.PrintNote("no built-in scenario matches all filters%s", scenario.SuggestScenarios(query))
		return nil
	}

	onlyCourse := !o.All && !o.Drills && query == "" && o.Theme == "" && o.Level == "" && o.DemonstratedClaim == ""
	sections := groupByTheme(rows)
	if onlyCourse {
		sections = groupByChapter(rows)
	}
	if s.OutIsTerminal {
		width := s.Style("auto").Width
		if s.Getenv("COLUMNS") == "" { // use the full terminal width, which may exceed the limit for prose
			width = max(width, s.Width)
		}
		writeSections(layout.Page{Writer: s.Out, Width: width}, sections)
	} else {
		writeTabSeparated(s.Out, sections)
	}
	if onlyCourse {
		s.PrintNote("This is the course. ksim list --all shows all %d scenarios; ksim list etcd searches them.", len(all))
	}
	return nil
}

// checkClaimFilter validates the value of --claim, the ID of a statement about Kubernetes in docs/claims.md. It returns an error if the
// value is set but no scenario demonstrates that statement.
func checkClaimFilter(claim string, all []scenario.Summary) error {
	var claims []string
	for _, summary := range all {
		claims = append(claims, summary.ClaimIDs...)
	}
	if claim == "" || slices.Contains(claims, claim) {
		return nil
	}
	slices.Sort(claims)
	return fmt.Errorf("--claim: no scenario has the claim %q%s; available: %s", claim, source.SuggestClosestWord(claim, claims),
		strings.Join(slices.Compact(claims), ", "))
}

// filter returns the scenarios that match the flags and the search terms.
func (o *ListOptions) filter(all []scenario.Summary, query string) []scenario.Summary {
	rows := []scenario.Summary{}
	for _, summary := range all {
		switch {
		case o.Theme != "" && summary.Theme != string(o.Theme):
		case o.Level != "" && summary.Level != string(o.Level):
		case o.DemonstratedClaim != "" && !slices.Contains(summary.ClaimIDs, o.DemonstratedClaim):
		case o.Drills && !summary.Drill:
		case summary.Matches(query):
			rows = append(rows, summary)
		}
	}
	return rows
}

// groupByTheme groups scenarios that are sorted by theme.
func groupByTheme(rows []scenario.Summary) []scenarioGroup {
	var sections []scenarioGroup
	for i, row := range rows {
		if i == 0 || row.Theme != rows[i-1].Theme {
			sections = append(sections, scenarioGroup{heading: row.Theme})
		}
		last := &sections[len(sections)-1]
		last.rows = append(last.rows, row)
	}
	return sections
}

// groupByChapter returns the scenarios of the guide's chapters, in the guide's order.
func groupByChapter(all []scenario.Summary) []scenarioGroup {
	var sections []scenarioGroup
	for number, chapter := range scenario.GuideChapters() {
		next := scenarioGroup{heading: fmt.Sprintf("%d. %s", number+1, chapter.Title)}
		for _, name := range chapter.Scenarios() {
			i := slices.IndexFunc(all, func(s scenario.Summary) bool { return s.Name == name })
			next.rows = append(next.rows, all[i])
		}
		sections = append(sections, next)
	}
	return sections
}

// writeTabSeparated writes machine-readable output: one line of tab-separated fields per scenario.
func writeTabSeparated(w io.Writer, sections []scenarioGroup) {
	for _, section := range sections {
		for _, r := range section.rows {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", r.Name, r.Level, r.Title, strings.Join(r.ClaimIDs, ","), r.Theme,
				r.DurationMinutes, strings.Join(applicableSubcommands(r), ","))
		}
	}
}

// applicableSubcommands returns the commands other than run that apply to the scenario.
func applicableSubcommands(r scenario.Summary) (commands []string) {
	if r.Questions {
		commands = append(commands, "learn")
	}
	if r.Drill {
		commands = append(commands, "drill")
	}
	return commands
}

// writeSections writes the human-readable list, with as many columns as leave room for the titles, followed by
// suggested commands.
func writeSections(page layout.Page, sections []scenarioGroup) {
	table := [][]string{{"NAME", "LEVEL", "TIME", "ALSO", "CLAIMS", "TITLE"}}
	var rows []scenario.Summary
	for _, section := range sections {
		table = append(table, make([]string, 6), []string{section.heading})
		for _, r := range section.rows {
			table = append(table, []string{"  " + r.Name, r.Level, fmt.Sprintf("%3d min", r.DurationMinutes),
				strings.Join(applicableSubcommands(r), ", "), strings.Join(r.ClaimIDs, " "), r.Title})
		}
		rows = append(rows, section.rows...)
	}
	// A heuristic: a name takes 35 columns, the title needs 40 to fit on two lines, and other cells take about 12.
	shown := min(1+max(page.Width-75, 0)/12, len(table[0])-1)
	for i, row := range table {
		if len(row) > 1 { // not a heading
			table[i] = append(row[:shown:shown], row[len(row)-1])
		}
	}
	page.Table(table)
	fmt.Fprintln(page)
	if i := slices.IndexFunc(rows, func(r scenario.Summary) bool { return r.Questions }); i >= 0 {
		fmt.Fprintf(page, "To start with questions:   ksim learn %s\n", rows[i].Name)
	}
	if i := slices.IndexFunc(rows, func(r scenario.Summary) bool { return r.Drill }); i >= 0 {
		fmt.Fprintf(page, "To repair a cluster:       ksim drill %s\n", rows[i].Name)
	}
	fmt.Fprintf(page, "To see only what happens:  ksim run %s\n", rows[0].Name)
}
