package site

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/pages"
	"ksim/internal/report/printable"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// scenarioGroup is a theme of the library, with its scenarios in reading order.
type scenarioGroup struct {
	Name      string // "" for the user's own scenarios
	Scenarios []*scenarioEntry
}

// scenarioEntry is a scenario of the site.
type scenarioEntry struct {
	*story.RunRecord
	Params scenario.Params   // the parameters that a visitor may change
	Task   string            // the drill's task; "" if the scenario is not a drill
	Sealed bool              // the scenario is sealed, so only its drill may be shown
	Files  map[string]string // the files that the engine needs to run the scenario, by name; empty for a built-in one

	// StudentTask replaces Task until a student starts the drill, if students get different tasks. Otherwise it is "".
	StudentTask string

	View   *pages.RunView    // the whole run; nil if the scenario is sealed
	Guided *lesson           // the run as a lesson; nil if the scenario is sealed or has no questions
	scenes map[string][]byte // the JavaScript files with the animation data for View and Guided, keyed by site path

	Chapter     *chapter // the chapter that has the scenario as a lesson or drill; nil if none does
	AfterLesson *link    // link to the course item after this scenario's lesson; nil if there is none
	AfterDrill  *link    // link to the course item after this scenario's drill; nil if the drill is not part of the course
}

// runScenarios runs the scenarios on all cores, and returns an entry for each.
func runScenarios(work *cli.Executor, loaded []cli.ScenarioInput) ([]*scenarioEntry, error) {
	seen := map[string]bool{}
	for _, in := range loaded {
		if seen[in.Name] {
			return nil, fmt.Errorf("two scenarios are called %s; a page has the name of its scenario", in.Name)
		}
		seen[in.Name] = true
	}
	entries := make([]*scenarioEntry, len(loaded))
	err := work.ForEachParallel(len(loaded), "scenarios", func(i int) (err error) {
		entries[i], err = newScenarioEntry(work, &loaded[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, e := range entries {
		if loaded[i].File() != "" { // Print notices only for the user's own files. In built-in scenarios, unmodelled inputs are intentional.
			work.PrintNotices(e.Name, e.Unmodeled)
		}
	}
	return entries, nil
}

// recordRun runs a scenario, and records the messages and timers that are needed to animate it.
func recordRun(work *cli.Executor, in *cli.ScenarioInput) (*story.RunRecord, error) {
	run, err := work.RunOne(in, runner.Options{RecordAnimation: true, OmitEvents: true})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	return run, nil
}

// newScenarioEntry runs a scenario, and prepares everything that its pages show.
func newScenarioEntry(work *cli.Executor, in *cli.ScenarioInput) (*scenarioEntry, error) {
	run, err := recordRun(work, in)
	if err != nil {
		return nil, err
	}
	if file := in.File(); file != "" { // strip the author's directory, which means nothing on a visitor's computer
		folder := strings.TrimSuffix(file, filepath.Base(file))
		run.Source = strings.TrimPrefix(in.Source, folder)
		run.Suggestion = strings.Replace(run.Suggestion, printable.ShellQuote(in.Word), printable.ShellQuote(strings.TrimPrefix(in.Word, folder)), 1)
	}
	run.Title = cmp.Or(run.Title, run.Name)
	e := &scenarioEntry{RunRecord: run, Params: in.Params, Task: in.Task, Sealed: in.IsHiddenFromLearner(), scenes: map[string][]byte{}}
	task := drill.TaskForEveryStudent(in.Scenario)
	if e.Sealed {
		e.Task = task
	} else if task != e.Task {
		e.StudentTask = task
	}
	e.Files, err = readSourceFiles(in)
	if err != nil {
		return nil, err
	}
	if !e.Sealed {
		if err := e.prepareScenes(); err != nil {
			return nil, fmt.Errorf("%s: %w", in.Word, err)
		}
	}
	run.Recording = nil // The recordings of all scenarios together would take too much memory.
	return e, nil
}

// prepareScenes builds the page data and the animation for the scenario's whole run. If the scenario has questions, it also builds the
// lesson.
func (e *scenarioEntry) prepareScenes() error {
	if err := steps.Check(e.RunRecord); err != nil {
		return err
	}
	e.View = pages.NewRunView(e.RunRecord)
	if e.View.Scene != nil {
		path, err := e.addScene("run", e.View.Scene)
		if err != nil {
			return err
		}
		e.View.SceneURL = "../../" + path
		e.View.Scene = nil
	}
	questions, unanswerable := session.QuizQuestionsOf(e.Scenario, e.RunRecord)
	if len(unanswerable) > 0 || len(questions) == 0 {
		return errors.Join(unanswerable...)
	}
	return e.prepareLesson(questions)
}

// addScene adds a script with the data of an animation to the entry's files, and returns the script's path in the site.
func (e *scenarioEntry) addScene(name string, scene any) (string, error) {
	path := "data/scenes/" + e.Name + "/" + name + ".js"
	script, err := encodeAsJavaScript(scene)
	e.scenes[path] = script
	return path, err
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

// groupByTheme groups built-in scenarios by theme, in reading order.
func groupByTheme(entries []*scenarioEntry) ([]*scenarioGroup, error) {
	summaries, err := scenario.Summaries()
	if err != nil {
		return nil, cli.InternalError(err)
	}
	var groups []*scenarioGroup
	for _, summary := range summaries {
		e := findEntry(entries, summary.Name)
		if e == nil {
			continue
		}
		if len(groups) == 0 || groups[len(groups)-1].Name != summary.Theme {
			groups = append(groups, &scenarioGroup{Name: summary.Theme})
		}
		last := groups[len(groups)-1]
		last.Scenarios = append(last.Scenarios, e)
	}
	// The scenarios that commands use as tools, such as the playground, have no theme.
	others := &scenarioGroup{Name: "others"}
	for _, e := range entries {
		if !slices.ContainsFunc(summaries, func(s scenario.Summary) bool { return s.Name == e.Name }) {
			others.Scenarios = append(others.Scenarios, e)
		}
	}
	return append(groups, others), nil
}

// findEntry returns the entry with a name, or nil.
func findEntry(entries []*scenarioEntry, name string) *scenarioEntry {
	for _, e := range entries {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// filterScenarioGroups returns the groups reduced to the scenarios for which keep returns true, or nil if there are none.
func filterScenarioGroups(groups []*scenarioGroup, keep func(*scenarioEntry) bool) []*scenarioGroup {
	var kept []*scenarioGroup
	for _, group := range groups {
		part := &scenarioGroup{Name: group.Name}
		for _, e := range group.Scenarios {
			if keep(e) {
				part.Scenarios = append(part.Scenarios, e)
			}
		}
		if part.Scenarios != nil {
			kept = append(kept, part)
		}
	}
	return kept
}

// entriesOf returns the scenarios of all groups.
func entriesOf(groups []*scenarioGroup) []*scenarioEntry {
	var all []*scenarioEntry
	for _, group := range groups {
		all = append(all, group.Scenarios...)
	}
	return all
}

// writeLibrary writes the library with its search index, and the pages of each scenario: its run and its lesson.
func (w *siteWriter) writeLibrary() error {
	for _, e := range entriesOf(w.library) {
		maps.Copy(w.files, e.scenes)
		page := pageData{Path: "scenarios/" + e.Name, Kind: "Scenario", Title: e.Title, Data: e,
			About: cmp.Or(firstSentences(e.Lesson), e.Cluster)}
		if err := w.writePage("scenario", page); err != nil {
			return err
		}
		if e.Guided == nil {
			continue
		}
		page = pageData{Path: "course/" + e.Name, Kind: "Predict, then watch", Title: e.Title, Data: e,
			About: plainText(e.Guided.Questions[0].Ask)}
		if err := w.writePage("lesson-page", page); err != nil {
			return err
		}
	}
	if err := w.writeSearchIndex("scenarios", w.library, librarySearchTexts); err != nil {
		return err
	}
	return w.writePage("list", pageData{Path: "scenarios", Kind: "Search by term, command or setting", Title: "Library", Groups: w.library,
		About: "Each scenario is a run of a whole cluster: what happened, when, and why."})
}

// writeDrills writes the list of drills with its search index, and a page for each drill.
func (w *siteWriter) writeDrills() error {
	if w.drills == nil {
		return nil
	}
	for _, e := range entriesOf(w.drills) {
		page := pageData{Path: "drills/" + e.Name, Kind: "Drill", Title: e.Title, About: firstSentences(e.Task), Data: e}
		if err := w.writePage("drill", page); err != nil {
			return err
		}
	}
	if err := w.writeSearchIndex("drills", w.drills, drillSearchTexts); err != nil {
		return err
	}
	return w.writePage("list", pageData{Path: "drills", Kind: "Practice in a terminal", Title: "Drills", Groups: w.drills,
		About: "Repair a cluster that others have broken, and get a grade."})
}
