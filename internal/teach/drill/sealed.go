package drill

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// sealedDrillFile is the file that learners get for an exam. It shows the task and hides how the cluster was broken. The
// hidden part is compressed, not encrypted, because ksim must read it on the learners' computers.
type sealedDrillFile struct {
	Format    int    `yaml:"ksim"`
	DrillName string `yaml:"sealed"` // the drill's name
	Title     string `yaml:"title"`
	Task      string `yaml:"task"`
	Packed    string `yaml:"packed"`
}

// sealedDrillPayload is the hidden part of a sealed file: the drill and the files that it refers to.
type sealedDrillPayload struct {
	Drill string            `json:"drill"`
	Files map[string]string `json:"files"`
	// Release is the Kubernetes release that the instructor's ksim used for the drill. It overrides the learners'
	// default.
	Release string `json:"release"`
}

// sectionsHiddenFromLearners lists the scenario sections that are removed from the learners' copy.
var sectionsHiddenFromLearners = []string{"solutions", "wrong", "then", "questions", "lesson", "expect", "causes"}

// SealForLearners returns the sealed learners' copy of the drill s, which was parsed from the given source.
func SealForLearners(from scenario.Source, s *scenario.Scenario) ([]byte, error) {
	if !IsDrill(s) {
		return nil, ErrNoDrill
	}
	var whole, kept yaml.MapSlice
	if err := yaml.Unmarshal(from.Data, &whole); err != nil {
		return nil, err
	}
	for _, item := range whole {
		if name, _ := item.Key.(string); !slices.Contains(sectionsHiddenFromLearners, name) {
			kept = append(kept, item)
		}
	}
	plain, err := marshal(kept)
	if err != nil {
		return nil, err
	}
	hidden := sealedDrillPayload{string(plain), map[string]string{}, s.Release()}
	for _, name := range s.ReferencedFiles() {
		data, err := from.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		hidden.Files[name] = string(data)
	}
	if _, err := scenario.Parse(hidden.toScenarioSource(from.Name)); err != nil {
		return nil, fmt.Errorf("without its solutions, the drill is not valid: %w", err)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(hidden), w.Close()); err != nil {
		return nil, err
	}
	const width = 100
	var lines strings.Builder
	for line := range slices.Chunk([]byte(base64.StdEncoding.EncodeToString(packed.Bytes())), width) {
		lines.Write(append(line, '\n'))
	}
	return marshal(yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "sealed", Value: yamlString(s.Name)},
		{Key: "title", Value: s.Title}, {Key: "task", Value: s.Task}, {Key: "packed", Value: lines.String()}})
}

// DecodeSealedDrill extracts the drill from a sealed file. isSealed is false if data is not a sealed file, and an error means that
// the file is damaged.
func DecodeSealedDrill(name string, data []byte) (from scenario.Source, isSealed bool, err error) {
	if !bytes.Contains(data, []byte("\nsealed:")) {
		return from, false, nil
	}
	var file sealedDrillFile
	problems := &source.Problems{File: name}
	root := source.Parse(data, problems)
	if root == nil {
		return from, true, problems.Err()
	}
	source.NewDecoder(problems).Decode(root, &file)
	if problems.Err() != nil {
		return from, true, problems.Err()
	}
	var hidden sealedDrillPayload
	packed, err := base64.StdEncoding.DecodeString(strings.ReplaceAll(file.Packed, "\n", ""))
	if err == nil {
		var r io.Reader
		if r, err = gzip.NewReader(bytes.NewReader(packed)); err == nil {
			err = json.NewDecoder(io.LimitReader(r, source.MaxReferencedFileBytes)).Decode(&hidden)
		}
	}
	if err != nil {
		problems.Add(1, 1, "the sealed drill was changed, or a part of it is missing; ask for it again")
		return from, true, problems.Err()
	}
	return hidden.toScenarioSource(name), true, nil
}

func (c *sealedDrillPayload) toScenarioSource(name string) scenario.Source {
	open := func(file string) ([]byte, error) {
		text, there := c.Files[file]
		if !there {
			return nil, fs.ErrNotExist
		}
		return []byte(text), nil
	}
	return scenario.Source{Name: name, Data: []byte(c.Drill), HiddenFromLearner: true, DefaultKubernetesRelease: c.Release, ReadFile: open}
}
