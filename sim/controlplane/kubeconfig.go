package controlplane

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/sim/hardware"
)

// Models the part of client-go's clientcmd that chooses the server, the user and the trusted authority
// (tools/clientcmd, v0.36). Leaves out: multiple clusters in one file. A file without a CA certificate trusts
// the cluster's original CA.

type kubeconfig struct {
	CurrentContext string         `json:"current-context"`
	Clusters       []namedCluster `json:"clusters"`
	Contexts       []namedContext `json:"contexts"`
	Users          []namedUser    `json:"users"`
}

type namedCluster struct {
	Name    string `json:"name"`
	Cluster struct {
		Server    string `json:"server"`
		Authority []byte `json:"certificate-authority-data"`
	} `json:"cluster"`
}

type namedContext struct {
	Name    string `json:"name"`
	Context struct {
		Cluster string `json:"cluster"`
		User    string `json:"user"`
	} `json:"context"`
}

type namedUser struct {
	Name string `json:"name"`
	User struct {
		Token       string `json:"token"`
		TokenFile   string `json:"tokenFile"`
		Certificate []byte `json:"client-certificate-data"`
	} `json:"user"`
}

// Kubeconfig returns a kubeconfig file in kubeadm's format for the given server URL (e.g. https://lb-1:6443) and user
// name.
func Kubeconfig(server, user string) []byte {
	return []byte(fmt.Sprintf(kubeconfigTemplate, server, user))
}

// KubeconfigCredentials holds the PKI data of a kubeconfig file.
type KubeconfigCredentials struct {
	TrustedCA   string               // common name of the CA that signs the server certificate
	Certificate hardware.Certificate // the client certificate
}

// KubeconfigWithCertificates is like Kubeconfig but embeds certificates. The result also carries the parsed config, so that
// ReadKubeconfig does not have to parse a different file for each of hundreds of machines.
func KubeconfigWithCertificates(server, user string, id KubeconfigCredentials) *hardware.LazyFileText {
	config := ClientConfig{Server: server, TrustedCA: id.TrustedCA, CertExpiry: certificateExpiryUnix(id.Certificate)}
	config.User, config.Groups = id.Certificate.NameAndOrganizations()
	return &hardware.LazyFileText{SourceValue: config, Generate: func() []byte {
		encode := base64.StdEncoding.EncodeToString
		text := string(Kubeconfig(server, user))
		authority := hardware.Certificate{Subject: id.TrustedCA, Issuer: id.TrustedCA}
		text = strings.Replace(text, "- cluster:\n",
			"- cluster:\n    certificate-authority-data: "+encode(authority.PEM())+"\n", 1)
		return []byte(strings.Replace(text, "  user: {}\n", "  user:\n    client-certificate-data: "+
			encode(id.Certificate.PEM())+"\n    client-key-data: "+encode(hardware.PrivateKeyPEM(user))+"\n", 1))
	}}
}

// ClusterInfoKubeconfig returns a kubeconfig file that contains only the cluster's server URL and CA certificate.
func ClusterInfoKubeconfig(server string, authority hardware.Certificate) []byte {
	return fmt.Appendf(nil, "apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: %s\n    server: "+
		"%s\n  name: \"\"\ncontexts: null\ncurrent-context: \"\"\nkind: Config\nusers: null\n",
		base64.StdEncoding.EncodeToString(authority.PEM()), server)
}

// ReadClusterInfoCA returns the CA certificate in a cluster-info kubeconfig, or a certificate for InitialCAName if it
// has none.
func ReadClusterInfoCA(text []byte) hardware.Certificate {
	var config kubeconfig
	if yaml.Unmarshal(text, &config) == nil && len(config.Clusters) > 0 {
		if authority, err := hardware.ParseCertificate(config.Clusters[0].Cluster.Authority); err == nil {
			return authority
		}
	}
	return hardware.Certificate{Subject: InitialCAName, Issuer: InitialCAName}
}

// ClientCertificate returns the certificate of the first user in a kubeconfig file, or an error if there is none.
func ClientCertificate(text []byte) (hardware.Certificate, error) {
	var config kubeconfig
	if err := yaml.Unmarshal(text, &config); err != nil {
		return hardware.Certificate{}, err
	}
	if len(config.Users) == 0 {
		return hardware.Certificate{}, hardware.ErrNoCertificate
	}
	return hardware.ParseCertificate(config.Users[0].User.Certificate)
}

// kubeconfigTemplate is the format string of a kubeconfig file. Its keys are sorted, as sigs.k8s.io/yaml writes them.
const kubeconfigTemplate = `apiVersion: v1
clusters:
- cluster:
    server: %[1]s
  name: kubernetes
contexts:
- context:
    cluster: kubernetes
    user: %[2]s
  name: %[2]s@kubernetes
current-context: %[2]s@kubernetes
kind: Config
users:
- name: %[2]s
  user: {}
`

// ErrNoConfiguration is clientcmd's ErrEmptyConfig: no server was specified and the kubeconfig is missing or empty.
var ErrNoConfiguration = errors.New("invalid configuration: no configuration has been provided, " +
	"try setting KUBERNETES_MASTER environment variable")

// ReadKubeconfig reads a kubeconfig file on p's machine and returns the server and user of its current context. It
// returns an error if the file is missing, is not valid YAML or lacks that context.
func ReadKubeconfig(p *hardware.Process, path string) (ClientConfig, error) {
	content, _ := p.Machine().Disk().Read(p.HostPath(path)) // ReadFile below reports any error
	if made, ok := content.(*hardware.LazyFileText); ok {
		if config, ok := made.SourceValue.(ClientConfig); ok {
			return config, nil
		}
	}
	text, err := p.ReadFile(path)
	if err != nil {
		return ClientConfig{}, fmt.Errorf("stat %s: %w", path, errors.Unwrap(err))
	}
	var config kubeconfig
	if err := yaml.Unmarshal(text, &config); err != nil {
		return ClientConfig{}, fmt.Errorf("error loading config file %q: %w", path, err)
	}
	if config.CurrentContext == "" && len(config.Clusters) == 0 { // an empty file, as created by a FileOrCreate volume
		return ClientConfig{}, ErrNoConfiguration
	}
	for _, context := range config.Contexts {
		if context.Name != config.CurrentContext {
			continue
		}
		for _, cluster := range config.Clusters {
			if cluster.Name == context.Context.Cluster {
				found := ClientConfig{Server: cluster.Cluster.Server, User: context.Context.User,
					TrustedCA: CANameFromPEM(cluster.Cluster.Authority)}
				config.addCredentials(&found)
				return found, nil
			}
		}
	}
	return ClientConfig{}, fmt.Errorf("invalid configuration: context was not found for specified context: %s",
		config.CurrentContext)
}

// addCredentials copies the user's token, or the identity and expiry of the user's certificate, into found.
func (k *kubeconfig) addCredentials(found *ClientConfig) {
	for _, u := range k.Users {
		if u.Name != found.User {
			continue
		}
		found.CertExpiry = CertificateExpiry(u.User.Certificate)
		// a certificate takes precedence over a token
		if own, err := hardware.ParseCertificate(u.User.Certificate); err == nil {
			found.User, found.Groups = own.NameAndOrganizations()
		} else if len(u.User.Certificate) == 0 {
			found.Token = u.User.Token
		}
		found.TokenFile = u.User.TokenFile
		if found.TokenFile != "" {
			found.TrustedCA, found.CertExpiry = "", 0 // a pod gets the cluster's CA certificate along with its token
		}
		return
	}
}

// CertificateExpiry returns the expiry of a PEM-encoded certificate in Unix seconds, or 0 if it never expires or cannot
// be parsed.
func CertificateExpiry(pem []byte) int64 {
	own, _ := hardware.ParseCertificate(pem) // a missing certificate yields the zero time
	return certificateExpiryUnix(own)
}

func certificateExpiryUnix(c hardware.Certificate) int64 {
	if c.NotAfter.IsZero() {
		return 0
	}
	return c.NotAfter.Unix()
}

// InitialCAName is the common name of the CA that a cluster is created with.
const InitialCAName = "kubernetes"

// TrustAnyCA makes a client trust the CA of whichever server it connects to. It represents a client that gets new
// credentials whenever the cluster does.
const TrustAnyCA = "*"

// CANameFromPEM returns the name of the CA in a kubeconfig's certificate-authority-data, or InitialCAName if the data
// cannot be parsed.
func CANameFromPEM(pem []byte) string {
	if authority, err := hardware.ParseCertificate(pem); err == nil {
		return authority.Subject
	}
	return InitialCAName
}
