package kubeadm

import (
	"errors"
	"fmt"
	"slices"

	"ksim/sim/cluster/pki"
	"ksim/sim/hardware"
)

// Models how kubeadm checks a CA before it lists or renews a certificate (IsExternallyManaged in
// cmd/kubeadm/app/phases/certs/renewal/manager.go, UsingExternalCA and its siblings in phases/certs/certs.go, v1.21 to v1.36).
// Leaves out: differences in the checks of earlier releases, except for their rejection of expired certificates.

// certFile is a certificate's path in the certificate directory, without the extension, and its name in kubeadm's messages.
type certFile struct{ file, label string }

// certAuthority is a CA, with the certificates that must be valid if it is an external CA, whose key is not on the machine.
type certAuthority struct {
	label       string
	signedCerts []certFile
}

// authorityByFile maps the file of each CA to its description.
var authorityByFile = map[string]certAuthority{
	"ca":             {"CA", []certFile{{"apiserver", "API server"}, {"apiserver-kubelet-client", "API server kubelet client"}}},
	"front-proxy-ca": {"front-proxy CA", []certFile{{"front-proxy-client", "front-proxy client"}}},
	"etcd/ca": {"etcd CA", []certFile{{"apiserver-etcd-client", "apiserver etcd client"}, {"etcd/server", "etcd server"},
		{"etcd/peer", "etcd peer"}, {"etcd/healthcheck-client", "etcd health-check client"}}},
}

// isExternallyManaged reports whether the key of a CA, such as "etcd/ca", is kept elsewhere. It fails if the CA is unusable, or if it
// is external and a certificate that it must have signed is missing or invalid.
func (r *invocation) isExternallyManaged(caFile string) (bool, error) {
	if err := r.checkCA(caFile); err != nil {
		return false, fmt.Errorf("Error checking external CA condition for %s certificate authority: %w", caFile, err)
	}
	return r.hasExternalCA(caFile), nil
}

// hasExternalCA reports whether the certificate directory has a CA's certificate, but not its key.
func (r *invocation) hasExternalCA(file string) bool {
	disk := r.Env.Machine.Disk()
	return disk.Exists(r.certDir+file+".crt") && !disk.Exists(r.certDir+file+".key")
}

func (r *invocation) checkCA(caFile string) error {
	ca := authorityByFile[caFile]
	roots, err := r.loadChain(certFile{caFile, ca.label})
	switch {
	case err != nil:
		return err
	case !roots[0].IsCA:
		return fmt.Errorf("certificate %s is not a CA", ca.label)
	case !r.hasExternalCA(caFile):
		return nil
	}
	for _, c := range ca.signedCerts {
		if _, err := pki.LoadKey(r.Env.Machine, r.certDir+c.file); err != nil {
			return fmt.Errorf("failure loading key for %s: %w", c.file, err)
		}
		chain, err := r.loadChain(c)
		if err != nil {
			return err
		}
		if err := chain.Verify(hardware.VerifyOptions{Roots: roots[:1], Now: r.Env.Machine.Clock().Now()}); err != nil {
			return fmt.Errorf("certificate %s is not signed by corresponding CA: %w", c.label, err)
		}
	}
	return nil
}

// loadChain reads a certificate and its intermediate CAs, and checks the certificate's validity period. It warns at most once for each
// c.label.
func (r *invocation) loadChain(c certFile) (hardware.Certificates, error) {
	chain, err := pki.LoadChain(r.Env.Machine, r.certDir+c.file)
	if err != nil {
		return nil, fmt.Errorf("failure loading certificate for %s: %w", c.label, err)
	}
	var problem string
	switch err := chain[0].CheckValidityPeriod(r.Env.Machine.Clock().Now()); {
	case err == nil:
		return chain, nil
	case errors.Is(err, hardware.ErrCertificateNotYetValid):
		problem = "the certificate is not valid yet"
	default:
		problem = "the certificate has expired"
	}
	if !r.version.Kubeadm.CertDatesOnlyWarn {
		return nil, fmt.Errorf("failure loading certificate for %s: %s", c.label, problem)
	}
	if !slices.Contains(r.warnedCerts, c.label) {
		r.warnedCerts = append(r.warnedCerts, c.label)
		r.warn("certs.go", "WARNING: could not validate bounds for certificate %s: %s: NotBefore: %v, NotAfter: %v", c.label, problem,
			chain[0].NotBefore.UTC(), chain[0].NotAfter.UTC())
	}
	return chain, nil
}
