package site

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
)

// theme is a part of the library, in the order in which it is best read.
type theme struct {
	Name      string // "" for scenarios of one's own
	Scenarios []*entry
	Drills    []*entry  // of a chapter of the course, after its lessons
	Chapter   *document // its text; nil: it has none
	Next      *theme    // of the course; nil: this is the last
}

// entry is a scenario in the library.
type entry struct {
	*story.Run
	Level     string
	Questions []session.Question
	Params    scenario.Params // that a reader may change
	Task      string          // of the drill; "": it is none
	Sealed    bool            // nothing but the drill may be shown
	Next      *entry          // lesson; nil: this is the last, or none
	Chapter   *theme          // in which it is a lesson; nil: none
	Part      *theme          // of the course, in which it is a drill; nil: none
	Poster    poster
	word      string            // that named it
	Files     map[string]string // that the engine needs to play it, by name; none: it is built in
}

// libraryOf groups the scenarios by theme. The user's own scenarios have no theme and keep their order.
func libraryOf(loaded []cli.Input, runs []*story.Run) ([]*theme, error) {
	known := map[string]int{} // built-in scenarios, by name: their places
	all, err := scenario.Summaries()
	if err != nil {
		return nil, cli.InternalError(err)
	}
	for i, s := range all {
		known[s.Name] = i
	}
	place := func(e *entry) int { return known[e.Name] }
	var entries []*entry
	for i, in := range loaded {
		if slices.ContainsFunc(entries, func(e *entry) bool { return e.Name == in.Name }) {
			return nil, fmt.Errorf("two scenarios are called %s; a page has the name of its scenario", in.Name)
		}
		questions, unfit := session.QuestionsOf(in.Scenario, runs[i])
		if len(unfit) > 0 {
			return nil, fmt.Errorf("%s: %v", in.Word, errors.Join(unfit...))
		}
		if file := in.File(); file != "" { // readers have it in another folder
			runs[i].Source = strings.TrimPrefix(in.Source, file[:len(file)-len(filepath.Base(file))])
		}
		texts, err := filesOf(&in)
		if err != nil {
			return nil, err
		}
		entries = append(entries, &entry{Run: runs[i], Level: in.Level, Questions: questions, Task: in.Task,
			Sealed: in.Sealed(), Params: in.Params, Files: texts, word: in.Word})
	}
	var themes []*theme
	if slices.ContainsFunc(loaded, func(in cli.Input) bool { return in.File() != "" }) {
		return []*theme{{Scenarios: entries}}, nil
	}
	slices.SortStableFunc(entries, func(a, b *entry) int { return place(a) - place(b) })
	for _, e := range entries {
		name := all[place(e)].Theme
		if n := len(themes); n == 0 || themes[n-1].Name != name {
			themes = append(themes, &theme{Name: name})
		}
		last := themes[len(themes)-1]
		last.Scenarios = append(last.Scenarios, e)
	}
	return themes, nil
}

// filesOf returns the texts of the files that a scenario was read from.
func filesOf(in *cli.Input) (map[string]string, error) {
	texts := map[string]string{}
	for _, file := range in.Files {
		name, err := filepath.Rel(filepath.Dir(in.File()), file)
		if err != nil {
			return nil, err
		}
		text, err := files.Read(file, files.Most)
		if err != nil {
			return nil, err
		}
		texts[filepath.ToSlash(name)] = string(text)
	}
	return texts, nil
}

// sandbox is the scenario of a cockpit that belongs to no scenario's page.
const sandbox = "playground"

// poster is what the cockpit shows first, line by line; nil: the site has no cockpit.
type poster [][]cockpit.Piece

// postersOf draws a poster for each word, which names a scenario or a moment.
func postersOf(work *cli.Work, words []string) (map[string]poster, error) {
	drawn := make([]poster, len(words))
	err := work.Each(len(words), "pictures of the cockpit", func(i int) error {
		s, err := (&cli.Driver{}).Play(words[i])
		if err != nil {
			return err
		}
		defer s.Close()
		drawn[i] = cockpit.New(s, cockpit.ReaderOf(s, false)).Pieces(120, 24)
		return nil
	})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	posters := map[string]poster{}
	for i, word := range words {
		posters[word] = drawn[i]
	}
	return posters, nil
}

// only returns the themes with those of their scenarios that fit; nil: there are none.
func only(library []*theme, fits func(*entry) bool) (fitting []*theme) {
	for _, t := range library {
		part := &theme{Name: t.Name}
		for _, e := range t.Scenarios {
			if fits(e) {
				part.Scenarios = append(part.Scenarios, e)
			}
		}
		if part.Scenarios != nil {
			fitting = append(fitting, part)
		}
	}
	return fitting
}

// courseOf returns the lessons in the chapters of the course; those of one's own scenarios are a single chapter. Each
// lesson knows the next one.
func courseOf(library []*theme) (course []*theme) {
	lessons, own := map[string]*entry{}, scenario.Chapter{}
	for _, t := range library {
		for _, e := range t.Scenarios {
			lessons[e.Name], own.Lessons = e, append(own.Lessons, e.Name)
		}
	}
	chapters := scenario.Course()
	if len(library) > 0 && library[0].Name == "" {
		chapters = []scenario.Chapter{own}
	}
	last := &entry{}
	for _, c := range chapters {
		chapter := &theme{Name: c.Title}
		for _, name := range c.Lessons {
			if e := lessons[name]; e != nil && len(e.Questions) > 0 {
				chapter.Scenarios = append(chapter.Scenarios, e)
				last.Next, last, e.Chapter = e, e, chapter
			}
		}
		for _, name := range c.Drills {
			if e := lessons[name]; e != nil {
				chapter.Drills, e.Part = append(chapter.Drills, e), chapter
			}
		}
		if chapter.Scenarios != nil {
			if n := len(course); n > 0 {
				course[n-1].Next = chapter
			}
			course = append(course, chapter)
		}
	}
	return course
}

// failure is what a reader can switch off on the first page, and the run that shows it.
type failure struct{ machines, word string }

// failures are those of each machine of the playground, and of each two.
func failures() (all []failure) {
	machines := []string{"cp-1", "cp-2", "cp-3", "worker-1", "worker-2", "worker-3", "lb-1"}
	add := func(off ...string) {
		words := strings.Join(off, " ")
		all = append(all, failure{words, "playground@8:00?do=0:10 fault crash " + words})
	}
	for i, one := range machines {
		add(one)
		for _, other := range machines[i+1:] {
			add(one, other)
		}
	}
	return all
}
