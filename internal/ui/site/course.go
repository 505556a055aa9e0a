package site

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/scenario"
)

// chapter is a part of the course: a text with lessons inside, followed by drills.
type chapter struct {
	Number          int
	Title           string    // "" for the user's own scenarios
	Document        *document // the text; nil if the chapter has no page, so that each lesson stands alone
	Lessons, Drills []*scenarioEntry
	Sections        []chapterSection // the rendered text; set when the page is written
	Next            *link            // what follows the chapter
}

// chapterSection is a stretch of a chapter's text and the lesson that follows it.
type chapterSection struct {
	Text   template.HTML
	Lesson *scenarioEntry // nil for the section that follows the chapter's last lesson
}

// courseFromUserScenarios returns a course of one chapter with the lessons among the user's own scenarios, or nil if there are none.
func courseFromUserScenarios(entries []*scenarioEntry) []*chapter {
	only := &chapter{Number: 1}
	for _, e := range entries {
		if e.Guided != nil {
			only.Lessons = append(only.Lessons, e)
		}
	}
	if only.Lessons == nil {
		return nil
	}
	return []*chapter{only}
}

// courseFromGuide returns those chapters of docs/guide that have at least one of their lessons among the entries. A chapter's
// text is included only if all its lessons are among the entries, because the text discusses them.
func courseFromGuide(entries []*scenarioEntry) ([]*chapter, error) {
	texts, err := loadGuide()
	if err != nil {
		return nil, err
	}
	var course []*chapter
	for i, planned := range scenario.GuideChapters() {
		c := &chapter{Number: i + 1, Title: planned.Title}
		for _, name := range planned.Lessons {
			if e := findEntry(entries, name); e != nil && e.Guided != nil {
				c.Lessons = append(c.Lessons, e)
			}
		}
		for _, name := range planned.Drills {
			if e := findEntry(entries, name); e != nil && e.Task != "" {
				c.Drills = append(c.Drills, e)
			}
		}
		if len(c.Lessons) == len(planned.Lessons) {
			c.Document = texts[i]
		}
		if c.Lessons != nil {
			course = append(course, c)
		}
	}
	return course, nil
}

// courseItem is a lesson or drill on the learner's way through the course.
type courseItem struct {
	Key     string `json:"key"`  // the key under which the browser stores the learner's result for this item
	Href    string `json:"href"` // relative to the site's root
	Title   string `json:"title"`
	IsDrill bool   `json:"isDrill,omitempty"`
}

// courseItems returns the chapter's lessons and drills in order. The first item leads to the beginning of the chapter's text.
func (c *chapter) courseItems() []courseItem {
	var items []courseItem
	for i, e := range c.Lessons {
		item := courseItem{Key: e.Name, Href: "course/" + e.Name + "/index.html", Title: e.Title}
		if c.Document != nil {
			item.Href = c.Document.Path + "/index.html"
			if i > 0 {
				item.Href += "#lesson-" + e.Name
			}
		}
		items = append(items, item)
	}
	for _, e := range c.Drills {
		items = append(items, courseItem{Key: "drill " + e.Name, Href: "drills/" + e.Name + "/index.html", Title: e.Title, IsDrill: true})
	}
	return items
}

// allCourseItems returns the items of all chapters that a learner can complete on the site, and the mock exam. Drills need the engine.
func allCourseItems(p pageData) []courseItem {
	var items []courseItem
	for _, c := range p.Course {
		items = append(items, c.courseItems()...)
	}
	if p.Practice != nil {
		items = append(items, mockExamItem())
	}
	return slices.DeleteFunc(items, func(item courseItem) bool { return item.IsDrill && p.Engine == nil })
}

// linkCourse sets the "next" link of each chapter, lesson and drill in a course. The last chapter links to afterCourse.
func linkCourse(course []*chapter, afterCourse *link) {
	for i, c := range course {
		c.Next = afterCourse
		if i+1 < len(course) {
			next := course[i+1]
			c.Next = &link{Href: next.courseItems()[0].Href, Title: "Next chapter: " + next.Title}
		}
		items := c.courseItems()
		after := func(position int) *link {
			if position+1 == len(items) {
				return c.Next
			}
			next := items[position+1]
			if next.IsDrill {
				return &link{Href: next.Href, Title: "Next drill: " + next.Title}
			}
			return &link{Href: next.Href, Title: "Next lesson: " + next.Title}
		}
		for position, e := range c.Lessons {
			e.Chapter = c
			e.AfterLesson = after(position)
		}
		for position, e := range c.Drills {
			e.Chapter = c
			e.AfterDrill = after(len(c.Lessons) + position)
		}
	}
}

// writeCourse writes the overview of the course and the page of each chapter.
func (w *siteWriter) writeCourse() error {
	if w.course == nil {
		return nil
	}
	for _, c := range w.course {
		if c.Document == nil {
			continue
		}
		if err := w.renderChapter(c); err != nil {
			return err
		}
		page := pageData{Path: c.Document.Path, Kind: fmt.Sprintf("Chapter %d of the course", c.Number), Title: c.Title,
			About: c.Document.summary(), Chapter: c, First: c.Document.firstScenarioArg()}
		if err := w.writePage("chapter", page); err != nil {
			return err
		}
	}
	page := pageData{Path: "course", Kind: "The course", Title: "Course",
		About: "Predict what a cluster will do, and then watch it. Each lesson takes a few minutes."}
	if w.allScenariosBuiltin {
		page.Title = "How Kubernetes clusters fail, and how they recover"
	}
	return w.writePage("course", page)
}

var (
	// lessonMarkerPattern matches the place of a lesson in a chapter: a comment, and the line that readers of the Markdown
	// file see instead of the lesson.
	lessonMarkerPattern = regexp.MustCompile(`(?m)^<!-- lesson: (\S+) -->(?:\nLesson: .*)?$`)
	// drillCommandsPattern matches the code block that starts a chapter's drills in a terminal, and nextChapterPattern the
	// link to the next chapter. The page has links of its own for both.
	drillCommandsPattern = regexp.MustCompile("(?m)^```\n(?:ksim drill \\S+\n)+```$")
	nextChapterPattern   = regexp.MustCompile(`\n\nNext: \[(?:.+\n?)+$`)
)

// lessonPlaceholder begins the paragraph that stands for a lesson while a chapter's Markdown is converted.
const lessonPlaceholder = "KSIM-LESSON "

// renderChapter sets c.Sections to the chapter's text, divided at the places of its lessons.
func (w *siteWriter) renderChapter(c *chapter) error {
	d := *c.Document
	d.markdown = lessonMarkerPattern.ReplaceAllString(d.markdown, lessonPlaceholder+"$1")
	d.markdown = drillCommandsPattern.ReplaceAllString(d.markdown, "")
	d.markdown = nextChapterPattern.ReplaceAllString(d.markdown, "")
	html, err := w.render(&d, true)
	if err != nil {
		return err
	}
	rest := string(html)
	for _, e := range c.Lessons {
		before, after, found := strings.Cut(rest, "<p>"+lessonPlaceholder+e.Name+"</p>")
		if !found {
			return fmt.Errorf("docs/%s: want the line <!-- lesson: %s --> after those of the chapter's earlier lessons", d.file, e.Name)
		}
		c.Sections = append(c.Sections, chapterSection{Text: template.HTML(before), Lesson: e})
		rest = after
	}
	c.Sections = append(c.Sections, chapterSection{Text: template.HTML(rest)})
	return nil
}
