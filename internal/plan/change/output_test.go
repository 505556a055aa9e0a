package change

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
)

// fullResult has something in each part of the output.
func fullResult() *Result {
	return &Result{
		IsChange:              true,
		ExaminedWorkloadCount: 2,
		Cases:                 5,
		Findings: []Finding{{Rule: BlockedDrain, Workload: "deployment/shop/web", Message: "It blocks {0}.", Command: "ksim run -",
			File: "my apps/web.yaml", Line: 12}},
		NotExamined: []NotExamined{
			{Name: "deployment/shop/new", Why: "no room", FailsCheck: true, File: StandardInput, Line: 3},
			{Name: "deployment/shop/old", Why: "no room", ExemptionReason: "the change does not touch it"},
		},
		UnmetRequirements: []UnmetRequirement{{Condition: "false", Message: "It is not met."}},
		Notes:             []string{"A note."},
	}
}

func inItsFile(l Location) (string, int) {
	if l.File == "" {
		return "cluster.yaml", 0
	}
	return l.File, l.Line
}

func TestOnlyFindingsOfAChangeAndUnexcusedGapsFailTheCheck(t *testing.T) {
	full := fullResult()
	for verdict, r := range map[string]*Result{ // any order: the cases are independent
		"Passed: the change makes no workload worse.":                    {IsChange: true, ExaminedWorkloadCount: 1},
		"Passed: the change makes none of the examined workloads worse.": {IsChange: true, ExaminedWorkloadCount: 1, NotExamined: full.NotExamined[1:]},
		"No workload was examined.":                                      {IsChange: true},
		"1 workload has a weakness.":                                     {ExaminedWorkloadCount: 1, Findings: full.Findings},
		"Failed: the change makes 1 workload worse.":                     {IsChange: true, ExaminedWorkloadCount: 1, Findings: full.Findings},
		"Failed: 1 workload could not be examined.":                      {IsChange: true, NotExamined: full.NotExamined},
		"Failed: 1 requirement is not met.":                              {ExaminedWorkloadCount: 1, UnmetRequirements: full.UnmetRequirements},
	} {
		assert.Equal(t, verdict, r.Verdict())
		assert.Equal(t, strings.HasPrefix(verdict, "Failed"), r.Failed(), verdict)
	}
}

func TestMarkdownShowsHostileTextLiterally(t *testing.T) {
	const hostile = "<img src=x> [a](b) **c** `d` ```\n# e"
	r := fullResult()
	r.Findings[0].Message = hostile
	r.Findings[0].File = hostile
	r.Findings[0].Command = hostile
	r.NotExamined[0].Why = hostile
	r.Assumed = []string{hostile}
	var page bytes.Buffer
	source := []byte(r.Markdown())
	require.NoError(t, html.New(html.WithUnsafe()).Render(&page, source, parser.New().Parse(source)))
	assert.Equal(t, 5, strings.Count(page.String(), "&lt;img src=x&gt; [a](b) **c** `d` ``` # e"), page.String())
}

func TestSARIFHasALocatedResultForEverythingThatNeedsAttention(t *testing.T) {
	run := fullResult().SARIF("1.0", inItsFile).Runs[0]
	var got [][]any
	for _, result := range run.Results {
		assert.Equal(t, result.RuleID, run.Tool.Driver.Rules[result.RuleIndex].ID)
		place := result.Locations[0].PhysicalLocation
		got = append(got, []any{result.RuleID, result.Level, place.ArtifactLocation.URI, place.Region.StartLine})
	}
	assert.Equal(t, [][]any{
		{BlockedDrain, "error", "my%20apps/web.yaml", 12},
		{notExaminedRule, "error", "stdin", 3},
		{notExaminedRule, "warning", "cluster.yaml", 1},
		{unmetRequirementRule, "error", "cluster.yaml", 1},
	}, got)
	assert.Equal(t, "It blocks {{0}}. To see it: ksim run -", run.Results[0].Message.Text)
}

func TestSARIFFingerprintsSurviveEdits(t *testing.T) {
	edited := fullResult()
	edited.Findings[0].Line++
	edited.Findings[0].Message = "It blocks another node."
	before := fullResult().SARIF("1.0", inItsFile).Runs[0].Results
	assert.Equal(t, before[0].PartialFingerprints, edited.SARIF("1.1", inItsFile).Runs[0].Results[0].PartialFingerprints)
	assert.NotEqual(t, before[1].PartialFingerprints, before[2].PartialFingerprints)
}

// Code scanning closes old alerts only if it gets an empty list. null would mean that the tool has failed.
func TestSARIFWithoutFindingsHasAnEmptyList(t *testing.T) {
	text, err := json.Marshal((&Result{}).SARIF("1.0", inItsFile))
	require.NoError(t, err)
	assert.Contains(t, string(text), `"results":[]`)
}

// The schema is not in this repository. Download it from sarifSchemaURI, and set SARIF_SCHEMA to its path.
func TestSARIFIsValidAgainstItsSchema(t *testing.T) {
	path := os.Getenv("SARIF_SCHEMA")
	if path == "" {
		t.Skip("SARIF_SCHEMA does not name a copy of " + sarifSchemaURI)
	}
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	schema, err := compiler.Compile(path)
	require.NoError(t, err)
	for _, r := range []*Result{{}, fullResult()} {
		text, err := json.Marshal(r.SARIF("1.0", inItsFile))
		require.NoError(t, err)
		log, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
		require.NoError(t, err)
		assert.NoError(t, schema.Validate(log))
	}
}
