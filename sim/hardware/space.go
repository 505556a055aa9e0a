package hardware

import (
	"path"
	"slices"
	"strings"

	"ksim/sim"
)

// Models the space on a machine's only file system, and large files of which only the size is kept. Leaves out: inodes,
// the blocks that ext4 reserves for root, removed files that are still open, and the growth of logs and databases.

const (
	// DefaultDiskBytes is the size of a disk unless its MachineSpec says otherwise. A heuristic for a small server.
	DefaultDiskBytes = 100 << 30
	// BlockSize is the unit in which files and directories take space.
	BlockSize = 4096
	// MaxExpandedExtentBytes is the length up to which filler (the repeated or random bytes of an Extent) is expanded into ordinary bytes. A
	// heuristic: it exceeds the largest request that etcd and the API server accept.
	MaxExpandedExtentBytes = 4 << 20
	// maxTextBytes limits the total size of FileBytes on a disk. A heuristic: more than scripts write, but small enough
	// to keep in the simulator's memory.
	maxTextBytes = 128 << 20
	// minFreedBytes is how much must be freed before a full disk accepts writes again. A heuristic: logs would use up
	// less than that at once.
	minFreedBytes = 1 << 20
	// BallastPath is the file with which SetFull fills a disk.
	BallastPath = "/var/lib/ksim-ballast"
)

// Extent is a run of bytes that repeats a pattern, so that it takes no memory however long it is.
type Extent struct {
	Pattern string // "" stands for random bytes
	Length  int64
	Hole    bool // the extent is a hole in a sparse file, which takes no space
}

// TextExtent returns the extent that consists of text.
func TextExtent(text string) Extent { return Extent{Pattern: text, Length: int64(len(text))} }

// Zeros returns an extent of n zero bytes.
func Zeros(n int64) Extent { return Extent{Pattern: "\x00", Length: n} }

// Split returns the first n bytes of the extent, and the rest.
func (e Extent) Split(n int64) (first, rest Extent) {
	n = min(n, e.Length)
	first, rest = e, e
	first.Length = n
	rest.Length -= n
	switch size := int64(len(e.Pattern)); {
	case size >= e.Length: // the pattern does not repeat
		first.Pattern, rest.Pattern = e.Pattern[:n], e.Pattern[n:]
	case size > 1:
		rest.Pattern = e.Pattern[n%size:] + e.Pattern[:n%size]
	}
	return first, rest
}

// Text returns the bytes of an extent, which must be short enough to fit in memory.
func (e Extent) Text(k *sim.Kernel) string {
	if e.Pattern == "" {
		random, b := k.Rand("shell"), make([]byte, e.Length)
		for i := range b {
			b[i] = byte(random.IntN(256))
		}
		return string(b)
	}
	size := int64(len(e.Pattern))
	return strings.Repeat(e.Pattern, int((e.Length+size-1)/size))[:e.Length]
}

// LargeFile is the content of a file that is mostly filler, such as the output of dd if=/dev/zero.
type LargeFile struct{ Extents []Extent }

// NewLargeFile returns a file with the given extents. Adjacent extents are merged if both are plain text or repeat the same pattern.
func NewLargeFile(extents ...Extent) *LargeFile {
	f := &LargeFile{}
	for _, e := range extents {
		if e.Length == 0 {
			continue
		}
		switch last := len(f.Extents) - 1; {
		case last >= 0 && f.Extents[last].continuesWith(e):
			f.Extents[last].Length += e.Length
		case last >= 0 && f.Extents[last].isText() && e.isText():
			f.Extents[last] = TextExtent(f.Extents[last].Pattern + e.Pattern)
		default:
			f.Extents = append(f.Extents, e)
		}
	}
	return f
}

func (e Extent) isText() bool { return int64(len(e.Pattern)) == e.Length && !e.Hole }

func (e Extent) continuesWith(next Extent) bool {
	if e.Hole != next.Hole || len(e.Pattern) != len(next.Pattern) {
		return false
	}
	if e.Pattern == "" {
		return true
	}
	at := e.Length % int64(len(e.Pattern))
	return next.Pattern == e.Pattern[at:]+e.Pattern[:at]
}

// Size returns the length in bytes, including holes.
func (f *LargeFile) Size() (bytes int64) {
	for _, e := range f.Extents {
		bytes += e.Length
	}
	return bytes
}

// Slice returns the extents of the bytes from offset from up to offset to, as far as the file has them.
func (f *LargeFile) Slice(from, to int64) (extents []Extent) {
	at := int64(0)
	for _, e := range f.Extents {
		part, _ := e.Split(max(to-at, 0))
		_, part = part.Split(max(from-at, 0))
		if part.Length > 0 {
			extents = append(extents, part)
		}
		at += e.Length
	}
	return extents
}

// Text returns the bytes from offset from up to offset to.
func (f *LargeFile) Text(k *sim.Kernel, from, to int64) []byte {
	var text []byte
	for _, e := range f.Slice(from, to) {
		text = append(text, e.Text(k)...)
	}
	return text
}

// AsLargeFile returns any content as extents. Content that is not text, such as a program, counts as random bytes.
func AsLargeFile(content FileContent) *LargeFile {
	if large, ok := content.(*LargeFile); ok {
		return large
	}
	if text, ok := FileBytesOf(content); ok || content == nil {
		return NewLargeFile(TextExtent(string(text)))
	}
	return NewLargeFile(Extent{Length: content.Size()})
}

// diskSpace tracks how a disk's space is used, in bytes.
type diskSpace struct {
	capacity       int64
	plainFileBytes int64 // bytes used by ordinary files (FileBytes)
	largeFileBytes int64 // bytes used by LargeFiles
	// otherBytes is the space used by programs, logs, databases and directories. Measuring it is slow, because logs are generated on
	// demand, so that is done only when a large file changes.
	otherBytes int64
	// extentPatternBytes is how many bytes of the simulator's own memory the patterns of LargeFiles occupy.
	extentPatternBytes int64
}

func (s diskSpace) free() int64 {
	return s.capacity - s.plainFileBytes - s.largeFileBytes - s.otherBytes
}

// adjustedFor returns the usage after content has been added (sign 1) or removed (sign -1).
func (s diskSpace) adjustedFor(content FileContent, sign int64) diskSpace {
	switch c := content.(type) {
	case FileBytes:
		s.plainFileBytes += sign * allocatedBytes(c)
	case *LargeFile:
		s.largeFileBytes += sign * allocatedBytes(c)
		for _, e := range c.Extents {
			s.extentPatternBytes += sign * int64(len(e.Pattern))
		}
	}
	return s
}

// allocatedBytes returns the space that content takes.
func allocatedBytes(content FileContent) int64 {
	size := content.Size()
	switch c := content.(type) {
	case Symlink:
		return 0
	case *LargeFile:
		for _, e := range c.Extents {
			if e.Hole {
				size -= e.Length
			}
		}
	}
	return roundUpToBlock(size)
}

func roundUpToBlock(size int64) int64 { return (size + BlockSize - 1) / BlockSize * BlockSize }

// Capacity returns the size of the file system in bytes.
func (d *Disk) Capacity() int64 { return d.space.capacity }

// AvailableBytes returns the free space in bytes. It is fast, but may be a little too high unless the disk has a
// LargeFile or MeasureSpace was just called.
func (d *Disk) AvailableBytes() int64 {
	if d.full {
		return 0
	}
	return max(d.space.free(), 0)
}

// HasLargeFiles reports whether any LargeFile takes space.
func (d *Disk) HasLargeFiles() bool { return d.space.largeFileBytes > 0 }

// LargeFileBytes returns the space that the LargeFiles below dir take.
func (d *Disk) LargeFileBytes(dir string) int64 {
	var below diskSpace
	if d.HasLargeFiles() {
		for _, p := range d.List(dir) {
			below = below.adjustedFor(d.files[p].content, 1)
		}
	}
	return below.largeFileBytes
}

// AllocatedBytes returns the space that a file or log takes. It does not follow a symbolic link.
func (d *Disk) AllocatedBytes(path string) int64 {
	if f := d.files[path]; f != nil {
		return allocatedBytes(f.currentContent())
	}
	return roundUpToBlock(d.Size(path))
}

// MeasureSpace brings AvailableBytes up to date with the size of programs, logs, databases and directories.
func (d *Disk) MeasureSpace() {
	if d.full {
		return
	}
	dirs := map[string]bool{"/": true}
	addDir := func(dir string) {
		for ; !dirs[dir] && dir != "."; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	total := int64(0)
	for _, p := range append(d.logPaths(""), d.paths...) {
		total += d.AllocatedBytes(p)
		addDir(path.Dir(p))
	}
	for dir := range d.dirs { // any order: the directories are only counted
		addDir(dir)
	}
	d.space.otherBytes = total + int64(len(dirs))*BlockSize - d.space.plainFileBytes - d.space.largeFileBytes
}

// releaseOtherSpace credits the space of the programs, databases and logs at or below path, which are about to be removed.
func (d *Disk) releaseOtherSpace(path string) {
	for _, p := range slices.Concat(d.List(path), d.logPaths(path), []string{path}) {
		if f := d.files[p]; f != nil && d.space.adjustedFor(f.content, 1) != d.space {
			continue // the file is already counted in d.space.plainFileBytes or d.space.largeFileBytes
		}
		if bytes := d.AllocatedBytes(p); bytes >= minFreedBytes {
			d.space.otherBytes = max(d.space.otherBytes-bytes, 0)
		}
	}
}

// checkSpace returns ErrNoSpace unless content fits in the place of old, which is nil for a new file.
func (d *Disk) checkSpace(path string, old, content FileContent) error {
	if len(d.machine.memory.tmpfs) > 0 && allocatedBytes(content)-d.AllocatedBytes(path) > d.tmpfsFreeBytes(path) {
		return ErrNoSpace
	}
	_, isLarge := content.(*LargeFile)
	if isLarge && !d.HasLargeFiles() {
		d.MeasureSpace()
	}
	before := d.space
	after := d.space.adjustedFor(old, -1).adjustedFor(content, 1)
	switch text := after.plainFileBytes + after.extentPatternBytes; {
	case d.full:
		if truncates := old != nil && content.Size() == 0; !truncates && after.free() < minFreedBytes {
			return ErrNoSpace
		}
	case after.largeFileBytes > 0 && after.free() < min(before.free(), 0):
		return ErrNoSpace
	case text > maxTextBytes && text > before.plainFileBytes+before.extentPatternBytes:
		d.machine.ReportUnmodeled("a disk holds no more than 128 MiB of text, apart from files filled by dd, fallocate or yes",
			"a real disk would have had room for it")
		return ErrNoSpace
	}
	return nil
}

// ShouldKeepAsExtent reports whether an extent of at most MaxExpandedExtentBytes bytes should stay an Extent instead of being expanded into
// ordinary bytes, so that many such files do not exhaust maxTextBytes. A heuristic: expansion stops once half of that limit is used.
func (d *Disk) ShouldKeepAsExtent(e Extent) bool {
	return e.Length >= BlockSize && !e.isText() && d.space.plainFileBytes > maxTextBytes/2
}

// updateSpaceUsage updates d.space after old was replaced by content. Either may be nil.
func (d *Disk) updateSpaceUsage(old, content FileContent) {
	d.space = d.space.adjustedFor(old, -1).adjustedFor(content, 1)
}

// spaceChanged updates whether the disk is full, and notifies the machine's resource watchers. It is called when a change is complete.
func (d *Disk) spaceChanged() {
	full := d.HasLargeFiles() && (d.space.free() < BlockSize || d.full && d.space.free() < minFreedBytes)
	if full == d.full && d.space.largeFileBytes == d.reportedLargeBytes {
		return
	}
	k := d.machine.datacenter.kernel
	d.reportedLargeBytes, d.lastSpaceChange = d.space.largeFileBytes, k.Cause()
	if full != d.full {
		d.machine.datacenter.WakePeriodicCheckers()
		if !full {
			k.Trace().RecordRecovery(d.fullCause, k.Cause())
		}
		d.full = full
		d.fullSince = k.Now()
		d.fullCause = k.Cause()
		d.machine.notifyChanged()
	}
	d.machine.notifyResourceWatchers(nil)
}

// LastSpaceChange returns the trace event that last changed the size of a LargeFile.
func (d *Disk) LastSpaceChange() sim.EventID { return d.lastSpaceChange }

// Extend appends extents to a file, creating it if needed, and returns how many bytes it appended. If they do not all
// fit, it fills the disk and returns ErrNoSpace.
func (d *Disk) Extend(path string, extents ...Extent) (written int64, err error) {
	if !d.HasLargeFiles() {
		d.MeasureSpace()
	}
	old, _ := d.Read(path) // nil for a new file
	file := AsLargeFile(old)
	room := min(d.AvailableBytes(), d.tmpfsFreeBytes(path))/BlockSize*BlockSize + (roundUpToBlock(file.Size()) - file.Size())
	all := append([]Extent(nil), file.Extents...)
	for _, e := range extents {
		if !e.Hole {
			if e.Length > room {
				e, _ = e.Split(room)
				err = ErrNoSpace
			}
			room -= e.Length
		}
		all = append(all, e)
		written += e.Length
		if err != nil {
			break
		}
	}
	if failed := d.Append(path, NewLargeFile(all...)); failed != nil {
		return 0, failed
	}
	return written, err
}

// SetFull fills the disk with the file BallastPath, or removes that file. Both survive a power loss.
func (d *Disk) SetFull(full bool) {
	d.machine.datacenter.WakePeriodicCheckers()
	if !full {
		d.RemoveSync(BallastPath)
		return
	}
	if d.full {
		return
	}
	d.MeasureSpace()
	size := d.AllocatedBytes(BallastPath) + d.space.free()/BlockSize*BlockSize
	d.store(BallastPath, NewLargeFile(Zeros(max(size, BlockSize))), writeSync)
}

// Full reports whether the disk is full.
func (d *Disk) Full() bool { return d.full }

// FullSince reports whether the disk is full, when that last changed, and the trace event that changed it.
func (d *Disk) FullSince() (full bool, since sim.Time, cause sim.EventID) {
	return d.full, d.fullSince, d.fullCause
}
