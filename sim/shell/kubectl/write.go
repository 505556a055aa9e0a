package kubectl

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/sim/shell/internet"
)

// document is one object from a manifest, in both raw and decoded form.
type document struct {
	file     string
	mapping  *api.Mapping
	raw      map[string]any
	object   api.Object
	modified []byte   // the desired state as JSON, normally including the last-applied annotation
	err      error    // the error that the server would return for this object, if any
	unknown  []string // the server's messages about unknown fields
	notes    []string // notes about parts of the object that have no effect in the simulation
	unstored []string // warnings about fields that ksim drops
}

// files expands the -f arguments to a list of inputs: files, URLs, the files with a known extension in a directory, and
// "-" for standard input.
func (k *kubectl) files() ([]string, error) {
	if k.hasFlag("kustomize") {
		return nil, errors.New("kubectl's -k is not modelled by ksim: build the kustomization elsewhere and use -f")
	}
	disk := k.Env.Machine.Disk()
	named, _ := k.flags.GetStringSlice("filename") // cannot fail: the command defines this flag
	var files []string
	for _, name := range named {
		at := k.Env.Path(name)
		switch {
		case strings.HasPrefix(name, "http://"), strings.HasPrefix(name, "https://"):
			if _, known := internet.Manifest(name); !known {
				return nil, fmt.Errorf("unable to read URL %q: ksim has no Internet%s", name, internet.SuggestAlternative(name))
			}
			files = append(files, name)
		case name != "-" && disk.IsDir(at):
			before := len(files)
			for _, file := range disk.List(at) {
				rest := strings.TrimPrefix(strings.TrimPrefix(file, at), "/")
				if slices.Contains([]string{".json", ".yaml", ".yml"}, path.Ext(file)) &&
					(k.boolFlag("recursive") || !strings.Contains(rest, "/")) {
					files = append(files, path.Join(name, rest))
				}
			}
			if len(files) == before {
				return nil, fmt.Errorf("error reading %v: recognized file extensions are [.json .yaml .yml]", []string{name})
			}
		case name != "-" && !disk.Exists(at):
			return nil, fmt.Errorf("the path %q does not exist", name)
		default:
			files = append(files, name)
		}
	}
	return files, nil
}

// documents reads the objects from the -f files. An invalid object does not prevent the others from being read, but as
// in kubectl, a document that is not an object at all ends its file.
func (k *kubectl) documents() ([]document, []error) {
	files, err := k.files()
	if err != nil {
		return nil, []error{err}
	}
	selector, err := labels.Parse(k.selectorOfFiles())
	if err != nil {
		return nil, []error{fmt.Errorf("the provided selector %q is not valid: %w", k.selectorOfFiles(), err)}
	}
	var list []document
	var problems []error
	for _, name := range files {
		text, shown := "", "STDIN"
		if name == "-" {
			text = k.Stdin.ReadAll(k.proc)
		} else if data, known := internet.Manifest(name); known {
			text, shown = string(data), name
		} else {
			data, err := k.Env.Machine.Disk().ReadFile(k.Env.Path(name))
			if err != nil {
				return nil, []error{fmt.Errorf("the path %q cannot be accessed: %w", name, err)}
			}
			text, shown = string(data), name
		}
		found, streamErrs := k.readStream(shown, text)
		list, problems = append(list, found...), append(problems, streamErrs...)
	}
	list = slices.DeleteFunc(list, func(d document) bool {
		if !selector.Matches(labels.Set(d.object.GetLabels())) {
			return true
		}
		err := k.checkNamespace(&d)
		if err != nil {
			problems = append(problems, err)
		}
		return err != nil
	})
	if len(list) == 0 && len(problems) == 0 {
		problems = append(problems, fmt.Errorf("no objects passed to %s", strings.Fields(k.verb)[0]))
	}
	return list, problems
}

// selectorOfFiles returns the -l selector that filters the objects from files, or "" if the command has none.
func (k *kubectl) selectorOfFiles() string {
	if k.flags.Lookup("selector") == nil || k.verb == "expose" {
		return ""
	}
	return k.stringFlag("selector")
}

// checkNamespace returns an error if an object's namespace conflicts with -n (RequireNamespace in cli-runtime).
func (k *kubectl) checkNamespace(d *document) error {
	own := d.object.GetNamespace()
	if !k.flags.Changed("namespace") || !d.mapping.Resource.Namespaced || own == "" || own == k.namespace ||
		k.flags.Lookup("all-namespaces") != nil && k.boolFlag("all-namespaces") {
		return nil
	}
	return fmt.Errorf("the namespace from the provided object %q does not match the namespace %q. You must pass "+
		"'--namespace=%s' to perform this operation.", own, k.namespace, own)
}

// readStream reads the YAML or JSON documents in text, stopping at the first that is not an object (StreamVisitor in
// cli-runtime).
func (k *kubectl) readStream(file, text string) (list []document, problems []error) {
	text = strings.TrimPrefix(text, "\ufeff") // strip a byte order mark
	decoder := utilyaml.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)
	for {
		var raw json.RawMessage
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return list, problems
		}
		if err != nil {
			return list, append(problems, usagef("error parsing %s: %v", file, err))
		}
		if content := strings.TrimSpace(string(raw)); content == "" || content == "null" || content == "{}" {
			continue
		}
		if err := k.checkType(file, raw); err != nil {
			return list, append(problems, err)
		}
		found, err := k.readDocument(file, string(raw))
		list = append(list, found...)
		if err != nil {
			problems = append(problems, err)
		}
	}
}

// validationMode returns the mode of --validate: "strict", "warn" or "ignore". It returns "" if the command has no such
// flag.
func (k *kubectl) validationMode() string {
	if k.flags.Lookup("validate") == nil {
		return ""
	}
	switch value := strings.ToLower(k.stringFlag("validate")); value {
	case "false", "ignore":
		return "ignore"
	case "warn":
		return "warn"
	}
	return "strict"
}

// checkType returns an error if a document lacks apiVersion or kind.
func (k *kubectl) checkType(file string, raw []byte) error {
	var head struct{ APIVersion, Kind any }
	if err := json.Unmarshal(raw, &head); err != nil {
		return usagef("unable to decode %q: json: cannot unmarshal array into Go value of type unstructured.detector", file)
	}
	apiVersion, _ := head.APIVersion.(string)
	kind, _ := head.Kind.(string)
	checked := k.validationMode() != "" && k.validationMode() != "ignore"
	switch {
	case kind == "" && !checked:
		return usagef("unable to decode %q: Object 'Kind' is missing in '%s'", file, raw)
	case apiVersion == "" && !checked:
		return usagef("unable to decode %q: Object 'apiVersion' is missing in '%s'", file, raw)
	case kind != "" && apiVersion != "":
		return nil
	}
	message := "kind not set"
	if apiVersion == "" && kind == "" {
		message = "[apiVersion not set, kind not set]"
	} else if apiVersion == "" {
		message = "apiVersion not set"
	}
	return usagef("error validating %q: error validating data: %s; if you choose to ignore these errors, turn validation "+
		"off with --validate=false", file, message)
}

func (k *kubectl) readDocument(file, text string) ([]document, error) {
	d := document{file: file}
	if err := yaml.Unmarshal([]byte(text), &d.raw); err != nil {
		return nil, usagef("error parsing %s: error converting YAML to JSON: %v", file, err)
	}
	apiVersion, _ := d.raw["apiVersion"].(string)
	kind, _ := d.raw["kind"].(string)
	if apiVersion == "" || kind == "" {
		return nil, k.checkType(file, mustMarshal(d.raw))
	}
	if _, list := d.raw["items"].([]any); list {
		return k.readItems(file, d.raw)
	}
	mapping, err := k.mapping(schema.FromAPIVersionAndKind(apiVersion, kind))
	if err != nil {
		return nil, err
	}
	if mapping == nil {
		meta, _ := d.raw["metadata"].(map[string]any)
		name, _ := meta["name"].(string)
		namespace, _ := meta["namespace"].(string)
		return nil, usagef("resource mapping not found for name: %q namespace: %q from %q: no matches for kind %q in "+
			"version %q\nensure CRDs are installed first", name, namespace, file, kind, apiVersion)
	}
	d.mapping = mapping
	d.decode()
	k.applyValidationMode(&d)
	return []document{d}, nil
}

// applyValidationMode downgrades errors about unknown fields to warnings, or drops them, according to --validate.
func (k *kubectl) applyValidationMode(d *document) {
	if len(d.unknown) == 0 || k.validationMode() == "strict" || k.validationMode() == "" {
		return
	}
	d.err = nil
	if k.validationMode() == "warn" {
		for _, warning := range d.unknown {
			k.Failf(0, "Warning: %s", warning)
		}
	}
}

// decode decodes the raw document into object. Invalid content sets err to the error that the server would return
// (apimachinery pkg/runtime/serializer).
func (d *document) decode() {
	d.object = d.mapping.Resource.New()
	d.mapping.Convert(d.raw)
	text, err := json.Marshal(d.raw)
	if err != nil {
		d.err = d.badRequest(err.Error())
		return
	}
	read, err := d.mapping.Decode(text)
	if err != nil {
		d.err = d.badRequest(err.Error())
		var head struct{ Metadata metav1.ObjectMeta }
		if json.Unmarshal(text, &head) == nil {
			d.object.SetName(head.Metadata.Name)
			d.object.SetNamespace(head.Metadata.Namespace)
		}
		return
	}
	d.object = read.Object
	var unknownFields []string
	for _, problem := range read.Unknown {
		unknownFields = append(unknownFields, problem.Error())
	}
	for i := range read.Findings {
		if read.Findings[i].Kind == fields.Unknown {
			unknownFields = append(unknownFields, fmt.Sprintf("unknown field %q", read.Findings[i].Path))
		} else if read.Findings[i].Kind == fields.Unstored {
			d.unstored = append(d.unstored, read.Findings[i].String())
		}
	}
	d.unknown = unknownFields
	if unknownFields != nil {
		d.err = d.badRequest("strict decoding error: " + strings.Join(unknownFields, ", "))
	}
	d.notes = notesOf(d.mapping, read)
}

// notesOf returns notes about the parts of an object that have no effect in the simulation.
func notesOf(m *api.Mapping, read *api.Decoded) []string {
	var notes []string
	if why := m.Resource.Limitation(); why != "" {
		notes = append(notes, m.GVK.Kind+" is stored and listed: "+why)
	}
	for i := range read.Findings {
		if read.Findings[i].Kind != fields.Unknown {
			notes = append(notes, read.Findings[i].String())
		}
	}
	return notes
}

func (k *kubectl) readItems(file string, list map[string]any) ([]document, error) {
	items, _ := list["items"].([]any)
	var all []document
	for _, item := range items {
		api.SetItemKind(list, item)
		text, err := yaml.Marshal(item)
		if err != nil {
			return all, usagef("error parsing %s: %v", file, err)
		}
		d, err := k.readDocument(file, string(text))
		if err != nil {
			return all, err
		}
		all = append(all, d...)
	}
	return all, nil
}

func (d *document) badRequest(why string) error {
	kind, version := d.mapping.GVK.Kind, d.mapping.GVK.Version
	return addSourceToError("creating", d.file, apierrors.NewBadRequest(
		fmt.Sprintf("%s in version %q cannot be handled as a %s: %s", kind, version, kind, why)))
}

// defaultNamespace sets the command's namespace on a namespaced object that has none.
func (k *kubectl) defaultNamespace(d *document) {
	if d.mapping.Resource.Namespaced && d.object.GetNamespace() == "" {
		d.object.SetNamespace(k.namespace)
		meta, _ := d.raw["metadata"].(map[string]any)
		if meta != nil {
			meta["namespace"] = k.namespace
		}
	}
}

// addSourceToError adds the source file to an API error, like cmdutil.AddSourceToErr.
func addSourceToError(verb, file string, err error) error {
	var status *apierrors.StatusError
	if file == "" || !errors.As(err, &status) {
		return err
	}
	s := status.ErrStatus
	s.Message = fmt.Sprintf("error when %s %q: %s", verb, file, s.Message)
	return &apierrors.StatusError{ErrStatus: s}
}

// forEachDocument calls do for every document and aggregates the errors. A failure does not stop the remaining
// documents.
func (k *kubectl) forEachDocument(list []document, problems []error, do func(d *document) error) error {
	for i := range list {
		d := &list[i]
		k.defaultNamespace(d)
		k.recordIn(d)
		err := d.err
		k.warnOfVersion(d)
		if err == nil {
			if err = do(d); err == nil {
				k.reportUnmodeledFields(d)
			}
		}
		if err != nil {
			problems = append(problems, err)
		}
	}
	return utilerrors.NewAggregate(problems)
}

// reportUnmodeledFields warns about fields that ksim drops, and emits a trace event for each part of a written object
// that has no effect.
func (k *kubectl) reportUnmodeledFields(d *document) {
	for _, message := range d.unstored {
		fmt.Fprintln(k.Stderr, "Warning: "+message)
	}
	for _, message := range d.notes {
		k.process.Scope().Emit(sim.Event{Level: sim.Detail, Machine: k.Env.Machine.Name, Component: "kubectl",
			Reason: "NotModelled", Message: message,
			Object: api.ResourceEventName(d.mapping.Resource, d.object.GetNamespace(), d.object.GetName())})
	}
}
