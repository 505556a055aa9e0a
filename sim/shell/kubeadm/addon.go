package kubeadm

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubeadm/addons"
)

// Models kubeadm init phase addon, and the point at which an upgrade updates the add-ons (cmd/phases/init/addons.go,
// cmd/phases/upgrade/addons.go, phases/upgrade/postupgrade.go, v1.11 to v1.37; up to v1.12 the command is alpha phase
// addon). Leaves out: the installation of missing add-ons during an upgrade (kubeadm up to v1.18), the
// need for --ignore-preflight-errors in later releases if CoreDNS is missing, --print-manifest, and patches.

// alphaPhase implements kubeadm alpha phase, the predecessor of init phase up to v1.12.
func (r *invocation) alphaPhase() error {
	if len(r.operands) == 0 || r.operands[0] != "addon" || r.version.Kubeadm.InitPhases {
		return sim.Refusalf("ksim models only  kubeadm alpha phase addon  up to v1.12; later it is  kubeadm init phase addon")
	}
	return r.runSinglePhase()
}

// installAddon implements a subphase of the addon phase.
func (i *initRun) installAddon(name string) error {
	c := i.clusterConfig
	if isAddonDisabled(c, name) {
		return nil
	}
	if i.dryRun {
		i.Printf("[dryrun] Would apply the add-on %s\n", name)
		return nil
	}
	install := i.newAddonInstaller(i.release)
	install.Config = addons.Config{KubeadmRelease: i.version, KubernetesRelease: i.release, Registry: c.ImageRepository,
		Endpoint: i.serverURL(), PodSubnet: c.Networking.PodSubnet, ServiceSubnet: c.Networking.ServiceSubnet,
		DNSDomain: c.Networking.DNSDomain}
	if name == "coredns" {
		return install.EnsureDNS()
	}
	return install.EnsureProxy()
}

// isAddonDisabled reports whether a configuration disables the named add-on.
func isAddonDisabled(c *config.ClusterConfiguration, name string) bool {
	return name == "coredns" && c.DNS.Disabled || name == "kube-proxy" && c.Proxy != nil && c.Proxy.Disabled
}

// disableSkippedAddons records in the configuration which add-ons --skip-phases leaves out, so that upgrades skip them, too
// (manageSkippedAddons in cmd/init.go, v1.36).
func (i *initRun) disableSkippedAddons() {
	c, skipped := i.clusterConfig, i.listFlag("skip-phases")
	if c.Proxy == nil { // The configuration has these fields only since v1beta4.
		return
	}
	skipsAll := slices.Contains(skipped, "addon")
	c.DNS.Disabled = c.DNS.Disabled || skipsAll || slices.Contains(skipped, "addon/coredns")
	c.Proxy.Disabled = c.Proxy.Disabled || skipsAll || slices.Contains(skipped, "addon/kube-proxy")
}

// newAddonInstaller returns an add-on installer for the given Kubernetes release that behaves like this kubeadm version.
func (r *invocation) newAddonInstaller(kubernetes *api.Release) *addons.Installer {
	return &addons.Installer{Proc: r.proc, Client: r.client, Printf: r.Printf,
		Warnf:          func(format string, args ...any) { r.warn("dns.go:205", format, args...) },
		KubeadmRelease: r.version, KubernetesRelease: kubernetes, Registry: r.stringFlag("image-repository"),
		Endpoint: r.kubeProxyServerURL(), PodSubnet: r.stringFlag("pod-network-cidr"), ServiceSubnet: r.stringFlag("service-cidr"),
		DNSDomain: r.stringFlag("service-dns-domain")}
}

// kubeProxyServerURL returns the URL at which kube-proxy reaches the API server.
func (r *invocation) kubeProxyServerURL() string {
	return "https://" + admin.ClusterOf(r.Env).Spec().KubeProxyAPIEndpoint()
}

// addonNames lists the add-ons in upgrade order. Each name is also that of the add-on's phase and ConfigMap.
var addonNames = [...]string{"coredns", "kube-proxy"}

// upgradeAddons upgrades the named add-ons. Since v1.28, this happens only on the last control plane node to be
// upgraded.
func (u *upgrade) upgradeAddons(names ...string) error {
	cluster, err := u.clusterConfiguration()
	if err != nil {
		return err
	}
	install := u.newAddonInstaller(u.targetRelease)
	install.IsUpgrade = true
	install.Registry = cmp.Or(cluster.ImageRepository, install.Registry)
	install.ServiceSubnet = cmp.Or(cluster.Networking.ServiceSubnet, install.ServiceSubnet)
	install.DNSDomain = cmp.Or(cluster.Networking.DNSDomain, install.DNSDomain)
	if admin.ClusterOf(u.Env).Spec().LoadBalancerKind() != spec.BalancerPerNode {
		install.Endpoint = u.nodeWithAdvertisedAddress(cluster, u.targetRelease).ControlPlaneURL()
	}
	for i, name := range names {
		_, err := u.getObject(api.ConfigMaps, metav1.NamespaceSystem, name)
		missing := api.IsNotFound(err)
		// A cluster that has started without add-ons counts as one in which they are disabled.
		isDisabled := isAddonDisabled(cluster, name) || missing && !admin.ClusterOf(u.Env).Spec().Addons
		if isDisabled && u.version.Kubeadm.SkipsDisabledAddons {
			u.Printf("[upgrade/addon] Skipping the addon/%s phase. The addon is disabled.\n", name)
			continue
		}
		if u.version.Kubeadm.AddonsAfterControlPlane && (i == 0 || u.version.Kubeadm.UpgradePhases) {
			switch others, err := u.unupgradedControlPlanes(); {
			case err != nil:
				return fmt.Errorf("failed to determine whether all the control plane instances have been upgraded: %w", err)
			case len(others) > 0 && u.version.Kubeadm.UpgradePhases:
				u.Printf("[upgrade/addon] Skipping upgrade of addons because control plane instances %v have not been upgraded\n",
					others)
				continue
			case len(others) > 0:
				u.Printf("[upgrade/addons] skip upgrade addons because control plane instances %v have not been upgraded\n",
					others)
				return nil
			}
		}
		if missing && !u.version.Kubeadm.SkipsDisabledAddons {
			u.reportMissingAddon(name)
			continue
		}
		do := map[string]func() error{"coredns": install.EnsureDNS, "kube-proxy": install.EnsureProxy}[name]
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// reportMissingAddon reports that an add-on is not upgraded because it was never installed.
func (u *upgrade) reportMissingAddon(name string) {
	const then = "deployed for this cluster. Note that once 'kubeadm upgrade apply' supports phases you will have to " +
		"skip the %s upgrade manually"
	switch {
	case u.version.Kubeadm.InstallsMissingAddons:
		u.Failf(0, "ksim: kubeadm %s would install %s now; here a cluster without add-ons stays without them until "+
			"somebody installs them", u.version.MinorVersion(), name)
	case name == "kube-proxy":
		u.warn("postupgrade.go/proxy", "the ConfigMap \"kube-proxy\" in the namespace \"kube-system\" was not found. "+
			"Assuming that kube-proxy was not "+then, "kube-proxy")
	default:
		names := `"coredns"`
		if u.version.Kubeadm.WarningNamesKubeDNS {
			names += `/"kube-dns"`
		}
		u.warn("postupgrade.go/dns", "the ConfigMaps %s in the namespace \"kube-system\" were not found. "+
			"Assuming that a DNS server was not "+then, names, "DNS")
	}
}

// checkDNS verifies that the CoreDNS configuration can be migrated, like RunCoreDNSMigrationCheck.
func (u *upgrade) checkDNS() error {
	unsupported, migrate := u.newAddonInstaller(u.targetRelease).CheckCorefileMigration()
	return u.reportChecks([]checkResult{{name: "CoreDNSUnsupportedPlugins", err: unsupported}, {name: "CoreDNSMigration", err: migrate}})
}

// unupgradedControlPlanes returns the control plane nodes whose API server image differs from this node's, like
// UnupgradedControlPlaneInstances.
func (u *upgrade) unupgradedControlPlanes() (others []string, err error) {
	pods, _, err := api.ListObjects[*corev1.Pod](u.proc, u.client, metav1.NamespaceSystem, api.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to list kube-apiserver Pod from cluster: %w", err)
	}
	images, own := map[string]string{}, ""
	for _, p := range pods {
		if p.Labels["component"] == apiServerComponentName {
			images[p.Spec.NodeName] = p.Spec.Containers[0].Image
		}
	}
	own = images[u.nodeName]
	if own == "" {
		return nil, fmt.Errorf("cannot find kube-apiserver image for current control plane instance %s", u.nodeName)
	}
	for node, image := range images { // any order: the result is sorted below
		if image != own {
			others = append(others, node)
		}
	}
	slices.Sort(others)
	return others, nil
}
