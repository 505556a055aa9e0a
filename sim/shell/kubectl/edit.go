package kubectl

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl edit (pkg/cmd/edit, pkg/cmd/util/editor/editoptions.go, v0.36) with the editor named by $KUBE_EDITOR
// or $EDITOR, such as sed -i. Leaves out: reopening the editor after an error, editing as JSON, --save-config.

const editHeader = `# Please edit the object below. Lines beginning with a '#' will be ignored,
# and an empty file will abort the edit. If an error occurs while saving this file will be
# reopened with the relevant failures.
#
`

func runEdit(k *kubectl, args []string) error {
	found, err := k.fetchSelectedObjects(args, true)
	if err != nil {
		return err
	}
	if k.hasFlag("output") {
		return sim.Refusalf("kubectl edit -o is not modelled by ksim")
	}
	objects := make([]api.Object, len(found))
	for i, at := range found { // the editor does not show managedFields
		at.object = api.ShallowCopy(at.object)
		at.object.SetManagedFields(nil)
		objects[i] = at.object
	}
	shown := k.singleObjectOrList(objects, len(found) == 1).(interface{ UnstructuredContent() map[string]any }).UnstructuredContent()
	return k.editObjects(editHeader, shown, func(text string) error { return k.saveEdited(found, text) })
}

// editObjects opens the content in the user's editor and passes the edited text to save.
func (k *kubectl) editObjects(header string, shown map[string]any, save func(text string) error) error {
	before, err := yaml.Marshal(shown)
	if err != nil {
		return err
	}
	file := fmt.Sprintf("/tmp/kubectl-edit-%d.yaml", k.process.PID)
	disk := k.Env.Machine.Disk()
	if err := disk.WriteFile(file, append([]byte(header), before...)); err != nil {
		return err
	}
	if err := k.launchEditor(file); err != nil {
		return err
	}
	after, err := disk.ReadFile(file)
	switch text := withoutComments(after); {
	case err != nil:
		return err
	case bytes.Equal(text, withoutComments(before)):
		k.Failf(0, "Edit cancelled, no changes made.")
	case len(bytes.TrimSpace(text)) == 0:
		k.Failf(0, "Edit cancelled, saved file was empty.")
	default:
		if err := save(string(text)); err != nil {
			return k.reportUnsavedEdit(err, file)
		}
	}
	disk.Remove(file)
	return nil
}

// editPatchError reports that the request to save an edited object failed for a reason other than invalid content.
type editPatchError struct {
	object *resourceInfo
	cause  error
}

func (e *editPatchError) Error() string {
	name := fmt.Sprintf("%s %q", e.object.resource.GroupResource(), e.object.name)
	if apierrors.IsNotFound(e.cause) {
		return name + " could not be found on the server"
	}
	return fmt.Sprintf("%s could not be patched: %v", name, e.cause)
}

func (e *editPatchError) Unwrap() error { return e.cause }

// reportUnsavedEdit prints why an edit was not saved, and returns the command's error, which says how to go on with the edited file.
func (k *kubectl) reportUnsavedEdit(err error, file string) error {
	k.Failf(1, "%s", strings.TrimSuffix(k.fatalErrorMessage(err), "\n"))
	switch patchFailed := errors.As(err, new(*editPatchError)); {
	case patchFailed && apierrors.IsNotFound(err):
		return &exitError{1, fmt.Sprintf("The edits you made on deleted resources have been saved to %q", file)}
	case patchFailed:
		return &exitError{1, fmt.Sprintf("You can run `kubectl replace -f %s` to try this update again.", file)}
	}
	k.Failf(1, "The editor is not reopened here. Edit the object again, or correct the copy and apply it.")
	k.Failf(1, "A copy of your changes has been stored to %q", file)
	return errors.New("Edit cancelled, no valid changes were saved.")
}

func withoutComments(text []byte) []byte {
	var kept []byte
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			kept = append(kept, line...)
		}
	}
	return kept
}

// launchEditor runs the editor on a file through a shell, as kubectl does (pkg/cmd/util/editor/editor.go).
func (k *kubectl) launchEditor(file string) error {
	editor, _ := k.Env.Getenv("KUBE_EDITOR")
	if editor == "" {
		editor, _ = k.Env.Getenv("EDITOR")
	}
	if editor == "" {
		editor = "vi"
	}
	if k.Exec(k.proc, k.Env, []string{"bash", "-c", editor + " " + file}, k.Streams) != 0 {
		return fmt.Errorf("there was a problem with the editor %q", editor)
	}
	return nil
}

// saveEdited patches every object that was changed.
func (k *kubectl) saveEdited(found []*resourceInfo, text string) error {
	documents, err := k.readDocument("edited-file", text)
	if err != nil {
		return err
	}
	for i := range documents {
		d := &documents[i]
		var at *resourceInfo
		for _, candidate := range found {
			if candidate.name == d.object.GetName() && candidate.resource == d.mapping.Resource {
				at = candidate
			}
		}
		switch {
		case d.err != nil:
			return d.err
		case at == nil:
			return errors.New("At least one of apiVersion, kind and name was changed")
		}
		k.recordChangeCauseInDocument(d)
		current := mustMarshal(k.toUnstructured(at.object).Object)
		patch, kind, err := threeWayPatch(at.resource, current, mustMarshal(d.raw), current, true)
		if err != nil {
			return err
		}
		if string(patch) == "{}" {
			continue
		}
		sent, err := k.patch(at, kind, patch, dryRunNone)
		if apierrors.IsInvalid(err) {
			return err
		}
		if err != nil {
			return &editPatchError{object: at, cause: err}
		}
		if err := k.printResult(sent, "edited", dryRunNone); err != nil {
			return err
		}
	}
	return nil
}
