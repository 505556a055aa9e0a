package kubectl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl apply view-last-applied, set-last-applied, edit-last-applied (pkg/cmd/apply,
// pkg/cmd/util/editor/editoptions.go, v0.36). Leaves out: the same features as for kubectl edit.

func runViewLastApplied(k *kubectl, args []string) error {
	found, err := k.fetchSelectedObjects(args, true)
	if err != nil {
		return err
	}
	var texts []string
	for _, at := range found {
		text, annotated := at.object.GetAnnotations()[lastAppliedAnnotation]
		switch {
		case annotated:
			texts = append(texts, text)
		case at.file != "":
			return fmt.Errorf("error when no last-applied-configuration annotation found on resource: %s\n %q: %v", at.name,
				at.file, nil)
		default: // the real kubectl also exits silently, without showing the other objects
			return nil
		}
	}
	for _, text := range texts {
		var shown []byte
		switch k.stringFlag("output") {
		case "json":
			indented := &bytes.Buffer{}
			err = json.Indent(indented, []byte(text), "", "  ")
			shown = indented.Bytes()
		case "yaml":
			shown, err = yaml.JSONToYAML([]byte(text))
		default:
			return usageErrorWithHelpf(k.verb, "Unexpected -o output mode: %s, the flag 'output' must be one of yaml|json", k.stringFlag("output"))
		}
		if err != nil {
			return err
		}
		k.Printf("%s", shown)
	}
	return nil
}

func runSetLastApplied(k *kubectl, _ []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	if !k.hasFlag("filename") {
		return errors.New(missingResourceMessage)
	}
	list, problems := k.readManifestDocuments()
	if err := utilerrors.NewAggregate(problems); err != nil {
		return err
	}
	type change struct {
		at     *resourceInfo
		config string
	}
	var changes []change
	for i := range list {
		d := &list[i]
		k.setDefaultNamespace(d)
		config, err := marshalUnescaped(d.raw)
		if err != nil {
			return err
		}
		at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName(), file: d.file}
		if err := k.loadObject(at); err != nil {
			return err
		}
		old, annotated := at.object.GetAnnotations()[lastAppliedAnnotation]
		switch {
		case !annotated && !k.boolFlag("create-annotation"):
			return fmt.Errorf("no last-applied-configuration annotation found on resource: %s, to create the annotation, run "+
				"the command with --create-annotation", at.name)
		case old == string(config):
			k.Printf("set-last-applied %s: no changes required.\n", at.name)
		default:
			changes = append(changes, change{at, string(config)})
		}
	}
	for _, c := range changes {
		if dry != dryRunClient {
			if c.at.object, err = k.patch(c.at, types.MergePatchType, lastAppliedPatch(c.config), dry); err != nil {
				return err
			}
		}
		if err := k.printResult(c.at.object, "configured", dry); err != nil {
			return err
		}
	}
	return nil
}

func lastAppliedPatch(config string) []byte {
	return mustMarshal(map[string]any{"metadata": map[string]any{"annotations": map[string]string{lastAppliedAnnotation: config}}})
}

const editLastAppliedHeader = `# Please edit the 'last-applied-configuration' annotations below.
# Lines beginning with a '#' will be ignored, and an empty file will abort the edit.
#
`

func runEditLastApplied(k *kubectl, args []string) error {
	found, err := k.fetchSelectedObjects(args, true)
	if err != nil {
		return err
	}
	if k.hasFlag("output") {
		return sim.Refusalf("kubectl apply edit-last-applied -o is not modelled by ksim")
	}
	var applied []api.Object
	for _, at := range found {
		if text, annotated := at.object.GetAnnotations()[lastAppliedAnnotation]; annotated {
			config := &unstructured.Unstructured{}
			if err := json.Unmarshal([]byte(text), &config.Object); err != nil {
				return err
			}
			applied = append(applied, config)
		}
	}
	if len(applied) == 0 {
		return errors.New("no last-applied-configuration annotation found on resources, to create the annotation, use " +
			"command `kubectl apply set-last-applied --create-annotation`")
	}
	shown := applied[0].(*unstructured.Unstructured).Object
	if len(applied) > 1 {
		shown = k.singleObjectOrList(applied, false).(*unstructured.UnstructuredList).UnstructuredContent()
	}
	return k.editObjects(editLastAppliedHeader, shown, k.saveLastApplied)
}

// saveLastApplied stores edited configurations in the last-applied annotations of their objects.
func (k *kubectl) saveLastApplied(text string) error {
	documents, err := k.readDocument("edited-file", text)
	if err != nil {
		return err
	}
	for i := range documents {
		d := &documents[i]
		k.setDefaultNamespace(d)
		config, err := marshalUnescaped(d.raw)
		if err != nil {
			return err
		}
		at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName()}
		if _, err := k.patch(at, types.MergePatchType, lastAppliedPatch(string(config)), dryRunNone); err != nil {
			return err
		}
		if err := k.printResult(d.object, "edited", dryRunNone); err != nil {
			return err
		}
	}
	return nil
}
