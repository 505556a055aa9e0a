package review

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/plan/change"
	"ksim/internal/plan/matrix"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/theme"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/sim/cluster/spec"
)

// exampleCluster returns two sites and a distant witness. name is part of every name in it.
func exampleCluster(name string) *spec.ClusterSpec {
	all := []spec.Role{spec.RoleControlPlane, spec.RoleEtcd, spec.RoleWorker}
	return &spec.ClusterSpec{
		KubernetesVersion: "v1.36",
		FsyncLatency:      time.Millisecond,
		Servers: append(spec.NumberedMachines(name, 2, []string{"a" + name, "b"}, all...),
			spec.Machine{Name: "witness", Zone: "c", Roles: []spec.Role{spec.RoleEtcd}, Disk: &spec.Disk{FsyncLatency: 20 * time.Millisecond}}),
		Network: spec.Network{CrossZoneLatency: 40 * time.Millisecond,
			Links: []spec.Link{{Between: [2]string{"b", "a" + name}, Latency: 2 * time.Millisecond}}},
		Flags: map[string][]spec.Flag{"kube-apiserver": {{Name: name, Value: name}}},
	}
}

// exampleComparison returns a comparison with one cell, whose effects come from two runs. name is part of every text in it.
func exampleComparison(name string) *Document {
	set := matrix.CutSet{Text: name, Outcome: matrix.Down, Example: []string{name}, Run: "ksim run cut-set " + name}
	sets := matrix.CutSets{Scope: name, Sets: []matrix.CutSet{set}}
	result := matrix.Cell{Outcome: matrix.Down, Notes: []string{name}, Effects: []matrix.Effect{
		{Subject: matrix.API, Outcome: matrix.Down, Text: "DOWN", Case: name, Run: "ksim run first " + name},
		{Subject: matrix.Pods, Outcome: matrix.Down, Text: "DOWN", Case: name, Run: "ksim run first " + name},
		{Subject: matrix.Application, Outcome: matrix.Interrupted, Text: "50 s", Workloads: []string{name}, Run: "ksim run second " + name},
	}}
	return &Document{Question: name, Command: name, Designs: []*scenario.Topology{{Spec: exampleCluster(name), Of: name}},
		Matrix: &matrix.Comparison{
			Verdict:       []string{"The verdict on " + name},
			Preconditions: []string{"The precondition of " + name},
			Columns:       []matrix.Column{{Name: name, Title: name, API: sets, NotExamined: []matrix.NotExamined{{Name: name, Why: name}}}},
			Rows:          []matrix.Row{{Failure: "one zone", Cells: []matrix.Cell{result}}},
		}}
}

// exampleWhatif returns the loss of each of several nodes, and one drain. Node i has a pod of the workload web, and the only one of
// the workload single-i, which is down longer for a higher i. name is part of every name in it.
func exampleWhatif(name string, nodes int) *WhatifDocument {
	r := &whatif.Report{Verdict: "The verdict. On " + name, Automation: []string{"The autoscaler " + name},
		Unmodeled: []runner.Notice{{What: name}}}
	r.NotExamined = []whatif.NotExamined{{Name: "deployment/" + name + "/broken", Why: name}}
	r.Assumed = []string{name}
	web := "deployment/" + name + "/web"
	r.Workloads = []whatif.Workload{{Name: "deployment/" + name + "/safe", Wanted: 1}, {Name: web, Wanted: nodes}}
	for i := range nodes {
		single := fmt.Sprintf("statefulset/%s/single-%d", name, i)
		node := fmt.Sprintf("node/%s-%d", name, i)
		r.Workloads = append(r.Workloads, whatif.Workload{Name: single, Wanted: 1})
		r.Cases = append(r.Cases, &whatif.DisruptionResult{Lost: node, Run: "ksim run --set lose=" + node, Workloads: []whatif.DegradedWorkload{
			{Name: single, Wanted: 1, State: whatif.StateNoPod, Down: float64(60 + i), NotRescheduled: []whatif.MissingPod{{Why: name}}},
			{Name: web, Wanted: nodes, Lowest: nodes - 1, State: whatif.StateDegraded, Below: 340, Recovers: true},
		}})
	}
	r.Cases[0].API = 600
	r.Cases = append(r.Cases, &whatif.DisruptionResult{DrainedNode: "node/" + name, Run: "ksim run --set drain=" + name,
		BlockedDrains: []whatif.BlockedEviction{{Workload: web, PDBName: name, Why: name}}})
	r.ExaminedWorkloadCount = len(r.Workloads)
	return &WhatifDocument{Report: r, Cluster: exampleCluster(name), Files: []string{name}, Failures: []string{"The failure of " + name},
		Observed: 10 * time.Minute,
		Tables:   []Table{{Title: name, Columns: []string{name}, Rows: [][]string{{name}}, Notes: []Note{{name, name}}}}}
}

// exampleChange is exampleWhatif with a change that makes the workload single-1 worse. Its value is part of every name.
type exampleChange string

func (c exampleChange) HTML(w io.Writer) error {
	name := string(c)
	found := change.Finding{Workload: "statefulset/" + name + "/single-1", Message: "The finding on " + name, Command: name,
		File: name + ".yaml", Line: 12}
	return exampleWhatif(name, 2).ChangeHTML(w, &change.Result{IsChange: true, Notes: []string{name}, Findings: []change.Finding{found}})
}

// document is anything that can be written as a page.
type document interface{ HTML(w io.Writer) error }

// renderPage returns a document's HTML.
func renderPage(t *testing.T, d document) string {
	t.Helper()
	var page strings.Builder
	require.NoError(t, d.HTML(&page))
	return page.String()
}

var markupPattern = regexp.MustCompile(`(?s)<style>.*?</style>|<[^>]*>`)

// assertTextInOrder checks that the text of a page has the given parts, one after the other.
func assertTextInOrder(t *testing.T, page string, parts ...string) {
	t.Helper()
	rest := strings.Join(strings.Fields(markupPattern.ReplaceAllString(page, " ")), " ")
	for _, part := range parts {
		_, after, found := strings.Cut(rest, part)
		require.True(t, found, "%q is not in: %s", part, rest)
		rest = after
	}
}

func TestPagesEscapeTheirInputAndLoadNothing(t *testing.T) {
	const hostile = `"><script src=//evil>`
	for _, d := range []document{exampleComparison(hostile), exampleWhatif(hostile, 2), exampleWhatif(hostile, 9), exampleChange(hostile)} {
		page := strings.Replace(renderPage(t, d), theme.InlineFontFace(), "", 1)
		assert.Contains(t, page, "&lt;script")
		assert.NotRegexp(t, `(?i)<script|(src|href)="(https?:|//)|@import|url\(|ZgotmplZ`, page)
		for _, target := range regexp.MustCompile(`(?:href="#|popovertarget=")([^"]+)"`).FindAllStringSubmatch(page, -1) {
			assert.Equal(t, 1, strings.Count(page, `id="`+target[1]+`"`), target[1])
		}
	}
}

func TestComparisonAnswersFirstAndGivesEachRunOfACell(t *testing.T) {
	page := renderPage(t, exampleComparison("mine"))
	assertTextInOrder(t, page, "The verdict on mine", "The precondition of mine", "Not examined",
		"one zone API DOWN pods DOWN app 50 s", "The smallest sets",
		"The topologies", "API writes fail until the repair. Pod replacements fail until the repair. ksim run first mine",
		"Requests to mine are interrupted for 50 s. ksim run second mine", "ksim run cut-set mine")
	assert.NotContains(t, page, "minutes a year")
}

func TestWhatifAnswersFirstAndListsTheWorstWorkloadsFirst(t *testing.T) {
	assertTextInOrder(t, renderPage(t, exampleWhatif("shop", 2)), "The verdict.", "The failure of shop", "deployment/shop/broken",
		"The autoscaler shop", "Loss of node/shop-0", "Drain of shop", "The API", "down for 10 min", "Down in some case (2)",
		"shop/single-1", "no pod for 61 s not recovered", "shop/single-0", "shop/web", "1 of 2 pods for 5 min 40 s", "blocks the drain",
		"No case affects shop/safe.")
}

func TestManyCasesShareAColumnThatShowsTheWorst(t *testing.T) {
	d := exampleWhatif("shop", 100)
	d.Report.Cases[50].Workloads[1].Below = 500
	page := renderPage(t, d)
	assert.Equal(t, 3, strings.Count(page[:strings.Index(page, "</thead>")], `<th scope="col">`), "workloads, losses and the drain")
	assertTextInOrder(t, page, "worst of 100 cases", "shop/web", "99 of 100 pods for 8 min 20 s 100 of 100 cases",
		"ksim run --set lose=node/shop-99", "shop/web Loss of node/shop-50")
}

func TestTheLongerOutageIsWorseThanOneThatLeavesAPodMissing(t *testing.T) {
	long := impactOfDegradation(&whatif.DegradedWorkload{State: whatif.StateNoPod, Down: 349, Below: 349, Recovers: true})
	short := impactOfDegradation(&whatif.DegradedWorkload{State: whatif.StateNoPod, Down: 59, Below: 600})
	assert.Negative(t, compareImpacts(long, short))
}

func TestAPodThatDoesNotStopHoldsUpTheDrain(t *testing.T) {
	drain := &whatif.DisruptionResult{DrainedNode: "node/a",
		StillTerminating: []whatif.UnfinishedEviction{{Pod: "shop/web-1", Workload: "deployment/shop/web", Why: "it is still stopping"}}}
	found := impactOnWorkload("deployment/shop/web")(drain)
	assert.Equal(t, severityMajor, found.severity)
	assert.Contains(t, found.lines, "holds up the drain")
}

func TestCellGivesTheRunThatItsResultComesFrom(t *testing.T) {
	d := exampleWhatif("shop", 2)
	d.Report.Cases[1].Reruns = []whatif.Rerun{{Workloads: []string{"statefulset/shop/single-1"}, Run: "ksim run --set placeOnly=single-1"}}
	assertTextInOrder(t, renderPage(t, d), "shop/single-1 Loss of node/shop-1", "ksim run --set placeOnly=single-1",
		"shop/web Loss of", "ksim run --set lose=node/shop-1")
}

func TestChangeShowsOnlyWhatBecameWorse(t *testing.T) {
	page := renderPage(t, exampleChange("shop"))
	assertTextInOrder(t, page, "Failed", "The finding on shop shop.yaml:12", "shop/single-1")
	assert.NotContains(t, page, "single-0")
}

func TestDrawingShowsRolesDisksAndLinks(t *testing.T) {
	picture, err := DrawingHTML(exampleCluster(""))
	require.NoError(t, err)
	assertTextInOrder(t, string(picture), "zone a -1 control plane, etcd, worker", "zone c witness etcd fsync 20 ms",
		"a–b: 2 ms one way", "b–c: 40 ms one way", "a–c: 40 ms one way")

	workers := spec.NumberedMachines("w", 30, []string{"a"}, spec.RoleWorker)
	managed := &spec.ClusterSpec{Servers: append(spec.ManagedControlPlane(), workers...)}
	picture, err = DrawingHTML(managed)
	require.NoError(t, err)
	assertTextInOrder(t, string(picture), "the provider", "zone a 30 workers")
	assert.NotContains(t, picture, "managed-1")

	assumedMember := exampleCluster("")
	assumedMember.Servers[2].Managed = true
	picture, err = DrawingHTML(assumedMember)
	require.NoError(t, err)
	assertTextInOrder(t, string(picture), "assumed never to fail witness etcd", "zone a")
}

func TestCellsOpenInABrowserAndPagesAreAccessible(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	address := browsertest.Serve(t, map[string][]byte{
		"comparison.html": []byte(renderPage(t, exampleComparison("mine"))),
		"whatif.html":     []byte(renderPage(t, exampleWhatif("shop", 3))),
	})
	page := browsertest.Open(t, address+"comparison.html", browsertest.Options{})
	for _, name := range []string{"comparison.html", "whatif.html"} {
		page.Navigate(address + name)
		for _, options := range []browsertest.Options{{}, {Dark: true, Width: 400}} {
			page.Emulate(options)
			page.CheckAccessibility()
			assert.True(t, page.IsTrue("document.documentElement.scrollWidth <= innerWidth"), "%s is too wide with %+v", name, options)
		}
		assert.NotContains(t, page.Text(".details"), "ksim run")
		page.Click(".matrix .down button")
		page.WaitForText(":popover-open pre", "ksim run")
		page.CheckAccessibility()
	}
}

func TestAnOpenCellDoesNotCoverThePrintedPage(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	address := browsertest.Serve(t, map[string][]byte{"index.html": []byte(renderPage(t, exampleComparison("mine")))})
	page := browsertest.Open(t, address, browsertest.Options{})
	page.Click(".matrix .down button")
	page.WaitForText(":popover-open pre", "ksim run")
	page.Emulate(browsertest.Options{Print: true})
	assert.False(t, page.IsTrue(`document.querySelector(':popover-open').checkVisibility()`), "it would cover the title")
	const openDetails = `document.querySelector('.details:has(:popover-open)')`
	assert.True(t, page.IsTrue(`getComputedStyle(`+openDetails+`, '::after').content.includes('missing')`))
}

func TestPrintedNumbersDoNotCoverTheTextOfTheirCells(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	address := browsertest.Serve(t, map[string][]byte{"index.html": []byte(renderPage(t, exampleComparison("mine")))})
	page := browsertest.Open(t, address, browsertest.Options{Print: true})
	assert.True(t, page.IsTrue(`[...document.querySelectorAll('td button i')].every(number =>
		parseFloat(getComputedStyle(number.parentElement).paddingRight) > number.offsetWidth)`))
}
