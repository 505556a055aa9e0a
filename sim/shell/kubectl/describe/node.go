package describe

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/api/podresources"
)

func (p *describer) node(n *corev1.Node) error {
	pods, err := p.Search(api.Pods, metav1.NamespaceAll, nil, fields.AndSelectors(
		fields.OneTermEqualSelector("spec.nodeName", n.Name),
		fields.OneTermNotEqualSelector("status.phase", string(corev1.PodSucceeded)),
		fields.OneTermNotEqualSelector("status.phase", string(corev1.PodFailed))))
	if err != nil {
		return err
	}
	p.field(0, "Name", n.Name)
	p.field(0, "Roles", textOrNone(strings.Join(nodeRoles(n), ",")))
	p.labelsAndAnnotations(n)
	p.field(0, "CreationTimestamp", formatDate(n.CreationTimestamp))
	taints := slices.Clone(n.Spec.Taints)
	slices.SortStableFunc(taints, func(a, b corev1.Taint) int {
		return strings.Compare(string(a.Effect)+","+a.Key, string(b.Effect)+","+b.Key)
	})
	var lines []string
	for i := range taints {
		lines = append(lines, taints[i].ToString())
	}
	p.writeMultilineField("Taints", lines)
	p.field(0, "Unschedulable", n.Spec.Unschedulable)
	if p.Release.Kubectl.DescribesNodeLease {
		p.lease(n)
	}
	p.nodeStatus(n)
	p.nodePods(n, pods)
	// controllers refer to a Node by its UID, but kubelets use its name as the UID
	p.eventsOf(n, "Node", n.UID, types.UID(n.Name))
	return nil
}

func nodeRoles(n *corev1.Node) []string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(n.Labels)) {
		if role, ok := strings.CutPrefix(key, "node-role.kubernetes.io/"); ok && role != "" {
			list = append(list, role)
		} else if key == "kubernetes.io/role" && n.Labels[key] != "" {
			list = append(list, n.Labels[key])
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func (p *describer) lease(n *corev1.Node) {
	obj, err := p.Find(api.Leases, corev1.NamespaceNodeLease, n.Name)
	if err != nil {
		p.field(0, "Lease", "Failed to get lease: "+err.Error())
		return
	}
	lease := &obj.(*coordinationv1.Lease).Spec
	at := func(t *metav1.MicroTime) string {
		if t == nil {
			return "<unset>"
		}
		return formatDate(metav1.Time(*t))
	}
	p.printf(0, "Lease:\n")
	p.field(1, "HolderIdentity", valueOrUnset(lease.HolderIdentity))
	p.field(1, "AcquireTime", at(lease.AcquireTime))
	p.field(1, "RenewTime", at(lease.RenewTime))
}

func (p *describer) nodeStatus(n *corev1.Node) {
	if len(n.Status.Conditions) > 0 {
		p.printf(0, "Conditions:\n  Type\tStatus\tLastHeartbeatTime\tLastTransitionTime\tReason\tMessage\n"+
			"  ----\t------\t-----------------\t------------------\t------\t-------\n")
	}
	for _, c := range n.Status.Conditions {
		p.printf(1, "%s \t%s \t%s \t%s \t%s \t%s\n", c.Type, c.Status, formatDate(c.LastHeartbeatTime), formatDate(c.LastTransitionTime),
			c.Reason, c.Message)
	}
	p.printf(0, "Addresses:\n")
	for _, a := range n.Status.Addresses {
		p.field(1, string(a.Type), a.Address)
	}
	p.writeResourceQuantities(0, "Capacity", n.Status.Capacity)
	p.writeResourceQuantities(0, "Allocatable", n.Status.Allocatable)
	info := &n.Status.NodeInfo
	p.printf(0, "System Info:\n")
	p.field(1, "Machine ID", info.MachineID)
	p.field(1, "System UUID", info.SystemUUID)
	p.field(1, "Boot ID", info.BootID)
	p.field(1, "Kernel Version", info.KernelVersion)
	p.field(1, "OS Image", info.OSImage)
	p.field(1, "Operating System", info.OperatingSystem)
	p.field(1, "Architecture", info.Architecture)
	p.field(1, "Container Runtime Version", info.ContainerRuntimeVersion)
	p.field(1, "Kubelet Version", info.KubeletVersion)
	if p.Release.Kubectl.DescribesProxyVersion {
		p.field(1, "Kube-Proxy Version", info.KubeProxyVersion)
	}
	if n.Spec.PodCIDR != "" {
		p.field(0, "PodCIDR", n.Spec.PodCIDR)
	}
	p.writeListIfNotEmpty("PodCIDRs", n.Spec.PodCIDRs)
	if n.Spec.ProviderID != "" {
		p.field(0, "ProviderID", n.Spec.ProviderID)
	}
}

// nodePods writes the resource requests and limits of the pods on a node, like kubectl's describeNodeResource.
func (p *describer) nodePods(n *corev1.Node, pods []api.Object) {
	p.printf(0, "Non-terminated Pods:\t(%d in total)\n", len(pods))
	p.printf(0, "  Namespace\tName\t\tCPU Requests\tCPU Limits\tMemory Requests\tMemory Limits\tAge\n"+
		"  ---------\t----\t\t------------\t----------\t---------------\t-------------\t---\n")
	have := n.Status.Allocatable
	if len(have) == 0 {
		have = n.Status.Capacity
	}
	requests, limits := corev1.ResourceList{}, corev1.ResourceList{}
	for _, obj := range pods {
		pod := obj.(*corev1.Pod)
		request, limit := podResources(&pod.Spec, podresources.Requests), podResources(&pod.Spec, podresources.Limits)
		podresources.Add(requests, request)
		podresources.Add(limits, limit)
		p.printf(1, "%s\t%s\t\t%s\t%s\t%s\t%s\t%s\n", pod.Namespace, pod.Name, formatWithPercent(request, have, corev1.ResourceCPU),
			formatWithPercent(limit, have, corev1.ResourceCPU), formatWithPercent(request, have, corev1.ResourceMemory),
			formatWithPercent(limit, have, corev1.ResourceMemory), p.age(pod.CreationTimestamp))
	}
	p.printf(0, "Allocated resources:\n  (Total limits may be over 100 percent, i.e., overcommitted.)\n"+
		"  Resource\tRequests\tLimits\n  --------\t--------\t------\n")
	names := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}
	var extended []corev1.ResourceName
	for _, name := range slices.Sorted(maps.Keys(have)) {
		switch {
		case strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix):
			names = append(names, name)
		case !slices.Contains(names, name) && name != corev1.ResourcePods:
			extended = append(extended, name)
		}
	}
	for _, name := range names {
		p.printf(1, "%s\t%s\t%s\n", name, formatWithPercent(requests, have, name), formatWithPercent(limits, have, name))
	}
	for _, name := range extended {
		request, limit := requests[name], limits[name]
		p.printf(1, "%s\t%s\t%s\n", name, request.String(), limit.String())
	}
}

// formatWithPercent formats list[name] followed by its percentage of have[name], as in "500m (25%)".
func formatWithPercent(list, have corev1.ResourceList, name corev1.ResourceName) string {
	quantity, all := list[name], have[name]
	percent := int64(0)
	if all.Sign() > 0 {
		if name == corev1.ResourceCPU {
			percent = quantity.MilliValue() * 100 / all.MilliValue()
		} else {
			percent = quantity.Value() * 100 / all.Value()
		}
	}
	return fmt.Sprintf("%s (%d%%)", quantity.String(), percent)
}

// podResources returns a pod's effective requests or limits, including its overhead.
func podResources(spec *corev1.PodSpec, of func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	sum := podresources.Total(spec, of)
	podresources.Add(sum, spec.Overhead)
	return sum
}
