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
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// sealedDrillFile is the file that learners get. It shows the task, and has the steps that break the cluster in a packed
// part. That part is compressed, not encrypted, because ksim must read it on the learners' computers.
type sealedDrillFile struct {
	Format    int    `yaml:"ksim"`
	DrillName string `yaml:"sealed"` // the drill's name
	Title     string `yaml:"title"`
	Task      string `yaml:"task"`
	Packed    string `yaml:"packed"`
}

// sealedDrillPayload is the packed part of a sealed file: the reduced drill and the files that it refers to.
type sealedDrillPayload struct {
	Drill string            `json:"drill"`
	Files map[string]string `json:"files"`
	// Release is the Kubernetes release that the instructor's ksim used for the drill. It overrides the learners'
	// default.
	Release string `json:"release"`
	// SimulationSeed seeds the simulation in place of the seed that the learner sees. It is set if the learner's file holds only one variant
	// of the drill.
	SimulationSeed *uint64 `json:"simulationSeed,omitempty"`
	// TaskFingerprint is a hash of the original drill's task and time limit. It is set if the learner's file hides the drill's real name.
	// Files from earlier builds of ksim lack it.
	TaskFingerprint string `json:"taskFingerprint,omitempty"`
}

// sealOptions say how a learner's copy presents a drill.
type sealOptions struct {
	name, title string
	// variantSeed selects the only variant that the copy holds. If it is nil, the copy holds all variants.
	variantSeed *uint64
	// seedShownToLearners is the seed that learners see in place of variantSeed, which may be part of an incident's name.
	seedShownToLearners uint64
}

// SealForLearners returns the learners' copy of the drill s, which was parsed from the given source. The copy has the task,
// the setup steps, and the names and points of what is graded.
func SealForLearners(from scenario.Source, s *scenario.Scenario) ([]byte, error) {
	o := sealOptions{name: s.Name, title: "A sealed drill"}
	if seed, isIncident := scenario.IncidentSeed(s.Name); isIncident {
		o.name = anonymousName(s, 1)
		o.variantSeed = &seed
		o.seedShownToLearners = 1
	}
	return seal(from, s, o)
}

func seal(from scenario.Source, s *scenario.Scenario, o sealOptions) ([]byte, error) {
	if !IsDrill(s) {
		return nil, ErrNoDrill
	}
	for _, setting := range s.Overrides() {
		if setting.Name != "kubernetes" {
			return nil, fmt.Errorf("%s: a learner's copy cannot have the setting %s; change it in the drill's file", from.Name, setting.Name)
		}
	}
	text, err := learnerYAML(s, o)
	if err != nil {
		return nil, err
	}
	payload := &sealedDrillPayload{Drill: text, Files: map[string]string{}, Release: s.Release(), SimulationSeed: o.variantSeed}
	if anonymousNamePattern.MatchString(o.name) {
		payload.TaskFingerprint = taskFingerprint(s)
	}
	// Find the files to bundle by parsing the learner's copy and recording what it reads. Parsing covers all variants of the drill.
	copySource := payload.toScenarioSource(from.Name)
	copySource.ReadFile = func(name string) ([]byte, error) {
		data, err := from.ReadFile(name)
		payload.Files[name] = string(data)
		return data, err
	}
	reduced, err := scenario.Parse(copySource)
	if err != nil {
		return nil, fmt.Errorf("without its grading and its solutions, the drill is not valid: %w", err)
	}
	packed, err := payload.pack()
	if err != nil {
		return nil, err
	}
	return source.MarshalYAMLFile(yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "sealed", Value: o.name},
		{Key: "title", Value: o.title}, {Key: "task", Value: TaskForEveryStudent(reduced)}, {Key: "packed", Value: packed}})
}

// learnerYAML returns the scenario file inside a learner's copy.
func learnerYAML(s *scenario.Scenario, o sealOptions) (string, error) {
	root := redactedDrillYAML(s, slices.Concat(clusterSetupKeys, briefingKeys))
	nameStepsByNumber(root)
	if o.variantSeed != nil {
		variant, err := s.ForSeed(*o.variantSeed)
		if err != nil {
			return "", err
		}
		keepOneVariant(root, variant)
		root.Delete("seed")
		root.Set("seed", strconv.FormatUint(o.seedShownToLearners, 10))
	}
	return fmt.Sprintf("ksim: 1\nname: %q\ntitle: %q\n%s", o.name, o.title, blockYAML(root)), nil
}

// pack returns the payload as compressed JSON in lines of base64.
func (p *sealedDrillPayload) pack() (string, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(p), w.Close()); err != nil {
		return "", err
	}
	const width = 100
	var lines strings.Builder
	for line := range slices.Chunk([]byte(base64.StdEncoding.EncodeToString(packed.Bytes())), width) {
		lines.Write(line)
		lines.WriteByte('\n')
	}
	return lines.String(), nil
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

func (p *sealedDrillPayload) toScenarioSource(name string) scenario.Source {
	open := func(file string) ([]byte, error) {
		text, exists := p.Files[file]
		if !exists {
			return nil, fs.ErrNotExist
		}
		return []byte(text), nil
	}
	return scenario.Source{Name: name, Data: []byte(p.Drill), HiddenFromLearner: true, DefaultKubernetesRelease: p.Release,
		SimulationSeed: p.SimulationSeed, TaskFingerprint: p.TaskFingerprint, ReadFile: open}
}
