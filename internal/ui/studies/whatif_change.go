package studies

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/internal/host/files"
	"ksim/internal/host/version"
	"ksim/internal/plan/change"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// reportsFindings reports whether the output is a list of findings instead of the tables of all cases.
func (o *WhatifOptions) reportsFindings() bool {
	return len(o.Change) > 0 || o.Output == "markdown" || o.Output == "sarif"
}

// validateChange checks that --change and the output formats that list findings are not combined with incompatible flags.
func (o *WhatifOptions) validateChange() error {
	pipes := 0
	for _, file := range slices.Concat(o.Filename, o.Change) {
		if file == stdinPath {
			pipes++
		}
	}
	switch {
	case len(o.Change) > 0 && len(o.Filename) == 0 && o.MadeUpNodes == "" && o.Context == "":
		return errors.New("--change: want a cluster to apply it to: -f with a dump, --context, or --nodes 3x2")
	case pipes > 1:
		return errors.New("standard input can be read only once; want files for all but one of -f and --change")
	case o.Maintenance && len(o.Change) > 0:
		return errors.New("--change: not with --maintenance; to plan the upgrade of the changed cluster, add the manifests with -f")
	case o.Maintenance && o.reportsFindings():
		return errors.New("--output: want table or json with --maintenance")
	}
	return nil
}

// applyChange returns the cluster with the manifests of --change on top, or the cluster itself if there are none.
func (o *WhatifOptions) applyChange(c *scenario.ClusterCopy) (*scenario.ClusterCopy, error) {
	if len(o.Change) == 0 {
		return c, nil
	}
	var files []scenario.Source
	for _, word := range o.Change {
		from, err := cli.ReadFile(word, "manifests, such as the output of helm template")
		if err != nil {
			return nil, err
		}
		files = append(files, from)
	}
	o.changeDigest = digestOfFiles(files)
	return c.WithChange(files)
}

// disruptionsForFindings returns the losses and drains that are worth simulating in the original or the changed cluster. It leaves
// out pairs of nodes unless --require needs them. untried holds the cases of the changed cluster that are left out because it is large.
func (o *WhatifOptions) disruptionsForFindings(original, changed *scenario.ClusterCopy) (all []whatif.Disruption, untried whatif.Untried, err error) {
	relevant, untried, err := o.relevantDisruptions(changed)
	if err != nil {
		return nil, untried, err
	}
	if original != changed {
		before, _, err := o.relevantDisruptions(original)
		if err != nil {
			return nil, untried, err
		}
		relevant = append(relevant, before...)
	}
	for _, e := range relevant {
		if (len(o.Require) > 0 || o.reportsOutageAfterLossOf(e.Target)) && !slices.Contains(all, e) {
			all = append(all, e)
		}
	}
	isTried := func(target string) bool {
		return slices.Contains(all, whatif.Disruption{Action: "lose", Target: target})
	}
	untried.Nodes = slices.DeleteFunc(untried.Nodes, isTried)
	untried.Pairs = slices.DeleteFunc(untried.Pairs, func(pair string) bool { return len(o.Require) == 0 || isTried(pair) })
	return all, untried, nil
}

// reportsOutageAfterLossOf reports whether an outage after losing target counts as a finding. If target is several nodes at once, it counts
// only if --lose names that combination.
func (o *WhatifOptions) reportsOutageAfterLossOf(target string) bool {
	return !strings.Contains(target, ",") || slices.Contains(o.Lose, target)
}

// withoutHarmlessCases splits the losses and drains into those to simulate and those to skip, because they cannot reveal a
// problem caused by --change. It skips nothing if the user has given --lose, --drain or --require.
func (o *WhatifOptions) withoutHarmlessCases(events []whatif.Disruption,
	weakNodes func() (*whatif.WeakNodes, error)) (kept, skipped []whatif.Disruption, err error) {
	if len(o.Change) == 0 || len(o.Require)+len(o.Lose)+len(o.Drain) > 0 {
		return events, nil, nil
	}
	weak, err := weakNodes()
	if err != nil {
		return nil, nil, cli.InternalError(err)
	}
	for _, e := range events {
		if weak.CanHarmAnyWorkload(e) {
			kept = append(kept, e)
		} else {
			skipped = append(skipped, e)
		}
	}
	return kept, skipped, nil
}

// findings returns the availability problems that --change introduces or worsens. Without --change, it returns the cluster's existing
// problems. report holds the results for the changed cluster. files names the input files, for the commands that reproduce the runs.
func (o *WhatifOptions) findings(runs *whatifRuns, original, changed *scenario.ClusterCopy, files []string, report *whatif.Report,
	skipped []whatif.Disruption) (*change.Result, error) {
	added := strings.Join(o.Add, ",")
	options := change.Options{
		ObserveFor: o.For,
		Skipped:    skipped,
		RequireAll: len(o.Require) > 0,
		Strict:     o.Strict,
		Command: func(e whatif.Disruption) string {
			e.AddNodes = added
			return whatifCommand(changed, files, e, DefaultObservationTime)
		},
		Simulator: runs,
	}
	for _, c := range report.Cases {
		if !o.reportsOutageAfterLossOf(c.Lost) {
			options.RequirementOnlyResults = append(options.RequirementOnlyResults, c)
		}
	}
	if len(o.Change) == 0 {
		result := change.Weaknesses(changed, report, options)
		result.Notes = append(result.Notes, describeLongerRuns(report)...)
		return result, nil
	}
	result, err := change.Check(original, changed, report, options)
	if err != nil {
		return nil, baselineError(err)
	}
	result.Notes = append(result.Notes, describeLongerRuns(report)...)
	if len(result.Findings) > 0 && slices.Contains(files, stdinPath) {
		result.Notes = append(result.Notes, "The commands read standard input, so pipe the same manifests into them.")
	}
	return result, nil
}

// writeFindings prints the findings in the format that --output selects. It returns the status ExitFailed if result.Failed() is true.
func (o *WhatifOptions) writeFindings(s *cli.Streams, changed *scenario.ClusterCopy, result *change.Result, report *whatif.Report) error {
	var err error
	switch o.Output {
	case "json":
		err = cli.WriteJSON(s.Out, result.WithReport(report))
	case "html":
		err = o.writeChangeHTML(s.Out, changed, result, report)
	case "markdown":
		_, err = io.WriteString(s.Out, result.Markdown())
	case "sarif":
		locate := func(l change.Location) (string, int) {
			return locateInRepository(l, o.fileForUnlocatedFindings(changed))
		}
		err = cli.WriteJSON(s.Out, result.SARIF(version.Current(), locate))
	default:
		result.WriteText(layout.Page{Writer: s.Out, Width: max(s.Style("auto").Width, 60)})
	}
	if err != nil {
		return err
	}
	if !result.Failed() {
		return nil
	}
	if o.Output == "json" || o.Output == "html" || o.Output == "markdown" || o.Output == "sarif" {
		s.PrintNote("%s", result.Verdict()) // the output usually goes to a file, and the log of the job should say why it failed
	}
	return cli.ExitStatus(cli.ExitFailed)
}

// fileForUnlocatedFindings returns the file at which code scanning shows findings that have no place in a manifest: the change, or else
// the dump, or else the first input. For a folder, it returns the largest file in it. It returns "" if that input is no file.
func (o *WhatifOptions) fileForUnlocatedFindings(changed *scenario.ClusterCopy) string {
	inputs := slices.Concat(o.Change, o.Filename)
	if len(inputs) == 0 {
		return ""
	}
	path := inputs[0]
	if len(o.Change) == 0 && slices.Contains(o.Filename, changed.DumpFile()) {
		path = changed.DumpFile()
	}
	if path == stdinPath {
		return ""
	}
	if inFolder := files.InputPathsInFolder(path); len(inFolder) > 0 {
		return slices.MaxFunc(inFolder, func(a, b string) int { return cmp.Compare(fileSize(a), fileSize(b)) })
	}
	return path
}

// fileSize returns the size of a file in bytes, or 0 if it is unknown.
func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// locateInRepository returns the file and line at which code scanning should show a location, relative to the working
// directory. Rendered manifests are rarely in a repository, so a Helm template is preferred, although its line is not known.
// The zero location is shown in defaultFile.
func locateInRepository(l change.Location, defaultFile string) (path string, line int) {
	if template := findHelmTemplate(l.HelmSource); template != "" {
		return filepath.ToSlash(template), 1
	}
	if l.File == change.StandardInput && l.HelmSource != "" {
		return l.HelmSource, 1
	}
	path = cmp.Or(l.File, defaultFile)
	if workingDir, err := os.Getwd(); err == nil && filepath.IsAbs(path) {
		if relative, err := filepath.Rel(workingDir, path); err == nil {
			path = relative
		}
	}
	return filepath.ToSlash(filepath.Clean(cmp.Or(path, change.StandardInput))), l.Line
}

// findHelmTemplate returns the path of the template that a "# Source:" comment names, or "" if there is no single one. The
// comment begins with the chart's name. The chart may be the working directory, or up to three levels below it.
func findHelmTemplate(source string) string {
	chart, inChart, found := strings.Cut(source, "/")
	if !found || !filepath.IsLocal(source) {
		return ""
	}
	for _, pattern := range []string{source, "*/" + source, "*/*/" + source, inChart, "*/" + inChart, "*/*/" + inChart} {
		matches, _ := filepath.Glob(filepath.FromSlash(pattern)) // a malformed pattern matches nothing
		matches = slices.DeleteFunc(matches, func(path string) bool {
			return nameOfChart(strings.TrimSuffix(path, filepath.FromSlash(inChart))) != chart
		})
		if len(matches) == 1 {
			return matches[0]
		}
	}
	return ""
}

// nameOfChart returns the name in a folder's Chart.yaml, or the name of the folder if that cannot be read.
func nameOfChart(folder string) string {
	var chart struct{ Name string }
	text, err := os.ReadFile(filepath.Join(folder, "Chart.yaml"))
	if err != nil || yaml.Unmarshal(text, &chart) != nil {
		return filepath.Base(folder)
	}
	return chart.Name
}
