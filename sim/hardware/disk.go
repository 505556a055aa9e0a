package hardware

import (
	"cmp"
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

// FileContent is the immutable content of a file. Files that only simulated programs read, such as snapshots and databases, may use types
// other than FileBytes.
type FileContent interface{ Size() int64 }

// LiveFileContent is the content of a file that a running program keeps writing. It is built only when the file is read.
type LiveFileContent interface {
	FileContent
	Snapshot() FileContent // returns the file's current content
}

// FileBytes is the content of an ordinary file.
type FileBytes []byte

// Size returns the length in bytes.
func (b FileBytes) Size() int64 { return int64(len(b)) }

// LazyFileText is the content of an ordinary file whose text is generated on first read. Value is the structured form of
// the text, which lets readers skip parsing; it must not be modified.
type LazyFileText struct {
	SourceValue any
	Generate    func() []byte
	cachedText  FileBytes
}

// Size returns the length in bytes.
func (t *LazyFileText) Size() int64 { return int64(len(t.bytes())) }

func (t *LazyFileText) bytes() FileBytes {
	if t.cachedText == nil {
		t.cachedText = t.Generate()
	}
	return t.cachedText
}

// Disk is a machine's disk. Writes are visible immediately, but survive a power loss only after a program has synced
// them or Linux has written them back (see writeback.go). Syncs are serialized.
type Disk struct {
	machine                                *Machine
	fsyncLatency                           time.Duration            // median fsync latency without faults
	slowFsyncLatency                       time.Duration            // overrides the fsync latency if positive
	fsyncLatencyTail, slowFsyncLatencyTail *latencyTailDistribution // latency tails of the normal and the slow disk
	full                                   bool
	space                                  diskSpace
	reportedLargeBytes                     int64 // the space used by LargeFiles when the machine's resource watchers were last notified
	lastSpaceChange                        sim.EventID
	fullSince                              sim.Time
	fullCause                              sim.EventID
	slowdowns                              slowdownHistory
	files                                  map[string]*file
	paths                                  []string // all file paths, sorted
	logs                                   map[string]*RecordLog
	// directories that were created or emptied; others exist implicitly through their files
	dirs                map[string]bool
	dirModes            map[string]FileMode // the modes that have been set on directories
	busyUntil           sim.Time
	watches             []*diskWatch
	changeObserver      func(path string)
	changeCauses        map[string]sim.EventID // the trace event that last changed each tracked path; see ChangeCause
	startingProcess     *Process               // the process whose main function is running, if any
	pendingSyncFreeList *pendingSync
	journal             journal
}

type file struct {
	content        FileContent
	durableContent FileContent // the content that is durable; if nil, the file is empty after a power loss
	modified       sim.Time
	dirty          fileDirtyState
	writeCount     uint32
	mode           FileMode
	preinstalled   bool // the file was created before the machine's first boot
}

func (f *file) currentContent() FileContent {
	if live, ok := f.content.(LiveFileContent); ok {
		return live.Snapshot()
	}
	return f.content
}

type diskWatch struct {
	dir      string
	scope    *sim.Scope
	onChange func(path string)
}

func newDisk(m *Machine, fsync, p99 time.Duration) *Disk {
	return &Disk{machine: m, fsyncLatency: fsync, fsyncLatencyTail: newLatencyTailDistribution(fsync, p99), files: map[string]*file{}, logs: map[string]*RecordLog{},
		dirs: map[string]bool{}, space: diskSpace{capacity: cmp.Or(m.spec.DiskBytes, DefaultDiskBytes)}}
}

// ImpossiblePath is a path that does not exist and cannot be created, nor can its directory: no file name contains a zero byte. Writing,
// copying or renaming to it returns ErrNotExist.
const ImpossiblePath = "/\x00/\x00"

func isImpossiblePath(path string) bool { return strings.Contains(path, "\x00") }

// Write truncates and rewrites a file, creating it if needed. It returns ErrNoSpace or ErrIsDir on failure.
func (d *Disk) Write(path string, content FileContent) error {
	return d.write(path, content, writeTruncate)
}

// Append is like Write, but treats the write as an append. content is the whole file, including its previous content.
func (d *Disk) Append(path string, content FileContent) error {
	if old, ok := d.ReadOpaque(path); ok {
		content = old.Overwritten(old.Size(), 1)
	}
	return d.write(path, content, writeAppend)
}

func (d *Disk) write(path string, content FileContent, how writeMode) error {
	path = d.Resolve(path)
	var old FileContent
	if f := d.files[path]; f != nil {
		old = f.content
	}
	switch kind, _ := old.(SpecialFile); {
	case path == "/":
		return ErrIsDir
	case isImpossiblePath(path):
		return ErrNotExist
	case kind == CharDevice:
		return nil
	case kind == BlockDevice:
		d.machine.ReportUnmodeled("writing to "+path+" has no effect", "it would destroy a real machine's file system")
		return nil
	}
	if log, ok := content.(*LogCopy); ok {
		return d.writeLog(path, log)
	}
	if err := d.checkSpace(path, old, content); err != nil {
		return err
	}
	switch _, isLarge := content.(*LargeFile); {
	case isLarge && strings.Contains(path, "/dev/shm/"):
		d.machine.ReportUnmodeled("files in /dev/shm take disk space instead of memory", "a real machine could run out of memory")
	case isLarge && strings.HasPrefix(path, "/run/") && !strings.HasPrefix(path, "/run/containerd/"): // Containers' files are on the disk.
		d.machine.ReportUnmodeled("files in /run take disk space", "on a real machine, /run is a small file system in memory")
	}
	d.store(path, content, how)
	return nil
}

// store sets the content of the file at path, whether or not there is room for it.
func (d *Disk) store(path string, content FileContent, how writeMode) {
	f := d.files[path]
	if f == nil {
		d.unlinkLog(path)
		f = &file{mode: DefaultFileMode, preinstalled: d.machine.bootCount == 0}
		d.addJournalEntry(journalEntry{path: path})
		d.setFile(path, f)
		how = max(how, writeAppend)
	}
	d.markDirty(f, how)
	d.updateSpaceUsage(f.content, content)
	f.content, f.modified = content, d.machine.datacenter.kernel.Now()
	f.writeCount++
	if how == writeSync || !d.machine.up {
		f.markClean()
		d.commitPath(path)
	}
	d.notifyWatches(path)
	d.spaceChanged()
}

// setFile links f at path, or unlinks path if f is nil.
func (d *Disk) setFile(path string, f *file) {
	i, found := slices.BinarySearch(d.paths, path)
	if found {
		d.updateSpaceUsage(d.files[path].content, nil)
	}
	switch {
	case f != nil:
		d.files[path] = f
		d.updateSpaceUsage(nil, f.content)
		if !found {
			d.paths = slices.Insert(d.paths, i, path)
		}
	case found:
		delete(d.files, path)
		d.paths = slices.Delete(d.paths, i, i+1)
	}
}

// WriteFile is like Write but takes a byte slice.
func (d *Disk) WriteFile(path string, data []byte) error { return d.Write(path, FileBytes(data)) }

// WriteFileSync writes data and makes it durable immediately. It is meant for files that exist before a scenario
// starts.
func (d *Disk) WriteFileSync(path string, data []byte) error {
	return d.WriteSync(path, FileBytes(data))
}

// WriteSync is like WriteFileSync but takes any FileContent.
func (d *Disk) WriteSync(path string, content FileContent) error {
	return d.write(path, content, writeSync)
}

// Read returns a file's content, or ErrNotExist.
func (d *Disk) Read(path string) (FileContent, error) {
	if d.startingProcess != nil {
		d.startingProcess.RecordInputFile(path)
	}
	if f := d.fileFollowingSymlinks(path); f != nil {
		return f.currentContent(), nil
	}
	if l := d.logs[path]; l != nil {
		return l.copy(), nil
	}
	return nil, ErrNotExist
}

// ReadFile returns the bytes of an ordinary file, or ErrNotExist. A binary file (see IsBinary) is read as empty, with a notice.
func (d *Disk) ReadFile(path string) ([]byte, error) {
	content, err := d.Read(path)
	if err != nil {
		return nil, err
	}
	if large, ok := content.(*LargeFile); ok {
		if large.Size() > MaxExpandedExtentBytes {
			d.machine.ReportUnmodeled("only the first 4 MiB of "+path+" were read", "a real program reads all of it")
		}
		return large.Text(d.machine.datacenter.kernel, 0, MaxExpandedExtentBytes), nil
	}
	if IsBinary(content) {
		d.machine.ReportUnmodeled("the binary file "+path+" was read as if it were empty", "a real program reads its bytes")
	}
	b, _ := FileBytesOf(content)
	return b, nil
}

// FileBytesOf returns the bytes of an ordinary file; ok is false for other content types.
func FileBytesOf(content FileContent) (data []byte, ok bool) {
	if r, ok := content.(*LazyFileText); ok {
		return r.bytes(), true
	}
	data, ok = content.(FileBytes)
	return data, ok
}

// Exists reports whether a file, log or directory exists at path.
func (d *Disk) Exists(path string) bool {
	return d.files[path] != nil || d.logs[path] != nil || d.dirs[path] || len(d.List(path)) > 0
}

// HasLiveContent reports whether path is a file whose content is a LiveFileContent.
func (d *Disk) HasLiveContent(path string) bool {
	f := d.files[path]
	if f == nil {
		return false
	}
	_, isLive := f.content.(LiveFileContent)
	return isLive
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
	if d.HasLargeFiles() {
		d.releaseOtherSpace(path)
	}
	defer d.spaceChanged()
	return d.unlink(path)
}

// unlink is like Remove, but does not recompute whether the disk is full.
func (d *Disk) unlink(path string) bool {
	found := d.removeDirs(path)
	for _, p := range append(d.List(path), path) {
		if d.files[p] == nil {
			continue
		}
		found = true
		d.addJournalEntry(journalEntry{path: p, file: d.files[p]})
		d.setFile(p, nil)
		d.notifyWatches(p)
	}
	for _, p := range d.logPaths(path) {
		found = true
		d.unlinkLog(p)
	}
	if found {
		d.ensureParentDir(path)
	}
	return found
}

// Rename moves a file or a directory tree, including logs. It returns ErrNotExist if from does not exist.
func (d *Disk) Rename(from, to string) error {
	if isImpossiblePath(to) {
		return ErrNotExist
	}
	defer d.spaceChanged()
	moved := false
	for _, p := range append(d.List(from), from) {
		f := d.files[p]
		if f == nil {
			continue
		}
		moved = true
		target := to + strings.TrimPrefix(p, from)
		old := d.files[target]
		d.unlink(p)
		d.unlinkLog(target)
		d.addJournalEntry(journalEntry{path: target, file: old})
		d.setFile(target, f)
		if old != nil && f.dirty.flushTrigger == flushOnExpiry {
			d.markDirty(f, writeTruncate)
		}
		d.notifyWatches(target)
	}
	for _, p := range d.logPaths(from) {
		moved = true
		target := to + strings.TrimPrefix(p, from)
		log := d.logs[p]
		d.unlinkLog(p)
		d.unlinkFile(target)
		d.addJournalEntry(journalEntry{path: target, isLog: true, log: d.logs[target]})
		d.logs[target] = log
		d.ensureParentDir(p)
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
func (d *Disk) syncLatency() (time.Duration, *latencyTailDistribution) {
	if d.slowFsyncLatency > 0 {
		return d.slowFsyncLatency, d.slowFsyncLatencyTail
	}
	return d.fsyncLatency, d.fsyncLatencyTail
}

// MedianFsyncLatency returns the current median fsync latency.
func (d *Disk) MedianFsyncLatency() time.Duration {
	median, _ := d.syncLatency()
	return median
}

// MaxFsyncLatency returns the current worst-case fsync latency.
func (d *Disk) MaxFsyncLatency() time.Duration {
	median, tail := d.syncLatency()
	return median + tail.maxLatency()
}

// randomFsyncLatency returns a random latency for one fsync.
func (d *Disk) randomFsyncLatency() time.Duration {
	median, tail := d.syncLatency()
	if tail == nil {
		return median
	}
	return median + tail.sample(d.machine.datacenter.kernel.Rand("disk/"+d.machine.Name))
}

// AfterFsyncLatency calls done in scope s after the latency of one fsync. It does not queue behind other syncs or delay them.
func (d *Disk) AfterFsyncLatency(s *sim.Scope, done func()) {
	s.After(d.randomFsyncLatency(), "fsync", done)
}

// SetSlow sets the disk's fsync latency; 0 restores normal speed. If p99 is greater than fsync, latencies have a long
// tail with fsync as the median.
func (d *Disk) SetSlow(fsync, p99 time.Duration) {
	d.machine.datacenter.WakePeriodicCheckers()
	d.slowFsyncLatency, d.slowFsyncLatencyTail = fsync, newLatencyTailDistribution(fsync, p99)
	if max(fsync, p99) > d.fsyncLatency {
		d.slowdowns.record(d.machine.datacenter.kernel, d.MaxFsyncLatency())
	} else {
		d.slowdowns.record(d.machine.datacenter.kernel, 0)
	}
}

// SlowdownCause returns the trace event that raised the fsync latency to atLeast or more at some point since the given
// time, or 0 if there is none.
func (d *Disk) SlowdownCause(atLeast time.Duration, since sim.Time) sim.EventID {
	return worstSlowdownCause(atLeast, since, &d.slowdowns)
}

// Wipe erases everything on the disk, simulating its loss.
func (d *Disk) Wipe() {
	d.machine.datacenter.WakePeriodicCheckers()
	defer clear(d.dirs)
	defer clear(d.dirModes)
	d.machine.logs, d.machine.exitErrorsByProgram = nil, nil
	for _, p := range append([]string(nil), d.paths...) {
		d.Remove(p)
	}
	for _, p := range d.logPaths("") {
		d.logs[p].dropAllRecords()
		delete(d.logs, p)
	}
	d.journal = journal{}
}

// Watch calls fn in scope s with the path of each file under dir that is written or removed, like inotify.
func (d *Disk) Watch(dir string, s *sim.Scope, fn func(path string)) (cancel func()) {
	w := &diskWatch{strings.TrimSuffix(dir, "/") + "/", s, fn}
	d.watches = append(d.watches, w)
	return func() { w.onChange = nil }
}

// ObserveChanges sets a function that is called at once with the path of each file that is written or removed while the
// machine is on. Unlike Watch it is for observers, and must not change the simulation.
func (d *Disk) ObserveChanges(fn func(path string)) { d.changeObserver = fn }

// ChangeCause returns the trace event that caused the last write, removal or chmod of a file. For a directory, it is the last creation or
// removal of the directory, or change of anything in it. The first call for a path starts tracking it, and returns 0.
func (d *Disk) ChangeCause(path string) sim.EventID {
	if d.changeCauses == nil {
		d.changeCauses = map[string]sim.EventID{}
	}
	cause := d.changeCauses[path]
	d.changeCauses[path] = cause
	return cause
}

// recordChangeCause updates the ChangeCause of a path and of the directories above it, which may exist only because of that path.
func (d *Disk) recordChangeCause(path string) {
	if len(d.changeCauses) == 0 {
		return
	}
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
		if _, isTracked := d.changeCauses[path[:end]]; isTracked {
			d.changeCauses[path[:end]] = d.machine.datacenter.kernel.Cause()
		}
	}
}

func (d *Disk) notifyWatches(path string) {
	d.recordChangeCause(path)
	if d.changeObserver != nil && d.machine.up {
		d.changeObserver(path)
	}
	alive := d.watches[:0]
	for _, w := range d.watches {
		if w.onChange == nil || !w.scope.Alive() {
			continue
		}
		alive = append(alive, w)
		if strings.HasPrefix(path, w.dir) {
			w.scope.After(0, "inotify", func() {
				if w.onChange != nil {
					w.onChange(path)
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
		return l.PreallocatedBytes
	}
	if f := d.fileFollowingSymlinks(path); f != nil {
		return f.currentContent().Size()
	}
	return 0
}

// OpenLog returns the log at path, creating it with the mode 600 if needed. The directory entry is durable immediately.
func (d *Disk) OpenLog(path string) *RecordLog {
	l := d.logs[path]
	if l == nil {
		l = &RecordLog{disk: d, mode: PrivateFileMode}
		d.logs[path] = l
	}
	return l
}

// HasLog reports whether a log exists at path.
func (d *Disk) HasLog(path string) bool { return d.logs[path] != nil }
