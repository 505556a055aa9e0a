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
)

// Models how kubectl finds the objects that it changes, and its output about them (cli-runtime pkg/resource/builder.go,
// pkg/printers/name.go, v0.36).

// info is an object that a command works on.
type info struct {
	resource        *api.Resource
	namespace, name string
	object          api.Object // as the server has it, or as a file does with --local
	file            string     // that names it; "": the arguments do
}

const missingResource = `You must provide one or more resources by argument or filename.
Example resource specifications include:
   '-f rsrc.yaml'
   '--filename=rsrc.json'
   '<resource> <name>'
   '<resource>'`

// has reports whether the verb has a flag and it is set to more than nothing.
func (k *kubectl) has(flag string) bool {
	f := k.flags.Lookup(flag)
	return f != nil && f.Value.String() != "" && f.Value.String() != "[]" && f.Value.String() != "false"
}

// chosen finds what arguments, files or selectors name, without reading objects that are named. byType: a type alone
// means all of it.
func (k *kubectl) chosen(args []string, byType bool) ([]*info, error) {
	if k.has("filename") || k.has("kustomize") {
		if len(args) > 0 {
			return nil, errors.New("when paths, URLs, or stdin is provided as input, you may not specify resource " +
				"arguments as well")
		}
		return k.inFiles()
	}
	switch {
	case len(args) == 0 && k.has("selector"):
		return nil, errors.New("at least one resource must be specified to use a selector")
	case len(args) == 0:
		return nil, errors.New(missingResource)
	}
	list, err := k.targets(args)
	if err != nil {
		return nil, err
	}
	selected := k.has("selector") || k.has("field-selector") || k.has("all")
	switch named := len(list) > 0 && list[0].name != ""; {
	case named && selected && strings.ContainsAny(args[0], "/,"): // TYPE,TYPE NAME is read as TYPE/NAME TYPE/NAME
		return nil, errors.New("selectors and the all flag cannot be used when passing resource/name arguments")
	case named && selected:
		return nil, errors.New("name cannot be provided when a selector is specified")
	case !named && !selected && !byType:
		return nil, errors.New("resource(s) were provided, but no name was specified")
	}
	var found []*info
	for _, t := range list {
		if t.name != "" {
			found = append(found, &info{resource: t.resource, namespace: k.namespaceOf(t.resource), name: t.name})
			continue
		}
		objects, err := k.fetch(t)
		if err != nil {
			return nil, err
		}
		for _, obj := range objects {
			found = append(found, &info{resource: t.resource, namespace: obj.GetNamespace(), name: obj.GetName(), object: obj})
		}
	}
	return found, nil
}

// inFiles are the objects that files name.
func (k *kubectl) inFiles() ([]*info, error) {
	list, problems := k.documents()
	var found []*info
	for i := range list {
		d := &list[i]
		local := k.has("local")
		if !local {
			k.place(d)
		}
		at := &info{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName(), file: d.file}
		switch {
		case local && strings.HasPrefix(k.verb, "set"):
			at.object = d.object
		case k.verb == "expose" || k.verb == "autoscale": // the file says all that they want to know
			at.object = d.object
			if d.err != nil {
				problems = append(problems, d.err)
				continue
			}
		case local: // as it was written
			at.object = &unstructured.Unstructured{Object: d.raw}
		}
		found = append(found, at)
	}
	return found, together(problems...)
}

func (k *kubectl) namespaceOf(res *api.Resource) string {
	if res.Namespaced {
		return k.namespace
	}
	return ""
}

// read gets the object of an info that has none yet.
func (k *kubectl) read(at *info) error {
	if at.object != nil {
		return nil
	}
	resp, err := k.do(&api.Request{Verb: api.Get, Resource: at.resource, Namespace: at.namespace, Name: at.name})
	if err == nil {
		at.object = resp.Object
	}
	return err
}

// visit does something with everything that arguments, files or selectors name. What fails keeps the others from
// nothing.
func (k *kubectl) visit(args []string, byType bool, do func(at *info) error) (visited int, err error) {
	found, err := k.chosen(args, byType)
	if err != nil && len(found) == 0 {
		return 0, err
	}
	visited, failed := k.eachOf(found, do)
	if err == nil {
		return visited, failed
	}
	return visited, together(err, failed)
}

// together returns several errors as one, nil for none.
func together(list ...error) error {
	var all []error
	for _, err := range list {
		var several utilerrors.Aggregate
		if errors.As(err, &several) {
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

// eachOf reads the objects and does something with each.
func (k *kubectl) eachOf(found []*info, do func(at *info) error) (visited int, err error) {
	var problems []error
	for _, at := range found {
		err := k.read(at)
		if err == nil {
			visited++
			err = do(at)
		}
		if err != nil {
			problems = append(problems, err)
		}
	}
	return visited, together(problems...)
}

// say prints an object in the wanted format; by its name and what was done to it if none is wanted.
func (k *kubectl) say(obj api.Object, done string, dry dryRun) error {
	format := k.format()
	format.Operation = done + dry.after()
	printer, err := format.Printer()
	if err != nil {
		return err
	}
	if onlyName := format.Name+format.Template == ""; onlyName || format.Name == "json" && k.printsTypes() {
		return printer.PrintObj(k.shown(obj), k.Stdout)
	}
	return printer.PrintObj(k.content(obj), k.Stdout)
}

// printsTypes reports whether the verb prints what it has made itself, whose fields stand in JSON in their own order,
// and not in the alphabet's.
func (k *kubectl) printsTypes() bool {
	verb, _, sub := strings.Cut(k.verb, " ")
	return verb == "create" && sub || slices.Contains([]string{"run", "expose", "autoscale", "set"}, verb)
}

// patch sends a patch for an object and returns what became of it.
func (k *kubectl) patch(at *info, kind types.PatchType, patch []byte, dry dryRun) (api.Object, error) {
	resp, err := k.do(&api.Request{Verb: api.Patch, Resource: at.resource, Namespace: at.namespace, Name: at.name,
		Patch: patch, PatchType: kind, DryRun: dry == dryServer, FieldManager: k.manager()})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// manager names who changes fields: --field-manager, else kubectl-VERB.
func (k *kubectl) manager() string {
	return cmp.Or(k.text("field-manager"), "kubectl-"+strings.Fields(k.verb)[0])
}

// nothingFound is what some commands say when a selector matches nothing.
func (k *kubectl) nothingFound() { k.Failf(0, "No resources found in %s namespace.", k.namespace) }

// resourceName is how errors name an object's type: deployments.apps.
func resourceName(res *api.Resource) string { return res.GroupResource().String() }

// pairsOf parts TYPE NAME... from KEY=VALUE and KEY-; what: "label", "annotation" (pkg/cmd/util/helpers.go
// GetResourcesAndPairs).
func pairsOf(args []string, what string) (resources, pairs []string, err error) {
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

// decodeAs reads JSON into a new object of the type that another one has.
func decodeAs(like api.Object, text []byte) (api.Object, error) {
	next := reflect.New(reflect.TypeOf(like).Elem()).Interface().(api.Object)
	err := json.Unmarshal(text, next)
	return next, err
}
