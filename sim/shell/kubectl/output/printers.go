package output

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/liggitt/tabwriter"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
	"sigs.k8s.io/yaml/kyaml"

	"ksim/sim/api/jsonpath"
)

// Models how kubectl prints objects (cli-runtime pkg/printers, v0.36).

// ksim does not import cli-runtime's printers package: its dependencies on a terminal and on text/template would
// prevent ksim from running in browsers and make the binary 20% larger.

// Printer prints a sequence of objects or watch events.
type Printer interface {
	PrintObj(obj runtime.Object, w io.Writer) error
}

// NewTabWriter returns a writer that aligns tab-terminated table cells. It remembers column widths across flushes.
func NewTabWriter(w io.Writer) *tabwriter.Writer {
	return tabwriter.NewWriter(w, 6, 4, 3, ' ', tabwriter.RememberWidths)
}

// objectPrinter prints complete objects as JSON, YAML or KYAML.
type objectPrinter struct {
	encode            func(obj runtime.Object, w io.Writer) error
	showManagedFields bool // include managedFields in the output
}

// PrintObj implements Printer.
func (p *objectPrinter) PrintObj(obj runtime.Object, w io.Writer) error {
	if !p.showManagedFields {
		obj = withoutManagedFields(obj)
	}
	return p.encode(obj, w)
}

func withoutManagedFields(obj runtime.Object) runtime.Object {
	unmanage := func(item runtime.Object) error {
		if about, err := meta.Accessor(item); err == nil { // a watch event has no metadata
			about.SetManagedFields(nil)
		}
		return nil
	}
	obj = obj.DeepCopyObject()
	if meta.IsListType(obj) {
		_ = meta.EachListItem(obj, unmanage)
	} else {
		_ = unmanage(obj)
	}
	return obj
}

func writeJSON(obj runtime.Object, w io.Writer) error {
	encoder := json.NewEncoder(w)
	if _, isEvent := obj.(*metav1.WatchEvent); !isEvent {
		encoder.SetIndent("", "    ")
	}
	return encoder.Encode(obj)
}

// newYAMLWriter returns a function that writes each object as a separate YAML document.
func newYAMLWriter() func(obj runtime.Object, w io.Writer) error {
	separator := ""
	return func(obj runtime.Object, w io.Writer) error {
		text, err := yaml.Marshal(obj)
		if err != nil {
			return err
		}
		_, err = fmt.Fprint(w, separator, string(text))
		separator = "---\n"
		return err
	}
}

func writeKYAML(obj runtime.Object, w io.Writer) error { return (&kyaml.Encoder{}).FromObject(obj, w) }

// namePrinter prints type/name, followed by the operation (such as "created") if one is set.
type namePrinter struct{ operation string }

// PrintObj implements Printer.
func (p *namePrinter) PrintObj(obj runtime.Object, w io.Writer) error {
	if event, isEvent := obj.(*metav1.WatchEvent); isEvent {
		obj = event.Object.Object
	}
	if meta.IsListType(obj) {
		return meta.EachListItem(obj, func(item runtime.Object) error { return p.PrintObj(item, w) })
	}
	about, err := meta.Accessor(obj)
	if err != nil {
		return err
	}
	name := strings.ToLower(obj.GetObjectKind().GroupVersionKind().GroupKind().String()) + "/" +
		cmp.Or(about.GetName(), "<unknown>")
	if p.operation != "" {
		name += " " + p.operation
	}
	_, err = fmt.Fprintln(w, name)
	return err
}

// toUnstructured converts an object to the map that templates and JSONPath expressions operate on.
func toUnstructured(obj runtime.Object) (map[string]any, error) {
	if plain, ok := obj.(runtime.Unstructured); ok {
		return plain.UnstructuredContent(), nil
	}
	text, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	fields := map[string]any{}
	return fields, utiljson.Unmarshal(text, &fields)
}

// jsonPathPrinter prints objects using a JSONPath template.
type jsonPathPrinter struct {
	*jsonpath.Template
	template string
}

// PrintObj implements Printer.
func (p *jsonPathPrinter) PrintObj(obj runtime.Object, w io.Writer) error {
	fields, err := toUnstructured(obj)
	if err != nil {
		return err
	}
	if err := p.Execute(w, fields); err != nil {
		return fmt.Errorf("error executing jsonpath %q: Error executing template: %v. Printing more information for "+
			"debugging the template:\n\ttemplate was:\n\t\t%v\n\tobject given to jsonpath engine was:\n\t\t%#v\n\n\n",
			p.template, err, p.template, fields)
	}
	return nil
}

// templatePrinter prints objects using a Go template.
type templatePrinter struct {
	text             string
	allowMissingKeys bool
}

// PrintObj implements Printer.
func (p *templatePrinter) PrintObj(obj runtime.Object, w io.Writer) error {
	fields, err := toUnstructured(obj)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	err = executeTemplate(p.text, p.allowMissingKeys, fields, &out)
	if errors.Is(err, errTemplateLimit) {
		return errTemplateLimit
	}
	_, _ = out.WriteTo(w)
	if err != nil {
		raw, _ := json.Marshal(obj)
		fmt.Fprintf(w, "Error executing template: %v. Printing more information for debugging the template:\n"+
			"\ttemplate was:\n\t\t%v\n\traw data was:\n\t\t%s\n\tobject given to template engine was:\n\t\t%+v\n\n",
			err, p.text, raw, fields)
		return fmt.Errorf("error executing template %q: %v", p.text, err)
	}
	return nil
}
