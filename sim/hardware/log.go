package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Log is an append-only file of immutable records, such as a write-ahead log.
type Log struct {
	Allocated int64 // bytes preallocated for the log

	disk    *Disk
	parts   [][]any // records in chunks of logChunkSize (or as passed to Replace), so that growth never copies
	spare   [][]any // chunks emptied by Release, kept for reuse
	length  int
	synced  int
	dirty   time.Duration // machine run time at which the oldest unsynced record was appended
	dropped int           // incremented when records are dropped, which invalidates syncs in flight
}

const logPart = 512

// Append adds a record. The record survives a power loss once a later Sync completes or Linux has written it back.
// Append returns ErrNoSpace if the disk is full.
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

// writeBack marks the records as synced if Linux would have written them back by now.
func (l *Log) writeBack() {
	if l.synced < l.length && l.disk.expired(l.dirty) {
		l.synced = l.length
	}
}

// Sync makes all current records durable and then calls done in scope s.
func (l *Log) Sync(s *sim.Scope, done func()) {
	sync := l.disk.begin(s)
	sync.log = l
	sync.records = l.length
	sync.drops = l.dropped
	sync.done = done
}

// Records returns the log's current records.
func (l *Log) Records() []any { return slices.Concat(l.parts...) }

func (l *Log) set(records []any) {
	l.parts, l.length = [][]any{slices.Clip(records)}, len(records)
}

// Release discards records that are no longer needed, like a program that starts a new segment and deletes the old
// ones. It calls needed for each record, newest first. The remaining records count as synced, so call it only when they
// are.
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

// Replace replaces all records. The new records count as synced, so pass only records that were already synced.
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
