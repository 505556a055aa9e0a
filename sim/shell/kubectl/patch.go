package kubectl

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	kyaml "k8s.io/apimachinery/pkg/util/yaml"

	"ksim/sim/api"
)

// Models kubectl patch (pkg/cmd/patch/patch.go, v0.36).

func runPatch(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	kind, patch, err := k.readPatch(args, dry)
	if err != nil {
		return err
	}
	visited, err := k.visitSelectedObjects(args, false, func(at *resourceInfo) error {
		if k.boolFlag("local") || dry == dryRunClient {
			next, err := patchLocally(at, kind, patch)
			if err != nil {
				return err
			}
			return k.printResult(next, patchResultMessage(at.object, next), dry)
		}
		resp, err := k.sendRequest(&api.Request{Verb: api.Patch, Resource: at.resource, Subresource: k.stringFlag("subresource"),
			Namespace: at.namespace, Name: at.name, Patch: patch, PatchType: kind, DryRun: dry == dryRunServer,
			FieldManager: k.fieldManager(), FieldValidation: "Warn"})
		if apierrors.IsUnsupportedMediaType(err) {
			return fmt.Errorf("%s is not supported by %s: %w", kind, at.resource.GVK, err)
		}
		if err != nil {
			return err
		}
		k.patchChangeCause(at, dry)
		return k.printResult(resp.Object, patchResultMessage(at.object, resp.Object), dry)
	})
	if err == nil && visited == 0 {
		return errors.New("no objects passed to patch")
	}
	return err
}

func patchResultMessage(before, after api.Object) string {
	if bytes.Equal(encodeJSON(before), encodeJSON(after)) {
		return "patched (no change)"
	}
	return "patched"
}

// readPatch validates the flags and returns the patch type and the patch as JSON.
func (k *kubectl) readPatch(args []string, dry dryRun) (types.PatchType, []byte, error) {
	text, file := k.stringFlag("patch"), k.stringFlag("patch-file")
	kind, known := patchTypesByName()[strings.ToLower(k.stringFlag("type"))]
	switch {
	case text != "" && file != "":
		return "", nil, errors.New("cannot specify --patch and --patch-file together")
	case text == "" && file == "":
		return "", nil, errors.New("must specify --patch or --patch-file containing the contents of the patch")
	case k.boolFlag("local") && len(args) > 0:
		return "", nil, errors.New("cannot specify --local and server resources")
	case k.boolFlag("local") && dry == dryRunServer:
		return "", nil, errors.New("cannot specify --local and --dry-run=server - did you mean --dry-run=client?")
	case !known:
		return "", nil, fmt.Errorf("--type must be one of [json merge strategic], not %q", k.stringFlag("type"))
	}
	if file != "" {
		data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(file))
		if err != nil {
			return "", nil, fmt.Errorf("unable to read patch file: open %s: no such file or directory", file)
		}
		text = string(data)
	}
	patch, err := kyaml.ToJSON([]byte(text))
	if err != nil {
		return "", nil, fmt.Errorf("unable to parse %q: %v", text, err)
	}
	return kind, patch, nil
}

// patchLocally applies a patch on the client, as the server would.
func patchLocally(at *resourceInfo, kind types.PatchType, patch []byte) (api.Object, error) {
	obj, prototype := at.object, at.resource.New()
	now := []byte(encodeJSON(obj))
	var next []byte
	var err error
	switch kind {
	case types.JSONPatchType:
		var decoded jsonpatch.Patch
		if decoded, err = jsonpatch.DecodePatch(patch); err == nil {
			next, err = api.ApplyJSONPatch(decoded, now)
		}
	case types.MergePatchType:
		next, err = jsonpatch.MergePatch(now, patch)
	default:
		next, err = strategicpatch.StrategicMergePatch(now, patch, prototype)
	}
	if err != nil {
		return nil, err
	}
	return decodeAs(obj, next)
}

// patchTypesByName maps the patch type names used in flags to their types.
func patchTypesByName() map[string]types.PatchType {
	return map[string]types.PatchType{"json": types.JSONPatchType, "merge": types.MergePatchType,
		"strategic": types.StrategicMergePatchType}
}
