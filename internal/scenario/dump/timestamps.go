package dump

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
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

// estimateDumpTime returns the latest time at which the object is known to have existed, or the zero time. For a Node, this is close to
// the time of the dump, because a kubelet reports its status at least every five minutes.
func (o *rawObject) estimateDumpTime() time.Time {
	latest, _ := time.Parse(time.RFC3339, o.Metadata.CreationTimestamp) // A missing timestamp gives the zero time.
	if o.Kind != "Node" && o.Kind != "Pod" && o.Kind != "Job" {
		return latest
	}
	for quoted := range timestampsOf(o.raw, "lastHeartbeatTime", "lastTransitionTime") {
		if at, err := time.Parse(quotedTimestampLayout, string(quoted)); err == nil && at.After(latest) {
			latest = at
		}
	}
	return latest
}

// chooseTimeShift sets powerOnTime, timeShift and takenAt.
func (d *Dump) chooseTimeShift(found []rawObject, o *Options) {
	d.powerOnTime = o.PowerOnTime
	if d.powerOnTime.IsZero() {
		d.powerOnTime = sim.New(0).WallClockTime(0)
	}
	for i := range found {
		if at := found[i].estimateDumpTime(); at.After(d.takenAt) {
			d.takenAt = at
		}
	}
	if !d.takenAt.IsZero() && d.takenAt.After(o.PowerOnTime) {
		d.timeShift = d.powerOnTime.Sub(d.takenAt)
		d.takenAt = d.powerOnTime
	}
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

// skipPastSchedules marks a CronJob as having run at its last scheduled time before the simulation. The copy has another date and time of
// day than the dump, so the controller would otherwise start a Job at once, for a time that it seems to have missed.
func (d *Dump) skipPastSchedules(cronJob *batchv1.CronJob) {
	schedule, err := cron.ParseStandard(cronJob.Spec.Schedule)
	if err != nil || cronJob.Spec.Suspend != nil && *cronJob.Spec.Suspend {
		return
	}
	if last := lastScheduledTime(schedule, d.powerOnTime); last.After(cronJob.CreationTimestamp.Time) {
		cronJob.Status.LastScheduleTime = &metav1.Time{Time: last}
	}
}

// lastScheduledTime returns the latest time of a schedule that is not after now, or the zero time if there is none within years.
func lastScheduledTime(schedule cron.Schedule, now time.Time) time.Time {
	const longestLookBack = 10 * 365 * 24 * time.Hour // A schedule for February 29 is due every four years.
	var last time.Time
	for lookBack := time.Minute; last.IsZero() && lookBack < longestLookBack; lookBack *= 2 {
		for at := schedule.Next(now.Add(-lookBack)); !at.IsZero() && !at.After(now); at = schedule.Next(at) {
			last = at
		}
	}
	return last
}
