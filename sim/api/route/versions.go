package route

import (
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// eventFieldSelectorKeys lists the field selector keys supported by events.k8s.io (pkg/apis/events/v1/conversion.go, v1.36).
var eventFieldSelectorKeys = [...]string{"regarding.kind", "regarding.namespace", "regarding.name", "regarding.uid",
	"regarding.apiVersion", "regarding.resourceVersion", "regarding.fieldPath", "reason", "reportingController", "type",
	"metadata.namespace", "metadata.name"}

// SetRequestVersion sets the request's API version to that of the mapping. It returns a 400 error for a field selector that
// this version does not support, and a sim.Refusal that wraps a 501 error for operations that ksim does not model in this version.
func SetRequestVersion(q *api.Request, m *api.KindMapping) (err error) {
	q.VersionView = m.VersionView()
	switch {
	case q.VersionView == nil:
	case q.Subresource == "scale" && q.Verb == api.Update:
		return sim.Refusalf("%w", &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 501,
			Message: "the Scale of " + m.GVK.GroupVersion().String() + " is not modelled by ksim: use apps/v1"}})
	case q.Resource == api.Events && q.FieldSelector != nil:
		q.FieldSelector, err = q.FieldSelector.Transform(func(name, value string) (string, string, error) {
			if !slices.Contains(eventFieldSelectorKeys[:], name) {
				return "", "", apierrors.NewBadRequest("field label not supported: " + name)
			}
			return strings.Replace(name, "regarding", "involvedObject", 1), value, nil
		})
	}
	return err
}
