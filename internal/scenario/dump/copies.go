package dump

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// maxAdded is how many nodes can be added: Kubernetes' stated limit for a cluster.
const maxAdded = 5000

// With returns the cluster with more nodes. Each word between commas is NODE[@ZONE][:COUNT]: so many copies of that
// node, in that zone. The copies are called added-1, added-2 and so on, and run only the pods of DaemonSets.
func (d *Dump) With(words string) (*Dump, error) {
	if words == "" {
		return d, nil
	}
	more := *d
	more.nodes = slices.Clone(d.nodes)
	more.stored = &store{all: slices.Clone(d.stored.all), known: maps.Clone(d.stored.known)}
	more.restored = &spec.Restored{Keys: slices.Clone(d.restored.Keys), Nodes: maps.Clone(d.restored.Nodes),
		HostPaths: d.restored.HostPaths}
	number := 0
	for _, word := range strings.Split(words, ",") {
		original, zone, count, err := d.readAddition(word, maxAdded-len(more.nodes)+len(d.nodes))
		if err != nil {
			return nil, err
		}
		var names []string
		for len(names) < count {
			number++
			if name := "added-" + strconv.Itoa(number); d.stored.find(api.Nodes, "", name) == nil {
				node := d.Copy(original, name, zone)
				names, more.nodes, more.restored.Nodes[name] = append(names, name), append(more.nodes, node), &node.Status
				err = cmp.Or(err, more.put(node))
			}
		}
		if err = cmp.Or(err, more.extendDaemonSets(original.Name, names)); err != nil {
			return nil, err
		}
	}
	return &more, nil
}

// readAddition reads NODE[@ZONE][:COUNT].
func (d *Dump) readAddition(word string, most int) (original *corev1.Node, zone string, count int, err error) {
	const want = "want NODE[@ZONE][:COUNT], as worker-1:2"
	name, number, counted := strings.Cut(strings.TrimPrefix(word, "node/"), ":")
	name, zone, moved := strings.Cut(name, "@")
	original, _ = d.stored.find(api.Nodes, "", name).(*corev1.Node)
	if count = 1; counted {
		count, err = strconv.Atoi(number)
	}
	switch {
	case original == nil:
		var names []string
		for _, node := range d.nodes {
			names = append(names, node.Name)
		}
		return nil, "", 0, fmt.Errorf("the cluster has no node %q%s; %s", name, source.Suggest(name, names), want)
	case err != nil || count < 0 || count > most:
		return nil, "", 0, fmt.Errorf("%q: %s, and at most %d nodes in all", word, want, maxAdded)
	case moved && !slices.Contains(d.Zones(), "zone/"+zone):
		return nil, "", 0, fmt.Errorf("the cluster has no zone %q; it has %s", zone,
			cmp.Or(strings.ReplaceAll(strings.Join(d.Zones(), ", "), "zone/", ""), "none"))
	}
	return original, cmp.Or(zone, ZoneOf(original)), count, nil
}

// put stores an object, in the place of one with its name.
func (d *Dump) put(obj api.Object) error {
	d.make(obj)
	value, err := api.Encode(obj)
	key := spec.Key{Name: api.ResourceOf(obj).Key(obj.GetNamespace(), obj.GetName()), Value: value}
	if i := d.stored.known[placeOfObject(obj)]; i < len(d.restored.Keys) {
		d.restored.Keys[i] = key
	} else {
		d.restored.Keys = append(d.restored.Keys, key)
	}
	return err
}

// ofThisNodeOnly are the keys of labels and taints that a new worker does not have: the role of the control plane, and
// the marks of a node that is on its way out.
var ofThisNodeOnly = []string{api.LabelControlPlane, "node-role.kubernetes.io/master",
	"node-role.kubernetes.io/controlplane", corev1.TaintNodeUnschedulable, "ToBeDeletedByClusterAutoscaler",
	"DeletionCandidateOfClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption"}

// Copy returns a new worker with the size, the labels and the taints of a node, in one of the cluster's zones.
func (d *Dump) Copy(original *corev1.Node, name, zone string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{},
		CreationTimestamp: original.CreationTimestamp}, Status: *original.Status.DeepCopy()}
	node.Status.Addresses, node.Status.Images = nil, nil
	neighbour := original
	if zone != ZoneOf(original) {
		neighbour = d.nodes[slices.IndexFunc(d.nodes, func(n *corev1.Node) bool { return ZoneOf(n) == zone })]
	}
	for key, value := range original.Labels { // any order: into a map
		switch {
		case key == corev1.LabelHostname || value == original.Name && namesNode(key):
			node.Labels[key] = name
		case namesZone(key):
			node.Labels[key] = cmp.Or(neighbour.Labels[key], zone)
		case !slices.Contains(ofThisNodeOnly, key):
			node.Labels[key] = value
		}
	}
	if zone != "" && ZoneOf(node) == "" {
		node.Labels[corev1.LabelTopologyZone] = zone
	}
	node.Spec.Taints = slices.DeleteFunc(slices.Clone(original.Spec.Taints), func(t corev1.Taint) bool {
		return slices.Contains(ofThisNodeOnly, t.Key)
	})
	return node
}

// namesZone reports whether a label says in which zone a node is. Clouds and storage drivers have their own.
func namesZone(key string) bool {
	return strings.HasSuffix(key, "/zone") || strings.HasSuffix(key, "/zone-id")
}

// namesNode reports whether a label may hold the name of its node, as those of drivers for local volumes do.
func namesNode(key string) bool {
	return strings.HasSuffix(key, "node") || strings.HasSuffix(key, "nodename") || strings.HasSuffix(key, "hostname")
}

// extendDaemonSets lets the DaemonSets that onItsNodes has tied to a node run on its copies, too.
func (d *Dump) extendDaemonSets(original string, copies []string) error {
	for _, set := range each[*appsv1.DaemonSet](d.stored) {
		if !slices.ContainsFunc(RequiredTerms(&set.Spec.Template.Spec), func(t corev1.NodeSelectorTerm) bool {
			return len(t.MatchFields) == 1 && t.MatchFields[0].Operator == corev1.NodeSelectorOpIn &&
				slices.Contains(t.MatchFields[0].Values, original)
		}) {
			continue
		}
		set = set.DeepCopy()
		required := set.Spec.Template.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		for _, name := range copies {
			required.NodeSelectorTerms = append(required.NodeSelectorTerms, onNode(name))
		}
		set.Spec.UpdateStrategy = appsv1.DaemonSetUpdateStrategy{Type: appsv1.OnDeleteDaemonSetStrategyType} // pods stay
		if err := d.put(set); err != nil {
			return err
		}
	}
	return nil
}

// RequiredTerms returns the terms of a pod's required node affinity.
func RequiredTerms(pod *corev1.PodSpec) []corev1.NodeSelectorTerm {
	if a := pod.Affinity; a != nil && a.NodeAffinity != nil {
		if required := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
			return required.NodeSelectorTerms
		}
	}
	return nil
}
