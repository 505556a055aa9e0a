package steps

import (
	"fmt"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// writePath holds the hops of one write, from the client to etcd's members and back. Hops that it did not take are empty.
type writePath struct {
	request      messageHop // from the client to an API server; empty if the client is etcdctl
	etcdRequest  messageHop // the request from the API server, or etcdctl, to an etcd member
	proposal     messageHop // the proposal that an etcd follower forwards to the leader
	appends      messageHop
	acks         messageHop
	commits      messageHop
	etcdResponse messageHop // the etcd member's response to the write
	response     messageHop // the API server's response
}

func (p *writePath) hops() []messageHop {
	return []messageHop{p.request, p.etcdRequest, p.proposal, p.appends, p.acks, p.commits, p.etcdResponse, p.response}
}

// explainWrites adds to each command the messages that it sent. The first write of kubectl is also explained hop by hop.
func (n *narrator) explainWrites() {
	explainedOne := false
	for _, d := range n.scenarioActions() {
		if request := n.representativeRequest(d, "etcdctl", film.EtcdRequest); len(request) > 0 {
			n.followEtcdctl(d, request)
			continue
		}
		request := n.representativeRequest(d, "kubectl", film.APIRequest)
		if len(request) == 0 {
			continue
		}
		d.hops = []messageHop{request, n.responseTo(request)}
		write := n.event(sim.EventID(n.message(request[0]).WriteEventID))
		if write == nil || !isWriteVerb(n.message(request[0]).Verb) || d.reason != "" {
			d.showsMessagesInFlight = d.isReadOnly && len(d.hops[1]) == 0
			continue
		}
		d.reason = n.consequenceOfWrite(d, write)
		if kindOf(write.Object) != "node" {
			d.lens = film.LensWrite
		}
		// Explain only one write in detail. Skip commands that keep running after their first write, such as a drain, because they make poor
		// examples.
		if !explainedOne && n.endOf(d.step)-n.timeOf(write) < minShownWaitSimSeconds {
			explainedOne = n.explainWrite(d, request)
		}
	}
}

func isWriteVerb(verb string) bool {
	return slices.Contains([]string{"create", "update", "patch", "delete", "deletecollection", "put", "del"}, verb)
}

// representativeRequest returns the request to show for a step of the scenario: the first write that the given program sent, or its
// last request if the step changes nothing. It returns none if the step changes something by other means, as a script does that
// only begins with a query.
func (n *narrator) representativeRequest(d *stepDraft, program string, kind film.MessageKind) messageHop {
	requests := n.sentBetween(d.at, n.endOf(d.step), ofKind(kind), func(m *film.Message) bool {
		if m.Path[0].Name() != program {
			return false
		}
		// A step without a trace event is matched to its requests only by time.
		return d.step.Event == 0 || n.run.FullTrace.IsCausedBy(sim.EventID(m.CauseEventID), d.step.Event)
	})
	writes := n.filterMessages(requests, func(m *film.Message) bool { return isWriteVerb(m.Verb) })
	if len(writes) > 0 {
		return firstOf(writes)
	}
	if d.isReadOnly {
		return lastOf(requests)
	}
	return nil
}

// controllerManagedKinds are the kinds of objects whose changes the controller manager acts on.
var controllerManagedKinds = []string{"deployment", "replicaset", "statefulset", "daemonset", "job", "cronjob", "pod", "namespace"}

// consequenceOfWrite returns the reason text for a command's write: its most notable consequence, or "". For a write to a Node, it also
// sets d.focus.
func (n *narrator) consequenceOfWrite(d *stepDraft, write *sim.Event) string {
	t := n.timeOf(write)
	if kindOf(write.Object) == "node" {
		node := nameOf(write.Object)
		wasCordoned := n.nodeAt(node, d.at).Unschedulable
		d.focus = filter(distinct(n.recording.Machines, func(m film.Machine) string { return m.Name }), func(name string) bool {
			// One command line can cordon a node and uncordon another. Only those that change like the first one are named.
			changesAlike := n.nodeAt(name, d.at).Unschedulable == wasCordoned && n.nodeAt(name, t+defaultHoldSimSeconds).Unschedulable != wasCordoned
			return name == node || changesAlike
		})
		switch isCordoned := n.nodeAt(node, t+defaultHoldSimSeconds).Unschedulable; {
		case isCordoned && !wasCordoned && !n.nodeAt(node, max(t+defaultHoldSimSeconds, n.endOf(d.step))).Unschedulable && d.step.ExitCode != 0:
			return node + " is cordoned only until the command ends"
		case isCordoned && !wasCordoned && d.step.ExitCode != 0:
			return "although the command fails, " + node + " stays cordoned"
		case isCordoned && !wasCordoned:
			return inflect(len(d.focus), "%s {is|are} marked unschedulable, so the scheduler puts no new pods there", machineList(d.focus))
		case wasCordoned && !isCordoned && n.nodeAt(node, t+defaultHoldSimSeconds).Ready != "":
			return "the scheduler may use " + machineList(d.focus) + " again, but only for pods that have no node yet"
		}
	}
	if len(n.activeMachines(film.ControllerManager, t)) == 0 && slices.Contains(controllerManagedKinds, kindOf(write.Object)) {
		return "the API stores the change, but no controller manager is active to act on it"
	}
	return ""
}

// followEtcdctl makes the step d show the messages of an etcdctl request. For a write, they include its replication among the members.
func (n *narrator) followEtcdctl(d *stepDraft, request messageHop) {
	d.hops = []messageHop{request, n.responseTo(request)}
	d.lens = film.LensRaft
	if !isWriteVerb(n.message(request[0]).Verb) {
		return
	}
	path := &writePath{etcdRequest: request}
	n.followThroughEtcd(path)
	d.hops = path.hops()
	d.showsMessagesInFlight = true
	asked := last(n.message(request[0]).Path)
	succeeded := len(path.etcdResponse) > 0 && !n.message(path.etcdResponse[0]).Failed
	switch {
	case succeeded && len(path.proposal) > 0:
		d.reason = fmt.Sprintf("%s forwards it to the leader, %s, and answers after %s", memberName(asked),
			memberName(last(n.message(path.proposal[0]).Path)), formatDuration(n.sentAt(path.etcdResponse)-n.message(request[0]).ArrivedAt))
	case succeeded && len(path.appends) > 0:
		d.reason = memberName(asked) + " is the leader, and answers as soon as a quorum has the entry"
	case len(path.appends) > 0 && len(path.acks) == 0:
		d.reason = "the leader adds the entry to its own log, but no other member confirms it"
		d.hops = []messageHop{request, path.proposal, path.appends}
	case len(path.proposal) > 0 && n.message(path.proposal[0]).Lost():
		d.reason = memberName(asked) + " forwards it to the leader, but the message is lost"
		d.hops = []messageHop{request, path.proposal}
	}
}

// followThroughEtcd fills in the messages that result from the etcd request path.etcdRequest: the Raft proposal, appends, acknowledgments and
// commits, and etcd's response.
func (n *narrator) followThroughEtcd(path *writePath) {
	const atOnce = 0.05 // how many seconds an etcd member is given to pass a message on, including a disk write
	if len(path.etcdRequest) == 0 || n.message(path.etcdRequest[0]).Lost() {
		return
	}
	store := n.message(path.etcdRequest[0])
	path.etcdResponse = n.responseTo(path.etcdRequest)
	leader, arrived := last(store.Path), store.ArrivedAt
	path.proposal = firstOf(n.sentBetween(arrived, arrived+atOnce, ofKind(film.RaftProposal), sentBy(leader)))
	if len(path.proposal) > 0 {
		proposal := n.message(path.proposal[0])
		if proposal.Lost() {
			return
		}
		leader, arrived = last(proposal.Path), proposal.ArrivedAt
	}
	end := arrived + atOnce
	if len(path.etcdResponse) > 0 && !n.message(path.etcdResponse[0]).Failed {
		end = n.sentAt(path.etcdResponse)
	}
	index := store.Index
	hasEntry := func(m *film.Message) bool { return m.Index >= index && !m.Failed }
	path.appends = n.firstPerLink(n.sentBetween(arrived, end, ofKind(film.RaftAppend), sentBy(leader), hasEntry))
	if len(path.appends) == 0 {
		return
	}
	index = max(index, n.message(path.appends[0]).Index)
	path.acks = n.firstPerLink(n.sentBetween(arrived, end, ofKind(film.RaftAppendResponse), sentTo(leader), hasEntry))
	if len(path.proposal) > 0 { // a follower must hear of the commit before it can answer
		path.commits = n.firstPerLink(n.sentBetween(arrived, end, ofKind(film.RaftCommit), sentBy(leader), hasEntry))
	}
}

// explainWrite adds the steps that follow a write on its path through etcd, and reports whether that path was recorded.
func (n *narrator) explainWrite(action *stepDraft, request messageHop) bool {
	carriers := n.messagesByWrite[sim.EventID(n.message(request[0]).WriteEventID)]
	path := &writePath{request: request, response: n.responseTo(request)}
	path.etcdRequest = lastOf(n.filterMessages(carriers, ofKind(film.EtcdRequest)))
	n.followThroughEtcd(path)
	if len(path.etcdResponse) == 0 || len(path.response) == 0 {
		return false
	}
	if route := n.message(request[0]).Path; len(route) > 2 && action.reason == "" {
		action.reason = "the load balancer passes the request to one API server, here the one on " + last(route).Machine()
	}
	asked := last(n.message(path.etcdRequest[0]).Path)
	voters := n.etcd.At(n.sentAt(path.etcdRequest)).voters
	newStep := func(id string, level importance, sentence, reason string) *stepDraft {
		return &stepDraft{id: "write/" + id, lens: film.LensWrite, explainsMechanism: true, importance: level, sentence: sentence, reason: reason}
	}

	if len(path.proposal) > 0 {
		n.addHops(newStep("forward", importanceMinor, "the API server asks etcd on "+asked.Machine()+", which forwards the write to the leader",
			"only the leader of etcd may add an entry to the log"), path.etcdRequest, path.proposal)
	} else {
		n.addHops(newStep("store", importanceMinor, "the API server checks the request, and asks etcd to store it",
			"it is the only component that talks to etcd"), path.etcdRequest)
	}
	if len(path.appends) > 0 {
		entry := n.message(path.appends[0])
		n.addHops(newStep("append", importanceNotable,
			fmt.Sprintf("etcd's leader, %s, sends the write to the others as entry %d", memberName(entry.Path[0]), entry.Index),
			"each member writes it to its disk before it answers"), path.etcdRequest, path.proposal, path.appends)
		quorum := story.QuorumSize(voters)
		reason := "with " + spellOutNumber(voters) + " members, the quorum is all of them"
		if quorum < voters {
			reason = inflect(quorum-1, "the leader counts itself, so it needs only {n} {answer|answers}")
		}
		n.addHops(newStep("commit", importanceMajor,
			fmt.Sprintf("when %s of etcd's %s members have the entry, it is committed", spellOutNumber(quorum), spellOutNumber(voters)), reason),
			path.etcdRequest, path.proposal, path.appends, path.acks)
	}
	n.addHops(newStep("response", importanceMajor, "only now does kubectl get its answer",
		"so far, the change is only stored; other components have yet to act on it"), path.hops()[1:]...)
	return true
}
