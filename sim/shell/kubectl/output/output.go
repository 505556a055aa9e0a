package output

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/api/jsonpath"
)

// Models the output formats of -o and --template (cli-runtime pkg/genericclioptions, kubectl pkg/cmd/get/get_flags.go,
// v0.36).

// Format holds the output flags of a kubectl command.
type Format struct {
	Name              string // the value of -o
	Template          string // the value of --template
	AllowMissingKeys  bool
	ShowManagedFields bool
	NoHeaders         bool
	IsGetCommand      bool         // the command is kubectl get, which also supports wide and custom-columns
	Release           *api.Release // kubectl's release
	ResultVerb        string       // the word printed after an object's name, such as "created"
	ReadFile          func(path string) ([]byte, error)
}

// IsTable reports whether the format is the default or wide human-readable output.
func (f *Format) IsTable() bool {
	return f.Name == "" && f.Template == "" || f.Name == "wide" && f.IsGetCommand
}

// SupportedNames returns the names of the supported output formats, sorted.
func (f *Format) SupportedNames() []string {
	names := []string{"go-template", "go-template-file", "json", "jsonpath", "jsonpath-as-json", "jsonpath-file", "name",
		"template", "templatefile", "yaml"}
	if f.Release.Kubectl.KYAMLOutput {
		names = append(names, "kyaml")
	}
	if f.IsGetCommand {
		names = append(names, "custom-columns", "custom-columns-file", "wide")
	}
	slices.Sort(names)
	return names
}

// Printer returns a printer for the format. It returns an error if the format is unknown or its template is invalid.
func (f *Format) Printer() (Printer, error) {
	name := f.Name
	if name == "" && f.Template != "" {
		name = "go-template"
	}
	name, template, _ := strings.Cut(name, "=")
	if f.Template != "" {
		template = f.Template
	}
	printer := &objectPrinter{showManagedFields: f.ShowManagedFields}
	name = strings.ToLower(name)
	switch name {
	case "jsonpath", "jsonpath-file", "jsonpath-as-json", "go-template", "go-template-file", "template", "templatefile":
		return f.newTemplatePrinter(name, template)
	case "json":
		printer.encode = writeJSON
	case "yaml":
		printer.encode = newYAMLWriter()
	case "kyaml":
		printer.encode = writeKYAML
	case "name", "":
		if name == "name" {
			return &namePrinter{}, nil
		}
		return &namePrinter{f.ResultVerb}, nil
	case "custom-columns", "custom-columns-file":
		if f.IsGetCommand {
			return f.newColumnPrinter(name, template)
		}
	}
	if printer.encode == nil || !slices.Contains(f.SupportedNames(), name) {
		return nil, fmt.Errorf("unable to match a printer suitable for the output format %q, allowed formats are: %s", f.Name,
			strings.Join(f.SupportedNames(), ","))
	}
	return printer, nil
}

func (f *Format) newTemplatePrinter(name, template string) (Printer, error) {
	if template == "" {
		return nil, fmt.Errorf("template format specified but no template given")
	}
	if strings.HasSuffix(name, "file") {
		data, err := f.ReadFile(template)
		if err != nil {
			return nil, fmt.Errorf("error reading --template %s, %v", template, err)
		}
		template = string(data)
	}
	if strings.HasPrefix(name, "jsonpath") {
		path, err := jsonpath.Parse(template)
		if err != nil {
			return nil, fmt.Errorf("error parsing jsonpath %s, %v", template, err)
		}
		path.AllowMissingKeys(f.AllowMissingKeys)
		path.EnableJSONOutput(name == "jsonpath-as-json")
		return &jsonPathPrinter{path, template}, nil
	}
	if _, err := parseTemplate(template); err != nil {
		return nil, fmt.Errorf("error parsing template %s, %v", template, err)
	}
	return &templatePrinter{template, f.AllowMissingKeys}, nil
}
