package advice

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/node/systemd"
	"ksim/sim/userland/program"
)

// MachineLookup gives access to the machines of a cluster, so that advice can say on which one a command would work.
type MachineLookup interface {
	Spec() *spec.ClusterSpec
	// Machine returns the named machine, or nil if it does not exist.
	Machine(name string) *hardware.Machine
}

// controlPlaneComponents returns the components that run as static pods in a kubeadm cluster, and as systemd units in a
// cluster installed from binaries.
func controlPlaneComponents() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
}

// disabledManifestDir is where the advice moves a manifest in order to stop its static pod.
const disabledManifestDir = "/etc/kubernetes"

func unitFile(name string) string { return path.Join(systemd.UnitDir, name+".service") }

func manifestFile(name string) string { return path.Join(phases.ManifestDir, name+".yaml") }

// unitOrManifestFile returns the unit file or static pod manifest of a component on a machine, or "" if it has neither. It
// also finds a manifest that has been moved to one of the usual places to stop the pod.
func unitOrManifestFile(m *hardware.Machine, component string) string {
	candidates := []string{unitFile(component), manifestFile(component)}
	for _, dir := range []string{disabledManifestDir, program.HomeDir, "/tmp"} {
		candidates = append(candidates, path.Join(dir, component+".yaml"))
	}
	for _, file := range candidates {
		if m.Disk().Exists(file) {
			return file
		}
	}
	return ""
}

// findComponentHost returns a machine on which the component is installed: the local machine if possible, otherwise the first
// running one. It returns nil if there is none.
func findComponentHost(cluster MachineLookup, current *hardware.Machine, component string) *hardware.Machine {
	if unitOrManifestFile(current, component) != "" {
		return current
	}
	for _, described := range cluster.Spec().Machines() {
		m := cluster.Machine(described.Name)
		if m != nil && m.Up() && unitOrManifestFile(m, component) != "" {
			return m
		}
	}
	return nil
}

// commandOnHost wraps command in ssh unless host is the local machine.
func commandOnHost(host, current *hardware.Machine, command string) string {
	if host == current {
		return command
	}
	return program.QuoteCommandLine([]string{"ssh", host.Name, command})
}

// ForMissingSystemdUnit returns advice for "systemctl VERB UNIT" when the machine has no such unit. The name may be mistyped, or
// may refer to a static pod or to a component on another machine.
func ForMissingSystemdUnit(cluster MachineLookup, current *hardware.Machine, verb, unit string) program.Advice {
	name := guessIntendedUnit(current, unit)
	if name == "" {
		return program.Advice{}
	}
	host := findComponentHost(cluster, current, name)
	if host == nil {
		return program.Advice{}
	}
	a := program.Advice{
		Reason:  fmt.Sprintf("the unit on %s is called %s", host.Name, name),
		Command: fmt.Sprintf("systemctl %s %s", verb, name),
	}
	if name == unit {
		a.Reason = fmt.Sprintf("%s is a unit of %s, not of %s", name, host.Name, current.Name)
	}
	if file := unitOrManifestFile(host, name); file != unitFile(name) {
		a.Reason = fmt.Sprintf("%s is a static pod on %s, not a systemd unit, and runs while its manifest is in %s",
			name, host.Name, path.Dir(manifestFile(name)))
		a.Command = staticPodCommand(verb, name, file)
	}
	a.Command = commandOnHost(host, current, a.Command)
	return a
}

// guessIntendedUnit returns the control plane component or local unit that a name most likely means, or "".
func guessIntendedUnit(m *hardware.Machine, typed string) string {
	names := controlPlaneComponents()
	for _, file := range m.Disk().DirEntries(systemd.UnitDir) {
		if name, isService := strings.CutSuffix(file, ".service"); isService {
			names = append(names, name)
		}
	}
	switch {
	case slices.Contains(names, typed):
		return typed
	case slices.Contains(names, "kube-"+typed):
		return "kube-" + typed
	}
	return program.NearestWord(typed, names)
}

// staticPodCommand returns the static pod equivalent of a systemctl verb.
func staticPodCommand(verb, name, manifest string) string {
	parked := manifest != manifestFile(name)
	switch verb {
	case "stop", "disable":
		if !parked {
			return fmt.Sprintf("mv %s %s/", manifest, disabledManifestDir)
		}
	case "start", "enable":
		if parked {
			return fmt.Sprintf("mv %s %s", manifest, manifestFile(name))
		}
	case "restart", "try-restart", "reload", "reload-or-restart":
		if parked {
			return fmt.Sprintf("mv %s %s", manifest, manifestFile(name))
		}
		// The kubelet restarts the stopped container. xargs -r covers the case that none is running, as after a manifest
		// change.
		return fmt.Sprintf("crictl ps -q --name %s | xargs -r crictl stop", name)
	case "cat":
		return "cat " + manifest
	}
	return "crictl ps -a --name " + name
}

// CommandNotFound returns advice for a unit name that was typed as a command, as in "etcd.service --data-dir".
func CommandNotFound(cluster MachineLookup, current *hardware.Machine, args []string) program.Advice {
	unit, isUnit := strings.CutSuffix(args[0], ".service")
	if !isUnit {
		return program.Advice{}
	}
	name := guessIntendedUnit(current, unit)
	if name == "" {
		return program.Advice{}
	}
	host := findComponentHost(cluster, current, name)
	if host == nil {
		return program.Advice{}
	}
	file := unitOrManifestFile(host, name)
	command := "cat " + file
	if len(args) > 1 {
		command = program.QuoteCommandLine([]string{"grep", "-e", args[1], file})
	}
	return program.Advice{
		Reason:  fmt.Sprintf("%s is not a command; the flags of %s are in a file on %s", args[0], name, host.Name),
		Command: commandOnHost(host, current, command),
	}
}
