package site

import (
	"bytes"
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"

	"ksim/docs"
)

// document is a documentation file rendered as a page. The guide's documents are the texts of the course's chapters.
type document struct {
	file        string // path relative to the docs directory
	Path, Title string // path and title of the document's page
	markdown    string // the Markdown text after the title
}

// loadManual returns the documents that are not part of the course.
func loadManual() ([]*document, error) {
	var all []*document
	for _, file := range []string{"accuracy.md", "claims.md", "clients.md", "commands.md", "course-notes.md", "decisions.md",
		"experiments.md", "instructors.md", "latency.md", "play.md", "scenarios.md", "whatif.md", "writing-drills.md"} {
		d, err := readDocument(file, "docs/")
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// loadGuide returns the texts of the chapters, in the order of scenario.GuideChapters.
func loadGuide() ([]*document, error) {
	names, err := fs.Glob(docs.Files, "guide/[0-9]*.md")
	if err != nil {
		return nil, err
	}
	var all []*document
	for _, name := range names {
		d, err := readDocument(name, "guide/")
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// readDocument reads a file from the docs directory. Its page will be in the given folder of the site.
func readDocument(file, folder string) (*document, error) {
	data, err := docs.Files.ReadFile(file)
	if err != nil {
		return nil, err
	}
	_, text, _ := strings.Cut("\n"+string(data), "\n# ")
	d := &document{file: file, Path: folder + strings.TrimSuffix(path.Base(file), ".md")}
	d.Title, d.markdown, _ = strings.Cut(text, "\n")
	return d, nil
}

// firstScenarioArg returns the scenario and time, as NAME[@TIME], that the terminal on a chapter's page opens. They come
// from the chapter's first "ksim shell" example.
func (d *document) firstScenarioArg() string {
	shell := shellCommandPattern.FindString(d.markdown)
	if shell == "" {
		return defaultScenario
	}
	part := ksimCommandPartsPattern.FindStringSubmatch(shell)
	return shellScenarioArg(part[3], part[4])
}

// summary returns the beginning of the document as plain text.
func (d *document) summary() string {
	text := commentPattern.ReplaceAllString(d.markdown, "")
	return firstSentences(linkPattern.ReplaceAllString(text, "$1"))
}

var (
	shellCommandPattern = regexp.MustCompile("(?m)^ksim shell(?: (.+))?$")
	commentPattern      = regexp.MustCompile("(?m)^<!-- .* -->$") // matches the HTML comments that mark generated text
	linkPattern         = regexp.MustCompile(`\[([^]]*)\]\(([^)#]*)(#[^)]*)?\)`)
	// ksimCommandPattern matches a ksim command, either inline or as a code block of its own.
	ksimCommandPattern      = regexp.MustCompile("`" + ksimCommandExpr + "`|(?m)^```\n" + ksimCommandExpr + "\n```$")
	ksimCommandPartsPattern = regexp.MustCompile(ksimCommandExpr)
)

const ksimCommandExpr = `(ksim (\w+)(?: (\w[\w-]*))?(?: --at (\w+))?)`

// render converts a document to HTML. It points links at other pages of the site, and links each ksim command to the
// page that runs it. hasTerminal is set if the document's own page has a terminal.
func (w *siteWriter) render(d *document, hasTerminal bool) (template.HTML, error) {
	if err := w.copyImages(d); err != nil {
		return "", err
	}
	text := linkPattern.ReplaceAllStringFunc(commentPattern.ReplaceAllString(d.markdown, ""), func(text string) string {
		part := linkPattern.FindStringSubmatch(text)
		to := w.sitePathOf(path.Join(path.Dir(d.file), part[2]))
		switch {
		case part[2] == "":
			return text
		case part[2] == "guide/README.md", part[2] == "README.md":
			return "[" + part[1] + "](../../course/index.html" + part[3] + ")"
		case to == "": // the link target is not on the site, so keep only the text
			return part[1]
		}
		return "[" + part[1] + "](../../" + to + part[3] + ")"
	})
	text = ksimCommandPattern.ReplaceAllStringFunc(text, func(text string) string {
		part := ksimCommandPartsPattern.FindStringSubmatch(text)
		if to := w.commandLink(part[2], part[3], part[4], hasTerminal); to != "" {
			return "[`" + part[1] + "`](" + to + ")"
		}
		return text
	})
	var out bytes.Buffer
	source := []byte(text)
	tree := parser.New(parser.WithExtensions(extension.TableParser), parser.WithAutoHeadingID()).Parse(source)
	if err := html.New(html.WithExtensions(extension.TableHTMLRenderer)).Render(&out, source, tree); err != nil {
		return "", err
	}
	return template.HTML(htmlAccessibilityReplacer.Replace(emptyTableHeadPattern.ReplaceAllString(out.String(), ""))), nil
}

// emptyTableHeadPattern matches a table's header row if all its cells are empty. Markdown requires a header row even if there are no
// titles.
var emptyTableHeadPattern = regexp.MustCompile(`<thead>\s*<tr>\s*(<th[^>]*></th>\s*)+</tr>\s*</thead>`)

// copyImages adds a document's linked images to the site.
func (w *siteWriter) copyImages(d *document) error {
	for _, part := range linkPattern.FindAllStringSubmatch(commentPattern.ReplaceAllString(d.markdown, ""), -1) {
		file := path.Join(path.Dir(d.file), part[2])
		if path.Ext(file) != ".svg" {
			continue
		}
		image, err := docs.Files.ReadFile(file)
		if err != nil {
			return err
		}
		w.files["docs/"+file] = image
	}
	return nil
}

// htmlAccessibilityReplacer makes wide blocks scrollable on phones, and avoids empty table headers for screen readers.
var htmlAccessibilityReplacer = strings.NewReplacer("<pre>", `<pre tabindex="0">`, "<table>", `<div class="wide" tabindex="0"><table>`,
	"</table>", "</table></div>", "<th></th>", "<td></td>")

// sitePathOf returns the site path of a file in the docs directory, or "" if it is not on the site.
func (w *siteWriter) sitePathOf(file string) string {
	if file == "guide/README.md" {
		return "course/index.html"
	}
	if path.Ext(file) == ".svg" {
		return "docs/" + file
	}
	for _, d := range w.documents() {
		if d.file == file {
			return d.Path + "/index.html"
		}
	}
	return ""
}

// shellScenarioArg converts the scenario and the --at time of a "ksim shell" command to NAME[@TIME].
func shellScenarioArg(scenario, at string) string {
	return cmp.Or(scenario, "sandbox") + strings.TrimSuffix("@"+at, "@")
}

// commandLink returns the link target for a command with its scenario and time, or "" if there is none. hasTerminal is
// set for pages that have a terminal of their own.
func (w *siteWriter) commandLink(command, scenario, at string, hasTerminal bool) string {
	folder := map[string]string{"learn": "course/", "drill": "drills/", "run": "scenarios/", "list": "scenarios/"}[command]
	to := strings.ReplaceAll(folder+scenario+"/index.html", "//", "/")
	switch {
	case w.files[to] != nil:
		return "../../" + to
	case w.builtEngine == nil || command != "shell" && command != "play":
		return ""
	}
	to = "#" + shellScenarioArg(scenario, at)
	if !hasTerminal {
		to = "../../lab/index.html" + to
	}
	return to
}

// documents returns all documents that are on the site.
func (w *siteWriter) documents() []*document {
	all := slices.Clone(w.manual)
	for _, c := range w.course {
		if c.Document != nil {
			all = append(all, c.Document)
		}
	}
	return all
}

// writeManual writes a page for each document that is not part of the course.
func (w *siteWriter) writeManual() error {
	for _, d := range w.manual {
		text, err := w.render(d, false)
		if err != nil {
			return err
		}
		page := pageData{Path: d.Path, Kind: "Documentation", Title: d.Title, About: d.summary(), Text: text}
		if err := w.writePage("document", page); err != nil {
			return err
		}
	}
	return nil
}
