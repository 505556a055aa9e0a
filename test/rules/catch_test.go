package rules_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestRulesCatchViolations gives each rule a violation and a similar valid snippet, and checks that only the violation
// is reported.
func TestRulesCatchViolations(t *testing.T) {
	caught := map[string]bool{}
	for _, c := range []struct {
		law, path, sin, virtue string
	}{
		{"imports", "sim/raft/a.go", `import _ "ksim/sim/api"`, `import _ "ksim/sim/hardware"`},
		{"imports", "sim/hardware/a.go", `import _ "ksim/sim/cluster"`, `import _ "ksim/sim"`},
		{"imports", "internal/scenario/a.go", `import _ "ksim/internal/report/story"`, `import _ "ksim/sim/node/kubelet"`},
		{"imports", "sim/controlplane/scheduler/a.go", `import _ "ksim/sim/raft"`, `import _ "ksim/sim/controlplane"`},
		{"imports", "sim/api/a.go", `import _ "k8s.io/client-go/tools/cache"`, `import _ "k8s.io/api/core/v1"`},
		{"imports", "drawer/a.go", `import _ "ksim/sim"`, `import _ "fmt"`},
		{"virtual-time", "sim/a.go", `import "time"; var _ = time.Now()`, `import "time"; var _ = time.Second`},
		{"virtual-time", "sim/a.go", `import "time"; var _ = time.AfterFunc`, `import "time"; var _ time.Duration`},
		{"virtual-time", "internal/scenario/a.go", `import _ "os"`, `import _ "io/fs"`},
		{"virtual-time", "sim/a.go", `import _ "math/rand"`, `import _ "math/bits"`},
		{"no-concurrency", "sim/a.go", `func f() { go f() }`, `func f() { f() }`},
		{"no-concurrency", "sim/a.go", `var c chan int`, `var c []int`},
		{"no-concurrency", "sim/a.go", `func f() { select {} }`, `func f() { switch {} }`},
		{"no-mutable-state", "sim/a.go", `var n int; func f() { n++ }`, `func f() { n := 0; n++ }`},
		{"no-mutable-state", "sim/a.go", `var m = map[int]int{}; func f() { m[1] = 2 }`,
			`var m = map[int]int{1: 2}; func f() int { return m[1] }`},
		{"no-mutable-state", "sim/a.go", `var n int; func f() *int { return &n }`, `var n int; func f() int { return n }`},
		{"no-mutable-state", "sim/a.go", `var m = map[int]int{}; func f() { delete(m, 1) }`,
			`func f(m map[int]int) { delete(m, 1) }`},
		{"floats", "sim/a.go", `var score float64`, "// float: shown, never compared\nvar score float64"},
		{"map-order", "cmd/ksim/a.go", `func f(m map[int]int) { for range m { } }`,
			"func f(m map[int]int) {\n// any order: a sum\nfor range m { } }"},
		{"map-order", "sim/a.go", `import "maps"; var _ = maps.Keys(map[int]int{})`,
			`import ("maps"; "slices"); var _ = slices.Sorted(maps.Keys(map[int]int{}))`},
		{"map-order", "sim/a.go", "func f(m map[int]int) { for range m { // any order: \n} }",
			`func f(m []int) { for range m { } }`},
		{"leftovers", "sim/a_test.go", "// FIX" + "ME", "// fixed"},
		{"leftovers", "sim/a.go", "// TO" + "DO: later", "// TO" + "DO(ada): in the next release"},
		{"leftovers", "sim/a.go", `var dir = "/wo` + `rk/x"`, `var dir = "/var/lib/etcd"`},
		{"messages", "internal/report/story/a.go", `import "strings"; type Event struct{ Message string }
			func f(e *Event) bool { return strings.Contains(e.Message, "taint") }`,
			`import "strings"; type Event struct{ Message, Name string }
			func f(e *Event) string { return strings.TrimSpace(e.Message) + strings.ToLower(e.Name) }`},
		{"release-table", "sim/a.go", `func f(r struct{ Minor int }) bool { return r.Minor >= 29 }`,
			`func f(a, b struct{ Minor int }) bool { return a.Minor > b.Minor+1 }`},
		{"release-table", "sim/a.go", `func clientMinor() int; var _ = 22 <= clientMinor()`, `var etcdMinor int; var _ = 4 <= etcdMinor`},
		{"release-table", "sim/a.go", `const since = 29; func f(minor int) bool { return minor < since }`,
			`func f(minor, since int) bool { return minor < since }`},
		{"release-table", "sim/a.go", `func f(minor int) { switch minor { case 24: } }`,
			`func f(lastMinor int) { switch lastMinor { case 0: } }`},
		{"release-table", "sim/a.go", `func since(minor int) bool; var _ = since(32)`, `func since(days int) bool; var _ = since(32)`},
		{"refusals", "sim/shell/a.go", `import "errors"; var _ = errors.New("ksim cannot do that")`,
			`import "ksim/sim"; var _ = sim.Refusalf("ksim cannot do that")`},
	} {
		caught[c.law] = true
		t.Run(c.law, func(t *testing.T) {
			assert.NotEmpty(t, applyRule(t, c.law, c.path, c.sin), "the sin was not found: %s", c.sin)
			assert.Empty(t, applyRule(t, c.law, c.path, c.virtue), "the virtue was taken for a sin: %s", c.virtue)
		})
	}
	for _, l := range sourceRules {
		assert.True(t, caught[l.name], "no example of what %s catches", l.name)
	}
}

// TestRulesApplyOnlyInTheirScope checks that the command line may use wall-clock time but the simulation may not, and
// that tests may use goroutines.
func TestRulesApplyOnlyInTheirScope(t *testing.T) {
	clock := `import "time"; var _ = time.Now()`
	assert.NotEmpty(t, applyRule(t, "virtual-time", "internal/scenario/a.go", clock))
	assert.Empty(t, applyRule(t, "virtual-time", "cmd/ksim/a.go", clock))
	assert.Empty(t, applyRule(t, "no-concurrency", "sim/a_test.go", `func f() { go f() }`))
}

// TestOnlyReleaseTablesCompareMinors checks that the same comparison is allowed in a table of releases and in code about etcd.
func TestOnlyReleaseTablesCompareMinors(t *testing.T) {
	comparison := `func f(minor int) bool { return minor >= 29 }`
	assert.NotEmpty(t, applyRule(t, "release-table", "sim/node/kubelet/release.go", comparison))
	assert.Empty(t, applyRule(t, "release-table", "sim/api/release_kubelet.go", comparison))
	assert.Empty(t, applyRule(t, "release-table", "sim/raft/a.go", comparison))
}

// TestExceptionsCanOnlyShrink checks that an exception covers only what it names, and only up to its limit.
func TestExceptionsCanOnlyShrink(t *testing.T) {
	before := ruleExceptions
	defer func() { ruleExceptions = before }()
	ruleExceptions = []ruleException{{"sim/a.go", "line-length", "", 510, "a table"}}
	used := map[int]bool{}
	assert.False(t, hasRuleException("sim/b.go", "line-length", ruleViolation{measuredSize: 505}, used))
	assert.Empty(t, used)
	assert.True(t, hasRuleException("sim/a.go", "line-length", ruleViolation{measuredSize: 510}, used))
	assert.False(t, hasRuleException("sim/a.go", "line-length", ruleViolation{measuredSize: 511}, used))
	assert.Len(t, used, 1)
}

// TestExceptionsNameRulesAndReasons checks that every exception has a reason and refers to an existing rule.
func TestExceptionsNameRulesAndReasons(t *testing.T) {
	seen := map[string]bool{}
	for _, l := range sourceRules {
		seen[l.name] = true
	}
	for _, e := range ruleExceptions {
		assert.NotEmpty(t, e.reason, "%s of %s", e.rule, e.path)
		assert.True(t, seen[e.rule], "no law is called %s", e.rule)
	}
}

// applyRule applies one rule to a file that consists of the given declarations.
func applyRule(t *testing.T, name, path, declarations string) []ruleViolation {
	t.Helper()
	text := "package a\n" + declarations + "\n"
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, parser.ParseComments)
	require.NoError(t, err)
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}}
	config := types.Config{Importer: failingImporter{}, Error: func(error) {}}
	// type errors are expected, because imports are deliberately not resolved
	_, _ = config.Check("a", fset, []*ast.File{file}, info)
	s := &sourceFile{path: path, fset: fset, file: file, info: info, lines: strings.Split(text, "\n")}
	for _, l := range sourceRules {
		if l.name == name {
			return s.ruleViolations(l)
		}
	}
	t.Fatalf("no law is called %s", name)
	return nil
}

// failingImporter is an importer that resolves nothing. The type checker still knows each import's path, which is all that
// the rules need.
type failingImporter struct{}

func (failingImporter) Import(string) (*types.Package, error) { return nil, errors.New("not needed") }
