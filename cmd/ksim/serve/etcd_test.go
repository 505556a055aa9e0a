package serve_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

// etcdctlPrelude defines what the transcripts use: e is etcdctl without its log, and "on N" runs it against the Nth
// member alone.
const etcdctlPrelude = `IFS=, read -a members <<<"$ETCDCTL_ENDPOINTS"
e() { timeout "${limit:-20}" "$ETCDCTL" "$@" 2>&1 | grep -a --line-buffered -v '^{"level"\|^Deprecated'; }
on() { ETCDCTL_ENDPOINTS=${members[$1-1]} e "${@:2}"; }
`

// TestEtcdctl plays the transcripts in testdata/etcdctl. A line that begins with "$ " is a command for bash, or
// after "ksim " one of the simulation. The lines after a command for bash are its output; * stands for anything within
// a line.
func TestEtcdctl(t *testing.T) {
	files, err := filepath.Glob("testdata/etcdctl/*.txt")
	require.NoError(t, err)
	for _, etcdctl := range programs(t, "etcdctl") {
		for _, file := range files {
			t.Run(etcdctl+"/"+strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
				t.Parallel()
				playTranscript(t, etcdctl, file)
			})
		}
	}
}

func playTranscript(t *testing.T, etcdctl, file string) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	c := simtest.Start(t, simtest.Options{Speed: 5,
		Set: []string{"workers=1", "flags={etcd: {quota-backend-bytes: 16000000}}"}})
	folder := t.TempDir()
	uncommented := regexp.MustCompile(`(?m)^#.*`).ReplaceAllString(string(text), "")
	for _, step := range strings.Split("\n"+uncommented, "\n$ ")[1:] {
		line, output, _ := strings.Cut(step, "\n")
		if simulated, ok := strings.CutPrefix(line, "ksim "); ok {
			c.Run(simulated)
			continue
		}
		command := exec.Command("bash", "-c", etcdctlPrelude+line)
		command.Dir, command.Env = folder, append(append(os.Environ(), c.Env...), "ETCDCTL="+etcdctl)
		out, _ := command.CombinedOutput() // the output says whether it has failed
		want := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(output)), `\*`, ".*")
		require.Regexp(t, "^"+want+"$", strings.TrimSpace(string(out)), line)
	}
}
