// Package site generates a static web site of scenarios from recorded runs: a home page on which visitors break a
// cluster, and pages for each scenario, lesson and drill.
//
// Drawing and describing a run is left to internal/report/pages and internal/report/story.
//
// The same scenarios always give the same bytes. Pages load nothing from other sites, work from a local disk, and
// contain their text in the HTML itself.
//
// Start reading at SiteOptions.Do.
package site

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/plan/outage"
	"ksim/internal/plan/review"
	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/learn"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// embedded holds the page templates, the assets that are copied to every site as they are, and the scripts of workers.
//
//go:embed templates assets workers
var embedded embed.FS // read-only

// loadTemplates returns the text of all page templates.
func loadTemplates() (string, error) {
	names, err := fs.Glob(embedded, "templates/*.html")
	if err != nil {
		return "", err
	}
	var all strings.Builder
	for _, name := range names {
		text, err := embedded.ReadFile(name)
		if err != nil {
			return "", err
		}
		all.Write(text)
	}
	return all.String(), nil
}

// SiteOptions holds the options of `ksim site`.
type SiteOptions struct {
	BaseURL        string // the site's public URL
	OpenBrowser    bool
	Engine         bool // include the engine, so that pages can run ksim in the browser
	builtEngine    *wasmEngine
	writesToFolder bool      // the site is written to a folder, so it has a stable address
	exam           *cli.Exam // nil if the site has no exam
}

// Do runs the scenarios, and writes the pages to a folder or serves them.
func (o *SiteOptions) Do(s *cli.Streams, args []string) error {
	folder := ""
	if len(args) > 0 {
		folder = args[0]
		if slices.Contains(scenario.Builtins(), folder) {
			return fmt.Errorf(
				"ksim site: %s is a scenario; the folder to write to comes first, as in: ksim site public %[1]s", folder)
		}
		if err := checkOutputFolder(folder); err != nil {
			return err
		}
	}
	if folder == "" && !o.OpenBrowser {
		return errors.New("ksim site: want a folder to write to, or --open")
	}
	base, err := url.Parse(o.BaseURL)
	if err != nil || o.BaseURL != "" && (base.Host == "" || base.Scheme != "https" && base.Scheme != "http") {
		return fmt.Errorf("--base: %q, want an address as in https://example.org/ksim/", o.BaseURL)
	}
	work := cli.NewExecutor(s)
	library := scenario.Builtins()
	if len(args) > 1 {
		sealed, err := os.MkdirTemp("", "ksim")
		if err != nil {
			return err
		}
		defer os.RemoveAll(sealed)
		library, err = o.expandArgs(args[1:], sealed)
		if err != nil {
			return err
		}
	}
	// Report mistakes in the scenarios before the engine is built, which can take minutes.
	if _, err := (&cli.LoadOptions{AllowSealedDrills: true}).LoadUpToTime(library...); err != nil {
		return err
	}
	if o.Engine {
		level := gzip.BestCompression
		if folder == "" { // the site is only served locally, so size does not matter
			level = gzip.BestSpeed
		}
		if o.builtEngine, err = loadOrBuildEngine(s, level); err != nil {
			s.PrintNote("the site is made without the engine, so readers cannot type commands: %v", err)
		}
	}
	o.writesToFolder = folder != ""
	site, err := o.build(work, library)
	if err != nil {
		return err
	}
	if folder != "" {
		if err := writeSite(folder, site); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "The site has %s. Open %s in a browser, or put the folder on a web server.\n",
			story.FormatCountWithNoun(len(library), "scenario"), filepath.Join(folder, "index.html"))
	}
	if o.OpenBrowser {
		return serve(s, site)
	}
	return nil
}

// writeSite writes a site to a folder. It removes the files of an older site, because they may show what an exam hides,
// and leaves all other files alone.
func writeSite(folder string, site map[string][]byte) error {
	var older []string
	script, _ := os.ReadFile(filepath.Join(folder, serviceWorkerFile)) // the file is missing if there is no older site
	if list := regexp.MustCompile(`files = (\[.*\])`).FindSubmatch(script); list != nil {
		if err := json.Unmarshal(list[1], &older); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(site)) {
		path := filepath.Join(folder, filepath.FromSlash(name))
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = files.Replace(path, site[name])
		}
		if err != nil {
			return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
		}
	}
	for _, name := range older {
		if path := filepath.Join(folder, filepath.FromSlash(name)); site[name] == nil && filepath.IsLocal(name) {
			err := os.Remove(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
			}
			_ = os.Remove(filepath.Dir(path)) // remove the directory too, if it is now empty
		}
	}
	return nil
}

// checkOutputFolder returns an error unless the folder is missing, empty, or holds a site generated by ksim.
func checkOutputFolder(folder string) error {
	there, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(there) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %s", folder, files.ErrorTextWithoutPath(err))
	}
	old, _ := os.ReadFile(filepath.Join(folder, "index.html")) // a missing file means that the folder holds no site
	if !bytes.Contains(old, []byte(generatorMetaTag)) {
		return fmt.Errorf("%s holds other files; choose an empty folder, or one that does not exist", folder)
	}
	return nil
}

const generatorMetaTag = `<meta name="generator" content="ksim">`

// expandArgs expands arguments into scenarios. A folder stands for the scenario files in it, and an exam for its
// drills. The drills of a sealed exam are unpacked into the folder sealed.
func (o *SiteOptions) expandArgs(words []string, sealed string) (names []string, err error) {
	for _, word := range words {
		exam, err := cli.LoadExam(word, true)
		if err != nil {
			return nil, err
		}
		if exam != nil {
			if o.exam != nil {
				return nil, fmt.Errorf("%s: a site has one exam; want a site for each", word)
			}
			o.exam = exam
			drills, err := exam.UnpackDrills(sealed)
			if err != nil {
				return nil, err
			}
			names = append(names, drills...)
			continue
		}
		if info, err := os.Stat(word); err != nil || !info.IsDir() || slices.Contains(scenario.Builtins(), word) {
			names = append(names, word)
			continue
		}
		found, err := filepath.Glob(filepath.Join(word, "*.y*ml"))
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("%s: no scenario files (.yaml)", word)
		}
		names = append(names, found...)
	}
	return names, nil
}

// pageData is the template data for one page: its content and the site-wide navigation.
type pageData struct {
	Path      string // the page's folder, such as scenarios/node-failure; "" for the home page
	Title     string
	About     string // a one-sentence description of the page
	Data      any
	Text      template.HTML              // the rendered text of a document
	Part      *scenarioGroup             // the course chapter that the document belongs to; nil for none
	Design    *story.Topology            // the topology that the page is about; nil for none
	Decisions []studies.TopologyDecision // the topology comparisons that the page links to
	First     string                     // the moment that the embedded terminal UI opens, if the page is not about a scenario
	Poster    screenPreview              // preview of the terminal UI, shown until the first scenario has loaded

	BaseURL string // the site's public URL; "" if unknown
	Exam    *cli.Exam
	Course  bool        // the site has a course
	Drills  bool        // the site has drills
	Designs bool        // the site has topology pages
	Manual  bool        // the site includes the documentation
	Engine  *wasmEngine // nil if the site has no engine
	Offline bool        // pages are cached for offline use
}

// Root returns the relative path from the page to the site's root.
func (p pageData) Root() string {
	if p.Path == "" {
		return ""
	}
	return strings.Repeat("../", 1+strings.Count(p.Path, "/"))
}

// AbsoluteURL returns the page's absolute URL, or "" if the site's URL is unknown.
func (p pageData) AbsoluteURL() string {
	if p.BaseURL == "" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(p.BaseURL, "/")+"/"+p.Path, "/") + "/"
}

// build returns all files of the site, keyed by path.
func (o *SiteOptions) build(work *cli.Executor, names []string) (map[string][]byte, error) {
	broken := homePageFailureDemos()
	words := slices.Clone(names)
	for _, f := range broken {
		words = append(words, f.scenarioArg)
	}
	loaded, err := (&cli.LoadOptions{AllowSealedDrills: true}).LoadUpToTime(words...)
	if err != nil {
		return nil, err
	}
	runs, err := work.RunAll(loaded, runner.Options{OmitEvents: true})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	films := map[string]*pages.Playback{}
	for i, f := range broken {
		run := runs[len(names)+i]
		films[f.machines] = pages.NewPlayback(run).AddTimelineText(run)
	}
	site, err := sharedAssets()
	if err != nil {
		return nil, err
	}
	site["data/home.js"], err = formatJSConstant("films", films)
	if err != nil {
		return nil, err
	}
	builtin := !slices.ContainsFunc(loaded, func(in cli.ScenarioInput) bool { return in.File() != "" })
	var documents []*document
	if builtin && len(names) == len(scenario.Builtins()) {
		documents, err = loadDocuments()
		if err != nil {
			return nil, err
		}
	}
	posters := map[string]screenPreview{}
	if o.builtEngine != nil {
		maps.Copy(site, o.builtEngine.files)
		posters, err = renderPreviews(work, slices.Concat(names, initialScenarioArgs(builtin, documents)))
		if err != nil {
			return nil, err
		}
	}
	all, err := groupScenariosByTheme(loaded[:len(names)], runs[:len(names)])
	if err != nil {
		return nil, err
	}
	w := &siteWriter{SiteOptions: o, files: site, previews: posters, allScenariosBuiltin: builtin, documents: documents,
		scenariosByTheme: filterScenarioGroups(all, func(e *scenarioEntry) bool { return !e.Sealed }),
		drills:           filterScenarioGroups(all, func(e *scenarioEntry) bool { return e.Task != "" })}
	w.course = buildCourse(w.scenariosByTheme)
	if builtin {
		w.topologyComparisons, _, err = studies.ComputeTopologyDecisions(work.Streams, studies.RecordedComparisonRuns)
		if err != nil {
			return nil, err
		}
	}
	for i, d := range documents {
		if strings.HasPrefix(d.file, "guide/") { // the course has the same chapters as the guide, in the same order
			d.scenarioGroup, w.course[i].Chapter = w.course[i], d
		}
	}
	if err := w.writeAll(); err != nil {
		return nil, err
	}
	if o.writesToFolder {
		site[serviceWorkerFile], err = buildServiceWorker(site)
		if err != nil {
			return nil, err
		}
	}
	return site, nil
}

// initialScenarioArgs returns the moments that the terminal UI opens on pages that are not about a scenario.
func initialScenarioArgs(builtin bool, documents []*document) []string {
	all := []string{defaultScenario}
	if builtin {
		for _, name := range scenario.TopologyNames() {
			all = append(all, defaultScenario+"?topology="+name)
		}
	}
	for _, d := range documents {
		if d.initialScenarioArg != "" {
			all = append(all, d.initialScenarioArg)
		}
	}
	return all
}

// siteWriter renders the pages of a site.
type siteWriter struct {
	*SiteOptions
	files                            map[string][]byte        // the generated files, by path
	previews                         map[string]screenPreview // initial screens, by the moment that they show
	allScenariosBuiltin              bool                     // all scenarios are built in
	scenariosByTheme, drills, course []*scenarioGroup
	documents                        []*document
	topologyComparisons              []studies.TopologyDecision
}

// writeAll writes every page. The lists come before the documents, which link only to pages that exist.
func (w *siteWriter) writeAll() error {
	home := pageData{Title: "Break a Kubernetes cluster",
		About: "A flight simulator for the people who run Kubernetes clusters."}
	if err := w.writePage("home", home); err != nil {
		return err
	}
	if err := w.writeScenarioLists(); err != nil {
		return err
	}
	for _, d := range w.documents {
		text, err := w.render(d)
		if err != nil {
			return err
		}
		p := pageData{Path: d.Path, Title: d.Title, About: d.Title, Text: text, Part: d.scenarioGroup, First: d.initialScenarioArg}
		if err := w.writePage("document", p); err != nil {
			return err
		}
	}
	if w.exam != nil {
		p := pageData{Path: "exam", Title: "Exam: " + w.exam.Name,
			About: "Repair each of these clusters. What you type is kept in this browser until you hand it in."}
		if err := w.writePage("exam", p); err != nil {
			return err
		}
	}
	if w.allScenariosBuiltin {
		if err := w.writeTopologies(); err != nil {
			return err
		}
	}
	if w.builtEngine == nil {
		return nil
	}
	return w.writePage("lab", pageData{Path: "lab", Title: "The cockpit", First: defaultScenario,
		About: "Run a cluster in this page: break it, stop the time, go back."})
}

// writeScenarioLists writes the lists of scenarios, drills and lessons, and a page for each of their entries.
func (w *siteWriter) writeScenarioLists() error {
	if w.scenariosByTheme == nil {
		w.scenariosByTheme = []*scenarioGroup{} // The list of scenarios is written even if it is empty.
	}
	return errors.Join(
		w.writeScenarioList("scenarios", "Scenarios", "scenario",
			"Each page shows a run: its timeline, what happened in words, and the cluster at any moment.", w.scenariosByTheme),
		w.writeScenarioList("drills", "Drills", "drill", "Repair a cluster that others have broken, and get a grade.", w.drills),
		w.writeScenarioList("course", "Course", "lesson",
			"Say what a cluster will do, and then watch it. Each lesson takes a few minutes.", w.course),
	)
}

// writeTopologies writes the list of topologies, and a page for each topology and each comparison.
func (w *siteWriter) writeTopologies() error {
	designs, err := cli.AnalyzeTopologies(scenario.TopologyNames())
	if err != nil {
		return err
	}
	list := pageData{Path: "topologies", Title: "Topologies", Data: designs, Decisions: w.topologyComparisons,
		About: "Where the machines of a control plane stand decides which failures a cluster survives."}
	if err := w.writePage("topologies", list); err != nil {
		return err
	}
	for _, d := range w.topologyComparisons {
		text, err := d.HTMLFragment()
		if err != nil {
			return err
		}
		p := pageData{Path: "topologies/" + d.Name, Title: d.Question, About: d.Answer.Verdict, Text: text}
		if err := w.writePage("decision", p); err != nil {
			return err
		}
	}
	w.files["review.css"] = []byte(review.DocumentCSS)
	for _, t := range designs {
		p := pageData{Path: "topologies/" + t.Name, Title: t.Title, About: t.Title, Design: t,
			First: defaultScenario + "?topology=" + t.Name}
		if err := w.writePage("topology", p); err != nil {
			return err
		}
	}
	return nil
}

// writeScenarioList writes a list of scenarios, and a page for each from the given template.
func (w *siteWriter) writeScenarioList(path, title, template, about string, themes []*scenarioGroup) error {
	if themes != nil {
		if err := w.writePage("list", pageData{Path: path, Title: title, About: about, Data: themes}); err != nil {
			return err
		}
	}
	for _, t := range themes {
		for _, e := range t.Scenarios {
			e.Poster = w.previews[e.scenarioArg]
			p := pageData{Path: path + "/" + e.Name, Title: e.Title, About: e.Title, Data: e}
			if err := w.writePage(template, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// writePage renders a page from the named template.
func (w *siteWriter) writePage(name string, p pageData) error {
	templates, err := loadTemplates()
	if err != nil {
		return err
	}
	var out bytes.Buffer
	p.BaseURL = w.BaseURL
	p.Course = w.course != nil
	p.Drills = w.drills != nil
	p.Designs = w.allScenariosBuiltin
	p.Manual, p.Poster = w.documents != nil, w.previews[p.First]
	p.Engine = w.builtEngine
	p.Offline = w.writesToFolder
	p.Exam = w.exam
	if err := pages.Render(&out, templates+`{{template "`+name+`" .}}`, templateFuncs, p); err != nil {
		return err
	}
	w.files[strings.TrimPrefix(p.Path+"/index.html", "/")] = bytes.TrimLeft(out.Bytes(), "\n")
	return nil
}

// sharedAssets returns the style sheets and scripts that all pages load.
func sharedAssets() (map[string][]byte, error) {
	files := map[string][]byte{"page.css": []byte(pages.StyleSheet), "page.js": []byte(pages.PlaybackJavaScript)}
	err := fs.WalkDir(embedded, "assets", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		files[name], err = embedded.ReadFile(name)
		return err
	})
	return files, err
}

// serviceWorkerFile is the service worker that caches pages in the browser. It contains a list of all files of the
// site.
const serviceWorkerFile = "offline.js"

// buildServiceWorker returns the service worker that caches all files of the site for offline use.
func buildServiceWorker(site map[string][]byte) ([]byte, error) {
	names := slices.Sorted(maps.Keys(site))
	sum := sha256.New()
	for _, name := range names {
		fmt.Fprintf(sum, "%s %x\n", name, sha256.Sum256(site[name]))
	}
	list, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	worker, err := embedded.ReadFile("workers/" + serviceWorkerFile)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "'use strict'\nconst version = '%x', files = %s\n%s", sum.Sum(nil)[:8], list, worker), nil
}

var templateFuncs = template.FuncMap{
	"root":    pageData.Root,
	"json":    toJSON,
	"address": pageData.AbsoluteURL,
	"reel":    pages.NewRunView,
	"film":    func(run *story.RunRecord) *pages.Playback { return pages.NewPlayback(run).AddTimelineText(run) },
	"count":   story.FormatCountWithNoun,
	"spoken":  outage.DescribeFailureUnit,
	"drawn": func(t *story.Topology) string {
		var text strings.Builder
		story.WriteTopology(&text, t, story.Style{Width: 100})
		_, drawing, _ := strings.Cut(text.String(), "\n\n")
		return drawing
	},
	"add": func(i int) int { return i + 1 },
	// right returns the number of the correct choice, or the correct time in seconds.
	"right": func(q session.Question) any {
		if q.MeasuredExpectation != "" {
			return q.CorrectAnswer.Time.Seconds()
		}
		return q.CorrectAnswer.Choice
	},
	"says": func(q session.Question) string {
		return learn.CheckAnswer(q.Question, learn.ParsedAnswer{}, q.CorrectAnswer).Answer
	},
}

// formatJSConstant returns JavaScript that declares a constant with the data.
func formatJSConstant(name string, data any) ([]byte, error) {
	text, err := json.Marshal(data) // json.Marshal escapes < as \u003c
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "'use strict'\nconst %s = %s\n", name, text), nil
}

func toJSON(v any) (string, error) {
	text, err := json.Marshal(v)
	return string(text), err
}
