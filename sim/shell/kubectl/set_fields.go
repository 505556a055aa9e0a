package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
)

// Models kubectl set selector and subject (pkg/cmd/set/set_selector.go, set_subject.go, v0.36).

func (s *setCommand) selector(args []string) error {
	if len(args) == 0 {
		return errors.New("one selector is required")
	}
	selector, err := metav1.ParseToLabelSelector(args[len(args)-1])
	if err != nil {
		return err
	}
	if err := s.loadTargets(args[:len(args)-1]); err != nil {
		return err
	}
	for _, at := range s.targets {
		service, ok := at.object.DeepCopyObject().(*corev1.Service)
		switch {
		case !ok:
			return errors.New("setting a selector is only supported for Services")
		case len(selector.MatchExpressions) > 0:
			return fmt.Errorf("match expression %v not supported on this object", selector.MatchExpressions)
		}
		service.Spec.Selector = selector.MatchLabels
		if version := s.stringFlag("resource-version"); version != "" {
			at.object = at.object.DeepCopyObject().(api.Object)
			at.object.SetResourceVersion("")
			service.ResourceVersion = version
		}
		if err := s.sendPatch(at, service, "selector updated", ""); err != nil {
			return err
		}
	}
	return nil
}

func (s *setCommand) subject(args []string) error {
	if err := s.loadTargets(args); err != nil {
		return err
	}
	switch {
	case s.boolFlag("local") && s.dryRunMode == dryRunServer:
		return errors.New("cannot specify --local and --dry-run=server - did you mean --dry-run=client?")
	case s.boolFlag("all") && s.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case !s.hasFlag("user") && !s.hasFlag("group") && !s.hasFlag("serviceaccount"):
		return errors.New("you must specify at least one value of user, group or serviceaccount")
	}
	more, err := s.subjectsToAdd()
	if err != nil {
		return err
	}
	for _, at := range s.targets {
		next := at.object.DeepCopyObject().(api.Object)
		list := subjectsOf(next)
		if list == nil {
			s.errs = append(s.errs, fmt.Errorf("error: %s/%s setting subjects is only supported for "+
				"RoleBinding/ClusterRoleBinding\n", at.resource.Plural, at.name))
			continue
		}
		for _, subject := range more {
			if !slices.Contains(*list, subject) {
				*list = append(*list, subject)
			}
		}
		if err := s.sendPatch(at, next, "subjects updated", "subjects to rolebinding:"); err != nil {
			s.errs = append(s.errs, err)
		}
	}
	return utilerrors.NewAggregate(s.errs)
}

// subjectsToAdd returns the subjects given by the flags, sorted and without duplicates. A ServiceAccount without a
// namespace defaults to the current one.
func (k *kubectl) subjectsToAdd() ([]rbacv1.Subject, error) {
	accounts := k.stringArrayFlag("serviceaccount")
	for i, account := range accounts {
		if strings.HasPrefix(account, ":") {
			accounts[i] = k.namespace + account
		}
	}
	if err := k.flags.Lookup("serviceaccount").Value.(pflag.SliceValue).Replace(accounts); err != nil {
		return nil, err
	}
	subjects, err := k.subjectsFromFlags()
	order := []string{rbacv1.UserKind, rbacv1.GroupKind, rbacv1.ServiceAccountKind}
	slices.SortStableFunc(subjects, func(a, b rbacv1.Subject) int {
		if a.Kind != b.Kind {
			return slices.Index(order, a.Kind) - slices.Index(order, b.Kind)
		}
		return strings.Compare(a.Namespace+":"+a.Name, b.Namespace+":"+b.Name)
	})
	return slices.Compact(subjects), err
}

// subjectsOf returns a pointer to the subjects of a RoleBinding or ClusterRoleBinding, or nil for any other object.
func subjectsOf(obj api.Object) *[]rbacv1.Subject {
	switch obj := obj.(type) {
	case *rbacv1.RoleBinding:
		return &obj.Subjects
	case *rbacv1.ClusterRoleBinding:
		return &obj.Subjects
	}
	return nil
}
