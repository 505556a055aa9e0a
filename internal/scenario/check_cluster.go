package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
)

// Cluster limits and defaults. Unless noted otherwise, they are ksim's own, not taken from upstream.
const (
	maxWorkers              = 5000 // the documented maximum number of nodes in a Kubernetes cluster
	maxEtcdMembers          = 9
	defaultWorkers          = 2
	defaultHAReplicas       = 3 // default number of control plane nodes and etcd machines in HA topologies
	defaultNetworkLatency   = 500 * time.Microsecond
	defaultJitter           = 200 * time.Microsecond
	defaultInterZoneLatency = time.Millisecond
	defaultFsyncLatency     = time.Millisecond
)

// ComponentsWithSettableFlags returns the names of the Kubernetes components whose flags a scenario can set.
func ComponentsWithSettableFlags() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubelet"}
}

// Release returns the cluster's full Kubernetes version, such as "v1.36.0".
func (s *Scenario) Release() string { return s.release().Version() }

func (s *Scenario) release() *api.Release {
	release, err := api.ParseRelease(s.Spec.KubernetesVersion)
	if err != nil {
		panic(err) // cannot fail: the version was validated during parsing
	}
	return release
}

// RunsRelease reports whether the cluster runs the given Kubernetes release, in any accepted notation.
func (s *Scenario) RunsRelease(kubernetes string) bool {
	release, err := api.ParseRelease(kubernetes)
	return err == nil && release.Version() == s.Release()
}

// WithDefaultRelease returns the scenario reparsed with a different default Kubernetes release. It returns s unchanged
// if the file, a parameter or a cluster dump specifies the release.
func (s *Scenario) WithDefaultRelease(kubernetes string) (*Scenario, error) {
	if s.Cluster.KubernetesVersion != "" || s.Dump != nil || s.RunsRelease(kubernetes) {
		return s, nil
	}
	if _, err := api.ParseRelease(kubernetes); err != nil {
		return nil, err
	}
	from := s.sourceFile
	from.DefaultKubernetesRelease = kubernetes
	other, err := parse(from, s.overrides, s.variedParamsSeed)
	if err == nil {
		other.Seed = s.Seed // keep the seed, which the command line may have overridden
	}
	return other, err
}

// checkCluster validates the cluster section and builds Scenario.Spec from it.
func (c *validator) checkCluster() {
	in := &c.Cluster
	s := &spec.ClusterSpec{KubernetesVersion: fmt.Sprintf("v1.%d", api.DefaultMinor), InstallMethod: spec.InstallKubeadm, Zones: in.Zones,
		Flags: map[string][]spec.Flag(in.Flags)}
	c.Spec, s.CertificateAge = s, in.CertificateAge
	if c.isEmptyText(&in.KubernetesVersion) {
		c.errorf(&in.KubernetesVersion, "kubernetes: the value is empty; give a release such as %s, or leave it out", s.KubernetesVersion)
	}
	if c.isEmptyText(&in.EtcdSnapshotFile) {
		c.warn(&in.EtcdSnapshotFile, 0, "from: the value is empty, so no snapshot is restored; name a file, or leave it out")
	}
	if c.isEmptyText(&in.MadeUpNodes) {
		c.warn(&in.MadeUpNodes, 0, "nodes: the value is empty, so it has no effect; write one such as 3x2, or leave it out")
	}
	if named := cmp.Or(string(in.KubernetesVersion), c.sourceFile.DefaultKubernetesRelease); named != "" {
		release, err := api.ParseRelease(named)
		if err != nil {
			c.errorf(&in.KubernetesVersion, "kubernetes: %v", err)
		} else {
			s.KubernetesVersion = release.Name()
			if release.Minor > api.NewestVerifiedMinor && in.KubernetesVersion != "" {
				c.warn(&in.KubernetesVersion, 0, "kubernetes: ksim knows the API of %s; its defaults, most feature gates and versions of "+
					"etcd and CoreDNS are carried over from v1.%d", release.MinorVersion(), api.NewestVerifiedMinor)
			}
		}
	}
	if in.CertificateAge >= pki.DefaultValidity {
		c.errorf(&in.CertificateAge, "certificateAge: the cluster would not start, because certificates expire after 8760h")
	}
	s.SystemdStartLimitBurst = ptr.Deref(in.StartLimitBurst, 0)
	if in.StartLimitBurst != nil && s.SystemdStartLimitBurst < 1 {
		c.errorf(in.StartLimitBurst, "startLimitBurst: %d, want 1 or more", s.SystemdStartLimitBurst)
	}
	if in.InstallMethod == string(spec.InstallSystemd) {
		s.InstallMethod = spec.InstallSystemd
	}
	if (in.startsFromDump() || c.sourceFile.Copy != nil) && c.checkDump(in, s) {
		c.checkLoadBalancer(in, s)
	} else {
		c.checkMachines(in, s)
		c.checkLoadBalancer(in, s)
		c.checkReservedNames(in, s)
	}
	c.checkNetworkDiskAndLoad(in, s)
	c.checkFlags(in, s)
	c.checkAddons(in, s)
	c.checkWorstPlacement(in.WorstPlacement, s)
}

// checkAddons rejects settings that are incompatible with kubeadm's add-ons.
func (c *validator) checkAddons(in *ClusterSection, s *spec.ClusterSpec) {
	s.Addons = in.Addons
	switch {
	case !in.Addons:
	case in.Managed:
		c.errorf(&in.Addons, "addons: kubeadm installs them, and a managed control plane has no kubeadm; set addons to false")
	case s.InstallMethod != spec.InstallKubeadm:
		c.errorf(&in.Addons, "addons: kubeadm installs them, so they need  install: kubeadm")
	case len(in.Flags["kube-proxy"]) > 0:
		c.errorf(&in.Addons, "addons: kube-proxy then runs as a DaemonSet and takes no flags; a step can edit the "+
			"kube-proxy ConfigMap in kube-system")
	}
}

// checkFlags validates every component flag against the cluster's Kubernetes release.
func (c *validator) checkFlags(in *ClusterSection, s *spec.ClusterSpec) {
	node := c.NodeOf(&in.Flags)
	release, err := api.ParseRelease(s.KubernetesVersion)
	if node == nil || node.Kind != source.KindMap || err != nil {
		return
	}
	for _, component := range node.MapEntries {
		if !slices.Contains(ComponentsWithSettableFlags(), component.Key.Text) {
			c.Problems.AddAt(component.Key, "flags: no component %q%s; allowed: %s", component.Key.Text,
				source.SuggestClosestWord(component.Key.Text, ComponentsWithSettableFlags()), joinOrNone(ComponentsWithSettableFlags()))
			continue
		}
		pairs := component.Value.MapEntries
		// The flags of a copied cluster come last, so that issues point to the scenario's own flags.
		own := in.Flags[component.Key.Text]
		copied := slices.DeleteFunc(slices.Clone(s.Flags[component.Key.Text]), func(f spec.Flag) bool { return slices.Contains(own, f) })
		issues := checkComponentFlags(component.Key.Text, release, slices.Concat(own, copied))
		// the built-in scenario "the-dead-flag" sets an ignored flag on purpose
		if !c.sourceFile.Builtin || len(c.overrides) > 0 {
			issues = append(issues, ignoredEvictionFlags(own, release, s.Flags[controllerManager])...)
		}
		for _, issue := range issues {
			if issue.index >= len(pairs) {
				continue
			}
			at := pairs[issue.index].Key
			if issue.concernsValue {
				at = pairs[issue.index].Value
			}
			if issue.concernsOtherFlags && len(copied) > 0 {
				issue.message += "; the copied cluster has " + strings.Join(spec.CommandLine(copied), " ")
			}
			if issue.isWarning {
				warning := c.Problems.New(at.Line, at.Column, issue.message)
				warning.IsNotice = issue.isAlsoRuntimeNotice
				c.Warnings = append(c.Warnings, warning)
			} else {
				c.Problems.AddAt(at, "%s", issue.message)
			}
		}
	}
}
