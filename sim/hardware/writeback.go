package hardware

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Models what a power cut leaves of files that no program has synced, with ext4's defaults (Linux
// Documentation/admin-guide/sysctl/vm.rst, dirty_expire_centisecs and dirty_writeback_centisecs;
// Documentation/admin-guide/ext4.rst, commit, data=ordered, delalloc and auto_da_alloc): new, removed and renamed files
// are in the journal after 5 s at most, and their data is on the disk after 30 to 35 s, so that a new file may be
// empty. A file that is emptied and written again, or that replaces another one by its name, is the old or the new one.
// A sync of any file commits the journal. /run, /dev, /proc and /sys are empty after each boot. Leaves out: how long
// writing back takes, and that the last lines of a container's log are lost.
//
// Nothing of this is an event: what Linux would have done by now is found out at the next write, or at the power cut.

const (
	expires = 30 * time.Second // vm.dirty_expire_centisecs 3000
	// wakes is how often the flusher looks for what has expired (vm.dirty_writeback_centisecs 500), and the journal
	// commits (commit=5). chosen: both at the same time, counted from the machine's start.
	wakes = 5 * time.Second
)

// writing is how a file is written.
type writing uint8

const (
	anew     writing = iota // emptied before
	appended                // more than there was, or the file is new
	atOnce                  // and synced
)

// dirt is what a file holds that is not on the disk.
type dirt struct {
	due   due
	since time.Duration // the machine had run
}

// due is what brings it there.
type due uint8

const (
	written  due = iota // it is there
	expiry              // the flusher, once it has expired
	ordering            // the journal's next commit, before which it has to be there
)

// journal is what the file system has yet to commit.
type journal struct {
	changes   []change
	committed time.Duration // what was done before that is, because a program has synced a file
}

// change is one of the names of files, or of logs.
type change struct {
	at    time.Duration
	path  string
	file  *file // that had the name before; nil: none
	ofLog bool
	log   *Log
}

// ran returns how long the machine has run since it was switched on.
func (m *Machine) ran() time.Duration {
	until := m.dc.kernel.Now()
	if m.frozen {
		until = m.frozenAt
	}
	return until.Sub(m.bootTime) - m.stood
}

// committed returns before when what was done is in the journal.
func (d *Disk) committed() time.Duration {
	return max(d.machine.ran().Truncate(wakes), d.journal.committed)
}

// expired reports whether the flusher has written back what is dirty since then.
func (d *Disk) expired(since time.Duration) bool {
	return since+expires <= d.machine.ran().Truncate(wakes) && !d.machine.dc.kernel.Broken("write-back")
}

// note keeps who had a name, for a power cut before the journal commits.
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

// soil is called before a file's content changes.
func (d *Disk) soil(f *file, how writing) {
	d.writeBack(f)
	if how == anew {
		f.dirt = dirt{ordering, d.machine.ran()}
	} else if f.dirt.due == written {
		f.dirt = dirt{expiry, d.machine.ran()}
	}
}

// writeBack does what Linux has done by now.
func (d *Disk) writeBack(f *file) {
	if f.dirt.due == expiry && d.expired(f.dirt.since) || f.dirt.due == ordering && f.dirt.since < d.committed() {
		f.clean()
	}
}

// forget leaves a name as it is after a power cut.
func (d *Disk) forget(path string) {
	d.journal.changes = slices.DeleteFunc(d.journal.changes, func(c change) bool { return c.path == path })
}

// clean notes that what a file holds is on the disk.
func (f *file) clean() { f.synced, f.dirt = f.content, dirt{} }

// Sync makes what a file holds now survive a power cut, and the names of all files; of a directory only these. done is
// called in scope s when the disk has confirmed it. Errors: ErrNotExist.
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

// SyncSystem makes everything on the disk survive, as sync(2) does; done is called in scope s when that is so.
func (d *Disk) SyncSystem(s *sim.Scope, done func()) {
	sync := d.begin(s)
	sync.all, sync.done = true, done
}

// SyncAll makes everything on the disk survive, at once; a clean shutdown does it.
func (d *Disk) SyncAll() {
	for _, f := range d.files { // any order: each file by itself
		f.clean()
	}
	for _, l := range d.logs { // any order: each log by itself
		l.synced = l.length
	}
	d.journal.changes = nil
}

// fsync is one sync under way, of a file, a log or all that there is. It is recycled.
type fsync struct {
	disk    *Disk
	began   time.Duration // the machine had run
	file    *file
	content Content // of the file when the sync began
	writes  uint32  // of it until then
	log     *Log
	records int // of the log when the sync began
	drops   int
	all     bool

	scope     *sim.Scope // that the caller is told in
	done      func()
	confirmed func(error) // instead of done
	next      *fsync      // free
}

// begin has the disk do one more sync.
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

// Run ends the sync: what it was asked for is safe, and the caller is told if its scope still lives.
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

// nextSync returns when a sync asked for now is finished.
func (d *Disk) nextSync() sim.Time {
	d.busyUntil = max(d.busyUntil, d.machine.dc.kernel.Now()).Add(d.drawSync())
	return d.busyUntil
}

// inMemory reports whether a file is in a directory that Linux keeps in memory.
func inMemory(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return first == "run" || first == "dev" || first == "proc" || first == "sys" ||
		strings.HasPrefix(path, "/var/run/") || strings.HasPrefix(path, "/var/lock/")
}

// crash leaves on the disk what a power cut does.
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
	for _, l := range d.logs { // any order: each log by itself
		l.writeBack()
		l.set(l.Records()[:l.synced])
	}
	d.journal = journal{}
}
