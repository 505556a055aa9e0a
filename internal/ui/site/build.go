package site

import (
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"ksim/internal/plan/review"
	"ksim/internal/report/debrief"
	"ksim/internal/report/pages"
	"ksim/internal/report/stage"
	"ksim/internal/report/theme"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// embeddedFiles holds the page templates, the assets that are copied to every site as they are, and the scripts of workers.
//
//go:embed templates assets workers
var embeddedFiles embed.FS // read-only

// siteWriter renders the files of a site.
type siteWriter struct {
	*SiteOptions
	executor  *cli.Executor
	templates string            // the text of all page templates
	files     map[string][]byte // the generated files, by path
	cards     []previewCard     // the preview images that pages refer to

	allScenariosBuiltin bool
	library, drills     []*scenarioGroup  // nil if there is nothing to list
	course              []*chapter        // nil if the site has no course
	practice            *practicePageData // nil if the site has no generated incidents
	manual              []*document       // nil unless the site has all built-in scenarios
}

// build returns all files of the site, keyed by path.
func (o *SiteOptions) build(work *cli.Executor, names []string) (map[string][]byte, error) {
	w, err := o.newSiteWriter(work, names)
	if err != nil {
		return nil, err
	}
	// Documents link only to pages that exist, so chapters and the manual come after the pages of scenarios.
	for _, write := range []func() error{w.writeAssets, w.writeHome, w.writeLibrary, w.writeDrills, w.writeExam, w.writePractice,
		w.writeCourse, w.writeManual, w.writeTopologies, w.writePlayground, w.writeCards, w.writeServiceWorker} {
		if err := write(); err != nil {
			return nil, err
		}
	}
	return w.files, nil
}

// newSiteWriter runs the named scenarios, and arranges them in the library, the drills and the course.
func (o *SiteOptions) newSiteWriter(work *cli.Executor, names []string) (*siteWriter, error) {
	loaded, err := (&cli.LoadOptions{AllowSealedDrills: true}).LoadUpToTime(names...)
	if err != nil {
		return nil, err
	}
	w := &siteWriter{SiteOptions: o, executor: work, files: map[string][]byte{}}
	w.allScenariosBuiltin = len(loaded) > 0 &&
		!slices.ContainsFunc(loaded, func(in cli.ScenarioInput) bool { return in.File() != "" })
	w.templates, err = loadTemplates()
	if err != nil {
		return nil, err
	}
	entries, err := runScenarios(work, loaded)
	if err != nil {
		return nil, err
	}
	groups := []*scenarioGroup{{Scenarios: entries}}
	w.course = courseFromUserScenarios(entries)
	if w.allScenariosBuiltin {
		groups, err = groupByTheme(entries)
		if err != nil {
			return nil, err
		}
		w.course, err = courseFromGuide(entries)
		if err != nil {
			return nil, err
		}
	}
	afterCourse := &link{Href: "scenarios/index.html", Title: "After the course: the library"}
	if w.allScenariosBuiltin && o.builtEngine != nil && o.examFile == nil {
		w.practice, err = newPracticePageData()
		if err != nil {
			return nil, err
		}
		afterCourse = &link{Href: mockExamItem().Href, Title: "The end of the course: the mock exam"}
	}
	linkCourse(w.course, afterCourse)
	w.library = filterScenarioGroups(groups, func(e *scenarioEntry) bool { return !e.Sealed })
	w.drills = filterScenarioGroups(groups, func(e *scenarioEntry) bool { return e.Task != "" })
	if w.allScenariosBuiltin && len(names) == len(scenario.Builtins()) {
		w.manual, err = loadManual()
	}
	return w, err
}

// loadTemplates returns the text of all page templates.
func loadTemplates() (string, error) {
	names, err := fs.Glob(embeddedFiles, "templates/*.html")
	if err != nil {
		return "", err
	}
	var all strings.Builder
	for _, name := range names {
		text, err := embeddedFiles.ReadFile(name)
		if err != nil {
			return "", err
		}
		all.Write(text)
	}
	return all.String(), nil
}

// writeAssets adds the style sheets, the scripts, the font and the engine.
func (w *siteWriter) writeAssets() error {
	maps.Copy(w.files, map[string][]byte{
		"assets/theme.css":     []byte(theme.FontFace("inter.woff2") + theme.VariablesCSS + theme.BaseCSS),
		"assets/inter.woff2":   []byte(theme.FontWOFF2),
		"assets/inter.LICENSE": []byte(theme.FontLicense),
		"assets/stage.css":     []byte(stage.StyleSheet),
		"assets/stage.js":      []byte(stage.Script),
		"assets/run.css":       []byte(pages.StyleSheet),
		"assets/run.js":        []byte(pages.PlaybackJavaScript),
		"assets/debrief.css":   []byte(debrief.StyleSheet),
		"assets/review.css":    []byte(review.DocumentCSS),
		"assets/drawing.css":   []byte(review.DrawingCSS),
	})
	if w.builtEngine != nil {
		maps.Copy(w.files, w.builtEngine.files)
	}
	return fs.WalkDir(embeddedFiles, "assets", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		w.files[name], err = embeddedFiles.ReadFile(name)
		return err
	})
}

// encodeAsJavaScript returns a script that hands data to site.loadData in assets/common.js. Pages get their data this way because
// they cannot fetch files from a local disk.
func encodeAsJavaScript(data any) ([]byte, error) {
	text, err := json.Marshal(data)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "document.currentScript.payload = %s\n", text), nil
}

// defaultScenario is what the terminal opens on pages that are not about a particular scenario.
const defaultScenario = "playground"

// writePlayground writes the page with a terminal on a healthy cluster, if the site has an engine.
func (w *siteWriter) writePlayground() error {
	if w.builtEngine == nil {
		return nil
	}
	return w.writePage("lab", pageData{Path: "lab", Kind: "In your browser", Title: "Playground", First: defaultScenario,
		About: "Run a cluster in this page: break it, stop the time, go back."})
}

// serviceWorkerFile is the service worker that caches pages in the browser. It contains a list of all files of the
// site, except the students' own pages.
const serviceWorkerFile = "offline.js"

// writeServiceWorker adds the service worker, if the site has a stable address. It must be written last.
func (w *siteWriter) writeServiceWorker() error {
	if !w.writesToFolder {
		return nil
	}
	names := slices.Sorted(maps.Keys(w.files))
	sum := sha256.New()
	for _, name := range names {
		fmt.Fprintf(sum, "%s %x\n", name, sha256.Sum256(w.files[name]))
	}
	list, err := json.Marshal(slices.DeleteFunc(names, personalPagePattern.MatchString))
	if err != nil {
		return err
	}
	worker, err := embeddedFiles.ReadFile("workers/" + serviceWorkerFile)
	if err != nil {
		return err
	}
	w.files[serviceWorkerFile] = fmt.Appendf(nil, "'use strict'\nconst version = '%x'\nconst files = %s\n\n%s",
		sum.Sum(nil)[:8], list, worker)
	return nil
}
