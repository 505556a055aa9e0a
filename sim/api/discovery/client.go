package discovery

import (
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// FetchAPIServices returns the group versions that an API server lists but that are missing from the known catalog. Those are served
// by APIServices. send sends a request to the server.
func FetchAPIServices(known *Catalog, send func(*api.Request) (*api.Response, error)) ([]APIService, error) {
	resp, err := send(&api.Request{Verb: api.Get, Path: "/apis"})
	if err != nil {
		return nil, err
	}
	var list metav1.APIGroupList
	_ = json.Unmarshal([]byte(resp.Body), &list) // an error response yields an empty list
	var services []APIService
	for _, group := range list.Groups {
		for i, v := range group.Versions {
			gv := schema.GroupVersion{Group: group.Name, Version: v.Version}
			if known.Version(gv) != nil {
				continue
			}
			if resp, err = send(&api.Request{Verb: api.Get, Path: GroupVersionPath(gv)}); err != nil {
				return nil, err
			}
			services = append(services, APIService{GroupVersion: gv, Priority: -i, Available: resp.Status == 200})
		}
	}
	return services, nil
}

// IncompleteError is client-go's ErrGroupDiscoveryFailed: some group versions could not be discovered.
type IncompleteError struct {
	Failures []string // one for each group version, sorted
}

func (e *IncompleteError) Error() string {
	return "unable to retrieve the complete list of server APIs: " + strings.Join(e.Failures, ", ")
}

// CheckComplete returns an *IncompleteError if the catalog has stale versions.
func (c *Catalog) CheckComplete() error {
	var failures []string
	for _, v := range c.Versions {
		if v.Stale && c.Release.AggregatedDiscovery {
			failures = append(failures, v.String()+": stale GroupVersion discovery: "+v.String())
		} else if v.Stale {
			failures = append(failures, v.String()+": the server is currently unable to handle the request")
		}
	}
	if failures == nil {
		return nil
	}
	slices.Sort(failures)
	return &IncompleteError{failures}
}
