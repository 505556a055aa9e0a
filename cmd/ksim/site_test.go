package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"html"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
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
	for _, file := range []string{"offline.js", "scenarios/mine/index.html", "course/mine/index.html"} { // offline.js has a hash of all files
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
	assertLessonsAreLight(t, folder)
	checkLessonQuizInBrowser(t, filepath.Join(folder, "course", "mine", "index.html"))
}

// TestFullSiteIncludesGuideChapters generates the site for all built-in scenarios and checks that its course includes the guide's
// chapters.
func TestFullSiteIncludesGuideChapters(t *testing.T) {
	thorough.SkipUnlessAll(t)
	folder := filepath.Join(t.TempDir(), "public")
	runKsim(t, cli.ExitOK, "site", folder, "--base", "https://example.org/ksim", "--engine=false")
	assertSelfContained(t, folder)
	assertLessonsAreLight(t, folder)
	chapter, err := os.ReadFile(filepath.Join(folder, "guide", "02-worker-dies", "index.html"))
	require.NoError(t, err)
	assert.Contains(t, string(chapter), `id="lesson-lost-worker"`)
	assert.Contains(t, string(chapter), `href="../../guide/03-maintenance/index.html">Next chapter`)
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
		maxSize := 60_000
		// Long texts: a chapter also contains its lessons, and a decision the details of each cell.
		if strings.Contains(page, `<article class="document`) || strings.Contains(page, `<article class="paper`) {
			maxSize = 80_000
		}
		assert.Less(t, len(page), maxSize, path)
		assert.Contains(t, page, `<link rel="canonical" href="https://example.org/ksim/`)
		for _, tag := range []string{`property="og:image"`, `name="twitter:image"`} {
			card := regexp.MustCompile(tag + ` content="https://example.org/ksim/(.*\.png)"`).FindStringSubmatch(page)
			require.NotNil(t, card, "%s has no %s", path, tag)
			assert.FileExists(t, filepath.Join(folder, html.UnescapeString(card[1])))
		}
		page = regexp.MustCompile(`<link rel="canonical".*>`).ReplaceAllString(page, "")
		assert.NotRegexp(t, `(?i)(src|href)="?https?:|@import|url\(`, page)
		for _, link := range regexp.MustCompile(`(?:href|src|data-scene|data-index)="([^"#][^"]*)"`).FindAllStringSubmatch(page, -1) {
			target, err := url.Parse(html.UnescapeString(link[1]))
			require.NoError(t, err)
			assert.FileExists(t, filepath.Join(filepath.Dir(path), target.Path), path)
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
func checkLessonQuizInBrowser(t *testing.T, file string) {
	t.Helper()
	page := browsertest.Open(t, browsertest.FileURL(file), browsertest.Options{ReducedMotion: true})
	clickNextUntil := func(selector string) {
		page.Wait(fmt.Sprintf("document.querySelector(%q).checkVisibility() || void document.querySelector('.lesson-next').click()", selector))
	}
	clickNextUntil(".lesson-question")
	assert.Contains(t, page.Text("main"), "What happens?")
	assert.NotRegexp(t, "no power|The answer|was cut|You predicted", page.Text("main"))
	page.Click(".lesson-choice")
	clickNextUntil(".lesson-verdict")
	for _, want := range []string{"no power", "You predicted “nothing”. The answer: its power goes", "It <b>was</b> cut."} {
		assert.Contains(t, page.Text("main"), want)
	}
	clickNextUntil(".lesson-summary")
	assert.Contains(t, page.Text("main"), "You got 0 of 1 right")
}

// assertLessonsAreLight checks that each lesson takes at most 200 kB when a web server compresses it: its page, the font,
// and all scripts, style sheets and scenes.
func assertLessonsAreLight(t *testing.T, folder string) {
	t.Helper()
	lessons, err := filepath.Glob(filepath.Join(folder, "course", "*", "index.html"))
	require.NoError(t, err)
	require.NotEmpty(t, lessons)
	resourcePattern := regexp.MustCompile(`(?:src|data-scene|<link rel="(?:stylesheet|icon)" href)="([^"]+)"`)
	for _, lesson := range lessons {
		page, err := os.ReadFile(lesson)
		require.NoError(t, err)
		require.Contains(t, string(page), "data-scene=")
		size := compressedSize(t, lesson) + compressedSize(t, filepath.Join(folder, "assets", "inter.woff2"))
		for _, resource := range resourcePattern.FindAllStringSubmatch(string(page), -1) {
			size += compressedSize(t, filepath.Join(filepath.Dir(lesson), resource[1]))
		}
		assert.LessOrEqual(t, size, 200_000, lesson)
	}
}

func compressedSize(t *testing.T, file string) int {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(content)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return packed.Len()
}
