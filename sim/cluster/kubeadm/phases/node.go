package phases

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the phases of kubeadm init and join that write certificates, kubeconfig files and the kubelet's files
// (cmd/kubeadm/app/phases/certs, kubeconfig, kubelet, v1.12 to v1.36). Leaves out: the kubelet's certificate signing
// request; the kubelet gets its certificate immediately.

// Paths of the files that kubeadm manages.
const (
	Dir           = "/etc/kubernetes/"
	ManifestDir   = Dir + "manifests"
	AdminConf     = Dir + "admin.conf"
	KubeletConf   = Dir + "kubelet.conf"
	KubeletConfig = "/var/lib/kubelet/config.yaml"
	KubeletFlags  = "/var/lib/kubelet/kubeadm-flags.env"
	ProxyConf     = "/var/lib/kube-proxy/kubeconfig.conf"
	EtcdDataDir   = "/var/lib/etcd"
)

// Node is a machine on which kubeadm runs, together with the inputs of its phases.
type Node struct {
	Machine *hardware.Machine
	Kubeadm *api.Release                 // the release of kubeadm itself
	Release *api.Release                 // the release of the control plane
	Cluster *config.ClusterConfiguration // nil on a worker node
	Server  string                       // the API server URL shared by all nodes
	Address string                       // the local API server's advertise address; "" means the machine's IP
	IsInit  bool                         // true for kubeadm init, false for kubeadm join
	DryRun  bool                         // if set, no files are written
	Out     io.Writer                    // receives kubeadm's messages; nil discards them
}

// PhasedInitMinor is the first minor release whose kubeadm init is organized in phases and names them in its output.
const PhasedInitMinor = 13

// Print prints a kubeadm message, using oldFormat for releases before PhasedInitMinor and format otherwise.
func (n *Node) Print(oldFormat, format string, args ...any) {
	if n.Kubeadm.Minor < PhasedInitMinor {
		format = oldFormat
	}
	if n.Out != nil {
		fmt.Fprintf(n.Out, format+"\n", args...)
	}
}

// CertValidity returns the certificate validity periods set in a configuration.
func CertValidity(c *config.ClusterConfiguration) pki.Validity {
	return pki.Validity{Certificate: c.Validity.Duration, CA: c.CAValidity.Duration}
}

func (n *Node) address() string { return cmp.Or(n.Address, n.Machine.IP()) }

// LocalServer returns the URL of this machine's API server.
func (n *Node) LocalServer() string { return fmt.Sprintf("https://%s:%d", n.address(), APIServerPort) }

// ManagersServer returns the API server URL used by this machine's controller manager and scheduler.
func (n *Node) ManagersServer() string {
	if n.Kubeadm.LocalAPIServer {
		return n.LocalServer()
	}
	return n.Server
}

// kubeletServer returns the API server URL used by this machine's kubelet.
func (n *Node) kubeletServer() string {
	if n.Cluster != nil && n.Kubeadm.KubeletLocalAPIServer && !n.Machine.Datacenter().Kernel().Broken("local API server") {
		return n.LocalServer()
	}
	return n.Server
}

func (n *Node) write(path string, content hardware.Content) error {
	if n.DryRun {
		return nil
	}
	if err := n.Machine.Disk().Write(path, content); err != nil {
		return fmt.Errorf("failed to write %q: %w", path, err)
	}
	return nil
}

// SharedFile is a file that all control plane nodes share, with its key in the kubeadm-certs Secret.
type SharedFile struct{ Name, Path string }

// SharedFiles lists the files that a control plane node must copy from an existing one before it joins
// (phases/copycerts).
func SharedFiles(c *config.ClusterConfiguration) []SharedFile {
	files := []string{"ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key"}
	var list []SharedFile
	if c.Etcd.External == nil {
		files = append(files, "etcd/ca.crt", "etcd/ca.key")
	} else {
		list = []SharedFile{{"external-etcd-ca.crt", externalEtcdFile(c, "caFile")}, {"external-etcd.crt", externalEtcdFile(c, "certFile")},
			{"external-etcd.key", externalEtcdFile(c, "keyFile")}}
	}
	for _, file := range files {
		list = append(list, SharedFile{strings.ReplaceAll(file, "/", "-"), pki.Dir + file})
	}
	return list
}

// externalEtcdFile returns the file path in the given field of the external etcd configuration.
func externalEtcdFile(c *config.ClusterConfiguration, field string) string {
	path, _ := c.Etcd.External[field].(string)
	return path
}

// WriteCertificates runs the certs phase, which creates any missing certificates. New CAs get the given serial number.
func (n *Node) WriteCertificates(serial string) error {
	for _, c := range pki.Certificates(n.Cluster.Etcd.External == nil) {
		if _, err := c.Read(n.Machine); err == nil {
			what := "certificate and key on disk"
			if c.IsCA() {
				what = "certificate authority"
			}
			if n.IsInit {
				n.Print("[certificates] Using the existing %s certificate and key.", "[certs] Using existing %s "+what, c.File)
			}
			continue
		}
		n.Print("[certificates] Generated %s certificate and key.", "[certs] Generating %q certificate and key", c.File)
		n.printSANs(&c)
		if n.DryRun {
			continue
		}
		if err := c.Create(n.Machine, serial, CertValidity(n.Cluster)); err != nil {
			return err
		}
	}
	const valid = "certificates and keys now exist in \"/etc/kubernetes/pki\""
	if !n.IsInit {
		n.Print("[certificates] valid "+valid, "[certs] Valid "+valid)
	}
	if n.Machine.Disk().Exists(pki.Dir + "sa.key") {
		n.Print("[certificates] Using the existing %s key.", "[certs] Using the existing %q key", "sa")
		return nil
	}
	n.Print("[certificates] Generated %s key and public key.\n[certificates] valid "+valid,
		"[certs] Generating %q key and public key", "sa")
	if n.DryRun {
		return nil
	}
	return pki.WriteServiceAccountKeys(n.Machine)
}

// printSANs prints the DNS names and IP addresses of a serving certificate.
func (n *Node) printSANs(c *pki.Certificate) {
	names, ips := []string{n.Machine.Name}, []string{n.address()}
	switch c.Name {
	case "apiserver":
		domain, service := n.Cluster.Networking.DNSDomain, n.Cluster.Networking.ServiceSubnet
		names = append(names, "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc."+domain)
		if prefix, err := netip.ParsePrefix(service); err == nil {
			service = prefix.Masked().Addr().Next().String()
		}
		ips = append([]string{service}, ips...)
		if host, _, _ := strings.Cut(n.Cluster.ControlPlaneEndpoint, ":"); host != "" {
			names = append(names, host)
		}
	case "etcd-server", "etcd-peer":
		names, ips = append(names, "localhost"), append(ips, "127.0.0.1", "::1")
	default:
		return
	}
	slices.Sort(names)
	n.Print("[certificates] %s serving cert is signed for DNS names %v and IPs %v",
		"[certs] %s serving cert is signed for DNS names %v and IPs %v", c.File, slices.Compact(names), ips)
}

// WriteKubeconfigs runs the kubeconfig phase. It writes all kubeconfig files of a control plane node, or just the one
// named by only, such as "admin".
func (n *Node) WriteKubeconfigs(only string) error {
	files := [][3]string{{"admin", n.Server, "kubernetes-admin"}}
	if n.IsInit && n.Kubeadm.Minor >= 29 {
		files = append(files, [3]string{"super-admin", n.Server, "kubernetes-super-admin"})
	}
	if n.IsInit { // kubelets on joining nodes use TLS bootstrapping instead
		files = append(files, [3]string{"kubelet", n.kubeletServer(), nodeUserPrefix + n.Machine.Name})
	}
	files = append(files, [3]string{"controller-manager", n.ManagersServer(), "system:kube-controller-manager"},
		[3]string{"scheduler", n.ManagersServer(), "system:kube-scheduler"})
	for _, f := range files {
		if only != "" && f[0] != only {
			continue
		}
		n.Print("[kubeconfig] Wrote KubeConfig file to disk: \"/etc/kubernetes/%s.conf\"",
			"[kubeconfig] Writing \"%s.conf\" kubeconfig file", f[0])
		if n.DryRun {
			continue
		}
		id, err := pki.ClientIdentity(n.Machine, f[2], CertValidity(n.Cluster))
		if err == nil {
			err = n.write(Dir+f[0]+".conf", controlplane.KubeconfigWith(f[1], f[2], id))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// nodeUserPrefix is the prefix of kubelet user names.
const nodeUserPrefix = "system:node:"

// WriteKubeletFiles writes the files that the kubelet's unit refers to. This is the first half of the kubelet-start
// phase.
func (n *Node) WriteKubeletFiles() error {
	return cmp.Or(n.write(KubeletFlags, hardware.Bytes("KUBELET_KUBEADM_ARGS=\"\"\n")),
		n.write(KubeletConfig, hardware.Bytes(packages.KubeletConfig)))
}

// WriteKubeletCredentials writes the files that a kubelet has after TLS bootstrapping: the cluster's CA certificate,
// its own certificates and its kubeconfig. The kubelet rotates its certificates itself, so they are always valid for
// one year.
func (n *Node) WriteKubeletCredentials(authority hardware.Certificate) error {
	const dir = "/var/lib/kubelet/pki/"
	name, now := n.Machine.Name, n.Machine.Clock().Now().UTC()
	own := hardware.Certificate{Subject: nodeUserPrefix + name, Issuer: authority.Subject, NotBefore: now.Add(-pki.Backdate),
		NotAfter: now.Add(pki.DefaultValidity)}
	pem := hardware.Bytes(slices.Concat(own.PEM(), hardware.PrivateKey(own.Subject)))
	var trusted error
	if !n.Machine.Disk().Exists(pki.Dir + "ca.crt") {
		trusted = n.write(pki.Dir+"ca.crt", hardware.Bytes(authority.PEM()))
	}
	return errors.Join(trusted, n.write(dir+"kubelet-client-current.pem", pem),
		n.write(dir+"kubelet-client-"+now.Format("2006-01-02-15-04-05")+".pem", pem),
		pki.Issue(n.Machine, dir+"kubelet", name, name+"-ca"),
		n.write(KubeletConf, controlplane.KubeconfigWith(n.kubeletServer(), own.Subject,
			controlplane.Identity{Authority: authority.Subject, Certificate: own})))
}

// WriteProxyKubeconfig writes the kubeconfig of a kube-proxy that runs as a systemd service. Its certificate stands in
// for the add-on's token and therefore never expires.
func (n *Node) WriteProxyKubeconfig(authority string) error {
	const user = "system:kube-proxy"
	return n.write(ProxyConf, controlplane.KubeconfigWith(n.Server, user,
		controlplane.Identity{Authority: authority, Certificate: hardware.Certificate{Subject: user, Issuer: authority}}))
}
