package hardware

import "path"

// Symlink is the content of a symbolic link to a file. Reads and writes follow it; Exists, List, Remove and Rename act
// on the link itself. Links to directories are not followed.
type Symlink struct {
	Target string // the target as it was given; it may be relative to the link's directory
	// HostTarget, if not "", is where Target is on the machine's disk. It is set for a link in a container whose Target is absolute or on
	// another mount.
	HostTarget string
}

// Size returns the length of the target's name.
func (s Symlink) Size() int64 { return int64(len(s.Target)) }

// MaxSymlinkHops is how many links a lookup follows (MAXSYMLINKS in Linux).
const MaxSymlinkHops = 40

// Readlink returns the target of the symbolic link at path; ok is false if there is no link.
func (d *Disk) Readlink(path string) (target string, ok bool) {
	if f := d.files[path]; f != nil {
		link, isLink := f.content.(Symlink)
		return link.Target, isLink
	}
	return "", false
}

// Resolve follows symbolic links and returns the path at which they end, which need not exist. In a loop, that is a link.
func (d *Disk) Resolve(name string) string {
	for range MaxSymlinkHops {
		f := d.files[name]
		if f == nil {
			break
		}
		switch link, isLink := f.content.(Symlink); {
		case !isLink:
			return name
		case link.HostTarget != "":
			name = link.HostTarget
		case path.IsAbs(link.Target):
			name = path.Clean(link.Target)
		default:
			name = path.Join(path.Dir(name), link.Target)
		}
	}
	return name
}

// fileFollowingSymlinks returns the file that a path leads to, or nil if there is none.
func (d *Disk) fileFollowingSymlinks(name string) *file {
	f := d.files[name]
	if f == nil || !f.isSymlink() {
		return f
	}
	if f = d.files[d.Resolve(name)]; f != nil && f.isSymlink() {
		return nil
	}
	return f
}

func (f *file) isSymlink() bool {
	_, isLink := f.content.(Symlink)
	return isLink
}

// WriteSymlink durably creates a symbolic link at path, replacing any file there. It returns ErrNoSpace on a full disk.
func (d *Disk) WriteSymlink(path string, link Symlink) error {
	if d.full {
		return ErrNoSpace
	}
	d.store(path, link, writeSync)
	return nil
}

// RemoveSync is like Remove for a single file, but the removal is durable immediately.
func (d *Disk) RemoveSync(path string) bool {
	if d.files[path] == nil {
		return false
	}
	d.Remove(path)
	d.commitPath(path)
	return true
}
