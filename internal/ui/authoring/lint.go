package authoring

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/load"
	"ksim/internal/scenario"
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
	// Incomplete is true if no mistake was found in the file, but one in another file has ended the check early.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Do reports the mistakes in files. Files with Kubernetes objects are checked together, because ksim run applies them
// together.
func (o *LintOptions) Do(s *cli.Streams, files []string) error {
	files = withoutRepeatedFiles(files)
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
		concernsFile := func(path string) bool { return !together || argumentContaining(path, objects) == file }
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
		loadFailed := err != nil
		err = l.recordLoadResult(loaded, err, concernsFile)
		l.Valid = err == nil
		l.Incomplete = loadFailed && l.Valid
		all = append(all, l)
		if o.Output == "json" {
			continue
		}
		if err != nil {
			fmt.Fprintln(s.Out, err)
		} else if s.OutIsTerminal && len(l.Warnings) == 0 && !l.Incomplete {
			fmt.Fprintf(s.Out, "%s is valid\n", file)
		}
		cli.Warn(s.Out, l.Warnings)
	}
	if o.Output == "json" {
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(all, func(l *lintResult) bool { return l.Incomplete }) {
		s.PrintNote("note: the files are checked together, so the others may have mistakes that show only after these are corrected")
	}
	if slices.ContainsFunc(all, func(l *lintResult) bool { return !l.Valid }) {
		return cli.ExitStatus(cli.ExitUsage)
	}
	return nil
}

// withoutRepeatedFiles returns the arguments without those that repeat an earlier one, possibly with another spelling of its path.
func withoutRepeatedFiles(args []string) []string {
	var distinct []string
	for _, arg := range args {
		if !slices.ContainsFunc(distinct, func(earlier string) bool { return filepath.Clean(earlier) == filepath.Clean(arg) }) {
			distinct = append(distinct, arg)
		}
	}
	return distinct
}

// argumentContaining returns the argument that names a file, or the folder or archive that contains it. If there is none, it returns the
// first argument, so that no problem goes unreported.
func argumentContaining(path string, args []string) string {
	path = filepath.Clean(strings.TrimPrefix(path, "part of "))
	for _, arg := range args {
		name := cli.ScenarioNameInArg(arg)
		if name == "-" {
			name = load.StdinName
		}
		name = filepath.Clean(name)
		if path == name || strings.HasPrefix(path, name+string(filepath.Separator)) || name == "." && filepath.IsLocal(path) {
			return arg
		}
	}
	return args[0]
}

// recordLoadResult stores the problems and warnings from loading the file, and returns the part of err that concerns it. Other files may
// have been loaded with it; concernsFile tells by their paths which problems belong to this one.
func (l *lintResult) recordLoadResult(loaded []cli.ScenarioInput, err error, concernsFile func(path string) bool) error {
	if problems, ok := errors.AsType[*source.Problems](err); ok {
		if err = problems.ErrForFiles(concernsFile); errors.As(err, &problems) {
			l.Problems = problems.List()
		}
		return err
	}
	if err != nil {
		l.Problems = append(l.Problems, source.Problem{File: l.File, Line: 1, Column: 1,
			Message: strings.TrimPrefix(err.Error(), l.File+": ")})
		return err
	}
	for _, in := range loaded {
		for _, warning := range allWarnings(in.Scenario) {
			if concernsFile(warning.File) && !slices.Contains(l.Warnings, warning) {
				l.Warnings = append(l.Warnings, warning)
			}
		}
	}
	return nil
}

// allWarnings returns the warnings about a scenario, about the manifests that it applies to a copied cluster, and about the damaged files
// of its dump.
func allWarnings(s *scenario.Scenario) []source.Problem {
	all := slices.Clone(s.Warnings)
	if s.Copy != nil {
		all = append(all, s.Copy.ManifestWarnings()...)
	}
	if s.Dump != nil {
		for _, file := range s.Dump.SkippedFiles {
			all = append(all, source.Problem{File: file.Name, Line: 1, Column: 1, Message: "this file is skipped: " + file.Why})
		}
	}
	return all
}

// lintCause validates a root cause file, and the drills generated from it.
func lintCause(file scenario.Source) error {
	trials, err := load.CauseTrials(file, load.ComplaintFilesForCause(file.Name), 1)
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
