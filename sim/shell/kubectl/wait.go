package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl wait (pkg/cmd/wait, v0.36): all objects share one timeout.

// maxWaitTime is the timeout that kubectl uses for an unlimited wait: one week.
const maxWaitTime = 7 * 24 * time.Hour

// waiter is the state of one kubectl wait.
type waiter struct {
	*kubectl
	timeout       time.Duration
	deadline      sim.Time
	checks        []waitCheck
	conditionArgs []string
}

// waitCheck is one parsed --for value: deletion, creation, or a condition on the object's state.
type waitCheck struct {
	kind  string // "delete", "create" or "state"
	isMet func(obj *unstructured.Unstructured) (bool, error)
}

func runWait(k *kubectl, args []string) error {
	w := &waiter{kubectl: k}
	w.conditionArgs = k.stringArrayFlag("for")
	w.timeout, _ = k.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if err := w.parseConditions(); err != nil {
		return err
	}
	if w.timeout < 0 {
		w.timeout = maxWaitTime
	}
	w.deadline = k.proc.Now().Add(w.timeout)
	if w.hasCheckOfKind("create") {
		if err := w.awaitCreation(args); err != nil {
			return err
		}
	}
	visited, err := w.visitAll(args)
	if err == nil && visited == 0 && !w.hasCheckOfKind("delete") {
		return errors.New("no matching resources found")
	}
	return err
}

func (w *waiter) hasCheckOfKind(kind string) bool {
	return slices.ContainsFunc(w.checks, func(c waitCheck) bool { return c.kind == kind })
}

// visitAll waits for each selected object in turn. With --for=delete, an object that does not exist counts as deleted.
func (w *waiter) visitAll(args []string) (int, error) {
	found, err := w.selectObjects(args, false)
	if err != nil {
		return 0, err
	}
	if w.hasCheckOfKind("delete") {
		found = slices.DeleteFunc(found, func(at *resourceInfo) bool { return api.IsNotFound(w.loadObject(at)) })
	}
	return w.visitResourceInfos(found, w.wait)
}

func (w *waiter) parseConditions() error {
	if n := len(w.conditionArgs); n > 1 && !w.clientRelease().Kubectl.WaitTakesMultipleConditions {
		w.conditionArgs = w.conditionArgs[n-1:] // In this release --for takes a single value, so the last one wins.
	}
	for _, text := range w.conditionArgs {
		var check waitCheck
		var err error
		name, isCondition := strings.CutPrefix(text, "condition=")
		path, isPath := strings.CutPrefix(text, "jsonpath=")
		switch lower := strings.ToLower(text); {
		case lower == "delete", lower == "create":
			check.kind = lower
		case isCondition:
			check = parseConditionCheck(name)
		case isPath:
			check, err = parseJSONPathCheck(path)
		default:
			return fmt.Errorf("unrecognized condition: %q", text)
		}
		if err != nil {
			return err
		}
		w.checks = append(w.checks, check)
	}
	if len(w.checks) == 0 && !w.clientRelease().Kubectl.WaitTakesMultipleConditions {
		return errors.New("unrecognized condition: \"\"")
	}
	if len(w.checks) == 0 {
		return fmt.Errorf("unrecognized condition: %q", w.conditionArgs)
	}
	return nil
}

// parseConditionCheck parses the NAME or NAME=VALUE of --for=condition.
func parseConditionCheck(text string) waitCheck {
	name, value, given := strings.Cut(text, "=")
	if !given {
		value = "true"
	}
	return waitCheck{kind: "state", isMet: func(obj *unstructured.Unstructured) (bool, error) {
		conditions, _, err := unstructured.NestedSlice(obj.Object, "status", "conditions")
		if err != nil {
			return false, err
		}
		for _, c := range conditions {
			condition, _ := c.(map[string]any)
			kind, _ := condition["type"].(string)
			status, found := condition["status"].(string)
			if !found || !strings.EqualFold(kind, name) {
				continue
			}
			observed, known := condition["observedGeneration"].(int64)
			if !known {
				observed, known, _ = unstructured.NestedInt64(obj.Object, "status", "observedGeneration")
			}
			return (!known || observed >= obj.GetGeneration()) && strings.EqualFold(status, value), nil
		}
		return false, nil
	}}
}

// parseJSONPathCheck parses the {PATH} or {PATH}=VALUE of --for=jsonpath. It does not split at "==", which is a JSONPath operator.
func parseJSONPathCheck(text string) (waitCheck, error) {
	const mark = "\x00"
	parts := strings.Split(strings.ReplaceAll(text, "==", mark), "=")
	for i := range parts {
		parts[i] = strings.ReplaceAll(parts[i], mark, "==")
	}
	if len(parts) > 2 {
		return waitCheck{}, errors.New("jsonpath wait format must be --for=jsonpath='{.status.readyReplicas}'=3 or " +
			"--for=jsonpath='{.status.readyReplicas}'")
	}
	wanted := ""
	if len(parts) == 2 {
		wanted = strings.Trim(parts[1], `'"`)
		if wanted == "" {
			return waitCheck{}, errors.New("jsonpath wait has to have a value after equal sign, like " +
				"--for=jsonpath='{.status.readyReplicas}'=3")
		}
	}
	matches, err := output.JSONPathMatcher(parts[0], wanted)
	return waitCheck{kind: "state", isMet: func(obj *unstructured.Unstructured) (bool, error) {
		return matches(obj.Object)
	}}, err
}

// awaitCreation polls twice a second until all named objects exist, or until at least one object matches the selector.
func (w *waiter) awaitCreation(args []string) error {
	for {
		visited, err := w.visitSelectedObjects(args, false, func(*resourceInfo) error { return nil })
		switch {
		case err != nil && !api.IsNotFound(err):
			return err
		case err == nil && visited > 0:
			return nil
		case w.proc.Now().Add(time.Second/2) > w.deadline:
			w.proc.Sleep(w.deadline.Sub(w.proc.Now()))
			return errTimedOut
		}
		w.proc.Sleep(time.Second / 2)
	}
}

// wait blocks until an object satisfies all --for conditions.
func (w *waiter) wait(at *resourceInfo) error {
	for _, check := range w.checks {
		obj := at.object
		var err error
		switch check.kind {
		case "delete":
			err = w.awaitDeletion(at)
		case "state":
			obj, err = w.awaitState(at, check)
		}
		if errors.Is(err, errTimedOut) {
			if at.resource.Definition != nil && at.object != nil && at.resource.UnmodeledWarningFor(at.object) != "" &&
				!controlplane.HasOperator(w.proc.Kernel(), at.resource.GVK.GroupKind()) {
				w.warn(at.resource.UnmodeledWarningFor(at.object))
			}
			return fmt.Errorf("%w on %s/%s", errTimedOut, at.resource.Plural, at.name)
		}
		if err != nil {
			return err
		}
		if err := w.printResult(obj, "condition met", dryRunNone); err != nil {
			return err
		}
	}
	return nil
}

func (w *waiter) awaitState(at *resourceInfo, check waitCheck) (api.Object, error) {
	if w.timeout == 0 {
		met, err := check.isMet(w.toUnstructured(at.object))
		if err == nil && !met {
			err = fmt.Errorf("condition not met for %s/%s", at.resource.Plural, at.name)
		}
		return at.object, err
	}
	state := at.object
	f := objectConditionWaiter{kubectl: w.kubectl, object: at, deadline: w.deadline,
		onAbsent: func() (bool, error) { return true, w.notFoundError(at) },
		onEvent: func(e api.WatchEvent) (bool, error) {
			if e.Type == api.Deleted {
				return false, nil
			}
			state = e.Object
			return check.isMet(w.toUnstructured(e.Object))
		}}
	if w.proc.Now() >= w.deadline {
		return nil, errTimedOut
	}
	return state, f.run()
}

// notFoundError returns the server's error for an object that no longer exists.
func (w *waiter) notFoundError(at *resourceInfo) error {
	gone := *at
	gone.object = nil
	return w.loadObject(&gone)
}

func (w *waiter) awaitDeletion(at *resourceInfo) error {
	if w.timeout == 0 {
		return fmt.Errorf("condition not met for %s/%s", at.resource.Plural, at.name)
	}
	return w.awaitGone(at, w.deadline)
}

// awaitGone waits until an object is gone or has been replaced by another of the same name.
func (k *kubectl) awaitGone(at *resourceInfo, deadline sim.Time) error {
	f := objectConditionWaiter{kubectl: k, object: at, deadline: deadline, onAbsent: func() (bool, error) { return true, nil },
		onEvent: func(e api.WatchEvent) (bool, error) {
			return e.Type == api.Deleted || at.object != nil && e.Object.GetUID() != at.object.GetUID(), nil
		}}
	// The real kubectl always gets the object before listing. That matters only if the user lacks permission to list, so ksim sends the Get
	// only in that case.
	f.onForbidden = func() (bool, error) {
		resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: at.resource, Namespace: at.namespace, Name: at.name})
		if api.IsNotFound(err) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		return f.onEvent(api.WatchEvent{Type: api.Modified, Object: resp.Object})
	}
	return f.run()
}
