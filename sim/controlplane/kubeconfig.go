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
// (tools/clientcmd, v0.36). Leaves out: tokens, several clusters in one file. A file that names no authority trusts
// that of the cluster as it was first made.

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

// Kubeconfig returns a kubeconfig file as kubeadm writes it, for a user of that name at that server
// (https://lb-1:6443).
func Kubeconfig(server, user string) []byte {
	return []byte(fmt.Sprintf(kubeconfigText, server, user))
}

// Identity is what a kubeconfig file holds of a public-key infrastructure.
type Identity struct {
	Authority   string               // the common name of who signs the server's certificate
	Certificate hardware.Certificate // the user's own
}

// KubeconfigWith is Kubeconfig with certificates in it. ReadKubeconfig needs no parser for it: hundreds of machines
// have such a file, each with a user of its own.
func KubeconfigWith(server, user string, id Identity) *hardware.Rendered {
	config := ClientConfig{Server: server, Authority: id.Authority, Expires: endOf(id.Certificate)}
	config.User, config.Groups = id.Certificate.Owner()
	return &hardware.Rendered{Of: config, Text: func() []byte {
		encode := base64.StdEncoding.EncodeToString
		text := string(Kubeconfig(server, user))
		authority := hardware.Certificate{Subject: id.Authority, Issuer: id.Authority}
		text = strings.Replace(text, "- cluster:\n",
			"- cluster:\n    certificate-authority-data: "+encode(authority.PEM())+"\n", 1)
		return []byte(strings.Replace(text, "  user: {}\n", "  user:\n    client-certificate-data: "+
			encode(id.Certificate.PEM())+"\n    client-key-data: "+encode(hardware.PrivateKey(user))+"\n", 1))
	}}
}

// ClusterInfo returns a kubeconfig file that says where a cluster is and who signs for it, and no more.
func ClusterInfo(server string, authority hardware.Certificate) []byte {
	return fmt.Appendf(nil, "apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: %s\n    server: "+
		"%s\n  name: \"\"\ncontexts: null\ncurrent-context: \"\"\nkind: Config\nusers: null\n",
		base64.StdEncoding.EncodeToString(authority.PEM()), server)
}

// ReadClusterInfo returns the authority of the cluster that such a file is about; FirstAuthority if it names none.
func ReadClusterInfo(text []byte) hardware.Certificate {
	var config kubeconfig
	if yaml.Unmarshal(text, &config) == nil && len(config.Clusters) > 0 {
		if authority, err := hardware.ParseCertificate(config.Clusters[0].Cluster.Authority); err == nil {
			return authority
		}
	}
	return hardware.Certificate{Subject: FirstAuthority, Issuer: FirstAuthority}
}

// ClientCertificate returns the certificate of the first user in a kubeconfig file. Errors: there is none.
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

// kubeconfigText is a kubeconfig as sigs.k8s.io/yaml writes it: keys sorted.
const kubeconfigText = `apiVersion: v1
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

// ErrNoConfiguration is clientcmd's ErrEmptyConfig: neither a server nor a kubeconfig with anything in it.
var ErrNoConfiguration = errors.New("invalid configuration: no configuration has been provided, " +
	"try setting KUBERNETES_MASTER environment variable")

// ReadKubeconfig reads a kubeconfig file of the process's machine: the server and the user of its current context.
// Errors: no such file, no YAML, no such context.
func ReadKubeconfig(p *hardware.Process, path string) (ClientConfig, error) {
	content, _ := p.Machine().Disk().Read(p.HostPath(path)) // the error comes again below
	if made, ok := content.(*hardware.Rendered); ok {
		if config, ok := made.Of.(ClientConfig); ok {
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
	if config.CurrentContext == "" && len(config.Clusters) == 0 { // as a volume of type FileOrCreate makes it
		return ClientConfig{}, ErrNoConfiguration
	}
	for _, context := range config.Contexts {
		if context.Name != config.CurrentContext {
			continue
		}
		for _, cluster := range config.Clusters {
			if cluster.Name == context.Context.Cluster {
				found := ClientConfig{Server: cluster.Cluster.Server, User: context.Context.User,
					Authority: AuthorityOf(cluster.Cluster.Authority)}
				config.identify(&found)
				return found, nil
			}
		}
	}
	return ClientConfig{}, fmt.Errorf("invalid configuration: context was not found for specified context: %s",
		config.CurrentContext)
}

// identify adds what the file says of the user: a token, or a certificate and its end.
func (k *kubeconfig) identify(found *ClientConfig) {
	for _, u := range k.Users {
		if u.Name != found.User {
			continue
		}
		found.Expires = CertificateEnd(u.User.Certificate)
		if own, err := hardware.ParseCertificate(u.User.Certificate); err == nil { // it counts before a token
			found.User, found.Groups = own.Owner()
		} else if len(u.User.Certificate) == 0 {
			found.Token = u.User.Token
		}
		found.TokenFile = u.User.TokenFile
		if found.TokenFile != "" {
			found.Authority, found.Expires = "", 0 // beside its token a pod has the certificate of its cluster's authority
		}
		return
	}
}

// CertificateEnd is when a user's certificate expires, in Unix seconds; 0 if it never does, or if there is none.
func CertificateEnd(pem []byte) int64 {
	own, _ := hardware.ParseCertificate(pem) // without a certificate there is no date
	return endOf(own)
}

func endOf(c hardware.Certificate) int64 {
	if c.NotAfter.IsZero() {
		return 0
	}
	return c.NotAfter.Unix()
}

// FirstAuthority is who signs for a cluster as it was first made.
const FirstAuthority = "kubernetes"

// AnyAuthority, as the authority of a client, is that of the server that it asks, whichever that is: the client gets
// new credentials whenever the cluster does.
const AnyAuthority = "*"

// AuthorityOf returns whom a kubeconfig's certificate-authority-data trusts.
func AuthorityOf(pem []byte) string {
	if authority, err := hardware.ParseCertificate(pem); err == nil {
		return authority.Subject
	}
	return FirstAuthority
}
