package hardware

import (
	"path"
	"slices"
	"strings"

	"ksim/sim"
)

// SpecialFile is the content of a device or socket file, which holds no data.
type SpecialFile string

// The kinds of special files.
const (
	CharDevice  SpecialFile = "character device"
	BlockDevice SpecialFile = "block device"
	SocketFile  SpecialFile = "socket"
)

// Size returns 0, since a special file holds no data.
func (SpecialFile) Size() int64 { return 0 }

// MakeDir creates a directory and its parents. Directories that contain files exist implicitly.
func (d *Disk) MakeDir(dir string) {
	if isImpossiblePath(dir) {
		return
	}
	for dir = path.Clean(dir); dir != "/" && dir != "."; dir = path.Dir(dir) {
		d.addDir(dir)
	}
}

func (d *Disk) addDir(dir string) {
	if !d.dirs[dir] {
		d.dirs[dir] = true
		d.recordChangeCause(dir)
	}
}

func (d *Disk) deleteDir(dir string) {
	if d.dirs[dir] {
		delete(d.dirs, dir)
		d.recordChangeCause(dir)
	}
}

// ensureParentDir ensures that the parent directory of a removed path continues to exist.
func (d *Disk) ensureParentDir(removed string) { d.MakeDir(path.Dir(removed)) }

// IsDir reports whether path is a directory, either because it contains something or because it was created or emptied.
func (d *Disk) IsDir(path string) bool {
	if path == "/" || d.dirs[path] {
		return true
	}
	return len(d.List(path)) > 0 || len(d.logPaths(path)) > 0 && d.logs[path] == nil || len(d.dirsBelow(path)) > 0
}

// IsFile reports whether path is a file, a log or a symbolic link, as opposed to a directory or nothing.
func (d *Disk) IsFile(path string) bool { return d.files[path] != nil || d.logs[path] != nil }

// DirEntries returns the sorted names of a directory's entries.
func (d *Disk) DirEntries(dir string) []string {
	prefix := strings.TrimSuffix(dir, "/") + "/"
	var names []string
	for _, p := range slices.Concat(d.List(dir), d.logPaths(dir), d.dirsBelow(dir)) {
		if rest, below := strings.CutPrefix(p, prefix); below {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// dirsBelow returns the explicitly recorded directories under dir, sorted.
func (d *Disk) dirsBelow(dir string) []string {
	prefix := strings.TrimSuffix(dir, "/") + "/"
	var below []string
	for p := range d.dirs { // any order: the result is sorted afterward
		if strings.HasPrefix(p, prefix) {
			below = append(below, p)
		}
	}
	slices.Sort(below)
	return below
}

// removeDirs removes a directory and its subdirectories, and reports whether any existed. The parent directory is kept.
func (d *Disk) removeDirs(dir string) bool {
	d.takeDirModes(dir)
	found := d.dirs[dir]
	d.deleteDir(dir)
	for _, p := range d.dirsBelow(dir) {
		found = true
		d.deleteDir(p)
	}
	return found
}

// renameDirs moves directories as Rename moves files.
func (d *Disk) renameDirs(from, to string) bool {
	moved := d.dirsBelow(from)
	if d.dirs[from] {
		moved = append(moved, from)
	}
	for _, p := range moved {
		d.deleteDir(p)
		d.addDir(to + strings.TrimPrefix(p, from))
	}
	modes := d.takeDirModes(from)
	delete(d.dirModes, to)
	for rest, mode := range modes { // any order: each iteration sets a different key
		d.dirModes[to+rest] = mode
	}
	return len(moved) > 0
}

// ModTime returns when a file was last written. For a directory it returns the latest time of any file under it. It
// returns 0 if there is no such file.
func (d *Disk) ModTime(path string) sim.Time {
	if f := d.files[path]; f != nil {
		return f.modified
	}
	latest := sim.Time(0)
	for _, p := range d.List(path) {
		latest = max(latest, d.files[p].modified)
	}
	return latest
}

// SetModTime sets the time that ModTime returns for a file. It does nothing for logs and directories.
func (d *Disk) SetModTime(path string, t sim.Time) {
	if f := d.fileFollowingSymlinks(path); f != nil {
		f.modified = t
	}
}

// CopyDir recursively copies the directory from on source, including logs, to the directory to on d. It returns
// ErrNoSpace if d is full.
func (d *Disk) CopyDir(source *Disk, from, to string) error {
	if d.full {
		return ErrNoSpace
	}
	if isImpossiblePath(to) {
		return ErrNotExist
	}
	for _, p := range append([]string{from}, source.dirsBelow(from)...) {
		copied := to + strings.TrimPrefix(p, from)
		d.MakeDir(copied)
		d.SetMode(copied, source.Mode(p))
	}
	for _, p := range source.List(from) {
		copied := to + strings.TrimPrefix(p, from)
		if link, isLink := source.files[p].content.(Symlink); isLink {
			d.store(copied, link, writeSync)
			continue
		}
		if err := d.Write(copied, source.files[p].currentContent()); err != nil {
			return err
		}
		d.SetMode(copied, source.files[p].mode)
	}
	for _, p := range source.logPaths(from) {
		if err := d.writeLog(to+strings.TrimPrefix(p, from), source.logs[p].copy()); err != nil {
			return err
		}
	}
	return nil
}
