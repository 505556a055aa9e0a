package site

import (
	"bytes"
	"compress/gzip"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

var allScenariosFlag = flag.Bool("every", false, "every scenario is played in the engine, not only five")

// sharedTestEngine returns the engine, compiled once for all tests.
var sharedTestEngine = sync.OnceValues(func() (*wasmEngine, error) { return loadOrBuildEngine(&cli.Streams{Err: os.Stderr}, gzip.BestSpeed) })

func TestTheEngineHasAtMost21MB(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	e, err := sharedTestEngine()
	require.NoError(t, err)
	wasm, err := gzip.NewReader(bytes.NewReader(e.files[e.Path+wasmEngineDataFile]))
	require.NoError(t, err)
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression) // as ksim site writes it
	require.NoError(t, err)
	_, err = io.Copy(w, wasm)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	t.Logf("the engine has %d bytes", packed.Len())
	assert.LessOrEqual(t, packed.Len(), 21_000_000)
}

// nodeJSHarnessScript is a Node.js script that runs the worker as a browser would, and prints the digest of each named
// scenario.
const nodeJSHarnessScript = `
import fs from 'node:fs'
import vm from 'node:vm'
const {exit} = process, [,, folder, ...names] = process.argv, read = name => fs.readFileSync(folder + '/' + name)
globalThis.importScripts = name => vm.runInThisContext(String(read(name)))
globalThis.fetch = async name => new Response(read(name))
globalThis.postMessage = text => {
  const {ready, digest, error, crash} = JSON.parse(text)
  if (error || crash) throw new Error(error || crash)
  if (digest) console.log(names.shift(), digest)
  if (ready || digest) next()
}
const next = () => names.length ? onmessage({data: JSON.stringify({scene: names[0]})}) : exit()
vm.runInThisContext(String(read('worker.js')))
`

// TestBrowserEngineMatchesNativeDigests compares the digests of WebAssembly runs with those of native runs.
func TestBrowserEngineMatchesNativeDigests(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed: the engine is not tried")
	}
	e, err := sharedTestEngine()
	require.NoError(t, err)
	folder := t.TempDir()
	for name, text := range e.files { // any order: each file is written independently
		require.NoError(t, os.WriteFile(filepath.Join(folder, filepath.Base(name)), text, 0o644))
	}
	script := filepath.Join(folder, "run.mjs")
	require.NoError(t, os.WriteFile(script, []byte(nodeJSHarnessScript), 0o644))
	names := []string{"node-failure", "quorum-loss", "expired-certificates", "no-space", "node-repair"}
	if *allScenariosFlag {
		names = scenario.Builtins()
	}
	output, err := exec.Command(node, append([]string{script, folder}, names...)...).CombinedOutput()
	require.NoError(t, err, string(output))
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	require.Len(t, lines, len(names), string(output))
	for i, line := range lines {
		source, err := scenario.Builtin(names[i])
		require.NoError(t, err)
		s, err := scenario.Parse(source)
		require.NoError(t, err)
		_, result, err := runner.Execute(s, runner.Options{})
		require.NoError(t, err)
		assert.Equal(t, names[i]+" "+result.Digest, line)
	}
}
