package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the version skew policy (kubernetes.io/releases/version-skew-policy, v1.36) where no component enforces it and
// failures appear only later: ksim reports a violation once per component and machine, and gives a notice. Leaves out: a kube-proxy that
// does not run as a pod, and cloud controller managers.

const apiServerProgram = "kube-apiserver"

// skewChecker tracks the release of every running component and reports version skew violations.
type skewChecker struct {
	cluster              *Cluster
	hasMixedVersions     bool // some component's minor differs from the cluster's initial one; until then no check is needed
	newestAPIServerMinor int  // the newest release of any API server so far
	reportedViolations   map[skewViolationKey]bool
}

type skewViolationKey struct{ machine, component string }

// componentInstance is a running Kubernetes component and its release.
type componentInstance struct {
	component    string
	process      *hardware.Process
	release      *api.Release
	argv         []string
	apiServerURL string // API server URL given explicitly; "" if it comes from the kubeconfig
}

// onStart records a newly started component and checks its skew. If it is an API server, all other components are
// checked too.
func (s *skewChecker) onStart(started componentInstance) {
	h := s.cluster.hostsByName[started.process.Machine().Name]
	h.components = append(slices.DeleteFunc(h.components, func(i componentInstance) bool { return !i.process.Alive() }), started)
	s.cluster.groundTruth.changeCounters.Increment(truth.CategoryMachines)
	s.hasMixedVersions = s.hasMixedVersions || started.release.Minor != s.cluster.release.Minor
	if started.component == apiServerProgram {
		s.newestAPIServerMinor = max(s.newestAPIServerMinor, started.release.Minor)
	}
	if !s.hasMixedVersions {
		return
	}
	s.check(&started)
	if started.component != apiServerProgram {
		return
	}
	for _, other := range s.cluster.hosts {
		for i := range other.components {
			if other.components[i].component != apiServerProgram {
				s.check(&other.components[i])
			}
		}
	}
}

// componentVersions returns the version of each component running on the machine. If a component has several instances, the
// oldest version is used.
func (h *host) componentVersions() map[string]string {
	all := map[string]*api.Release{}
	texts := map[string]string{}
	for _, i := range h.components {
		was := all[i.component]
		if !i.process.Alive() || was != nil && cmp.Or(was.Minor-i.release.Minor, was.Patch-i.release.Patch) <= 0 {
			continue
		}
		all[i.component], texts[i.component] = i.release, i.release.Version()
	}
	return texts
}

// checkClient checks the version skew of a kubectl, identified by its user agent. The policy has no rule for other
// clients.
func (s *skewChecker) checkClient(p *hardware.Process, server, userAgent string) {
	version, isKubectl := strings.CutPrefix(userAgent, "kubectl/")
	release, err := api.ParseRelease(version)
	if !isKubectl || err != nil || !s.hasMixedVersions && release.Minor == s.cluster.release.Minor {
		return
	}
	s.check(&componentInstance{component: "kubectl", process: p, release: release, apiServerURL: server})
}

// check compares a component's release with that of each API server it can reach, and reports the first violation.
func (s *skewChecker) check(i *componentInstance) {
	at := skewViolationKey{i.process.Machine().Name, i.component}
	if !i.process.Alive() {
		return
	}
	only := s.pinnedAPIServerHost(i)
	for _, h := range s.cluster.controlPlaneOrEtcdHosts {
		for _, server := range h.components {
			if server.component != apiServerProgram || !server.process.Alive() || only != nil && only != h {
				continue
			}
			rule, broken := skewRule(i.component, i.release, server.release)
			if !broken {
				continue
			}
			s.reportUnmodeledSkew(i, server.release)
			if s.reportedViolations[at] {
				return
			}
			s.reportedViolations[at] = true
			i.process.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "VersionSkew", Object: "machine/" + at.machine,
				Component: i.component, Message: fmt.Sprintf("%s %s is not supported with %s %s on %s: %s "+
					"(kubernetes.io/releases/version-skew-policy, which nothing enforces)", i.component, i.release.Version(),
					apiServerProgram, server.release.Version(), h.Name, rule)})
			return
		}
	}
}

// reportUnmodeledSkew reports a notice that the effects of a skew violation are not modeled. It stays silent for kubectl, and for the
// temporary skew that occurs during a correct upgrade.
func (s *skewChecker) reportUnmodeledSkew(i *componentInstance, server *api.Release) {
	newer := i.release.Minor > server.Minor
	switch {
	case i.component == "kubectl": // "kubectl version" prints its own skew warning
		return
	case newer && i.component != apiServerProgram && i.release.Minor <= s.newestAPIServerMinor && s.isUpgradedWithControlPlane(i):
		return
	}
	relation, other := "newer", "the API server"
	distance := max(i.release.Minor-server.Minor, server.Minor-i.release.Minor)
	if !newer {
		relation = fmt.Sprintf("%d minor releases older", distance)
	} else if i.component == apiServerProgram {
		relation = fmt.Sprintf("%d minor releases newer", distance)
	}
	if i.component == apiServerProgram {
		other = "another API server"
	}
	i.process.ReportUnmodeled(fmt.Sprintf("%s %s is %s than %s (%s), which is unsupported", i.component, i.release.Version(), relation,
		other, server.Version()), "a real cluster may fail in ways that ksim does not know")
}

// isUpgradedWithControlPlane reports whether a component is upgraded together with a control plane node, and thus before the API servers
// of the remaining ones. Before v1.28 that includes kube-proxy on all nodes.
func (s *skewChecker) isUpgradedWithControlPlane(i *componentInstance) bool {
	return i.component != "kubelet" || s.cluster.hostsByName[i.process.Machine().Name].HasRole(spec.RoleControlPlane)
}

// pinnedAPIServerHost returns the control plane host whose API server a component uses exclusively, because its kubeconfig
// names that machine rather than the load balancer. It returns nil if the component can reach any API server.
func (s *skewChecker) pinnedAPIServerHost(i *componentInstance) *host {
	server := i.apiServerURL
	for _, arg := range i.argv {
		if path, ok := strings.CutPrefix(arg, "--kubeconfig="); ok {
			config, _ := controlplane.ReadKubeconfig(i.process, path) // without a readable kubeconfig the component exits anyway
			server = config.Server
		}
	}
	_, address, _ := strings.Cut(server, "://")
	name, _, _ := strings.Cut(address, ":")
	for _, h := range s.cluster.controlPlaneOrEtcdHosts {
		if h.HasRole(spec.RoleControlPlane) && (h.Name == name || h.machine.IP() == name) {
			return h
		}
	}
	return nil
}

// skewRule returns the skew policy's rule for a component relative to an API server, and whether the two releases
// violate it.
func skewRule(component string, own, server *api.Release) (rule string, broken bool) {
	older := server.Minor - own.Minor
	switch component {
	case "kubelet", kubeProxyProgram:
		return fmt.Sprintf("it may be up to %d minor releases older and never newer", server.MaxKubeletVersionSkew),
			older < 0 || older > server.MaxKubeletVersionSkew
	case apiServerProgram:
		return "they may be one minor release apart", older < -1 || older > 1
	case "kubectl":
		return "it may be one minor release older or newer", older < -1 || older > 1
	}
	return "it may be one minor release older and never newer", older < 0 || older > 1
}
