package site

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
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
	w := gzip.NewWriter(&packed) // a real site compresses the engine at least as well
	_, err = io.Copy(w, wasm)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	assert.LessOrEqual(t, packed.Len(), 21_000_000)
}

// nodeJSHarnessScript is a Node.js script that runs the worker as a browser would, and prints the digest of each named
// scenario.
const nodeJSHarnessScript = `
import fs from 'node:fs'
import vm from 'node:vm'
const {exit} = process, [,, folder, ...names] = process.argv, read = name => fs.readFileSync(folder + '/' + name)
const waiting = new Map()
globalThis.importScripts = name => vm.runInThisContext(String(read(name)))
globalThis.fetch = async name => new Response(read(name))
globalThis.postMessage = text => {
  const {ready, of, digest, wrong} = JSON.parse(text)
  if (wrong) throw new Error(wrong)
  if (ready) next()
  if (of) {
    console.log(of, digest)
    next()
  }
}
const next = () => names.length ? onmessage({data: JSON.stringify({film: names.shift()})}) : exit()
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
	said, err := exec.Command(node, append([]string{script, folder}, names...)...).CombinedOutput()
	require.NoError(t, err, string(said))
	lines := strings.Split(strings.TrimSpace(string(said)), "\n")
	require.Len(t, lines, len(names), string(said))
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

// browserHelperScript defines JavaScript functions for test scripts that act as a visitor.
const browserHelperScript = `<script>
const see = what => fetch('/seen', {method: 'POST', body: JSON.stringify(what)})
const trouble = []
addEventListener('error', event => trouble.push(event.message))
addEventListener('unhandledrejection', event => trouble.push(String(event.reason)))
const text = () => document.querySelector('.cockpit').innerText
const until = async want => {
  for (let i = 0; !text().includes(want); i++) {
    if (i > 1200) throw await see([...trouble, 'waits for ' + want, document.body.innerText])
    await new Promise(done => setTimeout(done, 50))
  }
  return text()
}
const type = command => {
  document.querySelector('.command input').value = command
  document.querySelector('.command').requestSubmit()
}
const start = async () => {
  document.querySelector('.lab button').click()
  while (document.querySelector('.command').hidden) await new Promise(done => setTimeout(done, 50))
}
</script>`

// runInBrowser opens a page of a site in headless Chromium, runs a script in it, and returns the values that the script
// reports.
func runInBrowser(t *testing.T, pages map[string][]byte, path, script string) (seen []string) {
	t.Helper()
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed: the page is not tried")
	}
	said := make(chan []byte, 1)
	served := newSiteHandler(pages)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/seen" {
			text, _ := io.ReadAll(r.Body)
			said <- text
			return
		}
		if r.Method != http.MethodGet { // the page must never upload the visitor's data
			said <- []byte(`["the page has sent something"]`)
		}
		if r.URL.Path == "/axe.js" {
			http.ServeFile(w, r, os.Getenv("AXE"))
			return
		}
		served.ServeHTTP(w, r)
	}))
	defer server.Close()
	page, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "#")
	text := string(pages[page+"index.html"])
	require.NotEmpty(t, text, page)
	pages[page+"index.html"] = []byte(strings.Replace(text, "</html>", browserHelperScript+"<script>"+script+"</script></html>", 1))
	defer func() { pages[page+"index.html"] = []byte(text) }()
	profile, err := os.MkdirTemp("", "ksim")
	require.NoError(t, err)
	defer os.RemoveAll(profile) // best effort: the browser's child processes may outlive it
	ctx, stop := context.WithCancel(t.Context())
	run := exec.CommandContext(ctx, browser, "--headless", "--disable-gpu", "--user-data-dir="+profile,
		"--disable-background-networking", "--remote-debugging-port=0", server.URL+path)
	if os.Geteuid() == 0 { // Chromium refuses to run as root with its sandbox
		run.Args = append(run.Args, "--no-sandbox")
	}
	run.Cancel, run.WaitDelay = func() error { return run.Process.Signal(os.Interrupt) }, 10*time.Second
	require.NoError(t, run.Start())
	defer func() { stop(); _ = run.Wait() }()
	select {
	case text := <-said:
		require.NoError(t, json.Unmarshal(text, &seen))
	case <-time.After(5 * time.Minute):
		t.Fatal("the page has said nothing")
	}
	return seen
}

// sharedExamSite returns a site with an engine and an exam, built once for all tests.
var sharedExamSite = sync.OnceValues(func() (map[string][]byte, error) {
	e, err := sharedTestEngine()
	if err != nil {
		return nil, err
	}
	work := cli.NewExecutor(&cli.Streams{Err: io.Discard, Out: io.Discard})
	o := &SiteOptions{builtEngine: e}
	names, err := o.expandArgs([]string{"node-failure", examFile}, "")
	if err != nil {
		return nil, err
	}
	return o.build(work, names)
})

// examFile is an exam with node-repair and one other drill.
const examFile = "testdata/exam.yaml"

// TestUploadedClusterStaysInBrowser gives the home page a real cluster dump. The page must report the effect of losing
// a zone, and request nothing but the site's files.
func TestUploadedClusterStaysInBrowser(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	pages, err := sharedExamSite()
	require.NoError(t, err)
	cluster, err := files.Read("../../../internal/scenario/dump/testdata/cluster.yaml.gz", files.MaxFileSize)
	require.NoError(t, err)
	pages["cluster.yaml"] = cluster
	defer delete(pages, "cluster.yaml")
	seen := runInBrowser(t, pages, "/", `(async () => {
  const given = new DataTransfer(), yaml = await (await fetch('cluster.yaml')).text()
  given.items.add(new File([yaml], 'cluster.yaml'))
  const file = own.querySelector('input')
  file.files = given.files
  file.dispatchEvent(new Event('change'))
  while (!own.querySelector('table')) await new Promise(done => setTimeout(done, 50))
  own.querySelector('h3 + p button').click()
  const watched = await until('are off')
  const asked = performance.getEntriesByType('resource').map(entry => new URL(entry.name))
  see([...trouble, own.querySelector('h3').innerText, own.querySelector('tbody tr').innerText, watched,
    ...asked.filter(url => url.origin !== location.origin || url.search).map(String)])
})()`)
	require.Len(t, seen, 3)
	assert.Contains(t, seen[2], "cp-1 and worker-1..8 are off", "the loss can be watched")
	assert.Regexp(t, `Without zone/a: \d+ workloads without any pod`, seen[0])
	assert.Contains(t, seen[1], "0 of 3")
}

// TestExamInBrowser checks that commands typed in a drill reach the exam page, and that ksim grade accepts the
// resulting file.
func TestExamInBrowser(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	pages, err := sharedExamSite()
	require.NoError(t, err)
	seen := runInBrowser(t, pages, "/exam/", `(async () => {
  if (!location.search) return location.replace('?student=ann')
  if (sheet.hidden) document.getElementById('who').requestSubmit()
  const done = document.getElementById('hand-in')
  if (done.href) return see([...trouble, sheet.innerText, await (await fetch(done.href)).text()])
  const drill = document.createElement('iframe')
  drill.src = sheet.querySelector('[data-drill=node-repair] a').href
  drill.width = drill.height = 900
  document.body.append(drill)
  drill.onload = async () => {
    const find = what => drill.contentDocument.querySelector(what)
    const until = async what => { while (!what()) await new Promise(done => setTimeout(done, 50)) }
    find('.lab button').click()
    await until(() => !find('.command').hidden)
    find('.command input').value = 'ssh worker-1 hostname'
    find('.command').requestSubmit()
    await until(() => JSON.stringify(localStorage).includes('run: ssh worker-1 hostname')) // it is kept at once
    find('.command input').value = 'done'
    find('.command').requestSubmit()
    await until(() => find('.saved a'))
    location.reload()
  }
})()`)
	require.Len(t, seen, 2)
	assert.Contains(t, seen[0], "90 of 90 minutes are left.")
	assert.Contains(t, seen[0], "7 points ✓ done")
	typed, err := drill.ReadSession("ann.yaml", []byte(seen[1]))
	require.NoError(t, err)
	loaded, err := cli.LoadExam(examFile, false)
	require.NoError(t, err)
	result, err := loaded.Grade(typed, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, drill.SeedForStudent("ann", "week-7"), result.Seed)
	assert.Equal(t, "not started", result.Grade[0].Saw)
	assert.Contains(t, result.Grade[1].Saw, "is not Ready")
}

// TestTerminalUIInBrowser opens a moment by its link, injects another fault, and then solves a drill for a grade.
func TestTerminalUIInBrowser(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	pages, err := sharedExamSite()
	require.NoError(t, err)
	seen := runInBrowser(t, pages, "/lab/#node-failure@2:00", `(async () => {
  await start()
  await until('node-failure  2:00')
  type('fault crash cp-1')
  see([...trouble, await until('cp-1 and worker-1 are off')])
})()`)
	require.Len(t, seen, 1)
	assert.Contains(t, seen[0], "etcd 2/3 !")

	seen = runInBrowser(t, pages, "/drills/node-repair/", `(async () => {
  await start()
  await until('worker-1 is NotReady')
  type('ssh worker-1 systemctl enable --now kubelet')
  type('wait 1m')
  await until('nodes 4/4')
  type('done')
  see([...trouble, await until('PASSED')])
})()`)
	require.Len(t, seen, 1)
	assert.NotContains(t, seen[0], "NOT PASSED")
}
