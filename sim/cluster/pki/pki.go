package pki

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubeadm's certificates (cmd/kubeadm/app/phases/certs/certlist.go, v1.13 to v1.36): files, names, issuers and
// validity periods. Leaves out: keys, subject alternative names and organizations.

// Dir is the directory that holds kubeadm's certificates.
const Dir = "/etc/kubernetes/pki/"

// Default validity periods of CA and leaf certificates (constants.go CACertificateValidityPeriod,
// CertificateValidityPeriod, v1.36).
const (
	DefaultCAValidity = 10 * 365 * 24 * time.Hour
	DefaultValidity   = 365 * 24 * time.Hour
)

// ValidityPeriods holds the validity periods of new leaf and CA certificates. Zero means kubeadm's default.
type ValidityPeriods struct{ Certificate, CA time.Duration }

// Certificate describes one of the certificates that kubeadm creates.
type Certificate struct {
	Name     string // name used in kubeadm commands, such as etcd-server
	LongName string // description, such as "certificate for serving etcd"
	File     string // path relative to Dir without the extension, such as etcd/server
	Signer   string // File of the signing CA; "" if this certificate is a CA
	Subject  string // "" means the machine's name
}

var kubeadmCertificates = [...]Certificate{
	{"ca", "self-signed Kubernetes CA to provision identities for other Kubernetes components", "ca", "",
		controlplane.InitialCAName},
	{"apiserver", "certificate for serving the Kubernetes API", "apiserver", "ca", "kube-apiserver"},
	{"apiserver-kubelet-client", "certificate for the API server to connect to kubelet", "apiserver-kubelet-client", "ca",
		"kube-apiserver-kubelet-client"},
	{"front-proxy-ca", "self-signed CA to provision identities for front proxy", "front-proxy-ca", "", "front-proxy-ca"},
	{"front-proxy-client", "certificate for the front proxy client", "front-proxy-client", "front-proxy-ca",
		"front-proxy-client"},
	{"etcd-ca", "self-signed CA to provision identities for etcd", "etcd/ca", "", EtcdCASubjectName},
	{"etcd-server", "certificate for serving etcd", "etcd/server", "etcd/ca", ""},
	{"etcd-peer", "certificate for etcd nodes to communicate with each other", "etcd/peer", "etcd/ca", ""},
	{"etcd-healthcheck-client", "certificate for liveness probes to healthcheck etcd", "etcd/healthcheck-client",
		"etcd/ca", "kube-etcd-healthcheck-client"},
	{"apiserver-etcd-client", "certificate the apiserver uses to access etcd", "apiserver-etcd-client", "etcd/ca",
		"kube-apiserver-etcd-client"},
}

// EtcdCASubjectName is the subject name of a cluster's original etcd CA.
const EtcdCASubjectName = "etcd-ca"

// Certificates lists a control plane's certificates in the order in which kubeadm creates them. It includes the etcd
// certificates only if etcd is true.
func Certificates(etcd bool) []Certificate {
	list := slices.Clone(kubeadmCertificates[:])
	if !etcd {
		list = list[:slices.IndexFunc(list, func(c Certificate) bool { return c.Name == "etcd-ca" })]
	}
	return list
}

// IsCA reports whether the certificate is a certificate authority.
func (c *Certificate) IsCA() bool { return c.Signer == "" }

// Read reads the certificate from a machine's disk. It returns hardware.ErrNotExist or hardware.ErrNoCertificate on
// failure.
func (c *Certificate) Read(m *hardware.Machine) (hardware.Certificate, error) {
	return readCertificate(m, c.File)
}

func readCertificate(m *hardware.Machine, file string) (hardware.Certificate, error) {
	text, err := m.Disk().ReadFile(Dir + file + ".crt")
	if err != nil {
		return hardware.Certificate{}, err
	}
	return hardware.ParseCertificate(text)
}

// Create writes the certificate and its key, signed by the CA on the machine. For a CA, serial distinguishes it from
// earlier CAs of the same name; a cluster's original CAs have none. It fails if the CA's files cannot be read or the
// disk is full.
func (c *Certificate) Create(m *hardware.Machine, serial string, terms ValidityPeriods) error {
	subject := c.Subject
	switch {
	case c.IsCA():
		if serial != "" {
			subject += ", serialNumber=" + serial
		}
		return terms.issueCertificate(m, Dir+c.File, subject, newCA(m, subject))
	case subject == "":
		subject = m.Name
	}
	signer, err := readCertificate(m, c.Signer)
	if err != nil {
		return fmt.Errorf("couldn't load the certificate file %s%s.crt: %w", Dir, c.Signer, err)
	}
	return terms.issueCertificate(m, Dir+c.File, subject, signer)
}

// IssueCertificate writes a certificate and its key to path.crt and path.key, valid from now. It returns hardware.ErrNoSpace if
// the disk is full.
func IssueCertificate(m *hardware.Machine, path, subject, issuer string) error {
	return ValidityPeriods{}.issueCertificate(m, path, subject, newCA(m, issuer))
}

// CABackdateDuration is how long before its creation a CA becomes valid, to tolerate clock skew (constants.go
// CertificateBackdate, v1.36). The certificates it signs have the same NotBefore (util/pkiutil NewSignedCert).
const CABackdateDuration = 5 * time.Minute

// newCA returns the subject and NotBefore of a CA that is created now.
func newCA(m *hardware.Machine, name string) hardware.Certificate {
	return hardware.Certificate{Subject: name, NotBefore: m.Clock().Now().Add(-CABackdateDuration)}
}

func (t ValidityPeriods) issueCertificate(m *hardware.Machine, path, subject string, signer hardware.Certificate) error {
	term := cmp.Or(t.Certificate, DefaultValidity)
	if subject == signer.Subject {
		term = cmp.Or(t.CA, DefaultCAValidity)
	}
	made := hardware.Certificate{Subject: subject, Issuer: signer.Subject, NotBefore: signer.NotBefore,
		NotAfter: m.Clock().Now().Add(term)}
	if err := m.Disk().Write(path+".crt", hardware.FileBytes(made.PEM())); err != nil {
		return err
	}
	return m.Disk().Write(path+".key", hardware.FileBytes(hardware.PrivateKeyPEM(subject)))
}

// serviceAccountKeyFiles names the files of the key pair that signs service account tokens.
var serviceAccountKeyFiles = [...]string{"sa.key", "sa.pub"}

// WriteServiceAccountKeys writes the key pair that signs service account tokens. It returns hardware.ErrNoSpace if the
// disk is full.
func WriteServiceAccountKeys(m *hardware.Machine) error {
	for _, name := range serviceAccountKeyFiles {
		if err := m.Disk().Write(Dir+name, hardware.FileBytes(hardware.PrivateKeyPEM("service-accounts"))); err != nil {
			return err
		}
	}
	return nil
}

// ClientIdentity returns a client certificate for a user's kubeconfig, signed by the CA on the machine. It fails if the
// CA's files cannot be read.
func ClientIdentity(m *hardware.Machine, user string, terms ValidityPeriods) (controlplane.KubeconfigCredentials, error) {
	signer, err := readCertificate(m, "ca")
	if err != nil {
		return controlplane.KubeconfigCredentials{}, fmt.Errorf("couldn't create a kubeconfig; the CA files couldn't be loaded: failed "+
			"to load certificate: couldn't load the certificate file %sca.crt: open %[1]sca.crt: %w", Dir, err)
	}
	return controlplane.KubeconfigCredentials{TrustedCA: signer.Subject, Certificate: hardware.Certificate{Subject: user,
		Issuer: signer.Subject, NotBefore: signer.NotBefore,
		NotAfter: m.Clock().Now().Add(cmp.Or(terms.Certificate, DefaultValidity))}}, nil
}
