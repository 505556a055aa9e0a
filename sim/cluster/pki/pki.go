package pki

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubeadm's certificates (cmd/kubeadm/app/phases/certs/certlist.go, v1.13 to v1.36): files, keys, subjects,
// issuers, usages and validity periods. Leaves out: the choice of the key algorithm.

// Dir is the directory that holds kubeadm's certificates.
const Dir = "/etc/kubernetes/pki/"

// Default validity periods of CA and leaf certificates (constants.go CACertificateValidityPeriod,
// CertificateValidityPeriod, v1.36).
const (
	DefaultCAValidity = 10 * 365 * 24 * time.Hour
	DefaultValidity   = 365 * 24 * time.Hour
)

// ValidityPeriods holds the validity periods of new leaf and CA certificates. Zero means kubeadm's default.
type ValidityPeriods struct {
	Certificate, CA time.Duration
	// StartsAtCreation makes a leaf certificate valid from CertificateBackdate before its creation, and not from its CA's NotBefore.
	StartsAtCreation bool
}

// Certificate describes one of the certificates that kubeadm creates.
type Certificate struct {
	Name     string // name used in kubeadm commands, such as etcd-server
	LongName string // description, such as "certificate for serving etcd"
	File     string // path relative to Dir without the extension, such as etcd/server
	Signer   string // File of the signing CA; "" if this certificate is a CA
	Subject  string // the common name; "" means the machine's name
	Usage    hardware.KeyUsage
}

var kubeadmCertificates = [...]Certificate{
	{"ca", "self-signed Kubernetes CA to provision identities for other Kubernetes components", "ca", "",
		CASubjectName, 0},
	{"apiserver", "certificate for serving the Kubernetes API", "apiserver", "ca", "kube-apiserver", hardware.ServerAuth},
	{"apiserver-kubelet-client", "certificate for the API server to connect to kubelet", "apiserver-kubelet-client", "ca",
		"kube-apiserver-kubelet-client", hardware.ClientAuth},
	{"front-proxy-ca", "self-signed CA to provision identities for front proxy", "front-proxy-ca", "", "front-proxy-ca", 0},
	{"front-proxy-client", "certificate for the front proxy client", "front-proxy-client", "front-proxy-ca",
		"front-proxy-client", hardware.ClientAuth},
	{"etcd-ca", "self-signed CA to provision identities for etcd", "etcd/ca", "", EtcdCASubjectName, 0},
	{"etcd-server", "certificate for serving etcd", "etcd/server", "etcd/ca", "", ServerAndClientAuth},
	{"etcd-peer", "certificate for etcd nodes to communicate with each other", "etcd/peer", "etcd/ca", "", ServerAndClientAuth},
	{"etcd-healthcheck-client", "certificate for liveness probes to healthcheck etcd", "etcd/healthcheck-client",
		"etcd/ca", "kube-etcd-healthcheck-client", hardware.ClientAuth},
	{"apiserver-etcd-client", "certificate the apiserver uses to access etcd", "apiserver-etcd-client", "etcd/ca",
		"kube-apiserver-etcd-client", hardware.ClientAuth},
}

// ServerAndClientAuth is the usage of the certificates of etcd's members.
const ServerAndClientAuth = hardware.ServerAuth | hardware.ClientAuth

// CASubjectName is the subject name of the cluster's CA.
const CASubjectName = "kubernetes"

// EtcdCASubjectName is the subject name of etcd's CA.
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
	return c.ReadIn(m, Dir)
}

// ReadIn is like Read, but reads from dir, which must end with a slash.
func (c *Certificate) ReadIn(m *hardware.Machine, dir string) (hardware.Certificate, error) {
	text, err := m.Disk().ReadFile(dir + c.File + ".crt")
	if err != nil {
		return hardware.Certificate{}, err
	}
	return hardware.ParseCertificate(text)
}

// ReadCertificates reads the certificates in a file, with the errors of client-go's CertsFromFile.
func ReadCertificates(m *hardware.Machine, file string) (hardware.Certificates, error) {
	text, err := m.Disk().ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", file, err)
	}
	list, err := hardware.ParseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("error reading %s: %w", file, err)
	}
	return list, nil
}

// LoadChain reads a certificate and any intermediate CAs from path.crt, with kubeadm's errors (pkiutil.TryLoadCertChainFromDisk).
func LoadChain(m *hardware.Machine, path string) (hardware.Certificates, error) {
	list, err := ReadCertificates(m, path+".crt")
	if err != nil {
		return nil, fmt.Errorf("couldn't load the certificate file %s.crt: %w", path, err)
	}
	return list, nil
}

// LoadKey reads a private key from path.key, with kubeadm's errors (pkiutil.TryLoadKeyFromDisk).
func LoadKey(m *hardware.Machine, path string) (hardware.KeyID, error) {
	file := path + ".key"
	text, err := m.Disk().ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("couldn't load the private key file %s: open %[1]s: %w", file, err)
	}
	key, err := hardware.ParsePrivateKey(text)
	if err != nil {
		return "", fmt.Errorf("couldn't load the private key file %s: error reading private key file %[1]s: %w", file, err)
	}
	return key, nil
}

// LoadCA reads a CA from path.crt and path.key for signing, with kubeadm's errors (pkiutil.TryLoadCertAndKeyFromDisk).
func LoadCA(m *hardware.Machine, path string) (hardware.Certificate, error) {
	bundle, err := LoadChain(m, path)
	if err != nil {
		return hardware.Certificate{}, fmt.Errorf("failed to load certificate: %w", err)
	}
	key, err := LoadKey(m, path)
	if err != nil {
		return hardware.Certificate{}, fmt.Errorf("failed to load key: %w", err)
	}
	if key != bundle[0].Key {
		return hardware.Certificate{}, errors.New("unable to sign certificate: x509: provided PrivateKey doesn't match parent's PublicKey")
	}
	return bundle[0], nil
}

// Options holds the settings of a new certificate that depend on kubeadm's version and configuration.
type Options struct {
	KubeadmRelease *api.Release
	Validity       ValidityPeriods
	AltNames       []string // the DNS names and IP addresses of a serving certificate
}

// Subject returns the subject of a client certificate that the given release of kubeadm makes for a user.
func Subject(user string, release *api.Release) string {
	var groups []string
	switch user {
	case "kubernetes-admin", "kube-apiserver-kubelet-client":
		groups = []string{"system:masters"}
		if release.Kubeadm.SuperAdminKubeconfig {
			groups = []string{"kubeadm:cluster-admins"}
		}
	case "kube-apiserver-etcd-client", "kube-etcd-healthcheck-client":
		if !release.Kubeadm.SuperAdminKubeconfig {
			groups = []string{"system:masters"}
		}
	case "kubernetes-super-admin":
		groups = []string{"system:masters"}
	}
	if strings.HasPrefix(user, "system:node:") {
		groups = []string{"system:nodes"}
	}
	return hardware.CertificateSubject(user, groups)
}

// Create writes the certificate and a new key, signed by the CA on the machine. It fails if the CA cannot be loaded or the
// disk is full.
func (c *Certificate) Create(m *hardware.Machine, o Options) error {
	if c.IsCA() {
		return WriteKeyPair(m, Dir+c.File, NewCA(m, c.Subject, o.Validity))
	}
	return c.issue(m, Dir, hardware.Certificate{Subject: Subject(cmp.Or(c.Subject, m.Name), o.KubeadmRelease), Usage: c.Usage,
		AltNames: o.AltNames}, o.Validity)
}

// Renew replaces the certificate and its key in dir. The new one has the subject, names and usage of the old one, whatever the
// configuration says (phases/certs/renewal certToConfig).
func (c *Certificate) Renew(m *hardware.Machine, dir string, validity ValidityPeriods) error {
	old, err := c.ReadIn(m, dir)
	if err != nil {
		return err
	}
	return c.issue(m, dir, old, validity)
}

func (c *Certificate) issue(m *hardware.Machine, dir string, template hardware.Certificate, validity ValidityPeriods) error {
	ca, err := LoadCA(m, dir+c.Signer)
	if err != nil {
		return err
	}
	return WriteKeyPair(m, dir+c.File, Issue(m, ca, template, validity))
}

// CertificateBackdate is how long before its creation a CA becomes valid, to tolerate clock skew (constants.go
// CertificateBackdate, v1.36). ValidityPeriods.StartsAtCreation applies it to leaf certificates too.
const CertificateBackdate = 5 * time.Minute

// NewCA returns a self-signed CA with a new key.
func NewCA(m *hardware.Machine, name string, validity ValidityPeriods) hardware.Certificate {
	now := m.Clock().Now().Truncate(time.Second)
	ca := hardware.Certificate{Subject: name, Key: m.NewKey(), IsCA: true, AltNames: []string{name},
		NotBefore: now.Add(-CertificateBackdate), NotAfter: now.Add(cmp.Or(validity.CA, DefaultCAValidity))}
	return ca.Sign(ca)
}

// Issue returns a certificate for a new key, with the subject, names and usage of template, signed by ca.
func Issue(m *hardware.Machine, ca, template hardware.Certificate, validity ValidityPeriods) hardware.Certificate {
	template.Key = m.NewKey()
	template.NotBefore = ca.NotBefore
	if validity.StartsAtCreation {
		template.NotBefore = m.Clock().Now().Add(-CertificateBackdate).Truncate(time.Second)
	}
	template.NotAfter = m.Clock().Now().Add(cmp.Or(validity.Certificate, DefaultValidity)).Truncate(time.Second)
	return ca.Sign(template)
}

// WriteKeyPair writes a certificate and its key to path.crt and path.key. It returns hardware.ErrNoSpace if the disk is full.
func WriteKeyPair(m *hardware.Machine, path string, c hardware.Certificate) error {
	if err := m.Disk().Write(path+".crt", hardware.FileBytes(c.PEM())); err != nil {
		return err
	}
	return m.Disk().WriteWithMode(path+".key", hardware.FileBytes(hardware.PrivateKeyPEM(c.Key)), hardware.PrivateFileMode)
}

// WriteServiceAccountKeys writes a new key pair for signing service account tokens. It returns hardware.ErrNoSpace if the
// disk is full.
func WriteServiceAccountKeys(m *hardware.Machine) error {
	key := m.NewKey()
	if err := m.Disk().WriteWithMode(Dir+"sa.key", hardware.FileBytes(hardware.PrivateKeyPEM(key)), hardware.PrivateFileMode); err != nil {
		return err
	}
	return m.Disk().WriteWithMode(Dir+"sa.pub", hardware.FileBytes(hardware.PublicKeyPEM(key)), hardware.PrivateFileMode)
}

// ClientIdentity returns a client certificate for a kubeconfig, signed by the CA on the machine. Use the Subject function to build subject.
// It fails if the CA cannot be loaded.
func ClientIdentity(m *hardware.Machine, subject string, validity ValidityPeriods) (controlplane.KubeconfigCredentials, error) {
	return ClientIdentityIn(m, Dir, subject, validity)
}

// ClientIdentityIn is like ClientIdentity, but loads the CA from dir, which must end with a slash.
func ClientIdentityIn(m *hardware.Machine, dir, subject string, validity ValidityPeriods) (controlplane.KubeconfigCredentials, error) {
	ca, err := LoadCA(m, dir+"ca")
	if err != nil {
		return controlplane.KubeconfigCredentials{}, fmt.Errorf("couldn't create a kubeconfig; the CA files couldn't be loaded: %w", err)
	}
	return controlplane.KubeconfigCredentials{RootCAs: hardware.Certificates{ca},
		Certificate: Issue(m, ca, hardware.Certificate{Subject: subject, Usage: hardware.ClientAuth}, validity)}, nil
}
