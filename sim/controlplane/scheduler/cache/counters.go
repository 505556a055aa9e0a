package cache

import (
	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// podCounters maintains, for each selector used for spreading, the number of matching pods on each node. Upstream
// recounts in parallel for every pod that it schedules. Updating the counts incrementally gives the same result at a
// lower cost.
type podCounters struct {
	byKey       map[counterKey]*podCounter
	byNamespace map[string][]*podCounter
	order       []*podCounter // counters in creation order, for eviction
	slots       int
	zeros       []int32
}

type counterKey struct{ namespace, selector string }

type podCounter struct {
	key    counterKey
	match  func(map[string]string) bool
	counts []int32 // number of matching pods, indexed by NodeInfo.Slot
}

// maxCounters limits the number of cached counters, to bound memory use. A heuristic: one for each of about a thousand
// workloads.
const maxCounters = 1024

func newPodCounters() podCounters {
	return podCounters{byKey: map[counterKey]*podCounter{}, byNamespace: map[string][]*podCounter{}}
}

func (cs *podCounters) table(c *Cache, namespace string, selector fwk.Selector) []int32 {
	if selector.Empty {
		return cs.zeros
	}
	key := counterKey{namespace, selector.Text}
	counter := cs.byKey[key]
	if counter == nil {
		counter = &podCounter{key: key, match: selector.Match, counts: make([]int32, cs.slots)}
		for _, state := range c.pods { // any order: matching pods are only counted
			if counter.matches(state.info.Pod) {
				counter.counts[c.nodes[state.node].Slot]++
			}
		}
		cs.add(counter)
	}
	return counter.counts
}

func (cs *podCounters) add(counter *podCounter) {
	if len(cs.order) >= maxCounters {
		cs.drop(cs.order[0])
		cs.order = cs.order[1:]
	}
	cs.order = append(cs.order, counter)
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

func (cs *podCounters) count(pod *corev1.Pod, slot, n int32) {
	for _, counter := range cs.byNamespace[pod.Namespace] {
		if counter.matches(pod) {
			counter.counts[slot] += n
		}
	}
}

// grow extends all count tables to the given number of slots.
func (cs *podCounters) grow(slots int) {
	if slots <= cs.slots {
		return
	}
	cs.slots = slots
	cs.zeros = append(cs.zeros, make([]int32, slots-len(cs.zeros))...)
	for _, counter := range cs.order {
		counter.counts = append(counter.counts, make([]int32, slots-len(counter.counts))...)
	}
}
