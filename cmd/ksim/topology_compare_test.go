package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"mvdan.cc/sh/v3/shell"

	"ksim/internal/plan/matrix"
	"ksim/internal/plan/outage"
	"ksim/internal/plan/review"
	"ksim/internal/report/theme"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// conclusionEvidenceChecks defines, for each kind of conclusion, what the runs that it cites must show. The lost argument
// returns the fraction of a probe's requests that failed in one of those runs.
var conclusionEvidenceChecks = []struct {
	textPattern *regexp.Regexp
	holdsInRuns func(lost func(run int, probe string) float64) bool
}{
	{regexp.MustCompile(`^For API writes, cp-1 is the main cause of downtime: `),
		func(lost func(int, string) float64) bool { return lost(0, "write") > 0.5 }},
	{regexp.MustCompile(`^For the application, the whole site is the main cause .* only in combination cost`),
		func(lost func(int, string) float64) bool { return lost(0, "app") > 0.5 && lost(1, "app") > 0.1 }},
	{regexp.MustCompile(`^In \S+, the order of failures matters\. .* of requests to the application fail until repair; .* none\.$`),
		func(lost func(int, string) float64) bool { return lost(0, "app") > 0.1 && lost(1, "app") < 0.05 }},
	{regexp.MustCompile(`^In .*, it is not enough to replace the disk of cp-1: .* Everything written after that backup is lost`),
		func(lost func(int, string) float64) bool { return lost(0, "write") > 0.9 }},
	{regexp.MustCompile(`^For the application, worker-1 is the main cause of downtime: .* in pair.yaml`),
		func(lost func(int, string) float64) bool { return lost(0, "app") > 0.5 }},
	{regexp.MustCompile(`^In pair.yaml, it is not enough to replace the disk of worker-1: .* the application do not work again`),
		func(lost func(int, string) float64) bool { return lost(0, "app") > 0.9 }},
	{regexp.MustCompile(`^In pair.yaml, a hanging haproxy on lb-1 is worse than the loss of that machine: 100% of API writes`),
		func(lost func(int, string) float64) bool { return lost(0, "write") > 0.5 && lost(1, "write") < 0.05 }},
	{regexp.MustCompile(`is without API writes for [\d to]+ minutes a year; its policy allows 10\.$`),
		func(lost func(int, string) float64) bool { return lost(0, "write") > 0.5 }},
	{regexp.MustCompile(`is without API writes until repair, 4 h, and for \d+ s after that, when the disk of cp-1 fails; .* 5 min\.$`),
		func(lost func(int, string) float64) bool { return lost(0, "write") > 0.5 }},
}

// Every conclusion of a comparison is supported by the runs that it cites, and a policy violation sets the exit status.
func TestConclusionsHoldInCitedRuns(t *testing.T) {
	thorough.SkipUnlessAll(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("small.yaml", []byte("cluster: {topology: single, workers: 2}\n"+
		"policy: {write: {minutesPerYear: 10, recovery: 5m}, app: {minutesPerYear: 1000, recovery: 3h}}\n"), 0o644))
	require.NoError(t, os.WriteFile("pair.yaml", []byte("cluster: {topology: single, workers: 1, loadBalancer: {count: 2}}\n"),
		0o644))
	run := func(status int, args []string, into any) {
		t.Helper()
		var out, errors bytes.Buffer
		s := bufferedStreams()
		s.Out, s.Err = &out, &errors
		require.Equal(t, status, Main(args, s), "%v: %s", args, errors.String())
		require.NoError(t, json.Unmarshal(out.Bytes(), into), "%v", args)
	}
	var found outage.Review
	run(cli.ExitFailed, []string{"topology", "compare", "small.yaml", "--budget", "0s", "-o", "json"}, &found)
	require.Len(t, found.Missed, 2)
	var pair outage.Review
	run(cli.ExitOK, []string{"topology", "compare", "pair.yaml", "--failures", "1", "--budget", "0s", "-o", "json"}, &pair)
	proved := map[int]bool{}
	for _, s := range slices.Concat(found.Conclusions, found.Missed, pair.Conclusions) {
		if len(s.Runs) == 0 { // a conclusion about failure rates cites no runs
			continue
		}
		type traffic struct {
			Name       string
			OK, Failed int
		}
		var results [][]traffic
		for _, command := range s.Runs {
			args, err := shell.Fields(command, nil)
			require.NoError(t, err)
			var result struct{ Traffic []traffic }
			run(cli.ExitOK, append(args[1:], "-o", "json"), &result)
			results = append(results, result.Traffic)
		}
		lost := func(run int, probe string) float64 {
			for _, traffic := range results[run] {
				if traffic.Name == probe {
					return float64(traffic.Failed) / float64(traffic.OK+traffic.Failed)
				}
			}
			return 0
		}
		known := false
		for i, proof := range conclusionEvidenceChecks {
			if proof.textPattern.MatchString(s.Text) {
				known, proved[i] = true, true
				assert.True(t, proof.holdsInRuns(lost), s.Text)
			}
		}
		assert.True(t, known, "nothing proves: %s", s.Text)
	}
	assert.Len(t, proved, len(conclusionEvidenceChecks))
}

func TestTopologyCompareRefusesWhatItCannotCompare(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("large.yaml", []byte("cluster: {workers: 40}\n"), 0o644))
	require.NoError(t, os.WriteFile("idle.yaml", []byte("cluster: {workers: 0}\n"), 0o644))
	policy := []byte("cluster: {workers: 1}\npolicy: {writes: {recovery: 5m}}\n")
	require.NoError(t, os.WriteFile("policy.yaml", policy, 0o644))
	require.NoError(t, os.WriteFile("rates.yaml", []byte("machine: {perYear: often}\n"), 0o644))
	require.NoError(t, os.WriteFile("scenario.yaml", []byte("ksim: 1\ncluster: {workers: 1}\npolcy: {}\n"), 0o644))
	tainted := "cluster: {machines: [{name: cp, roles: [control-plane, etcd]}, {name: w, roles: [worker], taints: [a=b:NoSchedule]}]}\n"
	require.NoError(t, os.WriteFile("tainted.yaml", []byte(tainted), 0o644))
	require.NoError(t, os.WriteFile("app.yaml", []byte("cluster: {workers: 1}\npolicy: {app: {recovery: 5m}}\n"), 0o644))
	for want, args := range map[string][]string{ // any order: each case is checked independently
		`app.yaml: policy.app is checked only for the`:    {"app.yaml", "-f", "web.yaml"},
		`scenario.yaml:3:1: unknown key "polcy"`:          {"scenario.yaml"},
		`is down even while nothing has failed`:           {"tainted.yaml", "--availability"},
		`--failures: 5, want 1 to 4`:                      {"single", "--failures", "5"},
		`unknown value "text"`:                            {"single", "-o", "text"},
		`unknown topology "stacked-9"`:                    {"stacked-9"},
		`idle.yaml: workers: 0, want 1 or more:`:          {"idle.yaml"},
		`large.yaml: --failures: 4, want fewer: `:         {"large.yaml", "--failures", "4"},
		`policy.yaml:2:10: unknown key "writes"`:          {"policy.yaml"},
		`rates.yaml:1:20: perYear: "often", wan`:          {"single", "--rates", "rates.yaml"},
		`--set: "dsk.fsync", want a field of the cluster`: {"single", "--set", "dsk.fsync=1ms,2ms"},
		`fsync: "slow", want a duration`:                  {"single", "--set", "disk.fsync=1ms,slow"},
		`--budget: -1m0s, want 0s to 24h`:                 {"single", "--budget", "-1m"},
	} {
		s := bufferedStreams()
		var errors bytes.Buffer
		s.Err = &errors
		assert.Equal(t, cli.ExitUsage, Main(append([]string{"topology", "compare"}, args...), s))
		assert.Contains(t, errors.String(), want)
	}
}

// Planned maintenance alone can violate a policy, even if all failure rates are zero.
func TestPlannedMaintenanceAloneCanViolatePolicy(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("one.yaml", []byte("cluster: {topology: single, workers: 1}\n"+
		"policy: {write: {minutesPerYear: 1}}\n"), 0o644))
	rates := []byte("machine: {perYear: 0}\ndisk: {perYear: 0}\nzone: {perYear: 0}\n")
	require.NoError(t, os.WriteFile("rates.yaml", rates, 0o644))
	s := bufferedStreams()
	var out bytes.Buffer
	s.Out = &out
	args := []string{"topology", "compare", "one.yaml", "--failures", "1", "--budget", "0s", "--rates", "rates.yaml"}
	assert.Equal(t, cli.ExitFailed, Main(args, s))
	assert.Regexp(t, `one.yaml is without API writes for [\d to]+ minutes a year; its\s+policy\s+allows\s+1\.`, out.String())
}

// No design recovers by itself from the loss of all its control plane nodes, so a limit on recovery must not count that.
func TestARecoveryPolicyIsAboutOnePart(t *testing.T) {
	thorough.SkipUnlessAll(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("three.yaml", []byte("cluster: {topology: all-in-one-3}\npolicy: {write: {recovery: 5m}}\n"), 0o644))
	runKsim(t, cli.ExitOK, "topology", "compare", "three.yaml", "--failures", "1", "--budget", "0s")
}

// The HTML report states its command and the checksum of that command's output. A cited run reproduces its number, and
// settings from the file and from --set apply to the runs.
func TestDecisionReportIsReproducible(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	file := "title: <b>Mine</b>\ncluster: {topology: single, workers: 1, network: {latency: 5ms}}\n"
	require.NoError(t, os.WriteFile("mine.yaml", []byte(file), 0o644))
	command := "topology compare mine.yaml --set disk.fsync=1ms,100ms --failures 1 --budget 0s"
	stored := append(strings.Fields(command), "--results", "runs")
	runKsim(t, cli.ExitOK, stored...)
	page := runKsim(t, cli.ExitOK, append(stored, "--question", "Is <this> disk enough?", "-o", "html")...)
	data := runKsim(t, cli.ExitOK, append(stored, "-o", "json")...)
	for _, want := range []string{"<h1>Is &lt;this&gt; disk enough?</h1>", "&lt;b&gt;Mine", "etcd recommends less than 10 ms",
		`The runs favour <i class="name">fsync=1ms</i>.`, fmt.Sprintf("%x", sha256.Sum256([]byte(data))), "Signature"} {
		assert.Contains(t, page, want)
	}
	assert.Contains(t, strings.ReplaceAll(page, "&#39;", ""), "<pre>ksim "+command+"</pre>")
	page = strings.Replace(page, theme.InlineFontFace(), "", 1) // The font is in the page itself.
	assert.NotRegexp(t, `(?i)<script|(src|href)="?https?:|@import|url\(|ZgotmplZ`, page)
	for _, link := range regexp.MustCompile(`href="#([^"]+)"`).FindAllStringSubmatch(page, -1) {
		assert.Contains(t, page, `id="`+link[1]+`"`)
	}

	var found struct {
		Topologies []struct{ Slow []outage.LatencyResult }
	}
	require.NoError(t, json.Unmarshal([]byte(data), &found))
	fast, slow := found.Topologies[0].Slow[0], found.Topologies[1].Slow[0]
	assert.Greater(t, fast.Write.P50, 0.02, "a connection and a request, 5 ms each way")
	assert.Greater(t, slow.Write.P50, fast.Write.P50+0.09)
	args, err := shell.Fields(slow.Run, nil)
	require.NoError(t, err)
	var run struct{ Traffic []struct{ P50 float64 } }
	require.NoError(t, json.Unmarshal([]byte(runKsim(t, cli.ExitOK, append(args[1:], "-o", "json")...)), &run))
	assert.InDelta(t, run.Traffic[0].P50, slow.Write.P50, 1e-6)
}

// Without --availability there are no minutes per year, and each command in the result shows what it is cited for.
func TestCommandsOfTheMatrixReplayItsResults(t *testing.T) {
	thorough.SkipUnlessAll(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("mine.yaml", []byte("cluster: {topology: single, workers: 2, zones: [a, b]}\n"), 0o644))
	data := runKsim(t, cli.ExitOK, "topology", "compare", "mine.yaml", "-o", "json")
	assert.NotContains(t, data, "minutesPerYear")
	var found matrix.Comparison
	require.NoError(t, json.Unmarshal([]byte(data), &found))

	type probe struct {
		Name       string
		OK, Failed int
	}
	replayed := map[string][]probe{}
	check := func(command string, subject matrix.Subject, outcome matrix.Outcome) {
		if replayed[command] == nil {
			args, err := shell.Fields(command, nil)
			require.NoError(t, err)
			var result struct{ Traffic []probe }
			require.NoError(t, json.Unmarshal([]byte(runKsim(t, cli.ExitOK, append(args[1:], "-o", "json")...)), &result))
			replayed[command] = result.Traffic
		}
		seen := replayed[command][slices.Index(matrix.Subjects(), subject)]
		failed := float64(seen.Failed) / float64(seen.OK+seen.Failed)
		switch outcome {
		case matrix.Unaffected:
			assert.Zero(t, failed, "%s: %s", subject, command)
		case matrix.Interrupted, matrix.Degraded:
			assert.True(t, failed > 0 && failed < 0.8, "%s: %s: %.2f", subject, command, failed)
		default:
			assert.Greater(t, failed, 0.8, "%s: %s", subject, command)
		}
	}
	for _, row := range found.Rows {
		for _, effect := range row.Cells[0].Effects {
			check(effect.Run, effect.Subject, effect.Outcome)
		}
	}
	for _, set := range found.Columns[0].API.Sets {
		check(set.Run, matrix.API, set.Outcome)
	}
	for _, set := range found.Columns[0].Application.Sets {
		check(set.Run, matrix.Application, set.Outcome)
	}
	assert.Greater(t, len(replayed), 8)
}

// assertMatchesPublishedGuidance checks the site's comparisons against the guidance and measurements cited in
// docs/decisions.md, and thereby the prose around the output quoted there.
func assertMatchesPublishedGuidance(t *testing.T, decisions []studies.TopologyDecision) {
	t.Helper()
	of := map[string]*review.Document{}
	for _, d := range decisions {
		of[d.Name] = d.Document
	}
	effect := func(name string, column int, id string, subject matrix.Subject) matrix.Effect {
		rows := of[name].Matrix.Rows
		row := rows[slices.IndexFunc(rows, func(row matrix.Row) bool { return row.ID == id })]
		return row.Cells[column].Effects[slices.Index(matrix.Subjects(), subject)]
	}
	for _, want := range []struct {
		name, row string
		api       []matrix.Outcome // for the first topologies
	}{
		{"three-or-five", "two-control-plane-nodes", []matrix.Outcome{matrix.Down, matrix.Interrupted}},
		{"three-or-five", "load-balancer", []matrix.Outcome{matrix.Down, matrix.Down}},
		{"one-or-three", "disk", []matrix.Outcome{matrix.NeedsRestore, matrix.Interrupted}},
		{"all-in-one", "zone", []matrix.Outcome{matrix.Interrupted, matrix.Interrupted}},
		{"two-sites", "zone", []matrix.Outcome{matrix.Down, matrix.Interrupted}},
		{"managed", "zone", []matrix.Outcome{matrix.Interrupted, matrix.Unaffected}},
		{"one-balancer-or-two", "load-balancer", []matrix.Outcome{matrix.Down, matrix.Interrupted}},
		{"stacked-or-external", "two-control-plane-nodes", []matrix.Outcome{matrix.Down, matrix.Down}},
		{"own-balancers", "hung-load-balancer", []matrix.Outcome{matrix.Down, matrix.Interrupted}},
		{"own-balancers", "control-plane-node", []matrix.Outcome{matrix.Interrupted, matrix.Interrupted, matrix.Interrupted, matrix.Down}},
		{"dns-or-cloud", "control-plane-node", []matrix.Outcome{matrix.Interrupted, matrix.Degraded, matrix.Interrupted}},
	} {
		for column, outcome := range want.api {
			assert.Equal(t, outcome, effect(want.name, column, want.row, matrix.API).Outcome, "%s, %s, column %d", want.name, want.row, column)
		}
	}

	minutes := func(i int) float64 {
		return of["one-or-three"].Topologies[i].SLOs[outage.SLOWrite].AnnualDowntime.Total()
	}
	assert.Contains(t, of["one-or-three"].Answer.Verdict, "The runs favour stacked-3-two-balancers")
	assert.Greater(t, minutes(0), 5*minutes(1))

	// The probe needs two round trips to the load balancer, and up to one behind it. A write takes one or two in etcd.
	zones := of["distant-zones"].Matrix
	assert.InDelta(t, 4*0.048, zones.Columns[2].WriteSeconds-zones.Columns[0].WriteSeconds, 0.048+0.02)
	assert.Contains(t, strings.Join(zones.Preconditions, "\n"), "betweenZones=25ms: The round trip between etcd members is 50 ms")

	// With this disk, steady writes took 285 ms on real etcd and 210 to 480 ms on a real API server.
	disks := of["slow-disks"].Matrix
	assert.InDelta(t, 0.3, disks.Columns[2].WriteSeconds, 0.2)
	assert.Contains(t, strings.Join(disks.Preconditions, "\n"), "fsync=10ms: The p99 of fsync is 10 ms")

	usual := effect("fast-failover", 0, "worker", matrix.Application)
	fast := effect("fast-failover", 1, "worker", matrix.Application)
	assert.InDelta(t, 50-16, usual.Seconds-fast.Seconds, 15)
}
