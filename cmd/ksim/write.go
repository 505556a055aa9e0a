package main

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// The commands in this file are for people who write scenarios.

//go:embed templates/*.yaml
var templates embed.FS // never written to

type newOptions struct {
	Drill  bool
	Output string // file
}

// Do writes a scenario to begin with.
func (o *newOptions) Do(s *cli.Streams, args []string) error {
	name, path := args[0], o.Output
	plain := strings.TrimSuffix(name, ".yaml")
	if plain != name && scenario.ValidName(plain) {
		return fmt.Errorf("%q: want the scenario's name, without .yaml: ksim new %s", name, plain)
	}
	if !scenario.ValidName(name) {
		return fmt.Errorf("%q cannot be a scenario's name: want lower-case letters, digits and dashes, as in my-scenario",
			name)
	}
	template, next := "my-scenario", "run"
	if o.Drill {
		template, next = "my-drill", "drill"
	}
	data, _ := templates.ReadFile("templates/" + template + ".yaml") // it is embedded
	if path == "-" {
		fmt.Fprint(cli.Exact(s.Out, s.OutTerm), strings.ReplaceAll(string(data), template, name))
		return nil
	}
	path = cmp.Or(path, name+".yaml")
	text := strings.NewReplacer(template+".yaml", path, template, name).Replace(string(data))
	err := files.New(path, []byte(text))
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; choose another name, or another file with -o", path)
	}
	if err != nil {
		return fmt.Errorf("%s: %s", path, files.Reason(err))
	}
	fmt.Fprintf(s.Out, "%s is written. Try it:  ksim %s %s\n", path, next, path)
	return nil
}

type showOptions struct {
	Settings bool
}

// Do prints a scenario's file, or its settings.
func (o *showOptions) Do(s *cli.Streams, args []string) error {
	if o.Settings {
		return showSettings(s, args[0])
	}
	name := cli.ScenarioIn(args[0])
	from, err := cli.Find(name)
	if err != nil {
		return err
	}
	if from.Sealed {
		return fmt.Errorf("%s is sealed for learners", name)
	}
	if name != args[0] {
		s.Note("the file is shown as it was written; time, seed and parameters have no effect here")
	}
	_, err = cli.Exact(s.Out, s.OutTerm).Write(from.Data)
	return err
}

// showSettings runs a scenario to find out which settings matter to it, and prints them.
func showSettings(s *cli.Streams, word string) error {
	work := cli.NewWork(s)
	loaded, err := (&cli.Request{Trusting: true}).LoadPart(word)
	if err != nil {
		return err
	}
	in := loaded[0]
	runs, err := work.Play([]cli.Input{in}, runner.Options{Quiet: true})
	if err != nil {
		return cli.InternalError(err)
	}
	if err := in.CheckBegan(runs...); err != nil {
		return err
	}
	story.WriteSettings(s.Out, runs[0], in.Settings(runs[0].DecisiveSettings()), s.Style("auto"))
	return nil
}

// seal prints the learners' copy of the drill or exam that args[0] names.
func seal(s *cli.Streams, args []string) error {
	sealed, err := sealedCopy(args[0])
	if err != nil {
		return err
	}
	_, err = cli.Exact(s.Out, s.OutTerm).Write(sealed)
	return err
}

// sealedCopy returns the learners' copy of a drill or an exam.
func sealedCopy(word string) ([]byte, error) {
	exam, err := cli.ExamOf(word, false)
	if err != nil {
		return nil, err
	}
	if exam == nil {
		in, err := (&cli.Request{AsWritten: true}).LoadOne(word)
		if err != nil {
			return nil, err
		}
		return sealDrill(in)
	}
	var copies [][]byte
	for _, in := range exam.Inputs {
		sealed, err := sealDrill(in)
		if err != nil {
			return nil, err
		}
		copies = append(copies, sealed)
	}
	return exam.Seal(copies)
}

func sealDrill(in cli.Input) ([]byte, error) {
	if err := in.CheckDrill(); err != nil {
		return nil, err
	}
	from, err := cli.Find(in.Moment.Word)
	if err != nil {
		return nil, err
	}
	return drill.Seal(from, in.Scenario)
}

func schema(s *cli.Streams, _ []string) error { return cli.WriteJSON(s.Out, scenario.Schema()) }

type lintOptions struct {
	Set    []string
	Output cli.Choice
}

// linted is `ksim lint -o json` for one file.
type linted struct {
	File     string           `json:"file"`
	Valid    bool             `json:"valid"`
	Problems []source.Problem `json:"problems"`
	Warnings []source.Problem `json:"warnings"`
}

// Do tells what is wrong in files. Those with Kubernetes objects are checked together, as ksim run applies them.
func (o *lintOptions) Do(s *cli.Streams, files []string) error {
	objects := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !cli.HasObjects(file) })
	var all []*linted
	for _, file := range files {
		l := &linted{File: file, Problems: []source.Problem{}, Warnings: []source.Problem{}}
		exam, err := cli.ExamOf(file, false)
		if exam != nil && len(o.Set) > 0 {
			return fmt.Errorf("--set: %s is an exam, which has no parameters", file)
		}
		var loaded []cli.Input
		together := slices.Contains(objects, file)
		switch {
		case err != nil:
		case exam != nil:
			loaded = exam.Inputs
		case together:
			loaded, err = cli.LoadMoments(objects, o.Set...)
		default:
			loaded, err = cli.LoadMoments([]string{file}, o.Set...)
		}
		err = l.record(loaded, err, together)
		l.Valid = err == nil
		all = append(all, l)
		if o.Output == "json" {
			continue
		}
		if err != nil {
			fmt.Fprintln(s.Out, err)
		} else if s.OutTerm && len(l.Warnings) == 0 {
			fmt.Fprintf(s.Out, "%s is valid\n", file)
		}
		cli.Warn(s.Out, l.Warnings)
	}
	if o.Output == "json" {
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(all, func(l *linted) bool { return !l.Valid }) {
		return cli.ExitStatus(cli.ExitUsage)
	}
	return nil
}

// record stores the problems and warnings from loading the file, and returns the part of err that concerns it. together
// says that the file was loaded together with others.
func (l *linted) record(loaded []cli.Input, err error, together bool) error {
	var problems *source.Problems
	if errors.As(err, &problems) && together {
		err = problems.Of(l.File)
	}
	switch {
	case errors.As(err, &problems):
		l.Problems = problems.List()
	case err != nil:
		l.Problems = append(l.Problems, source.Problem{File: l.File, Line: 1, Column: 1,
			Message: strings.TrimPrefix(err.Error(), l.File+": ")})
	default:
		for _, in := range loaded {
			l.Warnings = append(l.Warnings, slices.DeleteFunc(in.Warnings, func(w source.Problem) bool {
				return together && w.File != l.File
			})...)
		}
	}
	return err
}
