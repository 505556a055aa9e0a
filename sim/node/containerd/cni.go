package containerd

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models how containerd loads the CNI configuration and finds its plugins (internal/cri/server/cni_conf_syncer.go, v2.2;
// go-cni opts.go loadFromConfDir, v1.1): the first file of the directory counts, and is read again whenever the directory
// changes. Leaves out, with a notice: what the plugins do with their settings. Leaves out also that a sandbox cannot be
// destroyed without a configuration.

// The directories of the CNI configuration and plugins, and the installed configuration.
const (
	CNIConfigDir  = "/etc/cni/net.d"
	CNIPluginDir  = "/opt/cni/bin"
	CNIConfigPath = CNIConfigDir + "/10-bridge.conflist"
)

// CNIPluginContent is the placeholder content of an installed plugin's executable.
const CNIPluginContent = "\x7fELF CNI plugin\n"

// InstalledCNIPlugins returns the names of the plugins that the installed configuration needs.
func InstalledCNIPlugins() []string { return []string{"loopback", "bridge", "host-local", "portmap"} }

// isReferencePlugin reports whether a plugin is in the kubernetes-cni package but not among InstalledCNIPlugins. Such plugins have no file
// on the simulated disk, but are assumed to exist.
func isReferencePlugin(name string) bool {
	return slices.Contains([]string{"bandwidth", "dhcp", "dummy", "firewall", "host-device", "ipvlan", "macvlan", "ptp", "sbr", "static",
		"tap", "tuning", "vlan", "vrf"}, name)
}

// InstalledCNIConfig returns the configuration that assigns pod IPs from the machine's range (cni.dev, plugins/main/bridge).
func (r *Runtime) InstalledCNIConfig() string {
	return `{
  "cniVersion": "1.0.0",
  "name": "bridge",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "cni0",
      "isGateway": true,
      "ipMasq": true,
      "ipam": {
        "type": "host-local",
        "ranges": [[{"subnet": "` + r.PodCIDR() + `"}]],
        "routes": [{"dst": "0.0.0.0/0"}]
      }
    },
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
`
}

// cniPlugin is one plugin of a network's configuration.
type cniPlugin struct {
	Type string `json:"type"`
	IPAM struct {
		Type string `json:"type"`
	} `json:"ipam"`
}

// podNetwork is the CNI configuration as the daemon last loaded it.
type podNetwork struct {
	plugins []cniPlugin
	err     error       // why no configuration is loaded
	cause   sim.EventID // the trace event that led to the most recent load
}

var errCNINotInitialized = errors.New("cni plugin not initialized")

// NetworkError returns the message of the runtime's NetworkReady condition if that is false, and the trace event that
// explains it. The message is "" if the network is ready.
func (r *Runtime) NetworkError() (message string, cause sim.EventID) {
	if r.network.err == nil {
		return "", 0
	}
	return "Network plugin returns error: " + errCNINotInitialized.Error(), r.network.cause
}

// watchCNIConfig loads the CNI configuration now, and whenever it changes while the daemon runs.
func (r *Runtime) watchCNIConfig(daemon *hardware.Process) {
	load := func(failure string) {
		plugins, err := r.loadCNIConfig()
		if r.network.err != nil && err == nil {
			r.networkRepairedAt, r.networkRepairCause = r.kernel.Now(), r.kernel.Cause()
		}
		r.network = podNetwork{plugins, err, r.kernel.Cause()}
		if err != nil {
			daemon.Log(daemonLogLine(fmt.Sprintf(`level=error msg=%q error="cni config load failed: %v"`, failure, err)))
		}
	}
	load("failed to load cni during init, please check CRI plugin status before setting up network for pods")
	r.machine.Disk().Watch(CNIConfigDir, daemon.Scope(), func(string) {
		load("failed to reload cni configuration after receiving fs change event")
	})
}

type daemonLogLine string

func (l daemonLogLine) String() string { return string(l) }

func (r *Runtime) loadCNIConfig() ([]cniPlugin, error) {
	files := r.machine.Disk().List(CNIConfigDir)
	i := slices.IndexFunc(files, func(file string) bool {
		return path.Dir(file) == CNIConfigDir && slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(file))
	})
	if i < 0 {
		return nil, fmt.Errorf("no network config found in %s: %w: failed to load cni config", CNIConfigDir, errCNINotInitialized)
	}
	text, _ := r.machine.Disk().ReadFile(files[i]) // cannot fail: the file was just listed
	plugins, err := parseCNIConfig(files[i], text)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid cni config: failed to load cni config", err)
	}
	if installed := r.InstalledCNIConfig(); string(text) != installed && !equalJSON(text, []byte(installed)) &&
		!slices.ContainsFunc(plugins, r.isUnknownPlugin) {
		r.machine.ReportUnmodeled("the settings in "+files[i]+" have no effect",
			"real pods get their addresses and routes from them, and may be unable to reach each other")
	}
	return plugins, nil
}

// isUnknownPlugin reports whether a plugin or its IPAM plugin is not a standard one and has no executable on the machine. Its
// settings then do not matter, because sandbox creation fails.
func (r *Runtime) isUnknownPlugin(p cniPlugin) bool {
	return slices.ContainsFunc([]string{p.Type, p.IPAM.Type}, func(name string) bool {
		return !slices.Contains(InstalledCNIPlugins(), name) && r.checkCNIExecutable(name) != nil
	})
}

func equalJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// parseCNIConfig returns the plugins of a list (.conflist) or of a single network.
func parseCNIConfig(file string, text []byte) ([]cniPlugin, error) {
	if path.Ext(file) != ".conflist" {
		var plugin cniPlugin
		err := json.Unmarshal(text, &plugin)
		if err == nil && plugin.Type == "" {
			err = errors.New("missing 'type'")
		}
		if err != nil {
			return nil, fmt.Errorf("failed to load CNI config file %s: error parsing configuration: %w", file, err)
		}
		return []cniPlugin{plugin}, nil
	}
	var list struct {
		Name    *string     `json:"name"`
		Plugins []cniPlugin `json:"plugins"`
	}
	err := json.Unmarshal(text, &list)
	switch untyped := slices.IndexFunc(list.Plugins, func(p cniPlugin) bool { return p.Type == "" }); {
	case err != nil:
	case list.Name == nil:
		err = errors.New("no name")
	case len(list.Plugins) == 0:
		err = errors.New("no plugins in list")
	case untyped >= 0:
		err = fmt.Errorf("failed to parse plugin config %d: error parsing configuration: missing 'type'", untyped)
	}
	if err != nil {
		return nil, fmt.Errorf("failed to load CNI config list file %s: error parsing configuration list: %w", file, err)
	}
	return list.Plugins, nil
}

// setUpPodNetwork returns the error with which the plugins fail to add a sandbox to the network, if any.
func (r *Runtime) setUpPodNetwork() error {
	if !r.options.ReadsConfigFiles {
		return nil
	}
	if r.network.err != nil {
		return errCNINotInitialized
	}
	return r.checkCNIPlugins(r.network.plugins)
}

// checkCNIPlugins checks that the executables of the plugins can be run. containerd always runs loopback first.
func (r *Runtime) checkCNIPlugins(plugins []cniPlugin) error {
	for _, plugin := range append([]cniPlugin{{Type: "loopback"}}, plugins...) {
		for _, name := range []string{plugin.Type, plugin.IPAM.Type} {
			if err := r.checkCNIExecutable(name); err != nil {
				return fmt.Errorf("plugin type=%q failed (add): %w", plugin.Type, err)
			}
		}
	}
	return nil
}

func (r *Runtime) checkCNIExecutable(name string) error {
	if name == "" || isReferencePlugin(name) {
		return nil
	}
	disk, file := r.machine.Disk(), CNIPluginDir+"/"+name
	text, err := disk.ReadFile(file)
	switch {
	case err != nil:
		return fmt.Errorf("failed to find plugin %q in path [%s]", name, CNIPluginDir)
	case !slices.Contains(InstalledCNIPlugins(), name):
		r.machine.ReportUnmodeled("the CNI plugin "+name+" is not run", "real pods get their addresses and routes from it")
	case !disk.IsExecutable(file):
		return fmt.Errorf("netplugin failed with no error message: fork/exec %s: permission denied", file)
	case string(text) != CNIPluginContent:
		return fmt.Errorf("netplugin failed with no error message: fork/exec %s: exec format error", file)
	}
	return nil
}

// reportUnsimulatedCNIInstaller warns the user if the CNI configuration is missing and the container mounts its directory. The real
// container would probably install one, but ksim does not run it.
func (c *Container) reportUnsimulatedCNIInstaller() {
	if c.runtime.network.err != nil && slices.ContainsFunc(c.Mounts, func(m hardware.Mount) bool { return m.HostPath == CNIConfigDir }) {
		c.runtime.machine.ReportUnmodeled(c.Image+" does not write a configuration to "+CNIConfigDir,
			"a real network add-on does, which makes the node Ready")
	}
}
