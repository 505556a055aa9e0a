package controllers

import (
	"reflect"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kube-controller-manager's aggregation of ClusterRoles (pkg/controller/clusterroleaggregation, v1.36): a role
// with an aggregationRule, such as admin, edit or view, gets the rules of all the roles that it selects.

func newRoleAggregationController(m *manager) controller {
	c := newSingleWorkerController(m, "clusterrole-aggregation")
	var aggregated []api.Key // roles that have, or once had, an aggregationRule
	roles := c.watch(api.ClusterRoles, func(obj api.Object) {
		if obj.(*rbacv1.ClusterRole).AggregationRule != nil && !slices.Contains(aggregated, api.KeyOf(obj)) {
			aggregated = append(aggregated, api.KeyOf(obj))
		}
		for _, key := range aggregated {
			c.queue.Add(key)
		}
	})
	c.sync = func(p *sim.Proc, key api.Key) error {
		sum := getCached[*rbacv1.ClusterRole](roles, "", key.Name)
		if sum == nil || sum.AggregationRule == nil {
			return nil
		}
		rules, err := aggregatedRules(sum, roles)
		if err != nil || slices.EqualFunc(rules, sum.Rules, equalPolicyRules) {
			return err
		}
		sum = sum.DeepCopy()
		sum.Rules = rules
		_, err = api.UpdateObject(p, c.client, sum)
		return err
	}
	return c
}

func equalPolicyRules(a, b rbacv1.PolicyRule) bool {
	return slices.Equal(a.Resources, b.Resources) && reflect.DeepEqual(a, b)
}

// aggregatedRules returns the deduplicated rules of the roles that role selects, ordered by role name.
func aggregatedRules(role *rbacv1.ClusterRole, roles readableInformer) (rules []rbacv1.PolicyRule, err error) {
	for i := range role.AggregationRule.ClusterRoleSelectors {
		selector, err := metav1.LabelSelectorAsSelector(&role.AggregationRule.ClusterRoleSelectors[i])
		if err != nil {
			return nil, err
		}
		var parts []*rbacv1.ClusterRole
		roles.EachAny(func(obj api.Object) {
			if obj.GetName() != role.Name && selector.Matches(labels.Set(obj.GetLabels())) {
				parts = append(parts, obj.(*rbacv1.ClusterRole))
			}
		})
		slices.SortFunc(parts, func(a, b *rbacv1.ClusterRole) int { return strings.Compare(a.Name, b.Name) })
		for _, part := range parts {
			for _, rule := range part.Rules {
				if !slices.ContainsFunc(rules, func(r rbacv1.PolicyRule) bool { return equalPolicyRules(r, rule) }) {
					rules = append(rules, rule)
				}
			}
		}
	}
	return rules, nil
}
