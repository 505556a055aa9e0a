package systemd

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ksim/sim/hardware"
)

// Models where systemd finds unit files, and how they are enabled and masked by symbolic links (systemd.unit(5),
// systemctl(1), v255). Leaves out: aliases, presets, and targets other than those of a normal boot.

// UnitDir is the directory for an administrator's unit files. Packages install their drop-ins in packageUnitDir.
const (
	UnitDir        = "/etc/systemd/system"
	packageUnitDir = "/usr/lib/systemd/system"
)

// unitSearchPath lists the directories with unit files, highest precedence first. On a real machine, the last two are the same.
var unitSearchPath = [...]string{UnitDir, "/run/systemd/system", packageUnitDir, "/lib/systemd/system"}

// bootLinkDirs lists the directories in UnitDir that hold symlinks to the units to start at boot.
var bootLinkDirs = [...]string{"sysinit.target.wants", "basic.target.wants", "timers.target.wants", "sockets.target.wants",
	"local-fs.target.wants", "multi-user.target.wants", "multi-user.target.requires", "graphical.target.wants", "default.target.wants"}

// Errors about a unit file. Their texts complete the sentence "Unit NAME.service ...".
var (
	ErrNotFound   = errors.New("not found.")
	ErrMasked     = errors.New("is masked.")
	ErrBadSetting = errors.New("has a bad unit file setting.")
)

func unitError(name string, reason error) error {
	return fmt.Errorf("Unit %s.service %w", name, reason)
}

// UnitPath returns the path of the file of a unit, such as kubelet.service, or "" if there is none.
func (m *Manager) UnitPath(unit string) string {
	disk := m.machine.Disk()
	for _, dir := range unitSearchPath {
		if file := dir + "/" + unit; disk.Exists(file) {
			return file
		}
	}
	return ""
}

// UnitFiles returns the names of all unit files, sorted.
func (m *Manager) UnitFiles() (units []string) {
	for _, dir := range unitSearchPath {
		for _, file := range m.machine.Disk().List(dir) {
			if path.Dir(file) == dir && IsUnitName(path.Base(file)) {
				units = append(units, path.Base(file))
			}
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

// IsUnitName reports whether name ends in the suffix of a unit type.
func IsUnitName(name string) bool {
	return slices.Contains([]string{".service", ".timer", ".socket", ".mount", ".automount", ".swap", ".path", ".target", ".slice"},
		path.Ext(name))
}

// ReportUnmodeledUnit gives the notice for a unit that is not a service.
func (m *Manager) ReportUnmodeledUnit(unit string) {
	m.machine.ReportUnmodeled("the systemd unit "+unit+" has no effect", "real systemd also runs units that are not services")
}

// unitCacheKey is the kernel memo key for the cache of parsed unit files, indexed by their paths and text. Hundreds of
// machines have the same files, and parsed files are read-only.
type unitCacheKey struct{}

// readUnitFile loads and parses a service's unit file and drop-ins. The error wraps ErrNotFound or ErrMasked.
func (m *Manager) readUnitFile(name string) (*unitFile, error) {
	disk, file := m.machine.Disk(), m.UnitPath(name+".service")
	text, err := disk.ReadFile(file)
	switch {
	case disk.Resolve(file) == "/dev/null" || err == nil && len(text) == 0:
		return nil, unitError(name, ErrMasked)
	case err != nil:
		return nil, unitError(name, ErrNotFound)
	}
	sources := []unitSource{{file, string(text)}}
	for _, dropIn := range m.DropIns(name) {
		if text, err := disk.ReadFile(dropIn); err == nil {
			sources = append(sources, unitSource{dropIn, string(text)})
		}
	}
	var key strings.Builder
	for _, source := range sources {
		key.WriteString(source.path + "\x00" + source.text + "\x00")
	}
	known := m.machine.Datacenter().Kernel().Singleton(unitCacheKey{}, func() any { return map[string]*unitFile{} }).(map[string]*unitFile)
	if known[key.String()] == nil {
		known[key.String()] = parseUnit(name, sources)
	}
	return known[key.String()], nil
}

// DropIns returns the paths of a unit's drop-in files, sorted by name. An administrator's file overrides a package's
// file with the same name.
func (m *Manager) DropIns(name string) (files []string) {
	for _, dir := range unitSearchPath {
		dir += "/" + name + ".service.d"
		for _, file := range m.machine.Disk().List(dir) {
			overridden := slices.ContainsFunc(files, func(own string) bool { return path.Base(own) == path.Base(file) })
			if path.Dir(file) == dir && path.Ext(file) == ".conf" && !overridden {
				files = append(files, file)
			}
		}
	}
	slices.SortFunc(files, func(a, b string) int { return strings.Compare(path.Base(a), path.Base(b)) })
	return files
}

// enabledUnits returns the units that have a symlink in bootLinkDirs, sorted. The unit is identified by the link's name, not its target.
// Regular files are ignored.
func (m *Manager) enabledUnits() (units []string) {
	disk := m.machine.Disk()
	for _, dir := range bootLinkDirs {
		for _, link := range disk.List(UnitDir + "/" + dir) {
			if target, isLink := disk.Readlink(link); isLink && target != "/dev/null" {
				units = append(units, path.Base(link))
			}
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

// Enabled reports whether the service starts at boot.
func (m *Manager) Enabled(name string) bool {
	return slices.Contains(m.enabledUnits(), name+".service")
}

// UnitFileState returns what systemctl is-enabled prints: enabled, disabled, static, masked or not-found.
func (m *Manager) UnitFileState(name string) string {
	switch f, err := m.readUnitFile(name); {
	case errors.Is(err, ErrMasked):
		return "masked"
	case err != nil:
		return "not-found"
	case m.Enabled(name):
		return "enabled"
	case len(f.linkDirs) == 0:
		return "static"
	}
	return "disabled"
}

// Enable creates the symlinks that a service's [Install] section specifies, and returns the new ones. The error wraps ErrNotFound,
// ErrMasked or hardware.ErrNoSpace.
func (m *Manager) Enable(name string) (created []string, err error) {
	f, err := m.readUnitFile(name)
	if err != nil {
		return nil, err
	}
	disk := m.machine.Disk()
	for _, dir := range f.linkDirs {
		link := UnitDir + "/" + dir + "/" + name + ".service"
		if _, isLink := disk.Readlink(link); isLink {
			continue
		}
		if err := disk.WriteSymlink(link, hardware.Symlink{Target: f.path}); err != nil {
			return created, err
		}
		created = append(created, link)
	}
	return created, nil
}

// Disable removes the links that start a service, and returns them.
func (m *Manager) Disable(name string) (removed []string) {
	disk := m.machine.Disk()
	for _, link := range disk.List(UnitDir) {
		if _, isLink := disk.Readlink(link); isLink && path.Base(link) == name+".service" && path.Dir(link) != UnitDir {
			disk.RemoveSync(link)
			removed = append(removed, link)
		}
	}
	return removed
}

// Mask links a service's unit file in UnitDir to /dev/null, so that it cannot be started. It reports whether it has
// created the link, and fails if an administrator's unit file is in the way.
func (m *Manager) Mask(name string) (created bool, err error) {
	disk, file := m.machine.Disk(), UnitDir+"/"+name+".service"
	if disk.Resolve(file) == "/dev/null" {
		return false, nil
	}
	if disk.Exists(file) {
		// ksim installs packaged units in UnitDir too. Move such a unit to packageUnitDir, where a real package puts it, to make
		// room for the link.
		f, err := m.readUnitFile(name)
		if err != nil || !slices.Contains(m.initiallyEnabled, name) || f.hasBadSetting || len(f.execStart) == 0 ||
			!strings.HasPrefix(f.execStart[0].argv[0], "/usr/") || strings.HasPrefix(f.execStart[0].argv[0], "/usr/local/") {
			return false, fmt.Errorf("File %s already exists.", file)
		}
		content, _ := disk.Read(file) // cannot fail: the file was just read
		if err := disk.WriteSync(packageUnitDir+"/"+name+".service", content); err != nil {
			return false, err
		}
	}
	if err := disk.WriteSymlink(file, hardware.Symlink{Target: "/dev/null"}); err != nil {
		return false, err
	}
	m.DaemonReload()
	return true, nil
}

// Unmask undoes Mask, and reports whether the service was masked.
func (m *Manager) Unmask(name string) bool {
	disk, file := m.machine.Disk(), UnitDir+"/"+name+".service"
	if disk.Resolve(file) != "/dev/null" && (!disk.Exists(file) || disk.Size(file) > 0) {
		return false
	}
	disk.RemoveSync(file)
	m.DaemonReload()
	return true
}
