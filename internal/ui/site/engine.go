package site

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"ksim/internal/ui/cli"
)

// wasmEngine is ksim compiled for the browser (cmd/ksim-wasm), with the files that a web worker needs to start it.
type wasmEngine struct {
	Path  string // the engine's folder in the site, named by content hash so that old pages keep their engine
	MB    int
	files map[string][]byte
}

// The engine files that are not embedded in this program. The worker decompresses the first one itself, so web servers
// need no special configuration.
const wasmEngineDataFile, wasmExecFile = "engine.data", "wasm_exec.js"

// loadOrBuildEngine returns the engine installed next to this executable, as in a release, or builds it from source and
// compresses it at the given gzip level. The error says why no engine is available.
func loadOrBuildEngine(s *cli.Streams, level int) (*wasmEngine, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	packed, err := os.ReadFile(filepath.Join(filepath.Dir(self), "engine", wasmEngineDataFile))
	execScript, scriptErr := os.ReadFile(filepath.Join(filepath.Dir(self), "engine", wasmExecFile))
	if errors.Join(err, scriptErr) != nil {
		if packed, execScript, err = buildWasmEngine(s, level); err != nil {
			return nil, err
		}
	}
	worker, err := embedded.ReadFile("workers/worker.js")
	if err != nil {
		return nil, err
	}
	e := &wasmEngine{MB: (len(packed) + 500_000) / 1_000_000}
	e.Path = fmt.Sprintf("engine/%x/", sha256.Sum256(packed))[:len("engine/")+8] + "/"
	e.files = map[string][]byte{e.Path + wasmEngineDataFile: packed, e.Path + wasmExecFile: execScript,
		e.Path + "worker.js": worker}
	return e, nil
}

// packagesWithoutInlining lists packages in which a run spends little time. Disabling inlining in them makes the engine over
// 1 MB smaller.
const packagesWithoutInlining = `ksim/sim/shell/... ksim/sim/userland/... github.com/goccy/... github.com/itchyny/...
github.com/benhoyt/... github.com/google/... github.com/go-openapi/... github.com/coredns/... github.com/gogo/...
github.com/antlr4-go/... github.com/fxamacker/... github.com/json-iterator/... google.golang.org/...
k8s.io/kube-openapi/... mvdan.cc/... go.yaml.in/... crypto/tls crypto/x509 net/... golang.org/x/net/...
cel.dev/cel-go/parser/... github.com/spf13/... github.com/olekukonko/... ksim/sim/raft/dbfile
ksim/sim/api/discovery ksim/internal/report/pages ksim/sim/api/crd/... cel.dev/cel-go/ext cel.dev/cel-go/cel
cel.dev/cel-go/checker/... cel.dev/cel-go/common/cost cel.dev/cel-go/common/ast golang.org/x/text/... sigs.k8s.io/structured-merge-diff/...
k8s.io/api/resource/... k8s.io/api/autoscaling/... k8s.io/api/admissionregistration/... k8s.io/api/scheduling/...
k8s.io/api/networking/... k8s.io/api/storage/... k8s.io/api/flowcontrol/... k8s.io/api/certificates/... k8s.io/api/rbac/...
k8s.io/pod-security-admission/... github.com/DataDog/... ksim/sim/api/table ksim/sim/api/managed ksim/sim/api/validation
ksim/internal/plan/... ksim/internal/scenario/dump ksim/internal/teach/... ksim/internal/report/steps
ksim/internal/scenario ksim/internal/scenario/source ksim/internal/scenario/manifest ksim/internal/scenario/availability
ksim/internal/report/story ksim/internal/report/stage ksim/internal/report/sequence ksim/internal/live/...
ksim/internal/report/debrief ksim/internal/ui/cli ksim/internal/ui/prompt ksim/sim/cluster/kubeadm/... ksim/sim/gateway/...
github.com/pelletier/... go/... encoding/xml text/template/... html/... archive/... mime/... crypto/internal/fips140/nistec/...`

// buildWasmEngine compiles the engine with Go in ksim's source tree: the directory where this program was built, or else
// the current one.
func buildWasmEngine(s *cli.Streams, level int) (packed, execScript []byte, err error) {
	const source = "ksim/cmd/ksim-wasm"
	_, thisFile, _, _ := runtime.Caller(0) // the path is not absolute after go build -trimpath
	thisFile = filepath.Dir(thisFile)
	if _, statErr := os.Stat(thisFile); statErr != nil || !filepath.IsAbs(thisFile) {
		thisFile = ""
	}
	command := func(args ...string) *exec.Cmd {
		c := exec.Command("go", args...)
		c.Dir = thisFile
		return c
	}
	ask := func(args ...string) (string, error) {
		answer, err := command(args...).Output()
		return string(bytes.TrimSpace(answer)), err
	}
	root, err := ask("env", "GOROOT")
	if _, listErr := ask("list", "-find", "-tags", "js", source); errors.Join(err, listErr) != nil {
		return nil, nil, errors.New("it comes with a release, and Go can build it in the folder of ksim's source")
	}
	s.PrintNote("building the engine; the first time, this takes a few minutes")
	folder, err := os.MkdirTemp("", "ksim-engine-*")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(folder)
	file := filepath.Join(folder, "engine.wasm")
	args := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", file}
	for pattern := range strings.FieldsSeq(packagesWithoutInlining) {
		args = append(args, "-gcflags="+pattern+"=-l")
	}
	compile := command(append(args, source)...)
	compile.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm", "CGO_ENABLED=0")
	if output, err := compile.CombinedOutput(); err != nil {
		return nil, nil, fmt.Errorf("it cannot be built: %s", bytes.TrimSpace(output))
	}
	if execScript, err = os.ReadFile(filepath.Join(root, "lib", "wasm", wasmExecFile)); err != nil {
		return nil, nil, err
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, level)
	if err != nil {
		return nil, nil, err
	}
	_, err = w.Write(wasm)
	err = errors.Join(err, w.Close())
	return out.Bytes(), execScript, err
}
