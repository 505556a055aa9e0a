package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// RecordLog is an append-only file of immutable records, such as a write-ahead log.
type RecordLog struct {
	PreallocatedBytes int64 // bytes preallocated for the log

	disk          *Disk
	mode          FileMode
	chunks        [][]any // records in chunks of logChunkSize (or as passed to Replace), so that growth never copies
	freeChunks    [][]any // chunks emptied by DiscardUnneeded, kept for reuse
	length        int
	syncedRecords int
	dirtySince    time.Duration // machine run time at which the oldest unsynced record was appended
	generation    int           // incremented when records are dropped, which invalidates syncs in flight
}

const logChunkSize = 512

// Append adds a record. The record survives a power loss once a later Sync completes or Linux has written it back.
// Append returns ErrNoSpace if the disk is full.
func (l *RecordLog) Append(record any) error {
	if l.disk.full {
		return ErrNoSpace
	}
	l.writeBack()
	if l.syncedRecords == l.length {
		l.dirtySince = l.disk.machine.uptimeExcludingFreezes()
	}
	last := len(l.chunks) - 1
	if last < 0 || len(l.chunks[last]) == cap(l.chunks[last]) {
		l.chunks = append(l.chunks, l.newChunk())
		last++
	}
	l.chunks[last] = append(l.chunks[last], record)
	l.length++
	return nil
}

func (l *RecordLog) newChunk() []any {
	last := len(l.freeChunks) - 1
	if last < 0 {
		return make([]any, 0, logChunkSize)
	}
	part := l.freeChunks[last]
	l.freeChunks = l.freeChunks[:last]
	return part
}

// writeBack marks the records as synced if Linux would have written them back by now.
func (l *RecordLog) writeBack() {
	if l.syncedRecords < l.length && l.disk.isWrittenBack(l.dirtySince) {
		l.syncedRecords = l.length
	}
}

// Sync makes all current records durable and then calls done in scope s.
func (l *RecordLog) Sync(s *sim.Scope, done func()) {
	sync := l.disk.startSync(s)
	sync.log = l
	sync.logLength = l.length
	sync.logGeneration = l.generation
	sync.done = done
}

// Records returns the log's current records.
func (l *RecordLog) Records() []any { return slices.Concat(l.chunks...) }

func (l *RecordLog) setRecords(records []any) {
	l.chunks, l.length = [][]any{slices.Clip(records)}, len(records)
}

// DiscardUnneeded discards records that are no longer needed, like a program that starts a new segment and deletes the old
// ones. It calls needed for each record, newest first. The remaining records count as synced, so call it only when they
// are.
func (l *RecordLog) DiscardUnneeded(needed func(record any) bool) {
	l.generation++
	l.length = 0
	for i, part := range slices.Backward(l.chunks) {
		for j, record := range slices.Backward(part) {
			if !needed(record) {
				part[j] = nil
			}
		}
		l.chunks[i] = slices.DeleteFunc(part, func(record any) bool { return record == nil })
		l.length += len(l.chunks[i])
	}
	l.chunks = slices.DeleteFunc(l.chunks, func(part []any) bool {
		if len(part) == 0 && cap(part) == logChunkSize {
			l.freeChunks = append(l.freeChunks, part)
		}
		return len(part) == 0
	})
	l.syncedRecords = l.length
}

// Replace replaces all records. The new records count as synced, so pass only records that were already synced.
func (l *RecordLog) Replace(records []any) {
	l.generation++
	l.setRecords(records)
	l.syncedRecords = l.length
}

func (l *RecordLog) dropAllRecords() {
	l.generation++
	l.chunks = nil
	l.freeChunks = nil
	l.length = 0
	l.syncedRecords = 0
}
