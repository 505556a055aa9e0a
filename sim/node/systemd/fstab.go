package systemd

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/hardware"
)

// Models the swap files in /etc/fstab (fstab(5), systemd-fstab-generator(8)). Leaves out: mounts and swap partitions,
// which give a notice.

// FstabSwapFiles returns the swap files that /etc/fstab asks for. It gives a notice for each entry that ksim does not model.
func FstabSwapFiles(m *hardware.Machine) (files []string) {
	text, _ := m.Disk().ReadFile("/etc/fstab") // treat a missing file as empty
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0 || strings.HasPrefix(fields[0], "#"):
		case len(fields) > 3 && slices.Contains(strings.Split(fields[3], ","), "noauto"):
		case len(fields) > 2 && fields[2] == "swap" && strings.HasPrefix(fields[0], "/") && !strings.HasPrefix(fields[0], "/dev/"):
			files = append(files, fields[0])
		default:
			m.ReportUnmodeled(fmt.Sprintf("the entry %q in /etc/fstab has no effect", strings.Join(fields, " ")),
				"a real machine would use it at boot, and may stop in emergency mode if it cannot")
		}
	}
	return files
}

// activateSwap switches on the swap files in /etc/fstab.
func (m *Manager) activateSwap() {
	for _, file := range FstabSwapFiles(m.machine) {
		unit := strings.ReplaceAll(strings.TrimPrefix(file, "/"), "/", "-") + ".swap"
		if m.machine.Disk().Resolve(UnitDir+"/"+unit) == "/dev/null" || m.machine.Disk().Resolve(UnitDir+"/swap.target") == "/dev/null" {
			continue // the swap unit or swap.target is masked
		}
		if err := m.machine.SwapOn(file); err != nil {
			m.logText(unit, fmt.Sprintf("swapon: %s: %v", file, err))
			m.logText(unit, fmt.Sprintf("Failed to activate swap %s - %s.", unit, file))
		} else {
			m.logText(unit, fmt.Sprintf("Activated swap %s - %s.", unit, file))
		}
	}
}
