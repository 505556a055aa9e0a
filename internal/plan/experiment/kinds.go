package experiment

import (
	"regexp"
	"slices"
	"strings"
)

// eventKind describes a kind of Kubernetes Event that a timeline can refer to.
type kind struct {
	name   string   // the Event's reason; EvictionCancelled stands for a TaintManagerEviction with the message "Cancelling deletion"
	causes []string // event kinds from which this event's delay may be measured, most direct cause first
	// unexpectedHint is the likely explanation if the event occurs although it was not predicted. Event kinds that have
	// this hint are listed in the timeline's "never" section.
	unexpected string
	missing    string // the likely explanation if the event was predicted but did not occur
}

const (
	starting  = "Starting"
	election  = "LeaderElection"
	notReady  = "NodeNotReady"
	ready     = "NodeReady"
	eviction  = "TaintManagerEviction"
	cancelled = "EvictionCancelled"
	created   = "SuccessfulCreate"

	oldEviction = "NodeControllerEviction" // emitted by releases that predate taint-based eviction
)

// eventKinds lists the supported event kinds, causes before their effects. Pulled and Started are omitted because ksim
// cannot know how long an image pull takes.
var kinds = []kind{
	{name: starting},
	{name: election, causes: []string{starting},
		unexpected: "a leader missed its leader-elect-renew-deadline, or ran on a machine that failed",
		missing:    "the leader ran elsewhere, or leader-elect-lease-duration is longer than the fault"},
	{name: notReady, causes: []string{notReady, election},
		unexpected: "node-monitor-grace-period is shorter than in the scenario, or the fault hit more than it should",
		missing:    "the fault did not hit it, or node-monitor-grace-period is longer than the fault"},
	{name: ready, causes: []string{starting}, missing: "the kubelet has not come back"},
	{name: eviction, causes: []string{notReady, election},
		unexpected: "the pods' tolerationSeconds is shorter than in the scenario, or they ran on other nodes",
		missing:    "the pods' tolerationSeconds is longer than in the scenario, or they ran on other nodes"},
	{name: oldEviction, causes: []string{notReady, election},
		missing: "pod-eviction-timeout is longer than in the scenario, or has no effect in this release"},
	{name: cancelled, causes: []string{ready, notReady, starting}},
	{name: "Preempted", causes: []string{eviction}},
	{name: "Killing", causes: []string{"Preempted", eviction, ready, starting}},
	{name: created, causes: []string{eviction, oldEviction, "Preempted", "Killing", election, ready, starting}},
	{name: "FailedCreate", causes: []string{eviction, election},
		unexpected: "a quota or an admission webhook that the scenario lacks refuses the pod"},
	{name: "FailedScheduling", causes: []string{created, election, ready, notReady},
		unexpected: "the nodes have less room than in the scenario, or other taints or labels"},
	{name: "Scheduled", causes: []string{created, election, ready, starting},
		missing: "the nodes have less room than in the scenario, or other taints or labels"},
}

// eventKindIndex returns the index of the named kind in eventKinds, or -1 if the name is unknown.
func kindOf(name string) int {
	return slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
}

func kindNames() (names []string) {
	for _, k := range kinds {
		names = append(names, k.name)
	}
	return names
}

// eventName returns the timeline's name for a Kubernetes Event, or "" if timelines do not support that Event.
func eventName(reason, message, component string) string {
	switch {
	case reason == eviction && strings.HasPrefix(message, "Cancelling"):
		return cancelled
	case reason == election && strings.HasSuffix(message, "stopped leading"),
		reason == starting && component == "kube-proxy",
		reason == notReady && component == "kubelet", // the kubelet reports its own node as not ready while it starts
		kindOf(reason) < 0:
		return ""
	}
	return reason
}

// subjectMapper maps the object of an Event to a timeline subject, such as node/worker-1. Subjects do not depend on
// generated pod names or on the names of real machines.
type names struct {
	nodes     map[string]string // observed node name to subject (such as "node/worker-1" or "target of fault 1"), where the two differ
	workloads []string
}

// generatedSuffix matches the suffix that controllers append to a workload's name: a pod template hash, five random
// characters, both, or an ordinal. The alphabet is that of k8s.io/apimachinery/pkg/util/rand.
var generated = regexp.MustCompile(`^(|-\d+|(-[bcdfghj-np-tv-xz24-9]{5,10})?(-[bcdfghj-np-tv-xz24-9]{5})?)$`)

// subjectOf returns the timeline subject for an object, or "" if the timeline does not cover the object.
func (n names) subjectOf(o object) string {
	switch o.Kind {
	case "Node":
		if name, differs := n.nodes[o.Name]; differs {
			return name
		}
		return "node/" + o.Name
	case "Lease", "Endpoints", "ConfigMap": // older releases use Endpoints or ConfigMaps as leader election locks
		if o.Name == "kube-controller-manager" || o.Name == "kube-scheduler" {
			return "lease/" + o.Name
		}
	case "Pod", "ReplicaSet", "StatefulSet", "DaemonSet":
		const longestName, longestPrefix = 63, 58 // the API server truncates generateName
		full, best := o.Namespace+"/"+o.Name, ""
		for _, w := range n.workloads {
			rest, begins := strings.CutPrefix(full, w)
			kept := min(len(w)+1, len(o.Namespace)+1+longestPrefix)
			cut := len(o.Name) == longestName && strings.HasPrefix(w+"-", full[:kept])
			if (begins && generated.MatchString(rest) || cut) && len(w) > len(best) {
				best = w
			}
		}
		if best != "" {
			return "workload/" + best
		}
	}
	return ""
}
