package apiserver

import (
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
)

// Models the aggregation layer (kube-aggregator pkg/apiserver/handler_proxy.go, pkg/controllers/status, v1.36):
// requests for metrics.k8s.io are proxied to a ready endpoint of the APIService's Service, as with
// --enable-aggregator-routing. The Available condition is computed when an APIService is read. Leaves out: other
// aggregated groups, the APIServices of built-in groups, watching the Available condition, and the informer on APIServices, so that
// ksim's proxy needs etcd.

// proxyMetrics forwards a metrics API request to the metrics server.
func (s *Server) proxyMetrics(p *sim.Proc, call *hardware.Call, r *api.Request) {
	unavailable := &api.Response{Status: 503, Body: "service unavailable\n"}
	service, err := s.getFromCacheOrEtcd(p, api.APIServices, "", metrics.APIService)
	if err == nil && service == nil {
		call.Reply(&api.Response{Status: 404, Body: "404 page not found\n"})
		return
	}
	address := ""
	if err == nil {
		address, _, _ = s.apiServiceBackendAddress(p, service.(*unstructured.Unstructured))
	}
	if address == "" {
		call.Reply(unavailable)
		return
	}
	transport := hardware.NewTransport(s.process, hardware.TransportConfig{DialTimeout: kubeletDialTimeout})
	answer, err := transport.Do(p, address, &api.Request{Verb: api.Get, Path: r.Path, TLS: s.frontProxyTLS(address)},
		s.options.requestTimeout)
	transport.Close()
	var refusal *apierrors.StatusError
	if resp, ok := answer.(*api.Response); ok {
		call.Reply(resp)
	} else if errors.As(err, &refusal) {
		call.Fail(refusal)
	} else {
		call.Reply(unavailable)
	}
}

// apiServiceBackendAddress returns the address of a ready endpoint of an APIService, or "" if there is none, and the reason and
// message for its Available condition.
func (s *Server) apiServiceBackendAddress(p *sim.Proc, apiService *unstructured.Unstructured) (address, reason, message string) {
	namespace, _, _ := unstructured.NestedString(apiService.Object, "spec", "service", "namespace")
	name, _, _ := unstructured.NestedString(apiService.Object, "spec", "service", "name")
	port, named, _ := unstructured.NestedInt64(apiService.Object, "spec", "service", "port")
	if !named {
		port = 443
	}
	if name == "" {
		return "", "Local", "Local APIServices are always available"
	}
	where := fmt.Sprintf("service/%s in %q", name, namespace)
	service := s.getAsInformer(p, api.Services, namespace, name)
	if service == nil {
		return "", "ServiceNotFound", where + " is not present"
	}
	for _, served := range service.(*corev1.Service).Spec.Ports {
		if int64(served.Port) != port {
			continue
		}
		if address, err := s.pickEndpoint(service.(*corev1.Service), served.Name); err == nil {
			return address, "Passed", "all checks passed"
		}
		return "", "MissingEndpoints", fmt.Sprintf("endpoints for %s have no addresses with port name %q", where, served.Name)
	}
	return "", "ServicePortError", fmt.Sprintf("%s is not listening on port %d", where, port)
}

// setAPIServiceAvailability sets the Available condition of the APIServices in a response.
func (s *Server) setAPIServiceAvailability(p *sim.Proc, resp *api.Response) {
	with := func(obj api.Object) api.Object {
		u := obj.(*unstructured.Unstructured).DeepCopy()
		address, reason, message := s.apiServiceBackendAddress(p, u)
		status := corev1.ConditionFalse
		if address != "" || strings.HasPrefix(reason, "Local") {
			status = corev1.ConditionTrue
		}
		u.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Available",
			"status": string(status), "reason": reason, "message": message,
			"lastTransitionTime": u.GetCreationTimestamp().UTC().Format(time.RFC3339)}}}
		return u
	}
	if resp.Object != nil {
		resp.Object = with(resp.Object)
	}
	for i, item := range resp.Items {
		resp.Items[i] = with(item)
	}
}
