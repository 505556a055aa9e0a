package site

import (
	"bytes"
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/plan/outage"
	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/site/card"
	"ksim/internal/ui/studies"
)

// pageData is the template data for one page.
type pageData struct {
	Path  string // the page's folder, such as scenarios/node-failure; "" for the home page
	Kind  string // what the page is, such as "Drill", for its preview card
	Title string
	About string // a short description of the page

	// The content. Each template uses some of these fields.
	Data       *scenarioEntry             // the scenario that the page is about
	Groups     []*scenarioGroup           // the scenarios that the page lists
	Chapter    *chapter                   // the chapter that the page shows
	Text       template.HTML              // the rendered text of a document, or the picture of a topology
	Design     *story.Topology            // the topology that the page is about
	Topologies []*story.Topology          // the topologies that the page lists
	Decisions  []studies.TopologyDecision // the topology comparisons that the page links to
	First      string                     // the scenario argument that the terminal opens, unless the page is about a scenario

	// Fields that writePage fills in for every page.
	BaseURL  string            // the site's public URL; "" if unknown
	Card     string            // path of the page's preview image
	Exam     *examSheet        // the exam that the page belongs to, or the site's; nil if there is none
	Course   []*chapter        // nil if the site has no course
	Practice *practicePageData // nil if the site has no generated incidents
	Drills   bool              // the site has drills
	Designs  bool              // the site has topology pages
	Manual   bool              // the site includes the documentation
	Engine   *wasmEngine       // nil if the site has no engine
	Offline  bool              // pages are cached for offline use

	IsExamDrill bool // the page is that of a drill of Exam; a site with an exam can have other drills too
}

// link is a link to a page of the site.
type link struct {
	Href  string // relative to the site's root
	Title string
}

// root returns the relative path from the page to the site's root.
func (p pageData) root() string {
	if p.Path == "" {
		return ""
	}
	return strings.Repeat("../", 1+strings.Count(p.Path, "/"))
}

// publicURL returns the address of a file of the site. It is relative to the page if the site's URL is unknown.
func (p pageData) publicURL(file string) string {
	if p.BaseURL == "" {
		return p.root() + file
	}
	return strings.TrimSuffix(p.BaseURL, "/") + "/" + file
}

// canonicalURL returns the page's absolute URL, or "" if the site's URL is unknown.
func (p pageData) canonicalURL() string {
	if p.BaseURL == "" {
		return ""
	}
	return p.publicURL(strings.TrimPrefix(p.Path+"/", "/"))
}

// navigationItem is a link in the header of every page.
type navigationItem struct {
	Folder, Title string
	Current       bool // the page belongs to this part of the site
}

// navigation returns a link to each part that the site has.
func (p pageData) navigation() []navigationItem {
	section, _, _ := strings.Cut(p.Path, "/")
	switch section {
	case "guide", exam.MockName:
		section = "course"
	case scenario.IncidentName:
		section = "drills"
	}
	if section == "course" && p.Data != nil && p.Data.Chapter == nil { // a lesson that is in no chapter belongs to the scenario library
		section = "scenarios"
	}
	var items []navigationItem
	add := func(exists bool, folder, title string) {
		if exists {
			items = append(items, navigationItem{Folder: folder, Title: title, Current: folder == section})
		}
	}
	add(p.Course != nil, "course", "Course")
	add(p.Drills, "drills", "Drills")
	if p.Exam != nil {
		items = append(items, navigationItem{Folder: p.Exam.Path, Title: "Exam", Current: section == examFolder})
	}
	add(true, "scenarios", "Library")
	add(p.Designs, "topologies", "Topologies")
	add(p.Engine != nil, "lab", "Playground")
	return items
}

// writePage renders a page from the named template.
func (w *siteWriter) writePage(name string, p pageData) error {
	p.BaseURL = w.BaseURL
	p.Card = "cards/" + cmp.Or(p.Path, "home") + ".png"
	isPersonal := personalPagePattern.MatchString(p.Path + "/")
	if isPersonal { // a preview image of its own would reveal the page's secret address
		p.Card = "cards/" + examFolder + ".png"
	}
	p.Exam = cmp.Or(p.Exam, w.exam)
	p.IsExamDrill = p.Exam != nil && slices.ContainsFunc(p.Exam.Drills, func(d examSheetDrill) bool { return d.Path == p.Path })
	p.Course = w.course
	p.Practice = w.practice
	p.Drills = w.drills != nil
	p.Designs = w.allScenariosBuiltin
	p.Manual = w.manual != nil
	p.Engine = w.builtEngine
	p.Offline = w.writesToFolder
	var out bytes.Buffer
	if err := pages.Render(&out, w.templates+`{{template "`+name+`" .}}`, templateFuncs, p); err != nil {
		return err
	}
	w.files[path.Join(p.Path, "index.html")] = bytes.TrimLeft(out.Bytes(), "\n")
	if !isPersonal {
		w.cards = append(w.cards, previewCard{path: p.Card, Kind: p.Kind, Title: p.Title})
	}
	return nil
}

// previewCard is the preview image of a page.
type previewCard struct {
	card.Card
	path string
}

// writeCards draws the preview images of all pages that were written.
func (w *siteWriter) writeCards() error {
	images := make([][]byte, len(w.cards))
	err := w.executor.ForEachParallel(len(w.cards), "preview images", func(i int) (err error) {
		images[i], err = w.cards[i].PNG()
		return err
	})
	for i, c := range w.cards {
		w.files[c.path] = images[i]
	}
	return err
}

var templateFuncs = template.FuncMap{
	"root":           pageData.root,
	"publicURL":      pageData.publicURL,
	"canonicalURL":   pageData.canonicalURL,
	"navigation":     pageData.navigation,
	"coursePath":     allCourseItems,
	"mockExamItem":   mockExamItem,
	"chapterPath":    (*chapter).courseItems,
	"lessonOn":       newLessonOnPage,
	"ownMachines":    (*story.Topology).SelfManagedMachines,
	"homeMachines":   homePageMachines,
	"markdown":       renderScenarioText,
	"inlineMarkdown": renderInlineText,
	"json":           toJSON,
	"count":          story.FormatCountWithNoun,
	"spoken":         outage.DescribeFailureUnit,
	"join":           strings.Join,
	"includes":       slices.Contains[[]int],
	"add":            func(i int) int { return i + 1 },
}

func toJSON(v any) (string, error) {
	text, err := json.Marshal(v)
	return string(text), err
}
