package systemd

import (
	"fmt"
	"path"

	"ksim/sim"
)

// Models how systemd-tmpfiles empties /tmp at boot (tmpfiles.d(5), v255, with the line "D /tmp" of Debian 12 and Ubuntu 24.04).
// Leaves out: the removal of old files from a running machine, and other lines in tmpfiles.d, which give a notice.

// clearTmpDir removes everything in /tmp, except at the first boot: files that a scenario puts there count as written after that boot.
func (m *Manager) clearTmpDir() {
	disk := m.machine.Disk()
	names := disk.DirEntries("/tmp")
	if m.machine.BootCount() == 1 || len(names) == 0 {
		return
	}
	removed := path.Join("/tmp", names[0])
	if len(names) > 1 {
		removed += fmt.Sprintf(" and %d more", len(names)-1)
	}
	m.machine.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Component: "systemd", Reason: "TmpEmptied",
		Object: "machine/" + m.machine.Name, Message: "empties /tmp at boot, which removes " + removed})
	for _, name := range names {
		disk.Remove(path.Join("/tmp", name))
	}
}
