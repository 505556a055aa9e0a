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
func (o *newOptions) Do(s *cli.Streams, args []string) {
	name, path := args[0], o.Output
	plain := strings.TrimSuffix(name, ".yaml")
	cli.Refuse(plain != name && scenario.ValidName(plain),
		"%q: want the scenario's name, without .yaml: ksim new %s", name, plain)
	cli.Refuse(!scenario.ValidName(name),
		"%q cannot be a scenario's name: want lower-case letters, digits and dashes, as in my-scenario", name)
	template, next := "my-scenario", "run"
	if o.Drill {
		template, next = "my-drill", "drill"
	}
	data, _ := templates.ReadFile("templates/" + template + ".yaml") // it is embedded
	if path == "-" {
		fmt.Fprint(cli.Exact(s.Out, s.OutTerm), strings.ReplaceAll(string(data), template, name))
		return
	}
	path = cmp.Or(path, name+".yaml")
	text := strings.NewReplacer(template+".yaml", path, template, name).Replace(string(data))
	err := files.New(path, []byte(text))
	cli.Refuse(errors.Is(err, fs.ErrExist), "%s already exists; choose another name, or another file with -o", path)
	cli.Refuse(err != nil, "%s: %s", path, files.Reason(err))
	fmt.Fprintf(s.Out, "%s is written. Try it:  ksim %s %s\n", path, next, path)
}

type showOptions struct {
	Settings bool
}

// Do prints a scenario's file, or its settings.
func (o *showOptions) Do(s *cli.Streams, args []string) {
	if o.Settings {
		cli.Check(showSettings(s, args[0]))
		return
	}
	name := cli.ScenarioIn(args[0])
	from := cli.Find(name)
	cli.Refuse(from.Sealed, "%s is sealed for learners", name)
	if name != args[0] {
		s.Note("the file is shown as it was written; time, seed and parameters have no effect here")
	}
	cli.Got(cli.Exact(s.Out, s.OutTerm).Write(from.Data))
}

// showSettings runs a scenario to find out which settings matter to it, and prints them.
func showSettings(s *cli.Streams, word string) error {
	work := cli.NewWork(s)
	in := (&cli.Request{Trusting: true}).LoadPart(word)[0]
	runs, err := work.Play([]cli.Input{in}, runner.Options{Quiet: true})
	cli.Must(err)
	if err := in.CheckBegan(runs...); err != nil {
		return err
	}
	story.WriteSettings(s.Out, runs[0], in.Settings(runs[0].DecisiveSettings()), s.Style("auto"))
	return nil
}

// seal prints the learners' copy of a drill, or of an exam.
func seal(s *cli.Streams, args []string) {
	sealed := func(in cli.Input) []byte {
		in.MustBeDrill()
		return cli.Got(drill.Seal(cli.Find(in.Moment.Word), in.Scenario))
	}
	out := cli.Exact(s.Out, s.OutTerm)
	exam := cli.ExamOf(args[0], false)
	if exam == nil {
		cli.Got(out.Write(sealed((&cli.Request{AsWritten: true}).Load(args[0])[0])))
		return
	}
	var copies [][]byte
	for _, in := range exam.Inputs {
		copies = append(copies, sealed(in))
	}
	cli.Got(out.Write(cli.Got(exam.Seal(copies))))
}

func schema(s *cli.Streams, _ []string) { cli.WriteJSON(s.Out, scenario.Schema()) }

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
func (o *lintOptions) Do(s *cli.Streams, files []string) {
	objects := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !cli.HasObjects(file) })
	var all []*linted
	for _, file := range files {
		l := &linted{File: file, Problems: []source.Problem{}, Warnings: []source.Problem{}}
		err := l.check(o.Set, objects)
		l.Valid = err == nil
		if all = append(all, l); o.Output == "json" {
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
		cli.WriteDocuments(s.Out, "json", all)
	}
	if slices.ContainsFunc(all, func(l *linted) bool { return !l.Valid }) {
		cli.Exit(cli.ExitUsage, "")
	}
}

// check reads a file. Its error has everything that is wrong in it.
func (l *linted) check(set, objects []string) error {
	words, together := []string{l.File}, slices.Contains(objects, l.File)
	if together {
		words = objects
	}
	var loaded []cli.Input
	var exam *cli.Exam
	err := cli.Checked(func() { exam = cli.ExamOf(l.File, false) })
	if exam != nil {
		cli.Refuse(len(set) > 0, "--set: %s is an exam, which has no parameters", l.File)
		loaded = exam.Inputs
	} else if err == nil {
		loaded, err = cli.LoadMoments(words, set...)
	}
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
