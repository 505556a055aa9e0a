// Package authoring implements the commands for people who write scenarios: ksim new, show, lint and seal. The commands
// that test a scenario with many runs, check and shrink, are in package studies.
package authoring

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/cli"
)

//go:embed templates/*.yaml
var templates embed.FS // read-only

// NewScenarioOptions holds the options of `ksim new`.
type NewScenarioOptions struct {
	Drill  bool
	Output string // the file to write; "-" means standard output
}

// Do writes a template for a new scenario with the name args[0].
func (o *NewScenarioOptions) Do(s *cli.Streams, args []string) error {
	name, path := args[0], o.Output
	plain := strings.TrimSuffix(name, ".yaml")
	if plain != name && scenario.ValidName(plain) {
		return fmt.Errorf("%q: want the scenario's name, without .yaml: ksim new %s", name, plain)
	}
	if !scenario.ValidName(name) {
		return fmt.Errorf("%q cannot be a scenario's name: want lower-case letters, digits and dashes, as in my-scenario",
			name)
	}
	template, next := "my-scenario", "run"
	if o.Drill {
		template, next = "my-drill", "drill"
	}
	data, _ := templates.ReadFile("templates/" + template + ".yaml") // reading an embedded file cannot fail
	textFor := func(file string) string {
		return strings.NewReplacer(template+".yaml", session.PathAsShellArg(file), template, quoteYAMLIfNeeded(name)).Replace(string(data))
	}
	if path == "-" {
		fmt.Fprint(cli.RawWriter(s.Out, s.OutIsTerminal), textFor(name+".yaml"))
		return nil
	}
	path = cmp.Or(path, name+".yaml")
	err := files.WriteNew(path, []byte(textFor(path)))
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; choose another name, or another file with -o", path)
	}
	if err != nil {
		return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
	}
	fmt.Fprintf(s.Out, "Created %s. Try it:  ksim %s %s\n", path, next, session.PathAsShellArg(path))
	return nil
}

// quoteYAMLIfNeeded returns a scenario's name as a YAML string: in quotes if YAML would take it for something else, such as a number.
func quoteYAMLIfNeeded(name string) string {
	if node := source.Parse([]byte(name), &source.Problems{}); node != nil && node.Kind == source.KindScalar && node.IsText() {
		return name
	}
	return strconv.Quote(name)
}
