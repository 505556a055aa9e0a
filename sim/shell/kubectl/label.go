package kubectl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api"
)

// Models kubectl label and annotate (pkg/cmd/label/label.go, pkg/cmd/annotate/annotate.go, v0.36).

// labelOrAnnotationEditor is the state of one kubectl label or kubectl annotate.
type labelOrAnnotationEditor struct {
	*kubectl
	metadataKind          string // "label" or "annotation"
	dryRunMode            dryRun
	pairsToSet            map[string]string
	keysToRemove          []string
	singleObjectRequested bool
}

func (k *kubectl) runLabelOrAnnotate(args []string, what string) error {
	t := &labelOrAnnotationEditor{kubectl: k, metadataKind: what, pairsToSet: map[string]string{}}
	var err error
	if t.dryRunMode, err = k.dryRun(); err != nil {
		return err
	}
	resources, pairs, err := splitResourceAndKeyArgs(args, what)
	if err == nil {
		err = t.parsePairs(pairs)
	}
	if err == nil {
		err = t.validate(resources)
	}
	if err != nil {
		return err
	}
	files, _ := t.flags.GetStringSlice("filename") // cannot fail: the command defines this flag
	t.singleObjectRequested = len(resources) == 2 || len(files) == 1 || len(resources) == 1 && strings.Contains(resources[0], "/")
	if !t.singleObjectRequested && k.hasFlag("resource-version") {
		return errors.New("--resource-version may only be used with a single resource")
	}
	_, err = k.visitSelectedObjects(resources, false, t.update)
	return err
}

// parsePairs parses the KEY=VALUE and KEY- arguments.
func (e *labelOrAnnotationEditor) parsePairs(pairs []string) error {
	for _, pair := range pairs {
		key, value, sets := strings.Cut(pair, "=")
		switch {
		case !sets:
			e.keysToRemove = append(e.keysToRemove, strings.TrimSuffix(pair, "-"))
			continue
		case e.metadataKind == "label" && strings.Contains(value, "="):
			return fmt.Errorf("invalid label spec: %v", pair)
		case e.metadataKind == "label":
			if wrong := validation.IsValidLabelValue(value); len(wrong) > 0 {
				return fmt.Errorf("invalid label value: %q: %s", pair, strings.Join(wrong, ";"))
			}
		}
		e.pairsToSet[key] = value
	}
	var both []string
	for _, key := range e.keysToRemove {
		if _, found := e.pairsToSet[key]; found {
			both = append(both, key)
		}
	}
	switch {
	case len(both) == 0:
		return nil
	case e.metadataKind == "label":
		return errors.New("can not both modify and remove a label in the same command")
	}
	return fmt.Errorf("can not both modify and remove the following annotation(s) in the same command: %s",
		strings.Join(both, ", "))
}

func (e *labelOrAnnotationEditor) validate(resources []string) error {
	switch files := e.hasFlag("filename"); {
	case e.boolFlag("list") && e.hasFlag("output"):
		return errors.New("--list and --output may not be specified together")
	case e.boolFlag("all") && e.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case e.boolFlag("all") && e.hasFlag("field-selector"):
		return errors.New("cannot set --all and --field-selector at the same time")
	case e.boolFlag("local") && e.dryRunMode == dryRunServer:
		return errors.New("cannot specify --local and --dry-run=server - did you mean --dry-run=client?")
	case e.boolFlag("local") && len(resources) > 0:
		return errors.New("can only use local files by -f pod.yaml or --filename=pod.json when --local=true is set")
	case e.boolFlag("local") && !files:
		return errors.New("one or more files must be specified as -f pod.yaml or --filename=pod.json")
	case len(resources) == 0 && !files:
		return errors.New("one or more resources must be specified as <resource> <name> or <resource>/<name>")
	case len(e.pairsToSet) == 0 && len(e.keysToRemove) == 0 && !e.boolFlag("list"):
		return fmt.Errorf("at least one %s update is required", e.metadataKind)
	}
	return nil
}

// update sets and removes the labels or annotations of one object.
func (e *labelOrAnnotationEditor) update(at *resourceInfo) error {
	next := at.object.DeepCopyObject().(api.Object)
	now := maps.Clone(next.GetLabels())
	if e.metadataKind == "annotation" {
		now = maps.Clone(next.GetAnnotations())
	}
	if !e.boolFlag("overwrite") {
		if err := e.refuseOverwriting(now); err != nil {
			return err
		}
	}
	if now == nil {
		now = map[string]string{}
	}
	added, gone := false, false
	for key, value := range e.pairsToSet { // any order: each key is set independently
		old, found := now[key]
		added = added || !found || old != value
		now[key] = value
	}
	for _, key := range e.keysToRemove {
		_, found := now[key]
		gone = gone || found
		if !found && e.metadataKind == "label" && e.dryRunMode != dryRunClient && !e.boolFlag("local") && !e.boolFlag("list") {
			e.Printf("label %q not found.\n", key)
		}
		delete(now, key)
	}
	if e.boolFlag("list") { // the result is printed, but not stored
		e.printPairs(at, now)
		return nil
	}
	if e.metadataKind == "label" {
		next.SetLabels(now)
	} else {
		next.SetAnnotations(now)
	}
	e.recordChangeCause(next)
	return e.sendPatch(at, next, e.resultVerb(added, gone))
}

// verbNotLabeled is the result of a label command that changes nothing, and therefore sends no request.
const verbNotLabeled = "not labeled"

// resultVerb returns the word to print for an updated object, such as "labeled".
func (e *labelOrAnnotationEditor) resultVerb(added, gone bool) string {
	switch {
	case e.metadataKind == "annotation":
		return "annotated"
	case added && gone:
		return "modified"
	case added:
		return "labeled"
	case gone:
		return "unlabeled"
	}
	return verbNotLabeled
}

func (e *labelOrAnnotationEditor) sendPatch(at *resourceInfo, next api.Object, done string) error {
	if e.dryRunMode == dryRunClient || e.boolFlag("local") || done == verbNotLabeled {
		return e.printResult(next, done, e.dryRunMode)
	}
	if version := e.stringFlag("resource-version"); version != "" {
		next.SetResourceVersion(version)
	}
	patch, err := jsonpatch.CreateMergePatch(encodeJSON(at.object), encodeJSON(next))
	if err != nil {
		return err
	}
	sent, err := e.patch(at, types.MergePatchType, patch, e.dryRunMode)
	if err != nil {
		return err
	}
	return e.printResult(sent, done, e.dryRunMode)
}

// refuseOverwriting returns an error if a key already has a different value.
func (e *labelOrAnnotationEditor) refuseOverwriting(now map[string]string) error {
	var problems []error
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(e.pairsToSet)) {
		value, found := now[key]
		if !found || value == e.pairsToSet[key] || e.metadataKind == "annotation" && key == changeCauseAnnotation {
			continue
		}
		problems = append(problems, fmt.Errorf("'%s' already has a value (%s), and --overwrite is false", key, value))
		texts = append(texts, fmt.Sprintf("'%s' already has a value (%s)", key, value))
	}
	if e.metadataKind == "annotation" && len(texts) > 0 {
		return fmt.Errorf("--overwrite is false but found the following declared annotation(s): %s",
			strings.Join(texts, "; "))
	}
	return utilerrors.NewAggregate(problems)
}

func (e *labelOrAnnotationEditor) printPairs(at *resourceInfo, now map[string]string) {
	indent := ""
	if !e.singleObjectRequested {
		indent = " "
		e.Printf("Listing %ss for %s.%s/%s:\n", e.metadataKind, at.resource.GVK.Kind, at.resource.GVK.Group, at.name)
	}
	for _, key := range slices.Sorted(maps.Keys(now)) { // the real kubectl prints these in random map order
		e.Printf("%s%s=%s\n", indent, key, now[key])
	}
}

// changeCauseAnnotation is the annotation that rollout history shows as CHANGE-CAUSE.
const changeCauseAnnotation = "kubernetes.io/change-cause"

// recordChangeCause stores the command line in the object's change-cause annotation if --record is set (cli-runtime
// pkg/genericclioptions/record_flags.go, v0.36).
func (k *kubectl) recordChangeCause(obj api.Object) {
	if k.changeCauseCommandLine == "" {
		return
	}
	annotations := maps.Clone(obj.GetAnnotations())
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[changeCauseAnnotation] = k.changeCauseCommandLine
	obj.SetAnnotations(annotations)
}

// recordChangeCauseInDocument is like recordChangeCause, for an object read from a file.
func (k *kubectl) recordChangeCauseInDocument(d *manifestDocument) {
	if k.changeCauseCommandLine != "" {
		k.recordChangeCause(d.object)
		ensureAnnotations(d.raw)[changeCauseAnnotation] = k.changeCauseCommandLine
	}
}

// patchChangeCause is like recordChangeCause, but patches an object that has already been changed. Errors are ignored.
func (k *kubectl) patchChangeCause(at *resourceInfo, dry dryRun) {
	if k.changeCauseCommandLine != "" && dry == dryRunNone {
		patch := mustMarshal(map[string]any{"metadata": map[string]any{"annotations": map[string]any{changeCauseAnnotation: k.changeCauseCommandLine}}})
		_, _ = k.patch(at, types.MergePatchType, patch, dry)
	}
}
