package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/utils/ptr"

	"ksim/internal/host/files"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/exam"
	"ksim/internal/teach/incident"
)

// ExamFile is an exam file, together with the drills that it names and the root causes for its generated incidents. Open
// creates one student's exam from it.
type ExamFile struct {
	*exam.Plan
	Path string
	// IsMock is set for the course's mock exam, which is practice: each attempt is new, and ends with debriefs.
	IsMock bool
	// NamedDrills holds the built-in drills, files and sealed drills that the exam names, each once.
	NamedDrills []ScenarioInput

	drillByName map[string]ScenarioInput
	catalog     exam.Catalog
}

// Exam is one student's exam.
type Exam struct {
	*drill.Exam
	DrillInputs []ScenarioInput // one input per drill
}

// LoadExam loads the exam that a command-line argument names. It returns nil and no error if the argument names
// something else. A sealed exam is refused unless learner is true.
func LoadExam(word string, learner bool) (*ExamFile, error) {
	file := ScenarioNameInArg(word)
	info, err := os.Stat(file)
	isFile := err == nil && info.Mode().IsRegular()
	if word == exam.MockName && !isFile {
		return LoadMockExam()
	}
	if !isFile || slices.Contains(scenario.Builtins(), word) {
		return nil, nil
	}
	data, err := files.Read(file, source.MaxFileBytes)
	if err != nil || !drill.IsExam(data) {
		return nil, nil // The problem is reported when the file is loaded as a scenario.
	}
	if file != word {
		return nil, fmt.Errorf("%s: an exam has no time and no parameters; want %s", word, file)
	}
	return ParseExam(file, data, learner)
}

// LoadMockExam loads the built-in exam with which the course ends.
func LoadMockExam() (*ExamFile, error) {
	f, err := ParseExam(exam.MockName, []byte(exam.MockFile), false)
	if err != nil {
		return nil, err
	}
	f.IsMock = true
	return f, nil
}

// ParseExam is like LoadExam for the contents of an exam file.
func ParseExam(path string, data []byte, learner bool) (*ExamFile, error) {
	plan, err := exam.Read(path, data)
	if err != nil {
		return nil, err
	}
	if plan.IsLearnerCopy() && !learner {
		return nil, fmt.Errorf("%s is sealed for learners: only ksim drill opens it", path)
	}
	f := &ExamFile{Plan: plan, Path: path, drillByName: map[string]ScenarioInput{}, catalog: exam.Catalog{Causes: map[string][]string{}}}
	errs := []error{f.loadLibrary()}
	for i, entry := range plan.Entries {
		for j, name := range entry.Names() {
			if _, loaded := f.drillByName[name]; loaded || incident.IsIncidentName(name) {
				continue
			}
			place := fmt.Sprintf("drills[%d].drill", i)
			if entry.Pick > 0 {
				place = fmt.Sprintf("drills[%d].from[%d]", i, j)
			}
			errs = append(errs, f.loadDrill(name, entry.LearnerCopy, place))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	// Choose the exam's drills once as a dry run. This detects unknown topics and levels, and an exam that needs more distinct drills or root
	// causes than exist.
	if _, err := f.ChooseSlots(f.SeedFor(""), f.catalog); err != nil {
		return nil, err
	}
	return f, nil
}

// loadLibrary loads the root causes for the exam's incidents, if it has any.
func (f *ExamFile) loadLibrary() (err error) {
	if !f.HasIncidents() {
		return nil
	}
	f.catalog.Library, err = incident.Builtin()
	if err != nil || f.CauseFolder == "" {
		return err
	}
	examFolder, err := os.OpenRoot(filepath.Dir(f.Path))
	if err != nil {
		return err
	}
	defer examFolder.Close()
	causes, err := examFolder.OpenRoot(f.CauseFolder)
	if err != nil {
		return f.ErrorAt("causes", "causes: %s: %s; want a folder inside the exam's folder", f.CauseFolder, files.ErrorTextWithoutPath(err))
	}
	defer causes.Close()
	f.catalog.Library, err = f.catalog.Library.With(causes.FS(), filepath.Join(filepath.Dir(f.Path), f.CauseFolder))
	return err
}

// loadDrill loads a drill that the exam names. If the exam was sealed for learners, sealed is the drill's embedded text.
// For the instructor's file, sealed is "". place is the path of the name in the exam's file, such as drills[2].drill.
func (f *ExamFile) loadDrill(name, sealed, place string) error {
	in, err := loadDrillInput(name, sealed, f.Path)
	if err == nil {
		err = in.CheckDrill()
	}
	if _, ok := errors.AsType[*source.Problems](err); ok { // These errors already have a file and a line.
		return err
	}
	if err != nil {
		return f.ErrorAt(place, "%v", err)
	}
	hasSameName := func(other ScenarioInput) bool { return other.Name == in.Name }
	if slices.ContainsFunc(f.NamedDrills, hasSameName) || sealed == "" && f.NamesIncident(in.Name) {
		return f.ErrorAt(place, "two of the exam's drills are called %s; want unique names, so that their sessions can be told apart", in.Name)
	}
	f.NamedDrills = append(f.NamedDrills, in)
	f.drillByName[name] = in
	f.catalog.Causes[name] = exam.CauseNames(in.Scenario)
	return nil
}

// loadDrillInput loads a drill from the built-in library, from the exam's folder, or from its sealed copy inside the
// exam.
func loadDrillInput(name, sealed, examPath string) (ScenarioInput, error) {
	if sealed == "" {
		located, err := locateDrill(name, examPath)
		if err != nil {
			return ScenarioInput{}, err
		}
		return (&LoadOptions{}).LoadOne(located)
	}
	from, isSealed, err := drill.DecodeSealedDrill(examPath, []byte("\n"+sealed))
	if !isSealed {
		return ScenarioInput{}, fmt.Errorf("the copy of the drill %s is damaged; ask for the exam again", name)
	}
	if err != nil {
		return ScenarioInput{}, err
	}
	return parseDrillInput(name, from)
}

// parseDrillInput parses a drill that has no file of its own.
func parseDrillInput(name string, from scenario.Source) (ScenarioInput, error) {
	in := ScenarioInput{Word: name, Source: name, sources: []scenario.Source{from}}
	in.ParsedArg.ScenarioName = name
	if err := in.parse(&LoadOptions{}); err != nil {
		return ScenarioInput{}, err
	}
	return in, nil
}

// locateDrill returns the name of a built-in drill, or the path of a drill's file. The file must be inside the exam's
// folder, even after resolving symbolic links.
func locateDrill(name, examPath string) (string, error) {
	if slices.Contains(scenario.Builtins(), name) {
		return name, nil
	}
	folder, err := os.OpenRoot(filepath.Dir(examPath))
	if err != nil {
		return "", err
	}
	defer folder.Close()
	info, err := folder.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist) && scenario.ValidName(name):
		return "", scenario.UnknownScenarioError(name)
	case err != nil:
		return "", fmt.Errorf("drill %s: %s; want a file inside the exam's folder", name, files.ErrorTextWithoutPath(err))
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("drill %s is not a regular file", name)
	}
	return filepath.Join(filepath.Dir(examPath), name), nil
}

// AsScenario returns the exam as a scenario with one grade entry per drill. The scenario cannot be run. A drill that
// differs between students is named by its number.
func (f *ExamFile) AsScenario() *scenario.Scenario {
	whole := &scenario.Scenario{Name: f.Name}
	for _, entry := range f.Entries {
		for range entry.Count() {
			label := fmt.Sprintf("drill %d", len(whole.Grade)+1)
			if in, isNamed := f.drillByName[entry.Drill]; isNamed {
				label = in.Name
			}
			whole.Grade = append(whole.Grade, scenario.GradeCriterion{Points: &entry.Points, Name: label})
		}
	}
	whole.Title = "An exam of " + story.FormatCountWithNoun(len(whole.Grade), "drill")
	return whole
}

// Warnings returns the weaknesses of the exam that would let students find out the answers or copy them from each other.
func (f *ExamFile) Warnings() ([]source.Problem, error) {
	variety, err := f.VarietyWarnings(f.catalog)
	return append(f.SecretWarnings(), variety...), err
}

// Open draws the drills of a student's exam. If seed is nil, it is derived from the student's ID. If the file was sealed
// for a particular student or seed, Open returns an error for any other.
func (f *ExamFile) Open(student string, seed *uint64) (*Exam, error) {
	if err := CheckStudentID(student); err != nil {
		return nil, fmt.Errorf("--student: %w", err)
	}
	if f.Student != "" && student != "" && !drill.SameStudent(student, f.Student) {
		return nil, fmt.Errorf("%s was made for %q, not for %q; ask your instructor for your own copy", f.Path, f.Student, student)
	}
	if f.Seed != nil && seed != nil && *seed != *f.Seed {
		return nil, fmt.Errorf("%s was drawn from the seed %d, and cannot run with %d", f.Path, *f.Seed, *seed)
	}
	student = cmp.Or(f.Student, student)
	drawnFrom := ptr.Deref(seed, f.SeedFor(student))
	slots, err := f.ChooseSlotsForSeed(drawnFrom)
	if err != nil {
		return nil, err
	}
	return f.Assemble(student, drawnFrom, slots)
}

// ChooseSlotsForSeed draws the drills for a seed. This takes seconds if the exam has incidents.
func (f *ExamFile) ChooseSlotsForSeed(seed uint64) ([]exam.Slot, error) {
	return f.ChooseVerifiedSlots(seed, f.catalog)
}

// Assemble builds a student's exam from slots, the drills that ChooseSlotsForSeed has chosen for the seed.
func (f *ExamFile) Assemble(student string, seed uint64, slots []exam.Slot) (*Exam, error) {
	e := &Exam{Exam: &drill.Exam{Name: f.Name, Minutes: f.Minutes, Pass: f.Pass, Student: student, Seed: seed}}
	entries := f.AsScenario().Grade
	for i, slot := range slots {
		in := f.drillByName[slot.Drill]
		if slot.Incident != nil {
			var err error
			if in, err = parseDrillInput(slot.Drill, scenario.Source{Name: slot.Drill, Data: slot.Incident}); err != nil {
				return nil, err
			}
		}
		e.DrillInputs = append(e.DrillInputs, in)
		e.Drills = append(e.Drills, drill.ExamDrill{Label: entries[i].Name, Points: slot.Points, Scenario: in.Scenario})
	}
	return e, nil
}

// Seal returns a student's copy of the exam. For the student "", it returns one copy for the whole class.
func (f *ExamFile) Seal(student string) ([]byte, error) {
	e, err := f.Open(student, nil)
	if err != nil {
		return nil, err
	}
	var sources []scenario.Source
	for _, in := range e.DrillInputs {
		sources = append(sources, in.sources[0])
	}
	return e.SealForLearners(sources, student == "" && !f.NeedsInstructorFile())
}

// SealForClass returns a sealed exam file for each student, in the order of students.
func (f *ExamFile) SealForClass(work *Executor, students []string) ([][]byte, error) {
	copies := make([][]byte, len(students))
	err := work.ForEachParallel(len(students), "students", func(i int) (err error) {
		if copies[i], err = f.Seal(students[i]); err != nil {
			return fmt.Errorf("the copy for %s: %w", students[i], err)
		}
		return nil
	})
	return copies, err
}

// WarnAboutCheatingRisks warns if the sealed exam files that are about to be made protect against cheating less than an
// instructor would expect. personal is true if each student gets a file of their own.
func (f *ExamFile) WarnAboutCheatingRisks(s *Streams, personal bool) {
	Warn(s.Err, f.SecretWarnings())
	if !personal && f.NeedsInstructorFile() {
		s.PrintNote("warning: every student gets the same drills from this copy of %s; use --class to draw each student's own", f.Path)
	}
}
