package experiment

import (
	"regexp"
	"slices"
	"strings"
)

// eventKind describes a kind of Kubernetes Event that a timeline can refer to.
type eventKind struct {
	// the Event's reason; EvictionCancelled stands for a TaintManagerEviction with the message "Cancelling deletion"
	name       string
	causeKinds []string // event kinds from which this event's delay may be measured, most direct cause first
	// hintIfUnexpected is the likely explanation if the event occurs although it was not predicted. Event kinds that have
	// this hint are listed in the timeline's "never" section.
	hintIfUnexpected string
	hintIfMissing    string // the likely explanation if the event was predicted but did not occur
}

const (
	reasonStarting          = "Starting"
	reasonLeaderElection    = "LeaderElection"
	reasonNodeNotReady      = "NodeNotReady"
	reasonNodeReady         = "NodeReady"
	reasonTaintEviction     = "TaintManagerEviction"
	reasonEvictionCancelled = "EvictionCancelled"
	reasonSuccessfulCreate  = "SuccessfulCreate"

	reasonLegacyEviction = "NodeControllerEviction" // emitted by releases that predate taint-based eviction
)

// eventKinds lists the supported event kinds, causes before their effects. Pulled and Started are omitted because ksim
// cannot know how long an image pull takes.
var eventKinds = []eventKind{
	{name: reasonStarting},
	{name: reasonLeaderElection, causeKinds: []string{reasonStarting},
		hintIfUnexpected: "a leader missed its leader-elect-renew-deadline, or ran on a machine that failed",
		hintIfMissing:    "the leader ran elsewhere, or leader-elect-lease-duration is longer than the fault"},
	{name: reasonNodeNotReady, causeKinds: []string{reasonNodeNotReady, reasonLeaderElection},
		hintIfUnexpected: "node-monitor-grace-period is shorter than in the scenario, or the fault hit more than it should",
		hintIfMissing:    "the fault did not hit it, or node-monitor-grace-period is longer than the fault"},
	{name: reasonNodeReady, causeKinds: []string{reasonStarting}, hintIfMissing: "the kubelet has not come back"},
	{name: reasonTaintEviction, causeKinds: []string{reasonNodeNotReady, reasonLeaderElection},
		hintIfUnexpected: "the pods' tolerationSeconds is shorter than in the scenario, or they ran on other nodes",
		hintIfMissing:    "the pods' tolerationSeconds is longer than in the scenario, or they ran on other nodes"},
	{name: reasonLegacyEviction, causeKinds: []string{reasonNodeNotReady, reasonLeaderElection},
		hintIfMissing: "pod-eviction-timeout is longer than in the scenario, or has no effect in this release"},
	{name: reasonEvictionCancelled, causeKinds: []string{reasonNodeReady, reasonNodeNotReady, reasonStarting}},
	{name: "Preempted", causeKinds: []string{reasonTaintEviction}},
	{name: "Killing", causeKinds: []string{"Preempted", reasonTaintEviction, reasonNodeReady, reasonStarting}},
	{name: reasonSuccessfulCreate, causeKinds: []string{reasonTaintEviction, reasonLegacyEviction, "Preempted", "Killing", reasonLeaderElection, reasonNodeReady, reasonStarting}},
	{name: "FailedCreate", causeKinds: []string{reasonTaintEviction, reasonLeaderElection},
		hintIfUnexpected: "a quota or an admission webhook that the scenario lacks refuses the pod"},
	{name: "FailedScheduling", causeKinds: []string{reasonSuccessfulCreate, reasonLeaderElection, reasonNodeReady, reasonNodeNotReady},
		hintIfUnexpected: "the nodes have less capacity than in the scenario, or different taints or labels"},
	{name: "Scheduled", causeKinds: []string{reasonSuccessfulCreate, reasonLeaderElection, reasonNodeReady, reasonStarting},
		hintIfMissing: "the nodes have less capacity than in the scenario, or different taints or labels"},
}

// eventKindIndex returns the index of the named kind in eventKinds, or -1 if the name is unknown.
func eventKindIndex(name string) int {
	return slices.IndexFunc(eventKinds, func(k eventKind) bool { return k.name == name })
}

func eventKindNames() (names []string) {
	for _, k := range eventKinds {
		names = append(names, k.name)
	}
	return names
}

// eventName returns the timeline's name for a Kubernetes Event, or "" if timelines do not support that Event.
func eventName(reason, message, component string) string {
	switch {
	case reason == reasonTaintEviction && strings.HasPrefix(message, "Cancelling"):
		return reasonEvictionCancelled
	case reason == reasonLeaderElection && strings.HasSuffix(message, "stopped leading"),
		reason == reasonStarting && component == "kube-proxy",
		reason == reasonNodeNotReady && component == "kubelet", // the kubelet reports its own node as not ready while it starts
		eventKindIndex(reason) < 0:
		return ""
	}
	return reason
}

// eventSubjectMapper maps the object of an Event to a timeline subject, such as node/worker-1. Subjects do not depend on
// generated pod names or on the names of real machines.
type eventSubjectMapper struct {
	// observed node name to subject (such as "node/worker-1" or "target of fault 1"), where the two differ
	nodes     map[string]string
	workloads []string
}

// podNameSuffixPattern matches the suffix that controllers append to a workload's name: a pod template hash, five random
// characters, both, or an ordinal. The alphabet is that of k8s.io/apimachinery/pkg/util/rand.
var podNameSuffixPattern = regexp.MustCompile(`^(|-\d+|(-[bcdfghj-np-tv-xz24-9]{5,10})?(-[bcdfghj-np-tv-xz24-9]{5})?)$`)

// subjectOf returns the timeline subject for an object, or "" if the timeline does not cover the object.
func (m eventSubjectMapper) subjectOf(o objectRef) string {
	switch o.Kind {
	case "Node":
		if name, differs := m.nodes[o.Name]; differs {
			return name
		}
		return "node/" + o.Name
	case "Lease", "Endpoints", "ConfigMap": // older releases use Endpoints or ConfigMaps as leader election locks
		if isComponentLease(o.Name) {
			return "lease/" + o.Name
		}
	case "Pod", "ReplicaSet", "StatefulSet", "DaemonSet":
		const longestName, longestPrefix = 63, 58 // the API server truncates generateName
		full, best := o.Namespace+"/"+o.Name, ""
		for _, w := range m.workloads {
			rest, begins := strings.CutPrefix(full, w)
			kept := min(len(w)+1, len(o.Namespace)+1+longestPrefix)
			cut := len(o.Name) == longestName && strings.HasPrefix(w+"-", full[:kept])
			if (begins && podNameSuffixPattern.MatchString(rest) || cut) && len(w) > len(best) {
				best = w
			}
		}
		if best != "" {
			return "workload/" + best
		}
	}
	return ""
}

// isComponentLease reports whether timelines cover the leader election lock with the given name.
func isComponentLease(name string) bool {
	return name == "kube-controller-manager" || name == "kube-scheduler"
}

// concernsOnlyWorkloads reports whether the subject of a kind of event is always a workload, and never a node or a Lease.
func concernsOnlyWorkloads(event string) bool {
	return !slices.Contains([]string{reasonStarting, reasonLeaderElection, reasonNodeNotReady, reasonNodeReady}, event)
}

// concernsOnlyNodes reports whether the subject of a kind of event is always a node. NodeNotReady is also recorded for the node's pods.
func concernsOnlyNodes(event string) bool {
	return event == reasonStarting || event == reasonNodeReady
}
