package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// renderPage runs ksim with --html and returns the page that it wrote.
func renderPage(t *testing.T, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "page.html")
	var out, notes bytes.Buffer
	status := Main(append(args, "--html", file), &cli.Streams{Out: &out, Err: &notes, Getenv: func(string) string { return "" }})
	require.Equal(t, cli.ExitOK, status, notes.String())
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(page)
}

// TestPageLoadsNoExternalResources checks that a page is self-contained, because it may be opened offline or years later. It must
// contain no URLs, no elements that load resources, and a policy that forbids loading.
func TestPageLoadsNoExternalResources(t *testing.T) {
	page := renderPage(t, "run", "node-failure")
	loads := regexp.MustCompile(`(?i)https?:|src=|url\(|@import|<(img|iframe|object|embed|base|form)\b`)
	assert.Empty(t, loads.FindAllString(page, -1))
	assert.Equal(t, []string{`<link rel="icon" href="data:,">`}, regexp.MustCompile(`<link[^>]*>`).FindAllString(page, -1))
	for _, text := range []string{`content="default-src 'none';`,
		"NotReady: no heartbeat for", "fault crash worker-1", "When a node dies, there are two waits"} {
		assert.True(t, strings.Contains(page, text), "%q stands in the page itself, not in what its script makes", text)
	}
}

// TestPlaybackUsesEtcdMemberNames checks that the etcd leader is named correctly after a restore. A restored member is
// called "default" until it publishes its name, and it becomes leader before that.
func TestPlaybackUsesEtcdMemberNames(t *testing.T) {
	var film struct {
		Leaders map[string][][2]any
		Story   [][]any
	}
	require.NoError(t, json.Unmarshal([]byte(runKsim(t, cli.ExitOK, "run", "etcd-restore", "-o", "film")), &film))
	etcd := film.Leaders["etcd"]
	assert.Equal(t, "cp-1", etcd[len(etcd)-1][1])
	assert.Greater(t, len(film.Story), 5)
}

func TestModifiedScenarioPageShowsDiffWithoutVerdict(t *testing.T) {
	page := renderPage(t, "run", "leader-killed", "--set", "leaseDurationSeconds=30")
	assert.Contains(t, page, "<h1>Changed: leaseDurationSeconds=30</h1>")
	assert.Regexp(t, `<li class="plain">controller manager without a leader: 1\d\S*.s before, 3\d\S*.s now</li>`, page)
	for _, stale := range []string{"Passed", "Failed", "Expectations", "What to remember", "the lock names the leader"} {
		assert.NotContains(t, page, stale)
	}
}

// timeSliderTestScript is appended to a page. It moves the time slider and stores what the page then shows in the document
// title.
const timeSliderTestScript = `<script>
addEventListener('load', () => {
  const range = document.querySelector('input[type=range]'), text = q => document.querySelector(q)?.textContent
  const lane = [...document.querySelectorAll('.lane')].find(l => l.textContent.startsWith('worker-1'))
  const seen = [[...lane.querySelectorAll('.off, .wait, .notready')].map(b => b.textContent.replace(/\s/g, ' '))]
  const look = () => seen.push([text('output'), text('.story [aria-current] b'), text('.machines .dark p')])
  look()
  document.querySelector('[data-go="1"]').click()
  look()
  range.value = 500
  range.dispatchEvent(new Event('input'))
  look()
  document.title = 'seen' + JSON.stringify({seen, trouble})
})
</script>`

// loadInBrowser opens a page in headless Chromium and decodes into seen the JSON that the page's script stored after
// "seen" in the title. It skips the test if Chromium is not installed.
func loadInBrowser(t *testing.T, file string, seen any) {
	t.Helper()
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed: the page's script is not tested")
	}
	t.Parallel() // The test mostly waits for the browser.
	run := exec.Command(browser, "--headless", "--disable-gpu", "--user-data-dir="+t.TempDir(),
		"--force-prefers-reduced-motion", "--virtual-time-budget=10000", "--dump-dom", "file://"+file)
	if os.Geteuid() == 0 { // Chromium refuses to run as root with its sandbox
		run.Args = append(run.Args, "--no-sandbox")
	}
	dom, err := run.Output()
	require.NoError(t, err)
	title := regexp.MustCompile(`<title>seen(.*)</title>`).FindSubmatch(dom)
	require.NotNil(t, title, "the page's script did not come to its end")
	require.NoError(t, json.Unmarshal(title[1], seen))
}

// TestPageInABrowser checks that moving the time slider updates the page.
func TestPageInABrowser(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	const listening = `<script>const trouble = []
for (const name of ['error', 'securitypolicyviolation'])
  addEventListener(name, e => trouble.push(e.message ?? e.blockedURI))
for (const name of ['log', 'warn', 'error']) console[name] = m => trouble.push(String(m))</script>`
	page := strings.Replace(renderPage(t, "run", "node-failure"), "<style>", listening+"<style>", 1)
	file := filepath.Join(t.TempDir(), "driven.html")
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(page, "</html>", timeSliderTestScript+"</html>", 1)), 0o644))
	var got struct {
		Seen    [][]string
		Trouble []string
	}
	loadInBrowser(t, file, &got)
	assert.Empty(t, got.Trouble, "the console is silent")
	assert.Equal(t, [][]string{
		{"no power", "54 s", "300 s tolerationSeconds", "NotReady"}, // the bars drawn in the worker-1 lane
		{"1:00", "worker-1 loses power", "no power; the API still says Ready"},
		{"1:52", "worker-1", "no power; NotReady"},
		{"8:20", "worker-1 is switched on again", ""}}, got.Seen)
}
