package integration_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

// etcdctlShellHelpers defines the shell helpers that transcripts use: e runs etcdctl without its log output, and "on N" runs
// it against the Nth member only.
const etcdctlShellHelpers = `IFS=, read -a members <<<"$ETCDCTL_ENDPOINTS"
e() { timeout "${limit:-20}" "$ETCDCTL" "$@" 2>&1 | grep -a --line-buffered -v '^{"level"\|^Deprecated'; }
on() { ETCDCTL_ENDPOINTS=${members[$1-1]} e "${@:2}"; }
`

// TestEtcdctlMatchesTranscripts runs the transcripts in testdata/etcdctl. A line that begins with "$ " is a bash
// command, or a simulator command if it continues with "ksim ". The lines after a bash command are its expected output,
// in which * matches any text within a line.
func TestEtcdctlMatchesTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/etcdctl/*.txt")
	require.NoError(t, err)
	for _, etcdctl := range findProgramsOnPath(t, "etcdctl") {
		for _, file := range files {
			t.Run(etcdctl+"/"+strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
				t.Parallel()
				replayEtcdctlTranscript(t, etcdctl, file)
			})
		}
	}
}

// TestRealAPIServerRunsOnTheSimulatedEtcd checks that a real API server can read what the simulated ones stored, and
// that the simulated controllers act on its writes.
func TestRealAPIServerRunsOnTheSimulatedEtcd(t *testing.T) {
	apiserver, kubectl := findProgramsOnPath(t, "kube-apiserver")[0], findProgramsOnPath(t, "kubectl")[0]
	c, folder := simtest.Start(t, simtest.Options{Set: []string{"workers=1"}}), t.TempDir()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := listener.Addr().String()
	require.NoError(t, listener.Close())
	server := exec.CommandContext(t.Context(), "bash", "-c", `echo secret,admin,1,system:masters > tokens
exec "$0" --etcd-servers $ETCDCTL_ENDPOINTS --etcd-cafile $ETCDCTL_CACERT --etcd-certfile $ETCDCTL_CERT \
	--etcd-keyfile $ETCDCTL_KEY --cert-dir . --bind-address 127.0.0.1 --secure-port ${1#*:} --token-auth-file tokens \
	--advertise-address 10.9.9.9 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/12 \
	--service-account-key-file $ETCDCTL_CERT --service-account-signing-key-file $ETCDCTL_KEY \
	--service-account-issuer https://test`, apiserver, address)
	var log strings.Builder
	server.Dir = folder
	server.Env = append(os.Environ(), c.Env...)
	server.Stderr = &log
	require.NoError(t, server.Start())
	t.Cleanup(func() {
		_ = server.Wait()
		if t.Failed() { // the server was killed when the test's context ended
			t.Log(&log)
		}
	})

	flags := []string{"--kubeconfig", os.DevNull, "--server", "https://" + address, "--insecure-skip-tls-verify",
		"--token", "secret", "--cache-dir", folder}
	require.Eventually(t, func() bool {
		return exec.Command(kubectl, append(flags, "get", "--raw", "/readyz")...).Run() == nil
	}, time.Minute, time.Second)
	require.Regexp(t, `worker-1 +Ready`, runRealProgram(t, c, kubectl, append(flags, "get", "nodes")...))
	runRealProgram(t, c, kubectl, append(flags, "create", "deployment", "web", "--image", "nginx")...)
	runRealProgram(t, c, kubectl, append(flags, "rollout", "status", "deployment/web", "--timeout", "1m")...)
	require.Contains(t, c.Run("kubectl get deployment web"), "1/1")
}

func replayEtcdctlTranscript(t *testing.T, etcdctl, file string) {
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
		command := exec.Command("bash", "-c", etcdctlShellHelpers+line)
		command.Dir, command.Env = folder, append(append(os.Environ(), c.Env...), "ETCDCTL="+etcdctl)
		out, _ := command.CombinedOutput() // failures show up in the compared output
		want := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(output)), `\*`, ".*")
		require.Regexp(t, "^"+want+"$", strings.TrimSpace(string(out)), line)
	}
}
