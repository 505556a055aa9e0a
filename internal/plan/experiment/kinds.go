package experiment

import (
	"regexp"
	"slices"
	"strings"
)

// kind is a Kubernetes event that timelines can name.
type kind struct {
	name   string   // its reason; EvictionCancelled is a TaintManagerEviction that says "Cancelling deletion"
	causes []string // the events that it may be counted from, the most direct first
	// unexpected is the likely reason why it happens against the prediction. Timelines forbid the kinds that have one.
	unexpected string
	missing    string // the likely reason why it does not happen
}

const (
	starting  = "Starting"
	election  = "LeaderElection"
	notReady  = "NodeNotReady"
	ready     = "NodeReady"
	eviction  = "TaintManagerEviction"
	cancelled = "EvictionCancelled"
	created   = "SuccessfulCreate"

	oldEviction = "NodeControllerEviction" // before evictions were based on taints
)

// kinds has causes before their effects. It leaves out Pulled and Started, because ksim cannot know how long an image
// takes to arrive.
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

// kindOf returns the index in kinds, -1 for an unknown name.
func kindOf(name string) int {
	return slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
}

func kindNames() (names []string) {
	for _, k := range kinds {
		names = append(names, k.name)
	}
	return names
}

// eventName returns the kind of a Kubernetes event, "" if timelines cannot name it.
func eventName(reason, message, component string) string {
	switch {
	case reason == eviction && strings.HasPrefix(message, "Cancelling"):
		return cancelled
	case reason == election && strings.HasSuffix(message, "stopped leading"),
		reason == starting && component == "kube-proxy",
		reason == notReady && component == "kubelet", // it says so of itself while it starts
		kindOf(reason) < 0:
		return ""
	}
	return reason
}

// names say what an event is about in a timeline's terms, which do not depend on the names of pods or real machines.
type names struct {
	nodes     map[string]string // by the observed name, where that differs: node/worker-1, target of fault 1
	workloads []string
}

// generated matches what controllers add to a workload's name: a template's hash, five random letters, both, or an
// ordinal (k8s.io/apimachinery/pkg/util/rand has the alphabet).
var generated = regexp.MustCompile(`^(|-\d+|(-[bcdfghj-np-tv-xz24-9]{5,10})?(-[bcdfghj-np-tv-xz24-9]{5})?)$`)

// subjectOf returns "" for an object that the timeline is not about.
func (n names) subjectOf(o object) string {
	switch o.Kind {
	case "Node":
		if name, differs := n.nodes[o.Name]; differs {
			return name
		}
		return "node/" + o.Name
	case "Lease", "Endpoints", "ConfigMap": // the locks of old releases, too
		if o.Name == "kube-controller-manager" || o.Name == "kube-scheduler" {
			return "lease/" + o.Name
		}
	case "Pod", "ReplicaSet", "StatefulSet", "DaemonSet":
		const longestName, longestPrefix = 63, 58 // the API server cuts generateName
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
