package site

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// buildSiteWithEngine returns the parts of a site that the given methods write. A whole site would take minutes.
func buildSiteWithEngine(args []string, parts ...func(*siteWriter) error) (map[string][]byte, error) {
	e, err := sharedTestEngine()
	if err != nil {
		return nil, err
	}
	o := &SiteOptions{builtEngine: e}
	names, err := o.expandArgs(quietExecutor(), args)
	if err != nil {
		return nil, err
	}
	w, err := o.newSiteWriter(quietExecutor(), names)
	if err != nil {
		return nil, err
	}
	for _, write := range append(parts, (*siteWriter).writeAssets) {
		if err := write(w); err != nil {
			return nil, err
		}
	}
	return w.files, nil
}

// sharedDrillSite returns a site with the drill restore-etcd, the first chapter, the playground and generated incidents, built
// once for all tests.
var sharedDrillSite = sync.OnceValues(func() (map[string][]byte, error) {
	names := append([]string{"restore-etcd"}, scenario.GuideChapters()[0].Lessons...)
	return buildSiteWithEngine(names, (*siteWriter).writeLibrary, (*siteWriter).writeDrills, (*siteWriter).writeCourse,
		(*siteWriter).writePlayground, (*siteWriter).writePractice)
})

// examFile is an exam with node-repair and one other drill.
const examFile = "testdata/exam.yaml"

// sharedExamSite returns a site with an exam, built once for all tests.
var sharedExamSite = sync.OnceValues(func() (map[string][]byte, error) {
	return buildSiteWithEngine([]string{examFile}, (*siteWriter).writeDrills, (*siteWriter).writeExam)
})

// terminalPage is a page with a terminal.
type terminalPage struct {
	*browsertest.Page
	root string // the address of the site
}

// CSS selectors for the terminal's visible lines, and for the button that starts it.
const (
	terminalRows = ".xterm-rows"
	startButton  = ".console-cover button"
)

// openTerminalPage opens a page of a site that has an engine.
func openTerminalPage(t *testing.T, site func() (map[string][]byte, error), path string) terminalPage {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	pages, err := site()
	require.NoError(t, err)
	root := browsertest.Serve(t, pages)
	return terminalPage{browsertest.Open(t, root+path, browsertest.Options{Timeout: 3 * time.Minute}), root}
}

// Type presses keys as a keyboard does, so that a key whose default is prevented inserts no text. Page.Type sends the
// text of a key as an event of its own, which would reach the file in Vim's normal mode.
func (p terminalPage) Type(keys string) {
	p.Do(chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		for _, key := range keys {
			events := kb.Encode(key)
			down, up := events[0], events[len(events)-1]
			down.Text = events[1].Text
			for _, event := range []*input.DispatchKeyEventParams{down, up} {
				if _, err := cdp.Call(ctx, target, input.DispatchKeyEvent, *event); err != nil {
					return err
				}
			}
		}
		return nil
	}))
}

// start starts the terminal, and waits for its first prompt.
func (p terminalPage) start() {
	p.Click(startButton)
	p.waitForPrompt()
}

// waitForPrompt waits until the last line of the terminal is an empty prompt.
func (p terminalPage) waitForPrompt() {
	p.Wait(fmt.Sprintf(`/root@\S+#$/.test(document.querySelector(%q).innerText.trimEnd())`, terminalRows))
}

// run types a command on an empty screen, waits until it has ended, and returns what the terminal shows.
func (p terminalPage) run(command string) string {
	p.TypeWithControl("l")
	p.Type(command)
	withoutSpaces := strings.ReplaceAll(command, " ", "") // A long command wraps.
	p.Wait(fmt.Sprintf(`document.querySelector(%q).innerText.replace(/\s/g, '').endsWith(%q)`, terminalRows, withoutSpaces))
	p.Type(browsertest.Enter)
	p.waitForPrompt()
	return p.Text(terminalRows)
}

// edit types a command that opens the editor, and waits until that takes keys.
func (p terminalPage) edit(command string) {
	p.Type(command + browsertest.Enter)
	p.Wait(`document.activeElement.matches('.cm-content')`)
}

// waitUntilEditorCloses waits until the terminal takes keys again.
func (p terminalPage) waitUntilEditorCloses() {
	p.Wait(`!document.querySelector('.editor') && document.activeElement.matches('.xterm-helper-textarea')`)
	p.waitForPrompt()
}

// download returns the file behind a link.
func (p terminalPage) download(selector string) []byte {
	var text string
	p.Evaluate(fmt.Sprintf(`fetch(document.querySelector(%q).href).then(response => response.text())`, selector), &text)
	return []byte(text)
}

func TestRestoreEtcdCanBeRepairedWithTheEditor(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "drills/restore-etcd/")
	assert.NotContains(t, strings.Join(page.Requests(), " "), "bundles/")
	page.start()
	assert.Equal(t, "30:00", page.Text("#time-left"))
	page.Click("[data-command=hint]")
	page.WaitForText("#hints", "ls /var/backups/etcd")
	page.CheckAccessibility()
	page.run("ssh cp-1")
	page.run("mkdir stopped; mv /etc/kubernetes/manifests/*.yaml stopped; sleep 40")
	page.run("etcdutl snapshot restore /var/backups/etcd/00.01.db --data-dir /var/lib/etcd-restored")
	assert.NotContains(t, strings.Join(page.Requests(), " "), "codemirror")

	page.edit("vi stopped/etcd.yaml")
	page.CheckAccessibility()
	page.Type(`/ path: .var.lib.etcd` + browsertest.Enter + "A-restored" + browsertest.Escape + ":q" + browsertest.Enter)
	page.WaitForText(".editor-message", "No write since last change")
	page.Type(":wq" + browsertest.Enter)
	page.waitUntilEditorCloses()

	page.Navigate(page.root + "drills/restore-etcd/") // A reload loses no work.
	page.start()
	assert.Contains(t, page.run("grep restored stopped/etcd.yaml"), "path: /var/lib/etcd-restored")
	page.run("mv stopped/*.yaml /etc/kubernetes/manifests/; exit")
	page.run("until kubectl get nodes; do sleep 5; done")
	page.run("for node in cp-1 worker-1 worker-2; do ssh $node systemctl restart kubelet kube-proxy; done")
	assert.False(t, page.IsTrue(`document.querySelector('#replay-stage').hasChildNodes()`), "the stage would give the cause away")

	page.Click("[data-command=done]")
	page.WaitForText("#verdict", "Passed: 5 of 5 points")
	page.WaitForText("#replay-stage", "worker-1")
	page.Wait(`document.querySelector('#drill-end a').checkVisibility()`)
	assert.True(t, page.IsTrue(`site.readProgress()['drill restore-etcd'][0] === 5`))
	page.CheckAccessibility()

	saved, err := drill.ReadSession("session.yaml", page.download(".console-downloads a"))
	require.NoError(t, err)
	source, err := scenario.Builtin("restore-etcd")
	require.NoError(t, err)
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	result, err := drill.Replay(s, saved, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, 5, result.Score, "ksim grade agrees with the page")
}

func TestThePlaygroundHasARealTerminal(t *testing.T) {
	page := openTerminalPage(t, sharedDrillSite, "lab/")
	page.start()

	t.Log("Ctrl-C interrupts a watch")
	page.Type("kubectl get pods -w" + browsertest.Enter)
	page.WaitForText(terminalRows, "Running")
	page.TypeWithControl("c")
	page.waitForPrompt()
	assert.Contains(t, page.Text(terminalRows), "^C")

	t.Log("Tab completes, and the arrow recalls")
	page.Type("kubec" + browsertest.Tab + "get no" + browsertest.Enter)
	page.WaitForText(terminalRows, "control-plane")
	page.waitForPrompt()
	page.TypeWithControl("l")
	page.Type(browsertest.ArrowUp)
	page.Wait(fmt.Sprintf(`/^\S+ root@admin:~# kubectl get no$/.test(document.querySelector(%q).innerText.trim())`, terminalRows))
	page.TypeWithControl("c")

	t.Log("pasted lines run, and a screen reader finds their output")
	page.Evaluate(`{
		const clipboardData = new DataTransfer()
		clipboardData.setData('text/plain', 'cat > note <<EOF\nfirst\nEOF\ntr a-z A-Z < note\n')
		document.activeElement.dispatchEvent(new ClipboardEvent('paste', {clipboardData}))
	}`, nil)
	page.WaitForText(".xterm-accessibility-tree", "FIRST")
	assert.Contains(t, page.AccessibilityTree(), "FIRST")

	t.Log("nano saves with Ctrl-O, and Discard saves nothing")
	page.edit("nano note")
	page.Type("very ")
	page.TypeWithControl("o")
	page.Type(browsertest.Enter + "lost ")
	page.TypeWithControl("x")
	page.Type("n")
	page.waitUntilEditorCloses()
	page.edit("vi note")
	page.Type("dd")
	page.Click(".editor button:not(.primary)")
	page.waitUntilEditorCloses()
	assert.Contains(t, page.run("cat note"), "\nvery first")

	t.Log("kubectl edit changes the cluster")
	page.edit("kubectl edit deployment web")
	page.Type(":%s/replicas: 3/replicas: 4/" + browsertest.Enter + "ZZ")
	page.waitUntilEditorCloses()
	assert.Contains(t, page.run("sleep 10; kubectl get deployment web"), "4/4")
	page.CheckAccessibility()

	t.Log("the keyboard can leave the terminal")
	page.Type(browsertest.Escape + browsertest.Tab)
	assert.False(t, page.IsTrue(`document.activeElement.closest('.xterm')`))
}

// TestThePlaygroundOpensAMoment opens a moment by its link, pulls a plug on the stage, and looks at the cockpit.
func TestThePlaygroundOpensAMoment(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "lab/#node-failure@2:00")
	page.start()
	assert.Contains(t, page.Text(terminalRows), "2:00 root@admin")
	page.Click(`.lab-stage [data-machine="cp-1"]`)
	page.WaitForText(terminalRows, "# fault crash cp-1")
	page.Wait(`decodeURIComponent(location.hash).endsWith('$ fault crash cp-1')`)
	page.Click(".console-tools button:nth-child(4)")
	page.WaitForText(terminalRows, "cp-1 and worker-1 are off")
	page.WaitForText(terminalRows, "etcd 2/3 !") // It fits once the cockpit has taken the place of the stage.
	page.Type("q")
	page.waitForPrompt()
	assert.Contains(t, page.run("undo"), "undone: fault crash cp-1")
}

func TestResetKeepsTheScenarioOfALinkAndBackReturnsToTheSession(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "lab/#node-failure@2:00")
	page.start()
	page.run("echo mine > file")
	page.Wait(`location.hash.includes('mine')`)
	page.Click(".console-tools button:nth-child(5)")
	page.Wait(`location.hash.startsWith('#node-failure@2:00') && !location.hash.includes('mine')`)
	page.Evaluate(`history.back()`, nil)
	page.WaitForText(terminalRows, "echo mine > file")
	page.waitForPrompt()
	page.Click(".console-tools button:nth-child(5)")
	page.Wait(`location.hash.startsWith('#node-failure@2:00') && !location.hash.includes('mine')`)
}

func TestNanoDoesNotSaveUnderItsOwnNameIfAnotherIsTyped(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "lab/")
	page.start()
	page.run("echo original > a")
	page.edit("nano a")
	page.Type("new")
	page.TypeWithControl("o")
	page.Type(".bak" + browsertest.Enter)
	page.WaitForText(".editor-message", "Not saved")
	page.TypeWithControl("x")
	page.Type("n")
	page.waitUntilEditorCloses()
	assert.Regexp(t, `(?m)^original`, page.run("cat a"))
}

func TestLinesThatArePastedIntoThePhonesFieldStaySeparate(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "lab/")
	page.start()
	page.Evaluate(`{
		const clipboardData = new DataTransfer()
		clipboardData.setData('text', 'echo $((40+1))\necho $((40+2))')
		const form = document.querySelector('.console-touch')
		form.querySelector('input').dispatchEvent(new ClipboardEvent('paste', {clipboardData, cancelable: true}))
		form.requestSubmit()
	}`, nil)
	page.Wait(fmt.Sprintf(`/^41\s*$[^]*^42\s*$/m.test(document.querySelector(%q).innerText)`, terminalRows))
}

func TestADrillOutlastsItsTab(t *testing.T) {
	thorough.SkipUnlessAll(t)
	const address = "drills/restore-etcd/?student=ann"
	page := openTerminalPage(t, sharedDrillSite, address)
	reopen := func() {
		page.Evaluate(`sessionStorage.clear()`, nil) // as in a new tab
		page.Navigate(page.root + address)
	}
	page.start()
	page.run("echo undone > note")
	page.run("undo")
	page.Wait(`!JSON.stringify(localStorage).includes('undone')`)
	page.run("echo first > note")
	page.Type("while true; do sleep 1; done" + browsertest.Enter)
	page.Wait(`JSON.stringify(localStorage).includes('do=interrupt')`)
	reopen()
	assert.Equal(t, "Continue the drill", page.Text(startButton))
	page.CheckAccessibility()
	page.start()
	page.WaitForText(terminalRows, "The session resumes here")

	t.Log("a new attempt without a command replaces nothing")
	page.Evaluate(`window.confirm = () => true`, nil)
	page.waitForPrompt()
	page.Type("echo wait$((1+1)); while true; do sleep 1; done" + browsertest.Enter)
	page.WaitForText(terminalRows, "wait2")
	page.Click(".console-tools button")
	page.waitForPrompt()
	page.Wait(`document.querySelector('.console-cover').hidden && document.getElementById('time-left').innerText.endsWith(':00')`)
	reopen()
	page.start()
	assert.Contains(t, page.run("cat note"), "first")

	t.Log("a tab stops when another continues the drill")
	page.Evaluate(`{
		const key = Object.keys(localStorage).find(key => key.startsWith('ksim drill'))
		const record = JSON.parse(localStorage[key])
		record.link += '&do=0:00 $ echo second > note'
		localStorage[key] = JSON.stringify(record)
		dispatchEvent(new Event('storage'))
	}`, nil)
	page.WaitForText(".console-status", "continued in another tab")
	page.Click(startButton)
	page.WaitForText(terminalRows, "echo second")
	page.waitForPrompt()

	t.Log("a finished attempt is kept, but not resumed")
	page.Click("[data-command=done]")
	page.WaitForText("#verdict", "Not passed")
	reopen()
	assert.Equal(t, "Start the drill", page.Text(startButton))
	assert.Contains(t, string(page.download(".console-downloads a")), "echo second > note")
}

func TestTheCommandsOfAChapterCanBeRunInIt(t *testing.T) {
	page := openTerminalPage(t, sharedDrillSite, "guide/01-cluster/")
	page.Click(`.run-command[aria-label="Run kubectl get nodes"]`)
	page.WaitForText(terminalRows, "control-plane")
	assert.True(t, page.IsTrue(`document.querySelector('.console').getBoundingClientRect().bottom <= innerHeight`))
	page.CheckAccessibility()
}

// TestExamInBrowser checks that commands typed in a drill reach the exam page, and that ksim grade accepts the
// resulting file.
func TestExamInBrowser(t *testing.T) {
	page := openTerminalPage(t, sharedExamSite, "exam/")
	page.Click("#who input")
	page.Type("ann")
	page.Click("#who button")
	page.Click("[data-drill=node-repair] a")
	page.start()
	page.run("ssh worker-1 hostname")
	page.Wait(`JSON.stringify(localStorage).includes('- ssh worker-1 hostname')`) // It is kept at once.
	page.Type("done" + browsertest.Enter)
	page.Wait(`document.querySelector('#drill-end').checkVisibility()`)
	assert.False(t, page.IsTrue(`document.querySelector('#replay-stage').hasChildNodes()`), "an exam has no stage")
	page.Click("#drill-end a")
	page.WaitForText("#exam", "7 points ✓ done")
	assert.Regexp(t, `(90|8\d) of 90 minutes are left`, page.Text("#exam"))

	typed, err := drill.ReadSession("ann.yaml", page.download("#hand-in"))
	require.NoError(t, err)
	loaded, err := cli.LoadExam(examFile, false)
	require.NoError(t, err)
	exam, err := loaded.Open(typed.Student, typed.Seed)
	require.NoError(t, err)
	result, err := exam.Grade(typed, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, drill.SeedForStudent("ann", "week-7"), result.Seed)
	assert.Equal(t, "not started", result.Grade[0].Saw)
	assert.Contains(t, result.Grade[1].Saw, "is not Ready")
}

// TestUploadedClusterStaysInBrowser gives the home page a real cluster dump. The page must report the effect of losing
// a zone, and request nothing but the site's files.
func TestUploadedClusterStaysInBrowser(t *testing.T) {
	homePage := func() (map[string][]byte, error) {
		return buildSiteWithEngine([]string{"node-failure"}, (*siteWriter).writeHome)
	}
	page := openTerminalPage(t, homePage, "")
	cluster, err := files.Read("../../scenario/dump/testdata/cluster.yaml.gz", files.MaxFileSize)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	require.NoError(t, os.WriteFile(file, cluster, 0o644))
	page.ChooseFile("#own input", file)
	page.WaitForText("#own tbody tr", "0 of 3")
	assert.Regexp(t, `Without zone/a: \d+ workloads down`, page.Text(".own-details h3"))
	page.Click(".own-details > button")
	page.waitForPrompt()
	page.Click("#own .console-tools button:nth-child(4)")
	page.WaitForText(terminalRows, "cp-1 and worker-1..8 are off")
	assert.NotContains(t, strings.Join(page.Requests(), " "), "?")

	drop := func(contents ...string) {
		list, err := json.Marshal(contents)
		require.NoError(t, err)
		page.Evaluate(fmt.Sprintf(`{
			const dataTransfer = new DataTransfer()
			for (const text of %s) dataTransfer.items.add(new File([text], 'mine.yaml'))
			dispatchEvent(new DragEvent('drop', {dataTransfer}))
		}`, list), nil)
	}
	const node = `{apiVersion: v1, kind: Node, metadata: {name: only}, status: {capacity: {cpu: "4", memory: 16Gi, pods: "110"},
	  conditions: [{type: Ready, status: "True"}]}}`
	drop(node, node)
	page.WaitForText("#own [role=status]", "These are 2 files")
	drop("")
	page.WaitForText("#own [role=status]", "mine.yaml is empty")
	drop(node) // The engine is still busy with the first cluster.
	page.WaitForText(".own-details h3", "the file has no running workload")
	assert.NotContains(t, page.Text(".own-failures"), "zone/a")
}
