package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"ksim/cmd/ksim/files"
	"ksim/scenarios"
	"ksim/scenarios/drill"
	"ksim/scenarios/source"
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
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || slices.Contains(scenarios.Builtins(), word) {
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
		beside := filepath.Join(filepath.Dir(exam), word)
		if !slices.Contains(scenarios.Builtins(), word) && !filepath.IsAbs(word) && IsFile(beside) {
			word = beside
		}
		return (&Request{AsWritten: true}).Load(word)[0]
	}
	from, sealed, err := drill.Unseal(exam, []byte("\n"+p.Sealed))
	Refuse(!sealed, "%s: the copy of the drill %s is damaged; ask for the exam again", exam, word)
	Check(err)
	in := Input{Word: word, Moment: MomentOf(word), read: []scenarios.Source{from}}
	in.parse(&Request{})
	return in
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
