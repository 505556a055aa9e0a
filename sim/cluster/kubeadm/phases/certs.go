package phases

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/cluster/pki"
	"ksim/sim/hardware"
)

// Models kubeadm's certs phase (cmd/kubeadm/app/cmd/phases/init/certs.go, phases/certs/certs.go, v1.34): which existing
// files it keeps, and which it refuses. Leaves out: intermediate CAs, and that with an external CA all certificates are
// checked before the first phase.

// WriteCertificates runs the whole certs phase, which creates any missing certificates.
func (n *Node) WriteCertificates() error {
	for _, c := range pki.Certificates(n.ClusterConfig.Etcd.External == nil) {
		if err := n.WriteCertificate(&c); err != nil {
			return fmt.Errorf("error creating PKI assets: %w", err)
		}
	}
	n.Print("[certificates] valid certificates and keys now exist in %q", "[certs] Valid certificates and keys now exist in %q",
		strings.TrimSuffix(pki.Dir, "/"))
	return n.WriteServiceAccountKeys()
}

// WriteCertificate creates a certificate and its key, unless they exist. It fails if existing files are invalid.
func (n *Node) WriteCertificate(c *pki.Certificate) error {
	if n.ClusterConfig.Etcd.External != nil && strings.Contains(c.Name, "etcd") {
		n.Print("[certificates] Skipping %s", "[certs] External etcd mode: Skipping %s certificate generation", c.File)
		return nil
	}
	existing, err := n.loadCertificate(c.File)
	switch disk := n.Machine.Disk(); {
	case err == nil:
		return n.useExistingCertificate(c, existing)
	case disk.Exists(pki.Dir+c.File+".crt") || disk.Exists(pki.Dir+c.File+".key"):
		return fmt.Errorf("failed to write or validate certificate %q: failure loading %s certificate: %w", c.Name, c.File, err)
	case !c.IsCA() && !n.DryRun && !disk.Exists(pki.Dir+c.Signer+".crt"):
		return fmt.Errorf("couldn't load CA certificate %s: couldn't load %[1]s certificate authority from /etc/kubernetes/pki", c.Signer)
	}
	if !n.DryRun {
		if err := c.Create(n.Machine, n.CertOptions(c)); err != nil {
			return err
		}
	}
	n.Print("[certificates] Generated %s certificate and key.", "[certs] Generating %q certificate and key", c.File)
	n.printSANs(c)
	return nil
}

// useExistingCertificate checks a certificate that is already on the machine. kubeadm init checks only its chain and dates,
// so it keeps a certificate that lacks a name; kubeadm join also checks the names.
func (n *Node) useExistingCertificate(c *pki.Certificate, existing hardware.Certificate) error {
	what := "certificate and key on disk"
	switch {
	case c.IsCA() && HasExternalCA(n.Machine, c.File):
		what = "keyless certificate authority"
	case c.IsCA():
		what = "certificate authority"
	default:
		ca, err := n.loadCertificate(c.Signer)
		if err != nil {
			return fmt.Errorf("couldn't load CA certificate %s: %w", c.Signer, err)
		}
		chain := hardware.Certificates{existing}.Verify(hardware.VerifyOptions{Roots: hardware.Certificates{ca}, Now: n.Machine.Clock().Now()})
		if chain != nil && n.IsInit {
			return fmt.Errorf("[certs] certificate %s not signed by CA certificate %s: %w", c.File, c.Signer, chain)
		}
		if err := n.checkForJoin(c, existing, chain); err != nil {
			return fmt.Errorf("failed to write or validate certificate %q: %w", c.Name, err)
		}
	}
	if n.IsInit {
		n.Print("[certificates] Using the existing %s certificate and key.", "[certs] Using existing %s "+what, c.File)
	} else if !c.IsCA() {
		n.Print("[certificates] Using the existing %s certificate and key.", "[certs] Using the existing %q certificate and key", c.File)
	}
	return nil
}

// checkForJoin returns the error with which kubeadm join refuses an existing certificate, such as one that was copied from
// another node (writeCertificateFilesIfNotExist). chainErr is the result of verifying it against its CA.
func (n *Node) checkForJoin(c *pki.Certificate, existing hardware.Certificate, chainErr error) error {
	if n.IsInit {
		return nil
	}
	if err := n.checkKey(c.File); err != nil {
		return fmt.Errorf("failure loading %s key: %w", c.File, err)
	}
	if chainErr != nil {
		return fmt.Errorf("certificate %s is not signed by corresponding CA", c.File)
	}
	for _, name := range n.altNames(c) {
		if err := existing.VerifyHostname(name); err != nil {
			return fmt.Errorf("certificate %s is invalid: %w", c.File, err)
		}
	}
	return nil
}

// HasExternalCA reports whether a machine has the certificate of a CA, such as "etcd/ca", without its key.
func HasExternalCA(m *hardware.Machine, file string) bool {
	return m.Disk().Exists(pki.Dir+file+".crt") && !m.Disk().Exists(pki.Dir+file+".key")
}

// loadCertificate reads a certificate with kubeadm's errors (pkiutil.TryLoadCertFromDisk).
func (n *Node) loadCertificate(file string) (hardware.Certificate, error) {
	chain, err := pki.LoadChain(n.Machine, pki.Dir+file)
	return chain.First(), err
}

// checkKey returns kubeadm's error if a private key cannot be read.
func (n *Node) checkKey(file string) error {
	_, err := pki.LoadKey(n.Machine, pki.Dir+file)
	return err
}

// CheckSharedCertificates returns an error if a joining control plane node lacks a file that it must copy from an existing
// one (SharedCertificateExists). The CAs may lack their keys.
func (n *Node) CheckSharedCertificates() error {
	var errs []error
	checkCA := func(file, name string) {
		if _, err := n.loadCertificate(file); err != nil {
			errs = append(errs, fmt.Errorf("failure loading certificate for %s: %w", name, err))
		}
	}
	checkCA("ca", "CA")
	if err := n.checkKey("sa"); err != nil {
		errs = append(errs, fmt.Errorf("failure loading key for service account: %w", err))
	}
	checkCA("front-proxy-ca", "front-proxy CA")
	if n.ClusterConfig.Etcd.External == nil {
		checkCA("etcd/ca", "etcd CA")
	}
	return utilerrors.NewAggregate(errs)
}

// WriteServiceAccountKeys runs the certs/sa phase, which keeps an existing key.
func (n *Node) WriteServiceAccountKeys() error {
	switch err := n.checkKey("sa"); {
	case err == nil:
		n.Print("[certificates] Using the existing %s key.", "[certs] Using the existing %q key", "sa")
		return nil
	case !errors.Is(err, hardware.ErrNotExist):
		return fmt.Errorf("file %ssa.key existed but it could not be loaded properly: %w", pki.Dir, err)
	}
	n.Print("[certificates] Generated %s key and public key.", "[certs] Generating %q key and public key", "sa")
	if n.DryRun {
		return nil
	}
	return pki.WriteServiceAccountKeys(n.Machine)
}

// CertOptions returns the options for creating a certificate, derived from kubeadm's version and configuration.
func (n *Node) CertOptions(c *pki.Certificate) pki.Options {
	validity := CertValidity(n.ClusterConfig)
	validity.StartsAtCreation = n.KubeadmRelease.Kubeadm.CertsStartAtCreation
	return pki.Options{KubeadmRelease: n.KubeadmRelease, Validity: validity, AltNames: n.altNames(c)}
}

// altNames returns the sorted DNS names and then the IP addresses of a serving certificate (util/pkiutil
// GetAPIServerAltNames, GetEtcdAltNames).
func (n *Node) altNames(c *pki.Certificate) []string {
	var all []string
	switch local := n.ClusterConfig.Etcd.Local; c.Name {
	case "apiserver":
		if prefix, err := netip.ParsePrefix(strings.Split(n.ClusterConfig.Networking.ServiceSubnet, ",")[0]); err == nil {
			all = append(all, prefix.Masked().Addr().Next().String())
		}
		all = append(all, n.AdvertiseAddress(), n.Machine.Name, "kubernetes", "kubernetes.default", "kubernetes.default.svc",
			"kubernetes.default.svc."+n.ClusterConfig.Networking.DNSDomain)
		if host, _, _ := strings.Cut(n.ClusterConfig.ControlPlaneEndpoint, ":"); host != "" {
			all = append(all, host)
		}
		all = append(all, n.ClusterConfig.APIServer.CertSANs...)
	case "etcd-server", "etcd-peer":
		all = []string{n.Machine.Name, "localhost", n.AdvertiseAddress(), "127.0.0.1", "::1"}
		if local != nil && c.Name == "etcd-server" {
			all = append(all, local.ServerCertSANs...)
		} else if local != nil {
			all = append(all, local.PeerCertSANs...)
		}
	}
	names, ips := hardware.Certificate{AltNames: all}.DNSNamesAndIPs()
	slices.Sort(names)
	var unique []string
	for _, name := range append(names, ips...) {
		if !slices.Contains(unique, name) {
			unique = append(unique, name)
		}
	}
	return unique
}

// printSANs prints the DNS names and IP addresses of a serving certificate.
func (n *Node) printSANs(c *pki.Certificate) {
	names, ips := hardware.Certificate{AltNames: n.altNames(c)}.DNSNamesAndIPs()
	if len(names) == 0 {
		return
	}
	n.Print("[certificates] %s serving cert is signed for DNS names %v and IPs %v",
		"[certs] %s serving cert is signed for DNS names %v and IPs %v", c.File, names, ips)
}
