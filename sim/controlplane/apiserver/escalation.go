package apiserver

import (
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
)

// Models RBAC's prevention of privilege escalation (pkg/registry/rbac/*/policybased/storage.go,
// pkg/registry/rbac/validation/rule.go, v1.34): users can grant only the permissions that they hold, unless they have the
// verb escalate for the role that they write, or bind for the role that they bind.

// preventEscalation returns an error if a role or binding would grant more than its author may. old is nil for a create.
func (q *request) preventEscalation(p *sim.Proc, obj, old api.Object) error {
	if !isRBACResource(q.Resource) {
		return nil
	}
	who, ok := q.server.subjectToAuthorize(q.Request)
	if !ok || old != nil && changesOnlyGarbageCollectionFields(obj, old) {
		return nil
	}
	switch o := obj.(type) {
	case *rbacv1.Role:
		return q.checkRoleEscalation(p, who, o.Rules, false)
	case *rbacv1.ClusterRole:
		was, _ := old.(*rbacv1.ClusterRole)
		return q.checkRoleEscalation(p, who, o.Rules, aggregatesRoles(o) || aggregatesRoles(was))
	case *rbacv1.RoleBinding:
		return q.checkBindingEscalation(p, who, o.RoleRef)
	case *rbacv1.ClusterRoleBinding:
		return q.checkBindingEscalation(p, who, o.RoleRef)
	}
	return nil
}

func aggregatesRoles(role *rbacv1.ClusterRole) bool {
	return role != nil && role.AggregationRule != nil && len(role.AggregationRule.ClusterRoleSelectors) > 0
}

// changesOnlyGarbageCollectionFields reports whether an update changes nothing but finalizers and owner references.
func changesOnlyGarbageCollectionFields(obj, old api.Object) bool {
	rest := obj.DeepCopyObject().(api.Object)
	rest.SetFinalizers(old.GetFinalizers())
	rest.SetOwnerReferences(old.GetOwnerReferences())
	rest.SetManagedFields(old.GetManagedFields())
	rest.GetObjectKind().SetGroupVersionKind(old.GetObjectKind().GroupVersionKind())
	return equality.Semantic.DeepEqual(rest, old)
}

func (q *request) checkRoleEscalation(p *sim.Proc, who rbacSubject, rules []rbacv1.PolicyRule, aggregates bool) error {
	escalate := rbacActionOf(q.Request)
	escalate.verb = "escalate"
	if allowed, _ := q.server.isAllowed(p, who, escalate); allowed {
		return nil
	}
	if err := q.checkRulesHeld(p, who, rules); err != nil {
		return err
	}
	// An aggregation rule can collect any permission.
	if aggregates && q.checkRulesHeld(p, who, allPermissions()) != nil {
		return q.forbiddenError("must have cluster-admin privileges to use the aggregationRule")
	}
	return nil
}

// allPermissions returns the rules that allow everything.
func allPermissions() []rbacv1.PolicyRule {
	all := []string{"*"}
	return []rbacv1.PolicyRule{{Verbs: all, APIGroups: all, Resources: all}, {Verbs: all, NonResourceURLs: all}}
}

func (q *request) checkBindingEscalation(p *sim.Proc, who rbacSubject, role rbacv1.RoleRef) error {
	if role.Kind != "ClusterRole" && (role.Kind != "Role" || q.Namespace == "") {
		return nil // validation rejects this roleRef later
	}
	bind := rbacAction{verb: "bind", group: rbacv1.GroupName, resource: strings.ToLower(role.Kind) + "s", name: role.Name,
		namespace: q.Namespace}
	if allowed, _ := q.server.isAllowed(p, who, bind); allowed {
		return nil
	}
	rules, err := q.server.storedRoles().rulesOfRole(p, role, q.Namespace)
	if _, missing := err.(missingRoleError); missing {
		// As upstream, the error names the binding's resource instead of the role's.
		return apierrors.NewNotFound(q.Resource.GroupResource(), role.Name)
	}
	if err != nil {
		return err
	}
	return q.checkRulesHeld(p, who, rules)
}

// checkRulesHeld returns a 403 error if the rules grant permissions that the subject does not hold. The error lists them.
func (q *request) checkRulesHeld(p *sim.Proc, who rbacSubject, rules []rbacv1.PolicyRule) error {
	var held []rbacv1.PolicyRule
	var unresolved []string
	err := q.server.storedRoles().visitRules(p, who, q.Namespace, func(b *matchedRoleBinding, rules []rbacv1.PolicyRule) bool {
		held = append(held, rules...)
		if b.roleMissing {
			unresolved = append(unresolved, fmt.Sprintf("%ss.%s %q not found", strings.ToLower(b.role.Kind), rbacv1.GroupName, b.role.Name))
		}
		return false
	})
	if err != nil && unresolved == nil {
		return err
	}
	var missing []rbacAction
	for _, rule := range rules {
		for _, a := range actionsOfRule(rule) {
			if !slices.ContainsFunc(held, a.allowedBy) && !slices.Contains(missing, a) {
				missing = append(missing, a)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	text := strings.Join(describePermissions(missing), "\n")
	if len(unresolved) > 0 {
		text += fmt.Sprintf("; resolution errors: %v", unresolved)
	}
	return q.forbiddenError("user %q (groups=%q) is attempting to grant RBAC permissions not currently held:\n%s", who.name, who.groups, text)
}

// actionsOfRule splits a rule into actions with one verb and one resource or URL. Wildcards are kept, so that only a
// wildcard covers them.
func actionsOfRule(rule rbacv1.PolicyRule) []rbacAction {
	names := rule.ResourceNames
	if len(names) == 0 {
		names = []string{""}
	}
	var actions []rbacAction
	for _, verb := range rule.Verbs {
		for _, group := range rule.APIGroups {
			for _, resource := range rule.Resources {
				for _, name := range names {
					actions = append(actions, rbacAction{verb: verb, group: group, resource: resource, name: name})
				}
			}
		}
		for _, url := range rule.NonResourceURLs {
			actions = append(actions, rbacAction{verb: verb, path: url})
		}
	}
	return actions
}

// describePermissions returns sorted lines that describe the actions. The verbs for one resource share a line.
func describePermissions(actions []rbacAction) []string {
	var lines []string
	var targets []rbacAction
	verbs := map[rbacAction][]string{}
	for _, a := range actions {
		if a.path != "" {
			lines = append(lines, fmt.Sprintf("{NonResourceURLs:[%q], Verbs:[%q]}", a.path, a.verb))
			continue
		}
		target := a
		target.verb = ""
		if verbs[target] == nil {
			targets = append(targets, target)
		}
		verbs[target] = append(verbs[target], a.verb)
	}
	for _, t := range targets {
		names := ""
		if t.name != "" {
			names = fmt.Sprintf(" ResourceNames:[%q],", t.name)
		}
		lines = append(lines, fmt.Sprintf("{APIGroups:[%q], Resources:[%q],%s Verbs:%q}", t.group, t.resource, names, verbs[t]))
	}
	slices.Sort(lines)
	return lines
}
