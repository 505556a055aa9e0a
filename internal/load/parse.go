package load

import (
	"fmt"
	"strconv"
	"strings"

	"ksim/internal/host/version"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/incident"
)

// CheckIsScenario returns an error if a file is one of ksim's other formats: an exam, a topology, or a part of
// generated incidents. The error names the commands that take such a file.
func CheckIsScenario(name string, data []byte) error {
	if incident.IsComplaint(data) {
		return fmt.Errorf("%s describes a complaint for generated incidents, not a scenario; to check it, run ksim check on a cause that "+
			"names it", name)
	}
	if incident.IsCause(data) {
		return fmt.Errorf("%s is a part of incidents, not a scenario; ksim check tests a cause, and "+
			"ksim drill --random --causes FOLDER draws it", name)
	}
	if drill.IsExam(data) && IsPipe(name) {
		return fmt.Errorf("%s is an exam; want an ordinary file, not a pipe", name)
	}
	if drill.IsExam(data) {
		return fmt.Errorf("%s is an exam of several drills, for ksim drill, grade, check, lint, seal and site", name)
	}
	hasKey := func(key string) bool { return source.HasTopLevelKey(data, key) }
	if hasKey("ksim") || !hasKey("cluster") {
		return nil
	}
	if hasKey("policy") {
		return fmt.Errorf("%s is a topology, not a scenario; ksim topology show checks it, and ksim topology compare tests its policy", name)
	}
	if _, err := scenario.ParseTopology(scenario.Source{Name: name, Data: data}); err == nil {
		return fmt.Errorf(`%s is a topology, not a scenario; ksim topology show checks it. To make it a scenario, add "ksim: 1" and a name`, name)
	}
	return nil
}

// SealedDrillError returns the error for an attempt to open a sealed drill in a way that would reveal its solution.
func SealedDrillError(name string) error {
	return fmt.Errorf("%s is sealed for learners: only ksim drill and ksim play open it", name)
}

// ParseOptions configure ParseScenario.
type ParseOptions struct {
	// Settings holds NAME=VALUE pairs, as for the flag --set.
	Settings []string
	// BuiltinMode says whether a built-in scenario keeps its title, lesson and expectations when Settings is not empty.
	BuiltinMode scenario.OverrideMode
	// ParallelFor, if set, spreads the decoding of a large dump over several cores.
	ParallelFor func(n int, do func(i int))
}

// ParseScenario builds one scenario from a scenario file, from files with Kubernetes objects, or from the built-in scenario
// "worst-case" followed by files with its workloads. The error lists the mistakes in the files, or says which setting is wrong.
func ParseScenario(files []scenario.Source, o ParseOptions) (*scenario.Scenario, error) {
	params, err := parseSettings(o.Settings)
	if err != nil {
		return nil, err
	}
	file := files[0]
	if scenario.IsManifest(file.Data) {
		return scenario.FromKubernetesObjects(files, o.ParallelFor, params...)
	}
	if len(files) > 1 {
		file, _, err = scenario.WorstCaseWithWorkloads(files[1:])
		if err != nil {
			return nil, err
		}
	}
	if files[0].Builtin && len(params) > 0 {
		file.OverrideMode = o.BuiltinMode
	}
	s, err := scenario.Parse(file, params...)
	if err != nil {
		return nil, err
	}
	if s.SavedByVersion != "" && s.SavedByVersion != version.WithProgramName() {
		s.Warnings = append(s.Warnings, s.ProblemAtYAMLPath("savedBy", "%s", VersionMismatchWarning(s.SavedByVersion)))
	}
	if s.DumpFingerprint != "" && s.Copy != nil && s.DumpFingerprint != s.Copy.Fingerprint() {
		s.Warnings = append(s.Warnings, s.ProblemAtYAMLPath("dumpFingerprint",
			"the cluster's files (%s) have changed since this session was saved, so its commands may have other effects",
			strings.Join(s.Copy.Files, ", ")))
	}
	return s, nil
}

// VersionMismatchWarning returns the warning for a file that was saved by a different version of ksim. savedBy comes from that file,
// so its control characters are escaped.
func VersionMismatchWarning(savedBy string) string {
	escaped := strings.Trim(strconv.Quote(savedBy), `"`)
	return fmt.Sprintf("saved by %s, but this is %s: times and results may differ", escaped, version.WithProgramName())
}
