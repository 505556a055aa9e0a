package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
)

// Models kubectl delete (pkg/cmd/delete/delete.go, v0.36): it first deletes all objects and then waits until they are
// gone. Leaves out: --raw, --interactive.

// deleter is the state of one kubectl delete.
type deleter struct {
	*kubectl
	dryRunMode         dryRun
	gracePeriodSeconds int64 // the grace period in seconds; negative means each object's default
	cascadePolicy      metav1.DeletionPropagation
}

func runDelete(k *kubectl, args []string) error {
	d := &deleter{kubectl: k}
	var err error
	if err = d.readGracePeriod(); err != nil {
		return err
	}
	if d.dryRunMode, err = k.dryRun(); err != nil {
		return err
	}
	if d.cascadePolicy, err = k.propagationPolicy(); err != nil {
		return err
	}
	found, err := k.selectObjects(args, false)
	if err != nil && len(found) == 0 {
		return err
	}
	if err := d.validate(); err != nil {
		return err
	}
	var gone []*resourceInfo
	var problems []error
	if err != nil {
		problems = append(problems, err)
	}
	d.warnIfClusterScoped(found)
	selected := k.boolFlag("all") || k.hasFlag("selector") || k.hasFlag("field-selector")
	for _, at := range found {
		err := d.delete(at)
		switch {
		case err == nil:
			gone = append(gone, at)
		case !api.IsNotFound(err) || !k.boolFlag("ignore-not-found") && !selected:
			problems = append(problems, err)
		}
	}
	switch {
	case len(problems) == 1:
		return problems[0]
	case len(problems) > 1:
		return utilerrors.NewAggregate(problems)
	case len(found) == 0:
		k.Printf("No resources found\n")
	}
	if !k.boolFlag("wait") || d.dryRunMode != dryRunNone {
		return nil
	}
	return d.waitForAll(gone)
}

// readGracePeriod sets the grace period from --grace-period, --now and --force. Without --force, 0 is raised to 1.
func (d *deleter) readGracePeriod() error {
	grace, _ := d.flags.GetInt("grace-period") // cannot fail: the command defines this flag
	d.gracePeriodSeconds = int64(grace)
	if d.boolFlag("now") {
		if d.gracePeriodSeconds != -1 {
			return errors.New("--now and --grace-period cannot be specified together")
		}
		d.gracePeriodSeconds = 1
	}
	switch {
	case d.gracePeriodSeconds == 0 && !d.boolFlag("force"):
		d.gracePeriodSeconds = 1
	case d.gracePeriodSeconds < 0 && d.boolFlag("force"):
		d.gracePeriodSeconds = 0
	}
	return nil
}

func (d *deleter) validate() error {
	switch output := d.stringFlag("output"); {
	case output != "" && output != "name":
		return fmt.Errorf("unexpected -o output mode: %v. We only support '-o name'", output)
	case d.boolFlag("all") && d.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case d.boolFlag("all") && d.hasFlag("field-selector"):
		return errors.New("cannot set --all and --field-selector at the same time")
	case d.gracePeriodSeconds > 0 && d.boolFlag("force"):
		return errors.New("--force and --grace-period greater than 0 cannot be specified together")
	case d.boolFlag("force"):
		d.warn("Immediate deletion does not wait for confirmation that the running resource has been terminated. The " +
			"resource may continue to run on the cluster indefinitely.")
	}
	return nil
}

// warnIfClusterScoped prints a warning if a namespace was given for cluster-scoped objects.
func (d *deleter) warnIfClusterScoped(found []*resourceInfo) {
	wide := func(at *resourceInfo) bool { return !at.resource.Namespaced }
	if d.flags.Changed("namespace") && !d.boolFlag("all-namespaces") && slices.ContainsFunc(found, wide) {
		d.warn("deleting cluster-scoped resources, not scoped to the provided namespace")
	}
}

func (d *deleter) warn(text string) {
	d.Failf(0, "%s: %s", d.clientRelease().Kubectl.DeleteWarningPrefix, text)
}

// propagationPolicy parses --cascade, which was a boolean up to v1.19.
func (k *kubectl) propagationPolicy() (metav1.DeletionPropagation, error) {
	value := k.stringFlag("cascade")
	switch value {
	case "background":
		return metav1.DeletePropagationBackground, nil
	case "foreground":
		return metav1.DeletePropagationForeground, nil
	case "orphan":
		return metav1.DeletePropagationOrphan, nil
	}
	cascades, err := strconv.ParseBool(value)
	if err != nil {
		return "", fmt.Errorf(`invalid cascade value (%v). Must be "background", "foreground", or "orphan"`, value)
	}
	policy := metav1.DeletePropagationOrphan
	if cascades {
		policy = metav1.DeletePropagationBackground
	}
	if k.clientRelease().Kubectl.WarnsOfBooleanCascade {
		k.Failf(0, "warning: --cascade=%s is deprecated (boolean value) and can be replaced with --cascade=%s.", value,
			strings.ToLower(string(policy)))
	}
	return policy, nil
}

// delete sends the delete request and records the returned object, whose UID is needed for waiting.
func (d *deleter) delete(at *resourceInfo) error {
	if d.dryRunMode == dryRunClient {
		d.printDeleted(at)
		return nil
	}
	r := &api.Request{Verb: api.Delete, Resource: at.resource, Namespace: at.namespace, Name: at.name,
		DryRun: d.dryRunMode == dryRunServer}
	r.PropagationPolicy = &d.cascadePolicy // kubectl always sends an explicit propagation policy
	if d.gracePeriodSeconds >= 0 {
		r.GracePeriodSeconds = &d.gracePeriodSeconds
	}
	resp, err := d.sendRequest(r)
	if err != nil {
		return addSourceToError("deleting", at.file, err)
	}
	at.object = resp.Object
	if d.verb == "delete" || d.verb == "replace" {
		d.printDeleted(at)
	}
	return nil
}

func (d *deleter) printDeleted(at *resourceInfo) {
	if d.stringFlag("output") == "name" {
		d.Printf("%s/%s\n", typeName(at.resource), at.name)
		return
	}
	done := "deleted"
	if d.gracePeriodSeconds == 0 {
		done = "force deleted"
	}
	if at.resource.Namespaced && d.clientRelease().Kubectl.DeletePrintsNamespace {
		done += " from " + at.namespace + " namespace"
	}
	d.Printf("%s %q %s%s\n", typeName(at.resource), at.name, done, d.dryRunMode.messageSuffix())
}

// waitForAll waits until each object is gone or has been replaced by another of the same name. All objects share one
// timeout, and the first error ends the wait.
func (d *deleter) waitForAll(gone []*resourceInfo) error {
	within, _ := d.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if within <= 0 {
		within = maxWaitTime
	}
	deadline := d.proc.Now().Add(within)
	for _, at := range gone {
		switch err := d.awaitGone(at, deadline); {
		case errors.Is(err, errTimedOut):
			return fmt.Errorf("%w on %s/%s", errTimedOut, at.resource.Plural, at.name)
		case apierrors.IsForbidden(err): // kubectl stops waiting if the user is not allowed to read the object.
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}
