package integration_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// testAPIClient is a minimal API server client: plain HTTP requests with the certificates from a kubeconfig.
type testAPIClient struct {
	url       string
	transport *http.Transport
	token     string // a bearer token to send, if not ""
}

// clientForKubeconfigContext returns a client for the named kubeconfig context. The client uses a single connection, which it opens on
// demand.
func clientForKubeconfigContext(t *testing.T, kubeconfig, name string) *testAPIClient {
	t.Helper()
	var config struct {
		Clusters []struct {
			Name    string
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
	text, err := os.ReadFile(kubeconfig)
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &config))
	own, err := tls.X509KeyPair(config.Users[0].User.Certificate, config.Users[0].User.Key)
	require.NoError(t, err)
	for _, c := range config.Clusters {
		if trusted := x509.NewCertPool(); c.Name == name && trusted.AppendCertsFromPEM(c.Cluster.Authority) {
			transport := &http.Transport{ForceAttemptHTTP2: true,
				TLSClientConfig: &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{own}}}
			t.Cleanup(transport.CloseIdleConnections)
			return &testAPIClient{url: c.Cluster.Server, transport: transport}
		}
	}
	require.FailNow(t, "no such cluster in the kubeconfig", name)
	return nil
}

// openResponseStream sends a request and returns the response body, or an error if the status is not 2xx.
func (c *testAPIClient) openResponseStream(ctx context.Context, method, path, body string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", "tester/1")
	request.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	answer, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode >= 300 {
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body) // the status alone is enough if the body cannot be read
		return nil, fmt.Errorf("%s: %s", answer.Status, text)
	}
	return answer.Body, nil
}

// do sends a request and returns the whole response body.
func (c *testAPIClient) do(ctx context.Context, method, path, body string) (string, error) {
	answer, err := c.openResponseStream(ctx, method, path, body)
	if err != nil {
		return "", err
	}
	defer answer.Close()
	text, err := io.ReadAll(answer)
	return string(text), err
}

// mustDo is like do, but fails the test on an error.
func (c *testAPIClient) mustDo(t *testing.T, method, path, body string) string {
	t.Helper()
	text, err := c.do(t.Context(), method, path, body)
	require.NoError(t, err)
	return text
}

const configMapsPath = "/api/v1/namespaces/default/configmaps"

func configMap(name, value string) string {
	return fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"value": %q}}`, name, value)
}
