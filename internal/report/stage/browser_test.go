package stage

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/report/theme"
)

// openStage opens a page with nothing but a stage. Its script has the variables scene, stage and clicked.
func openStage(t *testing.T, scene *Scene, options browsertest.Options) *browsertest.Page {
	t.Helper()
	data, err := json.Marshal(scene)
	require.NoError(t, err)
	page := fmt.Sprintf(`<!doctype html><html lang="en"><meta charset="utf-8"><title>Stage</title><link rel="icon" href="data:,">
<meta name="viewport" content="width=device-width, initial-scale=1"><style>%s</style>
<main><h1>Stage</h1><div id="host"></div></main><script>%s</script>
<script>
let scene = %s;
const clicked = [];
const stage = createStage(host, scene, {onMachineClick: name => clicked.push(name)});
</script>`, theme.StandaloneStyleSheet()+StyleSheet, Script, data)
	return browsertest.Open(t, browsertest.Serve(t, map[string][]byte{"index.html": []byte(page)}), options)
}

// overlapsScript shows each step, and lists the texts that cover each other as the browser has laid them out.
const overlapsScript = `document.fonts.ready.then(() => scene.steps.flatMap((step, index) => {
  stage.showStep(index);
  const texts = [...document.querySelectorAll('.stage-picture text')].map(text => ({text: text.textContent, box: text.getBoundingClientRect()}));
  const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 0.5 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1.5;
  const problems = texts.flatMap((a, i) => texts.slice(i + 1).filter(b => overlap(a.box, b.box)).map(b => step.id + ': ' + a.text + ' covers ' + b.text));
  if (texts.length < 20) {
    problems.push(step.id + ': the picture is empty');
  }
  if (document.documentElement.scrollWidth > innerWidth) {
    problems.push(step.id + ': the page scrolls sideways');
  }
  return problems;
}))`

func TestNoTextCoversAnotherInABrowser(t *testing.T) {
	page := openStage(t, withHostileTexts(record(t, "troubles")).scene(), browsertest.Options{})
	for _, run := range []recordedRun{{}, record(t, "troubles", "topology=stacked-5", "workers=9"), record(t, "even-split")} {
		if run.recording != nil {
			data, err := json.Marshal(run.scene())
			require.NoError(t, err)
			page.Evaluate(fmt.Sprintf("scene = %s; stage.load(scene)", data), nil)
		}
		for _, options := range []browsertest.Options{{Width: 1280}, {Width: 400, Dark: true}} {
			page.Emulate(options)
			page.Wait(fmt.Sprintf("!!document.querySelector('.narrow') === %t", options.Width == 400))
			var problems []string
			page.Evaluate(overlapsScript, &problems)
			assert.Empty(t, problems, "at %d pixels", options.Width)
			assert.True(t, page.IsTrue("!host.querySelector('script')"))
		}
	}
}

func TestEachStepCanBeFollowedWithTheKeyboardAndWithoutMotion(t *testing.T) {
	scene := record(t, "troubles").scene()
	page := openStage(t, scene, browsertest.Options{ReducedMotion: true})
	tree := page.AccessibilityTree()
	page.Evaluate("document.querySelector('.stage-next').focus(); stage.showStart(0)", nil)
	for _, step := range scene.Steps {
		if step.OnlyInOwnLens {
			continue
		}
		assert.Contains(t, tree, step.Sentence)
		page.Type(" ")
		page.WaitForText("[aria-current] > button", step.Sentence)
		assert.True(t, page.IsTrue(fmt.Sprintf("document.querySelectorAll('.flight').length === %d", len(step.StillFrame.Flights))), step.ID)
	}
	assert.Regexp(t, `worker-1, .*no power`, page.AccessibilityTree(), "the picture is described")
	page.CheckAccessibility()
	page.Emulate(browsertest.Options{Width: 400, Dark: true, ReducedMotion: true})
	page.Wait("!!document.querySelector('.narrow')")
	page.CheckAccessibility()

	page.Evaluate("document.querySelector('[data-machine=worker-3]').focus()", nil)
	page.Type(" ")
	assert.True(t, page.IsTrue("clicked.join() === 'worker-3'"))
}

func TestALimitHidesLaterStepsAndALensChoosesAmongThem(t *testing.T) {
	page := openStage(t, record(t, "troubles").scene(), browsertest.Options{})
	const offered = "[...document.querySelectorAll('.stage-step')].flatMap((item, i) => item.hidden ? [] : [scene.steps[i]])"
	page.Evaluate("window.crash = scene.steps.findIndex(step => step.id === 'do/worker-1-loses-power'); stage.limitTo(crash - 1)", nil)
	page.Evaluate("stage.showStep(crash); stage.seek(100)", nil)
	assert.NotContains(t, page.AccessibilityTree(), "worker-1 loses power")
	assert.NotContains(t, page.Text(".stage-picture"), "no power")

	const timersAtStarts = "scene.steps.some((step, i) => { stage.showStart(i); return !!host.querySelector('.gauge') })"
	page.Evaluate("stage.limitTo(Infinity)", nil)
	assert.False(t, page.IsTrue(timersAtStarts), "a timer would give the next step away")

	var finished bool
	page.Evaluate("stage.limitTo(crash); stage.playSteps(crash, Infinity)", &finished)
	assert.True(t, finished)
	assert.Contains(t, page.Text(".stage-picture"), "API: still Ready")
	page.Evaluate("{ const playing = stage.playSteps(0, crash); stage.showStep(0); playing }", &finished)
	assert.False(t, finished)

	page.Evaluate("stage.limitTo(Infinity)", nil)
	page.Click("[data-lens=raft]")
	assert.True(t, page.IsTrue(offered+".every(step => step.action || step.lens === 'raft')"))
	assert.True(t, page.IsTrue(offered+".some(step => step.lens === 'raft')"))

	page.Click("[data-lens='']")
	page.Evaluate("stage.idle(0)", nil)
	page.Wait("!!document.querySelector('.flight')")
	assert.Equal(t, "0:00", page.Text(".stage-clock"))
}

func TestTheSVGShowsOneStepAtATime(t *testing.T) {
	scene := record(t, "troubles").scene()
	var svg strings.Builder
	require.NoError(t, WriteSVG(&svg, scene, "Troubles"))
	site := browsertest.Serve(t, map[string][]byte{"index.html": []byte(`<!doctype html><link rel="icon" href="data:,">` + svg.String())})
	page := browsertest.Open(t, site, browsertest.Options{})
	const visibleSentences = `[...document.querySelectorAll('.sentence.start')].filter(text => text.getBoundingClientRect().width > 0)
		.map(text => text.textContent).join(' ')`
	begin := 0.0
	for _, step := range scene.Steps {
		if step.OnlyInOwnLens {
			continue
		}
		page.Evaluate(fmt.Sprintf("document.querySelector('svg').pauseAnimations(); document.querySelector('svg').setCurrentTime(%f)", begin+0.1), nil)
		page.Wait(fmt.Sprintf("%s === %q", visibleSentences, step.Sentence))
		for _, shot := range step.Shots {
			begin += shot.Seconds
		}
	}
	page.Emulate(browsertest.Options{ReducedMotion: true})
	page.Wait("getComputedStyle(document.querySelector('.motion')).display === 'none' && " + visibleSentences + " !== ''")
}
