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

// scenarioGroup is a theme of the library or a chapter of the course, with its scenarios in reading order.
type scenarioGroup struct {
	Name      string // "" for the user's own scenarios
	Scenarios []*scenarioEntry
	Drills    []*scenarioEntry // the drills of a course chapter, which follow its lessons
	Chapter   *document        // the chapter's text; nil if it has none
	Next      *scenarioGroup   // the next chapter of the course; nil for the last one
}

// scenarioEntry is a scenario in the site's library.
type scenarioEntry struct {
	*story.RunRecord
	Level       string
	Questions   []session.Question
	Params      scenario.Params // the parameters that a visitor may change
	Task        string          // the drill's task; "" if the scenario is not a drill
	Sealed      bool            // the scenario is sealed, so only its drill may be shown
	Next        *scenarioEntry  // the next lesson; nil for the last one, or if this is not a lesson
	Chapter     *scenarioGroup  // the chapter that has this scenario as a lesson; nil if none does
	Part        *scenarioGroup  // the chapter that has this scenario as a drill; nil if none does
	Poster      screenPreview
	scenarioArg string            // the argument that named the scenario
	Files       map[string]string // the files that the engine needs to run the scenario, by name; empty for a built-in one
}

// groupScenariosByTheme groups the scenarios by theme. The user's own scenarios have no theme and keep their order.
func groupScenariosByTheme(loaded []cli.ScenarioInput, runs []*story.RunRecord) ([]*scenarioGroup, error) {
	known := map[string]int{} // position of each built-in scenario, by name
	all, err := scenario.Summaries()
	if err != nil {
		return nil, cli.InternalError(err)
	}
	for i, s := range all {
		known[s.Name] = i
	}
	place := func(e *scenarioEntry) int { return known[e.Name] }
	var entries []*scenarioEntry
	for i, in := range loaded {
		if slices.ContainsFunc(entries, func(e *scenarioEntry) bool { return e.Name == in.Name }) {
			return nil, fmt.Errorf("two scenarios are called %s; a page has the name of its scenario", in.Name)
		}
		questions, unfit := session.QuizQuestionsOf(in.Scenario, runs[i])
		if len(unfit) > 0 {
			return nil, fmt.Errorf("%s: %v", in.Word, errors.Join(unfit...))
		}
		if file := in.File(); file != "" { // strip the directory, since visitors keep the file elsewhere
			runs[i].Source = strings.TrimPrefix(in.Source, file[:len(file)-len(filepath.Base(file))])
		}
		texts, err := readSourceFiles(&in)
		if err != nil {
			return nil, err
		}
		entries = append(entries, &scenarioEntry{RunRecord: runs[i], Level: in.Level, Questions: questions, Task: in.Task,
			Sealed: in.IsHiddenFromLearner(), Params: in.Params, Files: texts, scenarioArg: in.Word})
	}
	var themes []*scenarioGroup
	if slices.ContainsFunc(loaded, func(in cli.ScenarioInput) bool { return in.File() != "" }) {
		return []*scenarioGroup{{Scenarios: entries}}, nil
	}
	slices.SortStableFunc(entries, func(a, b *scenarioEntry) int { return place(a) - place(b) })
	for _, e := range entries {
		name := all[place(e)].Theme
		if n := len(themes); n == 0 || themes[n-1].Name != name {
			themes = append(themes, &scenarioGroup{Name: name})
		}
		last := themes[len(themes)-1]
		last.Scenarios = append(last.Scenarios, e)
	}
	return themes, nil
}

// readSourceFiles returns the contents of the files that a scenario was read from.
func readSourceFiles(in *cli.ScenarioInput) (map[string]string, error) {
	texts := map[string]string{}
	for _, file := range in.Files {
		name, err := filepath.Rel(filepath.Dir(in.File()), file)
		if err != nil {
			return nil, err
		}
		text, err := files.Read(file, files.MaxFileSize)
		if err != nil {
			return nil, err
		}
		texts[filepath.ToSlash(name)] = string(text)
	}
	return texts, nil
}

// defaultScenario is what the terminal UI opens on pages that are not about a particular scenario.
const defaultScenario = "playground"

// screenPreview is the initial screen of the terminal UI, line by line. It is nil if the site has no engine.
type screenPreview [][]cockpit.StyledText

// renderPreviews renders the initial screen for each scenario or moment in words.
func renderPreviews(work *cli.Executor, words []string) (map[string]screenPreview, error) {
	drawn := make([]screenPreview, len(words))
	err := work.ForEachParallel(len(words), "pictures of the cockpit", func(i int) error {
		s, err := (&cli.SessionOptions{}).OpenScenarioAtTime(words[i])
		if err != nil {
			return err
		}
		defer s.Close()
		drawn[i] = cockpit.New(s, cockpit.OptionsFor(s, false)).RenderSpans(120, 24)
		return nil
	})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	posters := map[string]screenPreview{}
	for i, word := range words {
		posters[word] = drawn[i]
	}
	return posters, nil
}

// filterScenarioGroups returns the groups reduced to the scenarios for which fits returns true, or nil if there are none.
func filterScenarioGroups(library []*scenarioGroup, fits func(*scenarioEntry) bool) (fitting []*scenarioGroup) {
	for _, t := range library {
		part := &scenarioGroup{Name: t.Name}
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

// buildCourse groups the lessons into the chapters of the course, and links each lesson to the next. The user's own
// scenarios form a single chapter.
func buildCourse(library []*scenarioGroup) (course []*scenarioGroup) {
	lessons, own := map[string]*scenarioEntry{}, scenario.Chapter{}
	for _, t := range library {
		for _, e := range t.Scenarios {
			lessons[e.Name], own.Lessons = e, append(own.Lessons, e.Name)
		}
	}
	chapters := scenario.CourseChapters()
	if len(library) > 0 && library[0].Name == "" {
		chapters = []scenario.Chapter{own}
	}
	last := &scenarioEntry{}
	for _, c := range chapters {
		chapter := &scenarioGroup{Name: c.Title}
		for _, name := range c.Lessons {
			if e := lessons[name]; e != nil && len(e.Questions) > 0 {
				chapter.Scenarios = append(chapter.Scenarios, e)
				last.Next = e
				last = e
				e.Chapter = chapter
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

// homePageFailureDemo is a set of machines that a visitor can power off on the home page, and the moment whose run shows the
// result.
type homePageFailureDemo struct{ machines, scenarioArg string }

// homePageFailureDemos returns the failure of each playground machine and of each pair of machines.
func homePageFailureDemos() (all []homePageFailureDemo) {
	machines := []string{"cp-1", "cp-2", "cp-3", "worker-1", "worker-2", "worker-3", "lb-1"}
	add := func(off ...string) {
		words := strings.Join(off, " ")
		all = append(all, homePageFailureDemo{words, "playground@8:00?do=0:10 fault crash " + words})
	}
	for i, one := range machines {
		add(one)
		for _, other := range machines[i+1:] {
			add(one, other)
		}
	}
	return all
}
