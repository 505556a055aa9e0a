package kubeproxy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim/api"
)

// Models how kube-proxy builds rules from a Service and its endpoints (pkg/proxy/topology.go, serviceport.go, v1.36):
// it uses ready endpoints, or else terminating ones that still serve, and supports internalTrafficPolicy and session
// affinity by client IP. Leaves out: topology hints and trafficDistribution, addresses other than the cluster IP and
// node addresses, and the service.kubernetes.io/service-proxy-name label.

// Rule describes how traffic to one port of a Service is routed.
type Rule struct {
	Name string // the Service port's name, such as default/web:http
	// the cluster IP and port, such as 10.96.0.1:443, with a prefix for protocols other than TCP, as in UDP/10.96.0.10:53
	ClusterIP string
	Endpoints []string // the endpoints as address:port, sorted
	Revision  int64    // the highest resourceVersion among the objects that the rule was built from
	// how long a client sticks to an endpoint after its last connection; 0 disables session affinity
	SessionAffinityTimeout time.Duration
	InternalLocalEndpoints []LocalEndpoint // the endpoints with their nodes if internalTrafficPolicy is Local; nil otherwise
	// NodePort is the port on which every node accepts connections for this Service port, or 0. ExternalLocalEndpoints lists the
	// endpoints with their nodes if externalTrafficPolicy is Local, and is nil if it is Cluster.
	NodePort               int
	ExternalLocalEndpoints []LocalEndpoint
}

// LocalEndpoint is an endpoint together with its node, for a Service whose traffic policy is Local.
type LocalEndpoint struct {
	Endpoint, Node string
	terminating    bool // the endpoint is terminating but still serving
}

// endpointsOnNode returns the ready endpoints on a node or, if there are none, its terminating ones.
func endpointsOnNode(list []LocalEndpoint, node string) []string {
	var ready, leaving []string
	for _, l := range list {
		switch {
		case l.Node != node:
		case l.terminating:
			leaving = append(leaving, l.Endpoint)
		default:
			ready = append(ready, l.Endpoint)
		}
	}
	if len(ready) == 0 {
		return leaving
	}
	return ready
}

// ruleCache holds the rules that a simulation's proxies have built, by Service port. Hundreds of proxies build the same
// rules from the same objects, and rules are immutable, so they can be shared.
type ruleCache map[servicePortName]*cachedRule

type servicePortName struct{ namespace, service, port string }

// cachedRule is a rule together with the objects that it was built from.
type cachedRule struct {
	service *corev1.Service
	slices  []*discoveryv1.EndpointSlice
	rule    Rule
}

// ruleForServicePort returns the rule for one port of a Service.
func (x *proxy) ruleForServicePort(service *corev1.Service, port *corev1.ServicePort,
	endpoints []*discoveryv1.EndpointSlice) Rule {
	name := servicePortName{service.Namespace, service.Name, port.Name}
	if made := x.ruleCache[name]; made != nil && made.service == service && x.endpoints == nil &&
		slices.Equal(made.slices, endpoints) {
		return made.rule
	}
	rule := Rule{Revision: api.Revision(service),
		ClusterIP: fmt.Sprintf("%s:%d", service.Spec.ClusterIP, port.Port)}
	rule.Name = strings.TrimSuffix(service.Namespace+"/"+service.Name+":"+port.Name, ":")
	if port.Protocol != corev1.ProtocolTCP && port.Protocol != "" {
		rule.ClusterIP = string(port.Protocol) + "/" + rule.ClusterIP
	}
	rule.NodePort = int(port.NodePort)
	if service.Spec.SessionAffinity == corev1.ServiceAffinityClientIP {
		rule.SessionAffinityTimeout = time.Duration(corev1.DefaultClientIPServiceAffinitySeconds) * time.Second
		if c := service.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil && c.ClientIP.TimeoutSeconds != nil {
			rule.SessionAffinityTimeout = time.Duration(*c.ClientIP.TimeoutSeconds) * time.Second
		}
	}
	if x.endpoints != nil {
		x.addBackendsFromEndpoints(&rule, service, port.Name)
		return rule
	}
	policy := service.Spec.InternalTrafficPolicy
	inside := policy != nil && *policy == corev1.ServiceInternalTrafficPolicyLocal
	outside := rule.NodePort != 0 && service.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
	local := x.addBackendsFromSlices(&rule, endpoints, port.Name, inside || outside)
	if inside {
		rule.InternalLocalEndpoints = local
	}
	if outside {
		rule.ExternalLocalEndpoints = local
	}
	x.ruleCache[name] = &cachedRule{service, endpoints, rule}
	return rule
}

// addBackendsFromSlices adds a Service port's ready endpoints to the rule or, if none is ready, the terminating ones that still
// serve. If wantLocal is set, it also returns the endpoints with their nodes.
func (x *proxy) addBackendsFromSlices(rule *Rule, endpoints []*discoveryv1.EndpointSlice, port string, wantLocal bool) []LocalEndpoint {
	var leaving []string
	local := []LocalEndpoint{}
	for _, slice := range endpoints {
		rule.Revision = max(rule.Revision, api.Revision(slice))
		number, ok := findEndpointPort(slice.Ports, port)
		if !ok {
			continue
		}
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if len(e.Addresses) == 0 {
				continue
			}
			address := fmt.Sprintf("%s:%d", e.Addresses[0], number)
			ready := e.Conditions.Ready == nil || *e.Conditions.Ready || x.scope.Kernel().Broken("readiness")
			serving := e.Conditions.Serving != nil && *e.Conditions.Serving && e.Conditions.Terminating != nil &&
				*e.Conditions.Terminating && x.options.Release.ProxyTerminatingEndpoints
			switch {
			case ready:
				rule.Endpoints = append(rule.Endpoints, address)
			case serving:
				leaving = append(leaving, address)
			default:
				continue
			}
			if wantLocal && e.NodeName != nil {
				local = append(local, LocalEndpoint{address, *e.NodeName, !ready})
			}
		}
	}
	if len(rule.Endpoints) == 0 {
		rule.Endpoints = leaving
	}
	slices.Sort(rule.Endpoints)
	rule.Endpoints = slices.Compact(rule.Endpoints)
	return local
}

func findEndpointPort(ports []discoveryv1.EndpointPort, name string) (number int32, ok bool) {
	for _, p := range ports {
		if p.Port != nil && (p.Name == nil && name == "" || p.Name != nil && *p.Name == name) {
			return *p.Port, true
		}
	}
	return 0, false
}

// addBackendsFromEndpoints adds endpoints from the Endpoints object, as releases before EndpointSlices do.
func (x *proxy) addBackendsFromEndpoints(rule *Rule, service *corev1.Service, port string) {
	endpoints, ok := x.endpoints.GetByName(service.Namespace, service.Name)
	if !ok {
		return
	}
	rule.Revision = max(rule.Revision, api.Revision(endpoints))
	for _, subset := range endpoints.Subsets {
		for _, p := range subset.Ports {
			if !strings.EqualFold(p.Name, port) {
				continue
			}
			for _, address := range subset.Addresses {
				rule.Endpoints = append(rule.Endpoints, fmt.Sprintf("%s:%d", address.IP, p.Port))
			}
		}
	}
	slices.Sort(rule.Endpoints)
}
