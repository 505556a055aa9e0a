package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"ksim/internal/load"
	"ksim/internal/scenario"
)

// TextsToDigest returns every text that affects the result of running the scenario with a seed: its command-line argument, its
// settings, the commands in its links, and the names and contents of its files. The input must have been loaded with
// LoadOptions.KeepFilesInMemory.
func (in *ScenarioInput) TextsToDigest(seed uint64) []string {
	texts := []string{in.Word, in.Source,
		fmt.Sprint(in.ChecksExpectations(), len(in.Overrides()), len(in.addedActions), len(in.parsed.Overrides()), len(in.sources))}
	for _, action := range in.addedActions { // Include the ?do= commands of all arguments, because in.Word has only the first argument's.
		texts = append(texts, fmt.Sprint(action.At, action.Blocking, ptr.Deref(action.InterruptAfter, -1)), action.Run, action.Input)
	}
	// A topology file need not be read here: the value of the "topology" setting already holds its content.
	for _, p := range in.parsed.Overrides() {
		texts = append(texts, p.Name, p.Value)
	}
	for _, from := range in.sources {
		texts = append(texts, from.Name, string(from.Data))
	}
	read := in.sources[0].ReadFile
	if read == nil {
		return texts
	}
	names := slices.Concat(in.parsed.ReferencedFiles(), in.ReferencedFiles())
	// The seed's variant may refer to other files. An invalid variant can be ignored here, because its run fails and stores no result.
	if variant, err := in.ForSeed(seed); err == nil {
		names = slices.Concat(names, variant.ReferencedFiles())
	}
	for _, name := range names {
		data, _ := read(name) // cannot fail: the file has already been read and is pinned in memory
		texts = append(texts, name, string(data))
	}
	return texts
}

// AllFiles returns the files that are needed to load the scenario and run it with a seed: in.Files, those that "vary" selects, any other
// that has been read for this input, the topology file if one is named with topology=FILE, and an incident's folder of causes. A file can
// be listed twice. The input must have been loaded with LoadOptions.KeepFilesInMemory.
func (in *ScenarioInput) AllFiles(seed uint64) []string {
	all := slices.Clone(in.Files)
	if folder := load.IncidentCauseFolder(in.ParsedArg.ScenarioName); folder != "" {
		all = append(all, folder)
	}
	if in.pinnedFiles != nil && !in.IsHiddenFromLearner() {
		_, _ = in.ForSeed(seed) // ForSeed pins the files that the seed's variant refers to. Any error is reported by the run itself.
		all = append(all, in.pathsOf(in.pinnedFiles.Names())...)
	}
	for _, setting := range slices.Concat(in.ParsedArg.ParamOverrides, in.setFlagValues) {
		value, isTopology := strings.CutPrefix(setting, "topology=")
		if isTopology && !scenario.IsTopology(value) && !strings.HasPrefix(value, "{") && IsFileArg(value) {
			all = append(all, value)
		}
	}
	return all
}

// pathsOf returns the paths of files that the scenario refers to by the given names.
func (in *ScenarioInput) pathsOf(names []string) []string {
	var paths []string
	for _, name := range names {
		paths = append(paths, filepath.Join(filepath.Dir(in.ParsedArg.ScenarioName), filepath.FromSlash(name)))
	}
	return paths
}
