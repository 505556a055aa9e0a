package kubectl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
	"ksim/sim/api/quantity"
)

// Models how kubectl selects the objects that it changes, and how it reports on them (cli-runtime
// pkg/resource/builder.go, pkg/printers/name.go, v0.36).

// resourceInfo identifies an object that a command operates on.
type resourceInfo struct {
	resource        *api.Resource
	namespace, name string
	object          api.Object // the live object or, with --local, the one from the file; nil until it is fetched
	file            string     // the file that names the object; "" if it was named by arguments
}

const missingResourceMessage = `You must provide one or more resources by argument or filename.
Example resource specifications include:
   '-f rsrc.yaml'
   '--filename=rsrc.json'
   '<resource> <name>'
   '<resource>'`

var errFilesAndArguments = errors.New("when paths, URLs, or stdin is provided as input, you may not specify resource arguments as well")

// hasFlag reports whether the command defines the flag and its value is neither empty nor false.
func (k *kubectl) hasFlag(flag string) bool {
	f := k.flags.Lookup(flag)
	return f != nil && f.Value.String() != "" && f.Value.String() != "[]" && f.Value.String() != "false"
}

// selectObjects returns the objects that the arguments, files or selectors refer to. Objects given by name are not
// fetched yet. If byType is true, a type without a name selects all its objects.
func (k *kubectl) selectObjects(args []string, byType bool) ([]*resourceInfo, error) {
	if k.hasFlag("filename") || k.hasFlag("kustomize") {
		if len(args) > 0 {
			return nil, errFilesAndArguments
		}
		return k.resourceInfosFromFiles()
	}
	switch {
	case len(args) == 0 && k.hasFlag("selector"):
		return nil, errors.New("at least one resource must be specified to use a selector")
	case len(args) == 0:
		return nil, errors.New(missingResourceMessage)
	}
	list, err := k.parseTargets(args)
	if err != nil {
		return nil, err
	}
	selected := k.hasFlag("selector") || k.hasFlag("field-selector") || k.hasFlag("all")
	switch named := len(list) > 0 && list[0].name != ""; {
	case named && selected && strings.ContainsAny(args[0], "/,"): // TYPE,TYPE NAME is treated as TYPE/NAME TYPE/NAME
		return nil, errors.New("selectors and the all flag cannot be used when passing resource/name arguments")
	case named && selected:
		return nil, errors.New("name cannot be provided when a selector is specified")
	case !named && !selected && !byType:
		return nil, errors.New("resource(s) were provided, but no name was specified")
	}
	var found []*resourceInfo
	for _, t := range list {
		if t.name != "" && t.resource.Namespaced && k.hasFlag("all-namespaces") {
			return nil, errors.New("a resource cannot be retrieved by name across all namespaces")
		}
		if t.name != "" {
			found = append(found, &resourceInfo{resource: t.resource, namespace: k.namespaceOf(t.resource), name: t.name})
			continue
		}
		objects, err := k.fetch(t)
		if err != nil {
			return nil, err
		}
		for _, obj := range objects {
			found = append(found, &resourceInfo{resource: t.resource, namespace: obj.GetNamespace(), name: obj.GetName(), object: obj})
		}
	}
	return found, nil
}

// resourceInfosFromFiles returns the objects named in the -f files.
func (k *kubectl) resourceInfosFromFiles() ([]*resourceInfo, error) {
	list, problems := k.readManifestDocuments()
	var found []*resourceInfo
	for i := range list {
		d := &list[i]
		local := k.hasFlag("local")
		if !local {
			k.setDefaultNamespace(d)
		}
		at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName(), file: d.file}
		switch {
		case local && strings.HasPrefix(k.verb, "set"):
			at.object = d.object
		case k.verb == "expose" || k.verb == "autoscale": // these commands need only the file's content
			at.object = d.object
			if d.err != nil {
				problems = append(problems, d.err)
				continue
			}
		case local: // use the object exactly as written in the file
			at.object = &unstructured.Unstructured{Object: d.raw}
		}
		found = append(found, at)
	}
	return found, aggregateErrors(problems...)
}

func (k *kubectl) namespaceOf(res *api.Resource) string {
	if res.Namespaced {
		return k.namespace
	}
	return ""
}

// loadObject fetches the object of a resourceInfo, unless it is already loaded.
func (k *kubectl) loadObject(at *resourceInfo) error {
	if at.object != nil {
		return nil
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: at.resource, Namespace: at.namespace, Name: at.name})
	if err == nil {
		at.object = resp.Object
	}
	return err
}

// visitSelectedObjects calls do for each object that the arguments, files or selectors refer to. A failure does not stop the remaining
// objects.
func (k *kubectl) visitSelectedObjects(args []string, byType bool, do func(at *resourceInfo) error) (visited int, err error) {
	found, err := k.selectObjects(args, byType)
	if err != nil && len(found) == 0 {
		return 0, err
	}
	visited, failed := k.visitResourceInfos(found, do)
	if err == nil {
		return visited, failed
	}
	return visited, aggregateErrors(err, failed)
}

// aggregateErrors flattens several errors into one. It returns nil if there are none.
func aggregateErrors(list ...error) error {
	var all []error
	for _, err := range list {
		if several, ok := errors.AsType[utilerrors.Aggregate](err); ok {
			all = append(all, several.Errors()...)
		} else if err != nil {
			all = append(all, err)
		}
	}
	if len(all) == 1 {
		return all[0]
	}
	return utilerrors.NewAggregate(all)
}

// visitResourceInfos loads each object and calls do for it. It returns the number of objects visited.
func (k *kubectl) visitResourceInfos(found []*resourceInfo, do func(at *resourceInfo) error) (visited int, err error) {
	var problems []error
	for _, at := range found {
		err := k.loadObject(at)
		if err == nil {
			visited++
			err = do(at)
		}
		if err != nil {
			problems = append(problems, err)
		}
	}
	return visited, aggregateErrors(problems...)
}

// printResult prints an object in the requested output format, or by default its name followed by the operation
// performed.
func (k *kubectl) printResult(obj api.Object, done string, dry dryRun) error {
	format := k.outputFormat()
	format.ResultVerb = done + dry.messageSuffix()
	printer, err := format.Printer()
	if err != nil {
		return err
	}
	if onlyName := format.Name+format.Template == ""; onlyName || format.Name == "json" && k.printsTypedObjects() {
		return printer.PrintObj(k.withServedVersion(obj), k.Stdout)
	}
	return printer.PrintObj(k.toUnstructured(obj), k.Stdout)
}

// validateOutputFlag returns an error if a command that changes objects would be unable to print them afterwards.
func (k *kubectl) validateOutputFlag() error {
	changesObjects := slices.Contains([]string{"annotate", "apply", "autoscale", "certificate", "create", "edit", "expose", "label",
		"patch", "replace", "rollout", "run", "scale", "set", "taint"}, strings.Fields(k.verb)[0])
	if !changesObjects || k.flags.Lookup("template") == nil {
		return nil
	}
	_, err := k.outputFormat().Printer()
	return err
}

// printsTypedObjects reports whether the command prints objects that it built itself. Their JSON fields appear in
// struct order rather than alphabetically.
func (k *kubectl) printsTypedObjects() bool {
	verb, _, sub := strings.Cut(k.verb, " ")
	return verb == "create" && sub || slices.Contains([]string{"run", "expose", "autoscale", "set"}, verb)
}

// patch sends a patch for an object and returns the updated object.
func (k *kubectl) patch(at *resourceInfo, kind types.PatchType, patch []byte, dry dryRun) (api.Object, error) {
	resp, err := k.sendRequest(&api.Request{Verb: api.Patch, Resource: at.resource, Namespace: at.namespace, Name: at.name,
		Patch: patch, PatchType: kind, DryRun: dry == dryRunServer, FieldManager: k.fieldManager()})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// fieldManager returns the value of --field-manager, or kubectl-VERB by default.
func (k *kubectl) fieldManager() string {
	return cmp.Or(k.stringFlag("field-manager"), "kubectl-"+strings.Fields(k.verb)[0])
}

// printNoResources prints the message for a selector that matches nothing.
func (k *kubectl) printNoResources() { k.Failf(0, "No resources found in %s namespace.", k.namespace) }

// resourceName returns a resource's name as used in error messages, such as deployments.apps.
func resourceName(res *api.Resource) string { return res.GroupResource().String() }

// splitResourceAndKeyArgs separates TYPE NAME... arguments from KEY=VALUE and KEY- arguments. what, such as "label", is
// used in errors (GetResourcesAndPairs in pkg/cmd/util/helpers.go).
func splitResourceAndKeyArgs(args []string, what string) (resources, pairs []string, err error) {
	for _, s := range args {
		pair := strings.Contains(s, "=") && s[0] != '=' || strings.HasSuffix(s, "-") && s != "-"
		switch {
		case pair:
			pairs = append(pairs, s)
		case len(pairs) > 0:
			return nil, nil, fmt.Errorf("all resources must be specified before %s changes: %s", what, s)
		default:
			resources = append(resources, s)
		}
	}
	return resources, pairs, nil
}

// decodeAs decodes JSON into a new object of the same type as prototype.
func decodeAs(prototype api.Object, text []byte) (api.Object, error) {
	next := reflect.New(reflect.TypeOf(prototype).Elem()).Interface().(api.Object)
	if err := quantity.CheckJSON(text, next); err != nil {
		return nil, err
	}
	err := json.Unmarshal(text, next)
	return next, err
}
