package ksim_test

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"ksim"
)

func readRuntimeMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestImportHasNoGlobalSideEffects(t *testing.T) {
	goroutines := runtime.NumGoroutine()
	cluster := startTestCluster(t, ksim.Options{Controllers: []ksim.Controller{secretController()}})
	mustExec(t, cluster, "kubectl get nodes; ssh cp-1 etcdctl --help; sleep 100 &")
	cluster.Close()
	assert.LessOrEqual(t, runtime.NumGoroutine(), goroutines)

	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		assert.EqualValues(t, 100, readRuntimeMetric("/gc/gogc:percent"))
		assert.EqualValues(t, uint64(1<<63-1), readRuntimeMetric("/gc/gomemlimit:bytes"))
	}
	assert.Zero(t, readRuntimeMetric("/gc/cycles/forced:gc-cycles"))
	flag.VisitAll(func(f *flag.Flag) {
		assert.True(t, strings.HasPrefix(f.Name, "test."), "the flag %s was registered", f.Name)
	})
	assert.False(t, pflag.CommandLine.HasFlags())
	assert.Zero(t, jsonpatch.AccumulatedCopySizeLimit)
	assert.NotEmpty(t, utilruntime.ErrorHandlers)
	for _, path := range []string{"/debug/pprof/", "/debug/vars", "/debug/requests"} {
		_, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, path, nil))
		assert.Empty(t, pattern)
	}
}

func TestThePublicPackagesImportNoUserInterface(t *testing.T) {
	output, err := exec.Command("go", "list", "-deps", ".", "./simtest").Output()
	require.NoError(t, err)
	for _, banned := range []string{"ksim/internal/ui", "ksim/internal/host/memory", "tcell", "os/signal"} {
		assert.False(t, strings.Contains(string(output), banned), "%s is imported", banned)
	}
}
