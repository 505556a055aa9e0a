package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api"
)

// Models kubectl taint (pkg/cmd/taint, v0.36).

// taintChange holds the taints that kubectl taint adds to and removes from each node.
type taintChange struct {
	add, remove []corev1.Taint
	overwrite   bool
}

func runTaint(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	var resources, specs []string
	for _, s := range args {
		switch taint := strings.ContainsAny(s, "=:") || strings.HasSuffix(s, "-"); {
		case taint:
			specs = append(specs, s)
		case len(specs) > 0:
			return fmt.Errorf("all resources must be specified before taint changes: %s", s)
		default:
			resources = append(resources, s)
		}
	}
	switch {
	case len(resources) == 0:
		return errors.New("one or more resources must be specified as <resource> <name>")
	case len(specs) == 0:
		return errors.New("at least one taint update is required")
	}
	t, err := parseTaints(specs)
	if err != nil {
		return usageErrorWithHelpf("taint", "%v", err)
	}
	t.overwrite = k.boolFlag("overwrite")
	if err := k.checkTaint(resources, t); err != nil {
		return err
	}
	_, err = k.visitSelectedObjects(resources, false, func(at *resourceInfo) error {
		node, isNode := at.object.(*corev1.Node)
		if !isNode {
			return fmt.Errorf("invalid resource type %s, only node types are supported", at.resource.Plural)
		}
		next := node.DeepCopy()
		done, err := t.apply(next)
		if err != nil {
			return err
		}
		patch, err := strategicpatch.CreateTwoWayMergePatch(encodeJSON(node), encodeJSON(next), next)
		var sent api.Object = next
		if err == nil && dry != dryRunClient {
			sent, err = k.patch(at, types.StrategicMergePatchType, patch, dry)
		}
		if err != nil {
			return err
		}
		return k.printResult(sent, done, dry)
	})
	return err
}

func (k *kubectl) checkTaint(resources []string, t *taintChange) error {
	kind, _, _ := strings.Cut(resources[0], "/")
	res, err := k.resourceOf(kind)
	if err != nil {
		return err
	}
	if res != api.Nodes {
		return fmt.Errorf("invalid resource type %s, only node types are supported", strings.ToLower(resources[0]))
	}
	var both []string
	for _, a := range t.add {
		for _, r := range t.remove {
			if a.Key == r.Key && (r.Effect == "" || a.Effect == r.Effect) {
				both = append(both, fmt.Sprintf("%s=%s", r.Key, r.Effect))
			}
		}
	}
	selected := k.boolFlag("all") || k.hasFlag("selector")
	switch {
	case len(both) > 0:
		return fmt.Errorf("can not both modify and remove the following taint(s) in the same command: %s",
			strings.Join(both, ", "))
	case k.boolFlag("all") && k.hasFlag("selector"):
		return errors.New("setting 'all' parameter with a non empty selector is prohibited")
	case !selected && len(resources) < 2:
		return errors.New("at least one resource name must be specified since 'all' parameter is not set")
	}
	return nil
}

// parseTaints parses KEY=VALUE:EFFECT, KEY:EFFECT, KEY:EFFECT- and KEY-.
func parseTaints(specs []string) (*taintChange, error) {
	t := &taintChange{}
	for _, spec := range specs {
		bare, removes := strings.CutSuffix(spec, "-")
		taint, err := parseTaint(bare)
		switch {
		case err != nil:
			return nil, err
		case removes:
			t.remove = append(t.remove, corev1.Taint{Key: taint.Key, Effect: taint.Effect})
			continue
		case taint.Effect == "":
			return nil, fmt.Errorf("invalid taint spec: %v", spec)
		case slices.ContainsFunc(t.add, func(other corev1.Taint) bool { return taint.MatchTaint(&other) }):
			return nil, fmt.Errorf("duplicated taints with the same key and effect: %v", taint)
		}
		t.add = append(t.add, taint)
	}
	return t, nil
}

func parseTaint(spec string) (corev1.Taint, error) {
	var taint corev1.Taint
	parts := strings.Split(spec, ":")
	invalid := fmt.Errorf("invalid taint spec: %v", spec)
	if len(parts) > 2 {
		return taint, invalid
	}
	taint.Key = parts[0]
	if len(parts) == 2 {
		taint.Effect = corev1.TaintEffect(parts[1])
		switch taint.Effect {
		case corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute:
		default:
			return taint, fmt.Errorf("invalid taint effect: %v, unsupported taint effect", taint.Effect)
		}
		taint.Key, taint.Value, _ = strings.Cut(parts[0], "=")
		if strings.Contains(taint.Value, "=") {
			return taint, invalid
		}
		if wrong := validation.IsValidLabelValue(taint.Value); len(wrong) > 0 {
			return taint, fmt.Errorf("%w, %s", invalid, strings.Join(wrong, "; "))
		}
	}
	if wrong := validation.IsQualifiedName(taint.Key); len(wrong) > 0 {
		return taint, fmt.Errorf("%w, %s", invalid, strings.Join(wrong, "; "))
	}
	return taint, nil
}

// apply updates a node's taints and returns the operation to print, such as "tainted".
func (t *taintChange) apply(node *corev1.Node) (done string, err error) {
	var existing []string
	taints := slices.Clone(t.add)
	for i := range node.Spec.Taints {
		old := &node.Spec.Taints[i]
		if slices.ContainsFunc(t.add, func(new corev1.Taint) bool { return new.MatchTaint(old) }) {
			existing = append(existing, old.Key)
			continue
		}
		taints = append(taints, *old)
	}
	if len(existing) > 0 && !t.overwrite {
		return "", fmt.Errorf("node %s already has %v taint(s) with same effect(s) and --overwrite is false", node.Name,
			strings.Join(existing, ","))
	}
	added := len(taints) != len(node.Spec.Taints)
	removed := false
	var problems []error
	for i := range t.remove {
		r := &t.remove[i]
		before := len(taints)
		taints = slices.DeleteFunc(taints, func(old corev1.Taint) bool {
			return old.Key == r.Key && (r.Effect == "" || old.Effect == r.Effect)
		})
		removed = len(taints) != before
		if !removed {
			problems = append(problems, fmt.Errorf("taint %q not found", r.ToString()))
		}
	}
	node.Spec.Taints = taints
	done = "untainted"
	if added {
		done = "tainted"
	}
	if added && removed || t.overwrite {
		done = "modified"
	}
	return done, utilerrors.NewAggregate(problems)
}
