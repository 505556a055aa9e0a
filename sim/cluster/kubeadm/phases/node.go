package phases

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the phases of kubeadm init and join that write the kubelet's files
// (cmd/kubeadm/app/phases/kubelet, v1.12 to v1.36). Leaves out: the kubelet's certificate signing
// request; the kubelet gets its certificate immediately, for which kubeadm join first waits for an active controller manager.

// Paths of the files that kubeadm manages.
const (
	KubernetesDir     = "/etc/kubernetes/"
	ManifestDir       = KubernetesDir + "manifests"
	AdminConf         = KubernetesDir + "admin.conf"
	KubeletConf       = KubernetesDir + "kubelet.conf"
	KubeletConfigPath = "/var/lib/kubelet/config.yaml"
	// KubeletClientCertificate holds the certificate and the key that KubeletConf refers to.
	KubeletClientCertificate = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	KubeletFlagsPath         = "/var/lib/kubelet/kubeadm-flags.env"
	ProxyConf                = "/var/lib/kube-proxy/kubeconfig.conf"
	EtcdDataDir              = "/var/lib/etcd"
)

// Node is a machine on which kubeadm runs, together with the inputs of its phases.
type Node struct {
	Machine        *hardware.Machine
	KubeadmRelease *api.Release                            // the release of kubeadm itself
	Release        *api.Release                            // the release of the control plane
	ClusterConfig  *config.ClusterConfiguration            // nil on a worker node
	APIServerURL   string                                  // the API server URL shared by all nodes
	Address        string                                  // the local API server's advertise address; "" means the machine's IP
	BindPort       int32                                   // the local API server's port; 0 means APIServerPort
	KubeletConfig  string                                  // the kubelet's configuration file; "" means kubeadm's default
	KubeletArgs    []spec.Flag                             // extra flags of the kubelet
	IsInit         bool                                    // true for kubeadm init, false for kubeadm join
	DryRun         bool                                    // if set, no files are written
	Process        *hardware.Process                       // kubeadm's process; nil during the installation, when no files exist yet
	Warn           func(place, format string, args ...any) // logs a warning; needed if Process is set
	Out            io.Writer                               // receives kubeadm's messages; nil discards them
}

// Print prints a kubeadm message, using oldFormat for releases without init phases and format otherwise.
func (n *Node) Print(oldFormat, format string, args ...any) {
	if !n.KubeadmRelease.Kubeadm.InitPhases {
		format = oldFormat
	}
	if n.Out != nil {
		fmt.Fprintf(n.Out, format+"\n", args...)
	}
}

// CertValidity returns the certificate validity periods set in a configuration.
func CertValidity(c *config.ClusterConfiguration) pki.ValidityPeriods {
	return pki.ValidityPeriods{Certificate: c.CertificateValidity.Duration, CA: c.CAValidity.Duration}
}

// ControlPlaneURL returns the URL of the cluster's controlPlaneEndpoint, or that of the local API server if there is none
// (cmd/kubeadm/app/util/endpoint.go, v1.34).
func (n *Node) ControlPlaneURL() string {
	switch endpoint := n.ClusterConfig.ControlPlaneEndpoint; {
	case endpoint == "":
		return n.LocalAPIServerURL()
	case strings.Contains(endpoint, ":"):
		return "https://" + endpoint
	default:
		return fmt.Sprintf("https://%s:%d", endpoint, n.APIServerPort())
	}
}

// APIServerPort returns the port of this machine's API server.
func (n *Node) APIServerPort() int32 { return cmp.Or(n.BindPort, APIServerPort) }

// AdvertiseAddress returns the address of this machine's API server and etcd member.
func (n *Node) AdvertiseAddress() string { return cmp.Or(n.Address, n.Machine.IP()) }

// LocalAPIServerURL returns the URL of this machine's API server.
func (n *Node) LocalAPIServerURL() string {
	return fmt.Sprintf("https://%s:%d", n.AdvertiseAddress(), n.APIServerPort())
}

// ControllerManagerServerURL returns the API server URL used by this machine's controller manager and scheduler.
func (n *Node) ControllerManagerServerURL() string {
	if n.KubeadmRelease.Kubeadm.ComponentsUseLocalAPIServer {
		return n.LocalAPIServerURL()
	}
	return n.APIServerURL
}

// kubeletAPIServerURL returns the API server URL used by this machine's kubelet.
func (n *Node) kubeletAPIServerURL() string {
	if n.ClusterConfig != nil && n.KubeadmRelease.Kubeadm.KubeletUsesLocalAPIServer &&
		!n.Machine.Datacenter().Kernel().Broken("local API server") {
		return n.LocalAPIServerURL()
	}
	return n.APIServerURL
}

func (n *Node) writeFile(path string, content hardware.FileContent) error {
	if n.DryRun {
		return nil
	}
	if err := n.Machine.Disk().WriteWithMode(path, content, FileMode(path)); err != nil {
		return fmt.Errorf("failed to write %q: %w", path, err)
	}
	return nil
}

// FileMode returns the mode with which kubeadm or the kubelet creates the file at path. Only root may read keys, kubeconfigs and static pod
// manifests (cmd/kubeadm/app/util/staticpod, and util/keyutil and tools/clientcmd of client-go, v1.34).
func FileMode(path string) hardware.FileMode {
	isCertificate := strings.HasSuffix(path, ".crt")
	if strings.HasPrefix(path, KubernetesDir) && !isCertificate || strings.HasSuffix(path, ".key") || strings.HasSuffix(path, ".pem") {
		return hardware.PrivateFileMode
	}
	return hardware.DefaultFileMode
}

// SharedCertFile is a file that all control plane nodes share, with its key in the kubeadm-certs Secret.
type SharedCertFile struct{ Name, Path string }

// SharedCertFiles lists the files that a control plane node must copy from an existing one before it joins
// (phases/copycerts).
func SharedCertFiles(c *config.ClusterConfiguration) []SharedCertFile {
	files := []string{"ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key"}
	var list []SharedCertFile
	if c.Etcd.External == nil {
		files = append(files, "etcd/ca.crt", "etcd/ca.key")
	} else {
		list = []SharedCertFile{{"external-etcd-ca.crt", externalEtcdFile(c, "caFile")}, {"external-etcd.crt", externalEtcdFile(c, "certFile")},
			{"external-etcd.key", externalEtcdFile(c, "keyFile")}}
	}
	for _, file := range files {
		list = append(list, SharedCertFile{strings.ReplaceAll(file, "/", "-"), pki.Dir + file})
	}
	return list
}

// externalEtcdFile returns the file path in the given field of the external etcd configuration.
func externalEtcdFile(c *config.ClusterConfiguration, field string) string {
	path, _ := c.Etcd.External[field].(string)
	return path
}

// nodeUserPrefix is the prefix of kubelet user names.
const nodeUserPrefix = "system:node:"

// WriteKubeletCredentials writes the files that a kubelet has after TLS bootstrapping: the cluster's CA certificate,
// its own certificates and its kubeconfig. The kubelet rotates its certificates itself, so they are always valid for
// one year.
func (n *Node) WriteKubeletCredentials(authority hardware.Certificate) error {
	const dir = "/var/lib/kubelet/pki/"
	const current = KubeletClientCertificate
	name, now := n.Machine.Name, n.Machine.Clock().Now().UTC()
	kernel := n.Machine.Datacenter().Kernel()
	// Use the true time instead of this machine's clock, because the controller manager signs the certificate.
	signed := kernel.WallClockTime(kernel.Now())
	own := authority.Sign(hardware.Certificate{Subject: pki.Subject(nodeUserPrefix+name, n.KubeadmRelease), Key: n.Machine.NewKey(),
		Usage: hardware.ClientAuth, NotBefore: signed.Add(-pki.CertificateBackdate), NotAfter: signed.Add(pki.DefaultValidity)})
	serving := pki.Issue(n.Machine, pki.NewCA(n.Machine, name+"-ca", pki.ValidityPeriods{}),
		hardware.Certificate{Subject: name, Usage: hardware.ServerAuth, AltNames: []string{name}}, pki.ValidityPeriods{})
	pem := hardware.FileBytes(slices.Concat(own.PEM(), hardware.PrivateKeyPEM(own.Key)))
	kubeconfig := strings.NewReplacer(
		"- cluster:\n", "- cluster:\n    certificate-authority-data: "+base64.StdEncoding.EncodeToString(authority.PEM())+"\n",
		"  user: {}\n", "  user:\n    client-certificate: "+current+"\n    client-key: "+current+"\n",
	).Replace(string(controlplane.Kubeconfig(n.kubeletAPIServerURL(), nodeUserPrefix+name)))
	var caErr error
	if !n.Machine.Disk().Exists(pki.Dir + "ca.crt") {
		caErr = n.writeFile(pki.Dir+"ca.crt", hardware.FileBytes(authority.PEM()))
	}
	dated := dir + "kubelet-client-" + now.Format("2006-01-02-15-04-05") + ".pem"
	return errors.Join(caErr, n.writeFile(dated, pem), n.Machine.Disk().WriteSymlink(current, hardware.Symlink{Target: dated}),
		pki.WriteKeyPair(n.Machine, dir+"kubelet", serving),
		n.writeFile(KubeletConf, hardware.FileBytes(kubeconfig)))
}

// WriteProxyKubeconfig writes the kubeconfig of a kube-proxy that runs as a systemd service. Its certificate stands in
// for the add-on's token and therefore never expires.
func (n *Node) WriteProxyKubeconfig(authority hardware.Certificate) error {
	const user = "system:kube-proxy"
	return n.writeFile(ProxyConf, controlplane.KubeconfigWithCertificates(n.APIServerURL, user,
		controlplane.KubeconfigCredentials{RootCAs: hardware.Certificates{authority},
			Certificate: authority.Sign(hardware.Certificate{Subject: user, Key: n.Machine.NewKey(), Usage: hardware.ClientAuth})}))
}
