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
// rename, has either its old or its new content. Syncing any file commits the journal. /run, /dev, /proc and /sys are
// empty after each boot. Leaves out: the time that writeback takes, and the loss of the last lines of a container's
// log.
//
// Writeback schedules no events. Its effect is computed lazily, at the next write or power loss.

const (
	expires = 30 * time.Second // Linux default: vm.dirty_expire_centisecs 3000
	// writebackInterval is how often the flusher writes back expired data (vm.dirty_writeback_centisecs 500) and the
	// journal commits (commit=5). As a simplification, both happen at the same instants, counted from boot.
	wakes = 5 * time.Second
)

// writeMode describes how a file is written.
type writing uint8

const (
	anew     writing = iota // the file is truncated first
	appended                // data is appended, or the file is new
	atOnce                  // the write is durable immediately
)

// dirtyState tracks a file's data that has not been written to disk yet.
type dirt struct {
	due   due
	since time.Duration // machine run time at which the file became dirty
}

// flushTrigger is what will cause a file's dirty data to be written to disk.
type due uint8

const (
	written  due = iota // the data is already on disk
	expiry              // the flusher writes the data once it has expired
	ordering            // the data is written before the next journal commit
)

// journal holds the directory changes that the file system has not committed yet.
type journal struct {
	changes   []change
	committed time.Duration // changes before this run time were committed by an explicit sync
}

// journalEntry records a change to the directory entry of a file or log, so that it can be undone.
type change struct {
	at    time.Duration
	path  string
	file  *file // the file previously at path; nil if there was none
	ofLog bool
	log   *Log
}

// runTime returns how long the machine has run since it was powered on, excluding time spent frozen.
func (m *Machine) ran() time.Duration {
	until := m.dc.kernel.Now()
	if m.frozen {
		until = m.frozenAt
	}
	return until.Sub(m.bootTime) - m.stood
}

// committedUntil returns the machine run time before which all changes have been committed to the journal.
func (d *Disk) committed() time.Duration {
	return max(d.machine.ran().Truncate(wakes), d.journal.committed)
}

// expired reports whether the flusher has written back data that became dirty at the given run time.
func (d *Disk) expired(since time.Duration) bool {
	return since+expires <= d.machine.ran().Truncate(wakes) && !d.machine.dc.kernel.Broken("write-back")
}

// addJournalEntry records a path's previous state, to be restored if power is lost before the journal commits.
func (d *Disk) note(c change) {
	if !d.machine.up {
		return
	}
	j := &d.journal
	if n := len(j.changes); n > 0 && j.changes[n-1].at < d.committed() {
		clear(j.changes)
		j.changes = j.changes[:0]
	}
	c.at = d.machine.ran()
	j.changes = append(j.changes, c)
}

// markDirty updates a file's dirty state. It must be called before the content changes.
func (d *Disk) soil(f *file, how writing) {
	d.writeBack(f)
	if how == anew {
		f.dirt = dirt{ordering, d.machine.ran()}
	} else if f.dirt.due == written {
		f.dirt = dirt{expiry, d.machine.ran()}
	}
}

// writeBack marks the file clean if Linux would have written it back by now.
func (d *Disk) writeBack(f *file) {
	if f.dirt.due == expiry && d.expired(f.dirt.since) || f.dirt.due == ordering && f.dirt.since < d.committed() {
		f.clean()
	}
}

// commitPath drops the journal entries for path, so that a power loss does not roll it back.
func (d *Disk) forget(path string) {
	d.journal.changes = slices.DeleteFunc(d.journal.changes, func(c change) bool { return c.path == path })
}

// markClean records that the file's current content is on disk.
func (f *file) clean() { f.synced, f.dirt = f.content, dirt{} }

// Sync makes a file's current content durable and commits the journal; for a directory it only commits the journal.
// done is called in scope s when the sync completes, with ErrNotExist if the path does not exist.
func (d *Disk) Sync(path string, s *sim.Scope, done func(error)) {
	if l := d.logs[path]; l != nil {
		l.Sync(s, func() { done(nil) })
		return
	}
	f := d.files[path]
	if f == nil && !d.IsDir(path) {
		s.After(0, "sync", func() { done(ErrNotExist) })
		return
	}
	sync := d.begin(s)
	sync.confirmed = done
	if f != nil {
		sync.file = f
		sync.content = f.content
		sync.writes = f.writes
	}
}

// SyncSystem makes everything on the disk durable, like sync(2), and then calls done in scope s.
func (d *Disk) SyncSystem(s *sim.Scope, done func()) {
	sync := d.begin(s)
	sync.all, sync.done = true, done
}

// SyncAll makes everything on the disk durable immediately. It is used by a clean shutdown.
func (d *Disk) SyncAll() {
	for _, f := range d.files { // any order: each file is marked clean independently
		f.clean()
	}
	for _, l := range d.logs { // any order: each log is marked synced independently
		l.synced = l.length
	}
	d.journal.changes = nil
}

// pendingSync is a sync in progress, of a file, a log or the whole disk. Values are recycled.
type fsync struct {
	disk    *Disk
	began   time.Duration // machine run time at which the sync started
	file    *file
	content Content // the file's content when the sync started
	writes  uint32  // the file's write count when the sync started
	log     *Log
	records int // the log's length when the sync started
	drops   int
	all     bool

	scope     *sim.Scope // the scope in which the callback runs
	done      func()
	confirmed func(error) // the callback of a file sync, used instead of done
	next      *fsync      // next entry in the free list
}

// startSync queues a sync on the disk.
func (d *Disk) begin(s *sim.Scope) *fsync {
	f := d.free
	if f == nil {
		f = &fsync{disk: d}
	} else {
		d.free, f.next = f.next, nil
	}
	f.scope, f.began = s, d.machine.ran()
	d.machine.scope.AtRun(d.nextSync(), "fsync", f)
	return f
}

// Run completes the sync: it marks the data durable and runs the callback if its scope is still alive.
func (f *fsync) Run() {
	d := f.disk
	s := f.scope
	done := f.done
	confirmed := f.confirmed
	if confirmed != nil {
		d.journal.committed = max(d.journal.committed, f.began+1)
		done = func() { confirmed(nil) }
	}
	if f.file != nil {
		if f.file.writes == f.writes {
			f.file.clean()
		}
		f.file.synced = f.content
	}
	if f.log != nil && f.log.dropped == f.drops {
		f.log.synced, f.log.dirty = max(f.log.synced, f.records), f.began
	}
	if f.all {
		d.SyncAll()
	}
	*f = fsync{disk: d, next: d.free}
	d.free = f
	switch {
	case !s.Alive():
	case s.Frozen():
		s.After(0, "fsync", done)
	default:
		done()
	}
}

// nextSync reserves the disk for one more sync and returns when that sync completes.
func (d *Disk) nextSync() sim.Time {
	d.busyUntil = max(d.busyUntil, d.machine.dc.kernel.Now()).Add(d.drawSync())
	return d.busyUntil
}

// inMemory reports whether path is on an in-memory file system.
func inMemory(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return first == "run" || first == "dev" || first == "proc" || first == "sys" ||
		strings.HasPrefix(path, "/var/run/") || strings.HasPrefix(path, "/var/lock/")
}

// crash discards everything that would not survive a power loss.
func (d *Disk) crash() {
	d.busyUntil = 0
	d.watches = nil
	for _, c := range slices.Backward(d.journal.changes) {
		switch {
		case c.at < d.committed():
		case !c.ofLog:
			d.place(c.path, c.file)
		case c.log == nil:
			delete(d.logs, c.path)
		default:
			d.logs[c.path] = c.log
		}
	}
	for _, p := range slices.Clone(d.paths) {
		f := d.files[p]
		d.writeBack(f)
		if !f.installed && inMemory(p) {
			d.place(p, nil)
			continue
		}
		d.bytes -= ordinary(f.content)
		f.content = f.synced
		if f.content == nil {
			f.content = Bytes(nil)
		}
		d.bytes += ordinary(f.content)
		f.clean()
	}
	for _, l := range d.logs { // any order: each log is truncated independently
		l.writeBack()
		l.set(l.Records()[:l.synced])
	}
	d.journal = journal{}
}
