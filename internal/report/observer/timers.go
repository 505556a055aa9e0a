package observer

import (
	"cmp"
	"slices"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/controllers"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
	"ksim/sim/node/kubelet"
	"ksim/sim/raft"
)

// timer is the history of one timeout of one component, across the component's restarts.
type timer struct {
	film.Timer
	process *hardware.Process // the process that last set the timer; nil if that process has exited
	changes []change[countdown]
}

type timerKey struct {
	owner            film.Endpoint
	setting, subject string
}

// countdown is the time from when a timer is started or reset to its deadline. The zero value means that the timer is stopped.
type countdown struct{ start, deadline sim.Time }

// change is a value and the time from which it holds.
type change[T any] struct {
	at    sim.Time
	value T
}

// describeTimer returns the topic under which a timer is shown, such as Raft, and a label that says what happens when it expires. shown is
// false for a timer that recordings leave out.
func describeTimer(program, setting string) (lens film.Lens, label string, shown bool) {
	switch setting {
	case raft.ElectionTimeoutSetting:
		return film.LensRaft, "starts an election", true
	case raft.HeartbeatIntervalSetting:
		return film.LensRaft, "sends a heartbeat", true
	case controlplane.LeaseDurationSetting:
		return film.LensLeases, "takes the Lease", true
	case controlplane.RenewDeadlineSetting:
		return film.LensLeases, "stops leading", true
	case controllers.GracePeriodSetting:
		return film.LensHeartbeats, "marks the node NotReady", true
	case controllers.TolerationSetting:
		return film.LensHeartbeats, "evicts the pod", true
	case controllers.PodEvictionTimeoutSetting:
		return film.LensHeartbeats, "evicts the node's pods", true
	case controllers.ForceDetachSetting:
		return film.LensHeartbeats, "detaches the volume", true
	case kubelet.LeaseRenewalSetting:
		return film.LensHeartbeats, "renews its Lease", true
	case kubelet.TerminationGraceSetting:
		return film.LensWrite, "kills the pod", true
	case hardware.ReadIdleTimeoutSetting:
		return film.LensHeartbeats, "sends a ping", program == film.Kubelet
	case hardware.PingTimeoutSetting:
		return film.LensHeartbeats, "closes the connection", program == film.Kubelet
	case balancer.CheckIntervalSetting:
		return backgroundLens, "checks the server", true
	}
	return backgroundLens, "", true
}

// settingOf returns the name that a program's own configuration has for a setting of a library, such as client-go's lease duration.
func settingOf(program, setting string) string {
	switch {
	case program == "kube-vip" && setting == controlplane.LeaseDurationSetting:
		return "vip_leaseduration"
	case program == "kube-vip" && setting == controlplane.RenewDeadlineSetting:
		return "vip_renewdeadline"
	}
	return setting
}

// TimerSet implements hardware.Observer.
func (o *Observer) TimerSet(p *hardware.Process, c hardware.Countdown) {
	value := countdown{c.Start, c.Deadline}
	if value == (countdown{}) {
		if t := o.timersByKey[timerKey{o.process(p).endpoint, c.Setting, c.Subject}]; t != nil {
			o.setTimer(t, value)
		}
		return
	}
	if t := o.timerOf(p, c.Setting, c.Subject); t != nil {
		o.setTimer(t, value)
	}
}

// timerOf returns a timer of a process, creating it if necessary. It returns nil if the timer is not recorded.
func (o *Observer) timerOf(p *hardware.Process, setting, subject string) *timer {
	owner := o.process(p)
	key := timerKey{owner.endpoint, setting, subject}
	t := o.timersByKey[key]
	if t == nil {
		lens, label, shown := describeTimer(p.Name, setting)
		if !shown || !o.isRecorded(p.Machine(), p) {
			return nil
		}
		t = &timer{Owner: owner.endpoint, Setting: settingOf(p.Name, setting), Subject: sanitized(subject),
			Label: label, Lens: lens}
		o.timersByKey[key] = t
		o.timers = append(o.timers, t)
	}
	if t.process != p {
		t.process = p
		owner.timers = append(owner.timers, t)
	}
	return t
}

// setTimer records a timer's new countdown. A component may report a timer some time after it began to run.
func (o *Observer) setTimer(t *timer, value countdown) {
	var last change[countdown]
	if n := len(t.changes); n > 0 {
		last = t.changes[n-1]
	}
	if value == last.value {
		return
	}
	at := o.kernel.Now()
	if last.value == (countdown{}) {
		at = min(max(value.start, last.at), at)
	}
	if o.started {
		o.messageTracks[t.Lens].recordCount++
	} else {
		t.changes = t.changes[:0]
	}
	t.changes = append(t.changes, change[countdown]{at, value})
}

// keptCountdowns returns a timer's history with only the last countdown and those that are in effect at some time in the time windows that
// the recording keeps. Each other countdown is replaced by the stopped state.
func keptCountdowns(all []change[countdown], kept windows) []change[countdown] {
	var result []change[countdown]
	for i, c := range all {
		if i+1 < len(all) && !kept.overlap(c.at, all[i+1].at) {
			c.value = countdown{}
		}
		if n := len(result); n == 0 || result[n-1].value != c.value {
			result = append(result, c)
		}
	}
	return result
}

// recordedTimers returns the timers that ran during the recording, with their real and their reconstructed resets.
func (o *Observer) recordedTimers(kept map[film.Lens]windows, resets map[*timer][]change[countdown]) []film.Timer {
	all := []film.Timer{}
	for _, t := range o.timers {
		changes := slices.Concat(resets[t], t.changes)
		slices.SortStableFunc(changes, func(a, b change[countdown]) int { return cmp.Compare(a.at, b.at) })
		recorded := t.Timer
		for _, c := range keptCountdowns(changes, kept[t.Lens]) {
			var value film.Countdown
			if c.value != (countdown{}) {
				value = film.Countdown{Start: o.seconds(c.value.start), Deadline: o.nonZeroSecondsOf(c.value.deadline)}
			}
			setValue(&recorded.Countdowns, max(o.seconds(c.at), 0), value)
		}
		if len(recorded.Countdowns) > 0 {
			all = append(all, recorded)
		}
	}
	return all
}
