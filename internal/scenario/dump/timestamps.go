package dump

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	apivalidation "ksim/sim/api/validation"
)

// This file moves a dump in time, so that the simulation begins at the moment when the dump was taken and objects keep their ages.

// quotedTimestampLayout is the format of a metav1.Time in JSON.
const quotedTimestampLayout = `"2006-01-02T15:04:05Z"`

// timestampFields lists the JSON names of the metav1.Time fields in objects that are copied (k8s.io/api, v0.36). Any other timestamp, as
// in an annotation or an environment variable, is the user's data and must not change.
var timestampFields = []string{"completionTime", "creationTimestamp", "deletionTimestamp", "finishedAt", "lastHeartbeatTime",
	"lastPhaseTransitionTime", "lastProbeTime", "lastScaleTime", "lastScheduleTime", "lastSuccessfulTime", "lastTransitionTime",
	"lastUpdateTime", "startTime", "startedAt", "timeAdded"}

// timestampsOf yields the quoted timestamps that the named fields have anywhere in a JSON text. They are subslices of text.
func timestampsOf(text []byte, fields ...string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for end := 0; ; {
			offset := bytes.Index(text[end:], []byte(`Z"`))
			if offset < 0 {
				return
			}
			end += offset + len(`Z"`)
			start := end - len(quotedTimestampLayout)
			if start < 0 || text[start] != '"' {
				continue
			}
			before := bytes.TrimRight(text[:start], "\": \t\r\n")
			name := before[bytes.LastIndexByte(before, '"')+1:]
			if slices.Contains(fields, string(name)) && !yield(text[start:end]) {
				return
			}
		}
	}
}

// estimateDumpTime returns about when the objects were read from their cluster, or the zero time if they have no timestamps. A kubelet
// reports its status at least every five minutes, and renews its Lease, which a snapshot contains, every ten seconds. The medians of those
// times are used, because a node may be lost or have a wrong clock.
func estimateDumpTime(found []rawObject) time.Time {
	latestCreation := "" // Timestamps share one format and time zone, so they compare correctly as strings.
	var heartbeats, renewals []time.Time
	for i := range found {
		o := &found[i]
		latestCreation = max(latestCreation, o.Metadata.CreationTimestamp)
		switch {
		case o.Kind == "Node":
			if all := slices.Collect(timestampsOf(o.raw, "lastHeartbeatTime")); len(all) > 0 {
				at, _ := time.Parse(quotedTimestampLayout, string(slices.MaxFunc(all, bytes.Compare))) // decodeOne reports an invalid time
				heartbeats = append(heartbeats, at)
			}
		case o.Kind == "Lease" && o.Metadata.Namespace == corev1.NamespaceNodeLease:
			var lease coordinationv1.Lease
			if json.Unmarshal(o.raw, &lease) == nil && lease.Spec.RenewTime != nil {
				renewals = append(renewals, lease.Spec.RenewTime.Truncate(time.Second))
			}
		}
	}
	created, _ := time.Parse(time.RFC3339, latestCreation)
	return slices.MaxFunc([]time.Time{created, medianTime(heartbeats), medianTime(renewals)}, time.Time.Compare)
}

// medianTime sorts the times and returns their lower median, or the zero time if there are none.
func medianTime(times []time.Time) time.Time {
	if len(times) == 0 {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[(len(times)-1)/2]
}

// nodesWithFastClocks returns the names of the nodes whose last heartbeat is much later than those of most nodes that still report.
func (s *objectStore) nodesWithFastClocks() map[string]bool {
	const tolerance = 10 * time.Minute // how far a heartbeat may be ahead of the median: twice the default nodeStatusReportFrequency
	heartbeats := map[string]time.Time{}
	for _, node := range objectsOfType[*corev1.Node](s) {
		for _, c := range node.Status.Conditions {
			if c.Type == corev1.NodeReady && c.Status != corev1.ConditionUnknown && !c.LastHeartbeatTime.IsZero() {
				heartbeats[node.Name] = c.LastHeartbeatTime.Time
			}
		}
	}
	if len(heartbeats) < 3 { // There is no majority to tell which clock is right.
		return nil
	}
	median := medianTime(slices.Collect(maps.Values(heartbeats))) // any order: medianTime sorts them
	fast := map[string]bool{}
	for name, at := range heartbeats { // any order: the loop only fills a set
		if at.Sub(median) > tolerance {
			fast[name] = true
		}
	}
	return fast
}

// chooseTimeShift decides how far the dump's timestamps are moved. A dump from before Options.PowerOnTime keeps its dates.
func (d *Dump) chooseTimeShift(found []rawObject, o *Options) {
	d.powerOnTime = o.PowerOnTime
	if d.powerOnTime.IsZero() {
		d.powerOnTime = sim.New(0).WallClockTime(0)
	}
	at := estimateDumpTime(found)
	switch {
	case at.IsZero():
		d.isUndated = true
	case at.After(o.PowerOnTime):
		d.timeShift = d.powerOnTime.Sub(at)
	default:
		d.timeSinceDump = d.powerOnTime.Sub(at)
	}
	d.takenAt = at.Add(d.timeShift)
}

// resumedTimerStart adjusts the start time of a timer, such as a deadline, so that the simulation resumes the timer where it was when the
// dump was taken. It returns nil if start is nil.
func (d *Dump) resumedTimerStart(start *metav1.Time) *metav1.Time {
	if start == nil {
		return nil
	}
	resumed := metav1.NewTime(start.Add(d.timeSinceDump))
	if d.isUndated || resumed.After(d.powerOnTime) { // The time of the dump is unknown, or its estimate is too early.
		resumed.Time = d.powerOnTime
	}
	return &resumed
}

// shiftTimestamps returns the JSON of an object with d added to its timestampFields. It does not modify raw.
func shiftTimestamps(raw []byte, d time.Duration) []byte {
	if d == 0 {
		return raw
	}
	text := slices.Clone(raw)
	for quoted := range timestampsOf(text, timestampFields...) {
		at, err := time.Parse(quotedTimestampLayout, string(quoted))
		if err != nil || at.IsZero() {
			continue
		}
		if shifted := at.Add(d).Format(quotedTimestampLayout); len(shifted) == len(quoted) {
			copy(quoted, shifted)
		}
	}
	return text
}

// shiftDisruptedPods shifts the times of a PDB's recent evictions. shiftTimestamps misses them, because their keys are names of pods.
func (d *Dump) shiftDisruptedPods(budget *policyv1.PodDisruptionBudget) {
	for pod, at := range budget.Status.DisruptedPods { // any order: the entries are independent
		budget.Status.DisruptedPods[pod] = metav1.NewTime(at.Add(d.timeShift))
	}
}

// skipPastSchedules marks a CronJob as having run at its last scheduled time before the simulation. The simulated date and time differ from
// the dump's, so the controller would otherwise see a missed schedule and start a Job at once.
func (d *Dump) skipPastSchedules(cronJob *batchv1.CronJob, notes *caveatSet) {
	schedule, err := apivalidation.ParseCronSchedule(cronJob.Spec.Schedule)
	if err != nil {
		notes.add("CronJobs with an invalid schedule (%s) never start a Job", api.KeyOf(cronJob).String())
		return
	}
	if cronJob.Spec.Suspend != nil && *cronJob.Spec.Suspend {
		return
	}
	if _, isInterval := schedule.(cron.ConstantDelaySchedule); isInterval { // "@every 1h" does not depend on the time of day.
		cronJob.Status.LastScheduleTime = d.resumedTimerStart(cronJob.Status.LastScheduleTime)
		return
	}
	const typicalRunLength = 30 * time.Minute
	next := schedule.Next(d.powerOnTime)
	isDueSoon := !next.IsZero() && next.Sub(d.powerOnTime) < typicalRunLength
	dependsOnTimeOfDay := schedule.Next(next).Sub(next) > time.Hour
	if isDueSoon && dependsOnTimeOfDay {
		notes.assume("it is about "+d.powerOnTime.UTC().Format("15:04")+" UTC, so some CronJobs (%s) are due soon, and their pods need room",
			api.KeyOf(cronJob).String())
	}
	if last := lastScheduledTime(schedule, d.powerOnTime); last.After(cronJob.CreationTimestamp.Time) {
		cronJob.Status.LastScheduleTime = &metav1.Time{Time: last}
	}
}

// lastScheduledTime returns the last time at or before now that a schedule was due, or the zero time if it has not been due for several
// years.
func lastScheduledTime(schedule cron.Schedule, now time.Time) time.Time {
	// Search far enough back to find a schedule for February 29, which is due only every four years.
	const longestLookBack = 10 * 365 * 24 * time.Hour
	var last time.Time
	for lookBack := time.Minute; last.IsZero() && lookBack < longestLookBack; lookBack *= 2 {
		for at := schedule.Next(now.Add(-lookBack)); !at.IsZero() && !at.After(now); at = schedule.Next(at) {
			last = at
		}
	}
	return last
}
