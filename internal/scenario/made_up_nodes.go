package scenario

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
)

// Limits on the nodes that ksim generates for a setting such as nodes=3x2. Zones are named a to z. The node limit is a heuristic: larger
// clusters take minutes per run.
const (
	maxMadeUpZones = 26
	maxMadeUpNodes = 500
)

// The size of a generated node. A heuristic: the default resource requests of common Helm charts fit several times, and a request that is off
// by a factor of a thousand does not.
const (
	madeUpNodeCPUs   = "32"
	madeUpNodeMemory = "128Gi"
	madeUpNodeDisk   = "500Gi"
	madeUpNodePods   = "110" // the kubelet's default
)

// parseNodeCounts parses a cluster size such as "3x2", which means three zones with two nodes each.
func parseNodeCounts(text string) (zones, perZone int, err error) {
	left, right, _ := strings.Cut(text, "x")
	zones, zonesErr := strconv.Atoi(left)
	perZone, nodesErr := strconv.Atoi(right)
	if zonesErr != nil || nodesErr != nil || zones < 1 || zones > maxMadeUpZones || perZone < 1 || perZone > maxMadeUpNodes/zones {
		return 0, 0, fmt.Errorf("nodes: %q, want ZONESxNODES, such as 3x2 for two nodes in each of three zones; 1 to %d zones, "+
			"and 1 to %d nodes in all", text, maxMadeUpZones, maxMadeUpNodes)
	}
	return zones, perZone, nil
}

// makeUpNodes generates the Nodes for a cluster size such as "3x2" (three zones with two nodes each). It returns them as a dump file, with
// a sentence that describes them to the user.
func makeUpNodes(counts string, release *api.Release) (file dump.File, assumed string, err error) {
	zones, perZone, err := parseNodeCounts(counts)
	if err != nil {
		return dump.File{}, "", err
	}
	list := corev1.NodeList{APIVersion: "v1", Kind: "NodeList"}
	var zoneNames []string
	for i := range zones {
		zone := string(rune('a' + i))
		zoneNames = append(zoneNames, zone)
		for number := 1; number <= perZone; number++ {
			list.Items = append(list.Items, makeUpNode("worker-"+zone+strconv.Itoa(number), zone, release))
		}
	}
	where := "in zone a"
	if zones > 1 {
		where = "in each of the zones " + strings.Join(zoneNames, ", ")
	}
	assumed = fmt.Sprintf("the nodes are made up: %d %s, with %s CPUs, %s of memory and room for %s pods each, only the "+
		"well-known labels, and a managed control plane of Kubernetes %s that does not fail",
		perZone, where, madeUpNodeCPUs, madeUpNodeMemory, madeUpNodePods, release.MinorVersion())
	data, err := json.Marshal(list)
	return dump.File{Name: "nodes " + counts, Data: data}, assumed, err
}

// makeUpNode returns a Ready Linux node with the labels that a kubelet and a cloud provider set.
func makeUpNode(name, zone string, release *api.Release) corev1.Node {
	const region, instanceType = "region-1", "made-up"
	size := corev1.ResourceList{
		corev1.ResourceCPU:              resource.MustParse(madeUpNodeCPUs),
		corev1.ResourceMemory:           resource.MustParse(madeUpNodeMemory),
		corev1.ResourceEphemeralStorage: resource.MustParse(madeUpNodeDisk),
		corev1.ResourcePods:             resource.MustParse(madeUpNodePods),
	}
	labels := map[string]string{
		corev1.LabelHostname:                name,
		corev1.LabelOSStable:                "linux",
		corev1.LabelArchStable:              "amd64",
		corev1.LabelTopologyZone:            zone,
		corev1.LabelTopologyRegion:          region,
		corev1.LabelInstanceTypeStable:      instanceType,
		"beta.kubernetes.io/os":             "linux",
		"beta.kubernetes.io/arch":           "amd64",
		corev1.LabelFailureDomainBetaZone:   zone,
		corev1.LabelFailureDomainBetaRegion: region,
		corev1.LabelInstanceType:            instanceType,
	}
	return corev1.Node{Name: name, Labels: labels, Status: corev1.NodeStatus{
		Capacity:    size,
		Allocatable: size,
		Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		NodeInfo:    corev1.NodeSystemInfo{KubeletVersion: release.Version(), OperatingSystem: "linux", Architecture: "amd64"},
	}}
}
