package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// Find reads the scenario that a word names: a built-in scenario or a file.
func Find(word string) (scenario.Source, error) { return load.Find(word) }

// HasObjects reports whether a word names a readable file with Kubernetes objects.
func HasObjects(word string) bool {
	from, err := Find(ScenarioIn(word))
	return err == nil && scenario.IsManifest(from.Data)
}

// IsFile reports whether a word means a file, and no built-in scenario: there is such a file, or the word looks so.
func IsFile(word string) bool { return load.IsFile(word) }

// ReadFile reads a file that was named on the command line, or the Kubernetes objects in the files of a folder.
func ReadFile(word, wanted string) (scenario.Source, error) { return load.ReadFile(word, wanted) }

// Input is a scenario to run: one named by an argument, or one made from several files with Kubernetes objects.
type Input struct {
	*scenario.Scenario
	Word   string   // as it was typed; the first, of several
	Source string   // what to type to mean the scenario with all its parameters
	Files  []string // that it was read from; none: it is built in
	Moment Moment

	read    []scenario.Source
	objects bool     // these hold Kubernetes objects
	set     []string // the values of --set
}

// FromObjects reports whether the scenario was made up for files with Kubernetes objects.
func (in *Input) FromObjects() bool { return in.objects }

// File returns the file that the scenario was read from, "" for a built-in one.
func (in *Input) File() string { return slices.Concat(in.Files, []string{""})[0] }

// LoadMoments finds and parses all that is asked for, before anything runs. Its error tells everything that is wrong.
// Files with Kubernetes objects make one scenario together, at the place of the first. set has param=value.
func LoadMoments(words []string, set ...string) ([]Input, error) {
	return (&Request{Set: set, AsWritten: true}).moments(words)
}

// moments loads the scenarios that the words name, and returns the errors of all of them.
func (r *Request) moments(words []string) ([]Input, error) {
	var loaded []Input
	var wrong []error
	for _, word := range words {
		in, err := r.read(word)
		if err != nil {
			wrong = append(wrong, err)
			continue
		}
		i := slices.IndexFunc(loaded, func(other Input) bool { return in.objects && other.objects })
		if i < 0 {
			loaded = append(loaded, in)
			continue
		}
		loaded[i].Moment.add(in.Moment)
		loaded[i].read = append(loaded[i].read, in.read...)
	}
	for i := range loaded {
		wrong = append(wrong, loaded[i].parse(r))
	}
	return loaded, errors.Join(wrong...)
}

// read reads the file that a word names, but does not parse it yet.
func (r *Request) read(word string) (Input, error) {
	moment, err := MomentOf(word)
	if err != nil {
		return Input{}, err
	}
	from, err := Find(moment.Word)
	if err != nil {
		return Input{}, err
	}
	if drill.IsExam(from.Data) {
		return Input{}, fmt.Errorf("%s is an exam of several drills, for ksim drill, grade, check, lint, seal and site",
			moment.Word)
	}
	from.Vetted = r.Trusting && slices.Contains(scenario.Builtins(), moment.Word)
	return Input{Word: word, Moment: moment, read: []scenario.Source{from}, objects: scenario.IsManifest(from.Data)}, nil
}

// parse builds the scenario from the files that were read.
func (in *Input) parse(r *Request) error {
	in.set = r.Set
	params, err := load.Settings(slices.Concat(in.Moment.Set, r.Set))
	if err != nil {
		return err
	}
	if from := &in.read[0]; from.Builtin && len(params) > 0 && !r.AsWritten {
		from.Mode = scenario.Variant
		if r.Expect {
			from.Mode = scenario.JudgedVariant
		}
	}
	if in.objects {
		in.Scenario, err = scenario.FromObjects(in.read, SideBySide, params...)
	} else {
		in.Scenario, err = scenario.Parse(in.read[0], params...)
	}
	if err != nil {
		return err
	}
	in.Scenario.Seed = cmp.Or(in.Moment.OwnSeed, in.Scenario.Seed)
	if in.SavedBy != "" && in.SavedBy != session.SavedBy() {
		in.Warnings = append(in.Warnings, in.Problem("savedBy", "%s", session.Differs(in.SavedBy)))
	}
	for _, from := range in.read {
		if from.Open != nil { // it is not built in
			in.Files = append(in.Files, from.Name)
		}
	}
	if in.Sealed() { // it has its files in itself
		return nil
	}
	for _, name := range in.Beside() {
		in.Files = append(in.Files, filepath.Join(filepath.Dir(in.Moment.Word), filepath.FromSlash(name)))
	}
	return nil
}

// suggestion returns a command that runs the input with one more setting changed, or "" if none is worth trying.
func (in *Input) suggestion(run *story.Run) string {
	if in.objects || run.Duration == 0 {
		return ""
	}
	change := in.Suggestion(run.DecisiveSettings())
	if change == "" {
		return ""
	}
	command := "ksim run " + printable.Quoted(in.Word)
	for _, setting := range append(slices.Clip(in.set), change) {
		name, value, _ := strings.Cut(setting, "=")
		command += " --set " + printable.Quoted(name) + "=" + printable.Quoted(value)
	}
	return command
}

// CheckBegan returns a *scenarios.VariantError if the input is a built-in scenario whose changed settings keep one of
// the runs from beginning: its cluster never becomes ready, or refuses the manifests.
func (in *Input) CheckBegan(runs ...*story.Run) error {
	for _, run := range runs {
		if run.Unjudged && run.Result.Obstacle != nil {
			return in.CannotBegin(run.Result.Obstacle)
		}
	}
	return nil
}

// Warn tells what is accepted in a scenario and hardly meant so.
func Warn(w io.Writer, warnings []source.Problem) {
	for _, p := range warnings {
		p.Message = "warning: " + p.Message
		fmt.Fprintln(w, p)
	}
}

// WarnOfSettings warns of what has no effect in a scenario, if the user has changed its settings.
func (s *Streams) WarnOfSettings(scenario *scenario.Scenario) {
	if len(scenario.Changes()) > 0 {
		Warn(s.Err, scenario.Warnings)
	}
}

// WarnOfLeftOut warns of the objects that the copy of a real cluster lacks.
func (s *Streams) WarnOfLeftOut(scenario *scenario.Scenario) {
	if scenario.Dump != nil {
		for _, note := range scenario.Dump.LeftOut {
			s.Note("warning: %s", note)
		}
	}
}

// CheckDrill returns an error if the scenario is not a drill.
func (in *Input) CheckDrill() error {
	if !drill.Is(in.Scenario) {
		return fmt.Errorf("%s is not a drill, because it has no grade:%s; ksim list --drills shows all", in.Word,
			scenario.SuggestDrills(in.Name))
	}
	return nil
}

// ListedDrills is a table of the drills that are built in, for messages.
func ListedDrills() string {
	course, _ := scenario.Summaries() // without them the list is empty
	rows := [][]string{{"  NAME", "LEVEL", "TITLE"}}
	for _, s := range course {
		if s.Drill {
			rows = append(rows, []string{"  " + s.Name, s.Level, s.Title})
		}
	}
	var b strings.Builder
	layout.Page{Writer: &b, Width: 100}.Table(rows)
	return "\n" + strings.TrimRight(b.String(), "\n")
}

// Replaces returns which of the files would be overwritten by writing to a path; "" if none would.
func Replaces(path string, read []string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	for _, file := range read {
		if other, err := os.Stat(file); err == nil && os.SameFile(info, other) {
			return file
		}
	}
	return ""
}

// Topologies loads the topologies that the words name. Its error lists the problems of all of them.
func Topologies(words []string) (all []*scenario.Topology, err error) {
	var wrong []error
	for _, word := range words {
		t, err := load.Topology(word)
		all = append(all, t)
		wrong = append(wrong, err)
	}
	if err := errors.Join(wrong...); err != nil {
		return nil, err
	}
	return all, nil
}

// Examined loads topologies and analyzes which failures each of them survives.
func Examined(words []string) (all []*story.Topology, err error) {
	topologies, err := Topologies(words)
	if err != nil {
		return nil, err
	}
	for _, t := range topologies {
		all = append(all, story.TopologyOf(t.Name, t.Title, t.Spec))
	}
	return all, nil
}

// Moment is a scenario as it is named on the command line: quorum-loss@7:12?seed=3&outage=2m means the scenario
// quorum-loss at 7:12, with seed 3 and the parameter outage set to 2m. Only the name is required.
type Moment session.Moment

// ScenarioIn returns the name or the file of the scenario, without time and parameters. If there is a file that is
// called like the whole word, the word means the file.
func ScenarioIn(word string) string { return session.ScenarioIn(word) }

// MomentOf parses a word such as quorum-loss@7:12?seed=3.
func MomentOf(word string) (Moment, error) {
	moment, err := session.ParseMoment(word)
	return Moment(moment), err
}

// add sets what another word says, too.
func (m *Moment) add(other Moment) {
	m.Set, m.Acts = append(m.Set, other.Set...), append(m.Acts, other.Acts...)
	m.OwnSeed = cmp.Or(other.OwnSeed, m.OwnSeed)
	if other.Timed {
		m.At, m.Timed = other.At, true
	}
}

// Request is what most commands are asked besides their scenarios.
type Request struct {
	Set  []string // param=value
	Seed *uint64  // nil: each scenario's own
	// Expect judges the expectations of a built-in scenario even if settings are changed.
	Expect bool
	// AsWritten keeps all of a built-in scenario whose settings are changed, as drills and checks need it.
	AsWritten bool `text:"-"`
	Learner   bool `text:"-"` // what is asked tells nothing of a sealed drill
	// Trusting takes built-in scenarios as they are, without looking for mistakes in them.
	Trusting bool `text:"-"`
}

// Load reads and parses all scenarios, so that mistakes are reported before anything runs. Commands in a link stay in
// the Moment.
func (r *Request) Load(words ...string) ([]Input, error) {
	loaded, err := r.moments(words)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		if in.Sealed() && !r.Learner {
			return nil, fmt.Errorf("%s is sealed for learners: only ksim drill and ksim play open it", in.Word)
		}
		in.Source = session.With(in.Word, r.Set)
		if in.Moment.Seed = in.OwnSeed(); r.Seed != nil {
			in.Moment.Seed = *r.Seed
		}
	}
	return loaded, nil
}

// LoadOne is Load for a single scenario.
func (r *Request) LoadOne(word string) (Input, error) {
	loaded, err := r.Load(word)
	if err != nil {
		return Input{}, err
	}
	return loaded[0], nil
}

// LoadPart is Load for commands that play scenarios up to the time that is named. Commands that a link holds become
// steps.
func (r *Request) LoadPart(words ...string) ([]Input, error) {
	loaded, err := r.Load(words...)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		if in.Moment.Timed && in.Moment.At == 0 {
			return nil, fmt.Errorf("%s: nothing has happened at 0:00; want a later time after the @",
				in.Moment.Word)
		}
		if len(in.Moment.Acts) > 0 {
			in.Scenario, err = session.Replayed(in.Scenario, in.Moment.Options)
			if err != nil {
				return nil, err
			}
			in.Moment.Acts = nil
		}
	}
	return loaded, nil
}

// LoadWhole is LoadPart for commands that play the whole scenario, whatever time is named.
func (r *Request) LoadWhole(s *Streams, words ...string) ([]Input, error) {
	loaded, err := r.LoadPart(words...)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		if m := &loaded[i].Moment; m.Timed {
			s.Note("%s: the time after the @ has no effect here", loaded[i].Word)
			m.At = 0
		}
	}
	return loaded, nil
}
