// Package incident generates drills. It draws a cluster, an application and one to three root causes from a library, writes
// them out as an ordinary drill, and runs that drill to prove that it is broken and can be repaired.
//
// Start reading at Library.Generate. docs/incidents.md describes the files of the library.
package incident

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// Topics returns the topics by which causes can be selected.
func Topics() []string {
	return []string{"nodes", "control-plane", "etcd", "certificates", "upgrades", "backups", "load-balancer", "dns", "services",
		"scheduling"}
}

// Request selects an incident. With the same library, equal requests give the same incident.
type Request struct {
	Seed uint64
	// Level is one of scenario.DifficultyLevels. If it is empty, the seed selects one.
	Level string
	// Topic is one of Topics. If it is empty, causes of all topics are drawn.
	Topic string
	// Causes names the causes of the incident, instead of Level and Topic. It is meant for trying out a cause.
	Causes []string
	// CauseFolder is the path of an instructor's folder of causes. It only becomes part of the incident's name; the caller
	// adds the folder to the library with Library.With.
	CauseFolder string
}

// Name returns the name of the requested incident, such as incident?seed=4711&level=beginner. ParseName reverses it.
func (r Request) Name() string {
	name := fmt.Sprintf("%s?seed=%d", scenario.IncidentName, r.Seed)
	add := func(key, value string) {
		if value != "" {
			name += "&" + key + "=" + strings.NewReplacer("%2F", "/", "%2C", ",").Replace(url.QueryEscape(value))
		}
	}
	add("level", r.Level)
	add("topic", r.Topic)
	add("cause", strings.Join(r.Causes, ","))
	add("causes", r.CauseFolder)
	return name
}

// NameQueryKeys returns the parameters that an incident's name can have.
func NameQueryKeys() []string { return []string{"seed", "level", "topic", "cause", "causes"} }

// IsIncidentName reports whether name is meant to be the name of an incident. ParseName may still find a mistake in it.
func IsIncidentName(name string) bool {
	return name == scenario.IncidentName || strings.HasPrefix(name, scenario.IncidentName+"?")
}

// ParseName parses the name of an incident. The error names the parameter that is wrong, and what is allowed.
func ParseName(name string) (Request, error) {
	var r Request
	seen := map[string]bool{}
	_, query, _ := strings.Cut(name, "?")
	for setting := range strings.FieldsFuncSeq(query, func(c rune) bool { return c == '&' }) {
		key, value, _ := strings.Cut(setting, "=")
		if seen[key] {
			return Request{}, fmt.Errorf("%s: %s is given twice", name, key)
		}
		seen[key] = true
		if err := r.set(key, value); err != nil {
			return Request{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	if !seen["seed"] {
		return Request{}, fmt.Errorf("%s: an incident needs a seed, as in 'incident?seed=4711'; ksim drill --random draws one", name)
	}
	if err := r.Validate(); err != nil {
		return Request{}, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

// set stores one parameter of an incident's name. The value is escaped as in a URL.
func (r *Request) set(key, escaped string) error {
	if !slices.Contains(NameQueryKeys(), key) {
		return unknownValueError("parameter", key, NameQueryKeys())
	}
	value, err := url.QueryUnescape(escaped)
	if err != nil || value == "" {
		return fmt.Errorf("%s: %q, want a value after the equals sign", key, escaped)
	}
	switch key {
	case "seed":
		if r.Seed, err = strconv.ParseUint(value, 10, 64); err != nil {
			return fmt.Errorf("seed: %q is not a whole number from 0 to %d", value, uint64(math.MaxUint64))
		}
	case "level":
		r.Level = value
	case "topic":
		r.Topic = value
	case "cause":
		r.Causes = strings.Split(value, ",")
	case "causes":
		r.CauseFolder = value
	}
	return nil
}

// Validate returns an error if the request has an unknown level or topic, or fields that contradict each other.
func (r Request) Validate() error {
	switch {
	case r.Level != "" && !slices.Contains(scenario.DifficultyLevels(), r.Level):
		return unknownValueError("level", r.Level, scenario.DifficultyLevels())
	case r.Topic != "" && !slices.Contains(Topics(), r.Topic):
		return unknownValueError("topic", r.Topic, Topics())
	case len(r.Causes) > 0 && (r.Level != "" || r.Topic != ""):
		return fmt.Errorf("cause names the causes, so leave out level and topic")
	case len(r.Causes) > maxCauses:
		return fmt.Errorf("cause: %d causes, want at most %d", len(r.Causes), maxCauses)
	}
	return nil
}

func unknownValueError(what, value string, allowed []string) error {
	return fmt.Errorf("unknown %s %q%s; allowed: %s", what, value, source.SuggestClosestWord(value, allowed), strings.Join(allowed, ", "))
}
