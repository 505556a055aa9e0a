package hardware

import (
	"fmt"
	"slices"
)

// OpaqueContent is the content of a binary file, such as an etcd database, whose bytes are not simulated. Its methods model the
// effect of truncating or overwriting the file.
type OpaqueContent interface {
	FileContent
	// Truncated returns the content after the file was cut or extended to size.
	Truncated(size int64) FileContent
	// Overwritten returns the content after length bytes at offset were replaced. An offset at the end appends.
	Overwritten(offset, length int64) FileContent
}

// ReadOpaque returns the content of the file at path if that is OpaqueContent.
func (d *Disk) ReadOpaque(path string) (OpaqueContent, bool) {
	content, _ := d.Read(path) // nil if there is no such file
	opaque, ok := content.(OpaqueContent)
	return opaque, ok
}

// LogCopy is what reading a RecordLog as a file yields. Writing it to a path creates a RecordLog there.
type LogCopy struct {
	records []any
	size    int64
	source  *RecordLog // the log that was read, if the copy is unchanged
}

// DamagedRecord replaces the first overwritten record of a log and all records after it.
type DamagedRecord struct{}

// recordSize is the number of bytes that each record of a log is taken to occupy. A heuristic: most of etcd's entries in a
// Kubernetes cluster renew a Lease, which is of this size.
const recordSize = 500

// Size implements FileContent.
func (c *LogCopy) Size() int64 { return c.size }

// Fingerprint returns the text that stands for the log in checksums. Records are only ever appended, so they are counted, not compared.
func (c *LogCopy) Fingerprint() string {
	isDamaged := len(c.records) > 0 && c.records[len(c.records)-1] == DamagedRecord{}
	return fmt.Sprint("log ", len(c.records), c.size, isDamaged)
}

// Truncated implements OpaqueContent.
func (c *LogCopy) Truncated(size int64) FileContent {
	if size == 0 {
		return FileBytes(nil)
	}
	return &LogCopy{records: c.records[:min(int64(len(c.records)), size/recordSize)], size: size}
}

// Overwritten implements OpaqueContent. The preallocated space after the last record is never read.
func (c *LogCopy) Overwritten(offset, length int64) FileContent {
	first := offset / recordSize
	if first >= int64(len(c.records)) || offset >= c.size {
		return c
	}
	return &LogCopy{records: append(slices.Clip(c.records[:first]), DamagedRecord{}), size: max(c.size, offset+length)}
}

func (l *RecordLog) copy() *LogCopy { return &LogCopy{l.Records(), l.PreallocatedBytes, l} }

// writeLog replaces whatever is at path by a log with the given content, which is not durable yet.
func (d *Disk) writeLog(path string, c *LogCopy) error {
	if l := d.logs[path]; l != nil && l == c.source && l.length == len(c.records) {
		return nil
	}
	if d.full {
		return ErrNoSpace
	}
	d.unlinkFile(path)
	d.addJournalEntry(journalEntry{path: path, isLog: true, log: d.logs[path]})
	d.logs[path] = &RecordLog{disk: d, mode: PrivateFileMode, PreallocatedBytes: c.size, dirtySince: d.machine.uptimeExcludingFreezes()}
	d.logs[path].setRecords(slices.Clone(c.records))
	return nil
}

// unlinkFile removes the ordinary file at path, if there is one.
func (d *Disk) unlinkFile(path string) {
	if f := d.files[path]; f != nil {
		d.addJournalEntry(journalEntry{path: path, file: f})
		d.setFile(path, nil)
	}
}

// unlinkLog removes the log at path, if there is one. A program that has it open can go on appending to it.
func (d *Disk) unlinkLog(path string) {
	if l := d.logs[path]; l != nil {
		d.addJournalEntry(journalEntry{path: path, isLog: true, log: l})
		delete(d.logs, path)
		d.notifyWatches(path)
	}
}

// OpenFile is like a file descriptor: it refers to the same file after that was renamed, removed or replaced by another.
type OpenFile struct {
	disk *Disk
	file *file
}

// Open opens the file at path. ok is false if there is none.
func (d *Disk) Open(path string) (f OpenFile, ok bool) {
	return OpenFile{d, d.files[path]}, d.files[path] != nil
}

// IsAt reports whether the file is the one at path.
func (f OpenFile) IsAt(path string) bool { return f.disk.files[path] == f.file }

// Content returns what was last written to the file. Unlike Disk.Read, it returns LiveFileContent as it is.
func (f OpenFile) Content() FileContent { return f.file.content }

// CorruptFile durably replaces the content of a file, as a failing disk does. It works on a full disk, too.
func (d *Disk) CorruptFile(path string, content FileContent) { d.store(path, content, writeSync) }
