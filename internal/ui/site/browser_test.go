package site

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/scenario"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func quietExecutor() *cli.Executor {
	return cli.NewExecutor(&cli.Streams{Err: io.Discard, Out: io.Discard})
}

// sharedSmallSite returns a site without an engine, built once for all tests. It has the first chapter, one lesson of the
// second, and two scenarios of the library. It lacks the home page and the topologies, which take longest.
var sharedSmallSite = sync.OnceValues(func() (*siteWriter, error) {
	chapters := scenario.GuideChapters()
	names := slices.Concat(chapters[0].Lessons, chapters[0].Drills, chapters[1].Lessons[:1], []string{"node-failure", "quorum-loss"})
	w, err := (&SiteOptions{writesToFolder: true}).newSiteWriter(quietExecutor(), names)
	if err != nil {
		return nil, err
	}
	return w, errors.Join(w.writeAssets(), w.writeLibrary(), w.writeDrills(), w.writeCourse(), w.writeServiceWorker())
})

// sharedWholeSite returns the files of the small site with the home page and the topologies.
var sharedWholeSite = sync.OnceValues(func() (map[string][]byte, error) {
	small, err := sharedSmallSite()
	if err != nil {
		return nil, err
	}
	w := *small
	w.files = maps.Clone(small.files)
	return w.files, errors.Join(w.writeHome(), w.writeTopologies(), w.writeServiceWorker())
})

// serveWholeSite serves the site with all its pages, which is built once for all tests, and returns its URL.
func serveWholeSite(t *testing.T) string {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	files, err := sharedWholeSite()
	require.NoError(t, err)
	return browsertest.Serve(t, files)
}

// serveSmallSite returns the shared small site and its address.
func serveSmallSite(t *testing.T) (*siteWriter, string) {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	w, err := sharedSmallSite()
	require.NoError(t, err)
	return w, browsertest.Serve(t, w.files)
}

// spokenText returns the names in the page's accessibility tree as one text without white space, in which a sentence can be
// found even if markup divides it.
func spokenText(page *browsertest.Page) string {
	var text strings.Builder
	for line := range strings.Lines(page.AccessibilityTree()) {
		_, name, _ := strings.Cut(line, ": ")
		text.WriteString(withoutSpace(name))
	}
	return text.String()
}

func withoutSpace(text string) string { return strings.ReplaceAll(plainText(text), " ", "") }

// answer types an answer to the question that has the focus, with the keyboard alone.
func answer(page *browsertest.Page, q *lessonQuestion, correctly bool) {
	if q.MeasuredExpectation != "" {
		seconds := q.CorrectAnswer.Time.Seconds()
		if !correctly {
			seconds += 2*q.Within.Seconds() + 1
		}
		page.Type(fmt.Sprintf("%sabout 0 hours, %.1fs%s", browsertest.Tab, seconds, browsertest.Enter))
		return
	}
	choice := q.CorrectAnswer.Choice
	if !correctly {
		choice = choice%len(q.Choices) + 1
	}
	page.Type(strings.Repeat(browsertest.Tab, choice) + browsertest.Enter)
}

// followLesson goes through the steps of a lesson with the keyboard. It checks that each step is drawn and can be read by a
// screen reader, and that nothing is given away early.
func followLesson(t *testing.T, page *browsertest.Page, e *scenarioEntry, correctly bool) {
	t.Helper()
	section := "#lesson-" + e.Name
	page.Evaluate(fmt.Sprintf("document.querySelector(%q).scrollIntoView()", section), nil)
	page.Wait(fmt.Sprintf("document.querySelector('%s .lesson-position').textContent || !document.querySelector('%[1]s .lesson-next').hidden", section))
	page.Evaluate(fmt.Sprintf(`window.lesson = document.querySelector(%q)
		lesson.querySelector('.lesson-stage').addEventListener('stagestep', event => { lesson.stepOnStage = event.detail })
		lesson.querySelector('.is-shown > fieldset, .lesson-next').focus()`, section), nil)
	for i, step := range e.Guided.Steps {
		assert.False(t, page.IsTrue(fmt.Sprintf("lesson.querySelectorAll('.lesson-sentence')[%d].checkVisibility()", i)), step.ID)
		if i > 0 || e.Guided.Questions[0].Before > 0 {
			page.Type(browsertest.Enter)
		}
		for _, q := range e.Guided.Questions {
			if q.Before == i {
				spoken := spokenText(page)
				assert.Contains(t, spoken, withoutSpace(q.Ask))
				assert.NotContains(t, withoutSpace(page.Text(section)), withoutSpace(q.Because))
				answer(page, q, correctly)
			}
		}
		page.WaitForText(section+" .lesson-position", fmt.Sprintf("Step %d of %d", i+1, len(e.Guided.Steps)))
		if i > 0 {
			page.Wait(fmt.Sprintf("lesson.stepOnStage === %d", i))
		}
		spoken := spokenText(page)
		assert.Contains(t, spoken, withoutSpace(step.Sentence))
		assert.Contains(t, spoken, withoutSpace(step.Reason))
		if step.Command != nil {
			assert.Contains(t, withoutSpace(page.Text(section+" .lesson-console")), withoutSpace(step.Command.Text))
			for _, line := range step.Command.Deciding {
				assert.True(t, page.IsTrue(fmt.Sprintf("[...lesson.querySelectorAll('.lesson-console mark')].some(mark => mark.textContent === %q)",
					step.Command.Output[line])), step.Command.Output[line])
			}
		}
		for _, q := range step.Answers {
			verdict := page.Text(fmt.Sprintf("%s [data-question='%d']", section, q.Index))
			assert.Equal(t, correctly, strings.Contains(verdict, "✓ Right"), verdict)
			assert.Contains(t, spoken, withoutSpace(q.AnswerText))
		}
	}
}

// finishLesson continues after followLesson: it runs the changed setting, and opens the summary.
func finishLesson(t *testing.T, page *browsertest.Page, e *scenarioEntry) {
	t.Helper()
	section := "#lesson-" + e.Name
	if changed := e.Guided.Variation; changed != nil {
		page.Type(browsertest.Enter)
		page.WaitForText(section+" .lesson-panel", changed.Setting)
		assert.NotContains(t, strings.Join(page.Requests(), " "), changed.Scene, "it is loaded on demand")
		page.Type(browsertest.Enter)
		page.WaitForText(section+" .lesson-position", "Step 1 of")
		assert.Contains(t, spokenText(page), withoutSpace(changed.Differences[0]))
		for _, step := range changed.Steps[1:] {
			page.Type(browsertest.Enter)
			assert.Contains(t, withoutSpace(page.Text(section+" .lesson-variation [aria-current]")), withoutSpace(step.Sentence))
		}
	}
	assert.NotContains(t, page.Text(section), "Everything that happened")
	page.Type(browsertest.Enter)
	page.WaitForText(section, "Everything that happened")
}

func TestAChapterCanBeCompletedAndContinueLeadsOn(t *testing.T) {
	w, address := serveSmallSite(t)
	first, second := w.course[0], w.course[1]
	page := browsertest.Open(t, address+"course/", browsertest.Options{ReducedMotion: true})
	assert.Equal(t, "Start the course", page.Text(".continue"))
	page.Click(".continue a")
	page.WaitForText("h1", first.Title)
	page.Wait("document.readyState === 'complete'")
	assert.NotContains(t, strings.Join(page.Requests(), " "), first.Lessons[1].Guided.Scene, "a scene far below is not loaded yet")
	for i, e := range first.Lessons {
		followLesson(t, page, e, i == 0)
		finishLesson(t, page, e)
	}
	assert.Contains(t, page.Text(".way-on"), first.Drills[0].Title)
	assert.Equal(t, "Next chapter: "+second.Title, page.Text("#next-chapter"))

	page.Navigate(address + "course/")
	right, wrong := first.Lessons[0], first.Lessons[1]
	resultOf := func(e *scenarioEntry) string { return page.Text(fmt.Sprintf("[data-progress=%q] .result", e.Name)) }
	assert.Equal(t, fmt.Sprintf("✓ %d of %[1]d right", len(right.Guided.Questions)), resultOf(right))
	assert.Equal(t, fmt.Sprintf("Done, 0 of %d right", len(wrong.Guided.Questions)), resultOf(wrong))
	assert.Equal(t, fmt.Sprintf("%d of %[1]d done", len(first.Lessons)), page.Text(".chapter-progress"))
	assert.Equal(t, "Continue the course", page.Text(".continue a"))
	page.Click(".continue a")
	page.WaitForText("h1", second.Lessons[0].Title)
}

func TestALessonWorksFromADiskOnAPhone(t *testing.T) {
	w, _ := serveSmallSite(t)
	folder := t.TempDir()
	require.NoError(t, writeSite(folder, w.files))
	e := w.course[1].Lessons[0]
	require.NotNil(t, e.Guided.Variation)
	address := browsertest.FileURL(filepath.Join(folder, "course", e.Name, "index.html"))
	page := browsertest.Open(t, address, browsertest.Options{Width: 400, Dark: true})
	followLesson(t, page, e, false)
	page.CheckAccessibility()
	finishLesson(t, page, e)
	assert.True(t, page.IsTrue("document.documentElement.scrollWidth <= innerWidth"), "the page is not wider than the screen")
}

func TestALinkToAMomentWorksOnAnOpenPage(t *testing.T) {
	_, address := serveSmallSite(t)
	page := browsertest.Open(t, address+"scenarios/node-failure/#2:00", browsertest.Options{})
	page.WaitForText(".timeline-clock", "2:00")
	page.Evaluate(`location.hash = '#7:00'`, nil)
	page.WaitForText(".timeline-clock", "7:00")
}

func TestCodeBlocksOfAChapterKeepTheirLines(t *testing.T) {
	_, address := serveSmallSite(t)
	page := browsertest.Open(t, address+"guide/01-cluster/", browsertest.Options{})
	assert.True(t, page.IsTrue("getComputedStyle(document.querySelector('.prose > pre')).whiteSpace === 'pre'"))
}

func TestAnEmbeddedLessonReportsItsResult(t *testing.T) {
	w, _ := serveSmallSite(t)
	e := w.course[0].Lessons[0]
	files := maps.Clone(w.files)
	files["host.html"] = []byte(`<link rel="icon" href="data:,"><script>addEventListener('message', ({data}) => { window[data.ksim] = data })</script>
		<iframe width="1200" height="700" src="course/` + e.Name + `/index.html?embed"></iframe>`)
	page := browsertest.Open(t, browsertest.Serve(t, files)+"host.html", browsertest.Options{ReducedMotion: true})
	assert.False(t, page.IsTrue("frames[0].document.querySelector('.site-header').checkVisibility()"))
	page.Wait(`window.progress || void frames[0].document.querySelector('.is-shown .lesson-choice, .lesson-next:not([hidden])').click()`)
	assert.True(t, page.IsTrue(fmt.Sprintf("progress.lesson === %q && progress.of === %d && height.height > 400", e.Name, len(e.Guided.Questions))))
}

func TestTheHomePageMovesBeforeAClickAndShowsAPulledPlug(t *testing.T) {
	page := browsertest.Open(t, serveWholeSite(t), browsertest.Options{})
	assert.Equal(t, "Start the course", page.Text(".continue"))
	page.WaitForText("#cluster", "Click a machine to pull its plug")
	for range 3 {
		page.Evaluate("window.earlier = cluster.innerHTML", nil)
		page.Wait("cluster.innerHTML !== earlier")
	}
	assert.NotContains(t, strings.Join(page.Requests(), " "), "worker-1", "a failure is loaded on demand")

	page.Emulate(browsertest.Options{ReducedMotion: true})
	page.Click("#cluster [data-machine=worker-1]")
	page.WaitForText("#cluster [aria-current]", "worker-1 loses power")
	assert.Contains(t, page.Text("#cluster [data-machine=worker-1]"), "no power")
	assert.Regexp(t, `(?s)loses power.*requests.*fail.*NotReady.*new web pod`, page.Text("#cluster ol"), "causes come before their effects")
	page.Click("#cluster [data-machine=cp-2]")
	page.Wait("location.hash === '#cp-2+worker-1'")
	page.Click("#plug-in")
	page.WaitForText("#cluster", "Click a machine to pull its plug")
}

func TestTheLibraryCanBeSearched(t *testing.T) {
	_, address := serveSmallSite(t)
	page := browsertest.Open(t, address+"scenarios/?q=quorum", browsertest.Options{})
	found := func(query string) (names []string) {
		page.Navigate(address + "scenarios/")
		page.Click("#query")
		page.Type(query)
		page.Wait("!results.hidden")
		page.Evaluate("[...results.children].map(entry => entry.dataset.name)", &names)
		return names
	}
	page.Wait("results.firstElementChild.dataset.name === 'quorum-loss'")
	page.CheckAccessibility()
	assert.Contains(t, found("pod eviction timeout"), "node-failure", "the lesson's text")
	assert.Contains(t, found("C03"), "node-failure", "a claim")
	assert.Equal(t, []string{"node-failure"}, found("podAntiAffinity DaemonSet"), "fields and kinds in manifests")
	assert.Contains(t, found("master"), "quorum-loss", "an older term for the control plane")
	assert.Empty(t, found("(zebra"))
	assert.Contains(t, page.Text(".search"), "Nothing found")
	assert.True(t, page.IsTrue("location.search === '?q=%28zebra'"))
}

// waitUntilLoaded waits until the page has drawn the stage that it shows without scrolling, if it has one.
func waitUntilLoaded(page *browsertest.Page) {
	page.Wait("!document.querySelector('#cluster:empty, main > .lesson .lesson-stage:empty')")
}

func TestEachKindOfPageIsAccessibleInLightAndDark(t *testing.T) {
	address := serveWholeSite(t)
	page := browsertest.Open(t, address, browsertest.Options{ReducedMotion: true})
	for _, path := range []string{"", "course/", "guide/01-cluster/", "course/node-failure/", "scenarios/",
		"scenarios/node-failure/", "drills/", "topologies/", "topologies/stacked-3/", "topologies/one-balancer-or-two/"} {
		page.Navigate(address + path)
		waitUntilLoaded(page)
		for _, options := range []browsertest.Options{{}, {Dark: true}, {Width: 400}} {
			options.ReducedMotion = true
			page.Emulate(options)
			page.CheckAccessibility()
			assert.True(t, page.IsTrue("document.documentElement.scrollWidth <= innerWidth"), "%s is too wide with %+v", path, options)
		}
	}
}

// TestEveryPage opens each page of the whole site and of an exam's. None may have an error, contact another host, or
// violate a rule of axe-core.
func TestEveryPage(t *testing.T) {
	thorough.SkipUnlessAll(t)
	engine, err := sharedTestEngine()
	require.NoError(t, err)
	files, err := (&SiteOptions{builtEngine: engine}).build(quietExecutor(), scenario.Builtins())
	require.NoError(t, err)
	ofExam, err := sharedExamSite()
	require.NoError(t, err)
	files["exam/index.html"] = ofExam["exam/index.html"]
	address := browsertest.Serve(t, files)
	page := browsertest.Open(t, address, browsertest.Options{ReducedMotion: true})
	visited := 0
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasSuffix(name, "index.html") {
			page.Navigate(address + name)
			waitUntilLoaded(page)
			page.CheckAccessibility()
			visited++
		}
	}
	assert.Greater(t, visited, 2*len(scenario.Builtins()))
}
