package steps

import (
	"cmp"
	"fmt"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/condition"
	"ksim/sim"
)

// A podStatusMismatch is an interval in which the API is wrong about whether a pod runs, although the pod's machine is on.
type podStatusMismatch struct {
	interval
	pod            *film.Pod
	machine        string
	isUnknownToAPI bool // true if the pod runs but is unknown to the API; false if the API shows it as running but it is not
}

// explainStatusMismatches adds steps for a restore of etcd, and for times in which machines do not run what the API says.
func (n *narrator) explainStatusMismatches() {
	restores := n.explainRestores()
	var all []podStatusMismatch
	for i := range n.recording.Pods {
		if p := &n.recording.Pods[i]; !p.IsSystemPod {
			all = append(all, n.statusMismatchesOf(p)...)
		}
	}
	slices.SortStableFunc(all, func(a, b podStatusMismatch) int { return cmp.Compare(a.from, b.from) })
	// A step gives one reason for all of its machines, so those without a kubelet are kept apart.
	timeAndKubelet := func(d podStatusMismatch) (float64, string) {
		return d.from, fmt.Sprint(n.isRunning(d.machine, film.Kubelet, d.from+pendingThresholdSeconds))
	}
	for _, same := range groupIntoSteps(n, all, nodeGroupingSeconds, timeAndKubelet) {
		from := last(same).from
		to := slices.MinFunc(same, func(a, b podStatusMismatch) int { return cmp.Compare(a.to, b.to) }).to
		if to <= from {
			continue
		}
		restored := slices.ContainsFunc(restores, func(t float64) bool { return t <= from+nodeGroupingSeconds && from-t < lateStartThresholdSeconds })
		n.addStatusMismatchStep(same, interval{from, to}, restored)
	}
}

// explainRestores adds a step for each time that etcd's data is lost or replaced, and returns those times. The number of lost writes
// can also fall, when a snapshot brings some of them back. It stays the same if a snapshot replaces an empty database to which nothing
// was written, so that restore is recognized by the pods that return.
func (n *narrator) explainRestores() []float64 {
	var times []float64
	var lost int64
	var previous string
	isEmpty := false // etcd has lost its data, and no snapshot has been restored since
	for _, c := range n.run.Changes {
		at := n.seconds(c.Time)
		switch {
		case c.Kind == story.LostWritesChange && c.LostWrites != lost:
			lost = c.LostWrites
		case c.Kind != story.EtcdRestoreChange || !isEmpty:
			continue
		}
		if len(times) > 0 && !isEmpty && at == last(times) { // skip a second state change for the same etcd restore
			continue
		}
		d := &stepDraft{id: "restored", lens: film.LensWrite, importance: importanceMajor, at: at, focus: n.voterEndpoints(at),
			sentence: "etcd starts from an earlier state", reason: n.describeRestoredState(at)}
		switch {
		case n.followsLossOfDisk(c.Time):
			d.id = "data-lost"
			d.sentence = "no member of etcd has the cluster's data any longer"
			d.reason = "only a snapshot can bring it back"
		case !n.hasNodes(at + defaultHoldSimSeconds/2):
			d.id = "data-lost"
			d.sentence = "etcd starts with an empty database"
			d.reason = "it has none of the objects that were stored before"
		}
		if d.sentence != previous || !n.followsLossOfDisk(c.Time) { // report a disk loss once, even if more writes are lost
			n.add(d)
		}
		previous = d.sentence
		isEmpty = d.id == "data-lost"
		times = append(times, at)
	}
	return times
}

// followsLossOfDisk reports whether a disk has been lost by time t, and no member of etcd has started since.
func (n *narrator) followsLossOfDisk(t sim.Time) bool {
	for i := range slices.Backward(n.trace) {
		if e := &n.trace[i]; e.T <= t && (e.Reason == "DiskLost" || e.Reason == "MemberStarted") {
			return e.Reason == "DiskLost"
		}
	}
	return false
}

// hasNodes reports whether etcd holds any Node at time t, as every snapshot of a working cluster does.
func (n *narrator) hasNodes(t float64) bool {
	return slices.ContainsFunc(n.recording.Machines, func(m film.Machine) bool { return m.Node.At(t).Ready != "" })
}

// describeRestoredState says which workloads a restore at time t has brought back, and which it has lost.
func (n *narrator) describeRestoredState(t float64) string {
	workloads := func(t float64) []string {
		listed := filter(n.recording.Pods, func(p film.Pod) bool { return !p.IsSystemPod && p.API.At(t).Status != "" })
		return distinct(listed, func(p film.Pod) string { return n.workloadLabel(&p) })
	}
	before, after := workloads(t-maxEffectDelaySeconds), workloads(t+defaultHoldSimSeconds/2)
	back := filter(after, func(name string) bool { return !slices.Contains(before, name) })
	gone := filter(before, func(name string) bool { return !slices.Contains(after, name) })
	switch {
	case len(back) > 0 && len(gone) > 0:
		return fmt.Sprintf("it has %s again, and knows nothing of %s", joinWords(back), joinWords(gone))
	case len(back) > 0:
		return "it has " + joinWords(back) + " again, and every later write is lost"
	case len(gone) > 0:
		return "it knows nothing of " + joinWords(gone) + ", because every later write is lost"
	}
	return "every later write is lost"
}

func (n *narrator) statusMismatchesOf(p *film.Pod) []podStatusMismatch {
	// A mismatch between the API and a pod's real state is reported only if it lasts more than this many seconds, which is longer than a boot
	// and than a pod's usual grace period.
	const shortest = 40.0
	times := appendTimes(appendTimes(nil, p.API), p.Runs)
	for _, node := range distinct(p.API, func(s film.Sample[film.PodAPIState]) string { return s.Value.Node }) {
		if m := n.machines[node]; m != nil {
			times = appendTimes(times, m.Power)
		}
	}
	states := sampleAt(times, func(t float64) podStatusMismatch {
		switch api, run := p.API.At(t), p.Runs.At(t); {
		case api.Status == "" && run.Containers > 0:
			return podStatusMismatch{pod: p, machine: run.Machine, isUnknownToAPI: true}
		case api.Status == "Running" && run.Containers == 0 && n.isMachineOn(api.Node, t):
			return podStatusMismatch{pod: p, machine: api.Node}
		}
		return podStatusMismatch{}
	})
	var found []podStatusMismatch
	for _, i := range intervalsWhere(states, n.recording.Length, func(d podStatusMismatch) bool { return d.pod != nil }) {
		if i.length() > shortest {
			d := states.At(i.from)
			d.interval = i
			found = append(found, d)
		}
	}
	return found
}

func (n *narrator) addStatusMismatchStep(all []podStatusMismatch, during interval, restored bool) {
	workloads := func(orphan bool) []string {
		return distinct(filter(all, func(d podStatusMismatch) bool { return d.isUnknownToAPI == orphan }),
			func(d podStatusMismatch) string { return n.workloadLabel(d.pod) })
	}
	running, listed := workloads(true), workloads(false)
	machines := distinct(all, func(d podStatusMismatch) string { return d.machine })
	d := &stepDraft{id: "api-wrong/" + machines[0], lens: film.LensWrite, importance: importanceMajor,
		isReferencedBy: func(r condition.References) bool { return r.HasField("containers") },
		focus:          append(distinct(all, func(d podStatusMismatch) string { return podTraceName(d.pod) }), machines...)}
	where := nodeList(machines)
	n.addWaitStep(d, during.from, during.to)
	booted := !n.isMachineOn(machines[0], all[0].from-minStepGapSimSeconds)
	switch {
	case len(running) == 0 && !booted && !restored:
		d.importance = importanceNotable
		d.sentence = fmt.Sprintf("a pod of %s has ended on %s, but is still stored as Running", listed[0], machines[0])
		d.reason = "only its kubelet can report that, and the report has not reached etcd"
		return
	case len(running) == 0 && n.apiOutageReason(d.at) != "":
		d.sentence = inflect(len(machines), "%s {is|are} on, but {starts|start} no pods of %s", where, joinWords(listed))
	case len(running) == 0:
		d.sentence = inflect(len(machines), "%s {is|are} on, but {does|do} not run the pods of %s that the API lists as Running",
			where, joinWords(listed))
	case len(listed) == 0:
		d.sentence = inflect(len(machines), "%s still {runs|run} pods of %s that the API no longer has", where, joinWords(running))
	default:
		d.sentence = inflect(len(machines), "the API lists %s as Running, but %s still {runs|run} %s", joinWords(listed), where, joinWords(running))
	}
	switch outage := n.apiOutageReason(d.at); {
	case !n.isRunning(machines[0], film.Kubelet, d.at):
		d.reason = "no kubelet runs on " + machines[0]
	case outage != "":
		d.reason = fmt.Sprintf("a kubelet learns its pods from the API, and %s", outage)
	case !restored && n.nodeAt(machines[0], d.at).Ready == "Unknown":
		d.reason = "only the kubelet can start or stop containers, and it has lost touch with the API"
	case restored && !n.hasNodes(during.from+defaultHoldSimSeconds/2):
		d.reason = "etcd has lost the pods without deleting them, so no kubelet was told to stop them"
	case restored:
		d.reason = "a kubelet waits for changes newer than the last one that it saw, and the restored state is older"
	}
}
