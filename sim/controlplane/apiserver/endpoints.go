package apiserver

import (
	"maps"
	"slices"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models the controller of the kubernetes Service and its lease reconciler
// (pkg/controlplane/controller/kubernetesservice, pkg/controlplane/reconcilers/lease.go, v1.36): each API server renews
// its own etcd key with a TTL, and the Service's endpoints are built from the existing keys. Leaves out: the removal of
// its own stale key by a server that starts after a crash.

const (
	masterLeasePrefix         = "/registry/masterleases/"
	peerLeasePrefix           = "/registry/peerserverleases/"
	endpointReconcileInterval = 10 * time.Second // DefaultEndpointReconcilerInterval in pkg/controlplane/apiserver/config.go
	endpointTTL               = 15 * time.Second // upstream's DefaultEndpointReconcilerTTL
	kubernetesServiceName     = "kubernetes"
)

type endpointReconciler struct {
	server              *Server
	stopped             bool
	hasRenewedLease     bool // the server has written its key since it started
	foundStaleLease     bool // its key existed already, as after a crash; reset when the ports have been corrected
	reconciling         bool // a reconciliation is in progress; shutdown waits for it
	reconcileDoneSignal sim.Signal
}

// run waits until the server is ready and then reconciles the endpoints once per endpointReconcileInterval.
func (e *endpointReconciler) run(p *sim.Proc) {
	s := e.server
	for s.runHealthChecks(p, healthQuery{endpoint: "readyz"}).Status != 200 {
		p.Sleep(readyPollInterval)
	}
	for next := p.Now(); ; {
		e.syncOnce(p)
		next = max(next.Add(endpointReconcileInterval), p.Now())
		p.Sleep(next.Sub(p.Now()))
	}
}

// managesEndpoints reports whether the server maintains the Service's endpoints. It creates the Service in any case
// (reconcilers/none.go).
func (e *endpointReconciler) managesEndpoints() bool {
	return e.server.options.endpointReconciler != "none"
}

func (e *endpointReconciler) syncOnce(p *sim.Proc) {
	if e.stopped {
		return
	}
	e.reconciling = true
	if e.ensureService(p) == nil && e.managesEndpoints() && e.renewLease(p) == nil {
		_ = e.reconcile(p) // a failure is retried in the next interval
	}
	e.reconciling = false
	e.reconcileDoneSignal.Broadcast()
}

func (e *endpointReconciler) renewLease(p *sim.Proc) error {
	existed, err := e.server.renewLeaseKey(p, masterLeasePrefix+e.server.options.advertiseAddress)
	if err == nil && !e.hasRenewedLease {
		e.hasRenewedLease, e.foundStaleLease = true, existed
	}
	return err
}

// runPeerLease periodically renews the etcd key through which other API servers find this one
// (reconcilers/peer_endpoint_lease.go).
func (s *Server) runPeerLease(p *sim.Proc) {
	for s.release.PeerDiscovery && !s.terminating {
		_, _ = s.renewLeaseKey(p, peerLeasePrefix+s.machineName) // a failure is retried in the next interval
		p.Sleep(endpointReconcileInterval)
	}
}

// renewLeaseKey writes key with a new etcd lease, and reports whether the key existed. The value is an Endpoints object with the server's
// address.
func (s *Server) renewLeaseKey(p *sim.Proc, key string) (existed bool, err error) {
	if s.encodedOwnEndpoints == nil {
		value, err := api.Encode(&corev1.Endpoints{Subsets: []corev1.EndpointSubset{{
			Addresses: []corev1.EndpointAddress{{IP: s.options.advertiseAddress}}}}})
		sim.Assert(err == nil, "Endpoints cannot be encoded: %v", err)
		s.encodedOwnEndpoints = value
	}
	within := s.options.requestTimeout
	lease, err := s.etcd.LeaseGrant(p, &raft.LeaseGrantRequest{TTL: int64(endpointTTL / time.Second)}, within)
	if err != nil {
		return false, err
	}
	resp, err := s.etcd.Txn(p, &raft.TxnRequest{Success: []raft.RequestOp{{Put: &raft.PutRequest{
		Key: []byte(key), Value: s.encodedOwnEndpoints, Lease: lease.ID, PrevKv: true}}}}, within)
	if err != nil {
		return false, err
	}
	return resp.Responses[0].Put.PrevKv != nil, nil
}

// addresses returns the sorted IPs of the API servers that have a master lease.
func (e *endpointReconciler) addresses(p *sim.Proc) ([]string, error) {
	s := e.server
	resp, err := s.etcd.Range(p, &raft.RangeRequest{Key: []byte(masterLeasePrefix), RangeEnd: prefixEnd(masterLeasePrefix)},
		s.options.requestTimeout)
	if err != nil {
		return nil, err
	}
	if s.etcdClusterID != resp.Header.ClusterID {
		s.etcdClusterID = resp.Header.ClusterID
		s.observableState.markChanged()
	}
	ips := make([]string, 0, len(resp.Kvs))
	for _, kv := range resp.Kvs {
		ips = append(ips, string(kv.Key[len(masterLeasePrefix):]))
	}
	sort.Strings(ips)
	return ips, nil
}

// reconcile sets the kubernetes Service's endpoints to the live API servers. It does not write an empty list, except,
// since v1.28, when this server is shutting down.
func (e *endpointReconciler) reconcile(p *sim.Proc) error {
	ips, err := e.addresses(p)
	if err != nil || len(ips) == 0 && !(e.stopped && e.server.release.LastAPIServerEndpointRemoved) {
		return err
	}
	endpoints, err := e.writeEndpoints(p, ips)
	if err != nil {
		return err
	}
	e.foundStaleLease = false
	if endpoints == nil || !e.server.release.EndpointSlices {
		return nil
	}
	return e.writeSlice(p, sliceFromEndpoints(endpoints))
}

// writeEndpoints sets the addresses of the kubernetes Endpoints object to ips and returns the object. It returns nil if the object is
// missing and the server is shutting down. As upstream, it corrects the ports only when the server stops, or finds its stale key
// after a crash (RemoveEndpoints). So the old port remains after a rolling change of --secure-port.
func (e *endpointReconciler) writeEndpoints(p *sim.Proc, ips []string) (*corev1.Endpoints, error) {
	s := e.server
	is, err := s.getFromCacheOrEtcd(p, api.Endpoints, metav1.NamespaceDefault, kubernetesServiceName)
	old, _ := is.(*corev1.Endpoints)
	if err != nil || old == nil && e.stopped {
		return nil, err
	}
	if old == nil {
		old = &corev1.Endpoints{Name: kubernetesServiceName, Namespace: metav1.NamespaceDefault}
	}
	ports := []corev1.EndpointPort{{Name: "https", Port: int32(s.options.securePort), Protocol: corev1.ProtocolTCP}}
	hasAddresses := hasExactAddresses(old, ips)
	correctsPorts := (e.stopped || e.foundStaleLease) && len(old.Subsets) == 1 && !slices.Equal(old.Subsets[0].Ports, ports)
	if hasAddresses && !correctsPorts && old.Labels[discoveryv1.LabelSkipMirror] == "true" {
		return old, nil
	}
	next := old.DeepCopy()
	metav1.SetMetaDataLabel(&next.ObjectMeta, discoveryv1.LabelSkipMirror, "true")
	switch {
	case len(ips) == 0:
		next.Subsets = nil
	case !hasAddresses || correctsPorts:
		if len(next.Subsets) != 1 || correctsPorts {
			next.Subsets = []corev1.EndpointSubset{{Ports: ports}}
		}
		next.Subsets[0].Addresses = nil
		for _, ip := range ips {
			next.Subsets[0].Addresses = append(next.Subsets[0].Addresses, corev1.EndpointAddress{IP: ip})
		}
	}
	return next, e.write(p, api.Endpoints, next)
}

// hasExactAddresses reports whether e has a single subset whose ready addresses are exactly ips, which must be sorted. If ips is empty, it
// reports whether e has no subsets.
func hasExactAddresses(e *corev1.Endpoints, ips []string) bool {
	if len(ips) == 0 {
		return len(e.Subsets) == 0
	}
	if len(e.Subsets) != 1 {
		return false
	}
	var listed []string
	for _, a := range e.Subsets[0].Addresses {
		listed = append(listed, a.IP)
	}
	slices.Sort(listed)
	return slices.Equal(listed, ips)
}

// sliceFromEndpoints returns the EndpointSlice that corresponds to the kubernetes Endpoints (reconcilers/endpointsadapter.go).
func sliceFromEndpoints(e *corev1.Endpoints) *discoveryv1.EndpointSlice {
	slice := &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4, Name: e.Name,
		Namespace: e.Namespace, Labels: map[string]string{discoveryv1.LabelServiceName: e.Name}}
	if len(e.Subsets) == 0 {
		return slice
	}
	subset := &e.Subsets[0]
	for _, port := range subset.Ports {
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &port.Name, Protocol: &port.Protocol, Port: &port.Port})
	}
	for i, a := range slices.Concat(subset.Addresses, subset.NotReadyAddresses) {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{Addresses: []string{a.IP}, NodeName: a.NodeName,
			TargetRef: a.TargetRef, Conditions: discoveryv1.EndpointConditions{Ready: new(i < len(subset.Addresses))}})
	}
	return slice
}

// writeSlice stores next, unless the existing slice has the same labels, ports and endpoints.
func (e *endpointReconciler) writeSlice(p *sim.Proc, next *discoveryv1.EndpointSlice) error {
	s := e.server
	is, err := s.getFromCacheOrEtcd(p, api.EndpointSlices, next.Namespace, next.Name)
	if err != nil {
		return err
	}
	old, _ := is.(*discoveryv1.EndpointSlice)
	switch {
	case old == nil:
	case old.AddressType != next.AddressType: // addressType is immutable, so delete and recreate the slice
		if _, err := s.doLoopbackRequest(p, &api.Request{Verb: api.Delete, Resource: api.EndpointSlices, Namespace: next.Namespace,
			Name: next.Name}); err != nil {
			return err
		}
	case maps.Equal(old.Labels, next.Labels) && equality.Semantic.DeepEqual(old.Ports, next.Ports) &&
		equality.Semantic.DeepEqual(old.Endpoints, next.Endpoints):
		return nil
	default:
		next.ResourceVersion = old.ResourceVersion
	}
	return e.write(p, api.EndpointSlices, next)
}

// write creates an object, or updates it if it has a resourceVersion. That version comes from the watch cache, so a
// stale cache causes a conflict and a retry in the next interval.
func (e *endpointReconciler) write(p *sim.Proc, r *api.Resource, next api.Object) error {
	request := &api.Request{Verb: api.Create, Resource: r, Namespace: next.GetNamespace(), Object: next}
	if next.GetResourceVersion() != "" {
		request.Verb, request.Name = api.Update, next.GetName()
	}
	if _, err := e.server.doLoopbackRequest(p, request); !apierrors.IsAlreadyExists(err) {
		return err
	}
	return nil
}

// getFromCacheOrEtcd returns an object from the watch cache, or from etcd if there is no ready cache. It returns nil if the object
// does not exist.
func (s *Server) getFromCacheOrEtcd(p *sim.Proc, r *api.Resource, namespace, name string) (api.Object, error) {
	if c := s.registryOf(r).cache; c != nil && c.ready {
		if v := c.getByName(namespace, name); v != nil {
			return c.decodeObject(v), nil
		}
		return nil, nil
	}
	return s.getFromEtcd(p, r, namespace, name)
}

// getFromEtcd returns an object through a loopback request, or nil if it does not exist.
func (s *Server) getFromEtcd(p *sim.Proc, r *api.Resource, namespace, name string) (api.Object, error) {
	resp, err := s.doLoopbackRequest(p, &api.Request{Verb: api.Get, Resource: r, Namespace: namespace, Name: name})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// ensureService creates the kubernetes Service with the first IP of the Service range, if it is missing.
func (e *endpointReconciler) ensureService(p *sim.Proc) error {
	s := e.server
	is, err := s.getFromCacheOrEtcd(p, api.Services, metav1.NamespaceDefault, kubernetesServiceName)
	if err != nil || is != nil {
		return err
	}
	address, err := s.kubernetesServiceIP()
	if err != nil {
		return err
	}
	_, err = s.doLoopbackRequest(p, &api.Request{Verb: api.Create, Resource: api.Services, Namespace: metav1.NamespaceDefault,
		Object: &corev1.Service{
			Name: kubernetesServiceName, Namespace: metav1.NamespaceDefault,
			Labels: map[string]string{"provider": "kubernetes", "component": "apiserver"},
			Spec: corev1.ServiceSpec{ClusterIP: address, Type: corev1.ServiceTypeClusterIP,
				SessionAffinity: corev1.ServiceAffinityNone, IPFamilies: []corev1.IPFamily{corev1.IPv4Protocol},
				IPFamilyPolicy: ptr.To(corev1.IPFamilyPolicySingleStack),
				Ports: []corev1.ServicePort{{Name: "https", Port: 443, Protocol: corev1.ProtocolTCP,
					TargetPort: targetPort(s.options.securePort)}}}}})
	if apierrors.IsAlreadyExists(err) || apierrors.IsInvalid(err) { // another API server is creating the Service
		err = nil
	}
	return err
}

// removeSelf removes this server from the kubernetes Service's endpoints during shutdown.
func (e *endpointReconciler) removeSelf(p *sim.Proc) {
	e.stopped = true
	if !e.managesEndpoints() {
		return
	}
	e.server.runShutdownHook(p, "leave endpoints", func(p *sim.Proc) {
		for e.reconciling {
			e.reconcileDoneSignal.Wait(p, sim.NoTimeout)
		}
		if e.server.deleteLeaseKey(p, masterLeasePrefix+e.server.options.advertiseAddress) == nil {
			_ = e.reconcile(p) // best effort: the server is exiting and cannot retry
		}
	})
}
