package integration_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

// TestSnapshotsAreInterchangeable saves a snapshot of a simulated cluster and starts a real etcd and each real API
// server from it. It then changes objects there and starts a simulated cluster from a snapshot of the real one.
func TestSnapshotsAreInterchangeable(t *testing.T) {
	newest := func(name string) string { return slices.Max(findProgramsOnPath(t, name)) }
	etcd := newest("etcd")
	etcdctl := newest("etcdctl")
	etcdutl := "etcdutl"
	kubectl := newest("kubectl")
	if _, err := exec.LookPath(etcdutl); err != nil {
		etcdutl = etcdctl // up to v3.5, etcdctl can also restore snapshots
	}
	for _, apiserver := range findProgramsOnPath(t, "kube-apiserver") {
		t.Run(apiserver, func(t *testing.T) {
			real := &realControlPlane{t: t, dir: t.TempDir(), kubectl: kubectl}
			release := regexp.MustCompile(`v1\.\d+`).FindString(real.run(apiserver, "--version"))
			simulated := simtest.Start(t, simtest.Options{Scenario: "testdata/snapshot.yaml", Speed: simtest.OnDemand,
				Set: []string{"kubernetes=" + release}})
			simulated.Run("kubectl -n shop delete configmap deleted; wait 11m") // etcd is compacted after ten minutes
			simulated.Run("kubectl -n shop delete configmap deleted-later; kubectl apply -f widget.yaml")
			endpoints := simulated.Env[slices.IndexFunc(simulated.Env,
				func(v string) bool { return strings.HasPrefix(v, "ETCDCTL_ENDPOINTS=") })]
			first, _, _ := strings.Cut(endpoints, ",")
			runRealProgram(t, simulated, "env", first, etcdctl, "snapshot", "save", filepath.Join(real.dir, "simulated.db"))

			real.run(etcdutl, "snapshot", "status", "simulated.db")
			real.run(etcdutl, "snapshot", "restore", "simulated.db", "--data-dir", "data")
			real.start(etcd, apiserver)
			kinds := strings.Join(strings.Fields(real.runKubectl("api-resources --verbs list -o name")), ",")
			real.runKubectl("get -A " + kinds)
			const own = "get -n shop all,configmaps,secrets,ingresses,pdb,endpointslices,pvc,widgets " +
				"-o custom-columns=KIND:kind,NAME:metadata.name,UID:metadata.uid"
			objects := real.runKubectl(own)
			assert.ElementsMatch(t, normalizedLines(simulated.Run("kubectl "+own)), normalizedLines(objects))
			assert.Contains(t, objects, "Widget")
			assert.NotRegexp(t, `(?i)decod|is registered|panic`, real.readLog(apiserver))

			real.runKubectl("-n shop delete configmap settings")
			real.runKubectl("-n shop create configmap real --from-literal colour=green")
			real.runKubectl("-n shop create service nodeport real --tcp 80")
			real.run(etcdctl, "--endpoints", real.etcdURL, "snapshot", "save", "real.db")
			copied := simtest.Start(t, simtest.Options{Scenario: filepath.Join(real.dir, "real.db"),
				Speed: simtest.OnDemand})
			const kept = "get -n shop all,configmaps,secrets,ingresses,pdb,pvc,widgets " +
				"-o custom-columns=KIND:kind,NAME:metadata.name,UID:metadata.uid"
			assert.ElementsMatch(t, normalizedLines(real.runKubectl(kept)), normalizedLines(copied.Run("kubectl "+kept)))
			assert.Equal(t, "green", copied.Run("kubectl -n shop get configmap real -o jsonpath={.data.colour}"))
		})
	}
}

// normalizedLines returns the lines of a table without padding or warnings.
func normalizedLines(table string) (all []string) {
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "Warning:") {
			all = append(all, strings.Join(strings.Fields(line), " "))
		}
	}
	return all
}

// realControlPlane is a real etcd and a real API server that listen on the loopback interface.
type realControlPlane struct {
	t                     *testing.T
	dir, kubectl          string
	etcdURL, apiServerURL string // the URLs of etcd and the API server
}

func (r *realControlPlane) command(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	command.Dir = r.dir
	return command
}

func (r *realControlPlane) run(program string, args ...string) string {
	r.t.Helper()
	out, err := r.command(program, args...).CombinedOutput()
	require.NoError(r.t, err, "%s %s: %s", program, args, out)
	return string(out)
}

func (r *realControlPlane) kubectlArgs(line string) []string {
	return append([]string{"--server", r.apiServerURL, "--token", "admin", "--insecure-skip-tls-verify", "--cache-dir", "cache",
		"--kubeconfig", os.DevNull}, strings.Fields(line)...)
}

func (r *realControlPlane) runKubectl(line string) string {
	r.t.Helper()
	return r.run(r.kubectl, r.kubectlArgs(line)...)
}

func (r *realControlPlane) readLog(program string) string {
	text, err := os.ReadFile(filepath.Join(r.dir, program+".log"))
	require.NoError(r.t, err)
	return string(text)
}

// startInBackground runs a program until the test ends.
func (r *realControlPlane) startInBackground(program, args string) {
	log, err := os.Create(filepath.Join(r.dir, program+".log"))
	require.NoError(r.t, err)
	command := r.command(program, strings.Fields(args)...)
	command.Stdout, command.Stderr = log, log
	require.NoError(r.t, command.Start())
	r.t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
		_ = log.Close() // Wait returns an error for a killed process
	})
}

func (r *realControlPlane) freePort() int {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(r.t, err)
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port
}

// start starts etcd on the "data" directory and then the API server, and waits until the API server is ready.
func (r *realControlPlane) start(etcd, apiserver string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(r.t, err)
	der, err := x509.MarshalECPrivateKey(key)
	require.NoError(r.t, err)
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, "sa.key"),
		pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600))
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, "tokens"), []byte("admin,admin,1,system:masters"), 0o600))
	port := r.freePort()
	r.etcdURL, r.apiServerURL = fmt.Sprint("http://127.0.0.1:", r.freePort()), fmt.Sprint("https://127.0.0.1:", port)
	r.startInBackground(etcd, fmt.Sprintf("--data-dir data --listen-client-urls %s --advertise-client-urls %[1]s "+
		"--listen-peer-urls http://127.0.0.1:%d", r.etcdURL, r.freePort()))
	r.startInBackground(apiserver, fmt.Sprintf("--etcd-servers %s --secure-port %d --bind-address 127.0.0.1 --cert-dir certs "+
		"--advertise-address 10.0.0.99 --service-cluster-ip-range 10.96.0.0/12 --authorization-mode RBAC "+
		"--token-auth-file tokens --service-account-key-file sa.key --service-account-signing-key-file sa.key "+
		"--service-account-issuer https://example.com", r.etcdURL, port))
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		if r.command(r.kubectl, r.kubectlArgs("get --raw /readyz")...).Run() == nil {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("the API server is not ready:\n%s\n%s", r.readLog(etcd), r.readLog(apiserver))
		}
	}
}
