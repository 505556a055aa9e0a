package cluster

import (
	"slices"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/raft/mvcc"
)

// DNS servers and network plugins learn about objects from the API servers, not from etcd. Normally that makes no difference, so ksim
// resolves names and enforces NetworkPolicies from etcd's data. But when that data is wiped or restored, they keep their old objects until
// an API server sends them an update. This file keeps a copy of the old objects until then.

// publishedResources are the resources that are needed to resolve the name of a Service and to evaluate NetworkPolicies.
var publishedResources = []*api.Resource{api.Services, api.Endpoints, api.EndpointSlices, api.NetworkPolicies, api.Pods, api.Namespaces}

// PublishedObjects implements truth.ActualClusterState.
func (t *groundTruth) PublishedObjects(res *api.Resource) []api.Object {
	if objects, kept := t.lastPublished[res]; kept {
		return objects
	}
	return t.Objects(res)
}

// EtcdReplacementCause implements truth.ActualClusterState.
func (t *groundTruth) EtcdReplacementCause() sim.EventID { return t.etcdReplacementEvent }

// beforeStoreIsReplaced saves the current objects for PublishedObjects. Call it before the observed etcd store is replaced by next,
// which has a different history.
func (t *groundTruth) beforeStoreIsReplaced(next *mvcc.Store) {
	for i := range t.etcdMembers {
		if m := &t.etcdMembers[i]; m.store == next && m.process != nil {
			t.etcdReplacementEvent = m.process.StartCause()
		}
	}
	if t.lastPublished != nil { // Keep the objects saved at the previous replacement: no API server has read the new data since.
		return
	}
	t.lastPublished = map[*api.Resource][]api.Object{}
	for _, res := range publishedResources {
		t.lastPublished[res] = slices.Clone(t.Objects(res))
	}
}

// onEtcdUpdate is called when an API server gets a list or an event of a resource from etcd. If res is one of publishedResources, the
// saved objects are discarded, because the API server now serves the new data.
func (t *groundTruth) onEtcdUpdate(res *api.Resource) {
	if t.lastPublished != nil && slices.Contains(publishedResources, res) {
		t.lastPublished = nil
		t.changeCounters.Increment(truth.CategoryServices)
	}
}
