package hostctl

import (
	"errors"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/node/systemd"
)

// Models the verbs of systemctl that manage unit files (systemd 255): enable, disable, reenable, mask, unmask and
// is-enabled. Leaves out: --runtime, presets and the full explanation of a missing [Install] section.

func (r *systemdCommand) enable() int {
	created, err := r.systemd.Enable(r.unit)
	file := r.systemd.UnitPath(r.unit + ".service")
	switch {
	case errors.Is(err, systemd.ErrMasked):
		return r.Failf(1, "Failed to enable unit: Unit file %s is masked.", file)
	case errors.Is(err, systemd.ErrNotFound):
		return r.Failf(1, "Failed to enable unit: Unit file %s.service does not exist.", r.unit)
	case err != nil:
		return r.Failf(1, "Failed to enable unit: No space left on device")
	}
	for _, link := range created {
		r.Failf(0, "Created symlink %s → %s.", link, file)
	}
	if r.systemd.UnitFileState(r.unit) == "static" {
		r.Failf(0, "The unit files have no installation config (WantedBy=, RequiredBy=, UpheldBy=,\n"+
			"Also=, or Alias= settings in the [Install] section, and DefaultInstance= for\n"+
			"template units). This means they are not meant to be enabled or disabled using systemctl.")
	}
	if r.hasNowFlag {
		return r.start()
	}
	return 0
}

func (r *systemdCommand) removeLinks() int {
	removed := r.systemd.Disable(r.unit)
	if len(removed) == 0 && r.systemd.UnitFileState(r.unit) == "not-found" {
		return r.Failf(1, "Failed to disable unit: Unit file %s.service does not exist.", r.unit)
	}
	for _, link := range removed {
		r.Failf(0, "Removed %q.", link)
	}
	return 0
}

func (r *systemdCommand) disable() int {
	if status := r.removeLinks(); status != 0 || !r.hasNowFlag {
		return status
	}
	return r.stop()
}

func (r *systemdCommand) reenable() int {
	if status := r.removeLinks(); status != 0 {
		return status
	}
	return r.enable()
}

func (r *systemdCommand) mask() int {
	created, err := r.systemd.Mask(r.unit)
	if err != nil {
		return r.Failf(1, "Failed to mask unit: %v", err)
	}
	if created {
		r.Failf(0, "Created symlink %s/%s.service → /dev/null.", systemd.UnitDir, r.unit)
	}
	if r.hasNowFlag {
		return r.stop()
	}
	return 0
}

func (r *systemdCommand) unmask() int {
	if r.systemd.Unmask(r.unit) {
		r.Failf(0, "Removed %q.", systemd.UnitDir+"/"+r.unit+".service")
	}
	return 0
}

func (r *systemdCommand) isEnabled() int {
	state := r.systemd.UnitFileState(r.unit)
	r.printState(state)
	switch state {
	case "enabled", "static":
		return 0
	case "not-found":
		return exitNoSuchUnit
	}
	return 1
}

// handleNonServiceUnit applies a verb to a unit that is not a service. Only masking swap has an effect.
func (r *systemdCommand) handleNonServiceUnit(verb string) int {
	disk := r.Env.Machine.Disk()
	link := systemd.UnitDir + "/" + r.unit
	isSwap := r.unit == "swap.target" || strings.HasSuffix(r.unit, ".swap")
	switch {
	case isSwap && verb == "mask":
		if disk.WriteSymlink(link, hardware.Symlink{Target: "/dev/null"}) != nil {
			return r.Failf(1, "Failed to mask unit: No space left on device")
		}
		return r.Failf(0, "Created symlink %s → /dev/null.", link)
	case isSwap && verb == "unmask":
		disk.RemoveSync(link)
		return 0
	}
	r.systemd.ReportUnmodeledUnit(r.unit)
	if r.systemd.UnitPath(r.unit) == "" || verb == "status" || verb == "show" || verb == "cat" || strings.HasPrefix(verb, "is-") {
		return r.Refusef(1, "systemctl: %s %s is not modelled by ksim; there are only services", verb, r.unit)
	}
	return 0
}
