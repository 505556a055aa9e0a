package hardware

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim"
)

// ErrNoSpace is what a write to a full disk returns.
var ErrNoSpace = errors.New("no space left on device")

// ErrIsDir is what a write to the root directory returns.
var ErrIsDir = errors.New("is a directory")

// ErrNotExist is what reading a file that is not there returns.
var ErrNotExist = errors.New("no such file or directory")

// Content is what a file holds; it is immutable. Files that only programs of the simulation read may hold something
// other than Bytes: a snapshot, a database.
type Content interface{ Size() int64 }

// Live is the content of a file that a running program goes on writing, put together only when somebody reads it.
type Live interface {
	Content
	Now() Content // what the file holds at this moment
}

// Bytes is the content of an ordinary file.
type Bytes []byte

// Size returns the length in bytes.
func (b Bytes) Size() int64 { return int64(len(b)) }

// Rendered is an ordinary file whose text is put together when somebody first reads it. Of is what the text says, for
// whoever would only take it apart again; it must not change.
type Rendered struct {
	Of   any
	Text func() []byte
	text Bytes
}

// Size returns the length in bytes.
func (r *Rendered) Size() int64 { return int64(len(r.bytes())) }

func (r *Rendered) bytes() Bytes {
	if r.text == nil {
		r.text = r.Text()
	}
	return r.text
}

// Disk is a machine's disk. What is written is visible at once, and survives a power cut once a program has synced it
// or Linux has written it back (writeback.go). Syncs are done one after the other.
type Disk struct {
	machine        *Machine
	fsync          time.Duration // without faults
	slow           time.Duration // instead of fsync, if > 0
	tail, slowTail *tail         // of the two
	full           bool
	bytes          int64 // that ordinary files take
	fullSince      sim.Time
	fullCause      sim.EventID
	slowed         loss
	slowest        time.Duration // what it was slowed to last
	files          map[string]*file
	paths          []string // sorted
	logs           map[string]*Log
	dirs           map[string]bool // made, or emptied; others are where files lie
	busyUntil      sim.Time
	watches        []*diskWatch
	free           *fsync
	journal        journal
}

type file struct {
	content   Content
	synced    Content // nil: none, the file is empty after a power cut
	at        sim.Time
	dirt      dirt
	writes    uint32
	runs      bool // its mode lets it be executed
	installed bool // before the machine first ran
}

func (f *file) now() Content {
	if live, ok := f.content.(Live); ok {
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
	return &Disk{machine: m, fsync: fsync, tail: newTail(fsync, p99), files: map[string]*file{}, logs: map[string]*Log{},
		dirs: map[string]bool{}}
}

// diskSize is what the ordinary files of a disk may take together, in bytes. chosen: more than scripts write, and
// little enough for the memory of the simulation, in which they lie.
const diskSize = 128 << 20

// ordinary returns the length of a file's bytes; what only programs of the simulation read takes none.
func ordinary(content Content) int64 {
	if b, ok := content.(Bytes); ok {
		return int64(len(b))
	}
	return 0
}

// Room returns how many bytes ordinary files may still take.
func (d *Disk) Room() int64 {
	if d.full {
		return 0
	}
	return diskSize - d.bytes
}

// Used returns how many bytes all files and logs take.
func (d *Disk) Used() (bytes int64) {
	for _, path := range slices.Concat(d.paths, d.logPaths("")) {
		bytes += d.Size(path)
	}
	return bytes
}

// Write sets a file's content, creating it if needed: it is emptied and written anew. Errors: ErrNoSpace, ErrIsDir.
func (d *Disk) Write(path string, content Content) error { return d.write(path, content, anew) }

// Append is Write for a content that is what the file holds, and more.
func (d *Disk) Append(path string, content Content) error { return d.write(path, content, appended) }

func (d *Disk) write(path string, content Content, how writing) error {
	switch {
	case path == "/":
		return ErrIsDir
	case d.full:
		return ErrNoSpace
	}
	f := d.files[path]
	grows := ordinary(content)
	if f != nil {
		grows -= ordinary(f.content)
	}
	if grows > 0 && d.bytes+grows > diskSize {
		return ErrNoSpace
	}
	if f == nil {
		f = &file{installed: d.machine.boots == 0}
		d.note(change{path: path})
		d.place(path, f)
		how = max(how, appended)
	}
	d.soil(f, how)
	d.bytes += grows
	f.content, f.at = content, d.machine.dc.kernel.Now()
	f.writes++
	if how == atOnce || !d.machine.up {
		f.clean()
		d.forget(path)
	}
	d.notify(path)
	return nil
}

// place gives a name to a file, or takes it away from the one that has it if f is nil.
func (d *Disk) place(path string, f *file) {
	i, there := slices.BinarySearch(d.paths, path)
	if there {
		d.bytes -= ordinary(d.files[path].content)
	}
	switch {
	case f != nil:
		d.files[path] = f
		d.bytes += ordinary(f.content)
		if !there {
			d.paths = slices.Insert(d.paths, i, path)
		}
	case there:
		delete(d.files, path)
		d.paths = slices.Delete(d.paths, i, i+1)
	}
}

// WriteFile is Write for bytes.
func (d *Disk) WriteFile(path string, data []byte) error { return d.Write(path, Bytes(data)) }

// WriteFileSync writes bytes that count as synced at once: what was put there before the story begins.
func (d *Disk) WriteFileSync(path string, data []byte) error { return d.WriteSync(path, Bytes(data)) }

// WriteSync is WriteFileSync for any content.
func (d *Disk) WriteSync(path string, content Content) error { return d.write(path, content, atOnce) }

// Read returns a file's content. Errors: ErrNotExist.
func (d *Disk) Read(path string) (Content, error) {
	if f := d.files[path]; f != nil {
		return f.now(), nil
	}
	return nil, ErrNotExist
}

// ReadFile returns the bytes of an ordinary file. Errors: ErrNotExist.
func (d *Disk) ReadFile(path string) ([]byte, error) {
	content, err := d.Read(path)
	if err != nil {
		return nil, err
	}
	b, _ := BytesOf(content)
	return b, nil
}

// BytesOf returns the bytes of an ordinary file; ok is false for other contents.
func BytesOf(content Content) (data []byte, ok bool) {
	if r, ok := content.(*Rendered); ok {
		return r.bytes(), true
	}
	data, ok = content.(Bytes)
	return data, ok
}

// Exists reports whether there is a file or a directory of that path.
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

// Remove deletes a file, or everything below a directory, logs included. It reports whether there was anything.
func (d *Disk) Remove(path string) bool {
	found := d.removeDirs(path)
	for _, p := range append(d.List(path), path) {
		if d.files[p] == nil {
			continue
		}
		found = true
		d.note(change{path: p, file: d.files[p]})
		d.place(p, nil)
		d.notify(p)
	}
	for _, p := range d.logPaths(path) {
		found = true
		d.note(change{path: p, ofLog: true, log: d.logs[p]})
		delete(d.logs, p)
	}
	if found {
		d.emptied(path)
	}
	return found
}

// Rename moves a file, or everything below a directory, logs included. Errors: ErrNotExist.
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
		d.note(change{path: target, file: old})
		d.place(target, f)
		if old != nil && f.dirt.due == expiry {
			d.soil(f, anew)
		}
		d.notify(target)
	}
	for _, p := range d.logPaths(from) {
		moved = true
		target := to + strings.TrimPrefix(p, from)
		d.note(change{path: p, ofLog: true, log: d.logs[p]})
		d.note(change{path: target, ofLog: true, log: d.logs[target]})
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
	for p := range d.logs { // any order: sorted below
		if p == path || strings.HasPrefix(p, strings.TrimSuffix(path, "/")+"/") {
			paths = append(paths, p)
		}
	}
	sort.Strings(paths)
	return paths
}

// speed returns the median and the tail of a sync now.
func (d *Disk) speed() (time.Duration, *tail) {
	if d.slow > 0 {
		return d.slow, d.slowTail
	}
	return d.fsync, d.tail
}

// LongestSync returns how long a sync takes now at most.
func (d *Disk) LongestSync() time.Duration {
	median, tail := d.speed()
	return median + tail.longest()
}

// drawSync draws how long one sync takes.
func (d *Disk) drawSync() time.Duration {
	median, tail := d.speed()
	if tail == nil {
		return median
	}
	return median + tail.draw(d.machine.dc.kernel.Rand("disk/"+d.machine.Name))
}

// Wait calls done in scope s after the time of one sync. Other syncs neither wait for it nor hold it up.
func (d *Disk) Wait(s *sim.Scope, done func()) { s.After(d.drawSync(), "fsync", done) }

// SetSlow makes each sync take that long; 0 ends it. With a p99 above it, that time is the median of a long tail.
func (d *Disk) SetSlow(fsync, p99 time.Duration) {
	d.machine.dc.Stir()
	d.slow, d.slowTail = fsync, newTail(fsync, p99)
	if max(fsync, p99) > d.fsync {
		d.slowest = d.LongestSync()
		d.slowed.begin(d.machine.dc.kernel)
	} else {
		d.slowed.end(d.machine.dc.kernel)
	}
}

// Slowed returns, for the trace, what made a sync take at least that long at some time since then, 0 if nothing did.
func (d *Disk) Slowed(atLeast time.Duration, since sim.Time) sim.EventID {
	if d.slowest < atLeast || d.slowed.until < since {
		return 0
	}
	return d.slowed.by
}

// SetFull makes writes fail with ErrNoSpace, or ends that.
func (d *Disk) SetFull(full bool) {
	k := d.machine.dc.kernel
	d.machine.dc.Stir()
	d.full = full
	d.fullSince = k.Now()
	d.fullCause = k.Cause()
}

// Full reports whether the disk is full.
func (d *Disk) Full() bool { return d.full }

// FullSince reports whether the disk is full, since when it is or is not, and why.
func (d *Disk) FullSince() (full bool, since sim.Time, cause sim.EventID) {
	return d.full, d.fullSince, d.fullCause
}

// Lose takes all content away.
func (d *Disk) Lose() {
	d.machine.dc.Stir()
	defer clear(d.dirs)
	d.machine.outputs, d.machine.lastWords = nil, nil
	for _, p := range append([]string(nil), d.paths...) {
		d.Remove(p)
	}
	for _, p := range d.logPaths("") {
		d.logs[p].drop()
		delete(d.logs, p)
	}
	d.journal = journal{}
}

// Watch has fn called in scope s with the path of each file below dir that is written or removed, as inotify does.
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

// Size returns how many bytes a file or a log takes.
func (d *Disk) Size(path string) int64 {
	if l := d.logs[path]; l != nil {
		return l.Allocated
	}
	if f := d.files[path]; f != nil {
		return f.now().Size()
	}
	return 0
}

// OpenLog returns the log of that path, creating it if needed; its name survives a power cut at once.
func (d *Disk) OpenLog(path string) *Log {
	l := d.logs[path]
	if l == nil {
		l = &Log{disk: d}
		d.logs[path] = l
	}
	return l
}

// HasLog reports whether there is a log of that path.
func (d *Disk) HasLog(path string) bool { return d.logs[path] != nil }
