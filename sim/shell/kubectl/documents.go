package kubectl

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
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

// manifestDocument is one object from a manifest, in both raw and decoded form.
type manifestDocument struct {
	file                  string
	mapping               *api.KindMapping
	raw                   map[string]any
	object                api.Object
	desiredJSON           []byte   // the desired state as JSON, normally including the last-applied annotation
	err                   error    // the error that the server would return for this object, if any
	unknownFieldMessages  []string // the server's messages about unknown fields
	unsimulatedFieldNotes []string // notes about parts of the object that have no effect in the simulation
	droppedFieldWarnings  []string // warnings about fields that ksim drops
}

// inputFiles expands the -f arguments to a list of inputs: files, URLs, the files with a known extension in a directory, and
// "-" for standard input.
func (k *kubectl) inputFiles() ([]string, error) {
	if k.hasFlag("kustomize") {
		return []string{k.stringFlag("kustomize")}, nil
	}
	disk := k.Env.Machine.Disk()
	named, _ := k.flags.GetStringSlice("filename") // cannot fail: the command defines this flag
	var files []string
	for _, name := range named {
		at := k.Env.PathOnMachine(name)
		switch {
		case strings.HasPrefix(name, "http://"), strings.HasPrefix(name, "https://"):
			if _, known := internet.Manifest(name); !known {
				return nil, sim.Refusalf("unable to read URL %q: ksim has no Internet%s", name, internet.SuggestAlternative(name))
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

// readManifestDocuments reads the objects from the -f files. An invalid object does not prevent the others from being read, but as
// in kubectl, a document that is not an object at all ends its file.
func (k *kubectl) readManifestDocuments() ([]manifestDocument, []error) {
	files, err := k.inputFiles()
	if err != nil {
		return nil, []error{err}
	}
	selector, err := labels.Parse(k.labelSelectorForFiles())
	if err != nil {
		return nil, []error{fmt.Errorf("the provided selector %q is not valid: %w", k.labelSelectorForFiles(), err)}
	}
	var list []manifestDocument
	var problems []error
	for _, name := range files {
		text, shown := "", "STDIN"
		if k.hasFlag("kustomize") {
			data, err := k.buildKustomization(name)
			if err != nil {
				return nil, []error{err}
			}
			text, shown = string(data), name
		} else if name == "-" {
			text = k.Stdin.ReadAll(k.proc)
		} else if data, known := internet.Manifest(name); known {
			text, shown = string(data), name
		} else {
			data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(name))
			if err != nil {
				return nil, []error{fmt.Errorf("the path %q cannot be accessed: %w", name, err)}
			}
			text, shown = string(data), name
		}
		found, streamErrs := k.readDocumentStream(shown, text)
		list, problems = append(list, found...), append(problems, streamErrs...)
	}
	list = slices.DeleteFunc(list, func(d manifestDocument) bool {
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

// labelSelectorForFiles returns the -l selector that filters the objects from files, or "" if the command has none.
func (k *kubectl) labelSelectorForFiles() string {
	if k.flags.Lookup("selector") == nil || k.verb == "expose" {
		return ""
	}
	return k.stringFlag("selector")
}

// checkNamespace returns an error if an object's namespace conflicts with -n (RequireNamespace in cli-runtime).
func (k *kubectl) checkNamespace(d *manifestDocument) error {
	own := d.object.GetNamespace()
	if !k.flags.Changed("namespace") || !d.mapping.Resource.Namespaced || own == "" || own == k.namespace ||
		k.flags.Lookup("all-namespaces") != nil && k.boolFlag("all-namespaces") {
		return nil
	}
	return fmt.Errorf("the namespace from the provided object %q does not match the namespace %q. You must pass "+
		"'--namespace=%s' to perform this operation.", own, k.namespace, own)
}

// readDocumentStream reads the YAML or JSON documents in text, stopping at the first that is not an object (StreamVisitor in
// cli-runtime).
func (k *kubectl) readDocumentStream(file, text string) (list []manifestDocument, problems []error) {
	text = strings.TrimPrefix(text, "\ufeff") // strip a byte order mark
	decoder := utilyaml.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)
	for {
		var raw json.RawMessage
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return list, problems
		}
		if err != nil {
			return list, append(problems, usageErrorf("error parsing %s: %v", file, err))
		}
		if content := strings.TrimSpace(string(raw)); content == "" || content == "null" || content == "{}" {
			continue
		}
		if err := k.checkTypeMeta(file, raw); err != nil {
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
	value := k.stringFlag("validate")
	switch isStrict, err := strconv.ParseBool(value); {
	case err != nil:
		return value
	case isStrict:
		return "strict"
	}
	return "ignore"
}

// validateValidationFlag returns an error if --validate has an unknown value.
func (k *kubectl) validateValidationFlag() error {
	if k.flags.Lookup("validate") == nil {
		return nil
	}
	if mode := k.validationMode(); !slices.Contains([]string{"strict", "warn", "ignore"}, mode) {
		return fmt.Errorf("invalid - validate option %q; must be one of: strict (or true), warn, ignore (or false)", mode)
	}
	return nil
}

// checkTypeMeta returns an error if a document lacks apiVersion or kind.
func (k *kubectl) checkTypeMeta(file string, raw []byte) error {
	var head struct{ APIVersion, Kind any }
	if err := json.Unmarshal(raw, &head); err != nil {
		return usageErrorf("unable to decode %q: json: cannot unmarshal array into Go value of type unstructured.detector", file)
	}
	apiVersion, _ := head.APIVersion.(string)
	kind, _ := head.Kind.(string)
	checked := k.validationMode() != "" && k.validationMode() != "ignore"
	switch {
	case kind == "" && !checked:
		return usageErrorf("unable to decode %q: Object 'Kind' is missing in '%s'", file, raw)
	case apiVersion == "" && !checked:
		return usageErrorf("unable to decode %q: Object 'apiVersion' is missing in '%s'", file, raw)
	case kind != "" && apiVersion != "":
		return nil
	}
	message := "kind not set"
	if apiVersion == "" && kind == "" {
		message = "[apiVersion not set, kind not set]"
	} else if apiVersion == "" {
		message = "apiVersion not set"
	}
	return usageErrorf("error validating %q: error validating data: %s; if you choose to ignore these errors, turn validation "+
		"off with --validate=false", file, message)
}

func (k *kubectl) readDocument(file, text string) ([]manifestDocument, error) {
	d := manifestDocument{file: file}
	if err := utilyaml.Unmarshal([]byte(text), &d.raw); err != nil { // utilyaml decodes large integers without losing precision.
		return nil, usageErrorf("error parsing %s: error converting YAML to JSON: %v", file, err)
	}
	apiVersion, _ := d.raw["apiVersion"].(string)
	kind, _ := d.raw["kind"].(string)
	if apiVersion == "" || kind == "" {
		return nil, k.checkTypeMeta(file, mustMarshal(d.raw))
	}
	if _, list := d.raw["items"].([]any); list {
		return k.readListItems(file, d.raw)
	}
	mapping, err := k.restMapping(schema.FromAPIVersionAndKind(apiVersion, kind))
	if err != nil {
		return nil, err
	}
	if mapping == nil {
		meta, _ := d.raw["metadata"].(map[string]any)
		name, _ := meta["name"].(string)
		namespace, _ := meta["namespace"].(string)
		return nil, usageErrorf("resource mapping not found for name: %q namespace: %q from %q: no matches for kind %q in "+
			"version %q\nensure CRDs are installed first", name, namespace, file, kind, apiVersion)
	}
	d.mapping = mapping
	d.decode()
	k.applyValidationMode(&d)
	return []manifestDocument{d}, nil
}

// applyValidationMode downgrades errors about unknown fields to warnings, or drops them, according to --validate.
func (k *kubectl) applyValidationMode(d *manifestDocument) {
	if len(d.unknownFieldMessages) == 0 || k.validationMode() == "strict" || k.validationMode() == "" {
		return
	}
	d.err = nil
	if k.validationMode() == "warn" {
		for _, warning := range d.unknownFieldMessages {
			k.Failf(0, "Warning: %s", warning)
			k.serverWarningCount++
		}
	}
}

// decode decodes the raw document into object. Invalid content sets err to the error that the server would return
// (apimachinery pkg/runtime/serializer).
func (d *manifestDocument) decode() {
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
	for _, problem := range read.StrictErrors {
		unknownFields = append(unknownFields, problem.Error())
	}
	for i := range read.IneffectiveFields {
		if read.IneffectiveFields[i].Kind == fields.KindUnknownField {
			unknownFields = append(unknownFields, fmt.Sprintf("unknown field %q", read.IneffectiveFields[i].Path))
		} else if read.IneffectiveFields[i].Kind == fields.KindMissingFromGoTypes {
			d.droppedFieldWarnings = append(d.droppedFieldWarnings, read.IneffectiveFields[i].String())
		}
	}
	d.unknownFieldMessages = unknownFields
	if unknownFields != nil {
		d.err = d.badRequest("strict decoding error: " + strings.Join(unknownFields, ", "))
	}
	d.unsimulatedFieldNotes = unsimulatedFieldNotesOf(d.mapping, read)
}

// unsimulatedFieldNotesOf returns notes about the parts of an object that have no effect in the simulation.
func unsimulatedFieldNotesOf(m *api.KindMapping, read *api.DecodeResult) []string {
	var notes []string
	if why := m.Resource.UnmodeledBehavior(); why != "" {
		notes = append(notes, m.GVK.Kind+" is stored and listed: "+why)
	}
	for i := range read.IneffectiveFields {
		if read.IneffectiveFields[i].Kind != fields.KindUnknownField {
			notes = append(notes, read.IneffectiveFields[i].String())
		}
	}
	return notes
}

func (k *kubectl) readListItems(file string, list map[string]any) ([]manifestDocument, error) {
	items, _ := list["items"].([]any)
	var all []manifestDocument
	for _, item := range items {
		api.SetListItemKind(list, item)
		text, err := yaml.Marshal(item)
		if err != nil {
			return all, usageErrorf("error parsing %s: %v", file, err)
		}
		d, err := k.readDocument(file, string(text))
		if err != nil {
			return all, err
		}
		all = append(all, d...)
	}
	return all, nil
}

func (d *manifestDocument) badRequest(why string) error {
	kind, version := d.mapping.GVK.Kind, d.mapping.GVK.Version
	return addSourceToError("creating", d.file, apierrors.NewBadRequest(
		fmt.Sprintf("%s in version %q cannot be handled as a %s: %s", kind, version, kind, why)))
}

// setDefaultNamespace sets the command's namespace on a namespaced object that has none.
func (k *kubectl) setDefaultNamespace(d *manifestDocument) {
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
func (k *kubectl) forEachDocument(list []manifestDocument, problems []error, do func(d *manifestDocument) error) error {
	for i := range list {
		d := &list[i]
		k.setDefaultNamespace(d)
		k.recordChangeCauseInDocument(d)
		err := d.err
		k.warnIfDeprecatedAPI(d)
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
func (k *kubectl) reportUnmodeledFields(d *manifestDocument) {
	for _, message := range d.droppedFieldWarnings {
		fmt.Fprintln(k.Stderr, "Warning: "+message)
	}
	for _, message := range d.unsimulatedFieldNotes {
		k.process.Scope().Emit(sim.Event{Level: sim.LevelDetail, Machine: k.Env.Machine.Name, Component: "kubectl",
			Reason: "NotModelled", Message: message,
			Object: api.TraceNameForResource(d.mapping.Resource, d.object.GetNamespace(), d.object.GetName())})
	}
}
