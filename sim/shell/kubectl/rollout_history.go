package kubectl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"text/tabwriter"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"ksim/sim/api"
	"ksim/sim/shell/kubectl/describe"
)

// Models kubectl rollout history and undo (pkg/cmd/rollout, pkg/polymorphichelpers/history.go and rollback.go, v0.36):
// a Deployment's revisions are its ReplicaSets, and those of other workloads are ControllerRevisions.

// revision is one entry in a workload's rollout history.
type revision struct {
	number      int64
	changeCause string
	template    *corev1.PodTemplateSpec
	object      api.Object // the ReplicaSet or ControllerRevision that stores the revision
}

const revisionAnnotation = "deployment.kubernetes.io/revision"

func revisionOf(obj api.Object) (int64, error) {
	return strconv.ParseInt(obj.GetAnnotations()[revisionAnnotation], 10, 64)
}

// revisions fetches the revisions of a workload, oldest first.
func (k *kubectl) revisions(at *resourceInfo) ([]revision, error) {
	held := api.ControllerRevisions
	selector := podSelectorOf(at.object)
	if at.resource == api.Deployments {
		held = api.ReplicaSets
	}
	byLabel, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return nil, err
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.List, Resource: held, Namespace: at.namespace, LabelSelector: byLabel})
	if err != nil {
		return nil, err
	}
	var all []revision
	for _, item := range resp.Items {
		if !metav1.IsControlledBy(item, at.object) {
			continue
		}
		r := revision{changeCause: item.GetAnnotations()[changeCauseAnnotation], object: item}
		switch item := item.(type) {
		case *appsv1.ReplicaSet:
			if r.number, err = revisionOf(item); err != nil {
				continue
			}
			r.template = &item.Spec.Template
		case *appsv1.ControllerRevision:
			if r.template, err = podTemplateAtRevision(at.object, item); err != nil {
				return nil, fmt.Errorf("unable to parse history %s", item.Name)
			}
			r.number = item.Revision
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b revision) int { return int(a.number - b.number) })
	return all, nil
}

func podSelectorOf(obj api.Object) *metav1.LabelSelector {
	switch obj := obj.(type) {
	case *appsv1.Deployment:
		return obj.Spec.Selector
	case *appsv1.DaemonSet:
		return obj.Spec.Selector
	case *appsv1.StatefulSet:
		return obj.Spec.Selector
	case *appsv1.ReplicaSet:
		return obj.Spec.Selector
	}
	return nil
}

// podTemplateAtRevision returns the pod template that a DaemonSet or StatefulSet had at the given revision.
func podTemplateAtRevision(obj api.Object, r *appsv1.ControllerRevision) (*corev1.PodTemplateSpec, error) {
	text, err := strategicpatch.StrategicMergePatch(encodeJSON(obj), r.Data.Raw, obj)
	if err != nil {
		return nil, err
	}
	older, err := decodeAs(obj, text)
	if err != nil {
		return nil, err
	}
	return podTemplateOf(older), nil
}

// podTemplateOf returns a workload's pod template, or nil if it has none.
func podTemplateOf(obj api.Object) *corev1.PodTemplateSpec {
	switch obj := obj.(type) {
	case *appsv1.Deployment:
		return &obj.Spec.Template
	case *appsv1.DaemonSet:
		return &obj.Spec.Template
	case *appsv1.StatefulSet:
		return &obj.Spec.Template
	case *appsv1.ReplicaSet:
		return &obj.Spec.Template
	}
	return nil
}

func hasRolloutHistory(at *resourceInfo) bool {
	return at.resource == api.Deployments || at.resource == api.DaemonSets || at.resource == api.StatefulSets
}

func rolloutHistory(k *kubectl, args []string) error {
	number, _ := k.flags.GetInt64("revision") // cannot fail: the command defines this flag
	_, err := k.visitSelectedObjects(args, true, func(at *resourceInfo) error {
		if !hasRolloutHistory(at) {
			return fmt.Errorf("no history viewer has been implemented for %q", at.resource.GVK.GroupKind())
		}
		all, err := k.revisions(at)
		if err != nil {
			return err
		}
		chosen := slices.IndexFunc(all, func(r revision) bool { return r.number == number })
		switch {
		case number > 0 && chosen < 0:
			return errors.New("unable to find the specified revision")
		case k.hasFlag("output"):
			return k.printRevisions(all, number)
		case number > 0:
			return k.printResult(at.object, fmt.Sprintf("with revision #%d\n%s", number,
				describe.PodTemplate(all[chosen].templateForHistory(), k.clientRelease())), dryRunNone)
		}
		return k.printResult(at.object, "\n"+revisionTable(all), dryRunNone)
	})
	return err
}

// templateForHistory returns the template as rollout history shows it. For a ReplicaSet, the change cause is added as
// an annotation (DeploymentHistoryViewer).
func (r *revision) templateForHistory() *corev1.PodTemplateSpec {
	if _, ofDeployment := r.object.(*appsv1.ReplicaSet); !ofDeployment || r.changeCause == "" {
		return r.template
	}
	t := r.template.DeepCopy()
	metav1.SetMetaDataAnnotation(&t.ObjectMeta, changeCauseAnnotation, r.changeCause)
	return t
}

// printRevisions prints the given revision, or all if number is 0, in the format selected by -o.
func (k *kubectl) printRevisions(all []revision, number int64) error {
	printer, err := k.outputFormat().Printer()
	for _, r := range all {
		if err == nil && (number == 0 || r.number == number) {
			err = printer.PrintObj(k.toUnstructured(r.object), k.Stdout)
		}
	}
	return err
}

func revisionTable(all []revision) string {
	if len(all) == 0 {
		return "No rollout history found."
	}
	var text bytes.Buffer
	w := tabwriter.NewWriter(&text, 0, 8, 2, ' ', 0) // the settings of tabbedString in kubectl's history.go
	fmt.Fprintf(w, "REVISION\tCHANGE-CAUSE\n")
	for _, r := range all {
		cause := r.changeCause
		if cause == "" {
			cause = "<none>"
		}
		fmt.Fprintf(w, "%d\t%s\n", r.number, cause)
	}
	w.Flush()
	return text.String()
}

func rolloutUndo(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	to, _ := k.flags.GetInt64("to-revision") // cannot fail: the command defines this flag
	_, err = k.visitSelectedObjects(args, true, func(at *resourceInfo) error {
		if _, applied := at.object.GetAnnotations()[lastAppliedAnnotation]; applied && k.clientRelease().Kubectl.UndoWarnsAboutApply {
			k.Failf(0, "Warning: resource %s/%s was previously managed with 'kubectl apply'. Rolling back will not update the "+
				"%s annotation, which may cause unexpected behavior on future 'kubectl apply' operations. Consider using 'kubectl "+
				"apply' with your previous configuration file instead.", at.resource.Plural, at.name, lastAppliedAnnotation)
		}
		if !hasRolloutHistory(at) {
			return fmt.Errorf("no rollbacker has been implemented for %q", at.resource.GVK.GroupKind())
		}
		done, err := k.rollBack(at, to, dry)
		if err != nil {
			return err
		}
		return k.printResult(at.object, done, dry)
	})
	return err
}

// rollBack restores a workload's template from revision to, where 0 means the previous revision.
func (k *kubectl) rollBack(at *resourceInfo, to int64, dry dryRun) (done string, err error) {
	all, err := k.revisions(at)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(all, func(r revision) bool { return r.number == to })
	d, isDeployment := at.object.(*appsv1.Deployment)
	switch {
	case to == 0 && len(all) < 2 && isDeployment:
		return "", fmt.Errorf("no rollout history found for deployment %q", at.name)
	case to == 0 && len(all) < 2:
		return "", errors.New("no last revision to roll back to")
	case to == 0:
		i = len(all) - 2
	case i < 0:
		return "", fmt.Errorf("unable to find specified revision %v in history", to)
	}
	r := &all[i]
	switch {
	case dry == dryRunClient && isDeployment:
		return describe.PodTemplate(r.template, k.clientRelease()), nil
	case dry == dryRunClient:
		return "will roll back to " + describe.PodTemplate(r.template, k.clientRelease()), nil
	case isDeployment && d.Spec.Paused:
		return "", errors.New("you cannot rollback a paused deployment; resume it first with 'kubectl rollout resume' and " +
			"try again")
	case sameTemplate(r.template, podTemplateOf(at.object)):
		return fmt.Sprintf("skipped rollback (current template already matches revision %d)", to), nil
	}
	kind, patch := types.StrategicMergePatchType, []byte(nil)
	if isDeployment {
		kind, patch = types.JSONPatchType, deploymentRollbackPatch(d, r)
	} else {
		patch = r.object.(*appsv1.ControllerRevision).Data.Raw
	}
	if _, err := k.patch(at, kind, patch, dry); err != nil {
		return "", fmt.Errorf("failed restoring revision %d: %v", to, err)
	}
	return "rolled back", nil
}

// sameTemplate reports whether two pod templates are equal, ignoring the pod-template-hash label.
func sameTemplate(a, b *corev1.PodTemplateSpec) bool {
	a, b = withoutPodTemplateHash(a), withoutPodTemplateHash(b)
	return apiequality.Semantic.DeepEqual(a, b)
}

func withoutPodTemplateHash(t *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t = t.DeepCopy()
	delete(t.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	return t
}

// deploymentRollbackPatch returns a patch that restores a revision's template and annotations. The annotations managed by the
// controller and by apply are preserved.
func deploymentRollbackPatch(d *appsv1.Deployment, r *revision) []byte {
	annotations := map[string]string{}
	kept := []string{lastAppliedAnnotation, revisionAnnotation, "deployment.kubernetes.io/revision-history",
		"deployment.kubernetes.io/desired-replicas", "deployment.kubernetes.io/max-replicas", appsv1.DeprecatedRollbackTo}
	maps.Copy(annotations, r.object.GetAnnotations())
	for _, key := range kept {
		delete(annotations, key)
		if value, found := d.Annotations[key]; found {
			annotations[key] = value
		}
	}
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/spec/template", "value": withoutPodTemplateHash(r.template)},
		{"op": "replace", "path": "/metadata/annotations", "value": annotations},
	})
	if err != nil {
		panic(err) // cannot fail: API objects are always serializable
	}
	return patch
}
