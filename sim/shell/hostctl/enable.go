package hostctl

import (
	"errors"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/node/systemd"
)

// Models the verbs of systemctl that manage unit files (systemd 255): enable, disable, reenable, mask, unmask and
// is-enabled. Like the real ones, enable and disable reload all unit files.
// Leaves out: --runtime, presets and the full explanation of a missing [Install] section.

func (c *systemdCommand) enable() int {
	created, err := c.systemd.Enable(c.unit)
	c.systemd.DaemonReload()
	file := c.systemd.UnitPath(c.unit + ".service")
	switch {
	case errors.Is(err, systemd.ErrMasked):
		return c.Failf(1, "Failed to enable unit: Unit file %s is masked.", file)
	case errors.Is(err, systemd.ErrNotFound):
		return c.Failf(1, "Failed to enable unit: Unit file %s.service does not exist.", c.unit)
	case err != nil:
		return c.Failf(1, "Failed to enable unit: No space left on device")
	}
	for _, link := range created {
		c.Failf(0, "Created symlink %s → %s.", link, file)
	}
	if c.systemd.UnitFileState(c.unit) == "static" {
		c.Failf(0, "The unit files have no installation config (WantedBy=, RequiredBy=, UpheldBy=,\n"+
			"Also=, or Alias= settings in the [Install] section, and DefaultInstance= for\n"+
			"template units). This means they are not meant to be enabled or disabled using systemctl.")
	}
	if c.hasNowFlag {
		return c.start()
	}
	return 0
}

func (c *systemdCommand) removeLinks() int {
	removed := c.systemd.Disable(c.unit)
	c.systemd.DaemonReload()
	if len(removed) == 0 && c.systemd.UnitFileState(c.unit) == "not-found" {
		return c.Failf(1, "Failed to disable unit: Unit file %s.service does not exist.", c.unit)
	}
	for _, link := range removed {
		c.Failf(0, "Removed %q.", link)
	}
	return 0
}

func (c *systemdCommand) disable() int {
	if status := c.removeLinks(); status != 0 || !c.hasNowFlag {
		return status
	}
	return c.stop()
}

func (c *systemdCommand) reenable() int {
	if status := c.removeLinks(); status != 0 {
		return status
	}
	return c.enable()
}

func (c *systemdCommand) mask() int {
	created, err := c.systemd.Mask(c.unit)
	if err != nil {
		return c.Failf(1, "Failed to mask unit: %v", err)
	}
	if created {
		c.Failf(0, "Created symlink %s/%s.service → /dev/null.", systemd.UnitDir, c.unit)
	}
	if c.hasNowFlag {
		return c.stop()
	}
	return 0
}

func (c *systemdCommand) unmask() int {
	if c.systemd.Unmask(c.unit) {
		c.Failf(0, "Removed %q.", systemd.UnitDir+"/"+c.unit+".service")
	}
	return 0
}

func (c *systemdCommand) isEnabled() int {
	state := c.systemd.UnitFileState(c.unit)
	c.printState(state)
	switch state {
	case "enabled", "static":
		return 0
	case "not-found":
		return exitNoSuchUnit
	}
	return 1
}

// handleNonServiceUnit applies a verb to a unit that is not a service. Only masking swap has an effect.
func (c *systemdCommand) handleNonServiceUnit(verb string) int {
	disk := c.Env.Machine.Disk()
	link := systemd.UnitDir + "/" + c.unit
	isSwap := c.unit == "swap.target" || strings.HasSuffix(c.unit, ".swap")
	switch {
	case isSwap && verb == "mask":
		if disk.WriteSymlink(link, hardware.Symlink{Target: "/dev/null"}) != nil {
			return c.Failf(1, "Failed to mask unit: No space left on device")
		}
		return c.Failf(0, "Created symlink %s → /dev/null.", link)
	case isSwap && verb == "unmask":
		disk.RemoveSync(link)
		return 0
	}
	c.systemd.ReportUnmodeledUnit(c.unit)
	if c.systemd.UnitPath(c.unit) == "" || verb == "status" || verb == "show" || verb == "cat" || strings.HasPrefix(verb, "is-") {
		return c.Refusef(1, "systemctl: %s %s is not modelled by ksim; there are only services", verb, c.unit)
	}
	return 0
}
