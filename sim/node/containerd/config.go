package containerd

import (
	_ "embed" // for DefaultConfig
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"ksim/sim/hardware"
)

// Models how containerd loads its configuration (cmd/containerd/server/config/config.go, v2.2): errors of syntax, the
// version, imports and disabled plugins. Leaves out, with a notice: every other setting that differs from its default.

// ConfigPath is where containerd looks for its configuration.
const ConfigPath = "/etc/containerd/config.toml"

const defaultImports = "/etc/containerd/conf.d/*.toml"

// InstalledConfig is the configuration of a new machine, as Kubernetes's "Container Runtimes" page recommends it.
const InstalledConfig = `version = 3

[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
  SystemdCgroup = true
`

// DefaultConfig is the output of containerd config default, without the plugins that Kubernetes does not use directly.
//
//go:embed default_config.toml
var DefaultConfig string

// errCRIDisabled is what a CRI call returns if containerd runs without its CRI plugin.
var errCRIDisabled = errors.New("rpc error: code = Unimplemented desc = unknown service runtime.v1.RuntimeService")

// daemonConfig is what ksim takes from containerd's configuration.
type daemonConfig struct {
	machine          *hardware.Machine
	isCRIDisabled    bool
	systemdCgroup    bool
	overridesImports bool     // a file has replaced defaultImports
	loadedFiles      []string // the files that have been read
}

// loadConfig reads the configuration that the daemon's arguments name.
func loadConfig(m *hardware.Machine, argv []string) (*daemonConfig, error) {
	file := ConfigPath
	for len(argv) > 0 {
		name, value, joined := strings.Cut(argv[0], "=")
		argv = argv[1:]
		if !joined && len(argv) > 0 && !strings.HasPrefix(argv[0], "-") {
			value, argv = argv[0], argv[1:]
		}
		switch strings.TrimLeft(name, "-") {
		case "config", "c":
			file = value
		case "log-level", "l", "address", "a", "root", "state":
			m.ReportUnmodeled("containerd "+name+" has no effect", "a real containerd uses it in place of its configuration")
		default:
			return nil, fmt.Errorf("flag provided but not defined: -%s", strings.TrimLeft(name, "-"))
		}
	}
	c := &daemonConfig{machine: m}
	if text, _ := m.Disk().ReadFile(file); string(text) == InstalledConfig { // a missing file is handled below
		c.systemdCgroup = true
	} else if file != ConfigPath || m.Disk().Exists(file) {
		if err := c.load(file); err != nil {
			return nil, err
		}
	}
	if !c.overridesImports {
		if err := c.loadImport("/", defaultImports); err != nil {
			return nil, err
		}
	}
	if !c.systemdCgroup && !c.isCRIDisabled {
		m.ReportUnmodeled("running containerd without SystemdCgroup = true has no effect",
			"on a real node pods restart again and again if the kubelet uses the systemd cgroup driver and containerd does not")
	}
	return c, nil
}

// load reads a file and those that it imports.
func (c *daemonConfig) load(file string) error {
	if slices.Contains(c.loadedFiles, file) {
		return nil
	}
	c.loadedFiles = append(c.loadedFiles, file)
	text, err := c.machine.Disk().ReadFile(file)
	if err != nil {
		return fmt.Errorf("open %s: %w", file, err)
	}
	var header struct {
		Version         int      `toml:"version"`
		DisabledPlugins []string `toml:"disabled_plugins"`
		Imports         []string `toml:"imports"`
	}
	var settings map[string]any
	for _, into := range []any{&settings, &header} {
		if err := toml.Unmarshal(text, into); err != nil {
			return describeTOMLError(err)
		}
	}
	if header.Version > 3 {
		return fmt.Errorf("failed to load TOML from %s: expected containerd config version equal to or less than `3`, got `%d`",
			file, header.Version)
	}
	if err := c.disablePlugins(file, header.Version, header.DisabledPlugins); err != nil {
		return err
	}
	c.compareWithDefaults(file, settings)
	c.overridesImports = c.overridesImports || header.Imports != nil
	for _, pattern := range header.Imports {
		if err := c.loadImport(path.Dir(file), pattern); err != nil {
			return err
		}
	}
	return nil
}

func (c *daemonConfig) loadImport(dir, pattern string) error {
	if !path.IsAbs(pattern) {
		pattern = path.Join(dir, pattern)
	}
	if !strings.Contains(pattern, "*") {
		return c.load(pattern)
	}
	for _, file := range c.machine.Disk().List(path.Dir(pattern)) {
		if matches, _ := path.Match(pattern, file); !matches { // an invalid pattern matches nothing
			continue
		}
		if err := c.load(file); err != nil {
			return err
		}
	}
	return nil
}

func describeTOMLError(err error) error {
	if at := (*toml.DecodeError)(nil); errors.As(err, &at) {
		row, column := at.Position()
		return fmt.Errorf("failed to unmarshal TOML at row %d column %d: %w", row, column, err)
	}
	return fmt.Errorf("failed to unmarshal TOML: %w", err)
}

// disablePlugins applies disabled_plugins. Short plugin names are allowed only in config version 1, which is the default.
func (c *daemonConfig) disablePlugins(file string, version int, plugins []string) error {
	for _, name := range plugins {
		switch {
		case version > 1 && !strings.Contains(name, "."):
			return fmt.Errorf("failed to load TOML from %s: invalid disabled plugin URI %q expect io.containerd.x.vx", file, name)
		case name == "cri" || name == "io.containerd.grpc.v1.cri" || strings.HasPrefix(name, "io.containerd.cri.v1."):
			c.isCRIDisabled = true
		default:
			c.machine.ReportUnmodeled("disabling containerd's plugin "+name+" has no effect", "a real containerd may be unable to run pods")
		}
	}
	return nil
}

// compareWithDefaults gives a notice for each setting that differs from its default.
func (c *daemonConfig) compareWithDefaults(file string, settings map[string]any) {
	var defaultSettings map[string]any
	_ = toml.Unmarshal([]byte(DefaultConfig), &defaultSettings) // cannot fail: the text is fixed
	defaults := flattenSettings("", defaultSettings)
	given := flattenSettings("", settings)
	for _, key := range slices.Sorted(maps.Keys(given)) {
		value := given[key]
		usual, known := defaults[key]
		// config version 2 kept these settings under a single CRI plugin, so look up their new key.
		if rest, isOld := strings.CutPrefix(key, "plugins.io.containerd.grpc.v1.cri."); isOld && !known {
			usual, known = defaults["plugins.io.containerd.cri.v1.runtime."+rest]
		}
		switch {
		case key == "version" || key == "disabled_plugins" || key == "imports":
		case strings.HasSuffix(key, ".containerd.runtimes.runc.options.SystemdCgroup"):
			c.systemdCgroup = value == true
		case known && reflect.DeepEqual(value, usual), !known && slices.Contains([]string{"", "0", "false", "[]"}, fmt.Sprint(value)):
		default:
			c.machine.ReportUnmodeled(fmt.Sprintf("%s = %v in %s has no effect", key, value, file),
				"a real containerd uses it, and may fail to start or to run pods if it is wrong")
		}
	}
}

// flattenSettings returns the values of nested tables by their dotted keys.
func flattenSettings(prefix string, table map[string]any) map[string]any {
	flat := map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(table)) {
		if nested, ok := table[key].(map[string]any); ok {
			maps.Copy(flat, flattenSettings(prefix+key+".", nested))
		} else {
			flat[prefix+key] = table[key]
		}
	}
	return flat
}

// UsesSystemdCgroup reports whether SystemdCgroup was true in the configuration when the daemon last started.
func (r *Runtime) UsesSystemdCgroup() bool { return r.usesSystemdCgroup }
