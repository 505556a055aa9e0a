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

// Site is what `ksim site` is asked.
type Site struct {
	Base   string // address
	Open   bool
	Engine bool // pages can run ksim itself
	built  *engine
	kept   bool      // the site has a lasting address
	exam   *cli.Exam // nil: there is none
}

// Do plays the scenarios, and writes the pages or serves them.
func (o *Site) Do(s *cli.Streams, args []string) {
	folder := ""
	if len(args) > 0 {
		folder = args[0]
		cli.Refuse(slices.Contains(scenario.Builtins(), folder),
			"ksim site: %s is a scenario; the folder to write to comes first, as in: ksim site public %[1]s", folder)
		refuseOthers(folder)
	}
	cli.Refuse(folder == "" && !o.Open, "ksim site: want a folder to write to, or --open")
	base, err := url.Parse(o.Base)
	cli.Refuse(err != nil || o.Base != "" && (base.Host == "" || base.Scheme != "https" && base.Scheme != "http"),
		"--base: %q, want an address as in https://example.org/ksim/", o.Base)
	work := cli.NewWork(s)
	library := scenario.Builtins()
	if len(args) > 1 {
		sealed := cli.Got(os.MkdirTemp("", "ksim"))
		defer os.RemoveAll(sealed)
		library = o.scenariosIn(args[1:], sealed)
	}
	(&cli.Request{Learner: true}).LoadPart(library...) // what is wrong with them is told before the engine is built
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
	site := o.build(work, library)
	if folder != "" {
		replace(folder, site)
		fmt.Fprintf(s.Out, "The site has %s. Open %s in a browser, or put the folder on a web server.\n",
			story.Count(len(library), "scenario"), filepath.Join(folder, "index.html"))
	}
	if o.Open {
		serve(s, site)
	}
}

// replace writes a site to a folder. The files of an older site there go: its pages may show what an exam hides. Others
// stay.
func replace(folder string, site map[string][]byte) {
	var older []string
	script, _ := os.ReadFile(filepath.Join(folder, offline)) // none: there is no older site
	if list := regexp.MustCompile(`files = (\[.*\])`).FindSubmatch(script); list != nil {
		cli.Check(json.Unmarshal(list[1], &older))
	}
	for _, name := range slices.Sorted(maps.Keys(site)) {
		path := filepath.Join(folder, filepath.FromSlash(name))
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = files.Replace(path, site[name])
		}
		cli.Refuse(err != nil, "%s: %s", path, files.Reason(err))
	}
	for _, name := range older {
		if path := filepath.Join(folder, filepath.FromSlash(name)); site[name] == nil && filepath.IsLocal(name) {
			err := os.Remove(path)
			cli.Refuse(err != nil && !errors.Is(err, fs.ErrNotExist), "%s: %s", path, files.Reason(err))
			_ = os.Remove(filepath.Dir(path)) // if it is empty now
		}
	}
}

// refuseOthers ends the command if a folder holds something else than an older site.
func refuseOthers(folder string) {
	there, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(there) == 0 {
		return
	}
	cli.Refuse(err != nil, "%s: %s", folder, files.Reason(err))
	old, _ := os.ReadFile(filepath.Join(folder, "index.html")) // none: it is no site
	cli.Refuse(!bytes.Contains(old, []byte(generator)),
		"%s holds other files; choose an empty folder, or one that does not exist", folder)
}

const generator = `<meta name="generator" content="ksim">`

// scenariosIn returns the scenarios that words name. A folder stands for all scenario files in it, and an exam for its
// drills. If it is sealed, they are written to another folder.
func (o *Site) scenariosIn(words []string, sealed string) (names []string) {
	for _, word := range words {
		if exam := cli.ExamOf(word, true); exam != nil {
			cli.Refuse(o.exam != nil, "%s: a site has one exam; want a site for each", word)
			o.exam = exam
			names = append(names, exam.Unpack(sealed)...)
			continue
		}
		if info, err := os.Stat(word); err != nil || !info.IsDir() || slices.Contains(scenario.Builtins(), word) {
			names = append(names, word)
			continue
		}
		found, err := filepath.Glob(filepath.Join(word, "*.y*ml"))
		cli.Check(err)
		cli.Refuse(len(found) == 0, "%s: no scenario files (.yaml)", word)
		names = append(names, found...)
	}
	return names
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
func (o *Site) build(work *cli.Work, names []string) map[string][]byte {
	broken := failures()
	words := slices.Clone(names)
	for _, f := range broken {
		words = append(words, f.word)
	}
	loaded := (&cli.Request{Learner: true}).LoadPart(words...)
	runs, err := work.Play(loaded, runner.Options{Quiet: true})
	cli.Must(err)
	films := map[string]*pages.Film{}
	for i, f := range broken {
		run := runs[len(names)+i]
		films[f.machines] = pages.FilmOf(run).Tell(run)
	}
	site := shared()
	site["data/home.js"] = script("films", films)
	builtin := !slices.ContainsFunc(loaded, func(in cli.Input) bool { return in.File() != "" })
	var documents []*document
	if builtin && len(names) == len(scenario.Builtins()) {
		documents = documentsOf()
	}
	posters := map[string]poster{}
	if o.built != nil {
		maps.Copy(site, o.built.files)
		posters = postersOf(work, slices.Concat(names, firsts(builtin, documents)))
	}
	all := libraryOf(loaded[:len(names)], runs[:len(names)])
	w := &writer{Site: o, files: site, posters: posters, builtin: builtin, documents: documents,
		library: only(all, func(e *entry) bool { return !e.Sealed }),
		drills:  only(all, func(e *entry) bool { return e.Task != "" })}
	w.course = courseOf(w.library)
	if builtin {
		w.decisions, _ = studies.Decisions(work.Streams, studies.Recorded)
	}
	for i, d := range documents {
		if strings.HasPrefix(d.file, "guide/") { // the course follows it
			d.theme, w.course[i].Chapter = w.course[i], d
		}
	}
	w.writeAll()
	if o.kept {
		site[offline] = keeping(site)
	}
	return site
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

func (w *writer) writeAll() {
	w.write("home", page{Title: "Break a Kubernetes cluster",
		About: "A flight simulator for the people who run Kubernetes clusters."})
	if w.library == nil {
		w.library = []*theme{} // the list is there, and empty
	}
	w.shelf("scenarios", "Scenarios", "scenario",
		"Each page shows a run: its timeline, what happened in words, and the cluster at any moment.", w.library)
	w.shelf("drills", "Drills", "drill", "Repair a cluster that others have broken, and get a grade.", w.drills)
	w.shelf("course", "Course", "lesson",
		"Say what a cluster will do, and then watch it. Each lesson takes a few minutes.", w.course)
	for _, d := range w.documents {
		w.write("document", page{Path: d.Path, Title: d.Title, About: d.Title, Text: w.render(d), Part: d.theme,
			First: d.first})
	}
	if w.exam != nil {
		w.write("exam", page{Path: "exam", Title: "Exam: " + w.exam.Name,
			About: "Repair each of these clusters. What you type is kept in this browser until you hand it in."})
	}
	if w.builtin {
		designs := cli.Examined(scenario.TopologyNames())
		w.write("topologies", page{Path: "topologies", Title: "Topologies", Data: designs, Decisions: w.decisions,
			About: "Where the machines of a control plane stand decides which failures a cluster survives."})
		for _, d := range w.decisions {
			w.write("decision", page{Path: "topologies/" + d.Name, Title: d.Question, About: d.Answer.Verdict,
				Text: cli.Got(d.Article())})
		}
		w.files["review.css"] = []byte(review.Style)
		for _, t := range designs {
			w.write("topology", page{Path: "topologies/" + t.Name, Title: t.Title, About: t.Title, Design: t,
				First: sandbox + "?topology=" + t.Name})
		}
	}
	if w.built != nil {
		w.write("lab", page{Path: "lab", Title: "The cockpit", First: sandbox,
			About: "Run a cluster in this page: break it, stop the time, go back."})
	}
}

// shelf writes a list of scenarios, and with a template a page for each.
func (w *writer) shelf(path, title, template, about string, themes []*theme) {
	if themes != nil {
		w.write("list", page{Path: path, Title: title, About: about, Data: themes})
	}
	for _, t := range themes {
		for _, e := range t.Scenarios {
			e.Poster = w.posters[e.word]
			w.write(template, page{Path: path + "/" + e.Name, Title: e.Title, About: e.Title, Data: e})
		}
	}
}

// write fills a template of site.html.
func (w *writer) write(name string, p page) {
	var out bytes.Buffer
	p.Base, p.Course, p.Drills, p.Designs = w.Base, w.course != nil, w.drills != nil, w.builtin
	p.Manual, p.Poster = w.documents != nil, w.posters[p.First]
	p.Engine, p.Offline, p.Exam = w.built, w.kept, w.exam
	cli.Check(pages.Fill(&out, markup+`{{template "`+name+`" .}}`, functions, p))
	w.files[strings.TrimPrefix(p.Path+"/index.html", "/")] = out.Bytes()
}

// shared returns the files that all pages load.
func shared() map[string][]byte {
	files := map[string][]byte{"page.css": []byte(pages.Style), "page.js": []byte(pages.Script)}
	for _, file := range cli.Got(assets.ReadDir(".")) {
		if file.Name() != "worker.js" && file.Name() != offline {
			files[file.Name()] = cli.Got(assets.ReadFile(file.Name()))
		}
	}
	return files
}

// offline keeps pages in the browser. It has to know all files of the site.
const offline = "offline.js"

func keeping(site map[string][]byte) []byte {
	names := slices.Sorted(maps.Keys(site))
	sum := sha256.New()
	for _, name := range names {
		fmt.Fprintf(sum, "%s %x\n", name, sha256.Sum256(site[name]))
	}
	return fmt.Appendf(nil, "'use strict'\nconst version = '%x', files = %s\n%s", sum.Sum(nil)[:8],
		cli.Got(json.Marshal(names)), cli.Got(assets.ReadFile(offline)))
}

var functions = template.FuncMap{
	"root":    page.Root,
	"json":    func(v any) string { return string(cli.Got(json.Marshal(v))) },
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

func script(name string, data any) []byte {
	text := cli.Got(json.Marshal(data)) // with < as \u003c
	return fmt.Appendf(nil, "'use strict'\nconst %s = %s\n", name, text)
}
