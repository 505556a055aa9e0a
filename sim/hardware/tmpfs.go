package hardware

import (
	"math"
	"slices"
	"strings"
)

// Models a tmpfs (mm/shmem.c, Linux 6.8): a write that exceeds its size fails with ENOSPC, and a reboot empties it. Leaves out:
// that its files take memory instead of disk space.

type tmpfsMount struct {
	dir  string
	size int64
}

// MountTmpfs limits the files below dir to size bytes. They are lost when the machine shuts down.
func (m *Machine) MountTmpfs(dir string, size int64) {
	m.UnmountTmpfs(dir)
	m.memory.tmpfs = append(m.memory.tmpfs, tmpfsMount{dir, roundUpToBlock(size)})
}

// UnmountTmpfs removes the limits of dir and of the directories below it.
func (m *Machine) UnmountTmpfs(dir string) {
	m.memory.tmpfs = slices.DeleteFunc(m.memory.tmpfs, func(t tmpfsMount) bool { return strings.HasPrefix(t.dir+"/", dir+"/") })
}

// discardTmpfsFiles removes the files and directories of the given mounts.
func (d *Disk) discardTmpfsFiles(mounts []tmpfsMount) {
	for _, t := range mounts {
		d.unlink(t.dir)
	}
}

// tmpfsFreeBytes returns the free bytes of the tmpfs that holds path, or math.MaxInt64 if there is none.
func (d *Disk) tmpfsFreeBytes(path string) int64 {
	for _, t := range d.machine.memory.tmpfs {
		if strings.HasPrefix(path, t.dir+"/") {
			room := t.size
			for _, file := range d.List(t.dir) {
				room -= d.AllocatedBytes(file)
			}
			return max(room, 0)
		}
	}
	return math.MaxInt64
}
