package apiserver

import (
	"errors"
	"fmt"
	"slices"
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
// --enable-aggregator-routing. The Available condition is computed when an APIService is read. Once an API server has used the metrics
// APIService, it also checks every 30 s that it can reach the metrics server. Leaves out: proxying to other aggregated groups (they count
// as available if they have a ready endpoint or an ExternalName Service); failing the check because of a refused connection or an HTTP
// error; the APIServices of built-in groups; watching the Available condition; and the informer on APIServices, so that ksim's proxy needs
// etcd.

// Parameters of the availability check of an aggregated API server (kube-aggregator pkg/controllers/status).
const (
	availabilityCheckInterval = 30 * time.Second
	availabilityCheckTimeout  = 5 * time.Second
	availabilityCheckAttempts = 5 // connection attempts per check; they run in parallel, and one success is enough
)

// Reasons of the condition Available=True.
const (
	reasonLocal  = "Local"
	reasonPassed = "Passed"
)

// metricsCheck is the state of an API server's periodic check of the metrics server.
type metricsCheck struct {
	apiService *unstructured.Unstructured // the metrics APIService as last read; nil while no checks are running
	failure    string                     // why the latest check failed, or ""
	addresses  []string                   // the endpoints that the latest check tried
}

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
		address, _, _ = s.apiServiceStatus(p, service.(*unstructured.Unstructured))
	}
	if address == "" {
		call.Reply(unavailable)
		return
	}
	transport := hardware.NewTransport(s.process, hardware.TransportConfig{DialTimeout: kubeletDialTimeout})
	answer, err := transport.Do(p, address, &api.Request{Verb: api.Get, Path: r.Path, TLS: s.frontProxyTLS(address)},
		s.options.requestTimeout)
	transport.Close()
	if resp, ok := answer.(*api.Response); ok {
		call.Reply(resp)
	} else if refusal, ok := errors.AsType[*apierrors.StatusError](err); ok {
		call.Fail(refusal)
	} else {
		call.Reply(unavailable)
	}
}

// apiServiceStatus is like apiServiceBackendAddress, but also applies the latest check of the metrics server. If no checks are running,
// it starts them and waits for the first. After a failure, it checks again at once if there is a new endpoint, as upstream does.
func (s *Server) apiServiceStatus(p *sim.Proc, apiService *unstructured.Unstructured) (address, reason, message string) {
	address, reason, message = s.apiServiceBackendAddress(p, apiService)
	if address == "" || apiService.GetName() != metrics.APIService {
		return address, reason, message
	}
	c := &s.metricsCheck
	isRunning := c.apiService != nil
	c.apiService = apiService
	if !isRunning {
		first := sim.NewFuture[any]()
		s.scope.Go("availability check", func(p *sim.Proc) {
			hasEndpoints := s.checkMetricsServer(p, c.apiService)
			first.Resolve(nil, nil)
			for hasEndpoints {
				p.Sleep(availabilityCheckInterval)
				hasEndpoints = s.checkMetricsServer(p, c.apiService)
			}
			c.apiService = nil
		})
		_, _ = first.Await(p, sim.NoTimeout) // Wait for the first check, which stores its result in c.
	}
	if c.failure != "" && !slices.Contains(c.addresses, address) {
		s.checkMetricsServer(p, apiService)
	}
	if c.failure != "" {
		return "", "FailedDiscoveryCheck", c.failure
	}
	return address, reason, message
}

// checkMetricsServer connects to the metrics server and records the result in s.metricsCheck. A refused connection counts as a success,
// because in a real cluster a program that ksim does not simulate might be listening.
func (s *Server) checkMetricsServer(p *sim.Proc, apiService *unstructured.Unstructured) (hasEndpoints bool) {
	c := &s.metricsCheck
	var addresses []string
	for range availabilityCheckAttempts {
		if address, _, _ := s.apiServiceBackendAddress(p, apiService); address != "" && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	if addresses == nil {
		c.failure = ""
		return false
	}
	failure := sim.NewFuture[string]()
	remaining := len(addresses)
	for _, address := range addresses {
		s.process.Dial(address, availabilityCheckTimeout, func(conn *hardware.Conn, err error) {
			if err == nil {
				conn.Close()
			}
			if err == nil || errors.Is(err, hardware.ErrRefused) {
				failure.Resolve("", nil)
				return
			}
			remaining--
			if remaining == 0 {
				url := "https://" + address + "/apis/" + metrics.GroupVersion
				failure.Resolve(fmt.Sprintf("failing or missing response from %s: Get %q: %v", url, url, err), nil)
			}
		})
	}
	c.failure, _ = failure.Await(p, sim.NoTimeout) // No timeout is needed here, because each connection has its own.
	c.addresses = addresses
	return true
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
		return "", reasonLocal, "Local APIServices are always available"
	}
	where := fmt.Sprintf("service/%s in %q", name, namespace)
	service := s.getAsInformer(p, api.Services, namespace, name)
	if service == nil {
		return "", "ServiceNotFound", where + " is not present"
	}
	// The aggregated server is outside the simulation, so assume that it is available.
	if service.(*corev1.Service).Spec.Type == corev1.ServiceTypeExternalName {
		return "", reasonPassed, "all checks passed"
	}
	for _, served := range service.(*corev1.Service).Spec.Ports {
		if int64(served.Port) != port {
			continue
		}
		if address, err := s.pickEndpoint(service.(*corev1.Service), served.Name); err == nil {
			return address, reasonPassed, "all checks passed"
		}
		return "", "MissingEndpoints", fmt.Sprintf("endpoints for %s have no addresses with port name %q", where, served.Name)
	}
	return "", "ServicePortError", fmt.Sprintf("%s is not listening on port %d", where, port)
}

// setAPIServiceAvailability sets the Available condition of the APIServices in a response.
func (s *Server) setAPIServiceAvailability(p *sim.Proc, resp *api.Response) {
	with := func(obj api.Object) api.Object {
		u := obj.(*unstructured.Unstructured).DeepCopy()
		_, reason, message := s.apiServiceStatus(p, u)
		status := corev1.ConditionFalse
		if reason == reasonPassed || reason == reasonLocal {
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
