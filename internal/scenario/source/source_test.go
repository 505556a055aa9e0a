package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOffsetsOfScalarsAreFoundInTheFile(t *testing.T) {
	problems := &Problems{File: "f"}
	root := Parse([]byte("block: |\n  foo\n  bar ${x} baz\nquoted: 'some ${x} baz'\nplain: some  baz\nfolded: >\n  some\n  baz\n"), problems)
	require.NoError(t, problems.Err())
	root.Substitute(&ParamResolver{Lookup: func(string) (ParamValue, bool) { return ParamValue{Text: "a longer text"}, true }})
	for key, place := range map[string][2]int{ // any order: each test case is independent
		"block": {3, 12}, "quoted": {4, 20}, "plain": {5, 14}, "folded": {7, 8},
	} {
		node := root.Get(key)
		line, column := node.Position(strings.Index(node.Text, "baz"))
		require.Equal(t, place, [2]int{line, column}, key)
	}
}

// The user never typed "1m2 minutes", so the error must name the parameter that produced it.
func TestErrorsNameSubstitutedParameters(t *testing.T) {
	problems := &Problems{File: "f"}
	root := Parse([]byte("at: 1m${outage}\nafter: ${outage}\n"), problems)
	root.Substitute(&ParamResolver{Lookup: func(string) (ParamValue, bool) { return ParamValue{Text: "2 minutes"}, true }})
	d := NewDecoder(problems)
	d.ReadDuration(root.Get("at"), "at")
	d.ReadDuration(root.Get("after"), "after")
	require.EqualError(t, problems.Err(),
		`f:1:5: at: "1m2 minutes", want a duration such as 90s, 1m30s, 500ms; the parameter outage is "2 minutes"`+"\n"+
			`f:2:8: after: "2 minutes", want a duration such as 90s, 1m30s, 500ms`)
}

func TestAliasesAreResolvedAndBounded(t *testing.T) {
	problems := &Problems{File: "f"}
	root := Parse([]byte("a: &a [1, 2]\nb: *a\n"), problems)
	require.NoError(t, problems.Err())
	require.Len(t, root.Get("b").Items, 2)
	var bomb strings.Builder
	bomb.WriteString("a0: &a0 [x, x]\n")
	for i := range 40 {
		name := string(rune('b'+i%20)) + strings.Repeat("x", i/20)
		before := "a0"
		if i > 0 {
			before = string(rune('b'+(i-1)%20)) + strings.Repeat("x", (i-1)/20)
		}
		bomb.WriteString(name + ": &" + name + " [*" + before + ", *" + before + "]\n")
	}
	Parse([]byte(bomb.String()), problems)
	require.ErrorContains(t, problems.Err(), "once aliases are resolved")
}

func TestSuggestOnlySimilarWords(t *testing.T) {
	words := []string{"worker-1", "cp-1", "admin"}
	require.Equal(t, ` (did you mean "worker-1"?)`, SuggestClosestWord("wroker-1", words))
	require.Empty(t, SuggestClosestWord("database", words))
}

// The error for a mistyped field lists similar fields first and truncates a long list.
func TestNearestListsSimilarWordsFirst(t *testing.T) {
	require.Equal(t, []string{"answer", "ask", "before"}, SortWordsBySimilarity("answers", []string{"ask", "before", "answer"}))
	require.Equal(t, []string{"timeLimit", "pass"}, SortWordsBySimilarity("limit", []string{"pass", "timeLimit"}))
	many := strings.Split("abcdefghijklmnopqrstuvwxyzABC", "")
	require.Equal(t, append(many[:27:27], "and 2 more"), SortWordsBySimilarity("something", many))
}

func TestFindResolvesFieldPaths(t *testing.T) {
	root := Parse([]byte("spec:\n  containers:\n  - name: a\n    image: b\n"), &Problems{})
	require.Equal(t, 4, root.FindByFieldPath("spec.containers[0].image").Line)
	require.Equal(t, 3, root.FindByFieldPath("spec.containers[0].ports[0]").Line)
}

// YAML treats "!" as the start of a tag, and the parser's error does not help a user who meant negation.
func TestUnquotedNegationSuggestsQuotes(t *testing.T) {
	for _, text := range [...]string{"{that: all(p, !has(p))}", "{that: !any(p, true)}", "that: !a && b", "that: !a"} {
		problems := &Problems{File: "f"}
		Parse([]byte(text+"\n"), problems)
		require.ErrorContains(t, problems.Err(), unquotedNegationHint, text)
	}
}

// Kubernetes manifests may be longer than a scenario and may use merge keys, but alias expansion must still be bounded.
func TestLongDocumentsAreReadWithinLimits(t *testing.T) {
	problems := &Problems{File: "f"}
	root := ParseManifest([]byte("base: &base {a: 1, b: 2}\nmore:\n  <<: *base\n  b: '3'\n"), problems)
	require.NoError(t, problems.Err())
	require.Equal(t, "1", root.Get("more").Get("a").Text)
	require.Equal(t, "3", root.Get("more").Get("b").Text)
	for _, valid := range []string{
		"data:\n  a: |2\n      x\n    y\n\n",
		"data: {a: one\n  two}",
		"a: !!str\nb: c",
		"labels: &x {a: b}\nannotations: &y {<<: *x}\ndata: &x {<<: *y}",
		"dashboard: '" + strings.Repeat(`"k": 1, `, 3000) + "'",
	} {
		ParseManifest([]byte(valid), problems)
		require.NoError(t, problems.Err(), "kubectl accepts %.60q", valid)
	}
	manyKeys := "data:\n"
	for i := range maxManifestKeys + 1 {
		manyKeys += fmt.Sprintf("  k%d:\n  - a: 1\n", i)
	}
	bomb := "a: &a0 [x]\n"
	for i := range 9 {
		bomb += fmt.Sprintf("b%d: &a%d [%s]\n", i, i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 10))
	}
	for text, want := range map[string]string{ // any order: each test case is independent
		bomb:                                  "100000 values from aliases",
		"a: &a {b: *a}":                       "100 levels",
		manyKeys:                              "want at most 10000",
		strings.Repeat("a", 2<<20) + ": b: c": "invalid YAML",
	} {
		problems := &Problems{File: "f"}
		ParseManifest([]byte(text), problems)
		require.ErrorContains(t, problems.Err(), want)
	}
}

// Parsing the output of MarshalYAMLFile must give the original tree: strings stay strings, and numbers keep their digits.
func TestWriteRoundTrips(t *testing.T) {
	text := "a: 1.30\non: k\nrun: l\nb: '1.30'\nc: {d: [true, 'true', 5], e: , i: [1m, a/b-c]}\nf: |\n  one\n\n    two\ng: \" x\\n y\\n\"\nh: '!a && b: \"c\" # d'\n"
	root := Parse([]byte(text), &Problems{})
	written, err := MarshalYAMLFile(root)
	require.NoError(t, err)
	problems := &Problems{}
	again := Parse(written, problems)
	require.NoError(t, problems.Err(), string(written))
	require.Equal(t, withoutPositions(root), withoutPositions(again), string(written))
	require.Contains(t, string(written), "\non: k\n")
}

// withoutPositions converts a node to a comparable value that omits file positions.
func withoutPositions(n *Node) any {
	switch n.Kind {
	case KindList:
		var items []any
		for _, item := range n.Items {
			items = append(items, withoutPositions(item))
		}
		return items
	case KindMap:
		var pairs []any
		for _, p := range n.MapEntries {
			pairs = append(pairs, p.Key.Text, withoutPositions(p.Value))
		}
		return pairs
	}
	return [2]any{n.Text, n.IsText()}
}

func TestDocumentAfterAnEmptyOneIsNotDropped(t *testing.T) {
	for _, separator := range []string{"---\n---\n", "---\n# comment\n---\n", "--- # comment\n---\n---\n"} {
		problems := &Problems{File: "f"}
		Parse([]byte("a: 1\n"+separator+"b: 2\n"), problems)
		require.ErrorContains(t, problems.Err(), "a second document", separator)

		problems = &Problems{File: "f"}
		root := Parse([]byte(separator+"b: 2\n"+separator), problems)
		require.NoError(t, problems.Err(), separator)
		require.Equal(t, "2", root.Get("b").Text)
	}
}

func TestAliasRefersToTheLatestAnchorAboveIt(t *testing.T) {
	problems := &Problems{File: "f"}
	root := Parse([]byte("a: &x one\nb: &list [*x, &y first]\nc: [&x two, &y second]\nd: *list\ne: *y\n"), problems)
	require.NoError(t, problems.Err())
	require.Equal(t, "one", root.Get("d").Items[0].Text)
	require.Equal(t, "second", root.Get("e").Text)

	Parse([]byte("a: &a [*a]\n"), problems)
	require.ErrorContains(t, problems.Err(), "the alias *a contains itself")
}

func TestMergeKeyIsRefused(t *testing.T) {
	problems := &Problems{File: "f"}
	Parse([]byte("a: &a {x: 1}\nb:\n  <<: *a\n"), problems)
	require.ErrorContains(t, problems.Err(), "f:3:3: <<: merge keys are not part of the format")
}

func TestTopLevelKeyIsFoundInAnySpelling(t *testing.T) {
	for _, text := range []string{"cause: x", "\ufeffcause: x", "a: 1\r\ncause: [", `"cause": x`, "cause : x", `{"cause": "x"}`} {
		require.True(t, HasTopLevelKey([]byte(text), "cause"), text)
	}
	for _, text := range []string{"a:\n  cause: x", "causes: x", "because: x", "a: {cause: x}"} {
		require.False(t, HasTopLevelKey([]byte(text), "cause"), text)
	}
}

func TestUnquotedTextIsReadAsKubectlReadsIt(t *testing.T) {
	for _, text := range []string{
		"run: fault crash\tworker-1\n",
		"run: 1\t5\n",
		"run: kubectl drain w\n  --force\n    --ignore-daemonsets\n",
		"run: kubectl drain w\n  --force # a comment\nother: 1\n",
		"run: kubectl drain w\n  --force \n\n  \n  echo a#b\n    \nother: 1\n",
		"{run: kubectl get\n  pods, other: 1}\n",
	} {
		problems := &Problems{File: "f"}
		got, want := Parse([]byte(text), problems), ParseManifest([]byte(text), problems)
		require.NoError(t, problems.Err(), text)
		require.Equal(t, want.Get("run").Text, got.Get("run").Text, text)
	}
}

func TestEmptyItemDoesNotSwallowTheNextKey(t *testing.T) {
	problems := &Problems{File: "f"}
	Parse([]byte("a:\n- b: 1\n-\n  c: 2\n- # - d\ne: 3\n"), problems)
	require.EqualError(t, problems.Err(), `f:6:1: the list above ends with an empty item; remove its "-", or indent this line`)
}

func TestWrittenTextIsReadBackUnchanged(t *testing.T) {
	texts := []string{"", "no", "null", "true", "inf", "NaN", "e", "1e3", "0x10", "007", "127.0.0.1", "two words", "a - b", "a -"}
	pieces := []string{"a", " ", "\t", "\n", "\r", ": ", "#", "- ", "? ", "'", `"`, `\`, "\x1b", "\u00e9", "---", "1", "|"}
	for _, first := range pieces {
		for _, second := range pieces {
			texts = append(texts, first+second, first+"\n"+second+"\n", "a"+first+second+"b")
		}
	}
	for _, text := range texts {
		written, err := MarshalYAMLFile(map[string]any{"a": []map[string]string{{"text": text}}, "b": []string{text},
			"c": &Node{Kind: KindScalar, Style: StyleQuoted, Text: text}})
		require.NoError(t, err, "%q", text)
		problems := &Problems{File: "f"}
		root := Parse(written, problems)
		require.NoError(t, problems.Err(), "%q", text)
		for _, path := range []string{"a[0].text", "b[0]", "c"} {
			require.Equal(t, text, root.FindByFieldPath(path).Text, "%s in %q", path, written)
			require.True(t, root.FindByFieldPath(path).IsText(), "%s in %q", path, written)
		}
	}
}
