package kubeproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models how kube-proxy builds rules from a Service and its endpoints (pkg/proxy/topology.go, serviceport.go, v1.36):
// it uses ready endpoints, or else terminating ones that still serve, and supports both traffic policies and session
// affinity by client IP. Leaves out: topology hints, trafficDistribution, healthCheckNodePort, and addresses other than the cluster IP and
// node addresses.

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

// EndpointsFrom returns the endpoints that get the connections from a node to the cluster IP.
func (r *Rule) EndpointsFrom(node string) []string {
	if r.InternalLocalEndpoints != nil {
		return endpointsOnNode(r.InternalLocalEndpoints, node)
	}
	return r.Endpoints
}

// RuleFor returns the rule that an up-to-date kube-proxy would have for a Service's "clusterIP:port", or nil if it would have none. It
// is meant for observers. objectsOf returns all objects of a resource.
func RuleFor(k *sim.Kernel, release *api.Release, service *corev1.Service, address string, objectsOf func(*api.Resource) []api.Object) *Rule {
	resource := api.Endpoints
	if release.EndpointSliceProxying {
		resource = api.EndpointSlices
	}
	var endpoints []api.Object
	for _, o := range objectsOf(resource) {
		if o.GetNamespace() == service.Namespace && (o.GetName() == service.Name || o.GetLabels()[discoveryv1.LabelServiceName] == service.Name) {
			endpoints = append(endpoints, o)
		}
	}
	rules := ruleSet{services: api.NewSnapshot(IndexValues, []api.Object{service}), endpoints: api.NewSnapshot(IndexValues, endpoints),
		release: release, kernel: k}
	return rules.forAddress(address)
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

// ruleSet is the rules that one sync has written. It stores snapshots of the Services and endpoints, and builds each rule on
// demand, so a sync costs nothing for the Services that nobody connects to. The zero value has no rules.
type ruleSet struct {
	services  *api.Snapshot
	endpoints *api.Snapshot // EndpointSlices, or Endpoints in older releases
	release   *api.Release
	kernel    *sim.Kernel
}

// IndexValues indexes a Service by its cluster IP and node ports, and an EndpointSlice by its Service.
func IndexValues(object api.Object) []string {
	var values []string
	switch o := object.(type) {
	case *corev1.Service:
		if !isProxied(o) {
			return nil
		}
		values = append(values, o.Spec.ClusterIP)
		for i := range o.Spec.Ports {
			if port := o.Spec.Ports[i].NodePort; port != 0 {
				values = append(values, strconv.Itoa(int(port)))
			}
		}
	case *discoveryv1.EndpointSlice:
		_, isHeadless := o.Labels[corev1.IsHeadlessService]
		if isHeadless || o.AddressType == discoveryv1.AddressTypeFQDN || o.AddressType == discoveryv1.AddressTypeIPv6 {
			return nil
		}
		values = append(values, o.Namespace+"/"+o.Labels[discoveryv1.LabelServiceName])
	}
	return values
}

// serviceProxyNameLabel hands a Service to another proxy (pkg/proxy/apis/well_known_labels.go).
const serviceProxyNameLabel = "service.kubernetes.io/service-proxy-name"

// isProxied reports whether kube-proxy writes rules for a Service.
func isProxied(service *corev1.Service) bool {
	_, hasOtherProxy := service.Labels[serviceProxyNameLabel]
	return !hasOtherProxy && service.Spec.ClusterIP != "" && service.Spec.ClusterIP != corev1.ClusterIPNone
}

// exists reports whether kube-proxy has written the set.
func (r *ruleSet) exists() bool { return r.services != nil }

// forAddress returns the rule whose ClusterIP is address, or nil.
func (r *ruleSet) forAddress(address string) *Rule {
	colon := strings.LastIndexByte(address, ':')
	ipStart := strings.IndexByte(address, '/') + 1
	if !r.exists() || colon <= ipStart {
		return nil
	}
	for object := range r.services.Find(address[ipStart:colon]) {
		service := object.(*corev1.Service)
		for i := range service.Spec.Ports {
			if port := &service.Spec.Ports[i]; addressOf(service, port) == address {
				return r.forServicePort(service, port)
			}
		}
	}
	return nil
}

// forNodePort returns the rule for a node port, or nil. nodePort includes hardware.UDPPortFlag for UDP.
func (r *ruleSet) forNodePort(nodePort int) *Rule {
	if !r.exists() {
		return nil
	}
	wantsUDP := nodePort&hardware.UDPPortFlag != 0
	nodePort &^= hardware.UDPPortFlag
	for object := range r.services.Find(strconv.Itoa(nodePort)) {
		service := object.(*corev1.Service)
		for i := range service.Spec.Ports {
			port := &service.Spec.Ports[i]
			hasProtocol := isTCP(port)
			if wantsUDP {
				hasProtocol = port.Protocol == corev1.ProtocolUDP
			}
			if int(port.NodePort) == nodePort && hasProtocol {
				return r.forServicePort(service, port)
			}
		}
	}
	return nil
}

// all returns all rules, sorted by ClusterIP. If Services have the same address, the first one has the rule, as in forAddress.
func (r *ruleSet) all() []*Rule {
	if !r.exists() {
		return nil
	}
	var rules []*Rule
	for object := range r.services.All() {
		if service := object.(*corev1.Service); isProxied(service) {
			for i := range service.Spec.Ports {
				rules = append(rules, r.forServicePort(service, &service.Spec.Ports[i]))
			}
		}
	}
	slices.SortStableFunc(rules, func(a, b *Rule) int { return strings.Compare(a.ClusterIP, b.ClusterIP) })
	return slices.CompactFunc(rules, func(a, b *Rule) bool { return a.ClusterIP == b.ClusterIP })
}

func isTCP(port *corev1.ServicePort) bool { return hasProtocol(port, corev1.ProtocolTCP) }

// hasProtocol reports whether a Service port has the protocol. An empty protocol means TCP.
func hasProtocol(port *corev1.ServicePort, protocol corev1.Protocol) bool {
	return cmp.Or(port.Protocol, corev1.ProtocolTCP) == cmp.Or(protocol, corev1.ProtocolTCP)
}

// addressOf returns the ClusterIP field of the rule for a Service port.
func addressOf(service *corev1.Service, port *corev1.ServicePort) string {
	address := service.Spec.ClusterIP + ":" + strconv.Itoa(int(port.Port))
	if isTCP(port) {
		return address
	}
	return string(port.Protocol) + "/" + address
}

// forServicePort builds the rule for one port of a Service.
func (r *ruleSet) forServicePort(service *corev1.Service, port *corev1.ServicePort) *Rule {
	rule := &Rule{Revision: api.EtcdRevisionOf(service), ClusterIP: addressOf(service, port)}
	rule.Name = strings.TrimSuffix(service.Namespace+"/"+service.Name+":"+port.Name, ":")
	rule.NodePort = int(port.NodePort)
	if service.Spec.SessionAffinity == corev1.ServiceAffinityClientIP {
		rule.SessionAffinityTimeout = time.Duration(corev1.DefaultClientIPServiceAffinitySeconds) * time.Second
		if c := service.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil && c.ClientIP.TimeoutSeconds != nil {
			rule.SessionAffinityTimeout = time.Duration(*c.ClientIP.TimeoutSeconds) * time.Second
		}
	}
	outside := rule.NodePort != 0 && service.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
	if !r.release.EndpointSliceProxying {
		if outside {
			rule.ExternalLocalEndpoints = []LocalEndpoint{}
		}
		r.addBackendsFromEndpoints(rule, service, port)
		return rule
	}
	policy := service.Spec.InternalTrafficPolicy
	inside := policy != nil && *policy == corev1.ServiceInternalTrafficPolicyLocal
	local := r.addBackendsFromSlices(rule, service, port, inside || outside)
	if inside {
		rule.InternalLocalEndpoints = local
	}
	if outside {
		rule.ExternalLocalEndpoints = local
	}
	return rule
}

// addBackendsFromSlices adds a Service port's ready endpoints to the rule or, if none is ready, the terminating ones that still
// serve. If wantLocal is set, it also returns the endpoints with their nodes.
func (r *ruleSet) addBackendsFromSlices(rule *Rule, service *corev1.Service, port *corev1.ServicePort, wantLocal bool) []LocalEndpoint {
	var leaving []string
	local := []LocalEndpoint{}
	for object := range r.endpoints.Find(service.Namespace + "/" + service.Name) {
		slice := object.(*discoveryv1.EndpointSlice)
		rule.Revision = max(rule.Revision, api.EtcdRevisionOf(slice))
		number, ok := findEndpointPort(slice.Ports, port)
		if !ok {
			continue
		}
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if len(e.Addresses) == 0 {
				continue
			}
			address := e.Addresses[0] + ":" + strconv.Itoa(int(number))
			ready := e.Conditions.Ready == nil || *e.Conditions.Ready || r.kernel.Broken("readiness")
			serving := ptr.Deref(e.Conditions.Serving, true) && ptr.Deref(e.Conditions.Terminating, false) && r.release.ProxyTerminatingEndpoints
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

// findEndpointPort returns the number of the slice's port that has the name and the protocol of a Service port.
func findEndpointPort(ports []discoveryv1.EndpointPort, want *corev1.ServicePort) (number int32, ok bool) {
	for _, p := range ports {
		if p.Port != nil && ptr.Deref(p.Name, "") == want.Name && hasProtocol(want, ptr.Deref(p.Protocol, "")) {
			return *p.Port, true
		}
	}
	return 0, false
}

// addBackendsFromEndpoints adds endpoints from the Endpoints object, as releases before EndpointSlices do.
func (r *ruleSet) addBackendsFromEndpoints(rule *Rule, service *corev1.Service, port *corev1.ServicePort) {
	endpoints, ok := r.endpoints.Get(api.KeyOf(service)).(*corev1.Endpoints)
	if !ok {
		return
	}
	rule.Revision = max(rule.Revision, api.EtcdRevisionOf(endpoints))
	for _, subset := range endpoints.Subsets {
		for _, p := range subset.Ports {
			if !strings.EqualFold(p.Name, port.Name) || !hasProtocol(port, p.Protocol) {
				continue
			}
			for _, address := range subset.Addresses {
				endpoint := fmt.Sprintf("%s:%d", address.IP, p.Port)
				rule.Endpoints = append(rule.Endpoints, endpoint)
				if rule.ExternalLocalEndpoints != nil && address.NodeName != nil {
					rule.ExternalLocalEndpoints = append(rule.ExternalLocalEndpoints, LocalEndpoint{Endpoint: endpoint, Node: *address.NodeName})
				}
			}
		}
	}
	slices.Sort(rule.Endpoints)
}
