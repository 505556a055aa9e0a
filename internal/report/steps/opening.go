package steps

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"ksim/internal/report/film"
)

// explainNormalOperation adds a step for each message topic (lens) that shows its periodic messages before anything has been changed.
func (n *narrator) explainNormalOperation() {
	end := n.nextChangeTime(-1)
	for _, d := range n.drafts {
		// Finish showing normal operation before read-only commands too, unless they run so early that too little time would be left.
		if d.isUserAction && d.at > end/4 {
			end = min(end, d.at)
		}
	}
	end -= 2 * secondsBeforeAction
	n.explainRaftHeartbeats(end)
	n.explainLeaseRenewals(end)
	n.explainNodeHeartbeats(end)
	n.explainUserRequests(end)
	n.explainStoredHeartbeat(end)
}

// addNormalOperationStep adds a narration step about normal operation. It plays up to lead seconds of the run, and then shows the given
// messages.
func (n *narrator) addNormalOperationStep(d *stepDraft, lead float64, hops ...messageHop) {
	d.id = "normal/" + string(d.lens)
	d.explainsMechanism = true
	d.showsNormalOperation = true
	d.importance = cmp.Or(d.importance, importanceNotable)
	d.leadInSeconds = min(lead, n.sentAt(last(hops)))
	n.addHops(d, hops...)
}

// intervalBetweenRounds returns the time between the last two rounds of messages, rounded to two significant digits.
// ok is false if there are fewer than two rounds.
func (n *narrator) intervalBetweenRounds(rounds []messageHop) (seconds float64, ok bool) {
	if len(rounds) < 2 {
		return 0, false
	}
	seconds = n.sentAt(last(rounds)) - n.sentAt(rounds[len(rounds)-2])
	unit := math.Pow(10, math.Floor(math.Log10(seconds*1.05))-1)
	return math.Round(seconds/unit) * unit, true
}

func (n *narrator) explainRaftHeartbeats(end float64) {
	leader := n.etcd.At(end).leader
	if leader == nil {
		return
	}
	rounds := n.groupBySendTime(n.sentBetween(0, end, ofKind(film.RaftHeartbeat), sentBy(leader.endpoint)))
	period, ok := n.intervalBetweenRounds(rounds)
	if !ok {
		return
	}
	n.addNormalOperationStep(&stepDraft{lens: film.LensRaft,
		sentence: fmt.Sprintf("etcd's leader, %s, sends a heartbeat every %s", leader.name(), formatDuration(period)),
		reason:   "each one resets the election timers of the followers"}, 4*period, last(rounds))
}

// isUpdateOf selects the requests that write an object.
func isUpdateOf(object string) messageFilter {
	return func(m *film.Message) bool {
		return m.Kind == film.APIRequest && m.Object == object && isWriteVerb(m.Verb)
	}
}

func (n *narrator) explainLeaseRenewals(end float64) {
	renewals := n.sentBetween(0, end, isUpdateOf(leaderLeaseTraceName(film.ControllerManager)))
	period, ok := n.intervalBetweenRounds(n.groupBySendTime(renewals))
	if !ok {
		return
	}
	holder := n.message(last(renewals)).Path[0].Machine()
	d := &stepDraft{lens: film.LensLeases, focus: endpoints(film.ControllerManager, n.machinesRunning(film.ControllerManager, end)...),
		sentence: fmt.Sprintf("the controller manager on %s renews its Lease every %s", holder, formatDuration(period)),
		reason:   "it may work only as long as it holds the Lease"}
	if len(d.focus) > 1 {
		d.reason = "the others read the Lease, and stand by as long as it keeps changing"
	}
	n.addNormalOperationStep(d, 3*period, lastOf(renewals))
}

func nodeLeaseTraceName(node string) string { return "lease/kube-node-lease/" + node }

// mostRelevantNode returns the node whose heartbeats matter most: the first that becomes NotReady, or else the first worker.
func (n *narrator) mostRelevantNode() string {
	for _, e := range n.events("NodeNotReady") {
		if kindOf(e.Object) == "node" {
			return nameOf(e.Object)
		}
	}
	if workers := n.run.Scenario.Spec.Workers(); len(workers) > 0 {
		return workers[0].Name
	}
	return ""
}

func (n *narrator) explainNodeHeartbeats(end float64) {
	renewal := lastOf(n.sentBetween(0, end, isUpdateOf(nodeLeaseTraceName(n.mostRelevantNode()))))
	if len(renewal) == 0 {
		return
	}
	kubelet := n.message(renewal[0]).Path[0]
	for _, timer := range n.recording.Timers {
		countdown := timer.Countdowns.At(n.sentAt(renewal) + minShownWaitSimSeconds)
		if timer.Owner != kubelet || timer.Setting != "nodeLeaseDurationSeconds" || countdown.Deadline == 0 {
			continue
		}
		period := withoutJitter(countdown.Deadline - countdown.Start)
		n.addNormalOperationStep(&stepDraft{lens: film.LensHeartbeats,
			sentence: "each kubelet sends a heartbeat every " + formatDuration(period) + ": it renews the Lease of its node",
			reason:   "every renewal resets a timer in the controller manager"}, 2*period, renewal)
		return
	}
}

// withoutJitter returns the period at which a kubelet renews its Lease, given one observed wait between renewals. The period is
// a multiple of 0.25 s, and the kubelet adds up to 4% of jitter.
func withoutJitter(wait float64) float64 {
	const jitter, tolerance = 1.04, 0.1
	var period float64
	for _, unit := range []float64{1, 0.5, 0.25} {
		period = math.Floor((wait+tolerance)/unit) * unit
		if wait <= period*jitter+tolerance {
			break
		}
	}
	return period
}

// explainStoredHeartbeat adds a step that shows the path of a write through an API server to etcd. Its example is a kubelet's renewal
// of its Lease, because every cluster has those.
func (n *narrator) explainStoredHeartbeat(end float64) {
	for _, d := range n.drafts {
		if d.kind() == "write" {
			return // Another step already shows a write's path, using a command as the example.
		}
	}
	writes := n.writes[nodeLeaseTraceName(n.mostRelevantNode())]
	for _, write := range slices.Backward(writes) {
		path := &writePath{request: n.requestFor(write),
			etcdRequest: lastOf(n.filterMessages(n.messagesByWrite[write.Seq], ofKind(film.EtcdRequest)))}
		path.response = n.responseTo(path.request)
		if len(path.response) == 0 || n.sentAt(path.response) > end {
			continue
		}
		n.followThroughEtcd(path)
		n.addNormalOperationStep(&stepDraft{lens: film.LensWrite, importance: importanceMinor,
			sentence: "every write goes through an API server to etcd, like this heartbeat of a kubelet",
			reason:   "the answer comes only when etcd has stored it"}, 0, path.hops()...)
		return
	}
}

func (n *narrator) explainUserRequests(end float64) {
	for _, probe := range n.run.Traffic {
		request := lastOf(n.sentBetween(0, end, ofKind(film.UserRequest), aboutObject(probe.Name)))
		response := n.responseTo(request)
		if probe.Service == "" || len(response) == 0 || n.message(response[0]).Failed {
			continue
		}
		n.addNormalOperationStep(&stepDraft{lens: film.LensTraffic, sentence: "users send requests to the Service " + probe.Service,
			reason: "kube-proxy's rules pass each one to a ready pod, without asking the control plane"},
			4*probe.RequestInterval.Seconds(), request)
		return
	}
}
