package scenarios_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
)

// accuracyPageIntro is the introduction of docs/accuracy.md. The %d is the number of simulated runs.
const accuracyPageIntro = `<!-- written by go test ./test/scenarios -run Accuracy -update, from testdata/measured.yaml -->
# How accurate ksim is

Real Kubernetes programs were made to fail, and what they did was recorded. ksim plays the same failures in its tests.
This page puts the times side by side, and begins with what does not agree. Times are counted from the failure. ksim's
are the least and the most of %d runs with different seeds.

Most failures were recorded only once, and all of them on one machine. [How it was measured](#how-it-was-measured) says
what was real. The scripts that made the recordings are not part of this project. To repeat a recording, use the
commands below on a cluster of your own. [Another page](latency.md#measured-and-simulated) compares the times of
requests and elections with distant zones and slow disks.
`

const deviationsSectionHeader = `
## Where ksim differs

Here what was measured lies outside of what ksim shows, or most of its range does. The largest differences come first.
Those below 0.1 s or 1 % are left out, because the measurements are not more precise.

| failure | | real programs | ksim |
|---|---|---|---|
`

// apiServerSection has figures that test/conformance checks.
const apiServerSection = `
## The API server

Generated requests, most of them invalid, were sent to real API servers: creates, updates, patches, deletes, lists and watches. Two sets
cover thirty common kinds; the set "other" has six more kinds, and other forms of seven. The tests in test/conformance replay them and
compare status codes, reasons, the paths of invalid fields and the returned objects. They do not compare messages, warnings or
managedFields. These are the cases in which ksim agrees:

| release | set of cases | without obsolete volume types | with obsolete volume types |
|---|---|---|---|
| v1.34.3 | first | 99.8% of 3938 | 100.0% of 92 |
| v1.34.3 | second | 99.6% of 3941 | 98.9% of 89 |
| v1.34.3 | other | 99.0% of 2902 | 100.0% of 111 |
| v1.30.3 | first | 98.8% of 3938 | 100.0% of 92 |
| v1.30.3 | second | 98.3% of 3941 | 98.9% of 89 |
| v1.25.3 | first | 97.3% of 3938 | 98.9% of 92 |
| v1.25.3 | second | 96.8% of 3941 | 98.9% of 89 |

ksim's validation was written with these cases at hand. On 4,030 new cases of the common kinds, which nobody had looked at, it agreed with
v1.34.3 in 99.7%, with v1.30.3 in 98.2% and with v1.25.3 in 97.0%. Expect less for kinds that no set covers, such as FlowSchemas: for many
of them only the metadata is validated. The set "other" began at 89.4%. tools/realapi makes and records more cases. Those that differ are
listed in test/conformance/testdata. Many are deliberate: old releases accept a StatefulSet with an invalid pod template, and ksim refuses
it. Where the recorded releases differ, the release in which the behavior changed was not checked against a real server.

The real kube-controller-manager and kube-scheduler run unchanged against ksim serve. Where they are installed, a test in test/integration
lets them create, update and delete a Deployment with a Service on simulated nodes.
`

const fewMeasurementsSectionHeader = `
## Where too little was measured

Here ksim's runs differ from each other by over a second more than the measurements do. So the real programs may vary as
much as ksim says, or they may always do what they did in the few runs that were measured.

| failure | | real programs | ksim |
|---|---|---|---|
`

const unmeasuredSectionHeader = `
## What has never been measured

ksim follows the source code and the documentation here. Nobody has compared it with a real cluster.

`

// deviationTableRow is a row of the accuracy page's first table, with the size of the deviation for sorting.
type deviationTableRow struct {
	deviation float64
	markdown  string
}

// renderPage returns the content of docs/accuracy.md.
func (m *realClusterMeasurements) renderPage(t *testing.T, simulated map[string]valueRange) string {
	t.Helper()
	var open, all strings.Builder
	var differ []deviationTableRow
	for _, r := range m.Recordings {
		link := fmt.Sprintf("[%s](#%s)", r.Title, markdownAnchor(r.Title))
		fmt.Fprintf(&all, "\n### %s\n\n", r.Title)
		m.writeReproductionSteps(t, &all, &r)
		all.WriteString("\n| | real programs | ksim |\n|---|---|---|\n")
		for _, f := range r.Figures {
			k, found := simulated[r.Scenario+"\t"+f.What]
			require.True(t, found, "%s lacks %q: go test ./test/scenarios -run Accuracy -update", r.Scenario, f.What)
			row := fmt.Sprintf("%s | %s | %s |\n", f.What, f.formatMeasured(), f.formatRange(k))
			fmt.Fprintf(&all, "| %s", row)
			if f.differsFromSimulation(k) {
				differ = append(differ, deviationTableRow{f.relativeDeviation(k), fmt.Sprintf("| %s | %s", link, row)})
			} else if f.excessSimulatedSpread(k) > 1 {
				fmt.Fprintf(&open, "| %s | %s", link, row)
			}
		}
	}
	var page strings.Builder
	fmt.Fprintf(&page, accuracyPageIntro, accuracyPageRunCount)
	page.WriteString(deviationsSectionHeader)
	slices.SortStableFunc(differ, func(a, b deviationTableRow) int { return cmp.Compare(b.deviation, a.deviation) })
	for _, d := range differ {
		page.WriteString(d.markdown)
	}
	page.WriteString(m.renderFailedExpectations(simulated))
	page.WriteString(m.renderOutputComparison(t) + apiServerSection + fewMeasurementsSectionHeader + open.String() + unmeasuredSectionHeader)
	for _, never := range m.Never {
		fmt.Fprintf(&page, "- %s\n", never)
	}
	page.WriteString("\n## All measurements\n" + all.String())
	m.writeAppendix(&page)
	return page.String()
}

// renderFailedExpectations lists the recordings' expectations that fail in some simulated runs.
func (m *realClusterMeasurements) renderFailedExpectations(simulated map[string]valueRange) string {
	text := ""
	for _, r := range m.Recordings {
		for _, name := range slices.Sorted(maps.Keys(simulated)) {
			if expectation, found := strings.CutPrefix(name, r.Scenario+"\t"+failedExpectationPrefix); found {
				runs := simulated[name]
				text += fmt.Sprintf("| [%s](#%s) | %s | %g of %g |\n", r.Title, markdownAnchor(r.Title), expectation, runs.low, runs.high)
			}
		}
	}
	if text == "" {
		return ""
	}
	return "\nSome of ksim's runs do not even keep what its own tests expect after these failures:\n\n" +
		"| failure | expectation | runs |\n|---|---|---|\n" + text
}

// writeReproductionSteps describes how a recording was made and how to repeat it.
func (m *realClusterMeasurements) writeReproductionSteps(t *testing.T, page *strings.Builder, r *realClusterExperiment) {
	t.Helper()
	known := slices.ContainsFunc(m.Setups, func(s measurementSetup) bool { return s.Name == r.Setup })
	require.True(t, known, "%s: there is no setup %q", r.Scenario, r.Setup)
	fmt.Fprintf(page, "- Measured in %s, with the setup [%s](#setup-%s)\n", r.Runs, r.Setup, markdownAnchor(r.Setup))
	fmt.Fprintf(page, "- On a cluster of your own: %s\n", r.Repeat)
	fmt.Fprintf(page, "- In ksim: `ksim run test/scenarios/testdata/truth/%s.yaml --runs %d`\n", r.Scenario, accuracyPageRunCount)
	if r.Note != "" {
		fmt.Fprintf(page, "- %s\n", r.Note)
	}
}

// writeAppendix describes the recordings without timings, the more detailed figures, and the measurement setups.
func (m *realClusterMeasurements) writeAppendix(page *strings.Builder) {
	page.WriteString("\n### Without times\n\nThese were recorded, too, and ksim's tests play them:\n\n")
	for _, r := range m.Alike {
		fmt.Fprintf(page, "- %s (`test/scenarios/testdata/truth/%s.yaml`)\n", r.What, r.Scenario)
	}
	page.WriteString("\nThe same recordings have finer figures, such as when haproxy notices a dead API server.\n" +
		"`sim/cluster/testdata/truth.tsv` lists them with what was measured, and with the limits of ksim's tests.\n" +
		"`go test ./sim/cluster -run Timeline -v` prints what ksim comes to.\n\n## How it was measured\n")
	for _, s := range m.Setups {
		fmt.Fprintf(page, "\n### Setup: %s\n\n%s. %s\n", s.Name, s.Programs, s.How)
	}
}

// renderOutputComparison reports how many recorded commands print different output in ksim.
func (m *realClusterMeasurements) renderOutputComparison(t *testing.T) string {
	t.Helper()
	text := "\nOf the commands whose output was recorded, these print something else in ksim, apart from names,\n" +
		"ages, addresses and IDs. " +
		"[Another page](fidelity.md#recorded-outputs-that-differ-here) says what they print.\n\n" +
		"| | other output | recorded | to see the differences |\n|---|---|---|---|\n"
	for _, r := range []shellRecording{kubectlRecording(), deadNodeRecording(), offlineKubectlRecording()} {
		all := 0
		for _, c := range r.read(t) {
			if c.output != "" && !r.excludedCommands.MatchString(c.command) {
				all++
			}
		}
		text += fmt.Sprintf("| %s | %d | %d | `go test ./test/scenarios -v -run RecordedCommands/%s$ -recorded all` |\n",
			r.description, len(knowndiff.Read(t, r.knownDifferences())), all, strings.TrimPrefix(r.dir, "testdata/recorded/"))
	}
	const etcdctl = "../../sim/shell/etcdctl/"
	differences := knowndiff.Read(t, etcdctl+"testdata/recorded.differences")
	outputs, err := filepath.Glob(etcdctl + "testdata/recorded/*.txt")
	require.NoError(t, err)
	return text + fmt.Sprintf("| etcdctl and etcdutl v3.6 with three members | %d | %d | "+
		"`go test ./sim/shell/etcdctl -v -recorded all` |\n", len(differences), len(outputs))
}

// markdownAnchor returns the Markdown link anchor for a heading.
func markdownAnchor(heading string) string {
	var name strings.Builder
	for _, r := range strings.ToLower(heading) {
		switch {
		case r == ' ':
			name.WriteByte('-')
		case r == '-' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			name.WriteRune(r)
		}
	}
	return name.String()
}

// formatMeasured returns the table cell with the figure's values from the real programs.
func (m *measuredMetric) formatMeasured() string {
	text := m.formatRange(valueRange{m.Real[0], m.Real[len(m.Real)-1]})
	if m.N > 1 {
		text += fmt.Sprintf(" (%d times)", m.N)
	}
	return text
}

// formatRange formats a range of values, such as "43.1 to 53 s".
func (m *measuredMetric) formatRange(k valueRange) string {
	text := formatNumber(k.low)
	if most := formatNumber(k.high); most != text {
		text += " to " + most
	}
	if m.isCount() {
		return text
	}
	return text + " s"
}

// formatNumber rounds a number to two decimals if it is below 10, and to one decimal otherwise.
func formatNumber(value float64) string {
	digits := 10.0
	if value < 10 {
		digits = 100
	}
	return strconv.FormatFloat(math.Round(value*digits)/digits, 'f', -1, 64)
}
