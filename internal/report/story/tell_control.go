package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// describeEtcd describes what happened to etcd members. It omits what a new leader implies (that it serves clients and
// that quorum is back), and brief leadership of a member that then stopped.
func describeEtcd(m *runIndex, s *Scene) []Line {
	plain := func(e *sim.Event) bool {
		return slices.ContainsFunc(s.events, func(o *sim.Event) bool {
			switch e.Reason {
			case "MemberReady":
				return o.Reason == "BecameLeader" && o.Object == e.Object
			case "QuorumRegained":
				return o.Reason == "BecameLeader"
			case "BecameLeader", "SteppedDown":
				return o.Reason == "MemberStopped" && o.Object == e.Object && o.T >= e.T
			}
			return false
		})
	}
	return describeMessages(m, &Scene{Who: s.Who, events: slices.DeleteFunc(slices.Clone(s.events), plain)})
}

// describeBalancer describes which API servers a load balancer sends requests to.
func describeBalancer(m *runIndex, s *Scene) []Line {
	switch last := s.events[len(s.events)-1]; {
	case last.How == "FailsOpen":
		return []Line{{ToneFailure, "no API server counts as healthy, so requests are sent to all of them"}}
	case last.Count == 0 && last.How == "":
		return []Line{{ToneFailure, "no API server passes its health check: requests are sent to none"}}
	}
	return describeMessages(m, s)
}

func describeUpgrade(m *runIndex, s *Scene) []Line {
	var parts []string
	for i, e := range s.events {
		part := displayName(e.Name)
		if i > 0 {
			part += " (" + FormatClock(m.elapsed(e.T)) + ")"
		}
		parts = append(parts, part)
	}
	text := "kubeadm replaces its " + parts[0] + ", then its " + joinLimited(parts[1:], len(parts))
	return []Line{{TonePlain, strings.TrimSuffix(text, ", then its ")}}
}

// followsEvent reports whether e occurred within the given time after an event with that reason and object on the same
// machine.
func (m *runIndex) followsEvent(e *sim.Event, within time.Duration, reason, object string) bool {
	return slices.ContainsFunc(m.eventsFor(reason, object), func(o *sim.Event) bool {
		return o.Machine == e.Machine && o.T <= e.T && e.T.Sub(o.T) < within
	})
}

// isUpgradeRestart reports whether an etcd member's event is part of a restart caused by a kubeadm upgrade.
func (m *runIndex) isUpgradeRestart(e *sim.Event) bool {
	const takes = time.Minute // A heuristic: kubeadm moves on to the next component within this time.
	return objectKind(e.Object) == "etcdmember" && m.followsEvent(e, takes, "Upgrading", "pod/kube-system/etcd-"+baseName(e.Object))
}

// isRepeatedFailure reports whether an etcd member failed to start for the same reason as on its previous attempt.
func (m *runIndex) isRepeatedFailure(e *sim.Event) bool {
	const pause = 6 * time.Minute // the kubelet waits up to 5 min (MaxContainerBackOff) between restarts
	return e.Reason == "MemberFailed" && slices.ContainsFunc(m.eventsFor(e.Reason, e.Object), func(o *sim.Event) bool {
		return o.Seq < e.Seq && o.Name == e.Name && e.T.Sub(o.T) < pause
	})
}

// isTransientExit reports whether an exit can be left out of the timeline because a control plane component exited once
// or twice and its supervisor restarted it. A heuristic: three exits indicate a lasting problem.
func (m *runIndex) isTransientExit(e *sim.Event) bool {
	p := m.pods[e.Object]
	if !slices.Contains([]string{"ContainerDied", "Killing", "ServiceExited"}, e.Reason) ||
		p != nil && objectKind(p.Owner) != "node" {
		return false
	}
	lostLock := func(e *sim.Event) bool { // losing leader election is reported separately
		const soon = 10 * time.Second // A heuristic: the scheduler takes 5s to exit.
		return m.followsEvent(e, soon, "LeaderElection", "lease/kube-system/"+strings.TrimSuffix(baseName(e.Object), "-"+e.Machine))
	}
	ended := func(o *sim.Event) bool { return o.Name == e.Name && o.T >= m.run.Start && !lostLock(o) }
	return lostLock(e) || len(filter(m.eventsFor(e.Reason, e.Object), ended)) < 3
}

// isNotableTakeover reports whether a leader election moved leadership to another machine or ended a long period
// without a leader.
func (m *runIndex) isNotableTakeover(e *sim.Event) bool {
	const long = 30 * time.Second // A heuristic: a plain restart takes less time.
	var previous Change           // the latest change that had a leader
	since := m.run.Start
	for _, c := range m.changesByProperty[property{LeaderChange, e.Component}] {
		if c.T >= e.T {
			break
		}
		since = c.T
		if !c.Leaderless() {
			previous = c
		}
	}
	return !previous.LedBy(baseName(e.Related)) || e.T.Sub(since) > long
}

// topic defines how related events are grouped into scenes and described.
type topic struct {
	name        string
	window      time.Duration // maximum gap between a subject's events within one scene; a heuristic per topic
	subject     func(*runIndex, *sim.Event) string
	describe    func(*runIndex, *Scene) []Line
	subjectNoun string // noun for counting subjects when many similar scenes are collapsed; "" disables collapsing
}

// topicOf returns the topic for an event's reason. Events with an unknown reason get a topic that uses their own
// message.
func topicOf(e *sim.Event) *topic {
	if e.Component == "kube-vip" {
		return &virtualIPTopic
	}
	if t := topics[e.Reason]; t != nil && (t != &removalTopic || objectKind(e.Related) == "pod") {
		return t
	}
	switch objectKind(e.Object) {
	case "pod":
		return &podLifecycleTopic
	case "etcdmember":
		return &etcdTopic
	}
	return &defaultTopic
}

var topics = map[string]*topic{
	"NodeNotReady": &nodeLostTopic, "PodsMarkedNotReady": &nodeLostTopic, "TaintAdded": &nodeLostTopic,
	"NodeReady": &nodeReadyTopic, "TaintRemoved": &nodeReadyTopic, "NodeUnnoticed": &undetectedFailureTopic, "PodRemoved": &podRemovedTopic,
	"TaintManagerEviction": &evictionTopic, "NodeControllerEviction": &evictionTopic,
	"SuccessfulCreate": &replacementTopic, "ScalingReplicaSet": &rolloutTopic, "SuccessfulDelete": &removalTopic,
	"LeaderElection": &leadershipTopic, "ServerUp": &loadBalancerTopic, "ServerDown": &loadBalancerTopic, "Upgrading": &upgradeTopic,
}

var (
	nodeLostTopic  = topic{"node lost", 3 * time.Second, nodeSubject, describeNodeLost, "node"}
	nodeReadyTopic = topic{"node back", 6 * time.Second, nodeSubject, describeNodeReady, "node"}
	evictionTopic  = topic{"eviction", 2 * time.Second, nodeSubject, describeEviction, "node"}

	replacementTopic       = topic{"replacement", 2 * time.Second, workloadSubject, describeReplacement, "workload"}
	rolloutTopic           = topic{"rollout", 30 * time.Second, workloadSubject, describeRollout, "workload"}
	removalTopic           = topic{"removal", 2 * time.Second, workloadSubject, describeRemoval, "workload"}
	podLifecycleTopic      = topic{"pod life", 5 * time.Second, workloadSubject, describeMessages, "workload"}
	podRemovedTopic        = topic{"pod end", 5 * time.Second, nodeSubject, describeMessages, "node"}
	undetectedFailureTopic = topic{"unnoticed", 2 * time.Second, fixedSubject("nodes"), describeMessages, ""}
	leadershipTopic        = topic{"leadership", 10 * time.Second, machineSubject, describeMessages, ""}
	virtualIPTopic         = topic{"address", time.Second, machineSubject, describeMessages, ""}
	loadBalancerTopic      = topic{"balancing", 5 * time.Second, balancerSubject, describeBalancer, ""}
	upgradeTopic           = topic{"upgrading", 90 * time.Second, machineSubject, describeUpgrade, ""}
	etcdTopic              = topic{"etcd", 2 * time.Second, fixedSubject("etcd"), describeEtcd, "member"}
	defaultTopic           = topic{"plain", 2 * time.Second, objectSubject, describeMessages, ""}

	// Topics for scenes whose lines are set when they are created.
	trafficTopic = topic{name: "traffic", subjectNoun: "probe"}
	noteTopic    = topic{name: "given"}
)

// nodeSubject returns the node that an event is about, or the node of the event's pod.
func nodeSubject(m *runIndex, e *sim.Event) string {
	if objectKind(e.Related) == "node" {
		return baseName(e.Related)
	}
	if p := m.pods[e.Object]; p != nil && p.Node != "" {
		return p.Node
	}
	return baseName(e.Object)
}

// workloadSubject returns the user-facing name of the workload that an event is about, such as "web".
func workloadSubject(m *runIndex, e *sim.Event) string {
	if objectKind(e.Object) == "pod" {
		if p := m.pods[e.Object]; p != nil {
			return p.Workload
		}
		return baseName(e.Object)
	}
	return m.workloadName(e.Object)
}

func fixedSubject(who string) func(*runIndex, *sim.Event) string {
	return func(*runIndex, *sim.Event) string { return who }
}

func machineSubject(_ *runIndex, e *sim.Event) string {
	if objectKind(e.Related) == "machine" {
		return baseName(e.Related)
	}
	return cmp.Or(e.Machine, displayName(e.Component))
}

// balancerSubject returns the load balancer's name, so that the proxies on all nodes share one scene.
func balancerSubject(m *runIndex, e *sim.Event) string { return cmp.Or(e.Name, machineSubject(m, e)) }

func objectSubject(m *runIndex, e *sim.Event) string {
	of := objectKind(e.Object)
	switch {
	case of == "machine" && e.Level == sim.Fault:
		return baseName(e.Object)
	case of == "process" && e.Level == sim.Fault: // the object has the form process/cp-1/etcd
		return strings.Split(e.Object, "/")[1]
	case e.Level == sim.Fault: // the fault's message already names its target
		return ""
	case e.Component == "systemd":
		return e.Machine
	case of == "persistentvolume": // generated volume names are long and uninformative
		return "volume"
	case of == "controller": // of the controller manager's controllers, only the node lifecycle controller emits such events
		return "nodes"
	}
	return cmp.Or(displayName(baseName(e.Object)), e.Machine, displayName(e.Component))
}

// describeMessages describes a scene's events using their phrases or their own messages. Events with the same text
// share a line.
func describeMessages(m *runIndex, s *Scene) []Line {
	const most = 4
	var said nameGroups[string]
	for _, e := range s.events {
		name, text := s.eventText(e)
		said.addEvent(text, name, e)
	}
	var lines []Line
	for i, g := range said {
		if i == most && len(said) > most+1 {
			return append(lines, Line{ToneDetail, "and " + CountNoun(len(said)-most, "more event") + " like these"})
		}
		text := g.key
		p, _ := phraseOf(g.first)
		switch {
		case p.Past != "":
			text = JoinNames(g.names) + " " + conjugate(len(g.names), text)
			if g.names[0] != baseName(g.first.Object) { // the name is a component of the scene's machine
				text = "its " + text
			}
		case len(g.names) > 0:
			text = joinLimited(g.names, most) + ": " + text
		}
		if p.Past == "" || g.first.Wait > 0 {
			text += describeWaitSuffix(g.first)
		}
		if g.count > max(len(g.names), 1) {
			times := fmt.Sprintf(" (%d times until %s)", g.count, FormatClock(m.elapsed(g.last.T)))
			text += strings.Replace(times, " until "+FormatClock(m.elapsed(g.first.T)), "", 1)
		}
		lines = append(lines, Line{toneOf(g.first), text})
	}
	return lines
}

// eventText returns the subject and text for an event. name is "" if the scene's subject or the text already identifies
// it.
func (s *Scene) eventText(e *sim.Event) (name, text string) {
	name, text = baseName(e.Object), eventSentence(e)
	part := strings.TrimSuffix(name, "-"+s.Who) // strip the machine suffix from the name of a static pod
	p, _ := phraseOf(e)
	switch {
	case p.Past != "":
		return displayName(part), expandPhrase(p.Past, e)
	case e.Level == sim.Fault && s.Who == name:
		return "", strings.TrimPrefix(text, name+" ")
	case objectKind(e.Object) == "pod" && s.Who != name && part == name:
		return name, text
	}
	return "", text
}
