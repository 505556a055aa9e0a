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
func tellEtcd(m *memory, s *Scene) []Line {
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
	return tellMessages(m, &Scene{Who: s.Who, events: slices.DeleteFunc(slices.Clone(s.events), plain)})
}

// describeBalancer describes which API servers a load balancer sends requests to.
func tellBalancer(m *memory, s *Scene) []Line {
	switch last := s.events[len(s.events)-1]; {
	case last.How == "FailsOpen":
		return []Line{{Loss, "no API server counts as healthy, so requests are sent to all of them"}}
	case last.Count == 0 && last.How == "":
		return []Line{{Loss, "no API server passes its health check: requests are sent to none"}}
	}
	return tellMessages(m, s)
}

func tellUpgrade(m *memory, s *Scene) []Line {
	var parts []string
	for i, e := range s.events {
		part := properName(e.Name)
		if i > 0 {
			part += " (" + Clock(m.since(e.T)) + ")"
		}
		parts = append(parts, part)
	}
	text := "kubeadm replaces its " + parts[0] + ", then its " + list(parts[1:], len(parts))
	return []Line{{Plain, strings.TrimSuffix(text, ", then its ")}}
}

// followsEvent reports whether e occurred within the given time after an event with that reason and object on the same
// machine.
func (m *memory) follows(e *sim.Event, within time.Duration, reason, object string) bool {
	return slices.ContainsFunc(m.said(reason, object), func(o *sim.Event) bool {
		return o.Machine == e.Machine && o.T <= e.T && e.T.Sub(o.T) < within
	})
}

// isUpgradeRestart reports whether an etcd member's event is part of a restart caused by a kubeadm upgrade.
func (m *memory) renewing(e *sim.Event) bool {
	const takes = time.Minute // A heuristic: kubeadm moves on to the next component within this time.
	return kind(e.Object) == "etcdmember" && m.follows(e, takes, "Upgrading", "pod/kube-system/etcd-"+short(e.Object))
}

// isRepeatedFailure reports whether an etcd member failed to start for the same reason as on its previous attempt.
func (m *memory) failsAgain(e *sim.Event) bool {
	const pause = 6 * time.Minute // the kubelet waits up to 5 min (MaxContainerBackOff) between restarts
	return e.Reason == "MemberFailed" && slices.ContainsFunc(m.said(e.Reason, e.Object), func(o *sim.Event) bool {
		return o.Seq < e.Seq && o.Name == e.Name && e.T.Sub(o.T) < pause
	})
}

// isTransientExit reports whether an exit can be left out of the timeline because a control plane component exited once
// or twice and its supervisor restarted it. A heuristic: three exits indicate a lasting problem.
func (m *memory) healed(e *sim.Event) bool {
	p := m.pods[e.Object]
	if !slices.Contains([]string{"ContainerDied", "Killing", "ServiceExited"}, e.Reason) ||
		p != nil && kind(p.Owner) != "node" {
		return false
	}
	lostLock := func(e *sim.Event) bool { // losing leader election is reported separately
		const soon = 10 * time.Second // A heuristic: the scheduler takes 5s to exit.
		return m.follows(e, soon, "LeaderElection", "lease/kube-system/"+strings.TrimSuffix(short(e.Object), "-"+e.Machine))
	}
	ended := func(o *sim.Event) bool { return o.Name == e.Name && o.T >= m.run.Start && !lostLock(o) }
	return lostLock(e) || len(only(m.said(e.Reason, e.Object), ended)) < 3
}

// isNotableTakeover reports whether a leader election moved leadership to another machine or ended a long period
// without a leader.
func (m *memory) idle(e *sim.Event) bool {
	const long = 30 * time.Second // A heuristic: a plain restart takes less time.
	var previous Change           // the latest change that had a leader
	since := m.run.Start
	for _, c := range m.of[property{LeaderChange, e.Component}] {
		if c.T >= e.T {
			break
		}
		since = c.T
		if !c.Leaderless() {
			previous = c
		}
	}
	return !previous.LedBy(short(e.Related)) || e.T.Sub(since) > long
}

// topic defines how related events are grouped into scenes and described.
type topic struct {
	name    string
	window  time.Duration // maximum gap between a subject's events within one scene; a heuristic per topic
	subject func(*memory, *sim.Event) string
	tell    func(*memory, *Scene) []Line
	each    string // noun for counting subjects when many similar scenes are collapsed; "" disables collapsing
}

// topicOf returns the topic for an event's reason. Events with an unknown reason get a topic that uses their own
// message.
func topicOf(e *sim.Event) *topic {
	if e.Component == "kube-vip" {
		return &address
	}
	if t := topics[e.Reason]; t != nil && (t != &removal || kind(e.Related) == "pod") {
		return t
	}
	switch kind(e.Object) {
	case "pod":
		return &podLife
	case "etcdmember":
		return &etcdGroup
	}
	return &plain
}

var topics = map[string]*topic{
	"NodeNotReady": &nodeLost, "PodsMarkedNotReady": &nodeLost, "TaintAdded": &nodeLost,
	"NodeReady": &nodeBack, "TaintRemoved": &nodeBack, "NodeUnnoticed": &unnoticed, "PodRemoved": &podEnd,
	"TaintManagerEviction": &eviction, "NodeControllerEviction": &eviction,
	"SuccessfulCreate": &replacement, "ScalingReplicaSet": &rollout, "SuccessfulDelete": &removal,
	"LeaderElection": &leadership, "ServerUp": &balancing, "ServerDown": &balancing, "Upgrading": &upgrading,
}

var (
	nodeLost = topic{"node lost", 3 * time.Second, onNode, tellNodeLost, "node"}
	nodeBack = topic{"node back", 6 * time.Second, onNode, tellNodeBack, "node"}
	eviction = topic{"eviction", 2 * time.Second, onNode, tellEviction, "node"}

	replacement = topic{"replacement", 2 * time.Second, ofWorkload, tellReplacement, "workload"}
	rollout     = topic{"rollout", 30 * time.Second, ofWorkload, tellRollout, "workload"}
	removal     = topic{"removal", 2 * time.Second, ofWorkload, tellRemoval, "workload"}
	podLife     = topic{"pod life", 5 * time.Second, ofWorkload, tellMessages, "workload"}
	podEnd      = topic{"pod end", 5 * time.Second, onNode, tellMessages, "node"}
	unnoticed   = topic{"unnoticed", 2 * time.Second, always("nodes"), tellMessages, ""}
	leadership  = topic{"leadership", 10 * time.Second, ofMachine, tellMessages, ""}
	address     = topic{"address", time.Second, ofMachine, tellMessages, ""}
	balancing   = topic{"balancing", 5 * time.Second, ofBalancer, tellBalancer, ""}
	upgrading   = topic{"upgrading", 90 * time.Second, ofMachine, tellUpgrade, ""}
	etcdGroup   = topic{"etcd", 2 * time.Second, always("etcd"), tellEtcd, "member"}
	plain       = topic{"plain", 2 * time.Second, ofObject, tellMessages, ""}

	// Topics for scenes whose lines are set when they are created.
	traffic = topic{name: "traffic", each: "probe"}
	given   = topic{name: "given"}
)

// nodeSubject returns the node that an event is about, or the node of the event's pod.
func onNode(m *memory, e *sim.Event) string {
	if kind(e.Related) == "node" {
		return short(e.Related)
	}
	if p := m.pods[e.Object]; p != nil && p.Node != "" {
		return p.Node
	}
	return short(e.Object)
}

// workloadSubject returns the user-facing name of the workload that an event is about, such as "web".
func ofWorkload(m *memory, e *sim.Event) string {
	if kind(e.Object) == "pod" {
		if p := m.pods[e.Object]; p != nil {
			return p.Workload
		}
		return short(e.Object)
	}
	return m.workload(e.Object)
}

func always(who string) func(*memory, *sim.Event) string {
	return func(*memory, *sim.Event) string { return who }
}

func ofMachine(_ *memory, e *sim.Event) string {
	if kind(e.Related) == "machine" {
		return short(e.Related)
	}
	return cmp.Or(e.Machine, properName(e.Component))
}

// balancerSubject returns the load balancer's name, so that the proxies on all nodes share one scene.
func ofBalancer(m *memory, e *sim.Event) string { return cmp.Or(e.Name, ofMachine(m, e)) }

func ofObject(m *memory, e *sim.Event) string {
	of := kind(e.Object)
	switch {
	case of == "machine" && e.Level == sim.Fault:
		return short(e.Object)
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
	return cmp.Or(properName(short(e.Object)), e.Machine, properName(e.Component))
}

// describeMessages describes a scene's events using their phrases or their own messages. Events with the same text
// share a line.
func tellMessages(m *memory, s *Scene) []Line {
	const most = 4
	var said groups[string]
	for _, e := range s.events {
		name, text := s.words(e)
		said.say(text, name, e)
	}
	var lines []Line
	for i, g := range said {
		if i == most && len(said) > most+1 {
			return append(lines, Line{Explain, "and " + Count(len(said)-most, "more event") + " like these"})
		}
		text := g.key
		p, _ := phraseOf(g.first)
		switch {
		case p.Past != "":
			text = Names(g.names) + " " + agree(len(g.names), text)
			if g.names[0] != short(g.first.Object) { // the name is a component of the scene's machine
				text = "its " + text
			}
		case len(g.names) > 0:
			text = list(g.names, most) + ": " + text
		}
		if p.Past == "" || g.first.Wait > 0 {
			text += waitOf(g.first)
		}
		if g.times > max(len(g.names), 1) {
			times := fmt.Sprintf(" (%d times until %s)", g.times, Clock(m.since(g.last.T)))
			text += strings.Replace(times, " until "+Clock(m.since(g.first.T)), "", 1)
		}
		lines = append(lines, Line{toneOf(g.first), text})
	}
	return lines
}

// eventText returns the subject and text for an event. name is "" if the scene's subject or the text already identifies
// it.
func (s *Scene) words(e *sim.Event) (name, text string) {
	name, text = short(e.Object), sentence(e)
	part := strings.TrimSuffix(name, "-"+s.Who) // strip the machine suffix from the name of a static pod
	p, _ := phraseOf(e)
	switch {
	case p.Past != "":
		return properName(part), fill(p.Past, e)
	case e.Level == sim.Fault && s.Who == name:
		return "", strings.TrimPrefix(text, name+" ")
	case kind(e.Object) == "pod" && s.Who != name && part == name:
		return name, text
	}
	return "", text
}
