package authoring

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/load"
	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/cli"
)

// LintOptions holds the options of `ksim lint`.
type LintOptions struct {
	ParamOverrides []string
	Output         cli.EnumFlagValue
}

// lintResult is the output of `ksim lint -o json` for one file.
type lintResult struct {
	File     string           `json:"file"`
	Valid    bool             `json:"valid"`
	Problems []source.Problem `json:"problems"`
	Warnings []source.Problem `json:"warnings"`
}

// Do reports the mistakes in files. Files with Kubernetes objects are checked together, because ksim run applies them
// together.
func (o *LintOptions) Do(s *cli.Streams, files []string) error {
	objects := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !cli.IsKubernetesObjectFile(file) })
	var all []*lintResult
	for _, file := range files {
		if arg, err := cli.ParseScenarioArg(file); err == nil { // An invalid argument is reported below, as a problem of the file.
			if err := cli.RefuseActions(file, arg); err != nil {
				return err
			}
		}
		l := &lintResult{File: file, Problems: []source.Problem{}, Warnings: []source.Problem{}}
		exam, err := cli.LoadExam(file, false)
		if exam != nil && len(o.ParamOverrides) > 0 {
			return fmt.Errorf("--set: %s is an exam, which has no parameters", file)
		}
		var loaded []cli.ScenarioInput
		together := slices.Contains(objects, file)
		cause, isCause := cli.ReadRootCauseFile(file)
		switch {
		case err != nil:
		case isCause:
			err = lintCause(cause)
		case exam != nil:
			loaded = exam.NamedDrills
			l.Warnings = append(l.Warnings, exam.SecretWarnings()...)
		case together:
			loaded, err = cli.LoadScenarioArgs(objects, o.ParamOverrides...)
		default:
			loaded, err = cli.LoadScenarioArgs([]string{file}, o.ParamOverrides...)
		}
		err = l.recordLoadResult(loaded, err, together)
		l.Valid = err == nil
		all = append(all, l)
		if o.Output == "json" {
			continue
		}
		if err != nil {
			fmt.Fprintln(s.Out, err)
		} else if s.OutIsTerminal && len(l.Warnings) == 0 {
			fmt.Fprintf(s.Out, "%s is valid\n", file)
		}
		cli.Warn(s.Out, l.Warnings)
	}
	if o.Output == "json" {
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(all, func(l *lintResult) bool { return !l.Valid }) {
		return cli.ExitStatus(cli.ExitUsage)
	}
	return nil
}

// recordLoadResult stores the problems and warnings from loading the file, and returns the part of err that concerns it.
func (l *lintResult) recordLoadResult(loaded []cli.ScenarioInput, err error, withOtherFiles bool) error {
	var problems *source.Problems
	if errors.As(err, &problems) && withOtherFiles {
		err = problems.ErrForFile(l.File)
		loaded = nil // The files are loaded together, so a mistake in any of them means that nothing was loaded.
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
				return withOtherFiles && w.File != l.File
			})...)
			if in.Copy != nil {
				l.Warnings = append(l.Warnings, slices.DeleteFunc(slices.Clone(in.Copy.ManifestWarnings()), func(w source.Problem) bool {
					return withOtherFiles && !l.isWithinFile(w.File)
				})...)
			}
			if in.Dump != nil {
				l.warnAboutSkippedFiles(in.Dump.SkippedFiles, withOtherFiles)
			}
		}
	}
	return err
}

// isWithinFile reports whether a path names the checked file, or something inside the checked folder or archive.
func (l *lintResult) isWithinFile(path string) bool {
	own, path := filepath.Clean(l.File), filepath.Clean(path)
	return own == "." || path == own || strings.HasPrefix(path, own+string(filepath.Separator))
}

// warnAboutSkippedFiles adds a warning for each damaged file of a dump. If the dump consists of several arguments, each gets only
// the warnings about the files inside it.
func (l *lintResult) warnAboutSkippedFiles(skipped []dump.SkippedFile, withOtherFiles bool) {
	for _, file := range skipped {
		if !withOtherFiles || l.isWithinFile(file.Name) {
			l.Warnings = append(l.Warnings, source.Problem{File: file.Name, Line: 1, Column: 1, Message: "this file is skipped: " + file.Why})
		}
	}
}

// lintCause validates a root cause file, and the drills generated from it.
func lintCause(file scenario.Source) error {
	trials, err := load.CauseTrials(file, 1)
	if err != nil {
		return err
	}
	for _, trial := range trials {
		if _, err := trial.Drill(); err != nil {
			return fmt.Errorf("%s: %s: %w", file.Name, trial.Description, err)
		}
	}
	return nil
}
