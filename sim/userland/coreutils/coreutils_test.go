package coreutils

import (
	"bytes"
	"testing"

	"github.com/benhoyt/goawk/parser"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/userland/program"
)

const sampleManifest = `spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --name=cp-1
    image: etcd:3.6.8-0
`

func TestSedEditsAsGNUSedDoes(t *testing.T) {
	for script, want := range map[string]string{ // any order: the test cases are independent
		"s/a/X/":                       "bXnana\ncherry\n",
		"s/a/X/g":                      "bXnXnX\ncherry\n",
		"s/a/X/2":                      "banXna\ncherry\n",
		"s|\\(b\\)\\(a\\)|\\2\\1&|":    "abbanana\ncherry\n",
		"1d":                           "cherry\n",
		"$d":                           "banana\n",
		"/cherry/!d":                   "cherry\n",
		"/b/,/c/s/^/# /":               "# banana\n# cherry\n",
		"1a\\  after":                  "banana\n  after\ncherry\n",
		"2i before":                    "banana\nbefore\ncherry\n",
		"/che/c changed":               "banana\nchanged\n",
		"s/AN/x/I;s/r*y$//":            "bxana\nche\n",
		"y/abc/xyz/":                   "yxnxnx\nzherry\n",
		"1{s/b/B/;s/$/!/}":             "Banana!\ncherry\n",
		"1,+1s/^\\(.\\)\\{1\\}/<\\1>/": "<b>anana\n<c>herry\n",
		"=":                            "1\nbanana\n2\ncherry\n",
		"1q":                           "banana\n",
		"N;s/\\n/ /":                   "banana cherry\n",
	} {
		list, err := parseSed(script, false)
		require.NoError(t, err, script)
		assert.Equal(t, want, runSed(&programCall{}, list, "banana\ncherry\n", false), script)
	}
	list, err := parseSed(`/--(data-dir)=/{s#(=/var/lib/)etcd$#\1etcd-from-backup#;p}`, true)
	require.NoError(t, err)
	assert.Equal(t, "    - --data-dir=/var/lib/etcd-from-backup\n", runSed(&programCall{}, list, sampleManifest, true))
}

func TestSedReportsScriptErrors(t *testing.T) {
	for script, want := range map[string]string{ // any order: the test cases are independent
		"s/a/b":    "char 5: unterminated `s' command",
		"k":        "char 1: unknown command: `k'",
		"b end":    "char 1: the command `b' is not modelled by ksim",
		"s/a/\\1/": "char 7: invalid reference \\1 on `s' command's RHS",
		"/a":       "char 2: unterminated address regex",
		"dx":       "char 1: extra characters after command",
	} {
		_, err := parseSed(script, false)
		assert.EqualError(t, err, want, script)
	}
}

// runTestCommand executes a command that does not access files and returns its combined output and exit status.
func runTestCommand(stdin string, args ...string) (out string, status int) {
	var stdout, stderr bytes.Buffer
	c := &programCall{Args: args, Env: &program.Environment{Budget: &program.WorkBudget{}}}
	c.Stdin = program.NewPipeFromText(stdin)
	c.Stdout = &stdout
	c.Stderr = &stderr
	for _, p := range Programs() {
		if p.Name == args[0] {
			status = p.Run(c)
		}
	}
	return stdout.String() + stderr.String(), status
}

func TestTextCommandsMatchRealPrograms(t *testing.T) {
	for _, test := range []struct {
		args        []string
		stdin, want string
		status      int
	}{
		{[]string{"sort", "-n"}, "10\n9\n1.5\n1.10\n", "1.10\n1.5\n9\n10\n", 0},
		{[]string{"sort", "-rh"}, "2M\n1G\n3K\n", "1G\n2M\n3K\n", 0},
		{[]string{"sort", "-k2", "-V"}, "a v1.10\nb v1.9\n", "b v1.9\na v1.10\n", 0},
		{[]string{"sort", "-u"}, "b\na\nb\n", "a\nb\n", 0},
		{[]string{"uniq", "-c"}, "a\na\nb\n", "      2 a\n      1 b\n", 0},
		{[]string{"cut", "-d:", "-f2-"}, "a:b:c\nd\n", "b:c\nd\n", 0},
		{[]string{"tr", "a-z", "A-Z"}, "abc\n", "ABC\n", 0},
		{[]string{"tr", "-s", " "}, "a   b\n", "a b\n", 0},
		{[]string{"head", "-n", "-1"}, "a\nb\nc\n", "a\nb\n", 0},
		{[]string{"tail", "-n", "+2"}, "a\nb\nc\n", "b\nc\n", 0},
		{[]string{"grep", "-A1", "b"}, "a\nb\nc\nd\n", "b\nc\n", 0},
		{[]string{"grep", "-no", "a\\|d"}, "a\nb\nd\n", "1:a\n3:d\n", 0},
		{[]string{"grep", "-vE", "(a|b)"}, "a\nb\nd\n", "d\n", 0},
		{[]string{"grep", "-q", "x"}, "a\n", "", 1},
		{[]string{"grep", "--data-dir"}, "a\n", "grep: the option --data-dir is not modelled by ksim\n", 2},
		{[]string{"grep", "--", "--data-dir"}, sampleManifest, "    - --data-dir=/var/lib/etcd\n", 0},
		{[]string{"awk", "{print $2, $NF}"}, "a b c\nd e\n", "b c\ne e\n", 0},
		{[]string{"awk", "-F:", `/x/ {print $1 "-" NR}`}, "a:b\nx:c\n", "x-2\n", 0},
		{[]string{"awk", "NR>1"}, "a\nb\nc\n", "b\nc\n", 0},
		{[]string{"awk", `$2 != "Running" {print $1}`}, "a Running\nb Pending\n", "b\n", 0},
		{[]string{"awk", "$2 ~ /^P/ {print}"}, "a Running\nb Pending\n", "b Pending\n", 0},
		{[]string{"wc", "-l"}, "a\nb\n", "2\n", 0},
	} {
		out, status := runTestCommand(test.stdin, test.args...)
		assert.Equal(t, test.want, out, test.args)
		assert.Equal(t, test.status, status, test.args)
	}
}

func TestAwkVisitsTheKeysOfAnArrayInSortedOrder(t *testing.T) {
	const fill = `BEGIN {split("h g 10 f e 9 d c b a", words); for (i = 1; i in words; i++) set[words[i]]}` + "\n"
	for _, test := range []struct{ name, program, want string }{
		{"plain", `END {for (k in set) printf "%s ", k}`, "9 10 a b c d e f g h "},
		{"result of split", `END {for (i in words) printf "%s ", words[i]}`, "h g 10 f e 9 d c b a "},
		{"empty and zero keys", `END {few[""]; few[0]; for (k in few) printf "[%s]", k}`, "[0][]"},
		{"break and continue", `END {for (k in set) {if (k == 9) continue; for (j in set) break; print k, j; break}}`, "10 9\n"},
		{"deletion", `END {for (k in set) {delete set[k]; n++}; print n, length(set)}`, "10 0\n"},
		{"else after the body", "END {if (0) for (k in set)\n print k\nelse print 1}", "1\n"},
		{"recursion", `function f(depth, k) {for (k in two) if (depth) f(depth - 1); else printf "%s", k}
			function g() {f(1)}
			END {two["x"]; two["y"]; g()}`, "xyxy"},
		{"lookalikes", `/for (k in set) "/ {} # for (k in set)
			END {for (k in set) n += 4 / 2; print n, "for (k in set)"}`, "20 for (k in set)\n"},
	} {
		out, status := runTestCommand("", "awk", fill+test.program)
		assert.Equal(t, test.want, out, test.name)
		assert.Zero(t, status, test.name)
	}
}

func TestAwkRefusesWhatReachesOutsideTheSimulation(t *testing.T) {
	for text, want := range map[string]string{ // any order: the test cases are independent
		`{print FILENAME}`:                 "FILENAME",
		`function f() {system("ls")}`:      "system",
		`BEGIN {srand()}`:                  "srand()",
		`NR == FNR {next}`:                 "FNR with several files",
		`/system/ {srand(1); print "FNR"}`: "",
	} {
		parsed, err := parser.ParseProgram([]byte(text), nil)
		require.NoError(t, err, text)
		assert.Equal(t, want, unsupportedAwkFeature(parsed, []string{"a", "b"}), text)
	}
}

func TestGrepRefusesPerlExpressionsThatItCannotModel(t *testing.T) {
	for _, text := range []string{`a(?!b)`, `(?<!a)b`, `a\Kb|c`, `(a\Kb)`, `a(?=b)(c)`, `(a)\1`} {
		_, err := parsePerlPattern(text)
		assert.ErrorContains(t, err, "not modelled by ksim", text)
	}
}

func TestJqRecognizesFiltersThatDependOnTheOrderOfKeys(t *testing.T) {
	assert.True(t, dependsOnKeyOrder(`.items[] | {name: .metadata.name, "age": 1} | [.[]] | @csv`))
	assert.True(t, dependsOnKeyOrder(`map({name, age}) | .[] | [.[]] | @tsv`))
	assert.False(t, dependsOnKeyOrder(`map({name, age}) | .[] | .name`))
	assert.False(t, dependsOnKeyOrder(`{a: 1, b: 2} | .[]`))
	assert.False(t, dependsOnKeyOrder(`{b: [2, 1]} | .[]`))
	assert.False(t, dependsOnKeyOrder(`{b: 1, a: 2} | .a`))
}

func FuzzRewritingAwkProgramsDoesNotPanic(f *testing.F) {
	f.Add(`{gsub(/[][]/, ""); sub(/[^/]*$/, "")}`)
	f.Add("function f(a) {x = 1e\nfor (k in a) print k / 2e+\r\n1}")
	f.Fuzz(func(_ *testing.T, text string) {
		text = escapeSlashesInBrackets(normalizeAwkLineEnds(text))
		if parsed, err := parser.ParseProgram([]byte(text), nil); err == nil {
			withSortedLoops(parsed, text)
		}
	})
}
