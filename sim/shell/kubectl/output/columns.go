package output

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/liggitt/tabwriter"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim/api/jsonpath"
)

// Models -o custom-columns (kubectl pkg/cmd/get/customcolumn.go, v0.36).

// RelaxedJSONPath converts a path, which may omit the braces and the leading dot, to a JSONPath template.
func RelaxedJSONPath(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	found := regexp.MustCompile(`^\{\.?([^{}]+)\}$|^\.?([^{}]+)$`).FindStringSubmatch(path)
	if found == nil {
		return "", errors.New("unexpected path string, expected a 'name1.name2' or '.name1.name2' or '{name1.name2}' or " +
			"'{.name1.name2}'")
	}
	return "{." + found[1] + found[2] + "}", nil
}

// columnPrinter implements -o custom-columns, with one column per JSONPath expression.
type columnPrinter struct {
	headers        []string
	paths          []*jsonpath.Template
	noHeaders      bool
	headersPrinted bool
}

func (f *Format) newColumnPrinter(name, spec string) (Printer, error) {
	if spec == "" {
		return nil, errors.New("custom-columns format specified but no custom columns given")
	}
	p := &columnPrinter{noHeaders: f.NoHeaders}
	if name == "custom-columns-file" {
		data, err := f.ReadFile(spec)
		if err != nil {
			return nil, fmt.Errorf("error reading template %s, %v\n", spec, err)
		}
		return p, p.parseTemplateFile(string(data))
	}
	for part := range strings.SplitSeq(spec, ",") {
		header, path, found := strings.Cut(part, ":")
		if !found {
			return nil, fmt.Errorf("unexpected custom-columns spec: %s, expected <header>:<json-path-expr>", part)
		}
		if err := p.add(header, path); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// parseTemplateFile parses a custom-columns file: one line of headers followed by one line of paths.
func (p *columnPrinter) parseTemplateFile(text string) error {
	const want = "Expected format is one line of space separated headers, one line of space separated column specs."
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	switch {
	case text == "":
		return errors.New("invalid template, missing header line. " + want)
	case len(lines) < 2:
		return errors.New("invalid template, missing spec line. " + want)
	}
	headers, paths := strings.Fields(lines[0]), strings.Fields(lines[1])
	if len(headers) != len(paths) {
		return fmt.Errorf("number of headers (%d) and field specifications (%d) don't match", len(headers), len(paths))
	}
	p.noHeaders = false
	for i := range headers {
		if err := p.add(headers[i], paths[i]); err != nil {
			return err
		}
	}
	return nil
}

func (p *columnPrinter) add(header, path string) error {
	template, err := RelaxedJSONPath(path)
	if err != nil {
		return err
	}
	parsed, err := jsonpath.Parse(template)
	if err != nil {
		return err
	}
	parsed.AllowMissingKeys(true)
	p.headers, p.paths = append(p.headers, header), append(p.paths, parsed)
	return nil
}

// PrintObj implements Printer.
func (p *columnPrinter) PrintObj(obj runtime.Object, out io.Writer) error {
	if _, tabbed := out.(*tabwriter.Writer); !tabbed {
		w := NewTabWriter(out)
		defer w.Flush()
		out = w
	}
	if !p.noHeaders && !p.headersPrinted {
		fmt.Fprintln(out, strings.Join(p.headers, "\t"))
		p.headersPrinted = true
	}
	if !meta.IsListType(obj) {
		return p.printRow(obj, out)
	}
	return meta.EachListItem(obj, func(item runtime.Object) error { return p.printRow(item, out) })
}

func (p *columnPrinter) printRow(obj runtime.Object, out io.Writer) error {
	var content map[string]any
	switch obj := obj.(type) {
	case *unstructured.Unstructured:
		content = obj.Object
	case *metav1.WatchEvent:
		content = map[string]any{"type": obj.Type, "object": obj.Object.Object.(*unstructured.Unstructured).Object}
	}
	var cells []string
	for _, path := range p.paths {
		found, err := path.FindResults(content)
		if err != nil {
			return err
		}
		var texts []string
		for _, list := range found {
			for _, value := range list {
				texts = append(texts, controlCharEscaper.Replace(fmt.Sprint(value.Interface())))
			}
		}
		if len(found) == 0 || len(found[0]) == 0 {
			texts = append([]string{"<none>"}, texts...)
		}
		cells = append(cells, strings.Join(texts, ","))
	}
	fmt.Fprintln(out, strings.Join(cells, "\t"))
	return nil
}
