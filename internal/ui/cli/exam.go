package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// Exam is an exam whose drills have been loaded.
type Exam struct {
	*drill.Exam
	DrillInputs []ScenarioInput // one input per drill
}

// LoadExam loads the exam that a command-line argument names. It returns nil and no error if the argument names
// something else. A sealed exam is refused unless learner is true.
func LoadExam(word string, learner bool) (*Exam, error) {
	file := ScenarioNameInArg(word)
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || slices.Contains(scenario.Builtins(), word) {
		return nil, nil
	}
	data, err := files.Read(file, source.MaxFileBytes)
	if err != nil || !drill.IsExam(data) {
		return nil, nil // The problem is reported when the file is loaded as a scenario.
	}
	if file != word {
		return nil, fmt.Errorf("%s: an exam has no time and no parameters; want %s", word, file)
	}
	parsed, err := drill.ReadExam(word, data)
	if err != nil {
		return nil, err
	}
	e := &Exam{Exam: parsed}
	if e.IsLearnerCopy() && !learner {
		return nil, fmt.Errorf("%s is sealed for learners: only ksim drill opens it", word)
	}
	var errs []error
	for i := range e.Drills {
		errs = append(errs, e.loadDrill(&e.Drills[i], word))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return e, nil
}

// loadDrill loads one drill of the exam in the given file, and adds it to e.DrillInputs.
func (e *Exam) loadDrill(p *drill.ExamDrill, file string) error {
	in, err := loadDrillInput(p, file)
	if err != nil {
		return err
	}
	if err := in.CheckDrill(); err != nil {
		return err
	}
	if slices.ContainsFunc(e.DrillInputs, func(other ScenarioInput) bool { return other.Name == in.Name }) {
		return fmt.Errorf("%s: two of its drills are called %s; want unique names, so that their sessions can be told apart",
			file, in.Name)
	}
	e.DrillInputs = append(e.DrillInputs, in)
	p.Scenario = in.Scenario
	return nil
}

// loadDrillInput loads a drill from the built-in library, from the exam's folder, or from its sealed copy inside the
// exam.
func loadDrillInput(p *drill.ExamDrill, exam string) (ScenarioInput, error) {
	word := p.Drill
	if p.LearnerCopy == "" {
		located, err := locateDrill(word, exam)
		if err != nil {
			return ScenarioInput{}, err
		}
		return (&LoadOptions{}).LoadOne(located)
	}
	from, sealed, err := drill.DecodeSealedDrill(exam, []byte("\n"+p.LearnerCopy))
	if !sealed {
		return ScenarioInput{}, fmt.Errorf("%s: the copy of the drill %s is damaged; ask for the exam again", exam, word)
	}
	if err != nil {
		return ScenarioInput{}, err
	}
	moment, err := ParseScenarioArg(word)
	if err != nil {
		return ScenarioInput{}, err
	}
	in := ScenarioInput{Word: word, Moment: moment, sources: []scenario.Source{from}}
	if err := in.parse(&LoadOptions{}); err != nil {
		return ScenarioInput{}, err
	}
	return in, nil
}

// locateDrill returns the name of a built-in drill, or the path of a drill's file. The file must be inside the exam's
// folder, even after resolving symbolic links.
func locateDrill(name, exam string) (string, error) {
	if slices.Contains(scenario.Builtins(), name) {
		return name, nil
	}
	folder, err := os.OpenRoot(filepath.Dir(exam))
	if err != nil {
		return "", err
	}
	defer folder.Close()
	info, err := folder.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist) && scenario.ValidName(name):
		return "", fmt.Errorf("%s: %w", exam, scenario.UnknownScenarioError(name))
	case err != nil:
		return "", fmt.Errorf("%s: drill %s: %s; want a file inside the exam's folder", exam, name, files.ErrorTextWithoutPath(err))
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s: drill %s is not a regular file", exam, name)
	}
	return filepath.Join(filepath.Dir(exam), name), nil
}

// UnpackDrills returns a scenario argument for each drill. The drills of a sealed exam are first written to files in folder.
func (e *Exam) UnpackDrills(folder string) (words []string, err error) {
	for i, p := range e.Drills {
		word := e.DrillInputs[i].Word
		if p.LearnerCopy != "" {
			word = filepath.Join(folder, p.Scenario.Name+".yaml")
			if err := os.WriteFile(word, []byte(p.LearnerCopy), 0o600); err != nil {
				return nil, err
			}
		}
		words = append(words, word)
	}
	return words, nil
}

// ExpandExams replaces each exam among the arguments with its drills.
func ExpandExams(words []string) (all []string, err error) {
	for _, word := range words {
		exam, err := LoadExam(word, false)
		if err != nil {
			return nil, err
		}
		if exam == nil {
			all = append(all, word)
			continue
		}
		drills, err := exam.UnpackDrills("") // The exam is not sealed, so no folder is needed.
		if err != nil {
			return nil, err
		}
		all = append(all, drills...)
	}
	return all, nil
}
