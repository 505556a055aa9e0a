package site

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
)

// buildClassSite returns the site of an exam with a secret, for the students ann and bob. It leaves out the home page,
// which takes long.
func buildClassSite(t *testing.T, folder string, engine *wasmEngine) (*SiteOptions, map[string][]byte) {
	t.Helper()
	exam, class := filepath.Join(folder, "exam.yaml"), filepath.Join(folder, "class.csv")
	require.NoError(t, os.WriteFile(class, []byte("id\nann\nbob\n"), 0o644))
	require.NoError(t, os.WriteFile(exam, []byte("ksim: 1\nexam: final\nsecret: 6f1c0d9e5b7a48c3a2e1\nminutes: 90\n"+
		"drills: [{drill: node-repair, points: 7}, {drill: stuck-terminating, points: 3}]\n"), 0o644))
	o := &SiteOptions{ClassListPath: class, builtEngine: engine, writesToFolder: true}
	names, err := o.expandArgs(quietExecutor(), []string{exam})
	require.NoError(t, err)
	w, err := o.newSiteWriter(quietExecutor(), names)
	require.NoError(t, err)
	for _, write := range []func() error{w.writeAssets, w.writeLibrary, w.writeDrills, w.writeExam, w.writeCards, w.writeServiceWorker} {
		require.NoError(t, write())
	}
	return o, w.files
}

func TestOnlyTheDrillsOfAnExamSayThatTheyCountForIt(t *testing.T) {
	o := &SiteOptions{builtEngine: &wasmEngine{}}
	names, err := o.expandArgs(quietExecutor(), []string{examFile, "lost-manifest"})
	require.NoError(t, err)
	w, err := o.newSiteWriter(quietExecutor(), names)
	require.NoError(t, err)
	require.NoError(t, w.writeDrills())
	assert.Contains(t, string(w.files["drills/node-repair/index.html"]), "kept for the exam")
	assert.Contains(t, string(w.files["drills/lost-manifest/index.html"]), "Your task")
	assert.NotContains(t, string(w.files["drills/lost-manifest/index.html"]), "kept for the exam")
}

func TestASealedDrillOfAnExamOffersNoHintAndSaysWhoseTimeItShows(t *testing.T) {
	o, files := buildClassSite(t, t.TempDir(), &wasmEngine{})
	page := string(files[o.personalExams[0].Drills[0].Path+"/index.html"])
	assert.Contains(t, page, `data-command="done"`)
	assert.NotContains(t, page, `data-command="hint"`)
	assert.Contains(t, page, "The cluster has its own time")
}

func TestNoFileOfAClassSiteLeadsToAnotherStudentsPages(t *testing.T) {
	folder := t.TempDir()
	o, files := buildClassSite(t, folder, &wasmEngine{})
	ann := o.personalExams[0]
	for name, text := range files { // any order: each file is checked independently
		assert.NotContains(t, string(text), "6f1c0d9e5b7a48c3a2e1", name)
		assert.NotContains(t, string(text), "stuck-terminating", name)
		if !strings.HasPrefix(name, ann.Path) {
			assert.NotContains(t, name+string(text), filepath.Base(ann.Path), name)
		}
	}
	assert.Contains(t, string(files[ann.Drills[1].Path+"/index.html"]), "has burned down")
	var links bytes.Buffer
	require.NoError(t, o.writeExamLinks(&links))
	assert.Contains(t, links.String(), "id,link\nann,"+ann.Path+"/index.html\nbob,")

	public := filepath.Join(folder, "public")
	require.NoError(t, writeSite(public, files))
	require.DirExists(t, filepath.Join(public, ann.Path))
	require.NoError(t, writeSite(public, map[string][]byte{"index.html": {}}))
	assert.NoDirExists(t, filepath.Join(public, ann.Path), "the pages of an older exam are removed")
}

func TestAnExamWithARandomDrillIsSealedEvenWithoutAClass(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	exam := filepath.Join(t.TempDir(), "exam.yaml")
	require.NoError(t, os.WriteFile(exam, []byte("ksim: 1\nexam: quiz\ndrills: [{drill: random, level: beginner, points: 1}]\n"), 0o644))
	o := &SiteOptions{builtEngine: &wasmEngine{}}
	names, err := o.expandArgs(quietExecutor(), []string{exam})
	require.NoError(t, err)
	assert.Empty(t, names, "no drill is public")
	w, err := o.newSiteWriter(quietExecutor(), names)
	require.NoError(t, err)
	require.NoError(t, w.writeExam())
	drillPage := o.exam.Drills[0].Path + "/index.html"
	assert.Contains(t, string(w.files["exam/index.html"]), drillPage)
	assert.Contains(t, string(w.files[drillPage]), "packed:")
	assert.NotContains(t, string(w.files[drillPage]), "incident?")
}

func TestThePageOfASealedDrillShowsNoVariantsTask(t *testing.T) {
	from, err := scenario.Builtin("stuck-terminating")
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	sealed, err := drill.SealForLearners(from, s)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "copy.yaml")
	require.NoError(t, os.WriteFile(file, sealed, 0o644))
	w, err := (&SiteOptions{}).newSiteWriter(quietExecutor(), []string{file})
	require.NoError(t, err)
	require.NoError(t, w.writeDrills())
	assert.Contains(t, string(w.files["drills/stuck-terminating/index.html"]), "Your task is shown when you start the drill.")
	for name, text := range w.files { // any order: each file is checked independently
		assert.NotContains(t, string(text), "worker-1", name)
	}
}

// TestAStudentsOwnExamInBrowser checks that the link alone identifies the student, and that the file to hand in earns the
// points in the instructor's exam.
func TestAStudentsOwnExamInBrowser(t *testing.T) {
	var o *SiteOptions
	page := openTerminalPage(t, func() (files map[string][]byte, err error) {
		engine, err := sharedTestEngine()
		if err == nil {
			o, files = buildClassSite(t, t.TempDir(), engine)
		}
		return files, err
	}, "exam/")
	page.Navigate(page.root + o.personalExams[0].Path + "/index.html")
	page.Click("#who button")
	page.Click("[data-drill^=drill-1] a")
	page.start()
	page.run("for n in 1 2 3; do ssh worker-$n systemctl enable --now kubelet; done")
	page.Type("done" + browsertest.Enter)
	page.Wait(`document.querySelector('#drill-end').checkVisibility()`)
	page.Click("#drill-end a")
	page.WaitForText("#exam", "7 points ✓ done")

	typed, err := drill.ReadSession("ann.yaml", page.download("#hand-in"))
	require.NoError(t, err)
	assert.Equal(t, "ann", typed.Student)
	assert.Equal(t, o.examFile.SeedFor("ann"), *typed.Seed)
	exam, err := o.examFile.Open("ann", nil)
	require.NoError(t, err)
	result, err := exam.Grade(typed, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, 7, result.Score)
	assert.Empty(t, result.Notes)
}

// openClassSite serves the site of buildClassSite without an engine. It returns the page, Ann's exam and the site's address.
func openClassSite(t *testing.T) (*browsertest.Page, *examSheet, string) {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	o, files := buildClassSite(t, t.TempDir(), &wasmEngine{})
	root := browsertest.Serve(t, files)
	ann := o.personalExams[0]
	return browsertest.Open(t, root+ann.Path+"/", browsertest.Options{}), ann, root
}

func TestTheFileToHandInHasWhatWasTypedAfterItsPageWasLoaded(t *testing.T) {
	page, ann, _ := openClassSite(t)
	page.Click("#who button")
	// The browser sends the first event after a change in another tab, and the second after the Back button.
	for _, event := range []string{"storage", "pageshow"} {
		session := "ksim: 1\nseed: 1\nstudent: ann\ntyped: [echo " + event + "]\n"
		page.Evaluate(fmt.Sprintf(`new ExamAttempt('final', 'ann').storeDrill(%q, '', %q, false)`, ann.Drills[0].Name, session), nil)
		page.Evaluate(fmt.Sprintf(`dispatchEvent(new Event(%q))`, event), nil)
		assert.Equal(t, 1, strings.Count(page.Text("#exam"), "begun"))
		assert.Contains(t, string(terminalPage{Page: page}.download("#hand-in")), "echo "+event)
	}
}

func TestADrillThatIsOpenedOutsideItsExamSaysThatItDoesNotCount(t *testing.T) {
	page, ann, root := openClassSite(t)
	page.Navigate(root + ann.Drills[0].Path + "/")
	assert.Contains(t, page.Text("#exam-time"), "does not count")
	page.Navigate(root + ann.Drills[0].Path + "/?student=ann&exam=final")
	assert.Contains(t, page.Text("#exam-time"), "90 of 90 minutes")
}

func TestExamIsNotPublishedWithoutTheEngine(t *testing.T) {
	t.Setenv("PATH", "") // Without Go, the engine cannot be built.
	folder := filepath.Join(t.TempDir(), "public")
	for _, wantsEngine := range []bool{true, false} {
		err := (&SiteOptions{Engine: wantsEngine}).Do(quietExecutor().Streams, []string{folder, examFile})
		require.ErrorContains(t, err, "nobody could take the exam")
		assert.NoDirExists(t, folder)
	}
}
