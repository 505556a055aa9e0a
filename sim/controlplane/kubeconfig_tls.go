package controlplane

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"ksim/sim/hardware"
)

// Models how client-go turns the TLS settings of a kubeconfig into a client (tools/clientcmd/validation.go,
// transport/transport.go, v0.36). Leaves out: reloading a client certificate from its files.

// ClusterTLS holds the TLS settings of a cluster in a kubeconfig.
type ClusterTLS struct {
	CAFile     string `json:"certificate-authority"`
	CAData     []byte `json:"certificate-authority-data"`
	Insecure   bool   `json:"insecure-skip-tls-verify"`
	ServerName string `json:"tls-server-name"`
}

// UserTLS holds the TLS settings of a user in a kubeconfig.
type UserTLS struct {
	CertFile string `json:"client-certificate"`
	CertData []byte `json:"client-certificate-data"`
	KeyFile  string `json:"client-key"`
	KeyData  []byte `json:"client-key-data"`
}

// TLSSettings holds the TLS settings of a kubeconfig's context.
type TLSSettings struct {
	ClusterTLS
	UserTLS
	ClusterName, UserName string
	Dir                   string                            // the directory against which relative paths are resolved
	ReadFile              func(path string) ([]byte, error) // must return the same errors as os.ReadFile
}

// ValidationError lists what clientcmd's validation finds wrong with a kubeconfig.
type ValidationError []string

// Problems returns the error message without the prefix that the Error method adds.
func (e ValidationError) Problems() string {
	if len(e) == 1 {
		return e[0]
	}
	return "[" + strings.Join(e, ", ") + "]"
}

func (e ValidationError) Error() string { return "invalid configuration: " + e.Problems() }

// Load reads the files that the settings name and returns the client's configuration. The error is a ValidationError if
// a file cannot be read or the settings contradict each other.
func (s TLSSettings) Load() (*hardware.TLSClient, error) {
	var problems ValidationError
	read := func(what, file string, data []byte, owner string) []byte {
		if file == "" {
			return data
		}
		if len(data) > 0 {
			problems = append(problems, fmt.Sprintf("%s-data and %[1]s are both specified for %s. %[1]s-data will override.", what, owner))
		}
		if !path.IsAbs(file) {
			file = path.Join(s.Dir, file)
		}
		text, err := s.ReadFile(file)
		if err != nil {
			problems = append(problems, fmt.Sprintf("unable to read %s %s for %s due to %v", what, file, owner, err))
		}
		return text
	}
	var cert, key []byte
	hasCert := s.CertFile != "" || len(s.CertData) > 0
	if hasCert {
		if s.KeyFile == "" && len(s.KeyData) == 0 {
			problems = append(problems, "client-key-data or client-key must be specified for "+s.UserName+
				" to use the clientCert authentication method.")
		}
		cert = read("client-cert", s.CertFile, s.CertData, s.UserName)
		key = read("client-key", s.KeyFile, s.KeyData, s.UserName)
	}
	ca := read("certificate-authority", s.CAFile, s.CAData, s.ClusterName)
	if len(problems) > 0 {
		return nil, problems
	}
	if s.Insecure && (s.CAFile != "" || len(ca) > 0) {
		return nil, errors.New("specifying a root certificates file with the insecure flag is not allowed")
	}
	client := &hardware.TLSClient{SkipVerify: s.Insecure, ServerName: s.ServerName}
	var err error
	if len(ca) > 0 {
		if client.RootCAs, err = hardware.ParseCertificates(ca); err != nil {
			return nil, errors.New("unable to load root certificates: unable to parse bytes as PEM block")
		}
	}
	if hasCert {
		if client.Chain, err = hardware.ParseKeyPair(cert, key); err != nil {
			return nil, err
		}
	}
	return client, nil
}

// AnonymousUser is the user name of requests without credentials.
const AnonymousUser = "system:anonymous"

// SetTLS sets the client's TLS configuration, and the user that its certificate names. Without a certificate the user is
// AnonymousUser, unless the server accepts a token.
func (c *ClientConfig) SetTLS(client *hardware.TLSClient) {
	c.TLS = client
	c.User = AnonymousUser
	c.Groups = nil
	if len(client.Chain) > 0 {
		c.User, c.Groups = client.Chain[0].NameAndOrganizations()
	}
}

// CA returns the first CA that the client trusts, or the zero Certificate.
func (c *ClientConfig) CA() hardware.Certificate {
	if c.TLS == nil {
		return hardware.Certificate{}
	}
	return c.TLS.RootCAs.First()
}
