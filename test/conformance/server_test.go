package conformance

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"ksim/simtest"
)

// scenarioWithoutControllers describes a cluster in which nothing acts on objects, as during the recordings.
const scenarioWithoutControllers = `ksim: 1
name: conformance
cluster: {kubernetes: %s, install: systemd, topology: single, workers: 0}
steps:
- {at: 0s, run: ssh cp-1 systemctl stop kube-controller-manager kube-scheduler}
`

// startAPIServer starts a simulated API server, and returns a client that reaches it as real clients do.
func startAPIServer(t *testing.T, version string) *Client {
	file := filepath.Join(t.TempDir(), "conformance.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, scenarioWithoutControllers, version), 0o600))
	cluster := simtest.Start(t, simtest.Options{Scenario: file, Speed: simtest.OnDemand})
	cluster.Run("sleep 2")

	var config kubeconfig
	text, err := os.ReadFile(cluster.Kubeconfig)
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &config))
	certificate, err := tls.X509KeyPair(config.Users[0].User.Certificate, config.Users[0].User.Key)
	require.NoError(t, err)
	trusted := x509.NewCertPool()
	require.True(t, trusted.AppendCertsFromPEM(config.Clusters[0].Cluster.Authority))
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{certificate}}}}
	t.Cleanup(client.CloseIdleConnections)
	return &Client{URL: config.Clusters[0].Cluster.Server, HTTP: client, Wait: func() { cluster.Run("sleep 2") }}
}

// kubeconfig holds what a client needs of a kubeconfig file.
type kubeconfig struct {
	Clusters []struct {
		Cluster struct {
			Server    string
			Authority []byte `json:"certificate-authority-data"`
		}
	}
	Users []struct {
		User struct {
			Certificate []byte `json:"client-certificate-data"`
			Key         []byte `json:"client-key-data"`
		}
	}
}
