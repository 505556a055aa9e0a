package controlplane

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/sim/hardware"
)

// Models the part of client-go's clientcmd that chooses the server, the user and the trusted authority
// (tools/clientcmd, v0.36). Leaves out: credential plugins and passwords.

type kubeconfig struct {
	CurrentContext string         `json:"current-context"`
	Clusters       []namedCluster `json:"clusters"`
	Contexts       []namedContext `json:"contexts"`
	Users          []namedUser    `json:"users"`
}

type namedCluster struct {
	Name    string `json:"name"`
	Cluster struct {
		Server string `json:"server"`
		ClusterTLS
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
		Token     string `json:"token"`
		TokenFile string `json:"tokenFile"`
		UserTLS
	} `json:"user"`
}

// Kubeconfig returns a kubeconfig file in kubeadm's format for the given server URL (e.g. https://lb-1:6443) and user
// name.
func Kubeconfig(server, user string) []byte {
	return []byte(fmt.Sprintf(kubeconfigTemplate, server, user))
}

// KubeconfigCredentials holds the PKI data of a kubeconfig file.
type KubeconfigCredentials struct {
	RootCAs     hardware.Certificates // the CAs that may sign the server certificate
	Certificate hardware.Certificate  // the client certificate
}

// KubeconfigWithCertificates is like Kubeconfig but embeds certificates. The result also carries the parsed config, so that
// ReadKubeconfig does not have to parse a different file for each of hundreds of machines.
func KubeconfigWithCertificates(server, user string, id KubeconfigCredentials) *hardware.LazyFileText {
	config := ClientConfig{Server: server}
	config.SetTLS(&hardware.TLSClient{RootCAs: id.RootCAs, Chain: hardware.Certificates{id.Certificate}})
	return &hardware.LazyFileText{SourceValue: config, Generate: func() []byte {
		encode := base64.StdEncoding.EncodeToString
		text := string(Kubeconfig(server, user))
		text = strings.Replace(text, "- cluster:\n",
			"- cluster:\n    certificate-authority-data: "+encode(id.RootCAs.PEM())+"\n", 1)
		return []byte(strings.Replace(text, "  user: {}\n", "  user:\n    client-certificate-data: "+
			encode(id.Certificate.PEM())+"\n    client-key-data: "+encode(hardware.PrivateKeyPEM(id.Certificate.Key))+"\n", 1))
	}}
}

// ClusterInfoKubeconfig returns a kubeconfig file that contains only the cluster's server URL and CA certificate.
func ClusterInfoKubeconfig(server string, authority hardware.Certificate) []byte {
	return fmt.Appendf(nil, "apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: %s\n    server: "+
		"%s\n  name: \"\"\ncontexts: null\ncurrent-context: \"\"\nkind: Config\nusers: null\n",
		base64.StdEncoding.EncodeToString(authority.PEM()), server)
}

// ClusterInfoSignaturePrefix, followed by the ID of a bootstrap token, is the key of that token's signature in the cluster-info
// ConfigMap.
const ClusterInfoSignaturePrefix = "jws-kubeconfig-"

// SignClusterInfo signs the kubeconfig file of the cluster-info ConfigMap with a bootstrap token. It returns a JSON Web Signature
// with the payload omitted (RFC 7515, appendix F).
func SignClusterInfo(kubeconfig, tokenID, tokenSecret string) string {
	encode := base64.RawURLEncoding.EncodeToString
	header := encode([]byte(`{"alg":"HS256","kid":"` + tokenID + `"}`))
	mac := hmac.New(sha256.New, []byte(tokenSecret))
	mac.Write([]byte(header + "." + encode([]byte(kubeconfig))))
	return header + ".." + encode(mac.Sum(nil))
}

// ReadClusterInfoCA returns the CA certificate in a cluster-info kubeconfig, or the zero Certificate if it has none.
func ReadClusterInfoCA(text []byte) hardware.Certificate {
	var config kubeconfig
	if yaml.Unmarshal(text, &config) == nil && len(config.Clusters) > 0 {
		if authority, err := hardware.ParseCertificate(config.Clusters[0].Cluster.CAData); err == nil {
			return authority
		}
	}
	return hardware.Certificate{}
}

// EmbeddedCredentials is a kubeconfig file whose current context embeds a CA and a client certificate, as kubeadm requires for
// a renewal (cmd/kubeadm/app/phases/certs/renewal/readwriter.go, v1.34). The CA and the client's key may be damaged.
type EmbeddedCredentials struct {
	Certificate             hardware.Certificate
	text                    []byte
	clusterIndex, userIndex int // the indexes of the current context's entries
}

// ParseEmbeddedCredentials parses the text of a kubeconfig file. The errors are kubeadm's, and name the file by path.
func ParseEmbeddedCredentials(path string, text []byte) (*EmbeddedCredentials, error) {
	var config kubeconfig
	if err := yaml.Unmarshal(text, &config); err != nil {
		return nil, fmt.Errorf("failed to load kubeConfig file %s: %w", path, err)
	}
	i := slices.IndexFunc(config.Contexts, func(c namedContext) bool { return c.Name == config.CurrentContext })
	if i < 0 {
		return nil, fmt.Errorf("invalid kubeConfig file %s: missing context %s", path, config.CurrentContext)
	}
	context := config.Contexts[i].Context
	cluster := slices.IndexFunc(config.Clusters, func(c namedCluster) bool { return c.Name == context.Cluster })
	user := slices.IndexFunc(config.Users, func(u namedUser) bool { return u.Name == context.User })
	switch {
	case cluster < 0:
		return nil, fmt.Errorf("invalid kubeConfig file %s: missing cluster %s", path, context.Cluster)
	case len(config.Clusters[cluster].Cluster.CAData) == 0:
		return nil, fmt.Errorf("kubeConfig file %s does not have an embedded server certificate", path)
	case user < 0:
		return nil, fmt.Errorf("invalid kubeConfig file %s: missing authInfo %s", path, context.User)
	case len(config.Users[user].User.CertData) == 0:
		return nil, fmt.Errorf("kubeConfig file %s does not have an embedded client certificate", path)
	}
	chain, err := hardware.ParseCertificates(config.Users[user].User.CertData)
	if err != nil {
		return nil, fmt.Errorf("kubeConfig file %s does not contain a valid client certificate: %w", path, err)
	}
	return &EmbeddedCredentials{Certificate: chain.First(), text: text, clusterIndex: cluster, userIndex: user}, nil
}

// Replace returns the file's text with the client certificate and key from id. It also replaces the CAs if id has any. Other settings are
// kept, but comments are lost.
func (e *EmbeddedCredentials) Replace(id KubeconfigCredentials) ([]byte, error) {
	var file map[string]any
	if err := yaml.Unmarshal(e.text, &file); err != nil {
		return nil, err
	}
	entry := func(kind string, index int) map[string]any {
		list, _ := file[kind+"s"].([]any)
		if index >= len(list) {
			return nil
		}
		named, _ := list[index].(map[string]any)
		fields, _ := named[kind].(map[string]any)
		return fields
	}
	cluster := entry("cluster", e.clusterIndex)
	user := entry("user", e.userIndex)
	if cluster == nil || user == nil { // possible because ParseEmbeddedCredentials matches YAML keys case-insensitively
		return nil, errors.New("invalid kubeConfig file: missing cluster or authInfo")
	}
	if len(id.RootCAs) > 0 {
		cluster["certificate-authority-data"] = id.RootCAs.PEM()
	}
	user["client-certificate-data"] = id.Certificate.PEM()
	user["client-key-data"] = hardware.PrivateKeyPEM(id.Certificate.Key)
	return yaml.Marshal(file)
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
// returns an error if the file is missing, is not valid YAML, lacks that context or has unusable certificates.
func ReadKubeconfig(p *hardware.Process, path string) (ClientConfig, error) {
	content, _ := p.Machine().Disk().Read(p.HostPath(path)) // ReadFile below reports any error
	if lazy, ok := content.(*hardware.LazyFileText); ok {
		if config, ok := lazy.SourceValue.(ClientConfig); ok {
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
	if cluster, user := config.currentClusterAndUser(); cluster != nil {
		return config.clientConfig(p.ReadFile, path, cluster, user)
	}
	return ClientConfig{}, fmt.Errorf("invalid configuration: context was not found for specified context: %s",
		config.CurrentContext)
}

// currentClusterAndUser returns the cluster and the user of the current context. The cluster is nil if there is none.
func (k *kubeconfig) currentClusterAndUser() (*namedCluster, string) {
	for _, context := range k.Contexts {
		if context.Name != k.CurrentContext {
			continue
		}
		for _, cluster := range k.Clusters {
			if cluster.Name == context.Context.Cluster {
				return &cluster, context.Context.User
			}
		}
	}
	return nil, ""
}

// KubeconfigCache lets an observer poll a kubeconfig. It is parsed again only if it has changed; the files that it names are read each time.
type KubeconfigCache struct {
	text       []byte
	parsed     kubeconfig
	config     ClientConfig
	err        error
	readsFiles bool
}

// Load returns the configuration of the current context, or the zero value if the file is missing or invalid. If its certificates are
// unusable, it returns an error and a configuration with only the server.
func (c *KubeconfigCache) Load(disk *hardware.Disk, path string) (ClientConfig, error) {
	content, _ := disk.Read(path) // a missing file has no server
	if lazy, ok := content.(*hardware.LazyFileText); ok {
		if config, ok := lazy.SourceValue.(ClientConfig); ok {
			return config, nil
		}
	}
	text, _ := disk.ReadFile(path)
	hasChanged := !bytes.Equal(text, c.text)
	if hasChanged {
		*c = KubeconfigCache{text: bytes.Clone(text)}
		if err := yaml.Unmarshal(text, &c.parsed); err != nil {
			c.parsed = kubeconfig{}
		}
	}
	if cluster, user := c.parsed.currentClusterAndUser(); cluster != nil && (hasChanged || c.readsFiles) {
		readFile := func(path string) ([]byte, error) {
			c.readsFiles = true
			return disk.ReadFile(path)
		}
		c.config, c.err = c.parsed.clientConfig(readFile, path, cluster, user)
		c.config.Server = cluster.Cluster.Server
	}
	return c.config, c.err
}

// clientConfig returns the configuration for a cluster and a user of the kubeconfig in the given file.
func (k *kubeconfig) clientConfig(readFile func(string) ([]byte, error), file string, cluster *namedCluster,
	user string) (ClientConfig, error) {
	config := ClientConfig{Server: cluster.Cluster.Server}
	settings := TLSSettings{ClusterTLS: cluster.Cluster.ClusterTLS, ClusterName: cluster.Name, UserName: user, Dir: path.Dir(file),
		ReadFile: readFile}
	for _, u := range k.Users {
		if u.Name == user {
			settings.UserTLS = u.User.UserTLS
			config.Token = u.User.Token
			config.TokenFile = u.User.TokenFile
		}
	}
	if config.TokenFile != "" { // skip loading the TLS files: ksim writes a pod's token volume only for commands run in the pod
		config.User = user
		return config, nil
	}
	client, err := settings.Load()
	if err != nil {
		return ClientConfig{}, err
	}
	config.SetTLS(client)
	return config, nil
}
