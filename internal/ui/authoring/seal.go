package authoring

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"ksim/internal/host/files"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
)

// SealOptions holds the options of `ksim seal`.
type SealOptions struct {
	Student       string // whom the copy is for; "" means everybody
	ClassListPath string // a list of students who each get a copy; "" if there is none
	Folder        string // where the copies for a class are written
}

// Do prints the learners' copy of the drill or exam that args[0] names, or writes a copy for each student of a class.
func (o *SealOptions) Do(s *cli.Streams, args []string) error {
	switch {
	case o.Student != "" && o.ClassListPath != "":
		return errors.New("--student and --class: want one of them, for one student's copy or for those of a whole class")
	case o.ClassListPath != "" && o.Folder == "":
		return errors.New("--class: want --folder too, which says where to write the copies")
	case o.ClassListPath == "" && o.Folder != "":
		return errors.New("--folder: works only with --class; a single copy is printed")
	}
	exam, err := cli.LoadExam(args[0], false)
	if err != nil {
		return err
	}
	isPersonal := o.Student != "" || o.ClassListPath != ""
	var sealed []byte
	if exam == nil {
		sealed, err = sealDrill(args[0], isPersonal)
	} else {
		exam.WarnAboutCheatingRisks(s, isPersonal)
		if o.ClassListPath != "" {
			return o.writeCopies(s, exam)
		}
		sealed, err = exam.Seal(o.Student)
	}
	if err != nil {
		return err
	}
	_, err = cli.RawWriter(s.Out, s.OutIsTerminal).Write(sealed)
	return err
}

// writeCopies writes each student's copy of an exam. The file names are chosen not to clash with the session files that students save in
// the same folder.
func (o *SealOptions) writeCopies(s *cli.Streams, exam *cli.ExamFile) error {
	students, err := grading.ReadStudentIDs(o.ClassListPath)
	if err != nil {
		return err
	}
	inputs := []string{exam.Path, o.ClassListPath}
	for _, in := range exam.NamedDrills {
		inputs = append(inputs, in.AllFiles(in.DefaultSeed())...)
	}
	var paths []string
	for _, student := range students {
		path := filepath.Join(o.Folder, exam.Name+"-for-"+student+".yaml")
		if input := files.FindOverwrittenFile(path, inputs); input != "" {
			return fmt.Errorf("--folder: the copy for %s would overwrite %s, from which it is made; want another folder", student, input)
		}
		paths = append(paths, path)
	}
	if err := os.MkdirAll(o.Folder, 0o755); err != nil {
		return fmt.Errorf("--folder: %s: %s", o.Folder, files.ErrorTextWithoutPath(err))
	}
	copies, err := exam.SealForClass(cli.NewExecutor(s), students)
	if err != nil {
		return err
	}
	for i, path := range paths {
		if err := files.Replace(path, copies[i]); err != nil {
			return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
		}
	}
	fmt.Fprintf(s.Out, "Wrote the exam for %s to %s. Give each student only their own file.\n",
		story.FormatCountWithNoun(len(students), "student"), o.Folder)
	return nil
}

// sealDrill returns the learners' copy of a single drill, which is always the same for all students.
func sealDrill(word string, isPersonal bool) ([]byte, error) {
	in, err := (&cli.LoadOptions{KeepAllSections: true}).LoadOne(word)
	if err != nil {
		return nil, err
	}
	if err := in.CheckDrill(); err != nil {
		return nil, err
	}
	if isPersonal {
		return nil, fmt.Errorf("%s is a drill, and only an exam has a copy for each student; list the drill in an exam file", word)
	}
	if in.ParsedArg.HasTime || in.ParsedArg.ExplicitSeed != nil || len(in.ParsedArg.Actions) > 0 {
		return nil, fmt.Errorf("%s: a learner's copy cannot have a time, a seed or commands; want %s", word, in.ParsedArg.ScenarioName)
	}
	from, err := cli.FindScenario(in.ParsedArg.ScenarioName)
	if err != nil {
		return nil, err
	}
	return drill.SealForLearners(from, in.Scenario)
}
