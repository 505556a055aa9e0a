package observer

import (
	"math"
	"slices"
	"sort"
	"time"

	"ksim/internal/report/film"
	"ksim/sim"
)

// Each lens has a budget: the number of messages and timer changes that it may record. As long as a lens is within its budget,
// everything is kept. Otherwise it is thinned: it keeps only the windows of time within some margin around the start, each significant
// event and the current time. The margin is halved until the rest fits the budget. The margin never grows, so whatever was dropped
// earlier also lies outside the windows of the final recording.

// The maximum number of messages and timer changes recorded per lens. A heuristic: three etcd members send about 5,000 messages a minute,
// and a message takes about 500 bytes.
const (
	maxRecordsPerLens    = 80_000
	maxBackgroundRecords = 10_000
)

// messageTrack holds the recorded messages of one lens (message topic), and their size budget.
type messageTrack struct {
	messages      []*message
	skippedChecks []*skippedChecks
	maxRecords    int
	// recordCount is the number of recorded messages, skipped checks and timer changes. The LensRaft track also counts the etcd members'
	// states, and the background track also counts connections.
	recordCount      int
	nextThinningSize int // the size at which messages are next dropped to stay within the budget
	margin           time.Duration
}

// allLenses returns all message topics (lenses), including the pseudo-lens for background messages.
func allLenses() []film.Lens { return append(film.Lenses(), backgroundLens) }

func newMessageTracks() map[film.Lens]*messageTrack {
	tracks := map[film.Lens]*messageTrack{}
	for _, lens := range allLenses() {
		budget := maxRecordsPerLens
		if lens == backgroundLens {
			budget = maxBackgroundRecords
		}
		tracks[lens] = &messageTrack{maxRecords: budget, nextThinningSize: budget, margin: math.MaxInt64}
	}
	return tracks
}

// window is an interval that includes both of its ends.
type window struct{ from, to sim.Time }

// windows are disjoint intervals, in order.
type windows []window

// between returns the windows that overlap an interval.
func (ws windows) between(from, to sim.Time) windows {
	first := sort.Search(len(ws), func(i int) bool { return ws[i].to >= from })
	end := sort.Search(len(ws), func(i int) bool { return ws[i].from > to })
	return ws[first:max(first, end)]
}

func (ws windows) overlap(from, to sim.Time) bool { return len(ws.between(from, to)) > 0 }

func (ws windows) contain(t sim.Time) bool { return ws.overlap(t, t) }

func (o *Observer) noteSignificantEvent(e sim.Event) {
	if e.Level >= sim.LevelSignificant && e.T > o.significantTimes[len(o.significantTimes)-1] {
		o.significantTimes = append(o.significantTimes, e.T)
	}
}

// windowsAround returns the times from the start until now that are within margin of a significant event or of now.
func (o *Observer) windowsAround(margin time.Duration, now sim.Time) windows {
	margin = min(margin, now.Sub(o.start))
	var all windows
	for _, moment := range append(slices.Clip(o.significantTimes), now) {
		w := window{max(moment.Add(-margin), o.start), min(moment.Add(margin), now)}
		if n := len(all); n > 0 && w.from <= all[n-1].to {
			all[n-1].to = w.to
		} else if w.from <= w.to {
			all = append(all, w)
		}
	}
	return all
}

// thinIfTooLarge shrinks each track that exceeds its size budget, by dropping what was recorded far from significant events.
func (o *Observer) thinIfTooLarge(now sim.Time) {
	if o.kernel.Steps()%thinningInterval != 0 {
		return
	}
	for _, lens := range allLenses() {
		t := o.messageTracks[lens]
		if t.recordCount <= t.nextThinningSize {
			continue
		}
		o.dropOutside(lens, o.windowsAround(t.margin, now))
		for t.recordCount > t.maxRecords && t.margin > 0 {
			t.margin = min(t.margin, now.Sub(o.start)) / 2
			o.dropOutside(lens, o.windowsAround(t.margin, now))
		}
		t.nextThinningSize = max(t.maxRecords, t.recordCount+t.recordCount/2)
	}
}

// thinningInterval is how often, in simulation events, the recording is checked against its size limits. The value is arbitrary.
const thinningInterval = 1024

// dropOutside discards everything recorded for one lens (message topic) outside the kept time windows.
func (o *Observer) dropOutside(lens film.Lens, kept windows) {
	t := o.messageTracks[lens]
	t.messages = slices.DeleteFunc(t.messages, func(m *message) bool { return !kept.contain(m.sentAt) })
	t.skippedChecks = slices.DeleteFunc(t.skippedChecks, func(s *skippedChecks) bool { return !s.affectsWindows(kept) })
	t.recordCount = len(t.messages) + len(t.skippedChecks)
	for _, timer := range o.timers {
		if timer.Lens == lens {
			timer.changes = keptCountdowns(timer.changes, kept)
			t.recordCount += max(len(timer.changes)-1, 0) // a timer's last change is never dropped, so it does not count toward the size limit
		}
	}
	switch lens {
	case film.LensRaft:
		for _, member := range o.state.etcdMembers {
			member.raft = keptRaftStates(member.raft, kept)
			t.recordCount += len(member.raft)
		}
	case backgroundLens:
		o.connections = slices.DeleteFunc(o.connections, func(c *connection) bool { return !c.belongsInRecording(kept) })
		t.recordCount += len(o.connections)
	}
}

// finalWindows returns, for each message topic (lens), the time windows that the final recording covers. Messages that will be
// reconstructed count toward the size budget, too.
func (o *Observer) finalWindows(end sim.Time) map[film.Lens]windows {
	kept := map[film.Lens]windows{}
	for _, lens := range allLenses() {
		t := o.messageTracks[lens]
		margin := min(t.margin, end.Sub(o.start))
		for margin > 0 && t.sizeWithin(o.windowsAround(margin, end), end) > t.maxRecords {
			margin /= 2
		}
		kept[lens] = o.windowsAround(margin, end)
	}
	return kept
}

// sizeWithin estimates how many real and reconstructed messages and reconstructed timer resets the track has within the time windows that
// the recording keeps.
func (t *messageTrack) sizeWithin(kept windows, end sim.Time) int {
	size := 0
	for _, m := range t.messages {
		if kept.contain(m.sentAt) {
			size++
		}
	}
	for _, s := range t.skippedChecks {
		size += s.sizeWithin(kept, end)
	}
	return size
}

// omissions returns the gaps between the time windows that the recording keeps. The first window begins at the start, and the last ends at
// the end.
func (o *Observer) omissions(kept map[film.Lens]windows) []film.Omission {
	var all []film.Omission
	for _, lens := range allLenses() {
		ws := kept[lens]
		for i := 1; i < len(ws); i++ {
			all = append(all, film.Omission{Lens: lens, From: o.seconds(ws[i-1].to), To: o.seconds(ws[i].from)})
		}
	}
	return all
}
