package plugins

import (
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// SelectorSpread prefers nodes and zones with few pods of the same Services and controllers. Zones weigh twice as much
// as nodes.
//
// Models kube-scheduler's SelectorSpread plugin (pkg/scheduler/framework/plugins/selectorspread, v1.19) and its
// predecessor SelectorSpreadPriority (pkg/scheduler/algorithm/priorities/selector_spreading.go, v1.11 to v1.17). Later
// releases use the system default spread constraints instead.
type SelectorSpread struct {
	fwk.Handle
	listers  *fwk.Listers
	features *fwk.Features
}

func newSelectorSpread(fw *fwk.Framework, f *fwk.Features) *SelectorSpread {
	return &SelectorSpread{Handle: fw.Handle, listers: fw.Listers, features: f}
}

// Name implements fwk.Plugin.
func (pl *SelectorSpread) Name() string { return selectorSpreadPluginName }

// selectorSpreadState holds the number of related pods on each node, indexed by NodeInfo.CacheSlotIndex.
type selectorSpreadState struct{ counts []int32 }

// Clone implements fwk.StateData.
func (s *selectorSpreadState) Clone() fwk.StateData { return s }

var statusSkipSelectorSpread = fwk.NewStatus(fwk.Skip, selectorSpreadPluginName)

// PreScore counts the related pods on each node. It skips pods that have their own spread constraints.
func (pl *SelectorSpread) PreScore(state *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	if len(pod.Pod.Spec.TopologySpreadConstraints) > 0 {
		return statusSkipSelectorSpread
	}
	counts := pl.CountPods(pod.Pod.Namespace, pl.selector(pod.Pod))
	state.Write(fwk.SelectorSpreadStateKey, &selectorSpreadState{counts})
	return nil
}

// selector returns a selector for the pods that share pod's Services and controller.
func (pl *SelectorSpread) selector(pod *corev1.Pod) fwk.Selector {
	o := ownerSelectorsOf(pl.listers, pod)
	if !pl.features.SpreadMatchesAnySelector {
		return toFrameworkSelector(o.mergedSelector())
	}
	each := o.individualSelectors()
	texts := make([]string, len(each))
	for i := range each {
		texts[i] = each[i].String()
	}
	return fwk.Selector{Text: "any of " + strings.Join(texts, "; "), Empty: len(each) == 0,
		Match: func(set map[string]string) bool {
			for i := range each {
				if each[i].Matches(labels.Set(set)) {
					return true
				}
			}
			return false
		}}
}

// Score returns the number of related pods on the node.
func (pl *SelectorSpread) Score(state *fwk.CycleState, _ *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	return int64(state.Read(fwk.SelectorSpreadStateKey).(*selectorSpreadState).counts[node.CacheSlotIndex])
}

// NormalizeScore inverts the counts, so that fewer pods score higher. For a node in a zone, the zone's count makes up
// two thirds of the score.
func (pl *SelectorSpread) NormalizeScore(_ *fwk.CycleState, nodes []*fwk.NodeInfo, scores []int64) {
	type zone struct{ region, name string }
	zoneOf := func(node *fwk.NodeInfo) (z zone, has bool) {
		z.region, z.name = node.Node().Labels[corev1.LabelTopologyRegion], node.Node().Labels[corev1.LabelTopologyZone]
		return z, z != zone{}
	}
	most := int64(0)
	mostInZone := int64(0)
	counts := map[zone]int64{}
	for i, n := range scores {
		most = max(most, n)
		if z, has := zoneOf(nodes[i]); has {
			counts[z] += n
			mostInZone = max(mostInZone, counts[z])
		}
	}
	// Use exact fractions. Upstream's float64 result may differ by 1 where the exact score is an integer.
	share := func(n, most int64) (numerator, denominator int64) {
		if most == 0 {
			return 1, 1
		}
		return most - n, most
	}
	for i, n := range scores {
		a, b := share(n, most)
		if z, has := zoneOf(nodes[i]); has {
			c, d := share(counts[z], mostInZone)
			a, b = a*d+2*c*b, 3*b*d // one third of a/b plus two thirds of c/d
		}
		scores[i] = pl.features.MaxNodeScore * a / b
	}
}

// ownerSelectors holds the selectors of a pod's Services and controller (plugins/helper/spread.go DefaultSelector,
// v1.36).
type ownerSelectors struct {
	services           []map[string]string   // selectors of the pod's Services
	rcSelector         map[string]string     // selector of the pod's ReplicationController
	controllerSelector *metav1.LabelSelector // selector of the pod's ReplicaSet or StatefulSet
	controllerUID      types.UID
}

// ownerSelectorsOf returns the selectors of a pod's Services and controller.
func ownerSelectorsOf(listers *fwk.Listers, pod *corev1.Pod) ownerSelectors {
	var o ownerSelectors
	for _, service := range listers.Services(pod) {
		if len(service.Spec.Selector) > 0 && api.HasLabels(pod.Labels, service.Spec.Selector) {
			o.services = append(o.services, service.Spec.Selector)
		}
	}
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return o
	}
	o.controllerUID = owner.UID
	switch owner.APIVersion + "/" + owner.Kind {
	case "v1/ReplicationController":
		if rc := listers.ReplicationController(pod.Namespace, owner.Name); rc != nil {
			o.rcSelector = rc.Spec.Selector
		}
	case "apps/v1/ReplicaSet":
		if rs := listers.ReplicaSet(pod.Namespace, owner.Name); rs != nil {
			o.controllerSelector = rs.Spec.Selector
		}
	case "apps/v1/StatefulSet":
		if ss := listers.StatefulSet(pod.Namespace, owner.Name); ss != nil {
			o.controllerSelector = ss.Spec.Selector
		}
	}
	return o
}

// mergedSelector returns a selector that requires all the owners' selectors. It is empty if the pod has no owners.
func (o *ownerSelectors) mergedSelector() labels.Selector {
	set := labels.Set{}
	for _, s := range o.services {
		maps.Copy(set, s)
	}
	maps.Copy(set, o.rcSelector)
	selector := set.AsSelector()
	if o.controllerSelector != nil {
		if requirements, ok := fwk.SelectorOf(o.controllerSelector).Requirements(); ok {
			selector = selector.Add(requirements...)
		}
	}
	return selector
}

// individualSelectors returns the owners' selectors individually.
func (o *ownerSelectors) individualSelectors() []labels.Selector {
	var each []labels.Selector
	for _, s := range o.services {
		each = append(each, labels.SelectorFromSet(s))
	}
	if o.rcSelector != nil {
		each = append(each, labels.SelectorFromSet(o.rcSelector))
	}
	if o.controllerSelector != nil {
		each = append(each, fwk.SelectorOf(o.controllerSelector))
	}
	return each
}
