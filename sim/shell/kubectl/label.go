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

// tagger is the state of one kubectl label or kubectl annotate.
type tagger struct {
	*kubectl
	what    string // "label" or "annotation"
	dry     dryRun
	set     map[string]string
	removed []string
	single  bool
}

func (k *kubectl) runLabelOrAnnotate(args []string, what string) error {
	t := &tagger{kubectl: k, what: what, set: map[string]string{}}
	var err error
	if t.dry, err = k.dryRun(); err != nil {
		return err
	}
	resources, pairs, err := splitResourcesAndPairs(args, what)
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
	t.single = len(resources) == 2 || len(files) == 1 || len(resources) == 1 && strings.Contains(resources[0], "/")
	if !t.single && k.hasFlag("resource-version") {
		return errors.New("--resource-version may only be used with a single resource")
	}
	_, err = k.visit(resources, false, t.update)
	return err
}

// parsePairs parses the KEY=VALUE and KEY- arguments.
func (t *tagger) parsePairs(pairs []string) error {
	for _, pair := range pairs {
		key, value, sets := strings.Cut(pair, "=")
		switch {
		case !sets:
			t.removed = append(t.removed, strings.TrimSuffix(pair, "-"))
			continue
		case t.what == "label" && strings.Contains(value, "="):
			return fmt.Errorf("invalid label spec: %v", pair)
		case t.what == "label":
			if wrong := validation.IsValidLabelValue(value); len(wrong) > 0 {
				return fmt.Errorf("invalid label value: %q: %s", pair, strings.Join(wrong, ";"))
			}
		}
		t.set[key] = value
	}
	var both []string
	for _, key := range t.removed {
		if _, found := t.set[key]; found {
			both = append(both, key)
		}
	}
	switch {
	case len(both) == 0:
		return nil
	case t.what == "label":
		return errors.New("can not both modify and remove a label in the same command")
	}
	return fmt.Errorf("can not both modify and remove the following annotation(s) in the same command: %s",
		strings.Join(both, ", "))
}

func (t *tagger) validate(resources []string) error {
	switch files := t.hasFlag("filename"); {
	case t.boolFlag("list") && t.hasFlag("output"):
		return errors.New("--list and --output may not be specified together")
	case t.boolFlag("all") && t.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case t.boolFlag("all") && t.hasFlag("field-selector"):
		return errors.New("cannot set --all and --field-selector at the same time")
	case t.boolFlag("local") && t.dry == dryServer:
		return errors.New("cannot specify --local and --dry-run=server - did you mean --dry-run=client?")
	case t.boolFlag("local") && len(resources) > 0:
		return errors.New("can only use local files by -f pod.yaml or --filename=pod.json when --local=true is set")
	case t.boolFlag("local") && !files:
		return errors.New("one or more files must be specified as -f pod.yaml or --filename=pod.json")
	case len(resources) == 0 && !files:
		return errors.New("one or more resources must be specified as <resource> <name> or <resource>/<name>")
	case len(t.set) == 0 && len(t.removed) == 0 && !t.boolFlag("list"):
		return fmt.Errorf("at least one %s update is required", t.what)
	}
	return nil
}

// update sets and removes the labels or annotations of one object.
func (t *tagger) update(at *resourceInfo) error {
	next := at.object.DeepCopyObject().(api.Object)
	now := maps.Clone(next.GetLabels())
	if t.what == "annotation" {
		now = maps.Clone(next.GetAnnotations())
	}
	if t.boolFlag("list") {
		t.printPairs(at, now)
		return nil
	}
	if !t.boolFlag("overwrite") {
		if err := t.refuseOverwriting(now); err != nil {
			return err
		}
	}
	if now == nil {
		now = map[string]string{}
	}
	added, gone := false, false
	for key, value := range t.set { // any order: each key is set independently
		old, found := now[key]
		added = added || !found || old != value
		now[key] = value
	}
	for _, key := range t.removed {
		_, found := now[key]
		gone = gone || found
		if !found && t.what == "label" && t.dry != dryClient && !t.boolFlag("local") {
			t.Printf("label %q not found.\n", key)
		}
		delete(now, key)
	}
	if t.what == "label" {
		next.SetLabels(now)
	} else {
		next.SetAnnotations(now)
	}
	t.record(next)
	return t.send(at, next, t.operation(added, gone))
}

// operation returns the word to print for an updated object, such as "labeled".
func (t *tagger) operation(added, gone bool) string {
	switch {
	case t.what == "annotation":
		return "annotated"
	case added && gone:
		return "modified"
	case added:
		return "labeled"
	case gone:
		return "unlabeled"
	}
	return "not labeled"
}

func (t *tagger) send(at *resourceInfo, next api.Object, done string) error {
	if t.dry == dryClient || t.boolFlag("local") || done == "not labeled" {
		return t.printResult(next, done, t.dry)
	}
	if version := t.stringFlag("resource-version"); version != "" {
		next.SetResourceVersion(version)
	}
	patch, err := jsonpatch.CreateMergePatch(encodeJSON(at.object), encodeJSON(next))
	if err != nil {
		return err
	}
	sent, err := t.patch(at, types.MergePatchType, patch, t.dry)
	if err != nil {
		return err
	}
	return t.printResult(sent, done, t.dry)
}

// refuseOverwriting returns an error if a key already has a different value.
func (t *tagger) refuseOverwriting(now map[string]string) error {
	var problems []error
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(t.set)) {
		value, found := now[key]
		if !found || value == t.set[key] || t.what == "annotation" && key == changeCause {
			continue
		}
		problems = append(problems, fmt.Errorf("'%s' already has a value (%s), and --overwrite is false", key, value))
		texts = append(texts, fmt.Sprintf("'%s' already has a value (%s)", key, value))
	}
	if t.what == "annotation" && len(texts) > 0 {
		return fmt.Errorf("--overwrite is false but found the following declared annotation(s): %s",
			strings.Join(texts, "; "))
	}
	return utilerrors.NewAggregate(problems)
}

func (t *tagger) printPairs(at *resourceInfo, now map[string]string) {
	indent := ""
	if !t.single {
		indent = " "
		t.Printf("Listing %ss for %s.%s/%s:\n", t.what, at.resource.GVK.Kind, at.resource.GVK.Group, at.name)
	}
	for _, key := range slices.Sorted(maps.Keys(now)) { // the real kubectl prints these in random map order
		t.Printf("%s%s=%s\n", indent, key, now[key])
	}
}

// changeCause is the annotation that rollout history shows as CHANGE-CAUSE.
const changeCause = "kubernetes.io/change-cause"

// record stores the command line in the object's change-cause annotation if --record is set (cli-runtime
// pkg/genericclioptions/record_flags.go, v0.36).
func (k *kubectl) record(obj api.Object) {
	if k.recordedCommand == "" {
		return
	}
	annotations := maps.Clone(obj.GetAnnotations())
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[changeCause] = k.recordedCommand
	obj.SetAnnotations(annotations)
}

// recordIn is like record, for an object read from a file.
func (k *kubectl) recordIn(d *document) {
	if k.recordedCommand != "" {
		k.record(d.object)
		ensureAnnotations(d.raw)[changeCause] = k.recordedCommand
	}
}

// recordAfter is like record, but patches an object that has already been changed. Errors are ignored.
func (k *kubectl) recordAfter(at *resourceInfo, dry dryRun) {
	if k.recordedCommand != "" && dry == dryNone {
		patch := mustMarshal(map[string]any{"metadata": map[string]any{"annotations": map[string]any{changeCause: k.recordedCommand}}})
		_, _ = k.patch(at, types.MergePatchType, patch, dry)
	}
}
