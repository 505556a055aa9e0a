package apiserver

import (
	"testing"

	"github.com/stretchr/testify/assert"
	rbacv1 "k8s.io/api/rbac/v1"

	"ksim/sim/api"
)

func TestPolicyRuleMatching(t *testing.T) {
	rule := func(verbs, resources, names []string) rbacv1.PolicyRule {
		return rbacv1.PolicyRule{Verbs: verbs, APIGroups: []string{""}, Resources: resources, ResourceNames: names}
	}
	getWeb := rbacAction{verb: "get", resource: "pods", name: "web"}
	getLog := rbacAction{verb: "get", resource: "pods/log", name: "web"}
	for _, tt := range []struct {
		what string
		rule rbacv1.PolicyRule
		a    rbacAction
		want bool
	}{
		{"verb and resource", rule([]string{"get"}, []string{"pods"}, nil), getWeb, true},
		{"another verb", rule([]string{"list"}, []string{"pods"}, nil), getWeb, false},
		{"a resource without its subresource", rule([]string{"get"}, []string{"pods"}, nil), getLog, false},
		{"a subresource of anything", rule([]string{"get"}, []string{"*/log"}, nil), getLog, true},
		{"the object of that name", rule([]string{"*"}, []string{"*"}, []string{"web"}), getWeb, true},
		{"an object of another name", rule([]string{"*"}, []string{"*"}, []string{"db"}), getWeb, false},
		{"another API group", rule([]string{"*"}, []string{"*"}, nil),
			rbacAction{verb: "get", group: "apps", resource: "deployments"}, false},
		{"paths below", rbacv1.PolicyRule{Verbs: []string{"get"}, NonResourceURLs: []string{"/logs/*"}},
			rbacAction{verb: "get", path: "/logs/a"}, true},
	} {
		assert.Equal(t, tt.want, tt.a.allowedBy(tt.rule), tt.what)
	}
}

func TestAnImpersonatedServiceAccountBelongsToItsGroups(t *testing.T) {
	who := impersonatedSubject(&api.Impersonation{User: "system:serviceaccount:web:robot"})
	assert.Equal(t, []string{"system:serviceaccounts", "system:serviceaccounts:web", "system:authenticated"}, who.groups)
	assert.True(t, who.matches(rbacv1.Subject{Kind: "ServiceAccount", Name: "robot"}, "web"), "of the binding's namespace")
	assert.False(t, who.matches(rbacv1.Subject{Kind: "ServiceAccount", Name: "robot", Namespace: "db"}, "web"))
}
