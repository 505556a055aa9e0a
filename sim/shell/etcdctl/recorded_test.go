package etcdctl_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/stretchr/testify/require"
)

// To see what differs:  go test ./sim/shell/etcdctl -v -run Recorded -recorded 100-136
var shown = flag.String("recorded", "", "show how the commands of this range differ: 112, 100-136, all")

// reached is how many of the recorded outputs are equal. It only rises.
const reached = 263

// What etcdctl and etcdutl v3.6 printed at three members with TLS, in an afternoon of all that one can do to them, is
// what they print here, and they exit as they did: IDs, times, sizes and versions aside.
func TestRecordedCommandsPrintWhatTheRealOnesDid(t *testing.T) {
	r := newRig(t)
	equal, all := 0, 0
	var differ, others []string
	for _, c := range recordings(t) {
		if before := befores[c.number]; before != nil {
			before(r)
		}
		began := r.kernel.Now()
		stdout, stderr, exit := r.enter(c.command)
		took := r.kernel.Now().Sub(began).Seconds()
		if strconv.Itoa(exit) != c.exit || took > c.took*1.3+0.5 || took < c.took*0.7-0.5 {
			others = append(others, fmt.Sprintf("%s: %s: exit %d after %.1f s, recorded: %s after %.1f s", c.file,
				c.command, exit, took, c.exit, c.took))
		}
		if c.said == "" {
			if inRange(c.number) {
				t.Logf("%s\n%s%s", c.command, stdout, stderr)
			}
			continue
		}
		all++
		said := normalise(c.command, stdout, stderr, strconv.Itoa(exit))
		if said == c.said {
			equal++
			continue
		}
		differ = append(differ, c.file+": "+c.command)
		if inRange(c.number) {
			t.Logf("%s\n%s", c.command, diff.Diff("recorded", []byte(c.said), "simulated", []byte(said)))
		}
	}
	t.Logf("%d of %d recorded outputs are equal, %d %%", equal, all, 100*equal/all)
	require.Empty(t, others, "all end as the real ones did, and as fast, those whose outputs were not kept as well")
	if *shown != "" {
		t.Logf("these differ:\n%s", strings.Join(differ, "\n"))
	}
	require.GreaterOrEqual(t, equal, reached, "more were equal before; -recorded all shows them")
}

func inRange(n int) bool {
	if *shown == "all" {
		return true
	}
	from, to, isRange := strings.Cut(*shown, "-")
	first, err := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(to)
	if !isRange || lastErr != nil {
		last = first
	}
	return err == nil && first <= n && n <= last
}

type recorded struct {
	number        int
	file, command string
	took          float64 // seconds
	exit          string
	said          string // normalised, with the exit status; "" if it was not kept
}

func recordings(t *testing.T) []recorded {
	const dir = "testdata/recorded"
	index, err := os.ReadFile(filepath.Join(dir, "index.tsv"))
	require.NoError(t, err)
	var all []recorded
	for line := range strings.SplitSeq(strings.TrimSpace(string(index)), "\n") {
		columns := strings.SplitN(line, "\t", 4)
		number, err := strconv.Atoi(columns[0][:3])
		require.NoError(t, err)
		took, err := strconv.ParseFloat(columns[1], 64)
		require.NoError(t, err)
		c := recorded{number: number, file: columns[0], command: columns[3], took: took, exit: columns[2]}
		if text, err := os.ReadFile(filepath.Join(dir, c.file)); err == nil {
			_, output, _ := strings.Cut(string(text), "\n")
			output, exit, _ := strings.Cut(output, "--- exit ")
			stdout, stderr, _ := strings.Cut(output, "--- stderr\n")
			c.said = normalise(c.command, stdout, stderr, strings.TrimSpace(exit))
		}
		all = append(all, c)
	}
	return all
}

// differing are parts of outputs that are other in every cluster, in the order in which they are replaced.
var differing = []struct {
	what *regexp.Regexp
	by   string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`0x[0-9a-f]{5,}`), "POINTER"},
	{regexp.MustCompile(`LocalAddr: '[^']+'`), "LocalAddr"},
	{regexp.MustCompile(`Peer{Addr: '[^']+'`), "Peer{Addr"}, // whose turn it was
	// A server that refuses a client's certificate closes the connection; what the client notices first is chance.
	{regexp.MustCompile(`write tcp \S+: write: broken pipe|connection error: desc = \\"error reading server preface: ` +
		`remote error: tls: [a-z ]+\\"`), "REFUSED"},
	{regexp.MustCompile(`3\.6\.\d+`), "3.6.N"},
	{regexp.MustCompile(`\b[0-9a-f]{14,16}\b|\b\d{17,20}\b`), "ID"},
	{regexp.MustCompile(`\b\d+(\.\d+)?(µs|ms|s)\b( *\|)`), "TOOK$3"},
	{regexp.MustCompile(`(took = |took |"took": ?")[\d.]+(µs|ms|s)`), "${1}TOOK"},
	{regexp.MustCompile(`\b\d+(\.\d+)? [kM]?B\b`), "SIZE"},
	{regexp.MustCompile(`\b\d+%`), "PERCENT"},
	{regexp.MustCompile(`(?i)("?[a-z-]*(dbsize|dbsizeinuse|totalsize|bytes|bytes-diff|raft_?index|raft_?term|` +
		`raft_?applied_?index|hash|size)"? ?: ?)-?\d+`), "${1}N"},
	{regexp.MustCompile(`(https://\S+,) \d{8,10},`), "$1 HASH,"},
	{regexp.MustCompile(`(https://\S+ +\|) \d{8,10} `), "$1 HASH "},
	{regexp.MustCompile(`\b[0-9a-f]{7,8}(,| \|)`), "HASH$1"},
	{regexp.MustCompile(`((?:true|false),) \d+, \d+, \d+,`), "$1 N, N, N,"},
	{regexp.MustCompile(`((?:true|false) \|)( +\d+ \|){3}`), "$1 N | N | N |"},
	{regexp.MustCompile(` {2,}`), " "},
	{regexp.MustCompile(`-{4,}`), "----"},
	{regexp.MustCompile(`(?m)[ \t]+$`), ""},
}

// normalise makes what a command printed comparable with what it printed at other members.
func normalise(command, stdout, stderr, exit string) string {
	stderr = regexp.MustCompile(`(?m)^ksim: .*\n`).ReplaceAllString(stderr, "") // advice, which real programs lack
	for _, d := range differing {
		stdout, stderr = d.what.ReplaceAllString(stdout, d.by), d.what.ReplaceAllString(stderr, d.by)
	}
	if regexp.MustCompile(`member list|--cluster|endpoint health`).MatchString(command) {
		stdout, stderr = sorted(stdout), sorted(stderr) // by IDs, or by who answered first
	}
	return stdout + "--- stderr\n" + stderr + "--- exit " + exit + "\n"
}

func sorted(text string) string {
	lines := strings.SplitAfter(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// befores is what stood in the recorded script between the commands, by the command that it came before.
var befores = map[int]func(*rig){
	1:  func(r *rig) { r.lead(1) },
	37: func(r *rig) { r.must("for i in 1 2 3 4; do etcdctl put /registry/pods/default/p$i v$i; done") },
	132: func(r *rig) {
		r.must("ETCDCTL_ENDPOINTS=https://127.0.0.1:27401 etcdctl snapshot save snap.db")
		r.spoil()
	},
	187: func(r *rig) { r.session.Dir = "/gone" },
	188: func(r *rig) { r.session.Dir = dir },
	189: func(r *rig) { r.spoil() },
	194: func(r *rig) { r.write("rest2/x", "x") },
	195: func(r *rig) { r.session.Dir = dir },
	221: func(r *rig) { r.start(4, "existing"); r.sleep(2 * time.Second) },
	234: func(r *rig) { r.kill(4) },
	240: func(r *rig) { r.lead(1) },
	244: func(r *rig) { r.start(3, "existing"); r.sleep(8 * time.Second); r.removeUnstarted() },
	248: func(r *rig) { r.lead(2) },
	293: func(r *rig) { r.start(2, "existing"); r.sleep(3 * time.Second); r.lead(1) },
	300: func(r *rig) { r.small() },
	435: func(r *rig) { r.plain("a", 27431) },
}
