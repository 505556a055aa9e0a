package scheduler

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/queue"
)

const (
	// minFeasibleNodesToFind is the minimum number of feasible nodes to find before filtering stops (schedule_one.go).
	minFeasibleNodesToFind = 100
	// minFeasibleNodesPercentageToFind is the lower bound of the adaptive percentage of nodes to find.
	minFeasibleNodesPercentageToFind = 5
)

// errNoNodesAvailable is the scheduling error in a cluster without nodes (scheduler.go ErrNoNodesAvailable).
var errNoNodesAvailable = errors.New("no nodes available to schedule pods")

// scheduleOne runs the scheduling cycle for one pod. It returns once the decision is made; binding continues
// asynchronously.
func (s *Scheduler) scheduleOne(p *sim.Proc, info *queue.QueuedPodInfo) {
	s.setAttemptTraceCause(p, info)
	pod := info.Pod
	if pod.DeletionTimestamp != nil {
		s.recorder.Record(podEvent{pod: pod, eventType: corev1.EventTypeWarning, reason: "FailedScheduling", action: "Scheduling",
			note: fmt.Sprintf("skip schedule deleting pod: %s/%s", pod.Namespace, pod.Name)})
		s.queue.Done(pod.UID)
		return
	}
	if s.cache.IsAssumed(pod.UID) {
		s.queue.Done(pod.UID)
		return
	}
	if s.postponeUntilItsTurn(pod) {
		return
	}
	state := &fwk.CycleState{}
	var d fwk.Diagnosis
	node, err := s.schedulePod(state, info, &d)
	switch {
	case errors.Is(err, errNoNodesAvailable):
		s.handleSchedulingFailure(p, info, schedulingFailure{reason: corev1.PodReasonUnschedulable, message: err.Error(),
			nominatedNode: s.nominationAfterError()})
	case err != nil:
		s.handleSchedulingFailure(p, info, schedulingFailure{reason: corev1.PodReasonSchedulerError, message: err.Error(),
			nominatedNode: s.nominationAfterError()})
	case node == nil:
		s.postFilter(p, state, info, &d)
	default:
		s.assume(info, node)
		s.queue.Done(pod.UID)
		s.preBind(info, node.Node())
	}
}

// setAttemptTraceCause sets the trace cause of a scheduling attempt. For a pod that was queued before this scheduler became
// leader, the cause is the leader election.
func (s *Scheduler) setAttemptTraceCause(p *sim.Proc, info *queue.QueuedPodInfo) {
	if info.Attempts == 1 && info.Timestamp < s.leadingSince && s.becameLeaderTraceEvent != 0 {
		since := info.Timestamp
		if info.AttemptTraceCause != 0 {
			since = s.kernel.Trace().Event(info.AttemptTraceCause).T
		}
		info.RetryDelayStartEvent, info.RetryDelay = info.AttemptTraceCause, p.Now().Sub(since)
		info.AttemptTraceCause = s.becameLeaderTraceEvent
	}
	p.SetCause(info.AttemptTraceCause)
}

// postFilter tries preemption for a pod that fits on no node, and reports the scheduling failure.
func (s *Scheduler) postFilter(p *sim.Proc, state *fwk.CycleState, info *queue.QueuedPodInfo, d *fwk.Diagnosis) {
	nodes := len(s.cache.Nodes())
	result, status := s.framework.RunPostFilterPlugins(state, info.PodInfo, d.NodeToStatus)
	f := schedulingFailure{reason: corev1.PodReasonUnschedulable, rejectingPlugins: d.UnschedulablePlugins}
	f.messageWithoutPreemption = d.FitErrorMessage(nodes, s.features)
	preemptionMessage := ""
	if status != nil {
		preemptionMessage = strings.Join(status.Reasons, ", ")
	}
	if result != nil {
		f.nominatedNode = &result.NominatedNodeName
		if result.NominatedNodeName != "" {
			if err := s.preempt(p, info.PodInfo, result); err != nil {
				f.nominatedNode = nil
				preemptionMessage = "preemption: " + err.Error()
			}
		}
	}
	f.message = fwk.WithPostFilterMessage(f.messageWithoutPreemption, preemptionMessage, s.features)
	s.handleSchedulingFailure(p, info, f)
}

// schedulePod returns the best node for a pod. If no node fits, it returns nil and fills in the diagnosis d.
func (s *Scheduler) schedulePod(state *fwk.CycleState, info *queue.QueuedPodInfo, d *fwk.Diagnosis) (
	*fwk.NodeInfo, error) {
	if len(s.cache.Nodes()) == 0 {
		return nil, errNoNodesAvailable
	}
	if node := s.worstNode(info.PodInfo); node != nil {
		return node, nil
	}
	feasible, err := s.findNodesThatFitPod(state, info.PodInfo, d)
	switch {
	case err != nil || len(feasible) == 0:
		return nil, err
	case len(feasible) == 1:
		return feasible[0], nil
	}
	return s.selectHost(feasible, s.framework.RunScorePlugins(state, info.PodInfo, feasible)), nil
}

// findNodesThatFitPod returns enough nodes that pass all filters, starting the search where the previous cycle stopped.
func (s *Scheduler) findNodesThatFitPod(state *fwk.CycleState, pod *fwk.PodInfo, d *fwk.Diagnosis) (
	[]*fwk.NodeInfo, error) {
	all := s.cache.Nodes()
	s.lastFilterStatuses.Reset(all)
	d.NodeToStatus = &s.lastFilterStatuses
	names, by, status := s.framework.RunPreFilterPlugins(state, pod)
	if status != nil {
		if !status.Rejected() {
			return nil, status.Err
		}
		s.lastFilterStatuses.SetAbsentNodesStatus(status)
		d.PreFilterMsg = strings.Join(status.Reasons, ", ")
		d.AddPluginStatus(status)
		return nil, nil
	}
	// Try the nominated node first, because it is likely the only one with room for the pod.
	if nominated := s.cache.Node(pod.Pod.Status.NominatedNodeName); nominated != nil && s.features.PreferNominatedNode {
		if s.framework.RunFilterPluginsWithNominatedPods(state, pod, nominated) == nil {
			return []*fwk.NodeInfo{nominated}, nil
		}
	}
	nodes := all
	if names != nil {
		nodes = nil
		for _, name := range names {
			if node := s.cache.Node(name); node != nil {
				nodes = append(nodes, node)
			}
		}
		d.UnschedulablePlugins = append(d.UnschedulablePlugins, by...)
		if s.features.ReportPreFilterExclusions {
			s.lastFilterStatuses.SetAbsentNodesStatus(fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "",
				fmt.Sprintf("node(s) didn't satisfy plugin(s) %v", by)))
		} else {
			s.lastFilterStatuses.SetAbsentNodesStatus(preFilterExcludedStatus)
		}
	}
	feasible := s.findNodesThatPassFilters(state, pod, d, nodes)
	s.nextStartNodeIndex = (s.nextStartNodeIndex + len(feasible) + s.lastFilterStatuses.Len()) % len(all)
	return feasible, nil
}

// preFilterExcludedStatus is the status of nodes that PreFilter excluded, in releases that report no reason for them.
// Preemption still considers those nodes.
var preFilterExcludedStatus = fwk.NewStatus(fwk.Unschedulable, "")

// findNodesThatPassFilters filters nodes until it has found enough feasible ones. Upstream uses 16 workers, which
// affects only the order of the results.
func (s *Scheduler) findNodesThatPassFilters(state *fwk.CycleState, pod *fwk.PodInfo, d *fwk.Diagnosis,
	nodes []*fwk.NodeInfo) []*fwk.NodeInfo {
	filter := s.framework.RunFilterPluginsWithNominatedPods
	if !s.queue.HasNominatedPods() { // the common case: no pod is nominated
		filter = s.framework.RunFilterPlugins
	}
	enough := s.numFeasibleNodesToFind(len(nodes))
	s.feasibleNodes = s.feasibleNodes[:0]
	start := s.nextStartNodeIndex % max(len(nodes), 1)
	for i := range nodes {
		i += start
		if i >= len(nodes) {
			i -= len(nodes)
		}
		node := nodes[i]
		if status := filter(state, pod, node); status != nil {
			s.lastFilterStatuses.Set(node.NodeListIndex, status)
			d.AddPluginStatus(status)
			continue
		}
		s.feasibleNodes = append(s.feasibleNodes, node)
		if len(s.feasibleNodes) == enough {
			break
		}
	}
	return s.feasibleNodes
}

// numFeasibleNodesToFind returns how many feasible nodes to find. Below 100 nodes, that is all of them. Otherwise it is
// 50% minus one point per 125 nodes (a fixed 50% up to v1.13), but at least 5% and at least 100 nodes.
func (s *Scheduler) numFeasibleNodesToFind(nodes int) int {
	if nodes < minFeasibleNodesToFind {
		return nodes
	}
	percentage := s.options.PercentageOfNodesToScore
	if percentage == 0 {
		percentage = s.features.PercentageOfNodesToScore
	}
	if percentage == 0 {
		percentage = max(50-nodes/125, minFeasibleNodesPercentageToFind)
	}
	return max(nodes*percentage/100, minFeasibleNodesToFind)
}

// selectHost returns the node with the highest score, breaking ties uniformly at random.
func (s *Scheduler) selectHost(nodes []*fwk.NodeInfo, scores []int64) *fwk.NodeInfo {
	if s.features.RoundRobinTieBreak {
		return s.selectHostRoundRobin(nodes, scores)
	}
	best, ties := 0, 1
	for i := 1; i < len(nodes); i++ {
		switch {
		case scores[i] > scores[best]:
			best, ties = i, 1
		case scores[i] == scores[best]:
			ties++
			if s.random.IntN(ties) == 0 {
				best = i
			}
		}
	}
	return nodes[best]
}

// selectHostRoundRobin is selectHost for releases that break ties round-robin.
func (s *Scheduler) selectHostRoundRobin(nodes []*fwk.NodeInfo, scores []int64) *fwk.NodeInfo {
	best := slices.Max(scores)
	var ties []*fwk.NodeInfo
	for i, score := range scores {
		if score == best {
			ties = append(ties, nodes[i])
		}
	}
	if s.features.SortsTiesByName {
		slices.SortFunc(ties, func(a, b *fwk.NodeInfo) int { return strings.Compare(b.Name(), a.Name()) })
	}
	s.tieBreakCounter++
	return ties[(s.tieBreakCounter-1)%len(ties)]
}

// assume counts the pod against its node immediately, so that the next pod can be scheduled without waiting for the
// binding.
func (s *Scheduler) assume(info *queue.QueuedPodInfo, node *fwk.NodeInfo) {
	s.cache.AssumePod(info.PodInfo, node.Name())
	s.queue.DeleteNominatedPodIfExists(info.Pod.UID)
}
