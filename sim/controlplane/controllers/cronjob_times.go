package controllers

import (
	"errors"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
)

// Models the computation of a CronJob's missed and next scheduled times (pkg/controller/cronjob/utils.go, v1.36).

var errScheduleTooDense = errors.New("time difference between two schedules is less than 1 second")

// missedSchedules describes the scheduled times that have passed since a CronJob last created a Job.
type missedSchedules struct {
	lastScheduledOrCreated time.Time // the last scheduled time, or the CronJob's creation time
	last                   time.Time // the most recent missed time, or zero if there is none
	count                  int64     // approximate number of missed times
}

// findMissedSchedules returns the scheduled times that cj has missed. If deadline is true, times older than
// startingDeadlineSeconds are ignored (mostRecentScheduleTime).
func findMissedSchedules(cj *batchv1.CronJob, now time.Time, schedule cron.Schedule, deadline bool) (missedSchedules, error) {
	m := missedSchedules{lastScheduledOrCreated: cj.CreationTimestamp.UTC()}
	if cj.Status.LastScheduleTime != nil {
		m.lastScheduledOrCreated = cj.Status.LastScheduleTime.UTC()
	}
	if deadline && cj.Spec.StartingDeadlineSeconds != nil {
		if first := now.Add(-time.Duration(*cj.Spec.StartingDeadlineSeconds) * time.Second); first.After(m.lastScheduledOrCreated) {
			m.lastScheduledOrCreated = first
		}
	}
	first := schedule.Next(m.lastScheduledOrCreated)
	second := schedule.Next(first)
	switch {
	case now.Before(first):
		return m, nil
	case now.Before(second):
		m.last = first
		return m, nil
	}
	between := int64(second.Sub(first).Round(time.Second) / time.Second)
	if between < 1 {
		return m, errScheduleTooDense
	}
	// use Unix seconds: a Duration holds only 292 years, and first may be in the year 1
	m.count = (now.Unix()-first.Unix())/between + 1
	from := time.Unix(first.Unix()+(m.count-2)*between, 0).In(first.Location())
	for t := schedule.Next(from); !t.After(now); t = schedule.Next(t) {
		m.last = t
	}
	return m, nil
}

// untilNextSchedule returns the delay from now until cj must be synced for its next scheduled time
// (nextScheduleTimeDuration).
func untilNextSchedule(cj *batchv1.CronJob, now time.Time, schedule cron.Schedule) time.Duration {
	m, err := findMissedSchedules(cj, now, schedule, false)
	from := m.last
	switch {
	case err != nil:
		from = now
	case from.IsZero() && m.count == 0:
		from = m.lastScheduledOrCreated
	case from.IsZero():
		from = now
	}
	return schedule.Next(from).Add(nextScheduleDelta).Sub(now)
}
