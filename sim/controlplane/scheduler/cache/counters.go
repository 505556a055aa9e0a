package cache

import (
	"iter"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/controlplane/labelindex"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// matchingPodCounters maintains, for each selector used for spreading, the number of matching pods on each node. Upstream
// recounts in parallel for every pod that it schedules. Updating the counts incrementally gives the same result at a
// lower cost.
type matchingPodCounters struct {
	byKey           map[podCounterKey]*matchingPodCounter
	bySelector      labelindex.Selectors[*matchingPodCounter]
	inCreationOrder []*matchingPodCounter // counters in creation order, for eviction
	nodeSlotCount   int
	zeroCounts      []int32

	// Pods are indexed by label, so that a new counter need only scan the pods that have one of its required labels.
	indexedLabelKeys []string // the keys that any counter has required
	podsByLabel      map[labelindex.Label]map[types.UID]struct{}
}

type podCounterKey struct{ namespace, selector string }

type matchingPodCounter struct {
	key              podCounterKey
	selector         fwk.Selector
	countsByNodeSlot []int32 // number of matching pods, indexed by NodeInfo.CacheSlotIndex
}

// maxPodCounters limits the number of cached counters, to bound memory use. A heuristic: one for each of about a thousand
// workloads.
const maxPodCounters = 1024

func newMatchingPodCounters() matchingPodCounters {
	return matchingPodCounters{byKey: map[podCounterKey]*matchingPodCounter{},
		podsByLabel: map[labelindex.Label]map[types.UID]struct{}{}}
}

func (cs *matchingPodCounters) countsPerNode(c *Cache, namespace string, selector fwk.Selector) []int32 {
	if selector.Empty {
		return cs.zeroCounts
	}
	key := podCounterKey{namespace, selector.Text}
	counter := cs.byKey[key]
	if counter == nil {
		counter = &matchingPodCounter{key: key, selector: selector, countsByNodeSlot: make([]int32, cs.nodeSlotCount)}
		for state := range cs.candidatePods(c, namespace, selector.RequiredLabels) {
			if counter.countsPod(state.info.Pod) {
				counter.countsByNodeSlot[c.nodes[state.node].CacheSlotIndex]++
			}
		}
		cs.add(counter)
	}
	if len(c.hiddenPods) == 0 {
		return counter.countsByNodeSlot
	}
	counts := slices.Clone(counter.countsByNodeSlot)
	for _, state := range c.hiddenPods {
		if counter.countsPod(state.info.Pod) {
			counts[c.nodes[state.node].CacheSlotIndex]--
		}
	}
	return counts
}

// candidatePods yields, in any order, a superset of the pods in the namespace that have the required labels.
func (cs *matchingPodCounters) candidatePods(c *Cache, namespace string, required map[string]string) iter.Seq[*podState] {
	if len(required) == 0 {
		return maps.Values(c.pods) // any order: the pods are only counted
	}
	var fewest map[types.UID]struct{}
	for i, key := range slices.Sorted(maps.Keys(required)) {
		if !slices.Contains(cs.indexedLabelKeys, key) {
			cs.indexedLabelKeys = append(cs.indexedLabelKeys, key)
			for _, state := range c.pods { // any order: the pods are added to sets
				cs.indexPod(state.info.Pod, key, true)
			}
		}
		pods := cs.podsByLabel[labelindex.Label{Namespace: namespace, Key: key, Value: required[key]}]
		if i == 0 || len(pods) < len(fewest) {
			fewest = pods
		}
	}
	return func(yield func(*podState) bool) {
		for uid := range fewest { // any order: the pods are only counted
			if !yield(c.pods[uid]) {
				return
			}
		}
	}
}

// indexPod adds a pod to the set for its value of a label key, or removes it from that set.
func (cs *matchingPodCounters) indexPod(pod *corev1.Pod, key string, present bool) {
	value, has := pod.Labels[key]
	if !has {
		return
	}
	label := labelindex.Label{Namespace: pod.Namespace, Key: key, Value: value}
	pods := cs.podsByLabel[label]
	switch {
	case !present:
		delete(pods, pod.UID)
		if len(pods) == 0 {
			delete(cs.podsByLabel, label)
		}
	case pods == nil:
		cs.podsByLabel[label] = map[types.UID]struct{}{pod.UID: {}}
	default:
		pods[pod.UID] = struct{}{}
	}
}

func (cs *matchingPodCounters) add(counter *matchingPodCounter) {
	if len(cs.inCreationOrder) >= maxPodCounters {
		cs.drop(cs.inCreationOrder[0])
		cs.inCreationOrder = cs.inCreationOrder[1:]
	}
	cs.inCreationOrder = append(cs.inCreationOrder, counter)
	cs.byKey[counter.key] = counter
	cs.bySelector.Add(counter, counter.key.namespace, counter.selector.RequiredLabels)
}

func (cs *matchingPodCounters) drop(counter *matchingPodCounter) {
	delete(cs.byKey, counter.key)
	cs.bySelector.Remove(counter, counter.key.namespace, counter.selector.RequiredLabels)
}

// countsPod reports whether pod matches the counter's namespace and selector and is not being deleted.
func (counter *matchingPodCounter) countsPod(pod *corev1.Pod) bool {
	return pod.Namespace == counter.key.namespace && !fwk.IsTerminating(pod) && counter.selector.Match(pod.Labels)
}

// adjustCountsForPod adds a pod on the node with the given slot (n is 1), or removes it (n is -1).
func (cs *matchingPodCounters) adjustCountsForPod(pod *corev1.Pod, slot, n int32) {
	for _, key := range cs.indexedLabelKeys {
		cs.indexPod(pod, key, n > 0)
	}
	for counter := range cs.bySelector.Candidates(pod.Namespace, pod.Labels) {
		if counter.countsPod(pod) {
			counter.countsByNodeSlot[slot] += n
		}
	}
}

// growToNodeSlots extends all count tables to the given number of slots.
func (cs *matchingPodCounters) growToNodeSlots(slots int) {
	if slots <= cs.nodeSlotCount {
		return
	}
	cs.nodeSlotCount = slots
	cs.zeroCounts = append(cs.zeroCounts, make([]int32, slots-len(cs.zeroCounts))...)
	for _, counter := range cs.inCreationOrder {
		counter.countsByNodeSlot = append(counter.countsByNodeSlot, make([]int32, slots-len(counter.countsByNodeSlot))...)
	}
}
