package kubeapi

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// serveStream answers the subresources log, exec, attach and portforward of a pod.
func (x *exchange) serveStream() error {
	if x.route.Subresource != "log" {
		return apierrors.NewBadRequest("ksim does not model " + x.route.Subresource + " for real clients")
	}
	x.request.Path = x.route.Query.Get("container") + "?" + x.route.Query.Encode()
	return x.passOn(x.request)
}
