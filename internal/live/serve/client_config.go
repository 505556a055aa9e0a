package serve

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	_ "ksim/internal/scenario/runner/etcdclients" // enables the etcd ports
	"ksim/sim/gateway"
)

// tlsCredentials holds the certificates of one server. They are generated on every start, and the CA key is never
// written to disk.
type tlsCredentials struct {
	server                        *tls.Config
	caCert, clientCert, clientKey []byte // PEM-encoded
}

func newTLSCredentials() (*tlsCredentials, error) {
	authority, err := issueCertificate(&x509.Certificate{Subject: pkix.Name{CommonName: "ksim"}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil)
	if err != nil {
		return nil, err
	}
	server, serverErr := issueCertificate(&x509.Certificate{Subject: pkix.Name{CommonName: "localhost"},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, authority)
	client, clientErr := issueCertificate(&x509.Certificate{Subject: pkix.Name{CommonName: "kubernetes-admin"},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, authority)
	if err := errors.Join(serverErr, clientErr); err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(client.PrivateKey)
	trusted := x509.NewCertPool()
	trusted.AddCert(authority.Leaf)
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	return &tlsCredentials{&tls.Config{Certificates: []tls.Certificate{*server}, ClientCAs: trusted,
		ClientAuth: tls.RequireAndVerifyClientCert, NextProtos: []string{"h2", "http/1.1"}},
		encode("CERTIFICATE", authority.Leaf.Raw), encode("CERTIFICATE", client.Leaf.Raw), encode("PRIVATE KEY", key)}, err
}

// issueCertificate generates a key and a certificate signed by issuer. If issuer is nil, the certificate is
// self-signed.
func issueCertificate(template *x509.Certificate, issuer *tls.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// ClientConfigDir is the directory with the kubeconfig and certificates that clients need to connect.
type ClientConfigDir struct {
	Path       string   // the directory's absolute path
	Kubeconfig string   // the path of the kubeconfig file
	Files      []string // the paths of all files that the server has written
	KubectlEnv []string // environment variables for kubectl and client-go, as NAME=value
	EtcdctlEnv []string // environment variables for etcdctl, as NAME=value
	temporary  bool
	unlock     func() // releases the file lock that keeps other servers from using the kubeconfig
}

// kubeconfigUser is the name of the only user in the generated kubeconfig.
const kubeconfigUser = "ksim-admin"

// isGeneratedKubeconfig reports whether ksim wrote the kubeconfig at path and no user, cluster or context has been added since.
// Only such a file may be overwritten.
func isGeneratedKubeconfig(path string) bool {
	var config struct {
		Users, Clusters []struct{ Name string }
		Contexts        []struct {
			Name    string
			Context struct{ Cluster, User string }
		}
	}
	text, err := os.ReadFile(path)
	if err != nil || yaml.Unmarshal(text, &config) != nil {
		return false
	}
	for _, c := range config.Contexts {
		if c.Context.Cluster != c.Name || c.Context.User != kubeconfigUser {
			return false
		}
	}
	return len(config.Users) == 1 && config.Users[0].Name == kubeconfigUser && len(config.Clusters) <= len(config.Contexts)
}

func writeClientConfigDir(path string, ports []*Port, k *tlsCredentials) (f *ClientConfigDir, err error) {
	f = (&ClientConfigDir{temporary: path == ""})
	if f.temporary {
		if path, err = os.MkdirTemp("", "ksim-"); err != nil {
			return nil, err
		}
	}
	if f.Path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	f.Kubeconfig = filepath.Join(f.Path, "kubeconfig")
	f.KubectlEnv = []string{"KUBECONFIG=" + f.Kubeconfig}
	var members []string
	for _, p := range ports {
		if p.API == gateway.EtcdAPI {
			members = append(members, p.URL())
		}
	}
	etcd := func(name string) string { return filepath.Join(f.Path, "etcd", name) }
	f.EtcdctlEnv = []string{"ETCDCTL_ENDPOINTS=" + strings.Join(members, ","), "ETCDCTL_CACERT=" + etcd("ca.crt"),
		"ETCDCTL_CERT=" + etcd("client.crt"), "ETCDCTL_KEY=" + etcd("client.key")}
	contents := []struct {
		path string
		text []byte
	}{{f.Kubeconfig, kubeconfig(ports, k)}, {etcd("ca.crt"), k.caCert}, {etcd("client.crt"), k.clientCert},
		{etcd("client.key"), k.clientKey}, {etcd("env"), []byte(exportCommand(f.EtcdctlEnv) + "\n")}}
	for _, file := range contents {
		if _, err := os.Lstat(file.path); err != nil || isGeneratedKubeconfig(f.Kubeconfig) {
			continue
		}
		if file.path == f.Kubeconfig {
			return nil, fmt.Errorf("%s exists and is not from ksim, or has been edited; name another folder", file.path)
		}
		return nil, fmt.Errorf("%s would be overwritten, and no kubeconfig in the folder shows that ksim wrote it; "+
			"remove it, or name another folder", file.path)
	}
	unlock, isFree := files.TryLock(f.Kubeconfig)
	if !isFree {
		return nil, fmt.Errorf("%s is in use by another ksim; end that one, or name another folder", f.Kubeconfig)
	}
	unlock() // The file may not exist yet, so the lock is taken again below.
	err = os.MkdirAll(etcd(""), 0o700)
	for _, file := range contents {
		f.Files = append(f.Files, file.path)
		if err == nil {
			err = os.WriteFile(file.path, file.text, 0o600)
		}
	}
	f.unlock, _ = files.TryLock(f.Kubeconfig)
	return f, err
}

// TestEnv returns all environment variables for a test program, as NAME=value. It also moves kubectl's cache into the
// directory, because the default cache would grow with every new port.
func (d *ClientConfigDir) TestEnv() []string {
	return slices.Concat(d.KubectlEnv, d.EtcdctlEnv,
		[]string{"USE_EXISTING_CLUSTER=true", "KUBECACHEDIR=" + filepath.Join(d.Path, "cache")})
}

// ExportLines returns two shell commands that point a shell at the cluster: one for kubectl and one for etcdctl.
func (d *ClientConfigDir) ExportLines() []string {
	return []string{exportCommand(d.KubectlEnv), exportCommand(d.EtcdctlEnv)}
}

// ShortExportLines is like ExportLines, but sources the etcdctl variables from a file so that the lines fit on a
// screen.
func (d *ClientConfigDir) ShortExportLines() []string {
	return []string{exportCommand(d.KubectlEnv), "source " + printable.ShellQuote(filepath.Join(d.Path, "etcd", "env"))}
}

func exportCommand(variables []string) string {
	line := "export"
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		line += " " + name + "=" + printable.ShellQuote(value)
	}
	return line
}

// release lets other servers use the directory, or deletes it if it is temporary.
func (d *ClientConfigDir) release() {
	if d == nil {
		return
	}
	d.unlock()
	if d.temporary {
		_ = os.RemoveAll(d.Path) // on failure, the system eventually cleans up its temporary directory
	}
}

// kubeconfig renders a kubeconfig for the Kubernetes API ports. The default context is named ksim, and each API server
// has a context named after its machine.
func kubeconfig(ports []*Port, k *tlsCredentials) []byte {
	type object = map[string]any
	var clusters, contexts []object
	add := func(name string, p *Port) {
		clusters = append(clusters,
			object{"name": name, "cluster": object{"server": p.URL(), "certificate-authority-data": k.caCert}})
		contexts = append(contexts, object{"name": name, "context": object{"cluster": name, "user": kubeconfigUser}})
	}
	add("ksim", ports[0])
	for _, p := range ports {
		if p.API == gateway.KubernetesAPI && p.Machine != "" {
			add(p.Machine, p)
		}
	}
	// marshaling plain data cannot fail
	text, _ := yaml.Marshal(object{"apiVersion": "v1", "kind": "Config", "current-context": "ksim",
		"clusters": clusters, "contexts": contexts, "users": []object{{"name": kubeconfigUser,
			"user": object{"client-certificate-data": k.clientCert, "client-key-data": k.clientKey}}}})
	return text
}
