package controllers

import (
	"errors"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
)

// Models which times of a schedule a CronJob has missed, and when the next is (pkg/controller/cronjob/utils.go, v1.36).

var errScheduleTooDense = errors.New("time difference between two schedules is less than 1 second")

// missedSchedules are the times since the last Job that have passed without one.
type missedSchedules struct {
	since time.Time // the last Job's time, or when the CronJob was made
	last  time.Time // the latest, zero if there is none
	count int64     // about how many
}

// missedTimes finds them; deadline says that what is beyond startingDeadlineSeconds is not looked at
// (mostRecentScheduleTime).
func missedTimes(cj *batchv1.CronJob, now time.Time, schedule cron.Schedule, deadline bool) (missedSchedules, error) {
	m := missedSchedules{since: cj.CreationTimestamp.UTC()}
	if cj.Status.LastScheduleTime != nil {
		m.since = cj.Status.LastScheduleTime.UTC()
	}
	if deadline && cj.Spec.StartingDeadlineSeconds != nil {
		if first := now.Add(-time.Duration(*cj.Spec.StartingDeadlineSeconds) * time.Second); first.After(m.since) {
			m.since = first
		}
	}
	first := schedule.Next(m.since)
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
	m.count = (now.Unix()-first.Unix())/between + 1 // a Duration holds only 292 years, and first may be in the year 1
	from := time.Unix(first.Unix()+(m.count-2)*between, 0).In(first.Location())
	for t := schedule.Next(from); !t.After(now); t = schedule.Next(t) {
		m.last = t
	}
	return m, nil
}

// untilNext is how long after now a CronJob is to be looked at for its next time (nextScheduleTimeDuration).
func untilNext(cj *batchv1.CronJob, now time.Time, schedule cron.Schedule) time.Duration {
	m, err := missedTimes(cj, now, schedule, false)
	from := m.last
	switch {
	case err != nil:
		from = now
	case from.IsZero() && m.count == 0:
		from = m.since
	case from.IsZero():
		from = now
	}
	return schedule.Next(from).Add(cronDelta).Sub(now)
}
