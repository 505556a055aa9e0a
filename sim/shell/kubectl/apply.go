package kubectl

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"ksim/sim/api"
)

// Models kubectl apply (pkg/cmd/apply/apply.go, patcher.go, v0.36): the last applied configuration is kept in an
// annotation, and the patch is computed from it, the live object and the new manifest. Leaves out: --applyset.

const lastAppliedAnnotation = corev1.LastAppliedConfigAnnotation

// applier is the state of one kubectl apply.
type applier struct {
	*kubectl
	dryRunMode     dryRun
	appliedObjects []api.Object
	deleter        *deleter // deletes objects for --force and --prune; nil in kubectl diff
}

func runApply(k *kubectl, args []string) error {
	if len(args) > 0 {
		return usageErrorWithHelpf("apply", "Unexpected args: %v", args)
	}
	a := &applier{kubectl: k}
	var err error
	if a.dryRunMode, err = k.dryRun(); err != nil {
		return err
	}
	if !k.hasFlag("filename") && !k.hasFlag("kustomize") {
		return errors.New("must specify one of -f and -k")
	}
	if err := a.validate(); err != nil {
		return err
	}
	grace, _ := k.flags.GetInt("grace-period") // cannot fail: the command defines this flag
	a.deleter = &deleter{kubectl: k, dryRunMode: a.dryRunMode, gracePeriodSeconds: int64(grace)}
	if a.deleter.cascadePolicy, err = k.propagationPolicy(); err != nil {
		return err
	}
	list, problems := k.readManifestDocuments()
	if len(problems) > 1 { // kubectl reports all file errors as one entry next to the per-object errors
		problems = []error{utilerrors.NewAggregate(problems)}
	}
	if err := k.forEachDocument(list, problems, a.apply); err != nil {
		return err
	}
	if a.printsObjects() {
		printer, err := k.outputFormat().Printer()
		if err != nil {
			return err
		}
		if err := printer.PrintObj(k.singleObjectOrList(a.appliedObjects, len(a.appliedObjects) == 1), k.Stdout); err != nil {
			return err
		}
	}
	if k.boolFlag("prune") {
		return a.prune()
	}
	return nil
}

func (a *applier) validate() error {
	server, force := a.boolFlag("server-side"), a.boolFlag("force")
	switch {
	case a.boolFlag("force-conflicts") && !server:
		return errors.New("--force-conflicts only works with --server-side")
	case a.dryRunMode == dryRunClient && server:
		return errors.New("--dry-run=client doesn't work with --server-side (did you mean --dry-run=server instead?)")
	case server && force:
		return errors.New("--force cannot be used with --server-side")
	case a.dryRunMode == dryRunServer && force:
		return errors.New("--dry-run=server cannot be used with --force")
	case a.boolFlag("all") && a.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case !a.boolFlag("prune"):
		return nil
	case force:
		return errors.New("--force cannot be used with --prune")
	case !a.boolFlag("all") && !a.hasFlag("selector"):
		return errors.New("all resources selected for prune without explicitly passing --all. To prune all resources, pass " +
			"the --all flag. If you did not mean to prune all resources, specify a label selector")
	case server:
		return errors.New("--prune is in alpha and doesn't currently work on objects created by server-side apply")
	}
	return nil
}

// printsObjects reports whether -o requests complete objects, which are printed together at the end.
func (a *applier) printsObjects() bool {
	return a.hasFlag("output") && a.stringFlag("output") != "name"
}

func (a *applier) recordApplied(obj api.Object, what string) error {
	a.appliedObjects = append(a.appliedObjects, obj)
	if a.printsObjects() {
		return nil
	}
	return a.printResult(obj, what, a.dryRunMode)
}

// apply creates an object or patches the existing one.
func (a *applier) apply(d *manifestDocument) error {
	if d.object.GetName() == "" && d.object.GetGenerateName() != "" {
		return fmt.Errorf("from %s: cannot use generate name with apply", d.object.GetGenerateName())
	}
	if a.boolFlag("server-side") {
		return a.applyOnServer(d)
	}
	if err := d.encodeWithLastApplied(); err != nil {
		return err
	}
	at := &resourceInfo{resource: d.mapping.Resource, namespace: d.object.GetNamespace(), name: d.object.GetName(), file: d.file}
	err := a.loadObject(at)
	if api.IsNotFound(err) {
		created, err := a.createObject(at.resource, d.object, a.dryRunMode)
		if err != nil {
			return addSourceToError("creating", d.file, err)
		}
		return a.recordApplied(created, "created")
	}
	if err != nil {
		return addSourceToError(fmt.Sprintf("retrieving current configuration of:\n%v\nfrom server for:", at), d.file, err)
	}
	if _, found := at.object.GetAnnotations()[lastAppliedAnnotation]; !found {
		a.Failf(0, "Warning: resource %s/%s is missing the %s annotation which is required by kubectl apply. kubectl apply "+
			"should only be used on resources created declaratively by either kubectl create --save-config or kubectl apply. "+
			"The missing annotation will be patched automatically.", at.resource.Plural, at.name, lastAppliedAnnotation)
	}
	next, unchanged, err := a.patchWithRetry(at, d)
	if err != nil {
		return err
	}
	if next.GetDeletionTimestamp() != nil {
		a.Failf(0, "Warning: Detected changes to resource %s which is currently being deleted.", at.name)
	}
	if unchanged {
		return a.recordApplied(next, "unchanged")
	}
	return a.recordApplied(next, "configured")
}

// applyOnServer performs a server-side apply, in which the API server merges the object and tracks field ownership.
func (a *applier) applyOnServer(d *manifestDocument) error {
	obj, err := a.sendApply(d, d.raw, a.serverSideFieldManager())
	if apierrors.IsUnsupportedMediaType(err) {
		return fmt.Errorf("Server-side apply not available on the server: (%v)", err)
	}
	if apierrors.IsConflict(err) {
		return fmt.Errorf("%v\n%s", err, conflictAdvice)
	}
	if err != nil {
		return err
	}
	if obj.GetAnnotations()[lastAppliedAnnotation] != "" && a.clientRelease().Kubectl.ApplyMigratesFields {
		if migrated, err := a.migrateToServerSide(d, obj); err != nil {
			a.Failf(0, "Warning: server rejected managed fields migration to Server-Side Apply. This is non-fatal and "+
				"will be retried next time you apply. Error: %v", err)
		} else {
			obj = migrated
		}
	}
	return a.recordApplied(obj, "serverside-applied")
}

func (a *applier) serverSideFieldManager() string {
	if a.flags.Changed("field-manager") {
		return a.stringFlag("field-manager")
	}
	return "kubectl"
}

// sendApply sends content as a server-side apply patch for the document's object.
func (a *applier) sendApply(d *manifestDocument, content map[string]any, manager string) (api.Object, error) {
	text, err := marshalUnescaped(content)
	if err != nil {
		return nil, err
	}
	return a.sendPatch(d, &api.Request{Patch: text, PatchType: types.ApplyYAMLPatchType, FieldManager: manager,
		Force: a.boolFlag("force-conflicts") && manager != lastAppliedFieldManager})
}

func (a *applier) sendPatch(d *manifestDocument, r *api.Request) (api.Object, error) {
	r.Verb = api.Patch
	r.Resource = d.mapping.Resource
	r.DryRun = a.dryRunMode == dryRunServer
	r.Namespace, r.Name = d.object.GetNamespace(), d.object.GetName()
	resp, err := a.sendRequest(r)
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// lastAppliedFieldManager is the field manager that keeps the last-applied annotation after a server-side apply, so that users can
// switch back to client-side apply.
const lastAppliedFieldManager = "kubectl-last-applied"

// migrateToServerSide takes ownership of the fields set by client-side apply and applies again, which removes the
// fields that the document no longer has (saveLastApplyAnnotationIfNecessary and migrateToSSAIfNecessary, since v1.26).
func (a *applier) migrateToServerSide(d *manifestDocument, obj api.Object) (_ api.Object, err error) {
	annotation := fieldpath.NewSet(fieldpath.MakePathOrDie("metadata", "annotations", lastAppliedAnnotation))
	ownersBy := func(operation metav1.ManagedFieldsOperationType) sets.Set[string] {
		names := sets.New[string]()
		for _, entry := range csaupgrade.FindFieldsOwners(obj.GetManagedFields(), operation, annotation) {
			names.Insert(entry.Manager)
		}
		return names
	}
	manager := a.serverSideFieldManager()
	if manager == "kubectl" && len(ownersBy(metav1.ManagedFieldsOperationApply)) == 0 {
		meta := map[string]any{"name": obj.GetName(),
			"annotations": map[string]any{lastAppliedAnnotation: obj.GetAnnotations()[lastAppliedAnnotation]}}
		only := map[string]any{"apiVersion": d.raw["apiVersion"], "kind": d.raw["kind"], "metadata": meta}
		if obj, err = a.sendApply(d, only, lastAppliedFieldManager); err != nil {
			return nil, err
		}
	}
	earlier := ownersBy(metav1.ManagedFieldsOperationUpdate)
	for tries := 1; ; tries++ {
		patch, err := csaupgrade.UpgradeManagedFieldsPatch(obj, earlier, manager)
		if err != nil || patch == nil {
			return obj, err
		}
		_, err = a.sendPatch(d, &api.Request{Patch: patch, PatchType: types.JSONPatchType, FieldManager: manager})
		if err == nil {
			return a.sendApply(d, d.raw, manager)
		}
		if !apierrors.IsConflict(err) || tries == maxPatchRetries {
			return nil, err
		}
		at := &resourceInfo{resource: d.mapping.Resource, namespace: obj.GetNamespace(), name: obj.GetName()}
		if err := a.loadObject(at); err != nil {
			return nil, err
		}
		obj = at.object
	}
}

const conflictAdvice = `Please review the fields above--they currently have other managers. Here
are the ways you can resolve this warning:
* If you intend to manage all of these fields, please re-run the apply
  command with the ` + "`--force-conflicts`" + ` flag.
* If you do not intend to manage all of the fields, please edit your
  manifest to remove references to the fields that should keep their
  current managers.
* You may co-own fields by updating your manifest to match the existing
  value; in this case, you'll become the manager if the other manager(s)
  stop managing the field (remove it from their configuration).
See https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts`

// Retry parameters for a patch that fails with a conflict (pkg/cmd/apply/patcher.go).
const (
	maxPatchRetries         = 5
	patchTriesBeforeBackoff = 1
	patchRetryDelay         = time.Second
)

// patchWithRetry patches an existing object, retrying on conflicts. With --force, an object that cannot be patched is
// recreated.
func (a *applier) patchWithRetry(at *resourceInfo, d *manifestDocument) (next api.Object, unchanged bool, err error) {
	var patch []byte
	for try := 0; ; try++ {
		next, patch, err = a.patchOnce(at, d)
		if !apierrors.IsConflict(err) || try == maxPatchRetries {
			break
		}
		if try >= patchTriesBeforeBackoff {
			a.proc.Sleep(patchRetryDelay)
		}
		at.object = nil
		if err := a.loadObject(at); err != nil {
			return nil, false, err
		}
	}
	if err != nil && a.boolFlag("force") && (apierrors.IsConflict(err) || apierrors.IsInvalid(err)) {
		next, err = a.deleteAndCreate(at, d)
	}
	if err != nil {
		patchErr := addSourceToError("patching", d.file, err)
		return nil, false, addSourceToError(fmt.Sprintf("applying patch:\n%s\nto:\n%v\nfor:", patch, at), d.file, patchErr)
	}
	return next, string(patch) == "{}", nil
}

func (a *applier) patchOnce(at *resourceInfo, d *manifestDocument) (api.Object, []byte, error) {
	current := mustMarshal(a.toUnstructured(at.object).Object)
	lastApplied := []byte(at.object.GetAnnotations()[lastAppliedAnnotation])
	overwrite := !a.flags.Changed("overwrite") || a.boolFlag("overwrite") // default to true, because kubectl diff has no --overwrite flag
	patch, kind, err := threeWayPatch(at.resource, lastApplied, d.desiredJSON, current, overwrite)
	switch {
	case err != nil:
		return nil, nil, err
	case string(patch) == "{}":
		return at.object, patch, nil
	case a.dryRunMode == dryRunClient:
		next, err := patchLocally(at, kind, patch)
		return next, patch, err
	}
	next, err := a.patch(at, kind, patch, a.dryRunMode)
	return next, patch, err
}

// deleteAndCreate deletes an object that cannot be patched, waits until it is gone and creates the desired one.
func (a *applier) deleteAndCreate(at *resourceInfo, d *manifestDocument) (api.Object, error) {
	timeout, _ := a.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if err := a.deleter.delete(at); err != nil {
		return nil, err
	}
	if err := a.awaitGone(at, a.deadlineAfter(timeout)); err != nil {
		return nil, err
	}
	original := at.object.DeepCopyObject().(api.Object)
	created, err := a.createObject(at.resource, d.object, dryRunNone)
	if err != nil { // try to restore the original object
		original.SetResourceVersion("")
		original.SetDeletionTimestamp(nil)
		original.SetDeletionGracePeriodSeconds(nil)
		if _, failed := a.createObject(at.resource, original, dryRunNone); failed != nil {
			return nil, fmt.Errorf("An error occurred force-replacing the existing object with the newly provided one:\n\n%w."+
				"\n\nAdditionally, an error occurred attempting to restore the original object:\n\n%v", err, failed)
		}
	}
	return created, err
}

// threeWayPatch computes the patch that turns the current object into the modified one, given the last applied
// (original) configuration. Unless overwrite is true, it fails for a field of a built-in kind that someone else has changed.
func threeWayPatch(res *api.Resource, original, modified, current []byte, overwrite bool) ([]byte, types.PatchType, error) {
	empty := res.New()
	meta, err := strategicpatch.NewPatchMetaFromStruct(empty)
	if _, untyped := empty.(*unstructured.Unstructured); untyped || err != nil {
		patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch(original, modified, current)
		return patch, types.MergePatchType, err
	}
	patch, err := strategicpatch.CreateThreeWayMergePatch(original, modified, current, meta, overwrite)
	return patch, types.StrategicMergePatchType, err
}
