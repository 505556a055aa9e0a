package kubectl

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl get (pkg/cmd/get/get.go, v0.36).

// outputFormat returns the output format selected by the flags.
func (k *kubectl) outputFormat() *output.Format {
	return &output.Format{Name: k.stringFlag("output"), Template: k.stringFlag("template"), Release: k.clientRelease(),
		AllowMissingKeys: k.boolFlag("allow-missing-template-keys"), ShowManagedFields: k.boolFlag("show-managed-fields"),
		ReadFile: func(path string) ([]byte, error) {
			data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(path))
			if err != nil {
				return nil, fmt.Errorf("open %s: no such file or directory", path)
			}
			return data, nil
		}}
}

// printsManagedFields reports whether the output may include managedFields. A template can show them even without
// --show-managed-fields.
func (k *kubectl) printsManagedFields() bool {
	names := func(flag string) bool {
		return k.flags.Changed(flag) && strings.Contains(k.stringFlag(flag), "managedFields")
	}
	return k.flags.Changed("show-managed-fields") && k.boolFlag("show-managed-fields") || names("output") || names("template")
}

// getter is the state of one kubectl get.
type getter struct {
	*kubectl
	format                *output.Format
	options               output.TablePrinter
	sortBy                string
	singleObjectRequested bool // a single object was requested by name
}

func runGet(k *kubectl, args []string) error {
	g := &getter{kubectl: k, format: k.outputFormat(), sortBy: k.stringFlag("sort-by")}
	g.format.IsGetCommand, g.format.NoHeaders = true, k.boolFlag("no-headers")
	labels, _ := k.flags.GetStringSlice("label-columns") // cannot fail: the command defines this flag
	g.options = output.TablePrinter{NoHeaders: k.boolFlag("no-headers"), Wide: g.format.Name == "wide",
		ShowLabels: k.boolFlag("show-labels"), LabelColumns: labels}
	if err := g.validate(args); err != nil {
		return err
	}
	if k.stringFlag("raw") != "" {
		return k.getRaw(k.stringFlag("raw"))
	}
	asked, err := k.requestedTargets(args)
	if err != nil && len(asked) == 0 {
		return err
	}
	if k.boolFlag("watch") || k.boolFlag("watch-only") {
		return g.watch(asked)
	}
	g.singleObjectRequested = len(asked) == 1 && asked[0].name != ""
	var found []fetchResult
	var problems []error
	if err != nil { // some of the files could not be read
		problems = append(problems, err)
	}
	for _, t := range asked {
		one, err := k.fetchTarget(t, g.format.IsTable())
		switch {
		case api.IsNotFound(err) && k.boolFlag("ignore-not-found"):
		case err != nil:
			problems = append(problems, err)
		default:
			found = append(found, one)
		}
	}
	if !g.format.IsTable() {
		return g.printObjects(found, problems)
	}
	return g.printTables(found, problems)
}

func (g *getter) validate(args []string) error {
	switch {
	case g.stringFlag("raw") != "" && len(args) > 0:
		return usageErrorf("arguments may not be passed when --raw is specified")
	case g.stringFlag("raw") != "" && (g.boolFlag("watch") || g.boolFlag("watch-only") || g.stringFlag("selector") != ""):
		return usageErrorf("--raw may not be specified with other flags that filter the server request or alter the output")
	case g.stringFlag("raw") != "" && g.format.Name != "":
		return usageErrorf("--raw and --output are mutually exclusive")
	case g.stringFlag("raw") != "":
		return nil
	case !g.boolFlag("server-print") && g.format.IsTable():
		return sim.Refusalf("--server-print=false of kubectl get is not modelled by ksim")
	case len(args) == 0 && g.flags.Lookup("filename").Value.String() == "[]":
		g.Failf(1, "You must specify the type of resource to get. %s\n", apiResourcesHint)
		return usageErrorWithHelpf("get", "Required resource not specified.\nUse \"kubectl explain <resource>\" for a "+
			"detailed description of that resource (e.g. kubectl explain pods).")
	case g.boolFlag("show-labels") && !g.format.IsTable():
		return usageErrorf("--show-labels option cannot be used with %s printer", g.format.Name)
	case g.boolFlag("output-watch-events") && !g.boolFlag("watch") && !g.boolFlag("watch-only"):
		return usageErrorf("--output-watch-events option can only be used with --watch or --watch-only")
	}
	return nil
}

const apiResourcesHint = "Use \"kubectl api-resources\" for a complete list of supported resources."

// requestedTargets returns the targets named by the arguments or files (cli-runtime pkg/resource/builder.go).
func (k *kubectl) requestedTargets(args []string) ([]resourceTarget, error) {
	if k.flags.Lookup("filename").Value.String() != "[]" {
		if len(args) > 0 {
			return nil, errFilesAndArguments
		}
		documents, problems := k.readManifestDocuments()
		var list []resourceTarget
		for i := range documents {
			k.setDefaultNamespace(&documents[i])
			list = append(list, resourceTarget{documents[i].mapping.Resource, documents[i].object.GetName(),
				documents[i].object.GetNamespace()})
		}
		return list, aggregateErrors(problems...)
	}
	list, err := k.parseTargets(args)
	if err != nil {
		return nil, err
	}
	filtered := k.stringFlag("selector") != "" || k.flags.Lookup("field-selector") != nil && k.stringFlag("field-selector") != ""
	switch named := len(list) > 0 && list[0].name != ""; {
	case named && filtered:
		return nil, usageErrorf("name cannot be provided when a selector is specified")
	case !named && k.hasFlag("subresource"):
		return nil, usageErrorf("subresource cannot be used when bulk resources are specified")
	case named && k.boolFlag("all-namespaces") && slices.ContainsFunc(list, func(t resourceTarget) bool { return t.resource.Namespaced }):
		return nil, usageErrorf("a resource cannot be retrieved by name across all namespaces")
	}
	return list, nil
}

// printTables prints the results as human-readable tables.
func (g *getter) printTables(found []fetchResult, problems []error) error {
	// With several tables, --sort-by fails in the real kubectl too: it looks for the field in the Table objects instead of their rows.
	if g.sortBy != "" && len(found) > 1 {
		return usageErrorf("couldn't find any field with path %q in the list of objects", "{."+strings.Trim(g.sortBy, "{.}")+"}")
	}
	for _, f := range found {
		g.options.WithKind = g.options.WithKind || f.resource != found[0].resource
	}
	out := &separatorWriter{out: g.Stdout}
	w := output.NewTabWriter(out)
	var printer output.Printer
	var last *api.Resource
	namespaced := !g.boolFlag("all-namespaces")
	for _, f := range found {
		namespaced = namespaced && f.resource.Namespaced
		if f.resource != last {
			w.Flush()
			w.SetRememberedWidths(nil)
			out.needsBlankLine = last != nil && !g.options.NoHeaders && out.bytesWritten > 0
			printer, last = g.tablePrinter(f.resource), f.resource
		}
		t, err := g.sortedTable(f)
		if err == nil && t != nil {
			err = printer.PrintObj(t, w)
		}
		if err != nil {
			return err
		}
	}
	w.Flush()
	if out.bytesWritten == 0 && !g.boolFlag("ignore-not-found") && len(problems) == 0 {
		if namespaced {
			g.Failf(0, "No resources found in %s namespace.", g.namespace)
		} else {
			g.Failf(0, "No resources found")
		}
	}
	return utilerrors.NewAggregate(problems)
}

func (g *getter) tablePrinter(res *api.Resource) output.Printer {
	options := g.options
	options.Kind = res.GVK.GroupKind()
	options.WithNamespace = g.boolFlag("all-namespaces") && res.Namespaced
	options.WithKind = options.WithKind || g.boolFlag("show-kind")
	return &options
}

// sortedTable returns a result's table, sorted by --sort-by. If the field is not found it returns nil, and kubectl
// silently prints nothing.
func (g *getter) sortedTable(f fetchResult) (*metav1.Table, error) {
	if g.sortBy != "" && len(f.objects) > 1 {
		var err error
		f.table.Rows, err = sortByObjectOrder(g, f.objects, f.table.Rows)
		if errors.Is(err, output.ErrUnsortable) {
			return nil, err
		}
		if err != nil {
			return nil, nil
		}
	}
	return f.table, nil
}

// sortByObjectOrder sorts list, which has one entry per object, in the order that --sort-by gives the objects.
func sortByObjectOrder[T any](g *getter, objects []api.Object, list []T) ([]T, error) {
	contents := make([]map[string]any, len(objects))
	for i, obj := range objects {
		contents[i] = g.toUnstructured(obj).Object
	}
	order, err := output.IndexesSortedByField(contents, g.sortBy)
	if err != nil {
		return nil, err
	}
	sorted := make([]T, len(objects))
	for i, from := range order {
		sorted[i] = list[from]
	}
	return sorted, nil
}

// printObjects prints the results in a machine-readable format, as a single object or a List.
func (g *getter) printObjects(found []fetchResult, problems []error) error {
	if g.singleObjectRequested && len(problems) > 0 {
		return problems[0]
	}
	var objects []api.Object
	for _, f := range found {
		objects = append(objects, f.objects...)
	}
	if len(objects) == 0 && g.boolFlag("ignore-not-found") {
		return utilerrors.NewAggregate(problems)
	}
	printer, err := g.format.Printer()
	if err != nil {
		return err
	}
	if g.sortBy != "" && !g.singleObjectRequested && len(objects) > 0 {
		if objects, err = sortByObjectOrder(g, objects, objects); err != nil {
			return err
		}
	}
	if err := printer.PrintObj(g.singleObjectOrList(objects, g.singleObjectRequested), g.Stdout); err != nil {
		problems = append(problems, err)
	}
	return utilerrors.NewAggregate(problems)
}

// singleObjectOrList returns the only object if single is true, and otherwise a List of all objects.
func (k *kubectl) singleObjectOrList(objects []api.Object, single bool) runtime.Object {
	if single && len(objects) == 1 {
		return k.toUnstructured(objects[0])
	}
	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "v1", "kind": "List",
		"metadata": map[string]any{"resourceVersion": ""}}, Items: []unstructured.Unstructured{}}
	for _, obj := range objects {
		list.Items = append(list.Items, *k.toUnstructured(obj))
	}
	return list
}

// separatorWriter counts the bytes written and, when needsBlankLine is set, inserts a blank line before the next write.
type separatorWriter struct {
	out            io.Writer
	bytesWritten   int
	needsBlankLine bool
}

func (w *separatorWriter) Write(p []byte) (int, error) {
	if w.needsBlankLine && len(p) > 0 {
		fmt.Fprintln(w.out)
		w.needsBlankLine = false
	}
	w.bytesWritten += len(p)
	return w.out.Write(p)
}
