package apiserver

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"net/netip"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/apiserver/roles"
	"ksim/sim/raft"
)

// Models the objects that kube-apiserver creates itself (pkg/controlplane/controller/systemnamespaces,
// clusterauthenticationtrust, pkg/registry/scheduling/rest, pkg/registry/rbac/rest/storage_rbac.go,
// pkg/controlplane/controller/apiserverleasegc, v1.36). Leaves out: FlowSchemas, the objects of API aggregation,
// restoring the rules of modified default roles, and the exit of a server that cannot create the system PriorityClasses.

const (
	bootstrapRetryDelay = time.Second
	rolesTimeout        = 30 * time.Second // as in EnsureRBACPolicy
	rolesFailedMessage  = `PostStartHook "rbac/bootstrap-roles" failed: unable to initialize roles: timed out waiting for the condition`
	// systemNamespaceCheckPeriod is how often the server checks that the system namespaces exist
	// (systemnamespaces/system_namespaces_controller.go).
	systemNamespaceCheckPeriod = time.Minute
	// Duration and renewal interval of the API server's identity Lease (pkg/controlplane/apiserver/config.go
	// IdentityLeaseDurationSeconds, IdentityLeaseRenewIntervalPeriod).
	identityLeaseSeconds        = 3600
	identityLeaseRenewInterval  = 10 * time.Second
	identityLeaseJitterPermille = 40 // in thousandths of the interval (component-helpers apimachinery/lease/controller.go)
)

func targetPort(port int) intstr.IntOrString { return intstr.FromInt32(int32(port)) }

func (s *Server) kubernetesServiceIP() (string, error) {
	prefix, err := netip.ParsePrefix(beforeFirstComma(s.options.serviceCIDR))
	if err != nil {
		return "", err
	}
	if !prefix.Addr().Is4() {
		return "", fmt.Errorf("the service IP range %q is not an IPv4 range", s.options.serviceCIDR)
	}
	return nthIPInPrefix(prefix, 1), nil
}

func systemPriorityClasses() []*schedulingv1.PriorityClass {
	class := func(name, why string) *schedulingv1.PriorityClass {
		return &schedulingv1.PriorityClass{Name: name, Value: api.SystemPriority(name), Description: why,
			PreemptionPolicy: ptr.To(corev1.PreemptLowerPriority)}
	}
	return []*schedulingv1.PriorityClass{
		class(api.SystemNodeCritical,
			"Used for system critical pods that must not be moved from their current node."),
		class(api.SystemClusterCritical,
			"Used for system critical pods that must run in the cluster, but can be moved to another node if necessary."),
	}
}

// bootstrap creates the system namespaces, PriorityClasses and RBAC objects, retrying until each one exists. If the RBAC objects
// cannot be created in time, it ends the process and reports false.
func (s *Server) bootstrap(p *sim.Proc) bool {
	for _, ns := range s.systemNamespaces() {
		s.ensureObjectExists(p, api.Namespaces, &corev1.Namespace{Name: ns})
	}
	s.reportChangedServiceRange()
	s.ensureObjectExists(p, api.ConfigMaps, &corev1.ConfigMap{Name: "extension-apiserver-authentication",
		Namespace: metav1.NamespaceSystem, Data: map[string]string{
			"requestheader-allowed-names":        `["front-proxy-client"]`,
			"requestheader-extra-headers-prefix": `["X-Remote-Extra-"]`,
			"requestheader-group-headers":        `["X-Remote-Group"]`,
			"requestheader-username-headers":     `["X-Remote-User"]`,
		}})
	for _, class := range systemPriorityClasses() {
		s.ensureObjectExists(p, api.PriorityClasses, class)
	}
	if s.rbacEnabled && !s.ensureRoles(p) {
		s.process.Exit(exitFatal, rolesFailedMessage)
		return false
	}
	s.rbacBootstrapped = true
	s.finishedPostStartHooks[priorityClassesHookName] = true
	return true
}

func (s *Server) systemNamespaces() []string {
	if !s.release.NodeLeases {
		return immortalNamespaces
	}
	return append(immortalNamespaces[:len(immortalNamespaces):len(immortalNamespaces)], corev1.NamespaceNodeLease)
}

// ensureRoles creates the missing default roles and bindings. In a new cluster it writes all objects of a kind in one
// transaction, unlike the real hook. The hook's duration is already part of the measured startup time, and a hundred
// transactions would cost more to simulate than the rest of startup. It reports false if a write fails after rolesTimeout has passed.
func (s *Server) ensureRoles(p *sim.Proc) bool {
	deadline := p.Now().Add(rolesTimeout)
	set := s.defaultRoles()
	for _, r := range roles.RBACResources {
		c := s.registryOf(r).cache
		if c != nil && len(c.objects) == 0 && s.createAllAtomically(p, r, set[r]) {
			continue
		}
		for _, o := range set[r] {
			// checking the cache directly avoids decoding the object
			if c != nil && c.getByName(o.GetNamespace(), o.GetName()) != nil {
				continue
			}
			for s.createIfMissing(p, r, o) != nil {
				if p.Now() >= deadline {
					return false
				}
				p.Sleep(bootstrapRetryDelay)
			}
		}
	}
	return true
}

// createAllAtomically creates objects in a single etcd transaction. It reports false if any of them already exists or the
// transaction fails.
func (s *Server) createAllAtomically(p *sim.Proc, r *api.Resource, objects []api.Object) bool {
	txn := &raft.TxnRequest{}
	random := s.kernel.Rand(componentName + "/default roles")
	for _, o := range objects {
		created := o.DeepCopyObject().(api.Object)
		how := api.CreateOptions{Namespace: created.GetNamespace(), Now: s.now(), Random: random, SkipValidation: true,
			ReservedUIDs: s.sharedState.reservedUIDs}
		if err := api.BeforeCreate(r, created, how); err != nil {
			return false
		}
		value, err := api.Encode(created)
		if err != nil {
			return false
		}
		key := r.AppendKey(nil, created.GetNamespace(), created.GetName())
		txn.Compare = append(txn.Compare, raft.Compare{Result: raft.CompareEqual, Target: raft.CompareMod, Key: key})
		txn.Success = append(txn.Success, raft.RequestOp{Put: &raft.PutRequest{Key: key, Value: value,
			UnstoredValueBytes: int64(s.sharedState.managedFieldsSizeEstimator.Estimate(created, value, componentName))}})
	}
	resp, err := s.registryOf(r).client.Txn(p, txn, mutatingRequestTimeout)
	return err == nil && resp.Succeeded
}

// ensureObjectExists creates an object if it does not exist, retrying until it succeeds.
func (s *Server) ensureObjectExists(p *sim.Proc, r *api.Resource, obj api.Object) {
	for s.createIfMissing(p, r, obj) != nil {
		p.Sleep(bootstrapRetryDelay)
	}
}

// createIfMissing makes one attempt to create an object. It returns nil if the object exists afterward.
func (s *Server) createIfMissing(p *sim.Proc, r *api.Resource, obj api.Object) error {
	existing, err := s.getFromCacheOrEtcd(p, r, obj.GetNamespace(), obj.GetName())
	if err != nil || existing != nil {
		return err
	}
	body := obj.DeepCopyObject().(api.Object)
	_, err = s.doLoopbackRequest(p, &api.Request{Verb: api.Create, Resource: r, Namespace: obj.GetNamespace(), Object: body})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err == nil && r == api.Namespaces && obj.GetName() == metav1.NamespaceDefault {
		s.sharedState.firstServiceRange = "" // This namespace cannot be deleted, so etcd was empty.
	}
	return err
}

// runNamespaceController periodically recreates any deleted system namespace.
func (s *Server) runNamespaceController(p *sim.Proc) {
	for {
		p.Sleep(systemNamespaceCheckPeriod)
		if c := s.registryOf(api.Namespaces).cache; c != nil && !c.ready {
			continue
		}
		for _, ns := range s.systemNamespaces() {
			s.ensureObjectExists(p, api.Namespaces, &corev1.Namespace{Name: ns})
		}
	}
}

// runIdentityLease periodically renews the Lease that identifies this API server to its peers.
func (s *Server) runIdentityLease(p *sim.Proc) {
	if !s.release.IdentityLease {
		return
	}
	hash := sha256.Sum256([]byte(s.machineName))
	name := "apiserver-" + strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(hash[:16]))
	holder := name + "_" + api.NewUUID(s.random)
	for {
		s.renewIdentityLease(p, name, holder)
		p.Sleep(s.random.Jitter(identityLeaseRenewInterval, identityLeaseJitterPermille))
	}
}

func (s *Server) renewIdentityLease(p *sim.Proc, name, holder string) {
	now := metav1.NewMicroTime(s.process.Machine().Clock().Now())
	is, err := s.getFromCacheOrEtcd(p, api.Leases, metav1.NamespaceSystem, name)
	if err != nil {
		return
	}
	r := &api.Request{Verb: api.Create, Resource: api.Leases, Namespace: metav1.NamespaceSystem, Name: name}
	if is != nil {
		lease := api.ShallowCopy(is).(*coordinationv1.Lease)
		lease.Spec.HolderIdentity, lease.Spec.RenewTime = &holder, &now
		r.Verb, r.Object = api.Update, lease
	} else {
		r.Object = &coordinationv1.Lease{
			Name: name, Namespace: metav1.NamespaceSystem, Labels: map[string]string{
				"apiserver.kubernetes.io/identity": "kube-apiserver", corev1.LabelHostname: s.machineName},
			Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder, LeaseDurationSeconds: ptr.To[int32](identityLeaseSeconds),
				RenewTime: &now}}
	}
	_, _ = s.doLoopbackRequest(p, r) // a failed renewal is retried in the next interval
}

// leaseHolderChanged reports whether an update changes a Lease's holder.
func leaseHolderChanged(obj, old api.Object) bool {
	a, b := obj.(*coordinationv1.Lease), old.(*coordinationv1.Lease)
	return ptr.Deref(a.Spec.HolderIdentity, "") != ptr.Deref(b.Spec.HolderIdentity, "")
}

// defaultRoles returns the default roles and bindings of the server's release. They are shared and must not be modified.
func (s *Server) defaultRoles() roles.ObjectsByResource {
	type key struct{ minor int }
	return s.kernel.Singleton(key{s.release.Minor}, func() any { return roles.BuiltIn(s.release.Minor) }).(roles.ObjectsByResource)
}
