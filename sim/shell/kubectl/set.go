package kubectl

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"ksim/sim/api"
	"ksim/sim/api/quantity"
)

// Models kubectl set image, resources, serviceaccount (pkg/cmd/set, v0.36).

// setCommand is the state of one kubectl set.
type setCommand struct {
	*kubectl
	dryRunMode dryRun
	targets    []*resourceInfo
	errs       []error
}

// setSubcommand adapts a method of setCommand to a command function.
func setSubcommand(change func(s *setCommand, args []string) error) commandFunc {
	return func(k *kubectl, args []string) error {
		dry, err := k.dryRun()
		if err != nil {
			return err
		}
		return change(&setCommand{kubectl: k, dryRunMode: dry}, args)
	}
}

var errLocalNeedsFilename = errors.New("error: you must specify resources by --filename when --local is set.\n" +
	"Example resource specifications include:\n   '-f rsrc.yaml'\n   '--filename=rsrc.json'")

// loadTargets fetches the objects to change.
func (s *setCommand) loadTargets(resources []string) error {
	if s.boolFlag("local") && len(resources) > 0 {
		return errLocalNeedsFilename
	}
	var err error
	s.targets, err = s.fetchSelectedObjects(resources, false)
	return err
}

func (s *setCommand) image(args []string) error {
	resources, pairs, err := splitResourceAndKeyArgs(args, "image")
	if err != nil {
		return err
	}
	if err := s.loadTargets(resources); err != nil {
		return err
	}
	anyContainer := slices.ContainsFunc(pairs, func(p string) bool { return strings.HasPrefix(p, "*=") })
	var wrong []error
	if s.boolFlag("all") && s.hasFlag("selector") {
		wrong = append(wrong, errors.New("cannot set --all and --selector at the same time"))
	}
	if len(resources) == 0 && !s.hasFlag("filename") {
		wrong = append(wrong, errors.New("one or more resources must be specified as <resource> <name> or <resource>/<name>"))
	}
	if len(pairs) == 0 {
		wrong = append(wrong, errors.New("at least one image update is required"))
	} else if len(pairs) > 1 && anyContainer {
		wrong = append(wrong, errors.New("all containers are already specified by *, but saw more than one "+
			"container_name=container_image pairs"))
	}
	if len(wrong) > 0 {
		return utilerrors.NewAggregate(wrong)
	}
	return s.updatePodSpecs("image updated", "image update to pod template:", func(_ api.Object, spec *corev1.PodSpec) error {
		for _, pair := range pairs {
			name, image, _ := strings.Cut(pair, "=")
			found := false
			for _, c := range containersOf(spec, "*") {
				if name == "*" || name == c.Name {
					c.Image, found = image, true
				}
			}
			if !found {
				s.errs = append(s.errs, fmt.Errorf("error: unable to find container named %q", name))
			}
		}
		return nil
	})
}

// containersOf returns the containers and init containers whose names match a glob pattern.
func containersOf(spec *corev1.PodSpec, pattern string) []*corev1.Container {
	var matching []*corev1.Container
	for _, list := range [...][]corev1.Container{spec.Containers, spec.InitContainers} {
		for i := range list {
			if matched, err := path.Match(pattern, list[i].Name); matched && err == nil {
				matching = append(matching, &list[i])
			}
		}
	}
	return matching
}

func (s *setCommand) resources(args []string) error {
	if err := s.loadTargets(args); err != nil {
		return err
	}
	if s.boolFlag("all") && s.hasFlag("selector") {
		return errors.New("cannot set --all and --selector at the same time")
	}
	if !s.hasFlag("limits") && !s.hasFlag("requests") {
		return errors.New("you must specify an update to requests or limits (in the form of --requests/--limits)")
	}
	limits, err := parseResourceList(s.stringFlag("limits"))
	if err != nil {
		return err
	}
	requests, err := parseResourceList(s.stringFlag("requests"))
	if err != nil {
		return err
	}
	const done = "resource requirements updated"
	return s.updatePodSpecs(done, "resources update to pod template", func(_ api.Object, spec *corev1.PodSpec) error {
		containers := containersOf(spec, s.stringFlag("containers"))
		for _, c := range containers {
			c.Resources.Limits = mergeResourceLists(c.Resources.Limits, limits)
			c.Resources.Requests = mergeResourceLists(c.Resources.Requests, requests)
		}
		if len(containers) == 0 {
			s.errs = append(s.errs, fmt.Errorf("error: unable to find container named %s", s.stringFlag("containers")))
		}
		return nil
	})
}

func mergeResourceLists(old, more corev1.ResourceList) corev1.ResourceList {
	if len(more) == 0 {
		return old
	}
	if old == nil {
		old = corev1.ResourceList{}
	}
	for name, amount := range more { // any order: each resource is set independently
		old[name] = amount
	}
	return old
}

// parseResourceList parses a list such as cpu=100m,memory=256Mi.
func parseResourceList(text string) (corev1.ResourceList, error) {
	if text == "" {
		return nil, nil
	}
	list := corev1.ResourceList{}
	for part := range strings.SplitSeq(text, ",") {
		name, amount, ok := strings.Cut(part, "=")
		if !ok || strings.Contains(amount, "=") {
			return nil, fmt.Errorf("Invalid argument syntax %v, expected <resource>=<value>", part)
		}
		parsed, err := quantity.Parse(amount)
		if err != nil {
			return nil, err
		}
		list[corev1.ResourceName(name)] = parsed
	}
	return list, nil
}

func (s *setCommand) serviceAccount(args []string) error {
	if len(args) == 0 {
		return errors.New("serviceaccount is required")
	}
	account := args[len(args)-1]
	if err := s.loadTargets(args[:len(args)-1]); err != nil {
		return err
	}
	return s.updatePodSpecs("serviceaccount updated", "ServiceAccountName", func(_ api.Object, spec *corev1.PodSpec) error {
		spec.ServiceAccountName = account
		return nil
	})
}

// updatePodSpecs applies change to the pod spec of each selected object and sends the patches.
func (s *setCommand) updatePodSpecs(done, what string, change func(api.Object, *corev1.PodSpec) error) error {
	for _, at := range s.targets {
		next := at.object.DeepCopyObject().(api.Object)
		spec := podSpecOf(next)
		err := fmt.Errorf("the object is not a pod or does not have a pod template: %T", next)
		if spec != nil {
			err = change(next, spec)
		}
		if err != nil {
			s.errs = append(s.errs, fmt.Errorf("error: %s/%s\n %w", typeName(at.resource), at.name, err))
			continue
		}
		if s.hasFlag("list") { // set env --list prints the result without storing it
			continue
		}
		if err := s.sendPatch(at, next, done, what); err != nil {
			s.errs = append(s.errs, err)
		}
	}
	return utilerrors.NewAggregate(s.errs)
}

// sendPatch patches a changed object. what describes the change in error messages. If it is "", errors are returned as is
// and the patch is sent even if it is empty.
func (s *setCommand) sendPatch(at *resourceInfo, next api.Object, done, what string) error {
	s.recordChangeCause(next)
	patch, err := strategicpatch.CreateTwoWayMergePatch(encodeJSON(at.object), encodeJSON(next), next)
	if err != nil || what != "" && bytes.Equal(patch, []byte("{}")) {
		return err
	}
	if s.boolFlag("local") || s.dryRunMode == dryRunClient {
		return s.printResult(next, done, s.dryRunMode)
	}
	sent, err := s.patch(at, types.StrategicMergePatchType, patch, s.dryRunMode)
	if err != nil && what != "" {
		return fmt.Errorf("failed to patch %s %w", what, err)
	}
	if err != nil {
		return err
	}
	return s.printResult(sent, done, s.dryRunMode)
}

// podSpecOf returns the spec of a pod or of an object's pod template, or nil if there is none.
func podSpecOf(obj api.Object) *corev1.PodSpec {
	switch obj := obj.(type) {
	case *corev1.Pod:
		return &obj.Spec
	case *batchv1.Job:
		return &obj.Spec.Template.Spec
	case *batchv1.CronJob:
		return &obj.Spec.JobTemplate.Spec.Template.Spec
	case *corev1.ReplicationController:
		if obj.Spec.Template != nil {
			return &obj.Spec.Template.Spec
		}
		return nil
	}
	if template := podTemplateOf(obj); template != nil {
		return &template.Spec
	}
	return nil
}
