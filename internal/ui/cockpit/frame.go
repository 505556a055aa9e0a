package cockpit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/live/session"
	"ksim/internal/report/history"
	"ksim/internal/report/story"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// clusterFrame is an immutable snapshot of the cluster at one time, prepared for display.
type clusterFrame struct {
	viewTime         time.Duration            // the time shown
	faultEffects     []*story.Problem         // user-visible problems, worst first
	faults           []*story.Problem         // faults of machines
	headlineVariants []string                 // variants of the status sentence, from longest to shortest
	narrowHeadline   string                   // the headline to use if none of headlineVariants fits; if "", the shortest variant is truncated
	unhealthy        bool                     // the headline reports a problem
	headlineObject   string                   // the object that the headline is about; "" for none
	headerCounters   map[string]headerCounter // the counters in the header line: etcd, API, nodes and pods
	rows             []*overviewRow
	// like rows, but with each group of workers collapsed into one row if there are many
	collapsedRows          []*overviewRow
	upcomingEvents         []story.ForecastEntry // the forecast; entries at timeStillOngoing are problems that persist at its end
	upcomingEventsAreStale bool                  // the forecast was simulated before the latest requests of real clients
	timelineEntries        []story.TimelineEntry
	initialState           []string
	pods                   []*podRow // pods sorted by name, excluding the cluster's own

	probeAwaitsFirstResponse bool // a probe has had no answer and no failure so far
	requestsAreDelayed       bool // a probe has waited long for an answer

	shortenNames       func(text string) string // abbreviates long machine names
	runSoFar           *story.RunRecord         // the run up to the time shown
	runIncludingFuture *story.RunRecord         // the run including its simulated future, if available
	machines           []truth.Machine          // the machines as they were at the start, excluding the admin machine
	now                sim.Time
	history            *history.History
	etcd               truth.Etcd
	stateHistory       *story.StateIndex
	drill              *session.Drill // nil unless the session is a drill
}

// headerCounter is a ready/total counter in the header line, such as "nodes 6/7".
type headerCounter struct {
	text      string
	unhealthy bool
}

// podRow holds a pod's status as kubectl shows it, and its true state.
type podRow struct {
	*story.PodLifecycle
	status      string // for example "1/1 Running"
	actualState podState
	ready       bool // the pod can serve requests
}

// newFrame returns the frame of a run at the given time. If the run extends beyond that time, the frame includes a
// forecast.
func newFrame(whole *story.RunRecord, at time.Duration, drill *session.Drill) *clusterFrame {
	run := whole.TruncatedAt(at)
	f := &clusterFrame{viewTime: at, runSoFar: run, runIncludingFuture: whole, now: run.Start.Add(at), history: run.History, drill: drill,
		stateHistory: run.IndexStates(), timelineEntries: story.BuildTimeline(run), initialState: story.SummarizeInitialState(run), headerCounters: map[string]headerCounter{}}
	f.machines = slices.DeleteFunc(slices.Clone(run.Before.Machines), func(m truth.Machine) bool {
		return m.Name == spec.AdminMachineName
	})
	f.etcd = f.history.Etcd(f.now)
	f.addPods()
	f.addMachines()
	f.addWorkloads()
	f.addTrafficProbeRows()
	f.faultEffects, f.faults = story.Diagnose(run, whole, !drill.HidesRootCauses())
	// A drill hides background problems, because one of them may be the root cause.
	if len(f.faultEffects)+len(f.faults) == 0 && !drill.HidesRootCauses() {
		f.faultEffects = story.BackgroundProblems(run)
	}
	f.computeHeaderCounters()
	f.buildUpcomingEvents()
	f.buildHeadline()
	f.collapseWorkers()
	return f
}

// currentStateChange returns the change that is in effect at the time shown.
func (f *clusterFrame) currentStateChange(kind story.ChangeKind, name string) story.StateChange {
	return f.stateHistory.At(kind, name, f.now)
}

// state returns the state of a machine, node or API server at the time shown.
func (f *clusterFrame) state(kind story.ChangeKind, name string) story.State {
	return f.currentStateChange(kind, name).State
}

func (f *clusterFrame) isMachineOn(machine string) bool {
	return f.state(story.PowerChange, machine) == story.MachineUp
}

// machineNamesInState returns the sorted names of the machines or nodes that are in one of the given states.
func (f *clusterFrame) machineNamesInState(kind story.ChangeKind, states ...story.State) []string {
	return f.stateHistory.NamesInState(kind, states...)
}

// elapsed converts a trace time to the time since the scenario started.
func (f *clusterFrame) elapsed(t sim.Time) time.Duration { return max(t.Sub(f.runSoFar.Start), 0) }

func baseName(object string) string { return object[strings.LastIndexByte(object, '/')+1:] }

func (f *clusterFrame) addPods() {
	for _, p := range f.runSoFar.Pods {
		parts := strings.Split(p.Name, "/") // a pod name has the form pod/default/web-1
		pod, _ := f.history.Object(api.Pods, parts[1], parts[2], f.now).(*corev1.Pod)
		if pod == nil || !p.Exists() || p.IsSystemPod() {
			continue
		}
		now := p.StatusChanges[len(p.StatusChanges)-1]
		actual := f.actualPodState(pod)
		running := countFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Ready })
		f.pods = append(f.pods, &podRow{PodLifecycle: p, actualState: actual, ready: now.Ready && actual != podMachineOff && actual != podFrozen,
			status: formatRatio(running, len(pod.Spec.Containers)) + " " + now.Status})
	}
	slices.SortFunc(f.pods, func(a, b *podRow) int { return cmp.Compare(a.Name, b.Name) })
}

// countFunc returns the number of elements for which fits returns true.
func countFunc[T any](all []T, fits func(T) bool) (n int) {
	for _, e := range all {
		if fits(e) {
			n++
		}
	}
	return n
}

// podState is the true state of a pod, whatever the API reports.
type podState int

const (
	podNotStarted podState = iota // none of its containers is running
	podRunning
	podEvicted    // its kubelet has evicted it
	podMachineOff // its machine is off, or has not started it since booting
	podFrozen     // its machine is paused
)

// String returns the state as a table shows it.
func (s podState) String() string {
	return [...]string{podNotStarted: "", podRunning: "running", podEvicted: "stopped", podMachineOff: "OFF", podFrozen: "frozen"}[s]
}

// actualPodState returns the true state of a pod. Its machine may be off even though the API shows it as Running.
func (f *clusterFrame) actualPodState(pod *corev1.Pod) podState {
	if !f.stateHistory.ContainersRunning(api.TraceObjectName(pod), pod.Spec.NodeName, f.now) {
		return podMachineOff
	}
	if f.stateHistory.Evicted(api.TraceObjectName(pod)) {
		return podEvicted
	}
	runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	switch {
	case !slices.ContainsFunc(pod.Status.ContainerStatuses, runs):
		return podNotStarted
	case f.stateHistory.At(story.FaultChange, pod.Spec.NodeName, f.now).Faults.Has(hardware.FaultMachinePaused):
		return podFrozen
	}
	return podRunning
}

func (f *clusterFrame) computeHeaderCounters() {
	add := func(what string, is, want int, wrong bool) {
		wrong = wrong || is < want
		mark := ""
		if wrong {
			mark = " !"
		}
		f.headerCounters[what] = headerCounter{what + " " + formatRatio(is, want) + mark, wrong}
	}
	voters, all := f.stateHistory.CountEtcdVoters(&f.etcd)
	add("etcd", voters, all, f.etcd.Leader == "")
	servers := f.machineNamesInState(story.APIServerChange, story.APIServerReady)
	apiFails := slices.ContainsFunc(f.faultEffects, func(p *story.Problem) bool {
		return p.Severity == story.SeverityAPIDown || p.AffectsOnlyKubectl()
	})
	add("API", len(servers), len(f.machineNamesInState(story.APIServerChange, story.APIServerReady, story.APIServerNotReady)), apiFails)
	nodes := f.machineNamesInState(story.NodeChange, story.NodeReady, story.NodeNotReady, story.NodeUnknown)
	add("nodes", len(f.machineNamesInState(story.NodeChange, story.NodeReady)), len(nodes), false)
	add("pods", countFunc(f.pods, func(p *podRow) bool { return p.ready && !p.IsCompletedOrReplaced() }),
		countFunc(f.pods, func(p *podRow) bool { return !p.IsCompletedOrReplaced() }), false)
	if len(servers) == 0 { // node status is unavailable without an API server
		f.headerCounters["nodes"] = headerCounter{"nodes ?", true}
	}
}
