package docs

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

var updateGeneratedDocsFlag = flag.Bool("update", false, "write the generated parts of the documents anew")

// documentPaths returns the paths of all documents, relative to this directory.
func documentPaths(t *testing.T) []string {
	t.Helper()
	here, err := filepath.Glob("*.md")
	require.NoError(t, err)
	below, err := filepath.Glob("*/*.md")
	require.NoError(t, err)
	return slices.Concat([]string{"../README.md", "../CONTRIBUTING.md", "../scenarios/README.md"}, here, below)
}

// TestDocumentedPathsExist checks that every path in backticks or in a link exists in the repository.
func TestDocumentedPathsExist(t *testing.T) {
	for _, document := range documentPaths(t) {
		text, err := os.ReadFile(document)
		require.NoError(t, err)
		for _, path := range repoPathsInText(string(text)) {
			_, fromRoot := os.Stat(filepath.Join("..", path))
			_, beside := os.Stat(filepath.Join(filepath.Dir(document), path))
			assert.True(t, fromRoot == nil || beside == nil, "%s names %s, which does not exist", document, path)
		}
	}
}

var yamlBlockPattern = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// TestGuideExamplesParse checks that the YAML examples in the guides to scenarios and drills are valid in a scenario file.
func TestGuideExamplesParse(t *testing.T) {
	scenarios, err := os.ReadFile("scenarios.md")
	require.NoError(t, err)
	drills, err := os.ReadFile("writing-drills.md")
	require.NoError(t, err)
	for _, block := range yamlBlockPattern.FindAllStringSubmatch(string(scenarios)+string(drills), -1) {
		text := block[1]
		if strings.HasPrefix(text, "metadata:") { // part of a Kubernetes manifest, not of a scenario
			continue
		}
		if !strings.HasPrefix(text, "ksim:") {
			text = "ksim: 1\nname: example\n" + text
		}
		if !strings.Contains(text, "cluster:") {
			text += "cluster: {workers: 4}\n"
		}
		_, err := scenario.Parse(scenario.Source{Name: "example.yaml", Data: []byte(text)})
		assert.NoError(t, err, text)
	}
}

var goBlockPattern = regexp.MustCompile("(?s)```go\n.*?```")

var (
	backtickPattern = regexp.MustCompile("`([^` \n]+)`")
	linkPattern     = regexp.MustCompile(`\]\(([^)# \n]+)`)
	repoPathPattern = regexp.MustCompile(`^(\./)?(cmd|sim|internal|test|tools|scenarios|docs|\.ci)(/[\w.*-]+)*/?$|^[\w-]+\.(md|mod)$`)
)

// repoPathsInText returns the repository paths mentioned in text: all local link targets, and backticked words that start like
// a repository path.
func repoPathsInText(text string) []string {
	text = goBlockPattern.ReplaceAllString(text, "") // A call such as f[T](x) looks like a link.
	var paths []string
	for _, match := range backtickPattern.FindAllStringSubmatch(text, -1) {
		if repoPathPattern.MatchString(match[1]) && strings.ContainsAny(match[1], "/.") && !strings.Contains(match[1], "*") {
			paths = append(paths, match[1])
		}
	}
	for _, match := range linkPattern.FindAllStringSubmatch(text, -1) {
		if !strings.Contains(match[1], "://") {
			paths = append(paths, match[1])
		}
	}
	return paths
}

func TestPathsAreFoundInDocuments(t *testing.T) {
	assert.Equal(t, []string{"sim/kernel.go", "docs/", "fidelity.md"},
		repoPathsInText("see `sim/kernel.go`, `docs/`, `kubectl get`, `nodes`, `web/x`, [facts](fidelity.md#top), [k](https://k8s.io)"))
}

// TestDocumentsHaveNoLocalPathsOrPlaceholders checks that documents contain no machine-specific paths and no unfinished
// placeholders.
func TestDocumentsHaveNoLocalPathsOrPlaceholders(t *testing.T) {
	for _, document := range documentPaths(t) {
		text, err := os.ReadFile(document)
		require.NoError(t, err)
		for _, banned := range []string{"/wo" + "rk/", "/tm" + "p/ksim", "TO" + "DO", "FIX" + "ME", "TBD"} {
			assert.NotContains(t, string(text), banned, document)
		}
	}
}

// modeledComponent holds the parsed fields of one provenance comment.
type modeledComponent struct {
	file, name, upstreamSource, modeledBehavior, omittedBehavior string
}

const (
	generatedBeginMarker = "<!-- begin: from the provenance comments; go test ./docs -update -->\n"
	generatedEndMarker   = "<!-- end -->"
)

// TestFidelityListsEveryComponent checks that the table in docs/fidelity.md matches the "Models ..." comments in the
// source.
func TestFidelityListsEveryComponent(t *testing.T) {
	table := fidelityTable(collectComponents(t))
	text, err := os.ReadFile("fidelity.md")
	require.NoError(t, err)
	before, rest, found := strings.Cut(string(text), generatedBeginMarker)
	require.True(t, found, "fidelity.md has no place for the table")
	_, after, found := strings.Cut(rest, generatedEndMarker)
	require.True(t, found)
	want := before + generatedBeginMarker + table + generatedEndMarker + after
	if *updateGeneratedDocsFlag {
		require.NoError(t, os.WriteFile("fidelity.md", []byte(want), 0o644))
		return
	}
	assert.True(t, want == string(text), "docs/fidelity.md is not what the source says: go test ./docs -update")
}

// collectComponents returns the simulator's provenance comments, sorted by file.
func collectComponents(t *testing.T) []modeledComponent {
	t.Helper()
	var all []modeledComponent
	require.NoError(t, filepath.WalkDir("../sim", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, group := range file.Comments {
			for _, c := range parseProvenanceComments(group) {
				c.file = filepath.ToSlash(strings.TrimPrefix(path, "../"))
				all = append(all, c)
			}
		}
		return nil
	}))
	slices.SortStableFunc(all, func(a, b modeledComponent) int {
		return cmp.Or(strings.Compare(filepath.Dir(a.file), filepath.Dir(b.file)), strings.Compare(a.file, b.file))
	})
	return all
}

// nameContinuationPattern matches the part of a name that follows its source, as in "pgrep (procps 4) and killall: ...".
var nameContinuationPattern = regexp.MustCompile(`^(,? (?:and|with) .*?)(?:: |\. |\.?$)`)

// parseProvenanceComments parses the comment paragraphs that begin with "Models" into a name, the upstream source in
// parentheses, what is modeled, and what is left out.
func parseProvenanceComments(group *ast.CommentGroup) []modeledComponent {
	var all []modeledComponent
	for paragraph := range strings.SplitSeq(group.Text(), "\n\n") {
		text, ok := strings.CutPrefix(strings.Join(strings.Fields(paragraph), " "), "Models ")
		if !ok {
			continue
		}
		var c modeledComponent
		text, omitted, _ := strings.Cut(text, "Leaves out")
		c.omittedBehavior = strings.Trim(omitted, " :.,")
		c.name, text, ok = strings.Cut(text, " (")
		if ok {
			depth, i := 1, 0
			for ; i < len(text) && depth > 0; i++ {
				switch text[i] {
				case '(':
					depth++
				case ')':
					depth--
				}
			}
			c.upstreamSource, text = strings.TrimSuffix(text[:i], ")"), text[i:]
		} else {
			c.name, text, _ = strings.Cut(c.name, ": ")
		}
		if continuation := nameContinuationPattern.FindStringSubmatch(text); continuation != nil {
			c.name += continuation[1]
			text = text[len(continuation[0]):]
		}
		c.modeledBehavior = strings.Trim(text, " :.,")
		c.name = strings.Trim(c.name, " .:")
		all = append(all, c)
	}
	return all
}

func fidelityTable(all []modeledComponent) string {
	var b strings.Builder
	dir := ""
	cell := func(s string) string { return strings.ReplaceAll(s, "|", `\|`) }
	for _, c := range all {
		if d := filepath.Dir(c.file); d != dir {
			dir = d
			fmt.Fprintf(&b, "\n### %s\n\n| component | modelled | left out | source | file |\n|---|---|---|---|---|\n", dir)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | `%s` |\n", cell(c.name), cell(c.modeledBehavior), cell(c.omittedBehavior), cell(c.upstreamSource),
			c.file)
	}
	return b.String() + "\n"
}

// TestClaimsDocMatchesScenarioFiles checks that the last column of docs/claims.md matches the scenario files, and that no
// scenario refers to an unknown claim.
func TestClaimsDocMatchesScenarioFiles(t *testing.T) {
	shown := map[string][]string{}
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		scenario, err := scenario.Parse(from)
		require.NoError(t, err)
		for _, claim := range scenario.ClaimIDs {
			shown[claim] = append(shown[claim], name)
		}
	}
	text, err := os.ReadFile("claims.md")
	require.NoError(t, err)
	lines := strings.Split(string(text), "\n")
	row := regexp.MustCompile(`^\| (C\d+) \| .* \| `)
	for i, line := range lines {
		match := row.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		lines[i] = match[0] + cmp.Or(strings.Join(shown[match[1]], ", "), "-") + " |"
		delete(shown, match[1])
	}
	assert.Empty(t, shown, "claims that do not exist")
	want := strings.Join(lines, "\n")
	if *updateGeneratedDocsFlag {
		require.NoError(t, os.WriteFile("claims.md", []byte(want), 0o644))
		return
	}
	assert.True(t, want == string(text), "docs/claims.md is not what the scenarios say: go test ./docs -update")
}

// TestLibraryListsEveryScenario checks that the tables in scenarios/README.md match the scenario files.
func TestLibraryListsEveryScenario(t *testing.T) {
	const (
		path   = "../scenarios/README.md"
		marker = "<!-- begin: from the scenario files; go test ./docs -update -->\n"
	)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	before, rest, found := strings.Cut(string(text), marker)
	require.True(t, found, "scenarios/README.md lacks the line %q", marker)
	_, after, found := strings.Cut(rest, generatedEndMarker)
	require.True(t, found, "scenarios/README.md lacks the line %q", generatedEndMarker)
	want := before + marker + scenarioLibraryTables(t) + generatedEndMarker + after
	if *updateGeneratedDocsFlag {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		return
	}
	assert.True(t, want == string(text), "scenarios/README.md is out of date: go test ./docs -update")
}

// topicHeadings has the heading in scenarios/README.md for each folder of the library.
var topicHeadings = map[string]string{
	"nodes":       "Node failures",
	"maintenance": "Node maintenance",
	"upgrade":     "Upgrades",
	"backup":      "Backup and restore",
	"ha":          "High availability",
	"etcd":        "etcd",
	"surprises":   "Surprises",
}

// scenarioLibraryTables returns a Markdown table of scenarios for each topic, in the order of ksim list.
func scenarioLibraryTables(t *testing.T) string {
	t.Helper()
	summaries, err := scenario.Summaries()
	require.NoError(t, err)
	var b strings.Builder
	topic := ""
	for _, s := range summaries {
		if s.Theme != topic {
			topic = s.Theme
			require.Contains(t, topicHeadings, topic, "a new folder of scenarios needs an entry in topicHeadings")
			fmt.Fprintf(&b, "\n## %s\n\n| scenario | title | level |\n|---|---|---|\n", topicHeadings[topic])
		}
		level := s.Level
		if s.Drill {
			level += ", drill"
		}
		title := strings.ReplaceAll(s.Title, "|", `\|`)
		fmt.Fprintf(&b, "| [%s](%s/%s.yaml) | %s | %s |\n", s.Name, topic, s.Name, title, level)
	}
	return b.String() + "\n"
}

// TestIndexListsEveryDocument checks that docs/README.md links to each document. The guide lists its own chapters.
func TestIndexListsEveryDocument(t *testing.T) {
	index, err := os.ReadFile("README.md")
	require.NoError(t, err)
	listed := repoPathsInText(string(index))
	for _, document := range documentPaths(t) {
		document = filepath.ToSlash(document)
		isChapter := strings.HasPrefix(document, "guide/") && document != "guide/README.md"
		if document == "README.md" || isChapter {
			continue
		}
		assert.True(t, slices.Contains(listed, document), "docs/README.md does not link to %s", document)
	}
}

func TestParseProvenanceComments(t *testing.T) {
	group := &ast.CommentGroup{List: []*ast.Comment{
		{Text: "// Models etcd's raft loop (server/etcdserver (raft.go), v3.6): persists, sends,"},
		{Text: "// applies. Leaves out: auth."}, {Text: "//"}, {Text: "// More."}}}
	assert.Equal(t, []modeledComponent{{name: "etcd's raft loop", upstreamSource: "server/etcdserver (raft.go), v3.6",
		modeledBehavior: "persists, sends, applies", omittedBehavior: "auth"}}, parseProvenanceComments(group))

	group = &ast.CommentGroup{List: []*ast.Comment{
		{Text: "// Models pgrep (procps 4) and killall: signals. Leaves out, with a notice: users (all of them)."}}}
	assert.Equal(t, []modeledComponent{{name: "pgrep and killall", upstreamSource: "procps 4",
		modeledBehavior: "signals", omittedBehavior: "with a notice: users (all of them)"}}, parseProvenanceComments(group))
}

var (
	// lessonPattern matches a lesson in a chapter: the marker that the site replaces, and the line for other readers.
	lessonPattern = regexp.MustCompile("\n\n<!-- lesson: ([a-z-]+) -->\nLesson: `ksim learn ([a-z-]+)`\n\n")
	drillPattern  = regexp.MustCompile(`ksim drill ([a-z][a-z-]+)`)
	claimPattern  = regexp.MustCompile(`(?m)^\| (C\d+) \|`)
)

// TestTheCourseFollowsTheGuide checks that "ksim learn" has the same chapters as the guide, with the lessons that each
// chapter contains and the drills with which it ends.
func TestTheCourseFollowsTheGuide(t *testing.T) {
	course := scenario.CourseChapters()
	pages, err := filepath.Glob("guide/[0-9]*.md")
	require.NoError(t, err)
	require.Len(t, scenario.GuideChapters(), len(pages))
	require.Greater(t, len(course), len(pages), "and the scenarios that the guide does not name")
	for i, page := range pages {
		data, err := os.ReadFile(page)
		require.NoError(t, err)
		text, ending, found := strings.Cut(string(data), "\n## Drill\n")
		require.True(t, found, "%s does not end with a drill", page)

		title, _, _ := strings.Cut(text, "\n")
		named := scenario.Chapter{Title: strings.TrimPrefix(title, fmt.Sprintf("# %d ", i+1))}
		for _, lesson := range lessonPattern.FindAllStringSubmatch(text+"\n", -1) {
			assert.Equal(t, lesson[1], lesson[2], "%s: the marker and the command name different lessons", page)
			named.Lessons = append(named.Lessons, lesson[1])
		}
		for _, drill := range drillPattern.FindAllStringSubmatch(ending, -1) {
			named.Drills = append(named.Drills, drill[1])
		}
		for _, example := range course[i].Examples {
			if strings.Contains(text, "ksim run "+example) {
				named.Examples = append(named.Examples, example)
			}
		}
		assert.Equal(t, named, course[i], page)
		assert.Equal(t, len(named.Lessons), strings.Count(string(data), "<!-- lesson"), "%s has a malformed lesson", page)
	}
}

// guideLessons returns the scenarios of the lessons in the guide's chapters.
func guideLessons(t *testing.T) []*scenario.Scenario {
	t.Helper()
	var lessons []*scenario.Scenario
	for _, chapter := range scenario.GuideChapters() {
		for _, name := range chapter.Lessons {
			from, err := scenario.Builtin(name)
			require.NoError(t, err)
			lesson, err := scenario.Parse(from)
			require.NoError(t, err)
			lessons = append(lessons, lesson)
		}
	}
	return lessons
}

func TestLessonsOfTheGuideCoverEveryClaim(t *testing.T) {
	var covered []string
	for _, lesson := range guideLessons(t) {
		covered = append(covered, lesson.ClaimIDs...)
	}
	text, err := os.ReadFile("claims.md")
	require.NoError(t, err)
	claims := claimPattern.FindAllStringSubmatch(string(text), -1)
	require.GreaterOrEqual(t, len(claims), 50)
	for _, claim := range claims {
		assert.True(t, slices.Contains(covered, claim[1]), "no lesson of the guide demonstrates %s", claim[1])
	}
}

func TestEachLessonHasAQuestionASettingAndTheAddons(t *testing.T) {
	for _, lesson := range guideLessons(t) {
		assert.NotEmpty(t, lesson.Questions, "%s asks no question", lesson.Name)
		assert.NotEmpty(t, lesson.SuggestedOverrides, "%s has no setting to try", lesson.Name)
		assert.True(t, lesson.Cluster.Addons, "%s lacks CoreDNS and kube-proxy", lesson.Name)
	}
}
