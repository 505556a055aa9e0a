package phases

import (
	"fmt"
	"slices"

	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubeadm's kubeconfig phase (cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go, v1.12 to v1.36). It never replaces an
// existing file.

// kubeconfigFile describes one of the files in /etc/kubernetes.
type kubeconfigFile struct{ name, server, user string }

func (n *Node) kubeconfigFiles() []kubeconfigFile {
	files := []kubeconfigFile{{"admin", n.APIServerURL, "kubernetes-admin"}}
	if n.IsInit && n.KubeadmRelease.Kubeadm.SuperAdminKubeconfig {
		files = append(files, kubeconfigFile{"super-admin", n.APIServerURL, "kubernetes-super-admin"})
	}
	if n.IsInit { // kubelets on joining nodes use TLS bootstrapping instead
		files = append(files, kubeconfigFile{"kubelet", n.kubeletAPIServerURL(), nodeUserPrefix + n.Machine.Name})
	}
	return append(files, kubeconfigFile{"controller-manager", n.ControllerManagerServerURL(), "system:kube-controller-manager"},
		kubeconfigFile{"scheduler", n.ControllerManagerServerURL(), "system:kube-scheduler"})
}

// KubeconfigNames returns the names of the kubeconfig files of a control plane node, without the extension.
func (n *Node) KubeconfigNames() (names []string) {
	for _, f := range n.kubeconfigFiles() {
		names = append(names, f.name)
	}
	return names
}

// WriteKubeconfigs runs the kubeconfig phase. It writes the missing kubeconfig files of a control plane node, or just the one
// named by only, such as "admin". It fails if an existing file belongs to another cluster.
func (n *Node) WriteKubeconfigs(only string) error {
	for _, f := range n.kubeconfigFiles() {
		if only != "" && f.name != only {
			continue
		}
		if err := n.writeKubeconfig(f); err != nil {
			return err
		}
	}
	return nil
}

// ReplaceAdminKubeconfigs writes a new admin.conf and super-admin.conf, as the upgrade to v1.29 does.
func (n *Node) ReplaceAdminKubeconfigs() error {
	for _, name := range []string{"admin", "super-admin"} {
		user := "kubernetes-" + name
		id, err := pki.ClientIdentity(n.Machine, pki.Subject(user, n.KubeadmRelease), CertValidity(n.ClusterConfig))
		if err != nil {
			return err
		}
		fmt.Fprintf(n.Out, "[kubeconfig] Writing \"%s.conf\" kubeconfig file\n", name)
		content := controlplane.KubeconfigWithCertificates(n.ControlPlaneURL(), user, id)
		if err := n.writeFile(KubernetesDir+name+".conf", content); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) writeKubeconfig(f kubeconfigFile) error {
	path := KubernetesDir + f.name + ".conf"
	exists := n.Machine.Disk().Exists(path)
	if exists && HasExternalCA(n.Machine, "ca") {
		n.Print("[kubeconfig] Using user provided %s.conf", "[kubeconfig] External CA mode: Using user provided %s.conf", f.name)
		return nil
	}
	var id controlplane.KubeconfigCredentials
	if !n.DryRun {
		var err error
		if id, err = pki.ClientIdentity(n.Machine, pki.Subject(f.user, n.KubeadmRelease), CertValidity(n.ClusterConfig)); err != nil {
			return err
		}
		if exists && n.Process != nil {
			return n.useExistingKubeconfig(path, f.server, id.RootCAs.First())
		}
	}
	n.Print("[kubeconfig] Wrote KubeConfig file to disk: \"/etc/kubernetes/%s.conf\"",
		"[kubeconfig] Writing \"%s.conf\" kubeconfig file", f.name)
	return n.writeFile(path, controlplane.KubeconfigWithCertificates(f.server, f.user, id))
}

// useExistingKubeconfig checks the CA and the server of an existing file, but not its client certificate (validateKubeConfig).
func (n *Node) useExistingKubeconfig(path, server string, ca hardware.Certificate) error {
	existing, err := controlplane.ReadKubeconfig(n.Process, path)
	if err != nil {
		return fmt.Errorf("failed to load kubeconfig file %s that already exists on disk: %w", path, err)
	}
	var trusted hardware.Certificates
	if existing.TLS != nil {
		trusted = existing.TLS.RootCAs
	}
	fits := slices.ContainsFunc(trusted, func(c hardware.Certificate) bool { return c.Key == ca.Key })
	switch {
	case !fits && n.KubeadmRelease.Kubeadm.CAErrorCountsCerts:
		return fmt.Errorf("a kubeconfig file %q exists but does not contain a trusted CA in its current context's cluster. Total CA "+
			"certificates found: %d", path, len(trusted))
	case !fits:
		return fmt.Errorf("a kubeconfig file %q exists already but has got the wrong CA cert", path)
	case existing.Server != server && !n.KubeadmRelease.Kubeadm.WrongKubeconfigURLOnlyWarns:
		return fmt.Errorf("a kubeconfig file %q exists already but has got the wrong API Server URL", path)
	case existing.Server != server:
		n.Warn("kubeconfig.go:291", "a kubeconfig file %q exists already but has an unexpected API Server URL: expected: %s, got: %s",
			path, server, existing.Server)
	}
	n.Print("[kubeconfig] Using existing up-to-date KubeConfig file: %q", "[kubeconfig] Using existing kubeconfig file: %q", path)
	return nil
}
