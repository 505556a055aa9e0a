package cache

import (
	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// matchingPodCounters maintains, for each selector used for spreading, the number of matching pods on each node. Upstream
// recounts in parallel for every pod that it schedules. Updating the counts incrementally gives the same result at a
// lower cost.
type matchingPodCounters struct {
	byKey           map[podCounterKey]*matchingPodCounter
	byNamespace     map[string][]*matchingPodCounter
	inCreationOrder []*matchingPodCounter // counters in creation order, for eviction
	nodeSlotCount   int
	zeroCounts      []int32
}

type podCounterKey struct{ namespace, selector string }

type matchingPodCounter struct {
	key              podCounterKey
	matchesLabels    func(map[string]string) bool
	countsByNodeSlot []int32 // number of matching pods, indexed by NodeInfo.CacheSlotIndex
}

// maxPodCounters limits the number of cached counters, to bound memory use. A heuristic: one for each of about a thousand
// workloads.
const maxPodCounters = 1024

func newMatchingPodCounters() matchingPodCounters {
	return matchingPodCounters{byKey: map[podCounterKey]*matchingPodCounter{}, byNamespace: map[string][]*matchingPodCounter{}}
}

func (cs *matchingPodCounters) countsPerNode(c *Cache, namespace string, selector fwk.Selector) []int32 {
	if selector.Empty {
		return cs.zeroCounts
	}
	key := podCounterKey{namespace, selector.Text}
	counter := cs.byKey[key]
	if counter == nil {
		counter = &matchingPodCounter{key: key, matchesLabels: selector.Match, countsByNodeSlot: make([]int32, cs.nodeSlotCount)}
		for _, state := range c.pods { // any order: matching pods are only counted
			if counter.countsPod(state.info.Pod) {
				counter.countsByNodeSlot[c.nodes[state.node].CacheSlotIndex]++
			}
		}
		cs.add(counter)
	}
	return counter.countsByNodeSlot
}

func (cs *matchingPodCounters) add(counter *matchingPodCounter) {
	if len(cs.inCreationOrder) >= maxPodCounters {
		cs.drop(cs.inCreationOrder[0])
		cs.inCreationOrder = cs.inCreationOrder[1:]
	}
	cs.inCreationOrder = append(cs.inCreationOrder, counter)
	cs.byKey[counter.key] = counter
	cs.byNamespace[counter.key.namespace] = append(cs.byNamespace[counter.key.namespace], counter)
}

func (cs *matchingPodCounters) drop(counter *matchingPodCounter) {
	delete(cs.byKey, counter.key)
	list := cs.byNamespace[counter.key.namespace]
	for i := range list {
		if list[i] == counter {
			cs.byNamespace[counter.key.namespace] = append(list[:i:i], list[i+1:]...)
			break
		}
	}
}

// countsPod reports whether pod matches the counter's namespace and selector and is not being deleted.
func (counter *matchingPodCounter) countsPod(pod *corev1.Pod) bool {
	return pod.Namespace == counter.key.namespace && !fwk.IsTerminating(pod) && counter.matchesLabels(pod.Labels)
}

func (cs *matchingPodCounters) adjustCountsForPod(pod *corev1.Pod, slot, n int32) {
	for _, counter := range cs.byNamespace[pod.Namespace] {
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
