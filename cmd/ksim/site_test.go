package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

const customScenario = `ksim: 1
name: mine
title: A worker <dies>
duration: 2m
cluster: {workers: 2}
steps: [{name: power, at: 1m, run: fault crash worker-1}]
expect: [{name: it is off, eventually: '!machines["worker-1"].up'}]
questions:
  - {before: power, ask: What happens?, choices: [nothing, its power goes], answer: 2, shown: it is off,
     because: 'It <b>was</b> cut.'}
`

// TestSite generates the site for one small scenario and checks its pages.
func TestSite(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	course, folder := t.TempDir(), filepath.Join(t.TempDir(), "public", "ksim")
	require.NoError(t, os.WriteFile(filepath.Join(course, "mine.yaml"), []byte(customScenario), 0o644))
	assert.Contains(t, runKsim(t, cli.ExitOK, "site", folder, course, "--base", "https://example.org/ksim", "--engine=false"),
		"1 scenario")
	assert.Equal(t, 5, assertSelfContained(t, folder)) // includes the course page and its lesson
	page, err := os.ReadFile(filepath.Join(folder, "scenarios", "mine", "index.html"))
	require.NoError(t, err)
	assert.Contains(t, string(page), "A worker &lt;dies&gt;")
	assert.Contains(t, string(page), ">ksim play mine.yaml<")
	again := folder + "-again"
	runKsim(t, cli.ExitOK, "site", again, course, "--base", "https://example.org/ksim", "--engine=false")
	for _, file := range []string{"data/home.js", "scenarios/mine/index.html", "course/mine/index.html"} {
		one, err := os.ReadFile(filepath.Join(folder, file))
		require.NoError(t, err)
		two, err := os.ReadFile(filepath.Join(again, file))
		require.NoError(t, err)
		assert.True(t, bytes.Equal(one, two), "%s: the same bytes each time", file)
	}
	other := filepath.Join(t.TempDir(), "other.yaml")
	require.NoError(t, os.WriteFile(other, []byte(strings.Replace(customScenario, "mine", "other", 1)), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(again, "CNAME"), nil, 0o644))
	runKsim(t, cli.ExitOK, "site", again, other, "--engine=false")
	assert.NoDirExists(t, filepath.Join(again, "scenarios", "mine"), "a page of the older site")
	assert.FileExists(t, filepath.Join(again, "CNAME"))
	t.Run("a lesson", func(t *testing.T) { checkLessonQuizInBrowser(t, filepath.Join(folder, "course", "mine")) })
	t.Run("a machine is broken", func(t *testing.T) { checkMachineCrashInBrowser(t, folder) })
}

// TestFullSiteIncludesGuideChapters generates the site for all built-in scenarios and checks that its course includes the guide's
// chapters.
func TestFullSiteIncludesGuideChapters(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	folder := filepath.Join(t.TempDir(), "public")
	runKsim(t, cli.ExitOK, "site", folder, "--base", "https://example.org/ksim", "--engine=false")
	assertSelfContained(t, folder)
	chapter, err := os.ReadFile(filepath.Join(folder, "guide", "02-worker-dies", "index.html"))
	require.NoError(t, err)
	assert.Contains(t, string(chapter), `<a href="../../course/node-failure/index.html"><code>ksim learn node-failure</code></a>`)
	assert.Contains(t, string(chapter), `<a href="../../guide/03-maintenance/index.html">`)
	assert.NotContains(t, string(chapter), "<!-- ")
	decision, err := os.ReadFile(filepath.Join(folder, "topologies", "one-balancer-or-two", "index.html"))
	require.NoError(t, err)
	assert.Contains(t, string(decision), "<h1>One load balancer or two?</h1>")
	assert.Contains(t, string(decision), "Signature")
}

// assertSelfContained checks that every link and resource of every page exists and that nothing is loaded from other
// sites. It returns the number of pages.
func assertSelfContained(t *testing.T, folder string) (pages int) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		if !strings.HasSuffix(path, ".html") {
			return err
		}
		pages++
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		page := string(text)
		assert.Less(t, len(page), 60_000)
		assert.Contains(t, page, `<link rel="canonical" href="https://example.org/ksim/`)
		page = regexp.MustCompile(`<link rel="canonical".*>`).ReplaceAllString(page, "")
		assert.NotRegexp(t, `(?i)(src|href)="?https?:|@import|url\(`, page)
		for _, link := range regexp.MustCompile(`(?:href|src)="([^"#]+)"`).FindAllStringSubmatch(page, -1) {
			if link[1] != "data:," {
				assert.FileExists(t, filepath.Join(filepath.Dir(path), link[1]), path)
			}
		}
		return nil
	}))
	return pages
}

// TestSiteDoesNotOverwriteOtherFiles checks that a directory with unrelated files is left untouched, and that an
// invalid base URL is rejected before anything is written.
func TestSiteDoesNotOverwriteOtherFiles(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "thesis.txt"), nil, 0o644))
	assert.Contains(t, runKsim(t, cli.ExitUsage, "site", folder), "holds other files")
	assert.Contains(t, runKsim(t, cli.ExitUsage, "site"), "want a folder to write to, or --open")
	assert.Contains(t, runKsim(t, cli.ExitUsage, "site", "--open", "node-failure"), "ksim site public node-failure")
	assert.Contains(t, runKsim(t, cli.ExitUsage, "site", folder+"/new", "--base", "example.org"), "want an address as in")
	assert.Contains(t, runKsim(t, cli.ExitUsage, "site", folder+"/new", folder), "no scenario files")
	assert.NoDirExists(t, folder+"/new")
}

// checkLessonQuizInBrowser answers a question incorrectly, and checks that the correct answer and its explanation appear only
// afterward.
func checkLessonQuizInBrowser(t *testing.T, folder string) {
	t.Helper()
	var seen []string
	runPageScript(t, folder, `
const parts = [host, forms[0], document.getElementById('end')]
const text = () => parts.map(part => part.innerText).join(' ').replace(/\s+/g, ' ')
setTimeout(() => {
  const seen = [text()]
  forms[0].querySelector('input').click()
  forms[0].querySelector('button').click()
  setTimeout(() => { document.title = 'seen' + JSON.stringify([...seen, text()]) }, 100)
}, 100)`, &seen)
	require.Len(t, seen, 2)
	assert.Contains(t, seen[0], "What happens?")
	assert.NotRegexp(t, "no power|Not quite|was cut|You got", seen[0])
	for _, want := range []string{"no power", "Not quite. The answer is: its power goes.", "You got 0 of 1 right.",
		"It &lt;b&gt;was&lt;/b&gt; cut."} { // HTML-escaped, as it appears in the document title
		assert.Contains(t, seen[1], want)
	}
}

// runPageScript opens a directory's index.html in a browser and runs a script in it.
func runPageScript(t *testing.T, folder, script string, seen any) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(folder, "index.html"))
	require.NoError(t, err)
	file := filepath.Join(folder, "driven.html")
	driven := strings.Replace(string(page), "</html>", "<script>"+script+"</script></html>", 1)
	require.NoError(t, os.WriteFile(file, []byte(driven), 0o644))
	loadInBrowser(t, file, seen)
}

// checkMachineCrashInBrowser clicks a machine on the home page and checks the start and end of the resulting run.
func checkMachineCrashInBrowser(t *testing.T, folder string) {
	t.Helper()
	var seen [][]string
	runPageScript(t, folder, `
picture.boxes.get('worker-1').click()
const {range} = picture, text = () => [picture.boxes.get('worker-1'), picture.requests, picture.told.lastElementChild]
  .map(element => element.textContent.replace(/\s+/g, ' '))
const see = t => {
  range.value = t
  range.dispatchEvent(new Event('input'))
  return text()
}
document.title = 'seen' + JSON.stringify([see(11), see(480)])`, &seen)
	require.Len(t, seen, 2)
	assert.Equal(t, "worker-1no power; the API still says Readyweb down", seen[0][0])
	assert.Contains(t, seen[0][1], "Users: 28% fail")
	assert.Contains(t, seen[0][2], "28% of requests fail")
	assert.Contains(t, seen[1][0], "no power; NotReady")
	assert.Contains(t, seen[1][1], "Users: OK")
	assert.Contains(t, seen[1][2], " replaces ")
}
