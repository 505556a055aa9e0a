package cache

import (
	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// podCounters maintains, for each selector used for spreading, the number of matching pods on each node. Upstream
// recounts in parallel for every pod that it schedules. Updating the counts incrementally gives the same result at a
// lower cost.
type podCounters struct {
	byKey           map[counterKey]*podCounter
	byNamespace     map[string][]*podCounter
	inCreationOrder []*podCounter // counters in creation order, for eviction
	nodeSlotCount   int
	zeroCounts      []int32
}

type counterKey struct{ namespace, selector string }

type podCounter struct {
	key    counterKey
	match  func(map[string]string) bool
	counts []int32 // number of matching pods, indexed by NodeInfo.CacheSlotIndex
}

// maxPodCounters limits the number of cached counters, to bound memory use. A heuristic: one for each of about a thousand
// workloads.
const maxPodCounters = 1024

func newPodCounters() podCounters {
	return podCounters{byKey: map[counterKey]*podCounter{}, byNamespace: map[string][]*podCounter{}}
}

func (cs *podCounters) countsPerNode(c *Cache, namespace string, selector fwk.Selector) []int32 {
	if selector.Empty {
		return cs.zeroCounts
	}
	key := counterKey{namespace, selector.Text}
	counter := cs.byKey[key]
	if counter == nil {
		counter = &podCounter{key: key, match: selector.Match, counts: make([]int32, cs.nodeSlotCount)}
		for _, state := range c.pods { // any order: matching pods are only counted
			if counter.matches(state.info.Pod) {
				counter.counts[c.nodes[state.node].CacheSlotIndex]++
			}
		}
		cs.add(counter)
	}
	return counter.counts
}

func (cs *podCounters) add(counter *podCounter) {
	if len(cs.inCreationOrder) >= maxPodCounters {
		cs.drop(cs.inCreationOrder[0])
		cs.inCreationOrder = cs.inCreationOrder[1:]
	}
	cs.inCreationOrder = append(cs.inCreationOrder, counter)
	cs.byKey[counter.key] = counter
	cs.byNamespace[counter.key.namespace] = append(cs.byNamespace[counter.key.namespace], counter)
}

func (cs *podCounters) drop(counter *podCounter) {
	delete(cs.byKey, counter.key)
	list := cs.byNamespace[counter.key.namespace]
	for i := range list {
		if list[i] == counter {
			cs.byNamespace[counter.key.namespace] = append(list[:i:i], list[i+1:]...)
			break
		}
	}
}

// matches reports whether pod matches the counter's namespace and selector and is not being deleted.
func (counter *podCounter) matches(pod *corev1.Pod) bool {
	return pod.Namespace == counter.key.namespace && !fwk.IsTerminating(pod) && counter.match(pod.Labels)
}

func (cs *podCounters) adjustCountsForPod(pod *corev1.Pod, slot, n int32) {
	for _, counter := range cs.byNamespace[pod.Namespace] {
		if counter.matches(pod) {
			counter.counts[slot] += n
		}
	}
}

// growCountTables extends all count tables to the given number of slots.
func (cs *podCounters) growCountTables(slots int) {
	if slots <= cs.nodeSlotCount {
		return
	}
	cs.nodeSlotCount = slots
	cs.zeroCounts = append(cs.zeroCounts, make([]int32, slots-len(cs.zeroCounts))...)
	for _, counter := range cs.inCreationOrder {
		counter.counts = append(counter.counts, make([]int32, slots-len(counter.counts))...)
	}
}
