package drill

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim/shell"
)

// SavedSession records what a learner typed in a drill, or in all drills of an exam. It is the file that students
// submit.
type SavedSession struct {
	Format  int     `yaml:"ksim"`
	Drill   string  `yaml:"drill"` // name of the scenario or exam; "" for a plain script, which matches any drill
	Seed    *uint64 `yaml:"seed"`
	Student string  `yaml:"student"`
	// Kubernetes is the release that the session was recorded in, and SavedBy is the ksim version. Either is "" if
	// unknown.
	Kubernetes          string         `yaml:"kubernetes"`
	SavedBy             string         `yaml:"savedBy"`
	Typed               []savedCommand `yaml:"typed"`
	ExamDurationMinutes int            `yaml:"minutes"` // for an exam, the wall-clock time that it took
	Drills              []SavedSession `yaml:"drills"`  // for an exam, the sessions of the drills that were started
	// Fingerprint is a hash of the drill as the learner got it (see sessionFingerprint); "" if it is unknown.
	Fingerprint string `yaml:"fingerprint"`
	// Unfinished is set in the journal of a drill or exam that can still be resumed.
	Unfinished *Progress `yaml:"unfinished"`
}

// savedCommand is a line of a saved session. In YAML it is a string, or a map if it has input or timing.
type savedCommand runner.RecordedCommand

// DecodeNode decodes a string or a map with the keys run, input, interrupt and at.
func (c *savedCommand) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind != source.KindMap {
		c.Run, _ = d.ScalarAsString(n, "typed")
		return
	}
	var line struct {
		Run       string         `yaml:"run" must:"be there" doc:"what was typed"`
		Input     string         `yaml:"input" doc:"what it read from the keyboard"`
		Interrupt *time.Duration `yaml:"interrupt" doc:"when Ctrl-C was pressed"`
		At        *time.Duration `yaml:"at" doc:"when it was typed, since the prompt opened"`
	}
	d.Decode(n, &line)
	*c = savedCommand{line.Run, line.Input, line.Interrupt, line.At}
}

// Schema returns nil: session files are generated, so they need no editor schema.
func (c *savedCommand) Schema() map[string]any { return nil }

// SessionFromScript returns a session that enters a shell script one command at a time.
func SessionFromScript(text string) *SavedSession {
	commands, rest := shell.SplitCommands(text)
	if strings.TrimSpace(rest) != "" {
		commands = append(commands, rest)
	}
	s := &SavedSession{}
	for _, command := range commands {
		s.Typed = append(s.Typed, savedCommand{Run: command})
	}
	return s
}

// A file that matches neither of these patterns is treated as a script.
var (
	// ksimYAMLPattern matches the start of a ksim YAML file, which may begin with comments.
	ksimYAMLPattern = regexp.MustCompile(`^(?:[ \t]*(?:#.*|---)?\n)*ksim:`)
	// sessionKeysPattern matches a session in which an editor has put something before "ksim", or sorted the keys.
	sessionKeysPattern = regexp.MustCompile(`(?ms)^ksim: 1$.*^drill: |^drill: .*^ksim: 1$`)
)

// IsKsimYAML reports whether text is a ksim YAML file, such as a saved session, rather than a script or other content.
func IsKsimYAML(text []byte) bool {
	normalized := source.NormalizeText(text)
	return ksimYAMLPattern.MatchString(normalized) || sessionKeysPattern.MatchString(normalized)
}

// ReadSession parses a session saved by a drill or by ksim shell, or a plain script. The error is a *source.Problems that
// names the file.
func ReadSession(file string, text []byte) (*SavedSession, error) {
	problems := &source.Problems{File: file}
	if !IsKsimYAML(text) {
		unprintable := bytes.ContainsFunc(text, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) })
		switch {
		case len(text) > source.MaxFileBytes:
			problems.Add(1, 1, "the file has %d bytes; a session has at most %d", len(text), source.MaxFileBytes)
		case !utf8.Valid(text) || unprintable:
			problems.Add(1, 1, "no text: want a saved session, or a script")
		}
		if err := problems.Err(); err != nil {
			return nil, err
		}
		return SessionFromScript(source.NormalizeText(text)), nil
	}
	root := source.Parse(text, problems)
	if root == nil {
		return nil, problems.Err()
	}
	for _, key := range []string{"grade", "sealed", "exam"} {
		if root.Get(key) != nil {
			problems.Add(1, 1, "this file is a drill or an exam; want a saved session of it")
			return nil, problems.Err()
		}
	}
	s := &SavedSession{}
	if steps := root.Get("steps"); steps != nil && root.Get("drill") == nil {
		if name := root.Get("name"); name != nil {
			s.Drill = name.Text
		}
		if release := root.Get("cluster").Get("kubernetes"); release != nil {
			s.Kubernetes = release.Text
		}
		if by := root.Get("savedBy"); by != nil {
			s.SavedBy = by.Text
		}
		for _, step := range steps.Items {
			if run := step.Get("run"); run != nil {
				s.Typed = append(s.Typed, savedCommand{Run: run.Text})
			}
		}
		return s, problems.Err()
	}
	// Treat these values as strings even if unquoted: 123e45 is a student ID, not a number.
	for _, name := range []string{"drill", "student", "fingerprint"} {
		if n := root.Get(name); n != nil && n.Kind == source.KindScalar {
			n.Style = source.StyleQuoted
		}
	}
	source.NewDecoder(problems).Decode(root, s)
	if s.Drill == "" {
		problems.AddAt(root, "drill is missing: the name of the scenario")
	}
	if len(s.Typed) > 0 && len(s.Drills) > 0 {
		problems.AddAt(root.Get("typed"), "typed: in the session of an exam, want all commands under drills, each in its drill")
	}
	return s, problems.Err()
}

// quotedString is a string that is marshaled in double quotes, with special characters escaped.
type quotedString string

// MarshalYAML implements yaml.BytesMarshaler.
func (q quotedString) MarshalYAML() ([]byte, error) { return json.Marshal(string(q)) }

// Save serializes the session in the format that ReadSession parses.
func (s *SavedSession) Save() ([]byte, error) {
	return source.MarshalYAMLFile(append(yaml.MapSlice{{Key: "ksim", Value: 1}}, s.yamlFields()...))
}

// yamlFields returns the session's YAML fields in file order.
func (s *SavedSession) yamlFields() yaml.MapSlice {
	file := yaml.MapSlice{{Key: "drill", Value: s.Drill}}
	if s.Seed != nil {
		file = append(file, yaml.MapItem{Key: "seed", Value: *s.Seed})
	}
	if s.Student != "" {
		file = append(file, yaml.MapItem{Key: "student", Value: s.Student})
	}
	if s.Kubernetes != "" {
		file = append(file, yaml.MapItem{Key: "kubernetes", Value: s.Kubernetes})
	}
	if s.SavedBy != "" {
		file = append(file, yaml.MapItem{Key: "savedBy", Value: s.SavedBy})
	}
	if s.Fingerprint != "" {
		file = append(file, yaml.MapItem{Key: "fingerprint", Value: quotedString(s.Fingerprint)})
	}
	if s.ExamDurationMinutes > 0 {
		file = append(file, yaml.MapItem{Key: "minutes", Value: s.ExamDurationMinutes})
	}
	if s.Unfinished != nil {
		file = append(file, yaml.MapItem{Key: "unfinished", Value: s.Unfinished.yamlFields()})
	}
	if len(s.Drills) > 0 {
		var drills []yaml.MapSlice
		for _, part := range s.Drills {
			drills = append(drills, part.yamlFields())
		}
		return append(file, yaml.MapItem{Key: "drills", Value: drills})
	}
	lines := []any{}
	for _, line := range s.Typed {
		if line.Input == "" && line.InterruptAfter == nil && line.At == nil {
			lines = append(lines, line.Run)
			continue
		}
		item := yaml.MapSlice{{Key: "run", Value: line.Run}}
		if line.Input != "" {
			item = append(item, yaml.MapItem{Key: "input", Value: line.Input})
		}
		if line.InterruptAfter != nil {
			item = append(item, yaml.MapItem{Key: "interrupt", Value: line.InterruptAfter.String()})
		}
		if line.At != nil {
			item = append(item, yaml.MapItem{Key: "at", Value: line.At.String()})
		}
		lines = append(lines, item)
	}
	return append(file, yaml.MapItem{Key: "typed", Value: lines})
}

// MismatchedKsimVersion returns the ksim version that saved the session or one of its drills, if it differs from current, and
// "" otherwise.
func (s *SavedSession) MismatchedKsimVersion(current string) string {
	for _, part := range append([]SavedSession{*s}, s.Drills...) {
		if part.SavedBy != "" && part.SavedBy != current {
			return part.SavedBy
		}
	}
	return ""
}

// LacksFingerprint reports whether a saved session has commands for a drill, but no fingerprint of it. It is false for a plain script.
func (s *SavedSession) LacksFingerprint() bool {
	return slices.ContainsFunc(append([]SavedSession{*s}, s.Drills...), func(part SavedSession) bool {
		return part.Drill != "" && len(part.Typed) > 0 && part.Fingerprint == ""
	})
}

// HasKnownCommand reports whether any line is an existing command. A plain-text note to the instructor has none.
func (s *SavedSession) HasKnownCommand() bool {
	return slices.ContainsFunc(s.RecordedCommands(), func(line runner.RecordedCommand) bool {
		return slices.Contains(builtinCommands, strings.TrimSpace(line.Run)) || shell.InvokesKnownCommand(line.Run)
	})
}

// builtinCommands are handled by the drill itself instead of by a shell.
var builtinCommands = []string{"task", "status", "hint", "done"}

// RecordedCommands returns the recorded lines, including those of all drills of an exam.
func (s *SavedSession) RecordedCommands() []runner.RecordedCommand {
	var lines []runner.RecordedCommand
	for _, line := range s.Typed {
		lines = append(lines, runner.RecordedCommand(line))
	}
	for _, part := range s.Drills {
		lines = append(lines, part.RecordedCommands()...)
	}
	return lines
}
