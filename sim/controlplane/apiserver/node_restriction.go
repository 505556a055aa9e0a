package apiserver

import (
	"maps"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the NodeRestriction admission plugin (plugin/pkg/admission/noderestriction/admission.go, v1.34): a kubelet can
// write only its own Node, Lease and pods. Leaves out: the status of PersistentVolumeClaims, resource claims, certificate
// requests and the audiences of tokens.

// restrictedNode returns the name of the node that makes the request, if NodeRestriction applies to it.
func (q *request) restrictedNode() (string, bool) {
	node, ok := requestingNode(q.Request)
	return node, ok && slices.Contains(q.server.options.enabledPlugins, "NodeRestriction")
}

// restrictNodeCreate checks an object that a node creates.
func (q *request) restrictNodeCreate(p *sim.Proc, obj api.Object) error {
	node, ok := q.restrictedNode()
	if !ok {
		return nil
	}
	switch q.Resource {
	case api.Pods:
		return q.restrictMirrorPod(p, node, obj.(*corev1.Pod))
	case api.Nodes:
		return q.restrictRegistration(node, obj.(*corev1.Node))
	}
	return q.restrictToOwnName(node, obj)
}

// restrictNodeUpdate checks a node's update of an object or its status.
func (q *request) restrictNodeUpdate(obj, old api.Object) error {
	node, ok := q.restrictedNode()
	if !ok {
		return nil
	}
	switch q.Resource {
	case api.Pods:
		return q.restrictPodUpdate(node, obj.(*corev1.Pod), old.(*corev1.Pod))
	case api.Nodes:
		return q.restrictOwnNodeUpdate(node, obj.(*corev1.Node), old.(*corev1.Node))
	}
	return q.restrictToOwnName(node, old)
}

// restrictNodeRemoval checks that a pod or Node that a node deletes or evicts is its own.
func (q *request) restrictNodeRemoval(p *sim.Proc) error {
	node, ok := q.restrictedNode()
	switch {
	case !ok:
		return nil
	case q.Resource == api.Nodes && q.Name != node:
		return q.forbiddenError("node %q is not allowed to modify node %q", node, q.Name)
	case q.Resource != api.Pods:
		return nil
	}
	pod, ok := q.server.getAsInformer(p, api.Pods, q.Namespace, q.Name).(*corev1.Pod)
	switch {
	case !ok:
		return q.notFound()
	case pod.Spec.NodeName == node:
		return nil
	case q.Subresource == "eviction":
		return q.forbiddenError("node %s can only evict pods with spec.nodeName set to itself", node)
	}
	return q.forbiddenError("node %q can only delete pods with spec.nodeName set to itself", node)
}

// restrictNodeToken checks that a token that a node requests is bound to one of its pods.
func (q *request) restrictNodeToken(p *sim.Proc, ref *authenticationv1.BoundObjectReference) error {
	node, ok := q.restrictedNode()
	switch {
	case !ok:
		return nil
	case ref == nil || ref.APIVersion != "v1" || ref.Kind != "Pod" || ref.Name == "":
		return q.forbiddenError("node requested token not bound to a pod")
	case ref.UID == "":
		return q.forbiddenError("node requested token with a pod binding without a uid")
	}
	pod, ok := q.server.getAsInformer(p, api.Pods, q.Namespace, ref.Name).(*corev1.Pod)
	switch {
	case !ok:
		return apierrors.NewNotFound(api.Pods.GroupResource(), ref.Name)
	case pod.Spec.NodeName != node:
		return q.forbiddenError("node requested token bound to a pod scheduled on a different node")
	}
	return nil
}

// restrictToOwnName checks that a Lease or CSINode is named after the node.
func (q *request) restrictToOwnName(node string, obj api.Object) error {
	switch {
	case q.Resource == api.Leases && q.Namespace != corev1.NamespaceNodeLease:
		return q.forbiddenError("can only access leases in the %q system namespace", corev1.NamespaceNodeLease)
	case q.Resource == api.Leases && obj.GetName() != node:
		return q.forbiddenError(otherNodesLeaseMessage)
	case q.Resource == api.CSINodes && obj.GetName() != node:
		return q.forbiddenError(otherNodesCSINodeMessage)
	}
	return nil
}

func (q *request) restrictRegistration(node string, obj *corev1.Node) error {
	if obj.Name != node {
		return q.forbiddenError("node %q is not allowed to modify node %q", node, obj.Name)
	}
	reserved := changedReservedLabels(obj.Labels, nil)
	if !q.server.release.RestrictsNewNodeLabels {
		reserved = slices.DeleteFunc(reserved, func(key string) bool {
			return !api.LabelIsInDomain(key, corev1.LabelNamespaceNodeRestriction)
		})
	}
	if len(reserved) > 0 && q.server.release.RestrictsNodeLabels {
		return q.forbiddenError("node %q is not allowed to set the following labels: %s", node, strings.Join(reserved, ", "))
	}
	return nil
}

func (q *request) restrictOwnNodeUpdate(node string, obj, old *corev1.Node) error {
	sameTaint := func(a, b corev1.Taint) bool {
		return a.MatchTaint(&b) && a.Value == b.Value && a.TimeAdded.Equal(b.TimeAdded)
	}
	switch {
	case old.Name != node:
		return q.forbiddenError("node %q is not allowed to modify node %q", node, old.Name)
	case !slices.EqualFunc(obj.Spec.Taints, old.Spec.Taints, sameTaint):
		return q.forbiddenError("node %q is not allowed to modify taints", node)
	case q.server.release.RestrictsNodeOwners && len(obj.OwnerReferences)+len(old.OwnerReferences) > 0 &&
		!equality.Semantic.DeepEqual(obj.OwnerReferences, old.OwnerReferences):
		return q.forbiddenError("node %q is not allowed to modify ownerReferences", node)
	}
	if reserved := changedReservedLabels(obj.Labels, old.Labels); len(reserved) > 0 && q.server.release.RestrictsNodeLabels {
		return q.forbiddenError("is not allowed to modify labels: %s", strings.Join(reserved, ", "))
	}
	return nil
}

// changedReservedLabels returns the sorted keys of the labels that differ between two sets and that a kubelet may not set.
func changedReservedLabels(labels, old map[string]string) []string {
	var keys []string
	for key, value := range labels { // any order: the keys are sorted below
		if was, existed := old[key]; (!existed || was != value) && !api.KubeletMaySetLabel(key) {
			keys = append(keys, key)
		}
	}
	for key := range old { // any order: the keys are sorted below
		if _, kept := labels[key]; !kept && !api.KubeletMaySetLabel(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (q *request) restrictPodUpdate(node string, pod, old *corev1.Pod) error {
	switch {
	case q.Subresource == "":
		return q.forbiddenError("unexpected operation %q, node %q can only create and delete mirror pods", "UPDATE", node)
	case q.Subresource != "status":
		return q.forbiddenError("unexpected pod subresource %q, only 'status' and 'eviction' are allowed", q.Subresource)
	case old.Spec.NodeName != node:
		return q.forbiddenError("node %q can only update pod status for pods with spec.nodeName set to itself", node)
	case !maps.Equal(pod.Labels, old.Labels):
		return q.forbiddenError("node %q cannot update labels through pod status", node)
	}
	return nil
}

// restrictMirrorPod checks that a pod that a node creates is a mirror pod on that node, and references no other API objects.
func (q *request) restrictMirrorPod(p *sim.Proc, node string, pod *corev1.Pod) error {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; !mirror {
		return q.forbiddenError("pod does not have %q annotation, node %q can only create mirror pods", corev1.MirrorPodAnnotationKey, node)
	}
	if pod.Spec.NodeName != node {
		return q.forbiddenError("node %q can only create pods with spec.nodeName set to itself", node)
	}
	if q.server.release.RequiresMirrorPodOwner {
		if err := q.checkMirrorPodOwner(p, node, pod); err != nil {
			return err
		}
	}
	if refs := referencesOf(pod); len(refs) > 0 {
		return q.forbiddenError("node %q can not create pods that reference %s", node, refs[0].resource.Plural)
	}
	return nil
}

func (q *request) checkMirrorPodOwner(p *sim.Proc, node string, pod *corev1.Pod) error {
	owners := pod.OwnerReferences
	switch {
	case len(owners) > 1:
		return q.forbiddenError("node %q can only create pods with a single owner reference set to itself", node)
	case len(owners) == 0 || owners[0].APIVersion != "v1" || owners[0].Kind != "Node" || owners[0].Name != node:
		return q.forbiddenError("node %q can only create pods with an owner reference set to itself", node)
	case !ptr.Deref(owners[0].Controller, false):
		return q.forbiddenError("node %q can only create pods with a controller owner reference set to itself", node)
	case ptr.Deref(owners[0].BlockOwnerDeletion, false):
		return q.forbiddenError("node %q must not set blockOwnerDeletion on an owner reference", node)
	}
	stored := q.server.getAsInformer(p, api.Nodes, "", node)
	switch {
	case stored == nil:
		return apierrors.NewNotFound(api.Nodes.GroupResource(), node)
	case stored.GetUID() != owners[0].UID:
		return q.forbiddenError("node %s UID mismatch: expected %s got %s", node, owners[0].UID, stored.GetUID())
	}
	return nil
}

// checkMirrorPodCredentials rejects a mirror pod that refers to a ServiceAccount or a Secret. Upstream does that in the
// ServiceAccount plugin (serviceaccount/admission.go).
func (q *request) checkMirrorPodCredentials(pod *corev1.Pod) error {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; !mirror || !q.pluginEnabled("ServiceAccount") {
		return nil
	}
	for _, ref := range referencesOf(pod) {
		switch ref.resource {
		case api.ServiceAccounts:
			return q.forbiddenError("a mirror pod may not reference service accounts")
		case api.Secrets:
			return q.forbiddenError("a mirror pod may not reference secrets")
		}
	}
	return nil
}
