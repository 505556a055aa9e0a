package browsertest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/thorough"
)

const formPage = `<!doctype html>
<html lang="en">
<title>A form</title>
<link rel="icon" href="data:,">
<main>
<h1>A form</h1>
<form onsubmit="event.preventDefault(); echo.textContent = word.value">
<label>Word <input id="word" onkeydown="if (event.ctrlKey) echo.textContent = 'Ctrl-' + event.key"></label>
</form>
<p id="echo"></p>
</main>`

func TestAPageCanBeUsedAndItsProblemsAreNoticed(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	address := Serve(t, map[string][]byte{"index.html": []byte(formPage)})
	page := Open(t, address, Options{Width: 400, Dark: true, ReducedMotion: true})
	assert.True(t, page.IsTrue(`matchMedia('(width: 400px) and (prefers-color-scheme: dark) and (prefers-reduced-motion)').matches`))
	page.Click("#word")
	page.Type("Quorum" + Enter)
	page.WaitForText("#echo", "Quorum")
	page.TypeWithControl("c")
	assert.Equal(t, "Ctrl-c", page.Text("#echo"))
	assert.Contains(t, page.AccessibilityTree(), "heading: A form\n")
	page.CheckAccessibility()
	assert.Equal(t, []string{address}, page.Requests())

	page.Evaluate(`setTimeout(() => { throw new Error('thrown') }); console.error('logged')`, nil)
	page.Evaluate(`fetch('missing', {method: 'POST'}).then(() => new Promise(done => setTimeout(done, 200)))`, nil)
	page.mu.Lock()
	defer page.mu.Unlock()
	for _, want := range []string{"thrown", "logged", "forbidden request: POST", "404"} {
		assert.Contains(t, strings.Join(page.problems, "\n"), want)
	}
	page.problems = nil
}
