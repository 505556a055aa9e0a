package hardware

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim"
)

// ErrNoSpace is returned by a write to a full disk.
var ErrNoSpace = errors.New("no space left on device")

// ErrIsDir is returned by a write to the root directory.
var ErrIsDir = errors.New("is a directory")

// ErrNotExist is returned when a file does not exist.
var ErrNotExist = errors.New("no such file or directory")

// Content is the immutable content of a file. Files that only simulated programs read, such as snapshots and databases,
// may use types other than Bytes.
type Content interface{ Size() int64 }

// LiveContent is the content of a file that a running program keeps writing. It is built only when the file is read.
type LiveContent interface {
	Content
	Now() Content // returns the file's current content
}

// Bytes is the content of an ordinary file.
type Bytes []byte

// Size returns the length in bytes.
func (b Bytes) Size() int64 { return int64(len(b)) }

// LazyText is the content of an ordinary file whose text is generated on first read. Value is the structured form of
// the text, which lets readers skip parsing; it must not be modified.
type LazyText struct {
	Value any
	Text  func() []byte
	text  Bytes
}

// Size returns the length in bytes.
func (r *LazyText) Size() int64 { return int64(len(r.bytes())) }

func (r *LazyText) bytes() Bytes {
	if r.text == nil {
		r.text = r.Text()
	}
	return r.text
}

// Disk is a machine's disk. Writes are visible immediately, but survive a power loss only after a program has synced
// them or Linux has written them back (see writeback.go). Syncs are serialized.
type Disk struct {
	machine        *Machine
	fsync          time.Duration // median fsync latency without faults
	slowFsync      time.Duration // overrides the fsync latency if positive
	tail, slowTail *latencyTail  // latency tails of the normal and the slow disk
	full           bool
	usedBytes      int64 // total size of ordinary files
	fullSince      sim.Time
	fullCause      sim.EventID
	slowOutage     outage
	slowest        time.Duration // worst-case fsync latency during the most recent slowdown
	files          map[string]*file
	paths          []string // all file paths, sorted
	logs           map[string]*Log
	dirs           map[string]bool // directories that were created or emptied; others exist implicitly through their files
	busyUntil      sim.Time
	watches        []*diskWatch
	free           *pendingSync
	journal        journal
}

type file struct {
	content    Content
	synced     Content // the content that is durable; if nil, the file is empty after a power loss
	modified   sim.Time
	dirty      dirtyState
	writes     uint32
	executable bool // the file's executable bit
	installed  bool // the file was created before the machine's first boot
}

func (f *file) currentContent() Content {
	if live, ok := f.content.(LiveContent); ok {
		return live.Now()
	}
	return f.content
}

type diskWatch struct {
	dir   string
	scope *sim.Scope
	fn    func(path string)
}

func newDisk(m *Machine, fsync, p99 time.Duration) *Disk {
	return &Disk{machine: m, fsync: fsync, tail: newLatencyTail(fsync, p99), files: map[string]*file{}, logs: map[string]*Log{},
		dirs: map[string]bool{}}
}

// diskSize is the total capacity for ordinary files, in bytes. A heuristic: more than scripts write, but small enough
// to keep in the simulator's memory.
const diskSize = 128 << 20

// ordinarySize returns the length of Bytes content. Other content types do not count toward diskSize.
func ordinarySize(content Content) int64 {
	if b, ok := content.(Bytes); ok {
		return int64(len(b))
	}
	return 0
}

// Available returns the number of bytes still available for ordinary files.
func (d *Disk) Available() int64 {
	if d.full {
		return 0
	}
	return diskSize - d.usedBytes
}

// Used returns the total size of all files and logs, in bytes.
func (d *Disk) Used() (bytes int64) {
	for _, path := range slices.Concat(d.paths, d.logPaths("")) {
		bytes += d.Size(path)
	}
	return bytes
}

// Write truncates and rewrites a file, creating it if needed. It returns ErrNoSpace or ErrIsDir on failure.
func (d *Disk) Write(path string, content Content) error {
	return d.write(path, content, writeTruncate)
}

// Append is like Write, but treats the write as an append. content is the whole file, including its previous content.
func (d *Disk) Append(path string, content Content) error { return d.write(path, content, writeAppend) }

func (d *Disk) write(path string, content Content, how writeMode) error {
	switch {
	case path == "/":
		return ErrIsDir
	case d.full:
		return ErrNoSpace
	}
	f := d.files[path]
	grows := ordinarySize(content)
	if f != nil {
		grows -= ordinarySize(f.content)
	}
	if grows > 0 && d.usedBytes+grows > diskSize {
		return ErrNoSpace
	}
	if f == nil {
		f = &file{installed: d.machine.boots == 0}
		d.addJournalEntry(journalEntry{path: path})
		d.setFile(path, f)
		how = max(how, writeAppend)
	}
	d.markDirty(f, how)
	d.usedBytes += grows
	f.content, f.modified = content, d.machine.dc.kernel.Now()
	f.writes++
	if how == writeSync || !d.machine.up {
		f.markClean()
		d.commitPath(path)
	}
	d.notify(path)
	return nil
}

// setFile links f at path, or unlinks path if f is nil.
func (d *Disk) setFile(path string, f *file) {
	i, there := slices.BinarySearch(d.paths, path)
	if there {
		d.usedBytes -= ordinarySize(d.files[path].content)
	}
	switch {
	case f != nil:
		d.files[path] = f
		d.usedBytes += ordinarySize(f.content)
		if !there {
			d.paths = slices.Insert(d.paths, i, path)
		}
	case there:
		delete(d.files, path)
		d.paths = slices.Delete(d.paths, i, i+1)
	}
}

// WriteFile is like Write but takes a byte slice.
func (d *Disk) WriteFile(path string, data []byte) error { return d.Write(path, Bytes(data)) }

// WriteFileSync writes data and makes it durable immediately. It is meant for files that exist before a scenario
// starts.
func (d *Disk) WriteFileSync(path string, data []byte) error { return d.WriteSync(path, Bytes(data)) }

// WriteSync is like WriteFileSync but takes any Content.
func (d *Disk) WriteSync(path string, content Content) error {
	return d.write(path, content, writeSync)
}

// Read returns a file's content, or ErrNotExist.
func (d *Disk) Read(path string) (Content, error) {
	if f := d.files[path]; f != nil {
		return f.currentContent(), nil
	}
	return nil, ErrNotExist
}

// ReadFile returns the bytes of an ordinary file, or ErrNotExist.
func (d *Disk) ReadFile(path string) ([]byte, error) {
	content, err := d.Read(path)
	if err != nil {
		return nil, err
	}
	b, _ := BytesOf(content)
	return b, nil
}

// BytesOf returns the bytes of an ordinary file; ok is false for other content types.
func BytesOf(content Content) (data []byte, ok bool) {
	if r, ok := content.(*LazyText); ok {
		return r.bytes(), true
	}
	data, ok = content.(Bytes)
	return data, ok
}

// Exists reports whether a file, log or directory exists at path.
func (d *Disk) Exists(path string) bool {
	return d.files[path] != nil || d.logs[path] != nil || d.dirs[path] || len(d.List(path)) > 0
}

// List returns the paths of all files below dir, sorted.
func (d *Disk) List(dir string) []string {
	prefix := strings.TrimSuffix(dir, "/") + "/"
	i := sort.SearchStrings(d.paths, prefix)
	j := i
	for j < len(d.paths) && strings.HasPrefix(d.paths[j], prefix) {
		j++
	}
	return append([]string(nil), d.paths[i:j]...)
}

// Remove deletes a file or a directory tree, including logs. It reports whether anything was removed.
func (d *Disk) Remove(path string) bool {
	found := d.removeDirs(path)
	for _, p := range append(d.List(path), path) {
		if d.files[p] == nil {
			continue
		}
		found = true
		d.addJournalEntry(journalEntry{path: p, file: d.files[p]})
		d.setFile(p, nil)
		d.notify(p)
	}
	for _, p := range d.logPaths(path) {
		found = true
		d.addJournalEntry(journalEntry{path: p, isLog: true, log: d.logs[p]})
		delete(d.logs, p)
	}
	if found {
		d.keepParentDir(path)
	}
	return found
}

// Rename moves a file or a directory tree, including logs. It returns ErrNotExist if from does not exist.
func (d *Disk) Rename(from, to string) error {
	moved := false
	for _, p := range append(d.List(from), from) {
		f := d.files[p]
		if f == nil {
			continue
		}
		moved = true
		target := to + strings.TrimPrefix(p, from)
		old := d.files[target]
		d.Remove(p)
		d.addJournalEntry(journalEntry{path: target, file: old})
		d.setFile(target, f)
		if old != nil && f.dirty.trigger == flushOnExpiry {
			d.markDirty(f, writeTruncate)
		}
		d.notify(target)
	}
	for _, p := range d.logPaths(from) {
		moved = true
		target := to + strings.TrimPrefix(p, from)
		d.addJournalEntry(journalEntry{path: p, isLog: true, log: d.logs[p]})
		d.addJournalEntry(journalEntry{path: target, isLog: true, log: d.logs[target]})
		d.logs[target] = d.logs[p]
		delete(d.logs, p)
	}
	if !d.renameDirs(from, to) && !moved {
		return ErrNotExist
	}
	return nil
}

func (d *Disk) logPaths(path string) []string {
	var paths []string
	for p := range d.logs { // any order: the result is sorted afterward
		if p == path || strings.HasPrefix(p, strings.TrimSuffix(path, "/")+"/") {
			paths = append(paths, p)
		}
	}
	sort.Strings(paths)
	return paths
}

// syncLatency returns the current median and tail of the fsync latency.
func (d *Disk) syncLatency() (time.Duration, *latencyTail) {
	if d.slowFsync > 0 {
		return d.slowFsync, d.slowTail
	}
	return d.fsync, d.tail
}

// LongestSync returns the current worst-case fsync latency.
func (d *Disk) LongestSync() time.Duration {
	median, tail := d.syncLatency()
	return median + tail.longest()
}

// drawSync returns a random latency for one fsync.
func (d *Disk) drawSync() time.Duration {
	median, tail := d.syncLatency()
	if tail == nil {
		return median
	}
	return median + tail.draw(d.machine.dc.kernel.Rand("disk/"+d.machine.Name))
}

// Wait calls done in scope s after the latency of one fsync. It does not queue behind other syncs or delay them.
func (d *Disk) Wait(s *sim.Scope, done func()) { s.After(d.drawSync(), "fsync", done) }

// SetSlow sets the disk's fsync latency; 0 restores normal speed. If p99 is greater than fsync, latencies have a long
// tail with fsync as the median.
func (d *Disk) SetSlow(fsync, p99 time.Duration) {
	d.machine.dc.Wake()
	d.slowFsync, d.slowTail = fsync, newLatencyTail(fsync, p99)
	if max(fsync, p99) > d.fsync {
		d.slowest = d.LongestSync()
		d.slowOutage.begin(d.machine.dc.kernel)
	} else {
		d.slowOutage.end(d.machine.dc.kernel)
	}
}

// SlowCause returns the trace event that raised the fsync latency to atLeast or more at some point since the given
// time, or 0 if there is none.
func (d *Disk) SlowCause(atLeast time.Duration, since sim.Time) sim.EventID {
	if d.slowest < atLeast || d.slowOutage.until < since {
		return 0
	}
	return d.slowOutage.cause
}

// SetFull sets whether writes fail with ErrNoSpace.
func (d *Disk) SetFull(full bool) {
	k := d.machine.dc.kernel
	d.machine.dc.Wake()
	d.full = full
	d.fullSince = k.Now()
	d.fullCause = k.Cause()
}

// Full reports whether the disk is full.
func (d *Disk) Full() bool { return d.full }

// FullSince reports whether the disk is full, when that last changed, and the trace event that changed it.
func (d *Disk) FullSince() (full bool, since sim.Time, cause sim.EventID) {
	return d.full, d.fullSince, d.fullCause
}

// Wipe erases everything on the disk, simulating its loss.
func (d *Disk) Wipe() {
	d.machine.dc.Wake()
	defer clear(d.dirs)
	d.machine.logs, d.machine.exitErrors = nil, nil
	for _, p := range append([]string(nil), d.paths...) {
		d.Remove(p)
	}
	for _, p := range d.logPaths("") {
		d.logs[p].drop()
		delete(d.logs, p)
	}
	d.journal = journal{}
}

// Watch calls fn in scope s with the path of each file under dir that is written or removed, like inotify.
func (d *Disk) Watch(dir string, s *sim.Scope, fn func(path string)) (cancel func()) {
	w := &diskWatch{strings.TrimSuffix(dir, "/") + "/", s, fn}
	d.watches = append(d.watches, w)
	return func() { w.fn = nil }
}

func (d *Disk) notify(path string) {
	alive := d.watches[:0]
	for _, w := range d.watches {
		if w.fn == nil || !w.scope.Alive() {
			continue
		}
		alive = append(alive, w)
		if strings.HasPrefix(path, w.dir) {
			w.scope.After(0, "inotify", func() {
				if w.fn != nil {
					w.fn(path)
				}
			})
		}
	}
	clear(d.watches[len(alive):])
	d.watches = alive
}

// Size returns the size of a file or log in bytes.
func (d *Disk) Size(path string) int64 {
	if l := d.logs[path]; l != nil {
		return l.Allocated
	}
	if f := d.files[path]; f != nil {
		return f.currentContent().Size()
	}
	return 0
}

// OpenLog returns the log at path, creating it if needed. The directory entry is durable immediately.
func (d *Disk) OpenLog(path string) *Log {
	l := d.logs[path]
	if l == nil {
		l = &Log{disk: d}
		d.logs[path] = l
	}
	return l
}

// HasLog reports whether a log exists at path.
func (d *Disk) HasLog(path string) bool { return d.logs[path] != nil }
