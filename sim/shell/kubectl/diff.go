package kubectl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl diff (pkg/cmd/diff/diff.go, v0.36): a dry run of apply, followed by diff -u of the old and new
// objects. Leaves out: --prune, and other diff programs via KUBECTL_EXTERNAL_DIFF.

func runDiff(k *kubectl, args []string) error {
	err := showDiff(k, args)
	var exit *exitError
	if err == nil || errors.As(err, &exit) {
		return err
	}
	return &exitError{2, k.fatalErrorMessage(err)} // errors exit with 2, because 1 means that there are differences
}

func showDiff(k *kubectl, args []string) error {
	if len(args) > 0 {
		return usageErrorWithHelpf("diff", "Unexpected args: %v", args)
	}
	if !k.hasFlag("filename") && !k.hasFlag("kustomize") {
		return errors.New("must specify one of -f and -k")
	}
	if k.boolFlag("prune") {
		return sim.Refusalf("kubectl diff --prune is not modelled by ksim")
	}
	if k.boolFlag("force-conflicts") && !k.boolFlag("server-side") {
		return errors.New("--force-conflicts only works with --server-side")
	}
	list, problems := k.readManifestDocuments()
	if len(problems) > 0 {
		return problems[0]
	}
	live, merged := map[string]string{}, map[string]string{}
	for i := range list {
		d := &list[i]
		k.setDefaultNamespace(d)
		if d.err != nil {
			return d.err
		}
		before, after, err := k.dryRunApply(d)
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%s.%s.%s.%s", d.mapping.GVK.Version, d.mapping.GVK.Kind, d.object.GetNamespace(),
			d.object.GetName())
		if group := d.mapping.GVK.Group; group != "" {
			name = group + "." + name
		}
		live[name], merged[name], err = k.renderForDiff(before, after)
		if err != nil {
			return err
		}
	}
	return k.printDiff(live, merged)
}

// dryRunApply returns an object before and after a dry-run apply. before is nil if the object does not exist.
func (k *kubectl) dryRunApply(d *manifestDocument) (before, after api.Object, err error) {
	if err := d.encodeWithoutLastApplied(); err != nil {
		return nil, nil, err
	}
	a := &applier{kubectl: k, dryRunMode: dryRunServer}
	at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName(), file: d.file}
	if err := k.loadObject(at); api.IsNotFound(err) {
		after, err = k.createObject(at.resource, d.object, dryRunServer)
		return nil, after, err
	} else if err != nil {
		return nil, nil, err
	}
	if k.boolFlag("server-side") {
		after, err = a.sendApply(d, d.raw, a.serverSideFieldManager())
	} else {
		after, _, err = a.patchOnce(at, d)
	}
	return at.object, after, err
}

// renderForDiff returns both versions of an object as YAML, with the values of Secrets masked.
func (k *kubectl) renderForDiff(before, after api.Object) (was, is string, err error) {
	now := k.toUnstructured(after).Object
	var old map[string]any
	if before != nil {
		old = k.toUnstructured(before).Object
	}
	if api.ResourceOf(after) == api.Secrets && !k.boolFlag("show-secrets") {
		maskSecretData(old, now)
	}
	if old != nil {
		if was, err = asYAML(old); err != nil {
			return "", "", err
		}
	}
	is, err = asYAML(now)
	return was, is, err
}

// asYAML formats an object without its managed fields. The real kubectl's YAML library, used here too, rejects the character DEL.
func asYAML(content map[string]any) (string, error) {
	if meta, ok := content["metadata"].(map[string]any); ok {
		delete(meta, "managedFields")
	}
	text, err := yaml.Marshal(content)
	return string(text), err
}

func maskSecretData(old, now map[string]any) {
	was, _ := old["data"].(map[string]any)
	is, _ := now["data"].(map[string]any)
	for key, value := range is { // any order: each key is masked independently
		before, found := was[key]
		switch {
		case found && before != value:
			was[key], is[key] = "*** (before)", "*** (after)"
		case found:
			was[key], is[key] = "***", "***"
		default:
			is[key] = "***"
		}
	}
	for key := range was { // any order: each key is masked independently
		if _, found := is[key]; !found {
			was[key] = "***"
		}
	}
}

// printDiff prints the differences like diff -u -N on two directories. If there are any, the exit status is 1.
func (k *kubectl) printDiff(live, merged map[string]string) error {
	random := k.proc.Kernel().Rand("kubectl")
	from := fmt.Sprintf("/tmp/LIVE-%d/", 1e9+random.Int64N(3e9))
	to := fmt.Sprintf("/tmp/MERGED-%d/", 1e9+random.Int64N(3e9))
	now := k.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05.000000000 -0700")
	var status error
	for _, name := range slices.Sorted(maps.Keys(merged)) {
		changes, err := difflib.GetUnifiedDiffString(difflib.UnifiedDiff{
			A:       slices.Collect(strings.Lines(live[name])),
			B:       slices.Collect(strings.Lines(merged[name])),
			Context: 3,
		})
		if err != nil {
			return err
		}
		if changes == "" {
			continue
		}
		k.Printf("diff -u -N %[1]s%[3]s %[2]s%[3]s\n--- %[1]s%[3]s\t%[4]s\n+++ %[2]s%[3]s\t%[4]s\n%[5]s", from, to, name, now,
			changes)
		status = &exitError{status: 1}
	}
	return status
}
