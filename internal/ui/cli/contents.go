package cli

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"ksim/internal/scenario"
)

// readEachFileOnce returns a function that calls read only the first time that it is asked for a file.
func readEachFileOnce(read func(name string) ([]byte, error)) func(name string) ([]byte, error) {
	var mu sync.Mutex
	contents := map[string][]byte{}
	return func(name string) ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()
		if data, known := contents[name]; known {
			return data, nil
		}
		data, err := read(name)
		if err == nil {
			contents[name] = data
		}
		return data, err
	}
}

// Contents returns every text that affects the result of running the scenario with a seed: its command-line argument, its
// settings, and the names and contents of its files. The input must have been loaded with LoadOptions.PinFiles.
func (in *ScenarioInput) Contents(seed uint64) []string {
	texts := []string{in.Word, in.Source, fmt.Sprint(in.ChecksExpectations(), len(in.Overrides()), len(in.parsed.Overrides()), len(in.sources))}
	for _, p := range in.parsed.Overrides() { // The value of "topology" is already the content of its file.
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
	// The seed may select other files. If it selects no valid scenario, the run fails and has no result.
	if variant, err := in.ForSeed(seed); err == nil {
		names = slices.Concat(names, variant.ReferencedFiles())
	}
	for _, name := range names {
		data, _ := read(name) // It has been read before.
		texts = append(texts, name, string(data))
	}
	return texts
}

// AllFiles returns in.Files, plus the topology file if one is named with topology=FILE.
func (in *ScenarioInput) AllFiles() []string {
	all := slices.Clone(in.Files)
	for _, setting := range slices.Concat(in.Moment.ParamOverrides, in.setFlagValues) {
		value, isTopology := strings.CutPrefix(setting, "topology=")
		if isTopology && !scenario.IsTopology(value) && !strings.HasPrefix(value, "{") && IsFile(value) {
			all = append(all, value)
		}
	}
	return all
}
