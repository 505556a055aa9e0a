package apiserver

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/validation/field"
	netutils "k8s.io/utils/net"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/validation"
	"ksim/sim/raft"
)

// Models the allocation of cluster IPs and node ports (pkg/registry/core/service, v1.36). Each allocated IP has its own
// etcd key, which since v1.33 is an IPAddress object. Leaves out: the allocation bitmap of earlier releases,
// ServiceCIDR objects, IPv6 and dual-stack clusters, the repair loops, and etcd errors while node ports are allocated.

// clusterIPEtcdKey returns the etcd key that marks a cluster IP as allocated.
func (s *Server) clusterIPEtcdKey(address string) []byte {
	if !s.release.IPAddressObjects {
		return []byte("/registry/ranges/serviceips/" + address)
	}
	return []byte(api.IPAddresses.Key("", address))
}

// reportChangedServiceRange gives a notice if the server starts with another Service IP range than the cluster's first server. Since v1.33,
// that server stores its range in a ServiceCIDR, and later ones leave it unchanged (pkg/controlplane/controller/defaultservicecidr; observed
// with v1.34.3).
func (s *Server) reportChangedServiceRange() {
	prefix, err := netip.ParsePrefix(beforeFirstComma(s.options.serviceCIDR))
	if err != nil || !s.release.IPAddressObjects {
		return
	}
	own := prefix.Masked().String()
	first := cmp.Or(s.sharedState.firstServiceRange, own)
	s.sharedState.firstServiceRange = first
	if own != first {
		s.process.ReportUnmodeled("new Services get their addresses from the changed --service-cluster-ip-range, "+own,
			"since v1.33, a real API server keeps using "+first+" until the ServiceCIDR named kubernetes is replaced")
	}
}

// encodeIPAddressObject returns the encoded IPAddress object for an allocated IP
// (pkg/registry/core/service/ipallocator/ipallocator.go). Its UID is derived from the address, since nothing refers to
// it.
func (q *request) encodeIPAddressObject(address string, svc *corev1.Service) []byte {
	sum := sha256.Sum256([]byte(address))
	ip := &networkingv1.IPAddress{Name: address, CreationTimestamp: q.server.now(),
		UID: types.UID(fmt.Sprintf("%x-%x-4%x-8%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])),
		Labels: map[string]string{networkingv1.LabelIPAddressFamily: string(corev1.IPv4Protocol),
			networkingv1.LabelManagedBy: "ipallocator.k8s.io"}, Generation: 1,
		Spec: networkingv1.IPAddressSpec{ParentRef: &networkingv1.ParentReference{Resource: "services",
			Namespace: q.Namespace, Name: svc.Name}}}
	value, err := api.Encode(ip)
	sim.Assert(err == nil, "an IPAddress cannot be encoded: %v", err)
	return value
}

// maxAllocateAttempts is how many random IPs are tried before the range is reported as full.
const maxAllocateAttempts = 64

// ipAllocationRetryDelay is the pause after etcd has refused to store an IP. It is a heuristic that stands in for upstream's loop,
// which has no delay.
const ipAllocationRetryDelay = time.Second

func noop() {}

// allocateServiceResources assigns a new Service its cluster IP and node ports. Call release if the Service cannot be stored.
func (q *request) allocateServiceResources(p *sim.Proc, obj api.Object) (release func(), err error) {
	svc, ok := obj.(*corev1.Service)
	if !ok {
		return noop, nil
	}
	if err := q.checkIPFamilies(svc); err != nil {
		return noop, err
	}
	if err := q.allocateNodePorts(svc); err != nil {
		return noop, err
	}
	if svc.Spec.Type == corev1.ServiceTypeExternalName {
		return noop, nil
	}
	if svc.Spec.ClusterIP == corev1.ClusterIPNone {
		svc.Spec.ClusterIPs = []string{corev1.ClusterIPNone}
		setIPFamilies(svc)
		return noop, nil
	}
	address, err := q.allocateClusterIP(p, svc)
	if err != nil {
		return noop, err
	}
	svc.Spec.ClusterIP, svc.Spec.ClusterIPs = address, []string{address}
	setIPFamilies(svc)
	if q.DryRun {
		return noop, nil
	}
	return func() { q.server.releaseClusterIP(address) }, nil
}

// invalidServiceField returns an Invalid error for a Service field whose value the cluster cannot provide.
func (q *request) invalidServiceField(svc *corev1.Service, at *field.Path, value any, why string) error {
	return apierrors.NewInvalid(q.Resource.GVK.GroupKind(), svc.Name, field.ErrorList{field.Invalid(at, value, why)})
}

// checkIPFamilies rejects a Service that requires IPv6, which simulated clusters lack (storage/alloc.go initIPFamilies).
// A headless Service without a selector may use any family.
func (q *request) checkIPFamilies(svc *corev1.Service) error {
	s, at := &svc.Spec, field.NewPath("spec")
	if s.Type == corev1.ServiceTypeExternalName || s.ClusterIP == corev1.ClusterIPNone && len(s.Selector) == 0 {
		return nil
	}
	policy := ptr.Deref(s.IPFamilyPolicy, corev1.IPFamilyPolicySingleStack)
	if policy == corev1.IPFamilyPolicySingleStack && len(s.IPFamilies) > 1 {
		return q.invalidServiceField(svc, at.Child("ipFamilyPolicy"), policy,
			"must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified")
	}
	if i := slices.IndexFunc(append([]string{s.ClusterIP}, s.ClusterIPs...), netutils.IsIPv6String); i >= 0 {
		return q.invalidServiceField(svc, at.Child("clusterIPs").Index(max(i-1, 0)), s.ClusterIPs,
			"may not use IPv6 on a cluster which is not configured for it")
	}
	if policy == corev1.IPFamilyPolicyRequireDualStack {
		return q.invalidServiceField(svc, at.Child("ipFamilyPolicy"), policy,
			"this cluster is not configured for dual-stack services")
	}
	if i := slices.Index(s.IPFamilies, corev1.IPv6Protocol); i >= 0 {
		return q.invalidServiceField(svc, at.Child("ipFamilies").Index(i), s.IPFamilies[i], "not configured on this cluster")
	}
	return nil
}

// ipOutOfRangeReason returns why an IP is outside the Service IP range, or "" if it is inside.
func (s *Server) ipOutOfRangeReason(address string) string {
	prefix, err := netip.ParsePrefix(beforeFirstComma(s.options.serviceCIDR))
	ip, _ := netip.ParseAddr(address) // an invalid IP is in no range
	switch {
	case err != nil, prefix.Contains(ip) && ip != prefix.Masked().Addr() && prefix.Contains(ip.Next()):
		return ""
	case s.release.IPAddressObjects:
		return "the provided network does not match the current range"
	}
	return fmt.Sprintf("the provided IP (%s) is not in the valid range. The range of valid IPs is %s", address, prefix)
}

func setIPFamilies(svc *corev1.Service) {
	if len(svc.Spec.IPFamilies) == 0 {
		svc.Spec.IPFamilies = []corev1.IPFamily{corev1.IPv4Protocol}
	}
	if svc.Spec.IPFamilyPolicy == nil {
		svc.Spec.IPFamilyPolicy = ptr.To(corev1.IPFamilyPolicySingleStack)
	}
}

// allocateClusterIP allocates the cluster IP that the Service requests, or a random one.
func (q *request) allocateClusterIP(p *sim.Proc, svc *corev1.Service) (string, error) {
	if wanted := svc.Spec.ClusterIP; wanted != "" {
		why := q.server.ipOutOfRangeReason(wanted)
		if why == "" && q.DryRun {
			return wanted, nil
		}
		if why == "" {
			allocated, err := q.tryAllocateClusterIP(p, wanted, svc)
			switch {
			case allocated || apierrors.IsTimeout(err):
				return wanted, err
			case err != nil:
				why = err.Error()
			default:
				why = "provided IP is already allocated"
			}
		}
		return "", q.invalidServiceField(svc, field.NewPath("spec", "clusterIPs"), []string{wanted},
			"failed to allocate IP "+wanted+": "+why)
	}
	for range maxAllocateAttempts {
		address, err := q.server.randomClusterIP()
		if err != nil {
			return "", err
		}
		if q.DryRun {
			return address, nil
		}
		allocated, err := q.tryAllocateClusterIP(p, address, svc)
		switch {
		case allocated || apierrors.IsTimeout(err):
			return address, err
		case err == nil: // the IP is in use
		case q.server.release.RetriesIPAllocation:
			p.Sleep(min(ipAllocationRetryDelay, q.timeLeft()))
			if p.Now() >= q.deadline {
				return "", q.timeoutError()
			}
		case q.server.release.IPAllocationFailsAsInvalid:
			return "", q.invalidServiceField(svc, field.NewPath("spec", "clusterIPs"), svc.Spec.ClusterIPs, "failed to allocate IP: "+err.Error())
		default:
			return "", apierrors.NewInternalError(fmt.Errorf("failed to allocate a serviceIP: %w", err))
		}
	}
	return "", apierrors.NewInternalError(fmt.Errorf("failed to allocate a serviceIP: range is full"))
}

// tryAllocateClusterIP creates the etcd key for an IP and reports whether the IP was free.
func (q *request) tryAllocateClusterIP(p *sim.Proc, address string, svc *corev1.Service) (allocated bool, err error) {
	if address == q.allocatedClusterIP { // an earlier attempt of this update already allocated the IP
		return true, nil
	}
	key := q.server.clusterIPEtcdKey(address)
	resp, err := q.etcdClient.Txn(p, &raft.TxnRequest{
		Compare: []raft.Compare{{Result: raft.CompareEqual, Target: raft.CompareMod, Key: key}},
		Success: []raft.RequestOp{{Put: &raft.PutRequest{Key: key, Value: q.encodeIPAddressObject(address, svc)}}},
	}, q.timeLeft())
	if err != nil {
		return false, q.etcdError(err)
	}
	p.SetCause(q.traceCause)
	if resp.Succeeded {
		q.allocatedClusterIP = address
	}
	return resp.Succeeded, nil
}

// releaseClusterIP frees an allocated IP asynchronously.
func (s *Server) releaseClusterIP(address string) {
	client := s.registryOf(api.Services).client
	s.scope.Go("release "+address, func(p *sim.Proc) {
		key := s.clusterIPEtcdKey(address)
		_, _ = client.Txn(p, &raft.TxnRequest{Success: []raft.RequestOp{{DeleteRange: &raft.DeleteRangeRequest{Key: key}}}},
			s.options.requestTimeout) // on failure the IP leaks, as it does upstream until the repair loop runs
	})
}

// randomClusterIP picks an IP from the upper part of the Service range. The lower part is reserved for user-chosen IPs
// (pkg/registry/core/service/ipallocator, offset min(max(16, size/16), 256)).
func (s *Server) randomClusterIP() (string, error) {
	prefix, err := netip.ParsePrefix(beforeFirstComma(s.options.serviceCIDR))
	if err != nil || !prefix.Addr().Is4() {
		return "", apierrors.NewInternalError(fmt.Errorf("the service IP range %q is not an IPv4 range", s.options.serviceCIDR))
	}
	size := int64(1) << (32 - prefix.Bits())
	offset := min(max(16, size/16), 256)
	if offset >= size-1 {
		offset = 1
	}
	return nthIPInPrefix(prefix, offset+s.random.Int64N(size-1-offset)), nil
}

// nthIPInPrefix returns the n-th address of a prefix.
func nthIPInPrefix(prefix netip.Prefix, n int64) string {
	b := prefix.Masked().Addr().As4()
	v := uint32(b[0])<<24 | uint32(b[1])<<16 | uint32(b[2])<<8 | uint32(b[3])
	v += uint32(n)
	return netip.AddrFrom4([4]byte{byte(v >> 24), byte(v >> 16), byte(v >> 8), byte(v)}).String()
}

func beforeFirstComma(list string) string {
	first, _, _ := strings.Cut(list, ",")
	return first
}

// allocateNodePorts assigns a random node port to each Service port that needs one and has none. existing lists the Service's
// current node ports, which stay valid even if the range has changed. For a new Service, existing is empty, and ports with the same
// port number share one node port (initNodePorts).
func (q *request) allocateNodePorts(svc *corev1.Service, existing ...int32) error {
	if svc.Spec.Type != corev1.ServiceTypeNodePort && svc.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return nil
	}
	allowed, err := utilnet.ParsePortRange(q.server.options.nodePortRange)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	low, high := int32(allowed.Base), int32(allowed.Base+allowed.Size-1)
	used := q.server.usedNodePorts(svc.Namespace, svc.Name)
	for i := range svc.Spec.Ports {
		port := &svc.Spec.Ports[i]
		switch at := field.NewPath("spec", "ports").Index(i).Child("nodePort"); {
		case port.NodePort == 0:
		case slices.Contains(existing, port.NodePort), q.DryRun: // upstream does not consult its allocator in a dry run
			continue
		case port.NodePort < low || port.NodePort > high:
			return q.invalidServiceField(svc, at, port.NodePort,
				fmt.Sprintf("provided port is not in the valid range. The range of valid ports is %d-%d", low, high))
		case used[port.NodePort]:
			return q.invalidServiceField(svc, at, port.NodePort, "provided port is already allocated")
		default:
			continue
		}
		if !ptr.Deref(svc.Spec.AllocateLoadBalancerNodePorts, true) && svc.Spec.Type == corev1.ServiceTypeLoadBalancer {
			continue
		}
		isSameNumber := func(other corev1.ServicePort) bool { return other.Port == port.Port && other.NodePort != 0 }
		if j := slices.IndexFunc(svc.Spec.Ports, isSameNumber); j >= 0 && len(existing) == 0 {
			port.NodePort = svc.Spec.Ports[j].NodePort
			continue
		}
		if port.NodePort, err = q.server.randomNodePort(low, high, used); err != nil {
			return err
		}
	}
	if api.NeedsHealthCheckNodePort(svc) && svc.Spec.HealthCheckNodePort == 0 {
		svc.Spec.HealthCheckNodePort, err = q.server.randomNodePort(low, high, used)
	}
	return err
}

// randomNodePort returns a free port from low to high, and adds it to used.
func (s *Server) randomNodePort(low, high int32, used map[int32]bool) (int32, error) {
	for range high - low + 1 {
		if port := low + s.random.Int32N(high-low+1); !used[port] {
			used[port] = true
			return port, nil
		}
	}
	return 0, apierrors.NewInternalError(fmt.Errorf("failed to allocate a nodePort: range is full"))
}

// usedNodePorts returns the node ports of all other Services in the watch cache.
func (s *Server) usedNodePorts(namespace, name string) map[int32]bool {
	used := map[int32]bool{}
	c := s.registryOf(api.Services).cache
	if c == nil {
		return used
	}
	for key := range c.orderedKeys().All() {
		svc := c.decodeObject(c.get(key)).(*corev1.Service)
		if svc.Namespace != namespace || svc.Name != name {
			used[svc.Spec.HealthCheckNodePort] = true
			for i := range svc.Spec.Ports {
				used[svc.Spec.Ports[i].NodePort] = true
			}
		}
	}
	delete(used, 0)
	return used
}

// updateServiceAllocations carries a Service's IPs and node ports over to its update, and allocates whatever its new type
// needs.
func (q *request) updateServiceAllocations(p *sim.Proc, next, old *corev1.Service) error {
	if next.Spec.Type == corev1.ServiceTypeExternalName {
		return nil
	}
	if next.Spec.ClusterIP == "" {
		next.Spec.ClusterIP, next.Spec.ClusterIPs = old.Spec.ClusterIP, old.Spec.ClusterIPs
	}
	if len(next.Spec.ClusterIPs) == 0 && next.Spec.ClusterIP != "" {
		next.Spec.ClusterIPs = []string{next.Spec.ClusterIP}
	}
	if next.Spec.IPFamilies == nil {
		next.Spec.IPFamilies = old.Spec.IPFamilies
	}
	if next.Spec.IPFamilyPolicy == nil {
		next.Spec.IPFamilyPolicy = old.Spec.IPFamilyPolicy
	}
	api.KeepNodePorts(next, old)
	if next.Spec.ClusterIP != "" && len(validation.ValidateClusterIPs(next)) > 0 {
		return nil // invalid cluster IPs are reported later, by validation
	}
	if old.Spec.Type == corev1.ServiceTypeExternalName {
		next.Spec.ClusterIP = cmp.Or(next.Spec.ClusterIP, q.allocatedClusterIP)
		_, err := q.allocateServiceResources(p, next) // updateObject releases the IP if the update fails
		return err
	}
	if err := q.checkIPFamilies(next); err != nil {
		return err
	}
	if api.NeedsHealthCheckNodePort(next) && next.Spec.HealthCheckNodePort == 0 {
		next.Spec.HealthCheckNodePort = old.Spec.HealthCheckNodePort
	}
	var oldPorts []int32
	for _, port := range old.Spec.Ports {
		oldPorts = append(oldPorts, port.NodePort)
	}
	return q.allocateNodePorts(next, oldPorts...)
}

// afterUpdate releases the cluster IP of a Service that has become an ExternalName, or that was deleted because it lost its last finalizer.
func (q *request) afterUpdate(stored, old api.Object) {
	if svc, ok := stored.(*corev1.Service); ok && (svc.Spec.Type == corev1.ServiceTypeExternalName || shouldDeleteDuringUpdate(old, stored)) {
		q.releaseClusterIPOf(old.(*corev1.Service))
	}
}

// afterDelete releases the cluster IP of a Service, unless a finalizer still keeps the Service.
func (q *request) afterDelete(obj api.Object) {
	if svc, ok := obj.(*corev1.Service); ok && len(svc.Finalizers) == 0 {
		q.releaseClusterIPOf(svc)
	}
}

// releaseClusterIPOf frees the cluster IP of a Service if it has one. It does nothing in a dry run.
func (q *request) releaseClusterIPOf(svc *corev1.Service) {
	if svc.Spec.ClusterIP != "" && svc.Spec.ClusterIP != corev1.ClusterIPNone && !q.DryRun {
		q.server.releaseClusterIP(svc.Spec.ClusterIP)
	}
}
