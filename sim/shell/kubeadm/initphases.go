package kubeadm

import (
	"fmt"
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
)

type simulatedConn = hardware.Conn

// printMessageForRelease prints oldFormat in releases without init phases, and newFormat in later ones.
func (r *invocation) printMessageForRelease(oldFormat, newFormat string, args ...any) {
	r.localNode().Print(oldFormat, newFormat, args...)
}

// firstNode returns this machine as the first node of the new cluster.
func (i *initRun) firstNode() *phases.Node {
	n := i.nodeForPhases(i.clusterConfig, i.release)
	n.APIServerURL = i.serverURL()
	n.KubeletConfig = phases.KubeletConfigFor(i.clusterConfig, i.kubeletSettings)
	n.IsInit = true
	n.DryRun = i.dryRun
	return n
}

// printOutputDirPhase returns a parent phase, such as certs, that only prints the directory to which its subphases write.
func (i *initRun) printOutputDirPhase(name, what, dir string) phase {
	return phase{name, func() error {
		if i.version.Kubeadm.InitPhases {
			i.Printf("[%s] Using %s folder %q\n", name, what, i.outputDir(dir))
		}
		return nil
	}}
}

// certsPhases returns the certs phase and its subphases.
func (i *initRun) certsPhases() []phase {
	list := []phase{i.printOutputDirPhase("certs", "certificateDir", strings.TrimSuffix(pki.Dir, "/"))}
	for _, c := range pki.Certificates(true) {
		list = append(list, phase{"certs/" + c.Name, func() error { return i.firstNode().WriteCertificate(&c) }})
	}
	return append(list, phase{"certs/sa", func() error { return i.firstNode().WriteServiceAccountKeys() }})
}

// kubeconfigPhases returns the kubeconfig phase and its subphases.
func (i *initRun) kubeconfigPhases() []phase {
	list := []phase{i.printOutputDirPhase("kubeconfig", "kubeconfig", "/etc/kubernetes")}
	for _, name := range i.firstNode().KubeconfigNames() {
		list = append(list, phase{"kubeconfig/" + name, func() error { return i.firstNode().WriteKubeconfigs(name) }})
	}
	return list
}

// controlPlanePhases returns the control-plane phase and its subphases.
func (i *initRun) controlPlanePhases() []phase {
	list := []phase{i.printOutputDirPhase("control-plane", "manifest", phases.ManifestDir)}
	for n, component := range controlPlaneComponents {
		list = append(list, phase{"control-plane/" + strings.TrimPrefix(component, "kube-"), func() error {
			i.printMessageForRelease("[controlplane] wrote Static Pod manifest for component %s to \"/etc/kubernetes/manifests/%[1]s.yaml\"",
				"[control-plane] Creating static Pod manifest for %q", component)
			return i.writeManifest(i.firstNode().ControlPlanePods()[n])
		}})
	}
	return list
}

// etcdPhase implements the etcd phase.
func (i *initRun) etcdPhase() error {
	if i.clusterConfig.Etcd.External != nil {
		return nil
	}
	file := ""
	if !i.version.Kubeadm.InitPhases {
		file = "/etcd.yaml"
	}
	i.printMessageForRelease("[etcd] Wrote Static Pod manifest for a local etcd instance to %q", "[etcd] Creating static Pod manifest for "+
		"local etcd in %q", i.outputDir("/etc/kubernetes/manifests")+file)
	return i.writeManifest(i.firstNode().EtcdPod(nil, ""))
}

func (i *initRun) writeManifest(pod *phases.StaticPod) error {
	if i.dryRun {
		return nil
	}
	if !i.mayBeControlPlane() {
		return errNoControlPlaneMachine
	}
	return i.Env.Machine.Disk().WriteWithMode(pod.Path(), pod.Manifest(), hardware.PrivateFileMode)
}

// startKubelet implements the kubelet-start phase.
func (i *initRun) startKubelet() error {
	if i.dryRun {
		i.Printf("[kubelet-start] Writing kubelet configuration to file %q\n", kubeletConfigFile)
		return nil
	}
	i.printMessageForRelease("[kubelet] Writing kubelet environment file with flags to file %q", "[kubelet-start] Writing kubelet "+
		"environment file with flags to file %q", "/var/lib/kubelet/kubeadm-flags.env")
	i.printMessageForRelease("[kubelet] Writing kubelet configuration to file %q", "[kubelet-start] Writing kubelet configuration to file %q",
		kubeletConfigFile)
	if err := i.firstNode().WriteKubeletFiles(); err != nil {
		return err
	}
	i.recordKubeletConfigured()
	now := "[kubelet-start] Starting the kubelet"
	if !i.version.Kubeadm.SaysStartingKubelet {
		now = "[kubelet-start] Activating the kubelet service"
	}
	i.printMessageForRelease("[preflight] Activating the kubelet service", now)
	return admin.ClusterOf(i.Env).Systemd(i.nodeName).Restart("kubelet", nil)
}

// finalizeKubelet implements the kubelet-finalize phase.
func (i *initRun) finalizeKubelet() error {
	if i.dryRun {
		i.Printf("[kubelet-finalize] Would update %q to point to a rotatable kubelet client certificate and key\n",
			kubeletKubeconfigFile)
		return nil
	}
	existing, err := controlplane.ReadKubeconfig(i.process, kubeletKubeconfigFile)
	if err != nil {
		return fmt.Errorf("could not load %q: %w", kubeletKubeconfigFile, err)
	}
	i.Printf("[kubelet-finalize] Updating %q to point to a rotatable kubelet client certificate and key\n", kubeletKubeconfigFile)
	authority, err := i.firstNode().CACertificate()
	if err != nil {
		return err
	}
	n := i.localNode()
	n.APIServerURL = existing.Server // keep the server URL, because this phase changes only the kubeconfig's credentials
	if err := n.WriteKubeletCredentials(authority); err != nil || i.chosenPhase == "" {
		return err
	}
	return admin.ClusterOf(i.Env).Systemd(i.nodeName).Restart("kubelet", nil)
}

// outputDir returns dir, or a temporary directory in a dry run.
func (i *initRun) outputDir(dir string) string {
	if i.dryRun {
		return "/etc/kubernetes/tmp/kubeadm-init-dryrun" + fmt.Sprint(i.process.PID)
	}
	return dir
}

// printDryRunManifests prints the manifests that a dry run would have written (dryrunutil.PrintDryRunFiles).
func (i *initRun) printDryRunManifests() error {
	dir := i.outputDir("")
	i.Printf("[dryrun] Wrote certificates, kubeconfig files and control plane manifests to the %q directory\n[dryrun] "+
		"The certificates or kubeconfig files would not be printed due to their sensitive nature\n[dryrun] Please examine "+
		"the %q directory for details about what would be written\n", dir, dir)
	i.printDryRunFiles(i.firstNode().StaticPods())
	i.process.ReportUnmodeled("kubeadm init --dry-run writes no files", "the real kubeadm writes them to the directory that it names")
	return nil
}
