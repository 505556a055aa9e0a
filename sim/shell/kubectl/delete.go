package kubectl

import (
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
)

// Models kubectl delete (pkg/cmd/delete/delete.go, v0.36): it first deletes all objects and then waits until they are
// gone. Leaves out: --raw, --interactive.

// deleter is the state of one kubectl delete.
type deleter struct {
	*kubectl
	dry    dryRun
	grace  int64 // the grace period in seconds; negative means each object's default
	policy metav1.DeletionPropagation
}

func runDelete(k *kubectl, args []string) error {
	d := &deleter{kubectl: k}
	var err error
	if err = d.readGrace(); err != nil {
		return err
	}
	if d.dry, err = k.dryRun(); err != nil {
		return err
	}
	if d.policy, err = k.propagation(); err != nil {
		return err
	}
	found, err := k.chosen(args, false)
	if err != nil && len(found) == 0 {
		return err
	}
	if err := d.validate(); err != nil {
		return err
	}
	var gone []*info
	var problems []error
	if err != nil {
		problems = append(problems, err)
	}
	d.warnOfScope(found)
	selected := k.is("all") || k.has("selector") || k.has("field-selector")
	for _, at := range found {
		err := d.delete(at)
		switch {
		case err == nil:
			gone = append(gone, at)
		case !api.IsNotFound(err) || !k.is("ignore-not-found") && !selected:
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
	if !k.is("wait") || d.dry != dryNone {
		return nil
	}
	return d.await(gone)
}

// readGrace sets the grace period from --grace-period, --now and --force. Without --force, 0 is raised to 1.
func (d *deleter) readGrace() error {
	grace, _ := d.flags.GetInt("grace-period") // cannot fail: the command defines this flag
	d.grace = int64(grace)
	if d.is("now") {
		if d.grace != -1 {
			return errors.New("--now and --grace-period cannot be specified together")
		}
		d.grace = 1
	}
	switch {
	case d.grace == 0 && !d.is("force"):
		d.grace = 1
	case d.grace < 0 && d.is("force"):
		d.grace = 0
	}
	return nil
}

func (d *deleter) validate() error {
	switch output := d.text("output"); {
	case output != "" && output != "name":
		return fmt.Errorf("unexpected -o output mode: %v. We only support '-o name'", output)
	case d.is("all") && d.has("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case d.is("all") && d.has("field-selector"):
		return errors.New("cannot set --all and --field-selector at the same time")
	case d.grace > 0 && d.is("force"):
		return errors.New("--force and --grace-period greater than 0 cannot be specified together")
	case d.is("force"):
		d.warn("Immediate deletion does not wait for confirmation that the running resource has been terminated. The " +
			"resource may continue to run on the cluster indefinitely.")
	}
	return nil
}

// warnIfClusterScoped prints a warning if a namespace was given for cluster-scoped objects.
func (d *deleter) warnOfScope(found []*info) {
	wide := func(at *info) bool { return !at.resource.Namespaced }
	if d.flags.Changed("namespace") && !d.is("all-namespaces") && slices.ContainsFunc(found, wide) {
		d.warn("deleting cluster-scoped resources, not scoped to the provided namespace")
	}
}

func (d *deleter) warn(text string) {
	prefix := "Warning: "
	if d.minor() < 19 {
		prefix = "warning: "
	}
	d.Failf(0, "%s%s", prefix, text)
}

// propagationPolicy parses --cascade, which was a boolean up to v1.19.
func (k *kubectl) propagation() (metav1.DeletionPropagation, error) {
	switch value := k.text("cascade"); value {
	case "background", "true":
		return metav1.DeletePropagationBackground, nil
	case "foreground":
		return metav1.DeletePropagationForeground, nil
	case "orphan", "false":
		return metav1.DeletePropagationOrphan, nil
	default:
		return "", fmt.Errorf(`invalid cascade value (%v). Must be "background", "foreground", or "orphan"`, value)
	}
}

// delete sends the delete request and records the returned object, whose UID is needed for waiting.
func (d *deleter) delete(at *info) error {
	if d.dry == dryClient {
		d.sayDeleted(at)
		return nil
	}
	r := &api.Request{Verb: api.Delete, Resource: at.resource, Namespace: at.namespace, Name: at.name,
		DryRun: d.dry == dryServer}
	if d.policy != "" {
		r.PropagationPolicy = &d.policy
	}
	if d.grace >= 0 {
		r.GracePeriodSeconds = &d.grace
	}
	resp, err := d.do(r)
	if err != nil {
		return inFile("deleting", at.file, err)
	}
	at.object = resp.Object
	if d.verb == "delete" || d.verb == "replace" {
		d.sayDeleted(at)
	}
	return nil
}

func (d *deleter) sayDeleted(at *info) {
	if d.text("output") == "name" {
		d.Printf("%s/%s\n", typeName(at.resource), at.name)
		return
	}
	done := "deleted"
	if d.grace == 0 {
		done = "force deleted"
	}
	if at.resource.Namespaced && d.own().DeletedFromText {
		done += " from " + at.namespace + " namespace"
	}
	d.Printf("%s %q %s%s\n", typeName(at.resource), at.name, done, d.dry.after())
}

// waitForAll waits until each object is gone or has been replaced by another of the same name. All objects share one
// timeout.
func (d *deleter) await(gone []*info) error {
	within, _ := d.flags.GetDuration("timeout") // cannot fail: the command defines this flag
	if within <= 0 {
		within = aWeek
	}
	deadline := d.proc.Now().Add(within)
	var problems []error
	for _, at := range gone {
		err := d.awaitGone(at, deadline)
		if errors.Is(err, errTimedOut) {
			err = fmt.Errorf("%w on %s/%s", errTimedOut, at.resource.Plural, at.name)
		}
		if err != nil {
			problems = append(problems, err)
		}
	}
	if len(problems) == 1 {
		return problems[0]
	}
	return utilerrors.NewAggregate(problems)
}
