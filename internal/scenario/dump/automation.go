package dump

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// automationTool is a tool that adds, replaces or restarts nodes or pods in a real cluster, but does not run in the
// simulation. The tool counts as installed if the dump has any one of the listed images, kinds or node keys.
type automationTool struct {
	caveatText              string
	images                  []string // the last element of an image's name, without its tag
	kinds                   []string // the tool's custom resource kinds, as KIND.GROUP
	nodeMetadataKeyPrefixes []string // prefixes of the keys of a Node's labels, annotations or taints
}

// automationTools lists the tools that can be detected in a dump. The images, kinds and keys come from each project's manifests.
var automationTools = []automationTool{
	{caveatText: "The cluster autoscaler adds nodes for pending pods, which the copy does not",
		images: []string{"cluster-autoscaler", "cluster-autoscaler-amd64", "cluster-autoscaler-arm64"},
		kinds:  []string{"ClusterAutoscaler.autoscaling.openshift.io", "MachineAutoscaler.autoscaling.openshift.io"},
		nodeMetadataKeyPrefixes: []string{"cluster-autoscaler.kubernetes.io/", "ToBeDeletedByClusterAutoscaler",
			"DeletionCandidateOfClusterAutoscaler"}},
	{caveatText: "Karpenter adds nodes for pending pods and replaces nodes, which the copy does not",
		kinds:                   []string{"NodePool.karpenter.sh", "NodeClaim.karpenter.sh", "Provisioner.karpenter.sh"},
		nodeMetadataKeyPrefixes: []string{"karpenter.sh/"}},
	{caveatText: "EKS node groups replace lost machines and add spare nodes during upgrades, which the copy does not",
		nodeMetadataKeyPrefixes: []string{"eks.amazonaws.com/nodegroup", "alpha.eksctl.io/nodegroup-name"}},
	{caveatText: "GKE node pools by default repair lost nodes and add spare nodes during upgrades, which the copy does not",
		nodeMetadataKeyPrefixes: []string{"cloud.google.com/gke-nodepool"}},
	{caveatText: "AKS node pools repair lost nodes and add spare nodes during upgrades, which the copy does not",
		nodeMetadataKeyPrefixes: []string{"kubernetes.azure.com/agentpool"}},
	{caveatText: "kOps instance groups replace lost machines, which the copy does not",
		nodeMetadataKeyPrefixes: []string{"kops.k8s.io/instancegroup"}},
	{caveatText: "Cluster API replaces machines during upgrades, and lost ones if it has a MachineHealthCheck, which the copy does not",
		kinds:                   []string{"MachineHealthCheck.cluster.x-k8s.io", "MachineDeployment.cluster.x-k8s.io"},
		nodeMetadataKeyPrefixes: []string{"cluster.x-k8s.io/machine"}},
	{caveatText: "OpenShift's machine API replaces lost machines if it has a MachineHealthCheck, which the copy does not",
		kinds:                   []string{"MachineHealthCheck.machine.openshift.io"},
		nodeMetadataKeyPrefixes: []string{"machine.openshift.io/machine"}},
	{caveatText: "Node health checks fence or reboot lost nodes, which the copy does not",
		kinds:  []string{"NodeHealthCheck.remediation.medik8s.io"},
		images: []string{"node-healthcheck-operator", "self-node-remediation-operator"}},
	{caveatText: "HorizontalPodAutoscalers scale by load; in the copy they only enforce their minimum and maximum",
		kinds: []string{"HorizontalPodAutoscaler.autoscaling"}},
	{caveatText: "KEDA changes replica counts, which stay fixed in the copy",
		kinds:  []string{"ScaledObject.keda.sh", "ScaledJob.keda.sh"},
		images: []string{"keda"}},
	{caveatText: "VerticalPodAutoscalers change the requests of pods, which stay fixed in the copy",
		kinds:  []string{"VerticalPodAutoscaler.autoscaling.k8s.io"},
		images: []string{"vpa-updater"}},
	{caveatText: "The descheduler evicts pods to rebalance them, which the copy does not",
		kinds:  []string{"KubeDescheduler.operator.openshift.io"},
		images: []string{"descheduler"}},
	{caveatText: "kured drains and reboots nodes, which the copy does not",
		images:                  []string{"kured"},
		nodeMetadataKeyPrefixes: []string{"weave.works/kured-"}},
	{caveatText: "The system-upgrade-controller drains and upgrades nodes, which the copy does not",
		kinds:                   []string{"Plan.upgrade.cattle.io"},
		images:                  []string{"system-upgrade-controller"},
		nodeMetadataKeyPrefixes: []string{"plan.upgrade.cattle.io/"}},
}

// findAutomation returns one sentence for each of the automationTools that is detected in the dump.
func (d *Dump) findAutomation() []string {
	var (
		images   = map[string]bool{}
		kinds    = map[string]bool{}
		nodeKeys = map[string]bool{}
	)
	for _, obj := range d.unknownObjects {
		kinds[obj.GroupVersionKind().GroupKind().String()] = true
	}
	for _, obj := range d.objectStore.all {
		kinds[api.ResourceOf(obj).GVK.GroupKind().String()] = true
		for _, c := range containersOf(obj) {
			images[imageBaseName(c.Image)] = true
		}
		if node, ok := obj.(*corev1.Node); ok {
			for _, key := range metadataKeys(node) {
				nodeKeys[key] = true
			}
		}
	}
	// On a managed cluster, the autoscaler's pod is not visible, but the autoscaler still writes its status to a ConfigMap.
	if d.objectStore.find(api.ConfigMaps, "kube-system", "cluster-autoscaler-status") != nil {
		images["cluster-autoscaler"] = true
	}
	keys := slices.Sorted(maps.Keys(nodeKeys))
	hasNodeKey := func(prefix string) bool {
		return slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, prefix) })
	}
	found := []string{}
	for _, a := range automationTools {
		if slices.ContainsFunc(a.images, func(image string) bool { return images[image] }) ||
			slices.ContainsFunc(a.kinds, func(kind string) bool { return kinds[kind] }) ||
			slices.ContainsFunc(a.nodeMetadataKeyPrefixes, hasNodeKey) {
			found = append(found, a.caveatText)
		}
	}
	return found
}

// AutomationOfKind returns a note about the unsimulated tool, such as an autoscaler, that acts on objects of a kind, or "" if there is
// none.
func AutomationOfKind(kind schema.GroupKind) string {
	for _, a := range automationTools {
		if slices.Contains(a.kinds, kind.String()) {
			return a.caveatText
		}
	}
	return ""
}

// containersOf returns the containers of a pod, or of a Deployment or DaemonSet that is not scaled to zero.
func containersOf(obj api.Object) []corev1.Container {
	switch o := obj.(type) {
	case *corev1.Pod:
		return o.Spec.Containers
	case *appsv1.DaemonSet:
		return o.Spec.Template.Spec.Containers
	case *appsv1.Deployment:
		if o.Spec.Replicas == nil || *o.Spec.Replicas > 0 {
			return o.Spec.Template.Spec.Containers
		}
	}
	return nil
}

// imageBaseName returns the name of an image without its registry, path, tag and digest.
func imageBaseName(image string) string {
	name, _, _ := strings.Cut(image, "@")
	name, _, _ = strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	return name
}

// metadataKeys returns the keys of a node's labels, annotations and taints.
func metadataKeys(node *corev1.Node) []string {
	keys := slices.Concat(slices.Sorted(maps.Keys(node.Labels)), slices.Sorted(maps.Keys(node.Annotations)))
	for _, taint := range node.Spec.Taints {
		keys = append(keys, taint.Key)
	}
	return keys
}
