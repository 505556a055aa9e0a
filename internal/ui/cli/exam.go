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

// Exam is an exam with its drills, ready to play.
type Exam struct {
	*drill.Exam
	Inputs []Input // one for each drill
}

// ExamOf reads the exam that a word of the command line means; nil: it means something else. Only learners may open a
// sealed one.
func ExamOf(word string, learner bool) *Exam {
	file := ScenarioIn(word)
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || slices.Contains(scenario.Builtins(), word) {
		return nil
	}
	data, err := files.Read(file, source.MaxBytes)
	if err != nil || !drill.IsExam(data) {
		return nil // what is wrong with it is told where a scenario is wanted
	}
	Refuse(file != word, "%s: an exam has no time and no parameters; want %s", word, file)
	e := &Exam{Exam: Got(drill.ReadExam(word, data))}
	Refuse(e.Sealed() && !learner, "%s is sealed for learners: only ksim drill opens it", word)
	var wrong []error
	for i := range e.Drills {
		wrong = append(wrong, Checked(func() {
			in := drillOf(&e.Drills[i], word)
			in.MustBeDrill()
			Refuse(slices.ContainsFunc(e.Inputs, func(other Input) bool { return other.Name == in.Name }),
				"%s: two of its drills are called %s; want different names, which tell apart what is typed", word, in.Name)
			e.Inputs, e.Drills[i].Scenario = append(e.Inputs, in), in.Scenario
		}))
	}
	Check(errors.Join(wrong...))
	return e
}

// drillOf finds a drill of the exam in a file.
func drillOf(p *drill.Part, exam string) Input {
	word := p.Drill
	if p.Sealed == "" {
		return (&Request{}).Load(Got(locateDrill(word, exam)))[0]
	}
	from, sealed, err := drill.Unseal(exam, []byte("\n"+p.Sealed))
	Refuse(!sealed, "%s: the copy of the drill %s is damaged; ask for the exam again", exam, word)
	Check(err)
	in := Input{Word: word, Moment: MomentOf(word), read: []scenario.Source{from}}
	in.parse(&Request{})
	return in
}

// locateDrill returns the name of a built-in drill, or the path of a drill's file. The file must be inside the exam's
// folder, also when symbolic links are followed.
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
		return "", fmt.Errorf("%s: %w", exam, scenario.UnknownScenario(name))
	case err != nil:
		return "", fmt.Errorf("%s: drill %s: %s; want a file inside the exam's folder", exam, name, files.Reason(err))
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s: drill %s is not a regular file", exam, name)
	}
	return filepath.Join(filepath.Dir(exam), name), nil
}

// Unpack returns words that name the drills. Those of a sealed exam are written to files in a folder.
func (e *Exam) Unpack(folder string) (words []string) {
	for i, p := range e.Drills {
		word := e.Inputs[i].Word
		if p.Sealed != "" {
			word = filepath.Join(folder, p.Scenario.Name+".yaml")
			Check(os.WriteFile(word, []byte(p.Sealed), 0o600))
		}
		words = append(words, word)
	}
	return words
}

// Unfold returns words of the command line with the drills of each exam in its place.
func Unfold(words []string) (all []string) {
	for _, word := range words {
		exam := ExamOf(word, false)
		if exam == nil {
			all = append(all, word)
			continue
		}
		all = append(all, exam.Unpack("")...) // it is not sealed
	}
	return all
}
