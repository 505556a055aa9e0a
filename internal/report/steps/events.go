package steps

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// A simpleEventRule says how to explain the trace events with a given Reason, when the events themselves hold all the necessary data.
// describe returns the step's sentence and reason. Its arguments are the first event of the step, a phrase that names the objects or pods
// of all its events, and the number of those objects.
type simpleEventRule struct {
	reason     string
	kind       string // the first part of the step's ID
	lens       film.Lens
	importance importance
	describe   func(e *sim.Event, subject string, count int) (sentence, reason string)
}

var simpleEventRules = []simpleEventRule{
	{"DetachWaits", "volume-stuck", film.LensHeartbeats, importanceMajor, func(e *sim.Event, _ string, count int) (string, string) {
		return inflect(count, "{a volume stays|{n} volumes stay} attached to %s", nameOf(e.Related)),
			fmt.Sprintf("the controller manager waits up to %s for its kubelet to unmount it", formatDuration(e.Wait.Seconds()))
	}},
	{"ForceDetach", "volume-detached", film.LensHeartbeats, importanceMajor, func(e *sim.Event, _ string, count int) (string, string) {
		return inflect(count, "{the volume is|{n} volumes are} detached from %s by force", nameOf(e.Related)),
			fmt.Sprintf("its kubelet has not answered for %s (%s)", formatDuration(e.Wait.Seconds()), e.Setting)
	}},
	{"FailedAttachVolume", "volume-wait", film.LensHeartbeats, importanceNotable, func(e *sim.Event, pods string, count int) (string, string) {
		why := "a ReadWriteOnce volume can be attached to only one node"
		if kindOf(e.Related) == "volumeattachment" {
			why = "the controller manager could not create a VolumeAttachment"
		}
		return inflect(count, "%s {waits for its volume|wait for their volumes}", pods), why
	}},
	{"SuccessfulAttachVolume", "volume-attached", film.LensWrite, importanceMinor, func(_ *sim.Event, pods string, count int) (string, string) {
		return inflect(count, "%s {gets its volume|get their volumes}", pods), ""
	}},
	{"DeletionByPodGC", "collected", film.LensHeartbeats, importanceMajor, func(e *sim.Event, pods string, _ int) (string, string) {
		return "the controller manager removes " + pods + " without asking a kubelet", e.Message
	}},
	{"FailedCreate", "cannot-create", film.LensWrite, importanceMajor, func(e *sim.Event, owners string, _ int) (string, string) {
		return "the controller manager cannot create pods for " + owners, e.Message
	}},
	{"AddressDropped", "virtual-ip-dropped", film.LensWrite, importanceMajor, func(_ *sim.Event, machines string, count int) (string, string) {
		return inflect(count, "%s {drops|drop} the virtual IP", machines), ""
	}},
	{"FullDisruption", "evictions-stop", film.LensHeartbeats, importanceMajor, func(*sim.Event, string, int) (string, string) {
		return "the controller manager stops all evictions", "when every node is NotReady, the fault is probably not in the nodes"
	}},
	{"Failed", "cannot-start", film.LensWrite, importanceMajor, func(e *sim.Event, pods string, count int) (string, string) {
		return inflect(count, "%s {does|do} not start", pods), "the kubelet says: " + e.Message
	}},
	{"Unhealthy", "unhealthy", film.LensTraffic, importanceNotable, func(e *sim.Event, pods string, count int) (string, string) {
		return inflect(count, "%s {fails its|fail their} %s probe", pods, strings.ToLower(e.How)), e.Message
	}},
	{"Evicted", "kubelet-evicts", film.LensHeartbeats, importanceMajor, func(e *sim.Event, pods string, _ int) (string, string) {
		return "the kubelet evicts " + pods, e.Message
	}},
	{"Preempted", "preempted", film.LensWrite, importanceMajor, func(_ *sim.Event, pods string, _ int) (string, string) {
		return "the scheduler preempts " + pods, "a pod with a higher priority needs the room"
	}},
	{"Completed", "completed", film.LensWrite, importanceMinor, func(_ *sim.Event, jobs string, count int) (string, string) {
		return inflect(count, "the {Job|Jobs} %s {is|are} complete", jobs), ""
	}},
	{"MemberFailed", "etcd-fails", film.LensRaft, importanceMajor, func(e *sim.Event, members string, _ int) (string, string) {
		return "etcd cannot run on " + members, "its error is: " + e.Message
	}},
	{"ClusterIDMismatch", "cluster-id-mismatch", film.LensRaft, importanceMajor, func(*sim.Event, string, int) (string, string) {
		return "members of etcd reject each other's messages", "they have different cluster IDs, so they belong to different clusters"
	}},
	{"AlarmRaised", "etcd-full", film.LensRaft, importanceMajor, func(e *sim.Event, _ string, _ int) (string, string) {
		return "etcd raises an alarm, and rejects writes", e.Message
	}},
}

// describeUnusedVolumeNotAttached describes a FailedAttachVolume event for pods that do not mount the volume, and so do not wait for it.
func describeUnusedVolumeNotAttached(_ *sim.Event, pods string, count int) (sentence, reason string) {
	return inflect(count, "the {volume|volumes} of %s cannot be attached yet", pods),
		inflect(count, "no container mounts {it|them}, so the {pod does|pods do} not wait")
}

// explainSimpleEvents adds the steps of simpleEventRules. An event that keeps recurring, as a retry does, gets one step.
func (n *narrator) explainSimpleEvents() {
	// Events within this window count as retries and share one step. It is a little more than a kubelet's longest backoff.
	const retryWindowSeconds = 330.0
	for _, simple := range simpleEventRules {
		for _, all := range groupByTimeWindow(n.events(simple.reason), retryWindowSeconds, n.timeAndError) {
			first := all[0]
			events := filter(all, func(e *sim.Event) bool { return n.timeOf(e)-n.timeOf(first) < podGroupingSeconds })
			d := &stepDraft{id: simple.kind, lens: simple.lens, importance: simple.importance, at: n.timeOf(last(events))}
			names := distinct(events, func(e *sim.Event) string { return n.states.ObjectLabel(e.Object) })
			subject := joinWords(names)
			describe := simple.describe
			if pods := n.podsOf(events); len(pods) > 0 {
				if first.Reason == "FailedAttachVolume" && !slices.ContainsFunc(pods, func(p *story.PodLifecycle) bool { return p.MountsPVC }) {
					describe = describeUnusedVolumeNotAttached
				}
				d = newPodStep(simple.kind, pods, simple.importance, d.at)
				d.lens = simple.lens
				subject = n.podList(pods, "")
				if (first.Reason == "Failed" || first.Reason == "Unhealthy") && n.becomesReadySoon(pods[0], d.at) {
					d.importance = importanceMinor
				}
			} else if kindOf(first.Object) == "pod" { // a static pod
				d.importance = importanceMinor
			}
			if kindOf(first.Related) == "node" {
				d.focus = append(d.focus, nameOf(first.Related))
			}
			if first.Since != 0 {
				d.leadInSeconds = first.Wait.Seconds()
			}
			if m := n.memberNamed(names[0]); first.Reason == "MemberFailed" && m != nil && n.isUp(m, d.at+pendingThresholdSeconds) {
				d.importance = importanceMinor // the etcd member is up again a few seconds later
			}
			d.sentence, d.reason = describe(first, subject, len(names))
			d.reason = abbreviate(d.reason)
			n.add(d, all...)
		}
	}
}

// timeAndError is like timeAndWorkload, but keeps apart the objects that may fail for different reasons, because a step quotes only one.
func (n *narrator) timeAndError(e *sim.Event) (float64, string) {
	switch e.Reason {
	case "MemberFailed":
		return n.timeOf(e), e.Object
	case "FailedCreate":
		// Quotas, LimitRanges and Pod Security apply to a namespace. e.Object has the form replicaset/shop/web-7c9d.
		return n.timeOf(e), path.Base(path.Dir(e.Object))
	}
	return n.timeAndWorkload(e)
}

// timeAndWorkload returns the time of an event and a key for grouping it. The key is the event's How field, preceded by the pod's
// workload if the event is about a pod.
func (n *narrator) timeAndWorkload(e *sim.Event) (float64, string) {
	if pods := n.podsOf([]*sim.Event{e}); len(pods) > 0 {
		return n.timeOf(e), pods[0].TopLevelObject() + "/" + e.How
	}
	return n.timeOf(e), e.How
}

// explainRemainingEvents adds a narration step for each of the author's notes, and for each timeline entry that no other step explains.
// Their text is taken from the timeline.
func (n *narrator) explainRemainingEvents() {
	for _, entry := range story.BuildTimeline(n.run) {
		if entry.IsNote {
			n.add(&stepDraft{id: "note", importance: importanceMajor, at: toSeconds(entry.T), sentence: entry.Lines[0].Text})
		}
		events := entry.Events()
		if entry.Act || len(events) == 0 || slices.ContainsFunc(events, func(e *sim.Event) bool { return n.explainedEvents[*e] }) {
			continue
		}
		e := events[0]
		d := &stepDraft{id: "event/" + slug(e.Reason), lens: lensOfEvent(e), importance: importanceNotable, at: n.timeOf(e),
			sentence: abbreviate(entry.Lines[0].Text)}
		if e.Reason == "ContainerDied" { // A container exit that no other step explains is from a static pod, whose restarts are routine.
			d.importance = importanceMinor
		}
		if entry.Who != "" && kindOf(e.Object) != "controller" && !strings.Contains(d.sentence, entry.Who) {
			d.sentence = entry.Who + ": " + d.sentence
		}
		if len(entry.Lines) > 1 {
			d.reason = abbreviate(entry.Lines[1].Text)
		}
		if pods := n.podsOf(events); len(pods) > 0 {
			d.focus = podNamesToHighlight(pods)
		} else if machine := cmp.Or(e.Machine, entry.Who); n.machines[machine] != nil && e.Component != film.ControllerManager {
			d.focus = []string{machine}
		}
		n.add(d, events...)
	}
}

// lensOfEvent returns the topic, such as Raft or heartbeats, to which the object of an event belongs.
func lensOfEvent(e *sim.Event) film.Lens {
	switch kindOf(e.Object) {
	case "etcdmember":
		return film.LensRaft
	case "lease":
		return film.LensLeases
	case "node", "controller":
		return film.LensHeartbeats
	}
	return film.LensWrite
}
