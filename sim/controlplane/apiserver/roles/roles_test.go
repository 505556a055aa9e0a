package roles

import (
	"testing"

	"github.com/stretchr/testify/assert"
	rbacv1 "k8s.io/api/rbac/v1"

	"ksim/sim/api"
)

func TestEveryReleaseHasItsDefaultRoles(t *testing.T) {
	for _, tt := range []struct{ minor, roles, bindings int }{{33, 66, 47}, {36, 69, 50}, {37, 73, 54}} {
		set := BuiltIn(tt.minor)
		assert.Equal(t, [...]int{tt.roles, tt.bindings, 7, 7}, [...]int{len(set[api.ClusterRoles]),
			len(set[api.ClusterRoleBindings]), len(set[api.Roles]), len(set[api.RoleBindings])}, "v1.%d", tt.minor)
	}
}

func TestAnAggregatedRoleHasTheRulesOfItsParts(t *testing.T) {
	rules := map[string][]rbacv1.PolicyRule{}
	for _, o := range BuiltIn(36)[api.ClusterRoles] {
		rules[o.GetName()] = o.(*rbacv1.ClusterRole).Rules
	}
	assert.Equal(t, rules["system:aggregate-to-view"], rules["view"])
	assert.Len(t, rules["admin"], len(rules["view"])+len(rules["system:aggregate-to-edit"])+2)
	assert.Equal(t, []rbacv1.PolicyRule{
		{Verbs: []string{"get"}, APIGroups: []string{""}, Resources: []string{"nodes"}},
		{Verbs: []string{"patch"}, APIGroups: []string{""}, Resources: []string{"nodes/status"}},
		{Verbs: []string{"create", "patch", "update"}, APIGroups: []string{"", "events.k8s.io"},
			Resources: []string{"events"}},
	}, rules["system:node-problem-detector"])
}

// The API server creates the default roles without validating them, so this test does.
func TestDefaultRolesAreValid(t *testing.T) {
	for minor := api.OldestMinor; minor <= api.NewestMinor; minor++ {
		for resource, objects := range BuiltIn(minor) {
			for _, o := range objects {
				assert.Empty(t, api.Validate(resource, o), "%s in v1.%d", o.GetName(), minor)
			}
		}
	}
}
