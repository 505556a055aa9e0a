package apiserver

import (
	"slices"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models the controller of the kubernetes Service and its lease reconciler
// (pkg/controlplane/controller/kubernetesservice, pkg/controlplane/reconcilers/lease.go, v1.36): each API server renews
// its own etcd key with a TTL, and the Service's endpoints are built from the existing keys.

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
	reconciling         bool // a reconciliation is in progress; shutdown waits for it
	reconcileDoneSignal sim.Signal
}

// run waits until the server is ready and then reconciles the endpoints once per endpointReconcileInterval.
func (e *endpointReconciler) run(p *sim.Proc) {
	s := e.server
	if s.options.endpointReconciler == "none" {
		return
	}
	for s.runHealthChecks(p, healthQuery{endpoint: "readyz"}).Status != 200 {
		p.Sleep(readyPollInterval)
	}
	for next := p.Now(); ; {
		e.syncOnce(p)
		next = max(next.Add(endpointReconcileInterval), p.Now())
		p.Sleep(next.Sub(p.Now()))
	}
}

func (e *endpointReconciler) syncOnce(p *sim.Proc) {
	if e.stopped {
		return
	}
	e.reconciling = true
	if e.ensureService(p) == nil && e.server.renewLeaseKey(p, masterLeasePrefix+e.server.options.advertiseAddress) == nil {
		_ = e.reconcile(p) // a failure is retried in the next interval
	}
	e.reconciling = false
	e.reconcileDoneSignal.Broadcast()
}

// runPeerLease periodically renews the etcd key through which other API servers find this one
// (reconcilers/peer_endpoint_lease.go).
func (s *Server) runPeerLease(p *sim.Proc) {
	for s.release.PeerDiscovery && !s.terminating {
		_ = s.renewLeaseKey(p, peerLeasePrefix+s.machineName) // a failure is retried in the next interval
		p.Sleep(endpointReconcileInterval)
	}
}

// renewLeaseKey writes key with a new etcd lease. The value is an Endpoints object with the server's address.
func (s *Server) renewLeaseKey(p *sim.Proc, key string) error {
	if s.encodedOwnEndpoints == nil {
		value, err := api.Encode(&corev1.Endpoints{Subsets: []corev1.EndpointSubset{{
			Addresses: []corev1.EndpointAddress{{IP: s.options.advertiseAddress}}}}})
		sim.Assert(err == nil, "Endpoints cannot be encoded: %v", err)
		s.encodedOwnEndpoints = value
	}
	within := s.options.requestTimeout
	lease, err := s.etcd.LeaseGrant(p, &raft.LeaseGrantRequest{TTL: int64(endpointTTL / time.Second)}, within)
	if err != nil {
		return err
	}
	_, err = s.etcd.Txn(p, &raft.TxnRequest{Success: []raft.RequestOp{{Put: &raft.PutRequest{
		Key: []byte(key), Value: s.encodedOwnEndpoints, Lease: lease.ID}}}}, within)
	return err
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
	if err := e.writeEndpoints(p, ips); err != nil {
		return err
	}
	if !e.server.release.EndpointSlices {
		return nil
	}
	return e.writeSlice(p, ips)
}

func (e *endpointReconciler) writeEndpoints(p *sim.Proc, ips []string) error {
	s := e.server
	is, err := s.getFromCacheOrEtcd(p, api.Endpoints, metav1.NamespaceDefault, kubernetesServiceName)
	old, _ := is.(*corev1.Endpoints)
	if err != nil || old != nil && slices.Equal(endpointIPs(old), ips) {
		return err
	}
	next := old.DeepCopy()
	if old == nil {
		next = &corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Name: kubernetesServiceName, Namespace: metav1.NamespaceDefault,
			Labels: map[string]string{discoveryv1.LabelSkipMirror: "true"}}}
	}
	next.Subsets = nil
	if len(ips) > 0 {
		subset := corev1.EndpointSubset{Ports: []corev1.EndpointPort{{Name: "https", Port: int32(s.options.securePort),
			Protocol: corev1.ProtocolTCP}}}
		for _, ip := range ips {
			subset.Addresses = append(subset.Addresses, corev1.EndpointAddress{IP: ip})
		}
		next.Subsets = []corev1.EndpointSubset{subset}
	}
	return e.write(p, api.Endpoints, next)
}

func endpointIPs(e *corev1.Endpoints) []string {
	var ips []string
	for i := range e.Subsets {
		for _, a := range e.Subsets[i].Addresses {
			ips = append(ips, a.IP)
		}
	}
	return ips
}

func (e *endpointReconciler) writeSlice(p *sim.Proc, ips []string) error {
	s := e.server
	is, err := s.getFromCacheOrEtcd(p, api.EndpointSlices, metav1.NamespaceDefault, kubernetesServiceName)
	old, _ := is.(*discoveryv1.EndpointSlice)
	same := func(e discoveryv1.Endpoint, ip string) bool { return len(e.Addresses) == 1 && e.Addresses[0] == ip }
	if err != nil || old != nil && slices.EqualFunc(old.Endpoints, ips, same) {
		return err
	}
	next := old.DeepCopy()
	if old == nil {
		next = &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4,
			ObjectMeta: metav1.ObjectMeta{Name: kubernetesServiceName, Namespace: metav1.NamespaceDefault,
				Labels: map[string]string{discoveryv1.LabelServiceName: kubernetesServiceName}},
			Ports: []discoveryv1.EndpointPort{{Name: ptr.To("https"), Protocol: ptr.To(corev1.ProtocolTCP),
				Port: ptr.To(int32(s.options.securePort))}}}
	}
	next.Endpoints = nil
	for _, ip := range ips {
		next.Endpoints = append(next.Endpoints, discoveryv1.Endpoint{Addresses: []string{ip},
			Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(true)}})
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
			ObjectMeta: metav1.ObjectMeta{Name: kubernetesServiceName, Namespace: metav1.NamespaceDefault,
				Labels: map[string]string{"provider": "kubernetes", "component": "apiserver"}},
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
	e.server.runShutdownHook(p, "leave endpoints", func(p *sim.Proc) {
		for e.reconciling {
			e.reconcileDoneSignal.Wait(p, sim.NoTimeout)
		}
		if e.server.deleteLeaseKey(p, masterLeasePrefix+e.server.options.advertiseAddress) == nil {
			_ = e.reconcile(p) // best effort: the server is exiting and cannot retry
		}
	})
}
