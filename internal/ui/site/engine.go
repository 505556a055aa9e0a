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

	"ksim/internal/ui/cli"
)

// wasmEngine is ksim compiled for the browser (cmd/ksim-wasm), with the files that a web worker needs to start it.
type wasmEngine struct {
	Path  string // the engine's folder in the site, named by content hash so that old pages keep their engine
	MB    int
	files map[string][]byte
}

// The engine files that are not embedded in this program. The web worker decompresses engine.data itself, so web servers need no special
// configuration.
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
	worker, err := embeddedFiles.ReadFile("workers/worker.js")
	if err != nil {
		return nil, err
	}
	e := &wasmEngine{MB: (len(packed) + 500_000) / 1_000_000}
	e.Path = fmt.Sprintf("engine/%x/", sha256.Sum256(packed))[:len("engine/")+8] + "/"
	e.files = map[string][]byte{e.Path + wasmEngineDataFile: packed, e.Path + wasmExecFile: execScript,
		e.Path + "worker.js": worker}
	return e, nil
}

// packagesWithInlining lists the packages in which a run spends most of its time. All others are compiled without inlining, which
// makes the compressed engine about 3 MB smaller.
var packagesWithInlining = []string{
	"std",
	"go.etcd.io/raft/...",
	"ksim/sim",
	"ksim/sim/api",
	"ksim/sim/controlplane",
	"ksim/sim/hardware",
	"ksim/sim/raft",
	"ksim/sim/raft/mvcc",
}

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
	args := []string{"build", "-tags=release", "-trimpath", "-ldflags=-s -w", "-gcflags=all=-l", "-o", file}
	for _, pattern := range packagesWithInlining {
		args = append(args, "-gcflags="+pattern+"=") // the last pattern that matches a package wins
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
