package drill

import (
	"slices"
	"time"

	"github.com/goccy/go-yaml"
)

// Progress is what ksim needs besides the commands to resume a drill or an exam. Grading ignores it.
type Progress struct {
	At          time.Duration `yaml:"at"`          // for a drill, the virtual time since the prompt opened
	Settings    string        `yaml:"settings"`    // for a drill, the parameters that the learner set
	Fingerprint string        `yaml:"fingerprint"` // for a drill, a hash that changes when the drill does
	Began       int64         `yaml:"began"`       // for an exam, its start in seconds since 1970
}

// yamlFields returns the fields that are set, in file order.
func (p *Progress) yamlFields() yaml.MapSlice {
	if p.Began != 0 {
		return yaml.MapSlice{{Key: "began", Value: p.Began}}
	}
	fields := yaml.MapSlice{{Key: "at", Value: p.At.String()}, {Key: "fingerprint", Value: p.Fingerprint}}
	if p.Settings != "" {
		fields = append(fields, yaml.MapItem{Key: "settings", Value: p.Settings})
	}
	return fields
}

// IsEmpty reports whether the session has no command for the cluster. Commands such as hint and done do not count.
func (s *SavedSession) IsEmpty() bool {
	return !slices.ContainsFunc(s.RecordedCommands(), isClusterCommand)
}
