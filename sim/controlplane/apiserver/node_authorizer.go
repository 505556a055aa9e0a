package apiserver

import (
	"fmt"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the Node authorizer (plugin/pkg/auth/authorizer/node, v1.34). Where upstream keeps a graph of the objects that
// each node needs, ksim searches the node's pods in the watch cache. Leaves out: ResourceSlices, PodCertificateRequests,
// and the Secrets of volume types other than CSI.

const (
	nodeUserPrefix = "system:node:"
	nodesGroup     = "system:nodes"
)

// nodeName returns the subject's node name, and whether the subject is a node (pkg/auth/nodeidentifier).
func (who rbacSubject) nodeName() (string, bool) {
	name, ok := strings.CutPrefix(who.name, nodeUserPrefix)
	return name, ok && slices.Contains(who.groups, nodesGroup)
}

// requestingNode returns the name of the node that sends or is impersonated by a request, if there is one.
func requestingNode(r *api.Request) (string, bool) {
	if as := r.Impersonate; as != nil {
		return rbacSubject{as.User, as.Groups}.nodeName()
	}
	return rbacSubject{r.User, groupsOfCredentials(r)}.nodeName()
}

// staticNodeRules returns what every node may do with the resources that have no special rules. That is the content of the
// default ClusterRole system:node, even if the stored role has been modified or deleted.
func (s *Server) staticNodeRules() []rbacv1.PolicyRule {
	for _, role := range s.defaultRoles()[api.ClusterRoles] {
		if role.GetName() == "system:node" {
			return role.(*rbacv1.ClusterRole).Rules
		}
	}
	return nil
}

// isAllowedKubeletRequest reports whether the Node authorizer can allow a request without blocking. This holds for nearly all
// requests of a working kubelet, which therefore need no coroutine.
func (s *Server) isAllowedKubeletRequest(r *api.Request) bool {
	if !s.nodeAuthorizerEnabled || r.Impersonate != nil {
		return false
	}
	node, ok := requestingNode(r)
	if !ok {
		return false
	}
	allowed, _ := s.authorizeNode(nil, node, rbacActionOf(r))
	return allowed
}

// authorizeNode reports whether a node may perform an action. If not, refusal is the reason, which may be empty. If p is nil, it
// considers only cached objects.
func (s *Server) authorizeNode(p *sim.Proc, node string, a rbacAction) (allowed bool, refusal string) {
	if node == "" {
		return false, fmt.Sprintf("unknown node for user %q", nodeUserPrefix)
	}
	n := nodeAccessCheck{server: s, proc: p, node: node, rbacAction: a}
	n.baseResource, n.subresource, _ = strings.Cut(a.resource, "/")
	type groupResource struct{ group, resource string }
	switch (groupResource{a.group, n.baseResource}) {
	case groupResource{coordinationv1.GroupName, "leases"}:
		return n.authorizeLease()
	case groupResource{"", "nodes"}:
		if s.release.NodesReadOnlyOwnObjects && n.isRead() && n.subresource == "" {
			return n.authorizeNodeRead()
		}
	case groupResource{"", "pods"}:
		if s.release.NodesReadOnlyOwnObjects && n.isRead() && n.subresource == "" {
			return n.authorizePodRead()
		}
	case groupResource{"", "secrets"}, groupResource{"", "configmaps"}:
		return n.authorizeConfigRead()
	case groupResource{"", "persistentvolumeclaims"}:
		if n.subresource == "status" {
			return n.authorizeStatusUpdate()
		}
		return n.authorizeGet()
	case groupResource{"", "persistentvolumes"}, groupResource{storagev1.GroupName, "volumeattachments"},
		groupResource{"resource.k8s.io", "resourceclaims"}:
		return n.authorizeGet()
	case groupResource{"", "serviceaccounts"}:
		return n.authorizeServiceAccount()
	case groupResource{storagev1.GroupName, "csinodes"}:
		return n.authorizeCSINode()
	}
	return slices.ContainsFunc(s.nodeRules, a.allowedBy), ""
}

// nodeAccessCheck is an action of a node that is being authorized.
type nodeAccessCheck struct {
	rbacAction
	baseResource, subresource string
	server                    *Server
	proc                      *sim.Proc // nil if the check must not block
	node                      string
}

func (n *nodeAccessCheck) isRead() bool {
	return n.verb == "get" || n.verb == "list" || n.verb == "watch"
}

func (n *nodeAccessCheck) isForSingleObject() bool {
	return n.verb == "update" || n.verb == "get" || n.verb == "create" || n.verb == "patch" || n.verb == "delete"
}

func (n *nodeAccessCheck) authorizeLease() (bool, string) {
	switch {
	case !n.isForSingleObject():
		return false, "can only get, create, update, patch, or delete a node lease"
	case n.namespace != corev1.NamespaceNodeLease:
		return false, fmt.Sprintf("can only access leases in the %q system namespace", corev1.NamespaceNodeLease)
	case n.verb != "create" && n.name != n.node: // for a create, the NodeRestriction admission plugin checks the name
		return false, otherNodesLeaseMessage
	}
	return true, ""
}

const (
	otherNodesLeaseMessage   = "can only access node lease with the same name as the requesting node"
	otherNodesCSINodeMessage = "can only access CSINode with the same name as the requesting node"
)

func (n *nodeAccessCheck) authorizeCSINode() (bool, string) {
	switch {
	case !n.isForSingleObject():
		return false, "can only get, create, update, patch, or delete a CSINode"
	case n.subresource != "":
		return false, "cannot authorize CSINode subresources"
	case n.verb != "create" && n.name != n.node:
		return false, otherNodesCSINodeMessage
	}
	return true, ""
}

func (n *nodeAccessCheck) authorizeNodeRead() (bool, string) {
	switch n.name {
	case n.node:
		return true, ""
	case "":
		return false, fmt.Sprintf("node '%s' cannot read all nodes, only its own Node object", n.node)
	}
	return false, fmt.Sprintf("node '%s' cannot read '%s', only its own Node object", n.node, n.name)
}

func (n *nodeAccessCheck) authorizePodRead() (bool, string) {
	switch {
	case n.verb != "get" && n.selectedNode == n.node:
		return true, ""
	case n.verb != "get" && n.name == "":
		return false, "can only list/watch pods with spec.nodeName field selector"
	}
	return n.authorizeIfRelated()
}

func (n *nodeAccessCheck) authorizeConfigRead() (bool, string) {
	switch {
	case !n.isRead():
		return false, "can only read resources of this type"
	case n.subresource != "":
		return false, "cannot read subresource"
	case n.namespace == "":
		return false, "can only read namespaced object of this type"
	}
	return n.authorizeIfRelated()
}

func (n *nodeAccessCheck) authorizeGet() (bool, string) {
	switch {
	case n.verb != "get":
		return false, "can only get individual resources of this type"
	case n.subresource != "":
		return false, "cannot get subresource"
	}
	return n.authorizeIfRelated()
}

func (n *nodeAccessCheck) authorizeStatusUpdate() (bool, string) {
	if n.verb != "update" && n.verb != "patch" {
		return false, "can only get/update/patch this type"
	}
	return n.authorizeIfRelated()
}

func (n *nodeAccessCheck) authorizeServiceAccount() (bool, string) {
	switch {
	case n.verb == "get" && n.subresource == "" && n.server.release.NodesReadServiceAccounts:
	case n.verb != "create" || n.name == "":
		return false, "can only create tokens for individual service accounts"
	case n.subresource != "token":
		return false, "can only create token subresource of serviceaccount"
	}
	return n.authorizeIfRelated()
}

func (n *nodeAccessCheck) authorizeIfRelated() (bool, string) {
	switch {
	case n.name == "":
		return false, "No Object name found"
	case !n.isObjectRelatedToNode():
		return false, fmt.Sprintf("no relationship found between node '%s' and this object", n.node)
	}
	return true, ""
}

// isObjectRelatedToNode reports whether the object is bound to the node, or is needed by one of its pods.
func (n *nodeAccessCheck) isObjectRelatedToNode() bool {
	switch n.baseResource {
	case "pods":
		pod, ok := n.get(api.Pods, n.namespace, n.name).(*corev1.Pod)
		return ok && pod.Spec.NodeName == n.node
	case "volumeattachments":
		attachment, ok := n.get(api.VolumeAttachments, "", n.name).(*storagev1.VolumeAttachment)
		return ok && attachment.Spec.NodeName == n.node
	}
	pods := n.server.registryOf(api.Pods).cache
	if pods != nil {
		for _, e := range pods.podsByNode[n.node] { // any order: the result is whether any pod needs the object
			if n.isNeededBy(pods.decodeObject(e.current).(*corev1.Pod)) {
				return true
			}
		}
		return false
	}
	if n.proc == nil {
		return false
	}
	resp, err := n.server.doLoopbackRequest(n.proc, &api.Request{Verb: api.List, Resource: api.Pods,
		FieldSelector: fields.OneTermEqualSelector("spec.nodeName", n.node)})
	return err == nil && slices.ContainsFunc(resp.Items, func(pod api.Object) bool { return n.isNeededBy(pod.(*corev1.Pod)) })
}

// isNeededBy reports whether a pod refers to the object, directly or through a volume. Mirror pods do not count, because
// a node can create them.
func (n *nodeAccessCheck) isNeededBy(pod *corev1.Pod) bool {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror {
		return false
	}
	return slices.ContainsFunc(referencesOf(pod), func(ref podReference) bool {
		if ref.resource.Plural == n.baseResource {
			return ref.name == n.name && pod.Namespace == n.namespace
		}
		return ref.resource == api.PersistentVolumeClaims && n.isNeededByClaim(pod.Namespace, ref.name)
	})
}

// isNeededByClaim reports whether the object is the volume of a claim, or a Secret for mounting that volume.
func (n *nodeAccessCheck) isNeededByClaim(namespace, name string) bool {
	if n.baseResource != "persistentvolumes" && n.baseResource != "secrets" {
		return false
	}
	claim, ok := n.get(api.PersistentVolumeClaims, namespace, name).(*corev1.PersistentVolumeClaim)
	if !ok || claim.Spec.VolumeName == "" {
		return false
	}
	if n.baseResource == "persistentvolumes" {
		return claim.Spec.VolumeName == n.name
	}
	volume, ok := n.get(api.PersistentVolumes, "", claim.Spec.VolumeName).(*corev1.PersistentVolume)
	if !ok || volume.Spec.CSI == nil {
		return false
	}
	csi := volume.Spec.CSI
	return slices.ContainsFunc([]*corev1.SecretReference{csi.NodeStageSecretRef, csi.NodePublishSecretRef, csi.NodeExpandSecretRef},
		func(ref *corev1.SecretReference) bool {
			return ref != nil && ref.Namespace == n.namespace && ref.Name == n.name
		})
}

func (n *nodeAccessCheck) get(r *api.Resource, namespace, name string) api.Object {
	return n.server.getAsInformer(n.proc, r, namespace, name)
}
