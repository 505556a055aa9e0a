package kubeadm

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubeadm/addons"
)

type hardwareConn = hardware.Conn

// initPhasesSince is the first minor release in which kubeadm init consists of phases.
const worded = phases.Worded

// printVersioned prints the message old in releases before initPhasesSince, and the message now in later ones.
func (r *run) say(old, now string, args ...any) { r.here().Say(old, now, args...) }

// firstNode returns this machine as the first node of the new cluster.
func (i *initialization) self() *phases.Node {
	n := i.onNode(i.cluster, i.release)
	n.Server = i.server()
	n.Address = i.address()
	n.First = true
	n.Dry = i.dry
	return n
}

// certsPhase implements the certs phase.
func (i *initialization) certificates() error {
	if i.version.Minor >= worded {
		i.Printf("[certs] Using certificateDir folder %q\n", i.directory(strings.TrimSuffix(pki.Dir, "/")))
	}
	serial, _, _ := strings.Cut(i.here().NewToken(), ".") // a random serial distinguishes these CAs from earlier ones
	return i.self().Certificates(serial)
}

// kubeconfigPhase implements the kubeconfig phase.
func (i *initialization) kubeconfigs() error {
	if i.version.Minor >= worded && i.only == "" {
		i.Printf("[kubeconfig] Using kubeconfig folder %q\n", i.directory("/etc/kubernetes"))
	}
	return i.self().Kubeconfigs(i.only)
}

// controlPlanePhase implements the control-plane phase.
func (i *initialization) components() error {
	if i.version.Minor >= worded && i.only == "" {
		i.Printf("[control-plane] Using manifest folder %q\n", i.directory("/etc/kubernetes/manifests"))
	}
	for _, pod := range i.self().ControlPlane() {
		if i.only != "" && pod.Component != "kube-"+i.only {
			continue
		}
		i.say("[controlplane] wrote Static Pod manifest for component %s to \"/etc/kubernetes/manifests/%[1]s.yaml\"",
			"[control-plane] Creating static Pod manifest for %q", pod.Component)
		if err := i.manifest(pod); err != nil {
			return err
		}
	}
	return nil
}

// etcdPhase implements the etcd phase.
func (i *initialization) localEtcd() error {
	if i.cluster.Etcd.External != nil {
		return nil
	}
	file := ""
	if i.version.Minor < worded {
		file = "/etcd.yaml"
	}
	i.say("[etcd] Wrote Static Pod manifest for a local etcd instance to %q", "[etcd] Creating static Pod manifest for "+
		"local etcd in %q", i.directory("/etc/kubernetes/manifests")+file)
	return i.manifest(i.self().Etcd(nil, ""))
}

func (i *initialization) manifest(pod *phases.StaticPod) error {
	if i.dry {
		return nil
	}
	return i.Env.Machine.Disk().Write(pod.Path(), pod.Manifest())
}

// startKubelet implements the kubelet-start phase.
func (i *initialization) startKubelet() error {
	if i.dry {
		i.Printf("[kubelet-start] Writing kubelet configuration to file %q\n", kubeletConfigFile)
		return nil
	}
	i.say("[kubelet] Writing kubelet environment file with flags to file %q", "[kubelet-start] Writing kubelet "+
		"environment file with flags to file %q", "/var/lib/kubelet/kubeadm-flags.env")
	i.say("[kubelet] Writing kubelet configuration to file %q", "[kubelet-start] Writing kubelet configuration to file %q",
		kubeletConfigFile)
	if err := i.self().KubeletFiles(); err != nil {
		return err
	}
	now := "[kubelet-start] Starting the kubelet"
	if i.version.Minor < 17 {
		now = "[kubelet-start] Activating the kubelet service"
	}
	i.say("[preflight] Activating the kubelet service", now)
	return admin.Of(i.Env).Systemd(i.node).Restart("kubelet", nil)
}

// finalizeKubelet implements the kubelet-finalize phase.
func (i *initialization) finalizeKubelet() error {
	if i.dry {
		i.Printf("[kubelet-finalize] Would update %q to point to a rotatable kubelet client certificate and key\n",
			kubeletConf)
		return nil
	}
	i.Printf("[kubelet-finalize] Updating %q to point to a rotatable kubelet client certificate and key\n", kubeletConf)
	authority, err := i.self().Authority()
	if err != nil {
		return err
	}
	return i.self().KubeletIdentity(authority)
}

// installAddons implements the addon phase.
func (i *initialization) installAddons() error {
	skipped, _ := i.flags.GetStringSlice("skip-phases") // cannot fail: the flag is always defined
	if i.dry {
		i.Printf("[dryrun] Would apply the add-ons CoreDNS and kube-proxy\n")
		return nil
	}
	install := i.installer(i.release)
	install.Config = addons.Config{Kubeadm: i.version, Kubernetes: i.release, Registry: i.cluster.ImageRepository,
		Endpoint: i.server(), PodSubnet: i.cluster.Networking.PodSubnet, ServiceSubnet: i.cluster.Networking.ServiceSubnet,
		DNSDomain: i.cluster.Networking.DNSDomain}
	if !slices.Contains(skipped, "addon/coredns") {
		if err := install.DNS(); err != nil {
			return err
		}
	}
	if slices.Contains(skipped, "addon/kube-proxy") {
		return nil
	}
	return install.Proxy()
}

// outputDir returns real, or a temporary directory in a dry run.
func (i *initialization) directory(real string) string {
	if i.dry {
		return "/etc/kubernetes/tmp/kubeadm-init-dryrun" + fmt.Sprint(i.process.PID)
	}
	return real
}

// showFiles prints the manifests that a dry run would have written (dryrunutil.PrintDryRunFiles).
func (i *initialization) showFiles() error {
	dir := i.directory("")
	i.Printf("[dryrun] Wrote certificates, kubeconfig files and control plane manifests to the %q directory\n[dryrun] "+
		"The certificates or kubeconfig files would not be printed due to their sensitive nature\n[dryrun] Please examine "+
		"the %q directory for details about what would be written\n", dir, dir)
	i.showManifests(i.self().Pods())
	return nil
}
