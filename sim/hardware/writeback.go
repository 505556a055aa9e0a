package hardware

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Models what a power loss does to unsynced files, with ext4's defaults (Linux Documentation/admin-guide/sysctl/vm.rst,
// dirty_expire_centisecs and dirty_writeback_centisecs; Documentation/admin-guide/ext4.rst, commit, data=ordered,
// delalloc and auto_da_alloc): creations, removals and renames reach the journal within 5 s, but data reaches the disk
// only after 30 to 35 s, so a new file may be left empty. A file that is truncated and rewritten, or replaced by a
// rename, has either its old or its new content. Syncing any file commits the journal. New files in /run, /dev, /proc and /sys
// are gone after each boot. Leaves out: the time that writeback takes, and the loss of the last lines of a container's
// log.
//
// Writeback schedules no events. Its effect is computed lazily, at the next write or power loss.

const (
	dirtyDataExpiry = 30 * time.Second // Linux default: vm.dirty_expire_centisecs 3000
	// writebackInterval is how often the flusher writes back expired data (vm.dirty_writeback_centisecs 500) and the
	// journal commits (commit=5). As a simplification, both happen at the same instants, counted from boot.
	writebackInterval = 5 * time.Second
)

// writeMode describes how a file is written.
type writeMode uint8

const (
	writeTruncate writeMode = iota // the file is truncated first
	writeAppend                    // data is appended, or the file is new
	writeSync                      // the write is durable immediately
)

// fileDirtyState tracks a file's data that has not been written to disk yet.
type fileDirtyState struct {
	flushTrigger flushTrigger
	since        time.Duration // machine run time at which the file became dirty
}

// flushTrigger is what will cause a file's dirty data to be written to disk.
type flushTrigger uint8

const (
	flushNotNeeded flushTrigger = iota // the data is already on disk
	flushOnExpiry                      // the flusher writes the data once it has expired
	flushOnCommit                      // the data is written before the next journal commit
)

// journal holds the directory changes that the file system has not committed yet.
type journal struct {
	changes        []journalEntry
	committedUntil time.Duration // changes before this run time were committed by an explicit sync
}

// journalEntry records a change to the directory entry of a file or log, so that it can be undone.
type journalEntry struct {
	at    time.Duration
	path  string
	file  *file // the file previously at path; nil if there was none
	isLog bool
	log   *RecordLog
}

// uptimeExcludingFreezes returns how long the machine has run since it was powered on, excluding time spent frozen.
func (m *Machine) uptimeExcludingFreezes() time.Duration {
	until := m.datacenter.kernel.Now()
	if m.frozen {
		until = m.frozenAt
	}
	return until.Sub(m.bootTime) - m.totalFrozenDuration
}

// journalCommittedUntil returns the machine run time before which all changes have been committed to the journal.
func (d *Disk) journalCommittedUntil() time.Duration {
	return max(d.machine.uptimeExcludingFreezes().Truncate(writebackInterval), d.journal.committedUntil)
}

// isWrittenBack reports whether the flusher has written back data that became dirty at the given run time.
func (d *Disk) isWrittenBack(since time.Duration) bool {
	return since+dirtyDataExpiry <= d.machine.uptimeExcludingFreezes().Truncate(writebackInterval) && !d.machine.datacenter.kernel.Broken("write-back")
}

// addJournalEntry records a path's previous state, to be restored if power is lost before the journal commits.
func (d *Disk) addJournalEntry(c journalEntry) {
	if !d.machine.up {
		return
	}
	j := &d.journal
	if n := len(j.changes); n > 0 && j.changes[n-1].at < d.journalCommittedUntil() {
		clear(j.changes)
		j.changes = j.changes[:0]
	}
	c.at = d.machine.uptimeExcludingFreezes()
	j.changes = append(j.changes, c)
}

// markDirty updates a file's dirty state. It must be called before the content changes.
func (d *Disk) markDirty(f *file, how writeMode) {
	d.writeBack(f)
	if how == writeTruncate {
		f.dirty = fileDirtyState{flushOnCommit, d.machine.uptimeExcludingFreezes()}
	} else if f.dirty.flushTrigger == flushNotNeeded {
		f.dirty = fileDirtyState{flushOnExpiry, d.machine.uptimeExcludingFreezes()}
	}
}

// writeBack marks the file clean if Linux would have written it back by now.
func (d *Disk) writeBack(f *file) {
	if f.dirty.flushTrigger == flushOnExpiry && d.isWrittenBack(f.dirty.since) || f.dirty.flushTrigger == flushOnCommit && f.dirty.since < d.journalCommittedUntil() {
		f.markClean()
	}
}

// commitPath drops the journal entries for path, so that a power loss does not roll it back.
func (d *Disk) commitPath(path string) {
	d.journal.changes = slices.DeleteFunc(d.journal.changes, func(c journalEntry) bool { return c.path == path })
}

// markClean records that the file's current content is on disk.
func (f *file) markClean() { f.durableContent, f.dirty = f.content, fileDirtyState{} }

// Sync makes a file's current content durable and commits the journal; for a directory it only commits the journal.
// done is called in scope s when the sync completes, with ErrNotExist if the path does not exist.
func (d *Disk) Sync(path string, s *sim.Scope, done func(error)) {
	if l := d.logs[path]; l != nil {
		l.Sync(s, func() { done(nil) })
		return
	}
	f := d.fileFollowingSymlinks(path)
	if f == nil && !d.IsDir(path) {
		s.After(0, "sync", func() { done(ErrNotExist) })
		return
	}
	sync := d.startSync(s)
	sync.onFileSynced = done
	if f != nil {
		sync.file = f
		sync.content = f.content
		sync.fileWriteCount = f.writeCount
	}
}

// SyncAllWithLatency makes everything on the disk durable, like sync(2), and then calls done in scope s.
func (d *Disk) SyncAllWithLatency(s *sim.Scope, done func()) {
	sync := d.startSync(s)
	sync.wholeDisk, sync.done = true, done
}

// SyncAll makes everything on the disk durable immediately. It is used by a clean shutdown.
func (d *Disk) SyncAll() {
	for _, f := range d.files { // any order: each file is marked clean independently
		f.markClean()
	}
	for _, l := range d.logs { // any order: each log is marked synced independently
		l.syncedRecords = l.length
	}
	d.journal.changes = nil
}

// pendingSync is a sync in progress, of a file, a log or the whole disk. Values are recycled.
type pendingSync struct {
	disk           *Disk
	uptimeAtStart  time.Duration // machine run time at which the sync started
	file           *file
	content        FileContent // the file's content when the sync started
	fileWriteCount uint32      // the file's write count when the sync started
	log            *RecordLog
	logLength      int // the log's length when the sync started
	logGeneration  int
	wholeDisk      bool

	scope        *sim.Scope // the scope in which the callback runs
	done         func()
	onFileSynced func(error)  // the callback of a file sync, used instead of done
	next         *pendingSync // next entry in the free list
}

// startSync queues a sync on the disk.
func (d *Disk) startSync(s *sim.Scope) *pendingSync {
	f := d.pendingSyncFreeList
	if f == nil {
		f = &pendingSync{disk: d}
	} else {
		d.pendingSyncFreeList, f.next = f.next, nil
	}
	f.scope, f.uptimeAtStart = s, d.machine.uptimeExcludingFreezes()
	d.machine.scope.ScheduleRunnerAt(d.reserveNextSync(), "fsync", f)
	return f
}

// Run completes the sync: it marks the data durable and runs the callback if its scope is still alive.
func (p *pendingSync) Run() {
	d := p.disk
	s := p.scope
	done := p.done
	onFileSynced := p.onFileSynced
	if onFileSynced != nil {
		d.journal.committedUntil = max(d.journal.committedUntil, p.uptimeAtStart+1)
		done = func() { onFileSynced(nil) }
	}
	if p.file != nil {
		if p.file.writeCount == p.fileWriteCount {
			p.file.markClean()
		}
		p.file.durableContent = p.content
	}
	if p.log != nil && p.log.generation == p.logGeneration {
		p.log.syncedRecords, p.log.dirtySince = max(p.log.syncedRecords, p.logLength), p.uptimeAtStart
	}
	if p.wholeDisk {
		d.SyncAll()
	}
	*p = pendingSync{disk: d, next: d.pendingSyncFreeList}
	d.pendingSyncFreeList = p
	switch {
	case !s.Alive():
	case s.Frozen():
		s.After(0, "fsync", done)
	default:
		done()
	}
}

// reserveNextSync reserves the disk for one more sync and returns when that sync completes.
func (d *Disk) reserveNextSync() sim.Time {
	d.busyUntil = max(d.busyUntil, d.machine.datacenter.kernel.Now()).Add(d.randomFsyncLatency())
	return d.busyUntil
}

// BusyFor returns how long the syncs that have begun or are queued will still take. SetSlow does not affect them.
func (d *Disk) BusyFor() time.Duration {
	return max(d.busyUntil.Sub(d.machine.datacenter.kernel.Now()), 0)
}

// isOnTmpfs reports whether path is on an in-memory file system.
func isOnTmpfs(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return first == "run" || first == "dev" || first == "proc" || first == "sys" ||
		strings.HasPrefix(path, "/var/run/") || strings.HasPrefix(path, "/var/lock/")
}

// discardUnsyncedData discards everything that would not survive a power loss, including the files of the given mounts.
func (d *Disk) discardUnsyncedData(mounts []tmpfsMount) {
	d.busyUntil = 0
	d.watches = nil
	for _, c := range slices.Backward(d.journal.changes) {
		switch {
		case c.at < d.journalCommittedUntil():
		case !c.isLog:
			d.setFile(c.path, c.file)
		case c.log == nil:
			delete(d.logs, c.path)
		default:
			d.logs[c.path] = c.log
		}
	}
	d.discardTmpfsFiles(mounts)
	for _, p := range slices.Clone(d.paths) {
		f := d.files[p]
		d.writeBack(f)
		if !f.preinstalled && isOnTmpfs(p) {
			d.setFile(p, nil)
			continue
		}
		d.updateSpaceUsage(f.content, nil)
		f.content = f.durableContent
		if f.content == nil {
			f.content = FileBytes(nil)
		}
		d.updateSpaceUsage(nil, f.content)
		f.markClean()
	}
	for _, l := range d.logs { // any order: each log is truncated independently
		l.writeBack()
		l.setRecords(l.Records()[:l.syncedRecords])
	}
	d.journal = journal{}
	d.spaceChanged()
}
