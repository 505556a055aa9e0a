package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Log is a file that records are appended to: a write-ahead log. Records are immutable.
type Log struct {
	Allocated int64 // bytes that were taken for it in advance

	disk    *Disk
	parts   [][]any // of logPart records or what Replace gave: a log grows long, and growing moves none of it
	spare   [][]any // parts that Release has emptied
	length  int
	synced  int
	dirty   time.Duration // how long the machine had run when the first record came that is not synced
	dropped int           // counts drops, so that a sync that was under way does not resurrect
}

const logPart = 512

// Append adds a record; it survives a power cut once a Sync that began after it is done, or Linux has written it back.
// Errors: ErrNoSpace.
func (l *Log) Append(record any) error {
	if l.disk.full {
		return ErrNoSpace
	}
	l.writeBack()
	if l.synced == l.length {
		l.dirty = l.disk.machine.ran()
	}
	last := len(l.parts) - 1
	if last < 0 || len(l.parts[last]) == cap(l.parts[last]) {
		l.parts = append(l.parts, l.newPart())
		last++
	}
	l.parts[last] = append(l.parts[last], record)
	l.length++
	return nil
}

func (l *Log) newPart() []any {
	last := len(l.spare) - 1
	if last < 0 {
		return make([]any, 0, logPart)
	}
	part := l.spare[last]
	l.spare = l.spare[:last]
	return part
}

// writeBack does what Linux has done by now.
func (l *Log) writeBack() {
	if l.synced < l.length && l.disk.expired(l.dirty) {
		l.synced = l.length
	}
}

// Sync makes all records that are there now survive a crash, then calls done in scope s.
func (l *Log) Sync(s *sim.Scope, done func()) {
	sync := l.disk.begin(s)
	sync.log = l
	sync.records = l.length
	sync.drops = l.dropped
	sync.done = done
}

// Records returns what the log holds now.
func (l *Log) Records() []any { return slices.Concat(l.parts...) }

func (l *Log) set(records []any) {
	l.parts, l.length = [][]any{slices.Clip(records)}, len(records)
}

// Release lets go of records that are not needed any more, as a program does that writes a new segment and removes the
// old ones. needed is asked for each, the newest first. What is left counts as synced: call it when everything is.
func (l *Log) Release(needed func(record any) bool) {
	l.dropped++
	l.length = 0
	for i, part := range slices.Backward(l.parts) {
		for j, record := range slices.Backward(part) {
			if !needed(record) {
				part[j] = nil
			}
		}
		l.parts[i] = slices.DeleteFunc(part, func(record any) bool { return record == nil })
		l.length += len(l.parts[i])
	}
	l.parts = slices.DeleteFunc(l.parts, func(part []any) bool {
		if len(part) == 0 && cap(part) == logPart {
			l.spare = append(l.spare, part)
		}
		return len(part) == 0
	})
	l.synced = l.length
}

// Replace sets the whole content. It counts as synced as far as the old content was: give it only what was synced
// before.
func (l *Log) Replace(records []any) {
	l.dropped++
	l.set(records)
	l.synced = l.length
}

func (l *Log) drop() {
	l.dropped++
	l.parts = nil
	l.spare = nil
	l.length = 0
	l.synced = 0
}
