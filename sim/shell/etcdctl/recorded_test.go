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

	"ksim/internal/knowndiff"
)

// To see the differences, run: go test ./sim/shell/etcdctl -v -run Recorded -recorded 100-136
var commandsToDiffFlag = flag.String("recorded", "", "show how the commands of this range differ: 112, 100-136, all")

// The recordings come from running etcdctl and etcdutl v3.6 through a wide range of operations against three members
// with TLS. The simulated programs must produce the same output and exit statuses, apart from IDs, times, sizes and
// versions.
func TestRecordedCommandsMatchRealOutput(t *testing.T) {
	r := newTestCluster(t)
	var differ, others []string
	for _, c := range loadRecordedCommands(t) {
		if before := setupByCommandNumber[c.number]; before != nil {
			before(r)
		}
		began := r.kernel.Now()
		stdout, stderr, exit := r.runCommand(c.command)
		took := r.kernel.Now().Sub(began).Seconds()
		if strconv.Itoa(exit) != c.exitStatus || took > c.durationSeconds*1.3+0.5 || took < c.durationSeconds*0.7-0.5 {
			others = append(others, fmt.Sprintf("%s: %s: exit %d after %.1f s, recorded: %s after %.1f s", c.file,
				c.command, exit, took, c.exitStatus, c.durationSeconds))
		}
		if c.output == "" {
			if isRecordingSelected(c.number) {
				t.Logf("%s\n%s%s", c.command, stdout, stderr)
			}
			continue
		}
		output := normalizeOutput(c.command, stdout, stderr, strconv.Itoa(exit))
		if output == c.output {
			continue
		}
		differ = append(differ, c.file+": "+c.command)
		if isRecordingSelected(c.number) {
			t.Logf("%s\n%s", c.command, diff.Diff("recorded", []byte(c.output), "simulated", []byte(output)))
		}
	}
	require.Empty(t, others, "all end as the real ones did, and as fast, those whose outputs were not kept as well")
	knowndiff.Check(t, "testdata/recorded.differences", differ)
}

func isRecordingSelected(n int) bool {
	if *commandsToDiffFlag == "all" {
		return true
	}
	from, to, isRange := strings.Cut(*commandsToDiffFlag, "-")
	first, err := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(to)
	if !isRange || lastErr != nil {
		last = first
	}
	return err == nil && first <= n && n <= last
}

type recordedCommand struct {
	number          int
	file, command   string
	durationSeconds float64 // the recorded duration in seconds
	exitStatus      string
	output          string // the normalized output and exit status; "" if the output was not recorded
}

func loadRecordedCommands(t *testing.T) []recordedCommand {
	const dir = "testdata/recorded"
	index, err := os.ReadFile(filepath.Join(dir, "index.tsv"))
	require.NoError(t, err)
	var all []recordedCommand
	for line := range strings.SplitSeq(strings.TrimSpace(string(index)), "\n") {
		columns := strings.SplitN(line, "\t", 4)
		number, err := strconv.Atoi(columns[0][:3])
		require.NoError(t, err)
		took, err := strconv.ParseFloat(columns[1], 64)
		require.NoError(t, err)
		c := recordedCommand{number: number, file: columns[0], command: columns[3], durationSeconds: took, exitStatus: columns[2]}
		if text, err := os.ReadFile(filepath.Join(dir, c.file)); err == nil {
			_, output, _ := strings.Cut(string(text), "\n")
			output, exit, _ := strings.Cut(output, "--- exit ")
			stdout, stderr, _ := strings.Cut(output, "--- stderr\n")
			c.output = normalizeOutput(c.command, stdout, stderr, strings.TrimSpace(exit))
		}
		all = append(all, c)
	}
	return all
}

// outputNormalizers replace the parts of the output that vary between clusters. They are applied in order.
var outputNormalizers = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`0x[0-9a-f]{5,}`), "POINTER"},
	{regexp.MustCompile(`LocalAddr: '[^']+'`), "LocalAddr"},
	{regexp.MustCompile(`Peer{Addr: '[^']+'`), "Peer{Addr"}, // the address depends on round-robin order
	// A server closes the connection when it rejects a client certificate; which error the client sees first is a race.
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

// normalizeOutput makes a command's output comparable across clusters.
func normalizeOutput(command, stdout, stderr, exit string) string {
	// drop ksim's advice, which the real programs do not print
	stderr = regexp.MustCompile(`(?m)^ksim: .*\n`).ReplaceAllString(stderr, "")
	for _, d := range outputNormalizers {
		stdout, stderr = d.pattern.ReplaceAllString(stdout, d.replacement), d.pattern.ReplaceAllString(stderr, d.replacement)
	}
	if regexp.MustCompile(`member list|--cluster|endpoint health`).MatchString(command) {
		stdout, stderr = sortLines(stdout), sortLines(stderr) // the line order depends on member IDs or on response times
	}
	return stdout + "--- stderr\n" + stderr + "--- exit " + exit + "\n"
}

func sortLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// setupByCommandNumber maps a command's number to the steps that the recording script performed before it.
var setupByCommandNumber = map[int]func(*testCluster){
	1: func(r *testCluster) { r.makeLeader(1) },
	37: func(r *testCluster) {
		r.mustRun("for i in 1 2 3 4; do etcdctl put /registry/pods/default/p$i v$i; done")
	},
	132: func(r *testCluster) {
		r.mustRun("ETCDCTL_ENDPOINTS=https://127.0.0.1:27401 etcdctl snapshot save snap.db")
		r.writeCorruptFiles()
	},
	187: func(r *testCluster) { r.session.Dir = "/gone" },
	188: func(r *testCluster) { r.session.Dir = workDir },
	189: func(r *testCluster) { r.writeCorruptFiles() },
	194: func(r *testCluster) { r.writeFile("rest2/x", "x") },
	195: func(r *testCluster) { r.session.Dir = workDir },
	221: func(r *testCluster) { r.start(4, "existing"); r.sleep(2 * time.Second) },
	234: func(r *testCluster) { r.kill(4) },
	240: func(r *testCluster) { r.makeLeader(1) },
	244: func(r *testCluster) { r.start(3, "existing"); r.sleep(8 * time.Second); r.removeUnstartedMembers() },
	248: func(r *testCluster) { r.makeLeader(2) },
	293: func(r *testCluster) { r.start(2, "existing"); r.sleep(3 * time.Second); r.makeLeader(1) },
	300: func(r *testCluster) { r.startSmallQuotaMember() },
	435: func(r *testCluster) { r.startMemberWithoutTLS("a", 27431) },
}
