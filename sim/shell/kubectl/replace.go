package kubectl

import (
	"errors"
	"time"

	"ksim/sim/api"
)

// Models kubectl replace (pkg/cmd/replace/replace.go, v0.36).

func runReplace(k *kubectl, _ []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	force := k.boolFlag("force")
	grace, _ := k.flags.GetInt("grace-period") // cannot fail: the command defines this flag
	switch {
	case !k.hasFlag("filename") && !k.hasFlag("kustomize"):
		return errors.New("must specify one of -f and -k")
	case grace >= 0 && !force:
		return errors.New("--grace-period must have --force specified")
	case k.flags.Changed("timeout") && !force:
		return errors.New("--timeout must have --force specified")
	case force && dry != dryRunNone:
		return errors.New("--dry-run can not be used when --force is set")
	}
	list, problems := k.readManifestDocuments()
	if force {
		return k.replaceByForce(list, problems, grace)
	}
	return k.forEachDocument(list, problems, func(d *manifestDocument) error {
		if err := k.updateLastAppliedAnnotation(d); err != nil {
			return err
		}
		if dry == dryRunClient {
			return k.printResult(d.object, "replaced", dry)
		}
		k.fillMissingResourceVersion(d)
		resp, err := k.sendRequest(&api.Request{Verb: api.Update, Resource: d.mapping.Resource, Subresource: k.stringFlag("subresource"),
			Namespace: d.object.GetNamespace(), Name: d.object.GetName(), Object: d.object, DryRun: dry == dryRunServer,
			FieldManager: k.fieldManager()})
		if err != nil {
			return addSourceToError("replacing", d.file, err)
		}
		return k.printResult(resp.Object, "replaced", dry)
	})
}

// fillMissingResourceVersion copies the stored object's resourceVersion into a manifest that has none, because some kinds cannot be
// updated without one (cli-runtime pkg/resource/helper.go Replace, v0.36).
func (k *kubectl) fillMissingResourceVersion(d *manifestDocument) {
	if d.object.GetResourceVersion() != "" {
		return
	}
	stored, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: d.mapping.Resource, Subresource: k.stringFlag("subresource"),
		Namespace: d.object.GetNamespace(), Name: d.object.GetName()})
	if err == nil { // A failed Get is ignored: the update that follows either creates the object or reports the error.
		d.object.SetResourceVersion(stored.Object.GetResourceVersion())
	}
}

// replaceByForce deletes all objects, waits until they are gone, and recreates them.
func (k *kubectl) replaceByForce(list []manifestDocument, problems []error, grace int) error {
	timeout, _ := k.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if timeout == 0 {
		timeout = 5 * time.Minute
	}
	if grace == 0 {
		grace = 1 // 0 is raised to 1, as in kubectl delete without --force
	}
	policy, err := k.propagationPolicy()
	if err != nil {
		return err
	}
	x := &deleter{kubectl: k, gracePeriodSeconds: int64(grace), cascadePolicy: policy}
	var old []*resourceInfo
	for i := range list {
		d := &list[i]
		k.setDefaultNamespace(d)
		at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName()}
		if err := x.delete(at); err != nil && !api.IsNotFound(err) {
			return err
		}
		old = append(old, at)
	}
	for _, at := range old {
		if err := k.awaitGone(at, k.deadlineAfter(timeout)); err != nil {
			return err
		}
	}
	return k.forEachDocument(list, problems, func(d *manifestDocument) error {
		if err := k.updateLastAppliedAnnotation(d); err != nil {
			return err
		}
		created, err := k.createObject(d.mapping.Resource, d.object, dryRunNone)
		if err != nil {
			return err
		}
		return k.printResult(created, "replaced", dryRunNone)
	})
}

// updateLastAppliedAnnotation updates the last-applied annotation if --save-config is set or the object already has one.
func (k *kubectl) updateLastAppliedAnnotation(d *manifestDocument) error {
	if k.boolFlag("save-config") || d.object.GetAnnotations()[lastAppliedAnnotation] != "" {
		return addSourceToError("replacing", d.file, d.encodeWithLastApplied())
	}
	return nil
}
