package kubectl

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
	"ksim/sim/shell/kubectl/describe"
)

// Models kubectl describe (pkg/cmd/describe/describe.go, v0.36).

// describeReader implements describe.Reader with sequential API requests, as kubectl sends them.
type describeReader struct{ *kubectl }

// Find implements describe.Reader.
func (r describeReader) Find(res *api.Resource, namespace, name string) (api.Object, error) {
	resp, err := r.sendRequest(&api.Request{Verb: api.Get, Resource: res, Namespace: namespace, Name: name})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// Search implements describe.Reader.
func (r describeReader) Search(res *api.Resource, namespace string, byLabel labels.Selector,
	byField fields.Selector) ([]api.Object, error) {
	if res == api.Events && namespace == "" {
		namespace = metav1.NamespaceDefault // events of cluster-scoped objects are stored in the default namespace
	}
	resp, err := r.sendRequest(&api.Request{Verb: api.List, Resource: res, Namespace: namespace, LabelSelector: byLabel,
		FieldSelector: byField})
	if err != nil {
		return nil, err
	}
	return resp.Items, nil
}

func runDescribe(k *kubectl, args []string) error {
	if len(args) == 0 && k.flags.Lookup("filename").Value.String() == "[]" {
		return usageErrorf("You must specify the type of resource to describe. %s\n", apiResourcesHint)
	}
	asked, err := k.requestedTargets(args)
	if err != nil && len(asked) == 0 {
		return err
	}
	var found []api.Object
	var problems []error
	if err != nil { // some of the files could not be read
		problems = append(problems, err)
	}
	for _, t := range asked {
		objects, err := k.fetch(t)
		if api.IsNotFound(err) && len(args) == 2 && len(asked) == 1 {
			return k.describeByNamePrefix(t, err)
		}
		if err != nil {
			problems = append(problems, err)
		}
		found = append(found, objects...)
	}
	if err := k.describeAll(found, k.showsEvents(len(found) < 2 && len(problems) == 0)); err != nil {
		problems = append(problems, err)
	}
	if len(found) == 0 && len(problems) == 0 {
		if k.boolFlag("all-namespaces") {
			k.Failf(0, "No resources found")
		} else {
			k.Failf(0, "No resources found in %s namespace.", k.namespace)
		}
	}
	return utilerrors.NewAggregate(problems)
}

// showsEvents reports whether descriptions include Events. single is true if exactly one object was selected, and not by a prefix.
func (k *kubectl) showsEvents(single bool) bool {
	return k.boolFlag("show-events") && (single || k.flags.Changed("show-events") || k.clientRelease().Kubectl.DescribesEventsOfMany)
}

// describeByNamePrefix describes all objects whose names start with the target's name. It is the fallback when no object has that exact name.
// If nothing matches, it returns missing, the original error.
func (k *kubectl) describeByNamePrefix(t resourceTarget, missing error) error {
	all, err := k.list(t.resource, nil, nil)
	if err != nil {
		return err
	}
	matched := false
	for _, obj := range all {
		if strings.HasPrefix(obj.GetName(), t.name) {
			matched = true
			if err := k.describeAll([]api.Object{obj}, k.showsEvents(false)); err != nil {
				return err
			}
			k.Printf("\n")
		}
	}
	if !matched {
		return missing
	}
	return nil
}

func (k *kubectl) describeAll(objects []api.Object, events bool) error {
	for i, obj := range objects {
		text, err := describe.Object(obj, describeReader{k},
			describe.Options{Now: k.Env.Machine.Clock().Now(), Release: k.clientRelease(), ShowEvents: events})
		if err != nil {
			return err
		}
		if i > 0 {
			k.Printf("\n\n")
		}
		k.Printf("%s", text)
	}
	return nil
}
