package dump

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// maxAddedNodes limits how many nodes can be added to a dump. It is the documented maximum size of a Kubernetes
// cluster.
const maxAddedNodes = 5000

// WithAddedNodes returns a new Dump with additional nodes. words is a comma-separated list of NODE[@ZONE][:COUNT], each adding
// COUNT copies of NODE in ZONE. The new nodes are named added-1, added-2 and so on, and initially run only DaemonSet pods.
func (d *Dump) WithAddedNodes(words string) (*Dump, error) {
	if words == "" {
		return d, nil
	}
	more := *d
	more.nodes = slices.Clone(d.nodes)
	more.objectStore = &objectStore{all: slices.Clone(d.objectStore.all), indexByKey: maps.Clone(d.objectStore.indexByKey)}
	state := *d.restoredState
	state.Keys = slices.Clone(state.Keys)
	state.Nodes = maps.Clone(state.Nodes)
	more.restoredState = &state
	number := 0
	for word := range strings.SplitSeq(words, ",") {
		original, zone, count, err := d.parseAddedNodeSpec(word, maxAddedNodes-len(more.nodes)+len(d.nodes))
		if err != nil {
			return nil, err
		}
		var names []string
		for len(names) < count {
			number++
			if name := "added-" + strconv.Itoa(number); d.objectStore.find(api.Nodes, "", name) == nil {
				node := d.CopyNode(original, name, zone)
				names = append(names, name)
				more.nodes = append(more.nodes, node)
				more.restoredState.Nodes[name] = &node.Status
				err = cmp.Or(err, more.storeObject(node))
			}
		}
		if err = cmp.Or(err, more.allowDaemonSetsOnNodeCopies(original.Name, names)); err != nil {
			return nil, err
		}
	}
	return &more, nil
}

// parseAddedNodeSpec parses NODE[@ZONE][:COUNT]. COUNT defaults to 1 and may be at most maxCount.
func (d *Dump) parseAddedNodeSpec(word string, maxCount int) (original *corev1.Node, zone string, count int, err error) {
	const want = "want NODE[@ZONE][:COUNT], such as worker-1:2"
	name, number, counted := strings.Cut(strings.TrimPrefix(word, "node/"), ":")
	name, zone, moved := strings.Cut(name, "@")
	original, _ = d.objectStore.find(api.Nodes, "", name).(*corev1.Node)
	count = 1
	if counted {
		count, err = strconv.Atoi(number)
	}
	switch {
	case original == nil:
		var names []string
		for _, node := range d.nodes {
			names = append(names, node.Name)
		}
		return nil, "", 0, fmt.Errorf("the cluster has no node %q%s; %s", name, source.SuggestClosestWord(name, names), want)
	case err != nil || count < 0 || count > maxCount:
		return nil, "", 0, fmt.Errorf("%q: %s, and at most %d nodes in all", word, want, maxAddedNodes)
	case moved && !slices.Contains(d.Zones(), "zone/"+zone):
		return nil, "", 0, fmt.Errorf("the cluster has no zone %q; it has %s", zone,
			cmp.Or(strings.ReplaceAll(strings.Join(d.Zones(), ", "), "zone/", ""), "none"))
	}
	return original, cmp.Or(zone, ZoneOf(original)), count, nil
}

// storeObject stores an object and its etcd encoding, replacing any object with the same name.
func (d *Dump) storeObject(obj api.Object) error {
	d.addSynthesized(obj)
	value, err := api.Encode(obj)
	key := spec.KeyValue{Name: api.ResourceOf(obj).Key(obj.GetNamespace(), obj.GetName()), Value: value}
	if i := d.objectStore.indexByKey[storeKeyOf(obj)]; i < len(d.restoredState.Keys) {
		d.restoredState.Keys[i] = key
	} else {
		d.restoredState.Keys = append(d.restoredState.Keys, key)
	}
	return err
}

// uncopiedLabelAndTaintKeys lists the label and taint keys that a copied node must not inherit: control plane roles, and markers of
// a node that is being removed.
var uncopiedLabelAndTaintKeys = []string{api.LabelControlPlane, "node-role.kubernetes.io/master",
	"node-role.kubernetes.io/controlplane", etcdRoleLabel, corev1.TaintNodeUnschedulable, corev1.TaintNodeUnreachable, "ToBeDeletedByClusterAutoscaler",
	"DeletionCandidateOfClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption"}

// CopyNode returns a new worker Node with the capacity, labels and taints of original. zone must be one of the
// cluster's zones. A copy in another zone also gets a region, rack and the like from that zone.
func (d *Dump) CopyNode(original *corev1.Node, name, zone string) *corev1.Node {
	node := &corev1.Node{Name: name, Labels: map[string]string{},
		CreationTimestamp: original.CreationTimestamp, Status: *original.Status.DeepCopy()}
	node.Status.Addresses, node.Status.Images = nil, nil
	neighbour := original
	if zone != ZoneOf(original) {
		neighbour = d.nodes[slices.IndexFunc(d.nodes, func(n *corev1.Node) bool { return ZoneOf(n) == zone })]
	}
	for key, value := range original.Labels { // any order: the labels are copied into a map
		switch {
		case key == corev1.LabelHostname || value == original.Name && isNodeNameLabel(key):
			node.Labels[key] = name
		case isZoneLabel(key):
			node.Labels[key] = cmp.Or(neighbour.Labels[key], zone)
		case neighbour != original && IsLocationLabel(key):
			node.Labels[key] = cmp.Or(d.labelValueInZone(key, zone), value)
		case !slices.Contains(uncopiedLabelAndTaintKeys, key):
			node.Labels[key] = value
		}
	}
	if zone != "" && ZoneOf(node) == "" {
		node.Labels[corev1.LabelTopologyZone] = zone
	}
	node.Spec.Taints = slices.DeleteFunc(slices.Clone(original.Spec.Taints), func(t corev1.Taint) bool {
		return slices.Contains(uncopiedLabelAndTaintKeys, t.Key)
	})
	return node
}

// locationLabelPattern matches the keys of labels that name a place around or within a zone, such as topology.kubernetes.io/region or
// example.com/rack-id. A heuristic: only the region has a standard key.
var locationLabelPattern = regexp.MustCompile(`(?i)(^|[/._-])(region|datacenter|room|row|rack|chassis)([_-]?(id|name))?$`)

// IsLocationLabel reports whether a label key names a region, a rack or another place of a node, apart from its zone.
func IsLocationLabel(key string) bool { return locationLabelPattern.MatchString(key) }

// labelValueInZone returns the value of a label on the first node in the zone that has one, or "" if there is no such node.
func (d *Dump) labelValueInZone(key, zone string) string {
	for _, node := range d.nodes {
		if value := node.Labels[key]; value != "" && ZoneOf(node) == zone {
			return value
		}
	}
	return ""
}

// isZoneLabel reports whether a label key identifies a node's zone. Cloud providers and storage drivers define their
// own such keys.
func isZoneLabel(key string) bool {
	return strings.HasSuffix(key, "/zone") || strings.HasSuffix(key, "/zone-id")
}

// isNodeNameLabel reports whether a label key may hold the node's own name, as the labels of local volume drivers do.
func isNodeNameLabel(key string) bool {
	return strings.HasSuffix(key, "node") || strings.HasSuffix(key, "nodename") || strings.HasSuffix(key, "hostname")
}

// allowDaemonSetsOnNodeCopies lets DaemonSets that pinToCurrentNodes restricted to the original node also run on its copies.
func (d *Dump) allowDaemonSetsOnNodeCopies(original string, copies []string) error {
	for _, set := range objectsOfType[*appsv1.DaemonSet](d.objectStore) {
		if !slices.ContainsFunc(RequiredNodeAffinity(&set.Spec.Template.Spec), func(t corev1.NodeSelectorTerm) bool {
			return len(t.MatchFields) == 1 && t.MatchFields[0].Operator == corev1.NodeSelectorOpIn &&
				slices.Contains(t.MatchFields[0].Values, original)
		}) {
			continue
		}
		set = set.DeepCopy()
		required := set.Spec.Template.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		for _, name := range copies {
			required.NodeSelectorTerms = append(required.NodeSelectorTerms, nodeNameTerm(name))
		}
		// keep existing pods despite the template change
		set.Spec.UpdateStrategy = appsv1.DaemonSetUpdateStrategy{Type: appsv1.OnDeleteDaemonSetStrategyType}
		if err := d.storeObject(set); err != nil {
			return err
		}
	}
	return nil
}

// RequiredNodeAffinity returns the terms of a pod's required node affinity, or nil if it has none.
func RequiredNodeAffinity(pod *corev1.PodSpec) []corev1.NodeSelectorTerm {
	if a := pod.Affinity; a != nil && a.NodeAffinity != nil {
		if required := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
			return required.NodeSelectorTerms
		}
	}
	return nil
}
