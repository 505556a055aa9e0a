// Package site writes a web site of scenarios: a page on which one breaks a cluster, and a page for each scenario, all
// from recorded runs.
//
// It leaves out how a run is drawn and told (internal/report/pages, internal/report/story).
//
// What always holds: the same scenarios give the same bytes. A page loads nothing from elsewhere, and works from a disk
// as well. Its text stands in the HTML itself.
//
// Start reading at Site.Do.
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

//go:embed site.html
var markup string

//go:embed site.css *.js
var assets embed.FS // never written to

// Site holds the options of `ksim site`.
type Site struct {
	Base   string // address
	Open   bool
	Engine bool // pages can run ksim itself
	built  *engine
	kept   bool      // the site has a lasting address
	exam   *cli.Exam // nil: there is none
}

// Do plays the scenarios, and writes the pages or serves them.
func (o *Site) Do(s *cli.Streams, args []string) error {
	folder := ""
	if len(args) > 0 {
		folder = args[0]
		if slices.Contains(scenario.Builtins(), folder) {
			return fmt.Errorf(
				"ksim site: %s is a scenario; the folder to write to comes first, as in: ksim site public %[1]s", folder)
		}
		if err := checkFolder(folder); err != nil {
			return err
		}
	}
	if folder == "" && !o.Open {
		return errors.New("ksim site: want a folder to write to, or --open")
	}
	base, err := url.Parse(o.Base)
	if err != nil || o.Base != "" && (base.Host == "" || base.Scheme != "https" && base.Scheme != "http") {
		return fmt.Errorf("--base: %q, want an address as in https://example.org/ksim/", o.Base)
	}
	work := cli.NewWork(s)
	library := scenario.Builtins()
	if len(args) > 1 {
		sealed, err := os.MkdirTemp("", "ksim")
		if err != nil {
			return err
		}
		defer os.RemoveAll(sealed)
		library, err = o.scenariosIn(args[1:], sealed)
		if err != nil {
			return err
		}
	}
	// Report mistakes in the scenarios before the engine is built, which can take minutes.
	if _, err := (&cli.Request{Learner: true}).LoadPart(library...); err != nil {
		return err
	}
	if o.Engine {
		level := gzip.BestCompression
		if folder == "" { // it goes no further than this computer
			level = gzip.BestSpeed
		}
		if o.built, err = newEngine(s, level); err != nil {
			s.Note("the site is made without the engine, so readers cannot type commands: %v", err)
		}
	}
	o.kept = folder != ""
	site, err := o.build(work, library)
	if err != nil {
		return err
	}
	if folder != "" {
		if err := replace(folder, site); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "The site has %s. Open %s in a browser, or put the folder on a web server.\n",
			story.Count(len(library), "scenario"), filepath.Join(folder, "index.html"))
	}
	if o.Open {
		return serve(s, site)
	}
	return nil
}

// replace writes a site to a folder. It removes the files of an older site, because they may show what an exam hides,
// and leaves all other files alone.
func replace(folder string, site map[string][]byte) error {
	var older []string
	script, _ := os.ReadFile(filepath.Join(folder, offline)) // none: there is no older site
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
			return fmt.Errorf("%s: %s", path, files.Reason(err))
		}
	}
	for _, name := range older {
		if path := filepath.Join(folder, filepath.FromSlash(name)); site[name] == nil && filepath.IsLocal(name) {
			err := os.Remove(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s: %s", path, files.Reason(err))
			}
			_ = os.Remove(filepath.Dir(path)) // if it is empty now
		}
	}
	return nil
}

// checkFolder returns an error if the folder contains anything but an older site.
func checkFolder(folder string) error {
	there, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(there) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %s", folder, files.Reason(err))
	}
	old, _ := os.ReadFile(filepath.Join(folder, "index.html")) // none: it is no site
	if !bytes.Contains(old, []byte(generator)) {
		return fmt.Errorf("%s holds other files; choose an empty folder, or one that does not exist", folder)
	}
	return nil
}

const generator = `<meta name="generator" content="ksim">`

// scenariosIn expands words into scenarios. A folder stands for the scenario files in it, and an exam for its drills.
// The drills of a sealed exam are unpacked into the folder sealed.
func (o *Site) scenariosIn(words []string, sealed string) (names []string, err error) {
	for _, word := range words {
		exam, err := cli.ExamOf(word, true)
		if err != nil {
			return nil, err
		}
		if exam != nil {
			if o.exam != nil {
				return nil, fmt.Errorf("%s: a site has one exam; want a site for each", word)
			}
			o.exam = exam
			drills, err := exam.Unpack(sealed)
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

// page is what the frame of a page shows, and what the page is about.
type page struct {
	Path      string // of its folder: scenarios/node-failure; "": home
	Title     string
	About     string // one sentence
	Data      any
	Text      template.HTML      // of a document
	Part      *theme             // of the course, of which that is the chapter; nil: of none
	Design    *story.Topology    // nil: the page is about none
	Decisions []studies.Decision // to which the page leads
	First     string             // what its cockpit opens with, if the page is about no scenario
	Poster    poster             // of that

	Base    string // the site's address; "": unknown
	Exam    *cli.Exam
	Course  bool    // the site has one
	Drills  bool    // or some
	Designs bool    // of control planes
	Manual  bool    // and the documents
	Engine  *engine // nil: there is none
	Offline bool    // pages stay when there is no network
}

// Root leads from the page to the site's first folder.
func (p page) Root() string {
	if p.Path == "" {
		return ""
	}
	return strings.Repeat("../", 1+strings.Count(p.Path, "/"))
}

// Address is that of the page, if the site's is known.
func (p page) Address() string {
	if p.Base == "" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(p.Base, "/")+"/"+p.Path, "/") + "/"
}

// build returns all files of the site by their paths.
func (o *Site) build(work *cli.Work, names []string) (map[string][]byte, error) {
	broken := failures()
	words := slices.Clone(names)
	for _, f := range broken {
		words = append(words, f.word)
	}
	loaded, err := (&cli.Request{Learner: true}).LoadPart(words...)
	if err != nil {
		return nil, err
	}
	runs, err := work.Play(loaded, runner.Options{Quiet: true})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	films := map[string]*pages.Film{}
	for i, f := range broken {
		run := runs[len(names)+i]
		films[f.machines] = pages.FilmOf(run).Tell(run)
	}
	site, err := shared()
	if err != nil {
		return nil, err
	}
	site["data/home.js"], err = script("films", films)
	if err != nil {
		return nil, err
	}
	builtin := !slices.ContainsFunc(loaded, func(in cli.Input) bool { return in.File() != "" })
	var documents []*document
	if builtin && len(names) == len(scenario.Builtins()) {
		documents, err = documentsOf()
		if err != nil {
			return nil, err
		}
	}
	posters := map[string]poster{}
	if o.built != nil {
		maps.Copy(site, o.built.files)
		posters, err = postersOf(work, slices.Concat(names, firsts(builtin, documents)))
		if err != nil {
			return nil, err
		}
	}
	all, err := libraryOf(loaded[:len(names)], runs[:len(names)])
	if err != nil {
		return nil, err
	}
	w := &writer{Site: o, files: site, posters: posters, builtin: builtin, documents: documents,
		library: only(all, func(e *entry) bool { return !e.Sealed }),
		drills:  only(all, func(e *entry) bool { return e.Task != "" })}
	w.course = courseOf(w.library)
	if builtin {
		w.decisions, _, err = studies.Decisions(work.Streams, studies.Recorded)
		if err != nil {
			return nil, err
		}
	}
	for i, d := range documents {
		if strings.HasPrefix(d.file, "guide/") { // the course follows it
			d.theme, w.course[i].Chapter = w.course[i], d
		}
	}
	if err := w.writeAll(); err != nil {
		return nil, err
	}
	if o.kept {
		site[offline], err = keeping(site)
		if err != nil {
			return nil, err
		}
	}
	return site, nil
}

// firsts returns what the cockpits of pages without a scenario open with.
func firsts(builtin bool, documents []*document) []string {
	all := []string{sandbox}
	if builtin {
		for _, name := range scenario.TopologyNames() {
			all = append(all, sandbox+"?topology="+name)
		}
	}
	for _, d := range documents {
		if d.first != "" {
			all = append(all, d.first)
		}
	}
	return all
}

// writer writes the pages of a site.
type writer struct {
	*Site
	files                   map[string][]byte // by their paths
	posters                 map[string]poster // by what is opened
	builtin                 bool              // the scenarios are
	library, drills, course []*theme
	documents               []*document
	decisions               []studies.Decision
}

// writeAll writes every page. The lists come before the documents, which link only to pages that exist.
func (w *writer) writeAll() error {
	home := page{Title: "Break a Kubernetes cluster",
		About: "A flight simulator for the people who run Kubernetes clusters."}
	if err := w.write("home", home); err != nil {
		return err
	}
	if err := w.writeShelves(); err != nil {
		return err
	}
	for _, d := range w.documents {
		text, err := w.render(d)
		if err != nil {
			return err
		}
		p := page{Path: d.Path, Title: d.Title, About: d.Title, Text: text, Part: d.theme, First: d.first}
		if err := w.write("document", p); err != nil {
			return err
		}
	}
	if w.exam != nil {
		p := page{Path: "exam", Title: "Exam: " + w.exam.Name,
			About: "Repair each of these clusters. What you type is kept in this browser until you hand it in."}
		if err := w.write("exam", p); err != nil {
			return err
		}
	}
	if w.builtin {
		if err := w.writeTopologies(); err != nil {
			return err
		}
	}
	if w.built == nil {
		return nil
	}
	return w.write("lab", page{Path: "lab", Title: "The cockpit", First: sandbox,
		About: "Run a cluster in this page: break it, stop the time, go back."})
}

// writeShelves writes the lists of scenarios, drills and lessons, and a page for each of their entries.
func (w *writer) writeShelves() error {
	if w.library == nil {
		w.library = []*theme{} // The list of scenarios is written even if it is empty.
	}
	return errors.Join(
		w.shelf("scenarios", "Scenarios", "scenario",
			"Each page shows a run: its timeline, what happened in words, and the cluster at any moment.", w.library),
		w.shelf("drills", "Drills", "drill", "Repair a cluster that others have broken, and get a grade.", w.drills),
		w.shelf("course", "Course", "lesson",
			"Say what a cluster will do, and then watch it. Each lesson takes a few minutes.", w.course),
	)
}

// writeTopologies writes the list of topologies, and a page for each topology and each comparison.
func (w *writer) writeTopologies() error {
	designs, err := cli.Examined(scenario.TopologyNames())
	if err != nil {
		return err
	}
	list := page{Path: "topologies", Title: "Topologies", Data: designs, Decisions: w.decisions,
		About: "Where the machines of a control plane stand decides which failures a cluster survives."}
	if err := w.write("topologies", list); err != nil {
		return err
	}
	for _, d := range w.decisions {
		text, err := d.Article()
		if err != nil {
			return err
		}
		p := page{Path: "topologies/" + d.Name, Title: d.Question, About: d.Answer.Verdict, Text: text}
		if err := w.write("decision", p); err != nil {
			return err
		}
	}
	w.files["review.css"] = []byte(review.Style)
	for _, t := range designs {
		p := page{Path: "topologies/" + t.Name, Title: t.Title, About: t.Title, Design: t,
			First: sandbox + "?topology=" + t.Name}
		if err := w.write("topology", p); err != nil {
			return err
		}
	}
	return nil
}

// shelf writes a list of scenarios, and a page for each from the given template.
func (w *writer) shelf(path, title, template, about string, themes []*theme) error {
	if themes != nil {
		if err := w.write("list", page{Path: path, Title: title, About: about, Data: themes}); err != nil {
			return err
		}
	}
	for _, t := range themes {
		for _, e := range t.Scenarios {
			e.Poster = w.posters[e.word]
			p := page{Path: path + "/" + e.Name, Title: e.Title, About: e.Title, Data: e}
			if err := w.write(template, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// write fills a template of site.html.
func (w *writer) write(name string, p page) error {
	var out bytes.Buffer
	p.Base, p.Course, p.Drills, p.Designs = w.Base, w.course != nil, w.drills != nil, w.builtin
	p.Manual, p.Poster = w.documents != nil, w.posters[p.First]
	p.Engine, p.Offline, p.Exam = w.built, w.kept, w.exam
	if err := pages.Fill(&out, markup+`{{template "`+name+`" .}}`, functions, p); err != nil {
		return err
	}
	w.files[strings.TrimPrefix(p.Path+"/index.html", "/")] = out.Bytes()
	return nil
}

// shared returns the files that all pages load.
func shared() (map[string][]byte, error) {
	files := map[string][]byte{"page.css": []byte(pages.Style), "page.js": []byte(pages.Script)}
	entries, err := assets.ReadDir(".")
	if err != nil {
		return nil, err
	}
	for _, file := range entries {
		if file.Name() != "worker.js" && file.Name() != offline {
			files[file.Name()], err = assets.ReadFile(file.Name())
			if err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

// offline keeps pages in the browser. It has to know all files of the site.
const offline = "offline.js"

// keeping returns the service worker that caches all files of the site for offline use.
func keeping(site map[string][]byte) ([]byte, error) {
	names := slices.Sorted(maps.Keys(site))
	sum := sha256.New()
	for _, name := range names {
		fmt.Fprintf(sum, "%s %x\n", name, sha256.Sum256(site[name]))
	}
	list, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	worker, err := assets.ReadFile(offline)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "'use strict'\nconst version = '%x', files = %s\n%s", sum.Sum(nil)[:8], list, worker), nil
}

var functions = template.FuncMap{
	"root":    page.Root,
	"json":    toJSON,
	"address": page.Address,
	"reel":    pages.NewReel,
	"film":    func(run *story.Run) *pages.Film { return pages.FilmOf(run).Tell(run) },
	"count":   story.Count,
	"spoken":  outage.Spoken,
	"drawn": func(t *story.Topology) string {
		var text strings.Builder
		story.TopologyText(&text, t, story.Style{Width: 100})
		_, drawing, _ := strings.Cut(text.String(), "\n\n")
		return drawing
	},
	"add": func(i int) int { return i + 1 },
	// right is the number of the right choice, or a time in seconds.
	"right": func(q session.Question) any {
		if q.Measured != "" {
			return q.Correct.Time.Seconds()
		}
		return q.Correct.Choice
	},
	"says": func(q session.Question) string {
		return learn.Judge(q.Question, learn.Reply{}, q.Correct).Answer
	},
}

// script returns JavaScript that declares a constant with the data.
func script(name string, data any) ([]byte, error) {
	text, err := json.Marshal(data) // with < as \u003c
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "'use strict'\nconst %s = %s\n", name, text), nil
}

func toJSON(v any) (string, error) {
	text, err := json.Marshal(v)
	return string(text), err
}
