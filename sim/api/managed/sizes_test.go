package managed

import (
	"testing"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// The estimate must match the size of the entry that a real API server wrote for a kubelet's Lease.
func TestSizeEstimateMatchesRealEntry(t *testing.T) {
	now := metav1.NowMicro()
	lease := &coordinationv1.Lease{APIVersion: "coordination.k8s.io/v1", Kind: "Lease",
		Name: "worker-1", OwnerReferences: []metav1.OwnerReference{
			{APIVersion: "v1", Kind: "Node", Name: "worker-1", UID: "58d37e9c-8fd6-4d40-8d64-0f5fb84d8a8d"}},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("worker-1"), LeaseDurationSeconds: ptr.To[int32](40),
			RenewTime: &now}}
	size := NewSizeEstimator().Estimate(lease, nil, "kubelet")
	before := lease.Size()
	at := metav1.Now()
	lease.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kubelet", Operation: "Update", Time: &at,
		APIVersion: "coordination.k8s.io/v1", FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(
			`{"f:metadata":{"f:ownerReferences":{".":{},"k:{\"uid\":\"58d37e9c-8fd6-4d40-8d64-0f5fb84d8a8d\"}":{}}},` +
				`"f:spec":{"f:holderIdentity":{},"f:leaseDurationSeconds":{},"f:renewTime":{}}}`)}}
	require.InEpsilon(t, lease.Size()-before, size, 0.1, "%d", lease.Size()-before)
}
