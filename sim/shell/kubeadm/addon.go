package kubeadm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubeadm/addons"
)

// Models kubeadm init phase addon, and when an upgrade upgrades the add-ons (cmd/phases/init/addons.go,
// cmd/phases/upgrade/addons.go, phases/upgrade/postupgrade.go, v1.11 to v1.37; up to v1.12 it is alpha phase addon). A
// simulated cluster is like one that was initialised with --skip-phases=addon, and has no add-ons until they are
// installed. Leaves out: that kubeadm up to v1.18, and v1.32, installs them with an upgrade; that the pre-flight checks
// of later ones want --ignore-preflight-errors where there is no CoreDNS; --print-manifest, patches.

// addonFlags declares the flags of init phase addon that say what kubeadm's configuration would.
func addonFlags(f *pflag.FlagSet) {
	f.String("image-repository", "", "")
	f.String("control-plane-endpoint", "", "")
	f.String("apiserver-advertise-address", "", "")
	f.Int32("apiserver-bind-port", 6443, "")
	f.String("pod-network-cidr", "", "")
	f.String("service-cidr", "10.96.0.0/12", "")
	f.String("service-dns-domain", "cluster.local", "")
}

// initPhase is kubeadm init phase: one phase alone.
func (r *run) initPhase() error {
	if r.version.Minor < worded {
		return fmt.Errorf("kubeadm %s has no init phases yet: it is  kubeadm alpha phase", r.version.MinorVersion())
	}
	if len(r.words) == 0 {
		return errors.New("missing subcommand; \"kubeadm init phase\" is not meant to be run on its own")
	}
	if r.words[0] == "addon" {
		return r.addonPhase()
	}
	return r.onePhase(r.words[0], r.words[1:])
}

// alphaPhase is what v1.12 and older have in place of init phase.
func (r *run) alphaPhase() error {
	if len(r.words) == 0 || r.words[0] != "addon" || r.version.Minor > 12 {
		return errors.New("of kubeadm alpha phase, ksim models  addon  up to v1.12; later it is  kubeadm init phase addon")
	}
	return r.addonPhase()
}

const addonHelp = `Install required addons for passing conformance tests

Usage:
  kubeadm init phase addon [command]

Available Commands:
  all         Install all the addons
  coredns     Install the CoreDNS addon to a Kubernetes cluster
  kube-proxy  Install the kube-proxy addon to a Kubernetes cluster
`

// addonPhase installs what its second word names.
func (r *run) addonPhase() error {
	if len(r.words) == 1 {
		r.Printf(addonHelp)
		return errors.New("subcommand is required")
	}
	which := r.words[1]
	if len(r.words) > 2 || which != "all" && which != "coredns" && which != "kube-proxy" {
		return fmt.Errorf("unknown command %q for \"kubeadm init phase addon\"", r.words[len(r.words)-1])
	}
	kubernetes := r.version // the newest that it can install
	if given := r.text("kubernetes-version"); given != "" {
		var err error
		if kubernetes, err = semantic(given); err != nil {
			return err
		}
	}
	if err := r.connect(adminConf); err != nil {
		return err
	}
	install := r.installer(kubernetes)
	port, _ := r.flags.GetInt32("apiserver-bind-port") // the flag exists
	address := r.text("apiserver-advertise-address")
	if address == "" {
		address = r.Env.Machine.IP()
	}
	install.Endpoint = fmt.Sprintf("https://%s:%d", address, port)
	if given := r.text("control-plane-endpoint"); given != "" {
		if !strings.Contains(given, ":") {
			given = fmt.Sprintf("%s:%d", given, port)
		}
		install.Endpoint = "https://" + given
	}
	if which != "kube-proxy" {
		if err := install.DNS(); err != nil {
			return fmt.Errorf("error execution phase addon/coredns: %w", err)
		}
	}
	if which != "coredns" {
		if err := install.Proxy(); err != nil {
			return fmt.Errorf("error execution phase addon/kube-proxy: %w", err)
		}
	}
	return nil
}

// installer installs add-ons for a version of the cluster, in the words of this kubeadm.
func (r *run) installer(kubernetes *api.Release) *addons.Installer {
	return &addons.Installer{Proc: r.proc, Client: r.client, Printf: r.Printf,
		Warnf: func(format string, args ...any) { r.warn("dns.go:205", format, args...) },
		Config: addons.Config{Kubeadm: r.version, Kubernetes: kubernetes, Registry: r.text("image-repository"),
			Endpoint: r.endpoint(), PodSubnet: r.text("pod-network-cidr"), ServiceSubnet: r.text("service-cidr"),
			DNSDomain: r.text("service-dns-domain")}}
}

// endpoint is where kube-proxy reaches the API.
func (r *run) endpoint() string {
	return "https://" + admin.Of(r.Env).Spec().ProxyEndpoint()
}

// addonNames are the add-ons as phases and as ConfigMaps, in the order of their upgrade.
var addonNames = [...]string{"coredns", "kube-proxy"}

// addons upgrades CoreDNS and kube-proxy, from v1.28 on with the last control-plane node.
func (u *upgrade) addons() error {
	install := u.installer(u.target)
	install.Upgrade = true
	for i, name := range addonNames {
		_, err := u.get(api.ConfigMaps, metav1.NamespaceSystem, name)
		missing := api.IsNotFound(err)
		if missing && u.version.Minor > phased {
			u.Printf("[upgrade/addon] Skipping the addon/%s phase. The addon is disabled.\n", name)
			continue
		}
		if u.version.AddonsAfterControlPlane && (i == 0 || u.version.Minor >= phased) {
			switch others, err := u.unupgraded(); {
			case err != nil:
				return fmt.Errorf("failed to determine whether all the control plane instances have been upgraded: %w", err)
			case len(others) > 0 && u.version.Minor >= phased:
				u.Printf("[upgrade/addon] Skipping upgrade of addons because control plane instances %v have not been upgraded\n",
					others)
				continue
			case len(others) > 0:
				u.Printf("[upgrade/addons] skip upgrade addons because control plane instances %v have not been upgraded\n",
					others)
				return nil
			}
		}
		if missing {
			u.tellMissing(name)
			continue
		}
		do := map[string]func() error{"coredns": install.DNS, "kube-proxy": install.Proxy}[name]
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// tellMissing says that an add-on was never installed, and so is not upgraded.
func (u *upgrade) tellMissing(name string) {
	const then = "deployed for this cluster. Note that once 'kubeadm upgrade apply' supports phases you will have to " +
		"skip the %s upgrade manually"
	switch {
	case u.version.Minor < 19 || u.version.Minor == phased:
		u.Failf(0, "ksim: kubeadm %s would install %s now; here a cluster without add-ons stays without them until "+
			"somebody installs them", u.version.MinorVersion(), name)
	case name == "kube-proxy":
		u.warn("postupgrade.go/proxy", "the ConfigMap \"kube-proxy\" in the namespace \"kube-system\" was not found. "+
			"Assuming that kube-proxy was not "+then, "kube-proxy")
	default:
		names := `"coredns"`
		if u.version.Minor < 21 {
			names += `/"kube-dns"`
		}
		u.warn("postupgrade.go/dns", "the ConfigMaps %s in the namespace \"kube-system\" were not found. "+
			"Assuming that a DNS server was not "+then, names, "DNS")
	}
}

// checkDNS sees that the configuration of CoreDNS can be migrated (RunCoreDNSMigrationCheck).
func (u *upgrade) checkDNS() error {
	unsupported, migrate := u.installer(u.target).CheckMigration()
	return u.judgeChecks([]check{{"CoreDNSUnsupportedPlugins", unsupported}, {"CoreDNSMigration", migrate}})
}

// unupgraded lists the control planes whose API server is not of this one's image (UnupgradedControlPlaneInstances).
func (u *upgrade) unupgraded() (others []string, err error) {
	pods, _, err := api.ListObjects[*corev1.Pod](u.proc, u.client, metav1.NamespaceSystem, api.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to list kube-apiserver Pod from cluster: %w", err)
	}
	images, own := map[string]string{}, ""
	for _, p := range pods {
		if p.Labels["component"] == apiServer {
			images[p.Spec.NodeName] = p.Spec.Containers[0].Image
		}
	}
	own = images[u.node]
	if own == "" {
		return nil, fmt.Errorf("cannot find kube-apiserver image for current control plane instance %s", u.node)
	}
	for node, image := range images { // any order: sorted below
		if image != own {
			others = append(others, node)
		}
	}
	slices.Sort(others)
	return others, nil
}
