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

// Session is what somebody has typed at the prompt of a drill, or in all drills of an exam, and what is handed in.
type Session struct {
	Format  int     `yaml:"ksim"`
	Drill   string  `yaml:"drill"` // name of the scenario, or of the exam; "": any, it is a script
	Seed    *uint64 `yaml:"seed"`
	Student string  `yaml:"student"`
	// Kubernetes is the release in which it was typed, and SavedBy the version of ksim; "": not known.
	Kubernetes string    `yaml:"kubernetes"`
	SavedBy    string    `yaml:"savedBy"`
	Typed      []typed   `yaml:"typed"`
	Minutes    int       `yaml:"minutes"` // in an exam: how long it took, in real time
	Drills     []Session `yaml:"drills"`  // of an exam: those that were begun
}

// typed is a line of a saved session: a text, or a map where there is more to say.
type typed runner.Line

// DecodeNode reads a text, or {run, input, interrupt, at}.
func (t *typed) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind != source.Map {
		t.Run, _ = d.AnyScalar(n, "typed")
		return
	}
	var line struct {
		Run       string         `yaml:"run" must:"be there" doc:"what was typed"`
		Input     string         `yaml:"input" doc:"what it has read from the keyboard"`
		Interrupt *time.Duration `yaml:"interrupt" doc:"when Ctrl-C was pressed"`
		At        *time.Duration `yaml:"at" doc:"when it was typed, since the prompt opened"`
	}
	d.Decode(n, &line)
	*t = typed{line.Run, line.Input, line.Interrupt, line.At}
}

// Schema is not asked for: people do not write this file.
func (t *typed) Schema() map[string]any { return nil }

// Script returns the session in which a script is typed, command by command.
func Script(text string) *Session {
	commands, rest := shell.Commands(text)
	if strings.TrimSpace(rest) != "" {
		commands = append(commands, rest)
	}
	s := &Session{}
	for _, command := range commands {
		s.Typed = append(s.Typed, typed{Run: command})
	}
	return s
}

// saved matches a YAML file, which may begin with comments; a script is anything else.
var saved = regexp.MustCompile(`^(?:(?:#.*|---)?\n)*ksim:`)

// Saved reports whether a file is YAML for ksim, such as a saved session, and not a script or something else.
func Saved(text []byte) bool { return saved.MatchString(source.Unmarked(text)) }

// Read reads a session that was saved, at the prompt of a drill or of ksim shell, or a script. Its error is a
// *source.Problems that names the file.
func Read(file string, text []byte) (*Session, error) {
	problems := &source.Problems{File: file}
	if !Saved(text) {
		unprintable := bytes.ContainsFunc(text, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) })
		switch {
		case len(text) > source.MaxBytes:
			problems.Add(1, 1, "the file has %d bytes; a session has at most %d", len(text), source.MaxBytes)
		case !utf8.Valid(text) || unprintable:
			problems.Add(1, 1, "no text: want a saved session, or a script")
		}
		if err := problems.Err(); err != nil {
			return nil, err
		}
		return Script(source.Unmarked(text)), nil
	}
	root := source.Parse(text, problems)
	if root == nil {
		return nil, problems.Err()
	}
	for _, key := range []string{"grade", "sealed", "exam"} {
		if root.Get(key) != nil {
			problems.Add(1, 1, "this file is a drill or an exam; want the file with what was typed in it")
			return nil, problems.Err()
		}
	}
	s := &Session{}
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
				s.Typed = append(s.Typed, typed{Run: run.Text})
			}
		}
		return s, problems.Err()
	}
	for _, name := range []string{"drill", "student"} { // 123e45 is a matriculation number, though it is not in quotes
		if n := root.Get(name); n != nil && n.Kind == source.Scalar {
			n.Style = source.Quoted
		}
	}
	source.NewDecoder(problems).Decode(root, s)
	if s.Drill == "" {
		problems.At(root, "drill is missing: the name of the scenario")
	}
	return s, problems.Err()
}

// quoted is a text in quotes, with everything written out that YAML would change.
type quoted string

// MarshalYAML implements yaml.BytesMarshaler.
func (q quoted) MarshalYAML() ([]byte, error) { return json.Marshal(string(q)) }

// text returns what writes a text so that it is read as it is: in quotes if YAML would take it for anything else, such
// as 007, null or 1e5.
func text(s string) any {
	written, err := marshal(yaml.MapSlice{{Key: "text", Value: s}})
	if err == nil {
		if n := source.Parse(written, &source.Problems{}).Get("text"); n != nil && n.IsText() && n.Text == s {
			return s
		}
	}
	return quoted(s)
}

func marshal(v any) ([]byte, error) {
	return yaml.MarshalWithOptions(v, yaml.UseLiteralStyleIfMultiline(true), yaml.IndentSequence(true))
}

// Save writes the session as Read reads it.
func (s *Session) Save() ([]byte, error) {
	written, err := marshal(append(yaml.MapSlice{{Key: "ksim", Value: 1}}, s.fields()...))
	return append(bytes.TrimRight(written, "\n"), '\n'), err
}

// fields returns what a file has of the session.
func (s *Session) fields() yaml.MapSlice {
	file := yaml.MapSlice{{Key: "drill", Value: text(s.Drill)}}
	if s.Seed != nil {
		file = append(file, yaml.MapItem{Key: "seed", Value: *s.Seed})
	}
	if s.Student != "" {
		file = append(file, yaml.MapItem{Key: "student", Value: text(s.Student)})
	}
	if s.Kubernetes != "" {
		file = append(file, yaml.MapItem{Key: "kubernetes", Value: text(s.Kubernetes)})
	}
	if s.SavedBy != "" {
		file = append(file, yaml.MapItem{Key: "savedBy", Value: text(s.SavedBy)})
	}
	if s.Minutes > 0 {
		file = append(file, yaml.MapItem{Key: "minutes", Value: s.Minutes})
	}
	if len(s.Drills) > 0 {
		var drills []yaml.MapSlice
		for _, part := range s.Drills {
			drills = append(drills, part.fields())
		}
		return append(file, yaml.MapItem{Key: "drills", Value: drills})
	}
	lines := []any{}
	for _, line := range s.Typed {
		if line.Input == "" && line.Interrupt == nil && line.At == nil {
			lines = append(lines, text(line.Run))
			continue
		}
		item := yaml.MapSlice{{Key: "run", Value: text(line.Run)}}
		if line.Input != "" {
			item = append(item, yaml.MapItem{Key: "input", Value: text(line.Input)})
		}
		if line.Interrupt != nil {
			item = append(item, yaml.MapItem{Key: "interrupt", Value: line.Interrupt.String()})
		}
		if line.At != nil {
			item = append(item, yaml.MapItem{Key: "at", Value: line.At.String()})
		}
		lines = append(lines, item)
	}
	return append(file, yaml.MapItem{Key: "typed", Value: lines})
}

// OtherKsim returns a version of ksim other than this one that has saved the session, or a drill of it; "": none has.
func (s *Session) OtherKsim(this string) string {
	for _, part := range append([]Session{*s}, s.Drills...) {
		if part.SavedBy != "" && part.SavedBy != this {
			return part.SavedBy
		}
	}
	return ""
}

// Calls reports whether any line is a command that exists. A letter to the teacher has none.
func (s *Session) Calls() bool {
	return slices.ContainsFunc(s.Lines(), func(line runner.Line) bool {
		return slices.Contains(own, strings.TrimSpace(line.Run)) || shell.Calls(line.Run)
	})
}

// own are the commands that a drill answers itself, and no machine.
var own = []string{"task", "status", "hint", "done"}

// Lines returns what is typed, in an exam that of all drills.
func (s *Session) Lines() []runner.Line {
	var lines []runner.Line
	for _, line := range s.Typed {
		lines = append(lines, runner.Line(line))
	}
	for _, part := range s.Drills {
		lines = append(lines, part.Lines()...)
	}
	return lines
}
