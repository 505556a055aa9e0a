package apiserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// stallWatches makes all watch caches stale, as a paused etcd member does.
func (e *fakeEtcd) stallWatches() {
	for _, w := range e.watches {
		w.closed = true
	}
}

func TestUpdateDoesNotTrustAStaleCache(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	patch := func(data string, dryRun bool) map[string]string {
		resp, err := b.request(&api.Request{Verb: api.Patch, Resource: api.ConfigMaps, Namespace: "default", Name: "cm",
			PatchType: types.MergePatchType, Patch: []byte(`{"data":` + data + `}`), DryRun: dryRun})
		require.NoError(t, err)
		return resp.Object.(*corev1.ConfigMap).Data
	}
	patch(`{"a":"old"}`, false)
	b.etcd.stallWatches()
	patch(`{"a":"new"}`, false)
	assert.Equal(t, "new", patch(`{"b":"x"}`, true)["a"], "a dry run starts from etcd's version")
	patch(`{"a":"old"}`, false)
	resp, err := b.get(api.ConfigMaps, "cm")
	require.NoError(t, err)
	assert.Equal(t, "old", resp.Object.(*corev1.ConfigMap).Data["a"], "a write that equals the cached object is stored")
}

// loseEtcd makes etcd unresponsive and all watch caches unready.
func (f *serverFixture) loseEtcd() {
	f.etcd.unresponsive = true
	f.etcd.failWatches(1)
	f.advanceBy(5 * time.Second)
}

func TestAuthenticationAndAuthorizationNeedNoEtcd(t *testing.T) {
	b := newFixture(t).waitReady()
	meta := metav1.ObjectMeta{Name: "reader", Namespace: "default"}
	for _, obj := range []api.Object{
		&corev1.ServiceAccount{ObjectMeta: meta},
		&rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{
			{Verbs: []string{"get"}, APIGroups: []string{""}, Resources: []string{"pods"}}}},
		&rbacv1.RoleBinding{ObjectMeta: meta, Subjects: []rbacv1.Subject{{Kind: "User", Name: "jane"}},
			RoleRef: rbacv1.RoleRef{Kind: "Role", Name: "reader"}},
	} {
		_, err := b.create(obj)
		require.NoError(t, err)
	}
	b.loseEtcd()
	began := b.kernel.Now()
	_, err := b.rawRequest(&api.Request{Verb: api.Get, Resource: api.Secrets, Namespace: "default", Name: "x",
		Impersonate: &api.Impersonation{User: "jane"}})
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
	s := b.server.ObservableState().(*ObservableState).server
	b.runInClientProcess(func(p *sim.Proc) {
		allowed, err := s.isAllowed(p, rbacSubject{name: "jane"}, rbacAction{verb: "get", resource: "pods", namespace: "default"})
		assert.NoError(t, err)
		assert.True(t, allowed)
		claims := &tokenClaims{}
		claims.Kubernetes.Namespace, claims.Kubernetes.Account.Name = "default", "reader"
		assert.NoError(t, s.validateTokenClaims(p, claims, ""))
		assert.False(t, s.reviewBootstrapToken(p, "abcdef", "0123456789abcdef").Authenticated)
	})
	assert.Less(t, b.kernel.Now().Sub(began), 3*time.Second)
}

func TestSingleHealthCheckGivesItsReason(t *testing.T) {
	b := newFixture(t).waitReady()
	assert.Equal(t, "ok", b.getPath("/readyz/etcd?verbose").Body)
	b.loseEtcd()
	resp := b.getPath("/readyz/etcd?exclude=etcd")
	assert.Equal(t, 500, resp.Status)
	assert.Equal(t, "internal server error: error getting data from etcd: context deadline exceeded\n", resp.Body)
	assert.Equal(t, "ok", b.getPath("/readyz/ping").Body)
}

func TestQuotaAdmissionWithoutEtcd(t *testing.T) {
	b := newFixture(t).waitReady()
	hard := corev1.ResourceList{"configmaps": resource.MustParse("2"), "secrets": resource.MustParse("1")}
	resp, err := b.create(&corev1.ResourceQuota{Name: "q", Namespace: "default",
		Spec: corev1.ResourceQuotaSpec{Hard: hard}})
	require.NoError(t, err)
	counted := resp.Object.DeepCopyObject().(*corev1.ResourceQuota)
	counted.Status.Hard = hard
	counted.Status.Used = corev1.ResourceList{"configmaps": resource.MustParse("1"), "secrets": resource.MustParse("1")}
	_, err = b.request(&api.Request{Verb: api.Update, Resource: api.ResourceQuotas, Subresource: "status", Namespace: "default",
		Name: "q", Object: counted})
	require.NoError(t, err)
	b.loseEtcd()
	_, err = b.create(&corev1.Secret{Name: "s", Namespace: "default"})
	assert.ErrorContains(t, err, "exceeded quota", "a refusal needs no write")
	began := b.kernel.Now()
	_, err = b.create(newConfigMap("cm"))
	assert.EqualError(t, err, "Internal error occurred: resource quota evaluation timed out")
	assert.InDelta(t, 10, b.kernel.Now().Sub(began).Seconds(), 1)
}

func TestEtcdErrorWhileAllocatingAClusterIP(t *testing.T) {
	const full = "etcdserver: mvcc: database space exceeded"
	for _, tt := range []struct {
		minor     int
		clusterIP string
		want      string
	}{
		{34, "10.96.0.77", `Service "s" is invalid: spec.clusterIPs: Invalid value: ["10.96.0.77"]: failed to allocate IP 10.96.0.77: ` + full},
		{32, "", "Internal error occurred: failed to allocate a serviceIP: " + full},
		{34, "", "Timeout: request did not complete within requested timeout - context deadline exceeded"},
		{35, "", `Service "s" is invalid: spec.clusterIPs: Invalid value: null: failed to allocate IP: ` + full},
	} {
		b := newFixtureForRelease(t, tt.minor).waitReady()
		b.etcd.txnError = raft.ErrNoSpace
		_, err := b.create(&corev1.Service{Name: "s", Namespace: "default",
			Spec: corev1.ServiceSpec{ClusterIP: tt.clusterIP, Ports: []corev1.ServicePort{{Port: 80}}}})
		assert.EqualError(t, err, tt.want, "v1.%d", tt.minor)
	}
}
