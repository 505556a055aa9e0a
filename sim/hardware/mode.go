package hardware

import "strings"

// FileMode holds the permission bits of a file or directory as chmod takes them, including the setuid, setgid and sticky bits. Programs
// show and copy them, but only the execute permission has an effect, because root may read and write any file.
type FileMode uint16

// Common modes. The defaults are what the usual umask, 022, gives a new file and a new directory.
const (
	DefaultFileMode FileMode = 0o644
	DefaultDirMode  FileMode = 0o755
	ExecutableMode  FileMode = 0o755
	PrivateFileMode FileMode = 0o600
	PrivateDirMode  FileMode = 0o700
)

// IsExecutable reports whether root may execute a file with this mode, which needs any one of the three execute bits.
func (m FileMode) IsExecutable() bool { return m&0o111 != 0 }

// WithUmask returns the mode that a new copy of a file gets under the usual umask, if the copy does not preserve the mode.
func (m FileMode) WithUmask() FileMode { return m & 0o755 }

// String returns the mode as ls -l shows it, without the letter for the file's type: for example rw-r--r--.
func (m FileMode) String() string {
	text := []byte("rwxrwxrwx")
	for i := range text {
		if m&(0o400>>i) == 0 {
			text[i] = '-'
		}
	}
	for i, letters := range []string{"sS", "sS", "tT"} { // setuid, setgid and sticky take the place of an x
		at := 3*i + 2
		switch {
		case m&(0o4000>>i) == 0:
		case text[at] == 'x':
			text[at] = letters[0]
		default:
			text[at] = letters[1]
		}
	}
	return string(text)
}

// Mode returns the mode of the file, log or directory at path, following symbolic links. The result is meaningless if there is none.
func (d *Disk) Mode(path string) FileMode {
	if f := d.fileFollowingSymlinks(path); f != nil {
		return f.mode
	}
	if l := d.logs[path]; l != nil {
		return l.mode
	}
	if mode, isSet := d.dirModes[path]; isSet {
		return mode
	}
	if path == "/tmp" || path == "/var/tmp" {
		return 0o1777
	}
	return DefaultDirMode
}

// SetMode sets the mode of the file, log or directory at path, following symbolic links. It does nothing if there is none.
func (d *Disk) SetMode(path string, mode FileMode) {
	switch f := d.fileFollowingSymlinks(path); {
	case f != nil:
		if f.mode.IsExecutable() != mode.IsExecutable() {
			d.recordChangeCause(d.Resolve(path))
		}
		f.mode = mode
	case d.logs[path] != nil:
		d.logs[path].mode = mode
	case d.IsDir(path) && mode != d.Mode(path):
		if d.dirModes == nil {
			d.dirModes = map[string]FileMode{}
		}
		d.dirModes[path] = mode
	}
}

// takeDirModes forgets the modes of dir and of the directories below it. It returns them by their paths with dir cut off the front.
func (d *Disk) takeDirModes(dir string) (taken map[string]FileMode) {
	for p, mode := range d.dirModes { // any order: the result is a map
		if rest, ok := strings.CutPrefix(p, dir); ok && (rest == "" || rest[0] == '/' || dir == "/") {
			if taken == nil {
				taken = map[string]FileMode{}
			}
			taken[rest] = mode
			delete(d.dirModes, p)
		}
	}
	return taken
}

// IsExecutable reports whether path is an executable file.
func (d *Disk) IsExecutable(path string) bool {
	f := d.fileFollowingSymlinks(path)
	return f != nil && f.mode.IsExecutable()
}

// WriteWithMode is like Write, but a file that it creates gets the given mode, as with open(2). An existing file keeps its mode.
func (d *Disk) WriteWithMode(path string, content FileContent, mode FileMode) error {
	isNew := !d.IsFile(d.Resolve(path))
	err := d.Write(path, content)
	if err == nil && isNew {
		d.SetMode(path, mode)
	}
	return err
}
